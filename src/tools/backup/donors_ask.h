/* Sends questions to donors, and collects their answers. Private to donors.c, which decides what to believe. */
#ifndef LOCKSTEP_CLI_BACKUP_DONORS_ASK_H
#define LOCKSTEP_CLI_BACKUP_DONORS_ASK_H

#include "tools/backup/donors.h"

enum { NUMBERS_MAX = 4 };
enum { PIPELINE_MAX = 64 }; /* questions that are sent before an answer is read */

/* Answers to one question, by donor. */
struct tally {
    struct donor_set from;
    struct resp_value answers[DONORS_MAX];
};

/* A command with numbers as its arguments. */
struct question {
    struct donor_set asked;
    const char *command;
    int count;
    uint64_t numbers[NUMBERS_MAX];
    struct tally *tally; /* NULL: the answers are dropped */
};

/* ---- sets of donors ---- */

static const struct donor_set nobody;

static inline bool has(struct donor_set set, uint32_t place)
{
    return (set.words[place / 64] >> place % 64 & 1) != 0;
}

static inline struct donor_set with(struct donor_set set, uint32_t place)
{
    set.words[place / 64] |= UINT64_C(1) << place % 64;
    return set;
}

static inline struct donor_set without(struct donor_set set, uint32_t place)
{
    set.words[place / 64] &= ~(UINT64_C(1) << place % 64);
    return set;
}

/* The first place in the set from `from` on, or DONORS_MAX. */
static inline uint32_t next_of(struct donor_set set, uint32_t from)
{
    while (from < DONORS_MAX && !has(set, from))
        from++;
    return from;
}

#define EACH(i, set)                                                                                                   \
    uint32_t i = next_of(set, 0);                                                                                      \
    i < DONORS_MAX;                                                                                                    \
    i = next_of(set, i + 1)

static inline uint32_t count_of(struct donor_set set)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < DONORS_MAX / 64; i++)
        count += (uint32_t)__builtin_popcountll(set.words[i]);
    return count;
}

/* ---- asking ---- */

void donors_add(struct donors *donors, const char *address, size_t size);
enum cluster_outcome donors_connect(struct donors *donors, struct donor *donor);
/* 0, and the answer is in the tally; ERROR_IO; ERROR_TIMEOUT; ERROR_NOT_FOUND; ERROR_BUSY; ERROR_INVALID: refused for
 * good. */
int donors_ask(struct donors *donors, uint32_t place, struct tally *tally, const char *command, int count,
               const uint64_t *numbers);
/* Takes one round trip for up to PIPELINE_MAX questions. Returns the number of answers that refuse for good. */
uint32_t donors_ask_together(struct donors *donors, const struct question *questions, uint32_t count);

#endif
