/* Paxos: what the laboratory and people may look at (paxos.h). */
#include "protocol/consensus/paxos/paxos_internal.h"

struct paxos_ballot paxos_promised(const void *self)
{
    return ((const struct paxos *)self)->promised;
}

uint64_t paxos_commit_slot(const void *self)
{
    return ((const struct paxos *)self)->commit;
}

uint64_t paxos_first_slot(const void *self)
{
    return ((const struct paxos *)self)->window.head;
}

uint64_t paxos_top_slot(const void *self)
{
    return ((const struct paxos *)self)->window.top;
}

bool paxos_slot_at(const void *member, uint64_t slot, struct paxos_accepted_slot *out)
{
    const struct paxos *self = member;
    const struct paxos_cell *cell = paxos_window_at(&self->window, slot);
    if (cell == NULL)
        return false;
    *out = (struct paxos_accepted_slot){cell->ballot, cell->position, cell->time_ns, cell->count, cell->origin,
                                        cell->reported};
    return true;
}
