/* The packets of a few clients, into the MQTT front of a whole node that runs the broker alone. For all of them: no
 * sanitizer complains, the front comes to rest, it sends only valid packets, and the broker's invariants hold.
 *
 * The input is a script. An operation is a byte that says what and who, a byte that says how, a byte of length, and so
 * many bytes. Most operations make a proper packet of these, which the fuzzer would take long to find. */
#include "base/heap_system.h"
#include "base/panic.h"
#include "base/time.h"
#include "front/mqtt/mqtt_front.h"
#include "protocol/registry.h"
#include "testing/node_testing.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
extern const struct front_kind mqtt_front_kind;

enum { OPERATIONS_MAX = 200, TURNS_MAX = 1000, CLIENTS = 3 };
enum { RAW, CONNECT, PUBLISH, FILTER, ACKNOWLEDGE, WAIT, OPERATION_KINDS };

static const char *const topics[] = {"a", "a/b", "$c", "", "#", "a/+", "$share/g/a/#", "+/#"};
static const struct front_kind *const kind = &mqtt_front_kind;
static struct known_user anybody;
static struct machine *machine;
static void *front;
static struct mqtt_connection *connections[CLIENTS];

static void reconnect(struct mqtt_connection **connection)
{
    if (*connection != NULL)
        kind->disconnected(*connection);
    *connection = kind->accept(front, "127.0.0.1:1", "127.0.0.1:2", connection);
    invariant(*connection != NULL, "the front takes a connection");
}

static void take_output(struct mqtt_connection *connection)
{
    struct buffer all = {.heap = connection->output.heap};
    for (struct span piece; (piece = kind->output(connection)).size > 0; kind->output_sent(connection, piece.size))
        invariant(buffer_append(&all, piece.data, piece.size), "the fuzzer has memory");
    for (struct span rest = buffer_span(&all); rest.size > 0 && connection->websocket == NULL;) {
        struct mqtt_packet packet;
        size_t size = (size_t)mqtt_packet_size(rest);
        const uint8_t *bytes = span_take(&rest, size);
        enum mqtt_version version = connection->version == MQTT_5 ? MQTT_5 : MQTT_311;
        invariant(bytes != NULL && mqtt_read(span_of(bytes, size), version, MQTT_SERVER, &packet).reason == MQTT_OK,
                  "the output consists of valid packets");
        invariant(size <= connection->packet_bytes_max, "no packet is larger than the client allows");
    }
    buffer_free(&all);
    if (kind->closing(connection))
        reconnect(kind->host_data(connection));
}

static void settle(void)
{
    int64_t now_ns = machine->bench->now_ns;
    for (int turns = 0, busy = true; busy; turns++) {
        invariant(turns < TURNS_MAX, "the front comes to rest");
        machine_settle(machine);
        busy = kind->turn(front, now_ns, now_ns + machine->wall_ahead_ns);
        while (kind->next_resumed(front) != NULL)
            continue;
        for (void *connection; (connection = kind->next_ready(front)) != NULL;)
            take_output(connection);
        busy = busy || kind->next_ns(front) <= now_ns;
    }
    const char *broken = broker_check(node_service(machine->node, 0));
    invariant(broken == NULL, "the broker's invariants hold");
}

/* The bytes become the properties. */
static struct mqtt_packet packet_of(uint8_t what, uint8_t how, struct buffer *list)
{
    struct span topic = span_string(topics[how & 7]);
    uint8_t qos = (how >> 3 & 3) % 3, options = (uint8_t)(qos | (how >> 5) << 2);
    bool wills = (how & 4) == 0;
    switch (what) {
    case CONNECT:
        return (struct mqtt_packet){.type = MQTT_CONNECT,
                                    .client = span_of(&"xy"[how & 1], (how & 3) < 3),
                                    .clean = how & 32,
                                    .keep_alive_s = how >> 7,
                                    .has_will = wills,
                                    .topic = span_string("a"),
                                    .qos = wills ? qos : 0};
    case PUBLISH:
        return (struct mqtt_packet){.type = MQTT_PUBLISH,
                                    .topic = span_string(topics[how & 3]),
                                    .payload = span_of("m", how >> 2 & 1),
                                    .qos = qos,
                                    .retain = how & 32,
                                    .id = 1 + (how >> 6)};
    case FILTER:
        invariant(mqtt_filter_append(list, topic, how < 0xe0 ? &options : NULL), "the fuzzer has memory");
        return (struct mqtt_packet){
            .type = how < 0xe0 ? MQTT_SUBSCRIBE : MQTT_UNSUBSCRIBE, .id = 1, .list = buffer_span(list)};
    default:
        return (struct mqtt_packet){.type = (uint8_t)(how >= 0xf0 ? MQTT_DISCONNECT : MQTT_PUBACK + (how & 3)),
                                    .id = 1 + (how >> 2 & 7),
                                    .reason = (how & 0x60) == 0x40 ? MQTT_FAILED : MQTT_OK};
    }
}

