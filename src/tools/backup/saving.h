/* Saves a running cluster to one archive: each group's checkpoint unless the archive has one, then its deliveries up to
 * a point.
 *
 * A pass that fails is begun again, with whichever nodes are there, from where the archive stands.
 *
 * While shards are down, rounds of markers go without them, and a save is *partial*. It still takes whatever a
 * surviving copy has of such a shard. */
#ifndef LOCKSTEP_TOOLS_BACKUP_SAVING_H
#define LOCKSTEP_TOOLS_BACKUP_SAVING_H

#include <signal.h>

#include "tools/backup/backup_save.h"
#include "tools/backup/donors.h"
#include "tools/backup/lacks.h"

enum { PROPOSALS_MAX = 64 }; /* as many rounds as an offer tells of */

/* When a round was first proposed in the first group. */
struct proposal {
    uint64_t round;
    int64_t time_ns;
};

struct saving {
    uint64_t tell_ns;
    const struct backup_wish *wish;
    struct series *series;     /* NULL: files were named */
    struct backup_paths paths; /* of its file in the series, */
    int64_t begun_ns;          /* and that file's time */
    struct saving *former;     /* which this one takes over from, or NULL */
    struct donors *donors;
    struct offers offers;
    const struct offer *copied; /* whose checkpoint is being copied, or NULL */
    struct backup_writer writer;
    uint64_t size_before;
    uint64_t compared;   /* donors.connections, when the archive's end was last compared with the cluster */
    uint64_t kept_ns;    /* when the donors were told what to keep */
    uint64_t round_min;  /* the first that begins after this save and its checkpoints; 0: not known */
    uint64_t version;    /* of the directory then */
    uint64_t followed;   /* the last round that a follower has found whole in all groups */
    uint64_t mark_ns;    /* a later round is asked for no earlier */
    uint64_t failing_ns; /* since when passes fail; 0: the last one did not */
    uint64_t pointless;  /* saves in a row that found neither the last round whole, nor a new one */
    int64_t reached_ns;  /* after an exact save: the time up to which it can be restored */
    uint64_t partial_ns; /* since when this save has waited although there was a partial point; 0: it has not */
    bool takes_partial;  /* it waits no longer */
    bool is_stale;       /* its medium has held this pass up, so the nodes must not take it for a recent backup */
    uint32_t lack_count; /* of the last save */
    struct lacked_shard lacks[DIRECTORY_GROUPS_MAX];
    struct proposal proposals[PROPOSALS_MAX];
};

/* The process has been asked to end, so it does not wait long for a medium. */
extern volatile sig_atomic_t saving_interrupted;

/* All three are borrowed. */
struct saving *saving_begin(const struct backup_wish *wish, struct donors *donors, struct series *series);
/* `exact`: up to a point that is younger than the call; else the nodes' own markers do. */
void saving_save(struct saving *saving, bool exact);
/* The first save to a new file. The former one goes on until this one can be restored. The two then overlap, so no
 * second is missing between them. */
void saving_take_over(struct saving *saving, struct saving *former);
/* After each save of a follower. It goes on saving without points, but that is of no use until there is one. */
void saving_watch_points(struct saving *saving);
/* Is a file of a series that was begun then old enough for a new one? */
bool saving_is_due(const struct saving *saving, int64_t begun_ns);
void saving_end(struct saving *saving);

#endif
