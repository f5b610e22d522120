/* A census in a message and on disk (census.h).
 *
 * The file is one frame of a journal, and is always written anew:
 *
 *   u32 format, u32 id, u64 digest of the cluster's name, u64 ceiling, u8 admitted, the own address, then a message
 *   with the own vote */
#include "base/error.h"
#include "base/hash.h"
#include "contract/text.h"
#include "lib/group/census.h"

enum {
    FORMAT = 1,
    ADDRESS_SIZE = sizeof(struct station_address),
    ENTRY_SIZE = 8 + ADDRESS_SIZE,
    MARK_SIZE = 4,
    MARKS_SIZE_MAX = LOCKSTEP_STATIONS_MAX * MARK_SIZE,
    ADDRESS_AT = 25,
    HEAD_SIZE = ADDRESS_AT + ADDRESS_SIZE,
    BALLOTS_A_WRITE = 1000,
};

/* `entries`: that of the change, then those of the listed stations, then `retired` up to its last mark. */
#define ENCODED_FIELDS(FIELD, S)                                                                                       \
    FIELD(S, U64, identity) FIELD(S, U64, origin) FIELD(S, U64, version) FIELD(S, U32, listed) FIELD(S, U32, voters)  \
    FIELD(S, U32, awaited) FIELD(S, U64, promised) FIELD(S, U64, accepted) FIELD(S, U8, step) FIELD(S, U8, place)     \
    FIELD(S, BYTES, entries)
MESSAGE_STRUCT(encoded, ENCODED_FIELDS)
static const struct field encoded_fields[] = {MESSAGE_FIELDS(encoded, ENCODED_FIELDS)};
static const struct message_type encoded_type = MESSAGE_TYPE("CENSUS", encoded, encoded_fields);

/* ---- messages ---- */

static uint8_t *put_entry(uint8_t *out, const struct census_entry *entry)
{
    store_u64(out, entry->identity);
    memcpy(out + 8, entry->address.bytes, ADDRESS_SIZE);
    return out + ENTRY_SIZE;
}

static const uint8_t *get_entry(const uint8_t *in, struct census_entry *out)
{
    out->identity = load_u64(in);
    memcpy(out->address.bytes, in + 8, ADDRESS_SIZE);
    return in + ENTRY_SIZE;
}

struct span census_encode(const struct census_message *message, uint8_t out[CENSUS_MESSAGE_SIZE_MAX])
{
    const struct census_list *list = &message->list;
    const struct census_vote *vote = &message->vote;
    uint8_t entries[(1 + LOCKSTEP_STATIONS_MAX) * ENTRY_SIZE + MARKS_SIZE_MAX];
    uint8_t *end = put_entry(entries, &vote->change.entry);
    for (uint32_t rest = list->listed; rest != 0; rest &= rest - 1)
        end = put_entry(end, &list->entries[set_first(rest)]);
    uint32_t marks = LOCKSTEP_STATIONS_MAX;
    while (marks > 0 && list->retired[marks - 1] == 0)
        marks--;
    for (uint32_t place = 0; place < marks; place++, end += MARK_SIZE)
        store_u32(end, list->retired[place]);
    const struct encoded encoded = {.identity = message->identity,
                                    .origin = list->origin,
                                    .version = list->version,
                                    .listed = list->listed,
                                    .voters = list->voters,
                                    .awaited = list->awaited,
                                    .promised = vote->promised,
                                    .accepted = vote->accepted,
                                    .step = (uint8_t)vote->change.step,
                                    .place = (uint8_t)vote->change.place,
                                    .entries = span_of(entries, (size_t)(end - entries))};
    struct span tail;
    size_t size = message_encode(&encoded_type, &encoded, out, &tail);
    memcpy(out + size, tail.data, tail.size);
    return span_of(out, size + tail.size);
}

