/* Moving messages from a route's queue to its target (routes.h), a batch at a time.
 *
 * A transaction may be sent again whatever became of it: if it has taken effect, its receipts are refused. One that
 * fails for good is repeated message by message, which finds those that are to blame.
 *
 * The function gets one message at a time. If that takes long, the batch is cut into *slices*: what is converted is
 * committed, and the leases of the rest are extended. So no message loses an attempt because another one was slow. */
#include "base/number.h"
#include "base/time.h"
#include "front/routes/route_runner.h"

enum {
    LEASE_MS = 10000,
    AGAIN_MS = 200,   /* before a transaction is repeated */
    LATER_MS = 1000,  /* before another attempt at a message, or at the source */
    SLOW_MS = 1000,   /* after which a slice ends */
    LOOPED_MS = 2000, /* of rest after a call that has used up its budget, during which the node did nothing else */
    HOPS_MAX = 16,
    CAUSE_SIZE_MAX = 1024,
    BATCH_BYTES = 1 << 20, /* after a larger batch, the next is short */
};

static const char TOO_MANY_HOPS[] = "it has passed 16 routes, which is the hop limit; do the routes form a cycle?";
static const char UNSUITABLE[] = "the function must return a string, a number or nil, or for a stream a list of names "
                                 "and values";
static const char OVER_BUDGET[] = "-ERR the script went over its";

static void rest(struct route_runner *runner, int64_t ms)
{
    runner->rests_until_ns = runner->front->now_ns + ms * NS_PER_MS;
}

/* ---- errors ---- */

static bool is_error(struct span reply)
{
    return reply.size > 0 && reply.data[0] == '-';
}

static bool has_word(struct span error, const char *word)
{
    size_t size = strlen(word);
    return error.size > size + 1 && memcmp(error.data + 1, word, size) == 0 && error.data[size + 1] == ' ';
}

