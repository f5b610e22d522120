/* Writing a checkpoint: a row of steps, each begun when what the one before asked of the disk is complete.
 *
 * FILL, then after checkpoint_finish: LAST frame, HEAD, SYNC, FETCH and VERIFY (a bounded part at each call), RENAME,
 * NAMED, CLEAN (old files go), DONE. At the first failure nothing more is begun; it is reported once the disk
 * holds none of the writer's memory any more. */
#include "base/buffer.h"
#include "base/compare.h"
#include "base/error.h"
#include "base/hash.h"
#include "base/panic.h"
#include "storage/checkpoint_annex.h"
#include "storage/checkpoint_copy.h"
#include "storage/checkpoint_internal.h"

enum { SLOT_COUNT = 2, HASH_SIZE = 8, GAP_HEAD_SIZE = 8 };

enum writer_state {
    STATE_FILL,
    STATE_LAST,
    STATE_HEAD,
    STATE_SYNC,
    STATE_FETCH,
    STATE_VERIFY,
    STATE_RENAME,
    STATE_NAMED,
    STATE_CLEAN,
    STATE_DONE
};

struct checkpoint_writer {
    struct heap *heap;
    struct disk *disk;
    struct checkpoint_head head;
    uint32_t handle, seed;
    bool open;       /* handle is valid */
    enum writer_state state;
    int error;       /* the first failure */
    uint16_t serial; /* of the last request; part of its token */
    struct {
        void *block; /* memory that the disk reads */
        uint16_t serial;
        bool busy;
    } slots[SLOT_COUNT];
    struct buffer tail; /* content that does not fill a frame yet */
    uint64_t frames;    /* written or being written */
    uint64_t content;   /* bytes taken by checkpoint_add */
    uint64_t digest;
    struct buffer hashes; /* of the frames; fewer if there was no memory */
    struct sha256 sha; /* of a sealed one */
    struct buffer list;     /* of an annex that is copied */
    struct annex_copy copy; /* it has a disk from the end of the file's own content on */
    uint64_t verified; /* bytes of frames read back */
    uint8_t *scratch;  /* for reading back */
    void *scratch_block;
    char name[DISK_NAME_SIZE_MAX], name_to[DISK_NAME_SIZE_MAX];
};

/* ---- requests ---- */

static uint64_t writer_token(const struct checkpoint_writer *writer, unsigned slot)
{
    uint64_t value = (uint64_t)writer->head.group << 24 | (uint64_t)writer->slots[slot].serial << 8 | slot;
    return disk_token(DISK_TOKEN_CHECKPOINT, value);
}

static bool writer_busy(const struct checkpoint_writer *writer)
{
    return writer->slots[0].busy || writer->slots[1].busy;
}

static void slot_done(struct checkpoint_writer *writer, unsigned slot, int status)
{
    heap_free(writer->heap, writer->slots[slot].block);
    writer->slots[slot].block = NULL;
    writer->slots[slot].busy = false;
    /* An old file that stays is no failure: its removal is tried again after the next checkpoint. */
    if (status < 0 && writer->state >= STATE_CLEAN)
        writer->state = STATE_DONE;
    else if (status < 0 && writer->error == OK)
        writer->error = status;
}

static void submit_for_any_file(struct checkpoint_writer *writer, struct disk_request *request, void *block)
{
    unsigned slot = writer->slots[0].busy ? 1 : 0;
    invariant(!writer->slots[slot].busy, "a checkpoint has at most two requests under way");
    writer->slots[slot].busy = true;
    writer->slots[slot].block = block;
    writer->slots[slot].serial = ++writer->serial;
    request->token = writer_token(writer, slot);
    int status = writer->disk->submit(writer->disk, request);
    if (status != DISK_PENDING)
        slot_done(writer, slot, status == DISK_DONE ? OK : status);
}

