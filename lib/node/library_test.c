/* The C library, through its public header alone. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <cmocka.h>

#include "lockstep.h"
#include "lockstep_group.h"

enum { REPLIES_MAX = 64 };

struct fixture {
    char data[32];
    struct lockstep *node;
    int called, closed;
    char replies[REPLIES_MAX][128];
    int nested; /* commands that the callback still hands in itself */
};

static void answered(void *context, int status, const char *reply, size_t size)
{
    struct fixture *fixture = context;
    if (status == LOCKSTEP_ERROR_CLOSED) {
        assert_null(reply);
        fixture->closed++;
        return;
    }
    assert_int_equal(status, LOCKSTEP_OK);
    if (fixture->called < REPLIES_MAX)
        snprintf(fixture->replies[fixture->called], sizeof fixture->replies[0], "%.*s", (int)size, reply);
    fixture->called++;
    if (fixture->nested > 0) {
        static const char *const command[] = {"INCR", "nested"};
        fixture->nested--;
        assert_int_equal(lockstep_execute(fixture->node, 2, command, NULL, answered, fixture), LOCKSTEP_OK);
    }
}

static void quiet(void *context, enum lockstep_log_level level, const char *sentence)
{
    (void)context;
    (void)level;
    (void)sentence;
}

static void open_node(struct fixture *fixture)
{
    struct lockstep_options options;
    char why[LOCKSTEP_WHY_SIZE] = "";
    lockstep_options_init(&options);
    options.data = fixture->data;
    options.log = quiet;
    options.request_timeout_ms = 60000; /* a busy machine must fail no request */
    if (lockstep_open(&options, &fixture->node, why, sizeof why) != LOCKSTEP_OK)
        fail_msg("%s", why);
}

static int setup(void **state)
{
    struct fixture *fixture = calloc(1, sizeof *fixture);
    strcpy(fixture->data, "library-test-XXXXXX");
    assert_non_null(mkdtemp(fixture->data));
    open_node(fixture);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;
    char command[64];
    lockstep_close(fixture->node);
    snprintf(command, sizeof command, "rm -rf ./%s", fixture->data);
    int result = system(command);
    free(fixture);
    return result;
}

static int execute(struct fixture *fixture, const char *a, const char *b, const char *c)
{
    const char *command[] = {a, b, c};
    return lockstep_execute(fixture->node, c != NULL ? 3 : b != NULL ? 2 : 1, command, NULL, answered, fixture);
}

static void wait_for(struct fixture *fixture, int count)
{
    for (int i = 0; i < 1000 && fixture->called < count; i++)
        assert_true(lockstep_poll(fixture->node, 20) >= 0);
    assert_int_equal(fixture->called, count);
}

static void answers_come_in_order_and_only_from_poll(void **state)
{
    struct fixture *fixture = *state;
    assert_int_equal(execute(fixture, "SET", "a", "1"), LOCKSTEP_OK);
    assert_int_equal(execute(fixture, "PING", NULL, NULL), LOCKSTEP_OK);
    assert_int_equal(execute(fixture, "GET", "a", NULL), LOCKSTEP_OK);
    assert_int_equal(execute(fixture, "GET", "b", NULL), LOCKSTEP_OK);
    assert_int_equal(execute(fixture, "INCR", "a", NULL), LOCKSTEP_OK);
    assert_int_equal(execute(fixture, "SET", "text", "x"), LOCKSTEP_OK);
    assert_int_equal(execute(fixture, "INCR", "text", NULL), LOCKSTEP_OK);
    assert_int_equal(fixture->called, 0);
    wait_for(fixture, 7);
    assert_string_equal(fixture->replies[0], "+OK\r\n");
    assert_string_equal(fixture->replies[1], "+PONG\r\n");
    assert_string_equal(fixture->replies[2], "$1\r\n1\r\n");
    assert_string_equal(fixture->replies[3], "_\r\n");
    assert_string_equal(fixture->replies[4], ":2\r\n");
    assert_memory_equal(fixture->replies[6], "-ERR value is not an integer", 28);
    assert_int_equal(lockstep_unanswered(fixture->node), 0);
}

