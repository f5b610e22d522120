/* What INFO and SLOWLOG tell of the commands that clients sent. */
#include "front/resp/core/front.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/time.h"
#include "front/resp/core/test_client.h"

struct fixture {
    struct fake_world w;
    struct connection *c;
    int64_t clock_ns; /* moves on by step_ns at each look */
    int64_t step_ns;
    bool process_known;
};

static int64_t look(void *context)
{
    struct fixture *f = context;
    f->clock_ns += f->step_ns;
    return f->clock_ns;
}

static void look_process(void *context, struct front_process *out)
{
    const struct fixture *f = context;
    *out = (struct front_process){.user_us = f->process_known ? 1500000 : -1,
                                  .system_us = 250000,
                                  .children_user_us = 7,
                                  .resident_bytes = f->process_known ? 3 << 20 : 0,
                                  .machine_bytes = f->process_known ? UINT64_C(8) << 30 : 0,
                                  .system = f->process_known ? "Linux 6.1 x86_64" : NULL};
}

static void begin(struct fixture *f)
{
    struct front_options options;
    front_options_default(&options);
    options.host = (struct front_host){.context = f, .clock_ns = look, .look = look_process};
    *f = (struct fixture){.w = fake_world_create(&options), .clock_ns = 1};
    f->c = client_connect(&f->w);
}

static void end(struct fixture *f)
{
    assert_int_equal(fake_world_destroy(&f->w), 0);
}

#define ASK(text, answer) client_ask(&f.w, f.c, text "\r\n", answer)
#define HAS(text, part) assert_has(client_answer(&f.w, f.c, text "\r\n"), part)

static void took(struct fixture *f, int64_t us)
{
    f->w.node->taken_ns = 1;
    f->w.node->now_ns = 1 + us * NS_PER_US;
}

static void test_calls_failures_and_refusals(void **state)
{
    (void)state;
    struct fixture f;
    begin(&f);
    took(&f, 150);
    ASK("SET a x", "+OK\r\n");
    ASK("INCR a", "-ERR value is not an integer or out of range\r\n");
    ASK("INCR b", ":1\r\n");
    ASK("INCR", "-ERR wrong number of arguments for 'incr' command\r\n");
    HAS("NOSUCH", "-ERR unknown command");
    ASK("SELECT 0", "+OK\r\n");
    f.w.node->refuse = "CLUSTERDOWN no leader";
    f.w.node->refuse_kind = ANSWER_REFUSED;
    HAS("SET a 1", "-CLUSTERDOWN");
    f.w.node->refuse = "INDETERMINATE no answer";
    f.w.node->refuse_kind = ANSWER_INDETERMINATE;
    HAS("SET a 1", "-INDETERMINATE");
    f.w.node->refuse = NULL;
    const char *answer = client_answer(&f.w, f.c, "INFO commandstats errorstats stats\r\n");
    assert_has(answer, "cmdstat_incr:calls=2,usec=300,usec_per_call=150.00,rejected_calls=1,failed_calls=1\r\n");
    assert_has(answer, "cmdstat_set:calls=2,usec=300,usec_per_call=150.00,rejected_calls=1,failed_calls=1\r\n");
    assert_has(answer, "cmdstat_select:calls=1,usec=0,usec_per_call=0.00,rejected_calls=0,failed_calls=0\r\n");
    assert_has(answer, "errorstat_ERR:count=3\r\nerrorstat_CLUSTERDOWN:count=1\r\nerrorstat_INDETERMINATE:count=1\r\n");
    assert_has(answer, "total_error_replies:5\r\n");
    assert_has(answer, "total_commands_processed:5\r\n");
    ASK("CONFIG RESETSTAT", "+OK\r\n");
    answer = client_answer(&f.w, f.c, "INFO commandstats errorstats\r\n");
    assert_null(strstr(answer, "cmdstat_incr"));
    assert_null(strstr(answer, "errorstat_"));
    end(&f);
}

/* Those of a transaction count when they are executed, not when they are collected. */
static void test_transactions(void **state)
{
    (void)state;
    struct fixture f;
    begin(&f);
    ASK("SET s x", "+OK\r\n");
    ASK("MULTI\r\nINCR s\r\nGET s\r\nPING\r\nDISCARD", "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+OK\r\n");
    assert_null(strstr(client_answer(&f.w, f.c, "INFO commandstats\r\n"), "cmdstat_incr"));
    ASK("MULTI\r\nINCR s\r\nGET s\r\nPING\r\nEXEC",
        "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n-ERR value is not an integer or out of range\r\n$1\r\nx\r\n"
        "+PONG\r\n");
    const char *answer = client_answer(&f.w, f.c, "INFO commandstats errorstats\r\n");
    assert_has(answer, "cmdstat_incr:calls=1,usec=0,usec_per_call=0.00,rejected_calls=0,failed_calls=1\r\n");
    assert_has(answer, "cmdstat_get:calls=1,");
    assert_has(answer, "cmdstat_ping:calls=1,");
    assert_has(answer, "cmdstat_exec:calls=1,");
    assert_has(answer, "cmdstat_multi:calls=2,");
    assert_has(answer, "errorstat_ERR:count=1\r\n");
    end(&f);
}

