/* Reading the node's files back from the disk.
 *
 * A pass lists the files when it begins, and reads them one after the other, a piece at a time. Files that the node has
 * let go of since are passed over, and those that the log recycles are followed to their new names. A piece is first
 * fetched by the disk's thread, past the cache, so that the loop does not wait for it. A mirror mends one of its sides
 * within the read that follows (storage/disk.h), so what is found damaged here has no sound copy on this node's disks.
 */
#include <stdio.h>

#include "base/array.h"
#include "base/time.h"
#include "node/backup/standby_point.h"
#include "node/directory/directory.h"
#include "node/scrub/scrub_internal.h"
#include "storage/checkpoint_point.h"
#include "storage/disk_memory.h"
#include "storage/note.h"
#include "storage/value_files.h"

enum { AGAIN_MS = 20 };

/* No writer of a checkpoint has such a token. */
#define FETCH_TOKEN ((UINT64_C(1) << 56) - 1)

static struct reading *reading_of(const struct node *node)
{
    return &scrub_of(node)->reading;
}

void scrub_file_name(const struct scrub_file *file, char out[DISK_NAME_SIZE_MAX])
{
    static const char *const names[] = {[FILE_IDENTITY] = "identity",
                                        [FILE_INVENTORY] = "inventory",
                                        [FILE_GROUPS] = "groups",
                                        [FILE_JOINED] = "joined"};
    if (file->kind == FILE_CHECKPOINT || file->kind == FILE_POINT)
        checkpoint_file_name(out, file->group, file->number);
    else if (file->kind == FILE_VALUES)
        value_name_print(out, scrub_values_name(file));
    else if (file->kind == FILE_SEGMENT)
        wal_segment_name(out, (uint32_t)file->number);
    else
        snprintf(out, DISK_NAME_SIZE_MAX, "%s", names[file->kind]);
}

/* ---- the list ---- */

/* Without memory a file is left to the next pass. */
static void list_file(struct node *node, enum file_kind kind, uint32_t group, uint64_t number)
{
    struct reading *reading = reading_of(node);
    (void)array_append(node->heap, &reading->files, &reading->file_count, &reading->file_capacity,
                       (struct scrub_file){.kind = kind, .group = group, .number = number});
}

static void list_values(struct node *node, const struct value_files *values)
{
    struct reading *reading = reading_of(node);
    for (struct value_file_status file = {0}; values != NULL && value_files_from(values, file.number + 1, &file);)
        (void)array_append(node->heap, &reading->files, &reading->file_count, &reading->file_capacity,
                           (struct scrub_file){FILE_VALUES, file.name.group, file.name.serial, file.name.start});
}

/* 0 if it holds no values any more, or is known to be damaged. */
static uint64_t bytes_of_values(const struct node *node, const struct scrub_file *file)
{
    const struct member *member = node_member_of(node, file->group);
    struct value_file_status found;
    uint32_t number = member != NULL && member->values != NULL
                          ? value_files_number_of(member->values, scrub_values_name(file))
                          : 0;
    bool is_used = number != 0 && value_files_from(member->values, number, &found) && !found.is_condemned;
    return is_used ? found.written_bytes : 0;
}

bool scrub_needs_checkpoint(const struct member *member, uint64_t index)
{
    return member != NULL && member->adopting.phase == ADOPT_NONE && member_starts_from(member, index);
}

static void list_older_checkpoint(void *context, const char *name)
{
    struct node *node = context;
    uint32_t group;
    uint64_t index;
    if (checkpoint_file_of(name, &group, &index) && !scrub_needs_checkpoint(node_member_of(node, group), index))
        list_file(node, FILE_CHECKPOINT, group, index);
}

static void list_segment(void *context, uint32_t number)
{
    list_file(context, FILE_SEGMENT, 0, number);
}

/* A sector that cannot be read stays in a recycled file. */
static void follow_segment(void *context, uint32_t from, uint32_t to)
{
    struct reading *reading = reading_of(context);
    for (uint32_t i = 0; i < reading->file_count; i++) {
        if (reading->files[i].kind != FILE_SEGMENT || reading->files[i].number != from)
            continue;
        reading->files[i].number = to;
        if (i == reading->file_count - 1 && reading->is_open) {
            file_check_renamed(&reading->check);
            reading->has_fetched = false;
        }
    }
}

static void list_files(struct node *node)
{
    reading_of(node)->file_count = 0;
    (void)node->disk->list(node->disk, list_older_checkpoint, node);
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct member *member = node->members[i];
        if (scrub_needs_checkpoint(member, member->checkpoint_index))
            list_file(node, FILE_CHECKPOINT, member->spec->group, member->checkpoint_index);
        if (scrub_needs_checkpoint(member, member->checkpoint_head.base.index))
            list_file(node, FILE_CHECKPOINT, member->spec->group, member->checkpoint_head.base.index);
        list_values(node, member->values);
    }
    if (node_point_is_in_file(node))
        list_file(node, FILE_POINT, CHECKPOINT_POINT_GROUP, CHECKPOINT_POINT_INDEX);
    wal_list_files(node->wal, list_segment, node);
    wal_watch_renames(node->wal, follow_segment, node);
    for (enum file_kind kind = FILE_IDENTITY; kind <= FILE_JOINED; kind++)
        list_file(node, kind, 0, 0);
}

