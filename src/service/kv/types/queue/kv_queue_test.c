/* Queues: random commands against a naive model, and then waiters, transactions, bad input and cost. */
#include "base/test_seed.h"
#include "service/kv/dump/rdb_queue.h"
#include "service/kv/wait/kv_wait_test.h"

enum { TEXT_SIZE = 2400, MESSAGES_MAX = 400, RECEIPTS = 16 };
#define STALE "-STALE that receipt does not hold"

__attribute__((format(printf, 2, 3))) static const char *run(struct kv_test *t, const char *format, ...)
{
    char line[TEXT_SIZE];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    return kv_test_run(t, line);
}

static void expect_head(const char *answer, const char *head)
{
    if (strncmp(answer, head, strlen(head)) != 0)
        fail_msg("%s does not begin with %s", answer, head);
}

/* Valid until the next call. */
static const char *receipt_in(const char *answer)
{
    static char receipt[64];
    assert_int_equal(sscanf(answer, "*6|$%*d|%63[^|]", receipt), 1);
    return receipt;
}

static const char *run_exec(struct kv_test *t, const char *first, const char *second)
{
    struct buffer inner = {.heap = t->other};
    buffer_clear(&t->command);
    size_t begin = command_begin(&t->command, OP_EXEC, 0, 3);
    command_argument(&t->command, (struct span){0});
    for (int i = 0; i < 2; i++) {
        buffer_clear(&inner);
        kv_test_encode(&inner, i == 0 ? first : second);
        command_argument(&t->command, buffer_span(&inner));
    }
    command_end(&t->command, begin);
    buffer_free(&inner);
    kv_test_deliver(t, false);
    return kv_test_text(t);
}

/* ---- the model: a list of messages, whose leases are ended one by one as time passes ---- */

struct message {
    int id, priority, attempts, attempts_max, body_size;
    int64_t since_ms, lease_ends_ms; /* the latter is 0 without a lease */
    bool dead;
    const char *cause;
    char receipt[64];
};

struct model {
    struct kv_test *t;
    struct random random;
    struct message messages[MESSAGES_MAX];
    int count, last_id, done;
    char receipts[RECEIPTS][64]; /* some that were given out */
    int deaths, refusals, redeliveries;
};

static int draw(struct model *model, int bound)
{
    return (int)random_below(&model->random, (uint64_t)bound);
}

static int64_t now_of(const struct model *model)
{
    return model->t->now_ns / NS_PER_MS;
}

static void give_back(struct model *model, struct message *message, int64_t since_ms, const char *cause)
{
    bool dies = !message->dead && message->attempts_max != 0 && message->attempts >= message->attempts_max;
    if (!message->dead)
        message->cause = cause;
    model->deaths += dies;
    message->dead |= dies;
    message->since_ms = since_ms;
    message->lease_ends_ms = 0;
}

static void pass_time(struct model *model)
{
    kv_test_pass(model->t, draw(model, 10) == 0 ? draw(model, 60) : draw(model, 2));
    for (struct message *each = model->messages; each < model->messages + model->count; each++)
        if (each->lease_ends_ms != 0 && each->lease_ends_ms <= now_of(model))
            give_back(model, each, each->lease_ends_ms, "its lease ended");
}

static bool is_ready(const struct model *model, const struct message *message, bool dead)
{
    return message->dead == dead && message->lease_ends_ms == 0 && message->since_ms <= now_of(model);
}

static bool comes_before(const struct message *one, const struct message *other)
{
    if (one->priority != other->priority)
        return one->priority > other->priority;
    return one->since_ms != other->since_ms ? one->since_ms < other->since_ms : one->id < other->id;
}

