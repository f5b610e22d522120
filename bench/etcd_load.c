/* A gRPC load for etcd's API like that of `lockstep bench`: closed loop, one thread over epoll, the same line of
 * results. It drives etcd and lockstep alike. bench/run compiles and runs it.
 *
 *   etcd_load -p PORT [-t LOAD] [-c CONNECTIONS] [-s SECONDS] [-w SECONDS] [-d BYTES] [-k KEYS] [-n COUNT]
 *             [-g WATCHES] [-i]
 *
 * Each connection has one call at a time. -w is the time before measuring begins. With -i it prints an empty line
 * before the calls that it measures, and reads a character then and at its end. The loads are:
 *
 *   put, get  Put or linearizable Range of a random key.
 *   fill      Puts each key once, however long it takes.
 *   bulk      Does the same in transactions of 128 keys.
 *   txn       Compares COUNT keys and puts them.
 *   range     Reads COUNT keys.
 *   page      Does the same with a limit on a range that goes on to the last key, as Kubernetes does.
 *   watch     The connections share COUNT watches of one key, with WATCHES on each stream. One more connection puts
 *             that key, and a round ends when all have heard of it. The latencies are those of rounds.
 *   apart     Each watch has another key, and a round puts one of those.
 *   resume    These watches begin at the first revision, and the rounds begin when each has had one event. */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <nghttp2/nghttp2.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include "tools/bench/bench_histogram.h"

enum { EVENTS_MAX = 128, IO_SIZE = 64 << 10, VALUE_SIZE_MAX = 4096, KEY_SIZE = 16, BULK_KEYS = 128, PREFIX_SIZE = 5 };
enum { WINDOW_BYTES = 1 << 30, SILENCE_MS = 60000 };

enum kind { PUT, FILL, GET, RANGE, PAGE, BULK, TXN, WATCH, APART, RESUME, KINDS };
static const char *const kind_names[] = {"put",  "fill", "get",   "range", "page",
                                         "bulk", "txn",  "watch", "apart", "resume"};

static const char *path_of(enum kind kind)
{
    return kind >= WATCH  ? "/etcdserverpb.Watch/Watch"
           : kind >= BULK ? "/etcdserverpb.KV/Txn"
           : kind >= GET  ? "/etcdserverpb.KV/Range"
                          : "/etcdserverpb.KV/Put";
}

struct call {
    enum kind kind;
    uint8_t *request;
    size_t request_size, request_sent;
    uint64_t sent_ns;
    bool succeeded;
    size_t prefix_seen, left; /* of the response that is arriving */
    uint64_t responses;
};

struct connection {
    int fd;
    nghttp2_session *session;
    struct call call;
};

static struct {
    unsigned port, connections, value_size, keys, count, on_a_stream;
    bool pauses;
    double seconds, warm_seconds;
    enum kind kind;

    uint64_t random, replies, errors, warm_ns, end_ns;
    unsigned filled, watches, open_calls;
    unsigned unheard; /* responses to watches that this round still lacks; in round 0 they say "created" */
    uint64_t round;
    struct connection *writer;
    uint8_t value[VALUE_SIZE_MAX];
    struct bench_histogram latencies;
} load = {
    .port = 2379, .connections = 64, .value_size = 100, .keys = 100000, .count = 1000, .on_a_stream = 1, .seconds = 10};

static uint64_t now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static void require(bool holds, const char *otherwise)
{
    if (holds)
        return;
    fprintf(stderr, "etcd_load: %s\n", otherwise);
    exit(1);
}

static void *zeros(size_t count, size_t size)
{
    void *memory = calloc(count, size);
    require(memory != NULL, "there is not enough memory");
    return memory;
}

/* ---- requests ---- */

/* Appends a field of bytes, or of a message, below 16 KiB. */
static uint8_t *field(uint8_t *to, unsigned number, const void *bytes, size_t size)
{
    *to++ = (uint8_t)(number << 3 | 2);
    if (size > 127)
        *to++ = (uint8_t)(size | 128);
    *to++ = (uint8_t)(size > 127 ? size >> 7 : size);
    return mempcpy(to, bytes, size);
}

static uint8_t *number_field(uint8_t *to, unsigned number, unsigned value)
{
    for (*to++ = (uint8_t)(number << 3); value > 127; value >>= 7)
        *to++ = (uint8_t)(value | 128);
    *to++ = (uint8_t)value;
    return to;
}

