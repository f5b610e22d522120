/* A shard with two counters is split between them, while a client at node 2 increments the one that goes to the heir.
 * The shard was itself split from `default` before. A second transfer then merges the two shards. What
 * docs/operating/shards.md promises:
 *
 *     COUNT     each increment that is answered counts once, and none counts twice
 *     ENDS      each change ends by itself, each shard is left with its own keys alone, and an emptied one is dropped
 *     PROGRESS  each living node then reads the counter, and the members of each shard are equal */
#include <stdlib.h>

#include "lab/search/story.h"
#include "node/node_transfers.h"
#include "service/directory/kv_groups.h"
#include "service/kv/transfer/transfer_rules.h"

/* The key "a" has slot 15495, and "b" has slot 3300. */
enum { PARENT = 1, HEIR = 2, HEIR_SLOT = 8192, BEGIN_MS = 400, WRITER = 2, OPERATOR = 3 };
enum { AGAIN_MS = 2000, INCREMENTS_A_TRANSFER = 5 };
/* Each change takes a number from the directory, and a new shard has that of its change. */
enum { MERGE = 3 };
enum { RULE_CHANGES = 1, RULE_CLOSED };

struct split_story {
    struct story story;
    bool filled;
    uint32_t asked;     /* increments, the first one included */
    uint32_t allowed;   /* so many may be asked */
    long counted;       /* by the last answer */
    uint32_t change;    /* the latest that the operator has asked for, */
    uint64_t change_ms; /* and when */
};

static const struct directory *directory_at(const struct story *story, uint32_t id)
{
    const struct node *node = world_node(story->world, id - 1);
    return node != NULL ? node_directory(node) : NULL;
}

/* Do all living nodes list that shard, and have it at rest with so many keys? */
static bool is_settled(const struct story *story, uint32_t group, uint64_t keys)
{
    for (uint32_t id = 1; id <= story->nodes; id++) {
        const struct node *node = world_node(story->world, id - 1);
        struct node_group_status status;
        if (id == story->dead)
            continue;
        const struct directory_group *listed = node != NULL ? directory_find_number(node_directory(node), group) : NULL;
        if (listed == NULL || listed->shard.standing != SHARD_LISTED || node_shard(node, group) == NULL ||
            node_shard(node, group)->sheds || node_shard(node, group)->transfer.role != TRANSFER_ENDED ||
            node_directory(node)->transfer_count > 0 || !node_group_status(node, group, &status) ||
            status.items != keys)
            return false;
    }
    return story_is_level(story, 1, group);
}

static void acts(struct story *story)
{
    struct split_story *self = (struct split_story *)story;
    if (story->part == STORY_MIDDLE && self->asked < self->allowed && story->dead != WRITER &&
        !story_is_asking(story, WRITER)) {
        self->asked++;
        story_ask(story, WRITER, "INCR a");
    }
}

/* The writer begins when a slice does, so that its increments meet each phase. */
static void rests(struct story *story, uint32_t id)
{
    struct split_story *self = (struct split_story *)story;
    const struct node *node = world_node(story->world, id - 1);
    for (uint32_t group = PARENT; node != NULL && group <= HEIR; group++) {
        const struct kv_shard *shard = node_shard(node, group);
        uint32_t allowed = shard != NULL && shard->transfer.phase == SLICE_STAGING
                               ? 1 + (shard->transfer.number - PARENT) * INCREMENTS_A_TRANSFER
                               : 0;
        if (allowed > self->allowed) {
            self->allowed = allowed;
            acts(story);
        }
    }
}

static void answered(struct story *story, uint32_t id, const struct world_answer *answer)
{
    struct split_story *self = (struct split_story *)story;
    (void)id;
    if (story->part == STORY_BEFORE || answer->kind != WORLD_ANSWER_VALUE || answer->bytes.data[0] != ':')
        return;
    long count = strtol((const char *)answer->bytes.data + 1, NULL, 10);
    if (count < self->counted + (story->part == STORY_MIDDLE) || count > (long)self->asked)
        world_violate(story->world, "COUNT", "an increment was lost, or has counted twice");
    self->counted = count;
}

