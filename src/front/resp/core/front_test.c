/* The front's main promise: requests of a connection take effect, and are answered, in the order sent; it is bounded;
 * and connections come and go without a trace. */
#include "front/resp/core/front.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#include "base/random.h"
#include "base/time.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/test_client.h"

static void test_basics(void **state)
{
    (void)state;
    struct fake_world w = fake_world_create(NULL);
    struct connection *c = client_connect(&w);
    assert_ptr_equal(connection_host_data(c), &w);
    assert_true(connection_wants_read(c));
    client_ask(&w, c, "PING\r\n", "+PONG\r\n");
    client_ask(&w, c, "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$3\r\none\r\n", "+OK\r\n");
    client_ask(&w, c, "get a\r\n", "$3\r\none\r\n");
    client_ask(&w, c, "GET none\r\n", "$-1\r\n");
    assert_has(client_answer(&w, c, "HELLO 3\r\n"), "%7\r\n");
    client_ask(&w, c, "GET none\r\n", "_\r\n");
    client_ask(&w, c, "KEYS *\r\n", "~1\r\n,1.5\r\n");
    client_ask(&w, c, "GET\r\n", "-ERR wrong number of arguments for 'get' command\r\n");
    client_ask(&w, c, "bogus a 'b c'\r\n", "-ERR unknown command 'bogus', with args beginning with: 'a' 'b c' \r\n");
    assert_int_equal(front_counters(w.front)->clients, 1);
    front_disconnected(w.front, c);
    assert_int_equal(front_counters(w.front)->clients, 0);
    assert_int_equal(fake_world_destroy(&w), 0);
}

/* Answers of the front itself wait for those of the node before them. */
static void test_answers_in_order(void **state)
{
    (void)state;
    struct fake_world w = fake_world_create(NULL);
    struct connection *c = client_connect(&w);
    w.node->hold[0] = true;
    client_send(&w, c, "SET a 1\r\nPING\r\nSET b 2\r\nECHO x\r\nbogus\r\n");
    fake_world_turn(&w);
    client_expect(c, "");
    fake_answer(w.node, false, 1);
    client_expect(c, "+OK\r\n+PONG\r\n");
    fake_answer(w.node, false, 1);
    client_expect(c, "+OK\r\n$1\r\nx\r\n-ERR unknown command 'bogus', with args beginning with: \r\n");
    assert_int_equal(fake_world_destroy(&w), 0);
}

/* A read behind an unanswered update goes through the log; else it needs no log entry. */
static void test_read_behind_update(void **state)
{
    (void)state;
    struct fake_world w = fake_world_create(NULL);
    struct connection *c = client_connect(&w);
    client_send(&w, c, "SET a 1\r\nGET a\r\nSET a 2\r\nGET a\r\n");
    assert_int_equal(w.node->lanes[0].count, 4);
    assert_int_equal(w.node->lanes[1].count, 0);
    fake_world_turn(&w);
    client_expect(c, "+OK\r\n$1\r\n1\r\n+OK\r\n$1\r\n2\r\n");
    client_send(&w, c, "GET a\r\nGET a\r\n");
    assert_int_equal(w.node->lanes[1].count, 2);
    fake_world_turn(&w);
    client_expect(c, "$1\r\n2\r\n$1\r\n2\r\n");
    assert_int_equal(fake_world_destroy(&w), 0);
}

/* An update behind unanswered reads waits for them, and only a few kilobytes are read meanwhile. */
static void test_update_behind_read(void **state)
{
    (void)state;
    struct fake_world w = fake_world_create(NULL);
    struct connection *c = client_connect(&w), *other = client_connect(&w);
    w.node->hold[1] = true;
    client_send(&w, c, "GET a\r\nGET a\r\nSET a 1\r\nGET a\r\n");
    assert_int_equal(w.node->lanes[0].count, 0);
    assert_int_equal(w.node->lanes[1].count, 2);
    assert_true(connection_wants_read(c));
    for (int line = 0; line < 2048; line++)
        client_send(&w, c, "\r\n");
    assert_false(connection_wants_read(c));
    client_send(&w, c, "GET a\r\n"); /* came before the host stopped reading */
    fake_world_turn(&w);
    client_ask(&w, other, "SET b 1\r\n", "+OK\r\n"); /* others go on */
    client_expect(c, "");
    fake_answer(w.node, true, 1);
    assert_false(front_turn(w.front, w.now_ns, 0));
    client_expect(c, "$-1\r\n");
    fake_answer(w.node, true, 1);
    assert_null(front_next_resumed(w.front));
    assert_true(front_turn(w.front, w.now_ns, 0));
    assert_ptr_equal(front_next_resumed(w.front), c);
    assert_null(front_next_resumed(w.front));
    assert_true(connection_wants_read(c));
    assert_int_equal(w.node->lanes[0].count, 3);
    fake_world_turn(&w);
    client_expect(c, "$-1\r\n+OK\r\n$1\r\n1\r\n$1\r\n1\r\n");
    assert_int_equal(fake_world_destroy(&w), 0);
}

