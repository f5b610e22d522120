/* What a station's real host sends and receives (station_host_internal.h).
 *
 * An incarnation is the time of day at which the station was opened. If that clock went back, the others know a higher
 * one and say so, and the station takes the next above. */
#include "contract/header.h"
#include "host/real/clock.h"
#include "lib/host/station_host_internal.h"

enum { COMPLAINT_EVERY_S = 10 };

/* ---- sending ---- */

/* The count of stations if it is none of them. */
static uint32_t place_of(const struct station_host *host, uint32_t node)
{
    uint32_t place = 0;
    while (place < host->setup.wire.count && host->setup.nodes[place] != node)
        place++;
    return place;
}

static void post(struct station_host *host, uint32_t places, enum envelope_kind kind,
                 const struct span body[STATION_DATAGRAM_PARTS])
{
    places &= host->setup.wire.others;
    if (places == 0 || host->wire == NULL)
        return;
    struct parts parts = envelope_seal(&host->sealer, kind, host->self, body);
    host->wire->send(host->wire, places, &parts);
}

void station_host_send(void *context, const uint32_t *to, uint32_t to_count,
                       const struct span parts[STATION_DATAGRAM_PARTS])
{
    uint32_t places = 0;
    for (uint32_t i = 0; i < to_count; i++)
        places |= UINT32_C(1) << place_of(context, to[i]);
    post(context, places, ENVELOPE_DATAGRAM, parts);
}

void station_host_answer(void *context, const struct span body[STATION_DATAGRAM_PARTS])
{
    struct station_host *host = context;
    struct parts parts = envelope_seal(&host->sealer, ENVELOPE_DATAGRAM, host->self, body);
    host->wire->answer(host->wire, &parts);
}

void station_host_locate(void *context, uint32_t node, const struct station_address *address)
{
    struct station_host *host = context;
    const struct socket_address *now = &host->setup.wire.addresses[node - 1], before = *now;
    if (!station_setup_locate(&host->setup, node - 1, address))
        report(&host->report, REPORT_WARNING,
               "station %u sends nothing to station %u, which is beyond this machine. Give all stations the same "
               "options.key, or set options.open_to_network if the network is trusted",
               host->self.node, node);
    if (before.size != 0 && (before.size != now->size || memcmp(&before.storage, &now->storage, now->size) != 0))
        host->wire->forget(host->wire, node - 1);
}

void station_host_say_goodbye(struct station_host *host)
{
    uint32_t heard = 0;
    for (uint32_t place = 0; place < host->setup.wire.count; place++)
        heard |= (uint32_t)host->peers[place].heard << place;
    if (heard != 0) {
        post(host, heard, ENVELOPE_GOODBYE, (struct span[STATION_DATAGRAM_PARTS]){{0}});
        host->wire->flush(host->wire);
    }
}

/* ---- receiving ---- */

static struct origin refuse(struct station_host *host, const struct socket_address *from, const char *cause)
{
    int64_t now_ns = clock_monotone_ns();
    if (now_ns >= host->complain_from_ns) {
        host->complain_from_ns = now_ns + COMPLAINT_EVERY_S * NS_PER_S;
        char text[SOCKET_ADDRESS_TEXT_SIZE_MAX];
        socket_address_print(from, text, sizeof text);
        report(&host->report, REPORT_WARNING, "station %u refuses what comes from %s: %s", host->self.node, text,
               cause);
    }
    return (struct origin){0};
}

static void on_lost(void *context, struct origin whom)
{
    struct station_host *host = context;
    struct peer *peer = &host->peers[whom.place];
    if (!peer->heard || (whom.incarnation != 0 && whom.incarnation != peer->incarnation))
        return;
    peer->heard = false;
    station_peer_lost(host->station, host->setup.nodes[whom.place], clock_monotone_ns());
}

static void on_refused(void *context, uint32_t place)
{
    struct station_host *host = context;
    station_peer_ended(host->station, host->setup.nodes[place]);
}

static void on_outdated(struct station_host *host, struct span body)
{
    if (body.size != 16 || load_u64(body.data) != host->self.incarnation)
        return;
    uint64_t former = load_u64(body.data + 8);
    if (former <= host->self.incarnation || former > INT64_MAX)
        return;
    report(&host->report, REPORT_WARNING,
           "station %u started before at a later time of day: its clock went back, or another process has its id",
           host->self.node);
    host->self.incarnation = former + 1;
    station_renew(host->station, host->self.incarnation, clock_monotone_ns());
}

static const char unlike[] = "it is damaged, or its sender differs in cluster_name, the ids of peers, partitionable, "
                             "detector, datagram_bytes_max, or in having options.data";

/* The header has a checksum, unlike an envelope without a key. */
static bool header_agrees(const struct envelope *envelope)
{
    struct header header;
    header_decode(envelope->body.data, &header);
    return header.sender == envelope->sender.node && header.incarnation == envelope->sender.incarnation;
}

