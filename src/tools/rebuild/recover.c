/* lockstep recover: a new cluster from the data directories that are left of one without a majority.
 *
 * Opening a directory changes it, so copies are opened, as the nodes that they belong to. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "base/hash.h"
#include "base/heap_system.h"
#include "tools/backup/backup_time.h"
#include "tools/rebuild/sources/copies.h"
#include "tools/rebuild/sources/copy_chapter.h"
#include "tools/rebuild/sources/lost_identity.h"
#include "tools/rebuild/sources/predecessor.h"
#include "tools/rebuild/sources/site_point.h"
#include "tools/rebuild/sources/skipping.h"
#include "tools/cli.h"
#include "contract/text.h"
#include "host/real/clock.h"
#include "host/real/disk_home.h"
#include "host/real/host_internal.h"
#include "node/node_members.h"
#include "protocol/registry.h"
#include "service/directory/kv_groups.h"
#include "storage/mirror/mirror.h"

enum { LIST_TEXT_SIZE = 11 * ROSTER_MEMBERS_MAX };

struct former_nodes {
    uint32_t count, ids[ROSTER_NODES_MAX];
};

struct wish {
    struct new_cluster_wish cluster;
    struct former_nodes former;
    uint64_t memory_bytes_max;
    struct lost_identity_wish lost;
    const char *empty;
    struct skip_wish skip;
    bool promote, latest, allows_partial;
};

struct survivor {
    const char *path;
    struct identity identity;
    bool lost_identity; /* so it has one that is made up, with another number of the cluster */
    struct group_origin origin;
    struct group_spec spec;
    uint32_t peers[ROSTER_MEMBERS_MAX];
    struct node_options options;
    struct heap *heap;
    struct node *node;
};

struct recovery {
    struct wish wish;
    struct survivor *survivors;
    struct node *nodes[ROSTER_NODES_MAX]; /* of the survivors */
    uint32_t count, opened;               /* a directory may be opened twice */
    struct copies copies;
    struct last_resort *last_resort;
};

static void copy_file(const char *directory, const char *copy, const char *name)
{
    char from[PATH_MAX], to[PATH_MAX];
    struct stat status;
    uv_fs_t request;
    join_path(from, directory, name);
    join_path(to, copy, name);
    if (stat(from, &status) == 0 && !S_ISREG(status.st_mode))
        return;
    int error = uv_fs_copyfile(NULL, &request, from, to, UV_FS_COPYFILE_FICLONE, NULL);
    uv_fs_req_cleanup(&request);
    if (error < 0 || chmod(to, 0600) != 0)
        moving_fail("cannot copy %s to %s: %s", from, to, strerror(error < 0 ? -error : errno));
}

/* Of two mirrored directories one is named, and it cannot say whether the other is newer. */
static struct disk *check_side(struct disk *disk, const char *path)
{
    char why[512];
    enum mirror_word word;
    struct heap *heap = heap_create_system((size_t)1 << 20);
    if (heap == NULL)
        moving_fail("there is no memory to read %s", path);
    int error = mirror_check_single(disk, heap, path, &word, why, sizeof why);
    heap_destroy_system(heap);
    if (word == MIRROR_SAYS_FILLING)
        moving_fail("%s was being filled from its mirror and is not whole; name the other directory", path);
    if (error != OK)
        fprintf(stderr,
                "lockstep recover: warning: %s is one of two mirrored directories; if the node has logged that it is "
                "away, the other one is newer\n",
                path);
    return disk;
}

/* It leaves errno as it is. */
static bool has_log(DIR *directory, const char *path)
{
    int error = errno;
    bool found = false;
    for (const struct dirent *entry; !found && (entry = next_entry(directory, path)) != NULL;)
        found = strncmp(entry->d_name, "log-", 4) == 0;
    rewinddir(directory);
    errno = error;
    return found;
}

