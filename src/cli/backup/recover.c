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
#include "cli/backup/backup_time.h"
#include "cli/backup/new_cluster.h"
#include "cli/backup/skipping.h"
#include "cli/cli.h"
#include "host/real/clock.h"
#include "host/real/disk_home.h"
#include "host/real/host_internal.h"
#include "node/node_members.h"
#include "protocol/registry.h"
#include "service/directory/directory_shards.h"
#include "service/directory/kv_groups.h"

struct wish {
    struct new_cluster_wish cluster;
    struct roster former;
    uint64_t memory_bytes_max;
    const char *empty;
    struct skip_wish skip;
};

struct survivor {
    const char *path;
    struct identity identity;
    struct group_origin origin;
    struct group_spec spec;
    uint32_t peers[ROSTER_MEMBERS_MAX];
    struct node_options options;
    struct node *node;
};

struct recovery {
    struct wish wish;
    struct survivor survivors[ROSTER_MEMBERS_MAX];
    uint32_t count;
    struct last_resort *last_resort;
};

/* ---- opening ---- */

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

static struct disk *open_copy(const char *path, uint32_t number)
{
    char copy[PATH_MAX];
    DIR *directory = opendir(path);
    if (directory == NULL || faccessat(dirfd(directory), "identity", R_OK, 0) != 0)
        moving_fail("cannot read %s/identity: %s; name the --data of a former node", path, strerror(errno));
    int lock = openat(dirfd(directory), DISK_LOCK_NAME, O_RDONLY | O_CLOEXEC); /* held to the end */
    if (lock >= 0 && flock(lock, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        moving_fail("a node is running on %s; stop all nodes of the former cluster first", path);
    new_cluster_path(copy, "former", number);
    (void)mkdir(copy, 0700); /* else the first file tells */
    for (const struct dirent *entry; (entry = next_entry(directory, path)) != NULL;)
        copy_file(path, copy, entry->d_name);
    closedir(directory);
    return new_cluster_disk(copy);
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
    if (origin->protocol == NULL)
        moving_fail("%s does not say which protocol wrote it; start its node once with this build", survivor->path);
    origin->founder_count = roster_list(&wish->former, SEAT_MEMBER, origin->founders);
    origin->k = (origin->founder_count - 1) / (origin->protocol->members_for_k == MEMBERS_3K_PLUS_1 ? 3 : 2);
    survivor->spec = origin_spec(origin, identity->node);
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

static void require_listed(const struct survivor *survivor, const struct roster *roster, uint32_t node)
{
    if (roster_place(roster, node) < 0)
        moving_fail("%s knows of node %" PRIu32 ", which --former-nodes lacks; list the lost ones too", survivor->path,
                    node);
}

/* What commands did depends on who the members were, and before their first change only the options said so. */
static void check_former(const struct survivor *survivor)
{
    const struct directory *directory = node_directory(survivor->node);
    struct roster roster;
    if (!node_roster(survivor->node, 0, &roster) || roster.version > 0)
        return;
    require_listed(survivor, &roster, survivor->identity.node);
    for (uint32_t i = 0; i < survivor->identity.life_count; i++)
        require_listed(survivor, &roster, survivor->identity.lives[i].node);
    for (uint32_t place = 0; place < directory->count; place++)
        for (uint32_t i = 0; i < directory->groups[place].member_count; i++)
            require_listed(survivor, &roster, directory->groups[place].members[i]);
}

static void open_survivor(struct recovery *recovery, const char *path)
{
    struct survivor *survivor = &recovery->survivors[recovery->count++];
    struct disk *disk = open_copy(path, recovery->count);
    char why[512] = "";
    survivor->path = path;
    int error = identity_read(disk, moving_heap(), &survivor->identity);
    if (error != OK)
        moving_fail("cannot use %s/identity: %s", path, error_text(error));
    if (survivor->identity.standing != STANDING_MEMBER)
        moving_fail("%s holds no data: it is a gateway's, or its node never took part", path);
    if (survivor->identity.cluster != recovery->survivors[0].identity.cluster)
        moving_fail("%s and %s belong to different clusters", recovery->survivors[0].path, path);
    describe(survivor, &recovery->wish, disk);
    survivor->options.last_resort = recovery->last_resort;
    struct heap *heap = backup_memory.region_make(node_heap_size(&survivor->options));
    moving_require_memory(heap != NULL);
    error = node_create(&survivor->node, heap, &survivor->options, why, sizeof why);
    if (error != OK)
        moving_fail("cannot open %s with these --former-nodes: %s", path, why[0] != '\0' ? why : error_text(error));
    check_former(survivor);
    for (uint32_t i = 0; node_finding(survivor->node, i) != NULL; i++)
        moving_say("%s: %s", path, node_finding(survivor->node, i));
}

/* ---- choosing ---- */

/* A deposed leader's log may be the longer, but not the younger. One that ends with its checkpoint tells no time. */
static bool is_ahead(struct revival_status one, struct revival_status other)
{
    bool timed = one.time_ns != 0 && other.time_ns != 0 && one.time_ns != other.time_ns;
    return timed ? one.time_ns > other.time_ns : one.index > other.index;
}

static struct revival *best_copy(const struct recovery *recovery, uint32_t group)
{
    struct revival *best = NULL;
    struct revival_status status = {0};
    const char *path = "";
    for (const struct survivor *survivor = recovery->survivors; survivor < recovery->survivors + recovery->count;
         survivor++) {
        struct revival *copy = revival_salvage(survivor->node, group, moving_heap());
        if (node_failure(survivor->node) != NULL)
            moving_fail("%s: %s", survivor->path, node_failure(survivor->node));
        if (copy == NULL || !is_ahead(revival_status(copy), status))
            continue;
        best = copy;
        status = revival_status(copy);
        path = survivor->path;
    }
    if (best != NULL)
        moving_say("group %s: %s reaches index %" PRIu64 " (%s); what was written later is lost", status.origin->name,
                   path, status.index, status.time_ns != 0 ? time_text(status.time_ns).text : "its checkpoint");
    return best;
}

static struct revival *salvage(void *context, const struct directory_group *group)
{
    const struct recovery *recovery = context;
    struct revival *best = best_copy(recovery, group->number);
    if (best != NULL || group->shard.standing == SHARD_RESERVED)
        return best;
    if (directory_is_shard(group))
        moving_fail("these directories have nothing of %s, which has slots %" PRIu32 " to %" PRIu32 ". A shard cannot "
                    "begin empty; add the data directory of one of its members, or restore a backup",
                    group->name, group->shard.first_slot, group->shard.end_slot - 1);
    for (const char *at = recovery->wish.empty; at != NULL && *at != '\0'; at += strspn(at, ",")) {
        if (span_equal(span_of(at, strcspn(at, ",")), span_string(group->name)))
            return NULL;
        at += strcspn(at, ",");
    }
    moving_fail("these directories have nothing of group %s; add that of one of its members, or give up its data with "
                "--empty %s",
                group->name, group->name);
}

static int recover(int argc, char **argv)
{
    static struct recovery recovery;
    struct wish *wish = &recovery.wish;
    int count = subcommand_read(&cli_recover, wish, argc, argv);
    if (count < 1 || count > ROSTER_MEMBERS_MAX || wish->cluster.data == NULL || wish->former.seat_count == 0)
        subcommand_refuse(&cli_recover, "name 1 to 16 data directories, their cluster's --former-nodes, and a new "
                                        "directory with --data");
    moving_begin_small("recover");
    new_cluster_begin(&wish->cluster);
    recovery.last_resort = skipping_begin(&wish->skip, argv + 1, count);
    for (int i = 1; i <= count; i++)
        open_survivor(&recovery, argv[i]);
    struct revival *first = best_copy(&recovery, 0);
    if (first == NULL)
        moving_fail("these directories have nothing of group default; take another node's, or restore a backup");
    new_cluster_write(&wish->cluster, first, salvage, &recovery);
    skipping_end();
    return CLI_OK;
}

static const char *take_nodes(void *field, const struct option *option, const char *value)
{
    struct roster *roster = field;
    (void)option;
    for (char *end;; value = end + 1) {
        unsigned long node = strtoul(value, &end, 10);
        if (node == 0 || node > DIRECTORY_CLIENT_NODE_MAX || (*end != ',' && *end != '\0') ||
            roster->seat_count == ROSTER_MEMBERS_MAX)
            return "up to 16 numbers of nodes, such as 1,2,3";
        roster_seat(roster, (uint32_t)node)->flags = SEAT_MEMBER;
        if (*end == '\0')
            return NULL;
    }
}

static const struct option options[] = {
    {"former-nodes", 0, OPTION_OWN, "ID,...", OPTION_AT(struct wish, former), .take = take_nodes,
     .help = "all nodes of the former cluster, the lost ones too"},
    {"former-maxmemory", 0, OPTION_BYTES, "SIZE", OPTION_AT(struct wish, memory_bytes_max), 0, INT64_MAX,
     .help = "under pbft: its --maxmemory, so that what it refused stays refused"},
    {"empty", 0, OPTION_LIST, "GROUP,...", OPTION_AT(struct wish, empty), 1,
     .help = "groups that may begin empty, since none of their members is left"},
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
        "Acknowledged writes that reached no survivor are lost, and unanswered ones that reached one take effect."};
