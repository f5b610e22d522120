/* The inventory (inventory.h): one file, each of whose two blocks holds a copy. They are written in turns, so that the
 * one before is there whatever becomes of a write. Writings without a sync all go to the same place, and leave the last
 * durable copy alone. A new file gets its name when both are durable: else a crash might leave none.
 *
 *   copy: 0 u32 crc of bytes 4 to 4095    4 u16 version    6 u16 count of groups    8 u64 magic "LKINVENT"
 *        16 u64 number of the writing    24 u64 end of the log    32 u16 count of losses
 *        34 u8 level at which the cluster began    35 u8 zero    36 u32 node    40 u64 tag
 *        48 u64 round of a standby's point    56 zeros
 *        64 groups, each u32 group, u32 zero, u64 checkpoint, u64 found, u64 missed from, u64 stored
 *        then losses, each u32 group, u32 zero, u64 first, u64 end; then zeros
 *
 * Older builds ignore bytes 34 to 63 and write zeros there, so a zero in these fields means that it is not known.
 *
 * Lists that are too long for a block make a *long* copy, of version 2, whose checksum covers all its blocks. It goes
 * to one of two places behind the first two blocks. Of all four the one with the highest number counts. */
#include "storage/inventory.h"

#include <string.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/error.h"
#include "storage/disk_memory.h"

#define COPY_MAGIC UINT64_C(0x544e45564e494b4c)

enum {
    COPY_COUNT = 2,
    COPY_SIZE = DISK_ALIGNMENT,
    COPY_VERSION = 1,
    LONG_VERSION = 2,
    LONG_SIZE_MAX = 48 * COPY_SIZE,
    LISTS_OFFSET = 64,
    GROUP_SIZE = 40,
    LOSS_SIZE = 24
};

_Static_assert(LISTS_OFFSET + INVENTORY_GROUPS_FEW * GROUP_SIZE + INVENTORY_LOSSES_FEW * LOSS_SIZE <= COPY_SIZE,
               "short lists fit into a block");
_Static_assert(LISTS_OFFSET + INVENTORY_GROUPS_MAX * GROUP_SIZE + INVENTORY_LOSSES_MAX * LOSS_SIZE <= LONG_SIZE_MAX,
               "the longest lists fit");

static const char file_name[] = "inventory", file_name_new[] = "inventory.new";

static bool is_long(uint32_t groups, uint32_t losses)
{
    return groups > INVENTORY_GROUPS_FEW || losses > INVENTORY_LOSSES_FEW;
}

static size_t copy_size(uint32_t groups, uint32_t losses)
{
    size_t size = LISTS_OFFSET + (size_t)groups * GROUP_SIZE + (size_t)losses * LOSS_SIZE;
    return (size + COPY_SIZE - 1) / COPY_SIZE * COPY_SIZE;
}

static uint64_t copy_offset(bool is_long_one, uint64_t copy)
{
    return is_long_one ? COPY_COUNT * COPY_SIZE + copy * LONG_SIZE_MAX : copy * COPY_SIZE;
}

static bool block_reserve(struct inventory_file *file, size_t size)
{
    if (size <= file->size)
        return true;
    heap_free(file->heap, file->memory);
    file->memory = NULL;
    file->block = disk_memory(file->heap, size, &file->memory);
    file->size = file->block != NULL ? size : 0;
    return file->block != NULL;
}

static void copy_encode(const struct inventory *inventory, uint64_t number, uint8_t *out, size_t size)
{
    memset(out, 0, size);
    store_u16(out + 4, is_long(inventory->group_count, inventory->loss_count) ? LONG_VERSION : COPY_VERSION);
    store_u16(out + 6, (uint16_t)inventory->group_count);
    store_u64(out + 8, COPY_MAGIC);
    store_u64(out + 16, number);
    store_u64(out + 24, inventory->log_end);
    store_u16(out + 32, (uint16_t)inventory->loss_count);
    out[34] = (uint8_t)inventory->birth_level;
    store_u32(out + 36, inventory->node);
    store_u64(out + 40, inventory->tag);
    store_u64(out + 48, inventory->point_round);
    uint8_t *at = out + LISTS_OFFSET;
    for (uint32_t i = 0; i < inventory->group_count; i++, at += GROUP_SIZE) {
        store_u32(at, inventory->groups[i].group);
        store_u64(at + 8, inventory->groups[i].checkpoint);
        store_u64(at + 16, inventory->groups[i].found);
        store_u64(at + 24, inventory->groups[i].missed_from);
        store_u64(at + 32, inventory->groups[i].stored);
    }
    for (uint32_t i = 0; i < inventory->loss_count; i++, at += LOSS_SIZE) {
        store_u32(at, inventory->losses[i].group);
        store_u64(at + 8, inventory->losses[i].first);
        store_u64(at + 16, inventory->losses[i].end);
    }
    store_u32(out, crc32c(0, out + 4, size - 4));
}

