/* Filling a side from the current one while the node goes on writing (mirror.h).
 *
 * The side is emptied first. From then on it takes part in the node's operations as far as it has their files, and the
 * files that it lacks are copied one after the other, a piece at a time. So every file that it has is equal to the
 * current side's, except the one that is being copied; when it lacks none, it is current.
 *
 * A piece is read at once and written later. It waits while the node writes to that range, and it is copied again if
 * the node begins to do so meanwhile, because the older bytes may land last. */
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "storage/mirror/mirror_internal.h"

static bool is_filling(const struct mirror *mirror)
{
    return mirror->sides[mirror->fill.side].status.state == MIRROR_FILLING;
}

static struct disk *target_of(const struct mirror *mirror)
{
    return mirror->sides[mirror->fill.side].disk;
}

static struct disk *source_of(const struct mirror *mirror)
{
    return mirror->sides[1 - mirror->fill.side].disk;
}

static const char *name_of(const struct mirror *mirror)
{
    return mirror->fill.has_file ? mirror->files[mirror->fill.file].name : "";
}

bool mirror_fill_follows(const struct mirror *mirror, unsigned side)
{
    return mirror->sides[side].status.state == MIRROR_FILLING && mirror->fill.step != FILL_CLEAR;
}

void mirror_fill_notice(struct mirror *mirror, const struct mirror_operation *write)
{
    struct mirror_fill *fill = &mirror->fill;
    if (fill->busy && fill->step == FILL_COPY && write->offset < fill->offset + fill->size &&
        fill->offset < write->offset + write->size && strcmp(write->name, name_of(mirror)) == 0)
        fill->overtaken = mirror_keeps(mirror, SAFEGUARD_MIRROR_RECOPY);
}

void mirror_fill_end(struct mirror *mirror)
{
    if (mirror->fill.has_file)
        mirror->door.close(&mirror->door, mirror->fill.file);
    mirror->fill.has_file = false;
}

/* These return false, as a step does that cannot go on. */
static bool target_failed(struct mirror *mirror, const char *doing, const char *name, int error)
{
    (void)mirror_fail(mirror, mirror->fill.side, doing, name, error);
    return false;
}

static bool source_failed(struct mirror *mirror, const char *name, int error)
{
    char reason[MIRROR_REASON_SIZE];
    snprintf(reason, sizeof reason, "it cannot be filled, because the other side fails to give %s: %s", name,
             error_text(error));
    (void)mirror_lose(mirror, mirror->fill.side, reason);
    return false;
}

/* ---- the refill's own operations, one at a time ---- */

static bool operation_done(struct mirror *mirror, int status)
{
    struct mirror_fill *fill = &mirror->fill;
    fill->busy = false;
    if (!is_filling(mirror))
        return false;
    if (status != OK)
        return target_failed(mirror, fill->step == FILL_CLEAR ? "remove" : "write", name_of(mirror), status);
    if (fill->step == FILL_COPY && !fill->overtaken) {
        struct mirror_status *progress = &mirror->sides[fill->side].status;
        fill->offset += fill->size;
        progress->copied_bytes += fill->size;
        if (progress->total_bytes < progress->copied_bytes)
            progress->total_bytes = progress->copied_bytes;
    } else if (fill->step == FILL_SYNC) {
        mirror_fill_end(mirror);
        fill->step = FILL_CHOOSE;
    }
    return true;
}

static bool operation_begin(struct mirror *mirror, struct disk_request request)
{
    struct mirror_fill *fill = &mirror->fill;
    request.token = MIRROR_TOKEN_FILL;
    request.handle = fill->has_file ? mirror->files[fill->file].handles[fill->side] : 0;
    fill->busy = true;
    fill->overtaken = false;
    int result = target_of(mirror)->submit(target_of(mirror), &request);
    if (result != DISK_PENDING)
        return operation_done(mirror, result == DISK_DONE ? OK : result);
    mirror->sides[fill->side].pending++;
    return false;
}

