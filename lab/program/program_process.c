/* The processes of the nodes (program_run.h). Each leads a process group, so that a signal reaches what it has started.
 * What leaves its group is adopted by this process, and killed at the end.
 *
 * docs/laboratory/kits.md has what a kit and the laboratory say to each other. A kit that forks gets a new process
 * sooner than the program could start, so its first process is kept for the next life and the next run. A scenario's
 * crashes do not rely on that, since a kit is the student's to edit. */
#define _GNU_SOURCE /* pipe2, ppoll, close_range */
#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/compare.h"
#include "base/heap_system.h"
#include "base/panic.h"
#include "lab/program/program_run.h"
#include "tools/words.h"

enum { LINE_MIB_MAX = 16, UNREAD_MIB_MAX = 64, READ_SIZE = 64 << 10, STEP_S_MAX = 20, TRANSCRIPT_MIB_MAX = 256 };

static struct process {
    pid_t pid; /* 0: there is none */
    int input, output, log;
    struct buffer unwritten, line;
    size_t written; /* of `unwritten` */
    bool forks;     /* its kit does */
    bool is_busy;   /* with a step */
} processes[PROGRAM_NODES_MAX];

static struct heap *heap; /* of their buffers */

static int64_t real_ns(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * NS_PER_S + now.tv_nsec;
}

static void read_clock(struct run *run)
{
    run->origin_ns = run->origin_ns != 0 ? run->origin_ns : real_ns();
    run->now_ns = run->options->is_virtual ? run->now_ns : real_ns() - run->origin_ns;
}

/* ---- starting and stopping ---- */

/* A file of that name comes before the PATH, as Maelstrom's users expect. */
static bool names_file(const char *word)
{
    return strchr(word, '/') != NULL || access(word, F_OK) == 0;
}

enum { INPUT, OUTPUT, LOG, FAILURE, PIPES };

/* A script that has lost its mode, as one in an archive may, is run by what its name suggests. */
static void execute(char **words)
{
    bool is_javascript = words_end_with(words[0], ".js") || words_end_with(words[0], ".mjs");
    const char *interpreter = words_end_with(words[0], ".py") ? "python3" : is_javascript ? "node" : NULL;
    size_t count = 0;
    (names_file(words[0]) ? execv : execvp)(words[0], words);
    if (interpreter == NULL || access(words[0], R_OK) != 0)
        return;
    while (words[count] != NULL)
        count++;
    char **longer = calloc(count + 2, sizeof *longer);
    if (longer != NULL && (longer[0] = strdup(interpreter)) != NULL) {
        memcpy(longer + 1, words, count * sizeof *words);
        execvp(interpreter, longer);
    }
}

[[noreturn]] static void become_node(char **words, int pipes[PIPES][2], pid_t parent)
{
    (void)setpgid(0, 0);
    (void)signal(SIGPIPE, SIG_DFL);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent && dup2(pipes[INPUT][0], STDIN_FILENO) >= 0 &&
        dup2(pipes[OUTPUT][1], STDOUT_FILENO) >= 0 && dup2(pipes[LOG][1], STDERR_FILENO) >= 0) {
        (void)close_range(STDERR_FILENO + 1, ~0u, CLOSE_RANGE_CLOEXEC);
        (void)setenv("LOCKSTEP_KIT", "1", 1);
        (void)setenv("PYTHONHASHSEED", "0", 0); /* or the order of a set differs from run to run */
        execute(words);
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

static bool start(struct run *run, uint32_t node)
{
    struct process *process = &processes[node];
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
        return false;
    }
    process->pid = pid;
    process->input = pipes[INPUT][1];
    process->output = pipes[OUTPUT][0];
    process->log = pipes[LOG][0];
    process->forks = process->is_busy = false;
    heap = heap != NULL ? heap : heap_create_system(HEAP_GIB(16));
    invariant(heap != NULL, "PROGRAM there is memory for the nodes' input and output");
    process->unwritten.heap = process->line.heap = heap;
    for (int i = INPUT; i <= LOG; i++)
        (void)fcntl(pipes[i][i == INPUT ? 1 : 0], F_SETFL, O_NONBLOCK);
    return true;
}

