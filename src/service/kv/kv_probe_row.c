/* Which leaves of a long row a command is likely to read (kv_probe_row.h).
 *
 * Only those are named that follow from the arguments and from what is in memory: the leaves of a field or member,
 * those at the ends, and the first of a range. What a command finds only on its way is read when it gets there.
 *
 * Nobody has checked the arguments yet. Those that make no sense name any leaves, or none. */
#include "service/kv/kv_probe_row.h"

#include "base/compare.h"
#include "base/number.h"
#include "service/commands.h"
#include "service/kv/store/kv_section.h"
#include "service/kv/types/queue/kv_queue.h"
#include "service/kv/types/stream/kv_stream_call.h"
#include "service/kv/types/stream/kv_stream_key.h"
#include "service/kv/types/zset/kv_zset.h"

enum { LEAVES_MAX = 64 }; /* of one range */
#define ALL_ITEMS (UINT64_C(1) << 62)

/* ---- arguments ---- */

/* The first behind the command's name has the place 0. One that is missing is empty. */
static struct span word_at(const struct probed_row *row, uint32_t place)
{
    struct span rest = row->command->arguments, word;
    for (uint32_t at = 0; argument_next(&rest, &word); at++)
        if (at == place)
            return word;
    return span_of("", 0);
}

/* The place of an option, which is sought from `first` on; or the number of arguments. */
static uint32_t place_of(const struct probed_row *row, uint32_t first, const char *option)
{
    struct span rest = row->command->arguments, word;
    uint32_t place = 0;
    while (argument_next(&rest, &word) && (place < first || !command_word_is(word, option)))
        place++;
    return place;
}

static bool has_option(const struct probed_row *row, uint32_t first, const char *option)
{
    return place_of(row, first, option) < row->command->argc;
}

static uint64_t count_at(const struct probed_row *row, uint32_t place, uint64_t usual)
{
    int64_t count;
    return number_parse_i64(word_at(row, place), &count) && count >= 0 ? smaller((uint64_t)count, ALL_ITEMS) : usual;
}

/* A bound of a range of scores or ids, without the mark that leaves it out. */
static struct span bound_at(const struct probed_row *row, uint32_t place)
{
    struct span word = word_at(row, place);
    return word.size > 0 && word.data[0] == '(' ? span_of(word.data + 1, word.size - 1) : word;
}

/* ---- leaves ---- */

/* From the rank `begin` up to, but without, `end`. */
static void want_ranks(const struct probed_row *row, uint64_t begin, uint64_t end)
{
    end = smaller(end, items_count(&row->items));
    for (int leaves = 0; leaves < LEAVES_MAX && begin < end; leaves++) {
        const struct items_residence leaf = items_residence_at(&row->items, begin);
        kv_probe_want(row->kv, leaf.value);
        begin = leaf.end;
    }
}

static void want_before(const struct probed_row *row, uint64_t end, uint64_t count)
{
    want_ranks(row, end - smaller(count, end), end);
}

/* Names the leaf in which a search for the key ends. What it finds is in that leaf, or is the first of the next. */
struct vicinity {
    uint64_t begin, end;
};

static struct vicinity want_near(const struct probed_row *row, struct item_key key)
{
    uint64_t begin = items_rank_near(&row->items, &key);
    const struct items_residence leaf = items_residence_at(&row->items, begin);
    kv_probe_want(row->kv, leaf.value);
    return (struct vicinity){begin, leaf.end};
}

static void want_from(const struct probed_row *row, struct item_key key, uint64_t count)
{
    uint64_t rank = want_near(row, key).end;
    want_ranks(row, rank, rank + count);
}

/* A command looks for both bounds, and then walks so many items from one of them. */
static void want_between(const struct probed_row *row, struct item_key low, struct item_key high, uint64_t count,
                         bool backwards)
{
    uint64_t begin = want_near(row, low).end, end = want_near(row, high).begin;
    if (begin >= end)
        return;
    count = smaller(count, end - begin);
    if (backwards)
        want_before(row, end, count);
    else
        want_ranks(row, begin, begin + count);
}

/* The arguments at those places count among `length` elements, as in LRANGE. */
static void want_indexes(const struct probed_row *row, uint32_t last_place, uint64_t length, bool from_end)
{
    int64_t first, last, count = (int64_t)length;
    if (!number_parse_i64(word_at(row, 1), &first) || !number_parse_i64(word_at(row, last_place), &last))
        return;
    first = first >= 0 ? first : first < -count ? 0 : first + count;
    last = last < 0 ? last + count : last < count ? last : count - 1;
    if (first <= last && from_end)
        want_ranks(row, (uint64_t)(count - 1 - last), (uint64_t)(count - first));
    else if (first <= last)
        want_ranks(row, (uint64_t)first, (uint64_t)last + 1);
}

