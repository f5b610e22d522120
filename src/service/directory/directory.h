/* The directory of groups: which groups a cluster has, who is in them, which keys are theirs, and which clients may speak
 * to their members as voting gateways do.
 *
 * It is replicated state: a part of the group `default`, changed by delivered commands alone (kv_groups.h), so all
 * nodes agree on it through restarts and partitions. Here is the plain table: what may be entered, and its bytes, which
 * stand in checkpoints and in each node's file of groups. Its version counts the changes: equal versions of one cluster
 * are equal tables.
 *
 * A key belongs to the group with the longest prefix that it begins with, and to `default` when there is none. No two
 * prefixes are equal, so no choice depends on the order of creation. Numbers are never used again: records and messages
 * of a group that is gone can not be taken for those of a later one.
 *
 * An enrolled client has a number from the same range as the nodes, which is no node's, and the public keys by which
 * members check what it sends. It is enrolled in the cluster, not in a group. */
#ifndef LOCKSTEP_SERVICE_DIRECTORY_DIRECTORY_H
#define LOCKSTEP_SERVICE_DIRECTORY_DIRECTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/heap.h"
#include "contract/settings.h"
#include "service/kv/shard/key_prefix.h"

enum {
    DIRECTORY_GROUPS_MAX = 2000,    /* beside `default`, shards included */
    DIRECTORY_CREATED_MAX = 1000,   /* of them that are no shards */
    DIRECTORY_GROUPS_FEW = 16,      /* the limit below LEVEL_TRANSACTIONS; a directory with more is *crowded* */
    DIRECTORY_MEMBERS_MAX = 16,     /* of one group */
    DIRECTORY_TEXT_SIZE_MAX = 31,   /* bytes of a group's name, protocol's name and service's name */
    DIRECTORY_PREFIX_SIZE_MAX = 32, /* bytes */
    DIRECTORY_CLIENTS_MAX = 16,
    DIRECTORY_KEY_SIZE = 64, /* bytes: an X25519 and an Ed25519 public key, as a file `node-N` of keys has them */
    DIRECTORY_CLIENT_NODE_MAX = 999999999,
    DIRECTORY_TRANSFERS_MAX = 16,
    DIRECTORY_BYTES_MAX = 24 + DIRECTORY_GROUPS_MAX * (216 + 4 + SETTINGS_SIZE + 44) +
                          DIRECTORY_CLIENTS_MAX * (4 + DIRECTORY_KEY_SIZE) + DIRECTORY_TRANSFERS_MAX * 68 + 24,
};

/* What only a shard has (directory_shards.h). */
struct directory_shard {
    enum { SHARD_NONE, SHARD_RESERVED, SHARD_LISTED } standing; /* reserved: it is being split from its parent */
    uint32_t parent;               /* the group that it began as a copy of, or SHARD_NO_PARENT */
    uint32_t first_slot, end_slot; /* its slots; the second is behind the last, and both are 0 if it has none */
    uint32_t birth_slot;           /* its first slot when it was split from its parent; SLOT_COUNT without a parent */
    uint32_t transfer;             /* the latest that was listed for it, or 0 */
    struct key_prefix prefix;      /* it has only the keys that this claims; empty: the ordinary ones */
};

#define SHARD_NO_PARENT UINT32_MAX

/* directory_transfers.h */
struct directory_transfer {
    uint32_t number; /* from the numbers of groups; it is the receiver's own if that was made for it */
    uint32_t giver, receiver;
    uint32_t first_slot, end_slot;
    struct key_prefix prefix; /* of the keys that move; empty: the ordinary ones */
    bool downward;            /* the highest slots move first */
    bool stops;               /* it is to end at the edge that it has reached */
    uint32_t slice_bytes;     /* 0: the usual */
    uint32_t edge;            /* how far it has come, as far as this copy's node knows; no part of the bytes */
};

struct directory_group {
    uint32_t number; /* 1 and up; `default` is 0 and not listed */
    uint32_t k;
    uint64_t created; /* index of the command that created it */
    char name[DIRECTORY_TEXT_SIZE_MAX + 1], protocol[DIRECTORY_TEXT_SIZE_MAX + 1],
        service[DIRECTORY_TEXT_SIZE_MAX + 1];
    uint8_t prefix[DIRECTORY_PREFIX_SIZE_MAX];
    uint32_t prefix_size;                    /* 0: the group has none */
    uint32_t members[DIRECTORY_MEMBERS_MAX]; /* node ids, ascending */
    uint32_t member_count;
    char settings[SETTINGS_SIZE]; /* empty below LEVEL_SETTINGS */
    struct directory_shard shard;
};

static inline struct span directory_prefix_of(const struct directory_group *group)
{
    return span_of(group->prefix, group->prefix_size);
}

