/* Texts for people and programs, printed into a buffer. */
#ifndef LOCKSTEP_FRONT_FRONT_TEXT_H
#define LOCKSTEP_FRONT_FRONT_TEXT_H

#include <stdbool.h>

#include "base/buffer.h"
#include "base/bytes.h"

/* Appends as printf does. What does not fit because the heap is full is missing. */
#if defined(__GNUC__)
__attribute__((format(printf, 2, 3)))
#endif
void front_print(struct buffer *out, const char *format, ...);

/* Appends a text that somebody else has chosen, escaped as escape_text does it (base/escape.h). */
void front_print_escaped(struct buffer *out, struct span text, const char *also);

/* Does the whole text match the glob pattern (*, ?, [a-z], [^a], \x), letters in any case? Time at most proportional
 * to the product of the sizes. */
bool front_glob(struct span pattern, struct span text);

/* An array of these lines: what HELP answers. */
void front_reply_lines(struct buffer *reply, const char *const *lines, size_t count);

/* Equal but for the case of ASCII letters. */
bool front_same(struct span text, const char *word);

/* "host:port" in two, an IPv6 host without its brackets. Both are empty without a colon. */
void front_split_address(struct span address, struct span *host, struct span *port);

/* A decimal number without sign that fits 63 bits. */
bool front_number(struct span text, uint64_t *out);

/* config_amount.c */
/* A size as Redis reads it: digits and perhaps a unit (k, kb, m, mb, g, gb). */
bool config_bytes_read(struct span text, uint64_t *out);
/* A whole number of `unit_ns`, given as that or with a unit of time (us, ms, s, m, h). Here m is a minute. */
bool config_time_read(struct span text, int64_t unit_ns, uint64_t *out);

#endif
