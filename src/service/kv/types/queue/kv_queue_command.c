/* The commands of queues (docs/using/queues.md). PUT, GET, POLL and NOTIFY are the classic interface of persistent
 * message queues, and the others make a consumer's failure harmless.
 *
 * A *receipt* names one lease: the message's id, the attempt, and a *stamp*, which is the sum of the log index
 * and the time in microseconds. The index keeps the receipts of a deleted queue from fitting a new one of the same
 * name. The time does so for a cluster that was taken back to an earlier state, and uses those indexes again.
 *
 * MQ-5: a command whose receipt is refused undoes its whole transaction or script. Redis would go on with the other
 * commands, and a consumer that is late would then repeat the writes of the one that has the message now. In a MULTI,
 * any other error of these commands does the same (kv_exec.c).
 *
 * Deviation: NOTIFY installs no handler, which a Redis client could not receive on an ordinary connection. It waits as
 * GET does, and takes nothing. */
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/types/queue/kv_queue.h"
#include "service/kv/wait/kv_waiter.h"

/* Logs are executed again with these, so they change only with a level. */
enum { USUAL_LEASE_MS = 30000, USUAL_ATTEMPTS = 10 };
#define YEAR_MS INT64_C(31536000000)
static const char LEASE_ENDED[] = "its lease ended", GIVEN_BACK[] = "it was given back";
static const char REJECTED[] = "it is larger than its consumer can take";

static const char ERROR_RECEIPT[] = "ERR that is no receipt: pass the first element of the reply of QUEUE.GET or "
                                    "QUEUE.POLL. Nothing was executed";
static const char ERROR_STALE[] = "STALE that receipt does not hold a message of this queue: its lease has ended, or "
                                  "the message was acknowledged or given back. Nothing was executed";

enum { RECEIPT_SIZE = 3 * NUMBER_INTEGER_SIZE_MAX + 3 };

/* ---- options ---- */

enum option {
    OPTION_PRIORITY,
    OPTION_DELAY,
    OPTION_ATTEMPTS,
    OPTION_HOPS,
    OPTION_SERIAL,
    OPTION_AFTER,
    OPTION_LEASE,
    OPTION_WAIT,
    OPTION_MAXSIZE,
    OPTION_SKIP,
    OPTION_LIMIT,
    OPTION_CAUSE, /* those before it are numbers */
    OPTION_ANEW,
    OPTION_REJECT,
    OPTION_DEAD,
};
enum { OPTION_NUMBERS = OPTION_CAUSE, OPTION_COUNT = OPTION_DEAD + 1 };
#define WITH(name) (1u << OPTION_##name)

struct options {
    int64_t numbers[OPTION_NUMBERS];
    struct span cause;
    enum queue_lane lane;
    bool anew, has_after, rejects;
};

