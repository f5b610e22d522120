/* What follows from the port by which a client came: the addresses that it is told, and its mode (client_mode.h). */
#include "access/figure_writer.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "node/node_ports.h"
#include "service/directory/directory_shards.h"

void front_set_ports(struct front *front, uint32_t plain, uint32_t tls)
{
    front->options.tcp_port = plain;
    node_address_with_port(front->options.client_address, tls, front->tls_address, sizeof front->tls_address);
}

void connection_set_tls(struct connection *connection)
{
    connection->tls = true;
}

struct span front_own_address(const struct connection *connection)
{
    const char *address = connection->tls ? connection->front->tls_address : connection->front->options.client_address;
    return span_string(address != NULL ? address : "");
}

struct span front_peer_address(const struct connection *connection, const struct node_peer_status *peer)
{
    return connection->tls ? peer->tls_address : peer->plain_closed ? span_string("") : peer->client_address;
}

enum client_mode cluster_mode_of(const struct connection *connection)
{
    enum client_mode mode = connection->at_cluster_port ? CLIENT_MODE_CLUSTER : connection->front->options.client_mode;
    bool stands_alone = connection->of_route || (mode == CLIENT_MODE_BOTH && connection->caller.db != 0);
    return stands_alone ? CLIENT_MODE_STANDALONE : mode;
}

bool cluster_speaks_for_itself(const struct connection *connection)
{
    return cluster_mode_of(connection) == CLIENT_MODE_CLUSTER &&
           directory_is_sharded(node_directory(connection->front->node));
}

void front_print_client_address(const struct front_call *call, struct span address, struct buffer *out)
{
    struct buffer text;
    struct span host, port;
    buffer_init(&text, call->front->heap);
    front_split_address(address, &host, &port);
    if (call->connection != NULL)
        host = front_host_for(call->connection, host);
    if (port.size > 0 && host.size > 0)
        front_print(&text, memchr(host.data, ':', host.size) != NULL ? "[%.*s]:%.*s" : "%.*s:%.*s", (int)host.size,
                    (const char *)host.data, (int)port.size, (const char *)port.data);
    figure_put(out, .client_address, buffer_span(&text));
    buffer_free(&text);
}
