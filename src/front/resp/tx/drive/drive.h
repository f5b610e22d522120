/* Scripts that need keys of several shards. The front *drives* such a script: it runs the Lua itself
 * (service/kv/script/script_driven.h), and makes each call a stage of one transaction (tx/tx_stages.c). So commands go
 * to their keys, and the logs hold those commands.
 *
 * Calls take keys as they come, so they never wait (service/kv/tx/tx_driven.h). After a conflict the transaction is
 * repeated, and its first stage locks all keys that it has needed so far, in the order of groups. That stage waits as
 * any whole transaction does, and cannot be part of a deadlock. A script that keeps finding new keys is at last
 * repeated with all shards held, where nothing is in its way. So is one that calls a command over a whole database.
 * Many scripts on the same keys form a queue, so one that times out in it may wait again, for twice as long, unless its
 * client has left.
 *
 *     drive_script.c   a script's calls, as stages
 *     drive_attempt.c  whether a job is driven; repeating it; the stage that locks
 *     drive_memory.c   which scripts are driven although their declared keys are in one shard
 *     drive_scan.c     SCAN, so that it names each key once */
#ifndef LOCKSTEP_FRONT_RESP_DRIVE_DRIVE_H
#define LOCKSTEP_FRONT_RESP_DRIVE_DRIVE_H

#include "contract/command.h"
#include "service/kv/tx/tx_driven.h"

struct coordinator;
struct front;

/* What the earlier attempts at a job have found out. */
struct drive_lessons {
    bool drives;
    bool prepares_in_order;
    bool needs_default; /* for a command without keys */
    bool has_lost_keys; /* there were too many for `keys` */
    uint16_t held_op;   /* the groups that this command covers are held exclusively; 0: none are */
    uint32_t conflicts;
    uint32_t doublings;  /* of its patience for locks, one for each wait that has timed out */
    int64_t troubled_ns; /* when it was first aborted for another reason; 0: never */
    int64_t crowded_ns;  /* when it first found no memory to pause in */
    struct buffer keys;  /* a parcel of names */
};

/* One attempt. */
struct drive {
    struct driven_script *script; /* NULL, unless one is paused */
    size_t script_bytes;          /* as counted for the front */
    int64_t time_ns;              /* of all its scripts; 0: none has begun */
    int64_t renewed_ns;           /* when the leases of all its parts last were */
    int64_t began_ns;             /* when the paused script did */
    uint64_t steps;               /* of work, that the shards have reported for its present call */
    uint32_t first_group;         /* of its first key, plus one; 0: it has named none */
    bool strays;                  /* it has needed another group too */
    bool is_killed;               /* by SCRIPT KILL; it ends after its present call */
    struct buffer scanned;        /* the answers to the first round of a SCAN, during the second */
};

/* Functions that return a text return NULL or an error, as those of tx_plan.c do. */

/* ---- drive_attempt.c ---- */

/* Do those whole commands have a script, and would values travel if they were not driven? */
bool drive_is_needed(const struct coordinator *coordinator, struct span commands);
/* Must the first stage be one that only locks? The second plans that, when all parties are known. */
bool drive_locks_first(const struct coordinator *coordinator);
const char *drive_plan_locks(struct coordinator *coordinator, struct span watched);
/* Notes the keys of a command for the next attempt. */
void drive_note_keys(struct coordinator *coordinator, struct command command);
/* Before the moves of each stage are planned: its steps get a whole timeout, and no part's lease runs out. */
void drive_renew(struct coordinator *coordinator);
/* A step has failed with that error. Is the job to be repeated? */
bool drive_may_repeat(struct coordinator *coordinator, struct span error);
/* For the new attempt, which has the lessons and the patience of the aborted one. */
void drive_take_over(struct coordinator *coordinator, const struct coordinator *aborted);
/* Writes what follows the head of a step, and returns its size. */
size_t drive_extend_head(const struct coordinator *coordinator, uint8_t out[TX_DRIVEN_SIZE]);

/* ---- drive_script.c ---- */

bool drive_is_script(struct command command);
/* Plans the moves with which that script's stage begins. */
const char *drive_begin_script(struct coordinator *coordinator, struct command script, struct span watched);
/* After those moves, and after those of each call. Then the job has new moves or is to be repeated, unless the script
 * has ended: then it is no longer paused, and its answer has been added to those of the stages. */
const char *drive_go_on(struct coordinator *coordinator, struct command script);
/* `rest` is what follows the parcel in the answer to a step. */
void drive_count_work(struct coordinator *coordinator, struct span rest);
/* Ends the front's scripts that have run for longer than request-timeout. False: there are none. */
bool drive_kill_long_scripts(struct front *front);
void drive_free(struct coordinator *coordinator);

/* ---- drive_memory.c ---- */

/* That script has ended. */
void drive_remember(struct front *front, struct command script, bool strays);
bool drive_remembers(const struct front *front, struct command script);

/* ---- drive_scan.c ---- */

/* Takes the parties' answers to a round of that SCAN. It appends the whole answer to `answer`, or else the command of
 * the second round to `again`. Both stay empty if there is no memory. */
void drive_scan_take(struct coordinator *coordinator, struct command scan, struct buffer *answer, struct buffer *again);

#endif
