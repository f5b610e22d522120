/* The doctor advises no remedy that would do harm. */
#include "tools/watch/findings_testing.h"

static void longer_timeouts_shorten_none(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    for (uint32_t id = 1; id <= 3; id++)
        tell(nodes, id, "{\"settings\": {\"election_timeout_us\": 200000, \"request_timeout_us\": 20000000}}");
    tell(nodes, 3, "{\"settings\": {\"election_timeout_us\": 900000, \"request_timeout_us\": 2000000}}");
    json_t *peer = json_array_get(figure_list(json_array_get(nodes, 0), .peers), 0);
    json_object_set_new(peer, "last_heard_ms", json_integer(0));
    json_object_set_new(peer, "round_trips", json_pack("{s:i, s:i}", "count", 9, "usual_us", 60000));
    assert_true(advises(nodes, "--election-timeout 480ms --request-timeout 20000ms"));
    assert_true(advises(nodes, "--election-timeout 900ms --request-timeout 3600ms"));
    json_object_set_new(figure_at(peer, .round_trips), "usual_us", json_integer(3100000)); /* after an outage */
    assert_true(advises(nodes, "round trips take") && !advises(nodes, "--election-timeout"));
    json_decref(nodes);
}

static void a_node_keeps_data_that_the_others_cannot_give_back(void **state)
{
    (void)state;
    static const char *const troubles[] = {"{\"disk\": {\"waiting_us\": 2000000}}",
                                           "{\"scrub\": {\"groups_disputed\": 1}}"};
    for (size_t i = 0; i < 2; i++) {
        json_t *nodes = cluster_of(3, "[1,2,3]");
        tell(nodes, 3, troubles[i]);
        add_group(nodes, 1, "[1]");
        assert_true(advises(nodes, "fetch its data from the others"));
        add_group(nodes, 2, "[3]");
        assert_false(advises(nodes, "fetch its data from the others"));
        json_decref(nodes);
    }
}

static void no_command_has_an_unknown_directory_or_process(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    take_down(nodes, 2);
    take_down(nodes, 3);
    assert_true(advises(nodes, "no-quorum"));
    assert_false(advises(nodes, "''"));
    tell(nodes, 1, "{\"disk\": {\"path\": \"/data\"}}");
    assert_true(advises(nodes, "lockstep recover /data"));
    assert_true(advises(nodes, "kill $PID"));
    json_decref(nodes);
}

static void a_relative_directory_is_in_no_command(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    tell(nodes, 1, "{\"disk\": {\"directory\": \"data\", \"path\": \"/a/data\", \"in_memory\": true}}");
    assert_true(advises(nodes, "data of node 1 is /a/data,") && advises(nodes, "cp -a /a/data/. "));
    tell(nodes, 1, "{\"disk\": {\"path\": \"data\", \"in_memory\": true}}"); /* its working directory is gone */
    assert_true(advises(nodes, "data of node 1 is data,") && advises(nodes, "cp -a \\\"${DATA_DIRECTORY:?}\\\"/. "));
    assert_true(advises(nodes, "\"DATA_DIRECTORY\": "));
    take_down(nodes, 2);
    take_down(nodes, 3);
    assert_false(advises(nodes, "--former-nodes"));
    tell(nodes, 1, "{\"disk\": {\"path\": \"/data\"}}");
    assert_true(advises(nodes, "lockstep recover /data"));
    tell(nodes, 3, "{\"foreign\": {\"disk\": {\"path\": \"data\"}}}");
    assert_false(advises(nodes, "mv "));
    json_decref(nodes);
}

