/* The data directories of a new cluster (new_cluster.h). */
#include "tools/rebuild/cluster/new_cluster.h"

#include <dirent.h>
#include <errno.h>
#include <fts.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/panic.h"
#include "host/real/clock.h"
#include "host/real/durable.h"
#include "host/real/host_internal.h"
#include "host/real/promotion/promotion.h"
#include "node/node_founding.h"
#include "protocol/registry.h"
#include "service/broker/broker_wire.h"
#include "service/directory/directory_shards.h"
#include "service/names/names.h"
#include "service/registry.h"
#include "tools/backup/scratch.h"
#include "tools/rebuild/cluster/partial_report.h"
#include "tools/rebuild/cluster/settlement.h"
#include "tools/up/up_data.h"
#include "tools/words.h"

enum { WHY_SIZE = 512, SHARD_COPIES_MIN = 3 };

struct new_cluster {
    struct refounding refounding;
    uint32_t count, former_count;
    uint32_t voters; /* the first nodes; the others are followers of the first group */
    uint32_t shards_seated;
    struct revival *first;
    struct directory former;
    /* By the place in the directory, once that is final. */
    enum beginning { BEGINS_WRITTEN, BEGINS_EMPTY, BEGINS_AS_FIRST } beginnings[DIRECTORY_GROUPS_MAX];
    struct disk *disks[ROSTER_NODES_MAX];
};

static char unfinished[PATH_MAX];

/* ---- directories ---- */

void join_path(char out[PATH_MAX], const char *directory, const char *name)
{
    if (snprintf(out, PATH_MAX, "%s/%s", directory, name) >= PATH_MAX)
        moving_fail("the path %s is too long", moving_quoted(span_string(directory)));
}

static void remove_unfinished(void)
{
    FTS *walk = fts_open((char *[]){unfinished, NULL}, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
    for (const FTSENT *entry; walk != NULL && (entry = fts_read(walk)) != NULL;)
        if (entry->fts_info != FTS_D)
            (void)remove(entry->fts_path);
    if (walk != NULL)
        fts_close(walk);
}

const struct dirent *next_entry(DIR *directory, const char *path)
{
    errno = 0;
    const struct dirent *entry = readdir(directory);
    if (entry == NULL && errno != 0)
        moving_fail("cannot list the directory %s: %s", path, strerror(errno));
    return entry;
}

static void require_empty(const char *path)
{
    DIR *directory = mkdir(path, 0700) == 0 || errno == EEXIST ? opendir(path) : NULL;
    if (directory == NULL)
        moving_fail("cannot use the directory %s: %s", path, strerror(errno));
    for (const struct dirent *entry; (entry = next_entry(directory, path)) != NULL;)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            strcmp(entry->d_name, "lost+found") != 0)
            moving_fail("%s holds %s, and nothing is overwritten; give a new or empty directory as --data", path,
                        moving_quoted(span_string(entry->d_name)));
    if (!durable_sync_parents(dirfd(directory)))
        moving_fail("cannot sync the directories above %s: %s", path, strerror(errno));
    closedir(directory);
}

void new_cluster_begin(const struct new_cluster_wish *wish)
{
    const struct protocol *protocol = wish->protocol != NULL ? protocol_find(wish->protocol) : NULL;
    if (wish->protocol != NULL && (protocol == NULL || protocol->undelivered == NULL))
        moving_fail("--protocol %s: %s", wish->protocol,
                    protocol == NULL && strcmp(wish->protocol, "pbft") == 0 ? lessons_missing()
                                                                            : "expected raft, paxos or pbft");
    reviver_set_command_limit(wish->former_command_bytes_max);
    if (up_data_is_unfinished(wish->data))
        moving_fail("%s " UP_UNFINISHED_TEXT, wish->data);
    require_empty(wish->data);
    join_path(unfinished, wish->data, UP_UNFINISHED);
    if (mkdir(unfinished, 0700) != 0)
        moving_fail("cannot make %s: %s", unfinished, strerror(errno));
    atexit(remove_unfinished);
    scratch_set_directory(unfinished);
    signal(SIGXFSZ, SIG_IGN);
    char mark[PATH_MAX];
    join_path(mark, wish->data, UP_UNFINISHED_MARK);
    if (!durable_replace(mark, span_string(""), 0600) || !durable_sync_name(unfinished))
        moving_fail("cannot write %s: %s", mark, strerror(errno));
}

