/* Checkpoints of programs (include/lockstep_checkpoint.h): the options, the thread that writes, and Young's rule.
 *
 * The set, with the image, belongs to the writing thread from lockstep_checkpoints_take until it is joined. Meanwhile
 * the program's thread touches only the regions, the figures and its own lane. */
#include "lib/checkpoints/checkpoints.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <math.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/hash.h"
#include "lib/checkpoints/rank_set.h"
#include "host/real/clock.h"
#include "host/real/durable.h"
#include "lib/node/library_options.h"
#include "host/real/thread.h"

enum { LANE_PROGRAM = 0, LANE_WRITER = 1, KEEP = 2 };

#define OPTIONS_SIZE_FIRST (offsetof(struct lockstep_checkpoints_options, log_context) + sizeof(void *))
#define RANK_MTBF_S (5 * 365.25 * 86400)
#define REGION_BYTES_MAX (SIZE_MAX / 2 / LOCKSTEP_CHECKPOINT_REGIONS_MAX) /* so that their sum cannot overflow */

struct lockstep_checkpoints {
    struct rank_set set;
    struct rank_link link; /* the program's lane */
    struct rank_regions regions;
    char name[LOCKSTEP_CHECKPOINT_NAME_BYTES_MAX + 1], path[PATH_MAX];
    int directory;
    double mtbf_s;
    bool restored;

    /* The checkpoint that was taken last. */
    bool pending, threaded; /* it is not in the figures yet; it has a thread that must be joined */
    pthread_t thread;
    atomic_bool written;
    struct rank_trouble trouble;
    int64_t taken_ns, blocked_ns, writing_ns, working_ns;

    struct lockstep_checkpoints_figures figures;
};

static int tell(const struct rank_trouble *trouble, char *why, size_t why_size)
{
    if (trouble->error != 0 && why != NULL && why_size > 0)
        snprintf(why, why_size, "%s", trouble->why);
    return trouble->error;
}

static void log_to_standard_error(void *context, enum lockstep_log_level level, const char *sentence)
{
    (void)context;
    (void)level;
    fprintf(stderr, "lockstep: %s\n", sentence);
}

static uint64_t hash_text(const char *text)
{
    return rank_hash_of(text, strlen(text)).low;
}

/* ---- opening ---- */

static bool check_options(const char *name, const struct lockstep_checkpoints_options *options,
                          struct rank_trouble *trouble)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
    if (name == NULL || name[0] == '\0' || strlen(name) > LOCKSTEP_CHECKPOINT_NAME_BYTES_MAX ||
        name[strspn(name, letters)] != '\0')
        return rank_fail(trouble, LOCKSTEP_ERROR_INVALID,
                         "the name of the checkpoints must have 1 to %d letters, digits, '-' or '_'",
                         LOCKSTEP_CHECKPOINT_NAME_BYTES_MAX);
    if (options->directory == NULL || options->directory[0] == '\0')
        return rank_fail(trouble, LOCKSTEP_ERROR_INVALID, "options.directory must say where the checkpoints are kept");
    if (options->parity > LOCKSTEP_CHECKPOINT_PARITY_MAX)
        return rank_fail(trouble, LOCKSTEP_ERROR_INVALID, "options.parity is %u, and may be at most %d",
                         options->parity, LOCKSTEP_CHECKPOINT_PARITY_MAX);
    if (!(options->mtbf_s >= 0) || isinf(options->mtbf_s))
        return rank_fail(trouble, LOCKSTEP_ERROR_INVALID, "options.mtbf_s must be a number of seconds, or 0");
    return true;
}

static void open_directory(struct lockstep_checkpoints *checkpoints, const char *path, struct rank_trouble *trouble)
{
    if (durable_make_directory(path, 0700) && realpath(path, checkpoints->path) != NULL)
        checkpoints->directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (checkpoints->directory < 0)
        rank_fail(trouble, errno == EACCES || errno == EROFS ? LOCKSTEP_ERROR_PERMISSION : LOCKSTEP_ERROR_IO,
                  "cannot make or open the directory %s: %s", path, strerror(errno));
}

