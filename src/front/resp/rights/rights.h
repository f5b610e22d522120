/* Users, their rights and their limits at a front, which enforces them before anything is ordered.
 *
 *     rights_users.c    its copy of the users (access/users.h), and what a change does to connections
 *     rights_learn.c    how the copy follows the cluster; commands that wait for that
 *     rights_guard.c    may this command be given?
 *     rights_limit.c    connections, rates and sizes
 *     rights_change.c   ACL SETUSER, DELUSER, LOAD
 *     rights_rules.c    rules as people write them
 *     rights_file.c     lines of users, read and written
 *     rights_log.c      ACL LOG
 *
 * A connection that needs none of it has no LACKS_FREEDOM, and its usual commands never come here. */
#ifndef LOCKSTEP_FRONT_RIGHTS_H
#define LOCKSTEP_FRONT_RIGHTS_H

#include "front/resp/core/connection.h"
#include "service/users/kv_users.h"

struct front_call;

/* Questions to `default`, one at a time. */
struct users_asking {
    uint64_t begun, ended, wanted; /* counts of them */
    bool loads;                    /* the one that is under way brings the named users */
    bool load_due;
    bool failed; /* the last one, or patience with it */
    int64_t next_ns;
};

struct clients_memory {
    uint64_t limit;      /* 0: none */
    bool in_percent;     /* of maxmemory; else in bytes */
    uint64_t look_bytes; /* they are added up when so much of the heap is used, or at that time */
    int64_t look_ns;
};

enum { PASSWORD_SIZE_MAX = 512 };

struct rights {
    uint8_t password[PASSWORD_SIZE_MAX]; /* zeros behind it */
    size_t password_size;                /* 0: none is asked for */
    struct users users;
    struct known_user owner;  /* the program that embeds the node */
    struct known_user nobody; /* of connections that are not logged in, or whose user is not known */
    bool remembers;           /* until the copy is confirmed: it is what this node knew when it stopped */
    int64_t keep_ns;          /* when the host is to store the copy; INT64_MAX: it has */
    struct users_asking asking;
    struct buffer named; /* the list of this node's own file or options */
    bool overwrites;     /* it is yet to replace the cluster's */
    bool has_brought;    /* the named users were sent to the cluster at the start */
    bool all_channels;   /* acl-pubsub-default */

    uint64_t client_rate_max, address_clients_max; /* 0: no limit */
    struct outside_place *outside;                 /* of the other fronts' connections */
    struct clients_memory memory;

    struct denial_entry *log; /* the youngest first */
    uint64_t log_count_max, log_next_id;
};

/* ---- rights_users.c ---- */

bool rights_init(struct front *front);
void rights_free(struct front *front);
/* Takes these users or changes, or at version 0 the named users. False: no memory, or no list. The copy may then have
 * some of the changes, but keeps its version. */
bool rights_adopt(struct front *front, uint64_t version, struct span list);
/* Appends the table by which the node is to go if it restarts without a quorum. MQTT needs a quorum anyway, so a large
 * table leaves the devices out, and all but "default" beyond USERS_FEW_BYTES. False: the heap is full. */
bool rights_table(const struct front *front, struct buffer *out);
/* After a change: holds what connections are and do against the users, and closes those that must end. */
void rights_review_all(struct front *front);
/* False: it must end. */
bool rights_review(struct connection *connection);
void rights_bind(struct connection *connection, struct known_user *user);

/* ---- rights_learn.c ---- */

/* The copy has changed, so the host is to store it. */
void rights_keep_soon(struct front *front);
void rights_turn(struct front *front);
int64_t rights_next_ns(const struct front *front);
bool rights_are_idle(const struct front *front);
/* Appends OP_USERS, and takes its answer. False: that is none. */
bool rights_question(const struct front *front, struct buffer *out);
bool rights_heard(struct front *front, struct span answer);
/* Follows this node's own member. False: it has no state to look at. */
bool rights_look_here(struct front *front);
/* Has the connection's present command wait until the cluster was asked anew. True: it has stalled. */
bool rights_await(struct connection *connection, int64_t patience_ns);
/* Stalls a command that waits through an outage for a while longer. Returns true. */
bool rights_await_cluster(struct connection *connection);
bool rights_cluster_answers(const struct front *front);
/* Has this node no idea who the users are? */
bool rights_unknown(const struct front *front);
/* The error for a command whose rights cannot be judged yet. */
const char *rights_unconfirmed(const struct front *front);

/* ---- rights_guard.c ---- */

/* True: the connection has stalled. */
bool rights_waits(struct front_call *call);
/* False: `reply` has the error. */
bool rights_allow(struct front_call *call, struct buffer *reply);
struct user_request rights_request_of(const struct command_spec *spec, const struct resp_command *words);
/* The size of the argument that a command takes along with KV_FLAG_RIGHTS, 0 for none; and appending it. */
size_t rights_carried_size(const struct front_call *call);
void rights_carry(const struct front_call *call, struct buffer *out);

/* ---- rights_limit.c. False: `reply` has the error. ---- */

/* Gives a connection those of its user and of the front, as they are now. */
void limits_apply(struct connection *connection);
void limits_apply_all(struct front *front);
bool limits_allow(struct front_call *call, struct buffer *reply);
/* For users_keeper. */
enum user_limit limits_charge_outside(void *context, struct known_user *user, uint64_t bytes, bool may_wait);
bool limits_take_outside(void *context, struct outside_place *place, const char *address, struct known_user *user);
void limits_count_outside(void *context, enum user_limit limit);
bool limits_have_place(const struct connection *connection, const struct known_user *user);
void limits_refuse_place(struct front *front, const struct known_user *user, struct buffer *reply);
/* Ends a new connection that is one too many of its address. */
void limits_check_address(struct connection *connection);
void limits_print_stats(const struct front *front, struct buffer *out);

/* ---- rights_change.c ---- */

static inline bool rights_op_changes(uint16_t op)
{
    return op == OP_ACL_SETUSER || op == OP_ACL_DELUSER || op == OP_ACL_LOAD;
}
/* Appends the service's command. False: `error` has a text. */
bool rights_change_encode(const struct front_call *call, struct buffer *out, char error[USER_ERROR_SIZE]);

/* ---- rights_rules.c ---- */

/* Rules in the service's form, from words that are laid out as arguments. */
struct rule_reader {
    struct span words;
    uint32_t count; /* of those that were taken */
    bool unmatched; /* the last rule opens a selector that has no end */
    uint8_t made[USER_SIZE_MAX + 1];
};
bool rule_next(struct rule_reader *reader, struct span *rule);
/* user_draft.check_command */
const char *rule_check_command(struct span rule);

/* ---- rights_file.c ---- */

/* Appends "user NAME rules…". */
void rights_print_user(struct buffer *out, struct span name, struct span text);
/* Reads the aclfile into an empty list, which stays so if it names nobody. False: `why` has a sentence. */
bool rights_file_read(struct front *front, struct buffer *list, struct text *why);
#define RIGHTS_NO_FILE "ERR This instance is not configured to use an ACL file. Start the node with --aclfile FILE"

/* ---- rights_log.c ---- */

/* Counts and notes a denial. The connection is NULL in a script. */
void rights_log(struct front *front, const struct connection *connection, struct span user, enum denial_kind kind,
                struct span object);
/* users_keeper.record_denial */
void rights_log_outside(void *context, const struct outside_denial *denial);
void rights_log_claim(const struct connection *connection);
void rights_log_trim(struct front *front, uint64_t count_max);
void rights_print_stats(const struct front *front, struct buffer *out);

#endif
