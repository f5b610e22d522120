/* lockstep site switch: the replicas of one site take over all votes, and the former voters become replicas.
 *
 * It is a reconfiguration of each group, so no write is lost. First the nodes' roles are exchanged. A replica keeps its
 * copy with or without a seat, so no data is copied, and the clients of both sites stay. As with `lockstep member`,
 * each step follows from what the nodes say, so a command that was cut short can be given again. */
#include <stdio.h>
#include <string.h>

#include <sodium.h>

#include "admin/addresses.h"
#include "admin/cluster.h"
#include "tools/cli.h"
#include "tools/members/goal.h"
#include "tools/reach_options.h"
#include "tools/shards/shard_client.h"
#include "tools/watch/survey.h"
#include "tools/words.h"
#include "host/real/clock.h"
#include "node/node_members.h"

struct switch_wish {
    const char *site, *former; /* `former` is for the nodes that have no site yet */
    uint32_t k;
    uint32_t heir_count, heirs[ROSTER_NODES_MAX];
};

static const struct member_view *cluster_of(const struct pursuit *pursuit)
{
    return census_witness(&pursuit->census, 0);
}

static bool is_heir(const struct switch_wish *wish, const struct listed_node *node)
{
    return node->replica.node != 0 && (replica_follows_all(&node->replica) || node->replica.promoted) &&
           strcmp(node->replica.site, wish->site) == 0;
}

/* ---- before anything is changed ---- */

static bool find_heirs(struct pursuit *pursuit, struct switch_wish *wish)
{
    const struct member_view *view = cluster_of(pursuit);
    for (const struct listed_node *node = view->nodes; node < view->nodes + view->node_count; node++) {
        if (!is_heir(wish, node))
            continue;
        if (!node->connected)
            return pursuit_fail(pursuit, "node %u of site %s is down; start it or remove it\nNothing was changed.",
                                node->seat.node, wish->site);
        wish->heirs[wish->heir_count++] = node->seat.node;
    }
    return wish->heir_count > 0 ||
           pursuit_fail(pursuit,
                        "site %s has no replica that follows all groups; `lockstep member list` shows the sites",
                        wish->site);
}

static uint32_t size_at_site(const struct switch_wish *wish, const struct listed_group *group)
{
    return group->members.count < wish->heir_count ? group->members.count : wish->heir_count;
}

static bool check_groups(struct pursuit *pursuit, const struct switch_wish *wish)
{
    const struct listed_group *group;
    for (uint32_t i = 0; (group = pursuit_group(pursuit, i)) != NULL; i++) {
        uint32_t masked = (size_at_site(wish, group) - 1) / 2, k = wish->k < group->k ? wish->k : group->k;
        if (!listed_group_can_change(group) || listed_group_masks_lies(group))
            return pursuit_fail(pursuit,
                                "group %s runs %s, which replicas do not follow; drop it first\nNothing was changed.",
                                group->name, group->protocol);
        if (group->shard && wish->heir_count < group->members.count)
            return pursuit_fail(pursuit,
                                "%s has %u copies, and site %s has %u replicas; add replicas, or lower `copies` with "
                                "`lockstep shard set`\nNothing was changed.",
                                group->name, group->members.count, wish->site, wish->heir_count);
        if (masked < k)
            return pursuit_fail(pursuit,
                                "group %s is to mask k = %u failures, and the %u replicas of site %s mask %u; add "
                                "replicas first, or say --k %u\nNothing was changed.",
                                group->name, k, wish->heir_count, wish->site, masked, masked);
    }
    return true;
}

/* A member that has lost its disk is up, and says that it does not vote. */
static uint32_t voters_up(const struct census *census, const struct listed_group *group)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < group->members.count; i++) {
        const struct member_view *view = census_view_of(census, group->members.nodes[i]);
        const struct listed_group *own = view != NULL ? member_view_group(view, group->number) : NULL;
        count += view != NULL ? own != NULL && own->voter : census_is_up(census, group->members.nodes[i]);
    }
    return count;
}

