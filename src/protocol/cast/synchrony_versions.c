/* The tables of virtual synchrony and its versions (synchrony_versions.h). */
#include "protocol/cast/synchrony_versions.h"

#include "protocol/cast/synchrony_member.h"
#include "protocol/detect/heartbeat.h"

static const char *const rules[SYNCHRONY_RULES] = {
    [SYNCHRONY_TAIL_UNASKED] = "tail-unasked",
    [SYNCHRONY_FIFO_NOT_HELD] = "fifo-not-held",
    [SYNCHRONY_CAUSAL_NOT_HELD] = "causal-not-held",
    [SYNCHRONY_TOTAL_ON_RECEIPT] = "total-on-receipt",
    [SYNCHRONY_CLOCKS_UNHEARD] = "clocks-unheard",
    [SYNCHRONY_TOKEN_KEPT] = "token-kept",
    [SYNCHRONY_SAFE_ON_RECEIPT] = "safe-on-receipt",
    [SYNCHRONY_DELIVERS_IN_FLUSH] = "delivers-in-flush",
    [SYNCHRONY_NOTHING_FETCHED] = "nothing-fetched",
    [SYNCHRONY_REST_UNSORTED] = "rest-unsorted",
    [SYNCHRONY_CUT_NOT_ADOPTED] = "cut-not-adopted",
    [SYNCHRONY_NO_CATCHING_UP] = "no-catching-up",
    [SYNCHRONY_PAST_UNDOUBTED] = "past-undoubted",
};

/* Each version lists the rules that it is there to show. */
static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed, struct synchrony_version version)
{
    struct synchrony *self = synchrony_create(heap, spec, seed, version);
    for (uint32_t bit = 0; spec->protocol->ablations[bit] != NULL; bit++)
        for (uint32_t rule = 0; rule < SYNCHRONY_RULES; rule++)
            if (span_equal(span_string(rules[rule]), span_string(spec->protocol->ablations[bit])))
                self->broken |= (spec->ablations / ABLATION_PROTOCOL_FIRST >> bit & 1) << rule;
    return self;
}

#define VERSION(name, manner, orderer, partitionable, ...)                                                             \
    static const char *const name##_rules[] = {__VA_ARGS__, NULL};                                                     \
    static void *name##_create(struct heap *heap, const struct group_spec *spec, uint64_t seed)                        \
    {                                                                                                                  \
        return create(heap, spec, seed, (struct synchrony_version){manner, orderer, partitionable});                   \
    }

#define TABLE(version)                                                                                                 \
    .question = "cast", .members_max = SYNCHRONY_MEMBERS_MAX, .atomic = true, .masks = MASKS_TIMING,                   \
    .messages = {synchrony_messages, SYNCHRONY_MESSAGES}, .parts = {[DETECTOR_SLOT] = &heartbeat_detector.part},       \
    .ablations = version##_rules, .create = version##_create, .heap_size = synchrony_heap_size,                        \
    .effects_max = synchrony_effects_max, .scratch_max = synchrony_scratch_max, .step = synchrony_step,                \
    .check = synchrony_check, .status = synchrony_status, .progress = synchrony_progress, .print = synchrony_print,    \
    .canonical = synchrony_canonical

VERSION(reliable, MANNER_RELIABLE, ORDERER_SEQUENCER, false, "tail-unasked", "nothing-fetched", "delivers-in-flush")
const struct protocol reliable_multicast_protocol = {
    TABLE(reliable),
    .name = "reliable-multicast",
    .summary = "A message reaches all members that stay together, or none, in any order.",
    .order = ORDER_NONE,
    .members_for_k = MEMBERS_2K_PLUS_1,
    .maturity = MATURITY_PRODUCTION,
    .timers = synchrony_timers,
};

VERSION(fifo, MANNER_FIFO, ORDERER_SEQUENCER, false, "fifo-not-held")
const struct protocol fifo_multicast_protocol = {
    TABLE(fifo),
    .name = "fifo-multicast",
    .summary = "Reliable multicast that keeps the order of each sender.",
    .order = ORDER_FIFO,
    .members_for_k = MEMBERS_2K_PLUS_1,
    .maturity = MATURITY_PRODUCTION,
    .timers = synchrony_timers,
};

