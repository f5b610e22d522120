/* The network between nodes, services and clients (program_run.h).
 *
 * As in Maelstrom, messages of clients take no time, and only those between nodes are lost. A node may pass a message
 * on with the `src` that it had, so a partition goes by the process that has written it. A message between nodes is
 * delivered as it was written. */
#include <math.h>
#include <stdlib.h>

#include "base/array.h"
#include "base/compare.h"
#include "base/panic.h"
#include "lab/program/program_run.h"

enum { MESSAGES_A_SECOND_MAX = 50000, UNDER_WAY_MIB_MAX = 256, SHOWN_BYTES = 200 };

/* ---- names ---- */

static bool is_node(const struct run *run, uint32_t place)
{
    return place < run->node_count;
}

static bool is_client(const struct run *run, uint32_t place)
{
    return place >= place_of_client(run, 0);
}

const char *place_name(const struct run *run, uint32_t place, char name[NAME_SIZE])
{
    if (!is_node(run, place) && !is_client(run, place))
        return service_names[place - run->node_count];
    snprintf(name, NAME_SIZE, is_node(run, place) ? "n%u" : "c%u",
             is_node(run, place) ? place + 1 : place - place_of_client(run, 0));
    return name;
}

static uint32_t place_named(const struct run *run, const char *name)
{
    char own[NAME_SIZE];
    for (uint32_t kind = 0; kind < SERVICE_KINDS; kind++)
        if (strcmp(name, service_names[kind]) == 0)
            return run->node_count + kind;
    uint32_t number = name[0] != '\0' ? (uint32_t)strtoul(name + 1, NULL, 10) : 0;
    uint32_t place = name[0] == 'n' ? number - 1 : place_of_client(run, number);
    bool exists = place <= place_of_client(run, run->options->client_count);
    return exists && strcmp(name, place_name(run, place, own)) == 0 ? place : NOBODY;
}

/* ---- the trace: nodes and services have lines, and clients are marks on those ---- */

static uint32_t line_of(const struct run *run, uint32_t place)
{
    return is_node(run, place) ? place + 1 : TRACE_GROUP_NODES + place;
}

static void trace_step(struct run *run, uint32_t place, const struct parcel *received)
{
    struct trace *trace = run->options->trace;
    struct trace_item item = {.at_ns = run->now_ns,
                              .node = line_of(run, place),
                              .event = received != NULL ? EVENT_MESSAGE : EVENT_TURN,
                              .name = received != NULL ? received->name : TRACE_NONE,
                              .text = received != NULL ? received->fields : TRACE_NONE,
                              .state = TRACE_NONE,
                              .from = received != NULL ? line_of(run, received->from) : 0,
                              .key = received != NULL ? received->serial : 0};
    if (!is_node(run, place))
        item.state = trace_string(trace, span_string(service_names[place - run->node_count]));
    (void)trace_add_item(trace, &item);
}

/* As words name=value, without quotes. */
static void fields_of(json_t *body, char text[TRACE_TEXT_MAX])
{
    const char *name;
    json_t *value;
    size_t size = 0;
    text[0] = '\0';
    json_object_foreach (body, name, value) {
        if (size >= SHOWN_BYTES || strcmp(name, "type") == 0 || strcmp(name, "msg_id") == 0 ||
            strcmp(name, "in_reply_to") == 0)
            continue;
        size_t begin = size + (size > 0);
        size += (size_t)snprintf(text + size, TRACE_TEXT_MAX - size, "%s%.40s=%.100s", size > 0 ? " " : "", name,
                                 json_is_string(value) ? json_string_value(value) : json_text(value));
        size_t kept = begin;
        for (size_t at = begin; at < size; at++)
            if (text[at] != '"')
                text[kept++] = (char)(text[at] == ' ' ? '_' : text[at]);
        text[size = kept] = '\0';
    }
}

static void trace_sent(struct run *run, struct parcel *parcel, json_t *body)
{
    struct trace *trace = run->options->trace;
    char fields[TRACE_TEXT_MAX], name[NAME_SIZE];
    bool asks = is_client(run, parcel->from);
    fields_of(body, fields);
    if (asks || is_client(run, parcel->to)) {
        uint32_t node = asks ? parcel->to : parcel->from;
        run_mark(run, is_node(run, node) ? node : NOBODY, WORLD_MARK_CLIENT, "%s%s: %.60s %s", asks ? "" : "to ",
                 place_name(run, asks ? parcel->from : parcel->to, name), json_type_name(body), fields);
        return;
    }
    uint32_t target = line_of(run, parcel->to);
    const struct trace_item *last = trace->last_step != TRACE_NONE ? &trace->items[trace->last_step] : NULL;
    if (last == NULL || last->node != line_of(run, parcel->from) || last->at_ns != run->now_ns)
        trace_step(run, parcel->from, NULL);
    parcel->name = trace_string(trace, span_string(json_type_name(body)[0] != '\0' ? json_type_name(body) : "message"));
    parcel->fields = fields[0] != '\0' ? trace_string(trace, span_string(fields)) : TRACE_NONE;
    const struct trace_deed deed = {
        .kind = EFFECT_SEND, .name = parcel->name, .text = parcel->fields, .key = parcel->serial};
    (void)trace_add_deed(trace, &deed, &target, 1);
}