static void send_until_not_read(struct fake_world *w, struct connection *c)
{
    for (int line = 0; line < 1 << 16 && connection_wants_read(c); line++)
        client_send(w, c, "\r\n");
    assert_false(connection_wants_read(c));
}

/* A connection stops for the second time, and its input fills up only then. The host must hear when to read again. */
static void test_reading_resumes_after_a_second_stop(void **state)
{
    (void)state;
    struct fake_world w = fake_world_create(NULL);
    struct connection *c = client_connect(&w);
    w.node->hold[0] = true;
    client_send(&w, c, "GET a\r\nSET a 1\r\nWAIT 0 0\r\n");
    fake_world_turn(&w);
    assert_ptr_equal(c->stall.reason, &for_answers);
    assert_ptr_equal(front_next_resumed(w.front), c);
    send_until_not_read(&w, c);
    fake_answer(w.node, false, 1);
    fake_world_turn(&w);
    assert_true(connection_wants_read(c));
    assert_ptr_equal(front_next_resumed(w.front), c);
    assert_int_equal(fake_world_destroy(&w), 0);
}

/* A client that sends everything before it reads was stopped by a full reserve. It is read again when there is space.
 */
static void test_reading_resumes_when_the_reserve_has_space(void **state)
{
    enum { RESERVE = 1 << 20 };
    (void)state;
    struct front_options options;
    front_options_default(&options);
    options.reserve_bytes = RESERVE;
    struct fake_world w = fake_world_create(&options);
    struct connection *c = client_connect(&w), *other = client_connect(&w);
    static const uint8_t value[RESERVE];
    connection_embed(other); /* so that it is not closed to make space */
    client_send(&w, other, "*2\r\n$4\r\nECHO\r\n$2000000\r\n");
    front_receive(w.front, other, value, sizeof value);
    w.node->hold[0] = true;
    client_send(&w, c, "SET a 1\r\nSET a 2\r\n");
    assert_ptr_equal(c->stall.reason, &for_output);
    send_until_not_read(&w, c);
    fake_world_turn(&w);
    assert_null(front_next_resumed(w.front));
    front_disconnected(w.front, other);
    assert_true(front_next_timer_ns(w.front) <= w.now_ns);
    fake_world_turn(&w);
    assert_ptr_equal(front_next_resumed(w.front), c);
    assert_true(connection_wants_read(c));
    assert_int_equal(fake_world_destroy(&w), 0);
}

static void pass_in_steps(struct fake_world *w, int tenths)
{
    for (int i = 0; i < tenths; i++) {
        w->now_ns += 100 * NS_PER_MS;
        fake_world_turn(w);
    }
}

/* One client waits for the memory that another holds, whose request is still arriving. */
static void test_a_stall_of_the_node_is_no_idleness_of_its_clients(void **state)
{
    (void)state;
    struct front_options options;
    front_options_default(&options);
    options.reserve_bytes = 8 << 20;
    struct fake_world w = fake_world_create(&options);
    struct connection *clients[] = {client_connect(&w), client_connect(&w), client_connect(&w), client_connect(&w)};
    static const uint8_t piece[200000];
    for (size_t i = 0; i < 4; i++) {
        client_send(&w, clients[i], "*2\r\n$4\r\nECHO\r\n$1000000\r\n");
        front_receive(w.front, clients[i], piece, sizeof piece);
    }
    assert_ptr_equal(clients[3]->stall.reason, &for_reserve);
    pass_in_steps(&w, 2);
    w.now_ns += 5 * NS_PER_S;
    fake_world_turn(&w);
    for (size_t i = 0; i < 4; i++)
        if (clients[i]->stall.reason == NULL)
            front_receive(w.front, clients[i], piece, 1);
    pass_in_steps(&w, 25);
    assert_int_equal(front_counters(w.front)->evicted, 0);
    pass_in_steps(&w, 10);
    assert_true(front_counters(w.front)->evicted > 0);
    assert_int_equal(fake_world_destroy(&w), 0);
}

