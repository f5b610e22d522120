/* What the four ways to take checkpoints cost, and what a crash undoes under each, counted from outside in a calm
 * world (lessons/recover/checkpoints.h and chandy_lamport.h).
 *
 * For the cost, process 3 sends to 2 and 2 to 1, and then 1 asks for a checkpoint. For a crash, a random execution has
 * MESSAGES messages between random processes, with a request for a checkpoint at a random process after every few, and
 * then process 1 crashes. All schemes get the same executions. */
#include "lessons/recover/checkpoints.h"

#include <string.h>

#include "base/random.h"
#include "base/time.h"
#include "contract/header.h"
#include "lab/exhibit/exhibit.h"
#include "lab/measure/measure.h"
#include "lab/measure/plot.h"
#include "admin/table.h"
#include "lab/search/campaign.h"
#include "lessons/cast/fifo_channel.h"
#include "lessons/recover/chandy_lamport_member.h"
#include "service/registry.h"

enum { LATENCY_MS = 10, FIRST_MS = 500, GAP_MS = 200, MESSAGES = 48, ITEMS_MAX = 2 * MESSAGES + 1 };
enum { PLACES = CHECKPOINTS_MEMBERS_MAX, DEPENDED_ON = 2 };

struct cost {
    uint32_t checkpoints, messages, blocked; /* the last in delays, at the process that asks */
};

struct tally {
    struct cost cost;
    int64_t blocked_at_ns;
    uint32_t delivered[PLACES], saved[PLACES][ITEMS_MAX], undone; /* messages; `saved` is by checkpoint */
    bool tentative[PLACES], violated;
};

struct script {
    struct plan_item items[ITEMS_MAX];
    char texts[ITEMS_MAX][sizeof "SEND 8"];
    uint32_t count;
};

/* ---- counting ---- */

static void on_effect(void *context, int64_t at_ns, uint32_t place, const struct group_spec *spec,
                      const struct effect *effect)
{
    struct tally *tally = context;
    const char *note = effect->kind == EFFECT_NOTE ? effect->note.text : "";
    bool tentative = strcmp(note, "tentative checkpoint #") == 0, permanent = strcmp(note, "checkpoint #") == 0;
    tally->delivered[place] += strcmp(note, "delivers m#") == 0;
    tally->cost.checkpoints += permanent ||
                               (effect->kind == EFFECT_CHECKPOINT && spec->protocol == &chandy_lamport_protocol);
    if (tentative || (permanent && !tally->tentative[place]))
        tally->saved[place][effect->note.value] = tally->delivered[place];
    tally->tentative[place] |= tentative;
    if (strcmp(note, "rolls back to checkpoint #") == 0) {
        tally->undone += tally->delivered[place] - tally->saved[place][effect->note.value];
        tally->delivered[place] = tally->saved[place][effect->note.value];
    }
    if (place == 0 && strcmp(note, "RUNNING -> BLOCKED") == 0)
        tally->blocked_at_ns = at_ns;
    if (place == 0 && strcmp(note, "BLOCKED -> RUNNING") == 0)
        tally->cost.blocked = (uint32_t)((at_ns - tally->blocked_at_ns) / (LATENCY_MS * NS_PER_MS));
}

/* Of Chandy and Lamport's messages only the markers count. The reports that gather the snapshot for a client, and the
 * acknowledgements of the channels, have no counterpart in the other schemes. */
static void on_sent(void *context, int64_t at_ns, uint32_t place, uint32_t to, struct span message)
{
    struct tally *tally = context;
    struct header header;
    struct fifo_data frame;
    (void)at_ns, (void)place, (void)to;
    header_decode(message.data, &header);
    if (header.kind != HEADER_MESSAGE)
        return;
    if (header.slot == 0)
        tally->cost.messages += strcmp(coordinated_checkpoints_protocol.messages.types[header.type].name, "MESSAGE") !=
                                0;
    else if (header.type == FIFO_DATA &&
             message_decode(&fifo_part.messages.types[FIFO_DATA],
                            span_of(message.data + HEADER_SIZE, message.size - HEADER_SIZE), &frame))
        tally->cost.messages += frame.kind == CL_FRAME_MARKER;
}

