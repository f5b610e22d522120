/* Listeners under all faults, and across restarts that hand their connections over (world_sites_testing.h).
 *
 * Writers raise the key n and publish a fresh number in one transaction, and set the key e for some milliseconds.
 *
 *     MESSAGE  a subscriber hears each number, once, in the order of the log, until it is closed; and when it reads n,
 *              that counts just the messages up to the last one that it has heard
 *     CACHE    a client that keeps all answers until they are invalidated is never answered anything else
 *
 * `world_listening_test FIRST LAST` runs those seeds. */
#include "lab/world/world_sites_testing.h"
#include "node/node_rules.h"
#include "service/commands.h"

enum role { WRITES, SUBSCRIBES, CACHES };
enum { KEYS = 3, MESSAGES_MAX = 1 << 16, UNKNOWN = -1 };
enum { ALL_JUDGED = 1 << SUBSCRIBES | 1 << CACHES };
static const char keys[KEYS + 1] = "nem";

struct user {
    struct line *line;
    const char *awaited; /* a letter for each answer: the key that it tells, or '.' */
    int64_t cached[KEYS];
    int64_t heard; /* how many messages there were up to its last */
    bool subscribed;
};

static struct {
    struct user users[SITES_MAX][SITE_LINES];
    unsigned judged; /* a bit for each role */
    uint64_t index;  /* of the last message */
    int64_t sent, ordered;
    int64_t places[MESSAGES_MAX]; /* of each number among the messages, from 1 */
} run;

static uint64_t messages, hits, invalidations;

static int64_t number_of(struct span digits)
{
    int64_t number = 0;
    for (size_t i = 0; i < digits.size; i++)
        number = number * 10 + digits.data[i] - '0';
    return number;
}

static const char *applied(void *context, uint32_t place, const struct delivery *delivery)
{
    (void)context, (void)place;
    struct span rest = delivery->command.arguments, last = {0};
    struct command inner;
    if (delivery->command.op != OP_EXEC || delivery->index <= run.index)
        return NULL;
    while (argument_next(&rest, &last))
        ;
    if (!command_open(last, &inner) || inner.op != OP_PUBLISH)
        return NULL;
    while (argument_next(&inner.arguments, &last))
        ;
    run.index = delivery->index;
    run.places[number_of(last)] = ++run.ordered;
    return NULL;
}

/* ---- judging ---- */

static void hear_message(struct world *world, struct user *user, int64_t count, int64_t step)
{
    if (step == 0 && user->line->ending && count > user->heard)
        return; /* it is being closed, and gets the answers that it is owed */
    if ((run.judged >> SUBSCRIBES & 1) != 0 && user->heard != UNKNOWN && count != user->heard + step)
        world_fail(world, "MESSAGE", "a subscriber %s %lld after message %lld", step > 0 ? "heard" : "read",
                   (long long)count, (long long)user->heard);
    user->heard = count;
    messages += (uint64_t)step;
}

static void hear_value(struct world *world, struct user *user, char key, int64_t value)
{
    int64_t *cached = &user->cached[strchr(keys, key) - keys];
    if ((run.judged >> CACHES & 1) != 0 && *cached != UNKNOWN && *cached != value)
        world_fail(world, "CACHE", "%c is answered as %lld, and %lld was not invalidated", key, (long long)value,
                   (long long)*cached);
    hits += *cached != UNKNOWN;
    *cached = value;
}

static void hear(struct world *world, struct user *user, enum role role, const char *text)
{
    long long number = 0; /* for null too */
    char key = 0;
    if (sscanf(text, ">3 $7 message $1 c $%*d %lld", &number) == 1) {
        hear_message(world, user, run.places[number], 1);
    } else if (strstr(text, "invalidate") != NULL) {
        bool one = sscanf(text, ">2 $10 invalidate *1 $1 %c", &key) == 1;
        for (int i = 0; i < KEYS; i++)
            user->cached[i] = one && keys[i] != key ? user->cached[i] : UNKNOWN;
        invalidations++;
    } else {
        key = *user->awaited++;
        assert_int_not_equal(key, '\0');
        user->subscribed |= role == SUBSCRIBES ? text[0] == '>' : text[0] == '+';
        if (key == '.' || text[0] == '-')
            return;
        if (sscanf(text, "$%*d %lld", &number) != 1 && sscanf(text, "*2 $%*d %lld", &number) != 1)
            assert_non_null(strchr(text, '_'));
        if (role == SUBSCRIBES)
            hear_message(world, user, number, 0);
        else
            hear_value(world, user, key, number);
    }
}

/* ---- asking ---- */

static void say(struct user *user, const char *commands, const char *awaited)
{
    user->awaited = awaited;
    line_say(user->line, "%s", commands);
}

