/* A simulated standby under faults, and the point to which `lockstep recover --promote` would take it.
 *
 *     POINT   whenever its files have changed, and after each crash, it has a point, and none from before the faults
 *     FRESH   once all has healed, it has a point of that time, and no file with an older one
 *     FILE    it does not write the file with its point again and again while it executes nothing
 *     WHOLE   a cluster with shards that is made of any of these points has each transaction whole or not at all
 *     PREFIX  with each write, it has all that were answered before that one was sent
 *
 * Clusters alternate between shards that split, and groups that are created and dropped. Voters and the standby crash,
 * pause and are cut off, so rounds fail for seconds on end and the standby adopts checkpoints. Now and then the main
 * site is lost, and the standby has only what was durable; the voters return later, so that a run has several such
 * losses. No disk is damaged or full. `copy_chapter_test FIRST LAST` runs those seeds.
 *
 * The same holds for a site of three replicas that share the shards, and have a point only together. There slices move
 * between shards in the storm, shards appear and are dropped, and the number of their copies changes. So the replicas
 * also hand shards to each other:
 *
 *     SHARE   once all has healed, the site has as many copies of each shard as were asked for, and no more */
#include "base/heap_system.h"
#include "base/key_slot.h"
#include "base/panic.h"
#include "lab/world/sites/reshaping.h"
#include "lab/world/sites/survivors_testing.h"
#include "node/node_scrub.h"
#include "node/node_transfers.h"
#include "service/commands.h"
#include "service/directory/directory_shards.h"
#include "service/directory/kv_groups.h"
#include "storage/checkpoint.h"
#include "storage/checkpoint_point.h"
#include "tools/rebuild/sources/site_point.h"

#include "tools/rebuild/sources/copy_chapter.c"
#include "tools/backup/points.c"

enum { VOTERS = 3, STANDBY = 4, GROUPS_MAX = 4, TAGS = 3 /* {a}, {b} and {c} end in three shards */ };
enum { WRITES_MAX = 1 << 13, LOSS_MS = 600, REPEATS_MAX = 4 };
enum { SITE_NODES = 3, SITE_SHARDS_MAX = 6, SITE_GROUPS_MAX = 40, SITE_CHECK_MS = 150 };
static const int64_t FAULTS_NS = 12 * NS_PER_S, PATIENCE_NS = 60 * NS_PER_S;
static const uint64_t UNHEARD_COOKIE = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;

static const char LATEST[] = "--latest"; /* in place of a rule: each shard ends where its copy ends */

static struct heap *heap;

static struct {
    unsigned long long seed;
    bool sharded, latest;
    uint32_t copies; /* at a site: as last asked for */
    int64_t check_ns;
    uint32_t faults;
    int64_t again_ns, point_ns; /* of the point that it had before the faults; 0: they have not begun */
    int64_t candidate_ns, healed_ns;
    uint64_t files; /* changes whenever the standby's do */
    bool had_file;
    uint64_t copied_at; /* the standby's start and progress when it last wrote the file */
    uint32_t repeats;   /* of that, with no progress between */

    /* Write n sets the key {a}n, {b}n or {c}n, or several of them. The numbers begin at 1. */
    struct {
        uint32_t tags;   /* bits */
        uint32_t before; /* the first write that was sent after this one's OK; 0: none has come */
    } writes[WRITES_MAX];
    uint32_t write_count;
    struct writer {
        uint32_t write, replies_due;
    } clients[VOTERS][SITE_LINES];
} run;

static struct {
    uint64_t points, in_file, adoptions, drops, losses, promotions, kept, lacking, in_doubt, in_transfer, after_drop;
} totals;

struct heap *moving_heap(void)
{
    return heap;
}

void moving_fail(const char *format, ...)
{
    fail_msg("seed %llu: %s", run.seed, format);
    abort();
}

void moving_say(const char *format, ...)
{
    fail_msg("seed %llu: %s", run.seed, format);
}

void moving_require_memory(bool enough)
{
    assert_true(enough);
}

static uint32_t draw(uint32_t bound)
{
    return (uint32_t)random_below(&sites.random, bound);
}

/* ---- the promoted cluster ---- */

struct promoted {
    struct refounding refounding;
    struct revival *groups[SITE_GROUPS_MAX + 1]; /* by place in the point */
    const struct point *point;
    struct ownership ownership;
    uint32_t places[SITE_GROUPS_MAX + 1]; /* by claim */
};

