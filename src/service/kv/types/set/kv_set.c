/* The layout of a set (kv_set.h). */
#include "service/kv/types/set/kv_set.h"

#include "base/panic.h"
#include "base/sorted.h"

/* ---- ENCODING_INTEGERS ---- */

struct integers {
    const uint8_t *data;
    size_t count, width;
};

static struct integers integers_of(const struct kv_value *set)
{
    if (set->items.root == NULL)
        return (struct integers){.width = 1};
    struct item item = items_at(&set->items, 0);
    size_t width = item_key_number(item.key, 0, 1) % 8 + 1;
    return (struct integers){item.value.data, item.value.size / width, width};
}

static int64_t integer_at(struct integers integers, size_t rank)
{
    const uint8_t *bytes = integers.data + rank * integers.width;
    uint64_t bits = bytes[integers.width - 1] & 0x80 ? UINT64_MAX : 0;
    for (size_t i = integers.width; i-- > 0;)
        bits = bits << 8 | bytes[i];
    return (int64_t)bits;
}

static bool integers_search(struct integers integers, int64_t number, uint64_t *rank)
{
    size_t low = 0;
    sorted_search(low, integers.count, integer_at(integers, middle) < number);
    *rank = low;
    return low < integers.count && integer_at(integers, low) == number;
}

static bool integer_fits(int64_t number, size_t width)
{
    return (number < 0 ? ~number : number) >> (8 * width - 1) == 0;
}

/* This and the next return the end of what they wrote. */
static uint8_t *integer_write(uint8_t *to, size_t width, int64_t number)
{
    for (size_t i = 0; i < width; i++)
        *to++ = (uint8_t)((uint64_t)number >> 8 * i);
    return to;
}

static uint8_t *integers_write(uint8_t *to, size_t width, struct integers source, size_t begin, size_t end)
{
    if (width == source.width && begin < end) {
        memcpy(to, source.data + begin * width, (end - begin) * width);
        return to + (end - begin) * width;
    }
    for (size_t rank = begin; rank < end; rank++)
        to = integer_write(to, width, integer_at(source, rank));
    return to;
}

/* Inserts a number at a rank; for NULL erases the one that is there. */
static void integers_splice(struct kv_value *set, size_t rank, const int64_t *number)
{
    struct items *row = kv_value_edit(set);
    struct integers old = integers_of(set);
    size_t width = old.width;
    while (number != NULL && !integer_fits(*number, width))
        width++;
    uint8_t *bytes = heap_alloc(set->kv->heap, (old.count + 1) * width);
    kv_work(set->kv, old.count / 8);
    invariant(bytes != NULL, "KV-SET room was seen to");
    uint8_t *end = integers_write(bytes, width, old, 0, rank);
    if (number != NULL)
        end = integer_write(end, width, *number);
    end = integers_write(end, width, old, rank + (number == NULL), old.count);
    struct item_key key = {0};
    item_key_add(&key, width - 1, 1);
    items_clear(row);
    if (end > bytes)
        items_insert(row, 0, &key, span_of(bytes, (size_t)(end - bytes)));
    heap_free(set->kv->heap, bytes);
}

/* ---- any encoding ---- */

uint64_t kv_set_count(const struct kv_value *set)
{
    return set->encoding == ENCODING_INTEGERS ? integers_of(set).count : items_count(&set->items);
}

bool kv_set_next(struct kv_set_cursor *cursor, struct span *out)
{
    if (cursor->set->encoding == ENCODING_INTEGERS) {
        struct integers integers = integers_of(cursor->set);
        if (cursor->at.rank >= integers.count)
            return false;
        *out = span_of(cursor->text, number_print_i64(cursor->text, integer_at(integers, cursor->at.rank++)));
        return true;
    }
    struct item item;
    if (!items_next(&cursor->at, &item))
        return false;
    cursor->key = item.key;
    *out = kv_key_name(item.key, cursor->set->encoding == ENCODING_INDEXED ? NAMED_HEAD_SIZE : 0);
    return true;
}

/* Where a member is, or would be. */
struct place {
    struct item_key key;
    int64_t number;
    uint64_t rank;
};

static bool find(const struct kv_value *set, struct span member, struct place *out)
{
    *out = (struct place){.key.tail = member};
    if (set->encoding == ENCODING_INTEGERS)
        return number_parse_i64(member, &out->number) && integers_search(integers_of(set), out->number, &out->rank);
    if (set->encoding == ENCODING_PACKED)
        return items_find(&set->items, member, &out->rank, NULL);
    out->key = kv_named_key(set->kv, member);
    return items_search(&set->items, &out->key, &out->rank, NULL);
}

