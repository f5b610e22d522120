/* Finds the newest checkpoint that can be restored (rank_set.h).
 *
 * Every block is read and compared with its hash. Repair goes by stripes, so scattered damage on more than m disks is
 * survived as long as no stripe lacks more than m blocks. Repaired blocks go to free slots. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/erasure.h"
#include "lib/checkpoints/rank_set.h"

enum { ROW_GROUP, ROW_BLOCKS, ROW_DIGEST, ROW_PARITY, ROW_WORDS }; /* what survivors say of each rank of their group */

struct finding {
    struct rank_set *set;
    struct rank_trouble *trouble;
    struct rank_entry *own; /* this rank's readable manifest, or NULL */
    struct rank_manifest manifest;
    uint64_t *lost;                     /* for each stripe, a bit for each position */
    char damage[LOCKSTEP_WHY_SIZE / 2]; /* the first that this rank found, or "" */
    uint8_t *room;                      /* for a stripe */
    struct erasure_plan *plan;
};

static bool is_of(const struct rank_entry *entry, const struct rank_manifest *manifest)
{
    return entry->manifest.number == manifest->number && entry->manifest.id == manifest->id;
}

/* ---- who has what ---- */

static void find_own(struct finding *finding)
{
    struct rank_store *store = &finding->set->store;
    char name[RANK_FILE_NAME_SIZE];
    const char *state = "missing";
    rank_store_file_name(store, &(struct rank_entry){.manifest = finding->manifest, .whole = true}, name);
    for (struct rank_entry *entry = store->entries; entry != NULL; entry = entry->next) {
        if (!is_of(entry, &finding->manifest))
            continue;
        if (entry->manifest.blocks == NULL) {
            state = "damaged";
            rank_store_file_name(store, entry, name);
        } else if (finding->own == NULL || entry->whole) {
            finding->own = entry;
        }
    }
    if (finding->own == NULL)
        snprintf(finding->damage, sizeof finding->damage, "%.200s/%s is %s", store->path, name, state);
}

static void read_rows(struct finding *finding, const uint64_t *rows)
{
    struct rank_manifest *manifest = &finding->manifest;
    struct rank_group *group = &manifest->group;
    uint32_t rank = finding->set->store.rank;
    const uint64_t *mine = rows + (size_t)rank * ROW_WORDS;
    if (mine[ROW_GROUP] == 0) {
        rank_fail(finding->trouble, LOCKSTEP_ERROR_CORRUPT, "%s, and no other rank has parity for it", finding->damage);
        return;
    }
    group->parity = (uint32_t)mine[ROW_PARITY];
    for (uint32_t other = 0; other < manifest->ranks && group->count < RANK_GROUP_MAX; other++) {
        const uint64_t *row = rows + (size_t)other * ROW_WORDS;
        if (row[ROW_GROUP] != mine[ROW_GROUP])
            continue;
        group->place = other == rank ? group->count : group->place;
        manifest->data_blocks[group->count] = row[ROW_BLOCKS];
        manifest->digests[group->count] = row[ROW_DIGEST];
        group->ranks[group->count++] = other;
    }
    const struct rank_manifest *own = finding->own != NULL ? &finding->own->manifest : manifest;
    if (group->parity >= group->count || group->ranks[group->place] != rank || !rank_group_equal(group, &own->group) ||
        memcmp(own->data_blocks, manifest->data_blocks, sizeof own->data_blocks) != 0)
        rank_fail(finding->trouble, LOCKSTEP_ERROR_CORRUPT,
                  "the manifests in %s and at other ranks contradict each other", finding->set->store.path);
}

