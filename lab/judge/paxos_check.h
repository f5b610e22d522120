/* What members of Paxos state, with one slot (the synod) or many, and what must hold among it.
 *
 *   PAX-1 one value a slot and ballot               PAX-4 agreement: one value is chosen in a slot (MPX-1)
 *   PAX-2 promises and acceptances that were told   PAX-5 a ballot is used by one life of one member
 *         survive restarts                          PAX-D what is known to be chosen is on a majority's disks
 *   PAX-3 what is proposed in a higher ballot than one in which a value was chosen is that value
 *
 * (Lamport, "Paxos Made Simple", 2001, section 2.2: P1a, P2a to P2c.) Facts say which member has accepted what in which
 * ballot, and has it on disk. So a value is known to be chosen before any member knows, and a later proposal of another
 * value is seen at once. */
#ifndef LOCKSTEP_LAB_PAXOS_CHECK_H
#define LOCKSTEP_LAB_PAXOS_CHECK_H

#include "lab/explore/explore.h"
#include "protocol/consensus/paxos/paxos.h"
#include "lessons/synod/synod.h"

/* Numbers are slots. */
enum paxos_fact {
    PAX_ACCEPTS,    /* by ballot: a value that it proposes, has accepted or was told of */
    PAX_STORES,     /* the same, accepted and on disk at some time */
    PAX_KEEPS,      /* the same, and it counts towards a majority */
    PAX_CHOSEN,     /* concluded from that */
    PAX_LEARNS,     /* by the round in which it does: the value is chosen */
    PAX_IS_DONE,    /* what an exploration must be able to reach */
    PAX_WANTS,      /* of the synod: the value of a client */
    PAX_LEADS,      /* of many slots: a round, by its node, in which life of which member */
    PAX_LEADS_WITH, /* by the round that it was elected for: what it holds, or that it holds nothing */
};
extern const struct fact_kind paxos_kinds[], synod_kinds[];

/* How to look into a member: by those of paxos.h, and in tests by others. */
struct paxos_accessors {
    struct paxos_ballot (*promised)(const void *paxos);
    enum consensus_role (*role)(const void *paxos);
    bool (*recovering)(const void *paxos);
    uint64_t (*commit_slot)(const void *paxos);
    uint64_t (*first_slot)(const void *paxos);
    uint64_t (*top_slot)(const void *paxos);
    bool (*slot_at)(const void *paxos, uint64_t slot, struct paxos_accepted_slot *out);
};
extern const struct paxos_accessors PAXOS_ACCESSORS;

/* States the slots that were open when the view's memo was last used, and all above. */
void paxos_state_facts(const struct paxos_accessors *look, const struct explore_view *view, struct fact_rows *out);
/* The synod's only slot is 0. */
void synod_state_facts(const struct synod_seen *seen, uint32_t node, struct fact_rows *out);

/* The latest promise and acceptance that have left a member, which it must know after any crash. */
struct paxos_word {
    struct paxos_ballot promise, ballot;
    uint64_t match;
};
void paxos_word_promise(struct paxos_word *word, uint32_t to, const struct paxos_promise *promise);
void paxos_word_accept(struct paxos_word *word, uint32_t to, const struct paxos_accepted *accepted);
/* After START. NULL, or the sentence of PAX-2. */
const char *paxos_word_check(const struct paxos_accessors *look, struct paxos_word *word, const struct facts *facts,
                             const struct explore_view *view, enum start_kind kind);

#endif