static bool copy_decode(const uint8_t *in, struct heap *heap, struct inventory *out)
{
    uint32_t groups = load_u16(in + 6), losses = load_u16(in + 32);
    if (!array_reserve(heap, &out->groups, &out->group_capacity, groups) ||
        !array_reserve(heap, &out->losses, &out->loss_capacity, losses))
        return false;
    out->log_end = load_u64(in + 24);
    out->birth_level = in[34];
    out->node = load_u32(in + 36);
    out->tag = load_u64(in + 40);
    out->point_round = load_u64(in + 48);
    out->group_count = groups;
    out->loss_count = losses;
    const uint8_t *at = in + LISTS_OFFSET;
    for (uint32_t i = 0; i < groups; i++, at += GROUP_SIZE)
        out->groups[i] = (struct inventory_group){load_u32(at), load_u64(at + 8), load_u64(at + 16), load_u64(at + 24),
                                                  load_u64(at + 32)};
    for (uint32_t i = 0; i < losses; i++, at += LOSS_SIZE)
        out->losses[i] = (struct inventory_loss){load_u32(at), load_u64(at + 8), load_u64(at + 16)};
    return true;
}

/* Reads the copy at that place into the file's block. 0, ERROR_CORRUPT or ERROR_NO_MEMORY. */
static int copy_read(struct inventory_file *file, uint64_t offset)
{
    struct disk *disk = file->disk;
    if (disk->read(disk, file->handle, offset, file->block, COPY_SIZE) != OK || load_u64(file->block + 8) != COPY_MAGIC)
        return ERROR_CORRUPT;
    uint32_t groups = load_u16(file->block + 6), losses = load_u16(file->block + 32);
    size_t size = copy_size(groups, losses);
    if (load_u16(file->block + 4) != (is_long(groups, losses) ? LONG_VERSION : COPY_VERSION) ||
        groups > INVENTORY_GROUPS_MAX || losses > INVENTORY_LOSSES_MAX)
        return ERROR_CORRUPT;
    if (!block_reserve(file, size))
        return ERROR_NO_MEMORY;
    if (size > COPY_SIZE && disk->read(disk, file->handle, offset, file->block, size) != OK)
        return ERROR_CORRUPT;
    return load_u32(file->block) == crc32c(0, file->block + 4, size - 4) ? OK : ERROR_CORRUPT;
}

/* The youngest of the copies that are good, unless `out` is NULL; the file gets the number of its writing. */
static int copies_read(struct inventory_file *file, struct inventory *out)
{
    uint64_t size = 0;
    if (!block_reserve(file, COPY_SIZE))
        return ERROR_NO_MEMORY;
    int sized = file->disk->size(file->disk, file->handle, &size);
    if (sized != OK)
        return sized;
    for (unsigned place = 0; place < (size > copy_offset(true, 0) ? 2 * COPY_COUNT : COPY_COUNT); place++) {
        int result = copy_read(file, copy_offset(place >= COPY_COUNT, place % COPY_COUNT));
        if (result == ERROR_NO_MEMORY)
            return result;
        if (result != OK || load_u64(file->block + 16) <= file->number)
            continue;
        file->number = load_u64(file->block + 16);
        if (out != NULL && !copy_decode(file->block, file->heap, out))
            return ERROR_NO_MEMORY;
    }
    return OK;
}

int inventory_read(struct disk *disk, struct heap *heap, struct inventory *out)
{
    struct inventory_file file = {.disk = disk, .heap = heap};
    *out = (struct inventory){0};
    int result = disk->open(disk, file_name, false, &file.handle);
    if (result != OK)
        return result == ERROR_NOT_FOUND ? OK : result;
    file.open = true;
    result = copies_read(&file, out);
    inventory_close(&file);
    return result;
}

