/* The state of a PBFT member and what its files offer each other. Nobody outside this folder includes it, but tests. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_PBFT_INTERNAL_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_PBFT_INTERNAL_H

#include <string.h>

#include "base/panic.h"
#include "base/time.h"
#include "contract/command.h"
#include "contract/event.h"
#include "contract/level.h"
#include "lessons/pbft/pbft.h"
#include "lessons/pbft/pbft_choose.h"

enum {
    PBFT_SLOT = 0,
    PBFT_TIMER_VIEW = 1,   /* the request that was waited for, or the new view, did not come */
    PBFT_TIMER_STATUS = 2, /* now and then: what do others lack, what do I? */
    PBFT_INTERVAL_MIN = 8, /* sequence numbers between two checkpoints, K */
    PBFT_INTERVAL_MAX = 8192,
    PBFT_REQUESTS_EACH = 64,  /* known requests of one origin, beyond five for each number of the window */
    PBFT_DELIVERIES_MAX = 32, /* in one step */
    PBFT_PROPOSALS_MAX = 32,
    PBFT_BARRIERS_MAX = 32,    /* at a time, by who waits for numbers to go by */
    PBFT_RESENDS_MAX = 6,      /* numbers, for one STATUS, of which the votes may be lost */
    PBFT_SHOWN_MAX = 256,      /* numbers ahead of what a member has executed that it is shown again (pbft_status.c) */
    PBFT_FETCHED_MAX = 128,    /* the same, of which it asks for the requests */
    PBFT_VIEW_BYTES = 4 << 20, /* that a member is sent in an election timeout so that it can enter a view */
    PBFT_SILENT_STATUSES = 4,  /* own STATUSes in which nothing came from a member: it is not heard */
    PBFT_VIEW_RESENDS = 4,     /* STATUSes of one who waits for the same view, for one VIEW-CHANGE that is sent again */
    PBFT_STAND_RESENDS = 4, /* STATUSes in which nothing is new, for one HAVE, FETCH or answer that says it all again */
    PBFT_ACK_RESENDS = 16,  /* the same, for ACKs to one who is not the new primary */
    PBFT_DOUBLINGS_SILENT = 3, /* of patience for a primary that is not heard; for one that is, it goes on doubling */
    PBFT_ROUND_TRIPS = 4,      /* that patience allows for: a request may have to be fetched before the three phases */
    PBFT_QUIET_AFTER = 16,     /* heartbeats in which nothing happened: from then on a member is quiet, */
    PBFT_QUIET_HEARTBEATS = 8, /* and says STATUS only once in so many */
    PBFT_OVERLOAD_TIMES = 8,   /* STATUSes are so many times as far apart as their timer is late, */
    PBFT_OVERLOAD_HEARTBEATS_MAX = 40, /* up to this */
    PBFT_STARVED_MS = 250,             /* a member whose timer is later than this twice in a row is starved */
    PBFT_STARVED_TIMEOUTS = 40,        /* election timeouts that a starved member waits longer for a primary */
    PBFT_MARK_RESENDS = 32, /* STATUSes of a member, for one repetition of checkpoints that may never be stable */
    PBFT_READ_RANGES_MAX = 64,
    PBFT_DIGEST_SIZE = 32,
    PBFT_LONG_PATIENCES = 4,  /* of the shortest: so long a request waits that fewer than 2k+1 hold */
    PBFT_HAVE_MAX = 64,       /* digests in one HAVE */
    PBFT_HAS_MAX = 128,       /* the latest of each member that are remembered */
    PBFT_LOOKS_MAX = 256,     /* bundles of looks that wait at once */
    PBFT_LOGGED_WINDOWS = 7,  /* behind a checkpoint: two that are executed, the backlog, and the window itself */
    PBFT_BACKLOG_WINDOWS = 4, /* with the window itself, as many numbers as one origin has room for requests */
    PBFT_REGULAR_CLAIMS = 4,  /* CHECKPOINTs of a member that are remembered: of those at multiples of K, */
    PBFT_CHECKPOINT_CLAIMS = PBFT_REGULAR_CLAIMS + 2, /* and with its last two extra ones, whose files it keeps */
};

#define PBFT_AWAITS_NUMBER (UINT64_C(1) << 63) /* in `awaited`: a number rather than a request */
#define PBFT_VIEW_LEARNED UINT64_MAX           /* of a LEARNED record: it is committed, so it outranks every vote */

