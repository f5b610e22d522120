/* A node hands over while its clients hold locks or wait in a shard, at three whole nodes. */
#include "front/resp/block/block_state.h"
#include "front/resp/handover/handover.h"
#include "front/resp/listen/listen_nodes_test.h"

enum { SHARD = 1 };

static void lock_at_third(uint32_t copies)
{
    struct connection *holder = connect_to(3);
    split_first();
    pass(3000);
    plan(SHARD, copies);
    pass(3000);
    assert_int_equal(node_hosts(node_at(3), SHARD), copies == NODES);
    ask(holder, "LOCK.ACQUIRE job TTL 600000 BOUND", ":*");
    ask(writer, "LOCK.INFO job", "* node :3 *");
}

static void restart_third(void)
{
    stop(3);
    pass(5000);
    start(3, false);
    join_third();
}

static void expect_lock_to_outlast_handover(uint32_t copies)
{
    lock_at_third(copies);
    handover_leave(fronts[3]);
    pass(100);
    assert_true(handover_rests(fronts[3]));
    restart_third();
    ask(writer, "LOCK.ACQUIRE job TTL 1000", "\\*-1");
}

static void a_lock_outlasts_the_handover_of_a_member(void **state)
{
    (void)state;
    expect_lock_to_outlast_handover(3);
}

static void and_that_of_a_node_without_a_copy(void **state)
{
    (void)state;
    expect_lock_to_outlast_handover(2);
}

static void and_that_of_a_node_that_has_left_a_group_with_a_prefix(void **state)
{
    (void)state;
    struct connection *holder = connect_to(3);
    uint32_t group = make_group("1,2,3");
    ask(holder, "LOCK.ACQUIRE a:job TTL 600000 BOUND", ":*");
    plan(group, 2);
    pass(3000);
    assert_false(node_hosts(node_at(3), group));
    ask(writer, "LOCK.INFO a:job", "* node :3 *");
    handover_leave(fronts[3]);
    pass(100);
    assert_true(handover_rests(fronts[3]));
    restart_third();
    ask(writer, "LOCK.INFO a:job", "* node :0 *");
}

static void but_not_its_crash(void **state)
{
    (void)state;
    lock_at_third(2);
    restart_third();
    ask(writer, "LOCK.ACQUIRE job TTL 1000", ":*");
}

static bool is_of_shard(struct bench *network, const struct header *header)
{
    return header->group == SHARD && network->receiver == 3;
}

static void a_shard_that_does_not_answer_is_given_up(void **state)
{
    (void)state;
    lock_at_third(2);
    bench->lose = is_of_shard;
    handover_leave(fronts[3]);
    pass(100);
    assert_false(handover_rests(fronts[3]));
    pass(node_request_timeout_ns(node_at(3)) / NS_PER_MS);
    assert_true(handover_rests(fronts[3]));
}

static void a_reader_keeps_its_positions_at_a_node_without_a_copy(void **state)
{
    (void)state;
    struct connection *reader = connect_to(3);
    split_first();
    pass(3000);
    plan(SHARD, 2);
    pass(3000);
    ask(writer, "XADD {s}1 5-5 f v", "$3 5-5");
    ask(reader, "XREAD BLOCK 0 STREAMS {s}1 {s}2 {s}3 $ 7-7 +", "");
    handover_leave(fronts[3]);
    pass(100);
    assert_true(handover_rests(fronts[3]));
    assert_false(reader->broken);
    struct span again = span_from(buffer_span(&reader->parser.rest), reader->parser.rest_at);
    assert_true(front_glob(span_string("*{s}3\r\n$3\r\n5-5\r\n$3\r\n7-7\r\n$3\r\n0-0\r\n"), again));
}

/* Returns a client of node 3 that waits for an element which is over its limit. Node 3 has not heard of the push. */
static struct connection *wait_for_large_element(void)
{
    struct connection *reader = connect_to(3);
    ask(reader, "CONFIG SET client-output-buffer-limit \"normal 1000 0 0\"", "+OK");
    ask(reader, "BLPOP list 0", "");
    send_to(writer, "EVAL \"return redis.call('RPUSH', KEYS[1], string.rep('x', 2000))\" 1 list");
    pass_without_third(50);
    hears(writer, ":1");
    return reader;
}

static void an_element_that_is_popped_while_its_waiter_is_taken_back_is_not_dropped(void **state)
{
    (void)state;
    struct connection *reader = wait_for_large_element();
    handover_leave(fronts[3]);
    turn_at(3);
    pass(500);
    assert_true(handover_rests(fronts[3]));
    hears(reader, "\\*2 $4 list $2000 x*");
}

