/* ONCE around a transaction over several groups, and ONCE.ACK of its token.
 *
 * The home keeps the record, and makes it in the step that commits (TX_ONCE in service/kv/once/kv_once.h). A repetition
 * prepares the other groups like a first attempt, finds the record at the home, and is aborted. So a token costs no
 * additional write, and any number of attempts may run at once.
 *
 * The home has not seen the other groups' answers, so the front sends them along. They stand in the order of the
 * commands, with a placeholder for each answer that the deciding step has yet to give; the home appends those. If all
 * answers are the home's there are no placeholders, and the record is the one that the same commands would leave
 * without any other group. That matters when only watched keys are elsewhere, since a repetition need not watch them.
 */
#include "front/resp/core/front_errand.h"
#include "front/resp/memory/front_memory.h"
#include "front/resp/core/front_text.h"
#include "front/resp/tx/coordinator.h"
#include "node/node_shards.h"
#include "service/directory/directory_keys.h"
#include "service/kv/once/kv_once.h"
#include "upgrade/access_keyspace.h"

struct home_search {
    const struct front *front;
    uint32_t group;
};

static bool is_of_home(void *context, struct span key)
{
    const struct home_search *search = context;
    return front_group_of_key(search->front, key) == search->group;
}

/* With its first key, the home can keep a new group from taking over what has made it the home. */
static bool put_fingerprint(struct coordinator *coordinator, struct span fingerprint, struct span commands,
                            uint32_t home)
{
    struct home_search search = {coordinator->front, home};
    struct buffer named = {.heap = coordinator->front->heap};
    struct span words[2] = {[1] = fingerprint};
    bool has_key = false;
    for (struct command command; !has_key && command_next(&commands, &command);)
        has_key = command_find_key(&command, is_of_home, &search, &words[0]);
    if (!has_key || upgrade_keeps_groups_apart(&coordinator->front->access))
        return command_argument(&coordinator->once.arguments, fingerprint);
    bool whole = access_compose(&named, OP_ONCE_KNOWS, words, 2) &&
                 command_argument(&coordinator->once.arguments, buffer_span(&named));
    buffer_free(&named);
    return whole;
}

/* Commands of one group are sent whole, since that group may have taken their fingerprint with a hash key of its own.
 * All shards share the hash key of `default`, and count as one group with it. */
bool once_identify(struct coordinator *coordinator, struct span commands, bool spans, uint32_t home)
{
    const uint64_t hash_key[2] = {coordinator->once.of_script, 0};
    struct buffer sent = {.heap = coordinator->front->heap};
    uint8_t fingerprint[8];
    bool whole = true;
    coordinator->once.only_removes = front_only_remove(commands);
    if (!spans && coordinator->once.of_script && (whole = command_begin(&sent, OP_ONCE, 0, 0) == 0))
        command_end(&sent, 0);
    for (struct command command; whole && command_next(&commands, &command);)
        whole = (command.flags & TRANSACTION_LOCAL) != 0 ||
                buffer_append(&sent, command.whole.data, command.whole.size);
    if (spans)
        store_u64(fingerprint, once_fingerprint(hash_key, buffer_span(&sent)));
    whole = whole && (spans ? put_fingerprint(coordinator, span_of(fingerprint, sizeof fingerprint), buffer_span(&sent),
                                              coordinator->parties[home].group)
                            : command_argument(&coordinator->once.arguments, buffer_span(&sent)));
    buffer_free(&sent);
    return whole;
}

/* ---- answers ---- */

static bool list_known_answers(const struct coordinator *coordinator, struct buffer *out)
{
    const struct route *routes = coordinator->routes;
    uint32_t awaited = coordinator->parties[coordinator->home].count;
    struct span answers[FRONT_GROUPS_MAX];
    for (uint32_t i = 0; i < coordinator->party_count; i++)
        answers[i] = buffer_span(&coordinator->parties[i].answers);
    /* A transfer or a dropped group has brought all keys of the command into one shard since its first attempt. */
    if (coordinator->once.of_script && awaited > 0 &&
        (node_directory(coordinator->front->node)->latest_transfer != 0 ||
         !upgrade_keeps_groups_apart(&coordinator->front->access)))
        return reply_append(out, span_string(ONCE_PLACEHOLDER));
    bool whole = coordinator->once.of_script || reply_array(out, coordinator->route_count);
    for (size_t i = 0; whole && awaited < coordinator->route_count && i < coordinator->route_count; i++) {
        bool to_come = awaited > 0 && routes[i].party == coordinator->home;
        struct span answer = to_come ? span_string(ONCE_PLACEHOLDER) : resp_next(&answers[routes[i].party]);
        whole = answer.size > 0 && reply_append(out, answer);
    }
    return whole;
}

