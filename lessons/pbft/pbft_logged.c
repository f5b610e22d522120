/* PBFT: the order that a restart finds in the log behind its checkpoint, which `lockstep recover` executes.
 *
 * The log of a member that was far behind may hold more requests of one origin than there is room for (pbft_known.c).
 * The oldest are then displaced while the log is read, and those are needed first. So each number notes where its
 * request is. A member that had no vote stores the number only when it executes the request, which may be much later in
 * the log. For that case the first requests that are displaced are noted too. */
#include "lessons/pbft/pbft_internal.h"

static uint64_t capacity(const struct pbft *self)
{
    return PBFT_LOGGED_WINDOWS * self->window;
}

void pbft_logged_vote(struct pbft *self, uint64_t number, const struct pbft_say *say)
{
    struct pbft_logged *logged = &self->logged;
    if (number <= logged->before || number - logged->before > capacity(self))
        return;
    while (logged->count < number - logged->before)
        logged->numbers[logged->count++] = (struct pbft_logged_number){0};
    struct pbft_logged_number *noted = &logged->numbers[number - logged->before - 1];
    if (say->view < noted->say.view)
        return;
    if (noted->position == 0 || !pbft_value_equal(&noted->say.value, &say->value)) {
        const struct pbft_known *known = pbft_known_find(self, say->value.digest);
        noted->position = known != NULL ? known->position : 0;
    }
    noted->say = *say;
}

/* A checkpoint that was written or adopted since the start may have cut the record off. */
bool pbft_logged_has_learned(const struct pbft *self, uint64_t number)
{
    const struct pbft_logged *logged = &self->logged;
    bool is_uncut = self->pending_number == 0 && self->adopt_mark.number == logged->before;
    return is_uncut && number > logged->before && number - logged->before <= logged->count &&
           logged->numbers[number - logged->before - 1].say.view == PBFT_VIEW_LEARNED;
}

void pbft_logged_displace(struct pbft *self, const struct pbft_known *known)
{
    struct pbft_logged *logged = &self->logged;
    if (self->started || logged->displaced_count == capacity(self))
        return;
    struct pbft_displaced *displaced = &logged->displaced[logged->displaced_count++];
    memcpy(displaced->digest, known->digest, sizeof displaced->digest);
    displaced->position = known->position;
}

/* Returns 0 if the request was not found in the log. */
static uint64_t position_of(const struct pbft *self, const struct pbft_logged_number *noted)
{
    const struct pbft_logged *logged = &self->logged;
    const struct pbft_known *known = pbft_known_find(self, noted->say.value.digest);
    uint64_t position = known != NULL ? known->position : noted->position;
    for (uint64_t i = 0; position == 0 && i < logged->displaced_count; i++)
        if (memcmp(logged->displaced[i].digest, noted->say.value.digest, PBFT_DIGEST_SIZE) == 0)
            position = logged->displaced[i].position;
    return position;
}

bool pbft_undelivered(const void *member, uint64_t *cursor, struct effect_deliver *next)
{
    const struct pbft *self = member;
    int64_t time_ns = *cursor == 0 ? self->time_ns : next->time_ns;
    if (*cursor >= self->logged.count || self->logged.numbers[*cursor].say.view == 0)
        return false;
    const struct pbft_logged_number *noted = &self->logged.numbers[(*cursor)++];
    bool null = pbft_value_null(&noted->say.value);
    next->record = null ? 0 : position_of(self, noted);
    next->tag = noted->say.view;
    next->time_ns = noted->say.value.time > time_ns ? noted->say.value.time : time_ns;
    return null || next->record != 0;
}
