/* A process of the world: boots a node on its region and its disk, runs its turns, and dies.
 *
 * One run of a process is what the real host's loop does between two sleeps: inputs go in, then turns, with the output
 * of each sent at once, until the node wants no more. A run takes a little virtual time, during which inputs gather:
 * so batches come about as they do on a real machine.
 *
 * A doomed process dies inside its next run: after a turn whose output was cut at any message for each peer, and with
 * its log write not begun, or in flight and so lost, kept or torn. */
#include <stdckdint.h>
#include <string.h>

#include "base/address_space.h"
#include "base/compare.h"
#include "base/error.h"
#include "base/panic.h"
#include "base/time.h"
#include "lab/world/workload/workload.h"
#include "lab/world/world_cache.h"
#include "lab/world/world_clocks.h"
#include "lab/world/world_desk.h"
#include "lab/world/world_fatal_entry.h"
#include "lab/world/world_fronts.h"
#include "lab/world/world_greed.h"
#include "lab/world/world_mirror.h"
#include "lab/world/world_proof.h"
#include "lab/world/world_state.h"
#include "node/node_idle.h"
#include "node/node_members.h"
#include "node/node_scrub.h"
#include "node/node_suspended.h"
#include "protocol/replica/voter.h"
#include "service/kv/kv.h"
#include "service/none/none.h"
#include "storage/storage_rules.h"

enum {
    TURNS_A_RUN_MAX = 32,
    FRONT_BYTES = 8 << 20,
    NODE_WORKING_BYTES = 32 << 20,
    GROUP_SPARE_BYTES = 8 << 20,
    TURN_COST_NS = 4000,
    RETRY_BOOT_MS = 200,
    LARGE_CHECK_ONE_IN = 32,
    CLOCK_DRIFT_PPB_MAX = 50000, /* of healthy clocks */
};

/* ---- clocks ---- */

/* elapsed * drift; in parts, where 64 bits do not hold the product. */
static int64_t drift_of(const struct clock *clock, int64_t elapsed_ns)
{
    int64_t product;
    if (!ckd_mul(&product, elapsed_ns, clock->drift_ppb))
        return product / NS_PER_S;
    return elapsed_ns / NS_PER_S * clock->drift_ppb + elapsed_ns % NS_PER_S * clock->drift_ppb / NS_PER_S;
}

static int64_t drifted(const struct clock *clock, int64_t at_ns)
{
    int64_t elapsed_ns = clock->frozen ? 0 : at_ns - clock->since_ns;
    return elapsed_ns + drift_of(clock, elapsed_ns);
}

int64_t process_mono_ns(const struct process *process, int64_t at_ns)
{
    return process->clock.mono_base_ns + drifted(&process->clock, at_ns);
}

int64_t process_wall_ns(const struct process *process, int64_t at_ns)
{
    return process->clock.wall_base_ns + drifted(&process->clock, at_ns);
}

/* World time at which the process's monotone clock reaches a value, or a little before, by the square of the drift:
 * then what is left is waited for again. */
static int64_t world_time_of(const struct process *process, int64_t mono_ns)
{
    int64_t now_ns = process->world->now_ns;
    int64_t wait_ns = mono_ns - process_mono_ns(process, now_ns);
    if (wait_ns > process->world->end_ns || (process->clock.frozen && wait_ns > 0))
        return INT64_MAX;
    return now_ns + wait_ns - drift_of(&process->clock, wait_ns) + 1;
}

/* The last turn may have read the former clock ahead of the world's time. A slower one is set forward to that. */
static void replace_clock(struct process *process, int64_t drift_ppb, int64_t wall_step_ns, bool frozen)
{
    int64_t now_ns = process->world->now_ns;
    process->clock = (struct clock){
        .mono_base_ns = process_mono_ns(process, now_ns),
        .wall_base_ns = process_wall_ns(process, now_ns) + wall_step_ns,
        .drift_ppb = drift_ppb,
        .since_ns = now_ns,
        .steady_ns = process->turned_at_ns > now_ns ? process->turned_at_ns : now_ns,
        .frozen = frozen,
    };
    int64_t behind_ns = process->turned_mono_ns - process_mono_ns(process, process->clock.steady_ns);
    if (behind_ns > 0) {
        process->clock.mono_base_ns += behind_ns;
        process->clock.wall_base_ns += behind_ns;
    }
}

