/* When a member that forgot may count again (refill.h). */
#include "protocol/consensus/shared/refill.h"

void refill_ask(struct refill *refill, const struct message_table *table, uint8_t slot, uint16_t type,
                const void *question, struct effects *out)
{
    struct peers *peers = refill->peers;
    uint32_t count = 0;
    for (uint32_t i = 0; i < peers->count; i++)
        if (i != peers->self_place && (refill->lives || !peers->list[i].recover_answered))
            peers->pick[count++] = peers->list[i].node;
    if (count == 0)
        return;
    struct span to = effects_copy(out, peers->pick, count * sizeof *peers->pick);
    effect_send(out, table, slot, type, question, (const uint32_t *)(const void *)to.data, count);
}

static bool has_enough_answers(const struct refill *refill)
{
    uint32_t others = refill->peers->count - 1, sure = refill->answers;
    for (uint32_t i = 0; i < refill->peers->count; i++)
        sure -= refill->peers->list[i].recover_unsure;
    return refill->answers == others || (refill->lives && sure > others / 2);
}

bool refill_doubt(struct refill *refill, const struct event *event, struct effects *out)
{
    if (event->start.doubt_ns == 0 || !refill->lives || refill->peers->count == 1)
        return false;
    refill->doubts = true;
    refill->doubts_until_ns = event->now_ns + event->start.doubt_ns;
    effect_note(out, "doubts its last write", event->start.position);
    return true;
}

bool refill_abstains(const struct refill *refill)
{
    return refill->doubts && !has_enough_answers(refill);
}

bool refill_trusts_other(const struct refill *refill)
{
    return refill->peers->count == 2 && refill->lives && has_enough_answers(refill);
}

bool refill_elects(const struct refill *refill, uint32_t votes)
{
    const struct peers *peers = refill->peers;
    uint32_t doubted = refill->doubts;
    for (uint32_t i = 0; i < peers->count; i++)
        doubted += peers->list[i].in_doubt;
    return votes == peers->count || votes >= peers->majority + doubted;
}

bool refill_answered(struct refill *refill, const struct refill_answer *answer, struct paxos_ballot own,
                     const char *enough, struct effects *out)
{
    struct peer *peer = peers_find(refill->peers, answer->node);
    if (peer->recover_answered && !refill->lives)
        return false;
    bool had_enough = has_enough_answers(refill);
    peer->recover_unsure = answer->last == REFILL_UNSURE && (!peer->recover_answered || peer->recover_unsure);
    refill->answers += !peer->recover_answered;
    peer->recover_answered = true;
    if (!had_enough && has_enough_answers(refill))
        effect_note(out, enough, refill->highest.round);
    if (paxos_ballot_compare(answer->ballot, refill->highest) > 0)
        refill->highest = answer->ballot;
    if (answer->leads && paxos_ballot_compare(answer->ballot, refill->leader_ballot) > 0) {
        refill->leader_ballot = answer->ballot;
        refill->leader_last = answer->last;
    }
    return has_enough_answers(refill) && paxos_ballot_compare(refill->highest, own) > 0;
}

bool refill_leader_is_new(struct refill *refill, struct paxos_ballot ballot)
{
    if (!refill->lives || paxos_ballot_same(refill->leader_ballot, ballot) ||
        paxos_ballot_same(refill->target_ballot, ballot))
        return false;
    refill->target_ballot = ballot;
    return true;
}

static bool is_late_enough(const struct refill *refill, struct paxos_ballot ballot)
{
    return has_enough_answers(refill) && paxos_ballot_compare(ballot, refill->highest) >= 0;
}

bool refill_done(const struct refill *refill, struct refill_own own)
{
    return refill->lives && own.led && is_late_enough(refill, own.ballot) &&
           paxos_ballot_same(refill->leader_ballot, own.ballot) && own.matched >= refill->leader_last;
}

bool refill_done_at(struct refill *refill, struct refill_own own, uint64_t last)
{
    if (refill->lives) /* `last` is known to be late enough only when all have answered */
        return refill_done(refill, own);
    if (!is_late_enough(refill, own.ballot))
        return false;
    if (!paxos_ballot_same(refill->target_ballot, own.ballot)) {
        bool further = paxos_ballot_same(refill->leader_ballot, own.ballot) && refill->leader_last > last;
        refill->target_ballot = own.ballot;
        refill->target = further ? refill->leader_last : last;
    }
    return own.matched >= refill->target;
}

void refill_canonical(const struct refill *refill, struct canon *out)
{
    const struct paxos_ballot ballots[] = {refill->highest, refill->target_ballot, refill->leader_ballot};
    for (size_t i = 0; i < sizeof ballots / sizeof ballots[0]; i++) {
        canon_u64(out, ballots[i].round);
        canon_u64(out, ballots[i].node); /* as it is: ballots are ordered by it */
    }
    canon_u64(out, refill->answers);
    canon_u64(out, refill->target);
    canon_u64(out, refill->leader_last);
}