/* It says something about the cluster's present state, and nothing about the message. */
static bool is_passing(struct span error)
{
    static const char *const words[] = {"TRYAGAIN", "CLUSTERDOWN", "INDETERMINATE", "ABORTED", "DEADLOCK",
                                        "OOM",      "LOADING",     "READONLY",      "MOVED",   "LIMIT",
                                        "MISCONF",  "MASTERDOWN",  "BUSY"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (has_word(error, words[i]))
            return true;
    return span_equal(error, span_string("-ERR Function not found\r\n")); /* as while a library is replaced */
}

static void blame(struct route_load *load, struct span cause, bool is_dead)
{
    load->cause = span_of(cause.data, cause.size < CAUSE_SIZE_MAX ? cause.size : CAUSE_SIZE_MAX);
    load->is_dead = is_dead;
}

static void blame_for_error(struct route_load *load, struct span error)
{
    struct span text = span_of(error.data + 1, error.size - strlen("-\r\n"));
    blame(load, text.size > 0 ? text : span_string("an error without a text"), !is_passing(error));
}

/* ---- taking ---- */

static void take(struct route_runner *runner)
{
    buffer_free(&runner->taken);
    buffer_free(&runner->converted);
    for (uint32_t i = 0; i < runner->appetite; i++) {
        route_line_command(&runner->pump, i == 0 ? "QUEUE.GET" : "QUEUE.POLL", 3);
        route_line_word(&runner->pump, runner->queue);
        route_line_number(&runner->pump, "LEASE", LEASE_MS);
    }
    runner->stage = STAGE_TAKES;
}

/* The fields of a message are its receipt, body, id, attempt, cause and hops. */
static void load(struct route_runner *runner, struct span fields)
{
    struct route_load *load = &runner->loads[runner->load_count++];
    *load = (struct route_load){.receipt = resp_content(resp_next(&fields))};
    load->body = resp_content(resp_next(&fields));
    bool has_topic = route_ends[runner->route.source.kind].has_topics && load->body.size > 0;
    const uint8_t *zero = has_topic ? memchr(load->body.data, '\0', load->body.size) : NULL;
    if (zero != NULL) {
        load->topic = span_of(load->body.data, (size_t)(zero - load->body.data));
        load->body = span_from(load->body, load->topic.size + 1);
    }
    for (int skipped = 0; skipped < 3; skipped++)
        (void)resp_next(&fields);
    int64_t hops = 0;
    (void)number_parse_i64(resp_content(resp_next(&fields)), &hops);
    load->hops = (uint64_t)hops;
    if (hops >= HOPS_MAX)
        blame(load, span_string(TOO_MANY_HOPS), true);
}

static void hear_taken(struct route_runner *runner)
{
    runner->load_count = runner->first = runner->slice_end = 0;
    for (struct span replies = buffer_span(&runner->taken); replies.size > 0;) {
        struct span fields = resp_elements(resp_next(&replies));
        if (fields.size > 0)
            load(runner, fields);
    }
    uint32_t wanted = runner->taken.size > BATCH_BYTES ? 2 : 2 * runner->load_count;
    runner->appetite = wanted < 2 ? 2 : wanted < ROUTE_BATCH_MAX ? wanted : ROUTE_BATCH_MAX;
    if (runner->load_count == 0)
        rest(runner, LATER_MS);
}

static void extend(struct route_runner *runner)
{
    buffer_free(&runner->outcome);
    for (uint32_t i = runner->first; i < runner->load_count; i++) {
        route_line_command(&runner->pump, "QUEUE.EXTEND", 4);
        route_line_word(&runner->pump, runner->queue);
        route_line_word(&runner->pump, runner->loads[i].receipt);
        route_line_number(&runner->pump, "LEASE", LEASE_MS);
    }
    runner->stage = STAGE_EXTENDS;
}

/* ---- converting ---- */

static bool is_nil(struct span value)
{
    struct resp_token token;
    return resp_token_take(&value, &token) && token.null;
}

static bool is_word(struct span value)
{
    return value.size > 0 && strchr("$+:", value.data[0]) != NULL && !is_nil(value);
}

static bool are_fields(struct span value)
{
    uint64_t count = 0;
    for (struct span rest = resp_elements(value); rest.size > 0; count++)
        if (!is_word(resp_next(&rest)))
            return false;
    return count > 0 && count % 2 == 0;
}

/* It has neither failed nor been dropped by the function. */
static bool is_sound(const struct route_load *load)
{
    return load->cause.size == 0 && !is_nil(load->value);
}

static void take_value(struct route_load *load, struct span value, bool takes_fields)
{
    load->value = value;
    if (is_error(value))
        blame_for_error(load, value);
    else if (!is_nil(value) && !is_word(value) && !(takes_fields && are_fields(value)))
        blame(load, span_string(UNSUITABLE), true);
}

static void end_slice(struct route_runner *runner)
{
    const struct route_kind_of_end *target = &route_ends[runner->route.target.kind];
    struct span replies = buffer_span(&runner->converted);
    for (struct route_load *load = runner->loads + runner->first; load < runner->loads + runner->slice_end; load++) {
        if (load->cause.size == 0 && runner->route.function.size > 0)
            take_value(load, resp_next(&replies), target->takes_fields);
        if (is_sound(load) && target->bytes_max != NULL && route_load_text(load).size > target->bytes_max(runner))
            blame(load, span_string(ROUTE_TOO_LARGE), true);
    }
    route_line_reads_here(&runner->pump, false);
    runner->width = runner->slice_end - runner->first;
    runner->stage = STAGE_LOADED;
}

/* Only the first call of a slice needs a round of messages, after which this node has the function's latest version. */
static void call(struct route_runner *runner, const struct route_load *load)
{
    runner->last_value = runner->converted.size;
    route_line_reads_here(&runner->pump, runner->converted.size > 0);
    route_line_command(&runner->pump, "FCALL_RO", 3 + (load->topic.size > 0));
    route_line_word(&runner->pump, runner->route.function);
    route_line_word(&runner->pump, span_string("0"));
    route_line_word(&runner->pump, load->body);
    if (load->topic.size > 0)
        route_line_word(&runner->pump, load->topic);
}

static void convert_next(struct route_runner *runner)
{
    const struct buffer *values = &runner->converted;
    runner->has_looped = values->size - runner->last_value > strlen(OVER_BUDGET) &&
                         memcmp(values->data + runner->last_value, OVER_BUDGET, strlen(OVER_BUDGET)) == 0;
    if (runner->slice_end == runner->load_count || runner->has_looped ||
        runner->front->now_ns - runner->leased_ns > SLOW_MS * NS_PER_MS) {
        end_slice(runner);
        return;
    }
    const struct route_load *load = &runner->loads[runner->slice_end++];
    if (load->cause.size == 0 && runner->route.function.size > 0)
        call(runner, load);
}

/* The leases have just begun. */
static void begin_slice(struct route_runner *runner)
{
    buffer_free(&runner->converted);
    runner->last_value = 0;
    runner->leased_ns = runner->front->now_ns;
    runner->stage = STAGE_CONVERTS;
    convert_next(runner);
}

/* ---- the transaction ---- */

static void settle(struct route_runner *runner, const struct route_load *load)
{
    struct route_line *line = &runner->pump;
    bool fails = load->cause.size > 0;
    if (is_sound(load))
        route_ends[runner->route.target.kind].put(runner, load);
    route_line_command(line, fails ? "QUEUE.NACK" : "QUEUE.ACK", !fails ? 2 : load->is_dead ? 5 : 6);
    route_line_word(line, runner->queue);
    route_line_word(line, load->receipt);
    if (!fails)
        return;
    route_line_word(line, span_string("CAUSE"));
    route_line_word(line, load->cause);
    if (load->is_dead)
        route_line_word(line, span_string("DEAD"));
    else
        route_line_number(line, "DELAY", LATER_MS);
}

static void commit(struct route_runner *runner)
{
    buffer_free(&runner->outcome);
    route_line_command(&runner->pump, "MULTI", 0);
    for (uint32_t i = 0; i < runner->width; i++)
        settle(runner, &runner->loads[runner->first + i]);
    route_line_command(&runner->pump, "EXEC", 0);
    runner->stage = STAGE_COMMITS;
}

/* Blames the loads of the transaction that have no cause yet. False: there are none. Causes that lie in the buffer
 * `cause` belong to earlier transactions, which are over. */
static bool give_back(struct route_runner *runner, struct span error)
{
    struct route_load *loads = &runner->loads[runner->first];
    uint32_t blameless = 0;
    for (uint32_t i = 0; i < runner->width; i++)
        blameless += loads[i].cause.size == 0;
    if (blameless == 0)
        return false;
    buffer_free(&runner->cause);
    runner->cause = runner->outcome;
    runner->outcome = (struct buffer){.heap = runner->front->heap};
    for (uint32_t i = 0; i < runner->width; i++)
        if (loads[i].cause.size == 0)
            blame_for_error(&loads[i], error);
    return true;
}

/* False: those loads are done with, or are left to the end of their leases. */
static bool tries_again(struct route_runner *runner, struct span error)
{
    int64_t held_ms = (runner->front->now_ns - runner->leased_ns) / NS_PER_MS;
    if (error.size == 0 || has_word(error, "STALE") || held_ms >= LEASE_MS)
        return false;
    if (is_passing(error)) {
        rest(runner, AGAIN_MS);
        if (held_ms >= LEASE_MS / 2)
            (void)give_back(runner, error);
        return true;
    }
    if (runner->width == 1)
        return give_back(runner, error);
    runner->width = 1;
    return true;
}

static void hear_outcome(struct route_runner *runner)
{
    struct span replies = buffer_span(&runner->outcome), error = {0};
    while (replies.size > 0 && !is_error(error))
        error = resp_next(&replies);
    if (!tries_again(runner, is_error(error) ? error : (struct span){0}))
        runner->first += runner->width;
    runner->stage = STAGE_LOADED;
}

/* ---- going on ---- */

static bool has_heard_all(struct route_runner *runner)
{
    struct buffer *replies = runner->stage == STAGE_TAKES      ? &runner->taken
                             : runner->stage == STAGE_CONVERTS ? &runner->converted
                                                               : &runner->outcome;
    while (runner->pump.awaited > 0)
        if (!route_line_hear(&runner->pump, replies))
            return false;
    return true;
}

/* Between two transactions. False: it has to wait, so that the outbox stays short. */
static bool go_on(struct route_runner *runner)
{
    if (runner->first < runner->slice_end) {
        commit(runner);
    } else if (runner->has_looped) {
        runner->has_looped = false;
        rest(runner, LOOPED_MS);
    } else if (runner->first < runner->load_count) {
        extend(runner);
    } else if (route_ends[runner->route.target.kind].pass_on == NULL || runner->publisher.stage == PUBLISHER_WAITS) {
        take(runner);
    } else {
        return false;
    }
    return true;
}

bool route_pump_open(struct route_runner *runner)
{
    runner->stage = STAGE_LOADED;
    runner->load_count = runner->first = runner->slice_end = 0;
    runner->appetite = 1;
    return route_line_open(&runner->pump, runner->front, runner->route.db);
}

bool route_pump(struct route_runner *runner)
{
    while (runner->rests_until_ns == 0 && !route_line_has_ended(&runner->pump) && has_heard_all(runner)) {
        if (runner->stage == STAGE_TAKES)
            hear_taken(runner);
        if (runner->stage == STAGE_TAKES || runner->stage == STAGE_EXTENDS)
            begin_slice(runner);
        else if (runner->stage == STAGE_CONVERTS)
            convert_next(runner);
        else if (runner->stage == STAGE_COMMITS)
            hear_outcome(runner);
        else if (!go_on(runner))
            break;
        route_line_send(&runner->pump);
    }
    return !route_line_has_ended(&runner->pump);
}
