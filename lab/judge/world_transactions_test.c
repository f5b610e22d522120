/* Transactions (service/kv/tx/tx.h) over three groups, under all faults, with clients at sites (world_sites_testing.h).
 *
 * Runs differ in their protocols, and in whether there are a gateway, restarts with handover, members that change, or
 * a lost disk. Nodes are also struck in the moment in which they coordinate a decision.
 *
 *     SERIAL    what the clients saw is strictly serializable, and what failed has had no effect
 *     PIPELINE  also with each pipeline in its order
 *     ANSWER    each request gets an answer of its kind, and a transaction that has met an error does not commit
 *     PROGRESS  once all has healed, one over several groups commits, and everybody is answered
 *     LEFT      then no part, lock, draft, letter or waiter is left, and no memory that they took
 *     DIGEST    and the members of each group are equal
 *
 * Some runs are cut short and go on in a cluster that is restored or recovered from them (tx_refound_testing.h). That
 * one is judged in the same way, and also:
 *
 *     FORMER    it begins without any part, letter, fence or waiting command of the former cluster
 *     ATOMIC    after a restore, each transaction of the former cluster is there whole or not at all
 *
 * `world_transactions_test FIRST LAST` runs those seeds. */
#include "base/panic.h"
#include "front/resp/tx/coordinator.h"
#include "lab/judge/tx_refound_testing.h"
#include "node/backup/backup_rules.h"
#include "node/node_members.h"
#include "service/directory/kv_groups.h"
#include "service/kv/tx/tx_ablation.h"
#include "service/kv/tx/tx_internal.h"

static const int64_t FAULTS_NS = 7 * NS_PER_S, PATIENCE_NS = 20 * NS_PER_S; /* from then on */

/* Situations that once showed a bug. Each has a test that looks for a seed in which it occurs. */
enum situation { USERS_UNKNOWN = 1, READ_BEFORE_DEFERRED = 2 };

static struct {
    const char *protocols[GROUPS];
    int64_t think_ms;
    uint32_t aim_one_in;
    int64_t amnesia_ns; /* 0: none, or no more */
    bool begun;         /* the groups are there */
    int64_t looked_ns;
    uint32_t seen; /* a bit for each sight */
    uint32_t situations;
    struct {
        uint64_t adoptions;
        uint32_t instances[GROUPS];
    } sites[SITES_MAX];
} run;

/* Of a run that is cut short, and of the one that goes on from it. */
static struct {
    int64_t cut_ns; /* 0: the present run is not cut */
    bool goes_on, written, restores;
    uint64_t indices[GROUPS];
    uint32_t former_deeds;
    uint32_t key_count; /* of the world's own clients, by which they know which keys are counters */
} anew;

/* NULL: the node has no copy of that group now. */
static struct kv *keyspace(const struct process *process, uint32_t group, struct node_group_status *status)
{
    if (!process->up || process_is_gateway(process) || !node_group_status(process->node, group, status) ||
        status->adopting || node_service(process->node, group) == NULL)
        return NULL;
    void *service = node_service(process->node, group);
    return group == 0 ? kv_groups_keyspace(status->spec->service, service) : service;
}

/* ---- what happens ---- */

static void see(enum sight sight, bool seen)
{
    run.seen |= (uint32_t)seen << sight;
}

static bool asks_a_home(struct kv *kv)
{
    struct kv_row_walk walk = kv_row_walk(kv, TX_LETTERS, (struct item_key){0});
    bool asks = false;
    for (struct item letter; kv_row_next(&walk, &letter);)
        asks |= letter.value.data[0] == TX_ASK;
    return asks;
}

