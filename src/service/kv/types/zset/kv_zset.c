/* The layout of sorted sets (kv_zset.h). */
#include "service/kv/types/zset/kv_zset.h"
#include "service/kv/limits/kv_meter.h"

enum { PACKED_BYTES_MAX = 64 << 10 }; /* whatever the settings allow, since a conversion asks for no room */

static const uint64_t SIGN = UINT64_C(1) << 63;
static const double TENS[4] = {1, 10, 100, 1000};

union double_bits {
    double value;
    uint64_t bits;
};

static uint64_t bits_of(double score)
{
    return (union double_bits){.value = score}.bits;
}

static double double_of(uint64_t bits)
{
    return (union double_bits){.bits = bits}.value;
}

static uint64_t ordered(double score)
{
    return score < 0 ? ~bits_of(score) : bits_of(score) | SIGN;
}

static struct span short_write(uint8_t bytes[8], double score)
{
    double size = double_of(bits_of(score) & ~SIGN);
    for (unsigned decimals = 0; decimals < 4 && size * TENS[decimals] < 0x1p52; decimals++) {
        int64_t digits = (int64_t)(size * TENS[decimals] + 0.5);
        if ((decimals == 0 ? (double)digits : (double)digits / TENS[decimals]) != size)
            continue;
        uint64_t number = (uint64_t)digits << 3 | bits_of(score) >> 63 << 2 | decimals;
        store_u64(bytes, number);
        return span_of(bytes, number == 0 ? 0 : 8 - (size_t)__builtin_clzll(number) / 8);
    }
    store_u64(bytes, bits_of(score));
    return span_of(bytes, 8);
}

double kv_zset_short_score(struct span bytes)
{
    if (bytes.size >= 8)
        return double_of(load_u64(bytes.data));
    uint64_t number = 0;
    while (bytes.size > 0)
        number = number << 8 | bytes.data[--bytes.size];
    double size = (double)(int64_t)(number >> 3);
    if ((number & 3) != 0)
        size /= TENS[number & 3];
    return (number & 4) != 0 ? -size : size;
}

static bool is_indexed(const struct kv_value *zset)
{
    return zset->encoding == ENCODING_INDEXED;
}

[[gnu::always_inline]] static inline struct kv_scored scored_of(const struct kv_value *zset, struct item item)
{
    if (!is_indexed(zset))
        return (struct kv_scored){item.key, kv_zset_short_score(item.value)};
    uint64_t number = item_key_number(item.key, 1, SORTED_HEAD_SIZE - 1);
    uint64_t bits = item.value.size > 0 ? SIGN : (number & SIGN) != 0 ? number ^ SIGN : ~number;
    return (struct kv_scored){kv_key_name(item.key, SORTED_HEAD_SIZE), double_of(bits)};
}

uint64_t kv_zset_count(const struct kv_value *zset)
{
    return items_count(&zset->items) / (is_indexed(zset) ? 2 : 1);
}

struct kv_scored kv_zset_at(const struct kv_value *zset, uint64_t rank)
{
    return scored_of(zset, items_at(&zset->items, rank));
}

bool kv_zset_next(const struct kv_value *zset, struct items_cursor *cursor, struct kv_scored *out)
{
    struct item item;
    if (cursor->rank >= kv_zset_count(zset) || !items_next(cursor, &item))
        return false;
    *out = scored_of(zset, item);
    return true;
}

bool kv_zset_previous(const struct kv_value *zset, struct items_cursor *cursor, struct kv_scored *out)
{
    struct item item;
    if (!items_previous(cursor, &item))
        return false;
    *out = scored_of(zset, item);
    return true;
}

/* `place` is the rank of the item that holds the short score. */
static bool find(const struct kv_value *zset, struct span member, uint64_t *place, double *score)
{
    struct item item;
    if (is_indexed(zset)) {
        struct item_key key = kv_named_key(zset->kv, member);
        if (!items_search(&zset->items, &key, place, &item))
            return false;
    } else if (!items_find(&zset->items, member, place, &item)) {
        return false;
    }
    *score = kv_zset_short_score(item.value);
    return true;
}

bool kv_zset_score(const struct kv_value *zset, struct span member, double *score)
{
    uint64_t place;
    return find(zset, member, &place, score);
}

