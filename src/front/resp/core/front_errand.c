/* Errands (front_errand.h). Each question is an ask, and has a slot, of which the client hears nothing. */
#include "base/panic.h"
#include "front/resp/core/front_errand.h"
#include "node/node_shards.h"

static struct errand_part part_for(struct heap *heap, uint32_t group)
{
    return (struct errand_part){
        .group = group, .answer.heap = heap, .kept.heap = heap, .command.heap = heap, .areas.heap = heap};
}

bool errand_begin(struct connection *connection, const uint32_t *groups, uint32_t count)
{
    struct heap *heap = connection->front->heap;
    if (connection_unanswered(connection) > 0) {
        front_stall(connection, &for_answers);
        return false;
    }
    struct errand *errand = connection->errand = heap_alloc_zero(heap, sizeof *errand + count * sizeof *errand->parts);
    if (errand == NULL) {
        connection_break(connection);
        return false;
    }
    connection->attending = FRONT_PARTS_ALL;
    buffer_init(&errand->command, heap);
    buffer_init(&errand->kept, heap);
    errand->scope.area.end_slot = SLOT_COUNT;
    errand->count = count;
    errand->patience_ns = node_request_timeout_ns(connection->front->node);
    errand->sharded = front_keys_are_spread(connection->front);
    errand->next_group = node_directory(connection->front->node)->next_number;
    for (uint32_t i = 0; i < count; i++)
        errand->parts[i] = part_for(heap, groups[i]);
    return true;
}

struct errand_part *errand_add_part(struct connection *connection, uint32_t group)
{
    struct heap *heap = connection->front->heap;
    struct errand *errand = connection->errand;
    if ((errand = heap_resize(heap, errand, sizeof *errand + (errand->count + 1) * sizeof *errand->parts)) == NULL)
        return NULL;
    connection->errand = errand;
    errand->parts[errand->count] = part_for(heap, group);
    return &errand->parts[errand->count++];
}

void errand_remove_part(struct errand *errand, uint32_t place)
{
    invariant(place < errand->count, "an errand loses only a part that it has");
    struct errand_part *part = &errand->parts[place];
    buffer_free(&part->answer);
    buffer_free(&part->kept);
    buffer_free(&part->command);
    buffer_free(&part->areas);
    memmove(part, part + 1, (--errand->count - place) * sizeof *part);
}

bool errand_address(struct connection *connection, const uint32_t *groups, uint32_t count)
{
    while (connection->errand->count > 0)
        errand_remove_part(connection->errand, connection->errand->count - 1);
    connection->errand->answer_bytes = 0;
    for (uint32_t i = 0; i < count; i++)
        if (errand_add_part(connection, groups[i]) == NULL)
            return false;
    return true;
}

void errand_free(struct connection *connection)
{
    struct errand *errand = connection->errand;
    if (errand == NULL)
        return;
    while (errand->count > 0)
        errand_remove_part(errand, errand->count - 1);
    buffer_free(&errand->command);
    buffer_free(&errand->kept);
    heap_free(connection->front->heap, errand);
    connection->errand = NULL;
}

static void part_done(const struct ask *ask, const struct answer *answer)
{
    front_answer_for_node(ask->context, ask->cookie, answer);
}

static bool some_part_reads_here(struct connection *connection, uint32_t group, struct span command,
                                 struct buffer *reply)
{
    struct front *front = connection->front;
    FOR_FRONT_PARTS_IN(
        front, FRONT_PARTS_ALL,
        if (part->reads_here != NULL && part->reads_here(connection, group, command, reply)) return true);
    return false;
}

/* A read on this node's own state, if the connection's level allows that. */
static bool part_read_here(struct connection *connection, struct errand_part *part, struct span command)
{
    buffer_clear(&part->answer);
    part->reached = connection->errand->read && !connection->errand->spurns_copies &&
                    command_by_op(connection->last_op)->kind == COMMAND_READ &&
                    some_part_reads_here(connection, part->group, command, &part->answer);
    if (!part->reached)
        buffer_clear(&part->answer);
    return part->reached;
}

bool errand_add_slot(struct connection *connection, struct errand_part *part)
{
    uint8_t silent_next = connection->silent_next;
    bool ok;
    part->sequence = connection_slot_add(connection, SLOT_ERRAND, MEANING_PLAIN, &ok);
    connection->silent_next = silent_next;
    if (ok)
        connection_slot(connection, part->sequence)->silent = true;
    return ok;
}

/* False when memory is lacking. */
static bool part_send(struct connection *connection, struct errand_part *part)
{
    const struct errand *errand = connection->errand;
    struct front *front = connection->front;
    struct span command = buffer_span(part->command.size > 0 ? &part->command : &errand->command);
    if (part_read_here(connection, part, command))
        return part->answer.size > 0;
    if (!errand_add_slot(connection, part))
        return false;
    const struct ask ask = {.group = part->group,
                            .read = errand->read,
                            .command = command,
                            .timeout_ns = errand->patience_ns,
                            .done = part_done,
                            .context = front,
                            .cookie = connection_cookie(connection, part->sequence),
                            .waiter = errand->gives_up ? 0 : connection_cookie(connection, part->sequence)};
    if (!ask_begin(&front->access, &ask))
        return false;
    connection->pending++;
    return true;
}

