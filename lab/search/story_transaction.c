/* One MULTI counts a key in each of two groups. Node 1 leads the first, node 2 the second, and node 3 coordinates, so
 * that each can fail alone. As soon as a node has committed a part, a client there reads both keys. What
 * docs/using/transactions.md promises:
 *
 *     ATOMIC    both keys are counted once or not at all, as the answer to EXEC says if there is one
 *     SERIAL    nobody reads the old value of one key when the other has its new one
 *     LEFT      in the end no part and no letter is left
 *     PROGRESS  each living node then commits a transaction over both keys, and the members are equal */
#include <string.h>

#include "base/compare.h"
#include "base/time.h"
#include "lab/search/story.h"
#include "node/node_members.h"
#include "service/directory/kv_groups.h"
#include "service/kv/kv_state.h"
#include "service/kv/tx/tx_ablation.h"

enum { GROUPS = 2, CREATE_MS = 400, COORDINATOR = 3 };
static const uint64_t UNHEARD_COOKIE = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;

struct transaction_story {
    struct story story;
    bool answered, refused;
    int64_t committed_ns; /* when that was first seen anywhere; 0: it was not */
    uint32_t readers;     /* bits by id */
};

static bool status_at(const struct story *story, uint32_t id, uint32_t group, struct node_group_status *out)
{
    const struct node *node = world_node(story->world, id - 1);
    return node != NULL && node_group_status(node, group, out) && !out->adopting && node_service(node, group) != NULL;
}

static void note_commit(struct transaction_story *self)
{
    if (self->committed_ns == 0)
        self->committed_ns = world_now_ns(self->story.world);
}

/* ---- before ---- */

static bool is_staged(const struct story *story)
{
    struct node_group_status status;
    for (uint32_t id = 1; id <= story->nodes; id++)
        for (uint32_t group = 0; group < GROUPS; group++)
            if (!status_at(story, id, group, &status) || status.member.orderer != 1 + group)
                return false;
    return true;
}

static void stage(struct story *story, uint64_t ms)
{
    struct member_plan plan = {.group = 1, .k = 1, .first = 2, .member_count = story->nodes};
    struct node_group_status status;
    char why[NODE_WHY_SIZE];
    for (uint32_t place = 0; place < story->nodes; place++)
        plan.members[place] = place + 1;
    if (ms == CREATE_MS)
        story_ask(story, 1, "GROUP.CREATE other PROTOCOL %s K 1 PREFIX other:", story->protocol->name);
    for (uint32_t id = 1; id <= story->nodes; id++) /* where lies are masked, one node's word is not enough */
        if (status_at(story, id, plan.group, &status) && status.member.orderer == 1 && status.spec->instance == 0)
            (void)node_plan(world_node(story->world, id - 1), &plan, UNHEARD_COOKIE, why);
}

/* ---- on the way ---- */

/* A database only ever holds what is committed. */
static void rests(struct story *story, uint32_t id)
{
    struct transaction_story *self = (struct transaction_story *)story;
    struct node_group_status status;
    for (uint32_t group = 0; group < GROUPS && (self->readers >> id & 1) == 0; group++) {
        if (!status_at(story, id, group, &status) || status.items == 0)
            continue;
        note_commit(self);
        if (story_is_asking(story, id))
            return;
        self->readers |= 1u << id;
        story_ask(story, id, group == 0 ? "GET other:n" : "GET n");
    }
}

static void judge_exec(struct transaction_story *self, const struct world_answer *answer)
{
    self->answered = true;
    self->refused = answer->kind == WORLD_ANSWER_ERROR && !span_begins_with(answer->bytes, "-INDETERMINATE");
    if (answer->kind != WORLD_ANSWER_VALUE)
        return;
    note_commit(self);
    if (!span_begins_with(answer->bytes, "*2\r\n:1\r\n:1\r\n"))
        world_violate(self->story.world, "ATOMIC", "EXEC does not answer that it has counted each key once");
}

