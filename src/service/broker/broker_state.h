/* The state of the broker, and what its files offer each other. Private to this folder.
 *
 * All state is a few numbers and some rows of items (service/row_store.h).
 *
 *     row            key of an item                value
 *     LINKS          node, tie                     u64 position
 *     CONNECTIONS    node, tie, connection         u64 session
 *     CLIENTS        client identifier             u64 session
 *     SESSIONS       session                       struct session
 *     LABELS         session                       bytes client identifier, bytes owner, perhaps u64 version and means
 *                    0                             the broadcast that is under way, if any (broker_publish.c)
 *                    ENDED_FIRST + a client's hash struct ended
 *     WILLS          session                       message
 *     RECEIVED       session, packet identifier    (a PUBLISH with QoS 2 whose PUBREL has not come)
 *     SUBSCRIPTIONS  path, session                 u8 options, u32 identifier
 *                    path of a share, 0            u64 whose turn it is
 *     SUBSCRIBED     session, path                 nothing, or the u64 place of its last walk
 *     QUEUES         session, place                struct entry
 *     MESSAGES       message                       i64 time of expiry, message
 *     USES           message                       u64 entries and retained topics that name it, if more than one
 *     RETAINED       topic                         u64 message
 *     DEADLINES      time, enum deadline, number
 *
 * Sessions and messages have rising numbers, of which none is ever used again. A *path* is a filter, a zero byte, the
 * name of its share if it has one, and a zero byte. Numbers in keys are big-endian, so that they sort. Times are agreed
 * wall times in milliseconds. */
#ifndef LOCKSTEP_SERVICE_BROKER_BROKER_STATE_H
#define LOCKSTEP_SERVICE_BROKER_BROKER_STATE_H

#include "base/panic.h"
#include "service/broker/broker_rules.h"
#include "service/broker/broker_wire.h"
#include "service/row_store.h"

enum broker_row {
    ROW_LINKS,
    ROW_CONNECTIONS,
    ROW_CLIENTS,
    ROW_SESSIONS,
    ROW_LABELS,
    ROW_WILLS,
    ROW_RECEIVED,
    ROW_SUBSCRIPTIONS,
    ROW_SUBSCRIBED,
    ROW_QUEUES,
    ROW_MESSAGES,
    ROW_USES,
    ROW_RETAINED,
    ROW_DEADLINES,
    ROW_GRANTS,
    ROW_COUNT
};

enum deadline {
    DEADLINE_SESSION,
    DEADLINE_RETAINED,
    DEADLINE_ORPHANS,
    DEADLINE_ENDED,
    DEADLINE_SHARES,
    DEADLINE_REMAINS, /* from LEVEL_WHOLE_QUEUES on: the session has ended, and some of its entries are still there */
};
enum { ORPHANS_DUE_MS = 1 }; /* the time of the one deadline of that kind, so it comes before all others */

enum {
    PACKETS = 65535, /* identifiers that there are */
    ITEM_BYTES = 64, /* at least what an item takes beside its texts, for asking whether there is room */
    MS_PER_S = 1000,
};
#define NEVER_MS INT64_MAX

/* All fields are i64, and a checkpoint has them in this order. */
struct broker_numbers {
    int64_t now_ms; /* of the last update */
    int64_t last_session, last_message, last_connect;
    int64_t dropped[BROKER_DROP_COUNT];
};

/* A node's number is never 0. */
struct link {
    uint64_t node, tie;
};

/* An older release has restored the session, and its client has not shown that it knows. */
#define SESSION_REWOUND (UINT64_C(1) << 63)

/* Below LEVEL_WHOLE_QUEUES, a front gave its sessions FORMER_QUEUE_MAX unless its operator had chosen a limit. So that
 * number counts as a limit only with this bit, which a CONNECT sets from that level on. */
#define SESSION_QUEUE_CHOSEN (UINT64_C(1) << 63)
enum { FORMER_QUEUE_MAX = 100000 };

/* What is kept for a while of a session that has ended, so that a delayed CONNECT is still recognised. There are few
 * places for these, and a later one takes the place of an earlier one. An item has the fields in this order. */
struct ended {
    uint64_t client_hash, last_connect;
    int64_t arrived_us, until_ms;
};
#define ENDED_FIRST (UINT64_C(1) << 62)

