/* An errand to all shards (all_shards.h). */
#include "front/resp/shards/all_shards.h"

#include "base/time.h"
#include "front/resp/core/front_rules.h"
#include "front/resp/core/front_text.h"
#include "front/resp/shards/cluster_share.h"
#include "front/resp/shards/shard_cover.h"
#include "front/resp/shards/shards_rules.h"
#include "service/directory/directory_transfers.h"
#include "service/kv/script/library_trial.h"

static const int64_t LOOK_AGAIN_NS = 5 * NS_PER_MS;

/* Returns how many groups it has chosen. */
static uint32_t choose(struct connection *connection, bool with_prefix_groups, struct shard_area area,
                       uint32_t groups[FRONT_GROUPS_MAX])
{
    struct node *node = connection->front->node;
    const struct directory *directory = node_directory(node);
    bool takes_all = area.end_slot - area.first_slot == SLOT_COUNT;
    uint32_t count = 0;
    groups[count++] = 0;
    for (const struct directory_group *at = directory->groups; at != NULL && at < directory->groups + directory->count;
         at++) {
        bool has_some = at->shard.first_slot < area.end_slot && area.first_slot < at->shard.end_slot;
        if ((at->shard.standing == SHARD_LISTED &&
             (takes_all ? directory_may_own_slots(directory, at->number) : has_some)) ||
            (with_prefix_groups && front_group_has_keys(at) && node_reach_group(node, at->number)))
            groups[count++] = at->number;
    }
    return cluster_keep_share(connection, groups, count);
}

bool all_shards_begin(struct connection *connection, bool with_prefix_groups)
{
    uint32_t groups[FRONT_GROUPS_MAX];
    struct shard_area all = {.end_slot = SLOT_COUNT};
    if (!errand_begin(connection, groups, choose(connection, with_prefix_groups, all, groups)))
        return false;
    connection->errand->with_prefixes = with_prefix_groups;
    return true;
}

bool all_shards_address(struct connection *connection, struct shard_area area)
{
    uint32_t groups[FRONT_GROUPS_MAX];
    connection->errand->scope.area = area;
    connection->errand->sharded = front_keys_are_spread(connection->front);
    return errand_address(connection, groups, choose(connection, false, area, groups));
}

static bool may_own_slots(const struct front *front, uint32_t number)
{
    const struct directory_group *group = directory_find_number(node_directory(front->node), number);
    return number == 0 || (group != NULL && directory_is_shard(group));
}

/* A shard is dropped only when it has no keys. */
static bool is_dropped_shard(const struct front *front, const struct errand_part *part)
{
    return part->is_wrapped && !may_own_slots(front, part->group);
}

/* Leaves the answer of the inner command in the part. False: the group has not said which keys it has. */
static bool unwrap(struct errand_part *part)
{
    if (part->answer.data[0] != '*')
        return false;
    struct covered covered = all_shards_covered(buffer_span(&part->answer));
    struct shard_area range = {.first_slot = covered.first_slot, .end_slot = covered.end_slot};
    buffer_clear(&part->areas);
    if (covered.areas.size > 0)
        (void)buffer_append(&part->areas, covered.areas.data, covered.areas.size);
    else
        (void)shard_area_add(&part->areas, range); /* without the memory, the slots remain a gap */
    part->heir = covered.heir;
    memmove(part->answer.data, covered.answer.data, covered.answer.size);
    part->answer.size = covered.answer.size;
    return true;
}

static enum front_outcome finish(struct front_call *call)
{
    struct errand *errand = call->connection->errand;
    for (uint32_t i = errand->count; i-- > 0;) {
        buffer_clear(&errand->parts[i].command);
        errand->parts[i].settled = false;
        if (errand->parts[i].is_probe && errand->parts[i].answer.data[0] != '-')
            errand_remove_part(errand, i);
    }
    errand->alone = NULL;
    errand->until_ns = 0;
    errand->missing_slots = 0;
    errand->then = errand->afterwards;
    return errand->then(call);
}

