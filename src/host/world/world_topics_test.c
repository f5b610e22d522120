/* Topics in the simulated world, used through real fronts (world_sites_testing.h).
 *
 * At each node one client publishes fresh numbers, in turn to a safe topic in total order and to one in FIFO order.
 * One subscriber listens to each topic and watches its views.
 *
 *     MESSAGE   until it is closed, a subscriber of the safe topic hears the same sequence as all others, without a gap
 *     FIFO      a subscriber hears the messages of one publisher once, and in their order
 *     REFUSED   nobody hears a message that was refused
 *     HEALTHY   while only one node fails and returns, the others stay in every view and keep their subscribers
 *
 * After healing, the subscribers of every healthy node must hear messages again.
 *
 * `world_topics_test FIRST LAST` runs those seeds. */
#include "host/world/world_sites_testing.h"
#include "node/companion/companion_rules.h"
#include "protocol/cast/synchrony_view_rules.h"
#include "protocol/detect/detector.h"
#include "service/directory/kv_groups.h"

enum role { PUBLISHES, HEARS_SAFE, HEARS_FIFO };
enum { MESSAGES_MAX = 1 << 15, TOPICS = 2, TIMEOUT_MS = 200 };

struct user {
    uint32_t awaited;              /* answers, or pushes that confirm a command */
    uint32_t topics;               /* that it has seen to exist */
    uint32_t number;               /* the message that it published last, or heard last */
    uint32_t last_from[SITES_MAX]; /* by the place of the publisher */
    bool subscribed;
};

static struct {
    struct user users[SITES_MAX][SITE_LINES];
    struct message {
        uint32_t place; /* of its publisher */
        uint32_t next;  /* in the safe topic; 0: nobody has heard one behind it */
        bool heard, refused;
    } messages[MESSAGES_MAX];
    uint32_t count;
    uint32_t victim; /* the id of the one node that fails, or 0 if any may */
    enum plan_kind blow;
    int64_t next_blow_ns;
    uint32_t view_size; /* of the last view that a healthy node has pushed */
    uint32_t returns;   /* of the victim into the view */
    uint32_t served;    /* places whose safe subscriber heard a message after the world had healed, one bit each */
    place_set faulty;   /* places that are faulty now; a disk may stay full when all else heals */
} run;

static uint64_t messages_heard, views_heard;

static uint32_t place_of(const struct line *line)
{
    return line->site->process->place;
}

/* ---- judging ---- */

static void judge_fate(struct world *world, uint32_t number)
{
    if (run.messages[number].heard && run.messages[number].refused)
        world_fail(world, "REFUSED", "message %u was refused, and a subscriber heard it", number);
}

static void hear_message(struct world *world, const struct line *line, struct user *user, uint32_t number)
{
    assert_in_range(number, 1, run.count);
    struct message *message = &run.messages[number], *before = &run.messages[user->number];
    message->heard = true;
    judge_fate(world, number);
    if (number <= user->last_from[message->place])
        world_fail(world, "FIFO", "a subscriber of node %u heard message %u behind %u", place_of(line) + 1, number,
                   user->last_from[message->place]);
    if (line->number == HEARS_SAFE && user->number != 0 && before->next != 0 && before->next != number)
        world_fail(world, "MESSAGE", "behind message %u a subscriber of node %u heard %u, and another one %u",
                   user->number, place_of(line) + 1, number, before->next);
    before->next = user->number = user->last_from[message->place] = number;
    run.served |= (uint32_t)(line->number == HEARS_SAFE && world->healed) << place_of(line);
    messages_heard++;
}

static bool is_healthy(const struct line *line)
{
    return run.victim != 0 && run.next_blow_ns != 0 && place_of(line) + 1 != run.victim;
}

