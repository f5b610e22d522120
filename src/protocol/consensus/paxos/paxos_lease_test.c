/* Paxos with leases (replica_leases.h). */
#include "protocol/consensus/paxos/paxos_testing.h"
#include "protocol/consensus/shared/replica_leases.h"

int main(void)
{
    return leases_main(&paxos_subject);
}
