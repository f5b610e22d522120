#include "lab/cli/check_input.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

enum { PIECE_SIZE = 1 << 20 };

static bool file_read(FILE *file, struct buffer *out, char *why, size_t why_size)
{
    struct stat status;
    bool regular = fstat(fileno(file), &status) == 0 && S_ISREG(status.st_mode);
    if (regular && !buffer_reserve(out, (size_t)status.st_size + 1)) {
        snprintf(why, why_size, "the memory for the history ran out");
        return false;
    }
    for (;;) {
        if (out->capacity - out->size < 2 && !buffer_reserve(out, PIECE_SIZE)) {
            snprintf(why, why_size, "the memory for the history ran out");
            return false;
        }
        size_t size = fread(out->data + out->size, 1, out->capacity - out->size, file);
        out->size += size;
        if (size > 0)
            continue;
        if (ferror(file))
            snprintf(why, why_size, "it cannot be read: %s", strerror(errno));
        return !ferror(file);
    }
}

bool check_input_read(const char *name, struct buffer *out, char *why, size_t why_size)
{
    FILE *file = strcmp(name, "-") == 0 ? stdin : fopen(name, "r");
    if (file == NULL) {
        snprintf(why, why_size, "it cannot be read: %s", strerror(errno));
        return false;
    }
    bool good = file_read(file, out, why, why_size);
    if (file != stdin)
        fclose(file);
    return good;
}