static void a_gateway_is_not_ended_by_stopping_the_service(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(4, "[1,2,3]");
    json_array_set_new(nodes, 3, json_pack("{s:i, s:b, s:s}", "node", 4, "gateway", true, "silent", "no reply"));
    tell(nodes, 1, "{\"settings\": {\"service_directory\": \"/etc/lockstep\"}}");
    FOR_EACH (node, nodes)
        json_object_set_new(figure_find(figure_list(node, .peers), .node, 4), "flapping", json_true());
    assert_true(advises(nodes, "lockstep gateway $OPTIONS"));
    assert_false(advises(nodes, "systemctl stop"));
    json_decref(nodes);
}

static void more_room_for_one_node_takes_none_from_another(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    tell(nodes, 1,
         "{\"shards\": [], \"info\": {\"maxmemory\": 104857600, \"used_memory_dataset\": 104857600,"
         "\"maxmemory_policy\": \"noeviction\"}}");
    tell(nodes, 2, "{\"shards\": [], \"info\": {\"used_memory_dataset\": 1048576000}}");
    assert_true(advises(nodes, "maxmemory 2000mb"));
    assert_false(advises(nodes, "maxmemory 200mb"));
    json_decref(nodes);
}

static void a_maxmemory_below_the_data_is_advised_with_its_price(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    tell(nodes, 1,
         "{\"settings\": {\"memory_limit_bytes\": 8e9}, \"info\": {\"maxmemory\": 9e9, \"used_memory_dataset\": 2e9}}");
    assert_true(advises(nodes, "To lower it on all nodes"));
    tell(nodes, 2, "{\"info\": {\"used_memory_dataset\": 3.5e9}}");
    assert_false(advises(nodes, "To lower it on all nodes"));
    assert_true(advises(nodes, "If keys may be evicted"));
    json_decref(nodes);
}

static void a_group_that_can_come_back_is_not_dropped(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(5, "[1,2,3]");
    add_group(nodes, 1, "[4,5]");
    add_group(nodes, 2, "[1,4,5]");
    take_down(nodes, 4);
    tell(nodes, 5, "{\"disk\": {\"full\": true}}");
    assert_true(advises(nodes, "GROUP.DROP g1 FORCE"));
    assert_false(advises(nodes, "GROUP.DROP g2"));
    json_decref(nodes);
}

static void members_that_cannot_reach_each_other_refill_nobody(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    tell(nodes, 3, "{\"scrub\": {\"groups_disputed\": 1}}");
    tell(nodes, 2, "{\"peers\": []}");
    assert_true(advises(nodes, "data-differs"));
    assert_false(advises(nodes, "fetch its data from the others"));
    json_decref(nodes);
}

static void a_stop_is_advised_with_the_groups_that_it_halts(void **state)
{
    (void)state;
    static const char *const troubles[] = {"{\"settings\": {\"record\": true}}",
                                           "{\"disk\": {\"path\": \"/data\", \"in_memory\": true}}"};
    for (size_t i = 0; i < 2; i++) {
        json_t *nodes = cluster_of(3, "[1,2,3]");
        tell(nodes, 3, troubles[i]);
        assert_false(advises(nodes, "cannot spare"));
        add_group(nodes, 1, "[2,3]");
        assert_true(advises(nodes, "Until node 3 is back, there are no writes in group g1,"));
        take_down(nodes, 1);
        assert_true(advises(nodes, "Until node 3 is back, there are no writes in groups g0 and g1,"));
        json_decref(nodes);
    }
}

static void a_rebuilt_node_leaves_its_mirror_behind(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    tell(nodes, 3, "{\"disk\": {\"path\": \"/data\", \"waiting_us\": 2000000}}");
    assert_false(advises(nodes, "--mirror"));
    tell(nodes, 3, "{\"mirror\": [{\"current\": true}, {\"current\": true}]}");
    assert_true(advises(nodes, "--id 3 --mirror '' &"));
    add_group(nodes, 1, "[3]");
    assert_true(advises(nodes, "cp -a /data/."));
    tell(nodes, 3, "{\"mirror\": [{\"current\": false}, {\"current\": true}]}");
    assert_false(advises(nodes, "cp -a"));
    json_decref(nodes);
}

