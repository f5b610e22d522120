/* What the commands of streams share: ids as arguments, entries as answers, the way to a group. What takes a call and
 * returns false has answered with an error. */
#ifndef LOCKSTEP_SERVICE_KV_STREAM_CALL_H
#define LOCKSTEP_SERVICE_KV_STREAM_CALL_H

#include "service/kv/types/stream/kv_stream.h"
#include "service/kv/limits/kv_hold.h"
#include "service/kv/wait/kv_wait.h"

#define STREAM_ERROR_ID "ERR Invalid stream ID specified as stream command argument"

/* XREAD, XREADGROUP and XCLAIM can name the same entries any number of times. Once they have answered so many bytes,
 * they leave the rest for the next call. */
enum { STREAM_ANSWER_BYTES_MAX = 512 << 20 };

/* The neighbour of an id; false where there is none. */
static inline bool stream_id_raise(struct stream_id *id)
{
    return ++id->sequence != 0 || ++id->ms != 0;
}

static inline bool stream_id_lower(struct stream_id *id)
{
    return id->sequence-- != 0 || id->ms-- != 0;
}

/* "5-1", or "5" with the sequence given. */
bool kv_stream_id_parse(struct span text, uint64_t sequence, struct stream_id *out);
bool kv_stream_id_read(struct kv_call *call, struct span text, struct stream_id *out);
/* True when all remaining arguments, which remain, are ids. */
bool kv_stream_ids_check(struct kv_call *call);
/* What follows the option IDS: a count, and so many arguments. They are not checked. */
struct stream_ids {
    struct span words;
    uint64_t count;
};
bool kv_stream_ids_take(struct kv_call *call, int64_t count_max, const char *if_no_count, const char *if_too_few,
                        struct stream_ids *out);
/* An end of a range: an id, "-", "+", or "(" and an id that is left out. */
bool kv_stream_first_read(struct kv_call *call, struct span text, struct stream_id *out);
bool kv_stream_last_read(struct kv_call *call, struct span text, struct stream_id *out);

/* True when a word is that option, and an argument follows. */
static inline bool stream_option_is(const struct kv_call *call, struct span word, const char *option)
{
    return kv_call_more(call) && kv_argument_is(word, option);
}

/* At most so many items of a walk; all unless that is positive. */
static inline struct stream_walk stream_walk_limited(struct stream_walk walk, int64_t count)
{
    if (count > 0 && walk.count > (uint64_t)count)
        walk.count = (uint64_t)count;
    return walk;
}

/* The items of a walk that has not begun (kv_hold.h). False after an answered error. */
static inline bool stream_may_hold(struct kv_call *call, const struct kv_value *stream, struct stream_walk walk)
{
    return kv_may_hold_range(call, stream, walk.cursor.rank - (walk.backwards ? walk.count : 0), walk.count);
}

/* The same for so many pending entries, each of which is in several places among all that is no entry. */
static inline bool stream_may_hold_pending(struct kv_call *call, const struct kv_value *stream, uint64_t count)
{
    enum { PLACES = 3 };
    if (!kv_hold_counts(call->kv) || count == 0)
        return true;
    uint64_t others = items_count(&stream->items) - kv_stream_length(&stream->items);
    if (count < others && count * PLACES * HOLD_LEAF_BYTES < others * STREAM_PENDING_BYTES / PLACES)
        return kv_may_hold_places(call, stream, count * PLACES);
    return kv_may_hold_range(call, stream, 0, others);
}

static inline int64_t stream_ms_since(const struct kv_call *call, int64_t then_ms)
{
    return then_ms > call->time_ms ? 0 : call->time_ms - (then_ms > 0 ? then_ms : 0);
}

static inline uint64_t stream_pending_bytes(bool listed)
{
    return STREAM_PENDING_BYTES + (listed ? STREAM_LISTED_BYTES : 0);
}

/* What undoing keeps when up to `count` of these pending entries are delivered again. They take about half of the most
 * that they can. */
static inline uint64_t stream_rewritten_bytes(const struct stream_group *group, struct stream_walk pending,
                                              int64_t count)
{
    return stream_walk_limited(pending, count).count * stream_pending_bytes(group->listed) / 2;
}

/* From LEVEL_REDIS_8 on the count stays at the largest integer, which XNACK FATAL sets. */
static inline uint64_t stream_one_more_delivery(const struct kv *kv, uint64_t deliveries)
{
    return deliveries + (deliveries < INT64_MAX || !kv_has_redis_8(kv));
}

