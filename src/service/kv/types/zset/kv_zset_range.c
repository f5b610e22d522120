/* Commands on ranges of a sorted set. Each turns its two bounds into ranks first, so that neither counting nor an
 * offset walks any members. */
#include "service/kv/types/zset/kv_zset.h"
#include "service/kv/limits/kv_hold.h"

enum measure { BY_RANK, BY_SCORE, BY_LEX };

struct bound {
    int64_t rank;
    double score;
    struct span member;
    uint8_t mark; /* its first character: '(' excludes; by lex, '-' and '+' are the ends */
};

struct range {
    enum measure by;
    bool reverse, with_scores;
    struct bound low, high;
    int64_t offset, limit; /* below 0: no limit */
};

static bool read_bound(struct kv_call *call, enum measure by, struct span text, struct bound *out)
{
    out->mark = text.size > 0 ? text.data[0] : 0;
    if (by == BY_RANK)
        return kv_call_integer(call, text, &out->rank);
    if (by == BY_LEX) {
        bool end = text.size == 1 && (out->mark == '-' || out->mark == '+');
        if (!end && out->mark != '(' && out->mark != '[')
            return !kv_call_failed(call, "ERR min or max not valid string range item");
        out->member = kv_key_name(text, 1);
        return true;
    }
    /* Redis is more lenient here than with a score: spaces may lead, and nothing is 0. */
    if (out->mark == '(')
        text = kv_key_name(text, 1);
    while (text.size > 1 && text.data[0] == ' ')
        text = kv_key_name(text, 1);
    return text.size == 0 || number_parse_double_clamped(text, &out->score) ||
           !kv_call_failed(call, "ERR min or max is not a float");
}

static bool read_bounds(struct kv_call *call, struct range *range)
{
    bool high_first = range->reverse && range->by != BY_RANK;
    return read_bound(call, range->by, kv_call_next(call), high_first ? &range->high : &range->low) &&
           read_bound(call, range->by, kv_call_next(call), high_first ? &range->low : &range->high);
}

