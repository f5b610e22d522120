/* One run of simulated stations (run.h). */
#include "lib/stations/run.h"

#include "base/error.h"
#include "base/hash.h"
#include "base/panic.h"
#include "lib/group/census.h"
#include "lib/stations/disks.h"
#include "lib/stations/judge.h"
#include "lib/stations/world_schedule.h"
#include "protocol/detect/detector.h"

static const int64_t LATENCY_NS_MIN = 200 * NS_PER_US, LATENCY_NS_MAX = 4 * NS_PER_MS;
static const int64_t TURN_NS = 10 * NS_PER_US; /* between a turn and the next one that it asks for */
static const int64_t QUIET_NS = 2 * STATIONS_TIMEOUT_NS;
static const int64_t AFTERMATH_NS = 8 * STATIONS_TIMEOUT_NS; /* for which a fault may still change views */
static const int64_t HEALING_NS_MAX = 30 * NS_PER_S;

enum due { DUE_BEGIN, DUE_END, DUE_DATAGRAM, DUE_TURN, DUE_LOST, DUE_REFUSED, DUE_RETURN, DUE_REJOIN, DUE_REST };

static const char SET_DIRECTORY[] = "the set of stations";

struct datagram {
    uint32_t from;
    uint64_t life; /* of its sender */
    size_t size;
    uint8_t bytes[];
};

struct process {
    struct disks disks; /* first, since a door has one context */
    struct run *run;
    struct lockstep_process seen; /* by the program; without a station it is down */
    uint64_t life;
    uint32_t crashes; /* that last */
    bool logs;        /* messages, so the others need it, and it never stays down */
    bool joins;       /* it is no founder, or was removed */
    bool refuses;     /* while it is down, its machine says so to whoever sends to it */
    int64_t paused_until_ns, turn_ns;
    int64_t return_ns; /* when its slow callback ends, or the last one did; 0: it has had none */
    uint32_t present;  /* in its last heavy view */
    int64_t sent_ns;
    uint64_t sent_then; /* datagrams at that moment */
};

struct run {
    const struct stations_setting *setting;
    const struct lockstep_simulation *simulation;
    const struct stations_plan *plan;
    struct story *story;
    struct heap *heap;
    struct schedule schedule;
    struct judge judge;
    int64_t now_ns, healed_ns;
    uint64_t moves_seen;
    uint32_t lasting;                       /* bits by item: the faults that have begun and not ended */
    int64_t calm_from_ns;                   /* from then on no fault so far can get a station excluded */
    const struct stations_item *slow_calls; /* NULL: callbacks take no time now */
    struct process processes[LOCKSTEP_STATIONS_MAX];
};

static void *take(struct run *run, size_t size)
{
    void *block = heap_alloc_zero(run->heap, size);
    invariant(block != NULL, "the simulation has room for its run");
    return block;
}

static uint32_t place_of(const struct process *process)
{
    return process->seen.id - 1;
}

/* ---- the network ---- */

static int64_t latency_ns(const struct run *run, uint32_t from, uint32_t to)
{
    uint64_t draw = hash_mix(hash_mix(run->plan->seed, from), to);
    return LATENCY_NS_MIN + (int64_t)(draw % (uint64_t)(LATENCY_NS_MAX - LATENCY_NS_MIN));
}

static bool parts_them(const struct stations_item *partition, uint32_t from, uint32_t to)
{
    bool leaves = (partition->who & set_of(from)) != 0, enters = (partition->who & set_of(to)) != 0;
    return leaves != enters && (leaves || partition->amount == 0);
}

static void carry(struct process *sender, uint32_t to, int64_t delay_ns, const struct span *parts)
{
    struct run *run = sender->run;
    struct datagram *datagram = take(run, sizeof *datagram + parts[0].size + parts[1].size + parts[2].size);
    *datagram = (struct datagram){place_of(sender), sender->life, 0};
    for (int i = 0; i < STATION_DATAGRAM_PARTS; datagram->size += parts[i++].size)
        if (parts[i].size > 0)
            memcpy(datagram->bytes + datagram->size, parts[i].data, parts[i].size);
    if (datagram->size > run->simulation->datagram_bytes_max)
        story_fail(run->story, "datagram", "process %u sent more than datagram_bytes_max", sender->seen.id);
    schedule_push(&run->schedule, run->now_ns + delay_ns, DUE_DATAGRAM, to, datagram);
}

