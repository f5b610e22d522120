/* The DNS front as its host sees it (dns_front.h).
 *
 * Over TCP a message stands behind its size, and a client may send several without waiting; their responses may come
 * in any order (RFC 7766). */
#include "dns/dns_front.h"

#include "base/time.h"

/* A connection's next query waits while it has so many unanswered, or more bytes than these unsent. */
enum { CONNECTION_LOOKUPS_MAX = 4, CONNECTION_OUTPUT_MAX = 4096 };
static const int64_t IDLE_NS = 10 * NS_PER_S;

/* ---- UDP ---- */

static void take_datagram(void *front, const struct datagram *datagram)
{
    dns_take_query(&(struct dns_lookup){.front = front, .address = datagram->address}, datagram->bytes);
}

static bool next_datagram(void *state, struct datagram *out)
{
    struct dns_front *front = state;
    if (front->datagrams_taken == front->datagrams.size) {
        buffer_clear(&front->datagrams);
        front->datagrams_taken = 0;
        return false;
    }
    const uint8_t *next = front->datagrams.data + front->datagrams_taken;
    memcpy(&out->address, next, sizeof out->address);
    next += sizeof out->address;
    out->bytes = span_of(next + DNS_SIZE_SIZE, dns_load_u16(next));
    front->datagrams_taken += sizeof out->address + DNS_SIZE_SIZE + out->bytes.size;
    return true;
}

/* ---- TCP ---- */

static bool take_message(struct span *rest, struct span *out)
{
    if (rest->size < DNS_SIZE_SIZE || rest->size - DNS_SIZE_SIZE < dns_load_u16(rest->data))
        return false;
    *out = span_of(rest->data + DNS_SIZE_SIZE, dns_load_u16(rest->data));
    (void)span_take(rest, DNS_SIZE_SIZE + out->size);
    return true;
}

static bool has_query(const struct dns_connection *connection)
{
    struct span rest = buffer_span(&connection->input), message;
    return take_message(&rest, &message);
}

static bool may_take_query(const struct dns_connection *connection)
{
    return !connection->broken && connection->lookup_count < CONNECTION_LOOKUPS_MAX &&
           connection->output.size <= CONNECTION_OUTPUT_MAX;
}

static void take_queries(struct dns_connection *connection)
{
    struct span rest = buffer_span(&connection->input), message;
    while (may_take_query(connection) && take_message(&rest, &message)) {
        connection->active_ns = access_clock_ns(&connection->front->access);
        connection->ready |= connection->over; /* it may be the last one, and get no response */
        dns_take_query(&(struct dns_lookup){.front = connection->front, .connection = connection}, message);
    }
    if (!connection->broken && rest.size < connection->input.size)
        buffer_consume(&connection->input, connection->input.size - rest.size);
}

static void *accept_connection(void *state, const char *peer, const char *local, void *data)
{
    struct dns_front *front = state;
    struct heap *heap = front->access.heap;
    (void)peer;
    (void)local;
    struct dns_connection *connection = front->connection_count < DNS_CONNECTIONS_MAX
                                            ? heap_alloc(heap, sizeof *connection)
                                            : NULL;
    if (connection == NULL)
        return NULL;
    *connection = (struct dns_connection){.front = front,
                                          .host_data = data,
                                          .input.heap = heap,
                                          .output.heap = heap,
                                          .active_ns = access_clock_ns(&front->access)};
    front->connections[front->connection_count++] = connection;
    return connection;
}

static void *host_data(const void *connection)
{
    return ((const struct dns_connection *)connection)->host_data;
}

static bool wants_read(const void *state)
{
    const struct dns_connection *connection = state;
    return !connection->broken && !has_query(connection);
}

static void receive(void *state, struct span bytes)
{
    struct dns_connection *connection = state;
    if (connection->broken || !buffer_append(&connection->input, bytes.data, bytes.size))
        dns_connection_break(connection);
    take_queries(connection);
    connection->paused = !wants_read(connection);
}

static void input_over(void *state)
{
    struct dns_connection *connection = state;
    connection->over = connection->ready = true;
}

static void *next_resumed(void *state)
{
    struct dns_front *front = state;
    for (uint32_t i = 0; i < front->connection_count; i++) {
        struct dns_connection *connection = front->connections[i];
        if (connection->paused && wants_read(connection)) {
            connection->paused = false;
            return connection;
        }
    }
    return NULL;
}

