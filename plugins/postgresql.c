/* PostgreSQL as an outside participant (lockstep_participant.h), over one connection of libpq.
 *
 * Only the role that has prepared a transaction, or a superuser, may finish it, and only in its database. While one
 * session finishes it, it is "busy" to the others (LockGXact in PostgreSQL's twophase.c).
 *
 * What a server shows does not prove that it survives a failover. PostgreSQL writes its own log first and waits for its
 * synchronous standbys afterwards. If that wait is cancelled, the statement succeeds with a warning (SyncRepWaitForLSN
 * in syncrep.c), and from then on the transaction "does not exist" although the standbys still hold it as prepared. A
 * session with synchronous_commit=local does not wait at all. So before this module votes yes or reports a commit, it
 * commits a barrier: a small transaction of its own, on the same connection. The log is replicated in order, so when
 * the standbys have acknowledged the barrier, they have everything that the server had shown before it.
 *
 * libpq chooses a server only when it connects, and a former primary may keep its connections after a switchover. So
 * every call ends by checking that the server still has the role for which it was chosen, and connects again if not.
 *
 * No setting of the session is changed beyond one transaction, so a connection pooler may stand in between. */
#include <errno.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <libpq-fe.h>

#include "lockstep_participant.h"

#define YES LOCKSTEP_PARTICIPANT_YES
#define NO LOCKSTEP_PARTICIPANT_NO
#define UNREACHABLE LOCKSTEP_PARTICIPANT_UNREACHABLE
#define SAY(call, ...) snprintf((call)->why, sizeof(call)->why, __VA_ARGS__)

enum { BUSY_TRIES = 20, BUSY_MS = 5 };
/* A switchover may change only what new connections get: a name, a proxy, or the defaults of a database. So a
 * connection is replaced at the first age, and already at the second when its server lacks a transaction. */
enum { CONNECTION_AGE_MS_MAX = 10000, ABSENCE_AGE_MS_MAX = 1000 };
static const char STATE_UNDEFINED[] = "42704", STATE_BUSY[] = "55000", STATE_FORBIDDEN[] = "42501",
                  STATE_ELSEWHERE[] = "0A000";

/* A commit waits for the standbys only if its transaction has written to the log. A logical message does that without a
 * table. The two settings make the commit wait, and make a cancelled wait visible, whatever the role's defaults are. */
static const char BARRIER[] =
    "SELECT /* lockstep waits for the standbys */ pg_catalog.pg_logical_emit_message(true, 'lockstep', ''::text), "
    "pg_catalog.set_config('client_min_messages', 'warning', true), "
    "CASE WHEN pg_catalog.current_setting('synchronous_commit') IN ('off', 'local') "
    "THEN pg_catalog.set_config('synchronous_commit', 'on', true) END";

struct database {
    const char *settings;
    bool several_hosts; /* the settings name more than one */
    PGconn *connection; /* NULL: none */
    int64_t dialed_ms;
    bool read_only;    /* the session was so when it began, and the settings allowed that */
    bool prepares;     /* max_prepared_transactions is not 0 */
    bool has_standbys; /* synchronous_standby_names is not empty */
    bool warned;       /* the server has sent a warning since this was cleared */
    int64_t until_ms;  /* of the call */
};

static int64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* ---- the connection ---- */

/* False: the time is over. */
static bool await(const struct database *database, short events)
{
    struct pollfd socket = {.fd = PQsocket(database->connection), .events = events};
    for (int64_t left_ms; (left_ms = database->until_ms - now_ms()) > 0;) {
        int ready = poll(&socket, 1, (int)left_ms);
        if (ready >= 0 || errno != EINTR)
            return ready > 0;
    }
    return false;
}

/* With libpq's reason, unless the call has one. */
static void hang_up(struct lockstep_participant_call *call)
{
    struct database *database = call->self;
    if (call->why[0] == '\0' && now_ms() >= database->until_ms)
        SAY(call, "PostgreSQL has not answered within request-timeout");
    else if (call->why[0] == '\0')
        SAY(call, "%s", PQerrorMessage(database->connection));
    PQfinish(database->connection);
    database->connection = NULL;
}

/* The result of one statement, which may be an error. NULL: there is none, and no connection any more. */
static PGresult *exchange(struct lockstep_participant_call *call, const char *statement, const char *parameter)
{
    struct database *database = call->self;
    PGconn *connection = database->connection;
    PGresult *result = NULL;
    bool good = PQsendQueryParams(connection, statement, parameter != NULL, NULL, &parameter, NULL, NULL, 0) == 1;
    while (good) {
        int unsent = PQflush(connection);
        if (unsent != 0 || PQisBusy(connection)) {
            good = unsent >= 0 && await(database, unsent > 0 ? POLLIN | POLLOUT : POLLIN) && PQconsumeInput(connection);
            continue;
        }
        PGresult *next = PQgetResult(connection);
        if (next == NULL)
            break;
        PQclear(result);
        result = next;
    }
    if (good && result != NULL && PQstatus(connection) == CONNECTION_OK)
        return result;
    PQclear(result);
    hang_up(call);
    return NULL;
}

