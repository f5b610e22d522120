/* With and without threads: three whole nodes of four groups get the same awkward streams, and must say the same bytes
 * and come to the same state. Also built with the thread sanitizer (tests/sanitizers_test.sh). */
#include <pthread.h>
#include <stdlib.h>

#include "base/heap_move.h"
#include "base/random.h"
#include "base/test_seed.h"
#include "front/resp/core/front_nodes_test.h"
#include "service/directory/kv_groups.h"

enum { CLIENTS = 9, ROUNDS = 100, THREADS = 2, GROUPS = 4, LONG_SIZE = 70000 };

/* ---- threads that do all jobs ---- */

static struct {
    pthread_t threads[THREADS];
    pthread_barrier_t barrier;
    node_job *job; /* NULL: they end */
    void *context;
    uint32_t count;
} crew;

static void *work(void *first)
{
    for (pthread_barrier_wait(&crew.barrier); crew.job != NULL; pthread_barrier_wait(&crew.barrier)) {
        for (uint32_t place = (uint32_t)(uintptr_t)first; place < crew.count; place += THREADS)
            crew.job(crew.context, place);
        pthread_barrier_wait(&crew.barrier);
    }
    return NULL;
}

static void run_jobs(void *context, node_job *job, void *job_context, uint32_t count)
{
    (void)context;
    crew.job = job;
    crew.context = job_context;
    crew.count = count;
    pthread_barrier_wait(&crew.barrier);
    if (job != NULL)
        pthread_barrier_wait(&crew.barrier);
}

/* ---- streams ---- */

/* Commands are separated by semicolons, words by spaces. A word may begin with % for the prefix of the client's group
 * of the moment, or with & for that of any; ^ is a long word, and ~ a space. */
static const char *const usual[] = {
    "SET %s v", "set %s w PX 30", "GET %s", "INCR %n", "GET %n", "APPEND %s x", "DEL %s %l", "MSET %s 1 %t 2",
    "RPUSH %l a b c", "LPOP %l", "LRANGE %l 0 -1", "SADD %set a b c d e", "SPOP %set", "SRANDMEMBER %set", "HSET %h f v",
    "HGETALL %h", "LPUSH %s wrong", "GET", "SET %s", "NOSUCH %s", "PING", "OBJECT ENCODING %s", "PUBLISH news hello",
    "EVAL redis.log(redis.LOG_WARNING,KEYS[1])~redis.pcall('lpop',KEYS[1])~return~redis.call('incr',KEYS[1]) 1 %n",
    "EVAL_RO return~redis.call('get',KEYS[1]) 1 %n", "MULTI;INCR %n;GET %n;EXEC", "SET %big ^",
};
static const char *const rare[] = {
    "SELECT 1", "SELECT 0", "SELECT 99;GET %s;SELECT 0", "HELLO 3", "HELLO 2", "RESET", "MULTI;SET %s m;NOSUCH;EXEC",
    "WATCH %n;MULTI;INCR %n;DISCARD", "AUTH few word", "AUTH few wrong", "AUTH default any", "CLIENT PAUSE 15 WRITE",
    "CLIENT REPLY SKIP", "CLIENT NO-TOUCH on", "HELLO 3;CLIENT TRACKING on", "READONLY", "READWRITE", "SET %big ^;GET %big",
    "AUTH few word;SET %s ^", "MGET %s &s", "MULTI;INCR %n;INCR &n;EXEC", "BLPOP %l 0.02", "ONCE token INCR %n",
    "HELLO 3;PSUBSCRIBE __key*", "CLIENT KILL USER few", "QUIT", "WAIT 1 10",
};
static const char *const prefixes[GROUPS] = {"", "a:", "b:", "c:"};

struct client {
    struct connection *connection;
    struct buffer unsent, heard;
    struct span sent; /* in this round */
    struct previews previews;
};

struct run {
    struct random random;
    struct client clients[CLIENTS];
    struct buffer logged;
    uint64_t digests[NODES][GROUPS], calls[NODES], errors[NODES], previewed, ahead;
};

static void add_word(struct run *run, struct buffer *out, struct span word, uint64_t group)
{
    bool keyed = word.data[0] == '%' || word.data[0] == '&', is_long = word.data[0] == '^';
    const char *prefix = !keyed ? "" : prefixes[word.data[0] == '%' ? group : random_below(&run->random, GROUPS)];
    size_t size = is_long ? 1 + random_below(&run->random, LONG_SIZE >> random_below(&run->random, 8))
                          : word.size - keyed;
    front_print(out, "$%zu\r\n%s", strlen(prefix) + size, prefix);
    uint8_t *to = buffer_grow(out, size);
    for (size_t i = 0; i < size; i++)
        to[i] = is_long ? '*' : word.data[i] == '~' ? ' ' : word.data[i + keyed];
    front_print(out, "\r\n");
}

