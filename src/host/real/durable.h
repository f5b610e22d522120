/* Making names and small files durable. A file's contents and its name are synced separately: a new or renamed file
 * survives a power failure only after its directory was synced, and a new directory only after its parent was.
 *
 * Every function returns false with errno when it fails. */
#ifndef LOCKSTEP_HOST_REAL_DURABLE_H
#define LOCKSTEP_HOST_REAL_DURABLE_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/bytes.h"

/* Syncs an open directory. It is no failure when the file system cannot sync directories at all. */
bool durable_sync_directory(int directory);
/* Syncs the directory in which `path` lies. */
bool durable_sync_name(const char *path);
/* Syncs the directories above an open one, as far as its file system reaches. Whoever made them may not have. */
bool durable_sync_parents(int directory);

/* Makes a directory, and those above it, unless it exists. A new one has that mode, and its name is durable. */
bool durable_make_directory(const char *path, mode_t mode);

/* Replaces or creates a file, so that a crash leaves either the old contents or the new ones. A symbolic link is
 * followed. An existing file keeps its permissions, and a new one gets `mode`. */
bool durable_replace(const char *path, struct span bytes, mode_t mode);

#endif