static const struct listed_group *group_without_quorum(const struct pursuit *pursuit)
{
    const struct listed_group *group;
    uint32_t place = 0;
    while ((group = pursuit_group(pursuit, place++)) != NULL &&
           voters_up(&pursuit->census, group) > group->members.count / 2) {
    }
    return group;
}

/* A group that is being created or reconfigured gets a moment to find its voters. */
static bool check_quorums(struct pursuit *pursuit)
{
    int64_t until_ns = clock_monotone_ns() + NS_PER_S;
    char members[NODE_SET_TEXT_SIZE];
    for (const struct listed_group *group; (group = group_without_quorum(pursuit)) != NULL;) {
        if (clock_monotone_ns() > until_ns)
            return pursuit_fail(pursuit,
                                "group %s has no quorum, with %u of its members %s up and voting; start the others, or "
                                "if they are lost, see `lockstep recover --promote`\nNothing was changed.",
                                group->name, voters_up(&pursuit->census, group),
                                node_set_print(&group->members, members));
        census_pause();
        (void)census_take(&pursuit->census);
    }
    return true;
}

static bool is_sharded(const struct pursuit *pursuit)
{
    const struct listed_group *group;
    uint32_t place = 0;
    while ((group = pursuit_group(pursuit, place++)) != NULL && !group->shard) {
    }
    return group != NULL;
}

static bool copies_everything(const struct listed_node *node)
{
    return node->replica.node != 0 && replica_follows_all(&node->replica);
}

/* NULL: it does not answer, or the user may not ask. */
static json_t *status_of(const struct member_view *view)
{
    enum { ANSWER_MS = 5000 };
    struct cluster_link link = {0};
    json_t *status = NULL;
    cluster_link_init(&link, cluster_login_of_process(ANSWER_MS), view->address);
    bool answered = cluster_open(&link) == CLUSTER_OK && survey_node(&link, &status) == CLUSTER_OK;
    cluster_close(&link);
    return answered ? status : NULL;
}

/* A replica's maxmemory begins to evict when it is promoted. A full cache is always a little over its limit. */
static bool check_maxmemory(struct pursuit *pursuit, const struct switch_wish *wish)
{
    const double excess_max = 1.1;
    const struct member_view *cluster = cluster_of(pursuit);
    for (const struct listed_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        const struct member_view *view = census_view_of(&pursuit->census, node->seat.node);
        if (view == NULL || !is_heir(wish, node) || !listed_node_is_replica(node))
            continue;
        json_t *status = status_of(view);
        if (figure_at(status, .effective_maxmemory) == NULL)
            fprintf(stderr, "lockstep site: warning: cannot read the maxmemory of node %u; check that its data fits\n",
                    node->seat.node);
        double limit = figure(status, .effective_maxmemory), used = figure(status, .info.used_memory_dataset);
        used -= figure_holds(status, .service_bytes) ? figure(status, .service_bytes) : 0;
        const char *cap = figure_holds(status, .data.disk_is_first) ? "disk space" : "--memory-limit";
        json_decref(status);
        if (limit > 0 && used > excess_max * limit)
            return pursuit_fail(pursuit,
                                "node %u holds %.0f bytes of data, but its effective maxmemory is %.0f, so as a voter "
                                "it would evict keys or refuse writes; raise its maxmemory, or its %s if "
                                "that caps it\nNothing was changed.",
                                node->seat.node, used, limit, cap);
    }
    return true;
}

/* ---- the roles ---- */

static enum asked record(struct census *census, const struct listed_node *node, const char *site, bool promoted,
                         bool copies)
{
    char number[16], key[2 * PROOF_KEY_SIZE + 1];
    snprintf(number, sizeof number, "%u", node->seat.node);
    sodium_bin2hex(key, sizeof key, node->seat.key, sizeof node->seat.key);
    const char *const words[] = {"MEMBER.ADMIT", number, node->seat.address, "KEY", key, "REPLACE", "REPLICA",
                                 "SITE", site, promoted ? "PROMOTED" : NULL, copies ? NULL : "GROUPS", "default", NULL};
    return census_command(census, census_group(census, 0), words);
}

