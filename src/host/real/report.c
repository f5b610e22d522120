/* Lines for the people who run a node (report.h). */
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

enum { SENTENCE_SIZE_MAX = 1024, LINE_SIZE_MAX = SENTENCE_SIZE_MAX + 128 };

const char *report_level_name(enum report_level level)
{
    switch (level) {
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

static void write_line(int file, uint64_t *dropped, enum report_level level, const char *sentence)
{
    struct pollfd out = {.fd = file, .events = POLLOUT};
    if (file < 0 || poll(&out, 1, 0) != 1 || (out.revents & POLLOUT) == 0) {
        ++*dropped;
        return;
    }
    char time_text[48], missing[64] = "";
    time_print(time_text, sizeof time_text);
    if (*dropped > 0)
        snprintf(missing, sizeof missing, " (%llu lines before this one were dropped)", (unsigned long long)*dropped);
    char line[LINE_SIZE_MAX + sizeof missing];
    int length = snprintf(line, sizeof line, "%s %-7s %s%s\n", time_text, report_level_name(level), sentence, missing);
    size_t size = (size_t)length < sizeof line ? (size_t)length : sizeof line - 1;
    if (write(file, line, size) == (ssize_t)size)
        *dropped = 0;
    else
        ++*dropped;
}

static int open_file(const char *path)
{
    return open(path, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, 0640);
}

static void write_file(struct report *report, enum report_level level, const char *sentence)
{
    int file = open_file(report->file);
    write_line(file, &report->dropped_from_file, level, sentence);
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

void report(struct report *report, enum report_level level, const char *sentence, ...)
{
    if (report == NULL)
        return;
    char text[SENTENCE_SIZE_MAX];
    va_list arguments;
    va_start(arguments, sentence);
    vsnprintf(text, sizeof text, sentence, arguments);
    va_end(arguments);
    char worded[SENTENCE_SIZE_MAX];
    if (report->word != NULL)
        report->word(worded, sizeof worded, text);
    const char *said = report->word != NULL ? worded : text;
    if (report->write != NULL)
        report->write(report->context, level, said);
    else
        write_line(STDERR_FILENO, &report->dropped, level, said);
    if (report->file != NULL)
        write_file(report, level, said);
}
