/* Checkpoints that are kept open for other members (node_loan.h). */
#include "node/kernel/node_loan.h"

#include "base/time.h"
#include "node/kernel/node_internal.h"

enum { SPARES_MAX = 8, SPARES_S = 3 };

bool member_may_lend(const struct member *member)
{
    enum { OWN_CHECKPOINTS = 3 };
    const struct node *node = member->node;
    uint64_t files = (member->spec->member_count + OWN_CHECKPOINTS) * member->checkpoint_head.size;
    return !node->leaves_room || node->disk->room(node->disk) >= files + 4 * node->options->log_bytes;
}

static int open_loan(struct member *member, uint64_t index, struct loan **out)
{
    struct node *node = member->node;
    struct loan *loan = heap_alloc_zero(node->heap, sizeof *loan);
    if (loan == NULL)
        return ERROR_NO_MEMORY;
    int error = checkpoint_open(&loan->reader, node->heap, node->disk, member->spec->group, index, &loan->head);
    if (error < 0) {
        heap_free(node->heap, loan);
        return error;
    }
    loan->next = member->lending.loans;
    *out = member->lending.loans = loan;
    return OK;
}

void member_loan_end(struct member *member, struct loan *loan)
{
    struct loan **link = &member->lending.loans;
    while (*link != loan)
        link = &(*link)->next;
    *link = loan->next;
    checkpoint_reader_free(loan->reader);
    heap_free(member->node->heap, loan);
}

int member_lend(struct member *member, uint32_t borrower, uint64_t index, struct loan **out)
{
    struct loan *own = NULL, *spare = NULL;
    for (struct loan *at = member->lending.loans, *next; at != NULL; at = next) {
        next = at->next;
        if (at->borrower == borrower && at->head.index != index)
            member_loan_end(member, at);
        else if (at->borrower == borrower)
            own = at;
        else if (at->borrower == 0 && at->head.index == index)
            spare = at;
    }
    int error = own != NULL ? OK : open_loan(member, index, &own);
    if (error == ERROR_NOT_FOUND && index < member->checkpoint_index) {
        member->lending.spares_until_ns = member->node->now_ns + SPARES_S * NS_PER_S;
        own = spare;
    }
    if (own == NULL)
        return error;
    own->borrower = borrower;
    own->until_ns = member->node->now_ns + UNSERVED_S * NS_PER_S;
    *out = own;
    return OK;
}

/* Only small checkpoints can follow each other within a round trip. */
static bool wants_spare(const struct member *member)
{
    struct node *node = member->node;
    uint64_t size = member->checkpoint_head.size;
    return node->now_ns < member->lending.spares_until_ns && size <= KEPT_OPEN_BYTES_MAX && member_may_lend(member) &&
           !directory_is_crowded(&node->directory) &&
           node->disk->room(node->disk) >= SPARES_MAX * size + 2 * node->options->log_bytes;
}

void member_loans_saved(struct member *member)
{
    uint32_t spares = 0;
    for (struct loan *at = member->lending.loans, *next; at != NULL; at = next) {
        next = at->next;
        bool is_rewritten = at->head.index == member->checkpoint_index;
        if (is_rewritten || (at->borrower == 0 && ++spares >= SPARES_MAX))
            member_loan_end(member, at);
    }
    struct loan *spare;
    if (wants_spare(member) && open_loan(member, member->checkpoint_index, &spare) == OK)
        spare->until_ns = member->node->now_ns + SPARES_S * NS_PER_S;
}

void member_loans_expire(struct member *member, int64_t at_ns)
{
    for (struct loan *at = member->lending.loans, *next; at != NULL; at = next) {
        next = at->next;
        if (at->until_ns <= at_ns || !member_may_lend(member))
            member_loan_end(member, at);
    }
}
