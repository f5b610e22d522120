/* Commands on the members of a set. */
#include "service/kv/call/kv_answer.h"
#include "service/kv/types/kv_draw.h"
#include "service/kv/types/set/kv_set.h"
#include "service/kv/limits/kv_meter.h"

static void change_each(struct kv_call *call, bool (*change)(struct kv_value *set, struct span member))
{
    struct kv_value set;
    int64_t changed = 0;
    if (!kv_value_find(call, kv_call_next(call), TYPE_SET, &set))
        return;
    while (kv_call_more(call))
        changed += change(&set, kv_call_next(call));
    kv_value_done(&set, call->spec->name);
    kv_call_count(call, changed);
}

void kv_sadd(struct kv_call *call)
{
    change_each(call, kv_set_add);
}

void kv_srem(struct kv_call *call)
{
    change_each(call, kv_set_remove);
}

void kv_smove(struct kv_call *call)
{
    struct span from_key = kv_call_next(call), to_key = kv_call_next(call), member = kv_call_next(call);
    struct kv_value from, to;
    if (!kv_value_find(call, from_key, TYPE_SET, &from))
        return;
    if (from.spot.entry == NULL || span_equal(from_key, to_key)) {
        kv_call_count(call, kv_set_has(&from, member));
        return;
    }
    if (!kv_value_find(call, to_key, TYPE_SET, &to))
        return;
    bool moved = kv_set_remove(&from, member);
    kv_value_done(&from, "srem");
    if (moved && kv_set_add(&to, member))
        kv_value_done(&to, "sadd");
    kv_call_count(call, moved);
}

static bool answer_rank(struct kv_call *call, const struct kv_value *set, uint64_t rank, bool paired)
{
    (void)paired;
    struct kv_set_cursor cursor = kv_set_from(set, rank);
    struct span member;
    if (!kv_set_next(&cursor, &member))
        return false;
    kv_call_bulk(call, member);
    return true;
}

static void pop_one(struct kv_call *call, struct kv_value *set)
{
    uint64_t rank = kv_call_random(call, kv_set_count(set));
    (void)answer_rank(call, set, rank, false);
    if (kv_answer_fits(call))
        kv_set_erase(set, rank);
}

struct popping {
    const struct kv_value *set;
    uint64_t count;
};

/* Each draw depends on the members that were taken before it, so they are taken from a copy. */
static void rehearse_on_copy(struct kv_call *call, const void *context)
{
    const struct popping *popping = context;
    struct kv_value copy = kv_value_fresh(call->kv, TYPE_SET);
    copy.items = items_copy(&popping->set->items);
    copy.encoding = popping->set->encoding;
    call->room_end = SIZE_MAX;
    for (uint64_t i = 0; i < popping->count; i++)
        pop_one(call, &copy);
    kv_value_free(&copy);
}

enum { RANK_SIZE = 5, TAKEN_RANK_CHARGE = 16 };