void process_clock_change(struct process *process, int64_t drift_ppb, int64_t wall_step_ns)
{
    replace_clock(process, drift_ppb, wall_step_ns, process->clock.frozen);
}

void process_clock_freeze(struct process *process, bool frozen)
{
    replace_clock(process, process->clock.drift_ppb, 0, frozen);
    if (!frozen)
        process_wake(process, process->world->now_ns); /* its timers are set anew */
}

/* The monotone clock of a machine begins anew at each start. */
static void clock_boot(struct process *process)
{
    struct world *world = process->world;
    process->clock.wall_base_ns = process_wall_ns(process, world->now_ns);
    struct random dice = world_dice(world->options.seed, KEY_BOOT, process->place, process->boots);
    process->clock.mono_base_ns = random_between(&dice, NS_PER_S, 1000 * NS_PER_S);
    process->clock.since_ns = process->clock.steady_ns = world->now_ns;
    process->turned_at_ns = process->turned_mono_ns = 0;
}

/* ---- making one ---- */

/* Whose entries of the schedule these are: a twin's place is taken. */
static uint32_t target_of(const struct process *process)
{
    return process->twin_of != NULL ? WORLD_TWIN | process->place : process->place;
}

static void disk_schedule(void *context, struct world_disk_operation *operation, int64_t at_ns)
{
    struct process *process = context;
    schedule_push(&process->world->schedule, at_ns, WORLD_DISK_DONE, target_of(process), operation);
}

/* Faults that the group is made for: as many as its protocol masks with so many members, but never a majority. */
static uint32_t masked_at_most(const struct world *world)
{
    uint32_t count = world_founders(&world->options);
    uint32_t most = world_k_of(world->options.protocol, count), minority = (count - 1) / 2;
    return most < minority ? most : minority;
}

bool process_is_gateway(const struct process *process)
{
    return process->place >= process->world->member_count;
}

bool process_is_watched(const struct process *process)
{
    return !process->turned && !process_is_gateway(process);
}

bool process_is_believed(const struct process *process)
{
    return process_is_watched(process) && !process->past.unnoticed;
}

bool process_is_shunned(const struct process *process)
{
    const struct world *world = process->world;
    return world->healed && (process->turned || process->removed || (world->acts.dead >> process->place & 1) != 0 ||
                             acts_full_for_good(world, process->place) ||
                             (!process_is_gateway(process) && !operator_seats(world, process->place)));
}

const struct group_spec *process_spec(const struct process *process)
{
    return process->up ? node_spec(process->node, WORLD_GROUP) : &process->spec;
}

/* Returns how many of its peers are members. */
static uint32_t fill_peers(struct process *process)
{
    const struct world *world = process->world;
    uint32_t others = 0;
    for (uint32_t i = 0; i < world->member_count; i++)
        if (i != process->place)
            process->peers[others++] = i + 1;
    process->peer_count = others;
    for (uint32_t i = world->member_count; i < world->node_count && !process_is_gateway(process); i++)
        process->peers[process->peer_count++] = i + 1;
    return others;
}

static void make_gateway(struct process *process)
{
    const struct world_options *options = &process->world->options;
    process->spec.protocol = &voter_protocol;
    process->spec.served_by = options->protocol;
    process->spec.vote = options->vote;
    process->spec.service = &none_service;
    process->spec.ablations = options->gateway_ablations;
}

/* What a desk calls. */
static void add_callees(struct process *process)
{
    struct group_spec *spec = &process->specs[process->options.group_count++];
    *spec = process->spec;
    spec->group = WORLD_GROUP + 1;
    spec->name = "called";
    spec->service = &kv_service;
    process->options.connectors = (struct connector_door){process, desk_call_outside};
}

/* No result may depend on the order of a crew's jobs. */
static void run_backwards(void *context, node_job *job, void *job_context, uint32_t count)
{
    (void)context;
    while (count > 0)
        job(job_context, --count);
}