/* The steps of new_cluster.c. The slots are settled, since a slice that is between two shards cannot be read. */
static void refound(struct promoted *new)
{
    struct directory *directory = &new->refounding.directory;
    struct roster roster;
    directory_init(directory, heap);
    assert_true(directory_copy(directory, revival_status(new->groups[0]).directory));
    for (uint32_t place = 0; place < new->point->count; place++)
        assert_true(revival_note_commits(new->groups[place], &new->refounding));
    assert_true(roster_found(&roster, (const uint32_t[]){1}, 1, 0));
    static struct shard_claim claims[SITE_GROUPS_MAX + 1];
    uint32_t count = 0;
    for (uint32_t place = 0; place < new->point->count; place++) {
        if (directory_shard_of(directory, new->point->groups[place].group) == NULL)
            continue;
        new->places[count] = place;
        claims[count++] = revival_claim(new->groups[place], false);
    }
    assert_true(refounding_settle(&new->refounding, claims, count, &new->ownership));
    assert_int_equal(new->ownership.gap_count, 0);
    for (uint32_t i = 0; i < new->ownership.share_count; i++) {
        const struct ownership_share *share = &new->ownership.shares[i];
        const struct directory_group *shard = directory_find_number(directory, share->group);
        struct revival *revival = new->groups[new->places[share->claim]];
        struct tx_settled settled;
        assert_true(share->group == 0 || revival_become_shard(revival, shard, &new->refounding));
        assert_true(revival_refound(revival, &roster, &new->refounding, &settled));
        totals.in_doubt += settled.committed + settled.aborted;
    }
}

static bool has_key(struct world *world, const struct promoted *new, uint32_t tag, uint32_t write)
{
    struct buffer command = {.heap = heap}, reply = {.heap = heap};
    char key[16];
    snprintf(key, sizeof key, "{%c}%u", 'a' + tag, write);
    const struct ownership_share *share = new->ownership.shares;
    while (share->end_slot <= slot_of_key(span_string(key)))
        share++;
    size_t at = command_begin(&command, OP_EXISTS, 0, 1);
    assert_true(command_argument(&command, span_string(key)));
    command_end(&command, at);
    assert_true(revival_read(new->groups[new->places[share->claim]], buffer_span(&command), &reply));
    if (reply.size == 0 || reply.data[0] != ':')
        world_fail(world, "WHOLE", "the promoted cluster has locked a key of write %u for good", write);
    bool exists = span_equal(buffer_span(&reply), span_string(":1\r\n"));
    buffer_free(&command);
    buffer_free(&reply);
    return exists;
}

static void judge_writes(struct world *world, const struct promoted *new)
{
    uint32_t latest = 0; /* that is there */
    for (uint32_t write = run.write_count; write > 0; write--) {
        uint32_t tags = 0, before = run.writes[write].before;
        for (uint32_t tag = 0; tag < TAGS; tag++)
            if ((run.writes[write].tags >> tag & 1) != 0 && has_key(world, new, tag, write))
                tags |= 1u << tag;
        if (tags != 0 && tags != run.writes[write].tags)
            world_fail(world, "WHOLE", "the promoted cluster has a part of write %u", write);
        if (tags == 0 && before != 0 && before <= latest)
            world_fail(world, "PREFIX", "the promoted cluster has write %u, and lacks write %u", latest, write);
        if (tags != 0 && latest == 0)
            latest = write;
        totals.kept += tags != 0;
        totals.lacking += tags == 0 && before != 0;
    }
    totals.promotions++;
}

/* Each group's state at the point is made. Groups with prefixes are dropped with their keys, so those are not judged.
 */
static void promote(struct world *world, struct chosen_point *point)
{
    struct promoted new = {
        .refounding = {.at_one_point = true, .commits.heap = heap, .rules_off = world->options.rules_off},
        .point = &point->survey.last};
    for (uint32_t place = 0; place < new.point->count; place++) {
        new.groups[place] = survey_revive(point->chapter, &point->survey, place);
        assert_int_equal(revival_status(new.groups[place]).index, new.point->groups[place].index);
    }
    point->survey.first = NULL; /* it is among those */
    if (run.sharded) {
        refound(&new);
        judge_writes(world, &new);
        ownership_free(&new.ownership, heap);
        directory_free(&new.refounding.directory);
        buffer_free(&new.refounding.commits);
    }
    for (uint32_t place = 0; place < new.point->count; place++)
        revival_free(new.groups[place]);
}

/* ---- the point ---- */

static bool is_in_file(const struct chosen_point *point)
{
    return ((struct copy_chapter *)point->chapter->source)->records[0].kept;
}

/* Its time, or 0. */
static int64_t find_point(struct world *world, struct node *node)
{
    struct chosen_point point;
    if (!copied_point_find(&point, &node, 1, NULL))
        return 0;
    struct backup_offer offer;
    for (uint32_t place = 1; run.latest && run.point_ns != 0 && place < point.survey.last.count; place++)
        if (!is_in_file(&point) && node_backup_offer(node, point.survey.last.groups[place].group, &offer) == OK)
            point.survey.last.groups[place].index = offer.index;
    promote(world, &point);
    int64_t time_ns = point.survey.last.time_ns;
    totals.points++;
    totals.in_file += is_in_file(&point);
    copied_point_free(&point);
    return time_ns;
}

static bool has_file(struct node *node)
{
    return node_point_read(node, 0, 0, &(struct buffer){0}) == OK;
}

