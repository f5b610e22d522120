/* What the log says of clients (clients_log.h). */
#include "host/real/log/clients_log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/time.h"

enum { PERIOD_S = 5, LOGIN_LINES_MAX = 3, CHANGE_LINES_MAX = 10 };

static struct client_source source_of(const struct audit_record *record)
{
    struct client_source source = {0};
    const char *address = record->address != NULL ? record->address : "", *port = strrchr(address, ':');
    snprintf(source.user, sizeof source.user, "%s", record->user != NULL ? record->user : "");
    snprintf(source.host, sizeof source.host, "%.*s", (int)(port != NULL ? (size_t)(port - address) : strlen(address)),
             address);
    return source;
}

static bool is_same(const struct client_source *one, const struct client_source *other)
{
    return strcmp(one->user, other->user) == 0 && strcmp(one->host, other->host) == 0;
}

/* False: the source has had its lines, and this record is counted instead. */
static bool takes_line(struct client_source *source, uint32_t lines_max)
{
    if (source->lines == lines_max) {
        source->untold++;
        return false;
    }
    source->lines++;
    return true;
}

/* ---- failed logins ---- */

static void record_login(struct clients_log *log, struct report *report, const struct audit_record *record)
{
    struct client_source source = source_of(record);
    uint32_t place = 0;
    while (place < log->login_count && !is_same(&log->logins[place], &source))
        place++;
    if (place == CLIENTS_LOG_SOURCES) {
        log->other_logins++;
        log->last_other = source;
        return;
    }
    if (place == log->login_count)
        log->logins[log->login_count++] = source;
    if (takes_line(&log->logins[place], LOGIN_LINES_MAX))
        report_event(report, REPORT_WARNING,
                     REPORT_FIELDS({"event", .text = "login-failed"}, {"user", .text = record->user},
                                   {"address", .text = record->address}, {"count", .number = 1}),
                     "failed login as user \"%s\" from %s: the password is wrong, or the user is unknown or disabled",
                     record->user, record->address);
}

/* A source that went over its lines gets none in the next period, so a steady stream costs one line a period. */
static void summarise_logins(struct clients_log *log, struct report *report)
{
    uint32_t kept = 0;
    for (uint32_t place = 0; place < log->login_count; place++) {
        struct client_source source = log->logins[place];
        if (source.untold == 0)
            continue;
        report_event(report, REPORT_WARNING,
                     REPORT_FIELDS({"event", .text = "login-failed"}, {"user", .text = source.user},
                                   {"address", .text = source.host}, {"count", .number = source.untold}),
                     "%" PRIu64 " more failed %s as user \"%s\" from %s", source.untold,
                     source.untold == 1 ? "login" : "logins", source.user, source.host);
        source.untold = 0;
        log->logins[kept++] = source;
    }
    log->login_count = kept;
    if (log->other_logins > 0)
        report_event(report, REPORT_WARNING,
                     REPORT_FIELDS({"event", .text = "login-failed"}, {"count", .number = log->other_logins}),
                     "%" PRIu64 " more failed %s as other users or from other hosts, the last as user \"%s\" from %s",
                     log->other_logins, log->other_logins == 1 ? "login" : "logins", log->last_other.user,
                     log->last_other.host);
    log->other_logins = 0;
}

/* ---- changes ---- */

static void summarise_changes(struct clients_log *log, struct report *report)
{
    struct client_source *source = &log->changer;
    if (source->untold > 0)
        report_event(report, REPORT_NOTICE,
                     REPORT_FIELDS({"event", .text = "change"}, {"user", .text = source->user},
                                   {"address", .text = source->host}, {"count", .number = source->untold}),
                     "user \"%s\" at %s ran the same command %" PRIu64 " more %s: %s", source->user, source->host,
                     source->untold, source->untold == 1 ? "time" : "times", log->command);
    else
        source->lines = 0;
    source->untold = 0;
}

static void tell_change(struct report *report, const struct audit_record *record)
{
    bool certain = record->kind == AUDIT_CHANGE;
    const char *event = certain ? "change" : "change-uncertain";
    char inside[32] = "";
    if (record->inside != NULL)
        snprintf(inside, sizeof inside, " in a %s", record->inside);
    if (record->user == NULL)
        report_event(report, REPORT_NOTICE, REPORT_FIELDS({"event", .text = event}, {"count", .number = 1}),
                     "a client whose request had timed out ran%s: %s", inside, record->command);
    else
        report_event(report, REPORT_NOTICE,
                     REPORT_FIELDS({"event", .text = event}, {"user", .text = record->user},
                                   {"address", .text = record->address}, {"count", .number = 1}),
                     "user \"%s\" at %s %s%s: %s", record->user, record->address, certain ? "ran" : "may have run",
                     inside, record->command);
}

/* Only repetitions in a row are counted, so the lines keep the order of the changes. */
static void record_change(struct clients_log *log, struct report *report, const struct audit_record *record)
{
    struct client_source source = source_of(record);
    if (!is_same(&source, &log->changer) || strcmp(record->command, log->command) != 0 || record->kind != log->kind) {
        summarise_changes(log, report);
        log->changer = source;
        log->kind = record->kind;
        snprintf(log->command, sizeof log->command, "%s", record->command);
    }
    if (!takes_line(&log->changer, CHANGE_LINES_MAX))
        return;
    enum log_level level = report->settings.level;
    if (record->sets_level)
        report->settings.level = LOG_LEVEL_NOTICE;
    tell_change(report, record);
    report->settings.level = level;
}

void clients_log_record(struct clients_log *log, struct report *report, const struct audit_record *record,
                        int64_t now_ns)
{
    clients_log_turn(log, report, now_ns);
    if (record->kind == AUDIT_FAILED_LOGIN)
        record_login(log, report, record);
    else
        record_change(log, report, record);
}

void clients_log_turn(struct clients_log *log, struct report *report, int64_t now_ns)
{
    if (now_ns < log->period_end_ns)
        return;
    summarise_logins(log, report);
    summarise_changes(log, report);
    if (now_ns != INT64_MAX)
        log->period_end_ns = now_ns + PERIOD_S * NS_PER_S;
}
