/* Putting and releasing values (value_files.h). */
#include "storage/value_files_internal.h"

#include <string.h>

#include "base/array.h"
#include "base/compare.h"
#include "base/error.h"
#include "base/panic.h"
#include "base/sorted.h"
#include "storage/checkpoint_internal.h"

enum {
    BATCH_BYTES_MAX = 1 << 20, /* but for a larger value */
    BATCHES_A_FILE_MIN = 4,
    FILES_WANTED = 64, /* each takes a descriptor, so files get larger as the data does */
    FILE_BYTES_MAX = 1 << 30,
    SPARED_FILES = 4, /* of room on the disk, which is left to the log */
};

static uint32_t offset_of(uint64_t place)
{
    return (uint32_t)place;
}

static size_t in_blocks(size_t size)
{
    return (size + DISK_ALIGNMENT - 1) / DISK_ALIGNMENT * DISK_ALIGNMENT;
}

/* Of the blocks that hold `size` bytes of content. */
static size_t blocks_size(size_t size)
{
    return (size + VALUE_BLOCK_CONTENT - 1) / VALUE_BLOCK_CONTENT * DISK_ALIGNMENT;
}

uint64_t value_blocks_end(uint64_t place, size_t size)
{
    size_t skipped = offset_of(place) % DISK_ALIGNMENT;
    return (uint64_t)offset_of(place) - skipped + blocks_size(skipped + value_bytes_taken(size));
}

/* ---- files ---- */

static uint32_t rank_from(const struct value_files *files, uint32_t number)
{
    uint32_t low = 0;
    sorted_search(low, files->figures.files, files->list[middle].number < number);
    return low;
}

struct value_file *value_file_find(const struct value_files *files, uint32_t number)
{
    uint32_t rank = rank_from(files, number);
    return rank < files->figures.files && files->list[rank].number == number ? &files->list[rank] : nullptr;
}

struct value_file *value_file_of(const struct value_files *files, uint64_t place)
{
    struct value_file *file = value_file_find(files, value_place_number(place));
    invariant(file != nullptr, "VALUES a file stays while it has a place");
    return file;
}

struct value_file *value_file_enter(struct value_files *files)
{
    struct value_home *home = files->home;
    if (home->scratch == nullptr)
        home->scratch = disk_memory(home->heap, VALUE_SCRATCH_BYTES, &home->scratch_block);
    if (home->last_number == UINT32_MAX || home->scratch == nullptr ||
        !array_reserve(home->heap, &files->list, &files->capacity, files->figures.files + 1))
        return nullptr;
    uint32_t number = ++home->last_number;
    home->file_count++;
    files->list[files->figures.files] =
        (struct value_file){.number = number, .name = {files->group, number, home->start}, .hashes.heap = home->heap};
    return &files->list[files->figures.files++];
}

int value_file_open(struct value_files *files, struct value_file *file, bool creates)
{
    char name[DISK_NAME_SIZE_MAX];
    value_name_print(name, file->name);
    file->seed = value_seed(name);
    int result = files->home->disk->open(files->home->disk, name, creates, &file->handle);
    file->is_open = result == OK;
    return result;
}

void value_home_remove(struct value_home *home, struct value_name name)
{
    char text[DISK_NAME_SIZE_MAX];
    value_name_print(text, name);
    const struct disk_request request = {.op = DISK_REMOVE, .name = text, .token = disk_token(DISK_TOKEN_VALUES, 0)};
    home->removals += home->disk->submit(home->disk, &request) == DISK_PENDING;
}

void value_home_free(struct value_home *home)
{
    for (size_t i = 0; i < VALUE_WINDOWS; i++)
        heap_free(home->heap, home->windows[i].block);
    heap_free(home->heap, home->scratch_block);
}

bool value_home_complete(struct value_home *home, uint64_t token)
{
    home->removals -= disk_token_value(token) == 0;
    return disk_token_value(token) == 0;
}

static void close_file(struct value_files *files, struct value_file *file, bool removes)
{
    files->home->file_count--;
    buffer_free(&file->hashes);
    if (!file->is_open)
        return;
    files->home->disk->close(files->home->disk, file->handle);
    if (removes && !file->is_listed)
        value_home_remove(files->home, file->name);
}

static bool is_for(const struct batch *batch, uint32_t number)
{
    return batch->block != nullptr && value_place_number(batch->place) == number;
}

bool value_file_leave_if_dead(struct value_files *files, struct value_file *file)
{
    if (file->live_bytes > 0 || file->needed_bytes > 0 || is_for(&files->filling, file->number) ||
        is_for(&files->writing, file->number))
        return false;
    close_file(files, file, true);
    files->figures.bytes -= file->size;
    files->figures.retired_bytes += file->is_listed ? file->size : 0;
    files->figures.leaving_files -= file->is_leaving;
    files->leaving_dead_bytes -= file->is_leaving ? file->size : 0;
    memmove(file, file + 1, (size_t)(files->list + --files->figures.files - file) * sizeof *file);
    return true;
}

