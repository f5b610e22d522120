/* Rights that are taken away, under all faults and across restarts (world_sites_testing.h): what
 * docs/operating/security.md promises under "When a change takes effect".
 *
 * An administrator, at any node or gateway, makes one user after the other and revokes each in one of several ways, for
 * good. User 0 is `default`, as whom the administrator acts; it loses a key and SUBSCRIBE. Guests log in as any of
 * them, and use the key or listen. Once a revocation is acknowledged, its user is not served
 *
 *     APPLIED  by the node that acknowledged it, or one that has applied it; nor after a restart with the same disk
 *     START    what needs a quorum, by a process that has started since
 *     LOGIN    a login anywhere, while the cluster answers that node
 *     MESSAGE  what was published since
 *     SECOND   anywhere a good second later, in a run without faults
 *
 * `world_rights_test FIRST LAST` runs those seeds. */
#include "lab/world/world_sites_testing.h"

enum { USERS_MAX = 128, ADMINISTRATOR = 0 };
enum property { APPLIED = 1, START = 2, LOGIN = 4, MESSAGE = 8, SECOND = 16, ALL_JUDGED = 31 };

static const struct way {
    const char *before, *behind; /* the user's name */
    bool ends_use, ends_login;
    bool succeeded; /* somebody else gets the name at once */
} ways[] = {
    {"SETUSER", "resetkeys ~[^#]* -subscribe", true, false, false}, /* of default, whom a login that is void becomes */
    {"SETUSER", "resetkeys resetchannels", true, false, false},
    {"DELUSER", "", true, true, false},
    {"SETUSER", "off", true, true, false},
    {"DELUSER", "", true, true, true},
    {"SETUSER", "resetpass", true, true, false},
};

struct user {
    char name[16];
    const struct way *way;
    bool made;
    int64_t revoked_ns;           /* when that was acknowledged; 0: it is not */
    uint64_t index;               /* a state from here on has the revocation */
    uint32_t known_on[SITES_MAX]; /* the disk, from 1, with which that site had it */
};

enum request { NOTHING, LOGS_IN, NEEDS_QUORUM, READS_STALE, SUBSCRIBES, MAKES, REVOKES, PUBLISHES };

struct guest {
    struct user *user;
    enum request request;
    uint32_t awaited; /* answers, of which the last counts */
    bool logged_in, listens, failed;
    unsigned forbidden; /* properties that it breaks if the request is served */
    int64_t asked_ns;
};

static struct {
    unsigned judged;
    struct user users[USERS_MAX];
    uint32_t newest;         /* the user that the administrator is at */
    const struct line *busy; /* where it does so; NULL: nowhere */
    uint32_t revoked_below;  /* the revocations of all who were made, up to here, are acknowledged */
    bool deleted_listener_taken_over;
    struct guest guests[SITES_MAX][SITE_LINES];
} run;

static uint64_t revocations, served, messages, tempted;

/* ---- judging ---- */

static uint64_t state_index(const struct site *site)
{
    struct node_group_status status = {0};
    if (!process_is_gateway(site->process))
        (void)node_group_status(site->process->node, WORLD_GROUP, &status);
    return status.state_index;
}

static unsigned forbidden_by(const struct world *world, const struct site *site, struct user *user,
                             enum request request)
{
    uint32_t *known_on = &user->known_on[site->process->place];
    if (user->revoked_ns == 0 || !(request == LOGS_IN ? user->way->ends_login : user->way->ends_use))
        return 0;
    if (state_index(site) >= user->index)
        *known_on = site->losses + 1;
    bool overdue = world->options.calm && world->now_ns > user->revoked_ns + 1200 * NS_PER_MS;
    return (*known_on == site->losses + 1 ? APPLIED : 0) | (request == LOGS_IN ? LOGIN : 0) |
           (request == NEEDS_QUORUM && site->started_ns > user->revoked_ns ? START : 0) | (overdue ? SECOND : 0);
}

static const char *property_name(unsigned properties)
{
    static const char *const names[] = {"APPLIED", "START", "LOGIN", "MESSAGE", "SECOND"};
    return names[__builtin_ctz(properties)];
}

static void judge(struct world *world, const struct site *site, const struct user *user, unsigned broken)
{
    if ((broken &= run.judged) != 0)
        world_fail(world, property_name(broken), "node %u serves %s, whose revocation was acknowledged at %lld ms",
                   site->process->id, user->name, (long long)(user->revoked_ns / NS_PER_MS));
}

static bool cluster_was_silent(const struct site *site, int64_t waited_ns)
{
    waited_ns += waited_ns / 50; /* by the node's clock, which a fault may have made 2% fast */
    return waited_ns >= site->process->options.request_timeout_ns / 4 || site->front->rights.asking.failed ||
           !rights_cluster_answers(site->front);
}

