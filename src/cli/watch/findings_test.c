/* What is found, advised and shown in states that real nodes pass too quickly for a test, or reach too slowly. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/watch/can_stop.c"
#include "cli/watch/figures.c"
#include "cli/watch/findings.c"
#include "cli/watch/findings_disks.c"
#include "cli/watch/findings_groups.c"
#include "cli/watch/findings_members.c"
#include "cli/watch/findings_network.c"
#include "cli/watch/findings_scrub.c"
#include "cli/watch/findings_settings.c"
#include "cli/watch/findings_transactions.c"
#include "cli/watch/quorums.c"
#include "cli/watch/remedies.c"
#include "cli/watch/shard_rows.c"
#include "cli/watch/survey.c"
#include "cli/watch/tally.c"
#include "cli/words.c"

static json_t *group_of(int number, bool member, int leader)
{
    return json_pack("{s:i, s:s, s:s, s:i, s:i, s:[i], s:b, s:b, s:b, s:i}", "group", number, "name", "some",
                     "protocol", "raft", "k", 0, "members", 1, "member_ids", 1, "ordered", true, "member", member,
                     "voter", member, "leader", leader);
}

static bool finds(const json_t *node, const char *name)
{
    json_t *nodes = json_pack("[O]", node), *findings = findings_of(nodes);
    bool found = false;
    FOR_EACH (finding, findings)
        found |= strcmp(figure_text(finding, "name"), name) == 0;
    json_decref(findings);
    json_decref(nodes);
    return found;
}

static void a_shard_may_change_its_leader_unless_reads_fail(void **state)
{
    (void)state;
    json_t *shard = group_of(1, true, 0);
    json_t *node = json_pack("{s:i, s:b, s:[oo]}", "node", 1, "reads_tried", true, "groups", group_of(0, true, 1),
                             shard);
    assert_true(finds(node, "no-leader"));
    json_object_set_new(node, "shards", json_array());
    assert_false(finds(node, "no-leader"));
    json_object_set_new(shard, "read_failure", json_string("no reply within 1 s"));
    assert_true(finds(node, "no-leader"));
    json_decref(node);
}

static void a_node_of_a_sharded_cluster_needs_no_vote(void **state)
{
    (void)state;
    json_t *node = json_pack("{s:i, s:[o]}", "node", 2, "groups", group_of(0, false, 1));
    assert_true(finds(node, "learner"));
    json_object_set_new(node, "shards", json_array());
    assert_false(finds(node, "learner"));
    json_decref(node);
}

static void a_gateway_cannot_judge_its_own_clock(void **state)
{
    (void)state;
    json_t *node = json_pack("{s:i, s:f}", "node", 101, "clock_error_ms", 1798572696500.0);
    assert_true(finds(node, "wrong-clock"));
    json_object_set_new(node, "gateway", json_true());
    assert_false(finds(node, "wrong-clock"));
    json_decref(node);
}

static void slow_round_trips_of_a_closed_connection_are_forgotten(void **state)
{
    (void)state;
    json_t *node = json_pack("{s:{s:i}}", "settings", "election_timeout_us", 200000);
    json_t *trips = json_pack("{s:i, s:i, s:i}", "count", 9, "usual_us", 82000, "age_ms", 900);
    json_t *peer = json_pack("{s:b, s:i, s:o}", "connected", true, "last_heard_ms", 0, "round_trips", trips);
    assert_string_equal(link_fault(node, peer).text, "round trips take 82 ms");
    json_object_set_new(trips, "age_ms", json_integer(60000));
    assert_string_equal(link_fault(node, peer).text, "");
    json_decref(peer);
    json_decref(node);
}

static void a_short_table_has_the_changing_and_the_busiest_shards(void **state)
{
    (void)state;
    json_t *rows = json_array();
    for (int i = 0; i < 10; i++)
        json_array_append_new(rows, json_pack("{s:o, s:s, s:i}", "name", json_sprintf("shard-%d", i), "state",
                                              i == 8 ? "moving" : "ok", "ops", i == 5 ? 100 : 1));
    char *text;
    size_t size;
    FILE *out = open_memstream(&text, &size);
    shard_rows_print(out, rows, 2);
    fclose(out);
    assert_true(strstr(text, "shard-8") != NULL && strstr(text, "shard-5") != NULL &&
                strstr(text, "and 8 more") != NULL);
    free(text);
    json_decref(rows);
}

/* ---- remedies that would do harm ---- */

