/* Reading and writing the rules for etcd's port (user_roles.h). */
#include "service/users/user_roles.h"

static const char digits[] = "0123456789ABCDEF";
static const char *const rights_names[] = {[MAY_READ] = "R", [MAY_WRITE] = "W", [MAY_READ | MAY_WRITE] = "RW"};

/* ---- keys ---- */

/* The others would end a word, or mean something in a rule or in a configuration file. */
static bool is_plain(uint8_t byte)
{
    return byte > ' ' && byte <= '~' && memchr("%:()\"'\\#", byte, 8) == NULL;
}

static int digit_value(uint8_t digit)
{
    const char *found = memchr(digits, digit, 16);
    return found != NULL ? (int)(found - digits) : -1;
}

static bool is_escape(struct span encoded)
{
    return encoded.size >= 3 && encoded.data[0] == '%' && digit_value(encoded.data[1]) >= 0 &&
           digit_value(encoded.data[2]) >= 0;
}

uint8_t roles_take_byte(struct span *encoded)
{
    if (!is_escape(*encoded))
        return *span_take(encoded, 1);
    const uint8_t *escape = span_take(encoded, 3);
    return (uint8_t)(16 * digit_value(escape[1]) + digit_value(escape[2]));
}

/* Each key has only one encoding, so that equal ranges have equal subjects. */
static bool is_encoded(struct span text)
{
    while (text.size > 0) {
        bool is_escaped = is_escape(text);
        if (is_plain(roles_take_byte(&text)) == is_escaped)
            return false;
    }
    return true;
}

static void print_encoded(struct text *out, struct span bytes)
{
    for (size_t i = 0; i < bytes.size; i++) {
        const char escape[] = {'%', digits[bytes.data[i] >> 4], digits[bytes.data[i] & 15]};
        bool plain = is_plain(bytes.data[i]);
        text_add_bytes(out, plain ? (const char *)bytes.data + i : escape, plain ? 1 : sizeof escape);
    }
}

void roles_print_range(struct text *out, struct span key, struct span end, unsigned rights)
{
    text_add(out, ROLES_KEYS);
    print_encoded(out, key);
    text_add(out, ":");
    print_encoded(out, end);
    text_add(out, rights != 0 ? ":" : "");
    text_add(out, rights != 0 ? rights_names[rights] : "");
}

static struct span take_field(struct span *text)
{
    const uint8_t *colon = text->size > 0 ? memchr(text->data, ':', text->size) : NULL;
    struct span field = {text->data, colon != NULL ? (size_t)(colon - text->data) : text->size};
    *text = span_from(*text, field.size + 1);
    return field;
}

/* From what follows ROLES_KEYS. */
static struct role_range range_of(struct span fields)
{
    struct role_range range = {.key = take_field(&fields)};
    range.end = take_field(&fields);
    for (unsigned rights = MAY_READ; rights <= (MAY_READ | MAY_WRITE); rights++)
        range.rights = span_equal(fields, span_string(rights_names[rights])) ? rights : range.rights;
    return range;
}

bool roles_next_range(struct span *rules, struct role_range *out)
{
    for (struct span word; user_next_word(rules, &word);) {
        if (user_take_prefix(&word, ROLES_KEYS)) {
            *out = range_of(word);
            return true;
        }
    }
    return false;
}

/* ---- rules ---- */

bool roles_is_rule(struct span word)
{
    return user_take_prefix(&word, "etcd-");
}

const char *roles_rule_check(struct span rule, bool is_subject)
{
    uint8_t name[USER_NAME_SIZE_MAX];
    if (user_take_prefix(&rule, ROLES_GRANT))
        return roles_user_name(rule, name).size > 0 ? NULL : "The name of a role has 1 to 246 bytes, and no spaces";
    if (!user_take_prefix(&rule, ROLES_KEYS))
        return span_equal(rule, span_string(ROLES_LOGIN)) ? NULL : "Syntax error";
    struct role_range range = range_of(rule);
    bool is_whole = is_subject ? rule.size == range.key.size + 1 + range.end.size : range.rights != 0;
    return is_whole && is_encoded(range.key) && is_encoded(range.end)
               ? NULL
               : "Expected etcd-keys=KEY:END:RW or no-etcd-keys=KEY:END, with %XX for spaces and for %:()\"'\\#";
}

struct span roles_rule_subject(struct span rule)
{
    struct span fields = rule;
    struct role_range range = user_take_prefix(&fields, ROLES_KEYS) ? range_of(fields) : (struct role_range){0};
    rule.size -= range.rights != 0 ? 1 + strlen(rights_names[range.rights]) : 0;
    return rule;
}

struct span roles_rules(struct span text)
{
    struct span rules = user_line(text, USER_LIMITS), rest = rules;
    for (struct span word; user_next_word(&rest, &word) && !roles_is_rule(word);)
        rules = rest;
    return rules;
}

bool roles_have(struct span text, const char *head, struct span tail)
{
    for (struct span rules = roles_rules(text), word; user_next_word(&rules, &word);)
        if (user_take_prefix(&word, head) && span_equal(word, tail))
            return true;
    return false;
}

bool roles_user_has_commands(struct span text)
{
    struct span selectors = user_selectors(text);
    for (struct selector selector; user_next_selector(&selectors, &selector);)
        if (!span_equal(selector.commands, span_string(" -@all")))
            return true;
    return false;
}

bool roles_is_of_etcd(struct span text)
{
    for (struct span rules = roles_rules(text), word; user_next_word(&rules, &word);)
        if (user_take_prefix(&word, ROLES_GRANT))
            return true;
    return !roles_user_has_commands(text);
}

struct span roles_user_name(struct span role, uint8_t out[USER_NAME_SIZE_MAX])
{
    size_t head_size = strlen(ROLES_USER);
    if (user_name_check(role) != NULL || head_size + role.size > USER_NAME_SIZE_MAX)
        return (struct span){0};
    memcpy(out, ROLES_USER, head_size);
    memcpy(out + head_size, role.data, role.size);
    return span_of(out, head_size + role.size);
}
