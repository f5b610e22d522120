/* Commands that read and set whole values. */
#include "service/kv/call/kv_answer.h"
#include "service/kv/types/kv_option.h"

/* Answers the value of a key; false after WRONGTYPE, and when the answer has no room. */
static bool answer_string(struct kv_call *call, const struct spot *spot)
{
    kv_call_looked(call, spot);
    if (!kv_call_holds(call, spot, TYPE_STRING))
        return false;
    kv_call_value(call, spot->entry);
    return kv_answer_fits(call);
}

/* False after an answered error. */
static bool set_string(struct kv_call *call, struct spot *spot, struct span value, int64_t deadline_ms)
{
    if (kv_call_failed(call, kv_call_put(call, spot, value, deadline_ms)))
        return false;
    kv_notify(call->kv, spot, NOTIFY_STRING, "set");
    return true;
}

void kv_get(struct kv_call *call)
{
    struct spot spot = kv_call_find(call, kv_call_next(call));
    answer_string(call, &spot);
}

static bool condition_holds(const struct kv_call *call, const struct kv_options *options, const struct spot *spot)
{
    if (options->condition >= CONDITION_IFEQ)
        return kv_comparison_holds(call, options->condition, spot, options->expected);
    return options->condition != (spot->entry != NULL ? CONDITION_NX : CONDITION_XX);
}

void kv_set(struct kv_call *call)
{
    struct span key = kv_call_next(call);
    struct span value = kv_call_next(call);
    struct kv_options options;
    int64_t deadline_ms = KV_NEVER;
    if (!kv_options_read(call, OPTIONS_SET, &options))
        return;
    if (options.expiry.given && !kv_expiry_deadline(call, &options.expiry, &deadline_ms))
        return;
    struct spot spot = kv_call_find(call, key);
    if (options.condition >= CONDITION_IFEQ && !kv_comparison_check(call, options.condition, &spot, options.expected))
        return;
    if (options.get && !answer_string(call, &spot))
        return;
    if (!condition_holds(call, &options, &spot)) {
        if (!options.get)
            kv_call_value(call, NULL);
        return;
    }
    if (options.keep)
        deadline_ms = spot_deadline_ms(&spot);
    if (!set_string(call, &spot, value, deadline_ms))
        return;
    if (options.expiry.given)
        kv_notify(call->kv, &spot, NOTIFY_GENERIC, "expire");
    if (!options.get)
        kv_call_ok(call);
}

void kv_setnx(struct kv_call *call)
{
    struct spot spot = kv_call_find(call, kv_call_next(call));
    if (spot.entry != NULL)
        kv_call_count(call, 0);
    else if (set_string(call, &spot, kv_call_next(call), KV_NEVER))
        kv_call_count(call, 1);
}

static void set_expiring(struct kv_call *call, enum kv_unit unit)
{
    struct span key = kv_call_next(call);
    struct kv_expiry expiry = {.given = true, .relative = true, .unit = unit, .text = kv_call_next(call)};
    int64_t deadline_ms;
    if (!kv_expiry_deadline(call, &expiry, &deadline_ms))
        return;
    struct spot spot = kv_call_find(call, key);
    if (!set_string(call, &spot, kv_call_next(call), deadline_ms))
        return;
    kv_notify(call->kv, &spot, NOTIFY_GENERIC, "expire");
    kv_call_ok(call);
}

void kv_setex(struct kv_call *call)
{
    set_expiring(call, UNIT_SECONDS);
}

void kv_psetex(struct kv_call *call)
{
    set_expiring(call, UNIT_MILLISECONDS);
}

void kv_getset(struct kv_call *call)
{
    struct spot spot = kv_call_find(call, kv_call_next(call));
    if (answer_string(call, &spot))
        set_string(call, &spot, kv_call_next(call), KV_NEVER);
}

void kv_getdel(struct kv_call *call)
{
    struct spot spot = kv_call_find(call, kv_call_next(call));
    if (answer_string(call, &spot))
        kv_call_delete(call, &spot);
}

/* The deadline that GETEX leaves, or false when nothing is to be changed. */
static bool getex_changes(const struct kv_options *options, const struct spot *spot, int64_t *deadline_ms)
{
    if (options->persist) {
        *deadline_ms = KV_NEVER;
        return spot_deadline_ms(spot) != KV_NEVER;
    }
    return options->expiry.given;
}

void kv_getex(struct kv_call *call)
{
    struct span key = kv_call_next(call);
    struct kv_options options;
    int64_t deadline_ms = KV_NEVER;
    if (!kv_options_read(call, OPTIONS_GETEX, &options))
        return;
    struct spot spot = kv_call_find(call, key);
    kv_call_looked(call, &spot);
    if (!kv_call_holds(call, &spot, TYPE_STRING))
        return;
    if (spot.entry != NULL && options.expiry.given && !kv_expiry_deadline(call, &options.expiry, &deadline_ms))
        return;
    kv_call_value(call, spot.entry);
    if (spot.entry == NULL || !kv_answer_fits(call) || !getex_changes(&options, &spot, &deadline_ms))
        return;
    if (deadline_ms <= kv_expired_until_ms(call->kv))
        kv_call_delete(call, &spot);
    else if (!kv_call_failed(call, kv_store_set_deadline(call->kv, &spot, deadline_ms, call->bytes_max)))
        kv_notify(call->kv, &spot, NOTIFY_GENERIC, options.persist ? "persist" : "expire");
}