void new_cluster_path(char out[PATH_MAX], const char *kind, uint32_t number)
{
    char name[32];
    invariant(unfinished[0] != '\0', "new_cluster_begin has made the directory for unfinished work");
    snprintf(name, sizeof name, "%s-%" PRIu32, kind, number);
    join_path(out, unfinished, name);
}

struct disk *new_cluster_disk(const char *path)
{
    struct real_disk *disk;
    char why[WHY_SIZE];
    if (real_disk_open(&disk, uv_default_loop(), &(struct real_disk_options){.path = path}, why, sizeof why) != OK)
        moving_fail("%s", why);
    real_disk_door(disk)->submit = disk_submit_at_once;
    return real_disk_door(disk);
}

static void open_disks(struct new_cluster *cluster)
{
    char path[PATH_MAX];
    for (uint32_t node = 1; node <= cluster->count; node++) {
        new_cluster_path(path, "node", node);
        cluster->disks[node - 1] = new_cluster_disk(path);
    }
}

static void require_written(int error, uint32_t node)
{
    if (error != OK)
        moving_fail("cannot write %s/node-%" PRIu32 ": %s", unfinished, node, error_text(error));
}

/* ---- groups ---- */

static bool masks_lies(const struct protocol *protocol)
{
    return protocol != NULL && protocol->masks > MASKS_TIMING;
}

/* Shards run the first group's protocol, and are dealt out to the nodes in turn. One that the former cluster did not
 * have comes without a protocol and without members. */
static void seat_shard(struct new_cluster *cluster, struct directory_group *shard)
{
    uint32_t had = shard->member_count;
    bool had_spare_nodes = had > 0 && had < cluster->former_count; /* then more copies may not fit */
    uint32_t copies = had_spare_nodes || had > SHARD_COPIES_MIN ? had : SHARD_COPIES_MIN;
    uint32_t first = cluster->shards_seated++ % cluster->count;
    memset(shard->protocol, 0, sizeof shard->protocol);
    snprintf(shard->protocol, sizeof shard->protocol, "%s", cluster->refounding.protocol->name);
    shard->member_count = 0;
    for (uint32_t place = 0; place < cluster->count; place++)
        if ((place + cluster->count - first) % cluster->count < copies)
            shard->members[shard->member_count++] = place + 1;
    shard->k = (shard->member_count - 1) / 2;
}

/* A group of some of the nodes keeps them, if the new cluster has their numbers; any other gets all voters. */
static void seat_group(struct new_cluster *cluster, struct directory_group *group)
{
    const struct protocol *first = cluster->refounding.protocol;
    if (directory_is_shard(group)) {
        seat_shard(cluster, group);
        return;
    }
    if (protocol_find(group->protocol) == NULL && lessons_missing() != NULL)
        moving_fail("group %s runs %s; %s", group->name, group->protocol, lessons_missing());
    if (group_has_stream(group) && masks_lies(protocol_find(group->protocol)) && !masks_lies(first)) {
        memset(group->protocol, 0, sizeof group->protocol);
        snprintf(group->protocol, sizeof group->protocol, "%s", first->name);
    }
    if (group->number != 0 && group->member_count < cluster->former_count &&
        group->members[group->member_count - 1] <= cluster->count)
        return;
    for (group->member_count = 0; group->member_count < cluster->voters; group->member_count++)
        group->members[group->member_count] = group->member_count + 1;
    struct group_spec spec = {.name = group->name,
                              .self = 1,
                              .members = group->members,
                              .member_count = group->member_count,
                              .k = group_has_stream(group) ? cluster->voters - 1 : group->k,
                              .protocol = protocol_find(group->protocol),
                              .service = service_find(group->service),
                              .settings = group->settings};
    char why[WHY_SIZE] = "this build lacks its protocol or service";
    spec_defaults(&spec.tuning);
    while (spec.protocol == NULL || spec.service == NULL || spec_check(&spec, why, sizeof why) != OK)
        if (spec.k-- == 0)
            moving_fail("group %s cannot run on %" PRIu32 " nodes: %s", group->name, cluster->voters,
                        spec.protocol == NULL || spec.service == NULL ? lessons_missing_or(why) : why);
    group->k = spec.k;
}

static void write_copies(const struct new_cluster *cluster, const struct directory_group *group,
                         struct revival *revival)
{
    if (group->number == 0)
        revival_set_followers(revival, cluster->voters + 1, cluster->count);
    for (uint32_t node = 1; node <= cluster->count; node++) {
        if (group->number != 0 && !directory_has_member(group, node))
            continue;
        if (moving_progress_due())
            moving_say("group %s: writing node %" PRIu32, group->name, node);
        require_written(revival_write(revival, cluster->disks[node - 1], node), node);
    }
}

