/* Idle workers that wait for lists in two shards, at three whole nodes. A job wakes one of them, and none is left. */
#include "front/resp/block/block_state.h"
#include "front/resp/listen/listen_nodes_test.h"
#include "service/kv/wait/kv_ready.h"

enum { WORKERS = 30 };

static struct connection *workers[WORKERS];

static void let_workers_wait(const char *command, uint32_t first_node, uint32_t node_count)
{
    for (uint32_t i = 0; i < WORKERS; i++) {
        workers[i] = connect_to(first_node + i % node_count);
        send_to(workers[i], command);
        pass(0);
    }
    pass(100);
}

/* How many workers have got a job since the last call. */
static uint32_t served(void)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < WORKERS; i++) {
        if (connection_output(workers[i]).size > 0) {
            hears(workers[i], "*job*");
            count++;
        }
    }
    return count;
}

static uint64_t reads(void)
{
    uint64_t count = 0;
    for (uint32_t id = 1; id <= NODES; id++)
        count += node_counters(node_at(id))->reads;
    return count;
}

/* A worker that is woken for its second key reads the first one. The nodes make a few reads of their own. */
static void a_job_wakes_one_worker(void **state)
{
    enum { JOBS = 12 };
    (void)state;
    split_in_two();
    let_workers_wait("BRPOP a b 0", 1, NODES);
    uint64_t before = reads();
    for (int job = 0; job < JOBS; job++) {
        send_to(writer, "LPUSH b job");
        for (int waits = 0; served() == 0; waits++) {
            assert_true(waits < 10);
            pass(10);
        }
        hears(writer, ":1");
    }
    assert_in_range(reads() - before, JOBS, JOBS + JOBS / 2);
}

static void the_workers_of_a_node_are_served_in_their_order(void **state)
{
    (void)state;
    split_in_two();
    let_workers_wait("BZPOPMIN a b 0", 1, 1);
    ask(writer, "ZADD b 1 job1 2 job2 3 job3", ":3");
    for (int i = 0; i < 3; i++)
        hears(workers[i], "?3 $1 b $4 job*");
    ask(writer, "ZADD a 1 job", ":1");
    hears(workers[3], "?3 $1 a $3 job *");
    assert_int_equal(served(), 0);
}

static void many_jobs_go_to_as_many_workers(void **state)
{
    (void)state;
    split_in_two();
    let_workers_wait("BLMPOP 0 2 a b LEFT", 1, NODES);
    for (int job = 0; job < WORKERS / 2 + 1; job++)
        send_to(writer, "LPUSH a job;LPUSH b job");
    pass(500);
    connection_output_sent(writer, connection_output(writer).size);
    assert_int_equal(served(), WORKERS);
    ask(writer, "LLEN a;LLEN b", ":0 :2");
}

static void moves_between_shards_take_one_job_each(void **state)
{
    (void)state;
    split_in_two();
    let_workers_wait("BLMOVE b a LEFT LEFT 0", 1, NODES);
    ask(writer, "LPUSH b job job", ":2");
    pass(200);
    assert_int_equal(served(), 2);
    ask(writer, "LLEN a;LLEN b", ":2 :0");
}

/* Returns a worker at node 3 that has been called for b, and has yet to look at a. Another one waits behind it. */
static struct connection *call_first_worker(const char *command, uint32_t node_of_second)
{
    struct connection *first = connect_to(3);
    split_in_two();
    ask(first, command, "");
    workers[0] = connect_to(node_of_second);
    ask(workers[0], "BRPOP d b 0", "");
    send_to(writer, "LPUSH b job");
    (void)turn_and_check(fronts[1]);
    bench_settle(bench);
    for (int steps = 0; connection_output(writer).size == 0 || list_is_empty(&lookouts_of(fronts[3])->due); steps++) {
        assert_true(steps < 100);
        bench_advance(bench, NS_PER_MS);
        bench_settle(bench);
    }
    hears(writer, ":1");
    hears(first, "");
    return first;
}

static void expect_job_at_second_worker(void)
{
    pass(2 * READY_GRACE_MS);
    hears(workers[0], "?2 $1 b $3 job");
}

static void the_called_worker_leaves(void **state)
{
    connection_break(call_first_worker("BRPOP a b 0", *(uint32_t *)*state));
    expect_job_at_second_worker();
}