/* ---- one file ---- */

static const struct scrub_file *current_file(const struct node *node)
{
    return &reading_of(node)->files[reading_of(node)->file_count - 1];
}

static bool is_small(const struct scrub_file *file)
{
    return file->kind <= FILE_JOINED;
}

bool scrub_file_is_in_use(const struct node *node, const struct scrub_file *file)
{
    switch (file->kind) {
    case FILE_IDENTITY:
        return true;
    case FILE_INVENTORY: /* after a write that failed, it is written again in any case */
        return node->inventory_file.open && node->inventory.log_end != 0;
    case FILE_GROUPS:
        return node_has_directory(node) && node->undecided_count == 0;
    case FILE_JOINED:
        return scrub_of(node)->joined.size > 0;
    case FILE_CHECKPOINT:
        return node_member_of(node, file->group) != NULL;
    case FILE_POINT:
        return node_point_is_in_file(node);
    case FILE_VALUES:
        return bytes_of_values(node, file) > 0;
    case FILE_SEGMENT:
        return wal_use_of(node->wal, (uint32_t)file->number) != WAL_USE_NONE;
    }
    return false;
}

static bool is_changing(const struct node *node, const struct scrub_file *file)
{
    if (file->kind == FILE_SEGMENT)
        return wal_use_of(node->wal, (uint32_t)file->number) == WAL_USE_RENAMING;
    return file->kind == FILE_INVENTORY && reading_of(node)->has_fetched && node->inventory_file.busy;
}

static void close_file(struct node *node)
{
    struct reading *reading = reading_of(node);
    if (reading->is_open)
        node->disk->close(node->disk, reading->handle);
    reading->is_open = reading->has_fetched = false;
}

/* Anything but damage, such as a lack of memory, says nothing about the file. */
static void end_file(struct node *node, int result)
{
    struct reading *reading = reading_of(node);
    const struct scrub_file file = *current_file(node);
    scrub_of(node)->counters.read_files += reading->is_open;
    close_file(node);
    reading->file_count--;
    if (result == ERROR_CORRUPT || result == ERROR_IO || result == ERROR_NOT_FOUND)
        scrub_repair_begin(node, &file, result);
}

static void open_file(struct node *node)
{
    struct reading *reading = reading_of(node);
    const struct scrub_file *file = current_file(node);
    char name[DISK_NAME_SIZE_MAX];
    uint64_t size = 0;
    scrub_file_name(file, name);
    int result = node->disk->open(node->disk, name, false, &reading->handle);
    reading->is_open = result == OK;
    if (result == OK && file->kind == FILE_SEGMENT)
        file_check_segment(&reading->check, node->wal, (uint32_t)file->number);
    if (result == OK && (file->kind == FILE_CHECKPOINT || file->kind == FILE_POINT))
        file_check_checkpoint(&reading->check, node->options->cluster, file->group, file->number);
    if (result == OK && file->kind == FILE_VALUES)
        file_check_values(&reading->check, name, bytes_of_values(node, file));
    if (result == OK && is_small(file)) {
        result = node->disk->size(node->disk, reading->handle, &size);
        reading->check = (struct file_check){.size = (size_t)size / DISK_ALIGNMENT * DISK_ALIGNMENT};
    }
    bool was_removed = result == ERROR_NOT_FOUND && file->kind == FILE_CHECKPOINT &&
                       !scrub_needs_checkpoint(node_member_of(node, file->group), file->number);
    if (result != OK)
        end_file(node, was_removed ? OK : result);
}

static void fetch_piece(struct node *node)
{
    struct reading *reading = reading_of(node);
    const struct disk_request request = {.op = DISK_FETCH,
                                         .handle = reading->handle,
                                         .offset = reading->check.offset,
                                         .size = reading->check.size,
                                         .token = disk_token(DISK_TOKEN_CHECKPOINT, FETCH_TOKEN)};
    reading->is_fetching = node->disk->submit(node->disk, &request) == DISK_PENDING;
    reading->has_fetched = true; /* if that fails, the read tells why */
}

void scrub_read_complete(struct node *node, uint64_t token, int status)
{
    (void)status;
    if (token == FETCH_TOKEN)
        reading_of(node)->is_fetching = false;
}

static int check_note(struct node *node, const struct scrub_file *file)
{
    struct buffer bytes = {.heap = node->heap};
    char name[DISK_NAME_SIZE_MAX];
    bool is_own = file->kind == FILE_GROUPS;
    scrub_file_name(file, name);
    int result = note_read(node->disk, name, is_own ? node->options->cluster : 0, is_own ? node->options->id : 0,
                           &bytes);
    buffer_free(&bytes);
    return result == OK || result == ERROR_NO_MEMORY || result == ERROR_BUSY ? result : ERROR_CORRUPT;
}

