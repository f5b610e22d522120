/* Clients and their history (program_run.h). A client has at most one request open, and keeps to one node unless its
 * workload has a leader to seek. A request's `msg_id` is the place of its operation, from 1. */
#include <stdlib.h>

#include "base/array.h"
#include "base/compare.h"
#include "base/panic.h"
#include "base/sort.h"
#include "lab/program/program_run.h"

enum { TIMEOUT_S = 5, SEEK_S_MAX = 10, REFUSED_MS = 5 };

/* ---- setting nodes up ---- */

/* Client 0 numbers a request by its node and stage. */
static json_int_t setup_id(uint32_t node, unsigned stage)
{
    return 2 * (json_int_t)node + stage + 1;
}

static void ask_for_setup(struct run *run, uint32_t node, json_t *body)
{
    struct node *process = &run->nodes[node];
    process->asked_ns = run->now_ns;
    json_object_set_new(body, "msg_id", json_integer(setup_id(node, process->stage)));
    parcels_send(run, place_of_client(run, 0), node, body);
}

void clients_greet(struct run *run, uint32_t node)
{
    char name[NAME_SIZE];
    json_t *names = json_array();
    for (uint32_t each = 0; each < run->node_count; each++)
        json_array_append_new(names, json_string(place_name(run, each, name)));
    run->nodes[node].stage = AWAITS_INIT;
    run->nodes[node].is_greeted = false;
    run->nodes[node].greeting = run->serial + 1;
    ask_for_setup(
        run, node,
        json_pack("{s:s,s:s,s:o}", "type", "init", "node_id", place_name(run, node, name), "node_ids", names));
}

static void hear_of_setup(struct run *run, uint32_t node, const json_t *body)
{
    struct node *process = &run->nodes[node];
    if (process->stage == IS_READY)
        return;
    const char *type = process->stage == AWAITS_INIT ? "init_ok" : "topology_ok";
    json_int_t id = setup_id(node, process->stage);
    if (process->stage == AWAITS_SETUP && json_has_type(body, "init_ok"))
        return;
    if (!json_has_type(body, type) || json_integer_at(body, "in_reply_to") != id) {
        run_fail(run, node, "n%u must answer with the type `%s` and `in_reply_to` %lld, but has sent %s", node + 1,
                 type, id, json_text(body));
        return;
    }
    process->stage = process->stage == AWAITS_INIT && run->workload->set_up != NULL ? AWAITS_SETUP : IS_READY;
    if (process->stage == AWAITS_SETUP)
        ask_for_setup(run, node, run->workload->set_up(run));
}

/* ---- requests ---- */

void clients_add(struct run *run, uint32_t count)
{
    while (run->client_count < count) {
        const struct client client = {NOBODY, run->process_count++, run->client_count % run->node_count, json_object()};
        invariant(array_append(run->heap, &run->clients, &run->client_count, &run->client_capacity, client),
                  "PROGRAM there is memory for a client");
    }
}

static void end(struct run *run, struct operation *operation, enum outcome outcome)
{
    struct client *client = &run->clients[operation->client];
    operation->outcome = outcome;
    operation->ended_ns = run->now_ns;
    operation->ended_turn = run->turn++;
    client->operation = NOBODY;
    client->process = outcome == OUTCOME_UNKNOWN ? run->process_count++ : client->process;
    run->open_count--;
}

static void send_request(struct run *run, struct operation *operation, uint32_t node)
{
    int64_t timeout_ns = run->workload->timeout_ns != 0 ? run->workload->timeout_ns : TIMEOUT_S * NS_PER_S;
    json_t *body = json_copy(operation->request);
    operation->node = run->clients[operation->client].node = node;
    operation->is_refused = false;
    operation->due_ns = run->now_ns + whole_ms(later(timeout_ns, 10 * run->options->latency_ns));
    json_object_set_new(body, "msg_id", json_integer(operation - run->operations + 1));
    parcels_send(run, place_of_client(run, operation->client + 1), node, body);
}