static uint16_t memory_flags_of(const struct coordinator *coordinator)
{
    uint16_t flags = front_memory_flags(coordinator->front, coordinator->parties[coordinator->home].group);
    return coordinator->once.only_removes ? flags & (uint16_t)~KV_FLAG_FULL : flags;
}

bool once_encode(const struct coordinator *coordinator, struct span step, struct buffer *out)
{
    const struct front *front = coordinator->front;
    const struct buffer *first = &coordinator->once.arguments;
    struct buffer known = {.heap = front->heap};
    uint64_t size = AWAIT_EXTRA_SIZE + COMMAND_HEADER_SIZE + 2 * ARGUMENT_HEADER_SIZE + first->size + step.size;
    if (step.size == 0 || !list_known_answers(coordinator, &known) ||
        size + known.size > front->access.command_bytes_max)
        buffer_clear(&known);
    size_t at = command_begin(out, OP_TX_ONCE, memory_flags_of(coordinator), 5);
    bool whole = at != SIZE_MAX && buffer_append(out, first->data, first->size) &&
                 command_argument(out, buffer_span(&known)) && command_argument(out, step);
    if (whole)
        command_end(out, at);
    buffer_free(&known);
    return whole;
}

void once_answer_from(const struct coordinator *coordinator, struct span record, struct buffer *out)
{
    (void)(coordinator->once.of_script ? reply_append(out, record) : once_arrange_answers(record, out));
}

/* ---- ONCE.ACK key token ... ----
 *
 * The key may be any key of the transaction, but the record is in its oldest group. So if the key's group does not have
 * all the tokens, the older groups are asked to forget those of transactions in which the key's group took part. If a
 * shard took part, the record is there, however new that is. So for a key with a prefix the shards are asked too.
 *
 * The records of commands without keys are in `default`, to which no key leads once there are shards. So the key of any
 * shard also stands for `default`. */

enum { FIRST_TOKEN = 2 };

/* How many of the tokens have a record in this node's copy of the group. A gateway has no copy. */
static uint32_t count_recorded(const struct front_call *call, uint32_t group)
{
    struct buffer *reply = &call->front->value;
    uint32_t count = 0;
    for (uint32_t place = FIRST_TOKEN; place < call->words.count; place++) {
        struct span token = call_argument(call, place);
        buffer_clear(reply);
        count += access_read_here(&call->front->access, group, OP_ONCE_KNOWS, &token, reply) &&
                 span_equal(buffer_span(reply), span_string(":1\r\n"));
    }
    return count;
}

static bool key_is_of_shard(const struct front_call *call)
{
    const struct directory *directory = node_directory(call->front->node);
    struct span key = call_argument(call, 1);
    return directory_range_owner(directory, key) != 0 && directory_owner(directory, key) == NULL;
}

/* The shard may have the record as well, if that is older than the first split. */
static bool default_has_record(const struct front_call *call)
{
    return key_is_of_shard(call) && count_recorded(call, 0) > 0;
}

bool tx_ack_may_span(const struct front_call *call, uint32_t group)
{
    return group != 0 && (count_recorded(call, group) < call->words.count - FIRST_TOKEN || default_has_record(call));
}

/* The key of a shard names its own home, so for that no group is asked of which this node has no copy. */
static bool may_be_home(const struct front_call *call, uint32_t group, const struct directory_group *other)
{
    struct node *node = call->front->node;
    bool is_shard = other->shard.standing == SHARD_LISTED;
    if (!is_shard && !front_group_has_keys(other))
        return false;
    if (key_is_of_shard(call))
        return other->number < group && node_hosts(node, other->number);
    return (other->number < group || is_shard) && node_reach_group(node, other->number);
}

