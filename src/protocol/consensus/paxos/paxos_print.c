/* A Paxos member's state in one line for people (protocol.print): role and promise first, then the slots, then what
 * only some roles have. Ballots are round.node. */
#include "protocol/consensus/paxos/paxos_internal.h"
#include "protocol/print_number.h"

static void ballot(struct text *out, struct paxos_ballot value)
{
    text_add_u64(out, value.round);
    text_add(out, ".");
    text_add_u64(out, value.node);
}

/* slots=[1:1.1,2:1.1,4:2.3]: each slot that is held and the ballot in which it was accepted; at most the last few. */
static void print_slots(struct text *out, const struct paxos_window *window)
{
    enum { SHOWN_MAX = 8 };
    uint64_t from = window->head;
    if (window->top + 1 - window->head > SHOWN_MAX)
        from = window->top + 1 - SHOWN_MAX;
    text_add(out, " slots=");
    text_add(out, from > 1 ? ".." : "");
    text_add(out, "[");
    bool first = true;
    for (uint64_t slot = from; slot <= window->top; slot++) {
        const struct paxos_cell *cell = paxos_window_at(window, slot);
        if (cell == NULL)
            continue;
        text_add(out, first ? "" : ",");
        text_add_u64(out, slot);
        text_add(out, ":");
        ballot(out, cell->ballot);
        first = false;
    }
    text_add(out, "]");
}

static void print_candidate(struct text *out, const struct paxos *self)
{
    text_add(out, " reported=");
    bool first = true;
    for (uint32_t i = 0; i < self->common.peers.count; i++) {
        bool own = i == self->common.peers.self_place && self->own_stored;
        if (!own && self->reported[i] != PAXOS_REPORTED_ALL)
            continue;
        text_add(out, first ? "" : ",");
        text_add_u64(out, self->common.peers.list[i].node);
        first = false;
    }
    text_add(out, first ? "none" : "");
}

void paxos_print(const void *member, struct text *out)
{
    const struct paxos *self = member;
    consensus_print_role(&self->common, out);
    text_add(out, " promised=");
    ballot(out, self->promised);
    print_number(out, "leader", self->common.leader);
    print_number(out, "commit", self->commit);
    print_number(out, "applied", self->applied);
    print_number(out, "index", self->applied_index);
    print_number(out, "top", self->window.top);
    print_slots(out, &self->window);
    print_number(out, "written", self->common.disk.written);
    print_number(out, "stored", self->common.disk.stored);
    if (self->common.role == CONSENSUS_LEADER) {
        peers_print(&self->common.peers, out);
        print_number(out, "beat", self->common.peers.beat);
    } else if (self->common.role == CONSENSUS_CANDIDATE) {
        print_candidate(out, self);
    } else {
        print_number(out, "matched", self->matched);
    }
    consensus_print_end(&self->common, self->checkpoint_slot, out);
}
