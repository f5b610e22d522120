/* Clients, connector and judge of a desk's runs (world_desk.h). */
#include "lab/world/workload/workload.h"
#include "lab/world/world_desk.h"

#include "base/array.h"
#include "base/number.h"
#include "base/panic.h"
#include "base/time.h"
#include "lessons/desk/desk.h"

enum role { WORKS, TAKES, LISTENS, ROLES };
enum { LEAVES_ONE_IN = 8, OUTSIDE_LOSES_ONE_IN = 10, OUTSIDE_MS_MAX = 20 };
#define NOTE_LISTEN UINT64_MAX /* other notes are names of takers, or 0 */

struct world_desk {
    uint64_t *takers; /* by permit, less one: the name that got it */
    uint32_t taker_count, taker_capacity;
    uint64_t counter;                  /* outside; each call raises it */
    uint64_t witnesses;                /* bits: who has brought the next call */
    uint64_t answers[WORLD_NODES_MAX]; /* ordinals of draws */
};

void desk_begin(struct world *world)
{
    world->desk = heap_alloc_zero(world->heap, sizeof *world->desk);
    invariant(world->desk != NULL, "the world's region has room for what lives as long as the run");
}

/* ---- clients ---- */

static bool desk_ask(struct world *world, struct client *client, uint32_t node)
{
    static const char *const work[] = {"GIVE", "RING", "RING", "CALL 1 calls", "CALL OUTSIDE calls", "VIEW"};
    enum role role = (enum role)(client->number % ROLES);
    char text[64];
    if (role == LISTENS && client->wire != NULL && client->wire->listens && !client->wire->server_gone)
        return false;
    if (role == TAKES)
        snprintf(text, sizeof text, "GROUP.ASK default TAKE %d%02u%06llu", 1 + world->healed, client->number,
                 (unsigned long long)++client->value_number);
    else
        snprintf(text, sizeof text, "GROUP.ASK default %s",
                 role == LISTENS ? "LISTEN" : work[random_below(&client->random, sizeof work / sizeof *work)]);
    world_do(world, &(struct plan_item){.kind = PLAN_REQUEST,
                                        .at_ns = world->now_ns,
                                        .client = client->number,
                                        .node = node,
                                        .text = span_string(text)});
    return true;
}

bool desk_is_patient(struct world *world, struct client *client)
{
    if (world->now_ns >= world->quiet_at_ns)
        return true; /* the desk might not hear of its leaving before the end */
    return client->number % ROLES == TAKES && client->wire != NULL && !client->wire->server_gone &&
           !random_chance(&client->random, 1, LEAVES_ONE_IN);
}

bool desk_asks_progress(const struct client *client)
{
    return client->number % ROLES == WORKS;
}

uint64_t desk_note(const struct words *words)
{
    int64_t name;
    if (words->count == 4 && word_is(words->list[2], "TAKE") && number_parse_i64(words->list[3], &name))
        return (uint64_t)name;
    return words->count == 3 && word_is(words->list[2], "LISTEN") ? NOTE_LISTEN : 0;
}

static bool is_misled(const struct world *world, const struct client *client)
{
    return !process_is_believed(&world->processes[client->wire->place]);
}

void desk_answered(struct world *world, struct client *client, uint64_t note, uint64_t number)
{
    const struct world_desk *seen = world->desk;
    client->wrote_after_heal |= world->healed;
    if (note == NOTE_LISTEN) {
        client->wire->listens = true;
        client->wire->rung = number;
    } else if (note != 0 && !is_misled(world, client) &&
               (number - 1 >= seen->taker_count || seen->takers[number - 1] != note)) {
        world_fail(world, "TICKET", "client %u was told of permit %llu, which is not its", client->number,
                   (unsigned long long)number);
    }
}

void desk_rang(struct world *world, struct client *client, uint64_t number)
{
    struct wire *wire = client->wire;
    if (!is_misled(world, client) && (!wire->listens || number != wire->rung + 1))
        world_fail(world, "PUSH", "client %u heard ring %llu after ring %llu", client->number,
                   (unsigned long long)number, (unsigned long long)wire->rung);
    wire->rung = number;
}

/* ---- outside ---- */

/* It is lost now and then, and with its process. */
static void answer_from_outside(struct world *world, uint32_t place, uint64_t number)
{
    struct random dice = world_dice(world->options.seed, KEY_OUTSIDE, place, ++world->desk->answers[place]);
    if (world->healed || world->options.calm || !random_chance(&dice, 1, OUTSIDE_LOSES_ONE_IN))
        schedule_push(&world->schedule, world->now_ns + random_between(&dice, 1, OUTSIDE_MS_MAX * NS_PER_MS),
                      WORLD_OUTSIDE, place, (void *)(uintptr_t)number);
}

