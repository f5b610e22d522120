/* What clients get when the group `mqtt` or the front lacks memory, or the link between them lacks room. `default`
 * still has all memory, from the time when it was the only group. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "front/mqtt/mqtt_front.h"
#include "protocol/registry.h"
#include "service/directory/kv_groups.h"
#include "testing/node_testing.h"

extern const struct front_kind mqtt_front_kind;

enum { NODES = 3, STEP_MS = 5, PAYLOAD_BYTES = 100000, SENDERS_MAX = 400 };
enum { OVER_RESERVE_BYTES = 900000 }; /* more than the group has before `default` gives up any */

static const struct front_kind *const kind = &mqtt_front_kind;
static struct known_user anybody;
static struct {
    struct bench *bench;
    struct heap *heap;
    void *front; /* of node 1 */
    int64_t timeout_ms;
} rig;

static void pass(int64_t ms)
{
    for (; ms > 0; ms -= STEP_MS) {
        bench_advance(rig.bench, STEP_MS * NS_PER_MS);
        (void)kind->turn(rig.front, rig.bench->now_ns, rig.bench->now_ns + BENCH_WALL_AHEAD_NS);
    }
}

static void say(void *connection, struct mqtt_packet packet)
{
    struct buffer out = {.heap = rig.heap};
    assert_true(mqtt_write(&out, &packet, MQTT_5));
    kind->receive(connection, buffer_span(&out));
    buffer_free(&out);
}

static void hears(void *connection, enum mqtt_type type, uint8_t reason)
{
    struct mqtt_packet packet;
    struct span output = kind->output(connection);
    assert_true(output.size > 0);
    assert_int_equal(mqtt_read(output, MQTT_5, MQTT_SERVER, &packet).reason, MQTT_OK);
    assert_int_equal(packet.type, type);
    assert_int_equal(packet.reason, reason);
    kind->output_sent(connection, output.size);
}

static void *connected_as(const char *client)
{
    void *connection = kind->accept(rig.front, "127.0.0.1:1", "127.0.0.1:2", NULL);
    say(connection, (struct mqtt_packet){.type = MQTT_CONNECT, .client = span_string(client), .clean = true});
    pass(200);
    hears(connection, MQTT_CONNACK, MQTT_OK);
    return connection;
}

static void *connected(void)
{
    return connected_as("meter");
}

static void publish(void *connection, const char *topic, size_t size)
{
    static const uint8_t payload[2 * OVER_RESERVE_BYTES];
    say(connection, (struct mqtt_packet){.type = MQTT_PUBLISH,
                                         .id = 1,
                                         .qos = 1,
                                         .retain = true,
                                         .topic = span_string(topic),
                                         .payload = span_of(payload, size)});
}

static bool take_place(void *context, struct outside_place *place, const char *address, struct known_user *user)
{
    (void)context, (void)address;
    place->user = user;
    return true;
}

static int set_up(void **state)
{
    static const char *const values[FRONT_OPTIONS_MAX] = {NULL, "10", "0", "0"};
    static struct known_user *known[] = {&anybody};
    static struct users users = {.keeper.take_place = take_place, .list = known, .count = 1, .confirmed = true};
    (void)state;
    static const char record[] = "\0\0\0\0\0\0\0\0" USER_DEFAULT_TEXT;
    anybody = (struct known_user){
        .name = span_string(USER_DEFAULT), .text = span_string(record + USERS_VERSION_SIZE), .all = &users};
    rig.bench = bench_create(NODES, protocol_find("raft"), &kv_groups_service);
    rig.heap = heap_create_system(64 << 20);
    for (uint32_t id = 1; id <= NODES; id++) {
        struct machine *machine = bench_machine(rig.bench, id);
        machine->spec.group = 0;
        machine->spec.tuning.service_heap_bytes = 16 << 20;
        machine->options.groups_max = 4;
        machine->options.memory_bytes = 8 << 20;
        assert_int_equal(machine_start(machine, true), 0);
        for (uint32_t other = 1; other < id; other++)
            bench_connect(rig.bench, other, id);
    }
    bench_advance(rig.bench, 2 * NS_PER_S);
    struct node *node = bench_machine(rig.bench, 1)->node;
    const struct access_setup access = {
        .heap = rig.heap, .node = node, .door = 2, .users = &users, .now_ns = rig.bench->now_ns};
    rig.front = kind->create(&(struct front_setup){.access = access, .values = values});
    rig.timeout_ms = node_request_timeout_ns(node) / NS_PER_MS;
    pass(3000);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    bench_free(rig.bench);
    heap_destroy_system(rig.heap);
    return 0;
}

