/* The cluster's password (requirepass) and its peer secret, in the state of `default`, from LEVEL_PEER_SECRET on.
 *
 * The password is one more password of the user "default", and outweighs its nopass. A change of it is a change of the
 * users' version. Once it has been set, each answer to OP_USERS has its record right behind the version, as an
 * argument with the name PASSWORD_ENTRY, which no user can have. The list of users may then be empty at any version.
 *
 *     record = u64 since, u64 cluster, hash
 *
 * `since` is the users' version before this password was set, `cluster` the number of the cluster that has set it,
 * and the hash is zeros if the password was removed.
 *
 *     OP_USERS_PASSWORD     a hash, the u64 cluster, and the u64 version that the users must have, or nothing.
 *                           Answers OK, or null at another version
 *     OP_PEER_SECRET        a read; answers the secret, which is empty at first
 *     OP_PEER_SECRET_MAKE   bytes, which become the secret unless there is one. Answers the secret */
#ifndef LOCKSTEP_SERVICE_USERS_KV_SECRETS_H
#define LOCKSTEP_SERVICE_USERS_KV_SECRETS_H

#include "service/users/kv_users.h"

#define PASSWORD_ENTRY " the password"
#define PEER_SECRET_ROW "peer-secret"

enum {
    PASSWORD_CLUSTER_AT = 8,
    PASSWORD_HASH_AT = 16,
    PASSWORD_RECORD_SIZE = PASSWORD_HASH_AT + USER_HASH_SIZE,
    PEER_SECRET_SIZE = 32,
};

struct kv;

/* Empty: the password has never been set. It is valid until the next change. */
struct span kv_password_record(const struct kv *kv);
bool kv_has_password(const struct kv *kv);
/* Does this rule of ACL SETUSER default name the cluster's password, in order to remove it? */
bool kv_password_is_named(const struct kv *kv, struct span rule);
/* Removes the password if these rules, which have given "default" that text, take it away. Call it before
 * kv_users_changed. */
void kv_password_follow_rules(struct kv *kv, struct span rules, struct span text);

#endif