/* False: it has waited long enough. */
static bool postpone(struct connection *connection)
{
    struct errand *errand = connection->errand;
    int64_t now_ns = front_clock_ns(connection->front, connection->front->now_ns);
    if (errand->until_ns == 0)
        errand->until_ns = now_ns + errand->patience_ns;
    if (now_ns < errand->until_ns)
        errand_postpone(connection, now_ns + LOOK_AGAIN_NS);
    return now_ns < errand->until_ns;
}

static enum front_outcome await_directory(struct front_call *call)
{
    if (postpone(call->connection))
        return FRONT_STALL;
    return front_refuse(call,
                        call->connection->errand->read
                            ? "TRYAGAIN this node has not found the shard of some slots in time; send it again"
                            : "INDETERMINATE this node has not found the shard of some slots in time, so only the "
                              "other shards have executed it");
}

enum step { STEP_FINISH, STEP_AWAIT_DIRECTORY, STEP_ASK_NEXT, STEP_NO_MEMORY };

/* The groups with keys have answered, or one has failed. */
static enum step last_step(struct errand *errand)
{
    if (!errand->default_waits)
        return STEP_FINISH;
    errand->default_waits = false;
    if (errand_failure(errand) != NULL) {
        errand_remove_part(errand, 0);
        return STEP_FINISH;
    }
    errand->parts[0].settled = false;
    return STEP_ASK_NEXT;
}

/* `default` has named a group that the node did not know when the errand began. */
static enum step ask_new_groups(struct connection *connection)
{
    const struct directory *directory = node_directory(connection->front->node);
    uint32_t groups[FRONT_GROUPS_MAX], count = choose(connection, true, (struct shard_area){0}, groups);
    uint32_t first = connection->errand->next_group, asked = connection->errand->count;
    if (connection->errand->parts[0].heir >= directory->next_number) {
        node_directory_is_outdated(connection->front->node);
        return STEP_AWAIT_DIRECTORY;
    }
    connection->errand->next_group = directory->next_number;
    for (uint32_t i = 0; i < count; i++)
        if (groups[i] >= first && !may_own_slots(connection->front, groups[i]) &&
            errand_add_part(connection, groups[i]) == NULL)
            return STEP_NO_MEMORY;
    return connection->errand->count > asked ? STEP_ASK_NEXT : STEP_FINISH;
}

/* Takes in the answers, and leaves unsettled the parts that are to be asked next: new ones for gaps, or `default`. */
static enum step next_step(struct connection *connection)
{
    struct errand *errand = connection->errand;
    bool failed = false;
    errand->has_changed = !errand->read;
    for (uint32_t i = errand->count; i-- > 0;) {
        struct errand_part *part = &errand->parts[i];
        if (part->answer.size == 0)
            return STEP_NO_MEMORY;
        bool has_failed = !part->settled && part->is_wrapped && !unwrap(part);
        part->settled = true;
        if (has_failed && is_dropped_shard(connection->front, part))
            errand_remove_part(errand, i);
        else
            failed |= has_failed;
    }
    if (failed || front_rule_is_off(connection->front, SHARD_SLOTS_UNCHECKED))
        return last_step(errand);
    bool misses_group = errand->with_prefixes && errand->parts[0].heir >= errand->next_group;
    enum step step = misses_group ? ask_new_groups(connection) : STEP_FINISH;
    if (step != STEP_FINISH)
        return step;
    enum cover cover = shard_cover(connection);
    if (cover == COVER_WAIT) {
        connection->errand->spurns_copies = true;
        node_directory_is_outdated(connection->front->node);
    }
    return cover == COVER_WHOLE  ? last_step(connection->errand)
           : cover == COVER_ASK  ? STEP_ASK_NEXT
           : cover == COVER_WAIT ? STEP_AWAIT_DIRECTORY
                                 : STEP_NO_MEMORY;
}

static enum front_outcome answered(struct front_call *call)
{
    switch (next_step(call->connection)) {
    case STEP_FINISH:
        return finish(call);
    case STEP_AWAIT_DIRECTORY:
        return await_directory(call);
    case STEP_ASK_NEXT:
        return errand_ask(call, call->connection->errand->read, answered);
    case STEP_NO_MEMORY:
        break;
    }
    connection_break(call->connection);
    return FRONT_STALL;
}

