/* A node gets a seat in a group, and crashes before it has stored anything of that group (world_sites_testing.h). It
 * has lost nothing, so it must keep its vote elsewhere. While it is down, `default` gets a new instance and then loses
 * another member.
 *
 *     JOINING   once the node is back, `default` takes a write
 *
 * A run is a list of steps. Each is repeated until it says that it is done. */
#include "lab/world/world_sites_testing.h"
#include "service/directory/kv_groups.h"

enum { STAYS = 1, DIES = 2, JOINER = 3 }; /* the nodes; the client is at the one that stays */
enum { GROUP = WORLD_GROUP + 1, ASK_AGAIN_MS = 300, PATIENCE_S = 15 };
#define COOKIE_OF_NOBODY ((uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT)

typedef bool step(struct world *world);

static struct {
    step *const *first, *const *step; /* the list ends with NULL */
    int64_t began_ns, asked_ns;       /* of the present step */
    bool waits;                       /* for the answer to a command */
    uint32_t answers;
    uint32_t instance; /* of `default`, when the joiner crashed */
    uint64_t life;     /* the joiner's, at that time */
} run;

static struct process *process_of(struct world *world, uint32_t id)
{
    return &world->processes[id - 1];
}

static struct node *node_of(struct world *world, uint32_t id)
{
    return process_of(world, id)->node;
}

/* True: it has succeeded. */
static bool command(const char *text)
{
    struct line *line = &sites.list[STAYS - 1].lines[0];
    char answer[SITE_ANSWER_SIZE];
    if (line_hear(line, answer)) {
        run.waits = false;
        return answer[0] != '-';
    }
    if (line_connects(line) || !run.waits)
        line_say(line, "%s\n", text);
    run.waits = true;
    return false;
}

static void plan(struct world *world, uint32_t group, uint32_t member_count, uint32_t first)
{
    const struct member_plan next = {.group = group,
                                     .members = {STAYS, DIES, JOINER},
                                     .member_count = member_count,
                                     .k = (member_count - 1) / 2,
                                     .first = first};
    char why[NODE_WHY_SIZE];
    if (world->now_ns < run.asked_ns + ASK_AGAIN_MS * NS_PER_MS)
        return;
    run.asked_ns = world->now_ns;
    (void)node_plan(node_of(world, STAYS), &next, COOKIE_OF_NOBODY, why);
}

static struct node_group_status status_of(struct world *world, uint32_t id, uint32_t group)
{
    struct node_group_status status = {0};
    if (process_of(world, id)->up)
        (void)node_group_status(node_of(world, id), group, &status);
    return status;
}

static uint64_t life_of_joiner(struct world *world)
{
    struct greeting greeting;
    node_greeting_of(node_of(world, JOINER), &greeting);
    return greeting.card.since;
}

/* ---- steps ---- */

static bool rest(struct world *world)
{
    return world->now_ns >= run.began_ns + NS_PER_S;
}

static bool create_group(struct world *world)
{
    char text[64];
    snprintf(text, sizeof text, "GROUP.CREATE g PROTOCOL %s PREFIX g:", world->options.protocol->name);
    return command(text);
}

static bool write_to_group(struct world *world)
{
    (void)world;
    return command("INCR g:n");
}

static bool write_to_default(struct world *world)
{
    (void)world;
    return command("INCR n");
}

static bool join_cluster(struct world *world)
{
    if (operator_seats(world, JOINER - 1)) {
        plan(world, WORLD_GROUP, 3, 0);
    } else if (world->now_ns >= run.asked_ns + ASK_AGAIN_MS * NS_PER_MS) {
        run.asked_ns = world->now_ns;
        world_do(world, &(struct plan_item){.kind = PLAN_ADMIT, .at_ns = world->now_ns, .node = JOINER});
    }
    return status_of(world, JOINER, WORLD_GROUP).member.voter;
}

static bool leave_group(struct world *world)
{
    plan(world, GROUP, 2, 0);
    node_let_go(node_of(world, JOINER), GROUP);
    return !node_hosts(node_of(world, JOINER), GROUP);
}

/* Writes several times as much as the log keeps, so that the segments with the group's records are used again. */
static bool recycle_log(struct world *world)
{
    (void)world;
    char text[1200];
    snprintf(text, sizeof text, "SET filler %01100d", 0);
    return command(text) && ++run.answers == 400;
}

