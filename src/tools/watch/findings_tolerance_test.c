/* Clusters that serve, but would not survive what they were set up to survive. */
#include "tools/watch/findings_testing.h"

static json_t *own_group(const json_t *nodes, uint32_t id, uint32_t number)
{
    return figure_find(figure_list(figure_find(nodes, .node, id), .groups), .group, number);
}

/* One letter for each node, and a space for none. */
static void place(json_t *nodes, const char *zones, const char *machines)
{
    FOR_EACH (node, nodes)
        json_object_set_new(node, "settings",
                            json_pack("{s:s#, s:s#}", "zone", zones + node_place, zones[node_place] != ' ', "machine",
                                      machines + node_place, machines[node_place] != ' '));
}

static json_t *sharded_cluster(void)
{
    json_t *nodes = cluster_of(3, "[1,2,3]");
    add_group(nodes, 1, "[1,2,3]");
    json_object_set_new(own_group(nodes, 1, 0), "applied", json_integer(1));
    tell(nodes, 1,
         "{\"shards\":[{\"group\":1,\"name\":\"g1\",\"state\":\"ok\",\"leader\":1,\"members\":[1,2,3]}],"
         "\"balancer\":{\"automatic\":1,\"copies\":3,\"nodes\":[{\"node\":3,\"state\":\"up\",\"drained\":true}]}}");
    return nodes;
}

static void a_lowered_k_is_reported(void **state)
{
    (void)state;
    json_t *nodes = sharded_cluster();
    json_object_set_new(own_group(nodes, 1, 0), "asked_k", json_integer(1));
    assert_false(advises(nodes, "severity"));
    json_object_set_new(own_group(nodes, 1, 0), "asked_k", json_integer(2));
    assert_true(advises(nodes, "survives 1 failure with its 3 voters, but was set up to survive 2"));
    assert_true(advises(nodes, "member undrain 3") && advises(nodes, "member tolerate 1"));
    json_decref(nodes);
}

static void missing_copies_are_reported(void **state)
{
    (void)state;
    json_t *nodes = sharded_cluster();
    json_object_set_new(figure_at(json_array_get(nodes, 0), .balancer), "copies", json_integer(5));
    assert_true(advises(nodes, "fewer than 5 copies of group g1") && advises(nodes, "shard set copies 3"));
    json_decref(nodes);
}

static void so_is_a_shard_that_is_degraded_for_no_other_reason(void **state)
{
    (void)state;
    json_t *nodes = sharded_cluster();
    json_object_set_new(json_array_get(shards_listed(nodes), 0), "state", json_string("degraded"));
    assert_true(advises(nodes, "a copy of group g1 has not caught up"));
    take_down(nodes, 3);
    assert_false(advises(nodes, "has not caught up"));
    json_decref(nodes);
}

static bool is_shown_as(const json_t *nodes, const char *state)
{
    json_t *rows = shard_rows_of(nodes);
    bool is_so = strcmp(figure_text(json_array_get(rows, 0), .state), state) == 0;
    json_decref(rows);
    return is_so;
}

static void a_shard_is_degraded_before_the_balancer_knows(void **state)
{
    (void)state;
    json_t *nodes = sharded_cluster();
    assert_true(is_shown_as(nodes, "ok"));
    json_object_set_new(own_group(nodes, 3, 1), "voter", json_false());
    assert_true(is_shown_as(nodes, "degraded"));
    take_down(nodes, 3);
    assert_true(is_shown_as(nodes, "degraded"));
    json_decref(nodes);
}

static void a_zone_or_machine_must_not_hold_a_quorum(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    place(nodes, "abc", "xyz");
    assert_false(advises(nodes, "severity"));
    place(nodes, "aaa", "xxx");
    assert_false(advises(nodes, "severity"));
    place(nodes, "aab", "xxy");
    assert_true(advises(nodes, "the loss of zone a would leave no quorum in group g0"));
    assert_false(advises(nodes, "the loss of machine"));
    place(nodes, "   ", "yxx");
    assert_true(advises(nodes, "the loss of machine x") && advises(nodes, "member replace 3 4"));
    json_decref(nodes);
}

static void half_of_the_votes_are_too_many(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(4, "[1,2,3,4]");
    place(nodes, "abcc", "    ");
    assert_true(advises(nodes, "the loss of zone c"));
    json_decref(nodes);
}

static void replicas_and_groups_without_tolerance_do_not_count(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(4, "[1,2,3]");
    place(nodes, "aaab", "    ");
    assert_true(advises(nodes, "the loss of zone a"));
    tell(nodes, 4, "{\"replica\": true}");
    assert_false(advises(nodes, "the loss of"));
    add_group(nodes, 1, "[1]");
    place(nodes, "abcd", "    ");
    assert_false(advises(nodes, "the loss of"));
    json_decref(nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lowered_k_is_reported),
        cmocka_unit_test(missing_copies_are_reported),
        cmocka_unit_test(so_is_a_shard_that_is_degraded_for_no_other_reason),
        cmocka_unit_test(a_shard_is_degraded_before_the_balancer_knows),
        cmocka_unit_test(a_zone_or_machine_must_not_hold_a_quorum),
        cmocka_unit_test(half_of_the_votes_are_too_many),
        cmocka_unit_test(replicas_and_groups_without_tolerance_do_not_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