/* A vote of one member at one number: its latest. View 0: none. */
struct pbft_say {
    uint64_t view;
    struct pbft_value value;
};

struct pbft_saying {
    struct pbft_say prepare, commit;
    bool told; /* COMMITTED */
    struct pbft_value told_value;
};

struct pbft_logged_number {
    struct pbft_say say; /* the vote of the latest view, or PBFT_VIEW_LEARNED */
    uint64_t position;   /* of its request; 0 if that was not known when the vote was read */
};

struct pbft_displaced {
    uint64_t digest[4];
    uint64_t position;
};

/* The order that a restart has found in the log behind its checkpoint, for `lockstep recover` and for executing again
 * what LEARNED records name. It promises nothing. Unlike the slots it includes numbers below the low water mark, which
 * may have passed that checkpoint. */
struct pbft_logged {
    uint64_t before;                    /* the number of the checkpoint */
    uint64_t count;                     /* PBFT_LOGGED_WINDOWS windows at most */
    struct pbft_logged_number *numbers; /* those after `before` */
    uint64_t displaced_count;           /* has the same bound as `count` */
    struct pbft_displaced *displaced;   /* requests that had to make room while the log was read */
};

/* What was committed at the `count` numbers up to `last`, which the low water mark has passed (pbft_backlog.c). */
struct pbft_backlog {
    uint64_t last, count;
    struct pbft_value *values; /* a ring of PBFT_BACKLOG_WINDOWS windows */
};

/* A sequence number inside the window. */
struct pbft_slot {
    uint64_t number;
    struct pbft_say offer; /* the primary's word that waits for its request */
    bool offer_vouched;    /* chosen by a view change: the request's digest alone proves it */
    bool offer_fresh;      /* it came in this turn */
    struct pbft_say accepted;
    uint64_t accepted_position;
    struct pbft_say prepared; /* member of P: the latest */
    uint64_t prepared_position;
    bool committed;
    struct pbft_value committed_value;
    uint64_t committed_view; /* in which the COMMITs were that showed it; 0: others told */
    uint32_t accept_count;
    struct pbft_say accepts[PBFT_ACCEPTS_MAX]; /* members of Q, oldest first */
    struct pbft_saying *says;                  /* by place */
};

/* A request that somebody sent and that is not forgotten. */
struct pbft_known {
    bool used, barrier;
    bool parked;     /* ordered in vain, a predecessor was missing: it waits for that, or to be handed in again */
    bool executed;   /* here */
    bool referenced; /* scratch: a number names it */
    bool backed, shared; /* k+1 members hold it, or did; 2k+1: whoever lacks it can get it */
    bool pressing;   /* it is worth a view change */
    uint32_t origin; /* node */
    uint32_t count;
    uint32_t checksum;              /* CRC32C of a large one, by which a repetition is recognised; else 0 */
    uint32_t chain, older, younger; /* links of pbft_known.c */
    uint64_t digest[4];
    uint64_t incarnation, first_number, first_incomplete;
    uint64_t position;   /* of its record */
    uint64_t arrival;    /* ordinal */
    uint64_t proposed;   /* view in which the own member, as primary, gave it a number; 0: in none */
    uint32_t checkpoints, waited; /* taken since it came; STATUSes that found it waiting, as far as they matter */
    uint64_t given;               /* bit of each member's place that got it as an answer since then */
    int64_t given_ns;
};

/* What was executed of each origin (the last-reply table is node/'s session table, which follows the same rule). */
struct pbft_client {
    uint32_t node;
    uint64_t last; /* number that was executed last; 0: none */
    uint64_t incarnation, executed, first_incomplete;
    uint64_t barrier_incarnation, barrier;
};
enum {
    PBFT_CLIENT_SIZE = 56,
    PBFT_CLIENTS_HEAD_SIZE = 8,
    PBFT_PART_HEAD_SIZE = 24,
};

/* The VIEW-CHANGE of one member that counts now, and who acknowledged it. */
struct pbft_heard_change {
    uint64_t view; /* 0: none */
    uint64_t digest[4];
    uint32_t size;
    uint8_t *body;
    struct pbft_change opened; /* the body, if it is another member's */
};
struct pbft_heard_ack {
    uint64_t view;
    uint64_t digest[4];
};

struct pbft_has {
    uint64_t words[4]; /* zero: none */
};