static void options_fill(struct process *process)
{
    struct world *world = process->world;
    uint32_t others = fill_peers(process);
    snprintf(process->address, sizeof process->address, "10.0.0.%u:6379", process->id);
    process->spec = (struct group_spec){
        .group = WORLD_GROUP,
        .name = strcmp(world->options.service->name, "names") == 0 ? "names" : "world",
        .self = process->id,
        .members = world->members,
        .member_count = world_founders(&world->options),
        .k = masked_at_most(world),
        .protocol = world->options.protocol,
        .service = world->options.service,
        .settings = world->options.settings,
        .hash_key = {0x6c6f636b73746570, 0x776f726c64},
        .tuning = world->tuning,
        .ablations = world->options.ablations,
        .rules_off = world->options.rules_off[0] != NULL ? world->options.rules_off : NULL,
    };
    process->spec.k = settings_most_faults(&process->spec);
    if (process_is_gateway(process))
        make_gateway(process);
    process->spec.tuning.election_timeout_ns = world_election_timeout_ns(world, process->place);
    if (world->options.checkpoint_interval != 0)
        process->spec.tuning.checkpoint_interval = world->options.checkpoint_interval;
    node_options_default(&process->options);
    process->options.id = process->id;
    process->options.cluster_name = "world";
    process->options.cluster = 0x776f726c64;
    process->options.client_address = process->address;
    process->options.peers = process->peers;
    process->options.peer_count = process->spec.member_count - (process->id <= process->spec.member_count);
    process->options.clients = process->peers + others;
    process->options.client_count = process->peer_count - others;
    process->options.groups = process->specs;
    process->options.group_count = 1;
    process->options.groups_max = world->options.groups_max;
    /* Only some, so that members are compared with and without. */
    if (world->options.groups_max > 0 ? process->id % 2 == 1 : process->id == 1 && world->options.seed % 4 == 3)
        process->options.crew = (struct crew_door){.run = run_backwards, .always = true};
    process->options.group_spare_bytes = GROUP_SPARE_BYTES;
    process->options.disk = &process->disk.door;
    process->options.wal_segment_bytes = 64 << 10;
    /* Only a short log makes PBFT take extra checkpoints between its regular ones, which come often here. */
    bool short_log = !world->options.calm && world->options.protocol->masks == MASKS_ARBITRARY &&
                     world_key(world->options.seed, KEY_TUNING, 7, 0) % 3 == 0;
    process->options.log_bytes = short_log ? 64 << 10 : 1 << 20;
    const struct workload *workload = workload_of(&world->options);
    if (workload->log_mib > 0)
        process->options.log_bytes = (uint64_t)workload->log_mib << 20;
    if (workload->message_mib > 0)
        process->spec.tuning.command_bytes_max = (uint64_t)workload->message_mib << 20;
    process->options.increment_data_bytes_min = world->options.increments;
    if (world->options.cold)
        process->options.cache = cache_draw(process);
    process->options.window = 256;
    process->options.working_bytes = NODE_WORKING_BYTES;
    process->options.peer_output_bytes_max = 1 << 20;
    process->options.request_timeout_ns = 2 * NS_PER_S;
    process->options.doubt_ns = (world->options.calm ? 5 : 1) * NS_PER_S;
    process->options.detector = world->options.detector;
    process->options.checks_members = true;
    process->options.allow_ablations = true;
    world_proof_door(process, &process->options.proofs);
    greed_equip(process);
    scrub_equip(process);
    if (desk_is_shown(&world->options))
        add_callees(process);
}

static size_t region_size(const struct node_options *options)
{
    struct node_options largest = *options;
    if (options->groups_max > 0 && options->groups[0].served_by == NULL)
        largest.crew.run = run_backwards; /* a campaign may give it a crew later, whose jobs need memory */
    return (node_heap_size(&largest) + FRONT_BYTES + 4095) & ~(size_t)4095;
}

/* Where address space is small, the nodes and their twins share most of the world's. A node gets at least the room for
 * its first core and its fronts. Its services' heaps then grow within the rest (base/heap_within.h). */
