/* Opening copies of data directories (stopped_nodes.h). */
#include "tools/rebuild/sources/stopped_nodes.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "base/heap_system.h"
#include "base/ids.h"
#include "base/panic.h"
#include "contract/text.h"
#include "host/real/disk_home.h"
#include "host/real/host_node.h"
#include "node/node_members.h"
#include "protocol/registry.h"
#include "storage/mirror/mirror.h"
#include "tools/backup/scratch.h"
#include "tools/rebuild/cluster/new_cluster.h"
#include "tools/rebuild/sources/copies.h"
#include "tools/rebuild/sources/predecessor.h"

enum { LIST_TEXT_SIZE = 11 * ROSTER_MEMBERS_MAX };

struct survivor {
    const char *path;
    struct identity identity;
    bool lost_identity; /* so it has one that is made up, with another number of the cluster */
    struct group_spec spec;
    uint32_t founders[ROSTER_MEMBERS_MAX], peers[ROSTER_MEMBERS_MAX];
    struct node_options options;
    struct heap *heap;
    struct node *node;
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

/* A log is executed with the members that it began with, whoever they became later. A founder has recorded them, unless
 * its directory is from an earlier release. */
static uint32_t list_founders(const struct identity *identity, const struct former_nodes *former,
                              uint32_t out[ROSTER_MEMBERS_MAX])
{
    bool recorded = ids_have(identity->founders.ids, identity->founders.count, identity->node);
    const uint32_t *ids = recorded ? identity->founders.ids : former->ids;
    uint32_t count = recorded ? identity->founders.count : former->count;
    struct roster roster = {0};
    for (uint32_t i = 0; i < count && roster.seat_count < ROSTER_MEMBERS_MAX; i++) /* more nodes are in a roster */
        roster_seat(&roster, ids[i])->flags = SEAT_MEMBER;
    return roster_list(&roster, SEAT_MEMBER, out);
}

static void describe(struct survivor *survivor, const struct stopped_nodes *survivors, struct disk *disk)
{
    const struct identity *identity = &survivor->identity;
    const struct protocol *protocol = protocol_find(identity->protocol);
    if (protocol == NULL && identity->protocol[0] != '\0' && lessons_missing() != NULL)
        moving_fail("%s was written by %s; %s", survivor->path, identity->protocol, lessons_missing());
    if (protocol == NULL)
        moving_fail("%s does not say which protocol wrote it; start its node once with this build", survivor->path);
    uint32_t count = list_founders(identity, &survivors->former, survivor->founders);
    uint32_t k = (count - 1) / (protocol->members_for_k == MEMBERS_3K_PLUS_1 ? 3 : 2);
    survivor->spec = host_first_group(protocol, identity->node, survivor->founders, count, k);
    survivor->spec.tuning.service_bytes_max = survivors->memory_bytes_max;
    if (survivors->command_bytes_max != 0)
        survivor->spec.tuning.command_bytes_max = survivors->command_bytes_max;
    host_node_options(&survivor->options, &survivor->spec, identity->tag, identity->name, disk, survivor->peers);
    survivor->options.last_resort = survivors->last_resort;
    survivor->options.cache = scratch_cache();
}

static void require_listed(const struct survivor *survivor, const struct former_nodes *former, uint32_t node)
{
    if (!ids_have(former->ids, former->count, node))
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

static void check_same_cluster(const struct stopped_nodes *survivors, const struct survivor *survivor)
{
    for (const struct survivor *each = survivors->list; each < survivor; each++) {
        if (!may_share_cluster(each, survivor))
            moving_fail("%s and %s belong to different clusters", each->path, survivor->path);
        const struct survivor *whole = survivor->lost_identity ? each : survivor;
        if (each->lost_identity != survivor->lost_identity &&
            strcmp(whole->identity.protocol, survivors->lost.protocol) != 0)
            moving_fail("--former-protocol %s: %s was written with %s", survivors->lost.protocol, whole->path,
                        whole->identity.protocol);
    }
}

static void open_survivor(struct stopped_nodes *survivors, const char *path)
{
    struct survivor *survivor = &survivors->list[survivors->count++];
    struct disk *disk = open_copy(path, ++survivors->opened);
    char why[512] = "";
    *survivor = (struct survivor){.path = path};
    int error = identity_read(disk, moving_heap(), &survivor->identity);
    survivor->lost_identity = error == ERROR_NOT_FOUND || error == ERROR_CORRUPT;
    if (survivor->lost_identity && survivors->are_promoted)
        moving_fail("%s/identity is missing or damaged, and --promote needs it to stop the former nodes; name another "
                    "replica, or give --at-point instead and stop them by hand",
                    path);
    if (survivor->lost_identity)
        survivor->identity = lost_identity_replace(&survivors->lost, disk, path);
    else if (error != OK)
        moving_fail("cannot use %s/identity: %s", path, error_text(error));
    if (survivor->identity.standing != STANDING_MEMBER)
        moving_fail("%s holds no data: it is a gateway's, or its node never took part", path);
    check_same_cluster(survivors, survivor);
    describe(survivor, survivors, disk);
    survivor->heap = host_make_heap(node_heap_size(&survivor->options));
    moving_require_memory(survivor->heap != NULL);
    error = node_create(&survivor->node, survivor->heap, &survivor->options, why, sizeof why);
    if (error != OK)
        moving_fail("cannot open %s with these --former-nodes: %s", path, why[0] != '\0' ? why : error_text(error));
    survivors->nodes[survivors->count - 1] = survivor->node;
    check_former(survivor, &survivors->former);
    for (uint32_t i = 0; node_finding(survivor->node, i) != NULL; i++)
        moving_say("%s: %s", path, node_finding(survivor->node, i));
}

void stopped_nodes_close_last(struct stopped_nodes *survivors)
{
    invariant(survivors->count > 0, "a node is open");
    node_destroy(survivors->list[survivors->count - 1].node);
    heap_destroy_system(survivors->list[survivors->count - 1].heap);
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
void stopped_nodes_compare_former(const struct stopped_nodes *survivors)
{
    const struct former_nodes *former = &survivors->former;
    const struct survivor *best = survivors->list;
    struct roster roster;
    for (const struct survivor *each = best; each < survivors->list + survivors->count; each++)
        if (node_roster_version(each->node, 0) > node_roster_version(best->node, 0))
            best = each;
    if (!node_roster(best->node, 0, &roster))
        return;
    for (const struct seat *seat = roster.seats; seat < roster.seats + roster.seat_count; seat++)
        if ((seat->flags & SEAT_MEMBER) != 0 && !ids_have(former->ids, former->count, seat->node))
            warn_of_former(best, &roster, "knows of", seat->node, "lacks");
    for (const uint32_t *id = former->ids; id < former->ids + former->count; id++)
        if (roster.version > 0 ? *id > roster.highest : roster_place(&roster, *id) < 0)
            warn_of_former(best, &roster, "knows of no", *id, "lists");
}

/* ---- a standby site ---- */

/* A switch of sites leaves its replicas listed. One that it has not given a vote yet may still be promoted. */
static bool is_standby(const struct survivor *survivor)
{
    struct roster roster;
    return node_replica(survivor->node, survivor->identity.node) != NULL && node_roster(survivor->node, 0, &roster) &&
           !roster_has(&roster, survivor->identity.node, SEAT_MEMBER);
}

struct span stopped_nodes_promote(const struct stopped_nodes *survivors)
{
    for (const struct survivor *each = survivors->list; each < survivors->list + survivors->count; each++)
        if (!is_standby(each))
            moving_fail("%s is not the directory of a replica; name those of the standby site, or leave --promote out",
                        each->path);
    return predecessor_describe(survivors->nodes, survivors->count, survivors->list[0].identity.name);
}

/* Only the search for a site's point finds partial ones, so it also serves replicas that hold all shards. */
static bool needs_site_point(const struct survivor *survivor, bool allows_partial)
{
    return is_standby(survivor) && node_directory(survivor->node)->shard_count > 0 &&
           (allows_partial || node_replica(survivor->node, survivor->identity.node)->shares);
}

/* The first directory is open. NULL, with none open: one of them is not a replica's. */
static struct site_copies *read_site(struct stopped_nodes *survivors)
{
    char path[PATH_MAX];
    uint64_t version = 0;
    uint32_t best_informed = 0;
    new_cluster_path(path, "copies", 1);
    struct site_copies *site = site_copies_create(fopen(path, "w+be"));
    for (uint32_t i = 0; i < survivors->path_count; i++) {
        struct survivor *survivor = &survivors->list[i];
        if (i > 0)
            open_survivor(survivors, survivors->paths[i]);
        if (!is_standby(survivor)) {
            stopped_nodes_close_last(survivors);
            survivors->count = 0;
            site_copies_free(site);
            return NULL;
        }
        copies_add(&(struct copies){0}, &survivor->node, &survivors->paths[i], 1); /* it may have lost `groups` */
        site_copies_add(site, survivor->node);
        if (node_roster_version(survivor->node, 0) >= version) {
            version = node_roster_version(survivor->node, 0);
            best_informed = i;
        }
        stopped_nodes_close_last(survivors);
    }
    survivors->count = 0;
    open_survivor(survivors, survivors->paths[best_informed]);
    return site;
}

struct site_copies *stopped_nodes_open(struct stopped_nodes *survivors, bool seeks_point, bool allows_partial)
{
    invariant(survivors->path_count > 0 && survivors->path_count <= ROSTER_NODES_MAX, "the directories fit the lists");
    survivors->list = moving_allocate(survivors->path_count * sizeof *survivors->list);
    open_survivor(survivors, survivors->paths[0]);
    bool is_site = seeks_point && needs_site_point(survivors->list, allows_partial);
    struct site_copies *site = is_site ? read_site(survivors) : NULL;
    while (site == NULL && survivors->count < survivors->path_count)
        open_survivor(survivors, survivors->paths[survivors->count]);
    return site;
}
