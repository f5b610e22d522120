/* The machines of clients, as the nodes tell each other of them (front_referral.h). */
#include "front/resp/cluster/front_referral.h"

#include "front/resp/core/front_text.h"

/* A socket that listens on both kinds of address shows an IPv4 client with a prefix, and other sockets do not. */
static struct span host_of(const char *address)
{
    static const char mapped[] = "::ffff:";
    const size_t size = sizeof mapped - 1;
    struct span host, port;
    front_split_address(span_string(address), &host, &port);
    return host.size > size && memcmp(host.data, mapped, size) == 0 ? span_of(host.data + size, host.size - size)
                                                                    : host;
}

struct span front_machine_of(const struct connection *connection)
{
    return host_of(connection->peer);
}

void front_refer(const struct connection *connection, enum referral_kind kind)
{
    struct front *front = connection->front;
    struct span host = host_of(connection->peer);
    node_refer(front->node, host, kind);
    /* A client on this node's machine reaches the other nodes from the machine's address, not from the loopback. */
    bool near = span_equal(host, span_string("127.0.0.1")) || span_equal(host, span_string("::1"));
    if (near && front->options.client_address != NULL && !span_equal(host, host_of(front->options.client_address)))
        node_refer(front->node, host_of(front->options.client_address), kind);
}
