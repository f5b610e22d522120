/* lockstep restore: a new cluster from a backup. */
#include "cli/backup/backup_time.h"
#include "cli/backup/new_cluster.h"
#include "cli/cli.h"

#define LATEST INT64_MAX

struct wish {
    struct new_cluster_wish cluster;
    int64_t at_ns;
};

struct chosen {
    const struct chapter *chapter;
    struct survey survey;
};

/* A chapter may begin before the one in front of it ends, so the first that was saved late enough may not be the only.
 */
static void choose(const struct backup_reader *reader, int64_t at_ns, struct chosen *out)
{
    const struct chapter *last = reader->chapters + reader->chapter_count - 1;
    int64_t wanted_ns = at_ns - at_ns % NS_PER_MS, before_ns = 0;
    if (wanted_ns > last->saved_ns)
        backup_refuse_damage(reader);
    for (out->chapter = at_ns == LATEST ? last : reader->chapters; out->chapter <= last; out->chapter++) {
        if (at_ns != LATEST && out->chapter->saved_ns < wanted_ns) {
            before_ns = out->chapter->saved_ns;
            continue;
        }
        survey_chapter(out->chapter, at_ns, &out->survey);
        if (out->survey.period_count == 0)
            break;
        before_ns = out->survey.periods[out->survey.period_count - 1].to_ns;
        if (at_ns == LATEST || before_ns >= wanted_ns)
            return;
        revival_free(out->survey.first);
    }
    moving_fail("%s has no point for %s%s%s; `lockstep backup check` lists the times that it has", reader->name,
                at_ns == LATEST ? "its last save" : time_text(at_ns).text, before_ns > 0 ? ", but reaches up to " : "",
                before_ns > 0 ? time_text(before_ns).text : "");
}

static struct revival *revive(void *context, const struct directory_group *group)
{
    struct chosen *chosen = context;
    if (!group_is_in_points(group))
        return NULL;
    for (uint32_t place = 1; place < chosen->survey.last.count; place++)
        if (chosen->survey.last.groups[place].group == group->number)
            return survey_revive(chosen->chapter, &chosen->survey, place);
    moving_fail("the backup lacks group %s", group->name);
}

static int restore(int argc, char **argv)
{
    struct wish wish = {.cluster.at_one_point = true, .at_ns = LATEST};
    struct backup_reader reader;
    struct chosen chosen;
    if (subcommand_read(&cli_restore, &wish, argc, argv) != 1 || wish.cluster.data == NULL)
        subcommand_refuse(&cli_restore, "name one backup, and a new directory with --data");
    moving_begin_small("restore");
    backup_read(&reader, argv[1]);
    new_cluster_begin(&wish.cluster);
    if (!reader.damaged && reader.saved.size < reader.bytes.size)
        moving_say("%s ends in an unfinished save, which is left out", reader.name);
    choose(&reader, wish.at_ns, &chosen);
    moving_say("restoring the state of %s", time_text(chosen.survey.last.time_ns).text);
    new_cluster_write(&wish.cluster, survey_revive(chosen.chapter, &chosen.survey, 0), revive, &chosen);
    return CLI_OK;
}

static const struct option options[] = {
    NEW_CLUSTER_OPTIONS(struct wish),
    {"at", 0, OPTION_OWN, "TIME", OPTION_AT(struct wish, at_ns), .take = time_take,
     .help = "leave out what was written later: 2027-01-31T14:05:09Z, or seconds since 1970"},
    {0}};

const struct subcommand cli_restore = {
    "restore",
    "make a new cluster from a backup, as of any second in it",
    restore,
    .argument = "FILE",
    .options = options,
    .about =
        "Writes the data directories of a new cluster; FILE may be - for standard input. Run it once, and\n"
        "move each directory to its machine: two runs make two clusters. No running cluster is needed or changed.\n"
        "Keys keep their deadlines, so those that have passed meanwhile expire at the start."};
