/* The repair of a shard in a simulated cluster of five. The shard with the keys {b} is on the nodes 3, 4 and 5, and
 * loses the last two. The one with the keys {a} is on the nodes 1, 2 and 3. Clients of all nodes write throughout. Each
 * run tells one of the stories below. Then the lost nodes return, and the cluster gets all other faults for a while.
 *
 *     LOST      a write is kept if it was acknowledged before the repaired state ends, or after the repair was recorded
 *     RISE      a fencing token is higher than all that were returned before it was asked for
 *     TORN      a transaction that is left in only one of the shards was named
 *     SLOTS     each shard owns what the directory lists, and a slot that has lost its keys was reported
 *     ATOMIC    one that has lost a step does not commit
 *     PROGRESS  the repair ends, and at last all members are equal and keep no transaction (lab/world/sites/settling.h)
 *
 * `world_repair_test FIRST LAST` runs those seeds. */
#include "access/access.h"
#include "base/panic.h"
#include "lab/judge/shards_testing.h"
#include "lab/world/sites/repairer.h"
#include "node/node_transfers.h"
#include "node/repair/repair_rules.h"

enum story {
    SURVIVOR_RESTARTS,  /* so it does not know how much of its log was committed */
    OLD_MEMBERS_GO_ON,  /* unheard, and reconfigure the shard, before they die */
    OLD_MEMBERS_RETURN, /* between the record and the first piece of the state */
    RECEIVER_DIES,      /* at some moment of the repair, which is then made again if need be */
    RIVAL_COMES_LATE,   /* it has read the copy before the other repair, and goes on after it */
    RIVAL_OVERTAKES,    /* it begins when the other is half done */
    STATE_IS_OLD,       /* as that of a backup is; and the clocks of the remaining nodes go back */
    SHARD_GIVES,        /* slots to the other one when it is lost, or has just done so; its state may be old */
    SHARD_RECEIVES,     /* the same in the other direction */
    STORIES
};

enum { NODES = 5, WRITES_MAX = 1 << 13, THINK_MS = 250, SLOT_OF_A = 15495, SLOT_OF_B = 3300 };
enum line_job { ADDS, TRANSACTS, LOCKS }; /* by the line's number; the last line of node 1 is the operator's instead */
static const int64_t STEP_NS = 30 * NS_PER_S, WHILE_NS = 1500 * NS_PER_MS;
static const int64_t WITHHELD_NS = 300 * NS_PER_MS; /* a follower may lack the writes of so long a time */
static const uint64_t UNHEARD_COOKIE = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;

static struct {
    enum story story;
    uint32_t step, faults, shard;
    int64_t step_ns, next_ns;
    struct repairer repairer, rival;
    struct revival *old_state;
    uint64_t tickets;
    int64_t kept_until_ns, recorded_ns;
    bool writes, has_struck, has_named_all;
    const char *command; /* that the operator is to send; NULL once it is answered */
    bool has_failed;
    uint64_t token;
    uint32_t write_count;
    struct {
        enum line_job job;
        int64_t acknowledged_ns; /* 0: it was not */
        bool is_named;
    } all[WRITES_MAX];
    struct writer {
        bool asks;
        uint32_t write;
        uint64_t token_before;
        int64_t next_ns;
    } writers[NODES][SITE_LINES];
} run;

/* Of all runs. */
static uint64_t torn_count, repeated_count, gap_count, handed_count;

/* ---- clients ---- */

static void hear(struct world *world, struct writer *writer, const char *answer)
{
    if (answer[0] == '-')
        return;
    run.all[writer->write].acknowledged_ns = world->now_ns;
    if (run.all[writer->write].job != LOCKS || answer[0] != ':')
        return;
    uint64_t token = strtoull(answer + 1, NULL, 10);
    if (token <= writer->token_before)
        world_fail(world, "RISE", "a token is not above an earlier one");
    run.token = token > run.token ? token : run.token;
}

