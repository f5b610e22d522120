/* The options of a program that was built with a later header, which has added fields at their end. The program may
 * leave those at zero. If it sets one, it relies on something that this library would not do, and is refused.
 *
 * Padding may hold anything, so a new field must begin behind the whole former structure to be noticed here. */
#ifndef LOCKSTEP_GROUP_LATER_OPTIONS_H
#define LOCKSTEP_GROUP_LATER_OPTIONS_H

#include <stdbool.h>
#include <stddef.h>

#define LATER_OPTIONS_ADVICE                                                                                           \
    "the program was built for a later release of liblockstep and sets an option that this one does not know: "        \
    "install the later one, or leave the option out"

enum { LATER_OPTIONS_SIZE_MAX = 4096 }; /* a larger size was never filled in */

/* `options` begin with their size, and this library knows the first `known_size` bytes of them. */
static inline bool later_options_are_set(const void *options, size_t known_size)
{
    size_t size = *(const size_t *)options;
    bool set = size > LATER_OPTIONS_SIZE_MAX;
    for (size_t at = known_size; at < size && !set; at++)
        set = ((const char *)options)[at] != 0;
    return set;
}

#endif
