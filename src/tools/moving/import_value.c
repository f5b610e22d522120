/* A key of an RDB file as commands: one RESTORE, or for a large value pieces, which no limit of a command hinders and
 * which keep no node busy for long. Short strings go by SET, or share an MSET, which costs a node far less. */
#include "tools/moving/import.h"
#include "base/number.h"
#include "contract/command.h"
#include "service/kv/dump/rdb_stream.h"

enum { GATHERED_SHARE = 8 }; /* of a piece, at which an MSET ends; no string in it is larger */

struct pieces {
    struct import *import;
    const struct rdb_record *record;
};

/* With `only_groups`, that of a stream without its entries. */
static void write_payload(struct rdb_writer *writer, const struct rdb_record *record, bool only_groups)
{
    rdb_write_unsigned(writer, record->tag, 1);
    if (only_groups)
        rdb_write_stream_unused(writer, record->tag);
    rdb_write_bytes(writer, only_groups ? record->groups : record->value);
    /* Of the newer types, only streams come here. */
    rdb_write_trailer(writer, 0, record->tag < RDB_HASH_TIMED ? RDB_VERSION_WRITTEN : RDB_VERSION_ARRAYS);
}

static void add_restore(struct batch *batch, const struct rdb_record *record, int64_t deadline_ms, bool only_groups)
{
    struct buffer payload = {.heap = moving_heap()};
    struct rdb_writer writer = {.out = &payload};
    write_payload(&writer, record, only_groups);
    moving_require_memory(!writer.failed);
    requests_put(&batch->writes, "RESTORE %b %d %b REPLACE ABSTTL", record->name, deadline_ms, buffer_span(&payload));
    if (record->idle_s >= 0)
        requests_put(&batch->writes, "IDLETIME %d", record->idle_s);
    else if (record->frequency >= 0)
        requests_put(&batch->writes, "FREQ %d", record->frequency);
    requests_end(&batch->writes);
    buffer_free(&payload);
}

static void add_string(struct batch *batch, struct span key, struct span string)
{
    for (size_t at = 0; at < string.size; at += batch->piece_size) {
        size_t size = string.size - at < batch->piece_size ? string.size - at : batch->piece_size;
        requests_add(&batch->writes, "APPEND %b %b", key, span_of(string.data + at, size));
        batch_divide(batch);
    }
}

static void put_scored(struct requests *writes, const struct rdb_part *part)
{
    char score[NUMBER_DOUBLE_SIZE_MAX];
    requests_put(writes, "%b %b", span_of(score, number_print_score(score, part->score)), part->name);
}

/* During an import the cluster keeps every deadline after the epoch, however long ago it was. */
static int64_t kept_ms(int64_t deadline_ms)
{
    return deadline_ms > 0 ? deadline_ms : 1;
}

static void put_field(struct requests *writes, struct span key, const struct rdb_part *part)
{
    requests_put(writes, "%b %b", part->name, part->value);
    if (part->deadline_ms == KV_NEVER)
        return;
    requests_end(writes);
    requests_add(writes, "HPEXPIREAT %b %d FIELDS 1 %b", key, kept_ms(part->deadline_ms), part->name);
}

static void add_entry(struct requests *writes, struct span key, const struct rdb_part *part)
{
    requests_put(writes, "XADD %b %i", key, part->id);
    for (struct span rest = part->value, word; argument_next(&rest, &word);)
        requests_put(writes, "%b", word);
    requests_end(writes);
}

static bool put_part(void *context, const struct rdb_part *part)
{
    static const char *const gathering[PART_IID + 1] = {
        [PART_ELEMENT] = "RPUSH %b", [PART_MEMBER] = "SADD %b", [PART_SCORED] = "ZADD %b", [PART_FIELD] = "HSET %b"};
    struct pieces *pieces = context;
    struct batch *batch = &pieces->import->batch;
    struct requests *writes = &batch->writes;
    struct span key = pieces->record->name;
    if (writes->open_count == 0 && gathering[part->kind] != NULL)
        requests_put(writes, gathering[part->kind], key);
    switch (part->kind) {
    case PART_STRING:
        add_string(batch, key, part->name);
        break;
    case PART_ELEMENT:
    case PART_MEMBER:
        requests_put(writes, "%b", part->name);
        break;
    case PART_SCORED:
        put_scored(writes, part);
        break;
    case PART_FIELD:
        put_field(writes, key, part);
        break;
    case PART_ENTRY:
        add_entry(writes, key, part);
        break;
    case PART_HEAD:
        requests_add(writes, "XSETID %b %i ENTRIESADDED %d MAXDELETEDID %i", key, part->head.last,
                     (int64_t)part->head.added, part->head.deleted_max);
        break;
    case PART_GROUP:
        if (pieces->record->tag == RDB_STREAM_1) /* RESTORE has guessed what it has read, from no entries */
            requests_add(writes, "XGROUP SETID %b %b %i", key, part->name, part->group.delivered);
        break;
    case PART_CONSUMER:
    case PART_PENDING:
    case PART_RELEASED:
    case PART_IDMP:
    case PART_IID:
        break;
    }
    if (writes->open.size >= batch->piece_size)
        requests_end(writes);
    if (writes->open_count == 0)
        batch_divide(batch);
    return true;
}

