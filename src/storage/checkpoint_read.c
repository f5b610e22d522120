/* Reading checkpoints: which one is the youngest that is whole, and pieces of it. */
#include <stdio.h>

#include "base/compare.h"
#include "base/error.h"
#include "storage/aside.h"
#include "storage/checkpoint_annex.h"
#include "storage/checkpoint_internal.h"

enum { CANDIDATES_MAX = 8 };

struct file {
    struct checkpoint_head head;
    uint32_t handle, seed;
    bool is_open;
};

struct checkpoint_reader {
    struct heap *heap;
    struct disk *disk;
    struct file own, base;
    struct annex annex;
    uint8_t *scratch;
    void *scratch_block;
    size_t scratch_size;
};

static int scratch_reserve(struct checkpoint_reader *reader, size_t size)
{
    if (size <= reader->scratch_size)
        return OK;
    heap_free(reader->heap, reader->scratch_block);
    reader->scratch_size = 0;
    reader->scratch = disk_memory(reader->heap, size, &reader->scratch_block);
    if (reader->scratch == NULL)
        return ERROR_NO_MEMORY;
    reader->scratch_size = size;
    return OK;
}

static int head_read(struct checkpoint_reader *reader, struct file *file, uint32_t group, uint64_t index)
{
    uint64_t size = 0;
    int result = reader->disk->size(reader->disk, file->handle, &size);
    if (result == OK && size < FILE_HEAD_SIZE)
        return ERROR_CORRUPT;
    if (result == OK)
        result = scratch_reserve(reader, FILE_HEAD_SIZE);
    if (result == OK)
        result = reader->disk->read(reader->disk, file->handle, 0, reader->scratch, FILE_HEAD_SIZE);
    if (result == OK)
        result = checkpoint_head_decode(reader->scratch, &file->head);
    if (result != OK)
        return result;
    bool right = file->head.group == group && file->head.index == index &&
                 size >= FILE_HEAD_SIZE + checkpoint_frames_size(checkpoint_own_size(&file->head));
    file->seed = checkpoint_seed(&file->head);
    return right ? OK : ERROR_CORRUPT;
}

static int file_open(struct checkpoint_reader *reader, struct file *file, uint32_t group, uint64_t index)
{
    char name[DISK_NAME_SIZE_MAX];
    checkpoint_name(name, group, index, false);
    int result = reader->disk->open(reader->disk, name, false, &file->handle);
    file->is_open = result == OK;
    return result == OK ? head_read(reader, file, group, index) : result;
}

static int base_open(struct checkpoint_reader *reader)
{
    const struct checkpoint_head *own = &reader->own.head, *base = &reader->base.head;
    int result = file_open(reader, &reader->base, own->group, own->base.index);
    if (result != OK)
        return result == ERROR_NOT_FOUND ? ERROR_CORRUPT : result;
    bool right = base->base.index == 0 && base->size == own->base.size && base->digest == own->base.digest;
    return right ? OK : ERROR_CORRUPT;
}

static int list_read(struct checkpoint_reader *reader, struct buffer *out)
{
    const struct checkpoint_head *head = &reader->own.head;
    int result = OK;
    struct span bytes;
    for (uint64_t done = 0; result == OK && done < head->annex.list_size; done += bytes.size) {
        result = checkpoint_read(reader, head->annex.list_at + done,
                                 (size_t)smaller(head->annex.list_size - done, FRAME_CONTENT), &bytes);
        if (result == OK && !buffer_append(out, bytes.data, bytes.size))
            result = ERROR_NO_MEMORY;
    }
    return result;
}

static void reader_close(struct checkpoint_reader *reader)
{
    if (reader->own.is_open)
        reader->disk->close(reader->disk, reader->own.handle);
    if (reader->base.is_open)
        reader->disk->close(reader->disk, reader->base.handle);
    annex_close(&reader->annex, reader->heap, reader->disk);
    heap_free(reader->heap, reader->scratch_block);
}

