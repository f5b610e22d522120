/* Where backups lie: in files (series.c), or in object storage (store/store.h). The paths of a backup point to their
 * medium, and `save`, `check` and `restore` know no more of it than this. */
#ifndef LOCKSTEP_CLI_BACKUP_MEDIUM_H
#define LOCKSTEP_CLI_BACKUP_MEDIUM_H

#include "tools/backup/backup_file.h"

struct series;

/* How to wait for a medium that is slow, or fails for a while. */
struct medium_waiting {
    int64_t patience_ns; /* a request that has failed for so long ends the process, */
    bool is_endless;     /* unless this is set */
    /* NULL, or called about once a second with the time that the present request has taken. It must not use the medium.
     */
    void (*meanwhile)(void *context, int64_t waited_ns);
    void *context;
};

struct backup_medium {
    int64_t follow_ns; /* the pause between the saves of a follower */
    struct medium_waiting waiting;

    /* ---- a series (series.h) ---- */

    bool (*is_series)(const struct backup_paths *paths);
    /* Finds its files. */
    void (*list)(struct series *series, bool reads);
    /* Makes this process its only writer. Fails as series_require_cluster and series_require_form do. */
    void (*take)(struct series *series, uint64_t cluster, const struct backup_form *form);
    /* Just after this process' first save to the newest file: deletes the files that no restore to that time or a later
     * one needs. The newest stays, and nothing is deleted unless all of it has been read back and found whole. */
    void (*drop)(struct series *series, int64_t needed_ns);
    /* Has that file no complete save? NULL where the next save goes on in such a file, so that none is left behind. */
    bool (*is_unfinished)(const struct backup_paths *paths);

    /* ---- one file ---- */

    void (*read)(struct backup_reader *out, const struct backup_paths *paths, const struct secret *secret);
    /* Fails if that backup has another form or secret. False: it does not tell. */
    bool (*require_form)(const struct backup_paths *paths, const struct backup_form *form);
    /* Goes on behind the last SAVED. What exists must have that form. If it is not whole, that is a failure, or with
     * `may_decline` a warning and false. */
    bool (*append)(struct backup_writer *out, const struct backup_paths *paths, const struct backup_form *form,
                   bool may_decline);
};

#endif
