/* A fresh set of certificates at work: in streams, in the lobby, and between nodes of the library. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/error.h"
#include "host/real/clock.h"
#include "host/real/tls/tls_lobby.h"
#include "lockstep.h"

#include "tools/authority.c"
#include "tools/words.c"

static char folder[] = "/tmp/lockstep-certificates-XXXXXX", why[LOCKSTEP_WHY_SIZE];
static struct tls_settings *settings;

static int set_make(void **state)
{
    static const char *const texts[TLS_SETTINGS] = {
        [TLS_CERT_FILE] = "node-1.crt", [TLS_KEY_FILE] = "node-1.key", [TLS_CA_CERT_FILE] = "ca.crt"};
    struct authority authority;
    (void)state;
    assert_true(mkdtemp(folder) != NULL && chdir(folder) == 0);
    assert_true(authority_open(&authority, ".") && authority_issue(&authority, "node-1", NULL, 1));
    authority_close(&authority);
    settings = tls_settings_read(texts, 0, why, sizeof why);
    return settings == NULL;
}

static int set_remove(void **state)
{
    char command[100];
    (void)state;
    tls_settings_free(settings);
    snprintf(command, sizeof command, "rm -r %s", folder);
    return system(command);
}

/* ---- streams ---- */

struct pair {
    int fds[2];
    struct tls_stream *from, *to;
};

static struct pair pair_open(void)
{
    struct pair pair;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair.fds), 0);
    pair.from = tls_stream_open(settings->dialling, pair.fds[0], true, TLS_DEMAND_HOST, "127.0.0.1");
    pair.to = tls_stream_open(settings->accepting, pair.fds[1], false, TLS_DEMAND_NODE, TLS_USUAL_NODE_NAME);
    assert_int_equal(tls_stream_shake(pair.from), TLS_WANTS_READ);
    assert_int_equal(tls_stream_shake(pair.to), TLS_WANTS_READ);
    assert_int_equal(tls_stream_shake(pair.from), TLS_DONE);
    assert_int_equal(tls_stream_shake(pair.to), TLS_DONE);
    return pair;
}

static void pair_close(struct pair *pair)
{
    tls_stream_close(pair->from);
    close(pair->fds[0]);
    tls_stream_close(pair->to); /* writes to a closed socket, which must raise no signal */
    close(pair->fds[1]);
}

static bool readable(int fd)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 0) == 1;
}

static void who_relies_on_the_poll_gets_every_byte(void **state)
{
    static uint8_t bytes[1 << 20], got[sizeof bytes + 4 * TLS_RECORD_SIZE];
    struct pair pair = pair_open();
    (void)state;
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)(i % 251);
    for (size_t size = 1; size <= sizeof bytes; size += size / 3 + 1) {
        size_t sent = 0, received = 0, room = TLS_RECORD_SIZE + 1 + size % 7001;
        while (sent < size) {
            ssize_t count = tls_stream_send(pair.from, bytes + sent, size - sent);
            assert_true(count > 0);
            sent += (size_t)count;
            while (readable(pair.fds[1])) {
                count = tls_stream_receive(pair.to, got + received, room);
                assert_true(count > 0 || errno == EAGAIN);
                received += count > 0 ? (size_t)count : 0;
            }
            assert_int_equal(received, sent);
        }
        assert_int_equal(memcmp(got, bytes, size), 0);
    }
    pair_close(&pair);
}

static void an_end_behind_data_is_announced(void **state)
{
    static uint8_t got[2 * TLS_RECORD_SIZE];
    (void)state;
    for (int damaged = 0; damaged < 2; damaged++) {
        struct pair pair = pair_open();
        assert_int_equal(tls_stream_send(pair.from, "last", 4), 4);
        if (damaged)
            assert_int_equal(write(pair.fds[0], "no record", 9), 9);
        tls_stream_close(pair.from);
        pair.from = NULL;
        assert_int_equal(tls_stream_receive(pair.to, got, sizeof got), 4);
        assert_true(readable(pair.fds[1]));
        assert_int_equal(tls_stream_receive(pair.to, got, sizeof got), -damaged);
        assert_int_equal(tls_stream_failure(pair.to) != NULL, damaged);
        pair_close(&pair);
    }
}

/* ---- the lobby ---- */

static void note(void *context, const char *sentence)
{
    (void)context;
    snprintf(why, sizeof why, "%s", sentence);
}