static void look_at(const struct process *process)
{
    struct node_group_status status;
    uint32_t orderer = 0;
    uint64_t adoptions = node_counters(process->node)->adoptions;
    for (uint32_t group = 0; group < GROUPS; group++) {
        struct kv *kv = keyspace(process, group, &status);
        if (kv == NULL)
            continue;
        uint32_t *instance = &run.sites[process->place].instances[group];
        see(SIGHT_ASKED, asks_a_home(kv));
        see(SIGHT_FENCE, kv_row_count(kv, "tx fences") > 0);
        see(SIGHT_LEADERS, orderer != 0 && status.member.orderer != 0 && status.member.orderer != orderer);
        see(SIGHT_CHECKPOINT, kv->tx.prepared > 0 && status.checkpoint_index == status.state_index);
        see(SIGHT_ADOPTION, kv->tx.parts > 0 && adoptions > run.sites[process->place].adoptions);
        see(SIGHT_SUCCESSION, kv->tx.prepared > 0 && status.spec->instance > *instance);
        orderer = status.member.orderer;
        *instance = status.spec->instance;
    }
    run.sites[process->place].adoptions = adoptions;
}

/* ---- more faults ---- */

static void aim_at(struct world *world, const struct line *line)
{
    static const enum plan_kind kinds[] = {PLAN_CRASH, PLAN_PAUSE, PLAN_OMIT_SEND};
    const struct process *process = line->site->process;
    const struct coordinator *coordinator = line->connection != NULL ? line->connection->coordinator : NULL;
    if (coordinator == NULL || coordinator->job == JOB_NONE || coordinator->party_count < 2 ||
        (coordinator->moves[coordinator->move].flags & TX_DECIDE) == 0 || draw(run.aim_one_in) != 0 ||
        !faults_may_strike(world, process->place))
        return;
    enum plan_kind kind = kinds[draw(3)];
    world_do(world, &(struct plan_item){.kind = kind,
                                        .at_ns = world->now_ns + draw(2) * draw(8) * NS_PER_MS,
                                        .duration_ns = (10 + draw(3500)) * NS_PER_MS,
                                        .node = process->id,
                                        .amount = kind == PLAN_OMIT_SEND ? 1000 : 0,
                                        .draw = faults_crash_draw(world)});
}

/* The world bounds the loss of disks for its first group alone. So there is one at most. */
static void lose_disk(struct world *world, const struct process *process)
{
    if (run.amnesia_ns == 0 || world->now_ns < run.amnesia_ns || draw(world->node_count) != 0 ||
        process_is_gateway(process) || !whole_without(process) || !faults_may_strike(world, process->place))
        return;
    run.amnesia_ns = 0;
    world_do(world, &(struct plan_item){.kind = PLAN_AMNESIA, .node = process->id, .duration_ns = 100 * NS_PER_MS});
}

