/* Recovery, first half: walking over all that can still be read, and telling what is there and what is lost.
 *
 * The rules are those that open wal.c. The walk knows at each place which sequence must come next. What is valid and
 * has it, is taken; what is valid and has a lower one is a remnant; a higher one proves a hole. The hole is damage if
 * anything valid from there on says that its lowest sequence was durable, or if a block there cannot be read; else the
 * log ends before it. The second half, which makes the files fit for going on, is wal_resume.c. */
#include "storage/wal_recover.h"

#include <stdio.h>

#include "base/array.h"
#include "base/compare.h"
#include "base/error.h"

/* ---- telling ---- */

static void gap_tell(struct wal_recovery *r, const struct wal_group *group, uint64_t position)
{
    struct wal_found gap = {.group = group->group, .position = position, .gap = true};
    r->found(r->context, &gap);
}

/* How many records behind the last one seen of the group are missing and may be its own. */
static uint64_t may_have_lost(const struct wal_recovery *r, const struct wal_group *group)
{
    uint64_t count = group->seen ? 0 : r->front_lost;
    for (size_t i = 0; i < r->loss_count; i++)
        if (!group->seen || r->losses[i].end > group->last_sequence)
            count += r->losses[i].count - r->losses[i].explained;
    return count;
}

/* Is anything missing behind the last record seen of the group, whoever's it may be? */
static bool loss_follows(const struct wal_recovery *r, const struct wal_group *group)
{
    return r->loss_count > 0 && r->losses[r->loss_count - 1].end > group->last_sequence;
}

/* The group lacks that many positions between its last record and this one. They explain a loss when all of them were
 * records, and are lost at the same place: both neighbours are of one life, since an opening may leave a distance
 * (ends_tell), and nothing in between was released. */
static void loss_explain(struct wal_recovery *r, const struct wal_group *group, const struct header *record,
                         uint64_t lacking)
{
    uint64_t first = group->last_sequence + 1, ignored;
    if (!group->seen || record->incarnation != group->last_incarnation ||
        wal_holes_outside(r->wal, first, record->sequence, &ignored) != record->sequence - first)
        return;
    struct wal_loss *only = NULL;
    for (size_t i = 0; i < r->loss_count; i++) {
        if (r->losses[i].end <= group->last_sequence)
            continue;
        if (only != NULL)
            return;
        only = &r->losses[i];
    }
    if (only != NULL && lacking <= only->count - only->explained)
        only->explained += lacking;
}

static void damage_say(struct wal_recovery *r, const char *format, size_t first, size_t second)
{
    const struct wal_file *list = r->files->list;
    (void)snprintf(r->wal->damage, sizeof r->wal->damage, format, list[first].number, list[second].number);
}

/* The first loss is the one that people are told of. `follows`: valid bytes do, in the file that is walked. */
static void damage_note(struct wal_recovery *r, bool follows)
{
    size_t end = follows ? r->place : r->files->count;
    if (r->wal->damage[0] != '\0')
        return;
    for (size_t i = r->ended ? r->end_place + 1 : 0; i < end; i++)
        if (r->files->list[i].head == WAL_FILE_BAD) {
            damage_say(r, "log-%010u is damaged", i, i);
            return;
        }
    if (!r->ended)
        damage_say(r, "the beginning of log-%010u is damaged", r->place, r->place);
    else if (!follows)
        damage_say(r, "the end of log-%010u is damaged, or a file behind it is gone", r->end_place, r->end_place);
    else if (r->place == r->end_place)
        damage_say(r, "log-%010u is damaged in its middle", r->place, r->place);
    else
        damage_say(r, "what was between log-%010u and log-%010u is damaged or gone", r->end_place, r->place);
}

static int loss_add(struct wal_recovery *r, uint64_t end, uint64_t count)
{
    if (!array_reserve(r->wal->heap, &r->losses, &r->loss_size, r->loss_count + 1))
        return ERROR_NO_MEMORY;
    r->losses[r->loss_count++] = (struct wal_loss){.end = end, .count = count};
    r->lost += count;
    r->hole_segment = wal_current(r->wal)->number;
    return OK;
}

/* Notes that the group's `count` positions before `end` are lost, as far as the index keeps such. When they do not
 * follow what it holds, it begins anew with them. */
