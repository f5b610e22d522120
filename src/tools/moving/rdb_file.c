/* Reads RDB files (rdb_file.h). */
#include "tools/moving/rdb_file.h"

#include "base/number.h"
#include "service/kv/dump/rdb_pack.h"
#include "tools/moving/unsupported.h"
#include "service/kv/dump/rdb_foreign.h"

enum { HEAD_SIZE = 9, VERSION_SUMMED = 5, SUM_BYTES = 4 << 20 };

size_t rdb_file_position(const struct rdb_file *file)
{
    return (size_t)(file->reader.rest.data - file->bytes.data);
}

static void sum(struct rdb_file *file)
{
    size_t position = rdb_file_position(file);
    file->checksum = rdb_checksum(file->checksum, span_of(file->bytes.data + file->summed, position - file->summed));
    file->summed = position;
    moving_release(file->bytes, position, &file->released);
}

/* 0 if the bytes do not begin as an RDB file does. */
static unsigned version_of(struct span bytes)
{
    unsigned version = 0;
    size_t at = bytes.size < HEAD_SIZE                 ? 0
                : memcmp(bytes.data, "REDIS", 5) == 0  ? 5
                : memcmp(bytes.data, "VALKEY", 6) == 0 ? 6
                                                       : 0;
    for (; at > 0 && at < HEAD_SIZE && bytes.data[at] >= '0' && bytes.data[at] <= '9'; at++)
        version = 10 * version + bytes.data[at] - '0';
    return at == HEAD_SIZE ? version : 0;
}

static void read_head(struct rdb_file *file)
{
    file->reader = (struct rdb_reader){.rest = file->bytes, .version = version_of(file->bytes)};
    file->checksum = file->summed = file->released = 0;
    file->db = file->metadata_keys = 0;
    map_clear(&file->templates);
    buffer_clear(&file->template_names);
    (void)rdb_read_bytes(&file->reader, HEAD_SIZE);
    if (file->bytes.size >= HEAD_SIZE && memcmp(file->bytes.data, "VCS", 3) == 0)
        moving_fail("%s was compressed by Valkey. Unpack it: tail -c +8 FILE | %s -d | lockstep import -", file->name,
                    file->bytes.data[4] == 1 ? "lz4" : "zstd");
    if (file->reader.version == 0)
        moving_fail("%s is no RDB file and no append-only file: it begins with %s. Unpack one that is packed: zcat "
                    "FILE | lockstep import -",
                    file->name,
                    moving_quoted(span_of(file->bytes.data, file->bytes.size < 16 ? file->bytes.size : 16)));
    if (!rdb_version_is_known(file->reader.version))
        moving_fail(
            "%s is of RDB version %u; known are those up to %d (Redis 8.10), and Valkey's up to %d (Valkey 9.2)",
            file->name, file->reader.version, RDB_VERSION_TEMPLATES, RDB_VERSION_PATHS);
}

static void require_sound(const struct rdb_file *file, const struct span *key)
{
    if (file->reader.failed)
        moving_fail("%s is %s at byte %zu%s%s", file->name, file->reader.cut ? "cut short, or damaged," : "damaged",
                    rdb_file_position(file), key != NULL ? ", in the key " : "",
                    key != NULL ? moving_quoted(*key) : "");
}

static void read_end(struct rdb_file *file)
{
    sum(file);
    uint64_t checksum = file->reader.version >= VERSION_SUMMED ? rdb_read_unsigned(&file->reader, 8) : 0;
    require_sound(file, NULL);
    if (checksum != 0 && checksum != file->checksum)
        moving_fail("%s is damaged: its checksum is wrong", file->name);
    if (file->again && file->metadata_keys > 0)
        moving_say("left out: what modules have attached to %" PRId64 " keys", file->metadata_keys);
}

/* --- what is no key --- */

/* A module that is loaded writes some, even if no key is its own. */
static void skip_module_data(struct rdb_file *file)
{
    char module[RDB_MODULE_NAME_SIZE];
    if (file->again)
        moving_say("left out: what the module %s keeps beside keys", rdb_module_name(file->reader, module));
    rdb_skip_foreign(&file->reader, RDB_MODULE_DATA);
}