static void a_side_that_is_too_full_is_not_replaced(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    tell(nodes, 3,
         "{\"mirror\": [{\"current\": true}, {\"reason\": \"it failed to write groups: the disk is full\"}]}");
    assert_true(advises(nodes, "Make room on the full"));
    assert_false(advises(nodes, "replace that disk") || advises(nodes, "mkdir"));
    tell(nodes, 3, "{\"mirror\": [{\"current\": true}, {\"reason\": \"it was emptied or replaced\"}]}");
    assert_true(advises(nodes, "replace that disk"));
    json_decref(nodes);
}

static void a_side_that_waits_for_scrubbing_is_not_replaced(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    tell(nodes, 3, "{\"mirror\": [{\"current\": true}, {\"reason\": \"kept until scrubbing has repaired that\"}]}");
    assert_true(advises(nodes, "leave both disks in place"));
    assert_false(advises(nodes, "replace that disk"));
    json_decref(nodes);
}

static void a_gateway_that_is_gone_can_be_expelled(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(4, "[1,2,3]");
    take_down(nodes, 4);
    assert_false(advises(nodes, "GROUP.EXPEL"));
    tell(nodes, 4, "{\"gateway\": true}");
    assert_true(advises(nodes, "GROUP.EXPEL"));
    json_decref(nodes);
}

static void a_dead_follower_is_replaced_if_a_group_needs_it(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(4, "[1,2,3]");
    add_group(nodes, 1, "[1,2,4]");
    take_down(nodes, 4);
    assert_true(advises(nodes, "member replace 4 5"));
    assert_false(advises(nodes, "member remove 4"));
    tell(nodes, 1, "{\"shards\": [{\"group\": 1}]}");
    assert_true(advises(nodes, "member remove 4"));
    json_decref(nodes);
}

static void a_replica_is_replaced_by_a_replica(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(4, "[1,2,3]");
    tell(nodes, 4, "{\"replica\": true, \"site\": \"east\", \"follows\": \"\"}");
    json_object_del(figure_find(figure_list(json_array_get(nodes, 0), .peers), .node, 4), "connected");
    json_object_del(figure_find(figure_list(json_array_get(nodes, 3), .peers), .node, 1), "connected");
    assert_false(advises(nodes, "member replace 4"));
    assert_true(advises(nodes, "--id 5 --replica yes --site east &") && advises(nodes, "member remove 4"));
    json_decref(nodes);
}

static void a_service_must_grow_with_a_sharded_cluster(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(4, "[1,2,3,4]");
    add_group(nodes, 1, "[2]");
    json_t *group = figure_find(figure_list(json_array_get(nodes, 1), .groups), .group, 1);
    tell(nodes, 1, "{\"shards\": []}");
    assert_false(advises(nodes, "member add")); /* an operator has chosen its members */
    json_object_set_new(group, "name", json_string("names"));
    json_object_set_new(group, "service", json_string("names"));
    assert_true(advises(nodes, "member add 1 3 --group names"));
    take_down(nodes, 3);
    json_object_set_new(group, "name", json_string("mqtt"));
    json_object_set_new(group, "service", json_string("broker"));
    assert_true(advises(nodes, "member add 1 4 --group mqtt"));
    json_object_set_new(group, "member_ids", json_pack("[iii]", 1, 2, 3));
    assert_false(advises(nodes, "member add"));
    json_decref(nodes);
}

static void tell_instance(json_t *nodes, uint32_t group, int instance)
{
    FOR_EACH (node, nodes)
        if (figure_find(figure_list(node, .groups), .group, group) != NULL)
            json_object_set_new(figure_find(figure_list(node, .groups), .group, group), "instance",
                                json_integer(instance));
}