static void guest_hears(struct world *world, struct line *line, struct guest *guest, bool refused)
{
    if (guest->request == LOGS_IN && cluster_was_silent(line->site, world->now_ns - guest->asked_ns))
        guest->forbidden &= ~(unsigned)LOGIN;
    if (!refused)
        judge(world, line->site, guest->user, guest->forbidden);
    served += !refused;
    guest->logged_in |= guest->request == LOGS_IN && !refused;
    guest->listens = guest->request == SUBSCRIBES && !refused;
    if (refused && random_chance(&sites.random, 1, 4))
        line_close(line);
}

static void administrator_hears(struct world *world, const struct site *site, const struct guest *guest)
{
    struct user *user = guest->user;
    run.busy = NULL;
    if (guest->request == MAKES)
        user->made = !guest->failed;
    if (guest->request != REVOKES || guest->failed)
        return;
    user->revoked_ns = world->now_ns;
    user->index = process_is_gateway(site->process) ? UINT64_MAX : state_index(site);
    user->known_on[site->process->place] = site->losses + 1;
    run.revoked_below = run.newest + 1;
    revocations++;
}

static void hear(struct world *world, struct line *line, struct guest *guest)
{
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text);) {
        unsigned below;
        if (sscanf(text, "*3 $7 message $1 c $%*d %u", &below) == 1) {
            bool revoked = guest->user < run.users + below && guest->user->way->ends_use;
            judge(world, line->site, guest->user, revoked ? MESSAGE : 0);
            messages++;
            continue;
        }
        assert_true(guest->awaited > 0);
        guest->failed |= text[0] == '-';
        if (--guest->awaited == 0 && line->number == ADMINISTRATOR && guest->request != PUBLISHES)
            administrator_hears(world, line->site, guest);
        else if (guest->awaited == 0 && line->number != ADMINISTRATOR)
            guest_hears(world, line, guest, text[0] == '-');
    }
}

/* ---- asking ---- */

static void await(struct guest *guest, enum request request, uint32_t answers)
{
    guest->request = request;
    guest->awaited = answers;
    guest->failed = false;
}

/* A user whose making was not acknowledged may yet be made, after any revocation: so it is left alone. */
static void administrator_asks(const struct world *world, struct line *line, struct guest *guest)
{
    struct user *user = &run.users[run.newest];
    bool spared = world->options.calm && process_is_gateway(line->site->process); /* it is to find out by itself */
    if (spared || run.busy != NULL || run.newest + 1 == USERS_MAX || !random_chance(&sites.random, 1, 24)) {
        await(guest, PUBLISHES, 1);
        line_say(line, "PUBLISH c %u\n", run.revoked_below);
        return;
    }
    run.busy = line;
    if (user->made && user->revoked_ns == 0) {
        const struct way *way = user->way;
        await(guest, REVOKES, way->succeeded ? 2 : 1);
        line_say(line, "ACL %s %s %s\n", way->before, user->name, way->behind);
        if (way->succeeded)
            line_say(line, "ACL SETUSER %s on >another allkeys allchannels allcommands\n", user->name);
    } else {
        user = &run.users[++run.newest];
        snprintf(user->name, sizeof user->name, "u%u", run.newest);
        user->way = &ways[1 + random_below(&sites.random, sizeof ways / sizeof *ways - 1)];
        await(guest, MAKES, 1);
        line_say(line, "ACL SETUSER %s on >secret allkeys allchannels allcommands\n", user->name);
    }
    guest->user = user;
}

static void guest_asks(struct world *world, struct line *line, struct guest *guest)
{
    static const struct {
        enum request request;
        uint32_t answers;
        const char *text;
    } uses[] = {{NEEDS_QUORUM, 1, "INCR #\n"},
                {NEEDS_QUORUM, 2, "READWRITE\nGET #\n"},
                {READS_STALE, 2, "READONLY\nGET #\n"},
                {READS_STALE, 2, "READONLY\nGET #\n"},
                {NEEDS_QUORUM, 3, "MULTI\nINCR #\nEXEC\n"},
                {SUBSCRIBES, 1, "SUBSCRIBE c\n"}};
    uint64_t use = random_below(&sites.random, sizeof uses / sizeof *uses - (guest->user == run.users));
    await(guest, guest->logged_in ? uses[use].request : LOGS_IN, guest->logged_in ? uses[use].answers : 1);
    guest->asked_ns = world->now_ns;
    guest->forbidden = forbidden_by(world, line->site, guest->user, guest->request);
    tempted += guest->forbidden != 0;
    if (guest->logged_in)
        line_say(line, "%s", uses[use].text);
    else
        line_say(line, "AUTH %s secret\n", guest->user->name);
}

