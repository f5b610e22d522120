/* Paths that outlast a program's chdir. */
#ifndef LOCKSTEP_HOST_REAL_ANCHOR_H
#define LOCKSTEP_HOST_REAL_ANCHOR_H

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

/* Returns `whole`, with a relative path behind the working directory. Returns `path` if it is not relative, or if the
 * whole one would be of no use: it is too long, has a control character, or leads through a directory that the process
 * may not enter. */
static inline const char *anchor_path(const char *path, char *whole, size_t size)
{
    if (path == NULL || path[0] == '\0' || path[0] == '/' || getcwd(whole, size) == NULL ||
        faccessat(AT_FDCWD, whole, X_OK, AT_EACCESS) != 0)
        return path;
    size_t used = 0;
    while ((unsigned char)whole[used] >= ' ')
        used++;
    if (whole[used] != '\0')
        return path;
    int added = snprintf(whole + used, size - used, "%s%s", used > 1 ? "/" : "", path);
    return used + (size_t)added < size ? whole : path;
}

#endif
