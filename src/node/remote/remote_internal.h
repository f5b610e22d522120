/* Remote members: how a node of a sharded cluster uses a group that it does not host. Private to remote/.
 *
 * A *remote member* has the request lanes and the ties of a member, but no core, no service and no log. It is not in
 * node.members. It has a *line* to one replica, normally the leader, which knows it as a *guest*. When the line
 * breaks (kernel/node_line.h), the remote member opens another and submits again what is
 * unanswered. The session table makes an update execute once. A read joins the replica's own reads.
 *
 * The replica sends answers, notices, later replies and pushes in the order in which it produces them, with its index.
 * A remote member that has ties or wants notices *watches* the group: it also announces itself to the other replicas,
 * and all keep a journal of the last seconds. A new line goes on from that journal, so a failover loses nothing.
 * The members introduce such guests to a new replica before it becomes a member, since a move does not wait for them.
 * A node may hear of a new group late, so that group keeps its messages from its birth, for guests that are yet to
 * come.
 *
 *     remote_wire.c    messages
 *     remote_member.c  making and dropping remote members; exchanging one with a replica at the same node
 *     remote_ask.c     finding the leader, and sending requests
 *     remote_hear.c    what comes back
 *     remote_marks.c   going on after a hand-over to a new process
 *     guest.c          at a replica: guests, and their requests
 *     guest_tell.c     at a replica: what guests are told, and the journal
 *     guest_reply.c    at a replica: replies that are too large for the session table
 *     guest_tally.c    at a replica: what the scripts of guests report
 *     remote_part.c    where the kernel calls all this */
#ifndef LOCKSTEP_NODE_REMOTE_REMOTE_INTERNAL_H
#define LOCKSTEP_NODE_REMOTE_REMOTE_INTERNAL_H

#include "base/time.h"
#include "node/kernel/node_line.h"
#include "node/node_shards.h"
#include "node/part.h"
#include "node/speech/speech.h"

/* ---- on the wire ---- */

enum remote_message { REMOTE_ASK = 32, REMOTE_TELL, REMOTE_STANDBY, REMOTE_REFUSE };
enum { WANTS_TIES = 0x80 }; /* beside enum notices_wanted */

/* The next piece of a line; an empty one asks for a sign of life. `after` is the index up to which the remote member
 * has heard. With `resumes` it must hear all that follows. With `insists` a follower is to forward its updates. */
#define REMOTE_ASK_FIELDS(FIELD, S)                                                                                    \
    FIELD(S, U64, line)                                                                                                \
    FIELD(S, U64, sequence) FIELD(S, U64, after) FIELD(S, U64, version) FIELD(S, U8, wants) FIELD(S, U8, resumes)      \
        FIELD(S, U8, insists) FIELD(S, BYTES, bytes)
/* The next piece in the other direction. `serial` tells apart guests that a duplicated message has made. */
#define REMOTE_TELL_FIELDS(FIELD, S)                                                                                   \
    FIELD(S, U64, line) FIELD(S, U64, sequence) FIELD(S, U32, serial) FIELD(S, BYTES, bytes)
/* That node watches the group. It is the sender, or a guest that the sender introduces. */
#define REMOTE_STANDBY_FIELDS(FIELD, S) FIELD(S, NODE, node) FIELD(S, U64, incarnation) FIELD(S, U8, wants)
/* `seats` are those of the roster with that version: u32 each, the members first. */
#define REMOTE_REFUSE_FIELDS(FIELD, S)                                                                                 \
    FIELD(S, U64, line) FIELD(S, U8, reason) FIELD(S, U64, version) FIELD(S, BYTES, seats)
MESSAGE_STRUCT(remote_ask, REMOTE_ASK_FIELDS)
MESSAGE_STRUCT(remote_tell, REMOTE_TELL_FIELDS)
MESSAGE_STRUCT(remote_standby, REMOTE_STANDBY_FIELDS)
MESSAGE_STRUCT(remote_refuse, REMOTE_REFUSE_FIELDS)

enum refuse_reason {
    REFUSE_BROKEN, /* a piece of the line was lost */
    REFUSE_ABSENT, /* the node has no replica that could serve */
    REFUSE_LACKS,  /* its journal does not reach back far enough */
};

/* The records of a line. The first three kinds are those of enum guest_news. A record's index is one more than that of
 * the last bundle which was executed before it. */
enum record_kind {
    RECORD_REPLY,   /* who: a node; number: a connection */
    RECORD_PUSH,    /* the same */
    RECORD_ENDED,   /* the same */
    RECORD_ROWS,    /* number: a connection, or 0 for all (member_mirror_write) */
    RECORD_NOTICES, /* who: the origin; number: of its update; value: its incarnation */
    RECORD_READ_NOTICES,
    RECORD_UPDATE, /* a bundle; or the answer to `number`, with its index as value, which is 0 if it comes again */
    RECORD_READ,   /* the same */
    RECORD_COUNT,  /* number: the question; value: an index, or in the answer the count */
    RECORD_SEATS,  /* value: a roster's version */
    RECORD_DENIAL, /* in a script. who: its kind; bytes: the user's name, whose size is value, and the object */
    RECORD_STATE,  /* ends each unit of a replica. who: the leader; number: the term; value: the replica's index */
};
/* The flags of RECORD_STATE also have the enum node_memory of the replica's node, and the guest's wants. If
 * those include notices, its bytes are a u64, how many pieces the replica has received. */