/* A standby that removes the file before the adoption that it was written for begins may never catch up. */
static void check_repeats(struct world *world, struct node *node)
{
    bool is_new = !run.had_file && has_file(node);
    run.had_file = has_file(node);
    if (!is_new)
        return;
    uint64_t progress = node_incarnation(node) << 32;
    struct node_group_status status;
    for (uint32_t place = 0, group; node_group_number(node, place, &group); place++)
        progress += node_group_status(node, group, &status) ? status.state_index : 0;
    run.repeats = progress == run.copied_at ? run.repeats + 1 : 0;
    run.copied_at = progress;
    if (run.repeats > REPEATS_MAX)
        world_fail(world, "FILE", "the standby has written its file %u times without progress", run.repeats);
}

static void check_point(struct world *world, struct node *node)
{
    check_repeats(world, node);
    const struct node_counters *counters = node_counters(node);
    uint64_t files = (node_incarnation(node) << 32) + counters->checkpoints + counters->adoptions +
                     node_group_changes(node) + ((uint64_t)has_file(node) << 24);
    if (files == run.files)
        return;
    run.files = files;
    if (find_point(world, node) < run.point_ns)
        world_fail(world, "POINT", "the standby has lost its last point");
}

/* ---- the cluster ---- */

static uint32_t any_group(const struct directory *directory)
{
    uint32_t place = draw(directory->count + 1);
    return place > 0 ? directory->groups[place - 1].number : 0;
}

/* As one MSET, or as a MULTI. */
static void write_to_shards(struct line *line, struct writer *client)
{
    uint32_t tags = 1 + draw((1u << TAGS) - 1), write = ++run.write_count;
    bool multi = draw(2) == 0;
    assert_true(write < WRITES_MAX);
    run.writes[write].tags = tags;
    *client = (struct writer){write, .replies_due = multi ? 2 + (uint32_t)__builtin_popcount(tags) : 1};
    line_say(line, multi ? "MULTI" : "MSET");
    for (uint32_t tag = 0; tag < TAGS; tag++)
        if ((tags >> tag & 1) != 0)
            line_say(line, "%s {%c}%u %020u", multi ? "\nSET" : "", 'a' + tag, write, 0);
    line_say(line, multi ? "\nEXEC\n" : "\n");
}

static void serve(struct world *world, struct line *line)
{
    static struct writer nobody;
    bool writes = line->number != 0 && line->site->process->id <= VOTERS;
    struct writer *client = writes ? &run.clients[line->site->process->place][line->number] : &nobody;
    char reply[SITE_ANSWER_SIZE];
    while (line_hear(line, reply))
        if (client->replies_due > 0 && --client->replies_due == 0 && strstr(reply, "+OK") != NULL)
            run.writes[client->write].before = run.write_count + 1;
    if (!writes || world->healed || draw(run.sharded ? 4 : 12) != 0)
        return;
    if (line_connects(line))
        client->replies_due = 0;
    if (!line_is_open(line) || client->replies_due > 0 || connection_unanswered(line->connection) > 0)
        return;
    if (run.sharded)
        write_to_shards(line, client);
    else
        line_say(line, "SET {%u}%u %0200u\n", any_group(node_directory(line->site->process->node)), draw(8), 0);
}

/* Adds a group, or else drops one. */
static void change_groups(struct process *voter)
{
    const struct directory *directory = node_directory(voter->node);
    struct line *line = sites.list[voter->place].lines;
    uint32_t slot = directory->count == 0 ? 0 : (uint32_t)SLOT_COUNT >> directory->count;
    uint32_t next = directory->next_number;
    char why[NODE_WHY_SIZE];
    if (run.sharded && directory->count < GROUPS_MAX)
        (void)node_transfer_split(voter->node, directory_slot_owner(directory, slot), slot, UNHEARD_COOKIE, why);
    if (run.sharded || !(line_connects(line) || line_is_open(line)) || connection_unanswered(line->connection) > 0)
        return;
    if (directory->count < 2)
        line_say(line, "GROUP.CREATE g%u PROTOCOL %s PREFIX {%u}\n", next, next % 2 == 0 ? "raft" : "paxos", next);
    else
        line_say(line, "GROUP.DROP %s\n", directory->groups[draw(2)].name);
    totals.drops += directory->count >= 2;
}

/* A point that the standby had a while ago is durable. */
static void grow(struct world *world, struct process *voter, struct process *standby)
{
    char why[NODE_WHY_SIZE];
    run.again_ns = world->now_ns + NS_PER_S + 2 * world_round_trip_ns(world);
    if (node_replica(voter->node, STANDBY) == NULL) {
        (void)node_admit_replica(voter->node, &(struct seat){.node = STANDBY, .flags = SEAT_FOLLOWS},
                                 &(struct replica){.node = STANDBY}, UNHEARD_COOKIE, why);
    } else if (node_directory(voter->node)->count < 2) {
        change_groups(voter);
    } else if (run.candidate_ns != 0) {
        run.point_ns = run.candidate_ns;
        world_begin_faults(world, run.faults, FAULTS_NS);
    } else if (standby->up) {
        run.candidate_ns = find_point(world, standby->node);
    }
}