/* ---- lists ---- */

static void probe_list(const struct probed_row *row)
{
    uint64_t length = items_count(&row->items);
    /* clang-format off */
    switch (row->command->op) {
    case OP_LPUSH: case OP_LPUSHX: case OP_BLPOP:
        want_ranks(row, 0, 1);
        break;
    case OP_RPUSH: case OP_RPUSHX: case OP_BRPOP:
        want_before(row, length, 1);
        break;
    case OP_LPOP:
        want_ranks(row, 0, count_at(row, 1, 1));
        break;
    case OP_RPOP:
        want_before(row, length, count_at(row, 1, 1));
        break;
    case OP_LMOVE: case OP_RPOPLPUSH: case OP_BLMOVE: case OP_BRPOPLPUSH: case OP_LMPOP: case OP_BLMPOP:
    case OP_LMOVEM: case OP_BLMOVEM:
        want_ranks(row, 0, 1);
        want_before(row, length, 1);
        break;
    case OP_LINDEX: case OP_LSET:
        want_indexes(row, 1, length, false);
        break;
    case OP_LRANGE:
        want_indexes(row, 2, length, false);
        break;
    default:
        break;
    }
    /* clang-format on */
}

/* ---- hashes, sets and sorted sets ---- */

/* The arguments from `first` on are names, at that distance from each other. A step of 0 means only the first. */
static void want_names(const struct probed_row *row, uint32_t first, uint32_t step)
{
    struct span rest = row->command->arguments, name;
    for (uint32_t place = 0, next = first; place <= next && argument_next(&rest, &name); place++) {
        if (place < next)
            continue;
        const struct item_key key = kv_named_key(row->kv, name);
        kv_probe_want(row->kv, items_cold_value_of(&row->items, &key));
        next += step;
    }
}

static void want_scanned(const struct probed_row *row)
{
    enum { USUAL_COUNT = 10 };
    struct item_key key = {};
    item_key_add(&key, SECTION_NAMED, 1);
    item_key_add(&key, count_at(row, 1, 0), NAMED_HEAD_SIZE - 1);
    want_from(row, key, count_at(row, place_of(row, 2, "count") + 1, USUAL_COUNT) + 1); /* one more is the cursor */
}

static void want_scores(const struct probed_row *row, bool backwards, bool walks)
{
    double low, high;
    if (!number_parse_double_clamped(bound_at(row, backwards ? 2 : 1), &low) ||
        !number_parse_double_clamped(bound_at(row, backwards ? 1 : 2), &high))
        return;
    uint32_t limit = place_of(row, 3, "limit");
    uint64_t count = walks ? count_at(row, limit + 1, 0) + count_at(row, limit + 2, ALL_ITEMS) : 0;
    struct item_key behind = kv_zset_score_key(high);
    item_key_add(&behind, UINT8_MAX, 1); /* behind nearly all members with that score */
    want_between(row, kv_zset_score_key(low), behind, count, backwards);
}

static void probe_indexed(const struct probed_row *row)
{
    uint64_t members = items_count(&row->items) / 2; /* of a sorted set, which come first by their scores */
    /* clang-format off */
    switch (row->command->op) {
    case OP_HEXISTS: case OP_HGET: case OP_HINCRBY: case OP_HINCRBYFLOAT: case OP_HSETNX: case OP_HSTRLEN:
    case OP_SISMEMBER: case OP_ZRANK: case OP_ZREVRANK: case OP_ZSCORE:
        want_names(row, 1, 0);
        break;
    case OP_HDEL: case OP_HMGET: case OP_SADD: case OP_SMISMEMBER: case OP_SREM: case OP_ZMSCORE: case OP_ZREM:
        want_names(row, 1, 1);
        break;
    case OP_HMSET: case OP_HSET:
        want_names(row, 1, 2);
        break;
    case OP_ZADD: case OP_ZINCRBY:
        want_names(row, row->command->argc - 1, 0);
        break;
    case OP_HGETALL: case OP_HKEYS: case OP_HVALS: case OP_SMEMBERS:
        want_from(row, (struct item_key){.head_size = 1, .head = {SECTION_NAMED}}, ALL_ITEMS);
        break;
    case OP_HSCAN: case OP_SSCAN: case OP_ZSCAN:
        want_scanned(row);
        break;
    case OP_ZPOPMIN:
        want_ranks(row, 0, smaller(count_at(row, 1, 1), members));
        break;
    case OP_ZPOPMAX:
        want_before(row, members, count_at(row, 1, 1));
        break;
    case OP_ZRANGE:
        if (has_option(row, 3, "byscore"))
            want_scores(row, has_option(row, 3, "rev"), true);
        else
            want_indexes(row, 2, members, has_option(row, 3, "rev"));
        break;
    case OP_ZREVRANGE:
        want_indexes(row, 2, members, true);
        break;
    case OP_ZRANGEBYSCORE: case OP_ZREVRANGEBYSCORE: case OP_ZCOUNT:
        want_scores(row, row->command->op == OP_ZREVRANGEBYSCORE, row->command->op != OP_ZCOUNT);
        break;
    default:
        break;
    }
    /* clang-format on */
}

