/* Single-decree Paxos (Lamport 2001, 2.2): PAX-4, agreement and validity, at once. What agreement rests on (PAX-1,
 * PAX-2 over restarts, PAX-3, PAX-5, PAX-D) is said when the run is over, the first of them that broke: a run without
 * one of them is let go on to where two values are decided. PROGRESS: after everything has healed nobody waits for a
 * decision; and in an exploration, from wherever a run has come a decision can be reached.
 *
 * Runs and explorations ask the same spectator (synod_ballots.h), who knows what was ever proposed and accepted: an
 * acceptor forgets its older acceptances, and what was chosen stays so. */
#include "lab/exhibit/exhibit.h"

#include "contract/header.h"
#include "lab/judge/judge_promise.h"
#include "lab/judge/synod_ballots.h"
#include "protocol/consensus/synod.h"

/* ---- in a run ---- */

struct told {
    uint64_t prepared;            /* the highest round of a PREPARE that left */
    bool of_former_life;          /* … in a life before this one */
    struct paxos_ballot promised; /* the highest that a PROMISE or ACCEPTED told of */
};

struct synod_judge {
    struct observations seen;
    uint32_t node_count;
    struct synod_ballots ballots;
    void *members[SYNOD_MEMBERS_MAX];
    bool turned[SYNOD_MEMBERS_MAX];
    struct synod_seen last[SYNOD_MEMBERS_MAX];
    struct told told[SYNOD_MEMBERS_MAX];
    const char *later; /* to be said at the end */
};

static void *create(struct heap *heap, uint32_t node_count)
{
    struct synod_judge *judge = heap_alloc_zero(heap, sizeof *judge);
    if (judge == NULL || node_count > SYNOD_MEMBERS_MAX)
        return NULL;
    judge->node_count = node_count;
    observations_init(&judge->seen, heap, UINT64_MAX >> (64 - node_count));
    synod_ballots_init(&judge->ballots, node_count);
    return judge;
}

static void clear(void *self)
{
    struct synod_judge *judge = self;
    observations_clear(&judge->seen);
    *judge = (struct synod_judge){.seen = judge->seen, .node_count = judge->node_count};
    synod_ballots_init(&judge->ballots, judge->node_count);
}

static void started(void *context, uint32_t place, const struct group_spec *spec, void *member, void *service)
{
    struct synod_judge *judge = context;
    (void)spec;
    (void)service;
    judge->members[place] = member;
    judge->last[place] = (struct synod_seen){0};
    judge->told[place].of_former_life = judge->told[place].prepared > 0;
}

static void stopped(void *context, uint32_t place)
{
    ((struct synod_judge *)context)->members[place] = NULL;
}

static void turned(void *context, uint32_t place)
{
    struct synod_judge *judge = context;
    judge->members[place] = NULL;
    judge->turned[place] = true;
}

static void later(struct synod_judge *judge, const char *broken)
{
    if (judge->later == NULL)
        judge->later = broken;
}

static void note_own(struct synod_judge *judge, uint32_t place, const struct synod_seen *now)
{
    const struct synod_seen *last = &judge->last[place];
    if (now->waiting > 0 && (last->waiting == 0 || last->own != now->own))
        observe(&judge->seen, OBSERVED_PROPOSE, place, 1, now->own, 0);
}

static void note_ballots(struct synod_judge *judge, uint32_t place, const struct synod_seen *now)
{
    if (now->phase == SYNOD_PROPOSING)
        synod_ballots_propose(&judge->ballots, (struct paxos_ballot){now->round, place + 1}, now->proposal);
    if (now->accepted_stored && now->accepted.round > 0)
        synod_ballots_accept(&judge->ballots, now->accepted, now->value, place);
    if (now->decided && !judge->last[place].decided) {
        observe(&judge->seen, OBSERVED_DECIDE, place, 1, now->decision, 0);
        synod_ballots_decide(&judge->ballots, now->decision);
    }
}

/* A promise that was told is kept, but by who has lost its disk and says so, or needs promises no more. */
static const char *check_told(const struct synod_judge *judge, uint32_t place, const struct synod_seen *now)
{
    bool bound = !now->amnesiac && !now->decided;
    return bound && paxos_ballot_compare(now->promised, judge->told[place].promised) < 0
               ? "PAX-2 a ballot is promised no more that was promised to somebody"
               : NULL;
}

