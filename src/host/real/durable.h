/* Making names and files durable. A file's contents and its name are synced separately: a new or renamed file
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
 * followed. The file gets `mode`, whichever the old one had. */
bool durable_replace(const char *path, struct span bytes, mode_t mode);

/* As sync_file_range, but it is no failure when the system or the file does not support that. */
bool durable_write_out(int fd, uint64_t offset, uint64_t size, unsigned flags);
/* Call this after each write to a large file, with `*cached` at 0 the first time. It hands the bytes to the disk in
 * small steps, because one sync of all of them would stall a node on the same disk. The file still needs that sync,
 * which does not report a failure again that was reported here. */
bool durable_write_behind(int fd, size_t written, size_t *cached);

#endif
