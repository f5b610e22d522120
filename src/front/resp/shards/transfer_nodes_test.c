/* What clients see while keys move between shards, at three whole nodes.
 *
 * The key "b" has the slot 3300, and "a" the slot 15495. */
#include "front/resp/consistency/consistency_rules.h"
#include "front/resp/listen/listen_nodes_test.h"
#include "front/resp/shards/join.h"
#include "front/resp/shards/shards_rules.h"
#include "node/node_ports.h"
#include "node/node_transfers.h"
#include "service/kv/transfer/transfer_rules.h"
#include "testing/copy_split_testing.h"

enum { MIDDLE = 8192, KEYS = 60, SLICE_BYTES = 150, TEXT_SIZE = 200 };

static const char *rules_off[2];

static int set_up_with_rules(void **state)
{
    rules_off[0] = *state;
    prepare(0);
    for (uint32_t id = 1; id <= NODES; id++) {
        bench_machine(bench, id)->options.seed = id;
        bench_machine(bench, id)->spec.rules_off = rules_off;
        bench_machine(bench, id)->options.allow_ablations = true;
        start(id, true);
        node_set_cluster_ports(node_at(id), (struct node_cluster_ports){.cluster_mode = true});
    }
    bench_connect(bench, 1, 2);
    join_third();
    writer = connect_to(1);
    ask(writer, "SHARD.PAUSE", "+OK");
    return 0;
}

static const struct directory *directory_at(uint32_t id)
{
    return node_directory(node_at(id));
}

static uint32_t owner_of(const char *key)
{
    return route_group_of_key(directory_at(1), span_string(key));
}

static void begin(struct transfer_request request)
{
    uint32_t before = directory_at(1)->latest_transfer;
    char why[NODE_WHY_SIZE];
    request.slice_bytes = SLICE_BYTES;
    assert_true(node_transfer_begin(node_at(1), &request, UNHEARD, why));
    for (int hops = 0; directory_at(1)->latest_transfer == before || directory_at(3)->latest_transfer == before;
         hops++) {
        assert_true(hops < 100);
        hop();
    }
}

static void end(void)
{
    for (int waits = 0; directory_at(1)->transfer_count > 0; waits++) {
        assert_true(waits < 200);
        pass(50);
    }
    pass(100);
}

static void move(uint32_t giver, uint32_t receiver, uint32_t first_slot, uint32_t end_slot)
{
    begin((struct transfer_request){
        .giver = giver, .receiver = receiver, .first_slot = first_slot, .end_slot = end_slot});
    end();
}

/* The number of a shard chooses its first leader. The other group takes a number, so node 3 leads neither. */
static void make_two_shards(void)
{
    move(0, 0, 0, SLOT_COUNT);
    write_promptly("GROUP.CREATE other PROTOCOL raft K 0 MEMBERS 1");
    move(owner_of("a"), 0, MIDDLE, SLOT_COUNT);
}

/* The first transfer has moved "a", and `default` still has "b". */
static void move_some_from_default(void)
{
    begin((struct transfer_request){.end_slot = SLOT_COUNT});
    for (int hops = 0; owner_of("a") == 0; hops++) {
        assert_true(hops < 3000);
        hop();
    }
    assert_int_equal(owner_of("b"), 0);
}

static struct transfer_request upper_half_without_third(void)
{
    return (struct transfer_request){
        .giver = owner_of("a"), .first_slot = MIDDLE, .end_slot = SLOT_COUNT, .member_count = 2, .members = {1, 2}};
}

static struct transfer_request merger(void)
{
    return (struct transfer_request){
        .giver = owner_of("a"), .receiver = owner_of("b"), .first_slot = MIDDLE, .end_slot = SLOT_COUNT};
}

/* The first of the two transfers that gather or scatter the prefix p:. Unlike the balancer's, it has small slices. */
static struct transfer_request of_prefix(bool gathers)
{
    const struct key_prefix prefix = key_prefix_of(span_string("p:"));
    return (struct transfer_request){.giver = gathers ? owner_of("b")
                                                      : directory_prefix_shard(directory_at(1), &prefix)->number,
                                     .receiver = gathers ? 0 : owner_of("a"),
                                     .first_slot = gathers ? 0 : MIDDLE,
                                     .end_slot = gathers ? MIDDLE : SLOT_COUNT,
                                     .prefix = span_string("p:")};
}

