/* Real nodes on loopback, several in one process: the loop, the transport and the clients together. */
#include <errno.h>
#include <netinet/in.h>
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
#include "contract/reply_read.h"
#include "host/fronts/fronts.h"
#include "host/real/clock.h"
#include "host/real/host.h"
#include "host/real/port_testing.h"
#include "host/real/socket.h"
#include "node/node_leadership.h"

enum { NODES = 3, TIMEOUT_S = 20, ANSWER_SIZE_MAX = 256 };

struct cluster {
    char root[32];
    int ports[NODES], peer_ports[NODES];
    int mqtt_ports[NODES]; /* 0: closed */
    struct parcel parcels[NODES];
    char peers[128];
    struct real_host *hosts[NODES]; /* NULL: down */
    const char *missing;            /* at the beginning */
    char log[8192];                 /* all lines of all nodes */
};

static void on_log(void *context, enum report_level level, const char *sentence)
{
    struct cluster *cluster = context;
    size_t used = strlen(cluster->log);
    snprintf(cluster->log + used, sizeof cluster->log - used, "%s %s\n", report_level_name(level), sentence);
}

static int try_start(struct cluster *cluster, int place, const char *cluster_name, bool init, char *why, size_t size)
{
    char listen[32], peer_listen[32], data[64];
    struct host_options options;
    host_options_default(&options);
    snprintf(listen, sizeof listen, "127.0.0.1:%d", cluster->ports[place]);
    snprintf(peer_listen, sizeof peer_listen, "127.0.0.1:%d", cluster->peer_ports[place]);
    snprintf(data, sizeof data, "%s/%d", cluster->root, place + 1);
    options.id = (uint32_t)place + 1;
    options.listen = listen;
    options.peer_listen = peer_listen;
    options.peers = cluster->peers;
    options.data = data;
    options.cluster_name = cluster_name;
    options.init = init;
    options.init_without = init ? cluster->missing : NULL;
    options.parcel = &cluster->parcels[place];
    for (uint32_t kind = 0; front_kind_at(kind) != NULL; kind++)
        if (strcmp(front_kind_at(kind)->name, "mqtt") == 0)
            options.fronts[kind].port = (uint32_t)cluster->mqtt_ports[place];
    options.segment_bytes = 4 << 20;
    options.log = on_log;
    options.log_context = cluster;
    return real_host_create(&cluster->hosts[place], &options, why, size);
}

static void start(struct cluster *cluster, int place, bool init)
{
    char why[1024] = "";
    if (try_start(cluster, place, "test", init, why, sizeof why) != OK)
        fail_msg("%s", why);
}

static void stop(struct cluster *cluster, int place)
{
    if (cluster->hosts[place] == NULL)
        return;
    real_host_destroy(cluster->hosts[place]);
    parcel_close(&cluster->parcels[place]);
    cluster->hosts[place] = NULL;
}

/* What nodes that are started from now on are told. */
static void list_peers(struct cluster *cluster)
{
    size_t used = 0;
    for (int i = 0; i < NODES; i++)
        used += (size_t)snprintf(cluster->peers + used, sizeof cluster->peers - used, "%s%d=%s:%d", i > 0 ? "," : "",
                                 i + 1, i == 1 ? "localhost" : "127.0.0.1", cluster->peer_ports[i]);
}

static int setup(void **state)
{
    struct cluster *cluster = calloc(1, sizeof *cluster);
    strcpy(cluster->root, "host-test-XXXXXX");
    assert_non_null(mkdtemp(cluster->root));
    for (int i = 0; i < NODES; i++) {
        cluster->ports[i] = free_port();
        cluster->peer_ports[i] = free_port();
    }
    list_peers(cluster);
    *state = cluster;
    return 0;
}

static int teardown(void **state)
{
    struct cluster *cluster = *state;
    char command[64];
    for (int i = 0; i < NODES; i++)
        stop(cluster, i);
    snprintf(command, sizeof command, "rm -rf ./%s", cluster->root);
    int result = system(command);
    free(cluster);
    return result;
}

