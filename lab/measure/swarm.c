/* An overlay in the light host (swarm.h). */
#include "lab/measure/swarm.h"

#include <stdlib.h>

#include "base/time.h"
#include "contract/lesson_ops.h"
#include "lessons/overlay/can.h"
#include "lessons/overlay/chord.h"

enum { PERIOD_MS = 10000, CONTINENTS = 4, REGIONS = 16, SETTLE_STEP = 5, SETTLE_MAX = 100 };

static void count_answer(struct swarm *swarm, uint32_t node, const struct event *cause, struct span reply)
{
    struct swarm_tally *tally = &swarm->tally;
    char text[64];
    snprintf(text, sizeof text, "%.*s", (int)reply.size, (const char *)reply.data);
    const char *last = strrchr(text, ':');
    if (text[0] != '*' || last == NULL)
        return;
    unsigned long hops = strtoul(last + 1, NULL, 10);
    int64_t took_ns = light_now_ns(swarm->light) - swarm->asked_ns[node - 1];
    bool owned = true; /* if the member has answered itself */
    if (cause->kind == EVENT_MESSAGE) {
        const struct overlay *owner = swarm->members[cause->message.from.node - 1];
        owned = owner != NULL && owner->kind->owns(owner, ((const struct errand *)cause->message.body)->key);
    }
    tally->answered++;
    if (!owned || took_ns > PERIOD_MS * NS_PER_MS)
        return;
    tally->right++;
    tally->by_hops[hops < SWARM_HOPS_MAX ? hops : SWARM_HOPS_MAX]++;
    mean_add(&tally->hops, (double)hops);
    mean_add(&tally->delay_ms, (double)took_ns / NS_PER_MS);
}

/* A newcomer finds its last finger last. */
static void count_join(struct swarm *swarm, uint32_t node, const struct event *cause, const struct effect *effect)
{
    uint16_t type = effect->send.type;
    swarm->tally.to_enter += type == OVERLAY_JOIN || type == CHORD_WELCOME;
    if (type != CHORD_FIX && type != CHORD_FINGER)
        return;
    uint32_t seeker = cause->kind == EVENT_MESSAGE ? ((const struct errand *)cause->message.body)->origin : node;
    const struct chord *origin = swarm->members[seeker - 1];
    swarm->tally.to_fill += origin != NULL && origin->fingers[0][CHORD_BITS_MAX - 1].node == 0;
}

static void watch(void *arg, uint32_t node, const struct event *cause, const struct effect *effect)
{
    struct swarm *swarm = arg;
    if (effect->kind == EFFECT_SEND && effect->send.type == OVERLAY_LOOKUP)
        swarm->tally.messages += effect->send.to_count;
    if (effect->kind == EFFECT_SEND && swarm->protocol == &can_protocol && effect->send.type == CAN_WELCOME &&
        swarm->point_count < LIGHT_MEMBERS_MAX)
        swarm->points[swarm->point_count++] = ((const struct errand *)cause->message.body)->key;
    if (effect->kind == EFFECT_SEND && swarm->protocol == &chord_protocol)
        count_join(swarm, node, cause, effect);
    if (effect->kind != EFFECT_REPLY || swarm->asked_ns[node - 1] == 0)
        return;
    count_answer(swarm, node, cause, effect->reply.bytes);
    swarm->asked_ns[node - 1] = 0;
}

struct swarm *swarm_create(const struct protocol *protocol, const char *settings, uint32_t ablations, uint32_t count,
                           uint32_t up, uint64_t seed)
{
    static uint32_t above[LIGHT_MEMBERS_MAX + REGIONS + CONTINENTS + 1];
    struct swarm *swarm = calloc(1, sizeof *swarm);
    if (swarm == NULL)
        return NULL;
    uint32_t regions = count + 1, continents = regions + REGIONS, vertices = continents + CONTINENTS;
    random_seed(&swarm->random, seed);
    for (uint32_t at = 1; at < vertices; at++)
        above[at] = at < regions      ? regions + (uint32_t)random_below(&swarm->random, REGIONS)
                    : at < continents ? continents + at % CONTINENTS
                                      : 0;
    struct light_options options = {.protocol = protocol,
                                    .member_count = count,
                                    .settings = settings,
                                    .ablations = ablations,
                                    .seed = seed,
                                    .network = {{.delay_ns = NS_PER_MS}, above, vertices},
                                    .watch = watch,
                                    .watch_arg = swarm};
    spec_defaults(&options.tuning);
    options.tuning.heartbeat_ns = PERIOD_MS * NS_PER_MS / 2;
    swarm->protocol = protocol;
    swarm->count = count;
    swarm->light = light_create(&options);
    if (swarm->light == NULL) {
        free(swarm);
        return NULL;
    }
    for (uint32_t at = regions; at < vertices; at++)
        light_network_link(light_network(swarm->light), at)->delay_ns = (at < continents ? 5 : 40) * NS_PER_MS;
    for (uint32_t node = 1; node <= count; node++) {
        if (node > up)
            light_crash(swarm->light, node);
        swarm->members[node - 1] = light_member(swarm->light, node);
    }
    return swarm;
}

void swarm_destroy(struct swarm *swarm)
{
    light_destroy(swarm->light);
    free(swarm);
}

void swarm_run(struct swarm *swarm, double periods)
{
    light_run(swarm->light, light_now_ns(swarm->light) + (int64_t)(periods * PERIOD_MS * NS_PER_MS));
}

void swarm_set_up(struct swarm *swarm, uint32_t node, bool up)
{
    if (up)
        light_restart(swarm->light, node);
    else
        light_crash(swarm->light, node);
    swarm->members[node - 1] = light_member(swarm->light, node);
    swarm->tally.asked -= swarm->asked_ns[node - 1] != 0; /* nobody waits for its answer any more */
    swarm->asked_ns[node - 1] = 0;
}

uint32_t swarm_draw(struct swarm *swarm, bool up)
{
    for (;;) {
        uint32_t place = (uint32_t)random_below(&swarm->random, swarm->count);
        if ((swarm->members[place] != NULL) == up)
            return place + 1;
    }
}

const char *swarm_settle(struct swarm *swarm, overlay_survey *survey, uint32_t *periods)
{
    const char *wrong;
    for (*periods = 0; (wrong = survey(swarm->members, swarm->count)) != NULL && *periods < SETTLE_MAX;) {
        swarm_run(swarm, SETTLE_STEP);
        *periods += SETTLE_STEP;
    }
    return wrong;
}

void swarm_ask(struct swarm *swarm, uint32_t node, uint16_t op, const char *key)
{
    const struct span arguments[] = {span_string(key), span_string("1")};
    if (op == OVERLAY_OP_LOOKUP) {
        swarm->tally.asked++;
        swarm->asked_ns[node - 1] = light_now_ns(swarm->light);
    }
    light_command(swarm->light, node, op, false, arguments, op == OVERLAY_OP_PUT ? 2 : 1);
}
