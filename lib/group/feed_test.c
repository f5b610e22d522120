/* Feeds as a program sees them (include/lockstep_feed.h), on three stations. Each message is one letter. */
#include "lockstep_feed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "lib/group/feed_internal.h"
#include "lib/group/station_testing.h"

enum { REGION_SIZE = 256 << 20 };

static struct trio trio;
static enum lockstep_repair repair;
static char why[LOCKSTEP_WHY_SIZE];

static struct program {
    struct lockstep_feed *feed;
    char told[200]; /* letters, "[FIRST+COUNT]" for a loss, "(LAST)" for silence, and "!" for room */
    size_t last_size;
} programs[1 + TRIO];

#define TELL(context, ...) sprintf(strchr(((struct program *)(context))->told, '\0'), __VA_ARGS__)

/* Station 3 answers a question mark. */
static void deliver(void *context, const struct lockstep_stream *stream, uint64_t number, const void *data, size_t size)
{
    (void)number;
    TELL(context, "%.*s", size > 0, (const char *)data);
    ((struct program *)context)->last_size = size;
    if (context == &programs[3] && size == 1 && *(const char *)data == '?')
        assert_int_equal(lockstep_feed_send(stream->feed, "=", 1), LOCKSTEP_OK);
}

static void lost(void *context, const struct lockstep_stream *stream, uint64_t first, uint64_t count)
{
    (void)stream;
    TELL(context, "[%d+%d]", (int)first, (int)count);
}

static void silent(void *context, const struct lockstep_stream *stream, uint64_t last)
{
    (void)stream;
    TELL(context, "(%d)", (int)last);
}

static void room(void *context, struct lockstep_feed *feed)
{
    (void)feed;
    TELL(context, "!");
}

static int open_on(uint32_t id, const char *name, struct lockstep_feed_options options)
{
    options.size = sizeof options;
    return lockstep_feed_open(trio.seats[id - 1].station, name, &options, &programs[id].feed, why, sizeof why);
}

/* Only station 1 has chosen the kind of repair, and a window of 8. */
static void start(uint32_t id)
{
    trio_run(&trio, 1);
    trio_start(&trio, id);
    programs[id] = (struct program){0};
    const struct lockstep_feed_options options = {
        0, &programs[id], deliver, lost, silent, room, id == 1 ? repair : LOCKSTEP_BY_NAK, .window = id == 1 ? 8 : 0};
    assert_int_equal(open_on(id, "f", options), LOCKSTEP_OK);
}

static int set_up(void **state, enum lockstep_repair chosen)
{
    repair = chosen;
    *state = aligned_alloc(HEAP_ALIGNMENT, REGION_SIZE);
    trio_init(&trio, heap_init(*state, REGION_SIZE), (struct station_options){.datagram_bytes_max = 1400});
    for (uint32_t id = 1; id <= TRIO; id++)
        start(id);
    return 0;
}

static int by_nak(void **state)
{
    return set_up(state, LOCKSTEP_BY_NAK);
}

static int by_srm(void **state)
{
    return set_up(state, LOCKSTEP_BY_SRM);
}

static int tear_down(void **state)
{
    heap_check(trio.heap);
    free(*state);
    return 0;
}

/* `deaf`: the digits of the stations that the datagram does not reach. */
static void send(char letter, const char *deaf)
{
    size_t before[TRIO];
    for (int i = 0; i < TRIO; i++)
        before[i] = trio.seats[i].inbox.size;
    assert_int_equal(lockstep_feed_send(programs[1].feed, &letter, 1), LOCKSTEP_OK);
    for (; *deaf != '\0'; deaf++)
        trio.seats[*deaf - '1'].inbox.size = before[*deaf - '1'];
}

static void send_slowly(const char *letters)
{
    for (; *letters != '\0'; letters++) {
        send(*letters, "");
        trio_run(&trio, 110);
    }
}

static struct lockstep_feed_status status_of(uint32_t id)
{
    struct lockstep_feed_status status;
    lockstep_feed_status(programs[id].feed, &status);
    return status;
}

static void there_is_no_feedback_until_the_last_message_is_lost(void **state)
{
    (void)state;
    send_slowly("abc");
    assert_int_equal(status_of(2).requests_sent + status_of(3).requests_sent, 0);
    send('d', "23");
    trio_run(&trio, 1000);
    assert_string_equal(programs[1].told, "");
    assert_string_equal(programs[2].told, "abcd");
    assert_string_equal(programs[3].told, "abcd");
    uint64_t each = repair == LOCKSTEP_BY_NAK ? 2 : 1;
    assert_int_equal(status_of(2).requests_sent + status_of(3).requests_sent, each);
    assert_int_equal(status_of(1).repairs_sent, each);
}

static void who_comes_late_is_told_what_is_gone(void **state)
{
    (void)state;
    trio.seats[1].station = trio.seats[2].station = NULL;
    send_slowly("abcdefghijk");
    start(2);
    trio_run(&trio, 1000);
    assert_string_equal(programs[2].told, "[1+3]defghijk");
    assert_true(status_of(1).sent == 11 && status_of(2).delivered == 8 && status_of(2).lost == 3);
}

