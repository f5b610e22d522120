/* Notes (note.h).
 *
 *   first block: 0 u32 crc of its bytes from 4 on    4 u16 version    6 u16 low bits of the size
 *                8 u64 magic "LKNOTE"
 *                16 u64 cluster    24 u32 node    28 u32 crc of the other blocks, 0 if there are none
 *                32 bytes, then zeros
 *   other blocks: the rest of the bytes, then zeros
 *
 * The version is the number of blocks: what fits into one is written as it has always been, and a program that knows
 * version 1 alone refuses the longer one by its version instead of reading half of it. */
#include "storage/note.h"

#include <stdio.h>
#include <string.h>

#include "base/crc32c.h"
#include "base/error.h"
#include "storage/disk_memory.h"

#define NOTE_MAGIC UINT64_C(0x000045544f4e4b4c)

enum { HEAD_SIZE = 32, BLOCK_SIZE = DISK_ALIGNMENT, BLOCKS_MAX = 2048 };

_Static_assert(BLOCKS_MAX * BLOCK_SIZE - HEAD_SIZE == NOTE_BYTES_MAX, "the blocks hold the longest note");

static uint32_t blocks_of(size_t size)
{
    return (uint32_t)((HEAD_SIZE + size + BLOCK_SIZE - 1) / BLOCK_SIZE);
}

static void encode(uint64_t cluster, uint32_t node, struct span bytes, uint8_t *out)
{
    size_t size = (size_t)blocks_of(bytes.size) * BLOCK_SIZE;
    memset(out, 0, size);
    store_u16(out + 4, (uint16_t)blocks_of(bytes.size));
    store_u16(out + 6, (uint16_t)bytes.size);
    store_u64(out + 8, NOTE_MAGIC);
    store_u64(out + 16, cluster);
    store_u32(out + 24, node);
    if (bytes.size > 0)
        memcpy(out + HEAD_SIZE, bytes.data, bytes.size);
    if (size > BLOCK_SIZE)
        store_u32(out + 28, crc32c(0, out + BLOCK_SIZE, size - BLOCK_SIZE));
    store_u32(out, crc32c(0, out + 4, BLOCK_SIZE - 4));
}

/* The number of blocks tells the high bits. */
static size_t size_of(const uint8_t *in)
{
    size_t room = (size_t)load_u16(in + 4) * BLOCK_SIZE - HEAD_SIZE;
    size_t unused = (uint16_t)(room - load_u16(in + 6));
    return unused <= room ? room - unused : SIZE_MAX;
}

static int check(const uint8_t *in, uint64_t cluster, uint32_t node)
{
    if (load_u64(in + 8) != NOTE_MAGIC || load_u32(in) != crc32c(0, in + 4, BLOCK_SIZE - 4))
        return ERROR_CORRUPT;
    if (load_u16(in + 4) == 0 || load_u16(in + 4) > BLOCKS_MAX)
        return ERROR_VERSION;
    if (load_u64(in + 16) != cluster)
        return ERROR_WRONG_CLUSTER;
    if (load_u32(in + 24) != node)
        return ERROR_WRONG_NODE;
    bool suits = size_of(in) <= NOTE_BYTES_MAX && blocks_of(size_of(in)) == load_u16(in + 4);
    return suits ? OK : ERROR_CORRUPT;
}

bool note_is_whole(struct span file, struct note_owner *owner)
{
    const uint8_t *in = file.data;
    if (file.size < BLOCK_SIZE)
        return false;
    *owner = (struct note_owner){load_u64(in + 16), load_u32(in + 24)};
    if (check(in, owner->cluster, owner->node) != OK)
        return false;
    size_t size = (size_t)load_u16(in + 4) * BLOCK_SIZE;
    return size == BLOCK_SIZE ||
           (size <= file.size && load_u32(in + 28) == crc32c(0, in + BLOCK_SIZE, size - BLOCK_SIZE));
}

