/* What the commands of streams share: ids as arguments, entries as answers, the way to a group. What takes a call and
 * returns false has answered with an error. */
#ifndef LOCKSTEP_SERVICE_KV_STREAM_CALL_H
#define LOCKSTEP_SERVICE_KV_STREAM_CALL_H

#include "service/kv/stream/kv_stream.h"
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

static inline int64_t stream_ms_since(const struct kv_call *call, int64_t then_ms)
{
    return then_ms > call->time_ms ? 0 : call->time_ms - (then_ms > 0 ? then_ms : 0);
}

enum { STREAM_ID_SIZE_MAX = 2 * NUMBER_INTEGER_SIZE_MAX };
struct span kv_stream_id_print(char text[STREAM_ID_SIZE_MAX], struct stream_id id);
void kv_stream_answer_id(struct kv_call *call, struct stream_id id);
/* Returns about how many bytes that were. */
uint64_t kv_stream_answer_entry(struct kv_call *call, struct stream_entry entry);
void kv_stream_answer_entries(struct kv_call *call, struct stream_walk entries);
/* For wrong options of XGROUP and XINFO; returns false. */
bool kv_stream_fail_subcommand(struct kv_call *call, const char *tail);

/* Finds a group, or answers NOGROUP in the words of the present command. */
bool kv_stream_group_need(struct kv_call *call, const struct kv_value *stream, struct span name,
                          struct stream_group *out);
/* The consumer of that name, seen now. A new one is stored and notified; an old one is for the caller to store. */
struct stream_consumer kv_stream_consumer_meet(struct kv_value *stream, uint64_t group, struct span name);
/* True when the group's count of what it read is of use: XDEL has left no gap from where it stands on. */
bool kv_stream_count_holds(const struct items *row, const struct stream_group *group);

/* How many entries `~` trims at a time: about as many as Redis keeps in one node. */
uint64_t kv_stream_step(const struct kv_value *stream);

#endif
