/* Who is in which light group, and who has its state.
 *
 * All of it is a function of the stream, so the stations of a circle decide alike without another message. Whose state
 * counts: that of the members who have it; in a merge, that of the circle that leads, or else of the latest view; and
 * when nobody has it, the claim with the latest mark. A durable one must wait for the members of its view, since one of
 * them may have seen a later one: Skeen, "Determining the last process to fail" (TOCS 1985). One that is in
 * memory must wait for the group's keepers (keepers.c). */
#include "lib/group/station_internal.h"

enum occasion {
    OCCASION_PLAIN,  /* all who are present are one circle */
    OCCASION_APART,  /* they are not yet */
    OCCASION_MERGED, /* they are from this view on */
};

static uint32_t with_standing(const struct group *group, enum standing standing)
{
    uint32_t set = 0;
    for (uint32_t rest = group->members; rest != 0; rest &= rest - 1)
        if (group->claims[set_first(rest)].standing == standing)
            set |= set_of(set_first(rest));
    return set;
}

/* The place of the latest mark in a set that is not empty. */
static uint32_t latest(const struct group *group, uint32_t set)
{
    uint32_t best = set_first(set);
    for (; set != 0; set &= set - 1) {
        const struct word_join *a = &group->claims[set_first(set)], *b = &group->claims[best];
        if (a->view > b->view || (a->view == b->view && a->position > b->position))
            best = set_first(set);
    }
    return best;
}

static uint32_t prevailing(const struct lockstep_station *station, const struct group *group)
{
    uint32_t holders = with_standing(group, STANDING_HOLDS), leading = 0;
    if (holders == 0 || station_breaks(station, STATION_NO_PART_GIVES_WAY))
        return holders;
    for (uint32_t rest = holders; rest != 0; rest &= rest - 1)
        if (station->peers[set_first(rest)].told.leads != 0)
            leading |= set_of(set_first(rest));
    return holders & station->peers[latest(group, leading != 0 ? leading : holders)].told.circle;
}

/* Makes the latest claimant a holder; or returns who must come first. */
static uint32_t rebuild(struct lockstep_station *station, struct group *group)
{
    uint32_t place = latest(group, group->needy);
    const struct word_join *claim = &group->claims[place];
    uint32_t awaited = claim->members & ~group->members & station->electorate.listed;
    if (claim->durable != 0 && awaited != 0 && !station_breaks(station, STATION_NOBODY_AWAITED))
        return awaited;
    if (claim->durable == 0 && (awaited = group->keepers & ~station->present) != 0) {
        station->keepers.awaited |= group->own != NULL ? awaited : 0;
        return awaited;
    }
    group->keepers = 0;
    group->holders = set_of(place);
    group->needy &= ~group->holders;
    return 0;
}

static uint64_t most_ahead(const struct group *group, uint64_t ahead)
{
    for (uint32_t rest = group->members; rest != 0; rest &= rest - 1)
        if (group->claims[set_first(rest)].ahead > ahead)
            ahead = group->claims[set_first(rest)].ahead;
    return ahead;
}

/* Every view begins the transfer anew, so that who is needy holds back messages only, and no views. */
static void make_view(struct lockstep_station *station, struct group *group, enum occasion occasion)
{
    uint32_t awaited = 0;
    bool donor_gone = (group->transfer.donor & ~group->members) != 0;
    group->number = station->view + group->ahead;
    group->primary = station->primary;
    group->transfer.donor = 0;
    if (occasion != OCCASION_APART && group->needy != 0 && group->holders == 0)
        awaited = rebuild(station, group);
    if (occasion != OCCASION_APART && group->needy != 0 && group->holders != 0 &&
        !(donor_gone && station_breaks(station, STATION_DONOR_NOT_REPLACED))) {
        group->transfer.donor = set_of(set_first(group->holders));
        group->transfer.view = station->view;
        group->transfer.bytes = 0;
    }
    if (group->own != NULL && (group->members & station->self) != 0)
        membership_view(group->own, awaited);
}

/* What a heavy view has changed for all groups. */
struct upheaval {
    bool stations; /* some have come or gone */
    bool listed;   /* the set has other stations, so a group may have to wait no longer */
};

