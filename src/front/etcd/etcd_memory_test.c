/* The front of a whole node, with events and responses that are together more than its heap. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "base/random.h"
#include "base/test_seed.h"
#include "front/etcd/grpc.h"
#include "front/etcd/watch/watch.h"
#include "protocol/registry.h"
#include "service/names/names_request.h"
#include "testing/node_testing.h"

extern const struct front_kind etcd_front_kind;

enum { HEAP_BYTES = 16 << 20, CLIENTS = 64, LARGE_BYTES = 300000, SMALL_BYTES = 30000, STREAMS = 10 };
enum { TURNS_MAX = 1000, FRAME_HEAD_SIZE = 9, PIECE_BYTES = 16000, WIDE_WINDOW_BYTES = 1 << 30 };

static const struct front_kind *const kind = &etcd_front_kind;
static struct machine *machine;
static struct heap *heap;
static struct etcd_front *front;
static struct client {
    void *connection;
    bool reads, closed, resumed;
    size_t heard;        /* bytes */
    struct buffer *kept; /* those bytes, unless it is NULL */
} clients[CLIENTS];

static void take_output(struct client *client)
{
    size_t size = client->reads ? kind->output(client->connection).size : 0;
    client->heard += size;
    assert_true(client->kept == NULL || buffer_append(client->kept, kind->output(client->connection).data, size));
    kind->output_sent(client->connection, size);
    client->closed = kind->closing(client->connection) && kind->output(client->connection).size == 0;
}

static void settle(void)
{
    int64_t now_ns = machine->bench->now_ns;
    for (int turns = 0, busy = true; busy; turns++) {
        assert_true(turns < TURNS_MAX);
        machine_settle(machine);
        busy = kind->turn(front, now_ns, now_ns + machine->wall_ahead_ns);
        for (void *connection; (connection = kind->next_resumed(front)) != NULL;)
            ((struct client *)kind->host_data(connection))->resumed = true;
        for (void *connection; (connection = kind->next_ready(front)) != NULL;)
            take_output(kind->host_data(connection));
        busy = busy || kind->next_ns(front) <= now_ns;
    }
}

static void pass_a_second(void)
{
    for (int i = 0; i < 20; i++) {
        machine->bench->now_ns += 50 * NS_PER_MS;
        settle();
    }
}

static void put(const char *key, size_t size)
{
    static const uint8_t value[LARGE_BYTES];
    struct buffer command = {.heap = heap};
    assert_true(names_compose_put(&command, &(struct names_put){.key = span_string(key), .value = {value, size}}));
    assert_true(ask_begin(&front->access, &(struct ask){.command = buffer_span(&command)}));
    buffer_free(&command);
    pass_a_second();
}

/* ---- clients, which watch or read the key "k" ---- */

#define BYTES(text) span_of(text, sizeof text - 1)

static void send_frame(struct client *client, uint8_t type, uint8_t flags, uint32_t stream, struct span body)
{
    uint8_t head[FRAME_HEAD_SIZE] = {[4] = flags};
    store_u32(head, __builtin_bswap32((uint32_t)body.size << 8 | type));
    store_u32(head + 5, __builtin_bswap32(stream));
    kind->receive(client->connection, span_of(head, sizeof head));
    kind->receive(client->connection, body);
}

/* The window of the connection is wide open. */
static void greet_by_grpc(struct client *client, uint32_t stream_window)
{
    uint8_t setting[6] = {0, NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE};
    store_u32(setting + 2, __builtin_bswap32(stream_window));
    kind->receive(client->connection, BYTES(NGHTTP2_CLIENT_MAGIC));
    send_frame(client, NGHTTP2_SETTINGS, 0, 0, span_of(setting, sizeof setting));
    send_frame(client, NGHTTP2_WINDOW_UPDATE, 0, 0, BYTES("\x40\0\0\0"));
}

static void range_by_grpc(struct client *client, uint32_t stream)
{
    send_frame(client, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, stream,
               BYTES("\x83\x0f\x10\020application/grpc\x04\026/etcdserverpb.KV/Range"));
    send_frame(client, NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, stream, BYTES("\0\0\0\0\3\n\1k"));
}

