/* Nodes that live by a failure detector. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "testing/node_testing.h"
#include "protocol/consensus/raft/raft.h"
#include "protocol/detect/heartbeat.h"
#include "protocol/detect/ping.h"
#include "protocol/detect/silence.h"

static void start(struct bench *bench, uint32_t id, const struct detector *detector, bool init)
{
    bench_machine(bench, id)->options.detector = detector;
    assert_int_equal(machine_start(bench_machine(bench, id), init), 0);
    for (uint32_t other = 1; other <= bench->node_count; other++)
        if (other != id && bench_machine(bench, other)->node != NULL)
            bench_connect(bench, id, other);
}

static struct bench *three(const struct protocol *protocol, const struct detector *detector)
{
    struct bench *bench = bench_create(3, protocol, &tally_service);
    for (uint32_t id = 1; id <= 3; id++)
        start(bench, id, detector, true);
    bench_advance(bench, 2 * NS_PER_S);
    return bench;
}

static struct node_peer_status peer_at(struct bench *bench, uint32_t at, uint32_t id)
{
    struct node_peer_status peer = {0};
    for (uint32_t place = 0; peer.node != id; place++)
        assert_true(node_peer_status(bench_machine(bench, at)->node, place, &peer));
    return peer;
}

static uint32_t orderer_at(struct bench *bench, uint32_t id)
{
    struct node_group_status status;
    assert_true(node_group_status(bench_machine(bench, id)->node, BENCH_GROUP, &status));
    return status.member.orderer;
}

static bool is_of_word(struct bench *bench, const struct header *header)
{
    return header->sender == bench->word;
}

/* Without a broken connection, and though no member asks anybody. */
static void each_detector_finds_the_silent_and_trusts_again(void **state)
{
    (void)state;
    for (const struct detector *const *at = detector_registry(); *at != NULL; at++) {
        if ((*at)->step == NULL)
            continue;
        struct bench *bench = three(&puppet_protocol, *at);
        const struct puppet *puppet = machine_puppet(bench_machine(bench, 1));
        assert_string_equal(peer_at(bench, 1, 3).watched_by, (*at)->part.name);
        assert_int_equal(peer_at(bench, 1, 3).suspicion, 0);
        bench->lose = is_of_word;
        bench->word = 3;
        bench_advance(bench, 10 * NS_PER_S);
        assert_true(peer_at(bench, 1, 3).suspicion > 0 && peer_at(bench, 2, 3).suspicion > 0);
        assert_int_equal(peer_at(bench, 1, 2).suspicion, 0);
        assert_int_equal(puppet_last(puppet, EVENT_PEER)->b, PEER_LOST);
        bench->lose = NULL;
        bench_advance(bench, 10 * NS_PER_S);
        assert_int_equal(peer_at(bench, 1, 3).suspicion, 0);
        assert_int_equal(puppet_last(puppet, EVENT_PEER)->b, PEER_CONNECTED);
        bench_free(bench);
    }
}

static void nobody_is_suspected_while_nodes_change_their_detector(void **state)
{
    (void)state;
    struct bench *bench = three(&puppet_protocol, &heartbeat_detector);
    for (const struct detector *const *at = detector_registry(); *at != NULL; at++) {
        for (uint32_t id = 1; id <= 3; id++) {
            machine_stop(bench_machine(bench, id));
            start(bench, id, *at, false);
            for (int look = 0; look < 20; look++) {
                bench_advance(bench, 100 * NS_PER_MS);
                for (uint32_t pair = 0; pair < 6; pair++)
                    assert_int_equal(peer_at(bench, pair % 3 + 1, (pair + pair / 3 + 1) % 3 + 1).suspicion, 0);
            }
            bool shared = (*at)->step != NULL && bench_machine(bench, 3)->options.detector == *at;
            assert_int_equal(peer_at(bench, 1, 3).watched_by != NULL, shared);
        }
    }
    bench_free(bench);
}

/* An answer travels for an election timeout, so each one comes too late for its ping. In the end the peer is near. */
static void ping_does_not_judge_a_distant_peer(void **state)
{
    (void)state;
    struct bench *bench = three(&puppet_protocol, &ping_detector);
    int64_t timeout_ns = bench_machine(bench, 1)->spec.tuning.election_timeout_ns;
    for (uint32_t step = 0; step < 2000; step++) {
        bench->now_ns += timeout_ns / 10;
        for (uint32_t id = 1; id <= 3; id++)
            machine_settle(bench_machine(bench, id));
        for (uint32_t pair = 0; pair < 6; pair++) {
            uint32_t from = pair % 3 + 1, to = (pair + pair / 3 + 1) % 3 + 1;
            if (step % 20 == (from < to ? 0 : 10))
                (void)bench_carry(bench, from, to);
        }
    }
    assert_null(peer_at(bench, 1, 3).watched_by);
    assert_int_equal(peer_at(bench, 1, 3).suspicion, 0);
    bench_advance(bench, 60 * NS_PER_S);
    assert_non_null(peer_at(bench, 1, 3).watched_by);
    bench_free(bench);
}

/* ---- elections, under a detector that thinks what it is told ---- */

static uint32_t condemned;

static struct suspicion obedient(const void *self, uint32_t place, int64_t now_ns)
{
    (void)self, (void)now_ns;
    return (struct suspicion){.level = place + 1 == condemned};
}

static int64_t silence_borne_ns(const struct detector *detector, bool condemns)
{
    condemned = 0;
    struct bench *bench = three(&raft_protocol, detector);
    uint32_t leader = orderer_at(bench, 1), follower = leader % 3 + 1;
    int64_t began_ns = bench->now_ns;
    assert_int_not_equal(leader, 0);
    bench->lose = is_of_word;
    bench->word = leader;
    condemned = condemns ? leader : 0;
    while ((orderer_at(bench, follower) == leader || orderer_at(bench, follower) == 0) &&
           bench->now_ns < began_ns + 60 * NS_PER_S)
        bench_advance(bench, NS_PER_MS);
    int64_t borne_ns = bench->now_ns - began_ns;
    bench_free(bench);
    return borne_ns;
}

static void elections_follow_the_detector(void **state)
{
    (void)state;
    struct detector told = heartbeat_detector;
    told.suspicion = obedient;
    struct tuning tuning;
    spec_defaults(&tuning);
    int64_t timeout_ns = tuning.election_timeout_ns, beat_ns = tuning.heartbeat_ns;
    assert_in_range(silence_borne_ns(&silence_detector, false), timeout_ns - beat_ns, 2 * timeout_ns);
    assert_in_range(silence_borne_ns(&told, true), 0, beat_ns + 50 * NS_PER_MS);
    assert_in_range(silence_borne_ns(&told, false), 4 * timeout_ns - beat_ns, 5 * timeout_ns);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_detector_finds_the_silent_and_trusts_again),
        cmocka_unit_test(nobody_is_suspected_while_nodes_change_their_detector),
        cmocka_unit_test(ping_does_not_judge_a_distant_peer),
        cmocka_unit_test(elections_follow_the_detector),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