static struct disk *open_copy(const char *path, uint32_t number)
{
    char copy[PATH_MAX];
    DIR *directory = opendir(path);
    if (directory == NULL || (faccessat(dirfd(directory), "identity", R_OK, 0) != 0 && !has_log(directory, path))) {
        int error = errno;
        if (directory != NULL && faccessat(dirfd(directory), MIRROR_NOTE_NAME, F_OK, 0) == 0)
            moving_fail("%s is one of two mirrored directories and is not whole; name the other directory", path);
        moving_fail("cannot read %s/identity: %s; name the --data of a former node", path, strerror(error));
    }
    int lock = openat(dirfd(directory), DISK_LOCK_NAME, O_RDONLY | O_CLOEXEC); /* held to the end */
    if (lock >= 0 && flock(lock, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        moving_fail("a node is running on %s; stop all nodes of the former cluster first", path);
    new_cluster_path(copy, "former", number);
    (void)mkdir(copy, 0700); /* else the first file tells */
    for (const struct dirent *entry; (entry = next_entry(directory, path)) != NULL;)
        copy_file(path, copy, entry->d_name);
    closedir(directory);
    return check_side(new_cluster_disk(copy), path);
}

static bool is_among(const uint32_t *ids, uint32_t count, uint32_t node)
{
    for (uint32_t i = 0; i < count; i++)
        if (ids[i] == node)
            return true;
    return false;
}

/* A log is executed with the members that it began with, whoever they became later. A founder has recorded them, unless
 * its directory is from an earlier release. */
static uint32_t list_founders(const struct identity *identity, const struct former_nodes *former,
                              uint32_t out[ROSTER_MEMBERS_MAX])
{
    bool recorded = is_among(identity->founders.ids, identity->founders.count, identity->node);
    const uint32_t *ids = recorded ? identity->founders.ids : former->ids;
    uint32_t count = recorded ? identity->founders.count : former->count;
    struct roster roster = {0};
    for (uint32_t i = 0; i < count && roster.seat_count < ROSTER_MEMBERS_MAX; i++) /* more nodes are in a roster */
        roster_seat(&roster, ids[i])->flags = SEAT_MEMBER;
    return roster_list(&roster, SEAT_MEMBER, out);
}

/* As host/real/host_node.c makes it from a server's options. */
static void describe(struct survivor *survivor, const struct wish *wish, struct disk *disk)
{
    const struct identity *identity = &survivor->identity;
    struct group_origin *origin = &survivor->origin;
    struct node_options *options = &survivor->options;
    *origin = (struct group_origin){.hash_key = {hash_mix(identity->tag, 1), hash_mix(identity->tag, 2)},
                                    .service_bytes_max = wish->memory_bytes_max,
                                    .name = "default",
                                    .protocol = protocol_find(identity->protocol),
                                    .service = &kv_groups_service};
    if (origin->protocol == NULL && identity->protocol[0] != '\0' && lessons_missing() != NULL)
        moving_fail("%s was written by %s; %s", survivor->path, identity->protocol, lessons_missing());
    if (origin->protocol == NULL)
        moving_fail("%s does not say which protocol wrote it; start its node once with this build", survivor->path);
    origin->founder_count = list_founders(identity, &wish->former, origin->founders);
    origin->k = (origin->founder_count - 1) / (origin->protocol->members_for_k == MEMBERS_3K_PLUS_1 ? 3 : 2);
    survivor->spec = origin_spec(origin, identity->node);
    if (wish->cluster.former_command_bytes_max != 0)
        survivor->spec.tuning.command_bytes_max = wish->cluster.former_command_bytes_max;
    node_options_default(options);
    for (uint32_t i = 0; i < origin->founder_count; i++)
        if (origin->founders[i] != identity->node)
            survivor->peers[options->peer_count++] = origin->founders[i];
    options->peers = survivor->peers;
    options->id = identity->node;
    options->cluster_name = identity->name;
    options->cluster = identity->tag;
    options->groups = &survivor->spec;
    options->group_count = 1;
    options->groups_max = DIRECTORY_GROUPS_MAX;
    options->disk = disk;
    options->region_make = backup_memory.region_make;
    options->sparse_region_make = host_make_sparse_heap;
    options->group_spare_bytes = HOST_GROUP_SPARE_BYTES;
    options->region_free = backup_memory.region_free;
    options->wall_ns = clock_wall_ns();
}

static void require_listed(const struct survivor *survivor, const struct former_nodes *former, uint32_t node)
{
    if (!is_among(former->ids, former->count, node))
        moving_fail("%s knows of node %" PRIu32 ", which --former-nodes lacks; list the lost ones too", survivor->path,
                    node);
}

/* What commands did depends on who the members were, and before their first change only the options said so. */
static void check_former(const struct survivor *survivor, const struct former_nodes *former)
{
    const struct directory *directory = node_directory(survivor->node);
    if (node_roster_version(survivor->node, 0) > 0)
        return;
    require_listed(survivor, former, survivor->identity.node);
    for (uint32_t i = 0; i < survivor->identity.life_count; i++)
        require_listed(survivor, former, survivor->identity.lives[i].node);
    for (uint32_t place = 0; place < directory->count; place++)
        for (uint32_t i = 0; i < directory->groups[place].member_count; i++)
            require_listed(survivor, former, directory->groups[place].members[i]);
}

/* ---- opening ---- */

/* A restored cluster has the tag of its original, so tags tell less than numbers do. */
static bool may_share_cluster(const struct survivor *one, const struct survivor *other)
{
    if (!one->lost_identity && !other->lost_identity)
        return one->identity.cluster == other->identity.cluster;
    return one->identity.tag == other->identity.tag;
}

static void check_same_cluster(const struct recovery *recovery, const struct survivor *survivor)
{
    for (const struct survivor *each = recovery->survivors; each < survivor; each++) {
        if (!may_share_cluster(each, survivor))
            moving_fail("%s and %s belong to different clusters", each->path, survivor->path);
        const struct survivor *whole = survivor->lost_identity ? each : survivor;
        if (each->lost_identity != survivor->lost_identity &&
            strcmp(whole->identity.protocol, recovery->wish.lost.protocol) != 0)
            moving_fail("--former-protocol %s: %s was written with %s", recovery->wish.lost.protocol, whole->path,
                        whole->identity.protocol);
    }
}

static void open_survivor(struct recovery *recovery, const char *path)
{
    struct survivor *survivor = &recovery->survivors[recovery->count++];
    struct disk *disk = open_copy(path, ++recovery->opened);
    char why[512] = "";
    *survivor = (struct survivor){.path = path};
    int error = identity_read(disk, moving_heap(), &survivor->identity);
    survivor->lost_identity = error == ERROR_NOT_FOUND || error == ERROR_CORRUPT;
    if (survivor->lost_identity && recovery->wish.promote)
        moving_fail("%s/identity is missing or damaged, and --promote needs it to stop the former nodes; name another "
                    "replica, or give --at-point instead and stop them by hand",
                    path);
    if (survivor->lost_identity)
        survivor->identity = lost_identity_replace(&recovery->wish.lost, disk, path);
    else if (error != OK)
        moving_fail("cannot use %s/identity: %s", path, error_text(error));
    if (survivor->identity.standing != STANDING_MEMBER)
        moving_fail("%s holds no data: it is a gateway's, or its node never took part", path);
    check_same_cluster(recovery, survivor);
    describe(survivor, &recovery->wish, disk);
    survivor->options.last_resort = recovery->last_resort;
    survivor->heap = backup_memory.region_make(node_heap_size(&survivor->options));
    moving_require_memory(survivor->heap != NULL);
    error = node_create(&survivor->node, survivor->heap, &survivor->options, why, sizeof why);
    if (error != OK)
        moving_fail("cannot open %s with these --former-nodes: %s", path, why[0] != '\0' ? why : error_text(error));
    recovery->nodes[recovery->count - 1] = survivor->node;
    check_former(survivor, &recovery->wish.former);
    for (uint32_t i = 0; node_finding(survivor->node, i) != NULL; i++)
        moving_say("%s: %s", path, node_finding(survivor->node, i));
}

static void warn_of_former(const struct survivor *survivor, const struct roster *roster, const char *knows,
                           uint32_t node, const char *list_does)
{
    char list[LIST_TEXT_SIZE];
    struct text text = text_begin(list, sizeof list);
    uint32_t voters[ROSTER_MEMBERS_MAX], count = roster_list(roster, SEAT_MEMBER, voters);
    for (uint32_t i = 0; i < count; i++) {
        text_add(&text, i > 0 ? "," : "");
        text_add_u64(&text, voters[i]);
    }
    moving_say("warning: %s %s node %" PRIu32 ", which --former-nodes %s; the voters that it knows are %s. If the "
               "members changed after this node stopped, a later directory has more of the writes",
               survivor->path, knows, node, list_does, list);
}

/* A list that contradicts the latest members is mistaken or out of date, or shows that the directories are older than
 * the operator thinks. These may be all that is left, so it is no reason to refuse them. The list may name former
 * members, and leave out nodes that have no vote. */
static void compare_former(const struct recovery *recovery)
{
    const struct former_nodes *former = &recovery->wish.former;
    const struct survivor *best = recovery->survivors;
    struct roster roster;
    for (const struct survivor *each = best; each < recovery->survivors + recovery->count; each++)
        if (node_roster_version(each->node, 0) > node_roster_version(best->node, 0))
            best = each;
    if (!node_roster(best->node, 0, &roster))
        return;
    for (const struct seat *seat = roster.seats; seat < roster.seats + roster.seat_count; seat++)
        if ((seat->flags & SEAT_MEMBER) != 0 && !is_among(former->ids, former->count, seat->node))
            warn_of_former(best, &roster, "knows of", seat->node, "lacks");
    for (const uint32_t *id = former->ids; id < former->ids + former->count; id++)
        if (roster.version > 0 ? *id > roster.highest : roster_place(&roster, *id) < 0)
            warn_of_former(best, &roster, "knows of no", *id, "lists");
}

/* ---- --at-point ---- */

static struct revival *state_at_point(void *context, const struct directory_group *group)
{
    struct copied_point *point = context;
    for (uint32_t place = 1; place < point->survey.last.count; place++)
        if (point->survey.last.groups[place].group == group->number)
            return survey_revive(point->chapter, &point->survey, place);
    return NULL; /* it has no stream */
}

/* An old copy of one group would take all the others back to its time. */
static void check_none_is_left(const struct recovery *recovery, const struct point *point)
{
    for (uint32_t place = 1; !recovery->wish.promote && place < point->count; place++) {
        const struct salvaged_copy *copy = salvage_of_group(&recovery->copies.salvage, point->groups[place].group);
        if (copy != NULL && copy->may_be_left)
            moving_fail("%s has lost the file groups, and its node seems to have left group %s, so its copy may be "
                        "old; add the data directory of a member, or give --latest, without --at-point",
                        copy->source, copy->status.origin->name);
    }
}

static void write_point(const struct recovery *recovery, struct copied_point *point)
{
    moving_say("all groups go back to their last common point, of %s; what was written later is lost",
               time_text(point->survey.last.time_ns).text);
    (void)new_cluster_write(&recovery->wish.cluster, survey_revive(point->chapter, &point->survey, 0),
                            &(struct group_source){.context = point, .state_of = state_at_point});
}

static void write_last_point(const struct recovery *recovery)
{
    struct copied_point point;
    if (!copied_point_find(&point, recovery->nodes, recovery->count, &recovery->copies.salvage))
        moving_fail(
            "these directories have no point that is common to all groups, since %s; name other directories, or "
            "%s, which may tear transactions",
            recovery->wish.promote ? "their replicas lack a group, had not caught up yet or had a full disk"
                                   : "they lack a group or one has just written a checkpoint",
            recovery->wish.promote ? "add --latest" : "give --latest instead of --at-point");
    check_none_is_left(recovery, &point.survey.last);
    write_point(recovery, &point);
}

static bool leaves_out(const struct wish *wish)
{
    return wish->empty != NULL || wish->skip.fatal || wish->skip.entries != NULL;
}

/* The ends of the groups' copies, or else the last point. */
static void write_latest(struct recovery *recovery)
{
    struct copied_point point;
    struct revival *first = copies_choose_first(&recovery->copies);
    const struct group_source source = copies_source(&recovery->copies);
    if (new_cluster_write(&recovery->wish.cluster, first, &source))
        return;
    if (leaves_out(&recovery->wish) ||
        !copied_point_find(&point, recovery->nodes, recovery->count, &recovery->copies.salvage))
        moving_fail("the ends of these groups may not make one whole state, and %s. Add a survivor that got further, "
                    "restore a backup, or accept what is said above with --latest",
                    leaves_out(&recovery->wish) ? "--empty and --skip do not go back to a common point"
                                                : "the directories have no common point");
    check_none_is_left(recovery, &point.survey.last);
    moving_say("the ends of these groups may not make one whole state, so they are not used; --latest would use them");
    recovery->wish.cluster.at_one_point = true;
    write_point(recovery, &point);
}

/* ---- --promote ---- */

/* A switch of sites leaves its replicas listed. One that it has not given a vote yet may still be promoted. */
static bool is_standby(const struct survivor *survivor)
{
    struct roster roster;
    return node_replica(survivor->node, survivor->identity.node) != NULL && node_roster(survivor->node, 0, &roster) &&
           !roster_has(&roster, survivor->identity.node, SEAT_MEMBER);
}

static void prepare_promotion(struct recovery *recovery)
{
    for (const struct survivor *each = recovery->survivors; each < recovery->survivors + recovery->count; each++)
        if (!is_standby(each))
            moving_fail("%s is not the directory of a replica; name those of the standby site, or leave --promote out",
                        each->path);
    recovery->wish.cluster.predecessor = predecessor_describe(recovery->nodes, recovery->count,
                                                              recovery->survivors[0].identity.name);
}

/* ---- a site whose replicas share the shards ---- */

/* Only the search for a site's point finds partial ones, so it also serves replicas that hold all shards. */
static bool needs_site_point(const struct wish *wish, const struct survivor *survivor)
{
    return wish->cluster.at_one_point && is_standby(survivor) && node_directory(survivor->node)->shard_count > 0 &&
           (wish->allows_partial || node_replica(survivor->node, survivor->identity.node)->shares);
}

static void close_survivor(struct survivor *survivor)
{
    node_destroy(survivor->node);
    backup_memory.region_free(survivor->heap);
}

/* The first directory is open, and afterwards the last. NULL, with none open: one of them is not a replica's. */
static struct site_copies *read_site(struct recovery *recovery, char **paths, uint32_t count, uint32_t *best_informed)
{
    char path[PATH_MAX];
    uint64_t version = 0;
    new_cluster_path(path, "copies", 1);
    struct site_copies *site = site_copies_create(fopen(path, "w+be"));
    for (uint32_t i = 0; i < count; i++) {
        struct survivor *survivor = &recovery->survivors[i];
        if (i > 0) {
            close_survivor(survivor - 1);
            open_survivor(recovery, paths[i]);
        }
        if (!is_standby(survivor)) {
            close_survivor(survivor);
            site_copies_free(site);
            return NULL;
        }
        copies_add(&(struct copies){0}, &survivor->node, &paths[i], 1); /* it may have lost its file `groups` */
        site_copies_add(site, survivor->node);
        if (node_roster_version(survivor->node, 0) >= version) {
            version = node_roster_version(survivor->node, 0);
            *best_informed = i;
        }
    }
    return site;
}

static void say_lack(const char *group, int64_t until_ns)
{
    if (until_ns == 0)
        moving_say("these directories have no copy of %s", group);
    else
        moving_say("these directories have %s only up to %s", group, time_text(until_ns).text);
}

static void find_site_point(struct wish *wish, struct site_copies *site, struct copied_point *out)
{
    site_copies_lacks(site, say_lack);
    bool has_partial = !wish->allows_partial && site_has_later_partial_point(site);
    if (has_partial)
        moving_say("shards were down at the end; with --allow-partial the other groups keep their later writes");
    if (!site_point_find(site, wish->allows_partial, out))
        moving_fail("these directories have no point that is common to all groups. The replicas of a site share the "
                    "shards, so name the directories of all of them; or %s, which may tear transactions",
                    has_partial     ? "add --allow-partial"
                    : wish->promote ? "add --latest"
                                    : "give --latest instead of --at-point");
    const struct point *point = &out->survey.last;
    for (uint32_t i = 0; i < point->lack_count; i++)
        moving_say("warning: the new cluster lacks %s", lacks_text(&point->lacks[i], 1).text);
    wish->cluster.at_one_point = point->lack_count == 0;
}

/* The first directory is open. False, with none open: they are not all replicas'. */
static bool write_site_point(struct recovery *recovery, char **paths, uint32_t count)
{
    uint32_t best_informed = 0;
    struct copied_point point;
    struct site_copies *site = read_site(recovery, paths, count, &best_informed);
    recovery->count = 0;
    if (site == NULL)
        return false;
    close_survivor(&recovery->survivors[count - 1]);
    open_survivor(recovery, paths[best_informed]);
    compare_former(recovery);
    find_site_point(&recovery->wish, site, &point);
    if (recovery->wish.promote)
        prepare_promotion(recovery);
    close_survivor(recovery->survivors);
    write_point(recovery, &point);
    return true;
}

/* ---- the command ---- */

static void write_cluster(struct recovery *recovery, char **paths, uint32_t count)
{
    struct wish *wish = &recovery->wish;
    open_survivor(recovery, paths[0]);
    if (needs_site_point(wish, recovery->survivors) && write_site_point(recovery, paths, count))
        return;
    while (recovery->count < count)
        open_survivor(recovery, paths[recovery->count]);
    copies_add(&recovery->copies, recovery->nodes, paths, count);
    skipping_check(&wish->skip);
    compare_former(recovery);
    if (wish->promote)
        prepare_promotion(recovery);
    if (wish->cluster.at_one_point)
        write_last_point(recovery);
    else
        write_latest(recovery);
}

static int recover(int argc, char **argv)
{
    static struct recovery recovery;
    struct wish *wish = &recovery.wish;
    int count = subcommand_read(&cli_recover, wish, argc, argv);
    if (count < 1 || count > ROSTER_NODES_MAX || wish->cluster.data == NULL || wish->former.count == 0)
        subcommand_refuse(&cli_recover, "name 1 to 160 data directories, their cluster's --former-nodes, and a new "
                                        "directory with --data");
    if (wish->cluster.at_one_point && (wish->latest || leaves_out(wish)))
        subcommand_refuse(&cli_recover, "--at-point takes all groups as they were, so it does not go with --latest, "
                                        "--empty or --skip");
    if (wish->promote && !wish->latest && leaves_out(wish))
        subcommand_refuse(&cli_recover, "--promote takes all groups as they were at one point; with --empty or --skip, "
                                        "add --latest");
    const struct protocol *former = wish->lost.protocol != NULL ? protocol_find(wish->lost.protocol) : NULL;
    if (wish->lost.protocol != NULL && (former == NULL || former->undelivered == NULL))
        subcommand_refuse(&cli_recover, "--former-protocol is raft, paxos or pbft");
    wish->cluster.at_one_point |= wish->promote && !wish->latest;
    if (wish->allows_partial && !wish->cluster.at_one_point)
        subcommand_refuse(&cli_recover, "--allow-partial chooses a point, so it goes with --promote or --at-point, and "
                                        "not with --latest");
    moving_begin_small("recover");
    new_cluster_begin(&wish->cluster);
    recovery.last_resort = skipping_begin(&wish->skip, argv + 1, count);
    recovery.survivors = heap_alloc_zero(moving_heap(), (size_t)count * sizeof *recovery.survivors);
    moving_require_memory(recovery.survivors != NULL);
    recovery.copies = (struct copies){.empty = wish->empty, .may_tear = wish->latest};
    write_cluster(&recovery, argv + 1, (uint32_t)count);
    skipping_end();
    return CLI_OK;
}

static const char *take_nodes(void *field, const struct option *option, const char *value)
{
    struct former_nodes *former = field;
    (void)option;
    for (char *end;; value = end + 1) {
        unsigned long node = strtoul(value, &end, 10);
        if (node == 0 || node > DIRECTORY_CLIENT_NODE_MAX || (*end != ',' && *end != '\0'))
            return "numbers of nodes, such as 1,2,3";
        if (former->count == ROSTER_NODES_MAX)
            return "at most 160 nodes";
        former->ids[former->count++] = (uint32_t)node;
        if (*end == '\0')
            return NULL;
    }
}

static const struct option options[] = {
    {"former-nodes", 0, OPTION_OWN, "ID,...", OPTION_AT(struct wish, former), .take = take_nodes,
     .help = "all nodes of the former cluster, the lost ones too"},
    {"former-maxmemory", 0, OPTION_BYTES, "SIZE", OPTION_AT(struct wish, memory_bytes_max), 0, INT64_MAX,
     .help = "the --maxmemory of a former PBFT cluster, so that the writes that it refused stay refused"},
    {"former-protocol", 0, OPTION_TEXT, "PROTOCOL", OPTION_AT(struct wish, lost.protocol), 1,
     .help = "the --protocol of the former cluster; it is used only for a directory that has lost its file identity"},
    {"original-level", 0, OPTION_NUMBER, "N", OPTION_AT(struct wish, lost.original_level), LEVEL_OLDEST, LEVEL_NEWEST,
     .help = "the level at which the former cluster began; it is used only if a directory has no file that tells it"},
    {"empty", 0, OPTION_LIST, "GROUP,...", OPTION_AT(struct wish, empty), 1,
     .help = "groups and shards that may begin empty, since none of their members is left"},
    {"at-point", 0, OPTION_ON, NULL, OPTION_AT(struct wish, cluster.at_one_point),
     .help = "take all groups as they were at their last common instant, so that no transaction is torn"},
    {"promote", 0, OPTION_ON, NULL, OPTION_AT(struct wish, promote),
     .help = "promote these replicas of a standby site; the new cluster stops the former one's nodes for good"},
    {"latest", 0, OPTION_ON, NULL, OPTION_AT(struct wish, latest),
     .help = "take each group as far as it has come, although that may tear transactions and repeat messages"},
    {"allow-partial", 0, OPTION_ON, NULL, OPTION_AT(struct wish, allows_partial),
     .help = "for the replicas of a standby site: take a point at which shards were down; those get their last state"},
    {"skip", 0, OPTION_ON, NULL, OPTION_AT(struct wish, skip.fatal),
     .help = "leave out the commands in which one of these nodes has crashed twice"},
    {"skip-entry", 0, OPTION_LIST, "GROUP:INDEX,...", OPTION_AT(struct wish, skip.entries), 1,
     .help = "leave out the commands at these entries of the log"},
    NEW_CLUSTER_OPTIONS(struct wish),
    {0}};

const struct subcommand cli_recover = {
    "recover",
    "make a new cluster from what is left of one that lost its majority",
    recover,
    .argument = "DIR...",
    .options = options,
    .about =
        "Reads the data directories of stopped survivors, without changing them, and writes those of a new cluster,\n"
        "which refuses the former's nodes. Each group goes on from the youngest of its copies.\n"
        "If those may not make one whole state, all groups go back to their last common point.\n"
        "Acknowledged writes that reached no survivor are lost, and unanswered ones that reached one take effect."};