/* The groups are those of the checkpoint, not of this run. A rank without its manifest learns its own from the rest. */
static bool learn_group(struct finding *finding)
{
    struct rank_link *link = &finding->set->link;
    size_t words = (size_t)link->ranks.count * ROW_WORDS;
    uint64_t *rows = rank_allocate(finding->trouble, words, sizeof *rows);
    if (rank_link_agree(link, finding->trouble) && rows != NULL) {
        const struct rank_manifest *own = finding->own != NULL ? &finding->own->manifest : NULL;
        for (uint32_t i = 0; own != NULL && i < own->group.count; i++) {
            uint64_t *row = rows + (size_t)own->group.ranks[i] * ROW_WORDS;
            row[ROW_GROUP] = own->group.ranks[0] + UINT64_C(1);
            row[ROW_BLOCKS] = own->data_blocks[i];
            row[ROW_DIGEST] = own->digests[i];
            row[ROW_PARITY] = own->group.parity;
        }
        rank_link_fold(link, NULL, RANK_MAX, rows, words);
        read_rows(finding, rows);
        rank_link_agree(link, finding->trouble);
    }
    free(rows);
    return finding->trouble->error == 0;
}

static bool make_room(struct finding *finding)
{
    struct rank_set *set = finding->set;
    struct rank_manifest *manifest = &finding->manifest;
    struct rank_trouble *trouble = finding->trouble;
    manifest->blocks = rank_allocate(trouble, rank_manifest_blocks(manifest), sizeof *manifest->blocks);
    finding->lost = rank_allocate(trouble, rank_manifest_stripes(manifest), sizeof *finding->lost);
    finding->room = rank_allocate(trouble, manifest->group.count, manifest->block_bytes);
    finding->plan = rank_allocate(trouble, 1, sizeof *finding->plan);
    rank_image_resize(&set->image, rank_manifest_data_blocks(manifest) * manifest->block_bytes, trouble);
    rank_store_begin(&set->store, trouble);
    if (finding->own != NULL && manifest->blocks != NULL)
        memcpy(manifest->blocks, finding->own->manifest.blocks,
               rank_manifest_blocks(manifest) * sizeof *manifest->blocks);
    return rank_link_agree(&set->link, trouble);
}

/* ---- reading and repair ---- */

/* Data lives in the image, and parity passes through the room. */
static uint8_t *bytes_of(const struct finding *finding, uint64_t stripe)
{
    const struct rank_manifest *manifest = &finding->manifest;
    uint64_t index = rank_manifest_block_in(manifest, stripe);
    if (index < rank_manifest_data_blocks(manifest))
        return finding->set->image.bytes + index * manifest->block_bytes;
    return finding->room + (size_t)rank_manifest_position(manifest, stripe) * manifest->block_bytes;
}

static bool read_block(struct finding *finding, uint64_t stripe)
{
    struct rank_store *store = &finding->set->store;
    uint64_t index = rank_manifest_block_in(&finding->manifest, stripe);
    if (index == RANK_NO_BLOCK)
        return true;
    if (finding->own == NULL)
        return false;
    const struct rank_block *block = &finding->manifest.blocks[index];
    int result = rank_store_read(store, block, bytes_of(finding, stripe));
    if (result == -ENODATA && store->slot_count == 0) /* opening has made the file if it was not there */
        snprintf(finding->damage, sizeof finding->damage, "%.200s/%s.%u.blocks is missing or empty", store->path,
                 store->name, store->rank);
    else if (result != 0 && finding->damage[0] == '\0')
        snprintf(finding->damage, sizeof finding->damage, "%.200s/%s.%u.blocks is damaged at byte %" PRIu64 " (%s)",
                 store->path, store->name, store->rank, block->slot * store->block_bytes,
                 result == -EBADMSG   ? "wrong checksum"
                 : result == -ENODATA ? "too short"
                                      : strerror(-result));
    return result == 0;
}

