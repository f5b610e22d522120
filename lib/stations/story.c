/* What people are told of a run (story.h). */
#include "lib/stations/story.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/time.h"
#include "contract/text.h"

enum { SHOWN_TEXT_MAX = 40, SHOWN_BYTES_MAX = 12 };

void story_begin(struct story *story, bool told)
{
    story->told = told;
    story->now_ns = 0;
    story->line_count = 0;
    story->kind[0] = story->failure[0] = '\0';
}

void story_add(struct story *story, uint32_t who, const char *format, ...)
{
    if (!story->told || story_failed(story))
        return;
    struct story_line line = {.at_ns = story->now_ns, .who = who};
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line.text, sizeof line.text, format, arguments);
    va_end(arguments);
    struct story_line *last = &story->lines[(story->line_count - 1) % STORY_LINES_MAX];
    if (story->line_count > 0 && who != 0 && (last->who & who) == 0 && strcmp(last->text, line.text) == 0 &&
        line.at_ns - last->at_ns < 20 * NS_PER_MS)
        last->who |= who;
    else
        story->lines[story->line_count++ % STORY_LINES_MAX] = line;
}

void story_fail(struct story *story, const char *kind, const char *format, ...)
{
    if (story_failed(story))
        return;
    snprintf(story->kind, sizeof story->kind, "%s", kind);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(story->failure, sizeof story->failure, format, arguments);
    va_end(arguments);
}

void story_print(const struct story *story, void (*print)(void *context, const char *line), void *context)
{
    char text[2 * STORY_TEXT_SIZE], who[STORY_SET_SIZE];
    uint64_t first = story->line_count > STORY_LINES_MAX ? story->line_count - STORY_LINES_MAX : 0;
    if (first > 0) {
        snprintf(text, sizeof text, "  (%llu earlier lines)", (unsigned long long)first);
        print(context, text);
    }
    for (uint64_t i = first; i < story->line_count; i++) {
        const struct story_line *line = &story->lines[i % STORY_LINES_MAX];
        snprintf(text, sizeof text, "%7lld ms  %-6s %s", (long long)(line->at_ns / NS_PER_MS),
                 story_set(line->who, who), line->text);
        print(context, text);
    }
}

const char *story_set(uint32_t set, char out[STORY_SET_SIZE])
{
    struct text text = text_begin(out, STORY_SET_SIZE);
    for (; set != 0; set &= set - 1) {
        text_add(&text, text.length > 0 ? "," : "");
        text_add_i64(&text, __builtin_ctz(set) + 1);
    }
    return out;
}

const char *story_bytes(struct span bytes, char out[STORY_SET_SIZE])
{
    size_t plain = 0;
    while (plain < bytes.size && bytes.data[plain] >= ' ' && bytes.data[plain] <= '~')
        plain++;
    bool text = plain == bytes.size || (plain > 0 && plain + 1 == bytes.size && bytes.data[plain] == '\0');
    if (text && plain <= SHOWN_TEXT_MAX)
        snprintf(out, STORY_SET_SIZE, "\"%.*s\"", (int)plain, plain > 0 ? (const char *)bytes.data : "");
    else if (bytes.size > SHOWN_BYTES_MAX)
        snprintf(out, STORY_SET_SIZE, "%zu bytes", bytes.size);
    else
        for (size_t i = 0; i < bytes.size; i++)
            snprintf(out + 3 * i, 5, "%c%02x>", i == 0 ? '<' : ' ', bytes.data[i]);
    return out;
}
