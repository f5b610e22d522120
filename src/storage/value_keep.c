/* Value files in checkpoints (value_keep.h). */
#include "storage/value_keep.h"

#include <string.h>

#include "base/array.h"
#include "base/compare.h"
#include "base/error.h"
#include "base/sorted.h"
#include "storage/checkpoint_internal.h"
#include "storage/value_files_internal.h"

#define FOR_FILES(files, file)                                                                                         \
    for (struct value_file *(file) = (files)->list; (file) < (files)->list + (files)->figures.files; (file)++)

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
        store_u64(at + 8, file->start);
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

void value_keep_begin_load(struct value_files *files, bool is_foreign)
{
    value_keep_end(files);
    files->is_foreign = is_foreign;
}

/* NULL: no place has been claimed in it. */
static struct value_file *file_called(const struct value_files *files, uint32_t number)
{
    if (!files->is_foreign)
        return value_file_find(files, number);
    uint32_t low = 0;
    sorted_search(low, files->arrival_count, files->arrivals[middle].foreign < number);
    bool has_arrived = low < files->arrival_count && files->arrivals[low].foreign == number;
    return has_arrived ? value_file_find(files, files->arrivals[low].number) : nullptr;
}

static struct value_file *expect(struct value_files *files, uint32_t number)
{
    if (!files->is_foreign)
        return value_file_enter(files, number);
    if (!array_reserve(files->home->heap, &files->arrivals, &files->arrival_capacity, files->arrival_count + 1))
        return nullptr;
    struct value_file *file = value_file_enter(files, 0);
    if (file != nullptr)
        sorted_insert(files->arrivals, files->arrival_count++, ((struct arrival){number, file->number}),
                      listed.foreign > added.foreign);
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

/* A file is open already if its checkpoint is loaded a second time. */
static int take_file(struct value_files *files, const struct listed_file *listed)
{
    struct value_file *file = file_called(files, listed->number);
    if (file == nullptr || file->needed_bytes == 0 || file->needed_bytes > listed->size)
        return ERROR_CORRUPT;
    if (file->is_open)
        return OK;
    if (!buffer_append(&file->hashes, listed->hashes.data, listed->hashes.size))
        return ERROR_NO_MEMORY;
    value_file_grow(files, file, listed->size);
    if (!files->is_foreign) {
        file->start = listed->start;
        file->written_bytes = listed->size;
        file->is_listed = true;
    }
    return value_file_open(files, file, files->is_foreign);
}

int value_keep_take_list(struct value_files *files, struct span list)
{
    int result = value_list_frames(list) != UINT64_MAX ? OK : ERROR_CORRUPT;
    for (struct listed_file listed; result == OK && value_list_next(&list, &listed);)
        result = take_file(files, &listed);
    FOR_FILES(files, file)
    if (result == OK && file->needed_bytes > 0 && !file->is_open)
        result = ERROR_CORRUPT;
    return result;
}

int value_keep_take_frames(struct value_files *files, uint32_t foreign_number, struct span frames)
{
    struct value_file *file = file_called(files, foreign_number);
    size_t size = (size_t)smaller(frames.size / FRAME_CONTENT * VALUE_FRAME_BYTES, file->size - file->written_bytes);
    void *block;
    uint8_t *blocks = disk_memory(files->home->heap, size, &block);
    if (blocks == nullptr)
        return ERROR_NO_MEMORY;
    for (size_t at = 0; at < size; at += DISK_ALIGNMENT)
        memcpy(blocks + at,
               frames.data + at / VALUE_FRAME_BYTES * FRAME_CONTENT +
                   at % VALUE_FRAME_BYTES / DISK_ALIGNMENT * VALUE_BLOCK_CONTENT,
               VALUE_BLOCK_CONTENT);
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
    } *list;
    uint32_t count, capacity;
};

/* Without memory a file is left to the next sweep. */
static void note_idle(void *context, const char *text)
{
    struct idle_files *idle = context;
    struct value_name name;
    if (value_name_parse(text, &name) && name.group == idle->files->group &&
        value_file_find(idle->files, name.number) == nullptr)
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
            if (file->name.number == listed.number)
                file->listed_bytes = (uint32_t)larger(file->listed_bytes, listed.size);
    buffer_free(&list);
    return result;
}

/* Nothing is removed while any checkpoint cannot be read. */
void value_keep_sweep(struct value_files *files, bool waits)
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
        char name[DISK_NAME_SIZE_MAX];
        value_name_print(name, idle.list[i].name);
        const struct disk_request request = {
            .op = DISK_REMOVE, .name = name, .token = disk_token(DISK_TOKEN_VALUES, 0)};
        files->figures.retired_bytes += idle.list[i].listed_bytes;
        if (idle.list[i].listed_bytes == 0)
            (void)(waits ? disk->now : disk->submit)(disk, &request);
    }
    heap_free(files->home->heap, idle.list);
}

bool value_keep_is_listed(const struct value_files *files, uint64_t index, uint32_t number)
{
    struct buffer list = {.heap = files->home->heap};
    bool is_listed = false;
    if (checkpoint_read_list(files->home->disk, files->group, index, &list) == OK) {
        struct span rest = buffer_span(&list);
        for (struct listed_file listed; value_list_next(&rest, &listed);)
            is_listed |= listed.number == number;
    }
    buffer_free(&list);
    return is_listed;
}