static bool lost_push(struct wal_recovery *r, struct wal_group *group, uint64_t end, uint64_t count)
{
    count = smaller(count, WAL_LOST_MAX);
    if (group->next != end - count) {
        wal_index_release(r->wal, group, group->next);
        group->first = group->next = end - count;
    }
    struct wal_segment *pinned = count == 0 ? NULL : wal_segment_find(r->wal, r->hole_segment);
    for (uint64_t i = 0; i < count; i++) {
        if (pinned == NULL || !wal_index_reserve(r->wal, group))
            return false;
        wal_index_push(group, (struct wal_entry){.segment = pinned->number, .lost = 1});
        pinned->live++;
    }
    return true;
}

/* Brings the group to the position of a record of it that was found. To take a jump for a release drops the records
 * before it, which were told and may be needed. So across a loss it is a gap, even if others explain that loss: it may
 * be all that is left of several. */
static bool position_reach(struct wal_recovery *r, struct wal_group *group, const struct header *record)
{
    uint64_t position = record->position;
    if (group->seen && group->next == position)
        return true;
    uint64_t between = position - 1;
    if (group->seen)
        between = position > group->next ? position - group->next : 0;
    uint64_t missing = may_have_lost(r, group);
    if (between == 0 || (group->seen ? !loss_follows(r, group) : missing == 0))
        return lost_push(r, group, position, 0); /* what is missing was released */
    /* Behind what was seen all may be lost, also more than is missing here: of earlier losses ends_tell left
     * distances. */
    uint64_t count = group->seen || between <= missing + 1 ? between : missing;
    gap_tell(r, group, group->seen ? group->next : position - count);
    loss_explain(r, group, record, between);
    return lost_push(r, group, position, count);
}

static int record_take(struct wal_recovery *r, struct wal_segment *segment, const struct wal_item *item)
{
    struct wal_group *group = wal_group_get(r->wal, item->header.group);
    if (group == NULL || !position_reach(r, group, &item->header) || !wal_index_reserve(r->wal, group))
        return ERROR_NO_MEMORY;
    wal_index_push(group, (struct wal_entry){.segment = segment->number,
                                             .place = (uint32_t)(item->offset / 8),
                                             .size = item->header.length,
                                             .type = item->header.type,
                                             .slot = item->header.slot});
    segment->live++;
    group->seen = true;
    group->last_sequence = item->header.sequence;
    group->last_incarnation = item->header.incarnation;
    struct wal_found found = {.group = item->header.group,
                              .slot = item->header.slot,
                              .type = item->header.type,
                              .position = item->header.position,
                              .body = item->body};
    r->found(r->context, &found);
    return OK;
}

/* What was lost at the end of a group's records has no neighbour behind it: every group that may be concerned is told
 * so, and its next position lies behind all that it may have lost. It lies one further, so that the distance is more
 * than is missing, and even by its size no proof that this group, and no other, lost so many. */
static int ends_tell(struct wal_recovery *r)
{
    for (size_t i = 0; i < r->wal->group_count; i++) {
        struct wal_group *group = r->wal->groups[i];
        uint64_t missing = may_have_lost(r, group);
        if (missing > 0) {
            gap_tell(r, group, group->next);
            if (!lost_push(r, group, group->next + missing + 1, missing + 1))
                return ERROR_NO_MEMORY;
        }
        group->stored = group->next - 1;
    }
    return OK;
}

/* ---- judging ---- */

/* An own head is an item too: nothing but a sequence and what was durable. */
static struct wal_item head_item(const struct wal_file *file)
{
    struct wal_item item = {.end = WAL_BLOCK_SIZE};
    item.header.sequence = file->first_sequence;
    item.header.synced = file->synced;
    return item;
}

static uint64_t synced_in(const struct wal_view *view, uint64_t offset, uint64_t synced, uint64_t enough)
{
    struct wal_item item;
    while (synced < enough && wal_item_next(view, &offset, &item))
        if (item.header.synced > synced)
            synced = item.header.synced;
    return synced;
}

/* The highest `synced` that anything valid from the item on carries; stops looking at `enough`. */
static int synced_ahead(struct wal_recovery *r, const struct wal_item *item, uint64_t enough, uint64_t *out)
{
    uint64_t synced = synced_in(&r->load.view, item->end, item->header.synced, enough);
    for (size_t i = r->place + 1; i < r->files->count && synced < enough; i++) {
        const struct wal_file *file = &r->files->list[i];
        if (file->head == WAL_FILE_OWN && file->synced > synced)
            synced = file->synced;
        struct wal_load load;
        int result = wal_load_file(r->wal, file, &load);
        if (result != OK)
            return result;
        synced = synced_in(&load.view, WAL_BLOCK_SIZE, synced, enough);
        wal_load_free(r->wal, &load);
    }
    *out = synced;
    return OK;
}

