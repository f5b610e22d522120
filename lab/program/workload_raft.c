/* The clients of the term project (workload_raft.h). They get strings and append to them.
 *
 * Each append has a piece of its own, the number of its request and a comma. So a value that is read shows the order of
 * all appends before it, and no search is needed: the history is linearizable if the values of a key extend each other,
 * and their order never goes against real time. Each reply is checked as it comes, so the picture ends there. */
#include "lab/program/workload_raft.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/panic.h"

enum { KEYS = 3 };

/* ---- options ---- */

/* A run without some of the faults gets further into those that it has. */
static void choose(struct program_options *options, struct random *dice)
{
    uint32_t faults = (uint32_t)random_below(dice, 1 << PROGRAM_FAULTS);
    faults |= (uint32_t)random_below(dice, 1 << PROGRAM_FAULTS);
    uint32_t node_count = random_below(dice, 3) == 0 ? 5 : 3;
    int64_t interval_ns = (100 + (int64_t)random_below(dice, 500)) * NS_PER_MS;
    if (options->faults == PROGRAM_UNSET)
        options->faults = options->stage < STAGE_CRASHES ? faults & ~(1u << PROGRAM_KILL) : faults;
    options->node_count = options->node_count != 0 ? options->node_count : node_count;
    options->fault_interval_ns = options->fault_interval_ns >= 0 ? options->fault_interval_ns : interval_ns;
    options->time_ns = options->time_ns >= 0 ? options->time_ns : 3 * NS_PER_S;
    options->rate = options->stage == STAGE_ELECTION ? 0 : options->rate >= 0 ? options->rate : 40;
}

static bool repeats(const struct run *run)
{
    return run->options->stage >= STAGE_ONCE;
}

/* ---- requests ---- */

static json_t *ask(struct run *run, uint32_t)
{
    char key[] = {(char)('x' + run_draw(run, KEYS)), '\0'};
    return json_pack("{s:s,s:s}", "type", run_draw(run, 3) == 0 ? "get" : "append", "key", key);
}

static const char *key_of(const struct operation *operation)
{
    return json_string_value(json_object_get(operation->request, "key"));
}

static const char *complete(struct run *run, uint32_t client, json_t *request)
{
    char name[NAME_SIZE];
    json_t *memory = run->clients[client].memory;
    json_object_set_new(memory, "number", json_integer(json_integer_at(memory, "number") + 1));
    json_object_set_new(request, "client", json_string(place_name(run, place_of_client(run, client + 1), name)));
    json_object_set(request, "number", json_object_get(memory, "number"));
    if (json_has_type(request, "append"))
        json_object_set_new(request, "value", json_sprintf("%u,", run->operation_count + 1));
    return NULL;
}

/* ---- replies ---- */

static bool is_append_to(const struct operation *operation, const char *key)
{
    return json_has_type(operation->request, "append") && strcmp(key_of(operation), key) == 0;
}

static const char *value_of(const struct operation *get)
{
    return get->outcome == OUTCOME_OK ? json_string_value(json_object_get(get->reply, "value")) : NULL;
}

static bool was_before(const struct operation *one, const struct operation *other)
{
    return one->outcome == OUTCOME_OK && one->ended_turn < other->began_turn;
}

static double seconds(int64_t time_ns)
{
    return (double)time_ns / NS_PER_S;
}

/* Sets `places[i]` to the place of operation i in the value, from 1. */
static void read_pieces(struct run *run, const struct operation *get, uint32_t *places)
{
    uint32_t count = 0;
    for (const char *at = value_of(get); run->verdict == PROGRAM_OK && *at != '\0';) {
        char *end;
        unsigned long number = strtoul(at, &end, 10);
        const struct operation *append = number - 1 < run->operation_count ? &run->operations[number - 1] : NULL;
        if (*end != ',' || *at < '1' || *at > '9' || append == NULL || !is_append_to(append, key_of(get)))
            run_blame(run, get, "The value has \"%.20s\", which nobody has appended to that key.", at);
        else if (places[number - 1] != 0)
            run_blame(run, get, "The append of \"%lu,\" was executed twice.%s", number,
                      repeats(run) ? " A client that gets no reply sends the same `number` again."
                                   : " A client that gets the error 11 asks again, so that must mean no effect.");
        else if (append->outcome == OUTCOME_FAILED)
            run_blame(run, get, "The append of \"%lu,\" was executed, although it was refused.", number);
        else
            places[number - 1] = ++count;
        at = end + 1;
    }
}

