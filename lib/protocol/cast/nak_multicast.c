/* Feedback by NAKs alone (nak_multicast.h). */
#include "lib/protocol/cast/nak_multicast.h"

#include "lib/protocol/cast/reliable_member.h"

enum { TIMER_SESSION };
enum { NO_SESSION = RELIABLE_RULE_OWN, EARLY_DISCARD };

static void at_sender(struct reliable *self, struct stream *stream, const struct arrival *arrival)
{
    if (arrival->type == RELIABLE_NAK)
        stream_answer(self, stream, arrival->body, arrival->from);
    if (arrival->before.known == 0 && !reliable_breaks(self, NO_SESSION))
        stream_arm(self, stream, TIMER_SESSION, self->spec->tuning.heartbeat_ns);
}

static void heard(struct reliable *self, struct stream *stream, const struct arrival *arrival)
{
    if (stream->origin == self->place) {
        at_sender(self, stream, arrival);
        return;
    }
    stream_ask(self, stream, arrival->type == RELIABLE_SESSION ? 0 : arrival->before.known, stream->origin);
    stream_discard(self, stream, stream->at.done + 1);
}

static void timeout(struct reliable *self, struct stream *stream, uint16_t name)
{
    if (reliable_breaks(self, EARLY_DISCARD)) /* takes silence for consent */
        stream_discard(self, stream, stream->at.done + 1);
    stream_send_session(self, stream, RELIABLE_ALL);
    stream_arm(self, stream, name, self->spec->tuning.heartbeat_ns);
}

static size_t state_size(const struct group_spec *spec)
{
    (void)spec;
    return 0;
}

static size_t heap_bytes(const struct group_spec *spec)
{
    return reliable_heap_size(spec, 0);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct feedback feedback = {.state_size = state_size, .heard = heard, .timeout = timeout};
    return reliable_create(heap, spec, seed, &feedback);
}

static const struct message_type messages[] = {RELIABLE_MESSAGE_TYPES, RELIABLE_NAK_TYPE};
static const struct timer_kind timers[] = {{"session", TIMER_SESSION, false}, {0}};
static const char *const ablations[] = {RELIABLE_ABLATIONS, "no-session", "early-discard", NULL};

const struct protocol nak_multicast_protocol = {
    RELIABLE_PROTOCOL,
    .name = "nak-multicast",
    .summary = "Receivers request missing messages. The sender never waits, so a late receiver can lose some.",
    .masks = MASKS_TIMING,
    .messages = {messages, sizeof messages / sizeof messages[0]},
    .timers = timers,
    .ablations = ablations,
    .heap_size = heap_bytes,
    .create = create,
};