static bool is_true(const PGresult *result, int column)
{
    return PQgetvalue(result, 0, column)[0] == 't';
}

static bool has_state(const PGresult *result, const char *state)
{
    const char *found = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    return found != NULL && strcmp(found, state) == 0;
}

/* The same as exchange, for a query. NULL: it has failed in any way, and there is no connection any more. */
static PGresult *query(struct lockstep_participant_call *call, const char *statement, const char *parameter)
{
    PGresult *result = exchange(call, statement, parameter);
    if (result == NULL || PQresultStatus(result) == PGRES_TUPLES_OK)
        return result;
    SAY(call, "%s", PQresultErrorMessage(result));
    PQclear(result);
    hang_up(call);
    return NULL;
}

/* The warning of a cancelled wait has no code of its own, and its text may be translated. So every warning counts. */
static void take_notice(void *context, const PGresult *notice)
{
    const char *severity = PQresultErrorField(notice, PG_DIAG_SEVERITY_NONLOCALIZED);
    if (severity == NULL || strcmp(severity, "WARNING") == 0)
        ((struct database *)context)->warned = true;
}

/* ---- the primary and its standbys ---- */

/* Reads the server's settings. False: it is not the primary, or does not answer, and there is no connection any more.
 * A standby or a former primary may lack what is prepared, and would let that pass for finished. */
static bool examine(struct lockstep_participant_call *call, bool first)
{
    struct database *database = call->self;
    PGresult *row = query(call,
                          "SELECT pg_catalog.pg_is_in_recovery(), "
                          "pg_catalog.current_setting('transaction_read_only') = 'on', "
                          "pg_catalog.current_setting('max_prepared_transactions') <> '0', "
                          "pg_catalog.current_setting('synchronous_standby_names') <> ''",
                          NULL);
    if (row == NULL)
        return false;
    bool standby = is_true(row, 0), demoted = is_true(row, 1) && !first && !database->read_only;
    database->read_only = is_true(row, 1);
    database->prepares = is_true(row, 2);
    database->has_standbys = is_true(row, 3);
    PQclear(row);
    if (!standby && !demoted)
        return true;
    SAY(call, "the server %s; name the primary, or several hosts with target_session_attrs=read-write",
        standby ? "is a standby" : "has become read-only");
    hang_up(call);
    return false;
}

/* Follows examine. True: the synchronous standbys, if there are any, have all that the server has shown so far. */
static bool is_replicated(struct lockstep_participant_call *call)
{
    struct database *database = call->self;
    if (!database->has_standbys)
        return true;
    database->warned = false;
    PGresult *result = query(call, BARRIER, NULL);
    bool committed = result != NULL;
    PQclear(result);
    if (committed ? database->warned : now_ms() >= database->until_ms)
        SAY(call, "PostgreSQL's synchronous standbys have not confirmed a transaction, which is stored only locally so "
                  "far; see pg_stat_replication on the primary");
    /* The wait also ends, without a warning, when a switchover takes the standbys out of the server's settings. */
    return committed && !database->warned && examine(call, false);
}

/* A session that waits for a standby does not notice that its client has hung up. Without this, the barriers that nodes
 * have given up would take all of the server's connections. Cancelling one that is still awaited only repeats it. */
static void cancel_abandoned_barriers(struct lockstep_participant_call *call)
{
    char age[32];
    snprintf(age, sizeof age, "%u ms", call->timeout_ms / 2);
    PQclear(exchange(call,
                     "SELECT pg_catalog.pg_cancel_backend(pid) FROM pg_catalog.pg_stat_activity "
                     "WHERE usename = current_user AND wait_event = 'SyncRep' AND query LIKE 'SELECT /* lockstep %' "
                     "AND query_start < pg_catalog.now() - $1::interval",
                     age));
}

/* Only the blocking call of libpq goes on to the next host when one is silent. Each host gets a call's time. Among
 * several hosts only one that takes writes will do, since a former primary is no standby to libpq. */
