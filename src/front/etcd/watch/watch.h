/* Watches. A *watcher* is a cursor over the service's history, so a slow one costs no memory.
 *
 *     watch_stream.c   the method: a call's watchers, its requests and its responses
 *     watch_feed.c     reads the history and hands it to the watchers
 *     watch_pass.c     does the same for many watchers that are far behind
 *     watch_tree.c     finds the watchers of a key
 *
 * The *feed* reads each new change once, for all keys, and gives it to the watchers that are *current*. A watcher that
 * starts in the past, or whose client is slow, is *behind*: it reads its own range from its own cursor, a piece at a
 * time while its call has room, until it has reached the feed.
 *
 * After a failure, thousands of watchers resume in the past. Those that are far behind wait a moment for each other,
 * and then share a *pass*: a second cursor, which reads for all keys until it has reached the feed.
 *
 * The events of one revision must reach a watcher together, however many they are. The feed goes through a large
 * revision in pieces only to find the watchers that it concerns, and these fall behind. One at a time then *gathers*
 * its events, piece by piece, and gets them when all are there.
 *
 * The events of a large deletion are written to the history in steps. The feed does not wait for them: all watchers
 * fall behind, and those of other keys catch up at once.
 *
 * A node that has a copy of the group reads that. One without a copy, such as a gateway, polls the group. */
#ifndef LOCKSTEP_ETCD_WATCH_WATCH_H
#define LOCKSTEP_ETCD_WATCH_WATCH_H

#include "front/etcd/etcd_front.h"
#include "front/etcd/watch/watch_tree.h"

struct watcher {
    struct watch_node node; /* first; has its range */
    struct watch_stream *stream;
    int64_t id;
    /* It has had all events before this revision. One that is current has also had all before the feed's cursor. */
    int64_t next;
    bool prev_kv, no_put, no_delete, fragments, wants_progress;
    bool had_events; /* since the last progress notification was due */
    bool goes_on;    /* it began before any compaction that it meets */
    bool knows_pass; /* it has awaited or joined one */
    enum { PASS_NONE, PASS_AWAITED, PASS_JOINED } pass;
    int64_t alone_ns;   /* until then it waits for no pass, unless others do */
    int64_t retry_ns;   /* its last piece brought it no further, and it reads none before then */
    struct link behind; /* in its stream's list, or in one of the pass; in none if it is current */

    /* While the feed hands out a piece: */
    struct watcher *next_touched;
    struct span events; /* from the first that concerns it to the last; empty: none does */
    uint8_t bytes[];    /* of its range */
};

static inline size_t watcher_range_bytes(const struct watcher *watcher)
{
    return watcher->node.key.size + watcher->node.end.size;
}

struct watch_stream {
    struct etcd_call *call;
    struct link link, queued;  /* among all streams; among those that wait to read a piece */
    struct watcher **watchers; /* by ascending id */
    uint32_t count, capacity;
    int64_t next_id;
    int64_t *ended; /* the ids of the last watchers that a compaction has ended, until the client cancels them */
    uint32_t ended_count, ended_capacity;
    struct watcher *creating; /* it waits for the present revision */
    struct link behind;
    uint32_t passing;     /* its watchers that await a pass, or have joined it */
    bool owes_progress;   /* its client has asked for it */
    size_t refused_bytes; /* of a watcher's own piece that had to wait; it reads none until it can take so many */
};

struct watch_pass {
    struct link joined, awaiting; /* watchers */
    int64_t next;                 /* as in the feed; one that has joined has had all events before it */
    uint64_t skip;
    int64_t from_ns;   /* the next pass does not begin before */
    int64_t last_ns;   /* nor does it wait beyond this for those that keep coming */
    int64_t far_until; /* one piece from this revision has not reached the feed, so none from an earlier one would */
    bool asking;
};

struct watch_feed {
    struct etcd_front *front;
    struct watch_tree tree;
    uint32_t watcher_count;
    size_t range_bytes; /* of all watchers */
    struct link streams, queue;
    uint32_t group;
    int64_t next;       /* the cursor; 0: not known yet */
    uint64_t skip;      /* not 0: it stands inside that revision (names_watch) */
    int64_t light_from; /* from here to the cursor, the history has made one piece of `light_bytes` */
    size_t light_bytes;
    uint64_t index;     /* of the copy, when the feed last caught up with it */
    bool due;           /* it is to read now, whatever the index */
    bool skips;         /* the piece at its cursor could not be read, so it is to go on from the present */
    bool owes_progress; /* some stream may */
    struct buffer command, reply;
    int64_t progress_interval_ns, progress_ns;

