/* An operator who asks until the plan stands, and a client at each node, who counts and reads whenever its node sees
 * the change take a step: so requests are under way around PLAN, STOP and BEGIN. In the end each living member must
 * vote, serve its client, and have the state of the others. */
#include "lab/search/deviations_story.h"

#include "base/time.h"
#include "node/node_members.h"
#include "service/kv/kv.h"

enum { GROUP = 0, LOOK_MS = 50, ADMIT_MS = 500, PLAN_MS = 1000, PLAN_AGAIN_MS = 500, END_MS = 60000 };
enum stage { STAGE_NONE, STAGE_PLANNED, STAGE_FILLED, STAGE_SUCCEEDED };

static void ask(const struct story *story, uint32_t id, const char *words)
{
    world_do(story->world,
             &(struct plan_item){.kind = PLAN_REQUEST, .client = id - 1, .node = id, .text = span_string(words)});
}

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

static enum stage latest_stage(const struct story *story)
{
    uint32_t latest = STAGE_NONE;
    for (uint32_t place = 0; place < story->nodes; place++)
        latest = story->stages[place] > latest ? story->stages[place] : latest;
    return latest;
}

bool story_is_stopping(const struct story *story)
{
    return latest_stage(story) == STAGE_FILLED;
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
                     world_now_ns(story->world) > (PLAN_MS + PLAN_AGAIN_MS) * NS_PER_MS;
        if (!stays && roster_place(&roster, 1) >= 0)
            return false;
    }
    return true;
}

static void answered(void *context, struct world *world, const struct world_answer *answer)
{
    struct story *story = context;
    uint32_t bit = 1u << answer->client;
    if ((story->asking & bit) == 0 || answer->number != world_requests(world, answer->client))
        return;
    story->asking &= ~bit;
    if (answer->kind == WORLD_ANSWER_VALUE)
        story->served |= bit;
}

static bool all_are_served(struct story *story)
{
    bool all = true;
    for (uint32_t id = 2, bit = 2; id <= story->nodes + 1; id++, bit <<= 1) {
        if (id == story->dead || (story->served & bit) != 0)
            continue;
        all = false;
        if ((story->asking & bit) == 0)
            ask(story, id, "INCR n");
        story->asking |= bit;
    }
    return all;
}

static bool all_are_level(const struct story *story)
{
    uint64_t index = 0, digest = 0;
    for (uint32_t id = 2; id <= story->nodes; id++) {
        struct node *node = world_node(story->world, id - 1);
        struct node_group_status status;
        if (id == story->dead)
            continue;
        if (node == NULL || !node_group_status(node, GROUP, &status) || (index > 0 && status.state_index != index))
            return false;
        if (index > 0 && node_digest(node, GROUP) != digest)
            world_violate(story->world, "DIGEST", "two members have executed as many commands and differ");
        index = status.state_index;
        digest = node_digest(node, GROUP);
    }
    return true;
}

/* ---- on the way ---- */

/* Else the successor masks less than it should, which only one failure more would show. */
static void judge_filling(struct story *story, uint32_t id, enum stage stage)
{
    struct node_group_status status;
    struct roster roster;
    if (story->plan_index == 0 && stage != STAGE_NONE && roster_at(story, id, &roster))
        story->plan_index = roster.version;
    if (id == story->nodes && node_group_status(world_node(story->world, id - 1), GROUP, &status) &&
        status.state_index > story->filled_index)
        story->filled_index = status.state_index;
    if (stage == STAGE_SUCCEEDED && story->filled_index < story->plan_index)
        world_violate(story->world, "FILLED", "the old group has ended before the new node ever had its state");
}

static void rests(void *context, uint32_t id, bool stored)
{
    struct story *story = context;
    if (story->part != STORY_CHANGING)
        return;
    enum stage stage = stage_at(story, id);
    judge_filling(story, id, stage);
    if (stage > story->stages[id - 1]) {
        story->stages[id - 1] = stage;
        ask(story, id, "INCR n");
        ask(story, id, "GET n");
    }
    story->moments.rests(story->moments.context, id, stored);
}

static void leaves(void *context, const struct header *header, uint32_t to, uint64_t number)
{
    const struct story *story = context;
    if (story->part == STORY_CHANGING)
        story->moments.leaves(story->moments.context, header, to, number);
}

static void operate(const struct story *story, uint64_t ms)
{
    if (latest_stage(story) == STAGE_NONE && ms % PLAN_AGAIN_MS == 0)
        world_do(story->world, &(struct plan_item){.kind = PLAN_MEMBERS, .set = (1u << story->nodes) - 2});
    if (stage_at(story, 1) == STAGE_SUCCEEDED)
        node_let_go(world_node(story->world, 0), GROUP);
}

static void look(void *context, struct world *world, uint64_t ms)
{
    struct story *story = context;
    story->world = world;
    if (ms == ADMIT_MS) {
        ask(story, 1, "INCR n");
        world_do(world, &(struct plan_item){.kind = PLAN_ADMIT, .node = story->nodes});
    }
    if (ms == PLAN_MS) {
        world_hear_moments(world, &(struct world_moments){story, rests, leaves});
        story->part = STORY_CHANGING;
    }
    if (ms == PLAN_MS + LOOK_MS) /* a gateway sees nobody get ready, which takes that long */
        ask(story, story->nodes + 1, "INCR n");
    if (story->part == STORY_CHANGING && has_changed(story))
        story->part = STORY_AFTER;
    if (story->part == STORY_CHANGING)
        operate(story, ms);
    if (story->part == STORY_AFTER && all_are_served(story) && all_are_level(story))
        world_stop(world);
    else if (ms == END_MS)
        world_violate(world, "PROGRESS",
                      story->part == STORY_AFTER ? "a member serves no write, or stays behind"
                                                 : "a member of the successor does not vote, or node 1 keeps its seat");
    world_alarm(world, (int64_t)(ms + LOOK_MS) * NS_PER_MS, ms + LOOK_MS);
}

void story_options(struct story *story, const struct protocol *protocol, struct world_options *out)
{
    static const struct plan nothing_drawn;
    static const int64_t timeouts_ns[STORY_NODES_MAX] = {150 * NS_PER_MS, 300 * NS_PER_MS, 320 * NS_PER_MS,
                                                         340 * NS_PER_MS, 360 * NS_PER_MS};
    *out = (struct world_options){.seed = 1,
                                  .protocol = protocol,
                                  .service = &kv_service,
                                  .node_count = story->nodes,
                                  .founders = story->nodes - 1,
                                  .gateways = 1,
                                  .client_count = story->nodes + 1,
                                  .election_timeouts_ns = timeouts_ns,
                                  .time_ns = (END_MS + LOOK_MS) * NS_PER_MS,
                                  .heal_at_ns = PLAN_FOREVER,
                                  .calm = true,
                                  .plan = &nothing_drawn,
                                  .ear = {story, answered},
                                  .alarm = {story, look}};
}
