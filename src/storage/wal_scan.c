/* Finding records and marks in the bytes of a segment, whatever those bytes are. */
#include "storage/wal_internal.h"

/* Decodes what may be a header; true when it looks like an item of ours that ends within the view. */
static bool header_plausible(const struct wal_view *view, uint64_t offset, struct wal_item *out)
{
    if (offset > view->size || view->size - offset < HEADER_SIZE)
        return false;
    struct header *header = &out->header;
    header_decode(view->bytes + offset, header);
    out->record = header->kind == HEADER_RECORD;
    bool mark = header->kind == HEADER_NODE && header->type == WAL_MARK_TYPE && header->length == 0;
    if (header->magic != HEADER_MAGIC || header->version != HEADER_VERSION || header->sender != view->node ||
        !(out->record || mark) || header->sequence - 1 >= WAL_NUMBER_MAX || header->synced > header->sequence ||
        (out->record && header->position - 1 >= WAL_NUMBER_MAX))
        return false;
    out->offset = offset;
    out->end = offset + wal_record_span(header->length);
    return out->end <= view->size;
}

static bool any_bad(const struct wal_view *view, uint64_t first, uint64_t end)
{
    for (uint64_t block = first / WAL_BLOCK_SIZE; view->bad != NULL && block * WAL_BLOCK_SIZE < end; block++)
        if (block * WAL_BLOCK_SIZE < view->size && view->bad[block])
            return true;
    return false;
}

static bool is_whole(const struct wal_view *view, uint64_t offset, struct wal_item *out)
{
    /* What stands for a block that cannot be read are zeros, which may be right by chance. */
    if (!header_plausible(view, offset, out) || any_bad(view, offset, out->end))
        return false;
    out->body = span_of(view->bytes + offset + HEADER_SIZE, out->header.length);
    uint32_t crc = header_crc(view->seed, view->bytes + offset, out->body, span_of(NULL, 0));
    return crc == out->header.crc;
}

/* A record that was cut may lack just a byte or two, in the block at which the next life begins to write. That life's
 * mark may begin with the same bytes by chance. Longer ends are left alone: a client could forge a mark in one. */
static bool ends_in_a_mark(const struct wal_view *view, const struct wal_item *item)
{
    struct wal_item mark;
    return item->end % WAL_BLOCK_SIZE == 8 && is_whole(view, item->end - 8, &mark) && !mark.record;
}

bool wal_item_at(const struct wal_view *view, uint64_t offset, struct wal_item *out)
{
    return is_whole(view, offset, out) && !ends_in_a_mark(view, out);
}

bool wal_item_next(const struct wal_view *view, uint64_t *offset, struct wal_item *out)
{
    while (*offset < view->size) {
        if (wal_item_at(view, *offset, out)) {
            *offset = out->end;
            return true;
        }
        *offset = (*offset / WAL_BLOCK_SIZE + 1) * WAL_BLOCK_SIZE;
    }
    return false;
}

bool wal_view_unreadable(const struct wal_view *view, uint64_t offset)
{
    if (view->bad == NULL)
        return false;
    struct wal_item item;
    if (header_plausible(view, offset, &item) && any_bad(view, offset, item.end))
        return true;
    /* The next write would begin at the next block at the latest. */
    return any_bad(view, offset, wal_round_up(offset, WAL_BLOCK_SIZE) + 1);
}

/* The item that comes next, of that life or a later one: older ones left remnants of what was cut long ago. */
static bool has_next(const struct wal_view *view, uint64_t offset, const struct wal_next *next, struct wal_item *out)
{
    return header_plausible(view, offset, out) && out->header.sequence == next->sequence &&
           out->header.incarnation >= next->incarnation;
}

static bool within_a_block(const struct wal_item *item)
{
    return item->offset / WAL_BLOCK_SIZE == (item->end - 1) / WAL_BLOCK_SIZE;
}

/* Nothing but zeros before `end`, as far as the view goes. */
static bool is_blank(const struct wal_view *view, uint64_t offset, uint64_t end)
{
    if (end > view->size)
        end = view->size;
    if (offset >= end)
        return true;
    const uint8_t *bytes = view->bytes + offset;
    return bytes[0] == 0 && memcmp(bytes, bytes + 1, end - offset - 1) == 0;
}

bool wal_view_spoilt(const struct wal_view *view, uint64_t offset, const struct wal_next *next)
{
    struct wal_item item;
    uint64_t block = wal_round_up(offset, WAL_BLOCK_SIZE);
    if (offset < block && has_next(view, offset, next, &item))
        return within_a_block(&item);
    /* Of a header that reaches into the next block, just its beginning may be there. */
    if (block - offset >= HEADER_SIZE && !is_blank(view, offset, block - HEADER_SIZE + 1))
        return true;
    if (has_next(view, block, next, &item))
        return within_a_block(&item);
    return has_next(view, block + HEADER_SIZE, next, &item); /* behind a mark that is none */
}

bool wal_view_begins(const struct wal_view *view, uint64_t offset, const struct wal_next *next)
{
    struct wal_item item;
    return has_next(view, offset, next, &item);
}

bool wal_view_replaces(const struct wal_view *view, const struct wal_item *record)
{
    struct wal_item item;
    uint64_t at = record->end, block = wal_round_up(at, WAL_BLOCK_SIZE);
    if (!header_plausible(view, block, &item) || item.header.incarnation <= record->header.incarnation ||
        item.header.sequence > record->header.sequence || item.record || !is_whole(view, block, &item))
        return false;
    while (at < block && wal_item_at(view, at, &item))
        at = item.end;
    return at <= block; /* else that mark is a part of some client's value */
}

uint64_t wal_view_torn_size(const struct wal_view *view, uint64_t offset)
{
    struct wal_item item;
    return header_plausible(view, offset, &item) ? item.end - offset : 0;
}
