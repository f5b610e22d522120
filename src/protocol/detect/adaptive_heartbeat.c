/* Heartbeats with a timeout that learns (adaptive_heartbeat.h). */
#include "protocol/detect/adaptive_heartbeat.h"

#include "protocol/detect/heartbeat.h"
#include "protocol/detect/monitor.h"

struct adaptive {
    struct heartbeat *beats; /* lies behind this */
    uint32_t ablations;
};

static bool ablated(const struct adaptive *self, enum adaptive_ablation rule)
{
    return detector_ablated(self->ablations, rule);
}

static size_t size(const struct group_spec *spec)
{
    return sizeof(struct adaptive) + heartbeat_size(spec);
}

static void init(void *state, const struct group_spec *spec, uint32_t ablations, uint64_t seed)
{
    struct adaptive *self = state;
    *self = (struct adaptive){.beats = (struct heartbeat *)(self + 1), .ablations = ablations};
    heartbeat_init(self->beats, spec, ablated(self, ADAPTIVE_NEVER_TRUST_AGAIN) ? 1u << HEARTBEAT_NEVER_TRUST_AGAIN : 0,
                   seed);
}

static struct suspicion suspicion(const void *self, uint32_t place, int64_t now_ns)
{
    return heartbeat_suspicion(((const struct adaptive *)self)->beats, place, now_ns);
}

static void step(void *state, const struct event *event, struct effects *out)
{
    struct adaptive *self = state;
    int from = event->kind == EVENT_MESSAGE ? spec_member_place(self->beats->spec, event->message.from.node) : -1;
    struct suspicion before = from < 0 ? (struct suspicion){0} : suspicion(self, (uint32_t)from, event->now_ns);
    heartbeat_step(self->beats, event, out);
    if (from < 0 || self->beats->peers[from].silent > 0)
        return; /* no sign of life */
    struct heartbeat_peer *peer = &self->beats->peers[from];
    bool same_life = peer->incarnation == before.incarnation || ablated(self, ADAPTIVE_RESTART_IS_MISTAKE);
    if (before.level > 0 && same_life && !ablated(self, ADAPTIVE_TIMEOUT_FIXED))
        peer->timeout += self->beats->allowance;
    if (before.level == 0 && ablated(self, ADAPTIVE_TIMELY_RESETS))
        peer->timeout = 1 + self->beats->allowance;
}

static void canonical(const void *self, struct canon *out)
{
    heartbeat_canonical(((const struct adaptive *)self)->beats, out);
}

const struct detector adaptive_heartbeat_detector = {
    .part = {"adaptive-heartbeat", {heartbeat_messages, HEARTBEAT_MESSAGES}, heartbeat_timers},
    .size = size,
    .init = init,
    .suspicion = suspicion,
    .step = step,
    .canonical = canonical,
};

static const char *check_change(const struct suspicion *before, const struct suspicion *now)
{
    bool mistake = before->level > 0 && now->level == 0 && before->incarnation == now->incarnation;
    if (now->timeout_ns < before->timeout_ns)
        return "ADA-1 a timeout fell";
    if (mistake && now->timeout_ns == before->timeout_ns)
        return "ADA-2 a suspicion was wrong and the timeout did not grow";
    if (!mistake && before->timeout_ns != 0 && now->timeout_ns > before->timeout_ns)
        return "ADA-3 a timeout grew though no suspicion was wrong";
    return NULL;
}

static const char *check(void *state)
{
    struct monitor *self = state;
    const char *broken = NULL;
    for (uint32_t place = 0; place < self->spec->member_count && broken == NULL; place++)
        broken = check_change(&self->peers[place].checked, &self->peers[place].now);
    return broken != NULL ? broken : monitor_check(self);
}

static const char *const ablations[] = {
    [ADAPTIVE_TIMEOUT_FIXED] = "timeout-fixed",
    [ADAPTIVE_RESTART_IS_MISTAKE] = "restart-is-mistake",
    [ADAPTIVE_NEVER_TRUST_AGAIN] = "never-trust-again",
    [ADAPTIVE_TIMELY_RESETS] = "timely-resets",
    NULL,
};

const struct protocol adaptive_heartbeat_protocol = {
    MONITOR_PROTOCOL(adaptive_heartbeat_detector),
    .name = "adaptive-heartbeat",
    .summary = "Lengthens the timeout after each false suspicion, so that it is eventually accurate.",
    .masks = MASKS_TIMING,
    .timers = monitor_timers,
    .ablations = ablations,
    .check = check,
};
