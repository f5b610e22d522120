/* Raft's members get back what they wrote before their disks were lost (replica_refilled.h). */
#include "protocol/consensus/raft/raft_testing.h"
#include "protocol/consensus/shared/replica_refilled.h"

int main(void)
{
    return refilled_main(&raft_subject, RAFT_ABLATION_PART_BY_NAME);
}
