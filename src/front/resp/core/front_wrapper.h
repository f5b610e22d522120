/* Commands that wrap another: ONCE token COMMAND …, GUARD name token COMMAND …
 *
 * A call keeps the spec and the words of its outermost command. What depends on the others (rights, keys, memory) goes
 * through its layers:
 *
 *     struct front_call layer = *call;
 *     do
 *         look_at(layer.spec, &layer.words);
 *     while (front_unwrap(&layer.spec, &layer.words));
 *
 * The service gets what is wrapped as the last argument, encoded as it would be alone (service/commands.h). Tokens
 * belong to users, so ONCE and ONCE.ACK take the user's name along, behind their first argument. */
#ifndef LOCKSTEP_FRONT_FRONT_WRAPPER_H
#define LOCKSTEP_FRONT_FRONT_WRAPPER_H

#include "front/resp/core/front_internal.h"

/* Of a command that wraps, whose arity suits. False: `reply` has the error. */
bool front_wrapper_check(struct front *front, const struct command_spec *spec, const struct resp_command *words,
                         struct buffer *reply);

/* Makes spec and words those of the wrapped command. False: there is none, or no such, and both stay. */
bool front_unwrap(const struct command_spec **spec, struct resp_command *words);
/* The call without any of its wrappers. */
struct front_call front_innermost(const struct front_call *call);
/* Is it to be refused while the data are over their limit? Of ONCE only the service knows that. */
bool front_grows(const struct front_call *call);
/* Is it EXEC, alone or under ONCE? */
bool front_is_exec(const struct front_call *call);

/* Is that op encoded here, and no longer as its client said it? */
static inline bool front_wrapper_encodes(uint16_t op)
{
    return command_wraps(op) || op == OP_ONCE_ACK;
}
/* The same in two steps, between which the caller appends the wrapped command. The first returns what the second
 * needs, or SIZE_MAX when the heap is full. */
size_t front_wrapper_begin(struct buffer *out, const struct front_call *call);
void front_wrapper_end(struct buffer *out, size_t at);
/* What they add to it at most. */
enum { FRONT_WRAPPER_SIZE_MAX = 1024 };

/* Gives such a command the arguments that its client said, which lie in `room`; any other stays as it is. */
void front_wrapper_flatten(struct command *command, struct buffer *room);

/* Begins the call's command with its first `count` words, and announces `more` arguments behind them. SIZE_MAX: there
 * is no room. */
size_t front_wrapper_begin_words(struct buffer *out, const struct front_call *call, uint32_t count, uint32_t more);

/* Did the command come behind TX.DO (tx/tx_do.h)? */
static inline bool front_has_tx_do(const struct front_call *call)
{
    const struct preview *preview = call->preview;
    return preview != NULL && preview->spec != NULL && preview->spec->op == OP_TX_DO && preview->words.count > 1;
}

/* For a call as it came. */
static inline void front_drop_tx_do(struct front_call *call)
{
    if (front_has_tx_do(call))
        call->words = (struct resp_command){call->words.base, call->words.pieces + 1, call->words.count - 1,
                                            call->words.size};
}

#endif