static void begin_watch_stream(struct client *client, uint32_t stream)
{
    send_frame(client, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, stream,
               BYTES("\x83\x0f\x10\020application/grpc\x04\031/etcdserverpb.Watch/Watch"));
}

static void range_by_json(struct client *client)
{
    kind->receive(client->connection,
                  BYTES("POST /v3/kv/range HTTP/1.1\r\nContent-Length: 14\r\n\r\n{\"key\":\"aw==\"}"));
}

static void watch_by_grpc(struct client *client, uint32_t streams)
{
    greet_by_grpc(client, WIDE_WINDOW_BYTES);
    for (uint32_t stream = 1; stream < 2 * streams; stream += 2) {
        begin_watch_stream(client, stream);
        send_frame(client, NGHTTP2_DATA, 0, stream, BYTES("\0\0\0\0\5\n\3\n\1k"));
    }
}

static void watch_by_json(struct client *client)
{
    kind->receive(client->connection, BYTES("POST /v3/watch HTTP/1.1\r\nContent-Length: 33\r\n\r\n"
                                            "{\"create_request\":{\"key\":\"aw==\"}}"));
}

static void all_read(bool reads)
{
    for (struct client *client = clients; client < clients + CLIENTS; client++) {
        client->reads = reads;
        take_output(client);
    }
    pass_a_second();
}

/* The tenth more is for framing, and is too little for an event that comes twice. */
static void assert_all_have_heard(size_t bytes, uint32_t watches)
{
    assert_int_equal(heap_refused(heap), 0);
    for (struct client *client = clients; client < clients + CLIENTS; client++)
        assert_in_range(client->heard, bytes, bytes + bytes / 10);
    assert_int_equal(front->feed->watcher_count, watches);
    assert_int_equal(watch_feed_count_behind(front->feed), 0);
}

/* ---- the tests ---- */

static void a_large_event_reaches_all_by_grpc(void **state)
{
    (void)state;
    for (int i = 0; i < CLIENTS; i++)
        watch_by_grpc(&clients[i], 1);
    all_read(true);
    put("k", LARGE_BYTES);
    assert_all_have_heard(LARGE_BYTES, CLIENTS);
}

static void small_events_reach_many_streams(void **state)
{
    (void)state;
    for (int i = 0; i < CLIENTS; i++)
        watch_by_grpc(&clients[i], STREAMS);
    all_read(true);
    put("k", SMALL_BYTES);
    assert_all_have_heard(STREAMS * SMALL_BYTES, STREAMS * CLIENTS);
}

static void a_large_event_waits_for_slow_clients_of_json(void **state)
{
    (void)state;
    for (int i = 0; i < CLIENTS; i++)
        watch_by_json(&clients[i]);
    all_read(false);
    put("k", LARGE_BYTES);
    assert_true(watch_feed_count_behind(front->feed) > 0);

    struct client late = {.reads = true}; /* it gets small events meanwhile */
    late.connection = kind->accept(front, "127.0.0.1:1", "127.0.0.1:2", &late);
    watch_by_json(&late);
    settle();
    put("k", 3000);
    assert_in_range(late.heard, 4000, 5000);
    kind->disconnected(late.connection);

    all_read(true);
    assert_all_have_heard(LARGE_BYTES / 3 * 4 + 4000, CLIENTS);
}

/* The client reads its socket, but each stream's window ends just before the response does. */
static void a_response_keeps_no_memory_for_what_has_left(void **state)
{
    (void)state;
    enum { RANGES = 100 };
    put("k", LARGE_BYTES);
    greet_by_grpc(&clients[0], LARGE_BYTES);
    all_read(true);
    for (uint32_t stream = 1; stream < 2 * RANGES; stream += 2) {
        range_by_grpc(&clients[0], stream);
        machine->bench->now_ns += 50 * NS_PER_MS;
        settle();
    }
    assert_int_equal(front->errors, 0);
    assert_in_range(clients[0].heard, (size_t)RANGES * LARGE_BYTES, SIZE_MAX);
    assert_true(heap_used(heap) < HEAP_BYTES / 8);
}

