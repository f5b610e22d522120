/* The identity of a data directory: a file with two copies (two_copies.h).
 *
 *   copy: 0 u32 crc of bytes 4 to 4095    4 u16 version    6 u8 initialised    7 u8 copied    8 u64 magic "LKIDENTI"
 *        16 u64 number of the writing    24 u64 cluster    32 u64 incarnation    40 u32 node
 *        44 u8 forgot    45 u8 standing    46 u8 birth level    47 u8 count of lives
 *        48 u64 tag (0: the cluster)    56 u64 since    64 cluster's name    128 protocol
 *       192 lives, each u32 node and u64 since    960 u64 boot    968 for each life u64 latest start
 *      1480 8 u64 starts before the last one, the latest first
 *      1544 u32 count of first members    1548 u32 each of them
 *      1804 lives beyond the first 64, each u32 node, u64 since and u64 latest start    then zeros
 *      4072 2 u64 hashes of the lock files' inodes    4088 u64 time at which a file was put back
 *
 * The version is the level of the newest thing that the directory may hold, at least 1: a build that does not speak it
 * refuses the directory. One of level 1 ignores what stands behind the node, and writes zeros there. Builds
 * below level 7 do the same with the first members, and those below level 12 with `copied` and the inodes.
 *
 * Limits: one disk only; the copies guard against torn writes and single bad sectors, not against its loss. */
#include "storage/identity.h"

#include <string.h>

#include "base/bytes.h"
#include "base/error.h"
#include "contract/level.h"
#include "storage/disk_memory.h"
#include "storage/two_copies.h"

enum {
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
    AT_INODES = COPY_SIZE - 3 * 8,
};
_Static_assert(AT_MORE_LIVES + (IDENTITY_LIVES_MAX - FIRST_LIVES) * (LIFE_SIZE + 8) <= AT_INODES, "all lives fit");
_Static_assert(AT_BOOT == 960 && AT_STARTS == 1480 && AT_FOUNDERS == 1544, "as the format above says");

static bool is_known(const uint8_t *copy)
{
    return load_u16(copy + 4) >= LEVEL_OLDEST && load_u16(copy + 4) <= LEVEL_NEWEST;
}

static const struct two_copies_format format = {"identity", "identity.new", UINT64_C(0x49544e4544494b4c), is_known};

static size_t life_offset(size_t place)
{
    return place < FIRST_LIVES ? AT_LIVES + place * LIFE_SIZE : AT_MORE_LIVES + (place - FIRST_LIVES) * (LIFE_SIZE + 8);
}

static size_t latest_offset(size_t place)
{
    return place < FIRST_LIVES ? AT_LATEST + place * 8 : life_offset(place) + LIFE_SIZE;
}

static void copy_encode(const struct identity *identity, uint8_t *out)
{
    memset(out, 0, COPY_SIZE);
    store_u16(out + 4, (uint16_t)(identity->level > LEVEL_OLDEST ? identity->level : LEVEL_OLDEST));
    out[6] = identity->initialised;
    out[7] = identity->copied;
    store_u64(out + AT_INODES, identity->inodes.locks[0]);
    store_u64(out + AT_INODES + 8, identity->inodes.locks[1]);
    store_u64(out + AT_INODES + 16, (uint64_t)identity->inodes.put_back_ns);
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
}

static void copy_decode(const uint8_t *in, struct identity *identity)
{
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
    identity->copied = in[7] != 0;
    identity->inodes = (struct identity_inodes){.locks = {load_u64(in + AT_INODES), load_u64(in + AT_INODES + 8)},
                                                .put_back_ns = (int64_t)load_u64(in + AT_INODES + 16)};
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

static int read_file(struct disk *disk, struct heap *heap, bool needs_both, struct identity *out)
{
    void *memory;
    uint8_t *blocks = disk_memory(heap, (size_t)COPY_COUNT * COPY_SIZE, &memory);
    struct copy copies[COPY_COUNT];
    int best = blocks != NULL ? two_copies_read(disk, &format, blocks, copies) : ERROR_NO_MEMORY;
    bool is_good = best >= 0 && copies[best].status == OK;
    if (is_good)
        copy_decode(blocks + (size_t)best * COPY_SIZE, out);
    else if (best >= 0)
        *out = (struct identity){0};
    heap_free(heap, memory);
    if (best < 0)
        return best;
    if (is_good && (!needs_both || copies[1 - best].status == OK))
        return OK;
    /* A sector that cannot be read counts as damage. */
    return copies[0].status == ERROR_VERSION || copies[1].status == ERROR_VERSION ? ERROR_VERSION : ERROR_CORRUPT;
}

int identity_read(struct disk *disk, struct heap *heap, struct identity *out)
{
    return read_file(disk, heap, false, out);
}

int identity_check(struct disk *disk, struct heap *heap)
{
    struct identity identity;
    return read_file(disk, heap, true, &identity);
}

int identity_write(struct disk *disk, struct heap *heap, const struct identity *identity)
{
    void *memory;
    uint8_t *blocks = disk_memory(heap, (size_t)COPY_COUNT * COPY_SIZE, &memory);
    if (blocks == NULL)
        return ERROR_NO_MEMORY;
    copy_encode(identity, blocks);
    int result = two_copies_write(disk, &format, blocks, false);
    if (result == ERROR_NOT_FOUND)
        result = two_copies_write(disk, &format, blocks, true);
    heap_free(heap, memory);
    return result;
}
