/* When a connection is given up, and when it is not (signs.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/time.h"
#include "host/real/signs.h"
#include "host/real/socket.h"

static const int64_t SENT_NS = 100 * NS_PER_S;

/* What the kernel says so long after the cut began, by its own plan: repeated after 200 ms, and 400 ms after that. */
static int64_t look_ms(int64_t after_ms, int64_t heard_ago_ms)
{
    const struct signs signs = {.unanswered = 3,
                                .repeated = after_ms < 200   ? 0
                                            : after_ms < 600 ? 1
                                                             : 2,
                                .heard_ago_ns = heard_ago_ms * NS_PER_MS,
                                .patience_ns = (after_ms < 200   ? 200
                                                : after_ms < 600 ? 400
                                                                 : 800) *
                                               NS_PER_MS};
    int64_t next_ns = signs_next_look_ns(&signs, SENT_NS, SENT_NS + after_ms * NS_PER_MS);
    return next_ns == SIGNS_GONE ? -1 : (next_ns - SENT_NS) / NS_PER_MS;
}

static void what_is_answered_is_well(void **state)
{
    (void)state;
    const struct signs signs = {.unanswered = 0, .heard_ago_ns = 3600 * NS_PER_S, .patience_ns = 200 * NS_PER_MS};
    assert_int_equal(signs_next_look_ns(&signs, SENT_NS, SENT_NS + NS_PER_S), SIGNS_WELL);
}

static void a_cut_is_noticed_when_a_repetition_is_not_answered_either(void **state)
{
    (void)state;
    assert_int_equal(look_ms(190, 60000), 200);
    assert_int_equal(look_ms(200, 60000), 400);
    assert_int_equal(look_ms(399, 60000), 409); /* never in a hurry */
    assert_int_equal(look_ms(400, 60000), -1);
}

/* A large message on a slow line, or lost packets: as long as anything comes back the connection stays. */
static void whatever_comes_back_is_a_sign_of_life(void **state)
{
    (void)state;
    assert_int_equal(look_ms(500, 100), 800);
    assert_int_equal(look_ms(10000, 700), 10100);
    assert_int_equal(look_ms(10000, 800), -1);
}

/* Nothing was repeated yet: the way may be long. */
static void a_long_way_is_given_time(void **state)
{
    (void)state;
    const struct signs signs = {.unanswered = 1, .heard_ago_ns = 5 * NS_PER_S, .patience_ns = 900 * NS_PER_MS};
    int64_t now_ns = SENT_NS + 800 * NS_PER_MS;
    assert_int_equal(signs_next_look_ns(&signs, SENT_NS, now_ns), SENT_NS + 900 * NS_PER_MS);
    now_ns = SENT_NS + 950 * NS_PER_MS;
    assert_int_equal(signs_next_look_ns(&signs, SENT_NS, now_ns), now_ns + 10 * NS_PER_MS);
}

/* A process that reads nothing: its kernel answers for it, also when there is no more room. */
static void who_reads_nothing_is_alive(void **state)
{
    (void)state;
    struct socket_address address, from;
    char why[128];
    static uint8_t bytes[1 << 16];
    assert_int_equal(socket_address_parse("127.0.0.1:0", &address, why, sizeof why), 0);
    int listener = socket_listen(&address);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address.storage, &address.size), 0);
    int dialled = socket_dial(&address), accepted = -1;
    while (accepted < 0)
        accepted = socket_accept(listener, &from);
    while (send(dialled, bytes, sizeof bytes, MSG_DONTWAIT | MSG_NOSIGNAL) > 0)
        continue;
    struct signs signs = {.unanswered = 1};
    for (int i = 0; i < 2000 && signs.unanswered > 0; i++) {
        assert_true(socket_signs(dialled, &signs));
        usleep(1000);
    }
    assert_int_equal(signs.unanswered, 0);
    close(accepted);
    close(dialled);
    close(listener);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_answered_is_well),
        cmocka_unit_test(a_cut_is_noticed_when_a_repetition_is_not_answered_either),
        cmocka_unit_test(whatever_comes_back_is_a_sign_of_life),
        cmocka_unit_test(a_long_way_is_given_time),
        cmocka_unit_test(who_reads_nothing_is_alive),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