void desk_call_outside(void *context, const struct connector_call *call, struct span bytes)
{
    struct process *process = context;
    struct world *world = process->world;
    struct world_desk *outside = world->desk;
    (void)bytes; /* a desk asks for one thing only */
    if (call->number == outside->counter)
        answer_from_outside(world, process->place, call->number);
    if (call->number > outside->counter + 1 && process_is_believed(process))
        world_fail(world, "CALL", "call %llu reached the connector before the one before it",
                   (unsigned long long)call->number);
    if (call->number != outside->counter + 1)
        return;
    outside->witnesses |= UINT64_C(1) << process->place;
    if ((uint32_t)__builtin_popcountll(outside->witnesses) < call->witnesses)
        return;
    outside->counter++;
    for (uint32_t place = 0; outside->witnesses != 0; place++, outside->witnesses >>= 1)
        if ((outside->witnesses & 1) != 0)
            answer_from_outside(world, place, call->number);
}

void desk_answer_arrives(struct process *process, uint64_t number)
{
    char text[32];
    if (!process->up)
        return;
    bool lies = process->turned && (process->attack != NULL || process->adversary != NULL);
    snprintf(text, sizeof text, ":%llu\r\n", (unsigned long long)number + lies);
    node_connector_answer(process->node, &(struct connector_call){.group = WORLD_GROUP, .number = number},
                          span_string(text));
    process_wake(process, process->world->now_ns);
}

/* ---- judging ---- */

/* What is asked at a node that lies, that node may ask as often as it likes. */
static bool somebody_lies(const struct world *world)
{
    for (uint32_t i = 0; i < world->member_count; i++)
        if (world->processes[i].turned)
            return true;
    return false;
}

void desk_applied(struct process *process)
{
    struct world *world = process->world;
    struct world_desk *seen = world->desk;
    const uint64_t *counts = ((const struct desk *)node_service(process->node, WORLD_GROUP))->counts;
    if (counts[DESK_LAST_VALUE] != counts[DESK_LAST_CALL])
        world_fail(world, "CALL", "call %llu was answered with %llu", (unsigned long long)counts[DESK_LAST_CALL],
                   (unsigned long long)counts[DESK_LAST_VALUE]);
    if (counts[DESK_TAKEN] <= seen->taker_count)
        return;
    uint64_t name = counts[DESK_LAST_TAKER];
    for (uint32_t i = 0; i < seen->taker_count && name != 0; i++)
        if (seen->takers[i] == name && !somebody_lies(world))
            world_fail(world, "TICKET", "one request got the permits %u and %u", i + 1, seen->taker_count + 1);
    invariant(array_append(world->heap, &seen->takers, &seen->taker_count, &seen->taker_capacity, name),
              "the world's region has room for its history");
}

/* Each kind of entry: how many the desk has of a node, and how many there are in truth. */
static void compare_node(struct world *world, const struct desk *desk, const struct process *process)
{
    static const struct {
        const char *tag, *what;
    } kinds[] = {{"TICKET", "requests that wait"}, {"PUSH", "listeners"}, {"VIEW", "present starts"}};
    uint32_t known[DESK_MEMBER + 1] = {0}, there[DESK_MEMBER + 1] = {[DESK_MEMBER] = process->up};
    for (uint32_t i = 0; i < desk->entry_count; i++) {
        const struct desk_entry *entry = &desk->entries[i];
        bool former = entry->kind == DESK_MEMBER && process->up && entry->name != node_incarnation(process->node);
        known[entry->kind] += entry->ticket.asker.node == process->id && !former;
    }
    for (const struct client *client = world->clients; client < world->clients + world->client_count; client++) {
        const struct wire *wire = client->wire;
        if (wire == NULL || wire->place != process->place || wire->server_gone)
            continue;
        there[DESK_WAITER] += client->waiting.first < client->waiting.count;
        there[DESK_LISTENER] += wire->listens;
        if (wire->listens && wire->rung != desk->counts[DESK_RUNG])
            world_fail(world, "PUSH", "client %u listens, and has heard %llu of %llu rings", client->number,
                       (unsigned long long)wire->rung, (unsigned long long)desk->counts[DESK_RUNG]);
    }
    for (uint32_t kind = 0; kind <= DESK_MEMBER; kind++)
        if (known[kind] != there[kind])
            world_fail(world, kinds[kind].tag, "node %u has %u %s, and the desk knows of %u", process->id, there[kind],
                       kinds[kind].what, known[kind]);
}

void desk_end(struct process *process)
{
    struct world *world = process->world;
    const struct desk *desk = node_service(process->node, WORLD_GROUP);
    if (desk->counts[DESK_ANSWERED] != desk->counts[DESK_CALLED])
        world_fail(world, "CALL", "%llu of %llu calls are answered, long after everything healed",
                   (unsigned long long)desk->counts[DESK_ANSWERED], (unsigned long long)desk->counts[DESK_CALLED]);
    for (uint32_t i = 0; i < world->member_count; i++)
        if (!world->processes[i].turned && !acts_full_for_good(world, i))
            compare_node(world, desk, &world->processes[i]);
}

const struct workload desk_workload = {.service = "desk", .speaks_resp = true, .ask = desk_ask};
