/* The stamp of the files of certificates (tls_stamp.h). */
#include "host/real/tls/tls_stamp.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/hash.h"
#include "base/time.h"

/* The time of the last change of status also moves when a copy keeps the old time of modification. */
static uint64_t file_stamp(int directory, const char *path)
{
    struct stat status;
    if (!tls_given(path) || fstatat(directory, path, &status, 0) != 0)
        return 0;
    uint64_t changed_ns = (uint64_t)status.st_ctim.tv_sec * NS_PER_S + (uint64_t)status.st_ctim.tv_nsec;
    return hash_mix(hash_mix(status.st_dev, status.st_ino), hash_mix((uint64_t)status.st_size, changed_ns));
}

static uint64_t directory_stamp(const char *path)
{
    DIR *directory = tls_given(path) ? opendir(path) : NULL;
    if (directory == NULL)
        return 0;
    uint64_t stamp = 0;
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
        if (entry->d_name[0] != '.')
            stamp += file_stamp(dirfd(directory), entry->d_name);
    closedir(directory);
    return stamp;
}

uint64_t tls_files_stamp(const struct tls_settings *settings)
{
    static const enum tls_setting files[] = {TLS_CERT_FILE, TLS_KEY_FILE, TLS_CLIENT_CERT_FILE, TLS_CLIENT_KEY_FILE,
                                             TLS_CA_CERT_FILE};
    uint64_t stamp = directory_stamp(settings->texts[TLS_CA_CERT_DIR]);
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++)
        stamp = hash_mix(stamp, file_stamp(AT_FDCWD, settings->texts[files[i]]));
    return stamp;
}

uint64_t tls_context_stamp(const struct tls_files *files)
{
    return hash_mix(hash_mix(file_stamp(AT_FDCWD, files->certificate), file_stamp(AT_FDCWD, files->key)),
                    hash_mix(file_stamp(AT_FDCWD, files->authorities), directory_stamp(files->authorities_directory)));
}
