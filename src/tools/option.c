/* Options and their values (option.h). */
#include "tools/option.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/time.h"

#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)

struct unit {
    const char *name;
    uint64_t factor;
};

static const struct unit units[][10] = {
    [OPTION_NUMBER] = {{"", 1}, {"e3", 1000}, {"e4", 10000}, {"e5", 100000}, {"e6", 1000000}, {"e7", 10000000},
                       {"e8", 100000000}, {"e9", 1000000000}},
    [OPTION_BYTES] = {{"", 1}, {"b", 1}, {"k", 1000}, {"kb", 1024}, {"m", 1000000}, {"mb", MIB}, {"g", 1000000000},
                      {"gb", GIB}},
    [OPTION_TIME] = {{"", NS_PER_MS}, {"us", NS_PER_US}, {"ms", NS_PER_MS}, {"s", NS_PER_S}, {"m", 60 * NS_PER_S},
                     {"h", 3600 * NS_PER_S}},
    [OPTION_SECONDS] = {{"", NS_PER_S}, {"ms", NS_PER_MS}, {"s", NS_PER_S}, {"m", 60 * NS_PER_S},
                        {"h", 3600 * NS_PER_S}, {"d", 86400 * NS_PER_S}},
};

/* That fraction of a unit, rounded down. `digits` stand after the decimal point. */
static uint64_t fraction_of(uint64_t unit, const char *digits, size_t count)
{
    uint64_t part = 0;
    while (count-- > 0)
        part = (part + unit * (uint64_t)(digits[count] - '0')) / 10;
    return part;
}

/* Times and sizes may have a fraction if they have a unit: 1.500 alone could be meant as 1500. */
static bool number_parse(const char *text, enum option_kind kind, uint64_t *out)
{
    char *end;
    errno = 0;
    unsigned long long number = strtoull(text, &end, 10);
    if (!isdigit((unsigned char)text[0]) || errno != 0)
        return false;
    size_t decimals = kind != OPTION_NUMBER && *end == '.' ? strspn(end + 1, "0123456789") : 0;
    const char *name = decimals > 0 ? end + 1 + decimals : end;
    for (const struct unit *unit = units[kind]; unit->name != NULL; unit++)
        if (strcasecmp(unit->name, name) == 0 && (decimals == 0 || (name[0] != '\0' && unit->factor > 1)))
            return !ckd_mul(out, (uint64_t)number, unit->factor) &&
                   !ckd_add(out, *out, fraction_of(unit->factor, end + 1, decimals));
    return false;
}

const char *option_word(const char *words, uint64_t place, int *length)
{
    for (*length = (int)strcspn(words, "|"); place > 0; place--) {
        if (words[*length] == '\0')
            return NULL;
        words += *length + 1;
        *length = (int)strcspn(words, "|");
    }
    return words;
}

/* Fields are bool, unsigned or uint64_t. */
static uint64_t field_get(const void *into, const struct option *option)
{
    const char *field = (const char *)into + option->offset;
    uint32_t narrow = 0;
    uint64_t number = (uint64_t)*field;
    if (option->size == sizeof narrow)
        number = (memcpy(&narrow, field, sizeof narrow), narrow);
    else if (option->size == sizeof number)
        memcpy(&number, field, sizeof number);
    return number;
}

static bool field_set(void *into, const struct option *option, uint64_t number)
{
    uint32_t narrow = (uint32_t)number;
    bool flag = number != 0;
    const void *from = option->size == sizeof flag     ? (const void *)&flag
                       : option->size == sizeof narrow ? (const void *)&narrow
                                                       : &number;
    memcpy((char *)into + option->offset, from, option->size);
    return true;
}

/* In the largest unit that it is a whole number of. */
static size_t number_print(const struct option *option, uint64_t number, char *out, size_t size)
{
    static const struct unit bytes[] = {{"gb", GIB}, {"mb", MIB}, {"kb", 1024}, {"", 1}},
                             times[] = {{"s", NS_PER_S}, {"ms", NS_PER_MS}, {"us", NS_PER_US}, {"ns", 1}};
    bool timed = option->kind == OPTION_TIME || option->kind == OPTION_SECONDS;
    const struct unit *unit = timed ? times : bytes;
    if (option->kind == OPTION_NUMBER || number == 0)
        return (size_t)snprintf(out, size, timed ? "%" PRIu64 "ms" : "%" PRIu64, number);
    while (number % unit->factor != 0)
        unit++;
    return (size_t)snprintf(out, size, "%" PRIu64 "%s", number / unit->factor, unit->name);
}

