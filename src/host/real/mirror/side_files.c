/* The host's files in a side's directory (side_files.h). All of them are small. */
#include "host/real/mirror/side_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/real/disk_home.h"
#include "host/real/durable.h"
#include "host/real/founding/founding.h"
#include "host/real/host_options_note.h"
#include "host/real/host_secrets.h"
#include "host/real/kept_users.h"
#include "host/real/promotion/promotion.h"
#include "storage/mirror/mirror.h"

enum { KEY_BYTES_MAX = 256 };
enum users_worth { USERS_ABSENT, USERS_DAMAGED, USERS_WHOLE };

static const char *path_in(char out[PATH_MAX], const char *directory, const char *name)
{
    if (snprintf(out, PATH_MAX, "%s/%s", directory, name) >= PATH_MAX)
        out[0] = '\0'; /* which names no file */
    return out;
}

static bool exists(const char *directory, const char *name)
{
    char path[PATH_MAX];
    return access(path_in(path, directory, name), F_OK) == 0;
}

bool side_has_note(const char *directory)
{
    return exists(directory, MIRROR_NOTE_NAME);
}

/* As realpath, but the end of the path need not exist yet. The result ends with a slash. */
static bool resolve(const char *path, char out[PATH_MAX])
{
    char joined[PATH_MAX];
    if (realpath(path[0] == '/' ? "/" : ".", out) == NULL)
        return false;
    for (size_t size; *(path += strspn(path, "/")) != '\0'; path += size) {
        size = strcspn(path, "/");
        if (snprintf(joined, sizeof joined, "%s/%.*s", out[1] != '\0' ? out : "", (int)size, path) >= PATH_MAX - 1)
            return false;
        if (realpath(joined, out) != NULL)
            continue;
        const char *name = strrchr(joined, '/'), *kept = joined;
        if (strcmp(name, "/..") == 0)
            kept = dirname(dirname(joined));
        else if (strcmp(name, "/.") == 0)
            kept = dirname(joined);
        strcpy(out, kept);
    }
    size_t size = strlen(out);
    return size == 1 || snprintf(out + size, PATH_MAX - size, "/") < (int)(PATH_MAX - size);
}

bool side_lies_in(const char *directory, const char *other)
{
    char inner[PATH_MAX], outer[PATH_MAX];
    return resolve(directory, inner) && resolve(other, outer) && strlen(inner) > strlen(outer) &&
           strncmp(inner, outer, strlen(outer)) == 0;
}

static bool holds_whole_users(int fd)
{
    struct stat status;
    if (fstat(fd, &status) != 0 || !S_ISREG(status.st_mode))
        return false;
    size_t size = (size_t)status.st_size;
    uint8_t *bytes = malloc(size + 1);
    if (bytes == NULL)
        return false;
    bool whole = pread(fd, bytes, size, 0) == (ssize_t)size && kept_users_are_whole(span_of(bytes, size));
    sodium_memzero(bytes, size);
    free(bytes);
    return whole;
}