static void send_to(struct process *sender, uint32_t to, uint64_t key, const struct span *parts)
{
    const struct run *run = sender->run;
    int64_t delay_ns = latency_ns(run, place_of(sender), to), copy_ns = 0;
    for (uint32_t rest = run->lasting; rest != 0; rest &= rest - 1) {
        const struct stations_item *item = &run->plan->items[set_first(rest)];
        uint64_t draw = hash_mix(key, item->random);
        int64_t amount_ns = item->amount * NS_PER_MS, part_ns = 1 + (int64_t)((draw >> 8) % (uint64_t)(amount_ns + 1));
        if ((item->fault == LOCKSTEP_LOSS && draw % 100 < item->amount) ||
            (item->fault == LOCKSTEP_PARTITION && parts_them(item, place_of(sender), to)))
            return;
        if (item->fault == LOCKSTEP_DUPLICATION && draw % 100 < item->amount)
            copy_ns = 10 * part_ns;
        if (item->fault == LOCKSTEP_REORDERING)
            delay_ns += part_ns;
        if (item->fault == LOCKSTEP_DELAY && (item->who & set_of(place_of(sender))) != 0)
            delay_ns += 5 * amount_ns;
    }
    carry(sender, to, delay_ns, parts);
    if (copy_ns > 0)
        carry(sender, to, delay_ns + copy_ns, parts);
}

static void send(void *context, const uint32_t *to, uint32_t to_count, const struct span parts[STATION_DATAGRAM_PARTS])
{
    struct process *sender = context;
    int64_t now_ns = sender->run->now_ns;
    sender->sent_then = sender->sent_ns == now_ns ? sender->sent_then + 1 : 0;
    sender->sent_ns = now_ns;
    uint64_t key = hash_mix(hash_mix((uint64_t)now_ns, sender->seen.id), sender->sent_then);
    for (uint32_t i = 0; i < to_count; i++)
        if (to[i] <= sender->run->simulation->processes)
            send_to(sender, to[i] - 1, hash_mix(key, to[i]), parts);
}

/* ---- processes ---- */

static void turn_at(struct process *process, int64_t at_ns)
{
    if (at_ns >= process->turn_ns)
        return;
    process->turn_ns = at_ns;
    schedule_push(&process->run->schedule, at_ns, DUE_TURN, place_of(process), NULL);
}

static bool is_away(const struct process *process)
{
    return process->seen.station->backlog.slow != NULL;
}

static void end_slow_call(struct process *process)
{
    station_slow_call_run(process->seen.station);
    station_slow_call_end(process->seen.station);
}

/* The callback does all that it does at the end of its time. */
static void slow_call(void *context, enum slow_call which)
{
    static const char *const names[] = {[SLOW_SAVE] = "save", [SLOW_RESTORE] = "restore", [SLOW_VIEW] = "view"};
    struct process *process = context;
    struct run *run = process->run;
    const struct stations_item *item = run->slow_calls;
    uint64_t draw = item != NULL ? hash_mix(hash_mix(item->random, (uint64_t)run->now_ns), 4 * process->seen.id + which)
                                 : 0;
    if (which == SLOW_CHECKPOINT || draw % 4 < (which == SLOW_VIEW ? 3 : 1)) {
        end_slow_call(process);
        return;
    }
    uint32_t ms = 1 + (uint32_t)((draw >> 8) % item->amount);
    story_add(run->story, set_of(place_of(process)), "its callback `%s` takes %u ms", names[which], ms);
    process->return_ns = run->now_ns + ms * NS_PER_MS;
    schedule_push(&run->schedule, process->return_ns, DUE_RETURN, place_of(process), NULL);
    if (which != SLOW_VIEW &&
        station_breaks(process->seen.station, which == SLOW_SAVE ? STATION_SAVE_BLOCKS : STATION_RESTORE_BLOCKS))
        process->paused_until_ns = process->return_ns;
}