/* ---- runs ---- */

static struct plan_item *add(struct script *script, uint32_t node, const char *text)
{
    int64_t at_ns = (FIRST_MS + (int64_t)script->count * GAP_MS) * NS_PER_MS;
    script->items[script->count] = (struct plan_item){PLAN_REQUEST, at_ns, .node = node, .text = span_string(text)};
    return &script->items[script->count++];
}

static void add_send(struct script *script, uint32_t from, uint32_t to)
{
    memcpy(script->texts[script->count], (char[]){'S', 'E', 'N', 'D', ' ', (char)('0' + to), '\0'}, sizeof "SEND 8");
    add(script, from, script->texts[script->count]);
}

/* False: the system refuses the address space. */
static bool play(const struct protocol *protocol, uint32_t ablations, uint32_t nodes, struct script *script,
                 struct tally *tally)
{
    const struct world_options world = {.seed = 1,
                                        .protocol = protocol,
                                        .service = service_find(exhibit_find(protocol->name)->service),
                                        .ablations = ablations,
                                        .node_count = nodes,
                                        .client_count = 1,
                                        .time_ns = script->items[script->count - 1].at_ns + 2 * NS_PER_S,
                                        .heal_at_ns = PLAN_FOREVER,
                                        .plan = &(struct plan){.items = script->items, .count = script->count},
                                        .calm = true,
                                        .latency_ns = LATENCY_MS * NS_PER_MS,
                                        .tracer = {tally, .effect = on_effect, .sent = on_sent}};
    struct campaign_result result;
    struct campaign_runner *runner = campaign_runner_create(&world);
    if (runner == NULL)
        return false;
    *tally = (struct tally){0};
    campaign_runner_run(runner, &world, &result);
    campaign_runner_free(runner);
    tally->violated = result.world.violated;
    return true;
}

struct crashes {
    struct mean checkpoints, undone, to_the_start, violated;
};

static bool crash(const struct protocol *protocol, uint32_t ablations, uint32_t nodes, uint32_t every,
                  const struct measure_options *options, struct crashes *out)
{
    struct random random;
    random_seed(&random, options->seed);
    *out = (struct crashes){0};
    for (uint32_t run = 0; run < (options->quick ? 4u : 200u); run++) {
        struct script script = {0};
        struct tally tally;
        for (uint32_t i = 0; i < MESSAGES; i++) {
            uint32_t from = (uint32_t)random_below(&random, nodes);
            if (i > 0 && i % every == 0)
                add(&script, 1 + (uint32_t)random_below(&random, nodes), "CHECKPOINT");
            add_send(&script, 1 + from, 1 + (from + 1 + (uint32_t)random_below(&random, nodes - 1)) % nodes);
        }
        struct plan_item *last = add(&script, 1, "");
        last->kind = PLAN_CRASH;
        last->duration_ns = GAP_MS * NS_PER_MS;
        if (!play(protocol, ablations, nodes, &script, &tally))
            return false;
        mean_add(&out->checkpoints, tally.cost.checkpoints);
        mean_add(&out->undone, 100.0 * tally.undone / MESSAGES);
        mean_add(&out->to_the_start, 100.0 * (tally.undone == MESSAGES));
        mean_add(&out->violated, 100.0 * tally.violated);
    }
    return true;
}

/* ---- the tables ---- */

static const char NO_SPACE[] = "the system refuses the address space for a world; raise ulimit -v";
static const struct protocol *const SCHEMES[] = {&independent_checkpoints_protocol, &coordinated_checkpoints_protocol,
                                                 &restricted_checkpoints_protocol, &chandy_lamport_protocol};
enum { INDEPENDENT, COORDINATED, RESTRICTED, SNAPSHOT, SCHEME_COUNT };

