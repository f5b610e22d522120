/* Raft on disks that fill up and get room again (replica_room.h). */
#include "protocol/consensus/raft_testing.h"
#include "protocol/consensus/replica_room.h"

int main(void)
{
    return room_main(&raft_subject);
}
