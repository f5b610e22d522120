/* The connections of the C library, through its public header alone. */
#define _GNU_SOURCE /* nftw */
#include <fnmatch.h>
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lockstep.h"

#include <cmocka.h>

struct client {
    struct lockstep_connection *connection; /* NULL: lockstep_execute */
    char heard[4096];                       /* replies and pushes, with a space for the end of a line */
    int awaited;
    bool leaves; /* in its next callback */
};

static char data[32];
static struct lockstep *node;
static struct client shared, first, second;

static void note(void *context, int status, const char *reply, size_t size)
{
    struct client *client = context;
    if (client->leaves) {
        client->leaves = false;
        lockstep_disconnect(client->connection); /* the reply must outlast this */
    }
    if (status != LOCKSTEP_OK)
        size = strlen(reply = "closed\n");
    size_t used = strlen(client->heard);
    assert_true(used + size < sizeof client->heard);
    for (size_t at = 0; at < size; at++)
        if (reply[at] != '\r')
            client->heard[used++] = (char)(reply[at] == '\n' ? ' ' : reply[at]);
    client->heard[used] = '\0';
}

static void answered(void *context, int status, const char *reply, size_t size)
{
    assert_true(((struct client *)context)->awaited-- > 0);
    note(context, status, reply, size);
}

/* Commands are separated by semicolons. Returns the status of the last. */
static int say(struct client *client, const char *commands)
{
    char text[256];
    int status = LOCKSTEP_OK;
    snprintf(text, sizeof text, "%s", commands);
    for (char *command, *rest = text; (command = strtok_r(rest, ";", &rest)) != NULL;) {
        const char *words[8];
        int count = 0;
        while ((words[count] = strtok_r(command, " ", &command)) != NULL)
            count++;
        status = client->connection != NULL
                     ? lockstep_connection_execute(client->connection, count, words, NULL, answered, client)
                     : lockstep_execute(node, count, words, NULL, answered, client);
        client->awaited += status == LOCKSTEP_OK;
    }
    return status;
}

static void hears(struct client *client, const char *pattern)
{
    for (int i = 0; i < 3000 && (client->awaited > 0 || fnmatch(pattern, client->heard, 0) != 0); i++)
        assert_true(lockstep_poll(node, 20) >= 0);
    if (fnmatch(pattern, client->heard, 0) != 0)
        fail_msg("heard '%s' in place of '%s'", client->heard, pattern);
    client->heard[0] = '\0';
}

static void ask(struct client *client, const char *commands, const char *pattern)
{
    assert_int_equal(say(client, commands), LOCKSTEP_OK);
    hears(client, pattern);
}

static void quiet(void *context, enum lockstep_log_level level, const char *sentence)
{
    (void)context, (void)level, (void)sentence;
}

static int setup(void **state)
{
    (void)state;
    struct lockstep_options options;
    lockstep_options_init(&options);
    options.data = mkdtemp(strcpy(data, "connection-test-XXXXXX"));
    options.log = quiet;
    options.clients_max = 3;
    options.password = "not for the program";
    options.request_timeout_ms = 60000;
    shared = first = second = (struct client){0};
    assert_int_equal(lockstep_open(&options, &node, NULL, 0), LOCKSTEP_OK);
    assert_int_equal(lockstep_connect(node, note, &first, &first.connection), LOCKSTEP_OK);
    assert_int_equal(lockstep_connect(node, note, &second, &second.connection), LOCKSTEP_OK);
    ask(&shared, "SET a 1", "+OK ");
    return 0;
}

static int remove_one(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)status, (void)kind, (void)place;
    return remove(path);
}

static int teardown(void **state)
{
    (void)state;
    lockstep_close(node);
    return nftw(data, remove_one, 4, FTW_DEPTH | FTW_PHYS);
}

