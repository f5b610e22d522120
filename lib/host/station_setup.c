/* The options of a station (station_setup.h). */
#include "lib/host/station_setup.h"

#include <netinet/in.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/error.h"
#include "base/time.h"
#include "lib/node/library_options.h"
#include "host/real/members.h"
#include "protocol/detect/detector.h"

enum {
    TIMEOUT_MS = 1000,
    TIMEOUT_MS_MAX = 3600 * 1000,
    TCP_DATAGRAM_BYTES = STATION_DATAGRAM_BYTES_MAX,
    LOOPBACK_DATAGRAM_BYTES = 65000,
    ETHERNET_DATAGRAM_BYTES = 1400, /* with envelope, UDP and IPv6 within 1,500 */
};

void lockstep_station_options_init_sized(struct lockstep_station_options *options, size_t size)
{
    const struct lockstep_station_options defaults = {.size = size, .id = 1};
    memset(options, 0, size);
    memcpy(options, &defaults, size < sizeof defaults ? size : sizeof defaults);
}

/* The shortest structure that a program or a binding may have; it does not grow. */
static const size_t SIZE_FIRST = offsetof(struct lockstep_station_options, log_context) + sizeof(void *);

struct why {
    char *text;
    size_t size;
};

__attribute__((format(printf, 2, 3))) static int invalid(struct why why, const char *sentence, ...)
{
    va_list arguments;
    va_start(arguments, sentence);
    vsnprintf(why.text, why.size, sentence, arguments);
    va_end(arguments);
    return ERROR_INVALID;
}

static bool is_multicast(const struct socket_address *address)
{
    struct sockaddr_in v4;
    memcpy(&v4, &address->storage, sizeof v4);
    return v4.sin_family == AF_INET && IN_MULTICAST(ntohl(v4.sin_addr.s_addr));
}

static size_t count_entries(const char *peers)
{
    size_t count = 1;
    for (const char *at = peers; at != NULL && *at != '\0'; at++)
        count += *at == ',' && at[1] != '\0';
    return count;
}

static int read_peers(struct station_setup *setup, struct why why)
{
    const struct lockstep_station_options *given = &setup->given;
    struct members members;
    char cause[LOCKSTEP_WHY_SIZE];
    if (given->id == 0)
        return invalid(why, "options.id is 0: stations are numbered from 1 on");
    if (count_entries(given->peers) > LOCKSTEP_STATIONS_MAX)
        return invalid(why,
                       "options.peers lists %zu stations; a cluster has at most %d (LOCKSTEP_STATIONS_MAX), the "
                       "receivers of feeds included. For more, let some processes pass messages on to further clusters",
                       count_entries(given->peers), LOCKSTEP_STATIONS_MAX);
    if (members_parse(given->peers, given->id, &members, cause, sizeof cause) != OK) {
        library_options_name(why.text, why.size, cause);
        return ERROR_INVALID;
    }
    setup->wire.count = members.count;
    for (uint32_t i = 0; i < members.count; i++) {
        setup->nodes[i] = setup->named[i] = members.nodes[i];
        if (members.nodes[i] == given->id)
            setup->wire.self = i;
        else
            setup->wire.others |= UINT32_C(1) << i;
        if (members.count == 1 && (given->data == NULL || members.addresses[0][0] == '\0')) /* it needs no wire */
            break;
        int status = socket_address_resolve(members.addresses[i], &setup->wire.addresses[i], cause, sizeof cause);
        if (status != OK) {
            snprintf(why.text, why.size, "options.peers: %s", cause);
            return status;
        }
        if (is_multicast(&setup->wire.addresses[i]))
            return invalid(why, "options.peers: %s is no address of one station; it belongs in options.multicast",
                           members.addresses[i]);
        if (given->transport == LOCKSTEP_UDP && setup->wire.addresses[i].size != setup->wire.addresses[0].size)
            return invalid(why, "options.peers mixes IPv4 and IPv6, which only LOCKSTEP_TCP can");
    }
    return OK;
}

