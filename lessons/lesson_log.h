/* Cuts the log of a protocol whose every record holds its whole state, when the node asks for that. All groups of a
 * node share one log, so a record that stays would keep the others' records too. */
#ifndef LOCKSTEP_PROTOCOL_LESSON_LOG_H
#define LOCKSTEP_PROTOCOL_LESSON_LOG_H

#include "contract/protocol.h"

struct lesson_log {
    uint64_t keep_from; /* the record before which the log is being cut; 0: none */
    bool checkpointing;
};

/* Takes every event, and writes at most one effect. True: the last record is too old, and the caller must store its
 * state again in this step. */
static inline bool lesson_log_step(struct lesson_log *log, const struct event *event, struct effects *out)
{
    const struct event_stored *stored = &event->stored;
    bool again = false;
    if (event->kind == EVENT_STATE)
        *log = (struct lesson_log){0};
    if (event->kind != EVENT_STORED || log->checkpointing)
        return false;
    if (stored->cut != 0 && log->keep_from == 0) {
        again = out->next_position <= stored->cut && stored->room_bytes > 0;
        log->keep_from = out->next_position - !again;
    }
    log->checkpointing = log->keep_from != 0 && stored->position >= log->keep_from;
    if (log->checkpointing)
        effect_checkpoint(out, log->keep_from, span_of(NULL, 0));
    return again;
}

#endif
