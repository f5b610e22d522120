/* Raft: the leader appends and has its log copied (thesis 3.5, 3.6.2, 6.2, 10.2.1).
 *
 * Entries are stored as requests come in; pacing.h says when they go out. The leader sends while its own write is under
 * way, but counts itself only after that. Records that were superseded are never sent: messages name records of entries
 * in the table, in runs of consecutive positions.
 *
 * Invariants. A leader never cuts its log (RAFT-2). Only entries of the own term are committed by counting (3.6.2); a
 * no-op begins each term so that there is one. Deviation: the commit index is pushed at once to the member whose client
 * waits for it, to all when it is the group's own client; thrift.h says when the others learn it. */
#include "protocol/consensus/raft/raft_internal.h"

enum { RAFT_ENTRY_HEAD_SIZE = 36 }; /* encoded fields before the bundle */

void raft_append_entry(struct raft *self, const struct event *event, struct span bundle, uint32_t count,
                       uint32_t origin, struct effects *out)
{
    int64_t last_ns = raft_log_last_time(&self->log);
    if (last_ns < self->applied_time_ns)
        last_ns = self->applied_time_ns; /* the entry that had it may be in a checkpoint only */
    const struct raft_entry entry = {
        .term = self->term,
        .index = raft_log_last_index(&self->log) + 1,
        .time = event->wall_ns > last_ns ? event->wall_ns : last_ns,
        .count = count,
        .origin = origin,
        .bundle = bundle,
    };
    struct raft_slot slot = {
        .index = entry.index,
        .term = entry.term,
        .time_ns = entry.time,
        .count = count,
        .size = (uint32_t)(RECORD_PREFIX_SIZE + RAFT_ENTRY_HEAD_SIZE + bundle.size),
        .origin = origin,
    };
    slot.position = raft_store(self, event, RAFT_ENTRY, &entry, out);
    raft_log_append(&self->log, &slot);
    self->uncommitted_bytes += slot.size;
    if (raft_ablated(self, RAFT_ABLATION_COUNT_SELF_EARLY))
        peers_match(&self->common.peers, &self->common.peers.list[self->common.peers.self_place],
                    raft_slot_last(&slot));
}

void raft_lead(struct raft *self, const struct event *event, struct effects *out)
{
    self->term_first = raft_log_last_index(&self->log) + 1;
    consensus_lead(&self->common, event, self->log.tail, out);
    invariant(raft_log_after(&self->log, self->commit, &self->committed), "the commit index is a boundary");
    self->uncommitted_bytes = 0;
    for (uint64_t at = self->committed; at < self->log.tail; at++)
        self->uncommitted_bytes += raft_log_at(&self->log, at)->size;
    raft_set_leader(self, event, self->common.peers.self_node, out);
    raft_append_entry(self, event, (struct span){0}, 1, 0, out); /* thesis 6.4, step 1: the no-op */
    raft_lead_stored(self);
    consensus_arm_heartbeat(&self->common, event->now_ns, out);
}

void raft_heartbeat(struct raft *self, const struct event *event, struct effects *out)
{
    if (self->common.role != CONSENSUS_LEADER)
        return;
    if (consensus_steps_down(&self->common, raft_log_last_index(&self->log),
                             raft_ablated(self, RAFT_ABLATION_FULL_LEADS), event->now_ns, out)) {
        raft_become_follower(self, event, self->term, 0, out);
        return;
    }
    consensus_heartbeat(&self->common, event->now_ns, out);
}

/* `index`, or the boundary before the first entry up to there that is held. Reads wait for the no-op, so neither it nor
 * the entries before it are. */
static uint64_t before_held(const struct raft *self, uint64_t index)
{
    for (uint64_t at = self->committed; self->common.disk.held_from != 0 && at < self->log.tail; at++) {
        const struct raft_slot *slot = raft_log_at(&self->log, at);
        if (slot->index > index)
            break;
        if (slot->index > self->term_first && own_disk_holds(&self->common.disk, slot->position))
            return slot->index - 1;
    }
    return index;
}

/* Thesis 3.6.2 and figure 3.7: counting replicas commits entries of the own term only, earlier ones with them. */
static void commit_counted(struct raft *self)
{
    uint64_t matched = peers_matched(&self->common.peers), index = before_held(self, matched);
    self->common.peers.commit_due = index < matched;
    bool own_term = index >= self->term_first || raft_ablated(self, RAFT_ABLATION_COMMIT_OLD_TERM);
    if (index <= self->commit || !own_term)
        return;
    self->commit = index;
    for (; self->committed < self->log.tail; self->committed++) {
        const struct raft_slot *slot = raft_log_at(&self->log, self->committed);
        if (raft_slot_last(slot) > index)
            break;
        self->uncommitted_bytes -= slot->size;
        peers_tell(&self->common.peers, slot->origin);
    }
}

