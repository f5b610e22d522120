/* The name service: keys in byte order with revisions, a history and leases. It has etcd's data model.
 *
 *     names.h          its commands, and what they mean
 *     names_request.h  composes commands
 *     names_answer.h   walks answers
 *
 * The *revision* counts the commands that changed keys, from 1. Each change stays in the *history* until a compaction.
 * A watch is a cursor over that history, which its front keeps; the service knows nothing of watchers.
 *
 * A *range* is a key and an end. An empty end means that one key, an end of one zero byte means all keys from there on,
 * and any other end is the first key that is not included.
 *
 * A command that fails has changed no key and no lease. One that finds the memory full has the history compacted, half
 * by half, and waits for that. So only the present keys can keep a put out.
 *
 * From LEVEL_STEPS on, large work goes in steps. A large deletion takes effect at once, but its events can be read only
 * when ticks have written them to the history. Watches of other keys go on meanwhile. A caller that sets `in_steps`
 * gets no large answer: it is told where to read the rest, piece by piece. */
#ifndef LOCKSTEP_SERVICE_NAMES_NAMES_H
#define LOCKSTEP_SERVICE_NAMES_NAMES_H

#include "contract/service.h"

#define NAMES_SERVICE "names"
extern const struct service names_service;

/* Each command has one argument, so access_read_here can make any read. Each answer carries the revision and the
 * compacted revision as they are after the command. The comments say what else it has (names_answer.h). */
enum names_op {
    NAMES_OP_KV = 0x7b00,  /* a Range, Put, DeleteRange or Txn -> one result. A read, unless it has a Put or a delete */
    NAMES_OP_COMPACT,      /* -> nothing. The memory is freed piece by piece afterwards */
    NAMES_OP_LEASE_GRANT,  /* -> a lease */
    NAMES_OP_LEASE_REVOKE, /* -> nothing. Its keys are deleted in one revision */
    NAMES_OP_LEASE_RENEW,  /* -> a lease, whose `ttl` is 0 if it does not exist */
    NAMES_OP_LEASE_TIME,   /* a read -> a lease, whose `ttl` is -1 if it does not exist, and its keys if asked for */
    NAMES_OP_LEASES,       /* a read -> a list of leases */
    NAMES_OP_STATUS,       /* a read that costs next to nothing -> a status. Its argument may be left out */
    NAMES_OP_EVENTS,       /* a read -> a piece of the history */
    NAMES_OP_LOAD,         /* -> nothing */
    NAMES_OP_GRANT,        /* the node's own: a grant of memory */
    /* The node's own, for a restore or a promotion: raises the revision far and compacts there, so that every watcher
     * must read anew. Its argument is the wall time, as an i64 of nanoseconds. */
    NAMES_OP_REFOUND,
    NAMES_OP_PIECE, /* a read -> a piece of the keys of a postponed result */
    /* From LEVEL_STEPS on -> the public keys of those who sign tokens. A read, unless it has one more key to add. */
    NAMES_OP_SIGNERS,
    /* From LEVEL_REVOCATION on, a read of one step of a compare -> bytes the first key for which it was not seen to
     * hold, or none; u8 whether the step was full there. */
    NAMES_OP_COMPARE,
    /* From LEVEL_TOKEN_USES on: keeps the times to which tokens have been prolonged, and forgets some that have passed
     * -> nothing. */
    NAMES_OP_PROLONG,
    NAMES_OP_TOKEN_END, /* a read of such a time -> i64, which is 0 if none is kept */
};

/* The comments give the names of etcd's errors. */
enum names_error {
    NAMES_OK,
    NAMES_EMPTY_KEY,       /* ErrEmptyKey */
    NAMES_KEY_NOT_FOUND,   /* ErrKeyNotFound: ignore_value or ignore_lease without a key */
    NAMES_VALUE_PROVIDED,  /* ErrValueProvided */
    NAMES_LEASE_PROVIDED,  /* ErrLeaseProvided */
    NAMES_TOO_MANY_OPS,    /* ErrTooManyOps */
    NAMES_DUPLICATE_KEY,   /* ErrDuplicateKey */
    NAMES_INVALID_SORT,    /* ErrInvalidSortOption */
    NAMES_COMPACTED,       /* ErrCompacted */
    NAMES_FUTURE_REVISION, /* ErrFutureRev */
    NAMES_NO_SPACE,        /* ErrNoSpace, for this command only: the group's memory is full */
    NAMES_LEASE_NOT_FOUND, /* ErrLeaseNotFound */
    NAMES_LEASE_EXISTS,    /* ErrLeaseExist */
    NAMES_TTL_TOO_LARGE,   /* ErrLeaseTTLTooLarge */
    NAMES_TOO_LARGE,       /* ErrRequestTooLarge: the argument has more than NAMES_REQUEST_BYTES_MAX */
    NAMES_MALFORMED,       /* the bytes are no such command, or an update was handed in as a read */
    NAMES_LEASE_CHANGED,   /* a key of the lease was put after the revision that a LEASE_REVOKE names */
    NAMES_BUSY,            /* it has waited in vain for an earlier large deletion */
    NAMES_ERROR_COUNT
};

enum {
    NAMES_TXN_OPS_MAX = 128,    /* in each list of a Txn; a nested Txn has what the longest list above it leaves */
    NAMES_TXN_STEPS_MAX = 4096, /* operations and compares of one command, nested ones included */
    NAMES_REQUEST_BYTES_MAX = 11 << 20,
    NAMES_OLD_REQUEST_BYTES_MAX = 4 << 20, /* below LEVEL_STEPS */
    NAMES_TTL_MIN = 2,                     /* seconds; a shorter lease is granted with this */
    NAMES_GRACE_MS = 30000, /* for which compacted history is kept at least, unless its memory is needed */
    NAMES_SIGNER_SIZE = 32,
    NAMES_SIGNERS_MAX = 512,  /* one more displaces the one that was added longest ago */
    NAMES_TOKENS_MAX = 32768, /* that are prolonged; one more displaces the one that ends first */
};
#define NAMES_TTL_MAX INT64_C(9000000000)

