/* What is found and shown in states that real nodes pass too quickly for a test, or reach too slowly. */
#include "tools/watch/findings_testing.h"

static bool finds(const json_t *node, const char *name)
{
    json_t *nodes = json_pack("[O]", node), *findings = findings_of(nodes);
    bool found = false;
    FOR_EACH (finding, findings)
        found |= strcmp(figure_text(finding, .name), name) == 0;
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

static void assert_shard(const json_t *nodes, const char *state, uint32_t leader)
{
    json_t *rows = shard_rows_of(nodes);
    assert_string_equal(figure_text(json_array_get(rows, 0), .state), state);
    assert_int_equal(figure_id(json_array_get(rows, 0), .leader), leader);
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
    json_object_set_new(json_array_get(figure_list(json_array_get(nodes, 3), .groups), 0), "applied", json_integer(1));
    assert_shard(nodes, "ok", 1);
    take_down(nodes, 1);
    take_down(nodes, 2);
    json_t *last = json_array_get(figure_list(json_array_get(nodes, 2), .groups), 1);
    json_object_set_new(last, "leader", json_integer(3));
    assert_shard(nodes, "degraded", 3);
    json_object_set_new(last, "leader", json_integer(0));
    assert_shard(nodes, "leaderless", 0);
    take_down(nodes, 3);
    assert_shard(nodes, "leaderless", 0);
    json_t *balancer = shard_balancer_of(nodes);
    assert_string_equal(figure_text(json_array_get(figure_list(balancer, .nodes), 0), .state), "no answer");
    json_decref(balancer);
    json_decref(nodes);
}

static void the_maxmemory_of_a_start_limits_the_names(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    json_t *group = json_array_get(figure_list(figure_find(nodes, .node, 3), .groups), 0);
    json_object_update_new(group, json_pack("{sisisi}", "maxmemory", 4096, "limit_bytes", 100000000, "bytes", 100));
    assert_false(advises(nodes, "memory-"));
    json_object_set_new(group, "service", json_string("names"));
    assert_true(advises(nodes, "memory-nearly-full") && advises(nodes, "the --maxmemory of the start"));
    json_object_set_new(group, "maxmemory", json_integer(10000000));
    assert_false(advises(nodes, "memory-"));
    json_object_set_new(group, "bytes", json_integer(9900000));
    assert_true(advises(nodes, "memory-full"));
    json_object_set_new(group, "member", json_false());
    assert_false(advises(nodes, "memory-"));
    json_decref(nodes);
}

static void tell_group(json_t *nodes, uint32_t id, uint32_t number, const char *figures)
{
    json_t *group = figure_find(figure_list(figure_find(nodes, .node, id), .groups), .group, number);
    assert_int_equal(json_object_update_new(group, json_loads(figures, 0, NULL)), 0);
}

static void a_full_service_is_named_with_what_fills_it(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    add_group(nodes, 1, "[1,2,3]");
    tell(nodes, 2,
         "{\"service_bytes\": 9e7, \"key_bytes_max\": 1e7,"
         "\"info\": {\"maxmemory\": 0, \"used_memory_dataset\": 9e7}, \"settings\": {\"memory_limit_bytes\": 1.8e8}}");
    tell_group(nodes, 2, 1, "{\"service\": \"names\", \"bytes\": 9e7, \"limit_bytes\": 9e7, \"history_bytes\": 4e7}");
    assert_false(advises(nodes, "memory-"));
    tell_group(nodes, 2, 1, "{\"refuses_writes\": true}");
    assert_true(advises(nodes, "memory-full") && advises(nodes, "name service") && advises(nodes, "etcdctl del"));
    tell_group(nodes, 2, 1,
               "{\"service\": \"broker\", \"history_bytes\": 0, "
               "\"large_queues\": [{\"client\": \"old\", \"away\": true, \"messages\": 8, \"bytes\": 7e7}],"
               "\"contents\": [{\"name\": \"queued messages\", \"count\": 9, \"bytes\": 8e7},"
               "{\"name\": \"retained messages\", \"count\": 1, \"bytes\": 1e7}]}");
    assert_true(advises(nodes, "MQTT broker") && advises(nodes, "queued messages: 9") && advises(nodes, "old (away"));
    assert_false(advises(nodes, "allkeys-lru") || advises(nodes, "Remove retained"));
    tell_group(nodes, 2, 1, "{\"refuses_writes\": false, \"limit_bytes\": 9e8}");
    assert_false(advises(nodes, "mqtt-backlog"));
    tell_group(nodes, 2, 1, "{\"limit_bytes\": 7e8}");
    assert_true(advises(nodes, "mqtt-backlog") && advises(nodes, "old (away") && !advises(nodes, "memory-"));
    tell_group(nodes, 2, 1, "{\"refuses_writes\": true}");
    tell_group(nodes, 2, 1, "{\"contents\": [{\"name\": \"retained messages\", \"count\": 1, \"bytes\": 9e7}]}");
    assert_true(advises(nodes, "Remove retained"));
    json_decref(nodes);
}

static void no_group_refuses_writes_unnoticed(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    for (uint32_t id = 1; id <= 3; id++) {
        tell(nodes, id, "{\"key_bytes_max\": 1e8, \"info\": {\"maxmemory\": 0, \"used_memory_dataset\": 1e7}}");
        tell_group(nodes, id, 0, "{\"bytes\": 1e7, \"bytes_max\": 2e7, \"own_bytes_max\": 1e8}");
    }
    tell_group(nodes, 3, 0, "{\"own_bytes_max\": 2e7}");
    assert_false(advises(nodes, "memory-"));
    tell_group(nodes, 1, 0, "{\"refuses_writes\": true}");
    assert_true(advises(nodes, "memory-full") && advises(nodes, "node 3 allows it at most"));
    tell(nodes, 1, "{\"info\": {\"maxmemory\": 0, \"used_memory_dataset\": 7e7}}");
    assert_true(advises(nodes, "node 1 has room for") && !advises(nodes, "allows it at most"));
    tell(nodes, 2, "{\"full_client_memory_bytes\": 1e7}");
    assert_true(advises(nodes, "node 2 keeps for its clients"));
    json_decref(nodes);
}

/* A node of 4 GiB has no more for its clients than one of 2 GiB. */
static void the_advice_for_large_nodes_follows_their_margin(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(1, "[1]");
    tell(nodes, 1, "{\"settings\": {\"memory_limit_bytes\": 2147483648}, \"full_client_memory_bytes\": 1e7}");
    assert_true(advises(nodes, "8192mb"));
    tell(nodes, 1,
         "{\"settings\": {\"memory_limit_bytes\": 4294967296}, \"key_bytes_max\": 3221225472,"
         " \"info\": {\"maxmemory\": 1e10}}");
    assert_true(advises(nodes, "2304mb"));
    json_decref(nodes);
}

static void a_node_that_is_down_still_limits_its_group(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]"), *group = NULL;
    take_down(nodes, 3);
    for (uint32_t id = 2; id >= 1; id--) {
        assert_false(advises(nodes, "memory-"));
        group = json_array_get(figure_list(figure_find(nodes, .node, id), .groups), 0);
        json_object_update_new(group, json_pack("{sisisi}", "bytes", 990, "bytes_max", 1000, "own_bytes_max", 4000));
    }
    assert_true(advises(nodes, "memory-full") && advises(nodes, "node 3 still limits group g0"));
    json_object_set_new(group, "own_bytes_max", json_integer(1000));
    assert_true(!advises(nodes, "still limits") && advises(nodes, "node 1 allows it at most"));
    tell(nodes, 2, "{\"memory_full\": true}");
    assert_false(advises(nodes, "also limits"));
    tell(nodes, 1, "{\"memory_full\": true}");
    assert_true(advises(nodes, "it also limits group g0"));
    json_decref(nodes);
}