static void model_put(struct model *model)
{
    char answer[32];
    if (model->count == MESSAGES_MAX)
        return;
    struct message *message = &model->messages[model->count++];
    int delay_ms = draw(model, 3) == 0 ? draw(model, 80) : 0;
    *message = (struct message){.id = ++model->last_id, .since_ms = now_of(model) + delay_ms};
    message->priority = draw(model, 2) * draw(model, 10);
    message->attempts_max = draw(model, 4);
    message->body_size = 8 + (draw(model, 20) == 0 ? 2000 : draw(model, 40));
    snprintf(answer, sizeof answer, ":%d|", message->id);
    assert_string_equal(run(model->t, "QUEUE.PUT q %0*d PRIORITY %d DELAY %d ATTEMPTS %d HOPS %d", message->body_size,
                            message->id, message->priority, delay_ms, message->attempts_max, message->id % 256),
                        answer);
}

static void model_take(struct model *model)
{
    bool dead = draw(model, 4) == 0;
    int lease_ms = 1 + draw(model, 100);
    struct message *best = NULL;
    for (struct message *each = model->messages; each < model->messages + model->count; each++)
        if (is_ready(model, each, dead) && (best == NULL || comes_before(each, best)))
            best = each;
    const char *answer = run(model->t, "QUEUE.POLL q LEASE %d %s", lease_ms, dead ? "DEAD" : "");
    if (best == NULL) {
        assert_string_equal(answer, "*-1|");
        return;
    }
    char expected[TEXT_SIZE], cause[64] = "_";
    model->redeliveries += best->attempts++ > 0;
    best->lease_ends_ms = now_of(model) + lease_ms;
    snprintf(best->receipt, sizeof best->receipt, "%s", receipt_in(answer));
    memcpy(model->receipts[draw(model, RECEIPTS)], best->receipt, sizeof best->receipt);
    if (best->cause != NULL)
        snprintf(cause, sizeof cause, "$%zu|%s", strlen(best->cause), best->cause);
    snprintf(expected, sizeof expected, "*6|$%zu|%s|$%d|%0*d|:%d|:%d|%s|:%d|", strlen(best->receipt), best->receipt,
             best->body_size, best->body_size, best->id, best->id, best->attempts, cause, best->id % 256);
    assert_string_equal(answer, expected);
}

/* NULL if the receipt holds no message; then the answer must say so. */
static struct message *judge(struct model *model, const char *receipt, const char *answer, const char *success)
{
    for (struct message *each = model->messages; each < model->messages + model->count; each++) {
        if (each->lease_ends_ms != 0 && strcmp(each->receipt, receipt) == 0) {
            expect_head(answer, success);
            return each;
        }
    }
    expect_head(answer, STALE);
    model->refusals++;
    return NULL;
}

static void model_acknowledge(struct model *model, const char *receipt)
{
    char line[128];
    snprintf(line, sizeof line, "QUEUE.ACK q %s", receipt);
    const char *answer = draw(model, 2) == 0
                             ? run_exec(model->t, "INCR done", line)
                             : run(model->t, "EVAL return{redis.call('INCR','done'),redis.pcall(unpack(ARGV))} 0 %s",
                                   line);
    struct message *message = judge(model, receipt, answer, "*2|:");
    if (message != NULL) {
        *message = model->messages[--model->count];
        model->done++;
    }
    snprintf(line, sizeof line, ":%d|", model->done);
    expect(model->t, "INCRBY done 0", line);
}

static void model_nack(struct model *model, const char *receipt)
{
    bool kills = draw(model, 5) == 0, explains = draw(model, 2) == 0;
    int delay_ms = draw(model, 2) * draw(model, 50);
    const char *answer = run(model->t, "QUEUE.NACK q %s DELAY %d %s %s", receipt, delay_ms, kills ? "DEAD" : "",
                             explains ? "CAUSE why" : "");
    struct message *message = judge(model, receipt, answer, "+OK|");
    if (message == NULL)
        return;
    bool was_dead = message->dead;
    give_back(model, message, now_of(model) + delay_ms, "it was given back");
    message->dead |= kills;
    if (message->dead && !was_dead)
        message->since_ms = now_of(model);
    if (explains)
        message->cause = "why";
}

static void model_extend(struct model *model, const char *receipt)
{
    int lease_ms = 1 + draw(model, 100);
    struct message *message = judge(model, receipt, run(model->t, "QUEUE.EXTEND q %s LEASE %d", receipt, lease_ms),
                                    "+OK|");
    if (message != NULL)
        message->lease_ends_ms = now_of(model) + lease_ms;
}

