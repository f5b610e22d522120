/* The inside of a station.
 *
 *   station.c     what all the others ask of it; station_create.c makes it
 *   station_*.c   its datagrams, its member of the heavy group, and its turns
 *   roll.c        who is in which light group, and who has its state: the same at all stations
 *   keepers.c     who may still have a group's state when none of its members has it
 *   membership.c  the program's part in a group: join, leave, and the views that it is told
 *   multicast.c   its messages, out and in
 *   transfer.c    its state, out and in
 *   election.c    the coordinator of each group
 *   fuses.c       FUSE groups
 *   census*.c     a set of stations that changes (census.h)
 *   backlog.c     callbacks that wait behind a slow one
 *   calls*.c      calls to procedures, which go past all that (calls_internal.h)
 *   logging*.c    message logging, which does so too (logging_internal.h)
 *   feed*.c       multicast by NAK or SRM, likewise (feed_internal.h)
 *
 * Light groups over one heavy group follow Glade, Birman, Cooper and van Renesse, "Light-weight process groups in the
 * Isis system" (1993). A light view is made only at a heavy one, so it is a point in the stream for every order.
 *
 * A station's *circle* are those with whom it has shared the stream, and so the table of groups. A heavy view with
 * members of different pasts begins an *epoch*: everybody says JOIN again for all its groups, and then TOLD. Until then
 * each circle goes on by itself, and its groups only shrink. At the first view after the last TOLD the circles merge.
 *
 * Sets of stations are bits by place among the configured ones. */
#ifndef LOCKSTEP_GROUP_STATION_INTERNAL_H
#define LOCKSTEP_GROUP_STATION_INTERNAL_H

#include "contract/header.h"
#include "contract/rules.h"
#include "contract/runner.h"
#include "lib/group/backlog.h"
#include "lib/group/outbox.h"
#include "lib/group/station.h"
#include "lib/group/table.h"
#include "protocol/cast/synchrony.h"

/* Rules that tests switch off, to prove that the simulation notices (contract/rules.h). */

/* Who waits for the state misses what is delivered meanwhile. */
#define STATION_NOTHING_HELD_BACK "station:nothing-held-back"
/* A transfer is not begun anew when its donor has gone. */
#define STATION_DONOR_NOT_REPLACED "station:donor-not-replaced"
/* In a merge everybody keeps its state. */
#define STATION_NO_PART_GIVES_WAY "station:no-part-gives-way"
/* A group is rebuilt from the best state that is there. */
#define STATION_NOBODY_AWAITED "station:nobody-awaited"
/* What a member had queued before its part gave way is sent. */
#define STATION_DOUBTFUL_SENT "station:doubtful-sent"
/* The pieces of a message travel in its own manner. */
#define STATION_PIECES_UNORDERED "station:pieces-unordered"
/* A member's messages count no more once its LEAVE has come, in any order. */
#define STATION_LEAVES_AT_ONCE "station:leaves-at-once"
/* A durable state in memory counts as the latest after a majority has restarted. */
#define STATION_MINORITY_TRUSTED "station:minority-trusted"
/* A group goes on from an old state while the latest is only out of reach. */
#define STATION_KEEPERS_FORGOTTEN "station:keepers-forgotten"
/* The simulated host lets a station stand still during `save`. */
#define STATION_SAVE_BLOCKS "station:save-blocks"
/* The same during `restore`. */
#define STATION_RESTORE_BLOCKS "station:restore-blocks"
/* A member that is left out drops the safe messages that were still waiting. */
#define STATION_LEFTOVERS_DROPPED "station:leftovers-dropped"
/* Programs fill their queues again while a station is being taken in. */
#define STATION_QUEUES_REFILLED "station:queues-refilled"
/* A station that restarts has only its first census. */
#define STATION_CENSUS_FORGOTTEN "station:census-forgotten"
/* A station counts the majorities of its first view, whoever has joined or left since. */
#define STATION_VOTERS_KEPT "station:voters-kept"
/* A proposer of a change ignores what others have accepted. */
#define STATION_ACCEPTED_IGNORED "station:accepted-ignored"
/* A station that restarts numbers its views from 1. */
#define STATION_BALLOTS_FORGOTTEN "station:ballots-forgotten"
/* A coordinator keeps its epoch when other stations come and go. */
#define STATION_TERM_KEPT "station:term-kept"
/* A station that is cut off lets its FUSE groups fail and tells nobody. */
#define STATION_FUSE_UNTOLD "station:fuse-untold"
/* The creator of a FUSE group hands out its number before all members have it. */
#define STATION_FUSE_UNCONFIRMED "station:fuse-unconfirmed"