static void test_a_client_that_waits_for_memory_is_not_idle(void **state)
{
    (void)state;
    struct front_options options;
    front_options_default(&options);
    options.reserve_bytes = 8 << 20;
    struct fake_world w = fake_world_create(&options);
    w.front->client_timeout_ns = NS_PER_S;
    front_wake(w.front, FRONT_PART_clients);
    struct connection *last;
    do {
        static const uint8_t piece[200000];
        client_send(&w, last = client_connect(&w), "*2\r\n$4\r\nECHO\r\n$1000000\r\n");
        front_receive(w.front, last, piece, sizeof piece);
    } while (last->stall.reason != &for_reserve);
    pass_in_steps(&w, 15);
    assert_false(connection_closing(last));
    assert_int_equal(fake_world_destroy(&w), 0);
}

static uint64_t held_in_queue(const struct front *front)
{
    uint64_t bytes = 0;
    for (const struct connection *at = front->queues[LIST_MEMORY].first; at != NULL; at = at->links[LIST_MEMORY].next)
        bytes += at->share.held;
    return bytes;
}

/* Clients send a transaction of 1 MiB each, a piece at a time. Returns how many are refused; the others must finish.
 * So must the small requests that other clients send while the queue forms. */
static size_t flood_with_transactions(size_t count)
{
    enum { CLIENTS_MAX = 120, COMMANDS = 16, VALUE = 65536, PIECE = 60000, ROUNDS = 3000, SMALL = 5000 };
    static char text[COMMANDS * (VALUE + 64)], small[SMALL + 64];
    snprintf(small, sizeof small, "*3\r\n$3\r\nSET\r\n$1\r\ns\r\n$%d\r\n%*s\r\n", SMALL, SMALL, "");
    size_t size = (size_t)snprintf(text, sizeof text, "MULTI\r\n"), sent[CLIENTS_MAX] = {0}, refused = 0;
    for (int i = 0; i < COMMANDS; i++)
        size += (size_t)snprintf(text + size, sizeof text - size, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%*s\r\n", VALUE,
                                 VALUE, "");
    size += (size_t)snprintf(text + size, sizeof text - size, "EXEC\r\n");
    struct front_options options;
    front_options_default(&options);
    options.reserve_bytes = 8 << 20;
    struct fake_world w = fake_world_create(&options);
    struct connection *clients[CLIENTS_MAX], *others[CLIENTS_MAX];
    for (size_t i = 0; i < count; i++) {
        clients[i] = client_connect(&w);
        others[i] = client_connect(&w);
    }
    for (int round = 0; round < ROUNDS; round++) {
        for (size_t i = 0; i < count; i++) {
            if (round == 1)
                front_receive(w.front, others[i], (const uint8_t *)small, strlen(small));
            size_t piece = size - sent[i] < PIECE ? size - sent[i] : PIECE;
            if (piece == 0 || !connection_wants_read(clients[i]))
                continue;
            front_receive(w.front, clients[i], (const uint8_t *)text + sent[i], piece);
            sent[i] += piece;
        }
        fake_world_turn(&w);
        assert_int_equal(w.front->reserve.waiting, held_in_queue(w.front));
    }
    assert_int_equal(front_counters(w.front)->evicted, 0);
    for (size_t i = 0; i < count; i++) {
        refused += sent[i] < size;
        assert_has(client_answer(&w, others[i], ""), "+OK");
        assert_has(client_answer(&w, clients[i], ""), sent[i] < size ? "fill the 8388608 bytes" : "*16\r\n");
    }
    assert_int_equal(fake_world_destroy(&w), 0);
    return refused;
}

static void test_large_transactions_take_turns(void **state)
{
    (void)state;
    assert_int_equal(flood_with_transactions(25), 0);
    assert_int_equal(flood_with_transactions(45), 0);
}

static void test_transactions_that_cannot_even_wait_are_told_the_limit(void **state)
{
    (void)state;
    assert_in_range(flood_with_transactions(120), 1, 80);
}

/* Reads that the node has ordered are updates: what stalled behind them goes on, and what follows goes the same way. */
static void test_reads_are_ordered(void **state)
{
    (void)state;
    struct fake_world w = fake_world_create(NULL);
    struct connection *c = client_connect(&w), *other = client_connect(&w), *gone = client_connect(&w);
    w.node->hold[0] = w.node->hold[1] = true;
    client_send(&w, c, "GET a\r\nGET a\r\nSET a 1\r\n");
    client_send(&w, gone, "GET a\r\n");
    front_disconnected(w.front, gone);
    assert_int_equal(w.node->lanes[1].count, 3);
    fake_order_reads(w.node);
    assert_true(front_turn(w.front, w.now_ns, 0));
    assert_int_equal(w.node->lanes[0].count, 4);
    client_send(&w, c, "GET a\r\n");
    client_send(&w, other, "GET a\r\n");
    assert_int_equal(w.node->lanes[0].count, 5);
    assert_int_equal(w.node->lanes[1].count, 1);
    fake_answer(w.node, false, 5);
    client_expect(c, "$-1\r\n$-1\r\n+OK\r\n$1\r\n1\r\n");
    client_send(&w, c, "GET a\r\n"); /* nothing is before it: a read again */
    assert_int_equal(w.node->lanes[1].count, 2);
    fake_answer(w.node, true, 2);
    client_expect(c, "$1\r\n1\r\n");
    assert_int_equal(fake_world_destroy(&w), 0);
}

