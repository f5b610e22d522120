/* The process that records a tape (tape_internal.h). */
#include <stdlib.h>
#include <uv.h>

#include "base/compare.h"
#include "host/real/clock.h"
#include "tools/backup/saving.h"
#include "tools/copy/tape_internal.h"

enum { PAUSE_MS = 200, NAP_MS = 5, GROWTH_BYTES_MIN = 256 << 20 };

struct recording {
    struct backup_wish wish; /* first, so that it stands for the recording */
    struct tape_news *news;
    uint32_t file;
    struct tape_path path;
    struct saving *saving;
    uint64_t first_size; /* of the archive after its first save */
};

static void publish(const struct saving *saving)
{
    const struct recording *recording = (const struct recording *)saving->wish;
    struct tape_news *news = recording->news;
    news->cluster = saving->writer.saved.cluster;
    news->directory_version = saving->offers.directory.version;
    news->saved_ns = saving->writer.saved.saved_ns;
    news->heard_ns = clock_monotone_ns();
    news->sizes[recording->file % 2] = saving->writer.saved.size;
}

static struct recording *begin(const char *directory, uint32_t file, const struct tape_wish *wish,
                               struct tape_news *news, struct donors *donors)
{
    struct recording *recording = moving_allocate(sizeof *recording);
    *recording = (struct recording){.news = news, .file = file, .path = tape_path_of(directory, file)};
    recording->wish =
        (struct backup_wish){.remote = wish->remote,
                             .hold_ns = wish->hold_ns,
                             .paths = backup_paths_of((char *[]){recording->path.text}, 1, nullptr),
                             .form = {.k = 1, .secret = &recording->wish.secret, .is_scratch = wish->is_short},
                             .on_copied = publish};
    recording->saving = saving_begin(&recording->wish, donors, nullptr);
    return recording;
}

static void end(struct recording *recording)
{
    saving_end(recording->saving);
    heap_free(moving_heap(), recording);
}

static bool is_asked(const struct tape_news *news)
{
    return news->asked != news->answered;
}

/* It waits for shards that are down as long as it may. */
static void answer(struct recording *recording)
{
    struct tape_news *news = recording->news;
    struct saving *saving = recording->saving;
    uint64_t asked = news->asked;
    recording->wish.follow = false;
    saving->lack_count = 0;
    saving_save(saving, true);
    if (saving->lack_count > 0)
        moving_fail("there is no state of all keys, since the cluster lacks %s. See `lockstep doctor`",
                    lacks_text(saving->lacks, saving->lack_count).text);
    news->answer = (struct tape_place){recording->file, saving->writer.saved.size};
    news->answered = asked;
}

static void follow(struct recording *recording)
{
    struct saving *saving = recording->saving;
    bool was_whole = saving->lack_count == 0;
    recording->wish.follow = true;
    saving_save(saving, recording->wish.hold_ns > MARKER_HOLD_MS * NS_PER_MS);
    saving_watch_points(saving);
    if (was_whole && saving->lack_count > 0)
        moving_warn("no changes are passed on while the cluster lacks %s",
                    lacks_text(saving->lacks, saving->lack_count).text);
}

static uint64_t growth_bytes_min(void)
{
#ifdef LOCKSTEP_ADVERSARY
    /* In builds for tests, this lets archives follow each other quickly. */
    const char *planted = getenv("LOCKSTEP_PLANTED_TAPE");
    if (planted != nullptr)
        return strtoull(planted, nullptr, 10);
#endif
    return GROWTH_BYTES_MIN;
}

/* An archive that was begun by an earlier process is measured by its checkpoints. */
static bool is_full(const struct recording *recording)
{
    const struct archive_place *saved = &recording->saving->writer.saved;
    uint64_t states = 0;
    for (uint32_t i = 0; i < saved->group_count; i++)
        states += saved->groups[i].state_size;
    uint64_t first = larger(recording->first_size, states);
    bool has_points = recording->saving->lack_count == 0 && recording->saving->pointless == 0;
    if (!has_points && saved->size > 2 * (first + larger(first, GROWTH_BYTES_MIN)))
        moving_fail("the cluster has had no restore point for so long that %s has grown too large. See `lockstep "
                    "doctor`, and start again when the cluster is whole",
                    recording->path.text);
    return has_points && saved->size > first + larger(first, growth_bytes_min());
}

/* False if it had to wait for the reader, so that the nodes may have dropped their logs. */
static bool await_reader(const struct recording *recording)
{
    bool is_in_time = true;
    while (recording->file > recording->news->reading + 1 && !is_asked(recording->news)) {
        is_in_time = false;
        uv_sleep(PAUSE_MS);
    }
    return is_in_time;
}

void tape_record(const char *directory, const struct tape_wish *wish, struct tape_news *news)
{
    static struct donors donors;
    donors_name(&donors, addresses_of_process());
    struct recording *recording = begin(directory, news->file, wish, news, &donors);
    bool is_new = news->sizes[news->file % 2] == 0;
    while (!is_asked(news))
        uv_sleep(NAP_MS);
    answer(recording);
    recording->first_size = is_new ? recording->saving->writer.saved.size : 0;
    for (;;) {
        for (int waited_ms = 0; waited_ms < PAUSE_MS && !is_asked(news); waited_ms += NAP_MS)
            uv_sleep(NAP_MS);
        if (is_asked(news))
            answer(recording);
        else
            follow(recording);
        if (wish->is_short || !is_full(recording))
            continue;
        bool overlaps = await_reader(recording);
        struct recording *next = begin(directory, recording->file + 1, wish, news, &donors);
        next->wish.follow = true;
        if (overlaps)
            saving_take_over(next->saving, recording->saving);
        else
            saving_save(next->saving, true);
        end(recording);
        recording = next;
        recording->first_size = recording->saving->writer.saved.size;
        news->file = recording->file;
    }
}
