/* Strings, lists and tables as bytes, which depend neither on the order in which a table was filled nor on the machine.
 *
 * A value begins with a tag. A number takes seven bits to a byte, and a string has its size first. A list of C has its
 * count, the size of an item, and the items' bytes. A table has the lengths of its two parts, the values of the keys 1,
 * 2, 3 and so on, and then the other keys in ascending order, each with its value. A table that occurs again is given
 * by its number, so it stays one table. */
#ifndef LOCKSTEP_LAB_OWN_OWN_VALUE_H
#define LOCKSTEP_LAB_OWN_OWN_VALUE_H

#include "base/buffer.h"
#include "contract/text.h"

enum own_tag {
    OWN_TAG_NIL,
    OWN_TAG_FALSE,
    OWN_TAG_TRUE,
    OWN_TAG_NEGATIVE, /* and the number's complement */
    OWN_TAG_FLOAT,    /* and its bits */
    OWN_TAG_STRING,
    OWN_TAG_KEPT_STRING, /* which gets a number, as a table does */
    OWN_TAG_LIST,
    OWN_TAG_TABLE,
    OWN_TAG_AGAIN,
    OWN_TAG_SMALL, /* plus a number that is not negative */
};

void own_put_number(struct buffer *out, uint64_t number);
/* The size, and then the bytes. */
void own_put_bytes(struct buffer *out, struct span bytes);

/* These read only what the two above have written. */
uint64_t own_take_number(const uint8_t **at);
struct span own_take_bytes(const uint8_t **at);

/* Adds at most `size` - 1 bytes for people, of a value that holds no list or kept string. In a `word`, blanks become
 * no-break spaces. */
void own_value_print(struct span value, size_t size, bool word, struct text *out);

#endif
