/* The world: making one from its options, its loop, and its end. The other files of this folder do the work:
 *
 *     world_schedule  what happens next            world_process  nodes: boot, turns, death
 *     world_network   fates of messages            world_link     connections between nodes, their inputs
 *     world_disk      files, crashes of disks      world_wire     connections of clients
 *     world_faults    what strikes whom            world_client   closed loops; world_workload what they ask
 *     world_act       does what a plan says        world_request, world_reply  words, RESP, history
 *     world_contract  who is faulty, and the card  world_raw      clients without RESP
 *     world_observe   hash, invariants, digests    world_query    what others may ask
 *     world_whole     whose data is whole          world_birth    clusters that begin by themselves
 *     world_trace     what tracers are told        world_disk_faults, world_network_faults  ill disks and links
 *     world_adversary, world_twin, world_member_faults, world_mutate  members that are wrong
 *     world_attack    the door of attacks that know the protocol
 *     world_families  clients that ask commands of all families
 *     world_operator  members that change          world_moments  where a run could go another way
 *     world_fronts    fronts beside RESP, and how clients ask them
 *     world_desk      runs of a service that answers later, pushes and calls
 *
 * Limits: at most 64 nodes, or 128 with followers, and 64 clients. */
#include "lab/world/world.h"

#include <stdarg.h>
#include <string.h>

#include "base/address_space.h"
#include "base/panic.h"
#include "base/time.h"
#include "lab/world/workload/workload.h"
#include "lab/world/world_adversary.h"
#include "lab/world/world_attack.h"
#include "lab/world/world_desk.h"
#include "lab/world/world_distance.h"
#include "lab/world/world_fronts.h"
#include "lab/world/world_greed.h"
#include "lab/world/world_names.h"
#include "lab/world/world_state.h"

enum {
    WORLD_BYTES = 256 << 20,       /* disks, history and everything on its way */
    SMALL_WORLD_BYTES = 320 << 20, /* the same with all nodes, where address space is small */
    SERVICE_HEAP_BYTES = 16 << 20,
    APPEND_BYTES_MIN = 64,
    APPEND_DOUBLINGS = 12,
    APPENDS_INFLIGHT_MAX = 16,
    HEALED_S_MIN = 10,     /* of virtual time */
    CALM_TIMEOUT_MS = 200, /* of the first node's election, where nothing is drawn */
    SMALL_DISK_BYTES = 3 << 19,
    DISTANT_ONE_IN = 6,
    DISTANT_CLIENT_ROUND_TRIPS = 10, /* that clients of distant nodes wait longer */
    DISTANT_HEALED_ROUND_TRIPS = 50, /* by which the healed phase of distant nodes is longer */
    QUIET_S = 3,                     /* at the end nobody asks, so that everybody can catch up */
    WATCHDOG_ENTRIES_A_NS = 100000,
    POLLED_ONE_IN = 10,
};

/* ---- violations ---- */

static void violate(struct world *world, const char *property, const char *sentence)
{
    struct world_result *result = world->result;
    world->stopped = true;
    if (result->violated)
        return;
    result->violated = true;
    snprintf(result->property, sizeof result->property, "%s", property);
    snprintf(result->sentence, sizeof result->sentence, "%s, at %lld.%03lld s", sentence,
             (long long)(world->now_ns / NS_PER_S), (long long)(world->now_ns / NS_PER_MS % 1000));
    trace_mark(world, world->stepping, WORLD_MARK_VIOLATION, "%s: %s", property, sentence);
}

void world_violate(struct world *world, const char *property, const char *sentence)
{
    violate(world, property, sentence);
}

void world_violate_tagged(struct world *world, const char *sentence)
{
    char property[32];
    size_t length = strcspn(sentence, " ");
    snprintf(property, sizeof property, "%.*s", (int)(length < 31 ? length : 31), sentence);
    violate(world, property, sentence[length] == ' ' ? sentence + length + 1 : sentence);
}

void world_fail(struct world *world, const char *property, const char *format, ...)
{
    char sentence[200];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(sentence, sizeof sentence, format, arguments);
    va_end(arguments);
    violate(world, property, sentence);
}

void world_fail_tagged(struct world *world, const struct process *process, const char *text)
{
    char property[32];
    size_t length = strcspn(text, " ");
    snprintf(property, sizeof property, "%.*s", (int)(length < 31 ? length : 31), text);
    const char *sentence = text[length] == ' ' ? text + length + 1 : text;
    world_fail(world, property, "%s, on node %u", sentence, process->id);
}

