/* A replica's side of Redis' replication (source.h). */
#define _GNU_SOURCE /* fallocate */
#include "tools/moving/source.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <uv.h>

#include "base/error.h"
#include "base/time.h"

enum {
    SILENCE_MS = 60000, /* Redis' repl-timeout; it sends something every ten seconds */
    AWAIT_MS = 5,
    CHUNK_SIZE = 256 << 10,
    MARK_SIZE = 40,
    LINE_SIZE = 512,
};

/* --- the link, on which what follows PSYNC is not all RESP --- */

/* 0 when nothing has come in that time, -1 when nothing will. */
static ssize_t receive(const struct source *source, void *to, size_t size, int timeout_ms)
{
    struct pollfd link = {.fd = resp_client_descriptor(source->link), .events = POLLIN};
    for (;;) { /* reading comes first: TLS may hold bytes of which the poll knows nothing */
        ssize_t count = wire_receive(link.fd, resp_client_tls(source->link), to, size);
        if (count >= 0 || (errno != EAGAIN && errno != EINTR))
            return count > 0 ? count : -1;
        if (poll(&link, 1, timeout_ms) == 0)
            return 0;
    }
}

/* Passes over the empty lines by which Redis shows that it lives while it prepares a snapshot. */
static bool receive_line(struct source *source, char line[LINE_SIZE])
{
    size_t size = 0;
    for (char byte; size < LINE_SIZE - 1 && receive(source, &byte, 1, SILENCE_MS) > 0;) {
        line[size] = '\0';
        if (byte == '\n' && size > 0)
            return true;
        if (byte != '\n' && byte != '\r')
            line[size++] = byte;
    }
    snprintf(source->why, sizeof source->why, "the source has closed the connection or is silent; its log may say why");
    return false;
}

static bool send_offset(struct source *source, const char *command, const char *word, int64_t offset)
{
    char digits[24];
    snprintf(digits, sizeof digits, "%" PRId64, offset);
    return resp_client_append(source->link, 3, (const char *[]){command, word, digits}, NULL) == OK &&
           resp_client_flush(source->link) == OK;
}

/* On a new link. */
static bool ask_psync(struct source *source, const char *history, int64_t offset, char answer[LINE_SIZE])
{
    resp_client_close(source->link);
    source->link = source_log_in(source, source_address(source), source->why);
    if (source->link == NULL)
        return false;
    /* Valkey sends fields' deadlines only to who says to know them; Redis refuses the word. */
    (void)source_ask(source->link, (const char *[]){"REPLCONF", "version", "9.0.0", NULL}, NULL, source->why);
    const char *const capabilities[] = {"REPLCONF", "capa", "eof", "capa", "psync2", NULL};
    return source_ask(source->link, capabilities, NULL, source->why) && send_offset(source, "PSYNC", history, offset) &&
           receive_line(source, answer);
}

static bool cut_mark(int spool, int64_t size, const char *mark)
{
    char end[MARK_SIZE];
    return pread(spool, end, MARK_SIZE, size - MARK_SIZE) == MARK_SIZE && memcmp(end, mark, MARK_SIZE) == 0 &&
           ftruncate(spool, size - MARK_SIZE) == 0;
}

/* Its head is "$SIZE", or "$EOF:MARK"; behind that mark Redis waits for an acknowledgement. */
static int receive_snapshot(struct source *source, const char *head)
{
    uint8_t bytes[CHUNK_SIZE];
    const char *mark = strncmp(head, "$EOF:", 5) == 0 && strlen(head) == 5 + MARK_SIZE ? head + 5 : NULL;
    int64_t whole = mark != NULL ? INT64_MAX : strtoll(head + 1, NULL, 10);
    if (head[0] != '$' || whole <= 0)
        moving_fail("the source sends no snapshot, but %s", moving_quoted(span_string(head)));
    int spool = moving_spool();
    for (int64_t size = 0; size < whole && (mark == NULL || !cut_mark(spool, size, mark));) {
        ssize_t count = receive(source, bytes, whole - size < CHUNK_SIZE ? (size_t)(whole - size) : CHUNK_SIZE,
                                SILENCE_MS);
        if (count <= 0)
            moving_fail("the source's snapshot breaks off after %" PRId64 " bytes; its log may say why", size);
        moving_spool_write(spool, span_of(bytes, (size_t)count));
        source->snapshot_size = size += count;
    }
    return spool;
}

/* --- the thread --- */

