/* lockstep: checkpoints of a program's memory, for one process or for the ranks of a parallel job.
 *
 *     struct lockstep_checkpoints_options options = {sizeof options, .directory = "/var/tmp/flow"};
 *     if (lockstep_checkpoints_open("flow", &options, &checkpoints, why, sizeof why) < 0)
 *         errx(1, "%s", why);
 *     lockstep_checkpoints_protect(checkpoints, 0, &step, sizeof step);
 *     lockstep_checkpoints_protect(checkpoints, 1, cells, cells_size);
 *     if (lockstep_checkpoints_restore(checkpoints, why, sizeof why) < 0)
 *         errx(1, "%s", why);
 *     for (; step < steps; step++) {
 *         if (lockstep_checkpoints_due(checkpoints) > 0 && lockstep_checkpoints_take(checkpoints, why, sizeof why) < 0)
 *             warnx("%s", why);
 *         advance(cells);
 *     }
 *     lockstep_checkpoints_close(checkpoints);
 *
 * Taking a checkpoint copies the protected regions, and a thread writes the blocks that have changed. The program
 * therefore needs as much memory again as it protects. A checkpoint is *whole* when every rank's part and its parity
 * are on disk. Older ones are dropped only then.
 *
 * In a job, all ranks call the functions that are marked *collective* in the same order, and all get the same result.
 * Messages are not saved: take a checkpoint where each rank has received everything that the others sent to it before
 * their call, and nothing that they send after it. lockstep_checkpoint_mpi.h connects the ranks of an MPI job.
 *
 * One thread at a time may use a handle. A function with `why` (which may be NULL) explains an error there.
 * Link with `pkg-config --libs lockstep`. */
#ifndef LOCKSTEP_CHECKPOINT_H
#define LOCKSTEP_CHECKPOINT_H

#include "lockstep.h"

