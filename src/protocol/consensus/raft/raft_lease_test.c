/* Raft with leases (replica_leases.h). */
#include "protocol/consensus/raft/raft_testing.h"
#include "protocol/consensus/shared/replica_leases.h"

int main(void)
{
    return leases_main(&raft_subject);
}
