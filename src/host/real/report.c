/* The log of a node (report.h). */
#include "host/real/report.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include "base/escape.h"
#include "contract/text.h"
#include "host/real/private.h"

/* A pipe that is ready takes LINE_SIZE_MAX bytes whole and without waiting. JSON at most doubles an escaped text. */
enum { SENTENCE_SIZE_MAX = 1024, ESCAPED_SIZE_MAX = 1536, FIELD_SIZE_MAX = 300, LINE_SIZE_MAX = 4096 };

struct line {
    enum report_level level;
    const char *sentence; /* escaped */
    const struct report_field *fields;
};

const char *report_level_name(enum report_level level)
{
    switch (level) {
    case REPORT_VERBOSE:
        return "verbose";
    case REPORT_NOTICE:
        return "notice";
    case REPORT_WARNING:
        return "warning";
    case REPORT_ERROR:
        return "error";
    }
    return "?";
}

/* "2026-01-31T12:00:00.123Z" */
static void time_print(char *out, size_t size)
{
    struct timespec now;
    struct tm utc;
    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &utc);
    char seconds[32];
    strftime(seconds, sizeof seconds, "%Y-%m-%dT%H:%M:%S", &utc);
    snprintf(out, size, "%s.%03ldZ", seconds, now.tv_nsec / 1000000);
}

static void print_text(struct text *out, const char *time_text, const struct line *line, uint64_t dropped)
{
    char head[64];
    snprintf(head, sizeof head, "%s %-7s ", time_text, report_level_name(line->level));
    text_add(out, head);
    text_add(out, line->sentence);
    if (dropped == 0)
        return;
    text_add(out, " (");
    text_add_u64(out, dropped);
    text_add(out, " lines before this one were dropped)");
}

/* The text has been escaped, so it is UTF-8 without control characters. A member that might not fit is left out. */
static void print_member(struct text *out, const char *name, const char *text, uint64_t number)
{
    enum { FRAME_SIZE = 32 }; /* for the punctuation, a number, and the end of the line */
    if (out->length + strlen(name) + (text != NULL ? 2 * strlen(text) : 0) + FRAME_SIZE > out->size)
        return;
    text_add(out, out->length == 0 ? "{\"" : ",\"");
    text_add(out, name);
    text_add(out, "\":");
    if (text == NULL) {
        text_add_u64(out, number);
        return;
    }
    text_add(out, "\"");
    for (const char *at = text; *at != '\0'; at++) {
        if (*at == '"' || *at == '\\')
            text_add(out, "\\");
        text_add_bytes(out, at, 1);
    }
    text_add(out, "\"");
}

static void print_json(struct text *out, const char *time_text, uint32_t node, const struct line *line,
                       uint64_t dropped)
{
    print_member(out, "time", time_text, 0);
    print_member(out, "level", report_level_name(line->level), 0);
    if (node != 0)
        print_member(out, "node", NULL, node);
    print_member(out, "message", line->sentence, 0);
    if (dropped > 0)
        print_member(out, "dropped", NULL, dropped);
    for (const struct report_field *field = line->fields; field != NULL && field->name != NULL; field++) {
        char escaped[FIELD_SIZE_MAX];
        if (field->text != NULL)
            (void)escape_text(escaped, sizeof escaped, span_string(field->text), "");
        print_member(out, field->name, field->text != NULL ? escaped : NULL, field->number);
    }
    text_add(out, "}");
}

static void write_line(const struct report *report, int file, uint64_t *dropped, const struct line *line)
{
    struct pollfd ready = {.fd = file, .events = POLLOUT};
    if (file < 0 || poll(&ready, 1, 0) != 1 || (ready.revents & POLLOUT) == 0) {
        ++*dropped;
        return;
    }
    char time_text[48], bytes[LINE_SIZE_MAX];
    struct text out = text_begin(bytes, sizeof bytes);
    time_print(time_text, sizeof time_text);
    if (report->settings.format == LOG_FORMAT_JSON)
        print_json(&out, time_text, report->node, line, *dropped);
    else
        print_text(&out, time_text, line, *dropped);
    text_add(&out, "\n");
    if (write(file, bytes, out.length) == (ssize_t)out.length)
        *dropped = 0;
    else
        ++*dropped;
}

/* A log holds no values, so one that exists keeps the readers that the operator has given it. */
static int open_file(const char *path)
{
    return open(path, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, PRIVATE_FILE_MODE);
}

static void write_file(struct report *report, const struct line *line)
{
    int file = open_file(report->file);
    write_line(report, file, &report->dropped_from_file, line);
    if (file >= 0)
        close(file);
}

bool report_to_file(struct report *report, const char *path, char *why, size_t why_size)
{
    if (path == NULL || path[0] == '\0')
        return true;
    int file = open_file(path);
    if (file < 0 && errno != ENOSPC && errno != EDQUOT) { /* room may come, and the node is needed meanwhile */
        snprintf(why, why_size, "--logfile %s cannot be written: %s. Name a file in a directory of this user", path,
                 strerror(errno));
        return false;
    }
    if (file >= 0)
        close(file);
    report->file = path;
    return true;
}

static bool is_wanted(const struct report *report, enum report_level level)
{
    enum log_level least = level == REPORT_VERBOSE  ? LOG_LEVEL_VERBOSE
                           : level == REPORT_NOTICE ? LOG_LEVEL_NOTICE
                                                    : LOG_LEVEL_WARNING;
    return report != NULL && report->settings.level <= least;
}

static void write_sentence(struct report *report, enum report_level level, const struct report_field *fields,
                           const char *sentence)
{
    char escaped[ESCAPED_SIZE_MAX];
    (void)escape_text(escaped, sizeof escaped, span_string(sentence), "");
    const struct line line = {level, escaped, fields};
    if (report->write != NULL)
        report->write(report->context, level == REPORT_VERBOSE ? REPORT_NOTICE : level, escaped);
    else
        write_line(report, STDERR_FILENO, &report->dropped, &line);
    if (report->file != NULL)
        write_file(report, &line);
}

void report(struct report *report, enum report_level level, const char *sentence, ...)
{
    if (!is_wanted(report, level))
        return;
    char text[SENTENCE_SIZE_MAX], worded[SENTENCE_SIZE_MAX];
    va_list arguments;
    va_start(arguments, sentence);
    vsnprintf(text, sizeof text, sentence, arguments);
    va_end(arguments);
    if (report->word != NULL)
        report->word(worded, sizeof worded, text);
    write_sentence(report, level, NULL, report->word != NULL ? worded : text);
}

void report_event(struct report *report, enum report_level level, const struct report_field *fields,
                  const char *sentence, ...)
{
    if (!is_wanted(report, level))
        return;
    char text[SENTENCE_SIZE_MAX];
    va_list arguments;
    va_start(arguments, sentence);
    vsnprintf(text, sizeof text, sentence, arguments);
    va_end(arguments);
    write_sentence(report, level, fields, text);
}
