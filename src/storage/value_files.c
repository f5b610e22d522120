/* Value files (value_files.h). */
#include "storage/value_files.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "base/compare.h"
#include "base/crc32c.h"
#include "base/error.h"
#include "base/panic.h"
#include "base/sorted.h"
#include "storage/disk_memory.h"

enum {
    BLOCK_CONTENT = DISK_ALIGNMENT - 4,
    BATCH_BYTES_MAX = 1 << 20, /* but for a larger value */
    BATCHES_A_FILE_MIN = 4,
    SCRATCH_BYTES = 64 << 10,
    SPARED_FILES = 4, /* of room on the disk, which is left to the log */
};
#define NAME_BEGINNING "values-"

struct value_file {
    uint32_t number, handle, seed;
    uint64_t size, live_bytes; /* both with what is still in batches */
    bool is_leaving;
};

struct batch {
    void *block; /* NULL: there is no batch */
    uint8_t *bytes;
    size_t size, capacity;
    uint64_t place; /* of its first byte */
};

struct value_files {
    struct value_home *home;
    uint32_t group, owner;
    struct value_file *list; /* by number; only the last one grows */
    uint32_t capacity;
    struct batch filling, writing;
    struct value_figures figures;
    uint64_t leaving_dead_bytes; /* that go with the files which are leaving */
};

static uint32_t number_of(uint64_t place)
{
    return (uint32_t)(place >> 32);
}

static uint32_t offset_of(uint64_t place)
{
    return (uint32_t)place;
}

static size_t in_blocks(size_t size)
{
    return (size + DISK_ALIGNMENT - 1) / DISK_ALIGNMENT * DISK_ALIGNMENT;
}

/* An empty value takes a byte, so that it has a place of its own and keeps its file. */
static size_t taken_by(size_t value_size)
{
    return (size_t)larger(value_size, 1);
}

/* Of the blocks that hold `size` bytes of content. */
static size_t blocks_size(size_t size)
{
    return (size + BLOCK_CONTENT - 1) / BLOCK_CONTENT * DISK_ALIGNMENT;
}

static uint32_t seed_of(const char *name)
{
    return crc32c(0, name, strlen(name));
}

static uint32_t checksum_of(uint32_t seed, uint64_t offset, const uint8_t *block)
{
    return crc32c(seed ^ (uint32_t)offset, block, BLOCK_CONTENT);
}

static bool is_whole(uint32_t seed, uint64_t offset, const uint8_t *block)
{
    return load_u32(block + BLOCK_CONTENT) == checksum_of(seed, offset, block);
}

bool value_block_is_whole(const char *name, uint64_t offset, const uint8_t *block)
{
    return is_whole(seed_of(name), offset, block);
}

/* ---- files ---- */

static struct value_file *file_of(const struct value_files *files, uint64_t place)
{
    uint32_t low = 0;
    sorted_search(low, files->figures.files, files->list[middle].number < number_of(place));
    invariant(low < files->figures.files && files->list[low].number == number_of(place),
              "VALUES a file stays while it has a place");
    return &files->list[low];
}

static void name_file(const struct value_files *files, uint32_t number, char out[DISK_NAME_SIZE_MAX])
{
    (void)snprintf(out, DISK_NAME_SIZE_MAX, NAME_BEGINNING "%" PRIu32 "-%" PRIx64 "-%" PRIu32 ".tmp", files->group,
                   files->home->start, number);
}

/* NULL: it cannot be made now. */
static struct value_file *add_file(struct value_files *files)
{
    struct value_home *home = files->home;
    struct value_file file = {.number = home->last_number + 1};
    char name[DISK_NAME_SIZE_MAX];
    name_file(files, file.number, name);
    file.seed = seed_of(name);
    if (file.number == 0 || !array_reserve(home->heap, &files->list, &files->capacity, files->figures.files + 1) ||
        home->disk->open(home->disk, name, true, &file.handle) != OK)
        return nullptr;
    home->last_number++;
    files->list[files->figures.files] = file;
    return &files->list[files->figures.files++];
}

