/* Making two current sides equal (mirror.h): their contents when they are read, and their names at a start.
 *
 * A crash may have come between the two sides' halves of any operation under way. None of those was complete, so the
 * caller is prepared for any part of each, and the sides only have to agree on one. Decay looks the same from here, and
 * is mended by the same rule: each side gets what only the other has whole. */
#include <string.h>

#include "base/error.h"
#include "storage/mirror/mirror_internal.h"

/* A disk that fails so many reads of one extent is not asked for the rest, since each failure may take seconds. */
enum { READ_ERRORS_MAX = 64 };

static size_t piece_of(const struct mirror *mirror, uint64_t left)
{
    return left < mirror->options.piece_bytes ? (size_t)left : mirror->options.piece_bytes;
}

/* ---- one extent ---- */

struct repair {
    struct mirror *mirror;
    const struct mirror_file *file;
    struct mirror_extent extent;
    uint8_t *copies[MIRROR_SIDES], *heads[MIRROR_SIDES], *merged;
    uint8_t *unread; /* for each block, a bit for each side that does not give it */
};

enum { UNREAD_BY_BOTH = 3 };

static int side_read(const struct mirror *mirror, const struct mirror_file *file, unsigned side, uint64_t offset,
                     uint8_t *data, uint64_t size)
{
    struct disk *disk = mirror->sides[side].disk;
    return file->open[side] ? disk->read(disk, file->handles[side], offset, data, (size_t)size) : ERROR_IO;
}

static void copy_load(struct repair *repair, unsigned side)
{
    const struct mirror_extent *extent = &repair->extent;
    if (side_read(repair->mirror, repair->file, side, 0, repair->heads[side], MIRROR_BLOCK) != OK)
        memset(repair->heads[side], 0, MIRROR_BLOCK);
    if (side_read(repair->mirror, repair->file, side, extent->offset, repair->copies[side], extent->size) == OK)
        return;
    for (uint64_t at = 0, errors = 0; at < extent->size; at += MIRROR_BLOCK) {
        uint8_t *block = repair->copies[side] + at;
        if (errors < READ_ERRORS_MAX &&
            side_read(repair->mirror, repair->file, side, extent->offset + at, block, MIRROR_BLOCK) == OK)
            continue;
        errors++;
        memset(block, 0, MIRROR_BLOCK);
        repair->unread[at / MIRROR_BLOCK] |= (uint8_t)(1u << side);
    }
}

/* Returns whether the merged bytes are known to be the better ones. */
static bool copies_merge(struct repair *repair)
{
    copy_load(repair, 0);
    copy_load(repair, 1);
    for (uint64_t at = 0; at < repair->extent.size; at += MIRROR_BLOCK)
        for (unsigned side = 0; side < MIRROR_SIDES; side++)
            if (repair->unread[at / MIRROR_BLOCK] == 1u << side)
                memcpy(repair->copies[side] + at, repair->copies[1 - side] + at, MIRROR_BLOCK);
    memcpy(repair->merged, repair->copies[0], (size_t)repair->extent.size);
    return mirror_merge(&repair->extent, repair->merged);
}

/* A block that the node is writing differs for a moment. A repair of it could land after that write. */
static bool block_is_wrong(const struct repair *repair, unsigned side, uint64_t at, bool judged)
{
    unsigned unread = repair->unread[at / MIRROR_BLOCK];
    bool differs = judged && memcmp(repair->copies[side] + at, repair->merged + at, MIRROR_BLOCK) != 0;
    return unread != UNREAD_BY_BOTH && (differs || unread == 1u << side) &&
           !mirror_is_written(repair->mirror, repair->file->name, repair->extent.offset + at, MIRROR_BLOCK);
}

static int run_write(struct repair *repair, unsigned side, uint64_t at, size_t size)
{
    struct mirror *mirror = repair->mirror;
    struct disk *disk = mirror->sides[side].disk;
    uint64_t offset = repair->extent.offset + at;
    int result = disk->now(disk, &(struct disk_request){.op = DISK_WRITE_DURABLE,
                                                        .handle = repair->file->handles[side],
                                                        .offset = offset,
                                                        .data = repair->merged + at,
                                                        .size = size});
    if (result == OK)
        result = side_read(mirror, repair->file, side, offset, mirror->scratch, size);
    if (result == OK && memcmp(mirror->scratch, repair->merged + at, size) != 0)
        result = ERROR_CORRUPT;
    if (result != OK)
        return result;
    mirror->sides[side].status.repaired_blocks += size / MIRROR_BLOCK;
    mirror->door.repaired_blocks += size / MIRROR_BLOCK;
    return OK;
}

