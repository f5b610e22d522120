/* lockstep: process groups inside your program.
 *
 * A process opens a *station*, joins groups by name, and multicasts to them. All members see the same *views* (who
 * belongs), and those who go from one view to the next together have delivered the same messages in between (virtual
 * synchrony). Who joins gets the state of the others as it was at its first view. There is no daemon.
 *
 *     struct lockstep_station_options options;
 *     lockstep_station_options_init(&options);
 *     options.id = 1;
 *     options.peers = "1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003";
 *     if (lockstep_station_open(&options, &station, why, sizeof why) != LOCKSTEP_OK)
 *         fprintf(stderr, "%s\n", why);
 *     struct lockstep_group_options counter = {sizeof counter, .deliver = add, .save = save, .restore = restore};
 *     lockstep_group_join(station, "counter", &counter, &group);
 *     lockstep_group_multicast(group, LOCKSTEP_AGREED, LOCKSTEP_RELIABLE, "1", 1);
 *     while (lockstep_station_dispatch(station, -1) >= 0) {}
 *
 * Groups are light: they share the station's failure detector and connections, and an idle one costs no message.
 *
 * Stations that have a directory (`data`) can also join and leave while the others run, and their groups can elect a
 * coordinator. FUSE groups (lockstep_fuse_create) tell all their members when one of them fails.
 *
 * Callbacks run one at a time, inside lockstep_station_dispatch or on the station's thread. They may join, leave and
 * multicast, but neither dispatch nor close. What they are given is valid during the call. Callbacks that compute from
 * their context and their arguments alone also run in a simulated world: lockstep_group_simulate.
 *
 * `save` and `restore` may take longer than the timeout: meanwhile a thread of the library answers the other stations,
 * and further callbacks wait. The station may then be ahead of what the program has been told.
 *
 * Link with `pkg-config --libs lockstep`. */
#ifndef LOCKSTEP_GROUP_H
#define LOCKSTEP_GROUP_H

#include "lockstep.h"