static void close_file(struct value_files *files, const struct value_file *file, bool removes)
{
    struct disk *disk = files->home->disk;
    char name[DISK_NAME_SIZE_MAX];
    name_file(files, file->number, name);
    disk->close(disk, file->handle);
    const struct disk_request request = {.op = DISK_REMOVE, .name = name, .token = disk_token(DISK_TOKEN_VALUES, 0)};
    if (removes)
        (void)disk->submit(disk, &request);
}

static bool is_for(const struct batch *batch, uint32_t number)
{
    return batch->block != nullptr && number_of(batch->place) == number;
}

static void remove_if_dead(struct value_files *files, struct value_file *file)
{
    if (file->live_bytes > 0 || is_for(&files->filling, file->number) || is_for(&files->writing, file->number))
        return;
    close_file(files, file, true);
    files->figures.bytes -= file->size;
    files->leaving_dead_bytes -= file->is_leaving ? file->size : 0;
    memmove(file, file + 1, (size_t)(files->list + --files->figures.files - file) * sizeof *file);
}

struct leftover {
    char name[DISK_NAME_SIZE_MAX];
};

static void note_leftover(void *context, const char *name)
{
    struct leftover *found = context;
    if (strncmp(name, NAME_BEGINNING, strlen(NAME_BEGINNING)) == 0)
        (void)snprintf(found->name, sizeof found->name, "%s", name);
}

void value_home_sweep(struct value_home *home)
{
    for (struct leftover found = {};; found.name[0] = '\0')
        if (home->disk->list(home->disk, note_leftover, &found) != OK || found.name[0] == '\0' ||
            home->disk->now(home->disk, &(struct disk_request){.op = DISK_REMOVE, .name = found.name}) != OK)
            return;
}

struct value_files *value_files_create(struct value_home *home, uint32_t group)
{
    if (home->scratch == nullptr)
        home->scratch = disk_memory(home->heap, SCRATCH_BYTES, &home->scratch_block);
    struct value_files *files = home->scratch != nullptr ? heap_alloc(home->heap, sizeof *files) : nullptr;
    if (files != nullptr)
        *files = (struct value_files){.home = home, .group = group, .owner = ++home->last_owner};
    return files;
}

void value_files_destroy(struct value_files *files, bool removes)
{
    struct heap *heap = files->home->heap;
    for (uint32_t i = 0; i < files->figures.files; i++)
        close_file(files, &files->list[i], removes);
    heap_free(heap, files->filling.block);
    heap_free(heap, files->writing.block);
    heap_free(heap, files->list);
    heap_free(heap, files);
}

struct value_figures value_files_figures(const struct value_files *files)
{
    return files->figures;
}

/* ---- writing ---- */

/* A failed write may have lost earlier bytes of its file too. Their checksums would show that. */
static void end_write(struct value_files *files, int status)
{
    files->figures.is_writing = false;
    files->figures.has_failed = status != OK;
    if (status != OK)
        return;
    uint64_t place = files->writing.place;
    heap_free(files->home->heap, files->writing.block);
    files->writing = (struct batch){};
    remove_if_dead(files, file_of(files, place));
}

static void grow_file(struct value_files *files, struct value_file *file, size_t size)
{
    file->size += size;
    files->figures.bytes += size;
}

/* The disk reads whole blocks, so the batch is filled up with zeros. */
static void close_batch(struct value_files *files)
{
    struct batch *batch = &files->filling;
    size_t padding = in_blocks(batch->size) - batch->size;
    memset(batch->bytes + batch->size, 0, padding);
    batch->size += padding;
    struct value_file *file = file_of(files, batch->place);
    grow_file(files, file, padding);
    for (size_t at = 0; at < batch->size; at += DISK_ALIGNMENT)
        store_u32(batch->bytes + at + BLOCK_CONTENT,
                  checksum_of(file->seed, offset_of(batch->place) + at, batch->bytes + at));
    files->writing = *batch;
    *batch = (struct batch){};
}

