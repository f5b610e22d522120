/* The lessons on replication (lessons/replica/copies/) across their members. A member states facts only while all that
 * it has stored is durable, because nobody can have seen the rest. judge_copies.h checks the histories. */
#include "base/hash.h"
#include "contract/copies_ops.h"
#include "lab/exhibit/exhibit.h"
#include "lab/judge/judge_copies.h"
#include "protocol/clock/vector_clock.h"
#include "lessons/replica/copies/active_replication.h"
#include "lessons/replica/copies/conits.h"
#include "lessons/replica/copies/memories.h"
#include "lessons/replica/copies/ownership.h"
#include "lessons/replica/copies/primary_backup.h"
#include "lessons/replica/copies/session_guarantees.h"
#include "service/commands.h"
#include "service/kv/kv.h"

_Static_assert((int)COPIES_OP_GET == (int)OP_GET && (int)COPIES_OP_SET == (int)OP_SET, "the commands of the front");
_Static_assert((int)COPIES_FLAG_DATABASE == (int)KV_FLAG_DATABASE && (int)COPIES_FLAG_TRACKED == (int)KV_FLAG_TRACKED,
               "the flags of the front");

/* ---- facts ---- */

enum { PB_VALUES, PB_SETTLED, ACT_VALUES, CONIT_VALUES, WEAK_VALUES, SERVER_VALUES, OWNER, VERSION, EC_VERSION };

static const struct fact_kind kinds[] = {
    [PB_VALUES] = {.name = "has applied", .differ = "PB-1 members with the same last write have different values"},
    [PB_SETTLED] = {.name = "acknowledges", .differ = "PB-2 two different writes were acknowledged with one number"},
    [ACT_VALUES] = {.name = "has executed", .differ = "ACT-1 members differ after equally many operations"},
    [CONIT_VALUES] = {.name = "has committed", .differ = "CON-C members differ after equally many committed writes"},
    [WEAK_VALUES] = {.name = "has merged", .differ = "WEAK-2 members with the same writes have different values"},
    [SERVER_VALUES] = {.name = "serves", .differ = "SG-C servers with the same writes have different values"},
    [OWNER] = {.name = "knows the owner", .differ = "LW-1 a key has two owners in one epoch"},
    [VERSION] = {.name = "holds", .differ = "LW-2 one version of a key has two values"},
    [EC_VERSION] = {.name = "has got", .differ = "EC-2 a lock has come without the latest value"},
    {0},
};

static uint64_t hash_of(const void *bytes, size_t size)
{
    static const uint64_t key[2] = {0};
    return hash_keyed(key, bytes, size);
}

static uint64_t pair_hash(const struct write *write)
{
    return hash_mix(hash_of(&write->key, sizeof write->key), hash_of(&write->value, sizeof write->value));
}

/* "After so many writes, which `part` tells apart, the keys have these values." */
static void state_values(const struct copies *self, uint32_t kind, const uint64_t *counts, uint64_t part,
                         struct fact_rows *out)
{
    uint64_t count = 0, values = 0;
    for (uint32_t place = 0; place < self->count; place++)
        count += counts[place];
    for (uint32_t i = 0; i < self->keys.count; i++)
        values += self->keys.list[i].kind != WRITE_NONE ? pair_hash(&self->keys.list[i]) : 0;
    fact_state(out, kind, count, part, values);
}

/* The memo is the epoch, and the number up to which it was stated in that epoch. */
static void state_settled(const struct primary_backup *member, uint64_t *memo, struct fact_rows *out)
{
    const struct copies *self = &member->copies;
    uint64_t number = memo[0] == self->epoch ? memo[1] : 0;
    for (; member->blocking && number < member->settled; number++) {
        const struct write *write = &self->streams[0].list[number];
        fact_state(out, PB_SETTLED, number + 1, 0, hash_mix(pair_hash(write), write->stamp));
    }
    memo[0] = self->epoch;
    memo[1] = number;
}