static const char *read_option(struct kv_call *call, enum option option, struct options *out)
{
    static const struct {
        int64_t min, max;
        const char *error;
    } ranges[OPTION_NUMBERS] = {
        [OPTION_PRIORITY] = {0, QUEUE_PRIORITY_MAX, "ERR PRIORITY is a number from 0 to 9, and 9 is taken first"},
        [OPTION_DELAY] = {0, YEAR_MS, "ERR DELAY is in milliseconds, from 0 to 31536000000 (a year)"},
        [OPTION_ATTEMPTS] = {0, QUEUE_ATTEMPTS_MAX, "ERR ATTEMPTS is a number from 1 to 65535, or 0 for no limit"},
        [OPTION_HOPS] = {0, UINT8_MAX, "ERR HOPS is a number from 0 to 255"},
        [OPTION_SERIAL] = {0, INT64_MAX, "ERR SERIAL is a number from 1 to 2^63 - 1, or 0 for none"},
        [OPTION_AFTER] = {0, INT64_MAX, "ERR AFTER is a serial from 1 to 2^63 - 1, or 0 for none"},
        [OPTION_LEASE] = {1, YEAR_MS, "ERR LEASE is in milliseconds, from 1 to 31536000000 (a year)"},
        [OPTION_WAIT] = {0, YEAR_MS, "ERR WAIT is in milliseconds, up to 31536000000 (a year), or 0 for no limit"},
        [OPTION_MAXSIZE] = {0, INT64_MAX, "ERR MAXSIZE is a number of bytes from 0 to 2^63 - 1"},
        [OPTION_SKIP] = {0, INT64_MAX, "ERR SKIP is a number of messages from 0 to 2^63 - 1"},
        [OPTION_LIMIT] = {1, 1000, "ERR COUNT is a number of messages from 1 to 1000"},
    };
    out->rejects |= option == OPTION_REJECT;
    out->anew |= option == OPTION_ANEW;
    out->has_after |= option == OPTION_AFTER;
    if (option == OPTION_DEAD)
        out->lane = LANE_DEAD;
    if (option > OPTION_CAUSE)
        return NULL;
    if (!kv_call_more(call))
        return KV_ERROR_SYNTAX;
    struct span word = kv_call_next(call);
    if (option == OPTION_CAUSE) {
        out->cause = word;
        return word.size > 0 && word.size <= QUEUE_CAUSE_SIZE_MAX ? NULL : "ERR CAUSE is a text of 1 to 1024 bytes";
    }
    int64_t *number = &out->numbers[option];
    bool suits = number_parse_i64(word, number) && *number >= ranges[option].min && *number <= ranges[option].max;
    return suits ? NULL : ranges[option].error;
}

/* Reads the rest of the arguments, in which each option that is `allowed` may stand once. Returns an error, or NULL. */
static const char *read_options(struct kv_call *call, unsigned allowed, struct options *out)
{
    static const char *const names[OPTION_COUNT] = {"PRIORITY", "DELAY",  "ATTEMPTS", "HOPS",    "SERIAL",
                                                    "AFTER",    "LEASE",  "WAIT",     "MAXSIZE", "SKIP", "COUNT", "CAUSE",
                                                    "ANEW",     "REJECT", "DEAD"};
    const char *error = NULL;
    *out = (struct options){.numbers = {[OPTION_ATTEMPTS] = USUAL_ATTEMPTS,
                                        [OPTION_LEASE] = USUAL_LEASE_MS,
                                        [OPTION_MAXSIZE] = INT64_MAX,
                                        [OPTION_LIMIT] = 10}};
    while (error == NULL && kv_call_more(call)) {
        unsigned option = kv_argument_place(kv_call_next(call), names, OPTION_COUNT);
        error = (allowed >> option & 1) != 0 ? read_option(call, (enum option)option, out) : KV_ERROR_SYNTAX;
        allowed &= ~(1u << option);
    }
    return error;
}

/* ---- putting and taking ---- */

/* The places of a row that a command may find anywhere, for the meter. The two ends of a run are not among them. */
enum {
    PLACES_TO_DELAY = 1, /* the message by its time */
    PLACES_TO_TAKE = 1,  /* its lease */
    PLACES_TO_ERASE = 2, /* both */
    PLACES_TO_CHANGE = PLACES_TO_ERASE + PLACES_TO_DELAY,
};

/* Routes read the number in this error. */
static void refuse_for_serial(struct kv_call *call, uint64_t last_serial)
{
    char digits[NUMBER_INTEGER_SIZE_MAX];
    kv_call_error_with(call, "SERIAL ", span_of(digits, number_print_u64(digits, last_serial)),
                       " is the last serial of this queue, and AFTER names another. Nothing was executed");
}

