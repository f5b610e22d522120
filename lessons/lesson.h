/* What most lessons' protocols need, whatever they teach: memory, and the handling of requests if the protocol executes
 * its clients' commands itself and delivers nothing to its service. */
#ifndef LOCKSTEP_LESSONS_LESSON_H
#define LOCKSTEP_LESSONS_LESSON_H

#include "base/panic.h"
#include "contract/command.h"
#include "contract/protocol.h"

enum { LESSON_COMMANDS_MAX = 8 }; /* of one bundle; the others are refused */

/* Cleared memory for protocol.create. */
static inline void *lesson_alloc(struct heap *heap, size_t size)
{
    void *block = heap_alloc_zero(heap, size);
    invariant(block != NULL, "heap_size() counts what create() needs");
    return block;
}

/* The member's own place; 0 if it has none. */
static inline uint32_t lesson_place(const struct group_spec *spec)
{
    int place = spec_member_place(spec, spec->self);
    return place < 0 ? 0 : (uint32_t)place;
}

/* As protocol.scratch_max, if its effects carry nothing but their heads. */
static inline size_t lesson_scratch_max(const struct group_spec *spec)
{
    return (size_t)spec->protocol->effects_max(spec) * EFFECT_SCRATCH_SIZE_MAX;
}

/* Answers a read or a count. True: the request is an update, which is left to the caller. */
static inline bool lesson_screen_request(const struct event *event, struct effects *out)
{
    const struct event_request *request = &event->request;
    if (request->kind == REQUEST_READ)
        effect_deliver_reads(out, 0, event->wall_ns, request->first_number, request->count);
    if (request->kind == REQUEST_COUNT)
        effect_reply(out, REPLY_COUNT, false, request->first_number, request->count, (struct span){0});
    return request->kind == REQUEST_UPDATE;
}

/* Executes a command and answers it, now or later; or returns the text of its refusal. */
typedef const char *lesson_execute(void *self, const struct command *command, uint64_t number, struct effects *out);

/* Executes each command once, although the node may hand it in again. `highest` is the highest number so far. Beside
 * what `execute` writes, that takes at most LESSON_COMMANDS_MAX + 1 effects. */
static inline void lesson_on_request(void *self, lesson_execute *execute, uint64_t *highest, const struct event *event,
                                     struct effects *out)
{
    const struct event_request *request = &event->request;
    uint64_t number = request->first_number, end = number + request->count;
    struct bundle bundle;
    struct command command;
    if (!lesson_screen_request(event, out))
        return;
    bool readable = bundle_open(request->bytes, &bundle) && bundle.level <= COMMAND_LEVEL;
    for (int room = LESSON_COMMANDS_MAX; readable && room > 0 && command_next(&bundle.commands, &command); number++) {
        if (number <= *highest)
            continue;
        const char *why_not = execute(self, &command, number, out);
        if (why_not != NULL)
            effect_reply(out, REPLY_REFUSED, false, number, 1, span_string(why_not));
        *highest = number;
        room--;
    }
    number = number > *highest ? number : *highest + 1;
    if (number >= end)
        return;
    effect_reply(out, REPLY_REFUSED, false, number, (uint32_t)(end - number),
                 span_string(readable ? "BUSY more than 8 commands came at once" : "ERR malformed bundle"));
    *highest = end - 1;
}

/* The same for an update whose first refusal holds for all later commands too, and so takes one effect. `why_not`
 * refuses them all, unless it is NULL. */
static inline void lesson_on_update(void *self, lesson_execute *execute, uint64_t *highest, const char *why_not,
                                    const struct event_request *request, struct effects *out)
{
    uint64_t number = request->first_number, end = number + request->count;
    struct bundle bundle = {0};
    struct command command;
    if (why_not == NULL && (!bundle_open(request->bytes, &bundle) || bundle.level > COMMAND_LEVEL))
        why_not = "ERR malformed bundle";
    for (; why_not == NULL && command_next(&bundle.commands, &command); number += why_not == NULL)
        if (number > *highest)
            why_not = execute(self, &command, number, out);
    number = number > *highest ? number : *highest + 1;
    if (why_not != NULL && number < end)
        effect_reply(out, REPLY_REFUSED, false, number, (uint32_t)(end - number), span_string(why_not));
    if (end > *highest + 1)
        *highest = end - 1;
}

#endif
