/* Listeners under all faults. Each node gets one more front, with three connections, beside the world's own clients.
 *
 * Writers raise the key n and publish a fresh number in one transaction, and set the key e for some milliseconds.
 *
 *     MESSAGE  a subscriber hears each number, once, in the order of the log, until it is closed; and when it reads n,
 *              that counts just the messages up to the last one that it has heard
 *     CACHE    a client that keeps all answers until they are invalidated is never answered anything else
 *
 * `world_listening_test FIRST LAST` runs those seeds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include <sys/mman.h>

#include "base/time.h"
#include "front/connection.h"
#include "front/resp_writer.h"
#include "host/world/world_state.h"
#include "protocol/registry.h"
#include "service/commands.h"
#include "service/registry.h"

enum role { WRITES, SUBSCRIBES, CACHES, ROLES };
enum { NODES_MAX = 4, KEYS = 3, MESSAGES_MAX = 1 << 16, FRONT_BYTES = 4 << 20, UNKNOWN = -1 };
enum { ALL_JUDGED = 1 << SUBSCRIBES | 1 << CACHES };
static const char keys[KEYS + 1] = "nem";

struct user {
    struct connection *connection;
    const char *awaited; /* a letter for each answer: the key that it tells, or '.' */
    int64_t cached[KEYS];
    int64_t heard; /* how many messages there were up to its last */
    bool subscribed;
};

static struct site {
    uint64_t life;
    struct front *front;
    struct user users[ROLES];
} sites[NODES_MAX];

static struct {
    struct random random;
    unsigned judged; /* a bit for each role */
    uint64_t index;  /* of the last message */
    int64_t sent, ordered;
    int64_t places[MESSAGES_MAX]; /* of each number among the messages, from 1 */
} run;

static uint64_t messages, hits, invalidations;
static uint64_t first_seed = 1, last_seed = 4;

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
    if (step == 0 && user->connection->ending && count > user->heard)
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

static void say(struct site *site, struct user *user, const char *commands, const char *awaited)
{
    user->awaited = awaited;
    front_receive(site->front, user->connection, (const uint8_t *)commands, strlen(commands));
}

static void ask(struct site *site, struct user *user, enum role role)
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
        say(site, user, text, "......");
    } else if (user->subscribed) {
        const char *const *read = reads[random_below(&run.random, role == CACHES ? sizeof reads / sizeof *reads : 2)];
        say(site, user, read[0], read[1]);
    } else if (role == SUBSCRIBES) {
        say(site, user, "HELLO 3\nSUBSCRIBE c\n", "..");
    } else {
        bool all = random_chance(&run.random, 1, 3);
        say(site, user,
            all ? "HELLO 3\nCLIENT TRACKING on BCAST PREFIX n PREFIX e PREFIX m\n" : "HELLO 3\nCLIENT TRACKING on\n",
            "..");
    }
}

static void serve(struct world *world, struct site *site, enum role role)
{
    struct user *user = &site->users[role];
    if (user->connection == NULL)
        *user = (struct user){.connection = front_accept(site->front, "10.2.0.1:1", "10.0.0.1:6379", NULL),
                              .awaited = "",
                              .cached = {UNKNOWN, UNKNOWN, UNKNOWN},
                              .heard = UNKNOWN};
    for (struct span output; (output = connection_output(user->connection)).size > 0;) {
        char text[256];
        size_t size = resp_value_size(output);
        assert_true(size > 0);
        snprintf(text, sizeof text, "%.*s", (int)size, (const char *)output.data);
        connection_output_sent(user->connection, size);
        hear(world, user, role, text);
    }
    if (connection_closing(user->connection) || (!world->options.calm && random_chance(&run.random, 1, 1000))) {
        front_disconnected(site->front, user->connection);
        user->connection = NULL;
    } else if (*user->awaited == '\0' && random_chance(&run.random, 1, role == CACHES ? 2 : 6)) {
        ask(site, user, role);
    }
}

