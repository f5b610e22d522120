/* Groups with a prefix are created and dropped under all faults, while shards split and clients write those keys.
 *
 *     HIDDEN    no shard holds a key whose prefix belongs to a group
 *     PROGRESS  once all has healed, each shard refuses exactly the prefixes that the directory lists
 *
 * `world_prefixes_test FIRST LAST` runs those seeds. */
#include "lab/world/world_sites_testing.h"
#include "node/node_transfers.h"
#include "node/prefix/prefix_rules.h"
#include "service/directory/directory_shards.h"
#include "service/directory/kv_groups.h"
#include "service/kv/kv.h"
#include "service/kv/shard/kv_shard_rules.h"

enum { SHARDS_MAX = 3, PREFIXES = 10 };
static const int64_t PREFIX_NS = 600 * NS_PER_MS, PATIENCE_NS = 100 * NS_PER_S;
static const uint64_t UNHEARD_COOKIE = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;

static bool waits[SITES_MAX][SITE_LINES];
static struct {
    uint32_t created, refused, dropped, left_over;
} seen;

static uint32_t draw(uint32_t bound)
{
    return (uint32_t)random_below(&sites.random, bound);
}

/* At any time all clients are concerned with the same prefix. Those of odd numbers are dropped again. */
static void serve(struct world *world, struct line *line)
{
    bool *waiting = &waits[line->site->process->place][line->number];
    char answer[SITE_ANSWER_SIZE];
    if (line_hear(line, answer)) {
        *waiting = false;
        seen.created += line->number == 0 && answer[0] == '+';
        seen.refused += strstr(answer, "a shard holds keys") != NULL;
        seen.dropped += line->number == 1 && answer[0] == '+';
    }
    if (*waiting && line->number == 0 && draw(world->healed ? 2 : 30) == 0)
        line_close(line); /* so that the creation ends between two steps */
    if (line_connects(line))
        *waiting = false;
    long long prefix = world->now_ns / PREFIX_NS;
    if (*waiting || line->connection == NULL || prefix > PREFIXES || draw(line->number == 0 ? 8 : 16) != 0)
        return;
    *waiting = true;
    if (line->number == 0)
        line_say(line, "GROUP.CREATE g%lld PROTOCOL raft PREFIX p%lld:\r\n", prefix, prefix);
    else if (line->number == 1)
        line_say(line, "GROUP.DROP g%lld\r\n", prefix | 1);
    else
        line_say(line, "SET p%lld:%u 1\r\n", prefix, draw(1000));
}

static void split(struct node *node)
{
    const struct directory *directory = node_directory(node);
    uint32_t slot = directory_is_sharded(directory) ? 1 + draw(SLOT_COUNT - 1) : 0;
    char why[NODE_WHY_SIZE];
    if (directory->shard_count < SHARDS_MAX)
        (void)node_transfer_split(node, directory_slot_owner(directory, slot), slot, UNHEARD_COOKIE, why);
}

static bool has_listed_prefixes(const struct directory *listed, const void *shard)
{
    const struct directory *own = kv_groups_directory(&kv_groups_service, shard);
    const struct kv *kv = kv_groups_keyspace(&kv_groups_service, shard);
    if (own == NULL || kv_shard_of(kv)->sheds || own->prefix_count != listed->prefix_count)
        return false;
    for (uint32_t i = 0; i < own->count; i++) {
        const struct directory_group *group = directory_find_number(listed, own->groups[i].number);
        if (group == NULL || group->prefix_size == 0)
            return false;
    }
    return true;
}

static bool hides_key(const struct directory *listed, const void *shard)
{
    const struct kv *kv = kv_groups_keyspace(&kv_groups_service, shard);
    for (uint32_t i = 0; kv != NULL && !kv_shard_of(kv)->sheds && i < listed->count; i++)
        if (listed->groups[i].prefix_size > 0 &&
            kv_holds_prefix(kv, span_of(listed->groups[i].prefix, listed->groups[i].prefix_size)))
            return true;
    return false;
}

