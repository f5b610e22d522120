/* Locks and waiting clients, where they meet threads and crashes, at three whole nodes. */
#include "front/resp/listen/listen_nodes_test.h"

enum { SHARD = 1 };

static void run_jobs(void *context, node_job *job, void *job_context, uint32_t count)
{
    (void)context;
    for (uint32_t place = 0; place < count; place++)
        job(job_context, place);
}

static void restart_all(int64_t down_ms, struct crew_door crew)
{
    for (uint32_t id = 1; id <= NODES; id++)
        stop(id);
    pass(down_ms);
    for (uint32_t id = 1; id <= NODES; id++)
        bench_machine(bench, id)->options.crew = crew;
    start_and_join(false);
    pass(3000);
}

static uint64_t executed_ahead(void)
{
    return node_counters(node_at(1))->executed_ahead + node_counters(node_at(2))->executed_ahead;
}

/* One of the two members serves node 3, and so executes its commands on the loop. The other one uses a job. */
static void a_job_binds_a_lease_to_a_node_without_a_copy(void **state)
{
    (void)state;
    restart_all(0, (struct crew_door){.run = run_jobs, .always = true});
    struct connection *holder = connect_to(3);
    split_first();
    pass(3000);
    plan(SHARD, 2);
    pass(3000);
    struct connection *other = connect_to(1);
    ask(other, "LOCK.ACQUIRE first TTL 600000 BOUND", ":*");
    ask(holder, "SET k v", "+OK");
    uint64_t before = executed_ahead();
    ask(holder, "ONCE token LOCK.ACQUIRE second TTL 600000 BOUND", ":*");
    assert_true(executed_ahead() > before);
    for (uint32_t id = 1; id <= 2; id++) {
        struct connection *reader = connect_to(id);
        ask(reader, "LOCK.INFO second", "* node :3 *");
    }
}

/* No client has waited yet, so the group keeps no view of its nodes. */
static void the_first_lease_of_a_group_ends_with_its_node(void **state)
{
    (void)state;
    struct connection *holder = connect_to(3);
    ask(holder, "ONCE token LOCK.ACQUIRE job TTL 600000 BOUND", ":*");
    pass(1000);
    ask(writer, "LOCK.INFO job", "* node :3 *");
    stop(3);
    pass(8000);
    ask(writer, "LOCK.ACQUIRE job TTL 1000", ":*");
    start(3, false);
    join_third();
}

static void a_message_goes_to_no_client_from_before_a_crash_of_all_nodes(void **state)
{
    (void)state;
    for (uint32_t id = 1; id <= NODES; id++)
        send_to(connect_to(id), "QUEUE.GET jobs");
    pass(100);
    ask(writer, "QUEUE.PUT jobs only DELAY 2000 ATTEMPTS 1", ":1");
    restart_all(3000, (struct crew_door){0});
    struct connection *worker = connect_to(1);
    ask(worker, "QUEUE.POLL jobs", "* $4 only :1 :1 *");
}

static void wait_does_not_keep_a_client_that_has_left(void **state)
{
    (void)state;
    struct connection *alone = connect_to(2), *pipelines = connect_to(3), *listens = connect_to(2);
    ask(alone, "SET a 1;WAIT 3 0", "+OK");
    ask(pipelines, "SET a 1;WAIT 3 0;SET copied 1", "+OK");
    bool is_read = connection_wants_read(pipelines);
    send_to(listens, "SET a 1;WAIT 2 0;PING");
    connection_input_over(alone);
    connection_input_over(pipelines);
    connection_input_over(listens);
    pass(node_request_timeout_ns(node_at(2)) / NS_PER_MS + 100);
    hears(listens, "+OK :2 +PONG");
    hears(alone, ":2");
    hears(pipelines, ":2");
    assert_true(is_read && connection_closing(alone) && connection_closing(pipelines));
    ask(writer, "EXISTS copied", ":0");
}

static void wait_reaches_the_replicas_that_info_announces(void **state)
{
    (void)state;
    split_first();
    pass(3000);
    ask(writer, "INFO replication;WAIT 2 0", "* connected_slaves:2 * :2");
    plan(SHARD, 2);
    pass(3000);
    for (uint32_t id = 1; id <= NODES; id++) {
        struct connection *client = connect_to(id);
        ask(client, "WAIT 1 0;SET k v;WAIT 1 0;INFO replication", ":1 +OK :1 * connected_slaves:1 *");
        send_to(client, "INFO replication");
        pass(0);
        assert_false(front_glob(span_string("*slave0:*"), connection_output(client)));
    }
}

