/* What members of Raft state, and what must hold among it (Ongaro, "Consensus: Bridging Theory and Practice", figure
 * 3.2). RAFT-6 and RAFT-7 within one life are the member's own check().
 *
 *   RAFT-1 at most one leader in a term                      RAFT-5 all members commit and deliver the same
 *   RAFT-2 a leader only appends to its log                  RAFT-6 a vote that was given survives restarts
 *   RAFT-3 same index and term: same log up to it            RAFT-D what is committed is on a majority's disks
 *   RAFT-4 a leader holds what was committed before its term
 *
 * The harm of breaking RAFT-D (thesis 3.5 and 10.2.1) needs a crash of the leader and a majority without those that had
 * the entry, which campaigns meet once in a thousand seeds; the broken promise itself is there at the first commit. */
#ifndef LOCKSTEP_LAB_RAFT_CHECK_H
#define LOCKSTEP_LAB_RAFT_CHECK_H

#include "lab/explore/explore.h"
#include "protocol/consensus/raft/raft.h"

/* An entry's number is the index of its first command. */
enum raft_fact {
    RAFT_LEADS,      /* a term: its node */
    RAFT_HOLDS,      /* an entry, by its term: what it is */
    RAFT_FOLLOWS,    /* the same: the term of the entry before it */
    RAFT_STORES,     /* the same: on disk */
    RAFT_LEADS_WITH, /* an entry, by the term that its member was elected for */
    RAFT_COMMITS,    /* an entry, by the term in which its member knows so */
    RAFT_DELIVERS,   /* an index: a hash of the command; stated by who sees the service */
    RAFT_IS_DONE,    /* it leads, and has committed all that it holds */
};
extern const struct fact_kind raft_kinds[];

/* How to look into a member: by those of raft.h, and in tests by others. */
struct raft_accessors {
    uint64_t (*term)(const void *raft);
    enum consensus_role (*role)(const void *raft);
    uint32_t (*voted_for)(const void *raft); /* node id, 0: nobody yet in this term */
    uint64_t (*commit_index)(const void *raft);
    uint64_t (*first_index)(const void *raft);
    uint64_t (*last_index)(const void *raft);
    uint64_t (*last_position)(const void *raft);
    bool (*recovering)(const void *raft);
    bool (*entry_at)(const void *raft, uint64_t index, uint64_t *term, uint64_t *first, uint32_t *count,
                     uint64_t *position);
};
extern const struct raft_accessors RAFT_ACCESSORS;

/* States what is new since the view's memo was last used. */
void raft_state_facts(const struct raft_accessors *look, const struct explore_view *view, struct fact_rows *out);

/* The latest vote that has left a member, which it must know after any crash. */
struct raft_word {
    uint64_t term;
    uint32_t to;
};
void raft_word_give(struct raft_word *word, uint32_t to, const struct raft_vote_ack *vote);
/* After START. NULL, or the sentence of RAFT-6. */
const char *raft_word_check(const struct raft_accessors *look, struct raft_word *word, const void *raft,
                            enum start_kind kind);

#endif