static void write_next(struct world *world, struct line *line, struct writer *writer)
{
    uint32_t number = writer->write = run.write_count++;
    writer->token_before = run.token;
    writer->next_ns = world->now_ns + (int64_t)random_below(&sites.random, 2 * THINK_MS) * NS_PER_MS;
    run.all[number].job = (enum line_job)line->number;
    if (line->number == ADDS)
        line_say(line, "SET {%u}c 1\n", number);
    else if (line->number == TRANSACTS)
        line_say(line, "MSET {a}%u 1 {b}%u 1\n", number, number);
    else
        line_say(line, "LOCK.ACQUIRE {b}%u TTL 200\n", number);
}

static void serve(struct world *world, struct line *line)
{
    struct writer *writer = &run.writers[line->site->process->place][line->number];
    bool operates = line->site->process->id == 1 && line->number == LOCKS;
    for (char answer[SITE_ANSWER_SIZE]; line_hear(line, answer); writer->asks = false) {
        if (!operates) {
            hear(world, writer, answer);
            continue;
        }
        run.command = NULL;
        run.has_failed = answer[0] == '-';
    }
    writer->asks &= !line_connects(line);
    if (writer->asks || !line_is_open(line))
        return;
    writer->asks = operates ? run.command != NULL
                            : run.writes && writer->next_ns <= world->now_ns && run.write_count < WRITES_MAX;
    if (writer->asks && operates)
        line_say(line, "%s\n", run.command);
    else if (writer->asks)
        write_next(world, line, writer);
}

/* ---- the steps of a run, each of which is called until it returns true ---- */

static struct node *node_at(struct world *world, uint32_t id)
{
    return world->processes[id - 1].node;
}

static bool has_lasted(const struct world *world, int64_t duration_ns)
{
    return world->now_ns >= run.step_ns + duration_ns;
}

static bool is_time_to_repeat(const struct world *world)
{
    if (run.next_ns > world->now_ns)
        return false;
    run.next_ns = world->now_ns + NS_PER_S / 2;
    return true;
}

/* True once it has been answered. */
static bool tell(const char *command)
{
    if (!run.has_struck)
        run.command = command;
    run.has_struck = true;
    return run.command == NULL;
}

static bool insist(const char *command)
{
    bool is_answered = tell(command);
    run.has_struck = !is_answered;
    return is_answered && !run.has_failed;
}

static void crash(struct world *world, uint32_t id, int64_t duration_ns)
{
    world_do(world, &(struct plan_item){.kind = PLAN_CRASH, .node = id, .duration_ns = duration_ns});
}

static bool pause_balancer(struct world *world)
{
    (void)world;
    return insist("SHARD.PAUSE");
}

static bool split(struct world *world)
{
    (void)world;
    return insist("SHARD.SPLIT INTO 2");
}

static void plan(struct world *world, uint32_t at, struct member_plan members)
{
    char why[NODE_WHY_SIZE];
    (void)node_plan(node_at(world, at), &members, UNHEARD_COOKIE, why);
    process_wake(&world->processes[at - 1], world->now_ns);
}

/* On the three nodes from `first` on. */
static bool is_placed(struct world *world, uint32_t group, uint32_t first, bool plans)
{
    struct roster roster;
    uint32_t members[ROSTER_MEMBERS_MAX];
    if (!node_roster(node_at(world, 1), group, &roster) || roster_list(&roster, SEAT_PLANNED, NULL) > 0)
        return false;
    uint32_t count = roster_list(&roster, SEAT_MEMBER, members);
    bool has_members = count == 3 && members[0] == first && members[2] == first + 2;
    if (!has_members && plans)
        plan(world, members[0], (struct member_plan){group, {first, first + 1, first + 2}, 3, .k = 1});
    return has_members && roster.seat_count == 3;
}

static bool place(struct world *world)
{
    const struct directory *directory = node_directory(node_at(world, 1));
    uint32_t other = directory_slot_owner(directory, SLOT_OF_A);
    run.shard = directory_slot_owner(directory, SLOT_OF_B);
    if (run.shard == 0 || other == 0 || other == run.shard)
        return false;
    bool plans = is_time_to_repeat(world), has_other = is_placed(world, other, 1, plans);
    return (run.writes = is_placed(world, run.shard, 3, plans) && has_other);
}

static bool work(struct world *world)
{
    return has_lasted(world, WHILE_NS);
}

