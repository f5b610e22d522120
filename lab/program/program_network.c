/* The network between nodes, services and clients (program_run.h).
 *
 * As in Maelstrom, messages of clients take no time. A node may pass a message on with the `src` that it had, so faults
 * go by the process that has written it. A message between nodes is delivered as it was written.
 *
 * A message's latency and fate follow from the seed, its link and its time. So a deed that is taken out of a plan
 * leaves the messages alone that it has nothing to do with. */
#include <math.h>
#include <stdlib.h>

#include "base/array.h"
#include "base/compare.h"
#include "base/hash.h"
#include "base/panic.h"
#include "lab/program/program_run.h"

enum { SHOWN_BYTES = 200 };

/* ---- names ---- */

const char *place_name(const struct run *run, uint32_t place, char name[NAME_SIZE])
{
    if (!place_is_node(run, place) && !place_is_client(run, place))
        return service_names[place - run->node_count];
    snprintf(name, NAME_SIZE, place_is_node(run, place) ? "n%u" : "c%u",
             place_is_node(run, place) ? place + 1 : place - place_of_client(run, 0));
    return name;
}

uint32_t place_named(const struct run *run, const char *name)
{
    char own[NAME_SIZE];
    for (uint32_t kind = 0; kind < SERVICE_KINDS; kind++)
        if (run->workload->sent == NULL && strcmp(name, service_names[kind]) == 0)
            return run->node_count + kind;
    uint32_t number = name[0] != '\0' ? (uint32_t)strtoul(name + 1, NULL, 10) : 0;
    uint32_t place = name[0] == 'n' ? number - 1 : place_of_client(run, number);
    bool exists = place <= place_of_client(run, run->client_count);
    return exists && strcmp(name, place_name(run, place, own)) == 0 ? place : NOBODY;
}

/* ---- messages on their way ---- */

static bool is_before(const struct parcel *one, const struct parcel *other)
{
    return one->due_ns != other->due_ns ? one->due_ns < other->due_ns : one->serial < other->serial;
}

void parcels_add(struct run *run, struct parcel parcel)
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

static int64_t latency_ns(const struct run *run, uint64_t chance)
{
    double share = (double)(1 + chance % (1 << 30)) / (1 << 30);
    enum program_latency kind = run->options->latency;
    int64_t drawn_ns = (int64_t)((double)run->options->latency_ns * (kind == LATENCY_UNIFORM       ? 2 * share
                                                                     : kind == LATENCY_EXPONENTIAL ? -log(share)
                                                                                                   : 1));
    return run->options->is_virtual ? whole_ms(later(drawn_ns, 1)) : drawn_ns;
}

struct parcel parcel_of(struct run *run, uint32_t from, uint32_t to, json_t *message, struct span line)
{
    struct parcel parcel = {
        run->now_ns, ++run->serial, from, to, message, .size = line.size, .line = calloc(line.size + 1, 1)};
    invariant(parcel.line != NULL, "PROGRAM there is memory for a message");
    memcpy(parcel.line, line.data, line.size);
    return parcel;
}

void parcel_free(struct parcel parcel)
{
    json_decref(parcel.message);
    free(parcel.line);
}

