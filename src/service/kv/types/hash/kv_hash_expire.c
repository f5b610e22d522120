/* Commands on hashes that end in "FIELDS count field ...", as Valkey 9 has them: those on the deadlines of fields, and
 * HGETDEL. A deadline that is over already deletes its field. */
#include "service/kv/types/hash/kv_hash.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/types/kv_option.h"

#define ERROR_FIELDS "ERR numfields should be greater than 0 and match the provided number of fields"

/* What is answered for a field. */
enum outcome { NO_FIELD = -2, NO_DEADLINE = -1, DECLINED = 0, CHANGED = 1, DELETED = 2 };

/* ---- arguments ---- */

/* Leaves the call the options before the word FIELDS; `out` is what follows that. */
static bool fields_split(struct kv_call *call, struct span *out)
{
    *out = call->rest;
    size_t options_size = 0;
    for (struct span word; argument_next(out, &word) && out->size > 0; options_size = call->rest.size - out->size) {
        if (kv_argument_is(word, "FIELDS")) {
            call->rest.size = options_size;
            return true;
        }
    }
    return !kv_call_failed(call, ERROR_FIELDS);
}

/* Reads the count that `fields` begins with, each of so many words; the call goes on behind it. */
static bool fields_open(struct kv_call *call, struct span fields, int64_t words_each, const char *error, uint64_t *out)
{
    int64_t count;
    call->rest = fields;
    if (!kv_call_integer(call, kv_call_next(call), &count))
        return false;
    int64_t words = kv_call_left(call);
    *out = (uint64_t)count;
    return (count > 0 && words % words_each == 0 && words / words_each == count) || !kv_call_failed(call, error);
}

/* For a command without options: reads up to the first field, and begins the answer. Like Valkey, it takes any word for
 * FIELDS. */
static bool begin_plain(struct kv_call *call, const char *error, struct kv_value *hash)
{
    struct span key = kv_call_next(call);
    uint64_t count;
    (void)kv_call_next(call);
    if (!fields_open(call, call->rest, 1, error, &count) ||
        !(call->spec->kind == COMMAND_READ ? kv_value_look : kv_value_find)(call, key, TYPE_HASH, hash))
        return false;
    kv_call_array(call, count);
    return true;
}

/* Unlike that of a key, a field's expiry may be 0. */
static bool deadline_read(struct kv_call *call, const struct kv_expiry *expiry, int64_t *out_ms)
{
    *out_ms = expiry->given ? (expiry->relative ? call->kv->now_ms : 0) : KV_NEVER;
    return !expiry->given || kv_argument_is(expiry->text, "0") || kv_expiry_deadline(call, expiry, out_ms);
}

/* ---- changing deadlines ---- */

static enum outcome change(struct kv_value *hash, struct span name, unsigned conditions, int64_t deadline_ms)
{
    struct kv_field field;
    if (!kv_hash_get(hash, name, &field))
        return NO_FIELD;
    if (!kv_expire_conditions_hold(conditions, field.deadline_ms, deadline_ms))
        return DECLINED;
    if (deadline_ms <= kv_expired_until_ms(hash->kv)) {
        (void)kv_hash_remove(hash, name);
        return DELETED;
    }
    kv_hash_expire(hash, name, deadline_ms);
    return CHANGED;
}

static void changes_done(struct kv_value *hash, int64_t deadline_ms)
{
    kv_value_done(hash, deadline_ms == KV_NEVER                       ? "hpersist"
                        : deadline_ms > kv_expired_until_ms(hash->kv) ? "hexpire"
                                                                      : "hexpired");
}

static void expire(struct kv_call *call, bool relative, enum kv_unit unit)
{
    struct span key = kv_call_next(call), fields;
    struct kv_expiry expiry = {.given = true, .relative = relative, .unit = unit, .text = kv_call_next(call)};
    struct kv_value hash;
    unsigned conditions;
    uint64_t count;
    int64_t deadline_ms;
    if (!fields_split(call, &fields) || !kv_expire_conditions_read(call, &conditions) ||
        !fields_open(call, fields, 1, ERROR_FIELDS, &count) || !deadline_read(call, &expiry, &deadline_ms) ||
        !kv_value_find(call, key, TYPE_HASH, &hash))
        return;
    kv_call_array(call, count);
    while (kv_call_more(call))
        kv_call_count(call, change(&hash, kv_call_next(call), conditions, deadline_ms));
    changes_done(&hash, deadline_ms);
}

void kv_hexpire(struct kv_call *call)
{
    expire(call, true, UNIT_SECONDS);
}

void kv_hpexpire(struct kv_call *call)
{
    expire(call, true, UNIT_MILLISECONDS);
}

void kv_hexpireat(struct kv_call *call)
{
    expire(call, false, UNIT_SECONDS);
}

void kv_hpexpireat(struct kv_call *call)
{
    expire(call, false, UNIT_MILLISECONDS);
}

void kv_hpersist(struct kv_call *call)
{
    struct kv_value hash;
    if (!begin_plain(call, ERROR_FIELDS, &hash))
        return;
    while (kv_call_more(call)) {
        enum outcome outcome = change(&hash, kv_call_next(call), ONLY_WITH, KV_NEVER);
        kv_call_count(call, outcome == DECLINED ? NO_DEADLINE : outcome);
    }
    changes_done(&hash, KV_NEVER);
}

