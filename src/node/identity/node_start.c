/* Opening a node's directory: whose is it, what does it hold, and what may its members still promise?
 *
 *   empty directory, certainly new or without peers         FIRST: nothing was ever promised
 *   empty directory                                         the node asks the others which of the two it is (node_arrive.c)
 *   log and checkpoint whole                                RESTARTED
 *   damage                                                  RESTARTED with gaps: the protocol sees RESTORE_GAP
 *   whole, but older than what others know of               AMNESIAC: what it promised since is lost
 *
 * What the members have is restored by node_restore.c. Beside it there are two files that can be had again:
 *
 *   identity  Without it the node does not know its cluster's number, nor which disks were lost: it asks the others, as one
 *             with an empty directory does, and begins a new life with what it has. (Alone it just begins one, once it
 *             knows the level at which its cluster began: original_level.c.)
 *   groups    The directory of groups is in the state of the first group. Until that is as young as the youngest group
 *             which has something on this disk, such files and records are kept, and nothing is noted; then members are
 *             restored from them (directory/groups_lost.c).
 *
 * The identity is written after the log exists, so a directory with an identity and no log has lost its log. */
#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "base/panic.h"
#include "base/time.h"
#include "node/directory/directory.h"
#include "node/gateway/gateway.h"
#include "node/identity/identity_internal.h"
#include "node/identity/node_founders.h"
#include "node/node_founding.h"
#include "protocol/registry.h"
#include "service/registry.h"
#include "storage/aside.h"

static int refuse(struct opening *opening, int error, const char *text)
{
    snprintf(opening->why, opening->why_size, "%s", text);
    return error;
}

const char *node_protocol_name(const struct node_options *options)
{
    return group_protocol(&options->groups[0])->name;
}

/* Directories of level 1 have nothing noted. */
static bool is_noted(const char *noted, const char *name)
{
    return noted[0] == 0 || name == NULL || strncmp(noted, name, IDENTITY_TEXT_MAX - 1) == 0;
}

/* Of a directory that does not say whose it is. */
static struct identity new_identity(const struct node_options *options)
{
    bool client = !node_capabilities_for(&options->groups[0])->see_levels;
    struct identity identity = {.tag = options->cluster,
                                .node = options->id,
                                .standing = STANDING_NEW,
                                .level = client ? BIRTH_LEVEL_OF_GATEWAY : LEVEL_NEWEST,
                                .birth_level = client ? BIRTH_LEVEL_OF_GATEWAY : LEVEL_NEWEST};
    return identity;
}

/* Of a directory in which nothing was ever stored its starts alone count, whatever else its node was given then. */
static void find_unborn(struct opening *opening)
{
    const struct identity found = opening->identity;
    opening->unborn = opening->fresh = true;
    opening->identity = new_identity(opening->node->options);
    if (found.node != opening->identity.node)
        return;
    opening->identity.incarnation = found.incarnation;
    opening->identity.life_count = found.life_count;
    memcpy(opening->identity.lives, found.lives, sizeof found.lives);
    memcpy(opening->identity.starts, found.starts, sizeof found.starts);
}

static int check_identity(struct opening *opening)
{
    const struct node_options *options = opening->node->options;
    int error = identity_read(opening->node->disk, opening->node->heap, &opening->identity);
    if (error == ERROR_NOT_FOUND || error == ERROR_CORRUPT) {
        opening->fresh = error == ERROR_NOT_FOUND;
        opening->identity = new_identity(options);
        if (error == ERROR_CORRUPT)
            node_find(opening->node, "the file identity is damaged; it is made again");
        return 0;
    }
    if (error == ERROR_VERSION)
        return refuse(opening, error,
                      "the data directory was written by a newer build, whose format this one does not read; "
                      "start that build");
    if (error < 0) {
        snprintf(opening->why, opening->why_size, "the file identity cannot be read: %s", error_text(error));
        return error;
    }
    if (opening->identity.standing == STANDING_NEW && node_can(opening->node)->join_cluster) {
        find_unborn(opening);
        return 0;
    }
    if (opening->identity.tag != options->cluster || !is_noted(opening->identity.name, options->cluster_name)) {
        snprintf(opening->why, opening->why_size,
                 "the data directory belongs to another cluster%s%s; give the right --data or --cluster-name",
                 opening->identity.name[0] != 0 ? ", " : "", opening->identity.name);
        return ERROR_WRONG_CLUSTER;
    }
    if (!is_noted(opening->identity.protocol, node_protocol_name(options))) {
        snprintf(
            opening->why, opening->why_size,
            "the data directory was written with the protocol %s, and this node is started with %s; give the right "
            "--data or --protocol",
            opening->identity.protocol, node_protocol_name(options));
        return ERROR_WRONG_CLUSTER;
    }
    if (opening->identity.node != options->id) {
        snprintf(opening->why, opening->why_size,
                 "the data directory belongs to node %u, this is node %u; give the right --data or --id, or "
                 "--join if it had joined and has lost the file joined",
                 (unsigned)opening->identity.node, (unsigned)options->id);
        return ERROR_WRONG_NODE;
    }
    return 0;
}