/* ---- steps: each returns true if the next may follow at once ---- */

static void source_survey(struct mirror *mirror)
{
    struct mirror_names names;
    uint64_t total = 0, size;
    (void)mirror_names_read(source_of(mirror), mirror->heap, &names); /* choose_step reports a failure */
    for (uint32_t i = 0; i < names.count; i++)
        total += mirror_size_of(source_of(mirror), names.list[i], &size) == OK ? size : 0;
    mirror->sides[mirror->fill.side].status.total_bytes = total;
    for (uint32_t i = 0; i < mirror->file_count; i++)
        mirror->files[i].was_listed = mirror_names_have(&names, mirror->files[i].name);
    heap_free(mirror->heap, names.list);
}

static bool clear_step(struct mirror *mirror)
{
    struct mirror_names names;
    int result = mirror_names_read(target_of(mirror), mirror->heap, &names);
    bool more = true;
    if (result != OK) {
        more = target_failed(mirror, "list", "its files", result);
    } else if (names.count > 0) {
        more = operation_begin(mirror, (struct disk_request){.op = DISK_REMOVE, .name = names.list[0]});
    } else {
        source_survey(mirror);
        mirror->fill.step = FILL_CHOOSE;
    }
    heap_free(mirror->heap, names.list);
    return more;
}

/* All who have the file open write to the new copy too, from before its first piece is read. */
static bool file_begin(struct mirror *mirror, const char *name)
{
    struct mirror_fill *fill = &mirror->fill;
    struct disk *target = target_of(mirror);
    int result = mirror->door.open(&mirror->door, name, false, &fill->file);
    if (result != OK)
        return source_failed(mirror, name, result);
    fill->has_file = true;
    if (!is_filling(mirror)) {
        mirror_fill_end(mirror);
        return false;
    }
    for (uint32_t i = 0; i < mirror->file_count; i++) {
        struct mirror_file *file = &mirror->files[i];
        if (!file->used || file->open[fill->side] || strcmp(file->name, name) != 0)
            continue;
        result = target->open(target, name, true, &file->handles[fill->side]);
        if (result != OK)
            return target_failed(mirror, "create", name, result);
        file->open[fill->side] = true;
    }
    fill->offset = 0;
    fill->step = FILL_COPY;
    return true;
}

/* May an operation under way still give the current side a file that the filling side does not get? */
static bool names_may_part(const struct mirror *mirror)
{
    for (uint32_t i = 0; i < mirror->operation_count; i++) {
        const struct mirror_operation *operation = &mirror->operations[i];
        if (operation->used && !disk_op_takes_handle(operation->op) &&
            (operation->op == DISK_RENAME || !operation->sent[mirror->fill.side]))
            return true;
    }
    return false;
}

/* The filled side counts only when the other has taken back that it is alone. Else that one would be taken for current
 * after the filled side had gone on without it. */
static void finish(struct mirror *mirror)
{
    unsigned side = mirror->fill.side;
    mirror->sides[side].round = 0; /* so that it is one round ahead of the other, whenever it began */
    int result = mirror_say(mirror, side, MIRROR_SAYS_PAIRED, false);
    if (result != OK) {
        (void)target_failed(mirror, "write", MIRROR_NOTE_NAME, result);
        return;
    }
    result = mirror_say(mirror, 1 - side, MIRROR_SAYS_PAIRED, false);
    if (result != OK) {
        mirror->owes_note = true; /* it may have got there all the same */
        (void)source_failed(mirror, MIRROR_NOTE_NAME, result);
        return;
    }
    mirror->sides[side].status.refills++;
    mirror_set_state(mirror, side, MIRROR_CURRENT);
}

/* A source that is being emptied has nothing more to give, just as one that has given everything. It is told by the
 * loss of its note, or of a file that the node has open. Returns that name, or NULL. */
