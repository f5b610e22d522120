/* An errand to all shards (all_shards.h). */
#include "front/resp/shards/all_shards.h"

#include "base/time.h"
#include "front/resp/cluster/cluster.h"
#include "front/resp/core/front_rules.h"
#include "front/resp/core/front_text.h"
#include "front/resp/shards/shards_rules.h"
#include "service/kv/script/library_trial.h"

static const int64_t LOOK_AGAIN_NS = 5 * NS_PER_MS;

bool all_shards_begin(struct connection *connection, bool with_prefix_groups)
{
    struct node *node = connection->front->node;
    const struct directory *directory = node_directory(node);
    uint32_t groups[FRONT_GROUPS_MAX], count = 0;
    groups[count++] = 0;
    for (const struct directory_group *at = directory->groups; at != NULL && at < directory->groups + directory->count;
         at++)
        if (at->shard.standing == SHARD_LISTED ||
            (with_prefix_groups && front_group_has_keys(at) && node_reach_group(node, at->number)))
            groups[count++] = at->number;
    return errand_begin(connection, groups, cluster_keep_share(connection, groups, count));
}

static bool may_own_slots(const struct front *front, uint32_t number)
{
    const struct directory_group *group = directory_find_number(node_directory(front->node), number);
    return number == 0 || (group != NULL && directory_is_shard(group));
}

static bool wrap(const struct errand *errand, struct errand_part *part)
{
    return all_shards_wrap(buffer_span(&errand->command), errand->read, &part->command);
}

/* Leaves the answer of the inner command in the part. False: the group has not said which slots it has. */
static bool unwrap(struct errand_part *part)
{
    if (part->answer.data[0] != '*')
        return false;
    struct covered covered = all_shards_covered(buffer_span(&part->answer));
    part->first_slot = covered.first_slot;
    part->end_slot = covered.end_slot;
    part->heir = covered.heir;
    memmove(part->answer.data, covered.answer.data, covered.answer.size);
    part->answer.size = covered.answer.size;
    return true;
}

static const struct errand_part *part_from_slot(const struct errand *errand, uint32_t slot)
{
    for (const struct errand_part *part = errand->parts; part < errand->parts + errand->count; part++)
        if (part->first_slot == slot && part->end_slot > slot)
            return part;
    return NULL;
}

/* The first slot that no answer covers although it should, or SLOT_COUNT. `*heir` is the latest heir of the shard that
 * ends there. */
static uint32_t first_gap(const struct connection *connection, uint32_t *heir)
{
    const struct errand *errand = connection->errand;
    *heir = errand->parts[0].heir;
    for (uint32_t slot = 0, wanted;; slot = wanted) {
        for (const struct errand_part *part; (part = part_from_slot(errand, slot)) != NULL; slot = part->end_slot)
            *heir = part->heir;
        if ((wanted = cluster_share_from(connection, slot)) == slot)
            return slot;
    }
}

/* A weak read may have gone to a copy of a parent from before its split. That answer has the heir's keys too. */
static bool is_covered_by_ancestor(const struct errand *errand, const struct errand_part *part)
{
    for (const struct errand_part *other = errand->parts; other < part && part->end_slot > 0; other++)
        if (other->first_slot <= part->first_slot && part->first_slot < other->end_slot)
            return true;
    return false;
}

static enum front_outcome finish(struct front_call *call)
{
    struct errand *errand = call->connection->errand;
    for (uint32_t i = errand->count; i-- > 0;) {
        buffer_clear(&errand->parts[i].command);
        errand->parts[i].settled = false;
        if (is_covered_by_ancestor(errand, &errand->parts[i]))
            errand_remove_part(errand, i);
    }
    errand->alone = NULL;
    errand->then = errand->afterwards;
    return errand->then(call);
}

