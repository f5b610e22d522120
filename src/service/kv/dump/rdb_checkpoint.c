/* From a checkpoint to an RDB file (rdb_checkpoint.h). A service of its own reads the checkpoint, and hands over each
 * entry instead of keeping it. */
#include "service/kv/dump/rdb_checkpoint.h"

#include "base/heap_growth.h"
#include "service/kv/dump/kv_dump.h"
#include "service/kv/dump/rdb_queue.h"
#include "service/kv/dump/rdb_redis.h"
#include "service/kv/call/kv_value.h"
#include "service/kv/script/script.h"

enum { HEAD_SIZE = 8, FREED_PIECE = 1 << 20 };

struct rdb_conversion {
    struct kv *kv;
    struct rdb_writer writer;
    unsigned version, needed_version;
    uint64_t checksum;
    uint32_t db; /* that the file has selected; KV_ALL_DATABASES: none yet */
    enum rdb_conversion_result result;
    bool begun;
    /* A service that wraps this one puts u32 magic, u32 size and so many bytes in front, which are passed over. */
    uint8_t head[HEAD_SIZE];
    size_t head_size, foreign_left;
};

static void write_functions(struct rdb_conversion *conversion, const struct entry *libraries)
{
    struct items row = entry_items(conversion->kv, libraries);
    struct items_cursor cursor = items_from(&row, 0);
    for (struct item library; items_next(&cursor, &library);) {
        rdb_write_unsigned(&conversion->writer, RDB_FUNCTION, 1);
        rdb_write_string(&conversion->writer, library.value);
    }
}

static bool warm(struct kv *kv, struct cold_value *value)
{
    enum { BODY_ROOM = 4096 };
    return value == nullptr ||
           (heap_has_room(kv->heap, (size_t)value->size + BODY_ROOM) && cold_try_warm(&kv->cold, value));
}

/* Reads what is cold of a value. That may fail here, which it must not when the value is used. */
static bool warm_entry(struct kv *kv, const struct entry *entry)
{
    if (entry->type == TYPE_STRING)
        return !entry_is_stub(entry) || warm(kv, entry_cold_value(entry));
    const struct items row = entry_items(kv, entry);
    for (struct items_residence at = {}; kv->memory.cache.places > 0 && at.end < items_count(&row);) {
        at = items_residence_at(&row, at.end);
        if (!warm(kv, at.value))
            return false;
    }
    return true;
}

/* Turns the payload of DUMP at the end of the file into its value. False: the heap is full. */
static bool unwrap_payload(struct rdb_conversion *conversion, size_t payload_at)
{
    struct buffer *out = conversion->writer.out, copy = {.heap = conversion->kv->heap};
    unsigned tag = out->data[payload_at];
    struct span value = span_of(out->data + payload_at + 1, out->size - payload_at - 1 - RDB_TRAILER_SIZE);
    if (!rdb_redis_differs(tag, conversion->version)) {
        memmove(out->data + payload_at, value.data, value.size);
        out->size = payload_at + value.size;
        return true;
    }
    if (!buffer_append(&copy, value.data, value.size))
        return false;
    out->size = payload_at;
    rdb_redis_write(&conversion->writer, tag, buffer_span(&copy));
    buffer_free(&copy);
    return !conversion->writer.failed;
}

/* A payload of DUMP is a tag, a value and a trailer. A file has the tag, the key and the value. */
static enum rdb_conversion_result write_key(struct rdb_conversion *conversion, const struct spot *spot,
                                            int64_t deadline_ms)
{
    struct rdb_writer *writer = &conversion->writer;
    struct buffer *out = writer->out;
    size_t begin = out->size;
    if (spot->db != conversion->db) {
        rdb_write_unsigned(writer, RDB_DATABASE, 1);
        rdb_write_length(writer, spot->db);
    }
    if (deadline_ms != KV_NEVER) {
        rdb_write_unsigned(writer, RDB_DEADLINE_MS, 1);
        rdb_write_unsigned(writer, (uint64_t)deadline_ms, 8);
    }
    size_t tag_at = out->size;
    rdb_write_unsigned(writer, 0, 1);
    rdb_write_string(writer, spot->key);
    size_t payload_at = out->size;
    if (writer->failed || !kv_dump_append(conversion->kv, spot, out))
        return CONVERSION_FAILED;
    if (out->size == payload_at) { /* all its fields have expired */
        out->size = begin;
        return CONVERSION_GOES_ON;
    }
    unsigned tag = out->data[payload_at];
    if (tag == RDB_QUEUE)
        return CONVERSION_MET_QUEUE;
    if ((conversion->needed_version = rdb_redis_version_for(tag)) > conversion->version)
        return CONVERSION_TOO_OLD;
    conversion->db = spot->db;
    out->data[tag_at] = (uint8_t)rdb_redis_tag(tag);
    return unwrap_payload(conversion, payload_at) ? CONVERSION_GOES_ON : CONVERSION_FAILED;
}

static void collect_all(struct kv *kv)
{
    while (kv->garbage != NULL || kv->pool.garbage != NULL)
        kv_collect(kv, FREED_PIECE);
}

