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
 * From LEVEL_REDIS_8 on, three values may have more numbers at their end, and there are four more kinds of item. A
 * stream that was last written below that level has none of them.
 *
 *     0                              also the five numbers of struct stream_idmp
 *     2, name                        also the group's next turn, times two, plus one if the group is `listed`
 *     5, group, id                   also the turn of the delivery, times two, plus one if the entry is `listed`
 *     1, 1, group, time, turn, id    nothing: a pending entry, by the time of its delivery plus one; 0 if released
 *     1, 2, name                     a producer: its number, its next turn, the time of its newest iid
 *     1, 3, producer, iid            the id of the entry that was added under this iid, the iid's time and turn
 *     1, 4, producer, time, turn     the iid: the same, from the oldest to the newest
 *
 * In a key, a number is a byte that counts its bytes, then those, the highest first; in a value it is a u64. An id is
 * two numbers. A word is its size (LEB128) and its bytes. The first two items are always there, so an empty stream
 * exists. Everything costs O(log N), unless it says otherwise.
 *
 * To build a stream: kv_stream_head_set on an empty row, then anything. Who builds one from foreign bytes sees to it
 * that the ids of entries ascend and do not pass the last id, and that `added` is at least their number. */
#ifndef LOCKSTEP_SERVICE_KV_STREAM_H
#define LOCKSTEP_SERVICE_KV_STREAM_H

#include "service/kv/store/items.h"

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

/* A walk that goes forwards and has not begun, without its first items. It has at least so many. */
static inline struct stream_walk stream_walk_skipped(struct stream_walk walk, uint64_t count)
{
    walk.cursor.rank += count;
    walk.count -= count;
    return walk;
}

/* --- head and entries (kv_stream.c) --- */

/* For idempotent producers (XADD IDMP). An *iid* is the name that a producer gives to an entry. */
struct stream_idmp {
    uint64_t duration_s, size_max; /* how long iids are kept, and how many of each producer */
    uint64_t added, duplicates;    /* how many iids were ever stored, and how many were found again */
    uint64_t newest_ms;            /* one more than the time of the newest iid; 0: none is stored */
};
enum {
    STREAM_IDMP_USUAL = 100, /* for both limits; a limit that is set as 0 reads as this */
    STREAM_IDMP_DURATION_S_MAX = 86400,
    STREAM_IDMP_SIZE_MAX = 10000,
};

struct stream_head {
    struct stream_id last, deleted_max;
    uint64_t added;
    struct stream_idmp idmp;
};

/* An empty row has zeros, and the usual limits. */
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
    int64_t read;  /* entries; or STREAM_UNKNOWN */
    uint64_t turn; /* of its next delivery, from 1; 0 if the group was last written below LEVEL_REDIS_8 */
    bool listed;   /* all its pending entries are `listed` */
};

struct stream_walk kv_stream_groups(const struct items *row);
bool kv_stream_next_group(struct stream_walk *walk, struct stream_group *out);
/* By its place among the names, from 0. */
bool kv_stream_group_at(const struct items *row, uint64_t place, struct stream_group *out);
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
/* With its pending entries, each at O(log N), or by items_sift; returns their number. */
uint64_t kv_stream_consumer_erase(struct items *row, uint64_t group, const struct stream_consumer *consumer,
                                  bool may_sift);

struct stream_pending {
    struct stream_id id;
    uint64_t consumer; /* 0: it is *released* (XNACK), and belongs to no consumer */
    int64_t delivered_ms;
    uint64_t deliveries;
    uint64_t turn; /* orders deliveries of the same millisecond; may be 0 */
    bool listed;   /* it is also stored by its time. That costs memory, so it begins with the group's first CLAIM */
};
enum { STREAM_PENDING_BYTES = 128, STREAM_LISTED_BYTES = 64 }; /* that one takes at most, and more if it is listed */

/* Of one consumer, or of all for 0. */
struct stream_walk kv_stream_pending(const struct items *row, uint64_t group, uint64_t consumer, struct stream_id first,
                                     struct stream_id last);
bool kv_stream_next_pending(struct stream_walk *walk, struct stream_pending *out);
bool kv_stream_pending_find(const struct items *row, uint64_t group, struct stream_id id, struct stream_pending *out);
/* Adds or changes by id, also the consumer, which is not 0. */
void kv_stream_pending_put(struct items *row, uint64_t group, const struct stream_pending *pending);
/* The same for a new delivery, which gets the group's turn. The caller stores the group. */
void kv_stream_pending_deliver(struct items *row, struct stream_group *group, struct stream_pending pending);
/* Adds or changes by id, and makes it the last of the group's released entries. */
void kv_stream_pending_release(struct items *row, uint64_t group, struct stream_id id, uint64_t deliveries);
/* `pending` is as it was found. */
void kv_stream_pending_erase(struct items *row, uint64_t group, const struct stream_pending *pending);

/* The released entries, in the order of their release. */
struct stream_walk kv_stream_released(const struct items *row, uint64_t group);
/* The released entries, and then the other listed ones, the oldest delivery first, up to that time. */
struct stream_walk kv_stream_listed(const struct items *row, uint64_t group, int64_t delivered_ms_max);
/* Lists all pending entries of a group, each at O(log N), and stores the group. */
void kv_stream_group_list(struct items *row, struct stream_group *group);

/* --- idempotent producers (kv_stream_producer.c) ---
 *
 * An iid has a *time*: the milliseconds of its entry's id, or the time of the producer's iid before it if that is
 * later. It has expired once `duration_s` has passed since then. The functions that take `now_ms` leave out what has
 * expired, whether or not it is still stored. Those that change `idmp` leave it to the caller to store the head. */

struct stream_producer {
    struct span name;
    uint64_t number, turn, newest_ms;
};

struct stream_iid {
    struct span name;
    struct stream_id id;
};

/* By name. It includes producers whose iids have all expired. */
struct stream_walk kv_stream_producers(const struct items *row);
bool kv_stream_next_producer(struct stream_walk *walk, struct stream_producer *out);
/* The oldest first. */
struct stream_walk kv_stream_iids(const struct items *row, const struct stream_idmp *idmp, uint64_t producer,
                                  int64_t now_ms);
bool kv_stream_next_iid(struct stream_walk *walk, struct stream_iid *out);
bool kv_stream_iid_find(const struct items *row, const struct stream_idmp *idmp, struct span producer, struct span iid,
                        int64_t now_ms, struct stream_id *out);
/* Makes it the producer's newest iid, and removes the oldest one if there are too many. It does not count `added`. */
void kv_stream_iid_put(struct items *row, struct stream_idmp *idmp, struct span producer, struct stream_iid iid);
/* Frees a bounded part of what has expired, or all if nothing else is stored. `seed` chooses where it looks. */
void kv_stream_iids_reclaim(struct items *row, struct stream_idmp *idmp, int64_t now_ms, uint64_t seed);
void kv_stream_iids_clear(struct items *row, struct stream_idmp *idmp);

#endif
