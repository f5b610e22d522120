/* lockstep export: the keys and functions of a cluster as an RDB file (rdb_file.h), by SCAN and DUMP. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/moving/batch.h"
#include "host/real/durable.h"
#include "service/kv/dump/rdb.h"
#include "service/kv/kv.h"

enum { SCAN_COUNT = 200 };

struct exporting {
    struct remote remote;
    bool for_valkey;
    const char *path;
    FILE *file;
    struct rdb_writer writer;
    uint64_t checksum, keys;
};

/* The file's name until it is whole. */
static char draft[PATH_MAX];

static void remove_draft(void)
{
    unlink(draft);
}

static void end_by_signal(int number)
{
    remove_draft();
    signal(number, SIG_DFL);
    raise(number);
}

static void require_written(const struct exporting *exporting, bool written)
{
    if (!written)
        moving_fail("cannot write %s: %s", exporting->path, strerror(errno));
}

static void open_draft(struct exporting *exporting)
{
    struct stat about;
    if (strcmp(exporting->path, "-") == 0 || (lstat(exporting->path, &about) == 0 && !S_ISREG(about.st_mode)))
        moving_fail("%s is no ordinary file", exporting->path);
    snprintf(draft, sizeof draft, "%s.XXXXXX", exporting->path);
    int descriptor = mkstemp(draft);
    require_written(exporting, descriptor >= 0);
    atexit(remove_draft);
    signal(SIGINT, end_by_signal);
    signal(SIGTERM, end_by_signal);
    mode_t mask = umask(0);
    umask(mask);
    (void)fchmod(descriptor, 0666 & ~mask);
    exporting->file = fdopen(descriptor, "w");
    require_written(exporting, exporting->file != NULL);
}

static void close_draft(struct exporting *exporting)
{
    require_written(exporting, fflush(exporting->file) == 0 && fsync(fileno(exporting->file)) == 0 &&
                                   fclose(exporting->file) == 0 && rename(draft, exporting->path) == 0);
    draft[0] = '\0';
    require_written(exporting, durable_sync_name(exporting->path));
}

static void drain(struct exporting *exporting)
{
    struct buffer *out = exporting->writer.out;
    moving_require_memory(!exporting->writer.failed);
    exporting->checksum = rdb_checksum(exporting->checksum, buffer_span(out));
    require_written(exporting, fwrite(out->data, 1, out->size, exporting->file) == out->size);
    buffer_clear(out);
}

static struct rdb_reader body_of(const struct resp_value *payload)
{
    struct rdb_reader reader;
    if (!rdb_open_payload(answer_text(payload), &reader))
        moving_fail("the cluster has sent a payload that is damaged, or newer than this program");
    return reader;
}

static void write_functions(struct exporting *exporting)
{
    requests_add(&exporting->remote.requests, "FUNCTION DUMP");
    struct resp_value answers = remote_ask(&exporting->remote);
    rdb_write_bytes(&exporting->writer, body_of(answer_at(&answers, 0)).rest);
    resp_value_free(&answers);
}

/* With the answers of DUMP and PEXPIRETIME. */
static void write_key(struct exporting *exporting, struct span key, const struct resp_value *payload,
                      int64_t deadline_ms)
{
    enum { GONE = -2 };
    struct rdb_writer *writer = &exporting->writer;
    if (payload->type == '_' || deadline_ms == GONE)
        return;
    struct rdb_reader body = body_of(payload);
    if (span_equal(key, span_string(BATCH_MARK)))
        moving_fail("the cluster has the key " BATCH_MARK ": an import is running, or has not finished");
    if (body.version == RDB_VERSION_VALKEY && !exporting->for_valkey)
        moving_fail("fields of %s expire, which Redis 7.0 cannot load; HPERSIST them, or say --for valkey",
                    moving_quoted(key));
    if (deadline_ms >= 0) {
        rdb_write_unsigned(writer, RDB_DEADLINE_MS, 1);
        rdb_write_unsigned(writer, (uint64_t)deadline_ms, 8);
    }
    rdb_write_bytes(writer, rdb_read_bytes(&body, 1));
    rdb_write_string(writer, key);
    rdb_write_bytes(writer, body.rest);
    drain(exporting);
    exporting->keys++;
}

