/* The users of a cluster, in the state of its group `default`.
 *
 *     list   = name, record; repeated, laid out as arguments, with ascending names
 *     record = u64 birth, text (user.h)
 *     table  = u64 version, list
 *
 *     changes = u64 version, an empty argument, list; here the record of a user that is gone is empty
 *
 * The version counts changes. The list is empty until the first change of a user; from then on it has "default". A
 * birth is the version before a user was made: who sees only some versions can still tell that one was deleted, and its
 * name used again.
 *
 *     OP_USERS          a read; the u64 version that the asker has. Answers the table, without its list at that version
 *                       With one more byte, it may answer the changes since that version instead
 *     OP_USERS_SET      allchannels or resetchannels, a name, rules. Passwords are hashes, and a selector is one rule
 *     OP_USERS_DELETE   names; answers how many there were
 *     OP_USERS_LOAD     a list, which replaces all
 *     OP_USERS_SEED     the same, but only while the list is empty */
#ifndef LOCKSTEP_SERVICE_USERS_KV_USERS_H
#define LOCKSTEP_SERVICE_USERS_KV_USERS_H

#include "service/users/user.h"

enum {
    USERS_VERSION_SIZE = 8,
    USERS_BYTES_MAX = 64 << 20, /* of a list */
    USERS_FEW_BYTES = 1 << 20,  /* the same below LEVEL_MANY_USERS */
};
#define USERS_TOO_LARGE "all users together would be over the limit of 64 MiB"

static inline bool users_next(struct span *list, struct span *name, struct span *text)
{
    if (!argument_next(list, name) || !argument_next(list, text) || text->size < USERS_VERSION_SIZE)
        return false;
    *text = span_from(*text, USERS_VERSION_SIZE);
    return true;
}

/* Of a text that lies in its record. */
static inline uint64_t users_birth(struct span text)
{
    return load_u64(text.data - USERS_VERSION_SIZE);
}

static inline size_t users_listed_size(struct span name, struct span text)
{
    return 2 * ARGUMENT_HEADER_SIZE + name.size + USERS_VERSION_SIZE + text.size;
}

/* With the birth 0. False when the heap is full. */
bool users_append(struct buffer *list, struct span name, struct span text);

/* How many users it has; 0: it is no list, or one without "default". */
uint32_t users_count(struct span list);

/* ---- for the commands that change users ---- */

struct kv_call;
struct kv_value;
/* Empty: there is none. It is valid until the row changes. */
struct span kv_users_text(const struct kv_value *users, struct span name);
/* False after an answered error. */
bool kv_users_store(struct kv_call *call, struct kv_value *users, struct span name, struct span text);
/* False: there was none. */
bool kv_users_remove(struct kv_value *users, struct span name);
/* Once after those two. */
void kv_users_changed(struct kv_value *users);

/* service.users_version */
uint64_t kv_users_version(void *self);

#endif
