/* The members that a directory began with, and options that contradict them (node_founders.h). */
#include "node/identity/node_founders.h"

#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "base/ids.h"
#include "base/sorted.h"
#include "contract/text.h"
#include "node/identity/identity_internal.h"
#include "node/identity/identity_rules.h"

enum { LIST_TEXT_SIZE = 200 };

/* ---- sets of nodes ---- */

static void set_add(struct identity_nodes *set, const uint32_t *ids, uint32_t count)
{
    for (uint32_t i = 0; i < count && set->count < IDENTITY_FOUNDERS_MAX; i++)
        if (!ids_have(set->ids, set->count, ids[i]))
            sorted_insert(set->ids, set->count++, ids[i], listed > added);
}

static struct identity_nodes set_of(const uint32_t *ids, uint32_t count)
{
    struct identity_nodes set = {0};
    set_add(&set, ids, count);
    return set;
}

static bool set_is_within(const struct identity_nodes *part, const struct identity_nodes *whole)
{
    for (uint32_t i = 0; i < part->count; i++)
        if (!ids_have(whole->ids, whole->count, part->ids[i]))
            return false;
    return true;
}

static bool set_equal(const struct identity_nodes *one, const struct identity_nodes *other)
{
    return one->count == other->count && set_is_within(one, other);
}

static const char *set_print(const struct identity_nodes *set, char out[LIST_TEXT_SIZE])
{
    struct text text = text_begin(out, LIST_TEXT_SIZE);
    for (uint32_t i = 0; i < set->count; i++) {
        text_add(&text, i > 0 ? "," : "");
        text_add_u64(&text, set->ids[i]);
    }
    return out;
}

/* ---- what the options and the roster say ---- */

static const struct group_spec *first_spec(const struct node *node)
{
    return &node->options->groups[0];
}

static bool is_checked(const struct node *node)
{
    return node->options->checks_members && !rule_is_off(first_spec(node), SAFEGUARD_STORED_MEMBERS);
}

static struct identity_nodes given_members(const struct node *node)
{
    return set_of(first_spec(node)->members, first_spec(node)->member_count);
}

/* A transfer of the lead also makes a roster, so having one does not mean that a node has come or gone. */
static bool nodes_have_changed(const struct roster *roster)
{
    return roster->departed > 0 || roster->seat_count != roster->founder_count;
}

/* ---- at a start ---- */

static int refuse(const struct opening *opening, const struct identity_nodes *stored)
{
    const struct identity_nodes given = given_members(opening->node);
    char stored_text[LIST_TEXT_SIZE], given_text[LIST_TEXT_SIZE];
    if (stored->count == 1)
        snprintf(opening->why, opening->why_size,
                 "the data directory is that of a cluster of one, and --peers lists the nodes %s; start this node "
                 "without --peers, and let the others join it (`lockstep help member`)",
                 set_print(&given, given_text));
    else if (given.count == 1)
        snprintf(opening->why, opening->why_size,
                 "the data directory belongs to a cluster of the nodes %s, and --peers is missing or lists this node "
                 "alone; list those nodes in --peers",
                 set_print(stored, stored_text));
    else
        snprintf(opening->why, opening->why_size,
                 "the data directory belongs to a cluster of the nodes %s, and --peers lists the nodes %s; list the "
                 "former in --peers, even if the members have changed while this node was down. Only `lockstep member` "
                 "changes members",
                 set_print(stored, stored_text), set_print(&given, given_text));
    return ERROR_WRONG_CLUSTER;
}

static int refuse_unmet(const struct opening *opening, const struct identity_nodes *met)
{
    const struct identity_nodes given = given_members(opening->node);
    char met_text[LIST_TEXT_SIZE], given_text[LIST_TEXT_SIZE];
    snprintf(opening->why, opening->why_size,
             "the data directory knows only the nodes %s, and --peers lists the nodes %s; list the nodes that the "
             "cluster began with, and name those that have never come in --init-without. Only `lockstep member` "
             "changes members",
             set_print(met, met_text), set_print(&given, given_text));
    return ERROR_WRONG_CLUSTER;
}

static int record(struct opening *opening, const struct identity_nodes *founders)
{
    if (opening->identity.founders.count == 0)
        opening->identity.founders = opening->node->identity.founders = *founders;
    return 0;
}

static int require(struct opening *opening, const struct identity_nodes *founders)
{
    const struct identity_nodes given = given_members(opening->node);
    return set_equal(&given, founders) ? record(opening, founders) : refuse(opening, founders);
}

static int check_with_roster(struct opening *opening, const struct roster *roster)
{
    const struct identity_nodes founders = set_of(roster->founders, roster->founder_count);
    const struct identity_nodes given = given_members(opening->node);
    if (!nodes_have_changed(roster))
        return require(opening, &founders);
    /* The only node of a cluster cannot have missed a change, so nodes that it has never admitted would wait for ever.
     */
    if (roster->seat_count == 1 && given.ids[given.count - 1] > roster->highest && given.count > 1)
        return refuse(opening, &(struct identity_nodes){1, {roster->seats[0].node}});
    return record(opening, &founders);
}

/* The nodes that a directory without recorded founders mentions: in its tag, as peers that it has met, and as members
 * of its other groups. */
static struct identity_nodes mentioned_nodes(const struct opening *opening)
{
    const struct node *node = opening->node;
    struct identity_nodes nodes = node->options->tagged_members;
    set_add(&nodes, &node->options->id, 1);
    for (uint32_t i = 0; i < opening->identity.life_count; i++)
        set_add(&nodes, &opening->identity.lives[i].node, 1);
    for (uint32_t i = 0; i < node->directory.count; i++)
        set_add(&nodes, node->directory.groups[i].members, node->directory.groups[i].member_count);
    return nodes;
}