static void small_responses_that_are_not_read_leave_memory_for_others(void **state)
{
    (void)state;
    enum { RANGES = 1000 };
    put("k", SMALL_BYTES);
    greet_by_grpc(&clients[0], WIDE_WINDOW_BYTES);
    for (uint32_t stream = 1; stream < 2 * RANGES; stream += 2)
        range_by_grpc(&clients[0], stream);
    pass_a_second();
    assert_int_equal(heap_refused(heap), 0);
    assert_in_range(front->errors, 1, RANGES - 1);

    put("k", LARGE_BYTES);
    clients[1].reads = true;
    greet_by_grpc(&clients[1], WIDE_WINDOW_BYTES);
    range_by_grpc(&clients[1], 1);
    pass_a_second();
    assert_true(clients[1].heard > LARGE_BYTES);
}

/* Each has asked only once. A third read their sockets but keep the window shut, and the others read nothing. */
static void many_connections_that_do_not_read_make_way(void **state)
{
    (void)state;
    struct client *reader = &clients[0], *slow = &clients[1];
    put("k", LARGE_BYTES);
    range_by_json(slow);
    for (int i = 2; i < CLIENTS; i++) {
        clients[i].reads = i % 3 == 0;
        if (i % 3 == 2) {
            range_by_json(&clients[i]);
        } else {
            greet_by_grpc(&clients[i], clients[i].reads ? 0 : WIDE_WINDOW_BYTES);
            range_by_grpc(&clients[i], 1);
        }
        settle();
    }
    assert_int_equal(heap_refused(heap), 0);
    for (int i = 0; i < 3; i++) {
        machine->bench->now_ns += 400 * NS_PER_MS;
        kind->output_sent(slow->connection, LARGE_BYTES / 4);
        settle();
    }
    reader->reads = true;
    greet_by_grpc(reader, WIDE_WINDOW_BYTES);
    for (uint32_t stream = 1; stream < 6; stream += 2)
        range_by_grpc(reader, stream);
    pass_a_second();
    assert_true(reader->heard > 3 * LARGE_BYTES);
    assert_true(clients[2].closed && clients[3].closed && clients[4].closed);
    assert_false(slow->closed || clients[CLIENTS / 2].closed);
}

static void watchers_that_do_not_read_hold_up_no_other_for_long(void **state)
{
    (void)state;
    struct client *reader = &clients[CLIENTS - 1];
    for (int i = 0; i < CLIENTS; i++)
        watch_by_json(&clients[i]);
    reader->reads = true;
    settle();
    put("k", LARGE_BYTES);
    assert_true(reader->heard < LARGE_BYTES);
    for (int i = 0; i < 60 && reader->heard < LARGE_BYTES; i++)
        pass_a_second();
    assert_true(reader->heard > LARGE_BYTES);
    assert_false(reader->closed);
}

/* Spaces stand for the next bytes of a request that is never whole. */
static void send_more(struct client *client, bool by_json, size_t size)
{
    static char spaces[PIECE_BYTES];
    memset(spaces, ' ', sizeof spaces);
    for (size_t sent = 0; sent < size && !client->closed; sent += sizeof spaces) {
        if (by_json)
            kind->receive(client->connection, span_of(spaces, sizeof spaces));
        else
            send_frame(client, NGHTTP2_DATA, 0, 1, span_of(spaces, sizeof spaces));
        settle();
    }
}

static void begin_large_request(struct client *client, bool by_json)
{
    client->reads = true;
    if (by_json) {
        kind->receive(client->connection, BYTES("POST /v3/kv/put HTTP/1.1\r\nContent-Length: 1048576\r\n\r\n"));
    } else {
        greet_by_grpc(client, WIDE_WINDOW_BYTES);
        send_frame(client, NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0, BYTES(""));
        send_frame(client, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, 1,
                   BYTES("\x83\x0f\x10\020application/grpc\x04\024/etcdserverpb.KV/Put"));
        send_frame(client, NGHTTP2_DATA, 0, 1, BYTES("\0\0\x10\0\0"));
    }
}

