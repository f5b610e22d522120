/* The hints about prefixes that cross shards, on made-up statuses. */
#include "tools/watch/findings_testing.h"

static void count_crossings(json_t *nodes, uint32_t id, const char *prefix, int last_minute)
{
    json_t *node = figure_find(nodes, .node, id);
    if (figure_at(node, .crossing_prefixes) == NULL)
        json_object_set_new(node, "crossing_prefixes", json_array());
    json_array_append_new(figure_at(node, .crossing_prefixes),
                          json_pack("{s:s, s:i, s:i}", "prefix", prefix, "uses", 1000000, "last_minute", last_minute));
}

static void the_last_minute_of_all_nodes_counts(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1, 2, 3]");
    count_crossings(nodes, 1, "jobs:", 0);
    count_crossings(nodes, 2, "jobs:", 40);
    assert_false(advises(nodes, "severity"));
    count_crossings(nodes, 3, "jobs:", 40);
    assert_true(advises(nodes, "crossed shards 80 times"));
    assert_true(advises(nodes, "lockstep shard together jobs: -a"));
    json_t *findings = findings_of(nodes);
    assert_int_equal(findings_count_faults(findings), 0);
    json_decref(findings);
    tell(nodes, 1, "{\"pending_prefixes\": [{\"prefix\": \"job\"}]}");
    assert_false(advises(nodes, "severity"));
    json_decref(nodes);
}

static void a_shorter_prefix_is_named_only_if_it_matters(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1, 2, 3]");
    count_crossings(nodes, 1, "app:bull:", 1000);
    count_crossings(nodes, 1, "app:", 2);
    assert_true(advises(nodes, "together app:bull: "));
    assert_false(advises(nodes, "together app: "));
    count_crossings(nodes, 2, "app:", 500);
    assert_false(advises(nodes, "app:bull:"));
    assert_true(advises(nodes, "together app: "));
    tell(nodes, 1, "{\"pending_prefixes\": [{\"prefix\": \"app:bull:\"}]}");
    assert_true(advises(nodes, "shard apart app:bull: "));
    assert_true(advises(nodes, "crossed shards 502 times"));
    json_decref(nodes);
}

static void a_prefix_is_one_word_and_no_option(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1, 2, 3]");
    count_crossings(nodes, 1, "my $jobs:", 100);
    count_crossings(nodes, 1, "-jobs:", 100);
    assert_true(advises(nodes, "shard together 'my $jobs:' -a"));
    assert_true(advises(nodes, " -- -jobs:\""));
    json_decref(nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_minute_of_all_nodes_counts),
        cmocka_unit_test(a_shorter_prefix_is_named_only_if_it_matters),
        cmocka_unit_test(a_prefix_is_one_word_and_no_option),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