static bool read_blocks(struct finding *finding)
{
    const struct rank_manifest *manifest = &finding->manifest;
    struct rank_circle circle = rank_group_circle(&manifest->group);
    uint64_t stripes = rank_manifest_stripes(manifest);
    for (uint64_t stripe = 0; stripe < stripes; stripe++)
        finding->lost[stripe] = (uint64_t)!read_block(finding, stripe) << rank_manifest_position(manifest, stripe);
    rank_link_fold(&finding->set->link, &circle, RANK_OR, finding->lost, stripes);
    for (uint64_t stripe = 0; stripe < stripes; stripe++) {
        uint32_t count = (uint32_t)__builtin_popcountll(finding->lost[stripe]);
        if (count <= manifest->group.parity || !(finding->lost[stripe] >> rank_manifest_position(manifest, stripe) & 1))
            continue;
        if (manifest->group.parity == 0)
            rank_fail(finding->trouble, LOCKSTEP_ERROR_CORRUPT, "%s, and there is no parity", finding->damage);
        else
            rank_fail(finding->trouble, LOCKSTEP_ERROR_CORRUPT,
                      "%s; %u ranks of its group have lost blocks that belong together, and parity covers %u",
                      finding->damage, count, manifest->group.parity);
    }
    return rank_link_agree(&finding->set->link, finding->trouble);
}

/* The first k survivors send their blocks to the member at that position, which computes and stores its own. */
static void rebuild(struct finding *finding, uint64_t stripe, uint32_t target)
{
    struct rank_set *set = finding->set;
    const struct rank_manifest *manifest = &finding->manifest;
    const struct rank_group *group = &manifest->group;
    uint32_t k = group->count - group->parity, mine = rank_manifest_position(manifest, stripe);
    uint64_t have = erasure_first(group->count) & ~finding->lost[stripe];
    uint64_t index = rank_manifest_block_in(manifest, stripe);
    size_t size = manifest->block_bytes;
    uint8_t *pieces[RANK_GROUP_MAX];
    pieces[mine] = bytes_of(finding, stripe);
    if (mine != target) {
        if (!(have >> mine & 1) || (uint32_t)__builtin_popcountll(have & erasure_first(mine)) >= k)
            return;
        if (index == RANK_NO_BLOCK)
            memset(pieces[mine], 0, size);
        else if (mine >= k && !read_block(finding, stripe))
            rank_fail(finding->trouble, LOCKSTEP_ERROR_IO, "%s, though it was whole a moment ago; start again",
                      finding->damage);
        rank_link_exchange(&set->link, group->ranks[(stripe + target) % group->count], pieces[mine], size, 0, NULL, 0);
        return;
    }
    (void)erasure_plan(finding->plan, k, group->parity, have, UINT64_C(1) << target);
    for (uint32_t i = 0; i < finding->plan->source_count; i++) {
        uint32_t source = finding->plan->sources[i];
        pieces[source] = finding->room + source * size;
        rank_link_exchange(&set->link, 0, NULL, 0, group->ranks[(stripe + source) % group->count], pieces[source],
                           size);
    }
    erasure_compute(finding->plan, pieces, size);
    manifest->blocks[index].hash = rank_hash_of(pieces[mine], size);
    rank_store_write(&set->store, &manifest->blocks[index], pieces[mine], finding->trouble);
}

static bool repair(struct finding *finding)
{
    const struct rank_manifest *manifest = &finding->manifest;
    uint64_t stripes = rank_manifest_stripes(manifest);
    for (uint64_t stripe = 0; stripe < stripes && !finding->set->link.broken; stripe++)
        for (uint64_t left = finding->lost[stripe]; left != 0; left &= left - 1)
            rebuild(finding, stripe, (uint32_t)__builtin_ctzll(left));
    if (!rank_link_agree(&finding->set->link, finding->trouble))
        return false;
    if (rank_blocks_digest(manifest->blocks, rank_manifest_data_blocks(manifest)) !=
        manifest->digests[manifest->group.place])
        rank_fail(finding->trouble, LOCKSTEP_ERROR_CORRUPT, "the data for %s differs from what was written",
                  finding->set->store.path);
    return rank_link_agree(&finding->set->link, finding->trouble);
}