static bool begin_transaction(struct world *world)
{
    (void)world;
    return run.story != STATE_IS_OLD || tell("TX.BEGIN LEASE 3600000");
}

static bool take_first_step(struct world *world)
{
    (void)world;
    return run.story != STATE_IS_OLD || tell("SET {b}first 1");
}

static bool moves_slots(void)
{
    return run.story == SHARD_GIVES || run.story == SHARD_RECEIVES;
}

static bool save_state(struct world *world)
{
    bool is_old = run.story == STATE_IS_OLD || (moves_slots() && world->options.seed / STORIES % 3 == 0);
    if (is_old && run.old_state == NULL) {
        run.old_state = repairer_revive(world, run.shard);
        run.kept_until_ns = world->now_ns;
    }
    return run.story != STATE_IS_OLD || (tell("SET {b}second 1") && work(world));
}

/* Lasts for some slices, or for the whole transfer. */
static bool move_slots(struct world *world)
{
    enum { MIDDLE = SLOT_COUNT / 2, MOVED = 4000, SLICE_BYTES = 100, MOVING_MS_MAX = 200 };
    uint32_t other = directory_slot_owner(node_directory(node_at(world, 1)), SLOT_OF_A);
    struct transfer_request request = {run.shard, other, MIDDLE - MOVED, MIDDLE, .slice_bytes = SLICE_BYTES};
    char why[NODE_WHY_SIZE];
    if (run.story == SHARD_RECEIVES)
        request = (struct transfer_request){other, run.shard, MIDDLE, MIDDLE + MOVED, .slice_bytes = SLICE_BYTES};
    if (moves_slots() && !run.has_struck) {
        assert_true(node_transfer_begin(node_at(world, 1), &request, UNHEARD_COOKIE, why));
        process_wake(&world->processes[0], world->now_ns);
        run.next_ns = world->now_ns + (int64_t)random_below(&sites.random, MOVING_MS_MAX * NS_PER_MS);
    }
    run.has_struck = true;
    return !moves_slots() || run.next_ns <= world->now_ns;
}

static bool let_old_members_go_on(struct world *world)
{
    if (run.story != OLD_MEMBERS_GO_ON)
        return true;
    if (!run.has_struck) {
        run.kept_until_ns = world->now_ns - WITHHELD_NS;
        world_do(world, &(struct plan_item){.kind = PLAN_CUT, .set = 3 << 3, .amount = 3, .duration_ns = PLAN_FOREVER});
    }
    run.has_struck = true;
    struct roster known, own;
    assert_true(node_roster(node_at(world, 1), run.shard, &known) && node_roster(node_at(world, 4), run.shard, &own));
    if (roster_list(&own, SEAT_PLANNED, NULL) == 0 && is_time_to_repeat(world))
        plan(world, 4, (struct member_plan){run.shard, {4, 5}, 2, .first = 4 + own.instance % 2});
    return own.instance >= known.instance + 2 && has_lasted(world, 2 * WHILE_NS);
}

static bool lose_majority(struct world *world)
{
    if (run.kept_until_ns == 0)
        run.kept_until_ns = world->now_ns - WITHHELD_NS;
    crash(world, 4, PLAN_FOREVER);
    crash(world, 5, PLAN_FOREVER);
    if (run.story == SURVIVOR_RESTARTS)
        crash(world, 3, NS_PER_S);
    for (uint32_t id = 1; id <= 3 && run.story == STATE_IS_OLD; id++)
        world_do(world, &(struct plan_item){.kind = PLAN_CLOCK_STEP, .node = id, .amount = -60 * NS_PER_S});
    return true;
}

/* The nodes then know that the shard has no leader. */
static bool await_operator(struct world *world)
{
    return has_lasted(world, 6 * NS_PER_S);
}

static void note_torn(void *context, const struct tx_clue *clue)
{
    char key[TX_CLUE_KEY_MAX + 1] = "";
    (void)context;
    memcpy(key, clue->key, clue->key_size);
    if (clue->key_size > 3)
        run.all[strtoul(key + 3, NULL, 10) % WRITES_MAX].is_named = true;
}

