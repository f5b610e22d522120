/* The machines are small, and one service fills their memory: Redis' keys, the name service or the broker. Once all has
 * healed, each of the others must take more writes than the filler can have left room for. Then the filler's data is
 * deleted. A name service that is not the filler also builds up a history, which has to give way.
 *
 * The checkers of the features `etcd` and `mqtt` know every write, so in their runs they alone use those services.
 *
 *     RESERVE  a service takes writes up to its reserve while another has filled the memory, and keeps what it has taken */
#include "access/broker_link.h"
#include "access/service_group.h"
#include "base/panic.h"
#include "lab/world/world_greed.h"
#include "lab/mix/feature.h"
#include "lab/mix/mix_retain.h"
#include "node/node_maxmemory.h"
#include "service/names/names_request.h"

enum { FILLER_BYTES = 48 << 10, OTHER_BYTES = 12 << 10, ITEMS_EARLY = 2, ITEMS_IN_ALL = 8 };
enum { THINK_MS = 60, THINK_WHEN_FULL_MS = 500, NAME_SIZE = 24 };
enum { FILLER_TOPICS = 128 };     /* more than the memory holds */
enum { KEYS_RESERVE_PARTS = 16 }; /* of a node's memory */
enum { REPLICA_FACTOR = 4 };      /* a replica holds the shards of all nodes */

enum user { KEYS, NAMES, BROKER, USERS };
static const char *const user_names[USERS] = {"Redis", "the name service", "the broker"};

static struct {
    enum user filler;
    bool is_used[USERS];
    uint32_t items[USERS]; /* that it has taken; they are numbered from 0 */
    enum { FILLS, IS_FULL, EMPTIES, IS_EMPTY } phase;
    uint32_t filled; /* the items of all at the last moment */
    uint32_t puts;   /* of a service that is the filler; each has another key, since few may get through */
    bool was_full;
    struct line *line; /* that waits for a reply, or NULL */
    bool counts;       /* that reply is the number of the keys */
    bool keys_counted;
    bool keys_have_reserve; /* the other clients' keys have left too little of it for all items */
    uint64_t ties;
} run;

static const uint8_t zeros[FILLER_BYTES];

static void configure(struct mix *mix)
{
    memset(&run, 0, sizeof run);
    mix->options.greedy = true;
    run.is_used[KEYS] = true;
    if ((run.is_used[NAMES] = !mix_has(mix, FEATURE_etcd)))
        mix_open_front(mix, "etcd");
    if ((run.is_used[BROKER] = !mix_has(mix, FEATURE_mqtt)))
        mix_open_front(mix, "mqtt");
    run.filler = mix_setting(mix, FEATURE_reserves, USERS);
    /* The keys of these two features would pass their reserve. */
    if (!run.is_used[run.filler] || mix_has(mix, FEATURE_memory) || mix_has(mix, FEATURE_large))
        run.filler = KEYS;
}

static void start(struct mix *mix)
{
    struct world *world = mix->world;
    clients.may_lack_memory = true;
    for (uint32_t place = 0; place < world->node_count && !mix_has(mix, FEATURE_memory); place++) {
        world->processes[place].spec.tuning.work_factor = 0;
        world->processes[place].options.memory_bytes *= place >= world->node_count - mix->replicas ? REPLICA_FACTOR : 1;
    }
}

static size_t bytes_of(enum user user)
{
    return user == run.filler ? FILLER_BYTES : OTHER_BYTES;
}

static bool is_to_write(const struct world *world, enum user user)
{
    if (user == run.filler)
        return run.phase == FILLS || (run.phase == IS_FULL && draw(THINK_WHEN_FULL_MS) < THINK_MS);
    return run.items[user] < (world->healed && run.phase == IS_FULL ? ITEMS_IN_ALL : ITEMS_EARLY);
}

static bool is_to_delete(enum user user)
{
    return user == run.filler && run.phase == EMPTIES;
}

static void note_refusal(const struct world *world, enum user user)
{
    run.was_full |= user == run.filler;
    if (user == run.filler && run.phase == FILLS && world->healed)
        run.phase = IS_FULL;
}

/* ---- Redis' keys ---- */

static bool have_used_reserve(const struct process *process)
{
    uint64_t bytes = node_data_bytes(process->node) - node_maxmemory(process->node).uncounted;
    return bytes + OTHER_BYTES > process->options.memory_bytes / KEYS_RESERVE_PARTS;
}