/* The standby starts again at once, so check_point sees what `recover` would find in its directory. */
static void lose_main_site(struct world *world)
{
    for (uint32_t id = 1; id <= world->node_count; id++)
        world_do(world, &(struct plan_item){
                            .kind = PLAN_CRASH, .node = id, .duration_ns = (id >= STANDBY ? 1 : LOSS_MS) * NS_PER_MS});
    totals.losses++;
}

static void storm(struct world *world, struct process *voter)
{
    static const enum fault_process faults[] = {FAULT_CRASH, FAULT_CRASH, FAULT_OMISSION, FAULT_PAUSE};
    run.again_ns = world->now_ns + draw(1000) * NS_PER_MS;
    if (voter->up && !run.latest && draw(4) == 0)
        change_groups(voter);
    if (draw(12) == 0)
        lose_main_site(world);
    else if (draw(4) == 0)
        (void)faults_strike_node(world, faults[draw(4)], STANDBY - 1, draw(2) * draw(4000) * NS_PER_MS + NS_PER_MS);
}

static void calm_down(struct world *world, struct process *voter, struct process *standby)
{
    struct line *line = sites.list[voter->place].lines;
    struct backup_offer offer;
    run.again_ns = world->now_ns + 2 * NS_PER_S;
    if (run.healed_ns == 0 && voter->up && node_backup_offer(voter->node, 0, &offer) == OK)
        run.healed_ns = offer.marker.time_ns;
    if (voter->up && (line_connects(line) || line_is_open(line)))
        line_say(line, "SET {a} healed\n");
    if (run.healed_ns != 0 && standby->up && !has_file(standby->node) &&
        find_point(world, standby->node) > run.healed_ns) {
        totals.adoptions += node_counters(standby->node)->adoptions;
        world_stop(world);
    }
}

/* The world's small disks are made for one group. They lack room for the log and three checkpoints of several. */
static void enlarge_disks(struct world *world)
{
    for (uint32_t place = 0; place < world->node_count; place++)
        world->processes[place].disk.capacity_bytes = 1 << 30;
}

static void attend(struct world *world)
{
    struct process *voter = &world->processes[draw(VOTERS)], *standby = &world->processes[STANDBY - 1];
    enlarge_disks(world);
    if (run.point_ns != 0 && standby->up)
        check_point(world, standby->node);
    if (world->now_ns > FAULTS_NS + PATIENCE_NS)
        world_fail(world, "FRESH", "the standby gets no %s point", run.point_ns != 0 ? "later" : "first");
    if (run.again_ns > world->now_ns)
        return;
    if (run.point_ns == 0 && voter->up)
        grow(world, voter, standby);
    else if (run.point_ns != 0 && !world->healed)
        storm(world, voter);
    else if (run.point_ns != 0)
        calm_down(world, voter, standby);
}

/* ---- a site that shares the shards ---- */

static bool site_is_up(const struct world *world)
{
    for (uint32_t place = VOTERS; place < world->node_count; place++)
        if (!world->processes[place].up)
            return false;
    return true;
}

/* As find_point. */
static int64_t find_site_point(struct world *world)
{
    struct site_copies *site = site_copies_create(tmpfile());
    struct chosen_point point;
    int64_t time_ns = 0;
    bool has_files = false;
    for (uint32_t place = VOTERS; place < world->node_count; place++) {
        site_copies_add(site, world->processes[place].node);
        has_files |= has_file(world->processes[place].node);
    }
    if (site_point_find(site, false, &point)) {
        point.survey.first = survey_revive(point.chapter, &point.survey, 0);
        const struct directory *directory = revival_status(point.survey.first).directory;
        totals.in_transfer += directory->transfer_count > 0;
        totals.after_drop += directory->next_number > directory->count + 1;
        promote(world, &point);
        time_ns = point.survey.last.time_ns;
        totals.points++;
        totals.in_file += has_files;
        survey_free(&point.survey);
    }
    site_copies_free(site);
    return time_ns;
}

static void check_site_point(struct world *world)
{
    uint64_t files = 0;
    for (uint32_t place = VOTERS; place < world->node_count; place++) {
        struct node *node = world->processes[place].node;
        files += (node_incarnation(node) << 32) + node_counters(node)->checkpoints + node_counters(node)->adoptions +
                 node_group_changes(node) + ((uint64_t)has_file(node) << 24);
    }
    if (files == run.files || run.check_ns > world->now_ns)
        return;
    run.files = files;
    run.check_ns = world->now_ns + SITE_CHECK_MS * NS_PER_MS;
    if (find_site_point(world) < run.point_ns)
        world_fail(world, "POINT", "the site has lost its last point");
}

