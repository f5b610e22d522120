/* MQTT as the target of routes (route_runner.h).
 *
 * The broker takes no part in transactions. So the pump's transaction puts each message into a stream, the route's
 * *outbox*. The first entries of that are published in their order, and are deleted once the broker has confirmed them.
 *
 * With each message the broker stores a bookmark, which is made of the entry's id. A publisher connects first, which
 * fences all others and tells it the last bookmark, and only then reads the outbox. If it finds that entry, all up to
 * there have been published. A refusal ends the connection, so the published entries have no gap.
 *
 * A batch of entries may be more than one answer can hold. They are then read one by one, and the bookmark is looked
 * for among as many as a batch has, before the first is published. For that the line may exceed the limits on unread
 * output, since they can be below a single entry.
 *
 * The pump writes no entry that is too large for the broker, but the topic may have grown since, and anyone can add to
 * a stream. Once such an entry is the first, one transaction deletes it and makes a dead letter of it. That is done
 * under WATCH, so two publishers cannot both do it. No outbox takes an entry that is too large even for that. */
#include "base/hash.h"
#include "front/routes/route_broker.h"
#include "front/routes/route_runner.h"

size_t route_outbox_bytes_max(const struct route_runner *runner)
{
    size_t most = runner->front->options.broker->step_bytes_max(runner->front->routes.link);
    return most > runner->route.target.name.size ? most - runner->route.target.name.size : 0;
}

/* Bookmarks are stored, so this must never change. They are not compared by size, since a stream that was deleted may
 * begin again with lower ids. */
static uint64_t bookmark_of(struct span id)
{
    static const uint64_t key[2] = {0, 0};
    return hash_keyed(key, id.data, id.size) | 1;
}

void route_outbox_hear(struct route_publisher *publisher, const struct broker_event *event)
{
    if (event->kind == BROKER_CONNECTED)
        publisher->bookmark = event->bookmark;
    if (publisher->unconfirmed > 0)
        publisher->unconfirmed--;
}

/* The first command is held back like any other, so the outbox is read after the broker's answer. */
static bool open_publisher(struct route_runner *runner)
{
    struct route_publisher *publisher = &runner->publisher;
    if (!route_line_open(&publisher->line, runner->front, runner->route.db))
        return false;
    publisher->connection = route_mqtt_connect(runner, span_string(""));
    publisher->unconfirmed = 1;
    route_line_command(&publisher->line, "CLIENT", 2);
    route_line_word(&publisher->line, span_string("CONSISTENCY"));
    route_line_word(&publisher->line, span_string("linearizable"));
    return true;
}

/* The front sets the limit anew when its options or users change. A read may fail then, and the next line has it. */
static void allow_one_entry(struct route_runner *runner)
{
    struct connection *connection = runner->publisher.line.connection;
    uint64_t needed = runner->front->access.command_bytes_max;
    if (connection->output_bytes_max < needed)
        connection->output_bytes_max = needed;
}

static void read_outbox(struct route_runner *runner, struct span after, bool waits)
{
    struct route_line *line = &runner->publisher.line;
    if (runner->publisher.is_narrow)
        allow_one_entry(runner);
    route_line_command(line, "XREAD", waits ? 7 : 5);
    route_line_number(line, "COUNT", runner->publisher.is_narrow ? 1 : ROUTE_BATCH_MAX);
    if (waits)
        route_line_number(line, "BLOCK", 0);
    route_line_word(line, span_string("STREAMS"));
    route_line_word(line, runner->outbox);
    route_line_word(line, after);
    runner->publisher.stage = waits ? PUBLISHER_WAITS : PUBLISHER_READS;
}

struct outbox_entry {
    struct span id, body;
};

/* Reads the reply of XREAD, and returns the number of its entries. */
static uint32_t entries_of(struct span reply, struct outbox_entry out[ROUTE_BATCH_MAX])
{
    struct span streams = resp_elements(reply), stream = resp_elements(resp_next(&streams));
    uint32_t count = 0;
    (void)resp_next(&stream);
    for (struct span rest = resp_elements(resp_next(&stream)); rest.size > 0 && count < ROUTE_BATCH_MAX; count++) {
        struct span entry = resp_elements(resp_next(&rest));
        out[count].id = resp_content(resp_next(&entry));
        struct span fields = resp_elements(resp_next(&entry));
        (void)resp_next(&fields);
        out[count].body = resp_content(resp_next(&fields));
    }
    return count;
}

