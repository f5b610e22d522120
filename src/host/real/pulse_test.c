/* The thread speaks for a loop that works, not for one that waits, and never inside a message. */
#include "host/real/pulse.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/time.h"
#include "host/real/clock.h"

enum { TIMEOUT_MS = 200, PATIENCE_S = 30 };

static struct pulse pulse;
static struct pulse_line line;
static int other;
static uint8_t message[HEADER_SIZE], bytes[4 << 20];

static ssize_t receive(size_t room)
{
    return recv(other, bytes, room, MSG_DONTWAIT);
}

static int begin(void **state)
{
    (void)state;
    int sockets[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, sockets), 0);
    line = (struct pulse_line){.fd = sockets[0]};
    other = sockets[1];
    memset(message, 'p', sizeof message);
    pulse_init(&pulse);
    pulse_add(&pulse, &line);
    assert_int_equal(pulse_send(&pulse, &line, "m", 1), 1);
    assert_int_equal(receive(1), 1);
    return 0;
}

static int end(void **state)
{
    (void)state;
    pulse_stop(&pulse);
    pulse_remove(&pulse, &line);
    pulse_destroy(&pulse);
    close(line.fd);
    close(other);
    return 0;
}

static void start(void)
{
    assert_true(pulse_start(&pulse, message, TIMEOUT_MS * NS_PER_MS));
}

static void work_until_it_is_noticed(void)
{
    int64_t until_ns = clock_monotone_ns() + PATIENCE_S * NS_PER_S;
    pulse_pass(&pulse);
    while (pulse_take_busy(&pulse) == 0)
        assert_true(clock_monotone_ns() < until_ns);
    pulse_stop(&pulse);
}

static void work_is_told_also_after_an_idle_time(void **state)
{
    (void)state;
    pulse_poll(&pulse);
    start();
    while (!pulse.sleeps)
        usleep(TIMEOUT_MS * 1000);
    work_until_it_is_noticed();
    assert_int_equal(receive(HEADER_SIZE), HEADER_SIZE);
    assert_memory_equal(bytes, message, HEADER_SIZE);
}

static void *work_beside(void *unused)
{
    for (int64_t until_ns = clock_monotone_ns() + TIMEOUT_MS * NS_PER_MS; clock_monotone_ns() < until_ns;)
        continue;
    return unused;
}

static void a_pass_that_hangs_is_not_even_if_another_thread_works(void **state)
{
    (void)state;
    pthread_t beside;
    start();
    usleep(TIMEOUT_MS * 1000); /* the thread's own start is work */
    (void)pulse_take_busy(&pulse);
    (void)receive(sizeof bytes);
    assert_int_equal(pthread_create(&beside, NULL, work_beside, NULL), 0);
    usleep(2 * TIMEOUT_MS * 1000);
    pthread_join(beside, NULL);
    assert_int_equal(pulse_take_busy(&pulse), 0);
    assert_int_equal(receive(1), -1);
}

static void a_mute_thread_tells_only_its_own_node(void **state)
{
    (void)state;
    pulse.is_mute = true;
    start();
    work_until_it_is_noticed();
    assert_int_equal(receive(1), -1);
}

static void a_message_that_is_partly_sent_is_not_interrupted(void **state)
{
    (void)state;
    ssize_t sent = pulse_send(&pulse, &line, bytes, sizeof bytes);
    assert_in_range(sent, 1, sizeof bytes - 1);
    assert_int_equal(receive(sizeof bytes), sent);
    start();
    work_until_it_is_noticed();
    assert_int_equal(receive(1), -1);
}

static void what_a_full_socket_did_not_take_goes_before_the_next_message(void **state)
{
    (void)state;
    ssize_t filled = send(line.fd, bytes, sizeof bytes, MSG_DONTWAIT);
    start();
    work_until_it_is_noticed();
    assert_int_equal(receive(sizeof bytes), filled);
    assert_int_equal(pulse_send(&pulse, &line, "m", 1), 1);
    assert_int_equal(receive(sizeof bytes), HEADER_SIZE + 1);
    assert_memory_equal(bytes, message, HEADER_SIZE);
    assert_int_equal(bytes[HEADER_SIZE], 'm');
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(work_is_told_also_after_an_idle_time),
        TEST(a_pass_that_hangs_is_not_even_if_another_thread_works),
        TEST(a_mute_thread_tells_only_its_own_node),
        TEST(a_message_that_is_partly_sent_is_not_interrupted),
        TEST(what_a_full_socket_did_not_take_goes_before_the_next_message),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