/* The heirs come first, so that some nodes may vote at any time. NULL: all have their roles. */
static const struct listed_node *next_to_record(const struct pursuit *pursuit, const struct switch_wish *wish,
                                                bool heirs_copy)
{
    const struct member_view *view = cluster_of(pursuit);
    const struct listed_node *former = NULL;
    for (const struct listed_node *node = view->nodes; node < view->nodes + view->node_count; node++) {
        if (is_heir(wish, node) && (!node->replica.promoted || (!heirs_copy && copies_everything(node))))
            return node;
        if (!is_heir(wish, node) && !listed_node_is_replica(node) &&
            !node_set_has(&view->groups[0].leaving, node->seat.node))
            former = node;
    }
    return former;
}

/* `heirs_copy`: they keep their copies of the groups in which they have no seat. */
static bool exchange_roles(struct pursuit *pursuit, const struct switch_wish *wish, bool heirs_copy)
{
    struct census *census = &pursuit->census;
    int64_t until_ns = clock_monotone_ns() + CENSUS_PATIENCE_S * NS_PER_S;
    for (const struct listed_node *node; (node = next_to_record(pursuit, wish, heirs_copy)) != NULL;
         (void)census_take(census)) {
        const char *site = node->replica.site[0] != '\0' ? node->replica.site : wish->former;
        enum asked asked = record(census, node, site, is_heir(wish, node), heirs_copy || !is_heir(wish, node));
        if (asked == ASKED_DONE)
            until_ns = clock_monotone_ns() + CENSUS_PATIENCE_S * NS_PER_S;
        else if (asked == ASKED_REFUSED || clock_monotone_ns() > until_ns)
            return pursuit_fail(pursuit, "node %u: %s\nThe same command goes on from here.", node->seat.node,
                                census->why);
        census_pause();
    }
    return true;
}

/* ---- the votes ---- */

/* The balancer takes the shards from replicas by itself. */
static bool await_shards(struct pursuit *pursuit)
{
    struct shard_client client = {"site", addresses_of_process(), .timeout_ns = pursuit->timeout_ns};
    if (is_sharded(pursuit) && !shard_await(&client))
        return false;
    return census_take(&pursuit->census) == ASKED_DONE ||
           pursuit_fail(pursuit, "%s\nThe same command goes on from here.", pursuit->census.why);
}

static void set_goal(struct pursuit *pursuit, const struct switch_wish *wish, const struct listed_group *group)
{
    struct goal goal = {group->number, .k = wish->k < group->k ? wish->k : PLAN_K_KEPT, .cancels = true,
                        .stays = group->number == 0};
    for (uint32_t i = 0; i < wish->heir_count; i++)
        if (node_set_has(&group->members, wish->heirs[i]))
            node_set_add(&goal.come, wish->heirs[i]);
    for (uint32_t i = 0; goal.come.count < size_at_site(wish, group); i++)
        node_set_add(&goal.come, wish->heirs[(group->number + i) % wish->heir_count]);
    goal.go = node_set_without(&group->members, &goal.come);
    if (goal.go.count > 0)
        pursuit->goals[pursuit->goal_count++] = goal;
}

static bool move_votes(struct pursuit *pursuit, const struct switch_wish *wish)
{
    const struct listed_group *group;
    if (!await_shards(pursuit))
        return false;
    for (uint32_t i = 0; (group = pursuit_group(pursuit, i)) != NULL; i++)
        set_goal(pursuit, wish, group);
    return pursuit_run(pursuit);
}

