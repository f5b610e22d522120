/* A node's copy of the users of its cluster (service/users/kv_users.h).
 *
 * The RESP front keeps it up to date, since it has the commands that change users, and the other fronts read it. A
 * pointer to a user or into its text is valid only until the next turn of the node or of the RESP front, or until that
 * front next gets input. */
#ifndef LOCKSTEP_ACCESS_USERS_H
#define LOCKSTEP_ACCESS_USERS_H

#include "access/request_limits.h"
#include "service/users/kv_users.h"

struct users;

struct known_user {
    struct span name, text, selectors; /* in one block, which begins with the name */
    const struct users *all;
    bool restricted; /* there is something that it may not do */
    bool is_gone;    /* it has left the copy, and is about to be freed */
    bool succeeded;  /* and another user has its name now */
    bool is_device;  /* it may use no keys, and cannot look at a node */
    struct known_user *next_gone;
    uint64_t limits[USER_LIMIT_COUNT];
    struct consistency consistency;
    struct request_limits parsing;
    uint32_t connections; /* that are logged in */
    int64_t paid_ns;      /* for its limit on the rate of commands */
};

/* What a front other than RESP has denied. All of it is borrowed for the call. */
struct outside_denial {
    enum denial_kind kind;
    struct span user, object;
    const char *front, *address;
};

/* A connection of a front other than RESP, as CLIENT KILL sees it. */
struct outside_client {
    char address[64], local[64]; /* HOST:PORT of the client, and of this node */
    int64_t since_ns;
    /* Ends the connection. Of all places, it may leave only the one through which it was found. False: the connection
     * was ending already. */
    bool (*kill)(struct outside_client *client);
};

void outside_client_init(struct outside_client *client, const char *address, const char *local, int64_t now_ns,
                         bool (*kill)(struct outside_client *client));

/* What a connection of a front other than RESP takes of the node's limits: a place among the connections of its
 * address, which the host takes for it, or among those of a user, which its front takes. It begins as zeros, and must
 * not move while it is taken. */
struct outside_place {
    struct outside_place *next, **link_in;
    const char *address;           /* HOST:PORT, borrowed; or NULL */
    struct known_user *user;       /* stays valid when the copy changes, and becomes NULL when the user is deleted */
    struct outside_client *client; /* of a user's place; else NULL */
};

/* The RESP front keeps the records and counts for all fronts of its node. */
struct users_keeper {
    void *context;
    void (*record_denial)(void *context, const struct outside_denial *denial);
    enum user_limit (*charge)(void *context, struct known_user *user, uint64_t bytes, bool may_wait);
    bool (*take_place)(void *context, struct outside_place *place, const char *address, struct known_user *user);
    void (*count_refusal)(void *context, enum user_limit limit);
    /* For the log. `what` is a call with its arguments, without a password. */
    void (*record_change)(void *context, struct span user, const char *address, struct span what, bool is_certain);
    /* Takes the answer to users_question. */
    void (*hear)(void *context, struct span answer);
};

struct users {
    struct users_keeper keeper;
    uint64_t version;
    uint64_t revocations;     /* counts the changes but those that only add users */
    struct known_user **list; /* sorted by name */
    uint32_t count, capacity;
    size_t bytes;   /* of their list (service/users/kv_users.h) */
    bool confirmed; /* by the cluster, since the start; until then the copy may be old */
    /* requirepass is one more password of "default", and outweighs its nopass (service/users/kv_secrets.h). */
    bool has_password;
    uint8_t password_hash[USER_HASH_SIZE];
    uint64_t password_since;      /* the version before it was set */
    uint64_t password_here_since; /* the same, or lower if this node's option has had it first */
};

/* NULL: there is none of that name. */
struct known_user *users_find(const struct users *users, struct span name);
/* Its place in the list, or where it would stand. */
uint32_t users_place_of(const struct users *users, struct span name);
/* Appends the linearizable read of `default` after which the copy has all that was acknowledged before. False: the heap
 * is full. */
bool users_question(const struct users *users, struct buffer *out);
/* Is requirepass one of that user's passwords? */
bool users_password_is_of(const struct users *users, struct span name);
/* May someone who gives the password with this hash log in as that user, which may be NULL? */
bool users_admit(const struct users *users, const struct known_user *user, const uint8_t hash[USER_HASH_SIZE]);
/* Must clients log in, because "default" does not admit them without a password? */
bool users_demand_login(const struct users *users);

/* The same for etcd's clients, of whom "default" may demand it alone. */
bool users_demand_etcd_login(const struct users *users);

/* For ACL LOG and its counters, and a failed login also for the node's log. */
static inline void users_record_denial(const struct users *users, const struct outside_denial *denial)
{
    users->keeper.record_denial(users->keeper.context, denial);
}

/* Counts a request of that size against the user's maxrate and maxrequest. Returns the limit that it is over, or
 * USER_LIMIT_COUNT. One that may wait is tried again if it is over the rate, and so is not counted as refused. */
static inline enum user_limit users_charge(const struct users *users, struct known_user *user, uint64_t bytes,
                                           bool may_wait)
{
    return users->keeper.charge(users->keeper.context, user, bytes, may_wait);
}

/* For a place that is not taken. False: the address has as many connections as maxclients-per-address allows. */
static inline bool users_take_address_place(const struct users *users, struct outside_place *place, const char *address)
{
    return users->keeper.take_place(users->keeper.context, place, address, NULL);
}

/* The same for the user's maxconnections. */
bool users_take_place(const struct users *users, struct outside_place *place, struct known_user *user,
                      struct outside_client *client);

/* It need not have been taken. */
void users_leave_place(struct outside_place *place);
/* May that connection have so many bytes that its client has not read? False: that is over the user's maxoutput. */
bool users_allow_output(const struct users *users, const struct outside_place *place, uint64_t bytes);

#endif
