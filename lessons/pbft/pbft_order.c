/* PBFT: what the primary orders next, and for what a backup loses patience (Castro99, sections 4.2 and 4.4). */
#include "lessons/pbft/pbft_internal.h"

/* Others have it, or can get it: pbft_relay.c has the argument. What is its own they get from this member. */
static bool reachable(const struct pbft *self, const struct pbft_known *known)
{
    return known->shared || known->waited == 0 || known->arrival > self->arrivals_before ||
           known->origin == self->self_node;
}

static bool orderable(const struct pbft *self, const struct pbft_known *known)
{
    return !known->parked && known->proposed != self->view && !pbft_known_done(self, known) &&
           reachable(self, known);
}

/* The next to be ordered: the oldest, but of its origin's the one with the lowest number, as sessions want it. */
static struct pbft_known *next_request(struct pbft *self)
{
    struct pbft_known *best;
    for (best = pbft_known_open(self); best != NULL && !orderable(self, best);)
        best = pbft_known_next(self, best);
    if (best == NULL || best->barrier)
        return best;
    struct pbft_known *lowest = best;
    for (struct pbft_known *known = pbft_known_next(self, best); known != NULL; known = pbft_known_next(self, known))
        if (known->origin == best->origin && orderable(self, known) && !known->barrier &&
            known->incarnation == lowest->incarnation && known->first_number < lowest->first_number)
            lowest = known;
    return lowest;
}

/* A request gets its time with its number, and services know an outage only by a gap in those times. So a primary that
 * hears no quorum keeps one number open and adds no more. That one makes backups answer that were merely quiet. */
static bool awaits_quorum(const struct pbft *self)
{
    return self->next > self->executed + 1 && !pbft_hears_quorum(self);
}

void pbft_propose(struct pbft *self, const struct event *event, struct effects *out)
{
    if (!pbft_leads(self) || pbft_disk_full(self))
        return;
    for (uint32_t i = 0; i < PBFT_PROPOSALS_MAX; i++) {
        struct pbft_value value = {0};
        if (self->next > self->stable.number + self->window)
            return;
        struct pbft_known *known = NULL;
        if (self->next > self->nulls_to) {
            if (awaits_quorum(self))
                return;
            known = next_request(self);
            if (!pbft_is_kept(self, known))
                return; /* the primary must be able to accept its own offer, or no record would say that it made it */
            value.time = event->wall_ns > self->time_ns ? event->wall_ns : self->time_ns;
            memcpy(value.digest, known->digest, sizeof value.digest);
        }
        if (!pbft_may_accept(self, self->next, &value)) {
            /* The others may refute nothing here until they get an offer. A value that Q has needs no room. */
            value = pbft_slot_known(self, self->next)->accepts[PBFT_ACCEPTS_MAX - 1].value;
            known = pbft_value_null(&value) ? NULL : pbft_known_find(self, value.digest);
            if (!pbft_value_null(&value) && !pbft_is_kept(self, known))
                return;
        }
        if (known != NULL)
            known->proposed = self->view;
        const struct pbft_vote vote = pbft_vote_of(self->view, self->next, &value);
        pbft_offer(self, self->next++, &value, false, out);
        /* Restarted in this view, the primary must know what it said: the message waits for the record of its own. */
        pbft_to_others(self, PBFT_PRE_PREPARE, &vote, out)->after = pbft_after(self, self->last_position);
    }
    effect_again(out);
}

/* ---- patience ---- */

static uint64_t executed_at(const struct pbft *self, uint32_t place)
{
    return place == self->self_place ? self->executed : self->peers[place].executed;
}

uint64_t pbft_reached_by(const struct pbft *self, uint32_t members, uint64_t (*value)(const struct pbft *, uint32_t))
{
    uint64_t most = 0;
    for (uint32_t i = 0; i < self->member_count; i++) {
        uint32_t reached = 0;
        for (uint32_t j = 0; j < self->member_count; j++)
            reached += value(self, j) >= value(self, i);
        if (reached >= members && value(self, i) > most)
            most = value(self, i);
    }
    return most;
}

uint64_t pbft_executed_by(const struct pbft *self, uint32_t members)
{
    return pbft_reached_by(self, members, executed_at);
}

uint64_t pbft_behind(const struct pbft *self)
{
    uint64_t reached = pbft_executed_by(self, self->k + 1);
    return reached > self->executed ? reached - self->executed : 0;
}

void pbft_wait(struct pbft *self, int64_t duration_ns, struct effects *out)
{
    self->executed_awaited = self->executed;
    self->patiences = 0;
    self->late_awaited_ns = self->late_ns - self->overload_ns;
    self->deadline_ns = self->now_ns + duration_ns;
    effect_arm(out, PBFT_SLOT, PBFT_TIMER_VIEW, 0, self->deadline_ns);
}

/* The first number that was offered in this view and is not executed; 0: there is none. It may name a request that
 * nobody can show, and then all wait for it. */
static uint64_t offered(const struct pbft *self)
{
    uint64_t done = self->executed > self->stable.number ? self->executed : self->stable.number;
    for (uint64_t n = done + 1; n <= self->top; n++) {
        const struct pbft_slot *slot = pbft_slot_known(self, n);
        if (slot != NULL && slot->offer.view == self->view)
            return n;
    }
    return 0;
}

static uint64_t awaits(struct pbft *self)
{
    if (pbft_leads(self) || self->forgot)
        return 0;
    const struct pbft_known *oldest = pbft_known_open(self);
    while (oldest != NULL && (oldest->parked || !oldest->pressing || pbft_known_done(self, oldest)))
        oldest = pbft_known_next(self, oldest);
    uint64_t number = oldest == NULL ? offered(self) : 0;
    return oldest != NULL ? oldest->arrival : number == 0 ? 0 : PBFT_AWAITS_NUMBER | number;
}

void pbft_await(struct pbft *self, struct effects *out)
{
    if (!self->active)
        return;
    uint64_t awaited = awaits(self);
    if (awaited == self->awaited)
        return;
    self->awaited = awaited;
    self->alone = false;
    if (awaited == 0) {
        self->deadline_ns = INT64_MAX;
        effect_disarm(out, PBFT_SLOT, PBFT_TIMER_VIEW, 0);
        return;
    }
    pbft_wait(self, pbft_patience_ns(self), out);
}
