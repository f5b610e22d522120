/* How much room the log has, and what it does without any.
 *
 * Members are told of the room and take no new work when there is none. What they must store nevertheless (votes, what
 * was under way) finds first what is left of the allocated segments; behind that the log refuses nothing. A segment
 * for which the disk has no room is begun in memory alone, and a write or removal that finds none stays under way. From
 * then on nothing becomes durable, as with a disk that hangs, and wal_tick tries again until there is room. So a full
 * disk costs time and never a record, and the memory for it is bounded by what members send without being answered.
 *
 * A write is repeated with the same bytes from the image, which nothing changes before it is complete; it was never
 * said to be durable. (A sync that failed is another matter: what the disk dropped then nobody knows, so that stays
 * final.)
 *
 * The log grows until its groups have checkpoints that make the oldest records superfluous. Whole segments are what the
 * disk gets back, so it is they that are counted, not the bytes of records: a small write takes a block. */
#include "base/error.h"
#include "base/sorted.h"
#include "storage/wal_internal.h"

/* ---- room ---- */

void wal_leave_room(struct wal *wal, uint64_t bytes, uint64_t least)
{
    wal->leave_bytes = bytes;
    wal->leave_least = least;
}

uint64_t wal_disk_room(const struct wal *wal)
{
    uint64_t room = wal->disk->room(wal->disk);
    return room > wal->leave_bytes ? room - wal->leave_bytes : 0;
}

uint64_t wal_room(const struct wal *wal)
{
    const struct wal_segment *current = wal_current(wal);
    uint64_t room = 0;
    if (wal->failed < 0 || wal->unfiled_count > 0 || wal->waiting_count > 0)
        return 0;
    if (current != NULL) {
        uint64_t end = wal_round_up(current->end, WAL_BLOCK_SIZE);
        room = end < current->size ? current->size - end : 0;
    }
    room += wal->spare_count * (wal->options.segment_bytes - WAL_BLOCK_SIZE);
    if (!wal->disk_full) {
        uint64_t more = wal_disk_room(wal);
        if (more >= INT64_MAX - room)
            return INT64_MAX;
        room += more / wal->options.segment_bytes * (wal->options.segment_bytes - WAL_BLOCK_SIZE);
    }
    /* What is under way when room becomes 0 must still fit, beside the reserve. */
    uint64_t kept = wal->options.reserve_bytes + wal->options.segment_bytes / 4;
    return room > kept ? room - kept : 0;
}

bool wal_is_short(const struct wal *wal)
{
    return wal->unfiled_count > 0 || wal->waiting_count > 0 ||
           (wal->disk_full && wal->spare_count + wal->spares_coming < wal->options.segments_ahead);
}

/* ---- size ---- */

static uint64_t first_position_from(const struct wal_group *group, uint32_t segment)
{
    uint64_t low = group->first;
    sorted_search(low, group->next, wal_index_at(group, middle)->segment < segment);
    return low;
}

uint64_t wal_cut(const struct wal *wal, uint32_t group, uint64_t bytes_max, uint64_t bytes_kept)
{
    const struct wal_group *found = wal_group_find(wal, group);
    if (found == NULL || found->first == found->next)
        return 0;
    uint32_t first = wal_index_at(found, found->first)->segment, kept = 0;
    uint64_t bytes = 0;
    for (size_t i = wal->segment_count; i > 0 && wal->segments[i - 1]->number >= first; i--) {
        bytes += wal->segments[i - 1]->size;
        if (kept == 0 || bytes <= bytes_kept)
            kept = wal->segments[i - 1]->number;
    }
    return bytes > bytes_max && kept > first ? first_position_from(found, kept) : 0;
}

uint64_t wal_bytes_from(const struct wal *wal, uint32_t group, uint64_t position)
{
    const struct wal_group *found = wal_group_find(wal, group);
    if (found == NULL || found->first == found->next || position >= found->next)
        return 0;
    uint32_t first = wal_index_at(found, position > found->first ? position : found->first)->segment;
    uint64_t bytes = 0;
    for (size_t i = wal->segment_count; i > 0 && wal->segments[i - 1]->number >= first; i--)
        bytes += wal->segments[i - 1]->size;
    return bytes;
}

/* ---- without room ---- */

void wal_request_wait(struct wal *wal, struct wal_request *request)
{
    wal->waiting_count += !request->waits;
    request->waits = true;
}

static int requests_repeat(struct wal *wal)
{
    int result = OK;
    for (size_t i = 0; result == OK && i < wal->request_count; i++) {
        struct wal_request *request = wal->requests[i];
        if (request->kind == WAL_REQUEST_FREE || !request->waits)
            continue;
        request->waits = false;
        wal->waiting_count--;
        result = request->kind == WAL_REQUEST_WRITE ? wal_write_again(wal, request) : wal_spare_again(wal, request);
    }
    return result;
}

int wal_segments_file(struct wal *wal)
{
    int result = OK;
    for (size_t i = 0; result == OK && wal->unfiled_count > 0 && i < wal->segment_count; i++) {
        struct wal_segment *segment = wal->segments[i];
        if (!segment->unfiled)
            continue;
        result = wal_spare_give(wal, segment->size, segment->number, &segment->handle);
        segment->unfiled = result != OK;
        wal->unfiled_count -= result == OK;
    }
    return result == ERROR_NO_SPACE ? OK : result;
}

void wal_tick(struct wal *wal, int64_t now_ns)
{
    bool wants = wal->disk_full || wal->unfiled_count > 0 || wal->waiting_count > 0;
    if (!wants || wal->failed < 0) {
        wal->retry = false;
        return;
    }
    if (!wal->retry) {
        wal->retry = true;
        wal->retry_at_ns = now_ns + WAL_RETRY_NS;
        return;
    }
    if (now_ns < wal->retry_at_ns || wal->allocating)
        return;
    wal->retry_at_ns = now_ns + WAL_RETRY_NS;
    /* A failure of the disk stays in wal->failed, and the next write tells it. */
    int result = requests_repeat(wal);
    if (result == OK)
        result = wal_segments_file(wal);
    if (result != OK || wal->unfiled_count > 0 || wal->waiting_count > 0)
        return;
    wal->disk_full = false;
    (void)wal_spares_ahead(wal);
}

int64_t wal_next_ns(const struct wal *wal)
{
    bool wants = wal->disk_full || wal->unfiled_count > 0 || wal->waiting_count > 0;
    if (!wants || wal->failed < 0 || wal->allocating)
        return INT64_MAX;
    return wal->retry ? wal->retry_at_ns : 0;
}