int inventory_check(const struct inventory_file *file, uint32_t handle)
{
    struct inventory_file other = {.disk = file->disk, .heap = file->heap, .handle = handle};
    uint64_t size = 0;
    int result = copies_read(&other, NULL);
    if (result == OK)
        result = file->disk->size(file->disk, handle, &size);
    if (result == OK && other.number != file->number)
        result = ERROR_CORRUPT;
    if (result == OK && size <= copy_offset(true, 0)) /* a long file may have places that were never written */
        result = copy_read(&other, copy_offset(false, (file->number + 1) % COPY_COUNT));
    inventory_close(&other);
    return result;
}

/* Hands the next writing to that function of the disk. */
static int copy_write(struct inventory_file *file, const struct inventory *inventory, enum disk_op op,
                      int (*hand)(struct disk *disk, const struct disk_request *request))
{
    size_t size = copy_size(inventory->group_count, inventory->loss_count);
    if (!block_reserve(file, size))
        return ERROR_NO_MEMORY;
    file->number += file->in_doubt ? COPY_COUNT : 1; /* to the same place again: the other has the last good copy */
    file->in_doubt = true;
    file->unsynced = op == DISK_WRITE;
    file->birth_level = inventory->birth_level;
    file->point_round = inventory->point_round;
    copy_encode(inventory, file->number, file->block, size);
    const struct disk_request request = {
        .op = op,
        .handle = file->handle,
        .offset = copy_offset(is_long(inventory->group_count, inventory->loss_count), file->number % COPY_COUNT),
        .data = file->block,
        .size = size,
        .token = disk_token(DISK_TOKEN_INVENTORY, 0)};
    return hand(file->disk, &request);
}

/* The newest copy may be one that was never synced, and the next writing replaces the only other one. If the sync
 * fails, the fetch makes reads show which of them the medium has. */
static void settle(struct inventory_file *file)
{
    struct disk *disk = file->disk;
    if (disk->now(disk, &(struct disk_request){.op = DISK_SYNC, .handle = file->handle}) != OK)
        (void)disk->now(disk, &(struct disk_request){.op = DISK_FETCH, .handle = file->handle});
}

int inventory_open(struct inventory_file *out, struct disk *disk, struct heap *heap, const struct inventory *inventory)
{
    *out = (struct inventory_file){.disk = disk, .heap = heap};
    int result = disk->open(disk, file_name, false, &out->handle);
    bool create = result == ERROR_NOT_FOUND;
    if (create) {
        struct disk_request request = {.op = DISK_REMOVE, .name = file_name_new};
        result = disk->now(disk, &request);
        if (result == OK)
            result = disk->open(disk, file_name_new, true, &out->handle);
    }
    if (result != OK)
        return result;
    out->open = true;
    if (!create)
        settle(out);
    result = copies_read(out, NULL);
    for (unsigned copy = 0; result == OK && copy < COPY_COUNT; copy++) {
        result = copy_write(out, inventory, DISK_WRITE_DURABLE, disk->now);
        out->in_doubt = result != OK;
    }
    if (result == OK && create) {
        struct disk_request request = {.op = DISK_RENAME, .name = file_name_new, .name_to = file_name};
        result = disk->now(disk, &request);
    }
    return result;
}

static int submit(struct inventory_file *file, const struct inventory *inventory, enum disk_op op)
{
    int result = copy_write(file, inventory, op, file->disk->submit);
    file->busy = result == DISK_PENDING;
    if (result == DISK_DONE)
        inventory_complete(file, OK);
    return result < 0 ? result : OK;
}

int inventory_write(struct inventory_file *file, const struct inventory *inventory)
{
    return submit(file, inventory, DISK_WRITE_DURABLE);
}

int inventory_write_unsynced(struct inventory_file *file, const struct inventory *inventory)
{
    bool has_more = inventory->birth_level != file->birth_level || inventory->point_round != file->point_round;
    return submit(file, inventory, has_more ? DISK_WRITE_DURABLE : DISK_WRITE);
}

void inventory_complete(struct inventory_file *file, int status)
{
    file->busy = false;
    if (status >= 0 && !file->unsynced)
        file->in_doubt = false;
}

void inventory_close(struct inventory_file *file)
{
    if (file->open)
        file->disk->close(file->disk, file->handle);
    if (file->memory != NULL)
        heap_free(file->heap, file->memory);
    *file = (struct inventory_file){0};
}