/* The world's operator does the same for the first group. */
static void change_members(struct world *world)
{
    struct member_plan plan = {.group = 1 + draw(GROUPS - 1), .k = 1, .first = 1 + draw(world->member_count)};
    uint32_t left_out = 1 + draw(world->member_count + 1);
    char why[NODE_WHY_SIZE];
    for (uint32_t id = 1; id <= world->member_count; id++)
        if (id != left_out)
            plan.members[plan.member_count++] = id;
    for (const struct process *at = world->processes; at < world->processes + world->member_count; at++)
        if (at->up && node_hosts(at->node, plan.group) && node_member(at->node, plan.group) != NULL)
            (void)node_plan(at->node, &plan, (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT, why);
}

/* ---- the end ---- */

static char unsettled[200];

#define UNSETTLED(...) (snprintf(unsettled, sizeof unsettled, __VA_ARGS__), false)

static bool holds_nothing(struct kv *kv, uint32_t id)
{
    const struct table *table = kv->databases[KV_OWN]->table;
    struct table_cursor cursor;
    kv_table_seek(table, 0, &cursor);
    for (struct entry *entry; (entry = kv_table_next(table, &cursor)) != NULL;) {
        struct span key = entry_key(entry);
        if (key.data[0] == 'T' || (says(key, "tx ") && !says(key, "tx fences") && !says(key, "tx deferring")))
            return UNSETTLED("LEFT node %u has \"%.*s\" in group %u", id, (int)key.size, key.data, kv->spec->group);
    }
    return (kv->tx.parts + kv->tx.prepared + kv->tx.wholes + kv->tx.shared_bytes + kv->waiting.count == 0 &&
            !kv->tx.busy && !kv->checkpoint.running) ||
           UNSETTLED("LEFT node %u counts something in group %u", id, kv->spec->group);
}

/* NULL: its members are not at rest and equal. */
static struct process *settled_member(struct world *world, uint32_t group)
{
    struct process *first = NULL;
    uint64_t index = 0;
    for (struct process *at = world->processes; at < world->processes + world->member_count; at++) {
        struct node_group_status status;
        struct roster roster;
        if (process_is_shunned(at) ||
            (at->up && node_roster(at->node, group, &roster) && !roster_has(&roster, at->id, SEAT_MEMBER)))
            continue;
        struct kv *kv = keyspace(at, group, &status);
        bool level = (kv != NULL && (first == NULL || status.state_index == index)) ||
                     UNSETTLED("PROGRESS node %u is not level with the others in group %u", at->id, group);
        if (!level || !holds_nothing(kv, at->id))
            return NULL;
        if (first != NULL && node_digest(at->node, group) != node_digest(first->node, group))
            world_fail(world, "DIGEST", "nodes %u and %u differ in group %u", first->id, at->id, group);
        first = at;
        index = status.state_index;
    }
    return first;
}

static bool all_are_answered(const struct world *world)
{
    for (uint32_t place = 0; place < world->node_count; place++) {
        for (uint32_t number = 0; number < SITE_LINES && !process_is_shunned(&world->processes[place]); number++) {
            const struct program *program = &clients.programs[place][number];
            if (program->answered < program->count && line_is_open(&sites.list[place].lines[number]))
                return UNSETTLED("PROGRESS node %u does not answer \"%.30s\"", place + 1,
                                 program->requests[program->answered].text);
        }
    }
    return true;
}

static void read_key(struct world *world, struct process *const members[GROUPS], struct touch *touch)
{
    struct buffer command = {.heap = world->heap}, value = {.heap = world->heap};
    const struct span words[] = {key_name(touch->key), span_string("0"), span_string("-1")};
    bool list = key_is_list(touch->key);
    uint32_t group = touch->key % GROUPS;
    assert_true(access_compose(&command, list ? OP_LRANGE : OP_GET, words, list ? 3 : 1));
    assert_true(node_read_local(members[group]->node, group, buffer_span(&command), &value));
    assert_true(touch_hear(touch, buffer_span(&value)));
    buffer_free(&command);
    buffer_free(&value);
}

/* A restore leaves every transaction whole, and a recovery names each one that it does not. */
static void check_former_deeds(struct world *world, struct process *const members[GROUPS])
{
    uint64_t partial = 0;
    for (const struct deed *deed = deeds.list; deed < deeds.list + anew.former_deeds; deed++) {
        uint32_t appends = 0, found = 0;
        for (const struct touch *touch = deed->touches; touch < deed->touches + deed->count; touch++) {
            struct touch read = {.key = touch->key};
            if (touch->appended == 0 || touch->undone)
                continue;
            read_key(world, members, &read);
            appends++;
            for (uint32_t i = 0; i < read.count; i++)
                found += read.numbers[i] == touch->appended;
        }
        partial += found != 0 && found != appends;
    }
    if (partial > refounded.named)
        world_fail(world, "ATOMIC", "the new cluster has a part of %llu transactions, and %llu were named",
                   (unsigned long long)partial, (unsigned long long)refounded.named);
}

static void read_all(struct world *world, struct process *const members[GROUPS])
{
    for (uint32_t slot = 0; slot < clients.slot_count; slot++) {
        for (uint32_t key = clients.first_keys[slot]; key <= clients.keys[slot]; key += SLOTS_MAX) {
            struct deed *deed = deed_create(NULL);
            deed->touches[deed->count++].key = key;
            read_key(world, members, deed->touches);
            deed_invoke(deed, world->now_ns);
            deed_end(deed, RECORD_OK, world->now_ns);
        }
    }
}

/* What a service holds beside its keys, and what it remembers of removed ones. It is good for nothing afterwards. */
static size_t bytes_without_keys(struct kv *kv)
{
    for (uint32_t db = 0; db < KV_ALL_DATABASES; db++) {
        kv_database_release(kv, kv->databases[db]);
        if (db < KV_DATABASES && kv->tx.spares[db] != NULL)
            kv_database_release(kv, kv->tx.spares[db]);
    }
    while (kv->garbage != NULL || kv->pool.garbage != NULL)
        kv_collect(kv, UINT32_MAX);
    kv_gone_clear(kv);
    buffer_free(&kv->notices);
    buffer_free(&kv->read_keys);
    return heap_used(kv->heap);
}

/* The room for a directory depends on how it has grown, unless it gets a far larger one. */
static void put_large_directory(const struct service *service, void *self, struct heap *heap)
{
    struct directory large;
    directory_init(&large, heap);
    while (large.count < 64)
        assert_true(directory_add(&large, &(struct directory_group){0}));
    assert_true(kv_groups_put_directory(service, self, &large));
    directory_free(&large);
}

static void check_memory(struct world *world, struct process *const members[GROUPS])
{
    struct node_group_status status;
    for (uint32_t group = 0; group < GROUPS; group++) {
        struct kv *kv = keyspace(members[group], group, &status);
        struct heap *heap = heap_create_system(1 << 20);
        void *fresh = status.spec->service->create(heap, status.spec);
        put_large_directory(status.spec->service, fresh, heap);
        put_large_directory(status.spec->service, node_service(members[group]->node, status.spec->group), heap);
        size_t least = bytes_without_keys(group == 0 ? kv_groups_keyspace(status.spec->service, fresh) : fresh);
        size_t left = bytes_without_keys(kv);
        if (left != least)
            world_fail(world, "LEFT", "group %u keeps %zu bytes, and a new one %zu", group, left, least);
        heap_destroy_system(heap);
    }
    for (struct site *site = sites.list; site < sites.list + world->node_count; site++) {
        if (site->process == NULL || !site->process->up)
            continue;
        struct heap *heap = site->front->heap;
        front_destroy(site->front);
        if (heap_used(heap) != 0)
            world_fail(world, "LEFT", "the front of node %u keeps %zu bytes", site->process->id, heap_used(heap));
    }
}

static bool is_over(const struct world *world)
{
    return world->healed && clients.spanning_ns > world->heal_at_ns + NS_PER_S / 2;
}

static void try_to_end(struct world *world)
{
    struct process *members[GROUPS];
    bool settled = is_over(world) ? all_are_answered(world) : UNSETTLED("PROGRESS nothing commits over several groups");
    for (uint32_t group = 0; settled && group < GROUPS; group++)
        settled = (members[group] = settled_member(world, group)) != NULL;
    if (settled) {
        read_all(world, members);
        if (anew.goes_on)
            check_former_deeds(world, members);
        check_memory(world, members);
        world_stop(world);
    } else if (world->now_ns > world->heal_at_ns + PATIENCE_NS) {
        world_violate_tagged(world, unsettled);
    }
}

/* ---- runs ---- */

static void create_group(struct program *program, const struct world *world, uint32_t group)
{
    program_begin(program);
    say(program, SHAPE_ANY, 0, "GROUP.CREATE");
    say_more(program, " g%u PROTOCOL %s K 1 PREFIX %s MEMBERS 1,2,3%s", group, run.protocols[group], prefixes[group],
             world_founders(&world->options) > 3 ? ",4" : "");
}

/* Starts the first node at once, to see what it has before it has executed anything. */
static void begin_anew(struct world *world)
{
    struct node_group_status status;
    anew.written = true;
    world->key_count = anew.key_count;
    backup_write(world, anew.indices, anew.restores);
    process_boot(world->processes);
    for (uint32_t group = 0; group < GROUPS && !world->stopped; group++) {
        struct kv *kv = keyspace(world->processes, group, &status);
        assert_non_null(kv);
        if (kv->tx.busy || kv->tx.gated || kv_row_count(kv, TX_FENCES) > 0)
            world_fail(world, "FORMER", "group %u begins with transactions or fences of the former cluster", group);
    }
}

static void attend(struct world *world)
{
    for (struct process *at = world->processes; at < world->processes + world->node_count; at++) {
        if (!at->up)
            continue;
        look_at(at);
        if (anew.cut_ns != 0)
            backup_follow(at);
        if (run.begun && !world->healed)
            lose_disk(world, at);
        for (uint32_t number = 0; number < SITE_LINES && at->up && !world->healed; number++)
            aim_at(world, &sites.list[at->place].lines[number]);
    }
    if (anew.goes_on && !anew.written)
        begin_anew(world);
    anew.key_count = world->key_count;
    if (anew.cut_ns != 0 && world->now_ns >= anew.cut_ns)
        world_stop(world);
    if (world->options.founders > 0 && !world->healed && draw(30) == 0)
        change_members(world);
    if (!world->healed)
        return;
    world_undo(world, PLAN_DISK_FULL, 0); /* the world knows for its first group alone which disk may stay full */
    try_to_end(world);
}

static bool begins_with(const struct request *request, const char *words)
{
    return strncmp(request->text, words, strlen(words)) == 0;
}

/* Before the line's answers are taken. */
static void note_situations(const struct program *program, const struct line *line)
{
    const struct front *front = line->site->front;
    if (program->answered == program->sent)
        return;
    const struct request *first = &program->requests[program->answered];
    bool begins = begins_with(first, "TX.BEGIN") && line->received.size > 0;
    bool reads = begins_with(first, "GET ") || begins_with(first, "LRANGE ");
    if (begins && !front->rights.users.confirmed)
        run.situations |= USERS_UNKNOWN;
    if (reads && line->received.size == 0 && line->connection != NULL && line->connection->deferred > 0)
        run.situations |= READ_BEFORE_DEFERRED;
}

static void serve(struct world *world, struct line *line)
{
    struct process *process = line->site->process;
    struct program *program = &clients.programs[process->place][line->number];
    uint32_t groups = node_directory(process->node)->count + 1;
    run.begun |= groups == GROUPS;
    program->may_wait = !process_is_gateway(process);
    note_situations(program, line);
    program_hear(program, line);
    if (line_connects(line))
        program_begin(program);
    if (!line_is_open(line))
        return;
    see(SIGHT_PIPELINE, line->connection != NULL && line->connection->deferred > 1);
    if (program->answered == program->count && program->next_ns <= world->now_ns && !is_over(world)) {
        program->next_ns = world->now_ns + draw((uint32_t)run.think_ms) * NS_PER_MS;
        if (run.begun && !process_is_shunned(process))
            program_draw(program);
        else if (!run.begun && line->number == 0)
            create_group(program, world, groups);
    }
    program_send(program, line, world->now_ns);
}

static void tell_seed(const char *what, void *seed)
{
    unsigned long long number = *(unsigned long long *)seed;
    print_error("%s; again: world_transactions_test %llu %llu\n", what, number, number);
}

static struct world_result run_world(unsigned long long seed, const char *rule_off)
{
    static const char *const others[] = {"raft", "paxos", "pbft"};
    struct world_options options = sites_stormy(seed);
    uint32_t fewest = sites_fewest(options.protocol), kind = seed / 4 % 4;
    sites.random = world_dice(seed, KEY_OUTSIDE, 1, 0);
    memset(&run, 0, sizeof run);
    if (anew.goes_on)
        clients_begin_anew();
    else
        clients_begin();
    clients.slot_count = 2u * GROUPS << draw(2);
    run.think_ms = 100 << draw(4);
    run.aim_one_in = 8u << draw(4);
    run.amnesia_ns = kind != 2 && draw(4) == 0 ? NS_PER_S + draw(5000) * NS_PER_MS : 0;
    for (uint32_t group = 1; group < GROUPS; group++)
        run.protocols[group] = draw(3) != 0 ? options.protocol->name : others[draw(fewest - 1)];
    options.faults &= ~(uint32_t)WORLD_AMNESIA;
    options.heal_at_ns = FAULTS_NS;
    options.time_ns = FAULTS_NS + 2 * PATIENCE_NS;
    options.service = &kv_groups_service;
    options.groups_max = GROUPS - 1;
    options.gateways = kind == 1;
    options.founders = kind == 2 ? fewest : 0;
    options.node_count = fewest + (kind == 2);
    options.rules_off[0] = rule_off;
    panic_hook_set(tell_seed, &seed);
    struct world_result result =
        sites_run(options, (struct sites_plot){.serve = serve, .attend = attend, .restarts = kind == 3});
    panic_hook_set(NULL, NULL);
    deeds_judge(&result);
    for (enum sight sight = 0; sight < SIGHT_COUNT; sight++)
        sights[sight] += run.seen >> sight & 1;
    return result;
}

static struct world_result run_seed(unsigned long long seed, const char *rule_off)
{
    memset(&anew, 0, sizeof anew);
    return run_world(seed, rule_off);
}

/* The second run has another seed, with the same protocol and kind. If the first has left too little, there is none,
 * and anew.goes_on stays false. */
static struct world_result run_anew(unsigned long long seed, bool restores, const char *rule_off)
{
    memset(&anew, 0, sizeof anew);
    anew.cut_ns = FAULTS_NS - (int64_t)(1 + seed % 5) * NS_PER_S / 4;
    anew.restores = restores;
    backup_begin();
    backup.least_groups = GROUPS - 1;
    struct world_result result = run_world(seed, NULL);
    anew.cut_ns = 0;
    anew.former_deeds = deeds.count;
    anew.goes_on = !result.violated && (restores ? backup_choose_point : backup_choose_survivors)(anew.indices);
    if (anew.goes_on)
        result = run_world(seed + (1 << 20), rule_off);
    backup_end();
    return result;
}

static void transactions_are_strictly_serializable(void **state)
{
#define SIGHT_TEXT(name, text) text,
    static const char *const texts[] = {SIGHTS(SIGHT_TEXT)};
    uint32_t violations = 0;
    (void)state;
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++)
        violations += sites_report("world_transactions_test", seed, run_seed(seed, 0));
    for (enum sight sight = 0; sight < SIGHT_COUNT; sight++)
        print_message("%llu %s, ", (unsigned long long)sights[sight], texts[sight]);
    print_message("%llu connections taken over\n", (unsigned long long)lines_taken);
    assert_int_equal(violations, 0);
    for (enum sight sight = 0; sight < SIGHT_COUNT; sight++) {
        uint64_t seeds_needed = sight == SIGHT_IN_DOUBT || sight == SIGHT_SUCCESSION ? 400 : 16;
        if (sights[sight] == 0 && last_seed - first_seed + 1 >= seeds_needed)
            fail_msg("never seen: %s", texts[sight]);
    }
}