/* How many members are less than one; with `equal`, or the same. Means something where their bytes ascend. */
static uint64_t members_below(const struct kv_value *zset, struct span member, bool equal)
{
    uint64_t low = 0;
    for (uint64_t high = kv_zset_count(zset); low < high;) {
        uint64_t middle = (low + high) / 2;
        int order = span_compare(kv_zset_at(zset, middle).member, member);
        if (order < 0 || (order == 0 && equal))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* The rank of the first member within a lower bound, or beyond an upper one. */
static uint64_t rank_of(const struct kv_value *zset, enum measure by, const struct bound *bound, bool upper)
{
    uint64_t count = kv_zset_count(zset);
    bool equal = upper != (bound->mark == '(');
    if (by == BY_SCORE)
        return kv_zset_below(zset, bound->score, equal);
    if (by == BY_LEX)
        return bound->mark == '-' ? 0 : bound->mark == '+' ? count : members_below(zset, bound->member, equal);
    int64_t rank = bound->rank < 0 ? bound->rank + (int64_t)count : bound->rank;
    return rank < 0 ? 0 : (uint64_t)rank >= count ? count : (uint64_t)rank + upper;
}

static struct kv_zset_slice slice_of(const struct kv_value *zset, const struct range *range)
{
    uint64_t begin = rank_of(zset, range->by, &range->low, false), end = rank_of(zset, range->by, &range->high, true);
    uint64_t offset = range->by == BY_RANK ? 0 : (uint64_t)range->offset;
    if (begin >= end || offset >= end - begin)
        return (struct kv_zset_slice){0};
    uint64_t count = end - begin - offset;
    if (count > (uint64_t)range->limit)
        count = (uint64_t)range->limit;
    if (!range->reverse)
        return (struct kv_zset_slice){begin + offset, count, false};
    return (struct kv_zset_slice){range->by == BY_RANK ? kv_zset_count(zset) - end : end - offset - count, count, true};
}

/* Takes one option; false after an answered error. */
static bool read_option(struct kv_call *call, struct range *range)
{
    bool stores = call->spec->op == OP_ZRANGESTORE, general = stores || call->spec->op == OP_ZRANGE;
    struct span word = kv_call_next(call);
    if (kv_argument_is(word, "LIMIT")) {
        struct span offset = kv_call_next(call);
        if (kv_call_more(call))
            return kv_call_integer(call, offset, &range->offset) &&
                   kv_call_integer(call, kv_call_next(call), &range->limit);
    }
    if (!stores && kv_argument_is(word, "WITHSCORES"))
        range->with_scores = true;
    else if (general && !range->reverse && kv_argument_is(word, "REV"))
        range->reverse = true;
    else if (general && range->by == BY_RANK && kv_argument_is(word, "BYSCORE"))
        range->by = BY_SCORE;
    else if (general && range->by == BY_RANK && kv_argument_is(word, "BYLEX"))
        range->by = BY_LEX;
    else
        return !kv_call_failed(call, KV_ERROR_SYNTAX);
    return true;
}

/* Takes a key, two bounds, and the options that say what those mean. */
static bool read_query(struct kv_call *call, struct range *range, struct kv_value *zset)
{
    struct span key = kv_call_next(call), bounds = call->rest;
    (void)kv_call_next(call);
    (void)kv_call_next(call);
    range->limit = -1;
    while (kv_call_more(call))
        if (!read_option(call, range))
            return false;
    if (range->by == BY_RANK && range->limit != -1)
        return !kv_call_failed(call,
                               "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
    if (range->by == BY_LEX && range->with_scores)
        return !kv_call_failed(call, "ERR syntax error, WITHSCORES not supported in combination with BYLEX");
    call->rest = bounds;
    return read_bounds(call, range) && kv_value_look(call, key, TYPE_ZSET, zset);
}

static void answer_range(struct kv_call *call, enum measure by, bool reverse)
{
    struct range range = {.by = by, .reverse = reverse};
    struct kv_value zset;
    if (read_query(call, &range, &zset))
        (void)kv_zset_answer_slice(call, &zset, slice_of(&zset, &range), kv_zset_shape(call, range.with_scores));
}

static void count_range(struct kv_call *call, enum measure by)
{
    struct range range = {.by = by};
    struct kv_value zset;
    if (read_query(call, &range, &zset))
        kv_call_count(call, (int64_t)slice_of(&zset, &range).count);
}

static void remove_range(struct kv_call *call, enum measure by)
{
    struct span key = kv_call_next(call);
    struct range range = {.by = by, .limit = -1};
    struct kv_value zset;
    if (!read_bounds(call, &range) || !kv_value_find(call, key, TYPE_ZSET, &zset))
        return;
    struct kv_zset_slice slice = slice_of(&zset, &range);
    if (!kv_zset_erase(call, &zset, slice.rank, slice.count))
        return;
    kv_value_done(&zset, call->spec->name);
    kv_call_count(call, (int64_t)slice.count);
}

void kv_zrangestore(struct kv_call *call)
{
    struct span target = kv_call_next(call);
    struct range range = {.by = BY_RANK};
    struct kv_value zset;
    struct kv_draft result = kv_draft_begin(call->kv, TYPE_ZSET);
    if (!read_query(call, &range, &zset))
        return;
    struct kv_zset_slice slice = slice_of(&zset, &range);
    if (!kv_may_hold_range(call, &zset, slice.rank, slice.count))
        return;
    struct items_cursor cursor = items_from(&zset.items, slice.rank);
    for (struct kv_scored scored; slice.count-- > 0 && kv_zset_next(&zset, &cursor, &scored);) {
        if (!kv_zset_gather(call, &result, scored)) {
            kv_draft_free(&result);
            return;
        }
    }
    kv_zset_store(call, target, &result, "zrangestore");
}

void kv_zrange(struct kv_call *call)
{
    answer_range(call, BY_RANK, false);
}

void kv_zrevrange(struct kv_call *call)
{
    answer_range(call, BY_RANK, true);
}

void kv_zrangebyscore(struct kv_call *call)
{
    answer_range(call, BY_SCORE, false);
}

void kv_zrevrangebyscore(struct kv_call *call)
{
    answer_range(call, BY_SCORE, true);
}

void kv_zrangebylex(struct kv_call *call)
{
    answer_range(call, BY_LEX, false);
}

void kv_zrevrangebylex(struct kv_call *call)
{
    answer_range(call, BY_LEX, true);
}

void kv_zcount(struct kv_call *call)
{
    count_range(call, BY_SCORE);
}

void kv_zlexcount(struct kv_call *call)
{
    count_range(call, BY_LEX);
}

void kv_zremrangebyrank(struct kv_call *call)
{
    remove_range(call, BY_RANK);
}

void kv_zremrangebyscore(struct kv_call *call)
{
    remove_range(call, BY_SCORE);
}

void kv_zremrangebylex(struct kv_call *call)
{
    remove_range(call, BY_LEX);
}