/* All that needs no other rank. */
static void prepare(struct lockstep_checkpoints *checkpoints, const struct checkpoints_disk *disk, const char *name,
                    const struct lockstep_checkpoints_options *options, struct rank_trouble *trouble)
{
    struct rank_set *set = &checkpoints->set;
    const struct lockstep_ranks *ranks = &checkpoints->link.ranks;
    const struct checkpoints_disk real = {&rank_files_real, &checkpoints->directory, LOCKSTEP_CHECKPOINT_BLOCK_BYTES};
    const struct checkpoints_disk *used = disk != NULL ? disk : &real;
    checkpoints->directory = -1;
    checkpoints->mtbf_s = options->mtbf_s > 0 ? options->mtbf_s : RANK_MTBF_S / ranks->count;
    set->link = (struct rank_link){*ranks, .lane = LANE_WRITER};
    set->store = (struct rank_store){used->files, used->directory, checkpoints->path, checkpoints->name,
                                     ranks->rank, ranks->count,    used->block_bytes, .blocks = -1};
    set->keep = options->keep != 0 ? options->keep : KEEP;
    set->log = options->log != NULL ? options->log : log_to_standard_error;
    set->log_context = options->log_context;
    if (!check_options(name, options, trouble))
        return;
    snprintf(checkpoints->name, sizeof checkpoints->name, "%s", name);
    snprintf(checkpoints->path, sizeof checkpoints->path, "%s", options->directory);
    if (getrandom(&set->run, sizeof set->run, 0) != (ssize_t)sizeof set->run)
        rank_fail(trouble, LOCKSTEP_ERROR_IO, "the system gives no random numbers: %s", strerror(errno));
    if (disk == NULL)
        open_directory(checkpoints, options->directory, trouble);
}

static bool join_others(struct lockstep_checkpoints *checkpoints, const struct lockstep_checkpoints_options *options,
                        struct rank_trouble *trouble)
{
    struct rank_set *set = &checkpoints->set;
    char host[256] = "";
    uint64_t common = hash_mix(hash_mix(hash_text(checkpoints->name), options->parity),
                               rank_hash_of(&checkpoints->mtbf_s, sizeof checkpoints->mtbf_s).low);
    if (rank_link_max(&set->link, common) != common)
        rank_fail(trouble, LOCKSTEP_ERROR_INVALID,
                  "the name, options.parity and options.mtbf_s must be the same on all ranks");
    if (!rank_link_agree(&set->link, trouble))
        return false;
    set->run = rank_link_max(&set->link, set->store.rank == 0 ? set->run : 0);
    (void)gethostname(host, sizeof host - 1);
    if (!rank_set_divide(set, options->parity, hash_text(options->machine != NULL ? options->machine : host),
                         hash_text(checkpoints->path), trouble))
        return false;
    rank_store_open(&set->store, trouble);
    return rank_link_agree(&set->link, trouble) && rank_set_find(set, trouble);
}

static void count_base(struct lockstep_checkpoints *checkpoints)
{
    const struct rank_set *set = &checkpoints->set;
    checkpoints->figures.number = set->base->manifest.number;
    checkpoints->figures.bytes = rank_manifest_data_blocks(&set->base->manifest) * set->store.block_bytes;
    checkpoints->figures.written_bytes = set->store.written_bytes;
}

static void release(struct lockstep_checkpoints *checkpoints, const struct lockstep_ranks *ranks)
{
    if (ranks->close != NULL)
        ranks->close(ranks->context);
    if (checkpoints == NULL)
        return;
    rank_store_close(&checkpoints->set.store);
    rank_image_free(&checkpoints->set.image);
    if (checkpoints->directory >= 0)
        close(checkpoints->directory);
    free(checkpoints);
}

int checkpoints_open_on(const struct checkpoints_disk *disk, const char *name,
                        const struct lockstep_checkpoints_options *given, struct lockstep_checkpoints **out, char *why,
                        size_t why_size)
{
    struct lockstep_checkpoints_options options = {0};
    struct rank_trouble trouble = {0};
    *out = NULL;
    if (given == NULL || given->size < OPTIONS_SIZE_FIRST)
        rank_fail(&trouble, LOCKSTEP_ERROR_INVALID,
                  "options.size must be sizeof (struct lockstep_checkpoints_options)");
    else
        trouble.error = library_options_widen(&options, sizeof options, given, OPTIONS_SIZE_FIRST,
                                              "lockstep_checkpoints_options", trouble.why, sizeof trouble.why);
    if (trouble.error != 0)
        return tell(&trouble, why, why_size);
    struct rank_link link = {{.count = 1, .threads = 1}, .lane = LANE_PROGRAM};
    if (options.ranks != NULL)
        link.ranks = *options.ranks;
    if (link.ranks.rank >= link.ranks.count || (link.ranks.count > 1 && link.ranks.exchange == NULL)) {
        rank_fail(&trouble, LOCKSTEP_ERROR_INVALID, "options.ranks needs a rank below its count, and an exchange");
        release(NULL, &link.ranks);
        return tell(&trouble, why, why_size);
    }
    struct lockstep_checkpoints *checkpoints = rank_allocate(&trouble, 1, sizeof *checkpoints);
    if (checkpoints != NULL) {
        checkpoints->link = link;
        prepare(checkpoints, disk, name, &options, &trouble);
    }
    if (!rank_link_agree(&link, &trouble) || checkpoints == NULL || !join_others(checkpoints, &options, &trouble)) {
        release(checkpoints, &link.ranks);
        return tell(&trouble, why, why_size);
    }
    if (checkpoints->set.base != NULL)
        count_base(checkpoints);
    *out = checkpoints;
    return LOCKSTEP_OK;
}

