/* Commands that concern all groups with keys: those over a whole database, and those that change what each group has a
 * copy of (settings, scripts, functions).
 *
 * All of them may be in a MULTI, and a change of whole databases, functions or settings is a transaction
 * (tx/tx_stages.c). The rest are errands (shards/all_shards.h). So is a change that a transaction cannot make, because
 * a group for study cannot be in one. It is first handed in when each group has just answered a read, and then to all
 * at once. If one fails in between, the client is told so, and repeats it. SWAPDB cannot be repeated, and is refused.
 */
#include "base/hash.h"
#include "front/resp/core/front_text.h"
#include "front/resp/members/membership.h"
#include "front/resp/settings/parameters.h"
#include "front/resp/shards/all_shards.h"
#include "front/resp/shards/join.h"
#include "front/resp/tx/tx.h"
#include "node/capabilities.h"

/* With ALLGROUPS behind its other options, which come in pairs, SCAN covers all groups whatever the scope is. */
static bool scans_all_groups(const struct front_call *call)
{
    return call->spec->op == OP_SCAN && call->words.count % 2 == 1 &&
           command_word_is(call_argument(call, call->words.count - 1), "allgroups");
}

/* The words that the groups get. */
static struct resp_command words_for_groups(const struct front_call *call)
{
    struct resp_command words = call->words;
    words.count -= scans_all_groups(call);
    return words;
}

static bool covers_prefix_groups(const struct front_call *call)
{
    return scans_all_groups(call) || front_covers_prefix_groups(call->front, call->spec->op);
}

/* Can one transaction hold all groups that it covers? */
static bool suits_transaction(const struct front_call *call)
{
    struct front *front = call->front;
    const struct directory *directory = node_directory(front->node);
    if (!front_is_divided(front) || scans_all_groups(call))
        return false;
    for (uint32_t i = 0; i < directory->count && covers_prefix_groups(call); i++)
        if (front_group_has_keys(&directory->groups[i]) &&
            node_calls_hindered(front->node, 0, directory->groups[i].number) != NULL)
            return false;
    return true;
}

bool front_everywhere_may_queue(const struct front_call *call)
{
    /* While the first split is under way, `default` has all keys or refuses the transaction. */
    return !front_is_divided(call->front) || suits_transaction(call);
}

bool front_goes_everywhere(const struct front_call *call)
{
    if (scans_all_groups(call))
        return true;
    if (!covers_prefix_groups(call))
        return front_keys_are_spread(call->front);
    if ((call->spec->key_flags & (KEYS_OF_ALL_GROUPS | KEYS_OF_GROUPS_HERE)) == 0)
        return front_config_is_shared(call);
    /* A gateway hears of new groups late, so it asks before a change. */
    return front_keys_are_spread(call->front) ||
           (call->spec->kind == COMMAND_UPDATE && !node_can(call->front->node)->keep_data);
}

static enum front_outcome answer(struct front_call *call, const struct buffer *value)
{
    if (value->size > 0 && resp_value_size(buffer_span(value)) == value->size)
        connection_answer_new(call->connection, buffer_span(value));
    else
        connection_break(call->connection); /* memory was lacking */
    return FRONT_DONE;
}

static void encode_for_groups(struct front_call *call)
{
    struct buffer *command = &call->connection->errand->command;
    struct resp_command words = words_for_groups(call);
    buffer_clear(command);
    if (call->spec->op == OP_CONFIG_SET)
        (void)front_config_encode(call, command);
    else
        (void)front_encode(command, call->spec->op, front_flags(call->connection), &words, 1);
}

static void join_answers(const struct front_call *call, struct buffer *out)
{
    const struct front *front = call->front;
    const struct errand *errand = call->connection->errand;
    struct span *answers = heap_alloc(front->heap, errand->count * sizeof *answers);
    if (answers == NULL)
        return;
    for (uint32_t i = 0; i < errand->count; i++)
        answers[i] = buffer_span(&errand->parts[i].answer);
    uint64_t random = hash_mix(front->options.seed, front->counters.commands);
    join_from_groups(call->spec->op, answers, errand->count, random, out);
    heap_free(front->heap, answers);
}

/* ---- changing ---- */

static const struct errand_part *first_failure(const struct front_call *call)
{
    const struct errand *errand = call->connection->errand;
    for (const struct errand_part *part = errand->parts; part < errand->parts + errand->count; part++)
        if (join_is_failure(call->spec->op, buffer_span(&part->answer)))
            return part;
    return NULL;
}

static enum front_outcome changed(struct front_call *call)
{
    const struct errand *errand = call->connection->errand;
    const struct errand_part *failed = first_failure(call);
    if (call->spec->op == OP_SCRIPT_FLUSH)
        shard_scripts_forget(call->front);
    if (failed == NULL && call->spec->op == OP_CONFIG_SET)
        return front_execute_plain(call, front_config_set);
    bool alike = true;
    for (uint32_t i = 0; failed != NULL && i < errand->count; i++)
        alike = alike && span_equal(buffer_span(&errand->parts[i].answer), buffer_span(&failed->answer));
    struct buffer *value = &call->front->value;
    buffer_clear(value);
    if (alike) {
        join_answers(call, value);
        return answer(call, value);
    }
    front_print(value, "-INDETERMINATE other groups may have executed it, but group '%s' says: %.*s",
                front_name_of_group(call->front, failed->group), (int)failed->answer.size - 1,
                (const char *)failed->answer.data + 1);
    return answer(call, value);
}

