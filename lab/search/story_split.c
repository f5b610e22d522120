/* A shard with two counters is split between them, while a client at node 2 increments the one that goes to the heir.
 * The shard was itself split from `default` before. What docs/operating/shards.md promises:
 *
 *     COUNT     each increment that is answered counts once, and none counts twice
 *     ENDS      the split ends by itself, and each shard is left with its own key alone
 *     PROGRESS  each living node then reads the counter, and the members of both shards are equal */
#include <stdlib.h>

#include "lab/search/story.h"
#include "node/node_shards.h"
#include "service/directory/kv_groups.h"
#include "service/kv/shard/kv_shard_rules.h"

/* The key "a" has slot 15495, and "b" has slot 3300. */
enum { PARENT = 1, HEIR = 2, HEIR_SLOT = 8192, BEGIN_MS = 400, WRITER = 2, OPERATOR = 3, INCREMENTS = 4 };
enum { AGAIN_MS = 2000 };

struct split_story {
    struct story story;
    bool filled;
    uint32_t asked; /* increments, the first one included */
    long counted;   /* by the last answer */
    uint64_t split_ms;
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
            node_shard(node, group)->sheds || !node_group_status(node, group, &status) || status.items != keys)
            return false;
    }
    return story_is_level(story, 1, group);
}

static void acts(struct story *story)
{
    struct split_story *self = (struct split_story *)story;
    if (story->part == STORY_MIDDLE && self->asked < INCREMENTS && story->dead != WRITER &&
        !story_is_asking(story, WRITER)) {
        self->asked++;
        story_ask(story, WRITER, "INCR a");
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

static const char *stage(struct split_story *self, uint64_t ms)
{
    struct story *story = &self->story;
    if (ms == BEGIN_MS)
        story_ask(story, 1, "GROUP.SPLIT default 0");
    if (!self->filled && is_settled(story, PARENT, 0)) {
        self->filled = true;
        self->counted = self->asked = 1;
        story_ask(story, 1, "MSET a 1 b 1");
    }
    if (story->asking == 0 && is_settled(story, PARENT, 2))
        story->part = STORY_MIDDLE;
    return "PROGRESS the cluster does not get its first shard";
}

/* The operator asks again as long as no node has heard of the heir. */
static void ask_for_split(struct split_story *self, uint64_t ms)
{
    struct story *story = &self->story;
    uint32_t id = story->dead == OPERATOR ? 1 : OPERATOR;
    for (uint32_t other = 1; other <= story->nodes; other++)
        if (directory_at(story, other) != NULL && directory_at(story, other)->next_number > HEIR)
            return;
    if ((self->split_ms == 0 || ms >= self->split_ms + AGAIN_MS) && !story_is_asking(story, id)) {
        self->split_ms = ms;
        story_ask(story, id, "GROUP.SPLIT shard-%d %d", PARENT, HEIR_SLOT);
    }
}

static const char *look(struct story *story, uint64_t ms)
{
    struct split_story *self = (struct split_story *)story;
    if (story->part == STORY_BEFORE)
        return stage(self, ms);
    ask_for_split(self, ms);
    acts(story);
    if (story->asking != 0)
        return "PROGRESS a request is not answered";
    if (!is_settled(story, PARENT, 1) || !is_settled(story, HEIR, 1))
        return "ENDS the split does not end, or a member stays behind";
    story->part = STORY_AFTER;
    return story_serves_all(story, 1, "INCRBY a 0") ? NULL : "PROGRESS a node does not serve the heir's key";
}

static void equip(const struct story *story, struct world_options *options)
{
    options->service = &kv_groups_service;
    options->groups_max = HEIR;
    options->rules_off[0] = story->rule != 0 ? SHARD_OWNER_UNCHECKED : NULL;
}

static const struct plot_rule rules[] = {{"owner-not-checked", 1}, {0}};

const struct plot split_plot = {.name = "split",
                                .about = "a shard is split while node 2 writes a key of its heir",
                                .size = sizeof(struct split_story),
                                .rules = rules,
                                .look = look,
                                .equip = equip,
                                .answered = answered,
                                .acts = acts};
