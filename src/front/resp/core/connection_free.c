/* Freeing a connection (connection.h). Each feature may hold something of it, and they all use connection.c; so this is
 * a file of its own. */
#include "base/panic.h"
#include "front/resp/block/span_wait.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/tx/tx.h"

void connection_free(struct connection *connection)
{
    struct front *front = connection->front;
    invariant(connection->pending == 0, "a connection is freed after its last answer");
    connection->gone = true;
    connection_break(connection);
    tx_abandon(connection);
    for (int list = 0; list < LIST_COUNT; list++)
        connection_list_remove(connection, (enum connection_list)list);
    park_abandon(connection);
    connection_drop_early(connection);
    reserve_release_all(connection);
    front_multi_free(connection);
    listener_free(connection);
    audit_forget(connection);
    errand_free(connection);
    heap_free(front->heap, connection->arrival);
    heap_free(front->heap, connection->order);
    heap_free(front->heap, connection->session);
    heap_free(front->heap, connection->asked_group);
    buffer_free(&connection->blocking);
    front_wait_free(connection);
    span_wait_free(connection);
    resp_parser_free(&connection->parser);
    buffer_free(&connection->output);
    heap_free(front->heap, connection->slots);
    char *texts[] = {connection->peer, connection->local, connection->name, connection->library_name,
                     connection->library_version, connection->login.name, connection->login.hash};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        heap_free(front->heap, texts[i]);
    struct connection_place *place = &front->places[connection->place];
    place->connection = NULL;
    place->next_free = front->free_place;
    front->free_place = connection->place;
    heap_free(front->heap, connection);
}
