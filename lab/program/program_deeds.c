/* The verbs of plans and scenarios, and the faults that are under way (program_run.h). A verb knows its arguments by
 * their types: nodes count from 1, and durations are text. */
#include "base/array.h"
#include "base/compare.h"
#include "base/hash.h"
#include "base/panic.h"
#include "lab/program/program_json.h"
#include "lab/program/program_run.h"
#include "lab/scenario/scenario_time.h"

const char *const verb_names[VERBS] = {"crash",       "pause",   "stall",  "cut",  "lose", "duplicate", "delay",
                                       "crash_after", "restart", "resume", "heal", "ask",  "ask_once"};

/* ---- patterns of messages ---- */

static uint32_t node_of(const struct run *run, const json_t *number)
{
    json_int_t value = json_integer_value(number);
    return value >= 1 && value <= run->node_count ? (uint32_t)value - 1 : NOBODY;
}

static bool are_nodes(const struct run *run, const json_t *list)
{
    bool are = json_is_array(list);
    for (size_t place = 0; place < json_array_size(list); place++)
        are &= node_of(run, json_array_get(list, place)) != NOBODY;
    return are;
}

const char *pattern_check(const struct run *run, const json_t *pattern)
{
    const json_t *chance = json_object_get(pattern, "chance");
    bool is_right = json_is_object(pattern) || (json_is_array(pattern) && json_array_size(pattern) == 0);
    for (const char *const *name = (const char *const[]){"src", "dest", NULL}; *name != NULL; name++) {
        const json_t *end = json_object_get(pattern, *name);
        is_right &= end == NULL || node_of(run, end) != NOBODY || are_nodes(run, end) ||
                    (json_is_string(end) && strcmp(json_string_value(end), "client") == 0);
    }
    is_right &= chance == NULL || (json_number_value(chance) > 0 && json_number_value(chance) <= 1);
    return is_right ? NULL
                    : "a pattern such as { src = 1, dest = { 2, 3 }, type = \"vote\", chance = 0.5 }, whose `src` and "
                      "`dest` are nodes or \"client\"";
}

static bool is_end(const struct run *run, const json_t *end, uint32_t place)
{
    if (json_is_string(end))
        return place > place_of_client(run, 0);
    bool is = end == NULL || node_of(run, end) == place;
    for (size_t at = 0; at < json_array_size(end); at++)
        is |= node_of(run, json_array_get(end, at)) == place;
    return is && place_is_node(run, place);
}

bool pattern_matches(const struct run *run, json_t *pattern, uint32_t from, uint32_t to, const json_t *body)
{
    const char *name;
    json_t *value;
    if (!is_end(run, json_object_get(pattern, "src"), from) || !is_end(run, json_object_get(pattern, "dest"), to))
        return false;
    json_object_foreach (pattern, name, value)
        if (strcmp(name, "src") != 0 && strcmp(name, "dest") != 0 && strcmp(name, "chance") != 0 &&
            !json_equal(json_object_get(body, name), value))
            return false;
    return true;
}

/* ---- faults under way ---- */

#define FOR_FAULTS(each, run)                                                                                          \
    for (struct fault *each = (run)->faults; each != NULL && each < (run)->faults + (run)->fault_count; each++)

bool faults_stall(const struct run *run, uint32_t node)
{
    FOR_FAULTS(each, run)
    if (each->verb == VERB_STALL && each->node == node)
        return true;
    return false;
}

bool faults_cut(const struct run *run, uint32_t from, uint32_t to)
{
    FOR_FAULTS(each, run)
    if (each->verb == VERB_CUT && each->sides[from] + each->sides[to] == 3)
        return true;
    return false;
}

struct fate faults_decide(struct run *run, const struct parcel *parcel, uint64_t chance)
{
    struct fate fate = {0};
    FOR_FAULTS(each, run)
    {
        if (each->pattern == NULL || each->until_ns < 0 ||
            !pattern_matches(run, each->pattern, parcel->from, parcel->to, json_object_get(parcel->message, "body")))
            continue;
        const json_t *share = json_object_get(each->pattern, "chance");
        if (share != NULL && (double)(hash_mix(chance, each->verb) >> 32) >= json_number_value(share) * 0x1p32)
            continue;
        fate.is_lost |= each->verb == VERB_LOSE;
        fate.delay_ns += each->verb == VERB_DELAY ? each->by_ns : 0;
        fate.copy_ns = each->verb == VERB_DUPLICATE ? each->by_ns : fate.copy_ns;
        if (each->verb == VERB_CRASH_AFTER && place_is_node(run, parcel->from)) {
            run->nodes[parcel->from].is_dying = true;
            run->nodes[parcel->from].down_ns = each->by_ns;
            each->until_ns = -1;
        }
    }
    return fate;
}

