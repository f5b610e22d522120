/* Raft on disks that fill up and get room again (replica_room.h). */
#include "protocol/consensus/raft/raft_testing.h"
#include "protocol/consensus/shared/replica_room.h"

int main(void)
{
    return room_main(&raft_subject);
}