static void a_blocking_pop_keeps_no_other_caller_waiting(void **state)
{
    struct fixture *fixture = *state;
    assert_int_equal(execute(fixture, "BLPOP", "k", "0"), LOCKSTEP_OK);
    assert_int_equal(execute(fixture, "RPUSH", "k", "x"), LOCKSTEP_OK);
    assert_int_equal(execute(fixture, "BLPOP", "k", "0"), LOCKSTEP_OK);
    wait_for(fixture, 3);
    assert_memory_equal(fixture->replies[0], "-ERR there is nothing to take", 29);
    assert_string_equal(fixture->replies[2], "*2\r\n$1\r\nk\r\n$1\r\nx\r\n");
}

static void arguments_may_hold_any_bytes(void **state)
{
    struct fixture *fixture = *state;
    static const char *const set[] = {"SET", "k\0\r\n", "\r\n$1\0"};
    static const char *const length[] = {"STRLEN", "k\0\r\n"};
    static const size_t set_sizes[] = {3, 4, 5}, length_sizes[] = {6, 4};
    assert_int_equal(lockstep_execute(fixture->node, 3, set, set_sizes, answered, fixture), LOCKSTEP_OK);
    assert_int_equal(lockstep_execute(fixture->node, 2, length, length_sizes, answered, fixture), LOCKSTEP_OK);
    wait_for(fixture, 2);
    assert_string_equal(fixture->replies[1], ":5\r\n");
}

static void a_callback_may_hand_in_commands(void **state)
{
    struct fixture *fixture = *state;
    fixture->nested = 50;
    assert_int_equal(execute(fixture, "SET", "a", "1"), LOCKSTEP_OK);
    wait_for(fixture, 51);
    assert_string_equal(fixture->replies[50], ":50\r\n");
}

static void what_was_answered_survives(void **state)
{
    struct fixture *fixture = *state;
    assert_int_equal(execute(fixture, "SET", "a", "kept"), LOCKSTEP_OK);
    wait_for(fixture, 1);
    lockstep_close(fixture->node);
    open_node(fixture);
    assert_int_equal(execute(fixture, "GET", "a", NULL), LOCKSTEP_OK);
    wait_for(fixture, 2);
    assert_string_equal(fixture->replies[1], "$4\r\nkept\r\n");
}

/* A port of this test's own where nobody answers: bound, and not listened on. */
static int silent_port(unsigned *port)
{
    struct sockaddr_in where = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof where;
    int file = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_true(file >= 0);
    assert_int_equal(bind(file, (struct sockaddr *)&where, size), 0);
    assert_int_equal(getsockname(file, (struct sockaddr *)&where, &size), 0);
    *port = ntohs(where.sin_port);
    return file;
}

/* One of three nodes, alone: nothing can be committed, and nobody may be left waiting. */
static void closing_ends_what_cannot_be_answered(void **state)
{
    struct fixture *fixture = *state;
    struct lockstep_options options;
    struct lockstep_status status;
    char why[LOCKSTEP_WHY_SIZE] = "";
    lockstep_close(fixture->node);
    lockstep_options_init(&options);
    strcat(fixture->data, "/3");
    options.data = fixture->data;
    unsigned ports[2];
    int files[2] = {silent_port(&ports[0]), silent_port(&ports[1])};
    char peers[128];
    snprintf(peers, sizeof peers, "1=127.0.0.1:%u,2=127.0.0.1:%u,3=127.0.0.1:3", ports[0], ports[1]);
    options.peers = peers;
    options.peer_listen = "127.0.0.1:0";
    options.init = 1;
    options.log = quiet;
    assert_int_equal(lockstep_open(&options, &fixture->node, why, sizeof why), LOCKSTEP_OK);
    fixture->data[strlen("library-test-XXXXXX")] = '\0';
    for (int i = 0; i < 10; i++)
        assert_int_equal(execute(fixture, "INCR", "a", NULL), LOCKSTEP_OK);
    assert_true(lockstep_poll(fixture->node, 20) >= 0);
    lockstep_status(fixture->node, &status);
    assert_int_equal(status.peers, 2);
    assert_int_equal(status.peers_connected, 0);
    lockstep_close(fixture->node);
    fixture->node = NULL;
    close(files[0]);
    close(files[1]);
    assert_int_equal(fixture->called + fixture->closed, 10);
    assert_true(fixture->closed >= 1);
}

