/* The bytes of the broker's commands, answers and pushes (broker.h), for the service and for a front's link.
 *
 *     batch   = u64 the link's tie, u64 position, then steps, each behind a u32 with its size
 *     answer  = a bulk string: u8 outcome, u32 bytes of the steps that are done, then what the op adds
 *     push    = a bulk string of events
 *
 * A *position* counts the bytes of all steps that a link has had executed by BROKER_OP_STEPS. A batch with another
 * position executes nothing, so no step overtakes one that must wait.
 *
 * A read has BROKER_FROM_NODE plus its link's node in place of the position, since the origin of a forwarded read is
 * the node that serves it. Without that bit, the link is the origin's. */
#ifndef LOCKSTEP_SERVICE_BROKER_BROKER_WIRE_H
#define LOCKSTEP_SERVICE_BROKER_BROKER_WIRE_H

#include "service/broker/broker.h"
#include "service/wire.h"

enum broker_op {
    BROKER_OP_OPEN = 0x7a00, /* no argument. Its connection (node_request_listening) becomes a link */
    BROKER_OP_STEPS,         /* a batch. The events are pushed */
    BROKER_OP_PASS,          /* a batch that changes nothing, so it may be a read. Adds the events */
    BROKER_OP_STATUS,        /* a read without an argument. Adds a struct broker_status */
    BROKER_OP_GRANT,         /* the node's own: a grant of memory */
    /* The node's own, after a restore or a promotion. Its argument is the wall time in ns, and a number below
     * BROKER_NUMBER_LIMIT that new messages must be above: a u64 each. */
    BROKER_OP_REFOUND,
    /* From LEVEL_FLEETS on, for operators. They take and answer what the commands MQTT.* do, and the first two are
     * reads. */
    BROKER_OP_SESSIONS,
    BROKER_OP_SESSION,
    BROKER_OP_DISCONNECT,
    BROKER_OP_END,
    BROKER_OP_LOGINS, /* these two: broker_logins.h */
    BROKER_OP_REVOKE,
};
#define BROKER_NUMBER_LIMIT (UINT64_C(1) << 62)
#define BROKER_FROM_NODE (UINT64_C(1) << 63)

enum broker_outcome {
    BROKER_DONE,      /* what is left of the batch may come again at once */
    BROKER_WAITS,     /* the next step waits for memory, and should come again after a rest */
    BROKER_NEEDS_LOG, /* the next step is not for BROKER_OP_PASS */
    BROKER_IDLE,      /* to a PASS without steps: the link has no connections */
    BROKER_NO_LINK,
    BROKER_MALFORMED,
};

enum {
    BROKER_BATCH_HEAD_SIZE = 16,
    BROKER_ANSWER_HEAD_SIZE = 5,
    BROKER_STEP_EXTRA_SIZE = 80, /* at least what a step that can be large has beside its texts and bytes */
};

/* ---- for a link ---- */

/* Could BROKER_OP_PASS serve it? */
static inline bool broker_step_is_light(const struct broker_step *step)
{
    return step->kind == BROKER_PUBLISH && step->message.qos == 0 && !step->message.retain && step->bookmark == 0;
}

/* Both return false when the heap is full. */
bool broker_step_append(struct buffer *steps, const struct broker_step *step);
bool broker_batch_append(struct buffer *out, enum broker_op op, uint64_t tie, uint64_t position, struct span steps);

struct broker_answer {
    enum broker_outcome outcome;
    uint32_t done;
    struct span added;
};
/* False: it is an error, or anything else. */
bool broker_answer_read(struct span value, struct broker_answer *out);
bool broker_status_read(struct span added, struct broker_status *out);
/* `event` begins as zeros and is kept from call to call, since a message that several events share stands only in the
 * first. False at the end, and with `events->bad` where the bytes are no event. */
bool broker_event_next(struct wire *events, struct broker_event *event);

/* ---- for the service ---- */

/* False: it is malformed, or beyond a limit of broker.h. */
bool broker_step_read(struct span bytes, struct broker_step *out);
bool broker_filter_next(struct wire *list, struct broker_filter *out);
/* False: the heap is full. With `repeats`, message and number are those of the last SEND_PUBLISH in that buffer. */
bool broker_event_append(struct buffer *events, const struct broker_event *event, bool repeats);

size_t broker_message_size(const struct broker_message *message);
uint8_t *broker_message_put(uint8_t *to, const struct broker_message *message);
void broker_message_read(struct wire *wire, struct broker_message *out);

#endif
