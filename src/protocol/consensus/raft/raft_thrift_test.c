/* Thrifty replication under Raft (replica_thrift.h). */
#include "protocol/consensus/raft/raft_testing.h"
#include "protocol/consensus/shared/replica_thrift.h"

int main(void)
{
    return thrift_main(&raft_subject);
}
