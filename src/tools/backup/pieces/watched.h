/* System calls on the disks of a backup's pieces, which can give up on a disk that hangs.
 *
 * `disk` is the place of a piece's path among the command's arguments. Each function does what the system call of its
 * name does. Once watched_begin has been called, a thread of that disk makes the call. If it takes too long and the
 * backup can do without that disk, the function fails with ETIMEDOUT. So do all further ones for that disk, at once,
 * until the call has returned. A call that was given up may thus still take effect, but never after a later one. */
#ifndef LOCKSTEP_CLI_BACKUP_PIECES_WATCHED_H
#define LOCKSTEP_CLI_BACKUP_PIECES_WATCHED_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>

/* The backup can do without so many disks. */
void watched_begin(uint32_t spare_count);
/* The set of the disks that it is doing without already, as bits. */
void watched_note_lost(uint64_t disks);
/* Has a call been given up, and not returned yet? */
bool watched_hangs(uint32_t disk);

/* A new file is for its owner alone. */
int watched_open(uint32_t disk, const char *path, int flags);
/* At a disk that hangs, the file is closed later. */
void watched_close(uint32_t disk, int file);
int watched_stat(uint32_t disk, const char *path, struct stat *out);
int watched_fstat(uint32_t disk, int file, struct stat *out);
int watched_unlink(uint32_t disk, const char *path);
/* Takes an exclusive flock, and does not wait for another holder. */
int watched_lock(uint32_t disk, int file);
ssize_t watched_getdents(uint32_t disk, int directory, void *out, size_t size);
ssize_t watched_pread(uint32_t disk, int file, void *out, size_t size, uint64_t offset);
ssize_t watched_pwrite(uint32_t disk, int file, const void *bytes, size_t size, uint64_t offset);
int watched_ftruncate(uint32_t disk, int file, uint64_t size);
/* Has the disk begin to write the file from that offset on. */
void watched_write_out(uint32_t disk, int file, uint64_t offset);
/* Syncs the file and drops it from the cache, so that reads show what the disk has. */
int watched_sync(uint32_t disk, int file);
/* Syncs the directory in which that file lies. */
int watched_sync_name(uint32_t disk, const char *path);

#endif
