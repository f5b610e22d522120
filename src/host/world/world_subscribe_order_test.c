/* A PUBLISH reaches the subscriptions that its node had received before it (front/listen/listen_order.c).
 *
 * At each node one client subscribes to a fresh channel, behind other commands and without waiting for an answer. As
 * soon as the node has those bytes, another client publishes there.
 *
 *     ORDER  the PUBLISH counts the subscriber */
#include "contract/safeguard.h"
#include "host/world/world_sites_testing.h"

enum { SUBSCRIBER, PUBLISHER };

/* What comes before the SUBSCRIBE, and behind it. */
static const char *const around[][2] = {
    {"SUBSCRIBE other\n", ""},
    {"SUBSCRIBE other\nUNSUBSCRIBE\nPSUBSCRIBE other*\n", ""},
    {"SET key 1\n", ""},
    {"GET key\nSET key 1\nGET key\n", ""},
    {"SUBSCRIBE other\nPING\n", ""},
    {"GET key\nMULTI\n", "EXEC\n"},
};

static const char *const publications[][2] = {
    {"PUBLISH c", " text\n"},
    {"EVAL \"return redis.call('PUBLISH', ARGV[1], 'text')\" 0 c", "\n"},
    {"MULTI\nPUBLISH c", " text\nEXEC\n"},
};

static struct {
    enum { IDLE, SUBSCRIBED, PUBLISHED } steps[SITES_MAX];
    unsigned channels[SITES_MAX], channel_count, reached;
} run;

static void subscribe(struct line *line, uint32_t place)
{
    const char *const *words = around[random_below(&sites.random, sizeof around / sizeof *around)];
    line_close(line);
    (void)line_connects(line);
    run.channels[place] = ++run.channel_count;
    line_say(line, "%s", words[0]);
    line_say(line, "SUBSCRIBE c%u\n%s", run.channels[place], words[1]);
    assert_int_equal(line->sent.size, 0);
    run.steps[place] = SUBSCRIBED;
}

static void hear_count(struct world *world, struct line *line, uint32_t place)
{
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text);) {
        if (text[0] == '+')
            continue;
        if (strstr(text, ":1\r\n") == NULL)
            world_fail(world, "ORDER", "a PUBLISH at node %u has overtaken a SUBSCRIBE: %s", place + 1, text);
        run.reached++;
        run.steps[place] = IDLE;
    }
}

static void serve(struct world *world, struct line *line)
{
    uint32_t place = line->site->process->place;
    if (world->now_ns < 4 * NS_PER_S) /* until there is a leader */
        return;
    if (line->number == SUBSCRIBER && run.steps[place] == IDLE)
        subscribe(line, place);
    if (line->number != PUBLISHER)
        return;
    hear_count(world, line, place);
    (void)line_connects(line);
    if (run.steps[place] == SUBSCRIBED) {
        const char *const *words =
            publications[random_below(&sites.random, sizeof publications / sizeof *publications)];
        line_say(line, "%s%u%s", words[0], run.channels[place], words[1]);
        run.steps[place] = PUBLISHED;
    }
}

static struct world_result run_with(const char *protocol, int64_t latency_ms, uint32_t safeguards_off)
{
    struct world_options options = sites_calm();
    options.protocol = protocol_find(protocol);
    options.latency_ns = latency_ms * NS_PER_MS;
    options.time_ns = 20 * NS_PER_S;
    options.safeguards_off = safeguards_off;
    memset(&run, 0, sizeof run);
    return sites_run(options, (struct sites_plot){.serve = serve, .whole = true});
}

static void no_publish_overtakes(void **state)
{
    static const char *const protocols[] = {"raft", "paxos", "pbft"};
    (void)state;
    for (size_t i = 0; i < sizeof protocols / sizeof *protocols; i++) {
        for (int64_t latency_ms = 1; latency_ms < 100; latency_ms += 60) {
            assert_string_equal(run_with(protocols[i], latency_ms, 0).sentence, "");
            assert_true(run.reached > 20);
        }
    }
}

static void a_publish_that_does_not_wait_is_found(void **state)
{
    (void)state;
    assert_string_equal(run_with("raft", 1, 1 << SAFEGUARD_SUBSCRIBE_FIRST).property, "ORDER");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_publish_overtakes),
        cmocka_unit_test(a_publish_that_does_not_wait_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
