/* The search over global states: breadth first, so that a violation's trace is a shortest one, or depth first.
 *
 * Of states that differ by a renaming the one found first is kept as it is, so the way back from it is a run of the
 * real members. */
#include <string.h>

#include "lab/explore/explore_internal.h"

static size_t memory_used(const struct explorer *x)
{
    const struct pool *pools[] = {&x->nodes, &x->images,       &x->messages,   &x->records, &x->bytes,  &x->hashes,
                                  &x->facts, &x->sent_pool,    &x->ghosts,     &x->states,  &x->edges,  &x->parents,
                                  &x->lies,  &x->ghost_hashes, &x->alternates, &x->names,   &x->covers};
    const struct table *tables[] = {&x->node_table,  &x->message_table, &x->record_table, &x->outcome_table,
                                    &x->facts_table, &x->ghost_table,   &x->cut_table,    &x->state_table,
                                    &x->name_table,  &x->silent_table,  &x->lie_table};
    size_t bytes = 0;
    for (size_t i = 0; i < sizeof pools / sizeof pools[0]; i++)
        bytes += pools[i]->size - pools[i]->released;
    for (size_t i = 0; i < sizeof tables / sizeof tables[0]; i++)
        bytes += table_bytes(tables[i]);
    return bytes;
}

static const char *bound_hit(const struct explorer *x)
{
    const struct search *search = x->search;
    if (x->config.states_max > 0 && search->count >= x->config.states_max)
        return "states";
    if (search->count == UINT32_MAX - 1)
        return "states (the explorer numbers at most 2^32)";
    return (search->count & 1023) == 0 && memory_used(x) > x->config.memory_bytes_max ? "memory" : NULL;
}

static void edge(struct explorer *x, uint32_t from, uint32_t to)
{
    uint32_t *pair = pool_take(&x->edges, 2 * sizeof *pair);
    if (pair == NULL) {
        explore_fail(x, "memory for the transitions that progress needs");
        return;
    }
    pair[0] = from;
    pair[1] = to;
}

static void visit(struct explorer *x, const struct state *state, uint32_t depth)
{
    const void *facts[EXPLORE_NODES_MAX];
    if (x->config.visit == NULL || x->config.property == NULL)
        return;
    for (uint32_t i = 0; i < x->config.nodes; i++)
        facts[i] = facts_of(x, state->nodes[i]);
    x->config.visit(x->config.context, facts, x->ghosts.bytes + (size_t)state->ghost * sizeof(struct ghost), depth);
}

/* Keeps a state as the next one. False: no memory. */
static bool keep(struct explorer *x, const struct state *state, const struct step *how)
{
    struct search *search = x->search;
    size_t size = state_size(state);
    uint8_t *kept = pool_take(&x->states, size);
    struct step *step = pool_take(&x->parents, sizeof *step);
    uint32_t *top = x->config.depth_first ? pool_take(&search->stack_pool, 2 * sizeof *top) : NULL;
    if (kept == NULL || step == NULL || (x->config.depth_first && top == NULL)) {
        search->bound = "memory";
        return false;
    }
    memcpy(kept, state, size);
    *step = *how;
    step->state = (uint64_t)(kept - x->states.bytes);
    if (top != NULL)
        *top = search->count;
    if (how->depth > search->depth)
        search->depth = how->depth;
    search->count++;
    return true;
}

/* Without the reduction: each state once. Only progress needs to know which one it was that is reached again. */
static void reach_each(struct explorer *x, const struct state *state, const struct orbit *orbit, const struct step *how)
{
    struct search *search = x->search;
    bool is_new;
    uint32_t *number = table_put(&x->state_table, orbit->whole, &is_new);
    if (number == NULL) {
        search->bound = "memory";
        return;
    }
    if (x->config.progress && is_new)
        *number = search->count;
    if (x->config.progress && how->parent != UINT32_MAX)
        edge(x, how->parent, *number);
    if (!is_new)
        return;
    search->orbit_states += orbit->size;
    if (x->config.audit) {
        bool joint_is_new;
        (void)table_put(&x->name_table, orbit->joint, &joint_is_new);
        search->joint_states += joint_is_new;
    }
    if (keep(x, state, how))
        visit(x, state, how->depth);
}