static bool dial(struct lockstep_participant_call *call)
{
    struct database *database = call->self;
    char seconds[16];
    snprintf(seconds, sizeof seconds, "%u", (call->timeout_ms + 999) / 1000);
    const char *const names[] = {"fallback_application_name", "connect_timeout", "dbname", "target_session_attrs",
                                 NULL};
    const char *const values[] = {"lockstep", seconds, database->settings,
                                  database->several_hosts ? "read-write" : NULL, NULL};
    PQfinish(database->connection);
    database->connection = PQconnectdbParams(names, values, 1);
    database->dialed_ms = now_ms();
    database->until_ms = database->dialed_ms + call->timeout_ms;
    (void)PQsetNoticeReceiver(database->connection, take_notice, database);
    if (PQstatus(database->connection) != CONNECTION_OK || PQsetnonblocking(database->connection, 1) != 0)
        hang_up(call);
    else if (examine(call, true) && database->has_standbys)
        cancel_abandoned_barriers(call);
    return database->connection != NULL;
}

/* ---- calls ---- */

/* What a call is about: one identifier, or where a list goes. */
struct request {
    const char *id;
    lockstep_participant_found found;
    void *context;
};

/* Does the work of a call on the present connection, and never makes another one. */
typedef enum lockstep_participant_answer attempt(struct lockstep_participant_call *call, const struct request *request);

/* The connection may have ended since it was last used, or lead to a former primary. Then a new one is tried. */
static enum lockstep_participant_answer serve(struct lockstep_participant_call *call, attempt *work,
                                              const struct request *request)
{
    struct database *database = call->self;
    database->until_ms = now_ms() + call->timeout_ms;
    if (database->connection != NULL && now_ms() - database->dialed_ms < CONNECTION_AGE_MS_MAX) {
        enum lockstep_participant_answer answer = work(call, request);
        if (answer != UNREACHABLE || database->connection != NULL || now_ms() >= database->until_ms)
            return answer;
        call->why[0] = '\0';
    }
    return dial(call) ? work(call, request) : UNREACHABLE;
}

/* The server lacks a transaction. False: libpq has not chosen it lately, and there is no connection any more. */
static bool is_absence_believed(struct lockstep_participant_call *call)
{
    const struct database *database = call->self;
    bool dialed_in_this_call = database->until_ms == database->dialed_ms + call->timeout_ms;
    if (dialed_in_this_call || now_ms() - database->dialed_ms < ABSENCE_AGE_MS_MAX)
        return true;
    hang_up(call);
    return false;
}

/* The same as query, for a query of pg_prepared_xacts. */
static PGresult *query_prepared(struct lockstep_participant_call *call, const char *statement, const char *parameter)
{
    PGresult *rows = query(call, statement, parameter);
    if (rows == NULL || !examine(call, false)) {
        PQclear(rows);
        return NULL;
    }
    if (!((struct database *)call->self)->prepares)
        SAY(call, "max_prepared_transactions is 0, so nothing can be prepared; raise it, and restart PostgreSQL");
    return rows;
}

/* ---- the four functions ---- */

static void say_forbidden(struct lockstep_participant_call *call, const char *id)
{
    SAY(call,
        "the role %s may not finish %s; lockstep must connect as the role that prepares, or as a superuser: change "
        "that, or finish it by hand as TX.LIST says",
        PQuser(((struct database *)call->self)->connection), id);
}

static void say_elsewhere(struct lockstep_participant_call *call, const char *id)
{
    SAY(call, "%s was prepared in another database than %s; finish it there as TX.LIST says", id,
        PQdb(((struct database *)call->self)->connection));
}

/* What we could not commit is not prepared for us. */
static enum lockstep_participant_answer try_vote(struct lockstep_participant_call *call, const struct request *request)
{
    PGresult *rows = query_prepared(call,
                                    "SELECT database = pg_catalog.current_database(), owner = current_user OR "
                                    "pg_catalog.current_setting('is_superuser') = 'on' "
                                    "FROM pg_catalog.pg_prepared_xacts WHERE gid = $1",
                                    request->id);
    if (rows == NULL)
        return UNREACHABLE;
    bool there = PQntuples(rows) > 0, ours = there && is_true(rows, 0) && is_true(rows, 1);
    if (there && !ours)
        (is_true(rows, 0) ? say_forbidden : say_elsewhere)(call, request->id);
    PQclear(rows);
    if (ours)
        return is_replicated(call) ? YES : UNREACHABLE;
    return there || is_absence_believed(call) ? NO : UNREACHABLE;
}

/* YES: this server has finished it, or lacks it. These statements take no parameters; an identifier has nothing that
 * would need quoting. */
