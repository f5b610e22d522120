/* The cluster's password and its peer secret at a front (service/users/kv_secrets.h).
 *
 * The password comes with the users. The option requirepass is *pending* from the start until the cluster has it, or
 * until it is clear that the cluster's password stays; so long the option is the password at this node. Below
 * LEVEL_PEER_SECRET it stays pending.
 *
 * Every cluster with several nodes has a peer secret, also one without a login. So a node that is down while the login
 * is set up knows the secret when it comes back.
 *
 *     secrets_password.c   which password is in force, the option, and CONFIG SET requirepass
 *     secrets_peers.c      making and learning the peer secret, and the note */
#ifndef LOCKSTEP_FRONT_RESP_RIGHTS_SECRETS_H
#define LOCKSTEP_FRONT_RESP_RIGHTS_SECRETS_H

#include "front/resp/core/front_internal.h"
#include "front/resp/rights/front_secrets.h"

struct secrets {
    struct secrets_host host; /* zeros: there is none */
    struct secrets_note note, kept;
    int64_t keep_ns; /* a note that could not be stored is tried again then */

    bool has_record; /* the cluster's password has ever been set */
    uint8_t record[PASSWORD_RECORD_SIZE];
    bool has_users;                 /* the cluster stores users, and not only a password */
    uint8_t option[USER_HASH_SIZE]; /* zeros: it is not given */
    bool is_pending;
    bool is_own;          /* the option is in force, and is not the cluster's password yet */
    uint64_t taken_since; /* of the record by which it has become that */
    bool was_set;         /* by a client of this node, so the option counts no more */

    bool is_secret_confirmed; /* by the cluster, since the start */
    bool asks;                /* a question is under way */
    int64_t ask_ns;           /* nothing is asked before */

    /* The last CONFIG SET whose password the cluster has taken: the id of its connection, and its ordinal there. */
    uint64_t setter_id, setter_command;
};

static inline struct secrets *secrets_of(const struct front *front)
{
    return front_state(front, FRONT_PART_secrets);
}

/* ---- secrets_password.c ---- */

/* Takes the password's record off the list of an answer to OP_USERS. */
void password_take(struct front *front, struct span *list);
/* Appends it again. False: the heap is full. */
bool password_append(const struct front *front, struct buffer *list);
/* Puts the password that is in force into the copy of the users. True: it has changed. */
bool password_apply(struct front *front);
/* A client has logged in with this password. If it is the cluster's, the node can show it and log in by it. */
void password_hear(struct front *front, struct span password, const uint8_t hash[USER_HASH_SIZE]);
/* One step with a pending option, once the users are confirmed. */
void password_bring(struct front *front);
/* front_part.admit and route, for a CONFIG SET that names requirepass. */
enum front_outcome password_admit(struct front_call *call);
enum front_outcome password_route(struct front_call *call);

/* ---- secrets_peers.c ---- */

/* Sends a command to `default`. The answer's function must call secrets_answered. */
void secrets_ask(struct front *front, uint16_t op, const struct span *arguments, uint32_t count,
                 void (*done)(const struct ask *ask, const struct answer *answer));
void secrets_answered(struct front *front, bool failed);
void secrets_log(const struct front *front, bool warns, const char *sentence);
/* Takes the next step towards the peer secret, if one is due. True: the cluster may be asked something else now. */
bool secrets_may_ask(struct front *front);
/* Has the host store the note if it has changed. */
void secrets_keep(struct front *front);
int64_t secrets_next_ns(const struct front *front);

#endif
