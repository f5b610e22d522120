/* The processes of the nodes (program_run.h). Each leads a process group, so that a signal reaches what it has started.
 * What leaves its group is adopted by this process, and killed at the end. */
#define _GNU_SOURCE /* pipe2, ppoll, close_range */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/compare.h"
#include "base/panic.h"
#include "lab/program/program_run.h"

enum { LINE_MIB_MAX = 16, UNREAD_MIB_MAX = 64, READ_SIZE = 64 << 10 };

static void read_clock(struct run *run)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    int64_t now_ns = now.tv_sec * NS_PER_S + now.tv_nsec;
    run->origin_ns = run->origin_ns != 0 ? run->origin_ns : now_ns;
    run->now_ns = now_ns - run->origin_ns;
}

/* ---- starting and stopping ---- */

/* A file of that name comes before the PATH, as Maelstrom's users expect. */
static bool names_file(const char *word)
{
    return strchr(word, '/') != NULL || access(word, F_OK) == 0;
}

enum { INPUT, OUTPUT, LOG, FAILURE, PIPES };

[[noreturn]] static void become_node(char **words, int pipes[PIPES][2], pid_t parent)
{
    (void)setpgid(0, 0);
    (void)signal(SIGPIPE, SIG_DFL);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent && dup2(pipes[INPUT][0], STDIN_FILENO) >= 0 &&
        dup2(pipes[OUTPUT][1], STDOUT_FILENO) >= 0 && dup2(pipes[LOG][1], STDERR_FILENO) >= 0) {
        (void)close_range(STDERR_FILENO + 1, ~0u, CLOSE_RANGE_CLOEXEC);
        (names_file(words[0]) ? execv : execvp)(words[0], words);
    }
    int error = errno;
    _exit(write(pipes[FAILURE][1], &error, sizeof error) > 0 ? 127 : 126);
}

static const char *advice_for(const char *path, int error)
{
    if (error == EACCES)
        return "; if it is your program, make it executable with chmod +x";
    if (error == ENOEXEC)
        return "; a script must begin with a line such as #!/usr/bin/env python3, without a byte order mark";
    if (error == ENOENT && access(path, F_OK) == 0)
        return "; the interpreter that its first line names is missing, or that line ends as on Windows";
    return "";
}

void process_start(struct run *run, uint32_t node)
{
    struct process *process = &run->processes[node];
    char **words = run->options->words;
    int pipes[PIPES][2], opened = 0;
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
    (void)signal(SIGPIPE, SIG_IGN);
    while (opened < PIPES && pipe2(pipes[opened], O_CLOEXEC) == 0)
        opened++;
    pid_t parent = getpid(), pid = opened == PIPES ? fork() : -1;
    if (pid == 0)
        become_node(words, pipes, parent);
    int error = pid < 0 ? errno : 0;
    for (int i = 0; i < opened; i++)
        close(pipes[i][i == INPUT ? 0 : 1]);
    while (pid > 0 && read(pipes[FAILURE][0], &error, sizeof error) < 0 && errno == EINTR)
        ;
    for (int i = error != 0 ? 0 : FAILURE; i < opened; i++)
        close(pipes[i][i == INPUT ? 1 : 0]);
    read_clock(run);
    if (error != 0) {
        run_fail(run, NOBODY, "cannot start %s: %s%s", words[0], strerror(error), advice_for(words[0], error));
        return;
    }
    process->pid = pid;
    process->input = pipes[INPUT][1];
    process->output = pipes[OUTPUT][0];
    process->log = pipes[LOG][0];
    process->unwritten.heap = process->line.heap = process->last_log.heap = run->heap;
    for (int i = INPUT; i <= LOG; i++)
        (void)fcntl(pipes[i][i == INPUT ? 1 : 0], F_SETFL, O_NONBLOCK);
    run_mark(run, node, WORLD_MARK_UP, "starts");
    clients_greet(run, node);
}

static bool read_log(struct run *run, uint32_t node);

/* Returns its status. */
static int reap(struct run *run, uint32_t node)
{
    struct process *process = &run->processes[node];
    int status = 0;
    (void)kill(-process->pid, SIGKILL);
    (void)kill(process->pid, SIGKILL); /* it may have left its group */
    while (waitpid(process->pid, &status, 0) < 0 && errno == EINTR)
        ;
    for (int reads = 0; reads < 16 && process->log >= 0 && read_log(run, node);)
        reads++;
    close(process->input);
    close(process->output);
    if (process->log >= 0)
        close(process->log);
    process->pid = 0;
    process->is_paused = false;
    process->unwritten.size = process->written = process->line.size = 0;
    return status;
}

void process_kill(struct run *run, uint32_t node)
{
    (void)reap(run, node);
    run_mark(run, node, WORLD_MARK_DOWN, "is killed");
}

void process_pause(struct run *run, uint32_t node, bool pauses)
{
    struct process *process = &run->processes[node];
    (void)kill(-process->pid, pauses ? SIGSTOP : SIGCONT);
    process->is_paused = pauses;
    process->asked_ns = run->now_ns;
    run_mark(run, node, pauses ? WORLD_MARK_PAUSED : WORLD_MARK_RUNS, "%s", pauses ? "is paused" : "runs again");
}

/* Each that dies leaves its own children to this process. */
static void kill_orphans(void)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/self/task/%d/children", getpid());
    for (bool has_found = true; has_found;) {
        FILE *children = fopen(path, "r");
        has_found = false;
        for (char word[16]; children != NULL && fscanf(children, "%15s", word) == 1;) {
            pid_t pid = (pid_t)strtol(word, NULL, 10);
            has_found |= pid > 0 && kill(pid, SIGKILL) == 0 && waitpid(pid, NULL, 0) == pid;
        }
        if (children != NULL)
            fclose(children);
    }
}