/* Appends what the blocks behind the first hold. */
static int read_rest(struct disk *disk, uint32_t handle, const uint8_t *first, struct buffer *out)
{
    size_t size = (size_t)(load_u16(first + 4) - 1) * BLOCK_SIZE;
    void *memory;
    uint8_t *blocks = disk_memory(out->heap, size, &memory);
    if (blocks == NULL)
        return ERROR_NO_MEMORY;
    int result = ERROR_CORRUPT;
    if (disk->read(disk, handle, BLOCK_SIZE, blocks, size) == OK && load_u32(first + 28) == crc32c(0, blocks, size))
        result = buffer_append(out, blocks, size_of(first) - out->size) ? OK : ERROR_NO_MEMORY;
    heap_free(out->heap, memory);
    return result;
}

/* A file that is too short or cannot be read is a damaged one. */
static int read_blocks(struct disk *disk, uint32_t handle, uint64_t cluster, uint32_t node, uint8_t *first,
                       struct buffer *out)
{
    if (disk->read(disk, handle, 0, first, BLOCK_SIZE) != OK)
        return ERROR_CORRUPT;
    int result = check(first, cluster, node);
    if (result != OK)
        return result;
    bool longer = load_u16(first + 4) > 1;
    if (!buffer_append(out, first + HEAD_SIZE, longer ? BLOCK_SIZE - HEAD_SIZE : size_of(first)))
        return ERROR_NO_MEMORY;
    return longer ? read_rest(disk, handle, first, out) : OK;
}

/* Behind the `size` bytes lie as many again, into which they are read back. */
static int write_new(struct disk *disk, const char *name, uint8_t *blocks, size_t size)
{
    uint32_t handle;
    struct disk_request remove = {.op = DISK_REMOVE, .name = name};
    int result = disk->now(disk, &remove);
    if (result == OK)
        result = disk->open(disk, name, true, &handle);
    if (result != OK)
        return result;
    struct disk_request write = {.op = DISK_WRITE_DURABLE, .handle = handle, .data = blocks, .size = size};
    result = disk->now(disk, &write);
    if (result == OK)
        result = disk->read(disk, handle, 0, blocks + size, size);
    if (result == OK && memcmp(blocks, blocks + size, size) != 0)
        result = ERROR_IO;
    disk->close(disk, handle);
    return result;
}

int note_write(struct disk *disk, struct heap *heap, const char *name, uint64_t cluster, uint32_t node,
               struct span bytes)
{
    if (bytes.size > NOTE_BYTES_MAX)
        return ERROR_TOO_LARGE;
    size_t size = (size_t)blocks_of(bytes.size) * BLOCK_SIZE;
    void *memory;
    uint8_t *blocks = disk_memory(heap, 2 * size, &memory);
    if (blocks == NULL)
        return ERROR_NO_MEMORY;
    char fresh[NOTE_NAME_SIZE_MAX + 8];
    snprintf(fresh, sizeof fresh, "%.*s.new", NOTE_NAME_SIZE_MAX, name);
    encode(cluster, node, bytes, blocks);
    int result = write_new(disk, fresh, blocks, size);
    if (result == OK) {
        struct disk_request rename = {.op = DISK_RENAME, .name = fresh, .name_to = name};
        result = disk->now(disk, &rename);
    }
    heap_free(heap, memory);
    return result;
}

int note_read(struct disk *disk, const char *name, uint64_t cluster, uint32_t node, struct buffer *out)
{
    buffer_clear(out);
    uint32_t handle;
    int result = disk->open(disk, name, false, &handle);
    if (result != OK)
        return result;
    void *memory;
    uint8_t *first = disk_memory(out->heap, BLOCK_SIZE, &memory);
    result = first != NULL ? read_blocks(disk, handle, cluster, node, first, out) : ERROR_NO_MEMORY;
    disk->close(disk, handle);
    heap_free(out->heap, memory);
    return result;
}
