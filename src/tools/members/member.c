/* lockstep member: what is asked for machines, as goals of their groups. */
#include <stdio.h>
#include <string.h>

#include "admin/addresses.h"
#include "tools/cli.h"
#include "tools/members/member_fit.h"
#include "tools/members/member_table.h"
#include "tools/members/site_drain.h"
#include "tools/shards/shard_client.h"
#include "tools/words.h"
#include "host/real/clock.h"
#include "node/node_members.h"

enum verb { LIST, CANCEL, TOLERATE, ADD, REMOVE, REPLACE, VERBS };
static const char *const verbs[VERBS] = {"list", "cancel", "tolerate", "add", "remove", "replace"};
enum { ARRIVAL_S = 3, BALANCED_VOTERS = 3 };

struct wish {
    enum verb verb;
    bool fits; /* a REMOVE, perhaps of no node, after which the groups are spread over the nodes that stay */
    uint32_t k;
    struct node_set come, go;
    uint32_t named[2 * ROSTER_MEMBERS_MAX], count; /* of REPLACE: pairs of old and new */
};

static void read_nodes(const struct pursuit *pursuit, char **words, struct wish *wish)
{
    for (uint32_t i = 0; i < wish->count; i++) {
        uint32_t node = pursuit_node(pursuit, words[i]);
        struct node_set *set = wish->verb == ADD || (wish->verb == REPLACE && i % 2 == 1) ? &wish->come : &wish->go;
        if (node_set_has(&wish->come, node) || node_set_has(&wish->go, node))
            subcommand_refuse(&cli_member, "node %u is named twice", node);
        if (set->count == ROSTER_MEMBERS_MAX)
            subcommand_refuse(&cli_member, "a group has at most %d members", ROSTER_MEMBERS_MAX);
        node_set_add(set, node);
        wish->named[i] = node;
    }
}

static struct wish read_fit(const struct pursuit *pursuit, int count, char **argv)
{
    struct wish wish = {REMOVE, .fits = true, .k = PLAN_K_KEPT, .count = (uint32_t)count - 1};
    if (pursuit->group != NULL || pursuit->k != NULL)
        subcommand_refuse(&cli_member,
                          "fit is for all groups and chooses their k, so it takes neither --group nor --k");
    read_nodes(pursuit, argv + 2, &wish);
    return wish;
}

static struct wish read_wish(const struct pursuit *pursuit, int count, char **argv)
{
    struct wish wish = {.count = (uint32_t)count - 1};
    if (count > 0 && strcmp(argv[1], "fit") == 0)
        return read_fit(pursuit, count, argv);
    while (wish.verb < VERBS && (count == 0 || strcmp(argv[1], verbs[wish.verb]) != 0))
        wish.verb++;
    const char *named_k = wish.verb == TOLERATE && wish.count == 1 ? argv[2] : NULL;
    wish.count -= named_k != NULL;
    if (wish.verb == VERBS || (wish.verb == TOLERATE && named_k == NULL) || (wish.count > 0) != (wish.verb >= ADD) ||
        (wish.verb == REPLACE && wish.count % 2 != 0))
        subcommand_refuse(&cli_member,
                          "it takes `list`, `add NODE...`, `remove NODE...`, `replace OLD NEW...` or `cancel`, "
                          "or `drain NODE`, `undrain NODE`, `tolerate K`, `invite HOST:PORT` or `fit [NODE]...`");
    uint64_t k = PLAN_K_KEPT;
    if (pursuit->k != NULL && (wish.verb < ADD || !words_whole(pursuit->k, 0, ROSTER_MEMBERS_MAX - 1, &k)))
        subcommand_refuse(&cli_member, "--k takes a number from 0 to %d, beside add, remove or replace",
                          ROSTER_MEMBERS_MAX - 1);
    if (named_k != NULL && !words_whole(named_k, 0, ROSTER_MEMBERS_MAX - 1, &k))
        subcommand_refuse(&cli_member, "tolerate takes a number of failures from 0 to %d", ROSTER_MEMBERS_MAX - 1);
    wish.k = (uint32_t)k;
    read_nodes(pursuit, argv + 2, &wish);
    return wish;
}