/* What comes too fast for the node waits, those who waited longest first. */
static void test_no_room(void **state)
{
    (void)state;
    struct fake_world w = fake_world_create(NULL);
    struct connection *a = client_connect(&w), *b = client_connect(&w);
    w.node->room[0] = 2;
    w.node->hold[0] = true;
    client_send(&w, a, "SET a 1\r\nSET a 2\r\nSET a 3\r\n");
    client_send(&w, b, "INCR n\r\n");
    assert_false(connection_wants_read(a));
    assert_false(connection_wants_read(b));
    fake_world_turn(&w);
    assert_int_equal(w.node->lanes[0].count, 2);
    fake_answer(w.node, false, 1);
    assert_true(front_turn(w.front, w.now_ns, 0));
    assert_true(connection_wants_read(a)); /* its third went in, there was room for one */
    assert_false(connection_wants_read(b));
    assert_ptr_equal(front_next_resumed(w.front), a);
    assert_null(front_next_resumed(w.front));
    w.node->hold[0] = false;
    fake_world_turn(&w);
    client_expect(a, "+OK\r\n+OK\r\n+OK\r\n");
    client_expect(b, ":1\r\n");
    assert_ptr_equal(front_next_resumed(w.front), b);
    assert_int_equal(fake_world_destroy(&w), 0);
}

static void test_large_updates_wait_for_admission(void **state)
{
    (void)state;
    struct fake_world w = fake_world_create(NULL);
    struct connection *large = client_connect(&w), *gone = client_connect(&w), *small = client_connect(&w);
    char commands[2 * ADMISSION_EXEMPT_BYTES];
    snprintf(commands, sizeof commands, "SET %0*d 1\r\nINCR n\r\n", ADMISSION_EXEMPT_BYTES, 0);
    w.node->admits_nothing = true;
    w.front->client_timeout_ns = 1;
    front_wake(w.front, FRONT_PART_clients);
    client_send(&w, gone, commands);
    client_send(&w, large, commands);
    w.front->now_ns = w.now_ns += 1000;
    client_send(&w, small, "INCR n\r\n");
    fake_world_turn(&w);
    client_expect(small, ":1\r\n");
    w.node->room[0] = 0;
    client_send(&w, small, "INCR n\r\n");
    w.node->room[0] = 2;
    fake_world_turn(&w);
    client_expect(small, ":2\r\n");          /* it passes them in the list too */
    assert_false(connection_closing(large)); /* it is not idle */
    connection_break(gone);
    w.node->admits_nothing = false;
    fake_world_turn(&w);
    client_expect(large, "+OK\r\n:3\r\n");
    assert_int_equal(fake_world_destroy(&w), 0);
}

/* How many of these commands go to the node before any is answered, under a limit of a million bytes. */
static uint32_t handed_in_together(const char *commands)
{
    struct fake_world w = fake_world_create(NULL);
    struct connection *c = client_connect(&w);
    w.front->options.memory_bytes_max = 1000000;
    w.node->hold[0] = true;
    client_send(&w, c, commands);
    fake_world_turn(&w);
    uint32_t count = (uint32_t)w.node->lanes[0].count;
    w.node->hold[0] = false;
    for (int i = 0; i < 4; i++)
        fake_world_turn(&w);
    assert_true(connection_wants_read(c));
    assert_int_equal(fake_world_destroy(&w), 0);
    return count;
}

static void test_growth_ends_a_pipeline(void **state)
{
    (void)state;
    assert_int_equal(handed_in_together("SETBIT a 4800000 1\r\nSETRANGE b 600000 x\r\nDEL c\r\nSET c 1\r\n"), 3);
    assert_int_equal(handed_in_together("BITFIELD a GET u8 0 SET u64 #200000 1\r\nSET c 1\r\n"), 1);
    assert_int_equal(handed_in_together("SETBIT a 8000000 1\r\nSETBIT a 9000000 1\r\nSETBIT a 16000000 1\r\n"), 2);
    assert_int_equal(handed_in_together("SETBIT a 800 1\r\nSETBIT b x 1\r\nCOPY a b\r\nSET c 1\r\n"), 4);
}

