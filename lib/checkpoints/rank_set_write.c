/* Writes a checkpoint (rank_set.h): the blocks whose hash differs from the base's, and the parity of their stripes. */
#include <stdlib.h>
#include <string.h>

#include "base/erasure.h"
#include "base/hash.h"
#include "lib/checkpoints/rank_set.h"

struct writing {
    struct rank_set *set;
    struct rank_trouble *trouble;
    struct rank_manifest *manifest;
    const struct rank_manifest *base; /* or NULL */
    uint64_t *changed;                /* a bit for each stripe whose parity must be computed */
    uint8_t *room;                    /* for a stripe, and a block of zeros */
    struct erasure_plan *plan;
};

static bool has_changed(const struct writing *writing, uint64_t stripe)
{
    return writing->changed[stripe / 64] >> stripe % 64 & 1;
}

/* Hashes the image, and tells the group how much this rank has. */
static void describe(struct rank_set *set, struct rank_manifest *manifest, struct rank_trouble *trouble)
{
    size_t block_bytes = set->store.block_bytes;
    uint64_t count = trouble->error == 0 ? set->image.size / block_bytes : 0;
    uint64_t told[2 * RANK_GROUP_MAX] = {0};
    struct rank_block *hashed = rank_allocate(trouble, count, sizeof *hashed);
    for (uint64_t i = 0; i < count && hashed != NULL; i++)
        hashed[i].hash = rank_hash_of(set->image.bytes + i * block_bytes, block_bytes);
    told[2 * set->group.place] = count;
    told[2 * set->group.place + 1] = hashed != NULL ? rank_blocks_digest(hashed, count) : 0;
    struct rank_circle circle = rank_group_circle(&set->group);
    rank_link_fold(&set->link, &circle, RANK_MAX, told, 2 * (size_t)circle.count);
    for (size_t i = 0; i < circle.count; i++) {
        manifest->data_blocks[i] = told[2 * i];
        manifest->digests[i] = told[2 * i + 1];
    }
    manifest->blocks = rank_allocate(trouble, rank_manifest_blocks(manifest), sizeof *hashed);
    if (manifest->blocks != NULL && hashed != NULL)
        memcpy(manifest->blocks, hashed, count * sizeof *hashed);
    free(hashed);
}

static void write_data(struct writing *writing)
{
    struct rank_set *set = writing->set;
    uint64_t before = writing->base != NULL ? rank_manifest_data_blocks(writing->base) : 0;
    for (uint64_t i = 0; i < rank_manifest_data_blocks(writing->manifest); i++) {
        struct rank_block *block = &writing->manifest->blocks[i];
        if (i < before && rank_hash_equal(block->hash, writing->base->blocks[i].hash))
            block->slot = writing->base->blocks[i].slot;
        else
            rank_store_write(&set->store, block, set->image.bytes + i * set->store.block_bytes, writing->trouble);
    }
}

/* A stripe has changed if any member's data in it has. The others keep the base's parity. */
static void find_changed_stripes(struct writing *writing)
{
    struct rank_manifest *manifest = writing->manifest;
    const struct rank_manifest *base = writing->base;
    uint64_t stripes = rank_manifest_stripes(manifest);
    uint64_t comparable = base != NULL && rank_group_equal(&base->group, &manifest->group) ? rank_manifest_stripes(base)
                                                                                           : 0;
    for (uint64_t stripe = 0; stripe < stripes; stripe++) {
        bool same = stripe < comparable;
        if (same) {
            uint64_t now = rank_manifest_block_in(manifest, stripe), before = rank_manifest_block_in(base, stripe);
            if (now == RANK_NO_BLOCK || before == RANK_NO_BLOCK)
                same = now == before;
            else if (now < rank_manifest_data_blocks(manifest))
                same = rank_hash_equal(manifest->blocks[now].hash, base->blocks[before].hash);
            else
                manifest->blocks[now] = base->blocks[before];
        }
        writing->changed[stripe / 64] |= (uint64_t)!same << stripe % 64;
    }
    struct rank_circle circle = rank_group_circle(&manifest->group);
    rank_link_fold(&writing->set->link, &circle, RANK_OR, writing->changed, (stripes + 63) / 64);
}

/* All members compute the parity at one position at once, each for another stripe of the round that begins with
 * `first`. In each step, all send the same distance ahead, so every send meets its receive. */
static void write_parity_at(struct writing *writing, uint64_t first, uint32_t position)
{
    struct rank_set *set = writing->set;
    const struct rank_group *group = &set->group;
    size_t size = set->store.block_bytes;
    uint32_t count = group->count;
    uint64_t mine = first + (group->place + count - position) % count;
    uint8_t *pieces[RANK_GROUP_MAX];
    for (uint32_t source = 0; source < count - group->parity; source++) {
        uint32_t ahead = position - source;
        uint64_t theirs = first + (group->place + count - source) % count;
        uint64_t index = rank_manifest_block_in(writing->manifest, theirs);
        pieces[source] = writing->room + source * size;
        rank_link_exchange(&set->link, group->ranks[(group->place + ahead) % count],
                           index != RANK_NO_BLOCK ? set->image.bytes + index * size : writing->room + count * size,
                           has_changed(writing, theirs) ? size : 0,
                           group->ranks[(group->place + count - ahead) % count], pieces[source],
                           has_changed(writing, mine) ? size : 0);
    }
    if (!has_changed(writing, mine) || set->link.broken)
        return;
    struct rank_block *block = &writing->manifest->blocks[rank_manifest_block_in(writing->manifest, mine)];
    pieces[position] = writing->room + position * size;
    erasure_compute(writing->plan, pieces, size);
    block->hash = rank_hash_of(pieces[position], size);
    rank_store_write(&set->store, block, pieces[position], writing->trouble);
}