size_t world_where(const struct world *world, char *out, size_t size)
{
    int length = snprintf(out, size, "at %lld us, node %u, after %s", (long long)(world->now_ns / 1000),
                          world->stepping != NULL ? world->stepping->id : 0,
                          world->event != NULL ? event_kind_name(world->event->kind) : "nothing");
    return length < 0 ? 0 : (size_t)length < size ? (size_t)length : size - 1;
}

/* ---- making ---- */

void world_tuning_largest(struct tuning *out)
{
    spec_defaults(out);
    out->append_bytes_max = APPEND_BYTES_MIN << (APPEND_DOUBLINGS - 1);
    out->append_inflight_max = APPENDS_INFLIGHT_MAX;
    out->log_entries_max = 4096;
    out->checkpoint_interval = 16;
    out->checkpoint_log_bytes = 128 << 10;
    out->service_heap_bytes = SERVICE_HEAP_BYTES;
    out->command_bytes_max = 64 << 10;
}

/* A protocol of rounds assumes that all members start within a few rounds. Connecting to each other node takes a node
 * some milliseconds, so a large group needs longer rounds. */
static void lengthen_rounds(struct tuning *tuning, uint32_t node_count)
{
    int64_t missing_ns = (int64_t)node_count * 3 * NS_PER_MS - tuning->heartbeat_ns;
    if (missing_ns <= 0)
        return;
    tuning->heartbeat_ns += missing_ns;
    tuning->election_timeout_ns += 3 * missing_ns;
}

/* Small bounds, so that a minute sees many checkpoints, adoptions and cut messages; drawn, so that no run of luck in
 * one choice hides something. */
static void draw_tuning(struct world *world)
{
    struct random random = world_dice(world->options.seed, KEY_TUNING, 0, 0);
    world_tuning_largest(&world->tuning);
    struct tuning *tuning = &world->tuning;
    if (world->options.calm) {
        tuning->election_timeout_ns = CALM_TIMEOUT_MS * NS_PER_MS;
        tuning->heartbeat_ns = tuning->election_timeout_ns / 4;
        if (world->options.append_bytes_max > 0 && world->options.append_bytes_max < tuning->append_bytes_max)
            tuning->append_bytes_max = world->options.append_bytes_max;
        if (world->options.checkpoint_log_bytes > 0 &&
            world->options.checkpoint_log_bytes < tuning->checkpoint_log_bytes)
            tuning->checkpoint_log_bytes = world->options.checkpoint_log_bytes;
        return;
    }
    tuning->election_timeout_ns = random_between(&random, 150, 600) * NS_PER_MS;
    tuning->heartbeat_ns = tuning->election_timeout_ns / random_between(&random, 3, 6);
    if (world->options.timed_rounds)
        lengthen_rounds(tuning, world->options.node_count);
    tuning->signatures = world_key(world->options.seed, KEY_TUNING, 1, 0) & 1; /* of messages that bear proofs */
    tuning->append_bytes_max = (uint64_t)APPEND_BYTES_MIN << random_below(&random, APPEND_DOUBLINGS);
    tuning->append_inflight_max = (uint32_t)(1 + random_below(&random, APPENDS_INFLIGHT_MAX));
    tuning->checkpoint_log_bytes = UINT64_C(2048) << random_below(&random, 7);
    if (random_below(&random, 2) == 0) {
        uint64_t halvings = random_below(&random, 6);
        tuning->thrift_ns = halvings < 5 ? tuning->heartbeat_ns >> halvings : 1; /* as with --thrifty-delay 0 */
    }
}

int64_t world_election_timeout_ns(const struct world *world, uint32_t place)
{
    const int64_t *given = world->options.election_timeouts_ns;
    bool member = place < world->member_count;
    if (given != NULL && member && given[place] > 0)
        return given[place];
    if (!world->options.calm || place == 0 || !member)
        return world->tuning.election_timeout_ns;
    return CALM_TIMEOUT_MS * NS_PER_MS * 5 / 2 + place * CALM_TIMEOUT_MS * NS_PER_MS / 2;
}