static void run_all(struct cluster *cluster)
{
    for (int i = 0; i < NODES; i++)
        if (cluster->hosts[i] != NULL)
            assert_true(real_host_run_once(cluster->hosts[i], 1));
}

static int dial(int port)
{
    struct socket_address address;
    char text[32], why[128];
    snprintf(text, sizeof text, "127.0.0.1:%d", port);
    assert_int_equal(socket_address_parse(text, &address, why, sizeof why), OK);
    int fd = socket_dial(&address);
    assert_true(fd >= 0);
    return fd;
}

/* Runs the nodes until a whole answer is there; false when the connection was closed instead. */
static bool receive(struct cluster *cluster, int fd, char answer[ANSWER_SIZE_MAX])
{
    size_t size = 0;
    int64_t end_ns = clock_monotone_ns() + TIMEOUT_S * NS_PER_S;
    while (resp_scan(span_of(answer, size)) <= 0) {
        run_all(cluster);
        ssize_t count = recv(fd, answer + size, ANSWER_SIZE_MAX - 1 - size, MSG_DONTWAIT);
        if (count == 0)
            return false;
        if (count > 0)
            size += (size_t)count;
        assert_true(clock_monotone_ns() < end_ns);
    }
    answer[size] = '\0';
    return true;
}

static void ask(struct cluster *cluster, int place, const char *command, char answer[ANSWER_SIZE_MAX])
{
    int fd = dial(cluster->ports[place]);
    run_all(cluster);
    assert_int_equal(send(fd, command, strlen(command), MSG_NOSIGNAL), (ssize_t)strlen(command));
    assert_true(receive(cluster, fd, answer));
    close(fd);
}

/* Asks until the answer is the expected one: at first nobody leads. */
static void expect(struct cluster *cluster, int place, const char *command, const char *expected)
{
    char answer[ANSWER_SIZE_MAX] = "";
    int64_t end_ns = clock_monotone_ns() + TIMEOUT_S * NS_PER_S;
    do {
        ask(cluster, place, command, answer);
        if (strcmp(answer, expected) == 0)
            return;
    } while (clock_monotone_ns() < end_ns);
    fail_msg("%s was answered by %s, not %s", command, answer, expected);
}

static void what_one_node_took_every_node_has(void **state)
{
    struct cluster *cluster = *state;
    for (int i = 0; i < NODES; i++)
        start(cluster, i, true);
    expect(cluster, 0, "SET a 1\r\n", "+OK\r\n");
    for (int i = 0; i < NODES; i++)
        expect(cluster, i, "GET a\r\n", "$1\r\n1\r\n");
}

static void a_node_that_was_away_catches_up(void **state)
{
    struct cluster *cluster = *state;
    for (int i = 0; i < NODES; i++)
        start(cluster, i, true);
    expect(cluster, 0, "SET a 1\r\n", "+OK\r\n");
    for (int away = 0; away < NODES; away++) {
        stop(cluster, away);
        expect(cluster, (away + 1) % NODES, "SET a 2\r\n", "+OK\r\n");
        expect(cluster, (away + 2) % NODES, "GET a\r\n", "$1\r\n2\r\n");
        start(cluster, away, false);
        expect(cluster, away, "GET a\r\n", "$1\r\n2\r\n");
        expect(cluster, away, "SET a 1\r\n", "+OK\r\n");
    }
    assert_non_null(strstr(cluster->log, "lost the connection with node"));
}