/* A switch never adds voters, so a group that was shrunk for a small site stays small at a larger one. */
static void warn_of_small_groups(struct pursuit *pursuit, const struct switch_wish *wish)
{
    enum { TOLERANT_SIZE = 3 };
    const struct listed_group *group;
    bool has_small_shards = false;
    for (uint32_t i = 0; wish->heir_count >= TOLERANT_SIZE && (group = pursuit_group(pursuit, i)) != NULL; i++) {
        if (group->members.count >= TOLERANT_SIZE)
            continue;
        has_small_shards |= group->shard;
        if (!group->shard)
            printf("warning: group %s has too few voters to survive a failure; give it three with `lockstep member add "
                   "NODE... --group %s --k 1`\n",
                   group->name, group->name);
    }
    if (has_small_shards)
        puts("warning: shards have too few copies to survive a failure; run `lockstep shard set copies 3`");
}

/* ---- the command ---- */

static int site(int argc, char **argv)
{
    struct pursuit *pursuit = pursuit_make(&cli_site);
    int count = pursuit_read(pursuit, &cli_site, argc, argv);
    if (count > 0 && strcmp(argv[1], "promote") == 0)
        subcommand_refuse(&cli_site, "while the main site is up, take `switch SITE`; after its loss, stop the replicas "
                                     "and run `lockstep recover --promote` on their directories");
    if (count < 2 || count > 3 || strcmp(argv[1], "switch") != 0)
        subcommand_refuse(&cli_site, "it takes `switch SITE`, and after that a name for the present site or none");
    struct switch_wish wish = {.site = argv[2], .former = count == 3 ? argv[3] : "main"};
    uint64_t k = PLAN_K_KEPT;
    if (pursuit->k != NULL && !words_whole(pursuit->k, 0, ROSTER_MEMBERS_MAX - 1, &k))
        subcommand_refuse(&cli_site, "--k takes a number from 0 to %d", ROSTER_MEMBERS_MAX - 1);
    wish.k = (uint32_t)k;
    if (replica_site_fault(span_string(wish.former)) != NULL)
        subcommand_refuse(&cli_site, "%s", replica_site_fault(span_string(wish.former)));
    if (!pursuit_begin(pursuit) || !find_heirs(pursuit, &wish) || !check_groups(pursuit, &wish) ||
        !check_quorums(pursuit) || !check_maxmemory(pursuit, &wish))
        return CLI_FAILED;
    const struct member_view *view = cluster_of(pursuit);
    for (const struct listed_node *node = view->nodes; node < view->nodes + view->node_count; node++)
        if (!listed_node_is_replica(node) && node->replica.site[0] == '\0' && strcmp(wish.site, wish.former) == 0)
            subcommand_refuse(&cli_site, "the present site needs another name than %s; give one after it", wish.site);
    if (!exchange_roles(pursuit, &wish, true) || !move_votes(pursuit, &wish))
        return CLI_FAILED;
    /* Only where there are shards does a node serve the groups that it does not host. */
    if (is_sharded(pursuit) && !exchange_roles(pursuit, &wish, false))
        return CLI_FAILED;
    printf("site %s has all votes, and the other nodes are replicas\n", wish.site);
    warn_of_small_groups(pursuit, &wish);
    return CLI_OK;
}

static const struct option options[] = {
    ADDRESS_OPTIONS,
    {"k", 0, OPTION_TEXT, "N", OPTION_AT(struct pursuit, k), 1,
     .help = "lower the number of failures that the groups tolerate to at most N; without it, a site that would "
             "tolerate fewer than now is refused"},
    {"timeout", 0, OPTION_SECONDS, "TIME", OPTION_AT(struct pursuit, timeout_ns), NS_PER_MS, 86400 * NS_PER_S,
     .help = "how long to wait for each group; the cluster goes on with the change after that"},
    REACH_OPTIONS,
    {0}};

const struct subcommand cli_site = {
    "site",
    "make a standby site the main one",
    site,
    .argument = "switch SITE [PRESENT-SITE]",
    .options = options,
    .about =
        "Gives all votes to the replicas of SITE that follow all groups, while clients go on. No write is lost. The\n"
        "nodes that had the votes become replicas of all groups; those without a site get PRESENT-SITE, or `main`.\n"
        "After any interruption the same command goes on."};
