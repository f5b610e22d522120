/* lockstep backup: its verbs and options. */
#include <ctype.h>
#include <stdlib.h>

#include "tools/backup/pieces/watched.h"
#include "tools/backup/backup_check.h"
#include "tools/backup/backup_time.h"
#include "tools/backup/store/store.h"
#include "tools/cli.h"

enum verb { SAVE, CHECK, REPAIR, KEY };

static enum verb verb_of(int count, char **argv)
{
    static const char *const names[] = {[SAVE] = "save", [CHECK] = "check", [REPAIR] = "repair", [KEY] = "key"};
    for (enum verb verb = SAVE; count >= 2 && verb <= KEY; verb++)
        if (strcmp(argv[1], names[verb]) == 0 && (verb != KEY || count == 2))
            return verb;
    subcommand_refuse(&cli_backup, "it takes `save FILE`, `check FILE`, `repair FILE...` or `key FILE`; to restore a "
                                   "backup, run `lockstep restore FILE`");
}

static void refuse_misfits(const struct backup_wish *wish, enum verb verb, uint32_t path_count)
{
    uint32_t pieces = wish->form.k + wish->form.m;
    if (verb != SAVE && (pieces > 1 || wish->new_file_ns > 0 || wish->keep_ns > 0))
        subcommand_refuse(&cli_backup, "--pieces, --new-file-every and --keep are options of `save`");
    if (verb == SAVE && path_count > 1 && pieces == 1)
        subcommand_refuse(&cli_backup,
                          "to save to %" PRIu32 " places, say how many may be lost: --pieces %" PRIu32 "+1", path_count,
                          path_count - 1);
    if (verb == SAVE && path_count != pieces)
        subcommand_refuse(&cli_backup,
                          "--pieces %" PRIu32 "+%" PRIu32 " needs %" PRIu32 " files or directories, not %" PRIu32,
                          wish->form.k, wish->form.m, pieces, path_count);
    if (wish->keep_ns > 0 && wish->new_file_ns == 0)
        subcommand_refuse(&cli_backup, "--keep drops whole files, so it needs --new-file-every");
}

static int backup(int argc, char **argv)
{
    struct backup_wish wish = {
        .remote = REMOTE_USUAL, .hold_ns = MARKER_HOLD_MS * NS_PER_MS, .form = {.k = 1, .secret = &wish.secret}};
    int count = subcommand_read(&cli_backup, &wish, argc, argv);
    enum verb verb = verb_of(count, argv);
    refuse_misfits(&wish, verb, (uint32_t)count - 1);
    if (verb == KEY && strcmp(argv[2], "-") == 0)
        subcommand_refuse(&cli_backup, "`key` writes to a new file, not to standard output");
    if ((verb == KEY || verb == REPAIR) && store_is_named(argv[2]))
        subcommand_refuse(&cli_backup, "`%s` takes files, and no remote of rclone", argv[1]);
    moving_begin_small("backup");
    if (verb == KEY) {
        secret_write_key(argv[2]);
        moving_say("wrote a new key to %s. Keep a copy apart from the backups: nothing restores them without it",
                   argv[2]);
        return CLI_OK;
    }
    wish.paths = backup_paths_of(argv + 2, count - 1, verb == SAVE ? NULL : &wish.secret);
    wish.paths.medium->waiting.patience_ns = wish.remote.patience_ns;
    struct piece_disks disks = {0};
    wish.form.disks = wish.follow && wish.form.m > 0 ? &disks : NULL;
    uint32_t spare_count = wish.form.disks != NULL ? wish.form.m : 0;
    watched_begin(spare_count);
    struct series *series = series_open(&wish.paths, verb != SAVE, spare_count);
    if (series == NULL && wish.new_file_ns > 0)
        moving_fail("%s is no directory; --new-file-every needs one, in which it names the files", wish.paths.list[0]);
    secret_read(&wish.secret);
    if (verb == SAVE) {
        backup_save(&wish, series);
        return CLI_OK;
    }
    if (series != NULL)
        return backup_each(&wish, series, verb == CHECK ? backup_check : backup_repair);
    return (verb == CHECK ? backup_check : backup_repair)(&wish, &wish.paths);
}

static const char *pieces_take(void *field, const struct option *option, const char *value)
{
    static const char expected[] = "the numbers of data and parity pieces, such as 4+2; both at least 1, and 64 in all";
    struct backup_form *form = field;
    char *end;
    unsigned long k = strtoul(value, &end, 10);
    (void)option;
    if (!isdigit((unsigned char)*value) || *end != '+' || !isdigit((unsigned char)end[1]))
        return expected;
    unsigned long m = strtoul(end + 1, &end, 10);
    if (*end != '\0' || k == 0 || m == 0 || k > PIECES_MAX || m > PIECES_MAX - k)
        return expected;
    form->k = (uint32_t)k;
    form->m = (uint32_t)m;
    return NULL;
}

#define AT(field) OPTION_AT(struct backup_wish, field)

static const struct option options[] = {
    {"follow", 0, OPTION_ON, NULL, AT(follow), .help = "go on saving once a second, or every 3 s to object storage, until Ctrl-C"},
    {"hold", 0, OPTION_TIME, "TIME", AT(hold_ns), NS_PER_MS, MARKER_HOLD_MS_MAX * NS_PER_MS,
     .help = "how long writes may be delayed to get a restore point across several groups, at most 1s"},
    {"allow-partial", 0, OPTION_ON, NULL, AT(allows_partial),
     .help = "let `save` and `check` succeed although the backup lacks the latest state of shards that are down"},
    {"pieces", 0, OPTION_OWN, "K+M", AT(form), .take = pieces_take,
     .help = "save to K+M files or directories, any K of which restore it"},
    SECRET_OPTIONS(struct backup_wish),
    {"new-file-every", 0, OPTION_OWN, "AGE", AT(new_file_ns), .take = age_take,
     .help = "when saving to a directory, begin a new file when the newest is this old, such as 1d"},
    {"keep", 0, OPTION_OWN, "AGE", AT(keep_ns), .take = age_take,
     .help = "with --new-file-every, delete the files that are not needed to go back this far, such as 30d"},
    REMOTE_OPTIONS(struct backup_wish),
    {"output", 'o', OPTION_WORD, "table|json", AT(json), .help = "the output format of `check`"},
    {0}};

const struct subcommand cli_backup = {
    "backup",
    "save a running cluster, and check what was saved",
    backup,
    .argument = "save|check|repair|key FILE...",
    .options = options,
    .about = "  save     writes all that was acknowledged to FILE, or to standard output for -, while clients go on.\n"
             "           To a FILE that exists it adds what has happened since.\n"
             "  check    executes FILE, or standard input for -, without a cluster, and lists the times that it has\n"
             "  repair   computes the lost and damaged pieces of a backup from the others; it needs no key\n"
             "  key      writes a new key for --key-file to FILE\n"
             "Several FILEs are the pieces of one backup. A directory in place of each holds a series of backups.\n"
             "So does rclone:REMOTE:PATH, which is a place in object storage that the program rclone reaches."};
