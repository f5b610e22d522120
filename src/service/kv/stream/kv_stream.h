/* A stream with its consumer groups, as one row of ascending keys (items.h). This is the stored format.
 *
 *     key                            value
 *     0                              last id, greatest deleted id, entries ever added
 *     1                              the usual names: those of the entry that found the stream empty, as words
 *     2, name                        a group: its number, last delivered id, entries read
 *     3, 0, group                    nothing: the number is taken
 *     3, group, consumer             the consumer's name
 *     4, group, name                 a consumer: its number, when it was seen, when it last got something
 *     5, group, id                   pending: consumer, time of the last delivery, deliveries
 *     6, group, consumer, id         nothing: the same, by consumer
 *     7, id                          an entry: 0 and words that are names and values in turn, or 1 and the values of
 *                                    the usual names
 *
 * In a key, a number is a byte that counts its bytes, then those, the highest first; in a value it is a u64. An id is
 * two numbers. A word is its size (LEB128) and its bytes. The first two items are always there, so an empty stream
 * exists. Everything costs O(log N), unless it says otherwise.
 *
 * To build a stream: kv_stream_head_set on an empty row, then anything. Who builds one from foreign bytes sees to it
 * that the ids of entries ascend and do not pass the last id, and that `added` is at least their number. */
#ifndef LOCKSTEP_SERVICE_KV_STREAM_H
#define LOCKSTEP_SERVICE_KV_STREAM_H

#include "service/kv/items.h"

struct stream_id {
    uint64_t ms, sequence;
};
#define STREAM_ID_MIN ((struct stream_id){0, 0})
#define STREAM_ID_MAX ((struct stream_id){UINT64_MAX, UINT64_MAX})

static inline bool stream_id_less(struct stream_id a, struct stream_id b)
{
    return a.ms != b.ms ? a.ms < b.ms : a.sequence < b.sequence;
}

static inline bool stream_id_equal(struct stream_id a, struct stream_id b)
{
    return a.ms == b.ms && a.sequence == b.sequence;
}

/* Items of one kind that are yet to be visited. Valid, like all spans that come of it, until the row changes. */
struct stream_walk {
    const struct items *row;
    struct items_cursor cursor;
    uint64_t count; /* may be lowered */
    bool backwards;
};

/* The same items, from the last to the first. */
static inline struct stream_walk stream_walk_reversed(struct stream_walk walk)
{
    walk.cursor.rank += walk.count;
    walk.backwards = true;
    return walk;
}

/* --- head and entries (kv_stream.c) --- */

struct stream_head {
    struct stream_id last, deleted_max;
    uint64_t added;
};

/* Zeros for an empty row. */
struct stream_head kv_stream_head(const struct items *row);
void kv_stream_head_set(struct items *row, const struct stream_head *head);

struct stream_entry {
    struct stream_id id;
    struct span names, words; /* for kv_stream_next_field */
};

uint64_t kv_stream_length(const struct items *row);
/* Of the first entry; 0-0 without one. */
struct stream_id kv_stream_first_id(const struct items *row);
/* Both ends belong to a range. */
struct stream_walk kv_stream_entries(const struct items *row, struct stream_id first, struct stream_id last);
bool kv_stream_next_entry(struct stream_walk *walk, struct stream_entry *out);
bool kv_stream_entry_find(const struct items *row, struct stream_id id, struct stream_entry *out);
/* Takes the first field off an entry. */
bool kv_stream_next_field(struct stream_entry *entry, struct span *name, struct span *value);
/* O(fields). */
uint64_t kv_stream_field_count(struct stream_entry entry);

/* Adds an entry behind all others, and leaves the head alone. `fields` are names and values in turn, laid out as the
 * arguments of a command (command_argument). */
void kv_stream_append(struct items *row, struct stream_id id, struct span fields);
/* Removes the entries of a walk that goes forwards. */
void kv_stream_erase(struct items *row, struct stream_walk entries);

/* How many entries had been added up to an id; STREAM_UNKNOWN where deletions hide it. */
int64_t kv_stream_added_until(const struct items *row, struct stream_id id);
enum { STREAM_UNKNOWN = -1 };

/* --- groups, consumers and pending entries (kv_stream_group.c) ---
 *
 * `find` fills in a new one, of number 0, when there is none; its name is the caller's span. `put` stores what `find`
 * gave, and numbers a new one. Walks go by name, or by id. */

struct stream_group {
    struct span name;
    uint64_t number;
    struct stream_id delivered;
    int64_t read; /* entries; or STREAM_UNKNOWN */
};

struct stream_walk kv_stream_groups(const struct items *row);
bool kv_stream_next_group(struct stream_walk *walk, struct stream_group *out);
bool kv_stream_group_find(const struct items *row, struct span name, struct stream_group *out);
void kv_stream_group_put(struct items *row, struct stream_group *group);
void kv_stream_group_erase(struct items *row, const struct stream_group *group);

struct stream_consumer {
    struct span name;
    uint64_t number;
    int64_t seen_ms, active_ms; /* the latter is STREAM_UNKNOWN until it gets an entry */
};

struct stream_walk kv_stream_consumers(const struct items *row, uint64_t group);
bool kv_stream_next_consumer(struct stream_walk *walk, struct stream_consumer *out);
bool kv_stream_consumer_find(const struct items *row, uint64_t group, struct span name, struct stream_consumer *out);
struct span kv_stream_consumer_name(const struct items *row, uint64_t group, uint64_t consumer);
void kv_stream_consumer_put(struct items *row, uint64_t group, struct stream_consumer *consumer);
/* With its pending entries, each at O(log N); returns their number. */
uint64_t kv_stream_consumer_erase(struct items *row, uint64_t group, const struct stream_consumer *consumer);

struct stream_pending {
    struct stream_id id;
    uint64_t consumer; /* may be 0 while a stream is being built */
    int64_t delivered_ms;
    uint64_t deliveries;
};
enum { STREAM_PENDING_BYTES = 128 }; /* that one takes at most */

/* Of one consumer, or of all for 0. */
struct stream_walk kv_stream_pending(const struct items *row, uint64_t group, uint64_t consumer, struct stream_id first,
                                     struct stream_id last);
bool kv_stream_next_pending(struct stream_walk *walk, struct stream_pending *out);
bool kv_stream_pending_find(const struct items *row, uint64_t group, struct stream_id id, struct stream_pending *out);
/* Adds or changes by id, also the consumer. */
void kv_stream_pending_put(struct items *row, uint64_t group, const struct stream_pending *pending);
void kv_stream_pending_erase(struct items *row, uint64_t group, const struct stream_pending *pending);

#endif