/* A cluster can begin without some of its founders, and a directory of an earlier release does not mention one that has
 * never come. The operator can name those as at the beginning. One such node is also believed without that, if the list
 * would mask fewer failures without it: any quorum of the longer list meets any quorum of the shorter one. */
static bool may_have_absent_founders(const struct node *node, const struct identity_nodes *mentioned)
{
    const struct identity_nodes given = given_members(node);
    struct identity_nodes named = *mentioned;
    uint32_t members_per_failure = group_can(first_spec(node))->trust_one_node ? 2 : 3;
    if (!set_is_within(mentioned, &given) || given.count == mentioned->count || 2 * mentioned->count <= given.count)
        return false;
    set_add(&named, node->options->missing, node->options->missing_count);
    return set_is_within(&given, &named) ||
           (given.count == mentioned->count + 1 && mentioned->count % members_per_failure == 0);
}

/* The directory is from an earlier release, or has lost its identity. */
static int check_unrecorded(struct opening *opening)
{
    const struct identity *identity = &opening->identity;
    const struct identity_nodes *tagged = &opening->node->options->tagged_members;
    const struct identity_nodes given = given_members(opening->node), mentioned = mentioned_nodes(opening);
    if (set_equal(&given, tagged))
        return record(opening, &given);
    /* From the second level on, an identity lists every peer that the node has met. */
    bool lists_peers = identity->level >= LEVEL_LIVES && identity->standing == STANDING_MEMBER &&
                       (identity->initialised || identity->life_count > 0);
    if (tagged->count == 0 && lists_peers && may_have_absent_founders(opening->node, &mentioned))
        return 0; /* the list is recorded at a start after all of its nodes have been met */
    if (tagged->count == 0 && lists_peers && given.count > mentioned.count && mentioned.count > 1)
        return refuse_unmet(opening, &mentioned);
    if (tagged->count > 0 || lists_peers || !set_is_within(&mentioned, &given))
        return require(opening, &mentioned);
    if (given.count == 1) {
        snprintf(opening->why, opening->why_size,
                 "the data directory was begun with other --peers or another --cluster-name, and this start would make "
                 "its node a cluster of one; start it once with the options that it had");
        return ERROR_WRONG_CLUSTER;
    }
    /* A node that is not a member yet becomes one only with peers that agree with its list. */
    return identity->standing == STANDING_MEMBER ? 0 : record(opening, &given);
}

static bool is_member_of_a_shard(const struct node *node)
{
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct group_spec *spec = node->members[i]->spec;
        const struct roster *roster = spec->is_shard ? node_known_roster(node, spec->group) : NULL;
        if (roster != NULL && roster_has(roster, spec->self, SEAT_MEMBER))
            return true;
    }
    return false;
}

int node_founders_check(struct opening *opening)
{
    const struct node *node = opening->node;
    const struct identity *identity = &opening->identity;
    if (!is_checked(node) || !node_can(node)->join_cluster)
        return 0;
    const struct identity_nodes given = given_members(node);
    const struct roster *roster = node_known_roster(node, first_spec(node)->group);
    /* Without its list or a roster, a founder would have to give up its shards' logs, as if its disk were lost. */
    if (roster == NULL && ids_have(identity->founders.ids, identity->founders.count, node->options->id) &&
        is_member_of_a_shard(node))
        return require(opening, &identity->founders);
    /* A node that has joined is not in its own list, so it never votes by it. */
    if (opening->unborn || !ids_have(given.ids, given.count, node->options->id))
        return record(opening, &given);
    if (roster != NULL)
        return check_with_roster(opening, roster);
    if (identity->founders.count > 0)
        return require(opening, &identity->founders);
    bool just_restored = identity->standing == STANDING_MEMBER && identity->incarnation == 0;
    return just_restored ? 0 : check_unrecorded(opening);
}

/* A node that has met others is not taken for a cluster of one while it is restored, whatever its options say. */
int node_founders_check_early(struct opening *opening)
{
    const struct identity *identity = &opening->identity;
    bool roster_may_follow = !opening->noted && identity->level >= LEVEL_OPERATED &&
                             identity->standing == STANDING_MEMBER && identity->life_count > 0;
    return roster_may_follow ? 0 : node_founders_check(opening);
}

bool node_founders_are_unconfirmed(const struct node *node, const struct identity *identity)
{
    return is_checked(node) && node_can(node)->join_cluster && identity->founders.count == 0 &&
           identity->level < LEVEL_LIVES;
}

/* ---- between nodes ---- */

uint32_t node_founders_hash(const struct node *node)
{
    const struct group_spec *spec = first_spec(node);
    const struct roster *roster = node_known_roster(node, spec->group);
    /* A gateway that masks lies takes its k from its list. Another gateway may list only the nodes that it asks. */
    bool matters = node_can(node)->join_cluster ? spec_member_place(spec, node->options->id) >= 0
                                                : !group_can(spec)->trust_one_node;
    if (!is_checked(node) || !matters || (roster != NULL && nodes_have_changed(roster)))
        return 0;
    uint64_t hash = 0;
    for (uint32_t i = 0; i < spec->member_count; i++)
        hash = hash_mix(hash, spec->members[i]);
    return (uint32_t)hash | 1;
}

bool node_founders_agree(const struct node *node, const struct node_card *card, char *why, size_t why_size)
{
    uint32_t own = node_founders_hash(node);
    if (own == 0 || card->founders == 0 || card->founders == own)
        return true;
    const struct identity_nodes given = given_members(node);
    char text[LIST_TEXT_SIZE];
    snprintf(why, why_size,
             "its --peers differs from this node's, which lists the nodes %s; give both the list that the cluster "
             "began with",
             set_print(&given, text));
    return false;
}
