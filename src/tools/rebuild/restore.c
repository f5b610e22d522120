/* lockstep restore: a new cluster from a backup. */
#include "access/service_group.h"
#include "tools/backup/backup_time.h"
#include "tools/rebuild/cluster/new_cluster.h"
#include "tools/backup/series.h"
#include "tools/rebuild/sources/snapshot_restore.h"
#include "tools/cli.h"
#include "service/names/names.h"

#define LATEST INT64_MAX

struct wish {
    struct new_cluster_wish cluster;
    int64_t at_ns;
    bool allows_partial;
    struct secret secret;
};

struct chosen {
    const struct backup_reader *reader;
    const struct chapter *chapter;
    struct survey survey;
    int64_t before_ns; /* the last time that has a point in the chapters that were executed; 0: none */
};

/* A chapter may begin before the one in front of it ends, so the first that was saved late enough may not be the only.
 */
static bool choose(const struct backup_reader *reader, int64_t at_ns, struct chosen *out)
{
    const struct chapter *last = reader->chapters + reader->chapter_count - 1;
    int64_t wanted_ns = at_ns - at_ns % NS_PER_MS;
    for (out->chapter = at_ns == LATEST ? last : reader->chapters; out->chapter <= last; out->chapter++) {
        if (at_ns != LATEST && out->chapter->saved_ns < wanted_ns)
            continue;
        survey_with_partial(out->chapter, at_ns, &out->survey);
        if (out->survey.period_count == 0)
            break;
        int64_t to_ns = out->survey.periods[out->survey.period_count - 1].to_ns;
        out->before_ns = to_ns > out->before_ns ? to_ns : out->before_ns;
        if (at_ns == LATEST || to_ns >= wanted_ns)
            return true;
        survey_free(&out->survey);
    }
    return false;
}

/* The chapters that end before the wanted time are executed only for a refusal, and only if no other has a point. */
static int64_t time_to_suggest(const struct backup_reader *reader, int64_t at_ns, const struct chosen *chosen)
{
    return chosen->before_ns > 0 ? chosen->before_ns : survey_last_time(reader, at_ns - at_ns % NS_PER_MS);
}

static _Noreturn void refuse_time(const struct backup_reader *reader, int64_t at_ns, int64_t before_ns)
{
    moving_fail("%s has no point for %s%s%s; `lockstep backup check` lists the times that it has", reader->name,
                at_ns == LATEST ? "its last save" : time_text(at_ns).text,
                before_ns > 0 ? ", and the last one before that is " : "",
                before_ns > 0 ? time_text(before_ns).text : "");
}

static bool is_lost_to_damage(const struct backup_reader *reader, int64_t at_ns)
{
    return reader->damaged && at_ns - at_ns % NS_PER_MS > reader->saved.saved_ns;
}

static bool find_in_file(struct backup_reader *reader, int64_t at_ns, struct chosen *out)
{
    if (is_lost_to_damage(reader, at_ns))
        backup_refuse_damage(reader, survey_last_time(reader, LATEST));
    if (!reader->damaged && reader->unfinished > 0)
        moving_say("%s ends in an unfinished save, which is left out", reader->name);
    return choose(reader, at_ns, out);
}

static bool read_in_series(struct backup_reader *reader, const struct backup_paths *paths, const struct wish *wish)
{
    if (backup_try_read(reader, paths, &wish->secret))
        return true;
    if (reader->damaged)
        moving_warn("%s %s, and is left out", reader->name, reader->damage);
    else
        moving_say("%s has no complete save, and is left out", reader->name);
    return false;
}

/* A damaged file may have had later saves, so nobody gets an earlier state without asking for it. */
static _Noreturn void refuse_latest(const struct backup_reader *reader, const struct chosen *chosen)
{
    moving_fail("the latest state cannot be restored; `lockstep restore --at %s` restores the last one of %s",
                time_text(chosen->before_ns).text, reader->name);
}

/* A time is in the last file that was begun before it, unless that one's first save was unfinished or came later; then
 * it is in an earlier one. The next file reaches back to the cluster's checkpoint, so it may have the time, too. */
static void find_in_series(const struct series *series, const struct wish *wish, struct backup_reader *reader,
                           struct chosen *out)
{
    struct backup_paths paths = {0};
    uint32_t next = 0, tried = 0, earlier = UINT32_MAX; /* the last file that has a chapter before that time */
    bool passed_damage = false;
    while (next < series->count && series->times[next] <= wish->at_ns)
        next++;
    for (uint32_t place = next; place-- > 0 && tried < 2; backup_read_end(reader)) {
        series_paths(series, series->times[place], &paths);
        if (!read_in_series(reader, &paths, wish)) {
            passed_damage = passed_damage || reader->damaged;
            continue;
        }
        if (find_in_file(reader, wish->at_ns, out)) {
            if (passed_damage && wish->at_ns == LATEST)
                refuse_latest(reader, out);
            return;
        }
        if (wish->at_ns == LATEST)
            refuse_time(reader, LATEST, 0);
        if (earlier == UINT32_MAX && reader->chapters[0].saved_ns < wish->at_ns)
            earlier = place;
        tried += reader->saved.saved_ns < wish->at_ns ? 2 : 1;
    }
    if (next < series->count) {
        series_paths(series, series->times[next], &paths);
        if (read_in_series(reader, &paths, wish) && find_in_file(reader, wish->at_ns, out))
            return;
        backup_read_end(reader);
    }
    if (out->before_ns == 0 && earlier != UINT32_MAX) {
        series_paths(series, series->times[earlier], &paths);
        if (read_in_series(reader, &paths, wish))
            out->before_ns = time_to_suggest(reader, wish->at_ns, out);
    }
    reader->name = series->directories.list[0];
    refuse_time(reader, wish->at_ns, out->before_ns);
}

