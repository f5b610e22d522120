/* Reading the value of a setting (settings.h). If the setting is not given, `out` keeps its default. If its value is
 * wrong, the result is false and `why` gets a sentence. */
#ifndef LOCKSTEP_CONTRACT_SETTINGS_VALUES_H
#define LOCKSTEP_CONTRACT_SETTINGS_VALUES_H

#include "contract/settings.h"
#include "contract/text.h"

static inline bool setting_within(const char *settings, const char *name, int64_t least, int64_t most, int64_t *out,
                                  struct text *why)
{
    struct span value;
    if (!settings_find(settings, name, &value) || (number_parse_i64(value, out) && *out >= least && *out <= most))
        return true;
    text_add(why, name);
    text_add(why, " must be a whole number from ");
    text_add_i64(why, least);
    text_add(why, " to ");
    text_add_i64(why, most);
    return false;
}

/* `out` is the place of the value among the words, which end with NULL. */
static inline bool setting_among(const char *settings, const char *name, const char *const *words, int64_t *out,
                                 struct text *why)
{
    struct span value;
    if (!settings_find(settings, name, &value))
        return true;
    for (*out = 0; words[*out] != NULL; ++*out)
        if (span_equal(value, span_string(words[*out])))
            return true;
    text_add(why, name);
    for (size_t i = 0; words[i] != NULL; i++) {
        text_add(why, i == 0 ? " must be " : words[i + 1] != NULL ? ", " : " or ");
        text_add(why, words[i]);
    }
    return false;
}

#endif