static uint8_t *key_field(uint8_t *to, unsigned field_number, unsigned number)
{
    char key[KEY_SIZE] = "key:";
    for (int at = KEY_SIZE - 1; at >= 4; at--, number /= 10)
        key[at] = (char)('0' + number % 10);
    return field(to, field_number, key, sizeof key);
}

static uint8_t *put_fields(uint8_t *to, unsigned number)
{
    return field(key_field(to, 1, number), 2, load.value, load.value_size);
}

/* The first of so many. */
static unsigned random_key(unsigned count)
{
    load.random = load.random * 6364136223846793005u + 1442695040888963407u;
    return load.kind == WATCH ? 0 : (unsigned)(load.random >> 32) % (load.keys - count + 1);
}

static bool is_filling(void)
{
    return load.kind == FILL || load.kind == BULK;
}

static uint8_t *compose(uint8_t *to, enum kind kind)
{
    uint8_t inner[VALUE_SIZE_MAX + 64], op[sizeof inner];
    if (kind == PUT)
        return put_fields(to, random_key(1));
    if (kind == FILL)
        return put_fields(to, load.filled++);
    if (kind == GET)
        return key_field(to, 1, random_key(1));
    if (kind >= WATCH) {
        uint8_t *end = number_field(key_field(inner, 1, kind == WATCH ? 0 : load.watches), 3, kind == RESUME);
        load.watches++;
        return field(to, 1, inner, (size_t)(end - inner));
    }
    unsigned first = kind == BULK ? load.filled : random_key(load.count), end = first + load.count;
    if (kind == RANGE || kind == PAGE)
        return number_field(key_field(key_field(to, 1, first), 2, kind == PAGE ? load.keys : end), 3, load.count);
    if (kind == BULK)
        end = load.filled = first + BULK_KEYS < load.keys ? first + BULK_KEYS : load.keys;
    for (unsigned key = first; key < end; key++) {
        if (kind == TXN) { /* its mod_revision is greater than 0 */
            uint8_t *compared = number_field(key_field(number_field(number_field(op, 1, 1), 2, 2), 3, key), 6, 0);
            to = field(to, 1, op, (size_t)(compared - op));
        }
        size_t size = (size_t)(put_fields(inner, key) - inner);
        to = field(to, 2, op, (size_t)(field(op, 2, inner, size) - op));
    }
    return to;
}

static ssize_t give_request(nghttp2_session *session, int32_t stream, uint8_t *out, size_t room, uint32_t *flags,
                            nghttp2_data_source *source, void *context)
{
    struct call *call = source->ptr;
    size_t left = call->request_size - call->request_sent, size = left < room ? left : room;
    memcpy(out, call->request + call->request_sent, size);
    call->request_sent += size;
    if (size == left)
        *flags |= NGHTTP2_DATA_FLAG_EOF | (call->kind >= WATCH ? NGHTTP2_DATA_FLAG_NO_END_STREAM : 0);
    return (ssize_t)size;
}

static nghttp2_nv header(const char *name, const char *value)
{
    return (nghttp2_nv){(uint8_t *)name, (uint8_t *)value, strlen(name), strlen(value),
                        NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE};
}

static void begin_call(struct connection *connection, struct call *call, enum kind kind)
{
    unsigned messages = kind >= WATCH ? load.on_a_stream : 1;
    unsigned keys = kind == BULK ? BULK_KEYS : kind == TXN ? load.count : messages;
    uint8_t *request = call->request != NULL ? call->request : zeros(keys, load.value_size + 64), *end = request;
    for (uint8_t *prefix = request; messages-- > 0; prefix = end) {
        end = compose(prefix + PREFIX_SIZE, kind);
        memcpy(prefix + 1, &(uint32_t){htonl((uint32_t)(end - prefix - PREFIX_SIZE))}, sizeof(uint32_t));
    }
    *call =
        (struct call){.kind = kind, .request = request, .request_size = (size_t)(end - request), .sent_ns = now_ns()};
    const nghttp2_nv headers[] = {header(":method", "POST"),
                                  header(":scheme", "http"),
                                  header(":path", path_of(kind)),
                                  header(":authority", "127.0.0.1"),
                                  header("content-type", "application/grpc"),
                                  header("te", "trailers")};
    require(nghttp2_submit_request(connection->session, NULL, headers, sizeof headers / sizeof *headers,
                                   &(nghttp2_data_provider){{.ptr = call}, give_request}, call) > 0,
            "a call cannot be begun");
    load.open_calls += kind < WATCH;
}