/* The memo is the sum of all versions. */
static void state_copies(const struct copies *self, uint32_t kind, uint64_t *memo, struct fact_rows *out)
{
    uint64_t versions = 0;
    for (const struct write *copy = self->keys.list; copy != NULL && copy < self->keys.list + self->keys.count;
         copy++) {
        uint64_t key = hash_of(&copy->key, sizeof copy->key);
        fact_state(out, OWNER, copy->epoch, key, copy->owner);
        fact_state(out, kind, copy->stamp, key, pair_hash(copy));
        versions += copy->stamp;
    }
    out->broken = versions < *memo ? "LW-2 the version of a copy fell" : out->broken;
    *memo = versions;
}

static bool lacks_a_cause(const struct copies *self)
{
    for (uint32_t place = 0; place < self->count; place++)
        if ((vector_compare(self->latest[place].vector, self->have, self->count) & VECTOR_AFTER) != 0)
            return true;
    return false;
}

static void look(const struct explore_view *view, struct fact_rows *out)
{
    const struct copies *self = view->self;
    const struct protocol *protocol = view->spec->protocol;
    if (!view->up || self->written > self->stored)
        return;
    if (protocol == &primary_backup_protocol) {
        state_values(self, PB_VALUES, self->have, copies_stamp_at(self, 0, self->have[0]), out);
        state_settled(view->self, view->memo, out);
    } else if (protocol == &active_replication_protocol) {
        state_values(self, ACT_VALUES, self->have, 0, out);
    } else if (protocol == &conits_protocol) {
        state_values(self, CONIT_VALUES, ((const struct conits *)self)->committed, 0, out);
    } else if (protocol == &local_write_protocol || protocol == &entry_consistency_protocol) {
        state_copies(self, protocol == &local_write_protocol ? VERSION : EC_VERSION, view->memo, out);
    } else if (protocol != &causal_memory_protocol) {
        state_values(self, protocol == &weak_consistency_protocol ? WEAK_VALUES : SERVER_VALUES, self->have,
                     hash_of(self->have, sizeof self->have), out);
    } else if (lacks_a_cause(self)) {
        out->broken = "CAU-2 a member has applied a write before one that may have caused it";
    }
}

/* ---- explored requests, which use one key ---- */

static struct explore_command set(uint32_t request)
{
    return (struct explore_command){COPIES_OP_SET, 2, {'x', (uint8_t)('a' + request)}};
}

static struct explore_command set_and_sync(uint32_t request)
{
    return request % 3 == 2 ? (struct explore_command){.op = COPIES_OP_SYNC} : set(request);
}

static struct explore_command acquire_set_release(uint32_t request)
{
    uint16_t op = request % 3 == 0 ? COPIES_OP_ACQUIRE : COPIES_OP_RELEASE;
    return request % 3 == 1 ? set(request) : (struct explore_command){op, 1, {'x'}};
}

static struct explore_command add_and_get(uint32_t request)
{
    return request % 3 == 2 ? (struct explore_command){COPIES_OP_GET, 1, {'x'}}
                            : (struct explore_command){COPIES_OP_ADD, 2, {'x', (uint8_t)('1' + request)}};
}

_Static_assert(WRITE_ADD == 3 && WRITE_MULTIPLY == 4 && WRITE_EPOCH == 9, "the kinds that labels name");

/* ---- the exhibits ---- */

static const struct exhibit_spare spares[] = {
    {"sessions-not-kept", "nothing is delivered"},
    {"log-not-cut", "its log is never cut"},
    {"damaged-end-cut", "no disk loses data in its runs"},
    {"past-unnoticed", "no disk loses data in its runs"},
    {0},
};

