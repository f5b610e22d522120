/* A client's bytes, into the etcd front of a whole node that runs the name service alone. For all of them: no sanitizer
 * complains, the front comes to rest, and it sends only whole frames of HTTP/2.
 *
 * The input is a script. An operation is a byte that says what, a byte that says how, a byte of length, and so many
 * bytes. Most operations put a proper frame around these bytes, which the fuzzer would take long to find. */
#include "base/heap_system.h"
#include "base/panic.h"
#include "base/time.h"
#include "front/etcd/grpc.h"
#include "protocol/registry.h"
#include "testing/node_testing.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
extern const struct front_kind etcd_front_kind;

enum { OPERATIONS_MAX = 200, TURNS_MAX = 1000, FRAME_HEAD_SIZE = 9, BODY_SIZE_MAX = 512 };
enum { RAW, FRAME, OPEN, MESSAGE, WAIT, READING, RECONNECT, OPERATION_KINDS };

static const struct front_kind *const kind = &etcd_front_kind;
static struct machine *machine;
static void *front, *connection;
static uint32_t next_stream;
static bool reads; /* the client takes what it is sent */

static void connect_client(void)
{
    connection = kind->accept(front, "127.0.0.1:1", "127.0.0.1:2", NULL);
    invariant(connection != NULL, "the front takes a connection");
    kind->receive(connection, span_of(NGHTTP2_CLIENT_MAGIC "\0\0\0\4\0\0\0\0\0", NGHTTP2_CLIENT_MAGIC_LEN + 9));
    next_stream = 1;
}

static void take_output(void)
{
    struct span rest = kind->output(connection);
    size_t size = rest.size;
    while (rest.size > 0) {
        const uint8_t *head = span_take(&rest, FRAME_HEAD_SIZE);
        invariant(head != NULL && span_take(&rest, __builtin_bswap32(load_u32(head)) >> 8) != NULL,
                  "the output consists of whole frames");
    }
    kind->output_sent(connection, size);
}

static void settle(void)
{
    int64_t now_ns = machine->bench->now_ns;
    for (int turns = 0, busy = true; busy; turns++) {
        invariant(turns < TURNS_MAX, "the front comes to rest");
        machine_settle(machine);
        busy = kind->turn(front, now_ns, now_ns + machine->wall_ahead_ns);
        (void)kind->next_resumed(front);
        do {
            if (reads)
                take_output();
        } while (kind->next_ready(front) != NULL);
        busy = busy || kind->next_ns(front) <= now_ns;
    }
}

static void send_frame(uint8_t type, uint8_t flags, uint32_t stream, struct span body)
{
    uint8_t frame[FRAME_HEAD_SIZE + BODY_SIZE_MAX];
    store_u32(frame, __builtin_bswap32((uint32_t)body.size << 8 | type));
    frame[4] = flags;
    store_u32(frame + 5, __builtin_bswap32(stream));
    memcpy(frame + FRAME_HEAD_SIZE, body.data, body.size);
    kind->receive(connection, span_of(frame, FRAME_HEAD_SIZE + body.size));
}

static const char *path_at(uint32_t place)
{
    const struct etcd_method *const tables[] = {etcd_kv_methods,   etcd_watch_methods,   etcd_lease_methods,
                                                etcd_lock_methods, etcd_cluster_methods, etcd_auth_methods};
    for (size_t i = 0; i < sizeof tables / sizeof tables[0]; i++)
        for (const struct etcd_method *method = tables[i]; method->path != NULL; method++)
            if (place-- == 0)
                return method->path;
    return "/none";
}

/* In HPACK, 0x83 is the method POST, and 0x0f 0x10 and 0x04 name the content type and the path. */
static void open_stream(const char *path, struct span more)
{
    static const char start[] = "\x83\x0f\x10\020application/grpc\x04";
    uint8_t body[BODY_SIZE_MAX];
    size_t size = sizeof start - 1;
    memcpy(body, start, size);
    body[size++] = (uint8_t)strlen(path);
    memcpy(body + size, path, strlen(path));
    size += strlen(path);
    memcpy(body + size, more.data, more.size);
    send_frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, next_stream, span_of(body, size + more.size));
    next_stream += 2;
}

