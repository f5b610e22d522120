/* Commands on expiry. Deadlines are wall times in milliseconds; what a client gives relative to now is made absolute
 * by the agreed time of the update, so all members hold the same deadline. */
#include "service/kv/types/kv_option.h"

static unsigned condition_of(struct span word)
{
    return kv_argument_is(word, "NX")   ? ONLY_WITHOUT
           : kv_argument_is(word, "XX") ? ONLY_WITH
           : kv_argument_is(word, "GT") ? ONLY_LATER
           : kv_argument_is(word, "LT") ? ONLY_EARLIER
                                        : 0;
}

static void unsupported_option(struct kv_call *call, struct span word)
{
    static const char head[] = "ERR Unsupported option ";
    char text[128];
    memcpy(text, head, sizeof head);
    size_t at = sizeof head - 1;
    for (size_t i = 0; i < word.size && word.data[i] != '\0' && at + 1 < sizeof text; i++)
        text[at++] = (char)word.data[i];
    text[at] = '\0';
    kv_call_error(call, text);
}

bool kv_expire_conditions_read(struct kv_call *call, unsigned *out)
{
    *out = 0;
    while (call->rest.size > 0) {
        struct span word = kv_call_next(call);
        unsigned condition = condition_of(word);
        if (condition == 0) {
            unsupported_option(call, word);
            return false;
        }
        *out |= condition;
    }
    const char *error = NULL;
    if ((*out & ONLY_WITHOUT) && (*out & ~(unsigned)ONLY_WITHOUT))
        error = "ERR NX and XX, GT or LT options at the same time are not compatible";
    else if ((*out & ONLY_LATER) && (*out & ONLY_EARLIER))
        error = "ERR GT and LT options at the same time are not compatible";
    return !kv_call_failed(call, error);
}

/* A key that does not expire has the latest deadline of all, for GT and LT. */
bool kv_expire_conditions_hold(unsigned conditions, int64_t present_ms, int64_t wanted_ms)
{
    if ((conditions & ONLY_WITHOUT) && present_ms != KV_NEVER)
        return false;
    if ((conditions & ONLY_WITH) && present_ms == KV_NEVER)
        return false;
    if ((conditions & ONLY_LATER) && wanted_ms <= present_ms)
        return false;
    return !((conditions & ONLY_EARLIER) && wanted_ms >= present_ms && present_ms != KV_NEVER);
}

static bool set_deadline(struct kv_call *call, struct spot *spot, int64_t deadline_ms, const char *event)
{
    if (kv_call_failed(call, kv_store_set_deadline(call->kv, spot, deadline_ms, call->bytes_max)))
        return false;
    kv_notify(call->kv, spot, NOTIFY_GENERIC, event);
    return true;
}

static void expire(struct kv_call *call, bool relative, int64_t unit_ms)
{
    struct span key = kv_call_next(call);
    struct span number = kv_call_next(call);
    unsigned conditions;
    int64_t value;
    if (!kv_expire_conditions_read(call, &conditions) || !kv_call_integer(call, number, &value))
        return;
    int64_t base_ms = relative ? call->kv->now_ms : 0;
    if (value > INT64_MAX / unit_ms || value < INT64_MIN / unit_ms || value * unit_ms > INT64_MAX - base_ms) {
        kv_call_error_named(call, "ERR invalid expire time in '", "' command");
        return;
    }
    int64_t deadline_ms = relative ? value * unit_ms + base_ms : kv_lead_to_agreed_ms(call->kv->lead, value * unit_ms);
    struct spot spot = kv_call_find(call, key);
    if (spot.entry == NULL || !kv_expire_conditions_hold(conditions, entry_deadline_ms(spot.entry), deadline_ms)) {
        kv_call_count(call, 0);
        return;
    }
    bool over = deadline_ms <= kv_expired_until_ms(call->kv);
    if (over ? kv_call_delete(call, &spot) : set_deadline(call, &spot, deadline_ms, "expire"))
        kv_call_count(call, 1);
}

void kv_expire(struct kv_call *call)
{
    expire(call, true, 1000);
}

void kv_pexpire(struct kv_call *call)
{
    expire(call, true, 1);
}

void kv_expireat(struct kv_call *call)
{
    expire(call, false, 1000);
}

void kv_pexpireat(struct kv_call *call)
{
    expire(call, false, 1);
}

void kv_persist(struct kv_call *call)
{
    struct spot spot = kv_call_find(call, kv_call_next(call));
    bool expires = spot.entry != NULL && entry_deadline_ms(spot.entry) != KV_NEVER;
    if (!expires)
        kv_call_count(call, 0);
    else if (set_deadline(call, &spot, KV_NEVER, "persist"))
        kv_call_count(call, 1);
}

enum { ANSWER_NO_KEY = -2, ANSWER_NO_DEADLINE = -1 };

void kv_expire_answer(struct kv_call *call, int64_t at_ms, bool left, int64_t unit_ms)
{
    if (at_ms == KV_NEVER) {
        kv_call_count(call, ANSWER_NO_DEADLINE);
        return;
    }
    if (left)
        at_ms = at_ms > call->time_ms ? at_ms - call->time_ms : 0;
    else
        at_ms = kv_lead_to_clock_ms(call->kv->lead, at_ms);
    /* (at + unit / 2) / unit, without overflow. */
    kv_call_count(call, at_ms / unit_ms + (at_ms % unit_ms + unit_ms / 2) / unit_ms);
}

static void answer_deadline(struct kv_call *call, bool left, int64_t unit_ms)
{
    const struct entry *entry = kv_call_look(call).entry;
    if (entry == NULL)
        kv_call_count(call, ANSWER_NO_KEY);
    else
        kv_expire_answer(call, entry_deadline_ms(entry), left, unit_ms);
}

void kv_ttl(struct kv_call *call)
{
    answer_deadline(call, true, 1000);
}

void kv_pttl(struct kv_call *call)
{
    answer_deadline(call, true, 1);
}

void kv_expiretime(struct kv_call *call)
{
    answer_deadline(call, false, 1000);
}

void kv_pexpiretime(struct kv_call *call)
{
    answer_deadline(call, false, 1);
}
