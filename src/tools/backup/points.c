/* The points of a backup (points.h). */
#include "tools/backup/points.h"

#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

#include "base/array.h"
#include "base/panic.h"
#include "base/time.h"
#include "contract/level.h"
#include "node/backup/backup_rules.h"

/* A transaction that an absent shard lacks may have been decided so long before that shard's state ends. */
enum { HISTORY_MARGIN_S = 60 };

/* ---- one group's way through a chapter ---- */

struct reading {
    const struct chapter *chapter;
    struct record_cursor cursor;
    uint32_t group;
    struct reviver reviver;
    int64_t saved_ns; /* the first one */
    uint64_t told_ns;
};

static struct reading reading_of(const struct chapter *chapter, uint32_t group)
{
    return (struct reading){.chapter = chapter, .cursor = chapter->begin, .group = group, .told_ns = uv_hrtime()};
}

static void take_record(struct reading *reading, const struct archive_record *record)
{
    reviver_take(&reading->reviver, record->kind, record->body);
    if (record->kind == ARCHIVE_SAVED)
        reading->saved_ns = (int64_t)load_u64(record->body.data);
    if (reading->reviver.revival == NULL || uv_hrtime() - reading->told_ns < NS_PER_S)
        return;
    uint64_t begin = reading->chapter->begin.at;
    fprintf(stderr, "group %s: at %" PRIu64 " of %" PRIu64 " MiB\n",
            revival_status(reading->reviver.revival).origin->name, (reading->cursor.at - begin) >> 20,
            (reading->chapter->end - begin) >> 20);
    reading->told_ns = uv_hrtime();
}

static bool is_wanted(const struct reading *reading, const struct archive_record *record)
{
    if (record->kind == ARCHIVE_SAVED)
        return reading->reviver.revival != NULL && reading->saved_ns == 0;
    return record->group == reading->group;
}

static bool next_delivery(struct reading *reading, struct stream_delivery *out)
{
    const struct chapter *chapter = reading->chapter;
    struct archive_record record;
    for (struct record_cursor at = reading->cursor;
         reading->reviver.deliveries.size == 0 && chapter_next(chapter, &reading->cursor, &record);
         at = reading->cursor) {
        if (!is_wanted(reading, &record))
            continue;
        record.body = chapter->source->body(chapter->source, at);
        take_record(reading, &record);
    }
    return stream_next(&reading->reviver.deliveries, out);
}

/* ---- candidates ---- */

/* A round of markers. Or a stretch, with its last point, in which the first group is alone, or in which the same groups
 * exist and have no markers. */
struct candidate {
    uint64_t round; /* of a stretch: the one before */
    bool alone, timed;
    uint64_t version; /* of the directory, in a timed stretch */
    uint32_t missing; /* groups in which it is not known to be whole */
    int64_t from_ns;
    struct point point;
};

struct candidates {
    struct candidate *list;
    uint32_t count, capacity;
    bool takes_partial;
    bool ignores_slots; /* MARKER_SLOTS_UNCHECKED */
};

static struct candidate *add_candidate(struct candidates *all, uint64_t round, int64_t time_ns, uint32_t others)
{
    struct candidate *new = array_push(moving_heap(), &all->list, &all->count, &all->capacity);
    moving_require_memory(new != NULL);
    *new = (struct candidate){.round = round, .from_ns = time_ns, .point = {time_ns, .count = 1}};
    new->point.groups = moving_allocate((1 + others) * sizeof *new->point.groups);
    return new;
}

static void list_groups(struct candidate *candidate, const struct directory *directory)
{
    candidate->point.groups[0].slots_end = point_slots_end(directory, 0);
    for (const struct directory_group *group = directory->groups;
         group != NULL && group < directory->groups + directory->count; group++)
        if (group_is_in_points(group))
            candidate->point.groups[candidate->point.count++] =
                (struct point_group){group->number, .slots_end = point_slots_end(directory, group->number)};
    candidate->missing = candidate->point.count;
}

/* A candidate that still waits for its absent shards never becomes a point, since the round is not whole in them. */
static void excuse_absent(struct candidate *candidate, const struct revival_status *status)
{
    struct point *point = &candidate->point;
    point->lacks = moving_allocate(status->absent.size / 4 * sizeof *point->lacks);
    for (struct point_group *group = point->groups + 1; group < point->groups + point->count; group++) {
        group->is_absent = marker_lists(status->absent, group->group);
        if (group->is_absent)
            point->lacks[point->lack_count++] = lack_of(status->directory, group->group);
    }
    candidate->missing -= point->lack_count;
}

