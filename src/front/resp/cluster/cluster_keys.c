/* The commands that look for the keys of slots: CLUSTER COUNTKEYSINSLOT, GETKEYSINSLOT and SLOT-STATS, and CLUSTERSCAN.
 *
 * These commands walk with SCAN, first through `default` and all shards together, and then through each group with a
 * prefix. They pick out the keys here, and other clients are served between the steps. Shards have an index by slot, so
 * they are asked only for the wanted slot, and count its keys without a walk. */
#include <stdio.h>
#include <stdlib.h>

#include "base/number.h"
#include "front/resp/cluster/cluster.h"
#include "front/resp/core/topology/slot_map.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_text.h"
#include "front/resp/shards/all_shards.h"
#include "front/resp/shards/join.h"

enum { ANY_SLOT = SLOT_COUNT, TAG_SIZE_MAX = 8, STEP_KEYS = 2000, SHARD_STEP_KEYS_MIN = 10 };
#define NO_GROUP UINT32_MAX
static const char NO_INTEGER[] = "ERR value is not an integer or out of range";
static const char BAD_SLOT[] = "ERR Invalid or out of range slot";
static const char SYNTAX[] = "ERR syntax error";

/* A walk through the keys. It lies at the beginning of the errand's `kept`, and its results follow it. */
struct walk {
    uint32_t group; /* 0 stands for all shards too */
    uint64_t cursor;
    uint32_t slot;               /* whose keys are wanted, or ANY_SLOT */
    uint64_t found, wanted;      /* keys */
    uint32_t first, last, limit; /* SLOT-STATS: which slots it tells of, and of how many at most */
    int order;                   /* SLOT-STATS: 1 or -1 for rising or falling counts, 0 by slot */
    char tag[TAG_SIZE_MAX + 1];  /* CLUSTERSCAN: of its cursors, by which clients route it */
};

static struct buffer *kept_of(const struct front_call *call)
{
    return &call->connection->errand->kept;
}

static struct walk *walk_of(const struct front_call *call)
{
    return (struct walk *)kept_of(call)->data;
}

static enum front_outcome answer(struct front_call *call)
{
    struct span value = buffer_span(&call->front->value);
    if (value.size == 0 || resp_value_size(value) != value.size)
        return front_refuse(call, "OOM no memory left for the answer");
    connection_answer_new(call->connection, value);
    return FRONT_DONE;
}

/* ---- walking ---- */

/* Of `default` and the groups with a prefix, the one with the lowest number from `number` on, or NO_GROUP. */
static uint32_t key_group_from(const struct front *front, uint32_t number)
{
    const struct directory *directory = node_directory(front->node);
    for (uint32_t i = 0; number > 0 && i < directory->count; i++)
        if (directory->groups[i].number >= number && front_group_has_keys(&directory->groups[i]))
            return directory->groups[i].number;
    return number == 0 ? 0 : NO_GROUP;
}

/* False: no memory. */
static bool address(struct front_call *call)
{
    const struct walk *walk = walk_of(call);
    struct shard_area area = {.end_slot = SLOT_COUNT};
    if (walk->slot != ANY_SLOT)
        area = (struct shard_area){.first_slot = walk->slot, .end_slot = walk->slot + 1};
    if (walk->group == 0)
        return all_shards_address(call->connection, area);
    call->connection->errand->sharded = false;
    return errand_address(call->connection, &walk->group, 1);
}

/* The places of CLUSTERSCAN's options that SCAN has too. */
static bool is_scan_option(const struct front_call *call, uint32_t place)
{
    return !front_same(call_argument(call, place), "slot");
}