/* The operator asks again as long as no node has heard of that change. */
static void ask_for(struct split_story *self, uint32_t change, uint64_t ms)
{
    static const struct transfer_request requests[] = {
        [PARENT] = {.end_slot = SLOT_COUNT},
        [HEIR] = {.giver = PARENT, .first_slot = HEIR_SLOT, .end_slot = SLOT_COUNT},
        [MERGE] = {.giver = HEIR, .receiver = PARENT, .first_slot = HEIR_SLOT, .end_slot = SLOT_COUNT}};
    const uint64_t unheard = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;
    struct story *story = &self->story;
    struct node *node = world_node(story->world, (story->dead == OPERATOR ? 1 : OPERATOR) - 1);
    char why[NODE_WHY_SIZE];
    for (uint32_t other = 1; other <= story->nodes; other++)
        if (directory_at(story, other) != NULL && directory_at(story, other)->next_number > change)
            return;
    if (node == NULL || (self->change == change && ms < self->change_ms + AGAIN_MS))
        return;
    self->change = change;
    self->change_ms = ms;
    (void)node_transfer_begin(node, &requests[change], unheard, why);
}

static const char *stage(struct split_story *self, uint64_t ms)
{
    struct story *story = &self->story;
    if (ms >= BEGIN_MS)
        ask_for(self, PARENT, ms);
    if (!self->filled && is_settled(story, PARENT, 0)) {
        self->filled = true;
        self->counted = self->asked = self->allowed = 1;
        story_ask(story, 1, "MSET a 1 b 1");
    }
    if (story->asking == 0 && is_settled(story, PARENT, 2))
        story->part = STORY_MIDDLE;
    return "PROGRESS the cluster does not get its first shard";
}

static bool is_heir_listed(const struct story *story)
{
    for (uint32_t id = 1; id <= story->nodes; id++)
        if (directory_at(story, id) != NULL && directory_find_number(directory_at(story, id), HEIR) != NULL)
            return true;
    return false;
}

static const char *look(struct story *story, uint64_t ms)
{
    struct split_story *self = (struct split_story *)story;
    if (story->part == STORY_BEFORE)
        return stage(self, ms);
    ask_for(self, self->change == MERGE ? MERGE : HEIR, ms);
    acts(story);
    if (story->asking != 0)
        return "PROGRESS a request is not answered";
    if (self->change != MERGE && (!is_settled(story, PARENT, 1) || !is_settled(story, HEIR, 1)))
        return "ENDS the split does not end, or a member stays behind";
    ask_for(self, MERGE, ms);
    if (!is_settled(story, PARENT, 2))
        return "ENDS the merge does not end, or a member stays behind";
    story->part = STORY_AFTER;
    if (is_heir_listed(story))
        return "ENDS the emptied shard is not dropped";
    return story_serves_all(story, 1, "INCRBY a 0") ? NULL : "PROGRESS a node does not serve the heir's key";
}

static void equip(const struct story *story, struct world_options *options)
{
    static const char *const names[] = {
        [RULE_CHANGES] = TRANSFER_CHANGES_LOST, [RULE_CLOSED] = TRANSFER_NOT_CLOSED};
    options->service = &kv_groups_service;
    options->groups_max = HEIR;
    options->rules_off[0] = names[story->rule];
}

static const struct plot_rule rules[] = {
    {"changes-not-sent", RULE_CHANGES}, {"slice-not-closed", RULE_CLOSED}, {0}};

const struct plot transfer_plot = {.name = "transfer",
                                   .about = "a key moves to a new shard and back while node 2 writes it",
                                   .size = sizeof(struct split_story),
                                   .rules = rules,
                                   .look = look,
                                   .equip = equip,
                                   .rests = rests,
                                   .answered = answered,
                                   .acts = acts};
