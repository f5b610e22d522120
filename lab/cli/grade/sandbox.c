/* One check under bubblewrap (grade.h).
 *
 * It has namespaces of its own for files, processes, the network and IPC, no terminal, and none of our environment. It
 * sees the system's programs, the laboratory and its workplace, and can write only to a small /tmp in memory. */
#define _GNU_SOURCE /* pipe2, POSIX_SPAWN_SETSID, posix_spawn_file_actions_addclosefrom_np */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lab/cli/cli.h"
#include "lab/cli/grade/grade.h"
#include "lab/cli/scenario_folder.h"

#define LABORATORY "/lockstep/lockstep-lab"

enum { READ_SIZE = 64 << 10, PRINTED_KEPT = 256 << 10 };
/* Debian gives these ids to nobody. Sandboxes must not share one, since the kernel limits processes by user. */
enum { USER_FIRST = 65000, USER_COUNT = 512 };

/* Of /etc, only what programs need in order to start. */
static const char system_folders[] = "/{usr,opt,bin,sbin,lib,lib32,lib64,etc/{alternatives,ld.so.*,java*,python3*}}";

/* ---- the command ---- */

#define ADD(command, ...) add_all(command, (const char *[]){__VA_ARGS__, nullptr})

static void add_all(grade_words *command, const char *const *words)
{
    while (*words != nullptr)
        *grade_push(command) = *words++;
}

static void show(grade_words *command, const struct grade_walls *walls, const char *path)
{
    char target[PATH_MAX];
    ssize_t size = readlink(path, target, sizeof target);
    if (size > 0) {
        ADD(command, "--symlink", grade_text("%.*s", (int)size, target), path);
        return;
    }
    const char *slash = strrchr(path, '/');
    if (slash != path) /* the folders above it would be closed to another user */
        ADD(command, "--dir", grade_text("%.*s", (int)(slash - path), path));
    ADD(command, "--ro-bind", path, path);
    size_t length = strlen(path);
    for (uint32_t i = 0; i < walls->hidden.count; i++) {
        const char *hidden = walls->hidden.at[i];
        if (strncmp(hidden, path, length) == 0 && (hidden[length] == '/' || hidden[length] == '\0'))
            ADD(command, "--size", "4096", "--tmpfs", hidden);
    }
}

static void add_files(grade_words *command, const struct grade_walls *walls, const char *workplace)
{
    char path[PATH_MAX], scenarios[SCENARIO_PATH_SIZE];
    glob_t found;
    ADD(command, "--proc", "/proc", "--dev", "/dev", "--perms", "1777", "--size",
        grade_text("%d", GRADE_SCRATCH_MIB << 20), "--tmpfs", "/tmp");
    if (glob(system_folders, GLOB_BRACE, nullptr, &found) == 0) {
        for (size_t i = 0; i < found.gl_pathc; i++)
            show(command, walls, grade_text("%s", found.gl_pathv[i]));
        globfree(&found);
    }
    for (uint32_t i = 0; i < walls->shown.count; i++)
        show(command, walls, walls->shown.at[i]);
    ADD(command, "--dir", "/lockstep", "--ro-bind",
        grade_text("%s", realpath("/proc/self/exe", path) != nullptr ? path : "/proc/self/exe"), LABORATORY);
    if (scenario_folder(scenarios))
        ADD(command, "--ro-bind", grade_text("%s", scenarios), "/lockstep/scenarios", "--ro-bind-try",
            grade_text("%s/../exercises", scenarios), "/lockstep/exercises");
    ADD(command, "--ro-bind", workplace, "/submission", "--chdir", "/submission", "--remount-ro", "/dev",
        "--remount-ro", "/");
}

/* Root cannot be limited, so it keeps just the rights that the first process needs to become somebody else. */
static grade_words make_command(const struct grade_walls *walls, const char *workplace, const grade_words *words)
{
    grade_words command = {};
    ADD(&command, "bwrap", "--die-with-parent", "--unshare-pid", "--unshare-net", "--unshare-ipc", "--unshare-uts",
        "--unshare-cgroup-try");
    if (geteuid() == 0)
        ADD(&command, "--cap-drop", "ALL", "--cap-add", "CAP_SETUID", "--cap-add", "CAP_SETGID");
    else
        ADD(&command, "--unshare-user");
    add_files(&command, walls, workplace);
    ADD(&command, "--", LABORATORY, GRADE_INSIDE);
    for (uint32_t i = 0; i < words->count; i++)
        ADD(&command, words->at[i]);
    *grade_push(&command) = nullptr;
    return command;
}

