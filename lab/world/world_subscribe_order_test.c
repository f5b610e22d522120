/* A PUBLISH reaches the subscriptions that its node had received before it (front/resp/listen/listen_order.c).
 *
 * At each node one client subscribes to a fresh channel, behind other commands and without waiting for an answer. As
 * soon as the node has those bytes, another client publishes there, or causes a keyspace notification.
 *
 *     ORDER  the subscriber gets the message */
#include "front/resp/listen/listen_rules.h"
#include "lab/world/world_sites_testing.h"

enum { SUBSCRIBER, PUBLISHER };

/* What comes before the SUBSCRIBE, and behind it. */
static const char *const around[][2] = {
    {"SUBSCRIBE other\n", ""},
    {"SUBSCRIBE other\nUNSUBSCRIBE\nPSUBSCRIBE other*\n", ""},
    {"SET key 1\n", ""},
    {"GET key\nSET key 1\nGET key\n", ""},
    {"SUBSCRIBE other\nPING\n", ""},
    {"GET key\nPUBLISH nobody text\nGET key\n", ""},
    {"GET key\nMULTI\n", "EXEC\n"},
};

/* A subscription and what must reach it, around the number of the channel. The last four need notifications. */
static const struct way {
    const char *subscription, *before, *behind;
} ways[] = {
    {"SUBSCRIBE c", "PUBLISH c", " text\n"},
    {"SUBSCRIBE c", "EVAL \"return redis.call('PUBLISH', ARGV[1], 'text')\" 0 c", "\n"},
    {"SUBSCRIBE c", "MULTI\nPUBLISH c", " text\nEXEC\n"},
    {"PSUBSCRIBE ?", "PUBLISH c", " text\n"},
    {"SSUBSCRIBE c", "SPUBLISH c", " text\n"},
    {"SUBSCRIBE __keyspace@0__:c", "SET c", " text\n"},
    {"PSUBSCRIBE __*:c", "MULTI\nSET c", " text\nEXEC\n"},
    {"SUBSCRIBE __keyspace@0__:c", "TX.BEGIN\nSET c", " text\nTX.COMMIT\n"},
    {"SUBSCRIBE __keyspace@0__:c", "GET c", "\n"},
};

static struct {
    const char *events; /* notify-keyspace-events */
    struct round {
        enum { IDLE, SUBSCRIBED, PUBLISHED } step;
        const struct way *way;
        unsigned channel;
        int64_t published_ns;
    } rounds[SITES_MAX];
    unsigned channel_count, reached;
    bool configured;
} run;

static const struct way *draw_way(void)
{
    size_t count = sizeof ways / sizeof *ways;
    size_t usable = run.events == NULL ? count - 4 : strchr(run.events, 'm') == NULL ? count - 1 : count;
    return &ways[random_below(&sites.random, usable)];
}

static void subscribe(struct line *line, struct round *round)
{
    const char *const *words = around[random_below(&sites.random, sizeof around / sizeof *around)];
    line_close(line);
    (void)line_connects(line);
    *round = (struct round){.step = SUBSCRIBED, .way = draw_way(), .channel = ++run.channel_count};
    line_say(line, "%s", words[0]);
    line_say(line, "%s%u\n%s", round->way->subscription, round->channel, words[1]);
    assert_int_equal(line->sent.size, 0);
}

static void serve_subscriber(struct world *world, struct line *line, struct round *round)
{
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text);) {
        if (strstr(text, "message\r\n") == NULL)
            continue;
        run.reached++;
        round->step = IDLE;
    }
    if (round->step == PUBLISHED && world->now_ns > round->published_ns + 4 * NS_PER_S)
        world_fail(world, "ORDER", "\"%s\" has overtaken \"%s\"", round->way->before, round->way->subscription);
    if (round->step == IDLE && world->now_ns > 6 * NS_PER_S)
        subscribe(line, round);
}

static void serve_publisher(struct world *world, struct line *line, struct round *round)
{
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text);)
        assert_true(text[0] != '-');
    (void)line_connects(line);
    if (run.events != NULL && !run.configured) {
        line_say(line, "CONFIG SET notify-keyspace-events %s\n", run.events);
        run.configured = true;
    }
    if (round->step == SUBSCRIBED) {
        line_say(line, "%s%u%s", round->way->before, round->channel, round->way->behind);
        round->step = PUBLISHED;
        round->published_ns = world->now_ns;
    }
}

static void serve(struct world *world, struct line *line)
{
    struct round *round = &run.rounds[line->site->process->place];
    if (world->now_ns < 4 * NS_PER_S) /* until there is a leader */
        return;
    if (line->number == SUBSCRIBER)
        serve_subscriber(world, line, round);
    else if (line->number == PUBLISHER)
        serve_publisher(world, line, round);
}

static struct world_result run_with(const char *protocol, int64_t latency_ms, const char *events, const char *rule_off)
{
    struct world_options options = sites_calm();
    options.protocol = protocol_find(protocol);
    options.latency_ns = latency_ms * NS_PER_MS;
    options.time_ns = 20 * NS_PER_S;
    options.rules_off[0] = rule_off;
    memset(&run, 0, sizeof run);
    run.events = events;
    return sites_run(options, (struct sites_plot){.serve = serve, .whole = true});
}

static void no_publish_overtakes(void **state)
{
    static const char *const protocols[] = {"raft", "paxos", "pbft"};
    static const char *const events[] = {NULL, "KA", "KAm"};
    (void)state;
    for (size_t i = 0; i < sizeof protocols / sizeof *protocols; i++) {
        for (int64_t latency_ms = 1; latency_ms < 100; latency_ms += 60) {
            for (size_t j = 0; j < sizeof events / sizeof *events; j++) {
                assert_string_equal(run_with(protocols[i], latency_ms, events[j], 0).sentence, "");
                assert_true(run.reached > 20);
            }
        }
    }
}

static void a_publish_that_does_not_wait_is_found(void **state)
{
    (void)state;
    assert_string_equal(run_with("raft", 1, NULL, SAFEGUARD_SUBSCRIBE_FIRST).property, "ORDER");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_publish_overtakes),
        cmocka_unit_test(a_publish_that_does_not_wait_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
