/* The records of an archive in stripes (packed.h). */
#include "tools/backup/pieces/packed.h"

#include <errno.h>
#include <sodium.h>
#include <unistd.h>
#include <zstd.h>

#include "base/heap.h"

static size_t seal_size(const struct packed *packed)
{
    return packed->pieces->label.secret != SECRET_NONE ? SEAL_SIZE : 0;
}

/* ---- compression ---- */

/* So many bytes fit into a stripe even if compression makes them longer. */
enum { EXPANDED_SIZE_MAX = STRIPE_SIZE_MAX - (4 << 10), COMPRESSION_LEVEL = 1 };
_Static_assert(ZSTD_COMPRESSBOUND(EXPANDED_SIZE_MAX) + SEAL_SIZE <= STRIPE_SIZE_MAX, "a frame fits into a stripe");

static uint8_t *room_aside(struct packed *packed)
{
    moving_require_memory(buffer_reserve(&packed->aside, STRIPE_SIZE_MAX));
    return packed->aside.data;
}

/* Into the next stripe. Returns the size of the frame. */
static size_t compress(struct packed *packed, struct span bytes)
{
    if (packed->compressor == NULL)
        moving_require_memory((packed->compressor = ZSTD_createCCtx()) != NULL);
    size_t size = ZSTD_compressCCtx(packed->compressor, packed->pieces->bytes, STRIPE_SIZE_MAX - SEAL_SIZE, bytes.data,
                                    bytes.size, COMPRESSION_LEVEL);
    moving_require_memory(!ZSTD_isError(size));
    return size;
}

/* Replaces the frame with which the record ends, from `start` on, by its content. */
static bool expand(struct packed *packed, size_t start)
{
    struct buffer *record = &packed->record;
    if (packed->expander == NULL)
        moving_require_memory((packed->expander = ZSTD_createDCtx()) != NULL);
    uint8_t *content = room_aside(packed);
    size_t size = ZSTD_decompressDCtx(packed->expander, content, EXPANDED_SIZE_MAX, record->data + start,
                                      record->size - start);
    if (ZSTD_isError(size))
        return false;
    record->size = start;
    moving_append(record, span_of(content, size));
    return true;
}

/* ---- the catalogue ---- */

enum { WINDOW_ENTRIES = 32 << 10 };

struct entry {
    struct stripe_place place;
    uint32_t kind, group;
    uint64_t size; /* of the body */
};

struct catalogue {
    int spool;      /* -1: all entries fit into the window */
    uint64_t first; /* the number of the window's first entry */
    bool unwritten;
    struct entry window[WINDOW_ENTRIES];
};

void packed_keep_catalogue(struct packed *packed)
{
    packed->catalogue = moving_allocate(sizeof *packed->catalogue);
    packed->catalogue->spool = -1;
}

/* Entries are added in order, and all before any is looked up, so the spool is only ever appended to. */
static struct entry *entry_at(struct packed *packed, uint64_t number)
{
    struct catalogue *catalogue = packed->catalogue;
    uint64_t first = number - number % WINDOW_ENTRIES;
    if (first == catalogue->first)
        return &catalogue->window[number - first];
    if (catalogue->spool < 0)
        catalogue->spool = moving_spool();
    if (catalogue->unwritten)
        moving_spool_write(catalogue->spool, span_of(catalogue->window, sizeof catalogue->window));
    catalogue->unwritten = false;
    catalogue->first = first;
    if (number < packed->record_count &&
        pread(catalogue->spool, catalogue->window, sizeof catalogue->window, (off_t)(first * sizeof(struct entry))) !=
            (ssize_t)sizeof catalogue->window)
        moving_fail("cannot read a temporary file: %s", strerror(errno));
    return &catalogue->window[number - first];
}

static void note_record(struct packed *packed, struct stripe_place place, const struct archive_record *record)
{
    if (packed->catalogue != NULL) {
        *entry_at(packed, packed->record_count) = (struct entry){place, record->kind, record->group, record->body.size};
        packed->catalogue->unwritten = true;
    }
    packed->record_count++;
}

/* ---- reading ---- */

/* Adds the stripe that was just read to the record. */
static bool unpack(struct packed *packed, const struct stripe *stripe)
{
    struct buffer *record = &packed->record;
    size_t start = record->size;
    if (stripe->size <= seal_size(packed) || start > UINT32_MAX)
        return false;
    moving_append(record, span_of(packed->pieces->bytes, stripe->size - seal_size(packed)));
    if (seal_size(packed) > 0 && !secret_unseal(packed->key, stripe, packed->pieces->bytes, record->data + start))
        return false;
    return !packed->pieces->label.compressed || expand(packed, start);
}

static struct archive_record head_at(struct record_source *source, struct record_cursor cursor)
{
    const struct entry *entry = entry_at((struct packed *)source, cursor.number);
    return (struct archive_record){(enum archive_kind)entry->kind, entry->group, {.size = (size_t)entry->size}};
}

