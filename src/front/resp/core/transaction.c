/* The life of a connection's struct transaction. The commands that fill and execute it are in multi/. */
#include "front/resp/core/front_internal.h"
#include "service/kv/kv_exec.h"

enum { BUFFER_KEPT_MAX = 4096 };

struct transaction *front_transaction_of(struct connection *connection)
{
    struct transaction *transaction = connection->transaction;
    if (transaction != NULL)
        return transaction;
    struct heap *heap = connection->front->heap;
    transaction = heap_alloc_zero(heap, sizeof *transaction);
    if (transaction == NULL)
        return NULL;
    buffer_init(&transaction->queued, heap);
    buffer_init(&transaction->watched, heap);
    buffer_init(&transaction->owners, heap);
    buffer_init(&transaction->watching, heap);
    transaction->group = GROUP_ANY;
    connection->transaction = transaction;
    return transaction;
}

void front_multi_free(struct connection *connection)
{
    struct transaction *transaction = connection->transaction;
    if (transaction == NULL)
        return;
    buffer_free(&transaction->queued);
    buffer_free(&transaction->watched);
    buffer_free(&transaction->owners);
    buffer_free(&transaction->watching);
    heap_free(connection->front->heap, transaction);
    connection->transaction = NULL;
}

void front_multi_shrink(struct connection *connection)
{
    const struct transaction *transaction = connection->transaction;
    if (transaction != NULL && !transaction->open && transaction->count == 0 && transaction->watched.size == 0 &&
        transaction->watching.size == 0)
        front_multi_free(connection);
}

static void clear(struct buffer *buffer)
{
    buffer_clear(buffer);
    if (buffer->capacity > BUFFER_KEPT_MAX)
        buffer_free(buffer);
}

void front_multi_reset(struct connection *connection)
{
    struct transaction *transaction = connection->transaction;
    if (transaction == NULL)
        return;
    transaction->open = transaction->failed = transaction->grows = transaction->subscribes = false;
    transaction->publishes = false;
    transaction->count = transaction->local_count = transaction->part_count = 0;
    transaction->group = GROUP_ANY;
    clear(&transaction->queued);
    clear(&transaction->watched);
    clear(&transaction->owners);
    transaction->carried_at_version = 0;
    clear(&transaction->watching);
    reserve_recount(connection);
}

void front_multi_failed(struct connection *connection)
{
    if (front_multi_open(connection))
        connection->transaction->failed = true;
}

uint32_t front_watch_count(const struct connection *connection)
{
    const struct transaction *transaction = connection->transaction;
    uint32_t count = 0;
    for (size_t at = 0; transaction != NULL && at < transaction->watched.size; count++)
        at += KV_WATCHED_HEAD_SIZE + load_u32(transaction->watched.data + at + 8);
    return count;
}

void front_multi_add_group(struct transaction *transaction, uint32_t group)
{
    transaction->group = transaction->group == GROUP_ANY || transaction->group == group ? group : GROUP_SEVERAL;
}

/* The service still decides, since a retry under ONCE must get its first reply. */
void front_watch_invalidate(uint8_t *entry)
{
    const uint64_t unreached_index = (UINT64_C(1) << 48) - 1;
    store_u64(entry, load_u64(entry) | unreached_index);
}

void front_watch_check_group(const struct front *front, uint32_t group, uint8_t *encoded, size_t size)
{
    struct command command;
    struct span watched;
    if (group == 0 || directory_find_number(node_directory(front->node), group) != NULL ||
        !command_open(span_of(encoded, size), &command))
        return;
    (void)command_unwrap(&command, &command);
    if (command.op == OP_EXEC && argument_next(&command.arguments, &watched) && watched.size > 0)
        front_watch_invalidate(encoded + (watched.data - encoded));
}