/* What a view changed. */
struct change {
    uint32_t joined, gone;
    uint32_t left; /* of those that are gone; the rest has failed */
};

/* What `save` wrote. It lies in chunks, so that it is never moved, and is freed as it is sent. */
struct lockstep_state {
    struct lockstep_station *station;
    struct state_chunk *first, *last;
    size_t size; /* of all that was written */
    size_t read; /* of the first chunk */
    bool lost;   /* there was no memory for it */
};

/* As struct lockstep_mark. */
struct mark {
    uint64_t view, position;
    uint32_t members;
};

/* All of this is as of the station's place in the stream, unless it says that it follows the program's callbacks. */
struct lockstep_group {
    struct lockstep_station *station;
    struct group *group;
    struct lockstep_group_options options;
    bool durable; /* it gave a mark */
    enum { STAYING, LEAVE_WANTED, LEAVE_SAID, LEAVE_HEARD } leaving;
    bool begun;    /* it has had a view */
    bool current;  /* it is in the view that it had last, and gets its messages */
    bool in_doubt; /* its next view says so */
    uint32_t told; /* the members of that view */
    struct mark mark;
    struct mark called_mark; /* follows the callbacks */
    uint32_t doubts_waiting; /* views with `in_doubt` that the program has yet to get */
    struct buffer early;     /* multicasts from before the first view */
    struct tasks leftovers;  /* messages that it held, undelivered, when it was left out (synchrony.h) */
    struct lockstep_coordinator coordinator; /* as it was last told */

    /* Of the transfer that is under way. */
    uint64_t transfers_ended;    /* tells the tasks of earlier ones from its own */
    struct lockstep_state saved; /* a donor's */
    bool donating;               /* not all of it is queued */
    size_t donated;              /* bytes of it that are queued */
    struct change change;        /* a donor's */
    struct buffer received;      /* as much of the state as has come */
    struct tasks held;           /* messages that came before the state */
    size_t sent_meanwhile;       /* own bytes, which the needy must hold */
};

/* For the simulation's judge, which hears what the program does, and what it is about to be told. A message is named by
 * its sender and `number`. */
struct station_watch {
    void *context;
    void (*sent)(void *context, struct lockstep_group *own, uint64_t number, unsigned manner,
                 const struct lockstep_part *parts, size_t count);
    void (*delivered)(void *context, const struct lockstep_message *message, uint64_t number);
    /* What it returns is given to `shown`, right before the program gets that view, unless it is 0. */
    uint32_t (*viewed)(void *context, const struct lockstep_view *view);
    void (*shown)(void *context, struct lockstep_group *own, uint32_t token);
    void (*heavy)(void *context, struct lockstep_station *station, const struct effect_view *view);
};

struct peer {
    struct word_told told;
    uint64_t known;       /* from the data of its TOLD */
    bool doubts_gaps;     /* likewise: see keepers_doubt */
    struct buffer pieces; /* of its large message, so far */
};

/* What keepers.c has beside the table. Of the sets, only `ended` and `said` differ between stations. */
struct keepers {
    bool used;            /* in the last merge all stations knew of keepers */
    bool doubts_gaps;     /* and that a station which has restarted has forgotten them */
    bool has_gap;         /* too few of them remembered anything, so a view may be unknown to all */
    uint64_t known;       /* the last heavy view in which the own table was complete */
    uint64_t best_known;  /* the highest of all stations in the last merge */
    uint32_t absent;      /* keepers of any group that are not present; it may name more */
    uint32_t awaited;     /* those for which a group of the own program waits */
    uint32_t ended;       /* stations that the host has seen end, and that were not heard since */
    uint32_t said;        /* those of which this station has said ENDED in this view */
    uint32_t ended_heard; /* those of which anybody has */
    int64_t probe_ns;
    uint64_t incarnations[LOCKSTEP_STATIONS_MAX]; /* of those in the last merge, by place; 0 for the others */
};

