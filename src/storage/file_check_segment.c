/* Checking a segment of the log (file_check.h), and getting rid of one that is damaged.
 *
 * The walk is that of recovery (wal.c): an item lies behind the one before it or at the beginning of a block, and
 * behind anything invalid the walk goes on at the next block. The segment is whole if that finds all of its sequences
 * in their order. A record may be far larger than a piece, so its checksum is carried from one piece to the next.
 *
 * What follows the records, and all of a spare, only has to be readable. The exception is the padding of the log's last
 * write: recovery takes anything but zeros there for damage, so that block is compared with the segment's image. */
#include "base/crc32c.h"
#include "base/error.h"
#include "base/sorted.h"
#include "storage/file_check.h"
#include "storage/wal_internal.h"

static uint64_t block_behind(uint64_t offset)
{
    return (offset / WAL_BLOCK_SIZE + 1) * WAL_BLOCK_SIZE;
}

static void ask_for_piece(struct file_check *check)
{
    check->offset = check->segment.at / WAL_BLOCK_SIZE * WAL_BLOCK_SIZE;
    uint64_t left = check->end - check->offset;
    check->size = left < FILE_CHECK_PIECE_BYTES ? (size_t)left : FILE_CHECK_PIECE_BYTES;
}

/* ---- what holds no records ---- */

/* No piece lies on both sides of `end`, behind which the log may write. */
static void ask_for_rest(struct file_check *check, uint64_t offset)
{
    uint64_t end = offset < check->end ? check->end : check->segment.file_size;
    uint64_t left = offset < end ? end - offset : 0;
    check->offset = offset;
    check->size = left < FILE_CHECK_PIECE_BYTES ? (size_t)left : FILE_CHECK_PIECE_BYTES;
}

static int take_rest(struct file_check *check, const uint8_t *piece)
{
    uint64_t piece_end = check->offset + check->size;
    if (check->segment.knows_last_block && piece_end == check->end &&
        crc32c(0, piece + check->size - WAL_BLOCK_SIZE, WAL_BLOCK_SIZE) != check->segment.last_block_crc)
        return ERROR_CORRUPT;
    ask_for_rest(check, piece_end);
    return OK;
}

void file_check_renamed(struct file_check *check)
{
    check->take = take_rest;
    check->end = 0;
    ask_for_rest(check, check->offset);
}

bool file_check_avoid_writes(struct file_check *check, const struct wal *wal, uint32_t number)
{
    const struct wal_segment *segment = wal_segment_find(wal, number);
    if (segment == NULL || check->offset < check->end || check->offset >= segment->begun)
        return false;
    ask_for_rest(check, segment->begun);
    return true;
}

bool wal_spare_head_misleads(const uint8_t block[DISK_ALIGNMENT])
{
    struct wal_head head;
    int result = wal_head_decode(block, &head);
    return result != OK && result != ERROR_NOT_FOUND;
}

/* ---- records ---- */

/* A record that an opening has cut may be whole now. The mark behind it then names a sequence that was counted. */
static bool take_step_back(struct file_check *check, const uint8_t *block)
{
    struct header mark;
    header_decode(block, &mark);
    if (mark.magic != HEADER_MAGIC || mark.kind != HEADER_NODE || mark.sequence >= check->segment.sequence ||
        mark.crc != header_crc(check->seed, block, span_of(NULL, 0), span_of(NULL, 0)))
        return false;
    check->segment.sequence = mark.sequence;
    return true;
}

static void take_header(struct file_check *check, const uint8_t *bytes)
{
    struct header header;
    uint64_t at = check->segment.at, within = at % WAL_BLOCK_SIZE;
    if (within <= 8 && take_step_back(check, bytes - within)) { /* the record's last bytes may be the mark's first */
        check->segment.at = at - within + HEADER_SIZE;
        return;
    }
    header_decode(bytes, &header);
    if (header.magic != HEADER_MAGIC || header.sequence != check->segment.sequence ||
        wal_record_span(header.length) > check->end - at) {
        check->segment.at = block_behind(at);
        return;
    }
    check->segment.item_offset = at;
    check->segment.item_end = at + HEADER_SIZE + header.length;
    check->segment.is_record = header.kind == HEADER_RECORD;
    check->segment.crc = header_crc(check->seed, bytes, span_of(NULL, 0), span_of(NULL, 0));
    check->segment.crc_stated = header.crc;
    check->segment.at = at + HEADER_SIZE;
}

/* False: the body goes on in the next piece. */
static bool take_body(struct file_check *check, const uint8_t *bytes, uint64_t piece_end)
{
    uint64_t end = check->segment.item_end < piece_end ? check->segment.item_end : piece_end;
    check->segment.crc = crc32c(check->segment.crc, bytes, (size_t)(end - check->segment.at));
    check->segment.at = end;
    if (end < check->segment.item_end)
        return false;
    bool is_valid = check->segment.crc == check->segment.crc_stated;
    check->segment.sequence += is_valid && check->segment.is_record;
    check->segment.at = is_valid ? wal_round_up(end, 8) : block_behind(check->segment.item_offset);
    check->segment.item_end = 0;
    return true;
}

static int take_records(struct file_check *check, const uint8_t *piece)
{
    uint64_t piece_end = check->offset + check->size;
    if (check->segment.at == 0) {
        struct wal_head head;
        if (check->segment.has_head && (wal_head_decode(piece, &head) != OK || head.number != check->segment.number))
            return ERROR_CORRUPT;
        check->segment.at = WAL_BLOCK_SIZE;
    }
    while (check->segment.sequence < check->segment.end_sequence) {
        uint64_t at = check->segment.at;
        bool in_body = check->segment.item_end != 0;
        if (!in_body && at + HEADER_SIZE > check->end)
            return ERROR_CORRUPT;
        if (!in_body && at >= check->offset && at + HEADER_SIZE <= piece_end) {
            take_header(check, piece + (at - check->offset));
        } else if (!in_body || !take_body(check, piece + (at - check->offset), piece_end)) {
            ask_for_piece(check);
            return OK;
        }
    }
    check->take = take_rest;
    return take_rest(check, piece);
}

