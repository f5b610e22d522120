/* Excerpts of lists, sorted sets and sets (tx_loan.h). */
#include "service/kv/types/list/kv_list.h"
#include "service/kv/types/set/kv_set.h"
#include "service/kv/tx/tx_loan.h"
#include "service/kv/types/zset/kv_zset.h"

static bool has_room_for(const struct kv_value *excerpt, struct span member)
{
    return kv_store_has_room(excerpt->kv, 2 * member.size + KV_ROOM_MIN);
}

/* ---- lists: both ends, and between them the only item that has a key ---- */

static bool cut_list(const struct kv_value *whole, const struct need *need, struct kv_value *out)
{
    uint64_t count = items_count(&whole->items);
    if (count <= need->left + need->right)
        return false;
    out->items = items_copy(&whole->items);
    items_erase(&out->items, need->left, count - need->left - need->right);
    items_insert(&out->items, need->left, &(struct item_key){.head_size = 1}, (struct span){0});
    return true;
}

static bool apply_to_list(struct kv_value *whole, const struct need *need, const struct kv_value *changed)
{
    if (items_count(&whole->items) <= need->left + need->right)
        return false;
    kv_list_erase(whole, 0, need->left);
    kv_list_erase(whole, items_count(&whole->items) - need->right, need->right);
    uint64_t rank = 0;
    struct items_cursor cursor = items_from(&changed->items, 0);
    for (struct item item; items_next(&cursor, &item);) {
        if (item.key.size > 0)
            rank = items_count(&whole->items);
        else
            kv_list_insert(whole, rank++, item.value);
    }
    return true;
}

/* ---- sorted sets: both ends, and one more member at the lower one. Commands only pop from them. ---- */

static bool copy_members(const struct kv_value *whole, uint64_t rank, uint64_t count, struct kv_value *out)
{
    struct items_cursor cursor = items_from(&whole->items, rank);
    for (struct kv_scored scored; count > 0 && kv_zset_next(whole, &cursor, &scored); count--) {
        if (!has_room_for(out, scored.member))
            return false;
        kv_zset_insert(out, scored);
    }
    return true;
}

static bool cut_zset(const struct kv_value *whole, const struct need *need, struct kv_value *out)
{
    uint64_t count = kv_zset_count(whole);
    if (count <= need->left + need->right + 1)
        return false;
    if (whole->encoding == ENCODING_INDEXED)
        kv_zset_index(out);
    return copy_members(whole, 0, need->left + 1, out) && copy_members(whole, count - need->right, need->right, out);
}

static void remove_popped(struct kv_value *whole, const struct kv_value *before, uint64_t rank, uint64_t count,
                          const struct kv_value *changed)
{
    struct items_cursor cursor = items_from(&before->items, rank);
    for (struct kv_scored scored; count > 0 && kv_zset_next(before, &cursor, &scored); count--)
        if (!kv_zset_score(changed, scored.member, &scored.score))
            (void)kv_zset_remove(whole, scored.member);
}

static bool apply_to_zset(struct kv_value *whole, const struct need *need, const struct kv_value *changed)
{
    uint64_t count = kv_zset_count(whole);
    if (count <= need->left + need->right + 1)
        return false;
    struct kv_value before = kv_value_fresh(whole->kv, TYPE_ZSET);
    before.items = items_copy(&whole->items);
    before.encoding = whole->encoding;
    remove_popped(whole, &before, 0, need->left, changed);
    remove_popped(whole, &before, count - need->right, need->right, changed);
    kv_value_free(&before);
    return true;
}

/* ---- sets: the members that are named, and one that is not ---- */

static struct items_cursor named_by(const struct need *need)
{
    const struct item_key first = tx_number_key(need->number, 4);
    uint64_t rank;
    (void)items_search(need->members, &first, &rank, NULL);
    return items_from(need->members, rank);
}

static bool next_named(const struct need *need, struct items_cursor *cursor, struct span *out)
{
    struct item item;
    if (!items_next(cursor, &item) || item_key_number(item.key, 0, 4) != need->number)
        return false;
    *out = kv_key_name(item.key, 4);
    return true;
}

static bool cut_set(const struct kv_value *whole, const struct need *need, struct kv_value *out)
{
    struct items_cursor named = named_by(need);
    for (struct span member; next_named(need, &named, &member);)
        if (kv_set_has(whole, member))
            (void)kv_set_add(out, member);
    struct kv_set_cursor cursor = kv_set_from(whole, 0);
    for (struct span member; kv_set_next(&cursor, &member) && has_room_for(out, member);)
        if (kv_set_add(out, member))
            return true;
    return false;
}

static bool apply_to_set(struct kv_value *whole, const struct need *need, const struct kv_value *changed)
{
    struct items_cursor named = named_by(need);
    for (struct span member; next_named(need, &named, &member);)
        (void)(kv_set_has(changed, member) ? kv_set_add : kv_set_remove)(whole, member);
    return true;
}

bool loan_excerpt_cut(const struct kv_value *whole, const struct need *need, struct kv_value *out)
{
    *out = kv_value_fresh(whole->kv, whole->type);
    return (whole->type == TYPE_LIST ? cut_list : whole->type == TYPE_SET ? cut_set : cut_zset)(whole, need, out);
}

bool loan_excerpt_apply(struct kv_value *whole, const struct need *need, const struct kv_value *changed)
{
    switch (whole->type) {
    case TYPE_LIST:
        return apply_to_list(whole, need, changed);
    case TYPE_SET:
        return apply_to_set(whole, need, changed);
    case TYPE_ZSET:
        return apply_to_zset(whole, need, changed);
    default:
        return false;
    }
}
