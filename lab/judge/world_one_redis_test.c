/* Whatever groups and shards a cluster has, and whichever node a client asks, it gets the replies of one Redis, or a
 * refusal before any effect.
 *
 * A seed draws a list of steps. A cluster plays them one after the other, each through some node, while groups come and
 * go, shards split and merge, and nodes lag, are cut off or restart. Then the model, a single node without groups,
 * plays those that the cluster did not refuse. The last steps read all data.
 *
 *     REPLY     each reply is the model's
 *     MESSAGES  each subscriber that is still connected has got the model's messages, each once. Those from
 *               different groups may come in any order
 *     PROGRESS  each request is answered, and one that is repeated is not refused for ever
 *
 * A write without a token that gets -INDETERMINATE may take effect at any later time, so the run is judged only up to
 * it. A list that fails is shrunk and printed. `world_one_redis_test FIRST LAST` runs those seeds. */
#include "base/compare.h"
#include "base/panic.h"
#include "lab/judge/one_redis_words_testing.h"
#include "lab/world/world_sites_testing.h"
#include "service/directory/directory_shards.h"
#include "service/directory/kv_groups.h"

#define COUNT(array) ((uint32_t)(sizeof(array) / sizeof(array)[0]))
#define ANY(array) (array)[draw(COUNT(array))]

enum { STEPS_DRAWN = 250, STEPS_MAX = 600, TEXT_SIZE = 1200, REPLY_SIZE = 8192, DATABASES = 2 };
static const int64_t TROUBLE_NS = 8 * NS_PER_S, PATIENCE_NS = 60 * NS_PER_S;

enum role { CLIENT, WAITER, SUBSCRIBER }; /* the lines of each node; the second watches and blocks */
/* The model plays only the first four kinds. */
enum kind { WRITE, READ, SCAN, SUBSCRIBE, CREATE, DROP, OPERATE, LAG, CUT, RESTART, HEAL };
enum pace { AWAITED, PIPELINED, PARKED }; /* what follows is sent after its reply, at once, or after a second */

struct step {
    enum kind kind;
    enum pace pace;
    enum role role;
    uint32_t place, database;
    uint32_t prefix;      /* of CREATE and DROP */
    uint32_t token;       /* of ONCE, or 0 */
    bool insists;         /* it is sent again until it has an outcome */
    char text[TEXT_SIZE]; /* commands, each with its line's end; the reply to the last one counts */
};

struct outcome {
    struct line *line;
    uint32_t owed; /* replies */
    bool is_open, doubted, refused;
    int64_t again_ns;         /* 0, or when it is sent again */
    char deletion[TEXT_SIZE]; /* what the model does for a DROP */
    char reply[REPLY_SIZE];
};

static struct list {
    uint32_t node_count, count;
    struct step steps[STEPS_MAX];
} list;

static struct play {
    uint32_t next, judged; /* the first step that is not begun, and the first that is not judged */
    uint32_t last_drop;
    uint32_t oldest;     /* no earlier step is under way */
    uint32_t counts_end; /* from this step on, a subscriber has been closed or cut off, and may be counted or not */
    int64_t begun_ns, resume_ns;
    bool has_group[COUNT(prefixes)];
    uint32_t databases[SITES_MAX][SITE_LINES + SITES_MAX];
    char messages[SITES_MAX][4 * REPLY_SIZE]; /* empty: it was closed */
    struct outcome outcomes[STEPS_MAX];
} cluster, model, *play;

#define SIGHTS(X)                                                                                                      \
    X(compared) X(refused) X(created) X(nested) X(not_created) X(dropped_with_keys) X(through_non_member)             \
    X(on_old_directory) X(while_keys_move) X(watched) X(woken) X(retried) X(messages)
#define SIGHT_FIELD(name) uint32_t name;
static struct {
    SIGHTS(SIGHT_FIELD)
    uint32_t cut_short;
} seen;

/* ---- drawing the steps ---- */

