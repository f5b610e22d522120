/* Reads RDB files (rdb_file.h). */
#include "cli/moving/rdb_file.h"

#include <errno.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/number.h"

enum { HEAD_SIZE = 9, VERSION_SUMMED = 5, PASS_BYTES = 4 << 20 };

static size_t position(const struct rdb_file *file)
{
    return (size_t)(file->reader.rest.data - file->bytes.data);
}

static void pass(struct rdb_file *file)
{
    file->checksum = rdb_checksum(file->checksum,
                                  span_of(file->bytes.data + file->passed, position(file) - file->passed));
    file->passed = position(file);
    madvise((void *)(uintptr_t)file->bytes.data, file->passed, MADV_DONTNEED);
}

static void read_head(struct rdb_file *file)
{
    file->reader = (struct rdb_reader){.rest = file->bytes};
    file->checksum = file->passed = 0;
    file->db = 0;
    struct span head = rdb_read_bytes(&file->reader, HEAD_SIZE);
    size_t at = head.size == 0                        ? 0
                : memcmp(head.data, "REDIS", 5) == 0  ? 5
                : memcmp(head.data, "VALKEY", 6) == 0 ? 6
                                                      : 0;
    for (; at > 0 && at < HEAD_SIZE && head.data[at] >= '0' && head.data[at] <= '9'; at++)
        file->reader.version = 10 * file->reader.version + head.data[at] - '0';
    if (at < HEAD_SIZE)
        moving_fail("%s is no RDB file: it begins with %s. Unpack one that is packed: zcat FILE | lockstep import -",
                    file->name, moving_quoted(head.size > 0 ? head : file->bytes));
    if (!rdb_version_is_known(file->reader.version))
        moving_fail("%s is of RDB version %u; known are those up to %d, and Valkey's %d", file->name,
                    file->reader.version, RDB_VERSION_REDIS, RDB_VERSION_VALKEY);
}

static void require_sound(const struct rdb_file *file, const struct span *key)
{
    if (file->reader.failed)
        moving_fail("%s is %s at byte %zu%s%s", file->name, file->reader.cut ? "cut short, or damaged," : "damaged",
                    position(file), key != NULL ? ", in the key " : "", key != NULL ? moving_quoted(*key) : "");
}

static void read_end(struct rdb_file *file)
{
    pass(file);
    uint64_t checksum = file->reader.version >= VERSION_SUMMED ? rdb_read_unsigned(&file->reader, 8) : 0;
    require_sound(file, NULL);
    if (checksum != 0 && checksum != file->checksum)
        moving_fail("%s is damaged: its checksum is wrong", file->name);
    if (file->reader.rest.size > 0)
        moving_fail("%s goes on behind its end; if it is an append-only file, have Redis load it and SAVE", file->name);
}

/* Nine letters of six bits each, before ten bits of a version. */
static const char *read_module_name(struct rdb_reader *reader)
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    static char name[10];
    uint64_t id = rdb_read_length(reader);
    for (unsigned i = 0; i < 9; i++)
        name[i] = letters[id >> (58 - 6 * i) & 63];
    return name;
}

/* A module that is loaded writes some, even if no key is its own. */
static void skip_module_data(struct rdb_file *file)
{
    enum { END, SIGNED, UNSIGNED, FLOAT, DOUBLE, STRING };
    struct rdb_reader *reader = &file->reader;
    const char *module = read_module_name(reader);
    for (uint64_t kind; (kind = rdb_read_length(reader)) != END && rdb_require(reader, kind <= STRING);) {
        if (kind == STRING)
            (void)rdb_read_string(reader, &file->scratch);
        else if (kind >= FLOAT)
            (void)rdb_read_bytes(reader, kind == FLOAT ? 4 : 8);
        else
            (void)rdb_read_length(reader);
    }
    if (file->checked)
        moving_say("left out: what the module %s keeps beside keys", module);
}

static void read_remark(struct rdb_file *file)
{
    bool of_stream = span_equal(rdb_read_string(&file->reader, &file->scratch), span_string("repl-stream-db"));
    struct span value = rdb_read_string(&file->reader, &file->scratch);
    if (of_stream)
        (void)number_parse_i64(value, &file->stream_db);
}

static void skip_lengths(struct rdb_reader *reader, unsigned count)
{
    while (count-- > 0)
        (void)rdb_read_length(reader);
}

static bool note_part(void *any, const struct rdb_part *part)
{
    (void)part;
    return *(bool *)any = true;
}

