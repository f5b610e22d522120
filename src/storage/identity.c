/* The identity of a data directory: one small file, each of whose two blocks holds a copy.
 *
 * As stable storage on two disks does it, the copies are written one after the other, each durable and read
 * back before the other is touched, the worse one first: so at every moment one of them is good, and holds either the
 * new or the preceding identity. A new file gets its name when both copies are durable.
 *
 *   copy: 0 u32 crc of bytes 4 to 4095    4 u16 version    6 u8 initialised    7 u8 zero    8 u64 magic "LKIDENTI"
 *        16 u64 number of the writing    24 u64 cluster    32 u64 incarnation    40 u32 node
 *        44 u8 forgot    45 u8 standing    46 u8 birth level    47 u8 count of lives
 *        48 u64 tag (0: the cluster)    56 u64 since    64 cluster's name    128 protocol
 *       192 lives, each u32 node and u64 since    960 u64 boot    968 for each life u64 latest start
 *      1480 8 u64 starts before the last one, the latest first
 *      1544 u32 count of first members    1548 u32 each of them
 *      1804 lives beyond the first 64, each u32 node, u64 since and u64 latest start    then zeros
 *
 * The version is the level of the newest thing that the directory may hold, at least 1: a build that does not speak it
 * refuses the directory. One of level 1 ignores what stands behind the node, and writes zeros there. Builds
 * below level 7 do the same with the first members.
 *
 * Limits: one disk only; the copies guard against torn writes and single bad sectors, not against its loss. */
#include "storage/identity.h"

#include <string.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/error.h"
#include "contract/level.h"
#include "storage/disk_memory.h"

#define COPY_MAGIC UINT64_C(0x49544e4544494b4c)

enum {
    COPY_COUNT = 2,
    COPY_SIZE = DISK_ALIGNMENT,
    AT_NAME = 64,
    AT_PROTOCOL = AT_NAME + IDENTITY_TEXT_MAX,
    AT_LIVES = AT_PROTOCOL + IDENTITY_TEXT_MAX,
    LIFE_SIZE = 12,
    FIRST_LIVES = 64,
    AT_BOOT = AT_LIVES + FIRST_LIVES * LIFE_SIZE,
    AT_LATEST = AT_BOOT + 8,
    AT_STARTS = AT_LATEST + FIRST_LIVES * 8,
    AT_FOUNDERS = AT_STARTS + IDENTITY_STARTS_MAX * 8,
    AT_MORE_LIVES = AT_FOUNDERS + 4 + IDENTITY_FOUNDERS_MAX * 4,
};
_Static_assert(AT_MORE_LIVES + (IDENTITY_LIVES_MAX - FIRST_LIVES) * (LIFE_SIZE + 8) <= COPY_SIZE, "all lives fit");
_Static_assert(AT_BOOT == 960 && AT_STARTS == 1480 && AT_FOUNDERS == 1544, "as the format above says");

static const char file_name[] = "identity";
static const char file_name_new[] = "identity.new";

struct copy {
    int status; /* OK, ERROR_CORRUPT, ERROR_VERSION, ... */
    uint64_t number;
    struct identity identity;
};

static size_t life_offset(size_t place)
{
    return place < FIRST_LIVES ? AT_LIVES + place * LIFE_SIZE : AT_MORE_LIVES + (place - FIRST_LIVES) * (LIFE_SIZE + 8);
}

static size_t latest_offset(size_t place)
{
    return place < FIRST_LIVES ? AT_LATEST + place * 8 : life_offset(place) + LIFE_SIZE;
}

