/* For world_transactions_test.c: a cluster that is made anew from what an earlier run has left.
 *
 * During the first run a backup follows the stream of each group. A restore then takes the last round of markers that
 * is whole in all groups. A recovery takes each group at a moment of its own, as survivors have it that fell behind,
 * and sometimes gives one up. Either is written to the disks of a second run, by the code that `lockstep restore` uses.
 */
#ifndef LOCKSTEP_LAB_JUDGE_TX_REFOUND_TESTING_H
#define LOCKSTEP_LAB_JUDGE_TX_REFOUND_TESTING_H

#include "base/error.h"
#include "base/heap_system.h"
#include "lab/world/sites/backup.h"
#include "lab/world/sites/programs.h"
#include "lab/world/world_sites_testing.h"

static struct {
    struct tx_settled settled; /* in all runs */
    uint64_t named;            /* transactions that the last recovery has reported as not whole */
} refounded;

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

/* The histories here reach back to the beginning, so nothing is uncertain. */
static inline void backup_hear_partial(void *context, const struct partial_transaction *partial)
{
    (void)context;
    assert_int_equal(partial->kind, PARTIAL_MISSING);
}

/* Before any node of the world has started. */
static inline void backup_write(struct world *world, const uint64_t indices[GROUPS], bool at_one_point)
{
    struct refounding refounding = backup_refounding(world, at_one_point);
    struct revival *revivals[GROUPS] = {0};
    struct roster roster;
    uint32_t count = world_founders(&world->options);
    for (uint32_t group = 0; group < GROUPS; group++) {
        revivals[group] = indices[group] != 0 ? backup_revive(&backup.groups[group], indices[group], !at_one_point)
                                              : NULL;
        assert_true(revivals[group] == NULL || revival_note_commits(revivals[group], &refounding));
    }
    assert_true(directory_copy(&refounding.directory, revival_status(revivals[0]).directory));
    refounded.named = histories_find_partial(&refounding.histories, &refounding.directory, backup_hear_partial, NULL);
    assert_true(roster_found(&roster, world->members, count, 1));
    for (uint32_t group = 0; group < GROUPS; group++) {
        struct tx_settled settled = {0};
        assert_true(revivals[group] == NULL || revival_refound(revivals[group], &roster, &refounding, &settled));
        refounded.settled.committed += settled.committed;
        refounded.settled.aborted += settled.aborted;
    }
    backup_write_nodes(world, &refounding, revivals, GROUPS);
    for (uint32_t group = 0; group < GROUPS; group++)
        revival_free(revivals[group]);
}

#endif
