/* For the tests of the key-value service: one service on a heap of its own, commands as lines of text.
 *
 * Words of a line are separated by spaces; "" is an empty word. An answer is compared as RESP3 with | for every line
 * end. Every update gets the next index; time stands still until kv_test_pass. */
#ifndef LOCKSTEP_SERVICE_KV_TEST_H
#define LOCKSTEP_SERVICE_KV_TEST_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
/* cmocka wants the above first. */
#include <cmocka.h>

#include "base/heap_system.h"
#include "base/random.h"
#include "base/time.h"
#include "contract/command.h"
#include "service/commands.h"
#include "service/kv/kv.h"
#include "service/kv/call/kv_call.h"
#include "service/kv/kv_watchers.h"
#include "service/kv/script/script_rows.h"

struct kv_test {
    struct group_spec spec;
    struct heap *heap;  /* of the service */
    struct heap *other; /* of the test */
    struct kv *kv;
    struct buffer command, reply;
    uint64_t index;
    int64_t now_ns;
    int64_t tick_at_ns;
    uint64_t random;
    const struct voice *voice; /* of updates */
    uint16_t flags;            /* enum kv_flag, of the commands that are run */
    uint32_t level;            /* 0: the newest */
    uint32_t origin;           /* the node that took them */
    bool elsewhere;            /* the client is another node's */
    uint8_t notices_wanted;
    struct item_usage usage; /* that the last delivery counted */
    bool unawaited;          /* this member does not send the client its answer */
    bool admitted;           /* that node has seen to its limit */
};

static inline struct kv_test *kv_test_new(size_t heap_bytes, uint64_t bytes_max)
{
    struct heap *other = heap_create_system((size_t)1 << 32);
    struct kv_test *test = heap_alloc_zero(other, sizeof *test);
    test->other = other;
    test->heap = heap_create_system(heap_bytes);
    test->spec.hash_key[0] = 0x0123456789abcdef;
    test->spec.hash_key[1] = 0xfedcba9876543210;
    test->spec.tuning.service_heap_bytes = heap_bytes;
    test->spec.tuning.service_bytes_max = bytes_max;
    test->now_ns = INT64_C(1700000000) * NS_PER_S;
    test->tick_at_ns = SERVICE_NO_TICK;
    test->kv = kv_service.create(test->heap, &test->spec);
    buffer_init(&test->command, other);
    buffer_init(&test->reply, other);
    return test;
}

static inline void kv_test_free(struct kv_test *test)
{
    kv_table_check(test->kv->databases[0]->table);
    kv_deadlines_check(&test->kv->databases[0]->deadlines);
    heap_check(test->heap);
    heap_destroy_system(test->heap);
    heap_destroy_system(test->other);
}

/* The usual one: 1 GiB reserved. */
static inline struct kv_test *kv_test_start(void)
{
    return kv_test_new((size_t)1 << 30, 0);
}

static inline void kv_test_pass(struct kv_test *test, int64_t by_ms)
{
    test->now_ns += by_ms * NS_PER_MS;
}

/* Delivers the command in test->command. */
static inline void kv_test_deliver(struct kv_test *test, bool read)
{
    struct delivery delivery = {.read = read,
                                .time_ns = test->now_ns,
                                .random = test->random,
                                .admitted = test->admitted,
                                .level = test->level,
                                .origin = test->origin,
                                .unawaited = test->unawaited,
                                .asked_here = !test->elsewhere};
    bool whole = command_open(buffer_span(&test->command), &delivery.command);
    assert_true(whole);
    delivery.command.flags |= test->flags;
    if (!read)
        test->index++;
    delivery.index = test->index;
    buffer_clear(&test->reply);
    struct service_out out = {
        .reply = &test->reply, .tick_at_ns = test->tick_at_ns, .voice = read ? NULL : test->voice};
    out.notices_wanted = test->notices_wanted;
    kv_service.deliver(test->kv, &delivery, &out);
    test->usage = test->kv->pool.usage;
    test->tick_at_ns = out.tick_at_ns;
}

static inline struct span kv_test_word(const char **line)
{
    while (**line == ' ')
        (*line)++;
    const char *begin = *line;
    while (**line != '\0' && **line != ' ')
        (*line)++;
    struct span word = span_of(begin, (size_t)(*line - begin));
    return span_equal(word, span_string("\"\"")) ? span_of("", 0) : word;
}

/* How many words a line has. */
static inline uint32_t kv_test_words(const char *line)
{
    uint32_t count = 0;
    for (; *line != '\0'; line++)
        count += *line != ' ' && (line[1] == ' ' || line[1] == '\0') ? 1 : 0;
    return count;
}

