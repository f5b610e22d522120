/* The text of a group's settings (settings.h). */
#include "contract/settings.h"

#include <string.h>

#include "contract/protocol.h"
#include "contract/text.h"

static uint8_t lower(uint8_t letter)
{
    return letter >= 'A' && letter <= 'Z' ? (uint8_t)(letter - 'A' + 'a') : letter;
}

static bool same_name(struct span one, struct span other)
{
    if (one.size != other.size)
        return false;
    for (size_t i = 0; i < one.size; i++)
        if (lower(one.data[i]) != lower(other.data[i]))
            return false;
    return true;
}

static bool is_word(struct span word)
{
    for (size_t i = 0; i < word.size; i++) {
        uint8_t c = lower(word.data[i]);
        if (!(c >= 'a' && c <= 'z') && !(c >= '0' && c <= '9') && memchr("-_.,:", c, 5) == NULL)
            return false;
    }
    return word.size > 0;
}

/* Takes what stands before the separator off `rest`, and the separator too. */
static struct span take_until(struct span *rest, char separator)
{
    const uint8_t *end = rest->size > 0 ? memchr(rest->data, separator, rest->size) : NULL;
    struct span taken = span_of(rest->data, end != NULL ? (size_t)(end - rest->data) : rest->size);
    *rest = end != NULL ? span_of(end + 1, rest->size - taken.size - 1) : (struct span){0};
    return taken;
}

bool settings_next(struct span *rest, struct span *name, struct span *value)
{
    if (rest->size == 0)
        return false;
    *value = take_until(rest, ' ');
    *name = take_until(value, '=');
    return true;
}

static bool find(const char *settings, struct span wanted, struct span *value)
{
    struct span rest = span_string(settings != NULL ? settings : ""), name;
    while (settings_next(&rest, &name, value))
        if (same_name(name, wanted))
            return true;
    return false;
}

bool settings_find(const char *settings, const char *name, struct span *value)
{
    return find(settings, span_string(name), value);
}

bool settings_name_is_among(struct span name, const char *const *names)
{
    for (; names != NULL && *names != NULL; names++)
        if (same_name(name, span_string(*names)))
            return true;
    return false;
}

const char *settings_add(char settings[SETTINGS_SIZE], struct span name, struct span value)
{
    struct span earlier;
    if (!is_word(name) || !is_word(value))
        return "a setting needs a name and a value, each of letters, digits and any of - _ . , :";
    if (find(settings, name, &earlier))
        return "a setting is given twice";
    size_t at = strlen(settings);
    if (at + (at > 0) + name.size + 1 + value.size >= SETTINGS_SIZE)
        return "the settings of a group take at most 127 bytes, written as name=value with blanks between them";
    if (at > 0)
        settings[at++] = ' ';
    memcpy(settings + at, name.data, name.size);
    at += name.size;
    settings[at++] = '=';
    memcpy(settings + at, value.data, value.size); /* NOLINT(clang-analyzer-core.NonNullParamChecker) */
    settings[at + value.size] = '\0';
    return NULL;
}

const char *settings_add_all(char settings[SETTINGS_SIZE], struct span text)
{
    struct span name, value;
    const char *error = NULL;
    while (error == NULL && settings_next(&text, &name, &value))
        error = settings_add(settings, name, value);
    return error;
}

uint32_t settings_most_faults(const struct group_spec *spec)
{
    struct group_spec tried = *spec;
    struct text unused = text_begin(NULL, 0);
    while (tried.k > 0 && spec->protocol->check_settings != NULL && !spec->protocol->check_settings(&tried, &unused))
        tried.k--;
    return tried.k;
}
