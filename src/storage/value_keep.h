/* What checkpoints need of value files (value_files.h).
 *
 * A checkpoint has the places of cold values instead of their bytes, and a list of the files that they lie in
 * (value_format.h). Whoever loads it *claims* each place, and then hands in the list. If the checkpoint is one of this
 * directory with an annex, the files are then opened. Any other, such as a backup's, has them in its content, and they
 * are stored under new names.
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

void value_keep_begin_load(struct value_files *files);
/* Returns the place that the value has here, which is not read before the end. 0: it is malformed, or no memory is
 * left. */
uint64_t value_keep_claim(struct value_files *files, uint64_t place, size_t size);
/* 0; ERROR_CORRUPT if the list does not have just the files with claims; or an error of the disk. */
int value_keep_take_list(struct value_files *files, struct span list, bool are_here);
/* Stores the next frames of the file that has that number in the list. 0, or an error of the disk. */
int value_keep_take_frames(struct value_files *files, uint32_t listed_number, struct span frames);

/* ---- at any other time ---- */

/* Files that other nodes have written, and that nothing needs, are from adoptions that have not ended. SWEEP_ASIDE
 * removes none, but sets them aside like the damaged checkpoints that may list them (aside.h). */
enum value_sweep { SWEEP_OWN, SWEEP_ALL, SWEEP_ASIDE };
/* Removes the group's files that nothing needs, and counts the retired ones anew. `spared` is one more list. What
 * cannot be removed only takes space. */
void value_keep_sweep(struct value_files *files, enum value_sweep sweep, struct span spared);
/* Does that checkpoint of the group list the file? One that cannot be read lists none. */
bool value_keep_is_listed(const struct value_files *files, uint64_t index, struct value_name name);

#endif
