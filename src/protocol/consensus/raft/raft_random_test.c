/* Raft under random schedules (replica_random.h). */
#include "protocol/consensus/raft/raft_testing.h"
#include "protocol/consensus/shared/replica_random.h"

int main(int argc, char **argv)
{
    struct random_plan all = {.subject = &raft_subject,
                              .ablation_seeds = 20000,
                              .known = {{RAFT_ABLATION_VOTE_NOT_STORED, 3542}, {RAFT_ABLATION_TRUNCATE_ALWAYS, 12188}}};
    for (uint32_t i = 0; raft_protocol.ablations[i] != NULL; i++)
        all.noticed |= (uint32_t)ABLATION_PROTOCOL_FIRST << i;
    /* Too rare by chance: raft_append_test.c plays figure 3.7 by hand. */
    all.noticed &= ~(uint32_t)RAFT_ABLATION_COMMIT_OLD_TERM;
    /* Takes disks that are lost again and again: raft_refilled_test.c plays that. */
    all.noticed &= ~(uint32_t)RAFT_ABLATION_PART_BY_NAME;
    /* Nothing false is ever said, it only stands still: the world's healed phase sees that. */
    all.noticed &= ~(uint32_t)(RAFT_ABLATION_TIMER_NOT_REARMED | RAFT_ABLATION_FULL_LEADS);
    /* The same: raft_recover_test.c plays it by hand. */
    all.noticed &= ~(uint32_t)RAFT_ABLATION_FORMER_LIFE;
    return random_main(&all, argc, argv);
}
