/* Programs that embed their node (lib/embedded/connections.h), under all faults. Each process runs one, with a
 * connection for each script below. A script runs again and again, and starts anew after an error or on a whim.
 *
 *     MATCH     each command gets one callback, in order and with its own reply, and none after lockstep_disconnect
 *     UPDATE    no two transactions or holders of the lock raise a counter to the same number, or read an aborted write
 *     MESSAGE   a subscriber hears each number once and in order, until it is told that its connection has ended
 *     POP       an element goes to at most one waiter
 *     PROGRESS  each script is completed after the faults have ended
 *
 * `world_embedded_test FIRST LAST` runs those seeds. */
#include "host/fronts/client_door.h"
#include "lib/embedded/connections.h"
#include "lab/world/world_sites_testing.h"
#include "node/node_rules.h"

enum role { COMMITS, ABORTS, WATCHES, LOCKS, PUSHES, POPS, LISTENS, ROLES };
enum { STEPS_MAX = 7, NUMBERS_MAX = 1 << 16 };

/* "?" is one more than what GET gave, "#" the lock's token, and "!" a fresh number. */
static const char *const scripts[ROLES][STEPS_MAX] = {
    [COMMITS] = {"TX.BEGIN", "GET n", "SET n ?", "PUBLISH c ?", "TX.COMMIT"},
    [ABORTS] = {"TX.BEGIN", "SET n -1", "PUBLISH c -1", "TX.ABORT"},
    [WATCHES] = {"WATCH n", "GET n", "MULTI", "SET n ?", "PUBLISH c ?", "EXEC"},
    [LOCKS] = {"LOCK.ACQUIRE l TTL 1500 WAIT 0 BOUND", "GET m", "GUARD l # SET m ?", "LOCK.RELEASE l #"},
    [PUSHES] = {"RPUSH q !"},
    [POPS] = {"BLPOP q 0"},
    [LISTENS] = {"SUBSCRIBE c d", "PSUBSCRIBE e*", "UNSUBSCRIBE d", "PUNSUBSCRIBE"},
};

struct user {
    enum role role;
    struct lockstep_connection *connection; /* NULL: it has none */
    int step, awaited;                      /* in its script; callbacks that are due */
    long long read, token, echo, heard;
};

static struct program {
    struct connections connections;
    struct user users[ROLES];
} programs[SITES_MAX];

static struct {
    struct world *world;
    const char *left_out; /* a command that programs skip, or NULL */
    long long fresh;
    bool raised[2][NUMBERS_MAX], popped[NUMBERS_MAX];
    unsigned healed; /* a bit for each script that was completed since */
} run;

static bool restless; /* programs have as many whims between distant nodes as between near ones */
static uint64_t completed[ROLES], messages, endings;

#define EXPECT(condition, property, ...) ((condition) ? (void)0 : world_fail(run.world, property, __VA_ARGS__))

static void leave(struct user *user)
{
    struct lockstep_connection *connection = user->connection;
    user->connection = NULL;
    lockstep_disconnect(connection);
}

/* ---- judging ---- */

static void note_once(bool *seen, long long number, const char *property)
{
    assert_in_range(number, 1, NUMBERS_MAX - 1);
    EXPECT(!seen[number], property, "%lld comes twice", number);
    seen[number] = true;
}

static void judge(struct user *user, const char *command, const char *reply)
{
    long long number = 0; /* for null too */
    if (strncmp(command, "GET", 3) == 0) {
        EXPECT(reply[0] == '_' || sscanf(reply, "$%*d %lld", &number) == 1, "MATCH", "GET gets %s", reply);
        EXPECT(number >= 0, "UPDATE", "an aborted write is read");
        user->read = number;
    } else if (strncmp(command, "LOCK.ACQUIRE", 12) == 0) {
        EXPECT(sscanf(reply, ":%lld", &user->token) == 1, "MATCH", "a wait for the lock gets %s", reply);
    } else if (strcmp(command, "TX.COMMIT") == 0 || strncmp(command, "GUARD", 5) == 0 ||
               (strcmp(command, "EXEC") == 0 && reply[0] == '*')) {
        note_once(run.raised[user->role == LOCKS], user->read + 1, "UPDATE");
    } else if (user->role == POPS && sscanf(reply, "*2 $1 q $%*d %lld", &number) == 1) {
        note_once(run.popped, number, "POP");
    } else if (user->role == POPS || user->role == LISTENS) {
        EXPECT(user->role == LISTENS && reply[0] == '+', "MATCH", "%s gets %s", command, reply);
    }
}

