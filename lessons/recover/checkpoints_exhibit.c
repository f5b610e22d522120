/* Checkpoints across processes: RL-1 of their present states, and CC-1 of their checkpoints. Both compare the numbers
 * of messages, which the protocols carry but do not decide by. */
#include "lessons/recover/checkpoints.h"
#include "lab/exhibit/facts_run.h"

/* ---- what members state ---- */

/* The part is the place of the other end of a channel. */
enum {
    SENT,     /* in the present state; the number is the own epoch */
    RECEIVED, /* the number is the sender's epoch as it is known here */
    SENT_BY_NEWEST,
    RECEIVED_BY_PERMANENT,
    BLOCKED, /* the value says whether it has a tentative checkpoint */
    SAVED,   /* in a run: it has a checkpoint beyond the initial state */
};

/* The rows of a member that is up are the first four kinds for each place in turn. */
static const struct fact *row(const struct fact_rows *rows, uint32_t kind, uint64_t other)
{
    return &rows->list[other * BLOCKED + kind];
}

static const char *check_channel(const struct facts *facts, uint64_t from, uint64_t to)
{
    const struct fact_rows *sender = &facts->now[from], *receiver = &facts->now[to];
    /* The recording of a sender that was killed may end before its last messages. */
    if (sender->count == 0 || receiver->count == 0 || facts->sight == FACTS_RECORDED)
        return NULL;
    if (row(receiver, RECEIVED_BY_PERMANENT, from)->value > row(sender, SENT_BY_NEWEST, to)->value)
        return "CC-1 a permanent checkpoint has received a message that its sender's checkpoint has not sent";
    const struct fact *sent = row(sender, SENT, to), *received = row(receiver, RECEIVED, from);
    if (received->number == sent->number && received->value > sent->value)
        return "RL-1 a process has received a message that its sender, after a rollback, has not sent";
    return NULL;
}

static const char *has_no_orphan(struct facts *facts, struct fact fact)
{
    uint64_t own = (uint64_t)__builtin_ctzll(fact.places);
    const char *wrong = check_channel(facts, own, fact.part);
    return wrong != NULL ? wrong : check_channel(facts, fact.part, own);
}

static const struct fact_kind kinds[] = {
    [SENT] = {.name = "sent", .momentary = true, .rule = has_no_orphan},
    [RECEIVED] = {.name = "received", .momentary = true, .rule = has_no_orphan},
    [SENT_BY_NEWEST] = {.name = "saved as sent", .momentary = true, .rule = has_no_orphan},
    [RECEIVED_BY_PERMANENT] = {.name = "saved as received", .momentary = true, .rule = has_no_orphan},
    [BLOCKED] = {.name = "is blocked", .momentary = true},
    [SAVED] = {.name = "has saved", .passing = true},
    {0}};

static void look(const struct explore_view *member, struct fact_rows *out)
{
    if (!member->up)
        return;
    struct checkpoints_view view = checkpoints_view(member->self);
    int own = spec_member_place(member->spec, member->spec->self);
    for (uint32_t other = 0; other < member->spec->member_count; other++) {
        fact_state(out, SENT, view.epochs[own], other, view.present->sent[other]);
        fact_state(out, RECEIVED, view.epochs[other], other, view.present->received[other]);
        fact_state(out, SENT_BY_NEWEST, 0, other, view.newest->sent[other]);
        fact_state(out, RECEIVED_BY_PERMANENT, 0, other, view.permanent != NULL ? view.permanent->received[other] : 0);
    }
    fact_state(out, BLOCKED, 0, 0, view.permanent != NULL && view.permanent != view.newest);
    if ((view.permanent != NULL ? view.permanent : view.newest)->number > 0)
        fact_state(out, SAVED, 0, 0, 0);
}

/* All are up, know of all rollbacks, and may send. */
static bool goal(const void *const *facts, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t j = 0; j < count; j++) {
            struct fact_rows one = explore_rows(facts[i]), other = explore_rows(facts[j]);
            if (one.count == 0 || other.count == 0 || fact_row(&one, BLOCKED, 0)->value != 0 ||
                row(&one, RECEIVED, j)->number != row(&other, SENT, i)->number)
                return false;
        }
    return true;
}

static void finish(void *self, struct world *world)
{
    const struct facts_run *run = self;
    if (facts_first(&run->facts, SAVED, 0) == NULL && run->turned == 0)
        world_violate(world, "PROGRESS", "no checkpoint was ever completed");
}

/* Requests are in turn a message to node 1, a checkpoint, a message to node 2, and a checkpoint. */
static struct explore_command command(uint32_t request)
{
    if (request % 2 == 1)
        return (struct explore_command){.op = CHECKPOINTS_OP_CHECKPOINT};
    return (struct explore_command){CHECKPOINTS_OP_SEND, 1, {(uint8_t)('1' + request / 2 % 2)}};
}

/* ---- what is known of them ---- */

static const struct explore_property property = {
    .name = "checkpoints",
    .kinds = kinds,
    .look = look,
    .goal = goal,
    .stuck = "PROGRESS a process stays blocked, or never hears of a rollback",
    .by_place = true,
    .command = command,
};

static const struct exhibit_spare spares[] = {
    {"sessions-not-kept", "nothing is delivered"},
    {"log-not-cut", "no disk is filled by its records"},
    {"damaged-end-cut", "no disk is hurt in its runs"},
    {"past-unnoticed", "no disk is hurt in its runs"},
    {0},
};

static const struct exhibit_need independent_needs[] = {
    {"rollback-not-passed-on", "RL-1", MISSED_IN_RUNS},
    {"stale-message-taken", "RL-1", MISSED_IN_RUNS},
    {"only-newest-kept", "RL-4", MISSED_IN_RUNS},
    {"back-to-the-start", "checkpoints_test", MISSED_IN_TEST},
    {0},
};

/* Those of coordinated checkpoints begin with the second. */
static const struct exhibit_need round_needs[] = {
    {"ask-receivers", "CC-[12]", MISSED_IN_RUNS},
    {"sends-not-held", "CC-[12]", MISSED_IN_RUNS},
    {"no-abort", "CC-[12]", MISSED_IN_RUNS},
    {"decision-not-stored", "checkpoints_test", MISSED_IN_TEST},
    {"rollbacks-not-compared", "checkpoints_test", MISSED_IN_TEST},
    {0},
};

#define CHECKPOINTS_EXHIBIT                                                                                            \
    .spares = spares, .service = "letters", .faults = WORLD_ALL_FAULTS & ~WORLD_AMNESIA, .nodes = 3,                   \
    .judge = {.finish = finish}, .property = &property, .terms = {.purpose = PURPOSE_OBSERVES},                        \
    .usual = {.nodes = 2, .requests = 2, .timers = {1, 1, 1}, .crashes = 1, .restarts = true}

const struct exhibit independent_checkpoints_exhibit = {
    CHECKPOINTS_EXHIBIT,
    .protocol = &independent_checkpoints_protocol,
    .needs = independent_needs,
};

const struct exhibit coordinated_checkpoints_exhibit = {
    CHECKPOINTS_EXHIBIT,
    .protocol = &coordinated_checkpoints_protocol,
    .needs = round_needs + 1,
};

const struct exhibit restricted_checkpoints_exhibit = {
    CHECKPOINTS_EXHIBIT,
    .protocol = &restricted_checkpoints_protocol,
    .needs = round_needs,
};