static struct span body_at(struct record_source *source, struct record_cursor cursor)
{
    struct packed *packed = (struct packed *)source;
    const struct entry entry = *entry_at(packed, cursor.number);
    struct stripe_place place = entry.place;
    struct stripe stripe = {.goes_on = true};
    bool good = true;
    for (packed->record.size = 0; good && stripe.goes_on;)
        good = pieces_read(packed->pieces, &place, &stripe) && unpack(packed, &stripe);
    if (!good || packed->record.size != ARCHIVE_HEAD_SIZE + entry.size)
        moving_fail("%s has changed at byte %" PRIu64 " while it was read; check its disks", packed->pieces->name,
                    stripe.place.offset);
    return span_of(packed->record.data + ARCHIVE_HEAD_SIZE, (size_t)entry.size);
}

static enum archive_step end_of_scan(struct packed *packed, const struct stripe *last)
{
    pieces_damage_text(packed->pieces, last, packed->damage, sizeof packed->damage);
    return packed->pieces->damaged ? ARCHIVE_DAMAGED : ARCHIVE_AT_END;
}

/* Accidents do not get past the blocks' checksums. */
static enum archive_step altered(struct packed *packed, uint64_t offset)
{
    snprintf(packed->damage, sizeof packed->damage,
             "has been altered at byte %" PRIu64 ": the blocks' checksums are right, but their content is not", offset);
    return ARCHIVE_DAMAGED;
}

enum archive_step packed_walk(struct packed *packed, struct archive_place *place)
{
    const struct stripe_place begin = packed->place;
    struct stripe stripe = {.goes_on = true};
    struct archive_record record;
    for (packed->record.size = 0; stripe.goes_on;) {
        if (!pieces_scan(packed->pieces, &packed->place, &stripe))
            return end_of_scan(packed, &stripe);
        if (!unpack(packed, &stripe))
            return altered(packed, stripe.place.offset);
    }
    struct span rest = buffer_span(&packed->record);
    if (!archive_next(&rest, &record) || rest.size > 0)
        return altered(packed, begin.offset);
    enum archive_step step = archive_walk(buffer_span(&packed->record), place);
    if (step != ARCHIVE_AT_RECORD && step != ARCHIVE_AT_SAVED)
        return step == ARCHIVE_NEWER ? step : altered(packed, begin.offset);
    note_record(packed, begin, &record);
    if (step == ARCHIVE_AT_SAVED && !pieces_scan(packed->pieces, &packed->place, &stripe))
        return end_of_scan(packed, &stripe);
    return step == ARCHIVE_AT_SAVED && !stripe.is_mark ? altered(packed, stripe.place.offset) : step;
}

/* ---- writing ---- */

static size_t move_bytes(struct span *from, uint8_t *to, size_t room)
{
    size_t size = from->size < room ? from->size : room;
    if (size > 0)
        memcpy(to, span_take(from, size), size);
    return size;
}

void packed_write(struct packed *packed, struct span head, struct span body)
{
    struct pieces *pieces = packed->pieces;
    bool compressed = pieces->label.compressed;
    size_t room = compressed ? EXPANDED_SIZE_MAX : STRIPE_SIZE_MAX - seal_size(packed);
    uint8_t *bytes = compressed ? room_aside(packed) : pieces->bytes;
    do {
        size_t size = move_bytes(&head, bytes, room);
        size += move_bytes(&body, bytes + size, room - size);
        if (compressed)
            size = compress(packed, span_of(bytes, size));
        const struct stripe stripe = pieces_next(pieces, (uint32_t)(size + seal_size(packed)), body.size > 0);
        if (seal_size(packed) > 0)
            secret_seal(packed->key, &stripe, pieces->bytes);
        pieces_write(pieces, &stripe);
    } while (body.size > 0);
}

/* ---- opening ---- */

static struct packed *packed_of(struct pieces *pieces)
{
    struct packed *packed = moving_allocate(sizeof *packed);
    *packed = (struct packed){.source = {head_at, body_at},
                              .pieces = pieces,
                              .record.heap = moving_heap(),
                              .aside.heap = moving_heap(),
                              .place = STRIPE_FIRST};
    return packed;
}

struct packed *packed_open(struct pieces *pieces, const struct secret *secret)
{
    struct packed *packed = packed_of(pieces);
    secret_unlock(secret, pieces, packed->key);
    return packed;
}

struct packed *packed_begin(struct pieces *pieces, struct pieces_label shape, const struct secret *secret)
{
    struct packed *packed = packed_of(pieces);
    const struct pieces_label label = secret_label(secret, shape, packed->key);
    pieces_begin(pieces, &label);
    return packed;
}

void packed_close(struct packed *packed)
{
    if (packed->catalogue != NULL && packed->catalogue->spool >= 0)
        close(packed->catalogue->spool);
    heap_free(moving_heap(), packed->catalogue);
    buffer_free(&packed->record);
    buffer_free(&packed->aside);
    ZSTD_freeCCtx(packed->compressor);
    ZSTD_freeDCtx(packed->expander);
    pieces_close(packed->pieces);
    sodium_memzero(packed->key, sizeof packed->key);
    heap_free(moving_heap(), packed);
}
