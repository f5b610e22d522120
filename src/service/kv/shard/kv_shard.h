/* A keyspace as a shard: it owns a range of slots, refuses other keys, and can be divided in two.
 *
 * During a split, two groups execute the same log: the parent, and the heir as the parent's *twin* (node/shard/). They
 * have the same state until SPLIT_DIVIDE. There each takes the side that has the first slot of its own specification.
 * Both keep all keys for the moment, and drop the other's later, so the division takes the same time for any size.
 *
 * The nodes give these commands. Each is harmless if it comes twice or late. Their arguments are u32.
 *
 *   SPLIT_READY    heir, first slot: the twin at the sender's node has caught up
 *   SPLIT_NOW      heir, first slot, the heir's members: divides at the end of this batch if no transaction is prepared.
 *                  Otherwise it closes the shard to new parts of transactions for a while. A 0 may follow the members,
 *                  and then three numbers for each of some members, which only the node reads
 *   SPLIT_DIVIDE   is in no log. The node gives it at the end of a batch with a SPLIT_NOW; 0 as its argument gives up.
 *                  With heir, first slot and end slot instead, it makes a twin that heir, whatever state it has
 *   SPLIT_CANCEL   heir, first slot: that heir is never born, unless it has been. With an end slot too, the heir
 *                  is lost: a shard that has dropped the keys of those slots owns the slots again
 *   SPLIT_CONFIRM  heir: it has committed an entry
 *   SPLIT_SHED     0: drops some of the keys of other slots
 *
 * A command without keys comes to every shard inside SHARD_READ or SHARD_UPDATE. Their answer is an array: the shard's
 * first slot, its end slot, its latest heir or 0, and the answer of that command. From LEVEL_ONE_KEYSPACE on, `default`
 * names the newest group with a prefix in the place of an older heir. Where prefixes are kept together, a string of
 * areas follows (kv_scope.h): the one that the answer is about, and those that it lacks of that one. With a scope, all
 * of these name only what lies within it. SHARD_KEYSPACE answers three numbers for each database: its keys, those of
 * them that expire, and their mean time to live.
 *
 *     kv_shard.c   the state, and refusals
 *     kv_claims.c  the prefixes of other groups
 *     kv_split.c   the commands of a split
 *     kv_shed.c    dropping the keys of other slots
 *     kv_slots.c   building the index of keys by slot, and asking it
 *     kv_count.c   which keys a command sees, and how many
 *     kv_whole.c   commands without keys */
#ifndef LOCKSTEP_SERVICE_KV_SHARD_KV_SHARD_H
#define LOCKSTEP_SERVICE_KV_SHARD_KV_SHARD_H

#include "service/kv/call/kv_call.h"
#include "contract/level.h"
#include "service/kv/shard/kv_claims.h"
#include "service/kv/shard/kv_scope.h"
#include "service/kv/shard/kv_shard_state.h"
#include "service/kv/shard/kv_slots.h"

/* Fills kv.shard from the state, and the other way. */
void kv_shard_load(struct kv *kv);
void kv_shard_store(struct kv *kv);
/* For a new cluster, after kv_shard_assign. Its logs do not hold the splits that made the shards up to that number, so
 * no twin of one of those may be filled from this state. */
void kv_shard_settle_splits(struct kv *kv, uint32_t heir_max);

static inline bool kv_has_one_keyspace(const struct kv *kv)
{
    return kv->level == 0 || kv->level >= LEVEL_ONE_KEYSPACE;
}

/* Does the group refuse the keys that it does not own? */
static inline bool kv_shard_checks_keys(const struct kv *kv)
{
    return kv->shard.has_range || (kv->shard.others.exist && kv_has_one_keyspace(kv));
}

enum { SHARD_REFUSAL_SIZE = sizeof SHARD_REFUSAL + 20 };
/* The answer to a command with that key, which the shard does not own. */
struct span kv_shard_refusal(const struct kv *kv, struct span key, char out[SHARD_REFUSAL_SIZE]);
/* Must the shard refuse the present delivery, if it has that key? */
bool kv_shard_is_foreign(const struct kv *kv, struct span key);
/* If the command has a key that the shard does not own, this answers with a refusal and returns true. */
bool kv_shard_refuses(struct kv_call *call, const struct command *command);

/* Replaces the answer of a script without declared keys, which has named a key of that slot and has been undone.
 * `beginning` is as much of the key as a prefix may claim. */
void kv_shard_refuses_script(struct kv_call *call, uint32_t slot, const struct key_prefix *beginning);

/* The command inside a SHARD_READ or a SHARD_UPDATE. False: it is neither. */
bool kv_shard_unwrap(const struct command *command, struct command *out);
/* Is it a change for all groups, or an EXEC with a command for all, which its node has sent to `default` alone because
 * it knows of no other group with keys? */
bool kv_shard_misses_heirs(const struct kv *kv, const struct command *command);
/* For a command over a whole database. True after an answered error: its node took `default` for the owner of all keys.
 */
bool kv_shard_refuses_database(struct kv_call *call);
/* May that command, which is over a whole database, see that stored key? */
bool kv_shard_shows(const struct kv_call *call, struct span key);
struct database_figures kv_shard_count_shown(const struct kv_call *call, uint32_t db);
/* For statistics. It leaves out the hidden keys, except those that only their prefix hides. */
struct database_figures kv_shard_count_keys(const struct kv *kv, uint32_t db);
/* The same of all databases, for struct service. */
uint64_t kv_item_count(const void *self);
/* Makes SPLIT_SHED begin at the first database again, because keys have changed their database. */
void kv_shard_shed_anew(struct kv *kv);
/* The work of one SPLIT_SHED. */
void kv_shard_shed_some(struct kv *kv);

/* May no new part of a transaction begin, because a split waits for the prepared ones? */
static inline bool kv_shard_is_closed(const struct kv *kv)
{
    return kv->shard.split.phase == SPLIT_FILLING && kv->shard.split.closed_until_ms > kv->now_ms;
}

#endif
