/* The state of a service that is a few numbers and some rows of items (service/kv/store/items.h).
 *
 * Rows are ordered, know the rank of each item, and are copied in constant time. Such a service gets its checkpoints,
 * its digests and the bound on its memory (service/bound.h) from here. The store must be the first field of the
 * service's struct, so that the functions that take `self` can stand in its `struct service`. */
#ifndef LOCKSTEP_SERVICE_ROW_STORE_H
#define LOCKSTEP_SERVICE_ROW_STORE_H

#include "service/bound.h"
#include "service/kv/store/items.h"
#include "service/row_contents.h"

enum {
    ROW_STORE_MAGIC_SIZE = 8,
    ROW_STORE_NUMBERS_MAX = 16,
    ROW_STORE_ROWS_MAX = 16,
    ROW_STORE_HEAD_SIZE_MAX = ROW_STORE_MAGIC_SIZE + 8 * (ROW_STORE_NUMBERS_MAX + BOUND_WORDS + ROW_STORE_ROWS_MAX),
};

struct row_layout {
    const char *magic;         /* with which a checkpoint begins */
    const void *first_numbers; /* those of an empty state: a struct whose fields are all i64 */
    uint32_t number_count;
    uint32_t row_count;    /* the last row is the store's own, and holds the grants of memory by node, and the notes */
    size_t item_bytes_max; /* of a key and a value together */
    /* Whether a checkpoint may have these numbers with so many items in each row. May be NULL. */
    bool (*is_sound)(const void *numbers, const uint64_t *counts);
    /* What the bound counts; the part of that which is history (may be NULL); and `kinds` and `largest`. */
    uint64_t (*bytes)(const void *self);
    uint64_t (*history_bytes)(const void *self);
    void (*contents)(void *self, struct row_contents *out);
};

struct row_store {
    const struct row_layout *layout;
    struct heap *heap;
    const struct group_spec *spec;
    struct item_pool pool;
    struct service_memory memory;
    uint32_t level; /* of the present command, which the service sets; 0: the newest */

    /* The replicated state. The first two point into the service. */
    void *numbers;
    struct items *rows;
    struct bound bound;

    struct {
        uint8_t head[ROW_STORE_HEAD_SIZE_MAX];
        struct items rows[ROW_STORE_ROWS_MAX];
        bool has_head;
        uint32_t row;
        uint64_t rank;
    } saving;
    struct {
        struct buffer bytes; /* of an incomplete piece */
        bool has_head;
        uint32_t row;
        uint64_t counts[ROW_STORE_ROWS_MAX];
    } loading;
};

/* ---- row_store.c ---- */

/* Makes the state empty. The store, the numbers and the rows must stay in place. */
void row_store_init(struct row_store *store, const struct row_layout *layout, struct heap *heap,
                    const struct group_spec *spec, void *numbers, struct items *rows);
/* After an update that began with `pool.usage` at 0: counts its work, and gives up an open checkpoint whose old
 * versions take too much memory. */
void row_store_updated(struct row_store *store);
/* Frees a piece of what was cleared. True: there is more. */
bool row_store_tidy(struct row_store *store);

void row_store_checkpoint_begin(void *self);
bool row_store_checkpoint_next(void *self, struct buffer *out, size_t bytes);
void row_store_checkpoint_end(void *self);
void row_store_restore_begin(void *self);
bool row_store_restore_next(void *self, struct span bytes);
bool row_store_restore_end(void *self);
uint64_t row_store_digest(void *self);
struct service_slice row_store_slice(void *self, struct service_place from, uint64_t bytes);
struct service_memory *row_store_memory(void *self);

/* ---- row_store_bound.c ---- */

enum row_room {
    ROOM_THERE,
    ROOM_COMING, /* the nodes have been asked for more, so the command should come again */
    ROOM_LACKING,
};
/* Whether the data may grow to so many bytes, in the update with that index. */
enum row_room row_store_room(struct row_store *store, uint64_t bytes, uint64_t index, int64_t now_ms);
/* The same without asking the nodes for more. */
enum row_room row_store_peek_room(const struct row_store *store, uint64_t bytes, int64_t now_ms);
/* The most that the data could ever have. It is the same on all members. */
uint64_t row_store_bytes_max(const struct row_store *store);
/* Takes the argument of a node's grant (bound_grant_compose). False: it is malformed. */
bool row_store_grant(struct row_store *store, uint32_t node, struct span argument, int64_t now_ms);
/* Fills `memory` from the state. */
void row_store_bound_load(struct row_store *store);

static inline bool row_store_has_reserves(const struct row_store *store)
{
    return store->level == 0 || store->level >= LEVEL_RESERVES;
}

/* A *note* is a struct of up to BOUND_WORDS fields of 8 bytes. It is replicated state that the bound does not count,
 * and may be set from LEVEL_RESERVES on. */
enum row_note { ROW_NOTE_ALARM, ROW_NOTE_OWN /* the service's own are this and the following ones */ };
/* False: there is none, and `out` is all 0. */
bool row_store_note_get(struct row_store *store, enum row_note note, void *out, size_t words);
void row_store_note_set(struct row_store *store, enum row_note note, const void *in, size_t words);
void row_store_note_remove(struct row_store *store, enum row_note note);

/* ---- row_store_alarm.c ---- */

/* An update tells what has become of each write that needs memory. */
void row_store_refused(struct row_store *store, uint64_t more_bytes, int64_t now_ms);
void row_store_accepted(struct row_store *store, int64_t now_ms);
/* Has a write been refused for lack of memory, and would it be refused again? */
bool row_store_refuses(struct row_store *store);

#endif
