/* Locks under all faults and across restarts (world_sites_testing.h): what docs/using/locks.md promises.
 *
 * Each connection is a worker. It waits for a lock, renews it, reads a counter, at times sleeps beyond its lease,
 * writes the counter and a journal under GUARD, and releases the lock or forgets to. It *counts on* a lease for half
 * the TTL from when it asked, and until it releases it.
 *
 *     FENCE   in the journal of a lock no token follows a higher one (check/promise/)
 *     COUNT   no value of its counter is written twice
 *     HOLDER  no two count on a detached lock at once (check/promise/), nor more than a name has permits,
 *             however many clocks are wrong
 *     RISE    a token is higher than all that were answered before it was asked for
 *     TURN    it is higher than those of all who stood in line by then, unless their node was given up or restarted
 *     ANSWER  once all has healed, each request is answered, and locks are granted
 *
 * `world_locks_test FIRST LAST` runs those seeds, and names all that fail. */
#include "lab/world/world_sites_testing.h"

#include "base/heap_system.h"
#include "lib/check/promise/promise.h"
#include "service/kv/kv.h"

enum { TTL_MS = 600, WAIT_MS = 1500, GRANTS_MAX = 2048, WRITES_MAX = 2048, WORKERS = SITES_MAX * SITE_LINES };
static const int64_t PATIENCE_NS = 5 * NS_PER_S;

enum name { DETACHED_LOCK, BOUND_LOCK, MIXED_NAME, NAMES }; /* the last is claimed with any permits */
static const struct claim {
    const char *option;
    unsigned permits;
} claims[] = {{"", 1}, {"PERMITS 2", 2}, {"SHARED", UINT32_MAX}};

/* A rule of the recipe that workers break. */
enum flaw { SOUND, NO_FENCING, COUNTS_ON_BOUND_LEASE, COUNTS_ON_TOO_LONG, POLLS };

enum step { IDLE, ACQUIRES, RENEWS, READS, SLEEPS, WRITES, RELEASES };

struct grant {
    enum name name;
    uint64_t token;
    int64_t asked_ns, queued_ns, heard_ns; /* queued: 0 unless it is known to have stood in line from then on */
    bool steady;                           /* and to have kept its place */
};

struct worker {
    enum step step;
    uint32_t awaited; /* answers, of which the last counts */
    int64_t asked_ns, wakes_ns;
    int64_t since_ns; /* the next answer is awaited */
    const struct claim *claim;
    struct grant grant;
    int64_t counts_ns; /* until when it counts on its lease; 0: it does not */
    unsigned long long value;
};

static struct {
    enum flaw flaw;
    uint64_t view_index;
    uint32_t view; /* the latest, as bits by id */
    int64_t given_up_ns[SITES_MAX];
    struct worker workers[WORKERS];
    struct observations seen;
    struct grant grants[GRANTS_MAX];
    uint32_t grant_count;
    uint64_t journals[NAMES][WRITES_MAX]; /* tokens by their place; 0: not known */
    bool written[NAMES][WRITES_MAX];      /* values of the counter */
} run;

static uint64_t grants, queued, writes, fenced, lost;

/* A node is seldom given up within a short lease. */
static int ttl_ms(enum name name)
{
    return name == BOUND_LOCK && run.flaw == COUNTS_ON_BOUND_LEASE ? 10 * TTL_MS : TTL_MS;
}

/* ---- judging ---- */

static void note(const struct worker *worker, enum observed kind, int64_t now_ns)
{
    if (worker->grant.name != MIXED_NAME)
        observe(&run.seen, kind, (uint32_t)(worker - run.workers), worker->grant.name, worker->grant.token, now_ns);
}

static void stop_counting(struct worker *worker, int64_t now_ns)
{
    if (worker->counts_ns != 0)
        note(worker, OBSERVED_RELEASE, now_ns);
    worker->counts_ns = 0;
}

/* In the place of the service's own. The first member to hear of a view does so before any answer that follows it. */
static void overhear(void *service, const struct news *news, struct service_out *out)
{
    kv_service.hear(service, news, out);
    if (news->kind != NEWS_VIEW || news->index < run.view_index)
        return;
    uint32_t view = 0;
    for (uint32_t i = 0; i < news->view.count; i++)
        view |= 1u << news->view.members[i].node;
    for (uint32_t place = 0; place < SITES_MAX; place++)
        if ((run.view & ~view) >> (place + 1) & 1)
            run.given_up_ns[place] = sites.list[place].process->world->now_ns;
    run.view = view;
    run.view_index = news->index;
}

