/* The commands that change which shard has which keys (shard_request.h). They judge a request by the shards as those
 * will be when the running transfers have ended. */
#include "contract/level.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_directory.h"
#include "front/resp/shards/shard_request.h"
#include "node/node_copy.h"
#include "node/node_prefixes.h"
#include "service/directory/directory_transfers.h"

/* The goals are read from the state, but the node adopts that state's directory only once it has noted it. */
static bool shards_lag_behind_goals(const struct node *node)
{
    uint64_t version;
    return node_copy_directory_version(node, 0, &version) && version > node_directory(node)->version;
}

/* The goals that follow are right only if no rival's are stored before them. */
static bool exclude_rivals(struct shard_request *request)
{
    if (shards_lag_behind_goals(request->node))
        return shard_refuse(request, "TRYAGAIN this node's list of shards is not up to date; repeat the command");
    return goal_append_condition(&request->goals, node_goals_version(request->node)) ||
           shard_refuse(request, SHARD_NO_MEMORY);
}

static bool is_halted(const struct placement_cluster *cluster)
{
    return cluster->goals.halted && placement_is_halfway(&cluster->groups[0]);
}

static bool refuse_as_halted(struct shard_request *request)
{
    return shard_refuse(request, "ERR the first split was given up, so the group default still has slots; finish it "
                                 "with `lockstep shard split default`");
}

static const struct placement_group *ordinary_named(struct shard_request *request, uint32_t place)
{
    const struct placement_group *shard = shard_named(request, place);
    if (shard == NULL || placement_is_ordinary(shard))
        return shard;
    shard_refuse(request,
                 "ERR the shard of a prefix neither splits nor merges; `lockstep shard apart` spreads its keys");
    return NULL;
}

/* ---- splits ---- */

static bool is_merging(const struct placement_goals *goals, const struct placement_group *shard)
{
    return placement_is_cut(&goals->joins, shard->first_slot) || placement_is_cut(&goals->joins, shard->end_slot - 1) ||
           (shard->end_slot < SLOT_COUNT && placement_is_cut(&goals->joins, shard->end_slot));
}

static uint32_t other_groups(const struct shard_request *request)
{
    const struct directory *directory = node_directory(request->node);
    return directory->count - directory->shard_count + directory->claims.count;
}

bool shard_split(struct shard_request *request)
{
    const struct front_call *call = request->call;
    struct placement_cluster *cluster = &request->cluster;
    uint32_t words = call->words.count;
    uint64_t count = 2;
    if (words > 4 || (words > 2 && (!front_same(call_argument(call, words - 2), "INTO") ||
                                    !front_number(call_argument(call, words - 1), &count))))
        return shard_refuse(request, "ERR syntax error; it is SHARD.SPLIT [name] [INTO count] [DRYRUN]");
    bool whole = words == 3 || (cluster->groups[0].kind == PLACEMENT_UNSHARDED &&
                                span_equal(call_argument(call, 1), span_string("default")));
    placement_finish_transfers(cluster);
    const struct placement_group *shard = whole ? &(struct placement_group){.end_slot = SLOT_COUNT}
                                                : ordinary_named(request, 1);
    if (shard == NULL)
        return false;
    if (!whole && is_merging(&cluster->goals, shard))
        return shard_refuse(request, "ERR that shard is about to merge; wait for that, or run `lockstep shard cancel`");
    if (count == 0 || count > DIRECTORY_GROUPS_MAX)
        return shard_refuse(request, "ERR a cluster has from 1 to %d shards", DIRECTORY_GROUPS_MAX);
    if (count > placement_slots(shard))
        return shard_refuse(request, "ERR each shard needs a slot, and that one has only %u", placement_slots(shard));
    uint32_t before = placement_divide(cluster, shard->first_slot, shard->end_slot, (uint32_t)count);
    if (before > count && !(whole && is_halted(cluster)))
        return shard_refuse(
            request, "ERR those slots are in %u shards already, or soon will be; `lockstep shard merge` makes fewer",
            before);
    uint32_t total = placement_divide(cluster, 0, SLOT_COUNT, 0);
    if (other_groups(request) + total > DIRECTORY_GROUPS_MAX)
        return shard_refuse(request, "ERR a cluster has at most %d shards and other groups together",
                            DIRECTORY_GROUPS_MAX);
    bool good = (!whole || (exclude_rivals(request) && shard_delete_all(request, GOAL_JOIN))) &&
                shard_delete_all(request, GOAL_FAILURE) && (!whole || shard_delete_all(request, GOAL_HALTED));
    cluster->goals.halted &= !whole;
    for (uint32_t slot = shard->first_slot; slot < shard->end_slot && good; slot++)
        good = !placement_is_cut(&cluster->goals.cuts, slot) || shard_put(request, GOAL_CUT, slot, "1", 1);
    return good && shard_put(request, GOAL_SPLIT_MARK, 0, "1", 1) &&
           shard_put_number(request, GOAL_SETTING, BALANCE_MIN_SHARDS, total);
}