static void gather_prefix(void)
{
    const struct prefix_claims *list = &directory_at(1)->claims;
    ask(writer, "SHARD.TOGETHER p:", "+*");
    for (int waits = 0; list->count == 0 || list->claims[0].end_slot < SLOT_COUNT; waits++) {
        assert_true(waits < 200);
        pass(50);
    }
    end();
}

/* Half of them have the prefix. Each ends with its number. */
static void write_keys(void)
{
    char text[TEXT_SIZE];
    for (int i = 0; i < KEYS; i++) {
        snprintf(text, sizeof text, "SET %s:%d x", i % 2 == 0 ? "p" : "k", i);
        send_to(writer, text);
    }
    pass(100);
    hears(writer, "+OK *");
}

/* Lets as little time pass as the reply takes. */
static void await_reply(struct connection *connection, const char *command)
{
    send_to(connection, command);
    for (int hops = 0; connection_output(connection).size == 0; hops++) {
        assert_true(hops < 3000);
        hop();
    }
}

#define ask_promptly(connection, command, pattern) (await_reply(connection, command), hears(connection, pattern))

/* ---- reads of all keys ---- */

static void count_keys(struct span keys, int seen[KEYS])
{
    uint64_t number;
    for (struct span key; (key = resp_next(&keys)).size > 0; seen[number]++)
        assert_true(front_number(span_from(resp_content(key), 2), &number) && number < KEYS);
}

static void expect_each_once(int seen[KEYS])
{
    for (int i = 0; i < KEYS; i++)
        assert_int_equal(seen[i], 1);
    memset(seen, 0, KEYS * sizeof *seen);
}

struct reader {
    struct connection *connection;
    uint64_t cursor;
    int scanned[KEYS];
    uint32_t turn, scans;
    char digest[TEXT_SIZE];
};

static void scan_on(struct reader *reader)
{
    char text[TEXT_SIZE];
    snprintf(text, sizeof text, "SCAN %llu COUNT 8", (unsigned long long)reader->cursor);
    await_reply(reader->connection, text);
    count_keys(join_scan_keys(connection_output(reader->connection), &reader->cursor), reader->scanned);
    hears(reader->connection, "\\*2 *");
    if (reader->cursor == 0) {
        expect_each_once(reader->scanned);
        reader->scans++;
    }
}

static void read_something(struct reader *reader)
{
    struct connection *connection = reader->connection;
    char text[TEXT_SIZE];
    int seen[KEYS] = {0};
    uint32_t slot = slot_of_key(span_string("p:0"));
    scan_on(reader);
    switch (reader->turn++ % 6) {
    case 0:
        ask_promptly(connection, "DBSIZE", ":60");
        break;
    case 1:
        await_reply(connection, "KEYS *");
        count_keys(resp_elements(connection_output(connection)), seen);
        expect_each_once(seen);
        hears(connection, "*");
        break;
    case 2:
        ask_promptly(connection, "INFO keyspace", "*db0:keys=60,*");
        break;
    case 3:
        connection->front->options.client_mode = CLIENT_MODE_BOTH;
        snprintf(text, sizeof text, "CLUSTER COUNTKEYSINSLOT %u", slot);
        ask_promptly(connection, text, ":1");
        break;
    case 4:
        connection->front->options.client_mode = CLIENT_MODE_BOTH;
        snprintf(text, sizeof text, "CLUSTER GETKEYSINSLOT %u 5", slot);
        ask_promptly(connection, text, "\\*1 $3 p:0");
        break;
    default:
        ask_promptly(connection, "DEBUG DIGEST", reader->digest);
    }
}

static void read_during(struct reader *reader, struct transfer_request request)
{
    uint32_t before = reader->turn;
    for (begin(request); directory_at(1)->transfer_count > 0; read_something(reader))
        assert_true(reader->turn - before < 200);
    assert_true(reader->turn - before >= 6);
    pass(100);
}

/* The balancer goes on with a prefix until it is together in all slots, or in none. */
static void read_until_claimed(struct reader *reader, uint32_t end_slot)
{
    const struct directory *directory = directory_at(1);
    for (int waits = 0; directory->transfer_count > 0 ||
                        (directory->claims.count > 0 ? directory->claims.claims[0].end_slot : 0u) != end_slot;
         waits++) {
        assert_true(waits < 300);
        read_something(reader);
        if (directory->transfer_count == 0)
            pass(50);
    }
}

