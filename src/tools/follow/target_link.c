/* The connection to the target, and its transactions (target_internal.h). */
#include <stdlib.h>
#include <uv.h>

#include "base/compare.h"
#include "base/error.h"
#include "host/real/clock.h"
#include "tools/common/remote.h"
#include "tools/follow/target_internal.h"

enum { PAUSE_MS = 100, TRANSACTION_BYTES_MAX = 32 << 20, SNAPSHOT_PIECE_BYTES = 1 << 20 };

#define MARK_FORMAT "%s %016" PRIx64 " %" PRIu64 " %" PRId64 " %s %" PRIu64

static const char *address_of(const struct target *target)
{
    return source_address(target->server);
}

void target_break(struct target *target, const char *why)
{
    if (target->client == nullptr)
        return;
    (void)snprintf(target->why, sizeof target->why, "%s: %s", address_of(target), why);
    resp_client_close(target->client);
    target->client = nullptr;
    if (target->breaks++ == 0)
        target->broken_ns = clock_monotone_ns();
}

/* ---- questions ---- */

bool target_send(struct target *target, struct requests *requests)
{
    int status = OK;
    if (target->client != nullptr) {
        moving_require_memory(resp_client_append_bytes(target->client, requests->bytes.data, requests->bytes.size) ==
                              OK);
        status = resp_client_flush(target->client);
    }
    requests_clear(requests);
    if (status != OK)
        target_break(target, error_text(status));
    return target->client != nullptr;
}

static bool is_error(const struct resp_value *answer, const char *code)
{
    return resp_value_is_error(answer) && span_begins_with(answer_text(answer), code);
}

bool target_read(struct target *target, struct resp_value *out)
{
    *out = (struct resp_value){};
    int status = target->client != nullptr ? resp_client_read(target->client, out) : ERROR_CLOSED;
    if (status == ERROR_INVALID)
        moving_fail("%s does not answer as Redis does; if it speaks TLS, name it with rediss://", address_of(target));
    if (status != OK || is_error(out, "LOADING ") || is_error(out, "BUSY ")) {
        target_break(target, status != OK ? error_text(status) : out->text);
        resp_value_free(out);
    } else if (is_error(out, "NOAUTH")) {
        moving_fail("%s wants a password; put it into IMPORT_AUTH or the URL", address_of(target));
    }
    return target->client != nullptr;
}

static bool read_success(struct target *target, struct resp_value *out)
{
    if (target_read(target, out) && resp_value_is_error(out))
        moving_fail("%s refuses: %s", address_of(target), out->text);
    return target->client != nullptr;
}

bool target_ask(struct target *target, struct resp_value *out)
{
    struct resp_value answer = {};
    size_t count = target->questions.count;
    for ((void)target_send(target, &target->questions); count > 0; count--) {
        resp_value_free(&answer);
        (void)read_success(target, &answer);
    }
    if (out != nullptr)
        *out = answer;
    else
        resp_value_free(&answer);
    return target->client != nullptr;
}

/* What follows that name in the text of INFO, or an empty text. */
static const char *figure(const struct resp_value *info, const char *name)
{
    const char *at = info->text != nullptr ? strstr(info->text, name) : nullptr;
    return at != nullptr ? at + strlen(name) : "";
}

static uint64_t count_writes(const struct target *target, const struct resp_value *info)
{
    uint64_t writes = strtoull(figure(info, "\nevicted_keys:"), nullptr, 10);
    for (const char *at = figure(info, "# Commandstats"); (at = strstr(at, "\ncmdstat_")) != nullptr;) {
        at += strlen("\ncmdstat_");
        size_t size = strcspn(at, ":");
        if (strncmp(at + size, ":calls=", strlen(":calls=")) == 0 &&
            intern_find(&target->writing_commands, span_of(at, size)) != INTERN_NONE)
            writes += strtoull(at + size + strlen(":calls="), nullptr, 10);
    }
    return writes;
}

bool target_look(struct target *target, struct sight *out)
{
    struct resp_value mark, info;
    requests_add(&target->questions, "SELECT 0");
    requests_add(&target->questions, "UNWATCH");
    requests_add(&target->questions, "WATCH " TARGET_MARK);
    requests_add(&target->questions, "MGET " TARGET_MARK);
    (void)target_ask(target, &mark);
    requests_add(&target->questions, "INFO server memory stats commandstats keyspace");
    (void)target_ask(target, &info);
    *out = (struct sight){.writes = count_writes(target, &info)};
    if (mark.count == 1 && mark.items->text != nullptr)
        (void)snprintf(out->mark, sizeof out->mark, "%s", mark.items->text);
    (void)snprintf(out->run, sizeof out->run, "%.*s", (int)strcspn(figure(&info, "\nrun_id:"), " \r"),
                   figure(&info, "\nrun_id:"));
    out->is_empty = *figure(&info, ":keys=") == '\0' &&
                    strtol(figure(&info, "\nnumber_of_libraries:"), nullptr, 10) == 0;
    int64_t now_ms = strtoll(figure(&info, "\nserver_time_usec:"), nullptr, 10) / 1000;
    target->clock_ahead_ms = (now_ms != 0 ? now_ms : clock_wall_ns() / NS_PER_MS) - clock_monotone_ns() / NS_PER_MS;
    resp_value_free(&mark);
    resp_value_free(&info);
    return target->client != nullptr;
}