/* How many of the ascending ranks in `taken` lie before the member that has `rank` among the remaining ones. */
static uint64_t taken_before(const struct items *taken, uint64_t rank)
{
    uint64_t low = 0;
    for (uint64_t high = items_count(taken); low < high;) {
        uint64_t middle = (low + high) / 2;
        if (item_key_number(items_at(taken, middle).key, 0, RANK_SIZE) - middle <= rank)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* The same draws. A copy takes a leaf for each of them, and this only a few bytes. */
static void rehearse_on_ranks(struct kv_call *call, const void *context)
{
    const struct popping *popping = context;
    struct items taken = {.pool = &call->kv->pool};
    for (uint64_t i = 0; i < popping->count; i++) {
        uint64_t rank = kv_call_random(call, kv_set_count(popping->set) - i), before = taken_before(&taken, rank);
        struct item_key key = {0};
        item_key_add(&key, rank + before, RANK_SIZE);
        items_insert(&taken, before, &key, (struct span){0});
        (void)answer_rank(call, popping->set, rank + before, false);
    }
    items_clear(&taken);
}

static bool pops_will_fit(struct kv_call *call, const struct kv_value *set, uint64_t count)
{
    enum { MEMBER_EXTRA_MAX = 32 }; /* the framing of a member, or all of one that is stored as an integer */
    const struct kv *kv = call->kv;
    const struct popping popping = {set, count};
    if (kv_answer_position(call) + items_bytes(&set->items) + count * MEMBER_EXTRA_MAX <= call->room_end)
        return true;
    /* The two count different work. Where rewrites are counted, the copy has been paid for, and takes fewer steps. */
    if ((kv->level != 0 && kv->level < LEVEL_SHARDS) || kv_meter_counts_rewrites(kv))
        return kv_answer_will_fit(call, rehearse_on_copy, &popping);
    return kv_call_scratch(call, count * TAKEN_RANK_CHARGE) && kv_answer_will_fit(call, rehearse_on_ranks, &popping);
}

static void pop_many(struct kv_call *call, struct kv_value *set, uint64_t count)
{
    if (count >= kv_set_count(set)) {
        kv_set_answer(call, set);
        if (kv_answer_fits(call))
            items_clear(kv_value_edit(set));
        return;
    }
    (void)reply_set(call->reply, count);
    if (!pops_will_fit(call, set, count))
        return;
    while (count-- > 0)
        pop_one(call, set);
}

void kv_spop(struct kv_call *call)
{
    struct span key = kv_call_next(call);
    struct kv_value set;
    bool counted = kv_call_more(call);
    int64_t count = 1;
    if (kv_call_failed(call, call->argc > 2 ? KV_ERROR_SYNTAX : NULL) ||
        (counted && !kv_call_between(call, kv_call_next(call), 0, INT64_MAX, KV_ERROR_POSITIVE, &count)) ||
        !kv_value_find(call, key, TYPE_SET, &set))
        return;
    if (count > 1 && !kv_may_hold_places(call, &set, (uint64_t)count))
        return;
    if (kv_meter_counts_rewrites(call->kv) && (uint64_t)count < kv_set_count(&set) &&
        !kv_meter_allows_scattered(call, set.spot.entry, (uint64_t)count))
        return;
    if (counted)
        pop_many(call, &set, (uint64_t)count);
    else if (kv_set_count(&set) > 0)
        pop_one(call, &set);
    else
        kv_call_null(call);
    kv_value_done(&set, "spop");
}

/* ---- reads ---- */

static bool look(struct kv_call *call, struct kv_value *set)
{
    return kv_value_look(call, kv_call_next(call), TYPE_SET, set);
}

void kv_scard(struct kv_call *call)
{
    struct kv_value set;
    if (look(call, &set))
        kv_call_count(call, (int64_t)kv_set_count(&set));
}

void kv_sismember(struct kv_call *call)
{
    struct kv_value set;
    if (look(call, &set))
        kv_call_count(call, kv_set_has(&set, kv_call_next(call)));
}

void kv_smismember(struct kv_call *call)
{
    struct kv_value set;
    if (!look(call, &set))
        return;
    kv_call_array(call, call->argc - 1);
    while (kv_call_more(call))
        kv_call_count(call, kv_set_has(&set, kv_call_next(call)));
}

void kv_smembers(struct kv_call *call)
{
    struct kv_value set;
    if (look(call, &set))
        kv_set_answer(call, &set);
}

void kv_srandmember(struct kv_call *call)
{
    struct span key = kv_call_next(call);
    struct kv_draw draw;
    struct kv_value set;
    if (kv_draw_read(call, NULL, &draw) && kv_value_look(call, key, TYPE_SET, &set))
        kv_draw_answer(call, &draw,
                       &(struct kv_urn){.value = &set, .count = kv_set_count(&set), .answer = answer_rank});
}

static unsigned answer_item(struct kv_call *call, const struct kv_value *set, struct span name, struct item item,
                            bool bare)
{
    (void)set, (void)item, (void)bare;
    kv_call_bulk(call, name);
    return 1;
}

void kv_sscan(struct kv_call *call)
{
    kv_value_scan(call, &(struct kv_scanner){.type = TYPE_SET, .answer = answer_item});
}
