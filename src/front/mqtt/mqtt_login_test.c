/* Two CONNECTs for one session at different nodes, of which one is held up (mqtt_front.h). No two clocks agree. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "front/mqtt/mqtt_front.h"
#include "node/kernel/node_state.h"
#include "protocol/registry.h"
#include "testing/node_testing.h"

extern const struct front_kind mqtt_front_kind;

enum { NODES = 3, FAST = 0, SLOW = 1, STEP_MS = 5 };

static const struct front_kind *const kind = &mqtt_front_kind;
static struct known_user anybody;
static struct {
    struct bench *bench;
    struct heap *heap;
    void *fronts[NODES];
    bool is_held[NODES];   /* that front takes no turn, so what its clients have sent goes no further */
    int64_t round_trip_ns; /* that the fronts are told of */
} rig;

static void turn(size_t place)
{
    int64_t now_ns = rig.bench->now_ns;
    rig.bench->machines[place].node->farthest_ns = rig.round_trip_ns;
    (void)kind->turn(rig.fronts[place], now_ns, now_ns + rig.bench->machines[place].wall_ahead_ns);
}

static void pass(int64_t ms)
{
    for (; ms > 0; ms -= STEP_MS) {
        bench_advance(rig.bench, STEP_MS * NS_PER_MS);
        for (size_t place = 0; place < NODES; place++)
            if (!rig.is_held[place])
                turn(place);
    }
}

static void say(struct mqtt_connection *connection, struct mqtt_packet packet)
{
    struct buffer out = {.heap = rig.heap};
    assert_true(mqtt_write(&out, &packet, MQTT_311));
    kind->receive(connection, buffer_span(&out));
    buffer_free(&out);
}

/* Its front is held from then on. */
static struct mqtt_connection *begin_to_connect(size_t place, bool clean)
{
    struct mqtt_connection *connection = kind->accept(rig.fronts[place], "127.0.0.1:1", "127.0.0.1:2", NULL);
    say(connection, (struct mqtt_packet){.type = MQTT_CONNECT, .client = span_string("mover"), .clean = clean});
    turn(place);
    rig.is_held[place] = true;
    return connection;
}

static void release(size_t place)
{
    rig.is_held[place] = false;
    pass(100);
}

static struct mqtt_connection *connected(size_t place)
{
    struct mqtt_connection *connection = begin_to_connect(place, false);
    release(place);
    assert_int_equal(connection->phase, MQTT_SERVED);
    return connection;
}

static bool found_its_session(struct mqtt_connection *connection)
{
    struct mqtt_packet welcome;
    assert_int_equal(mqtt_read(kind->output(connection), MQTT_311, MQTT_SERVER, &welcome).reason, MQTT_OK);
    return welcome.session_present;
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
    memset(&rig, 0, sizeof rig);
    rig.bench = bench_create(NODES, protocol_find("raft"), &broker_service);
    rig.heap = heap_create_system(64 << 20);
    rig.bench->machines[FAST].wall_ahead_ns += 400 * NS_PER_MS;
    rig.bench->machines[SLOW].wall_ahead_ns -= 400 * NS_PER_MS;
    for (uint32_t place = 0; place < NODES; place++) {
        struct machine *machine = &rig.bench->machines[place];
        machine->spec.group = 0;
        machine->spec.tuning.log_entries_max = 512;
        machine->options.wal_segment_bytes = 1 << 16;
        assert_int_equal(machine_start(machine, true), 0);
        const struct access_setup access = {
            .heap = rig.heap, .node = machine->node, .door = 2, .users = &users, .now_ns = rig.bench->now_ns};
        rig.fronts[place] = kind->create(&(struct front_setup){.access = access, .values = values});
        for (uint32_t other = 0; other < place; other++)
            bench_connect(rig.bench, other + 1, place + 1);
    }
    pass(5000);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    bench_free(rig.bench);
    heap_destroy_system(rig.heap);
    return 0;
}

static void a_young_connect_does_not_clean_the_session_of_a_later_one(void **state)
{
    (void)state;
    struct mqtt_connection *late = begin_to_connect(FAST, true);
    pass(50);
    say(connected(SLOW), (struct mqtt_packet){.type = MQTT_DISCONNECT});
    pass(50);
    release(FAST);
    assert_true(kind->closing(late) && kind->output(late).size == 0);
    assert_true(found_its_session(connected(FAST)));
}