static void add_commands(struct run *run, struct buffer *out, const char *text, uint64_t group)
{
    for (const char *end; *text != '\0'; text = end + (*end == ';')) {
        uint32_t count = 1;
        for (end = text; *end != '\0' && *end != ';'; end++)
            count += *end == ' ';
        front_print(out, "*%u\r\n", count);
        for (; count > 0; count--, text += strcspn(text, " ;") + 1)
            add_word(run, out, span_of(text, strcspn(text, " ;")), group);
    }
}

static void add_pipeline(struct run *run, struct buffer *out)
{
    static const char *const odd[] = {"GET a:s\r\n", "\r\n", "*0\r\n", "*1\r\n$0\r\n\r\n", "*2\r\n$3\r\nGET\r\n$x\r\n"};
    struct random *random = &run->random;
    uint64_t group = random_below(random, GROUPS);
    if (random_chance(random, 1, 200))
        for (int i = 0; i < PREVIEWS_MAX + 10; i++)
            add_commands(run, out, "INCR %n", group);
    for (uint64_t left = random_below(random, 10); left > 0; left--)
        if (random_chance(random, 1, 60))
            front_print(out, "%s", odd[random_below(random, sizeof odd / sizeof *odd)]);
        else if (random_chance(random, 1, 12))
            add_commands(run, out, rare[random_below(random, sizeof rare / sizeof *rare)], group);
        else
            add_commands(run, out, usual[random_below(random, sizeof usual / sizeof *usual)], group);
}

/* ---- a run ---- */

static void log_line(void *run, struct span line)
{
    assert_true(buffer_append(&((struct run *)run)->logged, line.data, line.size));
}

static void begin(struct run *run, bool threads)
{
    bench = bench_create(NODES, protocol_find("raft"), &kv_groups_service);
    heap = heap_create_system(64 << 20);
    for (uint32_t id = 1; id <= NODES; id++) {
        struct node_options *options = &bench_machine(bench, id)->options;
        options->groups_max = GROUPS - 1;
        options->window = 1024;
        options->crew.run = threads ? run_jobs : NULL;
        if (id == 1)
            options->service_log = (struct service_log){run, log_line};
        start(id, true);
    }
    bench_connect(bench, 1, 2);
    join_third();
    struct connection *admin = connect_to(1);
    ask(admin, "GROUP.CREATE a PROTOCOL raft PREFIX a:", "+OK");
    ask(admin, "GROUP.CREATE b PROTOCOL paxos PREFIX b:", "+OK");
    ask(admin, "GROUP.CREATE c PROTOCOL raft PREFIX c:", "+OK");
    pass(2000);
    ask(admin, "ACL SETUSER few on >word ~a:* ~b:* +@all -lpop maxrequest=1024;CONFIG SET notify-keyspace-events KEA",
        "+OK +OK");
}

static void preview_job(void *run, uint32_t place)
{
    struct client *client = &((struct run *)run)->clients[place];
    front_preview(client->connection, client->sent, &client->previews);
}

static void listen_to_all(struct run *run)
{
    for (struct client *client = run->clients; client < run->clients + CLIENTS; client++) {
        struct span output = connection_output(client->connection);
        assert_true(buffer_append(&client->heard, output.data, output.size));
        connection_output_sent(client->connection, output.size);
    }
}

static void round_run(struct run *run, bool threads)
{
    for (uint32_t place = 0; place < CLIENTS; place++) {
        struct client *client = &run->clients[place];
        if (client->connection != NULL && connection_closing(client->connection)) {
            front_disconnected(client->connection->front, client->connection);
            client->connection = NULL;
            buffer_clear(&client->unsent);
        }
        if (client->connection == NULL)
            client->connection = connect_to(place < CLIENTS - 2 ? 1 : CLIENTS + 1 - place);
        add_pipeline(run, &client->unsent);
        client->sent = buffer_span(&client->unsent);
        if (random_chance(&run->random, 1, 8))
            client->sent.size = random_below(&run->random, client->sent.size + 1);
    }
    if (threads)
        run_jobs(NULL, preview_job, run, CLIENTS);
    for (struct client *client = run->clients; client < run->clients + CLIENTS; client++) {
        struct front *front = client->connection->front;
        if (threads)
            run->previewed += front_receive_previewed(front, client->connection, client->sent, &client->previews);
        else
            front_receive(front, client->connection, client->sent.data, client->sent.size);
        buffer_consume(&client->unsent, client->sent.size);
    }
    pass(10);
    listen_to_all(run);
}

