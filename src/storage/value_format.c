/* Names, blocks and lists of value files (value_format.h). */
#include "storage/value_format.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/compare.h"
#include "base/crc32c.h"
#include "storage/checkpoint.h"

#define NAME_BEGINNING "values-"

void value_name_print(char out[DISK_NAME_SIZE_MAX], struct value_name name)
{
    (void)snprintf(out, DISK_NAME_SIZE_MAX, NAME_BEGINNING "%" PRIu32 "-%" PRIx64 "-%" PRIu32, name.group, name.start,
                   name.serial);
}

bool value_name_parse(const char *text, struct value_name *out)
{
    char printed[DISK_NAME_SIZE_MAX], *end;
    if (strncmp(text, NAME_BEGINNING, strlen(NAME_BEGINNING)) != 0)
        return false;
    out->group = (uint32_t)strtoull(text + strlen(NAME_BEGINNING), &end, 10);
    out->start = strtoull(end + (*end == '-'), &end, 16);
    out->serial = (uint32_t)strtoull(end + (*end == '-'), &end, 10);
    value_name_print(printed, *out);
    return strcmp(text, printed) == 0;
}

uint32_t value_seed(const char *name)
{
    return crc32c(0, name, strlen(name));
}

static uint32_t checksum_of(uint32_t seed, uint64_t offset, const uint8_t *block)
{
    return crc32c(seed ^ (uint32_t)offset, block, VALUE_BLOCK_CONTENT);
}

void value_blocks_seal(uint32_t seed, uint64_t offset, uint8_t *blocks, size_t size)
{
    for (size_t at = 0; at < size; at += DISK_ALIGNMENT)
        store_u32(blocks + at + VALUE_BLOCK_CONTENT, checksum_of(seed, offset + at, blocks + at));
}

bool value_blocks_are_whole(uint32_t seed, uint64_t offset, const uint8_t *blocks, size_t size)
{
    for (size_t at = 0; at < size; at += DISK_ALIGNMENT)
        if (load_u32(blocks + at + VALUE_BLOCK_CONTENT) != checksum_of(seed, offset + at, blocks + at))
            return false;
    return true;
}

void value_blocks_copy(const uint8_t *blocks, size_t skipped, uint8_t *out, size_t size)
{
    for (size_t count; size > 0; blocks += DISK_ALIGNMENT, skipped = 0, out += count, size -= count) {
        count = (size_t)smaller(size, VALUE_BLOCK_CONTENT - skipped);
        memmove(out, blocks + skipped, count);
    }
}

void value_blocks_of_frames(const uint8_t *frames, uint8_t *blocks, size_t size)
{
    for (size_t at = 0; at < size; at += DISK_ALIGNMENT)
        memcpy(blocks + at,
               frames + at / VALUE_FRAME_BYTES * CHECKPOINT_FRAME_CONTENT +
                   at % VALUE_FRAME_BYTES / DISK_ALIGNMENT * VALUE_BLOCK_CONTENT,
               VALUE_BLOCK_CONTENT);
}

bool value_list_next(struct span *rest, struct listed_file *out)
{
    struct span bytes = *rest;
    const uint8_t *head = span_take(&bytes, VALUE_LIST_HEAD_SIZE);
    if (head == nullptr)
        return false;
    *out = (struct listed_file){.number = load_u32(head),
                                .size = load_u32(head + 4),
                                .start = load_u64(head + 8),
                                .serial = load_u32(head + 16)};
    out->hashes.size = value_frames_of(out->size) * sizeof(uint64_t);
    out->hashes.data = span_take(&bytes, out->hashes.size);
    if (out->hashes.data == nullptr || out->size == 0 || out->size % DISK_ALIGNMENT != 0)
        return false;
    *rest = bytes;
    return true;
}

bool value_list_has(struct span list, struct value_name name)
{
    for (struct listed_file file; value_list_next(&list, &file);)
        if (value_name_equal(value_name_of(name.group, &file), name))
            return true;
    return false;
}

uint64_t value_list_frames(struct span list)
{
    uint64_t frames = 0;
    uint32_t last_number = 0;
    for (struct listed_file file; value_list_next(&list, &file); last_number = file.number) {
        if (file.number <= last_number)
            return UINT64_MAX;
        frames += value_frames_of(file.size);
    }
    return list.size == 0 ? frames : UINT64_MAX;
}