/* All fields have 8 bytes, and its item has them in this order. */
struct session {
    uint64_t number;
    struct link link; /* all 0 while it has no connection */
    /* Of each union, the first field counts while it has a connection, and the second while it has none. */
    union {
        uint64_t connection;
        int64_t left_ms; /* 0: that was below LEVEL_FLEETS */
    };
    uint64_t last_connect; /* the number of its last CONNECT, and the bit SESSION_REWOUND */
    uint64_t bookmark;
    uint64_t expiry_s, will_delay_s;
    union {
        uint64_t receive_max;
        uint64_t shared_from; /* the place at which broker_shares_pass_on goes on */
    };
    uint64_t queue_max; /* with the bit SESSION_QUEUE_CHOSEN */
    union {
        uint64_t closes_on_failure;
        uint64_t absence; /* may be SESSION_EXCUSED */
    };
    int64_t ends_ms, will_ms; /* NEVER_MS while it has a connection */

    /* Its entries have ascending *places*, and a place decides the packet identifier. */
    uint64_t oldest;                  /* no entry lies before it */
    uint64_t next;                    /* the entries before it are in flight to the present connection, */
    uint64_t sent;                    /* and those before this one have been sent to some connection */
    uint64_t end;                     /* the place of the next entry */
    uint64_t queued, queued_bytes;    /* entries, and the sizes of their messages */
    uint64_t in_flight, flight_bytes; /* of the entries before `next` */
    uint64_t dropped;                 /* since the last CONNECTED */
    uint64_t overflows;               /* the log has been told so, and the queue has not been empty since */

    int64_t arrived_us; /* of its last CONNECT. An item may end before this field, which is then 0 */

    /* Its item has these only while one of them is not 0. */
    uint64_t walks;      /* among its entries (broker_walk.c) */
    uint64_t is_invited; /* its front owes a BROKER_GO_ON */
    /* It has been restored, so its client may take the packet identifiers of the places before this one for those of
     * messages that it got from the former cluster. */
    uint64_t doubted_end;
};
enum { SESSION_EXCUSED = 2 }; /* its will and its end wait for the grace_s of a DISCONNECT */
#define SESSION_PLAIN_SIZE offsetof(struct session, walks)

/* A message in a queue. */
struct entry {
    uint64_t message;  /* 0: its PUBREC has come, so only the packet identifier is still in use */
    uint32_t size;     /* of that message */
    uint32_t refusals; /* by members of its share, whose fronts have not passed it on */
    uint8_t qos;
    bool retain;
    bool is_asked_for; /* for its event; it is not stored */
    struct span identifiers;
    struct span share; /* the path through which it came, if that is a share's */
};

enum { QOS_WALK = 3 };
static inline bool entry_is_walk(const struct entry *entry)
{
    return entry->qos == QOS_WALK;
}

/* An entry in its row. */
struct found {
    struct entry entry;
    uint64_t place, rank;
};

/* A message at hand. */
struct letter {
    struct broker_message message;
    uint64_t number; /* 0: it is not stored */
    int64_t expires_ms;
    uint64_t serial; /* the same for all events of one letter; no part of the state */
};

/* A subscription that matches a topic. For a share, `session` is 0 and `rank` is that of the share's own item. */
struct match {
    uint64_t session, rank;
    uint32_t identifier;
    uint8_t options;
};

/* Events for one link that have not been pushed yet. */
struct outbox {
    struct link link;
    uint64_t serial; /* of the letter in its last SEND_PUBLISH */
    struct buffer events;
};

enum scratch {
    SCRATCH_PATH,
    SCRATCH_BOUND,
    SCRATCH_RECORD,
    SCRATCH_LETTER,
    SCRATCH_REASONS,
    SCRATCH_IDENTIFIERS,
    SCRATCH_MATCHES,
    SCRATCH_PLANS,
    SCRATCH_PUSH,
    SCRATCH_WALK,
    SCRATCH_ABSENT,
    SCRATCH_COUNT
};

struct broker {
    struct row_store store;
    struct broker_numbers numbers;
    struct items rows[ROW_COUNT];

    /* The present command, and room for its work. */
    struct service_out *out;
    uint64_t index;
    bool broadcasts; /* a broadcast is under way, and no step may be taken before its end */
    bool passes;     /* it is BROKER_OP_PASS */
    uint64_t effort; /* subscriptions, entries and retained messages that it has dealt with, and effort_of */
    uint64_t serial;
    struct items searched; /* while a session ends: by a share's rank, how many of its first members have no room */
    struct buffer scratch[SCRATCH_COUNT];
    struct outbox *outboxes;
    uint32_t outbox_count, outbox_capacity;

