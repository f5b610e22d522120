/* Files and folders that only their owner may use. Whatever holds a user's data is written through these functions, so
 * that neither the umask nor the mode of an earlier file of that name lets anybody else read it.
 *
 * Pipes and devices are left as they are. Each function sets errno when it fails. */
#ifndef LOCKSTEP_HOST_REAL_PRIVATE_H
#define LOCKSTEP_HOST_REAL_PRIVATE_H

#include <stdbool.h>
#include <stdio.h>

enum { PRIVATE_FILE_MODE = 0600, PRIVATE_FOLDER_MODE = 0700 };

/* Takes all rights to an open file or folder from its group and from others. Only the owner can do that. Somebody
 * else's file is accepted if it is closed to others, since its owner has chosen the group; else that is EPERM. */
bool private_keep(int file);

/* As openat with O_CLOEXEC, and then private_keep. O_TRUNC takes effect only if that succeeds. */
int private_open(int directory, const char *path, int flags);

/* As fopen with "w". */
FILE *private_create(const char *path);

#endif
