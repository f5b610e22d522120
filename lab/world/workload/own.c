/* Clients of a protocol that is loaded from a file (lab/own/own.h) make any of the requests that it declares.
 *
 * In one run of eight they ask steadily. Many protocols decide only once, though, so the first request would settle
 * everything before any fault, and later ones would make up for a message that was never sent again. So each other run
 * has one *burst* instead: a few requests at about the same time, with faults aimed at what follows them. A burst
 * consists of items of a plan, and so shrinks like any run. After half of the bursts nobody asks any more.
 *
 * Faults hide each other: a message that is lost cannot come late. So two of the three kinds of burst have few. */
#include "base/time.h"
#include "contract/text.h"
#include "lab/world/workload/own.h"
#include "lab/world/workload/workload.h"

enum { VALUES = 5, KEYS = 3, BURST_REQUESTS_MAX = 12 };
enum style { STEADY, BURST_THEN_STEADY, BURST_ALONE };

struct burst {
    struct world *world;
    struct random *random;
    int64_t scale_ns;     /* of the gaps between requests, of delays and of outages */
    uint32_t first_place; /* that is asked */
    uint32_t count;       /* of requests */
    int64_t asked_ns[BURST_REQUESTS_MAX];
};

static uint64_t count_commands(const struct world *world)
{
    uint64_t count = 0;
    while (world->options.service->commands[count].name != NULL)
        count++;
    return count;
}

/* `value` is the first argument, if that is a number. A string is new, since it has the client and its count. */
static void write_request(const struct world *world, struct client *client, struct random *random, uint64_t kind,
                          uint64_t value, char line[WORKLOAD_TEXT_SIZE])
{
    const struct own_commands *commands = (const void *)world->options.service->commands;
    struct text text = text_begin(line, WORKLOAD_TEXT_SIZE);
    text_add(&text, commands->list[kind].name);
    for (const char *first = commands->forms[kind], *form = first; *form != '\0'; form++) {
        text_add(&text, *form == OWN_FORM_STRING ? " v" : " ");
        if (*form == OWN_FORM_NUMBER)
            text_add_u64(&text, form == first ? value : 1 + random_below(random, VALUES));
        else if (*form == OWN_FORM_KEY)
            text_add_bytes(&text, &(char){(char)('a' + random_below(random, KEYS))}, 1);
        else
            text_add_u64(&text, client->value_number++ * world->client_count + client->number + 1);
    }
}

/* ---- a burst ---- */

static uint32_t below(struct burst *burst, uint64_t bound)
{
    return (uint32_t)random_below(burst->random, bound);
}

static bool allows(const struct burst *burst, uint32_t faults)
{
    return (burst->world->options.faults & faults) != 0;
}

static uint32_t any_node(struct burst *burst)
{
    return 1 + below(burst, burst->world->node_count);
}

/* The requests go to one node after the other, with different values. If there are several kinds, each tends to go to
 * node 1 first, since that node often has a role of its own. */
static void ask_together(struct burst *burst, uint32_t count, int64_t within_ns)
{
    struct world *world = burst->world;
    uint64_t kinds = count_commands(world), first_kind = below(burst, kinds), first_value = below(burst, VALUES);
    burst->count = count;
    for (uint32_t i = 0; i < count; i++) {
        char text[WORKLOAD_TEXT_SIZE];
        uint64_t kind = i < kinds ? (first_kind + i) % kinds : below(burst, kinds);
        write_request(world, &world->clients[i % world->client_count], burst->random, kind,
                      1 + (first_value + i) % VALUES, text);
        burst->asked_ns[i] = world->now_ns + 10 * NS_PER_MS + random_between(burst->random, 0, within_ns);
        struct plan_item item = {.kind = PLAN_REQUEST, .at_ns = burst->asked_ns[i], .client = i % world->client_count};
        bool to_first = i < kinds && kinds > 1 && below(burst, 4) != 0;
        item.node = to_first ? 1 : 1 + (burst->first_place + i) % world->node_count;
        item.text = span_string(text);
        world_do(world, &item);
    }
}

static int64_t after_a_request(struct burst *burst, int64_t within_ns)
{
    int64_t asked_ns = burst->asked_ns[below(burst, burst->count)];
    return asked_ns + random_between(burst->random, 0, within_ns);
}

static int64_t draw_moment(struct burst *burst)
{
    struct world *world = burst->world;
    return after_a_request(burst, faults_log(world, world->network.manner.latency_ns, 4 * burst->scale_ns));
}

static uint32_t draw_rate(struct burst *burst, uint32_t ppm_max)
{
    return below(burst, 3) != 0 ? below(burst, ppm_max) : 0;
}

/* It lasts until the generator of faults changes the rates. */
static void disturb_messages(struct burst *burst, uint32_t loss_ppm, uint32_t duplicate_ppm, uint32_t late_ppm)
{
    struct network_manner *manner = &burst->world->network.manner;
    manner->loss_ppm = allows(burst, WORLD_LOSS) ? loss_ppm : 0;
    manner->duplicate_ppm = allows(burst, WORLD_DUPLICATE) ? duplicate_ppm : 0;
    manner->delay_ppm = allows(burst, WORLD_DELAY) ? late_ppm : 0;
    manner->reorder_ppm = allows(burst, WORLD_REORDER) && !allows(burst, WORLD_DELAY) ? late_ppm : 0;
    manner->delay_ns_max = 2 * burst->scale_ns;
}

/* With --k, only the generator of faults may strike nodes, since it counts who is faulty. */
static bool may_strike(const struct burst *burst, uint32_t faults)
{
    return burst->world->options.k == 0 && allows(burst, faults);
}

