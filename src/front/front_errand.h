/* Errands: what the front must ask groups before it can answer a command, or hand it in.
 *
 * The command stays unconsumed in the connection's input while the groups are asked, so each step has its words. The
 * groups of one step are asked in one turn, all or none: a client that leaves cannot leave a change half made. */
#ifndef LOCKSTEP_FRONT_FRONT_ERRAND_H
#define LOCKSTEP_FRONT_FRONT_ERRAND_H

#include "front/front_internal.h"

struct errand_part {
    uint32_t group, sequence;
    bool reached;          /* the service itself has answered */
    struct buffer answer;  /* one RESP3 value */
    struct buffer kept;    /* by one step for the next */
    struct buffer command; /* in the place of the errand's, unless empty */
};

struct errand {
    uint64_t answer_bytes; /* of the large answers that its parts have got; they count in the reserve */
    struct buffer command;
    bool read, sent;
    front_control *then;
    front_control *afterwards; /* for `then` to know */
    int64_t patience_ns;       /* for transactions that hold keys */
    uint32_t next_group;       /* the first number that the node did not know when it began */
    uint32_t count;
    struct errand_part parts[];
};

/* Gives the connection an errand to these groups. False: it has stalled for its unanswered requests, or is broken. */
bool errand_begin(struct connection *connection, const uint32_t *groups, uint32_t count);
/* Hands errand.command to the groups; `then` goes on with their answers. The errand ends when the command is done. */
enum front_outcome errand_ask(struct front_call *call, bool read, front_control *then);
/* The same with a read that has no arguments. */
enum front_outcome errand_look(struct front_call *call, uint16_t op, front_control *then);
/* The first part whose answer is an error; NULL: none. */
const struct errand_part *errand_failure(const struct errand *errand);

enum front_outcome errand_go_on(struct front_call *call);
void errand_answer(struct connection *connection, uint32_t sequence, const struct answer *answer);
void errand_free(struct connection *connection);

#endif
