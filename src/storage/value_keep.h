/* What checkpoints need of value files (value_files.h).
 *
 * A checkpoint has the places of cold values instead of their bytes, and a list of the files that they lie in
 * (value_format.h). Whoever loads it *claims* each place, and then hands in the list. If the checkpoint is from this
 * very directory, the files are then opened. Any other has them in its content, and they are stored under new names.
 *
 * A file is removed only when the member has no place in it, and no checkpoint in the directory lists it. Whoever still
 * reads a checkpoint that was removed has its files open. */
#ifndef LOCKSTEP_STORAGE_VALUE_KEEP_H
#define LOCKSTEP_STORAGE_VALUE_KEEP_H

#include "base/buffer.h"
#include "storage/value_files.h"

/* ---- while a checkpoint is written ---- */

/* The checkpoint has that place. Its file stays until value_keep_end. */
void value_keep_place(struct value_files *files, uint64_t place, size_t size);
/* Appends the list. 0 or ERROR_NO_MEMORY; or ERROR_BUSY while a place is not with the disk yet, which a flush mends. */
int value_keep_list(struct value_files *files, struct buffer *out);
/* True once all that the list names is durable. */
bool value_keep_is_durable(const struct value_files *files);
/* The checkpoint has been written or loaded, or is given up. */
void value_keep_end(struct value_files *files);

/* ---- while one is loaded ---- */

void value_keep_begin_load(struct value_files *files, bool is_foreign);
/* Returns the place that the value has here, which is not read before the end. 0: it is malformed, or no memory is
 * left. */
uint64_t value_keep_claim(struct value_files *files, uint64_t place, size_t size);
/* 0; ERROR_CORRUPT if the list does not have just the files with claims; or an error of the disk. */
int value_keep_take_list(struct value_files *files, struct span list);
/* Stores the next frames of that file of a foreign list. 0, or an error of the disk. */
int value_keep_take_frames(struct value_files *files, uint32_t foreign_number, struct span frames);

/* ---- at any other time ---- */

/* Removes the group's files that nothing needs, and counts the retired ones anew. What cannot be removed only takes
 * space. */
void value_keep_sweep(struct value_files *files, bool waits);
/* Does that checkpoint of the group list the file? One that cannot be read lists none. */
bool value_keep_is_listed(const struct value_files *files, uint64_t index, uint32_t number);

#endif
