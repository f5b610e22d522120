/* Clients at all four consistency levels, under all faults. They wander from node to node with their tokens, while
 * shards split and move, or the members change and connections are handed over. Some clusters have a gateway, or a
 * follower and a read replica. What must hold is listed in consistency_history_testing.h.
 *
 * `world_consistency_test FIRST LAST` runs those seeds. */
#include "base/panic.h"
#include "front/front_text.h"
#include "lab/judge/consistency_history_testing.h"
#include "node/node_shards.h"
#include "service/directory/kv_groups.h"

enum { SHARDS_MAX = 6, COPIES = 3, WANDERERS = 12, REQUESTS_MAX = 16 };
static const int64_t FAULTS_NS = 6 * NS_PER_S, CALM_NS = 3 * NS_PER_S, PATIENCE_NS = 40 * NS_PER_S;
static const uint64_t UNHEARD_COOKIE = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;

enum cluster_kind { SHARDS, SUCCESSIONS, GATEWAY, REPLICA, CLUSTER_KINDS };

struct variation {
    enum cluster_kind kind;
    bool lags; /* the only faults are nodes that hear nothing or hear late */
};

struct wanderer {
    struct consistency level;
    bool is_away; /* at a line */
    char token[SITE_ANSWER_SIZE];
};

/* One that is sent and not answered yet. */
struct request {
    enum { GREETS, PLAIN, WATCHES, READS, WRITES, GETS_TOKEN } kind;
    uint32_t first_act, act_count;
};

/* A line's wanderer, and its present pipeline. */
struct visit {
    struct wanderer *wanderer; /* NULL: none */
    bool leaves;
    uint32_t round; /* of the last reads that it has made */
    int64_t next_ns;
    int64_t give_up_ns; /* mostly soon, so that a node which is cut off keeps getting visitors */
    uint32_t count, answered;
    struct request requests[REQUESTS_MAX];
};

static struct {
    struct variation variation;
    int64_t amnesia_ns;          /* 0: none, or no more */
    uint32_t values;             /* that have been written */
    uint32_t round, round_first; /* of reads at the end, and its first act; 0 before */
    int64_t round_ns;
    bool converged;
    struct wanderer wanderers[WANDERERS];
    struct visit visits[SITES_MAX][SITE_LINES];
} run;

/* Of all runs. */
static struct {
    uint64_t reads[CONSISTENCY_EVENTUAL + 1], local[CONSISTENCY_EVENTUAL + 1], at_replicas;
    uint64_t tokens, shards, successions;
} seen;

static uint32_t draw(uint32_t count)
{
    return (uint32_t)random_below(&sites.random, count);
}

/* ---- asking ---- */

static const char *key_text(uint32_t key)
{
    static const char *const names[KEYS] = {"{a}0", "{b}0", "{c}0", "{a}1", "{b}1", "{c}1"};
    return names[key];
}

static struct visit *visit_of(const struct line *line)
{
    return &run.visits[line->site->process->place][line->number];
}

static void expect(struct line *line, struct request request)
{
    struct visit *visit = visit_of(line);
    assert_true(visit->count < REQUESTS_MAX);
    visit->requests[visit->count++] = request;
}

/* The next request is about that key, and with a `count` of 2 about the one behind it too. */
static void expect_acts(struct line *line, uint32_t key, uint32_t count, uint32_t value, struct consistency level)
{
    expect(line, (struct request){value != 0 ? WRITES : READS, acts.count, count});
    assert_true(acts.count + count <= ACTS_MAX);
    for (uint32_t i = 0; i < count; i++)
        acts.list[acts.count++] = (struct key_act){.key = (key + i) % KEYS,
                                                   .value = value,
                                                   .writes = value != 0,
                                                   .level = level,
                                                   .session = NOBODY,
                                                   .begun_ns = line->site->process->world->now_ns};
}

static void say_write(struct line *line, uint32_t key)
{
    uint32_t value = ++run.values, form = draw(6);
    expect_acts(line, key, form < 2 ? 2 : 1, value, (struct consistency){0});
    if (form < 2)
        line_say(line, "MSET %s %u %s %u\n", key_text(key), value, key_text((key + 1) % KEYS), value);
    else if (form == 2)
        line_say(line, "EVAL \"return redis.call('SET', KEYS[1], %u)\" 1 %s\n", value, key_text(key));
    else
        line_say(line, "SET %s %u\n", key_text(key), value);
}

