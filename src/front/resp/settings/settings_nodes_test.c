/* What the options of three whole nodes do to the settings of their cluster. */
#include <inttypes.h>

#include "base/crc32c.h"
#include "contract/level.h"
#include "front/resp/groups/groups_nodes_test.h"
#include "front/resp/settings/cluster_settings.h"

enum { USUAL_HISTORY = 1000, SMALL_MEMORY = 8 << 20 };

/* What a node has outside its process. */
static struct host {
    uint32_t id;
    bool has_joined;
    char note[SETTINGS_NOTE_SIZE_MAX];
    size_t note_size;
    uint64_t limit;
    char log[8192];
} hosts[NODES + 1];

struct given {
    const char *policy, *user;
    uint64_t maxmemory;
    int64_t history; /* 0: not given */
    enum settings_past past;
};

static enum node_arrival arrival(void *context)
{
    const struct host *host = context;
    return host->has_joined ? ARRIVAL_LATER : node_arrival(node_at(host->id));
}

static void limit(void *context, uint64_t bytes)
{
    ((struct host *)context)->limit = bytes;
}

static bool keep(void *context, struct span note)
{
    struct host *host = context;
    memcpy(host->note, note.data, host->note_size = note.size);
    return true;
}

static void write_log(void *context, bool warns, const char *sentence)
{
    struct host *host = context;
    size_t size = strlen(host->log);
    snprintf(host->log + size, sizeof host->log - size, "%s%s\n", warns ? "warning: " : "", sentence);
}

/* Gives the node a new front, as a start does. */
static void begin(uint32_t id, struct given given)
{
    struct host *host = &hosts[id];
    struct front_options options = fronts[id]->options;
    char why[256];
    options.memory_bytes_max = given.maxmemory;
    options.now_ns = bench->now_ns;
    front_destroy(fronts[id]);
    fronts[id] = front_create(heap, node_at(id), &options);
    host->id = id;
    host->log[0] = '\0';
    if (given.policy != NULL)
        assert_true(front_set(fronts[id], &(struct front_setting){"maxmemory-policy", given.policy}, why, sizeof why));
    if (given.user != NULL)
        assert_true(front_users_name(fronts[id], given.user, why, sizeof why));
    assert_true(front_users_begin(fronts[id], false, why, sizeof why));
    const struct settings_setup setup = {{host, arrival, limit, keep, write_log},
                                         span_of(host->note, host->note_size),
                                         given.past,
                                         given.history != 0 ? given.history : USUAL_HISTORY,
                                         USUAL_HISTORY};
    assert_true(cluster_settings_begin(fronts[id], &setup));
}

#define restart(id, ...) (begin(id, (struct given){__VA_ARGS__}), pass(1500))
#define join(id, ...) (hosts[id] = (struct host){.has_joined = true}, restart(id, __VA_ARGS__))
#define has_logged(id, text) assert_non_null(strstr(hosts[id].log, text))

static void begin_all(struct given given)
{
    memset(hosts, 0, sizeof hosts);
    for (uint32_t id = 1; id <= NODES; id++)
        begin(id, given);
    pass(1500);
}

#define found_with(...) (found_with_seeds(), begin_all((struct given){__VA_ARGS__}))

static void all_have(const char *policy, uint64_t maxmemory)
{
    for (uint32_t id = 1; id <= NODES; id++) {
        struct connection *client = connect_to(id);
        char pattern[64];
        snprintf(pattern, sizeof pattern, "* %s", policy);
        ask(client, "CONFIG GET maxmemory-policy", pattern);
        assert_int_equal(fronts[id]->options.memory_bytes_max, maxmemory);
    }
}

static void shows_ignored(uint32_t id, const char *expected)
{
    struct buffer text = {.heap = heap};
    cluster_settings_print_status(fronts[id], &text);
    assert_true(buffer_append(&text, "", 1));
    assert_string_equal((const char *)text.data, expected);
    buffer_free(&text);
}