static void each_rule_is_needed(void **state)
{
    static const struct {
        const char *ablation;
        const char *property;
    } rules[] = {{TX_DECISION_NOT_KEPT, "SERIAL"},
                 {TX_NO_FENCE, "SERIAL"},
                 {TX_READERS_PASS, "SERIAL"},
                 {TX_FOLLOWERS_PASS, "PIPELINE"}};
    (void)state;
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        unsigned long long seed = 1;
        while (strcmp(run_seed(seed, rules[i].ablation).property, rules[i].property) != 0)
            assert_true(seed++ < 200);
        print_message("rule %zu: %s at seed %llu\n", i + 1, rules[i].property, seed);
    }
}

/* Goes on behind the last seed until each way has been taken four times and has met a transaction in doubt. */
static void transactions_go_on_after_a_restore_and_after_a_recovery(void **state)
{
    (void)state;
    for (int restores = 0; restores < 2; restores++) {
        uint32_t runs = 0, violations = 0;
        unsigned long long seed = first_seed, last = first_seed + (last_seed - first_seed) / 4;
        refounded.settled = (struct tx_settled){0};
        for (; seed <= last || runs < 4 || refounded.settled.committed + refounded.settled.aborted == 0; seed++) {
            assert_true(seed < last + 100);
            violations += sites_report("world_transactions_test", seed, run_anew(seed, restores, 0));
            runs += anew.goes_on;
        }
        print_message("%u of %llu runs went on after a %s; of those in doubt %llu were committed, %llu aborted\n", runs,
                      seed - first_seed, restores ? "restore" : "recovery",
                      (unsigned long long)refounded.settled.committed, (unsigned long long)refounded.settled.aborted);
        assert_int_equal(violations, 0);
    }
}

