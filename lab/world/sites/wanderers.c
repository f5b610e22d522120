/* Clients that wander from node to node with their tokens (wanderers.h). */
#include "lab/world/sites/wanderers.h"

#include "front/resp/consistency/consistency_state.h"
#include "base/panic.h"
#include "front/resp/core/front_text.h"
#include "lab/world/sites/programs.h"
#include "node/node_members.h"

enum { WANDERERS = 12, ERRANDS_MAX = 16 };

struct wanderer {
    struct consistency level;
    bool is_away; /* at a line */
    char token[SITE_ANSWER_SIZE];
};

/* A request that is sent and not answered yet. */
struct errand {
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
    struct errand errands[ERRANDS_MAX];
};

static struct {
    struct wanderers_plot plot;
    uint32_t values;             /* that have been written */
    uint32_t round, round_first; /* of reads at the end, and its first act; 0 before */
    int64_t round_ns;
    bool converged;
    struct wanderer wanderers[WANDERERS];
    struct visit visits[WANDERERS_NODES_MAX][SITE_LINES];
} run;

struct wanderers_seen wanderers_seen;

void wanderers_begin(struct wanderers_plot plot)
{
    static const struct consistency levels[WANDERERS] = {
        {CONSISTENCY_LINEARIZABLE, 0}, {CONSISTENCY_SESSION, 0},  {CONSISTENCY_SESSION, 0},
        {CONSISTENCY_SESSION, 0},      {CONSISTENCY_SESSION, 0},  {CONSISTENCY_SESSION, 0},
        {CONSISTENCY_SESSION, 0},      {CONSISTENCY_BOUNDED, 30}, {CONSISTENCY_BOUNDED, 150},
        {CONSISTENCY_BOUNDED, 800},    {CONSISTENCY_EVENTUAL, 0}, {CONSISTENCY_EVENTUAL, 0}};
    memset(&run, 0, sizeof run);
    key_acts.count = 0;
    run.plot = plot;
    for (uint32_t i = 0; i < WANDERERS; i++)
        run.wanderers[i].level = levels[i];
}

/* ---- asking ---- */

const char *wanderers_key(uint32_t key)
{
    static const char *const names[KEYS] = {"{a}x", "{b}x", "{c}x", "{a}y", "{b}y", "{c}y"};
    return names[key];
}

static struct visit *visit_of(const struct line *line)
{
    return &run.visits[line->site->process->place][line->number - run.plot.first_line];
}

static void expect(struct line *line, struct errand errand)
{
    struct visit *visit = visit_of(line);
    invariant(visit->count < ERRANDS_MAX, "a visit has room for its pipeline");
    visit->errands[visit->count++] = errand;
}

/* The next request is about that key, and with a `count` of 2 about the one behind it too. */
static void expect_acts(struct line *line, uint32_t key, uint32_t count, uint32_t value, struct consistency level)
{
    expect(line, (struct errand){value != 0 ? WRITES : READS, key_acts.count, count});
    invariant(key_acts.count + count <= ACTS_MAX, "the wanderers have room for their history");
    for (uint32_t i = 0; i < count; i++)
        key_acts.list[key_acts.count++] = (struct key_act){.key = (key + i) % KEYS,
                                                           .value = value,
                                                           .writes = value != 0,
                                                           .level = level,
                                                           .session = NOBODY,
                                                           .begun_ns = line->site->process->world->now_ns,
                                                           .clock = clock_log_read(line->site->process)};
}

static void say_write(struct line *line, uint32_t key)
{
    uint32_t value = ++run.values, form = draw(6);
    expect_acts(line, key, form < 2 ? 2 : 1, value, (struct consistency){0});
    if (form < 2)
        line_say(line, "MSET %s %u %s %u\n", wanderers_key(key), value, wanderers_key((key + 1) % KEYS), value);
    else if (form == 2)
        line_say(line, "EVAL \"return redis.call('SET', KEYS[1], %u)\" 1 %s\n", value, wanderers_key(key));
    else
        line_say(line, "SET %s %u\n", wanderers_key(key), value);
}

static void say_get(struct line *line, uint32_t key, struct consistency level)
{
    uint64_t before = local_reads_of(line->site->front)->answered;
    expect_acts(line, key, 1, 0, level);
    line_say(line, "GET %s\n", wanderers_key(key));
    struct node *node = line->site->process->node;
    wanderers_seen.reads[level.kind]++;
    wanderers_seen.at_replicas += node_replica(node, node_id(node)) != NULL;
    wanderers_seen.local[level.kind] += local_reads_of(line->site->front)->answered > before;
}

