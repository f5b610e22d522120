/* Slots that move between shards by transfers, under all faults: splits, merges, shifts, prefixes that are gathered and
 * scattered, and stops. The shards move between nodes meanwhile. More faults strike the first node at which a slice has
 * reached its next phase. Beside what shards_testing.h lists, this must hold:
 *
 *     OWNER  the latest states of two groups never have the same key. That is checked after each turn of each node
 *     CARGO  values that are larger than a piece arrive whole
 *
 * `world_transfers_test FIRST LAST` runs those seeds. */
#include "lab/judge/shard_runs_testing.h"
#include "lab/world/sites/batons.h"
#include "lab/world/sites/reshaping.h"
#include "lab/world/world_moments.h"
#include "service/kv/transfer/transfer_rules.h"
#include "service/kv/tx/tx_ablation.h"
#include "testing/copy_split_testing.h"

enum { NUMBERS_OF_GROUPS = 256, CARGO_ONE_IN = 60 };

#define TRANSFER_SIGHTS(X)                                                                                             \
    X(SLICE, "slices changed their owner")                                                                             \
    X(GIVEN_UP, "attempts were given up")                                                                              \
    X(LAPSED, "closed slices opened again")                                                                            \
    X(UNSEALED, "sealed slices were dropped")                                                                          \
    X(SPLIT, "splits")                                                                                                 \
    X(SHIFT, "shifts between neighbours")                                                                              \
    X(MERGE, "merges")                                                                                                 \
    X(ONE, "of them down to one shard")                                                                                \
    X(GATHERED, "prefixes were gathered")                                                                              \
    X(SCATTERED, "were scattered again")                                                                               \
    X(STOPPED, "transfers were stopped")                                                                               \
    X(BESIDE, "ended while another went on")                                                                           \
    X(AFTER_TWINS, "had a giver that began as a copy of its parent")                                                   \
    X(DROPPED, "runs dropped a shard")                                                                                 \
    X(SUCCESSION, "times a shard's members changed during its transfer")                                               \
    X(CARGO, "times large values were whole in another shard")                                                         \
    X(UNDECLARED, "transactions over several shards had a script with undeclared keys")                                \
    X(BATON, "times LMOVE, SMOVE or RENAME passed a baton to another shard")                                           \
    X(HIT_COPYING, "faults struck a giver that had opened a slice")                                                    \
    X(HIT_CLOSED, "that had closed one")                                                                               \
    X(HIT_DECIDED, "that had decided")                                                                                 \
    X(HIT_STAGING, "a receiver that had begun to stage")                                                               \
    X(HIT_SEALED, "that had sealed")
#define TRANSFER_SIGHT_ENUM(name, text) SAW_##name,
enum { TRANSFER_SIGHTS(TRANSFER_SIGHT_ENUM) SAW_COUNT };
static uint64_t saw[SAW_COUNT];

/* The latest state of a group that any member has had. */
struct latest {
    uint64_t index;
    uint32_t instance;
    struct kv_shard shard;
};

static struct {
    struct world *world; /* once its moments are heard */
    struct variation variation;
    struct reshaping reshaping;
    int64_t twins_until_ns, merges_from_ns;
    struct latest groups[NUMBERS_OF_GROUPS];
    uint32_t group_end;
    /* As last seen in the directory. */
    uint64_t version;
    uint32_t listed_count;
    struct directory_transfer listed[DIRECTORY_TRANSFERS_MAX];
    bool has_dropped;
    struct {
        uint64_t count; /* the highest that was answered */
        uint32_t owner;
    } cargoes[GROUPS];
} course;

/* ---- the operator ---- */

/* Some clusters get their first shards by copies. The nodes must end those that are still under way afterwards. */
static void change(struct world *world, struct node *node)
{
    uint32_t slot = slot_of_key(key_name(draw(GROUPS))), owner = directory_slot_owner(node_directory(node), slot);
    course.reshaping.node_count = draw(2) == 0 ? world->member_count : 0;
    course.reshaping.merges = world->now_ns >= course.merges_from_ns;
    if (world->now_ns < course.twins_until_ns)
        (void)copy_split(node, owner, owner != 0 ? slot : 0, UNHEARD_COOKIE);
    else
        reshape(node, &course.reshaping, UNHEARD_COOKIE);
}

/* ---- one owner ---- */

static bool both_have(const struct kv_shard *one, const struct kv_shard *other, uint32_t slot)
{
    const char *const keys[] = {"{}", course.reshaping.prefixes[0], course.reshaping.prefixes[1]};
    for (size_t i = 0; i < sizeof keys / sizeof *keys && slot < SLOT_COUNT; i++)
        if (keys[i] != NULL && kv_shard_has(one, span_string(keys[i]), slot) &&
            kv_shard_has(other, span_string(keys[i]), slot))
            return true;
    return false;
}