static void operate(struct heap *heap, uint8_t choice, uint8_t how, struct span bytes)
{
    uint8_t what = (choice & 0x7f) % OPERATION_KINDS;
    struct mqtt_connection **connection = &connections[(choice & 0x7f) / OPERATION_KINDS % CLIENTS];
    struct buffer list = {.heap = heap}, out = {.heap = heap};
    if (what == CONNECT)
        reconnect(connection);
    if (what == WAIT) {
        machine->bench->now_ns += how * 20 * NS_PER_MS;
    } else if (what == RAW) {
        kind->receive(*connection, bytes);
    } else {
        struct mqtt_packet packet = packet_of(what, how, &list);
        bool is_new = what == CONNECT ? (how & 64) != 0 : (*connection)->version == MQTT_5;
        packet.properties = bytes;
        invariant(mqtt_write(&out, &packet, is_new ? MQTT_5 : MQTT_311), "the fuzzer has memory");
        kind->receive(*connection, buffer_span(&out));
    }
    buffer_free(&list);
    buffer_free(&out);
    if (choice < 0x80) /* otherwise the next operation comes in the same turn */
        settle();
}

static bool take_place(void *context, struct outside_place *place, const char *address, struct known_user *user)
{
    (void)context, (void)address;
    place->user = user;
    return true;
}

static void record_denial(void *context, const struct outside_denial *denial)
{
    (void)context, (void)denial;
}

static void start_front(struct heap *heap)
{
    static const char *const values[FRONT_OPTIONS_MAX] = {NULL, "3", "0", "0"};
    static struct known_user *known[] = {&anybody};
    static struct users users = {.keeper = {.take_place = take_place, .record_denial = record_denial},
                                 .list = known,
                                 .count = 1,
                                 .confirmed = true};
    static const char record[] = "\0\0\0\0\0\0\0\0" USER_DEFAULT_TEXT;
    anybody = (struct known_user){
        .name = span_string(USER_DEFAULT), .text = span_string(record + USERS_VERSION_SIZE), .all = &users};
    front = kind->create(&(struct front_setup){
        .access = {.heap = heap, .node = machine->node, .door = 2, .users = &users, .now_ns = machine->bench->now_ns},
        .values = values});
    invariant(front != NULL, "the fuzzer has memory");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bench *bench = bench_create(1, protocol_find("raft"), &broker_service);
    struct heap *heap = heap_create_system(64 << 20);
    machine = bench_machine(bench, 1);
    machine->spec.group = 0;
    machine->spec.tuning.log_entries_max = 512;
    machine->options.wal_segment_bytes = 1 << 16;
    invariant(heap != NULL && machine_start(machine, true) == 0, "a node starts on an empty disk");
    start_front(heap);
    for (size_t i = 0; i < CLIENTS; i++) {
        connections[i] = NULL;
        operate(heap, (uint8_t)(i * OPERATION_KINDS + CONNECT), (uint8_t)(i == 0 ? 0 : 64 + 32 + 3), span_string(""));
        invariant(connections[i]->phase == MQTT_SERVED, "the broker serves");
    }
    struct span rest = span_of(data, size);
    for (int i = 0; i < OPERATIONS_MAX && rest.size >= 3; i++) {
        const uint8_t *head = span_take(&rest, 3);
        size_t length = head[2] >= 0x80 ? 0 : head[2] < rest.size ? head[2] : rest.size;
        operate(heap, head[0], head[1], span_of(span_take(&rest, length), length));
    }
    for (size_t i = 0; i < CLIENTS; i++)
        kind->disconnected(connections[i]);
    kind->destroy(front);
    bench_free(bench);
    heap_destroy_system(heap);
    return 0;
}