static void a_new_cluster_must_forget_the_former(void **state)
{
    static const struct {
        const char *safeguard;
        const char *property;
    } rules[] = {{SAFEGUARD_FORMER_TRANSACTIONS, "FORMER"},
                 {SAFEGUARD_FORMER_CALLS, "LEFT"},
                 {SAFEGUARD_RECOVERY_HISTORY, "ATOMIC"}};
    (void)state;
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        unsigned long long seed = 1;
        while (strcmp(run_anew(seed, false, rules[i].safeguard).property, rules[i].property) != 0)
            assert_true(seed++ < 50);
        print_message("safeguard %zu: %s at seed %llu\n", i + 1, rules[i].property, seed);
    }
}

/* What a seed draws changes with the program. So later seeds with the same protocol and the same kind of run are tried
 * until the situation has occurred, and all of them must be sound. */
static void expect_sound_in(enum situation situation, unsigned long long seed)
{
    enum { KINDS = 16, TRIES_MAX = 150 };
    for (uint32_t tries = 0; tries < TRIES_MAX; tries++, seed += KINDS) {
        sites_expect_sound("world_transactions_test", seed, run_seed(seed, 0));
        if ((run.situations & situation) != 0) {
            print_message("the situation occurs at seed %llu\n", seed);
            return;
        }
    }
    fail_msg("the situation has not occurred");
}

