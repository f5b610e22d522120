/* Repeats in the cluster one command that a source has propagated, to a replica or to its append-only file (import.h).
 */
#include <time.h>

#include "base/number.h"
#include "tools/moving/import.h"
#include "tools/moving/rewrite.h"
#include "service/commands.h"

enum { DELETE_COUNT = 2000 };

static bool is_one_of(const struct request_words *words, const char *const *names)
{
    while (*names != NULL && !request_says(words, 0, *names))
        names++;
    return *names != NULL;
}

#define IS_ONE_OF(words, ...) is_one_of(words, (const char *const[]){__VA_ARGS__, NULL})

bool import_is_write(const struct request_words *words)
{
    return !IS_ONE_OF(words, "PING", "REPLCONF", "SELECT", "MULTI", "EXEC", "PUBLISH", "SPUBLISH") &&
           !(request_says(words, 0, "CLUSTER") && request_says(words, 1, "SYNCSLOTS"));
}

/* -1 unless there is a number at that place. */
static int64_t number_at(const struct request_words *words, size_t place)
{
    int64_t number;
    return place < words->count && number_parse_i64(words->at[place], &number) ? number : -1;
}

static bool is_restore(const struct request_words *words)
{
    return IS_ONE_OF(words, "RESTORE", "RESTORE-ASKING") && words->count >= 4;
}

static bool deletes_slots(const struct request_words *words)
{
    return request_says(words, 0, "TRIMSLOTS") ||
           (request_says(words, 0, "CLUSTER") && request_says(words, 1, "FLUSHSLOT"));
}

static bool concerns_no_database(const struct request_words *words)
{
    return IS_ONE_OF(words, "FLUSHALL", "FUNCTION", "SCRIPT", "SWAPDB") || deletes_slots(words);
}

/* Where COPY or MOVE puts its key. False for other commands. */
static bool destination_of(const struct shard *shard, const struct request_words *words, int64_t *db, struct span *key)
{
    bool moves = request_says(words, 0, "MOVE");
    if (words->count < 3 || (!moves && !request_says(words, 0, "COPY")))
        return false;
    *key = words->at[moves ? 1 : 2];
    *db = moves ? number_at(words, 2) : shard->db;
    for (size_t at = 3; at + 1 < words->count; at++)
        *db = request_says(words, at, "DB") ? number_at(words, at + 1) : *db;
    return true;
}

/* The record of a RESTORE, whose payload may be large, or have deadlines inside. */
static struct rdb_record record_of(const struct shard *shard, const struct request_words *words)
{
    struct rdb_record record = {.name = words->at[1], .db = shard->db, .idle_s = -1, .frequency = -1};
    int64_t ms = number_at(words, 2), from_ms = 1000 * (int64_t)time(NULL);
    if (ms < 0 || !rdb_record_of_payload(words->at[3], &record))
        moving_fail("the source has restored %s from a payload that is damaged or too new", moving_quoted(record.name));
    for (size_t i = 4; i < words->count; i++)
        from_ms = request_says(words, i, "ABSTTL") ? 0 : from_ms;
    record.deadline_ms = ms == 0 || ms > KV_NEVER - from_ms ? KV_NEVER : from_ms + ms;
    return record;
}

/* --- checking --- */

static void note_slots(struct shard *shard, const struct command_spec *spec, const struct request_words *words)
{
    const struct command_spec *inner = words->count > 1 && command_is_container(spec)
                                           ? command_find_sub(spec, words->at[1])
                                           : NULL;
    struct command_keys keys = command_keys_begin(inner != NULL ? inner : spec, (uint32_t)words->count - 1);
    for (size_t i = 1; i < words->count; i++)
        if (command_keys_take(&keys, words->at[i]))
            slots_add(&shard->slots, slot_of_key(words->at[i]), slot_of_key(words->at[i]));
}

/* Commands of arrays and of nearly all modules have their key first. */
static void note_unknown(struct shard *shard, const struct request_words *words)
{
    char why[512];
    snprintf(why, sizeof why, "is written by the command %s, which lockstep does not have",
             moving_quoted(words->at[0]));
    const char *known = IS_ONE_OF(words, "VADD", "VREM", "VSETATTR") ? UNSUPPORTED_VECTOR_SET
                        : IS_ONE_OF(words, "ARSET", "ARMSET", "ARINSERT", "ARRING", "ARSEEK", "ARDEL", "ARDELRANGE")
                            ? UNSUPPORTED_ARRAY
                            : why;
    unsupported_key(&shard->import->unsupported, shard->db, words->count > 1 ? words->at[1] : span_string(""), known);
}