static void a_waiter_that_is_deferred_while_it_is_taken_back_is_asked_again(void **state)
{
    (void)state;
    struct connection *reader = connect_to(3);
    ask(reader, "CONFIG SET client-output-buffer-limit \"normal 15000 0 0\"", "+OK");
    ask(reader, "BLPOP list 10", "");
    pass(2000);
    send_to(writer, "EVAL \"return redis.call('RPUSH', KEYS[1], string.rep('x', 6000))\" 1 list");
    pass_without_third(50);
    hears(writer, ":1");
    handover_leave(fronts[3]);
    turn_at(3);
    pass(500);
    assert_true(handover_rests(fronts[3]));
    hears(reader, "");
    struct span again = span_from(buffer_span(&reader->parser.rest), reader->parser.rest_at);
    assert_true(front_glob(span_string("*list\r\n$?\r\n7.*"), again));
    ask(writer, "LLEN list", ":1");
}

static uint64_t name_by_id(void *context, struct connection *connection)
{
    (void)context;
    return connection->caller.id;
}

static struct connection *accept_at_third(void *context, uint64_t name)
{
    (void)name;
    return *(struct connection **)context = connect_to(3);
}

static void nor_is_it_dropped_by_the_next_process(void **state)
{
    (void)state;
    struct connection *reader = wait_for_large_element();
    struct buffer packed = {.heap = heap};
    pass(500);
    handover_leave(fronts[3]);
    send_to(reader, "PING");
    pass(100);
    const struct handover_host host = {&reader, name_by_id, accept_at_third};
    assert_true(handover_pack(fronts[3], &host, &packed));
    stop(3);
    start(3, false);
    ask(connect_to(3), "CONFIG SET client-output-buffer-limit \"normal 1000 0 0\"", "*");
    join_third();
    assert_null(handover_unpack(fronts[3], &host, buffer_span(&packed)));
    buffer_free(&packed);
    pass(2000);
    hears(reader, "\\*2 $4 list $2000 x* +PONG");
}

static void tracking_that_waits_for_a_shard_begins_in_the_next_process(void **state)
{
    (void)state;
    struct connection *cache = connect_to(3);
    struct buffer packed = {.heap = heap};
    split_first();
    pass(3000);
    plan(SHARD, 2);
    pass(3000);
    bench->lose = is_of_shard;
    ask(cache, "CLIENT TRACKING on BCAST", "");
    handover_leave(fronts[3]);
    pass(100);
    const struct handover_host host = {&cache, name_by_id, accept_at_third};
    assert_true(handover_pack(fronts[3], &host, &packed));
    bench->lose = NULL;
    restart_third();
    assert_null(handover_unpack(fronts[3], &host, buffer_span(&packed)));
    buffer_free(&packed);
    pass(2000);
    hears(cache, "+OK");
}

static struct buffer carried;

static void pack_third(void)
{
    carried = (struct buffer){.heap = heap};
    handover_leave(fronts[3]);
    for (int waits = 0; waits < 200 && !handover_rests(fronts[3]); waits++)
        pass(100);
    assert_true(handover_pack(fronts[3], &(struct handover_host){.name = name_by_id}, &carried));
    stop(3);
}

/* Returns the only client of node 3, or NULL if that has stayed behind. */
static struct connection *unpack_third(void)
{
    struct connection *client = NULL;
    start(3, false);
    const struct handover_host host = {&client, name_by_id, accept_at_third};
    assert_null(handover_unpack(fronts[3], &host, buffer_span(&carried)));
    buffer_free(&carried);
    join_third();
    return client;
}

static bool is_of_chosen_group(struct bench *network, const struct header *header)
{
    return header->group == network->word;
}

static void a_watcher_of_views_is_closed_even_if_it_is_in_wait(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    ask(client, "HELLO 3;GROUP.WATCH default;SET k 1;WAIT 9 0", "*+OK");
    pack_third();
    assert_true(connection_closing(unpack_third()));
}

static void a_reader_keeps_its_position_after_a_split(void **state)
{
    (void)state;
    ask(writer, "XADD s 1-1 f v", "$3 1-1");
    struct connection *client = connect_to(3);
    ask(client, "XREAD BLOCK 0 STREAMS s $", "");
    split_first();
    pass(3000);
    pack_third();
    ask(writer, "XADD s 2-2 f v", "$3 2-2");
    hears(unpack_third(), "?1 ?2 $1 s ?1 ?2 $3 2-2 *");
}

static void one_that_has_no_position_yet_is_refused(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    split_first();
    pass(3000);
    send_to(writer, "SHARD.SPLIT shard-1");
    pass(3000);
    ask(writer, "XADD a 1-1 f v;XADD b 1-1 f v", "[+:$]* $3 1-1 $3 1-1");
    bench->lose = is_of_shard;
    ask(client, "XREAD BLOCK 0 STREAMS a b $ $", "");
    assert_non_null(block_client_of(client)->span_wait);
    pack_third();
    bench->lose = NULL;
    client = unpack_third();
    assert_non_null(client);
    hears(client, "-TRYAGAIN *");
}

