/* Finding the last round that is whole in some copy of each group (site_point.h). */
#include "tools/rebuild/sources/site_point.h"

#include <errno.h>
#include <stdlib.h>

#include "base/array.h"
#include "base/crc32c.h"
#include "base/time.h"
#include "node/backup/standby_point.h"

enum { BEHIND_S = 5 };

struct stored_record {
    enum archive_kind kind;
    uint32_t group;
    uint64_t offset; /* of its body in the scratch file */
    size_t size;
};

struct need {
    uint32_t group;
    bool is_absent;
};

struct whole_round {
    uint64_t round;
    uint32_t first_need, need_count; /* in the first group: the other groups of that round, in site_copies.needs */
};

/* One group, from a node's streams or from its file. */
struct stored_copy {
    uint32_t group, first_record, record_count;
    uint64_t index;
    int64_t time_ns;            /* of its last delivery; 0: it has none */
    struct whole_round *rounds; /* ascending */
    uint32_t round_count, round_capacity;
};

struct site_copies {
    struct record_source source;
    struct chapter chapter;
    uint32_t *chosen; /* the records of the chapter, but for its SAVED */
    uint32_t chosen_count, chosen_capacity;

    FILE *file;
    uint64_t file_size;
    struct buffer body;
    struct stored_record *records;
    uint32_t record_count, record_capacity;
    struct stored_copy *copies;
    uint32_t copy_count, copy_capacity;
    struct need *needs;
    uint32_t need_count, need_capacity;
    struct directory directory; /* the latest that a node has */
    bool takes_partial;
    uint64_t point_round; /* the latest that a node is known to have had as its point */
};

static void require_file(bool done)
{
    if (!done)
        moving_fail("cannot use a scratch file beside the new cluster: %s", strerror(errno));
}

/* ---- storing the copies ---- */

/* A copy is executed while it is stored, since only that shows which rounds are whole. */
struct execution {
    struct reviver reviver;
    struct whole_round open;
    /* From which `open` has its needs: the version of the directory plus one, and a digest of the absent shards. */
    uint64_t needs_version;
    uint32_t absent_digest;
};

static void note_needs(struct site_copies *site, struct execution *run, const struct revival_status *status)
{
    const struct directory *directory = status->directory;
    uint32_t digest = crc32c(0, status->absent.data, status->absent.size);
    if (run->needs_version == directory->version + 1 && run->absent_digest == digest)
        return;
    run->needs_version = directory->version + 1;
    run->absent_digest = digest;
    run->open.first_need = site->need_count;
    for (uint32_t i = 0; i < directory->count; i++) {
        const struct need need = {directory->groups[i].number,
                                  marker_lists(status->absent, directory->groups[i].number)};
        if (group_is_in_points(&directory->groups[i]))
            moving_require_memory(
                array_append(moving_heap(), &site->needs, &site->need_count, &site->need_capacity, need));
    }
    run->open.need_count = site->need_count - run->open.first_need;
}

/* While a round is open, the directory is that of its marker. */
static void note_marker(struct site_copies *site, struct execution *run, struct stored_copy *copy)
{
    const struct revival_status status = revival_status(run->reviver.revival);
    copy->index = status.index;
    if (status.marker.phase == MARKER_OPEN && !status.of_ancestor) {
        run->open.round = status.marker.round;
        if (copy->group == 0)
            note_needs(site, run, &status);
    } else if (run->open.round == status.marker.round && marker_is_whole(&status.marker)) {
        if (status.marker.index >= run->reviver.base_index)
            moving_require_memory(
                array_append(moving_heap(), &copy->rounds, &copy->round_count, &copy->round_capacity, run->open));
        run->open.round = 0;
    }
}

static void execute(struct site_copies *site, struct execution *run, enum archive_kind kind, struct span body)
{
    struct stored_copy *copy = &site->copies[site->copy_count - 1];
    struct stream_delivery delivery;
    copy->record_count++;
    if (kind == ARCHIVE_STATE)
        reviver_take(&run->reviver, kind, body);
    while (kind == ARCHIVE_DELIVERIES && stream_next(&body, &delivery)) {
        if (copy->time_ns == 0) /* the checkpoint may lie right behind a marker */
            note_marker(site, run, copy);
        reviver_apply(&run->reviver, &delivery);
        copy->time_ns = delivery.time_ns;
        note_marker(site, run, copy);
    }
}

static void begin_copy(struct site_copies *site, struct execution *run, struct span body)
{
    reviver_take(&run->reviver, ARCHIVE_GROUP, body);
    *run = (struct execution){.reviver = run->reviver};
    const struct stored_copy copy = {revival_status(run->reviver.revival).origin->group, site->record_count,
                                     .index = run->reviver.base_index};
    moving_require_memory(array_append(moving_heap(), &site->copies, &site->copy_count, &site->copy_capacity, copy));
}