/* Who waits for the state learns the term with it, so that too begins the transfer anew. */
static void settle(struct lockstep_station *station, struct group *group, enum occasion occasion,
                   struct upheaval upheaval)
{
    uint32_t before = group->members, keepers_before = group->keepers;
    keepers_note(station, group);
    group->wanted &= station->present;
    group->members = group->wanted & (occasion == OCCASION_APART ? before : UINT32_MAX);
    group->holders = occasion == OCCASION_MERGED ? prevailing(station, group) : group->holders & group->members;
    group->needy = group->members & ~group->holders & ~with_standing(group, STANDING_LISTENS);
    keepers_settle(station, group, occasion == OCCASION_MERGED);
    if (occasion != OCCASION_APART)
        group->ahead = most_ahead(group, occasion == OCCASION_PLAIN && before != 0 ? group->ahead : 0);
    bool elected = election_settle(station, group, upheaval.stations);
    bool concerns_needy = occasion == OCCASION_MERGED || group->keepers != keepers_before || elected ||
                          (upheaval.listed && group->holders == 0);
    if (group->members != before || group->primary != station->primary || (concerns_needy && group->needy != 0))
        make_view(station, group, occasion);
    if (group->own != NULL && group->own->leaving == LEAVE_HEARD)
        membership_end(group->own);
    else if (group->own != NULL)
        election_tell(group->own);
    group->leavers = 0;
}

static uint32_t durable_in(const struct group *group)
{
    uint32_t set = 0;
    for (uint32_t rest = group->members; rest != 0; rest &= rest - 1)
        set |= group->claims[set_first(rest)].durable != 0 ? set_of(set_first(rest)) : 0;
    return set;
}

/* Forgets what came from outside the circle. Transfers end, so that the claims which follow stay true until the merge.
 *
 * Stations store nothing. So if those with the own past are a minority, a majority may have gone on without them, and
 * forgotten it in a crash. What is on disk is then rebuilt, and so is a state in memory that has absent keepers. */
static void begin_epoch(struct lockstep_station *station, uint32_t same_past, bool suspects_gap)
{
    bool maybe_bypassed = !station->partitionable && !station_breaks(station, STATION_MINORITY_TRUSTED) &&
                          !set_is_majority(same_past, station->electorate.voters);
    station->some_gave_way = maybe_bypassed;
    station->epoch = station->view;
    station->told = 0;
    station->keepers.ended_heard = 0;
    if (station->circle == 0)
        outbox_clear(&station->outbox);
    for (uint32_t place = 0; place < station->spec.member_count; place++)
        if ((station->circle & set_of(place)) == 0)
            buffer_free(&station->peers[place].pieces);
    for (uint32_t i = 0; i < station->table.count; i++) {
        struct group *group = station->table.groups[i];
        uint32_t doubted = maybe_bypassed && suspects_gap ? keepers_doubt(station, group) : 0;
        group->wanted &= station->circle & ~doubted & ~(maybe_bypassed ? durable_in(group) : 0);
        group->transfer.donor = 0;
        group->heard = (struct word_kept){0};
        if (group->own == NULL)
            continue;
        transfer_end(group->own);
        if (station->circle == 0 || (doubted & station->self) != 0 || (maybe_bypassed && group->own->durable))
            membership_left_out(group->own);
    }
}

static void announce(struct lockstep_station *station)
{
    for (uint32_t i = 0; i < station->table.count; i++)
        if (station->table.groups[i]->own != NULL)
            membership_announce(station->table.groups[i]->own);
    keepers_announce(station);
    struct word_told told = {station->epoch, station->circle, station->tag, station->leads};
    uint8_t known[TOLD_DATA_SIZE_MIN + 1] = {0};
    store_u64(known, station->keepers.known);
    station_say_with(station, WORD_TOLD, span_of(NULL, 0), &told, span_of(known, sizeof known));
}