void kv_mget(struct kv_call *call)
{
    (void)reply_array(call->reply, call->argc);
    for (uint32_t i = 0; i < call->argc; i++) {
        const struct entry *entry = kv_call_look(call).entry;
        kv_call_value(call, entry != NULL && entry->type == TYPE_STRING ? entry : NULL);
    }
}

/* What setting all pairs would fail on, found before any is set; NULL: nothing. */
static const char *pairs_error(const struct kv_call *call, uint32_t count, int64_t deadline_ms)
{
    enum { ROOM_MIN = 64 << 10 };
    struct kv_call ahead = *call;
    while (ahead.rest.size > 0)
        if (kv_call_next(&ahead).size > ENTRY_VALUE_SIZE_MAX)
            return KV_ERROR_SIZE;
    uint64_t charge = call->rest.size + (uint64_t)count * entry_charge(0, 0, deadline_ms);
    if (!kv_call_may_grow(call, charge) || !kv_store_has_room(call->kv, 2 * charge + ROOM_MIN))
        return KV_ERROR_MEMORY;
    return NULL;
}

/* Sets all pairs, or answers an error and sets none. */
static bool set_pairs(struct kv_call *call)
{
    if (call->argc % 2 != 0) {
        kv_call_error_arity(call);
        return false;
    }
    bool set = !kv_call_failed(call, pairs_error(call, call->argc / 2, KV_NEVER));
    while (set && call->rest.size > 0) {
        struct spot spot = kv_call_find(call, kv_call_next(call));
        set = set_string(call, &spot, kv_call_next(call), KV_NEVER);
    }
    return set;
}

void kv_mset(struct kv_call *call)
{
    if (set_pairs(call))
        kv_call_ok(call);
}

void kv_msetnx(struct kv_call *call)
{
    struct kv_call ahead = *call;
    while (call->argc % 2 == 0 && ahead.rest.size > 0) {
        if (kv_call_find(call, kv_call_next(&ahead)).entry != NULL) {
            kv_call_count(call, 0);
            return;
        }
        kv_call_next(&ahead);
    }
    if (set_pairs(call))
        kv_call_count(call, 1);
}

/* True when the condition holds for all keys among the pairs. */
static bool condition_holds_for_all(struct kv_call *call, const struct kv_options *options, struct span pairs)
{
    for (struct span key, value; argument_next(&pairs, &key) && argument_next(&pairs, &value);) {
        struct spot spot = kv_call_find(call, key);
        if (!condition_holds(call, options, &spot))
            return false;
    }
    return true;
}

/* Takes the count and that many pairs from the arguments. False after an answered error. */
static bool take_counted_pairs(struct kv_call *call, struct span *pairs, uint32_t *out_count)
{
    int64_t count;
    if (!kv_call_between(call, kv_call_next(call), 1, INT32_MAX, "ERR invalid numkeys value", &count))
        return false;
    if (count > (call->argc - 1) / 2)
        return !kv_call_failed(call, "ERR wrong number of key-value pairs");
    *pairs = call->rest;
    for (int64_t i = 0; i < 2 * count; i++)
        (void)kv_call_next(call);
    pairs->size -= call->rest.size;
    *out_count = (uint32_t)count;
    return true;
}

void kv_msetex(struct kv_call *call)
{
    struct span pairs = {0};
    uint32_t count = 0;
    struct kv_options options;
    int64_t deadline_ms = KV_NEVER;
    if (!take_counted_pairs(call, &pairs, &count) || !kv_options_read(call, OPTIONS_MSETEX, &options) ||
        (options.expiry.given && !kv_expiry_deadline(call, &options.expiry, &deadline_ms)))
        return;
    if (options.condition != CONDITION_NONE && !condition_holds_for_all(call, &options, pairs)) {
        kv_call_count(call, 0);
        return;
    }
    call->rest = pairs;
    if (kv_call_failed(call, pairs_error(call, count, options.keep ? 0 : deadline_ms)))
        return;
    while (kv_call_more(call)) {
        struct spot spot = kv_call_find(call, kv_call_next(call));
        if (!set_string(call, &spot, kv_call_next(call), options.keep ? spot_deadline_ms(&spot) : deadline_ms))
            return;
        if (options.expiry.given)
            kv_notify(call->kv, &spot, NOTIFY_GENERIC, "expire");
    }
    kv_call_count(call, 1);
}