static void say_read(struct line *line, uint32_t key, struct consistency level)
{
    uint32_t form = draw(16);
    if (form == 0) {
        expect_acts(line, key, 2, 0, level);
        line_say(line, "MGET %s %s\n", wanderers_key(key), wanderers_key((key + 1) % KEYS));
    } else if (form == 1) {
        expect(line, (struct errand){.kind = WATCHES});
        expect_acts(line, key, 1, 0, (struct consistency){CONSISTENCY_LINEARIZABLE, 0});
        expect(line, (struct errand){.kind = PLAIN});
        line_say(line, "WATCH %s\nGET %s\nUNWATCH\n", wanderers_key(key), wanderers_key(key));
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
    expect(line, (struct errand){.kind = GETS_TOKEN});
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
    expect(line, (struct errand){.kind = PLAIN});
    expect(line, (struct errand){.kind = GREETS});
    line_say(line, "RESET\nCLIENT CONSISTENCY %s\n", name);
    if (wanderer->token[0] == '\0')
        return;
    expect(line, (struct errand){.kind = GREETS});
    line_say(line, "CLIENT TOKEN %s\n", wanderer->token);
    wanderers_seen.tokens++;
}

static void say_round(struct line *line)
{
    *visit_of(line) = (struct visit){.round = run.round};
    expect(line, (struct errand){.kind = PLAIN});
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

static void hear_acts(const struct errand *errand, struct span reply, int64_t now_ns)
{
    struct span values = reply.data[0] == '*' ? resp_elements(reply) : reply;
    for (struct key_act *act = &key_acts.list[errand->first_act];
         act < &key_acts.list[errand->first_act + errand->act_count]; act++) {
        uint64_t value = 0;
        act->answered = true;
        act->ended_ns = now_ns;
        if (act->writes)
            continue;
        struct span one = resp_next(&values);
        bool is_value = is_null(one) || front_number(resp_content(one), &value);
        invariant(is_value, "a wanderer reads a number or nothing");
        act->value = (uint32_t)value;
    }
}

static void hear_token(struct visit *visit, struct span token)
{
    snprintf(visit->wanderer->token, sizeof visit->wanderer->token, "%.*s", (int)token.size, (const char *)token.data);
    for (const struct errand *errand = visit->errands; errand < visit->errands + visit->count; errand++)
        for (uint32_t i = 0; i < errand->act_count; i++)
            key_acts.list[errand->first_act + i].session = (uint32_t)(visit->wanderer - run.wanderers);
}

static void hear(struct world *world, struct visit *visit, const char *reply)
{
    struct errand *errand = &visit->errands[visit->answered++];
    if (reply[0] == '-') {
        if (strncmp(reply, "-ERR", 4) == 0 && !has_had_no_effect(span_string(reply)))
            world_fail(world, "ANSWER", "a request is answered with %.200s", reply);
        visit->leaves |= errand->kind == GREETS;
        if (errand->kind == WATCHES) /* the read behind it is an ordinary one */
            key_acts.list[errand[1].first_act].level = visit->wanderer->level;
    } else if (errand->kind == GETS_TOKEN) {
        hear_token(visit, resp_content(span_string(reply)));
    } else {
        hear_acts(errand, span_string(reply), world->now_ns);
    }
}

void wanderers_serve(struct world *world, struct line *line)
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
        visit->next_ns = world->now_ns + draw(run.plot.think_ms) * NS_PER_MS;
        say_pipeline(line);
    }
    visit->give_up_ns = world->now_ns + (draw(8) == 0 ? 4000 : 100 + draw(200)) * NS_PER_MS;
}

void wanderers_attend(const struct world *world)
{
    invariant(world->node_count <= WANDERERS_NODES_MAX, "the wanderers have room for their visits");
    for (uint32_t place = 0; place < world->node_count; place++)
        for (uint32_t number = 0; number < run.plot.line_count && !world->processes[place].up; number++)
            if (!sites.list[place].lines[run.plot.first_line + number].parked)
                send_home(&run.visits[place][number]);
}

/* ---- the end: all lines read all keys, round after round, until they agree ---- */

static bool is_round_over(const struct world *world)
{
    for (uint32_t place = 0; place < world->node_count; place++) {
        const struct process *process = &world->processes[place];
        for (uint32_t number = 0; number < run.plot.line_count && process->up && !process_is_shunned(process); number++)
            if (run.visits[place][number].round < run.round || run.visits[place][number].count > 0)
                return false;
    }
    return true;
}

static bool round_has_all_keys(void)
{
    uint32_t keys = 0;
    for (uint32_t i = run.round_first; i < key_acts.count; i++)
        keys |= (uint32_t)key_acts.list[i].answered << key_acts.list[i].key;
    return keys == (1u << KEYS) - 1;
}

bool wanderers_have_converged(const struct world *world, struct world_result *why)
{
    *why = (struct world_result){.sentence = "the reads at the end are not answered"};
    if (run.converged || world->now_ns < world->heal_at_ns + NS_PER_S / 2 || world->now_ns < run.round_ns ||
        (run.round > 0 && !is_round_over(world)))
        return run.converged;
    run.converged = run.round > 1 && round_has_all_keys() && key_acts_have_converged(run.round_first, why);
    if (!run.converged) {
        run.round++;
        run.round_first = key_acts.count;
        run.round_ns = world->now_ns + NS_PER_S / 2;
    }
    return run.converged;
}
