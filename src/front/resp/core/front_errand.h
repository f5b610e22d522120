/* Errands: what the front must ask groups before it can answer a command, or hand it in.
 *
 * The command stays unconsumed in the connection's input while the groups are asked, so each step has its words. The
 * groups of one step are asked in one turn, all or none: a client that leaves cannot leave a change half made. A change
 * that needs further steps sets `alone`. */
#ifndef LOCKSTEP_FRONT_FRONT_ERRAND_H
#define LOCKSTEP_FRONT_FRONT_ERRAND_H

#include "front/resp/core/front_internal.h"
#include "service/kv/shard/kv_scope.h"

struct errand_part {
    uint32_t group, sequence;
    bool reached;          /* the service itself has answered */
    struct buffer answer;  /* one RESP3 value */
    struct buffer kept;    /* by one step for the next */
    struct buffer command; /* in the place of the errand's, unless empty */
    bool settled;          /* it keeps its answer, and is not asked again */
    /* Of a question to a shard (shards/shard_cover.h): */
    bool is_wrapped;     /* so its answer says which keys it had */
    bool is_for_gap;     /* that the other answers have left */
    bool is_probe;       /* it only asks who owns that gap */
    struct buffer areas; /* the keys that the answer is about, and then the areas that it lacks among those */
    uint32_t heir;
};

struct errand {
    uint64_t answer_bytes; /* of the large answers that its parts have got; they count in the reserve */
    struct buffer command;
    struct buffer kept;       /* by one step for the next */
    struct shard_scope scope; /* of a read for all shards; at first all keys */
    uint32_t missing_slots;   /* when the gaps were last asked for */
    bool read, sent;
    bool spurns_copies; /* this node's own copies have left a gap */
    bool sharded;       /* the node knew of other groups with keys when it began */
    bool gives_up;      /* on a group that does not answer, even if its client waits through outages */
    bool with_prefixes; /* it goes to the groups with a prefix too (shards/all_shards.h) */
    bool default_waits; /* `default` gets the change only when all others have taken it (shards/all_shards.h) */
    bool has_changed;   /* some groups have answered the change */
    bool shown;         /* monitors have seen the client's command */
    front_control *then;
    front_control *afterwards; /* for `then` to know */
    front_control *at_last;    /* the same, where all_shards_ask takes `afterwards` */
    /* While it is set and the client is gone, the connection is kept, and this goes on whenever no answer is due. It
     * has no command's words, and must not answer. False: it is done. */
    bool (*alone)(struct connection *connection);
    int64_t began_ns;    /* set by those who need it */
    int64_t until_ns;    /* of waiting for the directory; 0: it has not had to */
    int64_t patience_ns; /* for transactions that hold keys */
    uint32_t next_group; /* the first number that the node did not know when it began */
    uint32_t count;
    struct errand_part parts[];
};

/* Gives the connection an errand to these groups. False: it has stalled for its unanswered requests, or is broken. */
bool errand_begin(struct connection *connection, const uint32_t *groups, uint32_t count);
/* Replaces the parts, and moves the errand in memory. False when memory is lacking. */
bool errand_address(struct connection *connection, const uint32_t *groups, uint32_t count);
/* This moves the errand in memory. NULL when memory is lacking. */
struct errand_part *errand_add_part(struct connection *connection, uint32_t group);
void errand_remove_part(struct errand *errand, uint32_t place);
/* Hands errand.command to the groups; `then` goes on with their answers. The errand ends when the command is done. */
enum front_outcome errand_ask(struct front_call *call, bool read, front_control *then);
/* Gives the part a slot, which takes its answer. False when memory is lacking. */
bool errand_add_slot(struct connection *connection, struct errand_part *part);
/* Like errand_ask, with a read that has no arguments. */
enum front_outcome errand_look(struct front_call *call, uint16_t op, front_control *then);
/* The first part whose answer is an error; NULL: none. */
const struct errand_part *errand_failure(const struct errand *errand);

enum front_outcome errand_go_on(struct front_call *call);
void errand_answer(struct connection *connection, uint32_t sequence, const struct answer *answer);
void errand_free(struct connection *connection);

/* For `alone`: hands the command in to the parts that are not settled. False: memory is lacking. */
bool errand_send(struct connection *connection);
/* The client is gone, and the node has answered everything. Frees the connection, unless its errand goes on alone. */
void errand_release(struct connection *connection);
/* The errand goes on at that time, with or without its client. */
void errand_postpone(struct connection *connection, int64_t until_ns);

#endif