static void answered(struct story *story, uint32_t id, const struct world_answer *answer)
{
    struct transaction_story *self = (struct transaction_story *)story;
    if (story->part == STORY_MIDDLE && id == COORDINATOR && !self->answered) {
        judge_exec(self, answer);
        return;
    }
    if (story->part == STORY_BEFORE || answer->kind != WORLD_ANSWER_VALUE)
        return;
    bool may_be_old = self->committed_ns == 0 || self->committed_ns > answer->asked_ns;
    if (answer->bytes.data[0] != '*' && !span_begins_with(answer->bytes, "$1\r\n1\r\n"))
        world_violate(story->world, "SERIAL", "one key is counted, and a later read of the other does not show that");
    if (answer->bytes.data[0] == '*' && !span_begins_with(answer->bytes, "*2\r\n$1\r\n1\r\n$1\r\n1\r\n") &&
        !(may_be_old && span_begins_with(answer->bytes, "*2\r\n$-1\r\n$-1\r\n")))
        world_violate(story->world, "ATOMIC", "a later transaction does not find each key counted once");
}

/* ---- the end ---- */

static bool holds_nothing(const struct story *story, uint32_t id, uint32_t group)
{
    struct node_group_status status;
    if (!status_at(story, id, group, &status))
        return false;
    void *service = node_service(world_node(story->world, id - 1), group);
    const struct kv *kv = group == 0 ? kv_groups_keyspace(status.spec->service, service) : service;
    return kv->tx.parts == 0 && !kv->tx.busy;
}

static bool is_settled(const struct story *story)
{
    for (uint32_t group = 0; group < GROUPS; group++) {
        for (uint32_t id = 1; id <= story->nodes; id++)
            if (id != story->dead && !holds_nothing(story, id, group))
                return false;
        if (!story_is_level(story, 1, group))
            return false;
    }
    return true;
}

static void judge_end(const struct transaction_story *self)
{
    const struct story *story = &self->story;
    struct node_group_status status;
    uint64_t keys = 0;
    for (uint32_t group = 0; group < GROUPS; group++)
        keys += status_at(story, story->dead == 1 ? 2 : 1, group, &status) ? status.items : 0;
    if (keys > 0 && self->refused)
        world_violate(story->world, "ATOMIC", "EXEC was refused, and a key is counted");
    if (keys != GROUPS && (keys > 0 || self->committed_ns != 0))
        world_violate(story->world, "ATOMIC", "the transaction has committed, and a key is not counted");
}

static const char *look(struct story *story, uint64_t ms)
{
    struct transaction_story *self = (struct transaction_story *)story;
    if (story->part == STORY_BEFORE && !is_staged(story)) {
        stage(story, ms);
        return "PROGRESS the second group does not get its leader";
    }
    if (story->part == STORY_BEFORE) {
        story_ask(story, COORDINATOR, "MULTI;INCR n;INCR other:n;EXEC");
        story->part = STORY_MIDDLE;
    }
    if (story->asking != 0)
        return "PROGRESS a request is not answered";
    if (story->part == STORY_MIDDLE && is_settled(story))
        story->part = STORY_AFTER;
    if (story->part == STORY_AFTER && !story_serves_all(story, 1, "MULTI;GET n;GET other:n;EXEC"))
        return "PROGRESS a node commits no transaction over the same keys";
    if (!is_settled(story))
        return "LEFT a group keeps a part or a letter, or a member stays behind";
    judge_end(self);
    return NULL;
}

static void equip(const struct story *story, struct world_options *options)
{
    options->service = &kv_groups_service;
    options->groups_max = GROUPS - 1;
    static const char *const broken[] = {NULL, TX_DECISION_NOT_KEPT, TX_NO_FENCE, TX_READERS_PASS}; /* as in `rules` */
    options->rules_off[0] = broken[story->rule];
}

static const struct plot_rule rules[] = {
    {"decision-not-kept", 1}, {"no-fence", 2}, {"readers-pass", 3}, {0}};

const struct plot transaction_plot = {.name = "transaction",
                                      .about = "node 3 commits over two groups, which nodes 1 and 2 lead",
                                      .size = sizeof(struct transaction_story),
                                      .rules = rules,
                                      .look = look,
                                      .equip = equip,
                                      .rests = rests,
                                      .answered = answered};