static struct {
    struct random random;
    uint32_t number, database;
    uint32_t behind; /* the place of the node that lags or is cut off */
    bool has_groups, has_shards;
    bool asked_for[COUNT(prefixes)]; /* these groups probably exist */
    char first_key[16];
    uint32_t token_count, token_steps[STEPS_MAX];
    char token_keys[STEPS_MAX][16];
} author;

static uint32_t draw(uint32_t bound)
{
    return (uint32_t)random_below(&author.random, bound);
}

#define APPEND(array, ...) snprintf((array) + strlen(array), sizeof(array) - strlen(array), __VA_ARGS__)

static void write_variable(struct step *step, char name)
{
    size_t at = strlen(step->text);
    if (name == 'n' || name == 'u')
        APPEND(step->text, "%u", name == 'n' ? 1 + draw(5) : ++author.number);
    else
        APPEND(step->text, "%s%.*s", ANY(stems), name != 'm', name == 'k' ? &TYPES[draw(sizeof TYPES - 1)] : &name);
    if (author.first_key[0] == '\0' && strchr("num", name) == NULL)
        APPEND(author.first_key, "%s", step->text + at);
}

[[gnu::format(printf, 2, 3)]] static struct step *say(struct step *step, const char *format, ...)
{
    char pattern[TEXT_SIZE], *rest = pattern;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(pattern, sizeof pattern, format, arguments);
    va_end(arguments);
    while (rest != NULL) {
        char *choices = strsep(&rest, " "), *word = NULL;
        for (uint32_t count = 1; choices != NULL; count++) {
            char *choice = strsep(&choices, "|");
            word = draw(count) == 0 ? choice : word;
        }
        for (; *word != '\0'; word++)
            if (*word == '$')
                write_variable(step, *++word);
            else
                APPEND(step->text, "%c", *word);
        APPEND(step->text, rest != NULL ? " " : "\r\n");
    }
    return step;
}

static struct step *add(enum kind kind)
{
    assert_true(list.count < STEPS_MAX);
    uint32_t place = draw(list.node_count);
    if (kind <= SCAN && draw(3) == 0)
        place = author.behind;
    list.steps[list.count] = (struct step){.kind = kind, .place = place, .database = author.database};
    author.first_key[0] = '\0';
    return &list.steps[list.count++];
}

static struct step *add_multi(bool has_token)
{
    struct step *step = say(add(WRITE), "MULTI");
    for (uint32_t left = 1 + draw(3); left > 0; left--)
        say(step, "%s", draw(3) == 0 ? ANY(reads) : !has_token && draw(12) == 0 ? ANY(keyless_writes) : ANY(writes));
    return has_token ? step : say(step, "EXEC");
}

static void add_once(void)
{
    bool is_multi = draw(4) == 0;
    struct step *step = is_multi ? add_multi(true) : add(WRITE);
    step->token = ++author.number;
    step->insists = true;
    say(step, "ONCE t%u %s", step->token, is_multi ? "EXEC" : ANY(writes));
    author.token_steps[author.token_count] = list.count - 1;
    strcpy(author.token_keys[author.token_count++], author.first_key[0] != '\0' ? author.first_key : "none");
}

static void add_retry(void)
{
    struct step *step = add(WRITE);
    uint32_t place = step->place;
    *step = list.steps[author.token_steps[draw(author.token_count)]];
    step->place = place;
}

static uint32_t draw_prefix(bool exists)
{
    uint32_t prefix = !exists && draw(2) == 0 ? 0 : draw(COUNT(prefixes)); /* half of the others lie within the first */
    for (uint32_t tries = 4; tries > 0 && author.asked_for[prefix] != exists; tries--)
        prefix = draw(COUNT(prefixes));
    author.asked_for[prefix] = !exists;
    return prefix;
}

static void add_create(void)
{
    struct step *step = add(CREATE);
    char members[16] = "";
    uint32_t wanted = draw(3) == 0 ? 1 : 3;
    for (uint32_t id = 1; id <= list.node_count; id++)
        if (draw(list.node_count - id + 1) < wanted)
            APPEND(members, "%u%s", id, --wanted > 0 ? "," : "");
    step->prefix = draw_prefix(false);
    say(step, "GROUP.CREATE g%u PROTOCOL raft|paxos MEMBERS %s PREFIX %s", step->prefix, members,
        prefixes[step->prefix]);
}

