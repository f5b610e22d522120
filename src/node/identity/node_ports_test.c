/* Nodes tell each other their ports for clients, and forget those that a restarted node no longer has. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/node_ports.h"
#include "testing/node_testing.h"

static struct bench *bench;
static struct node *listener, *teller;

static struct node *start(uint32_t id, const char *address, bool init)
{
    struct machine *machine = bench_machine(bench, id);
    machine->options.client_address = address;
    assert_int_equal(machine_start(machine, init), 0);
    return machine->node;
}

static void connect_them(void)
{
    bench_connect(bench, 1, 2);
    bench_advance(bench, NS_PER_S);
}

static int setup(void **state)
{
    (void)state;
    bench = bench_create(2, &puppet_protocol, &tally_service);
    listener = start(1, "one:7001", true);
    teller = start(2, "[::1]:7002", true);
    node_set_cluster_ports(teller, (struct node_cluster_ports){.port = 7102, .cluster_mode = true});
    node_set_front_ports(teller, "mqtt", 1883, 8883);
    node_set_front_ports(teller, "dns", 53, 0);
    node_set_front_subject(teller, "dns", span_string("example"));
    connect_them();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    bench_free(bench);
    return 0;
}

static struct node_peer_status teller_status(void)
{
    struct node_peer_status peer;
    assert_true(node_peer_status(listener, 0, &peer));
    return peer;
}

static void expect_address(struct node *at, uint32_t id, const char *front, bool tls, const char *expected)
{
    char address[NODE_FRONT_ADDRESS_SIZE];
    assert_int_equal(node_front_address(at, id, front, tls, address), expected[0] != '\0');
    assert_string_equal(address, expected);
}

static void a_peer_learns_the_open_ports(void **state)
{
    (void)state;
    expect_address(listener, 2, "mqtt", false, "[::1]:1883");
    expect_address(listener, 2, "mqtt", true, "[::1]:8883");
    expect_address(listener, 2, "dns", true, "");
    expect_address(listener, 2, "etcd", false, "");
    expect_address(listener, 1, "mqtt", false, "");
    expect_address(teller, 2, "dns", false, "[::1]:53");
    expect_address(teller, 3, "dns", false, "");
    assert_true(node_peer_has_subject(listener, 2, "dns", span_string("example")));
    assert_false(node_peer_has_subject(listener, 2, "mqtt", span_string("example")));
    assert_int_equal(teller_status().cluster_port, 7102);
    assert_true(teller_status().cluster_mode);
}

static void a_restart_withdraws_the_old_ports(void **state)
{
    (void)state;
    machine_stop(bench_machine(bench, 2));
    teller = start(2, "two:7002", false);
    node_set_front_ports(teller, "dns", 5353, 0);
    connect_them();
    expect_address(listener, 2, "dns", false, "two:5353");
    expect_address(listener, 2, "mqtt", false, "");
    assert_false(node_peer_has_subject(listener, 2, "dns", span_string("example")));
    assert_int_equal(teller_status().cluster_port, 0);
    assert_false(teller_status().cluster_mode);
}

static void a_front_may_have_a_host_of_its_own(void **state)
{
    (void)state;
    node_set_front_host(teller, "mqtt", span_of((const uint8_t[]){192, 0, 2, 7}, 4));
    node_set_front_host(teller, "dns", span_of((const uint8_t[16]){0x20, 1, 0xd, 0xb8, [9] = 0xa, [15] = 7}, 16));
    connect_them();
    expect_address(listener, 2, "mqtt", true, "192.0.2.7:8883");
    expect_address(listener, 2, "dns", false, "[2001:db8:0:0:a:0:0:7]:53");
    assert_true(span_equal(node_client_address(teller), span_string("[::1]:7002")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_peer_learns_the_open_ports, setup, teardown),
        cmocka_unit_test_setup_teardown(a_restart_withdraws_the_old_ports, setup, teardown),
        cmocka_unit_test_setup_teardown(a_front_may_have_a_host_of_its_own, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
