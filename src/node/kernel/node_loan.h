/* Loans: checkpoints that are kept open for the other members of a group, since an open file outlives its removal.
 *
 * Each member has at most one, so it can neither take another's away nor occupy more of the disk than one checkpoint.
 * After a member has asked for a checkpoint too late, a few small ones are also kept for nobody in particular. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_LOAN_H
#define LOCKSTEP_NODE_KERNEL_NODE_LOAN_H

#include "node/kernel/node_state.h"

enum { KEPT_OPEN_BYTES_MAX = 16 << 20 }; /* of a checkpoint that nobody is fetching */
enum { UNSERVED_S = 30 };                /* then a transfer counts as abandoned */

struct loan {
    struct loan *next;
    struct checkpoint_reader *reader;
    struct checkpoint_head head;
    uint32_t borrower; /* a node; 0: nobody has asked for it yet */
    int64_t until_ns;
};

/* False: the disk is too tight for loans. */
bool member_may_lend(const struct member *member);
/* Begins or renews the loan of that checkpoint, and ends the borrower's former one. 0, or as checkpoint_open. */
int member_lend(struct member *member, uint32_t borrower, uint64_t index, struct loan **out);
void member_loan_end(struct member *member, struct loan *loan);
/* The member has written a checkpoint. */
void member_loans_saved(struct member *member);
/* Ends those that have run out by then; all of them for INT64_MAX, or if the disk is tight. */
void member_loans_expire(struct member *member, int64_t at_ns);

#endif