/* Sends the next SCAN, with CLUSTERSCAN's own options if that is the command. */
static enum front_outcome step(struct front_call *call, front_control *then)
{
    if (!address(call))
        return front_refuse(call, "OOM no memory left to hold the request");
    struct errand *errand = call->connection->errand;
    const struct walk *walk = walk_of(call);
    bool own_options = call->spec->op == OP_CLUSTERSCAN;
    uint32_t count = own_options ? 1 : 3;
    for (uint32_t place = 2; own_options && place < call->words.count; place += 2)
        count += is_scan_option(call, place) ? 2 : 0;
    char digits[NUMBER_INTEGER_SIZE_MAX];
    struct buffer *command = &errand->command;
    buffer_clear(command);
    if (!buffer_reserve(command, (size_t)front_encoded_size(&call->words, 0) + 3 * sizeof digits))
        return front_refuse(call, "OOM no memory left to hold the request");
    size_t at = command_begin(command, OP_SCAN, front_flags(call->connection), count);
    (void)command_argument(command, span_of(digits, number_print_u64(digits, walk->cursor)));
    if (!own_options) {
        (void)command_argument(command, span_string("COUNT"));
        uint64_t keys = SHARD_STEP_KEYS_MIN + STEP_KEYS / errand->count;
        (void)command_argument(command, span_of(digits, number_print_u64(digits, keys)));
    }
    for (uint32_t place = 2; own_options && place < call->words.count; place += 2) {
        if (!is_scan_option(call, place))
            continue;
        (void)command_argument(command, call_argument(call, place));
        (void)command_argument(command, call_argument(call, place + 1));
    }
    command_end(command, at);
    return all_shards_scan(call, then);
}

static front_control count_in_shards;

/* `room` bytes of zeros follow the walk. */
static enum front_outcome begin(struct front_call *call, const struct walk *walk, size_t room, front_control *then)
{
    if (!errand_begin(call->connection, &walk->group, 1))
        return FRONT_STALL;
    uint8_t *kept = buffer_grow(kept_of(call), sizeof *walk + room);
    if (kept == NULL)
        return front_refuse(call, "OOM no memory left to hold the request");
    memcpy(kept, walk, sizeof *walk);
    memset(kept + sizeof *walk, 0, room);
    bool counts = call->spec->op == OP_CLUSTER_COUNTKEYSINSLOT && front_has_shards(call->front);
    return counts ? count_in_shards(call) : step(call, then);
}

/* Moves the walk on by the reply to its last SCAN, and returns that reply's keys. They lie in front.value. */
static struct span take_step(struct front_call *call)
{
    struct walk *walk = walk_of(call);
    struct span keys = join_scan_keys(buffer_span(&call->front->value), &walk->cursor);
    if (walk->cursor == 0)
        walk->group = key_group_from(call->front, walk->group + 1);
    return keys;
}

/* Counts the keys of the walk's slot, and keeps them if the command lists them. */
static void pick_keys(struct front_call *call, struct span keys)
{
    for (struct span key; walk_of(call)->found < walk_of(call)->wanted && (key = resp_next(&keys)).size > 0;) {
        struct walk *walk = walk_of(call);
        if (walk->slot != ANY_SLOT && slot_of_key(resp_content(key)) != walk->slot)
            continue;
        walk->found++;
        if (call->spec->op != OP_CLUSTER_COUNTKEYSINSLOT)
            (void)reply_append(kept_of(call), key); /* answer() notices if one is missing */
    }
}

static void reply_picked(const struct front_call *call, struct buffer *reply)
{
    const struct buffer *kept = kept_of(call);
    (void)reply_array(reply, walk_of(call)->found);
    (void)reply_append(reply, span_of(kept->data + sizeof(struct walk), kept->size - sizeof(struct walk)));
}

/* True: the connection's mode refuses the command, which has been answered. */
static bool is_refused(struct front_call *call)
{
    buffer_clear(&call->front->value);
    if (!cluster_refuses(call, &call->front->value))
        return false;
    (void)front_refuse_value(call);
    return true;
}

static bool read_slot(struct span text, uint32_t *slot)
{
    uint64_t number;
    if (!front_number(text, &number) || number >= SLOT_COUNT)
        return false;
    *slot = (uint32_t)number;
    return true;
}

/* ---- COUNTKEYSINSLOT and GETKEYSINSLOT ---- */

static front_control slot_walked;

static enum front_outcome walk_on(struct front_call *call)
{
    const struct walk *walk = walk_of(call);
    if (walk->group != NO_GROUP && walk->found < walk->wanted)
        return step(call, slot_walked);
    buffer_clear(&call->front->value);
    if (call->spec->op == OP_CLUSTER_COUNTKEYSINSLOT)
        (void)reply_integer(&call->front->value, (int64_t)walk->found);
    else
        reply_picked(call, &call->front->value);
    return answer(call);
}

