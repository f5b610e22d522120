/* What the part `members` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_MEMBERS_MEMBERS_STATE_H
#define LOCKSTEP_FRONT_RESP_MEMBERS_MEMBERS_STATE_H

#include "front/resp/core/front_internal.h"
#include "front/resp/members/member_intent.h"

struct members_state {
    struct member_intent intent;
    int64_t leaving_look_ns; /* when to see again whether a node that leaves still has clients */
    bool superseded;         /* front_superseded.h */
};

static inline struct members_state *members_of(const struct front *front)
{
    return front_state(front, FRONT_PART_members);
}

#endif