static void copy_encode(const struct identity *identity, uint64_t number, uint8_t *out)
{
    memset(out, 0, COPY_SIZE);
    store_u16(out + 4, (uint16_t)(identity->level > LEVEL_OLDEST ? identity->level : LEVEL_OLDEST));
    out[6] = identity->initialised;
    store_u64(out + 8, COPY_MAGIC);
    store_u64(out + 16, number);
    store_u64(out + 24, identity->cluster);
    store_u64(out + 32, identity->incarnation);
    store_u32(out + 40, identity->node);
    out[44] = identity->forgot;
    out[45] = (uint8_t)identity->standing;
    out[46] = (uint8_t)identity->birth_level;
    out[47] = (uint8_t)identity->life_count;
    store_u64(out + 48, identity->tag);
    store_u64(out + 56, identity->since);
    store_u64(out + AT_BOOT, identity->boot);
    memcpy(out + AT_NAME, identity->name, IDENTITY_TEXT_MAX);
    memcpy(out + AT_PROTOCOL, identity->protocol, IDENTITY_TEXT_MAX);
    for (uint32_t i = 0; i < identity->life_count; i++) {
        store_u32(out + life_offset(i), identity->lives[i].node);
        store_u64(out + life_offset(i) + 4, identity->lives[i].since);
        store_u64(out + latest_offset(i), identity->lives[i].latest);
    }
    for (uint32_t i = 0; i < IDENTITY_STARTS_MAX; i++)
        store_u64(out + AT_STARTS + i * 8, identity->starts[i]);
    store_u32(out + AT_FOUNDERS, identity->founders.count);
    for (uint32_t i = 0; i < identity->founders.count; i++)
        store_u32(out + AT_FOUNDERS + 4 + i * 4, identity->founders.ids[i]);
    store_u32(out, crc32c(0, out + 4, COPY_SIZE - 4));
}

static void copy_decode(const uint8_t *in, struct copy *out)
{
    out->status = ERROR_CORRUPT;
    if (load_u64(in + 8) != COPY_MAGIC || load_u32(in) != crc32c(0, in + 4, COPY_SIZE - 4))
        return;
    out->status = ERROR_VERSION;
    if (load_u16(in + 4) < LEVEL_OLDEST || load_u16(in + 4) > LEVEL_NEWEST)
        return;
    out->status = OK;
    out->number = load_u64(in + 16);
    struct identity *identity = &out->identity;
    *identity = (struct identity){.cluster = load_u64(in + 24),
                                  .tag = load_u64(in + 48),
                                  .incarnation = load_u64(in + 32),
                                  .node = load_u32(in + 40),
                                  .initialised = in[6] != 0,
                                  .forgot = in[44] != 0,
                                  .standing = (enum identity_standing)in[45],
                                  .level = load_u16(in + 4),
                                  .birth_level = in[46] > 0 ? in[46] : LEVEL_OLDEST,
                                  .since = load_u64(in + 56),
                                  .boot = load_u64(in + AT_BOOT),
                                  .life_count = in[47] < IDENTITY_LIVES_MAX ? in[47] : IDENTITY_LIVES_MAX};
    if (identity->tag == 0)
        identity->tag = identity->cluster;
    memcpy(identity->name, in + AT_NAME, IDENTITY_TEXT_MAX);
    memcpy(identity->protocol, in + AT_PROTOCOL, IDENTITY_TEXT_MAX);
    identity->name[IDENTITY_TEXT_MAX - 1] = identity->protocol[IDENTITY_TEXT_MAX - 1] = 0;
    for (uint32_t i = 0; i < identity->life_count; i++)
        identity->lives[i] = (struct identity_life){.node = load_u32(in + life_offset(i)),
                                                    .since = load_u64(in + life_offset(i) + 4),
                                                    .latest = load_u64(in + latest_offset(i))};
    for (uint32_t i = 0; i < IDENTITY_STARTS_MAX; i++)
        identity->starts[i] = load_u64(in + AT_STARTS + i * 8);
    for (uint32_t i = 0; i < load_u32(in + AT_FOUNDERS) && i < IDENTITY_FOUNDERS_MAX; i++)
        identity->founders.ids[identity->founders.count++] = load_u32(in + AT_FOUNDERS + 4 + i * 4);
}