static void say_get(struct line *line, uint32_t key, struct consistency level)
{
    uint64_t before = line->site->front->local_reads.answered;
    expect_acts(line, key, 1, 0, level);
    line_say(line, "GET %s\n", key_text(key));
    struct node *node = line->site->process->node;
    seen.reads[level.kind]++;
    seen.at_replicas += node_replica(node, node_id(node)) != NULL;
    seen.local[level.kind] += line->site->front->local_reads.answered > before;
}

static void say_read(struct line *line, uint32_t key, struct consistency level)
{
    uint32_t form = draw(16);
    if (form == 0) {
        expect_acts(line, key, 2, 0, level);
        line_say(line, "MGET %s %s\n", key_text(key), key_text((key + 1) % KEYS));
    } else if (form == 1) {
        expect(line, (struct request){.kind = WATCHES});
        expect_acts(line, key, 1, 0, (struct consistency){CONSISTENCY_LINEARIZABLE, 0});
        expect(line, (struct request){.kind = PLAIN});
        line_say(line, "WATCH %s\nGET %s\nUNWATCH\n", key_text(key), key_text(key));
    } else {
        say_get(line, key, level);
    }
}

/* A token follows each pipeline, so that a wanderer whose connection breaks can go on elsewhere. */
static void say_pipeline(struct line *line)
{
    struct visit *visit = visit_of(line);
    for (uint32_t count = 1 + draw(4); count > 0; count--) {
        if (draw(5) == 0)
            say_write(line, draw(KEYS));
        else
            say_read(line, draw(KEYS), visit->wanderer->level);
    }
    expect(line, (struct request){.kind = GETS_TOKEN});
    line_say(line, "CLIENT TOKEN\n");
    visit->leaves = draw(2) == 0;
}

static void greet(struct line *line, struct wanderer *wanderer)
{
    char name[CONSISTENCY_TEXT_SIZE];
    struct text text = text_begin(name, sizeof name);
    consistency_print(&text, wanderer->level, " ");
    *visit_of(line) = (struct visit){.wanderer = wanderer};
    wanderer->is_away = true;
    expect(line, (struct request){.kind = PLAIN});
    expect(line, (struct request){.kind = GREETS});
    line_say(line, "RESET\nCLIENT CONSISTENCY %s\n", name);
    if (wanderer->token[0] == '\0')
        return;
    expect(line, (struct request){.kind = GREETS});
    line_say(line, "CLIENT TOKEN %s\n", wanderer->token);
    seen.tokens++;
}

static void say_round(struct line *line)
{
    *visit_of(line) = (struct visit){.round = run.round};
    expect(line, (struct request){.kind = PLAIN});
    line_say(line, "READONLY\n");
    for (uint32_t key = 0; key < KEYS; key++)
        say_get(line, key, (struct consistency){CONSISTENCY_EVENTUAL, 0});
}

/* ---- hearing ---- */

static void send_home(struct visit *visit)
{
    if (visit->wanderer != NULL)
        visit->wanderer->is_away = false;
    *visit = (struct visit){.round = visit->count == 0 ? visit->round : 0};
}

static void hear_acts(const struct request *request, struct span reply, int64_t now_ns)
{
    struct span values = reply.data[0] == '*' ? resp_elements(reply) : reply;
    for (struct key_act *act = &acts.list[request->first_act];
         act < &acts.list[request->first_act + request->act_count]; act++) {
        uint64_t value = 0;
        act->answered = true;
        act->ended_ns = now_ns;
        if (act->writes)
            continue;
        struct span one = resp_next(&values);
        assert_true(span_equal(one, span_string("$-1\r\n")) || front_number(resp_content(one), &value));
        act->value = (uint32_t)value;
    }
}

static void hear_token(struct visit *visit, struct span token)
{
    snprintf(visit->wanderer->token, sizeof visit->wanderer->token, "%.*s", (int)token.size, (const char *)token.data);
    for (const struct request *request = visit->requests; request < visit->requests + visit->count; request++)
        for (uint32_t i = 0; i < request->act_count; i++)
            acts.list[request->first_act + i].session = (uint32_t)(visit->wanderer - run.wanderers);
}