static bool read_log(struct run *run, uint32_t node);

/* Returns its status. After the last run, `run` is NULL. */
static int reap(struct run *run, uint32_t node)
{
    struct process *process = &processes[node];
    int status = 0;
    (void)kill(-process->pid, SIGKILL);
    (void)kill(process->pid, SIGKILL); /* it may have left its group */
    while (waitpid(process->pid, &status, 0) < 0 && errno == EINTR)
        ;
    while (waitpid(-process->pid, NULL, 0) > 0) /* those of its group that it has left behind */
        ;
    for (int reads = 0; run != NULL && reads < 16 && process->log >= 0 && read_log(run, node);)
        reads++;
    close(process->input);
    close(process->output);
    if (process->log >= 0)
        close(process->log);
    process->pid = 0;
    process->unwritten.size = process->written = process->line.size = 0;
    return status;
}

static void kill_process(struct run *run, uint32_t node)
{
    if (processes[node].pid != 0)
        (void)reap(run, node);
}

static void pause_process(struct run *, uint32_t node, bool pauses)
{
    if (processes[node].pid != 0)
        (void)kill(-processes[node].pid, pauses ? SIGSTOP : SIGCONT);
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

void programs_end(void)
{
    for (uint32_t node = 0; node < PROGRAM_NODES_MAX; node++)
        kill_process(NULL, node);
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

static void write_line(struct run *run, uint32_t node, struct span line)
{
    struct process *process = &processes[node];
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
    struct process *process = &processes[node];
    uint8_t bytes[READ_SIZE];
    ssize_t count = read(process->log, bytes, sizeof bytes);
    if (count == 0) {
        close(process->log);
        process->log = -1;
    }
    if (count > 0)
        node_log(run, node, span_of(bytes, (size_t)count));
    return count > 0;
}

/* A process that closes its output is mostly about to end, and then its status says more. */
static void note_end(struct run *run, uint32_t node)
{
    siginfo_t end = {0};
    for (int waits = 0; waits < 100 && end.si_pid == 0; waits++)
        if (waitid(P_PID, (id_t)processes[node].pid, &end, WEXITED | WNOHANG | WNOWAIT) == 0 && end.si_pid == 0)
            (void)poll(NULL, 0, 10);
    int status = reap(run, node);
    if (end.si_pid == 0)
        run_fail(run, node, "n%u has closed its standard output.", node + 1);
    else if (WIFSIGNALED(status))
        run_fail(run, node, "n%u has died of signal %d (%s).", node + 1, WTERMSIG(status), strsignal(WTERMSIG(status)));
    else if (run->handed != NULL)
        run_fail(run, node, "n%u has exited with status %d.\n  it got%s: %.600s", node + 1, WEXITSTATUS(status),
                 run->handed->from == NOBODY ? " the timer" : "", run->handed->line);
    else
        run_fail(run, node, "n%u has exited with status %d. A node must read messages until its input ends.", node + 1,
                 WEXITSTATUS(status));
}

/* ---- what kits write ---- */

static int shown_size(struct span line)
{
    return (int)smaller(line.size, 600);
}

/* The laboratory's side is the same in both runs, so the first line that differs is the program's doing. */
static void transcribe(struct run *run, uint32_t node, struct span line)
{
    struct program_transcript *transcript = run->options->transcript;
    struct buffer *text = &transcript->text;
    if (!transcript->is_compared && text->size < (size_t)TRANSCRIPT_MIB_MAX << 20)
        invariant(buffer_append(text, line.data, line.size) && buffer_append(text, "\n", 1),
                  "PROGRAM there is memory for the transcript");
    if (!transcript->is_compared || transcript->compared == text->size)
        return;
    const uint8_t *begin = text->data + transcript->compared;
    const uint8_t *end = memchr(begin, '\n', text->size - transcript->compared);
    struct span first = span_of(begin, (size_t)(end - begin)), handed = span_of(run->handed->line, run->handed->size);
    transcript->compared += first.size + 1;
    run->is_final |= !span_equal(first, line);
    if (!span_equal(first, line))
        run_fail(run, node,
                 "The program is not deterministic: two runs of one seed part at %.3f s, in n%u.\n"
                 "  in both it got%s: %.*s\n  in one it then wrote:  %.*s\n  in the other it wrote: %.*s\n"
                 "Take time, timers, random numbers and storage from the kit. Use no threads, and do not rely on "
                 "addresses or on the order of a hash table.",
                 (double)run->now_ns / NS_PER_S, node + 1, run->handed->from == NOBODY ? " the timer" : "",
                 shown_size(handed), handed.data, shown_size(first), first.data, shown_size(line), line.data);
}

static void take_call(struct run *run, uint32_t node, struct span line)
{
    json_t *call = json_loadb((const char *)line.data, line.size, JSON_ALLOW_NUL, NULL);
    json_t *last = json_array_get(call, 2);
    const char *verb = json_string_value(json_array_get(call, 0)), *name = json_string_value(json_array_get(call, 1));
    if (verb == NULL || name == NULL)
        verb = "";
    if (strcmp(verb, "timer") == 0 && (json_is_number(last) || json_is_null(last))) {
        node_set_timer(run, node, name, json_is_null(last) ? -1 : fmax(json_number_value(last), 0));
    } else if (strcmp(verb, "store") == 0 && last != NULL) {
        node_store(run, node, name, json_incref(last));
    } else if (strcmp(verb, "note") == 0) {
        if (node_may_act(run, node))
            run_note(run, node, "%s", name);
    } else {
        run_fail(run, node,
                 "n%u has written a line that is no message and no call of a kit. A timer's name and a key are "
                 "strings, a time is a number, and integers have at most 64 bits.\n  %.*s",
                 node + 1, shown_size(line), line.data);
    }
    json_decref(call);
}

static void take_line(struct run *run, uint32_t node, struct span line)
{
    struct process *process = &processes[node];
    bool greets = span_begins_with(line, "[\"kit\"");
    if (!run->options->is_virtual) {
        if (greets)
            run->verdict = PROGRAM_HAS_KIT;
        else
            parcels_take(run, node, line);
        return;
    }
    if (run->options->transcript != NULL && run->handed != NULL)
        transcribe(run, node, line);
    if (run->handed == NULL ? !greets : !process->is_busy)
        run_fail(run, node, "n%u has written a line while it had nothing to handle. Does it use threads?\n  %.*s",
                 node + 1, shown_size(line), line.data);
    if (greets)
        process->forks = span_begins_with(line, "[\"kit\",\"forks\"");
    if (greets || span_begins_with(line, "[\"done\"]"))
        process->is_busy = false;
    else if (span_begins_with(line, "[\""))
        take_call(run, node, line);
    else
        parcels_take(run, node, line);
}

/* ---- waiting for them ---- */

static void read_output(struct run *run, uint32_t node)
{
    struct process *process = &processes[node];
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
        take_line(run, node, span_of(line->data + begin, (size_t)(end - line->data) - begin));
        searched = begin = (size_t)(end - line->data) + 1;
    }
    if (begin > 0)
        buffer_consume(line, begin);
    if (line->size > (size_t)LINE_MIB_MAX << 20)
        run_fail(run, node,
                 "n%u has written more than %d MiB without ending the line, which is the limit of a message.", node + 1,
                 LINE_MIB_MAX);
}

/* For those from `first` to before `end`. */
static void poll_some(struct run *run, uint32_t first, uint32_t end, int64_t wait_ns)
{
    struct pollfd polled[PROGRAM_NODES_MAX][LOG + 1];
    for (uint32_t node = first; node < end; node++) {
        struct process *process = &processes[node];
        bool is_up = process->pid != 0;
        if (is_up && process->unwritten.size > process->written)
            flush(process);
        polled[node][INPUT] = (struct pollfd){is_up && process->unwritten.size > 0 ? process->input : -1, POLLOUT, 0};
        polled[node][OUTPUT] = (struct pollfd){is_up ? process->output : -1, POLLIN, 0};
        polled[node][LOG] = (struct pollfd){is_up ? process->log : -1, POLLIN, 0};
    }
    (void)fflush(stdout);
    (void)ppoll(polled[first], (LOG + 1) * (end - first), &(struct timespec){wait_ns / NS_PER_S, wait_ns % NS_PER_S},
                NULL);
    read_clock(run);
    for (uint32_t node = first; node < end; node++) {
        if (polled[node][LOG].revents != 0)
            (void)read_log(run, node);
        if (polled[node][OUTPUT].revents != 0)
            read_output(run, node);
    }
}

static void poll_all(struct run *run, int64_t until_ns)
{
    read_clock(run);
    poll_some(run, 0, run->node_count, later(until_ns - run->now_ns, 0));
    for (uint32_t node = 0; node < run->node_count; node++)
        node_settle(run, node);
}

static void hand_line(struct run *run, const struct parcel *parcel)
{
    write_line(run, parcel->to, span_of(parcel->line, parcel->size));
}

const struct node_host real_host = {start, kill_process, hand_line, pause_process, poll_all};

/* ---- steps ---- */

static void await(struct run *run, uint32_t node)
{
    int64_t until_ns = real_ns() + STEP_S_MAX * NS_PER_S;
    for (processes[node].is_busy = true; processes[node].is_busy && run->verdict == PROGRAM_OK;) {
        if (*run->options->stop)
            run->verdict = PROGRAM_INTERRUPTED;
        else if (!(run->is_final = real_ns() >= until_ns))
            poll_some(run, node, node + 1, 100 * NS_PER_MS);
        else
            run_fail(run, node,
                     "n%u hangs: it has not finished a step in %d s of real time. A handler must not loop for ever, "
                     "sleep or wait.\n  it got: %.600s",
                     node + 1, STEP_S_MAX, run->handed != NULL ? run->handed->line : "nothing yet");
    }
}

static bool start_kit(struct run *run, uint32_t node)
{
    if (processes[node].pid == 0 && start(run, node))
        await(run, node);
    return run->verdict == PROGRAM_OK;
}

static void kill_kit(struct run *run, uint32_t node)
{
    if (processes[node].pid != 0 && processes[node].forks && run->verdict == PROGRAM_OK &&
        (!run->is_scripted || run->is_over)) {
        write_line(run, node, span_string("{\"crash\":true}"));
        await(run, node);
    } else {
        kill_process(run, node);
    }
}

static void hand_step(struct run *run, const struct parcel *parcel)
{
    json_t *step = json_pack("{s:I}", "now", (json_int_t)(run->now_ns / NS_PER_MS));
    if (parcel->from == NOBODY) {
        json_object_set_new(step, "timer", json_string(parcel->line));
    } else if (parcel->serial == run->nodes[parcel->to].greeting) {
        json_object_set_new(step, "seed", json_integer(node_seed(run, parcel->to)));
        json_object_set(step, "stored", run->nodes[parcel->to].stored);
    }
    char *text = json_dumps(step, JSON_COMPACT);
    invariant(text != NULL, "PROGRAM there is memory for a node's input");
    if (parcel->from == NOBODY) {
        write_line(run, parcel->to, span_string(text));
    } else { /* one object with the fields of both */
        const char *fields = strchr(parcel->line, '{') + 1;
        text[strlen(text) - 1] = ',';
        invariant(buffer_append(&processes[parcel->to].unwritten, text, strlen(text)),
                  "PROGRAM there is memory for a node's input");
        write_line(run, parcel->to, span_string(fields));
    }
    free(text);
    json_decref(step);
    await(run, parcel->to);
}

const struct node_host kit_host = {.start = start_kit, .kill = kill_kit, .hand = hand_step};