static const char *stepped(void *context, uint32_t place, const struct event *event)
{
    struct synod_judge *judge = context;
    struct synod_seen now;
    if (judge->members[place] == NULL || event->kind == EVENT_RESTORE)
        return NULL;
    synod_look(judge->members[place], &now);
    note_own(judge, place, &now);
    note_ballots(judge, place, &now);
    judge->last[place] = now;
    later(judge, synod_ballots_follow(&judge->ballots));
    later(judge, check_told(judge, place, &now));
    return synod_ballots_agree(&judge->ballots);
}

static void on_sent(struct synod_judge *judge, uint32_t place, uint32_t to, enum synod_message type, uint64_t round)
{
    struct told *told = &judge->told[place];
    struct paxos_ballot ballot = {round, to};
    if (type == SYNOD_PREPARE) {
        if (told->of_former_life && round <= told->prepared)
            later(judge, "PAX-5 two lives of a proposer use one ballot");
        told->of_former_life = false;
        told->prepared = round > told->prepared ? round : told->prepared;
    } else if (paxos_ballot_compare(ballot, told->promised) > 0) {
        told->promised = ballot;
    }
}

static void sent(void *context, uint32_t place, uint32_t to, struct span message)
{
    struct synod_judge *judge = context;
    struct header header;
    header_decode(message.data, &header);
    bool tells = header.kind == HEADER_MESSAGE && (header.type == SYNOD_PREPARE || header.type == SYNOD_PROMISE ||
                                                   header.type == SYNOD_ACCEPTED);
    union {
        struct synod_round round; /* each of them begins with it */
        uint8_t bytes[MESSAGE_STRUCT_SIZE_MAX];
    } body;
    struct span encoded = span_of(message.data + HEADER_SIZE, message.size - HEADER_SIZE);
    if (tells && !judge->turned[place] &&
        message_decode(&synod_protocol.messages.types[header.type], encoded, body.bytes))
        on_sent(judge, place, to, (enum synod_message)header.type, body.round.round);
}

/* Who waits, and who has taken part, is to know by now. */
static void check_progress(struct synod_judge *judge, struct world *world)
{
    for (uint32_t i = 0; i < judge->node_count; i++) {
        const struct synod_seen *last = &judge->last[i];
        if (judge->members[i] == NULL || last->decided)
            continue;
        if (last->waiting > 0)
            world_violate(world, "PROGRESS", "a member still waits for a decision, long after it all healed");
        else if (judge->ballots.decisions > 0 && (last->amnesiac || last->promised.round > 0))
            world_violate(world, "PROGRESS", "a member was never told the decision, long after it all healed");
    }
}

static void finish(void *self, struct world *world)
{
    struct synod_judge *judge = self;
    judge_promise(&judge->seen, world, "validity", "PAX-4");
    judge_promise(&judge->seen, world, "uniform-agreement", "PAX-4");
    if (judge->later != NULL)
        world_violate_tagged(world, judge->later);
    if (world_is_healed(world))
        check_progress(judge, world);
}

/* ---- in an exploration ---- */

enum { VALUES = 32 }; /* of an exploration are below it */

struct member_facts {
    struct paxos_ballot accepted; /* as the disk has it; round 0: none */
    uint64_t value;
    uint64_t round, proposal; /* of the own ballot in phase 2; round 0: none is */
    uint64_t decision, own;
    uint8_t node, up, decided, waits;
};

struct ghost {
    struct synod_ballots ballots;
    uint32_t proposed; /* bit: value that a client proposed */
    uint32_t unused;
};

static void look_at(const struct explore_view *view, void *out)
{
    struct member_facts *facts = out;
    struct synod_seen seen;
    synod_look(view->self, &seen);
    facts->node = (uint8_t)view->spec->self;
    facts->up = view->up;
    facts->decided = seen.decided;
    facts->decision = seen.decided ? seen.decision : 0;
    facts->waits = seen.waiting > 0;
    facts->own = seen.own;
    if (seen.accepted.round > 0 && seen.accepted_stored) {
        facts->accepted.round = seen.accepted.round;
        facts->accepted.node = seen.accepted.node;
        facts->value = seen.value;
    }
    facts->round = seen.phase == SYNOD_PROPOSING ? seen.round : 0;
    facts->proposal = facts->round > 0 ? seen.proposal : 0;
}

