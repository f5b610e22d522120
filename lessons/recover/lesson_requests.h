/* The requests of a protocol that executes its clients' commands itself, and delivers nothing to its service. */
#ifndef LOCKSTEP_PROTOCOL_RECOVER_LESSON_REQUESTS_H
#define LOCKSTEP_PROTOCOL_RECOVER_LESSON_REQUESTS_H

#include "contract/command.h"
#include "contract/protocol.h"

enum { LESSON_COMMANDS_MAX = 8 }; /* of one bundle; the others are refused */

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
    if (request->kind == REQUEST_READ)
        effect_deliver_reads(out, 0, event->wall_ns, number, request->count);
    if (request->kind == REQUEST_COUNT)
        effect_reply(out, REPLY_COUNT, false, number, request->count, (struct span){0});
    if (request->kind != REQUEST_UPDATE)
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

#endif