static void model_look(struct model *model)
{
    int ready = 0, delayed = 0, leased = 0, dead = 0;
    long long age_ms = 0;
    char expected[256];
    for (struct message *each = model->messages; each < model->messages + model->count; each++) {
        ++*(each->lease_ends_ms != 0 ? &leased : each->dead ? &dead : is_ready(model, each, false) ? &ready : &delayed);
        if (is_ready(model, each, false) && now_of(model) - each->since_ms > age_ms)
            age_ms = now_of(model) - each->since_ms;
    }
    snprintf(expected, sizeof expected,
             "%%7|$5|ready|:%d|$7|delayed|:%d|$6|leased|:%d|$4|dead|:%d|$3|age|:%lld|$5|added|:%d|$7|waiting|:0|",
             ready, delayed, leased, dead, age_ms, model->last_id);
    expect(model->t, "QUEUE.INFO q", expected);
    const char *survey = run(model->t, "QUEUE_SURVEY 1");
    expect_head(survey, "*1|*3|:0|$1|q|");
    assert_string_equal(survey + strlen("*1|*3|:0|$1|q|"), expected);
}

/* None of these may change what the queue does next. */
static void shake(struct model *model, struct buffer *base)
{
    struct kv_test *t = model->t;
    struct buffer bytes = {.heap = t->other};
    int choice = draw(model, 5);
    if (choice == 0) {
        expect(t, "EVAL return(redis.call('RESTORE','q',0,redis.call('DUMP','q'),'REPLACE')) 0", "+OK|");
    } else if (choice == 1) {
        assert_string_equal(run_exec(t, "COPY q other", "RENAME other q"), "*2|:1|+OK|");
    } else if (choice == 2) {
        expect_head(run_exec(t, "QUEUE.POLL q", "QUEUE.ACK q 0-0-0"), STALE);
        expect_head(run_exec(t, "QUEUE.PUT q never", "QUEUE.NACK q 0-0-0"), STALE);
    } else {
        if (choice == 3)
            kv_test_checkpoint(t, &bytes, 1000);
        else
            kv_test_increment(t, &bytes, buffer_span(base));
        uint64_t digest = kv_service.digest(t->kv);
        assert_true(kv_test_restore(t, buffer_span(&bytes), 777));
        assert_int_equal(kv_service.digest(t->kv), digest);
        kv_test_base(t, base);
    }
    buffer_free(&bytes);
}

static void test_random_commands_do_what_the_model_does(void **state)
{
    static struct model model;
    (void)state;
    model.t = kv_test_start();
    struct buffer base = {.heap = model.t->other};
    random_seed(&model.random, test_seed("kv_queue_test"));
    for (int i = 0; i < RECEIPTS; i++)
        snprintf(model.receipts[i], sizeof model.receipts[i], "1-1-0");
    model_put(&model);
    kv_test_base(model.t, &base);
    for (int step = 0; step < 30000; step++) {
        const char *receipt = model.receipts[draw(&model, RECEIPTS)];
        int choice = draw(&model, 100), puts = step / 3000 % 2 == 0 ? 20 : 1; /* it fills and drains in turn */
        pass_time(&model);
        if (choice < puts)
            model_put(&model);
        else if (choice < 50)
            model_take(&model);
        else if (choice < 80)
            model_acknowledge(&model, receipt);
        else if (choice < 87)
            model_nack(&model, receipt);
        else if (choice < 92)
            model_extend(&model, receipt);
        else if (choice < 99)
            model_look(&model);
        else
            shake(&model, &base);
    }
    assert_true(model.done > 500 && model.deaths > 100 && model.refusals > 100 && model.redeliveries > 100);
    kv_test_free(model.t);
}

/* ---- waiters ---- */