/* FORCE asks for a drop that nodes may learn of late, so it is used only when all is calm, and is waited out. */
static void add_drop(bool forces)
{
    struct step *step = add(DROP);
    step->prefix = draw_prefix(true);
    say(step, "GROUP.DROP g%u%s", step->prefix, forces ? " FORCE" : "");
    if (forces)
        add(HEAL);
}

/* Keys and tokens stand in the way of most changes of groups. */
static void make_way(void)
{
    while (author.token_count > 0) {
        author.token_count--;
        say(add(OPERATE), "ONCE.ACK %s t%u", author.token_keys[author.token_count],
            list.steps[author.token_steps[author.token_count]].token);
    }
    if (draw(2) == 0)
        say(add(WRITE), "FLUSHALL");
}

static void add_change(void)
{
    uint32_t drawn = draw(8);
    if (drawn == 0)
        say(add(WRITE), LOAD_LIBRARY)->insists = true;
    else if (author.has_groups && (drawn > 3 || !author.has_shards))
        draw(3) != 0 ? add_create() : add_drop(false);
    else if (draw(2) == 0)
        say(add(OPERATE), "SHARD.SPLIT|SHARD.MERGE INTO 2|3|4");
    else
        say(add(OPERATE), "SHARD.TOGETHER|SHARD.TOGETHER|SHARD.APART %s", prefixes[draw(2) == 0 ? 0 : draw(6)]);
}

static void add_command(void)
{
    uint32_t drawn = draw(20);
    if (drawn < 5)
        say(add(READ), "%s", ANY(reads));
    else if (drawn == 5)
        say(add(WRITE), "%s", ANY(keyless_writes));
    else if (drawn < 9)
        add_multi(false);
    else
        say(add(WRITE), "%s", ANY(writes));
}

/* One node hears late of a change, or not at all. While it is cut off, any write may get -INDETERMINATE. */
static void add_trouble(enum kind kind)
{
    if (draw(2) == 0)
        make_way();
    author.behind = add(kind)->place;
    for (uint32_t left = 12; left > 0; left--)
        if (left % 4 == 0)
            add_change();
        else if (kind == LAG)
            add_command();
        else if (draw(2) == 0)
            add_once();
        else
            say(add(READ), "%s", ANY(reads));
    add(HEAL);
}

static void add_pipeline(void)
{
    uint32_t place = draw(list.node_count);
    for (uint32_t left = 2 + draw(6); left > 0; left--) {
        add_command();
        list.steps[list.count - 1].place = place;
        list.steps[list.count - 1].pace = left > 1 ? PIPELINED : AWAITED;
    }
}

static void add_watch(void)
{
    struct step *watch = say(add(READ), "WATCH $v $l $k");
    add_command();
    struct step *multi = add_multi(false);
    multi->place = watch->place;
    multi->role = watch->role = WAITER;
}

static void add_blocking_pop(void)
{
    const char *stem = ANY(stems);
    struct step *pop = add(WRITE);
    const char *pattern = ANY(blocking_pops), *gap = strstr(pattern, "%s");
    say(pop, "%.*s%s%s", (int)(gap - pattern), pattern, stem, gap + 2);
    pop->role = WAITER;
    pop->pace = PARKED;
    say(add(WRITE), draw(2) == 0 ? "RPUSH %sl $m $m" : "LMOVE $l %sl LEFT LEFT", stem);
}

