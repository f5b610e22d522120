/* Reading a checkpoint for SYNC (state_reader.h).
 *
 * Values go cold in the order of their keys' hashes, which is also that of a checkpoint. So its places lead through a
 * few files side by side, and a *window* for each saves most reads. */
#include "front/resp/sync/state_reader.h"

#include "base/compare.h"
#include "base/error.h"
#include "base/hash.h"
#include "node/backup/node_backup.h"
#include "node/node_cold.h"
#include "storage/checkpoint.h"
#include "storage/value_files.h"

enum { WINDOWS = 32, SIZE_SIZE = 4 };
enum { PLACED_RECORD_SIZE_MIN = 32 };
enum { FRAME_VALUE_BYTES = VALUE_FRAME_BYTES / DISK_ALIGNMENT * VALUE_BLOCK_CONTENT };

struct window {
    uint64_t offset;
    struct buffer piece; /* of node_backup_state */
};

struct state_reader {
    struct node *node;
    uint64_t index, reads;
    int error;
    enum { READS_HEAD, SEEKS_LIST, READS_SERVICE } stage;
    bool is_wrapped;
    uint64_t size, begin;  /* of the state, and where the service's bytes or their first wrapping begin */
    uint64_t offset, left; /* of the next byte, and of the bytes in this wrapping */
    struct buffer list;    /* of value files */
    uint64_t frames_at;
    struct cold_door door;
    struct window windows[WINDOWS];
};

/* ---- bytes by their offset ---- */

static bool fail(struct state_reader *reader, int error)
{
    reader->error = reader->error != OK ? reader->error : error;
    return false;
}

static struct span window_from(const struct window *window, uint64_t offset)
{
    size_t size = window->piece.size > 0 ? window->piece.size - STATE_PIECE_HEAD_SIZE : 0;
    if (offset < window->offset || offset - window->offset >= size)
        return (struct span){};
    size_t at = (size_t)(offset - window->offset);
    return span_of(window->piece.data + STATE_PIECE_HEAD_SIZE + at, size - at);
}

/* Empty after an error. It replaces a random window, since a cycle through more files would defeat any order. */
static struct span bytes_at(struct state_reader *reader, uint64_t offset)
{
    uint32_t count = reader->is_wrapped ? WINDOWS : 1;
    for (uint32_t i = 0; i < count; i++)
        if (window_from(&reader->windows[i], offset).size > 0)
            return window_from(&reader->windows[i], offset);
    struct window *window = &reader->windows[hash_mix(reader->index, reader->reads++) % count];
    window->offset = offset;
    buffer_clear(&window->piece);
    int error = node_backup_state(reader->node, 0, reader->index, offset, &window->piece);
    if (error != OK || window_from(window, offset).size == 0) {
        buffer_clear(&window->piece);
        (void)fail(reader, error != OK ? error : ERROR_CORRUPT);
    }
    return window_from(window, offset);
}

static bool copy(struct state_reader *reader, uint64_t offset, uint8_t *out, size_t size)
{
    for (size_t done = 0, count; done < size; done += count) {
        struct span bytes = bytes_at(reader, offset + done);
        if ((count = (size_t)smaller(bytes.size, size - done)) == 0)
            return false;
        memcpy(out + done, bytes.data, count);
    }
    return true;
}

/* These two go on from reader.offset. The first gives 0 after an error. */
static uint32_t take_size(struct state_reader *reader)
{
    uint8_t bytes[SIZE_SIZE];
    reader->offset += SIZE_SIZE;
    return copy(reader, reader->offset - SIZE_SIZE, bytes, SIZE_SIZE) ? load_u32(bytes) : 0;
}

static bool take_bytes(struct state_reader *reader, size_t size, struct buffer *out)
{
    uint8_t *to = size > 0 ? buffer_grow(out, size) : nullptr;
    reader->offset += size;
    return size == 0 || (to != nullptr ? copy(reader, reader->offset - size, to, size) : fail(reader, ERROR_NO_MEMORY));
}

/* ---- cold values ---- */

