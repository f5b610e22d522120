/* Reading values (value_files.h).
 *
 * Values go cold in the order of their keys' hashes and of their ranks, and reclaiming, transfers and long ranges come
 * to them in that order again. So a read that goes on where the last one of its file has ended reads ahead, into one of
 * a few *windows*. */
#include "base/compare.h"
#include "base/error.h"
#include "base/panic.h"
#include "storage/disk_memory.h"
#include "storage/value_files_internal.h"

enum { WINDOW_BYTES = 128 << 10, GAP_BYTES_MAX = 32 << 10, RUN_BYTES_MIN = 4 * DISK_ALIGNMENT };

/* The block in which a place lies, if it is still in a batch. A value lies in one batch. */
static const uint8_t *block_in_batch(const struct value_files *files, uint64_t place)
{
    const struct batch *batch = place - files->filling.place < files->filling.size ? &files->filling : &files->writing;
    uint64_t offset = place - batch->place;
    return offset < batch->size ? batch->bytes + offset / DISK_ALIGNMENT * DISK_ALIGNMENT : nullptr;
}

/* The one that the file has, or else the one that was not used for longest. */
static struct value_window *window_for(struct value_home *home, uint32_t number)
{
    struct value_window *oldest = home->windows;
    for (struct value_window *window = home->windows; window < home->windows + VALUE_WINDOWS; window++) {
        if (window->number == number)
            return window;
        oldest = window->used < oldest->used ? window : oldest;
    }
    return oldest;
}

/* It reads as far ahead as the run is long, so that two values which happen to be close cost little. */
static bool fill_window(struct value_home *home, const struct value_file *file, struct value_window *window,
                        uint64_t offset, size_t size)
{
    if (window->bytes == nullptr)
        window->bytes = disk_memory(home->heap, WINDOW_BYTES, &window->block);
    size = (size_t)smaller(smaller(size + file->run_bytes, WINDOW_BYTES), file->written_bytes - offset);
    bool is_filled = window->bytes != nullptr &&
                     home->disk->read(home->disk, file->handle, offset, window->bytes, size) == OK;
    window->number = is_filled ? file->number : 0;
    window->offset = offset;
    window->size = size;
    return is_filled;
}

/* NULL: they are to be read by themselves, which also tells whether they are damaged. */
static const uint8_t *blocks_ahead(struct value_home *home, struct value_file *file, uint64_t offset, size_t size)
{
    bool goes_on = offset + size >= file->read_end && offset <= file->read_end + GAP_BYTES_MAX;
    file->run_bytes = goes_on ? file->run_bytes + (offset + size - file->read_end) : 0;
    file->read_end = offset + size;
    if (file->run_bytes < RUN_BYTES_MIN || size > WINDOW_BYTES)
        return nullptr;
    struct value_window *window = window_for(home, file->number);
    bool has_them = window->number == file->number && offset >= window->offset &&
                    offset + size <= window->offset + window->size;
    if (!has_them && !fill_window(home, file, window, offset, size))
        return nullptr;
    window->used = ++home->window_uses;
    const uint8_t *blocks = window->bytes + (offset - window->offset);
    return value_blocks_are_whole(file->seed, offset, blocks, size) ? blocks : nullptr;
}

static int read_alone(struct value_home *home, const struct value_file *file, uint64_t place, uint8_t *out, size_t size)
{
    size_t skipped = (uint32_t)place % DISK_ALIGNMENT;
    const uint64_t end = value_blocks_end(place, size);
    for (uint64_t offset = (uint32_t)place - skipped; size > 0; skipped = 0) {
        size_t piece = (size_t)smaller(end - offset, VALUE_SCRATCH_BYTES);
        size_t count = (size_t)smaller(size, piece / DISK_ALIGNMENT * VALUE_BLOCK_CONTENT - skipped);
        int result = home->disk->read(home->disk, file->handle, offset, home->scratch, piece);
        if (result != OK && result != ERROR_INVALID) /* with that one, the file has lost its end */
            return result;
        if (result != OK || !value_blocks_are_whole(file->seed, offset, home->scratch, piece))
            return ERROR_CORRUPT;
        value_blocks_copy(home->scratch, skipped, out, count);
        out += count;
        size -= count;
        offset += piece;
    }
    return OK;
}

int value_files_read(struct value_files *files, uint64_t place, uint8_t *out, size_t size)
{
    struct value_file *file = value_file_of(files, place);
    const size_t skipped = (uint32_t)place % DISK_ALIGNMENT;
    const uint64_t offset = (uint32_t)place - skipped;
    invariant(file->is_open, "VALUES a claimed place is not read before its file is there");
    const uint8_t *blocks = block_in_batch(files, place);
    if (blocks == nullptr)
        blocks = blocks_ahead(files->home, file, offset, (size_t)(value_blocks_end(place, size) - offset));
    if (blocks == nullptr)
        return read_alone(files->home, file, place, out, size);
    value_blocks_copy(blocks, skipped, out, size);
    return OK;
}

int value_files_fetch(struct value_files *files, uint64_t place, size_t size, uint64_t token, struct value_fetch *out)
{
    struct value_home *home = files->home;
    const struct value_file *file = value_file_of(files, place);
    const uint64_t offset = (uint32_t)place / DISK_ALIGNMENT * (uint64_t)DISK_ALIGNMENT;
    const size_t all = (size_t)(value_blocks_end(place, size) - offset);
    if (size == 0 || block_in_batch(files, place) != nullptr)
        return ERROR_NOT_FOUND;
    struct value_fetch fetch = {.place = place, .size = (uint32_t)size, .seed = file->seed};
    fetch.bytes = disk_memory(home->heap, all, &fetch.block);
    if (fetch.bytes == nullptr)
        return ERROR_NO_MEMORY;
    const struct disk_request request = {
        .op = DISK_READ, .handle = file->handle, .offset = offset, .data = fetch.bytes, .size = all, .token = token};
    int result = home->disk->submit(home->disk, &request);
    if (result < 0)
        heap_free(home->heap, fetch.block);
    else
        *out = fetch;
    return result;
}

bool value_fetch_is_whole(const struct value_fetch *fetch)
{
    const uint64_t offset = (uint32_t)fetch->place / DISK_ALIGNMENT * (uint64_t)DISK_ALIGNMENT;
    return value_blocks_are_whole(fetch->seed, offset, fetch->bytes,
                                  (size_t)(value_blocks_end(fetch->place, fetch->size) - offset));
}

void value_fetch_copy(const struct value_fetch *fetch, uint8_t *out)
{
    value_blocks_copy(fetch->bytes, (uint32_t)fetch->place % DISK_ALIGNMENT, out, fetch->size);
}
