/* The facts of Paxos (paxos_check.h). */
#include "lab/judge/paxos_check.h"

#include "base/hash.h"

const struct paxos_accessors PAXOS_ACCESSORS = {
    .promised = paxos_promised,
    .role = consensus_role,
    .recovering = consensus_recovering,
    .commit_slot = paxos_commit_slot,
    .first_slot = paxos_first_slot,
    .top_slot = paxos_top_slot,
    .slot_at = paxos_slot_at,
};

/* ---- rules ---- */

static const char *chooses(struct facts *facts, struct fact kept)
{
    kept.kind = PAX_CHOSEN;
    return facts_by_majority(facts, &kept) ? facts_put(facts, kept) : NULL;
}

/* Who has lost its disk counts for what it had: it said so in time. */
static const char *is_durable(struct facts *facts, struct fact learned)
{
    for (const struct fact *at = facts_first(facts, PAX_STORES, learned.number); at != NULL; at = facts_next(facts, at))
        if (at->value == learned.value && facts_by_majority(facts, at))
            return NULL;
    return facts_are_all(facts, PAX_STORES) ? "PAX-D a value is taken for chosen that no majority has on disk" : NULL;
}

static const char *is_the_chosen(struct facts *facts, struct fact learned)
{
    const struct fact *chosen = facts_first(facts, PAX_CHOSEN, learned.number);
    if (chosen == NULL)
        return is_durable(facts, learned);
    return chosen->value == learned.value ? NULL : "PAX-4 a member takes another value for chosen";
}

#define ACCEPTS                                                                                                        \
    .name = "accepts", .settled = PAX_CHOSEN, .differ = "PAX-1 two values are proposed or accepted in one ballot",     \
    .strays = "PAX-3 another value is proposed in a higher ballot than one that chose a value"
#define LEARNS .name = "learns", .whole = true, .differ = "PAX-4 two members take different values for chosen"

const struct fact_kind paxos_kinds[] = {
    [PAX_ACCEPTS] = {ACCEPTS, .passing = true},
    [PAX_STORES] = {.name = "stores", .passing = true},
    [PAX_KEEPS] = {.name = "keeps", .passing = true, .counted = true, .rule = chooses},
    [PAX_CHOSEN] = {.name = "chosen",
                    .passing = true,
                    .whole = true,
                    .differ = "PAX-4 two values are chosen in one slot"},
    [PAX_LEARNS] = {LEARNS, .rule = is_the_chosen},
    [PAX_IS_DONE] = {.name = "is done", .momentary = true},
    [PAX_WANTS] = {.name = "wants"},
    [PAX_LEADS] = {.name = "leads",
                   .passing = true,
                   .differ = "PAX-5 two members, or two lives of one, lead with one ballot"},
    [PAX_LEADS_WITH] = {.name = "leads with",
                        .passing = true,
                        .settled = PAX_LEARNS,
                        .strays = "PAX-3 a leader lacks a value that was chosen in an earlier ballot"},
    {0}};

/* With one slot an exploration can remember all ballots. */
const struct fact_kind synod_kinds[] = {[PAX_ACCEPTS] = {ACCEPTS},
                                        [PAX_STORES] = {.name = "stores", .counted = true},
                                        [PAX_KEEPS] = {.name = "keeps", .counted = true, .rule = chooses},
                                        [PAX_CHOSEN] = {.name = "chosen"},
                                        [PAX_LEARNS] = {LEARNS, .rule = is_durable, .ground = PAX_WANTS,
                                                        .groundless = "PAX-4 decided what nobody proposed"},
                                        [PAX_IS_DONE] = {.name = "is done", .momentary = true},
                                        [PAX_WANTS] = {.name = "wants"},
                                        {0}};

/* ---- what members state ---- */

static void state_accepted(struct fact_rows *out, uint64_t slot, struct paxos_ballot ballot, uint64_t value,
                           bool counts)
{
    uint64_t part = ballot.round << 32 | ballot.node;
    fact_state(out, PAX_ACCEPTS, slot, part, value);
    if (counts) {
        fact_state(out, PAX_STORES, slot, part, value);
        fact_state(out, PAX_KEEPS, slot, part, value);
    }
}

void synod_state_facts(const struct synod_seen *seen, uint32_t node, struct fact_rows *out)
{
    if (seen->waiting > 0)
        fact_state(out, PAX_WANTS, 0, 0, seen->own);
    if (seen->phase == SYNOD_PROPOSING)
        state_accepted(out, 0, (struct paxos_ballot){seen->round, node}, seen->proposal, false);
    if (seen->accepted_stored && seen->accepted.round > 0)
        state_accepted(out, 0, seen->accepted, seen->value, true);
    if (seen->decided)
        fact_state(out, PAX_LEARNS, 0, 0, seen->decision);
}

/* Never 0. Where contents are not seen, by the time that its first proposer gave it, its count and its origin: the
 * bytes are compared when they are delivered. */
