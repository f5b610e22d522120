/* Journals: what they keep of a busy member, their bounds, and how several become one trace. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/error.h"
#include "base/heap_system.h"
#include "base/time.h"
#include "trace/trace_journal.h"
#include "trace/trace_merge.h"

#define HELLO_FIELDS(FIELD, S) FIELD(S, U64, number)
MESSAGE_STRUCT(hello, HELLO_FIELDS)
static const struct field fields[] = {MESSAGE_FIELDS(hello, HELLO_FIELDS)};
static const struct message_type types[] = {MESSAGE_TYPE("HELLO", hello, fields)};

static void status(const void *self, struct member_status *out)
{
    (void)self, (void)out;
}

static const struct protocol protocol = {.name = "greeting", .messages = {types, 1}, .status = status};
static const struct group_spec spec = {.protocol = &protocol};
static struct heap *heap;
static struct journal *journals[3]; /* by node */

static const void *member_of(void *context, uint32_t group, const struct group_spec **out)
{
    (void)context, (void)group;
    return *out = &spec;
}

static int begin(void **state)
{
    (void)state;
    heap = heap_create_system(64 << 20);
    for (uint32_t node = 1; node <= 2; node++)
        journals[node] = journal_create(heap, node, member_of, NULL);
    return 0;
}

static int end(void **state)
{
    (void)state;
    heap_destroy_system(heap);
    return 0;
}

static uint32_t present_group;

static void step(uint32_t node, int64_t ms, struct event event, const struct effect *effect)
{
    event.now_ns = event.wall_ns = ms * NS_PER_MS;
    journal_event(journals[node], present_group, &event);
    if (effect != NULL)
        journal_effect(journals[node], effect);
    journal_stepped(journals[node]);
}

static void sends(uint32_t node, int64_t ms, uint32_t to, uint64_t number)
{
    uint8_t head[8];
    store_u64(head, number);
    step(node, ms, (struct event){.kind = EVENT_TURN},
         &(struct effect){EFFECT_SEND, .send = {&to, 1, .head = span_of(head, sizeof head)}});
}

static void receives(uint32_t node, int64_t ms, uint32_t from, uint64_t number)
{
    struct hello hello = {number};
    step(node, ms, (struct event){EVENT_MESSAGE, .message = {.from.node = from, .body = &hello}}, NULL);
}

static void notes(uint32_t node, int64_t ms, const char *text)
{
    step(node, ms, (struct event){.kind = EVENT_TURN}, &(struct effect){EFFECT_NOTE, .note.text = text});
}

static struct span pages_of(uint32_t node, int64_t since_ms)
{
    struct buffer pages;
    buffer_init(&pages, heap);
    assert_true(journal_pages(journals[node], present_group, since_ms * NS_PER_MS, &pages));
    return buffer_span(&pages);
}

static struct trace trace_of(uint32_t node)
{
    struct trace trace;
    trace_init(&trace, heap);
    assert_int_equal(journal_read(&trace, pages_of(node, 0)), OK);
    return trace;
}

static struct trace merged(void)
{
    struct trace whole;
    trace_init(&whole, heap);
    assert_true(trace_merge(&whole, (struct trace_part[]){{1, trace_of(1), 0}, {2, trace_of(2), 0}}, 2));
    return whole;
}

static void of_a_busy_member_it_keeps_the_first_and_the_unusual(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < 5000; i++)
        sends(1, 1000, 2, i);
    assert_int_equal(trace_of(1).deed_count, JOURNAL_STEPS_A_SECOND);
    notes(1, 1500, "unusual");
    sends(1, 1500, 2, 0);
    assert_int_equal(trace_of(1).deed_count, JOURNAL_STEPS_A_SECOND + 2);
    for (int i = 0; i < 5000; i++)
        notes(1, 1600, "unusual");
    uint32_t kept = trace_of(1).deed_count;
    assert_true(kept <= (1 + JOURNAL_EXTENSIONS_MAX) * JOURNAL_STEPS_A_SECOND);
    sends(1, 2000, 2, 0);
    assert_int_equal(trace_of(1).deed_count, kept + 1);
}

