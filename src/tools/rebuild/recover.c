/* lockstep recover: a new cluster from the data directories that are left of one without a majority (source.h). This
 * file chooses which of their states are taken: the ends of the groups, or the last point that is common to all. */
#include <stdlib.h>

#include "protocol/registry.h"
#include "tools/backup/backup_time.h"
#include "tools/cli.h"
#include "tools/rebuild/cluster/new_cluster.h"
#include "tools/rebuild/sources/copies.h"
#include "tools/rebuild/sources/skipping.h"
#include "tools/rebuild/sources/stopped_nodes.h"

struct wish {
    struct new_cluster_wish cluster;
    struct stopped_nodes survivors;
    struct copies copies;
    struct skip_wish skip;
    bool at_point, allows_partial;
};

static bool leaves_out(const struct wish *wish)
{
    return wish->copies.empty != NULL || wish->skip.fatal || wish->skip.entries != NULL;
}

/* How to get the ends of the groups where no point is found. */
static const char *way_to_latest(const struct wish *wish)
{
    return wish->survivors.are_promoted ? "add --latest" : "give --latest instead of --at-point";
}

/* An old copy of one group would take all the others back to its time. */
static void check_none_is_left(const struct wish *wish, const struct point *point)
{
    for (uint32_t place = 1; !wish->survivors.are_promoted && place < point->count; place++) {
        const struct salvaged_copy *copy = salvage_of_group(&wish->copies.salvage, point->groups[place].group);
        if (copy != NULL && copy->may_be_left)
            moving_fail("%s has lost the file groups, and its node seems to have left group %s, so its copy may be "
                        "old; add the data directory of a member, or give --latest, without --at-point",
                        copy->source, copy->status.origin->name);
    }
}

/* Without --at-point, this is the way out when the ends of the groups were not accepted. */
static void find_common_point(const struct wish *wish, struct chosen_point *out)
{
    const struct stopped_nodes *survivors = &wish->survivors;
    bool found = !leaves_out(wish) && copied_point_find(out, survivors->nodes, survivors->count, &wish->copies.salvage);
    if (!found && wish->at_point)
        moving_fail("these directories have no point that is common to all groups, since %s; name other directories, "
                    "or %s, which may tear transactions",
                    survivors->are_promoted ? "their replicas lack a group, had not caught up yet or had a full disk"
                                            : "they lack a group or one has just written a checkpoint",
                    way_to_latest(wish));
    if (!found)
        moving_fail("the ends of these groups may not make one whole state, and %s. Add a survivor that got further, "
                    "restore a backup, or accept what is said above with --latest",
                    leaves_out(wish) ? "--empty and --skip do not go back to a common point"
                                     : "the directories have no common point");
    check_none_is_left(wish, &out->survey.last);
    if (!wish->at_point)
        moving_say("the ends of these groups may not make one whole state, so they are not used; --latest would use "
                   "them");
}

static void say_lack(const char *group, int64_t until_ns)
{
    if (until_ns == 0)
        moving_say("these directories have no copy of %s", group);
    else
        moving_say("these directories have %s only up to %s", group, time_text(until_ns).text);
}

static void find_site_point(const struct wish *wish, struct site_copies *site, struct chosen_point *out)
{
    site_copies_lacks(site, say_lack);
    bool has_partial = !wish->allows_partial && site_has_later_partial_point(site);
    if (has_partial)
        moving_say("shards were down at the end; with --allow-partial the other groups keep their later writes");
    if (!site_point_find(site, wish->allows_partial, out))
        moving_fail("these directories have no point that is common to all groups. The replicas of a site share the "
                    "shards, so name the directories of all of them; or %s, which may tear transactions",
                    has_partial ? "add --allow-partial" : way_to_latest(wish));
    point_warn_of_lacks(out);
}

