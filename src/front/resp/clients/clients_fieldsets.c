/* The fieldsets of connections (clients_fieldsets.h). */
#include "front/resp/clients/clients_fieldsets.h"

#include "front/resp/core/front_text.h"
#include "front/resp/core/front_wrapper.h"
#include "service/kv/types/hash/fieldsets.h"

static const char no_memory[] = "OOM no memory left to hold the request";

struct client_fieldsets *client_fieldsets_make(struct connection *connection)
{
    struct heap *heap = connection->front->heap;
    struct client_fieldsets **own = connection_state(connection, FRONT_PART_fieldsets);
    if (*own == NULL && (*own = heap_alloc(heap, sizeof **own)) != NULL)
        **own = (struct client_fieldsets){.sets.heap = heap, .foreseen.heap = heap};
    return *own;
}

static const char *change(const struct front_call *call, struct buffer *sets, int64_t *discarded)
{
    struct buffer encoded = {.heap = call->front->heap};
    struct command command;
    const char *error = no_memory;
    if (front_encode(&encoded, call->spec->op, 0, &call->words, 1) && command_open(buffer_span(&encoded), &command))
        error = fieldsets_change(sets, command.op, command.arguments, (uint64_t)call->front->now_ns, discarded);
    buffer_free(&encoded);
    return error;
}

void front_himport(struct front_call *call, struct buffer *reply)
{
    int64_t discarded;
    struct client_fieldsets *own = client_fieldsets_make(call->connection);
    const char *error = own != NULL ? change(call, &own->sets, &discarded) : no_memory;
    if (error != NULL)
        (void)reply_error(reply, error);
    else if (call->spec->op == OP_HIMPORT_PREPARE)
        (void)reply_simple(reply, "OK");
    else
        (void)reply_integer(reply, discarded);
}

void client_fieldsets_free(struct connection *connection)
{
    struct client_fieldsets **own = connection_state(connection, FRONT_PART_fieldsets);
    if (*own == NULL)
        return;
    buffer_free(&(*own)->sets);
    buffer_free(&(*own)->foreseen);
    heap_free(connection->front->heap, *own);
    *own = NULL;
}

/* HIMPORT SET is encoded when MULTI collects it, but the others are executed only after EXEC. */
static enum front_outcome foresee(struct front_call *call)
{
    struct client_fieldsets *own = client_fieldsets_of(call->connection);
    bool collects = front_multi_open(call->connection);
    if (!collects && own != NULL) {
        buffer_free(&own->foreseen);
        own->foresees = false;
    } else if (collects && fieldsets_are_changed_by(call->spec->op)) {
        if ((own = client_fieldsets_make(call->connection)) == NULL ||
            (!own->foresees && own->sets.size > 0 && !buffer_append(&own->foreseen, own->sets.data, own->sets.size)))
            return front_refuse(call, no_memory);
        own->foresees = true;
        (void)change(call, &own->foreseen, &(int64_t){0});
    }
    return FRONT_PASSED;
}

static size_t connection_bytes(const struct connection *connection)
{
    const struct client_fieldsets *own = client_fieldsets_of(connection);
    return own != NULL ? sizeof *own + own->sets.capacity + own->foreseen.capacity : 0;
}

/* A member of an older build does not know the keys of these commands, so it would not refuse a transaction for them
 * as the others do. They must not reach a log before all nodes know them. */
static enum front_outcome admit(struct front_call *call)
{
    struct front *front = call->front;
    const struct command_spec *spec = front_innermost(call).spec;
    if (spec->op < OP_REDIS_8_10_FIRST || node_birth_level(front->node) >= LEVEL_REDIS_8_10 ||
        known_group_has_level(&front->access, 0, LEVEL_REDIS_8_10))
        return FRONT_PASSED;
    buffer_clear(&front->value);
    front_print(&front->value, "-ERR '%s' needs level %d; finish the upgrade first\r\n", spec->name, LEVEL_REDIS_8_10);
    return front_refuse_value(call);
}

static bool attends_op(const struct command_spec *spec)
{
    return spec->op >= OP_REDIS_8_10_FIRST;
}

const struct front_part fieldsets_front_part = {
    .name = "fieldsets",
    .connection_size = sizeof(struct client_fieldsets *),
    .on_connection[CONNECTION_FREED] = client_fieldsets_free,
    .connection_bytes = connection_bytes,
    .attends_op = attends_op,
    .gate = {[GATE_ADMIT] = admit, [GATE_TAKE] = foresee},
};