/* ---- merges ---- */

/* Returns how many shards the operator wants to keep, or 0. */
static uint32_t join_all(struct shard_request *request)
{
    uint64_t count;
    if (!front_number(call_argument(request->call, 2), &count) || count == 0 || count > DIRECTORY_GROUPS_MAX)
        return shard_refuse(request, "ERR a cluster has from 1 to %d shards", DIRECTORY_GROUPS_MAX);
    uint32_t before = placement_unite(&request->cluster, (uint32_t)count);
    if (before < count)
        return shard_refuse(request, "ERR the cluster has only %u; `lockstep shard split` makes more shards", before);
    request->cluster.goals.cuts = (struct placement_cuts){0};
    return shard_delete_all(request, GOAL_CUT) ? (uint32_t)count : 0;
}

static uint32_t join_two(struct shard_request *request)
{
    struct placement_cluster *cluster = &request->cluster;
    const struct placement_group *one = ordinary_named(request, 1),
                                 *other = one != NULL ? ordinary_named(request, 2) : NULL;
    if (other == NULL)
        return 0;
    const struct placement_group *lower = one->first_slot < other->first_slot ? one : other,
                                 *upper = lower == one ? other : one;
    if (lower->end_slot != upper->first_slot)
        return shard_refuse(
            request, "ERR only neighbours merge; `lockstep shard list` shows the shards in the order of their slots");
    if (placement_divide(cluster, lower->first_slot, upper->end_slot, 0) > 2)
        return shard_refuse(request,
                            "ERR one of them is about to split; wait for that, or run `lockstep shard cancel`");
    placement_join(&cluster->goals, lower->first_slot, upper->end_slot);
    uint32_t count = placement_divide(cluster, 0, SLOT_COUNT, 0);
    for (const struct placement_group *at = cluster->groups; at < cluster->groups + cluster->group_count; at++)
        count -= placement_is_ordinary(at) && placement_is_cut(&cluster->goals.joins, at->first_slot);
    return cluster->goals.shards_min != 0 && cluster->goals.shards_min < count ? cluster->goals.shards_min : count;
}

static bool put_joins(struct shard_request *request)
{
    const struct placement_cuts *joins = &request->cluster.goals.joins;
    bool good = shard_delete_all(request, GOAL_JOIN);
    for (uint32_t first = 0, end; first < SLOT_COUNT && good; first = end) {
        for (end = first + 1; end < SLOT_COUNT && placement_is_cut(joins, end);)
            end++;
        uint8_t value[4];
        store_u32(value, end);
        good = end == first + 1 || shard_put(request, GOAL_JOIN, first, value, sizeof value);
    }
    return good;
}

struct trial {
    struct shard_request *request;
    struct placement_cuts joins;
};

static void judge_step(void *context, const struct placement_group *group, const struct placement_step *step)
{
    struct trial *trial = context;
    char text[PLACEMENT_TEXT_SIZE];
    if (trial->request->why[0] != '\0')
        return;
    if (step->action == PLACEMENT_REFUSE_MERGE)
        shard_refuse(trial->request, "ERR shard-%u %s", group->number, placement_describe(group, step, text));
    else if (step->action == PLACEMENT_TRANSFER && step->reason != PLACEMENT_REQUESTED && step->receiver == 0 &&
             placement_is_cut(&trial->joins, step->slot))
        shard_refuse(
            trial->request,
            "ERR the balancer would split the result again, because it is too %s; keep more shards, or first run `lockstep shard %s`",
            step->reason == PLACEMENT_HOT ? "busy" : "large for split-bytes or for its nodes",
            step->reason == PLACEMENT_HOT ? "set split-ops 0" : "set split-bytes 0");
}

