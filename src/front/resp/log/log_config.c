/* The settings of the log, for CONFIG (log_config.h). A host without a log shows the defaults. */
#include "front/resp/log/log_config.h"

#include <stdio.h>

#include "front/resp/core/front_text.h"
#include "front/resp/log/log_settings.h"

static const char *const levels[] = {"debug", "verbose", "notice", "warning", "nothing", NULL};
static const char *const formats[] = {"text", "json", NULL};

/* The place of the value among the words. Or -1, and then `why` lists them. */
static int choose(const char *const *words, struct span value, char *why)
{
    int size = snprintf(why, WHY_SIZE_MAX, "argument(s) must be one of the following:");
    for (int place = 0; words[place] != NULL; place++) {
        if (front_same(value, words[place]))
            return place;
        size += snprintf(why + size, WHY_SIZE_MAX - (size_t)size, "%s %s", place > 0 ? "," : "", words[place]);
    }
    return -1;
}

void log_level_print(const struct front *front, struct buffer *out)
{
    const struct log_settings *settings = front->options.host.log_settings;
    front_print(out, "%s", levels[settings != NULL ? settings->level : LOG_LEVEL_NOTICE]);
}

void log_format_print(const struct front *front, struct buffer *out)
{
    const struct log_settings *settings = front->options.host.log_settings;
    front_print(out, "%s", formats[settings != NULL ? settings->format : LOG_FORMAT_TEXT]);
}

bool log_level_set(struct front *front, struct span value, bool commit, char *why)
{
    int place = choose(levels, value, why);
    if (place >= 0 && commit && front->options.host.log_settings != NULL)
        front->options.host.log_settings->level = (enum log_level)place;
    return place >= 0;
}

bool log_format_set(struct front *front, struct span value, bool commit, char *why)
{
    int place = choose(formats, value, why);
    if (place >= 0 && commit && front->options.host.log_settings != NULL)
        front->options.host.log_settings->format = (enum log_format)place;
    return place >= 0;
}