static int side_rewrite(struct repair *repair, unsigned side, bool judged)
{
    int result = OK;
    for (uint64_t at = 0; result == OK && repair->file->open[side] && at < repair->extent.size;) {
        size_t size = 0, most = piece_of(repair->mirror, repair->extent.size - at);
        while (size < most && block_is_wrong(repair, side, at + size, judged))
            size += MIRROR_BLOCK;
        if (size > 0)
            result = run_write(repair, side, at, size);
        at += size > 0 ? size : MIRROR_BLOCK;
    }
    return result;
}

/* Repairs the extent, and copies what it has of the range that was asked for. */
static int extent_repair(struct repair *repair, uint64_t offset, uint8_t *data, uint64_t size)
{
    bool judged = copies_merge(repair);
    /* Both are tried before either is left behind: the one that fails may hold the only good copy of something. */
    const int results[MIRROR_SIDES] = {side_rewrite(repair, 0, judged), side_rewrite(repair, 1, judged)};
    for (unsigned side = 0; side < MIRROR_SIDES; side++)
        if (results[side] != OK && results[1 - side] == OK)
            (void)mirror_fail(repair->mirror, side, "repair", repair->file->name, results[side]);
    uint64_t first = offset - repair->extent.offset;
    memcpy(data, repair->merged + first, (size_t)size);
    for (uint64_t at = first; at < first + size; at += MIRROR_BLOCK)
        if (repair->unread[at / MIRROR_BLOCK] == UNREAD_BY_BOTH)
            return ERROR_IO;
    return OK;
}

static int range_repair(struct mirror *mirror, const struct mirror_file *file, uint64_t offset, uint8_t *data,
                        uint64_t size)
{
    uint64_t file_size = 0;
    int result = mirror->door.size(&mirror->door, (uint32_t)(file - mirror->files), &file_size);
    file_size -= file_size % MIRROR_BLOCK;
    if (result == OK && (offset > file_size || size > file_size - offset))
        return ERROR_INVALID;
    while (result == OK && size > 0) {
        struct repair repair = {.mirror = mirror, .file = file, .extent = {.mirror = mirror, .name = file->name}};
        mirror_extent_at(&repair.extent, offset, file_size);
        size_t whole = (size_t)repair.extent.size;
        void *block;
        repair.merged = disk_memory(mirror->heap, 3 * whole + 2 * MIRROR_BLOCK + whole / MIRROR_BLOCK, &block);
        if (repair.merged == NULL)
            return ERROR_NO_MEMORY;
        for (unsigned side = 0; side < MIRROR_SIDES; side++) {
            repair.extent.copies[side] = repair.copies[side] = repair.merged + (1 + side) * whole;
            repair.extent.heads[side] = repair.heads[side] = repair.merged + 3 * whole + side * MIRROR_BLOCK;
        }
        repair.unread = memset(repair.heads[1] + MIRROR_BLOCK, 0, whole / MIRROR_BLOCK);
        uint64_t part = repair.extent.offset + whole - offset;
        part = part < size ? part : size;
        result = extent_repair(&repair, offset, data, part);
        heap_free(mirror->heap, block);
        offset += part;
        data += part;
        size -= part;
    }
    return result;
}

static bool second_agrees(struct mirror *mirror, const struct mirror_file *file, uint64_t offset, const uint8_t *data,
                          size_t size)
{
    for (size_t done = 0, piece; done < size; done += piece) {
        piece = piece_of(mirror, size - done);
        if (side_read(mirror, file, 1, offset + done, mirror->scratch, piece) != OK)
            return false;
        for (size_t at = 0; at < piece; at += MIRROR_BLOCK)
            if (memcmp(mirror->scratch + at, data + done + at, MIRROR_BLOCK) != 0 &&
                !mirror_is_written(mirror, file->name, offset + done + at, MIRROR_BLOCK))
                return false;
    }
    return true;
}

