/* WATCH reads the versions of keys, linearizably; EXEC (front_multi.c) carries them along, and the service does nothing
 * when one has changed. The command WATCH of the service: keys; answers their versions, an array of integers. */

#include "base/number.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_directory.h"
#include "front/resp/multi/multi_state.h"
#include "service/kv/kv_exec.h"
#include "service/kv/call/kv_value.h"

enum { OWNER_SIZE = 12 };
/* In the place of an owner: the key was absent, and the other bits are the number that the next new group would get. */
static const uint32_t BEFORE_GROUP = UINT32_C(1) << 31;

static const char no_memory[] = "OOM no memory left to hold the request";

/* The integer at the start of the values, which it leaves. */
static bool integer_take(struct span *values, int64_t *out)
{
    size_t size = resp_value_size(*values);
    if (size < 4 || values->data[0] != ':' || !number_parse_i64(span_of(values->data + 1, size - 3), out))
        return false;
    values->data += size;
    values->size -= size;
    return true;
}

/* A version is an index in the log of one group, and the key's next owner may write it at the same index. `default` and
 * the shards give up a prefix only if it has no keys, and a split changes their versions. So there only an absent key
 * needs a note: it may come and go with a new group. */
static bool note_owner(struct connection *connection, uint32_t group, uint64_t version)
{
    const struct directory *directory = node_directory(connection->front->node);
    const struct directory_group *listed = directory_find_number(directory, group);
    if (group == 0 || (listed != NULL && directory_is_shard(listed))) {
        if ((version >> KV_WATCHED_ABSENT_SHIFT & 1) == 0)
            return true;
        group = BEFORE_GROUP | directory->next_number;
    }
    uint8_t note[OWNER_SIZE];
    store_u64(note, connection->transaction->watched.size);
    store_u32(note + 8, group);
    return buffer_append(&connection->transaction->owners, note, sizeof note);
}

/* Transfers take numbers too, and only the latest is known to have been one. */
static bool has_dropped_group_from(const struct directory *directory, uint32_t first)
{
    for (uint32_t number = first; number < directory->next_number; number++)
        if (number != directory->latest_transfer && directory_find_number(directory, number) == NULL)
            return true;
    return false;
}

void front_watch_check_owners(struct connection *connection)
{
    struct transaction *transaction = connection->transaction;
    if (transaction->carried_at_version != 0 &&
        node_directory(connection->front->node)->version > transaction->carried_at_version)
        front_watch_invalidate(transaction->watched.data);
    for (size_t at = 0; at < transaction->owners.size; at += OWNER_SIZE) {
        const uint8_t *note = transaction->owners.data + at;
        uint8_t *entry = transaction->watched.data + load_u64(note);
        struct span key = span_of(entry + KV_WATCHED_HEAD_SIZE, load_u32(entry + 8));
        uint32_t owner = load_u32(note + 8);
        if ((owner & BEFORE_GROUP) != 0
                ? has_dropped_group_from(node_directory(connection->front->node), owner & ~BEFORE_GROUP)
                : front_group_of_key(connection->front, key) != owner)
            front_watch_invalidate(entry);
    }
}

/* Adds the keys, which are arguments, with the versions that the group has given, to what is watched. */
static bool versions_take(struct connection *connection, uint32_t group, struct span keys, struct span versions)
{
    struct transaction *transaction = connection->transaction;
    size_t before = transaction->watched.size, owners_before = transaction->owners.size;
    struct span key;
    while (argument_next(&keys, &key)) {
        int64_t version;
        uint8_t *entry = integer_take(&versions, &version) && note_owner(connection, group, (uint64_t)version)
                             ? buffer_grow(&transaction->watched, KV_WATCHED_HEAD_SIZE + key.size)
                             : NULL;
        if (entry == NULL) {
            transaction->watched.size = before;
            transaction->owners.size = owners_before;
            return false;
        }
        store_u64(entry, (uint64_t)version);
        store_u32(entry + 8, (uint32_t)key.size);
        if (key.size > 0)
            memcpy(entry + KV_WATCHED_HEAD_SIZE, key.data, key.size);
    }
    reserve_recount(connection);
    return true;
}

/* ---- keys of several groups ---- */

static enum front_outcome watched_in_groups(struct front_call *call)
{
    struct transaction *transaction = front_transaction_of(call->connection);
    const struct errand *errand = call->connection->errand;
    const struct errand_part *failed = errand_failure(errand);
    bool kept = transaction != NULL;
    for (uint32_t i = 0; failed == NULL && kept && i < errand->count; i++) {
        transaction->group = GROUP_SEVERAL;
        kept = versions_take(call->connection, errand->parts[i].group,
                             kv_key_name(buffer_span(&errand->parts[i].command), COMMAND_HEADER_SIZE),
                             resp_elements(buffer_span(&errand->parts[i].answer)));
    }
    if (!kept)
        return front_group_error(call, no_memory);
    connection_answer_new(call->connection, failed != NULL ? buffer_span(&failed->answer) : span_string("+OK\r\n"));
    return FRONT_DONE;
}

static bool is_of(const struct front_call *call, uint32_t place, uint32_t group)
{
    return front_group_of_key(call->front, call_argument(call, place)) == group;
}

