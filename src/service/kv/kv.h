/* The key-value service: values under keys, with Redis' commands (commands.def has the table,
 * docs/reference/commands.md the deviations). */
#ifndef LOCKSTEP_SERVICE_KV_KV_H
#define LOCKSTEP_SERVICE_KV_KV_H

#include "contract/service.h"

enum { KV_DATABASES = 16, KV_DIGEST_SIZE = 20 /* of the answer to OP_CONTENTS */ };

/* command.flags, from LEVEL_TYPES on; each command inside a transaction has its own. */
enum kv_flag {
    KV_FLAG_DATABASE = KV_DATABASES - 1, /* a mask */
    KV_FLAG_RESP3 = 1 << 4,
    KV_FLAG_NO_TOUCH = 1 << 5, /* what it reads does not count as used, and an import does not refuse it */
    KV_FLAG_TRACKED = 1 << 10, /* its client may cache what it reads (NOTICE_READ) */
    KV_FLAG_FULL = 1 << 6,     /* the node that took it is over its limit, and has nothing to evict */
    KV_FLAG_FOLLOWS = 1 << 7,  /* an update of its connection was unanswered when it was handed in */
    KV_FLAG_BORDERS = 1 << 12, /* of a script: one more argument follows the client's (directory_borders.h) */
    KV_FLAG_HURRIED = 1 << 12, /* of a blocking command, from LEVEL_HURRIED on: it is deferred rather than held */
    KV_FLAG_RIGHTS = 1 << 13,  /* and then a last one, from LEVEL_OPERATED on: its user's name, "\n", selectors */
    KV_FLAG_EVICT = 1 << 14,   /* it is over its limit, and has */
    KV_FLAG_ROOM = 3 << 8 | 1 << 11 | 1 << 15, /* a mask: the room for its answer (kv_room.h) */
};

#define KV_ERROR_UNKNOWN "ERR unknown command of the key-value service" /* also of one above the group's level */
#define KV_ANSWER_UNBLOCKED "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"

extern const struct service kv_service;

/* True when a state of that service holds a key that begins with `prefix`, which is not empty; expired keys that are
 * not yet deleted count, and those that somebody waits for. Looks at all keys. */
bool kv_holds_prefix(const void *self, struct span prefix);
#define KV_HOLDS_PREFIX                                                                                                \
    " holds keys with that prefix, which nobody could reach any more; rename or delete them first, and let nobody "    \
    "wait for one or hold a lock of such a name"
#define KV_ERROR_PREFIX "ERR a malformed command about a prefix"
/* The other reasons for which it cannot give that prefix to a new group, from LEVEL_ONE_KEYSPACE on. NULL: none. */
const char *kv_prefix_refusal(void *self, struct span prefix);

/* For the laboratory: flips a bit of the state, as bad memory would. With an empty key it is one that no client can
 * see, and otherwise also one in the string of that key in database 0. False: there is no such string. */
bool kv_spoil(void *self, struct span key, uint64_t draw);
/* Has that happened to this state, or to the one that it is a copy of? */
bool kv_is_spoiled(const void *self);

/* For a group that has the directory in its state, after each change of that. It is borrowed. */
struct directory;
void kv_follow_directory(void *self, const struct directory *directory);

#endif
