/* What the exhibits of lessons share whose members are clerks (lessons/clerk/clerk.h). */
#ifndef LOCKSTEP_LAB_EXHIBIT_CLERK_H
#define LOCKSTEP_LAB_EXHIBIT_CLERK_H

#include "lab/exhibit/exhibit.h"
#include "lessons/clerk/clerk.h"

/* The first field of a judge, which compares answers with what was true while their commands ran. */
struct clerk_judge {
    struct world *const *world;
    struct clerk_member {
        const struct clerk *self; /* NULL: it is down */
        uint64_t ticket;
        int64_t begun_ns; /* of the command with that ticket, in the world's time */
    } members[CLERK_MEMBERS_MAX];
};

static inline void clerk_sees(void *self, struct world *const *world)
{
    ((struct clerk_judge *)self)->world = world;
}

static inline void clerk_started(void *self, uint32_t place, const struct group_spec *spec, void *member, void *service)
{
    (void)spec, (void)service;
    ((struct clerk_judge *)self)->members[place] = (struct clerk_member){.self = member};
}

static inline void clerk_stopped(void *self, uint32_t place)
{
    ((struct clerk_judge *)self)->members[place].self = NULL;
}

static inline void clerk_finish(void *self, struct world *world)
{
    const struct clerk_judge *judge = self;
    for (uint32_t place = 0; place < CLERK_MEMBERS_MAX; place++)
        if (judge->members[place].self != NULL && judge->members[place].self->attempt == CLERK_ATTEMPTS_MAX)
            world_violate(world, "PROGRESS", "a command has got no answer, long after everything healed");
}

/* clang-format off */
#define CLERK_SPARES \
    {"sessions-not-kept", "nothing is delivered"}, \
    {"log-not-cut", "its runs write too little to fill a log"}, \
    {"failed-requests-kept", "no request waits for a leader"}, \
    {"damaged-end-cut", "no disk loses data in its runs"}, \
    {"past-unnoticed", "no disk loses data in its runs"}
/* clang-format on */

#endif