static enum front_outcome slot_walked(struct front_call *call)
{
    pick_keys(call, take_step(call));
    return walk_on(call);
}

static enum front_outcome shards_counted(struct front_call *call)
{
    const struct errand *errand = call->connection->errand;
    if (errand_failure(errand) != NULL)
        return front_refuse_with(call, buffer_span(&errand_failure(errand)->answer));
    uint64_t count;
    for (uint32_t i = 0; i < errand->count; i++)
        if (front_number(resp_content(buffer_span(&errand->parts[i].answer)), &count))
            walk_of(call)->found += count;
    walk_of(call)->group = key_group_from(call->front, 1);
    return walk_on(call);
}

static enum front_outcome count_in_shards(struct front_call *call)
{
    if (!address(call) ||
        command_begin(&call->connection->errand->command, OP_DBSIZE, front_flags(call->connection), 0) != 0)
        return front_refuse(call, "OOM no memory left to hold the request");
    command_end(&call->connection->errand->command, 0);
    return all_shards_ask(call, true, shards_counted);
}

/* Tools take a master with keys in a slot for an owner of it. So the spare master tells only of its own slot, and so
 * does a leader of shards in cluster mode. */
static enum front_outcome walk_slot(struct front_call *call, uint32_t slot, uint64_t wanted)
{
    struct slot_map map;
    slot_map_of(call->connection, &map);
    const struct map_node *owner = slot_map_owner(&map, slot);
    bool only_own = map.by_shards
                        ? cluster_mode_of(call->connection) == CLIENT_MODE_CLUSTER && map_node_is_master(&map.nodes[0])
                        : cluster_shows_no_keys(call->connection);
    const struct walk walk = {.slot = slot, .wanted = wanted};
    if (owner == NULL || owner->self || !only_own)
        return begin(call, &walk, 0, slot_walked);
    connection_answer_new(call->connection,
                          span_string(call->spec->op == OP_CLUSTER_COUNTKEYSINSLOT ? ":0\r\n" : "*0\r\n"));
    return FRONT_DONE;
}

enum front_outcome cluster_countkeysinslot(struct front_call *call)
{
    int64_t slot;
    if (is_refused(call))
        return FRONT_DONE;
    if (!number_parse_i64(call_argument(call, 2), &slot))
        return front_refuse(call, NO_INTEGER);
    if (slot < 0 || slot >= SLOT_COUNT)
        return front_refuse(call, "ERR Invalid slot");
    return walk_slot(call, (uint32_t)slot, UINT64_MAX);
}

enum front_outcome cluster_getkeysinslot(struct front_call *call)
{
    int64_t slot, wanted;
    if (is_refused(call))
        return FRONT_DONE;
    if (!number_parse_i64(call_argument(call, 2), &slot) || !number_parse_i64(call_argument(call, 3), &wanted))
        return front_refuse(call, NO_INTEGER);
    if (slot < 0 || slot >= SLOT_COUNT || wanted < 0)
        return front_refuse(call, "ERR Invalid slot or number of keys");
    return walk_slot(call, (uint32_t)slot, (uint64_t)wanted);
}

/* ---- SLOT-STATS ---- */

struct slot_count {
    int64_t rank; /* the count, times the walk's order */
    uint64_t count;
    uint32_t slot;
};

static int compare_counts(const void *left, const void *right)
{
    const struct slot_count *a = left, *b = right;
    return a->rank != b->rank ? (a->rank > b->rank ? 1 : -1) : (a->slot > b->slot) - (a->slot < b->slot);
}