/* The first call only begins to watch. The entry is then read again, and the second call moves it. */
static void make_dead_letter(struct route_runner *runner, const struct outbox_entry *entry)
{
    struct route_line *line = &runner->publisher.line;
    runner->publisher.watches = !runner->publisher.watches;
    if (runner->publisher.watches) {
        route_line_command(line, "WATCH", 1);
        route_line_word(line, runner->outbox);
        return;
    }
    route_line_command(line, "MULTI", 0);
    route_line_command(line, "QUEUE.PUT", 5);
    route_line_word(line, runner->queue);
    route_line_word(line, entry->body);
    route_line_word(line, span_string("DEAD"));
    route_line_word(line, span_string("CAUSE"));
    route_line_word(line, span_string(ROUTE_TOO_LARGE));
    route_line_command(line, "XDEL", 2);
    route_line_word(line, runner->outbox);
    route_line_word(line, entry->id);
    route_line_command(line, "EXEC", 0);
}

/* Of the entries behind the bookmark, it publishes those before the first that is too large. */
static void publish(struct route_runner *runner, const struct outbox_entry *entries, uint32_t count)
{
    struct route_publisher *publisher = &runner->publisher;
    uint32_t done = count;
    while (done > 0 && bookmark_of(entries[done - 1].id) != publisher->bookmark)
        done--;
    publisher->stage = PUBLISHER_PREPARES;
    publisher->bookmark = 0;
    for (; done < count && entries[done].body.size <= route_outbox_bytes_max(runner); done++) {
        const struct outbox_entry *entry = &entries[done];
        publisher->unconfirmed++;
        route_mqtt_add(
            runner->front,
            &(struct broker_step){.kind = BROKER_PUBLISH,
                                  .packet = 1,
                                  .connection = publisher->connection,
                                  .bookmark = bookmark_of(entry->id),
                                  .message = {.topic = runner->route.target.name, .payload = entry->body, .qos = 2}});
    }
    if (done == 0) {
        make_dead_letter(runner, entries);
        return;
    }
    route_line_command(&publisher->line, "XDEL", 1 + done);
    route_line_word(&publisher->line, runner->outbox);
    for (uint32_t i = 0; i < done; i++)
        route_line_word(&publisher->line, entries[i].id);
}

/* `entry` is NULL behind the last. The entries before the bookmark's are deleted, so that publish() finds it first. */
static void seek_bookmark(struct route_runner *runner, const struct outbox_entry *entry)
{
    struct route_publisher *publisher = &runner->publisher;
    if (entry != NULL && bookmark_of(entry->id) == publisher->bookmark) {
        route_line_command(&publisher->line, "XTRIM", 3);
        route_line_word(&publisher->line, runner->outbox);
        route_line_word(&publisher->line, span_string("MINID"));
        route_line_word(&publisher->line, entry->id);
        publisher->stage = PUBLISHER_PREPARES;
        publisher->passed = ROUTE_BATCH_MAX;
        return;
    }
    publisher->passed = entry != NULL ? publisher->passed + 1 : ROUTE_BATCH_MAX;
    read_outbox(runner, publisher->passed < ROUTE_BATCH_MAX ? entry->id : span_string("0"), false);
}

static bool hear_reply(struct route_runner *runner, struct span reply)
{
    struct route_publisher *publisher = &runner->publisher;
    struct outbox_entry entries[ROUTE_BATCH_MAX];
    bool has_read = publisher->stage != PUBLISHER_PREPARES;
    if (reply.data[0] == '-') {
        if (!has_read || publisher->is_narrow)
            return false;
        publisher->is_narrow = true;
        read_outbox(runner, span_string("0"), false);
        return true;
    }
    if (publisher->line.awaited > 0) /* of a transaction */
        return true;
    uint32_t count = has_read ? entries_of(reply, entries) : 0;
    if (has_read && publisher->is_narrow && publisher->bookmark != 0 && publisher->passed < ROUTE_BATCH_MAX) {
        seek_bookmark(runner, count > 0 ? entries : NULL);
        return true;
    }
    if (count > 0) {
        publish(runner, entries, count);
        return true;
    }
    if (has_read) { /* it is empty */
        publisher->is_narrow = false;
        publisher->bookmark = 0;
    }
    read_outbox(runner, span_string("0"), has_read);
    return true;
}

bool route_outbox_pass_on(struct route_runner *runner)
{
    struct route_publisher *publisher = &runner->publisher;
    struct buffer reply = {.heap = runner->front->heap};
    bool works = (publisher->line.connection != NULL || open_publisher(runner)) && publisher->connection != 0;
    while (works && publisher->unconfirmed == 0) {
        route_line_send(&publisher->line);
        if (!route_line_hear(&publisher->line, &reply))
            break;
        works = hear_reply(runner, buffer_span(&reply));
        buffer_clear(&reply);
    }
    buffer_free(&reply);
    return works && !route_line_has_ended(&publisher->line);
}

/* While the outbox may have entries, a later route of that name needs the bookmark. */
void route_outbox_close(struct route_runner *runner, bool for_good)
{
    struct route_publisher *publisher = &runner->publisher;
    route_mqtt_disconnect(runner->front, &publisher->connection, for_good && publisher->stage == PUBLISHER_WAITS);
    route_line_close(&publisher->line);
    *publisher = (struct route_publisher){0};
}