static void commands_without_one_answer_are_refused(void **state)
{
    struct fixture *fixture = *state;
    assert_int_equal(execute(fixture, "subscribe", "a", NULL), LOCKSTEP_ERROR_INVALID);
    assert_int_equal(execute(fixture, "HELLO", "2", NULL), LOCKSTEP_ERROR_INVALID);
    assert_int_equal(execute(fixture, "Quit", NULL, NULL), LOCKSTEP_ERROR_INVALID);
    assert_int_equal(execute(fixture, "group.ask", "a", "take"), LOCKSTEP_ERROR_INVALID);
    assert_int_equal(execute(fixture, "client", "reply", "off"), LOCKSTEP_ERROR_INVALID);
    assert_int_equal(lockstep_execute(fixture->node, 0, NULL, NULL, answered, fixture), LOCKSTEP_ERROR_INVALID);
    assert_int_equal(lockstep_unanswered(fixture->node), 0);
    assert_int_equal(execute(fixture, "PING", NULL, NULL), LOCKSTEP_OK);
    assert_int_equal(lockstep_unanswered(fixture->node), 1);
    wait_for(fixture, 1);
    assert_int_equal(lockstep_unanswered(fixture->node), 0);
}

static void a_directory_in_use_is_explained(void **state)
{
    struct fixture *fixture = *state;
    struct lockstep_options options;
    struct lockstep *second;
    char why[LOCKSTEP_WHY_SIZE] = "";
    lockstep_options_init(&options);
    options.data = fixture->data;
    options.log = quiet;
    assert_int_equal(lockstep_open(&options, &second, why, sizeof why), LOCKSTEP_ERROR_BUSY);
    assert_null(second);
    assert_non_null(strstr(why, fixture->data));
}

static unsigned long long mapped_mib(void)
{
    char line[128];
    FILE *file = fopen("/proc/self/statm", "r");
    assert_non_null(fgets(line, sizeof line, file));
    fclose(file);
    return strtoull(line, NULL, 10) * (unsigned long long)sysconf(_SC_PAGESIZE) >> 20;
}

/* Each group has regions of its own for its data and its protocol. glibc keeps some stacks and arenas. */
static void closing_gives_back_the_memory_of_all_groups(void **state)
{
    struct fixture *fixture = *state;
    static const char *const create[] = {"GROUP.CREATE", "stock", "PROTOCOL", "raft", "PREFIX", "stock:"};
    assert_int_equal(lockstep_execute(fixture->node, 6, create, NULL, answered, fixture), LOCKSTEP_OK);
    wait_for(fixture, 1);
    assert_string_equal(fixture->replies[0], "+OK\r\n");
    enum { ROUNDS = 6 };
    unsigned long long closed_mib[ROUNDS];
    for (int round = 0; round < ROUNDS; round++) {
        assert_int_equal(execute(fixture, "INCR", "stock:a", NULL), LOCKSTEP_OK);
        wait_for(fixture, round + 2);
        lockstep_close(fixture->node);
        closed_mib[round] = mapped_mib();
        open_node(fixture);
    }
    assert_in_range(closed_mib[ROUNDS - 1], 0, closed_mib[0] + 512);
}

/* ---- options ---- */