/* Gives that state to the candidates from `*at` on that lack its group, and have begun before it was left. */
static void note_absent(struct candidates *all, uint32_t *at, const struct revival_status *status, int64_t left_ns)
{
    int64_t time_ns = status->time_ns != 0 ? status->time_ns : status->keyspace_ns;
    for (; *at < all->count && all->list[*at].from_ns < left_ns; ++*at) {
        struct point *point = &all->list[*at].point;
        if (point->lack_count == 0 || status->index == 0 || status->of_ancestor || time_ns > all->list[*at].from_ns)
            continue;
        for (uint32_t i = 0, lack = 0; i < point->count; lack += point->groups[i++].is_absent) {
            if (!point->groups[i].is_absent || point->groups[i].group != status->origin->group)
                continue;
            point->groups[i].index = status->index;
            point->lacks[lack].has_state = true;
            point->lacks[lack].since_ns = time_ns;
        }
    }
}

/* Begins and ends timed stretches by the first group's state. One that has not ended reaches up to `end_ns`. */
static void note_stretch(struct candidates *all, const struct revival_status *status, int64_t time_ns, int64_t end_ns)
{
    const struct directory *directory = status->directory;
    struct candidate *last = all->count > 0 ? &all->list[all->count - 1] : NULL;
    bool timed = status->level < LEVEL_OPERATED && directory_needs_markers(directory);
    if (last != NULL && last->timed && last->point.time_ns == end_ns) {
        if (timed && last->version == directory->version)
            return;
        last->point.time_ns = time_ns - 1;
    }
    if (!timed)
        return;
    last = add_candidate(all, 0, time_ns, directory->count);
    last->timed = true;
    last->version = directory->version;
    last->point.time_ns = end_ns;
    list_groups(last, directory);
    last->missing--; /* the first group */
}

/* A group's state at `index` holds from `time_ns` on. `first` says that the backup has no earlier one. */
static void note_timed(struct candidates *all, uint32_t group, uint64_t index, int64_t time_ns, bool first)
{
    for (struct candidate *stretch = all->list; stretch < all->list + all->count && stretch->round == 0; stretch++) {
        for (uint32_t i = 0; stretch->timed && time_ns <= stretch->point.time_ns && i < stretch->point.count; i++) {
            if (stretch->point.groups[i].group != group)
                continue;
            stretch->point.groups[i].index = index;
            stretch->missing -= first;
            if (first && time_ns > stretch->from_ns)
                stretch->from_ns = time_ns;
        }
    }
}

static void note_first(struct candidates *all, const struct revival_status *status, int64_t time_ns)
{
    const struct directory *directory = status->directory;
    struct candidate *last = all->count > 0 ? &all->list[all->count - 1] : NULL;
    bool open = status->marker.phase == MARKER_OPEN, alone = !open && !directory_needs_markers(directory);
    if (alone) {
        if (last == NULL || !last->alone)
            last = add_candidate(all, status->marker.round, time_ns, 0);
        last->alone = true;
        last->point.time_ns = time_ns;
        last->point.groups[0].index = status->index;
    } else if (open && (last == NULL || last->round != status->marker.round)) {
        last = add_candidate(all, status->marker.round, status->marker.time_ns, directory->count);
        list_groups(last, directory);
        if (all->takes_partial && status->absent.size >= 4)
            excuse_absent(last, status);
    }
}

/* Rounds ascend in every group, so `*at` only moves on. `slots_end` is that of the state at the marker. */
static void note_whole(struct candidates *all, uint32_t *at, uint32_t group, const struct marker *marker,
                       uint32_t slots_end)
{
    while (*at < all->count && all->list[*at].round < marker->round)
        ++*at;
    if (*at == all->count || all->list[*at].round != marker->round || all->list[*at].alone)
        return;
    struct candidate *candidate = &all->list[(*at)++];
    for (uint32_t i = 0; i < candidate->point.count; i++) {
        if (candidate->point.groups[i].group != group || candidate->point.groups[i].is_absent ||
            (!point_slots_agree(candidate->point.groups[i].slots_end, slots_end) && !all->ignores_slots))
            continue;
        candidate->point.groups[i].index = marker->index;
        candidate->missing--;
        if (marker->time_ns > candidate->point.time_ns)
            candidate->point.time_ns = marker->time_ns;
    }
}

