/* For protocol.print. */
#ifndef LOCKSTEP_PROTOCOL_PRINT_NUMBER_H
#define LOCKSTEP_PROTOCOL_PRINT_NUMBER_H

#include "contract/text.h"

/* Adds " name=value". */
static inline void print_number(struct text *out, const char *name, uint64_t value)
{
    text_add(out, " ");
    text_add(out, name);
    text_add(out, "=");
    text_add_u64(out, value);
}

#endif