    struct watch_pass pass;

    struct watcher *gatherer; /* the first of its stream's that are behind; NULL: none */
    uint64_t gathered_skip;
    struct chain gathered; /* its events so far, encoded */
    struct link waiting;   /* streams whose first watcher is to gather next, by their `queued` */

    /* Without a copy there is one ask at a time for the feed, and one for a watcher that is behind. */
    bool polling, catching_up;
    struct watcher *reader; /* of the second; NULL if it has gone */
    int64_t poll_ns, rest_ns, catch_up_ns;
};

enum {
    WATCH_PIECE_BYTES = 64 << 10,
    WATCH_BYTES_A_TURN = 1 << 19, /* of pieces of one kind, so that other work gets between */
};

/* A watcher that has not had all events before this revision is behind. */
static inline int64_t watch_feed_reach(const struct watch_feed *feed)
{
    return feed->next + (feed->skip > 0);
}

/* ---- watch_feed.c ---- */

/* NULL: the heap is full. */
struct watch_feed *watch_feed_create(struct etcd_front *front, struct heap *heap, int64_t progress_interval_ns);
void watch_feed_turn(struct watch_feed *feed);
int64_t watch_feed_next_ns(const struct watch_feed *feed);
uint32_t watch_feed_count_behind(const struct watch_feed *feed);
void watch_feed_add_stream(struct watch_feed *feed, struct watch_stream *stream);
/* The answer tells the present revision. */
void watch_feed_add(struct watch_feed *feed, struct watcher *watcher, const struct names_answer *answer);
void watch_feed_remove(struct watch_feed *feed, struct watcher *watcher);
/* The stream may have room again, or its client has asked for progress. */
void watch_feed_serve(struct watch_feed *feed, struct watch_stream *stream);

/* For a watcher that will not get the events from its cursor on, which is that of the feed or of the pass. It becomes
 * current, or reads for itself. */
void watch_feed_leave_cursor(struct watch_feed *feed, struct watcher *watcher);
/* Gives a piece with all keys to the watchers that have joined the pass, or else to those that are current, and moves
 * their cursor. */
void watch_feed_hand_out(struct watch_feed *feed, bool of_pass, struct span events, const struct names_events *piece);
/* Composes the read of such a piece. False: the heap is full. */
bool watch_feed_compose(struct watch_feed *feed, int64_t from, uint64_t skip);
/* These two make the read that has been composed. They return nothing, or false, if they cannot. */
struct span watch_feed_read_here(struct watch_feed *feed, bool composed);
bool watch_feed_ask(struct watch_feed *feed, void (*done)(const struct ask *, const struct answer *), int64_t from);

/* ---- watch_pass.c ---- */

/* For a watcher that is behind, and in no list. False: it is to read for itself. */
bool watch_pass_add(struct watch_feed *feed, struct watcher *watcher);
/* It need not be in the pass. */
void watch_pass_remove(struct watcher *watcher);
void watch_pass_turn(struct watch_feed *feed, bool has_copy);
int64_t watch_pass_next_ns(const struct watch_pass *pass);

/* ---- watch_stream.c ---- */

/* Sends those of the events that concern the watcher. They are all up to `revision`. */
void watcher_send_events(struct watcher *watcher, struct span events, int64_t revision);
/* The same in two steps, for the events of one large revision. */
void watcher_gather_events(struct watcher *watcher, struct span events, struct chain *gathered);
void watcher_send_gathered(struct watcher *watcher, struct chain *gathered, int64_t revision);
/* Tells the client, and frees the watcher. */
void watcher_end_compacted(struct watcher *watcher, const struct names_answer *answer);
/* Takes a stream whose call is over, and its watchers, from the feed. */
void watch_stream_forget(struct watch_stream *stream);
/* A response without events, for one watcher or for WATCH_ID_NONE. */
void watch_send_progress(struct watch_stream *stream, int64_t id, int64_t revision);
enum { WATCH_ID_NONE = -1 };

#endif
