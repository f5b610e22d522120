/* Finds the files that came with the program (installed.h). */
#include "tools/installed.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Follows a relative path. The folder's own path has no links, so ".." removes its last name. */
static void follow(char folder[INSTALLED_PATH_SIZE], const char *path)
{
    for (size_t size; (size = strcspn(path, "/")) > 0; path += size + (path[size] == '/')) {
        char *last = strrchr(folder, '/');
        size_t length = strlen(folder);
        if (strncmp(path, "..", size) != 0)
            (void)snprintf(folder + length, INSTALLED_PATH_SIZE - length, "/%.*s", (int)size, path);
        else if (size == 2 && last != NULL)
            *last = '\0';
    }
}

bool installed_find(enum installed_kind kind, const char *name, char out[INSTALLED_PATH_SIZE])
{
    static const char *const from_bin[] = {LOCKSTEP_LIBDIR_FROM_BIN, LOCKSTEP_LIBEXECDIR_FROM_BIN,
                                           LOCKSTEP_DATADIR_FROM_BIN};
    char folder[PATH_MAX] = {0};
    char *slash = readlink("/proc/self/exe", folder, sizeof folder - 1) > 0 ? strrchr(folder, '/') : NULL;
    if (slash != NULL)
        *slash = '\0';
    const char *own = slash != NULL ? folder : "/usr/bin";
    (void)snprintf(out, INSTALLED_PATH_SIZE, "%s/CMakeCache.txt", own);
    bool is_build_directory = access(out, F_OK) == 0;
    (void)snprintf(out, INSTALLED_PATH_SIZE, "%s/%.100s", own, name);
    if (is_build_directory || access(out, F_OK) == 0)
        return access(out, F_OK) == 0;
    (void)snprintf(out, INSTALLED_PATH_SIZE, "%s", own);
    follow(out, slash != NULL ? installed_bin_from_program : ".");
    follow(out, from_bin[kind]);
    follow(out, "lockstep");
    follow(out, name);
    return access(out, F_OK) == 0;
}