/* ---- asking for them ---- */

static void answer_deadlines(struct kv_call *call, bool left, int64_t unit_ms)
{
    struct kv_value hash;
    if (!begin_plain(call, KV_ERROR_SYNTAX, &hash))
        return;
    for (struct kv_field field; kv_call_more(call);) {
        if (kv_hash_get(&hash, kv_call_next(call), &field))
            kv_expire_answer(call, field.deadline_ms, left, unit_ms);
        else
            kv_call_count(call, NO_FIELD);
    }
}

void kv_httl(struct kv_call *call)
{
    answer_deadlines(call, true, 1000);
}

void kv_hpttl(struct kv_call *call)
{
    answer_deadlines(call, true, 1);
}

void kv_hexpiretime(struct kv_call *call)
{
    answer_deadlines(call, false, 1000);
}

void kv_hpexpiretime(struct kv_call *call)
{
    answer_deadlines(call, false, 1);
}

/* ---- together with values ---- */

static void answer_fields(struct kv_call *call, const void *hash)
{
    while (kv_call_more(call))
        kv_hash_answer(call, hash, kv_call_next(call));
}

void kv_hgetdel(struct kv_call *call)
{
    struct kv_value hash;
    if (!begin_plain(call, ERROR_FIELDS, &hash) || !kv_answer_will_fit(call, answer_fields, &hash))
        return;
    while (kv_call_more(call)) {
        struct span name = kv_call_next(call);
        kv_hash_answer(call, &hash, name);
        (void)kv_hash_remove(&hash, name);
    }
    kv_value_done(&hash, "hdel");
}

void kv_hgetex(struct kv_call *call)
{
    struct span key = kv_call_next(call), fields;
    struct kv_options options;
    struct kv_value hash;
    uint64_t count;
    int64_t deadline_ms;
    if (!fields_split(call, &fields) || !kv_options_read(call, OPTIONS_GETEX, &options) ||
        !fields_open(call, fields, 1, ERROR_FIELDS, &count) || !kv_value_look(call, key, TYPE_HASH, &hash) ||
        !deadline_read(call, &options.expiry, &deadline_ms))
        return;
    kv_call_array(call, count);
    if (!kv_answer_will_fit(call, answer_fields, &hash))
        return;
    while (kv_call_more(call)) {
        struct span name = kv_call_next(call);
        kv_hash_answer(call, &hash, name);
        if (options.persist || options.expiry.given)
            (void)change(&hash, name, options.persist ? ONLY_WITH : 0, deadline_ms);
    }
    changes_done(&hash, deadline_ms);
}

static bool pair_next(struct span *pairs, struct kv_field *out)
{
    return argument_next(pairs, &out->name) && argument_next(pairs, &out->value);
}

static bool fields_suit(const struct kv_value *hash, struct span pairs, enum kv_condition condition)
{
    for (struct kv_field given, old; condition != CONDITION_NONE && pair_next(&pairs, &given);)
        if (kv_hash_get(hash, given.name, &old) != (condition == CONDITION_XX))
            return false;
    return true;
}

/* Fields whose deadline is over are set and then deleted, for the sake of those who listen. */
static void fields_set(struct kv_value *hash, struct span pairs, bool keep, int64_t deadline_ms)
{
    bool over = deadline_ms <= kv_expired_until_ms(hash->kv);
    struct kv_field given;
    for (struct span rest = pairs; pair_next(&rest, &given);) {
        struct kv_field field = {.deadline_ms = over ? KV_NEVER : deadline_ms};
        if (keep)
            (void)kv_hash_get(hash, given.name, &field);
        (void)kv_hash_put(hash, given.name, given.value, field.deadline_ms);
    }
    kv_value_done(hash, "hset");
    if (deadline_ms != KV_NEVER)
        kv_notify(hash->kv, &hash->spot, NOTIFY_HASH, "hexpire");
    while (over && pair_next(&pairs, &given))
        (void)kv_hash_remove(hash, given.name);
    kv_value_done(hash, "hexpired");
}

void kv_hsetex(struct kv_call *call)
{
    struct span key = kv_call_next(call), fields;
    struct kv_options options;
    struct kv_value hash;
    uint64_t count;
    int64_t deadline_ms = KV_NEVER;
    if (!fields_split(call, &fields) || !kv_options_read(call, OPTIONS_HSETEX, &options) ||
        !fields_open(call, fields, 2, ERROR_FIELDS, &count) || !kv_value_find(call, key, TYPE_HASH, &hash))
        return;
    bool suits = options.condition != (kv_hash_count(&hash) > 0 ? CONDITION_NX : CONDITION_XX);
    if (suits && !deadline_read(call, &options.expiry, &deadline_ms))
        return;
    suits = suits && fields_suit(&hash, call->rest, options.field_condition);
    if (suits)
        fields_set(&hash, call->rest, options.keep, deadline_ms);
    kv_call_count(call, suits);
}
