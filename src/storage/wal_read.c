/* Reading records back: from the image of a young segment, else from the disk. */
#include "base/error.h"
#include "base/heap_move.h"
#include "storage/wal_cold.h"
#include "storage/wal_internal.h"

enum { READ_AHEAD = 1 << 20 }; /* on a disk that others write to, a read of a quarter of it takes nearly as long */

static const struct wal_entry *entry_find(const struct wal *wal, uint32_t group, uint64_t position)
{
    const struct wal_group *found = wal_group_find(wal, group);
    return found == NULL ? NULL : wal_index_at(found, position);
}

void wal_scratch_free(struct wal *wal)
{
    heap_free(wal->heap, wal->scratch_block);
    wal->scratch_block = NULL;
    wal->scratch_size = 0;
    wal->scratch_segment = UINT32_MAX;
}

static int scratch_reserve(struct wal *wal, size_t size)
{
    if (size <= wal->scratch_size)
        return OK;
    wal_scratch_free(wal);
    size_t wanted = (size_t)wal_round_up(size, 16 * (uint64_t)WAL_BLOCK_SIZE);
    wal->scratch = disk_memory(wal->heap, wanted, &wal->scratch_block);
    if (wal->scratch == NULL)
        return ERROR_NO_MEMORY;
    wal->scratch_size = wanted;
    return OK;
}

static bool scratch_has(const struct wal *wal, const struct wal_segment *segment, uint64_t first, uint64_t end)
{
    return wal->scratch_segment == segment->number && first >= wal->scratch_first && end <= wal->scratch_end;
}

/* Where a read of [first, end) stops. */
static uint64_t end_ahead(const struct wal_segment *segment, uint64_t first, uint64_t end)
{
    uint64_t ahead = first + READ_AHEAD < segment->size ? first + READ_AHEAD : segment->size;
    return ahead > end ? ahead : end;
}

/* Makes [first, end) of the segment lie in the scratch, and as much of what follows it as one read may bring: after a
 * restart and for a laggard records are read one after the other. A segment without an image is not written any more,
 * so what was read stays right; its number never comes back. */
static int scratch_fill(struct wal *wal, const struct wal_segment *segment, uint64_t first, uint64_t end)
{
    if (scratch_has(wal, segment, first, end))
        return OK;
    uint64_t ahead = end_ahead(segment, first, end);
    wal->scratch_segment = UINT32_MAX;
    int result = scratch_reserve(wal, (size_t)(ahead - first));
    if (result != OK)
        return result;
    result = wal->disk->read(wal->disk, segment->handle, first, wal->scratch, (size_t)(ahead - first));
    if (result != OK && ahead > end) { /* what cannot be read may be further on */
        ahead = end;
        result = wal->disk->read(wal->disk, segment->handle, first, wal->scratch, (size_t)(end - first));
    }
    if (result != OK)
        return result;
    wal->counters.reads_cold++;
    wal->scratch_segment = segment->number;
    wal->scratch_first = first;
    wal->scratch_end = ahead;
    return OK;
}

static int read_cold(struct wal *wal, const struct wal_segment *segment, const struct wal_entry *entry,
                     uint32_t group, uint64_t position, struct span *body)
{
    uint64_t offset = (uint64_t)entry->place * 8;
    uint64_t first = offset / WAL_BLOCK_SIZE * WAL_BLOCK_SIZE;
    uint64_t end = wal_round_up(offset + HEADER_SIZE + entry->size, WAL_BLOCK_SIZE);
    int result = scratch_fill(wal, segment, first, end);
    if (result != OK)
        return result == ERROR_INVALID ? ERROR_CORRUPT : result;
    struct wal_view view = {.bytes = wal->scratch + (first - wal->scratch_first),
                            .size = end - first,
                            .seed = segment->seed,
                            .node = wal->options.node};
    struct wal_item item;
    if (!wal_item_at(&view, offset - first, &item) || !item.record || item.header.group != group ||
        item.header.position != position || item.body.size != entry->size) {
        wal->scratch_segment = UINT32_MAX;
        wal->counters.damaged_records++;
        return ERROR_CORRUPT;
    }
    *body = item.body;
    return OK;
}

