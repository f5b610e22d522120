/* Runs in which the members know their gateways only from the directory. Under all faults an operator expels them and
 * enrols them again, with and without a key. Clients ask only the gateways, and all checkers of `lockstep sim` judge
 * what they see.
 *
 * `world_enrol_test FIRST LAST` runs those seeds. */
#include "lab/world/world_sites_testing.h"
#include "lab/search/campaign.h"
#include "lab/search/mutants.h"
#include "service/commands.h"
#include "service/directory/kv_groups.h"

enum { GATEWAYS = 2, LOOK_MS = 50, EXPELS_ONE_IN = 60, DOOR = NODE_DOORS_MAX - 1 };

static uint32_t expulsions;

static void order(struct process *member, uint16_t op, uint32_t gateway, uint8_t key_byte)
{
    uint8_t number[4], key[DIRECTORY_KEY_SIZE] = {key_byte};
    if (!node_request_room(member->node, WORLD_GROUP, false))
        return;
    store_u32(number, gateway);
    struct buffer *out = node_request_begin(member->node, WORLD_GROUP, false);
    size_t at = command_begin(out, op, 0, key_byte != 0 ? 2 : 1);
    assert_true(command_argument(out, span_of(number, sizeof number)));
    assert_true(key_byte == 0 || command_argument(out, span_of(key, sizeof key)));
    command_end(out, at);
    node_request_commit(member->node, WORLD_GROUP, false, (uint64_t)DOOR << NODE_DOOR_SHIFT);
    process_wake(member, member->world->now_ns);
}

static void operate(struct world *world, const struct process *gateway, struct random *dice)
{
    struct process *member = &world->processes[random_below(dice, world->member_count)];
    if (!member->up || !member->begun)
        return;
    if (directory_client(node_directory(member->node), gateway->id) == NULL) {
        order(member, OP_GROUP_ENROL, gateway->id, (uint8_t)random_below(dice, 3));
    } else if (!world->healed && random_chance(dice, 1, EXPELS_ONE_IN)) {
        order(member, OP_GROUP_EXPEL, gateway->id, 0);
        expulsions++;
    }
}

/* A real host closes the connection of a gateway that its node does not welcome, and the gateway connects again. */
static void close_unwelcome(struct world *world, const struct process *gateway)
{
    for (const struct process *member = world->processes; member < world->processes + world->member_count; member++)
        if (member->up && member->news_count == 0 && (member->connected & place_set_of(gateway->place)) != 0 &&
            !node_peer_welcome(member->node, gateway->id))
            link_reset(world, member->place, gateway->place);
}

static void rings(void *context, struct world *world, uint64_t number)
{
    struct random dice = world_dice(world->options.seed, KEY_OUTSIDE, 1, number);
    (void)context;
    for (uint32_t place = 0; number == 0 && place < world->member_count; place++)
        world->processes[place].options.client_count = 0;
    for (uint32_t place = world->member_count; place < world->node_count; place++) {
        operate(world, &world->processes[place], &dice);
        close_unwelcome(world, &world->processes[place]);
    }
    world_alarm(world, world->now_ns + LOOK_MS * NS_PER_MS, number + 1);
}

static void clients_of_enrolled_gateways_are_served(void **state)
{
    uint32_t violations = 0;
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++) {
        struct world_options options;
        struct campaign_result result;
        campaign_defaults(protocol_find(seed % 2 == 0 ? "raft" : "paxos"), &options);
        options.seed = seed;
        options.service = &kv_groups_service;
        options.groups_max = 1;
        options.node_count = 3;
        options.gateways = GATEWAYS;
        options.time_ns = 20 * NS_PER_S;
        options.alarm.rings = rings;
        struct campaign_runner *runner = campaign_runner_create(&options);
        assert_non_null(runner);
        campaign_runner_run(runner, &options, &result);
        campaign_runner_free(runner);
        violations += sites_report("world_enrol_test", seed, result.world);
    }
    assert_int_equal(violations, 0);
    assert_true(expulsions > 0);
}

int main(int argc, char **argv)
{
    last_seed = 6;
    sites_take_seeds(argc, argv);
    const struct CMUnitTest tests[] = {cmocka_unit_test(clients_of_enrolled_gateways_are_served)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