/* A key as it was at some revision. */
struct names_kv {
    struct span key, value;
    int64_t create_revision, mod_revision, version, lease;
};

/* A change: its revision, and its number within that revision. Also the state right before that change. */
struct names_moment {
    int64_t revision;
    uint32_t number;
};

/* These four enums have etcd's numbers. */
enum names_sort_order { NAMES_SORT_NONE, NAMES_SORT_ASCEND, NAMES_SORT_DESCEND };
enum names_sort_target { NAMES_BY_KEY, NAMES_BY_VERSION, NAMES_BY_CREATE, NAMES_BY_MOD, NAMES_BY_VALUE };
enum names_relation { NAMES_EQUAL, NAMES_GREATER, NAMES_LESS, NAMES_NOT_EQUAL };
enum names_target { NAMES_VERSION, NAMES_CREATE, NAMES_MOD, NAMES_VALUE, NAMES_LEASE };

enum names_kind { NAMES_RANGE = 1, NAMES_PUT, NAMES_DELETE, NAMES_TXN };
enum { NAMES_LONG_LISTS = 0x7f }; /* names_write_long_lists */

struct names_range {
    struct span key, end;
    int64_t limit;                    /* 0 or less: none */
    int64_t revision;                 /* 0 or less: the present one */
    uint32_t sort_order, sort_target; /* enum names_sort_order and enum names_sort_target */
    bool keys_only, count_only;
    bool uncounted; /* the caller ignores `count`, so the walk may end at the limit */
    bool in_steps;  /* the result may be postponed (names_answer.h) */
    int64_t min_mod_revision, max_mod_revision, min_create_revision, max_create_revision; /* 0: none */
};

struct names_put {
    struct span key, value;
    int64_t lease;
    bool prev_kv, ignore_value, ignore_lease;
};

struct names_delete {
    struct span key, end;
    bool prev_kv;
    bool in_steps; /* the previous keys may be postponed (names_answer.h) */
};

struct names_compare {
    struct span key, end;
    uint32_t target, relation; /* enum names_target and enum names_relation */
    int64_t number;            /* unless the target is NAMES_VALUE */
    struct span value;
};

/* What reads between two revisions have shown: a compare held for the keys before `next`, or for all if that is empty.
 */
struct names_compare_note {
    int64_t oldest, newest;
    struct span next;
};

/* Its compares follow it, then the operations for success, then those for failure. */
struct names_txn {
    uint32_t compares, successes, failures;
};

/* Asks for the events of a range from a revision on. The answer is NAMES_COMPACTED if `from` is below the compacted
 * revision. A revision that has not come yet is no error. */
struct names_watch {
    struct span key, end;
    int64_t from;
    /* The piece ends with the first whole revision at which it has this size. Each change that is passed over counts
     * as NAMES_PASSED_BYTES, so this bounds the work too. */
    uint32_t bytes;
    bool prev_kv, no_put, no_delete;
    bool in_steps; /* the piece may end inside a revision that is much larger than that */
    bool goes_on;  /* the watch began before `from` was compacted, so it may read what is kept for NAMES_GRACE_MS */
    uint64_t skip; /* from such a piece; the next one goes on there, and ends with that revision at the latest */
};
enum { NAMES_PASSED_BYTES = 16 };

/* A sentence for people, in lockstep's words. */
const char *names_error_text(enum names_error error);

static inline bool names_range_has_filters(const struct names_range *range)
{
    return range->min_mod_revision != 0 || range->max_mod_revision != 0 || range->min_create_revision != 0 ||
           range->max_create_revision != 0;
}

/* Is its result in another order than that of the keys? */
static inline bool names_range_sorts(const struct names_range *range)
{
    return range->sort_target != NAMES_BY_KEY || range->sort_order == NAMES_SORT_DESCEND;
}

/* Without an order or a filter etcd reads one key more than the limit, and sorts only those. */
static inline bool names_range_sorts_all(const struct names_range *range)
{
    return names_range_sorts(range) && (range->sort_order != NAMES_SORT_NONE || names_range_has_filters(range));
}

static inline uint64_t names_range_limit(const struct names_range *range)
{
    return range->limit > 0 ? (uint64_t)range->limit : INT64_MAX;
}

static inline int names_compare_numbers(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

/* `has_lower_key` says whether the key of `a` is the lower one, which also decides between equals. */
static inline bool names_sorts_before(const struct names_range *range, const struct names_kv *a,
                                      const struct names_kv *b, bool has_lower_key)
{
    int order = range->sort_target == NAMES_BY_VERSION  ? names_compare_numbers(a->version, b->version)
                : range->sort_target == NAMES_BY_CREATE ? names_compare_numbers(a->create_revision, b->create_revision)
                : range->sort_target == NAMES_BY_MOD    ? names_compare_numbers(a->mod_revision, b->mod_revision)
                : range->sort_target == NAMES_BY_VALUE  ? span_compare(a->value, b->value)
                                                        : 1 - 2 * has_lower_key;
    return order == 0 ? has_lower_key : (order < 0) != (range->sort_order == NAMES_SORT_DESCEND);
}

/* Is the key in that range? */
static inline bool names_range_has(struct span key, struct span end, struct span candidate)
{
    if (end.size == 0)
        return span_equal(key, candidate);
    return span_compare(candidate, key) >= 0 &&
           ((end.size == 1 && end.data[0] == 0) || span_compare(candidate, end) < 0);
}

#endif
