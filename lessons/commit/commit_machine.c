/* The tables of the commit protocols (commit_machine.h). */
#include "lessons/commit/commit_machine.h"

#include "base/panic.h"

#define MACHINE_WAIT MACHINE_READY
#define ROW(role, from, input, to, failure, cause, sends)                                                              \
    {MACHINE_##from, MACHINE_##input, MACHINE_##to, failure, role #from " -> " #to, cause, sends}
#define LEADS(from, input, to, cause, sends) ROW("coordinator: ", from, input, to, false, cause, sends)
#define FOLLOWS(from, input, to, cause, sends) ROW("", from, input, to, false, cause, sends)
#define LEADS_LATE(from, input, to, cause) ROW("coordinator: ", from, input, to, true, cause, "")
#define FOLLOWS_LATE(from, input, to, cause) ROW("", from, input, to, true, cause, "")

#define ASKS_FOR_VOTES                                                                                                 \
    LEADS(INIT, CAN_DO, WAIT, "a client's request", "VOTE_REQUEST"),                                                   \
        LEADS(WAIT, ABORTS, ABORT, "VOTE_ABORT, or timeout", "GLOBAL_ABORT")
#define VOTES                                                                                                          \
    FOLLOWS(INIT, CAN_DO, READY, "VOTE_REQUEST", "VOTE_COMMIT"),                                                       \
        FOLLOWS(INIT, ABORTS, ABORT, "it cannot, or gives up", "VOTE_ABORT"),                                          \
        FOLLOWS(READY, ABORTS, ABORT, "GLOBAL_ABORT", "ACK")

static const struct commit_move two_phase_coordinator[] = {
    ASKS_FOR_VOTES,
    LEADS(WAIT, COMMITS, COMMIT, "VOTE_COMMIT from all", "GLOBAL_COMMIT"),
    {0},
};

static const struct commit_move two_phase_participant[] = {
    VOTES,
    FOLLOWS(READY, COMMITS, COMMIT, "GLOBAL_COMMIT", "ACK"),
    {0},
};

/* A cohort that coordinates votes first. Its move from WAIT to COMMIT is for the other protocols of cohorts, and has no
 * cause here: in three-phase commit nobody commits before the coordinator has stored PRECOMMIT. */
#define THREE_PHASE_COORDINATOR                                                                                        \
    ASKS_FOR_VOTES, LEADS(INIT, ABORTS, ABORT, "it cannot itself", ""),                                                \
        LEADS(WAIT, PREPARES_COMMIT, PRECOMMIT, "VOTE_COMMIT from all", "PREPARE_COMMIT"),                             \
        LEADS(PRECOMMIT, COMMITS, COMMIT, "READY_COMMIT, or timeout", "GLOBAL_COMMIT"),                                \
        LEADS_LATE(WAIT, COMMITS, COMMIT, ""), LEADS_LATE(PRECOMMIT, ABORTS, ABORT, "others have aborted")
#define THREE_PHASE_PARTICIPANT                                                                                        \
    VOTES, FOLLOWS(READY, PREPARES_COMMIT, PRECOMMIT, "PREPARE_COMMIT", "READY_COMMIT"),                               \
        FOLLOWS(PRECOMMIT, COMMITS, COMMIT, "GLOBAL_COMMIT", "ACK"),                                                   \
        FOLLOWS_LATE(READY, COMMITS, COMMIT, "others have committed"),                                                 \
        FOLLOWS_LATE(PRECOMMIT, ABORTS, ABORT, "others have aborted")

static const struct commit_move three_phase_coordinator[] = {THREE_PHASE_COORDINATOR, {0}};
static const struct commit_move three_phase_participant[] = {THREE_PHASE_PARTICIPANT, {0}};

/* Only the enhanced rule moves between PRECOMMIT and PREABORT. */
#define WITH_PREABORT(LATE, ready)                                                                                     \
    LATE(ready, PREPARES_ABORT, PREABORT, "PREPARE_ABORT"),                                                            \
        LATE(PRECOMMIT, PREPARES_ABORT, PREABORT, "PREPARE_ABORT"),                                                    \
        LATE(PREABORT, PREPARES_COMMIT, PRECOMMIT, "PREPARE_COMMIT"), LATE(PREABORT, ABORTS, ABORT, "GLOBAL_ABORT"),   \
        LATE(PREABORT, COMMITS, COMMIT, "GLOBAL_COMMIT")

static const struct commit_move quorum_coordinator[] = {THREE_PHASE_COORDINATOR, WITH_PREABORT(LEADS_LATE, WAIT), {0}};
static const struct commit_move quorum_participant[] = {
    THREE_PHASE_PARTICIPANT, WITH_PREABORT(FOLLOWS_LATE, READY), {0}};

const struct commit_roles two_phase_roles = {{true, two_phase_coordinator}, {false, two_phase_participant}};
const struct commit_roles three_phase_roles = {{true, three_phase_coordinator}, {false, three_phase_participant}};
const struct commit_roles quorum_roles = {{true, quorum_coordinator}, {false, quorum_participant}};

uint8_t commit_machine_move(const struct commit_machine *machine, uint8_t state, enum machine_input input,
                            uint64_t number, struct effects *out)
{
    const struct commit_move *move = machine->moves;
    while (move->note != NULL && (move->from != state || move->input != input))
        move++;
    invariant(move->note != NULL, "a member makes only the moves of its state machine");
    effect_note(out, move->note, number);
    return move->to;
}

const char *commit_state_name(uint8_t state, bool coordinates)
{
    static const char *const names[] = {"INIT", "READY", "PRECOMMIT", "COMMIT", "ABORT", "PREABORT"};
    return coordinates && state == MACHINE_READY ? "WAIT" : names[state];
}

const struct commit_advice commit_advice[COMMIT_ADVICE_COUNT] = {
    {MACHINE_COMMIT, MACHINE_COMMIT, MACHINE_COMMIT},
    {MACHINE_ABORT, MACHINE_ABORT, MACHINE_ABORT},
    {MACHINE_INIT, MACHINE_ABORT, MACHINE_ABORT},
    {MACHINE_READY, MACHINE_READY, MACHINE_READY},
};

const struct commit_advice *commit_advice_for(uint8_t found)
{
    const struct commit_advice *row = commit_advice;
    while (row < commit_advice + COMMIT_ADVICE_COUNT && row->found != found)
        row++;
    invariant(row < commit_advice + COMMIT_ADVICE_COUNT, "each state of two-phase commit has its advice");
    return row;
}