int checkpoint_read_list(struct disk *disk, uint32_t group, uint64_t index, struct buffer *out)
{
    struct checkpoint_reader reader = {.heap = out->heap, .disk = disk};
    int result = file_open(&reader, &reader.own, group, index);
    if (result == OK)
        result = list_read(&reader, out);
    reader_close(&reader);
    return result;
}

/* All files are opened now, so that they outlive their removal as the checkpoint's own does. */
static int values_open(struct checkpoint_reader *reader)
{
    struct buffer list = {.heap = reader->heap};
    int result = list_read(reader, &list);
    if (result == OK)
        result = annex_open(&reader->annex, reader->heap, reader->disk, &reader->own.head, buffer_span(&list));
    buffer_free(&list);
    return result;
}

/* If it fails at the base or the annex, `head` is that of the file all the same. */
int checkpoint_open(struct checkpoint_reader **out, struct heap *heap, struct disk *disk, uint32_t group,
                    uint64_t index, struct checkpoint_head *head)
{
    struct checkpoint_reader *reader = heap_alloc_zero(heap, sizeof *reader);
    if (reader == NULL)
        return ERROR_NO_MEMORY;
    reader->heap = heap;
    reader->disk = disk;
    int result = file_open(reader, &reader->own, group, index);
    if (result == OK)
        *head = reader->own.head;
    if (result == OK && head->base.index != 0)
        result = base_open(reader);
    if (result == OK && head->annex.size != 0)
        result = values_open(reader);
    if (result == OK)
        *out = reader;
    else
        checkpoint_reader_free(reader);
    return result;
}

static size_t frame_content(const struct file *file, uint64_t frame)
{
    uint64_t left = checkpoint_own_size(&file->head) - frame * FRAME_CONTENT;
    return left < FRAME_CONTENT ? (size_t)left : FRAME_CONTENT;
}

/* Reads frames of one file into the scratch, behind `before` full ones. The contents move together at its front. */
static int frames_read(struct checkpoint_reader *reader, const struct file *file, uint64_t first, uint64_t last,
                       size_t before)
{
    uint8_t *frames = reader->scratch + before * FRAME_SIZE, *together = reader->scratch + before * FRAME_CONTENT;
    size_t span = (size_t)(last - first) * FRAME_SIZE + checkpoint_frame_size(frame_content(file, last));
    int result = reader->disk->read(reader->disk, file->handle, checkpoint_frame_offset(first), frames, span);
    for (uint64_t frame = first; result == OK && frame <= last; frame++) {
        const uint8_t *at = frames + (frame - first) * FRAME_SIZE;
        size_t content = frame_content(file, frame);
        result = checkpoint_frame_check(at, file->seed, frame, content);
        if (result == OK)
            memmove(together, at + FRAME_HEADER_SIZE, content);
        together += content;
    }
    return result == ERROR_INVALID ? ERROR_CORRUPT : result;
}

int checkpoint_read(struct checkpoint_reader *reader, uint64_t offset, size_t size, struct span *bytes)
{
    const struct checkpoint_head *head = &reader->own.head;
    *bytes = span_of(NULL, 0);
    if (offset >= head->size || size == 0)
        return OK;
    if (size > READ_SIZE_MAX)
        size = READ_SIZE_MAX;
    if (size > head->size - offset)
        size = (size_t)(head->size - offset);
    uint64_t first = offset / FRAME_CONTENT, last = (offset + size - 1) / FRAME_CONTENT;
    uint64_t left = head->size - last * FRAME_CONTENT;
    uint64_t own_frames = (checkpoint_own_size(head) + FRAME_CONTENT - 1) / FRAME_CONTENT;
    size_t own = first >= own_frames ? 0 : (size_t)((last < own_frames ? last + 1 : own_frames) - first);
    int result = scratch_reserve(reader, (size_t)(last - first) * FRAME_SIZE +
                                             checkpoint_frame_size(left < FRAME_CONTENT ? left : FRAME_CONTENT));
    if (result == OK && own > 0)
        result = frames_read(reader, &reader->own, first, first + own - 1, 0);
    if (result == OK && last >= own_frames && head->annex.size == 0)
        result = frames_read(reader, &reader->base, first + own - own_frames, last - own_frames, own);
    for (size_t i = own; result == OK && first + i <= last && head->annex.size != 0; i++)
        result = annex_read(&reader->annex, reader->disk, first + i - own_frames, reader->scratch + i * FRAME_SIZE,
                            reader->scratch + i * FRAME_CONTENT);
    if (result == OK)
        *bytes = span_of(reader->scratch + (offset - first * FRAME_CONTENT), size);
    return result;
}

