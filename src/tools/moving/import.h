/* The steps of `lockstep import`.
 *
 * An import has one or more *shards*: the masters of a Redis Cluster, or the paths on the command line. Each gives a
 * snapshot, or commands, or first the one and then the other. All that is in files is checked before anything is
 * written. From the first write until batch_close, nothing expires in the cluster, and it refuses applications
 * (service/kv/kv_import.h). An import that fails leaves it so. */
#ifndef LOCKSTEP_CLI_MOVING_IMPORT_H
#define LOCKSTEP_CLI_MOVING_IMPORT_H

#include "tools/moving/aof.h"
#include "tools/moving/batch.h"
#include "tools/moving/rdb_file.h"
#include "tools/moving/source.h"

struct import {
    struct batch batch;
    struct unsupported unsupported;
    bool replace;

    int64_t keys[KV_DATABASES], key_count, libraries; /* in the snapshots that have been checked */
    int64_t copied;

    struct requests strings; /* an open MSET */
    int64_t strings_db;
    struct buffer unpacked;
};

struct shard {
    struct import *import;
    struct slots slots; /* of its keys */
    bool alone;         /* there is no other shard, so its slots do not matter */
    unsigned version;   /* of its snapshot; 0: it has none */
    int64_t db;         /* that its next command is for */
    int64_t writes;     /* that have been repeated */
};

/* --- import_snapshot.c --- */

/* Reads a snapshot to its end, counts it, and adds its keys to the shard's slots. It writes nothing. */
void import_check_snapshot(struct shard *shard, struct rdb_file *file);
/* Refuses what is unsupported. From then on the cluster is written to. */
void import_begin_writing(struct import *import);
/* Writes a snapshot that has been checked, and closes it. */
void import_copy_snapshot(struct shard *shard, struct rdb_file *file);
/* Compares the cluster with all snapshots. */
void import_end_snapshots(struct import *import);
/* Fails unless the cluster has so many keys. With `exact` false it may have fewer. */
void import_compare_counts(struct import *import, const int64_t keys[KV_DATABASES], bool exact);

/* --- import_value.c --- */

/* Notes a key or library that is unsupported, and then returns false. Fails if a limit of the cluster hinders it. */
bool import_check_record(struct import *import, const struct rdb_record *record);
/* Writes a key in place of what it held. */
void import_value(struct import *import, const struct rdb_record *record);
/* The same for a short string of a snapshot, which may wait for others until import_write_strings. False: it is none.
 */
bool import_gather_string(struct import *import, const struct rdb_record *record);
void import_write_strings(struct import *import);

/* --- import_command.c --- */

/* False for the commands of a source that change no data, such as PING and SELECT. */
bool import_is_write(const struct request_words *words);
/* Follows SELECT, and ignores other commands. */
void import_note_select(struct shard *shard, const struct request_words *words);
/* Follows SELECT, and adds the keys of a write to the shard's slots. Notes a write that is unsupported, and then
 * returns false. It writes nothing. */
bool import_check_command(struct shard *shard, const struct request_words *words);
/* Checks a command and repeats it in the cluster. */
void import_command(struct shard *shard, struct request_words *words);

/* --- import_files.c --- */

void import_files(struct import *import, char *const *paths, uint32_t count);

/* --- import_follow.c --- */

/* From now on a line of standard input, or SIGUSR1, asks for the switch. */
void import_await_switch(void);
/* After the copy, since an impatient Enter during it means nothing. */
void import_ignore_early_enter(void);
bool import_is_switch_asked(void);
/* Copies a running Redis, or the whole Redis Cluster that it belongs to, and repeats its writes up to the switch. */
void import_follow(struct import *import, const struct source *named);

/* --- import_give_up.c --- */

/* These end an import that has failed: by emptying the cluster, or by serving what it has. */
void import_abandon(struct remote *remote);
void import_accept(struct remote *remote);

#endif