/* ---- messages on their way ---- */

static bool is_before(const struct parcel *one, const struct parcel *other)
{
    return one->due_ns != other->due_ns ? one->due_ns < other->due_ns : one->serial < other->serial;
}

static void add_parcel(struct run *run, struct parcel parcel)
{
    invariant(array_push(run->heap, &run->parcels, &run->parcel_count, &run->parcel_capacity) != NULL,
              "PROGRAM there is memory for a message");
    uint32_t at = run->parcel_count - 1;
    for (; at > 0 && is_before(&parcel, &run->parcels[(at - 1) / 2]); at = (at - 1) / 2)
        run->parcels[at] = run->parcels[(at - 1) / 2];
    run->parcels[at] = parcel;
    run->bytes_under_way += parcel.size;
}

static struct parcel take_first(struct run *run)
{
    struct parcel first = run->parcels[0], last = run->parcels[--run->parcel_count];
    uint32_t at = 0;
    for (uint32_t child; (child = 2 * at + 1) < run->parcel_count; at = child) {
        child += child + 1 < run->parcel_count && is_before(&run->parcels[child + 1], &run->parcels[child]);
        if (!is_before(&run->parcels[child], &last))
            break;
        run->parcels[at] = run->parcels[child];
    }
    run->parcels[at] = last;
    run->bytes_under_way -= first.size;
    return first;
}

static int64_t draw_latency_ns(struct run *run)
{
    double share = (double)(1 + run_draw(run, 1 << 30)) / (1 << 30);
    enum program_latency kind = run->options->latency;
    return (int64_t)((double)run->options->latency_ns * (kind == LATENCY_UNIFORM       ? 2 * share
                                                         : kind == LATENCY_EXPONENTIAL ? -log(share)
                                                                                       : 1));
}

/* It takes over the message. */
static void post(struct run *run, uint32_t from, uint32_t to, json_t *message, struct span line)
{
    struct parcel parcel = {
        run->now_ns, ++run->serial, from, to, message, .size = line.size, .line = malloc(line.size)};
    invariant(parcel.line != NULL, "PROGRAM there is memory for a message");
    memcpy(parcel.line, line.data, line.size);
    if (!is_client(run, from) && !is_client(run, to)) {
        parcel.due_ns += draw_latency_ns(run);
        ++*(is_node(run, from) && is_node(run, to) ? &run->among_nodes : &run->with_services);
    }
    if (run->options->shows_sent)
        printf("sent: %.*s\n", (int)line.size, line.data);
    if (run->options->trace != NULL)
        trace_sent(run, &parcel, json_object_get(message, "body"));
    if (is_node(run, to)) {
        json_decref(message);
        parcel.message = NULL;
    }
    add_parcel(run, parcel);
}

void parcels_send(struct run *run, uint32_t from, uint32_t to, json_t *body)
{
    char source[NAME_SIZE], target[NAME_SIZE];
    json_t *message = json_pack("{s:I,s:s,s:s,s:o}", "id", (json_int_t)run->serial, "src",
                                place_name(run, from, source), "dest", place_name(run, to, target), "body", body);
    char *line = json_dumps(message, JSON_COMPACT);
    invariant(line != NULL, "PROGRAM there is memory for a message");
    post(run, from, to, message, span_string(line));
    free(line);
}

/* ---- what nodes write ---- */

static void refuse_line(struct run *run, uint32_t node, struct span line, const char *why)
{
    char shown[SHOWN_BYTES + 1] = "";
    for (size_t at = 0; at < smaller(line.size, SHOWN_BYTES); at++)
        shown[at] = (char)(line.data[at] < ' ' || line.data[at] > '~' ? '?' : line.data[at]);
    run_fail(run, node, "n%u has written a line to its standard output that is no message: %s\n  %s%s", node + 1, why,
             shown, line.size > SHOWN_BYTES ? "..." : "");
}

static bool floods(struct run *run, uint32_t node)
{
    struct process *process = &run->processes[node];
    process->sent = process->second == run->now_ns / NS_PER_S ? process->sent + 1 : 1;
    process->second = run->now_ns / NS_PER_S;
    if (process->sent > MESSAGES_A_SECOND_MAX)
        run_fail(run, node,
                 "n%u floods the network: it has written more than %d lines in one second. Do the nodes pass a message "
                 "around for ever?",
                 node + 1, MESSAGES_A_SECOND_MAX);
    if (run->bytes_under_way > (uint64_t)UNDER_WAY_MIB_MAX << 20)
        run_fail(run, node, "n%u floods the network: more than %d MiB of messages are under way.", node + 1,
                 UNDER_WAY_MIB_MAX);
    return run->verdict != PROGRAM_OK;
}