/* A node with 1 GB of memory, whose disk allows 10 GB of data, and has 2 GB free. */
static void tell_data(json_t *nodes, uint32_t id, double bytes, double resident)
{
    double most = fmin(1e10, 5e8 * bytes / resident);
    tell(nodes, id,
         phrase_of("{\"settings\": {\"memory_limit_bytes\": 1e9, \"disk_limit_bytes\": 0}, \"key_bytes_max\": %f,"
                   "\"disk\": {\"bytes\": 1.5e10, \"free_bytes\": 2e9},"
                   "\"info\": {\"maxmemory\": 0, \"used_memory_dataset\": %f, \"used_memory_rss\": 9.5e8},"
                   "\"data\": {\"bytes\": %f, \"in_memory_bytes\": 5e8, \"resident_bytes\": %f,"
                   "\"resident_bytes_max\": 5e8, \"disk_bytes_max\": 1e10, \"disk_is_first\": %s}}",
                   most, bytes, bytes, resident, most == 1e10 ? "true" : "false")
             .text);
    tell_group(nodes, id, 0,
               phrase_of("{\"items\": 9, \"bytes\": %f, \"bytes_max\": %f, \"own_bytes_max\": %f, "
                         "\"disk_bytes_max\": 1e10}",
                         bytes, most, most)
                   .text);
}

