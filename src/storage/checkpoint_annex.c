/* The value files of a checkpoint, as frames of its content (checkpoint_annex.h). */
#include "storage/checkpoint_annex.h"

#include <string.h>

#include "base/compare.h"
#include "base/error.h"
#include "base/hash.h"
#include "base/sorted.h"
#include "storage/checkpoint_internal.h"

static_assert((int)VALUE_FRAME_BYTES == FRAME_SIZE &&
                  VALUE_FRAME_BYTES / DISK_ALIGNMENT * VALUE_BLOCK_CONTENT <= FRAME_CONTENT,
              "a frame of a value file fits one of a checkpoint");

static int open_file(struct annex *annex, struct disk *disk, uint32_t group, const struct listed_file *listed,
                     uint64_t first_frame)
{
    char name[DISK_NAME_SIZE_MAX];
    value_name_print(name, value_name_of(group, listed));
    struct annexed_file file = {value_name_of(group, listed), listed->size, .seed = value_seed(name),
                                .first_frame = first_frame};
    uint64_t size = 0;
    int result = disk->open(disk, name, false, &file.handle);
    if (result == OK) {
        annex->files[annex->count++] = file;
        result = disk->size(disk, file.handle, &size);
    }
    if (result != ERROR_NOT_FOUND && (result != OK || size >= listed->size))
        return result;
    annex->damaged = file.name;
    return ERROR_CORRUPT;
}

int annex_open(struct annex *annex, struct heap *heap, struct disk *disk, const struct checkpoint_head *head,
               struct span list)
{
    if (value_list_frames(list) != head->annex.size / FRAME_CONTENT)
        return ERROR_CORRUPT;
    size_t count = 0;
    struct listed_file listed;
    for (struct span rest = list; value_list_next(&rest, &listed);)
        count++;
    annex->files = heap_alloc(heap, count * sizeof *annex->files);
    int result = annex->files != nullptr ? OK : ERROR_NO_MEMORY;
    for (uint64_t frame = 0; result == OK && value_list_next(&list, &listed); frame += value_frames_of(listed.size))
        result = open_file(annex, disk, head->group, &listed, frame);
    return result;
}

void annex_close(struct annex *annex, struct heap *heap, struct disk *disk)
{
    for (uint32_t i = 0; i < annex->count; i++)
        disk->close(disk, annex->files[i].handle);
    heap_free(heap, annex->files);
}

int annex_read(struct annex *annex, struct disk *disk, uint64_t frame, uint8_t *scratch, uint8_t *out)
{
    uint32_t behind = 0;
    sorted_search(behind, annex->count, annex->files[middle].first_frame <= frame);
    const struct annexed_file *file = &annex->files[behind - 1];
    uint64_t offset = (frame - file->first_frame) * VALUE_FRAME_BYTES;
    size_t size = (size_t)smaller(file->size - offset, VALUE_FRAME_BYTES);
    int result = disk->read(disk, file->handle, offset, scratch, size);
    if (result == ERROR_INVALID || (result == OK && !value_blocks_are_whole(file->seed, offset, scratch, size)))
        result = ERROR_CORRUPT;
    if (result != OK) {
        annex->damaged = file->name;
        return result;
    }
    size_t content = size / DISK_ALIGNMENT * VALUE_BLOCK_CONTENT;
    value_blocks_copy(scratch, 0, out, content);
    memset(out + content, 0, FRAME_CONTENT - content);
    return OK;
}

uint64_t annex_digest(uint64_t digest, struct span list)
{
    for (struct listed_file listed; value_list_next(&list, &listed);)
        for (size_t at = 0; at < listed.hashes.size; at += sizeof(uint64_t))
            digest = hash_mix(digest, load_u64(listed.hashes.data + at));
    return digest;
}
