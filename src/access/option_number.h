/* Numbers among the values of a front's options (front_kind.h). */
#ifndef LOCKSTEP_ACCESS_OPTION_NUMBER_H
#define LOCKSTEP_ACCESS_OPTION_NUMBER_H

#include "base/number.h"

/* Negative: the text is no number from 0 to `most`. */
static inline int64_t option_number(const char *text, int64_t most)
{
    int64_t number;
    return number_parse_i64(span_string(text), &number) && number >= 0 && number <= most ? number : -1;
}

#endif
