/* A channel as a source (route_runner.h).
 *
 * The route reads its messages from this node's copy of the spool (service/kv/route/kv_spool.h), and puts them into the
 * inbox in transactions. Each has its SERIAL and goes only AFTER the last one that the inbox is believed to have. If
 * that belief is wrong, the inbox refuses the transaction and tells its serial. So any node may try at any time, and
 * each message arrives once and in order. What the inbox has is removed from the spool a little later.
 *
 * The route also subscribes, for the messages that do not pass the log of `default`: those of topics, and of scripts in
 * groups with a prefix. */
#include "base/time.h"
#include "front/resp/routes/route_runner.h"
#include "node/node_topics.h"
#include "service/kv/route/kv_spool.h"

enum {
    FEEDS_MAX = 512, /* messages of either kind in one round */
    FEED_BYTES = 256 << 10,
    AGAIN_MS = 200,  /* after a transaction has failed */
    REMOVE_MS = 100, /* between two removals from the spool, while the rounds are short */
};

bool route_channel_listen(struct route_runner *runner)
{
    runner->spool = (struct route_spool){0};
    if (!route_line_open(&runner->listener, runner->front, runner->route.db))
        return false;
    route_line_command(&runner->listener, "SUBSCRIBE", 1);
    route_line_word(&runner->listener, runner->route.source.name);
    route_line_send(&runner->listener);
    return true;
}

/* These have no serial, so a put that fails is not repeated. False: the subscription has failed. */
static bool put_heard(struct route_runner *runner)
{
    struct buffer heard = {.heap = runner->front->heap};
    bool listens = true;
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
    buffer_free(&heard);
    return listens;
}

/* ---- the spool ---- */

/* The inbox has all messages up to this serial. A higher one is left over from another source. */
static uint64_t fed_serial(const struct route_runner *runner)
{
    return runner->spool.last_serial < SPOOL_SERIAL_LIMIT ? runner->spool.last_serial : 0;
}

static bool spooled_after(const struct route_runner *runner, uint64_t serial, struct spooled *out)
{
    const struct kv *rules = node_topics(runner->front->node);
    return rules != NULL && kv_spool_after(rules, runner->route.name, serial, out);
}

static int64_t put_due_ns(const struct route_runner *runner)
{
    bool may_put = runner->spool.sent_serial == 0 && spooled_after(runner, fed_serial(runner), &(struct spooled){0});
    return may_put ? runner->spool.again_ns : INT64_MAX;
}

static int64_t removal_due_ns(const struct route_runner *runner)
{
    struct spooled first;
    return spooled_after(runner, 0, &first) && first.serial <= fed_serial(runner) ? runner->spool.removes_ns
                                                                                  : INT64_MAX;
}

static void put_spooled(struct route_runner *runner)
{
    struct route_spool *spool = &runner->spool;
    struct spooled next = {.serial = fed_serial(runner)};
    uint64_t count = 0, bytes = 0;
    spool->sent_serial = spool->last_serial;
    route_line_command(&runner->feeder, "MULTI", 0);
    while (spooled_after(runner, next.serial, &next)) {
        bytes += next.message.size;
        spool->is_behind = count++ > 0 && (count > FEEDS_MAX || bytes > FEED_BYTES);
        if (spool->is_behind)
            break;
        route_line_command(&runner->feeder, "QUEUE.PUT", 6);
        route_line_word(&runner->feeder, runner->queue);
        route_line_word(&runner->feeder, next.message);
        route_line_number(&runner->feeder, "SERIAL", next.serial);
        route_line_number(&runner->feeder, "AFTER", spool->sent_serial);
        spool->sent_serial = next.serial;
    }
    route_line_command(&runner->feeder, "EXEC", 0);
}

/* `error` is the first among the replies to the transaction, or empty. */
static void hear_outcome(struct route_runner *runner, struct span error)
{
    struct route_spool *spool = &runner->spool;
    if (error.size == 0) {
        spool->last_serial = spool->sent_serial;
        spool->removes_ns = spool->is_behind ? 0 : spool->removes_ns;
    } else if (!route_error_serial(error, &spool->last_serial)) {
        route_note_trouble(runner, "put into the queue", runner->queue, route_error_text(error));
        spool->again_ns = runner->front->now_ns + AGAIN_MS * NS_PER_MS;
    }
    spool->sent_serial = 0;
}

/* Nobody waits for the answer, since this is repeated for as long as the spool has such messages. */
static void remove_fed(struct route_runner *runner)
{
    struct front *front = runner->front;
    struct buffer command = {.heap = front->heap};
    uint8_t serial[8];
    store_u64(serial, fed_serial(runner));
    if (access_compose(&command, OP_ROUTE_SPOOLED, (struct span[]){runner->route.name, span_of(serial, 8)}, 2))
        (void)ask_begin(&front->access, &(struct ask){.command = buffer_span(&command)});
    buffer_free(&command);
    runner->spool.removes_ns = front->now_ns + REMOVE_MS * NS_PER_MS;
}

/* Nothing is sent behind the transaction, so its replies are the last ones. Those that follow an error in it are passed
 * over, like those to plain puts. */
static void hear_replies(struct route_runner *runner)
{
    struct buffer reply = {.heap = runner->front->heap};
    for (; route_line_hear(&runner->feeder, &reply); buffer_clear(&reply)) {
        bool is_error = route_is_error(buffer_span(&reply));
        if (runner->spool.sent_serial != 0 && runner->feeder.awaited < runner->spool.replies &&
            (is_error || runner->feeder.awaited == 0))
            hear_outcome(runner, is_error ? buffer_span(&reply) : (struct span){0});
    }
    buffer_free(&reply);
}

bool route_channel_feed(struct route_runner *runner)
{
    int64_t now_ns = runner->front->now_ns;
    hear_replies(runner);
    if (removal_due_ns(runner) <= now_ns)
        remove_fed(runner);
    bool listens = runner->spool.sent_serial != 0 || put_heard(runner);
    if (put_due_ns(runner) <= now_ns) {
        uint32_t before = runner->feeder.awaited;
        put_spooled(runner);
        runner->spool.replies = runner->feeder.awaited - before;
    }
    route_line_send(&runner->feeder);
    return listens && !route_line_has_ended(&runner->listener);
}

int64_t route_channel_next_ns(const struct route_runner *runner)
{
    if (runner->listener.connection == NULL)
        return INT64_MAX;
    int64_t put_ns = put_due_ns(runner), removal_ns = removal_due_ns(runner);
    int64_t next_ns = put_ns < removal_ns ? put_ns : removal_ns;
    return next_ns > runner->front->now_ns ? next_ns : runner->front->now_ns;
}