/* With the reduction: only states that no other covers. */
static void reach_largest(struct explorer *x, const struct state *state, const struct orbit *orbit,
                          const struct step *how)
{
    struct search *search = x->search;
    enum covering covering = explore_cover(x, state, orbit->joint, orbit->permutation, search->count);
    search->joint_states += covering == COVERING_FIRST;
    if (covering == COVERING_NO_MEMORY)
        search->bound = "memory";
    else if (covering != COVERING_COVERED && keep(x, state, how) && covering == COVERING_FIRST)
        visit(x, state, how->depth);
}

/* ---- from a state to its successors ---- */

/* Whether a state is known takes a miss of the cache to find out. So successors stand in a queue for a while, in which
 * their places in the table are fetched; they leave it in the order in which they came. */
enum { QUEUE_SLOTS = 16 };
struct queue {
    struct explorer *x;
    uint32_t head, tail;
    struct successor {
        struct state state;
        struct orbit orbit;
        struct step how;
        bool idle; /* it is the state before: a copy of a message has changed nothing, say */
    } slots[QUEUE_SLOTS];
};

static void reach(struct explorer *x, struct successor *next)
{
    if (next->idle)
        return;
    if (x->config.reduction)
        reach_largest(x, &next->state, &next->orbit, &next->how);
    else
        reach_each(x, &next->state, &next->orbit, &next->how);
}

/* Until that many are left, or a bound is hit. */
static void reach_queued(struct queue *queue, uint32_t left)
{
    struct search *search = queue->x->search;
    while (queue->tail - queue->head > left && search->bound == NULL) {
        search->transitions++;
        reach(queue->x, &queue->slots[queue->head++ % QUEUE_SLOTS]);
        if (search->bound == NULL)
            search->bound = bound_hit(queue->x);
    }
}

/* Once the table's slots have come, what they point to is fetched for all at once. */
static void prefetch_covers(const struct queue *queue)
{
    for (uint32_t i = queue->head; i != queue->tail; i++)
        if (!queue->slots[i % QUEUE_SLOTS].idle)
            explore_cover_prefetch(queue->x, queue->slots[i % QUEUE_SLOTS].orbit.joint);
}

static bool follow(void *context, uint32_t place, uint32_t input)
{
    struct queue *queue = context;
    struct explorer *x = queue->x;
    struct search *search = x->search;
    struct successor *next = &queue->slots[queue->tail % QUEUE_SLOTS];
    const char *broken;
    uint32_t depth = kept_step(x, search->expanding)->depth + 1;
    next->how = (struct step){.parent = search->expanding, .input = input, .depth = depth, .place = (uint8_t)place};
    const struct state *from = kept_state(x, search->expanding);
    if (explore_successor(x, from, place, input, &next->state, &broken)) {
        next->idle = next->state.nodes[place] == from->nodes[place] && next->state.flying_count == from->flying_count &&
                     memcmp(&next->state, from, state_size(from)) == 0;
        if (!next->idle) {
            explore_orbit(x, &next->state, &next->orbit);
            table_prefetch(&x->state_table, x->config.reduction ? next->orbit.joint : next->orbit.whole);
        }
        queue->tail++;
    }
    reach_queued(queue, broken != NULL ? 0 : QUEUE_SLOTS - 1);
    if (broken != NULL && search->bound == NULL && !search->violated) {
        search->violated = true;
        search->violation = broken;
        search->last = next->how;
    }
    return !search->violated && x->failed == NULL && search->bound == NULL;
}

