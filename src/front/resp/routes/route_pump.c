/* Moving messages from a route's queue to its target (routes.h), a batch at a time.
 *
 * A transaction may be sent again whatever became of it: if it has taken effect, its receipts are refused. One that
 * fails for good is repeated message by message, which finds those that are to blame.
 *
 * The function gets one message at a time. If that takes long, the batch is cut into *slices*: what is converted is
 * committed, and the leases of the rest are extended. So no message loses an attempt because another one was slow. */
#include "base/number.h"
#include "base/time.h"
#include "front/resp/core/front_reserve.h"
#include "front/resp/routes/route_runner.h"

enum {
    LEASE_MS = 10000,
    AGAIN_MS = 200,   /* before a transaction is repeated */
    LATER_MS = 1000,  /* before another attempt at a message, or at the source */
    SLOW_MS = 1000,   /* after which a slice ends */
    LOOPED_MS = 2000, /* of rest after a call that has used up its budget, during which the node did nothing else */
    HOPS_MAX = 16,
    CAUSE_SIZE_MAX = 1024,
    BATCH_BYTES = 1 << 20,   /* after a larger batch, the next is short */
    HELD_BYTES = 4 << 20,    /* of the messages of a batch behind its first, and of the values of a slice */
    FRAMING_BYTES = 4 << 10, /* that a reply or a transaction may need beside one message */
};

static const char TOO_MANY_HOPS[] = "it has passed 16 routes, which is the hop limit; do the routes form a cycle?";
static const char UNSUITABLE[] = "the function must return a string, a number or nil, or for a stream a list of names "
                                 "and values";
static const char NO_CHOICE[] =
    "the target is a filter, so the function must return {'topic', TOPIC, 'body', BODY} or nil";
static const char OVER_REQUEST[] = "OOM nothing was executed: this node has memory for requests";
static const char OVER_BUDGET[] = "-ERR the script went over its";

static void rest(struct route_runner *runner, int64_t ms)
{
    runner->rests_until_ns = runner->front->now_ns + ms * NS_PER_MS;
}

/* ---- errors ---- */