struct pbft_answer {
    bool heard, told_reach;
    uint64_t view, number, reach;
};

struct pbft_peer {
    uint32_t node;
    struct pbft_heard_change change;
    struct pbft_heard_ack *acks; /* of this member's VIEW-CHANGE, by place of who acknowledges */
    struct pbft_mark claims[PBFT_CHECKPOINT_CLAIMS]; /* its CHECKPOINTs: regular by number / K, then extra, ascending */
    struct pbft_has has[PBFT_HAS_MAX]; /* requests that it holds and that wait there: the latest, at ordinal % MAX */
    uint64_t has_next;
    struct pbft_answer answer;   /* to the own RECOVER */
    uint64_t view;               /* of its latest STATUS */
    bool active;                 /* that STATUS said that it has entered this view */
    uint32_t waits;              /* STATUSes from it while both waited for the same view */
    uint64_t executed;           /* of its latest STATUS that was answered */
    uint32_t stands;             /* of those, how many in a row said the same */
    int64_t answered_ns;         /* when a STATUS of its was answered last */
    uint64_t owed;               /* up to this number votes may not have reached it: it is shown them again */
    uint64_t shown;              /* up to this one it was */
    bool anew;                   /* from the beginning, once that may be */
    int64_t anew_ns, view_ns;    /* from when on; and when it may be sent once more what it needs to enter the view */
    uint64_t stable;             /* of its latest STATUS */
    uint32_t statuses;           /* that were answered, modulo PBFT_MARK_RESENDS */
    uint32_t lags;               /* own STATUSes for which it has been behind this member without moving */
    uint32_t silent;             /* own STATUSes since it was heard, PBFT_SILENT_STATUSES at most */
    bool has_begun;              /* it has a core: this is the first instance, or it was heard since the own start */
};

struct pbft_range {
    uint64_t first_number;
    uint32_t count;
};
struct pbft_ranges {
    uint32_t count;
    struct pbft_range list[PBFT_READ_RANGES_MAX];
};

/* A client's reads that wait until this number is executed. */
struct pbft_look {
    uint64_t until, first_number;
    uint32_t count;
};

/* The node's wish that the log be cut (pbft_cut.c). */
struct pbft_cut {
    uint64_t before;      /* records before this position should go; 0: there is no wish */
    bool begun;           /* the record of the state that the checkpoint keeps has been appended */
    int64_t wait_ns;      /* until when the checkpoint waits for that record */
    bool pinned;          /* the last wish could not be met: requests that are not executed lie before its position */
    int64_t own_ns;       /* from when on a request that finds no room makes the member cut its log unasked */
    uint64_t kept_from;   /* the first record that the latest durable checkpoint keeps */
    uint64_t released_to; /* the requests of numbers up to this one may have been dropped */
};

/* Extra checkpoints for a member that is stuck behind this one (pbft_cut.c). */
struct pbft_rescue {
    bool wanted;
    uint32_t doublings; /* of the distance between two of them */
    uint32_t still;     /* own STATUSes since something was executed here */
    int64_t halved_ns;  /* when the distance was last halved */
};

struct pbft_shadow {
    uint64_t view, executed, stable, index;
};

struct pbft {
    const struct group_spec *spec;
    struct pbft_peer *peers;
    uint32_t *others;
    uint32_t self_node, first_place, self_place, member_count, k, quorum;
    uint64_t interval, window; /* K, L */
    uint64_t incarnation;
    int64_t now_ns, wall_ns, late_ns;
    bool started;
    bool forgot;             /* promises that it may have made: pbft_recover.c */
    bool part_lost;          /* restored from a checkpoint that is none of this protocol's */
    uint64_t seed, nonce;
    uint64_t recovery_bound; /* low water mark from which it may vote again; 0: not known */
    uint64_t recovery_reach; /* or the last number that it has to have executed; UINT64_MAX: not known */
    bool filled;             /* it has, and asks once more; up to `recovery_reach` it will say what prepared */
    bool level_cuts_alone;   /* the group's level has extra checkpoints */
    uint64_t vote_from;      /* first view in which it may */