static void reopen(struct fixture *fixture, const struct lockstep_options *options)
{
    char why[LOCKSTEP_WHY_SIZE] = "";
    lockstep_close(fixture->node);
    fixture->node = NULL;
    if (lockstep_open(options, &fixture->node, why, sizeof why) != LOCKSTEP_OK)
        fail_msg("%s", why);
}

static void shorter_options_are_those_of_an_earlier_release(void **state)
{
    struct fixture *fixture = *state;
    struct lockstep_options options;
    memset(&options, 0xa5, sizeof options);
    lockstep_options_init_sized(&options, offsetof(struct lockstep_options, protocol));
    assert_int_equal(options.size, offsetof(struct lockstep_options, protocol));
    for (size_t i = options.size; i < sizeof options; i++)
        assert_int_equal(((const unsigned char *)&options)[i], 0xa5);
    options.data = fixture->data;
    options.log = quiet;
    reopen(fixture, &options);
}

static void longer_options_are_refused_only_when_they_ask_for_more(void **state)
{
    struct fixture *fixture = *state;
    struct {
        struct lockstep_options known;
        uint64_t later;
    } options;
    struct lockstep *second;
    char why[LOCKSTEP_WHY_SIZE] = "";
    memset(&options, 0xa5, sizeof options);
    lockstep_options_init_sized(&options.known, sizeof options);
    assert_int_equal(options.later, 0);
    options.known.data = fixture->data;
    options.known.log = quiet;
    reopen(fixture, &options.known);
    options.later = 1;
    assert_int_equal(lockstep_open(&options.known, &second, why, sizeof why), LOCKSTEP_ERROR_INVALID);
    assert_non_null(strstr(why, "later release"));
    assert_null(second);
}

static void the_election_timeout_is_at_least_two_heartbeats(void **state)
{
    struct fixture *fixture = *state;
    struct lockstep_options options;
    struct lockstep *second;
    char why[LOCKSTEP_WHY_SIZE] = "";
    lockstep_options_init(&options);
    options.data = fixture->data;
    options.log = quiet;
    options.election_timeout_ms = 99;
    assert_int_equal(lockstep_open(&options, &second, why, sizeof why), LOCKSTEP_ERROR_INVALID);
    assert_non_null(strstr(why, "options.election_timeout_ms is 99: give at least 100"));
    options.election_timeout_ms = 100;
    reopen(fixture, &options);
}

static void options_that_nobody_filled_in_are_refused(void **state)
{
    static const size_t sizes[] = {0, 1, offsetof(struct lockstep_options, protocol) - 1, SIZE_MAX};
    struct lockstep_options options;
    struct lockstep *second;
    char why[LOCKSTEP_WHY_SIZE];
    (void)state;
    lockstep_options_init(&options);
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        options.size = sizes[i];
        assert_int_equal(lockstep_open(&options, &second, why, sizeof why), LOCKSTEP_ERROR_INVALID);
        assert_non_null(strstr(why, "lockstep_options_init"));
    }
    assert_int_equal(lockstep_open(&options, &second, NULL, 0), LOCKSTEP_ERROR_INVALID);
}

static void expect_why(const struct lockstep_options *options, const char *field)
{
    struct lockstep *node;
    char why[LOCKSTEP_WHY_SIZE] = "";
    assert_true(lockstep_open(options, &node, why, sizeof why) < 0);
    assert_null(node);
    if (strstr(why, field) == NULL || strstr(why, "--") != NULL)
        fail_msg("'%s' should name %s and no option of the command line", why, field);
}