static void count_on_lease(struct world *world, struct worker *worker)
{
    int64_t half_ns = ttl_ms(worker->grant.name) * NS_PER_MS / 2;
    int64_t until_ns = worker->asked_ns + (run.flaw == COUNTS_ON_TOO_LONG ? 4 * half_ns : half_ns);
    unsigned holders = 1;
    if (until_ns <= world->now_ns || (worker->grant.name == BOUND_LOCK && run.flaw != COUNTS_ON_BOUND_LEASE))
        return;
    for (struct worker *other = run.workers; other < run.workers + WORKERS; other++) {
        if (other->counts_ns <= world->now_ns)
            stop_counting(other, world->now_ns);
        bool beside = other->counts_ns != 0 && other->grant.name == MIXED_NAME && worker->grant.name == MIXED_NAME;
        if (beside && (other->claim != worker->claim || ++holders > worker->claim->permits))
            world_fail(world, "HOLDER", "token %llu holds beside %llu", (unsigned long long)worker->grant.token,
                       (unsigned long long)other->grant.token);
    }
    worker->counts_ns = until_ns;
    note(worker, OBSERVED_ACQUIRE, world->now_ns);
}

static void judge_write(struct world *world, const struct worker *worker, unsigned place)
{
    assert_true(place < WRITES_MAX && worker->value < WRITES_MAX);
    bool *written = &run.written[worker->grant.name][worker->value];
    if (*written && run.flaw != NO_FENCING) /* that is for the checker to find */
        world_fail(world, "COUNT", "%llu is written twice", worker->value);
    *written = true;
    run.journals[worker->grant.name][place] = worker->grant.token;
    writes++;
}

static void fail_with(struct world_result *result, const char *property, const char *sentence)
{
    result->violated = true;
    snprintf(result->property, sizeof result->property, "%s", property);
    snprintf(result->sentence, sizeof result->sentence, "%.255s", sentence);
}

static void judge_order(struct world_result *result, const struct grant *early, const struct grant *late)
{
    bool answered = early->heard_ns < late->asked_ns, stood = early->steady && early->queued_ns < late->asked_ns;
    char sentence[128];
    if (early->token < late->token || (early->token > late->token && !answered && !stood))
        return;
    snprintf(sentence, sizeof sentence, "who asked at %lld ms got %llu, and who came before %llu",
             (long long)(late->asked_ns / NS_PER_MS), (unsigned long long)late->token,
             (unsigned long long)early->token);
    fail_with(result, answered || !stood ? "RISE" : "TURN", sentence);
}

static void judge_run(struct world_result *result, int64_t heal_at_ns)
{
    struct verdict verdict = {0};
    for (const struct grant *early = run.grants; early < run.grants + run.grant_count; early++) {
        queued += early->steady;
        for (const struct grant *late = run.grants; late < run.grants + run.grant_count; late++)
            if (early != late && early->name == late->name)
                judge_order(result, early, late);
    }
    for (enum name name = 0; name < NAMES; name++)
        for (size_t place = 0; place < WRITES_MAX; place++)
            if (run.journals[name][place] != 0)
                observe(&run.seen, OBSERVED_ACCESS, 0, name, run.journals[name][place], result->time_ns);
    promise_find(span_string("mutual-exclusion"))->check(&run.seen, run.seen.heap, &verdict);
    if (verdict.kind != VERDICT_OK)
        fail_with(result, strstr(verdict.anomaly, "stale") != NULL ? "FENCE" : "HOLDER", verdict.reason);
    else if (run.grant_count == 0 || run.grants[run.grant_count - 1].heard_ns < heal_at_ns)
        fail_with(result, "ANSWER", "no lock is granted when all has healed");
}

/* ---- working ---- */

static void acquire(const struct world *world, struct line *line, struct worker *worker)
{
    bool waits = run.flaw != POLLS && !process_is_gateway(line->site->process);
    if (worker->step == IDLE) {
        enum name name = (enum name)random_below(&sites.random, NAMES);
        worker->grant = (struct grant){.name = name, .asked_ns = world->now_ns};
        worker->claim = &claims[name == MIXED_NAME ? random_below(&sites.random, 3) : 0];
    }
    worker->step = ACQUIRES;
    line_say(line, "LOCK.ACQUIRE l%d TTL %d %s %s", worker->grant.name, ttl_ms(worker->grant.name),
             worker->claim->option, worker->grant.name != BOUND_LOCK ? "" : "BOUND");
    line_say(line, waits ? " WAIT %d\n" : "\n", WAIT_MS);
}

static void write_both(struct line *line, struct worker *worker)
{
    char guard[64] = "";
    int name = (int)worker->grant.name;
    if (run.flaw != NO_FENCING)
        snprintf(guard, sizeof guard, "GUARD l%d %llu", name, (unsigned long long)worker->grant.token);
    worker->awaited = 4;
    line_say(line, "MULTI\n%s SET n%d %llu\n%s RPUSH j%d x\nEXEC\n", guard, name, ++worker->value, guard, name);
}

