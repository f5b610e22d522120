/* Message logging in the laboratory: logger.h as four protocols, with a small program at every member.
 *
 * A client says `RELAY route` to a member, which answers OK when that input is on its disk. Each character of the route
 * is a step. A digit sends the rest of the route to the member at that place, counted from 1, and `!` is an output. So
 * `RELAY 23!` goes to the second member and from there to the third, which emits an output.
 *
 * The program's state is a digest of all that it has delivered, in that order. Every message and output holds the
 * digest, so none is ever sent again after a different history. The explorer's request is the route to the next member
 * and back, with an output at both.
 *
 * The setting `at` is `sender`, the default, or `receiver`; the sender-based protocol has none. Beside the properties
 * of logger.h, a member checks the condition of its scheme:
 *
 * LOG-4  pessimistic, sender-based: no message leaves before the deliveries on which it depends are logged.
 * LOG-5  causal: who delivers a message holds the determinants on which it depends, unless they are stable. */
#ifndef LOCKSTEP_PROTOCOL_LOGGING_MESSAGE_LOGGING_H
#define LOCKSTEP_PROTOCOL_LOGGING_MESSAGE_LOGGING_H

#include "contract/lesson_ops.h"
#include "contract/protocol.h"
#include "lib/protocol/logging/logger.h"

enum { RELAY_STEPS_MAX = 8, RELAY_MEMBERS_MAX = 9, RELAY_OUTPUTS_MAX = 16 };

extern const struct protocol pessimistic_logging_protocol, optimistic_logging_protocol, causal_logging_protocol,
    sender_based_logging_protocol;

/* ---- what the laboratory looks at ---- */

/* The messages of one channel so far. */
struct relay_tally {
    uint64_t count, digest;
};

/* All fields are words. */
struct relay_state {
    uint64_t digest, delivered;
    struct relay_tally sent[RELAY_MEMBERS_MAX], received[RELAY_MEMBERS_MAX];
};

struct relay_seen {
    const struct logger *logger;
    const struct relay_state *state;
    const struct relay_tally *outputs; /* of the last step: the number of each, and its digest */
    uint32_t output_count;
};

struct relay_seen message_logging_look(const void *self);

#endif