static void a_node_that_joins_changes_nothing_however_often_it_starts(void **state)
{
    (void)state;
    found_with(.policy = "allkeys-random", .maxmemory = 1000000, .history = 50);
    has_logged(1, "maxmemory has changed from 0 to 1000000, by the options of node");
    struct connection *client = connect_to(1);
    ask(client, "SET a 1;SET b 2", "+OK +OK");
    join(3, .policy = "allkeys-lru", .maxmemory = 1, .history = 2);
    for (int start = 0; start < 2; start++) {
        all_have("allkeys-random", 1000000);
        ask(client, "DBSIZE", ":2");
        assert_int_equal(hosts[3].limit, 1000000);
        assert_int_equal(*cluster_settings_etcd_history(fronts[3]), 50);
        has_logged(3, "warning: node 3 has the option maxmemory 1, but the cluster keeps its 1000000");
        shows_ignored(3,
                      ",\"ignored_options\":["
                      "{\"name\":\"maxmemory-policy\",\"value\":\"allkeys-lru\",\"cluster_value\":\"allkeys-random\"},"
                      "{\"name\":\"maxmemory\",\"value\":\"1\",\"cluster_value\":\"1000000\"},"
                      "{\"name\":\"etcd-history\",\"value\":\"2\",\"cluster_value\":\"50\"}]");
        restart(3, .policy = "allkeys-lru", .maxmemory = 1, .history = 2);
    }
    restart(3, 0);
    all_have("allkeys-random", 1000000);
    shows_ignored(3, "");
}

static void only_an_edit_changes_a_setting_and_the_log_names_its_origin(void **state)
{
    (void)state;
    found_with(.policy = "allkeys-lru", .maxmemory = 1000000);
    struct connection *client = connect_to(2);
    ask(client, "CONFIG SET maxmemory-policy noeviction", "+OK");
    has_logged(2, "maxmemory-policy has changed from allkeys-lru to noeviction, by CONFIG SET at node 2");
    restart(1, .policy = "allkeys-lru", .maxmemory = 1000000);
    all_have("noeviction", 1000000);
    shows_ignored(1, "");

    restart(1, .policy = "volatile-ttl", .maxmemory = 500000);
    all_have("volatile-ttl", 500000);
    has_logged(1, "maxmemory-policy has changed from noeviction to volatile-ttl, by the options of node 1");
    has_logged(3, "maxmemory has changed from 1000000 to 500000, by the options of node 1");
    assert_int_equal(hosts[3].limit, 500000);

    restart(2, 0); /* it takes out a limit that is no longer the cluster's */
    all_have("volatile-ttl", 500000);
    restart(1, 0);
    all_have("volatile-ttl", 0);
}

static void an_edit_outlasts_a_start_without_a_quorum(void **state)
{
    (void)state;
    found_with(.maxmemory = 1000000);
    begin(1, (struct given){.policy = "allkeys-lfu", .maxmemory = 2000000});
    restart(1, .policy = "allkeys-lfu", .maxmemory = 2000000);
    all_have("allkeys-lfu", 2000000);
}

static void nodes_follow_a_maxmemory_that_was_raised_but_not_one_that_was_lowered(void **state)
{
    (void)state;
    found_with(.maxmemory = 1000000);
    struct connection *client = connect_to(1);
    ask(client, "CONFIG SET maxmemory 3000000", "+OK");
    join(3, 0);
    all_have("noeviction", 3000000);
    assert_int_equal(hosts[3].limit, 1000000);
    ask(client, "CONFIG SET maxmemory 5", "+OK");
    pass(500);
    assert_int_equal(fronts[1]->options.memory_bytes_max, 5);
    assert_int_equal(fronts[3]->options.memory_bytes_max, 1000000);
}

static void an_old_note_evicts_nothing(void **state)
{
    (void)state;
    found_with(.policy = "allkeys-random", .maxmemory = 2000);
    const struct host before = hosts[3];
    restart(1, .policy = "allkeys-random", .maxmemory = 1000000);
    struct connection *client = connect_to(1);
    ask(client, "SETRANGE a 50000 x;SETRANGE b 50000 x", ":* :*");
    hosts[3] = before;
    restart(3, .policy = "allkeys-random", .maxmemory = 2000);
    ask(client, "DBSIZE", ":2");
    all_have("allkeys-random", 1000000);
}

static void set_level(uint32_t level)
{
    let_peers_speak(level);
    for (uint32_t id = 1; id <= NODES; id++)
        node_member_of(node_at(id), 0)->sessions.level = level;
}