/* Higher than every former one that the directory knows of: the wall clock in milliseconds, then random bits. They are
 * drawn, so that two starts from copies of one directory are not taken for the same. */
static uint64_t next_incarnation(const struct opening *opening)
{
    const struct node_options *options = opening->node->options;
    struct random random;
    random_seed(&random, options->seed);
    uint64_t wall = options->wall_ns > 0 ? (uint64_t)(options->wall_ns / NS_PER_MS) : 1;
    uint64_t by_clock = (wall << 16) | random_below(&random, 1 << 16);
    uint64_t by_count = opening->identity.incarnation + 1 + random_below(&random, 1 << 16);
    return by_clock > by_count ? by_clock : by_count;
}

static enum start_kind judge(const struct opening *opening)
{
    if (!node_can(opening->node)->keep_data) /* it stores nothing and promises nothing */
        return START_FIRST;
    if (opening->identity.forgot)
        return START_AMNESIAC;
    if (opening->restoring[0].has_state) return START_RESTARTED;
    if (opening->alone)
        return START_FIRST; /* nothing was there, or it was accepted that nothing is left */
    if (opening->fresh)
        return START_FIRST; /* or the node asks the others first */
    /* It was here before and nothing is left: unless nothing was ever written, that is lost. */
    if (opening->condition == WAL_NEW)
        return START_AMNESIAC;
    return opening->identity.initialised ? START_RESTARTED : START_AMNESIAC;
}

/* A member of the directory. The note was durable before it could store anything, and one that has stored nothing has
 * promised nothing, unless what it stored is lost. */
static enum start_kind judge_noted(const struct opening *opening, const struct restoring *restoring)
{
    if (member_may_be_outdated(restoring->member, &opening->identity))
        return START_AMNESIAC;
    if (restoring->has_state || restoring->damaged) return START_RESTARTED;
    bool log_lost = opening->condition == WAL_NEW && !opening->fresh;
    if (log_lost || node_group_was_lost(opening->node, restoring->member->spec->group)) return START_AMNESIAC;
    return START_FIRST;
}

static int read_note(struct opening *opening)
{
    struct node *node = opening->node;
    if (!node_can(node)->keep_data)
        return 0;
    int error = node_groups_read(node);
    if (error == ERROR_NOT_FOUND) return 0;
    if (error == ERROR_CORRUPT) {
        node_find(node, "the file groups is damaged; it is made again from the state of group %s",
                  node->members[0]->spec->name);
        opening->note_damaged = true;
        return 0;
    }
    if (error < 0) {
        snprintf(opening->why, opening->why_size, "the file groups cannot be used: %s; is this another node's --data?",
                 error_text(error));
        return error;
    }
    opening->noted = true;
    node_seat_peers(node);
    node_enrol_clients(node);
    for (uint32_t i = 0; i < node->directory.count; i++) {
        const struct directory_group *group = &node->directory.groups[i];
        if (!node_is_to_host(node, group) || node_host_group(node, group) != NULL)
            continue;
        const char *advice = "start the build that created it, or drop the group first";
        bool is_known = protocol_find(group->protocol) != NULL && service_find(group->service) != NULL;
        snprintf(opening->why, opening->why_size,
                 "group %s cannot be restored: this build has no protocol %s with service %s%s; %s", group->name,
                 group->protocol, group->service, is_known ? ", or memory is short" : "",
                 is_known ? advice : lessons_missing_or(advice));
        return ERROR_INVALID;
    }
    return 0;
}