static void data_beyond_the_memory_is_no_finding(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(1, "[1]");
    tell_data(nodes, 1, 6e9, 1e8);
    assert_false(advises(nodes, "memory") || advises(nodes, "little-room") || advises(nodes, "disk-budget"));
    tell(nodes, 1, "{\"info\": {\"maxmemory\": 8e9, \"used_memory_dataset\": 6e9}}");
    assert_false(advises(nodes, "memory"));
    tell(nodes, 1, "{\"info\": {\"maxmemory\": 2e10, \"used_memory_dataset\": 6e9}}");
    assert_true(advises(nodes, "its disk has room for only about 9.3 GiB") && advises(nodes, "maxmemory 7153mb"));
    json_decref(nodes);
}

static void the_limit_that_is_met_first_is_named(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(1, "[1]");
    tell_data(nodes, 1, 9.5e9, 1e8);
    assert_true(advises(nodes, "disk-budget-nearly-full") && advises(nodes, "room for 9.3 GiB"));
    assert_true(advises(nodes, "more disk space") && !advises(nodes, "more memory") && !advises(nodes, "memory-limit"));
    tell_data(nodes, 1, 4.75e9, 4.75e8);
    assert_true(advises(nodes, "memory-nearly-full") && advises(nodes, "room for 4.7 GiB"));
    assert_true(advises(nodes, "its disk would allow 9.3 GiB") && advises(nodes, "memory-limit 2232mb"));
    tell_data(nodes, 1, 6e9, 1e8);
    json_object_set_new(figure_at(json_array_get(nodes, 0), .data), "in_memory_bytes", json_real(7e8));
    tell(nodes, 1, "{\"memory_full\": true}");
    assert_true(advises(nodes, "to its disk fast enough") && !advises(nodes, "has room for"));
    json_decref(nodes);
}

static void the_disk_of_a_node_that_is_down_still_limits_its_group(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    take_down(nodes, 3);
    for (uint32_t id = 1; id <= 2; id++) {
        tell_data(nodes, id, 6e9, 1e8);
        tell_group(nodes, id, 0, "{\"bytes_max\": 6e9, \"disk_bytes_max\": 6e9}");
    }
    assert_true(advises(nodes, "disk-budget-full") && advises(nodes, "the disk space of node 3 still limits"));
    assert_false(advises(nodes, "more memory"));
    json_decref(nodes);
}

/* ---- may a node be stopped? ---- */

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

static void a_removal_that_has_only_drained_its_node_is_unfinished(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(4, "[1,2,3]");
    tell(nodes, 1, "{\"intents\": [{\"verb\": \"add\", \"nodes\": [2]}, {\"verb\": \"remove\", \"nodes\": [4]}]}");
    assert_true(advises(nodes, "`lockstep member remove 4` has begun, and has not removed node 4 yet"));
    tell_group(nodes, 1, 0, "{\"leaving_ids\": [4]}");
    assert_false(advises(nodes, "severity"));
    json_decref(nodes);
}

static void hearsay_does_not_keep_a_dead_node_connected(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(5, "[1,2,3]");
    take_down(nodes, 4);
    take_down(nodes, 5);
    json_t *peers = figure_at(json_array_get(nodes, 0), .peers);
    json_object_update_new(figure_find(peers, .node, 5), json_pack("{s:b, s:b}", "connected", true, "dormant", true));
    json_object_set_new(figure_find(peers, .node, 4), "connected", json_true());
    assert_true(advises(nodes, "node 5 is connected to the others")); /* it may be to node 4 */
    take_down(nodes, 4);
    assert_true(advises(nodes, "node 5 is down"));
    json_decref(nodes);
}