/* Does the directory that `default` has answered with have a group from that number on that the command would miss?
 * Where the node knows of shards, the command finds their heirs by itself. */
static bool misses_new_group(const struct front_call *call, uint32_t number, bool knows_shards)
{
    const struct errand *errand = call->connection->errand;
    struct span bytes = resp_content(buffer_span(&errand->parts[0].answer));
    if (directory_next_number(bytes) <= number)
        return false;
    if (!knows_shards)
        return true;
    struct directory latest;
    directory_init(&latest, call->front->heap);
    bool misses = !directory_decode(bytes, &latest);
    for (uint32_t i = 0; i < latest.count; i++)
        misses |= latest.groups[i].number >= number && front_group_has_keys(&latest.groups[i]);
    directory_free(&latest);
    return misses && covers_prefix_groups(call);
}

static const struct directory_group *group_elsewhere(const struct connection *connection)
{
    const struct front *front = connection->front;
    const struct directory *directory = node_directory(front->node);
    for (uint32_t i = 0; i < directory->count; i++)
        if (front_group_has_keys(&directory->groups[i]) &&
            route_reach(&front->access, &connection->caller, directory->groups[i].number) != ROUTE_HERE)
            return &directory->groups[i];
    return NULL;
}

/* A connection has one transaction at a time, and a change of functions or settings is no part of one that TX.BEGIN
 * has opened. That change also leaves out the groups that are not served here, which a transaction cannot do. */
static bool changes_atomically(const struct front_call *call)
{
    uint16_t op = call->spec->op;
    bool of_copies = op == OP_FUNCTION_LOAD || op == OP_FUNCTION_RESTORE || op == OP_FUNCTION_DELETE ||
                     op == OP_FUNCTION_FLUSH || op == OP_CONFIG_SET || op == OP_IMPORT_BEGIN || op == OP_IMPORT_END;
    if (of_copies && (call->connection->coordinator != NULL || group_elsewhere(call->connection) != NULL))
        return false;
    return (of_copies || tx_is_over_database(op)) && suits_transaction(call);
}

static enum front_outcome hand_in_change(struct front_call *call)
{
    bool is_setting = call->spec->op == OP_CONFIG_SET, is_transaction = changes_atomically(call);
    if (is_transaction && !is_setting)
        return tx_span_call(call);
    encode_for_groups(call);
    if (!is_setting)
        return all_shards_ask(call, false, changed);
    /* The node's own parameters are set afterwards, so the answer must come back to the errand. */
    return is_transaction ? errand_transact(call, changed) : all_shards_change_default_last(call, changed);
}

/* All were asked for the directory. `default` has it; of the others any answer shows that they work. */
static enum front_outcome change(struct front_call *call)
{
    const struct errand *errand = call->connection->errand;
    for (uint32_t i = 0; i < errand->count; i++)
        if (!errand->parts[i].reached)
            return front_refuse_with(call, buffer_span(&errand->parts[i].answer));
    bool is_transaction = changes_atomically(call);
    /* A transaction chooses its groups anew, from what the node has learnt meanwhile. */
    if (misses_new_group(call, is_transaction ? node_directory(call->front->node)->next_number : errand->next_group,
                         is_transaction || errand->sharded)) {
        node_directory_is_outdated(call->front->node);
        return front_refuse(call, "TRYAGAIN a group has just been created; nothing was executed, send it again");
    }
    if (call->spec->op != OP_FUNCTION_LOAD)
        return hand_in_change(call);
    encode_for_groups(call);
    return all_shards_try_library(call, hand_in_change);
}

/* ---- reads ---- */

static enum front_outcome scanned(struct front_call *call)
{
    return answer(call, &call->front->value);
}

static enum front_outcome join(struct front_call *call)
{
    struct front *front = call->front;
    const struct errand *errand = call->connection->errand;
    const struct errand_part *failed = errand_failure(errand);
    uint16_t op = call->spec->op;
    if (failed != NULL)
        return answer(call, &failed->answer);
    if (op == OP_SCRIPT_EXISTS && errand->sharded)
        return shard_scripts_exist(call);
    buffer_clear(&front->value);
    join_answers(call, &front->value);
    return answer(call, &front->value);
}

/* ---- beginning ---- */

enum front_outcome front_everywhere(struct front_call *call)
{
    struct front *front = call->front;
    if ((call->spec->op == OP_SWAPDB && !front_everywhere_may_queue(call)) || front_multi_open(call->connection))
        return front_refuse(
            call,
            "CROSSGROUP this concerns a group that cannot be in a transaction, and so is not atomic, as SWAPDB and "
            "the commands of a MULTI must be; nothing was executed");
    const struct directory_group *missing = covers_prefix_groups(call) ? group_elsewhere(call->connection) : NULL;
    if (missing != NULL && (call->spec->key_flags & KEYS_OF_ALL_GROUPS) != 0) {
        buffer_clear(&front->text);
        front_print(&front->text,
                    "-CROSSGROUP this concerns all groups, and group '%s' is not served here; nothing was executed: "
                    "ask a node that is in all groups%s\r\n",
                    missing->name, route_is_gateway(&front->access) ? "" : ", or a gateway");
        return front_refuse_with(call, buffer_span(&front->text));
    }
    if (!all_shards_begin(call->connection, covers_prefix_groups(call)))
        return FRONT_STALL;
    if (call->spec->kind != COMMAND_READ)
        return errand_look(call, OP_GROUP_DIRECTORY, change);
    encode_for_groups(call);
    return call->spec->op == OP_SCAN ? all_shards_scan(call, scanned) : all_shards_ask(call, true, join);
}
