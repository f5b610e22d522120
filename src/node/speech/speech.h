/* What other parts use of speech/: ordered commands that nodes give in their own name (*words*), and which the group
 * believes only when enough members have said them. speech_internal.h describes the part itself. */
#ifndef LOCKSTEP_NODE_SPEECH_SPEECH_H
#define LOCKSTEP_NODE_SPEECH_SPEECH_H

#include "node/kernel/node_internal.h"

/* A *word* is a command of node/ itself, with two arguments: u32 who and u64 number; the bytes.
 *     OP_FROM     a command (bytes) of a connection (number) that may be held
 *     OP_ENDED    connections of the speaker have ended (bytes: u64 each); without any: the speaker is there
 *     OP_GONE     a node (who) that is in the view since an index (number) is given up
 *     OP_CALL     a group (who) asks (bytes), under its number
 *     OP_ANSWER   a group or connector (who) answers (bytes) the call with that number
 *     OP_DOUBT    nodes (bytes: u32 each) may be gone; the speaker, in doubt since an index (number), is not */
struct word {
    uint16_t op;
    uint32_t who;
    uint64_t number;
    struct span bytes;
};

/* Has the group agreed on words? */
bool member_takes_words(const struct member *member);
/* Hands a word in. False: there is no room for it now. */
bool member_say(struct member *member, const struct word *word, uint64_t cookie);
/* The same, also while the requests before it are overdue. */
bool member_say_anyway(struct member *member, const struct word *word, uint64_t cookie);
/* While a word is executed: have enough members said it? */
bool member_believes(struct member *member, const struct word *word);
/* Has this node said it, and the group waits for others? */
bool member_has_said(const struct member *member, const struct word *word);
/* Is it for this node to say what the group as a whole must? */
bool member_is_speaker(const struct member *member);
/* True once in a while for each `again_ns`. */
bool member_repeats(const struct member *member, int64_t *again_ns);

/* Within member_execute: the word that is being executed, and the incarnation of the session that said it. False if the
 * command is none, or comes from a node without a seat. */
bool member_word_now(const struct member *member, struct word *word, uint64_t *incarnation);
/* While a word is executed: its delivery. */
const struct delivery *member_word_delivery(const struct member *member);
/* Takes that node out of the service's view for good. */
void member_view_leave(struct member *member, uint32_t node);

/* node_mirror.c: for remote members, which keep ties against a copy of their own node's rows of the ledger. */
/* Gives a remote member the part's state, and takes it away. False: no memory. */
bool member_mirror_make(struct member *remote);
void member_mirror_free(struct member *remote);
bool member_has_ties(const struct member *member);
/* At a replica: appends the rows of a node and of one of its connections, or of all with 0. False: no memory. */
bool member_mirror_write(const struct member *member, const struct asker_id *asker, struct buffer *out);
/* Takes such rows over. With all of them, the ties are settled; `skipped`: pushes may have been lost. */
void member_mirror_read(struct member *remote, uint64_t connection, struct span rows, bool skipped);
/* Later replies wait for member_mirror_flush, so that they follow the notices of their delivery. */
void member_mirror_hear(struct member *remote, enum guest_news news, uint64_t connection, struct span bytes);
void member_mirror_flush(struct member *remote);
/* Returns when the next turn is due. */
int64_t member_mirror_turn(struct member *remote);
/* Moves the ties between a replica and a remote member of the same group. */
void member_ties_move(struct member *to, struct member *from);
/* Connections learn what became of them; `skipped`: the state has gone past commands that were not executed here. */
void member_ties_settle(struct member *member, bool skipped);
void member_ties_drop(struct member *member);
/* At a replica, before it submits a guest's updates: names the nodes that it has lost sight of. */
void member_warn_for_guest(struct member *member);

/* node_forget.c: for a state that is to be the beginning of a new cluster. */
/* The service hears that all connections and nodes are gone. */
void member_speech_forget_nodes(struct member *member);
/* The service hears that its open calls will get no answer. */
void member_speech_give_up_calls(struct member *member);
/* The same for its calls to one group, but the next call gets a number above that one. */
void member_speech_skip_calls(struct member *member, uint32_t callee, uint64_t number);
/* Forgets the last call of each group for which `keeps` returns false. */
void member_speech_forget_callers(struct member *member, bool (*keeps)(const void *context, uint32_t caller),
                                  const void *context);

#endif