static void write_cluster(struct wish *wish)
{
    struct stopped_nodes *survivors = &wish->survivors;
    struct chosen_point point;
    struct group_source source;
    struct site_copies *site = stopped_nodes_open(survivors, wish->at_point, wish->allows_partial);
    if (site == NULL) {
        copies_add(&wish->copies, survivors->nodes, survivors->paths, survivors->count);
        skipping_check(&wish->skip);
    }
    stopped_nodes_compare_former(survivors);
    if (site != NULL)
        find_site_point(wish, site, &point);
    if (survivors->are_promoted)
        wish->cluster.predecessor = stopped_nodes_promote(survivors);
    if (!wish->at_point) {
        source = copies_source(&wish->copies);
        if (new_cluster_write(&wish->cluster, &source))
            return;
    }
    if (site == NULL)
        find_common_point(wish, &point);
    else
        stopped_nodes_close_last(survivors); /* the site's point needs no node, and the states need the memory */
    moving_say("all groups go back to their last common point, of %s; what was written later is lost",
               time_text(point.survey.last.time_ns).text);
    source = point_source(&point);
    (void)new_cluster_write(&wish->cluster, &source);
}

static int recover(int argc, char **argv)
{
    struct wish *wish = &(struct wish){0};
    int count = subcommand_read(&cli_recover, wish, argc, argv);
    if (count < 1 || count > ROSTER_NODES_MAX || wish->cluster.data == NULL || wish->survivors.former.count == 0)
        subcommand_refuse(&cli_recover, "name 1 to 160 data directories, their cluster's --former-nodes, and a new "
                                        "directory with --data");
    if (wish->at_point && (wish->copies.may_tear || leaves_out(wish)))
        subcommand_refuse(&cli_recover, "--at-point takes all groups as they were, so it does not go with --latest, "
                                        "--empty or --skip");
    if (wish->survivors.are_promoted && !wish->copies.may_tear && leaves_out(wish))
        subcommand_refuse(&cli_recover, "--promote takes all groups as they were at one point; with --empty or --skip, "
                                        "add --latest");
    const struct protocol *former = wish->survivors.lost.protocol != NULL ? protocol_find(wish->survivors.lost.protocol)
                                                                          : NULL;
    if (wish->survivors.lost.protocol != NULL && (former == NULL || former->undelivered == NULL))
        subcommand_refuse(&cli_recover, "--former-protocol is raft, paxos or pbft");
    wish->at_point |= wish->survivors.are_promoted && !wish->copies.may_tear;
    if (wish->allows_partial && !wish->at_point)
        subcommand_refuse(&cli_recover, "--allow-partial chooses a point, so it goes with --promote or --at-point, and "
                                        "not with --latest");
    moving_begin_small("recover");
    new_cluster_begin(&wish->cluster);
    wish->survivors.paths = argv + 1;
    wish->survivors.path_count = (uint32_t)count;
    wish->survivors.command_bytes_max = wish->cluster.former_command_bytes_max;
    wish->survivors.last_resort = skipping_begin(&wish->skip, argv + 1, count);
    write_cluster(wish);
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
    {"former-nodes", 0, OPTION_OWN, "ID,...", OPTION_AT(struct wish, survivors.former), .take = take_nodes,
     .help = "all nodes of the former cluster, the lost ones too"},
    {"former-maxmemory", 0, OPTION_BYTES, "SIZE", OPTION_AT(struct wish, survivors.memory_bytes_max), 0, INT64_MAX,
     .help = "the --maxmemory of a former PBFT cluster, so that the writes that it refused stay refused"},
    {"former-protocol", 0, OPTION_TEXT, "PROTOCOL", OPTION_AT(struct wish, survivors.lost.protocol), 1,
     .help = "the --protocol of the former cluster; it is used only for a directory that has lost its file identity"},
    {"original-level", 0, OPTION_NUMBER, "N", OPTION_AT(struct wish, survivors.lost.original_level), LEVEL_OLDEST, LEVEL_NEWEST,
     .help = "the level at which the former cluster began; it is used only if a directory has no file that tells it"},
    {"empty", 0, OPTION_LIST, "GROUP,...", OPTION_AT(struct wish, copies.empty), 1,
     .help = "groups and shards that may begin empty, since none of their members is left"},
    {"at-point", 0, OPTION_ON, NULL, OPTION_AT(struct wish, at_point),
     .help = "take all groups as they were at their last common instant, so that no transaction is torn"},
    {"promote", 0, OPTION_ON, NULL, OPTION_AT(struct wish, survivors.are_promoted),
     .help = "promote these replicas of a standby site; the new cluster stops the former one's nodes for good"},
    {"latest", 0, OPTION_ON, NULL, OPTION_AT(struct wish, copies.may_tear),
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