static void pass_to_tick(struct kv_test *t, int64_t expected_ms)
{
    assert_int_equal(t->tick_at_ns, t->now_ns + expected_ms * NS_PER_MS);
    kv_test_pass(t, expected_ms);
    kv_test_tick(t);
}

static void test_waiters_wake_when_a_delay_or_a_lease_ends(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    struct kv_waiters clients;
    kv_waiters_join(&clients, t);
    kv_waiters_ask(&clients, 1, "QUEUE.NOTIFY q");
    kv_waiters_ask(&clients, 2, "QUEUE.GET q LEASE 50");
    kv_waiters_ask(&clients, 3, "QUEUE.GET q LEASE 70");
    kv_waiters_ask(&clients, 4, "QUEUE.GET q DEAD");
    expect(t, "QUEUE.PUT q job DELAY 100 ATTEMPTS 2", ":1|");
    expect_later(&clients, 1, "");
    pass_to_tick(t, 100);
    expect_later(&clients, 1, ":1|");
    expect_later(&clients, 2, "*6|$20|1-1-1700000000100006|$3|job|:1|:1|_|:0|");
    expect_later(&clients, 3, "");
    pass_to_tick(t, 50);
    expect_later(&clients, 3, "*6|$20|1-2-1700000000150007|$3|job|:1|:2|$15|its lease ended|:0|");
    expect_head(run(t, "QUEUE.ACK q 1-1-1700000000100006"), STALE);
    expect_later(&clients, 4, "");
    pass_to_tick(t, 70);
    expect_later(&clients, 4, "*6|$20|1-3-1700000000220009|$3|job|:1|:3|$15|its lease ended|:0|");
    assert_int_equal(t->tick_at_ns, SERVICE_NO_TICK);
    kv_test_free(t);
}

static void test_the_next_waiter_inherits_the_retry(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    struct kv_waiters clients;
    kv_waiters_join(&clients, t);
    kv_waiters_ask(&clients, 1, "QUEUE.GET q");
    kv_waiters_ask(&clients, 2, "QUEUE.GET q WAIT 30");
    kv_waiters_ask(&clients, 3, "QUEUE.GET q");
    expect(t, "QUEUE.PUT q job DELAY 100", ":1|");
    kv_waiters_hear(&clients, (struct news){.kind = NEWS_LEFT, .left = {1, 1}});
    pass_to_tick(t, 30);
    expect_later(&clients, 2, "*-1|");
    pass_to_tick(t, 70);
    expect_head(clients.answers[3], "*6|");
    kv_test_free(t);
}

static void test_a_message_does_not_wake_all_waiters(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    struct kv_waiters clients;
    kv_waiters_join(&clients, t);
    for (uint64_t client = 1; client < KV_WAITERS_MAX; client++)
        kv_waiters_ask(&clients, client, "QUEUE.GET q");
    expect(t, "QUEUE.PUT q job", ":1|");
    assert_int_equal(clients.tries, 2);
    assert_non_null(strstr(run(t, "QUEUE.INFO q"), "waiting|:14|"));
    assert_string_equal(run(t, "QUEUE.NACK q %s", receipt_in(clients.answers[1])), "+OK|");
    expect_head(clients.answers[2], "*6|");
    kv_test_free(t);
}

static void test_those_who_wait_for_dead_letters_are_counted(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    struct kv_waiters clients;
    kv_waiters_join(&clients, t);
    kv_waiters_ask(&clients, 1, "QUEUE.GET q");
    kv_waiters_ask(&clients, 2, "QUEUE.GET q DEAD");
    kv_waiters_ask(&clients, 3, "BLPOP q 0");
    assert_non_null(strstr(run(t, "QUEUE.INFO q"), "waiting|:2|"));
    kv_test_free(t);
}

/* ---- the rest ---- */