static void hear(struct world *world, struct visit *visit, const char *reply)
{
    struct request *request = &visit->requests[visit->answered++];
    if (reply[0] == '-') {
        if (strncmp(reply, "-ERR", 4) == 0)
            world_fail(world, "ANSWER", "a request is answered with %.200s", reply);
        visit->leaves |= request->kind == GREETS;
        if (request->kind == WATCHES) /* the read behind it is an ordinary one */
            acts.list[request[1].first_act].level = visit->wanderer->level;
    } else if (request->kind == GETS_TOKEN) {
        hear_token(visit, resp_content(span_string(reply)));
    } else {
        hear_acts(request, span_string(reply), world->now_ns);
    }
}

static void serve(struct world *world, struct line *line)
{
    struct visit *visit = visit_of(line);
    char reply[SITE_ANSWER_SIZE];
    while (visit->answered < visit->count && line_hear(line, reply))
        hear(world, visit, reply);
    if (visit->answered < visit->count && run.round == 0 && world->now_ns > visit->give_up_ns && !line->parked)
        line_close(line);
    if (line_connects(line))
        send_home(visit);
    if (visit->answered < visit->count || line->connection == NULL || process_is_shunned(line->site->process))
        return;
    visit->count = visit->answered = 0;
    if (visit->leaves || run.round > 0)
        send_home(visit);
    struct wanderer *wanderer = &run.wanderers[draw(WANDERERS)];
    if (run.round > visit->round) {
        say_round(line);
    } else if (run.round == 0 && visit->wanderer == NULL && !wanderer->is_away) {
        greet(line, wanderer);
    } else if (visit->wanderer != NULL && visit->next_ns <= world->now_ns) {
        visit->next_ns = world->now_ns + draw(run.variation.lags ? 60 : 300) * NS_PER_MS;
        say_pipeline(line);
    }
    visit->give_up_ns = world->now_ns + (draw(8) == 0 ? 4000 : 100 + draw(200)) * NS_PER_MS;
}

/* ---- the operator, and more faults ---- */

static void split_or_move(struct world *world, struct node *node)
{
    const struct directory *directory = node_directory(node);
    uint32_t slot = slot_of_key(span_string(key_text(draw(TAGS))));
    const struct directory_group *owner = directory_find_number(directory, directory_slot_owner(directory, slot));
    char why[NODE_WHY_SIZE];
    if (owner == NULL) {
        (void)node_shard_split(node, 0, 0, UNHEARD_COOKIE, why);
    } else if (directory->count < SHARDS_MAX && draw(3) > 0) {
        (void)node_shard_split(node, owner->number, slot - draw(slot - owner->shard.first_slot + 1) / 2, UNHEARD_COOKIE,
                               why);
    } else if (world->member_count > COPIES) {
        struct member_plan plan = {.group = owner->number, .k = 1};
        for (uint32_t id = 1; id <= world->member_count; id++)
            if (draw(world->member_count - id + 1) < COPIES - plan.member_count)
                plan.members[plan.member_count++] = id;
        (void)node_plan(node, &plan, UNHEARD_COOKIE, why);
    }
}

static void make_lag(struct world *world, const struct process *process)
{
    struct plan_item item = {.kind = PLAN_OMIT_RECEIVE,
                             .at_ns = world->now_ns,
                             .duration_ns = (200 + draw(600)) * NS_PER_MS,
                             .node = process->id,
                             .amount = 1000};
    if (draw(2) == 0) {
        item.kind = PLAN_SLOW_LINK;
        item.node = 1 + (process->id + draw(world->member_count - 1)) % world->member_count;
        item.other = process->id;
        item.amount = 300 * NS_PER_MS;
    }
    if (world_faulty(world) == 0 && process->id != world_orderer(world))
        world_do(world, &item);
}

/* The world's operator admits followers. The last of them becomes a replica. */
static void make_replica(const struct world *world, struct node *node)
{
    const struct replica replica = {.node = world->node_count, .site = "far"};
    struct cluster_node listed;
    char why[NODE_WHY_SIZE];
    if (node_cluster_node(node, replica.node - 1, &listed) && node_replica(node, replica.node) == NULL)
        (void)node_admit_replica(node, &(struct seat){.node = replica.node, .flags = SEAT_FOLLOWS}, &replica,
                                 UNHEARD_COOKIE, why);
}

static void disturb(struct world *world, struct process *process)
{
    if (run.variation.kind == REPLICA && draw(10) == 0)
        make_replica(world, process->node);
    if (run.variation.kind == SHARDS && draw(40) == 0)
        split_or_move(world, process->node);
    if (draw(run.variation.lags ? 30 : 150) == 0)
        make_lag(world, process);
    /* The world bounds the loss of disks for its first group alone. So with shards there is one at most. */
    if (run.amnesia_ns != 0 && world->now_ns >= run.amnesia_ns && faults_may_strike(world, process->place) &&
        whole_without(process)) {
        run.amnesia_ns = 0;
        world_do(world, &(struct plan_item){.kind = PLAN_AMNESIA, .node = process->id, .duration_ns = 100 * NS_PER_MS});
    }
}

