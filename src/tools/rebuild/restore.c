/* lockstep restore: a new cluster from a backup. */
#include "access/service_group.h"
#include "tools/backup/backup_time.h"
#include "tools/rebuild/cluster/new_cluster.h"
#include "tools/rebuild/sources/saved.h"
#include "tools/rebuild/sources/snapshot_restore.h"
#include "tools/cli.h"
#include "service/names/names.h"

struct wish {
    struct new_cluster_wish cluster;
    int64_t at_ns;
    bool allows_partial;
    struct secret secret;
};

/* Looks for the group of etcd's front among those that were created after the chosen point. */
static bool find_later_names(const struct chosen_point *chosen, const struct directory *directory,
                             struct archive_base *out)
{
    const struct backup_reader *reader = chosen->reader;
    if (directory_find(directory, span_string(NAMES_GROUP)) != NULL ||
        directory->count - directory->shard_count >= DIRECTORY_CREATED_MAX || directory->count >= DIRECTORY_GROUPS_MAX)
        return false;
    for (const struct chapter *at = chosen->chapter; at < reader->chapters + reader->chapter_count; at++) {
        struct archive_record record;
        for (struct record_cursor cursor = at->begin, next = cursor; chapter_next(at, &next, &record); cursor = next)
            if (record.kind == ARCHIVE_GROUP && record.group >= directory->next_number &&
                archive_base_decode(at->source->body(at->source, cursor), out) &&
                strcmp(out->origin.name, NAMES_GROUP) == 0 && strcmp(out->origin.service->name, NAMES_SERVICE) == 0)
                return true;
    }
    return false;
}

static int restore(int argc, char **argv)
{
    struct wish wish = {.at_ns = LATEST};
    struct saved saved;
    int count = subcommand_read(&cli_restore, &wish, argc, argv);
    if (count == 0 || wish.cluster.data == NULL)
        subcommand_refuse(&cli_restore, "name one backup, and a new directory with --data");
    moving_begin_small("restore");
    if (count == 1 && snapshot_restore(argv[1], &wish.cluster, wish.at_ns != LATEST))
        return CLI_OK;
    saved_open(&saved, argv + 1, count, &wish.secret);
    secret_read(&wish.secret);
    if (saved.series == NULL)
        backup_read(&saved.reader, &saved.paths, &wish.secret);
    new_cluster_begin(&wish.cluster);
    saved_choose_point(&saved, wish.at_ns, wish.allows_partial);
    moving_say("restoring the state of %s", time_text(saved.point.survey.last.time_ns).text);
    struct group_source source = point_source(&saved.point);
    struct archive_base names;
    if (wish.at_ns != LATEST && find_later_names(&saved.point, revival_status(source.first).directory, &names))
        source.later_names = &names.origin;
    (void)new_cluster_write(&wish.cluster, &source);
    return CLI_OK;
}

static const struct option options[] = {
    NEW_CLUSTER_OPTIONS(struct wish),
    {"at", 0, OPTION_OWN, "TIME", OPTION_AT(struct wish, at_ns), .take = time_take,
     .help = "leave out what was written after this time, given as 2027-01-31T14:05:09Z or in seconds since 1970"},
    {"allow-partial", 0, OPTION_ON, NULL, OPTION_AT(struct wish, allows_partial),
     .help = "restore a time at which shards were down; they get the last state that the backup has of them, or none"},
    SECRET_OPTIONS(struct wish),
    {0}};

const struct subcommand cli_restore = {
    "restore",
    "make a new cluster from a backup, as of any second in it",
    restore,
    .argument = "FILE...",
    .options = options,
    .about =
        "Writes the data directories of a new cluster; FILE may be - for standard input. Run it once, and\n"
        "move each directory to its machine: two runs make two clusters. No running cluster is needed or changed.\n"
        "Keys keep their deadlines, so those that have passed meanwhile expire at the start.\n"
        "Of a backup in pieces, name any K or more. In directories of backups, it finds the file that has the time.\n"
        "It does the same in rclone:REMOTE:PATH, a place in object storage.\n"
        "FILE may also be what `etcdctl snapshot save` has got from lockstep."};
