/* For the tests of transactions: groups, for which the test plays front and nodes.
 *
 * A transaction is a small number. The commands of a step are lines, separated by ';'. */
#ifndef LOCKSTEP_SERVICE_KV_TX_TEST_H
#define LOCKSTEP_SERVICE_KV_TX_TEST_H

#include "service/kv/tx/tx.h"
#include "service/kv/wait/kv_wait_test.h"

enum { HOME = 0, AWAY = 1, LEASE_MS = 3000, PATIENCE_MS = 2000 };

struct group {
    struct kv_waiters clients; /* first: it is the voice's context */
    struct kv_test *test;
    struct buffer call; /* that is under way; empty: none */
};

struct step {
    uint32_t id, flags, epoch, undo_from;
    uint32_t lease_ms; /* 0: LEASE_MS */
    int64_t seniority;
    bool with_away; /* which is prepared */
    struct span watched, parcel;
};

static inline uint64_t group_call(void *context, uint32_t to, struct span command)
{
    struct group *group = context;
    assert_int_equal(to, group->test->spec.group == HOME ? AWAY : HOME);
    assert_int_equal(group->call.size, 0);
    return buffer_append(&group->call, command.data, command.size);
}

static inline void group_join(struct group *group, uint32_t number, struct kv_test *test)
{
    *group = (struct group){.test = test, .call.heap = test->other};
    test->spec.group = test->kv->shard.group = number;
    kv_waiters_join(&group->clients, test);
    group->clients.voice.call = group_call;
}

/* It goes on in a new service, from a checkpoint. */
static inline void group_restart(struct group *group)
{
    struct kv_test *old = group->test, *test = kv_test_new(heap_size(old->heap), old->spec.tuning.service_bytes_max);
    struct buffer bytes = {.heap = old->other}, call = {.heap = test->other};
    test->spec = old->spec;
    kv_test_checkpoint(old, &bytes, 4096);
    assert_true(kv_test_restore(test, buffer_span(&bytes), 1000));
    assert_true(buffer_append(&call, group->call.data, group->call.size));
    test->index = old->index;
    test->now_ns = old->now_ns;
    test->voice = old->voice;
    group->test = group->clients.test = test;
    group->call = call;
    kv_test_free(old);
}

static inline void group_pass(struct group *group, int64_t by_ms)
{
    kv_test_pass(group->test, by_ms);
    kv_test_tick(group->test);
}

static inline struct tx_id id_of(uint32_t number)
{
    return (struct tx_id){1, 1, number};
}

/* Appends each line as an argument, for the database in test->flags. Returns how many. */
static inline uint32_t encode_lines(struct kv_test *test, struct buffer *out, const char *lines)
{
    struct buffer line = {.heap = test->other}, command = {.heap = test->other};
    uint32_t count = 0;
    for (; *lines != '\0'; count++) {
        size_t size = strcspn(lines, ";");
        line.size = command.size = 0;
        assert_true(buffer_append(&line, lines, size) && buffer_append(&line, "", 1));
        kv_test_encode(&command, (const char *)line.data);
        store_u16(command.data + 6, test->flags);
        assert_true(command_argument(out, buffer_span(&command)));
        lines += size + (lines[size] == ';');
    }
    buffer_free(&line);
    buffer_free(&command);
    return count;
}

/* Into test->command: some arguments, then lines. */
static inline void encode(struct kv_test *test, uint16_t op, const struct span *first, uint32_t count,
                          const char *lines)
{
    struct buffer rest = {.heap = test->other};
    uint32_t argc = count + encode_lines(test, &rest, lines);
    buffer_clear(&test->command);
    (void)command_begin(&test->command, op, 0, argc);
    for (uint32_t i = 0; i < count; i++)
        assert_true(command_argument(&test->command, first[i]));
    assert_true(buffer_append(&test->command, rest.data, rest.size));
    command_end(&test->command, 0);
    buffer_free(&rest);
}

static inline void encode_step(struct kv_test *test, struct step step, const char *lines)
{
    uint8_t head[TX_HEAD_SIZE], away[4];
    store_u32(away, AWAY);
    tx_head_store(head, &(struct tx_head){id_of(step.id), step.flags, HOME, step.epoch, step.undo_from,
                                          step.lease_ms > 0 ? step.lease_ms : LEASE_MS, step.seniority, SLOT_COUNT});
    encode(test, OP_TX_STEP,
           (struct span[]){{head, sizeof head}, {away, step.with_away ? 4 : 0}, step.watched, step.parcel}, 4, lines);
}

static inline const char *deliver(struct group *group)
{
    kv_test_deliver(group->test, false);
    return kv_test_text(group->test);
}

static inline const char *run_step(struct group *group, struct step step, const char *lines)
{
    encode_step(group->test, step, lines);
    return deliver(group);
}

/* `answers` are those of the commands; the empty parcel behind them is not named. */
#define expect_step(group, lines, answers, ...)                                                                        \
    assert_string_equal(strchr(run_step(group, (struct step){__VA_ARGS__}, lines), '|') + 1, answers "$0||")

/* As a front does. */
static inline void tell(struct group *group, uint32_t id, enum tx_word outcome)
{
    uint8_t letter[TX_LETTER_SIZE];
    tx_letter_store(letter, (struct tx_letter){id_of(id), outcome});
    buffer_clear(&group->test->command);
    assert_true(tx_mail_encode(&group->test->command, HOME, span_of(letter, sizeof letter)));
    assert_int_equal(deliver(group)[0], '$');
}

#endif
