/* Files of the simulated disk.
 *
 * A file that was only ever written durably has one image. The first DISK_WRITE splits it: `seen` goes ahead, and
 * `durable` follows at each sync. A crash takes the durable image and, sector by sector, whatever of the dirty ranges
 * the disk happened to have written back by itself. */
#include "lab/world/world_disk_file.h"

#include <string.h>

#include "base/array.h"
#include "base/panic.h"

/* ---- images ---- */

static size_t sector_count(size_t size)
{
    return (size + WORLD_SECTOR_SIZE - 1) / WORLD_SECTOR_SIZE;
}

/* How much of a range lies in its first sector. */
static size_t first_piece(uint64_t offset, size_t size)
{
    size_t rest = WORLD_SECTOR_SIZE - offset % WORLD_SECTOR_SIZE;
    return size < rest ? size : rest;
}

static void image_free(struct heap *heap, struct image *image)
{
    for (size_t i = 0; i < sector_count(image->size); i++)
        if (image->sectors[i] != NULL)
            heap_free(heap, image->sectors[i]);
    heap_free(heap, image->sectors);
    *image = (struct image){0};
}

static void image_grow(struct heap *heap, struct image *image, size_t size)
{
    if (size <= image->size)
        return;
    bool room = array_reserve(heap, &image->sectors, &image->capacity, sector_count(size));
    invariant(room, "the world's region has room for a file's contents");
    for (size_t i = sector_count(image->size); i < sector_count(size); i++)
        image->sectors[i] = NULL;
    image->size = size;
}

static const uint8_t zeros[WORLD_SECTOR_SIZE];

static const uint8_t *image_at(const struct image *image, uint64_t offset)
{
    const uint8_t *sector = image->sectors[offset / WORLD_SECTOR_SIZE];
    return (sector != NULL ? sector : zeros) + offset % WORLD_SECTOR_SIZE;
}

void image_read(const struct image *image, uint64_t offset, uint8_t *out, size_t size)
{
    if (size > 0)
        memset(out, 0, size);
    for (size_t at = 0, piece; at < size; at += piece) {
        piece = first_piece(offset + at, size - at);
        if (image->sectors[(offset + at) / WORLD_SECTOR_SIZE] != NULL)
            memcpy(out + at, image_at(image, offset + at), piece);
    }
}

void image_write(struct heap *heap, struct image *image, uint64_t offset, const uint8_t *data, size_t size)
{
    if (size > 0)
        image_grow(heap, image, (size_t)(offset + size));
    for (size_t at = 0, piece; at < size; at += piece) {
        piece = first_piece(offset + at, size - at);
        uint8_t **sector = &image->sectors[(offset + at) / WORLD_SECTOR_SIZE];
        if (*sector == NULL && memcmp(data + at, zeros, piece) == 0)
            continue;
        if (*sector == NULL)
            *sector = (piece < WORLD_SECTOR_SIZE ? heap_alloc_zero : heap_alloc)(heap, WORLD_SECTOR_SIZE);
        invariant(*sector != NULL, "the world's region has room for a file's contents");
        memcpy(*sector + (offset + at) % WORLD_SECTOR_SIZE, data + at, piece);
    }
}

void image_copy(struct heap *heap, struct image *to, const struct image *from, uint64_t offset, size_t size)
{
    if (size > 0)
        image_grow(heap, to, (size_t)(offset + size));
    for (size_t at = 0, piece; at < size; at += piece) {
        size_t sector = (offset + at) / WORLD_SECTOR_SIZE;
        piece = first_piece(offset + at, size - at);
        if (from->sectors[sector] != NULL || to->sectors[sector] != NULL)
            image_write(heap, to, offset + at, image_at(from, offset + at), piece);
    }
}

/* ---- files ---- */

struct world_file *world_file_create(struct heap *heap)
{
    struct world_file *file = heap_alloc_zero(heap, sizeof *file);
    invariant(file != NULL, "the world's region has room for a file");
    return file;
}

void world_file_free(struct heap *heap, struct world_file *file)
{
    image_free(heap, &file->seen);
    image_free(heap, &file->durable);
    heap_free(heap, file->dirty);
    heap_free(heap, file->bad);
    world_file_drop_cache(heap, file);
    heap_free(heap, file);
}

void world_file_resize(struct heap *heap, struct world_file *file, size_t size)
{
    image_grow(heap, &file->seen, size);
    if (file->split)
        image_grow(heap, &file->durable, size);
}

static void split(struct heap *heap, struct world_file *file)
{
    if (file->split)
        return;
    file->split = true;
    image_copy(heap, &file->durable, &file->seen, 0, file->seen.size);
}