/* A checkpoint bears no time; it was the state when the next delivery came, or when it was saved. */
static struct revival *survey_group(const struct chapter *chapter, uint32_t group, int64_t until_ns,
                                    struct candidates *all)
{
    struct reading reading = reading_of(chapter, group);
    struct stream_delivery delivery = {0};
    bool more = next_delivery(&reading, &delivery);
    struct revival_status status = revival_status(reading.reviver.revival);
    uint64_t base = status.index;
    uint32_t at = 0, absent_at = 0;
    int64_t time_ns = more && (reading.saved_ns == 0 || delivery.time_ns < reading.saved_ns) ? delivery.time_ns
                                                                                             : reading.saved_ns;
    int64_t end_ns = until_ns < chapter->saved_ns ? until_ns : chapter->saved_ns;
    for (;; more = next_delivery(&reading, &delivery)) {
        if (group == 0 && time_ns <= end_ns && time_ns > 0)
            note_stretch(all, &status, time_ns, end_ns);
        if (group == 0 && time_ns <= until_ns && time_ns > 0)
            note_first(all, &status, time_ns);
        note_timed(all, group, status.index, status.index > 0 ? time_ns : 0, group != 0 && status.index == base);
        if (group != 0)
            note_absent(all, &absent_at, &status, more ? delivery.time_ns : INT64_MAX);
        if (!more || (delivery.time_ns > until_ns && status.marker.phase != MARKER_OPEN))
            return reading.reviver.revival;
        const struct revival_status before = status;
        reviver_apply(&reading.reviver, &delivery);
        status = revival_status(reading.reviver.revival);
        time_ns = delivery.time_ns;
        if (marker_is_whole(&status.marker) && status.marker.index >= base && !before.of_ancestor)
            note_whole(all, &at, group, &status.marker, before.slots_end);
    }
}

/* ---- points ---- */

static bool lacks_the_same(const struct period *period, const struct point *point)
{
    bool same = period->lack_count == point->lack_count;
    for (uint32_t i = 0; same && i < point->lack_count; i++)
        same = period->lacks[i].group == point->lacks[i].group && period->lacks[i].since_ns == point->lacks[i].since_ns;
    return same;
}

/* For the survey's last point. */
static void add_period(struct survey *survey, int64_t from_ns, int64_t to_ns)
{
    struct period *before = survey->period_count > 0 ? &survey->periods[survey->period_count - 1] : NULL;
    struct period period = {from_ns, to_ns, .lack_count = survey->last.lack_count};
    if (before != NULL && before->to_ns >= from_ns && lacks_the_same(before, &survey->last)) {
        before->to_ns = to_ns;
        return;
    }
    if (before != NULL && before->to_ns >= from_ns)
        before->to_ns = from_ns - NS_PER_MS;
    if (period.lack_count > 0) {
        period.lacks = moving_allocate(period.lack_count * sizeof *period.lacks);
        memcpy(period.lacks, survey->last.lacks, period.lack_count * sizeof *period.lacks);
    }
    moving_require_memory(
        array_append(moving_heap(), &survey->periods, &survey->period_count, &survey->period_capacity, period));
}

/* Groups get ascending numbers. */
static uint32_t youngest_group(const struct point *point)
{
    uint32_t youngest = 0;
    for (uint32_t i = 0; i < point->count; i++)
        youngest = point->groups[i].group > youngest ? point->groups[i].group : youngest;
    return youngest;
}

/* A write is followed by a round (marker_interval_ns). So a point stands until the next one, whenever that is. */
static void choose(const struct candidates *all, int64_t saved_ns, int64_t until_ns, struct survey *out)
{
    for (uint32_t i = 0; i < all->count; i++) {
        const struct candidate *candidate = &all->list[i];
        if (candidate->point.groups[0].index > 0 && youngest_group(&candidate->point) > youngest_group(&out->last))
            out->precedes_group = true;
        if (candidate->missing > 0 || candidate->point.time_ns > until_ns ||
            candidate->point.time_ns < candidate->from_ns)
            continue;
        int64_t to_ns = i + 1 < all->count ? candidate[1].from_ns + POINT_STALE_MS_MAX * NS_PER_MS : saved_ns;
        to_ns = to_ns < saved_ns ? to_ns : saved_ns;
        out->last = candidate->point;
        out->round = candidate->round;
        out->precedes_group = false;
        add_period(out, candidate->alone || candidate->timed ? candidate->from_ns : out->last.time_ns,
                   to_ns > out->last.time_ns ? to_ns : out->last.time_ns);
    }
}

static void free_point(const struct point *point)
{
    heap_free(moving_heap(), point->groups);
    heap_free(moving_heap(), point->lacks);
}

