/* Commands that read and set parts of values. */
#include "service/kv/call/kv_call.h"

void kv_strlen(struct kv_call *call)
{
    struct spot spot = kv_call_look(call);
    if (kv_call_holds(call, &spot, TYPE_STRING))
        kv_call_count(call, spot.entry == NULL ? 0 : entry_value_size(spot.entry));
}

/* Writes a part of a string, which grows as needed, and answers its size. */
static void write_part(struct kv_call *call, struct spot *spot, uint64_t offset, struct span part)
{
    uint64_t size = spot->entry == NULL ? 0 : entry_value_size(spot->entry);
    if (size < offset + part.size)
        size = offset + part.size;
    if (kv_call_failed(call, kv_call_patch(call, spot, size, offset, part.size)))
        return;
    if (part.size > 0)
        memcpy(entry_string_bytes(call->kv, spot->entry) + offset, part.data, part.size);
    kv_notify(call->kv, spot, NOTIFY_STRING, call->spec->name);
    kv_call_count(call, (int64_t)size);
}

void kv_append(struct kv_call *call)
{
    struct spot spot = kv_call_find(call, kv_call_next(call));
    if (kv_call_holds(call, &spot, TYPE_STRING))
        write_part(call, &spot, spot.entry == NULL ? 0 : entry_value_size(spot.entry), kv_call_next(call));
}

void kv_setrange(struct kv_call *call)
{
    struct spot spot = kv_call_find(call, kv_call_next(call));
    int64_t offset;
    if (!kv_call_integer(call, kv_call_next(call), &offset))
        return;
    struct span part = kv_call_next(call);
    if (offset < 0) {
        kv_call_error(call, KV_ERROR_OFFSET);
        return;
    }
    if (!kv_call_holds(call, &spot, TYPE_STRING))
        return;
    if (part.size == 0) {
        kv_call_count(call, spot.entry == NULL ? 0 : entry_value_size(spot.entry));
        return;
    }
    write_part(call, &spot, (uint64_t)offset, part);
}

/* A position that may count from the end, as one from the beginning; negative when it lies before it. */
static int64_t from_beginning(int64_t position, int64_t size)
{
    return position < 0 ? position + size : position;
}

void kv_getrange(struct kv_call *call)
{
    struct spot spot = kv_call_find(call, kv_call_next(call));
    int64_t start;
    int64_t end;
    if (!kv_call_integer(call, kv_call_next(call), &start) || !kv_call_integer(call, kv_call_next(call), &end))
        return;
    kv_call_looked(call, &spot);
    if (!kv_call_holds(call, &spot, TYPE_STRING))
        return;
    struct span value = spot.entry == NULL ? span_of(NULL, 0) : entry_string(call->kv, spot.entry);
    int64_t size = (int64_t)value.size;
    bool crossed = start < 0 && end < 0 && start > end;
    start = from_beginning(start, size);
    end = from_beginning(end, size);
    if (start < 0)
        start = 0;
    if (end < 0)
        end = 0;
    if (end >= size)
        end = size - 1;
    if (crossed || start > end || size == 0)
        kv_call_bulk(call, span_of(NULL, 0));
    else
        kv_call_bulk(call, span_of(value.data + start, (size_t)(end - start + 1)));
}

void kv_substr(struct kv_call *call)
{
    kv_getrange(call);
}