/* The group has been seated. */
static void refound(struct new_cluster *cluster, const struct directory_group *group, struct revival *revival)
{
    struct roster roster;
    struct tx_settled settled;
    (void)roster_found(&roster, group->members, group->member_count, group->k);
    moving_require_memory(!directory_is_shard(group) || revival_become_shard(revival, group, &cluster->refounding));
    moving_require_memory(revival_refound(revival, &roster, &cluster->refounding, &settled));
    if (settled.committed + settled.aborted > 0)
        moving_say("group %s: of its transactions in doubt, %" PRIu64 " are committed and %" PRIu64 " aborted",
                   group->name, settled.committed, settled.aborted);
    write_copies(cluster, group, revival);
}

/* The log has no answers, so it does not show whether the group has refused that transaction too. It has if the limit
 * was never raised, and the backup of such a cluster must open without an option. So this is only a warning. */
static void warn_of_command_limit(const char *name, const struct revival *revival)
{
    if (revival_status(revival).refused_by_own_limit)
        moving_say("warning: group %s: a transaction that moves more than --former-command-size (%" PRIu64 "mb unless "
                   "given) between groups is refused; if the former cluster's limit was higher, this group lacks its "
                   "part, so repeat the command with that limit and an empty directory",
                   name, (uint64_t)COMMAND_BYTES_DEFAULT >> 20);
}

/* Clients remember revisions, and routes the numbers of messages, so these services must not begin at the first. */
static bool counts_on(const struct directory_group *group)
{
    return group_has_stream(group) &&
           (strcmp(group->service, NAMES_SERVICE) == 0 || strcmp(group->service, BROKER_SERVICE) == 0);
}

static void refound_empty(struct new_cluster *cluster, const struct directory_group *group)
{
    const struct group_origin *first = revival_status(cluster->first).origin;
    struct group_origin origin = {.tag = first->tag,
                                  .birth_level = first->birth_level,
                                  .group = group->number,
                                  .k = group->k,
                                  .founder_count = group->member_count,
                                  .protocol = protocol_find(group->protocol),
                                  .service = service_find(group->service)};
    memcpy(origin.founders, group->members, sizeof origin.founders);
    memcpy(origin.name, group->name, sizeof origin.name);
    struct revival *revival = reviver_empty(&origin);
    refound(cluster, group, revival);
    revival_free(revival);
}

static void write_seated(struct new_cluster *cluster, const struct directory_group *group, struct revival *revival)
{
    refound(cluster, group, revival);
    moving_say("group %s: %" PRIu64 " keys, under %s on %" PRIu32 " of the nodes", group->name, revival_items(revival),
               group->protocol, group->member_count);
}

/* The first group's state holds the members of all others, so those that are made of it are only seated here. */
static void write_group(struct new_cluster *cluster, struct directory_group *group, struct revival *revival)
{
    struct roster roster;
    if (revival == NULL || (revival == cluster->first && group->number != 0)) {
        seat_group(cluster, group);
        cluster->beginnings[group - cluster->refounding.directory.groups] = revival == NULL ? BEGINS_EMPTY
                                                                                            : BEGINS_AS_FIRST;
        if (revival == NULL)
            moving_say("group %s: begins empty, under %s on %" PRIu32 " of the nodes", group->name, group->protocol,
                       group->member_count);
        return;
    }
    warn_of_command_limit(group->name, revival);
    revival_roster(revival, &roster);
    group->member_count = roster_list(&roster, SEAT_MEMBER, group->members);
    group->k = roster.k;
    seat_group(cluster, group);
    write_seated(cluster, group, revival);
    if (revival != cluster->first)
        revival_free(revival);
}

/* Even an empty shard needs the cluster's scripts, users and parameters, so it is made of the first group's state,
 * after that has been written. */
static void write_remaining_groups(struct new_cluster *cluster)
{
    const struct directory *directory = &cluster->refounding.directory;
    for (uint32_t i = 0; i < directory->count; i++)
        if (cluster->beginnings[i] == BEGINS_AS_FIRST)
            write_seated(cluster, &directory->groups[i], cluster->first);
    for (uint32_t i = 0; i < directory->count; i++) {
        if (cluster->beginnings[i] == BEGINS_EMPTY && counts_on(&directory->groups[i]))
            refound_empty(cluster, &directory->groups[i]);
        if (cluster->beginnings[i] != BEGINS_EMPTY || !directory_is_shard(&directory->groups[i]))
            continue;
        moving_require_memory(revival_drop_keys(cluster->first));
        refound(cluster, &directory->groups[i], cluster->first);
    }
}

