/* lockstep backup: its verbs, and `check`. */
#include <stdio.h>

#include "cli/backup/backup_save.h"
#include "cli/backup/backup_time.h"
#include "cli/backup/points.h"
#include "cli/cli.h"

static void print_period(const struct period *period, bool first, bool json)
{
    if (first)
        fputs(json ? "{\"periods\": [" : "FROM                      TO\n", stdout);
    printf(json ? "%s{\"from\": \"%s\", \"to\": \"%s\"}" : "%s%s  %s\n", json && !first ? ", " : "",
           time_text(period->from_ns).text, time_text(period->to_ns).text);
}

static void check(const char *path, bool json)
{
    struct backup_reader reader;
    struct survey survey = {0};
    uint32_t printed = 0;
    backup_read(&reader, path);
    backup_refuse_damage(&reader);
    for (uint32_t i = 0; i < reader.chapter_count; i++) {
        survey_chapter(&reader.chapters[i], INT64_MAX, &survey);
        revival_free(survey.first);
        for (uint32_t j = 0; j < survey.period_count; j++)
            print_period(&survey.periods[j], printed++ == 0, json);
    }
    if (survey.last.count == 0)
        moving_fail("the last save of %s has no point over all groups; save again", reader.name);
    uint64_t unfinished = reader.bytes.size - reader.saved.size;
    if (json) {
        printf("], \"latest\": \"%s\", \"groups\": %" PRIu32 ", \"unfinished_bytes\": %" PRIu64 "}\n",
               time_text(survey.last.time_ns).text, survey.last.count, unfinished);
        return;
    }
    printf("%s can be restored to these times\n", reader.name);
    if (unfinished > 0)
        printf("its last %" PRIu64 " bytes do not count: a save is unfinished, or the file was cut\n", unfinished);
}

static int backup(int argc, char **argv)
{
    struct backup_wish wish = {.remote = REMOTE_USUAL, .hold_ns = MARKER_HOLD_MS * NS_PER_MS};
    if (argc > 1 && strcmp(argv[1], "restore") == 0)
        return cli_restore.run(argc - 1, argv + 1);
    int count = subcommand_read(&cli_backup, &wish, argc, argv);
    bool saves = count == 2 && strcmp(argv[1], "save") == 0;
    if (!saves && (count != 2 || strcmp(argv[1], "check") != 0))
        subcommand_refuse(&cli_backup, "it takes `save FILE`, `check FILE` or `restore FILE`");
    moving_begin_small("backup");
    if (saves)
        backup_save(&wish, argv[2]);
    else
        check(argv[2], wish.json != 0);
    return CLI_OK;
}

static const struct option options[] = {
    {"follow", 0, OPTION_ON, NULL, OPTION_AT(struct backup_wish, follow),
     .help = "go on saving once a second, until Ctrl-C"},
    {"hold", 0, OPTION_TIME, "TIME", OPTION_AT(struct backup_wish, hold_ns), NS_PER_MS, MARKER_HOLD_MS_MAX * NS_PER_MS,
     .help = "that writes may wait for a point over several groups"},
    REMOTE_OPTIONS(struct backup_wish),
    {"output", 'o', OPTION_WORD, "table|json", OPTION_AT(struct backup_wish, json), .help = "of check"},
    {0}};

const struct subcommand cli_backup = {
    "backup",
    "save a running cluster, and check what was saved",
    backup,
    .argument = "save|check|restore FILE",
    .options = options,
    .about = "  save     writes all that was acknowledged to FILE, or to standard output for -, while clients go on.\n"
             "           To a FILE that exists it adds what has happened since.\n"
             "  check    executes FILE, or standard input for -, without a cluster, and lists the times that it has\n"
             "  restore  is `lockstep restore`"};