int64_t target_now_ms(const struct target *target)
{
    return clock_monotone_ns() / NS_PER_MS + target->clock_ahead_ms;
}

/* ---- connecting ---- */

static void log_in(struct target *target)
{
    const struct source *server = target->server;
    if (server->user[0] != '\0')
        requests_add(&target->questions, "AUTH %b %b", span_string(server->user), span_string(server->password));
    else if (server->password[0] != '\0')
        requests_add(&target->questions, "AUTH %b", span_string(server->password));
    (void)target_ask(target, nullptr);
}

/* 704 for 7.4. */
static long version_of(const struct resp_value *info, const char *name)
{
    char *end;
    long major = strtol(figure(info, name), &end, 10);
    return *end == '.' ? 100 * major + strtol(end + 1, nullptr, 10) : 0;
}

static void learn_kind(struct target *target)
{
    struct resp_value info;
    requests_add(&target->questions, "INFO");
    if (!target_ask(target, &info))
        return;
    long redis = version_of(&info, "\nredis_version:"), valkey = version_of(&info, "\nvalkey_version:");
    const char *misfit = *figure(&info, "\nlockstep_version:") != '\0'
                             ? "is lockstep; between clusters, use a standby site"
                         : *figure(&info, "_mode:sentinel") != '\0'    ? "is a sentinel; name its master"
                         : *figure(&info, "\ncluster_enabled:") == '1' ? "is a node of a Redis Cluster, which cannot "
                                                                         "take the changes of one moment together"
                         : *figure(&info, "\nrole:slave") != '\0'      ? "is a replica; name its master"
                         : redis < 700                                 ? "is older than Redis 7.0"
                                                                       : nullptr;
    if (misfit != nullptr)
        moving_fail("%s %s", address_of(target), misfit);
    target->kind.holds_field_deadlines = valkey != 0 ? valkey >= 900 : redis >= 704;
    target->kind.holds_new_streams = valkey == 0 && redis >= 808;
    resp_value_free(&info);
}

static void learn_commands(struct target *target)
{
    struct resp_value names;
    requests_add(&target->questions, "COMMAND LIST FILTERBY ACLCAT write");
    (void)target_ask(target, &names);
    for (size_t i = 0; i < names.count; i++)
        moving_require_memory(intern_id(&target->writing_commands, answer_text(&names.items[i])) != INTERN_NONE);
    resp_value_free(&names);
}

/* A SELECT that failed within a transaction would not stop the commands behind it. */
static void count_databases(struct target *target)
{
    uint32_t count = 0;
    for (int64_t db = 0; db < KV_DATABASES; db++)
        requests_add(&target->questions, "SELECT %d", db);
    (void)target_send(target, &target->questions);
    for (uint32_t db = 0; db < KV_DATABASES; db++) {
        struct resp_value answer;
        count += target_read(target, &answer) && !resp_value_is_error(&answer);
        resp_value_free(&answer);
    }
    if (target->client != nullptr)
        target->kind.databases = count;
}

static bool try_connect(struct target *target, struct sight *out)
{
    const struct source *server = target->server;
    int status = resp_client_connect(&target->client, server->reach, address_of(target),
                                     (int)(server->patience_ns / NS_PER_MS), target->why, sizeof target->why);
    if (status == ERROR_PERMISSION || (status != OK && target->kind.databases == 0))
        moving_fail("%s", target->why);
    if (status != OK)
        return false;
    log_in(target);
    learn_kind(target);
    learn_commands(target);
    count_databases(target);
    return target_look(target, out);
}

/* A server may take connections, and yet drop each at the same request. */
static void refuse_repeated_breaks(const struct target *target)
{
    enum { BREAKS_MIN = 3 };
    if (target->breaks < BREAKS_MIN)
        return;
    if (target->breaks == BREAKS_MIN)
        moving_note("%s; trying again", target->why);
    if (clock_monotone_ns() - target->broken_ns > target->server->patience_ns)
        moving_fail("the target has dropped the connection again and again for %" PRId64
                    " s (--patience): %s. See its log; its client-query-buffer-limit must be at least 64mb",
                    target->server->patience_ns / NS_PER_S, target->why);
    uv_sleep(PAUSE_MS);
}