/* A slow callback is no failure: without another fault or a removal, its station stays in the view. */
static void check_excluded(struct process *process)
{
    struct run *run = process->run;
    uint32_t gone = process->present & ~process->seen.station->present;
    process->present = process->seen.station->present;
    for (; gone != 0 && run->now_ns >= run->calm_from_ns; gone &= gone - 1) {
        const struct process *other = &run->processes[set_first(gone)];
        if (other->seen.station != NULL && other->return_ns != 0 &&
            census_connects(process->seen.station, other->seen.id) &&
            other->return_ns + STATIONS_TIMEOUT_NS > run->now_ns)
            story_fail(run->story, "excluded", "process %u was excluded only because a callback took long",
                       other->seen.id);
    }
}

/* The program is asked only when it has had all callbacks that are due. */
static void check(struct process *process, bool at_rest)
{
    struct run *run = process->run;
    struct lockstep_station *station = process->seen.station;
    check_excluded(process);
    const char *wrong = station_failure(station);
    if (wrong != NULL || (wrong = station->protocol.check(station->runner.core)) != NULL)
        story_fail(run->story, "station", "the station of process %u: %s", process->seen.id, wrong);
    else if (station->counts.refused_damaged > 0)
        story_fail(run->story, "damage", "process %u could not read what another had said", process->seen.id);
    else if (run->simulation->check != NULL && backlog_is_empty(&station->backlog) &&
             (wrong = run->simulation->check(&process->seen, at_rest)) != NULL)
        story_fail(run->story, "check", "process %u: %s", process->seen.id, wrong);
}

static void stop(struct process *process)
{
    if (process->seen.station != NULL && process->run->simulation->stop != NULL)
        process->run->simulation->stop(&process->seen);
    if (process->seen.station != NULL)
        station_close_journals(process->seen.station);
    process->seen.station = NULL;
}

/* It is down as after a crash, and comes back as a new station with the same id. */
static void retire(struct process *process)
{
    struct run *run = process->run;
    story_add(run->story, set_of(place_of(process)), "is removed, and stops");
    process->crashes++;
    process->joins = true;
    stop(process);
    disks_wipe(&process->disks, SET_DIRECTORY);
    judge_crash(&run->judge, place_of(process));
    int64_t rest_ns = (int64_t)(hash_mix(run->plan->seed, (uint64_t)run->now_ns) % (4 * STATIONS_TIMEOUT_NS));
    schedule_push(&run->schedule, run->now_ns + 1 + rest_ns, DUE_REJOIN, place_of(process), NULL);
}

static void turn(struct process *process)
{
    struct lockstep_station *station = process->seen.station;
    int64_t now_ns = process->run->now_ns, next_ns = station_turn(station, now_ns);
    process->turn_ns = INT64_MAX;
    judge_census(&process->run->judge, station);
    if (station->census != NULL && station->census->stops && station_failure(station) != NULL) {
        retire(process);
        return;
    }
    turn_at(process, next_ns > now_ns ? next_ns : now_ns + TURN_NS);
    if (disks_next_ns(&process->disks) > now_ns)
        turn_at(process, disks_next_ns(&process->disks));
    check(process, false);
}