static void the_called_worker_times_out(void **state)
{
    struct connection *first = call_first_worker("BRPOP a b 0.29", *(uint32_t *)*state);
    bench_advance(bench, 100 * NS_PER_MS);
    expect_job_at_second_worker();
    hears(first, "\\*-1");
}

static void the_called_worker_takes_from_another_list(void **state)
{
    struct connection *first = call_first_worker("BRPOP a b 0", *(uint32_t *)*state);
    send_to(writer, "LPUSH a other");
    (void)turn_and_check(fronts[1]);
    bench_settle(bench);
    expect_job_at_second_worker();
    hears(first, "?2 $1 a $5 other");
}

static void the_node_of_the_called_worker_stops(void **state)
{
    (void)state;
    (void)call_first_worker("BRPOP a b 0", 2);
    stop(3);
    pass(3000);
    hears(workers[0], "?2 $1 b $3 job");
    start(3, false);
    join_third();
}

static bool is_of_group_for_third(struct bench *network, const struct header *header)
{
    return network->receiver == 3 && header->group == network->word;
}

/* The first worker cannot look at a, and the second one does not need that shard. */
static void the_called_worker_is_held_up(void **state)
{
    (void)state;
    struct connection *first = connect_to(3);
    split_in_two();
    ask(first, "BRPOP a b 0", "");
    workers[0] = connect_to(3);
    ask(workers[0], "BRPOP b d 0", "");
    bench->word = front_group_of_key(fronts[3], span_string("a"));
    bench->lose = is_of_group_for_third;
    ask(writer, "LPUSH b job", ":1");
    expect_job_at_second_worker();
    bench->lose = NULL;
    pass(3000);
    hears(first, "");
}

static void workers_wait_on_while_their_keys_move(void **state)
{
    (void)state;
    split_in_two();
    let_workers_wait("BRPOP a b 0", 1, NODES);
    send_to(connect_to(2), "SHARD.MERGE shard-1 shard-2");
    for (int job = 0; job < WORKERS - 2; job++) {
        send_to(writer, job % 2 == 0 ? "LPUSH a job" : "LPUSH b job");
        pass(50);
    }
    pass(2000);
    assert_int_equal(front_group_of_key(fronts[1], span_string("a")), front_group_of_key(fronts[1], span_string("b")));
    assert_int_equal(served(), WORKERS - 2);
    send_to(writer, "LPUSH a job;LPUSH b job");
    pass(200);
    assert_int_equal(served(), 2);
}

static void wrong_arguments_and_types_are_reported_behind_idle_workers(void **state)
{
    (void)state;
    split_in_two();
    let_workers_wait("BRPOP a b 0", 1, 1);
    ask(writer, "BRPOP a b -1;BRPOP a b soon", "-ERR timeout is negative -ERR timeout is not a float *");
    ask(writer, "BRPOP a b a 0.01", "\\*-1");
    ask(writer, "SET b text;BRPOP a b 0", "+OK -WRONGTYPE *");
    ask(writer, "DEL b;LPUSH b job", ":1 :1");
    assert_int_equal(served(), 1);
}

static uint32_t second_node;

static int set_up_at_one_node(void **state)
{
    second_node = 3;
    *state = &second_node;
    return set_up(state);
}

static int set_up_at_two_nodes(void **state)
{
    second_node = 2;
    *state = &second_node;
    return set_up(state);
}

/* clang-format off */
#define BOTH(name) {#name " at one node", name, set_up_at_one_node, tear_down, NULL}, \
                   {#name " at two nodes", name, set_up_at_two_nodes, tear_down, NULL}
/* clang-format on */

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_job_wakes_one_worker),
        TEST(the_workers_of_a_node_are_served_in_their_order),
        TEST(many_jobs_go_to_as_many_workers),
        TEST(moves_between_shards_take_one_job_each),
        BOTH(the_called_worker_leaves),
        BOTH(the_called_worker_times_out),
        BOTH(the_called_worker_takes_from_another_list),
        TEST(the_node_of_the_called_worker_stops),
        TEST(the_called_worker_is_held_up),
        TEST(workers_wait_on_while_their_keys_move),
        TEST(wrong_arguments_and_types_are_reported_behind_idle_workers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
