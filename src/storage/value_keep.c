/* Value files in checkpoints (value_keep.h). */
#include "storage/value_keep.h"

#include <string.h>

#include "base/array.h"
#include "base/compare.h"
#include "base/error.h"
#include "base/sorted.h"
#include "storage/aside.h"
#include "storage/checkpoint_internal.h"
#include "storage/value_files_internal.h"

#define FOR_FILES(files, file)                                                                                         \
    for (struct value_file * (file) = (files)->list; (file) < (files)->list + (files)->figures.files; (file)++)

/* ---- writing ---- */

void value_keep_place(struct value_files *files, uint64_t place, size_t size)
{
    struct value_file *file = value_file_find(files, value_place_number(place));
    file->needed_bytes = larger(file->needed_bytes, value_blocks_end(place, size));
}

/* Up to there the hashes are known. */
static uint64_t closed_bytes(const struct value_files *files, const struct value_file *file)
{
    bool is_filled = files->filling.block != nullptr && value_place_number(files->filling.place) == file->number;
    return file->size - (is_filled ? files->filling.size : 0);
}

int value_keep_list(struct value_files *files, struct buffer *out)
{
    size_t size = 0;
    FOR_FILES(files, file)
    {
        if (file->needed_bytes > closed_bytes(files, file))
            return ERROR_BUSY;
        size += file->needed_bytes > 0 ? VALUE_LIST_HEAD_SIZE + file->hashes.size : 0;
    }
    if (!buffer_reserve(out, size))
        return ERROR_NO_MEMORY;
    FOR_FILES(files, file)
    {
        if (file->needed_bytes == 0)
            continue;
        file->needed_bytes = closed_bytes(files, file);
        file->is_listed = true;
        uint8_t *at = buffer_grow(out, VALUE_LIST_HEAD_SIZE + file->hashes.size);
        store_u32(at, file->number);
        store_u32(at + 4, (uint32_t)file->needed_bytes);
        store_u64(at + 8, file->name.start);
        store_u32(at + 16, file->name.serial);
        memcpy(at + VALUE_LIST_HEAD_SIZE, file->hashes.data, file->hashes.size);
    }
    return OK;
}

bool value_keep_is_durable(const struct value_files *files)
{
    const struct value_file *file = value_file_find(files, value_place_number(files->writing.place));
    return file == nullptr || file->needed_bytes <= file->written_bytes;
}

void value_keep_end(struct value_files *files)
{
    for (uint32_t rank = files->figures.files; rank-- > 0;) {
        files->list[rank].needed_bytes = 0;
        (void)value_file_leave_if_dead(files, &files->list[rank]);
    }
    files->arrival_count = 0;
}

/* ---- loading ---- */

void value_keep_begin_load(struct value_files *files)
{
    value_keep_end(files);
    files->growing = 0; /* the checkpoint may list that file too */
}

/* NULL: no place has been claimed in it. */
static struct value_file *file_called(const struct value_files *files, uint32_t listed_number)
{
    uint32_t low = 0;
    sorted_search(low, files->arrival_count, files->arrivals[middle].listed < listed_number);
    bool has_arrived = low < files->arrival_count && files->arrivals[low].listed == listed_number;
    return has_arrived ? value_file_find(files, files->arrivals[low].number) : nullptr;
}

static struct value_file *expect(struct value_files *files, uint32_t listed_number)
{
    if (!array_reserve(files->home->heap, &files->arrivals, &files->arrival_capacity, files->arrival_count + 1))
        return nullptr;
    struct value_file *file = value_file_enter(files);
    if (file != nullptr)
        sorted_insert(files->arrivals, files->arrival_count++, ((struct arrival){listed_number, file->number}),
                      listed.listed > added.listed);
    return file;
}

uint64_t value_keep_claim(struct value_files *files, uint64_t place, size_t size)
{
    uint32_t number = value_place_number(place), offset = (uint32_t)place;
    if (number == 0 || offset % DISK_ALIGNMENT >= VALUE_BLOCK_CONTENT)
        return 0;
    struct value_file *file = file_called(files, number);
    if (file == nullptr && (file = expect(files, number)) == nullptr)
        return 0;
    file->needed_bytes = larger(file->needed_bytes, value_blocks_end(place, size));
    value_file_count_place(files, file, size);
    return (uint64_t)file->number << 32 | offset;
}

static int take_file(struct value_files *files, const struct listed_file *listed, bool is_here)
{
    struct value_file *file = file_called(files, listed->number);
    if (file == nullptr || file->needed_bytes == 0 || file->needed_bytes > listed->size)
        return ERROR_CORRUPT;
    if (!buffer_append(&file->hashes, listed->hashes.data, listed->hashes.size))
        return ERROR_NO_MEMORY;
    value_file_grow(files, file, listed->size);
    if (is_here) {
        file->name = value_name_of(files->group, listed);
        file->written_bytes = listed->size;
        file->is_listed = true;
    }
    return value_file_open(files, file, !is_here);
}

