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
 * for among as many as a batch has, before the first is published.
 *
 * No entry may stop those behind it. The pump writes none that is too large for the broker, but the topic may have
 * grown since, anyone can add to a stream, and the broker may lack the memory for a large one. Once such an entry is
 * the first, one transaction deletes it and makes a dead letter of it. That is done under WATCH, so two publishers
 * cannot both do it.
 *
 * A stream in old stored data may have an entry that no reply or no command can hold. It is left in the outbox,
 * and the publisher goes on behind it. Only an entry that is *oversized*, which no route could publish under any topic,
 * is treated so. Hence any publisher knows that it must not delete one for standing before the bookmark. */
#include "base/hash.h"
#include "front/resp/routes/route_broker.h"
#include "front/resp/routes/route_runner.h"
#include "front/resp/routes/routes_state.h"

enum {
    LARGE_BYTES = 64 << 10, /* a broker that refuses less is full, and would refuse the next entry too */
    PUBLISH_TRIES = 10,     /* for a large entry, a second apart */
    DEAD_LETTER_TRIES = 4,  /* for an oversized entry; each attempt counts twice, since it is read again under WATCH */
    IDLE_MS = 60000,        /* after which the entries that were left are looked at again */
};

static const char REFUSED[] = "the MQTT broker has refused it 10 times; it may lack the memory for so large a message";

size_t route_outbox_bytes_max(const struct route_runner *runner)
{
    size_t most = runner->front->options.broker->step_bytes_max(routes_of(runner->front)->link);
    size_t topic = route_chooses_topic(&runner->route) ? ROUTE_TOPIC_SIZE_MAX : runner->route.target.name.size;
    return most > topic ? most - topic : 0;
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
    publisher->ids.heap = runner->front->heap;
    route_line_command(&publisher->line, "CLIENT", 2);
    route_line_word(&publisher->line, span_string("CONSISTENCY"));
    route_line_word(&publisher->line, span_string("linearizable"));
    return true;
}

static struct entry_id id_of(struct span text)
{
    struct entry_id id = {.size = (uint8_t)(text.size < sizeof id.text ? text.size : sizeof id.text)};
    memcpy(id.text, text.data, id.size);
    return id;
}

static void add_id(struct route_line *line, const struct entry_id *id)
{
    route_line_word(line, id->size > 0 ? span_of(id->text, id->size) : span_string("0"));
}

static void read_behind(struct route_runner *runner, struct entry_id after, bool waits)
{
    struct route_line *line = &runner->publisher.line;
    route_line_command(line, "XREAD", waits ? 7 : 5);
    route_line_number(line, "COUNT", runner->publisher.is_narrow ? 1 : ROUTE_BATCH_MAX);
    if (waits)
        route_line_number(line, "BLOCK", runner->progress.left_ns != 0 ? IDLE_MS : 0);
    route_line_word(line, span_string("STREAMS"));
    route_line_word(line, runner->outbox);
    add_id(line, &after);
    runner->publisher.read = after;
    runner->publisher.stage = waits ? PUBLISHER_WAITS : PUBLISHER_READS;
}

static void read_outbox(struct route_runner *runner, bool waits)
{
    read_behind(runner, runner->progress.left, waits);
}

struct outbox_entry {
    struct span id, body; /* the body has only its size, and no data, if no reply can hold it */
    struct span chosen;   /* its second value */
};

/* Empty: it has none that suits the route as that is now. */
static struct span topic_of(const struct route_runner *runner, const struct outbox_entry *entry)
{
    if (!route_chooses_topic(&runner->route))
        return runner->route.target.name;
    return route_may_choose(&runner->route, entry->chosen) ? entry->chosen : span_string("");
}

static bool is_oversized(const struct route_runner *runner, const struct outbox_entry *entry)
{
    return entry->body.size > runner->front->options.broker->step_bytes_max(routes_of(runner->front)->link);
}

static bool was_read(const struct outbox_entry *entry)
{
    return entry->body.data != NULL || entry->body.size == 0;
}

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
        (void)resp_next(&fields);
        out[count].chosen = resp_content(resp_next(&fields));
    }
    return count;
}

