/* The split of a shard by a copy. Private to shard/.
 *
 * Stored logs and backups may hold such splits, at any of their steps. No node begins one, or says READY. Shards are
 * made by transfers (node/node_transfers.h). Tests begin them with testing/copy_split_testing.h.
 *
 * A log holds commands and not their effects, so it cannot be filtered by slot. Instead the new shard, the *heir*,
 * begins as a complete copy of its *parent*, on the same nodes. It can be moved afterwards, as any group can.
 *
 *   1. The heir's number is reserved in the directory. Each of its nodes then hosts it as a *twin*: a learner that loads
 *      the checkpoint of the parent's member at the same node, and executes that member's stream. It stores both under
 *      its own number. A twin tells nobody what it executes. Its node says READY in the parent when it has caught up.
 *   2. The parent's leader says NOW. At the end of that batch parent and twin are divided (service/kv/shard/), unless a
 *      transaction is prepared. The parent's protocol goes on undisturbed. The twin forgets the parent's sessions and
 *      ledger and gets a roster, and then begins as the successor of a reconfiguration does (succession/).
 *   3. Until the heir has committed an entry, its state may exist only as the parent's checkpoint and log. So the parent
 *      writes no checkpoint and keeps its members. Whoever sees that entry says CONFIRM in the parent.
 *   4. The parent's leader has the directory list the heir. Each leader has its group drop the other's keys.
 *
 * A leader that finds the heir reserved and its group undivided says CANCEL, and has the heir removed from the
 * directory. A NOW may lie before that in the log, so the parent's log alone decides which of the two happens. Nodes
 * look at the state and say what is missing until it shows, so a split ends whichever of them die.
 *
 *     twin.c        filling a twin; its birth
 *     split_turn.c  what nodes say
 *     split_lost.c  a cluster of one that has lost the records of a split
 *     shard_part.c  where the kernel and the fronts call all this */
#ifndef LOCKSTEP_NODE_SHARD_SHARD_INTERNAL_H
#define LOCKSTEP_NODE_SHARD_SHARD_INTERNAL_H

#include "node/node_shards.h"
#include "node/part.h"

/* All of this is the node's own. What is replicated is in the service. */
struct splitting {
    const struct kv_shard *shard; /* NULL: the group is neither `default` nor a shard, or this node has no copy of it */

    /* Of a parent. */
    uint32_t heir;           /* that the directory has reserved, or from lost_heir; 0: none */
    bool heir_is_born;       /* it is from lost_heir */
    bool checkpoint_refused; /* one is to be made up for */
    bool has_taken_back;     /* slots, in this start; a twin must not execute the splits that gave them away */

    /* The last command that this node has said for the group. */
    uint16_t said_op;
    uint64_t said_number; /* in the group's lane; 0 if it went to `default` */
    int64_t again_ns;     /* the same one is not repeated before this */
    int64_t next_ns;      /* when there may be something to say */

    /* Of a twin. */
    bool caught_up;           /* it has had all that the parent's member had, at some time in this start */
    int64_t piece_ns;         /* it catches up by another piece no earlier, */
    uint64_t piece_position;  /* and only when its log is stored up to here */
    uint64_t wanted_index;    /* it begins from a checkpoint of the parent that is no older; 0: from any */
    int64_t rest_ns;          /* after expensive commands it executes nothing before this */
    uint64_t parent_index;    /* of the parent's state when it last kept pace with it, */
    uint64_t parent_steps;    /* and its work until then */
    bool parent_has_replayed; /* the parent has executed all of its log, at some time in this start */
    bool began_after_loss;    /* at this start the inventory listed an accepted loss */
    bool is_early;            /* it is born, and the parent's member here may not have come to the split yet */
};

struct shards {
    int64_t leader_changed_ns; /* shard_leaders.h */
    uint64_t changes_seen;     /* node_group_changes */
    uint32_t heirs_followed;   /* before the directory listed them */
};

static inline struct splitting *splitting_of(const struct member *member)
{
    return member->parts[PART_shard];
}

/* Is that a state of the heir's parent in which it is settled whether the heir is born? */
static inline bool split_is_settled(const struct kv_shard *shard, uint32_t heir)
{
    return shard->split.heir > heir || (shard->split.heir == heir && shard->split.phase != SPLIT_FILLING);
}

/* twin.c */
extern const struct member_role twin_role;
static inline bool member_is_twin(const struct member *member)
{
    return member->role == &twin_role;
}
/* Is its state that of another group? Then it must have the role of a twin, and otherwise that of a replica. */
bool member_has_foreign_state(const struct member *member);
void member_take_role(struct member *member);
/* Gives the twin the next piece of its parent's state. */
void twin_turn(struct member *twin);
/* Has the parent's member nothing more that could bring the twin nearer to its birth? */
bool twin_has_taken_all(const struct member *twin, struct member *parent);
/* Has the heir been born while the parent's member at this node still owns its slots? */
bool heir_is_early(const struct member *heir);
/* When it needs its next turn. */
int64_t twin_next_ns(const struct member *twin);
/* At the end of a batch in which the service has executed SPLIT_NOW. */
void member_divide(struct member *member, const struct effect_deliver *deliver);
/* Has the service execute a SPLIT_DIVIDE with those arguments. */
void member_execute_divide(struct member *member, const uint32_t *numbers, uint32_t count, int64_t time_ns);
/* After that has made the state an heir's. */
void twin_forget_parent(struct member *twin);

/* split_lost.c */
void twin_recall_birth(struct member *twin, struct member *parent);
bool twin_has_lost_birth(struct member *twin, struct member *parent);
void twin_be_born_again(struct member *twin);
/* The oldest heir that was born and whose slots the member's state still has, in a cluster of one. NULL: none. */
const struct directory_group *lost_heir(const struct member *parent);
/* In a cluster of one: where the directory has the shard's slots end, if its own end earlier. Otherwise 0. */
uint32_t member_lacks_slots_to(const struct member *member);
/* Does it lack them for another reason than a split that the directory has yet to hear the end of? */
bool member_has_forgotten_heir(const struct member *member);

/* split_turn.c */
/* Notes the heir whose split is the next that the member has to end. */
void member_note_heir(struct member *parent);
void member_split_turn(struct member *member);
/* Has the group a split to end, or keys to drop? */
bool member_splits(const struct member *member);
/* Does this node know that the latest heir of that parent has committed an entry? */
bool heir_has_committed(const struct member *parent);
/* The starts that the first SPLIT_NOW in that bundle names (member_untold_starts). */
struct span split_named_starts(struct span bundle);
/* Hands in a command of a split. False: there is no room for it now. */
bool split_say(struct member *in, uint16_t op, const uint32_t *numbers, uint32_t count, uint64_t cookie);

#endif