struct value_name checkpoint_damaged_values(const struct checkpoint_reader *reader)
{
    return reader->annex.damaged;
}

void checkpoint_reader_free(struct checkpoint_reader *reader)
{
    reader_close(reader);
    heap_free(reader->heap, reader);
}

int checkpoint_verify(struct heap *heap, struct disk *disk, uint64_t cluster, uint32_t group, uint64_t index,
                      struct checkpoint_head *head)
{
    struct checkpoint_reader *reader;
    int result = checkpoint_open(&reader, heap, disk, group, index, head);
    if (result != OK)
        return result;
    if (head->cluster != cluster)
        result = ERROR_WRONG_CLUSTER;
    uint64_t digest = 0;
    for (uint64_t offset = 0; result == OK && offset < head->size - head->annex.size;) {
        struct span bytes;
        result = checkpoint_read(reader, offset, FRAME_CONTENT, &bytes);
        if (result == OK)
            digest = checkpoint_digest_add(digest, bytes.data, bytes.size);
        offset += FRAME_CONTENT;
    }
    struct buffer list = {.heap = heap};
    if (result == OK)
        result = list_read(reader, &list);
    if (result == OK && checkpoint_digest_close(annex_digest(digest, buffer_span(&list)), head) != head->digest)
        result = ERROR_CORRUPT;
    buffer_free(&list);
    checkpoint_reader_free(reader);
    return result;
}

static int leftovers_remove(struct disk *disk, uint32_t group, const struct checkpoint_head *youngest,
                            const uint64_t *finished, uint32_t count)
{
    char name[DISK_NAME_SIZE_MAX];
    struct disk_request request = {.op = DISK_REMOVE, .name = name};
    uint64_t temporary[CANDIDATES_MAX];
    uint32_t temporary_count = 0;
    int result = checkpoint_indexes(disk, group, true, temporary, CANDIDATES_MAX, &temporary_count);
    for (uint32_t i = 0; result == OK && i < temporary_count && i < CANDIDATES_MAX; i++) {
        checkpoint_name(name, group, temporary[i], true);
        result = disk->now(disk, &request);
    }
    for (uint32_t i = 0; result == OK && i < count; i++) {
        checkpoint_name(name, group, finished[i], false);
        if (!checkpoint_is_kept(youngest, i, finished[i]))
            result = disk->now(disk, &request);
    }
    return result;
}

static bool is_damage(int result)
{
    return result == ERROR_CORRUPT || result == ERROR_IO;
}

/* What is wrong with the base of the youngest checkpoint, if that is damaged; NULL: nothing. `good` is the place of the
 * youngest one that can be used, so those before it were tried. */
static const char *base_fault(const uint64_t *indexes, uint32_t count, uint32_t good, uint64_t base_index)
{
    uint32_t place = 0;
    while (place < count && indexes[place] != base_index)
        place++;
    return base_index == 0 ? NULL : place == count ? "missing" : place < good ? "damaged" : NULL;
}