/* ---- partial points ---- */

/* A full save has nothing of a shard whose members were all down, but the saves before it have. */
static struct revival *revive_from_earlier_save(const struct chosen *chosen, uint32_t group)
{
    struct revival *revival = NULL;
    for (const struct chapter *chapter = chosen->chapter; revival == NULL && chapter > chosen->reader->chapters;)
        revival = chapter_revive(--chapter, group, chosen->survey.last.time_ns);
    return revival;
}

static void look_into_earlier_saves(const struct chosen *chosen)
{
    const struct point *point = &chosen->survey.last;
    for (struct lacked_shard *lack = point->lacks; lack < point->lacks + point->lack_count; lack++) {
        struct revival *revival = lack->has_state ? NULL : revive_from_earlier_save(chosen, lack->group);
        if (revival == NULL)
            continue;
        lack->has_state = true;
        lack->since_ns = revival_status(revival).time_ns;
        revival_free(revival);
    }
}

static _Noreturn void refuse_partial(const struct chosen *chosen)
{
    const struct survey *survey = &chosen->survey;
    int64_t whole_ns = 0;
    for (uint32_t i = 0; i < survey->period_count; i++)
        whole_ns = survey->periods[i].lack_count == 0 ? survey->periods[i].to_ns : whole_ns;
    if (whole_ns == 0)
        whole_ns = survey_last_time(chosen->reader, chosen->chapter->saved_ns);
    moving_fail("the state of %s lacks %s. Accept that with --allow-partial%s%s", time_text(survey->last.time_ns).text,
                lacks_text(survey->last.lacks, survey->last.lack_count).text,
                whole_ns > 0 ? ", or restore the last whole state with --at " : "",
                whole_ns > 0 ? time_text(whole_ns).text : "");
}

static void accept_partial(struct wish *wish, const struct chosen *chosen)
{
    const struct point *point = &chosen->survey.last;
    look_into_earlier_saves(chosen);
    if (!wish->allows_partial)
        refuse_partial(chosen);
    for (uint32_t i = 0; i < point->lack_count; i++)
        moving_say("warning: the new cluster lacks %s", lacks_text(&point->lacks[i], 1).text);
    wish->cluster.at_one_point = false;
}

/* ---- the command ---- */

static struct revival *revive(void *context, const struct directory_group *group)
{
    struct chosen *chosen = context;
    if (!group_is_in_points(group))
        return NULL;
    for (uint32_t place = 1; place < chosen->survey.last.count; place++) {
        if (chosen->survey.last.groups[place].group != group->number)
            continue;
        struct revival *revival = survey_revive(chosen->chapter, &chosen->survey, place);
        return revival != NULL ? revival : revive_from_earlier_save(chosen, group->number);
    }
    moving_fail("the backup lacks group %s", group->name);
}

/* Looks for the group of etcd's front among those that were created after the chosen point. */
static bool find_later_names(const struct backup_reader *reader, const struct chosen *chosen,
                             const struct directory *directory, struct archive_base *out)
{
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
    struct wish wish = {.cluster.at_one_point = true, .at_ns = LATEST};
    struct backup_reader reader;
    struct chosen chosen = {.reader = &reader};
    int count = subcommand_read(&cli_restore, &wish, argc, argv);
    if (count == 0 || wish.cluster.data == NULL)
        subcommand_refuse(&cli_restore, "name one backup, and a new directory with --data");
    moving_begin_small("restore");
    if (count == 1 && snapshot_restore(argv[1], &wish.cluster, wish.at_ns != LATEST))
        return CLI_OK;
    const struct backup_paths paths = backup_paths_of(argv + 1, count, &wish.secret);
    struct series *series = series_open(&paths, true, 0);
    secret_read(&wish.secret);
    if (series == NULL)
        backup_read(&reader, &paths, &wish.secret);
    new_cluster_begin(&wish.cluster);
    if (series != NULL)
        find_in_series(series, &wish, &reader, &chosen);
    else if (!find_in_file(&reader, wish.at_ns, &chosen))
        refuse_time(&reader, wish.at_ns, time_to_suggest(&reader, wish.at_ns, &chosen));
    if (chosen.survey.last.lack_count > 0)
        accept_partial(&wish, &chosen);
    moving_say("restoring the state of %s", time_text(chosen.survey.last.time_ns).text);
    struct revival *first = survey_revive(chosen.chapter, &chosen.survey, 0);
    struct archive_base names;
    if (wish.at_ns != LATEST && find_later_names(&reader, &chosen, revival_status(first).directory, &names))
        wish.cluster.later_names = &names.origin;
    (void)new_cluster_write(&wish.cluster, first, &(struct group_source){.context = &chosen, .state_of = revive});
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