static void a_member_that_has_tried_no_read_must_catch_up_too(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    tell_group(nodes, 1, 0, "{\"commit\": 5, \"applied\": 5}");
    tell_group(nodes, 2, 0, "{\"commit\": 900, \"applied\": 900}");
    tell_group(nodes, 3, 0, "{\"commit\": 900, \"applied\": 900}");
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
    json_object_del(figure_find(figure_list(json_array_get(nodes, 3), .peers), .node, 2), "connected");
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
    json_t *peer = figure_find(figure_list(json_array_get(nodes, 0), .peers), .node, 3);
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
    assert_false(finds(figure_find(nodes, .node, 3), "no-vote")); /* it is ready */
    take_down(nodes, 2);
    assert_false(advises(nodes, "no-quorum"));
    json_decref(nodes);
}

static void an_open_port_of_any_node_undoes_the_guard_of_an_etcd_port(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1,2,3]");
    tell(nodes, 2, "{\"exposure\": {\"redis_port\": 1}}");
    tell(nodes, 3, "{\"exposure\": {\"peer_port\": 1}}");
    assert_false(advises(nodes, "etcd-keys-exposed"));
    tell(nodes, 1, "{\"exposure\": {\"guards_etcd\": 1}}");
    assert_true(advises(nodes, "the Redis port of node 2") && advises(nodes, "ACL SETUSER default -@admin"));
    assert_true(advises(nodes, "the peer port of node 3") && advises(nodes, "CONFIG SET tls-cluster yes"));
    json_decref(nodes);
}

static void a_suspended_member_is_named_and_not_taken_for_lost(void **state)
{
    (void)state;
    json_t *nodes = cluster_of(3, "[1, 2, 3]");
    add_group(nodes, 1, "[2, 3]");
    json_array_remove(figure_at(figure_find(nodes, .node, 3), .groups), 1);
    assert_true(advises(nodes, "lost for good"));
    tell(nodes, 3, "{\"suspended_groups\": [{\"name\": \"g1\", \"group\": 1, \"bytes\": 402653184}]}");
    assert_true(advises(nodes, "has suspended its member of group g1") && advises(nodes, "1024mb"));
    assert_true(advises(nodes, "node 3 has too little memory") && !advises(nodes, "lost for good"));
    json_decref(nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_shard_may_change_its_leader_unless_reads_fail),
        cmocka_unit_test(a_node_of_a_sharded_cluster_needs_no_vote),
        cmocka_unit_test(a_gateway_cannot_judge_its_own_clock),
        cmocka_unit_test(an_open_port_of_any_node_undoes_the_guard_of_an_etcd_port),
        cmocka_unit_test(slow_round_trips_of_a_closed_connection_are_forgotten),
        cmocka_unit_test(a_short_table_has_the_changing_and_the_busiest_shards),
        cmocka_unit_test(a_shard_has_no_leader_that_only_a_bystander_remembers),
        cmocka_unit_test(the_maxmemory_of_a_start_limits_the_names),
        cmocka_unit_test(data_beyond_the_memory_is_no_finding),
        cmocka_unit_test(the_limit_that_is_met_first_is_named),
        cmocka_unit_test(the_disk_of_a_node_that_is_down_still_limits_its_group),
        cmocka_unit_test(a_full_service_is_named_with_what_fills_it),
        cmocka_unit_test(the_advice_for_large_nodes_follows_their_margin),
        cmocka_unit_test(no_group_refuses_writes_unnoticed),
        cmocka_unit_test(a_node_that_is_down_still_limits_its_group),
        cmocka_unit_test(a_suspended_member_is_named_and_not_taken_for_lost),
        cmocka_unit_test(a_removed_node_may_be_down),
        cmocka_unit_test(a_removal_that_has_only_drained_its_node_is_unfinished),
        cmocka_unit_test(hearsay_does_not_keep_a_dead_node_connected),
        cmocka_unit_test(a_member_that_has_tried_no_read_must_catch_up_too),
        cmocka_unit_test(a_former_member_stays_until_its_successors_have_begun),
        cmocka_unit_test(wrong_keys_are_named_as_the_cause),
        cmocka_unit_test(an_agreed_time_that_stays_ahead_is_reported),
        cmocka_unit_test(no_node_is_replaced_for_the_link_of_a_gateway),
        cmocka_unit_test(a_node_that_refuses_connections_is_not_started_again),
        cmocka_unit_test(a_refilled_member_has_no_vote_in_this_view),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
