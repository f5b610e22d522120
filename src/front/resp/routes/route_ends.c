/* The kinds of source and target (route_runner.h). */
#include "front/resp/routes/route_runner.h"

enum { FEEDS_MAX = 512 }; /* unanswered puts into an inbox; further messages wait in the listener's output */

/* ---- targets ---- */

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

/* ---- sources ---- */

static bool listen_to_channel(struct route_runner *runner)
{
    if (!route_line_open(&runner->listener, runner->front, runner->route.db))
        return false;
    route_line_command(&runner->listener, "SUBSCRIBE", 1);
    route_line_word(&runner->listener, runner->route.source.name);
    route_line_send(&runner->listener);
    return true;
}

/* A put that fails is not repeated: a channel promises no more to any of its subscribers. */
static bool feed_from_channel(struct route_runner *runner)
{
    struct buffer heard = {.heap = runner->front->heap};
    bool listens = true;
    while (route_line_hear(&runner->feeder, &heard))
        buffer_clear(&heard);
    for (; runner->feeder.awaited < FEEDS_MAX && route_line_hear(&runner->listener, &heard); buffer_clear(&heard)) {
        struct span words = resp_elements(buffer_span(&heard));
        listens &= words.size > 0;
        if (!span_equal(resp_content(resp_next(&words)), span_string("message")))
            continue;
        (void)resp_next(&words);
        route_line_command(&runner->feeder, "QUEUE.PUT", 2);
        route_line_word(&runner->feeder, runner->queue);
        route_line_word(&runner->feeder, resp_content(resp_next(&words)));
    }
    route_line_send(&runner->feeder);
    buffer_free(&heard);
    return listens && !route_line_has_ended(&runner->listener);
}

const struct route_kind_of_end route_ends[ROUTE_KIND_COUNT] = {
    [ROUTE_QUEUE] = {.put = put_to_queue},
    [ROUTE_CHANNEL] = {.listen = listen_to_channel, .feed = feed_from_channel, .put = put_to_channel},
    [ROUTE_STREAM] = {.put = put_to_stream, .takes_fields = true},
    [ROUTE_MQTT] = {.listen = route_mqtt_listen,
                    .feed = route_mqtt_feed,
                    .put = put_to_outbox,
                    .bytes_max = route_outbox_bytes_max,
                    .pass_on = route_outbox_pass_on,
                    .has_topics = true},
};
