/* Copies a running Redis, and repeats its writes in the cluster (import.h). A transaction of the source, which is also
 * how a script's effects come, lies inside one of the cluster.
 *
 * The masters of a Redis Cluster are followed side by side. Their writes have no common order, and need none as long as
 * each slot stays with its master. So the import stops if one moves. */
#include <math.h>
#include <poll.h>
#include <signal.h>
#include <termios.h>
#include <unistd.h>

#include "base/time.h"
#include "tools/moving/import.h"
#include "host/real/clock.h"

enum { IDLE_MS = 5, CLOCK_AHEAD_MS_MAX = 2000, RATE_BYTES_MIN = 128 << 10 };

struct following {
    struct shard shard;
    struct source *source;
    struct rdb_file snapshot;
    char name[SOURCE_ADDRESS_SIZE + 32]; /* of the snapshot */

    struct buffer bytes; /* of the source's writes, from `taken` on not yet repeated */
    size_t taken;
    struct aof_scan scan;
    struct request_words words;
    int64_t offset, until; /* the first is that of `taken`, the second that of the switch */
    struct source_state at_switch;
};

struct followings {
    struct following *first, *end;
};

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

void import_ignore_early_enter(void)
{
    if (tcgetpgrp(STDIN_FILENO) == getpgrp())
        tcflush(STDIN_FILENO, TCIFLUSH);
}

bool import_is_switch_asked(void)
{
    char byte;
    if (poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, 0) > 0 && read(STDIN_FILENO, &byte, 1) == 1 &&
        byte == '\n')
        switch_asked = true;
    return switch_asked;
}

/* --- forecasting the switch --- */

/* The switch repeats the writes that are left, and then takes a few steps whose time does not depend on the data. */
struct forecast {
    int64_t steps_ns;
    int64_t bytes, bytes_ns; /* so many have lately taken so long to be written */
};

/* Takes those steps, without their effects. */
static int64_t rehearse_switch(struct import *import, struct followings all)
{
    int64_t began_ns = clock_monotone_ns();
    char why[SOURCE_WHY_SIZE];
    for (int turn = 0; turn < 2; turn++) {
        for (const struct following *each = all.first; each < all.end; each++)
            (void)source_state(each->source, &(struct source_state){0}, why);
        (void)remote_count_all(import->batch.remote);
    }
    batch_rehearse_close(&import->batch);
    return clock_monotone_ns() - began_ns + SOURCE_PULSE_MS * NS_PER_MS;
}

/* Small amounts say more about the latency than about the rate. */
static void note_rate(struct forecast *forecast, int64_t bytes, int64_t took_ns)
{
    if (bytes < RATE_BYTES_MIN)
        return;
    forecast->bytes = forecast->bytes / 2 + bytes;
    forecast->bytes_ns = forecast->bytes_ns / 2 + took_ns;
}

static int64_t bytes_behind(struct followings all)
{
    int64_t behind = 0;
    for (const struct following *each = all.first; each < all.end; each++)
        behind += each->source->received - each->offset;
    return behind;
}

/* In seconds, rounded up to a tenth. */
static double switch_seconds(const struct forecast *forecast, int64_t behind)
{
    double ns_a_byte = forecast->bytes > 0 ? (double)forecast->bytes_ns / (double)forecast->bytes : 0;
    return ceil(10 * ((double)forecast->steps_ns + (double)behind * ns_a_byte) / (double)NS_PER_S) / 10;
}

/* --- copying --- */

static void refuse_moved_slots(const struct following *following)
{
    if (!following->shard.alone &&
        memcmp(&following->shard.slots, &following->source->slots, sizeof(struct slots)) != 0)
        moving_fail("%s has a key of a slot that was not its own when the import began. " SOURCE_SLOTS_MOVE,
                    source_address(following->source));
}

static void copy_snapshots(struct import *import, struct followings all, struct forecast *forecast)
{
    for (struct following *each = all.first; each < all.end; each++)
        source_open(each->source);
    for (struct following *each = all.first; each < all.end; each++) {
        snprintf(each->name, sizeof each->name, "the snapshot of %s", source_address(each->source));
        rdb_file_open(&each->snapshot, each->name, moving_map(each->name, source_snapshot(each->source)));
        import_check_snapshot(&each->shard, &each->snapshot);
        refuse_moved_slots(each);
    }
    import_begin_writing(import);
    for (struct following *each = all.first; each < all.end; each++) {
        int64_t began_ns = clock_monotone_ns();
        import_copy_snapshot(&each->shard, &each->snapshot);
        note_rate(forecast, each->source->snapshot_size, clock_monotone_ns() - began_ns);
        moving_unmap(each->snapshot.bytes);
        each->shard.db = each->snapshot.stream_db;
        each->offset = each->source->first_offset;
    }
    import_end_snapshots(import);
}

/* --- following --- */

