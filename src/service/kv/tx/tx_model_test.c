/* Transactions against the plain way: whatever a command does in a step it does in EXEC, and to nothing but drafts. */
#include "base/test_seed.h"
#include "service/kv/kv_families_test.h"
#include "service/kv/tx/tx_test.h"

enum { ROUNDS = 150, DEPTH_MAX = 4, HOUR_MS = 3600000 };

struct model {
    struct random random;
    struct group group, twin; /* the twin is the same member, but is restarted now and then */
    struct kv_test *loaded;   /* from incremental checkpoints */
    struct kv_test *plain;    /* executes each step at once, and goes back to checkpoints */
    struct kv_test *idle;     /* sees only what has been committed */
    struct step step;
    uint32_t depth, began_in[DEPTH_MAX];
    struct buffer saved[DEPTH_MAX];
};

/* How far expired fields have been reclaimed shows in some answers, so they all are. */
static void pass(struct model *model, int64_t by_ms)
{
    struct kv_test *all[] = {model->group.test, model->twin.test, model->plain, model->idle};
    for (bool due = true; due; by_ms = 0) {
        due = false;
        for (int i = 0; i < 4; i++) {
            kv_test_pass(all[i], by_ms);
            kv_test_tick(all[i]);
            due |= all[i]->tick_at_ns <= all[i]->now_ns;
        }
    }
}

static void copy_state(struct kv_test *from, struct buffer *bytes, struct kv_test *to)
{
    if (from != NULL) {
        buffer_clear(bytes);
        kv_test_checkpoint(from, bytes, 1 << 20);
    }
    assert_true(to == NULL || kv_test_restore(to, buffer_span(bytes), 1 << 20));
}

static const char *draw_lines(struct random *random)
{
    static char lines[4 * LINE_SIZE];
    char *at = lines;
    for (uint64_t left = 1 + random_below(random, 3); left > 0;) {
        const char *line = draw_line(random);
        if (!tx_may_step(kv_test_spec(line)))
            continue;
        /* Outside a script, the error of a queue would end the transaction. */
        if (random_chance(random, 1, 8) || kv_test_spec(line)->group == GROUP_QUEUES)
            at += sprintf(at, "EVAL return(redis.pcall(unpack(ARGV))) 0 ");
        at += sprintf(at, "%s;", line);
        left--;
    }
    return lines;
}

/* Without the head of the array, and the step's parcel. */
static struct span answers_in(const struct kv_test *test, size_t tail_size)
{
    assert_int_equal(test->reply.data[0], '*');
    return span_of(test->reply.data + strlen("*1\r\n"), test->reply.size - strlen("*1\r\n") - tail_size);
}

static void run_everywhere(struct model *model, const char *lines)
{
    struct kv_test *test = model->group.test, *twin = model->twin.test;
    test->flags = twin->flags = model->plain->flags = random_chance(&model->random, 1, 5);
    encode_step(test, model->step, lines);
    encode_step(twin, model->step, lines);
    encode(model->plain, OP_EXEC, &(struct span){0}, 1, lines);
    kv_test_deliver(test, false);
    kv_test_deliver(twin, false);
    kv_test_deliver(model->plain, false);
    kv_test_tick(model->idle);
    assert_true(span_equal(buffer_span(&test->reply), buffer_span(&twin->reply)));
    assert_int_equal(test->tick_at_ns, twin->tick_at_ns);
    if (!span_equal(answers_in(test, strlen("$0\r\n\r\n")), answers_in(model->plain, 0)))
        fail_msg("%.300s gives %.300s in a step, else %.300s", lines, kv_test_text(test), kv_test_text(model->plain));
    model->step.flags = model->step.undo_from = 0;
}

/* As front/resp/tx/tx_commands.c does. */
static void nest(struct model *model)
{
    if (model->depth + 1 < DEPTH_MAX && random_chance(&model->random, 1, 2)) {
        model->began_in[++model->depth] = ++model->step.epoch;
        copy_state(model->plain, &model->saved[model->depth], NULL);
    } else if (model->depth > 0 && random_chance(&model->random, 1, 2)) {
        uint32_t from = model->began_in[model->depth];
        model->step.undo_from = model->step.undo_from == 0 || from < model->step.undo_from ? from
                                                                                           : model->step.undo_from;
        copy_state(NULL, &model->saved[model->depth--], model->plain);
    } else if (model->depth > 0) {
        model->depth--;
    }
}