static void writer_submit(struct checkpoint_writer *writer, struct disk_request *request, void *block)
{
    request->handle = writer->handle;
    submit_for_any_file(writer, request, block);
}

/* ---- copying an annex ---- */

static bool copies(const struct checkpoint_writer *writer)
{
    return writer->copy.disk != NULL;
}

static bool looks(const struct checkpoint_writer *writer)
{
    return copies(writer) && (writer->copy.stage == COPY_OPENS || writer->copy.stage == COPY_CHECKS);
}

/* Of own content that is about to be added. */
static bool note_list(struct checkpoint_writer *writer, struct span bytes)
{
    uint64_t at = writer->head.annex.list_at + writer->list.size;
    uint64_t end = smaller(writer->head.annex.list_at + writer->head.annex.list_size, writer->content + bytes.size);
    return at >= end || buffer_append(&writer->list, bytes.data + (at - writer->content), (size_t)(end - at));
}

static int copy_begin(struct checkpoint_writer *writer)
{
    const struct span list = buffer_span(&writer->list);
    if (value_list_frames(list) != writer->head.annex.size / FRAME_CONTENT)
        return ERROR_CORRUPT;
    checkpoint_add_annex(writer, writer->head.annex.list_at, list);
    writer->copy = (struct annex_copy){writer->heap, writer->disk, writer->head.group, list,
                                       .in_use = writer->copy.in_use};
    return checkpoint_digest_close(writer->digest, &writer->head) == writer->head.digest ? OK : ERROR_CORRUPT;
}

static int copy_frames(struct checkpoint_writer *writer, struct span frames)
{
    struct disk_request request;
    void *block;
    invariant(writer->copy.stage == COPY_TAKES, "only what a writer wants is added");
    int result = annex_copy_take(&writer->copy, frames, &request, &block);
    if (result == OK)
        submit_for_any_file(writer, &request, block);
    return result;
}

static void look(struct checkpoint_writer *writer)
{
    struct disk_request request;
    int result = annex_copy_step(&writer->copy, &request);
    if (result > 0)
        submit_for_any_file(writer, &request, NULL);
    else
        writer->error = result;
}

void checkpoint_trust(struct checkpoint_writer *writer, const struct value_files *in_use)
{
    writer->copy.in_use = in_use;
}

struct checkpoint_range checkpoint_wanted(const struct checkpoint_writer *writer)
{
    uint64_t own = checkpoint_own_size(&writer->head);
    if (!copies(writer))
        return (struct checkpoint_range){writer->content, own};
    if (writer->copy.stage == COPY_IS_DONE)
        return (struct checkpoint_range){writer->head.size, writer->head.size};
    if (looks(writer))
        return (struct checkpoint_range){own, own};
    return (struct checkpoint_range){own + annex_copy_offset(&writer->copy), own + annex_copy_end(&writer->copy)};
}

struct span checkpoint_list(const struct checkpoint_writer *writer)
{
    return buffer_span(&writer->list);
}

/* ---- filling ---- */

int checkpoint_begin(struct checkpoint_writer **out, struct heap *heap, struct disk *disk,
                     const struct checkpoint_head *head)
{
    struct checkpoint_writer *writer = heap_alloc_zero(heap, sizeof *writer);
    if (writer == NULL)
        return ERROR_NO_MEMORY;
    writer->heap = heap;
    writer->disk = disk;
    writer->head = *head;
    writer->seed = checkpoint_seed(head);
    sha256_begin(&writer->sha);
    /* Tokens of a writer that was given up for the same group begin elsewhere. */
    writer->serial = (uint16_t)(writer->seed >> 8);
    buffer_init(&writer->tail, heap);
    buffer_init(&writer->hashes, heap);
    buffer_init(&writer->list, heap);
    checkpoint_name(writer->name, head->group, head->index, true);
    checkpoint_name(writer->name_to, head->group, head->index, false);
    struct disk_request request = {.op = DISK_REMOVE, .name = writer->name};
    int result = disk->now(disk, &request);
    if (result == OK)
        result = disk->open(disk, writer->name, true, &writer->handle);
    if (result != OK) {
        heap_free(heap, writer);
        return result;
    }
    writer->open = true;
    *out = writer;
    return OK;
}

