/* What all plots share (story.h): the world, its clients, and how a run ends. */
#include "lab/search/story.h"

#include <stdarg.h>
#include <string.h>

#include "base/time.h"
#include "node/node.h"
#include "protocol/consensus/shared/lease.h"
#include "service/kv/kv.h"

enum { END_MS = 60000, ALARM_ACTS = 1, COMMANDS_SIZE_MAX = 128 }; /* other alarms are numbered by their time */

static uint64_t begin_ms(const struct story *story)
{
    return lease_length_ns(story->settings) != 0 ? LEASE_MS_MAX : 0;
}

uint64_t story_now_ms(const struct story *story)
{
    return (uint64_t)(world_now_ns(story->world) / NS_PER_MS) - begin_ms(story);
}

void story_ask(struct story *story, uint32_t id, const char *format, ...)
{
    char commands[COMMANDS_SIZE_MAX], *rest;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(commands, sizeof commands, format, arguments);
    va_end(arguments);
    story->asking |= 1u << id;
    for (char *words = strtok_r(commands, ";", &rest); words != NULL; words = strtok_r(NULL, ";", &rest))
        world_do(story->world,
                 &(struct plan_item){.kind = PLAN_REQUEST, .client = id - 1, .node = id, .text = span_string(words)});
}

bool story_serves_all(struct story *story, uint32_t first, const char *commands)
{
    bool all = true;
    for (uint32_t id = first; id <= story->nodes + story->plot->gateways; id++) {
        if (id == story->dead || (story->served >> id & 1) != 0)
            continue;
        all = false;
        if (((story->probed & story->asking) >> id & 1) == 0)
            story_ask(story, id, "%s", commands);
        story->probed |= 1u << id;
    }
    return all;
}

bool story_is_level(const struct story *story, uint32_t first, uint32_t group)
{
    uint64_t index = 0, digest = 0;
    for (uint32_t id = first; id <= story->nodes; id++) {
        struct node *node = world_node(story->world, id - 1);
        struct node_group_status status;
        if (id == story->dead)
            continue;
        if (node == NULL || !node_group_status(node, group, &status) || (index > 0 && status.state_index != index))
            return false;
        if (index > 0 && node_digest(node, group) != digest)
            world_violate(story->world, "DIGEST", "two members have executed as many commands and differ");
        index = status.state_index;
        digest = node_digest(node, group);
    }
    return true;
}

/* ---- what the world tells ---- */

static void answered(void *context, struct world *world, const struct world_answer *answer)
{
    struct story *story = context;
    uint32_t id = answer->client + 1;
    if (answer->number != world_requests(world, answer->client))
        return;
    story->asking &= ~(1u << id);
    if (story->plot->answered != NULL)
        story->plot->answered(story, id, answer);
    if (answer->kind != WORLD_ANSWER_VALUE)
        return;
    story->served |= story->probed & 1u << id;
    if (story->plot->acts != NULL)
        world_alarm(world, world_now_ns(world), ALARM_ACTS);
}

static void rests(void *context, uint32_t id, bool stored)
{
    struct story *story = context;
    if (story->part != STORY_MIDDLE)
        return;
    if (story->plot->rests != NULL)
        story->plot->rests(story, id);
    story->moments.rests(story->moments.context, id, stored);
}

static void leaves(void *context, const struct header *header, uint32_t to, uint64_t number)
{
    const struct story *story = context;
    if (story->part == STORY_MIDDLE)
        story->moments.leaves(story->moments.context, header, to, number);
}

static void rings(void *context, struct world *world, uint64_t ms)
{
    struct story *story = context;
    if (ms == ALARM_ACTS) {
        story->plot->acts(story);
        return;
    }
    story->world = world;
    const char *missing = ms < begin_ms(story) ? "" : story->plot->look(story, ms - begin_ms(story));
    if (story->part == STORY_MIDDLE)
        world_hear_moments(world, &(struct world_moments){story, rests, leaves});
    if (missing == NULL)
        world_stop(world);
    else if (ms == END_MS)
        world_violate_tagged(world, missing);
    world_alarm(world, (int64_t)(ms + STORY_LOOK_MS) * NS_PER_MS, ms + STORY_LOOK_MS);
}

void story_options(struct story *story, struct world_options *out)
{
    static const struct plan nothing_drawn;
    static const int64_t timeouts_ns[STORY_NODES_MAX] = {150 * NS_PER_MS, 300 * NS_PER_MS, 320 * NS_PER_MS,
                                                         340 * NS_PER_MS, 360 * NS_PER_MS};
    const struct plot *plot = story->plot;
    *out = (struct world_options){.seed = 1,
                                  .protocol = story->protocol,
                                  .service = &kv_service,
                                  .node_count = story->nodes,
                                  .founders = plot->spare_nodes > 0 ? story->nodes - plot->spare_nodes : 0,
                                  .gateways = plot->gateways,
                                  .client_count = story->nodes + plot->gateways,
                                  .election_timeouts_ns = timeouts_ns,
                                  .time_ns = (END_MS + STORY_LOOK_MS) * NS_PER_MS,
                                  .heal_at_ns = PLAN_FOREVER,
                                  .calm = true,
                                  .plan = &nothing_drawn,
                                  .ear = {story, answered},
                                  .alarm = {story, rings}};
    snprintf(out->settings, sizeof out->settings, "%s", story->settings != NULL ? story->settings : "");
    if (plot->equip != NULL)
        plot->equip(story, out);
}