static void expect_committed(const struct model *model)
{
    assert_int_equal(contents(model->group.test->kv, KV_OWN), contents(model->idle->kv, KV_OWN));
    assert_int_equal(kv_service.digest(model->group.test->kv), kv_service.digest(model->twin.test->kv));
    assert_int_equal(kv_bytes(model->group.test->kv), kv_bytes(model->twin.test->kv));
}

static void end(struct model *model, bool commits)
{
    model->step.flags = TX_DECIDE;
    if (commits) {
        run_everywhere(model, draw_lines(&model->random));
    } else {
        tell(&model->group, model->step.id, TX_ABORT);
        tell(&model->twin, model->step.id, TX_ABORT);
        kv_test_tick(model->plain);
        kv_test_tick(model->idle);
    }
    copy_state(commits ? model->plain : model->idle, &model->saved[0], commits ? model->idle : model->plain);
    expect_committed(model);
}

/* Drafts, locks and the databases that stand in for others get into an increment like any state. */
static void expect_increment(struct model *model, struct span base)
{
    struct kv_test *test = model->group.test;
    struct buffer bytes = {.heap = test->other};
    kv_test_increment(test, &bytes, base);
    assert_true(kv_test_restore(model->loaded, buffer_span(&bytes), 1 << 20));
    assert_int_equal(kv_service.digest(model->loaded->kv), kv_service.digest(test->kv));
    buffer_free(&bytes);
}

/* A checkpoint is being written meanwhile. */
static void transact(struct model *model, uint32_t id)
{
    struct kv_test *test = model->group.test;
    struct buffer before = {.heap = test->other}, during = {.heap = test->other};
    model->step = (struct step){.id = id, .flags = TX_FIRST, .lease_ms = HOUR_MS};
    model->depth = 0;
    run_everywhere(model, draw_lines(&model->random));
    copy_state(test, &before, NULL);
    assert_true(kv_service.checkpoint_begin_base(test->kv));
    bool writing = true;
    for (uint64_t left = random_below(&model->random, 60); left > 0; left--) {
        if (random_chance(&model->random, 1, 3))
            nest(model);
        if (random_chance(&model->random, 1, 40))
            group_restart(&model->twin);
        pass(model, random_chance(&model->random, 1, 200) ? 1000 : 1);
        if (random_chance(&model->random, 3, 4))
            run_everywhere(model, draw_lines(&model->random));
        writing = writing && kv_service.checkpoint_next(test->kv, &during, before.size / 60);
        if (!writing && left % 8 == 0) {
            kv_service.checkpoint_end(test->kv);
            expect_increment(model, buffer_span(&before));
        }
    }
    expect_committed(model);
    end(model, random_chance(&model->random, 2, 3));
    while (writing)
        writing = kv_service.checkpoint_next(test->kv, &during, 1 << 20);
    kv_service.checkpoint_end(test->kv);
    /* A base may have its entries in another order, which a plain checkpoint of it puts right. */
    assert_true(kv_test_restore(model->loaded, buffer_span(&during), 1 << 20));
    buffer_clear(&during);
    kv_test_checkpoint(model->loaded, &during, 1 << 20);
    assert_true(span_equal(buffer_span(&before), buffer_span(&during)));
    expect_increment(model, buffer_span(&before));
    buffer_free(&before);
    buffer_free(&during);
}

/* The one script, which is cached whatever becomes of its transaction, is all that the own database keeps. */
static void test_steps_and_children_do_what_plain_commands_do(void **state)
{
    (void)state;
    struct model model = {.plain = kv_test_start(), .idle = kv_test_start(), .loaded = kv_test_start()};
    random_seed(&model.random, test_seed("tx_model_test"));
    group_join(&model.group, HOME, kv_test_start());
    group_join(&model.twin, HOME, kv_test_start());
    struct kv_test *all[] = {model.group.test, model.twin.test, model.plain, model.idle};
    for (int i = 0; i < 4; i++)
        expect(all[i], "EVAL return(redis.pcall(unpack(ARGV))) 0 PING", "+PONG|");
    for (int i = 0; i < DEPTH_MAX; i++)
        model.saved[i].heap = model.plain->other;
    for (uint32_t round = 1; round <= ROUNDS; round++) {
        transact(&model, round);
        assert_int_equal(kv_bytes(model.group.test->kv), model.idle->kv->bytes);
        assert_false(model.group.test->kv->tx.busy);
    }
    all[1] = model.twin.test;
    for (int i = 0; i < 4; i++)
        kv_test_free(all[i]);
    kv_test_free(model.loaded);
}

