/* Who may still have a group's state when none of its members has it.
 *
 * A member that is paused or cut off leaves the view with its state. If it was the last that had it, the group could go
 * on from the older state of another member, and so forget safe messages that were delivered. Therefore every station,
 * in the group or not, remembers the last members that had the state as the group's *keepers*. A group that has had a
 * safe message is *guarded*: it is not rebuilt while a keeper is absent. It waits until that one is back, or is known
 * to have ended or to be out of the set, which ends its state too.
 *
 * Any two majorities share a station, so in each view there is one that knows. In an epoch all stations say what they
 * know (KEPT), and the word of those counts whose table was complete most recently. A station that was left out cannot
 * tell whether a safe message followed, so it names keepers for all groups.
 *
 * The shared station may have restarted. Then those with a past are a minority, and there may have been a view without
 * them. So their state counts only as a claim while one of its members is absent. A guarded group waits for every
 * absent station, since any may have joined it in that view. A station of release 1.0 does not know this rule, so it is
 * off while one of them is present, and all decide alike. */
#include "lib/group/station_internal.h"

static uint32_t with_state(const struct group *group)
{
    return group->holders != 0 ? group->holders | group->needy : 0;
}

/* ---- views ---- */

static uint32_t place_in(const struct lockstep_station *station, const struct effect_view_member *member)
{
    return (uint32_t)spec_member_place(&station->spec, member->node);
}

void keepers_view(struct lockstep_station *station, const struct effect_view *view, bool merged)
{
    struct keepers *self = &station->keepers;
    if (merged) {
        self->used = !station->partitionable && !station_breaks(station, STATION_KEEPERS_FORGOTTEN);
        self->doubts_gaps = self->used && !station_breaks(station, STATION_MINORITY_TRUSTED);
        self->best_known = 0;
        uint32_t remembering = 0;
        for (uint32_t rest = station->present; rest != 0; rest &= rest - 1) {
            const struct peer *peer = &station->peers[set_first(rest)];
            self->doubts_gaps &= peer->doubts_gaps;
            remembering |= peer->known != 0 ? set_of(set_first(rest)) : 0;
            self->best_known = peer->known > self->best_known ? peer->known : self->best_known;
        }
        self->has_gap = self->doubts_gaps && set_is_majority(~remembering, station->electorate.voters);
        memset(self->incarnations, 0, sizeof self->incarnations);
        for (uint32_t i = 0; i < view->member_count; i++)
            self->incarnations[place_in(station, &view->members[i])] = view->members[i].incarnation;
    }
    if (station->leads)
        self->known = station->view;
    else
        self->ended = 0; /* they may have started again, and this station would not have heard it */
    self->said = 0;
    self->absent = merged ? 0 : self->absent & ~self->ended_heard;
    self->awaited &= self->absent;
    if (self->ended_heard != 0)
        for (uint32_t i = 0; i < station->table.count; i++)
            table_list(&station->table, station->table.groups[i], CHORE_SETTLE);
}

void keepers_note(const struct lockstep_station *station, struct group *group)
{
    if (group->guarded || !station->leads)
        group->keepers |= with_state(group) & ~group->leavers;
}

static uint32_t absent_stations(const struct lockstep_station *station)
{
    return station->electorate.listed & ~station->present;
}

bool keepers_suspect_gap(const struct lockstep_station *station, const struct effect_view *view)
{
    uint32_t remembering = 0;
    for (uint32_t i = 0; i < view->member_count; i++) {
        uint32_t place = place_in(station, &view->members[i]);
        remembering |= view->members[i].incarnation == station->keepers.incarnations[place] ? set_of(place) : 0;
    }
    return station->keepers.doubts_gaps && station->circle != 0 &&
           set_is_majority(~remembering, station->electorate.voters);
}

uint32_t keepers_doubt(const struct lockstep_station *station, struct group *group)
{
    uint32_t suspects = absent_stations(station) & (group->guarded ? UINT32_MAX : with_state(group));
    if (suspects == 0)
        return 0;
    group->keepers |= with_state(group) & ~group->leavers;
    return with_state(group);
}

static void adopt_heard(const struct keepers *self, struct group *group)
{
    const struct word_kept *heard = &group->heard;
    group->guarded = heard->guarded != 0;
    group->keepers = heard->known >= self->best_known ? heard->keepers | (group->guarded ? heard->holders : 0) : 0;
    group->heard = (struct word_kept){0};
}