static void start(struct process *process)
{
    struct run *run = process->run;
    const struct lockstep_simulation *simulation = run->simulation;
    uint32_t nodes[LOCKSTEP_STATIONS_MAX];
    struct station_address addresses[LOCKSTEP_STATIONS_MAX];
    for (uint32_t i = 0; i < simulation->processes; i++) {
        nodes[i] = i + 1;
        addresses[i] = (struct station_address){{(uint8_t)nodes[i]}};
    }
    process->life = (uint64_t)run->now_ns + 1;
    struct station_options options = {
        .self = process->seen.id,
        .nodes = nodes,
        .node_count = simulation->founders != 0 && !process->joins ? simulation->founders : simulation->processes,
        .incarnation = process->life,
        .seed = hash_mix(hash_mix(run->plan->seed, process->seen.id), process->life),
        .partitionable = simulation->partitionable != 0,
        .detector = simulation->detector != NULL ? detector_find(simulation->detector) : NULL,
        .heartbeat_ns = STATIONS_HEARTBEAT_NS,
        .timeout_ns = STATIONS_TIMEOUT_NS,
        .datagram_bytes_max = simulation->datagram_bytes_max,
        .queue_bytes_max = simulation->queue_bytes_max,
        .rules_off = run->setting->rules_off,
        .data = simulation->founders != 0 ? SET_DIRECTORY : NULL,
        .joins = process->joins,
        .addresses = addresses,
    };
    struct heap *heap = heap_init(run->setting->regions + process->seen.id * run->setting->region_size,
                                  run->setting->region_size);
    const char *why;
    const struct station_door door = {
        .context = process, .send = send, .journals = &disks_door, .slow_call = slow_call};
    if (station_create(heap, &options, &door, run->now_ns, &process->seen.station, &why) != OK) {
        story_fail(run->story, STATIONS_REFUSED, "%s", why);
        return;
    }
    process->seen.station->watch = &run->judge.watch;
    process->paused_until_ns = process->return_ns = process->present = 0;
    process->turn_ns = INT64_MAX;
    memset(process->seen.memory, 0, simulation->memory_size);
    simulation->start(&process->seen);
    turn_at(process, run->now_ns);
}

static void crash(struct process *process, bool heard)
{
    struct run *run = process->run;
    if (process->crashes++ > 0)
        return;
    story_add(run->story, set_of(place_of(process)), "crashes");
    process->logs = process->seen.station != NULL && process->seen.station->logging != NULL;
    stop(process);
    process->refuses = heard;
    judge_crash(&run->judge, place_of(process));
    for (uint32_t to = 0; heard && to < run->simulation->processes; to++)
        schedule_push(&run->schedule, run->now_ns + latency_ns(run, place_of(process), to), DUE_LOST, to, process);
}

static void restart(struct process *process)
{
    if (--process->crashes > 0)
        return;
    story_add(process->run->story, set_of(place_of(process)), "starts again");
    start(process);
}

/* ---- the plan ---- */

static void tell_of(struct run *run, const struct stations_item *item)
{
    char side[STORY_SET_SIZE];
    long long ms = (item->until_ns - item->from_ns) / NS_PER_MS;
    if (item->fault == LOCKSTEP_LOSS || item->fault == LOCKSTEP_DUPLICATION)
        story_add(run->story, 0, "for %lld ms %u %% of datagrams are %s", ms, item->amount,
                  item->fault == LOCKSTEP_LOSS ? "lost" : "repeated");
    else if (item->fault == LOCKSTEP_REORDERING)
        story_add(run->story, 0, "for %lld ms datagrams take up to %u ms longer", ms, item->amount);
    else if (item->fault == LOCKSTEP_DELAY)
        story_add(run->story, item->who, "for %lld ms its datagrams take %u ms longer", ms, 5 * item->amount);
    else if (item->fault == LOCKSTEP_PARTITION)
        story_add(run->story, 0, "for %lld ms {%s} %s the rest", ms, story_set(item->who, side),
                  item->amount == 0 ? "is cut off from" : "is not heard by");
    else if (item->slow_calls)
        story_add(run->story, 0, "for %lld ms saving and restoring take up to %u ms", ms, item->amount);
    else if (item->fault == LOCKSTEP_PAUSE)
        story_add(run->story, item->who, "pauses for %lld ms", ms);
}

static void begin_item(struct run *run, uint32_t number)
{
    const struct stations_item *item = &run->plan->items[number];
    struct process *process = &run->processes[set_first(item->who)];
    if (item->fault == 0) {
        if (process->seen.station == NULL || run->now_ns < process->paused_until_ns || is_away(process) ||
            run->simulation->act == NULL)
            return;
        run->simulation->act(&process->seen, item->random);
        turn_at(process, run->now_ns);
        return;
    }
    tell_of(run, item);
    schedule_push(&run->schedule, item->until_ns, DUE_END, number, NULL);
    if (item->slow_calls) {
        run->slow_calls = item;
        return;
    }
    run->lasting |= number < run->plan->fault_count ? set_of(number) : 0;
    if (item->until_ns + AFTERMATH_NS > run->calm_from_ns)
        run->calm_from_ns = item->until_ns + AFTERMATH_NS;
    if (item->fault == LOCKSTEP_PAUSE && item->until_ns > process->paused_until_ns)
        process->paused_until_ns = item->until_ns;
    for (uint32_t rest = item->who; item->fault == LOCKSTEP_CRASH && rest != 0; rest &= rest - 1)
        crash(&run->processes[set_first(rest)], item->amount != 0);
}