static bool is_gateway(const struct member_view *view, uint32_t id)
{
    for (uint32_t i = 0; i < view->gateway_count; i++)
        if (view->gateways[i].node == id)
            return true;
    return false;
}

/* Refuses the ids under which no node can ever join. */
static bool check_ids(const struct pursuit *pursuit, const struct wish *wish)
{
    const struct member_view *view = census_witness(&pursuit->census, 0);
    for (uint32_t i = 0; i < wish->count; i++) {
        uint32_t id = wish->named[i];
        if (member_view_node(view, id) != NULL || id == view->node) /* it may not have heard of its own admission */
            continue;
        if (is_gateway(view, id))
            return pursuit_fail(pursuit,
                                "%u is a gateway, which is a member of no group; to remove it, stop it and send "
                                "`GROUP.EXPEL %u`, or give all nodes a --gateways without it",
                                id, id);
        if (node_set_has(&wish->come, id) && id < view->next)
            return pursuit_fail(pursuit,
                                "the cluster has no node %u, and that number cannot be used again; start a new node "
                                "with an empty directory and --join, and name the number that it gets",
                                id);
    }
    return true;
}

/* One that was started a moment ago gets that moment; of one that stays away the check of the goals tells. */
static bool find_nodes(struct pursuit *pursuit, const struct wish *wish)
{
    struct census *census = &pursuit->census;
    int64_t until_ns = clock_monotone_ns() + ARRIVAL_S * NS_PER_S;
    for (uint32_t i = 0; i < wish->go.count; i++) {
        uint32_t old = wish->go.nodes[i];
        if (old >= census_witness(census, 0)->next)
            return pursuit_fail(pursuit, "the cluster has no node %u; `lockstep member list` shows them", old);
        if (wish->verb == REPLACE && listed_node_is_replica(member_view_node(census_witness(census, 0), old)) &&
            !node_set_has(&census_group(census, 0)->members, old))
            return pursuit_fail(pursuit,
                                "node %u is a replica, so it has no place to pass on; join another node with "
                                "--replica, and use `lockstep member remove %u`",
                                old, old);
    }
    for (uint32_t i = 0; i < wish->come.count; i++) {
        if (listed_node_is_replica(member_view_node(census_witness(census, 0), wish->come.nodes[i])))
            return pursuit_fail(pursuit, "node %u is a replica, and gets no vote; join another node without --replica",
                                wish->come.nodes[i]);
        while (!census_is_up(census, wish->come.nodes[i]) && clock_monotone_ns() < until_ns) {
            census_pause();
            (void)census_take(census);
        }
    }
    return true;
}

/* Leaves a note at the nodes, from which `lockstep doctor` learns of an interruption
 * (front/resp/members/member_intent.h). The change does not depend on it. */
static void announce(struct pursuit *pursuit, const struct wish *wish, bool is_done)
{
    static const char *const none[] = {"MEMBER.INTEND", "NONE", NULL};
    char numbers[2 * ROSTER_MEMBERS_MAX][16];
    const char *words[2 * ROSTER_MEMBERS_MAX + 5] = {"MEMBER.INTEND", is_done ? "DONE" : verbs[wish->verb]};
    const char **next = words + 2;
    for (uint32_t i = 0; i < wish->count; i++) {
        snprintf(numbers[i], sizeof numbers[i], "%u", wish->named[i]);
        *next++ = numbers[i];
    }
    if (pursuit->k != NULL && !is_done) {
        *next++ = "K";
        *next = pursuit->k;
    }
    census_tell_all(&pursuit->census, wish->count == 0 ? none : words);
}

/* ---- goals ---- */

