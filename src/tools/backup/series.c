/* The backups in directories (series.h). */
#define _GNU_SOURCE /* struct dirent64 */
#include "tools/backup/series.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <time.h>

#include "base/array.h"
#include "tools/backup/backup_time.h"
#include "tools/backup/pieces/watched.h"
#include "tools/backup/store/store.h"

/* ---- names ---- */

struct series_name series_name_of(int64_t time_ns, uint64_t cluster)
{
    struct series_name out;
    const struct time_text time = time_text(time_ns);
    size_t size = 0;
    for (const char *at = time.text; *at != '\0'; at++)
        if (*at != '-' && *at != ':')
            out.text[size++] = *at;
    snprintf(out.text + size, sizeof out.text - size, "-%016" PRIx64 ".backup", cluster);
    return out;
}

bool series_parse_name(const char *name, int64_t *time_ns, uint64_t *cluster)
{
    struct tm parts = {0};
    int milliseconds;
    if (sscanf(name, "%4d%2d%2dT%2d%2d%2d.%3dZ-%16" SCNx64, &parts.tm_year, &parts.tm_mon, &parts.tm_mday,
               &parts.tm_hour, &parts.tm_min, &parts.tm_sec, &milliseconds, cluster) != 8)
        return false;
    parts.tm_year -= 1900;
    parts.tm_mon--;
    time_t seconds = timegm(&parts);
    if (seconds <= 0 || seconds >= INT64_MAX / NS_PER_S - 1)
        return false;
    *time_ns = seconds * NS_PER_S + milliseconds * NS_PER_MS;
    return strcmp(name, series_name_of(*time_ns, *cluster).text) == 0;
}

void series_paths_free(struct backup_paths *paths)
{
    while (paths->count > 0)
        heap_free(moving_heap(), (void *)(uintptr_t)paths->list[--paths->count]);
}

void series_paths(const struct series *series, int64_t time_ns, struct backup_paths *out)
{
    const struct series_name name = series_name_of(time_ns, series->cluster);
    series_paths_free(out);
    out->medium = series->directories.medium;
    for (uint32_t i = 0; i < series->directories.count; i++) {
        const char *directory = series->directories.list[i];
        size_t length = strlen(directory), size = length + 1 + sizeof name.text;
        char *path = moving_allocate(size);
        snprintf(path, size, "%s%s%s", directory, length > 0 && directory[length - 1] == '/' ? "" : "/", name.text);
        out->list[out->count++] = path;
    }
}

/* ---- listing ---- */

static void insert(struct series *series, int64_t time_ns)
{
    uint32_t place = series->count;
    while (place > 0 && series->times[place - 1] > time_ns)
        place--;
    if (place > 0 && series->times[place - 1] == time_ns)
        return;
    if (array_push(moving_heap(), &series->times, &series->count, &series->capacity) == NULL || series->times == NULL)
        moving_fail("there is not enough memory");
    memmove(series->times + place + 1, series->times + place, (series->count - 1 - place) * sizeof *series->times);
    series->times[place] = time_ns;
}

void series_note_file(struct series *series, const char *path, const char *name)
{
    int64_t time_ns;
    uint64_t cluster;
    if (!series_parse_name(name, &time_ns, &cluster))
        return;
    if (series->count > 0 && cluster != series->cluster)
        moving_fail("%s/%s and %s are backups of different clusters; give each cluster its own directories, or name "
                    "the files",
                    path, name, series_name_of(series->times[0], series->cluster).text);
    series->cluster = cluster;
    insert(series, time_ns);
}

/* False with errno. */
static bool list_directory(struct series *series, uint32_t disk)
{
    const char *path = series->directories.list[disk];
    char entries[8192];
    int directory = watched_open(disk, path, O_RDONLY | O_DIRECTORY);
    if (directory < 0)
        return false;
    ssize_t size;
    while ((size = watched_getdents(disk, directory, entries, sizeof entries)) > 0) {
        unsigned short length;
        for (const char *entry = entries; entry < entries + size; entry += length) {
            memcpy(&length, entry + offsetof(struct dirent64, d_reclen), sizeof length);
            series_note_file(series, path, entry + offsetof(struct dirent64, d_name));
        }
    }
    int error = errno;
    watched_close(disk, directory);
    errno = error;
    return size == 0;
}

