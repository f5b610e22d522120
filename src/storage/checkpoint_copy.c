/* Value files that come from a peer (checkpoint_copy.h). */
#include "storage/checkpoint_copy.h"

#include "base/compare.h"
#include "base/error.h"
#include "storage/checkpoint_internal.h"

void annex_copy_close(struct annex_copy *copy)
{
    if (copy->is_open)
        copy->disk->close(copy->disk, copy->handle);
    copy->is_open = false;
}

/* A member that must adopt again, since the log was cut during a long transfer, would never catch up if it read all. */
static uint64_t bytes_in_use(const struct annex_copy *copy, struct value_name name)
{
    uint32_t number = copy->in_use != nullptr ? value_files_number_of(copy->in_use, name) : 0;
    struct value_file_status file;
    bool is_sound = number != 0 && value_files_from(copy->in_use, number, &file) && !file.is_condemned;
    return is_sound ? smaller(file.written_bytes, copy->file.size) : 0;
}

static int open_next(struct annex_copy *copy)
{
    char name[DISK_NAME_SIZE_MAX];
    annex_copy_close(copy);
    copy->first_frame += value_frames_of(copy->file.size);
    copy->whole_bytes = 0;
    if (!value_list_next(&copy->rest, &copy->file)) {
        copy->stage = COPY_IS_DONE;
        return OK;
    }
    value_name_print(name, value_name_of(copy->group, &copy->file));
    copy->seed = value_seed(name);
    copy->whole_bytes = bytes_in_use(copy, value_name_of(copy->group, &copy->file));
    copy->stage = COPY_CHECKS;
    int result = copy->disk->open(copy->disk, name, true, &copy->handle);
    copy->is_open = result == OK;
    return result;
}

/* True: the file may have more that is whole. What cannot be read is fetched like what is missing. */
static bool check_piece(struct annex_copy *copy)
{
    uint64_t file_size = 0;
    (void)copy->disk->size(copy->disk, copy->handle, &file_size);
    uint64_t end = smaller(file_size / DISK_ALIGNMENT * DISK_ALIGNMENT, copy->file.size), begin = copy->whole_bytes;
    size_t size = (size_t)smaller(beyond(end, begin), READ_SIZE_MAX);
    void *block = nullptr;
    uint8_t *blocks = size > 0 ? disk_memory(copy->heap, size, &block) : nullptr;
    if (blocks != nullptr && copy->disk->read(copy->disk, copy->handle, begin, blocks, size) == OK)
        while (
            copy->whole_bytes < begin + size &&
            value_blocks_are_whole(copy->seed, copy->whole_bytes, blocks + (copy->whole_bytes - begin), DISK_ALIGNMENT))
            copy->whole_bytes += DISK_ALIGNMENT;
    heap_free(copy->heap, block);
    return copy->whole_bytes == begin + size && copy->whole_bytes < end;
}

/* The process that wrote what is there may have died before it was durable. */
int annex_copy_step(struct annex_copy *copy, struct disk_request *request)
{
    if (copy->stage == COPY_OPENS)
        return open_next(copy);
    if (check_piece(copy))
        return OK;
    copy->stage = copy->whole_bytes < copy->file.size ? COPY_TAKES : COPY_OPENS;
    *request = (struct disk_request){.op = DISK_SYNC, .handle = copy->handle};
    return copy->whole_bytes > 0;
}

uint64_t annex_copy_offset(const struct annex_copy *copy)
{
    return (copy->first_frame + copy->whole_bytes / VALUE_FRAME_BYTES) * FRAME_CONTENT;
}

uint64_t annex_copy_end(const struct annex_copy *copy)
{
    return (copy->first_frame + value_frames_of(copy->file.size)) * FRAME_CONTENT;
}

/* Blocks that are there already are not written again, since an older checkpoint may need them. */
int annex_copy_take(struct annex_copy *copy, struct span frames, struct disk_request *request, void **block)
{
    uint64_t first = copy->whole_bytes / VALUE_FRAME_BYTES, count = frames.size / FRAME_CONTENT;
    if (frames.size % FRAME_CONTENT != 0 || first + count > value_frames_of(copy->file.size))
        return ERROR_CORRUPT;
    for (uint64_t i = 0; i < count; i++)
        if (checkpoint_frame_hash(frames.data + i * FRAME_CONTENT, FRAME_CONTENT) !=
            load_u64(copy->file.hashes.data + (first + i) * sizeof(uint64_t)))
            return ERROR_CORRUPT;
    uint64_t begin = first * VALUE_FRAME_BYTES, end = smaller(begin + count * VALUE_FRAME_BYTES, copy->file.size);
    uint8_t *blocks = disk_memory(copy->heap, (size_t)(end - begin), block);
    if (blocks == nullptr)
        return ERROR_NO_MEMORY;
    value_blocks_of_frames(frames.data, blocks, (size_t)(end - begin));
    value_blocks_seal(copy->seed, begin, blocks, (size_t)(end - begin));
    *request = (struct disk_request){.op = DISK_WRITE_DURABLE,
                                     .handle = copy->handle,
                                     .offset = copy->whole_bytes,
                                     .data = blocks + (copy->whole_bytes - begin),
                                     .size = (size_t)(end - copy->whole_bytes)};
    copy->whole_bytes = end;
    copy->stage = end < copy->file.size ? COPY_TAKES : COPY_OPENS;
    return OK;
}
