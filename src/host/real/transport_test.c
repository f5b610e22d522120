/* Connections between two nodes are made, and made anew when they carry nothing, on loopback (transport.h). The nodes
 * are those of node_testing.h, and what the kernel knows of a connection the tests say. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/error.h"
#include "base/time.h"
#include "host/real/clock.h"
#include "host/real/socket.h"
#include "host/real/transport.h"
#include "testing/node_testing.h"

enum { NODES = 2, TIMEOUT_S = 20 };

static struct {
    struct bench *bench;
    uv_loop_t loops[NODES];
    struct transport *transports[NODES]; /* NULL: down */
    char addresses[NODES][32];
} both;

/* What the next looks at a connection find. */
static struct signs found;
static bool cut;

static bool signs(int fd, struct signs *out)
{
    (void)fd;
    *out = cut ? found : (struct signs){0};
    return true;
}

/* Where nobody listened a moment ago. */
static void free_address(char out[32])
{
    struct socket_address address;
    char why[128];
    assert_int_equal(socket_address_parse("127.0.0.1:0", &address, why, sizeof why), OK);
    int fd = socket_listen(&address);
    assert_true(fd >= 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address.storage, &address.size), 0);
    close(fd);
    snprintf(out, 32, "127.0.0.1:%u", (unsigned)socket_address_port(&address));
}

/* Node `id`, to which the other is said to be at `other`. */
static void start(uint32_t id, const char *other)
{
    char why[256] = "";
    const struct transport_peer peer = {3 - id, other};
    const struct transport_options options = {
        .loop = &both.loops[id - 1],
        .node = bench_machine(both.bench, id)->node,
        .self = id,
        .listen = both.addresses[id - 1],
        .peers = &peer,
        .peer_count = 1,
        .signs = signs,
    };
    if (transport_create(&both.transports[id - 1], &options, why, sizeof why) != OK)
        fail_msg("%s", why);
}

static void stop(uint32_t id)
{
    struct transport **transport = &both.transports[id - 1];
    if (*transport == NULL)
        return;
    transport_close(*transport);
    uv_run(&both.loops[id - 1], UV_RUN_DEFAULT);
    transport_free(*transport);
    *transport = NULL;
}

static int setup(void **state)
{
    (void)state;
    cut = false;
    both.bench = bench_create(NODES, &puppet_protocol, &tally_service);
    for (uint32_t id = 1; id <= NODES; id++) {
        uv_loop_init(&both.loops[id - 1]);
        free_address(both.addresses[id - 1]);
        assert_int_equal(machine_start(bench_machine(both.bench, id), true), 0);
    }
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (uint32_t id = 1; id <= NODES; id++) {
        stop(id);
        uv_loop_close(&both.loops[id - 1]);
    }
    bench_free(both.bench);
    return 0;
}

static void run_once(void)
{
    for (uint32_t id = 1; id <= NODES; id++) {
        struct transport *transport = both.transports[id - 1];
        if (transport == NULL)
            continue;
        uv_run(&both.loops[id - 1], UV_RUN_NOWAIT);
        machine_settle(bench_machine(both.bench, id));
        transport_compact(transport);
        transport_flush(transport);
    }
}

static const struct transport_counters *counters(uint32_t id)
{
    return transport_counters(both.transports[id - 1]);
}

#define RUN_UNTIL(condition)                                                                                           \
    for (int64_t end_ns = clock_monotone_ns() + TIMEOUT_S * NS_PER_S; !(condition); run_once())                        \
    assert_true(clock_monotone_ns() < end_ns)

/* A note from one puppet arrives at the other. */
static void say_hello(struct puppet *puppet, const struct event *event, struct effects *out)
{
    if (event->kind != EVENT_TURN || puppet->word == 0)
        return;
    (void)puppet_send(out, (uint32_t)puppet->word, 7, 100);
    puppet->word = 0;
}

static void assert_carries(uint32_t from, uint32_t to)
{
    struct puppet *sender = machine_puppet(bench_machine(both.bench, from));
    struct puppet *receiver = machine_puppet(bench_machine(both.bench, to));
    uint32_t before = receiver->seen_count;
    sender->script = say_hello;
    sender->word = to;
    machine_request(bench_machine(both.bench, from), false, TALLY_ADD, 1, 1000 + before);
    RUN_UNTIL(puppet_count(receiver, EVENT_MESSAGE, before) > 0);
}

