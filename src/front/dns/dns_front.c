/* The DNS front as its host sees it (dns_front.h).
 *
 * Over TCP a message stands behind its size, and a client may send several without waiting; their responses may come
 * in any order (RFC 7766). */
#include "front/dns/dns_front.h"

#include "access/figure_writer.h"
#include "access/option_number.h"
#include "base/compare.h"
#include "base/time.h"
#include "service/names/names.h"

/* A connection's next query waits while it has so many unanswered, or more bytes than these unsent. */
enum { CONNECTION_LOOKUPS_MAX = 16, CONNECTION_OUTPUT_MAX = 16384 };
static const int64_t IDLE_NS = 10 * NS_PER_S;

/* ---- UDP ---- */

static void take_datagram(void *front, const struct datagram *datagram)
{
    dns_take_query(&(struct dns_lookup){.front = front, .address = datagram->address, .machine = datagram->machine},
                   datagram->bytes);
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
    out->bytes = span_of(next + DNS_SIZE_SIZE, ldns_read_uint16(next));
    front->datagrams_taken += sizeof out->address + DNS_SIZE_SIZE + out->bytes.size;
    return true;
}

static bool next_inquiry(void *front, struct inquiry *out)
{
    return dns_resolver_next_inquiry(&((struct dns_front *)front)->resolver, out);
}

static void inquiry_reply(void *state, uint32_t place, struct span bytes)
{
    struct dns_front *front = state;
    dns_resolver_reply(&front->resolver, place, bytes, access_clock_ns(&front->access));
}

/* ---- TCP ---- */

static bool take_message(struct span *rest, struct span *out)
{
    if (rest->size < DNS_SIZE_SIZE || rest->size - DNS_SIZE_SIZE < ldns_read_uint16(rest->data))
        return false;
    *out = span_of(rest->data + DNS_SIZE_SIZE, ldns_read_uint16(rest->data));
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
    dns_copy_turn(&front->copy);
    dns_resolver_turn(&front->resolver, now_ns);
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
    int64_t at_ns = earlier(ask_next_ns(&front->access), dns_copy_next_ns(&front->copy));
    at_ns = earlier(at_ns, dns_resolver_next_ns(&front->resolver));
    for (uint32_t i = 0; i < front->connection_count; i++) {
        const struct dns_connection *connection = front->connections[i];
        if (has_query(connection) && may_take_query(connection))
            return front->access.now_ns; /* its output has left since the turn */
        at_ns = earlier(at_ns, idle_at_ns(connection));
    }
    return at_ns;
}

static void figures(const void *state, struct buffer *out)
{
    const struct dns_front *front = state;
    figure_put(out, .connections, front->connection_count);
    figure_put(out, .requests, front->requests);
    figure_put(out, .errors, front->errors);
}

static uint32_t subjects(const void *state, struct span out[FRONT_SUBJECTS_MAX])
{
    const struct dns_zones *zones = &((const struct dns_front *)state)->zones;
    for (uint32_t i = 0; i < zones->count; i++)
        out[i] = span_of(zones->list[i].bytes, zones->list[i].size);
    return zones->count;
}

/* ---- options ---- */

enum { ZONE_SIZE_MAX = 200, MAX_AGE_S_MAX = 30 * 86400, RATE_MAX = 10000000 };

static bool read_zones(const char *list, struct dns_zones *out)
{
    for (out->count = 0;; list++) {
        size_t size = strcspn(list, ", ");
        if (out->count == DNS_ZONES_MAX || size > ZONE_SIZE_MAX ||
            !dns_name_read(span_of(list, size), &out->list[out->count++]))
            return false;
        if (*(list += size) == '\0')
            return true;
    }
}