enum { STREAM_ID_SIZE_MAX = 2 * NUMBER_INTEGER_SIZE_MAX };
struct span kv_stream_id_print(char text[STREAM_ID_SIZE_MAX], struct stream_id id);
void kv_stream_answer_id(struct kv_call *call, struct stream_id id);
/* Returns about how many bytes that were. */
uint64_t kv_stream_answer_entry(struct kv_call *call, struct stream_entry entry);
/* The same for XREADGROUP CLAIM, with the entry's idle time and its earlier deliveries. */
uint64_t kv_stream_answer_claimed(struct kv_call *call, struct stream_entry entry, int64_t idle_ms,
                                  uint64_t deliveries);
void kv_stream_answer_entries(struct kv_call *call, struct stream_walk entries);
/* For wrong options of XGROUP and XINFO; returns false. */
bool kv_stream_fail_subcommand(struct kv_call *call, const char *tail);

/* Finds and renews a group, or answers NOGROUP in the words of the present command. */
bool kv_stream_group_need(struct kv_call *call, const struct kv_value *stream, struct span name,
                          struct stream_group *out);
/* The consumer of that name, seen now. A new one is stored and notified; an old one is for the caller to store. */
struct stream_consumer kv_stream_consumer_meet(struct kv_value *stream, uint64_t group, struct span name);

/* How many entries `~` trims at a time: about as many as Redis keeps in one node. */
uint64_t kv_stream_step(const struct kv_value *stream);

/* --- how far a group has come (kv_stream_lag.c) --- */

/* Prepares a group that was last written below LEVEL_REDIS_8 for use at that level. It stores nothing. */
void kv_stream_group_renew(const struct kv_call *call, const struct items *row, struct stream_group *group);
/* Moves the group on to its next entry. `counting` is false before the first entry of a command. */
void kv_stream_group_advance(const struct kv *kv, const struct items *row, struct stream_group *group,
                             struct stream_id id, bool *counting);
/* False where deleted entries hide it. */
bool kv_stream_lag(const struct kv_call *call, const struct items *row, const struct stream_group *group, int64_t *out);

/* --- deleting with regard to the groups (kv_stream_delete.c) --- */

enum stream_policy { STREAM_NO_POLICY, STREAM_KEEPREF, STREAM_DELREF, STREAM_ACKED };

/* True when the word names a policy, and none was named before. It answers nothing. */
bool kv_stream_policy_take(const struct kv_call *call, struct span word, enum stream_policy *policy);
/* Erases the oldest entries up to an id that all groups have read and acknowledged. Returns how many. */
uint64_t kv_stream_trim_acked(struct kv_value *stream, struct stream_id last, uint64_t count_max);
/* Erases so many of the oldest entries, also from the pending entries of all groups. */
void kv_stream_trim_referenced(struct kv_value *stream, uint64_t count);
/* At how many scattered places of the row that would erase pending entries, at most. */
uint64_t kv_stream_referenced_places(const struct items *row, uint64_t count);
/* The entries that every group has read; and how many are pending in all groups together. */
struct stream_walk kv_stream_read_by_all(const struct items *row);
uint64_t kv_stream_pending_count(const struct items *row);

/* --- idle pending entries (kv_stream_idle.c) --- */

/* Comes before the functions below, once in each command. It is done with the stream afterwards (kv_value_done). */
void kv_stream_idle_prepare(struct kv_value *stream, struct stream_group *group);
/* For a stream whose last id is lowered. */
void kv_stream_idle_reset(struct kv_value *stream);

/* Unlike a walk, it stays valid while the row changes. */
struct stream_idle {
    const struct items *row;
    uint64_t group;
    int64_t until_ms;
    uint64_t passed, left;
};
struct stream_idle kv_stream_idle(const struct kv_value *stream, uint64_t group, int64_t idle_ms_min);
/* `moves`: the caller delivers the entry again before the next call. */
bool kv_stream_next_idle(struct stream_idle *idle, bool moves, struct stream_pending *pending,
                         struct stream_entry *entry);
/* When the first pending entry will have been idle for so long; or KV_NEVER. */
int64_t kv_stream_idle_at_ms(const struct items *row, uint64_t group, int64_t idle_ms_min);

/* --- idempotent producers (kv_stream_idmp.c) --- */

/* The head of a new stream, with the limits of the settings. */
struct stream_head kv_stream_head_new(const struct kv *kv);
/* The iid of IDMPAUTO. It does not depend on the order of the fields. */
enum { STREAM_AUTO_IID_SIZE = 16 };
struct span kv_stream_iid_of_fields(uint8_t iid[STREAM_AUTO_IID_SIZE], struct span fields);
/* True when the stream remembers the iid. Then the command is over: the id of its entry has been answered. */
bool kv_stream_answer_duplicate(struct kv_call *call, struct kv_value *stream, struct span producer, struct span iid);
/* These two edit the stream. */
void kv_stream_remember(struct kv_value *stream, struct span producer, struct stream_iid iid);
void kv_stream_forget_expired(struct kv_value *stream);

#endif
