/* Writes each kind of file that the library stores into the working directory, or reads them back and compares, for
 * library_data_test.py.
 *
 *   library_data write|read
 *
 * Each part runs in a process of its own, which ends without closing anything. */
#define _GNU_SOURCE
#include <err.h>
#include <lockstep_call.h>
#include <lockstep_checkpoint.h>
#include <lockstep_logging.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define MUST(condition) ((condition) ? (void)0 : errx(1, "line %d: %s does not hold. %s", __LINE__, #condition, why))
#define UNTIL(condition)                                                                                               \
    while (!(condition))                                                                                               \
    dispatch()

static const char letters[] = "abcdefghijklmnopqrstuvwxyz";
static bool writes;
static char why[256];
static struct lockstep_station *stations[3];
static char rows[2][64]; /* the states of the first two stations */

static void open_stations(int count, const char *peers, const char *directory)
{
    for (int i = 0; i < count; i++) {
        char data[32];
        struct lockstep_station_options options;
        lockstep_station_options_init(&options);
        snprintf(data, sizeof data, "%s-%d", directory != nullptr ? directory : "", i + 1);
        options.id = (uint32_t)i + 1;
        options.peers = peers;
        options.data = directory != nullptr ? data : nullptr;
        MUST(lockstep_station_open(&options, &stations[i], why, sizeof why) == LOCKSTEP_OK);
    }
}

static void dispatch()
{
    for (int i = 0; i < 3 && stations[i] != nullptr; i++)
        lockstep_station_dispatch(stations[i], 1);
}

static void append(void *row, const void *data, size_t size)
{
    strncat(row, data, size);
}

static void save(void *row, struct lockstep_state *out)
{
    lockstep_state_write(out, row, strlen(row));
}

static void restore(void *row, const void *data, size_t size)
{
    *(char *)row = 0;
    append(row, data, size);
}

#define TWO "1=127.0.0.1:9081,2=127.0.0.1:9082"

/* ---- the census: three stations were founded, and one was removed ---- */

static bool has_set(int place, uint64_t version, uint32_t count)
{
    struct lockstep_station_set set;
    lockstep_station_list(stations[place], &set);
    return set.version == version && set.station_count == count;
}

static bool has_view(uint32_t count)
{
    struct lockstep_station_status status;
    lockstep_station_status(stations[0], &status);
    return status.primary && status.station_count == count;
}

static void census(const char *directory)
{
    open_stations(writes ? 3 : 2, TWO ",3=127.0.0.1:9083", directory);
    if (writes) {
        UNTIL(has_view(3));
        MUST(lockstep_station_remove(stations[0], 3) == LOCKSTEP_OK);
        UNTIL(has_set(0, 2, 2) && has_set(1, 2, 2));
    }
    MUST(has_set(0, 2, 2) && has_set(1, 2, 2));
    UNTIL(has_view(2));
}

/* ---- journals of calls: a checkpoint and changes behind it, and a caller that logs its calls ---- */

static void run_append(void *, const struct lockstep_request *request)
{
    lockstep_reply(request->calls, request->ticket, "", 0, request->data, request->size);
}

static void call_append(struct lockstep_calls *caller, const char *letter)
{
    const struct lockstep_call_options how = {
        .size = sizeof how, .semantics = LOCKSTEP_EXACTLY_ONCE, .orphans = LOCKSTEP_EXTERMINATION, .station = 1};
    uint64_t call;
    MUST(lockstep_call(caller, "append", letter, 1, &how, &call) == LOCKSTEP_OK);
    UNTIL(lockstep_call_poll(caller, call, nullptr) <= 0);
    MUST(lockstep_call_poll(caller, call, nullptr) == LOCKSTEP_OK);
}

static void calls(const char *directory)
{
    static const struct lockstep_procedure offered[] = {{"append", run_append}, {}};
    struct lockstep_calls *members[2];
    open_stations(2, TWO, nullptr);
    for (int i = 0; i < 2; i++) {
        char data[32];
        snprintf(data, sizeof data, "%s-%d", directory, i + 1);
        const struct lockstep_calls_options options = {sizeof options, rows[i], offered, data,
                                                       append,         save,    restore, .checkpoint_bytes = 500};
        MUST(lockstep_calls_open(stations[i], "rows", &options, &members[i], why, sizeof why) == LOCKSTEP_OK);
    }
    for (const char *letter = letters; writes && *letter != 0; letter++)
        call_append(members[1], letter);
    MUST(strcmp(rows[0], letters) == 0);
    if (!writes) {
        call_append(members[1], "!");
        MUST(strcmp(rows[0] + strlen(letters), "!") == 0);
    }
}