/* ---- the end: all lines read all keys, round after round, until they agree ---- */

static bool is_round_over(const struct world *world)
{
    for (uint32_t place = 0; place < world->node_count; place++) {
        const struct process *process = &world->processes[place];
        for (uint32_t number = 0; number < SITE_LINES && process->up && !process_is_shunned(process); number++)
            if (run.visits[place][number].round < run.round || run.visits[place][number].count > 0)
                return false;
    }
    return true;
}

static bool round_has_all_keys(void)
{
    uint32_t keys = 0;
    for (uint32_t i = run.round_first; i < acts.count; i++)
        keys |= (uint32_t)acts.list[i].answered << acts.list[i].key;
    return keys == (1u << KEYS) - 1;
}

static void see_the_end(struct world *world)
{
    struct world_result result = {.sentence = "the reads at the end are not answered"};
    world_undo(world, PLAN_DISK_FULL, 0); /* the world knows for its first group alone which disk may stay full */
    if (world->now_ns < world->heal_at_ns + NS_PER_S / 2 || world->now_ns < run.round_ns)
        return;
    bool is_over = run.round == 0 || is_round_over(world);
    if (is_over && run.round > 1 && round_has_all_keys() && acts_have_converged(run.round_first, &result)) {
        run.converged = true;
        world_stop(world);
    } else if (world->now_ns > world->heal_at_ns + PATIENCE_NS) {
        world_violate(world, "EVENTUAL", result.sentence);
    } else if (is_over) {
        run.round++;
        run.round_first = acts.count;
        run.round_ns = world->now_ns + NS_PER_S / 2;
    }
}

static void attend(struct world *world)
{
    struct process *process = &world->processes[draw(world->member_count)];
    for (uint32_t place = 0; place < world->node_count; place++)
        for (uint32_t number = 0; number < SITE_LINES && !world->processes[place].up; number++)
            if (!sites.list[place].lines[number].parked)
                send_home(&run.visits[place][number]);
    if (world->healed)
        see_the_end(world);
    else if (process->up)
        disturb(world, process);
    if (run.converged && process->up)
        seen.shards += node_directory(process->node)->count;
}

/* ---- runs ---- */

static void tell_seed(const char *what, void *seed)
{
    unsigned long long number = *(unsigned long long *)seed;
    print_error("%s; again: world_consistency_test %llu %llu\n", what, number, number);
}

static void begin_run(struct variation variation, uint64_t seed)
{
    static const struct consistency levels[WANDERERS] = {
        {CONSISTENCY_LINEARIZABLE, 0}, {CONSISTENCY_SESSION, 0},  {CONSISTENCY_SESSION, 0},
        {CONSISTENCY_SESSION, 0},      {CONSISTENCY_SESSION, 0},  {CONSISTENCY_SESSION, 0},
        {CONSISTENCY_SESSION, 0},      {CONSISTENCY_BOUNDED, 30}, {CONSISTENCY_BOUNDED, 150},
        {CONSISTENCY_BOUNDED, 800},    {CONSISTENCY_EVENTUAL, 0}, {CONSISTENCY_EVENTUAL, 0}};
    memset(&run, 0, sizeof run);
    acts.count = 0;
    run.variation = variation;
    for (uint32_t i = 0; i < WANDERERS; i++)
        run.wanderers[i].level = levels[i];
    if (variation.kind == SHARDS && !variation.lags && seed % 5 == 0)
        run.amnesia_ns = (int64_t)(1 + seed / 5 % 4) * NS_PER_S;
}