static void add_group(json_t *nodes, int number, const char *members)
{
    json_t *ids = json_loads(members, 0, NULL);
    FOR_EACH (id, ids) {
        json_t *group = group_of(number, true, 1);
        json_object_set(group, "member_ids", ids);
        json_object_set_new(group, "name", json_sprintf("g%d", number));
        json_array_append_new(figure_at(figure_find(nodes, "node", id_in(id)), "groups"), group);
    }
    json_decref(ids);
}

/* Sound nodes that are all connected. Like those of an older release, they tell neither directory nor process. */
static json_t *cluster_of(int count, const char *members)
{
    json_t *nodes = json_array();
    for (int id = 1; id <= count; id++) {
        json_t *peers = json_array();
        for (int other = 1; other <= count; other++)
            if (other != id)
                json_array_append_new(peers, json_pack("{s:i, s:b}", "node", other, "connected", true));
        json_array_append_new(
            nodes, json_pack("{s:i, s:s, s:o, s:[]}", "node", id, "address", "host:1", "peers", peers, "groups"));
    }
    add_group(nodes, 0, members);
    FOR_EACH (node, nodes)
        json_object_set_new(json_array_get(figure_at(node, "groups"), 0), "k", json_integer(1));
    return nodes;
}

static void tell(json_t *nodes, uint32_t id, const char *figures)
{
    assert_int_equal(json_object_update_new(figure_find(nodes, "node", id), json_loads(figures, 0, NULL)), 0);
}

static void take_down(json_t *nodes, uint32_t id)
{
    json_array_set_new(nodes, id - 1, json_pack("{s:i, s:s}", "node", (int)id, "silent", "refused"));
    FOR_EACH (node, nodes)
        json_object_del(figure_find(figure_at(node, "peers"), "node", id), "connected");
}

static bool advises(const json_t *nodes, const char *words)
{
    json_t *findings = findings_of(nodes);
    char *text = json_dumps(findings, 0);
    bool found = strstr(text, words) != NULL;
    free(text);
    json_decref(findings);
    return found;
}

static void assert_shard(const json_t *nodes, const char *state, uint32_t leader)
{
    json_t *rows = shard_rows_of(nodes);
    assert_string_equal(figure_text(json_array_get(rows, 0), "state"), state);
    assert_int_equal(figure_id(json_array_get(rows, 0), "leader"), leader);
    json_decref(rows);
}

static void a_shard_has_no_leader_that_only_a_bystander_remembers(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(4, "[1,2,3,4]");
    add_group(nodes, 1, "[1,2,3]");
    tell(nodes, 4,
         "{\"shards\":[{\"group\":1,\"state\":\"ok\",\"leader\":1,\"members\":[1,2,3]}],"
         "\"balancer\":{\"nodes\":[{\"node\":1,\"state\":\"up\"}]}}");
    json_object_set_new(json_array_get(figure_at(json_array_get(nodes, 3), "groups"), 0), "applied", json_integer(1));
    assert_shard(nodes, "ok", 1);
    take_down(nodes, 1);
    take_down(nodes, 2);
    json_t *last = json_array_get(figure_at(json_array_get(nodes, 2), "groups"), 1);
    json_object_set_new(last, "leader", json_integer(3));
    assert_shard(nodes, "ok", 3);
    json_object_set_new(last, "leader", json_integer(0));
    assert_shard(nodes, "leaderless", 0);
    take_down(nodes, 3);
    assert_shard(nodes, "leaderless", 0);
    json_t *balancer = shard_balancer_of(nodes);
    assert_string_equal(figure_text(json_array_get(figure_at(balancer, "nodes"), 0), "state"), "no answer");
    json_decref(balancer);
    json_decref(nodes);
}

