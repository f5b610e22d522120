/* Stations tell each other their censuses, take over later ones, and say what they wish (census.h). */
#include "lib/group/census.h"

#include "base/hash.h"

/* ---- the program ---- */

static void describe(const struct lockstep_station *station, struct lockstep_station_set *out)
{
    const struct census *self = station->census;
    uint32_t listed = station_listed(station), voters = self != NULL ? self->list.voters : listed;
    *out = (struct lockstep_station_set){.version = self != NULL ? self->list.version : 1};
    out->station_count = station_ids(station, voters, out->stations);
    out->joining_count = station_ids(station, listed & ~voters, out->joining);
    out->removed = self != NULL && self->stops;
}

static void call_changed(struct task *task)
{
    struct lockstep_station *station = task->station;
    const struct lockstep_station_set *set = task_data(task);
    if (station->census->changed != NULL) {
        station->callbacks++;
        station->census->changed(station->census->changed_context, set);
    }
    if (set->removed)
        station_fail(station, "it was removed from the set; to come back, it needs an empty options.data and "
                              "options.joins");
}

static void tell_program(struct lockstep_station *station)
{
    static const struct task_kind changed_task = {.end = call_changed};
    struct task *task = task_make(station, NULL, &changed_task, sizeof(struct lockstep_station_set));
    if (task == NULL)
        return;
    describe(station, task_data(task));
    station_defer(task);
}

void lockstep_station_list(struct lockstep_station *station, struct lockstep_station_set *out)
{
    station_enter(station);
    describe(station, out);
    station_exit(station);
}

static int ask_to_remove(struct lockstep_station *station, uint32_t id)
{
    struct census *self = station->census;
    if (station->failure != NULL)
        return LOCKSTEP_ERROR_CLOSED;
    if (self == NULL)
        return LOCKSTEP_ERROR_INVALID;
    if (!census_has_self(station))
        return LOCKSTEP_ERROR_BUSY;
    if (id == 0 || id > LOCKSTEP_STATIONS_MAX || (self->list.listed & set_of(id - 1)) == 0)
        return LOCKSTEP_ERROR_NOT_FOUND;
    if (self->list.listed == set_of(id - 1))
        return LOCKSTEP_ERROR_INVALID;
    self->unwanted |= set_of(id - 1);
    self->leaves |= id == station->spec.self;
    self->due = true;
    station_wake(station);
    return LOCKSTEP_OK;
}

int lockstep_station_remove(struct lockstep_station *station, uint32_t id)
{
    station_enter(station);
    int error = ask_to_remove(station, id);
    station_exit(station);
    return error;
}

/* ---- the host ---- */

static uint32_t unknown_founders(const struct census_list *list)
{
    uint32_t unknown = 0;
    for (uint32_t rest = list->listed; rest != 0; rest &= rest - 1)
        unknown |= list->entries[set_first(rest)].identity == 0 ? set_of(set_first(rest)) : 0;
    return unknown;
}

bool station_is_about_set(struct span datagram)
{
    struct header header = {0};
    if (datagram.size >= HEADER_SIZE)
        header_decode(datagram.data, &header);
    return header.slot == CENSUS_SLOT;
}

uint32_t station_in_the_way(const struct lockstep_station *station)
{
    const struct census *self = station->census;
    if (self == NULL || self->admitted)
        return 0;
    return (uint32_t)(census_clash(&self->list, set_first(station->self), &self->own.address) + 1);
}

uint32_t station_unheard_founders(const struct lockstep_station *station)
{
    const struct census *self = station->census;
    if (self == NULL)
        return 0;
    uint32_t unknown = unknown_founders(&self->list);
    return unknown != 0 ? unknown : self->list.awaited;
}

bool station_has_left(const struct lockstep_station *station)
{
    return station->census != NULL && station->census->leaves && station->census->stops;
}

/* ---- versions ---- */

static uint32_t contacts(const struct census *self)
{
    return self->admitted ? 0 : self->given.listed;
}

static const struct station_address *address_of(const struct census *self, uint32_t place)
{
    if ((self->list.listed & set_of(place)) != 0)
        return &self->list.entries[place].address;
    return (contacts(self) & set_of(place)) != 0 ? &self->given.entries[place].address : NULL;
}

static uint32_t stamp_of(const struct census_list *list)
{
    uint64_t founding = list->origin;
    for (uint32_t place = 0; place < LOCKSTEP_STATIONS_MAX; place++)
        founding = hash_mix(founding, census_founder_at(list, place));
    return (uint32_t)(founding + list->version) | 1u << 31;
}

static void tell_member(struct lockstep_station *station)
{
    struct census *self = station->census;
    const struct census_list *list = &self->list;
    bool takes_part = census_takes_part(station);
    struct synchrony_electorate electorate = {list->version, list->listed, takes_part ? list->voters : 0};
    if (station_breaks(station, STATION_VOTERS_KEPT) && electorate.voters != 0)
        electorate.voters = station->electorate.voters != 0 ? station->electorate.voters : list->voters;
    synchrony_set_electorate(station->runner.core, electorate);
    self->stamp = takes_part ? stamp_of(list) : 0;
    buffer_clear(&station->beat);
    self->due = true;
}

