/* Requests across restarts that hand their connections over (world_sites_testing.h), under all faults. Listeners are
 * judged by world_listening_test.c.
 *
 * Each connection has a counter that it alone raises, and a queue at which it alone waits and which all fill. A client
 * hangs up when it is told that something may or may not have happened.
 *
 *     ONCE     a counter counts just the requests that were answered with it
 *     ELEMENT  a queue holds what was pushed, less what its waiter got
 *     ANSWER   each request gets one answer of its kind, or its connection is closed
 *
 * `world_handover_test FIRST LAST` runs those seeds. */
#include "lab/world/world_sites_testing.h"

static const int64_t PATIENCE_NS = 5 * NS_PER_S; /* for an answer, once all has healed */

struct user {
    unsigned name;
    const char *awaited; /* a letter for each answer: + status, c count, p popped, a audit, x a push's EXEC */
    int64_t since_ns;    /* the next is awaited */
    long long counted, popped;
};

static struct {
    struct user users[SITES_MAX][SITE_LINES];
    unsigned names;
} run;

static uint64_t counts, elements;

/* ---- judging ---- */

static void hear_count(struct world *world, struct user *user, long long count)
{
    if (count != ++user->counted)
        world_fail(world, "ONCE", "counter %u is %lld after %lld requests", user->name, count, user->counted);
    counts++;
}

static void hear_audit(struct world *world, const struct user *user, long long pushed, long long left)
{
    if (pushed != left + user->popped)
        world_fail(world, "ELEMENT", "of %lld elements of queue %u, %lld are left and its waiter got %lld", pushed,
                   user->name, left, user->popped);
}

/* False: it is none of the awaited kind. */
static bool hear_value(struct world *world, struct user *user, char kind, const char *text)
{
    long long first, second;
    if (kind == 'c' && sscanf(text, ":%lld", &first) == 1) {
        hear_count(world, user, first);
    } else if (kind == 'a' && sscanf(text, "*2 :%lld :%lld", &first, &second) == 2) {
        hear_audit(world, user, first, second);
    } else if (kind == 'p' && strncmp(text, "*2\r\n$", 5) == 0) {
        user->popped++;
        elements++;
    } else {
        return kind == 'p' ? text[1] == '-' : kind == 'x' ? text[0] == '*' : kind == '+' && text[0] == '+';
    }
    return true;
}

/* False: the client knows no longer what was executed. */
static bool hear(struct world *world, struct user *user, const char *text)
{
    char kind = *user->awaited;
    user->awaited += kind != '\0';
    user->since_ns = world->now_ns;
    if (kind != '\0' && text[0] == '-')
        return kind != '+' && strncmp(text, "-CLUSTERDOWN", 12) == 0;
    if (!hear_value(world, user, kind, text))
        world_fail(world, "ANSWER", "connection %u awaits '%c' and gets %.20s", user->name, kind ? kind : ' ', text);
    return true;
}

/* ---- asking ---- */

static void ask(struct world *world, struct line *line, struct user *user)
{
    unsigned own = user->name;
    unsigned other = run.users[random_below(&sites.random, world->node_count)][line->number].name;
    user->since_ns = world->now_ns;
    switch (random_below(&sites.random, 4)) {
    case 0:
        user->awaited = "ccc";
        line_say(line, "INCR c%u\nINCR c%u\nINCR c%u\n", own, own, own);
        break;
    case 1:
        user->awaited = "pc+++a";
        line_say(line, "BLPOP q%u 0.3\nINCR c%u\nMULTI\nINCRBY p%u 0\nLLEN q%u\nEXEC\n", own, own, own, own);
        break;
    default:
        user->awaited = "+++xc";
        line_say(line, "MULTI\nINCR p%u\nRPUSH q%u x\nEXEC\nINCR c%u\n", other, other, own);
    }
}

static void serve(struct world *world, struct line *line)
{
    struct user *user = &run.users[line->site->process->place][line->number];
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text);) {
        if (!hear(world, user, text)) {
            line_close(line);
            line->received.size = 0;
        }
    }
    if (line_connects(line))
        *user = (struct user){.name = ++run.names, .awaited = ""};
    if (!line_is_open(line))
        return;
    if (*user->awaited == '\0')
        ask(world, line, user);
    else if (world->healed && !process_is_shunned(line->site->process) &&
             world->now_ns - PATIENCE_NS > (user->since_ns > world->heal_at_ns ? user->since_ns : world->heal_at_ns))
        world_fail(world, "ANSWER", "connection %u is open, and still awaits \"%s\"", user->name, user->awaited);
}

/* ---- runs ---- */

static struct world_result run_with(struct world_options options, enum site_flaw flaw)
{
    memset(&run, 0, sizeof run);
    return sites_run(options, (struct sites_plot){.serve = serve, .restarts = true, .flaw = flaw});
}

static void no_request_is_lost_or_executed_twice(void **state)
{
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++)
        sites_expect_sound("world_handover_test", seed, run_with(sites_stormy(seed), SITE_SOUND));
    print_message("%llu counts, %llu elements, %llu connections taken over\n", (unsigned long long)counts,
                  (unsigned long long)elements, (unsigned long long)lines_taken);
    assert_true(counts > 0 && elements > 0 && lines_taken > 0);
}

static void without_faults_no_connection_is_closed(void **state)
{
    (void)state;
    lines_taken = lines_closed = 0;
    assert_string_equal(run_with(sites_calm(), SITE_SOUND).sentence, "");
    assert_true(lines_taken > 0);
    assert_int_equal(lines_closed, 0);
}

/* A restart must meet a request that is under way, which not every seed brings about. */
static void a_host_that_packs_before_its_front_rests_is_found(void **state)
{
    (void)state;
    struct world_options options = sites_calm();
    struct world_result result = {0};
    for (; options.seed <= 20 && strcmp(result.property, "ONCE") != 0; options.seed++)
        result = run_with(options, SITE_PACKS_EARLY);
    assert_string_equal(result.property, "ONCE");
}

int main(int argc, char **argv)
{
    sites_take_seeds(argc, argv);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_request_is_lost_or_executed_twice),
        cmocka_unit_test(without_faults_no_connection_is_closed),
        cmocka_unit_test(a_host_that_packs_before_its_front_rests_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
