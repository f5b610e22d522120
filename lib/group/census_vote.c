/* The voters of a census choose the next one, by one instance of Paxos (census.h).
 *
 * The heavy group's stream cannot do it, since it forgets what a majority that restarts had agreed on. The proposer is
 * the lowest voter in the view. Wishes are said again at every tick, so it keeps none. */
#include "lib/group/census.h"

/* ---- changes ---- */

int census_clash(const struct census_list *list, uint32_t place, const struct station_address *address)
{
    for (uint32_t rest = list->listed; rest != 0; rest &= rest - 1)
        if (set_first(rest) == place || memcmp(&list->entries[set_first(rest)].address, address, sizeof *address) == 0)
            return (int)set_first(rest);
    return -1;
}

bool census_change_fits(const struct census_list *list, const struct census_change *change)
{
    uint32_t one = set_of(change->place);
    switch (change->step) {
    case CENSUS_ADMIT:
        return !census_is_founder(change->entry.identity) &&
               census_clash(list, change->place, &change->entry.address) < 0;
    case CENSUS_PROMOTE:
        return (list->listed & ~list->voters & one) != 0;
    case CENSUS_REMOVE:
        return (list->listed & one) != 0 && list->voters != one;
    case CENSUS_STAY:
        break;
    }
    return false;
}

static struct census_list changed(struct census_list list, const struct census_change *change)
{
    uint32_t one = set_of(change->place);
    list.version++;
    if (change->step == CENSUS_ADMIT) {
        list.listed |= one;
        list.entries[change->place] = change->entry;
    } else if (change->step == CENSUS_PROMOTE) {
        list.voters |= one;
    } else {
        list.retired[change->place] = census_founder_at(&list, change->place);
        list.listed &= ~one;
        list.voters &= ~one;
    }
    return list;
}

bool census_is_settled(const struct lockstep_station *station)
{
    return census_takes_part(station) && station->electorate.version == station->census->list.version &&
           station->majority && station->epoch == 0;
}

bool census_change_is_wise(const struct lockstep_station *station, const struct census_change *change)
{
    const struct census_list *list = &station->census->list;
    return census_is_settled(station) && census_change_fits(list, change) &&
           (change->step != CENSUS_PROMOTE || (station->present & set_of(change->place)) != 0) &&
           set_is_majority(station->present, changed(*list, change).voters);
}

/* ---- an acceptor ---- */

void census_on_ballot(struct lockstep_station *station, enum census_kind kind, const struct census_vote *asked)
{
    struct census *self = station->census;
    struct census_vote *vote = &self->vote;
    bool accepts = kind == CENSUS_ACCEPT;
    if (!census_is_settled(station) || asked->promised < vote->promised ||
        asked->promised == (accepts ? vote->accepted : vote->promised) ||
        (accepts && !census_change_fits(&self->list, &asked->change)))
        return;
    vote->promised = asked->promised;
    if (accepts) {
        vote->accepted = asked->promised;
        vote->change = asked->change;
    }
    census_store(station);
}

/* ---- the proposer ---- */

static bool proposes(const struct lockstep_station *station)
{
    return census_is_settled(station) && !station->cut_off &&
           set_of(set_first(station->present & station->census->list.voters)) == station->self;
}

static void count_vote(struct lockstep_station *station, uint32_t place, const struct census_vote *vote)
{
    struct census *self = station->census;
    struct census_proposal *proposal = &self->proposal;
    if (vote->promised > proposal->ballot) {
        self->outbid_by = vote->promised;
        *proposal = (struct census_proposal){0};
        return;
    }
    if ((proposal->accepting ? vote->accepted : vote->promised) != proposal->ballot)
        return;
    proposal->agreed |= set_of(place);
    if (!proposal->accepting && vote->accepted > proposal->best && !station_breaks(station, STATION_ACCEPTED_IGNORED)) {
        proposal->best = vote->accepted;
        proposal->change = vote->change;
    }
}

/* The own vote is on disk first, so that no later life uses the ballot again. */
static void ask(struct lockstep_station *station)
{
    struct census *self = station->census;
    const struct census_proposal *proposal = &self->proposal;
    enum census_kind kind = proposal->accepting ? CENSUS_ACCEPT : CENSUS_PREPARE;
    const struct census_vote asked = {.promised = proposal->ballot, .change = proposal->change};
    census_on_ballot(station, kind, &asked);
    count_vote(station, set_first(station->self), &self->vote);
    if ((proposal->agreed & station->self) != 0)
        census_send(station, self->list.voters & ~proposal->agreed, kind, &asked);
}

static void advance(struct lockstep_station *station)
{
    struct census *self = station->census;
    struct census_proposal *proposal = &self->proposal;
    if (!proposal->accepting && set_is_majority(proposal->agreed, self->list.voters)) {
        proposal->accepting = true;
        proposal->agreed = 0;
        ask(station);
    }
    if (proposal->accepting && set_is_majority(proposal->agreed, self->list.voters) && station->failure == NULL) {
        const struct census_list next = changed(self->list, &proposal->change);
        census_adopt(station, &next);
    }
}

void census_consider(struct lockstep_station *station, const struct census_change *change)
{
    struct census *self = station->census;
    if (self->proposal.ballot != 0 || !proposes(station) || !census_change_is_wise(station, change))
        return;
    uint64_t highest = self->outbid_by > self->vote.promised ? self->outbid_by : self->vote.promised;
    uint64_t ballot = (highest / LOCKSTEP_STATIONS_MAX + 1) * LOCKSTEP_STATIONS_MAX + set_first(station->self);
    self->proposal = (struct census_proposal){.ballot = ballot, .change = *change};
    ask(station);
    advance(station);
}

void census_on_vote(struct lockstep_station *station, uint32_t place, const struct census_vote *vote)
{
    if (station->census->proposal.ballot == 0 ||
        (vote->accepted != 0 && !census_change_fits(&station->census->list, &vote->change)))
        return;
    count_vote(station, place, vote);
    advance(station);
}

void census_repeat_proposal(struct lockstep_station *station)
{
    if (!proposes(station))
        station->census->proposal = (struct census_proposal){0};
    if (station->census->proposal.ballot == 0)
        return;
    ask(station);
    advance(station);
}