VERSION(causal, MANNER_CAUSAL, ORDERER_SEQUENCER, false, "causal-not-held")
const struct protocol causal_multicast_protocol = {
    TABLE(causal),
    .name = "causal-multicast",
    .summary = "Reliable multicast that uses vector clocks to deliver every message after its causes.",
    .order = ORDER_CAUSAL,
    .members_for_k = MEMBERS_2K_PLUS_1,
    .maturity = MATURITY_PRODUCTION,
    .timers = synchrony_timers,
};

VERSION(atomic, MANNER_TOTAL, ORDERER_SEQUENCER, false, "total-on-receipt", "rest-unsorted")
const struct protocol atomic_multicast_protocol = {
    TABLE(atomic),
    .name = "atomic-multicast",
    .summary = "Reliable multicast in the same order at all members, which a sequencer chooses.",
    .order = ORDER_TOTAL,
    .members_for_k = MEMBERS_2K_PLUS_1,
    .maturity = MATURITY_PRODUCTION,
    .timers = synchrony_timers,
};

VERSION(fifo_atomic, MANNER_FIFO | MANNER_TOTAL, ORDERER_SEQUENCER, false, "fifo-not-held")
const struct protocol fifo_atomic_multicast_protocol = {
    TABLE(fifo_atomic),
    .name = "fifo-atomic-multicast",
    .summary = "Atomic multicast whose order keeps that of each sender.",
    .order = ORDER_FIFO_TOTAL,
    .members_for_k = MEMBERS_2K_PLUS_1,
    .maturity = MATURITY_PRODUCTION,
    .timers = synchrony_timers,
};

VERSION(causal_atomic, MANNER_CAUSAL | MANNER_TOTAL, ORDERER_SEQUENCER, false, "total-on-receipt")
const struct protocol causal_atomic_multicast_protocol = {
    TABLE(causal_atomic),
    .name = "causal-atomic-multicast",
    .summary = "Atomic multicast whose order keeps causality.",
    .order = ORDER_CAUSAL_TOTAL,
    .members_for_k = MEMBERS_2K_PLUS_1,
    .maturity = MATURITY_PRODUCTION,
    .timers = synchrony_timers,
};

VERSION(token_ring, MANNER_CAUSAL | MANNER_TOTAL, ORDERER_TOKEN, false, "token-kept")
const struct protocol token_ring_multicast_protocol = {
    TABLE(token_ring),
    .name = "token-ring-multicast",
    .summary = "Causal atomic multicast in which each sender orders its own messages while it holds a token.",
    .order = ORDER_CAUSAL_TOTAL,
    .members_for_k = MEMBERS_2K_PLUS_1,
    .maturity = MATURITY_LAB,
    .timers = synchrony_timers,
};

VERSION(lamport, MANNER_CAUSAL | MANNER_TOTAL, ORDERER_LAMPORT, false, "clocks-unheard")
const struct protocol lamport_multicast_protocol = {
    TABLE(lamport),
    .name = "lamport-multicast",
    .summary = "Causal atomic multicast by logical clocks, in which every member acknowledges to all.",
    .order = ORDER_CAUSAL_TOTAL,
    .members_for_k = MEMBERS_2K_PLUS_1,
    .maturity = MATURITY_LAB,
    .timers = synchrony_timers,
};

VERSION(virtual, MANNER_CAUSAL | MANNER_TOTAL | MANNER_SAFE, ORDERER_SEQUENCER, false, "safe-on-receipt",
        "cut-not-adopted", "no-catching-up", "past-undoubted")
const struct protocol virtual_synchrony_protocol = {
    TABLE(virtual),
    .name = "virtual-synchrony",
    .summary = "Majority views, with totally ordered multicasts that all survivors deliver if any member does.",
    .order = ORDER_CAUSAL_TOTAL,
    .members_for_k = MEMBERS_2K_PLUS_1,
    .maturity = MATURITY_PRODUCTION,
    .timers = synchrony_timers,
};

VERSION(partitionable, MANNER_CAUSAL | MANNER_TOTAL, ORDERER_SEQUENCER, true, "nothing-fetched")
const struct protocol partitionable_synchrony_protocol = {
    TABLE(partitionable),
    .name = "partitionable-synchrony",
    .summary = "Virtual synchrony in which every partition continues, and partitions merge when they reconnect.",
    .order = ORDER_CAUSAL_TOTAL,
    .members_for_k = MEMBERS_K_PLUS_1,
    .maturity = MATURITY_PRODUCTION,
    .timers = synchrony_timers,
};