/* Each piece in a directory that is lost is reported when it is needed. */
static void list_directories(struct series *series, bool reads)
{
    const struct backup_paths *paths = &series->directories;
    const char *lost = NULL;
    uint32_t lost_count = 0;
    int error = 0;
    series->count = 0;
    for (uint32_t i = 0; i < paths->count; i++) {
        if (list_directory(series, i))
            continue;
        if (errno == ENOTDIR || paths->count == 1)
            moving_fail("cannot list the directory %s: %s", paths->list[i], strerror(errno));
        if (lost_count++ == 0) {
            lost = paths->list[i];
            error = errno;
        }
    }
    if (!reads && lost_count > (series->count > 0 ? series->spare_count : 0))
        moving_fail("cannot list the directory %s: %s", lost, strerror(error));
}

static bool is_directory(uint32_t disk, const char *path)
{
    struct stat status;
    if (strcmp(path, "-") == 0 || *path == '\0')
        return false;
    return path[strlen(path) - 1] == '/' || (watched_stat(disk, path, &status) == 0 && S_ISDIR(status.st_mode));
}

struct series *series_open(const struct backup_paths *paths, bool reads, uint32_t spare_count)
{
    if (!paths->medium->is_series(paths))
        return NULL;
    struct series *series = moving_allocate(sizeof *series);
    series->directories = *paths;
    series->spare_count = spare_count;
    paths->medium->list(series, reads);
    if (reads && series->count == 0)
        moving_fail("the directory %s has no file that `lockstep backup save` has named; name the backup's file itself",
                    paths->list[0]);
    return series;
}

/* ---- writing ---- */

/* The descriptor holds the lock. -1 with errno: the directory cannot be opened. */
static int lock_directory(uint32_t disk, const char *path)
{
    int directory = watched_open(disk, path, O_RDONLY | O_DIRECTORY);
    if (directory < 0 || watched_lock(disk, directory) == 0 || errno != EWOULDBLOCK)
        return directory;
    watched_close(disk, directory);
    errno = EWOULDBLOCK;
    return -1;
}

static void lock_directories(struct series *series)
{
    const struct backup_paths *directories = &series->directories;
    struct stat statuses[PIECES_MAX] = {0};
    for (uint32_t i = 0; i < directories->count; i++) {
        const char *path = directories->list[i];
        bool exists = watched_stat(i, path, &statuses[i]) == 0;
        for (uint32_t j = 0; exists && j < i; j++)
            if (statuses[i].st_dev == statuses[j].st_dev && statuses[i].st_ino == statuses[j].st_ino)
                moving_fail("%s and %s are the same directory; each piece needs its own", directories->list[j], path);
        series->locks[i] = lock_directory(i, path);
        if (series->locks[i] < 0 && errno == EWOULDBLOCK)
            moving_fail("another `lockstep backup save` is writing to %s", path);
        if (series->locks[i] < 0 && series->spare_count == 0)
            moving_fail("cannot open %s: %s", path, strerror(errno));
    }
}

void series_follow_losses(struct series *series, const struct pieces *pieces)
{
    for (uint32_t i = 0; i < series->directories.count; i++) {
        bool is_lost = pieces->files[i].state == PIECE_LOST;
        if (is_lost && series->locks[i] >= 0)
            watched_close(i, series->locks[i]);
        if (is_lost || series->locks[i] < 0)
            series->locks[i] = is_lost ? -1 : lock_directory(i, series->directories.list[i]);
    }
}