static void reads_of_all_keys_see_each_once(void **state)
{
    (void)state;
    struct reader reader = {.connection = connect_to(3)};
    fronts[3]->options.client_mode = CLIENT_MODE_BOTH;
    write_keys();
    await_reply(writer, "DEBUG DIGEST");
    memcpy(reader.digest, connection_output(writer).data, connection_output(writer).size - 2);
    hears(writer, reader.digest);
    read_during(&reader, (struct transfer_request){.end_slot = SLOT_COUNT});
    read_during(&reader, upper_half_without_third());
    begin(of_prefix(true));
    ask_promptly(writer, "SHARD.TOGETHER p:", "+*");
    read_until_claimed(&reader, SLOT_COUNT);
    for (int i = 0; i < 6; i++)
        read_something(&reader);
    begin(of_prefix(false));
    ask_promptly(writer, "SHARD.APART p:", "+*");
    read_until_claimed(&reader, 0);
    read_during(&reader, merger());
    for (int waits = 0; directory_at(3)->shard_count > 1; waits++) {
        assert_true(waits < 2000);
        read_something(&reader);
        pass(waits % 2 * 100);
    }
    assert_true(reader.scans > 6);
}

/* Node 3 hears no more of that group, and then the upper slots are merged into the lower ones. */
static void merge_behind_copy_of(const char *key)
{
    bench->word = owner_of(key);
    bench->lose = is_for_copy_at_third;
    begin(merger());
    for (int hops = 0; owner_of("a") != owner_of("b"); hops++) {
        assert_true(hops < 3000);
        hop();
    }
    for (int hops = 0; hops < 4; hops++)
        hop();
}

/* The giver's copy at node 3 still has what the receiver's has got. */
static void a_slice_that_two_copies_have_counts_once(void **state)
{
    struct connection *reads = connect_to(3);
    write_keys();
    make_two_shards();
    ask(reads, "CLIENT CONSISTENCY eventual", "+OK");
    merge_behind_copy_of("a");
    assert_int_equal(directory_at(3)->transfer_count, 1);
    await_reply(reads, "DBSIZE");
    assert_int_equal(span_equal(connection_output(reads), span_string(":60\r\n")), *state == NULL);
    bench->lose = NULL;
}

static void a_slice_that_no_copy_has_is_awaited(void **state)
{
    (void)state;
    struct connection *reads = connect_to(3);
    write_keys();
    make_two_shards();
    ask(reads, "CLIENT CONSISTENCY eventual", "+OK");
    merge_behind_copy_of("b");
    ask(reads, "DBSIZE", "");
    bench->lose = NULL;
    pass(1000);
    hears(reads, ":60");
}

static void masters_count_the_keys_of_their_slots(void **state)
{
    (void)state;
    struct connection *clients[NODES + 1];
    write_keys();
    for (int stage = 0; stage < 2; stage++) {
        if (stage == 0)
            make_two_shards();
        else
            gather_prefix();
        uint64_t sum = 0, count;
        for (uint32_t id = 1; id <= NODES; id++) {
            fronts[id]->options.client_mode = CLIENT_MODE_CLUSTER;
            clients[id] = connect_to(id);
            ask(clients[id], "CLUSTER SLOTS", "\\*2 \\*? :0 :8191 * :8192 :16383 *");
            await_reply(clients[id], "DBSIZE");
            assert_true(front_number(resp_content(connection_output(clients[id])), &count));
            bool is_master = node_group_leader(node_at(id), owner_of("a")) == id ||
                             node_group_leader(node_at(id), owner_of("b")) == id;
            sum += is_master ? count : 0;
        }
        assert_int_equal(sum, KEYS);
    }
}

/* ---- changes for all shards ---- */

static void commands_for_all_reach_default_while_it_has_slots(void **state)
{
    (void)state;
    write_keys();
    ask(writer, "MSET a 1 b 2", "+OK");
    move_some_from_default();
    ask_promptly(writer, "FLUSHALL", "+OK");
    assert_int_equal(owner_of("b"), 0);
    end();
    ask(writer, "DBSIZE", ":0");
}