static void longer_timeouts_shorten_none(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    for (uint32_t id = 1; id <= 3; id++)
        tell(nodes, id, "{\"settings\": {\"election_timeout_us\": 200000, \"request_timeout_us\": 20000000}}");
    tell(nodes, 3, "{\"settings\": {\"election_timeout_us\": 900000, \"request_timeout_us\": 2000000}}");
    json_t *peer = json_array_get(figure_at(json_array_get(nodes, 0), "peers"), 0);
    json_object_set_new(peer, "last_heard_ms", json_integer(0));
    json_object_set_new(peer, "round_trips", json_pack("{s:i, s:i}", "count", 9, "usual_us", 60000));
    assert_true(advises(nodes, "--election-timeout 480ms --request-timeout 20000ms"));
    assert_true(advises(nodes, "--election-timeout 900ms --request-timeout 3600ms"));
    json_object_set_new(figure_at(peer, "round_trips"), "usual_us", json_integer(3100000)); /* after an outage */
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
    tell(nodes, 1, "{\"disk\": {\"directory\": \"data\", \"in_memory\": true}}"); /* an older release */
    assert_true(advises(nodes, "data of node 1 is data,") && advises(nodes, "cp -a \\\"${DATA_DIRECTORY:?}\\\"/. "));
    assert_true(advises(nodes, "\"DATA_DIRECTORY\": "));
    take_down(nodes, 2);
    take_down(nodes, 3);
    assert_false(advises(nodes, "--former-nodes"));
    tell(nodes, 1, "{\"disk\": {\"directory\": \"/data\"}}");
    assert_true(advises(nodes, "lockstep recover /data"));
    tell(nodes, 3, "{\"foreign\": {\"disk\": {\"directory\": \"data\"}}}");
    assert_false(advises(nodes, "mv "));
    json_decref(nodes);
}

static void a_gateway_must_know_shards_once_there_are_some(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(4, "[1,2,3]");
    tell(nodes, 4, "{\"gateway\":true,\"level_newest\":6}");
    assert_false(advises(nodes, "old-gateway"));
    tell(nodes, 1, "{\"shards\":[]}");
    assert_true(advises(nodes, "gateway 4 runs a release without shards"));
    tell(nodes, 4, "{\"level_newest\":10}");
    assert_false(advises(nodes, "old-gateway"));
    take_down(nodes, 4);
    tell(nodes, 4, "{\"gateway\":true}");
    assert_false(advises(nodes, "old-gateway"));
    json_decref(nodes);
}

static void a_gateway_is_not_ended_by_stopping_the_service(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(4, "[1,2,3]");
    json_array_set_new(nodes, 3, json_pack("{s:i, s:b, s:s}", "node", 4, "gateway", true, "silent", "no reply"));
    tell(nodes, 1, "{\"settings\": {\"service_directory\": \"/etc/lockstep\"}}");
    FOR_EACH (node, nodes)
        json_object_set_new(figure_find(figure_at(node, "peers"), "node", 4), "flapping", json_true());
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
    tell(nodes, 1, "{\"info\": {\"maxmemory\": 9e9, \"total_system_memory\": 8e9, \"used_memory_dataset\": 2e9}}");
    assert_true(advises(nodes, "To lower it on all nodes"));
    tell(nodes, 2, "{\"info\": {\"used_memory_dataset\": 3.5e9}}");
    assert_false(advises(nodes, "To lower it on all nodes"));
    assert_true(advises(nodes, "If keys may be evicted"));
    json_decref(nodes);
}

static void the_maxmemory_of_a_start_limits_the_names(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    json_t *group = json_array_get(figure_at(figure_find(nodes, "node", 3), "groups"), 0);
    tell(nodes, 3, "{\"settings\": {\"maxmemory\": 4096}}");
    assert_false(advises(nodes, "memory-"));
    json_object_update_new(group, json_pack("{sssi}", "service", "names", "bytes", 100));
    assert_true(advises(nodes, "memory-nearly-full") && advises(nodes, "node 3 was started with"));
    tell(nodes, 3, "{\"settings\": {\"maxmemory\": 1e7}}");
    assert_false(advises(nodes, "memory-"));
    json_object_set_new(group, "bytes", json_integer(9900000));
    assert_true(advises(nodes, "memory-full"));
    json_object_set_new(group, "member", json_false());
    assert_false(advises(nodes, "memory-"));
    json_decref(nodes);
}