static bool stops_default(struct bench *bench, const struct header *header)
{
    (void)bench;
    return header->kind == HEADER_MESSAGE && header->group == 0;
}

static void a_message_waits_for_memory_no_longer_than_the_request_timeout(void **state)
{
    (void)state;
    void *connection = connected();
    rig.bench->lose = stops_default;
    publish(connection, "a", OVER_RESERVE_BYTES);
    pass(rig.timeout_ms - 100);
    assert_int_equal(kind->output(connection).size, 0);
    pass(200);
    hears(connection, MQTT_DISCONNECT, MQTT_BUSY);
    rig.bench->lose = NULL;
    pass(3000);
    connection = connected();
    publish(connection, "a", OVER_RESERVE_BYTES);
    pass(200);
    hears(connection, MQTT_PUBACK, BROKER_NO_SUBSCRIBERS);
}

/* The two waits are further apart than the request timeout. */
static void each_wait_for_memory_has_its_own_deadline(void **state)
{
    (void)state;
    void *connection = connected();
    publish(connection, "a", OVER_RESERVE_BYTES);
    pass(rig.timeout_ms + 200);
    hears(connection, MQTT_PUBACK, BROKER_NO_SUBSCRIBERS);
    publish(connection, "b", 2 * OVER_RESERVE_BYTES);
    pass(200);
    hears(connection, MQTT_PUBACK, BROKER_NO_SUBSCRIBERS);
}

static void take_resumed(void)
{
    while (kind->next_resumed(rig.front) != NULL)
        continue;
}

static void small_messages_overtake_a_flood_of_large_ones(void **state)
{
    (void)state;
    enum { FLOOD = 40 };
    void *small = connected(), *large[FLOOD];
    for (int i = 0; i < FLOOD; i++)
        large[i] = connected_as("");
    take_resumed();
    for (int i = 0; i < FLOOD; i++)
        publish(large[i], "large", 3 * PAYLOAD_BYTES);
    for (int round = 0; round < 2; round++) {
        assert_true(kind->wants_read(small));
        publish(small, "small", 1);
        for (int ms = 0; ms < rig.timeout_ms && kind->output(small).size == 0; ms += STEP_MS)
            pass(STEP_MS);
        hears(small, MQTT_PUBACK, BROKER_NO_SUBSCRIBERS);
        take_resumed();
        assert_int_equal(kind->output(large[FLOOD - 1]).size, 0);
        assert_false(kind->wants_read(large[FLOOD - 1]));
    }
    pass(rig.timeout_ms);
    take_resumed();
    for (int i = 0; i < FLOOD; i++) {
        hears(large[i], MQTT_PUBACK, BROKER_NO_SUBSCRIBERS);
        assert_true(kind->wants_read(large[i]));
    }
}

/* Its last message and its DISCONNECT have been read, and wait behind a flood. */
static void *leaves_behind_a_flood(void)
{
    enum { FLOOD = 100 };
    void *leaver = connected(), *large[FLOOD];
    for (int i = 0; i < FLOOD; i++)
        large[i] = connected_as("");
    take_resumed();
    for (int i = 0; i < FLOOD; i++)
        publish(large[i], "large", 3 * PAYLOAD_BYTES);
    publish(leaver, "last", 2000);
    say(leaver, (struct mqtt_packet){.type = MQTT_DISCONNECT});
    return leaver;
}

