/* Markers (marker_internal.h): what a node says, from what its own copies show. A word that is lost costs one round. */
#include "node/backup/backup_rules.h"
#include "node/kernel/node_parts.h"
#include "node/node_members.h"
#include "node/backup/marker_internal.h"
#include "protocol/registry.h"
#include "service/directory/directory_shards.h"

enum { RESERVED_SHARE = 32, NUDGE_AGAIN_MS = 5, INTERVAL_MS_A_GROUP = 30, FUTILE_FREE = 3, DOUBLINGS_MAX = 4 };
enum { OVERDUE_MS_A_GROUP = 10 * INTERVAL_MS_A_GROUP };

bool group_has_stream(const struct directory_group *group)
{
    const struct protocol *protocol = protocol_find(group->protocol);
    return protocol != NULL && protocol_is_consensus(protocol);
}

bool group_is_in_points(const struct directory_group *group)
{
    return group_has_stream(group) && group->shard.standing != SHARD_RESERVED;
}

bool directory_needs_markers(const struct directory *directory)
{
    for (uint32_t i = 0; i < directory->count; i++)
        if (group_has_stream(&directory->groups[i]))
            return true;
    return false;
}

/* True for a learner too. */
static bool sees_rounds(const struct member *member)
{
    return member->orderer != 0 && member->adopting.phase == ADOPT_NONE && member_takes_words(member) &&
           member->role->holds_copy && !member_is_outdated(member) && member_seats(member, member->spec->self);
}

static bool takes_part(const struct member *member)
{
    return sees_rounds(member) && member_marker_place(member, member->spec->self) >= 0;
}

int64_t marker_interval_ns(uint32_t groups)
{
    int64_t interval_ms = (int64_t)groups * INTERVAL_MS_A_GROUP;
    return (interval_ms > MARKER_INTERVAL_MS ? interval_ms : MARKER_INTERVAL_MS) * NS_PER_MS;
}

/* A round takes the longer the more groups there are. */
static uint32_t hold_for_all_ms(const struct node *node, uint32_t hold_ms)
{
    uint32_t needed_ms = node->directory.count < MARKER_HOLD_MS_MAX ? node->directory.count : MARKER_HOLD_MS_MAX;
    return needed_ms > MARKER_HOLD_MS && needed_ms > hold_ms ? needed_ms : hold_ms;
}

static struct marker_word begin_word(uint64_t round, uint32_t hold_ms, uint32_t trial_ms)
{
    return (struct marker_word){MARKER_BEGIN, round,
                                .hold_ms = hold_ms < MARKER_FAR_MS_MAX ? hold_ms : MARKER_FAR_MS_MAX,
                                .trial_ms = trial_ms};
}

/* Proposes the next round. While it is open, the first group's marker and then the others' must be ordered, one after
 * the other. `asked_ms` is 0 for the nodes' own round, which is a trial if it may well fail. */
static void propose_round(struct member *first, uint32_t asked_ms)
{
    const struct marker *last = &marking_of(first)->last;
    struct buffer absent = {.heap = first->node->heap};
    bool one_is_back = member_choose_absent_shards(first, &absent);
    bool holds = asked_ms > 0 || (last->phase != MARKER_GIVEN_UP && !one_is_back);
    uint32_t travel_ms = (uint32_t)(2 * node_travel_ns(first->node) / NS_PER_MS);
    uint32_t time_ms = hold_for_all_ms(first->node, asked_ms > 0 ? asked_ms : MARKER_HOLD_MS) + travel_ms;
    struct marker_word word = begin_word(last->round + 1, holds ? time_ms : 0,
                                         !holds && time_ms > MARKER_HOLD_MS ? time_ms : 0);
    word.absent = buffer_span(&absent);
    (void)member_marker_say(first, &word);
    buffer_free(&absent);
}

void node_marker_ask(struct node *node, uint64_t round, uint32_t hold_ms)
{
    struct member *first = node->members[0];
    const struct marking *marking = marking_of(first);
    if (takes_part(first) && round == marking->last.round + 1 && marking->last.phase != MARKER_OPEN &&
        marking->ask_ns <= node->now_ns)
        propose_round(first, hold_ms);
}

/* ---- who has ordered its marker ---- */

static bool is_absent(const struct member *first, uint32_t group)
{
    return marker_lists(buffer_span(&marking_of(first)->absent), group);
}

static bool has_marked(const struct member *first, const struct directory_group *group, uint64_t said_by)
{
    const struct member *here = node_member_of(first->node, group->number);
    struct roster roster;
    if ((here != NULL && marking_of(here)->last.round == marking_of(first)->last.round) || !group_is_in_points(group))
        return true;
    /* This node need not know the members of a shard that it does not host. */
    if (said_by != 0 && group_can(first->spec)->trust_one_node &&
        (directory_is_shard(group) || said_by >> MARKER_FOLLOWERS_PLACE))
        return true;
    if (said_by == 0 || !node_roster(first->node, group->number, &roster))
        return false;
    uint32_t witnesses = 0;
    for (uint32_t place = 0; place < first->spec->member_count && place < MARKER_MEMBERS_MAX; place++)
        witnesses += (said_by >> place & 1) != 0 && roster_has(&roster, first->spec->members[place], SEAT_MEMBER);
    return witnesses > (protocol_find(group->protocol)->masks > MASKS_TIMING ? roster.k : 0);
}

