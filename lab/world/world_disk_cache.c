/* Writes that the simulated medium fails behind the page cache (world_disk_fail_writes).
 *
 * This follows Linux. The pages of a failed write count as clean, so no later sync writes them, and readers see them
 * until they leave the cache. The file's images never get those bytes. */
#include <string.h>

#include "base/error.h"
#include "base/panic.h"
#include "lab/world/world_disk_file.h"

void world_disk_fail_writes(struct world_disk *disk, uint32_t files, uint64_t draw)
{
    disk->medium.fail_left = files;
    disk->medium.fail_draw = draw;
}

int world_disk_write_back(struct world_disk *disk, struct world_file *file, uint64_t offset, const uint8_t *data,
                          size_t size)
{
    struct world_disk_medium *medium = &disk->medium;
    if (medium->fail_left == 0 || file->failed.happened || size == 0) {
        world_disk_take_write(disk, file, false, offset, data, size);
        return OK;
    }
    /* The real host waits until the disk has the inventory's blocks, so the write itself tells of a failure. That file
     * is written so often that it would leave no failure to the checkpoints, so it uses none up. */
    bool is_inventory = strcmp(file->name, "inventory") == 0;
    uint64_t way = is_inventory ? WRITE_ERROR_TO_WRITE : medium->fail_draw++ % WRITE_ERROR_WAYS;
    medium->fail_left -= !is_inventory;
    medium->failed++;
    world_file_resize(disk->heap, file, (size_t)offset + size);
    file->failed = (struct failed_write){.happened = true,
                                         .unreported = way == WRITE_ERROR_TO_SYNC,
                                         .cached = heap_alloc(disk->heap, size),
                                         .offset = offset,
                                         .size = size};
    invariant(file->failed.cached != NULL, "the world's region has room for the pages of a failed write");
    memcpy(file->failed.cached, data, size);
    return way == WRITE_ERROR_TO_WRITE && !disk->manner.overlooks_errors ? ERROR_IO : OK;
}

int world_disk_sync(struct world_disk *disk, struct world_file *file, size_t mark)
{
    bool reports = file->failed.unreported;
    file->failed.unreported = false;
    world_disk_take_sync(disk, file, mark);
    return reports ? ERROR_IO : OK;
}

void world_file_read(const struct world_file *file, uint64_t offset, uint8_t *out, size_t size)
{
    const struct failed_write *failed = &file->failed;
    image_read(&file->seen, offset, out, size);
    uint64_t begin = offset > failed->offset ? offset : failed->offset;
    uint64_t end = offset + size < failed->offset + failed->size ? offset + size : failed->offset + failed->size;
    if (failed->cached != NULL && begin < end)
        memcpy(out + (begin - offset), failed->cached + (begin - failed->offset), (size_t)(end - begin));
}

void world_file_drop_cache(struct heap *heap, struct world_file *file)
{
    heap_free(heap, file->failed.cached);
    file->failed.cached = NULL;
}