static void end_item(struct run *run, uint32_t number)
{
    const struct stations_item *item = &run->plan->items[number];
    run->lasting &= number < run->plan->fault_count ? ~set_of(number) : UINT32_MAX;
    if (item->slow_calls)
        run->slow_calls = NULL;
    for (uint32_t rest = item->who; item->fault == LOCKSTEP_CRASH && rest != 0; rest &= rest - 1)
        if (!item->for_good || run->processes[set_first(rest)].logs || run->simulation->founders != 0)
            restart(&run->processes[set_first(rest)]);
}

/* Half of what a crashed process had under way had not left its machine. */
static void receive(struct process *process, struct datagram *datagram)
{
    struct run *run = process->run;
    const struct process *sender = &run->processes[datagram->from];
    bool orphan = sender->seen.station == NULL || sender->life != datagram->life;
    if (process->seen.station != NULL && !(orphan && hash_mix((uint64_t)run->now_ns, datagram->size) % 2 == 0)) {
        station_receive(process->seen.station, span_of(datagram->bytes, datagram->size), run->now_ns);
        turn_at(process, run->now_ns);
    }
    if (process->seen.station == NULL && process->refuses && !orphan && sender->seen.station->keepers.absent != 0)
        schedule_push(&run->schedule, run->now_ns + latency_ns(run, place_of(process), datagram->from), DUE_REFUSED,
                      datagram->from, process);
    heap_free(run->heap, datagram);
}

static void reach(struct run *run, const struct schedule_entry *entry)
{
    struct process *process = &run->processes[entry->target];
    if (run->now_ns < process->paused_until_ns && process->seen.station != NULL) {
        schedule_push(&run->schedule, process->paused_until_ns, entry->kind, entry->target, entry->object);
    } else if (entry->kind == DUE_DATAGRAM) {
        receive(process, entry->object);
    } else if (entry->kind == DUE_TURN) {
        if (process->seen.station != NULL && process->turn_ns <= run->now_ns)
            turn(process);
    } else if (entry->kind == DUE_RETURN) {
        if (process->seen.station != NULL && is_away(process) && process->return_ns <= run->now_ns) {
            end_slow_call(process);
            turn_at(process, run->now_ns);
        }
    } else if (entry->kind == DUE_REFUSED) {
        if (process->seen.station != NULL)
            station_peer_ended(process->seen.station, ((struct process *)entry->object)->seen.id);
    } else if (process->seen.station != NULL) {
        station_peer_lost(process->seen.station, ((struct process *)entry->object)->seen.id, run->now_ns);
        turn_at(process, run->now_ns);
    }
}

/* ---- the end ---- */

/* NULL, or what it is still about. A group may rest while it waits for somebody who does not join. */
static const char *unrest(const struct lockstep_station *station, uint32_t up)
{
    if (station->epoch != 0 || !station->sending || station->present != up)
        return "is not in one view with all others";
    const struct census *census = station->census;
    if (census != NULL && (!census_is_settled(station) || census->list.voters != up || census->list.listed != up ||
                           (census->unwanted != 0 && (up & (up - 1)) != 0)))
        return "is not in one set with all others, or still waits for a removal";
    if (station->fuses.unconfirmed > 0)
        return "is still creating a FUSE group";
    if (outbox_bytes(&station->outbox) > 0)
        return "still has something to send";
    if (!backlog_is_empty(&station->backlog))
        return "still has callbacks to make";
    if (!logging_is_idle(station))
        return "still has logged messages to recover, handle or send";
    if (!feeds_are_idle(station))
        return "still misses messages of a feed";
    for (uint32_t i = 0; i < station->table.count; i++) {
        const struct group *group = station->table.groups[i];
        const struct lockstep_group *own = group->own;
        bool waits = (group->needy & station->self) != 0 && group->holders == 0;
        if (own != NULL && !waits && (!own->current || own->leaving != STAYING))
            return "is still joining or leaving a group";
    }
    return NULL;
}

