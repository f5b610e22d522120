/* Files that `lockstep check` reads. */
#ifndef LOCKSTEP_CLI_CHECK_INPUT_H
#define LOCKSTEP_CLI_CHECK_INPUT_H

#include <stdbool.h>
#include <stddef.h>

#include "base/buffer.h"

/* Reads a file whole, or the standard input for "-", into an empty buffer. False with a sentence. */
bool check_input_read(const char *name, struct buffer *out, char *why, size_t why_size);

#endif