static bool check_databases(struct shard *shard, const struct command_spec *spec, const struct request_words *words)
{
    struct unsupported *unsupported = &shard->import->unsupported;
    struct span key;
    int64_t db;
    if (request_says(words, 0, "SWAPDB") &&
        (number_at(words, 1) >= KV_DATABASES || number_at(words, 2) >= KV_DATABASES))
        moving_fail("the source has swapped a database that " UNSUPPORTED_DATABASE "; import a new dump of it");
    if (destination_of(shard, words, &db, &key) && (db >= KV_DATABASES) != (shard->db >= KV_DATABASES)) {
        unsupported_key(unsupported, db, key,
                        db >= KV_DATABASES ? UNSUPPORTED_DATABASE : "comes from a database beyond those of lockstep");
        return false;
    }
    if (shard->db < KV_DATABASES || concerns_no_database(words))
        return true;
    if (spec->first_key > 0 && (size_t)spec->first_key < words->count)
        unsupported_key(unsupported, shard->db, words->at[spec->first_key], UNSUPPORTED_DATABASE);
    return false;
}

static bool check_library(struct shard *shard, const struct request_words *words)
{
    struct span line;
    if (!request_says(words, 0, "FUNCTION") || !request_says(words, 1, "LOAD") ||
        !unsupported_engine(words->at[words->count - 1], &line))
        return true;
    unsupported_library(&shard->import->unsupported, line, UNSUPPORTED_ENGINE);
    return false;
}

void import_note_select(struct shard *shard, const struct request_words *words)
{
    if (request_says(words, 0, "SELECT") && (shard->db = number_at(words, 1)) < 0)
        moving_fail("the source has a SELECT without a database; its data is damaged");
}

bool import_check_command(struct shard *shard, const struct request_words *words)
{
    import_note_select(shard, words);
    if (!import_is_write(words) || deletes_slots(words))
        return true;
    const struct command_spec *spec = command_find(is_restore(words) ? span_string("RESTORE") : words->at[0]);
    if (spec == NULL) {
        note_unknown(shard, words);
        return false;
    }
    if (!check_databases(shard, spec, words) || !check_library(shard, words))
        return false;
    if (!shard->alone)
        note_slots(shard, spec, words);
    if (!is_restore(words)) {
        batch_refuse_oversized(&shard->import->batch, words);
        return true;
    }
    struct rdb_record record = record_of(shard, words);
    return import_check_record(shard->import, &record);
}

/* --- deleting a shard's keys --- */

static void delete_slots(struct batch *batch, int64_t db, const struct slots *slots)
{
    struct remote_scan scan = {.db = db, .count = DELETE_COUNT};
    batch_commit(batch);
    for (const struct resp_value *keys; (keys = remote_scan(batch->remote, &scan)) != NULL; batch_commit(batch)) {
        batch_select(batch, db);
        for (size_t i = 0; i < keys->count; i++)
            if (slots_have(slots, slot_of_key(answer_text(&keys->items[i]))))
                requests_add(&batch->writes, "UNLINK %b", answer_text(&keys->items[i]));
    }
}

/* TRIMSLOTS RANGES count first last..., or CLUSTER FLUSHSLOT slot. */
static struct slots named_slots(const struct shard *shard, const struct request_words *words)
{
    struct slots slots = {0};
    if (request_says(words, 0, "CLUSTER"))
        slots_add(&slots, number_at(words, 2), number_at(words, 2));
    for (size_t at = 3; request_says(words, 0, "TRIMSLOTS") && at + 1 < words->count; at += 2)
        slots_add(&slots, number_at(words, at), number_at(words, at + 1));
    if (!shard->alone)
        (void)slots_intersect(&slots, &shard->slots);
    return slots;
}

/* False if the command is none that deletes some slots. A flush of one shard must leave the keys of the others. */
static bool repeat_deletion(struct shard *shard, const struct request_words *words)
{
    if (!deletes_slots(words) && (shard->alone || !IS_ONE_OF(words, "FLUSHALL", "FLUSHDB")))
        return false;
    struct slots slots = deletes_slots(words) ? named_slots(shard, words) : shard->slots;
    for (int64_t db = 0; db < KV_DATABASES; db++)
        if (db == shard->db || !request_says(words, 0, "FLUSHDB"))
            delete_slots(&shard->import->batch, db, &slots);
    return true;
}