/* Until the link fails. */
static void receive_writes(struct source *source)
{
    uint8_t bytes[CHUNK_SIZE];
    uint64_t told_ns = 0, heard_ns = uv_hrtime();
    while (!source->closing && uv_hrtime() - heard_ns < SILENCE_MS * NS_PER_MS) {
        if (uv_hrtime() - told_ns >= SOURCE_PULSE_MS * NS_PER_MS) {
            (void)send_offset(source, "REPLCONF", "ACK", source->applied);
            told_ns = uv_hrtime();
        }
        ssize_t count = receive(source, bytes, sizeof bytes, SOURCE_PULSE_MS);
        if (count < 0)
            return;
        moving_spool_write(source->spool, span_of(bytes, (size_t)count));
        source->received += count;
        heard_ns = count > 0 ? uv_hrtime() : heard_ns;
    }
}

/* After a failover in a Redis Cluster, the new master goes on with the same writes at the same offsets. */
static bool find_master(struct source *source)
{
    for (uint32_t i = 0; i < source->address_count && !source->closing; i++) {
        uint32_t place = (source->current + i) % source->address_count;
        if (source_is_master(source, source->addresses[place], source->why)) {
            source->current = place;
            return true;
        }
    }
    return false;
}

static bool resume(struct source *source)
{
    char answer[LINE_SIZE];
    for (uint64_t since_ns = uv_hrtime(); !source->closing && uv_hrtime() - since_ns < (uint64_t)source->patience_ns;
         uv_sleep(SOURCE_PULSE_MS)) {
        if ((source->sharded && !find_master(source)) ||
            !ask_psync(source, source->history, source->received + 1, answer))
            continue;
        if (strncmp(answer, "+CONTINUE", 9) == 0) {
            (void)sscanf(answer, "+CONTINUE %40s", source->history);
            return true;
        }
        snprintf(source->why, sizeof source->why, "the connection broke, and %s",
                 answer[0] == '+' ? "it no longer has the writes since then (repl-backlog-size)" : answer);
        if (answer[0] == '+')
            break;
    }
    return false;
}

static void synchronise(struct source *source)
{
    char line[LINE_SIZE];
    if (!ask_psync(source, "?", -1, line))
        moving_fail("%s: %s", source_address(source), source->why);
    if (sscanf(line, "+FULLRESYNC %40s %" SCNd64, source->history, &source->first_offset) != 2)
        moving_fail("the source refuses PSYNC: %s; import a file of it instead", line + 1);
    if (!receive_line(source, line))
        moving_fail("%s: %s", source_address(source), source->why);
    source->snapshot = receive_snapshot(source, line);
    source->received = source->first_offset;
    source->has_snapshot = true;
}

static void *run_receiver(void *context)
{
    struct source *source = context;
    synchronise(source);
    do
        receive_writes(source);
    while (resume(source));
    resp_client_close(source->link);
    source->lost = true;
    return NULL;
}

/* --- its user --- */

void source_open(struct source *source)
{
    source->spool = moving_spool();
    moving_say("waiting for a snapshot of %s", source_address(source));
    moving_require_memory(pthread_create(&source->receiver, NULL, run_receiver, source) == 0);
}

int source_snapshot(struct source *source)
{
    for (; !source->has_snapshot; uv_sleep(AWAIT_MS))
        if (source->snapshot_size > 0 && moving_progress_due())
            moving_say("receiving from %s: %" PRId64 " MiB", source_address(source), source->snapshot_size >> 20);
    return source->snapshot;
}

bool source_read(struct source *source, struct buffer *out)
{
    int64_t size = source->received - source->first_offset - source->read_size;
    if (size == 0)
        return false;
    size = size < CHUNK_SIZE ? size : CHUNK_SIZE;
    uint8_t *to = buffer_grow(out, (size_t)size);
    moving_require_memory(to != NULL);
    if (pread(source->spool, to, (size_t)size, source->read_size) != size)
        moving_fail("cannot read a temporary file: %s", strerror(errno));
    int64_t chunk = source->read_size / CHUNK_SIZE;
    source->read_size += size;
    if (source->read_size / CHUNK_SIZE > chunk) /* a file system that cannot just keeps it */
        (void)fallocate(source->spool, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, chunk * CHUNK_SIZE, CHUNK_SIZE);
    return true;
}

void source_close(struct source *source)
{
    source->closing = true;
    pthread_join(source->receiver, NULL);
    close(source->spool);
}