static void mark(struct run *run, const struct fault *fault, bool begins)
{
    char names[2][PROGRAM_NODES_MAX * sizeof " n100"] = {""};
    uint32_t named = 0;
    if (fault->verb == VERB_CUT) {
        for (uint32_t node = 0; node < run->node_count; node++)
            if (fault->sides[node] != 0) {
                char *side = names[fault->sides[node] - 1];
                sprintf(side + strlen(side), " n%u", node + 1);
                named++;
            }
        run_mark(run, NOBODY, begins ? WORLD_MARK_CUT : WORLD_MARK_HEALED, "%s %s%s%s", names[0] + 1,
                 begins ? "cut off" : "no longer cut off", named < run->node_count ? " from" : "",
                 named < run->node_count ? names[1] : "");
    } else if (fault->verb == VERB_DUPLICATE || fault->verb == VERB_DELAY) {
        run_mark(run, NOBODY, begins ? WORLD_MARK_FAULT : WORLD_MARK_FAULT_END, "%smessages are %s",
                 json_object_size(fault->pattern) > 0 ? "some " : "",
                 fault->verb == VERB_DELAY ? "late" : "duplicated");
    }
}

static void end_fault(struct run *run, uint32_t place)
{
    struct fault fault = run->faults[place];
    memmove(run->faults + place, run->faults + place + 1, (--run->fault_count - place) * sizeof fault);
    mark(run, &fault, false);
    if (fault.verb == VERB_CRASH)
        node_start(run, fault.node);
    else if (fault.verb == VERB_PAUSE && run->nodes[fault.node].is_paused)
        node_pause(run, fault.node, false);
    else if (fault.verb == VERB_STALL)
        node_release(run, fault.node);
    json_decref(fault.pattern);
}

int64_t faults_expire(struct run *run, int64_t by_ns)
{
    int64_t next_ns = INT64_MAX;
    for (uint32_t place = 0; place < run->fault_count && run->verdict == PROGRAM_OK;)
        if (run->faults[place].until_ns <= by_ns)
            end_fault(run, place);
        else
            next_ns = earlier(next_ns, run->faults[place++].until_ns);
    return next_ns;
}

/* A node that is down cannot crash or pause. */
static uint32_t begin_fault(struct run *run, struct fault fault, int64_t lasts_ns)
{
    const struct node *node = &run->nodes[fault.node];
    fault.number = ++run->faults_begun;
    fault.until_ns = lasts_ns == INT64_MAX ? INT64_MAX : run->now_ns + lasts_ns;
    if ((fault.verb == VERB_CRASH && !node->is_up) || (fault.verb == VERB_PAUSE && (!node->is_up || node->is_paused)))
        return fault.number;
    json_incref(fault.pattern);
    invariant(array_append(run->heap, &run->faults, &run->fault_count, &run->fault_capacity, fault),
              "PROGRAM there is memory for a fault");
    mark(run, &fault, true);
    if (fault.verb == VERB_CRASH)
        node_crash(run, fault.node);
    else if (fault.verb == VERB_PAUSE)
        node_pause(run, fault.node, true);
    return fault.number;
}

void node_settle(struct run *run, uint32_t node)
{
    if (run->nodes[node].is_dying && run->verdict == PROGRAM_OK)
        (void)begin_fault(run, (struct fault){VERB_CRASH, .node = node}, run->nodes[node].down_ns);
}

/* ---- verbs ---- */

/* One that is left out is for ever. */
static bool read_duration(const json_t *text, int64_t *out_ns)
{
    *out_ns = INT64_MAX;
    if (text != NULL && !(json_is_string(text) && scenario_time_parse(span_string(json_string_value(text)), out_ns)))
        return false;
    *out_ns = *out_ns < INT64_MAX / 4 ? whole_ms(later(*out_ns, 1)) : INT64_MAX;
    return true;
}

static bool read_sides(const struct run *run, const json_t *arguments, struct fault *fault, size_t *used)
{
    const json_t *one = json_array_get(arguments, 0), *other = json_array_get(arguments, 1);
    *used = json_is_array(other) ? 2 : 1;
    if (!are_nodes(run, one) || json_array_size(one) == 0 || (*used == 2 && !are_nodes(run, other)))
        return false;
    memset(fault->sides, *used == 2 ? 0 : 2, run->node_count);
    for (size_t at = 0; *used == 2 && at < json_array_size(other); at++)
        fault->sides[node_of(run, json_array_get(other, at))] = 2;
    for (size_t at = 0; at < json_array_size(one); at++)
        fault->sides[node_of(run, json_array_get(one, at))] = 1;
    return true;
}