/* A change that has been handed in to some shards goes on to their heirs without its client. */
static bool reach_heirs_alone(struct connection *connection)
{
    const struct errand *errand = connection->errand;
    if (!errand->sent)
        return errand->has_changed && errand_send(connection);
    enum step step = next_step(connection);
    return step == STEP_ASK_NEXT ? errand_send(connection) : step == STEP_AWAIT_DIRECTORY && postpone(connection);
}

enum front_outcome all_shards_ask(struct front_call *call, bool read, front_control *then)
{
    struct errand *errand = call->connection->errand;
    if (errand->command.size == 0 || !errand->sharded)
        return errand_ask(call, read, then);
    if (errand->command.size + COMMAND_HEADER_SIZE + ARGUMENT_HEADER_SIZE > call->front->access.command_bytes_max)
        return front_refuse(call, "ERR command larger than the limit command_bytes_max");
    errand->read = read;
    errand->afterwards = then;
    for (uint32_t i = errand->count; i-- > 0;) {
        struct errand_part *part = &errand->parts[i];
        /* The part for `default` covers nothing, so it is never thrown away. Its slots, if any, are a gap. */
        struct shard_area area = i > 0 ? errand->scope.area : (struct shard_area){0};
        buffer_clear(&part->areas);
        if (part->is_for_gap || is_dropped_shard(call->front, part))
            errand_remove_part(errand, i);
        else if (may_own_slots(call->front, part->group) && !shard_cover_wrap(call->connection, part, area))
            return front_refuse(call, "OOM no memory left to hold the request");
    }
    errand->alone = read ? NULL : reach_heirs_alone;
    return errand_ask(call, read, answered);
}

enum front_outcome all_shards_change_default_last(struct front_call *call, front_control *then)
{
    struct errand *errand = call->connection->errand;
    const struct directory *directory = node_directory(call->front->node);
    bool has_no_slots = errand->sharded && directory_is_sharded(directory) &&
                        directory_reserved_heir(directory, 0) == NULL && !directory_may_own_slots(directory, 0);
    errand->default_waits = errand->parts[0].settled = has_no_slots;
    return all_shards_ask(call, false, then);
}

static enum front_outcome default_has_tried(struct front_call *call)
{
    static const char endless[] = "-ERR FUNCTION LOAD timeout";
    struct errand *errand = call->connection->errand;
    struct errand_part *first = &errand->parts[0];
    if (unwrap(first) && first->answer.size >= strlen(endless) &&
        memcmp(first->answer.data, endless, strlen(endless)) == 0)
        return front_refuse_with(call, buffer_span(&first->answer));
    for (uint32_t i = 0; i < errand->count; i++)
        errand->parts[i].settled = false;
    return errand->afterwards(call);
}

/* False: memory is lacking, or the trial would be larger than a command may be. */
static bool wrap_trial(const struct front *front, struct span load, struct buffer *out)
{
    struct command command = {0};
    struct buffer trial = {.heap = front->heap};
    bool whole = command_open(load, &command) &&
                 command_begin(&trial, command.op, command.flags, command.argc + 1) != SIZE_MAX &&
                 command_argument(&trial, span_string(LIBRARY_TRIAL));
    for (struct span argument; whole && argument_next(&command.arguments, &argument);)
        whole = command_argument(&trial, argument);
    if (whole)
        command_end(&trial, 0);
    whole = whole && all_shards_wrap(buffer_span(&trial), false, NULL, out) &&
            out->size <= front->access.command_bytes_max;
    buffer_free(&trial);
    return whole;
}

enum front_outcome all_shards_try_library(struct front_call *call, front_control *then)
{
    struct errand *errand = call->connection->errand;
    if (!front_is_divided(call->front) || !errand->sharded || errand->command.size == 0 ||
        !wrap_trial(call->front, buffer_span(&errand->command), &errand->parts[0].command))
        return then(call);
    for (uint32_t i = 1; i < errand->count; i++)
        errand->parts[i].settled = true;
    errand->afterwards = then;
    return errand_ask(call, false, default_has_tried);
}