static bool try_read(void *context, uint64_t place, uint8_t *out, size_t size)
{
    struct state_reader *reader = context;
    struct span rest = buffer_span(&reader->list);
    struct listed_file file = {};
    uint64_t first_frame = 0;
    bool is_listed;
    while ((is_listed = value_list_next(&rest, &file)) && file.number != value_place_number(place))
        first_frame += value_frames_of(file.size);
    if (!is_listed)
        return fail(reader, ERROR_CORRUPT);
    /* A place counts the checksums of a file's blocks, which frames lack. */
    uint64_t at = (uint64_t)((uint32_t)place / DISK_ALIGNMENT) * VALUE_BLOCK_CONTENT + (uint32_t)place % DISK_ALIGNMENT;
    for (size_t done = 0, count; done < size; done += count, at += count) {
        uint64_t frame_at = reader->frames_at + (first_frame + at / FRAME_VALUE_BYTES) * CHECKPOINT_FRAME_CONTENT;
        count = (size_t)smaller(size - done, FRAME_VALUE_BYTES - at % FRAME_VALUE_BYTES);
        if (!copy(reader, frame_at + at % FRAME_VALUE_BYTES, out + done, count))
            return false;
    }
    return true;
}

static uint64_t claim(void *, uint64_t place, size_t)
{
    return place;
}

static void release(void *, uint64_t, size_t)
{
}

/* ---- the service's bytes ---- */

/* A checkpoint begins with the node's own tables. */
static void read_head(struct state_reader *reader)
{
    if (bytes_at(reader, 0).size == 0)
        return;
    reader->size = load_u64(reader->windows[0].piece.data);
    reader->offset = reader->begin = load_u64(reader->windows[0].piece.data + 8);
    reader->is_wrapped = reader->size - reader->begin >= SIZE_SIZE && take_size(reader) == ANNEX_MAGIC;
    reader->stage = reader->is_wrapped ? SEEKS_LIST : READS_SERVICE;
    reader->begin += reader->is_wrapped ? SIZE_SIZE : 0;
    state_reader_rewind(reader);
}

/* Passes over one wrapping, or reads the list behind the last. */
static void seek_list(struct state_reader *reader)
{
    uint32_t size = take_size(reader);
    reader->offset += size;
    if (size > 0)
        return;
    size = take_size(reader);
    uint32_t filling = take_size(reader);
    (void)take_bytes(reader, size, &reader->list);
    reader->frames_at = reader->offset + filling;
    reader->stage = READS_SERVICE;
    state_reader_rewind(reader);
}

static bool read_service(struct state_reader *reader, struct buffer *out)
{
    if (reader->left == 0 && reader->is_wrapped)
        reader->left = take_size(reader);
    size_t size = (size_t)smaller(reader->left, reader->is_wrapped ? PLACED_RECORD_SIZE_MIN : BACKUP_PIECE_BYTES);
    reader->left -= size;
    return size > 0 && take_bytes(reader, size, out);
}

bool state_reader_next(struct state_reader *reader, struct buffer *out)
{
    buffer_clear(out);
    if (reader->error != OK)
        return false;
    if (reader->stage == READS_SERVICE)
        return read_service(reader, out);
    (reader->stage == READS_HEAD ? read_head : seek_list)(reader);
    return reader->error == OK;
}

void state_reader_rewind(struct state_reader *reader)
{
    reader->offset = reader->begin;
    reader->left = reader->is_wrapped ? 0 : reader->size - reader->begin;
}

/* ---- the reader ---- */

struct state_reader *state_reader_create(struct node *node, struct heap *heap, uint64_t index)
{
    struct state_reader *reader = heap_alloc(heap, sizeof *reader);
    if (reader == nullptr)
        return nullptr;
    *reader = (struct state_reader){.node = node,
                                    .index = index,
                                    .stage = index == 0 ? READS_SERVICE : READS_HEAD,
                                    .list.heap = heap,
                                    .door = {reader, .release = release, .try_read = try_read, .claim = claim}};
    for (uint32_t i = 0; i < WINDOWS; i++)
        buffer_init(&reader->windows[i].piece, heap);
    return reader;
}

void state_reader_free(struct state_reader *reader)
{
    if (reader == nullptr)
        return;
    struct heap *heap = reader->list.heap;
    for (uint32_t i = 0; i < WINDOWS; i++)
        buffer_free(&reader->windows[i].piece);
    buffer_free(&reader->list);
    heap_free(heap, reader);
}

const struct cold_door *state_reader_door(const struct state_reader *reader)
{
    return &reader->door;
}

int state_reader_error(const struct state_reader *reader)
{
    return reader->error;
}

uint64_t state_reader_reads(const struct state_reader *reader)
{
    return reader->reads;
}

void state_reader_hold(struct state_reader *reader)
{
    struct buffer piece = {.heap = reader->list.heap};
    if (reader->index != 0)
        (void)node_backup_state(reader->node, 0, reader->index, 0, &piece);
    buffer_free(&piece);
}
