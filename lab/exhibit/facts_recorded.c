/* Facts in recordings (facts_recorded.h). */
#include "lab/exhibit/facts_recorded.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/crc32c.h"
#include "base/error.h"
#include "base/map.h"
#include "lab/replay/replay.h"
#include "lab/exhibit/facts_run.h"

struct stream {
    const struct trace_recording *recording;
    struct replay *replay;
    struct replay_moment moment; /* stepped, and not judged yet */
    uint64_t incarnation;
    uint32_t node;
    bool ended;
};

enum { INSTANCES_MAX = 64 };

/* One instance of it. */
struct group {
    struct group_spec spec; /* of the first member that was met */
    uint32_t members[RECORDING_MEMBERS_MAX];
    struct facts_run *run;
    struct world_watch watch;
    struct map contents[FACT_PLACES_MAX]; /* by place: from positions to checksums of bundles */
    uint64_t wrote;                       /* bits by place: had something on disk */
};

struct judging {
    struct heap *heap;
    struct stream streams[TRACE_RECORDINGS_MAX];
    struct group groups[INSTANCES_MAX];
    uint32_t stream_count, group_count;
    struct buffer record;
    char why[200];
};

static int refuse(struct judging *judging, const char *sentence)
{
    snprintf(judging->why, sizeof judging->why, "%s", sentence);
    return ERROR_INVALID;
}

/* ---- what records hold ---- */

static uint64_t content_at(void *contents, uint64_t position)
{
    return map_get(contents, position);
}

static bool note_record(struct map *contents, uint64_t position, const struct message_type *type, const void *body)
{
    struct span bundle = {0};
    if (type->field_count > 0 && type->fields[type->field_count - 1].kind == FIELD_BYTES)
        memcpy(&bundle, (const uint8_t *)body + type->fields[type->field_count - 1].offset, sizeof bundle);
    if (bundle.size == 0)
        return true;
    uint32_t *checksum = map_at(contents, position);
    if (checksum != NULL)
        *checksum = crc32c(0, bundle.data, bundle.size) % MAP_NONE;
    return checksum != NULL;
}

/* Those that a step restores or stores. False: no memory. */
static bool note_records(struct map *contents, struct buffer *record, const struct replay_moment *moment)
{
    const struct message_type *types = moment->spec->protocol->records.types;
    const struct event_restore *restore = &moment->event.restore;
    if (moment->event.kind == EVENT_RESTORE && restore->kind == RESTORE_RECORD)
        return note_record(contents, restore->position, &types[restore->type], restore->body);
    for (uint32_t i = 0; i < moment->effects->count; i++) {
        const struct effect_store *store = &moment->effects->list[i].store;
        alignas(16) uint8_t body[MESSAGE_STRUCT_SIZE_MAX];
        if (moment->effects->list[i].kind != EFFECT_STORE)
            continue;
        buffer_clear(record);
        if (!buffer_append(record, store->head.data, store->head.size) ||
            !buffer_append(record, store->tail.data, store->tail.size))
            return false;
        if (message_decode(&types[store->type], buffer_span(record), body) &&
            !note_record(contents, store->position, &types[store->type], body))
            return false;
    }
    return true;
}

/* ---- groups ---- */

/* NULL of a client, which states nothing. */
static const struct explore_property *property_of(const struct group_spec *spec)
{
    const struct exhibit *exhibit = exhibit_find(spec->protocol->name);
    return exhibit != NULL && spec_member_place(spec, spec->self) >= 0 ? exhibit->property : NULL;
}

static struct group *group_of(struct judging *judging, const struct group_spec *spec)
{
    for (uint32_t i = 0; i < judging->group_count; i++)
        if (judging->groups[i].spec.group == spec->group && judging->groups[i].spec.instance == spec->instance)
            return property_of(spec) != NULL ? &judging->groups[i] : NULL;
    return NULL;
}

static int join(struct judging *judging, const struct group_spec *spec)
{
    struct group *group = group_of(judging, spec);
    if (group != NULL) {
        bool same = group->spec.protocol == spec->protocol && group->spec.member_count == spec->member_count &&
                    memcmp(group->spec.members, spec->members, spec->member_count * sizeof *spec->members) == 0;
        return same ? OK : refuse(judging, "it is of another cluster: its group has other members or another protocol");
    }
    if (property_of(spec) == NULL)
        return OK;
    if (judging->group_count == INSTANCES_MAX)
        return refuse(judging, "at most 64 groups and their successors are judged at a time");
    group = &judging->groups[judging->group_count++];
    group->spec = *spec;
    group->spec.members = memcpy(group->members, spec->members, spec->member_count * sizeof *spec->members);
    group->run = facts_run_create(judging->heap, property_of(spec), spec->member_count);
    if (group->run == NULL)
        return ERROR_NO_MEMORY;
    group->watch = facts_run_begin(group->run);
    group->run->facts.sight = FACTS_RECORDED;
    for (uint32_t place = 0; place < spec->member_count; place++)
        map_init(&group->contents[place], judging->heap);
    return OK;
}

