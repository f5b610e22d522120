/* The arguments of a blocking command on lists, sorted sets or streams (span_wait.h). Only the service reports what is
 * wrong with them. */
#ifndef LOCKSTEP_FRONT_BLOCK_SPAN_WORDS_H
#define LOCKSTEP_FRONT_BLOCK_SPAN_WORDS_H

#include "base/buffer.h"
#include "front/resp/block/lookout.h"
#include "front/resp/core/front_text.h"
#include "service/kv/wait/kv_ready.h"

struct awaited_key {
    struct span name, id;
    char newest[READY_ID_SIZE_MAX]; /* what "$" meant; `id` then points here */
    bool ready;
    struct post post;
};

struct span_words {
    struct buffer bytes; /* the command, which all spans point into */
    uint16_t op, flags;
    const char *kind;            /* READY_KIND_… */
    struct span before, after;   /* the arguments around the keys, without their number and their ids */
    struct span group, consumer; /* of XREADGROUP; the first is also the count of BLMOVEM with EXACTLY */
    int64_t timeout_ns;          /* INT64_MAX: for ever */
    bool counts_keys, moves, reads_streams, claims;
    bool is_sound;  /* the service would find nothing wrong with the arguments */
    bool malformed; /* only the whole command can say what is wrong */
    uint32_t key_count;
    struct awaited_key *keys;
};

/* False: the heap is full. The words must be freed in either case. */
bool span_words_read(struct span_words *words, struct heap *heap, struct span command);
void span_words_free(struct span_words *words);
/* Appends the command with all its keys, or with those that are ready. False: the heap is full. */
bool span_words_encode(const struct span_words *words, bool all, struct buffer *out);
/* Appends the KEY_READY for one key. False: the heap is full. */
bool span_words_ask(const struct span_words *words, const struct awaited_key *key, struct span timeout,
                    struct buffer *out);
/* Takes the time that a command has waited off its timeout. It may also be a command on a lock or queue. */
void span_words_shorten(struct buffer *encoded, int64_t waited_ns);

/* Does that id of XREAD stand for the newest entry of its stream? */
static inline bool span_words_mean_newest(struct span id)
{
    return front_same(id, "$") || front_same(id, "+");
}

#endif
