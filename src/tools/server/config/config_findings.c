/* Tells people what was found about the lines of a configuration (config_findings.h). */
#include "tools/server/config/config_findings.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

enum {
    FINDING_SIZE = 2048,
    SUMMARY_SIZE = 120, /* kept free for the last sentence */
    NAMES_SIZE = 600,   /* with a path and a reason, that fits into one line of the log */
};

static const char *finding_print(char out[FINDING_SIZE], const char *place, const char *sentence)
{
    snprintf(out, FINDING_SIZE, "%s%s%s", place != NULL ? place : "", place != NULL ? ": " : "", sentence);
    for (char *at = out; *at != '\0'; at++)
        *at = iscntrl((unsigned char)*at) ? '?' : *at;
    return out;
}

size_t config_problems_print(const struct config_lines *lines, char *why, size_t why_size)
{
    size_t count = 0, shown = 0, used = 0;
    for (const struct config_line *line = lines->first; line != NULL; line = line->next) {
        char text[FINDING_SIZE];
        if (line->problem == NULL || count++ > shown)
            continue;
        finding_print(text, line->place, line->problem);
        if (shown > 0 && used + strlen(text) + SUMMARY_SIZE >= why_size)
            continue;
        snprintf(why + used, why_size - used, "%s%s", shown++ > 0 ? "\n" : "", text);
        used += strlen(why + used);
    }
    if (count > 1)
        snprintf(why + used, why_size - used, "\nThe configuration has %s%zu problems",
                 shown < count ? "more than fit here, in all " : "these ", count);
    return count;
}

static bool is_noted_with(const struct config_line *line, const struct config_line *other)
{
    return other->no_effect != NULL && other->path == line->path && strcmp(other->no_effect, line->no_effect) == 0;
}

/* Reports the lines that have the same file and the same reason as `first`. */
static void group_report(const struct config_line *first, struct report *log)
{
    char names[NAMES_SIZE + 100], text[FINDING_SIZE];
    size_t used = 0;
    for (const struct config_line *line = first; line != NULL; line = line->next) {
        if (is_noted_with(first, line))
            used += (size_t)snprintf(names + used, sizeof names - used, "%s%.60s (line %u)", used > 0 ? ", " : "",
                                     line->name, line->number);
        if (used == 0 || (used < NAMES_SIZE && line->next != NULL))
            continue;
        report(log, REPORT_NOTICE, "%s: no effect, because %s: %s", finding_print(text, NULL, first->path),
               first->no_effect, names);
        used = 0;
    }
}

void config_notes_report(const struct config_lines *lines, struct report *log)
{
    for (const struct config_line *line = lines->first; line != NULL; line = line->next) {
        char text[FINDING_SIZE];
        if (line->warning != NULL)
            report(log, REPORT_WARNING, "%s", finding_print(text, line->place, line->warning));
        if (line->no_effect == NULL)
            continue;
        const struct config_line *first = lines->first;
        while (!is_noted_with(line, first))
            first = first->next;
        if (first == line)
            group_report(line, log);
    }
}