/* ---- streams ---- */

static struct item_key key_of_entry(struct stream_id id)
{
    return key_with_id(key_of_section(STREAM_ENTRIES), id);
}

/* Any other word than an id, such as "-" or "+", stands for `end`. */
static struct stream_id id_at(const struct probed_row *row, uint32_t place, struct stream_id end)
{
    struct stream_id id;
    return kv_stream_id_parse(bound_at(row, place), end.sequence, &id) ? id : end;
}

/* A search reads no other leaf than its last, unless the key is as long as those that stubs have shortened. */
static bool find_group_in_memory(const struct probed_row *row, struct span name, struct stream_group *out)
{
    const struct item_key key = key_with_name(key_of_section(STREAM_GROUPS), name);
    const struct cold_value *value = items_cold_value_of(&row->items, &key);
    kv_probe_want(row->kv, value);
    return value == nullptr && name.size + 1 < ITEMS_KEY_START_MIN && kv_stream_group_find(&row->items, name, out);
}

/* XREAD and XREADGROUP have their keys behind the word STREAMS, and then an id for each. */
static void want_unread(const struct probed_row *row)
{
    uint32_t first = row->command->op == OP_XREADGROUP ? 3 : 0, streams = place_of(row, first, "streams");
    uint32_t counted = place_of(row, first, "count");
    struct span id = word_at(row, streams + 1 + (row->command->argc - streams - 1) / 2 + row->key_number);
    struct stream_group group = {.delivered = STREAM_ID_MAX};
    if (row->command->op == OP_XREAD ? !kv_stream_id_parse(id, 0, &group.delivered)
                                     : !command_word_is(id, ">") || !find_group_in_memory(row, word_at(row, 1), &group))
        group.delivered = STREAM_ID_MAX;
    uint64_t count = counted < streams ? count_at(row, counted + 1, 0) : 0;
    want_between(row, key_of_entry(group.delivered), key_of_entry(STREAM_ID_MAX), count > 0 ? count : ALL_ITEMS, false);
}

static void probe_stream(const struct probed_row *row)
{
    uint16_t op = row->command->op;
    want_ranks(row, STREAM_HEAD, STREAM_NAMES + 1);
    if (op == OP_XADD) {
        want_before(row, items_count(&row->items), 1);
    } else if (op == OP_XREAD || op == OP_XREADGROUP) {
        want_unread(row);
    } else if (op == OP_XRANGE || op == OP_XREVRANGE) {
        bool backwards = op == OP_XREVRANGE;
        want_between(row, key_of_entry(id_at(row, backwards ? 2 : 1, STREAM_ID_MIN)),
                     key_of_entry(id_at(row, backwards ? 1 : 2, STREAM_ID_MAX)), count_at(row, 4, ALL_ITEMS),
                     backwards);
    }
}

/* ---- queues ---- */

static void probe_queue(const struct probed_row *row)
{
    struct item_key keys[QUEUE_LIKELY_KEYS];
    uint64_t id;
    want_ranks(row, 0, 1);
    kv_queue_likely_keys(keys);
    for (int i = 0; i < QUEUE_LIKELY_KEYS; i++)
        want_from(row, keys[i], 1);
    if (row->command->op != OP_QUEUE_PUT && kv_queue_receipt_id(word_at(row, 1), &id))
        want_from(row, kv_queue_lease_key(id), 1);
}

void kv_probe_row(const struct probed_row *row)
{
    if (row->type == TYPE_LIST)
        probe_list(row);
    else if (row->type == TYPE_STREAM)
        probe_stream(row);
    else if (row->type == TYPE_QUEUE)
        probe_queue(row);
    else if (row->encoding == ENCODING_INDEXED)
        probe_indexed(row);
    else if (row->command->op != OP_HLEN)
        want_ranks(row, 0, ALL_ITEMS); /* a name is found by walking, and such a row has few leaves */
}
