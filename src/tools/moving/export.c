/* lockstep export: the keys and functions of a cluster as an RDB file (rdb_file.h), by SCAN and DUMP. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/backup/pieces/secret.h"
#include "tools/cli.h"
#include "tools/moving/batch.h"
#include "tools/moving/etcd/etcd_export.h"
#include "tools/moving/export_value.h"
#include "tools/secrets.h"
#include "host/real/durable.h"
#include "node/backup/archive.h"
#include "service/kv/kv.h"

enum { SCAN_COUNT = 200 };

struct exporting {
    const char *to;
    struct reach to_reach;
    bool replace;
    struct remote remote;
    enum export_target target;
    const char *path;
    FILE *file;
    size_t cached; /* for durable_write_behind */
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
    if (!written && (errno == ENOSPC || errno == EDQUOT || errno == EFBIG))
        moving_fail("there is no room for %s: %s. Free some space, or name a file on another disk", exporting->path,
                    strerror(errno));
    if (!written)
        moving_fail("cannot write %s: %s", exporting->path, strerror(errno));
}

static bool is_export(const char *head)
{
    return strstr(head, "REDIS0") == head || strstr(head, "VALKEY0") == head;
}

/* These cannot be made again. A private key may follow a chain of certificates. */
static void refuse_backup_or_key(const char *path)
{
    enum { NODE_KEY_SIZE = 64, HEAD_SIZE = 32 << 10 };
    char head[HEAD_SIZE] = "";
    FILE *file = fopen(path, "r");
    if (file == NULL)
        return;
    size_t size = fread(head, 1, sizeof head - 1, file);
    fclose(file);
    if (strstr(head, ARCHIVE_MAGIC) == head || strstr(head, PIECE_MAGIC) == head)
        moving_fail("%s is a backup, which the export would destroy; name another file", path);
    if (is_export(head))
        return;
    if (secret_is_key(span_of(head, size)))
        moving_fail("%s looks like the key of a backup, which the export would destroy; name another file", path);
    if (size == NODE_KEY_SIZE || strstr(head, "PRIVATE KEY-----") != NULL)
        moving_fail("%s looks like a key of a node or of TLS, which the export would destroy; name another file", path);
}

static void open_draft(struct exporting *exporting)
{
    struct stat about;
    if (strcmp(exporting->path, "-") == 0 || (lstat(exporting->path, &about) == 0 && !S_ISREG(about.st_mode)))
        moving_fail("%s is no ordinary file", exporting->path);
    refuse_backup_or_key(exporting->path);
    snprintf(draft, sizeof draft, "%s.XXXXXX", exporting->path);
    int descriptor = mkstemp(draft);
    require_written(exporting, descriptor >= 0);
    atexit(remove_draft);
    moving_leaves("no file was made or changed");
    for (const int *number = (const int[]){SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE, 0}; *number != 0; number++)
        if (signal(*number, end_by_signal) == SIG_IGN) /* as under nohup */
            signal(*number, SIG_IGN);
    exporting->file = fdopen(descriptor, "w");
    require_written(exporting, exporting->file != NULL);
}

static void close_draft(struct exporting *exporting)
{
    require_written(exporting, fflush(exporting->file) == 0 && fsync(fileno(exporting->file)) == 0 &&
                                   fclose(exporting->file) == 0 && rename(draft, exporting->path) == 0);
    draft[0] = '\0';
    moving_leaves(NULL);
    require_written(exporting, durable_sync_name(exporting->path));
}

static void drain(struct exporting *exporting)
{
    struct buffer *out = exporting->writer.out;
    moving_require_memory(!exporting->writer.failed);
    exporting->checksum = rdb_checksum(exporting->checksum, buffer_span(out));
    require_written(exporting, fwrite(out->data, 1, out->size, exporting->file) == out->size);
    require_written(exporting, durable_write_behind(fileno(exporting->file), out->size, &exporting->cached));
    buffer_clear(out);
}

static void write_functions(struct exporting *exporting)
{
    requests_add(&exporting->remote.requests, "FUNCTION DUMP");
    struct resp_value answers = remote_ask(&exporting->remote);
    rdb_write_bytes(&exporting->writer, export_body(answer_text(answer_at(&answers, 0))).rest);
    resp_value_free(&answers);
}

/* With the answers of DUMP and PEXPIRETIME. */
static void write_key(struct exporting *exporting, struct span key, const struct resp_value *value, int64_t deadline_ms)
{
    enum { GONE = -2 };
    struct rdb_writer *writer = &exporting->writer;
    if (value->type == '_' || deadline_ms == GONE)
        return;
    if (span_equal(key, span_string(BATCH_MARK)))
        moving_fail("the cluster has the key " BATCH_MARK ": an import is running, or has not finished");
    if (deadline_ms >= 0) {
        rdb_write_unsigned(writer, RDB_DEADLINE_MS, 1);
        rdb_write_unsigned(writer, (uint64_t)deadline_ms, 8);
    }
    export_value(writer, exporting->target, key, answer_text(value));
    drain(exporting);
    exporting->keys++;
}