/* In whichever instance it was. */
static void stop(struct judging *judging, const struct group_spec *spec)
{
    for (struct group *group = judging->groups; group < judging->groups + judging->group_count; group++)
        if (group->spec.group == spec->group && spec_member_place(&group->spec, spec->self) >= 0)
            group->watch.stopped(group->run, (uint32_t)spec_member_place(&group->spec, spec->self));
}

static int judge(struct judging *judging, const struct replay_moment *moment, const char **broken)
{
    const struct group_spec *spec = moment->spec;
    int error = join(judging, spec);
    if (error != OK)
        return error;
    if (moment->renewed)
        stop(judging, spec);
    struct group *group = group_of(judging, spec);
    *broken = spec->protocol->check(moment->member);
    if (group == NULL || *broken != NULL)
        return OK;
    uint32_t place = (uint32_t)spec_member_place(spec, spec->self);
    struct explore_view *view = &group->run->members[place].view;
    if (view->self == NULL) {
        group->watch.started(group->run, place, spec, moment->member, NULL);
        map_clear(&group->contents[place]);
        view->context = &group->contents[place];
        view->content_at = content_at;
    }
    bool is_new = moment->event.kind == EVENT_START && moment->event.start.kind == START_FIRST && spec->instance == 0;
    if (is_new && (group->wrote >> place & 1) != 0)
        return refuse(judging, "it is of another cluster: its node begins a new group, and had one in an earlier "
                               "recording");
    if (!note_records(&group->contents[place], &judging->record, moment))
        return ERROR_NO_MEMORY;
    *broken = group->watch.stepped(group->run, place, &moment->event);
    if (*broken == NULL)
        *broken = group->run->later;
    group->wrote |= (uint64_t)(view->stored > 0) << place;
    return *broken == FACTS_FULL ? ERROR_NO_MEMORY : OK;
}

/* ---- streams ---- */

static void advance(struct judging *judging, struct stream *stream)
{
    stream->ended = replay_step(stream->replay, NULL, NULL, &stream->moment) != RECORDING_STEP;
    for (uint32_t i = 0; stream->ended && replay_group(stream->replay, i) != NULL; i++)
        stop(judging, replay_group(stream->replay, i));
}

static int open_stream(struct judging *judging, const struct trace_recording *recording)
{
    for (uint32_t i = 0; i < judging->stream_count; i++)
        if (span_equal(judging->streams[i].recording->bytes, recording->bytes))
            return OK; /* named twice, it is still one life */
    if (judging->stream_count == TRACE_RECORDINGS_MAX)
        return refuse(judging, "at most 64 recordings are judged at a time");
    struct stream *stream = &judging->streams[judging->stream_count++];
    stream->recording = recording;
    int error = replay_open(&stream->replay, recording->bytes, judging->heap, judging->why, sizeof judging->why);
    if (error != OK)
        return error;
    stream->node = replay_head(stream->replay)->node;
    stream->incarnation = replay_incarnation(stream->replay);
    advance(judging, stream);
    return OK;
}

static int by_life(const void *first, const void *second)
{
    const struct stream *a = first, *b = second;
    if (a->node != b->node)
        return a->node < b->node ? -1 : 1;
    return (a->incarnation > b->incarnation) - (a->incarnation < b->incarnation);
}

/* That with the earliest step; but a node's life ends before its next begins, whatever its clock did. */
static struct stream *choose(struct judging *judging)
{
    struct stream *best = NULL, *last = NULL;
    for (struct stream *each = judging->streams; each < judging->streams + judging->stream_count; each++) {
        if (each->ended || (last != NULL && last->node == each->node))
            continue;
        last = each;
        if (best == NULL || each->moment.event.wall_ns < best->moment.event.wall_ns)
            best = each;
    }
    return best;
}

static void count_facts(const struct facts *facts, struct recorded_verdict *out)
{
    out->facts += facts->count;
    for (uint32_t i = 0; i < facts->count; i++)
        out->shared += __builtin_popcountll(facts->list[i].places) > 1;
}

int facts_recorded(struct heap *heap, const struct trace_recording *recordings, uint32_t count,
                   struct recorded_verdict *out, char *why, size_t why_size)
{
    struct judging judging = {.heap = heap, .why = "there is not enough memory"};
    int error = OK;
    *out = (struct recorded_verdict){0};
    buffer_init(&judging.record, heap);
    for (uint32_t i = 0; i < count && error == OK; i++) {
        out->recording = recordings[i].name;
        error = open_stream(&judging, &recordings[i]);
    }
    qsort(judging.streams, judging.stream_count, sizeof *judging.streams, by_life);
    for (struct stream *stream; error == OK && out->broken == NULL && (stream = choose(&judging)) != NULL;) {
        out->recording = stream->recording->name;
        out->step = stream->moment.number;
        error = judge(&judging, &stream->moment, &out->broken);
        advance(&judging, stream);
    }
    for (uint32_t i = 0; i < judging.group_count && error == OK; i++)
        count_facts(&judging.groups[i].run->facts, out);
    if (error != OK)
        snprintf(why, why_size, "%s: %s", out->recording, judging.why);
    return error;
}
