/* Deadlines at three whole nodes whose clocks were an hour ahead, and have been set right. */
#include "front/resp/listen/listen_nodes_test.h"

enum { HOUR_MS = 3600000, TEXT_SIZE = 200 };

static void move_clock(uint32_t id, int64_t by_ms)
{
    bench->machines[id - 1].wall_ahead_ns += by_ms * NS_PER_MS;
}

static void move_clocks(int64_t by_ms)
{
    for (uint32_t id = 1; id <= NODES; id++)
        move_clock(id, by_ms);
    pass(3000);
}

static void get_ahead_and_back(void)
{
    move_clocks(HOUR_MS);
    ask(writer, "MSET a 0 b 0", "+OK");
    move_clocks(-HOUR_MS);
}

static long long clock_ms(void)
{
    return (bench->now_ns + bench->machines[0].wall_ahead_ns) / NS_PER_MS;
}

/* The first number of the command is a time of day, 4 s from now. */
static void lasts_until_its_deadline(const char *format, const char *answer)
{
    char text[TEXT_SIZE];
    long long deadline_ms = clock_ms() + 4000;
    const char *mark = strchr(format, '%');
    snprintf(text, sizeof text, "%.*s%lld%s", (int)(mark - format), format, deadline_ms, mark + 1);
    ask(writer, text, answer);
    pass(deadline_ms - clock_ms() - 300);
    send_to(writer, "EXISTS a");
    pass(600);
    hears(writer, ":1");
    ask(writer, "EXISTS a", ":0");
}

static void a_deadline_passes_by_the_clocks(void **state)
{
    (void)state;
    get_ahead_and_back();
    lasts_until_its_deadline("SET a 1 PXAT %", "+OK");
    lasts_until_its_deadline("SET a 1;PEXPIREAT a %", "+OK :1");
    lasts_until_its_deadline("HSET a f 1;HPEXPIREAT a % FIELDS 1 f", ":1 \\*1 :1");
}

static void a_script_over_shards_has_the_time_of_the_clocks(void **state)
{
    (void)state;
    split_in_two();
    get_ahead_and_back();
    lasts_until_its_deadline("EVAL \"redis.call('set', 'a', 1, 'pxat', ARGV[1]) "
                             "return math.abs(redis.call('time')[1] - ARGV[1] / 1000) < 10\" 2 a b %",
                             ":1");
}

static void one_clock_that_is_behind_changes_nothing(void **state)
{
    (void)state;
    move_clock(2, -HOUR_MS);
    pass(3000);
    lasts_until_its_deadline("SET a 1 PXAT %", "+OK");
}

static void the_lead_ends_when_the_clocks_catch_up(void **state)
{
    (void)state;
    get_ahead_and_back();
    move_clocks(HOUR_MS);
    lasts_until_its_deadline("SET a 1 PXAT %", "+OK");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_deadline_passes_by_the_clocks),
        TEST(a_script_over_shards_has_the_time_of_the_clocks),
        TEST(one_clock_that_is_behind_changes_nothing),
        TEST(the_lead_ends_when_the_clocks_catch_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
