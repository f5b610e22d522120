/* What clients of shards do beside the transactions of programs.h. A *task* is a few requests on one line,
 * whose replies are checked as they come.
 *
 *     ONCE    a command under ONCE executes once, whenever and wherever it is repeated
 *     RISE    a lock's token is higher than all that were returned before it was asked for
 *     FENCE   writes under GUARD take effect in the order of their tokens
 *     HELD    a lock that is never released is granted once
 *     ATOMIC  MSET, DEL, MGET, EXISTS and SORT treat their keys at one instant, and so do scripts;
 *             MULTI and scripts also a whole database
 *     COVER   SCAN, KEYS, DBSIZE and FLUSHDB miss no key, and KEYS and DBSIZE count none twice
 *     QUEUE   an element goes to one client, and is lost only with a reply
 *     CALM    without faults no request gets an error
 *
 * A client that waits without a timeout must also be answered, once its element has been pushed. */
#ifndef LOCKSTEP_HOST_WORLD_SITES_TASKS_H
#define LOCKSTEP_HOST_WORLD_SITES_TASKS_H

#include "lab/world/sites/programs.h"
#include "node/node_shards.h"

enum { TASK_ITEMS_MAX = 1024, MARKS_MAX = 240, MARKS_AT_ONCE = 3, SLEEPERS_MAX = 2 };
enum { BUNDLE_KEYS = 5, BUNDLERS_MAX = 3, EXCLUDERS_MAX = 2 }; /* more would queue beyond the request timeout */

enum task_kind {
    TASK_ONCE,
    TASK_LOCK,
    TASK_HOLD,
    TASK_BUNDLE,
    TASK_SCAN,
    TASK_FLUSH,
    TASK_JOB, /* with clients.undeclared, also those of batons.h */
    TASK_SLEEP,
    TASK_KINDS
};

struct task {
    struct line *line;
    void (*hear)(struct task *task, struct span reply); /* NULL: the line has no task */
    uint32_t replies, heeded;                           /* that it awaits; which of them `hear` gets */
    uint32_t *doubts;                                   /* counts it until its outcome is known */
    uint32_t number, owner;                             /* of its item; the shard, or the count of shards, at first */
    uint64_t floor;                                     /* what had been returned when it began */
    int64_t wake_ns;
    bool excludes; /* it holds all shards */
    bool seen[MARKS_MAX];
    char text[REQUEST_SIZE];
};

struct grant {
    uint64_t token, fence;
};

extern struct tasks_state {
    uint32_t kinds;  /* bits */
    uint32_t one_in; /* of what clients do is a task */
    uint32_t numbers;
    uint32_t answered; /* requests, without an error */
    uint32_t token_count, token_owners[TASK_ITEMS_MAX];
    struct {
        uint64_t highest;
        uint32_t owner, count;
        struct grant grants[TASK_ITEMS_MAX];
    } locks[GROUPS];
    uint32_t hold_count, holders[TASK_ITEMS_MAX];          /* the shard that has granted it, plus one */
    uint32_t marks_asked, marks_stored, stored[MARKS_MAX]; /* marks_stored just after it was stored, or 0 */
    uint32_t job_count, doubtful_pops;
    bool pushed[TASK_ITEMS_MAX], popped[TASK_ITEMS_MAX];
    struct task *sleepers[SLEEPERS_MAX]; /* whose element has not been pushed */
    bool may_time_out;                   /* in a calm world too, since its disks stall */
    struct task *bundlers[BUNDLERS_MAX], *excluders[EXCLUDERS_MAX];
    struct task (*list)[SITE_LINES]; /* by place */
} tasks;

/* What must happen in a campaign. */
#define SHARD_SIGHTS(X)                                                                                                \
    X(BORN, "shards were born")                                                                                        \
    X(MOVED, "had a member that their parent had not given them")                                                      \
    X(REMOTE, "transactions committed in a shard that their node did not host")                                        \
    X(FOLLOWER, "at a node that did not vote in default")                                                              \
    X(UNKNOWN, "requests were answered with INDETERMINATE")                                                           \
    X(MULTI, "MULTI committed over several shards")                                                                    \
    X(WATCH, "of them with WATCH")                                                                                     \
    X(SCRIPT, "scripts")                                                                                               \
    X(OPEN, "transactions of TX.BEGIN")                                                                                \
    X(PIPELINE, "pipelines went on in another shard")                                                                  \
    X(BATCH, "times a batch was under way")                                                                            \
    X(RIDER, "with the pipelines of several clients")                                                                  \
    X(QUEUED, "in a queue with the batches of other nodes")                                                            \
    X(LOG_FREE, "times a read was in its second round")                                                                \
    X(BUNDLE, "MSET, DEL, MGET and EXISTS spanned shards")                                                             \
    X(ONCE, "repetitions of ONCE reached an heir")                                                                     \
    X(TOKEN, "tokens followed one of an ancestor")                                                                     \
    X(HELD, "locks were still held in an heir")                                                                        \
    X(SCAN, "scans lasted through a split")                                                                            \
    X(WHOLE, "KEYS, DBSIZE and FLUSHDB covered several shards")                                                        \
    X(EXCLUSIVE, "MULTI held all shards")                                                                              \
    X(POP, "pops waited in several shards")                                                                            \
    X(SLEEP, "clients were woken in an heir")
#define SHARD_SIGHT_ENUM(name, text) SEEN_##name,
enum { SHARD_SIGHTS(SHARD_SIGHT_ENUM) SEEN_COUNT };
extern uint64_t seen[SEEN_COUNT];

/* Sends commands that end with a line feed each. `hear` gets the reply to the last one that is no SELECT. */
__attribute__((format(printf, 3, 4))) void task_say(struct task *task, void (*hear)(struct task *, struct span),
                                                    const char *format, ...);
/* Ends the run, since that reply breaks the property. */
void task_fail(const struct task *task, const char *property, struct span reply);
/* The digits that end a value; 0 for null. */
uint64_t number_in(struct span value);
/* At the end. `left` elements are still in the queues. */
void tasks_expect_no_lost_job(struct world *world, uint64_t left);
struct task *task_of(const struct line *line);
/* Each run has only some kinds, so that those meet often. */
void tasks_begin(void);
/* For an idle line. It pushes the element of a client that has waited long enough, if there is one. */
bool task_wakes_somebody(struct line *line);
void task_draw(struct line *line);
/* A task ends with its first error. Returns true while it goes on. */
bool task_goes_on(struct line *line);

#endif