static bool is_blank(struct span line)
{
    while (line.size > 0 && (line.data[line.size - 1] == ' ' || line.data[line.size - 1] == '\r'))
        line.size--;
    return line.size == 0;
}

void parcels_take(struct run *run, uint32_t node, struct span line)
{
    if (floods(run, node) || is_blank(line))
        return;
    json_error_t error;
    json_t *message = json_loadb((const char *)line.data, line.size, JSON_ALLOW_NUL, &error), *body;
    bool has_long_number = message == NULL && json_error_code(&error) == json_error_numeric_overflow;
    if (has_long_number)
        message = json_loadb((const char *)line.data, line.size, JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, &error);
    const char *source, *target, *why = NULL;
    if (message == NULL)
        why = "it is not a JSON object on one line. Write everything else to the standard error.";
    else if (json_unpack(message, "{s:s,s:s,s:o}", "src", &source, "dest", &target, "body", &body) != 0 ||
             !json_is_object(body))
        why = "it needs the strings `src` and `dest`, and the object `body`.";
    else if (place_named(run, source) == NOBODY)
        why = "its `src` names nobody. A node gets its name in the message `init`.";
    else if (place_named(run, target) == NOBODY)
        why = "its `dest` names no node, client or service.";
    else if (has_long_number && !is_node(run, place_named(run, target)))
        why = "clients and services take integers of at most 64 bits with their sign. Send a longer one as a string.";
    if (why != NULL) {
        refuse_line(run, node, line, why);
        json_decref(message);
        return;
    }
    run->processes[node].spoke_ns = run->now_ns;
    post(run, node, place_named(run, target), message, line);
}

/* ---- delivering ---- */

static void serve(struct run *run, const struct parcel *parcel)
{
    const char *asker = json_string_value(json_object_get(parcel->message, "src"));
    json_t *request = json_object_get(parcel->message, "body");
    json_t *reply = service_answer(run, parcel->to - run->node_count, asker, request);
    if (json_object_get(request, "msg_id") != NULL)
        json_object_set(reply, "in_reply_to", json_object_get(request, "msg_id"));
    parcels_send(run, parcel->to, place_named(run, asker), reply);
}

static void deliver(struct run *run, const struct parcel *parcel)
{
    uint32_t from = parcel->from, to = parcel->to;
    if (from == place_of_client(run, 0))
        run->processes[to].is_greeted = true;
    if (is_node(run, to) && (run->processes[to].pid == 0 || !run->processes[to].is_greeted ||
                             (is_node(run, from) && run->is_cut[from][to]))) {
        run->dropped++;
        return;
    }
    if (run->options->shows_received)
        printf("received: %.*s\n", (int)parcel->size, parcel->line);
    if (run->options->trace != NULL && !is_client(run, from) && !is_client(run, to))
        trace_step(run, to, parcel);
    if (is_node(run, to))
        process_write(run, to, span_of(parcel->line, parcel->size));
    else if (is_client(run, to))
        clients_hear(run, to - place_of_client(run, 0), is_node(run, from) ? from : NOBODY,
                     json_object_get(parcel->message, "body"));
    else if (is_node(run, from)) /* a service that answered a service would never stop */
        serve(run, parcel);
}

static void parcel_free(struct parcel parcel)
{
    json_decref(parcel.message);
    free(parcel.line);
}

/* A program with threads may handle its second message before it has finished `init`. One that has sent something
 * knows its name, and may be asking other nodes. */
static bool comes_too_early(const struct run *run, const struct parcel *parcel)
{
    if (!is_node(run, parcel->from) || !is_node(run, parcel->to))
        return false;
    const struct process *process = &run->processes[parcel->to];
    return process->pid != 0 && process->stage == AWAITS_INIT && process->spoke_ns <= process->asked_ns;
}

int64_t parcels_turn(struct run *run)
{
    while (run->parcel_count > 0 && run->parcels[0].due_ns <= run->now_ns && run->verdict == PROGRAM_OK) {
        struct parcel parcel = take_first(run);
        if (comes_too_early(run, &parcel)) {
            parcel.due_ns = run->now_ns + NS_PER_MS;
            add_parcel(run, parcel);
            continue;
        }
        deliver(run, &parcel);
        parcel_free(parcel);
    }
    return run->parcel_count > 0 ? run->parcels[0].due_ns : INT64_MAX;
}

void parcels_end(struct run *run)
{
    while (run->parcel_count > 0)
        parcel_free(take_first(run));
}
