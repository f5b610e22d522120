/* What a node tells its groups unasked, once after it has started or they were made: to those beside `default`, the
 * settings, functions and scripts of that one, and an import that is under way. A group takes those only the first time
 * (OP_INHERIT). This is handed in before anything of this node's clients that could depend on it.
 *
 * And before a handover: that the leases of its clients are not to end with it, however long it stays away. */
#include "base/time.h"
#include "front/resp/settings/parameters.h"
#include "front/resp/groups/groups_state.h"
#include "node/capabilities.h"
#include "node/node_copy.h"
#include "node/node_members.h"
#include "node/node_shards.h"
#include "node/node_topics.h"
#include "service/kv/kv_import.h"
#include "service/kv/script/script_rows.h"
#include "service/kv/store/kv_row.h"

static const int64_t AGAIN_NS = NS_PER_S;

/* Has this node's copy of `default` all that came before the group? Not while it executes its log again. */
static bool can_bequeath(const struct front *front, uint32_t group)
{
    struct node_group_status first;
    return node_group_status(front->node, 0, &first) && !first.adopting &&
           first.state_index >= directory_find_number(node_directory(front->node), group)->created;
}

/* Appends a command as one argument, unless that would make the inheritance larger than a command may be. */
static bool bequeath(struct front *front, struct buffer *out, uint16_t op, const struct span *words, uint32_t count)
{
    buffer_clear(&front->text);
    if (!access_compose(&front->text, op, words, count))
        return false;
    if (out->size + ARGUMENT_HEADER_SIZE + front->text.size > front->access.command_bytes_max)
        return true;
    store_u32(out->data + COMMAND_COUNT_AT, load_u32(out->data + COMMAND_COUNT_AT) + 1);
    return command_argument(out, buffer_span(&front->text));
}

/* `out` is empty. It fails while the copy executes a part of its log that is older than functions. */
static bool inheritance_encode(struct front *front, struct buffer *out)
{
    struct shared_settings settings = front_settings_now(front);
    struct buffer *functions = &front->value;
    struct span dump = span_string("dump");
    buffer_clear(&front->text);
    buffer_clear(functions);
    if (!front_settings_encode(&settings, &front->text) || command_begin(out, OP_INHERIT, 0, 1) != 0 ||
        !command_argument(out, buffer_span(&front->text)) ||
        !access_read_here(&front->access, 0, OP_FUNCTION_DUMP, &dump, functions) ||
        front_fate_of(buffer_span(functions)) != FATE_DONE)
        return false;
    struct span restore[] = {span_string("restore"), resp_content(buffer_span(functions)), span_string("replace")};
    bool whole = bequeath(front, out, OP_FUNCTION_RESTORE, restore, 3);
    const struct kv *first = node_topics(front->node);
    if (whole && first != NULL && kv_import_state(first) == IMPORT_UNDER_WAY)
        whole = bequeath(front, out, OP_IMPORT_BEGIN, NULL, 0);
    const struct items scripts = first != NULL ? kv_row_items(first, SCRIPT_LOADED) : (struct items){0};
    struct items_cursor cursor = items_from(&scripts, 0);
    for (struct item script; whole && items_next(&cursor, &script);)
        whole = bequeath(front, out, OP_SCRIPT_LOAD, (struct span[]){span_string("load"), script.value}, 2);
    if (whole)
        command_end(out, 0);
    return whole;
}

static bool binds_leases_in(struct front *front, uint32_t group, struct span node)
{
    buffer_clear(&front->value);
    return access_read_here(&front->access, group, OP_LOCK_BOUND, &node, &front->value) &&
           span_equal(buffer_span(&front->value), span_string(":1\r\n"));
}

bool front_binds_leases(struct front *front)
{
    uint8_t node[4];
    uint32_t groups[FRONT_GROUPS_MAX], count = front_key_groups(front, groups);
    store_u32(node, node_id(front->node));
    for (uint32_t i = 0; i < count; i++)
        if (binds_leases_in(front, groups[i], span_of(node, sizeof node)))
            return true;
    return false;
}

static bool unbinding_encode(struct front *front, uint32_t group, struct buffer *out)
{
    uint8_t bytes[4];
    store_u32(bytes, node_id(front->node));
    struct span node = span_of(bytes, sizeof bytes);
    return binds_leases_in(front, group, node) && access_compose(out, OP_LOCK_UNBIND, &node, 1);
}

static void unbound(const struct ask *ask, const struct answer *answer)
{
    (void)answer;
    known_group_of(ask->context, ask->group)->marks |= MARK_UNBOUND;
}