/* It is tried on the model first, so that a merge which cannot succeed, or would be undone, moves nothing. */
bool shard_merge(struct shard_request *request)
{
    struct placement_cluster *cluster = &request->cluster;
    if (is_halted(cluster))
        return refuse_as_halted(request);
    if (cluster->groups[0].kind == PLACEMENT_UNSHARDED)
        return shard_refuse(request, "ERR the cluster has no shards yet, or its first split has not ended");
    placement_finish_transfers(cluster);
    bool whole = front_same(call_argument(request->call, 1), "INTO");
    uint32_t count = exclude_rivals(request) ? (whole ? join_all : join_two)(request) : 0;
    if (count == 0 || !shard_delete_all(request, GOAL_FAILURE) || !put_joins(request) ||
        !shard_put_number(request, GOAL_SETTING, BALANCE_MIN_SHARDS, count))
        return false;
    struct trial trial = {request, cluster->goals.joins};
    if (placement_settle(cluster, request->call->front->heap, judge_step, &trial) < 0)
        return shard_refuse(request, SHARD_NO_MEMORY);
    return request->why[0] == '\0';
}

/* ---- prefixes ---- */

/* Compares it with the prefixes that are together, or are to be. Those that the balancer has chosen give way. */
static bool fits_among_others(struct shard_request *request, struct span prefix)
{
    struct key_prefix other;
    uint32_t others = 0;
    for (uint64_t place = 0; node_next_wanted_prefix(request->node, &place, &other);) {
        const struct span bytes = key_prefix_span(&other);
        bool overlaps = prefixes_overlap(bytes, prefix);
        if (!span_equal(bytes, prefix) && goal_number_of(bytes) == goal_number_of(prefix))
            return shard_refuse(request, "ERR a prefix that is kept together has the same checksum; choose another");
        if (overlaps && bytes.size != prefix.size && node_prefix_is_operators(request->node, &other))
            return shard_refuse(
                request,
                "ERR a prefix that is kept together begins with this one, or this one begins with it; `lockstep shard list` shows them");
        others += !overlaps;
    }
    return others < KEY_PREFIXES_MAX ||
           shard_refuse(request, "ERR at most %d prefixes can be kept together", KEY_PREFIXES_MAX);
}

/* Without its note the prefix is the operator's. What the operator has kept apart within it is overruled. */
static bool delete_notes_within(struct shard_request *request, struct span prefix)
{
    struct prefix_note note;
    bool good = true;
    for (uint64_t place = 0; node_next_prefix_note(request->node, &place, &note);)
        if (key_begins_with(key_prefix_span(&note.prefix), prefix) &&
            (note.verdict == PREFIX_APART || note.prefix.size == prefix.size))
            good &= prefix_note_delete(&request->goals, &note.prefix);
    return good;
}

static bool may_be_prefix(struct shard_request *request, struct span prefix)
{
    if (prefix.size == 0 || prefix.size > KEY_PREFIX_SIZE_MAX)
        return shard_refuse(request, "ERR a prefix has from 1 to %d bytes", KEY_PREFIX_SIZE_MAX);
    return memchr(prefix.data, '{', prefix.size) == NULL ||
           shard_refuse(request, "ERR a prefix must not have a {; keys with the same hash tag are together anyway");
}

bool shard_together(struct shard_request *request)
{
    const struct directory *directory = node_directory(request->node);
    const struct span bytes = call_argument(request->call, 1);
    const struct key_prefix prefix = key_prefix_of(bytes);
    if (request->call->words.count > 2)
        return shard_refuse(request, "ERR syntax error; it is SHARD.TOGETHER prefix [DRYRUN]");
    if (is_halted(&request->cluster))
        return refuse_as_halted(request);
    if (!may_be_prefix(request, bytes) || !fits_among_others(request, bytes))
        return false;
    const struct directory_group *owner = directory_owner(directory, bytes),
                                 *shard = directory_prefix_shard(directory, &prefix);
    if (owner != NULL)
        return shard_refuse(request, "ERR those keys are together already, in the group %s", owner->name);
    if (shard == NULL && directory->count >= DIRECTORY_GROUPS_MAX)
        return shard_refuse(request, "ERR a cluster has at most %d shards and other groups together",
                            DIRECTORY_GROUPS_MAX);
    return exclude_rivals(request) && shard_delete_all(request, GOAL_FAILURE) &&
           ((delete_notes_within(request, bytes) && node_gather_prefix(request->node, &prefix, &request->goals)) ||
            shard_refuse(request, SHARD_NO_MEMORY));
}

static bool is_stored(const struct node *node, struct goal_entry wanted)
{
    struct goal_entry goal;
    for (uint64_t place = 0; node_goal_at(node, place, &goal); place++)
        if (goal.kind == wanted.kind && goal.number == wanted.number)
            return span_equal(goal.value, wanted.value);
    return wanted.value.size == 0;
}