static void crash(struct burst *burst, uint32_t node, int64_t duration_ns)
{
    struct plan_item item = {.kind = PLAN_CRASH, .node = node, .duration_ns = duration_ns};
    item.at_ns = draw_moment(burst);
    item.amount = below(burst, 3);
    item.draw = faults_crash_draw(burst->world);
    world_do(burst->world, &item);
}

/* Half the time 0, and otherwise fewer than so many for each node. */
static uint32_t none_or_some(struct burst *burst, uint64_t for_each)
{
    uint32_t some = below(burst, 2);
    return some * below(burst, for_each * burst->world->node_count);
}

static void crash_some(struct burst *burst)
{
    for (uint32_t left = none_or_some(burst, 4); left > 0; left--) {
        uint32_t node = any_node(burst);
        crash(burst, node, faults_log(burst->world, NS_PER_MS / 2, NS_PER_MS + burst->scale_ns / 4));
    }
}

static void cut_some(struct burst *burst)
{
    for (uint32_t left = none_or_some(burst, 2); left > 0; left--) {
        struct plan_item item = {.kind = PLAN_CUT_LINK, .node = any_node(burst)};
        item.other = any_node(burst);
        item.at_ns = below(burst, 2) == 0 ? burst->world->now_ns : draw_moment(burst);
        item.duration_ns = faults_log(burst->world, burst->scale_ns, 8 * NS_PER_S);
        if (item.other != item.node)
            world_do(burst->world, &item);
    }
}

/* Those that are to die when the world heals do so now, while it matters. */
static void kill_early(struct burst *burst)
{
    for (uint32_t place = 0; place < burst->world->node_count; place++)
        if ((burst->world->acts.dead & place_set_of(place)) != 0)
            crash(burst, place + 1, PLAN_FOREVER);
}

/* Two nodes are asked, and the next one restarts again and again while their messages are on the way. This finds what a
 * node should have stored. */
static void burst_of_restarts(struct burst *burst)
{
    struct world *world = burst->world;
    burst->scale_ns = faults_log(world, 10 * NS_PER_MS, 150 * NS_PER_MS);
    ask_together(burst, 2, burst->scale_ns);
    disturb_messages(burst, 0, 0, 600000);
    for (int left = 3; left > 0; left--) {
        struct plan_item item = {.kind = PLAN_CRASH, .node = 1 + (burst->first_place + 2) % world->node_count};
        item.at_ns = after_a_request(burst, burst->scale_ns);
        item.duration_ns = NS_PER_MS;
        item.draw = faults_crash_draw(world);
        world_do(world, &item);
    }
}

/* Most messages take as long as a timeout. This finds answers that count although they come too late. */
static void burst_of_delays(struct burst *burst)
{
    burst->scale_ns = faults_log(burst->world, 80 * NS_PER_MS, NS_PER_S);
    ask_together(burst, burst->world->node_count < 5 ? 3 : 5, burst->scale_ns / 3);
    disturb_messages(burst, 150000, 0, 600000);
}

static void burst_of_anything(struct burst *burst)
{
    burst->scale_ns = faults_log(burst->world, 2 * burst->world->network.manner.latency_ns, 500 * NS_PER_MS);
    uint32_t count = 1 + below(burst, below(burst, 3) == 0 ? BURST_REQUESTS_MAX : 4);
    ask_together(burst, count, below(burst, 4) == 0 ? 0 : 2 * burst->scale_ns);
    uint32_t loss_ppm = draw_rate(burst, 350000), duplicate_ppm = draw_rate(burst, 200000);
    disturb_messages(burst, loss_ppm, duplicate_ppm, draw_rate(burst, 450000));
    if (may_strike(burst, WORLD_CRASH))
        crash_some(burst);
    if (may_strike(burst, WORLD_PARTITION))
        cut_some(burst);
}

static void draw_burst(struct world *world, struct random *random)
{
    struct burst burst = {.world = world, .random = random};
    burst.first_place = below(&burst, world->node_count);
    uint32_t kind = below(&burst, 3);
    if (kind == 0 && may_strike(&burst, WORLD_CRASH))
        burst_of_restarts(&burst);
    else if (kind == 1 && allows(&burst, WORLD_DELAY))
        burst_of_delays(&burst);
    else
        burst_of_anything(&burst);
    if (may_strike(&burst, UINT32_MAX) && (world->options.claims & WORLD_CRASH) != 0)
        kill_early(&burst);
}

/* ---- a client's act ---- */

/* It follows from the seed alone, so a run from a plan has the same end. */
static enum style style_of(const struct world *world)
{
    struct random dice = world_dice(world->options.seed, KEY_CLIENTS, 1, 0);
    uint64_t drawn = random_below(&dice, 16);
    return world->options.calm || drawn < 2 ? STEADY : drawn < 9 ? BURST_THEN_STEADY : BURST_ALONE;
}

static void ask_any(struct world *world, struct client *client, uint32_t node, bool read)
{
    enum style style = style_of(world);
    uint64_t kinds = count_commands(world);
    (void)read;
    if (kinds == 0)
        return;
    if (style == STEADY || (style == BURST_THEN_STEADY && world->healed)) {
        char text[WORKLOAD_TEXT_SIZE];
        uint64_t kind = random_below(&client->random, kinds);
        write_request(world, client, &client->random, kind, 1 + random_below(&client->random, VALUES), text);
        workload_say(world, client, node, text);
    } else if (client->number == 0 && client->acts == 1 && !world->healed) {
        draw_burst(world, &client->random);
    }
}

/* There is room for the largest message and for three times the largest storage (include/lockstep_protocol.h). */
const struct workload own_workload = {
    .service = "own", .connects_at_once = true, .message_mib = 4, .log_mib = 24, .ask_raw = ask_any};
