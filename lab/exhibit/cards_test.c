/* A protocol's card must promise what its exhibit judges, no more and no less. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>

#include <cmocka.h>

#include "base/time.h"
#include "lib/check/promise/promise.h"
#include "lab/exhibit/exhibit.h"
#include "lab/judge/judge_multicast.h"
#include "lab/judge/judge_views.h"
#include "lab/search/mutants.h"
#include "protocol/cast/synchrony_member.h"

enum { NODES = 4, SEEDS = 3, RUN_S = 6, HEAP_SIZE = 32 << 20 };

static _Alignas(HEAP_ALIGNMENT) uint8_t heap_region[HEAP_SIZE];
static uint32_t mismatches; /* all are printed before a test fails */

static void expect(const struct protocol *protocol, bool on_card, bool judged, const char *promise)
{
    if (on_card == judged)
        return;
    print_error("the card of %s %s %s, and its exhibit %s\n", protocol->name, on_card ? "promises" : "denies", promise,
                judged ? "shows it" : "does not show it");
    mismatches++;
}

static void failures_on_the_card_are_injected(void **state)
{
    (void)state;
    for (const struct exhibit *const *at = exhibit_registry(); *at != NULL; at++) {
        const struct protocol *protocol = (*at)->protocol;
        uint32_t faults = (*at)->faults, timing = WORLD_OMISSION | WORLD_TIMING_FAULTS | WORLD_PARTITION;
        expect(protocol, protocol->masks == MASKS_ARBITRARY, (faults & WORLD_BYZANTINE) != 0, "arbitrary failures");
        if (protocol->masks == MASKS_CRASH || protocol->masks == MASKS_TIMING) {
            expect(protocol, true, (faults & WORLD_CRASH) != 0, "crash failures");
            expect(protocol, protocol->masks == MASKS_TIMING, (faults & timing) == timing, "timing failures");
        }
        if (protocol->durable)
            expect(protocol, true, (faults & WORLD_POWER) != 0 && protocol->records.count > 0, "durability");
    }
    assert_int_equal(mismatches, 0);
}

/* ---- the order of deliveries ---- */

/* What the members of one protocol delivered. */
struct deliveries {
    struct observations seen;
    uint64_t last_number[NODES][NODES]; /* by receiver and sender */
    uint32_t from_others[NODES];        /* a bit for each other sender */
    bool overtaken, disagreed;
    unsigned judged_manner; /* of virtual synchrony: the orders that its judge checks */
};

static void on_started(void *context, uint32_t place, const struct group_spec *spec, void *member, void *service)
{
    struct deliveries *deliveries = context;
    (void)place;
    (void)service;
    if (exhibit_find(spec->protocol->name)->judge.create == judge_views_create)
        deliveries->judged_manner = ((const struct synchrony *)member)->version.manner;
}

static void on_effect(void *context, uint32_t place, const struct effect *effect)
{
    struct deliveries *deliveries = context;
    struct bundle bundle;
    if (effect->kind != EFFECT_DELIVER || effect->deliver.kind != DELIVER_UPDATE ||
        !bundle_open(effect->deliver.bundle, &bundle) || bundle.first_number == 0)
        return;
    uint64_t *last = &deliveries->last_number[place][bundle.node - 1];
    deliveries->overtaken |= bundle.first_number < *last;
    *last = bundle.first_number;
    if (bundle.node != place + 1)
        deliveries->from_others[place] |= 1u << bundle.node;
    observe(&deliveries->seen, OBSERVED_DELIVER, place, bundle.first_number * NODES + bundle.node, 0, 0);
}

/* One run in which nobody fails, and messages overtake each other if the protocol allows for that. */
static void run(const struct exhibit *exhibit, uint64_t seed, struct deliveries *deliveries)
{
    struct world_options options;
    struct world_result result;
    struct world *world;
    campaign_defaults(exhibit->protocol, &options);
    options.seed = seed;
    options.node_count = exhibit->nodes > 0 && exhibit->nodes < NODES ? exhibit->nodes : NODES;
    options.time_ns = RUN_S * NS_PER_S;
    options.faults &= WORLD_REORDER;
    options.watch = (struct world_watch){.context = deliveries, .started = on_started, .effect = on_effect};
    size_t size = world_region_size(&options);
    void *region = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    assert_true(region != MAP_FAILED);
    observations_init(&deliveries->seen, heap_init(heap_region, sizeof heap_region), (1 << NODES) - 1);
    memset(deliveries->last_number, 0, sizeof deliveries->last_number);
    world_run(region, size, &options, &result, &world);
    munmap(region, size);
    struct verdict verdict = {.kind = VERDICT_OK};
    promise_find(span_string("total-order"))->check(&deliveries->seen, deliveries->seen.heap, &verdict);
    assert_int_not_equal(verdict.kind, VERDICT_UNKNOWN);
    deliveries->disagreed |= verdict.kind == VERDICT_ILLEGAL;
}

/* Runs can show a total order only if several members deliver the messages of several others. */
static bool shows_order(const struct deliveries *deliveries)
{
    uint32_t receivers = 0;
    for (uint32_t place = 0; place < NODES; place++)
        receivers += __builtin_popcount(deliveries->from_others[place]) > 1;
    return receivers > 1 && deliveries->seen.count > 10 * NODES;
}

static void orders_on_the_card_are_those_that_are_judged(void **state)
{
    (void)state;
    uint32_t ordered = 0, unordered = 0;
    for (const struct exhibit *const *at = exhibit_registry(); *at != NULL; at++) {
        const struct protocol *protocol = (*at)->protocol;
        bool fifo = protocol_keeps_order(protocol, ORDER_FIFO), total = protocol_keeps_order(protocol, ORDER_TOTAL);
        if (protocol->traits.one_log) { /* every run of it goes through judge_agreement.h */
            expect(protocol, protocol->order == ORDER_TOTAL && protocol->atomic, true, "atomic total order");
            continue;
        }
        struct deliveries deliveries = {0};
        for (uint64_t seed = 1; seed <= SEEDS; seed++)
            run(*at, seed, &deliveries);
        if (fifo)
            expect(protocol, true, !deliveries.overtaken, "FIFO order");
        /* An elected coordinator gives everybody the same order in these runs, but only because it never fails. */
        bool elects = (*at)->terms.purpose == PURPOSE_GATHERS;
        if (total || (shows_order(&deliveries) && !elects))
            expect(protocol, total, shows_order(&deliveries) && !deliveries.disagreed, "total order");
        ordered += total;
        unordered += deliveries.disagreed;
        if ((*at)->judge.create == judge_multicast_create)
            expect(protocol, fifo, true, "FIFO order");
        unsigned manner = deliveries.judged_manner;
        if (manner != 0)
            expect(protocol, fifo, manner_has(manner, MANNER_FIFO), "FIFO order");
        expect(protocol, protocol_keeps_order(protocol, ORDER_CAUSAL), manner_has(manner, MANNER_CAUSAL),
               "causal order");
        expect(protocol, protocol->atomic, manner_has(manner, MANNER_RELIABLE), "atomic delivery");
    }
    assert_int_equal(mismatches, 0);
    assert_true(ordered > 0 && unordered > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(failures_on_the_card_are_injected),
        cmocka_unit_test(orders_on_the_card_are_those_that_are_judged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