static void wait_with_a_timeout_outlasts_the_input(void **state)
{
    (void)state;
    struct connection *client = connect_to(2);
    ask(client, "SET a 1;WAIT 3 20000;PING", "+OK");
    connection_input_over(client);
    pass(19000);
    hears(client, "");
    pass(1000);
    hears(client, ":2 +PONG");
}

static void a_blocked_client_that_stops_sending_gets_no_reply(void **state)
{
    (void)state;
    struct connection *client = connect_to(2);
    ask(client, "PING;BLPOP jobs 0", "+PONG");
    connection_input_over(client);
    pass(100);
    hears(client, "");
    assert_int_equal(connection_unanswered(client), 0);
    ask(writer, "RPUSH jobs x;LLEN jobs", ":1 :1");
}

static void a_client_is_idle_only_from_its_last_reply(void **state)
{
    (void)state;
    struct connection *counts = connect_to(2), *deferred = connect_to(2);
    ask(writer, "TX.BEGIN;SET held 1", "+OK +OK");
    send_to(counts, "CONFIG SET timeout 1;SET a 1;WAIT 3 1300");
    send_to(deferred, "INCR held");
    pass(1300);
    ask(writer, "TX.COMMIT", "+OK");
    ask(counts, "PING", "+OK +OK :2 +PONG");
    ask(deferred, "PING", ":2 +PONG");
    pass(1300);
    assert_true(connection_closing(counts) && connection_closing(deferred));
}

static void a_client_that_waits_for_the_users_is_not_idle(void **state)
{
    (void)state;
    stop(3);
    start(3, false);
    fronts[3]->client_timeout_ns = NS_PER_S;
    struct connection *subscriber = connect_to(3);
    send_to(subscriber, "SUBSCRIBE c");
    pass(4000);
    assert_true(is_parked(subscriber, PARK_USERS));
    join_third();
    hears(subscriber, "* subscribe $1 c :1");
}

static void an_exec_that_a_split_repeats_does_not_watch_in_another_group(void **state)
{
    (void)state;
    struct connection *client = connect_to(2), *holder = connect_to(3);
    uint64_t version = make_group_with_key();
    send_to(writer, "SHARD.SPLIT shard-1 INTO 2"); /* x goes to the newest group, which a transaction takes first */
    pass(3000);
    hears(writer, "+OK");
    ask(holder, "TX.BEGIN;SET x 1", "+OK +OK");
    ask(client, "WATCH a:k;MULTI;SET x 2;EXEC", "+OK +OK +QUEUED");
    replace_group("1", version);
    char split[128];
    uint32_t shard = front_group_of_key(fronts[1], span_string("x"));
    snprintf(split, sizeof split, "SHARD.SPLIT %s INTO 2", front_name_of_group(fronts[1], shard));
    send_to(writer, split);
    pass(300);
    send_to(holder, "TX.ABORT");
    pass(3000);
    hears(writer, "+OK");
    hears(client, "\\*-1");
}

static void a_deferred_exec_does_not_watch_in_another_group(void **state)
{
    (void)state;
    struct connection *client = connect_to(2);
    uint64_t version = make_group_with_key();
    ask(writer, "SETRANGE a:long 900000 x", ":*");
    ask(client, "CONFIG SET client-output-buffer-limit \"normal 2mb 0 0\"", "+OK");
    ask(client, "WATCH a:k", "+OK");
    for (int i = 0; i < 8; i++)
        send_to(client, "GETEX a:long");
    send_to(client, "MULTI;SET a:done 1;EXEC");
    pass(100);
    const struct slot *last = connection_slot(client, client->tail - 1);
    assert_true(last->meaning == MEANING_EXEC && last->deferred); /* until the client reads */
    replace_group("1", version);
    connection_output_sent(client, connection_output(client).size);
    pass(1000);
    hears(client, "* +OK +QUEUED \\*-1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_job_binds_a_lease_to_a_node_without_a_copy),
        TEST(the_first_lease_of_a_group_ends_with_its_node),
        TEST(a_message_goes_to_no_client_from_before_a_crash_of_all_nodes),
        TEST(wait_does_not_keep_a_client_that_has_left),
        TEST(wait_reaches_the_replicas_that_info_announces),
        TEST(wait_with_a_timeout_outlasts_the_input),
        TEST(a_blocked_client_that_stops_sending_gets_no_reply),
        TEST(a_client_is_idle_only_from_its_last_reply),
        TEST(a_client_that_waits_for_the_users_is_not_idle),
        TEST(an_exec_that_a_split_repeats_does_not_watch_in_another_group),
        TEST(a_deferred_exec_does_not_watch_in_another_group),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