static uint64_t rank_of(const struct kv_value *zset, uint64_t ordered_score, struct span member)
{
    uint64_t low = 0;
    if (is_indexed(zset)) {
        struct item_key key = kv_sorted_key(ordered_score, member);
        (void)items_search(&zset->items, &key, &low, NULL);
        return low;
    }
    for (uint64_t high = kv_zset_count(zset); low < high;) {
        uint64_t middle = (low + high) / 2;
        struct kv_scored there = kv_zset_at(zset, middle);
        uint64_t number = ordered(there.score);
        if (number < ordered_score || (number == ordered_score && span_compare(there.member, member) < 0))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

uint64_t kv_zset_rank(const struct kv_value *zset, struct kv_scored scored)
{
    return rank_of(zset, ordered(scored.score), scored.member);
}

uint64_t kv_zset_below(const struct kv_value *zset, double score, bool equal)
{
    return rank_of(zset, ordered(score) + equal, span_of("", 0));
}

struct item_key kv_zset_score_key(double score)
{
    return kv_sorted_key(ordered(score), span_of("", 0));
}

static struct span sorted_value(double score)
{
    return span_of("", bits_of(score) == SIGN);
}

/* Inserts the item that gives a member its rank. */
static void insert_ranked(struct kv_value *zset, struct kv_scored scored)
{
    uint8_t bytes[8] = {0};
    struct item_key key = {.tail = scored.member};
    struct span value = sorted_value(scored.score);
    if (is_indexed(zset))
        key = kv_sorted_key(ordered(scored.score), scored.member);
    else
        value = short_write(bytes, scored.score == 0 ? 0 : scored.score);
    uint64_t rank = kv_zset_rank(zset, scored);
    items_insert(kv_value_edit(zset), rank, &key, value);
}

static void insert(struct kv_value *zset, struct kv_scored scored)
{
    insert_ranked(zset, scored);
    if (!is_indexed(zset))
        return;
    uint8_t bytes[8];
    uint64_t place;
    struct item_key key = kv_named_key(zset->kv, scored.member);
    (void)items_search(&zset->items, &key, &place, NULL);
    items_insert(&zset->items, place, &key, short_write(bytes, scored.score));
}

static void convert(struct kv_value *zset, enum kv_encoding encoding)
{
    if (zset->encoding == encoding)
        return;
    struct kv_value old = kv_value_fresh(zset->kv, TYPE_ZSET);
    old.encoding = zset->encoding;
    old.items = items_copy(kv_value_edit(zset));
    items_clear(&zset->items);
    zset->encoding = encoding;
    struct items_cursor cursor = items_from(&old.items, 0);
    for (struct kv_scored scored; kv_zset_next(&old, &cursor, &scored);)
        insert(zset, scored);
    kv_value_free(&old);
}

void kv_zset_index(struct kv_value *zset)
{
    convert(zset, ENCODING_INDEXED);
}

void kv_zset_pack(struct kv_value *zset)
{
    const int64_t *settings = zset->kv->settings;
    if ((int64_t)kv_zset_count(zset) > settings[KV_ZSET_ENTRIES] || items_bytes(&zset->items) > 2 * PACKED_BYTES_MAX)
        return;
    struct items_cursor cursor = items_from(&zset->items, 0);
    for (struct kv_scored scored; kv_zset_next(zset, &cursor, &scored);)
        if ((int64_t)scored.member.size > settings[KV_ZSET_VALUE])
            return;
    convert(zset, ENCODING_PACKED);
}

void kv_zset_insert(struct kv_value *zset, struct kv_scored scored)
{
    const int64_t *settings = zset->kv->settings;
    if ((int64_t)kv_zset_count(zset) >= settings[KV_ZSET_ENTRIES] ||
        (int64_t)scored.member.size > settings[KV_ZSET_VALUE] ||
        items_bytes(&zset->items) + scored.member.size > PACKED_BYTES_MAX)
        kv_zset_index(zset);
    insert(zset, scored);
}

bool kv_zset_put(struct kv_value *zset, struct span member, double score)
{
    uint8_t bytes[8];
    uint64_t place;
    double old;
    if (!find(zset, member, &place, &old)) {
        kv_zset_insert(zset, (struct kv_scored){member, score});
        return true;
    }
    if (is_indexed(zset)) {
        items_assign(kv_value_edit(zset), place, short_write(bytes, score));
        place = rank_of(zset, ordered(old), member);
    }
    items_erase(kv_value_edit(zset), place, 1);
    insert_ranked(zset, (struct kv_scored){member, score});
    return false;
}

bool kv_zset_remove(struct kv_value *zset, struct span member)
{
    uint64_t place;
    double score;
    if (!find(zset, member, &place, &score))
        return false;
    items_erase(kv_value_edit(zset), place, 1);
    if (is_indexed(zset))
        items_erase(&zset->items, rank_of(zset, ordered(score), member), 1);
    return true;
}

/* The first and the last member of a range. */
struct ends {
    struct kv_scored first, last;
};

static int compare_scored(struct kv_scored one, struct kv_scored other)
{
    return one.score != other.score ? (one.score < other.score ? -1 : 1) : span_compare(one.member, other.member);
}

static struct kv_scored scored_of_name(struct item item)
{
    return (struct kv_scored){kv_key_name(item.key, NAMED_HEAD_SIZE), kv_zset_short_score(item.value)};
}

static bool lies_outside(const void *context, struct item item)
{
    const struct ends *ends = context;
    struct kv_scored scored = scored_of_name(item);
    return compare_scored(scored, ends->first) < 0 || compare_scored(scored, ends->last) > 0;
}

/* The two ends are copied, since their leaves may be joined with sifted ones. False: they are too long for that. */
static bool sift_names(struct kv_value *zset, uint64_t rank, uint64_t count)
{
    uint8_t names[2][1024];
    struct ends ends = {kv_zset_at(zset, rank), kv_zset_at(zset, rank + count - 1)};
    if (ends.first.member.size > sizeof names[0] || ends.last.member.size > sizeof names[1])
        return false;
    ends.first.member.data = memcpy(names[0], ends.first.member.data, ends.first.member.size);
    ends.last.member.data = memcpy(names[1], ends.last.member.data, ends.last.member.size);
    items_sift(&zset->items, kv_zset_count(zset), kv_zset_count(zset), (struct item_sieve){lies_outside, &ends});
    return true;
}

bool kv_zset_erase(struct kv_call *call, struct kv_value *zset, uint64_t rank, uint64_t count)
{
    if (count == 0)
        return true;
    if (count == kv_zset_count(zset)) {
        items_clear(kv_value_edit(zset));
        return true;
    }
    /* They lie together by rank, but each of their names is at a place of its own. */
    if (!kv_may_hold_range(call, zset, rank, count) || !kv_may_hold_places(call, zset, count - 1) ||
        !kv_meter_allows_scattered(call, zset->spot.entry, 1 + count))
        return false;
    struct items *items = kv_value_edit(zset);
    bool has_names = is_indexed(zset) && !(count > kv_zset_count(zset) / SIFTED_SHARE && kv_works_in_bulk(call->kv) &&
                                           sift_names(zset, rank, count));
    for (uint64_t at = rank; has_names && at < rank + count; at++) {
        uint64_t place;
        double score;
        if (find(zset, kv_zset_at(zset, at).member, &place, &score))
            items_erase(items, place, 1);
    }
    items_erase(items, rank, count);
    return true;
}

/* ---- drafts ---- */

static struct span merge_scores(const struct kv_draft *draft, size_t begin, size_t end, uint8_t bytes[8])
{
    double score = kv_zset_short_score(items_pile_at(&draft->pile, begin).value);
    while (++begin < end)
        score = draft->merge(draft->context, score, kv_zset_short_score(items_pile_at(&draft->pile, begin).value));
    return short_write(bytes, score);
}

void kv_zset_settle(struct kv_draft *draft)
{
    if (draft->pile.count == 0)
        return;
    kv_draft_lay(draft, draft->merge != NULL ? merge_scores : NULL);
    struct items *row = &draft->value.items, names = *row;
    struct items_cursor cursor = items_from(&names, 0);
    for (struct item item; items_next(&cursor, &item);) {
        struct kv_scored scored = scored_of_name(item);
        struct item_key key = kv_sorted_key(ordered(scored.score), scored.member);
        items_pile_add(&draft->pile, &key, sorted_value(scored.score));
    }
    row->root = NULL;
    kv_draft_lay(draft, NULL);
    items_join(row, &names);
}

bool kv_zset_pile(struct kv_call *call, struct kv_draft *draft, struct kv_scored scored)
{
    uint8_t bytes[8];
    if (!kv_draft_piles(call, draft, scored.member.size)) {
        kv_zset_settle(draft);
        return false;
    }
    struct item_key key = kv_named_key(call->kv, scored.member);
    items_pile_add(&draft->pile, &key, short_write(bytes, scored.score));
    return true;
}

bool kv_zset_gather(struct kv_call *call, struct kv_draft *draft, struct kv_scored scored)
{
    struct kv_value *fresh = &draft->value;
    if (kv_zset_pile(call, draft, scored))
        return kv_call_room(call, 0);
    if (!kv_call_room(call, (call->bounded ? 0 : items_bytes(&fresh->items)) + 4 * (uint64_t)scored.member.size))
        return false;
    kv_zset_insert(fresh, scored);
    return true;
}

void kv_zset_store(struct kv_call *call, struct span key, struct kv_draft *draft, const char *event)
{
    kv_zset_settle(draft);
    kv_call_count(call, (int64_t)kv_zset_count(&draft->value));
    kv_value_store(call, key, &draft->value, KV_NEVER, event);
}

void kv_zset_answer(struct kv_call *call, struct kv_scored scored, enum kv_zset_shape shape)
{
    if (shape == ZSET_PAIRS)
        kv_call_array(call, 2);
    kv_call_bulk(call, scored.member);
    if (shape != ZSET_BARE)
        (void)reply_double(call->reply, scored.score);
}

bool kv_zset_answer_slice(struct kv_call *call, const struct kv_value *zset, struct kv_zset_slice slice,
                          enum kv_zset_shape shape)
{
    if (zset->spot.entry != NULL && !kv_may_hold_range(call, zset, slice.rank, slice.count))
        return false;
    kv_call_array(call, slice.count * (shape == ZSET_FLAT ? 2 : 1));
    struct items_cursor cursor = items_from(&zset->items, slice.rank + (slice.reverse ? slice.count : 0));
    struct kv_scored scored;
    while (slice.count-- > 0 && (slice.reverse ? kv_zset_previous : kv_zset_next)(zset, &cursor, &scored))
        kv_zset_answer(call, scored, shape);
    return true;
}