static size_t small_region_size(const struct world *world, const struct node_options *options)
{
    size_t share = heap_size(world->heap) / 8 * 7 / (world->node_count + world_twins_max(world->node_count));
    struct node_options least = *options;
    least.working_bytes = 0;
    least.groups_max = 0;
    size_t service_bytes = options->groups[0].tuning.service_heap_bytes;
    return (size_t)larger(share, region_size(&least) - service_bytes) & ~(size_t)4095;
}

size_t process_region_size(const struct world_options *options, uint32_t place)
{
    struct world world = {
        .options = *options, .node_count = world_process_count(options), .member_count = options->node_count};
    world_tuning_largest(&world.tuning);
    struct process process = {.world = &world, .place = place, .id = place + 1};
    options_fill(&process);
    return region_size(&process.options) + 8192;
}

static void inputs_init(struct process *process)
{
    process->disk_first = NULL;
    process->disk_last = &process->disk_first;
    process->letters_first = NULL;
    process->letters_last = &process->letters_first;
}

static void make(struct process *process, struct world *world, uint32_t place, struct process *twin_of)
{
    *process = (struct process){
        .world = world,
        .twin_of = twin_of,
        .place = place,
        .id = place + 1,
        .turn_key = world_owner_key(world->options.seed, KEY_TURN, place),
        .slow_factor = 1,
        .wake_at_ns = INT64_MAX,
        .timer_at_ns = INT64_MAX,
    };
    inputs_init(process);
    int64_t first_boot_ns = 0;
    uint64_t seed = world->options.seed;
    struct random dice = world_dice(seed, KEY_PROCESS, place, 0);
    world_disk_init(&process->disk, world->heap, world_key(seed, KEY_DISK, place, 0), 64 << 20, disk_schedule, process);
    process->disk.manner.overlooks_errors = rules_include(world->options.rules_off, SAFEGUARD_WRITE_ERROR);
    if (world->options.mirrored && !process_is_gateway(process))
        mirrored_init(process);
    options_fill(process);
    process->clock.wall_base_ns = INT64_C(1700000000) * NS_PER_S;
    if (!world->options.calm) {
        process->clock.drift_ppb = random_between(&dice, -CLOCK_DRIFT_PPB_MAX, CLOCK_DRIFT_PPB_MAX);
        process->clock.wall_base_ns += random_between(&dice, -50 * NS_PER_MS, 50 * NS_PER_MS);
        first_boot_ns = world->workload->connects_at_once ? 0 : random_between(&dice, 0, 50 * NS_PER_MS);
    }
    process->boot_pending = twin_of == NULL;
    if (twin_of == NULL)
        schedule_push(&world->schedule, first_boot_ns, WORLD_BOOT, place, NULL);
    process->region_size = ADDRESS_SPACE_IS_SMALL ? small_region_size(world, &process->options)
                                                  : region_size(&process->options);
    uint8_t *block = heap_alloc(world->heap, process->region_size + 4096);
    invariant(block != NULL, "the world's region has room for its nodes");
    process->region = (void *)(((uintptr_t)block + 4095) & ~(uintptr_t)4095);
}

void process_init(struct process *process, struct world *world, uint32_t place)
{
    make(process, world, place, NULL);
}

void process_init_twin(struct process *twin, struct process *process)
{
    make(twin, process->world, process->place, process);
}

/* ---- birth and death ---- */

void process_wake(struct process *process, int64_t at_ns)
{
    if (!process->up)
        return;
    if (at_ns < process->busy_until_ns)
        at_ns = process->busy_until_ns;
    if (at_ns < process->paused_until_ns)
        at_ns = process->paused_until_ns;
    if (at_ns >= process->wake_at_ns)
        return;
    process->wake_at_ns = at_ns;
    schedule_push(&process->world->schedule, at_ns, WORLD_WAKE, target_of(process), NULL);
}

static void schedule_boot(struct process *process, int64_t delay_ns)
{
    if (process->boot_pending || (process->twin_of != NULL && !process->twin_lives))
        return;
    if (delay_ns == PLAN_FOREVER)
        return;
    process->boot_pending = true;
    schedule_push(&process->world->schedule, process->world->now_ns + delay_ns, WORLD_BOOT, target_of(process), NULL);
}