static bool encode_for(const struct front_call *call, struct errand_part *part)
{
    uint32_t count = 0;
    for (uint32_t place = 1; place < call->words.count; place++)
        count += is_of(call, place, part->group);
    bool whole = command_begin(&part->command, OP_WATCH, front_flags(call->connection), count) == 0;
    for (uint32_t place = 1; whole && place < call->words.count; place++)
        whole = !is_of(call, place, part->group) || command_argument(&part->command, call_argument(call, place));
    if (whole)
        command_end(&part->command, 0);
    return whole;
}

static enum front_outcome watch_in_groups(struct front_call *call)
{
    uint32_t groups[FRONT_GROUPS_MAX] = {0}, count = 0;
    for (uint32_t place = 1; place < call->words.count; place++) {
        uint32_t group = front_group_of_key(call->front, call_argument(call, place)), known = 0;
        while (known < count && groups[known] != group)
            known++;
        const char *error = front_reach(call->connection, group, call_argument(call, place));
        if (error != NULL)
            return front_group_error(call, error);
        groups[known] = group;
        count += known == count;
    }
    if (!errand_begin(call->connection, groups, count))
        return FRONT_STALL;
    for (uint32_t i = 0; i < count; i++)
        if (!encode_for(call, &call->connection->errand->parts[i]))
            return front_group_error(call, no_memory);
    return errand_look(call, OP_WATCH, watched_in_groups);
}

/* ---- the commands ---- */

static bool note_keys(struct transaction *transaction, const struct front_call *call)
{
    for (uint32_t i = 1; i < call->words.count; i++) {
        struct span key = call_argument(call, i);
        uint8_t size[4];
        store_u32(size, (uint32_t)key.size);
        if (!buffer_append(&transaction->watching, size, sizeof size) ||
            !buffer_append(&transaction->watching, key.data, key.size))
            return false;
    }
    return true;
}

enum front_outcome front_watch(struct front_call *call)
{
    struct front *front = call->front;
    struct connection *connection = call->connection;
    if (front_multi_open(connection))
        return front_group_error(call, "ERR WATCH inside MULTI is not allowed");
    struct transaction *transaction = front_transaction_of(connection);
    if (transaction == NULL)
        return front_group_error(call, no_memory);
    uint64_t size = front_encoded_size(&call->words, 1);
    if (size > front->access.command_bytes_max ||
        transaction->watched.size + size > connection->limits->query_bytes_max)
        return front_group_error(call, "ERR too many watched keys for the limits of a command");
    struct key_owner owner = front_owner(node_directory(front->node), call->spec, &call->words);
    if (owner.other != owner.group)
        return watch_in_groups(call);
    uint32_t group;
    const char *error = front_route_to(connection, &owner, &group);
    if (error != NULL)
        return front_group_error(call, error);
    if (!front_may_submit(connection, group, true))
        return FRONT_STALL;
    transaction->group = transaction->watched.size > 0 ? transaction->group : GROUP_ANY;
    front_multi_add_group(transaction, group);
    bool by_log = connection->caller.updates > 0;
    struct buffer *bundle = node_request_begin(front->node, group, !by_log);
    buffer_clear(&transaction->watching);
    bool ok = note_keys(transaction, call) &&
              front_encode(bundle, OP_WATCH, front_flags(call->connection), &call->words, 1);
    uint32_t sequence = ok ? connection_slot_add(connection, by_log ? SLOT_UPDATE : SLOT_READ, MEANING_WATCH, &ok) : 0;
    if (!ok) {
        node_request_abandon(front->node, group, !by_log);
        return front_group_error(call, no_memory);
    }
    node_request_commit(front->node, group, !by_log, connection_cookie(connection, sequence));
    front_submitted(connection, group, by_log);
    multi_client_of(connection)->watches = true;
    multi_client_of(connection)->watch_slot = (uint16_t)sequence;
    connection_attend(connection, FRONT_PART_multi);
    return FRONT_DONE;
}

struct span front_watch_answer(struct connection *connection, struct span value)
{
    struct transaction *transaction = connection->transaction;
    uint64_t count;
    size_t head_size;
    if (transaction == NULL || !resp_aggregate(value, &count, &head_size))
        return value; /* an error */
    struct front *front = connection->front;
    bool ok = versions_take(connection, connection->caller.group, buffer_span(&transaction->watching),
                            span_of(value.data + head_size, value.size - head_size));
    buffer_free(&transaction->watching);
    buffer_clear(&front->value);
    if (ok)
        (void)reply_simple(&front->value, "OK");
    else
        (void)reply_error(&front->value, "ERR the versions of the keys could not be kept");
    return buffer_span(&front->value);
}

void front_unwatch(struct front_call *call, struct buffer *reply)
{
    multi_client_of(call->connection)->watches = false;
    if (call->connection->transaction != NULL) {
        /* Inside EXEC the watched keys are done with anyway, and the rest of the transaction is still needed. */
        buffer_free(&call->connection->transaction->watched);
        buffer_free(&call->connection->transaction->owners);
        buffer_clear(&call->connection->transaction->watching);
        call->connection->transaction->carried_at_version = 0;
        if (!call->connection->transaction->open && call->connection->transaction->count == 0)
            call->connection->transaction->group = GROUP_ANY;
    }
    (void)reply_simple(reply, "OK");
}