static uint64_t retained_in_the_end(void)
{
    struct broker_status status;
    pass(rig.timeout_ms);
    assert_true(broker_link_status(((struct mqtt_front *)rig.front)->link, &status));
    return status.retained;
}

static void a_waiting_message_is_published_when_its_socket_breaks(void **state)
{
    (void)state;
    kind->disconnected(leaves_behind_a_flood());
    assert_int_equal(retained_in_the_end(), 2);
}

static void a_waiting_message_is_published_when_its_client_connects_again(void **state)
{
    (void)state;
    (void)leaves_behind_a_flood();
    (void)connected();
    assert_int_equal(retained_in_the_end(), 2);
}

/* False: nothing is left, or the connection is paused. */
static bool read_piece(void *connection, struct span *unread, size_t most)
{
    size_t size = unread->size < most ? unread->size : most;
    if (size == 0 || !kind->wants_read(connection))
        return false;
    kind->receive(connection, span_of(span_take(unread, size), size));
    return true;
}

/* The first senders stop in the middle of their packets. All packets together exceed the front's memory. */
static void flood_slowly(int count, int stopped, int pause_ms, void **large)
{
    enum { READ_BYTES = 40000 };
    static const uint8_t payload[3 * PAYLOAD_BYTES];
    const struct mqtt_packet packet = {
        .type = MQTT_PUBLISH, .id = 1, .qos = 1, .topic = span_string("large"), .payload = {payload, sizeof payload}};
    struct buffer bytes = {.heap = rig.heap};
    assert_true(mqtt_write(&bytes, &packet, MQTT_5));
    struct span unread[SENDERS_MAX];
    for (int i = 0; i < count; i++) {
        large[i] = connected_as("");
        unread[i] = span_of(bytes.data, i < stopped ? 3 * READ_BYTES : bytes.size);
    }
    bench_machine(rig.bench, 1)->options.memory_bytes = 192 << 20; /* the front gets half of the reserve */
    assert_int_equal(node_reserve_bytes(bench_machine(rig.bench, 1)->node), 48 << 20);
    for (int round = 0; round < rig.timeout_ms / STEP_MS; round++) {
        take_resumed();
        for (int i = 0; i < count; i++)
            (void)read_piece(large[i], &unread[i], READ_BYTES);
        pass(pause_ms);
        assert_true(heap_used(rig.heap) < 36 << 20); /* beyond that, subscribers of large messages are closed */
    }
    for (int i = stopped; i < count; i++)
        hears(large[i], MQTT_PUBACK, BROKER_NO_SUBSCRIBERS);
}

static void senders_that_stop_pass_their_turn_on_while_there_is_memory(void **state)
{
    (void)state;
    void *large[SENDERS_MAX];
    flood_slowly(100, 20, STEP_MS, large);
    assert_int_equal(kind->output(large[0]).size, 0);
}

static void hundreds_of_slow_senders_take_turns_and_those_that_stop_are_closed(void **state)
{
    (void)state;
    void *large[SENDERS_MAX];
    flood_slowly(SENDERS_MAX, 20, 50, large);
    assert_int_equal(((struct mqtt_front *)rig.front)->errors, 20);
    assert_int_equal(((struct mqtt_front *)rig.front)->claimed, 0);
}

