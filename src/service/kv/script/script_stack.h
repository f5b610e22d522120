/* A second C stack, on which a script can stop in the middle of redis.call. Lua's own coroutines will not do, since in
 * Lua 5.1 they cannot yield across pcall. */
#ifndef LOCKSTEP_SERVICE_KV_SCRIPT_STACK_H
#define LOCKSTEP_SERVICE_KV_SCRIPT_STACK_H

#include <ucontext.h>

#include "base/buffer.h"

/* Lua nests at most 200 calls of C, and the largest frames have a buffer of 8 KiB. */
enum { SCRIPT_STACK_SIZE = 4 << 20 };

struct script_stack {
    ucontext_t outside;
    const void *outside_bottom; /* for the address sanitizer */
    size_t outside_size;
    size_t used; /* at the end of `bytes` */
    _Alignas(64) uint8_t bytes[SCRIPT_STACK_SIZE];
    ucontext_t inside;
};

/* These two return when the function leaves or ends. It begins with script_stack_arrive, and must not return. */
void script_stack_start(struct script_stack *stack, void (*function)(void));
/* `saved` is what script_stack_saved gave for a stack at this very address. */
void script_stack_resume(struct script_stack *stack, struct span saved);

/* On the stack. The second returns when the function is resumed; the third never does. */
void script_stack_arrive(struct script_stack *stack);
void script_stack_leave(struct script_stack *stack);
void script_stack_end(struct script_stack *stack);

/* The bytes that a function which has left needs to go on. */
struct span script_stack_saved(struct script_stack *stack);

#endif