static void write_parity(struct writing *writing)
{
    const struct rank_group *group = &writing->set->group;
    uint32_t k = group->count - group->parity;
    uint64_t stripes = rank_manifest_stripes(writing->manifest);
    find_changed_stripes(writing);
    for (uint32_t position = k; position < group->count; position++) {
        (void)erasure_plan(writing->plan, k, group->parity, erasure_first(k), UINT64_C(1) << position);
        for (uint64_t first = 0; first < stripes; first += group->count)
            write_parity_at(writing, first, position);
    }
}

/* The first phase. Returns the tentative entry, which is in the store, or NULL. */
static struct rank_entry *write_tentative(struct rank_set *set, struct rank_trouble *trouble)
{
    uint64_t number = ++set->last_number;
    struct rank_manifest manifest = {.job = set->job,
                                     .number = number,
                                     .id = hash_mix(set->run, number),
                                     .ranks = set->store.ranks,
                                     .block_bytes = set->store.block_bytes,
                                     .group = set->group};
    describe(set, &manifest, trouble);
    struct writing writing = {set, trouble, &manifest, .base = set->base != NULL ? &set->base->manifest : NULL};
    writing.changed = rank_allocate(trouble, rank_manifest_stripes(&manifest) / 64 + 1, sizeof *writing.changed);
    writing.room = rank_allocate(trouble, set->group.count + 1, set->store.block_bytes);
    writing.plan = rank_allocate(trouble, 1, sizeof *writing.plan);
    struct rank_entry *entry = rank_allocate(trouble, 1, sizeof *entry);
    rank_store_begin(&set->store, trouble);
    if (set->base == NULL)
        rank_store_mark(&set->store, true, trouble);
    if (rank_link_agree(&set->link, trouble) && entry != NULL && manifest.blocks != NULL) {
        write_data(&writing);
        if (set->group.parity > 0)
            write_parity(&writing);
        if (set->link.broken)
            rank_link_agree(&set->link, trouble); /* its parity is incomplete, so it gets no manifest */
        entry->manifest = manifest;
        rank_store_add(&set->store, entry, trouble);
    } else {
        free(manifest.blocks);
        free(entry);
        entry = NULL;
    }
    free(writing.changed);
    free(writing.room);
    free(writing.plan);
    return entry;
}

static bool is_restorable(const struct rank_entry *entry)
{
    return !entry->doomed && !entry->rejected && entry->whole && entry->manifest.blocks != NULL;
}

/* More than `keep` are there if a crash came before the oldest was dropped, or if `keep` has been lowered. They go
 * before the writing, or a disk with room for keep + 1 checkpoints would never get another. The base stays. */
static void drop_surplus(struct rank_set *set)
{
    struct rank_trouble ignored = {0}; /* the dropping after the checkpoint tries again, and logs it */
    uint32_t kept = 1;
    for (struct rank_entry *entry = set->base != NULL ? set->base->next : NULL; entry != NULL; entry = entry->next)
        if (is_restorable(entry) && ++kept > set->keep)
            entry->doomed = true;
    rank_store_drop(&set->store, &ignored);
}

static void doom_old_ones(struct rank_set *set)
{
    uint32_t kept = 0;
    for (struct rank_entry *entry = set->store.entries; entry != NULL; entry = entry->next) {
        if (is_restorable(entry) && kept < set->keep)
            kept++;
        else
            entry->doomed = true;
    }
}

bool rank_set_write(struct rank_set *set, struct rank_trouble *trouble)
{
    drop_surplus(set);
    struct rank_entry *entry = write_tentative(set, trouble);
    if (entry == NULL)
        return false;
    if (!rank_link_agree(&set->link, trouble)) {
        /* A rank that is out of touch does not know the decision: another may have made the checkpoint whole. */
        entry->doomed = !set->link.broken;
        if (rank_store_drop(&set->store, trouble) && !set->link.broken)
            rank_store_give_back(&set->store);
        return false;
    }
    rank_store_commit(&set->store, entry, trouble);
    if (!rank_link_agree(&set->link, trouble)) {
        entry->rejected = true; /* it may serve a restart, but does not count among those that are kept */
        return false;
    }
    set->base = entry;
    /* The checkpoint is whole even if an older one stays. The next one tries again to drop it. */
    struct rank_trouble dropping = {0};
    doom_old_ones(set);
    if (!rank_store_mark(&set->store, false, &dropping) || !rank_store_drop(&set->store, &dropping))
        set->log(set->log_context, LOCKSTEP_LOG_WARNING, dropping.why);
    return true;
}