static bool is_shared_out(const struct world *world, const struct directory *directory)
{
    for (uint32_t i = 0; i < directory->count; i++) {
        uint32_t copies = 0;
        for (uint32_t place = VOTERS; place < world->node_count; place++)
            copies += node_hosts(world->processes[place].node, directory->groups[i].number);
        if (copies != run.copies)
            return false;
    }
    return true;
}

/* False: the node cannot take a command now. */
static bool ask_for_copies(const struct process *voter)
{
    struct line *line = sites.list[voter->place].lines;
    if (!voter->up || !(line_connects(line) || line_is_open(line)) || connection_unanswered(line->connection) > 0)
        return false;
    line_say(line, "SHARD.SET copies %u\n", run.copies);
    return true;
}

static void move_slots(struct world *world, struct process *voter)
{
    if (!voter->up)
        return;
    reshape(voter->node, &(struct reshaping){.shards_max = SITE_SHARDS_MAX}, UNHEARD_COOKIE);
    process_wake(voter, world->now_ns);
}

static void grow_site(struct world *world, struct process *voter)
{
    char why[NODE_WHY_SIZE];
    uint32_t id = STANDBY;
    while (id <= world->node_count && node_replica(voter->node, id) != NULL)
        id++;
    run.again_ns = world->now_ns + NS_PER_S + 2 * world_round_trip_ns(world);
    if (id <= world->node_count) {
        (void)node_admit_replica(voter->node, &(struct seat){.node = id, .flags = SEAT_FOLLOWS},
                                 &(struct replica){id, .site = "east"}, UNHEARD_COOKIE, why);
    } else if (node_directory(voter->node)->count < SITE_NODES) {
        (void)ask_for_copies(voter);
        move_slots(world, voter);
    } else if (run.candidate_ns != 0) {
        run.point_ns = run.candidate_ns;
        world_begin_faults(world, run.faults, FAULTS_NS);
    } else if (site_is_up(world) && is_shared_out(world, node_directory(voter->node))) {
        run.candidate_ns = find_site_point(world);
    }
}

static void storm_site(struct world *world, struct process *voter)
{
    static const enum fault_process faults[] = {FAULT_CRASH, FAULT_CRASH, FAULT_OMISSION, FAULT_PAUSE};
    run.again_ns = world->now_ns + draw(1000) * NS_PER_MS;
    move_slots(world, voter);
    if (draw(6) == 0) {
        run.copies = 1 + draw(2);
        (void)ask_for_copies(voter);
    }
    if (draw(12) == 0)
        lose_main_site(world);
    else if (draw(4) == 0)
        (void)faults_strike_node(world, faults[draw(4)], VOTERS + draw(SITE_NODES),
                                 draw(2) * draw(4000) * NS_PER_MS + NS_PER_MS);
}

static void calm_site_down(struct world *world, struct process *voter)
{
    struct backup_offer offer;
    run.again_ns = world->now_ns + 2 * NS_PER_S;
    if (!site_is_up(world) || !ask_for_copies(voter))
        return;
    if (run.healed_ns == 0 && node_backup_offer(voter->node, 0, &offer) == OK)
        run.healed_ns = offer.marker.time_ns;
    for (uint32_t place = VOTERS; place < world->node_count; place++)
        if (has_file(world->processes[place].node))
            return;
    if (run.healed_ns != 0 && is_shared_out(world, node_directory(voter->node)) &&
        find_site_point(world) > run.healed_ns)
        world_stop(world);
}

static void attend_site(struct world *world)
{
    struct process *voter = &world->processes[draw(VOTERS)];
    enlarge_disks(world);
    if (run.point_ns != 0 && site_is_up(world))
        check_site_point(world);
    if (world->now_ns > FAULTS_NS + PATIENCE_NS && voter->up && site_is_up(world))
        world_fail(world, is_shared_out(world, node_directory(voter->node)) ? "FRESH" : "SHARE",
                   "the site does not settle %s the faults", run.point_ns != 0 ? "after" : "before");
    if (run.again_ns > world->now_ns)
        return;
    if (run.point_ns == 0 && voter->up)
        grow_site(world, voter);
    else if (run.point_ns != 0 && !world->healed)
        storm_site(world, voter);
    else if (run.point_ns != 0)
        calm_site_down(world, voter);
}

/* ---- runs ---- */

static struct world_result run_world(unsigned long long seed, const char *rule_off, bool at_site)
{
    struct world_options options = sites_stormy(seed / 2 % 2 == 0 ? 0 : 2);
    memset(&run, 0, sizeof run);
    run.seed = options.seed = seed;
    run.copies = 1 + seed % 2;
    run.sharded = at_site || seed % 2 == 0;
    run.faults = options.faults & ~(uint32_t)(WORLD_DISK | WORLD_AMNESIA);
    options.faults = 0;
    options.heal_at_ns = PLAN_FOREVER;
    options.time_ns = FAULTS_NS + 2 * PATIENCE_NS;
    options.service = &kv_groups_service;
    options.groups_max = at_site ? SITE_GROUPS_MAX : 2 * GROUPS_MAX;
    options.node_count = at_site ? VOTERS + SITE_NODES : STANDBY;
    options.founders = VOTERS;
    options.followers = true;
    run.latest = rule_off == LATEST;
    options.rules_off[0] = run.latest ? NULL : rule_off;
    heap = heap_create_system(64 << 20);
    const struct sites_plot plot = {.serve = serve, .attend = at_site ? attend_site : attend, .is_alone = true};
    struct world_result result = sites_run(options, plot);
    heap_destroy_system(heap);
    return result;
}