/* False: that is an error, or the end of the connection. */
static bool take(struct user *user, int status, struct span reply, char text[SITE_ANSWER_SIZE])
{
    EXPECT(user->awaited-- > 0, "MATCH", "a callback comes for no command");
    EXPECT(status != LOCKSTEP_OK || user->connection != NULL, "MATCH", "a reply comes after lockstep_disconnect");
    snprintf(text, SITE_ANSWER_SIZE, "%.*s", (int)reply.size, status == LOCKSTEP_OK ? (const char *)reply.data : "");
    if (status == LOCKSTEP_OK && text[0] != '-')
        return true;
    leave(user);
    return false;
}

static void answered(void *context, int status, const char *reply, size_t size)
{
    struct user *user = context;
    char text[SITE_ANSWER_SIZE];
    if (!take(user, status, span_of(reply, size), text))
        return;
    judge(user, scripts[user->role][user->step], text);
    if (scripts[user->role][++user->step] != NULL)
        return;
    user->step = 0;
    completed[user->role]++;
    run.healed |= run.world->healed ? 1u << user->role : 0;
}

static void echoed(void *context, int status, const char *reply, size_t size)
{
    struct user *user = context;
    char text[SITE_ANSWER_SIZE];
    long long number;
    if (take(user, status, span_of(reply, size), text))
        EXPECT(sscanf(text, "$%*d %lld", &number) == 1 && number == user->echo, "MATCH", "ECHO gets %s", text);
}

static void heard(void *context, int status, const char *push, size_t size)
{
    struct user *user = context;
    EXPECT(user->connection != NULL, "MATCH", "the listener is called after lockstep_disconnect");
    if (status != LOCKSTEP_OK) {
        endings++;
        leave(user);
        return;
    }
    char text[SITE_ANSWER_SIZE];
    long long number;
    snprintf(text, sizeof text, "%.*s", (int)size, push);
    if (sscanf(text, ">3 $7 message $1 c $%*d %lld", &number) != 1 || run.left_out != NULL)
        return;
    EXPECT(number > 0 && (user->heard == 0 || number == user->heard + 1), "MESSAGE", "%lld is heard after %lld", number,
           user->heard);
    user->heard = number;
    messages++;
}

/* ---- the program ---- */

static void execute(struct user *user, const char *command, lockstep_callback callback)
{
    char line[64], numbers[WORDS_MAX][24];
    const char *words[WORDS_MAX];
    int count = 0;
    snprintf(line, sizeof line, "%s", command);
    for (char *word, *rest = line; (word = strtok_r(rest, " ", &rest)) != NULL; count++) {
        long long number = *word == '?' ? user->read + 1 : *word == '#' ? user->token : *word == '!' ? ++run.fresh : -1;
        snprintf(numbers[count], sizeof numbers[count], "%lld", number);
        words[count] = number >= 0 ? numbers[count] : word;
    }
    int status = lockstep_connection_execute(user->connection, count, words, NULL, callback, user);
    user->awaited += status == LOCKSTEP_OK;
    if (status != LOCKSTEP_OK)
        leave(user);
}

/* Between distant nodes with small windows the programs ask for more than the group can do, and would time out again
 * and again. So after the faults one program goes on, and each script only until it has been completed. */
static bool begins(const struct connections *connections, enum role role)
{
    bool goes_on = !run.world->healed || connections == &programs[run.world->options.seed % 3].connections;
    bool is_needed = (run.healed >> role & 1) == 0 || (role == PUSHES && (run.healed >> POPS & 1) == 0);
    return goes_on && is_needed && random_chance(&sites.random, 1, 10);
}

/* Each whim leaves a request behind, and distant nodes would take longer than the run to work off so many. */
static bool has_whim(void)
{
    uint32_t one_in = run.world->network.distance_ns > 0 && !restless ? 2000 : 200;
    return !run.world->options.calm && !run.world->healed && random_chance(&sites.random, 1, one_in);
}

static void act(struct connections *connections, struct user *user, enum role role)
{
    /* A subscriber mostly rests, so that its connection lasts through a fault. */
    bool rests = role == LISTENS && user->step == 0 && user->heard != 0 && !run.world->healed;
    if (rests && user->connection != NULL && (run.world->options.calm || !random_chance(&sites.random, 1, 100)))
        return;
    if (user->connection == NULL) {
        EXPECT(user->awaited == 0, "MATCH", "a command of a connection that has ended gets no callback");
        *user = (struct user){.role = role};
        assert_int_equal(role == PUSHES ? connections_open_shared(connections, &user->connection)
                                        : connections_open(connections, heard, user, &user->connection),
                         LOCKSTEP_OK);
    } else if (has_whim()) {
        leave(user);
    } else if (user->awaited == 0 && (user->step > 0 || begins(connections, role))) {
        const char *command = scripts[role][user->step];
        execute(user, run.left_out != NULL && strcmp(command, run.left_out) == 0 ? "PING" : command, answered);
        user->echo = run.fresh + 1;
        if (user->connection != NULL && role != WATCHES)
            execute(user, "ECHO !", echoed);
    }
}

