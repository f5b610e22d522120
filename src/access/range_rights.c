/* Rights on ranges (range_rights.h). */
#include "access/range_rights.h"

#include "service/kv/call/kv_glob.h"
#include "service/users/user_roles.h"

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

/* ---- roles ---- */

/* A key that may be encoded (service/users/user_roles.h), and may be followed by a zero byte. */
struct bound {
    struct span bytes;
    bool is_encoded, has_zero, is_endless;
};

/* Negative behind its last byte. */
static int take_byte(struct bound *bound)
{
    if (bound->bytes.size > 0)
        return bound->is_encoded ? roles_take_byte(&bound->bytes) : *span_take(&bound->bytes, 1);
    bool had_zero = bound->has_zero;
    bound->has_zero = false;
    return had_zero ? 0 : -1;
}

static bool is_before(struct bound one, struct bound other)
{
    if (one.is_endless || other.is_endless)
        return !one.is_endless;
    for (;;) {
        int byte = take_byte(&one), others = take_byte(&other);
        if (byte != others || byte < 0)
            return byte < others;
    }
}

static struct bound end_of(struct span key, struct span end, bool is_encoded)
{
    return (struct bound){.bytes = end.size > 0 ? end : key,
                          .is_encoded = is_encoded,
                          .has_zero = end.size == 0,
                          .is_endless = span_equal(end, is_encoded ? span_string("%00") : span_of("", 1))};
}

bool range_next_holder(const struct known_user *user, struct range_holders *holders, struct span *text)
{
    uint8_t name[USER_NAME_SIZE_MAX];
    *text = user->text;
    if (!holders->has_begun) {
        *holders = (struct range_holders){true, roles_rules(user->text)};
        return true;
    }
    for (struct span word; user_next_word(&holders->rules, &word);) {
        const struct known_user *role = user_take_prefix(&word, ROLES_GRANT)
                                            ? users_find(user->all, roles_user_name(word, name))
                                            : NULL;
        if (role != NULL) {
            *text = role->text;
            return true;
        }
    }
    return false;
}

/* As in etcd, a range may span several of those that are granted. So this moves `from` to the end of one that has it.
 * If that is NULL, any one will do. */
static bool pass_granted(const struct known_user *user, unsigned needed, struct bound *from)
{
    bool has_moved = false;
    struct span text;
    for (struct range_holders holders = {0}; range_next_holder(user, &holders, &text);) {
        struct span rules = roles_rules(text);
        for (struct role_range granted; roles_next_range(&rules, &granted);) {
            struct bound first = {.bytes = granted.key, .is_encoded = true},
                         end = end_of(granted.key, granted.end, true);
            if ((granted.rights & needed) == 0 || (from != NULL && (is_before(*from, first) || !is_before(*from, end))))
                continue;
            if (from != NULL)
                *from = end;
            has_moved = true;
        }
    }
    return has_moved;
}

static bool roles_allow(const struct known_user *user, unsigned needed, const struct range *range)
{
    if (range_is_root(user))
        return true;
    if (range == NULL)
        return pass_granted(user, needed, NULL);
    struct bound from = {.bytes = range->key, .has_zero = range->key.size == 0}; /* no key is empty */
    while (pass_granted(user, needed, &from))
        if (!is_before(from, end_of(range->key, range->end, false)))
            return true;
    return false;
}

bool range_is_root(const struct known_user *user)
{
    return roles_have(user->text, ROLES_GRANT, span_string(ROLES_ROOT));
}

/* ---- both ---- */

bool range_is_locked(const struct users *users)
{
    const struct known_user *anybody = users_find(users, span_string(USER_DEFAULT));
    return anybody != NULL && roles_have(anybody->text, ROLES_LOGIN, (struct span){0});
}

bool range_is_limited(const struct known_user *user)
{
    return user->restricted || range_is_locked(user->all);
}

/* A range that is NULL stands for any keys at all. */
static bool allows_command(const struct known_user *user, const struct command_spec *spec, unsigned needed,
                           const struct range *range)
{
    const struct user_request request = {.spec = spec};
    bool is_locked = range_is_locked(user->all);
    struct span rest = user->selectors, before = rest;
    for (struct selector selector; user_next_selector(&rest, &selector); before = rest) {
        /* The request names no key, so this judges the command alone. */
        if (user_judge(span_of(before.data, before.size - rest.size), &request).kind != DENIED_NOTHING)
            continue;
        for (struct span rule; user_next_word(&selector.keys, &rule);)
            if ((user_take_key_rights(&rule) & needed) != 0 && (!is_locked || (rule.size > 0 && rule.data[0] == '/')) &&
                (range == NULL || pattern_covers(rule, range)))
                return true;
    }
    return roles_allow(user, needed, range);
}

static bool allows(const struct known_user *user, enum range_use use, const struct range *range)
{
    static const uint16_t ops[] = {[RANGE_READ] = OP_GET, [RANGE_PUT] = OP_SET, [RANGE_DELETE] = OP_DEL};
    return allows_command(user, command_by_op(ops[use]), use == RANGE_READ ? MAY_READ : MAY_WRITE, range);
}

bool range_key_is_allowed(const struct known_user *user, const struct command_spec *spec, unsigned right,
                          const struct span *key)
{
    return allows_command(user, spec, right, key != NULL ? &(struct range){.key = *key} : NULL);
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
