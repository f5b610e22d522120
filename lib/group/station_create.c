/* A station is made from its options (station.h). */
#include "base/error.h"
#include "base/hash.h"
#include "base/time.h"
#include "contract/header.h"
#include "lib/group/census.h"
#include "protocol/detect/detector.h"

enum {
    DATAGRAM_BYTES_DEFAULT = 60000,
    QUEUE_BYTES_DEFAULT = 1 << 20,
    HEARTBEATS_A_TIMEOUT = 10,
    TIMEOUT_MS_DEFAULT = 1000,
    BACKLOG_QUEUES = 256,        /* times queue_bytes_max may wait for a program that saves or restores, */
    BACKLOG_PARTS_OF_MEMORY = 8, /* but at most one such part of the station's memory */
};

_Static_assert(LOCKSTEP_STATIONS_MAX == SYNCHRONY_MEMBERS_MAX, "a station for each member");

static struct station_options with_defaults(struct station_options options)
{
    if (options.cluster_name == NULL)
        options.cluster_name = "lockstep";
    if (options.timeout_ns == 0)
        options.timeout_ns = TIMEOUT_MS_DEFAULT * NS_PER_MS;
    if (options.heartbeat_ns == 0)
        options.heartbeat_ns = options.timeout_ns / HEARTBEATS_A_TIMEOUT;
    if (options.datagram_bytes_max == 0)
        options.datagram_bytes_max = DATAGRAM_BYTES_DEFAULT;
    if (options.queue_bytes_max == 0)
        options.queue_bytes_max = QUEUE_BYTES_DEFAULT;
    return options;
}

/* Such a one would spend its turns on the empty places of a set that changes. */
static bool asks_in_turn(const struct detector *detector)
{
    return detector == detector_find("gossip") || detector == detector_find("swim");
}

static const char *objection(const struct station_options *options)
{
    if (options->node_count == 0 || options->node_count > LOCKSTEP_STATIONS_MAX)
        return "peers must name 1 to 32 stations (LOCKSTEP_STATIONS_MAX)";
    bool among = false;
    for (uint32_t i = 0; i < options->node_count; i++) {
        if (options->nodes[i] <= (i > 0 ? options->nodes[i - 1] : 0))
            return "the ids in peers must be different, and from 1 on";
        among = among || options->nodes[i] == options->self;
    }
    if (!among)
        return "id is not among peers; name all stations there, this one too";
    if (options->data == NULL && options->joins)
        return "joins needs data, a directory in which the station keeps the set; the other stations need one too";
    if (options->data != NULL && options->nodes[options->node_count - 1] > LOCKSTEP_STATIONS_MAX)
        return "with data, the ids of stations go from 1 to 32 (LOCKSTEP_STATIONS_MAX)";
    if (options->data != NULL && options->detector != NULL && asks_in_turn(options->detector))
        return "the detectors gossip and swim need a fixed set of stations; with data, choose another";
    if (options->heartbeat_ns <= 0 || options->timeout_ns < 2 * options->heartbeat_ns)
        return "timeout_ms must be at least twice heartbeat_ms";
    if (options->detector != NULL && options->detector->step == NULL)
        return "that detector needs a protocol that asks for it; choose another";
    if (options->datagram_bytes_max < STATION_DATAGRAM_BYTES_MIN ||
        options->datagram_bytes_max > STATION_DATAGRAM_BYTES_MAX)
        return "datagram_bytes_max must be from 1200 to 262144";
    return NULL;
}

static uint64_t digest_of(const char *text)
{
    return hash_keyed((const uint64_t[2]){0}, text, strlen(text));
}

static void specify(struct lockstep_station *station, const struct station_options *options)
{
    uint32_t count = options->data != NULL ? LOCKSTEP_STATIONS_MAX : options->node_count;
    for (uint32_t place = 0; place < count; place++)
        station->nodes[place] = options->data != NULL ? place + 1 : options->nodes[place];
    station->protocol = options->partitionable ? partitionable_synchrony_protocol : virtual_synchrony_protocol;
    if (options->detector != NULL)
        station->protocol.parts[DETECTOR_SLOT] = &options->detector->part;
    struct group_spec *spec = &station->spec;
    *spec = (struct group_spec){
        .name = "stations",
        .self = options->self,
        .members = station->nodes,
        .member_count = count,
        .k = (count - 1) / 2,
        .protocol = &station->protocol,
    };
    spec_defaults(&spec->tuning);
    spec->tuning.heartbeat_ns = options->heartbeat_ns;
    spec->tuning.election_timeout_ns = options->timeout_ns;
    spec->tuning.append_bytes_max = options->datagram_bytes_max - HEADER_SIZE - SYNCHRONY_HEAD_BYTES_MAX;
    station->self = set_of((uint32_t)spec_member_place(spec, options->self));

    station->cluster_digest = digest_of(options->cluster_name);
    uint64_t digest = hash_mix(digest_of(station->protocol.name), options->datagram_bytes_max);
    digest = hash_mix(digest, digest_of(station->protocol.parts[DETECTOR_SLOT]->name));
    for (uint32_t i = 0; options->data == NULL && i < count; i++)
        digest = hash_mix(digest, options->nodes[i]);
    station->options_digest = digest;
}

/* The member has a heap of its own, so that it never finds that full. */
static bool make_room_for_member(struct lockstep_station *station)
{
    station->runner.timers = (struct runner_timers){TIMERS_MOVE_LAST, .heap = station->heap};
    if (!runner_allocate_effects(&station->runner, &station->spec, station->heap))
        return false;
    station->region = heap_alloc(station->heap, station->protocol.heap_size(&station->spec));
    return station->region != NULL;
}

int station_create(struct heap *heap, const struct station_options *given, const struct station_door *door,
                   int64_t now_ns, struct lockstep_station **out, const char **why)
{
    struct station_options options = with_defaults(*given);
    if ((*why = objection(&options)) != NULL)
        return ERROR_INVALID;
    *why = "memory_bytes_max is too small for a station; raise it";
    struct lockstep_station *station = heap_alloc(heap, sizeof *station);
    if (station == NULL)
        return ERROR_NO_MEMORY;
    *station = (struct lockstep_station){
        .heap = heap,
        .door = *door,
        .rules_off = options.rules_off,
        .tag = options.tag,
        .partitionable = options.partitionable,
        .queue_bytes_max = options.queue_bytes_max,
        .datagram_bytes_max = options.datagram_bytes_max,
        .cut_off = true,
    };
    specify(station, &options);
    size_t share = heap_size(heap) / BACKLOG_PARTS_OF_MEMORY;
    station->backlog.bytes_max = options.queue_bytes_max < share / BACKLOG_QUEUES
                                     ? BACKLOG_QUEUES * options.queue_bytes_max
                                     : share;
    if (!make_room_for_member(station))
        return ERROR_NO_MEMORY;
    buffer_init(&station->echoes, heap);
    buffer_init(&station->echoing, heap);
    buffer_init(&station->beat, heap);
    for (uint32_t place = 0; place < station->spec.member_count; place++)
        buffer_init(&station->peers[place].pieces, heap);
    outbox_init(&station->outbox, heap, options.self, options.incarnation, station->spec.tuning.append_bytes_max);
    table_init(&station->table, heap, station->spec.member_count, options.seed);
    map_init(&station->fuses.places, heap);
    station->fuses.seed = options.seed;
    int error = options.data != NULL ? census_open(station, &options, why) : OK;
    if (error != OK)
        return error;
    station_begin(station, options.incarnation, options.seed, now_ns);
    *out = station;
    return station->failure == NULL ? OK : ERROR_NO_MEMORY;
}