static uint32_t who_is_up(const struct run *run)
{
    uint32_t up = 0;
    for (uint32_t place = 0; place < run->simulation->processes; place++)
        up |= run->processes[place].seen.station != NULL ? set_of(place) : 0;
    return up;
}

static bool rests(struct run *run)
{
    const char *why = run->judge.moves != run->moves_seen ? "or another still multicasts, or changes views" : NULL;
    uint32_t up = who_is_up(run), id = set_first(up) + 1;
    if (run->simulation->founders != 0 && (uint32_t)__builtin_popcount(up) < run->simulation->processes)
        why = "or another is still to join anew";
    for (uint32_t rest = up; rest != 0; rest &= rest - 1) {
        const char *own = unrest(run->processes[set_first(rest)].seen.station, up);
        why = own != NULL ? own : why;
        id = own != NULL ? set_first(rest) + 1 : id;
    }
    run->moves_seen = run->judge.moves;
    if (why != NULL && run->now_ns > run->healed_ns + HEALING_NS_MAX)
        story_fail(run->story, "unrest", "30 s after the last fault and act, process %u %s", id, why);
    schedule_push(&run->schedule, run->now_ns + QUIET_NS, DUE_REST, 0, NULL);
    return why == NULL;
}

static void prepare(struct run *run)
{
    const struct lockstep_simulation *simulation = run->simulation;
    schedule_init(&run->schedule, run->heap);
    judge_init(&run->judge, run->heap, run->story, simulation);
    for (uint32_t i = 0; i < run->plan->count; i++) {
        const struct stations_item *item = &run->plan->items[i];
        if (item->omitted)
            continue;
        schedule_push(&run->schedule, item->from_ns, DUE_BEGIN, i, NULL);
        run->healed_ns = item->until_ns > run->healed_ns ? item->until_ns : run->healed_ns;
    }
    schedule_push(&run->schedule, run->healed_ns + QUIET_NS, DUE_REST, 0, NULL);
    void *shared = take(run, simulation->shared_size);
    for (uint32_t place = 0; place < simulation->processes; place++)
        run->processes[place] = (struct process){
            .disks = {run->heap, NULL, &run->now_ns, hash_mix(run->plan->seed, place)},
            .run = run,
            .joins = simulation->founders != 0 && place >= simulation->founders,
            .seen = {NULL, place + 1, take(run, simulation->memory_size), take(run, simulation->disk_size), shared,
                     simulation->context, run->plan->seed},
        };
}

void stations_run(const struct stations_setting *setting, const struct stations_plan *plan, struct story *story)
{
    struct heap *heap = heap_init(setting->regions, setting->region_size);
    struct run *run = heap_alloc(heap, sizeof *run);
    *run = (struct run){setting, &setting->simulation, plan, story, .heap = heap};
    uint32_t count = run->simulation->processes;
    prepare(run);
    for (uint32_t place = 0; place < count; place++)
        start(&run->processes[place]);
    struct schedule_entry entry;
    for (bool over = false; !over && !story_failed(story) && schedule_pop(&run->schedule, &entry);) {
        story->now_ns = run->now_ns = entry.at_ns;
        if (entry.kind == DUE_BEGIN)
            begin_item(run, entry.target);
        else if (entry.kind == DUE_END)
            end_item(run, entry.target);
        else if (entry.kind == DUE_REJOIN)
            restart(&run->processes[entry.target]);
        else if (entry.kind == DUE_REST)
            over = rests(run);
        else
            reach(run, &entry);
    }
    for (uint32_t rest = who_is_up(run); rest != 0 && !story_failed(story); rest &= rest - 1)
        check(&run->processes[set_first(rest)], true);
    judge_rest(&run->judge);
    for (uint32_t place = 0; place < count; place++)
        stop(&run->processes[place]);
}