void target_connect(struct target *target, struct sight *out)
{
    int64_t began_ns = clock_monotone_ns();
    bool has_told = false;
    if (target->client != nullptr && target_look(target, out))
        return;
    refuse_repeated_breaks(target);
    for (; !try_connect(target, out); uv_sleep(PAUSE_MS)) {
        if (!has_told)
            moving_note("%s; trying again", target->why);
        has_told = true;
        if (clock_monotone_ns() - began_ns > target->server->patience_ns)
            moving_fail("the target has not served for %" PRId64 " s (--patience): %s",
                        target->server->patience_ns / NS_PER_S, target->why);
    }
    if (has_told)
        target->breaks = 0;
}

/* ---- transactions ---- */

static void print_mark(const struct mark *mark, char out[MARK_SIZE])
{
    (void)snprintf(out, MARK_SIZE, MARK_FORMAT, mark->is_point ? "point" : "snapshot", mark->cluster,
                   mark->position.index, mark->position.keyspace_ns, mark->run, mark->writes);
}

bool target_read_mark(const struct target *target, const char *text, struct mark *out)
{
    char again[MARK_SIZE], *at;
    *out = (struct mark){.is_point = strncmp(text, "point ", strlen("point ")) == 0};
    out->cluster = strtoull(text + strcspn(text, " "), &at, 16);
    out->position.index = strtoull(at, &at, 10);
    out->position.keyspace_ns = strtoll(at, &at, 10);
    at += *at == ' ';
    (void)snprintf(out->run, sizeof out->run, "%.*s", (int)strcspn(at, " "), at);
    out->writes = strtoull(at + strcspn(at, " "), nullptr, 10);
    print_mark(out, again);
    return strcmp(text, again) == 0 && out->cluster == target->cluster;
}

void target_refuse_writer(const struct target *target)
{
    moving_fail("somebody else has sent a command that writes to %s, or it has evicted a key. It is left as it is. To "
                "make it equal to the cluster again, stop that writer, and start again with --replace",
                address_of(target));
}

void target_select(struct target *target, uint32_t db)
{
    if (target->db == db)
        return;
    requests_add(&target->writes, "SELECT %d", (int64_t)db);
    target->select_count++;
    target->db = db;
}

/* False: it is broken. `failure` gets the first error of a command that was executed. */
static bool execute(struct target *target, struct resp_value *failure)
{
    struct resp_value results;
    size_t count = target->writes.count;
    requests_add(&target->questions, "MULTI");
    (void)target_send(target, &target->questions);
    requests_add(&target->writes, "EXEC");
    (void)target_send(target, &target->writes);
    for (size_t i = 0; i <= count && read_success(target, &results); i++)
        resp_value_free(&results);
    if (read_success(target, &results) && results.count != count)
        target_break(target, "it has aborted a transaction");
    for (size_t i = 0; i < results.count && failure->text == nullptr; i++) {
        if (!resp_value_is_error(&results.items[i]))
            continue;
        *failure = results.items[i];
        results.items[i] = (struct resp_value){};
    }
    resp_value_free(&results);
    return target->client != nullptr;
}

void target_commit(struct target *target, const struct position *position)
{
    struct sight sight, *known = &target->known;
    struct resp_value failure = {};
    if (target_look(target, &sight) &&
        (strcmp(sight.run, known->run) != 0 || strcmp(sight.mark, known->mark) != 0 || sight.writes != known->writes))
        target_break(target, "it is not as it was left");
    if (target->client != nullptr) {
        target_select(target, 0);
        struct mark mark = {position != nullptr, target->cluster, position != nullptr ? *position : (struct position){},
                            .writes = sight.writes + target->writes.count - target->select_count + 1};
        memcpy(mark.run, sight.run, sizeof mark.run);
        print_mark(&mark, target->sent);
        requests_add(&target->writes, "SET " TARGET_MARK " %b", span_string(target->sent));
        if (execute(target, &failure)) {
            memcpy(known->mark, target->sent, sizeof known->mark);
            known->writes = mark.writes;
            known->is_empty = false;
            target->breaks = 0;
            target->sent[0] = '\0';
            target->is_in_snapshot = position == nullptr;
            target->standing = position != nullptr ? AT_NEW : AT_NO_POINT;
        }
    }
    requests_clear(&target->writes);
    target->select_count = 0;
    target->db = -1;
    if (failure.text == nullptr)
        return;
    target_commit(target, nullptr);
    moving_fail("%s has refused a part of a transaction, and is not equal to the cluster: %s", address_of(target),
                failure.text);
}

void target_divide(struct target *target)
{
    int64_t db = target->db;
    if (target->writes.bytes.size < (target->is_in_snapshot ? SNAPSHOT_PIECE_BYTES : TRANSACTION_BYTES_MAX))
        return;
    target_commit(target, nullptr);
    target_select(target, (uint32_t)db);
}
