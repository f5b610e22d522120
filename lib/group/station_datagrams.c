/* The datagrams of a station, out and in (station.h).
 *
 * A datagram is a header (contract/header.h) and one message of the protocol. Its `sequence` is a digest of the
 * cluster's name, `synced` one of the options that all must share, and `group` the stamp of the census, if any. */
#include "lib/group/census.h"
#include "protocol/detect/detector.h"

/* ---- out ---- */

void station_seal(const struct lockstep_station *station, uint8_t slot, uint16_t type, uint64_t position,
                  struct span head, struct span tail, uint8_t out[HEADER_SIZE])
{
    struct header header = {
        .length = (uint32_t)(head.size + tail.size),
        .magic = HEADER_MAGIC,
        .version = HEADER_VERSION,
        .slot = slot,
        .type = type,
        .kind = HEADER_MESSAGE,
        .group = census_stamp(station),
        .sender = station->spec.self,
        .incarnation = station->incarnation,
        .position = position,
        .sequence = station->cluster_digest,
        .synced = station->options_digest,
    };
    header_seal(0, &header, head, tail, out);
}

static void keep(struct lockstep_station *station, struct buffer *buffer, const struct span *parts)
{
    for (int i = 0; i < STATION_DATAGRAM_PARTS; i++)
        if (!buffer_append(buffer, parts[i].data, parts[i].size))
            station_out_of_memory(station);
}

void station_send(struct lockstep_station *station, const struct effect_send *send)
{
    uint8_t sealed[HEADER_SIZE];
    station_seal(station, send->slot, send->type, send->to_incarnation, send->head, send->tail, sealed);
    const struct span parts[STATION_DATAGRAM_PARTS] = {span_of(sealed, sizeof sealed), send->head, send->tail};
    uint32_t others[LOCKSTEP_STATIONS_MAX], count = 0, named = 0;
    for (uint32_t i = 0; i < send->to_count; i++) {
        named += send->to[i] != station->spec.self;
        if (send->to[i] != station->spec.self && census_connects(station, send->to[i]))
            others[count++] = send->to[i];
    }
    if (named < send->to_count)
        keep(station, &station->echoes, parts);
    if (send->slot == DETECTOR_SLOT && named == station->spec.member_count - 1) {
        buffer_clear(&station->beat);
        keep(station, &station->beat, parts);
    }
    if (count > 0)
        station->door.send(station->door.context, others, count, parts);
    station->counts.datagrams_sent += count;
}

void station_repeat_beat(struct lockstep_station *station)
{
    uint32_t others[LOCKSTEP_STATIONS_MAX];
    uint32_t count = station_ids(station, station_listed(station) & ~station->self, others);
    if (station->failure != NULL || station->beat.size == 0 || count == 0)
        return;
    const struct span parts[STATION_DATAGRAM_PARTS] = {buffer_span(&station->beat)};
    station->door.send(station->door.context, others, count, parts);
    station->counts.datagrams_sent += count;
}

/* It is a datagram for calls, to a group of calls that nobody has. */
void station_probe(struct lockstep_station *station, uint32_t node)
{
    uint8_t sealed[HEADER_SIZE];
    station_seal(station, CALLS_SLOT, 0, 0, span_of(NULL, 0), span_of(NULL, 0), sealed);
    station->door.send(station->door.context, &node, 1,
                       (struct span[STATION_DATAGRAM_PARTS]){span_of(sealed, sizeof sealed)});
    station->counts.datagrams_sent++;
}

/* ---- in ---- */

/* NULL and the header of a sound datagram; else the count of those that were refused for the same reason. */
static uint64_t *refusal(struct lockstep_station *station, struct span datagram, struct header *header)
{
    if (datagram.size < HEADER_SIZE)
        return &station->counts.refused_damaged;
    header_decode(datagram.data, header);
    struct span body = span_of(datagram.data + HEADER_SIZE, datagram.size - HEADER_SIZE);
    if (header->magic != HEADER_MAGIC || header->length != body.size ||
        header->crc != header_crc(0, datagram.data, body, span_of(NULL, 0)))
        return &station->counts.refused_damaged;
    if (header->kind != HEADER_MESSAGE || header->sequence != station->cluster_digest)
        return &station->counts.refused_strangers;
    if (header->version != HEADER_VERSION || header->synced != station->options_digest)
        return &station->counts.refused_unlike;
    if (spec_member_place(&station->spec, header->sender) < 0 || header->incarnation == 0)
        return &station->counts.refused_damaged;
    return NULL;
}

