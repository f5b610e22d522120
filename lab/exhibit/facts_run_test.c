/* Runs judged by facts, on protocols that agree in rounds: what they do is accepted, and members that disagree, that
 * decide what nobody proposed, or never decide, are seen. The members are real ones at a table; rules switched off make
 * the mutants. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "base/time.h"
#include "lab/exhibit/facts_run.h"
#include "lab/search/campaign.h"
#include "lab/search/mutants.h"
#include "lessons/rounds/byzantine_vectors.h"
#include "lessons/rounds/flooding.h"
#include "lessons/rounds/rounds_testing.h"
#include "lessons/rounds/two_generals.h"
#include "protocol/registry.h"

/* ---- members at a table ---- */

struct court {
    struct heap *heap;
    struct world_watch watch;
    struct table table;
    bool (*hand)(struct table *, struct table_message *); /* what becomes of messages; NULL: they arrive */
    const char *broken;
};
static struct court court;

static void sit(const struct protocol *protocol, uint32_t count, uint32_t rounds, uint32_t ablations)
{
    court = (struct court){.heap = heap_create_system((size_t)1 << 26)};
    struct facts_run *run = facts_run_create(court.heap, exhibit_find(protocol->name)->property, count);
    assert_non_null(run);
    court.watch = facts_run_begin(run);
    table_init(&court.table, protocol, count, rounds, ablations);
    for (uint32_t i = 0; i < count; i++)
        court.watch.started(court.watch.context, i, &court.table.driver->members[i].spec,
                            court.table.driver->members[i].self, NULL);
}

static void rise(void)
{
    table_free(&court.table);
    heap_destroy_system(court.heap);
}

/* What members state now; the first thing that is broken is kept. */
static void hear(void)
{
    const struct event event = {.kind = EVENT_TURN};
    for (uint32_t i = 0; i < court.table.count && court.broken == NULL; i++)
        court.broken = court.watch.stepped(court.watch.context, i, &event);
}

/* In a world each step is heard. Here, whenever a message changes hands. */
static bool hear_and_hand(struct table *table, struct table_message *message)
{
    hear();
    return court.hand == NULL || court.hand(table, message);
}

static const char *judged(const struct protocol *protocol, uint32_t count, uint32_t rounds, uint32_t ablations,
                          bool (*hand)(struct table *, struct table_message *), uint64_t turned)
{
    const uint64_t values[] = {4, 3, 2, 1};
    sit(protocol, count, rounds, ablations);
    court.hand = hand;
    court.table.hand = hear_and_hand;
    for (uint32_t i = 0; i < count; i++)
        if ((turned >> i & 1) != 0)
            court.watch.turned(court.watch.context, i);
    for (int instance = 0; instance < 3 && court.broken == NULL; instance++) {
        table_instance(&court.table, values);
        hear();
    }
    rise();
    return court.broken;
}

/* The last member tells everybody else a different value of itself, and claims a third one. */
static bool equivocates(struct table *table, struct table_message *message)
{
    if (message->from != table->count - 1)
        return true;
    if (message->type == BV_VALUE)
        cell_encode(cell_of(message->to % 2), message->bytes + 8);
    else
        cell_encode(cell_of(1 - message->to % 2), message->bytes + 12 + (table->count - 1) * CELL_SIZE);
    return true;
}

/* Messages from the first member reach the second only. */
static bool reaches_one(struct table *table, struct table_message *message)
{
    (void)table;
    return message->from != 0 || message->to == 1;
}

static void disagreement_is_seen_at_once(void **state)
{
    (void)state;
    assert_null(judged(&flooding_protocol, 4, 3, 0, NULL, 0));
    const char *broken = judged(&flooding_protocol, 4, 3, 1u << FLD_CHOOSE_OWN, NULL, 0);
    assert_non_null(broken);
    assert_memory_equal(broken, "FLD-2", 5);
    assert_null(judged(&byzantine_vectors_protocol, 4, 2, 0, equivocates, 8));
    broken = judged(&byzantine_vectors_protocol, 4, 2, 1u << BV_LECTURE_MAJORITY, equivocates, 8);
    assert_non_null(broken);
    assert_memory_equal(broken, "BV-2", 4);
    broken = judged(&byzantine_vectors_protocol, 4, 2, 0, equivocates, 0); /* nobody said that it is a traitor */
    assert_non_null(broken);
    assert_memory_equal(broken, "BV-1", 4);
    assert_null(judged(&byzantine_vectors_protocol, 4, 2, 0, reaches_one, 1));
}

/* ---- in the world ---- */

static bool violated(const char *protocol, uint32_t nodes, uint32_t ablations, uint32_t faults, uint64_t seeds,
                     char *property)
{
    struct world_options options;
    bool found = false;
    campaign_defaults(protocol_find(protocol), &options);
    options.node_count = nodes;
    options.time_ns = 20 * NS_PER_S;
    options.ablations = ablations * (uint32_t)ABLATION_PROTOCOL_FIRST;
    if (faults != 0)
        options.faults = faults;
    struct campaign_runner *runner = campaign_runner_create(&options);
    assert_non_null(runner);
    for (options.seed = 1; options.seed <= seeds && !found; options.seed++) {
        struct campaign_result result;
        campaign_runner_run(runner, &options, &result);
        found = result.world.violated;
        if (found)
            snprintf(property, 32, "%s", result.world.property);
    }
    campaign_runner_free(runner);
    return found;
}

static void campaigns_hold_and_mutants_are_found(void **state)
{
    (void)state;
    char property[32];
    assert_false(violated("flooding", 4, 0, 0, 40, property));
    assert_false(violated("flooding-early", 4, 0, 0, 40, property));
    assert_false(violated("byzantine-vectors", 4, 0, 0, 25, property));
    assert_false(violated("oral-messages", 4, 0, 0, 25, property));
    assert_false(violated("signed-messages", 3, 0, 0, 25, property));
    assert_false(violated("two-generals", 2, 0, 0, 40, property));
    assert_true(violated("flooding", 3, 1u << FLD_CHOOSE_OWN, 0, 20, property));
    assert_string_equal(property, "FLD-2");
    assert_true(violated("byzantine-vectors", 4, 1u << BV_LECTURE_MAJORITY, 0, 60, property));
    assert_string_equal(property, "BV-2");
    assert_true(violated("oral-messages", 4, 1u << 2, 0, 60, property));
    assert_string_equal(property, "IC0"); /* who waits for all never decides */
    assert_true(violated("two-generals", 2, 0, WORLD_LOSS, 20, property));
    assert_string_equal(property, "TG-1");
    assert_true(violated("flooding", 4, 0, WORLD_PAUSE, 20, property)); /* rounds that end by time need the bound */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(disagreement_is_seen_at_once),
        cmocka_unit_test(campaigns_hold_and_mutants_are_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
