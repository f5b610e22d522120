/* Finds the line at which a protocol's code stands. It asks addr2line, which comes with the linker. */
#define _GNU_SOURCE /* dladdr, pipe2 */
#include <dlfcn.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <unwind.h>

#include "lab/own/c/own_c.h"

static _Unwind_Reason_Code take_frame(struct _Unwind_Context *context, void *argument)
{
    struct own_frames *frames = argument;
    int interrupted = 0; /* otherwise the address is that behind a call */
    uintptr_t address = _Unwind_GetIPInfo(context, &interrupted);
    frames->addresses[frames->count] = interrupted ? address : address - 1;
    return ++frames->count < OWN_FRAMES_MAX ? _URC_NO_REASON : _URC_END_OF_STACK;
}

void own_frames_take(struct own_frames *frames)
{
    frames->count = 0;
    _Unwind_Backtrace(take_frame, frames);
}

void own_place_write(char place[OWN_PLACE_SIZE], const char *path, unsigned long line)
{
    const char *slash = strrchr(path, '/');
    snprintf(place, OWN_PLACE_SIZE, "%.40s:%lu", slash != NULL ? slash + 1 : path, line);
}

/* The answer is "PATH:LINE", which fits into a pipe. An unknown line is 0 or "?". */
static void look_up(struct own_library *library, uintptr_t offset)
{
    char file[64], address[32], answer[PATH_MAX + 64];
    const char *words[] = {"addr2line", "-e", file, address, NULL};
    int ends[2], status = 0;
    library->asked = offset;
    library->place[0] = '\0';
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0)
        return;
    snprintf(file, sizeof file, "/proc/%d/fd/%d", (int)getpid(), library->file);
    snprintf(address, sizeof address, "%#" PRIxPTR, offset);
    ssize_t size = own_spawn(words, ends[1], -1, &status) == 0 ? read(ends[0], answer, sizeof answer - 1) : 0;
    close(ends[0]);
    close(ends[1]);
    answer[size > 0 ? size : 0] = '\0';
    char *colon = strrchr(answer, ':');
    unsigned long line = colon != NULL ? strtoul(colon + 1, NULL, 10) : 0;
    if (line == 0)
        return;
    *colon = '\0';
    own_place_write(library->place, answer, line);
}

const char *own_frames_place(const struct own_frames *frames, struct own_library *library)
{
    Dl_info ours, found;
    if (dladdr(library->inside, &ours) == 0)
        return "";
    for (int i = 0; i < frames->count; i++) {
        if (dladdr((const void *)frames->addresses[i], &found) == 0 || found.dli_fbase != ours.dli_fbase)
            continue;
        uintptr_t offset = frames->addresses[i] - (uintptr_t)ours.dli_fbase;
        if (offset != library->asked)
            look_up(library, offset);
        return library->place;
    }
    return "";
}
