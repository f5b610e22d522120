/* A member of message_logging.h: message_logging.c is its host, message_logging_program.c its program and its clients,
 * and message_logging_look.c what people and the explorer see of it. */
#ifndef LOCKSTEP_PROTOCOL_LOGGING_MESSAGE_LOGGING_MEMBER_H
#define LOCKSTEP_PROTOCOL_LOGGING_MESSAGE_LOGGING_MEMBER_H

#include "lessons/logging/message_logging.h"

/* A message is the sender's digest, which also names it, the sender's position, and the rest of the route. */
enum { RELAY_SIZE = 16 + RELAY_STEPS_MAX, RELAY_RECENT = 16, RELAY_ASKERS_MAX = 16 };

struct relay_member {
    const struct group_spec *spec;
    struct logger logger;
    struct effects *out; /* of this step */
    const char *broken;
    bool damaged, ticking, full, cut, checkpointing;
    bool stranded;                             /* it has noted that another has lost its order; only notes use it */
    uint64_t written, stored, anew, kept_from; /* positions of records */

    struct relay_state state;
    struct relay_tally outputs[RELAY_OUTPUTS_MAX];
    uint32_t output_count;
    struct relay_asker {
        uint64_t request, input;
    } askers[RELAY_ASKERS_MAX]; /* whose input is not durable yet */
    uint32_t asker_count;
    uint64_t highest_request;
    struct relay_delivery {
        uint64_t position, name;
    } recent[RELAY_RECENT]; /* the last messages that were delivered, oldest first; only notes use them */
};

/* ---- message_logging_program.c ---- */

/* The door, but for `send` and `write`. */
struct logger_door relay_door(struct relay_member *self);
void relay_ask(struct relay_member *self, const struct event_request *request);
/* Notes the deliveries that are logged now, and were not when the log ended at the position `before`. */
void relay_note_logged(struct relay_member *self, uint64_t before);
/* The position up to which its deliveries are logged: on its disk, or at their senders. */
uint64_t relay_logged(const struct relay_member *self);
/* Ends the write, notes what it has logged, and answers those whose input it held. */
void relay_written(struct relay_member *self);

/* ---- message_logging_look.c ---- */

const char *relay_check(void *state);
void relay_status(const void *state, struct member_status *out);
void relay_print(const void *state, struct text *out);
void relay_canonical(const void *state, struct canon *out);

#endif