static void test_a_queue_is_a_key(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    char receipt[64];
    expect(t, "QUEUE.PUT q job", ":1|");
    snprintf(receipt, sizeof receipt, "%s", receipt_in(run(t, "QUEUE.POLL q")));
    expect(t, "TYPE q", "+queue|");
    expect_head(run(t, "GET q"), "-WRONGTYPE");
    expect(t, "PEXPIRE q 10", ":1|");
    expect(t, "QUEUE.PUT q another", ":2|");
    kv_test_pass(t, 10);
    expect(t, "QUEUE.PUT q job", ":1|");
    expect_head(run(t, "QUEUE.POLL q"), "*6|");
    expect_head(run(t, "QUEUE.ACK q %s", receipt), STALE);
    expect(t, "SET q text", "+OK|");
    expect_head(run(t, "QUEUE.PUT q job"), "-WRONGTYPE");
    expect_head(run_exec(t, "SET written 1", "QUEUE.ACK q 1-1-1"), "-WRONGTYPE");
    expect_head(run_exec(t, "SET written 1", "QUEUE.PUT q job"), "-WRONGTYPE");
    expect_head(run_exec(t, "SET written 1", "ROUTE.APPEND q * f v"), "-WRONGTYPE");
    expect(t, "EXISTS written", ":0|");
    expect(t, "QUEUE_SURVEY 9", "*0|");
    kv_test_free(t);
}

/* Both go on from the same state, as a cluster does and the one that is recovered from it. */
static void test_a_receipt_of_a_former_cluster_fits_no_message_of_the_new_one(void **state)
{
    (void)state;
    struct kv_test *former = kv_test_start(), *recovered = kv_test_start();
    kv_test_pass(recovered, 1000);
    assert_int_equal(former->index, recovered->index);
    expect(former, "QUEUE.PUT q lost", ":1|");
    expect(recovered, "QUEUE.PUT q other", ":1|");
    expect_head(run(recovered, "QUEUE.POLL q"), "*6|");
    expect_head(run(recovered, "QUEUE.ACK q %s", receipt_in(run(former, "QUEUE.POLL q"))), STALE);
    kv_test_free(former);
    kv_test_free(recovered);
}

static void test_a_dead_letter_can_be_put(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    expect(t, "QUEUE.PUT q job DEAD CAUSE broken", ":1|");
    expect(t, "QUEUE.POLL q", "*-1|");
    assert_non_null(strstr(run(t, "QUEUE.POLL q DEAD"), "|job|:1|:1|$6|broken|:0|"));
    kv_test_free(t);
}

static void test_bad_input_changes_nothing(void **state)
{
    static const char *const cases[][2] = {
        {"QUEUE.PUT q job PRIORITY 10", "-ERR PRIORITY is"},
        {"QUEUE.PUT q job DELAY -1", "-ERR DELAY is"},
        {"QUEUE.PUT q job DELAY 9223372036854775807", "-ERR DELAY is"},
        {"QUEUE.PUT q job ATTEMPTS 65536", "-ERR ATTEMPTS is"},
        {"QUEUE.PUT q job DELAY", "-ERR syntax"},
        {"QUEUE.PUT q job DELAY 1 DELAY 1", "-ERR syntax"},
        {"QUEUE.PUT q job LEASE 1", "-ERR syntax"},
        {"QUEUE.GET q LEASE 0", "-ERR LEASE is"},
        {"QUEUE.GET q WAIT soon", "-ERR WAIT is"},
        {"QUEUE.POLL q WAIT 1", "-ERR syntax"},
        {"QUEUE.ACK q 1", "-ERR that is no receipt"},
        {"QUEUE.ACK q \"\"", "-ERR that is no receipt"},
        {"QUEUE.NACK q 1-1-1 CAUSE \"\"", "-ERR CAUSE is"},
        {"QUEUE.EXTEND q 1-1-1", STALE},
    };
    (void)state;
    struct kv_test *t = kv_test_start();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        expect_head(kv_test_run(t, cases[i][0]), cases[i][1]);
    t->level = LEVEL_SHARDS - 1;
    expect(t, "QUEUE.PUT q job", "-" KV_ERROR_UNKNOWN "|");
    expect(t, "DBSIZE", ":0|");
    kv_test_free(t);
}