void process_replace_disk(struct process *process)
{
    trace_mark(process->world, process, WORLD_MARK_FAULT, "gets an empty disk for one that is beyond repair");
    if (process->twin_of == NULL) {
        contract_amnesia(process->world, process);
        process->world->acts.forgot |= place_set_of(process->place);
    }
    world_disk_crash(&process->disk);
    world_disk_wipe(&process->disk);
    whole_lost(process);
    process->amnesiac = process->forgot = true;
    schedule_boot(process, RETRY_BOOT_MS * NS_PER_MS);
}

/* A node that will not start must have a reason that passes, or get another disk. */
/* A founder that is refused with --join is told to give its first --peers again, and the operator does so. */
static bool returns_to_first_peers(struct process *process)
{
    const struct world *world = process->world;
    if (process->spec.members != process->introduced || process->id > world_founders(&world->options))
        return false;
    process->spec.members = world->members;
    process->spec.member_count = world_founders(&world->options);
    process->spec.k = masked_at_most(world);
    process->options.peers = process->peers;
    process->options.peer_count = process->spec.member_count - 1;
    process->joining_refused = true;
    return true;
}

static void boot_failed(struct process *process, int error, const char *why)
{
    struct world *world = process->world;
    process->disk.manner.runs_on = true;
    world_disk_crash(&process->disk);
    if (process->mirror != NULL)
        mirrored_crash(process, process->boots);
    process->disk.manner.runs_on = false;
    trace_mark(world, process, WORLD_MARK_FAULT, "would not start: %s", why);
    if (error == ERROR_NO_SPACE || (error == ERROR_BUSY && process->mirror != NULL) ||
        (error == ERROR_WRONG_CLUSTER && returns_to_first_peers(process))) {
        schedule_boot(process, RETRY_BOOT_MS * NS_PER_MS);
        return;
    }
    if (process->disk.medium.ill || process->turned) {
        process_replace_disk(process);
        return;
    }
    world_fail(world, "START", "node %u would not start: %s (%s)", process->id, why, error_text(error));
}

/* Its memory is its heap, and it uses no processor. */
static void front_look(void *context, struct front_process *out)
{
    const struct process *process = context;
    *out = (struct front_process){.user_us = -1,
                                  .resident_bytes = heap_used(process->heap),
                                  .machine_bytes = process->region_size,
                                  .system = "simulated world"};
}

static int64_t front_age_clock(void *context)
{
    const struct process *process = context;
    return process_mono_ns(process, process->world->now_ns);
}

static void front_boot(struct process *process)
{
    struct world *world = process->world;
    if (world->raw) {
        raw_door(process);
        return;
    }
    struct front_options options;
    front_options_default(&options);
    options.clients_max = 2 * WORLD_CLIENTS_MAX;
    options.value_bytes_max = 32 << 10;
    options.query_bytes_max = 64 << 10;
    options.output_bytes_max = 1 << 20;
    options.tcp_port = 6379;
    options.lab = world->options.protocol->maturity == MATURITY_LAB;
    options.process_id = process->id;
    options.config_file = "";
    options.broker = fronts_route_broker();
    /* In one run of eight, all commands wait through outages. */
    options.outage_waits = !world->options.calm && world_key(world->options.seed, KEY_TUNING, 8, 0) % 8 == 4;
    options.seed = hash_mix(process->options.seed, 1);
    options.host = (struct front_host){.context = process, .age_clock_ns = front_age_clock, .look = front_look};
    options.now_ns = process->options.now_ns;
    options.wall_ns = process->options.wall_ns;
    process->front_count = process->resp_count = world->desk != NULL ? WORLD_FRONTS_MAX : 1;
    for (; options.number < process->front_count; options.number++) {
        options.reserve_bytes = node_reserve_bytes(process->node);
        struct front *front = front_create(process->heap, process->node, &options);
        invariant(front != NULL, "the node's region has room for its fronts");
        process->fronts[options.number] = (struct open_front){front_kind_at(0), front};
    }
    fronts_boot(process);
}