static void add_some(void)
{
    uint32_t drawn = draw(100);
    author.database = draw(6) == 0;
    if (drawn < 3)
        add_trouble(drawn == 0 ? CUT : LAG);
    else if (drawn < 7)
        add_change();
    else if (drawn < 8 && author.has_groups)
        add_drop(true);
    else if (drawn < 15)
        add_pipeline();
    else if (drawn < 19)
        add_watch();
    else if (drawn < 22)
        add_blocking_pop();
    else if (drawn < 24)
        say(add(SCAN), "SCAN 0 COUNT 2|10 MATCH *|a:*");
    else if (drawn < 28)
        add_once();
    else if (drawn < 33 && author.token_count > 0)
        add_retry();
    else if (drawn == 33)
        add(RESTART);
    else if (drawn >= 97)
        say(add(WRITE), "%s", ANY(script_changes))->insists = true;
    else
        add_command();
}

/* Of four seeds, one has only shards, one has only groups, and two have both. */
static void draw_list(uint64_t seed)
{
    author = (typeof(author)){
        .random = world_dice(seed, KEY_OUTSIDE, 1, 0), .has_groups = seed % 4 != 0, .has_shards = seed % 4 != 1};
    list.count = 0;
    list.node_count = 3 + draw(3);
    if (author.has_shards && draw(3) != 0) {
        say(add(OPERATE), "SHARD.SPLIT INTO 2|3|4");
        add(HEAL);
    }
    for (uint32_t left = author.has_groups ? 1 + draw(5) : 0; left > 0; left--)
        add_create();
    for (uint32_t place = 0; place < list.node_count; place++) {
        struct step *step = say(add(SUBSCRIBE), "SUBSCRIBE news a:news __keyevent@0__:incrby __keyevent@0__:sadd");
        step->place = place;
        step->role = SUBSCRIBER;
    }
    say(add(WRITE), "CONFIG SET notify-keyspace-events EA");
    say(add(WRITE), LOAD_LIBRARY);
    while (list.count < STEPS_DRAWN)
        add_some();
    add(HEAL);
    for (author.database = 0; author.database < DATABASES; author.database++) {
        say(add(READ), "KEYS *")->insists = true;
        for (uint32_t i = 0; i < COUNT(stems); i++) {
            char keys[128] = "";
            for (const char *type = TYPES; *type != '\0'; type++)
                APPEND(keys, " %s%c", stems[i], *type);
            say(add(READ), "EVAL_RO " SHOW_KEYS "%zu%s", strlen(TYPES), keys)->insists = true;
        }
    }
}

/* ---- playing them ---- */