static void a_wait_holds_up_only_its_own_connection(void **state)
{
    (void)state;
    say(&first, "BLPOP jobs 0;PING");
    ask(&second, "BLPOP other 0.01;LOCK.ACQUIRE till TTL 60000;LOCK.ACQUIRE till TTL 1 WAIT 1", "_ :* _ ");
    assert_int_equal(lockstep_unanswered(node), 2);
    ask(&shared, "RPUSH jobs x", ":1 ");
    hears(&first, "\\*2 $4 jobs $1 x +PONG ");
}

static void a_waiter_that_has_left_takes_nothing(void **state)
{
    (void)state;
    say(&first, "BLPOP jobs 0;SET a 2");
    ask(&shared, "SET b 1", "+OK ");
    say(&shared, "RPUSH jobs x");
    lockstep_disconnect(first.connection);
    assert_string_equal(first.heard, "closed closed ");
    ask(&shared, "LLEN jobs;GET a", ":1 :1 $1 1 ");
    assert_string_equal(first.heard, "closed closed ");
}

static void every_subscription_has_one_answer(void **state)
{
    (void)state;
    ask(&first, "SUBSCRIBE a b;SUBSCRIBE;PUNSUBSCRIBE;GET a",
        "+OK >3 $9 subscribe $1 a :1 >3 $9 subscribe $1 b :2 -ERR wrong number* +OK >3 $12 punsubscribe _ :2 $1 1 ");
    ask(&shared, "PUBLISH b hello", ":1 ");
    hears(&first, ">3 $7 message $1 b $5 hello ");
    ask(&second, "MULTI;SUBSCRIBE c d;EXEC", "+OK +QUEUED \\*1 >3 $9 subscribe $1 c :1 >3 $9 subscribe $1 d :2 ");
    ask(&first, "UNSUBSCRIBE;SUBSCRIBE +switch-master", "+OK >3 * :1 >3 * :0 +OK >3 $9 subscribe * :1 ");
    ask(&second, "GROUP.WATCH default;GROUP.UNWATCH default", "+OK >3 $4 view * +OK >3 $7 unwatch $7 default :0 ");
    ask(&second, "CLIENT TRACKING on;GET a", "+OK $1 1 ");
    ask(&shared, "DEL a", ":1 ");
    hears(&second, ">2 $10 invalidate \\*1 $1 a ");
    assert_int_equal(say(&first, "MONITOR"), LOCKSTEP_ERROR_INVALID);
    assert_int_equal(say(&first, "CLIENT REPLY OFF"), LOCKSTEP_ERROR_INVALID);
}

static void transactions_belong_to_their_connection(void **state)
{
    (void)state;
    ask(&shared, "TX.BEGIN", "-ERR TX.BEGIN needs a connection of its own; lockstep_connect makes one ");
    ask(&second, "WATCH a", "+OK ");
    ask(&first, "TX.BEGIN;INCR a", "+OK :2 ");
    ask(&shared, "GET a", "$1 1 ");
    ask(&first, "TX.COMMIT;TX.BEGIN LEASE 3600000;INCRBY a 10", "+OK +OK :12 ");
    lockstep_disconnect(first.connection);
    ask(&second, "MULTI;DEL a;EXEC;INCR a", "+OK +QUEUED _ :3 ");
}

static void a_callback_may_disconnect(void **state)
{
    (void)state;
    first.leaves = true;
    ask(&first, "ECHO one;ECHO two", "closed $3 one ");
    ask(&shared, "PING", "+PONG ");
    assert_int_equal(lockstep_unanswered(node), 0);
}

static void the_listener_hears_that_the_node_has_ended_a_connection(void **state)
{
    (void)state;
    struct lockstep_connection *third;
    assert_int_equal(lockstep_connect(node, NULL, NULL, &third), LOCKSTEP_ERROR_BUSY);
    ask(&first, "SUBSCRIBE a", "+OK >3 * :1 ");
    ask(&shared, "CLIENT KILL TYPE pubsub", ":1 ");
    hears(&first, "closed ");
    assert_int_equal(say(&first, "PING"), LOCKSTEP_ERROR_CLOSED);
    lockstep_disconnect(first.connection);
    assert_int_equal(lockstep_connect(node, NULL, NULL, &third), LOCKSTEP_OK);
}