static void changes_for_all_meet_every_step_of_a_transfer(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    char text[TEXT_SIZE], sha[TEXT_SIZE] = "";
    uint32_t rounds = 0;
    write_keys();
    move(0, 0, 0, SLOT_COUNT);
    begin((struct transfer_request){.giver = owner_of("a"), .first_slot = MIDDLE, .end_slot = SLOT_COUNT});
    for (; directory_at(1)->transfer_count > 0; rounds++) {
        snprintf(text, sizeof text, "SCRIPT LOAD \"return %u\"", rounds);
        await_reply(client, text);
        memcpy(sha, resp_content(connection_output(client)).data, 40);
        hears(client, "$40 *");
        for (int i = 0; i < 2; i++) {
            snprintf(text, sizeof text, "EVALSHA %.40s 1 %s", sha, i == 0 ? "a" : "b");
            ask_promptly(client, text, ":*");
        }
        ask(client, "MULTI;DBSIZE", "+OK +QUEUED");
        ask_promptly(client, "EXEC", "\\*1 :60");
    }
    assert_true(rounds > 0);
}

static void a_transfer_ends_among_transactions_that_hold_all_shards(void **state)
{
    (void)state;
    struct connection *clients[] = {connect_to(1), connect_to(2)};
    uint32_t swaps = 0;
    write_keys();
    make_two_shards();
    for (int i = 0; i < 2; i++)
        ask(clients[i], "PING", "+PONG");
    begin(merger());
    for (int hops = 0; directory_at(1)->transfer_count > 0; hops++) {
        assert_true(hops < 10000);
        for (int i = 0; i < 2; i++) {
            if (hops > 0 && connection_output(clients[i]).size == 0)
                continue;
            hears(clients[i], hops > 0 ? "+OK" : "");
            send_to(clients[i], "SWAPDB 8 9");
            swaps++;
        }
        hop();
    }
    assert_true(swaps > 4);
    pass(500);
    assert_int_equal(owner_of("a"), owner_of("b"));
    ask(writer, "DBSIZE", ":60");
}

/* ---- commands with keys ---- */

/* Node 3 has no copy of either shard, so only their answers tell it how far the transfer has come. */
static void a_transaction_finds_keys_that_have_moved(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    struct transfer_request request = {.end_slot = SLOT_COUNT, .member_count = 2, .members = {1, 2}};
    write_keys();
    begin(request);
    end();
    request.giver = owner_of("a");
    request.first_slot = 1;
    begin(request);
    for (int hops = 0; owner_of("a") == request.giver; hops++) {
        assert_true(hops < 3000);
        hop();
    }
    ask_promptly(client, "TX.BEGIN", "+OK");
    ask_promptly(client, "SET a 1", "-ABORTED *");
    assert_int_equal(directory_at(3)->transfer_count, 1);
    assert_int_equal(route_group_of_key(directory_at(3), span_string("a")), owner_of("a"));
    end();
}

static void a_script_without_keys_finds_the_shard_of_a_prefix(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    write_keys();
    make_two_shards();
    gather_prefix();
    ask(client, "EVAL \"return redis.call('get', 'p:0')\" 0", "$1 x");
}

/* The first key is in `default`, and the repetition comes when it has left. */
static void a_token_stays_with_the_first_key(void **state)
{
    (void)state;
    static const char once[] = "ONCE token EVAL \"return redis.call('incr',KEYS[1])+redis.call('incr',KEYS[2])\" 2 b a";
    write_keys();
    move_some_from_default();
    ask_promptly(writer, once, ":2");
    assert_int_equal(owner_of("b"), 0);
    end();
    move(owner_of("a"), 0, MIDDLE, SLOT_COUNT);
    ask(writer, once, ":2");
    ask(writer, "MGET a b", "\\*2 $1 1 $1 1");
}

static void listeners_and_waiters_outlast_a_merge(void **state)
{
    (void)state;
    struct connection *listens = connect_to(3), *pops = connect_to(3), *spans = connect_to(2);
    move(0, 0, 0, SLOT_COUNT);
    begin(upper_half_without_third());
    end();
    ask(writer, "CONFIG SET notify-keyspace-events Kl", "+OK");
    ask(listens, "SUBSCRIBE __keyspace@0__:a", "\\*3 $9 subscribe * :1");
    ask(pops, "BLPOP a 0", "");
    ask(spans, "BLPOP {a}2 b 0", "");
    begin(merger());
    for (int waits = 0; directory_at(3)->shard_count > 1; waits++) {
        assert_true(waits < 300);
        pass(100);
    }
    ask(writer, "RPUSH a x;RPUSH {a}2 y", ":1 :1");
    pass(200);
    hears(pops, "\\*2 $1 a $1 x");
    hears(spans, "\\*2 $4 {a}2 $1 y");
    hears(listens, "\\*3 $7 message * rpush \\*3 $7 message * lpop");
}

