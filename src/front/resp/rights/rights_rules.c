/* From rules as people write them to those that the service takes (rights.h): passwords become hashes, sizes numbers,
 * and the words of a selector one rule. */
#include "front/resp/core/front_absent.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"

static bool ends_selector(struct span word)
{
    return word.size > 0 && word.data[word.size - 1] == ')';
}

static struct span selector_join(struct rule_reader *reader, struct span first)
{
    struct text joined = text_begin((char *)reader->made, sizeof reader->made);
    text_add_bytes(&joined, (const char *)first.data, first.size);
    for (struct span word = first; !ends_selector(word); reader->count++) {
        reader->unmatched = !argument_next(&reader->words, &word);
        if (reader->unmatched)
            return first;
        text_add(&joined, " ");
        text_add_bytes(&joined, (const char *)word.data, word.size);
    }
    /* What was cut is over the limit. */
    return span_of(reader->made, joined.length + (joined.length == USER_SIZE_MAX));
}

static struct span limit_in_digits(struct rule_reader *reader, struct span rule)
{
    const uint8_t *equals = memchr(rule.data, '=', rule.size);
    size_t head_size = equals != NULL ? (size_t)(equals + 1 - rule.data) : 0;
    uint64_t value;
    if (head_size <= 3 || !front_same(span_of(rule.data, 3), "max") ||
        !config_bytes_read(span_from(rule, head_size), &value))
        return rule;
    struct text made = text_begin((char *)reader->made, sizeof reader->made);
    text_add_bytes(&made, (const char *)rule.data, head_size);
    text_add_u64(&made, value);
    return span_of(reader->made, made.length);
}

bool rule_next(struct rule_reader *reader, struct span *rule)
{
    if (!argument_next(&reader->words, rule))
        return false;
    reader->count++;
    uint8_t sign = rule->size > 0 ? rule->data[0] : 0;
    if (sign == '>' || sign == '<') {
        user_hash(span_from(*rule, 1), reader->made);
        reader->made[0] = sign == '>' ? '#' : '!';
        *rule = span_of(reader->made, USER_HASH_SIZE);
    } else if (sign != 0) {
        *rule = sign == '(' ? selector_join(reader, *rule) : limit_in_digits(reader, *rule);
    }
    return true;
}

/* Rules may name what only Redis has, so that its files can be loaded. */
static bool is_of_redis(struct span name)
{
    static const char *const patterns[] = {"cluster|?*", "debug|?*", "hotkeys|?*"};
    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++)
        if (front_glob(span_string(patterns[i]), name))
            return true;
    return front_absent_reason(name) != NULL;
}

const char *rule_check_command(struct span rule)
{
    static const char unknown[] = "Unknown command or category name in ACL";
    struct span name = span_from(rule, 1);
    if (name.size > 0 && name.data[0] == '@') {
        for (unsigned place = 0; command_acl_text(place) != NULL; place++)
            if (front_same(span_from(name, 1), command_acl_text(place)))
                return NULL;
        return front_absent_category(span_from(name, 1)) ? NULL : unknown;
    }
    if (front_command_named(name) != NULL || is_of_redis(name))
        return NULL;
    /* It may allow a command with one first argument. */
    size_t first = name.size;
    while (first > 0 && name.data[first - 1] != '|')
        first--;
    const struct command_spec *spec = first > 0 ? front_command_named(span_of(name.data, first - 1)) : NULL;
    if (spec == NULL || rule.data[0] == '-')
        return unknown;
    if (spec->parent != 0)
        return "Allowing first-arg of a subcommand is not supported";
    return first == name.size ? "Syntax error" : command_is_container(spec) ? unknown : NULL;
}