    /* SCRATCH_ABSENT is empty, or has a byte for each member of the share with this rank: 1 if it has QoS 1 or 2, and
     * was found without a connection. That outlasts the command, but is no part of the state, and changes no result. */
    uint64_t absent_share;
};

static inline bool broker_speaks(const struct broker *broker, uint32_t level)
{
    return broker->store.level == 0 || broker->store.level >= level;
}

/* Is its queue never full, so that no message is dropped for it? */
static inline bool broker_queue_is_whole(const struct broker *broker, const struct session *session)
{
    return (session->queue_max == BROKER_WHOLE_QUEUE || session->queue_max == FORMER_QUEUE_MAX) &&
           broker_speaks(broker, LEVEL_WHOLE_QUEUES);
}

static inline uint64_t broker_queue_max(const struct broker *broker, const struct session *session)
{
    return broker_queue_is_whole(broker, session) ? UINT64_MAX : session->queue_max & ~SESSION_QUEUE_CHOSEN;
}

/* ---- rows ---- */

#define broker_must(done) invariant(done, "BROKER the heap has room for the work of one command")

static inline struct buffer *broker_scratch(struct broker *broker, enum scratch which)
{
    broker->scratch[which].size = 0;
    return &broker->scratch[which];
}

/* When a subscription changes, a session gets a connection, or the state is replaced. */
static inline void broker_forget_absent(struct broker *broker)
{
    (void)broker_scratch(broker, SCRATCH_ABSENT);
}

static inline void scratch_add(struct buffer *scratch, struct span bytes)
{
    broker_must(buffer_append(scratch, bytes.data, bytes.size));
}

static inline uint8_t *scratch_grow(struct buffer *scratch, size_t size)
{
    uint8_t *to = buffer_grow(scratch, size);
    broker_must(to != NULL);
    return to;
}

static inline struct span span_behind(struct span bytes, size_t size)
{
    return span_of(bytes.data + size, bytes.size - size);
}

static inline bool span_begins(struct span bytes, struct span beginning)
{
    return bytes.size >= beginning.size && span_equal(span_of(bytes.data, beginning.size), beginning);
}

static inline struct item_key key_of(uint64_t number)
{
    struct item_key key = {.head_size = 8};
    store_u64(key.head, __builtin_bswap64(number));
    return key;
}

static inline struct item_key key_of_pair(uint64_t number, uint64_t second)
{
    struct item_key key = key_of(number);
    store_u64(key.head + 8, __builtin_bswap64(second));
    key.head_size = 16;
    return key;
}

static inline struct item_key key_of_text(struct span text)
{
    return (struct item_key){.tail = text};
}

static inline struct item_key key_of_connection(struct link link, uint64_t connection)
{
    struct item_key key = key_of_pair(link.node, link.tie);
    item_key_add(&key, connection, 8);
    return key;
}

/* What it costs to copy the letter. */
static inline uint64_t effort_of(const struct letter *letter)
{
    return broker_message_size(&letter->message) / BROKER_LOOK_BYTES;
}

static inline bool link_equal(struct link one, struct link other)
{
    return one.node == other.node && one.tie == other.tie;
}

static inline bool session_is_connected(const struct session *session)
{
    return session->link.node != 0;
}

/* ---- broker_rows.c ---- */

/* `value` may be NULL. */
bool broker_get(struct broker *broker, enum broker_row row, struct item_key key, struct span *value);
void broker_set(struct broker *broker, enum broker_row row, struct item_key key, struct span value);
/* False: it was not there. */
bool broker_remove(struct broker *broker, enum broker_row row, struct item_key key);
/* 0 if it is not there. */
uint64_t broker_get_number(struct broker *broker, enum broker_row row, struct item_key key);
void broker_set_number(struct broker *broker, enum broker_row row, struct item_key key, uint64_t number);
/* That of the first item whose key is not less. */
uint64_t broker_rank(struct broker *broker, enum broker_row row, struct item_key key);
/* The first item whose key is not less, if it begins with the same 8 bytes. */
bool broker_first(struct broker *broker, enum broker_row row, struct item_key key, uint64_t *rank, struct item *out);
/* Removes all items whose keys begin with that number. */
void broker_remove_all(struct broker *broker, enum broker_row row, uint64_t number);

