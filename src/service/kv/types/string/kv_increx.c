/* INCREX: an increment within bounds, together with an expiry.
 *
 * A result outside the bounds changes nothing, not even the expiry, unless SATURATE moves it to the nearest bound. The
 * limits of the type are the bounds by default. */
#include <stdckdint.h>

#include "service/kv/types/kv_float.h"
#include "service/kv/types/kv_option.h"

/* All numbers of one command are of the same type. */
union amount {
    int64_t integer;
    union kv_float real;
};

struct bound {
    bool given;
    struct span text; /* its type is known only when all options have been read */
    union amount amount;
};

struct increment {
    bool by_given, is_real, saturates, persists;
    bool keeps_expiry; /* ENX: the expiry is only for a key that has none */
    union amount by;
    struct bound lower, upper;
    struct kv_expiry expiry;
    int64_t deadline_ms;
};

struct outcome {
    union amount value, added;
    bool refused;
};

/* --- Arguments. A function that returns false has answered with an error. --- */

static bool read_amount(struct kv_call *call, bool is_real, struct span text, const char *name, union amount *out)
{
    if (is_real ? kv_float_parse(call->kv, text, &out->real) : number_parse_i64(text, &out->integer))
        return true;
    kv_call_error_with(call, "ERR ", span_string(name),
                       is_real ? " is not a valid float" : " is not an integer or out of range");
    return false;
}

static bool read_by(struct kv_call *call, struct increment *increment, bool is_real)
{
    increment->by_given = true;
    increment->is_real = is_real;
    return read_amount(call, is_real, kv_call_next(call), "Increment", &increment->by) &&
           (!is_real || kv_float_is_finite(call->kv, increment->by.real) ||
            !kv_call_failed(call, "ERR BYFLOAT increment cannot be Infinity"));
}

static bool read_option(struct kv_call *call, struct increment *increment)
{
    struct span word = kv_call_next(call);
    bool has_value = kv_call_more(call), expiry_open = !increment->expiry.given && !increment->persists;
    struct bound *bound = kv_argument_is(word, "LBOUND")   ? &increment->lower
                          : kv_argument_is(word, "UBOUND") ? &increment->upper
                                                           : NULL;
    if (has_value && !increment->by_given && (kv_argument_is(word, "BYINT") || kv_argument_is(word, "BYFLOAT")))
        return read_by(call, increment, kv_argument_is(word, "BYFLOAT"));
    if (has_value && bound != NULL && !bound->given)
        *bound = (struct bound){.given = true, .text = kv_call_next(call)};
    else if (kv_argument_is(word, "SATURATE") && !increment->saturates)
        increment->saturates = true;
    else if (kv_argument_is(word, "ENX") && !increment->keeps_expiry && !increment->persists)
        increment->keeps_expiry = true;
    else if (kv_argument_is(word, "PERSIST") && expiry_open && !increment->keeps_expiry)
        increment->persists = true;
    else if (!expiry_open || !kv_expiry_read(call, word, &increment->expiry))
        return !kv_call_failed(call, KV_ERROR_SYNTAX);
    return true;
}

static bool read_bounds(struct kv_call *call, struct increment *increment)
{
    struct bound *lower = &increment->lower, *upper = &increment->upper;
    bool is_real = increment->is_real;
    lower->amount = is_real ? (union amount){.real = kv_float_negate(call->kv, kv_float_max(call->kv))}
                            : (union amount){.integer = INT64_MIN};
    upper->amount = is_real ? (union amount){.real = kv_float_max(call->kv)} : (union amount){.integer = INT64_MAX};
    if ((lower->given && !read_amount(call, is_real, lower->text, "LBOUND", &lower->amount)) ||
        (upper->given && !read_amount(call, is_real, upper->text, "UBOUND", &upper->amount)))
        return false;
    bool crossed = is_real ? kv_float_is_less(call->kv, upper->amount.real, lower->amount.real)
                           : lower->amount.integer > upper->amount.integer;
    return !crossed || !kv_call_failed(call, "ERR LBOUND can't be greater than UBOUND");
}

static bool read_options(struct kv_call *call, struct increment *increment)
{
    while (kv_call_more(call))
        if (!read_option(call, increment))
            return false;
    if (!read_bounds(call, increment))
        return false;
    if (!increment->expiry.given)
        return !increment->keeps_expiry || !kv_call_failed(call, "ERR ENX flag requires an expiration");
    return kv_expiry_deadline(call, &increment->expiry, &increment->deadline_ms);
}

/* --- Arithmetic. Both functions return an error, or NULL. --- */

