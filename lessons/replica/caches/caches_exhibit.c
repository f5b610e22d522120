/* Caches and dynamic replication across their members (lessons/replica/caches/ and dynamic/).
 *
 * When a command of a cache begins, the highest version of its key that was acknowledged by then becomes its floor.
 * In a simulated run "by then" goes by the time of the steps, not by their order: a node that blocks on its disk takes
 * the steps after the wait at once, ahead of what the others do meanwhile.
 * Under invalidation the simulator also checks the clients' history for linearizability. */
#include "lessons/replica/caches/caches.h"

#include "base/hash.h"
#include "base/time.h"
#include "contract/copies_ops.h"
#include "lab/world/world_clocks.h"
#include "lab/exhibit/facts_run.h"
#include "lessons/replica/dynamic/dynamic_replication.h"

static uint64_t hash_of(const struct word *key)
{
    static const uint64_t seed[2] = {0};
    return hash_keyed(seed, key, sizeof *key);
}

/* ---- caches ---- */

/* Of the first four the number is a command and the part its key; of WRITTEN they are a key and a version. The
 * values of WRITTEN and STEPS_AT are times of the world. */
enum { BEGINS, READS, WRITES, FLOOR, WRITTEN, OWNS, STEPS_AT };

/* In a member's word, and from there in the memo of each of its lives. */
struct cache_memo {
    struct world *const *world; /* NULL: the run is not simulated */
};

static void sees(void *self, struct world *const *world)
{
    struct facts_run *run = self;
    for (uint32_t place = 0; place < run->facts.member_count; place++)
        *(struct cache_memo *)run->members[place].word = (struct cache_memo){world};
}

static void started(void *self, uint32_t place, const struct group_spec *spec, void *member, void *service)
{
    struct facts_member *own = &((struct facts_run *)self)->members[place];
    (void)spec, (void)member, (void)service;
    *(struct cache_memo *)own->view.memo = *(const struct cache_memo *)own->word;
}

/* The time of the world at which the member's clock shows what its last step saw. */
static int64_t step_time_ns(const struct world *world, const struct copies *member)
{
    const struct world_clock clock = world_clock(world, member->place);
    double rate = 1 + (double)clock.drift_ppb / NS_PER_S, ahead_ns = (double)(member->now_ns - clock.monotone_ns);
    return world_now_ns(world) + (ahead_ns > 0 && rate > 0 ? (int64_t)(ahead_ns / rate) : 0);
}

static uint64_t number_of(uint64_t key_hash)
{
    return UINT64_C(1) << 63 | key_hash << 1;
}

/* With leases, a cache may own a key that it can no longer use, so OWNS is stated only without. */
static void look_at_cache(const struct explore_view *view, struct fact_rows *out)
{
    const struct caches *self = view->self;
    const struct copies *copies = view->self;
    const struct cache_memo *memo = view->memo;
    if (!view->up)
        return;
    const struct write *command = &copies->request.command, *done = &self->done;
    uint64_t number = done->ticket * COPIES_MEMBERS_MAX + copies->place;
    if (done->kind != WRITE_NONE) { /* a hit begins and ends in one step */
        fact_state(out, BEGINS, number, hash_of(&done->key), 0);
        fact_state(out, done->kind == WRITE_GET ? READS : WRITES, number, hash_of(&done->key), done->stamp);
    }
    if (copies->phase == COPIES_SERVING)
        fact_state(out, BEGINS, command->ticket * COPIES_MEMBERS_MAX + copies->place, hash_of(&command->key), 0);
    for (uint32_t at = 0; self->lease_ms == 0 && at < COPIES_KEYS_MAX; at++)
        if (self->lines[at].owned && !self->lines[at].flushing)
            fact_state(out, OWNS, 0, hash_of(&copies->keys.list[at].key), 0);
    if (memo->world != NULL)
        fact_state(out, STEPS_AT, 0, 0, (uint64_t)step_time_ns(*memo->world, copies));
}

