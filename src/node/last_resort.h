/* The last resort against an entry of the log that crashes whoever executes it.
 *
 * Replication does not mask such a bug: every member runs into it, and again after each restart. So the node marks the
 * entry that it is executing, in memory that outlives its process. At the next start, an entry that is still marked
 * becomes a suspect. When the node has crashed twice in the same entry, it stops in front of it and names it, instead
 * of trying a third time. `lockstep recover --skip` then makes a cluster without that entry.
 *
 * Only the host knows why a process ended, so it says whether a death counts. A kill from outside never does. Threads
 * execute several groups at once, so one crash can leave several marks; a suspect is therefore always executed on the
 * loop, with nothing beside it. An entry that has been executed to its end is no suspect any more. */
#ifndef LOCKSTEP_NODE_LAST_RESORT_H
#define LOCKSTEP_NODE_LAST_RESORT_H

#include "contract/command.h"
#include "contract/spec.h"

enum {
    CRASHES_MAX = 2,  /* in one entry */
    ENTRY_MARKS = 33, /* the first is the loop's, and each job of the crew has one */
    ENTRY_NAME_SIZE = 96,
};

/* Each has a cache line of its own, because different threads write them. */
struct entry_mark {
    _Alignas(64) volatile uint64_t index; /* 0: no entry is being executed */
    volatile uint32_t group;
};

struct suspect_entry {
    uint64_t index; /* 0: this place is free */
    uint32_t group;
    uint32_t crashes;
    /* The rest is filled in when the node comes to the entry again. */
    uint64_t checksum;             /* of its command */
    char name[ENTRY_NAME_SIZE];    /* "default:1234" */
    char command[ENTRY_NAME_SIZE]; /* its name and its first key, never a value */
};

/* What outlives the process. It begins as zeros, and any other content is harmless. */
struct crash_notes {
    struct entry_mark marks[ENTRY_MARKS];
    struct suspect_entry suspects[ENTRY_MARKS];
};

struct last_resort {
    struct crash_notes *notes;
    /* Lists such as "default:1234,orders:7", or NULL. A group's number may stand for its name. */
    const char *retried; /* entries that are executed however often they have crashed the node */
    const char *skipped; /* entries that are answered with an error instead; only for a node outside any cluster */
    void *context;
    void (*has_skipped)(void *context, const struct suspect_entry *entry);
    /* For tests: called inside each entry, on the thread that executes it. May be NULL. */
    void (*trap)(void *context, uint32_t group, uint64_t index, const struct command *command);
    bool careful; /* set by last_resort_begin: some entry may need more than a mark */
};

/* ---- for hosts ---- */

/* How the last process on this data directory ended. */
enum last_end {
    LAST_END_UNKNOWN, /* the marks may be stale, as after a power cut */
    LAST_END_KILLED,  /* from outside, or in order */
    LAST_END_CRASHED, /* by a fault of its own, or for lack of memory */
};

/* Turns the marks into suspects. Call it before node_create, with all other fields set. */
void last_resort_begin(struct last_resort *resort, enum last_end end);
/* Is this a list such as "default:1234,orders:7"? */
bool entry_list_is_valid(const char *list);
bool entry_list_has(const char *list, const char *name);

/* ---- for node/ ---- */

struct member;
enum entry_verdict { ENTRY_EXECUTE, ENTRY_SKIP, ENTRY_STOP };

/* These three are needed only while `careful` is set. With ENTRY_SKIP the member's reply is an error. With
 * ENTRY_STOP the node has failed, and says why. */
enum entry_verdict last_resort_judge(struct member *member, uint64_t index, const struct command *command);
void last_resort_acquit(struct last_resort *resort, uint32_t group, uint64_t index);
/* Must that entry be left to the loop? Any thread may ask. */
bool last_resort_wants(const struct last_resort *resort, uint32_t group, uint64_t index);

/* Call these around the execution of an entry. `resort` may be NULL. */
static inline void entry_enter(const struct last_resort *resort, uint32_t mark, uint32_t group, uint64_t index,
                               const struct command *command)
{
    if (resort == NULL)
        return;
    resort->notes->marks[mark].group = group;
    resort->notes->marks[mark].index = index;
    if (resort->trap != NULL)
        resort->trap(resort->context, group, index, command);
}

static inline void entry_leave(const struct last_resort *resort, uint32_t mark)
{
    if (resort != NULL)
        resort->notes->marks[mark].index = 0;
}

#endif
