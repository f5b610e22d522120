/* Services that speak (contract/speech.h), among the files that do it; private to speech/.
 *     node_speech.c   words: saying one, believing it, executing it
 *     node_view.c     which members' nodes are there
 *     node_ticket.c   what the service holds of connections, as all members know it
 *     node_tie.c      the same connections at their own node
 *     node_doubt.c    keeping later replies from those who are gone
 *     node_call.c     calls to other groups and to connectors
 *     node_mirror.c   ties at a remote member, which has only its own node's rows of the ledger
 *     node_forget.c   what a restored cluster must not inherit
 *     speech_part.c   where the kernel calls all this
 *
 * All that must survive is in the member's ledger, which changes only by ordered commands. Nodes look at it and say
 * what is missing, again and again until it shows; so no word needs an answer, and each may be lost or come twice. */
#ifndef LOCKSTEP_NODE_SPEECH_SPEECH_INTERNAL_H
#define LOCKSTEP_NODE_SPEECH_SPEECH_INTERNAL_H

#include "node/part.h"
#include "node/speech/ledger.h"
#include "node/speech/speech.h"

/* Of a service that speaks, or is called (speech_internal.h). */
struct speech {
    struct ledger ledger;  /* replicated, like the sessions */
    struct ledger ties;    /* this node's own */
    bool ties_due;         /* something is to be said of them */
    struct buffer replies; /* to ties, within a delivery: u64 connection, u64 size, bytes */
    struct voice voice;
    const struct delivery *delivery; /* that is being executed, */
    uint64_t connection;             /* and whose it is; 0: nobody's that could wait */
    const struct word *word;         /* that is being executed, if it is one, */
    uint64_t incarnation;            /* and the session that it came in */
    int64_t next_ns, enter_again_ns;
    int64_t turned_ns, awake_ns; /* of its last turn; of the first one after the node had stood still */
};

static inline struct speech *speech_of(const struct member *member)
{
    return member->parts[PART_speech];
}

enum { NODE_WORD = 22 }; /* of HEADER_NODE */

/* A call or its answer, for the receiver to say in a group of which the sender is no member. */
#define NODE_WORD_FIELDS(FIELD, S)                                                                                     \
    FIELD(S, U32, group) FIELD(S, U32, op) FIELD(S, U32, who) FIELD(S, U64, number) FIELD(S, BYTES, bytes)
MESSAGE_STRUCT(node_word, NODE_WORD_FIELDS)

void member_speech_init(struct member *member);
/* False: its plain commands need no voice, and no view is kept. */
static inline bool member_hears(const struct member *member)
{
    return member->service->speaks_on_demand ? speech_of(member)->ledger.count > 0 : member->service->hear != NULL;
}
/* For a service that speaks on demand, within a delivery. */
void member_give_voice(struct member *member);
/* In the place of member_execute, for a service that speaks and for the contract's own commands. */
void member_speech_execute(struct member *member, const struct delivery *delivery, uint64_t incarnation);
void member_speech_turn(struct member *member);
int64_t member_speech_next_ns(const struct member *member);
/* Would its turns do nothing? */
bool member_speech_is_idle(const struct member *member);
/* A bundle has been closed, or somebody may have gone: the next update is preceded by member_warn. */
void member_warn_again(struct member *member);
void member_warn(struct member *member);
enum { WARNING_WORDS_MAX = 2 };
/* The lane's answer to a tied request. */
void member_tie_answered(struct member *member, uint64_t connection, const struct answer *answer);
void node_word_carried(struct node *node, uint32_t from, const struct node_word *body);
void node_word_receive(struct node *node, struct peer *from, const struct header *header, struct span body);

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

/* The session's answer to a request that is held: no RESP. */
#define SPEECH_HELD "?"

/* node_speech.c */
/* Has this node anything to say for the service? */
bool member_speaks(const struct member *member);
void member_hear(struct member *member, struct news news);
/* The command that a word holds goes to the service; its answer is in member->reply. */
void member_execute_within(struct member *member, struct span command);

/* node_view.c */
void member_view_enter(struct member *member, uint32_t node, uint64_t incarnation);
/* Would that do nothing? */
bool member_view_has(const struct member *member, uint32_t node, uint64_t incarnation);
void member_view_gone(struct member *member, const struct word *word);
/* Is that this node, and does the state speak of its present start? */
bool member_view_is_here(const struct member *member, uint32_t node);
/* Is that node a follower or without a seat, and has it no connection that the service knows? */
bool member_view_is_loose(const struct member *member, uint32_t node);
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
