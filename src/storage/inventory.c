/* The inventory (inventory.h): one file, each of whose two blocks holds a copy. They are written in turns, so that the
 * one before is there whatever becomes of a write. A new file gets its name when both are durable: else a crash might
 * leave none.
 *
 *   copy: 0 u32 crc of bytes 4 to 4095    4 u16 version    6 u16 count of groups    8 u64 magic "LKINVENT"
 *        16 u64 number of the writing    24 u64 end of the log    32 u16 count of losses    34 zeros
 *        64 groups, each u32 group, u32 zero, u64 checkpoint, u64 found, u64 missed from, u64 stored
 *        then losses, each u32 group, u32 zero, u64 first, u64 end; then zeros */
#include "storage/inventory.h"

#include <string.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/error.h"
#include "storage/disk_memory.h"

#define COPY_MAGIC UINT64_C(0x544e45564e494b4c)

enum {
    COPY_COUNT = 2,
    COPY_SIZE = DISK_ALIGNMENT,
    COPY_VERSION = 1,
    LISTS_OFFSET = 64,
    GROUP_SIZE = 40,
    LOSS_SIZE = 24
};

_Static_assert(LISTS_OFFSET + INVENTORY_GROUPS_MAX * GROUP_SIZE + INVENTORY_LOSSES_MAX * LOSS_SIZE <= COPY_SIZE,
               "the longest lists fit");

static const char file_name[] = "inventory", file_name_new[] = "inventory.new";

static void copy_encode(const struct inventory *inventory, uint64_t number, uint8_t *out)
{
    memset(out, 0, COPY_SIZE);
    store_u16(out + 4, COPY_VERSION);
    store_u16(out + 6, (uint16_t)inventory->group_count);
    store_u64(out + 8, COPY_MAGIC);
    store_u64(out + 16, number);
    store_u64(out + 24, inventory->log_end);
    store_u16(out + 32, (uint16_t)inventory->loss_count);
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
    store_u32(out, crc32c(0, out + 4, COPY_SIZE - 4));
}

static bool copy_decode(const uint8_t *in, uint64_t *number, struct inventory *out)
{
    uint32_t groups = load_u16(in + 6), losses = load_u16(in + 32);
    if (load_u64(in + 8) != COPY_MAGIC || load_u32(in) != crc32c(0, in + 4, COPY_SIZE - 4) ||
        load_u16(in + 4) != COPY_VERSION || groups > INVENTORY_GROUPS_MAX || losses > INVENTORY_LOSSES_MAX)
        return false;
    *number = load_u64(in + 16);
    *out = (struct inventory){.log_end = load_u64(in + 24), .group_count = groups, .loss_count = losses};
    const uint8_t *at = in + LISTS_OFFSET;
    for (uint32_t i = 0; i < groups; i++, at += GROUP_SIZE)
        out->groups[i] = (struct inventory_group){load_u32(at), load_u64(at + 8), load_u64(at + 16), load_u64(at + 24),
                                                  load_u64(at + 32)};
    for (uint32_t i = 0; i < losses; i++, at += LOSS_SIZE)
        out->losses[i] = (struct inventory_loss){load_u32(at), load_u64(at + 8), load_u64(at + 16)};
    return true;
}

/* The younger of the copies that are good; returns the number of its writing, 0 when none is. */
static uint64_t copies_read(struct disk *disk, uint32_t handle, uint8_t *block, struct inventory *out)
{
    uint64_t best = 0;
    for (unsigned copy = 0; copy < COPY_COUNT; copy++) {
        struct inventory inventory;
        uint64_t number = 0;
        bool good = disk->read(disk, handle, (uint64_t)copy * COPY_SIZE, block, COPY_SIZE) == OK &&
                    copy_decode(block, &number, &inventory);
        if (!good || number <= best)
            continue;
        best = number;
        *out = inventory;
    }
    return best;
}

int inventory_read(struct disk *disk, struct heap *heap, struct inventory *out)
{
    uint32_t handle;
    *out = (struct inventory){0};
    if (disk->open(disk, file_name, false, &handle) != OK)
        return OK;
    void *memory;
    uint8_t *block = disk_memory(heap, COPY_SIZE, &memory);
    if (block != NULL)
        (void)copies_read(disk, handle, block, out);
    disk->close(disk, handle);
    heap_free(heap, memory);
    return block != NULL ? OK : ERROR_NO_MEMORY;
}

static struct disk_request request_for(struct inventory_file *file, const struct inventory *inventory)
{
    copy_encode(inventory, ++file->number, file->block);
    return (struct disk_request){.op = DISK_WRITE_DURABLE,
                                 .handle = file->handle,
                                 .offset = file->number % COPY_COUNT * COPY_SIZE,
                                 .data = file->block,
                                 .size = COPY_SIZE,
                                 .token = disk_token(DISK_TOKEN_INVENTORY, 0)};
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
    out->block = disk_memory(heap, COPY_SIZE, &out->memory);
    if (out->block == NULL)
        return ERROR_NO_MEMORY;
    struct inventory before;
    out->number = copies_read(disk, out->handle, out->block, &before);
    for (unsigned copy = 0; result == OK && copy < COPY_COUNT; copy++) {
        struct disk_request request = request_for(out, inventory);
        result = disk->now(disk, &request);
    }
    if (result == OK && create) {
        struct disk_request request = {.op = DISK_RENAME, .name = file_name_new, .name_to = file_name};
        result = disk->now(disk, &request);
    }
    return result;
}

void inventory_write(struct inventory_file *file, const struct inventory *inventory)
{
    struct disk_request request = request_for(file, inventory);
    file->busy = file->disk->submit(file->disk, &request) == DISK_PENDING;
}

void inventory_complete(struct inventory_file *file)
{
    file->busy = false;
}

void inventory_close(struct inventory_file *file)
{
    if (file->open)
        file->disk->close(file->disk, file->handle);
    if (file->memory != NULL)
        heap_free(file->heap, file->memory);
    *file = (struct inventory_file){0};
}