static void an_upgrade_keeps_the_stored_settings_and_takes_the_highest_maxmemory(void **state)
{
    (void)state;
    found_with_seeds();
    struct connection *client = connect_to(1);
    ask(client, "CONFIG SET maxmemory-policy allkeys-random;SET a 1", "+OK +OK");
    memset(hosts, 0, sizeof hosts);
    begin(1, (struct given){.policy = "allkeys-lru", .maxmemory = 1000000, .past = PAST_UNKNOWN});
    begin(2, (struct given){.maxmemory = 2000000, .history = 50, .past = PAST_UNKNOWN});
    hosts[3].has_joined = true;
    begin(3, (struct given){.policy = "allkeys-lfu", .maxmemory = 1, .history = 2});
    assert_int_equal(fronts[1]->options.memory_bytes_max, 1000000);
    assert_int_equal(*cluster_settings_etcd_history(fronts[3]), 0);
    assert_int_equal(hosts[3].limit, 0);

    pass(3000);
    all_have("allkeys-random", 2000000);
    assert_int_equal(*cluster_settings_etcd_history(fronts[3]), 50);
    client = connect_to(2);
    ask(client, "DBSIZE", ":1");
}

static void an_upgrade_sets_no_limit_below_the_data_of_a_node_that_had_none(void **state)
{
    (void)state;
    found_with_seeds();
    struct connection *client = connect_to(1);
    ask(client, "SETRANGE a 50000 x", ":*");
    memset(hosts, 0, sizeof hosts);
    restart(1, .past = PAST_UNKNOWN);
    restart(2, .past = PAST_UNKNOWN);
    restart(3, .maxmemory = 2000, .past = PAST_UNKNOWN);
    pass(9000);
    all_have("noeviction", 0);
    has_logged(3, "node 3 has the option maxmemory 2000, but the cluster keeps its 0");
    restart(3, .maxmemory = 3000);
    all_have("noeviction", 3000);
}

/* Starts a node that had joined its cluster before that had a record of settings. */
static void upgrade_joined(uint32_t id, uint64_t maxmemory)
{
    char lines[128];
    int size = snprintf(lines, sizeof lines, "options\nmaxmemory 1 %" PRIu64 " 1\netcd-history 1 50 1\n", maxmemory);
    struct host *host = &hosts[id];
    host->note_size = (size_t)snprintf(host->note, sizeof host->note, "%08" PRIx32 "\n%s",
                                       crc32c(0, lines, (size_t)size), lines);
    restart(id, .maxmemory = maxmemory, .history = 50);
}

static void an_upgrade_keeps_the_options_if_all_nodes_have_joined(void **state)
{
    (void)state;
    found_with_seeds();
    memset(hosts, 0, sizeof hosts);
    upgrade_joined(1, 1000000);
    upgrade_joined(2, 2000000);
    upgrade_joined(3, 1000000);
    pass(12000);
    all_have("noeviction", 2000000);
    assert_int_equal(*cluster_settings_etcd_history(fronts[3]), 50);
}

static void an_upgrade_takes_no_limit_from_nodes_that_joined_a_node_without_one(void **state)
{
    (void)state;
    found_with_seeds();
    memset(hosts, 0, sizeof hosts);
    restart(1, .past = PAST_UNKNOWN);
    upgrade_joined(2, 1000000);
    upgrade_joined(3, 1000000);
    pass(12000);
    all_have("noeviction", 0);
    assert_int_equal(*cluster_settings_etcd_history(fronts[3]), USUAL_HISTORY);
}

static void a_node_that_joins_and_restarts_before_it_has_read_the_record_changes_nothing(void **state)
{
    (void)state;
    found_with(0);
    hosts[3] = (struct host){.has_joined = true};
    begin(3, (struct given){.maxmemory = 1000000});
    restart(3, .maxmemory = 1000000);
    pass(12000);
    all_have("noeviction", 0);
}

static void a_damaged_note_changes_nothing(void **state)
{
    (void)state;
    found_with(.maxmemory = 1000000);
    hosts[2].note[hosts[2].note_size - 2] ^= 1;
    restart(2, .policy = "allkeys-lru", .maxmemory = 1, .past = PAST_UNKNOWN);
    all_have("noeviction", 1000000);
}