static bool has(const void *member, uint64_t next)
{
    const struct raft *self = member;
    return next < self->log.tail;
}

static uint64_t mark_before(const void *member, uint64_t next)
{
    const struct raft *self = member;
    return raft_log_before_index(&self->log, next);
}

/* Entries from `first` on whose records follow each other without another between, up to the bounds of one message;
 * at least one, however large, unless there is none. */
static struct pacing_run run_from(const struct raft *self, uint64_t first)
{
    struct pacing_run run = {.next = first};
    while (run.next < self->log.tail && run.next - first < RAFT_APPEND_RECORDS_MAX) {
        const struct raft_slot *slot = raft_log_at(&self->log, run.next);
        if (run.next > first) {
            if (slot->position != raft_log_at(&self->log, run.next - 1)->position + 1)
                break;
            if (run.bytes + slot->size > self->common.spec->tuning.append_bytes_max)
                break;
        }
        run.bytes += slot->size;
        run.next++;
    }
    run.last = raft_log_before_index(&self->log, run.next);
    return run;
}

/* An APPEND that fits a log which agrees up to the entry before `first`. It has no records yet. */
static struct effect_send *send_append(const struct raft *self, uint64_t first, const uint32_t *to, uint32_t count,
                                       struct effects *out)
{
    const struct raft_append append = {
        .term = self->term,
        .prev_index = raft_log_before_index(&self->log, first),
        .prev_term = raft_log_before_term(&self->log, first),
        .commit = self->commit,
        .round = self->common.peers.beat,
        .last = raft_log_last_index(&self->log),
        .ask = 1,
    };
    return effect_send(out, &raft_messages, CONSENSUS_SLOT, RAFT_APPEND, &append, to, count);
}

static struct pacing_run send_records(void *member, uint64_t first, const uint32_t *to, uint32_t count,
                                      struct effects *out)
{
    struct raft *self = member;
    struct pacing_run run = run_from(self, first);
    struct effect_send *send = send_append(self, first, to, count, out);
    if (run.next > first) {
        send->records_first = raft_log_at(&self->log, first)->position;
        send->records_last = raft_log_at(&self->log, run.next - 1)->position;
    }
    return run;
}

static void send_light(void *member, bool ask, const uint32_t *to, uint32_t count, struct effects *out)
{
    struct raft *self = member;
    const struct raft_append append = {
        .term = self->term,
        .commit = self->commit,
        .round = self->common.peers.beat,
        .last = raft_log_last_index(&self->log),
        .ask = ask,
    };
    effect_send(out, &raft_messages, CONSENSUS_SLOT, RAFT_APPEND, &append, to, count);
}

static const struct pacing_source source = {
    .probe_sends = true,
    .has = has,
    .mark_before = mark_before,
    .send = send_records,
    .send_light = send_light,
    .send_install = raft_install_send,
};

/* A member with a full disk is sent no entries. But it must learn how far its log agrees, for example after a restart.
 * Otherwise it could not execute that log, and so never cut it. */
static void probe_full_members(struct raft *self, struct effects *out)
{
    const struct peers *peers = &self->common.peers;
    for (struct peer *peer = peers->list; peer < peers->list + peers->count; peer++) {
        if (!peer->full || peer->pace != PACE_PROBE || peer->paused || peer->next < self->log.head ||
            peer->match >= raft_log_before_index(&self->log, peer->next))
            continue;
        (void)send_append(self, peer->next, &peer->node, 1, out);
        peer->paused = true;
        peer->probe_records = false;
    }
}

void raft_lead_turn(struct raft *self, const struct event *event, struct effects *out)
{
    if (self->common.peers.commit_due)
        commit_counted(self);
    raft_read_rounds(self, event, out);
    /* A member needs a committed entry before it can cut its log, so even a full one is sent no-ops until it has one.
     */
    uint64_t opening = self->commit < self->term_first ? self->term_first : self->common.spec->instance > 0 ? 1 : 0;
    const struct pacing_bounds bounds = {.now_ns = self->common.now_ns,
                                         .tuning = &self->common.spec->tuning,
                                         .head = self->log.head,
                                         .send_from = self->common.checkpoints.send_from,
                                         .opening = opening,
                                         .commit = self->commit,
                                         .checkpoint = self->common.checkpoints.index};
    pacing_turn(&self->common.peers, &source, self, &bounds, out);
    probe_full_members(self, out);
    lease_ask(&self->common.lease, &self->common.peers, self->term, event, out);
}
