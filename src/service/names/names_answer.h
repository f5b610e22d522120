/* Walks the answers of the name service (names.h). Nothing allocates, and all spans point into the answer's bytes. The
 * bytes may be anything: a function that does not find what it expects returns false. To walk twice, copy the span.
 *
 *     struct names_answer answer;
 *     struct names_result result;
 *     if (names_answer_open(bytes, &answer) && answer.error == NAMES_OK && names_take_result(&answer.rest, &result))
 *         for (struct names_kv kv; names_take_kv(&result.kvs, &kv);)
 *             ...
 *
 * An answer is one RESP bulk string. Numbers in it are little-endian, and `bytes` is a u32 size and that many bytes:
 *
 *     answer  =  u8 error, i64 revision, i64 compacted, and unless there is an error what names.h says of the command
 *     result  =  u8 kind, u8 more or succeeded, i64 revision, i64 count, u32 number of kv, bytes that hold those kv
 *     kv      =  i64 create_revision, i64 mod_revision, i64 version, i64 lease, bytes key, bytes value
 *     lease   =  i64 id, i64 ttl, i64 granted_ttl, u32 number of keys, bytes that hold a `bytes` for each key
 *     leases  =  u32 count, then that many lease
 *     next    =  bytes, behind a lease or leases whose list is not complete
 *     status  =  u64 keys, u64 leases, u64 bytes
 *     events  =  i64 next, u32 count, [i64 skip, if the count's highest bit is set], then that many event
 *     event   =  u8 1 if a previous kv follows or 0, kv, [kv]
 *     piece   =  bytes next key, result
 *     signers =  public keys, one behind the other
 *
 * A postponed result has 2 for `more`, and in the place of its kv the argument of NAMES_OP_PIECE. */
#ifndef LOCKSTEP_SERVICE_NAMES_NAMES_ANSWER_H
#define LOCKSTEP_SERVICE_NAMES_NAMES_ANSWER_H

#include "service/names/names.h"

struct names_answer {
    enum names_error error;
    int64_t revision;
    int64_t compacted; /* the oldest revision that can be read or watched from; 0 before the first compaction */
    struct span rest;
};

/* False: these bytes are not the service's. They may be a RESP error of the node, such as SERVICE_UNBUILT. */
bool names_answer_open(struct span bytes, struct names_answer *out);

struct names_result {
    enum names_kind kind;
    bool more;        /* of a Range: the limit has cut it */
    bool succeeded;   /* of a Txn */
    int64_t revision; /* for this operation's own header, as etcd gives it; 0 for a nested Txn */
    /* Range: the keys in the range, before limit and filters. DeleteRange: the keys deleted. Txn: its results, which
     * follow it in the answer, each nested Txn followed at once by its own. */
    int64_t count;
    uint32_t kv_count;
    struct span kvs; /* Range: what was found. Put and DeleteRange: the previous keys, if asked for */
    bool postponed;  /* these are too many for one step, and `kvs` is for names_take_postponed; `more` is not known */
};
bool names_take_result(struct span *rest, struct names_result *out);
bool names_take_kv(struct span *kvs, struct names_kv *out);

/* What a postponed result stands for: that range at that moment. If the range is `uncounted`, the result's count is
 * right already. */
bool names_take_postponed(struct span kvs, struct names_range *range, struct names_moment *moment);
/* The answer to NAMES_OP_PIECE: the result for the keys of the range that come before `next`, where the next piece
 * begins. `next` is empty if no further piece is needed. */
bool names_take_piece(struct span *rest, struct span *next, struct names_result *out);

struct names_lease {
    int64_t id;
    int64_t ttl, granted_ttl; /* whole seconds that are left, and that a renewal gives */
    uint32_t key_count;
    struct span keys; /* in byte order */
};
bool names_take_lease(struct span *rest, struct names_lease *out);
bool names_take_key(struct span *keys, struct span *out);
/* The beginning of the answer to NAMES_OP_LEASES. So many leases follow, by ascending id and without keys. */
bool names_take_lease_count(struct span *rest, uint32_t *out);

/* Behind a piece of a lease's keys, or of the leases. False: the list is complete. */
bool names_take_next(struct span *rest, struct span *out);

struct names_status {
    uint64_t keys, leases;
    uint64_t bytes; /* of keys, history and leases, as the bound of memory counts them */
    bool refuses;   /* a write has been refused for lack of memory, and would be again; one more byte says so */
};
bool names_take_status(struct span *rest, struct names_status *out);

/* The beginning of the answer to NAMES_OP_EVENTS. `count` events follow, in the order in which they happened. */
struct names_events {
    /* The `from` of the next piece. The watcher has caught up if this is above the answer's revision. It stands still
     * at a large deletion of keys in the range until the history has their events. */
    int64_t next;
    uint64_t skip; /* not 0: the piece has ended inside the revision `next`, and has the first of its events */
    uint32_t count;
};
bool names_take_events(struct span *rest, struct names_events *out);

struct names_event {
    bool deleted; /* then `kv` has only its key and its mod_revision */
    bool has_previous;
    struct names_kv kv, previous;
};
bool names_take_event(struct span *rest, struct names_event *out);

#endif