static struct cost theory(int scheme, uint32_t n)
{
    const struct cost costs[SCHEME_COUNT] = {[INDEPENDENT] = {1, 0, 0},
                                             [COORDINATED] = {n, 3 * (n - 1), 2},
                                             [RESTRICTED] = {1 + DEPENDED_ON, 3 * DEPENDED_ON, 2 * DEPENDED_ON},
                                             [SNAPSHOT] = {n, n * (n - 1), 0}};
    return costs[scheme];
}

static const char *cost_row(int scheme, uint32_t nodes, struct table *table)
{
    static const char *const formulas[SCHEME_COUNT] = {"1, 0, 0", "N, 3(N-1), 2", "d+1, 3d, 2d", "N, N(N-1), 0"};
    struct script script = {0};
    struct tally tally;
    for (uint32_t from = 1 + DEPENDED_ON; from > 1 && scheme != SNAPSHOT; from--)
        add_send(&script, from, from - 1);
    add(&script, 1, scheme == SNAPSHOT ? "SNAPSHOT" : "CHECKPOINT");
    if (!play(SCHEMES[scheme], 0, nodes, &script, &tally))
        return NO_SPACE;
    struct cost expected = theory(scheme, nodes);
    table_row(table, "%s\t%u\t%u\t%u\t%u\t%s", SCHEMES[scheme]->name, nodes, tally.cost.checkpoints,
              tally.cost.messages, tally.cost.blocked, formulas[scheme]);
    return tally.violated || memcmp(&tally.cost, &expected, sizeof expected) != 0 ? "a count is not what theory says"
                                                                                  : NULL;
}

static const char *crash_row(int scheme, bool receivers, uint32_t every, const struct measure_options *options,
                             struct table *table, struct plot *plot)
{
    struct crashes found;
    uint32_t ablations = receivers ? (uint32_t)ABLATION_PROTOCOL_FIRST << CHECKPOINTS_ASK_RECEIVERS : 0;
    measure_progress(options, "%s, every %u messages", SCHEMES[scheme]->name, every);
    if (!crash(SCHEMES[scheme], ablations, 4, every, options, &found))
        return NO_SPACE;
    if (receivers) {
        table_row(table, "the same, asking receivers\t%u\t\t\t\t%.0f %%", every, found.violated.value);
        return NULL;
    }
    table_row(table, "%s\t%u\t%.1f\t%.1f %%\t%.0f %%\t%.0f %%", SCHEMES[scheme]->name, every, found.checkpoints.value,
              found.undone.value, found.to_the_start.value, found.violated.value);
    plot_point(plot, SCHEMES[scheme]->name, PLOT_MEASURED, every, found.undone.value);
    return found.violated.value > 0 ? "a scheme has left an orphan" : NULL;
}

static const char *run(const struct measure_options *options)
{
    struct table table = {0};
    struct plot plot = {"Undone by a crash", .x = {"messages between checkpoint requests", false},
                        .y = {"% of all messages", false}};
    const char *wrong = NULL;
    table_row(&table, "one checkpoint under\tN\tprocesses that save\tmessages\tdelays blocked\ttheory, d = 2");
    for (int i = 0; i < 2 * SCHEME_COUNT && wrong == NULL; i++)
        wrong = cost_row(i / 2, i % 2 == 0 ? 4 : PLACES, &table);
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    table_row(&table,
              "a crash under\tmessages a request\tcheckpoints\tmessages undone\tall undone\truns with an orphan");
    for (int scheme = 0; scheme <= RESTRICTED + 1; scheme++)
        for (uint32_t every = options->quick ? 4 : 1; every <= 8 && wrong == NULL; every *= 2)
            wrong = crash_row(scheme < RESTRICTED ? scheme : RESTRICTED, scheme > RESTRICTED, every, options, &table,
                              &plot);
    measure_progress(options, "%s", "");
    fputc('\n', options->tables);
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    if (options->plot != NULL)
        plot_write(&plot, 1, options->plot);
    return wrong;
}

const struct measurement checkpoints_measurement = {
    "checkpoints",
    "what independent, coordinated and restricted checkpoints and snapshots cost, and what a crash undoes", run};
