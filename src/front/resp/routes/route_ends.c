/* The kinds of source and target (route_runner.h). */
#include "front/resp/routes/route_runner.h"

static void put_to_queue(struct route_runner *runner, const struct route_load *load)
{
    route_line_command(&runner->pump, "QUEUE.PUT", 4);
    route_line_word(&runner->pump, runner->route.target.name);
    route_line_word(&runner->pump, route_load_text(load));
    route_line_number(&runner->pump, "HOPS", load->hops + 1);
}

static void put_to_channel(struct route_runner *runner, const struct route_load *load)
{
    route_line_command(&runner->pump, "PUBLISH", 2);
    route_line_word(&runner->pump, runner->route.target.name);
    route_line_word(&runner->pump, route_load_text(load));
}

static void append(struct route_runner *runner, struct span stream, const struct route_load *load)
{
    uint64_t count;
    size_t head_size;
    bool has_fields = resp_aggregate(load->value, &count, &head_size);
    bool is_bounded = runner->route.length_max.size > 0, has_topic = load->chosen.size > 0;
    route_line_command(&runner->pump, "ROUTE.APPEND", 2 + (has_fields ? count : 2) + (is_bounded || has_topic ? 2 : 0));
    route_line_word(&runner->pump, stream);
    if (is_bounded) {
        route_line_word(&runner->pump, span_string("MAXLEN"));
        route_line_word(&runner->pump, runner->route.length_max);
    }
    route_line_word(&runner->pump, span_string("*"));
    if (!has_fields) {
        route_line_word(&runner->pump, span_string("body"));
        route_line_word(&runner->pump, route_load_text(load));
    }
    if (has_topic) {
        route_line_word(&runner->pump, span_string("topic"));
        route_line_word(&runner->pump, load->chosen);
    }
    for (struct span rest = resp_elements(load->value); rest.size > 0;)
        route_line_word(&runner->pump, resp_content(resp_next(&rest)));
}

static void put_to_stream(struct route_runner *runner, const struct route_load *load)
{
    append(runner, runner->route.target.name, load);
}

static void put_to_outbox(struct route_runner *runner, const struct route_load *load)
{
    append(runner, runner->outbox, load);
}

const struct route_kind_of_end route_ends[ROUTE_KIND_COUNT] = {
    [ROUTE_QUEUE] = {.put = put_to_queue},
    [ROUTE_CHANNEL] = {.listen = route_channel_listen, .feed = route_channel_feed, .put = put_to_channel},
    [ROUTE_STREAM] = {.put = put_to_stream, .takes_fields = true},
    [ROUTE_MQTT] = {.listen = route_mqtt_listen,
                    .feed = route_mqtt_feed,
                    .put = put_to_outbox,
                    .bytes_max = route_outbox_bytes_max,
                    .pass_on = route_outbox_pass_on,
                    .has_topics = true},
};
