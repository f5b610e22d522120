/* Asking all nodes (census.h). */
#include "tools/members/census.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "admin/addresses.h"
#include "admin/cluster.h"
#include "base/time.h"
#include "protocol/registry.h"

enum { LOOK_MS = 1500, COMMAND_MS = 4000, SLOW_MS = 6000, PAUSE_MS = 30 };

void census_pause(void)
{
    nanosleep(&(struct timespec){.tv_nsec = PAUSE_MS * NS_PER_MS}, NULL);
}

static const char pending[] = "k+1 members must say the same, and fewer did: are their ports for clients reachable "
                              "from here, and their --peers alike?";

/* The server's own refusals are sentences for the operator, so they are shown as they are. */
static enum asked judge_failure(struct census *census, const struct cluster_link *link, enum cluster_outcome outcome)
{
    const char *why = link->why;
    if (cluster_error_is(link, "PENDING"))
        why = pending;
    else if (outcome == CLUSTER_REFUSED || outcome == CLUSTER_BUSY)
        why = link->error + (cluster_error_is(link, "ERR ") ? 4 : 0);
    snprintf(census->why, sizeof census->why, "%s", why);
    if (outcome != CLUSTER_REFUSED)
        return cluster_may_pass(outcome) ? ASKED_AGAIN : ASKED_REFUSED;
    bool lasts = cluster_error_is(link, "ERR") || cluster_error_is(link, "NO") || cluster_error_is(link, "DENIED");
    return lasts && !cluster_error_is(link, "ERR max number of clients") ? ASKED_REFUSED : ASKED_AGAIN;
}

static void note_local(struct census *census, int fd)
{
    struct socket_address local = {.size = sizeof local.storage};
    if (census->local[0] == '\0' && getsockname(fd, (struct sockaddr *)&local.storage, &local.size) == 0)
        socket_address_print(&local, census->local, sizeof census->local);
}

/* The answer is to be freed when it is done. */
static enum asked ask(struct census *census, const char *address, const char *const *words, int timeout_ms,
                      struct resp_value *answer)
{
    struct cluster_link link;
    cluster_link_init(&link, cluster_login_of_process(census->is_slow ? SLOW_MS : timeout_ms), address);
    enum cluster_outcome outcome = cluster_ask(&link, words, answer);
    if (link.client != NULL)
        note_local(census, resp_client_descriptor(link.client));
    cluster_close(&link);
    if (outcome != CLUSTER_OK)
        return judge_failure(census, &link, outcome);
    if (answer->text == NULL || strncmp(answer->text, "PENDING", strlen("PENDING")) != 0)
        return ASKED_DONE;
    snprintf(census->why, sizeof census->why, "%s", pending);
    resp_value_free(answer);
    return ASKED_AGAIN;
}

static enum asked look(struct census *census, const char *address, struct member_view *out)
{
    struct resp_value answer;
    enum asked asked = ask(census, address, (const char *const[]){"MEMBER.LIST", NULL}, LOOK_MS, &answer);
    if (asked != ASKED_DONE)
        return asked;
    bool good = answer.text != NULL && member_view_read(out, answer.text, answer.size);
    resp_value_free(&answer);
    snprintf(out->address, sizeof out->address, "%s", address);
    if (!good)
        snprintf(census->why, sizeof census->why, "%.300s answers something else than a list of members", address);
    /* Without the protocol nobody knows how many nodes must agree before they are believed. */
    if (good && protocol_find(out->groups[0].protocol) == NULL && lessons_missing() != NULL) {
        snprintf(census->why, sizeof census->why, "the cluster runs %s; %.300s", out->groups[0].protocol,
                 lessons_missing());
        return ASKED_REFUSED;
    }
    return good ? ASKED_DONE : ASKED_REFUSED;
}

/* Gateways and nodes that arrive know no cluster's number. */
static bool same_cluster(const struct member_view *one, const struct member_view *other)
{
    return one->cluster == 0 || other->cluster == 0 || one->cluster == other->cluster;
}

/* The nodes that have been asked. */
struct tried {
    uint32_t count, nodes[ROSTER_NODES_MAX];
};

static bool was_tried(const struct tried *tried, uint32_t node)
{
    for (uint32_t i = 0; i < tried->count; i++)
        if (tried->nodes[i] == node)
            return true;
    return false;
}

static void look_around(struct census *census, const struct member_view *from, struct tried *tried)
{
    struct member_view view;
    for (uint32_t i = 0; i < from->node_count && tried->count < ROSTER_NODES_MAX; i++) {
        const struct listed_node *node = &from->nodes[i];
        if (!node->connected || node->client_address[0] == '\0' || was_tried(tried, node->seat.node) ||
            (node->follower && census->skips_followers) || census_view_of(census, node->seat.node) != NULL)
            continue;
        tried->nodes[tried->count++] = node->seat.node;
        if (look(census, node->client_address, &view) == ASKED_DONE && view.node == node->seat.node &&
            same_cluster(&view, from))
            census->views[census->count++] = view;
    }
}

/* The first address of the list that answers. A refusal is reported only if none does. */
static enum asked look_at_contact(struct census *census, struct member_view *out)
{
    char address[MEMBERS_ADDRESS_SIZE_MAX], refusal[sizeof census->why] = "";
    for (const char *list = census->contact; addresses_next(&list, address, sizeof address);) {
        enum asked asked = look(census, address, out);
        if (asked == ASKED_DONE)
            return asked;
        if (asked == ASKED_REFUSED && refusal[0] == '\0')
            memcpy(refusal, census->why, sizeof refusal);
    }
    if (refusal[0] == '\0')
        return ASKED_AGAIN;
    memcpy(census->why, refusal, sizeof refusal);
    return ASKED_REFUSED;
}