void value_file_grow(struct value_files *files, struct value_file *file, uint64_t size)
{
    file->size += size;
    files->figures.bytes += size;
    files->leaving_dead_bytes += file->is_leaving ? size : 0;
}

void value_file_count_place(struct value_files *files, struct value_file *file, size_t size)
{
    file->live_bytes += value_bytes_taken(size);
    files->figures.live_bytes += value_bytes_taken(size);
    files->figures.places++;
    files->leaving_dead_bytes -= file->is_leaving ? value_bytes_taken(size) : 0;
}

struct value_files *value_files_create(struct value_home *home, uint32_t group)
{
    struct value_files *files = heap_alloc(home->heap, sizeof *files);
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
    heap_free(heap, files->frame);
    heap_free(heap, files->arrivals);
    heap_free(heap, files->list);
    heap_free(heap, files);
}

struct value_figures value_files_figures(const struct value_files *files)
{
    struct value_figures figures = files->figures;
    figures.is_removing = files->home->removals > 0;
    figures.is_filling = files->filling.block != nullptr;
    return figures;
}

bool value_files_from(const struct value_files *files, uint32_t number, struct value_file_status *out)
{
    uint32_t rank = rank_from(files, number);
    if (rank == files->figures.files)
        return false;
    const struct value_file *file = &files->list[rank];
    *out = (struct value_file_status){file->number, file->name, file->written_bytes, file->is_condemned,
                                      file->is_listed};
    return true;
}

uint32_t value_files_number_of(const struct value_files *files, struct value_name name)
{
    for (uint32_t rank = files->figures.files; rank-- > 0;)
        if (value_name_equal(files->list[rank].name, name))
            return files->list[rank].number;
    return 0;
}

/* ---- writing ---- */

static void end_write(struct value_files *files, int status)
{
    files->figures.is_writing = false;
    files->figures.failure = status;
    if (status != OK)
        return;
    struct value_file *file = value_file_of(files, files->writing.place);
    file->written_bytes += files->writing.size;
    heap_free(files->home->heap, files->writing.block);
    files->writing = (struct batch){};
    (void)value_file_leave_if_dead(files, file);
}

/* The last frame is hashed again with each batch that adds to it. */
static void hash_frames(struct value_files *files, struct value_file *file, const struct batch *batch)
{
    for (size_t at = 0; at < batch->size; at += DISK_ALIGNMENT) {
        size_t offset = offset_of(batch->place) + at, block = offset % VALUE_FRAME_BYTES / DISK_ALIGNMENT;
        if (block == 0)
            memset(files->frame, 0, FRAME_CONTENT);
        memcpy(files->frame + block * VALUE_BLOCK_CONTENT, batch->bytes + at, VALUE_BLOCK_CONTENT);
        if ((offset + DISK_ALIGNMENT) % VALUE_FRAME_BYTES != 0 && at + DISK_ALIGNMENT < batch->size)
            continue;
        file->hashes.size = offset / VALUE_FRAME_BYTES * sizeof(uint64_t);
        store_u64(buffer_grow(&file->hashes, sizeof(uint64_t)), checkpoint_frame_hash(files->frame, FRAME_CONTENT));
    }
}