/* Once, so that a shard without a quorum holds the handover up for one request-timeout at most. */
static bool unbind_in(struct front *front, uint32_t group)
{
    uint8_t bytes[4];
    store_u32(bytes, node_id(front->node));
    uint16_t marks = known_group_of(&front->access, group)->marks;
    if ((marks & MARK_UNBINDING) != 0)
        return (marks & MARK_UNBOUND) != 0;
    buffer_clear(&front->other);
    bool composed = access_compose(&front->other, OP_LOCK_UNBIND, &(struct span){bytes, sizeof bytes}, 1);
    const struct ask ask = {
        .group = group, .command = buffer_span(&front->other), .done = unbound, .context = &front->access};
    if (composed && ask_begin(&front->access, &ask))
        known_group_of(&front->access, group)->marks |= MARK_UNBINDING;
    return false;
}

/* A shard binds leases to any node, and a script can take one unseen. So each shard is told, unless front_binds_leases
 * reads a copy of it that serves this node's clients. So is each group with a prefix, where a lease stays bound to a
 * node that was a member when it was taken. */
bool front_unbind_in_shards(struct front *front)
{
    const struct directory *directory = node_directory(front->node);
    bool done = true;
    for (uint32_t i = 0; i < directory->count; i++) {
        const struct directory_group *group = &directory->groups[i];
        uint64_t index;
        bool has_prefix = front_group_has_keys(group);
        bool may_bind = has_prefix || group->shard.standing == SHARD_LISTED ||
                        directory_slot_owner(directory, group->shard.first_slot) == group->number;
        bool is_read = (has_prefix || group->shard.standing == SHARD_LISTED) &&
                       node_copy_index(front->node, group->number, &index);
        if (may_bind && !is_read && node_reaches_remotely(front->node, group->number))
            done &= unbind_in(front, group->number);
    }
    return done;
}

static bool is_to_inherit(const struct known_group *known)
{
    return known->number != 0 && (known->marks & MARK_INHERITED) == 0;
}

static void told(const struct ask *ask, const struct answer *answer)
{
    struct front *front = ask->context;
    if (!node_reach_group(front->node, ask->group))
        return;
    struct known_group *known = known_group_of(&front->access, ask->group);
    known->marks &= (uint16_t)~MARK_TELLING;
    if (answer->kind != ANSWER_VALUE)
        groups_of(front)->upkeep_ns = front->now_ns + AGAIN_NS;
    else
        known->marks |= MARK_INHERITED;
    groups_of(front)->upkeep_done &= !is_to_inherit(known);
    front_wake(front, FRONT_PART_groups);
}

static bool encode(struct front *front, const struct known_group *known, struct buffer *out)
{
    buffer_clear(out);
    if (is_to_inherit(known))
        return inheritance_encode(front, out);
    return front->handover.leaves && unbinding_encode(front, known->number, out);
}

/* It begins no ask that would have to wait, since what there is to tell may change meanwhile. */
static void tell(struct front *front, struct known_group *known)
{
    uint32_t group = known->number;
    if ((known->marks & MARK_TELLING) != 0 || !(is_to_inherit(known) || front->handover.leaves) ||
        !node_request_room(front->node, group, false) || (is_to_inherit(known) && !can_bequeath(front, group)) ||
        !encode(front, known, &front->other))
        return;
    const struct ask ask = {.group = group, .command = buffer_span(&front->other), .done = told, .context = front};
    if (ask_begin(&front->access, &ask))
        known->marks |= MARK_TELLING;
}

bool front_upkeep_is_done(const struct front *front)
{
    const struct groups_state *groups = groups_of(front);
    return groups->upkeep_done && groups->upkeep_changes == node_group_changes(front->node) && !front->handover.leaves;
}

void front_upkeep_turn(struct front *front)
{
    if (front_upkeep_is_done(front) || front->now_ns < groups_of(front)->upkeep_ns)
        return;
    uint64_t changes = node_group_changes(front->node);
    uint32_t groups[FRONT_GROUPS_MAX], count = front_key_groups(front, groups), untold = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct known_group *known = known_group_of(&front->access, groups[i]);
        if (groups[i] != 0 && directory_is_shard(directory_find_number(node_directory(front->node), groups[i])))
            known->marks |= MARK_INHERITED; /* it has its parent's settings and functions */
        tell(front, known);
        untold += (known->marks & MARK_TELLING) == 0 && is_to_inherit(known);
    }
    groups_of(front)->upkeep_done = untold == 0 || !node_can(front->node)->keep_data; /* then it has nothing to tell */
    groups_of(front)->upkeep_changes = changes;
}