static struct run *run_of(struct heap *memory, uint64_t seed, bool threads)
{
    struct run *run = heap_alloc_zero(memory, sizeof *run);
    random_seed(&run->random, seed);
    run->logged.heap = memory;
    for (struct client *client = run->clients; client < run->clients + CLIENTS; client++)
        client->unsent.heap = client->heard.heap = memory;
    begin(run, threads);
    for (int round = 0; round < ROUNDS; round++)
        round_run(run, threads);
    pass(200);
    listen_to_all(run);
    for (uint32_t place = 0; place < NODES; place++) {
        struct node *node = bench->machines[place].node;
        assert_null(node_failure(node));
        for (uint32_t group = 0; group < GROUPS; group++)
            run->digests[place][group] = node_digest(node, group);
        run->calls[place] = fronts[place + 1]->counters.commands;
        run->errors[place] = fronts[place + 1]->errors;
        run->ahead += node_counters(node)->executed_ahead;
    }
    (void)tear_down(NULL);
    return run;
}

static void assert_same(const struct buffer *one, const struct buffer *other)
{
    assert_true(one->size > 0);
    assert_int_equal(one->size, other->size);
    assert_memory_equal(one->data, other->data, one->size);
}

static void threads_change_nothing(void **state)
{
    (void)state;
    uint64_t seed = test_seed("front_threads_test");
    struct heap *memory = heap_create_system((size_t)1 << 30);
    const struct run *alone = run_of(memory, seed, false), *helped = run_of(memory, seed, true);
    for (int place = 0; place < CLIENTS; place++)
        assert_same(&alone->clients[place].heard, &helped->clients[place].heard);
    assert_same(&alone->logged, &helped->logged);
    assert_memory_equal(alone->digests, helped->digests, sizeof alone->digests);
    assert_memory_equal(alone->calls, helped->calls, sizeof alone->calls);
    assert_memory_equal(alone->errors, helped->errors, sizeof alone->errors);
    print_message("%llu commands, %llu previewed; %llu executions ahead\n",
                  (unsigned long long)(helped->calls[0] + helped->calls[1] + helped->calls[2]),
                  (unsigned long long)helped->previewed, (unsigned long long)helped->ahead);
    assert_true(alone->ahead == 0 && helped->ahead > 500 && helped->previewed > 500);
    heap_destroy_system(memory);
}

/* ---- rare work of a job ---- */

/* Node 1 gives even a single group's commands to a thread. Returns a client of that node. */
static struct connection *begin_with_eager_crew(void)
{
    bench = bench_create(NODES, protocol_find("raft"), &kv_service);
    heap = heap_create_system(64 << 20);
    bench_machine(bench, 1)->options.crew = (struct crew_door){.run = run_jobs, .always = true};
    for (uint32_t id = 1; id <= NODES; id++)
        start(id, true);
    bench_connect(bench, 1, 2);
    join_third();
    struct connection *client = connect_to(1);
    ask(client, "SET k v", "+OK");
    return client;
}

static uint64_t executed_ahead(void)
{
    return node_counters(bench_machine(bench, 1)->node)->executed_ahead;
}

/* Writes a value of that size, which begins with "begin" and ends with "end". */
static void set_large(struct connection *client, size_t size)
{
    char commands[80];
    snprintf(commands, sizeof commands, "SETRANGE large %zu end;SETRANGE large 0 begin", size - 3);
    ask(client, commands, ":* :*");
}

static void hears_large(struct connection *client, size_t size)
{
    static const char tail[] = "end\r\n";
    char head[32];
    snprintf(head, sizeof head, "$%zu\r\nbegin", size);
    struct buffer answer = {.heap = heap};
    for (struct span output; (output = connection_output(client)).size > 0; connection_output_sent(client, output.size))
        assert_true(buffer_append(&answer, output.data, output.size));
    assert_int_equal(answer.size, strlen(head) - strlen("begin") + size + 2);
    assert_memory_equal(answer.data, head, strlen(head));
    assert_memory_equal(answer.data + answer.size - strlen(tail), tail, strlen(tail));
    buffer_free(&answer);
}

static void a_large_answer_keeps_its_notices(void **state)
{
    enum { SIZE = 3000000 };
    (void)state;
    struct connection *client = begin_with_eager_crew(), *listener = connect_to(1);
    ask(client, "CONFIG SET notify-keyspace-events KEA", "+OK");
    set_large(client, SIZE);
    ask(listener, "SUBSCRIBE __keyspace@0__:large", "*subscribe*:1");
    ask(client, "SET k w", "+OK");
    uint64_t before = executed_ahead();
    send_to(client, "GETDEL large");
    pass(100);
    assert_int_equal(executed_ahead(), before + 1);
    hears(listener, "?3 $7 message $20 __keyspace@0__:large $3 del");
    hears_large(client, SIZE);
    ask(client, "EXISTS large", ":0");
}