/* The item proves that the sequences before it are missing: damage, or the end of the log (r->cut)? */
static int hole_judge(struct wal_recovery *r, const struct wal_item *item)
{
    uint64_t first_lost = 0;
    uint64_t lost = wal_holes_outside(r->wal, r->expected, item->header.sequence, &first_lost);
    if (lost > 0 && !r->unreadable && first_lost >= r->wal->options.durable_end) {
        uint64_t synced;
        int result = synced_ahead(r, item, first_lost + 1, &synced);
        if (result != OK)
            return result;
        if (synced <= first_lost) {
            r->expected = first_lost;
            r->cut = true;
            return OK;
        }
    }
    r->expected = item->header.sequence;
    if (lost == 0)
        return OK;
    damage_note(r, true);
    return loss_add(r, r->expected, lost);
}

static struct wal_segment *segment_for(struct wal_recovery *r, size_t place)
{
    struct wal_file *file = &r->files->list[place];
    if (file->used)
        return wal_segment_find(r->wal, file->number);
    struct wal_segment *segment = wal_segment_add(r->wal, file->number, file->handle, file->size);
    if (segment == NULL)
        return NULL;
    file->used = file->adopted = true;
    segment->first_sequence = segment->end_sequence = segment->batch_sequence = r->expected;
    segment->begun = segment->end = file->size;
    segment->head_durable = file->head == WAL_FILE_OWN;
    return segment;
}

/* The first valid item: the log begins with it, unless something before it is damaged. */
static int front_judge(struct wal_recovery *r, const struct wal_item *item)
{
    r->expected = item->header.sequence;
    bool first_of_segment = item->offset == 0 || (item->offset == WAL_BLOCK_SIZE && !item->record);
    bool damaged = !first_of_segment;
    r->hole_segment = r->files->list[r->place].number;
    for (size_t i = 0; i < r->place; i++) {
        if (r->files->list[i].head != WAL_FILE_BAD)
            continue;
        if (segment_for(r, i) == NULL)
            return ERROR_NO_MEMORY;
        r->hole_segment = r->files->list[i].number;
        damaged = true;
    }
    if (damaged) {
        r->front_lost = r->expected; /* at most: much of that may have been released */
        damage_note(r, true);
    }
    return segment_for(r, r->place) == NULL ? ERROR_NO_MEMORY : OK;
}

static int item_take(struct wal_recovery *r, const struct wal_item *item)
{
    int result = OK;
    if (r->expected == 0)
        result = front_judge(r, item);
    else if (item->header.sequence < r->expected)
        return OK; /* a remnant */
    else if (item->header.sequence > r->expected)
        result = hole_judge(r, item);
    if (result != OK || r->cut)
        return result;

    struct wal_segment *segment = segment_for(r, r->place);
    if (segment == NULL)
        return ERROR_NO_MEMORY;
    if (item->header.synced > r->durable)
        r->durable = item->header.synced;
    if (item->header.incarnation > r->incarnation)
        r->incarnation = item->header.incarnation;
    if (item->record) {
        result = record_take(r, segment, item);
        r->expected++;
    }
    segment->end_sequence = r->expected;
    r->stalled = r->unreadable = r->spoilt = false;
    r->ended = true;
    r->end_place = r->place;
    r->end_offset = item->end;
    return result;
}

/* ---- walking ---- */

/* The next younger segment that has a head; NULL: there is none. */
static struct wal_file *file_following(const struct wal_recovery *r)
{
    for (size_t i = r->place + 1; i < r->files->count; i++)
        if (r->files->list[i].head == WAL_FILE_OWN)
            return &r->files->list[i];
    return NULL;
}

/* Sets file->life from its first mark, which is read only once. */
static int life_seek(struct wal_recovery *r, struct wal_file *file)
{
    if (file->life_sought)
        return OK;
    struct wal_file beginning = *file;
    struct wal_load load;
    struct wal_item mark;
    beginning.size = smaller(file->size, (uint64_t)2 * WAL_BLOCK_SIZE);
    int result = wal_load_file(r->wal, &beginning, &load);
    file->life = result == OK && wal_item_at(&load.view, WAL_BLOCK_SIZE, &mark) ? mark.header.incarnation : 0;
    file->life_sought = true;
    wal_load_free(r->wal, &load);
    return result;
}

/* A record that an opening could not read may be readable now. The life that began then has given its sequence to
 * another record, in the next block or in the following segment. */