static void copy_read(struct disk *disk, uint32_t handle, unsigned which, uint8_t *block, struct copy *out)
{
    *out = (struct copy){.status = ERROR_CORRUPT};
    /* Shorter files and sectors that cannot be read are damage of this copy only. */
    if (disk->read(disk, handle, (uint64_t)which * COPY_SIZE, block, COPY_SIZE) == OK)
        copy_decode(block, out);
}

/* Writes one copy and reads it back. */
static int copy_write(struct disk *disk, uint32_t handle, unsigned which, const struct identity *identity,
                      uint64_t number, uint8_t *block)
{
    copy_encode(identity, number, block);
    struct disk_request request = {.op = DISK_WRITE_DURABLE,
                                   .handle = handle,
                                   .offset = (uint64_t)which * COPY_SIZE,
                                   .data = block,
                                   .size = COPY_SIZE};
    int result = disk->now(disk, &request);
    if (result != OK)
        return result;
    struct copy copy;
    copy_read(disk, handle, which, block, &copy);
    return copy.status == OK && copy.number == number ? OK : ERROR_IO;
}

static const struct copy *copy_best(const struct copy copies[COPY_COUNT])
{
    if (copies[0].status == OK && copies[1].status == OK)
        return &copies[copies[1].number > copies[0].number];
    return &copies[copies[1].status == OK];
}

static int copies_read(struct disk *disk, struct heap *heap, bool needs_both, struct identity *out)
{
    uint32_t handle;
    int result = disk->open(disk, file_name, false, &handle);
    if (result != OK)
        return result;
    void *memory;
    uint8_t *block = disk_memory(heap, COPY_SIZE, &memory);
    if (block != NULL) {
        struct copy copies[COPY_COUNT];
        for (unsigned i = 0; i < COPY_COUNT; i++)
            copy_read(disk, handle, i, block, &copies[i]);
        const struct copy *best = copy_best(copies);
        *out = best->identity;
        result = needs_both && copies[0].status != copies[1].status ? ERROR_CORRUPT : best->status;
        if (result != OK && (copies[0].status == ERROR_VERSION || copies[1].status == ERROR_VERSION))
            result = ERROR_VERSION;
    } else {
        result = ERROR_NO_MEMORY;
    }
    disk->close(disk, handle);
    heap_free(heap, memory);
    return result;
}

int identity_read(struct disk *disk, struct heap *heap, struct identity *out)
{
    return copies_read(disk, heap, false, out);
}

int identity_check(struct disk *disk, struct heap *heap)
{
    struct identity identity;
    return copies_read(disk, heap, true, &identity);
}

static int copies_write(struct disk *disk, uint32_t handle, const struct identity *identity, uint8_t *block)
{
    struct copy copies[COPY_COUNT];
    for (unsigned i = 0; i < COPY_COUNT; i++)
        copy_read(disk, handle, i, block, &copies[i]);
    const struct copy *best = copy_best(copies);
    uint64_t number = best->status == OK ? best->number + 1 : 1;
    unsigned worse = best == &copies[0] ? 1 : 0;
    int result = copy_write(disk, handle, worse, identity, number, block);
    return result == OK ? copy_write(disk, handle, 1 - worse, identity, number, block) : result;
}

int identity_write(struct disk *disk, struct heap *heap, const struct identity *identity)
{
    void *memory;
    uint8_t *block = disk_memory(heap, COPY_SIZE, &memory);
    if (block == NULL)
        return ERROR_NO_MEMORY;
    uint32_t handle;
    int result = disk->open(disk, file_name, false, &handle);
    bool create = result == ERROR_NOT_FOUND;
    if (create) {
        struct disk_request request = {.op = DISK_REMOVE, .name = file_name_new};
        result = disk->now(disk, &request);
        if (result == OK)
            result = disk->open(disk, file_name_new, true, &handle);
    }
    if (result == OK) {
        result = copies_write(disk, handle, identity, block);
        disk->close(disk, handle);
    }
    if (result == OK && create) {
        struct disk_request request = {.op = DISK_RENAME, .name = file_name_new, .name_to = file_name};
        result = disk->now(disk, &request);
    }
    heap_free(heap, memory);
    return result;
}
