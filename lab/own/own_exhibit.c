/* What is checked across the nodes of a protocol of one's own, and what is explored by default.
 *
 * The file's checks want the states of all nodes, but the explorer has only facts of them. So a member states where its
 * state is, and which version it has. The rule of that fact calls the check. */
#include <string.h>

#include "base/time.h"
#include "lab/exhibit/facts_run.h"
#include "lab/own/own_internal.h"

enum { WHOLE, DECIDES };
enum { STATES_MAX = 2000000 };

static char sentence[OWN_SENTENCE_SIZE]; /* of the latest violation */

/* A run remembers decisions, so there it is enough to state the new ones. */
static void tell(const void *state, struct fact_rows *out)
{
    const struct own_member *self = state;
    const struct own_decisions *decisions = self->decisions;
    if (!self->started)
        return;
    fact_state(out, WHOLE, self->node->index, self->queue_count > 0, self->version);
    for (uint32_t i = self->node->explored ? 0 : decisions->before; i < decisions->counted; i++)
        fact_state(out, DECIDES, (uint32_t)decisions->list[i].about, 0, decisions->list[i].value);
}

/* Calls one of the two checks. NULL, or what it found. */
static const char *check_all(enum own_entry entry, const struct fact_rows *rows, uint32_t count)
{
    struct own_call call = {.own = own_current(), .entry = entry, .node_count = count};
    for (uint32_t place = 0; place < count; place++) {
        if (rows[place].count == 0)
            continue;
        struct own_node *node = call.nodes[place + 1] = own_node_at((uint32_t)rows[place].list[0].number);
        if (node->explored)
            node->wants = (uint32_t)rows[place].list[0].value;
    }
    return own_call(&call) ? NULL : memcpy(sentence, call.broken, sizeof sentence);
}

static const char *check_now(struct facts *facts, struct fact fact)
{
    (void)fact;
    return own_current()->has[OWN_CHECK] ? check_all(OWN_CHECK, facts->now, facts->member_count) : NULL;
}

static const char *check_decision(struct facts *facts, struct fact fact)
{
    const struct fact *one = facts_first(facts, DECIDES, fact.number), *other = facts_next(facts, one);
    if (other == NULL)
        return NULL;
    struct text text = text_begin(sentence, sizeof sentence);
    text_add(&text, "AGREEMENT both ");
    own_decision_print(one->value, &text);
    text_add(&text, " and ");
    own_decision_print(other->value, &text);
    text_add(&text, " have been decided");
    if (fact.number != 0) {
        text_add(&text, " about ");
        text_add_i64(&text, (int)fact.number);
    }
    return sentence;
}

static const struct fact_kind kinds[] = {
    [WHOLE] = {.name = "has a state", .momentary = true, .rule = check_now},
    [DECIDES] = {.name = "decides", .rule = check_decision},
    {0},
};

/* ---- silence ---- */

static struct world *const *running;

static void sees(void *judge, struct world *const *world)
{
    (void)judge;
    running = world;
    own_nodes_clear();
}

/* A member's word is the time at which it last sent. */
static void note_sending(void *judge, uint32_t place, const struct effect *effect)
{
    if (effect->kind == EFFECT_SEND)
        *(int64_t *)((struct facts_run *)judge)->members[place].word = world_now_ns(*running);
}

/* Clients stop three seconds before the end, so the last second must be silent. */
static void check_silence(const struct facts_run *run, struct world *world)
{
    uint32_t sender = 0;
    for (uint32_t place = 0; place < run->facts.member_count; place++) {
        if (!world_is_up(world, place))
            return;
        if (sender == 0 && *(const int64_t *)run->members[place].word > world_now_ns(world) - NS_PER_S)
            sender = place + 1;
    }
    if (sender == 0)
        return;
    snprintf(sentence, sizeof sentence, "node %u still sends messages, long after the last fault and request", sender);
    world_violate(world, "SILENCE", sentence);
}

/* ---- the end ---- */

static void finish(void *judge, struct world *world)
{
    const struct facts_run *run = judge;
    if (!world_is_healed(world))
        return;
    for (uint32_t place = 0; place < run->facts.member_count; place++) {
        const struct own_member *member = run->members[place].view.self;
        if (member == NULL || member->queue_count == 0)
            continue;
        snprintf(sentence, sizeof sentence, "node %u has not answered %.100s, long after the last fault", place + 1,
                 member->queue[0].words);
        world_violate(world, "PROGRESS", sentence);
        return;
    }
    const char *broken = check_all(OWN_CHECK_END, run->now, run->facts.member_count);
    if (broken != NULL)
        world_violate_tagged(world, broken);
    else if (own_current()->code->falls_silent)
        check_silence(run, world);
}

static bool goal(const void *const *facts, uint32_t count)
{
    struct fact_rows rows[EXPLORE_NODES_MAX];
    for (uint32_t place = 0; place < count; place++) {
        rows[place] = explore_rows(facts[place]);
        if (fact_row(&rows[place], WHOLE, 1) != NULL)
            return false;
    }
    return check_all(OWN_CHECK_END, rows, count) == NULL;
}

/* ---- explorations ---- */

/* The kinds of request take turns. The member makes the arguments of the request's number. */
static struct explore_command command(uint32_t request)
{
    const struct own *own = own_current();
    if (own->command_count == 0)
        return (struct explore_command){0};
    const struct service_command *kind = &own->commands.list[request % own->command_count];
    return (struct explore_command){.op = kind->op, .argc = 1, .arguments = {(uint8_t)request}};
}

static const struct explore_property property = {
    .name = "own",
    .kinds = kinds,
    .tell = tell,
    .goal = goal,
    .stuck = "PROGRESS from here, no state can be reached in which all requests are answered and check_end holds",
    .by_place = true, /* a state is bytes, in which nobody can rename nodes */
    .command = command,
};

void own_exhibit_fill(struct own *own)
{
    struct exhibit *exhibit = &own->exhibit;
    uint32_t faults = exhibit->faults;
    own_label_messages(own);
    exhibit->protocol = &own->protocol;
    exhibit->service = own->service.name;
    exhibit->judge = (struct exhibit_judge){.watch.effect = note_sending, .finish = finish, .sees = sees};
    exhibit->property = &property;
    exhibit->usual = (struct explore_config){
        .nodes = 3,
        .requests = own->command_count > 0 ? 2 : 0,
        .crashes = (faults & (WORLD_CRASH | WORLD_POWER)) != 0,
        .restarts = true,
        .doubling = (faults & WORLD_DUPLICATE) != 0,
        .fifo = (faults & (WORLD_DUPLICATE | WORLD_REORDER | WORLD_LOSS | WORLD_OMISSION | WORLD_PARTITION)) == 0,
        .synchronous = true,
        .states_max = STATES_MAX,
    };
    memset(exhibit->usual.timers, 1, sizeof exhibit->usual.timers);
}
