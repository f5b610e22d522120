/* Reads replies in RESP2 or RESP3; reply.h writes them. The bytes may be incomplete or malformed. Nothing here
 * allocates or recurses, and all spans point into the caller's bytes.
 *
 * The simulator's clients have a reader of their own (lab/world/world_reply.c), so that a mistake here cannot hide
 * from them. */
#ifndef LOCKSTEP_CONTRACT_REPLY_READ_H
#define LOCKSTEP_CONTRACT_REPLY_READ_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

/* A value without its elements: a whole string or number, or the first line of an aggregate. */
struct resp_token {
    uint8_t type;     /* RESP's character, such as '$' */
    bool null;        /* "_", "$-1" or "*-1" */
    struct span text; /* the bytes of a string with a length; else the line without its type and its end */
    uint64_t count;   /* of the values that follow as elements; each pair of a map counts twice */
};

/* Reads the first token. Returns its size in bytes, 0 if it is incomplete, or ERROR_INVALID. */
int64_t resp_token_read(struct span bytes, struct resp_token *out);
/* Reads the first token and moves `rest` behind it. False if there is no whole token. */
bool resp_token_take(struct span *rest, struct resp_token *out);

/* The size of the first value with all its elements, 0 if it is incomplete, or ERROR_INVALID. */
int64_t resp_scan(struct span bytes);
/* The same, but 0 also if it is malformed. */
size_t resp_value_size(struct span bytes);

/* Gives the number of elements of an array, set, map or push, and the size of its first line. False for other types. */
bool resp_aggregate(struct span bytes, uint64_t *count, size_t *head_size);

/* The functions below return an empty span if the bytes are not what they expect. */

/* What follows the first line of an aggregate. */
struct span resp_elements(struct span aggregate);
/* Takes the first of several values. */
struct span resp_next(struct span *values);
/* The bytes of a bulk string, the digits of an integer or the text of a simple string. */
struct span resp_content(struct span value);
/* The bytes of a bulk string, and of no other type. */
struct span resp_bulk(struct span value);

#endif