static void many_busy_groups_share_their_steps(void **state)
{
    enum { GROUPS = 30 };
    (void)state;
    for (uint64_t i = 0; i < 300; i++)
        for (present_group = 0; present_group <= GROUPS; present_group++)
            sends(1, 1000, 2, i);
    for (present_group = 1; present_group <= GROUPS; present_group++)
        assert_in_range(trace_of(1).deed_count, JOURNAL_STEPS_OF_ALL / GROUPS - 1, JOURNAL_STEPS_OF_ALL / GROUPS + 1);
    present_group = 1;
    uint32_t kept = trace_of(1).deed_count;
    notes(1, 1500, "unusual");
    for (uint64_t i = 0; i < 9; i++)
        sends(1, 1500, 2, i);
    assert_int_equal(trace_of(1).deed_count, kept + 10);
    present_group = 0;
    assert_int_equal(trace_of(1).deed_count, JOURNAL_STEPS_A_SECOND);
}

static void old_pages_give_way(void **state)
{
    (void)state;
    char noise[1000] = "";
    uint64_t draw = 1;
    for (int64_t ms = 10; ms <= 50000; ms += 10) {
        for (size_t i = 0; i < sizeof noise - 1; i++)
            noise[i] = (char)('@' + ((draw = draw * UINT64_C(6364136223846793005) + 1) >> 58));
        notes(1, ms, noise);
    }
    assert_in_range(pages_of(1, 0).size, JOURNAL_BYTES_MAX / 2, JOURNAL_BYTES_MAX);
    assert_in_range(pages_of(1, 49999).size, 1, 100000);
    notes(1, 51000 + JOURNAL_SECONDS_MAX * 1000, "much later");
    assert_int_equal(trace_of(1).item_count, 1);
}

static void cut_pages_are_refused(void **state)
{
    (void)state;
    sends(1, 1, 2, 0);
    struct trace trace = trace_of(2);
    for (struct span pages = pages_of(1, 0); --pages.size > 0;)
        assert_int_equal(journal_read(&trace, pages), ERROR_INVALID);
}

static void a_reception_follows_its_sending_or_one_is_inferred(void **state)
{
    (void)state;
    receives(2, 1000, 1, 7);
    sends(1, 1020, 2, 7);
    receives(2, 1030, 3, 8);
    struct trace whole = merged();
    assert_int_equal(whole.arrow_count, 2);
    for (uint32_t i = 0; i < 2; i++) {
        struct span text = trace_text(&whole, whole.items[whole.arrows[i].send_item].text);
        assert_int_equal(whole.arrows[i].fate, TRACE_RECEIVED);
        assert_int_equal(span_equal(text, span_string(TRACE_INFERRED)), i == 1);
    }
}

static void only_what_a_journal_would_show_is_lost(void **state)
{
    (void)state;
    notes(2, 1000, "listens");
    sends(1, 2000, 2, 1);
    sends(1, 2000, 3, 2);
    for (int i = 0; i < 1000; i++)
        notes(2, 5000, "busy");
    sends(1, 5500, 2, 3);
    notes(2, 9000, "listens");
    struct trace whole = merged();
    assert_int_equal(whole.arrows[0].fate, TRACE_LOST);
    assert_int_equal(whole.arrows[1].fate, TRACE_UNDER_WAY);
    assert_int_equal(whole.arrows[2].fate, TRACE_UNDER_WAY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(of_a_busy_member_it_keeps_the_first_and_the_unusual, begin, end),
        cmocka_unit_test_setup_teardown(many_busy_groups_share_their_steps, begin, end),
        cmocka_unit_test_setup_teardown(old_pages_give_way, begin, end),
        cmocka_unit_test_setup_teardown(cut_pages_are_refused, begin, end),
        cmocka_unit_test_setup_teardown(a_reception_follows_its_sending_or_one_is_inferred, begin, end),
        cmocka_unit_test_setup_teardown(only_what_a_journal_would_show_is_lost, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