static void *take(struct heap *heap, size_t size)
{
    void *block = heap_alloc_zero(heap, size);
    invariant(block != NULL, "the world's region has room for what lives as long as the run (see ulimit -v)");
    return block;
}

static void draw_clients(struct world *world)
{
    struct random random = world_dice(world->options.seed, KEY_CLIENTS, 0, 0);
    world->key_count = (uint32_t)(2 + random_below(&random, 5));
    world->think_ns = random_between(&random, 70, 500) * NS_PER_MS;
    world->client_timeout_ns = random_between(&random, 1000, 5000) * NS_PER_MS +
                               DISTANT_CLIENT_ROUND_TRIPS * 2 * world->network.distance_ns;
    world->client_count = world->options.client_count;
    world->clients = take(world->heap, world->client_count * sizeof *world->clients);
    for (uint32_t i = 0; i < world->client_count; i++)
        client_init(&world->clients[i], world, i);
}

static void set_times(struct world *world)
{
    int64_t time_ns = world->options.time_ns;
    world->heal_at_ns = world->options.heal_at_ns != 0 ? world->options.heal_at_ns : time_ns / 10 * 7;
    if (world->heal_at_ns == PLAN_FOREVER) {
        world->end_ns = time_ns;
        world->quiet_at_ns = time_ns;
        return;
    }
    int64_t healed_ns = time_ns - world->heal_at_ns;
    if (healed_ns < HEALED_S_MIN * NS_PER_S)
        healed_ns = HEALED_S_MIN * NS_PER_S;
    world->end_ns = world->heal_at_ns + healed_ns + DISTANT_HEALED_ROUND_TRIPS * 2 * world->network.distance_ns;
    world->quiet_at_ns = world->end_ns - QUIET_S * NS_PER_S;
}

static void draw_latency(struct world *world)
{
    struct network_manner *manner = &world->network.manner;
    if (world->options.calm) {
        manner->latency_ns = world->options.latency_ns > 0 ? world->options.latency_ns : NS_PER_MS;
        manner->latency_tail_ns = 0;
        return;
    }
    struct random random = world_dice(world->options.seed, KEY_NETWORK, 0, 0);
    uint32_t factor = world->workload->latency_factor;
    manner->latency_ns = random_between(&random, 50, 2000) * NS_PER_US * (factor > 0 ? factor : 1);
    manner->latency_tail_ns = manner->latency_ns / random_between(&random, 2, 8);
}

/* Some clusters of the server's protocols are spread out. */
static void draw_distance(struct world *world)
{
    const struct world_options *options = &world->options;
    struct random random = world_dice(options->seed, KEY_NETWORK, 1, 0);
    bool serves = protocol_is_consensus(options->protocol) && workload_is_served(world->workload);
    if (options->calm || !serves || options->client_count == 0 || !random_chance(&random, 1, DISTANT_ONE_IN))
        return;
    distance_spread(world, &random);
}

static void draw_disks(struct world *world)
{
    struct random random = world_dice(world->options.seed, KEY_DISKS, 0, 0);
    uint64_t inline_in_four = random_below(&random, 5); /* how many disks write inline */
    uint32_t lost = (uint32_t)random_below(&random, 900), kept = (uint32_t)random_below(&random, 1000 - lost);
    for (uint32_t i = 0; i < world->node_count; i++) {
        struct world_disk_manner *manner = &world->processes[i].disk.manner;
        manner->lost_permille = lost;
        manner->kept_permille = kept;
        if (world->options.calm) {
            manner->latency_ns = 100 * NS_PER_US;
            manner->latency_tail_ns = 0;
            continue;
        }
        manner->inline_writes = random_chance(&random, inline_in_four, 4);
        uint64_t doubled = random_below(&random, 4);
        manner->latency_ns = random_between(&random, 50, 99) * ((int64_t)NS_PER_US << doubled);
        manner->latency_tail_ns = manner->latency_ns / 4;
    }
    /* On small ones a log must be cut, or it fills them. Where members keep what others lack, that takes larger
     * ones. */
    bool small = !world->options.calm && world->options.protocol->traits.one_log && random_chance(&random, 1, 4);
    /* The data of a greedy run takes up to half the memory, and a disk must hold three checkpoints of it.
     * Value files take up to twice their values. */
    uint64_t data_bytes = greed_is_drawn(world) ? GREED_MEMORY_BYTES / 2 : 0;
    for (uint32_t i = 0; i < world->node_count && small; i++)
        world->processes[i].disk.capacity_bytes = SMALL_DISK_BYTES + (world->options.cold ? 5 : 3) * data_bytes;
}