static enum lockstep_participant_answer finish(struct lockstep_participant_call *call, const char *verb, const char *id)
{
    char statement[LOCKSTEP_PARTICIPANT_ID_SIZE + 32];
    snprintf(statement, sizeof statement, "%s PREPARED '%s'", verb, id);
    PGresult *result = exchange(call, statement, NULL);
    for (int tries = 1; tries < BUSY_TRIES && has_state(result, STATE_BUSY); tries++) {
        PQclear(result);
        (void)poll(NULL, 0, BUSY_MS);
        result = exchange(call, statement, NULL);
    }
    if (result == NULL)
        return UNREACHABLE;
    enum lockstep_participant_answer answer = NO;
    if (PQresultStatus(result) == PGRES_COMMAND_OK)
        answer = YES;
    else if (has_state(result, STATE_UNDEFINED))
        answer = is_absence_believed(call) ? YES : UNREACHABLE;
    else if (has_state(result, STATE_FORBIDDEN))
        say_forbidden(call, id);
    else if (has_state(result, STATE_ELSEWHERE))
        say_elsewhere(call, id);
    else if (!has_state(result, STATE_BUSY))
        SAY(call, "%s fails: %s", statement, PQresultErrorMessage(result));
    PQclear(result);
    return answer == UNREACHABLE || examine(call, false) ? answer : UNREACHABLE;
}

static enum lockstep_participant_answer try_commit(struct lockstep_participant_call *call,
                                                   const struct request *request)
{
    enum lockstep_participant_answer answer = finish(call, "COMMIT", request->id);
    return answer != YES || is_replicated(call) ? answer : UNREACHABLE;
}

/* A rollback needs no barrier. If a failover undoes it, the work is listed as prepared and is rolled back again. */
static enum lockstep_participant_answer try_roll_back(struct lockstep_participant_call *call,
                                                      const struct request *request)
{
    return finish(call, "ROLLBACK", request->id);
}

static enum lockstep_participant_answer try_list(struct lockstep_participant_call *call, const struct request *request)
{
    PGresult *rows = query_prepared(call, "SELECT gid FROM pg_catalog.pg_prepared_xacts ORDER BY prepared", NULL);
    if (rows == NULL)
        return UNREACHABLE;
    for (int row = 0; row < PQntuples(rows); row++)
        request->found(request->context, PQgetvalue(rows, row, 0));
    PQclear(rows);
    return YES;
}

static enum lockstep_participant_answer is_prepared(struct lockstep_participant_call *call, const char *id)
{
    return serve(call, try_vote, &(struct request){.id = id});
}

static enum lockstep_participant_answer commit(struct lockstep_participant_call *call, const char *id)
{
    return serve(call, try_commit, &(struct request){.id = id});
}

static enum lockstep_participant_answer roll_back(struct lockstep_participant_call *call, const char *id)
{
    return serve(call, try_roll_back, &(struct request){.id = id});
}

static enum lockstep_participant_answer list(struct lockstep_participant_call *call, lockstep_participant_found found,
                                             void *context)
{
    return serve(call, try_list, &(struct request){.found = found, .context = context});
}

/* ---- opening ---- */

/* An @ or / in the password of a URI moves the rest of it to where libpq's messages would show it. */
static bool has_strayed(const PQconninfoOption *option)
{
    if (option->val == NULL)
        return false;
    if (strcmp(option->keyword, "port") == 0)
        return option->val[strspn(option->val, "0123456789,")] != '\0';
    return strcmp(option->keyword, "host") == 0 && strchr(option->val, '@') > option->val;
}

static bool lists_hosts(const PQconninfoOption *option)
{
    bool of_hosts = strcmp(option->keyword, "host") == 0 || strcmp(option->keyword, "hostaddr") == 0;
    return of_hosts && option->val != NULL && strchr(option->val, ',') != NULL;
}

/* libpq's own complaint would quote the settings. */
static enum lockstep_participant_answer open_database(struct lockstep_participant_call *call, const char *settings)
{
    PQconninfoOption *options = PQconninfoParse(settings, NULL);
    bool good = options != NULL, several_hosts = false;
    for (const PQconninfoOption *option = options; good && option->keyword != NULL; option++) {
        good = !has_strayed(option);
        several_hosts |= lists_hosts(option);
    }
    PQconninfoFree(options);
    struct database *database = call->self = good ? calloc(1, sizeof *database) : NULL;
    if (database == NULL) {
        SAY(call, "expected a connection string of libpq, such as \"host=db dbname=shop user=app\" or "
                  "postgresql://app@db/shop, or the path of a module that ends in .so");
        return NO;
    }
    database->settings = settings;
    database->several_hosts = several_hosts;
    return YES;
}

static void close_database(void *self)
{
    PQfinish(((struct database *)self)->connection);
    free(self);
}

const struct lockstep_participant lockstep_participant = {.version = LOCKSTEP_PARTICIPANT_VERSION,
                                                          .is_prepared = is_prepared,
                                                          .commit = commit,
                                                          .abort = roll_back,
                                                          .list = list,
                                                          .open = open_database,
                                                          .close = close_database};