    uint64_t view;
    bool active;
    uint64_t told_view; /* VIEW */
    uint64_t next;      /* primary: the number that its next proposal gets */
    uint64_t nulls_to;  /* primary: up to this number it proposes null requests (PBFT_ACCEPTS_MAX says why) */
    struct pbft_slot *slots; /* window entries, at number % window */
    uint64_t slots_made;     /* the rest is untouched: clients wait while a successor is created */
    struct pbft_saying *sayings; /* of all slots */
    uint64_t top;       /* no number above it has a slot */
    uint64_t agreed;    /* when this view began a quorum had executed everything up to here: it needs no votes of it */
    uint64_t decided;   /* the NEW-VIEW decided all numbers up to here; UINT64_MAX: a restart has forgotten how far */
    uint64_t unsettled; /* below it, numbers of the window wait for nothing in this view (pbft_agree.c) */
    uint64_t fresh_from; /* the lowest number with a fresh offer; 0: there is none */
    struct pbft_known *known;
    uint32_t known_each;  /* so many each: of members by place, then of clients */
    uint32_t *known_free, *known_top; /* of each room: its free places that were in use before; how many ever were */
    uint32_t room_owner[PBFT_CLIENTS_MAX], room_used[PBFT_CLIENTS_MAX]; /* of clients: whose, and how many are there */
    uint32_t *buckets, bucket_mask, known_oldest, known_youngest, known_open;
    uint64_t arrivals, arrivals_before; /* of all; before this view began */
    bool any_parked;       /* perhaps */
    uint32_t relays_skipped, stood; /* STATUSes since the last HAVE; since something was executed */
    uint64_t told_arrival; /* HAVE goes on behind it */
    struct pbft_client *clients; /* members by place, then clients ascending by node (pbft_client.c) */
    uint32_t client_count, clients_max; /* of the latter */
    uint8_t *part; /* scratch: the checkpoint's own part is laid out here */

    uint64_t executed, index;
    int64_t time_ns; /* agreed, of the last execution */
    uint64_t last_position, stored_position, state_position;
    uint64_t state_stored; /* the last record of the state that was on disk when the next one was written */
    uint64_t room_bytes;   /* that the log can still take for requests */
    uint64_t unlogged;     /* from this number on, a full disk may have left LEARNED records out; 0: it has not */

    /* checkpoints */
    struct pbft_mark stable;                /* h, with a proof */
    struct pbft_mark marks[PBFT_MARKS_MAX]; /* own ones, durable, ascending: C */
    uint32_t mark_count;
    bool checkpoint_pending, adopt_pending, checkpoint_failed;
    uint64_t hurry_to; /* the number of a checkpoint that the log waits for: barriers fill those up to it */
    uint64_t pending_number;
    int64_t checkpoint_began_ns, checkpoint_took_ns;
    struct pbft_cut cut;
    struct pbft_rescue rescue;
    struct pbft_backlog backlog;
    struct pbft_mark adopt_mark;
    uint64_t adopt_keep; /* the first record that stays behind it */
    uint32_t *holders;
    uint64_t executed_at_status, executed_before; /* when the last STATUS was due; the one before that */
    uint64_t top_at_status, top_before;           /* the same */
    uint64_t executed_told;                       /* in the last one that was sent */
    uint64_t fetched;                             /* up to this number the requests that are missing were asked for */

    /* view change */
    uint8_t *change_body; /* the own one, of the latest change */
    uint32_t change_size;
    uint8_t *state_body;  /* scratch: a record of the state is laid out here */
    uint8_t *new_view; /* the primary's, or what was accepted: VIEW-CHANGEs one after the other */
    uint32_t new_view_size;
    uint64_t new_view_of;
    struct pbft_set set; /* scratch */
    uint32_t changes_tried; /* view changes since something was executed in time */
    uint64_t patiences;     /* times that the timer has run out for what is awaited now */
    bool start_doubted;     /* new primary: the VIEW-CHANGEs decide, but it waits a little for more of them */
    int64_t deadline_ns, status_at_ns;
    int64_t late_awaited_ns; /* the node's `event.late_ns` that the deadline of the view allows for */
    int64_t status_late_ns;  /* by how much the last STATUS was late */
    int64_t overload_ns;     /* by how much both of the last two were: a single pause is no overload */
    int64_t starved_ns;      /* how much longer it waits for a primary because it is starved, or lately was */
    int64_t busy_ns;         /* when there was last a reason to say STATUS at every heartbeat */
    bool alone;              /* it heard too few others to blame a primary for anything */
    uint64_t awaited; /* what the timer runs for: a request by its arrival, or a number; 0: nothing */
    uint64_t executed_awaited; /* when it was started */
    uint64_t resumed;          /* the last number that was known when the member started: up to there it catches up */