/* --- repeating --- */

/* XREADGROUP comes as an XCLAIM that moves the group on. Redis 7.0 leaves out the count of entries read, so the group's
 * lag would stay too high for good. An unknown count is found again at the stream's end; later sources send it next. */
static void forget_entries_read(struct shard *shard, const struct request_words *words)
{
    enum { ID = 5, DELIVERIES = 9, LAST_ID = 13 };
    if (shard->version < RDB_VERSION_FIELDS && request_says(words, 0, "XCLAIM") && words->count == LAST_ID + 1 &&
        request_says(words, DELIVERIES, "1") && span_equal(words->at[ID], words->at[LAST_ID]))
        requests_add(&shard->import->batch.writes, "XGROUP SETID %b %b %b", words->at[1], words->at[2], words->at[ID]);
}

/* A command succeeded in the source, so it replaced its destination, even if the key that it copies was left out. */
static void clear_destination(struct shard *shard, const struct request_words *words)
{
    struct batch *batch = &shard->import->batch;
    struct span key = words->at[words->count - 1];
    int64_t db = shard->db;
    bool renames = IS_ONE_OF(words, "RENAME", "RENAMENX") && words->count == 3 && !span_equal(words->at[1], key);
    if (!renames && !destination_of(shard, words, &db, &key))
        return;
    batch_select(batch, db);
    requests_add(&batch->writes, "DEL %b", key);
}

/* What remains to be done for a command that is left out: the key that it replaces or takes away must not stay. */
static void repeat_unsupported(struct shard *shard, const struct request_words *words)
{
    struct batch *batch = &shard->import->batch;
    struct span key;
    int64_t db;
    unsupported_refuse(&shard->import->unsupported);
    if (destination_of(shard, words, &db, &key) && db < KV_DATABASES)
        clear_destination(shard, words);
    if (shard->db < KV_DATABASES && words->count > 1 && (is_restore(words) || request_says(words, 0, "MOVE"))) {
        batch_select(batch, shard->db);
        requests_add(&batch->writes, "DEL %b", words->at[1]);
    }
}

/* Each shard of a Redis Cluster has its own copy of the libraries, so the same change comes once from each. */
static bool repeat_library(struct requests *writes, const struct request_words *words)
{
    if (!request_says(words, 0, "FUNCTION") || words->count < 3)
        return false;
    if (request_says(words, 1, "LOAD"))
        requests_add(writes, "FUNCTION LOAD REPLACE %b", words->at[words->count - 1]);
    else if (request_says(words, 1, "RESTORE") && !request_says(words, 3, "FLUSH"))
        requests_add(writes, "FUNCTION RESTORE %b REPLACE", words->at[2]);
    else
        return false;
    return true;
}

/* True for a command that may not find here what it found in the source: a key or library that was left out, a library
 * that another shard has deleted, or an entry that was trimmed as it was added. */
static bool may_fail(const struct shard *shard, const struct request_words *words)
{
    bool skipped = shard->import->unsupported.count > 0;
    if (request_says(words, 0, "FUNCTION"))
        return request_says(words, 1, "DELETE") && (skipped || !shard->alone);
    return request_says(words, 0, "XIDMPRECORD") || (skipped && IS_ONE_OF(words, "RENAME", "RENAMENX"));
}

static void repeat_write(struct shard *shard, struct request_words *words)
{
    struct import *import = shard->import;
    struct batch *batch = &import->batch;
    bool changes = rewrite_command(words);
    if (import->unsupported.count > 0)
        clear_destination(shard, words);
    batch_select(batch, concerns_no_database(words) ? 0 : shard->db);
    if (!changes || (!shard->alone && repeat_library(&batch->writes, words)))
        return;
    if (may_fail(shard, words))
        batch_allow_error(batch);
    requests_repeat(&batch->writes, words);
    forget_entries_read(shard, words);
}

void import_command(struct shard *shard, struct request_words *words)
{
    bool supported = import_check_command(shard, words);
    if (!import_is_write(words))
        return;
    shard->writes++;
    if (!supported) {
        repeat_unsupported(shard, words);
    } else if (is_restore(words)) {
        struct rdb_record record = record_of(shard, words);
        import_value(shard->import, &record);
    } else if (!repeat_deletion(shard, words)) {
        repeat_write(shard, words);
        if (request_says(words, 0, "FUNCTION") && !shard->import->batch.indivisible)
            batch_commit(&shard->import->batch); /* as for a library of a snapshot */
    }
}