static void site_open(struct site *site, struct process *process)
{
    static _Alignas(HEAP_ALIGNMENT) uint8_t memory[NODES_MAX][FRONT_BYTES];
    struct front_options options;
    front_options_default(&options);
    options.number = WORLD_FRONTS_MAX;
    *site = (struct site){.life = process->life};
    site->front = front_create(heap_init(memory[process->place], FRONT_BYTES), process->node, &options);
}

static void rings(void *context, struct world *world, uint64_t number)
{
    (void)context;
    if (number == 0 && world->options.calm)
        world_do(world,
                 &(struct plan_item){
                     .kind = PLAN_CUT, .at_ns = 2 * NS_PER_S, .duration_ns = 3 * NS_PER_S, .set = 1 << 2, .amount = 3});
    for (uint32_t place = 0; place < world->member_count; place++) {
        struct process *process = &world->processes[place];
        struct site *site = &sites[place];
        if (!process->up || !process_is_believed(process))
            continue;
        if (site->front == NULL || site->life != process->life)
            site_open(site, process);
        (void)front_turn(site->front, world->now_ns, world->now_ns);
        for (enum role role = 0; role < ROLES; role++)
            serve(world, site, role);
        process_wake(process, world->now_ns);
    }
    int64_t next_ns = world->now_ns + random_between(&run.random, 0, 40 * NS_PER_MS);
    if (next_ns < world->quiet_at_ns)
        world_alarm(world, next_ns, 1);
}

/* ---- runs ---- */

static struct world_result run_with(struct world_options options, unsigned judged)
{
    options.service = service_find("kv");
    options.node_count = options.protocol->masks > MASKS_TIMING ? 4 : 3;
    options.client_count = 2;
    options.watch.applied = applied;
    options.alarm.rings = rings;
    memset(sites, 0, sizeof sites);
    memset(&run, 0, sizeof run);
    run.random = world_dice(options.seed, KEY_OUTSIDE, 0, 0);
    run.judged = judged;
    size_t size = world_region_size(&options);
    void *region = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    assert_true(region != MAP_FAILED);
    struct world_result result;
    struct world *world;
    world_run(region, size, &options, &result, &world);
    munmap(region, size);
    return result;
}

static void listeners_miss_nothing(void **state)
{
    (void)state;
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++) {
        static const char *const protocols[] = {"raft", "raft", "paxos", "pbft"};
        struct world_options options = {
            .seed = seed, .protocol = protocol_find(protocols[seed % 4]), .time_ns = 20 * NS_PER_S};
        options.faults = WORLD_ALL_FAULTS & world_faults_claimed(options.protocol);
        struct world_result result = run_with(options, ALL_JUDGED);
        if (result.violated)
            fail_msg("%s %s; again: world_listening_test %llu %llu", result.property, result.sentence, seed, seed);
    }
    print_message("%llu messages, %llu invalidations, %llu answers that were cached\n", (unsigned long long)messages,
                  (unsigned long long)invalidations, (unsigned long long)hits);
    assert_true(messages > 0 && invalidations > 0 && hits > 0);
}

/* The third node is cut off until the others have dropped the log that it lacks. */
static struct world_result run_past(unsigned judged, uint32_t ablations)
{
    return run_with((struct world_options){.seed = 1,
                                           .protocol = protocol_find("raft"),
                                           .time_ns = 8 * NS_PER_S,
                                           .heal_at_ns = PLAN_FOREVER,
                                           .calm = true,
                                           .checkpoint_log_bytes = 2048,
                                           .ablations = ablations},
                    judged);
}

static void a_node_that_hides_what_it_went_past_is_found(void **state)
{
    (void)state;
    assert_string_equal(run_past(ALL_JUDGED, 0).sentence, "");
    assert_string_equal(run_past(1 << CACHES, ABLATION_MISSED_PUSH_IGNORED).property, "CACHE");
    assert_string_equal(run_past(1 << SUBSCRIBES, ABLATION_MISSED_PUSH_IGNORED).property, "MESSAGE");
}

int main(int argc, char **argv)
{
    if (argc == 3) {
        first_seed = strtoull(argv[1], NULL, 10);
        last_seed = strtoull(argv[2], NULL, 10);
    }
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(listeners_miss_nothing),
        cmocka_unit_test(a_node_that_hides_what_it_went_past_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
