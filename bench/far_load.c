/* The loads of cost/far.py that `lockstep bench` does not have. Each prints a line like that of `lockstep bench -q`.
 *
 *   far_load echo SECONDS PORT TARGET          round trips of a byte through a relay from PORT to TARGET
 *   far_load sync SECONDS FILE                 writes of one block, each followed by fdatasync
 *   far_load waitaof SECONDS PORT CONNECTIONS  SETs at a Valkey, each until it is on its disk and on a replica's
 *
 * A replica reports what it has synced only when it is asked, and once a second. WAITAOF asks once, and that question
 * arrives together with the SET, before the sync. So WAIT comes first, after which WAITAOF's question is in time. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>

#include "tools/bench/bench_histogram.h"
#include "host/real/clock.h"
#include "loopback.h"

enum { KEYS = 100000, VALUE_SIZE = 100, BLOCK_SIZE = 4096, CONNECTIONS_MAX = 512, SILENCE_MS = 10000 };
enum { WARM_SHARE = 5, REPLY_LINES = 5 }; /* +OK, the number from WAIT, and WAITAOF's array of two */

static struct bench_histogram latencies;
static int64_t warm_ns, end_ns;

static void start(double seconds)
{
    int64_t length_ns = (int64_t)(seconds * (double)NS_PER_S);
    warm_ns = clock_monotone_ns() + length_ns / WARM_SHARE;
    end_ns = warm_ns + length_ns;
}

/* Counts an operation that ends now, and returns the time. */
static int64_t count(int64_t begin_ns)
{
    int64_t now_ns = clock_monotone_ns();
    if (now_ns >= warm_ns)
        bench_histogram_add(&latencies, (uint64_t)(now_ns - begin_ns));
    return now_ns;
}

static int dial(int port)
{
    int fd = loopback_dial(port);
    if (fd < 0)
        err(1, "port %d", port);
    return fd;
}

static void echo(double seconds, int port, int target)
{
    int listener = loopback_listen(target), near = dial(port), far = accept(listener, NULL, NULL);
    char byte = 0;
    start(seconds);
    for (int64_t now_ns = clock_monotone_ns(); now_ns < end_ns; now_ns = count(now_ns))
        if (send(near, &byte, 1, 0) != 1 || recv(far, &byte, 1, 0) != 1 || send(far, &byte, 1, 0) != 1 ||
            recv(near, &byte, 1, 0) != 1)
            errx(1, "the relay has closed the connection");
}

static void sync_blocks(double seconds, const char *path)
{
    static const char block[BLOCK_SIZE];
    int fd = open(path, O_WRONLY | O_CREAT, 0600);
    start(seconds);
    for (int64_t now_ns = clock_monotone_ns(); now_ns < end_ns; now_ns = count(now_ns))
        if (pwrite(fd, block, sizeof block, 0) != sizeof block || fdatasync(fd) != 0)
            err(1, "%s", path);
}

struct writer {
    int fd, lines;
    int64_t sent_ns;
};

static void send_set(struct writer *writer, int64_t now_ns)
{
    static unsigned key;
    char request[2 * VALUE_SIZE];
    int size = snprintf(request, sizeof request, "SET key:%012u %0*d\nWAIT 1 0\nWAITAOF 1 1 0\n", key++ % KEYS,
                        VALUE_SIZE, 0);
    *writer = (struct writer){.fd = writer->fd, .sent_ns = now_ns};
    if (send(writer->fd, request, (size_t)size, 0) != size)
        err(1, "send");
}

static void take_replies(struct writer *writer)
{
    char in[256];
    ssize_t size = recv(writer->fd, in, sizeof in, 0);
    if (size <= 0 || memchr(in, '-', (size_t)size) != NULL)
        errx(1, "the server has closed the connection, or answered with an error: %.*s", size > 0 ? (int)size : 0, in);
    for (ssize_t at = 0; at < size; at++)
        writer->lines += in[at] == '\n';
    if (writer->lines == REPLY_LINES)
        send_set(writer, count(writer->sent_ns));
}

static void waitaof(double seconds, int port, int connections)
{
    static struct writer writers[CONNECTIONS_MAX];
    static struct epoll_event events[CONNECTIONS_MAX];
    int loop = epoll_create1(0);
    if (connections < 1 || connections > CONNECTIONS_MAX)
        errx(2, "there can be 1 to %d connections", CONNECTIONS_MAX);
    for (struct writer *writer = writers; writer < writers + connections; writer++)
        if (epoll_ctl(loop, EPOLL_CTL_ADD, writer->fd = dial(port), &(struct epoll_event){EPOLLIN, {writer}}) != 0)
            err(1, "epoll_ctl");
    start(seconds);
    for (int i = 0; i < connections; i++)
        send_set(&writers[i], clock_monotone_ns());
    while (clock_monotone_ns() < end_ns) {
        int ready = epoll_wait(loop, events, CONNECTIONS_MAX, SILENCE_MS);
        if (ready == 0)
            errx(1, "the server has not answered for %d ms", SILENCE_MS);
        for (int i = 0; i < ready; i++)
            take_replies(events[i].data.ptr);
    }
}

int main(int argc, char **argv)
{
    if (argc == 5 && strcmp(argv[1], "echo") == 0)
        echo(atof(argv[2]), atoi(argv[3]), atoi(argv[4]));
    else if (argc == 4 && strcmp(argv[1], "sync") == 0)
        sync_blocks(atof(argv[2]), argv[3]);
    else if (argc == 5 && strcmp(argv[1], "waitaof") == 0)
        waitaof(atof(argv[2]), atoi(argv[3]), atoi(argv[4]));
    else
        errx(2, "usage: far_load echo SECONDS PORT TARGET | sync SECONDS FILE | waitaof SECONDS PORT CONNECTIONS");
    printf("ops=%.1f p50=%.1f p99=%.1f\n",
           (double)latencies.count * (double)NS_PER_S / (double)(clock_monotone_ns() - warm_ns),
           (double)bench_histogram_quantile(&latencies, 500) / 1e3,
           (double)bench_histogram_quantile(&latencies, 990) / 1e3);
    return 0;
}