static void guests_that_stall_give_way_and_run_out_of_time(void **state)
{
    struct tls_lobby lobby = {.settings = settings, .patience_ms = 20, .complain = note};
    struct socket_address from;
    uv_loop_t loop;
    int fds[3][2];
    (void)state;
    assert_int_equal(socket_address_parse("127.0.0.1:1", &from, why, sizeof why), OK);
    assert_int_equal(uv_loop_init(&loop), 0);
    tls_lobby_open(&lobby, &loop);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds[i]), 0);
        tls_lobby_enter(&lobby, fds[i][0], &from, 2, false);
    }
    assert_true(readable(fds[0][1]) && !readable(fds[1][1]));
    assert_non_null(strstr(why, "oldest of 2"));
    assert_int_equal(write(fds[2][1], "\x16\x03\x01", 3), 3);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_non_null(strstr(why, "within 20 ms"));
    assert_int_equal(lobby.failed, 3);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(read(fds[i][1], why, 1), 0);
        close(fds[i][1]);
    }
    tls_lobby_close(&lobby);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

/* ---- the library ---- */

/* Holds the port until the descriptor is closed. */
static int free_address(char out[SOCKET_ADDRESS_TEXT_SIZE_MAX])
{
    struct socket_address address;
    assert_int_equal(socket_address_parse("127.0.0.1:0", &address, why, sizeof why), OK);
    int fd = socket_listen(&address);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address.storage, &address.size), 0);
    socket_address_print(&address, out, SOCKET_ADDRESS_TEXT_SIZE_MAX);
    return fd;
}

static void keep_reply(void *context, int status, const char *reply, size_t size)
{
    (void)context;
    snprintf(why, sizeof why, "%.*s", (int)size, status == LOCKSTEP_OK ? reply : "");
}

static void ask_until(struct lockstep *nodes[2], const char *command, const char *word, const char *expected)
{
    int64_t end_ns = clock_monotone_ns() + 30 * NS_PER_S;
    for (why[0] = '\0'; strstr(why, expected) == NULL;) {
        assert_true(clock_monotone_ns() < end_ns);
        if (lockstep_unanswered(nodes[0]) == 0)
            assert_int_equal(lockstep_execute(nodes[0], 2, (const char *[]){command, word}, NULL, keep_reply, NULL), 0);
        assert_true(lockstep_poll(nodes[0], 1) >= 0 && lockstep_poll(nodes[1], 1) >= 0);
    }
}

static void nodes_of_the_library_agree_over_tls(void **state)
{
    char addresses[2][SOCKET_ADDRESS_TEXT_SIZE_MAX], peers[200];
    struct lockstep *nodes[2];
    struct lockstep_options options;
    int held[] = {free_address(addresses[0]), free_address(addresses[1])};
    (void)state;
    snprintf(peers, sizeof peers, "1=%s,2=%s", addresses[0], addresses[1]);
    lockstep_options_init(&options);
    options.peers = peers;
    options.init = 1;
    options.tls = (const char *[]){"tls-clutser", "yes", NULL};
    assert_int_equal(lockstep_open(&options, &nodes[0], why, sizeof why), LOCKSTEP_ERROR_INVALID);
    assert_non_null(strstr(why, "tls-clutser"));
    options.tls = (const char *[]){"tls-cluster",      "yes",          "tls-cert-file",
                                   "node-1.crt",       "tls-key-file", "node-1.key",
                                   "tls-ca-cert-file", "ca.crt",       NULL};
    for (uint32_t i = 0; i < 2; i++) {
        options.id = i + 1;
        options.data = options.peer_listen = addresses[i];
        close(held[i]);
        assert_int_equal(lockstep_open(&options, &nodes[i], why, sizeof why), LOCKSTEP_OK);
    }
    ask_until(nodes, "DEL", "key", ":0\r\n");
    ask_until(nodes, "INFO", "tls", "tls_encrypted_peers:1");
    lockstep_close(nodes[0]);
    lockstep_close(nodes[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_relies_on_the_poll_gets_every_byte),
        cmocka_unit_test(an_end_behind_data_is_announced),
        cmocka_unit_test(guests_that_stall_give_way_and_run_out_of_time),
        cmocka_unit_test(nodes_of_the_library_agree_over_tls),
    };
    return cmocka_run_group_tests(tests, set_make, set_remove);
}