static void find_points(const struct chapter *chapter, int64_t until_ns, bool takes_partial, struct survey *out)
{
    struct candidates all = {.takes_partial = takes_partial,
                             .ignores_slots = rules_include(chapter->rules_off, MARKER_SLOTS_UNCHECKED)};
    struct archive_record record;
    struct revival *revival = NULL;
    *out = (struct survey){0};
    for (struct record_cursor cursor = chapter->begin; chapter_next(chapter, &cursor, &record);) {
        if (record.kind != ARCHIVE_GROUP)
            continue;
        revival_free(revival);
        revival = survey_group(chapter, record.group, until_ns, &all);
    }
    choose(&all, chapter->saved_ns, until_ns, out);
    for (uint32_t i = 0; i < all.count; i++)
        if (all.list[i].point.groups != out->last.groups)
            free_point(&all.list[i].point);
    heap_free(moving_heap(), all.list);
    struct revival_status status = revival_status(revival);
    if (out->last.count > 0 && out->last.lack_count == 0 && status.origin->group == 0 &&
        status.index == out->last.groups[0].index)
        out->first = revival;
    else
        revival_free(revival);
}

void survey_chapter(const struct chapter *chapter, int64_t until_ns, struct survey *out)
{
    find_points(chapter, until_ns, false, out);
}

void survey_with_partial(const struct chapter *chapter, int64_t until_ns, struct survey *out)
{
    find_points(chapter, until_ns, true, out);
}

int64_t survey_last_time(const struct backup_reader *reader, int64_t before_ns)
{
    int64_t last_ns = 0;
    for (uint32_t i = reader->chapter_count; i-- > 0 && last_ns == 0;) {
        struct survey survey;
        if (reader->chapters[i].saved_ns >= before_ns)
            continue;
        survey_chapter(&reader->chapters[i], INT64_MAX, &survey);
        if (survey.period_count > 0)
            last_ns = survey.periods[survey.period_count - 1].to_ns;
        survey_free(&survey);
    }
    return last_ns;
}

void survey_free(struct survey *survey)
{
    revival_free(survey->first);
    free_point(&survey->last);
    for (uint32_t i = 0; i < survey->period_count; i++)
        heap_free(moving_heap(), survey->periods[i].lacks);
    heap_free(moving_heap(), survey->periods);
}

/* ---- states ---- */

/* Executes up to that index and time. From `history_ns` on it keeps a history, unless that is INT64_MAX. */
static struct revival *revive(const struct chapter *chapter, uint32_t group, uint64_t index, int64_t until_ns,
                              int64_t history_ns)
{
    struct reading reading = reading_of(chapter, group);
    struct stream_delivery delivery;
    for (;;) {
        bool more = next_delivery(&reading, &delivery) && delivery.index <= index && delivery.time_ns <= until_ns;
        if (history_ns != INT64_MAX && reading.reviver.revival != NULL && (!more || delivery.time_ns >= history_ns)) {
            revival_keep_history(reading.reviver.revival, moving_heap());
            history_ns = INT64_MAX;
        }
        if (!more)
            return reading.reviver.revival;
        reviver_apply(&reading.reviver, &delivery);
    }
}

static int64_t history_begin_ns(const struct point *point)
{
    int64_t begin_ns = point->time_ns;
    for (uint32_t i = 0; i < point->lack_count; i++)
        if (point->lacks[i].has_state && point->lacks[i].since_ns < begin_ns)
            begin_ns = point->lacks[i].since_ns;
    return begin_ns - HISTORY_MARGIN_S * NS_PER_S;
}

struct revival *survey_revive(const struct chapter *chapter, struct survey *survey, uint32_t place)
{
    invariant(place < survey->last.count, "the survey has a point with that group");
    struct point_group *wanted = &survey->last.groups[place];
    if (place == 0 && survey->first != NULL)
        return survey->first;
    if (wanted->is_absent && wanted->index == 0)
        return NULL;
    bool keeps_history = survey->last.lack_count > 0 && !wanted->was_revived;
    struct revival *revival = revive(chapter, wanted->group, wanted->index, INT64_MAX,
                                     keeps_history ? history_begin_ns(&survey->last) : INT64_MAX);
    wanted->was_revived = true;
    if (wanted->is_absent)
        revival_give_up_round(revival);
    return revival;
}

struct revival *chapters_revive(const struct chapter *chapters, uint32_t count, uint32_t group, int64_t until_ns)
{
    while (count-- > 0) {
        struct revival *revival = revive(&chapters[count], group, UINT64_MAX, until_ns, INT64_MAX);
        if (revival == NULL)
            continue;
        const struct revival_status status = revival_status(revival);
        if (status.index > 0 && !status.of_ancestor && (status.time_ns != 0 || status.keyspace_ns <= until_ns)) {
            revival_give_up_round(revival);
            return revival;
        }
        revival_free(revival);
    }
    return NULL;
}