static void store_chapter(struct site_copies *site, struct chapter *chapter)
{
    struct execution run = {0};
    struct archive_record record;
    for (struct record_cursor at = chapter->begin, next = at; chapter_next(chapter, &next, &record); at = next) {
        struct span body = chapter->source->body(chapter->source, at);
        if (record.kind == ARCHIVE_GROUP)
            begin_copy(site, &run, body);
        if (run.reviver.revival == NULL)
            continue;
        const struct stored_record stored = {record.kind, record.group, site->file_size, body.size};
        moving_require_memory(
            array_append(moving_heap(), &site->records, &site->record_count, &site->record_capacity, stored));
        require_file(fwrite(body.data, 1, body.size, site->file) == body.size);
        site->file_size += body.size;
        execute(site, &run, record.kind, body);
    }
    revival_free(run.reviver.revival);
    copy_chapter_free(chapter);
}

void site_copies_add(struct site_copies *site, struct node *node)
{
    require_file(fseeko(site->file, 0, SEEK_END) == 0);
    store_chapter(site, copy_chapter_of(node, false));
    store_chapter(site, copy_chapter_of(node, true));
    require_file(fflush(site->file) == 0);
    if (node_point_round(node) > site->point_round)
        site->point_round = node_point_round(node);
    if (node_directory(node)->version > site->directory.version)
        moving_require_memory(directory_copy(&site->directory, node_directory(node)));
}

/* ---- some of the copies as a chapter ---- */

static struct archive_record head_at(struct record_source *source, struct record_cursor cursor)
{
    const struct site_copies *site = (struct site_copies *)source;
    if (cursor.number == site->chosen_count)
        return (struct archive_record){ARCHIVE_SAVED, 0, {.size = 8}};
    const struct stored_record *record = &site->records[site->chosen[cursor.number]];
    return (struct archive_record){record->kind, record->group, {.size = record->size}};
}

static struct span body_at(struct record_source *source, struct record_cursor cursor)
{
    struct site_copies *site = (struct site_copies *)source;
    size_t size = head_at(source, cursor).body.size;
    buffer_clear(&site->body);
    uint8_t *bytes = buffer_grow(&site->body, size);
    if (bytes == NULL)
        moving_require_memory(false);
    else if (cursor.number == site->chosen_count)
        store_u64(bytes, (uint64_t)site->chapter.saved_ns);
    else
        require_file(fseeko(site->file, (off_t)site->records[site->chosen[cursor.number]].offset, SEEK_SET) == 0 &&
                     fread(bytes, 1, size, site->file) == size);
    return buffer_span(&site->body);
}

static void choose_copy(struct site_copies *site, const struct stored_copy *copy)
{
    for (uint32_t place = copy->first_record; place < copy->first_record + copy->record_count; place++) {
        moving_require_memory(
            array_append(moving_heap(), &site->chosen, &site->chosen_count, &site->chosen_capacity, place));
        site->chapter.end += ARCHIVE_HEAD_SIZE + site->records[place].size;
    }
    if (copy->time_ns > site->chapter.saved_ns)
        site->chapter.saved_ns = copy->time_ns;
}

static void begin_chapter(struct site_copies *site, const struct stored_copy *first)
{
    site->chosen_count = 0;
    site->chapter = (struct chapter){.source = &site->source, .end = ARCHIVE_HEAD_SIZE + 8};
    choose_copy(site, first);
}

struct site_copies *site_copies_create(FILE *scratch)
{
    struct site_copies *site = heap_alloc(moving_heap(), sizeof *site);
    require_file(scratch != NULL);
    moving_require_memory(site != NULL);
    /* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): without memory, that call has ended the program */
    *site = (struct site_copies){{head_at, body_at}, .file = scratch, .body.heap = moving_heap()};
    directory_init(&site->directory, moving_heap());
    return site;
}

void site_copies_free(struct site_copies *site)
{
    (void)fclose(site->file);
    for (uint32_t i = 0; i < site->copy_count; i++)
        heap_free(moving_heap(), site->copies[i].rounds);
    heap_free(moving_heap(), site->copies);
    heap_free(moving_heap(), site->records);
    heap_free(moving_heap(), site->needs);
    heap_free(moving_heap(), site->chosen);
    buffer_free(&site->body);
    directory_free(&site->directory);
    heap_free(moving_heap(), site);
}

/* ---- the point ---- */

static int compare_rounds(const void *left, const void *right)
{
    const struct whole_round *one = left, *other = right;
    return (one->round > other->round) - (one->round < other->round);
}