static void requests_that_stop_make_way(bool by_json)
{
    struct client *reader = &clients[0], *slow = &clients[1];
    put("k", LARGE_BYTES);
    for (int i = 1; i < CLIENTS; i++)
        begin_large_request(&clients[i], by_json);
    for (int i = 1; i < CLIENTS; i++)
        send_more(&clients[i], by_json, LARGE_BYTES);
    uint64_t refused = heap_refused(heap);
    for (int i = 0; i < 3; i++) {
        machine->bench->now_ns += 400 * NS_PER_MS;
        send_more(slow, by_json, LARGE_BYTES / 5 + PIECE_BYTES);
    }
    assert_false(slow->closed);
    reader->reads = true;
    range_by_json(reader);
    pass_a_second();
    assert_true(reader->heard > LARGE_BYTES);
    assert_int_equal(refused, 0);
    assert_true(clients[2].closed);
    assert_false(clients[CLIENTS / 4].closed);
}

static void requests_by_grpc_that_stop_make_way(void **state)
{
    (void)state;
    requests_that_stop_make_way(false);
}

static void requests_in_json_that_stop_make_way(void **state)
{
    (void)state;
    requests_that_stop_make_way(true);
}

/* The heap fills up after the request has found room in it, and before it is decoded. */
static void a_request_in_json_that_finds_no_memory_may_be_sent_again(void **state)
{
    (void)state;
    static char request[LARGE_BYTES + 100];
    void *connection = clients[0].connection, *blocks[HEAP_BYTES / SMALL_BYTES];
    snprintf(request, sizeof request,
             "POST /v3/watch HTTP/1.1\r\nContent-Length: %d\r\n\r\n{\"create_request\":{\"key\":\"%0*d\"}",
             LARGE_BYTES + 29, LARGE_BYTES, 0);
    kind->receive(connection, span_string(request));
    size_t count = 0;
    while ((blocks[count] = heap_alloc(heap, SMALL_BYTES)) != NULL)
        count++;
    for (int i = 0; i < 4; i++) /* for the call and its error */
        heap_free(heap, blocks[--count]);
    kind->receive(connection, BYTES("}"));
    settle();
    struct span response = kind->output(connection);
    snprintf(request, sizeof request, "%.*s", (int)response.size, (const char *)response.data);
    assert_non_null(strstr(request, "no memory"));
    assert_non_null(strstr(request, "\"grpc_code\":14,\"http_code\":503"));
    while (count > 0)
        heap_free(heap, blocks[--count]);
}

static void a_small_request_is_served_while_too_many_bytes_wait_for_the_group(void **state)
{
    (void)state;
    front->ask_bytes += 1 << 30;
    range_by_json(&clients[0]);
    pass_a_second();
    front->ask_bytes -= 1 << 30;
    struct span response = kind->output(clients[0].connection);
    assert_true(response.size > 0);
    assert_memory_equal(response.data, "HTTP/1.1 200", strlen("HTTP/1.1 200"));
}

static void a_write_whose_response_is_dropped_is_said_to_be_executed(void **state)
{
    (void)state;
    char text[1000];
    put("k", SMALL_BYTES);
    void *block = heap_alloc(heap, HEAP_BYTES / 8 * 7);
    kind->receive(clients[0].connection, BYTES("POST /v3/kv/deleterange HTTP/1.1\r\nContent-Length: 29\r\n\r\n"
                                               "{\"key\":\"aw==\",\"prev_kv\":true}"));
    pass_a_second();
    heap_free(heap, block);
    struct span response = kind->output(clients[0].connection);
    snprintf(text, sizeof text, "%.*s", (int)response.size, (const char *)response.data);
    assert_non_null(strstr(text, "no memory"));
    assert_non_null(strstr(text, "the request was executed"));
    assert_non_null(strstr(text, "HTTP/1.1 500 "));
}

/* Asks for a lock whose name is so long that the response can be dropped. Returns what the client has got by then. */
static const char *lock_by_json(struct client *client)
{
    enum { NAME_DIGITS = 2000 };
    static char text[2 * NAME_DIGITS];
    snprintf(text, sizeof text, "POST /v3/lock/lock HTTP/1.1\r\nContent-Length: %d\r\n\r\n{\"name\":\"%0*d\"}",
             NAME_DIGITS + 11, NAME_DIGITS, 0);
    kind->receive(client->connection, span_string(text));
    pass_a_second();
    struct span response = kind->output(client->connection);
    snprintf(text, sizeof text, "%.*s", (int)response.size, response.size > 0 ? (const char *)response.data : "");
    return text;
}