#ifdef __cplusplus
extern "C" {
#endif

#define LOCKSTEP_STATIONS_MAX 32                       /* in a cluster */
#define LOCKSTEP_GROUPS_MAX 100000                     /* that one station is in */
#define LOCKSTEP_FUSES_MAX 100000                      /* that one station is in, when it creates another */
#define LOCKSTEP_GROUP_NAME_BYTES_MAX 128              /* without the terminator */
#define LOCKSTEP_MESSAGE_BYTES_MAX (16u * 1024 * 1024) /* of one multicast */

/* ---- a station ---- */

struct lockstep_station;

enum lockstep_transport { LOCKSTEP_TCP = 0, LOCKSTEP_UDP = 1 };

/* The stations that belong together, as one of them knows it. */
struct lockstep_station_set {
    uint64_t version;                         /* 1 at first, one more with each change; 0: it has heard of none yet */
    uint32_t stations[LOCKSTEP_STATIONS_MAX]; /* ascending; views need more than half of these */
    uint32_t station_count;
    uint32_t joining[LOCKSTEP_STATIONS_MAX]; /* admitted; each becomes one of `stations` when it is in a view */
    uint32_t joining_count;
    int removed; /* this station is out of the set, and stops */
};

/* Always begin with lockstep_station_options_init, as for struct lockstep_options. Texts are copied; NULL and 0 are the
 * default. Stations hear each other only if they have the same cluster_name, ids (with `data`: of the founders),
 * partitionable, detector, datagram_bytes_max and key, and if all or none have `data`. */
struct lockstep_station_options {
    size_t size;                       /* set by lockstep_station_options_init */
    uint32_t id;                       /* of this station, from 1 on (1) */
    const char *peers;                 /* all stations, this one too: "1=10.0.0.1:7001,2=10.0.0.2:7001". NULL: alone */
    const char *cluster_name;          /* ("lockstep") */
    enum lockstep_transport transport; /* (LOCKSTEP_TCP) */
    const char *multicast;             /* with LOCKSTEP_UDP: what is for all is sent once, to "239.1.2.3:7000" */
    const void *key;                   /* a secret of all stations, without which nobody can read or forge datagrams */
    size_t key_size;
    int open_to_network;  /* not 0: addresses that other machines can reach are allowed without a key */
    int partitionable;    /* 0: only more than half of the stations make views, and the rest waits. Else every part goes
                             on by itself, a station alone too, and when parts merge the state of one prevails */
    const char *detector; /* of failures, by name */
    uint32_t heartbeat_ms;       /* between two signs of life (a tenth of timeout_ms) */
    uint32_t timeout_ms;         /* silence after which a station counts as failed (1000) */
    uint32_t datagram_bytes_max; /* 1,200 to 262,144; by default what suits the transport */
    size_t queue_bytes_max;      /* of multicasts that wait to be sent; beyond that they are refused as busy (1 MiB) */
    uint64_t memory_bytes_max;   /* of the station, with the states that it is transferring (16 GiB) */
    uint32_t tag;                /* any number, which the others see beside the id; for example that of the process */
    /* Called with each line of the station's log; NULL: standard error. */
    void (*log)(void *context, enum lockstep_log_level level, const char *sentence);
    void *log_context;
    /* A directory of this station alone, in which it keeps the set of stations and the numbers of its views. With it
     * the set can change, and ids go from 1 to LOCKSTEP_STATIONS_MAX. `peers` and `joins` then count only while the
     * directory is new, except for the own address. NULL: the set is `peers`, for good. */
    const char *data;
    /* 0: `peers` found a new set, which begins when all of them have met. Else it asks to join the running set of the
     * other `peers`; one is enough. */
    int joins;
    /* Called with the set when the station starts, and when it has changed. Only with `data`. */
    void (*changed)(void *context, const struct lockstep_station_set *set);
    void *changed_context;
};

void lockstep_station_options_init_sized(struct lockstep_station_options *options, size_t size);
#define lockstep_station_options_init(options) lockstep_station_options_init_sized((options), sizeof *(options))

/* LOCKSTEP_OK and the station; or an error, and in `why` (which may be NULL) a sentence that says what to do. */
int lockstep_station_open(const struct lockstep_station_options *options, struct lockstep_station **station, char *why,
                          size_t why_size);

/* Ends the station and the handles of its groups. In those that it has not left, it has failed. NULL is ignored. */
void lockstep_station_close(struct lockstep_station *station);

/* Lets the station work: waits until a callback was called, at most `timeout_ms` (0: not at all; -1: without end). Call
 * it all the time, or the others take the station for dead. Returns how many callbacks were called, or
 * LOCKSTEP_ERROR_CLOSED when the station has failed; the log says why. LOCKSTEP_ERROR_INVALID: in a callback, or after
 * lockstep_station_start. */
int lockstep_station_dispatch(struct lockstep_station *station, int timeout_ms);

/* For a program that has an event loop: a descriptor that is readable whenever lockstep_station_dispatch(station, 0)
 * has something to do, as that of lockstep_fd. */
int lockstep_station_fd(struct lockstep_station *station);

/* Instead of those two: starts a thread that dispatches until the station is closed. From then on any thread may call
 * the other functions; before, only one at a time. Each of them waits while a callback runs, so call none while you
 * hold a lock that a callback takes. The thread does not survive fork: in the child the station has failed. */
int lockstep_station_start(struct lockstep_station *station);

struct lockstep_station_status {
    uint32_t id;
    uint64_t view;                            /* number of the last view of all stations; 0: none yet */
    uint32_t stations[LOCKSTEP_STATIONS_MAX]; /* in that view, ascending */
    uint32_t station_count;
    int primary; /* they are more than half */
    int sending; /* 0: multicasts wait, since the view is changing, a station is slow, or this one is cut off */
    uint64_t queued_bytes;
    uint64_t datagrams_sent, datagrams_received;
    uint64_t refused_damaged;   /* datagrams and messages that made no sense */
    uint64_t refused_strangers; /* datagrams of another cluster */
    uint64_t refused_unlike;    /* datagrams of this cluster, from a station with other options or another version */
};

void lockstep_station_status(struct lockstep_station *station, struct lockstep_station_status *out);

/* The set as this station knows it now. Without `data` it is `peers`. */
void lockstep_station_list(struct lockstep_station *station, struct lockstep_station_set *out);

/* Asks to take a station out of the set: one that is dead, one that runs, or with the own id this one, as soon as the
 * groups that it is leaving have ended. In its other groups it has failed. It happens when more than half of the
 * stations are in a view with this one, counted both with and without that station; `changed` tells. The request ends
 * with this process. A removed station stops, and comes back only with an empty directory and `joins`.
 * LOCKSTEP_OK; LOCKSTEP_ERROR_NOT_FOUND: the set has no such id; LOCKSTEP_ERROR_INVALID: it is the only one, or there
 * is no `data`; LOCKSTEP_ERROR_BUSY: this station is not in the set; LOCKSTEP_ERROR_CLOSED: it has stopped. */
int lockstep_station_remove(struct lockstep_station *station, uint32_t id);

/* ---- a group ---- */

struct lockstep_group;

enum lockstep_order {
    LOCKSTEP_AGREED = 0,     /* causal and total: what keeps copies of a state equal */
    LOCKSTEP_FIFO_TOTAL = 1, /* FIFO and total */
    LOCKSTEP_TOTAL = 2,      /* in one order at all members, among those that are total */
    LOCKSTEP_CAUSAL = 3,     /* FIFO, and behind those that its sender had delivered, if they were FIFO at least */
    LOCKSTEP_FIFO = 4,       /* behind all earlier ones of its sender */
    LOCKSTEP_UNORDERED = 5
};

enum lockstep_level {
    LOCKSTEP_RELIABLE = 0, /* delivered by all members that stay together, or by none of them */
    LOCKSTEP_SAFE = 1      /* and, one round later, only when all members have it who go on. So what a member delivers
                              outlasts pauses and cuts, and its crash if another member has the state. groups.md lists
                              the exceptions, such as partitionable stations that part */
};

enum lockstep_change {
    LOCKSTEP_STAYED = 0,
    LOCKSTEP_JOINED = 1,
    LOCKSTEP_LEFT = 2,  /* by lockstep_group_leave, behind all its messages */
    LOCKSTEP_FAILED = 3 /* crashed, closed, cut off or too slow */
};

struct lockstep_member {
    uint32_t id, tag;            /* of its station */
    enum lockstep_change change; /* in a view; else LOCKSTEP_STAYED */
};

struct lockstep_message {
    struct lockstep_group *group;
    struct lockstep_member sender;
    int own;          /* not 0: this station sent it */
    const void *data; /* at any alignment */
    size_t size;
};

struct lockstep_view {
    struct lockstep_group *group;
    uint64_t number;                       /* rises, with gaps */
    const struct lockstep_member *members; /* ascending; each has stayed or joined */
    size_t member_count;
    const struct lockstep_member *gone; /* ascending; each has left or failed, and may be back among the members */
    size_t gone_count;
    int primary;  /* more than half of all stations are on this side; always, unless they are partitionable */
    int in_doubt; /* this member was left out, or its part gave way in a merge. Its earlier multicasts will not be
                     delivered any more, and may or may not be in the state that it has now */
    int last;     /* this member has left: no callback follows, and the group's handle ends with this one */
};

/* How recent a state is. A program that keeps its state on disk stores the mark with it: in every view callback, and
 * else as often as it likes. */
struct lockstep_mark {
    uint64_t view;
    uint64_t position; /* messages delivered in that view */
    uint32_t member_count;
    uint32_t members[LOCKSTEP_STATIONS_MAX];
};

/* The coordinator of a group is its member with the highest id. An epoch has at most one coordinator, and a later
 * election has a higher epoch, also after all stations have restarted. One that is paused may not know yet that it was
 * replaced: so send the epoch with its orders, and let their receiver refuse any below the highest that it has seen. */
struct lockstep_coordinator {
    struct lockstep_group *group;
    uint32_t id;    /* of its station; 0: none that this member can follow, since it is cut off, or out of the group */
    int own;        /* not 0: it is this station */
    uint64_t epoch; /* never falls. It rises with a new coordinator and whenever a station comes or goes, at the same
                       point among the messages at all members */
};

/* Where `save` writes. */
struct lockstep_state;

/* Zero is the default of every field but `size`, and any callback may be NULL. */
struct lockstep_group_options {
    size_t size; /* sizeof (struct lockstep_group_options) */
    void *context;
    void (*deliver)(void *context, const struct lockstep_message *message);
    void (*view)(void *context, const struct lockstep_view *view);
    /* Both or neither. Right before a view in which somebody needs the state, one member saves it, changing nothing.
     * Who needs it restores it in place of all that it had, and then gets that view and what followed. */
    void (*save)(void *context, struct lockstep_state *state);
    void (*restore)(void *context, const void *data, size_t size);
    /* A multicast was refused as busy, and there is room again. */
    void (*room)(void *context, struct lockstep_group *group);
    /* Of the state that the program has read from its disk. When no member has the state in memory, the group waits for
     * those who may have a more recent one, and goes on from the most recent. With an empty disk give all zeros: if
     * nobody has more, that waits for all stations, or for the members that you fill in. NULL: the state is in memory
     * alone, and a group that has lost it goes on from the best that is there; but one that has had a safe message
     * first waits for silent members that had the state last. All members must choose alike. */
    const struct lockstep_mark *mark;
    /* The group waits so for these stations to join. */
    void (*wait)(void *context, const uint32_t *ids, size_t count);
    /* Called behind the first view, and whenever the coordinator or its epoch has changed. It needs a station with
     * `data`. All members must choose alike. */
    void (*elected)(void *context, const struct lockstep_coordinator *coordinator);
};

/* Asks to join; the first view says that it has happened. Name and options are copied. LOCKSTEP_OK and the handle;
 * LOCKSTEP_ERROR_INVALID: the name is empty, the options make no sense, `elected` is given to a station without `data`,
 * or the station is in that group; LOCKSTEP_ERROR_BUSY: it is still leaving it; LOCKSTEP_ERROR_TOO_LARGE: beyond
 * LOCKSTEP_GROUP_NAME_BYTES_MAX or LOCKSTEP_GROUPS_MAX; LOCKSTEP_ERROR_CLOSED: the station has failed. */
int lockstep_group_join(struct lockstep_station *station, const char *name,
                        const struct lockstep_group_options *options, struct lockstep_group **group);

/* Asks to leave, behind all own multicasts. Callbacks go on until a view that is `last`, which like any other does not
 * come while too few stations run. LOCKSTEP_OK; LOCKSTEP_ERROR_CLOSED: it was asked before, or the station has
 * failed. */
int lockstep_group_leave(struct lockstep_group *group);

/* Copies a message and sends it to all members, this one too; before the first view the copy waits. LOCKSTEP_OK;
 * LOCKSTEP_ERROR_BUSY: not now, `room` will be called; LOCKSTEP_ERROR_TOO_LARGE: beyond LOCKSTEP_MESSAGE_BYTES_MAX;
 * LOCKSTEP_ERROR_INVALID: no such order or level; LOCKSTEP_ERROR_CLOSED: it is leaving, or the station has failed. */
int lockstep_group_multicast(struct lockstep_group *group, enum lockstep_order order, enum lockstep_level level,
                             const void *data, size_t size);

/* The same for a message that lies in parts. */
struct lockstep_part {
    const void *data;
    size_t size;
};
int lockstep_group_multicast_parts(struct lockstep_group *group, enum lockstep_order order, enum lockstep_level level,
                                   const struct lockstep_part *parts, size_t count);

/* Appends to the state. If the station has no memory for it, the station fails. */
void lockstep_state_write(struct lockstep_state *state, const void *data, size_t size);

/* The mark of the state as it is now; within `deliver` and `view`, as that callback leaves it. */
void lockstep_group_mark(struct lockstep_group *group, struct lockstep_mark *out);

/* Who is in a group, whether or not this station is. Returns how many. */
size_t lockstep_group_members(struct lockstep_station *station, const char *name,
                              struct lockstep_member out[LOCKSTEP_STATIONS_MAX]);

/* ---- FUSE groups ---- */

/* A FUSE group is a set of stations that share their fate. It fails, once and for good, when a member signals it, or
 * crashes, closes, is cut off or is excluded; and then every handler at every member that lives is called once. It is
 * named by a number, which its creator sends to the other members in any way. An idle one costs no message.
 *
 * These functions return LOCKSTEP_ERROR_CLOSED if the station has failed, and call no callback themselves. */

/* Creates one of this station and those with these ids. `created` is called once: with the group's number when all
 * members have it, or with 0 if one has failed or was not reached within three times timeout_ms. LOCKSTEP_OK;
 * LOCKSTEP_ERROR_INVALID: `created` is NULL, or no station can have such an id; LOCKSTEP_ERROR_TOO_LARGE: beyond
 * LOCKSTEP_FUSES_MAX. */
int lockstep_fuse_create(struct lockstep_station *station, const uint32_t *ids, size_t count,
                         void (*created)(void *context, uint64_t fuse), void *context);

/* Adds a handler, which is called when the group fails: in the next dispatch if it has failed before, or if this
 * station is no member. LOCKSTEP_OK; LOCKSTEP_ERROR_INVALID: it is NULL. */
int lockstep_fuse_register(struct lockstep_station *station, uint64_t fuse,
                           void (*failed)(void *context, uint64_t fuse), void *context);

/* Makes the group fail, which is also how one ends that is needed no more. LOCKSTEP_OK; nothing happens if it has
 * failed before, or if this station is no member. */
int lockstep_fuse_signal(struct lockstep_station *station, uint64_t fuse);

/* ---- the same code in a simulated world ---- */

/* One simulated process. The three areas have the sizes that the simulation names. */
struct lockstep_process {
    struct lockstep_station *station; /* open; to join, but neither to dispatch nor to close */
    uint32_t id;                      /* from 1 on */
    void *memory;                     /* zeros at each start */
    void *disk;                       /* zeros at the first start; a crash keeps it */
    void *shared;                     /* of all processes of a run, zeros at first: for what a check must know */
    void *context;                    /* the simulation's */
    uint64_t seed;                    /* of this run */
};

enum lockstep_fault {
    LOCKSTEP_LOSS = 1,
    LOCKSTEP_DUPLICATION = 2,
    LOCKSTEP_REORDERING = 4,
    LOCKSTEP_DELAY = 8,
    LOCKSTEP_PARTITION = 16, /* in both directions, or in one */
    LOCKSTEP_PAUSE = 32,     /* of one process, of several in turn, or of a program in `save` or `restore` */
    LOCKSTEP_CRASH = 64,     /* of one process, or of all. One of three or more may stay down; the rest start again */
    LOCKSTEP_ALL_FAULTS = 127
};

/* Zero is the default of every field but `size` and `start`. */
struct lockstep_simulation {
    size_t size; /* sizeof (struct lockstep_simulation) */
    void *context;
    size_t memory_size, disk_size, shared_size;
    void (*start)(struct lockstep_process *process);                /* at first, and after each crash */
    void (*act)(struct lockstep_process *process, uint64_t random); /* now and then: does what a user would */
    /* After whatever the process did, and with `at_rest` when all faults are over and nothing moves any more. NULL, or
     * a sentence that says what is wrong. */
    const char *(*check)(struct lockstep_process *process, int at_rest);
    void (*stop)(struct lockstep_process *process); /* at a crash and at the end: frees what `memory` points to */

    uint32_t processes;  /* (3) */
    uint64_t first_seed; /* (1) */
    uint32_t seeds;      /* runs (200) */
    uint32_t acts;       /* in a run, at most 10,000 (60) */
    unsigned spared;     /* faults that are not to happen: enum lockstep_fault */
    int states_differ;   /* not 0: members need not save the same bytes at the same view */
    int partitionable;   /* this and the next three as in struct lockstep_station_options */
    const char *detector;
    uint32_t datagram_bytes_max; /* (1400) */
    size_t queue_bytes_max;
    const char *replay; /* the one run that a report names. NULL: that of the variable LOCKSTEP_REPLAY, if it is set */
    void (*print)(void *context, const char *line); /* of the report; NULL: to standard output */
    /* Not 0: the stations have `data`. So many found the set, and the others join it. One that is removed starts again
     * a little later with an empty directory, and joins anew. */
    uint32_t founders;
};

#define LOCKSTEP_FOUND 1

/* Runs the processes in virtual time, once for each seed, with the faults that it draws. LOCKSTEP_OK: every check held,
 * members saved equal states, and the library kept its promises. LOCKSTEP_FOUND: not so; the report has the story of
 * the run, with as few faults and acts as are needed, and says how to replay it. LOCKSTEP_ERROR_INVALID or
 * LOCKSTEP_ERROR_MEMORY: the report says why. */
int lockstep_group_simulate(const struct lockstep_simulation *simulation);

#ifdef __cplusplus
}
#endif

#endif
