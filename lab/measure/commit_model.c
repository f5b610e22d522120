/* The explored states of two-phase commit beside those of the model TwoPhase: Gray and Lamport, "Consensus on
 * transaction commit" (TODS 2006), which has 288 with three resource managers.
 *
 * Node 1 coordinates one transaction, and each state of the three members is projected onto the model's variables.
 *   rmState, tmState  what is durable: the model changes a state and sends its message in one step, and here the
 *                     message leaves when the disk has the record
 *   msgs              every message that has so been let go
 *   tmPrepared        every vote that the coordinator has counted
 * The model forgets nothing, and a coordinator does, so decision and votes are taken from the exploration's past.
 *
 * Two things differ. The model may abort after it has counted all votes, which ours does only when it crashes before
 * its commit is durable: so the coordinator may crash. And the model has no cooperative termination: so no other
 * participant is let time out or restart in READY. The other rows show each difference. */
#include "lab/exhibit/exhibit.h"
#include "lab/measure/measure.h"
#include "admin/table.h"
#include "lessons/commit/two_phase_commit.h"

enum { MANAGERS = 3, ALL = (1 << MANAGERS) - 1, PUBLISHED_STATES = 288, CODES = 1 << (4 * MANAGERS + 2) };

/* The messages Commit and Abort are there exactly when the decision is. */
struct model {
    enum transaction_state managers[MANAGERS], decision;
    uint32_t counted, sent; /* votes, as bits by manager */
};

struct states {
    uint32_t count;
    bool has[CODES];
};

/* False: it was there. */
static bool add(struct states *states, const struct model *state)
{
    uint32_t code = state->decision;
    for (int i = 0; i < MANAGERS; i++)
        code = code << 2 | state->managers[i];
    code = (code << MANAGERS | state->counted) << MANAGERS | state->sent;
    if (states->has[code])
        return false;
    states->has[code] = true;
    states->count++;
    return true;
}

/* ---- the model ---- */

static struct model with_manager(struct model state, int i, enum transaction_state next)
{
    state.managers[i] = next;
    state.sent |= (uint32_t)(next == TRANSACTION_READY) << i;
    return state;
}

static struct model with_coordinator(struct model state, uint32_t vote, enum transaction_state decision)
{
    state.counted |= vote;
    state.decision = decision;
    return state;
}

static void reach(struct states *states, struct model state)
{
    if (!add(states, &state))
        return;
    bool open = state.decision == TRANSACTION_INIT;
    if (open)
        reach(states, with_coordinator(state, 0, TRANSACTION_ABORT));
    if (open && state.counted == ALL)
        reach(states, with_coordinator(state, 0, TRANSACTION_COMMIT));
    for (int i = 0; i < MANAGERS; i++) {
        reach(states, open ? with_coordinator(state, state.sent & 1u << i, TRANSACTION_INIT)
                           : with_manager(state, i, state.decision));
        if (state.managers[i] == TRANSACTION_INIT) {
            reach(states, with_manager(state, i, TRANSACTION_READY));
            reach(states, with_manager(state, i, TRANSACTION_ABORT));
        }
    }
}

/* ---- the members ---- */

enum { IS, SENT, COUNTED, DECIDED }; /* the part of a vote is its voter's place */
static const struct fact_kind kinds[] = {[IS] = {.name = "is", .momentary = true},
                                         [SENT] = {.name = "has sent"},
                                         [COUNTED] = {.name = "has counted"},
                                         [DECIDED] = {.name = "has decided"},
                                         {0}};

static void look(const struct explore_view *view, struct fact_rows *out)
{
    struct transaction_id id = {.node = 1, .sequence = 1};
    fact_state(out, IS, 0, 0, two_phase_commit_state(view->restored, id));
    if (two_phase_commit_voted_commit(view->restored, id))
        fact_state(out, SENT, 0, view->spec->self - 1, 0);
    enum transaction_state decision = two_phase_commit_decision(view->restored, &id);
    if (decision != TRANSACTION_INIT)
        fact_state(out, DECIDED, 0, 0, decision);
    for (uint32_t i = 0; i < MANAGERS; i++)
        if (two_phase_commit_vote_counted(view->self, i + 1))
            fact_state(out, COUNTED, 0, i, 0);
}

static void project(void *states, const void *const *facts, const void *ghost, uint32_t depth)
{
    struct model state = {0};
    (void)depth;
    for (int i = 0; i < MANAGERS; i++)
        state.managers[i] = (enum transaction_state)explore_rows(facts[i]).list[0].value;
    struct fact_rows past = explore_past(ghost);
    for (uint32_t i = 0; i < past.count; i++) {
        const struct fact *fact = &past.list[i];
        state.sent |= (uint32_t)(fact->kind == SENT) << fact->part;
        state.counted |= (uint32_t)(fact->kind == COUNTED) << fact->part;
        if (fact->kind == DECIDED)
            state.decision = (enum transaction_state)fact->value;
    }
    add(states, &state);
}

/* ---- the table ---- */

static const struct setting {
    const char *name;
    uint32_t crashes;
    uint8_t ready_timeouts;
} SETTINGS[] = {
    {"the coordinator may crash", 1, 0}, /* the model's */
    {"nobody crashes", 0, 0},
    {"and one in READY asks the others", 0, 1},
};

/* NULL: it was complete. */
static const char *explore(const struct setting *setting, struct states *projected, struct explore_result *result)
{
    static char why[300];
    struct explore_config config;
    exhibit_explore(&two_phase_commit_protocol, &config);
    config.property = &(struct explore_property){.kinds = kinds, .look = look};
    config.nodes = MANAGERS;
    config.request_at = config.crash_at = 1;
    config.crashes = setting->crashes;
    config.timers[1] = setting->ready_timeouts;
    config.refusals = true;
    config.symmetry = false; /* each state is to be seen under its own names */
    config.memory_bytes_max = (size_t)1 << 30;
    config.visit = project;
    config.context = projected;
    struct explorer *explorer = explore_create(&config, why, sizeof why);
    if (explorer == NULL)
        return why;
    explore_run(explorer, result);
    explore_destroy(explorer);
    return result->verdict == EXPLORE_COMPLETE ? NULL : "an exploration of two-phase commit was not complete";
}

static const char *run(const struct measure_options *options)
{
    if (options->plot != NULL)
        return "commit-model has nothing to draw; leave out --plot";
    struct table table = {0};
    struct states model = {0};
    reach(&model, (struct model){0});
    bool equal = model.count == PUBLISHED_STATES;
    table_row(&table, "two-phase-commit, 3 members\texplored\tprojected\tof the model's %u\toutside it", model.count);
    size_t first = options->brief ? 1 : 0; /* crashes make the most states */
    for (size_t i = first; i < (options->quick ? first + 1 : sizeof SETTINGS / sizeof SETTINGS[0]); i++) {
        struct states projected = {0};
        struct explore_result result;
        const char *wrong = explore(&SETTINGS[i], &projected, &result);
        if (wrong != NULL)
            return wrong;
        uint32_t shared = 0;
        for (uint32_t code = 0; code < CODES; code++)
            shared += projected.has[code] && model.has[code];
        table_row(&table, "%s\t%llu\t%u\t%u\t%u", SETTINGS[i].name, (unsigned long long)result.states, projected.count,
                  shared, projected.count - shared);
        equal = equal && (i > 0 || (shared == model.count && projected.count == model.count));
    }
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    return equal ? NULL : "the projected states are not those of the model";
}

const struct measurement commit_model_measurement = {
    "commit-model", "the explored states of two-phase commit beside the 288 of Gray and Lamport's model", run};