bool station_refuses(struct lockstep_station *station, struct span datagram)
{
    struct header header;
    uint64_t *refused = refusal(station, datagram, &header);
    if (refused != NULL)
        ++*refused;
    return refused != NULL;
}

/* Calls run procedures of the program, so their inputs wait in the backlog while that is away. */
static void receive_call_late(struct task *task)
{
    const struct header *header = task_data(task);
    if (!calls_receive(task->station, header, task->bytes + sizeof *header))
        task->station->counts.refused_damaged++;
}

static bool receive_call(struct lockstep_station *station, const struct header *header, const uint8_t *body)
{
    static const struct task_kind late_call = {.end = receive_call_late};
    if (station->backlog.slow == NULL)
        return calls_receive(station, header, body);
    if (backlog_is_full(&station->backlog))
        return true; /* it is lost, as any datagram may be */
    struct task *task = task_make(station, NULL, &late_call, sizeof *header + header->length);
    if (task != NULL) {
        memcpy(task->bytes, header, sizeof *header);
        memcpy(task->bytes + sizeof *header, body, header->length);
        backlog_add(task);
    }
    return true;
}

static bool step_message(struct lockstep_station *station, const struct header *header, const uint8_t *body)
{
    if (header->slot == CALLS_SLOT)
        return receive_call(station, header, body);
    if (backlog_is_full(&station->backlog) &&
        synchrony_can_do_without(station->runner.core, header->slot, header->type))
        return true;
    _Alignas(max_align_t) uint8_t decoded[MESSAGE_STRUCT_SIZE_MAX];
    const struct message_type *type = protocol_message(&station->protocol, header->slot, header->type);
    if (type == NULL || !message_decode(type, span_of(body, header->length), decoded))
        return false;
    struct event event = {
        .kind = EVENT_MESSAGE,
        .message = {.from = {.node = header->sender},
                    .incarnation = header->incarnation,
                    .slot = header->slot,
                    .type = header->type,
                    .body = decoded},
    };
    if (header->position == 0 || header->position == station->incarnation)
        station_step(station, &event);
    return true;
}

uint32_t station_receive(struct lockstep_station *station, struct span datagram, int64_t now_ns)
{
    station_begin_input(station, now_ns);
    struct header header;
    uint64_t *refused = refusal(station, datagram, &header);
    if (refused == NULL && header.sender == station->spec.self)
        return 0;
    if (refused == NULL && station->census != NULL && header.slot == CENSUS_SLOT) {
        refused = census_receive(station, &header, span_of(datagram.data + HEADER_SIZE, header.length));
        ++*(refused != NULL ? refused : &station->counts.datagrams_received);
        return refused != NULL ? 0 : header.sender;
    }
    if (refused == NULL && (header.group != census_stamp(station) || !census_connects(station, header.sender)))
        return STATION_IGNORED;
    if (refused == NULL && !step_message(station, &header, datagram.data + HEADER_SIZE))
        refused = &station->counts.refused_damaged;
    if (refused != NULL) {
        (*refused)++;
        return 0;
    }
    station->counts.datagrams_received++;
    if (station->keepers.ended != 0)
        station->keepers.ended &= ~set_of((uint32_t)spec_member_place(&station->spec, header.sender));
    return header.sender;
}

void station_hear_echoes(struct lockstep_station *station)
{
    struct buffer heard = station->echoes;
    station->echoes = station->echoing;
    struct header header;
    for (size_t at = 0; station->failure == NULL && at < heard.size; at += HEADER_SIZE + header.length) {
        header_decode(heard.data + at, &header);
        step_message(station, &header, heard.data + at + HEADER_SIZE);
    }
    buffer_clear(&heard);
    station->echoing = heard;
}