static void ask(struct user *user, enum role role)
{
    static const char *const reads[][2] = {
        {"GET n\n", "n"},
        {"SET other 1\nGET n\n", ".n"},
        {"GET e\nGET n\nSET other 1\nGET e\nGET m\n", "en.em"},
        {"MULTI\nGET m\nINCR m\nEXEC\nGET m\n", "...mm"},
        {"READONLY\nGET n\nGET e\nREADWRITE\n", ".ne."},
    };
    char text[1280];
    if (role == WRITES) {
        assert_true(++run.sent < MESSAGES_MAX);
        snprintf(text, sizeof text, "MULTI\nINCR n\nSET e %lld PX 30\nSET pad %01000d\nPUBLISH c %lld\nEXEC\n",
                 (long long)run.sent, 0, (long long)run.sent);
        say(user, text, "......");
    } else if (user->subscribed) {
        const char *const *read = reads[random_below(&sites.random, role == CACHES ? sizeof reads / sizeof *reads : 2)];
        say(user, read[0], read[1]);
    } else if (role == SUBSCRIBES) {
        say(user, "HELLO 3\nSUBSCRIBE c\n", "..");
    } else {
        bool all = random_chance(&sites.random, 1, 3);
        say(user,
            all ? "HELLO 3\nCLIENT TRACKING on BCAST PREFIX n PREFIX e PREFIX m\n" : "HELLO 3\nCLIENT TRACKING on\n",
            "..");
    }
}

static void serve(struct world *world, struct line *line)
{
    enum role role = line->number;
    struct user *user = &run.users[line->site->process->place][role];
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text);)
        hear(world, user, role, text);
    if (line_connects(line))
        *user = (struct user){.line = line, .awaited = "", .cached = {UNKNOWN, UNKNOWN, UNKNOWN}, .heard = UNKNOWN};
    if (line_is_open(line) && *user->awaited == '\0' && random_chance(&sites.random, 1, role == CACHES ? 2 : 6))
        ask(user, role);
}

/* ---- runs ---- */

static struct world_result run_with(struct world_options options, struct sites_plot plot, unsigned judged)
{
    options.watch.applied = applied;
    plot.serve = serve;
    memset(&run, 0, sizeof run);
    run.judged = judged;
    return sites_run(options, plot);
}

static void listeners_miss_nothing(void **state)
{
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++)
        sites_expect_sound("world_listening_test", seed,
                           run_with(sites_stormy(seed), (struct sites_plot){.restarts = seed % 3 != 0}, ALL_JUDGED));
    print_message("%llu messages, %llu invalidations, %llu answers that were cached, %llu connections taken over\n",
                  (unsigned long long)messages, (unsigned long long)invalidations, (unsigned long long)hits,
                  (unsigned long long)lines_taken);
    assert_true(messages > 0 && invalidations > 0 && hits > 0);
}

/* A new connection reads a node's own state while that is behind what the process before it had told. */
static void a_cache_is_not_filled_from_before_a_restart(void **state)
{
    (void)state;
    assert_string_equal(run_with(sites_stormy(373), (struct sites_plot){.restarts = true}, ALL_JUDGED).sentence, "");
}

/* The third node is cut off until the others have dropped the log that it lacks. */
static struct world_result run_past(uint64_t seed, unsigned judged, const char *rule_off)
{
    static const struct plan_item cut = {
        .kind = PLAN_CUT, .at_ns = 2 * NS_PER_S, .duration_ns = 3 * NS_PER_S, .set = 1 << 2, .amount = 3};
    struct world_options options = sites_calm();
    options.seed = seed;
    options.checkpoint_log_bytes = 2048;
    options.rules_off[0] = rule_off;
    return run_with(options, (struct sites_plot){.item = &cut}, judged);
}

/* A cache goes stale only if it happens to hold a value when the node is cut off. */
static void a_node_that_hides_what_it_went_past_is_found(void **state)
{
    (void)state;
    uint32_t stale = 0;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        assert_string_equal(run_past(seed, ALL_JUDGED, 0).sentence, "");
        stale += strcmp(run_past(seed, 1 << CACHES, ABLATION_MISSED_PUSH_IGNORED).property, "CACHE") == 0;
        assert_string_equal(run_past(seed, 1 << SUBSCRIBES, ABLATION_MISSED_PUSH_IGNORED).property, "MESSAGE");
    }
    print_message("%u of the caches were stale\n", stale);
    assert_true(stale > 0);
}

static void a_restart_that_forgets_how_far_listeners_were_is_found(void **state)
{
    struct sites_plot plot = {.restarts = true};
    (void)state;
    lines_taken = lines_closed = 0;
    assert_string_equal(run_with(sites_calm(), plot, ALL_JUDGED).sentence, "");
    assert_true(lines_taken > lines_closed);
    plot.flaw = SITE_FORGETS_MARKS;
    assert_string_equal(run_with(sites_calm(), plot, 1 << SUBSCRIBES).property, "MESSAGE");
}

int main(int argc, char **argv)
{
    sites_take_seeds(argc, argv);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(listeners_miss_nothing),
        cmocka_unit_test(a_cache_is_not_filled_from_before_a_restart),
        cmocka_unit_test(a_node_that_hides_what_it_went_past_is_found),
        cmocka_unit_test(a_restart_that_forgets_how_far_listeners_were_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
