/* Successions of real cores on a bench where no time passes unless a test says so, and nothing is lost by chance. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/crc32c.h"
#include "node/node_testing.h"
#include "node/succession/succession.h"
#include "protocol/registry.h"

enum { FOUNDERS = 4, NODES = 8, COOKIE_OF_PLANS = 1 << 20 };
#define PLAN(...) (&(struct member_plan){.group = BENCH_GROUP, .k = PLAN_K_KEPT, __VA_ARGS__})
#define MEMBERS(...) .members = {__VA_ARGS__}, .member_count = sizeof((uint32_t[]){__VA_ARGS__}) / 4

static const char *protocol_name;
static struct bench *bench;
static uint64_t total;
static char why[NODE_WHY_SIZE];

static void stamp(uint32_t key, struct span head, struct span body, uint8_t *out, size_t size)
{
    memset(out, 0, size);
    store_u32(out, crc32c(crc32c(key, head.data, head.size), body.data, body.size));
}

static void mac(void *machine, uint32_t node, struct span head, struct span body, uint8_t *out)
{
    stamp(1u << node | 1u << ((struct machine *)machine)->id, head, body, out, PROOF_MAC_SIZE);
}

static void sign(void *machine, struct span head, struct span body, uint8_t *out)
{
    stamp(((struct machine *)machine)->id, head, body, out, PROOF_SIGNATURE_SIZE);
}

static bool signed_by(void *machine, uint32_t node, struct span head, struct span body, const uint8_t *signature)
{
    uint8_t right[PROOF_SIGNATURE_SIZE];
    (void)machine;
    stamp(node, head, body, right, sizeof right);
    return memcmp(right, signature, sizeof right) == 0;
}

static struct node *node_at(uint32_t id)
{
    return bench_machine(bench, id)->node;
}

static struct member *member_at(uint32_t id)
{
    return node_member_of(node_at(id), BENCH_GROUP);
}

/* As hosts do, each dials the peers that it knows. */
static void pass(int64_t ms)
{
    for (; ms > 0; ms -= 100) {
        for (uint32_t a = 1; a <= NODES; a++)
            for (uint32_t b = 1; b <= NODES && node_at(a) != NULL; b++) {
                const struct peer *peer = node_peer_of(node_at(a), b);
                if (peer == NULL || peer->connected || node_at(b) == NULL)
                    continue;
                struct greeting greeting;
                node_greeting_of(node_at(a), &greeting);
                if (node_peer_of(node_at(b), a) != NULL || node_takes_stranger(node_at(b), &greeting.card))
                    bench_connect(bench, a, b);
            }
        bench_advance(bench, 100 * NS_PER_MS);
    }
}

static void start(uint32_t id, bool init)
{
    assert_int_equal(machine_start(bench_machine(bench, id), init), 0);
}

static int set_up(void **state)
{
    (void)state;
    bench = bench_create(NODES, protocol_find(protocol_name), &tally_service);
    total = 0;
    for (struct machine *machine = bench->machines; machine < bench->machines + NODES; machine++) {
        machine->spec.member_count = FOUNDERS;
        machine->spec.k = 1;
        machine->options.seed = 100 * machine->id;
        machine->spec.tuning.log_entries_max = 64;
        machine->spec.tuning.checkpoint_interval = 32;
        machine->options.wal_segment_bytes = 256 << 10;
        machine->options.peer_count = FOUNDERS - (machine->id <= FOUNDERS);
        machine->options.proofs = (struct proof_door){machine, mac, sign, signed_by, NULL};
        if (machine->id <= FOUNDERS)
            start(machine->id, true);
    }
    pass(1000);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    bench_free(bench);
    return 0;
}

/* Each is answered without any timer, with the sum of all so far. */
static void add(uint32_t id, uint32_t count)
{
    while (count-- > 0) {
        machine_request(bench_machine(bench, id), false, TALLY_ADD, 1, ++total);
        bench_settle(bench);
        const struct bench_answer *answer = machine_answer(bench_machine(bench, id), total);
        assert_non_null(answer);
        assert_int_equal(answer->kind, ANSWER_VALUE);
        assert_int_equal(machine_tally(bench_machine(bench, id))->total, total);
        bench_advance(bench, NS_PER_MS);
    }
}

static void join(uint32_t id)
{
    for (uint32_t at = 1; at <= 2; at++)
        assert_true(node_admit(node_at(at), &(struct seat){.node = id}, COOKIE_OF_PLANS, why));
    start(id, false);
    pass(600);
}

static void ask(uint32_t one, uint32_t other, const struct member_plan *plan)
{
    if (!node_plan(node_at(one), plan, COOKIE_OF_PLANS, why) || !node_plan(node_at(other), plan, COOKIE_OF_PLANS, why))
        fail_msg("%s", why);
}