static bool is_hosted(const struct node *node, uint32_t group)
{
    return node_member_of(node, group) != NULL;
}

/* Groups that have something on this disk and no member here: those that were dropped right before the end; or all, if
 * their note is lost. */
static int decide_strangers(struct opening *opening)
{
    struct node *node = opening->node;
    if (!node_has_directory(node)) return 0;
    uint32_t groups[2 * NODE_MEMBERS_MAX], count; /* as many may have been dropped as there are */
    int error = checkpoint_groups(node->disk, groups, 2 * NODE_MEMBERS_MAX, &count);
    if (error < 0)
        return refuse(opening, error, "the files of the data directory cannot be listed");
    bool existed = !opening->fresh || opening->stranger_count > 0 || opening->restoring[0].has_state;
    if (!opening->noted && existed) {
        if (!opening->note_damaged)
            node_find(node, "the file groups is missing; it is made again from the state of group %s",
                      node->members[0]->spec->name);
        opening->note_lost = true;
        node_groups_lost(node, opening->strangers, opening->stranger_count);
        node_groups_lost(node, groups, count);
        for (uint32_t i = 0; opening->alone && i < node->inventory.group_count; i++) /* all of it may be gone */
            node_groups_lost(node, &node->inventory.groups[i].group, 1);
        return 0;
    }
    for (uint32_t i = 0; i < opening->stranger_count; i++)
        wal_forget(node->wal, opening->strangers[i]);
    for (uint32_t i = 0; error == 0 && i < count; i++)
        if (!is_hosted(node, groups[i]))
            error = checkpoint_remove_all(node->disk, groups[i]);
    return error < 0 ? refuse(opening, error, "checkpoints of groups that were dropped cannot be removed") : 0;
}

/* Before any member stores or sends: what this start means for groups that are yet to come. */
static int write_note(struct opening *opening)
{
    struct node *node = opening->node;
    if (!node_has_directory(node) || node->undecided_count > 0)
        return 0;
    bool amnesiac = node->arriving || node->members[0]->start.kind == START_AMNESIAC ||
                    node->first_from == FIRST_FROM_UNKNOWN;
    if (opening->noted && (!amnesiac || node->first_from == FIRST_FROM_UNKNOWN)) return 0;
    int error = node_groups_note(node, amnesiac ? FIRST_FROM_UNKNOWN : 0);
    if (error < 0) return refuse(opening, error, "the file groups cannot be written: is the disk full or read-only?");
    return 0;
}

static void judge_members(struct opening *opening)
{
    struct node *node = opening->node;
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member *member = node->members[i];
        enum start_kind kind = member->home == NULL ? judge(opening) : judge_noted(opening, &opening->restoring[i]);
        member->start = (struct event_start){.kind = kind,
                                             .incarnation = node->incarnation,
                                             .position = wal_next_position(node->wal, member->spec->group) - 1};
    }
}

/* Does it stand before the beginning of its cluster, or of its own part in it? */
static bool arrives(const struct opening *opening)
{
    const struct node_options *options = opening->node->options;
    if (!node_can(opening->node)->join_cluster || opening->identity.standing == STANDING_MEMBER)
        return false;
    bool certainly_new = options->init && !node_knows_rosters(opening->node); /* others may have joined a lone server */
    return opening->identity.standing == STANDING_BORN || !(certainly_new || opening->alone);
}

/* What the identity says from now on. A member that may have forgotten promises begins a new life: before anybody hears
 * of it, since the old promises must not be counted beside the new ones. */