/* The shard that begins at that slot, if this node has learnt of it and it has not been asked. Otherwise 0. */
static uint32_t shard_from_slot(const struct front *front, const struct errand *errand, uint32_t slot)
{
    const struct directory *directory = node_directory(front->node);
    const struct directory_group *group = directory_find_number(directory, directory_slot_owner(directory, slot));
    if (group == NULL || group->shard.first_slot != slot || !node_reach_group(front->node, group->number))
        return 0;
    for (uint32_t i = 0; i < errand->count; i++)
        if (errand->parts[i].group == group->number)
            return 0;
    return group->number;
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
    return front_refuse(call, call->connection->errand->read
                                  ? "TRYAGAIN this node has not learnt of a new shard in time; send it again"
                                  : "INDETERMINATE this node has not learnt of a new shard in time, so only the other "
                                    "shards have executed it");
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

/* Takes in the answers, and leaves unsettled the part that is to be asked next: a new one for an heir, or `default`. */
static enum step next_step(struct connection *connection)
{
    struct errand *errand = connection->errand;
    bool failed = false;
    errand->has_changed = !errand->read;
    for (struct errand_part *part = errand->parts; part < errand->parts + errand->count; part++) {
        if (part->answer.size == 0)
            return STEP_NO_MEMORY;
        failed |= !part->settled && part->command.size > 0 && !unwrap(part);
        part->settled = true;
    }
    uint32_t heir, slot = first_gap(connection, &heir);
    if (failed || slot == SLOT_COUNT || front_rule_is_off(connection->front, SHARD_SLOTS_UNCHECKED))
        return last_step(errand);
    node_follow_heir(connection->front->node, heir);
    uint32_t group = shard_from_slot(connection->front, errand, slot);
    if (group == 0)
        return STEP_AWAIT_DIRECTORY;
    struct errand_part *part = errand_add_part(connection, group);
    return part != NULL && wrap(connection->errand, part) ? STEP_ASK_NEXT : STEP_NO_MEMORY;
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
    for (struct errand_part *part = errand->parts; part < errand->parts + errand->count; part++) {
        part->first_slot = part->end_slot = part->heir = 0;
        if (may_own_slots(call->front, part->group) && !wrap(errand, part))
            return front_refuse(call, "OOM no memory left to hold the request");
    }
    errand->alone = read ? NULL : reach_heirs_alone;
    return errand_ask(call, read, answered);
}

/* Where the group's slots end according to this node's directory. */
static uint32_t listed_end_slot(const struct directory *directory, uint32_t number)
{
    const struct directory_group *group = directory_find_number(directory, number);
    if (group != NULL)
        return group->shard.end_slot;
    return directory_is_sharded(directory) && directory_reserved_heir(directory, 0) == NULL ? 0 : SLOT_COUNT;
}

enum front_outcome all_shards_change_default_last(struct front_call *call, front_control *then)
{
    struct errand *errand = call->connection->errand;
    bool has_no_slots = errand->sharded && listed_end_slot(node_directory(call->front->node), 0) == 0;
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
    whole = whole && all_shards_wrap(buffer_span(&trial), false, out) && out->size <= front->access.command_bytes_max;
    buffer_free(&trial);
    return whole;
}

enum front_outcome all_shards_try_library(struct front_call *call, front_control *then)
{
    struct errand *errand = call->connection->errand;
    if (!directory_is_sharded(node_directory(call->front->node)) || !errand->sharded || errand->command.size == 0 ||
        !wrap_trial(call->front, buffer_span(&errand->command), &errand->parts[0].command))
        return then(call);
    for (uint32_t i = 1; i < errand->count; i++)
        errand->parts[i].settled = true;
    errand->afterwards = then;
    return errand_ask(call, false, default_has_tried);
}

/* ---- one group at a time ---- */

static enum front_outcome one_answered(struct front_call *call)
{
    struct errand *errand = call->connection->errand;
    struct errand_part *part = &errand->parts[0];
    if (!part->settled && !unwrap(part))
        return finish(call);
    part->settled = true;
    if (part->end_slot < listed_end_slot(node_directory(call->front->node), part->group))
        return await_directory(call);
    errand->until_ns = 0;
    return finish(call);
}

enum front_outcome one_shard_read(struct front_call *call, front_control *then)
{
    struct errand *errand = call->connection->errand;
    if (!front_has_shards(call->front) || !may_own_slots(call->front, errand->parts[0].group))
        return errand_ask(call, true, then);
    errand->read = true;
    errand->afterwards = then;
    if (!wrap(errand, &errand->parts[0]))
        return front_refuse(call, "OOM no memory left to hold the request");
    return errand_ask(call, true, one_answered);
}