static int replacement_find(struct wal_recovery *r, struct wal_file *following, const struct wal_item *record,
                            bool *replaced)
{
    bool overlaps = following != NULL && following->first_sequence <= record->header.sequence;
    int result = overlaps ? life_seek(r, following) : OK;
    *replaced = (overlaps && following->life > record->header.incarnation) || wal_view_replaces(&r->load.view, record);
    return result;
}

static bool begun_before(const struct wal_file *file, uint64_t life)
{
    return file->life != 0 && file->life < life;
}

/* Nothing more is in this file when the following one begins with what comes next. But a file that an opening has cut
 * off may come back under its old name, as from one side of a mirror: then a later life goes on in the next block. */
static int end_find(struct wal_recovery *r, struct wal_file *following, uint64_t offset, bool *ends)
{
    struct wal_item mark;
    *ends = following != NULL && following->first_sequence == r->expected;
    if (!*ends || !wal_item_at(&r->load.view, wal_round_up(offset, WAL_BLOCK_SIZE), &mark) || mark.record ||
        mark.header.sequence != r->expected)
        return OK;
    int result = life_seek(r, following);
    *ends = !begun_before(following, mark.header.incarnation);
    return result;
}

/* Nor does a file that has come back prove a hole, when a later life goes on with what comes next in a younger one. */
static int staleness_find(struct wal_recovery *r, struct wal_file *file, bool *stale)
{
    int result = OK;
    *stale = false;
    if (r->expected == 0 || file->first_sequence <= r->expected)
        return OK;
    for (size_t i = r->place + 1; result == OK && !*stale && i < r->files->count; i++) {
        struct wal_file *younger = &r->files->list[i];
        if (younger->head != WAL_FILE_OWN || younger->first_sequence != r->expected)
            continue;
        result = life_seek(r, file);
        if (result == OK)
            result = life_seek(r, younger);
        *stale = begun_before(file, younger->life);
    }
    return result;
}

/* What was written in a life before that of what precedes it: the rest of a block that an older life's write was to
 * fill, and that a younger life's torn write did not reach. The older write had been cut already. */
static bool of_an_older_life(const struct wal_recovery *r, const struct wal_item *item)
{
    return item->header.incarnation < r->incarnation;
}

/* Nothing valid follows. Was there something? */
static void look_at_end(struct wal_recovery *r, const struct wal_view *view, uint64_t offset)
{
    const struct wal_next next = {.sequence = r->expected, .incarnation = r->incarnation};
    bool spoilt = r->ended && wal_view_spoilt(view, offset, &next);
    if (wal_view_unreadable(view, offset) || (spoilt && r->wal->options.same_boot))
        r->unreadable = true;
    /* A record of several blocks that is not whole may have been cut between them, or damaged. */
    r->spoilt = r->spoilt || spoilt || (r->ended && wal_view_begins(view, offset, &next));
}

static int file_walk(struct wal_recovery *r)
{
    struct wal_file *file = &r->files->list[r->place];
    struct wal_file *following = file_following(r);
    const struct wal_view *view = &r->load.view;
    struct wal_item item;
    int result = OK;
    file->walked = true;
    file->remnants = view->bad != NULL;
    if (file->head == WAL_FILE_OWN) {
        bool stale;
        result = staleness_find(r, file, &stale);
        if (result != OK || stale)
            return result;
        item = head_item(file);
        result = item_take(r, &item);
    }
    if (r->ended && r->place == r->end_place + 1)
        r->stalled = false; /* the log may go on at the beginning of the file after its end: look there too */
    uint64_t offset = WAL_BLOCK_SIZE;
    while (result == OK && !r->cut && offset < view->size) {
        bool valid = wal_item_at(view, offset, &item), replaced = false;
        file->remnants = file->remnants || valid;
        if (valid && item.record)
            result = replacement_find(r, following, &item, &replaced);
        if (result != OK)
            break;
        if (valid && !replaced && !of_an_older_life(r, &item)) {
            result = item_take(r, &item);
            offset = item.end;
            continue;
        }
        bool ends;
        result = end_find(r, following, offset, &ends);
        if (result != OK || ends)
            break;
        if (!r->stalled)
            look_at_end(r, view, offset);
        r->stalled = true;
        offset = (offset / WAL_BLOCK_SIZE + 1) * WAL_BLOCK_SIZE;
    }
    return result;
}

/* The bytes of the file in which the log ends are kept: they are the current segment's image. */
static void load_leave(struct wal_recovery *r)
{
    if (r->ended && r->end_place == r->place) {
        wal_load_free(r->wal, &r->end_load);
        r->end_load = r->load;
    } else {
        wal_load_free(r->wal, &r->load);
    }
    r->load = (struct wal_load){0};
}

