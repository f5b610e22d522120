/* The part of struct kv that is about commands, their answers and their notices. */
#ifndef LOCKSTEP_SERVICE_KV_CALL_STATE_H
#define LOCKSTEP_SERVICE_KV_CALL_STATE_H

#include <stddef.h>
#include <stdint.h>

/* The answer that is being made (kv_answer.h). */
struct kv_answer {
    size_t begin;       /* its position in the reply buffer */
    size_t gap_at, gap; /* where the bytes that were only counted belong, and how many they are */
    size_t needed;      /* its size, if the command was refused because that is over its room; else 0 */
    bool awaited;       /* its client gets it from this member */
    /* Of the present delivery: */
    bool rooms_count;  /* the group has agreed on LEVEL_BOUNDS */
    size_t bytes_left; /* that this node still has memory to build */
};

/* What notices are made of the present delivery (kv_notice.h). */
struct kv_telling {
    uint8_t wanted; /* enum notices_wanted */
    bool missed;    /* one found no room */
    enum { BEFORE_COMMAND, IN_COMMAND, AFTER_COMMAND } phase;
    /* The command that runs: */
    bool tracked, reading, scripted, wraps;
};

/* How far the notices and the audit of scripts had come at a kv_undo_begin. */
struct kv_told {
    size_t notices_size;
    uint64_t audit_digest;
};

struct kv_call;
struct kv_overlay;
typedef void (*kv_function)(struct kv_call *call);
/* Looks a command up in the service's table (kv.c), and sets call->spec. NULL after an answered error. */
typedef kv_function kv_function_finder(struct kv_call *call);

#endif