/* While the round is open, the directory in the first group's state is that of the marker. */
static bool all_have_marked(const struct member *first)
{
    const struct directory *directory = kv_groups_directory(first->service, first->service_self);
    if (rule_is_off(first->spec, MARKER_NOBODY_AWAITED))
        return true;
    if (marking_of(first)->last.phase != MARKER_OPEN || directory == NULL)
        return marking_of(first)->last.phase == MARKER_ENDED;
    for (size_t i = 0; i < directory->count; i++)
        if (!has_marked(first, &directory->groups[i], marking_ready_by(marking_of(first), i)) &&
            !is_absent(first, directory->groups[i].number))
            return false;
    return true;
}

/* ---- saying ---- */

static void say_once(struct member *member, struct member *in, struct marker_word word)
{
    if (marking_of(member)->spoken[word.kind] != word.round && member_marker_say(in, &word))
        marking_of(member)->spoken[word.kind] = word.round;
}

/* An absent shard answers a round even after its end, since nobody has waited for it. */
static bool must_join_round(const struct member *member, const struct member *first)
{
    const struct marker *own = &marking_of(member)->last, *lead = &marking_of(first)->last;
    return own->phase != MARKER_OPEN && own->round < lead->round &&
           (lead->phase == MARKER_OPEN || is_absent(first, member->spec->group));
}

static struct marker_word joining_word(const struct member *member, const struct member *first)
{
    const struct marker *lead = &marking_of(first)->last;
    if (!is_absent(first, member->spec->group) || rule_is_off(member->spec, MARKER_ABSENT_SHARD_COUNTS))
        return begin_word(lead->round, lead->hold_ms, lead->trial_ms);
    return begin_word(lead->round, 0, 0);
}

/* A shard that is only slow says so, lest it be taken for absent. */
static bool answers_late(const struct member *member, const struct member *first)
{
    return member->spec->is_shard &&
           (marking_of(first)->last.phase == MARKER_GIVEN_UP || is_absent(first, member->spec->group));
}

static void speak(struct member *member, struct member *first, bool all_marked)
{
    const struct marker *own = &marking_of(member)->last, *lead = &marking_of(first)->last;
    if (must_join_round(member, first))
        say_once(member, member, joining_word(member, first));
    if (own->phase != MARKER_OPEN || own->round != lead->round)
        return;
    if (member != first && (lead->phase == MARKER_OPEN || answers_late(member, first)))
        say_once(member, first, (struct marker_word){MARKER_READY, own->round, .group = member->spec->group});
    if (all_marked)
        say_once(member, member, (struct marker_word){MARKER_END, .round = own->round});
}

/* When the node took its oldest unanswered update for a group that masks lies; INT64_MAX if there is none. In such a
 * group every member says every word, and each word costs a whole agreement. */
static int64_t costly_wait_since_ns(const struct member *member)
{
    const struct lane *lane = &member->lanes[0];
    if (group_can(member->spec)->rely_on_leader || lane->first_incomplete == lane->next_number)
        return INT64_MAX;
    const struct pending *oldest = &lane->ring[lane->first_incomplete & lane->mask];
    return oldest->deadline_ns != INT64_MAX ? oldest->taken_ns : member->node->now_ns;
}

/* The first may come a moment early by the agreed time; a group that orders nothing is asked less and less often. */
static int64_t nudge(struct member *member)
{
    struct marking *marking = marking_of(member);
    int64_t now_ns = member->node->now_ns;
    if (marking->nudge_ns > now_ns)
        return marking->nudge_ns;
    if (marking->held.size == 0 && costly_wait_since_ns(member) != INT64_MAX)
        return INT64_MAX; /* that update is still to be delivered, and will do as well */
    (void)member_marker_say(member, &(struct marker_word){.kind = MARKER_NUDGE});
    int64_t late_ns = member_time_ns(member) - marking->last.time_ns - marker_patience_ns(&marking->last);
    late_ns = late_ns < 0 ? 0 : late_ns < NS_PER_S ? late_ns : NS_PER_S;
    return marking->nudge_ns = now_ns + late_ns + NUDGE_AGAIN_MS * NS_PER_MS + member_round_trip_ns(member);
}

static void spread_news(struct member *member)
{
    if (marking_of(member)->news && group_can(member->spec)->rely_on_leader && member->spec->member_count > 1)
        (void)member_marker_say(member, &(struct marker_word){.kind = MARKER_NUDGE});
    marking_of(member)->news = false;
}