/* Takes over the view's members. Returns those who have the own past; nobody, if it has none. */
static uint32_t regroup(struct lockstep_station *station, const struct effect_view *view)
{
    uint32_t past = 0, same = 0, present = 0;
    for (uint32_t i = 0; i < view->member_count; i++)
        if (view->members[i].node == station->spec.self)
            past = view->members[i].past;
    if (past > 1 && !station->partitionable)
        past = 0;
    for (uint32_t i = 0; i < view->member_count; i++) {
        uint32_t member = set_of((uint32_t)spec_member_place(&station->spec, view->members[i].node));
        present |= member;
        same |= past != 0 && view->members[i].past == past ? member : 0;
    }
    station->view = view->number;
    station->present = present;
    station->majority = view->primary;
    station->circle &= same;
    station->leads = station->leads && past == 1;
    return same;
}

void roll_view(struct lockstep_station *station, const struct effect_view *view)
{
    uint32_t present = station->present, listed = station->electorate.listed;
    station->electorate = synchrony_view_electorate(station->runner.core);
    if (station->watch != NULL)
        station->watch->heavy(station->watch->context, station, view);
    uint32_t same_past = regroup(station, view);
    bool mixed = same_past != station->present;
    if (mixed)
        begin_epoch(station, same_past, keepers_suspect_gap(station, view));
    enum occasion occasion = station->epoch == 0                        ? OCCASION_PLAIN
                             : (station->present & ~station->told) != 0 ? OCCASION_APART
                                                                        : OCCASION_MERGED;
    if (occasion == OCCASION_MERGED) {
        station->epoch = 0;
        station->circle = station->present;
        station->leads = true;
    }
    bool primary = station->primary;
    station->primary = station->majority && (occasion != OCCASION_APART || (station->primary && station->leads));

    keepers_view(station, view, occasion == OCCASION_MERGED);
    struct table *table = &station->table;
    struct upheaval upheaval = {mixed || occasion == OCCASION_MERGED || station->present != present,
                                station->electorate.listed != listed};
    if (upheaval.stations)
        fuses_view(station, same_past);
    if (upheaval.stations || upheaval.listed || station->primary != primary)
        for (uint32_t i = 0; i < table->count; i++)
            table_list(table, table->groups[i], CHORE_SETTLE);
    for (struct group *group; station->failure == NULL && (group = table_take(table, CHORE_SETTLE)) != NULL;)
        settle(station, group, occasion, upheaval);
    if (station->some_gave_way)
        multicast_take_back(station);
    station->some_gave_way = false;
    station->keepers.ended_heard = 0;
    if (mixed)
        announce(station);
    table_sweep(table);
}

static void hear_told(struct lockstep_station *station, uint32_t place, const struct word *word)
{
    const struct word_told *told = &word->fields.told;
    if (station->epoch == 0 || told->epoch != station->epoch)
        return;
    if (word->data.size < TOLD_DATA_SIZE_MIN) {
        station_fail(station,
                     "another station runs a release before 1.0; stop all stations, and upgrade them together");
        return;
    }
    station->peers[place].told = *told;
    station->peers[place].known = load_u64(word->data.data);
    station->peers[place].doubts_gaps = word->data.size > TOLD_DATA_SIZE_MIN;
    station->told |= set_of(place);
    /* One asks for the view. Should that one fail, a view comes anyway. */
    if ((station->present & ~station->told) == 0 && set_of(set_first(station->present)) == station->self)
        station->cut_wanted = true;
}

bool roll_hear(struct lockstep_station *station, uint32_t place, const struct word *word)
{
    if (word->kind == WORD_TOLD) {
        hear_told(station, place, word);
        return true;
    }
    const struct word_join *claim = &word->fields.join;
    if (word->kind == WORD_JOIN &&
        (claim->standing > STANDING_HOLDS || (uint64_t)claim->members >> station->spec.member_count != 0))
        return false;
    struct group *group = table_obtain(&station->table, word->name);
    if (group == NULL) {
        station_out_of_memory(station);
        return true;
    }
    table_list(&station->table, group, CHORE_SETTLE);
    if (word->kind == WORD_JOIN) {
        group->wanted |= set_of(place);
        group->claims[place] = *claim;
        return true;
    }
    group->wanted &= ~set_of(place);
    group->leavers |= set_of(place);
    if (set_of(place) == station->self && group->own != NULL && group->own->leaving == LEAVE_SAID)
        group->own->leaving = LEAVE_HEARD;
    return true;
}