void value_files_flush(struct value_files *files)
{
    if (files->writing.block == nullptr && files->filling.block != nullptr)
        close_batch(files);
    if (files->writing.block == nullptr || files->figures.is_writing)
        return;
    struct disk *disk = files->home->disk;
    const struct disk_request request = {.op = DISK_WRITE,
                                         .handle = file_of(files, files->writing.place)->handle,
                                         .offset = offset_of(files->writing.place),
                                         .data = files->writing.bytes,
                                         .size = files->writing.size,
                                         .token = disk_token(DISK_TOKEN_VALUES, files->owner)};
    int result = disk->submit(disk, &request);
    files->figures.is_writing = true;
    files->figures.has_failed = false;
    if (result != DISK_PENDING)
        end_write(files, result == DISK_DONE ? OK : result);
}

bool value_files_complete(struct value_files *files, uint64_t token, int status)
{
    if (token != disk_token(DISK_TOKEN_VALUES, files->owner))
        return false;
    invariant(files->figures.is_writing, "VALUES what completes was begun");
    end_write(files, status);
    return true;
}

static bool begin_batch(struct value_files *files, size_t size)
{
    struct value_home *home = files->home;
    size_t usual = in_blocks((size_t)smaller(BATCH_BYTES_MAX, home->file_bytes / BATCHES_A_FILE_MIN));
    struct batch batch = {.capacity = (size_t)larger(blocks_size(size), usual)};
    if (home->disk->room(home->disk) < SPARED_FILES * home->file_bytes + batch.capacity)
        return false;
    batch.bytes = disk_memory(home->heap, batch.capacity, &batch.block);
    struct value_file *file = files->figures.files > 0 ? &files->list[files->figures.files - 1] : nullptr;
    if (batch.bytes != nullptr && (file == nullptr || file->size >= home->file_bytes || file->is_leaving))
        file = add_file(files);
    if (batch.bytes == nullptr || file == nullptr) {
        heap_free(home->heap, batch.block);
        return false;
    }
    invariant(file->size + batch.capacity <= UINT32_MAX, "VALUES an offset has 32 bits");
    batch.place = (uint64_t)file->number << 32 | file->size;
    files->filling = batch;
    return true;
}

uint64_t value_files_put(struct value_files *files, struct span value)
{
    struct batch *batch = &files->filling;
    size_t size = taken_by(value.size), used = batch->size % DISK_ALIGNMENT;
    if (batch->block != nullptr && batch->size - used + blocks_size(used + size) > batch->capacity) {
        if (files->writing.block != nullptr)
            return 0;
        value_files_flush(files);
    }
    if (batch->block == nullptr && !begin_batch(files, size))
        return 0;
    uint64_t place = batch->place + batch->size;
    for (struct span rest = value.size > 0 ? value : span_of("", 1); rest.size > 0;) {
        size_t count = (size_t)smaller(rest.size, BLOCK_CONTENT - batch->size % DISK_ALIGNMENT);
        memcpy(batch->bytes + batch->size, rest.data, count);
        rest = span_of(rest.data + count, rest.size - count);
        batch->size += count;
        if (batch->size % DISK_ALIGNMENT == BLOCK_CONTENT)
            batch->size = in_blocks(batch->size);
    }
    struct value_file *file = file_of(files, place);
    grow_file(files, file, (size_t)(batch->place + batch->size - place));
    file->live_bytes += size;
    files->figures.live_bytes += size;
    files->figures.places++;
    return place;
}

/* ---- reading ---- */

static bool are_whole(uint32_t seed, uint64_t offset, const uint8_t *blocks, size_t size)
{
    for (size_t at = 0; at < size; at += DISK_ALIGNMENT)
        if (!is_whole(seed, offset + at, blocks + at))
            return false;
    return true;
}

/* Copies `size` bytes of content, which begin so far into the first block. */
static void copy_content(const uint8_t *blocks, size_t skipped, uint8_t *out, size_t size)
{
    for (size_t count; size > 0; blocks += DISK_ALIGNMENT, skipped = 0, out += count, size -= count) {
        count = (size_t)smaller(size, BLOCK_CONTENT - skipped);
        memcpy(out, blocks + skipped, count);
    }
}

/* The block in which a place lies, if it is still in a batch. A value lies in one batch. */
static const uint8_t *block_in_memory(const struct value_files *files, uint64_t place)
{
    const struct batch *batch = place - files->filling.place < files->filling.size ? &files->filling : &files->writing;
    uint64_t offset = place - batch->place;
    return offset < batch->size ? batch->bytes + offset / DISK_ALIGNMENT * DISK_ALIGNMENT : nullptr;
}

