/* What a host needs of the cluster's password and its peer secret (secrets.h). */
#ifndef LOCKSTEP_FRONT_RESP_RIGHTS_FRONT_SECRETS_H
#define LOCKSTEP_FRONT_RESP_RIGHTS_FRONT_SECRETS_H

#include "access/users.h"
#include "service/users/kv_secrets.h"

struct front;

/* What a node keeps between its starts. It consists of bytes alone, and is stored as it is. A hash that is not there is
 * zeros. */
struct secrets_note {
    uint8_t has_secret, is_demanded;
    uint8_t secret[PEER_SECRET_SIZE];
    uint8_t option[USER_HASH_SIZE];    /* of requirepass, as the cluster has last been told it */
    uint8_t rewritten[USER_HASH_SIZE]; /* of what CONFIG REWRITE has put into the file since */
};

struct secrets_host {
    void *context;
    /* Stores the note durably. False: it is asked again later. */
    bool (*keep)(void *context, const struct secrets_note *note);
    void (*log)(void *context, bool warns, const char *sentence);
};

/* Call it after front_set and front_users_recall. `note` is what the host was last given to keep, or NULL. A front that
 * is not begun has no peer secret. The secret is drawn by front_users_host.draw. */
void front_secrets_begin(struct front *front, const struct secrets_host *host, const struct secrets_note *note);
/* PEER_SECRET_SIZE bytes. NULL: this node does not know it. */
const uint8_t *front_peer_secret(const struct front *front);
/* Must peers prove that they know it? */
bool front_demands_peer_secret(const struct front *front);
/* A peer has proved that it knows this secret, and one of the two has demanded that. */
void front_take_peer_secret(struct front *front, const uint8_t secret[PEER_SECRET_SIZE]);
/* May somebody who has logged in as this user, which may be NULL, have the secret, and with it all data? */
bool user_may_have_peer_secret(struct known_user *user);

#endif