bool shard_apart(struct shard_request *request)
{
    const struct span bytes = call_argument(request->call, 1);
    const struct key_prefix prefix = key_prefix_of(bytes);
    if (!may_be_prefix(request, bytes) || !exclude_rivals(request))
        return false;
    const struct directory_group *shard = directory_prefix_shard(node_directory(request->node), &prefix);
    if (shard == NULL && !is_stored(request->node, (struct goal_entry){GOAL_GATHER, goal_number_of(bytes), bytes}))
        return shard_refuse(request,
                            "ERR that prefix is not kept together; `lockstep shard list` shows those that are");
    bool good = shard_delete_all(request, GOAL_FAILURE) &&
                node_spread_prefix(request->node, &prefix, &request->goals) &&
                (shard_level(request) < LEVEL_KEPT_PREFIXES ||
                 prefix_note_put(&request->goals, &(struct prefix_note){prefix, PREFIX_APART, 0}));
    return good || shard_refuse(request, SHARD_NO_MEMORY);
}

/* ---- giving up ---- */

/* A merge has lowered min-shards, so the balancer would otherwise finish it by itself. */
static bool keep_present_shards(struct shard_request *request)
{
    const struct placement_cluster *cluster = &request->cluster;
    uint32_t count = 0;
    bool merges = false;
    for (const struct placement_group *at = cluster->groups; at < cluster->groups + cluster->group_count; at++) {
        count += placement_is_ordinary(at);
        merges |= placement_is_ordinary(at) && is_merging(&cluster->goals, at);
    }
    return !merges || count <= cluster->goals.shards_min ||
           shard_put_number(request, GOAL_SETTING, BALANCE_MIN_SHARDS, count);
}

static bool halt_first_split(struct shard_request *request)
{
    return request->cluster.groups[0].kind != PLACEMENT_UNSHARDED || shard_level(request) < LEVEL_STAYING_KEYS ||
           shard_put(request, GOAL_HALTED, 0, "1", 1);
}

/* The failure is for the commands that wait. */
bool shard_cancel(struct shard_request *request)
{
    static const char text[] = "the pending splits, merges and prefixes were cancelled";
    const struct directory *directory = node_directory(request->node);
    return keep_present_shards(request) && halt_first_split(request) && shard_delete_all(request, GOAL_CUT) &&
           shard_delete_all(request, GOAL_JOIN) && shard_delete_all(request, GOAL_GATHER) &&
           shard_delete_all(request, GOAL_SCATTER) &&
           (directory->transfer_count == 0 || shard_put(request, GOAL_STOP, directory->latest_transfer, "1", 1)) &&
           shard_put(request, GOAL_FAILURE, 0, text, sizeof text - 1);
}

/* ---- rivals ---- */

/* The slots at which a shard begins, or is to begin. */
static struct placement_cuts known_borders(const struct node *node)
{
    const struct directory *directory = node_directory(node);
    struct placement_cuts borders = {0};
    struct goal_entry goal;
    for (uint32_t i = 0; i < directory->count; i++)
        if (directory_is_shard(&directory->groups[i]))
            placement_cut(&borders, directory->groups[i].shard.first_slot);
    for (uint64_t place = 0; node_goal_at(node, place, &goal); place++)
        if (goal.kind == GOAL_CUT && goal.number < SLOT_COUNT)
            placement_cut(&borders, goal.number);
    return borders;
}

/* A later entry for the same goal replaces an earlier one. */
static bool is_replaced(struct span rest, struct goal_entry goal)
{
    for (struct goal_entry later; goal_take(&rest, &later);)
        if (later.kind == goal.kind && later.number == goal.number)
            return true;
    return false;
}

/* The group replies OK even if the condition fails. A split of one shard has none, and must not be repeated. */
const char *shard_objection(struct front *front)
{
    struct command command;
    struct span list;
    struct goal_entry goal;
    if (!node_answered_command(front->node, &command) || !argument_next(&command.arguments, &list) ||
        !goal_take(&list, &goal) || goal.kind != GOAL_CONDITION)
        return NULL;
    const struct placement_cuts borders = known_borders(front->node);
    while (goal_take(&list, &goal)) {
        bool is_there = goal.kind == GOAL_CUT && goal.value.size > 0
                            ? placement_is_cut(&borders, goal.number)
                            : goal.kind == GOAL_FAILURE || is_stored(front->node, goal) || is_replaced(list, goal);
        if (!is_there)
            return "-TRYAGAIN another change of the shards came first; repeat the command\r\n";
    }
    return NULL;
}