/* What two shards have in common begins where the keys of one of them do. */
static bool begins_within(const struct kv_shard *one, const struct kv_shard *other)
{
    for (uint32_t i = 0; i < one->claims.count; i++)
        if (both_have(one, other, one->claims.claims[i].end_slot))
            return true;
    return both_have(one, other, one->first_slot);
}

static void expect_one_owner(void)
{
    const struct latest *end = course.groups + course.group_end;
    for (const struct latest *one = course.groups; one < end; one++)
        for (const struct latest *other = course.groups; other < end && one->index > 0; other++)
            if (other != one && other->index > 0 && begins_within(&one->shard, &other->shard))
                world_fail(course.world, "OWNER", "groups %u and %u have the same keys", one->shard.group,
                           other->shard.group);
}

/* ---- the phases of slices ---- */

static void see_step(const struct kv_transfer *before, const struct kv_transfer *after)
{
    bool is_undecided = before->number == after->number && after->decided < before->attempt;
    bool is_left = is_undecided && (after->attempt > before->attempt || after->phase == SLICE_NONE);
    saw[SAW_SLICE] += after->role == TRANSFER_TAKES && after->decided > before->decided;
    saw[SAW_GIVEN_UP] += is_undecided && after->role == TRANSFER_GIVES && after->attempt > before->attempt;
    saw[SAW_LAPSED] += is_left && before->phase == SLICE_CLOSED;
    saw[SAW_UNSEALED] += is_left && before->phase == SLICE_SEALED;
}

static void aim_at(const struct process *process, enum slice_phase phase)
{
    struct world *world = course.world;
    if (world->healed || phase == SLICE_NONE)
        return;
    if (course.variation.lingers && phase == SLICE_CLOSED && draw(2) == 0) {
        stall_all_disks(world, 1200 * NS_PER_MS);
    } else if (!world->options.calm && draw(4 * run.aim_one_in) == 0 && faults_may_strike(world, process->place)) {
        saw[SAW_HIT_COPYING + phase - SLICE_COPYING]++;
        hit(world, process);
    }
}

static void node_rests(void *context, uint32_t id, bool stored)
{
    const struct process *process = &course.world->processes[id - 1];
    enum slice_phase reached = SLICE_NONE;
    bool has_new_keys = false;
    uint32_t group;
    (void)context, (void)stored;
    for (uint32_t place = 0; process->up && node_group_number(process->node, place, &group); place++) {
        const struct kv_shard *shard = node_shard(process->node, group);
        struct latest *latest = &course.groups[group];
        struct roster roster;
        assert_true(group < NUMBERS_OF_GROUPS);
        uint64_t index = shard != NULL && shard->group == group
                             ? kv_groups_keyspace(&kv_groups_service, node_service(process->node, group))->index
                             : 0;
        if (index <= latest->index || !node_roster(process->node, group, &roster))
            continue;
        see_step(&latest->shard.transfer, &shard->transfer);
        saw[SAW_SUCCESSION] += roster.instance > latest->instance && latest->shard.transfer.role != TRANSFER_ENDED;
        reached = shard->transfer.phase != latest->shard.transfer.phase ? shard->transfer.phase : reached;
        has_new_keys |= kv_shard_generation(shard) != kv_shard_generation(&latest->shard);
        *latest = (struct latest){index, roster.instance > latest->instance ? roster.instance : latest->instance,
                                  *shard};
        course.group_end = group < course.group_end ? course.group_end : group + 1;
    }
    if (has_new_keys)
        expect_one_owner();
    aim_at(process, reached);
}

static void message_leaves(void *context, const struct header *header, uint32_t to, uint64_t number)
{
    (void)context, (void)header, (void)to, (void)number;
}

/* ---- what has become of the listed transfers ---- */

static void see_end(const struct directory *directory, const struct directory_transfer *transfer)
{
    const struct directory_shard *giver = directory_shard_of(directory, transfer->giver);
    const struct directory_shard *receiver = directory_shard_of(directory, transfer->receiver);
    if (giver == NULL || receiver == NULL)
        return;
    bool is_emptied = giver->first_slot == giver->end_slot, is_new = transfer->receiver == transfer->number;
    saw[SAW_BESIDE] += directory->transfer_count > 0 && directory->transfers[0].number < transfer->number;
    saw[SAW_AFTER_TWINS] += transfer->giver != 0 && giver->parent != SHARD_NO_PARENT;
    saw[SAW_STOPPED] += transfer->stops;
    if (transfer->prefix.size > 0) {
        saw[SAW_GATHERED] += receiver->prefix.size > 0 && receiver->end_slot == SLOT_COUNT;
        saw[SAW_SCATTERED] += is_emptied;
    } else if (!transfer->stops) {
        saw[is_new ? SAW_SPLIT : is_emptied ? SAW_MERGE : SAW_SHIFT]++;
        saw[SAW_ONE] += !is_new && receiver->end_slot - receiver->first_slot == SLOT_COUNT;
    }
}