static void hear_view(struct world *world, const struct line *line, const char *text)
{
    uint32_t size = 0, id = 0;
    int used = 0;
    views_heard++;
    if (!is_healthy(line))
        return;
    text = strstr(text, "members");
    assert_int_equal(sscanf(text, "members *%u%n", &size, &used), 1);
    uint32_t missing = ((UINT32_C(1) << world->node_count) - 1) & ~(UINT32_C(1) << (run.victim - 1));
    for (text += used; sscanf(text, " :%u%n", &id, &used) == 1; text += used)
        missing &= ~(UINT32_C(1) << (id - 1));
    if (missing != 0)
        world_fail(world, "HEALTHY", "node %u has a view without the healthy node %d", place_of(line) + 1,
                   __builtin_ctz(missing) + 1);
    if (line->number == HEARS_SAFE && place_of(line) == run.victim % world->node_count) {
        run.returns += size == world->node_count && run.view_size < size;
        run.view_size = size;
    }
}

static void hear_as_subscriber(struct world *world, struct line *line, struct user *user, const char *text)
{
    uint32_t number = 0;
    if (sscanf(text, ">3 $7 message $3 %*c:c $%*d %u", &number) == 1) {
        hear_message(world, line, user, number);
        return;
    }
    if (strstr(text, "members") != NULL)
        hear_view(world, line, text);
    user->subscribed |= strstr(text, "subscribe") != NULL && text[0] == '>';
    if (text[0] == '-')
        line_close(line);
}

static void hear_as_publisher(struct world *world, struct user *user, const char *text)
{
    user->awaited--;
    if (user->topics < TOPICS) {
        user->topics += text[0] == '*';
    } else if (strncmp(text, "-CLUSTERDOWN", strlen("-CLUSTERDOWN")) == 0) {
        run.messages[user->number].refused = true;
        judge_fate(world, user->number);
    }
}

/* ---- asking ---- */

/* Until its node knows a topic, PUBLISH would go through the log. */
static void ask_as_publisher(struct line *line, struct user *user)
{
    if (user->topics < TOPICS) {
        user->topics = 0;
        user->awaited = 2 * TOPICS;
        line_say(line, "GROUP.CREATE s SERVICE topic SAFE yes PREFIX s:\n"
                       "GROUP.CREATE f SERVICE topic ORDER fifo PREFIX f:\nGROUP.MEMBERS s\nGROUP.MEMBERS f\n");
        return;
    }
    assert_true(++run.count < MESSAGES_MAX);
    run.messages[run.count].place = place_of(line);
    user->number = run.count;
    user->awaited = 1;
    line_say(line, "PUBLISH %c:c %u\n", run.count % 2 == 0 ? 's' : 'f', run.count);
}

static void serve(struct world *world, struct line *line)
{
    struct user *user = &run.users[place_of(line)][line->number];
    run.faulty = world_faulty(world);
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text);)
        if (line->number == PUBLISHES)
            hear_as_publisher(world, user, text);
        else
            hear_as_subscriber(world, line, user, text);
    if (line_connects(line)) {
        char topic = line->number == HEARS_SAFE ? 's' : 'f';
        if (user->subscribed && is_healthy(line))
            world_fail(world, "HEALTHY", "a subscriber of the healthy node %u was closed", place_of(line) + 1);
        *user = (struct user){0};
        if (line->number != PUBLISHES)
            line_say(line, "HELLO 3\nGROUP.WATCH %c\nSUBSCRIBE %c:c\n", topic, topic);
    }
    if (line->number == PUBLISHES && line_is_open(line) && user->awaited == 0 && random_chance(&sites.random, 1, 2))
        ask_as_publisher(line, user);
}

/* ---- runs ---- */

/* The victim is away for about as long as the others need to go on without it. Its links have different delays, so
 * that on its return it learns of them one at a time. */
static void strike_victim(struct world *world)
{
    if (world->now_ns < 2 * NS_PER_S || world->now_ns < run.next_blow_ns)
        return;
    int64_t away_ns = random_between(&sites.random, TIMEOUT_MS, 2 * TIMEOUT_MS) * NS_PER_MS;
    run.next_blow_ns = world->now_ns + away_ns + 3 * TIMEOUT_MS * NS_PER_MS;
    world_do(world, &(struct plan_item){.kind = run.blow, .node = run.victim, .duration_ns = away_ns});
    for (uint32_t other = 1; other <= world->node_count; other++)
        for (int way = 0; way < 2 && other != run.victim; way++)
            world_do(world, &(struct plan_item){.kind = PLAN_SLOW_LINK,
                                                .node = way == 0 ? other : run.victim,
                                                .other = way == 0 ? run.victim : other,
                                                .at_ns = world->now_ns + TIMEOUT_MS * NS_PER_MS,
                                                .duration_ns = away_ns,
                                                .amount = random_between(&sites.random, 0, 40 * NS_PER_MS)});
}

