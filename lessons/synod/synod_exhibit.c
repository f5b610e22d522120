/* Single-decree Paxos: its facts are those of lab/judge/paxos_check.h. A run without something that agreement rests on
 * is let go on to where two values are decided. PROGRESS: after everything has healed nobody waits for a decision; and
 * in an exploration, from wherever a run has come a decision can be reached. */
#include "lab/exhibit/facts_run.h"
#include "lab/judge/paxos_check.h"

static void look(const struct explore_view *view, struct fact_rows *out)
{
    struct synod_seen seen;
    synod_look(view->self, &seen);
    synod_state_facts(&seen, view->spec->self, out);
    if (view->up && seen.decided)
        fact_state(out, PAX_IS_DONE, 0, 0, 0);
}

static bool goal(const void *const *facts, uint32_t count)
{
    return explore_any_states(facts, count, PAX_IS_DONE);
}

/* ---- what only a world shows: messages that leave, and the end ---- */

struct word {
    uint64_t prepared, life;      /* the highest round of a PREPARE that left, and in which life the last one did */
    struct paxos_ballot promised; /* the highest that a PROMISE or ACCEPTED told of */
};

static void sent(void *context, uint32_t place, uint32_t to, struct span message)
{
    struct facts_run *run = context;
    struct word *word = run->members[place].word;
    uint64_t life = run->members[place].view.life;
    union {
        struct synod_round head; /* each of them begins with it */
        uint8_t bytes[MESSAGE_STRUCT_SIZE_MAX];
    } body;
    if (facts_run_sent(&synod_protocol, message, SYNOD_PREPARE, body.bytes)) {
        if (body.head.round > word->prepared)
            word->prepared = body.head.round;
        else if (word->life != life)
            (void)facts_run_broken(run, "PAX-5 two lives of a proposer use one ballot");
        word->life = life;
    } else if (facts_run_sent(&synod_protocol, message, SYNOD_PROMISE, body.bytes) ||
               facts_run_sent(&synod_protocol, message, SYNOD_ACCEPTED, body.bytes)) {
        struct paxos_ballot ballot = {body.head.round, to};
        if (paxos_ballot_compare(ballot, word->promised) > 0)
            word->promised = ballot;
    }
}

/* A promise that was told is kept, but by who has lost its disk and says so, or needs promises no more. */
static const char *stepped(void *context, uint32_t place, const struct event *event)
{
    struct facts_run *run = context;
    const struct word *word = run->members[place].word;
    struct synod_seen seen;
    if (event->kind == EVENT_RESTORE)
        return NULL;
    synod_look(run->members[place].view.self, &seen);
    if (seen.amnesiac || seen.decided || paxos_ballot_compare(seen.promised, word->promised) >= 0)
        return NULL;
    return facts_run_broken(run, "PAX-2 a ballot is promised no more that was promised to somebody");
}

/* Who waits, and who has taken part, is to know by now. */
static void finish(void *self, struct world *world)
{
    const struct facts_run *run = self;
    bool decided = facts_first(&run->facts, PAX_LEARNS, 0) != NULL;
    for (uint32_t place = 0; place < run->facts.member_count && world_is_healed(world); place++) {
        struct synod_seen seen;
        if (run->members[place].view.self == NULL)
            continue;
        synod_look(run->members[place].view.self, &seen);
        if (!seen.decided && seen.waiting > 0)
            world_violate(world, "PROGRESS", "a member still waits for a decision, long after it all healed");
        else if (!seen.decided && decided && (seen.amnesiac || seen.promised.round > 0))
            world_violate(world, "PROGRESS", "a member was never told the decision, long after it all healed");
    }
}

/* ---- what is known of it ---- */

static const struct explore_property property = {
    .name = "synod",
    .kinds = synod_kinds,
    .look = look,
    .runs_until = "PAX-4",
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
    .judge = {.watch = {.stepped = stepped, .sent = sent}, .finish = finish},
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