bool checkpoint_ready(const struct checkpoint_writer *writer)
{
    return writer->state == STATE_FILL && !(writer->slots[0].busy && writer->slots[1].busy);
}

static void frames_submit(struct checkpoint_writer *writer, uint8_t *memory, void *block, uint64_t first, size_t size)
{
    struct disk_request request = {
        .op = DISK_WRITE, .offset = checkpoint_frame_offset(first), .data = memory, .size = size};
    writer_submit(writer, &request, block);
}

/* Seals the next frame at `frame`, whose content is in place. */
static void frame_seal(struct checkpoint_writer *writer, uint8_t *frame, size_t content)
{
    checkpoint_frame_seal(frame, writer->seed, writer->frames, content);
    uint64_t hash = checkpoint_frame_hash(frame + FRAME_HEADER_SIZE, content);
    writer->digest = hash_mix(writer->digest, hash);
    uint8_t *kept = buffer_grow(&writer->hashes, HASH_SIZE);
    if (kept != NULL)
        store_u64(kept, hash);
    if (writer->head.sealed)
        sha256_add(&writer->sha, frame + FRAME_HEADER_SIZE, content);
    writer->frames++;
}

static int add_own(struct checkpoint_writer *writer, struct span bytes)
{
    writer->content += bytes.size;
    size_t whole = (writer->tail.size + bytes.size) / FRAME_CONTENT;
    if (whole == 0)
        return buffer_append(&writer->tail, bytes.data, bytes.size) ? OK : ERROR_NO_MEMORY;
    void *block;
    uint8_t *memory = disk_memory(writer->heap, whole * FRAME_SIZE, &block);
    if (memory == NULL)
        return ERROR_NO_MEMORY;
    uint64_t first = writer->frames;
    for (size_t i = 0; i < whole; i++) {
        uint8_t *frame = memory + i * FRAME_SIZE;
        size_t old = writer->tail.size, fresh = FRAME_CONTENT - old;
        if (old > 0)
            memcpy(frame + FRAME_HEADER_SIZE, writer->tail.data, old);
        memcpy(frame + FRAME_HEADER_SIZE + old, bytes.data, fresh);
        buffer_clear(&writer->tail);
        bytes = span_of(bytes.data + fresh, bytes.size - fresh);
        frame_seal(writer, frame, FRAME_CONTENT);
    }
    frames_submit(writer, memory, block, first, whole * FRAME_SIZE);
    if (bytes.size > 0 && !buffer_append(&writer->tail, bytes.data, bytes.size))
        return ERROR_NO_MEMORY;
    return OK;
}

int checkpoint_add(struct checkpoint_writer *writer, struct span bytes)
{
    if (writer->error != OK)
        return writer->error;
    invariant(checkpoint_ready(writer), "a piece is added only when the writer is ready");
    if (copies(writer))
        return copy_frames(writer, bytes);
    int result = note_list(writer, bytes) ? add_own(writer, bytes) : ERROR_NO_MEMORY;
    bool annex_follows = writer->head.annex.size != 0 && writer->content == checkpoint_own_size(&writer->head);
    return result == OK && annex_follows ? copy_begin(writer) : result;
}

/* ---- increments and annexes ---- */

bool checkpoint_take_base(struct checkpoint_writer *writer, struct checkpoint_base *out)
{
    invariant(writer->state == STATE_DONE && writer->head.base.index == 0, "a base is whole and durable");
    if (writer->hashes.size != writer->frames * HASH_SIZE)
        return false;
    *out = (struct checkpoint_base){.head = writer->head, .hashes = writer->hashes};
    buffer_init(&writer->hashes, writer->heap);
    return true;
}