static void only_srm_outlives_its_sender(void **state)
{
    (void)state;
    send_slowly("a");
    send('b', "2");
    send('c', "");
    trio.seats[0].station = NULL;
    trio_run(&trio, 2900);
    assert_string_equal(programs[2].told, repair == LOCKSTEP_BY_NAK ? "a" : "abc");
    trio_run(&trio, 10000);
    assert_string_equal(programs[2].told, repair == LOCKSTEP_BY_NAK ? "a[2+1]c(3)" : "abc(3)");
    assert_string_equal(programs[3].told, "abc(3)");
}

static void a_new_stream_ends_the_former_aloud(void **state)
{
    (void)state;
    send('a', "23");
    send('b', "");
    trio.seats[0].station = NULL;
    start(1);
    send_slowly("c");
    station_renew(trio.seats[0].station, UINT64_C(1) << 50, trio.now_ns);
    send_slowly("d");
    assert_string_equal(programs[2].told, "[1+1]b(2)c(1)d");
}

static void a_sender_is_paced_and_a_callback_may_send(void **state)
{
    (void)state;
    send('a', "");
    send('?', "");
    assert_int_equal(lockstep_feed_send(programs[1].feed, "c", 1), LOCKSTEP_ERROR_BUSY);
    trio_run(&trio, 90);
    assert_string_equal(programs[1].told, "=");
    trio_run(&trio, 500);
    assert_string_equal(programs[1].told, "=!");
    send_slowly("c");
    assert_string_equal(programs[2].told, "a?=c");
}

static void limits_and_nonsense_are_refused(void **state)
{
    (void)state;
    static const char bytes[1400] = "x";
    struct lockstep_feed *feed = programs[1].feed;
    assert_int_equal(lockstep_feed_bytes_max(feed), 1200);
    assert_int_equal(lockstep_feed_send(feed, bytes, 1201), LOCKSTEP_ERROR_TOO_LARGE);
    assert_int_equal(lockstep_feed_send(feed, NULL, 1), LOCKSTEP_ERROR_INVALID);
    assert_int_equal(lockstep_feed_send(feed, NULL, 0), LOCKSTEP_OK);
    assert_int_equal(lockstep_feed_send(feed, bytes, 1200), LOCKSTEP_OK);
    trio_run(&trio, 1);
    assert_true(status_of(2).delivered == 2 && programs[2].last_size == 1200);
    const struct {
        const char *name, *says;
        struct lockstep_feed_options options;
    } wrong[] = {{"f", "before", {0}},
                 {"", "a name", {0}},
                 {"g", "options.lost", {.deliver = deliver}},
                 {"g", "options.repair", {.repair = 2}},
                 {"g", "options.window", {.window = 6}},
                 {"g", "LOCKSTEP_FEED_WINDOW_MAX", {.window = LOCKSTEP_FEED_WINDOW_MAX + 4}},
                 {"g", "options.patience_ms", {.patience_ms = 399}}};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        assert_int_equal(open_on(1, wrong[i].name, wrong[i].options), LOCKSTEP_ERROR_INVALID);
        assert_non_null(strstr(why, wrong[i].says));
    }
}

/* A datagram of a message, cut at each byte, as each type, and with each byte changed. */
static void damaged_datagrams_stop_nobody(void **state)
{
    (void)state;
    struct lockstep_station *station = trio.seats[1].station;
    struct buffer *inbox = &trio.seats[1].inbox;
    struct header header;
    uint8_t body[200];
    inbox->size = 0;
    send('a', "");
    header_decode(inbox->data + 4, &header);
    memcpy(body, inbox->data + 4 + HEADER_SIZE, header.length);
    struct header other = header;
    for (other.length = 0; other.length < header.length; other.length++)
        assert_false(feeds_receive(station, &other, body));
    for (other.type = 2; other.type < 10; other.type++)
        assert_false(feeds_receive(station, &other, body));
    for (uint32_t i = 8 * header.length; i-- > 0; programs[2].told[0] = '\0') {
        body[i / 8] ^= (uint8_t)(1 << i % 8);
        feeds_receive(station, &header, body);
        body[i / 8] ^= (uint8_t)(1 << i % 8);
    }
    trio_run(&trio, 5000);
    assert_null(station_failure(station));
}

#define BY_BOTH(test)                                                                                                  \
    cmocka_unit_test_setup_teardown(test, by_nak, tear_down), cmocka_unit_test_setup_teardown(test, by_srm, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BY_BOTH(there_is_no_feedback_until_the_last_message_is_lost),
        BY_BOTH(who_comes_late_is_told_what_is_gone),
        BY_BOTH(only_srm_outlives_its_sender),
        BY_BOTH(a_new_stream_ends_the_former_aloud),
        BY_BOTH(a_sender_is_paced_and_a_callback_may_send),
        BY_BOTH(limits_and_nonsense_are_refused),
        BY_BOTH(damaged_datagrams_stop_nobody),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