/* Two senders have all claims, and would need minutes to finish. The others hold enough to keep memory wanted. */
static void senders_that_trickle_do_not_keep_their_turn(void **state)
{
    (void)state;
    enum { SLOW = 2, COUNT = 200, SLOW_READ_BYTES = 1000, READ_BYTES = 60000, PAUSE_MS = 100, ROUNDS = 150 };
    static const uint8_t payload[30 * PAYLOAD_BYTES];
    struct mqtt_packet packet = {
        .type = MQTT_PUBLISH, .id = 1, .qos = 1, .topic = span_string("large"), .payload = {payload, sizeof payload}};
    struct buffer slow = {.heap = rig.heap}, fast = {.heap = rig.heap};
    assert_true(mqtt_write(&slow, &packet, MQTT_5));
    packet.payload.size = 3 * PAYLOAD_BYTES;
    assert_true(mqtt_write(&fast, &packet, MQTT_5));
    void *senders[COUNT];
    struct span unread[COUNT];
    for (int i = 0; i < COUNT; i++) {
        senders[i] = connected_as("");
        unread[i] = buffer_span(i < SLOW ? &slow : &fast);
    }
    bench_machine(rig.bench, 1)->options.memory_bytes = 192 << 20;
    for (int round = 0; round < ROUNDS; round++) {
        take_resumed();
        for (int i = 0; i < COUNT; i++)
            if (i < SLOW)
                (void)read_piece(senders[i], &unread[i], SLOW_READ_BYTES);
            else
                while (read_piece(senders[i], &unread[i], READ_BYTES))
                    continue;
        pass(PAUSE_MS);
    }
    for (int i = SLOW; i < COUNT; i++)
        hears(senders[i], MQTT_PUBACK, BROKER_NO_SUBSCRIBERS);
    assert_int_equal(((struct mqtt_front *)rig.front)->errors, 0);
}

/* The first has all claims, and the second waits for one with most of its packet missing. */
static struct mqtt_connection *waits_for_a_claim(void)
{
    static const uint8_t start[] = {MQTT_PUBLISH << 4, 0x80, 0x80, 0xc0, 0x01, 0, 1, 't', 0};
    struct mqtt_connection *first = connected(), *second = kind->accept(rig.front, "127.0.0.1:1", "127.0.0.1:2", NULL);
    say(second, (struct mqtt_packet){.type = MQTT_CONNECT, .clean = true, .keep_alive_s = 1});
    pass(200);
    hears(second, MQTT_CONNACK, MQTT_OK);
    take_resumed();
    first->front->claimed += mqtt_memory_share(first->front);
    kind->receive(second, span_of(start, sizeof start));
    assert_false(kind->wants_read(second));
    return second;
}

static void watch(struct stream_state stream, int64_t ms)
{
    uint32_t patience_s;
    for (; ms > 0; ms -= 100) {
        pass(100);
        for (void *connection; (connection = kind->next_watched(rig.front, &patience_s)) != NULL;)
            kind->watched(connection, &stream);
    }
}

static void a_client_that_dies_while_its_packet_waits_is_ended_at_once(void **state)
{
    (void)state;
    struct mqtt_connection *waiting = waits_for_a_claim();
    watch((struct stream_state){.bytes_max = 100000}, 5000);
    watch((struct stream_state){.bytes_max = 4 << 20, .is_over = true}, 500);
    assert_int_equal(waiting->phase, MQTT_SERVED);
    watch((struct stream_state){.bytes_max = 100000, .is_over = true}, 500);
    assert_true(kind->closing(waiting));
}

static void the_keep_alive_runs_while_a_waiting_client_could_send(void **state)
{
    (void)state;
    struct mqtt_connection *waiting = waits_for_a_claim();
    for (size_t pieces = 1; pieces <= 5; pieces++)
        watch((struct stream_state){.bytes_max = pieces << 12, .has_room = true}, 1000);
    assert_int_equal(waiting->phase, MQTT_SERVED);
    for (size_t bytes = 1; bytes <= 3; bytes++)
        watch((struct stream_state){.bytes_max = (5 << 12) + bytes, .has_room = true}, 500);
    hears(waiting, MQTT_DISCONNECT, MQTT_KEEP_ALIVE_OVER);
}

/* ---- one message for many ---- */

enum { DEVICES = 300, SOCKET_BYTES = 70000 };

static struct device {
    void *connection;
    size_t got;
} devices[DEVICES];