static bool begins(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

static const struct directory *newest_directory(const struct world *world)
{
    const struct directory *newest = node_directory(world->processes[0].node);
    for (uint32_t place = 1; place < world->node_count; place++)
        if (node_directory(world->processes[place].node)->version > newest->version)
            newest = node_directory(world->processes[place].node);
    return newest;
}

static const struct directory_group *group_of(const struct directory *directory, uint32_t prefix)
{
    for (const struct directory_group *group = directory->groups; group < directory->groups + directory->count; group++)
        if (span_equal(span_of(group->prefix, group->prefix_size), span_string(prefixes[prefix])))
            return group;
    return NULL;
}

/* The longest prefix of the key that has a group, or -1. */
static int owner_of(const char *key)
{
    int owner = -1;
    for (int i = 0; i < (int)COUNT(prefixes); i++)
        if (cluster.has_group[i] && begins(key, prefixes[i]) && (owner < 0 || begins(prefixes[i], prefixes[owner])))
            owner = i;
    return owner;
}

static void note_drop(const struct step *step, struct outcome *outcome)
{
    APPEND(outcome->deletion, "EVAL " SCRIPT("local n=0 for db=0,1 do redis.call('SELECT',db) "
                                             "n=n+redis.call('DEL',unpack(ARGV)) end return n") "0 none");
    for (uint32_t i = 0; i < COUNT(stems); i++)
        for (const char *type = TYPES; *type != '\0'; type++) {
            char key[16] = "";
            APPEND(key, "%s%c", stems[i], *type);
            if (owner_of(key) == (int)step->prefix)
                APPEND(outcome->deletion, " %s", key);
        }
    APPEND(outcome->deletion, "\r\n");
    cluster.last_drop = (uint32_t)(step - list.steps);
}

static void note_change(const struct world *world, const struct step *step, struct outcome *outcome)
{
    bool is_listed = group_of(newest_directory(world), step->prefix) != NULL, had = cluster.has_group[step->prefix];
    bool has = outcome->doubted ? is_listed : outcome->reply[0] == '+' ? step->kind == CREATE : had;
    seen.created += has && !had;
    seen.nested += has && !had && owner_of(prefixes[step->prefix]) >= 0;
    seen.not_created += step->kind == CREATE && !has && !outcome->refused;
    if (had && !has)
        note_drop(step, outcome);
    cluster.has_group[step->prefix] = has;
}

static void send_text(uint32_t index, uint32_t place, const char *text)
{
    const struct step *step = &list.steps[index];
    struct outcome *outcome = &play->outcomes[index];
    uint32_t number = step->role + (play == &model && step->role == SUBSCRIBER ? place : 0);
    place = play == &model ? 0 : place;
    outcome->line = &sites.list[place].lines[number];
    outcome->is_open = true;
    outcome->again_ns = 0;
    if (line_connects(outcome->line))
        play->databases[place][number] = 0;
    if (play->databases[place][number] != step->database) {
        line_say(outcome->line, "SELECT %u\r\n", play->databases[place][number] = step->database);
        outcome->owed++;
    }
    for (const char *at = text; *at != '\0'; at++)
        outcome->owed += *at == '\n';
    site_bytes_add(&outcome->line->sent, span_string(text));
}

/* Takes the last reply of a step. */
static void hear(struct world *world, uint32_t index, struct span reply)
{
    const struct step *step = &list.steps[index];
    struct outcome *outcome = &play->outcomes[index];
    if (step->kind == SCAN && reply.data[0] == '*') {
        struct span parts = resp_elements(reply), cursor = resp_content(resp_next(&parts)), keys = resp_elements(parts);
        char next[TEXT_SIZE] = "";
        APPEND(outcome->reply, "%.*s", (int)keys.size, (const char *)keys.data);
        APPEND(next, "SCAN %.*s%s", (int)cursor.size, (const char *)cursor.data, step->text + strlen("SCAN 0"));
        outcome->is_open = false;
        if (!span_equal(cursor, span_string("0")))
            send_text(index, step->place, next);
        return;
    }
    snprintf(outcome->reply, REPLY_SIZE, "%.*s", (int)reply.size, (const char *)reply.data);
    bool is_unknown = begins(outcome->reply, "-INDETERMINATE");
    /* EXEC may reply with null although no watched key has changed, as when one has moved. */
    outcome->refused = is_unknown || begins(outcome->reply, "-TRYAGAIN") || begins(outcome->reply, "-CLUSTERDOWN") ||
                       (step->role == WAITER && begins(step->text, "MULTI") && begins(outcome->reply, "*-1"));
    outcome->doubted |= is_unknown;
    bool changes_groups = step->kind == CREATE || step->kind == DROP;
    if (outcome->refused && (step->insists || (changes_groups && outcome->doubted))) {
        outcome->again_ns = world->now_ns + 300 * NS_PER_MS;
        return;
    }
    outcome->is_open = false;
    if (is_unknown && step->kind == WRITE && index < cluster.judged)
        cluster.judged = index;
    if (changes_groups && play == &cluster)
        note_change(world, step, outcome);
}

static void serve(struct world *world, struct line *line)
{
    bool subscribes = line->number >= SUBSCRIBER;
    auto messages = &play->messages[subscribes ? line->site->process->place + line->number - SUBSCRIBER : 0];
    for (size_t size; (size = resp_value_size(span_of(line->received.data, line->received.size))) > 0;) {
        uint32_t index = 0;
        while (index < play->next && (play->outcomes[index].line != line || play->outcomes[index].owed == 0))
            index++;
        struct span reply = span_of(line->received.data, size);
        if (index < play->next && --play->outcomes[index].owed == 0)
            hear(world, index, reply);
        else if (index == play->next && !subscribes)
            world_fail(world, "REPLY", "nobody asked for %.*s", (int)size, (const char *)reply.data);
        if (subscribes && reply.data[0] == '*')
            APPEND(*messages, "%.*s", (int)size, (const char *)reply.data);
        site_bytes_drop(&line->received, size);
    }
    if (subscribes && !line_is_open(line) && (*messages)[0] != '\0') {
        (*messages)[0] = '\0';
        cluster.counts_end = (uint32_t)smaller(cluster.counts_end, cluster.oldest);
    }
}

/* A node that lags hears late from the leader of `default` alone, so it can act on an old directory. */
static void make_trouble(struct world *world, const struct step *step)
{
    uint32_t id = step->place + 1, leader = world_orderer(world);
    if (step->kind == HEAL) {
        world_undo(world, PLAN_CUT, 0);
        world_undo(world, PLAN_SLOW_LINK, 0);
        play->resume_ns = world->now_ns + 2 * NS_PER_S;
    } else if (step->kind == RESTART) {
        world_do(world, &(struct plan_item){.kind = PLAN_CRASH, .duration_ns = NS_PER_S / 10, .node = id});
        play->resume_ns = world->now_ns + 5 * NS_PER_S;
    } else if (step->kind == CUT) {
        cluster.counts_end = (uint32_t)smaller(cluster.counts_end, cluster.next);
        world_do(world,
                 &(struct plan_item){
                     .kind = PLAN_CUT, .duration_ns = TROUBLE_NS, .set = place_set_of(step->place), .amount = 3});
    } else if (leader != 0 && leader != id) {
        world_do(world, &(struct plan_item){.kind = PLAN_SLOW_LINK,
                                            .duration_ns = TROUBLE_NS,
                                            .node = leader,
                                            .other = id,
                                            .amount = 100 * NS_PER_MS});
    }
}

static void begin_in_cluster(struct world *world, uint32_t index)
{
    const struct step *step = &list.steps[index];
    if (step->kind >= LAG) {
        make_trouble(world, step);
        return;
    }
    uint32_t first = 0;
    while (step->token != 0 && list.steps[first].token != step->token)
        first++;
    /* A group's tokens are dropped with it. */
    cluster.outcomes[index].refused = step->token != 0 && first < cluster.last_drop;
    if (cluster.outcomes[index].refused)
        return;
    struct node *node = world->processes[step->place].node;
    const struct directory *newest = newest_directory(world);
    seen.retried += step->token != 0 && first < index;
    seen.on_old_directory += node_directory(node)->version < newest->version;
    seen.while_keys_move += newest->transfer_count > 0;
    for (uint32_t i = 0; i < COUNT(prefixes) && step->kind == WRITE; i++) {
        const struct directory_group *group = group_of(newest, i);
        seen.through_non_member += group != NULL && !node_hosts(node, group->number) &&
                                   strstr(step->text, prefixes[i]) != NULL;
    }
    send_text(index, step->place, step->text);
}

static void begin_in_model(uint32_t index)
{
    const struct step *step = &list.steps[index];
    const struct outcome *real = &cluster.outcomes[index];
    if (real->deletion[0] != '\0')
        send_text(index, 0, real->deletion);
    else if (real->refused && step->role == WAITER && begins(step->text, "MULTI"))
        send_text(index, 0, "UNWATCH\r\n");
    else if (step->kind <= SUBSCRIBE && !real->refused)
        send_text(index, step->place, step->text);
}

/* May the next step begin? */
static bool is_due(struct world *world)
{
    bool is_open = false;
    for (uint32_t index = 0; index < play->next; index++) {
        struct outcome *outcome = &play->outcomes[index];
        const struct step *step = &list.steps[index];
        if (outcome->again_ns != 0 && world->now_ns >= outcome->again_ns) /* only a token is good at any node */
            send_text(index, step->token != 0 ? draw(list.node_count) : step->place, step->text);
        if (outcome->is_open && world->now_ns > play->begun_ns + PATIENCE_NS)
            world_fail(world, "PROGRESS", "step %u has no outcome", index);
        is_open |= outcome->is_open;
    }
    enum pace pace = play->next > 0 && play->next < cluster.judged ? list.steps[play->next - 1].pace : AWAITED;
    const struct step *next = &list.steps[play->next];
    if (pace == PIPELINED && play == &cluster && next->kind <= READ && next->role == CLIENT &&
        next->place == next[-1].place)
        return true;
    return world->now_ns >= play->resume_ns &&
           (!is_open || (pace == PARKED && world->now_ns > play->begun_ns + NS_PER_S));
}

static void attend(struct world *world)
{
    while (is_due(world)) {
        if (play->next >= cluster.judged) {
            if (world->now_ns > play->begun_ns + NS_PER_S) /* the last messages have arrived */
                world_stop(world);
            return;
        }
        play->begun_ns = world->now_ns;
        if (play->next > 0 && list.steps[play->next - 1].pace == AWAITED)
            play->oldest = play->next;
        play == &cluster ? begin_in_cluster(world, play->next++) : begin_in_model(play->next++);
    }
}

static struct world_result run(struct play *which, uint64_t seed)
{
    struct world_options options = sites_calm();
    play = memset(which, 0, sizeof *which);
    play->resume_ns = 2 * NS_PER_S;
    play->judged = play->counts_end = list.count;
    author.random = world_dice(seed, KEY_OUTSIDE, 2, 0);
    options.seed = seed;
    options.time_ns = 3600 * NS_PER_S;
    options.polls_seldom = true;
    options.checkpoint_log_bytes = seed % 3 == 0 ? 4096 : 0;
    options.service = &kv_groups_service;
    options.node_count = play == &model ? 1 : list.node_count;
    options.groups_max = play == &model ? 1 : 24;
    return sites_run(options, (struct sites_plot){.serve = serve,
                                                  .attend = attend,
                                                  .whole = true,
                                                  .brisk = true,
                                                  .is_alone = true,
                                                  .more_lines = play == &model ? SITES_MAX - 1 : 0});
}

/* ---- judging ---- */

/* Is equal for texts that have the same lines in any order. */
static uint64_t sum_of_lines(const char *text)
{
    uint64_t sum = 0, line = 0;
    for (; *text != '\0'; text++) {
        line = hash_mix(line, (uint8_t)*text);
        if (*text == '\n') {
            sum += line;
            line = 0;
        }
    }
    return sum;
}

static bool agrees(const struct step *step, const char *real, const char *expected)
{
    if ((uint32_t)(step - list.steps) >= cluster.counts_end && strstr(step->text, "PUBLISH") != NULL)
        return real[0] == expected[0];
    for (uint32_t i = 0; i < COUNT(unordered); i++)
        if (strstr(step->text, unordered[i]) != NULL)
            return sum_of_lines(real) == sum_of_lines(expected);
    return strcmp(real, expected) == 0;
}

static struct world_result violation(const char *property, const char *what, uint32_t number)
{
    struct world_result result = {.violated = true};
    APPEND(result.property, "%s", property);
    APPEND(result.sentence, "%s %u differs from the model", what, number);
    return result;
}

/* After a wrong reply the list ends with the steps that were under way. */
static struct world_result judge(uint64_t seed)
{
    struct world_result result = run(&cluster, seed);
    if (result.violated)
        cluster.judged = list.count = cluster.next;
    if (result.violated || (result = run(&model, seed)).violated)
        return result;
    for (uint32_t i = 0; i < cluster.judged; i++) {
        const struct step *step = &list.steps[i];
        const struct outcome *real = &cluster.outcomes[i];
        seen.refused += real->refused;
        seen.dropped_with_keys += step->kind == DROP && real->deletion[0] != '\0' && model.outcomes[i].reply[1] != '0';
        if (step->kind >= SUBSCRIBE || real->refused)
            continue;
        seen.compared++;
        seen.watched += step->role == WAITER && begins(step->text, "MULTI");
        seen.woken += step->pace == PARKED && real->reply[0] != '-' && real->reply[1] != '-';
        if (!agrees(step, real->reply, model.outcomes[i].reply)) {
            uint32_t end = i + 1;
            while (end < list.count && list.steps[end - 1].pace != AWAITED)
                end++;
            list.count = end;
            return violation("REPLY", "the reply to step", i);
        }
    }
    seen.cut_short += cluster.judged < list.count;
    for (uint32_t place = 0; place < list.node_count && cluster.judged == list.count; place++) {
        seen.messages += strstr(cluster.messages[place], "message") != NULL;
        if (cluster.messages[place][0] != '\0' &&
            sum_of_lines(cluster.messages[place]) != sum_of_lines(model.messages[place]))
            return violation("MESSAGES", "the subscriber at node", place + 1);
    }
    return result;
}

/* Takes out ever smaller runs of steps, as long as the same property breaks. */
static void shrink(uint64_t seed, const char *property)
{
    static struct list failing;
    failing = list;
    for (uint32_t size = list.count / 2; size > 0; size /= 2)
        for (uint32_t end = failing.count; end >= size; end = end - size < failing.count ? end - size : failing.count) {
            list = failing;
            memmove(&list.steps[end - size], &list.steps[end], (list.count - end) * sizeof list.steps[0]);
            list.count -= size;
            struct world_result tried = judge(seed);
            if (tried.violated && strcmp(tried.property, property) == 0)
                failing = list;
        }
    list = failing;
    (void)judge(seed);
}

static void print_line(const char *label, const char *text)
{
    fprintf(stderr, "%s", label);
    for (; *text != '\0'; text++)
        fputc(*text == '\r' ? ' ' : *text == '\n' ? '/' : *text, stderr);
    fputc('\n', stderr);
}

static void print_list(const char *property)
{
    static const char *const troubles[HEAL + 1] = {
        [LAG] = "(lags)", [CUT] = "(is cut off)", [RESTART] = "(restarts)", [HEAL] = "(all heals)"};
    for (uint32_t i = 0; i < list.count; i++) {
        const struct step *step = &list.steps[i];
        const struct outcome *real = &cluster.outcomes[i];
        fprintf(stderr, "%3u node %u of %u, db %u%s: ", i, step->place + 1, list.node_count, step->database,
                step->pace == PIPELINED ? ", pipelined" : "");
        print_line("", step->kind >= LAG ? troubles[step->kind] : step->text);
        if (step->kind < LAG)
            print_line(real->doubted ? "      after -INDETERMINATE: " : "      ", real->reply);
        if (step->kind < SUBSCRIBE && !real->refused && strcmp(property, "REPLY") == 0 &&
            !agrees(step, real->reply, model.outcomes[i].reply))
            print_line("      MODEL: ", model.outcomes[i].reply);
    }
    for (uint32_t place = 0; strcmp(property, "MESSAGES") == 0 && place < list.node_count; place++) {
        print_line("heard: ", cluster.messages[place]);
        print_line("MODEL: ", model.messages[place]);
    }
}

static void tell_seed(const char *what, void *seed)
{
    print_error("%s; seed %llu, step %u\n", what, *(unsigned long long *)seed, play->next - 1);
}

static void a_cluster_replies_as_one_redis(void **state)
{
    (void)state;
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++) {
        panic_hook_set(tell_seed, &seed);
        draw_list(seed);
        struct world_result result = judge(seed);
        if (result.violated) {
            shrink(seed, result.property);
            print_list(result.property);
        }
        sites_expect_sound("world_one_redis_test", seed, result);
    }
    bool has_seen_all = seen.cut_short * 4 <= last_seed - first_seed && seen.refused * 10 < seen.compared;
#define SIGHT_TELL(name) print_message("%s %u, ", #name, seen.name), has_seen_all &= seen.name > 0;
    SIGHTS(SIGHT_TELL)
    print_message("%u runs cut short\n", seen.cut_short);
    assert_true(has_seen_all || last_seed - first_seed < 7);
}

int main(int argc, char **argv)
{
    last_seed = 8;
    sites_take_seeds(argc, argv);
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_cluster_replies_as_one_redis)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