bool census_decode(struct span bytes, struct census_message *out)
{
    struct encoded in;
    if (!message_decode(&encoded_type, bytes, &in) || in.step > CENSUS_REMOVE || in.place >= LOCKSTEP_STATIONS_MAX ||
        (in.voters & ~in.listed) != 0 || (in.version == 0 ? in.listed != 0 : in.voters == 0) ||
        (in.awaited & ~(in.version == 1 ? in.listed : 0)) != 0 || in.version > INT64_MAX || in.promised > INT64_MAX)
        return false;
    size_t marks_at = (size_t)(1 + __builtin_popcount(in.listed)) * ENTRY_SIZE;
    if (in.entries.size < marks_at || in.entries.size > marks_at + MARKS_SIZE_MAX ||
        (in.entries.size - marks_at) % MARK_SIZE != 0)
        return false;
    *out = (struct census_message){
        .identity = in.identity,
        .list = {.origin = in.origin,
                 .version = in.version,
                 .listed = in.listed,
                 .voters = in.voters,
                 .awaited = in.awaited},
        .vote = {in.promised, in.accepted, {.step = (enum census_step)in.step, .place = in.place}},
    };
    const uint8_t *at = get_entry(in.entries.data, &out->vote.change.entry);
    for (uint32_t rest = in.listed; rest != 0; rest &= rest - 1)
        at = get_entry(at, &out->list.entries[set_first(rest)]);
    for (size_t place = 0; place < (in.entries.size - marks_at) / MARK_SIZE; place++)
        out->list.retired[place] = load_u32(at + place * MARK_SIZE);
    return true;
}

/* ---- writing ---- */

static int write_file(struct lockstep_station *station)
{
    const struct census *self = station->census;
    uint8_t bytes[JOURNAL_HEAD_SIZE + HEAD_SIZE + CENSUS_MESSAGE_SIZE_MAX], *head = bytes + JOURNAL_HEAD_SIZE;
    store_u32(head, FORMAT);
    store_u32(head + 4, station->spec.self);
    store_u64(head + 8, station->cluster_digest);
    store_u64(head + 16, self->ceiling);
    head[24] = self->admitted;
    memcpy(head + ADDRESS_AT, self->own.address.bytes, ADDRESS_SIZE);
    struct span body = census_encode(&(struct census_message){self->own.identity, self->list, self->vote},
                                     head + HEAD_SIZE);
    struct buffer frame = {.data = bytes, .size = JOURNAL_HEAD_SIZE + HEAD_SIZE + body.size};
    journal_seal(&frame);
    return station->door.journals->write(self->file, buffer_span(&frame), true);
}

bool census_store(struct lockstep_station *station)
{
    int error = station->failure == NULL ? write_file(station) : OK;
    if (error == ERROR_NO_SPACE)
        station_fail(station, "the disk with its options.data is full; make room, and start it again");
    else if (error != OK)
        station_fail(station, "its options.data cannot be written; see to the disk, and start it again");
    return station->failure == NULL;
}

void census_cover_ballot(struct lockstep_station *station)
{
    uint64_t ballot = synchrony_ballot(station->runner.core);
    if (ballot <= station->census->ceiling)
        return;
    station->census->ceiling = (ballot / BALLOTS_A_WRITE + 1) * BALLOTS_A_WRITE;
    census_store(station);
}

/* ---- opening ---- */

static int refuse(struct census *self, int error, const char *data, const char *rest)
{
    struct text why = text_begin(self->why, sizeof self->why);
    text_add(&why, "options.data '");
    text_add(&why, data);
    text_add(&why, "' ");
    text_add(&why, rest);
    return error;
}