static void an_own_group_that_the_cluster_has_outgrown_gets_a_hint(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    add_group(nodes, 1, "[1]");
    tell(nodes, 1, "{\"shards\": []}");
    json_object_set_new(json_array_get(figure_list(json_array_get(nodes, 0), .groups), 0), "applied", json_integer(1));
    tell_instance(nodes, 0, 1);
    assert_true(advises(nodes, "member add 2 3 --group g1"));
    json_t *findings = findings_of(nodes);
    assert_int_equal(findings_count_faults(findings), 0);
    json_decref(findings);
    tell(nodes, 1, "{\"shards\": [{\"group\": 1}]}"); /* the balancer sees to it */
    assert_false(advises(nodes, "member add"));
    tell(nodes, 1, "{\"shards\": []}");
    tell_instance(nodes, 1, 1); /* an operator has changed its members */
    assert_false(advises(nodes, "member add"));
    json_decref(nodes);
}

static void a_node_that_answers_is_taken_over(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    tell(nodes, 3, "{\"pid\": 77, \"settings\": {\"record\": true}}");
    assert_true(advises(nodes, "--take-over"));
    assert_false(advises(nodes, "kill 77"));
    json_decref(nodes);
}

static void only_the_change_in_question_is_cancelled(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(4, "[1,2,3]");
    add_group(nodes, 1, "[1]");
    add_group(nodes, 2, "[2]");
    take_down(nodes, 4);
    assert_true(advises(nodes, "member remove 4"));
    assert_false(advises(nodes, "member cancel"));
    json_object_set_new(figure_find(figure_list(json_array_get(nodes, 0), .groups), .group, 1), "planned_ids",
                        json_pack("[ii]", 1, 4));
    json_object_set_new(figure_find(figure_list(json_array_get(nodes, 1), .groups), .group, 2), "planned_ids",
                        json_pack("[ii]", 2, 3));
    assert_true(advises(nodes, "member cancel --group g1"));
    assert_false(advises(nodes, "member cancel -a"));
    json_decref(nodes);
}

static void an_unknown_directory_is_not_emptied(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    take_down(nodes, 3);
    tell(nodes, 3, "{\"foreign\": {\"pid\": 77}}");
    assert_true(advises(nodes, "two-clusters"));
    assert_false(advises(nodes, "mv "));
    tell(nodes, 3, "{\"foreign\": {\"pid\": 77, \"disk\": {\"path\": \"/data\"}}}");
    assert_true(advises(nodes, "mv /data/* "));
    json_decref(nodes);
}

static void a_recovered_node_leaves_its_mirror_behind(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    take_down(nodes, 2);
    take_down(nodes, 3);
    tell(nodes, 1, "{\"disk\": {\"path\": \"/data\"}}");
    assert_false(advises(nodes, "--mirror"));
    tell(nodes, 1, "{\"mirror\": [{\"current\": true}, {\"current\": true}]}");
    assert_true(advises(nodes, "--protocol raft --mirror '' &"));
    json_decref(nodes);
}

static void both_sides_of_a_foreign_mirror_are_emptied(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    take_down(nodes, 3);
    tell(nodes, 3,
         "{\"foreign\": {\"disk\": {\"path\": \"/data\"}, \"mirror\": [{\"path\": \"/data\"}, {\"path\": \"/b\"}]}}");
    assert_true(advises(nodes, "mv /data/* "));
    assert_true(advises(nodes, "mv /b/* "));
    json_decref(nodes);
}

static void a_recovery_names_the_running_nodes_that_it_leaves_out(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(5, "[1,2,3,4,5]");
    for (uint32_t id = 3; id <= 5; id++)
        take_down(nodes, id);
    tell(nodes, 1, "{\"disk\": {\"path\": \"/data\"}}");
    tell(nodes, 2, "{\"disk\": {\"path\": \"/data\"}}");
    assert_false(advises(nodes, "leave out"));
    json_array_set_new(nodes, 1, json_pack("{s:i, s:s}", "node", 2, "silent", "no reply"));
    assert_true(advises(nodes, "lockstep recover /data --former-nodes"));
    assert_true(advises(nodes, "The commands leave out node 2,"));
    json_decref(nodes);
}