static void a_late_connect_opens_no_session_after_a_later_one_has_ended(void **state)
{
    (void)state;
    struct mqtt_connection *late = begin_to_connect(FAST, false);
    pass(50);
    struct mqtt_connection *later = begin_to_connect(SLOW, true);
    release(SLOW);
    assert_int_equal(later->phase, MQTT_SERVED);
    say(later, (struct mqtt_packet){.type = MQTT_DISCONNECT});
    pass(50);
    release(FAST);
    assert_true(kind->closing(late) && kind->output(late).size == 0);
    struct member *broker = rig.bench->machines[FAST].node->members[0];
    assert_null(broker_check(broker->service_self));
    assert_true(broker->service->bytes_used(broker->service_self) > 0);
    pass(61000);
    assert_int_equal(broker->service->bytes_used(broker->service_self), 0);
    assert_false(found_its_session(connected(FAST)));
}

static void a_later_connect_takes_over_from_one_that_its_node_did_not_know_of(void **state)
{
    (void)state;
    struct mqtt_connection *first = begin_to_connect(FAST, false);
    pass(50);
    struct mqtt_connection *second = begin_to_connect(SLOW, false);
    release(FAST);
    assert_int_equal(first->phase, MQTT_SERVED);
    pass(1000);
    release(SLOW);
    assert_true(second->was_overtaken && second->phase == MQTT_SERVED && found_its_session(second));
    assert_true(kind->closing(first));
}

/* The CONNECT is marked as at a node without a copy, which knows of no earlier one. */
static bool returns_after(int64_t ms)
{
    struct mqtt_connection *first = begin_to_connect(FAST, false);
    pass(50);
    struct mqtt_connection *second = begin_to_connect(SLOW, false);
    second->is_forwarded = true;
    release(FAST);
    assert_int_equal(first->phase, MQTT_SERVED);
    pass(ms);
    release(SLOW);
    return second->phase == MQTT_SERVED;
}

static void a_forwarded_connect_gets_time_for_its_round_trips(void **state)
{
    (void)state;
    assert_false(returns_after(2500));
    rig.round_trip_ns = 300 * NS_PER_MS;
    assert_true(returns_after(2500));
    assert_false(returns_after(5000));
}

static void a_ping_that_waits_for_a_stopped_node_is_in_time(void **state)
{
    (void)state;
    struct mqtt_connection *connection = kind->accept(rig.fronts[FAST], "127.0.0.1:1", "127.0.0.1:2", NULL);
    say(connection, (struct mqtt_packet){.type = MQTT_CONNECT, .client = span_string("punctual"), .keep_alive_s = 1});
    pass(900);
    assert_ptr_equal(kind->next_resumed(rig.fronts[FAST]), connection);
    rig.is_held[FAST] = true;
    pass(900);
    turn(FAST);
    say(connection, (struct mqtt_packet){.type = MQTT_PINGREQ});
    release(FAST);
    pass(1000);
    assert_int_equal(connection->phase, MQTT_SERVED);
    pass(1000);
    assert_true(kind->closing(connection));
}

static void only_a_packet_that_gets_on_keeps_its_client_alive(void **state)
{
    (void)state;
    static const uint8_t start[] = {MQTT_PUBLISH << 4, 0x80, 0x80, 0x03, 0, 1, 't'}, piece[4096];
    struct mqtt_connection *connection = kind->accept(rig.fronts[FAST], "127.0.0.1:1", "127.0.0.1:2", NULL);
    say(connection, (struct mqtt_packet){.type = MQTT_CONNECT, .client = span_string("slow"), .keep_alive_s = 1});
    pass(500);
    assert_ptr_equal(kind->next_resumed(rig.fronts[FAST]), connection);
    kind->receive(connection, span_of(start, sizeof start));
    for (int i = 0; i < 10; i++) {
        assert_int_equal(connection->phase, MQTT_SERVED);
        kind->receive(connection, span_of(piece, i < 8 ? sizeof piece : 1));
        pass(600);
    }
    assert_int_equal(connection->phase, MQTT_ENDING);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_young_connect_does_not_clean_the_session_of_a_later_one),
        TEST(a_late_connect_opens_no_session_after_a_later_one_has_ended),
        TEST(a_later_connect_takes_over_from_one_that_its_node_did_not_know_of),
        TEST(a_forwarded_connect_gets_time_for_its_round_trips),
        TEST(a_ping_that_waits_for_a_stopped_node_is_in_time),
        TEST(only_a_packet_that_gets_on_keeps_its_client_alive),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