/* No two copies of one session may be changed at the same time. */
void broker_session_load(struct broker *broker, uint64_t number, struct session *out);
void broker_session_save(struct broker *broker, const struct session *session);
/* Either time may be NEVER_MS. */
void broker_deadline_move(struct broker *broker, enum deadline kind, uint64_t number, int64_t from_ms, int64_t to_ms);

/* ---- broker_memory.c ---- */

/* What the bound counts. It follows from the state alone, and rises only where there was room. */
uint64_t broker_bytes(const void *self);
void broker_contents(void *self, struct row_contents *out);
/* Where memory is lacking, it drops expired entries of any session. So the caller must load its session afterwards. */
enum row_room broker_room(struct broker *broker, uint64_t bytes);
/* The same for a new session. A few small ones that end with their connections may exceed the bound. */
enum row_room broker_room_for_session(struct broker *broker, uint64_t bytes, bool ends_with_connection);
/* The same for a will, which has nobody to be refused to. From LEVEL_WHOLE_QUEUES on it may pass the bound a little. */
enum row_room broker_room_for_will(struct broker *broker, uint64_t bytes);
/* Whether there is room now. It drops nothing. */
bool broker_has_room(struct broker *broker, uint64_t bytes);
/* Whether a queue with so many bytes may grow only while there is headroom, which is memory for other sessions. */
bool broker_is_large_queue(const struct broker *broker, uint64_t bytes);
/* Only the second asks the nodes for more. */
enum row_room broker_headroom(const struct broker *broker);
enum row_room broker_ask_for_headroom(struct broker *broker);
/* An entry that expires then has been queued, and is not sent yet. */
void broker_sweep_expect(struct broker *broker, int64_t expires_ms);
/* When a tick is to call broker_sweep, which drops some of the entries that have expired. */
int64_t broker_sweep_due_ms(struct broker *broker);
void broker_sweep(struct broker *broker);

/* ---- broker_events.c ---- */

void broker_tell(struct broker *broker, struct link link, const struct broker_event *event);
/* Tells a SEND_PUBLISH. The entry's `message`, `size` and `share` are not looked at. */
void broker_send(struct broker *broker, const struct session *session, const struct letter *letter,
                 const struct entry *entry, uint16_t packet, bool duplicate);
/* At the end of each command. */
void broker_push(struct broker *broker);
/* Counts a message that the session has lost, and names its topic in the log if that tells something new. */
void broker_drop(struct broker *broker, struct session *session, enum broker_drop cause, struct span topic);
/* Names the messages that were left in a session at its end. */
void broker_log_remains(struct broker *broker, const struct session *session, uint64_t count);

/* ---- broker_queue.c ---- */

/* A new letter that is not stored yet. */
struct letter broker_letter_of(struct broker *broker, const struct broker_message *message);
/* Its spans are valid until a message is stored or released. */
struct letter broker_letter_load(struct broker *broker, uint64_t number);
/* The same with spans that lie in SCRATCH_LETTER. */
struct letter broker_letter_copy(struct broker *broker, uint64_t number);
void broker_letter_store(struct broker *broker, const struct letter *letter, uint64_t uses);
void broker_letter_use(struct broker *broker, uint64_t number);
void broker_letter_release(struct broker *broker, uint64_t number);
bool broker_letter_has_expired(const struct broker *broker, int64_t expires_ms);

struct entry broker_entry_read(struct span value);
/* The first from that place on. */
bool broker_entry_from(struct broker *broker, const struct session *session, uint64_t place, struct found *out);
void broker_entry_save(struct broker *broker, const struct session *session, uint64_t place, const struct entry *entry);
void broker_entry_remove(struct broker *broker, struct session *session, const struct found *found);
bool broker_queue_is_full(const struct broker *broker, const struct session *session);
/* Would a new entry be sent at once? */
bool broker_queue_is_open(const struct session *session);
/* Sends the letter, or queues it, or drops it. Returns true if an entry now names it, which the caller must count as a
 * use. The caller saves the session unless the QoS is 0. The letter must not lie in a row. */
bool broker_queue_offer(struct broker *broker, struct session *session, const struct letter *letter,
                        struct entry entry);
/* For the walk that is next in the queue: sends a stored letter from a place before it. False: the window is closed. */
bool broker_queue_send_ahead(struct broker *broker, struct session *session, const struct letter *letter,
                             struct entry entry);