static int read_transport(struct station_setup *setup, struct why why)
{
    const struct lockstep_station_options *given = &setup->given;
    struct wire_options *wire = &setup->wire;
    if (given->transport != LOCKSTEP_TCP && given->transport != LOCKSTEP_UDP)
        return invalid(why, "options.transport is %d: neither LOCKSTEP_TCP nor LOCKSTEP_UDP", (int)given->transport);
    if (given->transport == LOCKSTEP_UDP && given->datagram_bytes_max > WIRE_UDP_SIZE_MAX - ENVELOPE_OVERHEAD)
        return invalid(why, "options.datagram_bytes_max is %u; UDP carries at most %d", given->datagram_bytes_max,
                       WIRE_UDP_SIZE_MAX - ENVELOPE_OVERHEAD);
    if (given->multicast == NULL)
        return OK;
    if (given->transport != LOCKSTEP_UDP)
        return invalid(why, "options.multicast needs options.transport LOCKSTEP_UDP");
    if (socket_address_parse(given->multicast, &wire->multicast, why.text, why.size) != OK ||
        !is_multicast(&wire->multicast) || socket_address_port(&wire->multicast) == 0)
        return invalid(why,
                       "options.multicast is '%.200s': expected an IPv4 multicast address and a port, such as "
                       "239.1.2.3:7000",
                       given->multicast);
    if (wire->addresses[0].size != 0 && wire->addresses[0].size != wire->multicast.size)
        return invalid(why, "options.multicast needs IPv4 addresses in options.peers");
    return OK;
}

/* NULL, or the first that is not on loopback. */
static const struct socket_address *far_address(const struct wire_options *wire)
{
    for (uint32_t i = 0; wire->addresses[0].size != 0 && i < wire->count; i++)
        if (!socket_address_is_loopback(&wire->addresses[i]))
            return &wire->addresses[i];
    return NULL;
}

static int check_guard(const struct station_setup *setup, struct why why)
{
    const struct lockstep_station_options *given = &setup->given;
    if (given->key != NULL ? given->key_size < ENVELOPE_KEY_SIZE_MIN : given->key_size != 0)
        return invalid(why,
                       "options.key has %zu bytes; give at least %d random ones, the same to all "
                       "stations",
                       given->key != NULL ? given->key_size : 0, ENVELOPE_KEY_SIZE_MIN);
    const struct socket_address *far = far_address(&setup->wire);
    if (far == NULL || given->key != NULL || given->open_to_network != 0)
        return OK;
    char text[SOCKET_ADDRESS_TEXT_SIZE_MAX];
    socket_address_print(far, text, sizeof text);
    snprintf(why.text, why.size,
             "options.peers: %s is beyond this machine, where anybody could read and forge multicasts. Give all "
             "stations the same options.key, or set options.open_to_network if the network is trusted",
             text);
    return ERROR_PERMISSION;
}

static int read_detector(struct station_setup *setup, struct why why)
{
    const char *name = setup->given.detector;
    if (setup->given.timeout_ms > TIMEOUT_MS_MAX)
        return invalid(why, "options.timeout_ms is %u; it is at most %d", setup->given.timeout_ms, TIMEOUT_MS_MAX);
    if (name == NULL || (setup->station.detector = detector_find(name)) != NULL)
        return OK;
    char names[256] = "";
    for (const struct detector *const *each = detector_registry(); *each != NULL; each++)
        if ((*each)->step != NULL)
            snprintf(names + strlen(names), sizeof names - strlen(names), " %s", (*each)->part.name);
    return invalid(why, "options.detector is '%.100s'; there are:%s", name, names);
}

/* ---- a set that changes ---- */

/* In a station_address: u8 the version of IP (0: none), u8 zero, then port and host in the order of the network. */
enum { PORT_AT = 2, HOST_AT = 4 };

static struct station_address pack(const struct socket_address *address)
{
    struct station_address out = {{0}};
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
    memcpy(&v4, &address->storage, sizeof v4);
    memcpy(&v6, &address->storage, sizeof v6);
    memcpy(out.bytes + PORT_AT, &v4.sin_port, sizeof v4.sin_port); /* where both have it */
    if (v4.sin_family == AF_INET) {
        out.bytes[0] = 4;
        memcpy(out.bytes + HOST_AT, &v4.sin_addr, sizeof v4.sin_addr);
    } else if (v6.sin6_family == AF_INET6) {
        out.bytes[0] = 6;
        memcpy(out.bytes + HOST_AT, &v6.sin6_addr, sizeof v6.sin6_addr);
    }
    return out;
}

