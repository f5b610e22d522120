/* Calls and replies whose bytes are marshaled values: what typed stubs rest on (include/lockstep_stub.h). */
#include "lib/group/calls_internal.h"

/* Into a block of the station's, which the caller frees if this returns a size. The station is entered. */
static int pack(struct lockstep_calls *calls, const struct lockstep_value *values, size_t count, uint8_t **out)
{
    /* Room for the largest kind, which is a reference, and for the bytes. */
    enum { VALUE_SIZE_MAX = 1 + sizeof(struct lockstep_reference) };
    size_t room = 0;
    if (count > 0 && values == NULL)
        return LOCKSTEP_ERROR_INVALID;
    for (size_t i = 0; i < count && room < LOCKSTEP_CALL_BYTES_MAX; i++) {
        size_t bulk = values[i].kind == LOCKSTEP_BYTES ? values[i].bytes.size : 0;
        room += VALUE_SIZE_MAX + (bulk < LOCKSTEP_CALL_BYTES_MAX ? bulk : LOCKSTEP_CALL_BYTES_MAX);
    }
    room = room < LOCKSTEP_CALL_BYTES_MAX ? room : LOCKSTEP_CALL_BYTES_MAX;
    if ((*out = heap_alloc(calls->station->heap, room)) == NULL)
        return LOCKSTEP_ERROR_MEMORY;
    int size = lockstep_marshal(values, count, *out, room);
    if (size < 0)
        heap_free(calls->station->heap, *out);
    return size;
}

int lockstep_call_values(struct lockstep_calls *calls, const char *procedure, const struct lockstep_value *values,
                         size_t count, const struct lockstep_call_options *options,
                         const struct lockstep_gather *gather, uint64_t *call)
{
    uint8_t *bytes;
    station_enter(calls->station);
    int size = pack(calls, values, count, &bytes), error = size;
    if (size >= 0) {
        error = gather != NULL ? lockstep_call_group(calls, procedure, bytes, (size_t)size, options, gather, call)
                               : lockstep_call(calls, procedure, bytes, (size_t)size, options, call);
        heap_free(calls->station->heap, bytes);
    }
    station_exit(calls->station);
    return error;
}

int lockstep_reply_values(struct lockstep_calls *calls, uint64_t ticket, const struct lockstep_value *values,
                          size_t count, const void *change, size_t change_size)
{
    uint8_t *bytes;
    station_enter(calls->station);
    int size = pack(calls, values, count, &bytes), error = size;
    if (size >= 0) {
        error = lockstep_reply(calls, ticket, bytes, (size_t)size, change, change_size);
        heap_free(calls->station->heap, bytes);
    }
    station_exit(calls->station);
    return error;
}