static void follow_directory(const struct directory *directory)
{
    for (const struct directory_transfer *at = course.listed; at < course.listed + course.listed_count; at++)
        if (directory_find_transfer(directory, at->number) == NULL)
            see_end(directory, at);
    for (uint32_t group = 1; group < course.group_end && !course.has_dropped; group++) {
        course.has_dropped = course.groups[group].shard.transfer.retired &&
                             directory_find_number(directory, group) == NULL;
        saw[SAW_DROPPED] += course.has_dropped;
    }
    course.version = directory->version;
    course.listed_count = directory->transfer_count;
    memcpy(course.listed, directory->transfers, sizeof course.listed);
}

static void follow(struct world *world)
{
    const struct directory *directory = newest_directory(world);
    for (uint32_t id = 1; course.world == NULL && course.variation.skews && id <= world->member_count; id++)
        world_do(world, &(struct plan_item){
                            .kind = PLAN_CLOCK_STEP, .at_ns = world->now_ns, .node = id, .amount = id * NS_PER_S});
    course.world = world;
    copy_splits_go_on = world->now_ns < course.twins_until_ns;
    world_hear_moments(world, &(struct world_moments){NULL, node_rests, message_leaves});
    if (directory != NULL && directory->version > course.version)
        follow_directory(directory);
}

/* ---- cargo: a counter, with a long list and a long string that are made from it ---- */

static void hear_cargo(struct task *task, struct span reply)
{
    const struct process *process = task->line->site->process;
    char tag[] = {'{', (char)('a' + task->number), '}', '\0'};
    uint64_t count = number_in(reply), *highest = &course.cargoes[task->number].count;
    uint32_t owner = directory_range_owner(node_directory(process->node), span_string(tag));
    if (count <= task->floor)
        world_fail(process->world, "CARGO", "node %u finds the large values of %s damaged or outdated", process->id,
                   tag);
    saw[SAW_CARGO] += count > 1 && owner != course.cargoes[task->number].owner;
    course.cargoes[task->number].owner = owner;
    *highest = count > *highest ? count : *highest;
}

static void begin_cargo(struct line *line)
{
    static const char script[] =
        "local r, k = redis.call, KEYS local n = r('INCR', k[1]) "
        "local function v(m) return string.rep(m .. ',', 30) end "
        "if n > 1 and (r('GET', k[3]) ~= v(n - 1):rep(20) or table.concat(r('LRANGE', k[2], 0, -1)) ~= v(n - 1):rep(20)) "
        "then return 0 end "
        "r('DEL', k[2]) for i = 1, 20 do r('RPUSH', k[2], v(n)) end r('SET', k[3], v(n):rep(20)) return n";
    struct task *task = task_of(line);
    *task = (struct task){.line = line, .number = draw(GROUPS)};
    int tag = 'a' + (int)task->number;
    task->floor = course.cargoes[task->number].count;
    task_say(task, hear_cargo, "EVAL \"%s\" 3 {%c}count {%c}list {%c}text\n", script, tag, tag, tag);
}

static void serve(struct world *world, struct line *line)
{
    const struct program *program = &clients.programs[line->site->process->place][line->number];
    shards_serve(world, line);
    if (line_is_open(line) && task_of(line)->hear == NULL && program->answered == program->count && !world->healed &&
        draw(CARGO_ONE_IN) == 0)
        begin_cargo(line);
}

/* ---- runs ---- */

/* In half of the runs the keys of one hash tag have a prefix instead, and so are in all slots. */
static void begin(const struct variation *variation)
{
    static const char *const of_tasks[] = {"once", "held", "m", "bed"};
    memset(&course, 0, sizeof course);
    course.variation = *variation;
    course.reshaping.shards_max = 3 + draw(SHARDS_MAX - 2);
    course.twins_until_ns = draw(6) == 0 ? 2 * NS_PER_S : 0;
    course.merges_from_ns = draw(4) == 0 ? (2 + draw(3)) * NS_PER_S : INT64_MAX;
    run.change_one_in /= 4;
    if (draw(2) == 0)
        course.reshaping.prefixes[0] = prefixes[0] = "a:";
    if (draw(3) == 0)
        course.reshaping.prefixes[1] = of_tasks[draw(4)];
}

