/* From which states can the goal be reached? Backwards over all transitions from the states where it holds.
 *
 * In a finite graph, when the goal can be reached from every state, a run in which each transition that is enabled
 * again and again is taken at last reaches it (strong fairness; Baier and Katoen, "Principles of Model Checking",
 * section 3.5). A state from which it cannot is stuck, whatever happens. That is not known of a state
 * that leads to a timer which only its limit holds back. */
#include <stdlib.h>

#include "lab/explore/explore_internal.h"

static bool is_goal(const struct explorer *x, uint32_t id)
{
    const void *facts[EXPLORE_NODES_MAX];
    const struct state *state = kept_state(x, id);
    for (uint32_t i = 0; i < x->config.nodes; i++)
        facts[i] = facts_of(x, state->nodes[i]);
    return property_goal(x->config.property, facts, x->config.nodes);
}

/* A limit of 0 takes the timer out of the model, so that nothing is cut off. */
static bool is_cut_off(const struct explorer *x, uint32_t id)
{
    const struct state *state = kept_state(x, id);
    uint32_t spent = 0;
    for (uint32_t kind = 0; kind < EXPLORE_TIMERS_MAX; kind++) {
        uint8_t limit = x->config.timers[kind];
        spent |= (uint32_t)(limit != 0 && limit != EXPLORE_UNLIMITED && state->used.timers[kind] >= limit) << kind;
    }
    for (uint32_t i = 0; i < x->config.nodes; i++) {
        const struct kept_node *node = kept_node(x, state->nodes[i]);
        if (node->up && (node->timers & spent) != 0)
            return true;
    }
    return false;
}

struct reverse {
    uint32_t *first; /* by state: of its incoming transitions in `from`; one more at the end */
    uint32_t *from;
    uint32_t *queue;
    uint8_t *reached;
};

static void reverse_free(struct reverse *reverse)
{
    free(reverse->first);
    free(reverse->from);
    free(reverse->queue);
    free(reverse->reached);
}

/* Sorts the transitions by where they lead. */
static bool reverse_make(const struct explorer *x, struct reverse *reverse)
{
    const uint32_t *edges = (const uint32_t *)(const void *)x->edges.bytes;
    size_t count = x->edges.size / (2 * sizeof *edges), states = x->search->count;
    reverse->first = calloc(states + 2, sizeof *reverse->first);
    reverse->from = malloc((count + 1) * sizeof *reverse->from);
    reverse->queue = malloc((states + 1) * sizeof *reverse->queue);
    reverse->reached = calloc(states + 1, 1);
    if (reverse->first == NULL || reverse->from == NULL || reverse->queue == NULL || reverse->reached == NULL)
        return false;
    for (size_t i = 0; i < count; i++)
        reverse->first[edges[2 * i + 1] + 2]++;
    for (size_t i = 2; i < states + 2; i++)
        reverse->first[i] += reverse->first[i - 1];
    for (size_t i = 0; i < count; i++)
        reverse->from[reverse->first[edges[2 * i + 1] + 1]++] = edges[2 * i];
    return true;
}

/* Marks the states that lead to one of which `holds` is true. Returns how many were not marked before. */
static uint32_t mark(const struct explorer *x, struct reverse *reverse,
                     bool (*holds)(const struct explorer *x, uint32_t id))
{
    uint32_t head = 0, tail = 0;
    for (uint32_t i = 0; i < x->search->count; i++)
        if (!reverse->reached[i] && holds(x, i)) {
            reverse->reached[i] = 1;
            reverse->queue[tail++] = i;
        }
    while (head < tail) {
        uint32_t at = reverse->queue[head++];
        for (uint32_t i = reverse->first[at]; i < reverse->first[at + 1]; i++) {
            uint32_t from = reverse->from[i];
            if (reverse->reached[from])
                continue;
            reverse->reached[from] = 1;
            reverse->queue[tail++] = from;
        }
    }
    return tail;
}

uint32_t explore_stuck(struct explorer *x)
{
    struct reverse reverse = {0};
    uint32_t stuck = UINT32_MAX, states = x->search->count;
    if (!reverse_make(x, &reverse)) {
        explore_fail(x, "memory for the search for progress");
        reverse_free(&reverse);
        return UINT32_MAX;
    }
    mark(x, &reverse, is_goal);
    if (mark(x, &reverse, is_cut_off) > 0)
        x->search->bound = "a timer's limit leaves progress undecided: try --timers NAME=any";
    for (uint32_t i = 0; i < states; i++) /* the least deep one: the first, breadth first */
        if (!reverse.reached[i] && (stuck == UINT32_MAX || kept_step(x, i)->depth < kept_step(x, stuck)->depth))
            stuck = i;
    reverse_free(&reverse);
    return stuck;
}