static bool has_new_writes(const struct member *member)
{
    return marker_writes_until(member, member->state_index) != marking_of(member)->writes_marked;
}

static bool lacks_point(const struct member *member)
{
    return !marker_is_whole(&marking_of(member)->last) || has_new_writes(member);
}

/* When this member may ask for the next round. */
static int64_t round_due_ns(const struct member *member, const struct member *first)
{
    uint32_t futile = has_new_writes(member) ? 0 : marking_of(member)->futile;
    uint32_t doublings = futile > FUTILE_FREE ? futile - FUTILE_FREE : 0;
    int64_t intervals = (1 << (doublings < DOUBLINGS_MAX ? doublings : DOUBLINGS_MAX)) - 1;
    return marking_of(first)->begin_ns + intervals * marker_interval_ns(member->node->directory.count);
}

static int64_t begin_round(const struct member *member, struct member *first)
{
    struct marking *marking = marking_of(first);
    const struct node *node = first->node;
    if (round_due_ns(member, first) > node->now_ns)
        return round_due_ns(member, first);
    if (directory_needs_markers(&node->directory))
        propose_round(first, 0);
    return marking->begin_ns = node->now_ns + marker_interval_ns(node->directory.count);
}

/* The words of a round are what an overloaded node has most of. If the next round followed at the usual interval, it
 * would be given up like the last, and no time would be left for clients. One group that is down delays nothing. */
static void put_off_round(struct member *first, uint32_t overdue_groups)
{
    struct marking *marking = marking_of(first);
    if (overdue_groups == 0 || marking->last.phase != MARKER_GIVEN_UP)
        return;
    int64_t age_ns = member_time_ns(first) - marking->last.time_ns;
    int64_t left_ns = (int64_t)overdue_groups * OVERDUE_MS_A_GROUP * NS_PER_MS - (age_ns > 0 ? age_ns : 0);
    if (left_ns > 0 && marking->begin_ns < first->node->now_ns + left_ns)
        marking->begin_ns = first->node->now_ns + left_ns;
}

static bool wants_round(const struct member *member, const struct member *first)
{
    return lacks_point(member) && sees_rounds(first) && marking_of(first)->last.phase != MARKER_OPEN;
}

bool member_marker_is_due(const struct member *member)
{
    const struct member *first = member->node->members[0];
    if (marking_of(member)->last.phase == MARKER_OPEN)
        return true;
    return takes_part(member) && member_is_speaker(member) && wants_round(member, first) &&
           round_due_ns(member, first) <= member->node->now_ns;
}

static void wake_for_round(struct node *node, uint64_t round)
{
    for (uint32_t i = 1; i < node->member_count && node->resting_count > 0; i++)
        if (marking_of(node->members[i])->last.round < round && member_is_speaker(node->members[i]))
            member_wake(node->members[i]);
}

/* The last round had all groups, and the next may not begin yet. That is how most turns find it. */
static bool is_between_rounds(const struct member *first)
{
    const struct marking *marking = marking_of(first);
    return marking->last.phase == MARKER_ENDED && marking->absent.size == 0 && marking->begin_ns > first->node->now_ns;
}

static bool has_nothing_to_say(const struct member *member)
{
    const struct marking *marking = marking_of(member);
    return marking->last.phase != MARKER_OPEN && !marking->news && member->lanes[0].reserved != 0;
}

int64_t node_markers_turn(struct node *node)
{
    struct member *first = node->members[0];
    int64_t next_ns = INT64_MAX;
    if (node->directory.count == 0 && marking_of(first)->last.phase != MARKER_OPEN)
        return next_ns;
    if (marking_of(first)->last.phase == MARKER_OPEN || marking_of(first)->absent.size > 0)
        wake_for_round(node, marking_of(first)->last.round);
    bool all_marked = sees_rounds(first) && all_have_marked(first);
    bool is_between = is_between_rounds(first);
    uint32_t overdue_groups = 0;
    for (struct member *member = node->awake; member != NULL; member = member->rest.next) {
        if (!member_is_speaker(member))
            continue;
        if (is_between && has_nothing_to_say(member)) {
            next_ns = earlier_ns(next_ns, marking_of(first)->begin_ns);
            continue;
        }
        if (!takes_part(member))
            continue;
        int64_t at_ns = INT64_MAX;
        overdue_groups += costly_wait_since_ns(member) < node->now_ns - member_patience_ns(member);
        member->lanes[0].reserved = node->options->window / RESERVED_SHARE;
        if (sees_rounds(first))
            speak(member, first, all_marked);
        spread_news(member);
        if (marking_of(member)->last.phase == MARKER_OPEN)
            at_ns = nudge(member);
        else if (wants_round(member, first))
            at_ns = begin_round(member, first);
        next_ns = at_ns < next_ns ? at_ns : next_ns;
    }
    put_off_round(first, overdue_groups);
    return next_ns;
}