static void a_node_that_does_not_know_its_users_yet_begins_transactions(void **state)
{
    (void)state;
    expect_sound_in(USERS_UNKNOWN, 74);
}

static void a_read_is_not_repeated_for_what_is_deferred_behind_it(void **state)
{
    (void)state;
    expect_sound_in(READ_BEFORE_DEFERRED, 274);
}

/* One member of a PBFT group loses its disk while a second is far behind and a third has left the view. */
static void a_member_that_is_behind_does_not_wait_for_a_silent_one(void **state)
{
    (void)state;
    sites_expect_sound("world_transactions_test", 23, run_anew(23, true, NULL));
}

int main(int argc, char **argv)
{
    last_seed = 16;
    sites_take_seeds(argc, argv);
    if (argc == 3)
        cmocka_set_test_filter("transactions_*");
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(transactions_are_strictly_serializable),
        cmocka_unit_test(each_rule_is_needed),
        cmocka_unit_test(transactions_go_on_after_a_restore_and_after_a_recovery),
        cmocka_unit_test(a_new_cluster_must_forget_the_former),
        cmocka_unit_test(a_node_that_does_not_know_its_users_yet_begins_transactions),
        cmocka_unit_test(a_read_is_not_repeated_for_what_is_deferred_behind_it),
        cmocka_unit_test(a_member_that_is_behind_does_not_wait_for_a_silent_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