/* The first new member has a copy in some runs, and no seat in the others. */
static void begin_repair(struct world *world, struct repairer *repairer)
{
    uint32_t first = 1 + (uint32_t)((world->options.seed / STORIES + run.tickets) % 3);
    const struct repair_wish wish = {
        .group = run.shard, .ticket = ++run.tickets, .count = 3, .nodes = {first, 1 + first % 3, 1 + (first + 1) % 3}};
    repairer_free(repairer);
    repairer_begin(repairer, world, run.old_state != NULL ? run.old_state : repairer_revive(world, run.shard), wish);
    run.old_state = NULL;
    run.has_named_all = repairer_find_torn(repairer, world, note_torn);
}

static bool record(struct world *world)
{
    if (run.repairer.revival == NULL) {
        begin_repair(world, &run.repairer);
        if (run.story == RIVAL_COMES_LATE)
            begin_repair(world, &run.rival);
    }
    if (repairer_step(&run.repairer, world))
        world_fail(world, "PROGRESS", "the repair is refused");
    run.recorded_ns = world->now_ns;
    return run.repairer.phase == REPAIRER_UPLOADS;
}

static bool let_old_members_return(struct world *world)
{
    if (run.story == OLD_MEMBERS_RETURN)
        world_undo(world, PLAN_CRASH, 0);
    return run.story != OLD_MEMBERS_RETURN || has_lasted(world, 3 * WHILE_NS);
}

static bool overtake(struct world *world)
{
    if (run.story != RIVAL_OVERTAKES)
        return true;
    if (run.repairer.piece.offset == 0)
        return repairer_step(&run.repairer, world);
    if (run.rival.revival == NULL)
        begin_repair(world, &run.rival);
    (void)repairer_step(&run.repairer, world);
    return repairer_step(&run.rival, world) && repairer_step(&run.repairer, world);
}

static bool upload(struct world *world)
{
    struct repairer *repairer = &run.repairer;
    uint32_t first = repairer->wish.nodes[0];
    bool is_half_way = world->options.seed / STORIES % 2 == 0;
    if (run.story == RECEIVER_DIES && !run.has_struck &&
        repairer->piece.offset >= (is_half_way ? 1 : repairer->state.size)) {
        run.has_struck = true;
        world_do(world, &(struct plan_item){.kind = is_half_way ? PLAN_CRASH : PLAN_POWER_CUT,
                                            .node = first,
                                            .duration_ns = NS_PER_S,
                                            .amount = is_half_way ? 0 : 1 + (int64_t)random_below(&sites.random, 12),
                                            .draw = random_below(&sites.random, UINT32_MAX)});
    }
    if (!repairer_step(repairer, world))
        return false;
    if (run.story != RECEIVER_DIES || repairer->phase == REPAIRER_DONE)
        return true;
    for (uint32_t id = 1; id <= 3; id++)
        if (!world_is_up(world, id - 1) || !node_repair_is_unfinished(node_at(world, id), run.shard))
            return world_is_up(world, id - 1) && has_lasted(world, 4 * WHILE_NS);
    repeated_count++;
    begin_repair(world, repairer);
    return false;
}

static bool serve_again(struct world *world)
{
    (void)world;
    for (uint32_t i = run.write_count; i-- > 0;)
        if (run.all[i].job == TRANSACTS && run.all[i].acknowledged_ns > run.step_ns + WHILE_NS)
            return true;
    return UNSETTLED("PROGRESS the repaired shard commits no transaction");
}

static bool let_rival_go_on(struct world *world)
{
    return run.story != RIVAL_COMES_LATE || repairer_step(&run.rival, world);
}

static bool commit_transaction(struct world *world)
{
    (void)world;
    return run.story != STATE_IS_OLD || tell("TX.COMMIT");
}

static bool bring_back(struct world *world)
{
    world_undo(world, PLAN_CUT, 0);
    world_undo(world, PLAN_CRASH, 0);
    return work(world);
}

static bool suffer_faults(struct world *world)
{
    if (!run.has_struck)
        world_begin_faults(world, run.faults, WHILE_NS);
    run.has_struck = true;
    return world->healed;
}

