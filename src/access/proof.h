/* What a login rests on, and whether that still holds. A connection, a session or a will keeps the proof of its login,
 * and ends when the proof does. A proof that has ended never holds again, even if the password comes back, unless the
 * user then needs no password at all. */
#ifndef LOCKSTEP_ACCESS_PROOF_H
#define LOCKSTEP_ACCESS_PROOF_H

#include "access/users.h"

enum { PROOF_UNKNOWN, PROOF_NOTHING, PROOF_CERTIFICATE }; /* any other means is a digest of a password's hash */

struct proof {
    uint64_t version; /* of the users by which the login was judged */
    uint64_t means;
};

/* For a login that users_admit has allowed. */
struct proof proof_by_password(const struct users *users, const uint8_t hash[USER_HASH_SIZE]);
/* Is `user`, which may be NULL, the one that logged in, and not a later one of its name? */
bool proof_is_of(const struct known_user *user, struct proof proof);
/* With PROOF_UNKNOWN it is enough that the user is on. */
bool proof_holds(const struct known_user *user, struct proof proof);

/* The trace of a deleted user (service/users/user_trace.h), or NULL. */
struct known_user *users_find_trace(const struct users *users, struct span name);

/* Who a client is that shows only a certificate with that name, at the ports beside Redis'. `anybody` is the user for a
 * name that has never selected one, and may be NULL. Returns NULL if the client is to be refused.
 *
 * A certificate never replaces a password, so whoever can get one gains nothing over the Redis port unless an operator
 * has made a user for it. Nor does it gain anything when a user is deleted, or gets or loses a password. */
struct known_user *certified_user(const struct users *users, struct span name, struct known_user *anybody);

#endif