/* Sends what waits, as far as the window allows. Walks may send so many bytes with QoS 0. The caller saves the
 * session. */
void broker_queue_pump(struct broker *broker, struct session *session, uint64_t bytes);
/* Looks at a few entries of all queues, and drops the first that has expired unsent. False: it has found none. */
bool broker_queue_drop_any_expired(struct broker *broker);
/* Drops the entry with that rank if it has expired unsent. Else returns when it will, or NEVER_MS. */
int64_t broker_queue_expire(struct broker *broker, uint64_t rank);
/* Begins to send to a new connection. The caller saves the session. */
void broker_queue_resume(struct broker *broker, struct session *session);
/* PUBACK, PUBREC and PUBCOMP. */
void broker_queue_acknowledge(struct broker *broker, uint64_t number, const struct broker_step *step);
/* Of a session that has no subscriptions any more: hands on what came through a share, and drops the rest. Of a long
 * queue it leaves *remains*, which ticks treat alike through the second function. */
void broker_queue_end(struct broker *broker, const struct session *session);
void broker_queue_clear_remains(struct broker *broker, uint64_t number);

/* ---- broker_match.c ---- */

/* The subscriptions that match, ordered by session. They lie in SCRATCH_MATCHES. */
struct matches {
    struct match *list;
    size_t count;
    uint64_t until;    /* those of this session and all later ones are left out; 0: none are */
    uint64_t left_out; /* how many */
};
/* Those of the sessions from `from` on, and with 0 also the shares. Of each filter it takes no more than `most`. */
struct matches broker_match(struct broker *broker, struct span topic, uint64_t from, uint64_t most);
/* The path in a key of SUBSCRIPTIONS. */
static inline struct span path_of(struct span key)
{
    return span_of(key.data, key.size - 8);
}
/* How many members the share has whose own item has that rank. They follow it. */
uint64_t broker_share_size(struct broker *broker, uint64_t rank);
struct match broker_match_of(struct item subscription);

/* Goes through the retained messages that a filter matches. It uses SCRATCH_BOUND. */
struct retained_walk {
    struct span filter;
    uint64_t rank;       /* of the next retained message to look at */
    uint64_t effort_max; /* of the command, at which it pauses */
};
/* The number of the next one; 0 at a pause and at the end. */
uint64_t broker_retained_next(struct broker *broker, struct retained_walk *walk);
static inline bool broker_retained_is_over(const struct broker *broker, const struct retained_walk *walk)
{
    return walk->rank == items_count(&broker->rows[ROW_RETAINED]);
}

/* ---- broker_walk.c; the caller saves the session ---- */

/* What the walks of a session may still do in this step. */
struct pace {
    uint64_t bytes; /* of messages with QoS 0 */
    uint64_t effort_max;
};
/* There must be a retained message. It replaces the walk at the place `former`, if that is still there. Returns its own
 * place, which is not 0. */
uint64_t broker_walk_begin(struct broker *broker, struct session *session, const struct broker_filter *filter,
                           struct span identifiers, uint64_t former);
/* For the walk that is next in the queue. True: it has ended, and its entry is gone. */
bool broker_walk_on(struct broker *broker, struct session *session, struct found found, struct pace *pace);
/* Tells the session's connection that it has walks, if it has. */
void broker_walk_announce(struct broker *broker, const struct session *session);
void broker_take_go_on(struct broker *broker, uint64_t number, const struct broker_step *step);

/* ---- broker_publish.c ---- */

/* Its item has the fields in this order. */
struct broadcast {
    uint64_t message, publisher;
    uint64_t from; /* the sessions before this one have been offered the message */
};

bool broker_topic_is_valid(struct span topic);
/* Does all or nothing. `publisher` is a session. `heard` tells whether any subscription has matched, and is NULL for a
 * will. */
enum row_room broker_publish(struct broker *broker, uint64_t publisher, const struct broker_message *message,
                             bool *heard);
/* Looks into the state, at the beginning of a command. */
bool broker_has_broadcast(struct broker *broker);
/* Gives the message of the broadcast that is under way to its next sessions. */
void broker_broadcast_on(struct broker *broker);
/* For BROKER_OP_PASS. False, and nothing is told: it needs a broadcast, or somebody whom the message is for is not at
 * this link. */
