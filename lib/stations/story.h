/* What people are told of a run of simulated stations: what went wrong, and the last things that led there. */
#ifndef LOCKSTEP_HOST_STATIONS_STORY_H
#define LOCKSTEP_HOST_STATIONS_STORY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

enum { STORY_LINES_MAX = 80, STORY_TEXT_SIZE = 400, STORY_KIND_SIZE = 48, STORY_SET_SIZE = 96 };

struct story_line {
    int64_t at_ns;
    uint32_t who; /* bits by place; 0: the network */
    char text[STORY_TEXT_SIZE];
};

struct story {
    bool told;      /* lines are kept */
    int64_t now_ns; /* of the run */
    uint64_t line_count;
    struct story_line lines[STORY_LINES_MAX]; /* the last ones, in a ring */
    char kind[STORY_KIND_SIZE];               /* of the failure, which shrinking keeps; empty: none */
    char failure[STORY_TEXT_SIZE];
};

void story_begin(struct story *story, bool told);
/* The same text at several processes in a row is one line. */
void story_add(struct story *story, uint32_t who, const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Only the first call counts, and ends the story. */
void story_fail(struct story *story, const char *kind, const char *format, ...) __attribute__((format(printf, 3, 4)));

static inline bool story_failed(const struct story *story)
{
    return story->kind[0] != '\0';
}

void story_print(const struct story *story, void (*print)(void *context, const char *line), void *context);

/* Write to `out`, and return it: the ids of a set, "1,3"; a message, as text if it is short text, else as its size. */
const char *story_set(uint32_t set, char out[STORY_SET_SIZE]);
const char *story_bytes(struct span bytes, char out[STORY_SET_SIZE]);

#endif
