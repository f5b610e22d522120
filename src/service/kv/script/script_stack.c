/* Switching stacks (script_stack.h). */
#include "service/kv/script/script_stack.h"

#if defined(__SANITIZE_ADDRESS__)
#define ADDRESSES_ARE_CHECKED
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define ADDRESSES_ARE_CHECKED
#endif
#endif

#ifdef ADDRESSES_ARE_CHECKED
#include <sanitizer/asan_interface.h>
#define ANNOUNCE_SWITCH(kept, bottom, size) __sanitizer_start_switch_fiber(kept, bottom, size)
#define CONFIRM_SWITCH(kept, bottom, size) __sanitizer_finish_switch_fiber(kept, bottom, size)
#define ALLOW_ACCESS(bytes, size) __asan_unpoison_memory_region(bytes, size)
#else
#define ANNOUNCE_SWITCH(kept, bottom, size) ((void)(kept))
#define CONFIRM_SWITCH(kept, bottom, size) ((void)(kept))
#define ALLOW_ACCESS(bytes, size) ((void)0)
#endif

/* Below the frame of script_stack_leave, for the rest of that frame and for that of `jump`. */
enum { MARGIN_SIZE = 1024 };

/* The address sanitizer warns of every program that calls swapcontext. */
static __attribute__((noinline)) void jump(ucontext_t *from, const ucontext_t *to)
{
    volatile bool is_back = false;
    (void)getcontext(from);
    if (is_back)
        return;
    is_back = true;
    (void)setcontext(to);
}

static uint8_t *lowest_used(struct script_stack *stack)
{
    return (uint8_t *)stack + offsetof(struct script_stack, inside) - stack->used;
}

static void enter(struct script_stack *stack)
{
    void *kept = NULL;
    ANNOUNCE_SWITCH(&kept, stack->bytes, sizeof stack->bytes);
    jump(&stack->outside, &stack->inside);
    CONFIRM_SWITCH(kept, NULL, NULL);
    ALLOW_ACCESS(lowest_used(stack), stack->used);
}

void script_stack_start(struct script_stack *stack, void (*function)(void))
{
    (void)getcontext(&stack->inside);
    stack->inside.uc_stack = (stack_t){.ss_sp = stack->bytes, .ss_size = sizeof stack->bytes};
    stack->inside.uc_link = NULL;
    makecontext(&stack->inside, function, 0);
    enter(stack);
}

void script_stack_resume(struct script_stack *stack, struct span saved)
{
    stack->used = saved.size - sizeof stack->inside;
    memcpy(lowest_used(stack), saved.data, saved.size);
    enter(stack);
}

struct span script_stack_saved(struct script_stack *stack)
{
    return span_of(lowest_used(stack), stack->used + sizeof stack->inside);
}

void script_stack_arrive(struct script_stack *stack)
{
    (void)stack;
    CONFIRM_SWITCH(NULL, &stack->outside_bottom, &stack->outside_size);
}

static void note_depth(struct script_stack *stack, const void *frame)
{
    stack->used = (uintptr_t)&stack->inside - (uintptr_t)frame + MARGIN_SIZE;
}

void script_stack_leave(struct script_stack *stack)
{
    void *kept = NULL;
    note_depth(stack, __builtin_frame_address(0));
    ANNOUNCE_SWITCH(&kept, stack->outside_bottom, stack->outside_size);
    jump(&stack->inside, &stack->outside);
    CONFIRM_SWITCH(kept, &stack->outside_bottom, &stack->outside_size);
}

void script_stack_end(struct script_stack *stack)
{
    note_depth(stack, __builtin_frame_address(0));
    ANNOUNCE_SWITCH(NULL, stack->outside_bottom, stack->outside_size);
    (void)setcontext(&stack->outside);
}