/* Reads more of a source's writes. False if there are none now. */
static bool refill(struct following *following)
{
    struct aof_scan *scan = &following->scan;
    enum request_status status;
    if (following->taken > 0) {
        buffer_consume(&following->bytes, following->taken);
        scan->scanned -= following->taken;
        scan->settled -= following->taken;
        following->taken = 0;
    }
    if (!source_read(following->source, &following->bytes))
        return false;
    while ((status = aof_scan_next(scan, buffer_span(&following->bytes))) == REQUEST_WHOLE)
        continue;
    if (status == REQUEST_INVALID)
        moving_fail("%s sends something that is no command", source_address(following->source));
    return true;
}

/* Takes the next command, unless it lies behind that offset or in a transaction that has not arrived whole. */
static bool take_command(struct following *following, int64_t until)
{
    size_t size = following->scan.settled - following->taken;
    if (size == 0 || following->offset >= until)
        return false;
    struct span rest = span_of(following->bytes.data + following->taken, size);
    bool taken = aof_take(&rest, &following->words);
    following->taken += size - rest.size;
    following->offset += (int64_t)(size - rest.size);
    return taken;
}

/* False if the source has sent nothing new. */
static bool repeat_some(struct following *following)
{
    struct request_words *words = &following->words;
    struct batch *batch = &following->shard.import->batch;
    bool more = following->offset < following->until && refill(following);
    while (take_command(following, following->until)) {
        if (request_says(words, 0, "MULTI") || request_says(words, 0, "EXEC"))
            batch->indivisible = request_says(words, 0, "MULTI");
        import_command(&following->shard, words);
        refuse_moved_slots(following);
        batch_divide(batch);
    }
    return more;
}

/* Asks every source where it stands, and then follows none further than that. False if one does not say. */
static bool fix_switch(struct followings all)
{
    char why[SOURCE_WHY_SIZE] = "it is behind what it has sent";
    for (struct following *each = all.first; each < all.end; each++) {
        if (source_state(each->source, &each->at_switch, why) && each->at_switch.offset >= each->offset)
            continue;
        if (moving_progress_due())
            moving_say("cannot switch yet: %s does not say where it stands: %s", source_address(each->source), why);
        return false;
    }
    for (struct following *each = all.first; each < all.end; each++)
        each->until = each->at_switch.offset;
    return true;
}

static int64_t writes_of(struct followings all)
{
    int64_t writes = 0;
    for (const struct following *each = all.first; each < all.end; each++)
        writes += each->shard.writes;
    return writes;
}

/* Returns NULL when all sources have been followed up to the switch, or a source that is lost before. */
static const struct source *follow(struct import *import, struct followings all, struct forecast *forecast)
{
    bool switching = false;
    for (int64_t said = 0;;) {
        bool any = false, done = true;
        const struct source *lost = NULL;
        int64_t began_ns = clock_monotone_ns(), bytes = 0;
        for (struct following *each = all.first; each < all.end; each++) {
            int64_t offset = each->offset;
            bool was_lost = each->source->lost, more = repeat_some(each);
            any |= more;
            done &= each->offset >= each->until;
            lost = was_lost && !more && each->offset < each->until ? each->source : lost;
            bytes += each->offset - offset;
        }
        batch_commit(&import->batch);
        note_rate(forecast, bytes, clock_monotone_ns() - began_ns);
        for (struct following *each = all.first; each < all.end; each++)
            each->source->applied = each->offset;
        if (done || lost != NULL)
            return lost;
        switching = switching || (import_is_switch_asked() && fix_switch(all));
        if (writes_of(all) > said && moving_progress_due()) {
            int64_t behind = bytes_behind(all);
            moving_say("following: %" PRId64 " writes, %" PRId64 " bytes behind; a switch should take about %.1f s",
                       said = writes_of(all), behind, switch_seconds(forecast, behind));
        }
        if (!any)
            poll(NULL, 0, IDLE_MS);
    }
}

/* --- switching --- */

static void compare_with_sources(struct import *import, struct followings all)
{
    int64_t keys[KV_DATABASES] = {0};
    for (const struct following *each = all.first; each < all.end; each++)
        for (size_t db = 0; db < KV_DATABASES; db++)
            keys[db] += each->at_switch.keys[db];
    bool exact = import->unsupported.count == 0;
    import_compare_counts(import, keys, exact);
    moving_say("switching: writes followed %" PRId64 "%s", writes_of(all), exact ? "; the counts agree" : "");
}

/* An answer of PEXPIRETIME, or of HPEXPIRETIME for one field. */
static bool has_expired(const struct resp_value *answer, int64_t now_ms)
{
    enum { GONE = -2 };
    const struct resp_value *deadline = answer->count > 0 ? &answer->items[0] : answer;
    return deadline->type == ':' &&
           (deadline->integer == GONE || (deadline->integer >= 0 && deadline->integer <= now_ms));
}