/* ---- its processes ---- */

/* A sandbox can read the environment of bubblewrap itself, so --clearenv would not do. */
static int spawn(pid_t *pid, const grade_words *command, int output, int socket)
{
    const char *path = getenv("PATH"), *compiler = getenv("CC");
    const char *environment[] = {"HOME=/tmp", "LANG=C.UTF-8", grade_text("PATH=%s:/usr/bin:/bin", path ? path : "/bin"),
                                 compiler != nullptr ? grade_text("CC=%s", compiler) : nullptr, nullptr};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t all;
    sigfillset(&all);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigdefault(&attributes, &all);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGDEF);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&actions, output, STDERR_FILENO);
    posix_spawn_file_actions_adddup2(&actions, socket, GRADE_SOCKET);
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_addclosefrom_np(&actions, GRADE_SOCKET + 1);
    int error = posix_spawnp(pid, command->at[0], &actions, &attributes, (char *const *)(uintptr_t)command->at,
                             (char *const *)(uintptr_t)environment);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    return error;
}

int grade_sandbox_start(struct grade_sandbox *sandbox, const struct grade_walls *walls, const char *workplace,
                        const grade_words *words, uint32_t place, bool inspectable)
{
    int output[2] = {-1, -1}, sockets[2] = {-1, -1};
    struct grade_orders *orders = &sandbox->orders;
    buffer_free(&sandbox->printed);
    *sandbox = (struct grade_sandbox){.printed.heap = grade_heap()};
    orders->user = USER_FIRST + ((uint32_t)getpid() * 32 + place) % USER_COUNT;
    orders->inspectable = inspectable;
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1); /* to wait for the sandbox's init, which outlives bubblewrap */
    grade_words command = make_command(walls, workplace, words);
    bool ready = getentropy(orders->secret, sizeof orders->secret) == 0 && pipe2(output, O_CLOEXEC) == 0 &&
                 socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) == 0 &&
                 send(sockets[0], orders, sizeof *orders, MSG_NOSIGNAL) > 0;
    int error = ready ? spawn(&sandbox->pid, &command, output[1], sockets[1]) : errno;
    heap_free(grade_heap(), command.at);
    for (int end = error != 0 ? 0 : 1; end < 2; end++) {
        if (output[end] >= 0)
            close(output[end]);
        if (sockets[end] >= 0)
            close(sockets[end]);
    }
    sandbox->output = output[0];
    sandbox->socket = sockets[0];
    return error;
}

bool grade_sandbox_read(struct grade_sandbox *sandbox)
{
    struct buffer *printed = &sandbox->printed;
    if (printed->size > 2 * PRINTED_KEPT)
        buffer_consume(printed, printed->size - PRINTED_KEPT);
    ssize_t size = read(sandbox->output, grade_need(buffer_grow(printed, READ_SIZE)), READ_SIZE);
    size_t got = size > 0 ? (size_t)size : 0;
    printed->size -= READ_SIZE - got;
    sandbox->printed_bytes += got;
    for (uint8_t *at = printed->data + printed->size - got; at < printed->data + printed->size; at++)
        *at = *at == '\t' ? ' ' : *at; /* it would be shown as \x09 */
    return size > 0 || (size < 0 && errno == EINTR);
}

/* The kernel ends all processes of a namespace before its init can be waited for. */
void grade_sandbox_end(struct grade_sandbox *sandbox)
{
    uint8_t said[1 + sizeof sandbox->orders.secret];
    int status;
    (void)kill(-sandbox->pid, SIGKILL);
    for (pid_t ended; (ended = waitpid(-sandbox->pid, &status, 0)) > 0 || errno == EINTR;)
        if (ended == sandbox->pid)
            sandbox->status = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    ssize_t size = recv(sandbox->socket, said, sizeof said, MSG_DONTWAIT);
    sandbox->began = size > 0;
    sandbox->passed = size == sizeof said && memcmp(said + 1, sandbox->orders.secret, sizeof said - 1) == 0;
    close(sandbox->socket);
    close(sandbox->output);
    sandbox->pid = 0;
}