static bool is_for_third(struct bench *network, const struct header *header)
{
    (void)header;
    return network->receiver == 3;
}

/* Node 3 hears nothing until the shard of "a" is gone. */
static void merge_and_drop_without_third(void)
{
    const struct transfer_request request = merger();
    char why[NODE_WHY_SIZE];
    bench->lose = is_for_third;
    assert_true(node_transfer_begin(node_at(1), &request, UNHEARD, why));
    for (int waits = 0; directory_at(1)->shard_count > 1; waits++) {
        assert_true(waits < 300);
        pass(100);
    }
    assert_null(directory_find_number(directory_at(1), route_group_of_key(directory_at(3), span_string("a"))));
    bench->lose = NULL;
}

static void a_read_goes_on_when_its_shard_turns_out_to_be_dropped(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    make_two_shards();
    ask(writer, "SET a 1", "+OK");
    merge_and_drop_without_third();
    send_to(client, "GET a");
    pass(3000);
    hears(client, "$1 1");
}

/* Node 3 has no copy of the shard, so it still believes that it knows the leader. */
static struct connection *write_as_guest(void)
{
    struct connection *client = connect_to(3);
    move(0, 0, 0, SLOT_COUNT);
    begin(upper_half_without_third());
    end();
    ask(client, "CONFIG SET outage wait;INCR a", "+OK :1");
    return client;
}

static void a_write_goes_on_when_its_shard_turns_out_to_be_dropped(void **state)
{
    (void)state;
    struct connection *client = write_as_guest();
    merge_and_drop_without_third();
    send_to(client, "INCR a;INCR a");
    pass(3000);
    hears(client, ":2 :3");
}

static void a_write_that_a_dropped_shard_has_executed_is_not_repeated(void **state)
{
    (void)state;
    struct connection *client = write_as_guest();
    bench->lose = is_for_third;
    send_to(client, "INCR a");
    pass(50);
    ask(writer, "GET a", "$1 2");
    merge_and_drop_without_third();
    pass(3000);
    hears(client, "-INDETERMINATE the group was dropped*");
    ask(client, "GET a", "$1 2");
}

static void group_split_begins_a_transfer(void **state)
{
    (void)state;
    ask(writer, "MSET a 1 b 2;GROUP.SPLIT default 0", "+OK +shard-1");
    end();
    ask(writer, "GROUP.SPLIT shard-1 0;GROUP.SPLIT default 0",
        "-ERR a split must leave * -ERR the group default has *");
    ask(writer, "GROUP.SPLIT shard-1 8192", "+shard-2");
    end();
    assert_int_equal(directory_at(1)->latest_transfer, 2);
    assert_int_equal(owner_of("a"), 2);
    ask(writer, "MGET a b", "\\*2 $1 1 $1 2");
}

/* ---- copies that lag ---- */

static void a_session_does_not_read_a_giver_from_before_the_transfer(void **state)
{
    struct connection *session = connect_to(3);
    char text[TEXT_SIZE];
    write_keys();
    ask(writer, "SET a old", "+OK");
    make_two_shards();
    bench->word = owner_of("a");
    bench->lose = is_for_copy_at_third;
    begin(merger());
    for (int ms = 0; owner_of("a") != owner_of("b"); ms++) {
        assert_true(ms < 3000);
        pass_without_third(1);
    }
    struct connection *first = connect_to(1);
    send_to(first, "SET a new;CLIENT TOKEN");
    for (int ms = 0; connection_output(first).size <= strlen("+OK\r\n"); ms++) {
        assert_true(ms < 3000);
        pass_without_third(1);
    }
    struct span token = resp_content(span_from(connection_output(first), strlen("+OK\r\n")));
    snprintf(text, sizeof text, "CLIENT CONSISTENCY session;CLIENT TOKEN %.*s;GET a", (int)token.size, token.data);
    send_to(session, text);
    turn_at(3);
    bench->lose = NULL;
    pass(2000);
    hears(session, *state == NULL ? "+OK +OK $3 new" : "+OK +OK $3 old");
}