static void renew_identity(struct opening *opening)
{
    struct node *node = opening->node;
    const struct node_options *options = node->options;
    struct identity *identity = &opening->identity;
    /* A new loss shows as damage, or in the first group. A member of another group also starts amnesiac because of an
     * earlier loss, for example if it has stored nothing since. The present life began with that loss. */
    bool first_forgot = opening->restoring[0].damaged || node->members[0]->start.kind == START_AMNESIAC;
    bool forgot = opening->note_lost || first_forgot, forgot_all = true;
    for (uint32_t i = 0; i < node->member_count; i++) {
        forgot = forgot || opening->restoring[i].damaged;
        forgot_all = forgot_all && node->members[i]->start.kind == START_AMNESIAC;
    }
    identity->incarnation = node->incarnation;
    if (forgot_all)
        node_forget_starts(identity);
    if (identity->standing != STANDING_MEMBER) { /* certainly new */
        identity->standing = node_can(node)->join_cluster ? STANDING_MEMBER : STANDING_NEW;
        identity->cluster = node_can(node)->join_cluster ? options->cluster : 0;
        if (options->peer_count == 0)
            identity->cluster = founding_number(options->wall_ns, hash_mix(options->seed, options->cluster),
                                                opening->fresh && !opening->restoring[0].has_state);
        identity->initialised = true;
        identity->life_count = 0;
    }
    if (!forgot || opening->alone)
        return;
    identity->since = node->incarnation;
    /* A lost note, or a loss in another group, says nothing against the records of the members that cannot be
     * refilled. */
    if (first_forgot)
        identity->initialised = false;
}

/* The start of a node that has yet to become a member, so that one which stops meanwhile is known to have forgotten
 * nothing. Data without an identity stays so: the next start has to ask about it, too. */
static int note_arrival(struct opening *opening)
{
    struct node *node = opening->node;
    struct identity identity = node->identity;
    bool empty = opening->fresh && opening->stranger_count == 0 && !opening->note_lost;
    for (uint32_t i = 0; i < node->member_count; i++)
        empty = empty && !opening->restoring[i].has_state && !opening->restoring[i].damaged;
    if (identity.standing == STANDING_NEW && !empty)
        return 0;
    identity.incarnation = node->incarnation;
    if (identity.life_count == 0) /* as in a cluster's first list */
        identity.lives[identity.life_count++] = (struct identity_life){.node = node->options->id,
                                                                       .since = node->incarnation};
    return node_identity_write(node, &identity);
}

void node_set_incarnation(struct node *node, uint64_t incarnation)
{
    node->incarnation = incarnation;
    wal_set_incarnation(node->wal, incarnation);
}

int node_stored_tag(struct disk *disk, struct heap *heap, uint64_t *tag)
{
    struct identity identity;
    int error = identity_read(disk, heap, &identity);
    if (error == OK)
        *tag = identity.tag;
    return error == ERROR_NOT_FOUND || error == ERROR_CORRUPT ? wal_stored_cluster(disk, heap, tag) : error;
}

/* This start goes on from the last one, which the identity names apart. */
static void note_last_start(struct identity *identity)
{
    if (identity->incarnation == identity->starts[0])
        return;
    memmove(identity->starts + 1, identity->starts, sizeof identity->starts - sizeof identity->starts[0]);
    identity->starts[0] = identity->incarnation;
}

/* What the last start knew of the others. */
static void take_lives(struct opening *opening)
{
    struct node *node = opening->node;
    note_last_start(&opening->identity);
    node->identity = opening->identity;
    for (uint32_t i = 0; i < node->peer_count; i++)
        node_lives_recall(node, &node->peers[i]);
    for (uint32_t i = 0; i < node->member_count; i++)
        node->members[i]->sessions.level = node->identity.birth_level;
}

/* Without its note, a node that was started alone knows only by their lives that others have joined it. */
static void recall_peers(struct opening *opening)
{
    struct node *node = opening->node;
    const struct identity *identity = &node->identity;
    if (opening->noted || identity->level < LEVEL_OPERATED || identity->standing != STANDING_MEMBER)
        return;
    for (uint32_t i = 0; i < identity->life_count; i++) {
        uint32_t id = identity->lives[i].node;
        struct peer *peer = node_peer_of(node, id) == NULL ? node_peer_add(node, id) : NULL;
        if (peer != NULL) {
            peer->kind = PEER_KIND_NODE;
            node_lives_recall(node, peer);
        }
    }
}