int lockstep_checkpoints_open(const char *name, const struct lockstep_checkpoints_options *options,
                              struct lockstep_checkpoints **checkpoints, char *why, size_t why_size)
{
    return checkpoints_open_on(NULL, name, options, checkpoints, why, why_size);
}

/* ---- regions ---- */

int lockstep_checkpoints_protect(struct lockstep_checkpoints *checkpoints, uint32_t id, void *data, size_t size)
{
    if ((data == NULL && size > 0) || size > REGION_BYTES_MAX)
        return LOCKSTEP_ERROR_INVALID;
    return rank_regions_put(&checkpoints->regions, (struct rank_region){id, data, size});
}

int lockstep_checkpoints_unprotect(struct lockstep_checkpoints *checkpoints, uint32_t id)
{
    return rank_regions_remove(&checkpoints->regions, id);
}

int lockstep_checkpoints_region_size(const struct lockstep_checkpoints *checkpoints, uint32_t id, size_t *size)
{
    if (checkpoints->restored)
        return LOCKSTEP_ERROR_INVALID;
    bool found = checkpoints->set.base != NULL && rank_image_region_size(&checkpoints->set.image, id, size);
    return found ? LOCKSTEP_OK : LOCKSTEP_ERROR_NOT_FOUND;
}

int lockstep_checkpoints_restore(struct lockstep_checkpoints *checkpoints, char *why, size_t why_size)
{
    struct rank_set *set = &checkpoints->set;
    struct rank_trouble trouble = {0};
    if (checkpoints->restored)
        rank_fail(&trouble, LOCKSTEP_ERROR_INVALID, "lockstep_checkpoints_restore was called before");
    else if (set->base != NULL)
        rank_image_matches(&set->image, &checkpoints->regions, &trouble);
    else
        rank_image_fit(&set->image, &checkpoints->regions, set->store.block_bytes, &trouble);
    if (!rank_link_agree(&checkpoints->link, &trouble))
        return tell(&trouble, why, why_size);
    if (set->base != NULL)
        rank_image_copy_out(&set->image, &checkpoints->regions);
    checkpoints->restored = true;
    return set->base != NULL;
}

/* ---- taking ---- */

static void *write_checkpoint(void *context)
{
    struct lockstep_checkpoints *checkpoints = context;
    int64_t began_ns = clock_monotone_ns(), used_ns = clock_processor_ns(CLOCK_THREAD_CPUTIME_ID);
    struct rank_trouble *trouble = &checkpoints->trouble;
    /* The program hears of a failure only at a later call, so the text names the checkpoint. */
    if (!rank_set_write(&checkpoints->set, trouble))
        rank_reword(trouble, "checkpoint %" PRIu64 " has failed: %.800s%s", checkpoints->set.last_number, trouble->why,
                    trouble->error == LOCKSTEP_ERROR_NO_SPACE
                        ? ". Earlier checkpoints are untouched. Make room for options.keep + 1 checkpoints"
                        : "");
    checkpoints->working_ns = clock_processor_ns(CLOCK_THREAD_CPUTIME_ID) - used_ns;
    checkpoints->writing_ns = clock_monotone_ns() - began_ns;
    atomic_store(&checkpoints->written, true);
    return NULL;
}

