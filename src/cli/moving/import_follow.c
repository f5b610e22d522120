/* Repeats the writes of a running Redis in the cluster (import.h). A transaction of the source, which is also how a
 * script's effects come, lies inside one of the cluster. */
#include <poll.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

#include "cli/moving/import.h"

enum { IDLE_MS = 5 };

static _Atomic bool switch_asked;

static void ask_switch(int number)
{
    (void)number;
    switch_asked = true;
}

void import_await_switch(void)
{
    sigaction(SIGUSR1, &(struct sigaction){.sa_handler = ask_switch, .sa_flags = SA_RESTART}, NULL);
    signal(SIGTTIN, SIG_IGN); /* in the background, reading fails and does not stop the process */
}

static bool is_switch_asked(void)
{
    char byte;
    if (poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, 0) > 0 && read(STDIN_FILENO, &byte, 1) == 1 &&
        byte == '\n')
        switch_asked = true;
    return switch_asked;
}

/* The next command among the bytes that are here, unless it lies behind that offset. */
static bool take_command(struct following *following, int64_t until)
{
    size_t size = following->bytes.size - following->taken;
    if (size == 0 || following->offset >= until)
        return false;
    struct span rest = span_of(following->bytes.data + following->taken, size);
    if (!request_take(&rest, &following->words))
        return false;
    following->taken += size - rest.size;
    following->offset += (int64_t)(size - rest.size);
    return true;
}

/* Reads more bytes, or waits a moment. False when none will come. */
static bool refill(struct following *following)
{
    bool lost = following->source->lost;
    buffer_consume(&following->bytes, following->taken);
    following->taken = 0;
    if (source_read(following->source, &following->bytes))
        return true;
    poll(NULL, 0, IDLE_MS);
    return !lost;
}

static bool is_write(const struct request_words *words)
{
    static const char *const others[] = {"PING", "REPLCONF", "SELECT", "MULTI", "EXEC", "PUBLISH", "SPUBLISH"};
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        if (request_says(words, 0, others[i]))
            return false;
    return true;
}

/* Redis makes an approximate trim exact for its replicas, and leaves its LIMIT, which no client may say then. */
static void drop_trim_limit(struct request_words *words)
{
    for (size_t at = 2; at + 1 < words->count;) {
        if (request_says(words, at, "LIMIT")) {
            words->count -= 2;
            memmove(words->at + at, words->at + at + 2, (words->count - at) * sizeof *words->at);
        } else if (request_says(words, at, "MAXLEN") || request_says(words, at, "MINID")) {
            at += request_says(words, at + 1, "=") ? 3 : 2;
        } else if (request_says(words, at, "NOMKSTREAM")) {
            at++;
        } else {
            return;
        }
    }
}

/* Its payload may be large, or have deadlines inside. */
static void repeat_restore(struct following *following)
{
    const struct request_words *words = &following->words;
    struct rdb_record record = {.name = words->at[1], .db = following->db, .idle_s = -1, .frequency = -1};
    struct rdb_reader reader;
    int64_t ms, from_ms = 1000 * (int64_t)time(NULL);
    if (!number_parse_i64(words->at[2], &ms) || !rdb_open_payload(words->at[3], &reader))
        moving_fail("the source has restored %s from a payload of an unknown version", moving_quoted(record.name));
    for (size_t i = 4; i < words->count; i++)
        from_ms = request_says(words, i, "ABSTTL") ? 0 : from_ms;
    record.deadline_ms = ms == 0 || ms > KV_NEVER - from_ms ? KV_NEVER : from_ms + ms;
    record.tag = (unsigned)rdb_read_unsigned(&reader, 1);
    record.version = reader.version;
    record.value = reader.rest;
    import_value(following->import, &record);
}

/* XREADGROUP comes as an XCLAIM that moves the group on. Redis 7.0 leaves out the count of entries read, so the group's
 * lag would stay too high for good. An unknown count is found again at the stream's end; later sources send it next. */
static void forget_entries_read(struct requests *writes, const struct request_words *words)
{
    enum { ID = 5, DELIVERIES = 9, LAST_ID = 13 };
    if (request_says(words, 0, "XCLAIM") && words->count == LAST_ID + 1 && request_says(words, DELIVERIES, "1") &&
        span_equal(words->at[ID], words->at[LAST_ID]))
        requests_add(writes, "XGROUP SETID %b %b %b", words->at[1], words->at[2], words->at[ID]);
}

static void repeat_write(struct following *following)
{
    struct request_words *words = &following->words;
    struct batch *batch = &following->import->batch;
    char digits[NUMBER_INTEGER_SIZE_MAX];
    following->writes++;
    if (request_says(words, 0, "RESTORE") && words->count >= 4) {
        repeat_restore(following);
        return;
    }
    if (request_says(words, 0, "XADD") || request_says(words, 0, "XTRIM"))
        drop_trim_limit(words);
    import_hold(following->import, words, digits);
    batch_select(batch, following->db);
    for (size_t i = 0; i < words->count; i++)
        requests_put(&batch->writes, "%b", words->at[i]);
    requests_end(&batch->writes);
    forget_entries_read(&batch->writes, words);
}

/* Repeats what is here. A transaction that is not whole yet stays in the batch, with what came before it. */
static void repeat_some(struct following *following, int64_t until)
{
    const struct request_words *words = &following->words;
    struct batch *batch = &following->import->batch;
    while (take_command(following, until)) {
        if (is_write(words))
            repeat_write(following);
        else if (request_says(words, 0, "SELECT") && words->count == 2)
            (void)number_parse_i64(words->at[1], &following->db);
        else if (request_says(words, 0, "MULTI") || request_says(words, 0, "EXEC"))
            batch->indivisible = request_says(words, 0, "MULTI");
        batch_divide(batch);
    }
    if (!batch->indivisible) {
        batch_commit(batch);
        following->source->applied = following->offset;
    }
}

/* The source's offset now; INT64_MAX when it cannot be asked. */
static int64_t switch_offset(struct following *following)
{
    char why[SOURCE_WHY_SIZE];
    if (source_state(following->source, &following->at_switch, why) && following->at_switch.offset >= following->offset)
        return following->at_switch.offset;
    if (moving_progress_due())
        moving_say("cannot switch yet: the source does not say where it stands");
    return INT64_MAX;
}

bool import_follow(struct following *following)
{
    struct batch *batch = &following->import->batch;
    int64_t until = INT64_MAX, said = 0;
    buffer_init(&following->bytes, moving_heap());
    following->offset = following->source->first_offset;
    while (following->offset < until && refill(following)) {
        repeat_some(following, until);
        if (until == INT64_MAX && is_switch_asked())
            until = switch_offset(following);
        if (following->writes > said && moving_progress_due()) {
            said = following->writes;
            moving_say("following: %" PRId64 " writes, %" PRId64 " bytes behind", said,
                       following->source->received - following->offset);
        }
    }
    requests_clear(&batch->writes); /* half a transaction, if the source is lost */
    batch->indivisible = false;
    return following->offset >= until;
}

int64_t import_late_writes(struct following *following)
{
    struct source_state now;
    char why[SOURCE_WHY_SIZE];
    if (!source_state(following->source, &now, why))
        return -1;
    int64_t late = following->at_switch.dropped - now.dropped;
    while (following->offset < now.offset) {
        if (take_command(following, now.offset))
            late += is_write(&following->words);
        else if (!refill(following))
            return -1;
    }
    return late > 0 ? late : 0;
}