/* What is being written is not read: a mirror would find its two sides different. */
static uint64_t written_end(const struct wal *wal, const struct wal_segment *segment)
{
    uint64_t end = segment->image != NULL ? segment->begun : segment->size;
    for (size_t i = 0; i < wal->request_count; i++) {
        const struct wal_request *request = wal->requests[i];
        if (request->kind == WAL_REQUEST_WRITE && request->segment == segment && request->offset < end)
            end = request->offset;
    }
    return end;
}

void file_check_segment(struct file_check *out, const struct wal *wal, uint32_t number)
{
    const struct wal_segment *segment = wal_segment_find(wal, number);
    *out = (struct file_check){.take = take_rest, .segment = {.file_size = wal->options.segment_bytes}};
    if (segment != NULL) {
        out->end = written_end(wal, segment);
        out->seed = segment->seed;
        out->segment.number = number;
        out->segment.file_size = segment->size;
        out->segment.has_head = segment->head_durable;
        out->segment.sequence = segment->first_sequence;
        out->segment.end_sequence = segment->end_sequence < wal->synced_sequence ? segment->end_sequence
                                                                                 : wal->synced_sequence;
        /* Before the first write of this start, the last block may hold the rest of a torn one. */
        out->segment.knows_last_block = segment == wal_current(wal) && segment->image != NULL && out->end > 0 &&
                                        wal->batches[wal->batch_first].serial > 1;
        if (out->segment.knows_last_block)
            out->segment.last_block_crc = crc32c(0, segment->image + out->end - WAL_BLOCK_SIZE, WAL_BLOCK_SIZE);
    }
    if (out->end > 0 && out->segment.sequence < out->segment.end_sequence)
        out->take = take_records;
    ask_for_rest(out, 0);
}

/* ---- the log's files ---- */

enum wal_use wal_use_of(const struct wal *wal, uint32_t number)
{
    const struct wal_segment *segment = wal_segment_find(wal, number);
    if (segment != NULL)
        return segment->unfiled ? WAL_USE_NONE : WAL_USE_SEGMENT;
    for (uint32_t i = 0; i < wal->spare_count; i++)
        if (wal->spares[i].number == number)
            return WAL_USE_SPARE;
    for (size_t i = 0; i < wal->request_count; i++)
        if (wal->requests[i]->kind == WAL_REQUEST_RENAME && wal->requests[i]->number == number)
            return WAL_USE_RENAMING;
    return WAL_USE_NONE;
}

void wal_list_files(const struct wal *wal, void (*visit)(void *context, uint32_t number), void *context)
{
    for (size_t i = 0; i < wal->request_count; i++)
        if (wal->requests[i]->kind == WAL_REQUEST_RENAME)
            visit(context, wal->requests[i]->number);
    for (uint32_t i = 0; i < wal->spare_count; i++)
        visit(context, wal->spares[i].number);
    for (size_t i = 0; i < wal->segment_count; i++)
        if (!wal->segments[i]->unfiled)
            visit(context, wal->segments[i]->number);
}

void wal_watch_renames(struct wal *wal, void (*renamed)(void *context, uint32_t from, uint32_t to), void *context)
{
    wal->renamed = renamed;
    wal->renamed_context = context;
}

void wal_watch_reads(struct wal *wal, wal_unreadable_fn *unreadable, void *context)
{
    wal->unreadable = unreadable;
    wal->unreadable_context = context;
}

void wal_segment_name(char out[DISK_NAME_SIZE_MAX], uint32_t number)
{
    wal_name(out, "log", number);
}

bool wal_segment_of(const char *name, uint32_t *number)
{
    return wal_name_parse(name, "log", number);
}

/* The files of older segments may be closed, to spare descriptors. */
bool wal_find_truncated(const struct wal *wal, uint32_t *number)
{
    enum { YOUNGEST = 8 };
    for (size_t age = 1; age <= YOUNGEST && age <= wal->segment_count; age++) {
        const struct wal_segment *segment = wal->segments[wal->segment_count - age];
        uint64_t size;
        *number = segment->number;
        if (!segment->unfiled && wal->disk->size(wal->disk, segment->handle, &size) == OK && size < segment->size)
            return true;
    }
    return false;
}

bool wal_segment_number(const struct wal *wal, uint32_t place, uint32_t *number)
{
    if (place < wal->segment_count)
        *number = wal->segments[place]->number;
    return place < wal->segment_count;
}

bool wal_has_segment(const struct wal *wal, uint32_t number)
{
    return wal_segment_find(wal, number) != NULL;
}

bool wal_is_recycling(const struct wal *wal)
{
    return wal->recycling;
}

void wal_segment_close(struct wal *wal, uint32_t number)
{
    struct wal_segment *segment = wal_segment_find(wal, number);
    if (segment != NULL)
        segment->closed = true;
}

uint64_t wal_position_behind(const struct wal *wal, uint32_t group, uint32_t number)
{
    const struct wal_group *found = wal_group_find(wal, group);
    uint64_t low = found != NULL ? found->first : 0;
    sorted_search(low, found != NULL ? found->next : 0, wal_index_at(found, middle)->segment <= number);
    return low;
}