void clients_ask(struct run *run, uint32_t number, uint32_t node, json_t *request, bool is_final, bool once)
{
    struct client *client = &run->clients[number];
    if (client->operation != NOBODY)
        end(run, &run->operations[client->operation], OUTCOME_UNKNOWN);
    const struct operation operation = {.client = number,
                                        .process = client->process,
                                        .request = request,
                                        .is_final = is_final,
                                        .seeks = run->workload->leader != NULL && !once,
                                        .began_ns = run->now_ns,
                                        .began_turn = run->turn++};
    client->operation = run->operation_count;
    run->open_count++;
    invariant(array_append(run->heap, &run->operations, &run->operation_count, &run->operation_capacity, operation),
              "PROGRAM there is memory for the history");
    send_request(run, &run->operations[client->operation], node);
}

int64_t clients_expire(struct run *run)
{
    int64_t next_ns = INT64_MAX;
    for (uint32_t number = 0; number < run->client_count; number++) {
        if (run->clients[number].operation == NOBODY)
            continue;
        struct operation *open = &run->operations[run->clients[number].operation];
        if (open->due_ns <= run->now_ns && open->seeks && run->now_ns - open->began_ns < SEEK_S_MAX * NS_PER_S &&
            (open->is_refused || open->is_final || run->workload->repeats(run)))
            send_request(run, open, (open->node + 1) % run->node_count);
        if (open->due_ns <= run->now_ns)
            end(run, open, OUTCOME_UNKNOWN);
        else
            next_ns = earlier(next_ns, open->due_ns);
    }
    return next_ns;
}

/* One that seeks a leader can begin at any node. */
static bool is_free(const struct run *run, uint32_t number)
{
    const struct node *node = &run->nodes[run->clients[number].node];
    return run->clients[number].operation == NOBODY &&
           (run->workload->leader != NULL || (node->is_up && node->stage == IS_READY));
}

static uint32_t free_client(const struct run *run, uint32_t first)
{
    for (uint32_t tried = 0; tried < run->client_count; tried++)
        if (is_free(run, (first + tried) % run->client_count))
            return (first + tried) % run->client_count;
    return NOBODY;
}

bool clients_one_is_free(struct run *run, void *)
{
    return free_client(run, 0) != NOBODY;
}

int64_t clients_draw(struct run *run)
{
    enum { LATE_MS_MAX = 50 }; /* requests that were not made for longer are not made up for */
    if (run->options->rate == 0)
        return INT64_MAX - 1;
    while (run->request_ns <= run->now_ns) {
        uint32_t number = free_client(run, (uint32_t)run_draw(run, run->client_count));
        if (number == NOBODY)
            return INT64_MAX;
        uint32_t node = run->clients[number].node;
        if (run->workload->leader != NULL && (!run->nodes[node].is_up || run_draw(run, 4) == 0))
            node = (uint32_t)run_draw(run, run->node_count);
        (void)deed_do(run, VERB_ASK, json_pack("[i,o,i]", node + 1, run->workload->ask(run, number), number + 1),
                      &number);
        run->request_ns = later(run->request_ns, run->now_ns - LATE_MS_MAX * NS_PER_MS) +
                          (int64_t)run_draw(run, (uint64_t)(2 * NS_PER_S / run->options->rate) + 1);
    }
    return run->request_ns;
}

/* ---- replies ---- */

static bool is_definite(json_int_t code)
{
    static const json_int_t codes[] = {1, 10, 11, 12, 14, 20, 21, 22, 30};
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++)
        if (codes[i] == code)
            return true;
    return false;
}