int wal_read(struct wal *wal, uint32_t group, uint64_t position, uint8_t *slot, uint16_t *type, struct span *body)
{
    const struct wal_entry *entry = entry_find(wal, group, position);
    if (entry == NULL)
        return ERROR_NOT_FOUND;
    if (entry->lost)
        return ERROR_CORRUPT;
    const struct wal_segment *segment = wal_segment_find(wal, entry->segment);
    *slot = entry->slot;
    *type = entry->type;
    if (segment->image != NULL) {
        *body = span_of(segment->image + (uint64_t)entry->place * 8 + HEADER_SIZE, entry->size);
        return OK;
    }
    int result = read_cold(wal, segment, entry, group, position, body);
    if ((result == ERROR_CORRUPT || result == ERROR_IO) && wal->unreadable != NULL)
        wal->unreadable(wal->unreadable_context, segment->number, group, position, result);
    return result;
}

bool wal_is_cold(const struct wal *wal, uint32_t group, uint64_t position)
{
    const struct wal_entry *entry = entry_find(wal, group, position);
    if (entry == NULL || entry->lost)
        return false;
    const struct wal_segment *segment = wal_segment_find(wal, entry->segment);
    uint64_t offset = (uint64_t)entry->place * 8;
    return segment->image == NULL && !scratch_has(wal, segment, offset, offset + HEADER_SIZE + entry->size);
}

/* False: no fetch is under way, since the read is too short to wait for, too large to hold twice, or was refused. */
static bool fetch_begin(struct wal *wal, struct wal_group *group, const struct wal_entry *entry)
{
    const struct wal_segment *segment = wal_segment_find(wal, entry->segment);
    uint64_t offset = (uint64_t)entry->place * 8, first = offset / WAL_BLOCK_SIZE * WAL_BLOCK_SIZE, token;
    uint64_t size = end_ahead(segment, first, offset + HEADER_SIZE + entry->size) - first;
    if (segment->size < READ_AHEAD || size > READ_AHEAD)
        return false;
    struct wal_request *request = wal_request_new(wal, WAL_REQUEST_FETCH, &token);
    if (request == NULL)
        return false;
    request->number = segment->number;
    request->group = group->group;
    request->offset = first;
    request->size = size;
    const struct disk_request fetch = {
        .op = DISK_FETCH, .handle = segment->handle, .offset = first, .size = (size_t)size, .token = token};
    group->fetch.log_bytes = wal->counters.bytes;
    group->fetch.is_under_way = wal->disk->submit(wal->disk, &fetch) == DISK_PENDING;
    if (!group->fetch.is_under_way)
        wal_request_done(request);
    return group->fetch.is_under_way;
}

/* All readers share the scratch, so what was fetched for one may be gone when it comes back. It then reads at once. */
bool wal_fetch(struct wal *wal, uint32_t group, uint64_t position)
{
    struct wal_group *found = wal_group_find(wal, group);
    if (found == NULL)
        return true;
    bool has_waited = found->fetch.has_ended;
    found->fetch.has_ended = false;
    if (has_waited || !wal_is_cold(wal, group, position))
        return true;
    if (found->fetch.reads_owed > 0) {
        found->fetch.reads_owed--;
        return true;
    }
    return !found->fetch.is_under_way && !fetch_begin(wal, found, wal_index_at(found, position));
}

/* A reader must gain on the log's end, so it is owed twice as much as the log has grown while it waited. A failure is
 * left to its own read, which reports it. */
void wal_fetch_complete(struct wal *wal, struct wal_request *request, int status)
{
    struct wal_group *group = wal_group_find(wal, request->group);
    const struct wal_segment *segment = wal_segment_find(wal, request->number);
    if (segment != NULL && status == OK)
        (void)scratch_fill(wal, segment, request->offset, request->offset + request->size);
    wal_request_done(request);
    if (group == NULL || !group->fetch.is_under_way)
        return;
    group->fetch.is_under_way = false;
    group->fetch.has_ended = true;
    group->fetch.reads_owed = 2 * (wal->counters.bytes - group->fetch.log_bytes) / READ_AHEAD;
}

void wal_move_body(struct wal *wal, uint8_t *to, struct span body)
{
    if (body.size > HEAP_MOVE_PIECE_BYTES && (uintptr_t)body.data - (uintptr_t)wal->scratch < wal->scratch_size) {
        heap_move(wal->heap, to, body);
        wal->scratch_segment = UINT32_MAX;
    } else if (body.size > 0) {
        memcpy(to, body.data, body.size);
    }
}

uint64_t wal_record_size(const struct wal *wal, uint32_t group, uint64_t position)
{
    const struct wal_entry *entry = entry_find(wal, group, position);
    return entry == NULL || entry->lost ? 0 : entry->size;
}