/* Such an answer is moved into the output, which destroys its source. Node 2 has no threads. */
static void an_answer_that_is_moved_in_pieces_arrives_whole(void **state)
{
    enum { SIZE = HEAP_MOVE_PIECE_BYTES + 100000 };
    (void)state;
    (void)begin_with_eager_crew();
    for (uint32_t id = 1; id <= 2; id++) {
        struct connection *first = connect_to(id), *second = connect_to(id);
        set_large(first, SIZE);
        for (const char *const *command = (const char *[]){"GET large", "GETEX large EX 100", NULL}; *command != NULL;
             command++) {
            send_to(first, *command);
            send_to(second, *command);
            pass(100);
            hears_large(first, SIZE);
            hears_large(second, SIZE);
        }
    }
}

/* Only the time of the crew's threads passes, so nothing else is slow. */
static int64_t crew_clock_ns(void *context)
{
    static int64_t now_ns = 1;
    (void)context;
    for (int place = 0; place < THREADS; place++)
        if (pthread_equal(pthread_self(), crew.threads[place]))
            now_ns += NS_PER_MS;
    return now_ns;
}

static void the_slow_commands_of_a_script_are_logged(void **state)
{
    (void)state;
    struct connection *client = begin_with_eager_crew();
    fronts[1]->options.host.clock_ns = crew_clock_ns;
    ask(client, "CONFIG SET slowlog-log-slower-than 1000", "+OK");
    ask(client, "EVAL \"return redis.call('DEL', KEYS[1])\" 1 k", ":1");
    ask(client, "SLOWLOG GET", "* :1000 ?2 $3 del $1 k *");
}

enum { BARE_DOOR = NODE_DOORS_MAX - 1, BARE_ANSWER_SIZE = 200 };

static void hear_bare(void *text, uint64_t cookie, const struct answer *answer)
{
    (void)cookie;
    snprintf(text, BARE_ANSWER_SIZE, "%.*s", (int)answer->bytes.size, (const char *)answer->bytes.data);
}

/* Hands in a command as no front does, without the name of a connection. */
static void expect_bare_refused(uint16_t op, const char *first, const char *second, const char *pattern)
{
    static char text[BARE_ANSWER_SIZE];
    struct node *node = bench_machine(bench, 1)->node;
    uint64_t before = executed_ahead();
    node_set_door(node, &(struct node_door){.context = text, .number = BARE_DOOR, .answer = hear_bare});
    struct buffer *out = node_request_begin(node, 0, false);
    size_t at = command_begin(out, op, 0, 2);
    assert_true(command_argument(out, span_string(first)) && command_argument(out, span_string(second)));
    command_end(out, at);
    node_request_commit(node, 0, false, (uint64_t)BARE_DOOR << NODE_DOOR_SHIFT);
    pass(100);
    assert_int_equal(executed_ahead(), before + 1);
    assert_true(front_glob(span_string(pattern), span_string(text)));
}

/* The subscriber gives the service its voice. */
static void a_command_of_no_connection_can_neither_wait_nor_listen(void **state)
{
    (void)state;
    struct connection *client = begin_with_eager_crew(), *listener = connect_to(1);
    ask(listener, "SUBSCRIBE news", "*subscribe*:1");
    expect_bare_refused(OP_BLPOP, "list", "0", "-ERR *cannot wait here*");
    expect_bare_refused(OP_SUBSCRIBE, "news", "more", "-ERR this connection cannot listen*");
    ask(client, "RPUSH list a;LLEN list;PUBLISH news hello", ":1 :1 :1");
}

int main(void)
{
    pthread_barrier_init(&crew.barrier, NULL, THREADS + 1);
    for (uintptr_t place = 0; place < THREADS; place++)
        if (pthread_create(&crew.threads[place], NULL, work, (void *)place) != 0)
            return 1;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(threads_change_nothing),
        cmocka_unit_test_teardown(a_large_answer_keeps_its_notices, tear_down),
        cmocka_unit_test_teardown(an_answer_that_is_moved_in_pieces_arrives_whole, tear_down),
        cmocka_unit_test_teardown(the_slow_commands_of_a_script_are_logged, tear_down),
        cmocka_unit_test_teardown(a_command_of_no_connection_can_neither_wait_nor_listen, tear_down),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    run_jobs(NULL, NULL, NULL, 0);
    for (int place = 0; place < THREADS; place++)
        pthread_join(crew.threads[place], NULL);
    return failed;
}
