/* The workloads lin-kv, txn-list-append and txn-rw-register (program_run.h), which the checkers of histories judge. */
#include <limits.h>
#include <stdlib.h>

#include "base/compare.h"
#include "base/panic.h"
#include "lab/program/program_run.h"
#include "lockstep_check.h"

enum { CHECK_S_MAX = 60 };

/* True if it is ok. Else `why` has the reason, and the caller says more; or the run is undecided. */
static bool check(struct run *run, const struct operation *first, uint32_t count, const json_t *key, const char *model,
                  const char *level, char why[LOCKSTEP_CHECK_WHY_SIZE])
{
    struct lockstep_check_options options = LOCKSTEP_CHECK_OPTIONS;
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);
    invariant(out != NULL, "PROGRAM there is memory for the history");
    history_write(run, first, count, key, out);
    invariant(fclose(out) == 0, "PROGRAM there is memory for the history");
    options.model = model;
    options.consistency = level;
    options.seconds_max = CHECK_S_MAX;
    enum lockstep_verdict verdict = lockstep_check_history(text, size, &options, why, LOCKSTEP_CHECK_WHY_SIZE);
    free(text);
    if (verdict == LOCKSTEP_VERDICT_UNKNOWN && run->verdict == PROGRAM_OK) {
        run_fail(run, NOBODY, "%s. A shorter run or a lower --rate is easier to check.", why);
        run->verdict = PROGRAM_UNDECIDED;
    }
    return verdict == LOCKSTEP_VERDICT_OK;
}

/* ---- lin-kv ---- */

/* Some clients share a key for so many requests, and then take a new one. That keeps the search short. */
enum { KEY_REQUESTS = 20, VALUES = 5 };

static json_t *ask_register(struct run *run, uint32_t client)
{
    uint32_t team_size = 2 * run->node_count, teams = (run->client_count + team_size - 1) / team_size;
    char team[NAME_SIZE];
    snprintf(team, sizeof team, "%u", client / team_size);
    json_int_t key = run_count_up(run, team) / KEY_REQUESTS * teams + client / team_size;
    int kind = (int)run_draw(run, 4), one = (int)run_draw(run, VALUES), other = (int)run_draw(run, VALUES);
    return kind < 2    ? json_pack("{s:s,s:I}", "type", "read", "key", key)
           : kind == 2 ? json_pack("{s:s,s:I,s:i}", "type", "write", "key", key, "value", one)
                       : json_pack("{s:s,s:I,s:i,s:i}", "type", "cas", "key", key, "from", one, "to", other);
}

static const char *hear_register(struct run *, const struct operation *operation)
{
    bool lacks = json_has_type(operation->request, "read") && json_object_get(operation->reply, "value") == NULL;
    return lacks ? "a `value`" : NULL;
}

static bool is_finding(const json_t *request, json_int_t code)
{
    return json_has_type(request, "cas") ? code == ERROR_NO_KEY || code == ERROR_PRECONDITION
                                         : code == ERROR_NO_KEY && json_has_type(request, "read");
}

static void describe_register(const struct operation *operation, bool has_result, json_t *event)
{
    const json_t *request = operation->request;
    json_t *value = json_object_get(json_has_type(request, "read") && has_result ? operation->reply : request, "value");
    bool is_refused = has_result && json_has_type(operation->reply, "error");
    json_object_set(event, "f", json_object_get(request, "type"));
    json_object_set(event, "key", json_object_get(request, "key"));
    json_object_set_new(event, "value",
                        !json_has_type(request, "cas") ? json_incref(value != NULL && !is_refused ? value : json_null())
                        : is_refused
                            ? json_false()
                            : json_pack("[O,O]", json_object_get(request, "from"), json_object_get(request, "to")));
}

static void print_operation(struct run *run, FILE *out, const struct operation *operation)
{
    json_t *asked = json_object(), *answered = json_object();
    bool has_result = operation->outcome == OUTCOME_OK;
    run->blamed_ns = later(run->blamed_ns, has_result ? operation->ended_ns : 0);
    describe_register(operation, false, asked);
    describe_register(operation, has_result, answered);
    bool reads = json_has_type(operation->request, "read");
    fprintf(out, "\n  %7.3f to %7.3f s  c%u at n%u: %s%s%s, %s", (double)operation->began_ns / NS_PER_S,
            (double)operation->ended_ns / NS_PER_S, operation->client + 1, operation->node + 1,
            json_type_name(operation->request), reads ? "" : " ",
            reads ? "" : json_text(json_object_get(asked, "value")),
            !has_result                                         ? "outcome unknown"
            : reads                                             ? json_text(json_object_get(answered, "value"))
            : json_is_false(json_object_get(answered, "value")) ? "found another value"
                                                                : "ok");
    json_decref(asked);
    json_decref(answered);
}