/* Shards and replicas run Raft and Paxos, and the others PBFT too. */
static struct world_result run_seed(unsigned long long seed, struct variation variation)
{
    uint64_t turn = seed / CLUSTER_KINDS;
    bool has_directory = variation.kind == SHARDS || variation.kind == REPLICA;
    struct world_options options = sites_stormy(has_directory ? 2 * turn : 1 + turn % 3);
    begin_run(variation, seed);
    options.seed = seed;
    options.faults &= variation.lags ? 0 : variation.kind == SHARDS ? ~(uint32_t)WORLD_AMNESIA : UINT32_MAX;
    options.calm = variation.lags;
    options.heal_at_ns = variation.lags ? CALM_NS : FAULTS_NS;
    options.time_ns = FAULTS_NS + 2 * PATIENCE_NS;
    options.gateways = variation.kind == GATEWAY;
    options.followers = variation.kind == REPLICA;
    options.founders = options.followers ? COPIES : 0;
    if (has_directory) {
        options.service = &kv_groups_service;
        options.groups_max = SHARDS_MAX + 2;
        options.node_count = options.followers ? SITES_MAX : 3 + (uint32_t)(turn / 2 % 3);
    }
    panic_hook_set(tell_seed, &seed);
    struct world_result result = sites_run(options,
                                           (struct sites_plot){.serve = serve,
                                                               .attend = attend,
                                                               .restarts = !variation.lags && seed / 3 % 2 == 0,
                                                               .successions = variation.kind == SUCCESSIONS,
                                                               .brisk = variation.lags,
                                                               .is_alone = true});
    panic_hook_set(NULL, NULL);
    assert_true(result.violated || run.converged);
    seen.successions += sites.instance;
    acts_judge(&result, (struct pretence){0}, variation.kind == SHARDS);
    return result;
}

static bool has_seeds; /* from the command line */

static void each_level_keeps_its_promise(void **state)
{
    static const char *const names[] = {"", "linearizable", "session", "bounded", "eventual"};
    uint32_t violations = 0;
    (void)state;
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++)
        violations += sites_report("world_consistency_test", seed,
                                   run_seed(seed, (struct variation){.kind = seed % CLUSTER_KINDS}));
    for (uint32_t kind = CONSISTENCY_LINEARIZABLE; kind <= CONSISTENCY_EVENTUAL; kind++)
        print_message("%9llu GETs at the level %s, %llu of them answered at once\n",
                      (unsigned long long)seen.reads[kind], names[kind], (unsigned long long)seen.local[kind]);
    print_message("%9llu of all were at read replicas\n", (unsigned long long)seen.at_replicas);
    print_message("%9llu tokens were taken over, and %llu connections; %llu shards; %llu successions\n",
                  (unsigned long long)seen.tokens, (unsigned long long)lines_taken, (unsigned long long)seen.shards,
                  (unsigned long long)seen.successions);
    print_message("%9llu searches for a sequential order, %llu of them without a verdict\n",
                  (unsigned long long)searches.count, (unsigned long long)searches.undecided);
    assert_int_equal(violations, 0);
    assert_true(2 * searches.undecided < searches.count);
    assert_true(has_seeds || (seen.local[CONSISTENCY_SESSION] > 0 && seen.local[CONSISTENCY_BOUNDED] > 0 &&
                              lines_taken > 0 && seen.shards > 0 && seen.successions > 0 && seen.at_replicas > 0));
}

/* The checkers tell the levels apart: the reads of each break the promise of the one before it. */
static void each_level_allows_a_history_that_the_one_before_forbids(void **state)
{
    static const struct {
        struct pretence pretence;
        const char *property;
    } cases[] = {{{CONSISTENCY_SESSION, {CONSISTENCY_LINEARIZABLE, 0}}, "LINEARIZABLE"},
                 {{CONSISTENCY_BOUNDED, {CONSISTENCY_SESSION, 0}}, "SESSION"},
                 {{CONSISTENCY_EVENTUAL, {CONSISTENCY_BOUNDED, 150}}, "BOUNDED"}};
    uint32_t found = 0;
    (void)state;
    for (unsigned long long seed = 1; found != 7; seed++) {
        assert_true(seed < 100);
        sites_expect_sound("with lags", seed, run_seed(seed, (struct variation){.kind = SHARDS, .lags = true}));
        for (uint32_t i = 0; i < 3; i++) {
            struct world_result result = {0};
            acts_judge(&result, cases[i].pretence, true);
            if ((found >> i & 1) != 0 || strcmp(result.property, cases[i].property) != 0)
                continue;
            print_message("%s at seed %llu: %s\n", result.property, seed, result.sentence);
            found |= 1u << i;
        }
    }
}

int main(int argc, char **argv)
{
    last_seed = 16;
    sites_take_seeds(argc, argv);
    has_seeds = argc == 3;
    if (has_seeds)
        cmocka_set_test_filter("each_level_keeps_its_promise");
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_level_keeps_its_promise),
        cmocka_unit_test(each_level_allows_a_history_that_the_one_before_forbids),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