static bool take_entry(void *context, uint32_t db, struct entry *entry, int64_t deadline_ms)
{
    struct rdb_conversion *conversion = context;
    const struct spot spot = {.key = entry_key(entry), .block = entry, .entry = entry, .db = db};
    bool has_functions = db == KV_OWN && span_equal(spot.key, span_string(SCRIPT_LIBRARIES));
    bool is_key = db != KV_OWN && deadline_ms > conversion->kv->now_ms;
    if ((has_functions || is_key) && !warm_entry(conversion->kv, entry))
        conversion->result = CONVERSION_FAILED;
    else if (has_functions)
        write_functions(conversion, entry);
    else if (is_key)
        conversion->result = write_key(conversion, &spot, deadline_ms);
    entry_free(&conversion->kv->pool, entry);
    collect_all(conversion->kv);
    return conversion->result == CONVERSION_GOES_ON;
}

struct rdb_conversion *rdb_conversion_create(struct heap *heap, const struct group_spec *spec, unsigned version,
                                             const struct cold_door *door, struct buffer *out)
{
    enum { EMPTY_SERVICE_BYTES_MAX = 256 << 10 }; /* a service that fails half-way frees nothing */
    struct rdb_conversion *conversion = heap_alloc_zero(heap, sizeof *conversion);
    struct kv *kv = conversion != NULL && heap_has_room(heap, EMPTY_SERVICE_BYTES_MAX) ? kv_service.create(heap, spec)
                                                                                       : NULL;
    if (kv == NULL) {
        heap_free(heap, conversion);
        return NULL;
    }
    *conversion = (struct rdb_conversion){.kv = kv, .writer.out = out, .version = version, .db = KV_ALL_DATABASES};
    kv->memory.cache.door = door;
    kv_restore_begin(kv);
    kv->restore.hand_over = take_entry;
    kv->restore.context = conversion;
    return conversion;
}

unsigned rdb_conversion_needed_version(const struct rdb_conversion *conversion)
{
    return conversion->needed_version;
}

/* Returns where the new bytes of the file begin in the buffer. */
static size_t begin_step(struct rdb_conversion *conversion)
{
    size_t begin = conversion->writer.out->size;
    if (!conversion->begun) {
        const uint8_t digits[] = {(uint8_t)('0' + conversion->version / 10), (uint8_t)('0' + conversion->version % 10)};
        rdb_write_bytes(&conversion->writer, span_string("REDIS00"));
        rdb_write_bytes(&conversion->writer, span_of(digits, sizeof digits));
    }
    conversion->begun = true;
    return begin;
}

static enum rdb_conversion_result end_step(struct rdb_conversion *conversion, size_t begin, bool good)
{
    const struct buffer *out = conversion->writer.out;
    if (conversion->result == CONVERSION_GOES_ON && (!good || conversion->writer.failed))
        conversion->result = CONVERSION_FAILED;
    if (out->size > begin)
        conversion->checksum = rdb_checksum(conversion->checksum, span_from(buffer_span(out), begin));
    return conversion->result;
}

/* Takes bytes from the front of `bytes` until the head of this service's own checkpoint has been read. */
static bool pass_foreign_bytes(struct rdb_conversion *conversion, struct span *bytes)
{
    while (conversion->head_size < HEAD_SIZE && bytes->size > 0) {
        size_t passed = conversion->foreign_left < bytes->size ? conversion->foreign_left : bytes->size;
        conversion->foreign_left -= passed;
        if (passed == 0)
            conversion->head[conversion->head_size++] = bytes->data[passed++];
        *bytes = span_from(*bytes, passed);
        if (conversion->head_size < HEAD_SIZE)
            continue;
        if (load_u32(conversion->head) == CHECKPOINT_MAGIC)
            return kv_restore_next(conversion->kv, span_of(conversion->head, HEAD_SIZE));
        conversion->foreign_left = load_u32(conversion->head + 4);
        conversion->head_size = 0;
    }
    return true;
}

enum rdb_conversion_result rdb_conversion_next(struct rdb_conversion *conversion, struct span bytes)
{
    size_t begin = begin_step(conversion);
    bool good = pass_foreign_bytes(conversion, &bytes) && kv_restore_next(conversion->kv, bytes);
    return end_step(conversion, begin, good);
}

enum rdb_conversion_result rdb_conversion_end(struct rdb_conversion *conversion)
{
    bool is_whole = !conversion->begun || conversion->kv->restore.take == NULL;
    size_t begin = begin_step(conversion);
    rdb_write_unsigned(&conversion->writer, RDB_END, 1);
    (void)end_step(conversion, begin, is_whole);
    rdb_write_unsigned(&conversion->writer, conversion->checksum, 8);
    return end_step(conversion, conversion->writer.out->size, true);
}

void rdb_conversion_free(struct rdb_conversion *conversion)
{
    if (conversion == NULL)
        return;
    struct kv *kv = conversion->kv;
    struct heap *heap = kv->heap;
    kv_restore_close(kv);
    kv_gone_clear(kv);
    for (uint32_t db = 0; db < KV_ALL_DATABASES; db++)
        kv_database_release(kv, kv->databases[db]);
    collect_all(kv);
    buffer_free(&kv->notices);
    heap_free(heap, kv->vacancy);
    heap_free(heap, kv);
    heap_free(heap, conversion);
}
