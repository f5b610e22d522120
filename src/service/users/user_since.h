/* Since when each login of a user has been possible without a break. etcd's tokens are bound to that, so that a revoked
 * token stays revoked when its user is turned back on or gets the password back.
 *
 * From LEVEL_MANY_USERS on, a stored text (user.h) may have a word in front of its rules:
 *
 *      since=7,0,7,9          versions of the users: for `on`, for `nopass`, and for each password in turn
 *
 * 0 stands for the user's birth, and the word is left out if it would have nothing else. It is no rule, so it is
 * neither shown nor edited. All functions take any bytes.
 *
 * From LEVEL_REVOCATION on, an x stands before the numbers once the user has *changed its kind*: it has been both with
 * and without passwords. Its certificate then counts no more, so that taking a password away lets nobody in. */
#ifndef LOCKSTEP_SERVICE_USERS_USER_SINCE_H
#define LOCKSTEP_SERVICE_USERS_USER_SINCE_H

#include "service/users/user.h"

enum {
    USER_SINCE_SIZE_MAX = 9 + 21 * (2 + USER_SIZE_MAX / USER_HASH_SIZE),
    USER_STORED_SIZE_MAX = USER_SINCE_SIZE_MAX + USER_SIZE_MAX,
};

/* The text without that word. */
struct span user_rules(struct span text);
/* For the password with that hash. All zeros stand for `nopass`. Any other hash that the text lacks is that of
 * requirepass, of which the text knows only since when the user has been on. */
uint64_t user_since(struct span text, const uint8_t hash[USER_HASH_SIZE]);
uint64_t user_on_since(struct span text);
bool user_has_passwords(struct span text);
bool user_has_changed_kind(struct span text);
/* Appends the word for a user whose text `old` is replaced at that version by `rules`, of at most USER_SIZE_MAX bytes.
 */
void user_write_since(struct text *out, struct span old, struct span rules, uint64_t version, bool has_changed_kind);

#endif