void process_boot(struct process *process)
{
    struct world *world = process->world;
    if (world->now_ns < process->comes_at_ns)
        return;
    process->boot_pending = false;
    bool dead = world->healed && (world->acts.dead >> process->place & 1) != 0;
    if (process->up || dead || process->removed || (process->twin_of != NULL && !process->twin_lives))
        return;
    if (world->options.followers && !operator_seats(world, process->place)) { /* as --join, it waits to be admitted */
        schedule_boot(process, RETRY_BOOT_MS * NS_PER_MS);
        return;
    }
    process->heap = heap_init(process->region, process->region_size);
    invariant(process->heap != NULL, "the node's region is large enough for a heap");
    process->boots++;
    clock_boot(process);
    process->disk.now_ns = world->now_ns;
    process->disk.spent_ns = 0;
    process->options.init = !process->amnesiac && !process->options.founds &&
                            (process->id <= world_founders(&world->options) || process_is_gateway(process));
    if (world->options.founders > 0 && (process->amnesiac || process->id > world->options.founders) &&
        !process->joining_refused)
        operator_introduce(process);
    process->joining_refused = false;
    process->options.boot = 1 + process->disk.boots;
    process->options.seed = world_key(world->options.seed, KEY_BOOT, process->place, ~process->boots);
    process->options.now_ns = process_mono_ns(process, world->now_ns);
    process->options.wall_ns = process_wall_ns(process, world->now_ns);
    fatal_entry_boot(process);
    char why[200] = "";
    int error = (process->mirror != NULL ? mirrored_boot : slip_create_node)(process, why, sizeof why);
    if (error != OK) {
        process->node = NULL;
        boot_failed(process, error, why);
        return;
    }
    process->up = true;
    world->acts.powerless &= ~place_set_of(process->place);
    process->forgot = false;
    process->begun = false;
    process->life++;
    process->steps_seen = 0;
    process->orderer_seen = 0;
    process->digest_index = 0;
    process->wake_at_ns = process->timer_at_ns = INT64_MAX;
    process->paused_until_ns = 0;
    process->busy_until_ns = world->now_ns + process->disk.spent_ns;
    trace_mark(world, process, WORLD_MARK_UP, "starts, incarnation %llu",
               (unsigned long long)node_incarnation(process->node));
    observe_install(process);
    member_faults_install(process);
    front_boot(process);
    link_boot(process);
    process_wake(process, world->now_ns);
}

void process_crash(struct process *process, int64_t restart_delay_ns, uint64_t draw)
{
    struct world *world = process->world;
    if (!process->up)
        return;
    if (restart_delay_ns == PLAN_FOREVER)
        trace_mark(world, process, WORLD_MARK_DOWN, "crashes");
    else
        trace_mark(world, process, WORLD_MARK_DOWN, "crashes, back in %lld ms",
                   (long long)(restart_delay_ns / NS_PER_MS));
    if (world->options.watch.stopped != NULL && process_is_watched(process))
        world->options.watch.stopped(world->options.watch.context, process->place);
    if (process->twin_of == NULL)
        wire_crash(process); /* a twin has no clients */
    world_disk_crash_by(&process->disk, draw);
    if (process->mirror != NULL)
        mirrored_crash(process, draw);
    link_crash(process);
    link_drop_inputs(process);
    inputs_init(process);
    process->up = false;
    process->doom_turns = 0;
    process->died_at_ns = world->now_ns;
    acts_died(process);
    slip_died(process);
    process->node = NULL;
    process->front_count = 0;
    process->heap = NULL;
    schedule_boot(process, restart_delay_ns);
}

/* ---- turns ---- */

