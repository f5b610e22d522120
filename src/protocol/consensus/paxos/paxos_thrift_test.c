/* Thrifty replication under Paxos (replica_thrift.h). */
#include "protocol/consensus/paxos/paxos_testing.h"
#include "protocol/consensus/shared/replica_thrift.h"

int main(void)
{
    return thrift_main(&paxos_subject);
}