/* The others still have its old address in their --peers. */
static void a_node_that_has_moved_is_the_same(void **state)
{
    struct cluster *cluster = *state;
    for (int i = 0; i < NODES; i++)
        start(cluster, i, true);
    expect(cluster, 0, "SET a 1\r\n", "+OK\r\n");
    for (int moved = 0; moved < NODES; moved++) {
        stop(cluster, moved);
        cluster->peer_ports[moved] = free_port();
        list_peers(cluster);
        start(cluster, moved, false);
        expect(cluster, moved, "GET a\r\n", "$1\r\n1\r\n");
        expect(cluster, moved, "SET a 1\r\n", "+OK\r\n");
    }
}

static void run_until_logged(struct cluster *cluster, const char *sentence)
{
    int64_t end_ns = clock_monotone_ns() + TIMEOUT_S * NS_PER_S;
    while (strstr(cluster->log, sentence) == NULL) {
        run_all(cluster);
        if (clock_monotone_ns() > end_ns)
            fail_msg("nobody said '%s' in:\n%s", sentence, cluster->log);
    }
}

static void a_node_of_another_cluster_is_refused(void **state)
{
    struct cluster *cluster = *state;
    char why[1024] = "";
    cluster->missing = "3";
    start(cluster, 0, true);
    start(cluster, 1, true);
    cluster->missing = NULL;
    assert_int_equal(try_start(cluster, 2, "other", true, why, sizeof why), OK);
    run_until_logged(cluster, "refused the connection");
    expect(cluster, 0, "SET a 1\r\n", "+OK\r\n");
}

/* Garbage, silence and a client's bytes on the peers' port cost one connection and disturb nobody. */
static void strangers_on_the_peers_port_are_disconnected(void **state)
{
    struct cluster *cluster = *state;
    static const char garbage[512] = "PING\r\nGET / HTTP/1.1\r\n\r\n";
    char answer[ANSWER_SIZE_MAX];
    for (int i = 0; i < NODES; i++)
        start(cluster, i, true);
    expect(cluster, 0, "SET a 1\r\n", "+OK\r\n");
    for (int i = 0; i < NODES; i++) {
        int fd = dial(cluster->peer_ports[i]);
        run_all(cluster);
        assert_int_equal(send(fd, garbage, sizeof garbage, MSG_NOSIGNAL), sizeof garbage);
        char byte;
        ssize_t count = 1;
        int64_t end_ns = clock_monotone_ns() + TIMEOUT_S * NS_PER_S;
        while (count > 0 || (count < 0 && errno == EAGAIN)) {
            run_all(cluster);
            count = recv(fd, &byte, 1, MSG_DONTWAIT); /* the node greets us too */
            assert_true(clock_monotone_ns() < end_ns);
        }
        close(fd);
    }
    ask(cluster, 0, "GET a\r\n", answer);
    assert_string_equal(answer, "$1\r\n1\r\n");
}

static void a_data_directory_belongs_to_one_node(void **state)
{
    struct cluster *cluster = *state;
    char why[1024] = "";
    for (int i = 0; i < NODES; i++)
        start(cluster, i, true);
    expect(cluster, 0, "SET a 1\r\n", "+OK\r\n");
    stop(cluster, 0);
    assert_true(try_start(cluster, 0, "other", false, why, sizeof why) < 0);
    assert_true(strlen(why) > 20);
}

static void a_port_in_use_is_named(void **state)
{
    struct cluster *cluster = *state;
    char why[1024] = "", port[16];
    start(cluster, 0, true);
    cluster->ports[1] = cluster->ports[0];
    assert_int_equal(try_start(cluster, 1, "test", true, why, sizeof why), ERROR_BUSY);
    snprintf(port, sizeof port, "port %d", cluster->ports[0]);
    assert_non_null(strstr(why, port));
    assert_non_null(strstr(why, "--listen"));
}

static void addresses_for_everybody_are_refused(void **state)
{
    struct cluster *cluster = *state;
    char why[1024] = "";
    struct host_options options;
    struct real_host *host = NULL;
    host_options_default(&options);
    options.data = cluster->root;
    options.listen = "0.0.0.0:7999";
    options.log = on_log;
    options.log_context = cluster;
    assert_int_equal(real_host_create(&host, &options, why, sizeof why), ERROR_PERMISSION);
    assert_non_null(strstr(why, "--protected-mode no"));
}