/* An address that is local to a link lies on the link of the own one. */
static struct socket_address unpack(const struct station_address *address, const struct socket_address *own)
{
    struct socket_address out = {0};
    struct sockaddr_in v4 = {.sin_family = AF_INET};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6}, own_v6;
    memcpy(&own_v6, &own->storage, sizeof own_v6);
    if (address->bytes[0] == 4) {
        memcpy(&v4.sin_port, address->bytes + PORT_AT, sizeof v4.sin_port);
        memcpy(&v4.sin_addr, address->bytes + HOST_AT, sizeof v4.sin_addr);
        memcpy(&out.storage, &v4, out.size = sizeof v4);
    } else if (address->bytes[0] == 6) {
        memcpy(&v6.sin6_port, address->bytes + PORT_AT, sizeof v6.sin6_port);
        memcpy(&v6.sin6_addr, address->bytes + HOST_AT, sizeof v6.sin6_addr);
        v6.sin6_scope_id = IN6_IS_ADDR_LINKLOCAL(&v6.sin6_addr) ? own_v6.sin6_scope_id : 0;
        memcpy(&out.storage, &v6, out.size = sizeof v6);
    }
    return out;
}

bool station_setup_locate(struct station_setup *setup, uint32_t place, const struct station_address *address)
{
    struct wire_options *wire = &setup->wire;
    struct socket_address found = {0};
    if (address != NULL)
        found = unpack(address, &wire->addresses[wire->self]);
    bool allowed = found.size == 0 || socket_address_is_loopback(&found) || setup->given.key != NULL ||
                   setup->given.open_to_network != 0;
    wire->addresses[place] = allowed ? found : (struct socket_address){0};
    wire->others &= ~(UINT32_C(1) << place);
    wire->others |= (uint32_t)(wire->addresses[place].size != 0) << place;
    return allowed;
}

/* The wire gets a place for each id, and the station says who is where. It refuses an id that is too high. */
static int make_places(struct station_setup *setup, struct why why)
{
    static const uint8_t zeros[sizeof(struct station_address)];
    struct wire_options *wire = &setup->wire;
    for (uint32_t i = 0; i < wire->count; i++) {
        setup->addresses[i] = pack(&wire->addresses[i]);
        if (wire->addresses[i].size != 0 &&
            memcmp(setup->addresses[i].bytes + HOST_AT, zeros, sizeof zeros - HOST_AT) == 0)
            return invalid(why,
                           "options.peers gives station %u an address that means any of its machine. With "
                           "options.data stations tell each other these addresses: give the one at which it is reached",
                           setup->named[i]);
    }
    const struct socket_address own = wire->addresses[wire->self];
    memset(wire->addresses, 0, sizeof wire->addresses);
    wire->self = (setup->given.id - 1) % LOCKSTEP_STATIONS_MAX;
    wire->addresses[wire->self] = own;
    wire->count = LOCKSTEP_STATIONS_MAX;
    wire->others = 0;
    for (uint32_t place = 0; place < wire->count; place++)
        setup->nodes[place] = place + 1;
    return OK;
}

/* ---- all together ---- */

int station_setup_read(struct station_setup *out, const struct lockstep_station_options *options, char *why_text,
                       size_t why_size)
{
    struct why why = {why_text, why_size};
    *out = (struct station_setup){0};
    const struct lockstep_station_options *given = &out->given;
    int status = library_options_widen(&out->given, sizeof out->given, options, SIZE_FIRST, "lockstep_station_options",
                                       why_text, why_size);
    if (status != OK || (status = read_peers(out, why)) != OK || (status = read_transport(out, why)) != OK ||
        (status = check_guard(out, why)) != OK || (status = read_detector(out, why)) != OK)
        return status;
    uint32_t usual = given->transport == LOCKSTEP_TCP  ? TCP_DATAGRAM_BYTES
                     : far_address(&out->wire) == NULL ? LOOPBACK_DATAGRAM_BYTES
                                                       : ETHERNET_DATAGRAM_BYTES;
    out->wire.timeout_ns = (given->timeout_ms != 0 ? given->timeout_ms : TIMEOUT_MS) * NS_PER_MS;
    out->station = (struct station_options){
        .self = given->id,
        .nodes = out->named,
        .node_count = out->wire.count,
        .cluster_name = given->cluster_name,
        .partitionable = given->partitionable != 0,
        .detector = out->station.detector,
        .heartbeat_ns = given->heartbeat_ms * NS_PER_MS,
        .timeout_ns = given->timeout_ms * NS_PER_MS,
        .datagram_bytes_max = given->datagram_bytes_max != 0 ? given->datagram_bytes_max : usual,
        .queue_bytes_max = given->queue_bytes_max,
        .tag = given->tag,
        .data = given->data,
        .joins = given->joins != 0,
        .addresses = out->addresses,
        .changed = given->changed,
        .changed_context = given->changed_context,
    };
    return given->data != NULL ? make_places(out, why) : OK;
}
