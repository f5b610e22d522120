/* Clients' updates that wait at the member that is to coordinate them, one command each: two commands that can each be
 * done need not be possible together, so each is a transaction. They end in the order in which they came. */
#ifndef LOCKSTEP_PROTOCOL_COMMIT_COMMIT_QUEUE_H
#define LOCKSTEP_PROTOCOL_COMMIT_COMMIT_QUEUE_H

#include "contract/protocol.h"

enum {
    COMMIT_BYTES_MAX = 64 << 10, /* of one command in its bundle */
    COMMIT_QUEUE_MAX = 64,       /* commands */
    COMMIT_QUEUE_BYTES = 256 << 10,
    COMMIT_REASON_MAX = 128, /* bytes of a no-voter's reason */
};

struct commit_request {
    struct commit_request *next;
    uint64_t number; /* of the session's updates */
    size_t size;
    uint8_t bundle[]; /* of this one command */
};

/* All zeros, and a heap with room for twice COMMIT_QUEUE_BYTES, is an empty one. */
struct commit_queue {
    struct heap *heap;
    struct commit_request *first, *last;
    uint32_t count;
    size_t bytes;
    uint64_t highest_number; /* that was ever handed in */
};

/* Takes the commands of an update that it has not seen before. Those that cannot wait are refused, with one effect; all
 * of them, with that text, unless `why_not` is NULL. */
void commit_queue_take(struct commit_queue *queue, const struct event_request *request, const char *why_not,
                       struct effects *out);

/* Frees the first. */
void commit_queue_pop(struct commit_queue *queue);

void commit_queue_canonical(const struct commit_queue *queue, struct canon *out);

/* Why a participant votes no to this bundle without asking its service; NULL: it may ask. */
const char *commit_bundle_flaw(struct span bundle);

/* Does the service's answer to a command that was delivered as read vote no? Then `reason` is its text. */
bool commit_answer_refuses(struct span answer, struct span *reason);

/* Adds a no-voter's reason, which is remote input, to the text of a refusal. */
void commit_reason_print(struct span reason, struct text *out);

#endif