    /* reads: gathered, then flying behind a barrier */
    struct pbft_ranges gathered, flying;
    uint64_t barrier;     /* the last one sent */
    bool barrier_out, reads_ready;
    int64_t barrier_at_ns;
    uint8_t barrier_bytes[BUNDLE_HEADER_SIZE];

    uint64_t prepared_top; /* the highest number that ever prepared here and may be committed somewhere */
    uint64_t restored_top; /* the same at the start; only the status depends on it */
    struct pbft_look *looks;
    uint32_t look_count;

    struct pbft_logged logged;
    struct pbft_shadow shadow;
    const char *broken; /* an invariant that a step saw broken: check() tells it */
};

extern const struct message_table pbft_messages, pbft_records;

static inline bool pbft_ablated(const struct pbft *self, uint32_t bit)
{
    return (self->spec->ablations & bit) != 0;
}
/* Views count from 1. */
static inline uint32_t pbft_primary_place(const struct pbft *self, uint64_t view)
{
    return (uint32_t)((view - 1 + self->first_place) % self->member_count);
}
static inline bool pbft_votes(const struct pbft *self)
{
    return self->active && !self->forgot && self->view >= self->vote_from;
}
static inline bool pbft_leads(const struct pbft *self)
{
    return pbft_votes(self) && pbft_primary_place(self, self->view) == self->self_place;
}
static inline bool pbft_value_null(const struct pbft_value *value)
{
    return (value->digest[0] | value->digest[1] | value->digest[2] | value->digest[3]) == 0;
}
/* The request is here, and an adoption that is under way will not take it away. */
static inline bool pbft_is_kept(const struct pbft *self, const struct pbft_known *known)
{
    return known != NULL && (!self->adopt_pending || known->position >= self->adopt_keep);
}
static inline bool pbft_disk_full(const struct pbft *self)
{
    return self->room_bytes == 0;
}
/* All members take a checkpoint at such a number; those at other numbers are extra (pbft_cut.c). */
static inline bool pbft_is_regular(const struct pbft *self, uint64_t number)
{
    return number % self->interval == 0;
}
static inline uint64_t pbft_after(const struct pbft *self, uint64_t position)
{
    return position > self->stored_position && !pbft_ablated(self, PBFT_ABLATION_NOT_STORED) ? position : 0;
}

/* pbft.c */
void pbft_digest(struct span bytes, uint64_t out[4]);
uint64_t pbft_store(struct pbft *self, uint16_t type, const void *body, struct effects *out);
/* For a record that promises nothing: it may wait for the next write. */
uint64_t pbft_store_unhurried(struct pbft *self, uint16_t type, const void *body, struct effects *out);
void pbft_reject(struct effects *out, const char *why, uint32_t node);
struct effect_send *pbft_to_others(struct pbft *self, uint16_t type, const void *body, struct effects *out);
/* To one node, or to all others (0). */
struct effect_send *pbft_send(struct pbft *self, uint32_t to, uint16_t type, const void *body, struct effects *out);
/* The slot of a number in (stable, stable + window], empty at first; NULL outside (PBFT-6). */
struct pbft_slot *pbft_slot(struct pbft *self, uint64_t number);
/* The same, NULL also when nothing is known of it. */
const struct pbft_slot *pbft_slot_known(const struct pbft *self, uint64_t number);
struct pbft_vote pbft_vote_of(uint64_t view, uint64_t number, const struct pbft_value *value);
void pbft_tell_view(struct pbft *self, struct effects *out);

/* pbft_known.c */
struct pbft_known *pbft_known_find(const struct pbft *self, const uint64_t digest[4]);
/* All of them, in the order of arrival. Only the one at hand may be dropped meanwhile, after its successor was taken. */
struct pbft_known *pbft_known_first(const struct pbft *self);
/* The first that may not be done yet: those before it are. */
struct pbft_known *pbft_known_open(struct pbft *self);
struct pbft_known *pbft_known_next(const struct pbft *self, const struct pbft_known *known);
/* The room where it lies: of members by place, then PBFT_CLIENTS_MAX of clients. */
uint32_t pbft_known_room(const struct pbft *self, const struct pbft_known *known);
/* It may be ordered once more, in the same view too. */
void pbft_known_unpark(struct pbft_known *known);
void pbft_known_drop(struct pbft *self, struct pbft_known *known);
bool pbft_known_done(const struct pbft *self, const struct pbft_known *known);
void pbft_known_forget_old(struct pbft *self);
/* The position of the oldest request that a number above `after` names; UINT64_MAX: there is none. */
uint64_t pbft_known_needed_from(struct pbft *self, uint64_t after);
/* Those whose records lie before this position. */
void pbft_known_forget_before(struct pbft *self, uint64_t position);
/* Opens and checks a request; whether its origin sent it is another question. */
bool pbft_request_open(const struct pbft *self, struct span bytes, struct bundle *out);
/* Keeps a request that is proven or vouched for; stores it when it is new (position 0), or was restored at one. NULL:
 * malformed, done already, or no room. `digest` is that of the bundle, or NULL if the caller has not computed it. */
