/* An operator who asks until the plan stands, and a client at each node, who counts and reads whenever its node sees
 * the change take a step: so requests are under way around PLAN, STOP and BEGIN. In the end each living member must
 * vote, serve its client, and have the state of the others. */
#include "base/time.h"
#include "lab/search/story.h"
#include "node/node_members.h"

enum { GROUP = 0, ADMIT_MS = 500, PLAN_MS = 1000, PLAN_AGAIN_MS = 500 };
enum stage { STAGE_NONE, STAGE_PLANNED, STAGE_FILLED, STAGE_SUCCEEDED };

struct succession_story {
    struct story story;
    enum stage stages[STORY_NODES_MAX], latest; /* of the change, that each node has seen, and that any member has */
    uint64_t plan_index, filled_index;          /* the second: the most that the new node has executed */
};

static bool roster_at(const struct story *story, uint32_t id, struct roster *out)
{
    const struct node *node = world_node(story->world, id - 1);
    return node != NULL && node_roster(node, GROUP, out);
}

static enum stage stage_at(const struct story *story, uint32_t id)
{
    struct roster roster;
    if (!roster_at(story, id, &roster))
        return STAGE_NONE;
    if (roster.instance > 0)
        return STAGE_SUCCEEDED;
    if (node_is_filled(world_node(story->world, id - 1), GROUP, story->nodes))
        return STAGE_FILLED;
    return roster_has(&roster, story->nodes, SEAT_PLANNED) ? STAGE_PLANNED : STAGE_NONE;
}

/* ---- the end ---- */

/* Without the new node the old members may stay. */
static bool has_changed(const struct story *story)
{
    struct roster roster;
    struct member_status status;
    for (uint32_t id = 2; id <= story->nodes; id++) {
        if (id == story->dead)
            continue;
        if (!roster_at(story, id, &roster) || !world_member_status(story->world, id - 1, &status) || !status.voter)
            return false;
        bool stays = story->dead == story->nodes && roster.instance == 0 &&
                     story_now_ms(story) > PLAN_MS + PLAN_AGAIN_MS;
        if (!stays && roster_place(&roster, 1) >= 0)
            return false;
    }
    return true;
}

/* ---- on the way ---- */

/* Else the successor masks less than it should, which only one failure more would show. */
static void judge_filling(struct succession_story *self, uint32_t id, enum stage stage)
{
    const struct story *story = &self->story;
    struct node_group_status status;
    struct roster roster;
    if (self->plan_index == 0 && stage != STAGE_NONE && roster_at(story, id, &roster))
        self->plan_index = roster.version;
    if (id == story->nodes && node_group_status(world_node(story->world, id - 1), GROUP, &status) &&
        status.state_index > self->filled_index)
        self->filled_index = status.state_index;
    if (stage == STAGE_SUCCEEDED && self->filled_index < self->plan_index)
        world_violate(story->world, "FILLED", "the old group has ended before the new node ever had its state");
}

static void rests(struct story *story, uint32_t id)
{
    struct succession_story *self = (struct succession_story *)story;
    enum stage stage = stage_at(story, id);
    judge_filling(self, id, stage);
    if (stage <= self->stages[id - 1])
        return;
    self->stages[id - 1] = stage;
    if (id <= story->nodes && stage > self->latest)
        self->latest = stage;
    story->stopping = self->latest == STAGE_FILLED;
    story_ask(story, id, "INCR n;GET n");
}

static void operate(const struct succession_story *self, uint64_t ms)
{
    const struct story *story = &self->story;
    if (self->latest == STAGE_NONE && ms % PLAN_AGAIN_MS == 0)
        world_do(story->world, &(struct plan_item){.kind = PLAN_MEMBERS, .set = (1u << story->nodes) - 2});
    if (stage_at(story, 1) == STAGE_SUCCEEDED)
        node_let_go(world_node(story->world, 0), GROUP);
}

static const char *look(struct story *story, uint64_t ms)
{
    if (ms == ADMIT_MS) {
        story_ask(story, 1, "INCR n");
        world_do(story->world, &(struct plan_item){.kind = PLAN_ADMIT, .node = story->nodes});
    }
    if (ms == PLAN_MS)
        story->part = STORY_MIDDLE;
    if (ms == PLAN_MS + STORY_LOOK_MS) /* a gateway sees nobody get ready, which takes that long */
        story_ask(story, story->nodes + 1, "INCR n");
    if (story->part == STORY_MIDDLE && has_changed(story))
        story->part = STORY_AFTER;
    if (story->part == STORY_MIDDLE)
        operate((struct succession_story *)story, ms);
    if (story->part != STORY_AFTER)
        return "PROGRESS a member of the successor does not vote, or node 1 keeps its seat";
    if (!story_serves_all(story, 2, "INCR n") || !story_is_level(story, 2, GROUP))
        return "PROGRESS a member serves no write, or stays behind";
    return NULL;
}

const struct plot succession_plot = {.name = "succession",
                                     .about = "a new node replaces node 1",
                                     .size = sizeof(struct succession_story),
                                     .spare_nodes = 1,
                                     .gateways = 1,
                                     .look = look,
                                     .rests = rests};