/* Those that are present and claim no state have left the group, or have started again. */
static uint32_t empty_handed(const struct lockstep_station *station, const struct group *group)
{
    uint32_t set = station->present;
    for (uint32_t rest = group->needy; rest != 0; rest &= rest - 1)
        if (group->claims[set_first(rest)].view != 0)
            set &= ~set_of(set_first(rest));
    return set;
}

void keepers_settle(struct lockstep_station *station, struct group *group, bool merged)
{
    struct keepers *self = &station->keepers;
    if (merged)
        adopt_heard(self, group);
    if (merged && self->has_gap && group->guarded)
        group->keepers |= absent_stations(station);
    if (group->holders != 0)
        group->keepers = 0;
    if (station->epoch != 0)
        return;
    group->keepers &= self->used ? ~(empty_handed(station, group) | self->ended_heard) : 0;
    group->guarded &= (group->members | group->keepers) != 0;
    self->absent |= group->keepers & ~station->present;
}

/* ---- words ---- */

/* A holder's own JOIN says all that matters about a group that is not guarded. */
void keepers_announce(struct lockstep_station *station)
{
    for (uint32_t i = 0; i < station->table.count && !station->partitionable; i++) {
        const struct group *group = station->table.groups[i];
        struct word_kept kept = {.epoch = station->epoch,
                                 .known = station->keepers.known,
                                 .keepers = group->keepers,
                                 .holders = with_state(group),
                                 .guarded = group->guarded};
        if (group->guarded || group->keepers != 0 || (group->holders != 0 && (group->holders & station->self) == 0))
            station_say(station, WORD_KEPT, group->name, &kept);
    }
}

static struct group *obtain(struct lockstep_station *station, struct span name)
{
    struct group *group = table_obtain(&station->table, name);
    if (group == NULL)
        station_out_of_memory(station);
    return group;
}

void keepers_hear_safe(struct lockstep_station *station, struct span name)
{
    struct group *group = station->epoch != 0 ? obtain(station, name) : table_find(&station->table, name);
    if (group == NULL)
        return;
    group->guarded |= group->members != 0;
    group->heard.guarded |= station->epoch != 0;
}

static void hear_kept(struct lockstep_station *station, struct span name, const struct word_kept *kept)
{
    struct group *group = station->epoch != 0 && kept->epoch == station->epoch ? obtain(station, name) : NULL;
    if (group == NULL)
        return;
    struct word_kept *heard = &group->heard;
    if (kept->known > heard->known)
        *heard = (struct word_kept){.known = kept->known, .guarded = heard->guarded};
    heard->guarded |= kept->guarded;
    if (kept->known == heard->known) {
        heard->keepers |= kept->keepers;
        heard->holders |= kept->holders;
    }
}

bool keepers_hear(struct lockstep_station *station, const struct word *word)
{
    if (word->kind == WORD_KEPT) {
        const struct word_kept *kept = &word->fields.kept;
        if ((uint64_t)(kept->keepers | kept->holders) >> station->spec.member_count != 0)
            return false;
        hear_kept(station, word->name, kept);
    } else if (word->fields.ended.view == station->view && station->epoch == 0) {
        station->keepers.ended_heard |= word->fields.ended.stations & ~station->present;
    }
    return true;
}

/* ---- keepers that have ended ---- */

void station_peer_ended(struct lockstep_station *station, uint32_t node)
{
    int place = spec_member_place(&station->spec, node);
    if (place >= 0)
        station->keepers.ended |= set_of((uint32_t)place);
}

uint32_t station_awaited(const struct lockstep_station *station)
{
    return station->keepers.awaited;
}

/* A host learns that a port is closed only from a datagram that it sends to that port alone, so each absent keeper
 * gets one at every heartbeat. */
void keepers_turn(struct lockstep_station *station)
{
    struct keepers *self = &station->keepers;
    if (self->absent == 0 || station->epoch != 0)
        return;
    struct word_ended ended = {station->view, self->absent & (self->ended | ~station_listed(station)) & ~self->said};
    if (ended.stations != 0) {
        self->said |= ended.stations;
        station_say(station, WORD_ENDED, span_of(NULL, 0), &ended);
        station->cut_wanted = true;
    }
    if (station->now_ns < self->probe_ns)
        return;
    self->probe_ns = station->now_ns + station_heartbeat_ns(station);
    for (uint32_t rest = self->absent; rest != 0; rest &= rest - 1)
        station_probe(station, station->nodes[set_first(rest)]);
}
