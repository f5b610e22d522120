/* What disks without room mean for who orders: which updates are taken, and when a leader had better make way.
 *
 * A disk may be full for a moment, until the log is cut: updates wait for that. One that stays full keeps its member
 * from storing what is ordered, so another one leads if a majority has room; and if none has, updates are refused,
 * which is better than to leave open what becomes of them. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_LEADER_ROOM_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_LEADER_ROOM_H

#include "protocol/consensus/shared/intake.h"
#include "protocol/consensus/shared/own_disk.h"

/* The member's part in what an event asks for (REQUEST, or a message of struct leader_wire of that table); `timeout_ns`
 * is the election timeout. */
struct intake_role leader_room_role(const struct intake *intake, const struct own_disk *disk, bool leads,
                                    uint32_t leader, const struct event *event, int64_t timeout_ns);

/* Has the leader's disk been full for long, and could another member lead that has room and everything up to `last`? */
bool leader_room_elsewhere(const struct peers *peers, const struct own_disk *disk, uint64_t last, int64_t now_ns,
                           int64_t timeout_ns);

#endif
