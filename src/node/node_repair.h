/* Repairing a shard that has lost its majority for good, while the other groups serve.
 *
 * The operator's tool rebuilds the shard's state outside the cluster, from a surviving copy or a backup
 * (repair/repair_state.h). The nodes then do this:
 *
 *   1. `default` records the repair: the shard's next members, instance and index. The last two are far above any that
 *      the lost members can have reached. A node that knows the record lets no earlier instance of the shard hear a
 *      message of its protocol. A later record replaces it, so only one of two rival repairs goes on.
 *   2. The first of the new members gets the state in pieces, and writes it as a checkpoint. Until that is durable no
 *      copy of the shard has changed, so a repair that is interrupted can simply be made again.
 *   3. It loads the checkpoint, whose roster it tells to all nodes. The rest is a reconfiguration (succession/): the
 *      other new members fetch the checkpoint, and old members that have no seat delete their copies. */
#ifndef LOCKSTEP_NODE_NODE_REPAIR_H
#define LOCKSTEP_NODE_NODE_REPAIR_H

#include "node/node_members.h"

/* ---- the record ---- */

struct repair_record {
    uint64_t cluster; /* a restored cluster ignores the records of the former one */
    uint64_t ticket;  /* by which the tool knows its own */
    uint64_t index;   /* at which the new instance begins */
    int64_t time_ns;  /* the agreed time of `default` */
    uint32_t group, instance;
    uint32_t count;
    uint32_t nodes[ROSTER_MEMBERS_MAX];  /* the first one gets the state */
    uint64_t starts[ROSTER_MEMBERS_MAX]; /* as in struct seat */
};

enum { REPAIR_RECORD_BYTES_MAX = 40 + 12 * ROSTER_MEMBERS_MAX };
struct span repair_record_encode(const struct repair_record *record, uint8_t out[REPAIR_RECORD_BYTES_MAX]);
/* False: malformed. */
bool repair_record_decode(struct span bytes, struct repair_record *out);

/* The shard's latest repair, by this node's copy of `default`. False: there is none, and `out` is zeros. */
bool node_repair_record(const struct node *node, uint32_t group, struct repair_record *out);
/* Is a repair recorded whose instance this node has not heard of? */
bool node_repair_is_unfinished(const struct node *node, uint32_t group);

struct repair_wish {
    uint32_t group;
    uint64_t after; /* the index in the latest record that the operator has seen, or 0 */
    uint64_t ticket;
    uint32_t count, nodes[ROSTER_MEMBERS_MAX]; /* the first must be the node that is asked */
};
/* Appends the goals (service/goals/kv_goals.h) that record the repair. They have no effect if any goal changes first,
 * so the caller looks for its ticket afterwards. It also asks the shard's transfer to stop. Returns NULL, or the text
 * of an error. */
const char *node_repair_propose(struct node *node, const struct repair_wish *wish, struct buffer *goals);

/* ---- a surviving copy ---- */

struct repair_copy {
    uint32_t instance; /* of its state */
    uint64_t index;    /* of its state */
    int64_t time_ns;   /* of the entry that ends there; 0: not known */
    bool votes, leads;
    bool is_suspended; /* it is only on the disk, for lack of memory */
};
/* False: this node has no whole copy of the shard in its memory. `out` is set in any case. */
bool node_repair_copy(const struct node *node, uint32_t group, struct repair_copy *out);

/* How far a group's copy has come in its latest transfer (service/kv/transfer/transfer.h). */
struct repair_progress {
    uint32_t transfer, edge;
    uint32_t sealed_edge;    /* behind the slice that it has sealed, */
    uint64_t sealed_attempt; /* or 0: it has none */
    uint64_t generation;
    bool may_decide; /* it has closed a slice, so its edge may yet move */
};
/* Also for `default`. All zeros if this node has no whole copy. */
struct repair_progress node_repair_progress(const struct node *node, uint32_t group);

/* The places in the reply to REPAIR.LOOK. All are integers but the record, which is empty if there is none. */
enum repair_look {
    LOOK_NODE,
    LOOK_HAS_COPY,
    LOOK_INSTANCE,
    LOOK_INDEX,
    LOOK_TIME,
    LOOK_VOTES,
    LOOK_LEADS,
    LOOK_IS_SUSPENDED,
    LOOK_IS_UNFINISHED,
    LOOK_TRANSFER,
    LOOK_EDGE,
    LOOK_SEALED_EDGE,
    LOOK_SEALED_ATTEMPT,
    LOOK_GENERATION,
    LOOK_MAY_DECIDE,
    LOOK_RECORD,
    LOOK_PLACES,
};

/* The *tail* of a copy is what its log has behind its state, whether that was committed or not. It has the form of
 * deliveries (node_stream.h), but each entry has its term in the place of its index.
 *
 * Appends about `bytes` of the tail, without its first `skipped` entries. 0; ERROR_BUSY: the state is no longer at that
 * index; or another error. */
int node_repair_tail(struct node *node, uint32_t group, uint64_t index, uint64_t skipped, size_t bytes,
                     struct buffer *out);

/* ---- the new state ---- */

enum { REPAIR_PIECE_BYTES_MAX = 256 << 10 };

/* Of a state as in backup/node_backup.h. A piece without bytes ends it. */
struct repair_piece {
    uint32_t group;
    uint64_t ticket, table_size, offset;
    uint32_t checksum; /* CRC32C of the state up to the end of this piece */
    struct span bytes;
};
/* Takes the next piece, or the last one again. The end is taken only once the shard has that state here. Returns NULL,
 * or the text of an error; after TRYAGAIN the piece is to be sent again. */
const char *node_repair_put(struct node *node, const struct repair_piece *piece);

#endif