/* When the command's member took its last step. Without a world that is 0, so the order of the steps decides. */
static uint64_t stated_at_ns(const struct facts *facts, struct fact command)
{
    if (facts->sight == FACTS_EXPLORED || facts->sight == FACTS_RECORDED)
        return 0;
    const struct fact *step = fact_row(&facts->now[command.number % COPIES_MEMBERS_MAX], STEPS_AT, 0);
    return step != NULL ? step->value : 0;
}

/* Recordings of several nodes do not tell what happened first, so their commands get no floor. */
static const char *begins(struct facts *facts, struct fact command)
{
    if (facts->sight == FACTS_RECORDED || facts_first(facts, FLOOR, command.number) != NULL)
        return NULL;
    uint64_t key = number_of(command.part), began_ns = stated_at_ns(facts, command);
    uint32_t first = facts_from(facts, key), behind = facts_from(facts, key + 1);
    while (behind > first && facts->list[behind - 1].value > began_ns)
        behind--;
    bool written = behind > first;
    return facts_put(
        facts,
        (struct fact){.kind = FLOOR, .number = command.number, .value = written ? facts->list[behind - 1].part : 0});
}

static const char *reads(struct facts *facts, struct fact command)
{
    const struct fact *floor = facts_first(facts, FLOOR, command.number);
    return floor != NULL && command.value < floor->value
               ? "CCH-1 a read has missed a write that was acknowledged before it began"
               : NULL;
}

static const char *writes(struct facts *facts, struct fact command)
{
    return facts_put(facts, (struct fact){.kind = WRITTEN,
                                          .number = number_of(command.part),
                                          .part = command.value,
                                          .value = stated_at_ns(facts, command)});
}

static const char *owns(struct facts *facts, struct fact fact)
{
    uint32_t owners = 0;
    for (uint32_t place = 0; place < facts->member_count && facts->sight != FACTS_RECORDED; place++)
        owners += fact_row(&facts->now[place], OWNS, fact.part) != NULL;
    return owners > 1 ? "CCH-2 two caches own one key" : NULL;
}

static const struct fact_kind cache_kinds[] = {[BEGINS] = {.name = "begins", .momentary = true, .rule = begins},
                                               [READS] = {.name = "reads", .momentary = true, .rule = reads},
                                               [WRITES] = {.name = "writes", .momentary = true, .rule = writes},
                                               [FLOOR] = {.name = "has floor"},
                                               [WRITTEN] = {.name = "has written"},
                                               [OWNS] = {.name = "owns", .momentary = true, .rule = owns},
                                               [STEPS_AT] = {.name = "steps at", .momentary = true},
                                               {0}};

/* ---- dynamic replication ---- */

/* The part is an object. The value of LISTS is a set of hosts. */
enum { RUNS, HOSTS, LISTS };

static void tell_host(const void *member, struct fact_rows *out)
{
    const struct dynamic_replication *self = member;
    fact_state(out, RUNS, 0, 0, 0);
    for (uint32_t at = 0; at < self->copies.keys.count && at < COPIES_KEYS_MAX; at++) {
        uint64_t key = hash_of(&self->copies.keys.list[at].key);
        fact_state(out, HOSTS, 0, key, self->objects[at].standing != DYNAMIC_ABSENT);
        if (self->objects[at].ticket != 0)
            fact_state(out, LISTS, 0, key, self->objects[at].listed);
    }
}

/* What a member that is down has on its disk is not known, so it may have a copy. */
static const char *is_kept(struct facts *facts, struct fact fact)
{
    const struct fact *list = fact_row(&facts->now[0], LISTS, fact.part);
    uint64_t hosts = 0;
    if (list == NULL || facts->sight == FACTS_RECORDED)
        return NULL;
    for (uint32_t place = 0; place < facts->member_count; place++) {
        const struct fact *copy = fact_row(&facts->now[place], HOSTS, fact.part);
        if (fact_row(&facts->now[place], RUNS, 0) == NULL || (copy != NULL && copy->value != 0))
            hosts |= UINT64_C(1) << place;
    }
    if (hosts == 0)
        return "DYN-1 the last copy of an object was dropped";
    return (list->value & ~hosts) != 0 ? "DYN-2 the directory lists a host that has no copy" : NULL;
}