static void the_node_with_the_higher_id_dials(void **state)
{
    (void)state;
    start(1, both.addresses[1]);
    start(2, both.addresses[0]);
    RUN_UNTIL(counters(1)->connected == 1 && counters(2)->connected == 1);
    assert_int_equal(counters(1)->dials, 0);
    assert_int_equal(counters(2)->dials, 1);
    assert_carries(1, 2);
    assert_carries(2, 1);
}

static void what_carries_nothing_is_dialled_anew(void **state)
{
    (void)state;
    start(1, both.addresses[1]);
    start(2, both.addresses[0]);
    RUN_UNTIL(counters(1)->connected == 1 && counters(2)->connected == 1);
    /* Unanswered and repeated, but something has come back: it stays. */
    found = (struct signs){.unanswered = 1, .repeated = 3, .heard_ago_ns = 0, .patience_ns = NS_PER_S};
    cut = true;
    uint64_t lost = counters(1)->lost + counters(2)->lost;
    assert_carries(2, 1);
    assert_int_equal(counters(1)->lost + counters(2)->lost, lost);
    found = (struct signs){.unanswered = 1, .repeated = 1, .heard_ago_ns = 60 * NS_PER_S};
    RUN_UNTIL(counters(1)->lost + counters(2)->lost > lost);
    cut = false;
    uint64_t connected = counters(2)->connected;
    RUN_UNTIL(counters(2)->connected > connected && counters(1)->connected == counters(2)->connected);
    assert_carries(1, 2);
    assert_carries(2, 1);
}

/* Only who has moved knows where the other is. */
static void who_has_moved_dials(void **state)
{
    (void)state;
    char old[32];
    for (uint32_t moved = 1; moved <= NODES; moved++) {
        free_address(old);
        start(moved, both.addresses[2 - moved]);
        start(3 - moved, old);
        RUN_UNTIL(counters(1)->connected == 1 && counters(2)->connected == 1);
        assert_carries(1, 2);
        assert_carries(2, 1);
        assert_int_equal(counters(1)->lost + counters(2)->lost, 0);
        stop(1);
        stop(2);
    }
}

/* Each has dialled when the other comes up: one of the connections remains. */
static void two_that_dial_keep_one_connection(void **state)
{
    (void)state;
    start(1, both.addresses[1]);
    RUN_UNTIL(counters(1)->dials > 2);
    start(2, both.addresses[0]);
    RUN_UNTIL(counters(1)->connected > 0 && counters(2)->connected > 0);
    assert_carries(1, 2);
    assert_carries(2, 1);
    uint64_t dials = counters(1)->dials + counters(2)->dials, lost = counters(1)->lost + counters(2)->lost;
    for (uint32_t i = 0; i < 20; i++) {
        assert_carries(1, 2);
        assert_carries(2, 1);
    }
    assert_int_equal(counters(1)->dials + counters(2)->dials, dials);
    assert_int_equal(counters(1)->lost + counters(2)->lost, lost);
}

/* The bench's clock stands for one that the node read long ago, before its recovery. */
static void a_greeting_tells_the_present_time(void **state)
{
    (void)state;
    struct socket_address address;
    char why[256];
    assert_int_equal(socket_address_parse(both.addresses[0], &address, why, sizeof why), OK);
    int listener = socket_listen(&address), fd;
    assert_true(listener >= 0);
    int64_t begun_ns = clock_wall_ns();
    start(2, both.addresses[0]);
    RUN_UNTIL((fd = socket_accept(listener, &address)) >= 0);
    uint8_t bytes[NODE_GREETING_SIZE_MAX];
    ssize_t size;
    RUN_UNTIL((size = recv(fd, bytes, sizeof bytes, MSG_DONTWAIT)) > 0);
    struct greeting greeting;
    struct node *dialled = bench_machine(both.bench, 1)->node;
    assert_int_equal(node_greeting_read(dialled, span_of(bytes, (size_t)size), &greeting, why, sizeof why), size);
    assert_in_range(greeting.card.wall_ns, begun_ns - TIMEOUT_S * NS_PER_S, clock_wall_ns() + TIMEOUT_S * NS_PER_S);
    close(fd);
    close(listener);
}

#define TRANSPORT_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TRANSPORT_TEST(the_node_with_the_higher_id_dials),
        TRANSPORT_TEST(what_carries_nothing_is_dialled_anew),
        TRANSPORT_TEST(who_has_moved_dials),
        TRANSPORT_TEST(two_that_dial_keep_one_connection),
        TRANSPORT_TEST(a_greeting_tells_the_present_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
