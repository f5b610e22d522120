/* A queue with its dead letters, as one row of ascending keys (items.h). This is the stored format.
 *
 *     key                                                                     value
 *     0                                                                       u64 the last id, u64 the last serial
 *     1, id (8), run (1), time (6), stamp (8), was dead (1), counts, cause    the body of a message that has a lease
 *     run (1), time (6), id (8)                                               nothing: the same message, by its time
 *     run (1), time (6), id (8), counts, cause                                the body of any other message
 *
 * The counts are the attempts so far (4), their limit (2) and the hops (1). A *run* holds the messages of one lane and
 * one priority that have a lease, or those that have none. Runs are numbered from 2: the live lane first, in it the
 * highest priority first, and in that the leased messages first.
 *
 * The *time* of a message says when it is ready to be taken from its lane: when it was put, or when its delay or lease
 * ends. A message that is taken for its last attempt moves to the dead lane at once, with the end of its lease as its
 * time. So nothing has to be done when a delay or a lease ends. What is ready, held or dead is a function of the row
 * and the clock, and a million messages that become ready together cost nothing.
 *
 * MQ-2: in a lane, messages are taken by priority, then by time, then by id.
 * MQ-3: a message has at most one lease, and is not ready before that ends.
 *
 * The first item is always there, so an empty queue exists. Everything costs O(log N) for each run in use. */
#ifndef LOCKSTEP_SERVICE_KV_QUEUE_H
#define LOCKSTEP_SERVICE_KV_QUEUE_H

#include "service/kv/store/items.h"

enum queue_lane { LANE_LIVE, LANE_DEAD, LANE_COUNT };
enum { QUEUE_PRIORITY_MAX = 9, QUEUE_ATTEMPTS_MAX = UINT16_MAX, QUEUE_CAUSE_SIZE_MAX = 1024 };
#define QUEUE_TIME_MS_MAX ((INT64_C(1) << 48) - 1)

struct queue_message {
    uint64_t id;
    enum queue_lane lane;
    unsigned priority;
    uint8_t hops; /* the routes that it has passed */
    int64_t ready_ms;
    uint32_t attempts, attempts_max; /* the latter is 0 for no limit */
    bool leased;                     /* it was taken, and not given back; the lease ends at `ready_ms` */
    bool was_dead;                   /* it was taken from the dead lane */
    uint64_t stamp;                  /* of the command that took it, for its receipt */
    struct span cause, body;         /* valid until the row changes */
    uint64_t rank, lease_rank;       /* where it was found */
};

struct queue_head {
    uint64_t last_id, last_serial;
};
/* Zeros for an empty row. */
struct queue_head kv_queue_head(const struct items *row);
/* The first call makes an empty row a queue. */
void kv_queue_set_head(struct items *row, struct queue_head head);

/* Its id is not in the queue, and its spans do not lie in the row. */
void kv_queue_insert(struct items *row, const struct queue_message *message);
/* The message is as it was found. */
void kv_queue_erase(struct items *row, const struct queue_message *message);
/* Both in turn. The spans of `changed` may lie in the row; the caller has seen to room for two copies of them. */
void kv_queue_replace(struct items *row, const struct queue_message *found, struct queue_message changed);

/* The message that is next to be taken. If none is ready, `out->ready_ms` is when one will be, or INT64_MAX. */
bool kv_queue_first(const struct items *row, enum queue_lane lane, int64_t now_ms, struct queue_message *out);
/* Finds a message that has a lease, which may have ended. */
bool kv_queue_find_leased(const struct items *row, uint64_t id, struct queue_message *out);

/* Keys near which commands read and write while all messages have the usual priority: where the live lane begins,
 * where its messages without a lease begin, and where it ends. */
enum { QUEUE_LIKELY_KEYS = 3 };
void kv_queue_likely_keys(struct item_key out[QUEUE_LIKELY_KEYS]);
/* It lies right before the item with the body of that message, if that has a lease. */
struct item_key kv_queue_lease_key(uint64_t id);

/* A receipt begins with the id of its message. False: it is none. */
bool kv_queue_receipt_id(struct span receipt, uint64_t *out);

/* Makes an empty row a queue with the same head and some of the messages: the first `depth` of each run, and those of
 * `ids` (u64 each) that have a lease. Returns at least the bytes of that; with NULL it does nothing else. */
uint64_t kv_queue_excerpt(const struct items *row, uint64_t depth, struct span ids, struct items *out);
/* Puts `changed` in the place of an excerpt of the row. False: commands cannot have made the one of the other, and the
 * row is to be thrown away. */
bool kv_queue_splice(struct items *row, const struct items *excerpt, const struct items *changed);

struct queue_tally {
    uint64_t ready, delayed, leased;
    int64_t age_ms; /* for how long the oldest ready message has been ready */
};
struct queue_tally kv_queue_tally(const struct items *row, enum queue_lane lane, int64_t now_ms);

/* A walk over all messages, with their number. */
struct items_cursor kv_queue_walk(const struct items *row, uint64_t *count);
/* The same over one lane, in the order of the row, behind the first `skipped`. It ends after `count` messages. */
struct items_cursor kv_queue_walk_lane(const struct items *row, enum queue_lane lane, uint64_t skipped,
                                       uint64_t *count);
bool kv_queue_next(const struct items *row, struct items_cursor *cursor, struct queue_message *out);

#endif