static void read_remark(struct rdb_file *file)
{
    struct span name = rdb_read_string(&file->reader, &file->scratch);
    int64_t *number = span_equal(name, span_string("repl-stream-db")) ? &file->stream_db
                      : span_equal(name, span_string("ctime"))        ? &file->saved_s
                                                                      : NULL;
    bool of_aof = span_equal(name, span_string("aof-base")) || span_equal(name, span_string("aof-preamble"));
    struct span value = rdb_read_string(&file->reader, &file->scratch);
    if (number != NULL)
        (void)number_parse_i64(value, number);
    file->begins_aof |= of_aof && span_equal(value, span_string("1"));
}

static void skip_lengths(struct rdb_reader *reader, uint64_t count)
{
    for (; count > 0 && !reader->failed; count--)
        (void)rdb_read_length(reader);
}

/* The name of a job that moves slots to this shard, and the first and last slot of each of its ranges. */
static void skip_slot_import(struct rdb_file *file)
{
    rdb_skip_string(&file->reader);
    for (uint64_t ranges = rdb_read_length(&file->reader); ranges > 0 && !file->reader.failed; ranges--)
        skip_lengths(&file->reader, 2);
    if (file->again)
        moving_say("warning: %s was saved while slots moved to its shard, so it has only some of their keys",
                   file->name);
}

static void read_library(struct rdb_file *file, struct rdb_record *record)
{
    struct rdb_reader *reader = &file->reader;
    struct span line;
    record->name = rdb_read_string(reader, &file->scratch);
    if (record->tag == RDB_FUNCTION_DRAFT) { /* that was its name; its engine, a description and its code follow */
        rdb_skip_string(reader);
        if (rdb_read_length(reader) != 0)
            rdb_skip_string(reader);
        rdb_skip_string(reader);
        strcpy(record->unsupported, "has the format of a release candidate of Redis 7.0");
    } else if (unsupported_engine(record->name, &line)) {
        record->name = line;
        strcpy(record->unsupported, UNSUPPORTED_ENGINE);
    }
    require_sound(file, NULL);
}

/* --- templates --- */

static bool has_templates(const struct rdb_reader *reader)
{
    return reader->version >= RDB_VERSION_TEMPLATES && !rdb_version_is_of_valkey(reader->version);
}

/* Passes over so many strings, and returns all from `begin` to their end. */
static struct span skip_strings(struct rdb_reader *reader, struct span begin, uint64_t count)
{
    for (; count > 0 && !reader->failed; count--)
        rdb_skip_string(reader);
    return span_of(begin.data, begin.size - reader->rest.size);
}

static void read_template(struct rdb_file *file)
{
    uint32_t *place = map_at(&file->templates, rdb_read_length(&file->reader));
    struct span names = file->reader.rest;
    names = skip_strings(&file->reader, names, rdb_read_length(&file->reader));
    moving_require_memory(place != NULL);
    *place = (uint32_t)(file->template_names.size / sizeof names);
    moving_require_memory(buffer_append(&file->template_names, &names, sizeof names));
}

static uint64_t id_in_listpack(struct rdb_reader reader, struct buffer *scratch)
{
    struct rdb_pack pack = rdb_pack_open(rdb_read_string(&reader, scratch), PACK_LISTPACK);
    return (uint64_t)rdb_pack_integer(&pack);
}

/* Passes over a value that refers to a template, and returns a reader of it as DUMP has it, with the template. */
static struct rdb_reader include_template(struct rdb_file *file, struct rdb_record *record)
{
    static const uint8_t names_are_counted = 1;
    struct rdb_reader *reader = &file->reader;
    struct buffer *included = &file->included;
    bool is_packed = record->tag == RDB_HASH_REFERRING_LISTPACK;
    uint32_t place = map_get(&file->templates, is_packed ? id_in_listpack(*reader, included) : rdb_read_length(reader));
    rdb_require(reader, place != MAP_NONE);
    require_sound(file, &record->name);
    struct span names = ((const struct span *)(const void *)file->template_names.data)[place];
    uint64_t count = is_packed ? 1 : rdb_read_length(&(struct rdb_reader){.rest = names});
    struct span values = skip_strings(reader, reader->rest, count);
    require_sound(file, &record->name);
    buffer_clear(included);
    moving_require_memory(buffer_append(included, &names_are_counted, 1) &&
                          buffer_append(included, names.data, names.size) &&
                          buffer_append(included, values.data, values.size));
    record->tag = is_packed ? RDB_HASH_TEMPLATE_LISTPACK : RDB_HASH_TEMPLATE;
    return (struct rdb_reader){.rest = buffer_span(included), .version = reader->version};
}