int value_keep_take_list(struct value_files *files, struct span list, bool are_here)
{
    int result = value_list_frames(list) != UINT64_MAX ? OK : ERROR_CORRUPT;
    for (struct listed_file listed; result == OK && value_list_next(&list, &listed);)
        result = take_file(files, &listed, are_here);
    FOR_FILES(files, file)
    if (result == OK && file->needed_bytes > 0 && !file->is_open)
        result = ERROR_CORRUPT;
    return result;
}

int value_keep_take_frames(struct value_files *files, uint32_t listed_number, struct span frames)
{
    struct value_file *file = file_called(files, listed_number);
    size_t size = (size_t)smaller(frames.size / FRAME_CONTENT * VALUE_FRAME_BYTES, file->size - file->written_bytes);
    void *block;
    uint8_t *blocks = disk_memory(files->home->heap, size, &block);
    if (blocks == nullptr)
        return ERROR_NO_MEMORY;
    value_blocks_of_frames(frames.data, blocks, size);
    value_blocks_seal(file->seed, file->written_bytes, blocks, size);
    const struct disk_request request = {
        .op = DISK_WRITE_DURABLE, .handle = file->handle, .offset = file->written_bytes, .data = blocks, .size = size};
    int result = files->home->disk->now(files->home->disk, &request);
    file->written_bytes += result == OK ? size : 0;
    heap_free(files->home->heap, block);
    return result;
}

/* ---- sweeping ---- */

/* The group's files in which the member has no place. */
struct idle_files {
    struct value_files *files;
    struct idle_file {
        struct value_name name;
        uint32_t listed_bytes;
    } * list;
    uint32_t count, capacity;
};

/* Without memory a file is left to the next sweep. */
static void note_idle(void *context, const char *text)
{
    struct idle_files *idle = context;
    struct value_name name;
    if (value_name_parse(text, &name) && name.group == idle->files->group &&
        value_files_number_of(idle->files, name) == 0)
        (void)array_append(idle->files->home->heap, &idle->list, &idle->count, &idle->capacity,
                           (struct idle_file){.name = name});
}

static int note_listed(struct idle_files *idle, uint64_t index)
{
    struct value_home *home = idle->files->home;
    struct buffer list = {.heap = home->heap};
    int result = checkpoint_read_list(home->disk, idle->files->group, index, &list);
    struct span rest = buffer_span(&list);
    for (struct listed_file listed; result == OK && value_list_next(&rest, &listed);)
        for (struct idle_file *file = idle->list; file < idle->list + idle->count; file++)
            if (value_name_equal(file->name, value_name_of(file->name.group, &listed)))
                file->listed_bytes = (uint32_t)larger(file->listed_bytes, listed.size);
    buffer_free(&list);
    return result;
}

static void sweep_file(struct value_home *home, struct value_name name, enum value_sweep sweep)
{
    char text[DISK_NAME_SIZE_MAX];
    value_name_print(text, name);
    if (sweep == SWEEP_ASIDE)
        (void)aside_put(home->disk, text);
    else if (sweep == SWEEP_ALL || (name.start ^ home->start) >> VALUE_START_NODE_SHIFT == 0)
        value_home_remove(home, name);
}

/* Nothing is removed while any checkpoint cannot be read. */
void value_keep_sweep(struct value_files *files, enum value_sweep sweep, struct span spared)
{
    enum { CHECKPOINTS_MAX = 16 };
    struct disk *disk = files->home->disk;
    struct idle_files idle = {.files = files};
    uint64_t indexes[CHECKPOINTS_MAX];
    uint32_t count = 0;
    int result = disk->list(disk, note_idle, &idle);
    if (result == OK && idle.count > 0)
        result = checkpoint_indexes(disk, files->group, false, indexes, CHECKPOINTS_MAX, &count);
    for (uint32_t i = 0; result == OK && i < count; i++)
        result = i < CHECKPOINTS_MAX ? note_listed(&idle, indexes[i]) : ERROR_BUSY;
    files->figures.retired_bytes = 0;
    for (uint32_t i = 0; result == OK && i < idle.count; i++) {
        files->figures.retired_bytes += idle.list[i].listed_bytes;
        if (idle.list[i].listed_bytes == 0 && !value_list_has(spared, idle.list[i].name))
            sweep_file(files->home, idle.list[i].name, sweep);
    }
    heap_free(files->home->heap, idle.list);
}

bool value_keep_is_listed(const struct value_files *files, uint64_t index, struct value_name name)
{
    struct buffer list = {.heap = files->home->heap};
    bool is_listed = checkpoint_read_list(files->home->disk, files->group, index, &list) == OK &&
                     value_list_has(buffer_span(&list), name);
    buffer_free(&list);
    return is_listed;
}