static struct world_result run_cluster(unsigned long long seed, const char *rule_off)
{
    return run_world(seed, rule_off, false);
}

static void a_standby_always_has_a_point(void **state)
{
    uint32_t violations = 0;
    (void)state;
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++)
        violations += sites_report("copy_chapter_test", seed, run_cluster(seed, NULL));
    print_message("%" PRIu64 " points, %" PRIu64 " of them in the file; %" PRIu64 " adoptions, %" PRIu64 " drops\n",
                  totals.points, totals.in_file, totals.adoptions, totals.drops);
    print_message("%" PRIu64 " losses of the main site; %" PRIu64 " promotions with shards kept %" PRIu64
                  " writes, lost %" PRIu64 " and settled %" PRIu64 " parts in doubt\n",
                  totals.losses, totals.promotions, totals.kept, totals.lacking, totals.in_doubt);
    assert_int_equal(violations, 0);
    assert_true(first_seed == last_seed || (totals.in_file > 0 && totals.points > totals.in_file));
    assert_true(first_seed == last_seed || (totals.losses > 0 && totals.lacking > 0 && totals.in_doubt > 0));
}

static void a_standby_site_always_has_a_point(void **state)
{
    uint32_t violations = 0;
    (void)state;
    memset(&totals, 0, sizeof totals);
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++)
        violations += sites_report("copy_chapter_test", seed, run_world(seed, NULL, true));
    print_message("%" PRIu64 " points of a site, %" PRIu64 " of them while it had files, %" PRIu64
                  " during a transfer and %" PRIu64 " after a shard was dropped; %" PRIu64 " losses\n",
                  totals.points, totals.in_file, totals.in_transfer, totals.after_drop, totals.losses);
    assert_int_equal(violations, 0);
    assert_true(first_seed == last_seed || (totals.in_transfer > 0 && totals.after_drop > 0));
    assert_true(first_seed == last_seed || (totals.in_file > 0 && totals.points > totals.in_file));
}

static void replicas_that_ignore_their_site_lose_its_point(void **state)
{
    struct world_result result = {0};
    (void)state;
    for (unsigned long long seed = 2; seed <= 20 && !result.violated; seed += 2)
        result = run_world(seed, STANDBY_SITE_IGNORED, true);
    assert_string_equal(result.property, "POINT");
}

/* Seeds are tried until the standby needs a checkpoint while its streams still have a point. */
static void the_file_stays_until_the_adoption_begins(void **state)
{
    uint64_t adoptions = totals.adoptions;
    (void)state;
    for (unsigned long long seed = 8; seed <= 40 && totals.adoptions == adoptions; seed++)
        sites_expect_sound("copy_chapter_test", seed, run_cluster(seed, NULL));
    assert_true(totals.adoptions > adoptions);
}

static void expect_loss(const char *rule_off)
{
    struct world_result result = {0};
    for (unsigned long long seed = 1; seed <= 20 && !result.violated; seed++)
        result = run_cluster(seed, rule_off);
    assert_string_equal(result.property, "POINT");
}

static void checkpoints_that_do_not_wait_lose_it(void **state)
{
    (void)state;
    expect_loss(STANDBY_POINT_NOT_KEPT);
}

static void without_the_file_it_is_lost_when_no_round_comes(void **state)
{
    (void)state;
    expect_loss(STANDBY_POINT_NOT_COPIED);
}

static void expect_tear(const char *rule_off)
{
    struct world_result result = {0};
    for (unsigned long long seed = 2; seed <= 20 && !result.violated; seed += 2)
        result = run_cluster(seed, rule_off);
    assert_true(strcmp(result.property, "WHOLE") == 0 || strcmp(result.property, "PREFIX") == 0);
}

static void the_ends_of_the_copies_are_no_point(void **state)
{
    (void)state;
    expect_tear(LATEST);
}

static void parts_in_doubt_must_be_settled(void **state)
{
    (void)state;
    expect_tear(SAFEGUARD_FORMER_TRANSACTIONS);
}

/* ---- a group that is dropped while there are no rounds ---- */

static void carry_only(struct world *world, struct line *line)
{
    char reply[SITE_ANSWER_SIZE];
    (void)world;
    while (line_hear(line, reply))
        assert_int_not_equal(reply[0], '-');
    (void)line_connects(line);
}