static void hear_keys(struct world *world, const char *reply)
{
    if (says(span_string(reply), "-OOM command not allowed")) {
        note_refusal(world, KEYS);
        run.keys_have_reserve |= run.phase == IS_FULL && have_used_reserve(run.line->site->process);
    } else if (reply[0] != ':') {
        return;
    } else if (run.counts) {
        run.keys_counted = true;
        if (number_in(span_string(reply)) < run.items[KEYS])
            world_fail(world, "RESERVE", "Redis has lost some of its %u keys", run.items[KEYS]);
    } else if (is_to_delete(KEYS)) {
        run.phase = run.items[KEYS]-- == 0 ? IS_EMPTY : EMPTIES;
    } else {
        run.items[KEYS]++;
    }
}

static void talk(struct mix *mix, struct line *line, uint32_t which)
{
    char reply[SITE_ANSWER_SIZE];
    (void)which;
    if (run.line == line && line_hear(line, reply)) {
        hear_keys(mix->world, reply);
        run.line = NULL;
    }
    if (run.line != NULL || !mix_is_due(MIX_MOMENT_MS * mix->world->node_count))
        return;
    run.counts = run.filler != KEYS && run.phase >= EMPTIES && !run.keys_counted;
    if (!(run.counts || is_to_delete(KEYS) || is_to_write(mix->world, KEYS)) ||
        !(line_connects(line) || line_is_open(line)))
        return;
    run.line = line;
    if (run.counts)
        line_say(line, "EXISTS kept0 kept1 kept2 kept3 kept4 kept5 kept6 kept7\n");
    else if (is_to_delete(KEYS))
        line_say(line, "DEL kept%u\n", run.items[KEYS]);
    else
        line_say(line, "SETRANGE kept%u %zu x\n", run.items[KEYS], bytes_of(KEYS));
}

/* ---- the other two, whose members are asked directly ---- */

static void write_names(struct world *world, struct node *node, uint32_t group)
{
    bool deletes = is_to_delete(NAMES), adds = is_to_write(world, NAMES);
    bool rewrites = run.filler != NAMES && run.phase == FILLS;
    if (!(deletes || adds || rewrites) || !node_request_room(node, group, false))
        return;
    char key[NAME_SIZE];
    snprintf(key, sizeof key, "kept/%u", run.filler == NAMES ? run.puts++ : adds ? run.items[NAMES] : 0);
    const struct names_put put = {.key = span_string(key), .value = span_of(zeros, bytes_of(NAMES))};
    const struct names_delete all = {.key = span_string("kept/"), .end = span_string("kept0")};
    struct buffer *out = node_request_begin(node, group, false);
    bool composed = deletes ? names_compose_delete(out, &all) : names_compose_put(out, &put);
    invariant(composed, "a node has room for a command");
    node_request_commit(node, group, false, MIX_UNHEARD);
}

static void write_broker(struct world *world, struct node *node, uint32_t group)
{
    bool deletes = is_to_delete(BROKER);
    if (!deletes && !is_to_write(world, BROKER))
        return;
    uint32_t topic = run.filler == BROKER ? run.puts++ % FILLER_TOPICS : run.items[BROKER];
    mix_retain(node, group, world->heap,
               &(struct retaining){.tie = MIX_UNHEARD | ++run.ties,
                                   .prefix = "kept/",
                                   .first = deletes ? 0 : topic,
                                   .last = deletes ? FILLER_TOPICS - 1 : topic,
                                   .payload = span_of(zeros, deletes ? 0 : bytes_of(BROKER))});
}

static uint32_t group_at(const struct process *process, enum user user)
{
    const struct directory_group *listed = directory_find(node_directory(process->node),
                                                          span_string(user == NAMES ? NAMES_GROUP : BROKER_GROUP));
    return listed != NULL ? listed->number : 0;
}

static uint32_t items_in(const struct node_shares *shares, enum user user)
{
    return (uint32_t)shares->contents.kinds[user == NAMES ? 0 : 2].count;
}

static struct process *draw_host(struct world *world, enum user user, uint32_t *group)
{
    const struct process *any = &world->processes[draw(world->node_count)];
    *group = any->up ? group_at(any, user) : 0;
    return *group != 0 ? draw_member(world, *group) : NULL;
}

