/* Services that speak (contract/speech.h), among the files that do it; private to node/.
 *     node_speech.c   words: saying one, believing it, executing it
 *     node_view.c     which members' nodes are there
 *     node_ticket.c   what the service holds of connections, as all members know it
 *     node_tie.c      the same connections at their own node
 *     node_doubt.c    keeping later replies from those who are gone
 *     node_call.c     calls to other groups and to connectors
 *
 * All that must survive is in the member's ledger, which changes only by ordered commands. Nodes look at it and say
 * what is missing, again and again until it shows; so no word needs an answer, and each may be lost or come twice. */
#ifndef LOCKSTEP_NODE_SPEECH_SPEECH_INTERNAL_H
#define LOCKSTEP_NODE_SPEECH_SPEECH_INTERNAL_H

#include "node/kernel/node_internal.h"

/* The numbers stand in checkpoints. */
enum row_kind {
    ROW_MEMBER,  /* who: a node; value: its incarnation; index: since when it is in the view, or 0: it was given up */
    ROW_ASKER,   /* who: a node; number: a connection; index: its last ticket; bytes: the reply to that */
    ROW_CALLEE,  /* who is called; value: calls made; index: calls answered */
    ROW_CALL,    /* who is called; number; bytes: what is asked. Until it is answered */
    ROW_CALLER,  /* who has called; value: its last call; bytes: the answer to that */
    ROW_HEARSAY, /* who: a node; number, value: index and time at which it said what too few have; bytes: its digest */
    ROW_DOUBT,   /* who: a node of the view that may be gone; index: since when */
};

enum asker_flag {
    ASKER_WAITS = 1,
    ASKER_ANSWERED = 2,
    ASKER_LISTENS = 4,
    ASKER_DEAF = 8,   /* it listened when its node was given up */
    ASKER_KNOWN = 16, /* to the service, which is owed NEWS_LEFT */
};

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

/* The session's answer to a request that is held: no RESP. */
#define SPEECH_HELD "?"

static inline bool member_lacks(const struct member *member, enum ablation rule)
{
    return (member->spec->ablations & (uint32_t)rule) != 0;
}

/* node_speech.c */
/* Has the group agreed on words? */
bool member_takes_words(const struct member *member);
/* Has this node anything to say for the service? */
bool member_speaks(const struct member *member);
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
void member_hear(struct member *member, struct news news);
/* The command that a word holds goes to the service; its answer is in member->reply. */
void member_execute_within(struct member *member, struct span command);

/* node_view.c */
void member_view_enter(struct member *member, uint32_t node, uint64_t incarnation);
/* Would that do nothing? */
bool member_view_has(const struct member *member, uint32_t node, uint64_t incarnation);
void member_view_gone(struct member *member, const struct word *word);
/* For good. */
void member_view_leave(struct member *member, uint32_t node);
/* Is that this node, and does the state speak of its present start? */
bool member_view_is_here(const struct member *member, uint32_t node);
/* Is this node in it, and nobody whom this node would have to give up? */
bool member_view_is_true(const struct member *member);
void member_view_turn(struct member *member);
/* NEWS_VIEW. */
void member_view_tell(struct member *member);

/* node_doubt.c */
void member_doubt_said(struct member *member, const struct word *word);
void member_doubt_all(struct member *member);
void member_doubt_end(struct member *member, uint32_t node);
void member_doubt_turn(struct member *member);

/* node_ticket.c: functions of struct voice, whose context is the member */
bool member_hold(void *context, struct ticket *out);
bool member_reply_later(void *context, const struct ticket *ticket, struct span value);
bool member_reaches(void *context, const struct ticket *ticket);
bool member_listen(void *context, struct asker_id *out);
void member_push(void *context, const struct asker_id *to, struct span value);
void member_askers_ended(struct member *member, const struct word *word);
/* The service forgets all connections of a node; `for_good`: the ledger too. */
void member_askers_leave(struct member *member, uint32_t node, bool for_good);

/* node_tie.c */
void member_tie_reply(struct member *member, uint64_t connection, struct span value);
/* After the service has returned, and its notices are told. */
void member_ties_flush(struct member *member);
void member_tie_push(struct member *member, uint64_t connection, struct span value);
void member_tie_ended(struct member *member, uint64_t connection);
/* Answers those whose limits are over (node_tie.h). */
void member_ties_expire(struct member *member);
void member_ties_turn(struct member *member);
/* Says which connections have ended while they may wait. */
void member_ties_warn(struct member *member);

/* node_call.c */
uint64_t member_call(void *context, uint32_t to, struct span command);
void member_called(struct member *member, const struct word *word);
void member_call_answered(struct member *member, const struct word *word);
void member_calls_turn(struct member *member);

#endif