/* One of the last four; 0 if there are fewer. */
static uint32_t recent_stream(uint8_t choice)
{
    uint32_t back = 2 + 2 * (choice & 3u);
    return next_stream > back ? next_stream - back : 0;
}

static void operate(uint8_t what, uint8_t how, struct span bytes)
{
    uint8_t message[BODY_SIZE_MAX];
    switch ((what & 0x7f) % OPERATION_KINDS) {
    case RAW:
        kind->receive(connection, bytes);
        break;
    case FRAME:
        if (bytes.size > 0) {
            uint8_t flags = *span_take(&bytes, 1);
            send_frame(how & 15, flags, how >= 0x80 ? 0 : recent_stream(how >> 4), bytes);
        }
        break;
    case OPEN:
        open_stream(path_at(how), bytes);
        break;
    case MESSAGE:
        grpc_prefix_write(message, bytes.size);
        memcpy(message + GRPC_PREFIX_SIZE, bytes.data, bytes.size);
        send_frame(NGHTTP2_DATA, how >> 7, recent_stream(how), span_of(message, GRPC_PREFIX_SIZE + bytes.size));
        break;
    case WAIT:
        machine->bench->now_ns += how * 20 * NS_PER_MS;
        break;
    case READING:
        reads = (how & 1) != 0;
        break;
    default:
        kind->disconnected(connection);
        connect_client();
    }
    if (what < 0x80) /* otherwise the next operation comes in the same turn */
        settle();
}

static bool take_place(void *context, struct outside_place *place, const char *address, struct known_user *user)
{
    (void)context, (void)place, (void)address, (void)user;
    return true;
}

static void record_denial(void *context, const struct outside_denial *denial)
{
    (void)context, (void)denial;
}

static void record_change(void *context, struct span user, const char *address, struct span what, bool is_certain)
{
    (void)context, (void)user, (void)address, (void)what, (void)is_certain;
}

static void hear(void *context, struct span answer)
{
    (void)context, (void)answer;
}

static void start_front(struct heap *heap)
{
    static const char *values[FRONT_OPTIONS_MAX];
    static struct known_user anybody;
    static struct known_user *known[] = {&anybody};
    static const struct users users = {.keeper = {.record_denial = record_denial,
                                                  .take_place = take_place,
                                                  .record_change = record_change,
                                                  .hear = hear},
                                       .list = known,
                                       .count = 1,
                                       .confirmed = true};
    static const char record[] = "\0\0\0\0\0\0\0\0" USER_DEFAULT_TEXT; /* with its birth */
    anybody = (struct known_user){
        .name = span_string(USER_DEFAULT), .text = span_string(record + USERS_VERSION_SIZE), .all = &users};
    anybody.selectors = user_selectors(anybody.text);
    for (size_t i = 0; i < FRONT_OPTIONS_MAX; i++)
        values[i] = i == ETCD_OPTION_HISTORY ? "8" : kind->options[i].usual;
    front = kind->create(&(struct front_setup){
        .access = {.heap = heap, .node = machine->node, .door = 2, .users = &users, .now_ns = machine->bench->now_ns},
        .values = values});
    invariant(front != NULL, "the fuzzer has memory");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bench *bench = bench_create(1, protocol_find("raft"), &names_service);
    struct heap *heap = heap_create_system(64 << 20);
    machine = bench_machine(bench, 1);
    machine->spec.group = 0;
    machine->spec.tuning.log_entries_max = 512;
    machine->options.wal_segment_bytes = 1 << 16;
    invariant(heap != NULL && machine_start(machine, true) == 0, "a node starts on an empty disk");
    start_front(heap);
    reads = true;
    connect_client();
    settle();
    struct span rest = span_of(data, size);
    for (int i = 0; i < OPERATIONS_MAX && rest.size >= 3; i++) {
        const uint8_t *head = span_take(&rest, 3);
        size_t length = head[2] < rest.size ? head[2] : rest.size;
        struct span bytes = span_of(span_take(&rest, length), length);
        operate(kind->wants_read(connection) ? head[0] : RECONNECT, head[1], bytes);
    }
    kind->disconnected(connection);
    kind->destroy(front);
    bench_free(bench);
    heap_destroy_system(heap);
    return 0;
}
