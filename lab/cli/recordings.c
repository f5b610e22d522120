/* Finding and mapping recordings (recordings.h). */
#include "lab/cli/recordings.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lab/cli/cli.h"

static bool is_directory(const char *path)
{
    struct stat about;
    return stat(path, &about) == 0 && S_ISDIR(about.st_mode);
}

static bool is_recording_name(const char *name)
{
    size_t length = strlen(name);
    return length > 4 && strcmp(name + length - 4, ".rec") == 0;
}

bool recordings_takes(const char *path)
{
    return is_directory(path) || is_recording_name(path);
}

static int complain(const char *who, const char *path, const char *what)
{
    fprintf(stderr, "lockstep %s: %s: %s\n", who, path, what);
    return CLI_FAILED;
}

/* Both return false with errno set. */
static bool map_file(int file, size_t size, struct span *out)
{
    void *mapped = size > 0 ? mmap(NULL, size, PROT_READ, MAP_PRIVATE, file, 0) : NULL;
    *out = span_of(mapped, size);
    return mapped != MAP_FAILED;
}

static bool read_pipe(int pipe, struct span *out)
{
    enum { FIRST_BYTES = 64 << 10 };
    uint8_t *bytes = NULL;
    size_t size = 0, capacity = 0;
    for (ssize_t count = 1; count > 0; size += (size_t)count) {
        if (size == capacity) {
            uint8_t *more = realloc(bytes, capacity += capacity / 2 + FIRST_BYTES);
            if (more == NULL)
                break;
            bytes = more;
        }
        if ((count = read(pipe, bytes + size, capacity - size)) == 0) {
            *out = span_of(bytes, size);
            return true;
        }
    }
    free(bytes);
    return false;
}

static int add_file(const char *who, struct recordings *recordings, const char *path)
{
    if (recordings->count == TRACE_RECORDINGS_MAX)
        return complain(who, path, "at most 64 recordings are taken at a time");
    int file = open(path, O_RDONLY | O_CLOEXEC);
    struct stat about;
    struct span bytes = {0};
    bool good = file >= 0 && fstat(file, &about) == 0 &&
                (S_ISFIFO(about.st_mode) ? read_pipe(file, &bytes) : map_file(file, (size_t)about.st_size, &bytes));
    int error = errno;
    if (file >= 0)
        close(file);
    char *name = strdup(path);
    if (!good || name == NULL)
        return complain(who, path, good ? "there is no memory" : strerror(error));
    recordings->list[recordings->count++] = (struct trace_recording){.name = name, .bytes = bytes};
    return CLI_OK;
}

static int only_recordings(const struct dirent *entry)
{
    return is_recording_name(entry->d_name);
}

static int add_directory(const char *who, struct recordings *recordings, const char *path)
{
    struct dirent **entries;
    int count = scandir(path, &entries, only_recordings, alphasort);
    if (count < 0)
        return complain(who, path, strerror(errno));
    int status = count > 0 ? CLI_OK : complain(who, path, "there is no recording (*.rec) in this directory");
    for (int i = 0; i < count; i++) {
        char file[4096];
        int length = snprintf(file, sizeof file, "%s/%s", path, entries[i]->d_name);
        if (status == CLI_OK)
            status = length > 0 && (size_t)length < sizeof file ? add_file(who, recordings, file)
                                                                : complain(who, path, "the path is too long");
        free(entries[i]);
    }
    free(entries);
    return status;
}

int recordings_add(const char *who, struct recordings *recordings, const char *path)
{
    return is_directory(path) ? add_directory(who, recordings, path) : add_file(who, recordings, path);
}
