/* Finding a point, or a group's last state, in a backup (saved.h). */
#include "tools/rebuild/sources/saved.h"

#include "tools/backup/backup_time.h"

void saved_open(struct saved *out, char **arguments, int count, const struct secret *secret)
{
    *out = (struct saved){backup_paths_of(arguments, count, secret), .secret = secret, .point.reader = &out->reader};
    out->series = series_open(&out->paths, true, 0);
}

/* ---- the point for a time ---- */

/* A chapter may begin before the one in front of it ends, so the first that was saved late enough may not be the only.
 */
static bool choose(struct saved *saved, int64_t at_ns)
{
    const struct backup_reader *reader = &saved->reader;
    struct chosen_point *out = &saved->point;
    struct chapter *last = reader->chapters + reader->chapter_count - 1;
    int64_t wanted_ns = at_ns - at_ns % NS_PER_MS;
    for (out->chapter = at_ns == LATEST ? last : reader->chapters; out->chapter <= last; out->chapter++) {
        if (at_ns != LATEST && out->chapter->saved_ns < wanted_ns)
            continue;
        survey_with_partial(out->chapter, at_ns, &out->survey);
        if (out->survey.period_count == 0)
            break;
        int64_t to_ns = out->survey.periods[out->survey.period_count - 1].to_ns;
        saved->before_ns = to_ns > saved->before_ns ? to_ns : saved->before_ns;
        if (at_ns == LATEST || to_ns >= wanted_ns)
            return true;
        survey_free(&out->survey);
    }
    return false;
}

/* The chapters that end before the wanted time are executed only for a refusal, and only if no other has a point. */
static int64_t time_to_suggest(const struct saved *saved, int64_t at_ns)
{
    return saved->before_ns > 0 ? saved->before_ns : survey_last_time(&saved->reader, at_ns - at_ns % NS_PER_MS);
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

static bool find_in_file(struct saved *saved, int64_t at_ns)
{
    const struct backup_reader *reader = &saved->reader;
    if (is_lost_to_damage(reader, at_ns))
        backup_refuse_damage(reader, survey_last_time(reader, LATEST));
    if (!reader->damaged && reader->unfinished > 0)
        moving_say("%s ends in an unfinished save, which is left out", reader->name);
    return choose(saved, at_ns);
}

static bool read_in_series(struct saved *saved, uint32_t place, struct backup_paths *paths)
{
    struct backup_reader *reader = &saved->reader;
    series_paths(saved->series, saved->series->times[place], paths);
    if (backup_try_read(reader, paths, saved->secret))
        return true;
    if (reader->damaged)
        moving_warn("%s %s, and is left out", reader->name, reader->damage);
    else
        moving_say("%s has no complete save, and is left out", reader->name);
    return false;
}

/* A damaged file may have had later saves, so nobody gets an earlier state without asking for it. */
static _Noreturn void refuse_latest(const struct saved *saved)
{
    moving_fail("the latest state cannot be restored; `lockstep restore --at %s` restores the last one of %s",
                time_text(saved->before_ns).text, saved->reader.name);
}

/* A time is in the last file that was begun before it, unless that one's first save was unfinished or came later; then
 * it is in an earlier one. The next file reaches back to the cluster's checkpoint, so it may have the time, too. */
static void find_in_series(struct saved *saved, int64_t at_ns)
{
    const struct series *series = saved->series;
    struct backup_reader *reader = &saved->reader;
    struct backup_paths paths = {0};
    uint32_t next = 0, tried = 0, earlier = UINT32_MAX; /* the last file that has a chapter before that time */
    bool passed_damage = false;
    while (next < series->count && series->times[next] <= at_ns)
        next++;
    for (uint32_t place = next; place-- > 0 && tried < 2; backup_read_end(reader)) {
        if (!read_in_series(saved, place, &paths)) {
            passed_damage = passed_damage || reader->damaged;
            continue;
        }
        if (find_in_file(saved, at_ns)) {
            if (passed_damage && at_ns == LATEST)
                refuse_latest(saved);
            return;
        }
        if (at_ns == LATEST)
            refuse_time(reader, LATEST, 0);
        if (earlier == UINT32_MAX && reader->chapters[0].saved_ns < at_ns)
            earlier = place;
        tried += reader->saved.saved_ns < at_ns ? 2 : 1;
    }
    if (next < series->count) {
        if (read_in_series(saved, next, &paths) && find_in_file(saved, at_ns))
            return;
        backup_read_end(reader);
    }
    if (saved->before_ns == 0 && earlier != UINT32_MAX && read_in_series(saved, earlier, &paths))
        saved->before_ns = time_to_suggest(saved, at_ns);
    reader->name = series->directories.list[0];
    refuse_time(reader, at_ns, saved->before_ns);
}

/* ---- partial points ---- */

static void look_into_earlier_saves(const struct chosen_point *chosen)
{
    const struct point *point = &chosen->survey.last;
    for (struct lacked_shard *lack = point->lacks; lack < point->lacks + point->lack_count; lack++) {
        struct revival *revival = lack->has_state ? NULL : point_earlier_state(chosen, lack->group);
        if (revival == NULL)
            continue;
        lack->has_state = true;
        lack->since_ns = revival_status(revival).time_ns;
        revival_free(revival);
    }
}

static _Noreturn void refuse_partial(const struct chosen_point *chosen)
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

void saved_choose_point(struct saved *saved, int64_t at_ns, bool allows_partial)
{
    if (saved->series != NULL)
        find_in_series(saved, at_ns);
    else if (!find_in_file(saved, at_ns))
        refuse_time(&saved->reader, at_ns, time_to_suggest(saved, at_ns));
    if (saved->point.survey.last.lack_count == 0)
        return;
    look_into_earlier_saves(&saved->point);
    if (!allows_partial)
        refuse_partial(&saved->point);
    point_warn_of_lacks(&saved->point);
}

/* ---- one group ---- */

/* A backup that went on while a shard was down may have its last state in an earlier chapter. */
static struct revival *last_state_in_file(const struct backup_paths *paths, const struct secret *secret,
                                          uint64_t cluster, uint32_t group)
{
    struct backup_reader reader;
    bool has_saves = backup_try_read(&reader, paths, secret);
    if (reader.damaged)
        moving_warn("%s %s; what follows that is left out", reader.name, reader.damage);
    if (has_saves && reader.saved.cluster != cluster)
        moving_fail("%s is the backup of another cluster", reader.name);
    struct revival *revival = chapters_revive(reader.chapters, reader.chapter_count, group, LATEST);
    backup_read_end(&reader);
    return revival;
}

struct revival *saved_last_state(const struct saved *saved, uint64_t cluster, uint32_t group)
{
    if (saved->series == NULL)
        return last_state_in_file(&saved->paths, saved->secret, cluster, group);
    struct revival *revival = NULL;
    struct backup_paths paths = {0};
    for (uint32_t place = saved->series->count; revival == NULL && place > 0; place--) {
        series_paths(saved->series, saved->series->times[place - 1], &paths);
        revival = last_state_in_file(&paths, saved->secret, cluster, group);
    }
    series_paths_free(&paths);
    return revival;
}