static void end_splits(struct directory *directory, const struct group_source *source)
{
    for (uint32_t i = directory->count; i-- > 0;) {
        const struct directory_group *group = &directory->groups[i];
        if (group->shard.standing != SHARD_RESERVED)
            continue;
        bool born = source->has_taken_slots != NULL && source->has_taken_slots(source->context, group);
        moving_say("the split that makes %s was under way, and is %s", group->name, born ? "finished" : "undone");
        directory_end_split(directory, group->number, born);
    }
}

/* A group is written once the homes of its transactions in doubt have been read. A few have a home that is younger than
 * themselves. They are put aside until all have been read, so that only one at a time takes memory. */
static void write_groups_of_point(struct new_cluster *cluster, const struct group_source *source)
{
    struct directory *directory = &cluster->refounding.directory;
    struct {
        struct directory_group *group;
        struct revival *revival;
    } aside[DIRECTORY_GROUPS_MAX];
    uint32_t aside_count = 0;
    open_disks(cluster);
    for (uint32_t i = 0; i < directory->count; i++) {
        struct directory_group *group = &directory->groups[i];
        struct revival *revival = group_has_stream(group) ? source->state_of(source->context, group) : NULL;
        moving_require_memory(revival == NULL || revival_note_commits(revival, &cluster->refounding));
        if (revival == NULL || !revival_awaits_younger_group(revival)) {
            write_group(cluster, group, revival);
            continue;
        }
        aside[aside_count].group = group;
        aside[aside_count++].revival = revival_put_aside(revival);
    }
    for (uint32_t i = 0; i < aside_count; i++)
        write_group(cluster, aside[i].group,
                    aside[i].revival != NULL ? aside[i].revival : source->state_of(source->context, aside[i].group));
}

/* The states are not of one instant. Any of them may be the one that knows of a commit, or has a slot, so all are read
 * before the first is written. */
static bool write_settled_groups(struct new_cluster *cluster, const struct group_source *source)
{
    struct directory *directory = &cluster->refounding.directory;
    struct settlement *settlement = settlement_make(&cluster->refounding, &cluster->former, cluster->first, source);
    bool accepted = source->accepts == NULL ||
                    source->accepts(source->context, &cluster->refounding.histories, &cluster->former);
    if (accepted)
        open_disks(cluster);
    for (uint32_t i = 0; accepted && i < directory->count; i++)
        write_group(cluster, &directory->groups[i], settlement_state(settlement, directory->groups[i].number));
    settlement_free(settlement);
    return accepted;
}

/* ---- all of it ---- */

static void require_protocol_for_shards(const struct new_cluster *cluster)
{
    if (masks_lies(cluster->refounding.protocol))
        moving_fail("--protocol %s: the cluster has shards, which need raft or paxos",
                    cluster->refounding.protocol->name);
}

static void lay_out(struct new_cluster *cluster, const struct new_cluster_wish *wish, bool at_one_point)
{
    const struct revival *first = cluster->first;
    struct revival_status status = revival_status(first);
    struct roster former;
    char why[WHY_SIZE];
    revival_roster(first, &former);
    cluster->former_count = former.seat_count + revival_follower_count(first);
    cluster->count = wish->nodes != 0 ? wish->nodes : cluster->former_count;
    cluster->voters = up_voters_among(cluster->count);
    cluster->refounding = (struct refounding){
        .cluster = founding_number(clock_wall_ns(), host_draw_seed(), false),
        .protocol = wish->protocol != NULL ? protocol_find(wish->protocol) : status.origin->protocol,
        .tag = status.origin->tag,
        .birth_level = status.origin->birth_level,
        .wall_ns = clock_wall_ns(),
        .at_one_point = at_one_point,
        .commits.heap = moving_heap(),
        .histories = {.clues.heap = moving_heap(), .periods.heap = moving_heap()}};
    directory_init(&cluster->refounding.directory, moving_heap());
    moving_require_memory(directory_copy(&cluster->refounding.directory, status.directory));
    if (status.directory->shard_count > 0)
        require_protocol_for_shards(cluster);
    if (cluster->voters < cluster->count && masks_lies(cluster->refounding.protocol))
        moving_fail("--nodes %" PRIu32 ": a cluster that runs %s has at most %d nodes", cluster->count,
                    cluster->refounding.protocol->name, ROSTER_MEMBERS_MAX);
    if (real_host_check_protocol(cluster->refounding.protocol->name, cluster->voters, false, why, sizeof why) != OK)
        moving_fail("%s; give more --nodes, or another --protocol", why);
    for (uint32_t node = 1; node <= cluster->count; node++)
        if (directory_expel(&cluster->refounding.directory, node))
            moving_say("gateway %" PRIu32 " is no longer enrolled, since a node has its number", node);
}