static enum front_outcome stats_walked(struct front_call *call)
{
    struct span keys = take_step(call);
    struct walk *walk = walk_of(call);
    struct slot_count *counts = (struct slot_count *)(kept_of(call)->data + sizeof *walk);
    for (struct span key; (key = resp_next(&keys)).size > 0;) {
        uint32_t slot = slot_of_key(resp_content(key));
        if (slot >= walk->first && slot <= walk->last)
            counts[slot - walk->first].count++;
    }
    if (walk->group != NO_GROUP)
        return step(call, stats_walked);
    struct slot_map map;
    slot_map_of(call->connection, &map);
    uint32_t size = 0;
    for (const struct slot_range *range = map.ranges; range < map.ranges + map.range_count; range++) {
        uint32_t slot = range->first > walk->first ? range->first : walk->first;
        for (; range->master == map.nodes[0].master && slot <= range->last && slot <= walk->last; slot++) {
            uint64_t count = counts[slot - walk->first].count;
            counts[size++] = (struct slot_count){(int64_t)count * walk->order, count, slot};
        }
    }
    uint32_t told = size < walk->limit ? size : walk->limit;
    qsort(counts, size, sizeof *counts, compare_counts);
    struct buffer *reply = &call->front->value;
    buffer_clear(reply);
    (void)reply_array(reply, told);
    for (uint32_t i = 0; i < told; i++)
        front_print(reply, "*2\r\n:%u\r\n%%1\r\n$9\r\nkey-count\r\n:%llu\r\n", counts[i].slot,
                    (unsigned long long)counts[i].count);
    return answer(call);
}

/* These two return NULL, or the error. */
static const char *read_slots_range(const struct front_call *call, struct walk *walk)
{
    if (!read_slot(call_argument(call, 3), &walk->first) || !read_slot(call_argument(call, 4), &walk->last))
        return BAD_SLOT;
    if (walk->first <= walk->last)
        return NULL;
    buffer_clear(&call->front->text);
    front_print(&call->front->text, "ERR Start slot number %u is greater than end slot number %u", walk->first,
                walk->last);
    return front_error_text(call->front);
}

static const char *read_order(const struct front_call *call, struct walk *walk)
{
    if (!front_same(call_argument(call, 3), "key-count"))
        return "ERR Unrecognized sort metric for ORDERBY.";
    uint32_t limits = 0, orders = 0;
    walk->order = -1;
    for (uint32_t place = 4; place < call->words.count; place++) {
        struct span word = call_argument(call, place);
        uint64_t limit;
        if (front_same(word, "limit") && place + 1 < call->words.count) {
            if (!front_number(call_argument(call, ++place), &limit) || limit < 1 || limit > SLOT_COUNT)
                return "ERR Limit has to lie in between 1 and 16384 (maximum number of slots).";
            walk->limit = (uint32_t)limit;
            limits++;
        } else if (front_same(word, "asc") || front_same(word, "desc")) {
            walk->order = front_same(word, "asc") ? 1 : -1;
            orders++;
        } else {
            return SYNTAX;
        }
        if (limits > 1 || orders > 1)
            return "ERR Multiple filters of the same type are disallowed.";
    }
    return NULL;
}

static bool has_own_slot(const struct connection *connection, const struct walk *walk)
{
    struct slot_map map;
    slot_map_of(connection, &map);
    for (const struct slot_range *range = map.ranges; range < map.ranges + map.range_count; range++)
        if (range->master == map.nodes[0].master && range->first <= walk->last && range->last >= walk->first)
            return true;
    return false;
}

/* A node tells of its master's slots, so clients that ask all masters hear of each slot once. */
enum front_outcome cluster_slot_stats(struct front_call *call)
{
    if (is_refused(call))
        return FRONT_DONE;
    struct walk walk = {.slot = ANY_SLOT, .last = SLOT_COUNT - 1, .limit = SLOT_COUNT};
    bool by_range = front_same(call_argument(call, 2), "slotsrange") && call->words.count == 5;
    if (!by_range && !front_same(call_argument(call, 2), "orderby")) {
        front_wrong_subcommand(call, &call->front->value);
        return front_refuse_value(call);
    }
    const char *error = by_range ? read_slots_range(call, &walk) : read_order(call, &walk);
    if (error != NULL)
        return front_refuse(call, error);
    if (!has_own_slot(call->connection, &walk)) {
        (void)reply_array(&call->front->value, 0);
        return answer(call);
    }
    return begin(call, &walk, (walk.last - walk.first + 1) * sizeof(struct slot_count), stats_walked);
}