/* `printf ... | nc`: the end of what a client sends is not the end of what it wants to hear. */
static void a_half_closed_client_gets_its_answers(void **state)
{
    struct cluster *cluster = *state;
    static const char commands[] = "SET a 1\r\nGET a\r\n", expected[] = "+OK\r\n$1\r\n1\r\n";
    for (int i = 0; i < NODES; i++)
        start(cluster, i, true);
    expect(cluster, 0, "SET a 1\r\n", "+OK\r\n");
    for (int i = 0; i < 2 * NODES; i++) {
        int fd = dial(cluster->ports[i % NODES]);
        run_all(cluster);
        assert_int_equal(send(fd, commands, sizeof commands - 1, MSG_NOSIGNAL), sizeof commands - 1);
        assert_int_equal(shutdown(fd, SHUT_WR), 0);
        char answers[ANSWER_SIZE_MAX];
        size_t size = 0;
        ssize_t count = 1;
        int64_t end_ns = clock_monotone_ns() + TIMEOUT_S * NS_PER_S;
        while (count > 0 || (count < 0 && errno == EAGAIN)) {
            run_all(cluster);
            count = recv(fd, answers + size, sizeof answers - size, MSG_DONTWAIT);
            size += count > 0 ? (size_t)count : 0;
            assert_true(clock_monotone_ns() < end_ns);
        }
        assert_int_equal(count, 0);
        assert_int_equal(size, sizeof expected - 1);
        assert_memory_equal(answers, expected, size);
        close(fd);
    }
}

/* Many commands in one go, more than fit into the shared buffer, on a connection that reads late. */
static void a_long_pipeline_is_answered_in_order(void **state)
{
    struct cluster *cluster = *state;
    enum { COUNT = 20000 };
    for (int i = 0; i < NODES; i++)
        start(cluster, i, true);
    expect(cluster, 0, "SET a 1\r\n", "+OK\r\n");
    int fd = dial(cluster->ports[1]);
    run_all(cluster);
    size_t sent = 0, seen = 0, size = 0;
    char answers[8192], expected[32];
    static const char command[] = "INCR counter\r\n";
    int64_t end_ns = clock_monotone_ns() + TIMEOUT_S * NS_PER_S;
    while (seen < COUNT) {
        char batch[16 * sizeof command];
        size_t at = 0;
        while (at + sizeof command < sizeof batch) {
            memcpy(batch + at, command, sizeof command - 1);
            at += sizeof command - 1;
        }
        size_t total = (size_t)COUNT * (sizeof command - 1);
        /* Part of a command at a time: `sent` counts bytes of the endless repetition. */
        size_t offset = sent % (sizeof command - 1);
        size_t rest = total - sent < at - offset ? total - sent : at - offset;
        ssize_t count = rest > 0 ? send(fd, batch + offset, rest, MSG_NOSIGNAL | MSG_DONTWAIT) : 0;
        sent += count > 0 ? (size_t)count : 0;
        if (sent % 1000 < 200)
            run_all(cluster);
        count = recv(fd, answers + size, sizeof answers - size, MSG_DONTWAIT);
        size += count > 0 ? (size_t)count : 0;
        size_t taken = 0;
        for (int64_t next = resp_scan(span_of(answers, size)); next > 0;
             next = resp_scan(span_of(answers + taken, size - taken))) {
            int length = snprintf(expected, sizeof expected, ":%zu\r\n", ++seen);
            assert_int_equal(next, length);
            assert_memory_equal(answers + taken, expected, (size_t)length);
            taken += (size_t)next;
        }
        memmove(answers, answers + taken, size - taken);
        size -= taken;
        assert_true(clock_monotone_ns() < end_ns);
    }
    close(fd);
}

