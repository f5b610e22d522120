/* The RESP front as hosts see every front (access/front_kind.h). Hosts make it with front_create, and its options are
 * those of the server itself. */
#include "access/front_kind.h"

#include "front/resp/core/front_check.h"
#include "front/resp/core/front_internal.h"

static void destroy(void *front)
{
    front_destroy(front);
}

static bool turn(void *front, int64_t now_ns, int64_t wall_ns)
{
    return front_turn(front, now_ns, wall_ns);
}

static int64_t next_ns(const void *front)
{
    return front_next_timer_ns(front);
}

static const char *broken_invariant(const void *front)
{
    return front_check_core(front);
}

static const char *overslept(const void *front)
{
    return front_check_sleepers(front);
}

static void *accept_connection(void *front, const char *peer, const char *local, void *data)
{
    return front_accept(front, peer, local, data);
}

static void *host_data(const void *connection)
{
    return connection_host_data(connection);
}

static void receive(void *connection, struct span bytes)
{
    front_receive(((struct connection *)connection)->front, connection, bytes.data, bytes.size);
}

static void input_over(void *connection)
{
    connection_input_over(connection);
}

static bool wants_read(const void *connection)
{
    return connection_wants_read(connection);
}

static void *next_resumed(void *front)
{
    return front_next_resumed(front);
}

static void *next_ready(void *front)
{
    return front_next_ready(front);
}

static struct span output(void *connection)
{
    return connection_output(connection);
}

static void output_sent(void *connection, size_t size)
{
    connection_output_sent(connection, size);
}

static bool closing(const void *connection)
{
    return connection_closing(connection);
}

static void disconnected(void *connection)
{
    front_disconnected(((struct connection *)connection)->front, connection);
}

const struct front_kind resp_front_kind = {
    .name = "resp",
    .tls = {.refusal = "-ERR this port takes TLS only; connect with `--tls` or rediss://\r\n"},
    .destroy = destroy,
    .turn = turn,
    .next_ns = next_ns,
    .broken_invariant = broken_invariant,
    .overslept = overslept,
    .accept = accept_connection,
    .host_data = host_data,
    .receive = receive,
    .input_over = input_over,
    .wants_read = wants_read,
    .next_resumed = next_resumed,
    .next_ready = next_ready,
    .output = output,
    .output_sent = output_sent,
    .closing = closing,
    .disconnected = disconnected,
};
