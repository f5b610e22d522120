/* What the ranks of a job do together, built on the one exchange of struct lockstep_ranks.
 *
 * A rank that fails at something does not return at once, because the others would wait for it for ever. It notes its
 * *trouble*, goes on with the exchanges, and all ranks learn of it at the next rank_link_agree. */
#ifndef LOCKSTEP_HOST_REAL_CHECKPOINTS_RANK_LINK_H
#define LOCKSTEP_HOST_REAL_CHECKPOINTS_RANK_LINK_H

#include <stdbool.h>

#include "lockstep_checkpoint.h"

struct rank_trouble {
    int error; /* 0, or the first one */
    char why[LOCKSTEP_WHY_SIZE];
};

/* Notes an error, unless there is one already. Returns false. */
bool rank_fail(struct rank_trouble *trouble, int error, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Replaces the text of the error. The arguments may include the old text. */
void rank_reword(struct rank_trouble *trouble, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Zeroed memory, or NULL and trouble. */
void *rank_allocate(struct rank_trouble *trouble, size_t count, size_t size);

/* One lane, for one thread at a time. */
struct rank_link {
    struct lockstep_ranks ranks;
    int lane;
    bool broken; /* an exchange has failed; later ones do nothing, and rank_link_agree fails */
};

/* Some ranks, in ascending order, among which this one has the index `place`. */
struct rank_circle {
    const uint32_t *ranks;
    uint32_t count, place;
};

enum rank_fold { RANK_MAX, RANK_OR };

void rank_link_exchange(struct rank_link *link, uint32_t to, const void *out, size_t out_size, uint32_t from, void *in,
                        size_t in_size);

/* Replaces each value by the maximum or the union of that value over the circle, or over all ranks if it is NULL. */
void rank_link_fold(struct rank_link *link, const struct rank_circle *circle, enum rank_fold fold, uint64_t *values,
                    size_t count);

/* The maximum over all ranks. */
uint64_t rank_link_max(struct rank_link *link, uint64_t value);

/* True if no rank has trouble. Otherwise every rank gets that of the lowest one that has. */
bool rank_link_agree(struct rank_link *link, struct rank_trouble *trouble);

#endif
