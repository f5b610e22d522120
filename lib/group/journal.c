/* Frames of a journal (journal.h). */
#include "lib/group/journal.h"

#include "base/crc32c.h"

void journal_seal(struct buffer *frame)
{
    size_t size = frame->size - JOURNAL_HEAD_SIZE;
    store_u64(frame->data, size);
    store_u32(frame->data + 8, crc32c(0, frame->data + JOURNAL_HEAD_SIZE, size));
    store_u32(frame->data + 12, crc32c(0, frame->data, 12));
}

/* The size that a sound head names, or UINT64_MAX. */
static uint64_t size_in(struct span rest)
{
    bool sound = rest.size >= JOURNAL_HEAD_SIZE && load_u32(rest.data + 12) == crc32c(0, rest.data, 12);
    return sound ? load_u64(rest.data) : UINT64_MAX;
}

bool journal_next(struct span *rest, struct span *body)
{
    uint64_t size = size_in(*rest);
    if (size == UINT64_MAX || size > rest->size - JOURNAL_HEAD_SIZE ||
        load_u32(rest->data + 8) != crc32c(0, rest->data + JOURNAL_HEAD_SIZE, size))
        return false;
    *body = span_of(span_take(rest, JOURNAL_HEAD_SIZE + size) + JOURNAL_HEAD_SIZE, size);
    return true;
}

/* A sound head says where its frame ends, so that nothing in its body is taken for one. */
bool journal_is_damaged(struct span rest)
{
    struct span body;
    if (size_in(rest) != UINT64_MAX)
        return size_in(rest) < rest.size - JOURNAL_HEAD_SIZE;
    while (span_take(&rest, 1) != NULL)
        if (journal_next(&rest, &body))
            return true;
    return false;
}