/* The payload has the last id 2, the last serial 40, and two messages that differ in their ids at most. */
static const char *restore(struct kv_test *t, const uint64_t message[9], uint64_t second_id)
{
    struct buffer payload = {.heap = t->other};
    struct rdb_writer writer = {.out = &payload};
    rdb_write_bytes(&writer, span_of((const uint8_t[]){RDB_QUEUE, 2, 40, 2}, 4));
    for (int copy = 0; copy < 2; copy++) {
        for (int i = 0; i < 9; i++)
            rdb_write_length(&writer, i == 0 && copy == 1 ? second_id : message[i]);
        rdb_write_string(&writer, span_string(""));
        rdb_write_string(&writer, span_string("job"));
    }
    rdb_write_trailer(&writer, 0, RDB_VERSION_WRITTEN);
    buffer_clear(&t->command);
    size_t begin = command_begin(&t->command, OP_RESTORE, 0, 3);
    command_argument(&t->command, span_string("q"));
    command_argument(&t->command, span_string("0"));
    command_argument(&t->command, buffer_span(&payload));
    command_end(&t->command, begin);
    buffer_free(&payload);
    kv_test_deliver(t, false);
    return kv_test_text(t);
}

static void test_restore_checks_each_field(void **state)
{
    static const uint64_t sound[9] = {1, 0, 9, 5, 1, 3, 0, 1, 7};
    static const uint64_t wrong[8] = {3, 2, 10, UINT64_C(1) << 48, UINT64_C(1) << 32, 65536, 256, 2};
    (void)state;
    struct kv_test *t = kv_test_start();
    for (int field = 0; field < 8; field++) {
        uint64_t message[9];
        memcpy(message, sound, sizeof message);
        message[field] = wrong[field];
        expect_head(restore(t, message, 2), "-ERR Bad data format");
    }
    expect_head(restore(t, sound, 1), "-ERR Bad data format");
    t->level = LEVEL_SHARDS - 1;
    expect_head(restore(t, sound, 2), "-ERR Bad data format");
    t->level = 0;
    expect_head(restore(t, sound, 2), "+OK|");
    expect_head(run(t, "QUEUE.INFO q"), "%7|$5|ready|:2|");
    expect(t, "QUEUE.PUT q job SERIAL 40", ":0|");
    expect(t, "QUEUE.PUT q job SERIAL 42", ":3|");
    expect(t, "QUEUE.PUT q job", ":4|");
    expect(t, "QUEUE.PUT q job SERIAL 41", ":0|");
    expect(t, "QUEUE.PUT q job SERIAL 1 ANEW", ":5|");
    expect(t, "QUEUE.PUT q job SERIAL 2", ":6|");
    expect_head(run(t, "QUEUE.PUT q job SERIAL 9 AFTER 1"), "-SERIAL 2 is ");
    expect_head(run(t, "QUEUE.PUT q job SERIAL 9 AFTER 0"), "-SERIAL 2 is ");
    expect(t, "QUEUE.PUT q job SERIAL 1 AFTER 2", ":7|");
    expect_head(run(t, "QUEUE.PUT none job SERIAL 2 AFTER 1"), "-SERIAL 0 is ");
    expect(t, "QUEUE.PUT none job SERIAL 2 AFTER 0", ":1|");
    kv_test_free(t);
}

static uint64_t work_of_a_round(struct kv_test *t)
{
    expect_head(run(t, "QUEUE.PUT q job"), ":");
    uint64_t work = t->usage.work;
    const char *receipt = receipt_in(run(t, "QUEUE.POLL q"));
    work += t->usage.work;
    assert_string_equal(run(t, "QUEUE.ACK q %s", receipt), "+OK|");
    work += t->usage.work;
    expect_head(run(t, "QUEUE.INFO q"), "%7|");
    return work + t->usage.work;
}