static bool takes_part(const struct listed_group *group, uint32_t node)
{
    return node_set_has(&group->members, node) || node_set_has(&group->planned, node);
}

/* Is the node in a group whose members the balancer does not choose? */
static bool has_other_group(const struct pursuit *pursuit, uint32_t node)
{
    const struct listed_group *group;
    for (uint32_t i = 0; (group = pursuit_group(pursuit, i)) != NULL; i++)
        if (group->number != 0 && !group->shard && takes_part(group, node))
            return true;
    return false;
}

/* When a small sharded cluster grows, the balancer gives the new nodes their votes before anybody has added them. */
static struct node_set added_voters(const struct pursuit *pursuit, const struct node_set *voters)
{
    struct node_set added = {0};
    for (uint32_t i = 0; i < voters->count; i++)
        if (has_other_group(pursuit, voters->nodes[i]))
            node_set_add(&added, voters->nodes[i]);
    return added;
}

/* Such a group grows with the cluster. A shard does not: the balancer gives it its number of copies. The nodes of an
 * unfinished command are in some groups and not in others, so they do not count. */
static bool is_on_all(const struct pursuit *pursuit, const struct wish *wish, const struct listed_group *group)
{
    struct node_set before = node_set_without(&census_group(&pursuit->census, 0)->members, &wish->come);
    for (uint32_t i = 0; i < pursuit->census.count; i++)
        before = node_set_without(&before, &pursuit->census.views[i].changing);
    if (!group->shard && group->members.count < BALANCED_VOTERS && census_has_shards(&pursuit->census))
        before = added_voters(pursuit, &before);
    return !group->shard && before.count > 0 && node_set_without(&before, &group->members).count == 0 &&
           listed_group_can_change(group);
}

static struct node_set without_followers(const struct census *census, const struct node_set *nodes)
{
    struct node_set rest = {0};
    for (uint32_t i = 0; i < nodes->count; i++)
        if (!census_is_follower(census, nodes->nodes[i]))
            node_set_add(&rest, nodes->nodes[i]);
    return rest;
}

/* A replacement never changes the number of voters. */
static bool has_vote_to_pass_on(const struct census *census, uint32_t old)
{
    return takes_part(census_group(census, 0), old) && !census_is_follower(census, old);
}

static void set_goal(struct pursuit *pursuit, const struct wish *wish, const struct listed_group *group)
{
    if (wish->fits) {
        member_fit_group(pursuit, &wish->go, group);
        return;
    }
    bool meant = group->number == 0 || pursuit->group != NULL;
    struct goal goal = {group->number, .k = wish->k, .cancels = wish->verb == CANCEL};
    if (wish->verb == ADD && (meant || is_on_all(pursuit, wish, group)))
        goal.come = pursuit->group != NULL ? wish->come : without_followers(&pursuit->census, &wish->come);
    for (uint32_t i = 0; wish->verb > ADD && i < wish->count; i += wish->verb == REPLACE ? 2 : 1) {
        if (!meant && !takes_part(group, wish->named[i]))
            continue;
        node_set_add(&goal.go, wish->named[i]);
        if (wish->verb != REPLACE || (group->number == 0 && !has_vote_to_pass_on(&pursuit->census, wish->named[i])))
            continue;
        node_set_add(&goal.come, wish->named[i + 1]);
        if (node_set_has(&group->members, wish->named[i]))
            goal.swaps[goal.swap_count++] = (struct swap){wish->named[i], wish->named[i + 1]};
    }
    if (!meant && goal.k > group->k) /* one that was made to mask less stays so */
        goal.k = PLAN_K_KEPT;
    if (meant || goal.come.count + goal.go.count > 0 || (goal.cancels && group->planned.count > 0))
        pursuit->goals[pursuit->goal_count++] = goal;
}

/* Each group changes in one succession. A node leaves `default` last; a new one can join the other groups before it,
 * since it has had a seat there from the moment when it was admitted. */