static void insert(struct kv_value *set, const struct place *place)
{
    if (set->encoding == ENCODING_INTEGERS)
        integers_splice(set, place->rank, &place->number);
    else
        items_insert(kv_value_edit(set), place->rank, &place->key, (struct span){0});
}

bool kv_set_has(const struct kv_value *set, struct span member)
{
    struct place place;
    return find(set, member, &place);
}

bool kv_set_has_passed(const struct kv_value *set, struct items_cursor *near, const struct kv_set_cursor *other,
                       struct span member)
{
    if (set->encoding != ENCODING_INDEXED || other->set->encoding != ENCODING_INDEXED)
        return kv_set_has(set, member);
    struct item_key key = {.tail = member, .head_size = NAMED_HEAD_SIZE};
    memcpy(key.head, other->key.data, NAMED_HEAD_SIZE);
    return items_search_on(&set->items, near, &key, &(struct item){0});
}

static bool all_short(const struct kv_value *set, uint64_t size_max)
{
    struct kv_set_cursor cursor = kv_set_from(set, 0);
    for (struct span member; kv_set_next(&cursor, &member);)
        if (member.size > size_max)
            return false;
    return true;
}

/* That the set needs with one more member. */
static enum kv_encoding encoding_with(const struct kv_value *set, struct span member)
{
    const int64_t *settings = set->kv->settings;
    int64_t count = (int64_t)kv_set_count(set), number;
    uint64_t size_max = (uint64_t)settings[KV_SET_VALUE];
    bool integers = count == 0 ? settings[KV_SET_INTEGERS] > 0 : set->encoding == ENCODING_INTEGERS;
    if (integers && number_parse_i64(member, &number))
        return count < settings[KV_SET_INTEGERS] && count < SET_INTEGERS_MAX ? ENCODING_INTEGERS : ENCODING_INDEXED;
    if (set->encoding == ENCODING_INDEXED || count >= settings[KV_SET_ENTRIES] || member.size > size_max)
        return ENCODING_INDEXED;
    return !integers || all_short(set, size_max) ? ENCODING_PACKED : ENCODING_INDEXED;
}

static void convert(struct kv_value *set, enum kv_encoding encoding)
{
    (void)kv_value_edit(set);
    struct kv_value old = *set;
    set->items.root = NULL;
    set->encoding = encoding;
    struct kv_set_cursor cursor = kv_set_from(&old, 0);
    struct place place;
    for (struct span member; kv_set_next(&cursor, &member);)
        if (!find(set, member, &place))
            insert(set, &place);
    items_clear(&old.items);
}

bool kv_set_add(struct kv_value *set, struct span member)
{
    struct place place;
    if (find(set, member, &place))
        return false;
    enum kv_encoding encoding = encoding_with(set, member);
    if (encoding != set->encoding) {
        convert(set, encoding);
        (void)find(set, member, &place);
    }
    insert(set, &place);
    return true;
}

void kv_set_draft(struct kv_call *call, struct kv_draft *draft, struct span member, const struct kv_set_cursor *passed)
{
    if (!kv_draft_piles(call, draft, member.size)) {
        kv_draft_lay(draft, NULL);
        draft->has_repeats |= !kv_set_add(&draft->value, member);
    } else if (passed != NULL && passed->set->encoding == ENCODING_INDEXED) {
        items_pile_add(&draft->pile, &(struct item_key){.tail = passed->key}, (struct span){0});
    } else {
        struct item_key key = kv_named_key(call->kv, member);
        items_pile_add(&draft->pile, &key, (struct span){0});
    }
}

void kv_set_erase(struct kv_value *set, uint64_t rank)
{
    if (set->encoding == ENCODING_INTEGERS)
        integers_splice(set, rank, NULL);
    else
        items_erase(kv_value_edit(set), rank, 1);
}

bool kv_set_remove(struct kv_value *set, struct span member)
{
    struct place place;
    if (!find(set, member, &place))
        return false;
    kv_set_erase(set, place.rank);
    return true;
}

void kv_set_answer(struct kv_call *call, const struct kv_value *set)
{
    (void)reply_set(call->reply, kv_set_count(set));
    struct kv_set_cursor cursor = kv_set_from(set, 0);
    for (struct span member; kv_set_next(&cursor, &member);)
        kv_call_bulk(call, member);
}