/* The command that a line begins with, also a subcommand or an internal one; or NULL. */
static inline const struct command_spec *kv_test_spec(const char *line)
{
    struct span name = kv_test_word(&line);
    const struct command_spec *spec = command_find(name);
    for (uint16_t op = OP_TYPES_FIRST; spec == NULL && op < OP_END; op++)
        if (command_of_service(op) != NULL && kv_argument_is(name, command_of_service(op)->name))
            return command_of_service(op);
    const struct command_spec *sub = spec != NULL && spec->kind == COMMAND_FRONT
                                         ? command_find_sub(spec, kv_test_word(&line))
                                         : NULL;
    return sub != NULL ? sub : spec;
}

/* Encodes a line into `out`. */
static inline void kv_test_encode(struct buffer *out, const char *line)
{
    uint32_t count = kv_test_words(line);
    const struct command_spec *spec = kv_test_spec(line);
    (void)kv_test_word(&line);
    size_t begin = command_begin(out, spec == NULL ? 9999 : spec->op, 0, count - 1);
    for (uint32_t i = 1; i < count; i++)
        command_argument(out, kv_test_word(&line));
    command_end(out, begin);
}

/* Makes text of the last answer, in its place. */
static inline const char *kv_test_text(struct kv_test *test)
{
    struct buffer *reply = &test->reply;
    size_t to = 0;
    for (size_t from = 0; from < reply->size; from++) {
        bool end = reply->data[from] == '\r' && from + 1 < reply->size && reply->data[from + 1] == '\n';
        reply->data[to++] = end ? '|' : reply->data[from];
        from += end;
    }
    reply->size = to;
    buffer_append(reply, "", 1);
    reply->size = to;
    return (const char *)reply->data;
}

/* Executes a line, as a read if its command is one, and returns the answer as text. */
static inline const char *kv_test_run(struct kv_test *test, const char *line)
{
    buffer_clear(&test->command);
    kv_test_encode(&test->command, line);
    const struct command_spec *spec = kv_test_spec(line);
    kv_test_deliver(test, spec != NULL && (spec->kind == COMMAND_READ || spec->op == OP_WATCH));
    return kv_test_text(test);
}

/* Executes a line and compares the answer. */
#define expect(test, line, answer) assert_string_equal(kv_test_run(test, line), answer)

static inline void kv_test_tick(struct kv_test *test)
{
    buffer_clear(&test->command);
    command_end(&test->command, command_begin(&test->command, OP_TICK, 0, 0));
    kv_test_deliver(test, false);
}

/* A whole checkpoint into a buffer, in pieces of about `bytes`. */
static inline void kv_test_checkpoint(struct kv_test *test, struct buffer *out, size_t bytes)
{
    kv_service.checkpoint_begin(test->kv);
    while (kv_service.checkpoint_next(test->kv, out, bytes))
        ;
    kv_service.checkpoint_end(test->kv);
}

static inline void kv_test_base(struct kv_test *test, struct buffer *out)
{
    buffer_clear(out);
    assert_true(kv_service.checkpoint_begin_base(test->kv));
    while (kv_service.checkpoint_next(test->kv, out, 1 << 20))
        ;
    kv_service.checkpoint_end(test->kv);
}

/* Ends the increment that is open, and appends a gap and the base, as a node does. Returns the increment's own size. */
static inline size_t kv_test_end_increment(struct kv_test *test, struct buffer *out, struct span base)
{
    static const uint8_t gap[] = {3, 0, 0, 0, 0, 0, 0, 0, 'g', 'a', 'p'};
    while (kv_service.checkpoint_next(test->kv, out, 1 << 20))
        ;
    kv_service.checkpoint_end(test->kv);
    size_t size = out->size;
    assert_true(buffer_append(out, gap, sizeof gap) && buffer_append(out, base.data, base.size));
    return size;
}

static inline size_t kv_test_increment(struct kv_test *test, struct buffer *out, struct span base)
{
    buffer_clear(out);
    kv_service.checkpoint_begin_increment(test->kv);
    return kv_test_end_increment(test, out, base);
}

/* Restores from bytes, handed over in pieces of `piece` bytes. */
static inline bool kv_test_restore(struct kv_test *test, struct span bytes, size_t piece)
{
    kv_service.restore_begin(test->kv);
    for (size_t at = 0; at < bytes.size; at += piece) {
        size_t size = bytes.size - at < piece ? bytes.size - at : piece;
        if (!kv_service.restore_next(test->kv, span_of(bytes.data + at, size)))
            break;
    }
    return kv_service.restore_end(test->kv);
}

#endif
