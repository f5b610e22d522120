/* What the ranks of a job do together (rank_link.h).
 *
 * A fold is a dissemination: in round i each rank sends what it knows 2^i places ahead. After log2(n) rounds, rounded
 * up, each has heard of all. It may have heard of some twice, which changes neither a maximum nor a union. */
#include "lib/checkpoints/rank_link.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { VALUES_AT_ONCE = 4096 };

bool rank_fail(struct rank_trouble *trouble, int error, const char *format, ...)
{
    if (trouble->error != 0)
        return false;
    va_list arguments;
    va_start(arguments, format);
    trouble->error = error;
    vsnprintf(trouble->why, sizeof trouble->why, format, arguments);
    va_end(arguments);
    return false;
}

void rank_reword(struct rank_trouble *trouble, const char *format, ...)
{
    char sentence[sizeof trouble->why];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(sentence, sizeof sentence, format, arguments);
    va_end(arguments);
    snprintf(trouble->why, sizeof trouble->why, "%s", sentence);
}

void *rank_allocate(struct rank_trouble *trouble, size_t count, size_t size)
{
    void *memory = calloc(count > 0 ? count : 1, size);
    if (memory == NULL)
        rank_fail(trouble, LOCKSTEP_ERROR_MEMORY, "there is no memory for the bookkeeping of a checkpoint");
    return memory;
}

void rank_link_exchange(struct rank_link *link, uint32_t to, const void *out, size_t out_size, uint32_t from, void *in,
                        size_t in_size)
{
    if (!link->broken && out_size + in_size > 0)
        link->broken = link->ranks.exchange(link->ranks.context, link->lane, to, out, out_size, from, in, in_size) != 0;
}

static void fold_some(struct rank_link *link, const struct rank_circle *circle, enum rank_fold fold, uint64_t *values,
                      size_t count)
{
    uint64_t heard[VALUES_AT_ONCE];
    uint64_t size = circle != NULL ? circle->count : link->ranks.count;
    uint64_t place = circle != NULL ? circle->place : link->ranks.rank;
    for (uint64_t ahead = 1; ahead < size; ahead *= 2) {
        uint32_t to = (uint32_t)((place + ahead) % size), from = (uint32_t)((place + size - ahead) % size);
        rank_link_exchange(link, circle != NULL ? circle->ranks[to] : to, values, count * sizeof *values,
                           circle != NULL ? circle->ranks[from] : from, heard, count * sizeof *values);
        for (size_t i = 0; i < count && !link->broken; i++)
            values[i] = fold == RANK_OR ? values[i] | heard[i] : heard[i] > values[i] ? heard[i] : values[i];
    }
}

void rank_link_fold(struct rank_link *link, const struct rank_circle *circle, enum rank_fold fold, uint64_t *values,
                    size_t count)
{
    for (size_t done = 0; done < count; done += VALUES_AT_ONCE)
        fold_some(link, circle, fold, values + done, count - done < VALUES_AT_ONCE ? count - done : VALUES_AT_ONCE);
}

uint64_t rank_link_max(struct rank_link *link, uint64_t value)
{
    rank_link_fold(link, NULL, RANK_MAX, &value, 1);
    return value;
}

bool rank_link_agree(struct rank_link *link, struct rank_trouble *trouble)
{
    uint64_t mine = link->ranks.count - link->ranks.rank;
    uint64_t speaker = rank_link_max(link, trouble->error != 0 ? mine : 0);
    if (speaker != 0 && link->ranks.count > 1) {
        uint64_t words[1 + sizeof trouble->why / sizeof(uint64_t)] = {0};
        if (speaker == mine) {
            words[0] = (uint64_t)-trouble->error;
            snprintf((char *)&words[1], sizeof trouble->why, "rank %u: %.1000s", link->ranks.rank, trouble->why);
        }
        rank_link_fold(link, NULL, RANK_OR, words, sizeof words / sizeof *words);
        trouble->error = -(int)words[0];
        memcpy(trouble->why, &words[1], sizeof trouble->why);
    }
    if (link->broken) {
        trouble->error = 0;
        rank_fail(trouble, LOCKSTEP_ERROR_CLOSED, "the ranks cannot reach each other; start the job again");
    }
    return trouble->error == 0;
}
