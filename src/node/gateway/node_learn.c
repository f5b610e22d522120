/* Groups at a client's node: it learns the directory from the members.
 *
 * A client has no replicated state, so it asks: its own read of GROUP.DIRECTORY goes through its core for the first
 * group like any other read, so that what comes back is what the members agree on. Of each group that is listed, and
 * whose answers it can compare, it becomes a client, with the core and the tuning that it has for the first; requests
 * are routed as at a member. Nothing is noted on the disk: a client promises nothing, and asks again after a restart.
 *
 * The answer also tells the level of `default`, so that its front uses what the members' fronts use.
 *
 * It asks at the start, then every second, and at once when an answer says that the directory has changed (TRYAGAIN). A
 * group that it knows too late costs an answer TRYAGAIN from default, one that it knows too long an INDETERMINATE: what
 * the members say is never wrong, since they judge each command by their own directory.
 *
 * An emptied shard goes on refusing keys for two seconds, so only a gateway that has been held up writes to a dropped
 * one. Its writes to shards therefore wait a little for the next answer. */
#include <string.h>

#include "base/time.h"
#include "base/number.h"
#include "contract/reply_read.h"
#include "node/gateway/gateway_internal.h"
#include "node/node_members.h"
#include "node/node_shards.h"
#include "protocol/registry.h"
#include "service/commands.h"
#include "service/kv/shard/kv_shard_state.h"

static const int64_t interval_ns = NS_PER_S;
static const int64_t hurry_ns = 10 * NS_PER_MS; /* from one question to the next, at least */
static const int64_t fresh_ns = 1500 * NS_PER_MS, doubt_ns = NS_PER_S;

bool node_learns_directory(const struct node *node)
{
    return node->options->groups_max > 0 && node->options->groups[0].served_by != NULL;
}

void node_learn_spec(const struct node *node, const struct directory_group *group, struct group_spec *spec)
{
    const struct group_spec *first = &node->options->groups[0];
    spec->served_by = protocol_find(group->protocol);
    spec->protocol = first->protocol;
    spec->vote = first->vote;
    spec->service = first->service;
}

/* The directory lists a group's first members, and it may have grown since. A client stays one if the group shrinks,
 * since it would otherwise use the numbers of its requests again. */
static bool has_had_enough_members(const struct node *node, const struct directory_group *group)
{
    const struct roster *roster = node_known_roster(node, group->number);
    uint32_t vote = node->options->groups[0].vote;
    return group->member_count >= vote || node_member_of(node, group->number) != NULL ||
           (roster != NULL && roster_list(roster, SEAT_MEMBER, NULL) >= vote);
}

bool node_learn_suits(const struct node *node, const struct directory_group *group)
{
    const struct protocol *protocol = protocol_find(group->protocol);
    return protocol != NULL && protocol->traits.one_log && has_had_enough_members(node, group);
}

/* ---- asking ---- */

static void ask(struct node *node)
{
    struct learning *learning = learning_of(node);
    uint32_t group = node->members[0]->spec->group;
    learning->next_ns = node->now_ns + hurry_ns;
    if (!node_request_room(node, group, true)) return;
    struct buffer *out = node_request_begin(node, group, true);
    size_t at = command_begin(out, OP_GROUP_DIRECTORY, 0, 1);
    if (at == SIZE_MAX || !command_argument(out, span_string("LEVEL"))) {
        node_request_abandon(node, group, true);
        return;
    }
    command_end(out, at);
    node_request_commit(node, group, true, NODE_COOKIE_OWN);
    learning->asked = true;
    learning->asked_ns = node->now_ns;
    learning->is_outdated = false;
}

/* From LEVEL_ONE_KEYSPACE on, the answer is an array of the level and the directory. Returns the directory. */
static struct span take_level(struct learning *learning, struct span answer)
{
    struct span rest = resp_elements(answer);
    int64_t level;
    if (rest.size == 0)
        return answer;
    if (number_parse_i64(resp_content(resp_next(&rest)), &level) && level > learning->level && level <= UINT16_MAX)
        learning->level = (uint32_t)level;
    return rest;
}

uint32_t node_level_heard(const struct node *node)
{
    return node_learns_directory(node) ? learning_of(node)->level : 0;
}

void node_learn_answer(struct node *node, const struct answer *answer)
{
    struct learning *learning = learning_of(node);
    struct span bytes = resp_bulk(take_level(learning, answer->bytes));
    learning->asked = false;
    learning->next_ns = learning->is_outdated ? node->now_ns + hurry_ns : learning->asked_ns + interval_ns;
    if (answer->kind != ANSWER_VALUE || bytes.size == 0)
        return;
    learning->heard_ns = learning->asked_ns;
    learning->news = directory_decode(bytes, &learning->heard) && learning->heard.version > node->directory.version;
}

void node_learn_hint(struct node *node, const struct answer *answer)
{
    static const char again[] = "-TRYAGAIN";
    size_t size = sizeof again - 1;
    bool changed = answer->kind == ANSWER_VALUE && answer->bytes.size > size && memcmp(answer->bytes.data, again, size) == 0;
    changed |= answer->kind == ANSWER_VALUE && shard_is_refusal(answer->bytes);
    if (changed)
        node_directory_is_outdated(node);
}

void node_directory_is_outdated(struct node *node)
{
    if (!node_learns_directory(node))
        return;
    learning_of(node)->is_outdated = true;
    int64_t soon_ns = node->now_ns + hurry_ns;
    if (soon_ns < learning_of(node)->next_ns)
        learning_of(node)->next_ns = soon_ns;
}

/* ---- each turn ---- */

static bool is_stale(const struct node *node)
{
    return node->now_ns - learning_of(node)->known_ns > fresh_ns + node_travel_ns(node);
}

/* The shards serve also while `default` has no quorum, so a doubt ends by itself. */
bool node_learn_doubts(const struct node *node, uint32_t group)
{
    const struct learning *learning = learning_of(node);
    if (group == 0 || !node_learns_directory(node) || !directory_is_sharded(&node->directory) || !is_stale(node))
        return false;
    return learning->stale_ns == 0 || node->now_ns < learning->stale_ns + doubt_ns + node_travel_ns(node);
}

bool node_learn_turn(struct node *node)
{
    struct learning *learning = learning_of(node);
    bool news = learning->news;
    if (news) {
        struct directory former = node->directory;
        node->directory = learning->heard;
        learning->heard = former;
        learning->news = false;
    }
    learning->known_ns = learning->heard_ns;
    learning->stale_ns = !is_stale(node) ? 0 : learning->stale_ns != 0 ? learning->stale_ns : node->now_ns;
    if (!learning->asked && learning->next_ns <= node->now_ns && node->members[0]->started) ask(node);
    news |= learning->roster_changes != node_roster_changes(node);
    learning->roster_changes = node_roster_changes(node);
    return news;
}

int64_t node_learn_next_ns(const struct node *node)
{
    return learning_of(node)->asked ? INT64_MAX : learning_of(node)->next_ns;
}

bool node_learn_has_news(const struct node *node)
{
    return learning_of(node)->news;
}