/* ---- every command of the table ---- */

static void fill(struct kv_test *test)
{
    static const char *const lines[] = {"SET 0 7",     "RPUSH 1 0 1 2",  "SADD 2 0 1 2",       "ZADD 3 1 0 2 1",
                                        "HSET 4 0 1",  "XADD 5 1-1 0 1", "XGROUP CREATE 5 0 0", "PFADD 6 0",
                                        "PEXPIRE 0 9999"};
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++)
        assert_int_not_equal(kv_test_run(test, lines[i])[0], '-');
}

/* Digits are keys, numbers, members and databases at once. */
static const char *draw_call(const struct command_spec *spec, struct random *random)
{
    static const char *const words[] = {"LEFT", "MIN", "FIELDS", "STORE", "DB", "REPLACE", "STREAMS", "OR", "*", "-1"};
    static char line[256];
    char *at = line + sprintf(line, "%s", spec->name), *bar = strchr(line, '|');
    uint64_t count = (uint64_t)abs(spec->arity) + (spec->arity < 0 ? random_below(random, 4) : 0);
    if (bar != NULL)
        *bar = ' ';
    for (uint64_t place = bar != NULL ? 2 : 1; place < count; place++)
        at += random_chance(random, 1, 6) ? sprintf(at, " %s", words[random_below(random, 10)])
                                          : sprintf(at, " %d", (int)random_below(random, 8));
    return line;
}

/* Those that may not are refused. The workspace itself asserts that nothing was made behind its back. */
static void test_no_command_in_a_step_touches_a_database(void **state)
{
    (void)state;
    struct random random;
    struct group group;
    uint32_t stepping = 0;
    random_seed(&random, test_seed("tx_model_test"));
    group_join(&group, HOME, kv_test_start());
    fill(group.test);
    const uint64_t before = contents(group.test->kv, KV_OWN);
    for (uint16_t op = 0; op < OP_END; op++) {
        const struct command_spec *spec = command_of_service(op);
        stepping += spec != NULL && tx_may_step(spec);
        for (int i = 0; spec != NULL && i < 40; i++) {
            const char *line = draw_call(spec, &random);
            const char *answer = run_step(&group, (struct step){.id = 1, .flags = TX_FIRST}, line);
            bool undone = spec->group == GROUP_QUEUES && answer[0] == '-'; /* their errors end a transaction */
            if ((!undone && strncmp(answer, tx_may_step(spec) ? "*2|" : "*2|-", tx_may_step(spec) ? 3 : 4) != 0) ||
                contents(group.test->kv, KV_OWN) != before)
                fail_msg("%s gives %s", line, answer);
            tell(&group, 1, TX_ABORT);
        }
    }
    assert_true(stepping > 200);
    kv_test_free(group.test);
}

/* The gate knows a command's keys from the table alone. */
static void test_no_plain_command_changes_a_locked_key(void **state)
{
    (void)state;
    struct random random;
    struct group group;
    random_seed(&random, test_seed("tx_model_test"));
    group_join(&group, HOME, kv_test_start());
    fill(group.test);
    expect_step(&group, "EXISTS 0 1 2 3 4 5 6 7 LEFT MIN FIELDS STORE DB REPLACE STREAMS OR * -1", ":7|", .id = 1,
                .flags = TX_FIRST);
    const uint64_t before = contents(group.test->kv, KV_OWN);
    for (uint16_t op = 0; op < OP_END; op++) {
        const struct command_spec *spec = command_by_op(op);
        for (int i = 0; spec != NULL && spec->kind != COMMAND_FRONT && spec->group != GROUP_PUBSUB && i < 40; i++) {
            const char *line = draw_call(spec, &random);
            (void)kv_test_run(group.test, line);
            if (contents(group.test->kv, KV_OWN) != before)
                fail_msg("%s has changed a key", line);
        }
    }
    kv_test_free(group.test);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_steps_and_children_do_what_plain_commands_do),
        cmocka_unit_test(test_no_command_in_a_step_touches_a_database),
        cmocka_unit_test(test_no_plain_command_changes_a_locked_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