static void unite(struct heap *heap, struct world_file *file)
{
    image_free(heap, &file->durable);
    file->dirty_count = 0;
    file->split = file->lied = false;
}

/* It takes the place of the unsynced writes that it covers, also of one that has failed. */
void world_file_write_durable(struct heap *heap, struct world_file *file, uint64_t offset, const uint8_t *data,
                              size_t size)
{
    image_write(heap, &file->seen, offset, data, size);
    if (file->failed.cached != NULL)
        world_file_drop_cache(heap, file);
    if (!file->split)
        return;
    image_write(heap, &file->durable, offset, data, size);
    bool covers_all = !file->lied;
    for (size_t i = 0; i < file->dirty_count && covers_all; i++)
        covers_all = file->dirty[i].offset >= offset && file->dirty[i].offset + file->dirty[i].size <= offset + size;
    if (covers_all)
        unite(heap, file);
}

void world_file_write(struct heap *heap, struct world_file *file, uint64_t offset, const uint8_t *data, size_t size)
{
    split(heap, file);
    bool room = array_reserve(heap, &file->dirty, &file->dirty_capacity, file->dirty_count + 1);
    invariant(room, "the world's region has room for the ranges to be synced");
    file->dirty[file->dirty_count++] = (struct dirty){.offset = offset, .size = size};
    image_write(heap, &file->seen, offset, data, size);
}

void world_file_sync(struct heap *heap, struct world_file *file, size_t mark)
{
    if (!file->split)
        return;
    if (mark > file->dirty_count)
        mark = file->dirty_count;
    for (size_t i = 0; i < mark; i++)
        image_copy(heap, &file->durable, &file->seen, file->dirty[i].offset, (size_t)file->dirty[i].size);
    memmove(file->dirty, file->dirty + mark, (file->dirty_count - mark) * sizeof *file->dirty);
    file->dirty_count -= mark;
    if (file->dirty_count == 0)
        unite(heap, file);
}

void world_file_write_torn(struct heap *heap, struct world_file *file, uint64_t offset, const uint8_t *data,
                           size_t size, struct random *random, bool inside_sectors)
{
    if (size == 0)
        return;
    size_t cut = (size_t)random_below(random, size + 1);
    if (!inside_sectors)
        cut -= cut % WORLD_SECTOR_SIZE;
    if (random_chance(random, 1, 2)) {
        world_file_write_durable(heap, file, offset, data, cut);
        return;
    }
    for (size_t at = 0; at < size; at += WORLD_SECTOR_SIZE) {
        size_t piece = size - at < WORLD_SECTOR_SIZE ? size - at : WORLD_SECTOR_SIZE;
        if (random_chance(random, 1, 2))
            world_file_write_durable(heap, file, offset + at, data + at, piece);
    }
}

/* Copies what was seen at [offset, offset + size) to the durable image, as far as both reach. */
static void write_back(struct heap *heap, struct world_file *file, uint64_t offset, uint64_t size)
{
    uint64_t end = offset + size;
    if (end > file->seen.size)
        end = file->seen.size;
    if (end > file->durable.size)
        end = file->durable.size;
    if (end > offset)
        image_copy(heap, &file->durable, &file->seen, offset, (size_t)(end - offset));
}

static void write_back_some(struct heap *heap, struct world_file *file, struct random *random)
{
    for (size_t i = 0; i < file->dirty_count; i++) {
        struct dirty *dirty = &file->dirty[i];
        for (uint64_t at = 0; at < dirty->size; at += WORLD_SECTOR_SIZE) {
            uint64_t piece = dirty->size - at < WORLD_SECTOR_SIZE ? dirty->size - at : WORLD_SECTOR_SIZE;
            if (random_chance(random, 1, 2))
                write_back(heap, file, dirty->offset + at, piece);
        }
    }
}

void world_file_crash(struct heap *heap, struct world_file *file, enum tear tear, struct random *random)
{
    if (!file->split)
        return;
    if (tear == TEAR_KEPT) {
        unite(heap, file);
        return;
    }
    if (tear == TEAR_TORN) {
        /* The size is written back on its own: the file may end in zeros, or before bytes that were written. */
        size_t size = file->durable.size;
        if (file->seen.size > size)
            size += (size_t)random_below(random, file->seen.size - size + 1);
        image_grow(heap, &file->durable, size);
        write_back_some(heap, file, random);
    }
    struct image seen = file->seen;
    file->seen = file->durable;
    file->durable = seen;
    unite(heap, file);
}