void kv_queue_put(struct kv_call *call)
{
    struct span key = kv_call_next(call), body = kv_call_next(call);
    struct options options;
    struct kv_value queue;
    const unsigned allowed = WITH(PRIORITY) | WITH(DELAY) | WITH(ATTEMPTS) | WITH(HOPS) | WITH(SERIAL) | WITH(AFTER) |
                             WITH(ANEW) | WITH(CAUSE) | WITH(DEAD);
    if (kv_call_failed(call, read_options(call, allowed, &options)) || !kv_value_find(call, key, TYPE_QUEUE, &queue))
        return;
    struct queue_head head = kv_queue_head(&queue.items);
    uint64_t serial = (uint64_t)options.numbers[OPTION_SERIAL];
    if (options.has_after && (uint64_t)options.numbers[OPTION_AFTER] != head.last_serial) {
        refuse_for_serial(call, head.last_serial);
        return;
    }
    if (serial != 0 && serial <= head.last_serial && !options.anew && !options.has_after) {
        kv_call_count(call, 0);
        return;
    }
    struct queue_message message = {.id = head.last_id + 1,
                                    .lane = options.lane,
                                    .priority = (unsigned)options.numbers[OPTION_PRIORITY],
                                    .hops = (uint8_t)options.numbers[OPTION_HOPS],
                                    .ready_ms = call->time_ms + options.numbers[OPTION_DELAY],
                                    .attempts_max = (uint32_t)options.numbers[OPTION_ATTEMPTS],
                                    .cause = options.cause,
                                    .body = body};
    if (kv_call_failed(call, message.id > INT64_MAX ? "ERR the queue has used up its ids; use another key" : NULL) ||
        !kv_meter_allows_scattered(call, queue.spot.entry, message.ready_ms > call->time_ms ? PLACES_TO_DELAY : 0))
        return;
    kv_queue_set_head(kv_value_edit(&queue), (struct queue_head){message.id, serial != 0 ? serial : head.last_serial});
    kv_queue_insert(kv_value_edit(&queue), &message);
    kv_value_done(&queue, "queue.put");
    kv_call_count(call, (int64_t)message.id);
}

static struct span receipt_of(const struct queue_message *message, char out[RECEIPT_SIZE])
{
    size_t size = number_print_u64(out, message->id);
    out[size++] = '-';
    size += number_print_u64(out + size, message->attempts);
    out[size++] = '-';
    return span_of(out, size + number_print_u64(out + size, message->stamp));
}

static bool has_room_to_move(struct kv_call *call, const struct queue_message *message)
{
    return kv_call_room(call, 2 * (uint64_t)(message->body.size + message->cause.size));
}

static void answer_message(struct kv_call *call, struct span first, const struct queue_message *message)
{
    kv_call_array(call, 6);
    kv_call_bulk(call, first);
    kv_call_bulk(call, message->body);
    kv_call_count(call, (int64_t)message->id);
    kv_call_count(call, message->attempts);
    if (message->cause.size > 0)
        kv_call_bulk(call, message->cause);
    else
        kv_call_null(call);
    kv_call_count(call, message->hops);
}

/* A dead letter keeps the cause of its death, however often it is taken. */
static void lease_out(struct kv_call *call, struct kv_value *queue, const struct queue_message *found, int64_t lease_ms)
{
    struct queue_message taken = *found;
    if (found->leased && !found->was_dead)
        taken.cause = span_string(LEASE_ENDED);
    taken.attempts += taken.attempts < UINT32_MAX;
    taken.leased = true;
    taken.was_dead = found->lane == LANE_DEAD;
    taken.stamp = call->kv->index + (uint64_t)call->time_ms * 1000;
    taken.ready_ms = call->time_ms + lease_ms;
    if (taken.attempts_max != 0 && taken.attempts >= taken.attempts_max)
        taken.lane = LANE_DEAD;
    if (!kv_meter_allows_scattered(call, queue->spot.entry, PLACES_TO_TAKE) || !has_room_to_move(call, &taken))
        return;
    char receipt[RECEIPT_SIZE];
    answer_message(call, receipt_of(&taken, receipt), &taken);
    if (!kv_answer_fits(call))
        return;
    if (!taken.was_dead)
        taken.cause = (struct span){0};
    kv_queue_replace(kv_value_edit(queue), found, taken);
    kv_value_done(queue, "queue.get");
}