/* It takes over the message. */
static void post(struct run *run, uint32_t from, uint32_t to, json_t *message, struct span line)
{
    struct parcel parcel = parcel_of(run, from, to, message, line);
    json_t *body = json_object_get(message, "body");
    bool is_among_nodes = place_is_node(run, from) && place_is_node(run, to);
    uint64_t chance = hash_mix(hash_mix(run->options->seed, (uint64_t)from << 32 | to),
                               hash_mix((uint64_t)run->now_ns, json_object_size(body)));
    if (place_is_node(run, from))
        run->nodes[from].spoke_ns = run->now_ns;
    if (!place_is_client(run, from) && !place_is_client(run, to)) {
        parcel.due_ns += latency_ns(run, chance);
        ++*(is_among_nodes ? &run->among_nodes : &run->with_services);
    }
    if (run->options->shows_sent)
        fprintf(run->logs, "sent: %.*s\n", (int)line.size, line.data);
    if (run->messages != NULL)
        json_array_append_new(run->messages, json_pack("[i,i,O]", from, to, body));
    struct fate fate = faults_decide(run, &parcel, chance);
    if (is_among_nodes && run->workload->sent != NULL)
        run->workload->sent(run, from, to, body);
    if (run->options->trace != NULL)
        trace_sent(run, &parcel, fate.is_lost || (is_among_nodes && faults_cut(run, from, to)));
    if (fate.is_lost) {
        run->dropped++;
        parcel_free(parcel);
        return;
    }
    parcel.due_ns += fate.delay_ns;
    parcels_add(run, parcel);
    if (fate.copy_ns > 0) {
        parcel.line = parcel_of(run, from, to, json_incref(message), line).line;
        parcel.due_ns += fate.copy_ns;
        parcels_add(run, parcel);
    }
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

static bool is_blank(struct span line)
{
    while (line.size > 0 && (line.data[line.size - 1] == ' ' || line.data[line.size - 1] == '\r'))
        line.size--;
    return line.size == 0;
}

void parcels_take(struct run *run, uint32_t node, struct span line)
{
    if (!node_may_act(run, node) || is_blank(line))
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
        why = "its `dest` names no node, client or service of this workload.";
    else if (has_long_number && !place_is_node(run, place_named(run, target)))
        why = "clients and services take integers of at most 64 bits with their sign. Send a longer one as a string.";
    if (why != NULL) {
        refuse_line(run, node, line, why);
        json_decref(message);
        return;
    }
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

static bool is_dropped(const struct run *run, uint32_t from, uint32_t to)
{
    const struct node *node = &run->nodes[to];
    if (!node->is_up || !node->is_greeted)
        return true;
    return place_is_node(run, from) ? faults_cut(run, from, to)
                                    : from > place_of_client(run, 0) && from != NOBODY && node->stage != IS_READY;
}

static void deliver(struct run *run, struct parcel parcel)
{
    uint32_t from = parcel.from, to = parcel.to;
    json_t *body = json_object_get(parcel.message, "body");
    if (from == place_of_client(run, 0))
        run->nodes[to].is_greeted |= parcel.serial == run->nodes[to].greeting;
    if (place_is_node(run, to) && !is_dropped(run, from, to)) {
        node_hand(run, parcel);
        return;
    }
    if (place_is_node(run, to))
        run->dropped += from != NOBODY;
    else
        trace_received(run, &parcel);
    if (place_is_client(run, to))
        clients_hear(run, to - place_of_client(run, 0), place_is_node(run, from) ? from : NOBODY, body);
    else if (!place_is_node(run, to) && place_is_node(run, from)) /* services that answered services would never stop */
        serve(run, &parcel);
    parcel_free(parcel);
}

/* A program with threads may handle its second message before it has finished `init`. One that has sent something
 * knows its name, and may be asking other nodes. */
static bool comes_too_early(const struct run *run, const struct parcel *parcel)
{
    if (!place_is_node(run, parcel->from) || !place_is_node(run, parcel->to))
        return false;
    const struct node *node = &run->nodes[parcel->to];
    return node->is_up && node->stage == AWAITS_INIT && node->spoke_ns <= node->asked_ns;
}

bool parcels_deliver(struct run *run)
{
    if (run->parcel_count == 0 || run->parcels[0].due_ns > run->now_ns)
        return false;
    struct parcel parcel = take_first(run);
    if (comes_too_early(run, &parcel)) {
        parcel.due_ns = run->now_ns + NS_PER_MS;
        parcels_add(run, parcel);
    } else {
        deliver(run, parcel);
    }
    return true;
}

void parcels_end(struct run *run)
{
    while (run->parcel_count > 0)
        parcel_free(take_first(run));
}