/* Does a command only delete keys or fields that the cluster lacks, or whose deadlines are over at `now_ms`? */
static bool deletes_expired(const struct shard *shard, const struct request_words *words, int64_t now_ms)
{
    struct remote *remote = shard->import->batch.remote;
    struct resp_value answers;
    bool of_fields = request_says(words, 0, "HDEL");
    if (shard->db >= KV_DATABASES || !(of_fields || request_says(words, 0, "DEL") || request_says(words, 0, "UNLINK")))
        return false;
    for (uint64_t since_ns = 0;; remote_pause(remote, &since_ns)) {
        requests_add(&remote->requests, "SELECT %d", shard->db);
        for (size_t i = 1 + of_fields; i < words->count; i++) {
            if (of_fields)
                requests_add(&remote->requests, "HPEXPIRETIME %b FIELDS 1 %b", words->at[1], words->at[i]);
            else
                requests_add(&remote->requests, "PEXPIRETIME %b", words->at[i]);
        }
        if (remote_try(remote, &answers)) /* WRONGTYPE is an answer too: a client has replaced the key */
            break;
    }
    bool expired = !resp_value_is_error(answer_at(&answers, 0));
    for (size_t i = 1; i < answers.count; i++)
        expired = expired && has_expired(&answers.items[i], now_ms);
    resp_value_free(&answers);
    return expired;
}

/* A replica cannot tell its master's expiries from a client's DEL. But nothing is lost by leaving out the deletion of
 * what has expired in the cluster too. A replica's clock that is far ahead would make living keys seem expired. */
static bool is_late_at_replica(struct following *following, int64_t replica_ms)
{
    struct shard *shard = &following->shard;
    int64_t latest_ms = clock_wall_ns() / NS_PER_MS + CLOCK_AHEAD_MS_MAX;
    int64_t now_ms = replica_ms < latest_ms ? replica_ms : latest_ms;
    import_note_select(shard, &following->words);
    return import_is_write(&following->words) && !deletes_expired(shard, &following->words, now_ms);
}

/* How many writes of clients the source has taken since the switch; -1 when it does not say. */
static int64_t late_writes(struct following *following)
{
    struct source_state now;
    char why[SOURCE_WHY_SIZE];
    if (!source_state(following->source, &now, why))
        return -1;
    bool of_replica = following->at_switch.is_replica || now.is_replica;
    int64_t late = of_replica ? 0 : following->at_switch.dropped - now.dropped;
    while (following->offset < now.offset) {
        bool lost = following->source->lost;
        if (take_command(following, now.offset))
            late += of_replica ? is_late_at_replica(following, now.time_ms) : import_is_write(&following->words);
        else if (refill(following))
            continue;
        else if (lost)
            return -1;
        else
            poll(NULL, 0, IDLE_MS);
    }
    return late > 0 ? late : 0;
}

static void leave_sources(struct import *import, struct followings all)
{
    int64_t late = 0;
    for (struct following *each = all.first; each < all.end; each++) {
        int64_t count = late_writes(each);
        if (count < 0)
            moving_say("the source %s is gone, and cannot say whether it took writes after the switch",
                       source_address(each->source));
        late += count > 0 ? count : 0;
        each->source->closing = true;
    }
    if (late > 0) {
        batch_begin(&import->batch, false);
        moving_fail(
            "the cluster holds the source's state at the switch, but the source has taken writes since: %" PRId64
            ". Stop its writers before the next switch",
            late);
    }
    for (struct following *each = all.first; each < all.end; each++)
        source_close(each->source);
}

void import_follow(struct import *import, const struct source *named)
{
    uint32_t count;
    struct source *sources = source_find_shards(named, &count);
    struct followings all = {.first = moving_allocate(count * sizeof *all.first)};
    all.end = all.first + count;
    for (uint32_t i = 0; i < count; i++) {
        all.first[i] = (struct following){.shard = {import, sources[i].slots, .alone = count == 1},
                                          .source = &sources[i],
                                          .bytes.heap = moving_heap(),
                                          .until = INT64_MAX};
        if (!import->unsupported.skip)
            source_find_unsupported(&sources[i], &import->unsupported);
    }
    unsupported_refuse(&import->unsupported);
    struct forecast forecast = {0};
    copy_snapshots(import, all, &forecast);
    forecast.steps_ns = rehearse_switch(import, all);
    import_ignore_early_enter();
    moving_say("a switch should take about %.1f s", switch_seconds(&forecast, bytes_behind(all)));
    moving_say("following. To switch: stop the source's writers, then press Enter or `kill -USR1 %d`", (int)getpid());
    const struct source *lost = follow(import, all, &forecast);
    if (lost != NULL)
        moving_fail("the source is lost: %s: %s. The cluster has all writes that were received", source_address(lost),
                    lost->why);
    compare_with_sources(import, all);
    batch_close(&import->batch);
    leave_sources(import, all);
}