static bool leads_nothing(const struct real_host *host)
{
    uint32_t group;
    for (uint32_t place = 0; node_group_number(real_host_node(host), place, &group); place++)
        if (!node_is_led(real_host_node(host), group))
            return false;
    return true;
}

static bool has_updates(const struct real_host *host, uint32_t group)
{
    struct node_group_status status;
    return node_group_status(real_host_node(host), group, &status) && status.pending_updates > 0;
}

static int place_that_leads_nothing(const struct cluster *cluster)
{
    int place = 0;
    while (place < NODES - 1 && !leads_nothing(cluster->hosts[place]))
        place++;
    return place;
}

/* The others stand still at first, so the answer cannot come before the node has had the chance to stop. */
static void expect_answer_before_stop(struct cluster *cluster, int place, int fd)
{
    char byte;
    int64_t patience_ends_ns = clock_monotone_ns() + NS_PER_S;
    real_host_stop(cluster->hosts[place]);
    for (int pass = 0; real_host_run_once(cluster->hosts[place], 1); pass++)
        for (int i = 0; i < NODES && pass > 10; i++)
            assert_true(i == place || real_host_run_once(cluster->hosts[i], 1));
    bool was_held_up = clock_monotone_ns() >= patience_ends_ns;
    assert_true(recv(fd, &byte, 1, MSG_DONTWAIT) > 0 || was_held_up);
    close(fd);
}

static void a_stop_waits_for_the_answers_of_every_group(void **state)
{
    struct cluster *cluster = *state;
    static const char command[] = "SET stock:a 2\r\n";
    char answer[ANSWER_SIZE_MAX];
    for (int i = 0; i < NODES; i++)
        start(cluster, i, true);
    expect(cluster, 0, "SET a 1\r\n", "+OK\r\n");
    int64_t end_ns = clock_monotone_ns() + TIMEOUT_S * NS_PER_S;
    uint32_t stock;
    while (!node_group_number(real_host_node(cluster->hosts[0]), 1, &stock)) {
        ask(cluster, 0, "GROUP.CREATE stock PROTOCOL raft PREFIX stock:\r\n", answer);
        assert_true(clock_monotone_ns() < end_ns);
    }
    for (int i = 0; i < NODES; i++) {
        expect(cluster, i, "GET a\r\n", "$1\r\n1\r\n");
        expect(cluster, i, "SET stock:a 1\r\n", "+OK\r\n");
    }
    int place = place_that_leads_nothing(cluster);
    struct real_host *host = cluster->hosts[place];
    int fd = dial(cluster->ports[place]);
    run_all(cluster);
    assert_int_equal(send(fd, "PING\r\n", 6, MSG_NOSIGNAL), 6);
    assert_true(receive(cluster, fd, answer));
    uint64_t before = front_counters(real_host_front(host))->bytes_in;
    assert_int_equal(send(fd, command, sizeof command - 1, MSG_NOSIGNAL), sizeof command - 1);
    while (front_counters(real_host_front(host))->bytes_in == before ||
           (!has_updates(host, stock) && recv(fd, answer, 1, MSG_DONTWAIT | MSG_PEEK) < 0))
        assert_true(real_host_run_once(host, 1));
    expect_answer_before_stop(cluster, place, fd);
}