/* The streams still have the points from before that group was created. */
static void judge_point_after_drop(struct node *standby)
{
    struct chosen_point point;
    assert_true(has_file(standby) && node_directory(standby)->count == 1);
    assert_true(copied_point_find(&point, &standby, 1, NULL));
    point.survey.first = survey_revive(point.chapter, &point.survey, 0);
    assert_true(revival_has_key(&(struct survivors){.heap = heap}, point.survey.first, "kept"));
    copied_point_free(&point);
}

/* One step in each second. */
static void drop_without_rounds(struct world *world)
{
    struct line *line = sites.list[0].lines;
    char why[NODE_WHY_SIZE];
    sites.keeps_lines = true;
    if (world->now_ns < run.again_ns + NS_PER_S)
        return;
    run.again_ns += NS_PER_S;
    switch (run.again_ns / NS_PER_S) {
    case 1:
        assert_true(node_admit_replica(world->processes[0].node, &(struct seat){.node = STANDBY, .flags = SEAT_FOLLOWS},
                                       &(struct replica){.node = STANDBY}, UNHEARD_COOKIE, why));
        break;
    case 3:
        line_say(line, "GROUP.CREATE down PROTOCOL raft MEMBERS 3\n");
        break;
    case 5:
        line_say(line, "GROUP.CREATE dropped PROTOCOL raft\n");
        break;
    case 7:
        line_say(line, "SET kept 1\n");
        break;
    case 10:
        world_do(world, &(struct plan_item){.kind = PLAN_CRASH, .node = 3, .duration_ns = PLAN_FOREVER});
        break;
    case 12:
        line_say(line, "GROUP.DROP dropped\n");
        break;
    case 18:
        judge_point_after_drop(world->processes[STANDBY - 1].node);
        run.healed_ns = world->now_ns;
        world_stop(world);
    }
}

/* The standby had later points than those that are left in its streams. */
static void drop_and_lose_file(struct world *world)
{
    struct process *standby = &world->processes[STANDBY - 1];
    struct chosen_point point;
    if (world->now_ns < 17 * NS_PER_S) {
        drop_without_rounds(world);
    } else if (run.again_ns < 17 * NS_PER_S) {
        assert_true(has_file(standby->node));
        assert_int_equal(checkpoint_remove_all(&standby->disk.door, CHECKPOINT_POINT_GROUP), OK);
        world_do(world, &(struct plan_item){.kind = PLAN_CRASH, .node = STANDBY, .duration_ns = NS_PER_MS});
        run.again_ns = 17 * NS_PER_S;
    } else if (world->now_ns >= 18 * NS_PER_S) {
        assert_false(has_file(standby->node));
        assert_false(copied_point_find(&point, &standby->node, 1, NULL));
        run.healed_ns = world->now_ns;
        world_stop(world);
    }
}

/* The file is sound in the first pass and gone in the second. Without the group that is down, points come again. */
static void scrub_file(struct world *world)
{
    struct process *standby = &world->processes[STANDBY - 1];
    if (world->now_ns < 17 * NS_PER_S) {
        drop_without_rounds(world);
        return;
    }
    const struct scrub_status status = node_scrub_status(standby->node);
    if (status.reads)
        return;
    if (status.counters.passes == 0) {
        node_scrub_ask(standby->node, 1 << 30);
    } else if (status.counters.passes == 1) {
        assert_true(has_file(standby->node));
        assert_int_equal(status.counters.damaged_files, 0);
        assert_int_equal(checkpoint_remove_all(&standby->disk.door, CHECKPOINT_POINT_GROUP), OK);
        node_scrub_ask(standby->node, 1 << 30);
    } else if (run.again_ns != INT64_MAX) {
        assert_int_equal(status.unrepaired, 1);
        line_say(sites.list[0].lines, "GROUP.DROP down\n");
        run.again_ns = INT64_MAX;
    } else if (status.unrepaired == 0) {
        assert_false(node_point_is_in_file(standby->node));
        run.healed_ns = world->now_ns;
        world_stop(world);
    }
}

static void run_steps(uint32_t node_count, void (*steps)(struct world *world))
{
    struct world_options options = sites_calm();
    memset(&run, 0, sizeof run);
    options.time_ns = 40 * NS_PER_S;
    options.service = &kv_groups_service;
    options.groups_max = GROUPS_MAX;
    options.node_count = node_count;
    options.founders = VOTERS;
    options.followers = true;
    heap = heap_create_system(64 << 20);
    const struct sites_plot plot = {.serve = carry_only, .attend = steps, .is_alone = true};
    sites_expect_sound("copy_chapter_test", options.seed, sites_run(options, plot));
    heap_destroy_system(heap);
    assert_true(run.healed_ns != 0);
}

static void the_file_counts_although_the_streams_have_an_older_point(void **state)
{
    (void)state;
    run_steps(STANDBY, drop_without_rounds);
}

static void without_its_file_a_standby_does_not_go_back_to_before_a_group(void **state)
{
    (void)state;
    run_steps(STANDBY, drop_and_lose_file);
}

