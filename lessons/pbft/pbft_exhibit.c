/* PBFT (Castro and Liskov 1999) across members that no fault has turned.
 *
 * PBFT-1: in one view no two requests prepare at a number. PBFT-2: once a number is committed anywhere, nothing else is
 * committed there, nor prepares in a later view. PBFT-3 (execution in order, equal states) is the world's digests and
 * the promise of uniform agreement, PBFT-4 node/'s sessions, PBFT-5 the history of the clients of honest nodes, PBFT-6
 * each member's own check, PBFT-7 the progress that the world asks for after healing.
 *
 * Requests are told apart by the first word of their digests, and their time. */
#include "lab/attack/attack.h"
#include "lab/exhibit/exhibit.h"

#include "lessons/pbft/pbft.h"

/* ---- what members state ---- */

/* By sequence number and view; and how many numbers it has executed. */
enum { PREPARES, COMMITS, EXECUTES };

static const struct fact_kind kinds[] = {
    [PREPARES] = {.name = "prepares",
                  .settled = COMMITS,
                  .differ = "PBFT-1 two requests prepared at one number of one view",
                  .strays = "PBFT-2 another request prepared after one was committed"},
    [COMMITS] = {.name = "commits", .whole = true, .differ = "PBFT-2 two requests are committed at one number"},
    [EXECUTES] = {.name = "executes", .momentary = true},
    {0}};

static uint64_t number_of(const struct pbft_value *value)
{
    return value->digest[0] + (uint64_t)value->time * UINT64_C(0x9e3779b97f4a7c15);
}

static void tell(const void *member, struct fact_rows *out)
{
    uint64_t first = pbft_stable(member) + 1, end = first + pbft_window(member), top = pbft_top(member);
    fact_state(out, EXECUTES, 0, 0, pbft_executed(member));
    for (uint64_t number = first; number < end && number <= top; number++) {
        struct pbft_value prepared = {0}, committed;
        uint64_t view = UINT64_MAX;
        if (pbft_prepared_at(member, number, &view, &prepared))
            fact_state(out, PREPARES, number, view, number_of(&prepared));
        if (!pbft_committed_at(member, number, &committed))
            continue;
        /* Where something else prepared in an earlier view, the view that committed it is not known. */
        if (!pbft_value_equal(&prepared, &committed))
            view = UINT64_MAX;
        fact_state(out, COMMITS, number, view, number_of(&committed));
    }
}

/* Everybody who is up has executed something, and as much. */
static bool goal(const void *const *facts, uint32_t count)
{
    uint64_t executed = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct fact_rows rows = explore_rows(facts[i]);
        const struct fact *own = fact_row(&rows, EXECUTES, 0);
        if (own == NULL)
            continue;
        if (own->value == 0 || (executed != 0 && own->value != executed))
            return false;
        executed = own->value;
    }
    return executed > 0;
}

/* ---- what is known of it ---- */

static const struct explore_property property = {
    .name = "pbft",
    .kinds = kinds,
    .tell = tell,
    .goal = goal,
    .stuck = "what was asked for can never be executed by all from here",
};

static const struct exhibit_spare spares[] = {
    {"log-not-cut", "a group that has a log for itself comes to its checkpoints unasked"},
    {"vote-comes-first", "takes a second group: world_replace_test.c finds it"},
    {"ends-alone", "takes the death of the only one that has STOP: `lockstep explore raft --succession` finds it"},
    {"decided-offered-again", "takes a restart in the view of a liar: scenario pbft-decided-is-kept shows it"},
    {"latecomer-runs-ahead", "takes dozens of groups: world_pbft_load_test.c finds it"},
    {"wave-times-out", "takes dozens of groups: world_pbft_load_test.c finds it"},
    {"looks-by-k+1", "takes a liar that says what one that is behind says: scenario pbft-stale-look shows it"},
    {0},
};

static const struct exhibit_need needs[] = {
    {"no-prepare-phase", "PBFT-[125]|DIGEST|AGREEMENT|PROGRESS", MISSED_IN_RUNS},
    {"view-change-without-certificates", "PBFT-[125]|DIGEST|AGREEMENT|PROGRESS", MISSED_IN_RUNS},
    {"commit-quorum-2k", "PBFT-[125]|DIGEST|AGREEMENT|PROGRESS", MISSED_IN_RUNS},
    {"checkpoint-without-proof", "PBFT-[1-5]|DIGEST|AGREEMENT|INVARIANT|PROGRESS", MISSED_IN_RUNS},
    {"request-unproven", "REPLY|PBFT-5|DIGEST|INVARIANT|PROGRESS", MISSED_IN_RUNS},
    {"begin-by-majority", "BIRTH|PROGRESS", MISSED_IN_RUNS},
    {"peers-believed", "PBFT-[1-6]|DIGEST|AGREEMENT|PROGRESS|WHOLE|CRASH", MISSED_IN_RUNS},
    {"vote-not-stored", "PBFT-[1-6]|DIGEST|AGREEMENT|PROGRESS|STOP", MISSED_IN_RUNS},
    {"believe-first", "PBFT-5|REPLY", MISSED_IN_RUNS},
    {"own-clock", "TIME|PROGRESS", MISSED_IN_RUNS},
    {"data-unbounded", "MEMORY", MISSED_IN_RUNS},
    {"one-word-believed", "CALL", MISSED_IN_RUNS},
    {"look-at-once", "pbft_client_test", MISSED_IN_TEST},
    {"vote-after-amnesia", "pbft_recover_test", MISSED_IN_TEST},
    {"count-unfilled", "pbft_recover_test", MISSED_IN_TEST},
    {0},
};

const struct exhibit pbft_exhibit = {
    .protocol = &pbft_protocol,
    .needs = needs,
    .service = "kv",
    .history = "PBFT-5",
    .faults = WORLD_FAULTS_ALL,
    .spares = spares,
    .attacks = &pbft_attacks,
    .property = &property,
    /* Its primaries follow from its members' places: no symmetry. */
    .usual = {.nodes = 4,
              .requests = 1,
              .request_at = 1,
              .timers = {0, 0},
              .fifo = true,
              .synchronous = true,
              .restarts = true},
    .terms = {.purpose = PURPOSE_AGREES},
};