/* In a split by a copy, a twin takes the keys. */
static void a_session_does_not_read_a_parent_from_before_its_split(void **state)
{
    struct connection *session = connect_to(3);
    char text[TEXT_SIZE];
    assert_true(copy_split(node_at(1), 0, 0, UNHEARD));
    pass(3000);
    bench->word = owner_of("a");
    bench->lose = is_for_copy_at_third;
    assert_true(copy_split(node_at(1), owner_of("a"), MIDDLE, UNHEARD));
    for (int waits = 0; directory_slot_owner(directory_at(3), MIDDLE) == bench->word; waits++) {
        assert_true(waits < 200);
        pass(100);
    }
    struct connection *first = connect_to(1);
    ask(first, "SET a 1", "+OK");
    await_reply(first, "CLIENT TOKEN");
    struct span token = resp_content(connection_output(first));
    snprintf(text, sizeof text, "CLIENT CONSISTENCY session;CLIENT TOKEN %.*s;DBSIZE", (int)token.size, token.data);
    send_to(session, text);
    pass(100);
    bench->lose = NULL;
    pass(3000);
    hears(session, *state == NULL ? "+OK +OK :1" : "+OK +OK :0");
}

/* Node 3 hears of the write from the receiver, and then reads the giver's old copy. */
static void a_cache_loses_the_keys_that_have_moved(void **state)
{
    struct connection *caches = connect_to(3);
    write_keys();
    ask(writer, "MSET a old b old", "+OK");
    make_two_shards();
    ask(caches, "HELLO 3;CLIENT TRACKING on;CLIENT CONSISTENCY eventual;GET b", "* +OK +OK $3 old");
    uint32_t giver = owner_of("a");
    merge_behind_copy_of("a");
    ask_promptly(writer, "SET a new", "+OK");
    for (int hops = 0; hops < 4; hops++)
        hop();
    struct buffer reply = {.heap = heap}, get = {.heap = heap};
    assert_true(access_compose(&get, OP_GET, (struct span[]){span_string("a")}, 1));
    assert_true(node_read_local(node_at(3), giver, buffer_span(&get), &reply));
    assert_true(span_equal(buffer_span(&reply), span_string("$3\r\nold\r\n")));
    buffer_free(&reply);
    buffer_free(&get);
    listen_track(caches, span_string("a")); /* as a read that was routed before would */
    bench->lose = NULL;
    pass(300);
    hears(caches, *state == NULL ? ">2 $10 invalidate \\*1 $1 a*" : "");
}

#define WITH(name) cmocka_unit_test_prestate_setup_teardown(name, set_up_with_rules, tear_down, NULL)
#define WITHOUT(rule, name) {#name " without " rule, name, set_up_with_rules, tear_down, (void *)rule}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH(reads_of_all_keys_see_each_once),
        WITH(a_slice_that_two_copies_have_counts_once),
        WITHOUT(SHARD_OVERLAP_KEPT, a_slice_that_two_copies_have_counts_once),
        WITH(a_slice_that_no_copy_has_is_awaited),
        WITH(masters_count_the_keys_of_their_slots),
        WITH(commands_for_all_reach_default_while_it_has_slots),
        WITH(changes_for_all_meet_every_step_of_a_transfer),
        WITH(a_transfer_ends_among_transactions_that_hold_all_shards),
        WITH(a_transaction_finds_keys_that_have_moved),
        WITH(a_script_without_keys_finds_the_shard_of_a_prefix),
        WITH(a_token_stays_with_the_first_key),
        WITH(a_read_goes_on_when_its_shard_turns_out_to_be_dropped),
        WITH(a_write_goes_on_when_its_shard_turns_out_to_be_dropped),
        WITH(a_write_that_a_dropped_shard_has_executed_is_not_repeated),
        WITH(group_split_begins_a_transfer),
        WITH(listeners_and_waiters_outlast_a_merge),
        WITH(a_session_does_not_read_a_giver_from_before_the_transfer),
        WITHOUT(CONSISTENCY_TRANSFER_UNCHECKED, a_session_does_not_read_a_giver_from_before_the_transfer),
        WITH(a_session_does_not_read_a_parent_from_before_its_split),
        WITHOUT(CONSISTENCY_SPLIT_UNCHECKED, a_session_does_not_read_a_parent_from_before_its_split),
        WITH(a_cache_loses_the_keys_that_have_moved),
        WITHOUT(TRANSFER_CACHES_KEPT, a_cache_loses_the_keys_that_have_moved),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