static void test_pipeline_max(void **state)
{
    (void)state;
    struct front_options options;
    front_options_default(&options);
    options.pipeline_max = 4;
    struct fake_world w = fake_world_create(&options);
    struct connection *c = client_connect(&w);
    w.node->hold[0] = true;
    client_send(&w, c,
                "SET a 1\r\nPING\r\nSET a 2\r\nSET a 3\r\nSET a 4\r\nPING\r\nPING\r\nPING\r\nPING\r\nSET a 5\r\n");
    assert_int_equal(w.node->lanes[0].count, 3);
    assert_false(connection_wants_read(c));
    w.node->hold[0] = false;
    fake_world_turn(&w);
    client_expect(c, "+OK\r\n+PONG\r\n+OK\r\n+OK\r\n+OK\r\n+PONG\r\n+PONG\r\n+PONG\r\n+PONG\r\n+OK\r\n");
    assert_true(connection_wants_read(c));
    assert_int_equal(fake_world_destroy(&w), 0);
}

static void test_long_commands_are_handed_in_a_few_at_a_time(void **state)
{
    (void)state;
    struct front_options options;
    front_options_default(&options);
    struct fake_world w = fake_world_create(&options);
    struct connection *c = client_connect(&w);
    char line[3 + 2 * 3000 + 3] = "SET";
    for (size_t i = 0; i < 3000; i++)
        memcpy(line + 3 + 2 * i, " k\r\n", 5);
    w.node->hold[0] = true;
    for (int i = 0; i < 5; i++)
        client_send(&w, c, line);
    assert_int_equal(w.node->lanes[0].count, 3);
    w.node->hold[0] = false;
    fake_world_turn(&w);
    client_expect(c, "+OK\r\n+OK\r\n+OK\r\n+OK\r\n+OK\r\n");
    assert_int_equal(fake_world_destroy(&w), 0);
}

/* It may go on sending, else it and the server could wait for each other. */
static void test_who_does_not_read_waits(void **state)
{
    enum { SIZE = 1 << 20, COMMANDS = 40 };
    (void)state;
    struct fake_world w = fake_world_create(NULL);
    struct connection *c = client_connect(&w);
    static const char head[] = "*2\r\n$4\r\nECHO\r\n$1048576\r\n";
    size_t size = strlen(head) + SIZE + 2, answer_size = strlen("$1048576\r\n") + SIZE + 2, got = 0;
    uint8_t *command = malloc(size);
    assert_non_null(command);
    memcpy(command, head, strlen(head));
    memset(command + strlen(head), 'x', SIZE);
    memcpy(command + size - 2, "\r\n", 2);
    for (int i = 0; i < COMMANDS; i++) {
        assert_true(connection_wants_read(c));
        front_receive(w.front, c, command, size);
    }
    free(command);
    for (size_t sent = 1; sent > 0; got += sent) {
        fake_world_turn(&w);
        sent = connection_output(c).size;
        assert_true(sent <= FRONT_AHEAD_MAX + answer_size);
        connection_output_sent(c, sent / 3); /* it reads in pieces */
        assert_int_equal(connection_output(c).size, sent - sent / 3);
        connection_output_sent(c, sent - sent / 3);
    }
    assert_int_equal(got, COMMANDS * answer_size);
    assert_int_equal(fake_world_destroy(&w), 0);
}

static void test_refusals(void **state)
{
    (void)state;
    struct fake_world w = fake_world_create(NULL);
    struct connection *c = client_connect(&w);
    w.node->refuse = "CLUSTERDOWN no\r\nleader";
    w.node->refuse_kind = ANSWER_REFUSED;
    client_ask(&w, c, "SET a 1\r\n", "-CLUSTERDOWN no  leader\r\n");
    w.node->refuse = "INDETERMINATE who knows";
    w.node->refuse_kind = ANSWER_INDETERMINATE;
    client_ask(&w, c, "SET a 1\r\nPING\r\n", "-INDETERMINATE who knows\r\n+PONG\r\n");
    assert_int_equal(fake_world_destroy(&w), 0);
}