static void subscribe_devices(uint8_t qos)
{
    struct buffer list = {.heap = rig.heap};
    assert_true(mqtt_filter_append(&list, span_string("all"), &qos));
    bench_machine(rig.bench, 1)->options.memory_bytes = 64 << 20;
    for (struct device *device = devices; device < devices + DEVICES; device++) {
        *device = (struct device){.connection = kind->accept(rig.front, "127.0.0.1:1", "127.0.0.1:2", device)};
        say(device->connection, (struct mqtt_packet){.type = MQTT_CONNECT, .clean = true});
        say(device->connection, (struct mqtt_packet){.type = MQTT_SUBSCRIBE, .id = 1, .list = buffer_span(&list)});
    }
    buffer_free(&list);
}

/* Each socket takes only so much at a time. Returns the fewest bytes that a device has got so far. */
static size_t let_devices_read(int rounds)
{
    size_t least = SIZE_MAX;
    for (; rounds > 0; rounds--) {
        pass(STEP_MS);
        assert_true(heap_used(rig.heap) < mqtt_memory_share(rig.front));
        for (struct device *device = devices; device < devices + DEVICES; device++) {
            size_t size = kind->output(device->connection).size;
            size = size < SOCKET_BYTES ? size : SOCKET_BYTES;
            kind->output_sent(device->connection, size);
            device->got += size;
        }
    }
    for (size_t i = 0; i < DEVICES; i++)
        least = devices[i].got < least ? devices[i].got : least;
    assert_int_equal(((struct mqtt_front *)rig.front)->errors + ((struct mqtt_front *)rig.front)->skipped, 0);
    assert_int_equal(((struct mqtt_front *)rig.front)->parcels.bytes, 0);
    return least;
}

static void a_message_for_many_is_kept_once(void **state)
{
    (void)state;
    static const uint8_t payload[3 * PAYLOAD_BYTES];
    void *sender = connected();
    subscribe_devices(2);
    size_t got = let_devices_read(100);
    for (uint8_t qos = 0; qos <= 2; qos++) {
        say(sender, (struct mqtt_packet){.type = MQTT_PUBLISH,
                                         .id = qos,
                                         .qos = qos,
                                         .topic = span_string("all"),
                                         .payload = span_of(payload, sizeof payload)});
        assert_true(let_devices_read(100) > got + (qos + 1U) * sizeof payload);
    }
}

static void a_retained_message_for_many_is_kept_once(void **state)
{
    (void)state;
    publish(connected(), "all", 3 * PAYLOAD_BYTES);
    pass(500);
    subscribe_devices(0);
    assert_true(let_devices_read(200) > 3 * PAYLOAD_BYTES);
}

static void a_turn_sends_only_a_part_of_a_message_for_many(void **state)
{
    (void)state;
    void *sender = connected();
    size_t total = 0, most = 0;
    subscribe_devices(1);
    (void)let_devices_read(100);
    publish(sender, "all", 3 * PAYLOAD_BYTES);
    for (int round = 0; round < 100; round++) {
        size_t before = total;
        pass(STEP_MS);
        for (void *connection; (connection = kind->next_ready(rig.front)) != NULL;) {
            size_t size = kind->output(connection).size;
            kind->output_sent(connection, size);
            total += size;
        }
        most = total - before > most ? total - before : most;
    }
    assert_true(total > (size_t)DEVICES * 3 * PAYLOAD_BYTES && most < total / 4);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_message_waits_for_memory_no_longer_than_the_request_timeout),
        TEST(each_wait_for_memory_has_its_own_deadline),
        TEST(small_messages_overtake_a_flood_of_large_ones),
        TEST(a_waiting_message_is_published_when_its_socket_breaks),
        TEST(a_waiting_message_is_published_when_its_client_connects_again),
        TEST(senders_that_stop_pass_their_turn_on_while_there_is_memory),
        TEST(hundreds_of_slow_senders_take_turns_and_those_that_stop_are_closed),
        TEST(senders_that_trickle_do_not_keep_their_turn),
        TEST(a_client_that_dies_while_its_packet_waits_is_ended_at_once),
        TEST(the_keep_alive_runs_while_a_waiting_client_could_send),
        TEST(a_message_for_many_is_kept_once),
        TEST(a_retained_message_for_many_is_kept_once),
        TEST(a_turn_sends_only_a_part_of_a_message_for_many),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