static void a_group_gets_the_settings_of_a_node_that_does_not_host_it(void **state)
{
    (void)state;
    found_with(0);
    struct connection *client = connect_to(1);
    ask(client, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1 PREFIX a:", "+OK");
    pass(2000);
    ask(client, "SET a:k v;OBJECT FREQ a:k", "+OK -ERR *");
    struct connection *far = connect_to(3);
    ask(far, "CONFIG SET maxmemory-policy allkeys-lfu", "+OK");
    pass(1500);
    ask(client, "OBJECT FREQ a:k", ":*");

    make_shard();
    restart(3, .policy = "allkeys-lru");
    ask(client, "SET b v", "+OK");
    ask(client, "OBJECT FREQ a:k", "-ERR *");
    ask(client, "OBJECT FREQ b", "-ERR *");
}

static void the_users_of_a_node_that_joins_stay_at_that_node(void **state)
{
    (void)state;
    found_with(0);
    join(3, .user = "default\noff");
    restart(3, .user = "default\noff");
    struct connection *near = connect_to(3), *far = connect_to(1);
    ask(near, "GET a", "-NOAUTH *");
    ask(far, "SET a 1", "+OK");
    has_logged(3, "its users apply at this node only");
    shows_ignored(3, ",\"ignored_options\":[{\"name\":\"users\"}]");

    restart(3, .user = "default\non\n>word\n+@all\n~*");
    far = connect_to(1);
    ask(far, "GET a", "-NOAUTH *");
}

/* Writes three times as much as a node's memory holds. Returns how many of the writes were refused. */
static uint32_t refusals_of_too_much(void)
{
    struct connection *client = connect_to(1);
    uint32_t refused = 0;
    for (uint32_t i = 0; i < 3 * SMALL_MEMORY / 100000; i++) {
        char line[64];
        snprintf(line, sizeof line, "SETRANGE page:%u 99999 x", i);
        send_to(client, line);
        for (int waits = 0; connection_output(client).size == 0; waits++) {
            assert_true(waits < 1000);
            pass(10);
        }
        refused += connection_output(client).data[0] == '-';
        hears(client, "*");
    }
    return refused;
}

static void a_policy_evicts_without_maxmemory(void **state)
{
    (void)state;
    prepare(SMALL_MEMORY);
    start_and_join(true);
    begin_all((struct given){.policy = "allkeys-lru"});
    assert_int_equal(refusals_of_too_much(), 0);
    struct connection *client = connect_to(2);
    ask(client, "EXISTS page:0", ":0");
    ask(client, "CONFIG SET maxmemory-policy noeviction", "+OK");
    assert_true(refusals_of_too_much() > 0);
}

static void a_policy_from_before_an_upgrade_does_so_once_it_is_set_again(void **state)
{
    (void)state;
    prepare(SMALL_MEMORY);
    start_and_join(true);
    set_level(LEVEL_EVICTION - 1);
    begin_all((struct given){.policy = "allkeys-lru"});
    let_peers_speak(LEVEL_NEWEST);
    pass(3000);
    restart(1, .policy = "allkeys-lru");
    assert_true(refusals_of_too_much() > 0);
    struct connection *client = connect_to(2);
    ask(client, "EXISTS page:0", ":1");
    ask(client, "CONFIG SET maxmemory-policy allkeys-lru", "+OK");
    pass(1500);
    assert_int_equal(refusals_of_too_much(), 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_node_that_joins_changes_nothing_however_often_it_starts),
        TEST(only_an_edit_changes_a_setting_and_the_log_names_its_origin),
        TEST(an_edit_outlasts_a_start_without_a_quorum),
        TEST(nodes_follow_a_maxmemory_that_was_raised_but_not_one_that_was_lowered),
        TEST(an_old_note_evicts_nothing),
        TEST(an_upgrade_keeps_the_stored_settings_and_takes_the_highest_maxmemory),
        TEST(an_upgrade_sets_no_limit_below_the_data_of_a_node_that_had_none),
        TEST(an_upgrade_keeps_the_options_if_all_nodes_have_joined),
        TEST(a_node_that_joins_and_restarts_before_it_has_read_the_record_changes_nothing),
        TEST(an_upgrade_takes_no_limit_from_nodes_that_joined_a_node_without_one),
        TEST(a_policy_evicts_without_maxmemory),
        TEST(a_policy_from_before_an_upgrade_does_so_once_it_is_set_again),
        TEST(a_damaged_note_changes_nothing),
        TEST(a_group_gets_the_settings_of_a_node_that_does_not_host_it),
        TEST(the_users_of_a_node_that_joins_stay_at_that_node),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