static void refuse_half(struct remote *remote)
{
    requests_add(&remote->requests, "CONFIG GET database-scope");
    struct resp_value answers = remote_ask(remote);
    if (!span_equal(answer_text(answer_at(answer_at(&answers, 0), 1)), span_string("all-groups")))
        remote_refuse_prefixes(remote, "SCAN leaves them out: CONFIG SET database-scope all-groups at each node");
    resp_value_free(&answers);
}

static void write_database(struct exporting *exporting, int64_t db)
{
    struct remote *remote = &exporting->remote;
    refuse_half(remote);
    struct remote_scan scan = {.db = db, .count = SCAN_COUNT};
    const struct resp_value *keys = remote_scan(remote, &scan);
    if (keys == NULL)
        return;
    rdb_write_unsigned(&exporting->writer, RDB_DATABASE, 1);
    rdb_write_length(&exporting->writer, (uint64_t)db);
    for (; keys != NULL; keys = remote_scan(remote, &scan)) {
        requests_add(&remote->requests, "SELECT %d", db);
        for (size_t i = 0; i < keys->count; i++) {
            requests_add(&remote->requests, "DUMP %b", answer_text(&keys->items[i]));
            requests_add(&remote->requests, "PEXPIRETIME %b", answer_text(&keys->items[i]));
        }
        struct resp_value answers = remote_ask(remote);
        for (size_t i = 0; i < keys->count; i++)
            write_key(exporting, answer_text(&keys->items[i]), answer_at(&answers, 1 + 2 * i),
                      answer_at(&answers, 2 + 2 * i)->integer);
        resp_value_free(&answers);
        if (moving_progress_due())
            moving_say("writing: %" PRIu64 " keys", exporting->keys);
    }
}

static int run(int argc, char **argv)
{
    struct buffer bytes;
    struct exporting exporting = {.remote = REMOTE_USUAL, .writer.out = &bytes};
    if (subcommand_read(&cli_export, &exporting, argc, argv) != 1)
        subcommand_refuse(&cli_export, "name the file to write");
    exporting.path = argv[1];
    moving_begin(cli_export.name);
    buffer_init(&bytes, moving_heap());
    remote_open(&exporting.remote);
    open_draft(&exporting);
    rdb_write_bytes(&exporting.writer, span_string(exporting.for_valkey ? "VALKEY080" : "REDIS0010"));
    write_functions(&exporting);
    for (int64_t db = 0; db < KV_DATABASES; db++)
        write_database(&exporting, db);
    rdb_write_unsigned(&exporting.writer, RDB_END, 1);
    drain(&exporting);
    rdb_write_unsigned(&exporting.writer, exporting.checksum, 8);
    drain(&exporting);
    close_draft(&exporting);
    cluster_close(&exporting.remote.link);
    moving_say("done: %s; keys: %" PRIu64, exporting.path, exporting.keys);
    return CLI_OK;
}

static const struct option options[] = {
    {"for", 0, OPTION_WORD, "redis|valkey", OPTION_AT(struct exporting, for_valkey),
     .help = "Redis 7.0 and all later ones, or Valkey 9, whose files hold deadlines of fields"},
    REMOTE_OPTIONS(struct exporting),
    {0}};

const struct subcommand cli_export = {
    "export",
    "write a cluster's data to an RDB file",
    run,
    "FILE",
    .options = options,
    .about =
        "Writes all databases, deadlines and functions to a file that Redis and `lockstep import` load. Each value is\n"
        "whole, but keys are read one after another: stop the writers for a state of one instant. The cluster's\n"
        "password is taken from REDISCLI_AUTH."};