static void wake(void *process)
{
    process_wake(process, run.world->now_ns);
}

/* The memory of a process goes when the next one begins. */
static void forget_program(struct site *site, struct front_options *options)
{
    (void)options;
    struct program *program = &programs[site->process->place];
    connections_free(&program->connections);
    memset(program, 0, sizeof *program);
}

/* What the real host does around a turn. The site's own lines stay closed. */
static void serve(struct world *world, struct line *line)
{
    struct site *site = line->site;
    struct program *program = &programs[site->process->place];
    run.world = world;
    if (line->number > 0)
        return;
    if (world->healed) /* a node whose disk stays full cannot abort, so its transactions last for their lease */
        world_undo(world, PLAN_DISK_FULL, 0);
    if (program->connections.front == NULL)
        connections_init(&program->connections, site->front, wake, site->process);
    for (struct connection *connection; (connection = front_next_ready(site->front)) != NULL;) {
        struct client_door *door = connection_host_data(connection);
        door->ready(door);
    }
    for (enum role role = 0; role < ROLES; role++)
        act(&program->connections, &program->users[role], role);
    connections_feed(&program->connections);
}

/* ---- runs ---- */

static struct world_result run_with(struct world_options options, const struct plan_item *item, const char *left_out)
{
    memset(&run, 0, sizeof run);
    run.left_out = left_out;
    struct world_result result =
        sites_run(options, (struct sites_plot){.serve = serve, .equip = forget_program, .item = item, .brisk = true});
    for (struct program *program = programs; program < programs + SITES_MAX; program++)
        connections_free(&program->connections);
    return result;
}

static void run_seed(uint64_t seed)
{
    struct world_options options = sites_stormy(seed % 4 == 3 ? 2 : seed); /* a program's node runs no PBFT */
    options.seed = seed;
    sites_expect_sound("world_embedded_test", seed, run_with(options, NULL, NULL));
    if (run.healed != (1u << ROLES) - 1)
        fail_msg("PROGRESS seed %llu completes only the scripts %#x", (unsigned long long)seed, run.healed);
}

static void programs_wait_listen_and_commit(void **state)
{
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++)
        run_seed(seed);
    print_message("%llu commits, %llu locks, %llu pops, %llu messages, %llu connections that their node ended\n",
                  (unsigned long long)completed[COMMITS], (unsigned long long)completed[LOCKS],
                  (unsigned long long)completed[POPS], (unsigned long long)messages, (unsigned long long)endings);
    assert_true(messages > 0);
}

/* The answer to a transaction's first step is lost, and its abort comes while that step waits for the key. */
static void a_step_that_outlasts_its_abort_does_not_keep_the_key(void **state)
{
    (void)state;
    restless = true;
    run_seed(11);
    restless = false;
}

/* A start with the wrong members is refused while it renames a file of the log. */
static void a_refused_start_leaves_nothing_under_way(void **state)
{
    (void)state;
    run_seed(57);
}

static void a_program_that_does_not_watch_is_found(void **state)
{
    (void)state;
    assert_string_equal(run_with(sites_calm(), NULL, "WATCH n").property, "UPDATE");
}

/* The third node is cut off until the others have dropped the log that it lacks. */
static void a_subscriber_is_told_that_it_has_missed_messages(void **state)
{
    static const struct plan_item cut = {
        .kind = PLAN_CUT, .at_ns = 2 * NS_PER_S, .duration_ns = 5 * NS_PER_S, .set = 1 << 2, .amount = 3};
    (void)state;
    struct world_options options = sites_calm();
    options.time_ns = 9 * NS_PER_S;
    options.checkpoint_log_bytes = 2048;
    endings = 0;
    assert_string_equal(run_with(options, &cut, NULL).sentence, "");
    assert_true(endings > 0);
    options.rules_off[0] = ABLATION_MISSED_PUSH_IGNORED;
    assert_string_equal(run_with(options, &cut, NULL).property, "MESSAGE");
}

int main(int argc, char **argv)
{
    last_seed = 2;
    sites_take_seeds(argc, argv);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(programs_wait_listen_and_commit),
        cmocka_unit_test(a_step_that_outlasts_its_abort_does_not_keep_the_key),
        cmocka_unit_test(a_refused_start_leaves_nothing_under_way),
        cmocka_unit_test(a_program_that_does_not_watch_is_found),
        cmocka_unit_test(a_subscriber_is_told_that_it_has_missed_messages),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