/* What must be there at the next start. A full disk may keep it from being noted: then less is missed. */
static int write_inventory(struct opening *opening)
{
    struct node *node = opening->node;
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct restoring *restoring = &opening->restoring[i];
        if (restoring->has_state && !restoring->checkpoint_lost)
            node_keep_group(node, &(struct inventory_group){.group = restoring->member->spec->group,
                                                            .checkpoint = restoring->checkpoint});
    }
    node_keep_hosted(node);
    node_kept_refresh(node);
    node->inventory.node = node->options->id;
    node->inventory.tag = node->options->cluster;
    if (!node->arriving)
        node->inventory.birth_level = node->identity.birth_level;
    int error = inventory_open(&node->inventory_file, node->disk, node->heap, &node->inventory);
    if (error < 0)
        inventory_close(&node->inventory_file); /* node_kept.c tries again */
    return node->inventory.loss_count > 0 ? error : 0;
}

static void count_damaged(struct opening *opening)
{
    struct node *node = opening->node;
    uint32_t damaged = 0;
    (void)aside_count(node->disk, &damaged);
    node->has_damaged = damaged > 0;
    if (damaged > 0)
        node_find(node, "%u damaged files are kept as damaged-...%s", (unsigned)damaged,
                  opening->alone ? "; remove them when you do not need them" : " until it has everything again");
}

/* One side of a mirror without the other may lack what the node has promised, as a disk does that was put back. A node
 * that is alone has to be told to go on from it (node_restore.c). */
static void doubt_lone_side(struct opening *opening)
{
    struct node *node = opening->node;
    if (!node->disk->may_be_stale || opening->alone)
        return;
    node_find(node, "one side of its mirror is missing and may be newer, so the node counts as one with a lost disk, "
                    "and is filled from the others");
    opening->identity.forgot = node->identity.forgot = opening->identity.standing == STANDING_MEMBER;
}

static int open_directory(struct opening *opening)
{
    struct node *node = opening->node;
    int error = check_identity(opening);
    if (error == 0 && opening->unborn)
        error = aside_begin_anew(node->disk);
    if (error < 0) return error;
    error = inventory_read(node->disk, node->heap, &node->inventory);
    if (error < 0)
        return refuse(opening, error,
                      "the file inventory cannot be opened; check its owner, its permissions and the disk");
    take_lives(opening);
    node->incarnation = next_incarnation(opening);
    error = read_note(opening);
    if (error == 0)
        error = node_founders_check_early(opening);
    recall_peers(opening);
    opening->alone = node_is_alone(node);
    doubt_lone_side(opening);
    bool recalls_level = opening->alone && opening->identity.standing == STANDING_NEW && node_can(node)->join_cluster;
    if (error == 0)
        error = node_groups_load(opening);
    if (error == 0 && recalls_level)
        node_recall_original_level(opening);
    if (error == 0)
        error = node_restore_log(opening);
    if (error == 0) /* a restored directory has its roster in the checkpoint alone */
        error = node_founders_check(opening);
    if (error == 0)
        error = decide_strangers(opening);
    if (error < 0) return error;
    if (opening->fresh && opening->restoring[0].has_state)
        node_find(node, "the file identity is missing; it is made again");
    node_seat_peers(node);
    node_judge_inodes(opening);
    judge_members(opening);
    node->arriving = arrives(opening);
    error = write_note(opening);
    if (error == 0)
        error = write_inventory(opening);
    if (error < 0) return error;
    count_damaged(opening);
    if (recalls_level)
        opening->identity.level = node_level(node); /* it rises again as the log is executed */
    if (!node->arriving)
        renew_identity(opening); /* else the others will tell what it is */
    error = node->arriving ? note_arrival(opening) : node_identity_write(node, &opening->identity);
    if (error < 0) return refuse(opening, error, "the identity file cannot be written: is the disk full or read-only?");
    node_groups_suspend_unloaded(opening);
    return 0;
}

int node_open_directory(struct opening *opening)
{
    int error = open_directory(opening);
    heap_free(opening->node->heap, opening->restoring);
    heap_free(opening->node->heap, opening->strangers);
    return error;
}