/* --- keys --- */

struct measuring {
    struct rdb_record *record;
    const struct rdb_reader *reader;
    bool any;
};

static void raise_to(size_t *max, size_t value)
{
    *max = value > *max ? value : *max;
}

static bool measure_part(void *context, const struct rdb_part *part)
{
    struct measuring *measuring = context;
    struct rdb_record *record = measuring->record;
    struct span name = part->kind == PART_STRING ? span_string("") : part->name;
    struct span rest = part->value, word = part->kind == PART_FIELD ? part->value : span_string("");
    size_t size = name.size + word.size, words = 0;
    raise_to(&record->word_size_max, name.size > word.size ? name.size : word.size);
    for (; part->kind == PART_ENTRY && argument_next(&rest, &word); words++) {
        raise_to(&record->word_size_max, word.size);
        size += word.size;
    }
    raise_to(&record->part_size_max, size);
    raise_to(&record->entry_words_max, words);
    if (part->kind == PART_STRING)
        record->string_size = part->name.size;
    if (part->kind == PART_HEAD)
        record->groups = measuring->reader->rest;
    return measuring->any = true;
}

/* True if the value before which the reader stands is of a type that lockstep does not have. */
static bool name_foreign(struct rdb_record *record, struct rdb_reader reader)
{
    char module[RDB_MODULE_NAME_SIZE];
    enum rdb_foreign foreign = rdb_foreign_of(record->tag, reader);
    if (foreign == FOREIGN_MODULE)
        snprintf(record->unsupported, sizeof record->unsupported, UNSUPPORTED_MODULE, rdb_module_name(reader, module));
    else if (foreign != FOREIGN_NOT)
        strcpy(record->unsupported, foreign == FOREIGN_ARRAY       ? UNSUPPORTED_ARRAY
                                    : foreign == FOREIGN_PATH_HASH ? UNSUPPORTED_PATH_HASH
                                                                   : UNSUPPORTED_VECTOR_SET);
    return foreign != FOREIGN_NOT;
}

/* False for a value without elements. */
static bool read_value(struct rdb_reader *reader, struct rdb_record *record)
{
    struct measuring measuring = {record, reader, .any = name_foreign(record, *reader)};
    record->value = reader->rest;
    if (measuring.any)
        rdb_skip_foreign(reader, record->tag);
    else
        rdb_read_value(reader, record->tag, &(struct rdb_visitor){measure_part, NULL, &measuring, moving_heap()});
    record->value.size -= reader->rest.size;
    if (record->groups.data != NULL)
        record->groups.size -= reader->rest.size;
    return measuring.any;
}

/* False for a key without elements, which old versions of Redis could write, and Redis passes over. */
static bool read_key(struct rdb_file *file, struct rdb_record *record)
{
    struct rdb_reader *reader = &file->reader;
    record->name = rdb_read_string(reader, &file->scratch);
    record->db = file->db;
    require_sound(file, NULL);
    struct rdb_reader included;
    if (has_templates(reader) && (record->tag == RDB_HASH_REFERRING_LISTPACK || record->tag == RDB_HASH_REFERRING)) {
        included = include_template(file, record);
        reader = &included;
    }
    if (rdb_type_of(record->tag, record->version) == TYPE_COUNT && rdb_foreign_of(record->tag, *reader) == FOREIGN_NOT)
        moving_fail("%s is damaged or too new: the type %u before byte %zu is unknown", file->name, record->tag,
                    rdb_file_position(file));
    bool any = read_value(reader, record);
    if (reader->failed && record->unsupported[0] != '\0')
        moving_fail("the key %s %s, and it cannot be skipped: %s is damaged, or does not say where that value ends",
                    moving_quoted(record->name), record->unsupported, file->name);
    file->reader.failed |= reader->failed;
    require_sound(file, &record->name);
    if (record->db >= KV_DATABASES)
        strcpy(record->unsupported, UNSUPPORTED_DATABASE);
    if (!any && file->again)
        moving_say("left out: the key %s, which is empty", moving_quoted(record->name));
    return any;
}

