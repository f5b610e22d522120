/* Runs the programs of the protocol mpi with a real MPI, for mpi_lesson_test.py. It shares no code with the protocol.
 *
 *     mpirun -n 3 mpi_calls PROGRAM BYTES PATIENCE_MS [PROGRAM BYTES PATIENCE_MS]...
 *
 * For each it prints the call in which each rank stands, or "finished", once all have finished or none has moved for
 * that long. A thread makes the calls, so that the main thread can watch it and afterwards free it from a deadlock. */
#include <mpi.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CALLS_MAX = 12, RANKS_MAX = 8, TAGS = 10, BYTES_MAX = 1 << 16, NAME_SIZE = 16 };

static int rank, size, bytes, call_count;
static MPI_Comm ranks;
static struct call {
    char name[NAME_SIZE], peer[NAME_SIZE], tag[NAME_SIZE];
} calls[CALLS_MAX + 2];
static atomic_int begun; /* calls; the last one is "finished" */

static void read_program(const char *all)
{
    const char *at = all;
    for (int i = 0; i < rank; i++)
        at = strchr(at, '.') != NULL ? strchr(at, '.') + 1 : all;
    memset(calls, 0, sizeof calls);
    call_count = 0;
    do {
        struct call *call = &calls[call_count++];
        sscanf(at, "%15[a-z]:%15[a-z0-9]:%15[a-z0-9]", call->name, call->peer, call->tag);
        at += strcspn(at, ",.");
    } while (*at++ == ',' && call_count < CALLS_MAX);
    calls[call_count++] = (struct call){.name = "wait"};
    calls[call_count++] = (struct call){.name = "finished"};
}

static int is(const char *word, const char *text)
{
    return strcmp(word, text) == 0;
}

static void make_call(const struct call *call, MPI_Request *requests, int index)
{
    static char out[BYTES_MAX], in[CALLS_MAX + 2][BYTES_MAX];
    int right = (rank + 1) % size, left = (rank + size - 1) % size, found;
    int mirrored = is(call->peer, strstr(call->name, "send") != NULL ? "left" : "right"), number = atoi(call->peer);
    int to = number > 0 ? number - 1 : mirrored ? left : right;
    int from = number > 0 ? number - 1 : is(call->peer, "any") ? MPI_ANY_SOURCE : mirrored ? right : left;
    int tag = is(call->tag, "any") ? MPI_ANY_TAG : atoi(call->tag);
    if (is(call->name, "bsend"))
        MPI_Bsend(out, bytes, MPI_BYTE, to, tag, ranks);
    else if (is(call->name, "send"))
        MPI_Send(out, bytes, MPI_BYTE, to, tag, ranks);
    else if (is(call->name, "ssend"))
        MPI_Ssend(out, bytes, MPI_BYTE, to, tag, ranks);
    else if (is(call->name, "sendrecv"))
        MPI_Sendrecv(out, bytes, MPI_BYTE, to, tag, in[index], bytes, MPI_BYTE, from, tag, ranks, MPI_STATUS_IGNORE);
    else if (is(call->name, "isend"))
        MPI_Isend(out, bytes, MPI_BYTE, to, tag, ranks, &requests[index]);
    else if (is(call->name, "issend"))
        MPI_Issend(out, bytes, MPI_BYTE, to, tag, ranks, &requests[index]);
    else if (is(call->name, "recv"))
        MPI_Recv(in[index], bytes, MPI_BYTE, from, tag, ranks, MPI_STATUS_IGNORE);
    else if (is(call->name, "irecv"))
        MPI_Irecv(in[index], bytes, MPI_BYTE, from, tag, ranks, &requests[index]);
    else if (is(call->name, "iprobe"))
        MPI_Iprobe(from, tag, ranks, &found, MPI_STATUS_IGNORE);
    else if (is(call->name, "wait"))
        MPI_Waitall(index, requests, MPI_STATUSES_IGNORE);
    else if (is(call->name, "compute"))
        poll(NULL, 0, 5);
}

/* A rank has finished only when its buffered messages have left. MPI_Finalize would wait for them, with no rescue. */
static void *run(void *unused)
{
    static char buffer[CALLS_MAX * (BYTES_MAX + MPI_BSEND_OVERHEAD)];
    MPI_Request requests[CALLS_MAX + 2];
    void *detached;
    int detached_size;
    MPI_Buffer_attach(buffer, sizeof buffer);
    for (int i = 0; i + 1 < call_count; i++) {
        requests[i] = MPI_REQUEST_NULL;
        begun = i + 1;
        make_call(&calls[i], requests, i);
    }
    MPI_Buffer_detach(&detached, &detached_size);
    begun = call_count;
    return unused;
}

/* The calls that all ranks have begun, how many ranks have not finished, and how many have not started. */
static void sum_up(int sums[3])
{
    int mine = begun;
    MPI_Allreduce((int[3]){mine, mine < call_count, mine == 0}, sums, 3, MPI_INT, MPI_SUM, MPI_COMM_WORLD);
}

/* Receives whatever is sent, and sends whatever a receive could be waiting for. */
static void rescue(void)
{
    static char in[BYTES_MAX];
    MPI_Message message;
    int found;
    while (MPI_Improbe(MPI_ANY_SOURCE, MPI_ANY_TAG, ranks, &found, &message, MPI_STATUS_IGNORE) == MPI_SUCCESS && found)
        MPI_Mrecv(in, BYTES_MAX, MPI_BYTE, &message, MPI_STATUS_IGNORE);
    for (int i = 0; i < size * TAGS; i++)
        MPI_Send(NULL, 0, MPI_BYTE, i % size, i / size, ranks);
}

static void watch(const char *program, int patience_ms)
{
    char names[RANKS_MAX][NAME_SIZE];
    int sums[3], before = 0;
    pthread_t thread;
    MPI_Comm_dup(MPI_COMM_WORLD, &ranks); /* never freed, so that leftover messages cannot reach a later program */
    read_program(program);
    begun = 0;
    if (pthread_create(&thread, NULL, run, NULL) != 0)
        MPI_Abort(MPI_COMM_WORLD, 1);
    for (int still_ms = 0; sum_up(sums), sums[1] > 0 && still_ms < patience_ms; before = sums[0]) {
        poll(NULL, 0, 5);
        still_ms = sums[0] == before && sums[2] == 0 ? still_ms + 5 : 0;
    }
    MPI_Gather(calls[begun - 1].name, NAME_SIZE, MPI_CHAR, names, NAME_SIZE, MPI_CHAR, 0, MPI_COMM_WORLD);
    for (int i = 0; i < size && rank == 0; i++)
        printf("%s%s%s", i == 0 ? "stand: " : "", names[i], i + 1 < size ? " " : "\n");
    for (MPI_Barrier(MPI_COMM_WORLD); sums[1] > 0; sum_up(sums))
        rescue();
    pthread_join(thread, NULL);
}

int main(int argc, char **argv)
{
    int level;
    MPI_Init_thread(&argc, &argv, MPI_THREAD_MULTIPLE, &level);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    for (int i = 1; i + 2 < argc; i += 3) {
        bytes = atoi(argv[i + 1]);
        if (level != MPI_THREAD_MULTIPLE || size > RANKS_MAX || bytes > BYTES_MAX)
            MPI_Abort(MPI_COMM_WORLD, 2);
        watch(argv[i], atoi(argv[i + 2]));
    }
    MPI_Finalize();
    return 0;
}