/* Shows the key's operations up to the first with which they cannot be explained. */
static void blame_key(struct run *run, const struct operation *first, uint32_t count, const json_t *key)
{
    char why[LOCKSTEP_CHECK_WHY_SIZE], *table = NULL;
    size_t size;
    const struct operation *last = first + count - 1;
    for (uint32_t kept = count - 1; kept > 0; kept--) {
        if (!json_equal(json_object_get(first[kept - 1].request, "key"), key))
            continue;
        bool has_ended = true; /* a later operation may explain one that overlaps it */
        for (const struct operation *each = first; each < first + kept; each++)
            has_ended &= each->outcome != OUTCOME_OK || each->ended_turn < last->began_turn ||
                         !json_equal(json_object_get(each->request, "key"), key);
        if (has_ended && check(run, first, kept, key, "register", NULL, why))
            break;
        count = has_ended ? kept : count;
        last = &first[kept - 1];
    }
    FILE *out = open_memstream(&table, &size);
    invariant(out != NULL, "PROGRAM there is memory for a message");
    for (const struct operation *each = first; each < first + count; each++)
        if (each->outcome != OUTCOME_FAILED && json_equal(json_object_get(each->request, "key"), key))
            print_operation(run, out, each);
    (void)fclose(out);
    run_fail(run, NOBODY, "The key %s is not linearizable: no order of these operations explains their results.%s",
             json_text(key), table);
    free(table);
}

static void judge_registers(struct run *run)
{
    json_t *firsts = json_object(), *lasts = json_object(), *first;
    const char *name;
    FOR_OPERATIONS (each, run) {
        name = json_text(json_object_get(each->request, "key"));
        json_object_set_new(lasts, name, json_integer(each - run->operations));
        if (json_object_get(firsts, name) == NULL)
            json_object_set_new(firsts, name, json_integer(each - run->operations));
    }
    json_object_foreach (firsts, name, first) {
        const struct operation *from = &run->operations[json_integer_value(first)];
        uint32_t count = (uint32_t)(json_integer_at(lasts, name) - json_integer_value(first) + 1);
        const json_t *key = json_object_get(from->request, "key");
        char why[LOCKSTEP_CHECK_WHY_SIZE];
        if (run->verdict == PROGRAM_OK && !check(run, from, count, key, "register", NULL, why) &&
            run->verdict == PROGRAM_OK)
            blame_key(run, from, count, key);
    }
    json_decref(firsts);
    json_decref(lasts);
}

const struct workload lin_kv_workload = {
    "[{'type':'read','key':0},{'type':'write','key':0,'value':1},{'type':'cas','key':0,'from':1,'to':2}]",
    .ask = ask_register,
    .hear = hear_register,
    .is_result = is_finding,
    .describe = describe_register,
    .judge = judge_registers,
    .timeout_ns = NS_PER_S};

/* ---- transactions ---- */

static bool appends(const struct run *run)
{
    return run->workload == &append_workload;
}

/* Each of the keys in use has a counter of its writes, and gives way to a new key when that is at its limit. Some are
 * drawn more often than others, so that transactions meet. */
static json_t *draw_step(struct run *run)
{
    const struct program_options *options = run->options;
    uint64_t slot = run_draw(run, 1 + run_draw(run, options->key_count));
    char name[NAME_SIZE];
    snprintf(name, sizeof name, "%u", (unsigned)slot);
    bool reads = run_draw(run, 2) == 0;
    json_int_t writes = reads ? json_integer_at(run->memory, name) : run_count_up(run, name);
    json_int_t key = writes / options->key_writes_max * options->key_count + (json_int_t)slot;
    return reads ? json_pack("[s,I,n]", "r", key)
                 : json_pack("[s,I,I]", appends(run) ? "append" : "w", key, writes % options->key_writes_max + 1);
}