bool errand_send(struct connection *connection)
{
    struct errand *errand = connection->errand;
    for (struct errand_part *part = errand->parts; part < errand->parts + errand->count; part++)
        if (!part->settled && !part_send(connection, part))
            return false;
    errand->sent = true;
    return true;
}

static void go_on_alone(struct connection *connection)
{
    unpark(connection, PARK_ERRAND);
    if (connection->errand->alone(connection))
        return;
    connection->errand->alone = NULL;
    if (connection->pending == 0)
        connection_free(connection);
}

void errand_postpone(struct connection *connection, int64_t until_ns)
{
    static const struct wait_reason alone = {.queue = PARK_ERRAND, .of_requests = true, .resume = go_on_alone};
    if (connection->gone)
        park(connection, &alone, until_ns);
    else
        (void)front_postpone(connection, until_ns);
}

void errand_release(struct connection *connection)
{
    invariant(connection->gone && connection->pending == 0, "the client is gone, and the node has answered everything");
    if (connection->errand != NULL && connection->errand->alone != NULL)
        errand_postpone(connection, PARK_AT_ONCE);
    else
        connection_free(connection);
}

enum front_outcome errand_go_on(struct front_call *call)
{
    struct connection *connection = call->connection;
    struct errand *errand = connection->errand;
    struct errand_part *end = errand->parts + errand->count;
    if (connection_unanswered(connection) > 0)
        return front_stall(connection, &for_answers);
    if (errand->sent)
        return errand->then(call);
    for (struct errand_part *part = errand->parts; part < end; part++) {
        if (part->settled)
            continue;
        const char *error = node_reach_group(call->front->node, part->group)
                                ? NULL
                                : front_reach(connection, part->group, (struct span){0});
        if (error != NULL)
            return front_refuse(call, error);
        if (!front_may_submit(connection, part->group, errand->read))
            return FRONT_STALL;
    }
    if (!errand_send(connection)) {
        connection_break(connection);
        return FRONT_STALL;
    }
    return errand_go_on(call);
}

enum front_outcome errand_ask(struct front_call *call, bool read, front_control *then)
{
    struct errand *errand = call->connection->errand;
    if (errand->command.size == 0)
        return front_refuse(call, "OOM no memory left to hold the request");
    if (errand->command.size > call->front->access.command_bytes_max)
        return front_refuse(call, "ERR command larger than the limit command_bytes_max");
    errand->read = read;
    errand->then = then;
    errand->sent = false;
    return errand_go_on(call);
}

enum front_outcome errand_look(struct front_call *call, uint16_t op, front_control *then)
{
    struct buffer *command = &call->connection->errand->command;
    buffer_clear(command);
    (void)access_compose(command, op, NULL, 0);
    return errand_ask(call, true, then);
}

/* The part that waits for that answer, or NULL. Parts are sent in a row, but for those that were read here. */
static struct errand_part *part_awaiting(struct errand *errand, uint32_t sequence)
{
    uint32_t likely = sequence - errand->parts[0].sequence;
    for (uint32_t i = 0; i < errand->count; i++) {
        struct errand_part *part = &errand->parts[((uint64_t)likely + i) % errand->count];
        if (!part->settled && part->sequence == sequence && part->answer.size == 0)
            return part;
    }
    return NULL;
}

/* The answer, or an error if the reserve has no space for it. */
static struct span count_in_reserve(struct connection *connection, struct span answer)
{
    if (!reserve_allows_output(connection, answer.size))
        return span_string(SERVICE_UNBUILT);
    connection->errand->answer_bytes += answer.size;
    reserve_recount(connection);
    return answer;
}

void errand_answer(struct connection *connection, uint32_t sequence, const struct answer *answer)
{
    struct errand_part *part = part_awaiting(connection->errand, sequence);
    if (part != NULL) {
        /* A question that a gateway had to put in the order may yet be answered, but the command was not handed in. */
        bool only_asked = connection->errand->read && answer->kind == ANSWER_INDETERMINATE;
        struct span bytes = only_asked ? span_string("CLUSTERDOWN no answer in time; it has not been executed")
                                       : answer->bytes;
        part->reached = answer->kind == ANSWER_VALUE;
        if (bytes.size > SERVICE_ANSWER_KEPT_MAX && !connection->gone)
            bytes = count_in_reserve(connection, bytes);
        if (!(part->reached ? reply_append : resp_error_write)(&part->answer, bytes) || part->answer.size == 0)
            connection_break(connection);
        if (part->reached && !connection->errand->read) {
            connection->last_write_group = part->group;
            connection->last_write_index = answer->index;
        }
    }
    if (!connection->gone)
        connection_answer(connection, sequence, span_string("_\r\n"));
}

const struct errand_part *errand_failure(const struct errand *errand)
{
    for (uint32_t i = 0; i < errand->count; i++)
        if (errand->parts[i].answer.data[0] == '-')
            return &errand->parts[i];
    return NULL;
}