static void client_kill_spares_the_connection_of_lockstep_execute(void **state)
{
    (void)state;
    ask(&first, "CLIENT KILL TYPE normal", ":1 ");
    hears(&second, "closed ");
    ask(&shared, "PING", "+PONG ");
}

static void a_command_beyond_a_limit_leaves_its_connection_open(void **state)
{
    (void)state;
    static char value[(1 << 20) + 2];
    const char *set[] = {"SET", "a", memset(value, 'x', sizeof value - 1)};
    ask(&shared, "CONFIG SET proto-max-bulk-len 1mb", "+OK ");
    say(&shared, "INCR a");
    shared.awaited += lockstep_execute(node, 3, set, NULL, answered, &shared) == LOCKSTEP_OK;
    ask(&shared, "INCR a;MULTI;INCR a", ":2 -ERR *proto-max-bulk-len 1048576) :3 +OK +QUEUED ");
    shared.awaited += lockstep_execute(node, 3, set, NULL, answered, &shared) == LOCKSTEP_OK;
    ask(&shared, "EXEC;POST;GET a", "-ERR *1048576) -EXECABORT * -ERR unknown command 'POST'* $1 3 ");
    say(&first, "TX.BEGIN;INCR a");
    first.awaited += lockstep_connection_execute(first.connection, 3, set, NULL, answered, &first) == LOCKSTEP_OK;
    ask(&first, "TX.COMMIT;GET a", "+OK :4 -ERR *1048576) -* $1 3 ");
}

static void the_next_command_reopens_the_connection_of_lockstep_execute(void **state)
{
    (void)state;
    const char *limit[] = {"CONFIG", "SET", "client-output-buffer-limit", "normal 20 0 0"};
    shared.awaited += lockstep_execute(node, 4, limit, NULL, answered, &shared) == LOCKSTEP_OK;
    hears(&shared, "+OK ");
    ask(&shared, "ECHO this-reply-is-longer-than-the-limit", "closed ");
    ask(&shared, "INCR a", ":2 ");
}

/* The node ends the connection of a user that is deleted. */
static void end_shared(const char *commands, const char *pattern)
{
    ask(&first, "ACL SETUSER ann on nopass ~* +@all", "+OK ");
    ask(&shared, "AUTH ann x", "+OK ");
    ask(&shared, commands, pattern);
    ask(&first, "ACL DELUSER ann;ACL SETUSER bob on >secret ~* +@all", ":1 +OK ");
    assert_int_equal(say(&shared, "INCR a"), LOCKSTEP_ERROR_CLOSED);
}

static void a_reopened_connection_needs_its_login_and_database_again(void **state)
{
    (void)state;
    end_shared("SELECT 1;INCR a", "+OK :1 ");
    ask(&shared, "AUTH bob wrong;SELECT 1", "-WRONGPASS * +OK ");
    assert_int_equal(say(&shared, "INCR a"), LOCKSTEP_ERROR_CLOSED);
    ask(&shared, "AUTH bob secret", "+OK ");
    ask(&shared, "INCR a;ACL WHOAMI", ":2 $3 bob ");
    end_shared("CLIENT CONSISTENCY linearizable", "+OK ");
    ask(&shared, "AUTH bob secret;CLIENT CONSISTENCY linearizable", "+OK +OK ");
    assert_int_equal(say(&shared, "INCR a"), LOCKSTEP_ERROR_CLOSED);
    ask(&shared, "SELECT 1", "+OK ");
    ask(&shared, "INCR a", ":3 ");
}