size_t option_print(const void *into, const struct option *option, char *out, size_t size)
{
    uint64_t number = option->kind == OPTION_OWN ? 0 : field_get(into, option);
    const char *text = "";
    int length;
    switch (option->kind) {
    case OPTION_TEXT:
    case OPTION_LIST:
        memcpy(&text, (const char *)into + option->offset, sizeof text);
        return (size_t)snprintf(out, size, "%s", text != NULL ? text : "");
    case OPTION_ON:
    case OPTION_OFF:
    case OPTION_YES_NO:
        return (size_t)snprintf(out, size, "%s", number != 0 ? "yes" : "no");
    case OPTION_WORD:
        text = option_word(option->value, number, &length);
        return (size_t)snprintf(out, size, "%.*s", text != NULL ? length : 0, text != NULL ? text : "");
    case OPTION_BYTES:
    case OPTION_TIME:
        return number_print(option, number, out, size);
    case OPTION_SECONDS:
    case OPTION_NUMBER:
        if (number != 0) /* else it is none */
            return number_print(option, number, out, size);
        break;
    case OPTION_OWN:
        break;
    }
    return (size_t)snprintf(out, size, "%s", "");
}

const char *option_expected(const struct option *option, char out[OPTION_EXPECTED_SIZE])
{
    static const char *const kinds[] = {
        [OPTION_NUMBER] = "a number", [OPTION_BYTES] = "a size such as 64mb or 65536,",
        [OPTION_TIME] = "a time such as 50ms, 2s or 800us,", [OPTION_SECONDS] = "a time such as 500ms, 60s or 5m,"};
    char from[32], to[32];
    const char *word;
    size_t size = 0;
    int length;
    switch (option->kind) {
    case OPTION_ON:
    case OPTION_OFF:
        return "no value";
    case OPTION_YES_NO:
        return "yes or no";
    case OPTION_WORD:
        for (uint64_t i = 0; (word = option_word(option->value, i, &length)) != NULL; i++)
            size += (size_t)snprintf(out + size, OPTION_EXPECTED_SIZE - size, "%s%.*s",
                                     i == 0                ? ""
                                     : word[length] == '|' ? ", "
                                                           : " or ",
                                     length, word);
        return out;
    case OPTION_NUMBER:
    case OPTION_BYTES:
    case OPTION_TIME:
    case OPTION_SECONDS:
        if (option->max >= INT64_MAX)
            return "a number";
        number_print(option, option->min, from, sizeof from);
        number_print(option, option->max, to, sizeof to);
        snprintf(out, OPTION_EXPECTED_SIZE, option->min == 0 ? "%s %s%s" : "%s from %s to %s", kinds[option->kind],
                 option->min == 0 ? "up to " : from, to);
        return out;
    case OPTION_TEXT:
    case OPTION_LIST:
    case OPTION_OWN:
        break;
    }
    return option->value;
}

bool option_set(void *into, const struct option *option, const char *value, char *why, size_t why_size)
{
    char text[OPTION_EXPECTED_SIZE];
    const char *takes = NULL;
    uint64_t number = 0;
    int length;
    switch (option->kind) {
    case OPTION_ON:
    case OPTION_OFF:
        return field_set(into, option, option->kind == OPTION_ON);
    case OPTION_YES_NO:
        if (strcasecmp(value, "yes") == 0 || strcasecmp(value, "no") == 0)
            return field_set(into, option, strcasecmp(value, "yes") == 0);
        break;
    case OPTION_TEXT:
    case OPTION_LIST:
        if (strlen(value) < option->min)
            break;
        memcpy((char *)into + option->offset, &value, sizeof value);
        return true;
    case OPTION_WORD:
        for (; (takes = option_word(option->value, number, &length)) != NULL; number++)
            if (strlen(value) == (size_t)length && strncasecmp(takes, value, strlen(value)) == 0)
                return field_set(into, option, number);
        break;
    case OPTION_NUMBER:
    case OPTION_BYTES:
    case OPTION_TIME:
    case OPTION_SECONDS:
        if (number_parse(value, option->kind, &number) && number >= option->min && number <= option->max)
            return field_set(into, option, number);
        break;
    case OPTION_OWN:
        takes = option->take((char *)into + option->offset, option, value);
        if (takes == NULL)
            return true;
        break;
    }
    snprintf(why, why_size, "takes %s, not '%s'", takes != NULL ? takes : option_expected(option, text), value);
    return false;
}
