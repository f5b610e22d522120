/* The folder that one check sees (grade.h). A sandbox cannot change it, so it holds only what is copied here. */
#define _GNU_SOURCE /* nftw */
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/utf8.h"
#include "lab/cli/grade/grade.h"

enum { MODE = 0755, READ_SIZE = 64 << 10 }; /* uploads lose the right to execute, and the check runs as another user */

static bool read_all(int file, struct buffer *bytes)
{
    for (ssize_t size = 1; size > 0 && bytes->size <= (size_t)GRADE_SUBMISSION_MIB_MAX << 20;) {
        uint8_t *room = grade_need(buffer_grow(bytes, READ_SIZE));
        if ((size = read(file, room, READ_SIZE)) < 0)
            return false;
        bytes->size -= READ_SIZE - (size_t)size;
    }
    errno = EFBIG;
    return bytes->size <= (size_t)GRADE_SUBMISSION_MIB_MAX << 20;
}

/* Compilers and interpreters accept a byte order mark and CRLF, but the kernel does not in the line with #!. */
static void mend_script(struct buffer *bytes)
{
    size_t mark = utf8_mark_size(buffer_span(bytes)), kept = 0;
    if (bytes->size < mark + 2 || memcmp(bytes->data + mark, "#!", 2) != 0 ||
        memchr(bytes->data, 0, bytes->size) != nullptr)
        return;
    for (size_t i = mark; i < bytes->size; i++)
        if (bytes->data[i] != '\r' || i + 1 == bytes->size || bytes->data[i + 1] != '\n')
            bytes->data[kept++] = bytes->data[i];
    bytes->size = kept;
}

static bool write_new(char *path, size_t folder_size, struct span bytes)
{
    for (char *slash = path + folder_size; (slash = strchr(slash + 1, '/')) != nullptr; *slash = '/') {
        *slash = '\0';
        if (mkdir(path, MODE) == 0)
            (void)chmod(path, MODE);
    }
    FILE *out = fopen(path, "wxe");
    if (out == nullptr)
        return errno == EEXIST || errno == ENOTDIR; /* the lecturer's file of that name came first */
    bool written = fchmod(fileno(out), MODE) == 0 && fwrite(bytes.data, 1, bytes.size, out) == bytes.size;
    return fclose(out) == 0 && written;
}

static const char *copy(const char *folder, const struct grade_file *file, int flags)
{
    struct buffer bytes = {.heap = grade_heap()};
    char *path = grade_text("%s/%s", folder, file->name);
    int in = open(file->source, O_RDONLY | O_CLOEXEC | O_NONBLOCK | flags);
    bool copied = in >= 0 && read_all(in, &bytes);
    if (copied) {
        mend_script(&bytes);
        copied = write_new(path, strlen(folder), buffer_span(&bytes));
    }
    const char *why = copied ? nullptr : grade_text("cannot copy %s to %s: %s", file->source, folder, strerror(errno));
    if (in >= 0)
        close(in);
    buffer_free(&bytes);
    heap_free(grade_heap(), path);
    return why;
}

const char *grade_workplace_fill(const char *folder, const struct grade_checks *checks,
                                 const struct grade_submission *submission)
{
    if (mkdir(folder, MODE) != 0 || chmod(folder, MODE) != 0)
        return grade_text("cannot make %s: %s", folder, strerror(errno));
    const char *why = nullptr;
    for (uint32_t i = 0; i < checks->given.count && why == nullptr; i++)
        why = copy(folder, &checks->given.at[i], 0);
    for (uint32_t i = 0; i < submission->files.count && why == nullptr; i++)
        why = copy(folder, &submission->files.at[i], O_NOFOLLOW);
    return why;
}

static int remove_one(const char *path, const struct stat *, int, struct FTW *)
{
    (void)remove(path);
    return 0;
}

void grade_workplace_remove(const char *folder)
{
    enum { OPEN_MAX_FOLDERS = 16 };
    (void)nftw(folder, remove_one, OPEN_MAX_FOLDERS, FTW_DEPTH | FTW_PHYS);
}