static void the_rest_of_a_lost_transaction_is_refused(void **state)
{
    (void)state;
    end_shared("MULTI;INCR a", "+OK +QUEUED ");
    assert_int_equal(say(&shared, "UNWATCH;INCR a"), LOCKSTEP_ERROR_CLOSED);
    assert_int_equal(say(&shared, "EXEC"), LOCKSTEP_ERROR_CLOSED);
    ask(&shared, "AUTH bob secret", "+OK ");
    end_shared("WATCH a", "+OK ");
    assert_int_equal(say(&shared, "MULTI;UNWATCH;INCR a;AUTH bob secret"), LOCKSTEP_ERROR_CLOSED);
    assert_int_equal(say(&shared, "DISCARD"), LOCKSTEP_ERROR_CLOSED);
    ask(&shared, "AUTH bob secret", "+OK ");
    end_shared("WATCH a;MULTI;INCR a;EXEC", "+OK +OK +QUEUED \\*1 :2 ");
    ask(&shared, "AUTH bob secret", "+OK ");
    ask(&shared, "INCR a", ":3 ");
}

static void log_in_again(void *context, int status, const char *reply, size_t size)
{
    note(context, status, reply, size);
    assert_int_equal(say(context, "AUTH bob secret"), LOCKSTEP_OK);
}

static void a_callback_that_hears_of_the_end_may_use_the_next_connection(void **state)
{
    (void)state;
    const char *wait[] = {"WAIT", "1", "0"};
    ask(&first, "ACL SETUSER ann on nopass ~* +@all;ACL SETUSER bob on >secret ~* +@all", "+OK +OK ");
    ask(&shared, "AUTH ann x", "+OK ");
    assert_int_equal(lockstep_execute(node, 3, wait, NULL, log_in_again, &shared), LOCKSTEP_OK);
    say(&shared, "INCR a");
    ask(&first, "ACL DELUSER ann", ":1 ");
    hears(&shared, "closed closed +OK ");
    ask(&shared, "INCR a", ":2 ");
}

static void the_idle_timeout_spares_the_program(void **state)
{
    (void)state;
    ask(&shared, "CONFIG SET timeout 1", "+OK ");
    ask(&second, "BLPOP jobs 1.3", "_ ");
    ask(&first, "PING", "+PONG ");
    ask(&shared, "PING", "+PONG ");
}

static void closing_answers_what_it_can_and_ends_the_rest(void **state)
{
    (void)state;
    say(&first, "BLPOP jobs 0");
    say(&second, "PING");
    lockstep_close(node);
    node = NULL;
    assert_int_equal(first.awaited, 0);
    assert_int_equal(fnmatch("* closed ", first.heard, 0), 0);
    assert_string_equal(second.heard, "+PONG closed ");
}

static double seconds_now(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* WAIT stands for a command whose answer no group owes, and keeps the node from reading the last one. Closing waits
 * only for a second, so an attempt that a busy machine has held up for that long is repeated. */
static void closing_waits_for_every_command_that_was_handed_in(void **state)
{
    for (int attempt = 1;; attempt++) {
        say(&shared, "WAIT 1 30;ECHO one");
        assert_true(lockstep_poll(node, 0) >= 0);
        say(&shared, "ECHO two");
        double begun = seconds_now();
        lockstep_close(node);
        node = NULL;
        if (strstr(shared.heard, "closed") == NULL || seconds_now() - begun < 0.99 || attempt == 5)
            break;
        assert_true(teardown(state) == 0 && setup(state) == 0);
    }
    assert_string_equal(shared.heard, ":0 $3 one $3 two ");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_wait_holds_up_only_its_own_connection),
        TEST(a_waiter_that_has_left_takes_nothing),
        TEST(every_subscription_has_one_answer),
        TEST(transactions_belong_to_their_connection),
        TEST(a_callback_may_disconnect),
        TEST(the_listener_hears_that_the_node_has_ended_a_connection),
        TEST(client_kill_spares_the_connection_of_lockstep_execute),
        TEST(a_command_beyond_a_limit_leaves_its_connection_open),
        TEST(the_next_command_reopens_the_connection_of_lockstep_execute),
        TEST(a_reopened_connection_needs_its_login_and_database_again),
        TEST(the_rest_of_a_lost_transaction_is_refused),
        TEST(a_callback_that_hears_of_the_end_may_use_the_next_connection),
        TEST(the_idle_timeout_spares_the_program),
        TEST(closing_answers_what_it_can_and_ends_the_rest),
        TEST(closing_waits_for_every_command_that_was_handed_in),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