static void a_lock_whose_response_is_dropped_is_released(void **state)
{
    (void)state;
    void *block = heap_alloc(heap, HEAP_BYTES / 8 * 7);
    assert_non_null(strstr(lock_by_json(&clients[0]), "no memory"));
    heap_free(heap, block);
    assert_non_null(strstr(lock_by_json(&clients[1]), "HTTP/1.1 200 "));
    assert_string_equal(lock_by_json(&clients[2]), "");
}

static void streams_without_a_request_make_way(void **state)
{
    (void)state;
    enum { BURSTS = 8, BURST_STREAMS = 50 };
    struct client *reader = &clients[0], *modest = &clients[1];
    put("k", LARGE_BYTES);
    all_read(true);
    for (struct client *client = modest; client < clients + CLIENTS; client++)
        greet_by_grpc(client, WIDE_WINDOW_BYTES);
    for (struct client *client = modest; client < clients + CLIENTS; client++) {
        for (uint32_t i = 0; i < (client == modest ? STREAMS : BURSTS * BURST_STREAMS); i++) {
            send_frame(client, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, 2 * i + 1,
                       BYTES("\x83\x0f\x10\020application/grpc\x04\026/etcdserverpb.KV/Range"));
            if (i % BURST_STREAMS == 0)
                settle();
        }
    }
    assert_int_equal(heap_refused(heap), 0);
    pass_a_second();
    pass_a_second();
    range_by_json(reader);
    pass_a_second();
    assert_true(reader->heard > LARGE_BYTES);
    assert_true(clients[2].closed);
    assert_false(modest->closed);
}

/* Each stream cancels a watch that it does not have, and then says no more. */
static void idle_streams_leave_memory_for_others(void **state)
{
    (void)state;
    enum { IDLE_STREAMS = 400, BURST_STREAMS = 50 };
    struct client *reader = &clients[0];
    put("k", 1);
    all_read(true);
    for (struct client *client = reader + 1; client < clients + CLIENTS; client++) {
        greet_by_grpc(client, WIDE_WINDOW_BYTES);
        for (uint32_t i = 0; i < IDLE_STREAMS; i++) {
            send_frame(client, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, 2 * i + 1,
                       BYTES("\x83\x0f\x10\020application/grpc\x04\031/etcdserverpb.Watch/Watch"));
            send_frame(client, NGHTTP2_DATA, 0, 2 * i + 1, BYTES("\0\0\0\0\2\x12\0"));
            if (i % BURST_STREAMS == 0)
                settle();
        }
    }
    assert_true(heap_used(heap) < HEAP_BYTES / 4 * 3);
    watch_by_grpc(reader, STREAMS);
    pass_a_second();
    put("k", SMALL_BYTES);
    assert_true(reader->heard > STREAMS * SMALL_BYTES);
    for (struct client *client = clients; client < clients + CLIENTS; client++) {
        assert_false(client->closed);
        etcd_connection_abort(client->connection);
    }
    assert_int_equal(front->lasting, 0);
}

static void watch_a_long_key(struct client *client)
{
    static char request[LARGE_BYTES + 100];
    snprintf(request, sizeof request,
             "POST /v3/watch HTTP/1.1\r\nContent-Length: %d\r\n\r\n{\"create_request\":{\"key\":\"%0*d\"}}",
             LARGE_BYTES + 29, LARGE_BYTES, 0);
    client->reads = true;
    kind->receive(client->connection, span_string(request));
    settle();
}

static void idle_watches_of_long_keys_leave_memory_for_others(void **state)
{
    (void)state;
    for (int i = 2; i < CLIENTS / 2; i++)
        watch_a_long_key(&clients[i]);
    assert_in_range(heap_used(heap), HEAP_BYTES / 16, HEAP_BYTES / 4);
    uint32_t count = front->feed->watcher_count;
    watch_by_json(&clients[0]);
    settle();
    assert_int_equal(front->feed->watcher_count, count + 1);
    etcd_connection_abort(clients[2].connection);
    settle();
    watch_a_long_key(&clients[1]);
    assert_int_equal(front->feed->watcher_count, count + 1);
}