static void hear_error(struct run *run, struct operation *operation)
{
    const json_t *code = json_object_get(operation->reply, "code");
    bool (*is_result)(const json_t *, json_int_t) = run->workload->is_result;
    end(run, operation,
        is_result != NULL && is_result(operation->request, json_integer_value(code)) ? OUTCOME_OK
        : is_definite(json_integer_value(code))                                      ? OUTCOME_FAILED
                                                                                     : OUTCOME_UNKNOWN);
    if (!json_is_integer(code))
        run_blame(run, operation, "An error needs an integer `code`.");
}

/* A reply that comes late, or twice, is ignored. */
void clients_hear(struct run *run, uint32_t number, uint32_t node, json_t *body)
{
    json_int_t id = json_integer_at(body, "in_reply_to");
    if (number == 0) {
        if (node != NOBODY)
            hear_of_setup(run, node, body);
        return;
    }
    if (id < 1 || id > run->operation_count || run->operations[id - 1].client != number - 1) {
        run_fail(run, node, "The `in_reply_to` of a message to c%u is not the `msg_id` of any of its requests: %s",
                 number, json_text(body));
        return;
    }
    struct operation *operation = &run->operations[id - 1];
    if (operation->outcome != OUTCOME_OPEN)
        return;
    if (operation->seeks && json_has_type(body, "error") && json_integer_at(body, "code") == ERROR_UNAVAILABLE) {
        if (node == operation->node && !operation->is_refused)
            operation->due_ns = run->now_ns + REFUSED_MS * NS_PER_MS;
        operation->is_refused |= node == operation->node;
        return;
    }
    operation->reply = json_incref(body);
    operation->node = operation->seeks && node != NOBODY ? node : operation->node;
    if (json_has_type(body, "error")) {
        hear_error(run, operation);
        return;
    }
    char type[64];
    snprintf(type, sizeof type, "%s_ok", json_type_name(operation->request));
    end(run, operation, OUTCOME_OK);
    const char *lacking = json_has_type(body, type) ? run->workload->hear(run, operation) : NULL;
    if (!json_has_type(body, type))
        run_blame(run, operation, "The reply must have the type `%s` or `error`.", type);
    else if (lacking != NULL)
        run_blame(run, operation, "The reply must have %s.", lacking);
}

/* ---- the history ---- */

static void write_event(const struct run *run, const struct operation *operation, bool at_end, FILE *out)
{
    static const char *const types[] = {"info", "ok", "fail", "info"};
    json_t *event = json_pack(
        "{s:i,s:s,s:I,s:i}", "process", operation->process, "type", at_end ? types[operation->outcome] : "invoke",
        "time", (json_int_t)(at_end ? operation->ended_ns : operation->began_ns), "node", operation->node + 1);
    if (run->workload->describe != NULL) {
        run->workload->describe(operation, at_end && operation->outcome == OUTCOME_OK, event);
    } else {
        json_object_set(event, "f", json_object_get(operation->request, "type"));
        json_object_set(event, "value", at_end ? operation->reply : operation->request);
    }
    (void)json_dumpf(event, out, JSON_COMPACT);
    (void)fputc('\n', out);
    json_decref(event);
}

void history_write(const struct run *run, const struct operation *first, uint32_t count, const json_t *key, FILE *out)
{
    uint64_t *events = malloc((2 * (size_t)count + 1) * sizeof *events); /* the turn, then the operation */
    size_t event_count = 0;
    invariant(events != NULL, "PROGRAM there is memory for the history");
    for (uint32_t place = 0; place < count; place++) {
        if (key != NULL && !json_equal(json_object_get(first[place].request, "key"), key))
            continue;
        events[event_count++] = first[place].began_turn << 32 | place;
        if (first[place].outcome != OUTCOME_OPEN)
            events[event_count++] = first[place].ended_turn << 32 | place;
    }
    sort_u64(events, event_count);
    for (size_t at = 0; at < event_count; at++) {
        const struct operation *operation = &first[(uint32_t)events[at]];
        write_event(run, operation, events[at] >> 32 != operation->began_turn, out);
    }
    free(events);
}
