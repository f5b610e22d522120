/* A connection comes, goes, and is freed. */
#include "base/array.h"
#include "base/panic.h"
#include "front/resp/core/front_errand.h"

const char front_full_error[] = "-ERR max number of clients reached\r\n";

/* A free place; UINT32_MAX when there is none. */
static uint32_t place_take(struct front *front)
{
    uint32_t place = front->free_place;
    if (place != UINT32_MAX) {
        front->free_place = front->places[place].next_free;
        return place;
    }
    if (front->place_count == FRONT_PLACES_MAX)
        return UINT32_MAX;
    if (!array_reserve(front->heap, &front->places, &front->place_capacity, front->place_count + 1))
        return UINT32_MAX;
    front->places[front->place_count] = (struct connection_place){0};
    return front->place_count++;
}

static char *text_copy(struct heap *heap, const char *text)
{
    size_t size = text == NULL ? 0 : strlen(text);
    char *copy = heap_alloc(heap, size + 1);
    if (copy != NULL) {
        if (size > 0)
            memcpy(copy, text, size);
        copy[size] = '\0';
    }
    return copy;
}

static struct connection *connection_create(struct front *front)
{
    struct connection *connection = heap_alloc_zero(front->heap, front->parts.connection_size);
    if (connection == NULL)
        return NULL;
    uint32_t place = place_take(front);
    if (place == UINT32_MAX) {
        heap_free(front->heap, connection);
        return NULL;
    }
    struct connection_place *entry = &front->places[place];
    entry->connection = connection;
    entry->generation = entry->generation >= FRONT_GENERATION_MAX ? 1 : entry->generation + 1; /* never 0: nor is a
                                                                                                  cookie */
    connection->front = front;
    connection->caller = caller_begin(&front->access);
    connection->place = place;
    connection->generation = entry->generation;
    resp_parser_init(&connection->parser, front->heap);
    buffer_init(&connection->output, front->heap);
    buffer_init(&connection->blocking, front->heap);
    connection_tell_parts(connection, CONNECTION_MADE);
    return connection;
}

struct connection *front_accept(struct front *front, const char *peer, const char *local, void *host_data)
{
    struct connection *connection = front->counters.clients < front->options.clients_max ? connection_create(front)
                                                                                         : NULL;
    if (connection == NULL) {
        front->counters.refused_connections++;
        return NULL;
    }
    connection->host_data = host_data;
    connection->peer = text_copy(front->heap, peer);
    connection->local = text_copy(front->heap, local);
    if (connection->peer == NULL || connection->local == NULL) {
        connection_free(connection);
        front->counters.refused_connections++;
        return NULL;
    }
    connection->created_ns = connection->active_ns = front->now_ns;
    front->counters.clients++;
    front->counters.connections++;
    connection_tell_parts(connection, CONNECTION_ACCEPTED);
    return connection;
}

void front_disconnected(struct front *front, struct connection *connection)
{
    invariant(!connection->gone, "a connection is gone once");
    connection->gone = true;
    connection_break(connection);
    front_multi_free(connection);
    for (int list = 0; list < LIST_COUNT; list++)
        connection_list_remove(connection, (enum connection_list)list);
    park_abandon(connection);
    front->counters.clients--;
    if (connection->pending == 0)
        errand_release(connection);
}

void connection_free(struct connection *connection)
{
    struct front *front = connection->front;
    invariant(connection->pending == 0, "a connection is freed after its last answer");
    connection->gone = true;
    connection_break(connection);
    connection_tell_parts(connection, CONNECTION_FREED);
    for (int list = 0; list < LIST_COUNT; list++)
        connection_list_remove(connection, (enum connection_list)list);
    park_abandon(connection);
    connection_drop_early(connection);
    reserve_release_all(connection);
    front_multi_free(connection);
    errand_free(connection);
    heap_free(front->heap, connection->order);
    buffer_free(&connection->blocking);
    resp_parser_free(&connection->parser);
    buffer_free(&connection->output);
    heap_free(front->heap, connection->slots);
    heap_free(front->heap, connection->peer);
    heap_free(front->heap, connection->local);
    heap_free(front->heap, connection->name);
    struct connection_place *place = &front->places[connection->place];
    place->connection = NULL;
    place->next_free = front->free_place;
    front->free_place = connection->place;
    heap_free(front->heap, connection);
}
