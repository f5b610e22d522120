/* The files of users: the aclfile, and `users` in the data directory.
 *
 * With `users` (kept_users.h), a node that starts without a quorum can tell who may log in. There is none while the
 * cluster has no users. */
#include "host/real/host_users.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/crc32c.h"
#include "base/error.h"
#include "front/resp/rights/front_users.h"
#include "host/real/durable.h"
#include "host/real/host_internal.h"
#include "host/real/kept_users.h"

enum { FILE_BYTES_MAX = 128 << 20 };

/* ---- whole files. NULL, or why not. ---- */

static const char *read_open(int fd, struct buffer *out)
{
    struct stat status;
    if (fstat(fd, &status) != 0 || !S_ISREG(status.st_mode))
        return "it is no regular file";
    uint8_t piece[4096];
    for (ssize_t size; (size = read(fd, piece, sizeof piece)) != 0;) {
        if (size < 0 || !buffer_append(out, piece, (size_t)size))
            return strerror(size < 0 ? errno : ENOMEM);
        if (out->size > FILE_BYTES_MAX)
            return "it is over the limit of 128 MiB";
    }
    return NULL;
}

static const char *file_read(const char *path, struct buffer *out)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return strerror(errno);
    const char *why = read_open(fd, out);
    close(fd);
    return why;
}

/* Only the owner can read a file that was not there before. */
static const char *file_write(const char *path, struct span bytes)
{
    return durable_replace(path, bytes, 0600) ? NULL : strerror(errno);
}

/* ---- the kept copy ---- */

static const char *write_kept(const char *path, struct span table)
{
    if (load_u64(table.data) == 0)
        return (unlink(path) == 0 ? durable_sync_name(path) : errno == ENOENT) ? NULL : strerror(errno);
    uint8_t *bytes = malloc(KEPT_USERS_CHECKSUM_SIZE + table.size);
    if (bytes == NULL)
        return strerror(ENOMEM);
    store_u32(bytes, crc32c(0, table.data, table.size));
    memcpy(bytes + KEPT_USERS_CHECKSUM_SIZE, table.data, table.size);
    const char *why = file_write(path, span_of(bytes, KEPT_USERS_CHECKSUM_SIZE + table.size));
    free(bytes);
    return why;
}

static bool keep(void *context, struct span table)
{
    struct real_host *host = context;
    char path[HOST_PATH_SIZE];
    const char *why = write_kept(host_home_file(host, "users", path), table);
    if (why != NULL)
        report(&host->report, REPORT_WARNING,
               "cannot write %s: %s. Until it can, a restart without a quorum would go by older users", path, why);
    else
        host_mirror_share(host, "users");
    return why == NULL;
}

static void recall(struct real_host *host)
{
    char path[HOST_PATH_SIZE];
    if (access(host_home_file(host, "users", path), F_OK) != 0 && errno == ENOENT) {
        front_users_recall(host->front, (struct span){0});
        return;
    }
    struct buffer file;
    buffer_init(&file, host->front_heap);
    const char *why = file_read(path, &file);
    if (why == NULL && kept_users_are_whole(buffer_span(&file)))
        front_users_recall(host->front, span_from(buffer_span(&file), KEPT_USERS_CHECKSUM_SIZE));
    else
        report(&host->report, REPORT_WARNING, "cannot use %s: %s. Clients wait until the cluster has told the users",
               path, why != NULL ? why : "it is damaged");
    buffer_free(&file);
}

/* ---- for the front ---- */

static const char *source_of_users(const struct real_host *host)
{
    return host->options.acl_file != NULL ? host->options.acl_file : "the `user` lines of the configuration";
}

static void differ(void *context)
{
    struct real_host *host = context;
    report(&host->report, REPORT_WARNING,
           "the cluster has other users than %s, and they stay in force; ACL LOAD at this node replaces them",
           source_of_users(host));
}

static void brought(void *context)
{
    struct real_host *host = context;
    report(&host->report, REPORT_NOTICE,
           "the users in %s now apply to the whole cluster; if they lock you out, correct them and restart this node "
           "once with --acl-overwrite yes",
           source_of_users(host));
}

static bool draw(uint8_t *out, size_t size)
{
    if (sodium_init() < 0)
        return false;
    randombytes_buf(out, size);
    return true;
}

const struct front_users_host host_users_door = {file_read, file_write, keep, differ, brought, draw};

bool host_setting_is_user(const struct front_setting *setting)
{
    return strcmp(setting->name, "user") == 0;
}

bool host_names_users(const struct host_options *options)
{
    for (uint32_t i = 0; i < options->setting_count; i++)
        if (host_setting_is_user(&options->settings[i]))
            return true;
    return options->acl_file != NULL && options->acl_file[0] != '\0';
}

/* Redis starts too, and an empty file is the way to begin one that ACL SAVE fills. */
void host_users_warn_if_none(struct real_host *host, const struct front *front)
{
    if (host_names_users(&host->options) && !front_users_are_named(front))
        report(&host->report, REPORT_WARNING,
               "the aclfile %s names no user: unless the cluster has users or a password, every client may do "
               "everything. Add `user` lines and run ACL LOAD, or fill the file with ACL SAVE",
               host->options.acl_file);
}

int host_users_begin(struct real_host *host, char *why, size_t why_size)
{
    const struct host_options *options = &host->options;
    for (uint32_t i = 0; i < options->setting_count; i++) {
        char reason[512];
        if (host_setting_is_user(&options->settings[i]) &&
            !front_users_name(host->front, options->settings[i].value, reason, sizeof reason)) {
            snprintf(why, why_size, "%s: %s", options->setting_places[i], reason);
            return ERROR_INVALID;
        }
    }
    if (!front_users_begin(host->front, options->acl_overwrite, why, why_size))
        return ERROR_INVALID;
    host_users_warn_if_none(host, host->front);
    recall(host);
    return OK;
}
