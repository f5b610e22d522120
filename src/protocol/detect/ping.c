/* Pings (ping.h). */
#include "protocol/detect/ping.h"

#include "protocol/detect/monitor.h"
#include "protocol/detect/others.h"

enum { PING, PONG, MESSAGES };
enum { TIMER_PING };

#define PING_FIELDS(FIELD, S) FIELD(S, U64, number)
MESSAGE_STRUCT(ping_message, PING_FIELDS)
static const struct field fields[] = {MESSAGE_FIELDS(ping_message, PING_FIELDS)};
static const struct message_type messages[MESSAGES] = {
    [PING] = MESSAGE_TYPE("PING", ping_message, fields),
    [PONG] = MESSAGE_TYPE("PONG", ping_message, fields),
};
static const struct timer_kind timers[] = {{"ping", TIMER_PING, false}, {0}};

struct ping_peer {
    uint64_t incarnation; /* the latest that answered; 0: none */
    uint64_t answered;    /* the highest number */
};

struct ping {
    const struct group_spec *spec;
    uint32_t ablations;
    uint64_t allowance; /* D in periods */
    uint64_t number;    /* of the latest ping */
    uint32_t *others;   /* nodes; they lie behind the peers */
    struct ping_peer peers[];
};

static size_t size(const struct group_spec *spec)
{
    return sizeof(struct ping) + spec->member_count * sizeof(struct ping_peer) + others_size(spec);
}

static void init(void *state, const struct group_spec *spec, uint32_t ablations, uint64_t seed)
{
    struct ping *self = state;
    (void)seed;
    self->spec = spec;
    self->ablations = ablations;
    self->allowance = detector_ablated(ablations, PING_NO_ALLOWANCE) ? 0 : (uint64_t)detector_allowance(spec);
    self->others = others_list(spec, &self->peers[spec->member_count]);
}

static void ask_all(struct ping *self, int64_t now_ns, struct effects *out)
{
    const struct ping_message ping = {++self->number};
    if (self->spec->member_count > 1)
        effect_send(out, &ping_detector.part.messages, DETECTOR_SLOT, PING, &ping, self->others,
                    self->spec->member_count - 1);
    effect_arm(out, DETECTOR_SLOT, TIMER_PING, 0, now_ns + self->spec->tuning.heartbeat_ns);
}

static void on_message(struct ping *self, const struct event_message *message, struct effects *out)
{
    int place = spec_member_place(self->spec, message->from.node);
    if (place < 0)
        return;
    struct ping_peer *peer = &self->peers[place];
    uint64_t number = ((const struct ping_message *)message->body)->number;
    if (message->type == PING) {
        effect_send_one(out, &ping_detector.part.messages, DETECTOR_SLOT, PONG, message->body, message->from.node)
            ->to_incarnation = message->incarnation;
        return;
    }
    if (detector_ablated(self->ablations, PING_ANY_PONG_COUNTS))
        number = self->number;
    bool in_time = number <= self->number && self->number - number <= self->allowance;
    if (in_time && number > peer->answered && message->incarnation >= peer->incarnation)
        *peer = (struct ping_peer){message->incarnation, number};
}

static void step(void *state, const struct event *event, struct effects *out)
{
    struct ping *self = state;
    int anew = detector_anew(self->spec, event);
    if (anew >= 0)
        self->peers[anew].incarnation = 0;
    else if (event->kind == EVENT_MESSAGE && detector_owns(event))
        on_message(self, &event->message, out);
    else if (event->kind == EVENT_START || detector_owns(event))
        ask_all(self, event->now_ns, out);
}

static struct suspicion suspicion(const void *state, uint32_t place, int64_t now_ns)
{
    const struct ping *self = state;
    const struct ping_peer *peer = &self->peers[place];
    (void)now_ns;
    bool watched = peer->answered > 0 || !detector_ablated(self->ablations, PING_WATCH_HEARD_ONLY);
    return (struct suspicion){.level = watched && self->number - peer->answered > self->allowance,
                              .incarnation = peer->incarnation,
                              .timeout_ns = (int64_t)(self->allowance + 1) * self->spec->tuning.heartbeat_ns};
}

static void canonical(const void *state, struct canon *out)
{
    const struct ping *self = state;
    canon_u64(out, self->number);
    for (uint32_t i = 0; i < self->spec->member_count; i++) {
        canon_u64(out, self->peers[canon_place(out, i)].incarnation);
        canon_u64(out, self->peers[canon_place(out, i)].answered);
    }
}

const struct detector ping_detector = {
    .part = {"ping", {messages, MESSAGES}, timers},
    .size = size,
    .init = init,
    .suspicion = suspicion,
    .times_answers = true,
    .step = step,
    .canonical = canonical,
};

static const char *const ablations[] = {
    [PING_NO_ALLOWANCE] = "no-allowance",
    [PING_WATCH_HEARD_ONLY] = "watch-heard-only",
    [PING_ANY_PONG_COUNTS] = "any-pong-counts",
    NULL,
};

const struct protocol ping_protocol = {
    MONITOR_PROTOCOL(ping_detector),
    .name = "ping",
    .summary = "Suspects a member that does not respond in a fixed time: crashed, slow or unable to receive.",
    .masks = MASKS_CRASH,
    .timers = monitor_timers,
    .ablations = ablations,
    .check = monitor_check,
};