/* It is the output that ends the pause, after the host has asked which connections may be read again. */
static void a_paused_connection_is_read_again_at_once(void **state)
{
    (void)state;
    static char next[LARGE_BYTES];
    snprintf(next, sizeof next, "POST /v3/kv/range HTTP/1.1\r\nContent-Length: %d\r\n\r\n%*s", LARGE_BYTES,
             LARGE_BYTES / 2, "");
    clients[0].reads = true;
    range_by_json(&clients[0]);
    kind->receive(clients[0].connection, span_string(next));
    assert_false(kind->wants_read(clients[0].connection));
    while (clients[0].heard == 0) {
        machine->bench->now_ns += NS_PER_MS;
        settle();
    }
    assert_true(clients[0].resumed);
}

/* ---- long reads ---- */

enum { LONG_KEYS = 16 };

/* Returns when the first piece has been read. The keys' last revision is LONG_KEYS + 1. */
static void begin_long_read(const char *options)
{
    char body[100], request[200];
    for (char key[] = "k@"; ++key[1] <= '@' + LONG_KEYS;)
        put(key, LARGE_BYTES);
    kind->disconnected(clients[0].connection); /* it has been silent for too long */
    clients[0] = (struct client){.connection = kind->accept(front, "127.0.0.1:1", "127.0.0.1:2", clients)};
    int size = snprintf(body, sizeof body, "{\"key\":\"aw==\",\"range_end\":\"bA==\"%s}", options);
    snprintf(request, sizeof request, "POST /v3/kv/range HTTP/1.1\r\nContent-Length: %d\r\n\r\n%s", size, body);
    kind->receive(clients[0].connection, span_string(request));
    for (int turns = 0; list_is_empty(&front->long_reads); turns++) {
        assert_true(turns < TURNS_MAX);
        machine->bench->now_ns += NS_PER_MS;
        machine_settle(machine);
        (void)kind->turn(front, machine->bench->now_ns, machine->bench->now_ns + machine->wall_ahead_ns);
    }
}

/* The front has no turn meanwhile. */
static void delete_one_and_compact(void)
{
    struct buffer command = {.heap = heap};
    for (int i = 0; i < 2; i++) {
        assert_true(i == 0 ? names_compose_delete(&command, &(struct names_delete){.key = span_string("kA")})
                           : names_compose_compact(&command, LONG_KEYS + 2));
        assert_true(ask_begin(&front->access, &(struct ask){.command = buffer_span(&command)}));
        buffer_free(&command);
        machine->bench->now_ns += 50 * NS_PER_MS;
        machine_settle(machine);
    }
    machine->wall_ahead_ns += NAMES_GRACE_MS * NS_PER_MS;
    machine->bench->now_ns += 400 * NS_PER_MS;
    machine_settle(machine);
    pass_a_second();
}

static bool output_begins_with(const char *words)
{
    char text[400];
    struct span response = kind->output(clients[0].connection);
    snprintf(text, sizeof text, "%.*s", (int)response.size, response.size > 0 ? (const char *)response.data : "");
    return strstr(text, words) != NULL;
}

static void a_long_read_begins_again_after_a_compaction(void **state)
{
    (void)state;
    begin_long_read(",\"sort_order\":\"DESCEND\"");
    delete_one_and_compact();
    assert_true(output_begins_with("HTTP/1.1 200") && output_begins_with("\"revision\":\"18\""));
    assert_in_range(heap_used(heap), 0, (LONG_KEYS + 8) * LARGE_BYTES);

    /* A client that reads all that it is offered gets only a share of each turn. */
    clients[0].reads = true;
    take_output(&clients[0]);
    while (kind->next_ready(front) != NULL)
        take_output(&clients[0]);
    assert_in_range(clients[0].heard, 1, 6 * LARGE_BYTES);
    pass_a_second();
    assert_int_equal(clients[0].heard / (LARGE_BYTES / 3 * 4), LONG_KEYS - 1);
}

static void a_long_read_of_a_named_revision_fails_after_a_compaction(void **state)
{
    (void)state;
    begin_long_read(",\"revision\":17");
    delete_one_and_compact();
    assert_true(output_begins_with(ETCD_COMPACTED));
}