static void a_node_that_is_down_still_limits_its_group(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]"), *group = NULL;
    take_down(nodes, 3);
    for (uint32_t id = 2; id >= 1; id--) {
        assert_false(advises(nodes, "memory-"));
        group = json_array_get(figure_at(figure_find(nodes, "node", id), "groups"), 0);
        json_object_update_new(group, json_pack("{sisisi}", "bytes", 990, "bytes_max", 1000, "own_bytes_max", 4000));
    }
    assert_true(advises(nodes, "memory-full") && advises(nodes, "node 3 still limits group g0"));
    json_object_set_new(group, "own_bytes_max", json_integer(1000));
    assert_false(advises(nodes, "memory-"));
    tell(nodes, 2, "{\"memory_full\": true}");
    assert_false(advises(nodes, "also limits"));
    tell(nodes, 1, "{\"memory_full\": true}");
    assert_true(advises(nodes, "it also limits group g0"));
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
    assert_true(advises(nodes, "GROUP.DROP g1"));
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
    json_object_del(figure_find(figure_at(json_array_get(nodes, 0), "peers"), "node", 4), "connected");
    json_object_del(figure_find(figure_at(json_array_get(nodes, 3), "peers"), "node", 1), "connected");
    assert_false(advises(nodes, "member replace 4"));
    assert_true(advises(nodes, "--id 5 --replica yes --site east &") && advises(nodes, "member remove 4"));
    json_decref(nodes);
}

