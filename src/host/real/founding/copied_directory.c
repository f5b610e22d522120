/* What the inodes of a data directory say of its origin (node/identity/node_copied.c).
 *
 * The node never replaces its lock file, so a directory with another one is a copy. The file's birth time counts too,
 * because file systems reuse inode numbers at once. A tool such as rsync replaces only the files that differ, and gives
 * them their former times, so a segment of the log is then younger than its last write. */
#define _GNU_SOURCE /* statx */
#include <dirent.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/time.h"
#include "host/real/disk_home.h"
#include "host/real/founding/founding.h"
#include "host/real/host_internal.h"

/* These make up their inode numbers, which may differ after each mount. */
static bool has_lasting_inodes(int directory)
{
    static const uint32_t passing[] = {FUSE_SUPER_MAGIC, V9FS_MAGIC,       MSDOS_SUPER_MAGIC, EXFAT_SUPER_MAGIC,
                                       SMB_SUPER_MAGIC,  CIFS_SUPER_MAGIC, SMB2_SUPER_MAGIC};
    struct statfs system;
    if (fstatfs(directory, &system) != 0)
        return false;
    for (size_t i = 0; i < sizeof passing / sizeof passing[0]; i++)
        if ((uint32_t)system.f_type == passing[i])
            return false;
    return true;
}

static int64_t nanoseconds(struct statx_timestamp time)
{
    return time.tv_sec * NS_PER_S + time.tv_nsec;
}

/* 0 if the file system does not keep it. */
static int64_t birth_ns(const struct statx *file)
{
    return (file->stx_mask & STATX_BTIME) != 0 ? nanoseconds(file->stx_btime) : 0;
}

static bool look_at(DIR *directory, const char *name, struct statx *out)
{
    return statx(dirfd(directory), name, 0, STATX_INO | STATX_BTIME | STATX_MTIME, out) == 0;
}

static void look_at_side(const char *path, struct identity_inodes *inodes, unsigned side)
{
    struct statx file;
    DIR *directory = opendir(path);
    if (directory == NULL)
        return;
    if (has_lasting_inodes(dirfd(directory)) && look_at(directory, DISK_LOCK_NAME, &file))
        inodes->locks[side] = hash_mix(file.stx_ino, (uint64_t)birth_ns(&file)) | 1;
    for (const struct dirent *entry; inodes->locks[side] != 0 && (entry = readdir(directory)) != NULL;)
        if (strncmp(entry->d_name, "log-", strlen("log-")) == 0 && look_at(directory, entry->d_name, &file) &&
            birth_ns(&file) > nanoseconds(file.stx_mtime) && birth_ns(&file) > inodes->put_back_ns)
            inodes->put_back_ns = birth_ns(&file);
    closedir(directory);
}

static bool has_file(const struct real_host *host, const char *name)
{
    char path[HOST_PATH_SIZE];
    return access(host_home_file(host, name, path), F_OK) == 0;
}

void copied_directory_look(struct real_host *host)
{
    struct node_options *node = &host->node_options;
    look_at_side(host->options.data, &node->inodes, 0);
    if (host_has_mirror(&host->options))
        look_at_side(host->options.mirror, &node->inodes, 1);
    node->data_age = has_file(host, DATA_MAY_BE_OLD_FILE)   ? DATA_MAY_BE_OLD
                     : has_file(host, DATA_IS_CURRENT_FILE) ? DATA_IS_CURRENT
                                                            : DATA_AGE_UNTOLD;
}

void copied_directory_forget_word(struct real_host *host)
{
    char path[HOST_PATH_SIZE];
    if (host->node_options.data_age == DATA_AGE_UNTOLD)
        return;
    (void)unlink(host_home_file(host, DATA_MAY_BE_OLD_FILE, path));
    (void)unlink(host_home_file(host, DATA_IS_CURRENT_FILE, path));
}
