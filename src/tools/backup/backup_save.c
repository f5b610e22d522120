/* lockstep backup save: one save (saving.h) or one after the other, to a file or to the files of a series. */
#include "tools/backup/backup_save.h"

#include <uv.h>

#include "tools/backup/backup_time.h"
#include "tools/backup/saving.h"

enum { PAUSE_MS = 25 };

static void on_signal(int number)
{
    saving_interrupted = 1;
    signal(number, SIG_DFL);
}

static void tell_saved(const struct saving *saving)
{
    uint64_t size = backup_size(&saving->writer);
    moving_say("saved up to %s: %s has %" PRIu64 " bytes, %" PRIu64 " of them new", time_text(saving->reached_ns).text,
               saving->writer.name, size, size - saving->size_before);
}

static void warn_of_lacks(const struct saving *saving)
{
    moving_warn("%s lacks %s", saving->writer.name, lacks_text(saving->lacks, saving->lack_count).text);
}

/* Says when a follower loses shards, and when it has them again. */
static void watch_lacks(const struct saving *saving, uint32_t count_before)
{
    if (saving->lack_count > 0 && saving->lack_count != count_before)
        warn_of_lacks(saving);
    if (saving->lack_count == 0 && count_before > 0)
        moving_note("all shards are saved again");
}

static void judge_lacks(const struct saving *saving)
{
    if (saving->lack_count > 0 && saving->wish->allows_partial) {
        warn_of_lacks(saving);
    } else if (saving->lack_count > 0) {
        tell_saved(saving);
        moving_leaves("all else was saved");
        moving_fail("%s lacks %s. See `lockstep doctor`, or accept that with --allow-partial", saving->writer.name,
                    lacks_text(saving->lacks, saving->lack_count).text);
    }
}

/* ---- files ---- */

static void end_file(struct saving *saving)
{
    tell_saved(saving);
    if (saving->writer.packed != NULL && pieces_lost_count(saving->writer.packed->pieces) > 0)
        moving_warn("%s lacks %" PRIu32 " of its pieces; run `lockstep backup repair` once all its disks are back",
                    saving->writer.name, pieces_lost_count(saving->writer.packed->pieces));
    saving_end(saving);
}

/* Only after the first save to a file, and if that has a point with all shards, so that the only whole backup is never
 * dropped. */
static void drop_old_files(const struct saving *saving)
{
    if (saving->wish->keep_ns > 0 && saving->lack_count == 0)
        saving->paths.medium->drop(saving->series, saving->writer.saved.saved_ns - saving->wish->keep_ns);
}

static struct saving *begin_new_file(struct saving *former)
{
    struct saving *saving = saving_begin(former->wish, former->donors, former->series);
    saving_take_over(saving, former);
    end_file(former);
    moving_say("following in %s", saving->writer.name);
    drop_old_files(saving);
    return saving;
}

static void pause_between_saves(struct saving *saving)
{
    int64_t pause_ns = saving->wish->paths.medium->follow_ns;
    uint64_t until_ns = uv_hrtime() + (uint64_t)pause_ns;
    backup_regain(&saving->writer, pause_ns);
    if (saving->series != NULL && saving->wish->form.disks != NULL)
        series_follow_losses(saving->series, saving->writer.packed->pieces);
    while (uv_hrtime() < until_ns && !saving_interrupted)
        uv_sleep(PAUSE_MS);
}

void backup_save(const struct backup_wish *wish, struct series *series)
{
    static struct donors donors;
    struct saving *saving = saving_begin(wish, &donors, series);
    donors_name(&donors, addresses_of_process());
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN);
    saving_save(saving, true);
    wish->paths.medium->waiting.is_endless = wish->follow;
    drop_old_files(saving);
    if (wish->follow) {
        signal(SIGINT, on_signal);
        signal(SIGTERM, on_signal);
        tell_saved(saving);
        watch_lacks(saving, 0);
        moving_say("following, until Ctrl-C");
    }
    for (bool last = !wish->follow; !last;) {
        uint32_t lack_count = saving->lack_count;
        pause_between_saves(saving);
        last = saving_interrupted;
        saving_save(saving, last || wish->hold_ns > MARKER_HOLD_MS * NS_PER_MS);
        saving_watch_points(saving);
        if (!last && saving->pointless == 0 && saving->lack_count == 0 && saving_is_due(saving, saving->begun_ns))
            saving = begin_new_file(saving);
        watch_lacks(saving, lack_count);
    }
    judge_lacks(saving);
    end_file(saving);
}