static json_t *ask_transaction(struct run *run, uint32_t)
{
    json_t *steps = json_array();
    for (uint64_t left = 1 + run_draw(run, run->options->txn_length_max); left > 0; left--)
        json_array_append_new(steps, draw_step(run));
    return json_pack("{s:s,s:o}", "type", "txn", "txn", steps);
}

static const char *hear_transaction(struct run *run, const struct operation *operation)
{
    json_t *asked = json_object_get(operation->request, "txn"), *done = json_object_get(operation->reply, "txn"), *step;
    bool is_alike = json_array_size(asked) == json_array_size(done);
    size_t place;
    json_array_foreach (asked, place, step) {
        json_t *result = json_array_get(done, place), *value = json_array_get(result, 2);
        is_alike &= json_array_size(result) == 3 && json_equal(json_array_get(step, 0), json_array_get(result, 0)) &&
                    json_equal(json_array_get(step, 1), json_array_get(result, 1)) &&
                    (json_is_null(json_array_get(step, 2)) ? json_is_null(value) || json_is_array(value) == appends(run)
                                                           : json_equal(step, result));
    }
    return is_alike       ? NULL
           : appends(run) ? "the `txn` of its request, with a list or null as the value of each read"
                          : "the `txn` of its request, with a value or null for each read";
}

static void describe_transaction(const struct operation *operation, bool has_result, json_t *event)
{
    json_object_set(event, "value", json_object_get(has_result ? operation->reply : operation->request, "txn"));
}

/* The checker calls the operations T0, T1 and so on. */
static void blame_transactions(struct run *run, const char *level, const char *why)
{
    enum { SHOWN_MAX = 8 };
    const struct operation *shown[SHOWN_MAX];
    char *table = NULL;
    size_t size, count = 0;
    FILE *out = open_memstream(&table, &size);
    invariant(out != NULL, "PROGRAM there is memory for a message");
    for (const char *at = why; count < SHOWN_MAX && (at = strchr(at, 'T')) != NULL; at++) {
        char *end;
        unsigned long number = at[1] >= '0' && at[1] <= '9' ? strtoul(at + 1, &end, 10) : ULONG_MAX;
        bool is_new = number < run->operation_count;
        for (size_t i = 0; is_new && i < count; i++)
            is_new = shown[i] != &run->operations[number];
        if (!is_new)
            continue;
        const struct operation *each = shown[count++] = &run->operations[number];
        fprintf(out, "\n  T%lu, %.3f to %.3f s, c%u at n%u: %s%s", number, (double)each->began_ns / NS_PER_S,
                (double)each->ended_ns / NS_PER_S, each->client + 1, each->node + 1,
                json_text(json_object_get(each->outcome == OUTCOME_OK ? each->reply : each->request, "txn")),
                each->outcome == OUTCOME_OK       ? ""
                : each->outcome == OUTCOME_FAILED ? ", failed"
                                                  : ", outcome unknown");
        run->blamed_ns = later(run->blamed_ns, each->ended_ns);
    }
    (void)fclose(out);
    run_fail(run, NOBODY, "The transactions are not %s. %s%s", level, why, table);
    free(table);
}

static void judge_transactions(struct run *run)
{
    char level[64], why[LOCKSTEP_CHECK_WHY_SIZE];
    for (const char *rest = run->options->models; *rest != '\0' && run->verdict == PROGRAM_OK;) {
        int size = (int)strcspn(rest, ",");
        snprintf(level, sizeof level, "%.*s", size, rest);
        rest += size + (rest[size] == ',');
        if (!check(run, run->operations, run->operation_count, NULL, appends(run) ? "list-append" : "rw-register",
                   level, why) &&
            run->verdict == PROGRAM_OK)
            blame_transactions(run, level, why);
    }
}

const struct workload append_workload = {"[{'type':'txn','txn':[['append',0,1],['r',0,null]]}]", .ask = ask_transaction,
                                         .hear = hear_transaction, .describe = describe_transaction,
                                         .judge = judge_transactions};
const struct workload write_workload = {"[{'type':'txn','txn':[['w',0,1],['r',0,null]]}]", .ask = ask_transaction,
                                        .hear = hear_transaction, .describe = describe_transaction,
                                        .judge = judge_transactions};