int mirror_read_both(struct mirror *mirror, const struct mirror_file *file, uint64_t offset, uint8_t *data, size_t size)
{
    int result = side_read(mirror, file, 0, offset, data, size);
    if (result == OK && second_agrees(mirror, file, offset, data, size))
        return OK;
    return range_repair(mirror, file, offset, data, size);
}

/* ---- names ---- */

/* Copies [offset, end) of a file to the side that lacks it. `*culprit` becomes the other side if that one failed. */
static int end_copy(struct mirror *mirror, const char *name, unsigned side, uint64_t offset, uint64_t end,
                    unsigned *culprit)
{
    struct disk *from = mirror->sides[1 - side].disk, *to = mirror->sides[side].disk;
    uint32_t source, target;
    *culprit = 1 - side;
    int result = from->open(from, name, false, &source);
    if (result != OK)
        return result;
    *culprit = side;
    result = to->open(to, name, true, &target);
    bool opened = result == OK;
    for (size_t piece; result == OK && offset < end; offset += piece) {
        piece = piece_of(mirror, end - offset);
        result = from->read(from, source, offset, mirror->scratch, piece);
        *culprit = result == OK ? side : 1 - side;
        const struct disk_request write = {
            .op = DISK_WRITE, .handle = target, .offset = offset, .data = mirror->scratch, .size = piece};
        if (result == OK)
            result = to->now(to, &write);
        if (result == OK) {
            mirror->sides[side].status.repaired_blocks += piece / MIRROR_BLOCK;
            mirror->door.repaired_blocks += piece / MIRROR_BLOCK;
        }
    }
    if (result == OK)
        result = to->now(to, &(struct disk_request){.op = DISK_SYNC, .handle = target});
    if (opened)
        to->close(to, target);
    from->close(from, source);
    return result;
}

/* A rename that only one side has done leaves the file under both names, and a removal is undone. The node takes the
 * extra file for a leftover. That way a file which one side has lost comes back, too. */
static void file_unite(struct mirror *mirror, const char *name)
{
    uint64_t sizes[MIRROR_SIDES];
    int results[MIRROR_SIDES];
    if (mirror_is_unfinished(name)) {
        (void)mirror->door.now(&mirror->door, &(struct disk_request){.op = DISK_REMOVE, .name = name});
        return;
    }
    for (unsigned side = 0; side < MIRROR_SIDES; side++) {
        results[side] = mirror_size_of(mirror->sides[side].disk, name, &sizes[side]);
        if (results[side] != OK && results[side] != ERROR_NOT_FOUND) {
            (void)mirror_fail(mirror, side, "open", name, results[side]);
            return;
        }
    }
    if (results[0] == results[1] && sizes[0] == sizes[1])
        return;
    unsigned side = results[0] != OK ? 0 : results[1] != OK ? 1 : sizes[1] < sizes[0], culprit;
    int result = end_copy(mirror, name, side, sizes[side], sizes[1 - side], &culprit);
    struct disk *lacking = mirror->sides[side].disk;
    if (result != OK && results[side] != OK) /* it may go on alone, as the crash left it */
        (void)lacking->now(lacking, &(struct disk_request){.op = DISK_REMOVE, .name = name});
    if (result != OK)
        (void)mirror_fail(mirror, culprit, culprit == side ? "get its copy of" : "read", name, result);
}

int mirror_unite(struct mirror *mirror)
{
    struct mirror_names names[MIRROR_SIDES];
    int result = OK;
    for (unsigned side = 0; side < MIRROR_SIDES; side++) {
        int listed = mirror_names_read(mirror->sides[side].disk, mirror->heap, &names[side]);
        if (listed == ERROR_NO_MEMORY)
            result = listed;
        else if (listed != OK)
            (void)mirror_fail(mirror, side, "list", "its files", listed);
    }
    for (unsigned side = 0; side < MIRROR_SIDES; side++)
        for (uint32_t i = 0; result == OK && i < names[side].count; i++)
            if (mirror_is_current(mirror, 0) && mirror_is_current(mirror, 1) &&
                (side == 0 || !mirror_names_have(&names[0], names[1].list[i])))
                file_unite(mirror, names[side].list[i]);
    for (unsigned side = 0; side < MIRROR_SIDES; side++)
        heap_free(mirror->heap, names[side].list);
    return result;
}
