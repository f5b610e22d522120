/* Errands (front_errand.h). Each question has a slot, of which the client hears nothing. */
#include "front/front_errand.h"

bool errand_begin(struct connection *connection, const uint32_t *groups, uint32_t count)
{
    struct heap *heap = connection->front->heap;
    if (connection_unanswered(connection) > 0) {
        front_stall(connection, STALL_BARRIER);
        return false;
    }
    struct errand *errand = connection->errand = heap_alloc_zero(heap, sizeof *errand);
    if (errand == NULL) {
        connection_break(connection);
        return false;
    }
    buffer_init(&errand->command, heap);
    errand->count = count;
    errand->next_group = node_directory(connection->front->node)->next_number;
    for (uint32_t i = 0; i < count; i++) {
        errand->parts[i].group = groups[i];
        buffer_init(&errand->parts[i].answer, heap);
        buffer_init(&errand->parts[i].kept, heap);
    }
    return true;
}

void errand_free(struct connection *connection)
{
    struct errand *errand = connection->errand;
    if (errand == NULL)
        return;
    for (uint32_t i = 0; i < errand->count; i++) {
        buffer_free(&errand->parts[i].answer);
        buffer_free(&errand->parts[i].kept);
    }
    buffer_free(&errand->command);
    heap_free(connection->front->heap, errand);
    connection->errand = NULL;
}

/* False when memory is lacking. */
static bool part_send(struct connection *connection, struct errand_part *part)
{
    const struct errand *errand = connection->errand;
    struct front *front = connection->front;
    struct span command = buffer_span(&errand->command);
    buffer_clear(&part->answer);
    part->reached = connection->readonly && command_by_op(connection->last_op)->kind == COMMAND_READ &&
                    node_read_local(front->node, part->group, command, &part->answer);
    if (part->reached)
        return part->answer.size > 0;
    uint8_t silent_next = connection->silent_next;
    bool ok;
    part->sequence = connection_slot_add(connection, SLOT_ERRAND, MEANING_PLAIN, &ok);
    connection->silent_next = silent_next;
    if (!ok || !front_hand_in(front, part->group, errand->read, command, connection_cookie(connection, part->sequence)))
        return false;
    connection_slot(connection, part->sequence)->silent = true;
    connection->pending++;
    return true;
}

enum front_outcome errand_go_on(struct front_call *call)
{
    struct connection *connection = call->connection;
    struct errand *errand = connection->errand;
    for (uint32_t i = 0; !errand->sent && i < errand->count; i++) {
        uint32_t group = errand->parts[i].group;
        const char *error = node_hosts(call->front->node, group) ? NULL
                                                                 : front_reach(connection, group, (struct span){0});
        if (error != NULL)
            return front_refuse(call, error);
        if (!front_may_submit(connection, group, errand->read))
            return FRONT_STALL;
    }
    for (uint32_t i = 0; !errand->sent && i < errand->count; i++) {
        if (!part_send(connection, &errand->parts[i])) {
            connection_break(connection);
            return FRONT_STALL;
        }
    }
    errand->sent = true;
    return connection_unanswered(connection) > 0 ? front_stall(connection, STALL_BARRIER) : errand->then(call);
}

enum front_outcome errand_ask(struct front_call *call, bool read, front_control *then)
{
    struct errand *errand = call->connection->errand;
    if (errand->command.size == 0)
        return front_refuse(call, "OOM no memory left to hold the request");
    if (errand->command.size > call->front->command_bytes_max)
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
    (void)front_compose(command, op, NULL, 0);
    return errand_ask(call, true, then);
}

void errand_answer(struct connection *connection, uint32_t sequence, const struct answer *answer)
{
    struct errand *errand = connection->errand;
    for (struct errand_part *part = errand->parts; part < errand->parts + errand->count; part++) {
        if (part->sequence != sequence || part->answer.size > 0)
            continue;
        part->reached = answer->kind == ANSWER_VALUE;
        if (!(part->reached ? reply_append : resp_error_write)(&part->answer, answer->bytes) || part->answer.size == 0)
            connection_break(connection);
        if (part->reached && !errand->read) {
            connection->last_write_group = part->group;
            connection->last_write_index = answer->index;
        }
    }
    connection_answer(connection, sequence, span_string("_\r\n"));
}

const struct errand_part *errand_failure(const struct errand *errand)
{
    for (uint32_t i = 0; i < errand->count; i++)
        if (errand->parts[i].answer.data[0] == '-')
            return &errand->parts[i];
    return NULL;
}
