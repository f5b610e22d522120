/* Checks snapshots, copies them, and compares the counts of keys (import.h). */
#include "tools/moving/import.h"

void import_check_snapshot(struct shard *shard, struct rdb_file *file)
{
    struct import *import = shard->import;
    int64_t libraries = 0;
    shard->version = file->reader.version;
    for (struct rdb_record record; rdb_file_next(file, &record);) {
        if (moving_progress_due())
            moving_say("checking %s: %zu %%", file->name, 100 * rdb_file_position(file) / file->bytes.size);
        if (!import_check_record(import, &record))
            continue;
        if (rdb_record_is_library(&record)) {
            libraries++;
            continue;
        }
        import->key_count++;
        import->keys[record.db]++;
        if (!shard->alone)
            slots_add(&shard->slots, slot_of_key(record.name), slot_of_key(record.name));
    }
    import->libraries = libraries > import->libraries ? libraries : import->libraries; /* each shard has them all */
}

void import_begin_writing(struct import *import)
{
    unsupported_refuse(&import->unsupported);
    batch_begin(&import->batch, import->replace);
}

/* Every shard of a Redis Cluster has a copy. */
static void copy_library(struct shard *shard, struct span code)
{
    struct batch *batch = &shard->import->batch;
    batch_select(batch, 0);
    requests_add(&batch->writes, shard->alone ? "FUNCTION LOAD %b" : "FUNCTION LOAD REPLACE %b", code);
    batch_commit(batch); /* each shard compiles it, and many at once would outlast a transaction */
}

void import_copy_snapshot(struct shard *shard, struct rdb_file *file)
{
    struct import *import = shard->import;
    rdb_file_rewind(file);
    for (struct rdb_record record; rdb_file_next(file, &record);) {
        if (record.unsupported[0] != '\0')
            continue;
        if (rdb_record_is_library(&record)) {
            copy_library(shard, record.name);
            continue;
        }
        if (!import_gather_string(import, &record)) {
            import_value(import, &record);
            batch_divide(&import->batch);
        }
        import->copied++;
        if (moving_progress_due())
            moving_say("copying: %" PRId64 " of %" PRId64 " keys", import->copied, import->key_count);
    }
    import_write_strings(import);
    batch_commit(&import->batch);
    rdb_file_close(file);
}

void import_compare_counts(struct import *import, const int64_t keys[KV_DATABASES], bool exact)
{
    int64_t counts[KV_DATABASES];
    batch_commit(&import->batch);
    remote_count_each(import->batch.remote, counts);
    for (int64_t db = 0; db < KV_DATABASES; db++) {
        int64_t count = counts[db] - (db == 0); /* the mark */
        if (count > keys[db] || (exact && count < keys[db]))
            moving_fail("database %" PRId64 " has %" PRId64 " keys in the cluster and %" PRId64
                        " in the source; does the cluster evict, does another client write to it, or is a key in "
                        "two of the source's shards?",
                        db, count, keys[db]);
        if (count < keys[db])
            moving_say("database %" PRId64 " has %" PRId64 " keys in the cluster, and %" PRId64
                       " in the source with those that are left out",
                       db, count, keys[db]);
    }
}

void import_end_snapshots(struct import *import)
{
    import_compare_counts(import, import->keys, true);
    moving_say("copied: keys %" PRId64 ", function libraries %" PRId64 "; the counts agree", import->copied,
               import->libraries);
}