enum { FLAG_LOST = 1, MEMORY_SHIFT = 1, MEMORY_MASK = 3, FLAG_OVERFULL = 8, WANTS_SHIFT = 8 };

/* remote_wire.c */
void remote_send(struct node *node, uint32_t group, uint32_t to, enum remote_message type, const void *body);
bool remote_decode(struct node *node, uint16_t type, struct span bytes, void *out);
/* The seats of a group as this node knows them, and the version of that roster. */
struct span seats_encode(const struct node *node, uint32_t group, uint8_t out[4 * ROSTER_SEATS_MAX], uint64_t *version);

/* ---- at the node that asks ---- */

enum remote_phase {
    REMOTE_SERVES,
    REMOTE_PREPARES, /* the replica here still takes the requests, until it has reached the beginning of the line */
    REMOTE_YIELDS,   /* it hears no more, so that the replica here can reach its index and take over */
};

struct remote {
    struct member member; /* state_index is the index up to which it has heard */
    uint32_t seats[ROSTER_SEATS_MAX];
    uint64_t version; /* of the roster that they are from */
    enum remote_phase phase;
    int64_t phase_ns; /* when the phase is given up; while it serves, the earliest time for another */

    struct line line;
    uint32_t server, serial, tried;
    uint64_t server_incarnation, term, resent_turn;
    uint64_t sent_number;      /* behind the last update on this line */
    uint64_t withdrawal;       /* the pieces of this line up to the last that wanted fewer notices */
    uint8_t wants, wants_sent; /* that the last server has confirmed; that this one was told */
    uint8_t excused;           /* notices that it has yet to confirm, and for which listeners wait no longer */
    bool misses_messages;  /* subscribers were confirmed meanwhile, so they are closed when the group is heard again */
    bool is_open, insists; /* the replica has begun to tell; it is a follower that forwards */
    bool resumes, skipped; /* the next line must go on without a gap; that was given up */
    bool has_news;
    enum node_memory memory;    /* of the server, */
    bool is_overfull;           /* and node_is_overfull there */
    uint32_t refusals, lacking; /* in a row */
    int64_t asked_ns;           /* since when a sign of life is awaited; 0: none is */
    int64_t heard_ns, leaderless_ns, standby_ns, used_ns, dial_ns, due_ns;
};

struct large_reply {
    uint32_t group, asker;
    uint64_t incarnation, number;
    int64_t until_ns;
    struct buffer bytes;
};

struct remotes {
    uint64_t lines;
    uint64_t next_number;   /* no dropped member has used this or a higher one for an update */
    uint64_t changes_seen;  /* of groups and rosters */
    uint8_t wants_followed; /* for these notices each group has a member here; all of them while there are no shards */
    struct guest **guests;
    uint32_t guest_count, guest_capacity, serials;
    int64_t sweep_ns;
    bool servers_lack_memory;    /* that of some remote member is over its maxmemory */
    struct large_reply *replies; /* the oldest first */
    uint32_t reply_count, reply_capacity;
    size_t reply_bytes;
    struct buffer denials; /* records, of the guest's command that is being executed */
};

/* The place-th of node.remotes. Its member is its first field. */
static inline struct remote *remote_at(const struct node *node, uint32_t place)
{
    return (struct remote *)node->remotes[place];
}

static inline struct remotes *remotes_of(const struct node *node)
{
    return node->parts[PART_remote];
}

static inline uint8_t remote_wants(const struct remote *remote)
{
    const struct member *replica = node_member_of(remote->member.node, remote->member.spec->group);
    bool has_ties = member_has_ties(remote->phase == REMOTE_PREPARES && replica != NULL ? replica : &remote->member);
    return (uint8_t)(remote->member.node->notices_wanted | (has_ties ? WANTS_TIES : 0));
}

/* remote_member.c */
/* Must the listeners of all nodes hear all that this group has ever done? */
bool group_is_heard_from_birth(const struct directory_group *listed);
/* Has the replica executed nothing yet as a member of its own group? */
bool replica_is_newborn(const struct member *replica);
struct remote *remote_find(const struct node *node, uint32_t group);
/* These return NULL when the heap is full. */
struct remote *remote_make(struct node *node, uint32_t group);
struct remote *stand_in_for(struct member *replica);
/* It has told the listeners that were handed over, and is to go on without a stand-in. False: one has requests. */
bool replica_serves_again(struct member *replica);
void remotes_follow(struct node *node);
void remotes_turn(struct node *node);
/* The replica has executed a bundle; and it is about to be dropped. */
void replica_advanced(struct member *replica);
void replica_departs(struct member *replica);

/* remote_ask.c */
extern const struct member_role remote_role;
void remote_take_seats(struct remote *remote, uint64_t version, struct span seats);
/* Ends the line. The next one goes to that node, or with 0 to the next seat. */
void remote_redial(struct remote *remote, uint32_t server, int64_t delay_ns);
void remote_hear_leader(struct remote *remote, uint32_t leader, uint64_t term);
void remote_turn(struct remote *remote);