void checkpoint_base_free(struct checkpoint_base *base)
{
    if (base->hashes.heap != NULL)
        buffer_free(&base->hashes);
    *base = (struct checkpoint_base){0};
}

size_t checkpoint_filling(uint64_t size)
{
    return (size_t)((FRAME_CONTENT - size % FRAME_CONTENT) % FRAME_CONTENT);
}

bool checkpoint_gap_write(const struct checkpoint_base *base, uint64_t size, struct buffer *out)
{
    size_t filling = checkpoint_filling(size + GAP_HEAD_SIZE);
    uint8_t *at = buffer_grow(out, GAP_HEAD_SIZE + filling);
    if (at == NULL)
        return false;
    store_u64(at, filling + base->head.part_size + base->head.table_size);
    memset(at + GAP_HEAD_SIZE, 0, filling);
    return true;
}

void checkpoint_add_base(struct checkpoint_writer *writer, const struct checkpoint_base *base)
{
    invariant(writer->content % FRAME_CONTENT == 0 && !writer->head.sealed,
              "an increment has full frames, and no seal");
    writer->head.base.index = base->head.index;
    writer->head.base.size = base->head.size;
    writer->head.base.digest = base->head.digest;
    for (size_t at = 0; at < base->hashes.size; at += HASH_SIZE)
        writer->digest = hash_mix(writer->digest, load_u64(base->hashes.data + at));
}

void checkpoint_add_annex(struct checkpoint_writer *writer, uint64_t list_at, struct span list)
{
    invariant(writer->content % FRAME_CONTENT == 0 && !writer->head.sealed && writer->head.base.index == 0,
              "a checkpoint with an annex has full frames, and neither a seal nor a base");
    writer->head.annex.size = value_list_frames(list) * FRAME_CONTENT;
    writer->head.annex.list_at = list_at;
    writer->head.annex.list_size = list.size;
    writer->digest = annex_digest(writer->digest, list);
}

/* ---- finishing ---- */

static int last_begin(struct checkpoint_writer *writer)
{
    size_t content = writer->tail.size;
    if (content == 0)
        return OK;
    void *block;
    uint8_t *memory = disk_memory(writer->heap, checkpoint_frame_size(content), &block);
    if (memory == NULL)
        return ERROR_NO_MEMORY;
    memcpy(memory + FRAME_HEADER_SIZE, writer->tail.data, content);
    uint64_t first = writer->frames;
    frame_seal(writer, memory, content);
    buffer_free(&writer->tail);
    frames_submit(writer, memory, block, first, checkpoint_frame_size(content));
    return OK;
}

static int head_begin(struct checkpoint_writer *writer)
{
    uint64_t digest = checkpoint_digest_close(writer->digest, &writer->head);
    if (writer->head.digest != 0 && writer->head.digest != digest)
        return ERROR_CORRUPT; /* these are not the bytes that were announced */
    writer->head.digest = digest;
    struct sha256_seal wanted = writer->head.seal;
    if (writer->head.sealed)
        checkpoint_seal_close(&writer->sha, &writer->head);
    if (wanted.size != 0 && !sha256_seal_equal(&wanted, &writer->head.seal))
        return ERROR_CORRUPT;
    void *block;
    uint8_t *memory = disk_memory(writer->heap, FILE_HEAD_SIZE, &block);
    if (memory == NULL)
        return ERROR_NO_MEMORY;
    checkpoint_head_encode(&writer->head, memory);
    struct disk_request request = {.op = DISK_WRITE, .data = memory, .size = FILE_HEAD_SIZE};
    writer_submit(writer, &request, block);
    return OK;
}

