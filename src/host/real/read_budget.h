/* How much the loop reads from its clients between two turns.
 *
 * Hundreds of connections can each have a megabyte ready. A leader that took all of it at once would send no heartbeat
 * for longer than an election timeout. So the connections that send much share a budget for each pass of the loop, in
 * rounds: none is read a second time until all have been read once. The rest stays in their sockets, and the next poll
 * reports it again. A connection that has little ready is read in every pass.
 *
 * Replies that the front builds at once count too, since a short read at a weak consistency level can have a large one.
 * When those have spent the budget, everybody waits for the next pass. */
#ifndef LOCKSTEP_HOST_REAL_READ_BUDGET_H
#define LOCKSTEP_HOST_REAL_READ_BUDGET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    READ_BUDGET_PASS_BYTES = 2 << 20,
    READ_BUDGET_LITTLE_BYTES = 4096, /* of one connection in one pass */
};

struct read_budget {
    uint64_t round;
    size_t bytes;    /* read and replied in this pass */
    size_t replied;  /* the replies among them */
    bool is_partway; /* a connection has not been read in this round, since the budget was spent */
};

struct read_share {
    uint64_t round; /* in which much was last read from the connection, or in which it was accepted */
    size_t bytes;   /* of the last pass that read it */
    bool got_much;  /* in reply to its last read */
};

static inline bool read_budget_is_left(const struct read_budget *budget)
{
    return budget->bytes < READ_BUDGET_PASS_BYTES;
}

/* May much be read from the connection in this pass? */
static inline bool read_budget_allows(const struct read_budget *budget, const struct read_share *share)
{
    return share->round != budget->round && read_budget_is_left(budget);
}

/* May a connection that is denied much still be read if it has only a little ready? */
static inline bool read_budget_allows_little(const struct read_budget *budget, const struct read_share *share)
{
    return !share->got_much && budget->replied < READ_BUDGET_PASS_BYTES;
}

static inline void read_budget_skip(struct read_budget *budget, const struct read_share *share)
{
    budget->is_partway |= share->round != budget->round;
}

static inline void read_budget_count(struct read_budget *budget, struct read_share *share, size_t bytes)
{
    share->bytes += bytes;
    if (share->bytes <= READ_BUDGET_LITTLE_BYTES)
        return;
    share->round = budget->round;
    budget->bytes += bytes;
}

static inline void read_budget_count_replies(struct read_budget *budget, struct read_share *share, size_t bytes)
{
    share->got_much = bytes > READ_BUDGET_LITTLE_BYTES;
    if (!share->got_much)
        return;
    read_budget_count(budget, share, bytes);
    budget->replied += bytes;
}

static inline void read_budget_end_pass(struct read_budget *budget)
{
    *budget = (struct read_budget){.round = budget->round + !budget->is_partway};
}

#endif