/* The other groups that may hold the missing records: those whose copies show them, or else all. */
static uint32_t list_homes(const struct front_call *call, uint32_t group, uint64_t missing,
                           uint32_t groups[FRONT_GROUPS_MAX])
{
    const struct directory *directory = node_directory(call->front->node);
    uint32_t count = 0, holders = 0;
    uint64_t found = 0;
    for (uint32_t i = 0; i <= directory->count; i++) {
        uint32_t candidate = i > 0 ? directory->groups[i - 1].number : 0;
        if ((i > 0 && !may_be_home(call, group, &directory->groups[i - 1])) ||
            node_calls_hindered(call->front->node, group, candidate) != NULL)
            continue;
        uint32_t recorded = count_recorded(call, candidate), place = recorded > 0 ? holders++ : count;
        groups[count] = candidate;
        groups[count++] = groups[place];
        groups[place] = candidate;
        found += recorded;
    }
    return found >= missing ? holders : count;
}

/* An error counts as none: a record that is not forgotten now expires later. */
static uint64_t count_in(const struct buffer *answer)
{
    uint64_t count;
    return answer->size > 0 && answer->data[0] == ':' && front_number(resp_content(buffer_span(answer)), &count) ? count
                                                                                                                 : 0;
}

static enum front_outcome homes_answered(struct front_call *call)
{
    const struct errand *errand = call->connection->errand;
    struct buffer *value = &call->front->value;
    uint64_t count = count_in(&errand->parts[0].kept), tokens = call->words.count - FIRST_TOKEN;
    for (uint32_t i = 0; i < errand->count; i++)
        count += count_in(&errand->parts[i].answer);
    buffer_clear(value);
    (void)reply_integer(value, (int64_t)(count < tokens ? count : tokens)); /* a split copies records */
    connection_answer_new(call->connection, buffer_span(value));
    return FRONT_DONE;
}

/* `group` is the first argument of ONCE_ACK_FOR. */
static void encode_ack_for(const struct front_call *call, struct span group, struct buffer *out)
{
    bool whole = command_begin(out, OP_ONCE_ACK_FOR, 0, call->words.count) == 0 && command_argument(out, group) &&
                 command_argument(out, call->connection->caller.user->name);
    for (uint32_t place = FIRST_TOKEN; whole && place < call->words.count; place++)
        whole = command_argument(out, call_argument(call, place));
    if (whole)
        command_end(out, 0);
    else
        buffer_clear(out);
}

static enum front_outcome own_group_answered(struct front_call *call)
{
    struct connection *connection = call->connection;
    const struct errand_part *part = &connection->errand->parts[0];
    uint64_t forgotten = count_in(&part->answer), tokens = call->words.count - FIRST_TOKEN;
    uint32_t group = part->group, homes[FRONT_GROUPS_MAX], count = 0;
    if (part->answer.data[0] == ':' && (forgotten < tokens || default_has_record(call)))
        count = list_homes(call, group, tokens - forgotten, homes);
    if (count == 0) {
        connection_answer_new(connection, buffer_span(&part->answer));
        return FRONT_DONE;
    }
    errand_free(connection);
    if (!errand_begin(connection, homes, count))
        return FRONT_STALL;
    (void)reply_integer(&connection->errand->parts[0].kept, (int64_t)forgotten);
    uint8_t number[4];
    store_u32(number, group);
    encode_ack_for(call, span_of(number, sizeof number), &connection->errand->command);
    for (uint32_t i = 0; i < count; i++)
        if (homes[i] == 0 && key_is_of_shard(call))
            encode_ack_for(call, span_string(""), &connection->errand->parts[i].command);
    return errand_ask(call, false, homes_answered);
}

enum front_outcome tx_ack(struct front_call *call, uint32_t group)
{
    if (!errand_begin(call->connection, &group, 1))
        return FRONT_STALL;
    (void)front_encode_call(&call->connection->errand->command, call);
    return errand_ask(call, false, own_group_answered);
}