static int verify_begin(struct checkpoint_writer *writer)
{
    uint64_t all = checkpoint_frames_size(writer->content);
    size_t size = all < VERIFY_SIZE ? (size_t)all : VERIFY_SIZE;
    if (size < FILE_HEAD_SIZE)
        size = FILE_HEAD_SIZE;
    writer->scratch = disk_memory(writer->heap, size, &writer->scratch_block);
    if (writer->scratch == NULL)
        return ERROR_NO_MEMORY;
    struct checkpoint_head head;
    int result = writer->disk->read(writer->disk, writer->handle, 0, writer->scratch, FILE_HEAD_SIZE);
    if (result == OK)
        result = checkpoint_head_decode(writer->scratch, &head);
    if (result == OK && (head.digest != writer->head.digest || head.size != writer->head.size))
        result = ERROR_CORRUPT;
    return result;
}

static size_t next_part_size(const struct checkpoint_writer *writer)
{
    uint64_t left = checkpoint_frames_size(writer->content) - writer->verified;
    return left < VERIFY_SIZE ? (size_t)left : VERIFY_SIZE;
}

/* A cache would show what was written even if the medium has lost it. The first part includes the file's head. */
static void fetch_begin(struct checkpoint_writer *writer)
{
    uint64_t end = FILE_HEAD_SIZE + writer->verified + next_part_size(writer);
    uint64_t offset = writer->verified == 0 ? 0 : FILE_HEAD_SIZE + writer->verified;
    struct disk_request request = {.op = DISK_FETCH, .offset = offset, .size = (size_t)(end - offset)};
    writer_submit(writer, &request, NULL);
}

/* Reads the next part back. */
static int verify_part(struct checkpoint_writer *writer)
{
    size_t size = next_part_size(writer);
    if (size == 0)
        return OK;
    int result = writer->disk->read(writer->disk, writer->handle, FILE_HEAD_SIZE + writer->verified, writer->scratch,
                                    size);
    for (size_t at = 0; result == OK && at < size; at += FRAME_SIZE) {
        uint64_t frame = (writer->verified + at) / FRAME_SIZE;
        uint64_t before = frame * FRAME_CONTENT;
        uint64_t content = writer->content - before < FRAME_CONTENT ? writer->content - before : FRAME_CONTENT;
        result = checkpoint_frame_check(writer->scratch + at, writer->seed, frame, (size_t)content);
    }
    writer->verified += size;
    return result;
}

static void rename_begin(struct checkpoint_writer *writer)
{
    writer->disk->close(writer->disk, writer->handle);
    writer->open = false;
    struct disk_request request = {.op = DISK_RENAME, .name = writer->name, .name_to = writer->name_to};
    writer_submit(writer, &request, NULL);
}

/* Removes one of the files that are older than those kept; true when there is none. */
static bool clean_begin(struct checkpoint_writer *writer)
{
    uint64_t indexes[KEPT_FILES_MAX + 1];
    uint32_t count = 0, place = 0;
    if (checkpoint_indexes(writer->disk, writer->head.group, false, indexes, KEPT_FILES_MAX + 1, &count) != OK)
        return true;
    while (place < count && checkpoint_is_kept(&writer->head, place, indexes[place]))
        place++;
    if (place == count)
        return true;
    checkpoint_name(writer->name, writer->head.group, indexes[place], false);
    struct disk_request request = {.op = DISK_REMOVE, .name = writer->name};
    writer_submit(writer, &request, NULL);
    return false;
}

/* Begins the state's work and moves to the next state. */
static int state_begin(struct checkpoint_writer *writer)
{
    struct disk_request sync = {.op = DISK_SYNC};
    int result = OK;
    switch (writer->state) {
    case STATE_FILL:
    case STATE_DONE:
        return OK;
    case STATE_LAST:
        writer->state = STATE_HEAD;
        return last_begin(writer);
    case STATE_HEAD:
        writer->state = STATE_SYNC;
        return head_begin(writer);
    case STATE_SYNC:
        writer->state = STATE_FETCH;
        writer_submit(writer, &sync, NULL);
        return OK;
    case STATE_FETCH:
        writer->state = STATE_VERIFY;
        fetch_begin(writer);
        return OK;
    case STATE_VERIFY:
        result = writer->scratch == NULL ? verify_begin(writer) : OK;
        if (result == OK)
            result = verify_part(writer);
        writer->state = next_part_size(writer) == 0 ? STATE_RENAME : STATE_FETCH;
        return result;
    case STATE_RENAME:
        writer->state = STATE_NAMED;
        rename_begin(writer);
        return OK;
    case STATE_NAMED:
        writer->state = STATE_CLEAN;
        return OK;
    case STATE_CLEAN:
        if (clean_begin(writer))
            writer->state = STATE_DONE;
        return OK;
    }
    return result;
}

