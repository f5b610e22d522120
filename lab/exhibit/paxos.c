/* Multi-Paxos: its facts are those of lab/judge/paxos_check.h. */
#include "lab/exhibit/facts_run.h"
#include "lab/judge/paxos_check.h"

static void look(const struct explore_view *view, struct fact_rows *out)
{
    paxos_state_facts(&PAXOS_ACCESSORS, view, out);
}

/* Somebody leads and knows all that it holds to be chosen. */
static bool goal(const void *const *facts, uint32_t count)
{
    return explore_any_states(facts, count, PAX_IS_DONE);
}

/* ---- what only a world shows: messages that leave ---- */

static void sent(void *context, uint32_t place, uint32_t to, struct span message)
{
    struct facts_run *run = context;
    struct paxos_promise promise;
    struct paxos_accepted accepted;
    if (facts_run_sent(&paxos_protocol, message, PAXOS_ACCEPTED, &accepted))
        paxos_word_accept(run->members[place].word, to, &accepted);
    else if (facts_run_sent(&paxos_protocol, message, PAXOS_PROMISE, &promise))
        paxos_word_promise(run->members[place].word, to, &promise);
}

static const char *stepped(void *context, uint32_t place, const struct event *event)
{
    const struct facts_run *run = context;
    const struct facts_member *member = &run->members[place];
    if (event->kind != EVENT_START)
        return NULL;
    if (event->start.doubt_ns != 0)
        *(struct paxos_word *)member->word = (struct paxos_word){0};
    return paxos_word_check(&PAXOS_ACCESSORS, member->word, &run->facts, &member->view, event->start.kind);
}

/* ---- what is known of it ---- */

static const struct explore_property property = {
    .name = "paxos",
    .kinds = paxos_kinds,
    .look = look,
    .goal = goal,
    .stuck = "no leader can ever have everything chosen from here",
};

static const struct exhibit_spare spares[] = {
    {"former-life-counts",
     "takes a promise whose node loses the disk, to a candidate that nobody else hears: paxos_recover_test.c plays it"},
    {"vote-comes-first", "takes a second group: world_replace_test.c finds it"},
    {"ends-alone", "takes the death of the only one that has STOP: `lockstep explore raft --succession` finds it"},
    {"looks-by-k+1", "reads through gateways get places in the order, as all else"},
    {0},
};

static const struct exhibit_need needs[] = {
    {"late-answer-dropped", "PROGRESS", MISSED_IN_RUNS},
    {"promise-not-stored", "PAX-[2-5D]|PROGRESS|WHOLE", MISSED_IN_RUNS},
    {"accept-not-stored", "PAX-[2-5D]", MISSED_IN_RUNS},
    {"choose-own-value", "PAX-[1345D]|MPX-[12]|DIGEST", MISSED_IN_RUNS},
    {"choose-first-seen", "PAX-[1345D]|MPX-[12]|DIGEST", MISSED_IN_RUNS},
    {"accept-lower-ballot", "PAX-[1-5D]|MPX-[12]|DIGEST", MISSED_IN_RUNS},
    {"quorum-too-small", "PAX-[1345D]", MISSED_IN_RUNS},
    {"no-gap-filling", "PROGRESS", MISSED_IN_RUNS},
    {"learn-before-quorum", "PAX-D", MISSED_IN_RUNS},
    {"read-without-round", "MPX-4", MISSED_IN_RUNS},
    {"amnesiac-promises", "PAX-[2-5D]", MISSED_IN_RUNS},
    {"part-by-name", "PAX-[2-5D]|WHOLE", MISSED_IN_RUNS},
    {"full-disk-leads", "PROGRESS", MISSED_IN_RUNS},
    {"log-not-cut", "PROGRESS", MISSED_IN_RUNS},
    {"begin-by-majority", "BIRTH|PROGRESS", MISSED_IN_RUNS},
    {"damaged-end-cut", "PAX-[2-5D]|DIGEST|PROGRESS|WHOLE", MISSED_IN_RUNS},
    {"peers-believed", "PAX-[1-5D]|MPX-[1-4]|DIGEST|PROGRESS|WHOLE", MISSED_IN_RUNS},
    {"past-unnoticed", "PAX-[2-5D]|DIGEST|PROGRESS|WHOLE", MISSED_IN_RUNS},
    {"ack-before-sync", "PAX-[2-5D]|DIGEST|PROGRESS|WHOLE", MISSED_IN_RUNS},
    {"sessions-not-kept", "DIGEST|MPX-4", MISSED_IN_RUNS},
    {"own-clock", "TIME", MISSED_IN_RUNS},
    {"data-unbounded", "MEMORY", MISSED_IN_RUNS},
    {"not-counted", "TIME|PROGRESS", MISSED_IN_RUNS},
    {0},
};

const struct exhibit paxos_exhibit = {
    .protocol = &paxos_protocol,
    .needs = needs,
    .service = "kv",
    .history = "MPX-4",
    .faults = WORLD_ALL_FAULTS,
    .judge = {.watch = {.stepped = stepped, .sent = sent}},
    .spares = spares,
    .property = &property,
    .usual = {.nodes = 3,
              .requests = 1,
              .timers = {2, 0, 0},
              .fifo = true,
              .synchronous = true,
              .restarts = true,
              .symmetry = true},
    .terms = {.purpose = PURPOSE_AGREES},
};