static void set_goals(struct pursuit *pursuit, const struct wish *wish)
{
    const struct listed_group *group;
    pursuit->goal_count = 0;
    for (uint32_t i = 0; (group = pursuit_group(pursuit, i)) != NULL; i++)
        set_goal(pursuit, wish, group);
    struct goal *goals = pursuit->goals;
    if (pursuit->goal_count <= 1 || goals[0].group != 0 || (wish->go.count == 0 && !wish->fits))
        return;
    goals[pursuit->goal_count++] = goals[0];
    memmove(goals, goals + 1, --pursuit->goal_count * sizeof *goals);
}

/* ---- those that go ---- */

static bool keeps_no_shard(struct pursuit *pursuit, uint32_t node)
{
    const struct listed_group *group;
    for (uint32_t i = 0; (group = pursuit_group(pursuit, i)) != NULL; i++)
        if (group->shard && takes_part(group, node))
            return false;
    return true;
}

/* The cluster judges one drain at a time. It would accept the first of several that cannot all succeed, and might even
 * move shards to a node that is to go next. */
static bool enough_stay(struct pursuit *pursuit, const struct wish *wish, const struct shard_client *client)
{
    const struct member_view *view = census_witness(&pursuit->census, 0);
    uint32_t staying = wish->come.count, copies = 0;
    for (const struct listed_node *at = view->nodes; at < view->nodes + view->node_count; at++)
        staying += !listed_node_is_replica(at) && !node_set_has(&wish->go, at->seat.node) &&
                   !node_set_has(&wish->come, at->seat.node);
    const struct listed_group *group;
    for (uint32_t i = 0; (group = pursuit_group(pursuit, i)) != NULL; i++) {
        bool is_left = node_set_without(&group->members, &wish->go).count < group->members.count;
        if (group->shard && is_left && group->members.count > copies)
            copies = group->members.count;
    }
    if (staying >= copies)
        return true;
    json_t *status = shard_ask(client, (const char *const[]){"SHARD.STATUS", NULL});
    if (status == NULL)
        return false;
    long long wanted = figure_integer(status, .copies);
    json_decref(status);
    return staying >= wanted ||
           pursuit_fail(pursuit,
                        "each shard needs %lld nodes, and %u would stay, so no node is removed; add machines first, or "
                        "lower `copies` with `lockstep shard set`",
                        wanted, staying);
}

/* A drain lets the balancer change the shards and `default`, so only the other groups can be checked before it. */
static bool other_groups_accept(struct pursuit *pursuit, const struct wish *wish)
{
    const struct listed_group *group;
    for (uint32_t i = 0; (group = pursuit_group(pursuit, i)) != NULL; i++)
        if (group->number != 0 && !group->shard)
            set_goal(pursuit, wish, group);
    return pursuit_check(pursuit);
}

/* Without this their shards would be left with fewer copies. That holds for a replacement too, since the new node may
 * have copies of them already. A node that has no shards is drained as well, so that it gets none before it has gone.
 */
