/* Judging the copies that a recovery has taken (wholeness.h). */
#include "tools/rebuild/sources/wholeness.h"

#include "base/ids.h"
#include "node/node_members.h"
#include "tools/backup/backup_time.h"
#include "tools/rebuild/cluster/partial_report.h"

struct judgement {
    const struct copies *copies;
    uint32_t complete[DIRECTORY_GROUPS_MAX + 1], complete_count; /* the groups that lack nothing */
    bool is_torn;
};

/* ---- copies that lack nothing ---- */

/* A directory with damage may have lost what its node has acknowledged. That of a cluster of one is then refused. */
static bool is_sound(const struct node *node)
{
    struct roster roster;
    return node_finding(node, 0) == NULL || (node_roster(node, 0, &roster) && roster.seat_count == 1);
}

static bool has_sound_copy(const struct salvage *salvage, uint32_t group, uint32_t node)
{
    for (const struct salvaged_copy *copy = salvage->list; copy < salvage->list + salvage->count; copy++)
        if (copy->status.origin->group == group && copy->status.index > 0 && node_id(copy->node) == node &&
            !copy->may_be_left && is_sound(copy->node))
            return true;
    return false;
}

/* Each commit is on the disks of more than k members. */
static bool has_all_commits(const struct salvage *salvage, const struct salvaged_copy *copy)
{
    struct roster roster;
    uint32_t members[ROSTER_MEMBERS_MAX], missing = 0, group = copy->status.origin->group;
    revival_roster(copy->revival, &roster);
    uint32_t count = roster_list(&roster, SEAT_MEMBER, members);
    for (uint32_t i = 0; i < count; i++)
        missing += !has_sound_copy(salvage, group, members[i]);
    return missing <= roster.k && missing < count;
}

/* A group of which an older copy is taken too, for some slots, is not among them. A copy that its node may
 * have left is, since the operator has accepted it by name. */
static void find_complete(struct judgement *judgement)
{
    const struct copies *copies = judgement->copies;
    for (uint32_t i = 0; i < copies->taken_count && judgement->complete_count <= DIRECTORY_GROUPS_MAX; i++) {
        uint32_t group = copies->taken[i]->status.origin->group;
        bool only_latest = true;
        for (uint32_t j = 0; j < copies->taken_count; j++)
            only_latest &= j == i || copies->taken[j]->status.origin->group != group;
        if (only_latest && copies->taken[i] == salvage_of_group(&copies->salvage, group) &&
            (copies->taken[i]->may_be_left || has_all_commits(&copies->salvage, copies->taken[i])))
            judgement->complete[judgement->complete_count++] = group;
    }
}

static bool end_at_one_point(const struct copies *copies)
{
    for (uint32_t i = 0; i < copies->taken_count; i++)
        if (!revival_ends_at_point(copies->taken[i]->revival) ||
            copies->taken[i]->status.marker.round != copies->taken[0]->status.marker.round)
            return false;
    return true;
}

/* ---- transactions ---- */

static bool is_taken(const struct copies *copies, uint32_t group)
{
    for (uint32_t i = 0; i < copies->taken_count; i++)
        if (copies->taken[i]->status.origin->group == group)
            return true;
    return false;
}

/* A home keeps its decision until all other groups have committed their parts. */
static void judge_transaction(void *context, const struct partial_transaction *partial)
{
    struct judgement *judgement = context;
    bool was_undecided = partial->kind == PARTIAL_HOME_UNKNOWN;
    for (uint32_t i = 0; was_undecided && i < partial->group_count; i++)
        was_undecided = ids_have(judgement->complete, judgement->complete_count, partial->groups[i]);
    judgement->is_torn |= !was_undecided && is_taken(judgement->copies, partial->other);
}

static void judge_transactions(struct judgement *judgement, struct histories *histories, struct directory *directory)
{
    struct history_period early, late;
    for (uint32_t i = 0; i < judgement->complete_count; i++)
        histories_note_complete(histories, judgement->complete[i]);
    (void)histories_find_partial(histories, directory, judge_transaction, judgement);
    judgement->is_torn |= histories_have_gap(histories, &early, &late);
    if (judgement->is_torn)
        partial_report(histories, directory);
}

/* ---- all other writes ---- */

static int64_t end_ns_of(const struct revival_status *status)
{
    int64_t end_ns = status->time_ns > status->keyspace_ns ? status->time_ns : status->keyspace_ns;
    return end_ns > status->marker.time_ns ? end_ns : status->marker.time_ns;
}

/* A group without writes still gets every marker. The last round may have been under way, and a young group has had
 * none. */
static bool is_behind(const struct revival_status *one, const struct revival_status *other)
{
    return one->marker.round + 1 < other->marker.round &&
           end_ns_of(one) + MARKER_INTERVAL_MS * NS_PER_MS < other->marker.time_ns;
}

static void judge_ends(struct judgement *judgement)
{
    const struct copies *copies = judgement->copies;
    const struct revival_status *latest = &copies->taken[0]->status;
    for (uint32_t i = 1; i < copies->taken_count; i++)
        if (copies->taken[i]->status.marker.round > latest->marker.round)
            latest = &copies->taken[i]->status;
    for (uint32_t i = 0; i < copies->taken_count; i++) {
        const struct revival_status *status = &copies->taken[i]->status;
        if (ids_have(judgement->complete, judgement->complete_count, status->origin->group) ||
            !is_behind(status, latest))
            continue;
        moving_say("group %s ends at %s, and group %s goes on until %s, so its writes may rest on lost ones",
                   status->origin->name, time_text(end_ns_of(status)).text, latest->origin->name,
                   time_text(end_ns_of(latest)).text);
        judgement->is_torn = true;
    }
}

static void judge_routes(struct judgement *judgement)
{
    const struct copies *copies = judgement->copies;
    struct span name = revival_loose_route(copies->taken[0]->revival);
    if (name.size == 0 || judgement->complete_count == copies->taken_count)
        return;
    moving_say("the groups end at different moments, so route %s may repeat or lose messages", moving_quoted(name));
    judgement->is_torn = true;
}

bool wholeness_check(const struct copies *copies, struct histories *histories, struct directory *directory)
{
    struct judgement judgement = {.copies = copies};
    if (copies->taken_count == 1)
        return true;
    if (end_at_one_point(copies)) {
        for (uint32_t i = 0; i < copies->taken_count; i++)
            histories_note_complete(histories, copies->taken[i]->status.origin->group);
        return true;
    }
    find_complete(&judgement);
    judge_transactions(&judgement, histories, directory);
    judge_ends(&judgement);
    judge_routes(&judgement);
    return !judgement.is_torn;
}