/* The note of its seat is written at once. The records in the log wait for the disk. */
static bool stall_log(struct world *world)
{
    process_of(world, JOINER)->disk.manner.stalled_until_ns = world->now_ns + PATIENCE_S * NS_PER_S;
    process_of(world, JOINER)->disk.manner.inline_writes = false;
    return true;
}

static bool get_seat_and_crash(struct world *world)
{
    plan(world, GROUP, 3, 0);
    if (!node_hosts(node_of(world, JOINER), GROUP))
        return false;
    run.life = life_of_joiner(world);
    run.instance = node_spec(node_of(world, STAYS), WORLD_GROUP)->instance;
    process_crash(process_of(world, JOINER), PLAN_FOREVER, 0);
    process_of(world, JOINER)->disk.manner.stalled_until_ns = 0;
    return true;
}

static bool change_instance(struct world *world)
{
    if (node_spec(node_of(world, STAYS), WORLD_GROUP)->instance > run.instance)
        return true;
    plan(world, WORLD_GROUP, 3, status_of(world, STAYS, WORLD_GROUP).member.orderer == STAYS ? DIES : STAYS);
    return false;
}

static bool swap_nodes(struct world *world)
{
    process_crash(process_of(world, DIES), PLAN_FOREVER, 0);
    process_boot(process_of(world, JOINER));
    struct node_group_status status = status_of(world, JOINER, GROUP);
    assert_non_null(status.spec); /* it has kept its seat, and nothing else of the group */
    assert_int_equal(status.checkpoint_index, 0);
    assert_true(status.stored_position < status.first_position);
    return true;
}

static bool has_lost_nothing(struct world *world)
{
    assert_null(node_finding(node_of(world, JOINER), 0));
    assert_int_equal(life_of_joiner(world), run.life);
    return true;
}

#define CRASH_STEPS                                                                                                    \
    rest, stall_log, get_seat_and_crash, rest, change_instance, write_to_default, swap_nodes, write_to_default,        \
        has_lost_nothing, NULL

/* ---- runs ---- */

static void serve(struct world *world, struct line *line)
{
    (void)world;
    (void)line;
}

static void attend(struct world *world)
{
    if (!process_of(world, STAYS)->up || *run.step == NULL)
        return;
    if ((*run.step)(world)) {
        run.began_ns = world->now_ns;
        if (*++run.step == NULL)
            world_stop(world);
    } else if (world->now_ns > run.began_ns + PATIENCE_S * NS_PER_S) {
        world_fail(world, "JOINING", "step %td of the list does not end", run.step - run.first);
    }
}

static void run_steps(uint32_t founders, step *const *steps)
{
    for (const char *const *name = (const char *[]){"raft", "paxos", NULL}; *name != NULL; name++) {
        struct world_options options = sites_calm();
        options.protocol = protocol_find(*name);
        options.service = &kv_groups_service;
        options.groups_max = 1;
        options.time_ns = 120 * NS_PER_S;
        options.plan = &(struct plan){0}; /* so that the world's own operator changes nothing */
        options.founders = founders;
        options.node_count = 3;
        memset(&run, 0, sizeof run);
        run.first = run.step = steps;
        struct world_result result = sites_run(
            options,
            (struct sites_plot){.serve = serve, .attend = attend, .whole = true, .brisk = true, .is_alone = true});
        if (result.violated)
            fail_msg("%s: %s %s", *name, result.property, result.sentence);
        assert_null(*run.step);
    }
}

/* The group is older than the node's disk, so its empty member starts as an amnesiac. */
static void a_node_that_has_joined_the_cluster_keeps_its_vote(void **state)
{
    (void)state;
    run_steps(2, (step *const[]){create_group, write_to_group, join_cluster, CRASH_STEPS});
}

/* It knows at which position its new records of the group begin, and its log has none before that. */
static void so_does_one_that_joins_a_group_again(void **state)
{
    (void)state;
    run_steps(3, (step *const[]){create_group, write_to_group, rest, leave_group, recycle_log, CRASH_STEPS});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_that_has_joined_the_cluster_keeps_its_vote),
        cmocka_unit_test(so_does_one_that_joins_a_group_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