/* The log's end itself cannot be read: what was there is lost, nobody knows how much. */
static int end_unreadable(struct wal_recovery *r)
{
    if (r->cut || !r->unreadable || !r->ended)
        return OK;
    uint64_t left = r->files->list[r->end_place].size - r->end_offset;
    uint64_t lost = 1 + smaller(left / WAL_BLOCK_SIZE, 1024);
    r->expected += lost;
    r->end_lost = true;
    damage_note(r, false);
    return loss_add(r, r->expected, lost);
}

/* The log ends, whole as it looks, before what is known to have been durable: a file behind it is gone, or all of it is
 * damaged. */
static int end_missing(struct wal_recovery *r)
{
    uint64_t durable = r->wal->options.durable_end;
    if (!r->ended || r->expected >= durable)
        return OK;
    uint64_t lost = durable - r->expected;
    r->expected = durable;
    r->end_lost = true;
    damage_note(r, false);
    return loss_add(r, durable, lost);
}

static enum wal_condition condition_of(const struct wal_recovery *r)
{
    if (r->lost > 0 || r->front_lost > 0)
        return WAL_DAMAGED;
    if (r->ended)
        return WAL_CLEAN;
    /* Since the first file gets its name only when its head is durable, files without any head were damaged. */
    return r->files->count == 0 ? WAL_NEW : WAL_DAMAGED;
}

/* Files are filled in order: behind the first one that has nothing of the log no other has. Only writes that were cut
 * could have left something there; wal_resume.c takes care of that. */
static size_t files_to_read(const struct wal_recovery *r)
{
    const struct wal_file *list = r->files->list;
    size_t count = r->files->count;
    while (count > 0 && list[count - 1].head != WAL_FILE_OWN && list[count - 1].head != WAL_FILE_BAD)
        count--;
    do
        count++;
    while (count < r->files->count && list[count - 1].remnants);
    return r->ended ? smaller(count, r->files->count) : r->files->count;
}

static void progress_tell(const struct wal_recovery *r, size_t count)
{
    uint64_t done = 0, total = 0;
    for (size_t i = 0; i < count; i++) {
        total += r->files->list[i].size;
        done += i < r->place ? r->files->list[i].size : 0;
    }
    if (r->wal->options.progress != NULL)
        r->wal->options.progress(r->context, done, total);
}

int wal_recover(struct wal *wal, struct wal_files *files, enum wal_condition *condition,
                void (*found)(void *context, const struct wal_found *found), void *context, char *why,
                size_t why_size)
{
    struct wal_recovery recovery = {.wal = wal, .files = files, .found = found, .context = context};
    struct wal_recovery *r = &recovery;
    int result = OK;
    for (; result == OK && !r->cut && r->place < files_to_read(r); r->place++) {
        progress_tell(r, files_to_read(r));
        result = wal_load_file(wal, &files->list[r->place], &r->load);
        if (result != OK)
            break;
        result = file_walk(r);
        load_leave(r);
    }
    if (result == OK)
        result = end_unreadable(r);
    if (result == OK)
        result = end_missing(r);
    if (result == OK)
        result = ends_tell(r);
    wal->next_sequence = r->expected > wal->options.durable_end ? r->expected : wal->options.durable_end;
    if (wal->next_sequence == 0)
        wal->next_sequence = 1;
    if (wal->options.incarnation <= r->incarnation)
        wal->options.incarnation = r->incarnation + 1;
    wal->counters.damaged_records = r->lost + (r->front_lost > 0);
    *condition = condition_of(r);
    wal->may_lack = *condition == WAL_DAMAGED;
    wal->torn = r->spoilt && !r->unreadable;
    if (wal->may_lack && wal->damage[0] == '\0')
        (void)snprintf(wal->damage, sizeof wal->damage,
                       "nothing of the log can be read: its files are damaged or gone");
    if (result == OK && wal->options.judge != NULL)
        result = wal->options.judge(context, wal, *condition);
    wal->scratch_segment = UINT32_MAX; /* what was read may be of the segment that is written from now on */
    if (result == OK)
        result = wal_resume(r);
    wal_load_free(wal, &r->end_load);
    heap_free(wal->heap, r->losses);
    if (result != OK && why_size > 0 && why[0] == '\0')
        (void)snprintf(why, why_size, "the log cannot be recovered: %s", error_text(result));
    return result;
}