static void *next_ready(void *state)
{
    struct dns_front *front = state;
    for (uint32_t i = 0; i < front->connection_count; i++) {
        struct dns_connection *connection = front->connections[i];
        if (connection->ready && !connection->gone) {
            connection->ready = false;
            return connection;
        }
    }
    return NULL;
}

static struct span output(void *connection)
{
    return buffer_span(&((struct dns_connection *)connection)->output);
}

static void output_sent(void *state, size_t size)
{
    struct dns_connection *connection = state;
    if (size > 0)
        buffer_consume(&connection->output, size);
}

static bool closing(const void *state)
{
    const struct dns_connection *connection = state;
    return connection->broken || (connection->over && connection->lookup_count == 0 && !has_query(connection));
}

static void disconnected(void *state)
{
    struct dns_connection *connection = state;
    dns_connection_break(connection);
    connection->gone = true;
    dns_connection_free_if_unused(connection);
}

/* ---- the front ---- */

static int64_t idle_at_ns(const struct dns_connection *connection)
{
    return connection->broken || connection->lookup_count > 0 ? INT64_MAX : connection->active_ns + IDLE_NS;
}

static bool turn(void *state, int64_t now_ns, int64_t wall_ns)
{
    struct dns_front *front = state;
    (void)wall_ns;
    (void)access_turn(&front->access, now_ns);
    for (uint32_t i = 0; i < front->connection_count; i++) {
        take_queries(front->connections[i]);
        if (idle_at_ns(front->connections[i]) <= now_ns)
            dns_connection_break(front->connections[i]);
    }
    return front->access.handed_in;
}

static int64_t next_ns(const void *state)
{
    const struct dns_front *front = state;
    int64_t at_ns = ask_next_ns(&front->access);
    for (uint32_t i = 0; i < front->connection_count; i++) {
        const struct dns_connection *connection = front->connections[i];
        if (has_query(connection) && may_take_query(connection))
            return front->access.now_ns; /* its output has left since the turn */
        at_ns = idle_at_ns(connection) < at_ns ? idle_at_ns(connection) : at_ns;
    }
    return at_ns;
}

static const char *check(const char *const *values)
{
    struct dns_name zone;
    if (!dns_zone_read(values[DNS_OPTION_ZONE], &zone))
        return "--dns-zone takes a name such as example.org, of at most 128 bytes: labels of 1 to 63 letters, digits, "
               "- and _, with dots between them";
    if (strlen(values[DNS_OPTION_PREFIX]) > DNS_PREFIX_SIZE_MAX)
        return "--dns-prefix takes at most 256 bytes";
    if (values[DNS_OPTION_USER] != NULL && values[DNS_OPTION_USER][0] == '\0')
        return "--dns-user takes the name of a user; leave it out for none";
    return NULL;
}

static void *create(const struct front_setup *setup)
{
    struct dns_front *front = heap_alloc_zero(setup->access.heap, sizeof *front);
    if (front == NULL)
        return NULL;
    access_open(&front->access, &setup->access);
    (void)dns_zone_read(setup->values[DNS_OPTION_ZONE], &front->zone);
    front->prefix = setup->values[DNS_OPTION_PREFIX];
    front->user = setup->values[DNS_OPTION_USER];
    buffer_init(&front->datagrams, setup->access.heap);
    return front;
}

static void destroy(void *front)
{
    access_free(&((struct dns_front *)front)->access);
}

const struct front_kind dns_front_kind = {
    .name = "dns",
    .lab = true,
    .port = {"dns-port", "PORT", NULL, "answers DNS queries for TXT records, over UDP and TCP on the host of --listen"},
    .options = {[DNS_OPTION_ZONE] = {"dns-zone", "NAME", "lockstep", "the zone for which it answers"},
                [DNS_OPTION_PREFIX] = {"dns-prefix", "PREFIX",
                                       "dns:", "NAME.ZONE has the value of the key PREFIX + NAME"},
                [DNS_OPTION_USER] = {"dns-user", "USER", NULL,
                                     "queries have the rights of this user, and need no password; without it they have "
                                     "those of default, as long as that needs none"}},
    .connections_max = DNS_CONNECTIONS_MAX,
    .check = check,
    .create = create,
    .destroy = destroy,
    .turn = turn,
    .next_ns = next_ns,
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
    .datagram = take_datagram,
    .next_datagram = next_datagram,
};