static const char *strike(struct run *run, enum verb verb, const json_t *arguments, uint32_t *number)
{
    struct fault fault = {.verb = verb};
    json_t *first = json_array_get(arguments, 0);
    size_t used = 1;
    int64_t lasts_ns;
    if (verb == VERB_CUT) {
        if (!read_sides(run, arguments, &fault, &used))
            return "a list of nodes, and perhaps a second list";
    } else if (verb < VERB_CUT) {
        if ((fault.node = node_of(run, first)) == NOBODY)
            return "the number of a node";
    } else if (pattern_check(run, first) != NULL) {
        return pattern_check(run, first);
    } else {
        fault.pattern = first;
        used += verb != VERB_LOSE;
        if (verb != VERB_LOSE && (!read_duration(json_array_get(arguments, 1), &fault.by_ns) ||
                                  (verb != VERB_CRASH_AFTER && fault.by_ns == INT64_MAX)))
            return "a pattern, and a time such as \"200ms\"";
    }
    if (!read_duration(json_array_get(arguments, used), &lasts_ns) || json_array_size(arguments) > used + 1)
        return "as its last argument a duration such as \"500ms\", or none";
    *number = begin_fault(run, fault, lasts_ns);
    return NULL;
}

static const char *mend(struct run *run, enum verb verb, const json_t *first)
{
    uint32_t node = node_of(run, first);
    if (verb == VERB_HEAL ? first != NULL && !json_is_integer(first) : node == NOBODY)
        return verb == VERB_HEAL ? "what a fault has returned, or nothing" : "the number of a node";
    FOR_FAULTS(each, run)
    if (verb == VERB_RESTART  ? each->verb == VERB_CRASH && each->node == node
        : verb == VERB_RESUME ? (each->verb == VERB_PAUSE || each->verb == VERB_STALL) && each->node == node
        : first != NULL       ? each->number == json_integer_value(first)
                              : each->verb >= VERB_CUT)
        each->until_ns = -1;
    (void)faults_expire(run, -1);
    return NULL;
}

static bool is_like(json_t *request, json_t *example)
{
    const char *name;
    json_t *value, *own;
    bool is = json_object_size(request) == json_object_size(example) && json_has_type(request, json_type_name(example));
    json_object_foreach (example, name, value)
        is &= (own = json_object_get(request, name)) != NULL && json_typeof(own) == json_typeof(value);
    return is;
}

/* NULL, or what a request of this workload is. */
static const char *check_request(const struct run *run, json_t *request)
{
    static char text[600];
    snprintf(text, sizeof text, "%s", run->workload->requests);
    for (char *quote = text; (quote = strchr(quote, '\'')) != NULL;)
        *quote = '"';
    json_t *examples = json_loads(text, 0, NULL), *example;
    size_t place;
    bool is_known = false;
    json_array_foreach (examples, place, example)
        is_known |= is_like(request, example);
    FILE *out = is_known ? NULL : fmemopen(text, sizeof text, "w");
    if (out != NULL) {
        fputs("a request like one of ", out);
        json_write_lua(examples, out);
        (void)fclose(out);
    }
    json_decref(examples);
    return is_known ? NULL : text;
}

static const char *ask(struct run *run, const json_t *arguments, bool once, uint32_t *number)
{
    uint32_t node = node_of(run, json_array_get(arguments, 0)), client = 0;
    json_t *request = json_array_get(arguments, 1), *named = json_array_get(arguments, 2);
    if (node == NOBODY || json_type_name(request)[0] == '\0' ||
        (named != NULL && (json_integer_value(named) < 1 || json_integer_value(named) > PROGRAM_CLIENTS_MAX)))
        return "the number of a node, a request with a `type`, and perhaps the number of a client up to 2000";
    if (run->is_scripted && check_request(run, request) != NULL)
        return check_request(run, request);
    while (client < run->client_count && run->clients[client].operation != NOBODY)
        client++;
    client = named != NULL ? (uint32_t)json_integer_value(named) - 1 : client;
    if (client == PROGRAM_CLIENTS_MAX)
        return "no more requests while 2000 are open";
    clients_add(run, client + 1);
    request = json_copy(request);
    const char *wrong = run->workload->complete != NULL ? run->workload->complete(run, client, request) : NULL;
    if (wrong != NULL)
        json_decref(request);
    else
        clients_ask(run, client, node, request, false, once);
    *number = run->operation_count;
    return wrong;
}

const char *deed_do(struct run *run, enum verb verb, json_t *arguments, uint32_t *number)
{
    json_array_append_new(run->plan, json_pack("[I,i,o]", (json_int_t)(run->now_ns / NS_PER_MS), verb, arguments));
    *number = 0;
    return verb < VERB_RESTART ? strike(run, verb, arguments, number)
           : verb < VERB_ASK   ? mend(run, verb, json_array_get(arguments, 0))
                               : ask(run, arguments, verb == VERB_ASK_ONCE, number);
}
