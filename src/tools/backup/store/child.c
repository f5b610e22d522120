/* Running another program (child.h). */
#define _GNU_SOURCE /* memfd_create */
#include "tools/backup/store/child.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/common/moving.h"

static void require(bool done, const char *what)
{
    if (!done)
        moving_fail("cannot %s: %s", what, strerror(errno));
}

int memory_file(void)
{
    int file = memfd_create("lockstep", MFD_CLOEXEC);
    require(file >= 0, "make a file in memory");
    return file;
}

void memory_file_read(int file, size_t size_max, struct buffer *out)
{
    uint8_t block[64 << 10];
    out->size = 0;
    moving_append(out, span_string(""));
    for (ssize_t count; out->size < size_max && (count = pread(file, block, sizeof block, (off_t)out->size)) != 0;) {
        require(count > 0, "read a temporary file");
        moving_append(out, span_of(block, (size_t)count));
    }
    out->size = out->size < size_max ? out->size : size_max;
}

pid_t child_fork(void)
{
    pid_t parent = getpid();
    signal(SIGCHLD, SIG_DFL); /* if it were inherited as ignored, no status could be had */
    fflush(NULL);
    pid_t pid = fork();
    require(pid >= 0, "start a process");
    if (pid == 0 && (setsid() < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent))
        _exit(EXIT_FAILURE);
    return pid;
}

static _Noreturn void become(const char *const *words, void (*prepare)(void), const struct child *child, int input)
{
    prepare();
    if (dup2(input, STDIN_FILENO) >= 0 && dup2(child->output, STDOUT_FILENO) >= 0 &&
        dup2(child->errors, STDERR_FILENO) >= 0)
        execvp(words[0], (char *const *)(uintptr_t)words);
    dprintf(child->errors, "%s\n", strerror(errno));
    _exit(CHILD_NOT_STARTED);
}

struct child child_start(const char *const *words, void (*prepare)(void), struct span input)
{
    int file = memory_file();
    struct child child = {.output = memory_file(), .errors = memory_file()};
    for (size_t done = 0; done < input.size;) {
        ssize_t count = pwrite(file, input.data + done, input.size - done, (off_t)done);
        require(count > 0, "write a file in memory");
        done += (size_t)count;
    }
    child.pid = child_fork();
    if (child.pid == 0)
        become(words, prepare, &child, file);
    close(file);
    return child;
}

bool child_has_ended(struct child *child, int *status)
{
    pid_t ended = waitpid(child->pid, status, WNOHANG);
    require(ended >= 0, "wait for a process");
    if (ended == 0)
        return false;
    *status = WIFEXITED(*status) ? WEXITSTATUS(*status) : 128 + WTERMSIG(*status);
    child->pid = 0;
    return true;
}

void child_end(struct child *child, struct buffer *output, struct buffer *errors)
{
    if (child->pid != 0) {
        kill(child->pid, SIGKILL);
        kill(-child->pid, SIGKILL); /* what it has started */
        while (waitpid(child->pid, NULL, 0) < 0 && errno == EINTR)
            continue;
    }
    memory_file_read(child->output, SIZE_MAX, output);
    memory_file_read(child->errors, SIZE_MAX, errors);
    close(child->output);
    close(child->errors);
}