/* It says something about the cluster's present state, and nothing about the message. */
static bool is_passing(struct span error)
{
    static const char *const words[] = {"TRYAGAIN", "CLUSTERDOWN", "INDETERMINATE", "ABORTED", "DEADLOCK",
                                        "OOM",      "LOADING",     "READONLY",      "MOVED",   "LIMIT",
                                        "MISCONF",  "MASTERDOWN",  "BUSY"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (route_error_is(error, words[i]))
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
    struct span text = route_error_text(error);
    blame(load, text.size > 0 ? text : span_string("an error without a text"), !is_passing(error));
}

/* ---- taking ---- */

static void ask_for_message(struct route_runner *runner, const char *command, uint64_t more_words)
{
    route_line_command(&runner->pump, command, 3 + more_words);
    route_line_word(&runner->pump, runner->queue);
    route_line_number(&runner->pump, "LEASE", LEASE_MS);
}

/* A take that waits has less room for its reply than one that does not. What fits neither becomes a dead letter. */
static void take_warily(struct route_runner *runner)
{
    uint64_t answer = reserve_answer_max(runner->pump.connection), command = runner->front->access.command_bytes_max;
    uint64_t most = answer < command ? answer : command;
    bool rejects = most > FRAMING_BYTES;
    ask_for_message(runner, "QUEUE.POLL", rejects ? 3 : 0);
    if (rejects) {
        route_line_number(&runner->pump, "MAXSIZE", most - FRAMING_BYTES);
        route_line_word(&runner->pump, span_string("REJECT"));
    }
}

/* Only the first message of a batch may be large, so that a batch never takes much of the node's memory. */
static void take_batch(struct route_runner *runner)
{
    ask_for_message(runner, "QUEUE.GET", 0);
    for (uint32_t i = 1; i < runner->appetite; i++) {
        ask_for_message(runner, "QUEUE.POLL", 2);
        route_line_number(&runner->pump, "MAXSIZE", HELD_BYTES / runner->appetite);
    }
}

static void take(struct route_runner *runner)
{
    buffer_free(&runner->taken);
    buffer_free(&runner->converted);
    if (runner->is_wary)
        take_warily(runner);
    else
        take_batch(runner);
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
    struct span error = {0};
    runner->load_count = runner->first = runner->slice_end = 0;
    for (struct span replies = buffer_span(&runner->taken); replies.size > 0;) {
        struct span reply = resp_next(&replies), fields = resp_elements(reply);
        if (fields.size > 0)
            load(runner, fields);
        else if (route_is_error(reply))
            error = reply;
    }
    uint32_t wanted = runner->taken.size > BATCH_BYTES ? 2 : 2 * runner->load_count;
    runner->appetite = wanted < 2 ? 2 : wanted < ROUTE_BATCH_MAX ? wanted : ROUTE_BATCH_MAX;
    bool was_wary = runner->is_wary;
    runner->is_wary = !was_wary && runner->load_count == 0;
    if (was_wary && error.size > 0) {
        if (!is_passing(error) || route_error_is(error, "OOM"))
            route_note_trouble(runner, "take from the queue", runner->queue, route_error_text(error));
        rest(runner, LATER_MS);
    } else if (runner->load_count == 0 && !was_wary) {
        rest(runner, AGAIN_MS);
    }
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

static void take_choice(const struct route *route, struct route_load *load)
{
    struct span rest = resp_elements(load->value), body = {0};
    for (int pairs = 0; pairs < 2; pairs++) {
        struct span name = resp_content(resp_next(&rest)), value = resp_next(&rest);
        if (span_equal(name, span_string("topic")))
            load->chosen = resp_content(value);
        else if (span_equal(name, span_string("body")))
            body = value;
    }
    if (rest.size > 0 || !is_word(body))
        blame(load, span_string(NO_CHOICE), true);
    else if (!route_may_choose(route, load->chosen))
        blame(load, span_string(ROUTE_WRONG_TOPIC), true);
    else
        load->value = body;
}

static void take_value(const struct route *route, struct route_load *load, struct span value)
{
    load->value = value;
    if (route_is_error(value))
        blame_for_error(load, value);
    else if (!is_nil(value) && route_chooses_topic(route))
        take_choice(route, load);
    else if (!is_nil(value) && !is_word(value) && !(route_ends[route->target.kind].takes_fields && are_fields(value)))
        blame(load, span_string(UNSUITABLE), true);
}

/* More than one command can carry would end the pump's connection, and cost the whole batch an attempt. */
static bool fits_target(const struct route_runner *runner, const struct route_load *load)
{
    enum { WORDS_BEFORE_FIELDS = 3, WORDS_OF_BOUND = 2 };
    const struct route_kind_of_end *target = &route_ends[runner->route.target.kind];
    uint64_t count;
    size_t head_size;
    if (resp_aggregate(load->value, &count, &head_size) &&
        count + (runner->route.length_max.size > 0 ? WORDS_OF_BOUND : 0) > FRONT_ARGUMENTS_MAX - WORDS_BEFORE_FIELDS)
        return false;
    return target->bytes_max != NULL ? route_load_text(load).size <= target->bytes_max(runner)
                                     : load->value.size <= FRONT_VALUE_BYTES_MAX;
}

static void end_slice(struct route_runner *runner)
{
    struct span replies = buffer_span(&runner->converted);
    for (struct route_load *load = runner->loads + runner->first; load < runner->loads + runner->slice_end; load++) {
        if (load->cause.size == 0 && runner->route.function.size > 0)
            take_value(&runner->route, load, resp_next(&replies));
        if (is_sound(load) && !fits_target(runner, load))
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
    route_line_command(&runner->pump, "ROUTE.CONVERT", 3 + (load->topic.size > 0));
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
    if (runner->slice_end == runner->load_count || runner->has_looped || values->size > HELD_BYTES ||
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

/* The acknowledgement comes first, so that in a full group the put can have the memory that it frees. */
static void settle(struct route_runner *runner, const struct route_load *load)
{
    struct route_line *line = &runner->pump;
    enum { RESP_BYTES = 16 }; /* around a value that is one string */
    bool fails = load->cause.size > 0;
    route_line_command(line, fails ? "QUEUE.NACK" : "QUEUE.ACK", !fails ? 2 : load->is_dead ? 5 : 6);
    route_line_word(line, runner->queue);
    route_line_word(line, load->receipt);
    if (is_sound(load)) {
        runner->grows |= load->value.size + load->chosen.size > load->topic.size + load->body.size + RESP_BYTES;
        route_ends[runner->route.target.kind].put(runner, load);
    }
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
    runner->grows = false;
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
    if (error.size == 0 || route_error_is(error, "STALE") || held_ms >= LEASE_MS)
        return false;
    /* One large message may be to blame for a lack of memory, and must not cost the others their attempts. */
    bool lacks_memory = route_error_is(error, "OOM");
    if (lacks_memory)
        route_note_trouble(runner, "write to", runner->route.target.name, route_error_text(error));
    if (is_passing(error) && (!lacks_memory || runner->width == 1)) {
        if (!lacks_memory || held_ms < LEASE_MS / 2)
            rest(runner, AGAIN_MS);
        if (held_ms >= LEASE_MS / 2 || route_error_is(error, OVER_REQUEST))
            (void)give_back(runner, error);
        return true;
    }
    if (runner->width == 1)
        return give_back(runner, error);
    runner->width = 1;
    return true;
}

static void count_done(struct route_runner *runner)
{
    for (uint32_t i = runner->first; i < runner->first + runner->width; i++) {
        const struct route_load *load = &runner->loads[i];
        runner->moved += is_sound(load);
        runner->dropped += load->cause.size == 0 && !is_sound(load);
        runner->dead += load->is_dead;
    }
}

static void hear_outcome(struct route_runner *runner)
{
    struct span replies = buffer_span(&runner->outcome), error = {0};
    while (replies.size > 0 && !route_is_error(error))
        error = resp_next(&replies);
    if (!route_is_error(error))
        count_done(runner);
    if (!tries_again(runner, route_is_error(error) ? error : (struct span){0}))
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
    runner->is_wary = false;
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
