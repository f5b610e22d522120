/* A Raft member's state in one line for people (protocol.print): role and term first, then the log, then what only
 * some roles have. */
#include "protocol/consensus/raft/raft_internal.h"
#include "protocol/print_number.h"

/* log=1.1,2.1,3.2: each entry's last index and its term, after the base; at most the last few of them. */
static void print_log(struct text *out, const struct raft_log *log)
{
    enum { SHOWN_MAX = 8 };
    text_add(out, " log=");
    uint64_t from = log->head;
    if (raft_log_count(log) > SHOWN_MAX)
        from = log->tail - SHOWN_MAX;
    text_add(out, from > log->head || log->base_index > 0 ? ".." : "");
    text_add(out, "[");
    for (uint64_t ordinal = from; ordinal < log->tail; ordinal++) {
        const struct raft_slot *slot = raft_log_at(log, ordinal);
        text_add(out, ordinal > from ? "," : "");
        text_add_u64(out, raft_slot_last(slot));
        text_add(out, ".");
        text_add_u64(out, slot->term);
    }
    text_add(out, "]");
}

static void print_votes(struct text *out, const struct raft *self)
{
    text_add(out, " granted=");
    bool first = true;
    for (uint32_t i = 0; i < self->common.peers.count; i++) {
        bool own = i == self->common.peers.self_place && self->own_vote_counted;
        if (!own && !self->common.peers.list[i].granted)
            continue;
        text_add(out, first ? "" : ",");
        text_add_u64(out, self->common.peers.list[i].node);
        first = false;
    }
    text_add(out, first ? "none" : "");
}

void raft_print(const void *member, struct text *out)
{
    const struct raft *self = member;
    consensus_print_role(&self->common, out);
    print_number(out, "term", self->term);
    print_number(out, "voted", self->voted_for);
    print_number(out, "leader", self->common.leader);
    print_number(out, "commit", self->commit);
    print_number(out, "applied", self->applied);
    print_number(out, "last", raft_log_last_index(&self->log));
    print_log(out, &self->log);
    print_number(out, "written", self->common.disk.written);
    print_number(out, "stored", self->common.disk.stored);
    if (self->common.role == CONSENSUS_LEADER) {
        peers_print(&self->common.peers, out);
        print_number(out, "round", self->common.peers.beat);
    } else if (self->common.role == CONSENSUS_CANDIDATE || self->common.role == CONSENSUS_PRE_CANDIDATE) {
        print_votes(out, self);
    } else {
        print_number(out, "matched", self->matched);
    }
    consensus_print_end(&self->common, self->common.checkpoints.index, out);
}