/* A value over the limit of the group's commands is refused by its name, and the connection lives on. */
static void test_command_limit(void **state)
{
    (void)state;
    struct fake_world w = fake_world_create(NULL);
    front_destroy(w.front);
    w.node->spec.tuning.command_bytes_max = 100;
    struct front_options options;
    front_options_default(&options);
    w.front = front_create(w.heap, w.node, &options);
    struct connection *c = client_connect(&w);
    char line[200], value[101];
    memset(value, 'v', 100);
    value[100] = '\0';
    snprintf(line, sizeof line, "SET a %s\r\n", value);
    client_ask(&w, c, line, "-ERR command larger than the limit command_bytes_max 100\r\n");
    client_ask(&w, c, "SET a b\r\n", "+OK\r\n");
    assert_int_equal(fake_world_destroy(&w), 0);
}

static void test_readonly(void **state)
{
    (void)state;
    struct fake_world w = fake_world_create(NULL);
    struct connection *c = client_connect(&w);
    client_ask(&w, c, "SET a 1\r\n", "+OK\r\n");
    client_send(&w, c, "READONLY\r\nGET a\r\nGET none\r\n");
    client_expect(c, "+OK\r\n$1\r\n1\r\n$-1\r\n"); /* without a turn */
    assert_int_equal(w.node->executed_local, 2);
    client_ask(&w, c, "SET a 2\r\nGET a\r\n", "+OK\r\n$1\r\n2\r\n");
    assert_int_equal(w.node->executed_local, 2); /* behind its update it goes through the log */
    w.node->no_local_reads = true;
    client_ask(&w, c, "GET a\r\n", "$1\r\n2\r\n");
    w.node->no_local_reads = false;
    client_ask(&w, c, "READWRITE\r\nGET a\r\n", "+OK\r\n$1\r\n2\r\n");
    assert_int_equal(w.node->executed_local, 2);
    assert_int_equal(w.node->executed_reads, 2);
    assert_int_equal(fake_world_destroy(&w), 0);
}

/* The memory of a connection that is gone stays until its last answer; the answers go nowhere. */
static void test_gone_with_unanswered(void **state)
{
    (void)state;
    struct fake_world w = fake_world_create(NULL);
    struct connection *c = client_connect(&w);
    w.node->hold[0] = true;
    client_send(&w, c, "SET a 1\r\nPING\r\nSET a 2\r\nGE");
    front_disconnected(w.front, c);
    struct connection *next = client_connect(&w);
    assert_ptr_not_equal(next, c);
    fake_answer(w.node, false, 2);
    assert_null(front_next_ready(w.front));
    client_ask(&w, next, "PING\r\n", "+PONG\r\n");
    /* The place is free again, and its new owner gets no answer of the old one. */
    struct connection *third = client_connect(&w);
    client_expect(third, "");
    w.node->hold[0] = false;
    client_ask(&w, third, "GET a\r\n", "$1\r\n2\r\n");
    assert_int_equal(fake_world_destroy(&w), 0);
}

static void test_ready_list(void **state)
{
    (void)state;
    struct fake_world w = fake_world_create(NULL);
    struct connection *a = client_connect(&w), *b = client_connect(&w);
    assert_null(front_next_ready(w.front));
    client_send(&w, b, "PING\r\nPING\r\n");
    client_send(&w, a, "SET a 1\r\n");
    fake_world_turn(&w);
    assert_ptr_equal(front_next_ready(w.front), b);
    assert_ptr_equal(front_next_ready(w.front), a);
    assert_null(front_next_ready(w.front));
    client_send(&w, b, "PING\r\n");
    assert_ptr_equal(front_next_ready(w.front), b);
    connection_output_sent(b, 3); /* in parts */
    client_expect(b, "NG\r\n+PONG\r\n+PONG\r\n");
    front_disconnected(w.front, a);
    assert_null(front_next_ready(w.front));
    assert_int_equal(fake_world_destroy(&w), 0);
}

static void test_quit(void **state)
{
    (void)state;
    struct fake_world w = fake_world_create(NULL);
    struct connection *c = client_connect(&w);
    w.node->hold[0] = true;
    client_send(&w, c, "SET a 1\r\nQUIT\r\nSET a 2\r\n");
    assert_false(connection_closing(c)); /* the answers first */
    assert_false(connection_wants_read(c));
    w.node->hold[0] = false;
    fake_world_turn(&w);
    client_expect(c, "+OK\r\n+OK\r\n");
    assert_true(connection_closing(c));
    assert_ptr_equal(front_next_ready(w.front), c);
    assert_int_equal(w.node->executed_updates, 1);
    front_disconnected(w.front, c);
    assert_int_equal(fake_world_destroy(&w), 0);
}

/* `printf ... | nc`: no more input comes, and what came is answered, also what still waits for its order or its
 * rest. */