static void a_service_must_grow_with_a_sharded_cluster(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(4, "[1,2,3,4]");
    add_group(nodes, 1, "[2]");
    json_t *group = figure_find(figure_at(json_array_get(nodes, 1), "groups"), "group", 1);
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

static void only_a_node_that_can_hand_over_is_taken_over(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    tell(nodes, 3, "{\"pid\": 77, \"settings\": {\"record\": true}}");
    assert_false(advises(nodes, "--take-over"));
    assert_true(advises(nodes, "kill 77 && "));
    assert_true(advises(nodes, "First install this release on node 3"));
    tell(nodes, 3, "{\"disk\": {}, \"settings\": {\"record\": true, \"memory_limit_bytes\": 1e9}}");
    assert_true(advises(nodes, "--take-over"));
    assert_false(advises(nodes, "kill 77"));
    assert_false(advises(nodes, "First install"));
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
    json_object_set_new(figure_find(figure_at(json_array_get(nodes, 0), "groups"), "group", 1), "planned_ids",
                        json_pack("[ii]", 1, 4));
    json_object_set_new(figure_find(figure_at(json_array_get(nodes, 1), "groups"), "group", 2), "planned_ids",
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
        tell(nodes, figure_id(node, "node"),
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

/* ---- may a node be stopped? ---- */

static void tell_group(json_t *nodes, uint32_t id, uint32_t number, const char *figures)
{
    json_t *group = figure_find(figure_at(figure_find(nodes, "node", id), "groups"), "group", number);
    assert_int_equal(json_object_update_new(group, json_loads(figures, 0, NULL)), 0);
}

#define can_stop(nodes, id) allows_stop(nodes, id, false)
static bool allows_stop(const json_t *nodes, uint32_t id, bool wary)
{
    json_t *groups = groups_of(nodes), *reasons = judge(&(struct question){nodes, groups, id, wary});
    bool can = json_array_size(reasons) == 0;
    json_decref(reasons);
    json_decref(groups);
    return can;
}

/* It keeps its seat for ten election timeouts, in case it still has clients. */
static void a_removed_node_may_be_down(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(4, "[1,2,3]");
    take_down(nodes, 4);
    assert_true(advises(nodes, "node 4 is down"));
    tell_group(nodes, 1, 0, "{\"leaving_ids\": [4]}");
    assert_false(advises(nodes, "severity"));
    add_group(nodes, 1, "[1,2,4]");
    assert_true(advises(nodes, "node 4 is down"));
    json_decref(nodes);
}

static void hearsay_does_not_keep_a_dead_node_connected(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(5, "[1,2,3]");
    take_down(nodes, 4);
    take_down(nodes, 5);
    json_t *peers = figure_at(json_array_get(nodes, 0), "peers");
    json_object_update_new(figure_find(peers, "node", 5), json_pack("{s:b, s:b}", "connected", true, "dormant", true));
    json_object_set_new(figure_find(peers, "node", 4), "connected", json_true());
    assert_true(advises(nodes, "node 5 is connected to the others")); /* it may be to node 4 */
    take_down(nodes, 4);
    assert_true(advises(nodes, "node 5 is down"));
    json_decref(nodes);
}

/* The first release tells no "instance", and tries no reads. */
static void a_member_of_the_first_release_must_catch_up_too(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    tell_group(nodes, 1, 0, "{\"commit\": 5, \"applied\": 5}");
    tell_group(nodes, 2, 0, "{\"commit\": 900, \"applied\": 900}");
    tell_group(nodes, 3, 0, "{\"commit\": 900, \"applied\": 900}");
    assert_false(can_stop(nodes, 2));
    tell_group(nodes, 2, 0, "{\"instance\": 0}");
    tell_group(nodes, 3, 0, "{\"instance\": 0}");
    assert_false(can_stop(nodes, 2));
    assert_true(can_stop(nodes, 1));
    tell_group(nodes, 1, 0, "{\"commit\": 900, \"applied\": 900}");
    assert_true(can_stop(nodes, 2));
    json_decref(nodes);
}

/* Nothing is planned any more once the old members have stopped, but the new ones still need the end of their log. */
static void a_former_member_stays_until_its_successors_have_begun(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    add_group(nodes, 1, "[1,2]");
    for (uint32_t id = 1; id <= 2; id++)
        tell_group(nodes, id, 1, "{\"instance\": 1, \"member_ids\": [2], \"role\": \"learner\", \"voter\": false}");
    assert_false(can_stop(nodes, 1));
    assert_true(can_stop(nodes, 3));
    tell_group(nodes, 2, 1, "{\"role\": \"leader\", \"voter\": true}");
    assert_true(can_stop(nodes, 1));
    take_down(nodes, 2);
    tell_group(nodes, 1, 0, "{\"member_ids\": [3]}");
    assert_true(can_stop(nodes, 1)); /* a copy of a group that is down anyway */
    json_decref(nodes);
}

static void wrong_keys_are_named_as_the_cause(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    tell_group(nodes, 3, 0, "{\"read_failure\": \"no reply within 1 s\"}");
    assert_true(advises(nodes, "a read through node 3 fails"));
    tell(nodes, 1, "{\"unproven_ids\": [3]}");
    assert_true(advises(nodes, "the keys of node 1") && advises(nodes, "the keys of node 3"));
    tell(nodes, 2, "{\"unproven_ids\": [3]}");
    tell(nodes, 3, "{\"unproven_ids\": [1, 2]}");
    assert_true(advises(nodes, "messages between node 3 and"));
    assert_false(advises(nodes, "the keys of node 1") || advises(nodes, "a read through node 3 fails"));
    json_decref(nodes);
}

static void an_agreed_time_that_stays_ahead_is_reported(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    tell_group(nodes, 2, 0, "{\"time_ahead_ms\": 9000}");
    assert_false(advises(nodes, "agreed time"));
    tell_group(nodes, 2, 0, "{\"time_ahead_ms\": 3600000}");
    assert_true(advises(nodes, "the agreed time of group g0 is 3600 s ahead"));
    tell(nodes, 2, "{\"clock_error_ms\": -3600000}");
    assert_false(advises(nodes, "agreed time"));
    json_decref(nodes);
}

static void no_node_is_replaced_for_the_link_of_a_gateway(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(4, "[1,2,3]");
    json_object_del(figure_find(figure_at(json_array_get(nodes, 3), "peers"), "node", 2), "connected");
    assert_true(advises(nodes, "If the network of node 2") && advises(nodes, "If the network of node 4"));
    tell(nodes, 4, "{\"gateway\": true}");
    assert_true(advises(nodes, "between nodes 4 and 2"));
    assert_false(advises(nodes, "If the network of node 2"));
    json_decref(nodes);
}

static void a_node_that_refuses_connections_is_not_started_again(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    take_down(nodes, 3);
    json_t *peer = figure_find(figure_at(json_array_get(nodes, 0), "peers"), "node", 3);
    json_object_set_new(peer, "trouble", json_string("cannot connect to node 3: Connection refused"));
    assert_true(advises(nodes, "Start it again"));
    json_object_set_new(peer, "trouble", json_string("refused the connection with node 3: it takes TLS only"));
    assert_true(advises(nodes, "it takes TLS only"));
    assert_false(advises(nodes, "Start it again"));
    tell(nodes, 3, "{\"address\": \"host:1\"}");
    assert_true(advises(nodes, "Start it again"));
    tell(nodes, 3, "{\"silent\": \"no TLS with host:1: it refuses this side (sslv3 alert bad certificate)\"}");
    assert_false(advises(nodes, "Start it again"));
    json_decref(nodes);
}

static void a_refilled_member_has_no_vote_in_this_view(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    tell_group(nodes, 3, 0, "{\"role\": \"changing view\"}");
    assert_true(can_stop(nodes, 2) && !allows_stop(nodes, 2, true) && allows_stop(nodes, 1, true));
    tell_group(nodes, 3, 0, "{\"role\": \"refilled\"}");
    assert_true(advises(nodes, "leader transfer --group g0"));
    assert_false(can_stop(nodes, 2));
    assert_true(can_stop(nodes, 1) && can_stop(nodes, 3));
    assert_false(finds(figure_find(nodes, "node", 3), "no-vote")); /* it is ready */
    take_down(nodes, 2);
    assert_false(advises(nodes, "no-quorum"));
    json_decref(nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_shard_may_change_its_leader_unless_reads_fail),
        cmocka_unit_test(a_node_of_a_sharded_cluster_needs_no_vote),
        cmocka_unit_test(a_gateway_cannot_judge_its_own_clock),
        cmocka_unit_test(slow_round_trips_of_a_closed_connection_are_forgotten),
        cmocka_unit_test(a_short_table_has_the_changing_and_the_busiest_shards),
        cmocka_unit_test(a_shard_has_no_leader_that_only_a_bystander_remembers),
        cmocka_unit_test(longer_timeouts_shorten_none),
        cmocka_unit_test(a_node_keeps_data_that_the_others_cannot_give_back),
        cmocka_unit_test(no_command_has_an_unknown_directory_or_process),
        cmocka_unit_test(a_relative_directory_is_in_no_command),
        cmocka_unit_test(a_gateway_must_know_shards_once_there_are_some),
        cmocka_unit_test(a_gateway_is_not_ended_by_stopping_the_service),
        cmocka_unit_test(more_room_for_one_node_takes_none_from_another),
        cmocka_unit_test(a_maxmemory_below_the_data_is_advised_with_its_price),
        cmocka_unit_test(the_maxmemory_of_a_start_limits_the_names),
        cmocka_unit_test(a_node_that_is_down_still_limits_its_group),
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
        cmocka_unit_test(only_a_node_that_can_hand_over_is_taken_over),
        cmocka_unit_test(only_the_change_in_question_is_cancelled),
        cmocka_unit_test(an_unknown_directory_is_not_emptied),
        cmocka_unit_test(a_recovered_node_leaves_its_mirror_behind),
        cmocka_unit_test(both_sides_of_a_foreign_mirror_are_emptied),
        cmocka_unit_test(a_recovery_names_the_running_nodes_that_it_leaves_out),
        cmocka_unit_test(the_commands_for_a_large_cluster_are_whole),
        cmocka_unit_test(redis_cli_gets_the_password_that_doctor_used),
        cmocka_unit_test(a_removed_node_may_be_down),
        cmocka_unit_test(hearsay_does_not_keep_a_dead_node_connected),
        cmocka_unit_test(a_member_of_the_first_release_must_catch_up_too),
        cmocka_unit_test(a_former_member_stays_until_its_successors_have_begun),
        cmocka_unit_test(wrong_keys_are_named_as_the_cause),
        cmocka_unit_test(an_agreed_time_that_stays_ahead_is_reported),
        cmocka_unit_test(no_node_is_replaced_for_the_link_of_a_gateway),
        cmocka_unit_test(a_node_that_refuses_connections_is_not_started_again),
        cmocka_unit_test(a_refilled_member_has_no_vote_in_this_view),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