static const struct fact_kind host_kinds[] = {[RUNS] = {.name = "runs", .momentary = true},
                                              [HOSTS] = {.name = "hosts", .momentary = true, .rule = is_kept},
                                              [LISTS] = {.name = "lists", .momentary = true, .rule = is_kept},
                                              {0}};

/* ---- the exhibits ---- */

static void finish(void *self, struct world *world)
{
    const struct facts_run *run = self;
    for (uint32_t place = 0; place < run->facts.member_count; place++) {
        const struct copies *member = run->members[place].view.self;
        if (member != NULL && member->ticks == COPIES_TICKS_MAX)
            world_violate(world, "PROGRESS", "a command has got no answer, long after everything healed");
    }
}

/* Explored requests use one key: a write, a read, and so on. */
static struct explore_command command(uint32_t request)
{
    if (request % 2 == 0)
        return (struct explore_command){COPIES_OP_SET, 2, {'x', (uint8_t)('a' + request)}};
    return (struct explore_command){COPIES_OP_GET, 1, {'x'}};
}

static const struct explore_property coherence = {
    .name = "coherence", .kinds = cache_kinds, .look = look_at_cache, .command = command, .by_place = true};
static const struct explore_property placement = {
    .name = "placement", .kinds = host_kinds, .tell = tell_host, .command = command, .by_place = true};

_Static_assert(CACHES_OWNED == 2 && WRITE_SET == 2, "the numbers that labels name");

static const struct exhibit_spare spares[] = {
    {"sessions-not-kept", "nothing is delivered"},
    {"log-not-cut", "its log is never cut"},
    {"damaged-end-cut", "no disk loses data in its runs"},
    {"past-unnoticed", "no disk loses data in its runs"},
    {0},
};

static const struct exhibit_need cache_needs[] = {{"ack-early", "CCH-1", MISSED_IN_RUNS},
                                                  {"restart-forgets", "CCH-1", MISSED_IN_RUNS},
                                                  {"late-data-kept", "caches_test", MISSED_IN_TEST},
                                                  {0}};

/* A frozen clock breaks a lease. */
#define CACHE_EXHIBIT                                                                                                  \
    .needs = cache_needs, .spares = spares, .faults = WORLD_ALL_FAULTS & ~(WORLD_AMNESIA | WORLD_CLOCK), .nodes = 3,   \
    .property = &coherence, .terms = {.purpose = PURPOSE_STORES},                                                      \
    .usual = {.nodes = 2, .requests = 3, .timers = {0}, .settings = "lease=0"}

const struct exhibit cache_invalidation_exhibit = {
    CACHE_EXHIBIT,
    .protocol = &cache_invalidation_protocol,
    .service = "register",
    .judge = {.watch = {.started = started}, .sees = sees},
};

const struct exhibit cache_update_exhibit = {
    CACHE_EXHIBIT,
    .protocol = &cache_update_protocol,
    .service = "copies",
    .judge = {.watch = {.started = started}, .finish = finish, .sees = sees},
};

const struct exhibit dynamic_replication_exhibit = {
    .protocol = &dynamic_replication_protocol,
    .needs = (const struct exhibit_need[]){{"last-copy-unchecked", "DYN-1", MISSED_IN_RUNS},
                                           {"drops-first", "DYN-[12]", MISSED_IN_RUNS},
                                           {0}},
    .spares = spares,
    .service = "copies",
    .faults = WORLD_ALL_FAULTS & ~WORLD_AMNESIA,
    .nodes = 3,
    .judge = {.finish = finish},
    .property = &placement,
    .usual = {.nodes = 2, .requests = 2, .timers = {3}, .settings = "drop=1 replicate=6 period=1"},
    .terms = {.purpose = PURPOSE_SHOWS},
};