static void write_database(struct exporting *exporting, int64_t db)
{
    struct remote *remote = &exporting->remote;
    struct remote_scan scan = {.db = db, .count = SCAN_COUNT, .all_groups = remote_misses_groups(remote)};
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

static int export_to_etcd(struct exporting *exporting)
{
    struct source to = {.reach = &exporting->to_reach, .patience_ns = exporting->remote.patience_ns};
    bool is_etcd = strncmp(exporting->to, "etcd://", 7) == 0 || strncmp(exporting->to, "etcds://", 8) == 0;
    const char *wrong = is_etcd ? source_parse_url(&to, exporting->to) : "takes etcd://[USER:PASSWORD@]HOST[:PORT]";
    if (wrong != NULL)
        subcommand_refuse(&cli_export, "--to %s", wrong);
    secrets_hide_login(exporting->to);
    secrets_forbid_dumps();
    etcd_export(&to, exporting->replace);
    return CLI_OK;
}

static int run(int argc, char **argv)
{
    static const char *const heads[] = {
        [FOR_REDIS] = "REDIS0010", [FOR_VALKEY] = "VALKEY080", [FOR_REDIS_8] = "REDIS0014"};
    struct buffer bytes;
    struct exporting exporting = {.remote = REMOTE_USUAL, .writer.out = &bytes};
    int count = subcommand_read(&cli_export, &exporting, argc, argv);
    if (count != (exporting.to == NULL))
        subcommand_refuse(&cli_export, "name either the file to write, or an etcd with --to");
    exporting.path = argv[1];
    moving_begin(cli_export.name);
    if (exporting.to != NULL)
        return export_to_etcd(&exporting);
    buffer_init(&bytes, moving_heap());
    remote_open(&exporting.remote);
    open_draft(&exporting);
    rdb_write_bytes(&exporting.writer, span_string(heads[exporting.target]));
    write_functions(&exporting);
    for (int64_t db = 0; db < KV_DATABASES; db++)
        write_database(&exporting, db);
    rdb_write_unsigned(&exporting.writer, RDB_END, 1);
    drain(&exporting);
    rdb_write_unsigned(&exporting.writer, exporting.checksum, 8);
    drain(&exporting);
    close_draft(&exporting);
    cluster_close(&exporting.remote.nodes.link);
    moving_say("done: %s; keys: %" PRIu64, exporting.path, exporting.keys);
    return CLI_OK;
}

static const struct option options[] = {
    {"for", 0, OPTION_WORD, "redis|valkey|redis8", OPTION_AT(struct exporting, target),
     .help = "who is to load the file; `redis` is Redis 7.0 or later, `valkey` is Valkey 9, whose files also hold the "
             "deadlines of fields, and `redis8` is Redis 8.8, whose files hold everything but queues"},
    {"to", 0, OPTION_TEXT, "URL", OPTION_AT(struct exporting, to), 1,
     .help = "copy etcd's keys and leases into a running etcd instead: etcd://[USER:PASSWORD@]HOST[:PORT], or etcds:// "
             "for TLS. The password may also be in IMPORT_AUTH"},
    {"to-cacert", 0, OPTION_TEXT, "FILE", OPTION_AT(struct exporting, to_reach.cacert), 1,
     .help = "like --cacert, for the server of --to"},
    {"to-cert", 0, OPTION_TEXT, "FILE", OPTION_AT(struct exporting, to_reach.cert), 1,
     .help = "like --cert, for the server of --to"},
    {"to-key", 0, OPTION_TEXT, "FILE", OPTION_AT(struct exporting, to_reach.key), 1,
     .help = "like --key, for the server of --to"},
    {"to-sni", 0, OPTION_TEXT, "NAME", OPTION_AT(struct exporting, to_reach.sni), 1,
     .help = "like --sni, for the server of --to"},
    {"replace", 0, OPTION_ON, NULL, OPTION_AT(struct exporting, replace),
     .help = "delete all keys and leases of that etcd first"},
    REMOTE_OPTIONS(struct exporting),
    {0}};

const struct subcommand cli_export = {
    "export",
    "write a cluster's data to an RDB file, or etcd's keys to an etcd",
    run,
    "[FILE]",
    .options = options,
    .about =
        "Writes all databases, deadlines and functions to a file that Redis and `lockstep import` load. Each value is\n"
        "whole, but keys are read one after another: stop the writers for a state of one instant. The cluster's\n"
        "password is taken from REDISCLI_AUTH. With --to, -p and -a name the nodes' etcd ports."};