static void assert_votes(uint32_t id, uint32_t instance)
{
    struct member_status status;
    member_status(member_at(id), &status);
    assert_int_equal(member_at(id)->spec->instance, instance);
    assert_true(status.voter);
    assert_int_equal(machine_tally(bench_machine(bench, id))->total, total);
}

static void restart_all(void)
{
    for (uint32_t id = 1; id <= NODES; id++) {
        if (node_at(id) == NULL)
            continue;
        machine_stop(bench_machine(bench, id));
        start(id, false);
        assert_null(node_finding(node_at(id), 0));
    }
    pass(2000);
}

static void the_lead_is_handed_on_without_waiting_for_a_timer(void **state)
{
    (void)state;
    for (uint32_t instance = 1; instance <= 2; instance++) {
        uint32_t next = member_at(1)->orderer % FOUNDERS + 1;
        ask(1, 2, PLAN(MEMBERS(1, 2, 3, 4), .first = next));
        for (uint32_t i = 0; i < 200 && member_at(1)->spec->instance < instance; i++)
            add(i % FOUNDERS + 1, 1);
        add(3, 1);
        assert_int_equal(member_at(3)->orderer, next);
    }
    restart_all();
    for (uint32_t id = 1; id <= FOUNDERS; id++)
        assert_votes(id, 2);
}

static void all_are_exchanged_at_once_and_serve_until_they_are_let_go(void **state)
{
    (void)state;
    add(1, 40);
    for (uint32_t id = 5; id <= 8; id++)
        join(id);
    add(5, 1);
    ask(1, 2, PLAN(MEMBERS(5, 6, 7, 8)));
    for (uint32_t i = 0; i < 80; i++)
        add(i % NODES + 1, 1);
    assert_true(member_learns(member_at(1)));
    restart_all();
    add(1, 1);
    for (uint32_t id = 2; id <= FOUNDERS; id++)
        machine_stop(bench_machine(bench, id));
    node_let_go(node_at(1), BENCH_GROUP);
    for (uint32_t i = 0; i < 500 && !node_is_removed(node_at(1)); i++)
        bench_advance(bench, NS_PER_MS);
    assert_true(node_is_removed(node_at(1)));
    machine_stop(bench_machine(bench, 1));
    pass(4000);
    assert_int_equal(node_known_roster(node_at(5), BENCH_GROUP)->seat_count, 4);
    assert_votes(8, 1);
}

/* Without node 7 there is no quorum unless node 4 counts at once; it knows none of the others. */
static void who_was_away_finds_the_successor_and_has_forgotten_nothing(void **state)
{
    (void)state;
    machine_stop(bench_machine(bench, 4));
    pass(1000);
    for (uint32_t id = 5; id <= 7; id++)
        join(id);
    ask(1, 2, PLAN(MEMBERS(3, 4, 5, 6)));
    pass(500);
    ask(5, 6, PLAN(MEMBERS(4, 5, 6, 7)));
    pass(500);
    add(5, 70);
    for (const uint32_t *id = (uint32_t[]){1, 2, 3, 7, 0}; *id != 0; id++)
        machine_stop(bench_machine(bench, *id));
    start(4, false);
    pass(2000);
    add(4, 1);
    restart_all();
    assert_votes(4, 2);
}

static void what_would_weaken_the_group_is_refused(void **state)
{
    (void)state;
    assert_false(node_plan_check(node_at(1), PLAN(MEMBERS(1, 2)), why));
    assert_non_null(strstr(why, "--k 0"));
    assert_false(node_plan_check(node_at(1), PLAN(MEMBERS(1, 2, 3, 9)), why));
    assert_non_null(strstr(why, "no node 9"));
    machine_stop(bench_machine(bench, 2));
    assert_false(node_plan_check(node_at(1), &(struct member_plan){.group = BENCH_GROUP, MEMBERS(1, 2)}, why));
    assert_non_null(strstr(why, "a quorum is 2"));
}

static void one_member_makes_a_plan_only_where_none_lies(void **state)
{
    (void)state;
    assert_true(node_plan(node_at(1), &(struct member_plan){.group = BENCH_GROUP, MEMBERS(1)}, COOKIE_OF_PLANS, why));
    pass(500);
    add(2, 1);
    assert_int_equal(member_at(1)->spec->member_count, spec_proven(member_at(1)->spec) ? FOUNDERS : 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_lead_is_handed_on_without_waiting_for_a_timer, set_up, tear_down),
        cmocka_unit_test_setup_teardown(all_are_exchanged_at_once_and_serve_until_they_are_let_go, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_was_away_finds_the_successor_and_has_forgotten_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_would_weaken_the_group_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(one_member_makes_a_plan_only_where_none_lies, set_up, tear_down),
    };
    int failed = 0;
    for (const char *const *name = (const char *[]){"raft", "paxos", "pbft", NULL}; *name != NULL; name++)
        failed += cmocka_run_group_tests_name(protocol_name = *name, tests, NULL, NULL);
    return failed;
}