static void fail_process(struct process *process)
{
    struct world *world = process->world;
    trace_mark(world, process, WORLD_MARK_FAULT, "stops itself: %s", node_failure(process->node));
    /* A node that has peers does not stay down because of a record that it cannot read. */
    bool gives_up = !node_begins_anew(process->node) && world->options.founders != 1 && world->member_count > 1 &&
                    strstr(node_failure(process->node), "read back from the log") != NULL;
    bool is_ill = process->disk.manner.unreadable_permille > 0 || process->disk.medium.ill;
    bool excused = (is_ill && !gives_up) || process->turned;
    excused |= node_begins_anew(process->node) && !process->whole &&
               !node_scrub_has_stopped(process->node); /* it has lost something, and found out */
    excused |= scrub_stopped(process);
    excused |= process->mirror != NULL && mirrored_excuses(process);
    if (node_begins_anew(process->node) && node_member(process->node, WORLD_GROUP) == NULL)
        process->past.unnoticed = false; /* of a member its next START tells */
    process->removed = node_is_removed(process->node);
    if (!excused && !process->removed)
        world_fail(world, "STOP", "node %u stopped itself: %s", process->id, node_failure(process->node));
    process_crash(process, 500 * NS_PER_MS, world_key(world->options.seed, KEY_CRASH, process->place, process->life));
}

static int64_t turn_time(struct process *process)
{
    return process->world->now_ns + process->disk.spent_ns;
}

/* The death in the middle of a turn. */
static void die_in_turn(struct process *process)
{
    uint64_t draw = process->doom_draw;
    struct cut cut = {.nothing = draw == 0};
    random_seed(&cut.random, hash_mix(draw, 1));
    bool wrote = random_chance(&cut.random, 2, 3) && !cut.nothing;
    link_send(process, turn_time(process), &cut);
    wire_collect(process, &cut);
    if (wrote) {
        bool inline_writes = process->disk.manner.inline_writes;
        process->disk.manner.inline_writes = false;
        (void)node_write(process->node);
        process->disk.manner.inline_writes = inline_writes;
    }
    acts_note_death(process);
    process_crash(process, process->restart_delay_ns, draw);
}

/* The parts' invariants walk all peers and all members that are awake, which in a large cluster takes longer than the
 * turn. There they are checked in some of a node's runs only. */
static bool is_checked(const struct process *process)
{
    bool is_large = process->world->node_count > WORLD_MEMBERS_MAX;
    return !process->turned && node_failure(process->node) == NULL &&
           (!is_large || process->runs % LARGE_CHECK_ONE_IN == 0);
}

static void check_node(struct process *process, int64_t at_ns)
{
    const char *broken = process->world->polls ? node_idle_check(process->node) : NULL;
    if (broken == NULL)
        broken = node_check(process->node);
    if (broken != NULL)
        world_fail_tagged(process->world, process, broken);
    clocks_turned(process, at_ns);
}

static void check_fronts(struct process *process)
{
    for (const struct open_front *front = process->fronts; front < process->fronts + process->front_count; front++) {
        const char *broken = front->kind->broken_invariant != NULL ? front->kind->broken_invariant(front->state) : NULL;
        if (broken == NULL && process->world->polls && front->kind->overslept != NULL)
            broken = front->kind->overslept(front->state);
        if (broken != NULL)
            world_fail_tagged(process->world, process, broken);
    }
}

/* One turn and what it sends. True: another is wanted at once. */
static bool turn(struct process *process)
{
    int64_t at_ns = turn_time(process);
    int64_t mono_ns = process_mono_ns(process, at_ns);
    int64_t wall_ns = mono_ns - process->clock.mono_base_ns + process->clock.wall_base_ns;
    invariant(mono_ns >= process->turned_mono_ns, "a node's monotonic clock never steps back");
    process->turned_at_ns = at_ns;
    process->turned_mono_ns = mono_ns;
    node_turn(process->node, mono_ns, wall_ns);
    if (process->mirror != NULL && mirrored_dies(process))
        return false;
    if (process->doom_turns > 0 && --process->doom_turns == 0) {
        die_in_turn(process);
        return false;
    }
    if (is_checked(process))
        check_node(process, at_ns);
    scrub_turned(process);
    if (process->options.memory_bytes != 0) {
        greed_turned(process);
        at_ns = turn_time(process);
    }
    link_send(process, at_ns, NULL);
    bool again = fronts_turn(process->fronts, process->front_count, mono_ns, wall_ns);
    wire_collect(process, NULL);
    if (is_checked(process))
        check_fronts(process);
    int written = node_write(process->node);
    if (process->mirror != NULL && mirrored_dies(process))
        return false;
    /* Suspending is a last resort, which must not hide a fault of the grants. */
    if (node_suspended_at(process->node, 0) != NULL && !process->turned && process->machine_bytes == 0)
        world_fail(process->world, "STOP", "node %u suspended its member of group %u for lack of memory", process->id,
                   node_suspended_at(process->node, 0)->group);
    if (node_failure(process->node) != NULL) {
        fail_process(process);
        return false;
    }
    return again || written > 0 || node_wants_turn(process->node);
}