/* Tells the host, the member of the heavy group and the program. */
static void enact(struct lockstep_station *station)
{
    const struct census *self = station->census;
    for (uint32_t place = 0; station->door.locate != NULL && place < LOCKSTEP_STATIONS_MAX; place++)
        if (set_of(place) != station->self)
            station->door.locate(station->door.context, place + 1, address_of(self, place));
    tell_member(station);
    if (census_has_self(station) || (!self->admitted && self->list.version != 0))
        tell_program(station);
}

void census_begin(struct lockstep_station *station)
{
    if (!station_breaks(station, STATION_BALLOTS_FORGOTTEN))
        synchrony_skip_ballots(station->runner.core, station->census->ceiling);
    enact(station);
}

void census_adopt(struct lockstep_station *station, const struct census_list *list)
{
    struct census *self = station->census;
    uint32_t gone = 0;
    for (uint32_t rest = self->list.listed; rest != 0; rest &= rest - 1)
        if (!census_lists(list, set_first(rest), self->list.entries[set_first(rest)].identity))
            gone |= set_of(set_first(rest));
    self->list = *list;
    self->vote = (struct census_vote){0};
    self->proposal = (struct census_proposal){0};
    self->outbid_by = self->informed = 0;
    self->admitted |= census_has_self(station);
    self->unwanted &= ~gone;
    if (!census_store(station))
        return;
    census_send(station, gone, CENSUS_NEWS, &self->vote); /* while the host still has their addresses */
    enact(station);
    census_send(station, list->listed, CENSUS_NEWS, &self->vote); /* ahead of all that has the new stamp */
    for (; gone != 0; gone &= gone - 1)
        station_peer_lost(station, set_first(gone) + 1, station->now_ns);
}

/* ---- the directories of founders ---- */

/* The founders that two lists know with different directories. */
static uint32_t disputed(const struct census_list *a, const struct census_list *b)
{
    uint32_t found = 0;
    for (uint32_t place = 0; place < LOCKSTEP_STATIONS_MAX; place++) {
        uint32_t one = census_founder_at(a, place), other = census_founder_at(b, place);
        if (one != 0 && other != 0 && one != other)
            found |= set_of(place);
    }
    return found;
}

/* Takes over what another founder knows, which is in no dispute. Returns whether anything was new. */
static bool go_on_founding(struct lockstep_station *station, const struct census_list *told)
{
    struct census *self = station->census;
    struct census_list *list = &self->list;
    uint32_t unknown = unknown_founders(list), awaited = list->awaited;
    for (uint32_t rest = unknown; rest != 0; rest &= rest - 1)
        list->entries[set_first(rest)].identity = told->entries[set_first(rest)].identity;
    if (unknown_founders(list) == 0)
        list->awaited &= told->awaited & ~station->self;
    if ((unknown_founders(list) == unknown && list->awaited == awaited) || !census_store(station))
        return false;
    self->due = true;
    if (list->awaited == 0)
        tell_member(station);
    return true;
}

/* A founder that is known with another directory stops, and its file says why to its next life. It does not believe a
 * sender whose own directory is in dispute, or whose version is older. A joiner only has a founder's place. */
static void heed_dispute(struct lockstep_station *station, uint32_t sender, const struct census_message *message)
{
    struct census_list *list = &station->census->list;
    const struct census_list *told = &message->list;
    uint32_t parties = station->self | (census_is_founder(message->identity) ? set_of(sender) : 0);
    if (!census_is_founder(station->census->own.identity) || (disputed(list, told) & parties) != station->self ||
        told->version < list->version)
        return;
    list->retired[set_first(station->self)] = census_founder_at(told, set_first(station->self));
    if (census_store(station))
        station_fail(
            station,
            "the set exists already, and knows this founder with another options.data; " CENSUS_EMPTIED_ADVICE);
}

/* ---- messages ---- */

struct sealed {
    uint8_t header[HEADER_SIZE], body[CENSUS_MESSAGE_SIZE_MAX];
    struct span parts[STATION_DATAGRAM_PARTS];
};

static void seal(const struct lockstep_station *station, enum census_kind kind, const struct census_vote *vote,
                 struct sealed *out)
{
    const struct census *self = station->census;
    struct span body = census_encode(&(struct census_message){self->own.identity, self->list, *vote}, out->body);
    station_seal(station, CENSUS_SLOT, (uint16_t)kind, 0, body, span_of(NULL, 0), out->header);
    out->parts[0] = span_of(out->header, sizeof out->header);
    out->parts[1] = body;
    out->parts[2] = span_of(NULL, 0);
}