/* Names the damaged ones, which are the youngest `damaged`. */
static void damage_name(uint32_t group, const uint64_t *indexes, uint32_t count, uint32_t damaged, uint64_t base_index,
                        char *why, size_t why_size)
{
    char name[DISK_NAME_SIZE_MAX], base[DISK_NAME_SIZE_MAX];
    const char *fault = base_fault(indexes, count, damaged, base_index);
    checkpoint_name(name, group, indexes[0], false);
    checkpoint_name(base, group, base_index, false);
    if (fault != NULL)
        (void)snprintf(why, why_size, "%s is %s, and %s has only the changes since", base, fault, name);
    else
        (void)snprintf(why, why_size, damaged > 1 ? "%s and %u before it are damaged" : "%s is damaged", name,
                       damaged - 1);
}

/* False: the checkpoint lacks no value file. */
static bool name_lost_values(struct heap *heap, struct disk *disk, uint32_t group, uint64_t index, char *why,
                             size_t why_size)
{
    struct checkpoint_reader reader = {.heap = heap, .disk = disk};
    char name[DISK_NAME_SIZE_MAX], missing[DISK_NAME_SIZE_MAX];
    checkpoint_name(name, group, index, false);
    bool is_lost = file_open(&reader, &reader.own, group, index) == OK && reader.own.head.annex.size != 0 &&
                   values_open(&reader) == ERROR_CORRUPT && reader.annex.damaged.serial != 0;
    value_name_print(missing, reader.annex.damaged);
    if (is_lost)
        (void)snprintf(why, why_size, "%s is missing or too short, and %s needs it", missing, name);
    reader_close(&reader);
    return is_lost;
}

int checkpoint_latest(struct heap *heap, struct disk *disk, uint64_t cluster, uint32_t group,
                      struct checkpoint_head *head, char *why, size_t why_size)
{
    uint64_t indexes[CANDIDATES_MAX];
    uint32_t count = 0;
    if (why_size > 0)
        why[0] = '\0';
    int result = checkpoint_indexes(disk, group, false, indexes, CANDIDATES_MAX, &count);
    if (result != OK)
        return result;
    if (count > CANDIDATES_MAX)
        count = CANDIDATES_MAX;
    uint32_t damaged = 0;
    uint64_t base_index = 0; /* of the youngest */
    result = ERROR_NOT_FOUND;
    head->base.index = 0;
    for (; damaged < count; damaged++) {
        result = checkpoint_verify(heap, disk, cluster, group, indexes[damaged], head);
        base_index = damaged == 0 ? head->base.index : base_index;
        /* Only damage makes an older one the best there is. */
        if (!is_damage(result))
            break;
    }
    if (damaged > 0 && (result == OK || damaged == count)) {
        if (!name_lost_values(heap, disk, group, indexes[0], why, why_size))
            damage_name(group, indexes, count, damaged, base_index, why, why_size);
        return result == OK ? OK : ERROR_CORRUPT;
    }
    if (result == OK)
        return leftovers_remove(disk, group, head, indexes, count);
    if (result == ERROR_NOT_FOUND)
        return leftovers_remove(disk, group, head, indexes, 0) == OK ? ERROR_NOT_FOUND : ERROR_IO;
    char name[DISK_NAME_SIZE_MAX];
    checkpoint_name(name, group, indexes[damaged], false);
    (void)snprintf(why, why_size, "%s cannot be used: %s", name,
                   result == ERROR_VERSION ? "this build does not read its format; start the one that wrote it"
                                           : error_text(result));
    return result;
}

int checkpoint_set_aside(struct disk *disk, uint32_t group, uint64_t index, uint64_t *youngest)
{
    uint64_t indexes[CANDIDATES_MAX];
    uint32_t count = 0;
    int result = checkpoint_indexes(disk, group, false, indexes, CANDIDATES_MAX, &count);
    for (uint32_t i = 0; result == OK && i < count && i < CANDIDATES_MAX && indexes[i] > index; i++) {
        char name[DISK_NAME_SIZE_MAX];
        checkpoint_name(name, group, indexes[i], false);
        *youngest = indexes[0];
        result = aside_put(disk, name);
    }
    return result;
}
