/* One client connection, as the files of the front see it.
 *
 * Answers leave in the order of the requests: each unanswered request has a slot in a ring. The answer for the oldest
 * slot goes straight into the output; one that comes early is kept in its slot until its turn. A request handed to the
 * node carries a cookie that names the connection's place, its generation and the slot's sequence number, so an answer
 * finds its slot without a search, and one that comes for nobody is noticed.
 *
 * Invariants: head ≤ tail, and the slots between them are the unanswered requests; the slot at head is not answered;
 * pending counts the cookies that the node still owes us, and the memory stays until it is 0. */
#ifndef LOCKSTEP_FRONT_CONNECTION_H
#define LOCKSTEP_FRONT_CONNECTION_H

#include "access/await.h"
#include "access/caller.h"
#include "base/buffer.h"
#include "front/resp/core/front.h"
#include "front/resp/core/front_reserve.h"
#include "front/resp/core/park.h"
#include "front/resp/core/resp_parser.h"

enum slot_kind {
    SLOT_LOCAL,  /* answered by the front */
    SLOT_READ,   /* a linearizable read */
    SLOT_UPDATE, /* through the log; reads that go behind an update too */
    SLOT_WAIT,
    SLOT_ERRAND, /* the front asks for itself (front_errand.h) */
};

enum slot_meaning {
    MEANING_PLAIN,
    MEANING_WRITE,            /* its index counts for WAIT */
    MEANING_EXEC,             /* a null is a null array; local commands' answers go in between */
    MEANING_WATCH,            /* versions, which are kept */
    MEANING_WITHDRAWN,        /* a waiter that is taken back for a handover */
    MEANING_SUBSCRIBED_AGAIN, /* after one */
    MEANING_GROUP_LIST,       /* the directory of groups, of which the client gets the names */
    MEANING_GROUP_INFO,       /* the same, of which it gets the card of asked_group */
    MEANING_GROUP_CLIENTS,    /* the same, of which it gets the enrolled clients */
};

struct slot {
    uint8_t *bytes; /* an answer that came before its turn; or the command of a trial that failed, or was deferred */
    size_t size;
    uint64_t promised;         /* bytes of the reserve that are set aside for it (front_reserve.h) */
    uint8_t room, room_needed; /* for its answer: what it carries, and what it was deferred for; or 0 */
    uint8_t kind, meaning;
    uint16_t op;
    uint16_t key_slot; /* where the first key of a script without declared keys belongs (tx/defer.c); or 0 */
    bool answered;
    bool deferred : 1, awaits : 1; /* it is to be handed in again; it has been, to wait (tx/defer.c) */
    bool only_reads : 1;           /* it is a transaction without a write */
    bool assured : 1;              /* its answer is sent even if that is larger than what was set aside */
    bool hurried : 1;              /* it may block, but was sent without a tie (block/block_hurry.c) */
    bool upper;                    /* its name came in capitals */
    bool resp3;  /* the protocol when the request came */
    bool silent; /* CLIENT REPLY OFF or SKIP: nothing is sent */
    uint32_t group; /* of a request that went straight to a group other than `default`; else 0 */
};

enum connection_list {
    LIST_READY,    /* output to send, or to be closed */
    LIST_RESUMED,  /* may be read again, which the host does not know yet */
    LIST_RUNNABLE, /* was stopped by its own unanswered requests and can go on */
    LIST_MEMORY,   /* waits for space in the reserve (front_reserve.h) */
    /* For listen/listen_order.c: */
    LIST_STALLED,     /* has stopped, or got input while it stood, since that was last searched for subscriptions */
    LIST_SUBSCRIBING, /* has subscriptions in its input, or under way. From here on the links are in `order` */
    LIST_PUBLISHING,  /* stopped until those have taken effect */
    LIST_COUNT,
};

struct connection_link {
    struct connection *next, *previous;
};

struct connection_queue {
    struct connection *first, *last;
};

enum awaited { AWAITED_NOT, AWAITED_INPUT, AWAITED_ANSWERS };

/* Positions in a connection's input, by which publishers keep behind subscribers (listen/listen_order.c). */
struct input_order {
    int64_t searched;          /* for subscriptions, up to here */
    int64_t subscribes_before; /* the last one that was found begins before this */
    int64_t publishes_before;  /* what begins before this has had its wait */
    bool gave_way;             /* it waits a second round, for publishers that subscribe behind their message */
    enum awaited awaited;      /* by the present round: until it has executed, then until it has answered, */
    uint32_t awaited_tail;     /* … up to this slot, */
    int64_t awaited_position;  /* what begins before this */
    struct connection_link links[LIST_COUNT - LIST_SUBSCRIBING];
};

