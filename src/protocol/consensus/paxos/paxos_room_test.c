/* Paxos on disks that fill up and get room again (replica_room.h). */
#include "protocol/consensus/paxos/paxos_testing.h"
#include "protocol/consensus/shared/replica_room.h"

int main(void)
{
    return room_main(&paxos_subject);
}