static void add_pieces(struct import *import, const struct rdb_record *record, int64_t deadline_ms)
{
    struct requests *writes = &import->batch.writes;
    struct pieces pieces = {.import = import, .record = record};
    struct rdb_reader reader = {.rest = record->value, .version = record->version};
    requests_add(writes, "DEL %b", record->name);
    /* No other command says when a consumer was seen, or that a deleted entry is pending. */
    if (record->groups.size > 0)
        add_restore(&import->batch, record, 0, true);
    if (!rdb_read_value(&reader, record->tag, &(struct rdb_visitor){put_part, NULL, &pieces, moving_heap()}))
        moving_fail("the value of %s is damaged, or of an unknown type", moving_quoted(record->name));
    requests_end(writes);
    if (deadline_ms != 0)
        requests_add(writes, "PEXPIREAT %b %d", record->name, deadline_ms);
}

static bool goes_in_pieces(const struct import *import, const struct rdb_record *record)
{
    return record->value.size > import->batch.piece_size || rdb_fields_expire(record->tag) ||
           rdb_includes_template(record->tag);
}

static void refuse_oversized_pieces(const struct batch *batch, const struct rdb_record *record)
{
    enum { WORDS_BEFORE_FIELDS = 3 }; /* XADD, the key and the id */
    struct rdb_writer groups = {0};
    if (record->groups.size > 0)
        write_payload(&groups, record, true);
    batch_refuse_size(batch, record->name, record->word_size_max);
    batch_refuse_size(batch, record->name, groups.counted);
    batch_refuse_sum(batch, record->name, WORDS_BEFORE_FIELDS + record->entry_words_max,
                     record->name.size + record->part_size_max);
}

bool import_check_record(struct import *import, const struct rdb_record *record)
{
    if (record->unsupported[0] != '\0') {
        if (rdb_record_is_library(record))
            unsupported_library(&import->unsupported, record->name, record->unsupported);
        else
            unsupported_key(&import->unsupported, record->db, record->name, record->unsupported);
        return false;
    }
    batch_refuse_size(&import->batch, record->name, record->name.size);
    if (goes_in_pieces(import, record))
        refuse_oversized_pieces(&import->batch, record);
    return true;
}

static bool is_short_string(const struct import *import, const struct rdb_record *record)
{
    return record->tag == RDB_STRING && record->idle_s < 0 && record->frequency < 0 &&
           record->name.size + record->string_size <= import->batch.piece_size / GATHERED_SHARE;
}

static struct span string_of(struct import *import, const struct rdb_record *record)
{
    import->unpacked.heap = moving_heap();
    return rdb_read_string(&(struct rdb_reader){.rest = record->value}, &import->unpacked);
}

bool import_gather_string(struct import *import, const struct rdb_record *record)
{
    struct requests *strings = &import->strings;
    if (!is_short_string(import, record) || record->deadline_ms != KV_NEVER)
        return false;
    if (record->db != import->strings_db || strings->open.size > import->batch.piece_size / GATHERED_SHARE)
        import_write_strings(import);
    if (strings->open_count == 0)
        requests_put(strings, "MSET");
    import->strings_db = record->db;
    requests_put(strings, "%b %b", record->name, string_of(import, record));
    return true;
}

void import_write_strings(struct import *import)
{
    if (import->strings.open_count == 0)
        return;
    batch_select(&import->batch, import->strings_db);
    requests_end(&import->strings);
    requests_append(&import->batch.writes, &import->strings);
    requests_clear(&import->strings);
    batch_divide(&import->batch);
}

void import_value(struct import *import, const struct rdb_record *record)
{
    int64_t deadline_ms = record->deadline_ms == KV_NEVER ? 0 : kept_ms(record->deadline_ms);
    batch_select(&import->batch, record->db);
    if (goes_in_pieces(import, record))
        add_pieces(import, record, deadline_ms);
    else if (deadline_ms != 0 && is_short_string(import, record))
        requests_add(&import->batch.writes, "SET %b %b PXAT %d", record->name, string_of(import, record), deadline_ms);
    else
        add_restore(&import->batch, record, deadline_ms, false);
}