static void remember(const struct member_facts *one, uint32_t place, struct ghost *ghost)
{
    struct synod_ballots *ballots = &ghost->ballots;
    if (one->waits && one->own < VALUES)
        ghost->proposed |= UINT32_C(1) << one->own;
    if (one->round > 0)
        synod_ballots_propose(ballots, (struct paxos_ballot){one->round, one->node}, one->proposal);
    if (one->accepted.round > 0)
        synod_ballots_accept(ballots, one->accepted, one->value, place);
    if (one->decided)
        synod_ballots_decide(ballots, one->decision);
}

static const char *check(const void *const *facts, uint32_t count, uint32_t stepped, void *state)
{
    struct ghost *ghost = state;
    const struct member_facts *one = facts[stepped];
    ghost->ballots.members = count;
    remember(one, stepped, ghost);
    if (one->decided && (one->decision >= VALUES || (ghost->proposed >> one->decision & 1) == 0))
        return "PAX-4 decided what nobody proposed";
    const char *broken = synod_ballots_agree(&ghost->ballots);
    return broken != NULL ? broken : synod_ballots_follow(&ghost->ballots);
}

static void ghost_canonical(const void *state, struct canon *out)
{
    canon_bytes(out, state, sizeof(struct ghost));
}

static bool goal(const void *const *facts, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (((const struct member_facts *)facts[i])->up && ((const struct member_facts *)facts[i])->decided)
            return true;
    return false;
}

/* ---- what is known of it ---- */

static const struct explore_property property = {
    .name = "synod",
    .facts_size = sizeof(struct member_facts),
    .ghost_size = sizeof(struct ghost),
    .observe = look_at,
    .check = check,
    .ghost_canonical = ghost_canonical,
    .goal = goal,
    .stuck = "no decision can be reached from here",
    .by_place = true, /* of two ballots of one round that of the higher node wins */
};

static const struct exhibit_spare spares[] = {
    {"damaged-end-cut", "its log rests when a disk is hurt, and where one ends that rests is noted elsewhere"},
    {"past-unnoticed", "it decides once, before a disk goes back"},
    {"log-not-cut", "one decision makes no long log"},
    {"sessions-not-kept", "nothing is delivered"},
    {0},
};

static const struct exhibit_need needs[] = {
    {"promise-not-stored", "PAX-[1-5D]", MISSED_IN_RUNS},
    {"accept-not-stored", "PAX-[1-5D]", MISSED_IN_RUNS},
    {"promise-forgotten-on-restart", "PAX-[1-5D]", MISSED_IN_RUNS},
    {"accept-below-promise", "PAX-[1-5D]", MISSED_IN_RUNS},
    {"choose-own-value", "PAX-[1-5D]", MISSED_IN_RUNS},
    {"choose-first-seen", "PAX-[1-5D]", MISSED_IN_RUNS},
    {"quorum-too-small", "PAX-[1-5D]", MISSED_IN_RUNS},
    {"amnesiac-votes", "PAX-[1-5D]", MISSED_IN_RUNS},
    {"no-back-off", "PROGRESS", MISSED_IN_RUNS},
    {"ack-before-sync", "PAX-[1-5D]", MISSED_IN_RUNS},
    {0},
};

const struct exhibit synod_exhibit = {
    .protocol = &synod_protocol,
    .needs = needs,
    .service = "proposal",
    .faults = WORLD_ALL_FAULTS,
    .judge = {.create = create,
              .clear = clear,
              .watch = {.started = started, .stopped = stopped, .stepped = stepped, .sent = sent, .turned = turned},
              .finish = finish},
    .spares = spares,
    .property = &property,
    .usual = {.nodes = 3,
              .requests = 2,
              .timers = {1, 0},
              .fifo = true,
              .synchronous = true,
              .restarts = true,
              .symmetry = true},
    .terms = {.purpose = PURPOSE_AGREES},
};