/* Which of each ten is drawn, because other choices go by the seed's remainder. */
bool world_polls_idle_parts(const struct world_options *options)
{
    uint64_t before = options->seed - 1;
    return !options->polls_seldom ||
           before % POLLED_ONE_IN == world_key(before / POLLED_ONE_IN, KEY_POLL, 0, 0) % POLLED_ONE_IN;
}

static struct world *make(void *region, size_t region_size, const struct world_options *options,
                          struct world_result *result)
{
    struct heap *heap = heap_init(region, region_size);
    invariant(heap != NULL, "the world's region is large enough for a heap");
    struct world *world = take(heap, sizeof *world);
    world->heap = heap;
    world->options = *options;
    world->result = result;
    world->member_count = options->node_count;
    world->node_count = world_process_count(options);
    world->workload = workload_of(options);
    world->polls = world_polls_idle_parts(options);
    world->raw = !world->workload->speaks_resp;
    schedule_init(&world->schedule, heap);
    draw_tuning(world);
    network_init(&world->network, heap, world_key(options->seed, KEY_LATENCY, 0, 0), world->node_count);
    world->network.record = options->record;
    draw_latency(world);
    draw_distance(world);
    set_times(world);
    schedule_push_ranked(&world->schedule, RANK_END, world->heal_at_ns, WORLD_HEAL, 0, NULL);
    world->digests = take(heap, DIGESTS_KEPT * sizeof *world->digests);
    for (uint32_t i = 0; i < world->member_count; i++)
        world->members[i] = i + 1;
    world->processes = take(heap, world->node_count * sizeof *world->processes);
    for (uint32_t i = 0; i < world->node_count; i++)
        process_init(&world->processes[i], world, i);
    draw_disks(world);
    if (desk_is_shown(options))
        desk_begin(world);
    if (world->workload->model == MODEL_REVISIONS)
        names_begin(world);
    if (world->workload->conversation != NULL)
        world->workload->conversation->begin(world);
    if (world->workload->dialogue != NULL)
        world->clients_own = take(heap, world->workload->dialogue->size);
    fronts_begin(world);
    draw_clients(world);
    acts_init(world);
    faults_init(world);
    return world;
}

/* ---- the loop ---- */

static void heal(struct world *world)
{
    world->healed = true;
    faults_stop(world);
    acts_heal(world);
    for (uint32_t i = 0; i < world->client_count; i++)
        client_heal(world, &world->clients[i]);
}

static struct process *process_of(const struct world *world, const struct schedule_entry *entry)
{
    struct process *process = &world->processes[entry->target % WORLD_TWIN];
    return (entry->target & WORLD_TWIN) != 0 ? process->twin : process;
}

static void happen(struct world *world, const struct schedule_entry *entry)
{
    switch ((enum world_kind)entry->kind) {
    case WORLD_WAKE:
        process_run_guarded(process_of(world, entry));
        break;
    case WORLD_TIMER:
        process_timer(process_of(world, entry));
        break;
    case WORLD_BOOT:
        process_boot_guarded(process_of(world, entry));
        break;
    case WORLD_PACKET:
        link_packet(world, entry->object);
        break;
    case WORLD_DISK_DONE:
        link_disk_done(process_of(world, entry), entry->object);
        moments_rest(process_of(world, entry), true);
        break;
    case WORLD_CONNECT:
        link_connect(world, entry->target >> 8, entry->target & 0xff);
        break;
    case WORLD_PEER_GONE:
        link_gone(world, entry->target >> 8, entry->target & 0xff, (uint64_t)(uintptr_t)entry->object);
        break;
    case WORLD_CLIENT_ACT:
        client_act(world, &world->clients[entry->target], (uint64_t)(uintptr_t)entry->object);
        break;
    case WORLD_CLIENT_LATE:
        client_late(world, &world->clients[entry->target], (uint64_t)(uintptr_t)entry->object);
        break;
    case WORLD_CLIENT_FLUSH:
        client_flush(world, &world->clients[entry->target]);
        break;
    case WORLD_TO_SERVER:
        wire_arrive(world, entry->object);
        break;
    case WORLD_TO_CLIENT:
        client_letter(world, entry->object);
        break;
    case WORLD_FAULT:
        faults_strike(world, entry->target, entry->object);
        break;
    case WORLD_ITEM:
        acts_item(world, entry->object, entry->target != 0);
        break;
    case WORLD_HEAL:
        heal(world);
        break;
    case WORLD_END:
        acts_end(world, (uint64_t)(uintptr_t)entry->object);
        break;
    case WORLD_ADVERSARY:
        adversary_act(process_of(world, entry), entry->object);
        break;
    case WORLD_ATTACK:
        attack_act(process_of(world, entry));
        break;
    case WORLD_OUTSIDE:
        desk_answer_arrives(process_of(world, entry), (uint64_t)(uintptr_t)entry->object);
        break;
    case WORLD_ALARM:
        world->options.alarm.rings(world->options.alarm.context, world,
                                   (uint64_t)entry->target << 32 | (uintptr_t)entry->object);
        break;
    }
}