void series_require_cluster(struct series *series, uint64_t cluster)
{
    if (series->count > 0 && series->cluster != cluster)
        moving_fail("%s has backups of another cluster (a restored one is another, too); save to a new directory",
                    series->directories.list[0]);
    series->cluster = cluster;
}

void series_require_form(const struct series *series, const struct backup_form *form)
{
    struct backup_paths paths = {0};
    for (uint32_t place = series->count; place-- > 0;) {
        series_paths(series, series->times[place], &paths);
        if (paths.medium->require_form(&paths, form))
            break;
    }
    series_paths_free(&paths);
}

static void take_directories(struct series *series, uint64_t cluster, const struct backup_form *form)
{
    lock_directories(series);
    list_directories(series, false);
    if (form->disks != NULL)
        form->disks->are_known = series->count > 0;
    series_require_cluster(series, cluster);
    series_require_form(series, form);
}

int64_t series_add(struct series *series, int64_t now_ns)
{
    int64_t time_ns = now_ns - now_ns % NS_PER_MS;
    if (series->count > 0 && time_ns <= series->times[series->count - 1])
        time_ns = series->times[series->count - 1] + NS_PER_MS;
    insert(series, time_ns);
    return time_ns;
}

static bool delete_files(const struct series *series, const struct backup_paths *paths)
{
    bool deleted = true;
    for (uint32_t i = 0; i < paths->count; i++) {
        if (series->locks[i] < 0) {
            deleted = false; /* its disk may return */
        } else if (watched_unlink(i, paths->list[i]) != 0 && errno != ENOENT) {
            moving_warn("cannot delete %s: %s", paths->list[i], strerror(errno));
            deleted = false;
        }
    }
    return deleted;
}

/* A file is needed for the times up to the beginning of the next. One that cannot be deleted is tried again later. */
static void drop_files(struct series *series, int64_t needed_ns)
{
    struct backup_paths paths = {0};
    uint32_t kept = 0;
    for (uint32_t place = 0; place < series->count; place++) {
        series_paths(series, series->times[place], &paths);
        if (place + 1 < series->count && series->times[place + 1] <= needed_ns && delete_files(series, &paths))
            moving_say("dropped %s%s, which --keep no longer needs", paths.list[0],
                       paths.count > 1 ? " and its other pieces" : "");
        else
            series->times[kept++] = series->times[place];
    }
    series->count = kept;
    series_paths_free(&paths);
}

/* ---- media ---- */

static bool has_directory(const struct backup_paths *paths)
{
    bool any = false;
    for (uint32_t i = 0; i < paths->count; i++)
        any = any || is_directory(i, paths->list[i]);
    return any;
}

static struct backup_medium files = {.follow_ns = NS_PER_S,
                                     .is_series = has_directory,
                                     .list = list_directories,
                                     .take = take_directories,
                                     .drop = drop_files,
                                     .read = backup_read_files,
                                     .require_form = backup_require_form,
                                     .append = backup_append};

static bool is_input(const char *path)
{
    return path != NULL && (strcmp(path, "-") == 0 || strcmp(path, "/dev/stdin") == 0);
}

struct backup_paths backup_paths_of(char **arguments, int count, const struct secret *secret)
{
    struct backup_paths out = {.count = (uint32_t)count, .medium = &files};
    if (count > PIECES_MAX)
        moving_fail("%d files were named, and a backup has at most %d pieces", count, PIECES_MAX);
    for (int i = 0; i < count; i++) {
        out.list[i] = arguments[i];
        if (count > 1 && store_is_named(arguments[i]))
            moving_fail("a piece must be a file, and cannot be in object storage; name the remote alone");
        if (count > 1 && strcmp(arguments[i], "-") == 0)
            moving_fail("a piece must be a file, and cannot be -");
    }
    if (secret != NULL && is_input(arguments[0]) && (is_input(secret->key_file) || is_input(secret->passphrase_file)))
        moving_fail("the backup and its secret cannot both come from standard input");
    return store_is_named(arguments[0]) ? store_paths_of(arguments[0]) : out;
}