struct directory_client {
    uint32_t node;
    uint8_t key[DIRECTORY_KEY_SIZE]; /* all zeros: none, which is enough for groups that only mask crashes */
};

/* A group with a prefix, in the order of prefixes. */
struct directory_prefix {
    uint64_t head;   /* its first eight bytes, so that most comparisons need no more */
    uint32_t place;  /* among the groups */
    uint32_t around; /* the longest other prefix that it begins with: its place among these, plus one; 0: none */
};

struct directory {
    struct heap *heap; /* borrowed */
    uint64_t version;  /* changes so far, of groups and of clients */
    uint32_t next_number;
    uint32_t count, capacity, prefix_count, prefix_capacity, client_count;
    uint32_t settings_count;        /* groups that have settings */
    struct directory_group *groups; /* ascending by number */
    struct directory_prefix *prefixes;
    uint32_t shard_count;                                   /* reserved ones included */
    bool sharded;                                           /* the slots have begun to leave `default`, */
    uint32_t *slot_owners;                                  /* and these are their groups' numbers */
    struct directory_client clients[DIRECTORY_CLIENTS_MAX]; /* ascending by node */
    struct directory_shard first;                           /* the slots that `default` still has */
    uint32_t latest_transfer;                               /* 0: there has never been one */
    uint32_t transfer_count;
    struct directory_transfer transfers[DIRECTORY_TRANSFERS_MAX];
    struct prefix_claims claims;             /* of the shards that have a prefix, */
    uint32_t claim_owners[KEY_PREFIXES_MAX]; /* and their numbers */
};

/* No groups, no clients, version 0. */
void directory_init(struct directory *out, struct heap *heap);
/* It is as after directory_init then. */
void directory_free(struct directory *directory);
/* `out` keeps its heap. False, and nothing changes, when that is full. */
bool directory_copy(struct directory *out, const struct directory *directory);

static inline bool directory_is_crowded(const struct directory *directory)
{
    return directory->count > DIRECTORY_GROUPS_FEW;
}

/* May the group be entered? 0, or ERROR_INVALID with an error's text (code word first) in `why`: a name or prefix that
 * is malformed or taken, members that are not ascending among `nodes`, or a limit that is named. `groups_max`
 * is the limit for groups that are no shards. */
int directory_check(const struct directory *directory, const struct directory_group *group, const uint32_t *nodes,
                    uint32_t node_count, uint32_t groups_max, char *why, size_t why_size);
/* Enters one that may be, under the next number, which `group->number` gets. False, and nothing changes, when the heap
 * is full. */
bool directory_add(struct directory *directory, struct directory_group *group);
/* Takes the group of that name out; false when there is none. */
bool directory_remove(struct directory *directory, struct span name);

/* The group of that name or number, or NULL. */
const struct directory_group *directory_find(const struct directory *directory, struct span name);
const struct directory_group *directory_find_number(const struct directory *directory, uint32_t number);
/* The group with the longest prefix that the key begins with, or NULL: the key belongs to `default`, or to the shard
 * of its slot. */
const struct directory_group *directory_owner(const struct directory *directory, struct span key);
/* The group that owns the prefix of `group` but for `group` itself, or NULL: `default` does, or `group` has no prefix.
 */
const struct directory_group *directory_around(const struct directory *directory, const struct directory_group *group);
/* The highest number of a group whose prefix begins with that one and is longer, or 0. */
uint32_t directory_newest_prefix(const struct directory *directory, struct span within);
bool directory_has_member(const struct directory_group *group, uint32_t node);

/* Enrols a client. 0, also when that client is enrolled with the same key already, which changes nothing; ERROR_INVALID
 * with an error's text in `why` and no change: the number is out of range, one of `nodes`, or enrolled with another key,
 * or there is no room. */
int directory_enrol(struct directory *directory, const struct directory_client *client, const uint32_t *nodes,
                    uint32_t node_count, char *why, size_t why_size);
/* Takes the client of that number out; false when there is none. */
bool directory_expel(struct directory *directory, uint32_t node);
/* The client of that number, or NULL. */
const struct directory_client *directory_client(const struct directory *directory, uint32_t node);
bool directory_client_has_key(const struct directory_client *client);

/* Its bytes, a function of the table alone: how many they are, at most DIRECTORY_BYTES_MAX; and the same, once they are
 * written. */
size_t directory_size(const struct directory *directory);
size_t directory_encode(const struct directory *directory, uint8_t *out);
/* Makes `out`, which has been initialised, the table of those bytes, those written before there were clients among
 * them; false, and `out` is empty, when they are none or its heap is full. */
bool directory_decode(struct span bytes, struct directory *out);
/* The next_number of those bytes; 0 when their head is no table's. */
uint32_t directory_next_number(struct span bytes);

#endif