/* A cluster that is busy without time passing would never end. */
static void watch_time(struct world *world, int64_t at_ns, uint64_t *standing)
{
    *standing = at_ns > world->now_ns ? 0 : *standing + 1;
    if (*standing > WATCHDOG_ENTRIES_A_NS)
        world_fail(world, "PROGRESS", "time stands still: the nodes keep each other busy without end");
}

static void loop(struct world *world)
{
    struct schedule_entry entry;
    uint64_t standing = 0;
    while (!world->stopped && schedule_next_ns(&world->schedule) < world->end_ns) {
        schedule_pop(&world->schedule, &entry);
        watch_time(world, entry.at_ns, &standing);
        if (world->acts.due && entry.at_ns > world->now_ns)
            contract_judge(world);
        world->now_ns = entry.at_ns;
        happen(world, &entry);
    }
    if (!world->stopped)
        world->now_ns = world->end_ns;
}

void world_sum_up(const struct world *world, struct world_result *result)
{
    result->steps = world->steps;
    result->hash = world->hash;
    result->time_ns = world->now_ns;
    const struct network *network = &world->network;
    result->faults_struck = world->acts.struck + network->lost + network->duplicated + network->reordered +
                            network->corrupted + network->delayed;
}

void world_run(void *region, size_t region_size, const struct world_options *options, struct world_result *result,
               struct world **made)
{
    *result = (struct world_result){0};
    struct world *world = make(region, region_size, options, result);
    *made = world;
    world_alarm(world, 0, 0);
    loop(world);
    if (!world->stopped && world->healed)
        observe_end(world);
    if (!result->violated && world->names != NULL)
        names_judge(world);
    if (!result->violated && world->workload->dialogue != NULL && world->workload->dialogue->judge != NULL)
        world->workload->dialogue->judge(world);
    if (!world->stopped && world->healed && world->conversations != NULL)
        world->workload->conversation->judge(world);
    world_sum_up(world, result);
}

void world_begin_faults(struct world *world, uint32_t faults, int64_t duration_ns)
{
    world->options.faults = faults;
    world->heal_at_ns = world->now_ns + duration_ns;
    schedule_push_ranked(&world->schedule, RANK_END, world->heal_at_ns, WORLD_HEAL, 0, NULL);
    faults_init(world);
}

void world_alarm(struct world *world, int64_t at_ns, uint64_t number)
{
    if (world->options.alarm.rings == NULL)
        return;
    if (at_ns < world->now_ns)
        at_ns = world->now_ns;
    /* A pointer may hold only half of the number. */
    schedule_push_ranked(&world->schedule, RANK_ITEM, at_ns, WORLD_ALARM, (uint32_t)(number >> 32),
                         (void *)(uintptr_t)(uint32_t)number);
}

size_t world_region_size_min(const struct world_options *options)
{
    if (ADDRESS_SPACE_IS_SMALL)
        return SMALL_WORLD_BYTES;
    size_t gateway = options->gateways > 0 ? process_region_size(options, options->node_count) : 0;
    return WORLD_BYTES + options->node_count * process_region_size(options, 0) + options->gateways * gateway;
}

size_t world_region_size(const struct world_options *options)
{
    if (ADDRESS_SPACE_IS_SMALL)
        return SMALL_WORLD_BYTES;
    return world_region_size_min(options) + world_twins_max(options->node_count) * process_region_size(options, 0);
}