static struct world_result run_with(struct world_options options, uint32_t victim, enum plan_kind blow)
{
    options.service = &kv_groups_service;
    options.groups_max = 1;
    memset(&run, 0, sizeof run);
    run.victim = victim;
    run.blow = blow;
    return sites_run(options, (struct sites_plot){.serve = serve, .attend = victim != 0 ? strike_victim : NULL});
}

static struct world_result run_returns(uint64_t seed, uint32_t victim, enum plan_kind blow, const char *rule_off)
{
    int64_t timeouts_ns[SITES_MAX];
    for (uint32_t place = 0; place < SITES_MAX; place++)
        timeouts_ns[place] = TIMEOUT_MS * NS_PER_MS;
    struct world_options options = sites_calm();
    options.seed = seed;
    options.node_count = seed % 4 == 0 ? 5 : 3;
    options.time_ns = 20 * NS_PER_S;
    options.election_timeouts_ns = timeouts_ns;
    options.rules_off[0] = rule_off;
    return run_with(options, victim, blow);
}

static void topics_keep_their_promises_under_all_faults(void **state)
{
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++) {
        struct world_options options = sites_stormy(seed);
        if (options.protocol->masks == MASKS_ARBITRARY) /* such a cluster refuses topics */
            options = sites_stormy(seed + 1);
        options.seed = seed;
        options.node_count = 3 + (uint32_t)(seed % 3);
        options.detector = seed % 2 == 0 ? detector_find("heartbeat") : NULL;
        sites_expect_sound("world_topics_test", seed, run_with(options, 0, PLAN_PAUSE));
        if ((run.served | run.faulty) != (UINT32_C(1) << options.node_count) - 1)
            fail_msg("seed %llu: a healthy node heard no message after healing", (unsigned long long)seed);
    }
    print_message("%llu messages and %llu views were heard\n", (unsigned long long)messages_heard,
                  (unsigned long long)views_heard);
}

static void a_node_that_returns_pushes_no_healthy_one_out(void **state)
{
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++) {
        enum plan_kind blow = seed % 3 == 0 ? PLAN_CRASH : PLAN_PAUSE;
        sites_expect_sound("world_topics_test", seed, run_returns(seed, seed % 5 == 2 ? 2 : 1, blow, 0));
        assert_true(run.returns > 0);
    }
}

static void expect_found(const char *safeguard, const char *property)
{
    for (uint64_t seed = 1; seed <= 40; seed++)
        if (strcmp(run_returns(seed, 1, PLAN_PAUSE, safeguard).property, property) == 0) {
            print_message("%s is found by seed %llu\n", property, (unsigned long long)seed);
            return;
        }
    fail_msg("no run has broken %s", property);
}

static void an_attempt_that_leaves_a_healthy_node_behind_is_found(void **state)
{
    (void)state;
    expect_found(SAFEGUARD_WHOLE_COMPANY, "HEALTHY");
}

static void a_paused_node_that_blames_another_is_found(void **state)
{
    (void)state;
    expect_found(SAFEGUARD_SLEEPER_WAITS, "HEALTHY");
}

static void a_node_that_hides_a_gap_from_its_subscribers_is_found(void **state)
{
    (void)state;
    expect_found(SAFEGUARD_TOPIC_GAP_TOLD, "MESSAGE");
}

int main(int argc, char **argv)
{
    last_seed = 12;
    sites_take_seeds(argc, argv);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(topics_keep_their_promises_under_all_faults),
        cmocka_unit_test(a_node_that_returns_pushes_no_healthy_one_out),
        cmocka_unit_test(an_attempt_that_leaves_a_healthy_node_behind_is_found),
        cmocka_unit_test(a_paused_node_that_blames_another_is_found),
        cmocka_unit_test(a_node_that_hides_a_gap_from_its_subscribers_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
