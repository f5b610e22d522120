/* Conditions on the value of a string (kv_condition.h), and the commands that consist of one: DELIFEQ, DELEX and
 * DIGEST. */
#include "service/kv/types/string/kv_condition.h"

#include "base/hex.h"
#include "service/kv/limits/kv_meter.h"

/* The hash is compiled in, so programs that link the library need no further one. */
#define XXH_INLINE_ALL
#include <xxhash.h>

enum { DIGEST_SIZE = 16 };

/* Hashing a large value takes long, so a busy group defers it. False after an answered error. */
static bool may_hash(struct kv_call *call, struct span value)
{
    uint64_t steps = value.size / KV_BYTES_A_STEP;
    return steps == 0 || kv_meter_allows_work(call, steps);
}

/* The digits are followed by a zero byte. */
static void digest_print(struct span value, char out[DIGEST_SIZE + 1])
{
    uint64_t hash = XXH3_64bits(value.data, value.size);
    for (int place = DIGEST_SIZE - 1; place >= 0; place--, hash >>= 4)
        out[place] = hex_digit(hash);
    out[DIGEST_SIZE] = '\0';
}

static bool compares_digest(enum kv_condition condition)
{
    return condition == CONDITION_IFDEQ || condition == CONDITION_IFDNE;
}

enum kv_condition kv_comparison_named(const struct kv_call *call, struct span word)
{
    static const char *const names[] = {"IFEQ", "IFNE", "IFDEQ", "IFDNE"};
    unsigned known = !call->typed ? 0 : kv_has_redis_8(call->kv) ? sizeof names / sizeof names[0] : 1;
    unsigned place = kv_argument_place(word, names, known);
    return place < known ? CONDITION_IFEQ + place : CONDITION_NONE;
}

bool kv_comparison_check(struct kv_call *call, enum kv_condition condition, const struct spot *spot,
                         struct span expected)
{
    if (!kv_call_holds(call, spot, TYPE_STRING))
        return false;
    if (spot->entry == NULL || !compares_digest(condition))
        return true;
    if (expected.size != DIGEST_SIZE)
        return !kv_call_failed(call, "ERR must be exactly 16 hexadecimal characters");
    return may_hash(call, entry_string(call->kv, spot->entry));
}

bool kv_comparison_holds(const struct kv_call *call, enum kv_condition condition, const struct spot *spot,
                         struct span expected)
{
    bool equal = false;
    if (spot->entry != NULL && compares_digest(condition)) {
        char digest[DIGEST_SIZE + 1];
        digest_print(entry_string(call->kv, spot->entry), digest);
        equal = kv_argument_is(expected, digest);
    } else if (spot->entry != NULL) {
        equal = span_equal(entry_string(call->kv, spot->entry), expected);
    }
    return equal == (condition == CONDITION_IFEQ || condition == CONDITION_IFDEQ);
}

/* Compares with the next argument. */
static void delete_if(struct kv_call *call, enum kv_condition condition, struct spot *spot)
{
    struct span expected = kv_call_next(call);
    if (!kv_comparison_check(call, condition, spot, expected))
        return;
    bool holds = kv_comparison_holds(call, condition, spot, expected);
    if (!holds || kv_call_delete(call, spot))
        kv_call_count(call, holds);
}

void kv_delifeq(struct kv_call *call)
{
    struct spot spot = kv_call_find(call, kv_call_next(call));
    delete_if(call, CONDITION_IFEQ, &spot);
}

void kv_delex(struct kv_call *call)
{
    if (call->argc != 1 && call->argc != 3) {
        kv_call_error_arity(call);
        return;
    }
    struct spot spot = kv_call_find(call, kv_call_next(call));
    bool exists = spot.entry != NULL;
    if (!exists || call->argc == 1) {
        if (kv_call_delete(call, &spot))
            kv_call_count(call, exists);
        return;
    }
    enum kv_condition condition = kv_comparison_named(call, kv_call_next(call));
    if (spot.entry->type != TYPE_STRING)
        kv_call_error(call, "ERR Key should be of string type if conditions are specified");
    else if (condition == CONDITION_NONE)
        kv_call_error(call, "ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
    else
        delete_if(call, condition, &spot);
}

void kv_digest(struct kv_call *call)
{
    struct spot spot = kv_call_look(call);
    if (!kv_call_holds(call, &spot, TYPE_STRING))
        return;
    if (spot.entry == NULL) {
        kv_call_null(call);
        return;
    }
    if (!may_hash(call, entry_string(call->kv, spot.entry)))
        return;
    char digest[DIGEST_SIZE + 1];
    digest_print(entry_string(call->kv, spot.entry), digest);
    kv_call_bulk(call, span_of(digest, DIGEST_SIZE));
}