static uint64_t value_of(const struct explore_view *view, const struct paxos_accepted_slot *accepted)
{
    uint64_t value = view->content_at != NULL
                         ? explore_content_at(view, accepted->position)
                         : hash_mix((uint64_t)accepted->time_ns, (uint64_t)accepted->count << 32 | accepted->origin);
    return value << 1 | 1;
}

/* How far a member has been stated. */
struct told {
    uint64_t commit;
    struct paxos_ballot led;
};

static void state_slots(const struct paxos_accessors *look, const struct explore_view *view, bool elected,
                        struct fact_rows *out)
{
    struct told *told = view->memo;
    uint64_t first = look->first_slot(view->self), top = look->top_slot(view->self);
    uint64_t commit = view->up ? look->commit_slot(view->self) : 0, round = look->promised(view->self).round;
    bool votes = !look->recovering(view->self);
    for (uint64_t slot = told->commit < first ? first : told->commit + 1; slot <= top + elected; slot++) {
        struct paxos_accepted_slot one;
        bool held = look->slot_at(view->self, slot, &one);
        uint64_t value = held ? value_of(view, &one) : 0;
        if (held)
            state_accepted(out, slot, one.ballot, value, votes && !one.reported && one.position <= view->stored);
        if (held && slot <= commit)
            fact_state(out, PAX_LEARNS, slot, round > one.ballot.round ? round : one.ballot.round, value);
        else if (slot <= commit)
            out->broken = "MPX-1 a slot is known to be chosen that is not held";
        if (elected)
            fact_state(out, PAX_LEADS_WITH, slot, round, value);
    }
    told->commit = commit;
}

/* What it found damaged may have held its promises: it knows, and makes none before it was filled. */
static bool has_forgotten(const struct paxos_accessors *look, const void *paxos, enum start_kind kind)
{
    return kind == START_AMNESIAC || look->recovering(paxos);
}

void paxos_state_facts(const struct paxos_accessors *look, const struct explore_view *view, struct fact_rows *out)
{
    struct told *told = view->memo;
    if (view->event != NULL && view->event->kind == EVENT_START) {
        told->commit = look->commit_slot(view->self);
        if (has_forgotten(look, view->self, view->event->start.kind))
            out->withdrawn = UINT64_C(1) << PAX_KEEPS;
    } else if (view->event != NULL && view->event->kind != EVENT_TURN) {
        out->unchanged = true; /* at the end of the turn its state and its disk's progress are both known */
        return;
    }
    struct paxos_ballot ballot = look->promised(view->self);
    bool leads = view->up && look->role(view->self) == CONSENSUS_LEADER;
    bool elected = leads && !paxos_ballot_same(told->led, ballot);
    if (elected) {
        told->led = ballot;
        fact_state(out, PAX_LEADS, ballot.round, ballot.node, view->life << 32 | view->spec->self);
    }
    state_slots(look, view, elected, out);
    if (leads && told->commit == look->top_slot(view->self))
        fact_state(out, PAX_IS_DONE, 0, 0, 0);
}

/* ---- a member's word ---- */

void paxos_word_promise(struct paxos_word *word, uint32_t to, const struct paxos_promise *promise)
{
    struct paxos_ballot ballot = {promise->round, to};
    if (!promise->pre && paxos_ballot_compare(ballot, word->promise) > 0)
        word->promise = ballot;
}

void paxos_word_accept(struct paxos_word *word, uint32_t to, const struct paxos_accepted *accepted)
{
    struct paxos_ballot ballot = {accepted->round, to};
    if (accepted->voter && paxos_ballot_compare(ballot, word->ballot) >= 0) {
        word->match = accepted->match;
        word->ballot = ballot;
    }
}

const char *paxos_word_check(const struct paxos_accessors *look, struct paxos_word *word, const struct facts *facts,
                             const struct explore_view *view, enum start_kind kind)
{
    bool given = word->promise.round != 0 || word->ballot.round != 0;
    if (kind == START_AMNESIAC && given && !look->recovering(view->self))
        return "PAX-2 a member that forgot what it promised promises again";
    if (has_forgotten(look, view->self, kind))
        *word = (struct paxos_word){0};
    if (paxos_ballot_compare(look->promised(view->self), word->promise) < 0)
        return "PAX-2 a restart took back a promise";
    /* A prefix that was known to be chosen is acknowledged in whatever ballot it was accepted. */
    const struct fact *chosen = facts_first(facts, PAX_CHOSEN, word->match);
    struct paxos_accepted_slot accepted;
    bool kept = look->slot_at(view->self, word->match, &accepted) &&
                (paxos_ballot_compare(accepted.ballot, word->ballot) >= 0 ||
                 (chosen != NULL && chosen->value == value_of(view, &accepted)));
    return word->match <= look->commit_slot(view->self) || kept ? NULL : "PAX-2 a restart took back an acceptance";
}
