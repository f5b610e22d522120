/* Logs what the front records of its clients (front/resp/log/audit.h), without letting a client flood the log.
 *
 * The first few failed logins of a period get a line each. The others are counted by user and host, and the counts are
 * logged when the period ends. Every change gets a line, unless the same client keeps repeating it. */
#ifndef LOCKSTEP_HOST_REAL_LOG_CLIENTS_LOG_H
#define LOCKSTEP_HOST_REAL_LOG_CLIENTS_LOG_H

#include "front/resp/log/audit.h"
#include "host/real/report.h"

enum { CLIENTS_LOG_SOURCES = 8, CLIENTS_LOG_HOST_SIZE = 64 };

/* A user at a host, and how many of its records have had no line yet. */
struct client_source {
    char user[AUDIT_USER_SIZE], host[CLIENTS_LOG_HOST_SIZE];
    uint32_t lines;
    uint64_t untold;
};

/* All zeros is the state at the start. */
struct clients_log {
    int64_t period_end_ns;
    struct client_source logins[CLIENTS_LOG_SOURCES];
    uint32_t login_count;
    uint64_t other_logins; /* of sources for which there was no place */
    struct client_source last_other;
    struct client_source changer; /* of the last change */
    char command[AUDIT_COMMAND_SIZE];
    enum audit_kind kind;
};

void clients_log_record(struct clients_log *log, struct report *report, const struct audit_record *record,
                        int64_t now_ns);
/* Logs the counts if the period has ended. INT64_MAX ends it now. */
void clients_log_turn(struct clients_log *log, struct report *report, int64_t now_ns);

#endif
