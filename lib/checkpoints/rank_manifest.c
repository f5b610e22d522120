/* One rank's part of one checkpoint (rank_manifest.h). */
#include "lib/checkpoints/rank_manifest.h"

#include <stdlib.h>
#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/hash.h"

enum { HEAD_BYTES = 56, MEMBER_BYTES = 20, BLOCK_BYTES = 24, CRC_BYTES = 4 };

#define BLOCKS_MAX (UINT64_C(1) << 32) /* keeps the arithmetic on a foreign file's numbers from overflowing */

static const char magic[8] = {'L', 'S', 'C', 'K', 'P', 'T', '\r', '\n'};

struct rank_hash rank_hash_of(const void *data, size_t size)
{
    XXH128_hash_t hash = XXH3_128bits(data, size);
    return (struct rank_hash){hash.low64, hash.high64};
}

uint64_t rank_blocks_digest(const struct rank_block *blocks, uint64_t count)
{
    uint64_t digest = count;
    for (uint64_t i = 0; i < count; i++)
        digest = hash_mix(hash_mix(digest, blocks[i].hash.low), blocks[i].hash.high);
    return digest;
}

bool rank_group_equal(const struct rank_group *a, const struct rank_group *b)
{
    return a->count == b->count && a->parity == b->parity &&
           memcmp(a->ranks, b->ranks, a->count * sizeof *a->ranks) == 0;
}

/* ---- stripes ---- */

static uint64_t rounds(const struct rank_manifest *manifest)
{
    uint64_t most = 0, k = manifest->group.count - manifest->group.parity;
    for (uint32_t i = 0; i < manifest->group.count; i++)
        most = manifest->data_blocks[i] > most ? manifest->data_blocks[i] : most;
    return (most + k - 1) / k;
}

uint64_t rank_manifest_blocks(const struct rank_manifest *manifest)
{
    return rank_manifest_data_blocks(manifest) + rounds(manifest) * manifest->group.parity;
}

uint64_t rank_manifest_stripes(const struct rank_manifest *manifest)
{
    return rounds(manifest) * manifest->group.count;
}

uint32_t rank_manifest_position(const struct rank_manifest *manifest, uint64_t stripe)
{
    uint32_t count = manifest->group.count;
    return (manifest->group.place + count - (uint32_t)(stripe % count)) % count;
}

uint64_t rank_manifest_block_in(const struct rank_manifest *manifest, uint64_t stripe)
{
    uint64_t m = manifest->group.parity, k = manifest->group.count - m, round = stripe / manifest->group.count;
    uint64_t position = rank_manifest_position(manifest, stripe), data = rank_manifest_data_blocks(manifest);
    if (position >= k)
        return data + round * m + position - k;
    return round * k + position < data ? round * k + position : RANK_NO_BLOCK;
}

/* ---- the file ---- */

size_t rank_manifest_size(const struct rank_manifest *manifest)
{
    return HEAD_BYTES + manifest->group.count * (size_t)MEMBER_BYTES + rank_manifest_blocks(manifest) * BLOCK_BYTES +
           CRC_BYTES;
}

void rank_manifest_encode(const struct rank_manifest *manifest, uint8_t *out)
{
    const struct rank_group *group = &manifest->group;
    memcpy(out, magic, sizeof magic);
    store_u32(out + 8, RANK_MANIFEST_VERSION);
    store_u32(out + 12, manifest->block_bytes);
    store_u64(out + 16, manifest->job);
    store_u64(out + 24, manifest->number);
    store_u64(out + 32, manifest->id);
    store_u32(out + 40, group->ranks[group->place]);
    store_u32(out + 44, manifest->ranks);
    store_u32(out + 48, group->parity);
    store_u32(out + 52, group->count);
    uint8_t *at = out + HEAD_BYTES;
    for (uint32_t i = 0; i < group->count; i++, at += MEMBER_BYTES) {
        store_u32(at, group->ranks[i]);
        store_u64(at + 4, manifest->data_blocks[i]);
        store_u64(at + 12, manifest->digests[i]);
    }
    for (uint64_t i = 0, count = rank_manifest_blocks(manifest); i < count; i++, at += BLOCK_BYTES) {
        store_u64(at, manifest->blocks[i].slot);
        store_u64(at + 8, manifest->blocks[i].hash.low);
        store_u64(at + 16, manifest->blocks[i].hash.high);
    }
    store_u32(at, crc32c(0, out, (size_t)(at - out)));
}

static bool decode_members(struct rank_manifest *out, const uint8_t *at, uint32_t rank)
{
    struct rank_group *group = &out->group;
    for (uint32_t i = 0; i < group->count; i++, at += MEMBER_BYTES) {
        group->ranks[i] = load_u32(at);
        out->data_blocks[i] = load_u64(at + 4);
        out->digests[i] = load_u64(at + 12);
        if (group->ranks[i] >= out->ranks || (i > 0 && group->ranks[i] <= group->ranks[i - 1]) ||
            out->data_blocks[i] == 0 || out->data_blocks[i] > BLOCKS_MAX)
            return false;
        if (group->ranks[i] == rank)
            group->place = i;
    }
    return group->ranks[group->place] == rank;
}

static int decode_blocks(struct rank_manifest *out, const uint8_t *at)
{
    uint64_t count = rank_manifest_blocks(out);
    for (uint64_t i = 0; i < count; i++)
        if (load_u64(at + i * BLOCK_BYTES) > BLOCKS_MAX)
            return LOCKSTEP_ERROR_CORRUPT;
    out->blocks = calloc(count + 1, sizeof *out->blocks);
    if (out->blocks == NULL)
        return LOCKSTEP_ERROR_MEMORY;
    for (uint64_t i = 0; i < count; i++, at += BLOCK_BYTES)
        out->blocks[i] = (struct rank_block){load_u64(at), {load_u64(at + 8), load_u64(at + 16)}};
    return 0;
}

int rank_manifest_decode(struct rank_manifest *out, const uint8_t *bytes, size_t size)
{
    *out = (struct rank_manifest){0};
    if (size < 12 + CRC_BYTES || memcmp(bytes, magic, sizeof magic) != 0 ||
        crc32c(0, bytes, size - CRC_BYTES) != load_u32(bytes + size - CRC_BYTES))
        return LOCKSTEP_ERROR_CORRUPT;
    if (load_u32(bytes + 8) != RANK_MANIFEST_VERSION)
        return LOCKSTEP_ERROR_VERSION;
    if (size < HEAD_BYTES)
        return LOCKSTEP_ERROR_CORRUPT;
    out->block_bytes = load_u32(bytes + 12);
    out->job = load_u64(bytes + 16);
    out->number = load_u64(bytes + 24);
    out->id = load_u64(bytes + 32);
    out->ranks = load_u32(bytes + 44);
    out->group.parity = load_u32(bytes + 48);
    out->group.count = load_u32(bytes + 52);
    size_t members_end = HEAD_BYTES + out->group.count * (size_t)MEMBER_BYTES;
    if (out->group.count > RANK_GROUP_MAX || out->group.parity >= out->group.count || size < members_end ||
        !decode_members(out, bytes + HEAD_BYTES, load_u32(bytes + 40)) || size != rank_manifest_size(out))
        return LOCKSTEP_ERROR_CORRUPT;
    return decode_blocks(out, bytes + members_end);
}