/* ---- message logs: the first process passes its input on to the second ---- */

static void handle(void *row, const struct lockstep_delivery *delivery)
{
    append(row, delivery->data, delivery->size);
    if (delivery->sender == 0)
        lockstep_logging_send(delivery->logging, 2, delivery->data, delivery->size);
}

static bool have_handled(struct lockstep_logging *const processes[2], size_t count)
{
    struct lockstep_logging_status first, second;
    lockstep_logging_status(processes[0], &first);
    lockstep_logging_status(processes[1], &second);
    return first.idle && second.idle && !first.recovering && !second.recovering && strlen(rows[1]) >= count;
}

static void logging(const char *scheme)
{
    struct lockstep_logging *processes[2];
    open_stations(2, TWO, nullptr);
    for (int i = 0; i < 2; i++) {
        char data[32];
        snprintf(data, sizeof data, "%s-%d", scheme, i + 1);
        const struct lockstep_logging_options options = {
            sizeof options,         rows[i], scheme, data, handle, save, restore, .at_receiver = scheme[0] == 'p',
            .checkpoint_bytes = 500};
        MUST(lockstep_logging_open(stations[i], "rows", &options, &processes[i], why, sizeof why) == LOCKSTEP_OK);
    }
    for (size_t done = 0; writes && letters[done] != 0; done++) {
        MUST(lockstep_logging_input(processes[0], &letters[done], 1) == LOCKSTEP_OK);
        UNTIL(have_handled(processes, done + 1));
    }
    UNTIL(have_handled(processes, strlen(letters)));
    MUST(strcmp(rows[0], letters) == 0 && strcmp(rows[1], letters) == 0);
}

/* ---- checkpoints of two ranks with parity; the second has only some of its blocks anew ---- */

/* A block fits into the socket's buffer. */
static int exchange(void *socket, int, uint32_t, const void *out, size_t out_size, uint32_t, void *in, size_t in_size)
{
    return (out_size > 0 && send(*(int *)socket, out, out_size, 0) != (ssize_t)out_size) ||
           (in_size > 0 && recv(*(int *)socket, in, in_size, MSG_WAITALL) != (ssize_t)in_size);
}

static void checkpoints(const char *directory)
{
    static unsigned char cells[3 * LOCKSTEP_CHECKPOINT_BLOCK_BYTES + 7];
    int sockets[2], status = 0;
    MUST(socketpair(AF_UNIX, SOCK_STREAM, 0, sockets) == 0);
    const uint32_t rank = fork() == 0;
    char data[32];
    close(sockets[1 - rank]);
    snprintf(data, sizeof data, "%s-%u", directory, rank);
    const struct lockstep_ranks ranks = {rank, 2, .context = &sockets[rank], .exchange = exchange};
    const struct lockstep_checkpoints_options options = {sizeof options, data, &ranks, .parity = 1, .machine = data};
    struct lockstep_checkpoints *set;
    MUST(lockstep_checkpoints_open("cells", &options, &set, why, sizeof why) == LOCKSTEP_OK);
    MUST(lockstep_checkpoints_protect(set, 7, cells, sizeof cells) == LOCKSTEP_OK);
    MUST(lockstep_checkpoints_restore(set, why, sizeof why) == !writes);
    for (size_t i = 0; writes && i < sizeof cells; i++)
        cells[i] = (unsigned char)(rank + i % 251);
    for (int round = 0; writes && round < 2; round++) {
        cells[0] = (unsigned char)(100 + round);
        MUST(lockstep_checkpoints_take(set, why, sizeof why) >= 0 &&
             lockstep_checkpoints_wait(set, why, sizeof why) >= 0);
    }
    for (size_t i = 0; i < sizeof cells; i++)
        MUST(cells[i] == (i == 0 ? 101 : rank + i % 251));
    MUST(rank == 1 || (wait(&status) > 0 && status == 0));
}

int main(int argc, char **argv)
{
    static const struct {
        void (*run)(const char *name);
        const char *name;
    } parts[] = {{census, "census"},  {calls, "calls"},        {logging, "pessimistic"},
                 {logging, "causal"}, {logging, "optimistic"}, {checkpoints, "checkpoints"}};
    writes = argc == 2 && strcmp(argv[1], "write") == 0;
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        int status;
        if (fork() == 0) {
            alarm(60);
            parts[i].run(parts[i].name);
            _exit(0);
        }
        if (wait(&status) < 0 || status != 0)
            errx(1, "the part %s has failed", parts[i].name);
    }
    return 0;
}