static void ask(struct world *world, struct line *line, struct worker *worker, enum step step)
{
    unsigned long long token = worker->grant.token;
    worker->asked_ns = worker->since_ns = world->now_ns;
    worker->awaited = 1;
    if (step == ACQUIRES) {
        acquire(world, line, worker);
        return;
    }
    worker->step = step;
    if (step == RENEWS) {
        line_say(line, "LOCK.RENEW l%d %llu TTL %d\n", worker->grant.name, token, ttl_ms(worker->grant.name));
    } else if (step == READS) {
        line_say(line, "INCRBY n%d 0\n", worker->grant.name);
    } else if (step == WRITES) {
        write_both(line, worker);
    } else {
        stop_counting(worker, world->now_ns);
        line_say(line, "LOCK.RELEASE l%d %llu\n", worker->grant.name, token);
    }
}

static void granted(struct world *world, struct line *line, struct worker *worker, uint64_t token)
{
    const struct site *site = line->site;
    worker->grant.steady = worker->grant.queued_ns != 0 && site->started_ns < worker->grant.asked_ns &&
                           run.given_up_ns[site->process->place] < worker->grant.asked_ns;
    worker->grant.token = token;
    worker->grant.heard_ns = world->now_ns;
    assert_true(run.grant_count < GRANTS_MAX);
    run.grants[run.grant_count++] = worker->grant;
    grants++;
    ask(world, line, worker, RENEWS);
}

static void fall_asleep(const struct world *world, struct worker *worker)
{
    bool oversleeps = random_chance(&sites.random, 1, 10);
    worker->step = SLEEPS;
    worker->wakes_ns = world->now_ns + (oversleeps ? random_between(&sites.random, 0, 2 * TTL_MS * NS_PER_MS) : 0);
}

static void hear(struct world *world, struct line *line, struct worker *worker, const char *text)
{
    unsigned long long number = 0;
    unsigned place;
    bool is_number = sscanf(text, ":%llu", &number) == 1;
    if (worker->step == ACQUIRES && is_number) {
        granted(world, line, worker, number);
    } else if (worker->step == ACQUIRES && run.flaw == POLLS) {
        worker->grant.queued_ns = worker->grant.queued_ns != 0 ? worker->grant.queued_ns : world->now_ns;
        ask(world, line, worker, ACQUIRES);
    } else if (worker->step == RENEWS && number == 1) {
        count_on_lease(world, worker);
        ask(world, line, worker, READS);
    } else if (worker->step == READS && is_number) {
        worker->value = number;
        fall_asleep(world, worker);
    } else if (worker->step == WRITES) {
        if (sscanf(text, "*2 +OK :%u", &place) == 1)
            judge_write(world, worker, place);
        fenced += strstr(text, "-STALE") != NULL;
        worker->step = IDLE;
        if (random_chance(&sites.random, 19, 20))
            ask(world, line, worker, RELEASES);
    } else {
        lost += is_number && number == 0;
        worker->step = IDLE;
    }
}

/* Distance does not heal. Before a restarted node answers, there may be an election, a state transfer, the read of the
 * users and a change of members, each of several round trips. A command that waits is not refused meanwhile, and
 * its WAIT begins only when it stands in line. */
static bool is_overdue(const struct world *world, const struct worker *worker)
{
    enum { RECOVERY_ROUND_TRIPS = 20 };
    int64_t recovered_ns = world->heal_at_ns + RECOVERY_ROUND_TRIPS * 2 * world->network.distance_ns;
    bool has_queued = worker->step == ACQUIRES && worker->grant.queued_ns != 0;
    if (has_queued && world->now_ns - PATIENCE_NS <= worker->grant.queued_ns)
        return false;
    return world->now_ns - PATIENCE_NS > (worker->since_ns > recovered_ns ? worker->since_ns : recovered_ns);
}

static void serve(struct world *world, struct line *line)
{
    struct worker *worker = &run.workers[line->site->process->place * SITE_LINES + line->number];
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text);) {
        assert_true(worker->awaited > 0);
        worker->since_ns = world->now_ns;
        if (--worker->awaited == 0)
            hear(world, line, worker, text);
    }
    if (line_connects(line)) {
        stop_counting(worker, world->now_ns);
        *worker = (struct worker){0};
    }
    if (!line_is_open(line))
        return;
    if (worker->step == IDLE) {
        stop_counting(worker, world->now_ns);
        ask(world, line, worker, ACQUIRES);
    } else if (worker->step == SLEEPS) {
        if (world->now_ns >= worker->wakes_ns)
            ask(world, line, worker, worker->grant.name == MIXED_NAME ? RELEASES : WRITES);
    } else if (world->healed && !process_is_shunned(line->site->process) && is_overdue(world, worker)) {
        world_fail(world, "ANSWER", "node %u has not answered step %d", line->site->process->id, worker->step);
    }
    if (worker->step == ACQUIRES && worker->grant.queued_ns == 0 && line->connection != NULL && line->connection->held)
        worker->grant.queued_ns = world->now_ns;
}