/* The FUSE groups that a station is in. */
struct fuses {
    struct station_fuse **list; /* with NULL for those that have failed since the last sweep */
    uint32_t count, capacity;
    uint32_t living, unconfirmed; /* of them; the second are being created here */
    struct map places;            /* by id */
    uint64_t seed, serial;        /* of own ids */
    int64_t tick_ns;
};

struct lockstep_station {
    struct heap *heap;
    struct station_door door;
    const struct station_watch *watch; /* or NULL */
    const char *const *rules_off;
    uint32_t tag;
    bool partitionable;
    bool shared; /* among threads */
    size_t queue_bytes_max;
    uint32_t datagram_bytes_max;
    const char *failure;
    uint64_t callbacks;
    struct lockstep_station_status counts;

    /* The heavy group. */
    uint32_t nodes[LOCKSTEP_STATIONS_MAX];
    uint32_t self; /* as a set */
    uint64_t incarnation;
    uint64_t cluster_digest, options_digest;
    struct protocol protocol;
    struct group_spec spec;
    struct runner runner;
    void *region;                  /* which holds the member's heap */
    uint64_t stored, stored_told;  /* the position of its last record, and the last that it has heard is durable */
    struct buffer echoes, echoing; /* datagrams of the member to itself */
    struct buffer beat;            /* the detector's last one to all others */
    int64_t now_ns;
    bool turn_due; /* the host knows that a turn is due */
    bool sending;
    struct outbox outbox;
    bool cut_wanted;
    struct census *census; /* NULL: the set of stations is fixed */
    bool cut_off;          /* it hears too few of its view to go on, or is out of the set */

    /* Its view. */
    uint64_t view;
    struct synchrony_electorate electorate; /* under which it was decided */
    uint32_t present;
    bool majority;
    uint32_t circle;
    bool leads;     /* the circle's past was the most recent in all views since the last merge */
    bool primary;   /* for the light views */
    uint64_t epoch; /* 0: all who are present are one circle */
    uint32_t told;  /* who has said TOLD in it */
    struct peer peers[LOCKSTEP_STATIONS_MAX];

    struct table table;
    uint32_t own_count;    /* groups that the program is in */
    size_t early_bytes;    /* of all of them */
    uint64_t last_donated; /* number of the last piece of a state that was queued */
    bool some_gave_way;    /* in this view */

    struct keepers keepers;
    struct backlog backlog;
    struct fuses fuses;

    struct lockstep_calls *calls;     /* a list */
    struct lockstep_logging *logging; /* another */
    struct lockstep_feed *feeds;      /* and a third */
};

static inline uint32_t set_of(uint32_t place)
{
    return UINT32_C(1) << place;
}

/* The lowest place in a set that is not empty. */
static inline uint32_t set_first(uint32_t set)
{
    return (uint32_t)__builtin_ctz(set);
}

static inline bool set_is_majority(uint32_t set, uint32_t voters)
{
    return 2 * __builtin_popcount(set & voters) > __builtin_popcount(voters);
}

static inline bool station_breaks(const struct lockstep_station *station, const char *rule)
{
    return rules_include(station->rules_off, rule);
}

/* ---- station.c ---- */

/* Around each public function. */
void station_enter(struct lockstep_station *station);
void station_exit(struct lockstep_station *station);
void station_out_of_memory(struct lockstep_station *station);
/* Asks the host for a turn. */
void station_wake(struct lockstep_station *station);
/* Queues a word without data, behind all earlier ones. */
void station_say(struct lockstep_station *station, enum word_kind kind, struct span name, const void *fields);
/* The same with data. */
void station_say_with(struct lockstep_station *station, enum word_kind kind, struct span name, const void *fields,
                      struct span data);