/* ---- CLUSTERSCAN ----
 *
 * A cursor is "GROUP-{TAG}-POSITION". Clients send the command to the owner of the cursor's slot, which the tag gives.
 * The position is SCAN's cursor in that group, and means the same at every node. */

static enum front_outcome scanned(struct front_call *call)
{
    pick_keys(call, take_step(call));
    const struct walk *walk = walk_of(call);
    char cursor[4 * NUMBER_INTEGER_SIZE_MAX + TAG_SIZE_MAX] = "0";
    if (walk->group != NO_GROUP)
        snprintf(cursor, sizeof cursor, "%u-{%s}-%llu", walk->group, walk->tag, (unsigned long long)walk->cursor);
    struct buffer *reply = &call->front->value;
    buffer_clear(reply);
    (void)reply_array(reply, 2);
    (void)reply_bulk(reply, span_string(cursor));
    reply_picked(call, reply);
    return answer(call);
}

/* Takes the bytes before the first `end` off `rest`, and that end too. False: there is no such end. */
static bool take_until(struct span *rest, const char *end, struct span *taken)
{
    size_t size = strlen(end);
    for (size_t at = 0; at + size <= rest->size; at++) {
        if (memcmp(rest->data + at, end, size) != 0)
            continue;
        *taken = span_of(rest->data, at);
        *rest = span_of(rest->data + at + size, rest->size - at - size);
        return true;
    }
    return false;
}

static bool read_cursor(struct span text, struct walk *walk)
{
    struct span head, tag;
    uint64_t number;
    if (!take_until(&text, "-{", &head) || !take_until(&text, "}-", &tag))
        return false;
    if (!front_number(head, &number) || number >= NO_GROUP || !front_number(text, &walk->cursor) || tag.size == 0 ||
        tag.size > TAG_SIZE_MAX)
        return false;
    walk->group = (uint32_t)number;
    memcpy(walk->tag, tag.data, tag.size);
    return true;
}

/* Every slot is that of some number below 110,000. */
static void find_tag(uint32_t slot, char tag[TAG_SIZE_MAX + 1])
{
    char digits[NUMBER_INTEGER_SIZE_MAX];
    struct span text = span_string("0");
    for (uint64_t number = 1; slot != ANY_SLOT && slot_of_key(text) != slot; number++)
        text = span_of(digits, number_print_u64(digits, number));
    memcpy(tag, text.data, text.size);
}

/* NULL, or the error. SCAN checks the other options. */
static const char *read_scan(const struct front_call *call, struct walk *walk)
{
    bool first = front_same(call_argument(call, 1), "0");
    if (!first && !read_cursor(call_argument(call, 1), walk))
        return "ERR Invalid cursor";
    if (call->words.count % 2 != 0)
        return SYNTAX;
    for (uint32_t place = 2; place < call->words.count; place += 2) {
        if (is_scan_option(call, place))
            continue;
        if (walk->slot != ANY_SLOT)
            return "ERR SLOT option can only be specified once";
        if (!read_slot(call_argument(call, place + 1), &walk->slot))
            return BAD_SLOT;
    }
    if (first)
        find_tag(walk->slot, walk->tag);
    bool mismatch = walk->slot != ANY_SLOT && slot_of_key(span_string(walk->tag)) != walk->slot;
    return mismatch ? "ERR Cursor slot mismatch with SLOT argument" : NULL;
}

enum front_outcome cluster_scan(struct front_call *call)
{
    if (is_refused(call))
        return FRONT_DONE;
    struct walk walk = {.slot = ANY_SLOT, .wanted = UINT64_MAX};
    const char *error = read_scan(call, &walk);
    if (error != NULL)
        return front_refuse(call, error);
    uint32_t group = key_group_from(call->front, walk.group);
    if (group == NO_GROUP) { /* the last group has been dropped */
        (void)reply_append(&call->front->value, span_string("*2\r\n$1\r\n0\r\n*0\r\n"));
        return answer(call);
    }
    if (group != walk.group)
        walk.cursor = 0;
    walk.group = group;
    error = front_reach(call->connection, group, call_argument(call, 1));
    return error != NULL ? front_refuse(call, error) : begin(call, &walk, 0, scanned);
}
