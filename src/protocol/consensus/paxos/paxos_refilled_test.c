/* Paxos' members get back what they wrote before their disks were lost (replica_refilled.h). */
#include "protocol/consensus/paxos/paxos_testing.h"
#include "protocol/consensus/shared/replica_refilled.h"

int main(void)
{
    return refilled_main(&paxos_subject, PAXOS_ABLATION_PART_BY_NAME);
}