/* A message that no reply can hold would otherwise stay in front of all others for ever. */
static void reject(struct kv_call *call, struct kv_value *queue, const struct queue_message *found)
{
    struct queue_message dead = *found;
    dead.leased = false;
    dead.lane = LANE_DEAD;
    dead.ready_ms = call->time_ms;
    dead.cause = span_string(REJECTED);
    if (!kv_meter_allows_scattered(call, queue->spot.entry, PLACES_TO_CHANGE) || !has_room_to_move(call, &dead))
        return;
    kv_queue_replace(kv_value_edit(queue), found, dead);
    kv_value_done(queue, "queue.nack");
    kv_call_null_array(call);
}

void kv_queue_peek(struct kv_call *call)
{
    struct span key = kv_call_next(call);
    struct options options;
    struct kv_value queue;
    struct queue_message message;
    uint64_t count;
    if (kv_call_failed(call, read_options(call, WITH(DEAD) | WITH(SKIP) | WITH(LIMIT), &options)) ||
        !kv_value_find(call, key, TYPE_QUEUE, &queue))
        return;
    struct items_cursor cursor = kv_queue_walk_lane(&queue.items, options.lane, (uint64_t)options.numbers[OPTION_SKIP],
                                                    &count);
    count = count < (uint64_t)options.numbers[OPTION_LIMIT] ? count : (uint64_t)options.numbers[OPTION_LIMIT];
    if (!kv_may_hold_places(call, &queue, count))
        return;
    kv_work(call->kv, count);
    kv_call_array(call, count);
    for (; count > 0 && kv_answer_fits(call) && kv_queue_next(&queue.items, &cursor, &message); count--) {
        bool is_ready = message.ready_ms <= call->time_ms;
        if (is_ready && message.leased && !message.was_dead)
            message.cause = span_string(LEASE_ENDED);
        answer_message(call, span_string(is_ready ? "ready" : message.leased ? "leased" : "delayed"), &message);
    }
}

/* GET, POLL and NOTIFY. */
static void await(struct kv_call *call, unsigned allowed)
{
    struct kv_wait wait = {.keys = call->rest, .count = 1};
    struct span key = kv_call_next(call);
    struct options options;
    struct kv_value queue;
    struct queue_message first;
    if (kv_call_failed(call, read_options(call, allowed, &options)) || !kv_value_find(call, key, TYPE_QUEUE, &queue))
        return;
    if (!kv_queue_first(&queue.items, options.lane, call->time_ms, &first)) {
        wait.type = options.lane == LANE_DEAD ? (enum kv_type)LINE_DEAD_LETTERS : TYPE_QUEUE;
        wait.timeout_ms = options.numbers[OPTION_WAIT];
        wait.retry_at_ms = first.ready_ms;
        if ((allowed & WITH(WAIT)) == 0 || !kv_wait(call, &wait))
            kv_call_null_array(call);
    } else if (first.body.size > (uint64_t)options.numbers[OPTION_MAXSIZE]) {
        if (options.rejects && options.lane != LANE_DEAD)
            reject(call, &queue, &first);
        else
            kv_call_null_array(call);
    } else if ((allowed & WITH(LEASE)) != 0) {
        lease_out(call, &queue, &first, options.numbers[OPTION_LEASE]);
    } else {
        kv_call_count(call, (int64_t)kv_queue_tally(&queue.items, options.lane, call->time_ms).ready);
    }
}

void kv_queue_get(struct kv_call *call)
{
    await(call, WITH(LEASE) | WITH(WAIT) | WITH(DEAD));
}

void kv_queue_poll(struct kv_call *call)
{
    bool knows_sizes = call->kv->level == 0 || call->kv->level >= LEVEL_ROUTE_RESULTS;
    await(call, WITH(LEASE) | WITH(DEAD) | (knows_sizes ? WITH(MAXSIZE) | WITH(REJECT) : 0));
}