static void the_commands_for_a_large_cluster_are_whole(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(24, "[1,2,3]");
    FOR_EACH (node, nodes) {
        tell(nodes, figure_id(node, .node),
             "{\"disk\": {\"path\": \"/var/lib/a-long-name-of-a-volume/lockstep/data\"}}");
        json_object_set_new(node, "address", json_string("lockstep-0.lockstep.production.svc.cluster.local:6379"));
    }
    take_down(nodes, 3);
    reach_of_process()->user = "admin";
    bool logs_in = advises(nodes, ":6379 --user admin | grep");
    reach_of_process()->user = NULL;
    assert_true(logs_in);
    assert_true(advises(nodes, ":6379 --id 3 &"));
    take_down(nodes, 2);
    assert_true(advises(nodes, "/data/survivor-* --former-nodes"));
    json_decref(nodes);
}

static void redis_cli_gets_the_password_that_doctor_used(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    tell(nodes, 1, "{\"writes_paused_ms\": 1000}");
    setenv("REDISCLI_AUTH", "secret", 1);
    setenv("LOCKSTEP_REQUIREPASS", "secret", 1);
    assert_true(advises(nodes, "\"redis-cli -h"));
    unsetenv("REDISCLI_AUTH");
    assert_true(advises(nodes, "REDISCLI_AUTH=$LOCKSTEP_REQUIREPASS redis-cli -h"));
    assert_false(advises(nodes, "secret"));
    unsetenv("LOCKSTEP_REQUIREPASS");
    assert_true(advises(nodes, "\"redis-cli -h"));
    json_decref(nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(longer_timeouts_shorten_none),
        cmocka_unit_test(a_node_keeps_data_that_the_others_cannot_give_back),
        cmocka_unit_test(no_command_has_an_unknown_directory_or_process),
        cmocka_unit_test(a_relative_directory_is_in_no_command),
        cmocka_unit_test(a_gateway_is_not_ended_by_stopping_the_service),
        cmocka_unit_test(more_room_for_one_node_takes_none_from_another),
        cmocka_unit_test(a_maxmemory_below_the_data_is_advised_with_its_price),
        cmocka_unit_test(a_group_that_can_come_back_is_not_dropped),
        cmocka_unit_test(members_that_cannot_reach_each_other_refill_nobody),
        cmocka_unit_test(a_stop_is_advised_with_the_groups_that_it_halts),
        cmocka_unit_test(a_rebuilt_node_leaves_its_mirror_behind),
        cmocka_unit_test(a_side_that_is_too_full_is_not_replaced),
        cmocka_unit_test(a_side_that_waits_for_scrubbing_is_not_replaced),
        cmocka_unit_test(a_gateway_that_is_gone_can_be_expelled),
        cmocka_unit_test(a_dead_follower_is_replaced_if_a_group_needs_it),
        cmocka_unit_test(a_replica_is_replaced_by_a_replica),
        cmocka_unit_test(a_service_must_grow_with_a_sharded_cluster),
        cmocka_unit_test(an_own_group_that_the_cluster_has_outgrown_gets_a_hint),
        cmocka_unit_test(a_node_that_answers_is_taken_over),
        cmocka_unit_test(only_the_change_in_question_is_cancelled),
        cmocka_unit_test(an_unknown_directory_is_not_emptied),
        cmocka_unit_test(a_recovered_node_leaves_its_mirror_behind),
        cmocka_unit_test(both_sides_of_a_foreign_mirror_are_emptied),
        cmocka_unit_test(a_recovery_names_the_running_nodes_that_it_leaves_out),
        cmocka_unit_test(the_commands_for_a_large_cluster_are_whole),
        cmocka_unit_test(redis_cli_gets_the_password_that_doctor_used),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