/* Has a task run in the next turn, behind all that wait. */
void station_defer(struct task *task);
/* All stations of the set, as this one knows it now. A set that changes has places that are empty. */
uint32_t station_listed(const struct lockstep_station *station);
/* Writes the ids of a set, ascending, and returns how many. */
uint32_t station_ids(const struct lockstep_station *station, uint32_t set, uint32_t *out);

static inline struct lockstep_member station_member(const struct lockstep_station *station, uint32_t place)
{
    /* A member may leave before its station has heard its own TOLD. */
    uint32_t tag = set_of(place) == station->self ? station->tag : station->peers[place].told.tag;
    return (struct lockstep_member){.id = station->nodes[place], .tag = tag};
}

/* The host has called with an input or for a turn, and knows that a turn is due. */
static inline void station_begin_input(struct lockstep_station *station, int64_t now_ns)
{
    station->now_ns = now_ns;
    station->turn_due = true;
}

/* ---- station_member.c ---- */

/* Makes the member in its region, and starts it. */
void station_begin(struct lockstep_station *station, uint64_t incarnation, uint64_t seed, int64_t now_ns);
/* Gives the member an event, and carries out its effects. */
void station_step(struct lockstep_station *station, struct event *event);

/* ---- station_datagrams.c ---- */

/* The header of a datagram of this station. */
void station_seal(const struct lockstep_station *station, uint8_t slot, uint16_t type, uint64_t position,
                  struct span head, struct span tail, uint8_t out[HEADER_SIZE]);
/* Sends a message of the member. What it sends to itself waits for station_hear_echoes. */
void station_send(struct lockstep_station *station, const struct effect_send *send);
void station_hear_echoes(struct lockstep_station *station);
/* Sends that node a datagram that it will ignore. */
void station_probe(struct lockstep_station *station, uint32_t node);

/* ---- roll.c ---- */

void roll_view(struct lockstep_station *station, const struct effect_view *view);
/* JOIN, LEAVE or TOLD. Each function that hears a word returns false if that makes no sense. */
bool roll_hear(struct lockstep_station *station, uint32_t place, const struct word *word);

/* ---- keepers.c ---- */

/* A heavy view has come, and no group is settled yet. `merged`: it ends an epoch. */
void keepers_view(struct lockstep_station *station, const struct effect_view *view, bool merged);
/* Before a group's members and holders are settled, and after. */
void keepers_note(const struct lockstep_station *station, struct group *group);
/* Could stations that are absent or have restarted have had a view of which nobody here knows? */
bool keepers_suspect_gap(const struct lockstep_station *station, const struct effect_view *view);
/* If so, this returns the members whose state counts only as a claim, since an absent station may have a later one. */
uint32_t keepers_doubt(const struct lockstep_station *station, struct group *group);
void keepers_settle(struct lockstep_station *station, struct group *group, bool merged);
/* Says KEPT for the groups of which the others must know. */
void keepers_announce(struct lockstep_station *station);
/* KEPT or ENDED. */
bool keepers_hear(struct lockstep_station *station, const struct word *word);
void keepers_hear_safe(struct lockstep_station *station, struct span name);
void keepers_turn(struct lockstep_station *station);

/* ---- membership.c ---- */

/* Says JOIN, unless it has said LEAVE. */
void membership_announce(struct lockstep_group *own);
/* The station has missed a part of the stream, or may have. */
void membership_left_out(struct lockstep_group *own);
/* The group has a new view, in which it waits for `awaited`. */
void membership_view(struct lockstep_group *own, uint32_t awaited);
/* Tells the program the group's view; from then on it gets the messages. */
void membership_enter(struct lockstep_group *own, struct change change, bool with_transfer);
/* Tells it the last one, and then frees `own`. */
void membership_end(struct lockstep_group *own);

/* ---- census_file.c ---- */

void census_close(struct lockstep_station *station);

/* ---- election.c ---- */