static void test_rates(void **state)
{
    (void)state;
    struct fixture f;
    begin(&f);
    for (int i = 0; i < 400; i++) {
        ASK("PING", "+PONG\r\n");
        f.w.now_ns += 10 * NS_PER_MS;
        fake_world_turn(&f.w);
    }
    HAS("INFO stats", "instantaneous_ops_per_sec:100\r\n");
    f.w.now_ns += 4000 * NS_PER_MS; /* an idle node has no turns */
    fake_world_turn(&f.w);
    HAS("INFO stats", "instantaneous_ops_per_sec:0\r\n");
    end(&f);
}

static void test_slowlog(void **state)
{
    (void)state;
    struct fixture f;
    begin(&f);
    took(&f, 9999);
    ASK("SET a 1", "+OK\r\n");
    ASK("SLOWLOG LEN", ":0\r\n");
    took(&f, 10000);
    ASK("CLIENT SETNAME me", "+OK\r\n");
    ASK("SET a 1", "+OK\r\n");
    ASK("SLOWLOG GET", "*1\r\n*6\r\n:0\r\n:1700000000\r\n:10000\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n"
                       "$15\r\n127.0.0.1:50000\r\n$2\r\nme\r\n");
    ASK("CONFIG SET slowlog-max-len 2", "+OK\r\n");
    ASK("INCR a\r\nINCR b\r\nINCR c", ":2\r\n:1\r\n:1\r\n");
    ASK("SLOWLOG LEN", ":2\r\n");
    HAS("SLOWLOG GET 1", "*1\r\n*6\r\n:3\r\n");
    HAS("SLOWLOG GET -1", "*2\r\n*6\r\n:3\r\n");
    ASK("SLOWLOG GET -2", "-ERR count should be greater than or equal to -1\r\n");
    ASK("SLOWLOG GET x", "-ERR count should be greater than or equal to -1\r\n");
    ASK("SLOWLOG GET 1 2", "-ERR unknown subcommand or wrong number of arguments for 'GET'. Try SLOWLOG HELP.\r\n");
    ASK("SLOWLOG FOO", "-ERR unknown subcommand 'FOO'. Try SLOWLOG HELP.\r\n");
    ASK("SLOWLOG LEN x", "-ERR wrong number of arguments for 'slowlog|len' command\r\n");
    HAS("SLOWLOG HELP", "RESET");
    ASK("CONFIG SET slowlog-log-slower-than -1", "+OK\r\n");
    ASK("CONFIG GET slowlog-*",
        "*4\r\n$23\r\nslowlog-log-slower-than\r\n$2\r\n-1\r\n$15\r\nslowlog-max-len\r\n$1\r\n2\r\n");
    ASK("SLOWLOG RESET", "+OK\r\n");
    ASK("INCR a", ":3\r\n");
    ASK("SLOWLOG LEN", ":0\r\n");
    end(&f);
}

/* A turn tells one time to all that it does; a command that may work for long is measured to its end. */
static void test_slow_by_itself(void **state)
{
    (void)state;
    struct fixture f;
    begin(&f);
    f.w.node->taken_ns = f.w.node->now_ns = 1;
    f.step_ns = 20 * NS_PER_MS;
    ASK("GET a", "$-1\r\n");
    ASK("SLOWLOG LEN", ":0\r\n");
    HAS("KEYS *", "*1\r\n");
    HAS("SLOWLOG GET", "*1\r\n$4\r\nKEYS\r\n" + 4);
    HAS("COMMAND", "setnx");
    HAS("SLOWLOG GET 1", "*1\r\n*6\r\n:");
    ASK("MULTI\r\nSET a 1\r\nGET a\r\nEXEC", "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n$1\r\n1\r\n");
    HAS("SLOWLOG GET 1", "*3\r\n$4\r\nEXEC\r\n$3\r\nset\r\n$3\r\nget\r\n");
    end(&f);
}