static void scrubbing_misses_the_file_until_there_is_a_later_point(void **state)
{
    (void)state;
    run_steps(STANDBY, scrub_file);
}

/* ---- a node that lacks a group ---- */

/* One step in each second. The log of the first group still begins at the time when that group was alone. */
static void create_group_without_node(struct world *world)
{
    struct node *lacking = world->processes[0].node, *member = world->processes[2].node;
    struct chosen_point point;
    sites.keeps_lines = true;
    if (world->now_ns < run.again_ns + NS_PER_S)
        return;
    run.again_ns += NS_PER_S;
    switch (run.again_ns / NS_PER_S) {
    case 2:
        line_say(sites.list[0].lines, "GROUP.CREATE other PROTOCOL raft MEMBERS 3\n");
        break;
    case 4:
        line_say(sites.list[0].lines, "SET kept 1\n");
        break;
    case 7:
        assert_false(copied_point_find(&point, &lacking, 1, NULL));
        assert_true(copied_point_find(&point, &member, 1, NULL));
        assert_int_equal(point.survey.last.count, 2);
        copied_point_free(&point);
        run.healed_ns = world->now_ns;
        world_stop(world);
    }
}

static void a_node_that_lacks_a_group_does_not_go_back_to_before_it(void **state)
{
    (void)state;
    run_steps(VOTERS, create_group_without_node);
}

/* ---- a group that has had only markers of late ---- */

static void expect_no_gap(struct world *world)
{
    struct survivors survivors;
    struct history_period early, late;
    struct refounding refounding = {.commits.heap = heap, .histories = {.clues.heap = heap, .periods.heap = heap}};
    survivors_open(&survivors, world, place_set_below(1));
    for (uint32_t group = 0; group < 2; group++)
        assert_true(revival_note_commits(salvage_of_group(&survivors.salvage, group)->revival, &refounding));
    assert_false(histories_have_gap(&refounding.histories, &early, &late));
    assert_true(late.began_ms > 0);
    survivors_close(&survivors);
}

static void save_only_busy_group(struct world *world)
{
    sites.keeps_lines = true;
    if (world->now_ns < run.again_ns + NS_PER_S)
        return;
    run.again_ns += NS_PER_S;
    switch (run.again_ns / NS_PER_S) {
    case 2:
        line_say(sites.list[0].lines, "GROUP.CREATE quiet PROTOCOL raft\n");
        break;
    case 6:
        line_say(sites.list[0].lines, "SET busy 1\n");
        break;
    case 9:
        node_checkpoint_ask(world->processes[0].node, 0);
        process_wake(&world->processes[0], world->now_ns);
        break;
    case 11:
        expect_no_gap(world);
        run.healed_ns = world->now_ns;
        world_stop(world);
    }
}

static void a_quiet_group_does_not_end_at_its_last_write(void **state)
{
    (void)state;
    run_steps(VOTERS, save_only_busy_group);
}

/* ---- several voters ---- */

static void judge_point_of_voters(const struct survivors *survivors)
{
    struct node *const nodes[] = {survivors->salvage.list[0].node, survivors->salvage.list[1].node};
    struct chosen_point point;
    heap = survivors->heap;
    assert_true(copied_point_find(&point, nodes, 2, &survivors->salvage));
    point.survey.first = survey_revive(point.chapter, &point.survey, 0);
    assert_true(revival_has_key(survivors, point.survey.first, "acknowledged"));
    copied_point_free(&point);
}

static void the_point_is_not_taken_from_a_deposed_leader(void **state)
{
    (void)state;
    with_deposed_leader(judge_point_of_voters);
}

int main(int argc, char **argv)
{
    sites_take_seeds(argc, argv);
    if (argc > 1)
        cmocka_set_test_filter("a_standby_*");
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_standby_always_has_a_point),
        cmocka_unit_test(a_standby_site_always_has_a_point),
        cmocka_unit_test(replicas_that_ignore_their_site_lose_its_point),
        cmocka_unit_test(the_file_stays_until_the_adoption_begins),
        cmocka_unit_test(checkpoints_that_do_not_wait_lose_it),
        cmocka_unit_test(without_the_file_it_is_lost_when_no_round_comes),
        cmocka_unit_test(the_ends_of_the_copies_are_no_point),
        cmocka_unit_test(parts_in_doubt_must_be_settled),
        cmocka_unit_test(the_file_counts_although_the_streams_have_an_older_point),
        cmocka_unit_test(scrubbing_misses_the_file_until_there_is_a_later_point),
        cmocka_unit_test(without_its_file_a_standby_does_not_go_back_to_before_a_group),
        cmocka_unit_test(a_node_that_lacks_a_group_does_not_go_back_to_before_it),
        cmocka_unit_test(a_quiet_group_does_not_end_at_its_last_write),
        cmocka_unit_test(the_point_is_not_taken_from_a_deposed_leader),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