static int64_t next_timer_ns(const struct process *process)
{
    int64_t next_ns = fronts_next_ns(process->fronts, process->front_count, process->node);
    return process->mirror != NULL && mirrored_next_ns(process) < next_ns ? mirrored_next_ns(process) : next_ns;
}

static void set_timer(struct process *process)
{
    int64_t at_ns = world_time_of(process, next_timer_ns(process));
    if (at_ns >= process->timer_at_ns || at_ns >= process->world->end_ns)
        return;
    if (at_ns < process->world->now_ns)
        at_ns = process->world->now_ns;
    process->timer_at_ns = at_ns;
    schedule_push(&process->world->schedule, at_ns, WORLD_TIMER, target_of(process), NULL);
}

/* So that nodes do not keep step with each other. */
static int64_t turn_jitter_ns(struct process *process)
{
    uint64_t key = hash_mix(process->turn_key, ++process->runs);
    return process->world->options.calm ? 0 : (int64_t)(key & 1023);
}

static void run(struct process *process)
{
    struct world *world = process->world;
    if (!process->up || process->wake_at_ns != world->now_ns)
        return;
    process->wake_at_ns = INT64_MAX;
    /* It may have been woken during its last run, before it was known how long that would take. */
    if (world->now_ns < process->paused_until_ns || world->now_ns < process->turned_at_ns) {
        process_wake(process, process->paused_until_ns);
        return;
    }
    world->stepping = process;
    process->disk.now_ns = world->now_ns;
    process->disk.spent_ns = 0;
    link_feed(process);
    if (process->mirror != NULL)
        mirrored_tend(process);
    bool more = true, unread = false;
    for (int count = 0; more && process->up && count < TURNS_A_RUN_MAX && !world->stopped; count++) {
        if (process->front_count > 0)
            unread = wire_feed(process);
        process->turn = (uint32_t)count + 1;
        more = turn(process) || unread;
        if (count == 0)
            link_fed(process);
    }
    if (process->up) {
        process->busy_until_ns =
            turn_time(process) + TURN_COST_NS * (int64_t)process->slow_factor + turn_jitter_ns(process);
        if (more || process->news_count > 0)
            process_wake(process, process->busy_until_ns);
        set_timer(process);
    }
    if (process->up && world->options.founders > 0 && process->twin_of == NULL) {
        link_follow(process);
        whole_learnt(process);
    }
    world->stepping = NULL;
    moments_rest(process, false);
}

void process_run(struct process *process)
{
    if (cache_guard(process, run))
        return;
    if (process->mirror == NULL || !mirrored_dies(process))
        fail_process(process);
    process->world->stepping = NULL;
}

void process_timer(struct process *process)
{
    if (!process->up || process->timer_at_ns != process->world->now_ns)
        return;
    process->timer_at_ns = INT64_MAX;
    if (next_timer_ns(process) <= process_mono_ns(process, process->world->now_ns))
        process_wake(process, process->world->now_ns);
    else
        set_timer(process);
}

bool process_status(const struct process *process, struct member_status *out)
{
    if (!process->up)
        return false;
    *out = (struct member_status){.role = "learner"};
    if (node_member(process->node, WORLD_GROUP) != NULL)
        process->spec.protocol->status(node_member(process->node, WORLD_GROUP), out);
    for (uint32_t group = WORLD_GROUP + 1; group < process->options.group_count; group++) {
        struct member_status other;
        process->spec.protocol->status(node_member(process->node, group), &other);
        out->voter &= other.voter;
    }
    return true;
}