static int read_file(struct lockstep_station *station, const char *data, struct span bytes)
{
    struct census *self = station->census;
    struct span body;
    struct census_message message;
    const uint8_t *head = journal_next(&bytes, &body) ? span_take(&body, HEAD_SIZE) : NULL;
    if (head != NULL && load_u32(head) != FORMAT)
        return refuse(self, ERROR_VERSION, data, "was written by a later release; use that one");
    if (head == NULL || !census_decode(body, &message))
        return refuse(self, ERROR_CORRUPT, data,
                      "is damaged; remove this station from the set, and let it join with an empty directory");
    if (load_u32(head + 4) != station->spec.self)
        return refuse(self, ERROR_WRONG_NODE, data, "belongs to a station with another id; give each its own");
    if (load_u64(head + 8) != station->cluster_digest)
        return refuse(self, ERROR_WRONG_CLUSTER, data, "belongs to a station with another cluster_name");
    if (memcmp(head + ADDRESS_AT, self->own.address.bytes, ADDRESS_SIZE) != 0)
        return refuse(self, ERROR_INVALID, data,
                      "belongs to a station at another address than options.peers gives this one; to move a station, "
                      "remove it from the set, and let it join with an empty directory");
    uint32_t known = census_founder_at(&message.list, set_first(station->self));
    if (census_is_founder(message.identity) && known != 0 && known != census_mark(message.identity))
        return refuse(self, ERROR_INVALID, data,
                      "is not the directory with which this station founded the set; " CENSUS_EMPTIED_ADVICE);
    self->ceiling = load_u64(head + 16);
    self->own.identity = message.identity;
    if (message.list.version == 0 || station_breaks(station, STATION_CENSUS_FORGOTTEN))
        return OK;
    self->admitted = head[24] != 0;
    self->list = message.list;
    self->vote = message.vote;
    return OK;
}

static void found(struct lockstep_station *station)
{
    struct census *self = station->census;
    self->list = self->given;
    self->list.origin = hash_mix(station->cluster_digest, self->given.listed);
    self->list.version = 1;
    self->list.entries[set_first(station->self)] = self->own;
    self->list.voters = self->given.listed;
    self->list.awaited = self->given.listed != station->self ? self->given.listed : 0;
    self->admitted = true;
}

static int load(struct lockstep_station *station, const struct station_options *options, struct buffer *bytes)
{
    struct census *self = station->census;
    if (options->data[0] == '\0' || station->door.journals == NULL)
        return refuse(self, ERROR_INVALID, options->data, "names no directory that this station can use");
    int error = station->door.journals->open(station->door.context, options->data, "stations", bytes, &self->file,
                                             self->why, sizeof self->why);
    if (error != OK || (bytes->size > 0 && (error = read_file(station, options->data, buffer_span(bytes))) != OK))
        return error;
    if (self->list.version == 0 && census_is_founder(self->own.identity)) /* whatever the options say now */
        found(station);
    if (self->list.version == 0 && self->given.listed == station->self)
        return refuse(self, ERROR_INVALID, options->data,
                      "knows no set yet, so options.peers must name a running station to join, beside this one");
    error = write_file(station);
    return error == OK ? OK : refuse(self, error, options->data, "cannot be written; see to the disk");
}

int census_open(struct lockstep_station *station, const struct station_options *options, const char **why)
{
    struct census *self = heap_alloc_zero(station->heap, sizeof *self);
    if (self == NULL)
        return ERROR_NO_MEMORY;
    station->census = self;
    self->changed = options->changed;
    self->changed_context = options->changed_context;
    uint64_t random = hash_mix(options->seed, options->incarnation);
    self->own.identity = options->joins ? random | 1 : (random | 1) << 1;
    for (uint32_t i = 0; i < options->node_count; i++) {
        self->given.listed |= set_of(options->nodes[i] - 1);
        self->given.entries[options->nodes[i] - 1].address = options->addresses[i];
    }
    self->own.address = self->given.entries[options->self - 1].address;
    struct buffer bytes;
    buffer_init(&bytes, station->heap);
    int error = load(station, options, &bytes);
    buffer_free(&bytes);
    if (error != OK) {
        *why = self->why;
        census_close(station);
    }
    return error;
}

void census_close(struct lockstep_station *station)
{
    if (station->census == NULL || station->census->file == NULL)
        return;
    station->door.journals->close(station->census->file);
    station->census->file = NULL;
}