#ifdef __cplusplus
extern "C" {
#endif

#define LOCKSTEP_CHECKPOINT_NAME_BYTES_MAX 64 /* letters, digits, '-' and '_' */
#define LOCKSTEP_CHECKPOINT_REGIONS_MAX 1024  /* of one rank */
#define LOCKSTEP_CHECKPOINT_PARITY_MAX 8
#define LOCKSTEP_CHECKPOINT_BLOCK_BYTES 65536 /* the unit in which changes are found and written */

/* How the ranks of a job reach each other. */
struct lockstep_ranks {
    uint32_t rank, count; /* 0 to count-1 */
    /* Not 0: the library's thread may call `exchange` while the program runs. 0: checkpoints are written within
     * lockstep_checkpoints_take. */
    int threads;
    void *context;
    /* Sends `out` to the rank `to` and receives `in` from the rank `from`, both at once, and returns when both are
     * done. A size of 0 leaves that half out, and no size exceeds a block. Messages between two ranks keep their order
     * within a lane (0 or 1); two threads may use different lanes at once. Returns 0, or else the ranks are out of
     * touch for good. */
    int (*exchange)(void *context, int lane, uint32_t to, const void *out, size_t out_size, uint32_t from, void *in,
                    size_t in_size);
    void (*close)(void *context); /* may be NULL; called when the checkpoints are closed, or fail to open */
};

/* Zero is the default of every field but `size` and `directory`. */
struct lockstep_checkpoints_options {
    size_t size;           /* sizeof (struct lockstep_checkpoints_options) */
    const char *directory; /* of this rank; it is made if it is not there. Ranks and names may share one. */
    const struct lockstep_ranks *ranks; /* is copied; NULL: the process is alone */
    /* So many machines may be lost with their directories; or so many directories, if all ranks are on one machine.
     * The same on all ranks. */
    uint32_t parity;
    uint32_t keep; /* whole checkpoints (2) */
    /* The mean time between failures of the whole job, in seconds; the same on all ranks (five years divided by the
     * number of ranks). */
    double mtbf_s;
    const char *machine; /* the same for ranks that fail together, such as the name of a rack (the host's name) */
    /* Is told of checkpoints that were repaired or passed over; NULL: standard error. */
    void (*log)(void *context, enum lockstep_log_level level, const char *sentence);
    void *log_context;
};

struct lockstep_checkpoints;

/* Collective. Reads the newest whole checkpoint of that name, if there is one, and rewrites from parity what is damaged
 * or missing. If parity does not suffice, it takes an older one. Errors:
 *   LOCKSTEP_ERROR_CORRUPT        there were whole checkpoints, and none can be restored, or only blocks are left
 *   LOCKSTEP_ERROR_WRONG_CLUSTER  the files are those of another job, or of another number or placement of ranks
 *   LOCKSTEP_ERROR_VERSION        they are of a later format
 *   LOCKSTEP_ERROR_BUSY           another process has them open
 *   LOCKSTEP_ERROR_INVALID        an option is wrong, or there are too few machines for the parity
 * and those of memory and disk. */
int lockstep_checkpoints_open(const char *name, const struct lockstep_checkpoints_options *options,
                              struct lockstep_checkpoints **checkpoints, char *why, size_t why_size);

/* Makes `size` bytes at `data` the region `id`, in place of an earlier one with that id. A region that changes its size
 * causes those with higher ids to be written again. LOCKSTEP_ERROR_TOO_LARGE: there are too many regions. */
int lockstep_checkpoints_protect(struct lockstep_checkpoints *checkpoints, uint32_t id, void *data, size_t size);

/* Leaves the region out of later checkpoints. LOCKSTEP_ERROR_NOT_FOUND: it is not protected. */
int lockstep_checkpoints_unprotect(struct lockstep_checkpoints *checkpoints, uint32_t id);

/* Before lockstep_checkpoints_restore: the size of a region in the checkpoint that was found, so that the program can
 * allocate it. LOCKSTEP_ERROR_NOT_FOUND: there is no checkpoint, or it lacks that region. */
int lockstep_checkpoints_region_size(const struct lockstep_checkpoints *checkpoints, uint32_t id, size_t *size);

/* Collective; call it once, before the first checkpoint is taken. Returns 1 if it has filled the protected regions from
 * a checkpoint, and 0 if there is none. LOCKSTEP_ERROR_INVALID: on some rank the ids or sizes of the regions differ
 * from the checkpoint's. After an error no region has changed, and it may be called again. */
int lockstep_checkpoints_restore(struct lockstep_checkpoints *checkpoints, char *why, size_t why_size);

/* Collective. Returns 1 if a checkpoint is due by Young's rule: sqrt(2 * cost * mtbf_s) has passed since the last one
 * was taken. The first is due at once, which measures the cost. Returns 0 if none is due, or one is being written. */
int lockstep_checkpoints_due(struct lockstep_checkpoints *checkpoints);

/* Collective. Copies the regions and returns, while the copy is written. It first waits for the previous checkpoint. If
 * that has failed, it returns its error and takes none; the next call tries again. */
int lockstep_checkpoints_take(struct lockstep_checkpoints *checkpoints, char *why, size_t why_size);

/* Collective. Waits until the last checkpoint is whole, or returns the error with which it failed. A failure leaves the
 * earlier checkpoints as they are. LOCKSTEP_ERROR_CLOSED: the ranks are out of touch. */
int lockstep_checkpoints_wait(struct lockstep_checkpoints *checkpoints, char *why, size_t why_size);

/* Of this rank. A checkpoint counts once lockstep_checkpoints_due, _take or _wait has found it complete. */
struct lockstep_checkpoints_figures {
    size_t size;            /* set it to sizeof (struct lockstep_checkpoints_figures) */
    uint64_t number;        /* of the newest whole checkpoint; they count from 1, across restarts */
    uint64_t bytes;         /* of its regions, in whole blocks */
    uint64_t written_bytes; /* of blocks that were written for it, parity included; after opening, that were repaired */
    double blocked_s;       /* for which its copying held up the program */
    double writing_s;       /* from then until it was whole */
    double cost_s;          /* a moving average of the time blocked plus the processor time of writing */
    double interval_s;      /* by Young's rule, from the highest cost of any rank; set by lockstep_checkpoints_due */
};

void lockstep_checkpoints_figures(const struct lockstep_checkpoints *checkpoints,
                                  struct lockstep_checkpoints_figures *figures);

/* Collective. Waits for the last checkpoint, logs its failure if it fails, and frees the handle, which may be NULL. The
 * files stay. */
void lockstep_checkpoints_close(struct lockstep_checkpoints *checkpoints);

#ifdef __cplusplus
}
#endif

#endif