static void a_long_read_ends_with_its_connection(void **state)
{
    (void)state;
    size_t before = heap_used(heap);
    begin_long_read(",\"sort_order\":\"DESCEND\"");
    etcd_connection_abort(clients[0].connection);
    settle();
    buffer_free(&front->reply);
    assert_true(list_is_empty(&front->long_reads) && heap_used(heap) < before + 2 * LARGE_BYTES);
}

/* ---- thousands of watchers on one stream, of which the one with the id N watches key N % CROWD_KEYS ---- */

enum { CROWD_WATCHERS = 3000, CROWD_KEYS = 1500, CROWD_REVISIONS = 120, CROWD_TXN_KEYS = 100 };
static bool crowd_changes[CROWD_REVISIONS + 1][CROWD_KEYS];

static void change_for_crowd(struct random *dice, int revision)
{
    static const uint8_t value[600];
    struct buffer command = {.heap = heap};
    struct names_writer writer = names_begin_kv(&command);
    names_write_txn(&writer, &(struct names_txn){.successes = CROWD_TXN_KEYS});
    for (uint64_t i = 0, first = random_below(dice, CROWD_KEYS), size = random_below(dice, sizeof value);
         i < CROWD_TXN_KEYS; i++) {
        uint16_t key = (uint16_t)((first + i) % CROWD_KEYS);
        names_write_put(&writer, &(struct names_put){.key = span_of(&key, sizeof key), .value = {value, size}});
        crowd_changes[revision][key] = true;
    }
    assert_true(names_end(&writer) && ask_begin(&front->access, &(struct ask){.command = buffer_span(&command)}));
    buffer_free(&command);
    machine->bench->now_ns += 10 * NS_PER_MS;
    settle();
}

/* The first revision from that one on in which the watcher's key changes. */
static int64_t change_from(int64_t id, int64_t revision)
{
    while (revision <= CROWD_REVISIONS && !crowd_changes[revision][id % CROWD_KEYS])
        revision++;
    return revision;
}

/* Each watcher must have got exactly the changes from its `next` on. */
static void assert_crowd_has_heard(struct buffer *frames, int64_t next[CROWD_WATCHERS])
{
    struct buffer data = {.heap = frames->heap};
    for (const uint8_t *at = frames->data, *end; at < frames->data + frames->size; at = end) {
        end = at + FRAME_HEAD_SIZE + (__builtin_bswap32(load_u32(at)) >> 8);
        assert_true(at[3] != NGHTTP2_DATA ||
                    buffer_append(&data, at + FRAME_HEAD_SIZE, (size_t)(end - at) - FRAME_HEAD_SIZE));
    }
    for (size_t at = 0, size; at < data.size; at += 5 + size) {
        size = __builtin_bswap32(load_u32(data.data + at + 1));
        Etcdserverpb__WatchResponse *response = etcdserverpb__watch_response__unpack(NULL, size, data.data + at + 5);
        int64_t id = response->watch_id;
        for (size_t i = 0; i < response->n_events; next[id]++)
            assert_int_equal(response->events[i++]->kv->mod_revision, next[id] = change_from(id, next[id]));
        etcdserverpb__watch_response__free_unpacked(response, NULL);
    }
    for (int64_t id = 0; id < CROWD_WATCHERS; id++)
        assert_true(change_from(id, next[id]) > CROWD_REVISIONS);
}

/* The history has few revisions and many changes, and the client reads only now and then. */
static void a_crowd_that_resumes_gets_each_event_once(void **state)
{
    (void)state;
    static int64_t next[CROWD_WATCHERS];
    struct buffer frames = {.heap = heap_create_system(256 << 20)};
    struct random dice;
    bool has_passed = false;
    int revision = 2;
    random_seed(&dice, test_seed("etcd_memory_test"));
    while (revision < CROWD_REVISIONS * 3 / 4)
        change_for_crowd(&dice, revision++);
    clients[0].kept = &frames;
    greet_by_grpc(&clients[0], WIDE_WINDOW_BYTES);
    begin_watch_stream(&clients[0], 1);
    for (int id = 0; id < CROWD_WATCHERS; id++) {
        uint8_t request[] = {0, 0, 0, 0, 8, '\n', 6, '\n', 2, 0, 0, 3 << 3, 0};
        memcpy(request + 9, &(uint16_t){(uint16_t)(id % CROWD_KEYS)}, 2);
        next[id] = request[12] = (uint8_t)(1 + random_below(&dice, (uint64_t)revision));
        send_frame(&clients[0], NGHTTP2_DATA, 0, 1, span_of(request, sizeof request));
    }
    for (; revision <= CROWD_REVISIONS; revision++) {
        clients[0].reads = random_chance(&dice, 3, 4);
        take_output(&clients[0]);
        change_for_crowd(&dice, revision);
        has_passed |= front->feed->pass.next > 0;
    }
    all_read(true);
    assert_true(has_passed && watch_feed_count_behind(front->feed) == 0);
    assert_crowd_has_heard(&frames, next);
    heap_destroy_system(frames.heap);
}

