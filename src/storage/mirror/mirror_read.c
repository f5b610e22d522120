/* DISK_READ through the mirror. It asks only one side, and repairs nothing: a caller that finds the bytes damaged goes
 * on to the door's `read`, which does.
 *
 * A side reads into the mirror's own memory. It may be given up while it hangs, and finish the read much later, when
 * the caller uses its memory for something else. */
#include <string.h>

#include "base/array.h"
#include "base/error.h"
#include "base/panic.h"
#include "storage/mirror/mirror_internal.h"

struct mirror_read {
    void *block; /* NULL: the place is unused */
    uint8_t *bytes;
    void *out; /* NULL: the caller has its bytes, or has been told that it gets none */
    size_t size;
    uint64_t token;
    uint32_t next_unused; /* as mirror_reads.first_unused */
    uint8_t side;
    bool is_awaited; /* the caller's completion is still to come */
};

static void give_back(struct mirror *mirror, struct mirror_read *read)
{
    struct mirror_reads *reads = &mirror->reads;
    heap_free(mirror->heap, read->block);
    *read = (struct mirror_read){.next_unused = reads->first_unused};
    reads->first_unused = (uint32_t)(read - reads->list) + 1;
}

static struct mirror_read *take_unused(struct mirror *mirror)
{
    struct mirror_reads *reads = &mirror->reads;
    if (reads->first_unused == 0)
        return array_push(mirror->heap, &reads->list, &reads->count, &reads->capacity);
    struct mirror_read *read = &reads->list[reads->first_unused - 1];
    reads->first_unused = read->next_unused;
    return read;
}

static uint64_t own_token(const struct mirror *mirror, const struct mirror_read *read)
{
    return MIRROR_TOKEN_READS + (uint64_t)(read - mirror->reads.list);
}

static void hand_over(struct mirror_read *read)
{
    if (read->out != nullptr)
        memcpy(read->out, read->bytes, read->size);
    read->out = nullptr;
}

/* The side with less to do gets it, so a slow one gets few. */
int mirror_read_begin(struct mirror *mirror, const struct mirror_file *file, const struct disk_request *request)
{
    uint8_t side = !mirror_can_read(mirror, file, 0) ||
                   (mirror_can_read(mirror, file, 1) && mirror->sides[1].pending < mirror->sides[0].pending);
    if (!mirror_can_read(mirror, file, side))
        return ERROR_IO;
    struct mirror_read *read = take_unused(mirror);
    if (read == nullptr)
        return ERROR_NO_MEMORY;
    *read = (struct mirror_read){
        .out = (void *)(uintptr_t)request->data, .size = request->size, .token = request->token, .side = side};
    read->bytes = disk_memory(mirror->heap, request->size, &read->block);
    struct disk_request own = *request;
    own.handle = file->handles[side];
    own.data = read->bytes;
    own.token = own_token(mirror, read);
    struct disk *disk = mirror->sides[side].disk;
    int result = read->bytes != nullptr ? disk->submit(disk, &own) : ERROR_NO_MEMORY;
    read->is_awaited = result == DISK_PENDING;
    mirror->sides[side].pending += read->is_awaited;
    if (result == DISK_DONE)
        hand_over(read);
    if (result != DISK_PENDING)
        give_back(mirror, read);
    return result;
}

/* A side that is away may be one that hangs. */
bool mirror_read_await(struct mirror *mirror, uint64_t token)
{
    for (uint32_t place = 0; place < mirror->reads.count; place++) {
        struct mirror_read *read = &mirror->reads.list[place];
        if (!read->is_awaited || read->token != token)
            continue;
        struct disk *disk = mirror->sides[read->side].disk;
        if (!mirror_is_current(mirror, read->side) || !disk->await_read(disk, own_token(mirror, read)))
            return false;
        hand_over(read);
        return true;
    }
    return false;
}

void mirror_read_complete(struct mirror *mirror, uint64_t token, int status)
{
    uint64_t place = token - MIRROR_TOKEN_READS;
    invariant(place < mirror->reads.count && mirror->reads.list[place].block != nullptr, "what completes was begun");
    struct mirror_read *read = &mirror->reads.list[place];
    if (status == OK)
        hand_over(read);
    const struct mirror_read done = *read;
    give_back(mirror, read);
    if (done.is_awaited)
        mirror->options.complete(mirror->options.context, done.token, status);
}

void mirror_reads_abandon(struct mirror *mirror, unsigned side)
{
    for (uint32_t place = 0; place < mirror->reads.count; place++) {
        struct mirror_read *read = &mirror->reads.list[place];
        if (!read->is_awaited || read->side != side)
            continue;
        read->is_awaited = false;
        read->out = nullptr;
        mirror->options.complete(mirror->options.context, read->token, ERROR_IO);
    }
}

bool mirror_reads_await_side(const struct mirror *mirror, unsigned side)
{
    for (uint32_t place = 0; place < mirror->reads.count; place++)
        if (mirror->reads.list[place].is_awaited && mirror->reads.list[place].side == side)
            return true;
    return false;
}

void mirror_reads_free(struct mirror *mirror)
{
    for (uint32_t place = 0; place < mirror->reads.count; place++)
        heap_free(mirror->heap, mirror->reads.list[place].block);
    heap_free(mirror->heap, mirror->reads.list);
}