static bool is_settled(const struct process *process, bool *hides)
{
    if (!process->up)
        return false;
    const struct directory *listed = node_directory(process->node);
    bool settled = directory_is_sharded(listed);
    for (uint32_t i = 0; i < listed->count; i++) {
        const void *shard = node_service(process->node, listed->groups[i].number);
        if (!directory_is_shard(&listed->groups[i]))
            continue;
        settled = settled && shard != NULL && has_listed_prefixes(listed, shard);
        *hides |= shard != NULL && hides_key(listed, shard);
    }
    return settled;
}

static void attend(struct world *world)
{
    struct process *process = &world->processes[draw(world->member_count)];
    if (process->up && (!directory_is_sharded(node_directory(process->node)) || (!world->healed && draw(40) == 0)))
        split(process->node);
    if (world->healed)
        world_undo(world, PLAN_DISK_FULL, 0);
    int64_t healed_ns = world->now_ns - world->heal_at_ns;
    if (!world->healed || healed_ns < 5 * NS_PER_S)
        return;
    bool settled = true, hides = false;
    for (process = world->processes; process < world->processes + world->member_count; process++)
        settled &= process_is_shunned(process) || is_settled(process, &hides);
    if (hides)
        world_fail(world, "HIDDEN", "a shard holds a key that belongs to a group with a prefix");
    else if (!settled && healed_ns > PATIENCE_NS)
        world_fail(world, "PROGRESS", "a shard refuses other prefixes than the directory lists");
    if (!settled)
        return;
    seen.left_over += healed_ns > 15 * NS_PER_S;
    world_stop(world);
}

static struct world_result run_seed(unsigned long long seed, const char *rule_off)
{
    struct world_options options = sites_stormy(seed % 2 == 0 ? 0 : 2);
    memset(waits, 0, sizeof waits);
    options.seed = seed;
    options.faults &= ~(uint32_t)WORLD_AMNESIA;
    options.heal_at_ns = PREFIXES * PREFIX_NS;
    options.time_ns = options.heal_at_ns + 2 * PATIENCE_NS;
    options.service = &kv_groups_service;
    options.groups_max = SHARDS_MAX + PREFIXES + 2;
    options.rules_off[0] = rule_off;
    return sites_run(options, (struct sites_plot){.serve = serve, .attend = attend});
}

static void no_key_is_hidden(void **state)
{
    (void)state;
    bool must_see_all = last_seed - first_seed >= 7;
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++)
        sites_expect_sound("world_prefixes_test", seed, run_seed(seed, NULL));
    /* Only about one seed in five ends with a creation that has died. */
    for (unsigned long long seed = last_seed + 1; must_see_all && seen.left_over == 0 && seed < first_seed + 50; seed++)
        sites_expect_sound("world_prefixes_test", seed, run_seed(seed, NULL));
    print_message("%u created, %u refused for keys, %u dropped; %u runs waited for a creation that had died\n",
                  seen.created, seen.refused, seen.dropped, seen.left_over);
    assert_true((seen.created > 0 && seen.refused > 0 && seen.dropped > 0 && seen.left_over > 0) || !must_see_all);
}

static void each_rule_is_needed(void **state)
{
    static const char *const rules[] = {SHARD_PREFIX_UNCHECKED, PREFIX_FORGOTTEN_EARLY};
    (void)state;
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        struct world_result result;
        for (unsigned long long seed = 1; result = run_seed(seed, rules[i]), !result.violated; seed++)
            assert_true(seed < 50);
        print_message("%s: %s %s\n", rules[i], result.property, result.sentence);
    }
}

int main(int argc, char **argv)
{
    last_seed = 8;
    sites_take_seeds(argc, argv);
    if (argc == 3)
        cmocka_set_test_filter("no_key_*");
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_key_is_hidden),
        cmocka_unit_test(each_rule_is_needed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