#define NEEDS(...) ((const struct exhibit_need[]){__VA_ARGS__, {0}})
#define LESSON(explored)                                                                                               \
    .spares = spares, .service = "copies", .faults = WORLD_ALL_FAULTS & ~WORLD_AMNESIA, .nodes = 3,                    \
    .judge = JUDGE_COPIES, .terms = {.purpose = PURPOSE_STORES}, .property = &(const struct explore_property)          \
    {                                                                                                                  \
        .name = "copies", .kinds = kinds, .look = look, .command = (explored), .by_place = true                        \
    }

const struct exhibit primary_backup_exhibit = {
    .protocol = &primary_backup_protocol,
    .needs = NEEDS({"epochs-ignored", "PB-[124]", MISSED_IN_RUNS}, {"silent-drop", "PB-2", MISSED_IN_RUNS},
                   {"anyone-granted", "PB-2", MISSED_IN_RUNS}),
    .usual = {.nodes = 2, .requests = 2, .crashes = 1, .restarts = true, .timers = {1}},
    LESSON(set),
};

const struct exhibit local_write_exhibit = {
    .protocol = &local_write_protocol,
    .needs = NEEDS({"ownership-kept", "LW-[12]", MISSED_IN_RUNS}, {"older-overwrites", "LW-2", MISSED_IN_RUNS}),
    .usual = {.nodes = 2, .requests = 2, .crashes = 1, .restarts = true, .timers = {1}},
    LESSON(set),
};

const struct exhibit active_replication_exhibit = {
    .protocol = &active_replication_protocol,
    .needs = NEEDS({"gap-not-filled", "ACT-3", MISSED_IN_RUNS}, {"no-hold-back", "ACT-1", MISSED_IN_RUNS},
                   {"answers-early", "ACT-5", MISSED_IN_RUNS}),
    .usual = {.nodes = 2, .requests = 2, .crashes = 1, .restarts = true, .timers = {1}},
    LESSON(set),
};

const struct exhibit conits_exhibit = {
    .protocol = &conits_protocol,
    .needs = NEEDS({"numerical-ignored", "CON-N", MISSED_IN_RUNS}, {"order-ignored", "CON-O", MISSED_IN_RUNS},
                   {"staleness-ignored", "CON-T", MISSED_IN_RUNS}, {"commits-early", "CON-C", MISSED_IN_RUNS}),
    .usual = {.nodes = 2, .requests = 3, .timers = {1}},
    LESSON(add_and_get),
};

const struct exhibit causal_memory_exhibit = {
    .protocol = &causal_memory_protocol,
    .needs = NEEDS({"no-hold-back", "CAU-[12]", MISSED_IN_RUNS}),
    .usual = {.nodes = 3, .requests = 2, .timers = {1}},
    LESSON(set),
};

const struct exhibit weak_consistency_exhibit = {
    .protocol = &weak_consistency_protocol,
    .needs = NEEDS({"sync-does-not-wait", "WEAK-1", MISSED_IN_RUNS}, {"last-arrival-wins", "WEAK-2", MISSED_IN_RUNS}),
    .usual = {.nodes = 2, .requests = 3, .timers = {1}},
    LESSON(set_and_sync),
};

const struct exhibit entry_consistency_exhibit = {
    .protocol = &entry_consistency_protocol,
    .needs = NEEDS({"lock-ignored", "EC-1", MISSED_IN_RUNS}, {"data-not-sent", "EC-2", MISSED_IN_RUNS}),
    .usual = {.nodes = 2, .requests = 4, .timers = {1}},
    LESSON(acquire_set_release),
};

const struct exhibit session_guarantees_exhibit = {
    .protocol = &session_guarantees_protocol,
    .needs = NEEDS({"no-monotonic-reads", "SG-MR", MISSED_IN_RUNS}, {"no-read-your-writes", "SG-RYW", MISSED_IN_RUNS},
                   {"no-monotonic-writes", "SG-MW", MISSED_IN_RUNS},
                   {"no-writes-follow-reads", "SG-WFR", MISSED_IN_RUNS}),
    .usual = {.nodes = 3, .requests = 2, .timers = {1}},
    LESSON(set),
};
