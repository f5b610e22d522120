/* lockstep import: Redis' files, a running Redis or a running etcd into a cluster. */
#include "tools/moving/import.h"

#include "tools/cli.h"
#include "tools/moving/etcd/etcd_import.h"
#include "tools/secrets.h"

struct wish {
    struct remote remote;
    const char *from;
    struct reach from_reach;
    bool replace, skip_unsupported, abandon, accept;
};

static void begin(struct import *import, struct wish *wish)
{
    *import = (struct import){.replace = wish->replace, .unsupported.skip = wish->skip_unsupported};
    remote_open(&wish->remote);
    batch_open(&import->batch, &wish->remote);
    int64_t count = remote_count_all(&wish->remote);
    if (count > 0 && !wish->replace)
        moving_fail("the cluster is not empty (keys: %" PRId64
                    ")%s; --replace deletes all its keys and functions first",
                    count, import->batch.number != 0 ? ": another import is running, or has not finished" : "");
    moving_leaves("the cluster is unchanged");
}

static void read_source(struct source *source, struct wish *wish)
{
    *source = (struct source){.reach = &wish->from_reach, .patience_ns = wish->remote.patience_ns};
    const char *wrong = source_parse_url(source, wish->from);
    if (wrong != NULL)
        subcommand_refuse(&cli_import, "--from %s", wrong);
    secrets_hide_login(wish->from);
    secrets_forbid_dumps();
    import_await_switch();
}

static int give_up(struct wish *wish, int path_count)
{
    if (path_count > 0 || wish->from != NULL || wish->replace || wish->skip_unsupported ||
        (wish->abandon && wish->accept))
        subcommand_refuse(&cli_import, "--abandon and --accept end an import that has failed; give one of them, and no "
                                       "source or other option of an import");
    moving_begin(cli_import.name);
    remote_open(&wish->remote);
    (wish->abandon ? import_abandon : import_accept)(&wish->remote);
    cluster_close(&wish->remote.nodes.link);
    return CLI_OK;
}

static int run(int argc, char **argv)
{
    struct wish wish = {.remote = REMOTE_USUAL, .from_reach.prefix = "from-"};
    struct import import;
    struct source source = {0};
    int count = subcommand_read(&cli_import, &wish, argc, argv);
    if (wish.abandon || wish.accept)
        return give_up(&wish, count);
    if ((count == 0) == (wish.from == NULL))
        subcommand_refuse(&cli_import, "name an RDB file, an append-only file or Redis' directory, or a running Redis "
                                       "with --from");
    for (int i = 1; i <= count; i++)
        if (strstr(argv[i], "://") != NULL)
            subcommand_refuse(&cli_import, "a running Redis is named with --from");
    moving_begin(cli_import.name);
    if (wish.from != NULL)
        read_source(&source, &wish);
    if (source.is_etcd) {
        etcd_import(&source, wish.replace);
        return CLI_OK;
    }
    begin(&import, &wish);
    if (wish.from != NULL)
        import_follow(&import, &source);
    else
        import_files(&import, argv + 1, (uint32_t)count);
    if (import.unsupported.count > 0)
        moving_say("keys and libraries that were left out, as listed above: %" PRId64, import.unsupported.count);
    /* This read also waits until every shard has heard that the import is over. */
    moving_say("done: the cluster is ready; keys, with those that expire now: %" PRId64,
               remote_count_all(&wish.remote));
    cluster_close(&wish.remote.nodes.link);
    return CLI_OK;
}

static const struct option options[] = {
    {"from", 0, OPTION_TEXT, "URL", OPTION_AT(struct wish, from), 1,
     .help = "a running server to copy and follow; redis://[[USER][:PASSWORD]@]HOST[:PORT] is a Redis or any node of a "
             "Redis Cluster, and etcd:// is an etcd. Use rediss:// or etcds:// for TLS. If the URL has no password, it "
             "is taken from IMPORT_AUTH"},
    OTHER_TLS_OPTIONS(struct wish, "from", from_reach),
    {"replace", 0, OPTION_ON, NULL, OPTION_AT(struct wish, replace), .help = "delete all keys and functions of the cluster first"},
    {"abandon", 0, OPTION_ON, NULL, OPTION_AT(struct wish, abandon),
     .help = "end an import that has not finished, and delete all keys and functions of the cluster"},
    {"accept", 0, OPTION_ON, NULL, OPTION_AT(struct wish, accept),
     .help = "end an import that has not finished, and serve its keys, although some may be missing or stale"},
    {"skip-unsupported", 0, OPTION_ON, NULL, OPTION_AT(struct wish, skip_unsupported),
     .help = "leave out and list what lockstep cannot hold: arrays, path hashes, vector sets, modules' keys, "
             "databases above 15, and functions that are not Lua"},
    REMOTE_OPTIONS(struct wish),
    {0}};

const struct subcommand cli_import = {
    "import",
    "copy Redis' files, a running Redis or an etcd into a cluster",
    run,
    "[PATH...]",
    .options = options,
    .about =
        "Copies all databases, deadlines and functions into an empty cluster. PATH is an RDB file, an append-only\n"
        "file, a directory of such files, or Redis' whole `dir`; - is standard input. For a Redis Cluster, name one\n"
        "PATH of each master. With --from it copies a running Redis, then follows its writes until Enter or SIGUSR1\n"
        "says to switch. The cluster refuses other clients until the import says done, also if the import fails.\n"
        "The cluster's password is taken from REDISCLI_AUTH.\n"
        "An etcd is copied and followed in the same way, with its leases; -p and -a then name the nodes' etcd ports."};