/* Goes on as far as nothing is awaited, with at most one part read back. */
static int writer_advance(struct checkpoint_writer *writer)
{
    bool verified = false;
    while (!writer_busy(writer) && writer->error == OK && writer->state != STATE_FILL && writer->state != STATE_DONE &&
           !verified) {
        verified = writer->state == STATE_VERIFY;
        int result = state_begin(writer);
        if (result != OK && writer->error == OK)
            writer->error = result;
    }
    if (writer_busy(writer))
        return 0;
    if (writer->error != OK)
        return writer->error;
    return writer->state == STATE_DONE;
}

int checkpoint_finish(struct checkpoint_writer *writer, const struct checkpoint_head *head)
{
    invariant(writer->state == STATE_FILL, "a checkpoint is finished once");
    writer->head.keep_from = head->keep_from;
    writer->head.part_size = head->part_size;
    writer->head.table_size = head->table_size;
    writer->head.digest = head->digest;
    writer->head.seal = head->seal;
    writer->head.size = writer->content + writer->head.base.size + writer->head.annex.size;
    bool sizes_right = (head->size == 0 || head->size == writer->head.size) && head->part_size <= writer->content &&
                       head->table_size <= writer->content - head->part_size;
    if (!sizes_right && writer->error == OK)
        writer->error = ERROR_CORRUPT;
    writer->state = STATE_LAST;
    return writer_advance(writer);
}

bool checkpoint_busy(const struct checkpoint_writer *writer)
{
    return writer_busy(writer);
}

bool checkpoint_wants_step(const struct checkpoint_writer *writer)
{
    return !writer_busy(writer) && (writer->state != STATE_FILL || writer->error != OK || looks(writer));
}

uint64_t checkpoint_verified_bytes(const struct checkpoint_writer *writer)
{
    return writer->verified;
}

int checkpoint_complete(struct checkpoint_writer *writer, uint64_t token_value, int status)
{
    unsigned slot = (unsigned)(token_value & 0xff);
    if (slot >= SLOT_COUNT || !writer->slots[slot].busy ||
        disk_token_value(writer_token(writer, slot)) != token_value)
        return 0; /* somebody else's */
    slot_done(writer, slot, status);
    return writer_advance(writer);
}

int checkpoint_step(struct checkpoint_writer *writer)
{
    if (looks(writer) && !writer_busy(writer) && writer->error == OK)
        look(writer);
    return writer_advance(writer);
}

const struct checkpoint_head *checkpoint_written(const struct checkpoint_writer *writer)
{
    return &writer->head;
}

void checkpoint_writer_free(struct checkpoint_writer *writer)
{
    if (writer->open)
        writer->disk->close(writer->disk, writer->handle);
    if (writer->state <= STATE_NAMED) {
        struct disk_request request = {.op = DISK_REMOVE, .name = writer->name};
        /* A leftover is removed at the next opening. */
        (void)writer->disk->now(writer->disk, &request);
    }
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        heap_free(writer->heap, writer->slots[slot].block);
    heap_free(writer->heap, writer->scratch_block);
    buffer_free(&writer->tail);
    buffer_free(&writer->hashes);
    annex_copy_close(&writer->copy);
    buffer_free(&writer->list);
    heap_free(writer->heap, writer);
}