static void errors_name_the_fields_of_the_options(void **state)
{
    struct lockstep_options options;
    (void)state;
    lockstep_options_init(&options);
    expect_why(&options, "options.data");
    options.data = "library-test-never-made";
    options.id = 0;
    expect_why(&options, "options.id");
    options.id = 4;
    options.peers = "1=127.0.0.1:1,2=127.0.0.1:2,3=127.0.0.1:3";
    expect_why(&options, "options.peers");
    options.id = 3;
    expect_why(&options, "options.peer_listen");
    options.peer_listen = "0.0.0.0:0";
    expect_why(&options, "options.open_to_network");
    options.peer_listen = "127.0.0.1:0";
    options.init_without = "3";
    expect_why(&options, "options.init_without");
    options.init_without = NULL;
    options.protocol = "pbft";
    expect_why(&options, "options.protocol");
    assert_int_not_equal(access(options.data, F_OK), 0);
}

static void the_directory_of_a_lone_node_takes_no_peers(void **state)
{
    struct fixture *fixture = *state;
    struct lockstep_options options;
    lockstep_close(fixture->node);
    lockstep_options_init(&options);
    options.data = fixture->data;
    options.peers = "1=127.0.0.1:1,2=127.0.0.1:2,3=127.0.0.1:3";
    options.peer_listen = "127.0.0.1:0";
    expect_why(&options, "cluster of one, and options.peers lists");
    open_node(fixture);
}

static void status_shows_the_only_node_as_leader(void **state)
{
    struct fixture *fixture = *state;
    struct lockstep_status status;
    assert_int_equal(execute(fixture, "SET", "a", "1"), LOCKSTEP_OK);
    wait_for(fixture, 1);
    lockstep_status(fixture->node, &status);
    assert_int_equal(status.id, 1);
    assert_int_equal(status.leader, 1);
    assert_int_equal(status.items, 1);
    assert_true(status.commit_index >= 1);
    assert_int_equal(status.peers, 0);
}

static void polls_and_closes(void *context, int status, const char *reply, size_t size)
{
    struct fixture *fixture = context;
    assert_int_equal(lockstep_poll(fixture->node, 0), LOCKSTEP_ERROR_INVALID);
    lockstep_close(fixture->node);
    answered(context, status, reply, size);
}

static void a_callback_can_neither_poll_nor_close(void **state)
{
    struct fixture *fixture = *state;
    const char *echo[] = {"ECHO", "a"};
    struct lockstep_connection *connection;
    assert_int_equal(lockstep_execute(fixture->node, 2, echo, NULL, polls_and_closes, fixture), LOCKSTEP_OK);
    assert_int_equal(execute(fixture, "ECHO", "b", NULL), LOCKSTEP_OK);
    wait_for(fixture, 2);
    assert_string_equal(fixture->replies[1], "$1\r\nb\r\n");
    assert_int_equal(lockstep_connect(fixture->node, NULL, NULL, &connection), LOCKSTEP_OK);
    assert_int_equal(lockstep_connection_execute(connection, 2, echo, NULL, polls_and_closes, fixture), LOCKSTEP_OK);
    lockstep_disconnect(connection);
    assert_int_equal(fixture->closed, 1);
}

