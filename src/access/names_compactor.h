/* Keeps the history of the name service short for clients that never compact it.
 *
 * Every answer of the service tells its revision and its compacted revision. So each node that serves requests knows
 * when the history is too long, without a copy of the group and without a timer. If several nodes then ask for a
 * compaction, the later ones change little or nothing. */
#ifndef LOCKSTEP_ACCESS_NAMES_COMPACTOR_H
#define LOCKSTEP_ACCESS_NAMES_COMPACTOR_H

#include "access/access.h"
#include "service/names/names_answer.h"

struct names_compactor {
    int64_t kept; /* revisions; 0: all */
    int64_t due;  /* the revision to compact at; 0: none */
    bool asking;
    int64_t again_ns;
};

/* For each answer of the service. The history may grow by a tenth, so that compactions are rare. */
static inline void names_compactor_note(struct names_compactor *history, const struct names_answer *answer)
{
    bool too_long = history->kept > 0 && answer->revision - answer->compacted > history->kept + history->kept / 10;
    history->due = too_long ? answer->revision - history->kept : 0;
}

/* Does any node of the cluster serve etcd clients? With `of_other_member`, this node and the replicas do not count. */
bool names_compactor_knows_etcd_port(struct node *node, bool of_other_member);
/* In each turn of the front. It may hand something in. A read replica or a learner leaves compaction to the members if
 * one of them serves etcd clients. */
void names_compactor_turn(struct names_compactor *history, struct access *access, uint32_t group);

#endif
