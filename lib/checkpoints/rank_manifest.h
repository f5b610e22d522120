/* A manifest describes one rank's part of one checkpoint: where its blocks are, and with whom it shares parity.
 *
 * The ranks of a *parity group* are on different machines. Their blocks form *stripes* of one block from each member: k
 * of data and m of parity. The parity rotates, as in RAID 5, so that no machine is needed for it alone. In a round of
 * k+m stripes, a member has position (its place - the stripe's number) mod (k+m), and so takes each position once. A
 * member with less data than the others counts as padded with zeros.
 *
 * The file, little-endian: "LSCKPT\r\n", u32 version, u32 bytes of a block, u64 job, number and id, u32 rank, ranks,
 * parity and members; for each member u32 rank, u64 blocks and digest; for each block, data before parity, u64 slot and
 * a 128-bit XXH3; and, in every version, a CRC32C of all that. */
#ifndef LOCKSTEP_HOST_REAL_CHECKPOINTS_RANK_MANIFEST_H
#define LOCKSTEP_HOST_REAL_CHECKPOINTS_RANK_MANIFEST_H

#include "lib/checkpoints/rank_link.h"

enum { RANK_MANIFEST_VERSION = 1, RANK_GROUP_MAX = 32 };

#define RANK_NO_BLOCK UINT64_MAX

struct rank_hash {
    uint64_t low, high;
};

struct rank_block {
    uint64_t slot; /* in the rank's file of blocks */
    struct rank_hash hash;
};

struct rank_group {
    uint32_t count, parity;
    uint32_t place; /* of this rank */
    uint32_t ranks[RANK_GROUP_MAX];
};

struct rank_manifest {
    uint64_t job;    /* random, chosen at the start that found no checkpoint */
    uint64_t number; /* of the checkpoint */
    uint64_t id;     /* random: a restart may use a number again if the only disks that knew of it are away */
    uint32_t ranks, block_bytes;
    struct rank_group group;
    uint64_t data_blocks[RANK_GROUP_MAX], digests[RANK_GROUP_MAX]; /* of each member, to rebuild and verify it */
    struct rank_block *blocks;                                     /* owned */
};

struct rank_hash rank_hash_of(const void *data, size_t size);

static inline bool rank_hash_equal(struct rank_hash a, struct rank_hash b)
{
    return a.low == b.low && a.high == b.high;
}

static inline struct rank_circle rank_group_circle(const struct rank_group *group)
{
    return (struct rank_circle){group->ranks, group->count, group->place};
}

bool rank_group_equal(const struct rank_group *a, const struct rank_group *b);

/* This rank's blocks of data, and those of data and parity. */
static inline uint64_t rank_manifest_data_blocks(const struct rank_manifest *manifest)
{
    return manifest->data_blocks[manifest->group.place];
}
uint64_t rank_manifest_blocks(const struct rank_manifest *manifest);

/* Of the whole group. */
uint64_t rank_manifest_stripes(const struct rank_manifest *manifest);

/* This rank's position in a stripe, and the index of its block there; RANK_NO_BLOCK for padding. */
uint32_t rank_manifest_position(const struct rank_manifest *manifest, uint64_t stripe);
uint64_t rank_manifest_block_in(const struct rank_manifest *manifest, uint64_t stripe);

/* Of the hashes of the first `count` blocks. */
uint64_t rank_blocks_digest(const struct rank_block *blocks, uint64_t count);

size_t rank_manifest_size(const struct rank_manifest *manifest);
void rank_manifest_encode(const struct rank_manifest *manifest, uint8_t *out);

/* 0, LOCKSTEP_ERROR_CORRUPT, _VERSION or _MEMORY. After an error `out` owns nothing. */
int rank_manifest_decode(struct rank_manifest *out, const uint8_t *bytes, size_t size);

#endif