struct pbft_known *pbft_known_add(struct pbft *self, uint32_t origin, struct span bundle, const uint64_t *digest,
                                  uint64_t position, bool vouched, struct effects *out);

/* pbft_relay.c */
void pbft_relay_due(struct pbft *self, struct effects *out);
/* Tells a member that may not have heard of them which requests of the own node wait. */
void pbft_relay_own(struct pbft *self, uint32_t to, struct effects *out);
void pbft_on_have(struct pbft *self, const struct event *event, struct effects *out);
/* k+1 others hold it, so a correct one does. */
bool pbft_relay_vouched(const struct pbft *self, const uint64_t digest[4]);
/* It is known here now, or more members are known to hold it. */
void pbft_relay_learn(const struct pbft *self, struct pbft_known *known);

/* pbft_client.c */
bool pbft_client_done(const struct pbft *self, const struct pbft_known *known);
/* Accounts for an executed request. */
void pbft_client_executed(struct pbft *self, struct pbft_known *known);
/* The table as a piece of the checkpoint's part: PBFT_CLIENTS_HEAD_SIZE, then PBFT_CLIENT_SIZE for each. Reading it:
 * false, and nothing has changed, when it is malformed. */
size_t pbft_clients_write(const struct pbft *self, uint8_t *out);
bool pbft_clients_read(struct pbft *self, struct span bytes);

/* pbft_look.c */
void pbft_look(struct pbft *self, const struct event_request *request, struct effects *out);
void pbft_looks_deliver(struct pbft *self, const struct event *event, struct effects *out);
/* A new view decided no number above `end`: nothing above it was committed. */
void pbft_looks_bound(struct pbft *self, uint64_t end);

/* pbft_request.c */
void pbft_on_client(struct pbft *self, const struct event *event, struct effects *out);
void pbft_on_request(struct pbft *self, const struct event *event, struct effects *out);
void pbft_on_fetch(struct pbft *self, const struct event *event, struct effects *out);
void pbft_on_body(struct pbft *self, const struct event *event, struct effects *out);
/* Asks one node, or all others (0). */
void pbft_fetch(struct pbft *self, const uint64_t digest[4], uint32_t from, struct effects *out);
/* Sends a barrier for what was gathered; delivers what a barrier has passed. */
void pbft_reads(struct pbft *self, const struct event *event, struct effects *out);

/* pbft_order.c */
/* The highest value that so many members have reached. */
uint64_t pbft_reached_by(const struct pbft *self, uint32_t members, uint64_t (*value)(const struct pbft *, uint32_t));
/* The highest number that so many members, this one among them, have executed, by their own word. */
uint64_t pbft_executed_by(const struct pbft *self, uint32_t members);
/* So many numbers k + 1 others have executed beyond the last one here: a correct one among them. */
uint64_t pbft_behind(const struct pbft *self);
void pbft_propose(struct pbft *self, const struct event *event, struct effects *out);
/* Arms the timer for the oldest request that waits (Castro99, section 4.4). */
void pbft_await(struct pbft *self, struct effects *out);
/* (Re)starts the timer of the view. */
void pbft_wait(struct pbft *self, int64_t duration_ns, struct effects *out);

/* pbft_agree.c */
void pbft_on_vote(struct pbft *self, const struct event *event, struct effects *out);
bool pbft_needless(const void *member, const struct event_message *message);
/* Asks for the requests that this turn's PRE-PREPAREs named, unless they came in the same turn. */
void pbft_fetch_offered(struct pbft *self, struct effects *out);
void pbft_offer(struct pbft *self, uint64_t number, const struct pbft_value *value, bool vouched,
                struct effects *out);