void kv_queue_notify(struct kv_call *call)
{
    await(call, WITH(WAIT) | WITH(DEAD));
}

/* ---- with a receipt ---- */

struct holding {
    struct kv_value queue;
    struct queue_message message;
    struct options options;
};

bool kv_queue_receipt_id(struct span receipt, uint64_t *out)
{
    const uint8_t *dash = receipt.size > 0 ? memchr(receipt.data, '-', receipt.size) : NULL;
    return dash != NULL && kv_argument_digits(span_of(receipt.data, (size_t)(dash - receipt.data)), out);
}

static const char *find_held(struct kv_call *call, unsigned allowed, struct holding *out)
{
    struct span key = kv_call_next(call), receipt = kv_call_next(call);
    uint64_t id;
    if (!kv_queue_receipt_id(receipt, &id))
        return ERROR_RECEIPT;
    const char *error = read_options(call, allowed, &out->options);
    if (error != NULL)
        return error;
    struct spot spot = kv_call_find(call, key);
    if (spot.entry != NULL && spot.entry->type != TYPE_QUEUE)
        return KV_ERROR_TYPE;
    char present[RECEIPT_SIZE];
    out->queue = kv_value_at(call->kv, &spot, TYPE_QUEUE);
    bool holds = kv_queue_find_leased(&out->queue.items, id, &out->message) && out->message.ready_ms > call->time_ms &&
                 span_equal(receipt_of(&out->message, present), receipt);
    return holds ? NULL : ERROR_STALE;
}

/* Reads the key, the receipt and the options. False after an answered error. */
static bool holds(struct kv_call *call, unsigned allowed, struct holding *out)
{
    const char *error = find_held(call, allowed, out);
    if (error == NULL)
        return true;
    if (call->nested)
        kv_meter_stop(call->kv, error);
    (void)kv_call_failed(call, error);
    return false;
}

static void change(struct kv_call *call, struct holding *held, struct queue_message changed, const char *event)
{
    if (!kv_meter_allows_scattered(call, held->queue.spot.entry, PLACES_TO_CHANGE) || !has_room_to_move(call, &changed))
        return;
    kv_queue_replace(kv_value_edit(&held->queue), &held->message, changed);
    kv_value_done(&held->queue, event);
    kv_call_ok(call);
}

void kv_queue_ack(struct kv_call *call)
{
    struct holding held;
    if (!holds(call, 0, &held) || !kv_meter_allows_scattered(call, held.queue.spot.entry, PLACES_TO_ERASE))
        return;
    kv_queue_erase(kv_value_edit(&held.queue), &held.message);
    kv_value_done_quietly(&held.queue, "queue.ack");
    kv_call_ok(call);
}

void kv_queue_nack(struct kv_call *call)
{
    struct holding held;
    if (!holds(call, WITH(DELAY) | WITH(CAUSE) | WITH(DEAD), &held))
        return;
    struct queue_message back = held.message;
    back.leased = false;
    if (held.options.lane == LANE_DEAD)
        back.lane = LANE_DEAD;
    bool dies = back.lane == LANE_DEAD && !back.was_dead;
    back.ready_ms = call->time_ms + (dies ? 0 : held.options.numbers[OPTION_DELAY]);
    if (held.options.cause.size > 0)
        back.cause = held.options.cause;
    else if (!back.was_dead)
        back.cause = span_string(GIVEN_BACK);
    change(call, &held, back, "queue.nack");
}

void kv_queue_extend(struct kv_call *call)
{
    struct holding held;
    if (!holds(call, WITH(LEASE), &held))
        return;
    struct queue_message extended = held.message;
    extended.ready_ms = call->time_ms + held.options.numbers[OPTION_LEASE];
    change(call, &held, extended, "queue.extend");
}
