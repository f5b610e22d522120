/* For world_transactions_test.c: a cluster that is made anew from what an earlier run has left.
 *
 * During the first run a backup follows the stream of each group. A restore then takes the last round of markers that
 * is whole in all groups. A recovery takes each group at a moment of its own, as survivors have it that fell behind,
 * and sometimes gives one up. Either is written to the disks of a second run, by the code that `lockstep restore` uses.
 */
#ifndef LOCKSTEP_LAB_JUDGE_TX_REFOUND_TESTING_H
#define LOCKSTEP_LAB_JUDGE_TX_REFOUND_TESTING_H

#include "base/error.h"
#include "lab/judge/tx_clients_testing.h"
#include "node/backup/revival.h"

enum { ROUNDS_MAX = 64 };

static struct {
    struct heap *heap;
    struct followed {
        struct archive_base base;
        struct revival *revival;
        struct buffer stream;
        uint64_t least_index; /* of the first group: from here on its directory has all groups */
        struct {
            bool whole;
            uint64_t index;
        } cuts[ROUNDS_MAX];
    } groups[GROUPS];
    struct tx_settled settled; /* in all runs */
    uint64_t named;            /* transactions that the last recovery has reported as not whole */
} backup;

static inline struct heap *backup_region(size_t size)
{
    (void)size;
    return heap_create_system(64 << 20);
}

static inline struct revival *backup_revival(const struct followed *followed)
{
    return revival_create(&followed->base, &(struct revival_memory){backup_region, heap_destroy_system});
}

static inline void backup_begin(void)
{
    memset(backup.groups, 0, sizeof backup.groups);
    backup.heap = backup_region(0);
}

static inline void backup_end(void)
{
    for (uint32_t group = 0; group < GROUPS; group++)
        revival_free(backup.groups[group].revival);
    heap_destroy_system(backup.heap);
}

/* ---- following ---- */

static inline void backup_apply(struct followed *followed, const struct stream_delivery *delivery)
{
    assert_null(revival_apply(followed->revival, delivery));
    struct revival_status status = revival_status(followed->revival);
    if (followed->least_index == 0 && (status.directory == NULL || status.directory->count + 1 == GROUPS))
        followed->least_index = status.index;
    if (marker_is_whole(&status.marker) && status.marker.round < ROUNDS_MAX) {
        followed->cuts[status.marker.round].whole = true;
        followed->cuts[status.marker.round].index = status.marker.index;
    }
}

static inline void backup_follow(const struct process *process)
{
    for (uint32_t group = 0; group < GROUPS && process->up && process_is_believed(process); group++) {
        struct followed *followed = &backup.groups[group];
        struct backup_offer offer;
        struct stream_delivery delivery;
        if (node_backup_offer(process->node, group, &offer) != OK)
            continue;
        if (followed->revival == NULL) {
            followed->base.origin = offer.origin;
            followed->stream.heap = backup.heap;
            followed->revival = backup_revival(followed);
        }
        size_t known = followed->stream.size;
        if (node_backup_deliveries(process->node, group, revival_status(followed->revival).index, offer.index,
                                   &followed->stream) != OK)
            followed->stream.size = known;
        for (struct span rest = span_from(buffer_span(&followed->stream), known); stream_next(&rest, &delivery);)
            backup_apply(followed, &delivery);
    }
}

/* ---- choosing ---- */

/* Both give the index at which each group is taken, or 0 for one that is given up. They return false if the run has
 * left too little. */
static inline bool backup_choose_point(uint64_t indices[GROUPS])
{
    for (uint32_t round = ROUNDS_MAX - 1; round > 0; round--) {
        bool whole = true;
        for (uint32_t group = 0; group < GROUPS; group++) {
            whole &= backup.groups[group].cuts[round].whole;
            indices[group] = backup.groups[group].cuts[round].index;
        }
        if (whole && backup.groups[0].least_index != 0 && indices[0] >= backup.groups[0].least_index)
            return true;
    }
    return false;
}

static inline bool backup_choose_survivors(uint64_t indices[GROUPS])
{
    for (uint32_t group = 0; group < GROUPS; group++) {
        const struct followed *followed = &backup.groups[group];
        if (followed->least_index == 0)
            return false;
        uint64_t last = revival_status(followed->revival).index;
        indices[group] = draw(2) == 0 ? last
                                      : followed->least_index + draw((uint32_t)(last - followed->least_index + 1));
        if (group > 0 && draw(8) == 0)
            indices[group] = 0;
    }
    return true;
}