/* The first call only begins to watch. The entry is then read again, and the second call moves it. */
static void make_dead_letter(struct route_runner *runner, const struct outbox_entry *entry, const char *cause)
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
    route_line_word(line, span_string(cause));
    route_line_command(line, "XDEL", 2);
    route_line_word(line, runner->outbox);
    route_line_word(line, entry->id);
    route_line_command(line, "EXEC", 0);
}

static void leave(struct route_runner *runner, const struct outbox_entry *entry)
{
    runner->progress.left = id_of(entry->id);
    if (runner->progress.left_ns == 0)
        runner->progress.left_ns = runner->front->now_ns;
    if (runner->publisher.watches)
        route_line_command(&runner->publisher.line, "UNWATCH", 0);
    else
        read_outbox(runner, false);
    runner->publisher.watches = false;
}

static void delete_entries(struct route_runner *runner, const struct outbox_entry *entries, uint32_t count)
{
    struct route_line *line = &runner->publisher.line;
    uint32_t published = 0;
    for (uint32_t i = 0; i < count; i++)
        published += !is_oversized(runner, &entries[i]);
    route_line_command(line, "XDEL", 1 + published);
    route_line_word(line, runner->outbox);
    for (uint32_t i = 0; i < count; i++)
        if (!is_oversized(runner, &entries[i]))
            route_line_word(line, entries[i].id);
}

/* Publishes the entries before the first that is too large or has no topic, and returns their number. */
static uint32_t publish(struct route_runner *runner, const struct outbox_entry *entries, uint32_t count)
{
    uint32_t done = 0;
    for (; done < count && entries[done].body.size <= route_outbox_bytes_max(runner) &&
           topic_of(runner, &entries[done]).size > 0;
         done++) {
        const struct outbox_entry *entry = &entries[done];
        runner->publisher.unconfirmed++;
        route_mqtt_add(
            runner->front,
            &(struct broker_step){.kind = BROKER_PUBLISH,
                                  .packet = 1,
                                  .connection = runner->publisher.connection,
                                  .bookmark = bookmark_of(entry->id),
                                  .message = {.topic = topic_of(runner, entry), .payload = entry->body, .qos = 2}});
    }
    return done;
}

/* None of the entries has been published. One that has failed is tried alone. False: nothing can be done with it. */
static bool pass_on(struct route_runner *runner, const struct outbox_entry *entries, uint32_t count)
{
    struct route_progress *progress = &runner->progress;
    progress->tries = progress->first == bookmark_of(entries->id) ? progress->tries + 1 : 1;
    progress->first = bookmark_of(entries->id);
    if (is_oversized(runner, entries) && (!was_read(entries) || progress->tries > DEAD_LETTER_TRIES)) {
        leave(runner, entries);
    } else if (!was_read(entries)) {
        route_note_trouble(runner, "read the stream", runner->outbox,
                           span_string("this node has too little memory for its first entry"));
        return false;
    } else if (entries->body.size > route_outbox_bytes_max(runner)) {
        make_dead_letter(runner, entries, ROUTE_TOO_LARGE);
    } else if (topic_of(runner, entries).size == 0) {
        make_dead_letter(runner, entries, ROUTE_WRONG_TOPIC);
    } else if (entries->body.size >= LARGE_BYTES && progress->tries > PUBLISH_TRIES) {
        make_dead_letter(runner, entries, REFUSED);
    } else {
        if (progress->tries > 1)
            route_note_trouble(runner, "publish to", runner->route.target.name,
                               span_string("the MQTT broker refuses the message; its memory may be full"));
        delete_entries(runner, entries, publish(runner, entries, progress->tries > 1 ? 1 : count));
    }
    return true;
}