static void test_long_entries_are_cut(void **state)
{
    (void)state;
    struct fixture f;
    begin(&f);
    took(&f, 20000);
    f.clock_ns = f.w.node->now_ns;
    char text[600] = "SET a ";
    memset(text + 6, 'v', 130);
    strcpy(text + 136, "\r\n");
    HAS("PING", "PONG");
    assert_has(client_answer(&f.w, f.c, text), "OK");
    HAS("SLOWLOG GET 1", "vvv... (2 more bytes)\r\n");
    strcpy(text, "MGET");
    for (int i = 0; i < 40; i++)
        strcat(text, " k");
    strcat(text, "\r\n");
    (void)client_answer(&f.w, f.c, text);
    HAS("SLOWLOG GET 1", "*32\r\n$4\r\nMGET\r\n$1\r\nk\r\n");
    HAS("SLOWLOG GET 1", "$1\r\nk\r\n$23\r\n... (10 more arguments)\r\n$15\r\n");
    end(&f);
}

/* What the host knows of the process is told, and what it does not know is left out. */
static void test_process(void **state)
{
    (void)state;
    struct fixture f;
    begin(&f);
    const char *answer = client_answer(&f.w, f.c, "INFO\r\n");
    static const char *const fields[] = {"\nos:",       "used_memory_rss", "mem_fragmentation", "total_system_memory",
                                         "used_cpu_sys", "executable"};
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
        assert_null(strstr(answer, fields[i]));
    f.process_known = true;
    answer = client_answer(&f.w, f.c, "INFO\r\n");
    assert_has(answer, "\r\nos:Linux 6.1 x86_64\r\n");
    assert_has(answer, "used_memory_rss:3145728\r\nused_memory_rss_human:3.00M\r\nmem_fragmentation_ratio:");
    assert_has(answer, "total_system_memory:8589934592\r\ntotal_system_memory_human:8.00G\r\n");
    assert_has(answer, "used_cpu_sys:0.250000\r\nused_cpu_user:1.500000\r\nused_cpu_sys_children:0.000000\r\n"
                       "used_cpu_user_children:0.000007\r\n");
    end(&f);
}

static uint64_t field(struct fixture *f, const char *name)
{
    const char *at = strstr(client_answer(&f->w, f->c, "INFO everything\r\n"), name);
    assert_non_null(at);
    return strtoull(at + strlen(name), NULL, 10);
}

static void test_peak_and_last_save(void **state)
{
    (void)state;
    struct fixture f;
    begin(&f);
    uint64_t before = field(&f, "used_memory_peak:");
    struct connection *others[200];
    for (int i = 0; i < 200; i++)
        others[i] = client_connect(&f.w);
    f.w.now_ns += 200 * NS_PER_MS;
    fake_world_turn(&f.w);
    for (int i = 0; i < 200; i++)
        front_disconnected(f.w.front, others[i]);
    assert_true(field(&f, "used_memory_peak:") > before + 200 * 100);
    assert_true(field(&f, "used_memory_peak:") > field(&f, "used_memory:"));
    assert_int_equal(field(&f, "rdb_last_save_time:"), 1700000000); /* none yet: when the node began */
    f.w.node->saving = (struct node_saving){.saved_wall_ns = 1700000100 * NS_PER_S, .took_ns = 3 * NS_PER_S};
    assert_int_equal(field(&f, "rdb_last_save_time:"), 1700000100);
    assert_int_equal(field(&f, "rdb_last_bgsave_time_sec:"), 3);
    f.w.node->saving.failed = true;
    HAS("INFO persistence", "rdb_last_bgsave_status:err\r\n");
    end(&f);
}

static void test_time_between_turns(void **state)
{
    (void)state;
    struct fixture f;
    begin(&f);
    f.clock_ns = f.w.now_ns + 40 * NS_PER_MS;
    HAS("TIME", "1700000000\r\n$6\r\n163456\r\n");
    HAS("INFO server", "server_time_usec:1700000000163456\r\n");
    HAS("LOCKSTEP CLOCK", "time_us\r\n:1700000000163456\r\n");
    end(&f);
}

static void test_wait_counts_from_its_arrival(void **state)
{
    (void)state;
    struct fixture f;
    begin(&f);
    HAS("SET a 1", "+OK");
    f.clock_ns = f.w.now_ns + 40 * NS_PER_MS;
    client_send(&f.w, f.c, "WAIT 9 30\r\n");
    f.w.now_ns = f.clock_ns + 29 * NS_PER_MS;
    fake_world_turn(&f.w);
    client_expect(f.c, "");
    f.w.now_ns += NS_PER_MS;
    HAS("PING", "\r\n+PONG");
    end(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_calls_failures_and_refusals),
        cmocka_unit_test(test_transactions),
        cmocka_unit_test(test_rates),
        cmocka_unit_test(test_slowlog),
        cmocka_unit_test(test_slow_by_itself),
        cmocka_unit_test(test_long_entries_are_cut),
        cmocka_unit_test(test_process),
        cmocka_unit_test(test_peak_and_last_save),
        cmocka_unit_test(test_time_between_turns),
        cmocka_unit_test(test_wait_counts_from_its_arrival),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