/* The group's members are settled. `shaken`: stations have come or gone. Returns whether a term begins. */
bool election_settle(const struct lockstep_station *station, struct group *group, bool shaken);
/* Tells the program who coordinates, if that is news. */
void election_tell(struct lockstep_group *own);
/* The same in all groups, since `cut_off` has changed. */
void election_tell_all(struct lockstep_station *station);

/* ---- fuses.c ---- */

/* A heavy view has come, in which these stations have the own past. */
void fuses_view(struct lockstep_station *station, uint32_t same_past);
bool fuses_hear(struct lockstep_station *station, uint32_t place, const struct word_fuse *word);
/* Returns when the next is due. */
int64_t fuses_turn(struct lockstep_station *station);

/* ---- multicast.c ---- */

/* MESSAGE or PIECE. */
bool multicast_hear(struct lockstep_station *station, uint32_t place, uint64_t number, const struct word *word);
/* Any word of a leftover. Only the program's messages are kept. */
bool multicast_hear_leftover(struct lockstep_station *station, uint32_t place, uint64_t number,
                             const struct word *word);
/* The group goes on from this member's state, or from another's. */
void multicast_deliver_leftovers(struct lockstep_group *own);
void multicast_drop_leftovers(struct lockstep_group *own);
void multicast_send_early(struct lockstep_group *own);
void multicast_deliver_held(struct lockstep_group *own);
/* Takes back what is queued for groups that are in doubt. */
void multicast_take_back(struct lockstep_station *station);
/* Calls those who were told "busy" and have room. */
void multicast_offer_room(struct lockstep_station *station);

/* ---- calls.c ---- */

enum { CALLS_SLOT = PROTOCOL_SLOTS }; /* of datagrams: none of the heavy group's */

/* False: it cannot be decoded. */
bool calls_receive(struct lockstep_station *station, const struct header *header, const uint8_t *body);
/* Returns when the next is due. */
int64_t calls_turn(struct lockstep_station *station);
void calls_renew(struct lockstep_station *station);
/* Writes the ids of all stations of the cluster, up or not, ascending, and returns how many. */
uint32_t station_all(const struct lockstep_station *station, uint32_t out[LOCKSTEP_STATIONS_MAX]);
/* Sends a datagram of CALLS_SLOT to another station, or to all others for 0. */
void station_post(struct lockstep_station *station, uint32_t to, uint64_t group, uint16_t type, struct span head,
                  struct span tail);
/* After each callback that does not go through the backlog. */
void station_called_back(struct lockstep_station *station);

/* ---- feed.c ---- */

/* Any datagram of CALLS_SLOT. False: it is for a feed, and cannot be decoded. */
bool feeds_receive(struct lockstep_station *station, const struct header *header, const uint8_t *body);
void feeds_turn(struct lockstep_station *station);
int64_t feeds_next_ns(const struct lockstep_station *station);
/* No message is known to be missing, and each sender is either heard or known to be silent. */
bool feeds_are_idle(const struct lockstep_station *station);

/* ---- logging.c, logging_open.c ---- */

/* A datagram of CALLS_SLOT that is for no calls. False: it cannot be decoded. */
bool logging_receive(struct lockstep_station *station, const struct header *header, const uint8_t *body);
void logging_turn(struct lockstep_station *station);
int64_t logging_next_ns(const struct lockstep_station *station);
bool logging_is_idle(const struct lockstep_station *station);
void logging_close(struct lockstep_station *station);

/* ---- transfer.c ---- */

/* Has the program save the state and get the group's view. The state is sent after that. */
void transfer_begin(struct lockstep_group *own, struct change change);
/* Takes the next `size` bytes out of a saved state, which has that many. */
void state_read(struct lockstep_state *state, uint8_t *out, size_t size);
void state_free(struct lockstep_state *state);
/* Forgets the transfer, whatever its part in it was. */
void transfer_end(struct lockstep_group *own);
/* Queues the next pieces of states, if they are due. */
bool transfer_is_due(const struct lockstep_station *station);
void transfer_donate(struct lockstep_station *station);
bool transfer_hear(struct lockstep_station *station, uint32_t place, const struct word *word);

#endif