/* remote_hear.c */
void remote_hears_piece(struct node *node, const struct header *header, const struct remote_tell *tell);
void remote_hears_refusal(struct node *node, const struct header *header, const struct remote_refuse *refuse);
void remote_hear_units(struct remote *remote);
/* Catches up with the replica at its own node, if the journal there reaches back far enough. */
void remote_hear_journal(struct remote *remote, const struct member *replica);

/* ---- at a replica ---- */

/* The guest with this id holds the place of those that have yet to hear of a new group. It wants the messages, and
 * the commands while those are few. It is dropped like any guest that is silent. */
enum { GUEST_EXPECTED = 0 };

struct guest {
    struct member *member;
    uint32_t node, serial;
    uint64_t incarnation;
    uint8_t wants;
    uint64_t since;      /* the journal has all the notices that it wants behind this index */
    uint64_t came_index; /* the replica's, when it came; earlier news of ties was for a former start of its node */
    int64_t heard_ns;

    struct line line; /* none while it stands by */
    uint64_t last_line, after, version;
    uint64_t read_number; /* of its last read */
    size_t answer_bytes;  /* at most so much of what waits in the line are answers to its requests */
    bool is_open, resumes, insists, state_due, rows_due;
    bool has_dropped; /* a read of this line, which it has not sent again */
    bool came_untied; /* none of its updates was executed before it came, so no news of its ties has gone unheard */
    int64_t again_ns; /* the replica had no room for its next request */
};

struct guests {
    struct guest **list;
    uint32_t count, capacity;
    struct guest *asking; /* whose bundle is being executed */
    bool journals;
    bool has_served;       /* the listeners of its own node, before they were handed over; so it needs no stand-in */
    struct buffer journal; /* records */
    size_t journal_old;    /* so many bytes were there at the last sweep */
    uint64_t lost_index;   /* of the last record that was removed */
    uint32_t filled_count; /* of the planned seats, when the last bundle had been executed */
};

static inline struct guests *guests_of(const struct member *member)
{
    return member->parts[PART_remote];
}

static inline size_t guest_backlog(const struct guest *guest)
{
    return guest->line.out.size - guest->line.out_at;
}

/* guest.c */
struct guest *guest_find(const struct member *member, uint32_t node);
void guest_hears_piece(struct node *node, const struct header *header, const struct remote_ask *ask);
void guest_stands_by(struct node *node, const struct header *header, const struct remote_standby *standby);
/* A stand-in is a guest of the replica at its own node, without a line, until it wants nothing. */
void guest_stands_in(struct member *replica, uint8_t wants);
/* After a bundle, which may have said that a new replica is filled. */
void guests_introduce(struct member *member);
void guest_refuse(struct guest *guest, enum refuse_reason reason);
void guests_expect(struct member *member);
/* Before commands of so many bytes are executed. */
void guests_expect_commands(struct member *member, size_t size);
void guests_free(struct member *member);
void guests_sweep(struct node *node);
/* Submits their requests. */
void guests_warn(struct member *member);
void guests_submit(struct member *member);
bool guest_has_input(const struct guest *guest);
uint32_t replica_leader(const struct member *member);

/* guest_tell.c */
/* Begins to tell, if the replica has reached the guest's index. */
void guest_open(struct guest *guest);
void guest_flush(struct guest *guest);
void guest_tell_kept(struct guest *guest, const struct session *session, const struct command *command,
                     uint64_t number);
void guest_door_answer(void *context, uint64_t cookie, const struct answer *answer);
uint64_t guest_cookie(const struct guest *guest, uint64_t number);
bool guest_asks(struct member *member, const struct bundle *bundle);
void guest_answer(struct member *member, const struct peer *to, const struct command *command,
                  const struct client_answer *answer);
void guest_notices(struct member *member, const struct delivery *delivery, const struct notices *notices,
                   uint64_t cookie);
void guest_news(struct member *member, enum guest_news news, const struct asker_id *asker, struct span bytes);
/* Has the journal all that the guest wants behind that index? */
bool guest_journal_reaches(const struct guest *guest, uint64_t after);
/* Takes the next such record from `rest`, which is a part of the journal. */
bool guest_journal_next(const struct guest *guest, uint64_t after, struct span *rest, struct line_record *out);
/* Removes at least so many bytes from the front of the journal. */
void journal_trim(struct guests *guests, size_t size);

/* guest_tally.c */
struct service_tally guest_tally(struct node *node);
void remote_hears_denial(struct node *node, const struct line_record *record);

/* guest_reply.c */
void large_reply_keep(struct member *member, const struct bundle *bundle, uint64_t number, struct span bytes);
bool large_reply_find(const struct member *member, uint32_t asker, uint64_t incarnation, uint64_t number,
                      struct span *out);
/* Answers the requests that the replica has executed while a remote member had them. */
void large_replies_answer_own(struct member *replica);
int64_t large_replies_next_ns(const struct node *node);
void large_replies_expire(struct node *node);

#endif