/* NULL: that round is whole in no copy of the group. */
static const struct stored_copy *copy_with(const struct site_copies *site, uint32_t group,
                                           const struct whole_round *round)
{
    for (const struct stored_copy *at = site->copies; at < site->copies + site->copy_count; at++)
        if (at->group == group && at->round_count > 0 &&
            bsearch(round, at->rounds, at->round_count, sizeof *round, compare_rounds) != NULL)
            return at;
    return NULL;
}

/* The copy that reaches furthest, among those that may begin before that round. NULL: the site has none. */
static const struct stored_copy *latest_copy(const struct site_copies *site, uint32_t group, uint64_t round)
{
    const struct stored_copy *best = NULL;
    for (const struct stored_copy *at = site->copies; at < site->copies + site->copy_count; at++)
        if (at->group == group && (at->round_count == 0 || at->rounds[0].round < round) &&
            (best == NULL || at->index > best->index || (at->index == best->index && at->time_ns > best->time_ns)))
            best = at;
    return best;
}

static bool is_covered(const struct site_copies *site, const struct whole_round *round)
{
    for (uint32_t i = 0; i < round->need_count; i++) {
        const struct need *need = &site->needs[round->first_need + i];
        if (need->is_absent ? !site->takes_partial : copy_with(site, need->group, round) == NULL)
            return false;
    }
    return true;
}

static void choose_copies(struct site_copies *site, const struct whole_round *round)
{
    begin_chapter(site, copy_with(site, 0, round));
    for (uint32_t i = 0; i < round->need_count; i++) {
        const struct need *need = &site->needs[round->first_need + i];
        const struct stored_copy *copy = need->is_absent ? latest_copy(site, need->group, round->round)
                                                         : copy_with(site, need->group, round);
        if (copy != NULL)
            choose_copy(site, copy);
    }
}

/* The latest round before `end` that is whole in some copy of each of its groups; NULL if there is none. */
static const struct whole_round *latest_covered(const struct site_copies *site, uint64_t end)
{
    const struct whole_round *best = NULL;
    for (const struct stored_copy *at = site->copies; at < site->copies + site->copy_count; at++)
        for (uint32_t i = at->round_count; at->group == 0 && i-- > 0;)
            if (at->rounds[i].round < end && (best == NULL || at->rounds[i].round > best->round) &&
                is_covered(site, &at->rounds[i]))
                best = &at->rounds[i];
    return best;
}

/* Where a shard's copies are missing, the first group's log may still reach back to before that shard was created. Only
 * a site that never had a later point may go back there. */
static bool survey_gives_point(struct site_copies *site, uint64_t round, struct chosen_point *out)
{
    *out = (struct chosen_point){.chapter = &site->chapter};
    (site->takes_partial ? survey_with_partial : survey_chapter)(&site->chapter, INT64_MAX, &out->survey);
    bool is_outdated = out->survey.precedes_group && site->point_round > out->survey.round;
    if (out->survey.last.count > 0 && out->survey.round >= round && !is_outdated)
        return true;
    survey_free(&out->survey);
    return false;
}

/* A round that is whole in all groups is still no point if it falls into the end of a split. */
bool site_point_find(struct site_copies *site, bool takes_partial, struct chosen_point *out)
{
    site->takes_partial = takes_partial;
    for (const struct whole_round *at = latest_covered(site, UINT64_MAX); at != NULL;
         at = latest_covered(site, at->round)) {
        choose_copies(site, at);
        if (survey_gives_point(site, at->round, out))
            return true;
    }
    /* The first group may have been alone until a moment ago. */
    for (const struct stored_copy *at = site->copies; at < site->copies + site->copy_count; at++) {
        if (at->group != 0 || at->time_ns == 0)
            continue;
        begin_chapter(site, at);
        if (survey_gives_point(site, 0, out))
            return true;
    }
    return false;
}

bool site_has_later_partial_point(struct site_copies *site)
{
    site->takes_partial = true;
    const struct whole_round *last = latest_covered(site, UINT64_MAX);
    site->takes_partial = false;
    return last != NULL && !is_covered(site, last);
}

void site_copies_lacks(const struct site_copies *site, void (*found)(const char *group, int64_t until_ns))
{
    const struct stored_copy *first = latest_copy(site, 0, UINT64_MAX);
    for (uint32_t i = 0; first != NULL && i < site->directory.count; i++) {
        const struct directory_group *group = &site->directory.groups[i];
        const struct stored_copy *copy = latest_copy(site, group->number, UINT64_MAX);
        if (group_is_in_points(group) &&
            (copy == NULL || (copy->time_ns != 0 && first->time_ns - copy->time_ns > BEHIND_S * NS_PER_S)))
            found(group->name, copy != NULL ? copy->time_ns : 0);
    }
}