static void test_half_closed(void **state)
{
    (void)state;
    struct front_options options;
    front_options_default(&options);
    options.pipeline_max = 2;
    struct fake_world w = fake_world_create(&options);
    struct connection *c = client_connect(&w);
    client_send(&w, c, "SET a 1\r\nGET a\r\nSET a 2\r\nGET a\r\nSET a");
    connection_input_over(c);
    assert_false(connection_closing(c));
    fake_world_turn(&w);
    client_expect(c, "+OK\r\n$1\r\n1\r\n+OK\r\n$1\r\n2\r\n");
    assert_true(connection_closing(c));
    front_disconnected(w.front, c);

    c = client_connect(&w);
    connection_input_over(c);
    assert_true(connection_closing(c));
    assert_int_equal(fake_world_destroy(&w), 0);
}

static void test_clients_max(void **state)
{
    (void)state;
    struct front_options options;
    front_options_default(&options);
    options.clients_max = 2;
    struct fake_world w = fake_world_create(&options);
    struct connection *a = client_connect(&w);
    client_connect(&w);
    assert_null(front_accept(w.front, "p", "l", NULL));
    assert_int_equal(front_counters(w.front)->refused_connections, 1);
    front_disconnected(w.front, a);
    client_connect(&w);
    assert_int_equal(fake_world_destroy(&w), 0);
}

static void test_idle_memory(void **state)
{
    (void)state;
    enum { CLIENTS = 5000 };
    struct fake_world w = fake_world_create(NULL);
    size_t before = heap_used(w.heap);
    for (int i = 0; i < CLIENTS; i++) {
        struct connection *c = client_connect(&w);
        client_ask(&w, c, "CLIENT SETNAME somebody\r\nSET a 1\r\nGET a\r\n", "+OK\r\n+OK\r\n$1\r\n1\r\n");
    }
    w.now_ns += 10 * NS_PER_S;
    for (int i = 0; i < CLIENTS; i++)
        (void)front_turn(w.front, w.now_ns, 0);
    size_t each = (heap_used(w.heap) - before) / CLIENTS;
    print_message("an idle connection takes %zu bytes\n", each);
    assert_true(each < 1024);
    assert_int_equal(fake_world_destroy(&w), 0);
}

/* With each turn that the front asks for. */
static void run_for(struct fake_world *w, int64_t ns)
{
    for (int64_t end_ns = w->now_ns + ns; w->now_ns < end_ns; fake_world_turn(w))
        w->now_ns = front_next_timer_ns(w->front);
}

static void test_idle_timeout(void **state)
{
    (void)state;
    struct fake_world w = fake_world_create(NULL);
    struct connection *a = client_connect(&w), *b = client_connect(&w);
    assert_true(front_next_timer_ns(w.front) == INT64_MAX);
    client_ask(&w, a, "CONFIG SET timeout 5\r\n", "+OK\r\n");
    assert_true(front_next_timer_ns(w.front) < INT64_MAX);
    w.now_ns += 60 * NS_PER_S; /* the process is stopped */
    fake_world_turn(&w);
    assert_false(connection_closing(a) || connection_closing(b));
    run_for(&w, 4 * NS_PER_S);
    client_ask(&w, b, "PING\r\n", "+PONG\r\n");
    client_ask(&w, b, "PING\r\n", "+PONG\r\n");
    run_for(&w, 2 * NS_PER_S);
    assert_true(connection_closing(a));
    assert_false(connection_closing(b));
    assert_int_equal(fake_world_destroy(&w), 0);
}

/* Random pipelines of several clients, cut at random and answered at random times: each client's answers are those of
 * executing its commands one after the other. Each has its own key, so its model is a number. */
struct model {
    struct connection *connection;
    struct buffer send, want;
    size_t sent;
    int64_t value;
};

static void model_fill(struct model *model, struct random *random, int place)
{
    for (int i = 0; i < 60; i++) {
        char line[128], digits[32];
        int size = 0;
        switch (random_below(random, 5)) {
        case 0:
            size = snprintf(line, sizeof line, "INCR k%d\r\n", place);
            (void)buffer_append(&model->send, line, (size_t)size);
            size = snprintf(line, sizeof line, ":%lld\r\n", (long long)++model->value);
            break;
        case 1:
            size = snprintf(line, sizeof line, "*3\r\n$3\r\nset\r\n$2\r\nk%d\r\n$1\r\n5\r\n", place);
            (void)buffer_append(&model->send, line, (size_t)size);
            model->value = 5;
            size = snprintf(line, sizeof line, "+OK\r\n");
            break;
        case 2:
            (void)buffer_append(&model->send, "PING\r\n", 6);
            size = snprintf(line, sizeof line, "+PONG\r\n");
            break;
        case 3:
            size = snprintf(line, sizeof line, "MULTI\r\nINCR k%d\r\nPING\r\nEXEC\r\n", place);
            (void)buffer_append(&model->send, line, (size_t)size);
            size = snprintf(line, sizeof line, "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:%lld\r\n+PONG\r\n",
                            (long long)++model->value);
            break;
        default:
            size = snprintf(line, sizeof line, "GET k%d\r\n", place);
            (void)buffer_append(&model->send, line, (size_t)size);
            int digit_count = snprintf(digits, sizeof digits, "%lld", (long long)model->value);
            size = snprintf(line, sizeof line, "$%d\r\n%s\r\n", digit_count, digits);
            break;
        }
        (void)buffer_append(&model->want, line, (size_t)size);
    }
}