/* After any change: accepts what was offered, prepares, commits what can be. */
void pbft_slot_advance(struct pbft *self, struct pbft_slot *slot, struct effects *out);
void pbft_window_advance(struct pbft *self, struct effects *out);
void pbft_deliver(struct pbft *self, struct effects *out);
/* To one node, or to all others (0). */
void pbft_send_prepare(struct pbft *self, const struct pbft_slot *slot, uint32_t to, struct effects *out);
void pbft_send_commit(struct pbft *self, const struct pbft_slot *slot, uint32_t to, struct effects *out);
/* False while the value would push one out of Q that a new view may still need. */
bool pbft_may_accept(const struct pbft *self, uint64_t number, const struct pbft_value *value);
void pbft_slot_accept_note(struct pbft_slot *slot, uint64_t view, const struct pbft_value *value);

/* pbft_checkpoint.c */
/* The first record that a checkpoint which is taken now keeps. */
uint64_t pbft_keep_from(const struct pbft *self);
/* A regular checkpoint; or any, without forgetting or storing anything first. */
void pbft_checkpoint_take(struct pbft *self, struct effects *out);
void pbft_checkpoint_write(struct pbft *self, struct effects *out);
/* The number of the newest checkpoint that the member at this place has told of. */
uint64_t pbft_newest_claim(const struct pbft *self, uint32_t place);
void pbft_on_checkpoint(struct pbft *self, const struct event *event, struct effects *out);
void pbft_on_state(struct pbft *self, const struct event *event, struct effects *out);
void pbft_send_checkpoint(struct pbft *self, uint32_t to, struct effects *out);
bool pbft_part_read(struct pbft *self, struct span part, uint64_t index);
/* k+1 members hold a state that is beyond what this one can execute: become it. */
void pbft_adopt_if_behind(struct pbft *self, struct effects *out);
void pbft_stable_set(struct pbft *self, const struct pbft_mark *mark, struct effects *out);
/* This member holds it: says so to all. */
void pbft_mark_hold(struct pbft *self, const struct pbft_mark *mark, struct effects *out);

/* pbft_cut.c */
/* True when the group has extra checkpoints: by its level, or because k+1 members have told of some. */
bool pbft_cuts_alone(const struct pbft *self);
/* True when a request of this size is stored now. */
bool pbft_has_room(struct pbft *self, size_t size);
/* True when this is the request that is executed next, and it is stored although there is too little room for others.
 */
bool pbft_takes_next(const struct pbft *self, const uint64_t digest[4], size_t size);
void pbft_cut_asked(struct pbft *self, uint64_t before);
void pbft_cut_turn(struct pbft *self, struct effects *out);
/* Take an extra checkpoint if a member that is stuck needs one: with each STATUS, and after each execution. */
void pbft_rescue_due(struct pbft *self, struct effects *out);
void pbft_rescue_executed(struct pbft *self, struct effects *out);
/* Move the low water mark: to what a quorum has checkpoints of; to what k+1 others have forgotten. */
void pbft_stable_by_numbers(struct pbft *self, struct effects *out);
void pbft_stable_of_others(struct pbft *self, struct effects *out);
/* With each own STATUS: makes the short move that pbft_stable_by_numbers has put off. */
void pbft_stable_due(struct pbft *self, struct effects *out);
/* Moving the low water mark there is worth a record of the state at once. */
bool pbft_is_long_move(const struct pbft *self, uint64_t number);
/* The low water mark that k+1 others have told of. */
uint64_t pbft_stable_elsewhere(const struct pbft *self);

/* pbft_backlog.c */
/* After a STATUS: a member that lacks the state moves its low water mark along with the others'. */
void pbft_backlog_follow(struct pbft *self, struct effects *out);
/* Right before the low water mark moves to `stable`. */
void pbft_backlog_extend(struct pbft *self, uint64_t stable);
/* NULL: that number is not in it. */
const struct pbft_value *pbft_backlog_at(const struct pbft *self, uint64_t number);
/* The number that is executed next, after the adoption if one is under way. */
uint64_t pbft_backlog_first(const struct pbft *self);
/* That request is yet to be executed from it. */
bool pbft_backlog_names(const struct pbft *self, const uint64_t digest[4]);
/* The next number can be executed from it. */
bool pbft_backlog_goes_on(const struct pbft *self);
/* The first record that an adoption keeps for it; UINT64_MAX: none. */
uint64_t pbft_backlog_needed_from(struct pbft *self);