static bool drain_leavers(struct pursuit *pursuit, const struct wish *wish)
{
    struct shard_client client = {"member", addresses_of_process(), .timeout_ns = pursuit->timeout_ns,
                                  .changes_voters = true};
    const struct node_set *nodes = &wish->go;
    struct census *census = &pursuit->census;
    for (uint32_t i = 0; i < wish->come.count; i++)
        if (!census_is_up(census, wish->come.nodes[i]))
            return pursuit_fail(pursuit, "node %u is not up; start it with `lockstep server --join` first",
                                wish->come.nodes[i]);
    if ((nodes->count > 1 && !enough_stay(pursuit, wish, &client)) || !other_groups_accept(pursuit, wish))
        return false;
    for (uint32_t i = 0; i < nodes->count; i++) {
        char number[16];
        snprintf(number, sizeof number, "%u", nodes->nodes[i]);
        if (member_view_node(census_witness(census, 0), nodes->nodes[i]) == NULL ||
            node_set_has(&census_group(census, 0)->leaving, nodes->nodes[i]))
            continue; /* it has been removed already */
        if (!shard_tell(&client, (const char *const[]){"SHARD.DRAIN", number, NULL}))
            return pursuit_fail(pursuit, "node %s cannot be drained, so no node is removed", number);
        pursuit->has_drained = true;
        printf("node %s is being drained; `lockstep member undrain %s` undoes that\n", number, number);
    }
    announce(pursuit, wish, false);
    if (!shard_await(&client))
        return false;
    if (census_take(census) != ASKED_DONE)
        return pursuit_fail(pursuit, "%s\nThe same command goes on from here.", census->why);
    for (uint32_t i = 0; i < nodes->count; i++)
        if (!keeps_no_shard(pursuit, nodes->nodes[i]))
            return pursuit_fail(pursuit,
                                "node %u still has shards, so no node is removed; `lockstep shard status` says why",
                                nodes->nodes[i]);
    /* The main site has all that a replica holds, so that is no reason to refuse. */
    for (uint32_t i = 0; i < nodes->count; i++)
        if (site_await_drain(census, nodes->nodes[i], nodes, pursuit->timeout_ns) > 0)
            printf("warning: the other replicas of its site have not taken all shards of node %u; `lockstep status` "
                   "says what the site lacks\n",
                   nodes->nodes[i]);
    /* Only the goals from before the drain show whether a rival has taken a place during it. */
    return wish->verb != REPLACE || pursuit_check(pursuit);
}

/* A member leaves by being left out; one that never was one must be told to. */
static bool dismiss(struct pursuit *pursuit, uint32_t node)
{
    struct census *census = &pursuit->census;
    char number[16];
    snprintf(number, sizeof number, "%u", node);
    for (int64_t begun_ns = clock_monotone_ns();; (void)census_take(census)) {
        const struct listed_group *first = census_group(census, 0);
        bool belongs = node_set_has(&first->seated, node) || census_is_follower(census, node);
        if (!belongs || node_set_has(&first->leaving, node))
            return true;
        enum asked asked = census_command(census, first, (const char *const[]){"MEMBER.DISMISS", number, NULL});
        /* A member may refuse because it has yet to hear that the node has left the other groups. */
        if (clock_monotone_ns() - begun_ns > (asked == ASKED_REFUSED ? ARRIVAL_S : CENSUS_PATIENCE_S) * NS_PER_S)
            return pursuit_fail(pursuit, "node %u: %s", node, census->why);
        census_pause();
    }
}

static bool see_off(struct pursuit *pursuit, const struct wish *wish)
{
    bool from_cluster = pursuit->group == NULL || strcmp(pursuit->group, "default") == 0;
    for (uint32_t i = 0; i < wish->go.count && from_cluster; i++) {
        uint32_t node = wish->go.nodes[i];
        if (!dismiss(pursuit, node))
            return false;
        const struct member_view *view = census_view_of(&pursuit->census, node);
        if (view != NULL)
            printf("node %u is removed, and ends when its clients have gone\n", node);
        else
            printf("node %u is removed\n", node);
    }
    return true;
}

/* ---- the command ---- */

static bool has_place(const struct pursuit *pursuit, uint32_t node)
{
    return takes_part(census_group(&pursuit->census, 0), node) || has_other_group(pursuit, node);
}

/* An old node has no place either when an interrupted replacement is repeated, or when the balancer has passed on the
 * vote of a dead one. So this is a slip only if the node that would go is up, and has joined after the other. */
