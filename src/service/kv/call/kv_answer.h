/* The answer of a command is always measured, but built only as far as this member needs it.
 *
 * Every member executes an ordered command, but usually only one has the client. The others need the answer only if it
 * is small enough to be kept for a repeated request. So once an answer passes `built_max`, its bytes are only counted:
 * they become a *gap* in the reply buffer. An answer that still has a gap at its end is replaced by SERVICE_UNBUILT.
 *
 * A *position* in an answer counts the gap too, so it is the same on every member. Commands must decide by positions,
 * and never by the size of the buffer. Short values may be appended to `call->reply` directly. */
#ifndef LOCKSTEP_SERVICE_KV_ANSWER_H
#define LOCKSTEP_SERVICE_KV_ANSWER_H

#include "service/kv/call/kv_call.h"

/* --- for commands --- */

static inline size_t kv_answer_position(const struct kv_call *call)
{
    return call->reply->size + call->kv->answer.gap;
}

/* Takes back what was answered from that position on. */
void kv_answer_cut(struct kv_call *call, size_t position);

/* What was answered from that position on. The size is always right; `data` is NULL if some of it was not built. */
struct span kv_answer_since(const struct kv_call *call, size_t position);

/* True: the next `size` bytes are not to be built, and have been counted instead. */
bool kv_answer_skips(struct kv_call *call, size_t size);

/* Appends bytes that are RESP3 already, and may be many. */
void kv_answer_append(struct kv_call *call, struct span bytes);

/* Moves the short head that was appended since position `end` before what was appended since position `begin`. */
void kv_answer_insert_head(struct kv_call *call, size_t begin, size_t end);

void kv_answer_refuse(struct kv_call *call);

/* Does what was answered so far fit the room that the command carries (kv_room.h)? If not, a refusal has replaced it,
 * and the command must leave the data as it was. Every command that removes what it answers asks this first. */
static inline bool kv_answer_fits(struct kv_call *call)
{
    bool fits = kv_answer_position(call) <= call->room_end;
    if (!fits)
        kv_answer_refuse(call);
    return fits;
}

/* The same for a command that changes the data while it answers. `rehearse` answers as the command will, or more, and
 * changes nothing; that answer is measured and taken back. */
bool kv_answer_will_fit(struct kv_call *call, void (*rehearse)(struct kv_call *call, const void *context),
                        const void *context);

/* --- for whoever starts a command, with an empty `call->reply` --- */

/* `awaited`: the client of the command gets its answer from this member. */
void kv_answer_begin(struct kv_call *call, bool awaited);
/* The command with these flags is about to be executed. */
void kv_answer_take_room(struct kv_call *call, unsigned flags);
/* The answer becomes part of the state, so every member builds it. */
void kv_answer_build_everywhere(struct kv_call *call);
/* If the command was refused for lack of room, its answer becomes a deferral, and the result is true. */
bool kv_answer_defer(struct kv_call *call);
/* Puts an error in the place of an answer that is not whole. */
void kv_answer_end(struct kv_call *call);

/* The same two for a request that was held under that ticket, and is executed now. */
void kv_answer_begin_held(struct kv_call *call, const struct ticket *ticket);
void kv_answer_end_held(struct kv_call *call, const struct ticket *ticket);

#endif