static void test_a_million_messages_that_become_ready_together_cost_little(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    expect(t, "QUEUE.PUT q job", ":1|");
    uint64_t short_work = work_of_a_round(t);
    expect_head(run(t, "QUEUE.PUT q job DELAY 1000"), ":");
    for (int i = 1; i < 1000000; i++)
        kv_test_deliver(t, false);
    kv_test_pass(t, 1000);
    expect_head(run(t, "QUEUE.INFO q"), "%7|$5|ready|:1000001|");
    assert_in_range(work_of_a_round(t), short_work, 8 * short_work);
    assert_in_range(strtoull(run(t, "MEMORY USAGE q") + 1, NULL, 10), 20000000, 30000000);
    kv_test_free(t);
}

static void test_a_message_that_is_too_large_can_be_left_or_rejected(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    expect(t, "QUEUE.PUT q large", ":1|");
    expect(t, "QUEUE.PUT q tiny", ":2|");
    t->level = LEVEL_SHARDS;
    expect_head(run(t, "QUEUE.POLL q MAXSIZE 4"), "-ERR syntax");
    t->level = LEVEL_ROUTE_RESULTS;
    expect_head(run(t, "QUEUE.POLL q MAXSIZE -1"), "-ERR MAXSIZE");
    expect(t, "QUEUE.POLL q MAXSIZE 4", "*-1|");
    assert_non_null(strstr(run(t, "QUEUE.INFO q"), "ready|:2|"));
    expect(t, "QUEUE.POLL q MAXSIZE 4 REJECT", "*-1|");
    assert_non_null(strstr(run(t, "QUEUE.POLL q MAXSIZE 4 REJECT"), "|tiny|"));
    expect(t, "QUEUE.POLL q DEAD MAXSIZE 4 REJECT", "*-1|");
    assert_non_null(strstr(run(t, "QUEUE.POLL q DEAD"), "|large|:1|:1|$39|it is larger than its consumer can take|"));
    kv_test_free(t);
}

static void test_messages_are_shown_without_being_taken(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    expect(t, "QUEUE.PEEK q", "*0|");
    expect(t, "QUEUE.PUT q a", ":1|");
    expect(t, "QUEUE.PUT q b DELAY 5000", ":2|");
    expect(t, "QUEUE.PUT q c PRIORITY 1", ":3|");
    expect(t, "QUEUE.PUT q d DEAD CAUSE bad", ":4|");
    assert_non_null(strstr(run(t, "QUEUE.POLL q"), "|c|"));
    expect_head(run(t, "QUEUE.PEEK q"), "*3|*6|$6|leased|$1|c|:3|:1|");
    expect_head(run(t, "QUEUE.PEEK q SKIP 1 COUNT 1"), "*1|*6|$5|ready|$1|a|:1|:0|");
    expect_head(run(t, "QUEUE.PEEK q SKIP 2"), "*1|*6|$7|delayed|$1|b|");
    expect(t, "QUEUE.PEEK q SKIP 3", "*0|");
    expect(t, "QUEUE.PEEK q DEAD", "*1|*6|$5|ready|$1|d|:4|:0|$3|bad|:0|");
    expect_head(run(t, "QUEUE.PEEK q COUNT 1001"), "-ERR COUNT");
    assert_non_null(strstr(run(t, "QUEUE.POLL q"), "|a|:1|:1|"));
    kv_test_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_commands_do_what_the_model_does),
        cmocka_unit_test(test_waiters_wake_when_a_delay_or_a_lease_ends),
        cmocka_unit_test(test_the_next_waiter_inherits_the_retry),
        cmocka_unit_test(test_a_message_does_not_wake_all_waiters),
        cmocka_unit_test(test_those_who_wait_for_dead_letters_are_counted),
        cmocka_unit_test(test_a_queue_is_a_key),
        cmocka_unit_test(test_a_receipt_of_a_former_cluster_fits_no_message_of_the_new_one),
        cmocka_unit_test(test_a_dead_letter_can_be_put),
        cmocka_unit_test(test_messages_are_shown_without_being_taken),
        cmocka_unit_test(test_a_message_that_is_too_large_can_be_left_or_rejected),
        cmocka_unit_test(test_bad_input_changes_nothing),
        cmocka_unit_test(test_restore_checks_each_field),
        cmocka_unit_test(test_a_million_messages_that_become_ready_together_cost_little),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