/* A node that hangs is passed over quickly as long as another may answer. If none does, the machines or the network may
 * just be slow, and then they will be for later questions too. */
static enum asked reach_contact(struct census *census, struct member_view *out)
{
    enum asked asked = look_at_contact(census, out);
    if (asked != ASKED_AGAIN)
        return asked;
    census->is_slow = true;
    asked = look_at_contact(census, out);
    census->is_slow = asked == ASKED_DONE;
    return asked;
}

enum asked census_take(struct census *census)
{
    struct member_view first;
    struct tried tried = {0};
    enum asked asked = census->count == 0 ? reach_contact(census, &first) : ASKED_AGAIN;
    /* Members before others: one that has left hears nothing new. */
    for (int members = 1; members >= 0; members--)
        for (uint32_t i = 0; i < census->count && asked != ASKED_DONE; i++)
            if (node_set_has(&census_group(census, 0)->members, census->views[i].node) == (members == 1))
                asked = look(census, census->views[i].address, &first);
    if (asked != ASKED_DONE)
        return asked;
    census->views[0] = first;
    census->count = 1;
    for (uint32_t i = 0; i < census->count; i++)
        look_around(census, &census->views[i], &tried);
    return ASKED_DONE;
}

/* ---- what they say ---- */

const struct member_view *census_view_of(const struct census *census, uint32_t node)
{
    for (uint32_t i = 0; i < census->count; i++)
        if (census->views[i].node == node)
            return &census->views[i];
    return NULL;
}

static uint32_t liars_max(const struct listed_group *group)
{
    return listed_group_masks_lies(group) ? group->k : 0;
}

static bool is_vouched(const struct census *census, const struct listed_group *group)
{
    uint32_t same = 0, lies_masked = 0;
    for (uint32_t i = 0; i < census->count; i++) {
        const struct listed_group *other = member_view_group(&census->views[i], group->number);
        if (other == NULL)
            continue;
        lies_masked = i == 0 ? liars_max(other) : lies_masked;
        same += other->version == group->version && node_set_equal(&other->members, &group->members) &&
                node_set_equal(&other->planned, &group->planned);
    }
    return same > lies_masked;
}

/* Of those that know one version, the leader knows most, and then a member. */
static int closeness(const struct member_view *view, const struct listed_group *group)
{
    return (group->leader == view->node) + node_set_has(&group->members, view->node);
}

const struct member_view *census_witness(const struct census *census, uint32_t number)
{
    const struct member_view *witness = NULL;
    const struct listed_group *best = NULL;
    for (const struct member_view *view = census->views; view < census->views + census->count; view++) {
        const struct listed_group *group = member_view_group(view, number);
        if (group == NULL || (best != NULL && !is_vouched(census, group)))
            continue;
        if (best == NULL || !is_vouched(census, best) || group->version > best->version ||
            (group->version == best->version && closeness(view, group) > closeness(witness, best))) {
            witness = view;
            best = group;
        }
    }
    return witness;
}

const struct listed_group *census_group(const struct census *census, uint32_t group)
{
    const struct member_view *witness = census_witness(census, group);
    return witness != NULL ? member_view_group(witness, group) : NULL;
}

const struct member_view *census_directory(const struct census *census)
{
    const struct member_view *newest = &census->views[0];
    for (uint32_t i = 1; i < census->count; i++)
        if (census->views[i].directory > newest->directory)
            newest = &census->views[i];
    return newest;
}

bool census_has_shards(const struct census *census)
{
    const struct member_view *view = census_directory(census);
    for (uint32_t i = 0; i < view->group_count; i++)
        if (view->groups[i].shard)
            return true;
    return false;
}

bool census_is_up(const struct census *census, uint32_t node)
{
    const struct listed_node *listed = member_view_node(census_witness(census, 0), node);
    return listed != NULL && listed->connected;
}

bool census_is_follower(const struct census *census, uint32_t node)
{
    const struct listed_node *listed = member_view_node(census_witness(census, 0), node);
    return listed != NULL && listed->follower;
}

/* A refusal counts when no member takes the command: one may not be connected with a new node yet, or lie. */
enum asked census_command(struct census *census, const struct listed_group *group, const char *const *words)
{
    char refusal[sizeof census->why] = "";
    uint32_t refusals = 0, others = 0;
    snprintf(census->why, sizeof census->why, "none of its members answers");
    for (uint32_t i = 0; i < group->members.count; i++) {
        const struct member_view *view = census_view_of(census, group->members.nodes[i]);
        struct resp_value answer;
        if (view == NULL)
            continue;
        enum asked asked = ask(census, view->address, words, COMMAND_MS, &answer);
        if (asked == ASKED_DONE) {
            resp_value_free(&answer);
            return asked;
        }
        others += asked == ASKED_AGAIN;
        if (asked == ASKED_REFUSED && refusals++ == 0)
            memcpy(refusal, census->why, sizeof refusal);
    }
    if (refusals > 0)
        memcpy(census->why, refusal, sizeof refusal);
    return refusals > others ? ASKED_REFUSED : ASKED_AGAIN;
}

void census_tell_all(struct census *census, const char *const *words)
{
    struct resp_value answer;
    for (uint32_t i = 0; i < census->count; i++)
        if (ask(census, census->views[i].address, words, COMMAND_MS, &answer) == ASKED_DONE)
            resp_value_free(&answer);
}