/* Leaves this rank with one manifest of the checkpoint, whole and naming the repaired blocks. */
static bool adopt(struct finding *finding)
{
    struct rank_set *set = finding->set;
    struct rank_trouble *trouble = finding->trouble;
    struct rank_entry *entry = finding->own;
    if (entry != NULL && !entry->whole)
        rank_store_commit(&set->store, entry, trouble);
    if (finding->damage[0] != '\0' && (entry = rank_allocate(trouble, 1, sizeof *entry)) != NULL) {
        entry->manifest = finding->manifest;
        finding->manifest.blocks = NULL;
        if (rank_store_add(&set->store, entry, trouble) && rank_store_commit(&set->store, entry, trouble)) {
            char sentence[LOCKSTEP_WHY_SIZE];
            snprintf(sentence, sizeof sentence, "%s; checkpoint %" PRIu64 " was repaired from parity", finding->damage,
                     entry->manifest.number);
            set->log(set->log_context, LOCKSTEP_LOG_WARNING, sentence);
        }
    }
    set->base = entry;
    return rank_link_agree(&set->link, trouble);
}

static bool restore(struct rank_set *set, uint64_t number, uint64_t id, struct rank_trouble *trouble)
{
    struct finding finding = {
        set, trouble, .manifest = {set->job, number, id, set->store.ranks, .block_bytes = set->store.block_bytes}};
    find_own(&finding);
    bool done = learn_group(&finding) && make_room(&finding) && read_blocks(&finding) && repair(&finding) &&
                adopt(&finding);
    for (struct rank_entry *entry = set->store.entries; entry != NULL && !done; entry = entry->next)
        entry->rejected |= is_of(entry, &finding.manifest);
    free(finding.manifest.blocks);
    free(finding.lost);
    free(finding.room);
    free(finding.plan);
    return done;
}

/* ---- choosing ---- */

/* All whole manifests must be of one job: that of the lowest rank that has any. */
static bool learn_job(struct rank_set *set, struct rank_trouble *trouble)
{
    const struct rank_store *store = &set->store;
    char name[RANK_FILE_NAME_SIZE];
    const struct rank_entry *newest = store->entries;
    while (newest != NULL && (!newest->whole || newest->manifest.blocks == NULL))
        newest = newest->next;
    uint64_t mine = newest != NULL ? store->ranks - store->rank : 0, speaker = rank_link_max(&set->link, mine);
    uint64_t job = rank_link_max(&set->link, newest != NULL && speaker == mine ? newest->manifest.job : 0);
    set->job = speaker != 0 ? job : set->run;
    for (const struct rank_entry *entry = newest; entry != NULL; entry = entry->next) {
        if (!entry->whole || entry->manifest.blocks == NULL || entry->manifest.job == set->job)
            continue;
        rank_store_file_name(store, entry, name);
        rank_fail(trouble, LOCKSTEP_ERROR_WRONG_CLUSTER,
                  "%s/%s is of another job than the newest checkpoint of rank %" PRIu64
                  "; move away the files that do not belong",
                  store->path, name, store->ranks - speaker);
    }
    return rank_link_agree(&set->link, trouble);
}

/* The newest checkpoint not yet tried of which any rank has a whole manifest. Its number is 0 if there is none. */
static uint64_t next_candidate(struct rank_set *set, uint64_t *id)
{
    uint64_t number = 0;
    for (const struct rank_entry *entry = set->store.entries; entry != NULL && number == 0; entry = entry->next)
        number = entry->whole && !entry->rejected ? entry->manifest.number : 0;
    number = rank_link_max(&set->link, number);
    *id = 0;
    for (const struct rank_entry *entry = set->store.entries; entry != NULL; entry = entry->next)
        if (entry->whole && !entry->rejected && entry->manifest.number == number && entry->manifest.id > *id)
            *id = entry->manifest.id;
    *id = rank_link_max(&set->link, *id);
    return number;
}