/* The disk reads whole blocks, so the batch is filled up with zeros. */
static void close_batch(struct value_files *files)
{
    struct batch *batch = &files->filling;
    size_t padding = in_blocks(batch->size) - batch->size;
    memset(batch->bytes + batch->size, 0, padding);
    batch->size += padding;
    struct value_file *file = value_file_of(files, batch->place);
    value_file_grow(files, file, padding);
    value_blocks_seal(file->seed, offset_of(batch->place), batch->bytes, batch->size);
    hash_frames(files, file, batch);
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
    const struct disk_request request = {.op = DISK_WRITE_DURABLE,
                                         .handle = value_file_of(files, files->writing.place)->handle,
                                         .offset = offset_of(files->writing.place),
                                         .data = files->writing.bytes,
                                         .size = files->writing.size,
                                         .token = disk_token(DISK_TOKEN_VALUES, files->owner)};
    if (files->home->waits) {
        end_write(files, disk->now(disk, &request));
        return;
    }
    int result = disk->submit(disk, &request);
    files->figures.is_writing = true;
    files->figures.failure = OK;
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

static uint64_t file_bytes_of(const struct value_files *files)
{
    return larger(files->home->file_bytes, smaller(files->figures.live_bytes / FILES_WANTED, FILE_BYTES_MAX));
}

/* NULL: none can be made now. */
static struct value_file *growing_file(struct value_files *files)
{
    struct value_file *file = value_file_find(files, files->growing);
    if (file != nullptr && file->size < file_bytes_of(files) && !file->is_leaving)
        return file;
    if (files->frame == nullptr)
        files->frame = heap_alloc(files->home->heap, FRAME_CONTENT);
    file = files->frame != nullptr ? value_file_enter(files) : nullptr;
    if (file == nullptr || (value_file_open(files, file, true) != OK && value_file_leave_if_dead(files, file)))
        return nullptr;
    files->growing = file->number;
    return file;
}

static bool begin_batch(struct value_files *files, size_t size)
{
    struct value_home *home = files->home;
    size_t usual = in_blocks((size_t)smaller(BATCH_BYTES_MAX, home->file_bytes / BATCHES_A_FILE_MIN));
    struct batch batch = {.capacity = (size_t)larger(blocks_size(size), usual)};
    if (home->disk->room(home->disk) < SPARED_FILES * home->file_bytes + batch.capacity)
        return false;
    batch.bytes = disk_memory(home->heap, batch.capacity, &batch.block);
    struct value_file *file = batch.bytes != nullptr ? growing_file(files) : nullptr;
    if (file == nullptr || !buffer_reserve(&file->hashes, (value_frames_of(batch.capacity) + 1) * sizeof(uint64_t))) {
        heap_free(home->heap, batch.block);
        if (file != nullptr)
            (void)value_file_leave_if_dead(files, file);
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
    size_t size = value_bytes_taken(value.size), used = batch->size % DISK_ALIGNMENT;
    if (batch->block != nullptr && batch->size - used + blocks_size(used + size) > batch->capacity) {
        if (files->writing.block != nullptr)
            return 0;
        value_files_flush(files);
    }
    if (batch->block == nullptr && !begin_batch(files, size))
        return 0;
    uint64_t place = batch->place + batch->size;
    for (struct span rest = value.size > 0 ? value : span_of("", 1); rest.size > 0;) {
        size_t count = (size_t)smaller(rest.size, VALUE_BLOCK_CONTENT - batch->size % DISK_ALIGNMENT);
        memcpy(batch->bytes + batch->size, rest.data, count);
        rest = span_of(rest.data + count, rest.size - count);
        batch->size += count;
        if (batch->size % DISK_ALIGNMENT == VALUE_BLOCK_CONTENT)
            batch->size = in_blocks(batch->size);
    }
    struct value_file *file = value_file_of(files, place);
    value_file_grow(files, file, batch->place + batch->size - place);
    value_file_count_place(files, file, size);
    return place;
}

/* ---- winning space back ---- */

void value_files_release(struct value_files *files, uint64_t place, size_t size)
{
    struct value_file *file = value_file_of(files, place);
    size = value_bytes_taken(size);
    invariant(file->live_bytes >= size, "VALUES a place is released once");
    file->live_bytes -= size;
    files->figures.live_bytes -= size;
    files->figures.places--;
    files->leaving_dead_bytes += file->is_leaving ? size : 0;
    (void)value_file_leave_if_dead(files, file);
}

/* Keys that have shared a value get a place each when they are loaded, so more may be live than the file has. The sum
 * is right modulo 2^64. */
static void let_leave(struct value_files *files, struct value_file *file)
{
    files->leaving_dead_bytes += file->is_leaving ? 0 : file->size - file->live_bytes;
    files->figures.leaving_files += !file->is_leaving;
    file->is_leaving = true;
}

/* Whole batches are fuller than five eighths, so the files that take the values do not leave at once in their turn. */
bool value_files_choose_leaving(struct value_files *files)
{
    const struct value_figures *figures = &files->figures;
    bool has_chosen = false;
    if (figures->bytes - files->leaving_dead_bytes <= figures->live_bytes / 5 * 8 + file_bytes_of(files))
        return false;
    for (struct value_file *file = files->list; file < files->list + figures->files; file++) {
        if (file->is_leaving || 8 * file->live_bytes >= 5 * file->size || is_for(&files->filling, file->number))
            continue;
        let_leave(files, file);
        has_chosen = true;
    }
    return has_chosen;
}

bool value_files_is_leaving(const struct value_files *files, uint64_t place)
{
    return value_file_of(files, place)->is_leaving;
}

bool value_files_condemn(struct value_files *files, uint32_t number)
{
    struct value_file *file = value_file_find(files, number);
    if (file == nullptr)
        return false;
    let_leave(files, file);
    files->figures.condemnations += !file->is_condemned;
    file->is_condemned = true;
    return true;
}