/* A front would create it at the first revision. So it is there from the start, and begins empty. */
static struct directory_group *add_later_names(struct new_cluster *cluster, const struct group_origin *origin)
{
    struct directory *directory = &cluster->refounding.directory;
    struct directory_group group = {.k = origin->k,
                                    .created = revival_status(cluster->first).index + 1,
                                    .service = NAMES_SERVICE,
                                    .member_count = origin->founder_count};
    memcpy(group.name, origin->name, sizeof group.name);
    memcpy(group.members, origin->founders, sizeof group.members);
    snprintf(group.protocol, sizeof group.protocol, "%s", origin->protocol->name);
    moving_require_memory(directory_add(directory, &group));
    return &directory->groups[directory->count - 1];
}

static void write_predecessor(const struct new_cluster *cluster, struct span text)
{
    char directory[PATH_MAX], path[PATH_MAX];
    for (uint32_t node = 1; text.size > 0 && node <= cluster->count; node++) {
        new_cluster_path(directory, "node", node);
        join_path(path, directory, PREDECESSOR_FILE);
        if (!durable_replace(path, text, 0600))
            moving_fail("cannot write %s: %s", path, strerror(errno));
    }
}

static void finish(const struct new_cluster *cluster, const char *data)
{
    char from[PATH_MAX], to[PATH_MAX], quoted[2 * PATH_MAX];
    for (uint32_t node = 1; node <= cluster->count; node++)
        require_written(refounding_write(&cluster->refounding, moving_heap(), cluster->disks[node - 1], node), node);
    for (uint32_t node = 1; node <= cluster->count; node++) {
        new_cluster_path(from, "node", node);
        join_path(to, data, strrchr(from, '/') + 1);
        if (rename(from, to) != 0)
            moving_fail("cannot make %s: %s", to, strerror(errno));
    }
    backup_sync_name(unfinished);
    if (!up_data_mark(data, (int)cluster->count, UP_ROOT_RESTORED))
        moving_fail("cannot write in %s: %s", data, strerror(errno));
    backup_sync_name(data);
    moving_say("%s/node-N is the data directory for `lockstep server --id N --protocol %s%s`", data,
               cluster->refounding.protocol->name, cluster->count > 1 ? " --peers ..." : "");
    if (cluster->voters < cluster->count)
        moving_say("Nodes 1 to %" PRIu32
                   " vote in default, and only they belong in --peers. Start the other nodes with "
                   "--join instead.",
                   cluster->voters);
    moving_say("To start all here:\n  lockstep up --data %s --nodes %" PRIu32 " --protocol %s",
               words_for_shell(data, quoted, sizeof quoted), cluster->count, cluster->refounding.protocol->name);
}

bool new_cluster_write(const struct new_cluster_wish *wish, const struct group_source *source)
{
    struct revival *first = source->first;
    invariant(revival_status(first).origin->group == 0, "a source begins with the group default");
    struct new_cluster cluster = {.first = first};
    struct directory_group own = {.name = "default", .service = "kv"};
    lay_out(&cluster, wish, source->at_one_point);
    moving_require_memory(revival_note_commits(first, &cluster.refounding));
    end_splits(&cluster.refounding.directory, source);
    directory_init(&cluster.former, moving_heap());
    moving_require_memory(directory_copy(&cluster.former, &cluster.refounding.directory));
    if (source->at_one_point)
        write_groups_of_point(&cluster, source);
    else if (!write_settled_groups(&cluster, source))
        return false;
    if (cluster.refounding.directory.shard_count > 0)
        require_protocol_for_shards(&cluster);
    if (source->later_names != NULL)
        write_group(&cluster, add_later_names(&cluster, source->later_names), source->later_names_state);
    snprintf(own.protocol, sizeof own.protocol, "%s", cluster.refounding.protocol->name);
    write_group(&cluster, &own, first); /* last, for its state holds the others' members */
    write_remaining_groups(&cluster);
    revival_free(first);
    partial_report(&cluster.refounding.histories, &cluster.former);
    write_predecessor(&cluster, wish->predecessor);
    finish(&cluster, wish->data);
    return true;
}