/* It may be a stranger's, so it changes nothing of what is known of the station with that id. */
static struct origin receive_about_set(struct station_host *host, struct span body, const struct socket_address *from)
{
    uint32_t sender = station_receive(host->station, body, clock_monotone_ns());
    if (sender == 0)
        return refuse(host, from,
                      "it is damaged, or its sender differs in cluster_name, partitionable, detector or "
                      "datagram_bytes_max, or has other founders, or a founder has lost its options.data. A station "
                      "that is to join needs options.joins and an empty options.data");
    host->stuck.heard |= UINT32_C(1) << place_of(host, sender);
    return (struct origin){0};
}

/* Tells a former life of a later one. It may instead be a station with the same id in another cluster, which shares the
 * multicast address; only a datagram shows that. */
static struct origin receive_outdated(struct station_host *host, const struct envelope *envelope, uint32_t place,
                                      const struct socket_address *from)
{
    if (envelope->kind != ENVELOPE_DATAGRAM)
        return (struct origin){0};
    if (station_refuses(host->station, envelope->body))
        return refuse(host, from, unlike);
    uint8_t both[16];
    store_u64(both, envelope->sender.incarnation);
    store_u64(both + 8, host->peers[place].incarnation);
    post(host, UINT32_C(1) << place, ENVELOPE_OUTDATED,
         (struct span[STATION_DATAGRAM_PARTS]){span_of(both, sizeof both)});
    return (struct origin){0};
}

/* A station that mixes up two others would be heard by both, and yet never answer the right one: no view would come
 * about. Only a datagram of UDP comes from the address at which its sender listens. */
static bool is_address_of_another(const struct station_host *host, const struct socket_address *from, uint32_t sender)
{
    const struct wire_options *wire = &host->setup.wire;
    for (uint32_t place = 0; host->setup.given.transport == LOCKSTEP_UDP && place < wire->count; place++)
        if (place != sender && wire->addresses[place].size != 0 &&
            memcmp(&wire->addresses[place].storage, &from->storage, wire->addresses[place].size) == 0)
            return true;
    return false;
}

static struct origin on_receive(void *context, uint8_t *bytes, size_t size, const struct socket_address *from)
{
    struct station_host *host = context;
    if (size >= ENVELOPE_HEAD_SIZE && envelope_sender(bytes).node == host->self.node &&
        envelope_sender(bytes).incarnation <= host->self.incarnation)
        return (struct origin){0}; /* a multicast comes back */
    struct envelope envelope;
    const char *cause = envelope_open(&host->sealer, bytes, size, &envelope);
    if (cause != NULL) {
        station_receive(host->station, span_of(bytes, 0), clock_monotone_ns()); /* which counts it as damaged */
        return refuse(host, from, cause);
    }
    if (host->setup.given.data != NULL && envelope.kind == ENVELOPE_DATAGRAM && station_is_about_set(envelope.body))
        return receive_about_set(host, envelope.body, from);
    struct origin origin = {place_of(host, envelope.sender.node), envelope.sender.incarnation};
    if (origin.place == host->setup.wire.count || origin.place == host->setup.wire.self)
        return refuse(host, from,
                      "its sender has the id of no other station in options.peers. Stations can join only if all have "
                      "options.data");
    if (is_address_of_another(host, from, origin.place))
        return refuse(host, from, "options.peers gives that address to another id than its sender has");
    struct peer *peer = &host->peers[origin.place];
    if (origin.incarnation < peer->incarnation)
        return receive_outdated(host, &envelope, origin.place, from);
    struct freshness freshness = origin.incarnation == peer->incarnation ? peer->freshness : (struct freshness){0};
    if (host->sealer.keyed && !freshness_take(&freshness, envelope.number))
        return (struct origin){0};
    uint32_t sender;
    switch (envelope.kind) {
    case ENVELOPE_DATAGRAM:
        if ((sender = station_receive(host->station, envelope.body, clock_monotone_ns())) == STATION_IGNORED)
            break;
        if (sender == 0 || !header_agrees(&envelope))
            return refuse(host, from, unlike);
        *peer = (struct peer){origin.incarnation, true, freshness};
        host->stuck.heard |= UINT32_C(1) << origin.place;
        return origin;
    case ENVELOPE_GOODBYE:
        if (origin.incarnation != peer->incarnation) /* a life that was never heard may be of another cluster */
            break;
        on_lost(host, origin);
        on_refused(host, origin.place);
        /* What it has overtaken must not bring that life back. */
        *peer = (struct peer){.incarnation = origin.incarnation + 1};
        break;
    case ENVELOPE_OUTDATED:
        on_outdated(host, envelope.body);
        break;
    }
    return (struct origin){0};
}

struct wire_door station_host_wire_door(struct station_host *host)
{
    return (struct wire_door){host, on_receive, on_lost, on_refused};
}