/* ---- runs ---- */

static struct world_result run_seed(uint64_t seed, enum flaw flaw, bool successions)
{
    struct world_options options = sites_stormy(seed);
    struct heap *heap = heap_create_system(64 << 20);
    struct service overheard = kv_service;
    overheard.hear = overhear;
    options.service = &overheard;
    options.gateways = seed % 3 == 0 && !successions;
    options.heal_at_ns = options.time_ns / 10 * 7;
    memset(&run, 0, sizeof run);
    run.flaw = flaw;
    observations_init(&run.seen, heap, (UINT64_C(1) << WORKERS) - 1);
    const struct sites_plot plot = {
        .serve = serve, .whole = true, .restarts = seed % 5 < 2, .successions = successions};
    struct world_result result = sites_run(options, plot);
    if (!result.violated)
        judge_run(&result, options.heal_at_ns);
    heap_destroy_system(heap);
    return result;
}

static void locks_exclude_fence_and_are_fair(void **state)
{
    uint32_t violations = 0;
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++)
        violations += sites_report("world_locks_test", seed, run_seed(seed, SOUND, false));
    print_message(
        "%llu grants, %llu of them after a steady wait, %llu writes, %llu refused as stale, %llu leases lost\n",
        (unsigned long long)grants, (unsigned long long)queued, (unsigned long long)writes, (unsigned long long)fenced,
        (unsigned long long)lost);
    assert_int_equal(violations, 0);
    assert_true(queued > 0 && writes > 0 && fenced > 0 && lost > 0);
}

static void locks_last_while_the_members_change(void **state)
{
    uint32_t successions = 0, violations = 0;
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++) {
        violations += sites_report("world_locks_test", seed, run_seed(seed, SOUND, true));
        successions += sites.instance;
    }
    print_message("%u successions\n", successions);
    assert_int_equal(violations, 0);
    assert_true(successions > 0);
}

static void a_distant_node_answers_after_its_restart(void **state)
{
    (void)state;
    sites_expect_sound("world_locks_test", 120, run_seed(120, SOUND, false));
    sites_expect_sound("world_locks_test", 51, run_seed(51, SOUND, false));
}

static void a_wait_begins_when_a_learner_has_caught_up(void **state)
{
    (void)state;
    sites_expect_sound("world_locks_test", 354, run_seed(354, SOUND, true));
}

static void learners_are_filled_while_the_group_has_no_quorum(void **state)
{
    (void)state;
    sites_expect_sound("world_locks_test", 51, run_seed(51, SOUND, true));
}

static void a_node_catches_up_after_a_stalled_disk_and_a_pause(void **state)
{
    (void)state;
    sites_expect_sound("world_locks_test", 483, run_seed(483, SOUND, true));
}

static void expect_found(enum flaw flaw, const char *property)
{
    struct world_result result = {0};
    uint64_t seed = 0;
    while (seed < 100 && !result.violated)
        result = run_seed(++seed, flaw, false);
    print_message("seed %llu: %s %s\n", (unsigned long long)seed, result.property, result.sentence);
    assert_string_equal(result.property, property);
}

static void each_rule_is_needed(void **state)
{
    (void)state;
    expect_found(NO_FENCING, "FENCE");
    expect_found(COUNTS_ON_TOO_LONG, "HOLDER");
    expect_found(POLLS, "TURN");
    expect_found(COUNTS_ON_BOUND_LEASE, "HOLDER");
}

int main(int argc, char **argv)
{
    sites_take_seeds(argc, argv);
    if (argc == 3)
        cmocka_set_test_filter("locks_*");
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(locks_exclude_fence_and_are_fair),
        cmocka_unit_test(locks_last_while_the_members_change),
        cmocka_unit_test(a_distant_node_answers_after_its_restart),
        cmocka_unit_test(a_wait_begins_when_a_learner_has_caught_up),
        cmocka_unit_test(learners_are_filled_while_the_group_has_no_quorum),
        cmocka_unit_test(a_node_catches_up_after_a_stalled_disk_and_a_pause),
        cmocka_unit_test(each_rule_is_needed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