/* False for a key without elements, which old versions of Redis could write, and Redis passes over. */
static bool read_key(struct rdb_file *file, struct rdb_record *record)
{
    struct rdb_reader *reader = &file->reader;
    record->name = rdb_read_string(reader, &file->scratch);
    record->db = file->db;
    require_sound(file, NULL);
    if (record->tag == RDB_MODULE || record->tag == RDB_MODULE_DRAFT)
        moving_fail("the key %s has a module's type, %s, and lockstep has no modules; delete or convert such keys",
                    moving_quoted(record->name), read_module_name(reader));
    if (rdb_type_of(record->tag, record->version) == TYPE_COUNT)
        moving_fail("%s is damaged or too new: the type %u before byte %zu is unknown", file->name, record->tag,
                    position(file));
    if (record->db >= KV_DATABASES)
        moving_fail("the key %s is in database %" PRId64 ", and lockstep has 0 to %d", moving_quoted(record->name),
                    record->db, KV_DATABASES - 1);
    bool any = false;
    record->value = reader->rest;
    rdb_read_value(reader, record->tag, &(struct rdb_visitor){note_part, NULL, &any, moving_heap()});
    require_sound(file, &record->name);
    record->value.size -= reader->rest.size;
    if (!any && file->checked)
        moving_say("left out: the key %s, which is empty", moving_quoted(record->name));
    return any;
}

bool rdb_file_next(struct rdb_file *file, struct rdb_record *out)
{
    struct rdb_reader *reader = &file->reader;
    const struct rdb_record plain = {
        .version = reader->version, .deadline_ms = KV_NEVER, .idle_s = -1, .frequency = -1};
    if (position(file) - file->passed >= PASS_BYTES)
        pass(file);
    for (*out = plain;;) {
        out->tag = (unsigned)rdb_read_unsigned(reader, 1);
        require_sound(file, NULL);
        switch (out->tag) {
        case RDB_END:
            read_end(file);
            return false;
        case RDB_FUNCTION:
            out->name = rdb_read_string(reader, &file->scratch);
            return true;
        case RDB_DATABASE:
            file->db = (int64_t)(rdb_read_length(reader) & INT64_MAX);
            break;
        case RDB_DEADLINE_S:
            out->deadline_ms = 1000 * (int64_t)rdb_read_unsigned(reader, 4);
            break;
        case RDB_DEADLINE_MS:
            out->deadline_ms = rdb_read_signed(reader, 8);
            break;
        case RDB_IDLE:
            out->idle_s = (int64_t)rdb_read_length(reader);
            break;
        case RDB_FREQUENCY:
            out->frequency = (int64_t)rdb_read_unsigned(reader, 1);
            break;
        case RDB_DATABASE_SIZES:
            skip_lengths(reader, 2);
            break;
        case RDB_SLOT_SIZES:
            skip_lengths(reader, 3);
            break;
        case RDB_REMARK:
            read_remark(file);
            break;
        case RDB_MODULE_DATA:
            skip_module_data(file);
            break;
        default:
            if (read_key(file, out))
                return true;
            *out = plain;
        }
    }
}

static int spooled(const char *name, int pipe)
{
    uint8_t bytes[64 << 10];
    int spool = moving_spool();
    for (ssize_t count; (count = read(pipe, bytes, sizeof bytes)) != 0;) {
        if (count < 0)
            moving_fail("cannot read %s: %s", name, strerror(errno));
        moving_spool_write(spool, span_of(bytes, (size_t)count));
    }
    close(pipe);
    return spool;
}

static struct span mapped(const char *name, int descriptor)
{
    struct stat about;
    if (fstat(descriptor, &about) != 0 || !S_ISREG(about.st_mode))
        descriptor = spooled(name, descriptor);
    size_t size = (size_t)lseek(descriptor, 0, SEEK_END);
    if (size == 0)
        moving_fail("%s is empty", name);
    void *bytes = mmap(NULL, size, PROT_READ, MAP_PRIVATE, descriptor, 0);
    if (bytes == MAP_FAILED)
        moving_fail("cannot read %s: %s", name, strerror(errno));
    close(descriptor);
    return span_of(bytes, size);
}

void rdb_file_open(struct rdb_file *file, const char *name, int descriptor)
{
    *file = (struct rdb_file){.name = name, .bytes = mapped(name, descriptor), .scratch.heap = moving_heap()};
    read_head(file);
    for (struct rdb_record record; rdb_file_next(file, &record);) {
        file->libraries += record.tag == RDB_FUNCTION;
        file->key_count += record.tag != RDB_FUNCTION;
        file->keys[record.db] += record.tag != RDB_FUNCTION;
        if (moving_progress_due())
            moving_say("checking: %zu %%", 100 * position(file) / file->bytes.size);
    }
    file->checked = true;
    read_head(file);
}

void rdb_file_close(struct rdb_file *file)
{
    munmap((void *)(uintptr_t)file->bytes.data, file->bytes.size);
    buffer_free(&file->scratch);
}
