/* Commands in RESP, one behind the other. */
#ifndef LOCKSTEP_CLI_COMMON_REQUESTS_H
#define LOCKSTEP_CLI_COMMON_REQUESTS_H

#include "tools/common/moving.h"

/* Empty: {0}. */
struct requests {
    struct buffer bytes;
    size_t count;
    struct buffer open; /* the words of a command that has not ended yet */
    size_t open_count;
};

/* Words between spaces. The word %b takes a span, %d an int64_t, %i a stream's id. `put` adds them to the open command,
 * `add` ends it too. */
void requests_put(struct requests *requests, const char *format, ...);
void requests_add(struct requests *requests, const char *format, ...);
void requests_end(struct requests *requests); /* if a command is open */
void requests_append(struct requests *requests, const struct requests *more);
void requests_clear(struct requests *requests);

/* A command that is read. Empty: {0}. */
struct request_words {
    struct span *at;
    size_t count;
    struct buffer memory;
};

enum request_status { REQUEST_WHOLE, REQUEST_PARTIAL, REQUEST_INVALID };
/* Takes the first command off the bytes if it is whole. */
enum request_status request_read(struct span *rest, struct request_words *out);
/* The same for bytes that must be commands; false when the first is not whole yet. */
bool request_take(struct span *rest, struct request_words *out);
/* Appends a command that was read. */
void requests_repeat(struct requests *requests, const struct request_words *words);
/* True when there is a word at that place, and it is this one in any case. */
bool request_says(const struct request_words *words, size_t place, const char *word);

#endif