static bool tell_sights(void)
{
#define TRANSFER_SIGHT_TEXT(name, text) text,
    static const char *const texts[] = {TRANSFER_SIGHTS(TRANSFER_SIGHT_TEXT)};
    bool all = shards_tell_sights();
    saw[SAW_UNDECLARED] = undeclared_commits;
    saw[SAW_BATON] = baton_passes;
    for (uint32_t i = 0; i < SAW_COUNT; i++) {
        print_message("%9llu %s\n", (unsigned long long)saw[i], texts[i]);
        all &= saw[i] > 0;
    }
    return all;
}

/* The periods are odd, so that each variation meets both protocols and all sizes. */
static struct variation variation_of(unsigned long long seed)
{
    static const struct variation variations[13] = {[1] = {.only = ONLY_TASKS},  [3] = {.scrubs = true},
                                                    [5] = {.leases = true},      [7] = {.stall_ns = 3 * NS_PER_S},
                                                    [9] = {.lingers = true},     [11] = {.uneven = true, .skews = true}};
    struct variation variation = variations[seed % 13];
    variation.undeclared = seed % 5 < 3;
    return variation;
}

static void histories_are_strictly_serializable(void **state)
{
    uint32_t violations = 0;
    (void)state;
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++) {
        const struct variation variation = variation_of(seed);
        violations += sites_report(campaign->program, seed, run_seed(seed, &variation));
    }
    bool all_has_happened = tell_sights();
    assert_int_equal(violations, 0);
    /* A few seeds that were chosen by hand may miss a situation by chance. */
    assert_true(all_has_happened || (has_seeds && last_seed - first_seed + 1 < SEEDS_FOR_ALL_SIGHTS));
}

/* A script that its node drives is paused and resumed, and keeps addresses meanwhile. */
static void a_seed_gives_the_same_events_again(void **state)
{
    const struct variation variation = {.undeclared = true};
    uint64_t commits = undeclared_commits;
    (void)state;
    struct world_result first = run_seed(first_seed, &variation);
    assert_true(undeclared_commits > commits || has_seeds);
    assert_int_equal(run_seed(first_seed, &variation).hash, first.hash);
}

static void each_rule_is_needed(void **state)
{
    static const struct variation variations[] = {
        {TRANSFER_CHANGES_LOST, "SERIAL CARGO", .only = ONLY_TRANSACTIONS},
        {TRANSFER_NOT_CLOSED, "SERIAL CARGO", .only = ONLY_TRANSACTIONS},
        {TRANSFER_PREPARED_IGNORED, "ATOMIC", .only = ONLY(BUNDLE)},
        {TRANSFER_ATTEMPT_UNCHECKED, "SERIAL CARGO", .only = ONLY_TRANSACTIONS, .lingers = true},
        {TRANSFER_LEFTOVERS_KEPT, "QUEUE ATOMIC", .only = ONLY(JOB) | ONLY(BUNDLE), .lingers = true},
        {TRANSFER_WAITERS_KEPT, "PROGRESS", .only = ONLY(SLEEP)},
        {TRANSFER_ONCE_FORGOTTEN, "ONCE", .only = ONLY(ONCE)},
        {TRANSFER_LOCKS_FORGOTTEN, "HELD", .only = ONLY(HOLD)},
        {TRANSFER_TIME_FORGOTTEN, "RISE", .only = ONLY(LOCK), .skews = true},
        {TRANSFER_HOLD_UNSETTLED, "COVER ATOMIC", .only = ONLY(SCAN) | ONLY(FLUSH)},
        {SCRIPT_READS_UNLOCKED, "SERIAL", .only = ONLY_TRANSACTIONS, .undeclared = true},
        {SCRIPT_CALLS_WAIT, "CALM", .only = ONLY(BUNDLE), .undeclared = true},
        {TX_READERS_PASS, "BATON", .only = ONLY(JOB), .uneven = true, .undeclared = true},
    };
    (void)state;
    for (const struct variation *at = variations; at < variations + sizeof variations / sizeof *at; at++)
        expect_rule_needed(at);
}

int main(int argc, char **argv)
{
    static const struct campaign transfers = {"world_transfers_test", change, serve, .begin = begin, .attend = follow};
    campaign = &transfers;
    last_seed = 39;
    sites_take_seeds(argc, argv);
    has_seeds = argc == 3;
    if (has_seeds)
        cmocka_set_skip_filter("each_rule_is_needed");
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(histories_are_strictly_serializable),
        cmocka_unit_test(a_seed_gives_the_same_events_again),
        cmocka_unit_test(each_rule_is_needed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