/* ---- writing ---- */

static inline struct revival *backup_revive(const struct followed *followed, uint64_t index, bool keeps_history)
{
    struct revival *revival = backup_revival(followed);
    struct stream_delivery delivery;
    if (keeps_history)
        revival_keep_history(revival, backup.heap);
    for (struct span rest = buffer_span(&followed->stream); stream_next(&rest, &delivery) && delivery.index <= index;)
        assert_null(revival_apply(revival, &delivery));
    return revival;
}

static inline int backup_submit_at_once(struct disk *disk, const struct disk_request *request)
{
    int error = disk->now(disk, request);
    return error < 0 ? error : DISK_DONE;
}

static inline void backup_write_node(struct process *process, const struct refounding *refounding,
                                     struct revival *const revivals[GROUPS])
{
    struct disk *disk = &process->disk.door, door = *disk;
    disk->submit = backup_submit_at_once;
    for (uint32_t group = 0; group < GROUPS; group++)
        if (revivals[group] != NULL)
            assert_int_equal(revival_write(revivals[group], disk, process->id), OK);
    assert_int_equal(refounding_write(refounding, backup.heap, disk, process->id), OK);
    *disk = door;
}

/* The second run begins when the first has ended, by the clocks of its nodes. */
static inline void backup_set_clocks(struct world *world, struct revival *const revivals[GROUPS])
{
    int64_t later_ns = 0;
    for (uint32_t group = 0; group < GROUPS; group++) {
        int64_t time_ns = revivals[group] != NULL ? revival_status(revivals[group]).time_ns : 0;
        if (time_ns - world->processes[0].clock.wall_base_ns > later_ns)
            later_ns = time_ns - world->processes[0].clock.wall_base_ns;
    }
    for (uint32_t place = 0; place < world->node_count; place++)
        world->processes[place].clock.wall_base_ns += later_ns;
}

/* The histories here reach back to the beginning, so nothing is uncertain. */
static inline void backup_hear_partial(void *context, const struct partial_transaction *partial)
{
    (void)context;
    assert_int_equal(partial->kind, PARTIAL_MISSING);
}

/* Before any node of the world has started. */
static inline void backup_write(struct world *world, const uint64_t indices[GROUPS], bool at_one_point)
{
    const struct group_origin *origin = &backup.groups[0].base.origin;
    struct refounding refounding = {.cluster = origin->cluster + 2,
                                    .protocol = origin->protocol,
                                    .tag = origin->tag,
                                    .birth_level = origin->birth_level,
                                    .at_one_point = at_one_point,
                                    .commits.heap = backup.heap,
                                    .histories = {.clues.heap = backup.heap, .periods.heap = backup.heap},
                                    .rules_off = world->options.rules_off};
    struct revival *revivals[GROUPS] = {0};
    struct roster roster;
    uint32_t count = world_founders(&world->options);
    for (uint32_t group = 0; group < GROUPS; group++) {
        revivals[group] = indices[group] != 0 ? backup_revive(&backup.groups[group], indices[group], !at_one_point)
                                              : NULL;
        assert_true(revivals[group] == NULL || revival_note_commits(revivals[group], &refounding));
    }
    directory_init(&refounding.directory, backup.heap);
    assert_true(directory_copy(&refounding.directory, revival_status(revivals[0]).directory));
    backup.named = histories_find_partial(&refounding.histories, &refounding.directory, backup_hear_partial, NULL);
    assert_true(roster_found(&roster, world->members, count, 1));
    for (uint32_t group = 0; group < GROUPS; group++) {
        struct tx_settled settled = {0};
        assert_true(revivals[group] == NULL || revival_refound(revivals[group], &roster, &refounding, &settled));
        backup.settled.committed += settled.committed;
        backup.settled.aborted += settled.aborted;
    }
    for (uint32_t place = 0; place < count; place++)
        backup_write_node(&world->processes[place], &refounding, revivals);
    backup_set_clocks(world, revivals);
    for (uint32_t group = 0; group < GROUPS; group++)
        revival_free(revivals[group]);
}

#endif