/* Waits for the writing, and counts it. Its trouble stays until the program has been told. */
static void finish(struct lockstep_checkpoints *checkpoints)
{
    struct lockstep_checkpoints_figures *figures = &checkpoints->figures;
    if (!checkpoints->pending)
        return;
    if (checkpoints->threaded)
        pthread_join(checkpoints->thread, NULL);
    checkpoints->pending = false;
    /* A job usually has all cores busy, so the thread's processor time is lost to it too. */
    int64_t cost_ns = checkpoints->blocked_ns +
                      (checkpoints->threaded ? checkpoints->working_ns : checkpoints->writing_ns);
    double cost_s = (double)cost_ns / NS_PER_S;
    figures->cost_s = figures->cost_s > 0 ? (figures->cost_s + cost_s) / 2 : cost_s;
    if (checkpoints->trouble.error != 0)
        return;
    count_base(checkpoints);
    figures->blocked_s = (double)checkpoints->blocked_ns / NS_PER_S;
    figures->writing_s = (double)checkpoints->writing_ns / NS_PER_S;
}

int lockstep_checkpoints_wait(struct lockstep_checkpoints *checkpoints, char *why, size_t why_size)
{
    finish(checkpoints);
    int error = tell(&checkpoints->trouble, why, why_size);
    checkpoints->trouble.error = 0;
    return error;
}

int lockstep_checkpoints_take(struct lockstep_checkpoints *checkpoints, char *why, size_t why_size)
{
    struct rank_set *set = &checkpoints->set;
    if (!checkpoints->restored)
        rank_fail(&checkpoints->trouble, LOCKSTEP_ERROR_INVALID,
                  "call lockstep_checkpoints_restore before taking a checkpoint, which would replace the stored ones");
    int error = lockstep_checkpoints_wait(checkpoints, why, why_size);
    if (error != 0)
        return error;
    checkpoints->taken_ns = clock_monotone_ns();
    /* A rank without memory for the copy takes part all the same, so that the checkpoint fails on every rank. */
    if (rank_image_fit(&set->image, &checkpoints->regions, set->store.block_bytes, &checkpoints->trouble))
        rank_image_fill(&set->image, &checkpoints->regions);
    atomic_store(&checkpoints->written, false);
    checkpoints->pending = true;
    checkpoints->threaded = checkpoints->link.ranks.threads &&
                            thread_start_deaf(&checkpoints->thread, write_checkpoint, checkpoints);
    checkpoints->blocked_ns = clock_monotone_ns() - checkpoints->taken_ns;
    if (!checkpoints->threaded)
        write_checkpoint(checkpoints);
    return LOCKSTEP_OK;
}

/* The ranks' clocks and costs differ, so all decide from the same maxima. */
int lockstep_checkpoints_due(struct lockstep_checkpoints *checkpoints)
{
    enum { WRITING, COST_NS, ELAPSED_NS, VALUES };
    if (checkpoints->pending && atomic_load(&checkpoints->written))
        finish(checkpoints);
    uint64_t values[VALUES] = {[WRITING] = checkpoints->pending,
                               [COST_NS] = (uint64_t)(checkpoints->figures.cost_s * NS_PER_S),
                               [ELAPSED_NS] = (uint64_t)(clock_monotone_ns() - checkpoints->taken_ns)};
    rank_link_fold(&checkpoints->link, NULL, RANK_MAX, values, VALUES);
    if (checkpoints->link.broken)
        return LOCKSTEP_ERROR_CLOSED;
    checkpoints->figures.interval_s = sqrt(2 * (double)values[COST_NS] / NS_PER_S * checkpoints->mtbf_s);
    if (values[WRITING])
        return 0;
    /* After a failure one is due at once, so that the program hears of it. */
    return checkpoints->trouble.error != 0 || (double)values[ELAPSED_NS] / NS_PER_S >= checkpoints->figures.interval_s;
}

void lockstep_checkpoints_figures(const struct lockstep_checkpoints *checkpoints,
                                  struct lockstep_checkpoints_figures *figures)
{
    struct lockstep_checkpoints_figures all = checkpoints->figures;
    all.size = figures->size;
    memset(figures, 0, all.size);
    memcpy(figures, &all, all.size < sizeof all ? all.size : sizeof all);
}

void lockstep_checkpoints_close(struct lockstep_checkpoints *checkpoints)
{
    if (checkpoints == NULL)
        return;
    finish(checkpoints);
    if (checkpoints->trouble.error != 0)
        checkpoints->set.log(checkpoints->set.log_context, LOCKSTEP_LOG_ERROR, checkpoints->trouble.why);
    release(checkpoints, &checkpoints->link.ranks);
}