/* Another node's identity has right checksums too. */
static int check_identity(struct node *node)
{
    struct identity found;
    int result = identity_check(node->disk, node->heap);
    if (result == OK)
        result = identity_read(node->disk, node->heap, &found);
    return result == OK && (found.node != node->identity.node || found.tag != node->identity.tag) ? ERROR_CORRUPT
                                                                                                  : result;
}

static int check_piece(struct node *node, const struct scrub_file *file)
{
    struct reading *reading = reading_of(node);
    struct file_check *check = &reading->check;
    if (file->kind == FILE_IDENTITY)
        return check_identity(node);
    if (file->kind == FILE_INVENTORY)
        return inventory_check(&node->inventory_file, reading->handle);
    if (is_small(file))
        return check_note(node, file);
    int result = node->disk->read(node->disk, reading->handle, check->offset, reading->piece, check->size);
    if (result != OK)
        return result == ERROR_INVALID ? ERROR_CORRUPT : result; /* it is too short */
    /* That is not reported, since a crash may have torn the head too. */
    if (file->kind == FILE_SEGMENT && check->offset == 0 && wal_spare_head_misleads(reading->piece))
        (void)wal_spare_discard(node->wal, (uint32_t)file->number);
    return file_check_take(check, reading->piece);
}

static void read_piece(struct node *node)
{
    struct reading *reading = reading_of(node);
    const struct scrub_file *file = current_file(node);
    size_t size = reading->check.size;
    int result = check_piece(node, file);
    scrub_of(node)->counters.read_bytes += size;
    scrub_of(node)->counters.asked_bytes += reading->is_asked ? size : 0;
    reading->has_fetched = false;
    reading->next_ns = reading->piece_began_ns + scrub_pause_ns(node, size, reading->rate_bytes);
    if (result != OK || is_small(file) || reading->check.size == 0)
        end_file(node, result);
}

static void go_on_in_file(struct node *node)
{
    struct reading *reading = reading_of(node);
    const struct scrub_file *file = current_file(node);
    if (file->kind == FILE_SEGMENT && file_check_avoid_writes(&reading->check, node->wal, (uint32_t)file->number))
        reading->has_fetched = false;
    if (file->kind == FILE_SEGMENT && reading->check.size == 0) {
        end_file(node, OK);
    } else if (reading->has_fetched) {
        read_piece(node);
    } else {
        reading->piece_began_ns = node->now_ns;
        fetch_piece(node);
    }
}

/* ---- a pass ---- */

void scrub_read_close(struct node *node)
{
    struct reading *reading = reading_of(node);
    close_file(node);
    heap_free(node->heap, reading->files);
    heap_free(node->heap, reading->piece_block);
    *reading = (struct reading){.due_ns = reading->due_ns};
}

static void begin_pass(struct node *node)
{
    struct reading *reading = reading_of(node);
    close_file(node);
    if (reading->piece == NULL)
        reading->piece = disk_memory(node->heap, FILE_CHECK_PIECE_BYTES, &reading->piece_block);
    reading->due_ns = reading->piece != NULL ? INT64_MAX : node->now_ns + NS_PER_S;
    reading->next_ns = node->now_ns;
    reading->mended_blocks = node->disk->repaired_blocks;
    if (reading->piece != NULL)
        list_files(node);
}

static void end_pass(struct node *node)
{
    struct scrub *scrub = scrub_of(node);
    uint64_t mended = node->disk->repaired_blocks - scrub->reading.mended_blocks;
    if (mended > 0)
        scrub_report(node, SCRUB_REPAIRED, node->options->id,
                     "node %u has rewritten %llu damaged blocks from the other side of its mirror",
                     (unsigned)node->options->id, (unsigned long long)mended);
    scrub->counters.passes++;
    scrub->counters.last_pass_wall_ns = node->wall_ns;
    scrub->reading.due_ns = scrub_due_ns(node);
    scrub_read_close(node);
}

void scrub_read_turn(struct node *node)
{
    struct reading *reading = reading_of(node);
    if (scrub_read_next_ns(node) > node->now_ns)
        return;
    if (reading->due_ns <= node->now_ns) {
        begin_pass(node);
    } else if (reading->file_count == 0) {
        end_pass(node);
    } else if (!scrub_file_is_in_use(node, current_file(node))) {
        end_file(node, OK);
    } else if (is_changing(node, current_file(node))) {
        reading->next_ns = node->now_ns + AGAIN_MS * NS_PER_MS;
    } else if (!reading->is_open) {
        open_file(node);
    } else {
        go_on_in_file(node);
    }
}

int64_t scrub_read_next_ns(const struct node *node)
{
    const struct reading *reading = reading_of(node);
    if (reading->is_fetching)
        return INT64_MAX;
    return earlier_ns(reading->due_ns, reading->piece != NULL ? reading->next_ns : INT64_MAX);
}