int value_files_read(struct value_files *files, uint64_t place, uint8_t *out, size_t size)
{
    struct value_home *home = files->home;
    const struct value_file *file = file_of(files, place);
    size_t skipped = offset_of(place) % DISK_ALIGNMENT;
    if (block_in_memory(files, place) != nullptr) {
        copy_content(block_in_memory(files, place), skipped, out, size);
        return OK;
    }
    for (uint64_t offset = offset_of(place) - skipped; size > 0; skipped = 0) {
        size_t piece = (size_t)smaller(blocks_size(skipped + size), SCRATCH_BYTES);
        size_t count = (size_t)smaller(size, piece / DISK_ALIGNMENT * BLOCK_CONTENT - skipped);
        int result = home->disk->read(home->disk, file->handle, offset, home->scratch, piece);
        if (result != OK && result != ERROR_INVALID) /* with that one, the file has lost its end */
            return result;
        if (result != OK || !are_whole(file->seed, offset, home->scratch, piece))
            return ERROR_CORRUPT;
        copy_content(home->scratch, skipped, out, count);
        out += count;
        size -= count;
        offset += piece;
    }
    return OK;
}

int value_files_fetch(struct value_files *files, uint64_t place, size_t size, uint64_t token, struct value_fetch *out)
{
    struct value_home *home = files->home;
    const struct value_file *file = file_of(files, place);
    size_t skipped = offset_of(place) % DISK_ALIGNMENT, all = blocks_size(skipped + size);
    if (size == 0 || block_in_memory(files, place) != nullptr)
        return ERROR_NOT_FOUND;
    struct value_fetch fetch = {.place = place, .size = (uint32_t)size, .seed = file->seed};
    fetch.bytes = disk_memory(home->heap, all, &fetch.block);
    if (fetch.bytes == nullptr)
        return ERROR_NO_MEMORY;
    const struct disk_request request = {.op = DISK_READ,
                                         .handle = file->handle,
                                         .offset = offset_of(place) - skipped,
                                         .data = fetch.bytes,
                                         .size = all,
                                         .token = token};
    int result = home->disk->submit(home->disk, &request);
    if (result < 0)
        heap_free(home->heap, fetch.block);
    else
        *out = fetch;
    return result;
}

bool value_fetch_copy(const struct value_fetch *fetch, uint8_t *out)
{
    size_t skipped = offset_of(fetch->place) % DISK_ALIGNMENT;
    if (!are_whole(fetch->seed, offset_of(fetch->place) - skipped, fetch->bytes, blocks_size(skipped + fetch->size)))
        return false;
    copy_content(fetch->bytes, skipped, out, fetch->size);
    return true;
}

/* ---- winning space back ---- */

void value_files_release(struct value_files *files, uint64_t place, size_t size)
{
    struct value_file *file = file_of(files, place);
    size = taken_by(size);
    invariant(file->live_bytes >= size, "VALUES a place is released once");
    file->live_bytes -= size;
    files->figures.live_bytes -= size;
    files->figures.places--;
    files->leaving_dead_bytes += file->is_leaving ? size : 0;
    remove_if_dead(files, file);
}

/* Whole batches are more than half full, so the files that take the values do not leave at once in their turn. */
bool value_files_choose_leaving(struct value_files *files)
{
    const struct value_figures *figures = &files->figures;
    bool has_chosen = false;
    if (figures->bytes - files->leaving_dead_bytes <= 2 * figures->live_bytes + files->home->file_bytes)
        return false;
    for (struct value_file *file = files->list; file < files->list + figures->files; file++) {
        if (file->is_leaving || 2 * file->live_bytes >= file->size || is_for(&files->filling, file->number))
            continue;
        file->is_leaving = has_chosen = true;
        files->leaving_dead_bytes += file->size - file->live_bytes;
    }
    return has_chosen;
}

bool value_files_is_leaving(const struct value_files *files, uint64_t place)
{
    return file_of(files, place)->is_leaving;
}