/* The next state to be expanded. */
static bool next_state(struct explorer *x, uint32_t *next)
{
    struct search *search = x->search;
    if (!x->config.depth_first) {
        *next = search->expanding + 1; /* states are numbered in the order of their depth */
        return *next < search->count;
    }
    if (search->stack_pool.size == 0)
        return false;
    search->stack_pool.size -= 2 * sizeof *next;
    memcpy(next, search->stack_pool.bytes + search->stack_pool.size, sizeof *next);
    memset(search->stack_pool.bytes + search->stack_pool.size, 0, 2 * sizeof *next);
    return true;
}

static void search_all(struct explorer *x)
{
    struct search *search = x->search;
    struct queue queue = {.x = x};
    bool cut = false;
    search->expanding = UINT32_MAX;
    while (search->bound == NULL && !search->violated && x->failed == NULL && next_state(x, &search->expanding)) {
        uint32_t depth = kept_step(x, search->expanding)->depth;
        if (x->config.depth_max > 0 && depth >= x->config.depth_max)
            cut = true;
        else if (!kept_step(x, search->expanding)->covered)
            explore_enabled(x, kept_state(x, search->expanding), follow, &queue);
        if (!x->config.depth_first && !x->config.progress)
            pool_release(&x->states, kept_step(x, search->expanding)->state);
        if (x->config.reduction)
            prefetch_covers(&queue);
        /* Where those in the queue may come next, or cover who does. */
        if (x->config.depth_first || x->config.reduction || search->expanding + 1 == search->count)
            reach_queued(&queue, 0);
    }
    if (cut && search->bound == NULL)
        search->bound = "depth";
}

static void look_for_progress(struct explorer *x)
{
    struct search *search = x->search;
    const struct explore_property *property = x->config.property;
    if (!x->config.progress || property == NULL || property->stuck == NULL || search->bound != NULL ||
        search->violated || x->failed != NULL)
        return;
    uint32_t stuck = explore_stuck(x);
    if (stuck == UINT32_MAX)
        return;
    search->violated = true;
    search->violation = property->stuck;
    search->last = *kept_step(x, stuck);
}

static bool any_timer_fires(const struct explore_config *config)
{
    bool any = protocol_timer_at(config->protocol, 0) == NULL; /* without timers none is held back */
    for (uint32_t i = 0; protocol_timer_at(config->protocol, i) != NULL; i++)
        any = any || config->timers[i] > 0;
    return any;
}

void explore_search(struct explorer *x, struct explore_result *result)
{
    struct search *search = x->search;
    struct successor first = {.how.parent = UINT32_MAX};
    explore_orbits_begin(x);
    explore_first(x, &first.state);
    for (uint32_t i = 0; i < x->config.nodes && x->failed == NULL && !search->violated; i++) {
        search->violation = kept_node(x, first.state.nodes[i])->broken; /* by its very start */
        search->violated = search->violation != NULL;
    }
    if (x->failed == NULL && !search->violated) {
        explore_orbit(x, &first.state, &first.orbit);
        reach(x, &first);
        search_all(x);
        look_for_progress(x);
    }
    result->states = search->count;
    result->transitions = search->transitions;
    result->orbit_states = search->orbit_states;
    result->joint_states = search->joint_states;
    result->depth = search->depth;
    result->verdict = EXPLORE_COMPLETE;
    if (x->failed != NULL) {
        result->verdict = EXPLORE_FAILED;
        result->bound = x->failed;
    } else if (search->violated) {
        result->verdict = EXPLORE_VIOLATED;
        result->violation = search->violation;
        result->trace_length = search->last.depth;
    } else if (search->bound != NULL) {
        result->verdict = EXPLORE_BOUNDED;
        result->bound = search->bound;
    } else if (!any_timer_fires(&x->config)) {
        result->verdict = EXPLORE_BOUNDED;
        result->bound = "no timer may run out: the limit of each is 0";
    }
    result->memory_bytes = memory_used(x);
}
