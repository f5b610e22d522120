/* A tracer hears everything that all processes of a run do, for traces and diagrams. A function that is NULL costs
 * nothing. Spans are borrowed for the call. */
#ifndef LOCKSTEP_TRACE_TRACER_H
#define LOCKSTEP_TRACE_TRACER_H

#include "contract/command.h"
#include "contract/protocol.h"

/* The note that a tracer is told before each message that an attack sends. It need not follow a step of the member. */
#define ATTACK_NOTE "lies"

enum world_mark {
    WORLD_MARK_NOTE,      /* anything else, for people */
    WORLD_MARK_UP,        /* the node starts */
    WORLD_MARK_DOWN,      /* it has crashed */
    WORLD_MARK_PAUSED,    /* it does not run, */
    WORLD_MARK_RUNS,      /* and runs again */
    WORLD_MARK_CUT,       /* links are cut: the text says which, */
    WORLD_MARK_HEALED,    /* and whole again */
    WORLD_MARK_LOST,      /* a script strikes a message from this node */
    WORLD_MARK_FAULT,     /* any other fault begins or strikes */
    WORLD_MARK_FAULT_END, /* and is over */
    WORLD_MARK_CLIENT,    /* a client does something at this node */
    WORLD_MARK_VIOLATION, /* a property broke */
};
#define WORLD_NOWHERE UINT32_MAX
struct world_tracer {
    void *context;
    void (*event)(void *context, int64_t at_ns, uint32_t place, const struct group_spec *spec,
                  const struct event *event);
    void (*effect)(void *context, int64_t at_ns, uint32_t place, const struct group_spec *spec,
                   const struct effect *effect);
    /* After the effects of a step. */
    void (*stepped)(void *context, int64_t at_ns, uint32_t place, const struct group_spec *spec, const void *member);
    /* As world_watch.sent: a whole message is about to leave for node `to`; its fate is not drawn yet. */
    void (*sent)(void *context, int64_t at_ns, uint32_t place, uint32_t to, struct span message);
    /* `place` may be WORLD_NOWHERE. */
    void (*mark)(void *context, int64_t at_ns, uint32_t place, enum world_mark mark, const char *text);
    /* In calm runs with several groups, of all of them: a node hands a command in (`service` is NULL), or a member has
     * executed it, and its service has that state now. */
    void (*command)(void *context, int64_t at_ns, const struct group_spec *spec, const struct command *command,
                    const void *service);
};

#endif
