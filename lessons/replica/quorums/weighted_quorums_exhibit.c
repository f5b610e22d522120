/* The quorum register across members (lessons/replica/quorums/weighted_quorums.h).
 *
 * When an operation begins, the highest versions that have been written and returned by then become its floor. When it
 * ends, its version is compared with that floor. The simulator also checks the clients' history for linearizability. */
#include "lessons/replica/quorums/weighted_quorums.h"

#include "base/hash.h"
#include "lab/exhibit/exhibit.h"
#include "service/commands.h"
#include "service/kv/kv.h"

_Static_assert((int)QUORUMS_OP_GET == (int)OP_GET && (int)QUORUMS_OP_SET == (int)OP_SET, "the commands of the front");
_Static_assert((int)QUORUMS_FLAG_DATABASE == (int)KV_FLAG_DATABASE && (int)QUORUMS_FLAG_TRACKED == (int)KV_FLAG_TRACKED,
               "the flags of the front");

enum {
    /* The number is an operation, the part its key, and the value the version with which it ended. */
    BEGINS,
    WRITES,
    READS,
    READS_WITHOUT_WRITE_BACK,
    /* The number is an operation, the part its floor of written versions, and the value that of returned ones. */
    FLOOR,
    /* The number is number_of() a key, and the part is a version. */
    WRITTEN,
    RETURNED,
    HOLDS, /* on disk; the value is a hash of the register's value */
};

/* Facts are sorted by number and then by part. Each key has a number of its own for each kind, so the last fact of that
 * number has the highest version. */
static uint64_t number_of(uint64_t key_hash, uint64_t kind)
{
    return UINT64_C(1) << 63 | key_hash << 4 | kind;
}

static uint64_t operation_of(const struct quorums *self, uint64_t ticket)
{
    return ticket << 32 | (uint32_t)hash_mix(self->spec->self, self->incarnation);
}

static uint64_t packed(struct version version)
{
    return version.counter << 8 | version.writer;
}

static void tell(const void *member, struct fact_rows *out)
{
    static const uint64_t hash_key[2] = {0};
    const struct quorums *self = member;
    for (const struct quorums_lane *lane = self->lanes; lane < self->lanes + 2; lane++) {
        const struct quorums_outcome *last = &lane->last;
        uint32_t kind = last->wrote ? WRITES : self->rule.write_back ? READS : READS_WITHOUT_WRITE_BACK;
        if (last->ticket != 0)
            fact_state(out, kind, operation_of(self, last->ticket), last->key_hash, packed(last->version));
        if (lane->phase != QUORUMS_IDLE)
            fact_state(out, BEGINS, operation_of(self, quorums_ticket(self, lane)), quorums_key_hash(&lane->subject),
                       0);
    }
    for (uint32_t i = 0; i < self->copy_count; i++) {
        const struct versioned *held = &self->copies[i].held;
        if (self->copies[i].position <= self->stored)
            fact_state(out, HOLDS, number_of(quorums_key_hash(held), HOLDS), packed(held->version),
                       hash_keyed(hash_key, held->pair, held->size));
    }
}

static uint64_t highest(const struct facts *facts, uint64_t key_hash, uint64_t kind)
{
    uint64_t number = number_of(key_hash, kind);
    uint32_t behind = facts_from(facts, number + 1);
    return behind > 0 && facts->list[behind - 1].number == number ? facts->list[behind - 1].part : 0;
}

/* Recordings of several nodes do not tell what happened first, so their operations get no floor. */
static const char *begins(struct facts *facts, struct fact operation)
{
    if (facts->sight == FACTS_RECORDED || facts_first(facts, FLOOR, operation.number) != NULL)
        return NULL;
    return facts_put(facts, (struct fact){.kind = FLOOR,
                                          .number = operation.number,
                                          .part = highest(facts, operation.part, WRITTEN),
                                          .value = highest(facts, operation.part, RETURNED)});
}

static const char *ends(struct facts *facts, struct fact operation)
{
    const struct fact *floor = facts_first(facts, FLOOR, operation.number);
    bool wrote = operation.kind == WRITES; /* then its version must lie above the floor */
    if (floor != NULL && operation.value < floor->part + wrote)
        return "QR-3 an operation has missed a write that was completed before it began";
    if (floor != NULL && operation.value < floor->value + wrote)
        return "QR-4 an operation has missed a value that a read had returned before it began";
    if (operation.kind == READS_WITHOUT_WRITE_BACK || operation.value == 0)
        return NULL;
    uint64_t kind = wrote ? WRITTEN : RETURNED;
    return facts_put(facts,
                     (struct fact){.kind = kind, .number = number_of(operation.part, kind), .part = operation.value});
}

static const struct fact_kind kinds[] = {
    [BEGINS] = {.name = "begins", .momentary = true, .rule = begins},
    [WRITES] = {.name = "writes", .momentary = true, .rule = ends},
    [READS] = {.name = "reads", .momentary = true, .rule = ends},
    [READS_WITHOUT_WRITE_BACK] = {.name = "reads without write-back", .momentary = true, .rule = ends},
    [FLOOR] = {.name = "has floor"},
    [WRITTEN] = {.name = "has written"},
    [RETURNED] = {.name = "has returned"},
    [HOLDS] = {.name = "holds", .differ = "QR-2 one version has two values"},
    {0},
};

/* Explored requests use one key: a write, two reads, a write, and so on. */
static struct explore_command command(uint32_t request)
{
    if (request % 3 == 0)
        return (struct explore_command){OP_SET, 2, {'x', (uint8_t)('a' + request)}};
    return (struct explore_command){OP_GET, 1, {'x'}};
}

static const struct explore_property property = {
    .name = "quorum register", .kinds = kinds, .tell = tell, .command = command, .by_place = true};

static const struct exhibit_need needs[] = {
    {"no-write-back", "QR-4", MISSED_IN_RUNS},
    {"sloppy-quorum", "QR-[34]", MISSED_IN_RUNS},
    {"ack-before-stored", "weighted_quorums_test", MISSED_IN_TEST},
    {"older-overwrites", "QR-2", MISSED_IN_RUNS},
    {"version-reused", "weighted_quorums_test", MISSED_IN_TEST},
    {0},
};

static const struct exhibit_spare spares[] = {
    {"sessions-not-kept", "nothing is delivered"},
    {"damaged-end-cut", "no disk loses data in its runs"},
    {"past-unnoticed", "no disk loses data in its runs"},
    {"log-not-cut", "its disks are large enough for the log of a run"},
    {0},
};

const struct exhibit weighted_quorums_exhibit = {
    .protocol = &weighted_quorums_protocol,
    .needs = needs,
    .spares = spares,
    .service = "register",
    .faults = WORLD_ALL_FAULTS & ~WORLD_AMNESIA,
    .nodes = 3,
    .property = &property,
    .usual = {.nodes = 2, .requests = 2, .crashes = 1, .restarts = true, .timers = {1}},
    .terms = {.purpose = PURPOSE_STORES},
};