static const char *name_vanished(const struct mirror *mirror, const struct mirror_names *all)
{
    for (uint32_t i = 0; i < mirror->file_count; i++) {
        const struct mirror_file *file = &mirror->files[i];
        if (file->was_listed && !file->open[mirror->fill.side] && file->name[0] != '\0' &&
            !mirror_is_changing(mirror, file->name))
            return file->name;
    }
    return all->has_note ? NULL : MIRROR_NOTE_NAME;
}

static bool choose_among(struct mirror *mirror, const struct mirror_names *all, const struct mirror_names *had)
{
    bool waits = names_may_part(mirror);
    for (uint32_t i = 0; i < all->count; i++) {
        if (mirror_names_have(had, all->list[i]))
            continue;
        if (!mirror_is_changing(mirror, all->list[i]))
            return file_begin(mirror, all->list[i]);
        waits = true;
    }
    if (waits)
        return false;
    const char *vanished = name_vanished(mirror, all);
    if (vanished != NULL)
        return source_failed(mirror, vanished, ERROR_NOT_FOUND);
    finish(mirror);
    return false;
}

static bool choose_step(struct mirror *mirror)
{
    struct mirror_names all, had;
    int listed = mirror_names_read(source_of(mirror), mirror->heap, &all);
    int result = mirror_names_read(target_of(mirror), mirror->heap, &had);
    bool more = listed != OK   ? source_failed(mirror, "the names of its files", listed)
                : result != OK ? target_failed(mirror, "list", "its files", result)
                               : choose_among(mirror, &all, &had);
    heap_free(mirror->heap, all.list);
    heap_free(mirror->heap, had.list);
    return more;
}

/* A write that began before the file was on both sides may still lengthen it on one. */
static bool end_may_move(const struct mirror *mirror)
{
    for (uint32_t i = 0; i < mirror->operation_count; i++) {
        const struct mirror_operation *operation = &mirror->operations[i];
        if (operation->used && mirror_op_writes(operation->op) && !operation->sent[mirror->fill.side] &&
            strcmp(operation->name, name_of(mirror)) == 0)
            return true;
    }
    return false;
}

static bool copy_step(struct mirror *mirror)
{
    struct mirror_fill *fill = &mirror->fill;
    const char *name = name_of(mirror);
    uint64_t size = 0;
    if (name[0] == '\0') { /* the node has removed it */
        mirror_fill_end(mirror);
        fill->step = FILL_CHOOSE;
        return true;
    }
    /* Asked first: a write may end on the disk's thread at any moment, and is complete only later. */
    bool may_grow = end_may_move(mirror);
    int result = mirror->door.size(&mirror->door, fill->file, &size);
    if (result != OK)
        return source_failed(mirror, name, result);
    size -= size % MIRROR_BLOCK;
    if (fill->offset >= size) {
        if (may_grow)
            return false;
        fill->step = FILL_SYNC;
        return operation_begin(mirror, (struct disk_request){.op = DISK_SYNC});
    }
    fill->size = size - fill->offset < mirror->options.piece_bytes ? size - fill->offset : mirror->options.piece_bytes;
    if (mirror_is_written(mirror, name, fill->offset, fill->size))
        return false;
    result = mirror->door.read(&mirror->door, fill->file, fill->offset, fill->piece, (size_t)fill->size);
    if (result != OK)
        return source_failed(mirror, name, result);
    return operation_begin(
        mirror, (struct disk_request){
                    .op = DISK_WRITE, .offset = fill->offset, .data = fill->piece, .size = (size_t)fill->size});
}

void mirror_fill_step(struct mirror *mirror)
{
    const struct mirror_fill *fill = &mirror->fill;
    for (bool more = true; more && is_filling(mirror) && !fill->busy;)
        more = fill->step == FILL_CLEAR    ? clear_step(mirror)
               : fill->step == FILL_CHOOSE ? choose_step(mirror)
                                           : copy_step(mirror);
}

void mirror_fill_complete(struct mirror *mirror, int status)
{
    if (operation_done(mirror, status))
        mirror_fill_step(mirror);
}
