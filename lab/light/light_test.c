/* The light host, with protocols that were not written for it. */
#include "lab/light/light.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/hash.h"
#include "base/heap_system.h"
#include "base/time.h"
#include "protocol/registry.h"

enum { NODES = 5, DRAWS = 20000 };

struct heard {
    uint32_t level[NODES + 1][NODES + 1]; /* who suspects whom */
    uint32_t delivered[NODES + 1];
    uint32_t orderer;
    uint64_t digest;
};

static void hear(void *arg, uint32_t node, const struct event *cause, const struct effect *effect)
{
    struct heard *heard = arg;
    heard->digest = hash_mix(heard->digest, (uint64_t)cause->now_ns * NODES + node);
    if (effect->kind == EFFECT_SUSPECT)
        heard->level[node][effect->suspect.node] = effect->suspect.level;
    if (effect->kind == EFFECT_VIEW)
        heard->orderer = effect->view.orderer;
    if (effect->kind == EFFECT_DELIVER && effect->deliver.record != 0)
        heard->delivered[node]++;
}

static struct light *begin(const char *protocol, uint64_t seed, struct heard *heard)
{
    *heard = (struct heard){0};
    struct light_options options = {protocol_find(protocol),
                                    NODES,
                                    .k = 2,
                                    .seed = seed,
                                    .checks = true,
                                    .network.link = {.delay_ns = NS_PER_MS, .jitter_ns = NS_PER_MS},
                                    .watch = hear,
                                    .watch_arg = heard};
    spec_defaults(&options.tuning);
    struct light *light = light_create(&options);
    assert_non_null(light);
    return light;
}

static void a_second_passes(struct light *light)
{
    light_run(light, light_now_ns(light) + NS_PER_S);
    assert_null(light_violation(light));
}

static void a_crash_a_pause_and_cuts_silence_whom_they_should(void **state)
{
    (void)state;
    struct heard heard;
    struct light *light = begin("heartbeat", 1, &heard);
    light_crash(light, 2);
    light_pause(light, 3, 3 * NS_PER_S / 2);
    light_network_cut(light_network(light), 4, 1, true);
    a_second_passes(light);
    assert_null(light_member(light, 2));
    assert_true(heard.level[1][2] && heard.level[1][3] && heard.level[1][4]);
    assert_false(heard.level[4][1] || heard.level[1][5] || heard.level[3][2]);
    light_restart(light, 2);
    light_network_cut(light_network(light), 4, 1, false);
    light_network_side(light_network(light), 5, 1);
    a_second_passes(light);
    assert_false(heard.level[1][2] || heard.level[1][3] || heard.level[1][4]);
    assert_true(heard.level[1][5] && heard.level[5][1]);
    light_destroy(light);
}

static void a_multicast_is_one_send_of_many_copies(void **state)
{
    (void)state;
    struct heard heard;
    struct light *light = begin("heartbeat", 1, &heard);
    light_run(light, NS_PER_S - 10 * NS_PER_MS);
    struct light_count count = light_count(light, NULL);
    assert_true(count.sends >= 20 * NODES && count.copies == 20 * NODES * (NODES - 1));
    assert_int_equal(count.arrived, count.copies);
    light_destroy(light);
}

static uint64_t raft_delivers_and_remembers(uint64_t seed)
{
    struct heard heard;
    struct light *light = begin("raft", seed, &heard);
    a_second_passes(light);
    uint32_t before = heard.delivered[1], follower = heard.orderer % NODES + 1;
    assert_int_equal(light_request(light, heard.orderer, span_string("x")), 1);
    a_second_passes(light);
    for (uint32_t node = 1; node <= NODES; node++)
        assert_int_equal(heard.delivered[node], before + 1);
    light_restart(light, follower);
    struct member_status status;
    protocol_find("raft")->status(light_member(light, follower), &status);
    assert_true(status.term > 0 && status.last_index > 0);
    light_destroy(light);
    return heard.digest;
}

static void a_run_is_its_seed(void **state)
{
    (void)state;
    assert_int_equal(raft_delivers_and_remembers(1), raft_delivers_and_remembers(1));
    assert_int_not_equal(raft_delivers_and_remembers(1), raft_delivers_and_remembers(2));
}

static void a_loss_in_a_tree_hits_all_behind_the_edge(void **state)
{
    (void)state;
    struct heap *heap = heap_create_system(1 << 20);
    const uint32_t above[] = {0, 0, 5, 5, 0, 0}; /* 2 and 3 are behind the router 5 */
    struct light_network *network = light_network_create(heap, &(struct light_shape){{.delay_ns = 1}, above, 6}, 4, 1);
    light_network_link(network, 5)->loss = 0.25;
    uint32_t lost = 0;
    for (int i = 0; i < DRAWS; i++) {
        light_network_send(network, 1);
        int64_t delay_ns = light_network_delay_ns(network, 2);
        assert_true(delay_ns == 3 || delay_ns == LIGHT_LOST);
        assert_int_equal(light_network_delay_ns(network, 3), delay_ns);
        assert_int_equal(light_network_delay_ns(network, 4), 2);
        lost += delay_ns == LIGHT_LOST;
        light_network_send(network, 2);
        assert_int_equal(light_network_delay_ns(network, 3), 2);
    }
    assert_in_range(lost, DRAWS * 24 / 100, DRAWS * 26 / 100);
    heap_destroy_system(heap);
}

static void a_heavy_tail_falls_as_a_power(void **state)
{
    (void)state;
    struct heap *heap = heap_create_system(1 << 20);
    struct light_shape flat = {.link = {.tail_ns = 1000, .tail_shape = 2}};
    struct light_network *network = light_network_create(heap, &flat, 2, 1);
    uint32_t above_one = 0, above_nine = 0;
    for (int i = 0; i < DRAWS; i++) {
        light_network_send(network, 1);
        int64_t delay_ns = light_network_delay_ns(network, 2);
        above_one += delay_ns > 1000;
        above_nine += delay_ns > 9000;
    }
    assert_in_range(above_one, DRAWS * 24 / 100, DRAWS * 26 / 100);
    assert_in_range(above_nine, DRAWS * 8 / 1000, DRAWS * 12 / 1000);
    heap_destroy_system(heap);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_crash_a_pause_and_cuts_silence_whom_they_should),
        cmocka_unit_test(a_multicast_is_one_send_of_many_copies),
        cmocka_unit_test(a_run_is_its_seed),
        cmocka_unit_test(a_loss_in_a_tree_hits_all_behind_the_edge),
        cmocka_unit_test(a_heavy_tail_falls_as_a_power),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