/* MULTI and WATCH; made at the first of them. */
struct transaction {
    bool open; /* MULTI has been said */
    bool grows;      /* one of its commands may need memory */
    bool subscribes; /* one of its commands is SUBSCRIBE or its like */
    bool publishes;  /* one of them may publish */
    bool failed; /* a command was refused while collecting: EXEC aborts */
    uint8_t db;  /* of the next command that is collected */
    uint32_t count;       /* of collected commands */
    uint32_t group;       /* that owns its keys, watched ones too; GROUP_ANY: none was named yet; GROUP_SEVERAL */
    uint32_t local_count; /* of those, the front's own */
    uint32_t part_count;  /* of those, OP_CONFIGURE: the service's part of the command behind it */
    struct buffer queued; /* the commands, each encoded; the front's own have TRANSACTION_LOCAL in their flags */
    struct buffer watched; /* for EXEC: u64 version, u32 size, key; repeated */
    struct buffer owners;  /* of watched keys in groups with a prefix: u64 offset in `watched`, u32 group; repeated */
    struct buffer watching; /* keys whose versions have been asked for: u32 size, key; repeated */
    uint64_t carried_at_version; /* of the directory, when a handover brought `watched` without `owners`; else 0 */
};
enum { TRANSACTION_LOCAL = 1 << 15 };

#define GROUP_ANY UINT32_MAX
#define GROUP_SEVERAL (UINT32_MAX - 1)

struct wait {
    uint32_t target;
    uint32_t seen; /* the most replicas that were counted */
    uint32_t sequence;
    uint32_t group;
    uint64_t index;
    int64_t deadline_ns; /* INT64_MAX: none */
    int64_t pause_ns;    /* between the last two questions */
    bool with_local;     /* WAITAOF */
};

enum lack {
    LACKS_DATABASE = 1 << 0, /* its last SELECT was refused */
    LACKS_LOGIN = 1 << 1,
    LACKS_FREEDOM = 1 << 2, /* each command is held against rights and limits; it follows from the login */
    LACKS_SEAT = 1 << 3,    /* it came to a node that leaves its cluster, or that is superseded */
    LACKS_HINT = 1 << 4,    /* its slot map may be outdated (cluster/cluster_hint.c) */
};

struct connection {
    struct front *front;
    void *host_data;
    struct caller caller; /* its user is never NULL */
    uint32_t place, generation;
    uint32_t attending;    /* the parts that must see its commands (part.h) */
    uint32_t slot_changes; /* node_slot_changes, when its oldest request was routed */

    struct parked stall; /* its next command */
    struct resp_parser parser;
    const struct request_limits *limits;
    struct buffer output;
    size_t output_sent;
    uint64_t output_bytes_max; /* unsent */
    size_t answer_size;        /* of its larger answers lately */
    struct reserve_share share;

    struct slot *slots; /* NULL while nothing is unanswered for long */
    uint32_t slot_capacity; /* a power of two, or 0 */
    uint32_t head, tail;
    uint16_t trial_rest;     /* chances for a trial (front_trial.h) that it still lets pass */
    uint16_t last_op;        /* the present command's, while there is one */
    uint32_t pending;        /* cookies out */
    uint32_t stall_group;    /* for which it waits in PARK_ROOM */

    bool barrier;   /* the next command waits until all slots are answered */
    bool resp3, last_upper;
    uint32_t heavy_words; /* of long commands, since nothing of it was with the node */
    bool no_touch;
    bool readonly;
    uint8_t consistency; /* enum consistency_kind: that of its reads now */
    uint8_t lacks;       /* enum lack: hardly anything is done for it until it has that */
    bool silent;         /* CLIENT REPLY OFF */
    uint8_t silent_next; /* answers that CLIENT REPLY SKIP still suppresses: its own and the next one */
    bool over;           /* nothing comes after the input that it has */
    bool ending;    /* takes no more input, closes once all is answered and sent */
    bool broken;    /* closes at once */
    bool gone;      /* the host has let go of it */
    bool told_full; /* the host was told not to read */

    bool held;           /* its request waits at a service */
    bool blocks;         /* its last request is unanswered, and may wait for a key */
    bool may_get_pushes; /* it has said GROUP.ASK */
    bool shared;         /* connection_share */
    bool tls;
    bool asks_again;   /* its input begins with a request that was withdrawn */
    bool unread : 1;   /* the reserve has no space for more of its input while it is stalled */
    bool embedded : 1; /* connection_embed */
    bool of_route : 1; /* it has no socket, and the host does not know it (routes/routes.h) */

    bool at_cluster_port : 1;
    bool has_failed_trials : 1; /* they are in their slots (front_trial.h) */

