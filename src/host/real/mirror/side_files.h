/* What a side's directory holds beside the node's files: those of the host (the users, the time of the last backup, the
 * keys), and perhaps those of strangers. */
#ifndef LOCKSTEP_HOST_REAL_MIRROR_SIDE_FILES_H
#define LOCKSTEP_HOST_REAL_MIRROR_SIDE_FILES_H

#include <stdbool.h>
#include <stddef.h>

/* Does the directory have the mirror's note? */
bool side_has_note(const char *directory);
/* Is it somewhere below the other, or will it be when both have been made? Symbolic links are followed. */
bool side_lies_in(const char *directory, const char *other);
/* Does it have a file of users that the other lacks, or a whole one where the other's is damaged? */
bool side_has_better_users(const char *directory, const char *other);
/* True, with its name, if a directory without that note has an entry that no empty one has. */
bool side_has_stranger(const char *directory, char *name, size_t name_size);

/* These return false with errno. Makes the file in `to` what it is in `from`, absent too. */
bool side_copy_file(const char *from, const char *to, const char *name);
/* Copies all files of the host that `to` lacks, or with `replace` all that differ. A key is never removed, and
 * is replaced only by one that was written later. The file `predecessor` is copied only with `replace`, and
 * `last-backup` and `options` are never removed. Damaged users count as lacking if `from` has whole ones. */
bool side_copy_all(const char *from, const char *to, bool replace);

#endif
