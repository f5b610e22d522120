/* Writes a recorded history as JSON Lines, which read_history() reads: the same operations, in the same order, of
 * processes with the same names. Members are those of read_history.h. */
#ifndef LOCKSTEP_CHECK_WRITE_HISTORY_H
#define LOCKSTEP_CHECK_WRITE_HISTORY_H

#include <stdbool.h>
#include <stdio.h>

#include "lib/check/history/record.h"

/* False when the file cannot be written (errno says why), or the record's heap is full (ENOMEM). */
bool write_history(const struct record *record, FILE *out);

#endif
