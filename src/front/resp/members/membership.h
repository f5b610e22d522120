/* Members that change (node/node_members.h), as clients see it.
 *
 *     member_change.c    MEMBER.ADMIT, DISMISS, PLAN, CANCEL
 *     member_intent.c    MEMBER.INTEND
 *     member_list.c      MEMBER.LIST
 *     member_leaving.c   a node that was left out serves the connections that it had, and then goes */
#ifndef LOCKSTEP_FRONT_MEMBERS_MEMBERSHIP_H
#define LOCKSTEP_FRONT_MEMBERS_MEMBERSHIP_H

#include "front/resp/core/front_internal.h"
#include "node/node_members.h"

front_control front_member_admit, front_member_dismiss, front_member_plan, front_member_cancel, front_member_intend;
front_plain front_member_list;

/* Appends the fields of JSON that describe a replica; nothing for another node. */
void front_print_replica(const struct front *front, uint32_t node, struct buffer *out);

/* Appends the field "intents" with the notes of MEMBER.INTEND, and "intent" with the first; nothing if there is none.
 */
void front_print_intents(const struct front *front, struct buffer *out);

/* Is there a plan for other members than it has? */
bool front_members_change(const struct front *front, uint32_t group);

void front_leaving_turn(struct front *front);
/* How many connections that came before the node began to leave that group are still there. */
uint32_t front_staying_count(const struct front *front, uint32_t group);
/* For a connection with LACKS_SEAT: NULL when the command only concerns this node, else the error. */
const char *front_send_away(const struct front_call *call);

#endif
