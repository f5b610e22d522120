/* lockstep import: an RDB file, or a running Redis, into a cluster. */
#include "cli/moving/import.h"

#include <errno.h>
#include <fcntl.h>
#include <termios.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/secrets.h"

struct wish {
    struct remote remote;
    const char *from;
    struct reach from_reach;
    bool replace;
};

static int64_t count_keys(struct remote *remote)
{
    int64_t count = 0;
    for (int64_t db = 0; db < KV_DATABASES; db++)
        count += remote_count(remote, db);
    return count;
}

static void begin(struct import *import, struct wish *wish)
{
    remote_open(&wish->remote);
    batch_open(&import->batch, &wish->remote);
    int64_t count = count_keys(&wish->remote);
    if (count > 0 && !wish->replace)
        moving_fail("the cluster is not empty (keys: %" PRId64
                    ")%s; --replace deletes all its keys and functions first",
                    count, import->batch.number != 0 ? ": another import is running, or has not finished" : "");
    moving_leaves("the cluster is unchanged");
}

static void compare_counts(struct import *import, const int64_t keys[KV_DATABASES])
{
    for (int64_t db = 0; db < KV_DATABASES; db++) {
        int64_t count = remote_count(import->batch.remote, db) - (db == 0); /* the mark */
        if (count != keys[db])
            moving_fail("database %" PRId64 " has %" PRId64 " keys in the cluster and %" PRId64
                        " in the source; does the cluster evict, or another client write to it?",
                        db, count, keys[db]);
    }
}

static void copy(struct import *import, struct rdb_file *file, bool replace)
{
    struct batch *batch = &import->batch;
    int64_t copied = 0;
    moving_leaves("the cluster may hold a part of the data, with wrong deadlines; begin again with --replace");
    batch_begin(batch, replace);
    for (struct rdb_record record; rdb_file_next(file, &record); batch_divide(batch)) {
        batch_select(batch, record.db);
        if (record.tag == RDB_FUNCTION)
            requests_add(&batch->writes, "FUNCTION LOAD %b", record.name);
        else
            import_value(import, &record);
        copied += record.tag != RDB_FUNCTION;
        if (moving_progress_due())
            moving_say("copying: %" PRId64 " of %" PRId64 " keys", copied, file->key_count);
    }
    batch_commit(batch);
    rdb_file_close(file);
    compare_counts(import, file->keys);
    moving_say("copied: keys %" PRId64 ", function libraries %" PRId64 "; the counts agree", copied, file->libraries);
}

static void finish(struct import *import)
{
    import_release(import);
    batch_close(&import->batch);
    moving_leaves(NULL);
}

static void import_file(struct wish *wish, const char *path)
{
    struct import import = {0};
    struct rdb_file file;
    bool piped = strcmp(path, "-") == 0;
    int descriptor = piped ? STDIN_FILENO : open(path, O_RDONLY);
    if (descriptor < 0)
        moving_fail("cannot open %s: %s", path, strerror(errno));
    begin(&import, wish);
    rdb_file_open(&file, piped ? "the input" : path, descriptor);
    copy(&import, &file, wish->replace);
    finish(&import);
}

static void import_source(struct wish *wish)
{
    struct import import = {0};
    struct source source = {.reach = &wish->from_reach, .patience_ns = wish->remote.patience_ns};
    struct rdb_file file;
    const char *wrong = source_parse_url(&source, wish->from);
    if (wrong != NULL)
        subcommand_refuse(&cli_import, "--from %s", wrong);
    secrets_hide_login(wish->from);
    secrets_forbid_dumps();
    import_await_switch();
    begin(&import, wish);
    rdb_file_open(&file, "the source's snapshot", source_open(&source));
    copy(&import, &file, wish->replace);
    if (tcgetpgrp(STDIN_FILENO) == getpgrp())
        tcflush(STDIN_FILENO, TCIFLUSH); /* an impatient Enter during the copy means nothing */
    moving_say("following. To switch: stop the source's writers, then press Enter or `kill -USR1 %d`", (int)getpid());
    struct following following = {.import = &import, .source = &source, .db = file.stream_db};
    if (!import_follow(&following)) {
        finish(&import);
        moving_leaves("the cluster holds an earlier state of the source; use that, or begin again with --replace");
        moving_fail("the source is lost: %s", source.why);
    }
    compare_counts(&import, following.at_switch.keys);
    moving_say("switching: writes followed %" PRId64 "; the counts agree", following.writes);
    finish(&import);
    int64_t late = import_late_writes(&following);
    source_close(&source);
    if (late > 0)
        moving_fail(
            "the cluster holds the source's state at the switch, but the source has taken writes since: %" PRId64
            ". Stop its writers, and begin again with --replace",
            late);
    if (late < 0)
        moving_say("the source is gone, and cannot say whether it took writes after the switch");
}

static int run(int argc, char **argv)
{
    struct wish wish = {.remote = REMOTE_USUAL, .from_reach.prefix = "from-"};
    int count = subcommand_read(&cli_import, &wish, argc, argv);
    if (count != (wish.from == NULL ? 1 : 0))
        subcommand_refuse(&cli_import, "name one RDB file, or a running Redis with --from");
    moving_begin(cli_import.name);
    if (wish.from != NULL)
        import_source(&wish);
    else if (strstr(argv[1], "://") != NULL)
        subcommand_refuse(&cli_import, "a running Redis is named with --from");
    else
        import_file(&wish, argv[1]);
    moving_say("done: the cluster is ready; keys that have not expired: %" PRId64, count_keys(&wish.remote));
    cluster_close(&wish.remote.link);
    return CLI_OK;
}

static const struct option options[] = {
    {"from", 0, OPTION_TEXT, "URL", OPTION_AT(struct wish, from), 1,
     .help = "redis://[[USER]:PASSWORD@]HOST[:PORT] of a Redis to copy and follow, rediss:// with TLS; the password "
             "may be in IMPORT_AUTH"},
    {"from-cacert", 0, OPTION_TEXT, "FILE", OPTION_AT(struct wish, from_reach.cacert), 1,
     .help = "as --cacert, for that Redis"},
    {"from-cert", 0, OPTION_TEXT, "FILE", OPTION_AT(struct wish, from_reach.cert), 1,
     .help = "as --cert, for that Redis"},
    {"from-key", 0, OPTION_TEXT, "FILE", OPTION_AT(struct wish, from_reach.key), 1,
     .help = "as --key, for that Redis"},
    {"from-sni", 0, OPTION_TEXT, "NAME", OPTION_AT(struct wish, from_reach.sni), 1,
     .help = "as --sni, for that Redis"},
    {"replace", 0, OPTION_ON, NULL, OPTION_AT(struct wish, replace), .help = "delete all keys and functions of the cluster first"},
    REMOTE_OPTIONS(struct wish),
    {0}};

const struct subcommand cli_import = {
    "import",
    "copy an RDB file or a running Redis into a cluster",
    run,
    "[FILE]",
    .options = options,
    .about =
        "Copies all databases, deadlines and functions of an RDB file (- is standard input) into an empty cluster,\n"
        "and compares the counts. With --from it copies a running Redis, then follows its writes until Enter or\n"
        "SIGUSR1 says to switch. Use the cluster once it says done. Its password is taken from REDISCLI_AUTH."};