static bool has_key(struct world *world, uint32_t group, const char *key)
{
    const struct directory_group *listed = directory_find_number(newest_directory(world), group);
    struct buffer command = {.heap = world->heap}, reply = command;
    for (struct process *at = world->processes; at < world->processes + NODES && reply.size == 0; at++) {
        struct roster roster;
        if (node_roster(at->node, listed->number, &roster) && roster_has(&roster, at->id, SEAT_MEMBER))
            assert_true(access_compose(&command, OP_EXISTS, (struct span[]){span_string(key)}, 1) &&
                        node_read_local(at->node, group, buffer_span(&command), &reply));
    }
    bool has = span_equal(buffer_span(&reply), span_string(":1\r\n"));
    buffer_free(&command);
    buffer_free(&reply);
    return has;
}

static uint32_t slot_of_write(const char *format, uint32_t number, char key[32])
{
    snprintf(key, 32, format, number);
    return slot_of_key(span_string(key));
}

static bool has_write(struct world *world, const char *format, uint32_t number)
{
    char key[32];
    return has_key(world, directory_slot_owner(newest_directory(world), slot_of_write(format, number, key)), key);
}

static bool is_in_gap(uint32_t number)
{
    char key[32];
    uint32_t slot = slot_of_write("{%u}c", number, key);
    for (uint32_t i = 0; i < run.repairer.gaps.gap_count; i++)
        if (slot >= run.repairer.gaps.gaps[i].first_slot && slot < run.repairer.gaps.gaps[i].end_slot)
            return true;
    return false;
}

static void judge_write(struct world *world, uint32_t number)
{
    int64_t acknowledged_ns = run.all[number].acknowledged_ns;
    bool adds = run.all[number].job == ADDS, is_kept = has_write(world, adds ? "{%u}c" : "{b}%u", number);
    bool was_in_state = acknowledged_ns != 0 && acknowledged_ns < run.kept_until_ns && !(adds && is_in_gap(number));
    bool is_torn = !adds && has_write(world, "{a}%u", number) != is_kept;
    torn_count += is_torn;
    if ((was_in_state || acknowledged_ns > run.recorded_ns) && !is_kept && !run.all[number].is_named)
        world_fail(world, "LOST", "write %u, which was acknowledged at %lld ms, is gone", number,
                   (long long)(acknowledged_ns / NS_PER_MS));
    if (is_torn && !run.all[number].is_named && run.has_named_all)
        world_fail(world, "TORN", "transaction %u is in one shard alone, and was not named", number);
}

static bool settle(struct world *world)
{
    const struct directory *directory = newest_directory(world);
    world_undo(world, PLAN_DISK_FULL, 0);
    run.writes = false;
    for (uint32_t place = 0; place < NODES; place++)
        for (uint32_t line = 0; line < SITE_LINES; line++)
            if (run.writers[place][line].asks || !world_is_up(world, place))
                return UNSETTLED("PROGRESS a client of node %u gets no answer", place + 1);
    if (directory->transfer_count > 0)
        return UNSETTLED("PROGRESS the transfer does not end");
    for (uint32_t i = 0; i < directory->count; i++)
        if (settled_member(world, &directory->groups[i]) == NULL)
            return false;
    for (uint32_t number = 0; number < run.write_count; number++)
        if (run.all[number].job != LOCKS)
            judge_write(world, number);
    if (has_key(world, run.shard, "{b}first") != has_key(world, run.shard, "{b}second"))
        world_fail(world, "ATOMIC", "a transaction has committed without its second step");
    gap_count += run.repairer.gaps.gap_count;
    handed_count += run.repairer.handed_over;
    world_stop(world);
    return false;
}

static bool (*const steps[])(struct world *world) = {pause_balancer,
                                                     split,
                                                     place,
                                                     work,
                                                     begin_transaction,
                                                     take_first_step,
                                                     work,
                                                     save_state,
                                                     move_slots,
                                                     let_old_members_go_on,
                                                     lose_majority,
                                                     await_operator,
                                                     record,
                                                     let_old_members_return,
                                                     overtake,
                                                     upload,
                                                     serve_again,
                                                     let_rival_go_on,
                                                     commit_transaction,
                                                     bring_back,
                                                     serve_again,
                                                     suffer_faults,
                                                     serve_again,
                                                     settle};

/* ---- runs ---- */