static void a_reader_gets_no_old_entries_of_a_stream_that_a_commit_holds(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    bench->word = make_group("1,2,3");
    ask(writer, "XADD s 1-1 f v", "$3 1-1");
    ask(client, "XREAD BLOCK 0 STREAMS s $", "");
    ask(writer, "TX.BEGIN;SET a:k 1;XADD s 2-2 f v", "+OK +OK $3 2-2");
    bench->lose = is_of_chosen_group;
    ask(writer, "TX.COMMIT", "");
    handover_leave(fronts[3]);
    pass(100);
    bench->lose = NULL;
    pass(3000);
    hears(writer, "+OK");
    pack_third();
    client = unpack_third();
    assert_non_null(client);
    hears(client, "?1 ?2 $1 s ?1 ?2 $3 2-2 *");
}

static void carry_reader(const char *modes, const char *heard)
{
    struct connection *client = connect_to(3);
    ask(client, modes, "*+OK +OK");
    ask(client, "XREAD BLOCK 0 STREAMS s $", "");
    pack_third();
    ask(writer, "XADD s 1-1 f v", "$3 1-1");
    client = unpack_third();
    hears(client, "* 1-1 ?2 $1 f $1 v");
    ask(writer, "XADD s 2-2 f v", "$3 2-2");
    hears(client, heard);
    ask(client, "CLIENT TRACKINGINFO", "%3 $5 flags ~2 *"); /* the exception is used up */
}

static void a_reader_keeps_its_caching_yes(void **state)
{
    (void)state;
    carry_reader("HELLO 3;CLIENT TRACKING on OPTIN;CLIENT CACHING yes", ">2 $10 invalidate ?1 $1 s");
}

static void a_reader_keeps_its_caching_no(void **state)
{
    (void)state;
    carry_reader("HELLO 3;CLIENT TRACKING on OPTOUT;CLIENT CACHING no", "");
}

static void a_transaction_with_a_guarded_write_still_needs_memory(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    ask(client, "MULTI;GUARD door 1 SET k v", "+OK +QUEUED");
    pack_third();
    client = unpack_third();
    struct connection *other = connect_to(3);
    ask(other, "SET other v;CONFIG SET maxmemory 1", "+OK +OK");
    pass(2000);
    ask(client, "EXEC", "-EXECABORT *OOM*");
}

/* Returns the version of the watched key. */
static uint64_t watch_in_a_group(void)
{
    struct connection *client = connect_to(3);
    uint64_t version = make_group_with_key();
    ask(client, "WATCH a:k", "+OK");
    return version;
}

static void a_watch_in_a_group_is_kept(void **state)
{
    (void)state;
    (void)watch_in_a_group();
    pack_third();
    struct connection *client = unpack_third();
    ask(client, "MULTI;GET a:k;EXEC", "+OK +QUEUED \\*1 $3 old");
}

static void a_watch_fails_if_its_group_was_dropped_before(void **state)
{
    (void)state;
    uint64_t version = watch_in_a_group();
    replace_group("1,2", version);
    pack_third();
    struct connection *client = unpack_third();
    ask(client, "MULTI;GET a:k;EXEC", "+OK +QUEUED \\*-1");
}

static void a_watch_fails_if_its_group_is_dropped_meanwhile(void **state)
{
    (void)state;
    uint64_t version = watch_in_a_group();
    pack_third();
    replace_group("1,2", version);
    struct connection *client = unpack_third();
    ask(client, "MULTI;GET a:k;EXEC", "+OK +QUEUED \\*-1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_lock_outlasts_the_handover_of_a_member),
        TEST(and_that_of_a_node_without_a_copy),
        TEST(and_that_of_a_node_that_has_left_a_group_with_a_prefix),
        TEST(but_not_its_crash),
        TEST(a_shard_that_does_not_answer_is_given_up),
        TEST(a_reader_keeps_its_positions_at_a_node_without_a_copy),
        TEST(an_element_that_is_popped_while_its_waiter_is_taken_back_is_not_dropped),
        TEST(nor_is_it_dropped_by_the_next_process),
        TEST(a_waiter_that_is_deferred_while_it_is_taken_back_is_asked_again),
        TEST(tracking_that_waits_for_a_shard_begins_in_the_next_process),
        TEST(a_watcher_of_views_is_closed_even_if_it_is_in_wait),
        TEST(a_reader_keeps_its_position_after_a_split),
        TEST(one_that_has_no_position_yet_is_refused),
        TEST(a_reader_gets_no_old_entries_of_a_stream_that_a_commit_holds),
        TEST(a_reader_keeps_its_caching_yes),
        TEST(a_reader_keeps_its_caching_no),
        TEST(a_transaction_with_a_guarded_write_still_needs_memory),
        TEST(a_watch_in_a_group_is_kept),
        TEST(a_watch_fails_if_its_group_was_dropped_before),
        TEST(a_watch_fails_if_its_group_is_dropped_meanwhile),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
