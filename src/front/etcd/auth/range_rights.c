/* Rights on ranges (range_rights.h). */
#include "front/etcd/auth/range_rights.h"

#include "service/kv/kv_glob.h"

struct range {
    struct span key, end;
};

/* `pattern` is all of a pattern but its last star. Does the range lie among the keys with that prefix? */
static bool prefix_covers(struct span pattern, const struct range *range)
{
    size_t size = 0;
    for (size_t at = 0; at < pattern.size; at++, size++) {
        if (memchr("*?[", pattern.data[at], 3) != NULL || (pattern.data[at] == '\\' && ++at == pattern.size))
            return false;
        if (size == range->key.size || range->key.data[size] != pattern.data[at])
            return false;
    }
    struct span prefix = span_of(range->key.data, size), end = range->end;
    if (size == 0)
        return true;
    if (end.size == 1 && end.data[0] == 0)
        return false;
    if (span_compare(span_of(end.data, end.size < size ? end.size : size), prefix) <= 0)
        return true;
    /* The end may still be the first key behind them all: the prefix up to its last byte that can be raised. */
    while (size > 0 && prefix.data[size - 1] == 0xff)
        size--;
    return size > 0 && end.size == size && memcmp(end.data, prefix.data, size - 1) == 0 &&
           end.data[size - 1] == prefix.data[size - 1] + 1;
}

static bool pattern_covers(struct span pattern, const struct range *range)
{
    if (pattern.size == 1 && pattern.data[0] == '*')
        return true;
    if (range->end.size == 0)
        return kv_glob_match(pattern, range->key);
    return pattern.size > 0 && pattern.data[pattern.size - 1] == '*' &&
           prefix_covers(span_of(pattern.data, pattern.size - 1), range);
}

/* A range that is NULL stands for any keys at all. */
static bool allows(const struct known_user *user, enum range_use use, const struct range *range)
{
    static const uint16_t ops[] = {[RANGE_READ] = OP_GET, [RANGE_PUT] = OP_SET, [RANGE_DELETE] = OP_DEL};
    const struct user_request request = {.spec = command_by_op(ops[use])};
    unsigned needed = use == RANGE_READ ? MAY_READ : MAY_WRITE;
    struct span rest = user->selectors, before = rest;
    for (struct selector selector; user_next_selector(&rest, &selector); before = rest) {
        /* The request names no key, so this judges the command alone. */
        if (user_judge(span_of(before.data, before.size - rest.size), &request).kind != DENIED_NOTHING)
            continue;
        for (struct span rule; user_next_word(&selector.keys, &rule);)
            if ((user_take_key_rights(&rule) & needed) != 0 && (range == NULL || pattern_covers(rule, range)))
                return true;
    }
    return false;
}

bool range_is_allowed(const struct known_user *user, enum range_use use, struct span key, struct span end)
{
    return allows(user, use, &(struct range){key, end});
}

bool range_all_are_allowed(const struct known_user *user, enum range_use use)
{
    return range_is_allowed(user, use, span_of("", 0), span_of("", 1));
}

bool range_any_is_allowed(const struct known_user *user, enum range_use use)
{
    return allows(user, use, NULL);
}