static void attend(struct world *world)
{
    if (world->now_ns < NS_PER_S)
        return;
    if (has_lasted(world, STEP_NS))
        world_violate_tagged(world, unsettled);
    (void)UNSETTLED("PROGRESS step %u does not end", run.step);
    if (!steps[run.step](world))
        return;
    run.step++;
    run.step_ns = world->now_ns;
    run.has_struck = false;
}

static void tell_seed(const char *what, void *seed)
{
    unsigned long long number = *(unsigned long long *)seed;
    print_error("%s; again: world_repair_test %llu %llu\n", what, number, number);
}

/* The number of stories is odd, so each comes under Raft and under Paxos. */
static struct world_result run_seed(unsigned long long seed, const char *rule_off)
{
    struct world_options options = sites_stormy(seed % 2 == 0 ? 0 : 2);
    memset(&run, 0, sizeof run);
    sites.random = world_dice(seed, KEY_OUTSIDE, 1, 0);
    run.story = (enum story)(seed % STORIES);
    run.faults = options.faults & ~(uint32_t)(WORLD_AMNESIA | WORLD_CLOCK);
    options.seed = seed;
    options.faults = 0;
    options.calm = true;
    options.heal_at_ns = PLAN_FOREVER;
    options.time_ns = (int64_t)(sizeof steps / sizeof *steps) * STEP_NS;
    options.service = &kv_groups_service;
    options.groups_max = 6;
    options.node_count = NODES;
    options.rules_off[0] = rule_off;
    panic_hook_set(tell_seed, &seed);
    struct world_result result = sites_run(options,
                                           (struct sites_plot){.serve = serve, .attend = attend, .is_alone = true});
    panic_hook_set(NULL, NULL);
    repairer_free(&run.repairer);
    repairer_free(&run.rival);
    revival_free(run.old_state);
    return result;
}

static void a_repair_loses_only_what_it_says(void **state)
{
    uint32_t violations = 0;
    (void)state;
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++)
        violations += sites_report("world_repair_test", seed, run_seed(seed, NULL));
    print_message("torn transactions: %llu; repairs made again: %llu; gaps: %llu; sealed slices handed over: %llu\n",
                  (unsigned long long)torn_count, (unsigned long long)repeated_count, (unsigned long long)gap_count,
                  (unsigned long long)handed_count);
    assert_int_equal(violations, 0);
    assert_true(last_seed - first_seed < STORIES || (torn_count > 0 && repeated_count > 0 && gap_count > 0));
}

static void expect_need(const char *rule, enum story story, const char *property)
{
    unsigned long long seed = STORIES + story;
    for (struct world_result result; result = run_seed(seed, rule), strcmp(result.property, property) != 0;
         seed += STORIES)
        if (seed > 8 * STORIES)
            fail_msg("%s: no %s, but at last \"%s %s\"", rule, property, result.property, result.sentence);
    print_message("%s: %s at seed %llu\n", rule, property, seed);
}

static void each_rule_is_needed(void **state)
{
    (void)state;
    expect_need(REPAIR_OLD_MEMBERS_HEARD, OLD_MEMBERS_RETURN, "LOST");
    expect_need(REPAIR_RIVAL_UNNOTICED, RIVAL_COMES_LATE, "LOST");
    expect_need(REPAIR_TAIL_DROPPED, SURVIVOR_RESTARTS, "LOST");
    expect_need(REPAIR_TIME_KEPT, STATE_IS_OLD, "RISE");
    expect_need(REPAIR_CALLS_RENUMBERED, STATE_IS_OLD, "LEFT");
    expect_need(REPAIR_OPEN_PARTS_KEPT, STATE_IS_OLD, "ATOMIC");
    expect_need(REPAIR_NUMBERS_CLOSE, OLD_MEMBERS_GO_ON, "LEFT");
    expect_need(REPAIR_SLOTS_KEPT, SHARD_GIVES, "SLOTS");
}

int main(int argc, char **argv)
{
    last_seed = 2 * STORIES;
    sites_take_seeds(argc, argv);
    if (argc == 3)
        cmocka_set_skip_filter("each_rule_is_needed");
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_repair_loses_only_what_it_says),
        cmocka_unit_test(each_rule_is_needed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
