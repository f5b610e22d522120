/* Sorted sets: members in the order of their scores, and of their bytes where those are equal.
 *
 *     ENCODING_PACKED    member -> short score                        in that order; a member is found by walking
 *     ENCODING_INDEXED   SECTION_SORTED, ordered score, member -> nothing, or one byte if the score is -0
 *                        SECTION_NAMED, hash, member -> short score
 *
 * In both, a member's rank is that of its first item. An ordered score is the double's bits, all inverted if it is
 * below 0, else with the first set. A short score is a little-endian number: of 8 bytes, the double's bits; of fewer,
 * digits << 3 | negative << 2 | decimals, which stands for digits / 10^decimals. No score is NaN, and a packed one is
 * not -0, as in Redis. A set becomes indexed when it passes a limit of zset-max-listpack-*, and stays so. */
#ifndef LOCKSTEP_SERVICE_KV_ZSET_KV_ZSET_H
#define LOCKSTEP_SERVICE_KV_ZSET_KV_ZSET_H

#include "service/kv/call/kv_draft.h"

struct kv_scored {
    struct span member; /* valid until the set changes */
    double score;
};

double kv_zset_short_score(struct span bytes);

uint64_t kv_zset_count(const struct kv_value *zset);
struct kv_scored kv_zset_at(const struct kv_value *zset, uint64_t rank);

/* Steps of a cursor, items_from(&zset->items, rank); false at the end. */
bool kv_zset_next(const struct kv_value *zset, struct items_cursor *cursor, struct kv_scored *out);
bool kv_zset_previous(const struct kv_value *zset, struct items_cursor *cursor, struct kv_scored *out);

/* False when it is no member. */
bool kv_zset_score(const struct kv_value *zset, struct span member, double *score);
/* How many come before that, be it in the set or not. */
uint64_t kv_zset_rank(const struct kv_value *zset, struct kv_scored scored);
/* How many have a lower score; with `equal`, or that one. */
uint64_t kv_zset_below(const struct kv_value *zset, double score, bool equal);
/* In an indexed set, it lies before the items of all members with that score. */
struct item_key kv_zset_score_key(double score);

/* --- Changes; kv_value_done or kv_value_store follows. A member that is put in must not lie in the set. --- */

/* Adds a member, or gives it another score; true when it is new. */
bool kv_zset_put(struct kv_value *zset, struct span member, double score);
/* Of one that is known to be new. */
void kv_zset_insert(struct kv_value *zset, struct kv_scored scored);
/* False when it was no member. */
bool kv_zset_remove(struct kv_value *zset, struct span member);
/* False after an answered error. */
bool kv_zset_erase(struct kv_call *call, struct kv_value *zset, uint64_t rank, uint64_t count);
/* Makes it indexed; makes it packed, if the limits allow. */
void kv_zset_index(struct kv_value *zset);
void kv_zset_pack(struct kv_value *zset);

/* False: the draft takes no more that way. It is settled, and the member is to be put into its value. */
bool kv_zset_pile(struct kv_call *call, struct kv_draft *draft, struct kv_scored scored);
/* Adds a new member to a set that is made out of stored ones, if there is room; else false, and OOM is the answer. */
bool kv_zset_gather(struct kv_call *call, struct kv_draft *draft, struct kv_scored scored);
void kv_zset_settle(struct kv_draft *draft);
/* Settles and stores such a set, and answers its size. */
void kv_zset_store(struct kv_call *call, struct span key, struct kv_draft *draft, const char *event);

/* ZADD, and GEOADD too (kv_zset_member.c). */
struct kv_zadd {
    bool nx, xx, gt, lt, ch, incr;
    /* Takes the arguments before a member; false after an answered error. */
    bool (*read_score)(struct kv_call *call, double *score);
};
/* Takes the options that come next, and returns their count. */
uint32_t kv_zadd_options(struct kv_call *call, struct kv_zadd *add);
/* Adds the rest of the arguments, and answers. */
void kv_zadd_all(struct kv_call *call, struct span key, const struct kv_zadd *add);

/* --- answers --- */

enum kv_zset_shape { ZSET_BARE, ZSET_FLAT, ZSET_PAIRS }; /* a member; then its score; an array of the two */

static inline enum kv_zset_shape kv_zset_shape(const struct kv_call *call, bool with_scores)
{
    return !with_scores ? ZSET_BARE : call->resp3 ? ZSET_PAIRS : ZSET_FLAT;
}

/* `count` members from `rank` upwards; `reverse`: the same ones, last first. */
struct kv_zset_slice {
    uint64_t rank, count;
    bool reverse;
};

void kv_zset_answer(struct kv_call *call, struct kv_scored scored, enum kv_zset_shape shape);
/* As an array. */
/* False after an answered error. */
bool kv_zset_answer_slice(struct kv_call *call, const struct kv_value *zset, struct kv_zset_slice slice,
                          enum kv_zset_shape shape);

#endif