static bool check_order(const struct pursuit *pursuit, const struct wish *wish)
{
    const struct census *census = &pursuit->census;
    if (wish->verb != REPLACE || (pursuit->group != NULL && strcmp(pursuit->group, "default") != 0))
        return true;
    for (uint32_t i = 0; i < wish->count; i += 2) {
        uint32_t first = wish->named[i], second = wish->named[i + 1];
        if (first > second && census_is_up(census, first) && !node_set_has(&census_group(census, 0)->leaving, first) &&
            !has_place(pursuit, first) && has_place(pursuit, second))
            return pursuit_fail(
                pursuit,
                "node %u is a member already, so this would only remove the newer node %u\n"
                "Nothing was changed. Name the old node first, as in `lockstep member replace %u %u%s`, "
                "or use `lockstep member remove %u` if that node is to go.",
                second, first, second, first, pursuit->group != NULL ? " --group default" : "", first);
    }
    return true;
}

/* In a replacement that is repeated, the new node has the place. `default` also stands for the cluster, in which the
 * old node may have no vote to pass on. */
static bool check_places(const struct pursuit *pursuit, const struct wish *wish)
{
    const struct listed_group *group = pursuit_group(pursuit, 0);
    if (wish->verb != REPLACE || pursuit->group == NULL || group == NULL || group->number == 0)
        return true;
    for (uint32_t i = 0; i < wish->count; i += 2) {
        uint32_t old = wish->named[i], new = wish->named[i + 1];
        if (!takes_part(group, old) && !takes_part(group, new))
            return pursuit_fail(pursuit,
                                "node %u is no member of group %s, so it has no place to pass on\n"
                                "Nothing was changed. `lockstep member list` shows the members, and `lockstep member "
                                "add %u --group %s` adds the new node.",
                                old, group->name, new, group->name);
    }
    return true;
}

/* If the old node is gone, the command is a repetition only if the new one has a place in `default`. Otherwise a rival
 * has come first. */
static bool check_removed(const struct pursuit *pursuit, const struct wish *wish)
{
    const struct census *census = &pursuit->census;
    const struct listed_group *first = census_group(census, 0);
    if (wish->verb != REPLACE || (pursuit->group != NULL && strcmp(pursuit->group, "default") != 0))
        return true;
    for (uint32_t i = 0; i < wish->count; i += 2) {
        uint32_t old = wish->named[i], new = wish->named[i + 1];
        bool removed = member_view_node(census_witness(census, 0), old) == NULL || node_set_has(&first->leaving, old);
        if (!removed || has_place(pursuit, old))
            continue;
        if (!takes_part(first, new) && !census_is_follower(census, new))
            return pursuit_fail(pursuit,
                                "node %u was replaced or removed already, so it has no place to pass on to node %u\n"
                                "Nothing was changed. `lockstep member add %u` makes that node one more member, and "
                                "`lockstep member remove %u` takes it out.",
                                old, new, new, new);
        printf("node %u was replaced or removed already, so node %u gets no further place from it\n", old, new);
    }
    return true;
}

static bool change(struct pursuit *pursuit, const struct wish *wish)
{
    bool all_groups = pursuit->group == NULL;
    if (wish->fits && census_has_shards(&pursuit->census) && !member_fit_undrain(pursuit, &wish->go))
        return false;
    if (all_groups && wish->go.count > 0 && census_has_shards(&pursuit->census) && !drain_leavers(pursuit, wish))
        return false;
    set_goals(pursuit, wish);
    if (!pursuit_check(pursuit))
        return false;
    if (all_groups && wish->verb >= ADD)
        announce(pursuit, wish, false);
    if (!pursuit_run(pursuit) || !see_off(pursuit, wish))
        return false;
    if (all_groups && wish->verb != TOLERATE)
        announce(pursuit, wish, true);
    member_table_print_shortfall(census_group(&pursuit->census, 0));
    for (uint32_t i = 0; all_groups && wish->verb == ADD && i < wish->count; i++)
        if (census_is_follower(&pursuit->census, wish->named[i]))
            printf("node %u has no vote in default, so it was added to no group; --group NAME adds it to one\n",
                   wish->named[i]);
    return true;
}