bool rdb_record_of_payload(struct span payload, struct rdb_record *record)
{
    struct rdb_reader reader;
    if (!rdb_open_payload(payload, &reader))
        return false;
    record->version = reader.version;
    record->tag = (unsigned)rdb_read_unsigned(&reader, 1);
    if (record->tag == RDB_KEY_METADATA && rdb_version_is_of_redis_8(reader.version)) {
        (void)rdb_skip_key_metadata(&reader);
        record->tag = (unsigned)rdb_read_unsigned(&reader, 1);
    }
    return read_value(&reader, record) && !reader.failed;
}

/* --- the file --- */

/* Reads what stands between the keys and libraries, or before one. False if the tag is not of that kind. */
static bool read_preface(struct rdb_file *file, struct rdb_record *out)
{
    struct rdb_reader *reader = &file->reader;
    switch (out->tag) {
    case RDB_DATABASE:
        file->db = (int64_t)(rdb_read_length(reader) & INT64_MAX);
        return true;
    case RDB_DEADLINE_S:
        out->deadline_ms = 1000 * (int64_t)rdb_read_unsigned(reader, 4);
        return true;
    case RDB_DEADLINE_MS:
        out->deadline_ms = rdb_read_signed(reader, 8);
        return true;
    case RDB_IDLE:
        out->idle_s = (int64_t)rdb_read_length(reader);
        return true;
    case RDB_FREQUENCY:
        out->frequency = (int64_t)rdb_read_unsigned(reader, 1);
        return true;
    case RDB_DATABASE_SIZES:
    case RDB_SLOT_SIZES:
        skip_lengths(reader, out->tag == RDB_SLOT_SIZES ? 3 : 2);
        return true;
    case RDB_REMARK:
        read_remark(file);
        return true;
    case RDB_MODULE_DATA:
        skip_module_data(file);
        return true;
    }
    if (out->tag == RDB_SLOT_IMPORT && rdb_version_is_of_valkey(reader->version)) {
        skip_slot_import(file);
        return true;
    }
    if (out->tag == RDB_TEMPLATE && has_templates(reader)) {
        read_template(file);
        return true;
    }
    if (out->tag != RDB_KEY_METADATA || !rdb_version_is_of_redis_8(reader->version))
        return false;
    (void)rdb_skip_key_metadata(reader);
    file->metadata_keys++;
    return true;
}

bool rdb_file_next(struct rdb_file *file, struct rdb_record *out)
{
    const struct rdb_record plain = {
        .version = file->reader.version, .deadline_ms = KV_NEVER, .idle_s = -1, .frequency = -1};
    if (rdb_file_position(file) - file->summed >= SUM_BYTES)
        sum(file);
    for (*out = plain;;) {
        out->tag = (unsigned)rdb_read_unsigned(&file->reader, 1);
        require_sound(file, NULL);
        if (out->tag == RDB_END) {
            read_end(file);
            return false;
        }
        if (rdb_record_is_library(out)) {
            read_library(file, out);
            return true;
        }
        if (read_preface(file, out))
            continue;
        if (read_key(file, out))
            return true;
        *out = plain;
    }
}

int64_t rdb_file_saved_s(struct span bytes)
{
    struct rdb_file file = {.reader.rest = bytes, .scratch.heap = moving_heap()};
    (void)rdb_read_bytes(&file.reader, HEAD_SIZE);
    while (rdb_read_unsigned(&file.reader, 1) == RDB_REMARK)
        read_remark(&file);
    rdb_file_close(&file);
    return file.saved_s;
}

void rdb_file_open(struct rdb_file *file, const char *name, struct span bytes)
{
    *file = (struct rdb_file){.name = name, .bytes = bytes, .scratch.heap = moving_heap()};
    file->templates.heap = file->template_names.heap = file->included.heap = moving_heap();
    read_head(file);
}

void rdb_file_rewind(struct rdb_file *file)
{
    file->again = true;
    read_head(file);
}

void rdb_file_close(struct rdb_file *file)
{
    buffer_free(&file->scratch);
    map_free(&file->templates);
    buffer_free(&file->template_names);
    buffer_free(&file->included);
}