/* ---- responses ---- */

static void measure(uint64_t sent_ns)
{
    uint64_t now = now_ns();
    if (now < load.warm_ns)
        return;
    load.replies++;
    bench_histogram_add(&load.latencies, now - sent_ns);
}

static void take_response(struct call *call)
{
    call->responses++;
    if (call->kind >= WATCH && --load.unheard == 0 && load.round > 0)
        measure(load.writer->call.sent_ns);
}

static int take_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *data, size_t size,
                     void *context)
{
    struct call *call = nghttp2_session_get_stream_user_data(session, stream);
    for (size_t at = 0; at < size;) {
        if (call->prefix_seen < PREFIX_SIZE) {
            call->left = call->prefix_seen++ > 0 ? call->left << 8 | data[at] : 0;
            at++;
        } else {
            size_t taken = size - at < call->left ? size - at : call->left;
            at += taken;
            call->left -= taken;
        }
        if (call->prefix_seen == PREFIX_SIZE && call->left == 0) {
            call->prefix_seen = 0;
            take_response(call);
        }
    }
    return 0;
}

static int take_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name, size_t name_size,
                       const uint8_t *value, size_t value_size, uint8_t flags, void *context)
{
    struct call *call = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);
    if (strcmp((const char *)name, "grpc-status") == 0)
        call->succeeded = strcmp((const char *)value, "0") == 0 && call->responses == 1;
    return 0;
}

static int take_end(nghttp2_session *session, int32_t stream, uint32_t error, void *context)
{
    struct call *call = nghttp2_session_get_stream_user_data(session, stream);
    require(call->kind < WATCH, "the server has ended a watch");
    load.open_calls--;
    load.errors += !call->succeeded;
    if (load.kind >= WATCH)
        return 0;
    if (call->succeeded)
        measure(call->sent_ns);
    if (is_filling() ? load.filled < load.keys : now_ns() < load.end_ns)
        begin_call(context, call, load.kind);
    return 0;
}

/* ---- connections ---- */

/* All frames that are ready leave in one write. */
static void flush(struct connection *connection)
{
    static uint8_t out[2 * IO_SIZE];
    for (bool more = true; more;) {
        const uint8_t *frame;
        ssize_t size = 0, total = 0;
        for (; total < IO_SIZE && (size = nghttp2_session_mem_send(connection->session, &frame)) > 0; total += size)
            memcpy(out + total, frame, (size_t)size);
        require(total == 0 || send(connection->fd, out, (size_t)total, MSG_NOSIGNAL) == total, "a connection broke");
        more = size > 0;
    }
}

static void receive(struct connection *connection)
{
    static uint8_t in[IO_SIZE];
    ssize_t size = recv(connection->fd, in, sizeof in, 0);
    require(size > 0 && nghttp2_session_mem_recv(connection->session, in, (size_t)size) == size, "a connection broke");
    flush(connection);
}