/* The client's window is small, so most of the answer stays in the node's kernel. Its next request is never read. */
static void a_stop_loses_no_answer_that_the_kernel_has_yet_to_send(void **state)
{
    enum { WINDOW = 2048, ANSWER_SIZE = sizeof "$20000\r\n\r\n" - 1 + 20000 };
    struct cluster *cluster = *state;
    static char answer[ANSWER_SIZE + 1];
    snprintf(cluster->peers, sizeof cluster->peers, "1=127.0.0.1:%d", cluster->peer_ports[0]);
    start(cluster, 0, true);
    expect(cluster, 0, "SETRANGE a 19999 x\r\n", ":20000\r\n");
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons((uint16_t)cluster->ports[0]),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &(int){WINDOW}, sizeof(int)), 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(send(fd, "GET a\r\n", 7, MSG_NOSIGNAL), 7);
    while (recv(fd, answer, 1, MSG_DONTWAIT | MSG_PEEK) < 0)
        run_all(cluster);

    int64_t patience_ends_ns = clock_monotone_ns() + NS_PER_S;
    real_host_stop(cluster->hosts[0]);
    for (int pass = 0; pass < 10; pass++)
        (void)real_host_run_once(cluster->hosts[0], 1);
    bool has_waited = real_host_run_once(cluster->hosts[0], 1) || clock_monotone_ns() >= patience_ends_ns;
    assert_int_equal(send(fd, "PING\r\n", 6, MSG_NOSIGNAL), 6);
    stop(cluster, 0);
    assert_int_equal(recv(fd, answer, sizeof answer, MSG_WAITALL), ANSWER_SIZE);
    assert_true(has_waited);
    close(fd);
}

/* Tries until the broker's group is there, and accepts the client. */
static int connect_to_broker(struct cluster *cluster, int place)
{
    static const char packet[] = "\x10\x0c\0\4MQTT\4\2\0\0\0\0";
    for (int64_t end_ns = clock_monotone_ns() + TIMEOUT_S * NS_PER_S;;) {
        char answer[4];
        ssize_t count;
        int fd = dial(cluster->mqtt_ports[place]);
        run_all(cluster);
        (void)send(fd, packet, sizeof packet - 1, MSG_NOSIGNAL);
        do {
            assert_true(clock_monotone_ns() < end_ns);
            run_all(cluster);
        } while ((count = recv(fd, answer, sizeof answer, MSG_DONTWAIT)) < 0 && errno == EAGAIN);
        if (count == sizeof answer && answer[3] == 0)
            return fd;
        close(fd);
    }
}

static void a_handover_waits_for_the_answers_of_other_fronts(void **state)
{
    struct cluster *cluster = *state;
    static const char publish[] = "\x32\6\0\1t\0\1m"; /* with QoS 1 */
    for (int i = 0; i < NODES; i++) {
        cluster->mqtt_ports[i] = free_port();
        start(cluster, i, true);
    }
    int fds[NODES];
    for (int i = 0; i < NODES; i++)
        fds[i] = connect_to_broker(cluster, i);
    int place = place_that_leads_nothing(cluster);
    assert_int_equal(send(fds[place], publish, sizeof publish - 1, MSG_NOSIGNAL), sizeof publish - 1);
    for (int pass = 0; pass < 10; pass++)
        assert_true(real_host_run_once(cluster->hosts[place], 1));
    assert_true(real_host_hand_over(cluster->hosts[place]));
    expect_answer_before_stop(cluster, place, fds[place]);
    for (int i = 1; i < NODES; i++)
        close(fds[(place + i) % NODES]);
}

#define HOST_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        HOST_TEST(what_one_node_took_every_node_has),
        HOST_TEST(a_node_that_was_away_catches_up),
        HOST_TEST(a_node_that_has_moved_is_the_same),
        HOST_TEST(a_node_of_another_cluster_is_refused),
        HOST_TEST(strangers_on_the_peers_port_are_disconnected),
        HOST_TEST(a_data_directory_belongs_to_one_node),
        HOST_TEST(a_port_in_use_is_named),
        HOST_TEST(addresses_for_everybody_are_refused),
        HOST_TEST(a_half_closed_client_gets_its_answers),
        HOST_TEST(a_long_pipeline_is_answered_in_order),
        HOST_TEST(a_stop_waits_for_the_answers_of_every_group),
        HOST_TEST(a_stop_loses_no_answer_that_the_kernel_has_yet_to_send),
        HOST_TEST(a_handover_waits_for_the_answers_of_other_fronts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