static bool take_place(void *context, struct outside_place *place, const char *address, struct known_user *user)
{
    (void)context, (void)place, (void)address, (void)user;
    return true;
}

static int set_up(void **state)
{
    (void)state;
    static const char *values[FRONT_OPTIONS_MAX];
    static struct known_user anybody;
    static struct known_user *known[] = {&anybody};
    static const struct users users = {.keeper.take_place = take_place, .list = known, .count = 1, .confirmed = true};
    static const char record[] = "\0\0\0\0\0\0\0\0" USER_DEFAULT_TEXT; /* with its birth */
    anybody = (struct known_user){
        .name = span_string(USER_DEFAULT), .text = span_string(record + USERS_VERSION_SIZE), .all = &users};
    anybody.selectors = user_selectors(anybody.text);
    for (size_t i = 0; i < FRONT_OPTIONS_MAX; i++)
        values[i] = kind->options[i].usual;
    machine = bench_machine(bench_create(1, protocol_find("raft"), &names_service), 1);
    machine->spec.group = 0;
    assert_int_equal(machine_start(machine, true), 0);
    heap = heap_create_system(HEAP_BYTES + sizeof(struct etcd_front));
    front = kind->create(&(struct front_setup){
        .access = {.heap = heap, .node = machine->node, .door = 2, .users = &users, .now_ns = machine->bench->now_ns},
        .values = values});
    pass_a_second();
    for (struct client *client = clients; client < clients + CLIENTS; client++)
        *client = (struct client){.connection = kind->accept(front, "127.0.0.1:1", "127.0.0.1:2", client)};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (int i = 0; i < CLIENTS; i++)
        kind->disconnected(clients[i].connection);
    kind->destroy(front);
    bench_free(machine->bench);
    heap_destroy_system(heap);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_long_read_begins_again_after_a_compaction, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_long_read_of_a_named_revision_fails_after_a_compaction, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_long_read_ends_with_its_connection, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_large_event_reaches_all_by_grpc, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_crowd_that_resumes_gets_each_event_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(small_events_reach_many_streams, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_large_event_waits_for_slow_clients_of_json, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_response_keeps_no_memory_for_what_has_left, set_up, tear_down),
        cmocka_unit_test_setup_teardown(small_responses_that_are_not_read_leave_memory_for_others, set_up, tear_down),
        cmocka_unit_test_setup_teardown(many_connections_that_do_not_read_make_way, set_up, tear_down),
        cmocka_unit_test_setup_teardown(watchers_that_do_not_read_hold_up_no_other_for_long, set_up, tear_down),
        cmocka_unit_test_setup_teardown(requests_by_grpc_that_stop_make_way, set_up, tear_down),
        cmocka_unit_test_setup_teardown(requests_in_json_that_stop_make_way, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_small_request_is_served_while_too_many_bytes_wait_for_the_group, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_write_whose_response_is_dropped_is_said_to_be_executed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_lock_whose_response_is_dropped_is_released, set_up, tear_down),
        cmocka_unit_test_setup_teardown(streams_without_a_request_make_way, set_up, tear_down),
        cmocka_unit_test_setup_teardown(idle_streams_leave_memory_for_others, set_up, tear_down),
        cmocka_unit_test_setup_teardown(idle_watches_of_long_keys_leave_memory_for_others, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_paused_connection_is_read_again_at_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_request_in_json_that_finds_no_memory_may_be_sent_again, set_up, tear_down)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
