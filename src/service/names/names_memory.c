/* How much memory the name service takes, and how its history gives way (names_state.h). */
#include "service/names/names_state.h"

static uint64_t bytes_of(const struct names *names, enum names_row row)
{
    return items_bytes(&names->state.rows[row]);
}

uint64_t names_bytes(const void *self)
{
    const struct names *names = self;
    uint64_t bytes = (uint64_t)names->state.numbers.reserved;
    for (enum names_row row = 0; row < ROW_GRANTS; row++)
        bytes += bytes_of(names, row);
    return bytes;
}

uint64_t names_history_bytes(const void *self)
{
    return bytes_of(self, ROW_PAST) + bytes_of(self, ROW_HISTORY);
}

void names_contents(void *self, struct row_contents *out)
{
    struct names *names = self;
    uint64_t history = names_history_bytes(names);
    uint64_t leases = bytes_of(names, ROW_LEASES) + bytes_of(names, ROW_DEADLINES) + bytes_of(names, ROW_ATTACHED);
    out->kinds[0] = (struct row_content){"keys", items_count(names_row(names, ROW_KEYS)),
                                         names_bytes(names) - history - leases};
    out->kinds[1] = (struct row_content){"changes in the history", items_count(names_row(names, ROW_HISTORY)), history};
    out->kinds[2] = (struct row_content){"leases", items_count(names_row(names, ROW_LEASES)), leases};
}

/* The history may take half of the memory for data, so that other groups keep some. When memory lacks it gives way
 * altogether, unless even that would not make enough room. */
static bool has_too_much_history(struct names_call *call, enum row_room room, uint64_t needed)
{
    struct names *names = call->names;
    uint64_t bytes = names_history_bytes(names);
    if (room != ROOM_LACKING)
        return names->store.bound.share != 0 && bytes > names->store.bound.share / 2;
    return call->may_wait && row_store_room(&names->store, needed - bytes, call->delivery->index,
                                            names->state.numbers.seen_ms) != ROOM_LACKING;
}

/* What is compacted already goes first. */
static void halve_history(struct names *names)
{
    struct names_numbers *numbers = &names->state.numbers;
    int64_t kept = names_kept(names), half = numbers->revision - (numbers->revision - (kept > 0 ? kept : 0)) / 2;
    if (kept == numbers->compacted)
        numbers->compacted = half;
    else
        names_keep_from(names, half < numbers->compacted ? half : numbers->compacted);
}

/* Have the nodes taken back memory that the history still holds? */
static bool owes_history(struct names *names)
{
    uint64_t bound = names->store.bound.bytes, bytes = names_bytes(names);
    return row_store_has_reserves(&names->store) && names->store.bound.share != 0 && bytes > bound &&
           bytes - names_history_bytes(names) <= bound;
}

void names_give_way(struct names *names)
{
    if (owes_history(names) && !names_needs_sweep(names))
        halve_history(names);
}

/* A command also waits for a compaction that is still freeing memory. It does not ask for what is being given back. */
bool names_has_room(struct names_call *call, uint64_t bytes)
{
    struct names *names = call->names;
    int64_t now_ms = names->state.numbers.seen_ms;
    uint64_t needed = names_bytes(names) + bytes;
    enum row_room room = owes_history(names) && names_needs_sweep(names)
                             ? ROOM_COMING
                             : row_store_room(&names->store, needed, call->delivery->index, now_ms);
    if (has_too_much_history(call, room, needed) && !names_needs_sweep(names))
        halve_history(names);
    call->deferred = room != ROOM_THERE && call->may_wait && (room == ROOM_COMING || names_needs_sweep(names));
    if (room == ROOM_THERE)
        row_store_accepted(&names->store, now_ms);
    else if (!call->deferred)
        row_store_refused(&names->store, bytes, now_ms);
    return room == ROOM_THERE;
}