/* Even a damaged file says more than none: that there are users. */
static enum users_worth users_worth(const char *directory)
{
    char path[PATH_MAX];
    int fd = open(path_in(path, directory, "users"), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return exists(directory, "users") ? USERS_DAMAGED : USERS_ABSENT;
    bool whole = holds_whole_users(fd);
    close(fd);
    return whole ? USERS_WHOLE : USERS_DAMAGED;
}

bool side_has_better_users(const char *directory, const char *other)
{
    return users_worth(directory) > users_worth(other);
}

bool side_has_stranger(const char *directory, char *name, size_t name_size)
{
    /* What a new file system has, and what a start leaves that ended before the note had its name. */
    static const char *const harmless[] = {
        ".", "..", "lost+found", DISK_LOCK_NAME, DISK_TRIED_NAME, MIRROR_NOTE_NAME ".new",
    };
    DIR *entries = side_has_note(directory) ? NULL : opendir(directory);
    bool found = false;
    if (entries == NULL)
        return false;
    for (const struct dirent *entry; !found && (entry = readdir(entries)) != NULL;) {
        found = true;
        for (size_t i = 0; i < sizeof harmless / sizeof harmless[0]; i++)
            found = found && strcmp(entry->d_name, harmless[i]) != 0;
        if (found)
            snprintf(name, name_size, "%.*s", (int)name_size - 1, entry->d_name);
    }
    closedir(entries);
    return found;
}

static bool copy_open_file(int source, const char *target)
{
    struct stat status;
    if (fstat(source, &status) != 0)
        return false;
    if (!S_ISREG(status.st_mode))
        return true;
    size_t size = (size_t)status.st_size;
    uint8_t *bytes = malloc(size + 1);
    if (bytes == NULL)
        return false;
    errno = EIO; /* of a read that is short */
    bool good = pread(source, bytes, size, 0) == (ssize_t)size &&
                durable_replace(target, span_of(bytes, size), status.st_mode & 0777);
    sodium_memzero(bytes, size); /* it may be a secret */
    free(bytes);
    if (good) /* or the copy of a key would pass for a later key */
        (void)utimensat(AT_FDCWD, target, (const struct timespec[]){{.tv_nsec = UTIME_OMIT}, status.st_mtim}, 0);
    return good;
}

bool side_copy_file(const char *from, const char *to, const char *name)
{
    char source[PATH_MAX], target[PATH_MAX];
    path_in(target, to, name);
    int fd = open(path_in(source, from, name), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return errno == ENOENT && (unlink(target) == 0 ? durable_sync_name(target) : errno == ENOENT);
    bool good = copy_open_file(fd, target);
    int error = errno;
    close(fd);
    errno = error;
    return good;
}

/* Decay leaves a file's time as it is, so it is not taken for a new key. */
static bool is_later(const char *from, const char *to, const char *name)
{
    char path[PATH_MAX];
    struct stat source, target;
    if (stat(path_in(path, from, name), &source) != 0 || stat(path_in(path, to, name), &target) != 0)
        return false;
    return source.st_mtim.tv_sec != target.st_mtim.tv_sec ? source.st_mtim.tv_sec > target.st_mtim.tv_sec
                                                          : source.st_mtim.tv_nsec > target.st_mtim.tv_nsec;
}

static ssize_t read_key(const char *directory, const char *name, uint8_t out[KEY_BYTES_MAX])
{
    char path[PATH_MAX];
    int fd = open(path_in(path, directory, name), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return -1;
    ssize_t size = read(fd, out, KEY_BYTES_MAX);
    close(fd);
    return size;
}

/* An equal key is left alone, since its directory may be read-only. */
static bool keys_differ(const char *from, const char *to, const char *name)
{
    uint8_t keys[2][KEY_BYTES_MAX];
    ssize_t size = read_key(from, name, keys[0]);
    bool differ = size != read_key(to, name, keys[1]) || (size > 0 && memcmp(keys[0], keys[1], (size_t)size) != 0);
    sodium_memzero(keys, sizeof keys);
    return differ;
}

static bool copy_keys(const char *from, const char *to, bool replace)
{
    char source[PATH_MAX], target[PATH_MAX];
    DIR *entries = opendir(path_in(source, from, "keys"));
    if (entries == NULL)
        return errno == ENOENT || errno == ENOTDIR;
    bool good = durable_make_directory(path_in(target, to, "keys"), 0700);
    for (const struct dirent *entry; good && (entry = readdir(entries)) != NULL;)
        if (!exists(target, entry->d_name) ||
            (replace && is_later(source, target, entry->d_name) && keys_differ(source, target, entry->d_name)))
            good = side_copy_file(source, target, entry->d_name);
    int error = errno;
    closedir(entries);
    errno = error;
    return good;
}

/* Nothing removes such a file, so a side without it has lost it, and the other side's copy is the only one. */
static bool copy_lasting(const char *from, const char *to, const char *name, bool replace)
{
    return !exists(from, name) || (!replace && exists(to, name)) || side_copy_file(from, to, name);
}

bool side_copy_all(const char *from, const char *to, bool replace)
{
    /* People delete this one, so it is never brought back. */
    if (replace && !side_copy_file(from, to, PREDECESSOR_FILE))
        return false;
    if ((replace || side_has_better_users(from, to)) && !side_copy_file(from, to, "users"))
        return false;
    if ((replace || !exists(to, SUPERSEDED_FILE)) && !side_copy_file(from, to, SUPERSEDED_FILE))
        return false;
    if ((replace || !exists(to, SECOND_CLUSTER_FILE)) && !side_copy_file(from, to, SECOND_CLUSTER_FILE))
        return false;
    return copy_keys(from, to, replace) && copy_lasting(from, to, "last-backup", replace) &&
           copy_lasting(from, to, OPTIONS_NOTE_FILE, replace) && copy_lasting(from, to, SECRETS_FILE, replace);
}