bool broker_pass(struct broker *broker, struct link link, uint64_t publisher, const struct broker_message *message);
/* These two offer a letter to one member of the share whose own item has that rank, and return as broker_queue_offer
 * does. The first is for a session that ends, and uses `searched`. The second takes the member behind a session that
 * has refused it, so that the letter passes each member once. One that would drop it counts as refusing, unless it is
 * the last. `others` are the members beside that session, and at least `refusals`. */
bool broker_share_hand_on(struct broker *broker, uint64_t rank, const struct letter *letter);
bool broker_share_pass_on(struct broker *broker, uint64_t rank, const struct letter *letter, uint64_t refuser,
                          uint32_t refusals, uint64_t others);
/* The same for a member that is connected. ROOM_COMING: there is one, but none has room. ROOM_LACKING: there is none.
 * `is_used` is as broker_queue_offer returns it. */
enum row_room broker_share_give_to_present(struct broker *broker, uint64_t rank, const struct letter *letter,
                                           bool *is_used);
void broker_retained_remove(struct broker *broker, struct span topic);
/* Finds a retained topic under $SYS, from a release that let clients publish there. No client can read or delete it, so
 * ticks remove it. The states of bridges stay. False: there is none, or the group may still have a node of such a
 * release. */
bool broker_retained_system_topic(struct broker *broker, struct span *out);
/* The steps PUBLISH and PUBREL. False: it must wait for memory, and has changed nothing. */
bool broker_take_publish(struct broker *broker, struct link link, uint64_t number, const struct broker_step *step);
void broker_take_pubrel(struct broker *broker, struct link link, uint64_t number, const struct broker_step *step);

/* ---- broker_shares.c ---- */

/* After a session has got a connection, or a subscription. */
void broker_shares_join(struct broker *broker, uint64_t number);
/* After it has lost its connection. The caller saves it. */
void broker_shares_leave(struct broker *broker, struct session *session);
/* Has a tick look at the queue of a session without a connection, at once or within a second. */
void broker_shares_expect(struct broker *broker, uint64_t number, bool at_once);
/* For that tick. */
void broker_shares_pass_on(struct broker *broker, uint64_t number);

/* ---- broker_fleet.c ---- */

/* Executes one of the operators' commands, and writes its reply. */
void broker_fleet_command(struct broker *broker, const struct delivery *delivery);

/* ---- broker_subscribe.c ---- */

/* False: it must wait for memory, and has changed nothing. */
bool broker_subscribe(struct broker *broker, uint64_t number, const struct broker_step *step);
void broker_unsubscribe(struct broker *broker, struct link link, uint64_t number, const struct broker_step *step);
void broker_unsubscribe_all(struct broker *broker, uint64_t number);
/* The key in SUBSCRIPTIONS, which lies in SCRATCH_BOUND. */
struct item_key broker_subscription_key(struct broker *broker, struct span path, uint64_t session);

/* ---- broker_session.c ---- */

/* False: it must wait for memory, and may come again. */
bool broker_connect(struct broker *broker, struct link link, const struct broker_step *step);
void broker_disconnect(struct broker *broker, uint64_t number, const struct broker_disconnect *disconnect);
/* Ends a session's connection, and tells its front why. */
void broker_close(struct broker *broker, uint64_t number, enum broker_reason reason);
/* Ends a session without a connection now. Its will is published first, which may have to wait for a tick. */
void broker_session_end(struct broker *broker, uint64_t number);
void broker_link_ended(struct broker *broker, struct link link);
/* An *orphan* is a connection whose link has ended. These end some of them and leave the rest to ticks, or end all. */
void broker_end_some_orphans(struct broker *broker);
void broker_end_all_orphans(struct broker *broker);
/* For BROKER_OP_REFOUND. */
void broker_sessions_refound(struct broker *broker);
/* Before any step of a session's connection. */
void broker_session_hear(struct broker *broker, uint64_t number, const struct broker_step *step);
/* Publishes the session's will and ends the session, as far as their times have come. False: the will must wait for
 * memory. */
bool broker_session_settle(struct broker *broker, uint64_t number);
/* `place` is a key of the row LABELS from ENDED_FIRST on. All is 0 if nothing is there. */
struct ended broker_ended_load(struct broker *broker, uint64_t place);
void broker_ended_forget(struct broker *broker, uint64_t place);

static inline int64_t session_due_ms(const struct session *session)
{
    return session->will_ms < session->ends_ms ? session->will_ms : session->ends_ms;
}

#endif