static const char *add_integers(const struct kv *kv, const struct increment *increment, const struct entry *entry,
                                struct outcome *out)
{
    int64_t old = 0, sum, by = increment->by.integer;
    int64_t lower = increment->lower.amount.integer, upper = increment->upper.amount.integer;
    if (entry != NULL && !number_parse_i64(entry_string(kv, entry), &old))
        return KV_ERROR_INTEGER;
    bool overflows = ckd_add(&sum, old, by);
    bool above = overflows ? by > 0 : sum > upper, below = overflows ? by < 0 : sum < lower;
    out->refused = (above || below) && !increment->saturates;
    out->value.integer = out->refused ? old : above ? upper : below ? lower : sum;
    return ckd_sub(&out->added.integer, out->value.integer, old) ? "ERR applied increment would overflow" : NULL;
}

static const char *add_reals(struct kv *kv, const struct increment *increment, const struct entry *entry,
                             struct outcome *out)
{
    union kv_float old = {0}, lower = increment->lower.amount.real, upper = increment->upper.amount.real;
    if (entry != NULL && !kv_float_parse(kv, entry_string(kv, entry), &old))
        return KV_ERROR_FLOAT;
    if (!kv_float_is_finite(kv, old))
        return "ERR value cannot be Infinity";
    union kv_float sum = kv_float_add(kv, old, increment->by.real);
    bool above = kv_float_is_less(kv, upper, sum), below = kv_float_is_less(kv, sum, lower);
    out->refused = (above || below) && !increment->saturates;
    out->value.real = out->refused ? old : above ? upper : below ? lower : sum;
    out->added.real = kv_float_add(kv, out->value.real, kv_float_negate(kv, old));
    /* With doubles the difference would show the rounding of the sum, so a whole increment is reported as it came. */
    if (!kv_floats_are_long(kv) && !above && !below && sum.narrow != old.narrow)
        out->added.real = increment->by.real;
    bool finite = kv_float_is_finite(kv, out->value.real) && kv_float_is_finite(kv, out->added.real);
    return finite ? NULL : "ERR applied increment would be Infinity";
}

/* --- The command --- */

/* Returns false after it has answered with an error. */
static bool store(struct kv_call *call, const struct increment *increment, struct spot *spot, union amount value)
{
    int64_t old_ms = spot_deadline_ms(spot);
    bool expires = increment->expiry.given && !(increment->keeps_expiry && old_ms != KV_NEVER);
    int64_t deadline_ms = expires ? increment->deadline_ms : increment->persists ? KV_NEVER : old_ms;
    if (expires && deadline_ms <= kv_expired_until_ms(call->kv))
        return kv_call_delete(call, spot);
    char text[KV_FLOAT_SIZE_MAX];
    size_t size = increment->is_real ? kv_float_print(call->kv, text, value.real)
                                     : number_print_i64(text, value.integer);
    if (kv_call_failed(call, kv_call_put(call, spot, span_of(text, size), deadline_ms)))
        return false;
    kv_notify(call->kv, spot, NOTIFY_STRING, increment->is_real ? "incrbyfloat" : "incrby");
    if (expires || deadline_ms != old_ms)
        kv_notify(call->kv, spot, NOTIFY_GENERIC, expires ? "expire" : "persist");
    return true;
}

/* A double of RESP3 has the digits that are stored, and so no exponent. */
static void answer_amount(struct kv_call *call, bool is_real, union amount amount)
{
    if (!is_real) {
        kv_call_count(call, amount.integer);
        return;
    }
    char text[KV_FLOAT_SIZE_MAX + 3] = ",";
    size_t size = 1 + kv_float_print(call->kv, text + 1, amount.real);
    text[size++] = '\r';
    text[size++] = '\n';
    (void)reply_append(call->reply, span_of(text, size));
}

void kv_increx(struct kv_call *call)
{
    struct span key = kv_call_next(call);
    struct increment increment = {.by.integer = 1};
    struct outcome outcome = {0};
    if (!read_options(call, &increment))
        return;
    struct spot spot = kv_call_find(call, key);
    if (!kv_call_holds(call, &spot, TYPE_STRING) ||
        kv_call_failed(call, increment.is_real ? add_reals(call->kv, &increment, spot.entry, &outcome)
                                               : add_integers(call->kv, &increment, spot.entry, &outcome)))
        return;
    if (!outcome.refused && !store(call, &increment, &spot, outcome.value))
        return;
    kv_call_array(call, 2);
    answer_amount(call, increment.is_real, outcome.value);
    answer_amount(call, increment.is_real, outcome.added);
}