static void test_random_pipelines(void **state)
{
    (void)state;
    uint64_t seed = (uint64_t)time(NULL);
    print_message("seed %llu\n", (unsigned long long)seed);
    struct random random;
    random_seed(&random, seed);
    for (int round = 0; round < 100; round++) {
        struct front_options options;
        front_options_default(&options);
        options.pipeline_max = (uint32_t)random_below(&random, 12) + 1;
        struct fake_world w = fake_world_create(&options);
        w.node->room[0] = (uint32_t)random_below(&random, 10) + 1;
        w.node->room[1] = (uint32_t)random_below(&random, 10) + 1;
        enum { MODELS = 6 };
        struct model models[MODELS];
        for (int i = 0; i < MODELS; i++) {
            models[i] = (struct model){.connection = client_connect(&w)};
            buffer_init(&models[i].send, w.heap);
            buffer_init(&models[i].want, w.heap);
            char line[32];
            snprintf(line, sizeof line, "SET k%d 0\r\n", i);
            client_ask(&w, models[i].connection, line, "+OK\r\n");
            model_fill(&models[i], &random, i);
        }
        for (int step = 0; step < 20000; step++) {
            struct model *model = &models[random_below(&random, MODELS)];
            size_t left = model->send.size - model->sent;
            if (left > 0 && connection_wants_read(model->connection)) {
                size_t size = (size_t)random_below(&random, 200) + 1;
                size = size < left ? size : left;
                front_receive(w.front, model->connection, model->send.data + model->sent, size);
                model->sent += size;
            }
            bool read = random_chance(&random, 1, 2);
            fake_answer(w.node, read, (uint32_t)random_below(&random, 4));
            if (random_chance(&random, 1, 2))
                (void)front_turn(w.front, w.now_ns, 0);
        }
        for (int i = 0; i < MODELS; i++) {
            fake_world_turn(&w);
            struct span output = connection_output(models[i].connection);
            if (!span_equal(output, buffer_span(&models[i].want)))
                fail_msg("seed %llu, round %d, client %d: %.*s", (unsigned long long)seed, round, i, (int)output.size,
                         (const char *)output.data);
            buffer_free(&models[i].send);
            buffer_free(&models[i].want);
        }
        assert_int_equal(fake_world_destroy(&w), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_basics),
        cmocka_unit_test(test_answers_in_order),
        cmocka_unit_test(test_read_behind_update),
        cmocka_unit_test(test_update_behind_read),
        cmocka_unit_test(test_reading_resumes_after_a_second_stop),
        cmocka_unit_test(test_reading_resumes_when_the_reserve_has_space),
        cmocka_unit_test(test_large_transactions_take_turns),
        cmocka_unit_test(test_transactions_that_cannot_even_wait_are_told_the_limit),
        cmocka_unit_test(test_reads_are_ordered),
        cmocka_unit_test(test_no_room),
        cmocka_unit_test(test_large_updates_wait_for_admission),
        cmocka_unit_test(test_growth_ends_a_pipeline),
        cmocka_unit_test(test_pipeline_max),
        cmocka_unit_test(test_long_commands_are_handed_in_a_few_at_a_time),
        cmocka_unit_test(test_who_does_not_read_waits),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_command_limit),
        cmocka_unit_test(test_readonly),
        cmocka_unit_test(test_gone_with_unanswered),
        cmocka_unit_test(test_ready_list),
        cmocka_unit_test(test_quit),
        cmocka_unit_test(test_half_closed),
        cmocka_unit_test(test_clients_max),
        cmocka_unit_test(test_idle_memory),
        cmocka_unit_test(test_idle_timeout),
        cmocka_unit_test(test_a_stall_of_the_node_is_no_idleness_of_its_clients),
        cmocka_unit_test(test_a_client_that_waits_for_memory_is_not_idle),
        cmocka_unit_test(test_random_pipelines),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