/* pbft_view.c */
void pbft_view_change(struct pbft *self, uint64_t view, struct effects *out);
void pbft_on_view_change(struct pbft *self, const struct event *event, struct effects *out);
void pbft_on_ack(struct pbft *self, const struct event *event, struct effects *out);
void pbft_on_new_view(struct pbft *self, const struct event *event, struct effects *out);
/* k+1 members, so a correct one, are in later views, or on their way: goes with the first of these. */
void pbft_join(struct pbft *self, struct effects *out);
/* This member wants a later view: if it is the primary, there is nothing to wait for in this one. */
void pbft_follow_primary(struct pbft *self, uint32_t place, uint64_t view, struct effects *out);
/* This member says that it forgot: if it is the primary of the view that is waited for, that view will not begin. */
void pbft_pass_primary(struct pbft *self, uint32_t place, struct effects *out);
/* Starts the timer of a view that is not active here, once it makes sense to. */
void pbft_view_wanted(struct pbft *self, struct effects *out);
void pbft_view_timeout(struct pbft *self, struct effects *out);
/* The new primary begins its view if the VIEW-CHANGEs that it has are enough. */
void pbft_try_new_view(struct pbft *self, struct effects *out);
/* What a member that is not yet in this view, or not active in it, needs. */
void pbft_send_view(struct pbft *self, uint32_t to, bool acks, struct effects *out);
/* K, of the specification. */
uint64_t pbft_interval(const struct group_spec *spec);
size_t pbft_change_max(const struct group_spec *spec);
uint32_t pbft_change_write(struct pbft *self, uint8_t *out);
void pbft_store_state(struct pbft *self, struct effects *out);
int64_t pbft_patience_ns(const struct pbft *self);

/* pbft_status.c */
void pbft_status_arm(struct pbft *self, struct effects *out);
/* Something is going on, so the next STATUS is due within a heartbeat. */
void pbft_busy(struct pbft *self, struct effects *out);
/* The same even if the last timers were late. If that one is late too, STATUSes are far apart again. */
void pbft_status_hasten(struct pbft *self, struct effects *out);
void pbft_status_due(struct pbft *self, struct effects *out);
void pbft_on_status(struct pbft *self, const struct event *event, struct effects *out);
void pbft_on_peer(struct pbft *self, const struct event *event, struct effects *out);
/* After a start: nobody is known to have heard what was said before it. */
void pbft_resume(struct pbft *self);
/* After deliveries: goes on with what it lacks, without waiting for the next STATUS that is due. */
void pbft_catch_up(struct pbft *self, struct effects *out);
/* It hears so many others that together they could agree on anything. */
bool pbft_hears_quorum(const struct pbft *self);

/* pbft_recover.c */
void pbft_forget(struct pbft *self, uint64_t nonce);
void pbft_recover_due(struct pbft *self, struct effects *out);
void pbft_on_recover(struct pbft *self, const struct event *event, struct effects *out);
void pbft_on_recovery_marks(struct pbft *self, const struct event *event, struct effects *out);
void pbft_on_recovery_reach(struct pbft *self, const struct event *event, struct effects *out);
/* After deliveries: it may be filled. */
void pbft_recover_turn(struct pbft *self, struct effects *out);
/* True: the low water mark is where it may vote again, and it has the state there. The caller stores the state. */
bool pbft_recovery_try_end(struct pbft *self, struct effects *out);
/* Does it wait for numbers to go by, since not all others have answered? */
bool pbft_recovery_counts(const struct pbft *self);

/* pbft_restore.c */
void pbft_restore(struct pbft *self, const struct event *event);
void pbft_start(struct pbft *self, const struct event *event, struct effects *out);

/* pbft_logged.c */
void pbft_logged_vote(struct pbft *self, uint64_t number, const struct pbft_say *say);
/* True if the restart has found a LEARNED record of this number, and the log is sure to have it still. */
bool pbft_logged_has_learned(const struct pbft *self, uint64_t number);
void pbft_logged_displace(struct pbft *self, const struct pbft_known *known);
bool pbft_undelivered(const void *member, uint64_t *cursor, struct effect_deliver *next);

/* pbft_check.c, pbft_print.c, pbft_canonical.c */
const char *pbft_check(void *member);
void pbft_print(const void *member, struct text *out);
void pbft_canonical(const void *member, struct canon *out);

#endif