void census_send(struct lockstep_station *station, uint32_t to, enum census_kind kind, const struct census_vote *vote)
{
    uint32_t ids[LOCKSTEP_STATIONS_MAX], count = station_ids(station, to & ~station->self, ids);
    if (count == 0 || station->failure != NULL)
        return;
    struct sealed sealed;
    seal(station, kind, vote, &sealed);
    station->door.send(station->door.context, ids, count, sealed.parts);
    station->counts.datagrams_sent += count;
}

static void answer(struct lockstep_station *station, const struct header *asked)
{
    if (asked->type == CENSUS_ANSWER || station->failure != NULL)
        return;
    struct sealed sealed;
    seal(station, CENSUS_ANSWER, &station->census->vote, &sealed);
    if (station->door.answer != NULL)
        station->door.answer(station->door.context, sealed.parts);
    else
        station->door.send(station->door.context, &asked->sender, 1, sealed.parts);
    station->counts.datagrams_sent++;
}

uint64_t *census_receive(struct lockstep_station *station, const struct header *header, struct span body)
{
    struct census *self = station->census;
    struct census_message message;
    if (header->type >= CENSUS_KINDS || !census_decode(body, &message))
        return &station->counts.refused_damaged;
    if (station->failure != NULL)
        return NULL;
    uint32_t place = header->sender - 1;
    bool foreign = message.list.version != 0 && self->list.version != 0 && message.list.origin != self->list.origin;
    if (foreign || disputed(&self->list, &message.list) != 0) {
        if (!foreign)
            heed_dispute(station, place, &message);
        answer(station, header); /* so that both logs tell of it */
        return &station->counts.refused_unlike;
    }
    bool learned = false;
    if (message.list.version > self->list.version && message.list.awaited == 0)
        census_adopt(station, &message.list);
    else if (message.list.version == self->list.version && self->list.awaited != 0)
        learned = go_on_founding(station, &message.list);
    bool same = message.list.version == self->list.version, member = census_lists(&self->list, place, message.identity);
    bool voter = same && member && (self->list.voters & set_of(place)) != 0;
    self->informed |= same && member ? set_of(place) : 0;
    if (header->type == CENSUS_NEWS && same)
        census_consider(station, &message.vote.change);
    else if (header->type == CENSUS_ANSWER && voter)
        census_on_vote(station, place, &message.vote);
    else if (voter)
        census_on_ballot(station, (enum census_kind)header->type, &message.vote);
    if (header->type != CENSUS_NEWS || !same || !member || learned || message.list.awaited != self->list.awaited)
        answer(station, header);
    return NULL;
}

/* ---- wishes ---- */

/* A group that waits for somebody with its state does not count, since that one may never join. */
static bool is_leaving_a_group(const struct lockstep_station *station)
{
    for (uint32_t i = 0; i < station->table.count; i++) {
        const struct group *group = station->table.groups[i];
        bool waits = (group->needy & station->self) != 0 && group->holders == 0;
        if (group->own != NULL && group->own->leaving != STAYING && (group->own->leaving != LEAVE_WANTED || !waits))
            return true;
    }
    return false;
}

/* What it has accepted comes first, since it may be chosen already, and should not lie in wait for the next change. */
static struct census_change wish_of(const struct lockstep_station *station)
{
    const struct census *self = station->census;
    if (!self->admitted)
        return (struct census_change){CENSUS_ADMIT, set_first(station->self), self->own};
    if (census_change_is_wise(station, &self->vote.change))
        return self->vote.change;
    for (uint32_t rest = self->unwanted; rest != 0; rest &= rest - 1) {
        struct census_change removal = {.step = CENSUS_REMOVE, .place = set_first(rest)};
        if (census_change_is_wise(station, &removal) &&
            (set_of(removal.place) != station->self || !is_leaving_a_group(station)))
            return removal;
    }
    struct census_change promotion = {.step = CENSUS_PROMOTE, .place = set_first(station->self)};
    return census_change_is_wise(station, &promotion) ? promotion : (struct census_change){.step = CENSUS_STAY};
}

static void tick(struct lockstep_station *station)
{
    struct census *self = station->census;
    const struct census_vote news = {.change = wish_of(station)};
    bool to_all = news.change.step != CENSUS_STAY || !census_is_settled(station) || station->cut_off;
    uint32_t to = (self->list.listed | contacts(self)) & (to_all ? UINT32_MAX : ~station->present);
    census_send(station, to, CENSUS_NEWS, &news);
    census_repeat_proposal(station);
    census_consider(station, &news.change);
}

/* One that is removed may be the only one to know. It stays until enough of the others do to go on without it. */
int64_t census_turn(struct lockstep_station *station)
{
    struct census *self = station->census;
    if (self->admitted && !census_has_self(station) && station->cut_off && !self->stops &&
        set_is_majority(self->informed, self->list.voters)) {
        self->stops = true;
        tell_program(station);
    }
    if (self->due || station->now_ns >= self->tick_ns || station->view != self->seen_view) {
        self->due = false;
        self->tick_ns = station->now_ns + station_heartbeat_ns(station);
        self->seen_view = station->view;
        tick(station);
    }
    return self->tick_ns;
}
