/* A dead member of a cluster with several groups is replaced, and the new machine dies meanwhile
 * (world_sites_testing.h). The members that stay are a quorum before and after the change, so they must go on.
 *
 *     REPLACE   after the death of the new machine, every group takes a write
 *
 * The seed decides the protocol, which member is dead, and at which step of the replacement the new machine dies.
 * `world_replace_test FIRST LAST` runs those seeds. */
#include "lab/world/world_sites_testing.h"
#include "node/succession/succession_rules.h"
#include "service/directory/kv_groups.h"

enum {
    GROUPS = 3, /* beside `default` */
    ASK_AGAIN_MS = 300,
    PATIENCE_S = 10,
};
#define COOKIE_OF_NOBODY ((uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT)

enum phase { CREATING, REPLACING, WRITING };

static struct {
    enum phase phase;
    uint32_t dead, newcomer, client; /* nodes; the client's one stays */
    uint32_t done;                   /* groups that were created, or that have taken a write */
    bool waits;
    uint32_t fatal_step; /* the new machine dies when so many groups have it as a member, or in their plan */
    bool fatal_plan;     /* a plan is enough */
    int64_t asked_ns, died_ns;
} run;

static void serve(struct world *world, struct line *line)
{
    (void)world;
    if (line->site->process->id != run.client || line->number != 0)
        return;
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text); run.waits = false)
        run.done += text[0] != '-' || strstr(text, "exists") != NULL;
    run.waits &= !line_connects(line);
    if (run.waits || run.phase == REPLACING || run.done == GROUPS + (run.phase == WRITING))
        return;
    run.waits = true;
    if (run.phase == CREATING)
        line_say(line, "GROUP.CREATE g%u PROTOCOL %s PREFIX g%u:\n", run.done, world->options.protocol->name, run.done);
    else
        line_say(line, "INCR g%u:n\n", run.done); /* no group has the last prefix, so that key is in `default` */
}

/* ---- the operator ---- */

static bool newcomer_is(const struct world *world, uint32_t group, enum seat_flag flags)
{
    struct roster roster;
    return node_roster(world->processes[run.client - 1].node, group, &roster) &&
           roster_has(&roster, run.newcomer, flags);
}

/* Asks all members that live to make the founders and the newcomer the group's members, without the node `left_out`.
 * Returns false if one refuses because the newcomer is not in `default`. */
static bool plan(struct world *world, uint32_t group, uint32_t left_out)
{
    struct member_plan next = {.group = group, .k = PLAN_K_KEPT};
    char why[NODE_WHY_SIZE];
    for (uint32_t id = 1; id <= run.newcomer; id++)
        if (id != left_out)
            next.members[next.member_count++] = id;
    bool allowed = true;
    for (struct process *process = world->processes; process->id != run.newcomer; process++) {
        if (!process->up)
            continue;
        allowed &= node_plan(process->node, &next, COOKIE_OF_NOBODY, why) || strstr(why, "not in default") == NULL;
        process_wake(process, world->now_ns);
    }
    return allowed;
}

/* The order of `lockstep member replace`: `default` changes last. If the nodes refuse that, the only other way is to
 * give the newcomer a vote in `default` first. */
static void replace(struct world *world)
{
    if (!operator_seats(world, run.newcomer - 1)) {
        world_do(world, &(struct plan_item){.kind = PLAN_ADMIT, .at_ns = world->now_ns, .node = run.newcomer});
        return;
    }
    uint32_t group = GROUPS;
    while (group > WORLD_GROUP && newcomer_is(world, group, SEAT_MEMBER))
        group--;
    if (!plan(world, group, run.dead))
        (void)plan(world, WORLD_GROUP, 0);
}

static uint32_t steps_done(const struct world *world)
{
    uint32_t steps = 0;
    for (uint32_t group = WORLD_GROUP; group <= GROUPS; group++)
        steps += newcomer_is(world, group, run.fatal_plan ? SEAT_MEMBER | SEAT_PLANNED : SEAT_MEMBER);
    return steps;
}

static void kill_and_begin(struct world *world, uint32_t node, enum phase phase)
{
    process_crash(&world->processes[node - 1], 3600 * NS_PER_S, 0);
    run.died_ns = world->now_ns;
    run.phase = phase;
    run.done = 0;
}

static void attend(struct world *world)
{
    if (run.phase == CREATING && run.done == GROUPS) {
        kill_and_begin(world, run.dead, REPLACING);
    } else if (run.phase == REPLACING && steps_done(world) >= run.fatal_step) {
        kill_and_begin(world, run.newcomer, WRITING);
    } else if (run.phase == REPLACING && world->now_ns >= run.asked_ns + ASK_AGAIN_MS * NS_PER_MS) {
        run.asked_ns = world->now_ns;
        replace(world);
    } else if (run.phase == WRITING && run.done > GROUPS) {
        world_stop(world);
    } else if (run.phase == WRITING && world->now_ns > run.died_ns + PATIENCE_S * NS_PER_S) {
        world_fail(world, "REPLACE", "only %u of %u groups take a write after the death of node %u", run.done,
                   GROUPS + 1, run.newcomer);
    }
}

/* ---- runs ---- */

static struct world_result run_seed(uint64_t seed, const char *rule_off)
{
    static const char *const protocols[] = {"raft", "paxos", "pbft"};
    struct world_options options = sites_calm();
    options.seed = seed;
    options.protocol = protocol_find(protocols[seed % 3]);
    options.service = &kv_groups_service;
    options.groups_max = GROUPS;
    options.time_ns = 60 * NS_PER_S;
    options.rules_off[0] = rule_off;
    options.plan = &(struct plan){0}; /* so that the world's own operator changes nothing */
    options.founders = sites_fewest(options.protocol);
    options.node_count = options.founders + 1;
    memset(&run, 0, sizeof run);
    run.newcomer = options.node_count;
    run.dead = 1 + (uint32_t)(world_key(seed, KEY_OUTSIDE, 1, 0) % options.founders);
    run.client = run.dead % options.founders + 1;
    run.fatal_step = 1 + (uint32_t)(seed / 3 % (GROUPS + 1));
    run.fatal_plan = seed / 3 / (GROUPS + 1) % 2 == 1;
    struct world_result result = sites_run(options, (struct sites_plot){.serve = serve, .attend = attend});
    assert_true(result.violated || (run.phase == WRITING && run.done > GROUPS));
    return result;
}

static void the_members_that_stay_go_on(void **state)
{
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++)
        sites_expect_sound("world_replace_test", seed, run_seed(seed, 0));
}

static void they_stop_if_the_new_machine_has_to_vote_in_default_first(void **state)
{
    (void)state;
    for (uint64_t seed = 3; seed < 6; seed++)
        assert_string_equal(run_seed(seed, SAFEGUARD_LEARNER_JOINS_GROUPS).property, "REPLACE");
}

int main(int argc, char **argv)
{
    last_seed = 3 * (GROUPS + 1) * 2; /* every protocol at every step */
    sites_take_seeds(argc, argv);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_members_that_stay_go_on),
        cmocka_unit_test(they_stop_if_the_new_machine_has_to_vote_in_default_first),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