/* Distant nodes commit about one large item in a round trip. More would only wait, and so would the commands with which
 * the nodes grant the group more memory. */
static bool is_swamped(const struct world *world, const struct node *node, uint32_t group)
{
    struct node_group_status status;
    return world->healed && node_group_status(node, group, &status) && status.pending_updates > 0;
}

/* A full service refuses a write only if that comes within a second after the nodes have denied it more memory. Any
 * later one makes it ask again. When all distant nodes write at once, the pauses between their bursts can be longer
 * than that second. So at the limit only the leader writes. */
static bool leaves_it_to_leader(const struct process *process, uint32_t group, const struct node_shares *shares)
{
    struct node_group_status status;
    return process->world->healed && run.phase == FILLS &&
           shares->resident_bytes + FILLER_BYTES > shares->limit_bytes &&
           node_group_status(process->node, group, &status) && status.member.orderer != process->id;
}

static void use(struct world *world, enum user user)
{
    uint32_t group;
    struct process *process = draw_host(world, user, &group);
    const struct node_shares shares = process != NULL ? node_shares(process->node, group) : (struct node_shares){0};
    if (shares.group_bytes == 0)
        return;
    uint32_t items = items_in(&shares, user);
    if (is_to_delete(user) && items == 0)
        run.phase = IS_EMPTY;
    run.items[user] = items > run.items[user] ? items : run.items[user];
    if (shares.refuses)
        note_refusal(world, user);
    if (!is_swamped(world, process->node, group) &&
        !(user == run.filler && leaves_it_to_leader(process, group, &shares)))
        (user == NAMES ? write_names : write_broker)(world, process->node, group);
}

/* ---- the run ---- */

static enum user first_starved(void)
{
    enum user user = run.keys_have_reserve ? NAMES : KEYS;
    while (user < USERS && (user == run.filler || !run.is_used[user] || run.items[user] >= ITEMS_IN_ALL))
        user++;
    return user;
}

static void act(struct mix *mix)
{
    if (run.line != NULL && (!line_is_open(run.line) || run.line->site->process->removed))
        run.line = NULL;
    for (enum user user = NAMES; user < USERS; user++)
        if (run.is_used[user] && mix_is_due(THINK_MS))
            use(mix->world, user);
    if (run.phase == IS_FULL && first_starved() == USERS && run.line == NULL)
        run.phase = EMPTIES;
    /* Distant nodes can take a minute to fill up, and the other services write only then. While the data is deleted,
     * the other features may wait for it. */
    uint32_t items = run.items[KEYS] + run.items[NAMES] + run.items[BROKER];
    if (run.phase == EMPTIES || items > run.filled)
        mix->backlog_ns = mix->world->now_ns;
    run.filled = items;
}

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return run.was_full;
}

static bool has_settled(struct mix *mix)
{
    (void)mix;
    if (run.phase == FILLS)
        return UNSETTLED("PROGRESS %s does not become full", user_names[run.filler]);
    if (run.phase == IS_FULL && first_starved() < USERS)
        return UNSETTLED("RESERVE %s takes no writes while %s has filled the memory", user_names[first_starved()],
                         user_names[run.filler]);
    return (run.phase == IS_EMPTY && (run.filler == KEYS || run.keys_counted)) ||
           UNSETTLED("PROGRESS the data of %s is not deleted", user_names[run.filler]);
}

/* The members of each group are equal by now. */
static void judge(struct mix *mix)
{
    for (enum user user = NAMES; user < USERS; user++) {
        uint32_t group;
        struct process *process = user != run.filler && run.is_used[user] ? draw_host(mix->world, user, &group) : NULL;
        if (process == NULL)
            continue;
        const struct node_shares shares = node_shares(process->node, group);
        if (items_in(&shares, user) != ITEMS_IN_ALL)
            world_fail(mix->world, "RESERVE", "%s has %u of its %d items", user_names[user], items_in(&shares, user),
                       ITEMS_IN_ALL);
    }
}

const struct feature reserves_feature = {.name = "reserves",
                                         .evidence = "one service was refused for lack of memory",
                                         .percent = 6,
                                         .configure = configure,
                                         .start = start,
                                         .line_count = 1,
                                         .talk = talk,
                                         .act = act,
                                         .has_occurred = has_occurred,
                                         .has_settled = has_settled,
                                         .judge = judge};