void processes_end(struct run *run)
{
    for (uint32_t node = 0; node < run->node_count; node++)
        if (run->processes[node].pid != 0)
            (void)reap(run, node);
    kill_orphans();
}

/* ---- their input and output ---- */

/* That a process has closed its input shows when it does not answer. */
static void flush(struct process *process)
{
    struct buffer *unwritten = &process->unwritten;
    ssize_t count = write(process->input, unwritten->data + process->written, unwritten->size - process->written);
    process->written = count < 0 && errno == EPIPE ? unwritten->size : process->written + (size_t)later(count, 0);
    if (process->written > unwritten->size / 2) {
        buffer_consume(unwritten, process->written);
        process->written = 0;
    }
}

void process_write(struct run *run, uint32_t node, struct span line)
{
    struct process *process = &run->processes[node];
    if (process->unwritten.size - process->written > (size_t)UNREAD_MIB_MAX << 20)
        run_fail(run, node,
                 "More than %d MiB of messages wait for n%u. It has stopped reading, or the nodes send more than they "
                 "can handle, as when they pass a message around for ever.",
                 UNREAD_MIB_MAX, node + 1);
    else
        invariant(buffer_append(&process->unwritten, line.data, line.size) &&
                      buffer_append(&process->unwritten, "\n", 1),
                  "PROGRAM there is memory for a node's input");
}

static bool read_log(struct run *run, uint32_t node)
{
    struct process *process = &run->processes[node];
    uint8_t bytes[READ_SIZE];
    ssize_t count = read(process->log, bytes, sizeof bytes);
    if (count == 0) {
        close(process->log);
        process->log = -1;
    }
    for (ssize_t at = 0; run->options->shows_logs && at < count; at++) {
        if (!process->is_in_line)
            printf("n%u: ", node + 1);
        putchar(bytes[at]);
        process->is_in_line = bytes[at] != '\n';
    }
    if (count <= 0 || !buffer_append(&process->last_log, bytes, (size_t)count))
        return false;
    buffer_consume(&process->last_log, beyond(process->last_log.size, LOG_KEPT_BYTES));
    return true;
}

/* A process that closes its output is mostly about to end, and then its status says more. */
static void note_end(struct run *run, uint32_t node)
{
    siginfo_t end = {0};
    for (int waits = 0; waits < 100 && end.si_pid == 0; waits++)
        if (waitid(P_PID, (id_t)run->processes[node].pid, &end, WEXITED | WNOHANG | WNOWAIT) == 0 && end.si_pid == 0)
            (void)poll(NULL, 0, 10);
    int status = reap(run, node);
    if (end.si_pid == 0)
        run_fail(run, node, "n%u has closed its standard output.", node + 1);
    else if (WIFSIGNALED(status))
        run_fail(run, node, "n%u has died of signal %d (%s).", node + 1, WTERMSIG(status), strsignal(WTERMSIG(status)));
    else
        run_fail(run, node, "n%u has exited with status %d. A node must read messages until its input ends.", node + 1,
                 WEXITSTATUS(status));
}

static void read_output(struct run *run, uint32_t node)
{
    struct process *process = &run->processes[node];
    struct buffer *line = &process->line;
    invariant(buffer_reserve(line, READ_SIZE), "PROGRAM there is memory for a node's output");
    ssize_t count = read(process->output, line->data + line->size, READ_SIZE);
    if (count == 0)
        note_end(run, node);
    if (count <= 0)
        return;
    size_t begin = 0, searched = line->size;
    line->size += (size_t)count;
    for (uint8_t *end;
         run->verdict == PROGRAM_OK && (end = memchr(line->data + searched, '\n', line->size - searched));) {
        parcels_take(run, node, span_of(line->data + begin, (size_t)(end - line->data) - begin));
        searched = begin = (size_t)(end - line->data) + 1;
    }
    if (begin > 0)
        buffer_consume(line, begin);
    if (line->size > (size_t)LINE_MIB_MAX << 20)
        run_fail(run, node,
                 "n%u has written more than %d MiB without ending the line, which is the limit of a message.", node + 1,
                 LINE_MIB_MAX);
}

void processes_poll(struct run *run, int64_t until_ns)
{
    struct pollfd polled[PROGRAM_NODES_MAX][LOG + 1];
    for (uint32_t node = 0; node < run->node_count; node++) {
        struct process *process = &run->processes[node];
        bool is_up = process->pid != 0;
        if (is_up && process->unwritten.size > process->written)
            flush(process);
        polled[node][INPUT] = (struct pollfd){is_up && process->unwritten.size > 0 ? process->input : -1, POLLOUT, 0};
        polled[node][OUTPUT] = (struct pollfd){is_up ? process->output : -1, POLLIN, 0};
        polled[node][LOG] = (struct pollfd){is_up ? process->log : -1, POLLIN, 0};
    }
    read_clock(run);
    int64_t wait_ns = later(until_ns - run->now_ns, 0);
    (void)fflush(stdout);
    (void)ppoll(polled[0], (LOG + 1) * run->node_count, &(struct timespec){wait_ns / NS_PER_S, wait_ns % NS_PER_S},
                NULL);
    read_clock(run);
    for (uint32_t node = 0; node < run->node_count; node++) {
        if (polled[node][LOG].revents != 0)
            (void)read_log(run, node);
        if (polled[node][OUTPUT].revents != 0)
            read_output(run, node);
    }
}