static void open_connection(struct connection *connection, int epoll)
{
    struct sockaddr_in address = {AF_INET, htons((uint16_t)load.port), {htonl(INADDR_LOOPBACK)}, {0}};
    connection->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    setsockopt(connection->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    require(connect(connection->fd, (const struct sockaddr *)&address, sizeof address) == 0, "cannot connect");
    epoll_ctl(epoll, EPOLL_CTL_ADD, connection->fd, &(struct epoll_event){EPOLLIN, {.ptr = connection}});
    nghttp2_session_callbacks *callbacks;
    require(nghttp2_session_callbacks_new(&callbacks) == 0, "there is not enough memory");
    nghttp2_session_callbacks_set_on_header_callback(callbacks, take_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, take_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, take_end);
    require(nghttp2_session_client_new(&connection->session, callbacks, connection) == 0, "there is not enough memory");
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_submit_settings(connection->session, 0,
                            &(nghttp2_settings_entry){NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW_BYTES}, 1);
    nghttp2_session_set_local_window_size(connection->session, 0, 0, WINDOW_BYTES);
}

static void take_input(int epoll)
{
    struct epoll_event events[EVENTS_MAX];
    int count = epoll_wait(epoll, events, EVENTS_MAX, SILENCE_MS);
    require(count != 0, "the server does not answer");
    for (int at = 0; at < count; at++)
        receive(events[at].data.ptr);
}

static void begin_watches(struct connection *connections, int epoll)
{
    struct call *streams = zeros(load.count / load.on_a_stream, sizeof *streams);
    for (unsigned at = 0; load.watches < load.count; at++)
        begin_call(&connections[at % load.connections], &streams[at], load.kind);
    for (unsigned at = 0; at < load.connections; at++)
        flush(&connections[at]);
    for (load.unheard = load.count * (load.kind == RESUME ? 2 : 1); load.unheard > 0;)
        take_input(epoll);
}

static void pause_after_line(void)
{
    if (load.pauses && puts("") >= 0 && fflush(stdout) == 0)
        getchar();
}

/* Returns the seconds that were measured. */
static double run(void)
{
    int epoll = epoll_create1(EPOLL_CLOEXEC);
    struct connection *connections = zeros(load.connections + 1, sizeof *connections);
    load.writer = &connections[load.connections];
    for (unsigned at = 0; at < load.connections + (load.kind >= WATCH); at++)
        open_connection(&connections[at], epoll);
    if (load.kind >= WATCH)
        begin_watches(connections, epoll);
    pause_after_line();
    load.warm_ns = now_ns() + (uint64_t)(load.warm_seconds * 1e9);
    load.end_ns = load.warm_ns + (uint64_t)(load.seconds * 1e9);
    for (unsigned at = 0; load.kind < WATCH && at < load.connections && load.filled < load.keys; at++) {
        begin_call(&connections[at], &connections[at].call, load.kind);
        flush(&connections[at]);
    }
    for (;; take_input(epoll)) {
        if (load.open_calls + load.unheard > 0)
            continue;
        if (load.kind < WATCH || (load.replies > 0 && now_ns() >= load.end_ns))
            break;
        load.round++;
        load.unheard = load.kind == WATCH ? load.count : 1;
        begin_call(load.writer, &load.writer->call, PUT);
        flush(load.writer);
    }
    return (double)(now_ns() - load.warm_ns) / 1e9;
}

static bool read_options(int argc, char **argv)
{
    for (int option; (option = getopt(argc, argv, "p:c:s:w:d:k:t:n:g:i")) != -1;) {
        double number = option != '?' && option != 'i' ? atof(optarg) : 0;
        switch (option) {
        case 'p':
            load.port = (unsigned)number;
            break;
        case 'c':
            load.connections = (unsigned)number;
            break;
        case 's':
            load.seconds = number;
            break;
        case 'w':
            load.warm_seconds = number;
            break;
        case 'd':
            load.value_size = (unsigned)number;
            break;
        case 'k':
            load.keys = (unsigned)number;
            break;
        case 'n':
            load.count = (unsigned)number;
            break;
        case 'g':
            load.on_a_stream = (unsigned)number;
            break;
        case 'i':
            load.pauses = true;
            break;
        case 't':
            for (load.kind = PUT; load.kind < KINDS && strcmp(optarg, kind_names[load.kind]) != 0;)
                load.kind++;
            break;
        default:
            return false;
        }
    }
    return optind == argc && load.kind < KINDS && load.keys > 0 && load.connections > 0 && load.count > 0 &&
           load.on_a_stream > 0 && load.count % load.on_a_stream == 0 && load.value_size <= VALUE_SIZE_MAX;
}

int main(int argc, char **argv)
{
    require(read_options(argc, argv), "the head of bench/etcd_load.c describes the options");
    for (unsigned at = 0; at < load.value_size; at++)
        load.value[at] = (uint8_t)('a' + at % 26);
    double seconds = run();
    const struct bench_histogram *latencies = &load.latencies;
    require(latencies->count > 0, "no call has succeeded");
    printf("seconds=%.3f replies=%llu errors=%llu ops=%.1f mean=%.1f p50=%.1f p99=%.1f p999=%.1f max=%.1f\n", seconds,
           (unsigned long long)load.replies, (unsigned long long)load.errors, (double)load.replies / seconds,
           (double)latencies->sum / 1e3 / (double)latencies->count,
           (double)bench_histogram_quantile(latencies, 500) / 1e3,
           (double)bench_histogram_quantile(latencies, 990) / 1e3,
           (double)bench_histogram_quantile(latencies, 999) / 1e3, (double)latencies->max / 1e3);
    pause_after_line();
    return 0;
}
