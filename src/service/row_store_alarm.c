/* How a store of rows remembers that it has refused a write for lack of memory (row_store.h).
 *
 * This is etcd's alarm NOSPACE, with two differences: writes that fit are still accepted, and nobody has to disarm it.
 * It ends when the refused write would fit, or when a write is accepted and none has been refused for a while. It is
 * part of the replicated state, so that all nodes tell the same, including those that have no copy. */
#include "service/row_store.h"

enum { QUIET_MS = 10000 };

struct alarm {
    uint64_t bytes;      /* that the last refused write would have added */
    uint64_t refused_ms; /* when that was */
};

static bool find(struct row_store *store, struct alarm *out)
{
    return row_store_note_get(store, ROW_NOTE_ALARM, out, sizeof *out / 8);
}

/* While the nodes are asked for more, the last answer still holds. */
static bool would_fit(const struct row_store *store, uint64_t more_bytes)
{
    const struct bound *bound = &store->bound;
    uint64_t bytes = store->layout->bytes(store) - row_store_history_bytes(store) + more_bytes;
    return bytes <= row_store_bytes_max(store) && (bound->wanted_bytes <= bound->bytes || bytes <= bound->bytes);
}

void row_store_refused(struct row_store *store, uint64_t more_bytes, int64_t now_ms)
{
    const struct alarm alarm = {more_bytes, (uint64_t)now_ms};
    if (row_store_has_reserves(store))
        row_store_note_set(store, ROW_NOTE_ALARM, &alarm, sizeof alarm / 8);
}

void row_store_accepted(struct row_store *store, int64_t now_ms)
{
    struct alarm alarm;
    if (find(store, &alarm) && ((uint64_t)now_ms > alarm.refused_ms + QUIET_MS || would_fit(store, alarm.bytes)))
        row_store_note_remove(store, ROW_NOTE_ALARM);
}

bool row_store_refuses(struct row_store *store)
{
    struct alarm alarm;
    return find(store, &alarm) && !would_fit(store, alarm.bytes);
}

uint64_t row_store_history_bytes(const void *self)
{
    const struct row_store *store = self;
    return store->layout->history_bytes != NULL ? store->layout->history_bytes(store) : 0;
}

void row_store_contents(void *self, struct row_contents *out)
{
    struct row_store *store = self;
    *out = (struct row_contents){.bytes_max = row_store_bytes_max(store),
                                 .data_max = store->bound.data_max != UINT64_MAX ? store->bound.data_max : 0,
                                 .refuses = row_store_refuses(store)};
    store->layout->contents(store, out);
}
