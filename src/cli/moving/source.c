/* A replica's side of Redis' replication (source.h). */
#define _GNU_SOURCE /* fallocate */
#include "cli/moving/source.h"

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
    ANSWER_MS = 10000,
    PULSE_MS = 100,
    CHUNK_SIZE = 256 << 10,
    MARK_SIZE = 40,
    LINE_SIZE = 512,
};

/* --- questions --- */

/* False after an error too; the answer is freed then, or when `out` is NULL. */
static bool ask(struct resp_client *client, int count, const char *const *words, struct resp_value *out, char *why)
{
    struct resp_value answer;
    int status = resp_client_command(client, count, words, &answer);
    bool good = status == OK && !resp_value_is_error(&answer);
    if (status != OK)
        snprintf(why, SOURCE_WHY_SIZE, "the source does not answer %s: %s", words[0], error_text(status));
    else if (!good && strncmp(answer.text, "NOAUTH", 6) == 0)
        snprintf(why, SOURCE_WHY_SIZE, "the source wants a password; put it into IMPORT_AUTH or the URL");
    else if (!good)
        snprintf(why, SOURCE_WHY_SIZE, "the source refuses %s: %s", words[0], answer.text);
    if (good && out != NULL)
        *out = answer;
    else
        resp_value_free(&answer);
    return good;
}

static struct resp_client *log_in(const struct source *source, char *why)
{
    struct resp_client *client = NULL;
    bool named = source->user[0] != '\0';
    const char *words[] = {"AUTH", named ? source->user : source->password, source->password};
    if (resp_client_connect(&client, source->reach, source->address, ANSWER_MS, why, SOURCE_WHY_SIZE) == OK &&
        ((!named && source->password[0] == '\0') || ask(client, 2 + named, words, NULL, why)))
        return client;
    resp_client_close(client);
    return NULL;
}

static int64_t figure(const struct resp_value *info, const char *name)
{
    const char *line = info->text != NULL ? strstr(info->text, name) : NULL;
    return line != NULL ? strtoll(line + strlen(name), NULL, 10) : 0;
}

bool source_state(const struct source *source, struct source_state *out, char why[SOURCE_WHY_SIZE])
{
    struct resp_value info = {0};
    struct resp_client *client = log_in(source, why);
    bool answered = client != NULL && ask(client, 1, (const char *[]){"INFO"}, &info, why);
    resp_client_close(client);
    out->offset = figure(&info, "\nmaster_repl_offset:");
    out->sharded = figure(&info, "\ncluster_enabled:") != 0;
    out->is_lockstep = info.text != NULL && strstr(info.text, "\nlockstep_version:") != NULL;
    out->dropped = figure(&info, "\nexpired_keys:") + figure(&info, "\nevicted_keys:") +
                   figure(&info, "\nexpired_fields:") + figure(&info, "\nexpired_subkeys:");
    for (unsigned db = 0; db < KV_DATABASES; db++) {
        char name[32];
        snprintf(name, sizeof name, "\ndb%u:keys=", db);
        out->keys[db] = figure(&info, name);
    }
    resp_value_free(&info);
    return answered;
}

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
    source->link = log_in(source, source->why);
    if (source->link == NULL)
        return false;
    /* Valkey sends fields' deadlines only to who says to know them; Redis refuses the word. */
    (void)ask(source->link, 3, (const char *[]){"REPLCONF", "version", "9.0.0"}, NULL, source->why);
    return ask(source->link, 5, (const char *[]){"REPLCONF", "capa", "eof", "capa", "psync2"}, NULL, source->why) &&
           send_offset(source, "PSYNC", history, offset) && receive_line(source, answer);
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
    static uint8_t bytes[CHUNK_SIZE];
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
        size += count;
        if (moving_progress_due())
            moving_say("receiving: %" PRId64 " MiB", size >> 20);
    }
    return spool;
}

/* --- the thread --- */

/* Until the link fails. */
static void receive_writes(struct source *source)
{
    static uint8_t bytes[CHUNK_SIZE];
    uint64_t told_ns = 0, heard_ns = uv_hrtime();
    while (!source->closing && uv_hrtime() - heard_ns < SILENCE_MS * NS_PER_MS) {
        if (uv_hrtime() - told_ns >= PULSE_MS * NS_PER_MS) {
            (void)send_offset(source, "REPLCONF", "ACK", source->applied);
            told_ns = uv_hrtime();
        }
        ssize_t count = receive(source, bytes, sizeof bytes, PULSE_MS);
        if (count < 0)
            return;
        moving_spool_write(source->spool, span_of(bytes, (size_t)count));
        source->received += count;
        heard_ns = count > 0 ? uv_hrtime() : heard_ns;
    }
}

static bool resume(struct source *source)
{
    char answer[LINE_SIZE];
    for (uint64_t since_ns = uv_hrtime(); !source->closing && uv_hrtime() - since_ns < (uint64_t)source->patience_ns;
         uv_sleep(PULSE_MS)) {
        if (!ask_psync(source, source->history, source->received + 1, answer))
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

static void *run_receiver(void *context)
{
    struct source *source = context;
    do
        receive_writes(source);
    while (resume(source));
    resp_client_close(source->link);
    source->lost = true;
    return NULL;
}

/* --- its user --- */

int source_open(struct source *source)
{
    struct source_state state;
    char line[LINE_SIZE];
    if (!source_state(source, &state, source->why))
        moving_fail("%s", source->why);
    if (state.is_lockstep)
        moving_fail("%s is lockstep, and --from names a Redis; between clusters, export a file", source->address);
    if (state.sharded)
        moving_fail("%s is one shard of a Redis Cluster, which cannot be followed as a whole", source->address);
    source->spool = moving_spool();
    moving_say("waiting for a snapshot of %s", source->address);
    if (!ask_psync(source, "?", -1, line))
        moving_fail("%s", source->why);
    if (sscanf(line, "+FULLRESYNC %40s %" SCNd64, source->history, &source->first_offset) != 2)
        moving_fail("the source refuses PSYNC: %s; import a file of it instead", line + 1);
    if (!receive_line(source, line))
        moving_fail("%s", source->why);
    int snapshot = receive_snapshot(source, line);
    source->received = source->first_offset;
    moving_require_memory(pthread_create(&source->receiver, NULL, run_receiver, source) == 0);
    return snapshot;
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