static void expect_success(pid_t child)
{
    int status = -1;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

static void exit_if_entry_is_named(void *context, enum lockstep_log_level level, const char *sentence)
{
    (void)context;
    (void)level;
    const char *entry = strstr(sentence, "crashed twice in entry default:");
    if (entry != NULL && strstr(entry, "(set bad)") != NULL && strstr(entry, "options.retry_entry") != NULL)
        _exit(atoi(strchr(entry, ':') + 1));
}

/* Returns the status of a process that embeds the node and sends it a fatal command. A second node shares that process.
 */
static int run_fatal_command(struct fixture *fixture, const char *retry_entry)
{
    int status = -1;
    pid_t child = fork();
    if (child == 0) {
        struct lockstep_options options;
        struct lockstep *other;
        char other_data[64];
        setrlimit(RLIMIT_CORE, &(struct rlimit){0});
        signal(SIGSEGV, SIG_DFL);
        setenv("LOCKSTEP_PLANTED_CRASH", "bad", 1);
        lockstep_options_init(&options);
        options.data = fixture->data;
        options.log = exit_if_entry_is_named;
        options.count_crashes = 1;
        options.retry_entry = retry_entry;
        if (lockstep_open(&options, &fixture->node, NULL, 0) != LOCKSTEP_OK)
            _exit(255);
        snprintf(other_data, sizeof other_data, "%s/other", fixture->data);
        options.data = other_data;
        if (lockstep_open(&options, &other, NULL, 0) != LOCKSTEP_OK)
            _exit(255);
        execute(fixture, "SET", "bad", "1");
        while (fixture->called == 0 && lockstep_poll(fixture->node, 20) >= 0)
            continue;
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    return status;
}

static void a_command_that_has_crashed_the_program_twice_is_named(void **state)
{
    struct fixture *fixture = *state;
    lockstep_close(fixture->node);
    fixture->node = NULL;
    int status = run_fatal_command(fixture, NULL);
    if (status == 0)
        skip(); /* only builds for tests can plant a crash */
    assert_int_equal(WTERMSIG(status), SIGSEGV);
    assert_int_equal(WTERMSIG(run_fatal_command(fixture, NULL)), SIGSEGV);
    status = run_fatal_command(fixture, NULL);
    assert_true(WIFEXITED(status));
    assert_in_range(WEXITSTATUS(status), 1, 254);
    char entry[32];
    snprintf(entry, sizeof entry, "default:%d", WEXITSTATUS(status));
    assert_int_equal(WTERMSIG(run_fatal_command(fixture, entry)), SIGSEGV);
}

static void the_child_of_a_fork_leaves_the_node_alone(void **state)
{
    struct fixture *fixture = *state;
    int go[2];
    assert_int_equal(pipe(go), 0);
    assert_int_equal(execute(fixture, "INCR", "a", NULL), LOCKSTEP_OK);
    pid_t child = fork();
    if (child == 0) {
        lockstep_close(fixture->node);
        close(go[1]);
        if (read(go[0], &(char){0}, 1) != 0 || lockstep_poll(fixture->node, 0) != LOCKSTEP_ERROR_CLOSED)
            _exit(1);
        _exit(fixture->called + fixture->closed);
    }
    wait_for(fixture, 1);
    close(go[0]);
    close(go[1]);
    expect_success(child);
    assert_string_equal(fixture->replies[0], ":1\r\n");
}

/* With a descriptor, every write needs a thread. */
static void the_child_of_a_fork_may_take_the_node_over(void **state)
{
    struct fixture *fixture = *state;
    lockstep_close(fixture->node);
    pid_t parent = fork(); /* which cannot release the directory until it exits */
    if (parent == 0) {
        open_node(fixture);
        if (lockstep_fd(fixture->node) < 0 || execute(fixture, "INCR", "a", NULL) != LOCKSTEP_OK ||
            lockstep_poll(fixture->node, 0) < 0)
            _exit(1);
        pid_t child = fork();
        if (child == 0) {
            int called = lockstep_poll(fixture->node, 20000);
            lockstep_close(fixture->node);
            _exit(called != 1);
        }
        int status = -1;
        _exit(waitpid(child, &status, 0) != child || status != 0 ||
              lockstep_poll(fixture->node, 0) != LOCKSTEP_ERROR_CLOSED);
    }
    fixture->node = NULL;
    expect_success(parent);
    open_node(fixture);
    assert_int_equal(execute(fixture, "GET", "a", NULL), LOCKSTEP_OK);
    wait_for(fixture, 1);
    assert_string_equal(fixture->replies[0], "$1\r\n1\r\n");
}

/* libuv stops the process when it is to close a descriptor below 3. */
static void standard_input_may_be_closed(void **state)
{
    struct fixture *fixture = *state;
    struct lockstep_station_options options;
    struct lockstep_station *station;
    lockstep_close(fixture->node);
    close(STDIN_FILENO);
    open_node(fixture);
    lockstep_close(fixture->node);
    fixture->node = NULL;
    close(STDIN_FILENO);
    lockstep_station_options_init(&options);
    assert_int_equal(lockstep_station_open(&options, &station, NULL, 0), LOCKSTEP_OK);
    lockstep_station_close(station);
}

/* As it does by chroot. */
static void the_working_directory_may_lose_its_path(void **state)
{
    struct fixture *fixture = *state, inner = {.data = "inner"};
    assert_true(chdir(fixture->data) == 0 && mkdir("before", 0700) == 0 && chdir("before") == 0);
    open_node(&inner);
    assert_int_equal(rename("../before", "../after"), 0);
    assert_int_equal(execute(&inner, "ACL", "SETUSER", "ann"), LOCKSTEP_OK);
    wait_for(&inner, 1);
    lockstep_close(inner.node);
    int kept = access("inner/users", F_OK);
    assert_int_equal(chdir("../.."), 0);
    assert_int_equal(kept, 0);
}

static void the_program_may_change_its_directory(void **state)
{
    struct fixture *fixture = *state;
    assert_int_equal(chdir(fixture->data), 0);
    assert_int_equal(execute(fixture, "ACL", "SETUSER", "ann"), LOCKSTEP_OK);
    wait_for(fixture, 1);
    lockstep_close(fixture->node);
    fixture->node = NULL;
    int kept = access("users", F_OK);
    assert_int_equal(chdir(".."), 0);
    assert_int_equal(kept, 0);
}

static void outsleep_a_key(struct fixture *fixture)
{
    const char *command[] = {"SET", "session", "ann", "PX", "200"};
    fixture->called = 0;
    assert_int_equal(lockstep_execute(fixture->node, 5, command, NULL, answered, fixture), LOCKSTEP_OK);
    wait_for(fixture, 1);
    usleep(300000);
}

static void keys_expire_while_the_node_is_not_polled(void **state)
{
    struct fixture *fixture = *state;
    for (int polls = 0; polls < 2; polls++) {
        outsleep_a_key(fixture);
        if (polls > 0)
            assert_int_equal(lockstep_poll(fixture->node, 0), 0);
        assert_int_equal(execute(fixture, "GET", "session", NULL), LOCKSTEP_OK);
        wait_for(fixture, 2);
        assert_string_equal(fixture->replies[1], "_\r\n");
    }
    outsleep_a_key(fixture);
    assert_int_equal(execute(fixture, "GET", "session", NULL), LOCKSTEP_OK);
    lockstep_close(fixture->node);
    fixture->node = NULL;
    if (fixture->closed == 0) /* a slow disk may outlast the closing */
        assert_string_equal(fixture->replies[1], "_\r\n");
}

static void sleep_and_get(void *context, int status, const char *reply, size_t size)
{
    answered(context, status, reply, size);
    usleep(300000);
    assert_int_equal(execute(context, "GET", "session", NULL), LOCKSTEP_OK);
}

static void keys_expire_during_a_callback(void **state)
{
    enum { ON_THE_LOOP, ON_A_THREAD, AFTER_A_PAUSE, WAYS }; /* in which the write ends */
    struct fixture *fixture = *state;
    const char *command[] = {"SET", "session", "ann", "PX", "200"};
    for (int way = ON_THE_LOOP; way < WAYS; way++) {
        fixture->called = 0;
        if (way == ON_A_THREAD)
            assert_true(lockstep_fd(fixture->node) >= 0);
        assert_int_equal(lockstep_execute(fixture->node, 5, command, NULL, sleep_and_get, fixture), LOCKSTEP_OK);
        if (way == AFTER_A_PAUSE) {
            assert_true(lockstep_poll(fixture->node, 0) >= 0);
            usleep(50000);
        }
        wait_for(fixture, 2);
        assert_string_equal(fixture->replies[0], "+OK\r\n");
        assert_string_equal(fixture->replies[1], "_\r\n");
    }
}

/* A turn looks at only 32 of the groups that rest. */
static void keys_expire_in_many_resting_groups(void **state)
{
    enum { GROUPS = 40 };
    struct fixture *fixture = *state;
    char names[GROUPS][16];
    for (int i = 0; i < GROUPS; i++) {
        snprintf(names[i], sizeof names[i], "g%02d", i);
        const char *create[] = {"GROUP.CREATE", names[i], "PROTOCOL", "paxos", "PREFIX", names[i]};
        assert_int_equal(lockstep_execute(fixture->node, 6, create, NULL, answered, fixture), LOCKSTEP_OK);
        wait_for(fixture, i + 1);
        assert_string_equal(fixture->replies[i], "+OK\r\n");
    }
    for (int i = 0; i < GROUPS; i++) {
        const char *set[] = {"SET", names[i], "1", "PX", "2000"};
        assert_int_equal(lockstep_execute(fixture->node, 5, set, NULL, answered, fixture), LOCKSTEP_OK);
    }
    wait_for(fixture, 2 * GROUPS);
    assert_int_equal(lockstep_poll(fixture->node, 400), 0);
    usleep(1700000);
    fixture->called = 0;
    for (int i = 0; i < GROUPS; i++)
        assert_int_equal(execute(fixture, "GET", names[i], NULL), LOCKSTEP_OK);
    wait_for(fixture, GROUPS);
    for (int i = 0; i < GROUPS; i++)
        assert_string_equal(fixture->replies[i], "_\r\n");
}

static void the_clock_runs_while_the_node_is_not_polled(void **state)
{
    struct fixture *fixture = *state;
    usleep(1100000);
    time_t before = time(NULL);
    assert_int_equal(execute(fixture, "TIME", NULL, NULL), LOCKSTEP_OK);
    wait_for(fixture, 1);
    assert_true(strtoll(fixture->replies[0] + strlen("*2\r\n$10\r\n"), NULL, 10) >= before);
}

#define LIBRARY_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        LIBRARY_TEST(answers_come_in_order_and_only_from_poll),
        LIBRARY_TEST(a_blocking_pop_keeps_no_other_caller_waiting),
        LIBRARY_TEST(arguments_may_hold_any_bytes),
        LIBRARY_TEST(a_callback_may_hand_in_commands),
        LIBRARY_TEST(what_was_answered_survives),
        LIBRARY_TEST(closing_ends_what_cannot_be_answered),
        LIBRARY_TEST(commands_without_one_answer_are_refused),
        LIBRARY_TEST(a_directory_in_use_is_explained),
        LIBRARY_TEST(closing_gives_back_the_memory_of_all_groups),
        LIBRARY_TEST(shorter_options_are_those_of_an_earlier_release),
        LIBRARY_TEST(longer_options_are_refused_only_when_they_ask_for_more),
        LIBRARY_TEST(the_election_timeout_is_at_least_two_heartbeats),
        LIBRARY_TEST(options_that_nobody_filled_in_are_refused),
        cmocka_unit_test(errors_name_the_fields_of_the_options),
        LIBRARY_TEST(the_directory_of_a_lone_node_takes_no_peers),
        LIBRARY_TEST(status_shows_the_only_node_as_leader),
        LIBRARY_TEST(a_callback_can_neither_poll_nor_close),
        LIBRARY_TEST(a_command_that_has_crashed_the_program_twice_is_named),
        LIBRARY_TEST(the_child_of_a_fork_leaves_the_node_alone),
        LIBRARY_TEST(the_child_of_a_fork_may_take_the_node_over),
        LIBRARY_TEST(standard_input_may_be_closed),
        LIBRARY_TEST(the_program_may_change_its_directory),
        LIBRARY_TEST(the_working_directory_may_lose_its_path),
        LIBRARY_TEST(keys_expire_while_the_node_is_not_polled),
        LIBRARY_TEST(keys_expire_during_a_callback),
        LIBRARY_TEST(keys_expire_in_many_resting_groups),
        LIBRARY_TEST(the_clock_runs_while_the_node_is_not_polled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
