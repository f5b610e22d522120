/* What the exhibits of the lessons on naming share (locating.c, resolution.c). */
#ifndef LOCKSTEP_LAB_EXHIBIT_NAMING_H
#define LOCKSTEP_LAB_EXHIBIT_NAMING_H

#include "base/time.h"
#include "lessons/clerk/clerk_exhibit.h"
#include "lessons/name/naming.h"

/* To be called after each step. True if a command with that op has ended in it. `since_ns` is then the time from which
 * its answer may be, given caches that keep something for `ttl_ms` by clocks that may be a little slow. */
static inline bool naming_has_ended(struct clerk_judge *judge, uint32_t place, uint16_t op, int64_t ttl_ms,
                                    int64_t *since_ns)
{
    struct clerk_member *member = &judge->members[place];
    if (member->ticket != member->self->ticket) {
        member->ticket = member->self->ticket;
        member->begun_ns = world_now_ns(*judge->world);
    }
    *since_ns = member->begun_ns - (ttl_ms * NS_PER_MS + ttl_ms * NS_PER_MS / 32);
    return member->self->answer.size > 0 && member->self->command.op == op;
}

/* clang-format off */
/* It names what the including file defines. A frozen clock keeps a cache's entry alive, and a lost disk takes its
 * entities or names with it. */
#define NAMING_EXHIBIT \
    .service = "naming", .faults = WORLD_ALL_FAULTS & ~(WORLD_AMNESIA | WORLD_CLOCK), \
    .terms = {.purpose = PURPOSE_SHOWS}, .spares = spares, .property = &property, \
    .judge = {create, clear, {.started = clerk_started, .stopped = clerk_stopped, .stepped = stepped}, \
              clerk_finish, clerk_sees}
/* clang-format on */

#endif