static bool replica_is_drained(struct pursuit *pursuit, uint32_t node)
{
    uint32_t left = pursuit_begin(pursuit)
                        ? site_await_drain(&pursuit->census, node, &(struct node_set){0}, pursuit->timeout_ns)
                        : 0;
    return left == 0 ||
           pursuit_fail(pursuit,
                        "replica %u still has shards: %u. They move as soon as another replica of its site "
                        "can take them, unless you run `lockstep member undrain %u`.",
                        node, left, node);
}

static bool drain(struct pursuit *pursuit, const char *node, bool undo)
{
    struct shard_client client = {"member", addresses_of_process(), .timeout_ns = pursuit->timeout_ns};
    uint32_t id = pursuit_node(pursuit, node);
    if (pursuit->group != NULL || pursuit->k != NULL)
        subcommand_refuse(&cli_member, "drain and undrain are for all shards of a node, and take neither --group nor "
                                       "--k; `lockstep shard move` moves a single shard");
    if (!shard_tell(&client, (const char *const[]){"SHARD.DRAIN", node, undo ? "UNDO" : NULL, NULL}) ||
        (!undo && !(shard_await(&client) && shard_is_drained(&client, id) && replica_is_drained(pursuit, id))))
        return false;
    printf(undo ? "node %s may have shards again\n" : "node %s is drained\n", node);
    return true;
}

static int member(int argc, char **argv)
{
    struct pursuit *pursuit = pursuit_make(&cli_member);
    int count = pursuit_read(pursuit, &cli_member, argc, argv);
    if (count == 2 && (strcmp(argv[1], "drain") == 0 || strcmp(argv[1], "undrain") == 0))
        return drain(pursuit, argv[2], argv[1][0] == 'u') ? CLI_OK : CLI_FAILED;
    if (count == 2 && strcmp(argv[1], "invite") == 0) {
        if (pursuit->group != NULL || pursuit->k != NULL)
            subcommand_refuse(&cli_member, "invite changes no group, so it takes neither --group nor --k");
        return pursuit_begin(pursuit) && member_invite(pursuit, argv[2]) ? CLI_OK : CLI_FAILED;
    }
    struct wish wish = read_wish(pursuit, count, argv);
    if (!pursuit_begin(pursuit) || !check_ids(pursuit, &wish) || !find_nodes(pursuit, &wish) ||
        !check_order(pursuit, &wish) || !check_places(pursuit, &wish) || !check_removed(pursuit, &wish))
        return CLI_FAILED;
    if (wish.verb == LIST) {
        member_table_print(pursuit);
        return CLI_OK;
    }
    return change(pursuit, &wish) ? CLI_OK : CLI_FAILED;
}

const struct subcommand cli_member = {
    "member",
    "add, remove and replace the nodes of a running cluster",
    member,
    .argument = "list|add|remove|replace|cancel|drain|undrain|tolerate|invite|fit [NODE]...",
    .options = pursuit_options,
    .about =
        "Changes the members of a cluster while clients go on. A new node is first started with `lockstep server --join\n"
        "HOST:PORT`; its log and `list` name its number.\n"
        "\n"
        "  list                shows nodes, groups and plans\n"
        "  add NODE...         makes them members of `default`, and of each group on all nodes, except shards;\n"
        "                      a node that is to stay without a vote in `default` needs --group\n"
        "  remove NODE...      drains them and takes them out of all groups; each ends when its clients have gone\n"
        "  replace OLD NEW...  gives each NEW the place of its OLD in all groups, and removes that, dead or alive\n"
        "  cancel              gives up the plans that are under way\n"
        "  drain NODE          moves its shards to other nodes, and gives it no more until `undrain NODE`\n"
        "  tolerate K          sets how many failures `default`, or the group in --group, is to survive\n"
        "  invite HOST:PORT    gives a number to the node that will have that peer address, unless it has one\n"
        "  fit [NODE]...       removes those nodes, if any, and fits each group's members and k to all that stay\n"
        "\n"
        "All groups are checked before the first is changed. After any interruption the same command goes on."};
