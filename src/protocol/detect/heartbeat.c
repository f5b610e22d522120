/* Heartbeats with a fixed timeout (heartbeat.h). */
#include "protocol/detect/heartbeat.h"

#include "protocol/detect/monitor.h"
#include "protocol/detect/others.h"

enum { TIMER_BEAT };

const struct message_type heartbeat_messages[HEARTBEAT_MESSAGES] = {[HEARTBEAT_BEAT] = {.name = "HEARTBEAT"}};
const struct timer_kind heartbeat_timers[] = {{"beat", TIMER_BEAT, false}, {0}};

static bool ablated(const struct heartbeat *self, enum heartbeat_ablation rule)
{
    return detector_ablated(self->ablations, rule);
}

static bool is_suspected(const struct heartbeat_peer *peer)
{
    return peer->silent > peer->timeout;
}

size_t heartbeat_size(const struct group_spec *spec)
{
    return sizeof(struct heartbeat) + spec->member_count * sizeof(struct heartbeat_peer) + others_size(spec);
}

void heartbeat_init(void *state, const struct group_spec *spec, uint32_t ablations, uint64_t seed)
{
    struct heartbeat *self = state;
    (void)seed;
    self->spec = spec;
    self->ablations = ablations;
    if (!ablated(self, HEARTBEAT_NO_ALLOWANCE))
        self->allowance = detector_allowance(spec);
    self->others = others_list(spec, &self->peers[spec->member_count]);
    for (uint32_t place = 0; place < spec->member_count; place++)
        self->peers[place].timeout = 1 + self->allowance;
}

void heartbeat_send(const struct group_spec *spec, const uint32_t *others, int64_t now_ns, struct effects *out)
{
    if (spec->member_count > 1)
        effect_send(out, &heartbeat_detector.part.messages, DETECTOR_SLOT, HEARTBEAT_BEAT, NULL, others,
                    spec->member_count - 1);
    effect_arm(out, DETECTOR_SLOT, TIMER_BEAT, 0, now_ns + spec->tuning.heartbeat_ns);
}

static void beat(struct heartbeat *self, int64_t now_ns, struct effects *out)
{
    const struct group_spec *spec = self->spec;
    for (uint32_t place = 0; place < spec->member_count; place++) {
        struct heartbeat_peer *peer = &self->peers[place];
        bool watched = peer->incarnation != 0 || !ablated(self, HEARTBEAT_WATCH_HEARD_ONLY);
        if (spec->members[place] != spec->self && watched && !is_suspected(peer))
            peer->silent++;
    }
    heartbeat_send(spec, self->others, now_ns, out);
}

/* NULL: it is no member. */
static struct heartbeat_peer *peer_of(struct heartbeat *self, uint32_t node)
{
    int place = spec_member_place(self->spec, node);
    return place < 0 ? NULL : &self->peers[place];
}

static void on_message(struct heartbeat *self, const struct event_message *message)
{
    struct heartbeat_peer *peer = peer_of(self, message->from.node);
    if (peer == NULL || (message->incarnation < peer->incarnation && !ablated(self, HEARTBEAT_FORMER_LIFE_COUNTS)))
        return;
    peer->incarnation = message->incarnation;
    if (!is_suspected(peer) || !ablated(self, HEARTBEAT_NEVER_TRUST_AGAIN))
        peer->silent = 0;
}

void heartbeat_step(void *state, const struct event *event, struct effects *out)
{
    struct heartbeat *self = state;
    int anew = detector_anew(self->spec, event);
    if (anew >= 0)
        self->peers[anew].incarnation = 0;
    else if (event->kind == EVENT_MESSAGE)
        on_message(self, &event->message);
    else if (event->kind == EVENT_START || detector_owns(event))
        beat(self, event->now_ns, out);
}

struct suspicion heartbeat_suspicion(const void *state, uint32_t place, int64_t now_ns)
{
    const struct heartbeat *self = state;
    const struct heartbeat_peer *peer = &self->peers[place];
    (void)now_ns;
    return (struct suspicion){.level = is_suspected(peer),
                              .incarnation = peer->incarnation,
                              .timeout_ns = peer->timeout * self->spec->tuning.heartbeat_ns};
}

void heartbeat_canonical(const void *state, struct canon *out)
{
    const struct heartbeat *self = state;
    for (uint32_t i = 0; i < self->spec->member_count; i++) {
        const struct heartbeat_peer *peer = &self->peers[canon_place(out, i)];
        canon_u64(out, peer->incarnation);
        canon_u64(out, (uint64_t)peer->silent);
        canon_u64(out, (uint64_t)peer->timeout);
    }
}

const struct detector heartbeat_detector = {
    .part = {"heartbeat", {heartbeat_messages, HEARTBEAT_MESSAGES}, heartbeat_timers},
    .size = heartbeat_size,
    .init = heartbeat_init,
    .suspicion = heartbeat_suspicion,
    .step = heartbeat_step,
    .canonical = heartbeat_canonical,
};

static const char *const ablations[] = {
    [HEARTBEAT_NO_ALLOWANCE] = "no-allowance",
    [HEARTBEAT_WATCH_HEARD_ONLY] = "watch-heard-only",
    [HEARTBEAT_NEVER_TRUST_AGAIN] = "never-trust-again",
    [HEARTBEAT_FORMER_LIFE_COUNTS] = "former-life-counts",
    NULL,
};

const struct protocol heartbeat_protocol = {
    MONITOR_PROTOCOL(heartbeat_detector),
    .name = "heartbeat",
    .summary = "Suspects a member that is silent for a fixed time. It is accurate while delays are bounded.",
    .masks = MASKS_CRASH,
    .timers = monitor_timers,
    .ablations = ablations,
    .check = monitor_check,
};