/* Files that seem lost may only be with the wrong rank, and then nobody should be advised to remove them. */
static void give_up(struct rank_set *set, const struct rank_trouble *newest, struct rank_trouble *trouble)
{
    const struct rank_store *store = &set->store;
    struct rank_trouble misplaced = {0};
    if (store->entries == NULL && store->stranger[0] != '\0')
        rank_fail(&misplaced, newest->error, "it has no checkpoint of its own, but has found %.200s/%.120s",
                  store->path, store->stranger);
    if (rank_link_agree(&set->link, &misplaced))
        rank_fail(trouble, newest->error,
                  "%.800s. No older one can either. Bring the files back, or remove all of %s.* on every rank to start "
                  "from the beginning",
                  newest->why, store->name);
    else if (set->link.broken)
        *trouble = misplaced;
    else
        rank_fail(trouble, newest->error,
                  "%.500s. Give each rank the directory that it had before, or bring the files back (%.400s)",
                  newest->why, misplaced.why);
}

/* Tries the candidates in turn. If all fail, the trouble is that of the newest. */
static void restore_newest(struct rank_set *set, struct rank_trouble *trouble)
{
    struct rank_trouble newest = {0};
    for (uint64_t number, id; (number = next_candidate(set, &id)) != 0;) {
        struct rank_trouble attempt = {0};
        if (restore(set, number, id, &attempt))
            break;
        if (attempt.error != LOCKSTEP_ERROR_CORRUPT) {
            rank_fail(trouble, attempt.error, "checkpoint %" PRIu64 " cannot be restored now: %.800s%s", number,
                      attempt.why,
                      attempt.error == LOCKSTEP_ERROR_NO_SPACE
                          ? ". Make room for the files that are rebuilt from parity, and start again"
                          : "");
            return;
        }
        rank_fail(&newest, attempt.error, "checkpoint %" PRIu64 " cannot be restored: %.800s", number, attempt.why);
    }
    struct rank_trouble passed = {0};
    if (newest.error != 0 && set->base == NULL) {
        give_up(set, &newest, trouble);
    } else if (newest.error != 0 && set->store.rank == 0) {
        rank_fail(&passed, newest.error, "%.900s; going back to checkpoint %" PRIu64, newest.why,
                  set->base->manifest.number);
        set->log(set->log_context, LOCKSTEP_LOG_WARNING, passed.why);
    }
}

static void refuse_bare_blocks(const struct rank_store *store, struct rank_trouble *trouble)
{
    if (store->slot_count > 0 && !store->unfinished)
        rank_fail(
            trouble, LOCKSTEP_ERROR_CORRUPT,
            "%.200s/%s.%u.blocks holds data, but no rank has a .whole file. Bring those files back, or remove all "
            "of %s.* on every rank to start from the beginning",
            store->path, store->name, store->rank, store->name);
}

bool rank_set_find(struct rank_set *set, struct rank_trouble *trouble)
{
    struct rank_store *store = &set->store;
    set->last_number = rank_link_max(&set->link, store->entries != NULL ? store->entries->manifest.number : 0);
    if (!learn_job(set, trouble))
        return false;
    restore_newest(set, trouble);
    if (trouble->error != 0)
        return false;
    if (set->base == NULL && store->stranger[0] != '\0')
        rank_fail(trouble, LOCKSTEP_ERROR_WRONG_CLUSTER,
                  "no rank has found a checkpoint of its own, but there is %s/%s; give each rank the directory that it "
                  "had before",
                  store->path, store->stranger);
    if (!rank_link_agree(&set->link, trouble))
        return false;
    if (set->base == NULL)
        refuse_bare_blocks(store, trouble);
    else
        rank_store_mark(store, false, trouble);
    if (!rank_link_agree(&set->link, trouble))
        return false;
    /* Rejected checkpoints stay until there is a new one, in case that their missing files turn up. */
    uint64_t restored = set->base != NULL ? set->base->manifest.number : 0;
    for (struct rank_entry *entry = store->entries; entry != NULL; entry = entry->next)
        entry->doomed = !entry->whole && !entry->rejected && entry->manifest.number >= restored;
    rank_store_drop(store, trouble);
    return rank_link_agree(&set->link, trouble);
}
