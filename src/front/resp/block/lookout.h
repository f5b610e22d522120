/* Lookouts: the waiters that a front leaves at keys for its blocking commands over several shards (span_wait.h).
 *
 * All commands that ask the same KEY_READY stand in the line of one lookout, in their order of arrival. When a list or
 * a sorted set gets elements, the lookout calls one sleeping command for each. It asks again once those have gone to
 * take something, have left, or have been slow. If elements are still there, that question is answered at once. So no
 * element is left while a command sleeps, whatever becomes of those that were called. */
#ifndef LOCKSTEP_FRONT_BLOCK_LOOKOUT_H
#define LOCKSTEP_FRONT_BLOCK_LOOKOUT_H

#include "base/bytes.h"
#include "base/list.h"

struct front;

enum { LOOKOUT_WATCH_MS = 30000 }; /* the longest timeout of a question */
enum { LOOKOUT_REST_MS = 20 };     /* after a request that has failed */
enum { LOOKOUT_BUCKETS = 1024 };

enum lookout_news { LOOKOUT_READY, LOOKOUT_TIME_OVER, LOOKOUT_FAILED };

struct sleeper {
    bool sleeps;
    /* Is called inside the node's turn, and must end the sleep. `key` is that of the post. */
    void (*wake)(struct sleeper *sleeper, uint32_t key, enum lookout_news news);
};

/* A command's place in the line of one of its keys. */
struct post {
    struct link link;
    struct lookout *lookout; /* NULL: it stands in no line */
    struct sleeper *sleeper;
    uint32_t key;       /* its place among the command's keys */
    uint64_t called_in; /* the round of the lookout; 0: it has not been called */
};

/* Of a front. */
struct lookouts {
    struct link due;     /* those that may have to ask or to end */
    struct link retired; /* those that have ended, and only await their last answer */
    struct lookout *buckets[LOOKOUT_BUCKETS];
};

/* `question` is an encoded KEY_READY. With `wakes_all`, any answer wakes the whole line. False: the heap is full. */
bool lookout_join(struct front *front, struct post *post, struct span question, bool wakes_all);
/* The command has gone to take something or to sleep, so the lookout need not wait for it. It keeps its place. */
void lookout_release(struct post *post);
void lookout_leave(struct post *post);

void lookouts_init(struct front *front);
void lookouts_free(struct front *front);
void lookouts_turn(struct front *front);
int64_t lookouts_next_ns(const struct front *front);

#endif