static const char *check(const char *const *values)
{
    struct dns_zones zones;
    if (!read_zones(values[DNS_OPTION_DOMAIN], &zones))
        return "--dns-domain takes 1 to 16 names such as example.org, with commas between them. Each has at most 200 "
               "bytes, in labels of 1 to 63 letters, digits, - and _";
    if (values[DNS_OPTION_USER] != NULL && values[DNS_OPTION_USER][0] == '\0')
        return "--dns-user takes the name of a user; leave it out for none";
    if (option_number(values[DNS_OPTION_MAX_AGE], MAX_AGE_S_MAX) < 1)
        return "--dns-max-age takes a number of seconds from 1 to 2592000";
    if (option_number(values[DNS_OPTION_NEGATIVE_TTL], DNS_TTL_MAX) < 0)
        return "--dns-negative-ttl takes a number of seconds from 0 to 86400";
    if (option_number(values[DNS_OPTION_RATE], RATE_MAX) < 0)
        return "--dns-rate takes a number of queries a second from 1 to 10000000, or 0 for no limit";
    return NULL;
}

static void *create(const struct front_setup *setup)
{
    struct heap *heap = setup->access.heap;
    struct dns_front *front = heap_alloc_zero(heap, sizeof *front);
    if (front == NULL)
        return NULL;
    access_open(&front->access, &setup->access);
    (void)read_zones(setup->values[DNS_OPTION_DOMAIN], &front->zones);
    front->zones.negative_ttl = (uint32_t)option_number(setup->values[DNS_OPTION_NEGATIVE_TTL], DNS_TTL_MAX);
    front->user = setup->values[DNS_OPTION_USER];
    int64_t rate = option_number(setup->values[DNS_OPTION_RATE], RATE_MAX);
    front->query_ns = rate > 0 ? NS_PER_S / rate : 0;
    front->cache = (struct dns_cache){.heap = heap, .secret = {setup->secret[0], setup->secret[1]}};
    dns_copy_init(&front->copy, &front->access, setup->shared_protocol,
                  option_number(setup->values[DNS_OPTION_MAX_AGE], MAX_AGE_S_MAX) * NS_PER_S);
    front->copy.cluster_history = setup->etcd_history;
    dns_resolver_init(&front->resolver, heap, setup->secret, dns_lookup_resolved);
    buffer_init(&front->datagrams, heap);
    return front;
}

static void destroy(void *front)
{
    access_free(&((struct dns_front *)front)->access);
}

const struct front_kind dns_front_kind = {
    .name = "dns",
    .group = NAMES_GROUP,
    .service = NAMES_SERVICE,
    .port = {"dns-port", "PORT", NULL, "the port for DNS queries over UDP and TCP"},
    .host = {"dns-host", "HOST", NULL, "the address on which the port for DNS listens (default: the host of --listen)"},
    .options = {[DNS_OPTION_DOMAIN] = {"dns-domain", "NAME,...", "lockstep",
                                       "the zones for which the node answers; the first has the names of nodes and "
                                       "leaders"},
                [DNS_OPTION_USER] = {"dns-user", "USER", NULL,
                                     "the user whose readable keys DNS queries see, without a password; otherwise they "
                                     "see those of the user `default`, until that or etcd's port needs a login"},
                [DNS_OPTION_MAX_AGE] = {"dns-max-age", "SECONDS", "10",
                                        "how long the node answers from its own copy while it reaches no quorum"},
                [DNS_OPTION_NEGATIVE_TTL] = {"dns-negative-ttl", "SECONDS", "0",
                                             "how long resolvers may remember that a name or record is missing"},
                [DNS_OPTION_RATE] = {"dns-rate", "N", "0",
                                     "how many queries one machine may send per second over UDP; further ones are told "
                                     "to use TCP. 0 means no limit"}},
    .connections_max = DNS_CONNECTIONS_MAX,
    .check = check,
    .create = create,
    .destroy = destroy,
    .turn = turn,
    .next_ns = next_ns,
    .figures = figures,
    .subjects = subjects,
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
    .next_inquiry = next_inquiry,
    .inquiry_reply = inquiry_reply,
};