    bool head_awaited; /* the request before the deferred ones has had its turn */
    bool scatters;     /* its requests are at several shards, and more may join (cluster/cluster_scatter.c) */
    uint16_t lists;    /* a bit for each that it is in */
    bool gathers;      /* its stretch has not begun, so that more may join */
    uint8_t leads;     /* so many more times it begins a stretch with its first command */
    uint32_t deferred; /* slots */
    uint32_t last_write_group;
    struct patience patience; /* of the deferred slots */
    uint32_t stretch;         /* the last so many of them are to run as one transaction (tx/stretch.c) */
    uint32_t stretch_group;   /* of all commands of the stretch, or GROUP_SEVERAL */
    struct connection *rider; /* the next connection whose stretch is in the same batch (tx/batch.c) */

    struct transaction *transaction;
    struct coordinator *coordinator; /* tx/coordinator.h */
    struct wait *wait;
    struct listener *listener; /* listen/listening.h */
    struct input_order *order; /* NULL until it is needed */
    struct errand *errand;
    uint64_t tie;                 /* its number for services (front_tie.c); 0: none knows it */
    struct buffer blocking;       /* its command that may wait, which the node does not keep; or the hurried ones */
    struct read_session *session; /* consistency/read_session.h; NULL until it is needed */
    uint64_t last_write_index;

    char *peer, *local, *name;
    char *user_name; /* by which it has logged in; NULL: "default" */
    int64_t created_ns, active_ns;
    int64_t until_ns; /* of a SAVE or DEBUG SLEEP that has begun; else 0 */
    uint64_t bytes_in, bytes_out, commands;
    struct connection_link links[LIST_SUBSCRIBING];
    struct parked parked; /* its unanswered requests */
};

/* Bytes that wait to be sent, and will when all is answered, as far as that can be guessed from the answers before. */
uint64_t connection_ahead(const struct connection *connection);
static inline uint32_t connection_unanswered(const struct connection *connection)
{
    return connection->tail - connection->head;
}

static inline bool connection_is_answered(const struct connection *connection)
{
    return connection->tail == connection->head;
}

/* Unsent output that counts against the connection's limit. Data that its commands have removed does not. */
static inline uint64_t connection_backlog(const struct connection *connection)
{
    return connection->output.size - connection->output_sent - connection->share.owed;
}

/* By CLIENT PAUSE. */
static inline bool connection_paused(const struct connection *connection)
{
    return connection->stall.reason == &for_time && connection->until_ns == 0;
}

/* Lists: a connection is in each at most once. */
static inline bool connection_is_in(const struct connection *connection, enum connection_list list)
{
    return (connection->lists >> list & 1) != 0;
}
void connection_list_add(struct connection *connection, enum connection_list list);
void connection_list_remove(struct connection *connection, enum connection_list list);
struct connection *connection_list_take(struct front *front, enum connection_list list);

/* Adds a slot for a request that was just parsed and returns its sequence number; false in `*ok` when the heap is full.
 * It takes the connection's protocol and silence of this moment. */
uint32_t connection_slot_add(struct connection *connection, enum slot_kind kind, enum slot_meaning meaning, bool *ok);
struct slot *connection_slot(struct connection *connection, uint32_t sequence);
uint64_t connection_cookie(const struct connection *connection, uint32_t sequence);
/* NULL: that connection has been freed. */
struct connection *connection_of_cookie(struct front *front, uint64_t cookie);
/* The slot that the cookie names; false if its request has been answered already. */
bool connection_find_slot(const struct connection *connection, uint64_t cookie, uint32_t *sequence);

/* Answers a slot with a RESP3 value, now or when its turn comes. */
void connection_answer(struct connection *connection, uint32_t sequence, struct span value);

/* Answers a request that has no slot yet with a RESP3 value. */
void connection_answer_new(struct connection *connection, struct span value);

/* Before a push that stands for the answer to a command: a program that embeds the node gets an answer too. */
void connection_acknowledge(struct connection *connection);

/* A RESP3 value that answers no request. Where it finds no room the connection breaks. */
void connection_push(struct connection *connection, struct span value);

/* Bytes that are no RESP value, sent as they are. Where they find no room the connection breaks. */
void connection_send_bytes(struct connection *connection, struct span bytes);

/* Puts whole requests in front of the input that it has not executed yet. Without room for that it breaks. */
void connection_put_back(struct connection *connection, struct span requests);

/* Closes it at once; what is not sent is dropped. */
void connection_break(struct connection *connection);
/* The same, counted as one that did not take its output. */
void connection_break_slow(struct connection *connection);

/* No more input is taken; it closes when all is answered and sent. */
void connection_end(struct connection *connection);

/* Frees what its slots hold. */
void connection_drop_early(struct connection *connection);
/* Frees what it holds, and itself. Its last answer must have come. */
void connection_free(struct connection *connection);

/* Gives back memory that it does not need while idle. */
void connection_shrink(struct connection *connection);

/* Bytes of heap that it uses. */
size_t connection_memory(const struct connection *connection);

const char *limits_output_name(const struct connection *connection);

#endif
