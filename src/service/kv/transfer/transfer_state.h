/* What a shard's state says of its latest transfer, and the commands that change that (transfer.h has the steps). */
#ifndef LOCKSTEP_SERVICE_KV_TRANSFER_TRANSFER_STATE_H
#define LOCKSTEP_SERVICE_KV_TRANSFER_TRANSFER_STATE_H

#include "contract/command.h"
#include "service/kv/shard/key_prefix.h"

/* The numbers of both stand in checkpoints. */
enum transfer_role { TRANSFER_ENDED, TRANSFER_GIVES, TRANSFER_TAKES };
enum slice_phase {
    SLICE_NONE,
    /* At the giver: */
    SLICE_COPYING,
    SLICE_CLOSED,
    SLICE_DECIDED, /* the receiver may not have adopted it yet */
    /* At the receiver: */
    SLICE_STAGING,
    SLICE_SEALED, /* the giver may have decided */
};

/* A receiver may pass its bound by this part of a node's memory for data. */
enum { TRANSFER_LOAN_PARTS = 16 };

struct kv_transfer {
    uint32_t number; /* 0: the shard has never been in one */
    enum transfer_role role;
    uint32_t partner;
    struct key_prefix prefix;      /* of the keys that move */
    uint32_t first_slot, end_slot; /* that have yet to move */
    bool downward;                 /* the highest of those move first */

    /* The latest attempt to move a slice. */
    uint64_t attempt;
    enum slice_phase phase;
    uint32_t slice_first, slice_end;
    int64_t until_ms; /* a closed slice opens again at this time; staged keys are not reclaimed before it */
    uint64_t decided; /* the latest attempt that was decided, or adopted */
    int64_t time_ns;  /* the giver's agreed time and last fencing token at that decision */
    uint64_t token;
    uint64_t pieces, digest; /* that the receiver has staged */

    /* Keys of the slice are stored that the shard does not own, and that are to be dropped from this place on. */
    bool has_leftovers;
    uint32_t drop_slot, drop_db;
    uint64_t drop_hash;
    /* Locks and records of ONCE have been given away, and are to be dropped from this hash on. */
    bool sweeps;
    uint64_t sweep_hash;

    bool founded; /* a shard that began empty has got the settings and functions */
    bool retired; /* it is empty and owes nobody a letter, so it may be dropped */
};

/* The slot between those that have moved and those that have not. */
static inline uint32_t transfer_edge(const struct kv_transfer *transfer)
{
    return transfer->downward ? transfer->end_slot : transfer->first_slot;
}

/* Does the shard store keys of the slice without owning them? */
static inline bool transfer_hides_keys(const struct kv_transfer *transfer)
{
    return transfer->has_leftovers || transfer->phase >= SLICE_STAGING;
}

/* For a key of the giver or of the receiver. */
static inline bool transfer_slice_has(const struct kv_transfer *transfer, struct span key, uint32_t slot)
{
    return slot >= transfer->slice_first && slot < transfer->slice_end &&
           (transfer->prefix.size == 0 || key_prefix_claims(&transfer->prefix, key));
}

/* ---- commands ---- */

/* What TRANSFER_LIST does in `default` (service/directory/directory_transfers.h). */
enum transfer_verb { TRANSFER_VERB_BEGIN, TRANSFER_VERB_STOP, TRANSFER_VERB_END, TRANSFER_VERB_DROP };

/* The first argument of every command of a transfer. Each uses some of the fields, and the others are 0. */
struct transfer_words {
    uint64_t number, attempt;
    uint64_t verb, group, partner;
    uint64_t first_slot, end_slot, downward;
    uint64_t bytes, count, digest;
    uint64_t generation, time_ns, token;
};

/* Appends a command. False: no memory. */
bool transfer_command_encode(struct buffer *out, uint16_t op, const struct transfer_words *words, struct span bytes);
/* False: it is malformed. */
bool transfer_command_decode(const struct command *command, struct transfer_words *words, struct span *bytes);

/* A step answers with an integer when it is done, with an error, or with this: it has done a part or must wait, and is
 * to be repeated. */
#define TRANSFER_AGAIN "+AGAIN\r\n"

#endif