static void check_appends(struct run *run, const struct operation *get, const uint32_t *places)
{
    const struct operation *latest = NULL; /* the append in the value that began last */
    FOR_OPERATIONS (each, run)
        latest = places[each - run->operations] != 0 ? each : latest;
    FOR_OPERATIONS (each, run) {
        uint32_t number = (uint32_t)(each - run->operations) + 1;
        if (!is_append_to(each, key_of(get)))
            continue;
        if (places[number - 1] == 0 && (was_before(each, get) || (latest != NULL && was_before(each, latest))))
            run_blame(run, get, "The value lacks \"%u,\", whose append n%u had acknowledged at %.3f s.", number,
                      each->node + 1, seconds(each->ended_ns));
    }
}

/* No append may have ended before one that stands before it began. */
static void check_order(struct run *run, const struct operation *get)
{
    const struct operation *latest = NULL;
    for (const char *at = value_of(get); *at != '\0' && run->verdict == PROGRAM_OK; at = strchr(at, ',') + 1) {
        const struct operation *append = &run->operations[strtoul(at, NULL, 10) - 1];
        if (latest != NULL && was_before(append, latest))
            run_blame(run, get, "\"%td,\" stands before \"%td,\", whose append had ended before its own began.",
                      latest - run->operations + 1, append - run->operations + 1);
        latest = latest == NULL || append > latest ? append : latest;
    }
}

static void check_gets(struct run *run, const struct operation *get)
{
    const char *value = value_of(get);
    FOR_OPERATIONS (each, run) {
        const char *other = json_has_type(each->request, "get") ? value_of(each) : NULL;
        if (other == NULL || strcmp(key_of(each), key_of(get)) != 0)
            continue;
        size_t common = was_before(each, get) ? strlen(other) : smaller(strlen(other), strlen(value));
        if (strncmp(value, other, common) != 0)
            run_blame(run, get, "The value does not extend the one that n%u had returned at %.3f s: %s", each->node + 1,
                      seconds(each->ended_ns), json_text(json_object_get(each->reply, "value")));
    }
}

static const char *hear(struct run *run, const struct operation *operation)
{
    if (json_has_type(operation->request, "append"))
        return NULL;
    if (value_of(operation) == NULL)
        return "a `value` that is a string, and \"\" if nothing has been appended";
    uint32_t *places = heap_alloc_zero(run->heap, run->operation_count * sizeof *places);
    invariant(places != NULL, "PROGRAM there is memory for the history");
    read_pieces(run, operation, places);
    check_appends(run, operation, places);
    check_order(run, operation);
    check_gets(run, operation);
    heap_free(run->heap, places);
    return NULL;
}

static void describe(const struct operation *operation, bool has_result, json_t *event)
{
    bool appends = json_has_type(operation->request, "append");
    json_t *value = appends      ? json_object_get(operation->request, "value")
                    : has_result ? json_object_get(operation->reply, "value")
                                 : json_null();
    json_object_set(event, "f", json_object_get(operation->request, "type"));
    json_object_set(event, "key", json_object_get(operation->request, "key"));
    json_object_set(event, "value", value);
}

/* ---- the end ---- */

static bool none_is_open(struct run *run, void *)
{
    return run->open_count == 0;
}

static void ask_finally(struct run *run, const char *key)
{
    json_t *request = json_pack("{s:s,s:s}", "type", "get", "key", key);
    uint32_t leader = raft_leader(run);
    (void)complete(run, 0, request);
    clients_ask(run, 0, leader != NOBODY ? leader : 0, request, true, false);
    (void)run_until(run, INT64_MAX, none_is_open, NULL);
    const struct operation *operation = &run->operations[run->operation_count - 1];
    if (operation->outcome != OUTCOME_OK)
        run_blame(run, operation, "No node has served this request, although all faults had ended.");
}

/* Reads every key that was used. */
static void finish(struct run *run)
{
    raft_await_calm(run);
    (void)run_until(run, INT64_MAX, none_is_open, NULL);
    json_t *keys = json_pack("{s:n}", "x"), *value;
    const char *key;
    FOR_OPERATIONS (each, run)
        json_object_set_new(keys, key_of(each), json_null());
    json_object_foreach (keys, key, value)
        if (run->options->stage > STAGE_ELECTION && run->verdict == PROGRAM_OK)
            ask_finally(run, key);
    json_decref(keys);
}

const struct workload raft_workload = {.requests = "[{'type':'get','key':'x'},{'type':'append','key':'x'}]",
                                       .ask = ask,
                                       .hear = hear,
                                       .describe = describe,
                                       .timeout_ns = 500 * NS_PER_MS,
                                       .choose = choose,
                                       .complete = complete,
                                       .repeats = repeats,
                                       .sent = raft_sent,
                                       .received = raft_received,
                                       .crashed = raft_crashed,
                                       .leader = raft_leader,
                                       .abridge = raft_abridge,
                                       .finish = finish};