/* Mostly one of the last two. */
static struct user *any_user(void)
{
    uint64_t among = random_chance(&sites.random, 1, 3) || run.newest == 0 ? run.newest + 1 : 2;
    struct user *user = &run.users[run.newest - random_below(&sites.random, among)];
    return user->made && random_chance(&sites.random, 5, 6) ? user : run.users;
}

static void serve(struct world *world, struct line *line)
{
    struct guest *guest = &run.guests[line->site->process->place][line->number];
    hear(world, line, guest);
    if (line_connects(line)) {
        *guest = (struct guest){.user = any_user()};
        guest->logged_in = guest->user == run.users;
        run.busy = run.busy == line ? NULL : run.busy;
    }
    if (!line_is_open(line) || guest->awaited > 0)
        return;
    if (line->number == ADMINISTRATOR)
        administrator_asks(world, line, guest);
    else if (random_chance(&sites.random, 1, 40))
        line_close(line);
    else if (!guest->listens)
        guest_asks(world, line, guest);
    hear(world, line, guest);
}

/* ---- runs ---- */

/* Before a site starts: is there a listener in its parcel whose user has been deleted meanwhile? */
static void look_into_parcel(struct site *site, struct front_options *options)
{
    (void)options;
    for (uint32_t number = 0; number < SITE_LINES && site->parcel.size > 0; number++) {
        const struct guest *guest = &run.guests[site->process->place][number];
        if (site->lines[number].parked && guest->listens && guest->user->revoked_ns != 0)
            run.deleted_listener_taken_over |= strcmp(guest->user->way->before, "DELUSER") == 0;
    }
}

static struct world_result run_with(struct world_options options, struct sites_plot plot, unsigned judged)
{
    memset(&run, 0, sizeof run);
    run.judged = judged;
    run.users[0] = (struct user){.name = "default", .way = ways, .made = true};
    plot.serve = serve;
    plot.equip = look_into_parcel;
    plot.whole = true;
    return sites_run(options, plot);
}

static void run_seed(uint64_t seed)
{
    struct world_options options = sites_stormy(seed);
    options.gateways = seed % 3 == 0;
    sites_expect_sound("world_rights_test", seed,
                       run_with(options, (struct sites_plot){.restarts = seed % 5 != 0}, ALL_JUDGED));
}

static void who_was_revoked_is_not_served(void **state)
{
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++)
        run_seed(seed);
    print_message("%llu revocations, %llu requests served, %llu messages, %llu requests that had to be refused\n",
                  (unsigned long long)revocations, (unsigned long long)served, (unsigned long long)messages,
                  (unsigned long long)tempted);
    assert_true(revocations > 0 && served > 0 && messages > 0 && tempted > 0);
}

static void a_subscriber_whose_user_is_deleted_during_a_restart_is_closed(void **state)
{
    (void)state;
    /* What a seed draws changes with the program, so later ones are tried until it has happened. */
    uint64_t seed = 26;
    do {
        assert_true(seed < 300);
        run_seed(seed++);
    } while (!run.deleted_listener_taken_over);
    print_message("it happens at seed %llu\n", (unsigned long long)seed - 1);
}

static void a_gateway_follows_within_a_second(void **state)
{
    struct world_options options = sites_calm();
    (void)state;
    options.gateways = 1;
    assert_string_equal(run_with(options, (struct sites_plot){0}, ALL_JUDGED).sentence, "");
    assert_string_equal(run_with(options, (struct sites_plot){.flaw = SITE_TRUSTS_ITS_USERS}, SECOND).property,
                        "SECOND");
}

static void expect_found(enum site_flaw flaw, enum property judged)
{
    struct world_result result = {0};
    for (uint64_t seed = 1; seed <= 40 && !result.violated; seed++) {
        struct world_options options = sites_stormy(seed);
        options.gateways = 1;
        result = run_with(options, (struct sites_plot){.restarts = true, .flaw = flaw}, judged);
    }
    assert_string_equal(result.property, property_name(judged));
}

static void each_rule_is_needed(void **state)
{
    (void)state;
    expect_found(SITE_TRUSTS_ITS_USERS, START);
    expect_found(SITE_TRUSTS_ITS_USERS, LOGIN);
    expect_found(SITE_KEEPS_NO_USERS, APPLIED);
}

int main(int argc, char **argv)
{
    sites_take_seeds(argc, argv);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_was_revoked_is_not_served),
        cmocka_unit_test(a_subscriber_whose_user_is_deleted_during_a_restart_is_closed),
        cmocka_unit_test(a_gateway_follows_within_a_second),
        cmocka_unit_test(each_rule_is_needed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