/* What is known to be published is deleted first. */
static bool hear_entries(struct route_runner *runner, const struct outbox_entry *entries, uint32_t count)
{
    struct route_publisher *publisher = &runner->publisher;
    uint32_t done = count;
    while (done > 0 && bookmark_of(entries[done - 1].id) != publisher->bookmark)
        done--;
    publisher->stage = PUBLISHER_PREPARES;
    publisher->bookmark = 0;
    if (done > 0)
        delete_entries(runner, entries, done);
    return done > 0 || pass_on(runner, entries, count);
}

/* `entry` is NULL behind the last. */
static void seek_bookmark(struct route_runner *runner, const struct outbox_entry *entry)
{
    struct route_publisher *publisher = &runner->publisher;
    struct route_line *line = &publisher->line;
    if (entry != NULL && !is_oversized(runner, entry)) {
        line->is_full |= !command_argument(&publisher->ids, entry->id);
        publisher->passed++;
    }
    if (entry != NULL && bookmark_of(entry->id) == publisher->bookmark) {
        route_line_command(line, "XDEL", 1 + publisher->passed);
        route_line_word(line, runner->outbox);
        for (struct span rest = buffer_span(&publisher->ids), id; argument_next(&rest, &id);)
            route_line_word(line, id);
        publisher->stage = PUBLISHER_PREPARES;
    } else if (entry != NULL && publisher->passed < ROUTE_BATCH_MAX) {
        read_behind(runner, id_of(entry->id), false);
        return;
    } else {
        read_outbox(runner, false);
    }
    publisher->bookmark = 0;
    buffer_free(&publisher->ids);
}

/* A read that has failed may have asked for more than a reply can hold. */
static bool hear_error(struct route_runner *runner, struct span error)
{
    struct route_publisher *publisher = &runner->publisher;
    bool has_read = publisher->stage == PUBLISHER_READS || publisher->stage == PUBLISHER_WAITS;
    if (has_read && !publisher->is_narrow) {
        publisher->is_narrow = true;
        read_outbox(runner, false);
        return true;
    }
    if (has_read && route_error_is(error, "ERR")) {
        route_line_command(&publisher->line, "ROUTE.NEXT", 2);
        route_line_word(&publisher->line, runner->outbox);
        add_id(&publisher->line, &publisher->read);
        publisher->stage = PUBLISHER_MEASURES;
        return true;
    }
    if (route_error_is(error, "WRONGTYPE")) /* that is no fault of the entry */
        runner->progress.tries = 0;
    route_note_trouble(runner, "move messages from the stream", runner->outbox, route_error_text(error));
    return false;
}

/* Reads the reply of ROUTE.NEXT, and returns the number of its entries. */
static uint32_t measured_entry_of(struct span reply, struct outbox_entry *out)
{
    struct span words = resp_elements(reply);
    int64_t size = 0;
    *out = (struct outbox_entry){.id = resp_content(resp_next(&words))};
    if (!number_parse_i64(resp_content(resp_next(&words)), &size))
        return 0;
    out->body = (struct span){.size = size > 0 ? (size_t)size : 1};
    return 1;
}

static bool hear_reply(struct route_runner *runner, struct span reply)
{
    struct route_publisher *publisher = &runner->publisher;
    struct outbox_entry entries[ROUTE_BATCH_MAX];
    if (route_is_error(reply))
        return hear_error(runner, reply);
    if (publisher->line.awaited > 0) /* of a transaction */
        return true;
    if (publisher->stage == PUBLISHER_PREPARES) {
        read_outbox(runner, false);
        return true;
    }
    uint32_t count = publisher->stage == PUBLISHER_MEASURES ? measured_entry_of(reply, entries)
                                                            : entries_of(reply, entries);
    if (publisher->is_narrow && publisher->bookmark != 0) {
        seek_bookmark(runner, count > 0 ? entries : NULL);
        return true;
    }
    if (count > 0)
        return hear_entries(runner, entries, count);
    bool has_idled = publisher->stage == PUBLISHER_WAITS;
    if (has_idled)
        runner->progress = (struct route_progress){0};
    publisher->is_narrow = false;
    publisher->bookmark = 0;
    read_outbox(runner, !has_idled);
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
    buffer_free(&publisher->ids);
    *publisher = (struct route_publisher){0};
}
