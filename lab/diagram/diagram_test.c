/* Diagrams: every message and every event that belongs into the picture is there, and the picture is sound XML. */
#include "trace/diagram/diagram.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "base/time.h"
#include "lab/trace/trace_testing.h"

struct fixture {
    struct heap *heap;
    struct trace trace;
};

static int make(void **state)
{
    static struct fixture fixture;
    fixture.heap = heap_create_system((size_t)1 << 30);
    trace_init(&fixture.trace, fixture.heap);
    *state = &fixture;
    return fixture.heap == NULL;
}

static int drop(void **state)
{
    struct fixture *fixture = *state;
    trace_free(&fixture->trace);
    assert_int_equal(heap_used(fixture->heap), 0);
    heap_destroy_system(fixture->heap);
    return 0;
}

/* ---- reading a picture ---- */

static size_t count(const char *text, const char *part)
{
    size_t found = 0;
    for (const char *at = strstr(text, part); at != NULL; at = strstr(at + 1, part))
        found++;
    return found;
}

/* Whether tags are closed in their order, and whether text holds nothing that XML reserves. Our own pictures have no
 * comments, sections or processing instructions. */
static bool sound_xml(const char *text)
{
    struct {
        const char *name;
        size_t size;
    } open[32];
    size_t depth = 0;
    for (const char *at = text; *at != '\0'; at++) {
        if (*at == '&' && strncmp(at, "&lt;", 4) != 0 && strncmp(at, "&gt;", 4) != 0 && strncmp(at, "&amp;", 5) != 0 &&
            strncmp(at, "&quot;", 6) != 0)
            return false;
        if (*at != '<')
            continue;
        bool closing = at[1] == '/';
        const char *name = at + 1 + closing, *end = strchr(at, '>');
        size_t size = strcspn(name, " />\n");
        if (end == NULL || size == 0 || memchr(at + 1, '<', (size_t)(end - at - 1)) != NULL)
            return false;
        if (closing && (depth == 0 || open[depth - 1].size != size || memcmp(open[depth - 1].name, name, size) != 0))
            return false;
        if (closing)
            depth--;
        else if (end[-1] != '/') {
            if (depth == 32)
                return false;
            open[depth].name = name;
            open[depth++].size = size;
        }
        at = end;
    }
    return depth == 0;
}

static void the_reader_of_xml_can_say_no(void **state)
{
    (void)state;
    assert_true(sound_xml("<a x=\"1\"><b/>t &lt;</a>"));
    assert_false(sound_xml("<a><b></a></b>"));
    assert_false(sound_xml("<a>&</a>"));
    assert_false(sound_xml("<a>"));
    assert_false(sound_xml("<a <b></a>"));
}

static char *draw(const struct trace *trace, const struct diagram_options *options)
{
    char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);
    assert_non_null(out);
    assert_int_equal(diagram_write_svg(trace, options, out), DIAGRAM_OK);
    fclose(out);
    assert_true(sound_xml(text));
    return text;
}

/* ---- SVG ---- */

static void every_message_is_drawn(void **state)
{
    struct trace *trace = &((struct fixture *)*state)->trace;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        testing_random(trace, seed, 120);
        assert_true(trace_finish(trace));
        struct diagram_options options = {.rows = DIAGRAM_ROWS_MAX};
        char *text = draw(trace, &options);
        assert_int_equal(count(text, "<g class=\"message"), trace->arrow_count);
        uint32_t fates[4] = {0};
        for (uint32_t i = 0; i < trace->arrow_count; i++)
            fates[trace->arrows[i].fate]++;
        assert_int_equal(count(text, "<g class=\"message lost\">"), fates[TRACE_LOST]);
        assert_int_equal(count(text, "<g class=\"message again\">"), fates[TRACE_RECEIVED_AGAIN]);
        assert_int_equal(count(text, "class=\"head\""), trace->line_count);
        free(text);
        trace_free(trace);
    }
}

static void fill(struct trace *trace)
{
    testing_step(trace, 0, 1, EVENT_TIMEOUT);
    testing_note(trace, "FOLLOWER -> CANDIDATE");
    testing_send(trace, 2, 5);
    testing_receive(trace, 2000000, 2, 1, 5);
    trace_add_mark(trace, 3000000, 1, WORLD_MARK_CLIENT, "client 3 asks SET <a> \"b\" & c");
    trace_add_mark(trace, 4000000, 1, WORLD_MARK_DOWN, "crashes");
    trace_add_mark(trace, 5000000, 0, WORLD_MARK_CUT, "cut: n1 -> n2");
    testing_step(trace, 6000000, 2, EVENT_TURN); /* nothing to see */
    trace_add_mark(trace, 7000000, 2, WORLD_MARK_VIOLATION, "RAFT-1: two <leaders>");
    testing_step(trace, 8000000, 2, EVENT_TIMEOUT);
    testing_note(trace, "too late");
}

static void events_states_and_marks_are_drawn(void **state)
{
    struct trace *trace = &((struct fixture *)*state)->trace;
    struct diagram_options options = {.vectors = true};
    trace_set_title(trace, "a <title> & more", "raft");
    fill(trace);
    assert_true(trace_finish(trace));
    char *text = draw(trace, &options);
    assert_non_null(strstr(text, "a &lt;title&gt; &amp; more"));
    assert_non_null(strstr(text, ">FOLLOWER \xe2\x86\x92 CANDIDATE<"));
    assert_non_null(strstr(text, "3 asks SET &lt;a&gt; &quot;b&quot;"));
    assert_int_equal(count(text, "class=\"bad crash\""), 1);
    assert_int_equal(count(text, "class=\"cut\""), 1);
    assert_int_equal(count(text, "class=\"down\""), 1);
    assert_int_equal(count(text, "class=\"violation\""), 1);
    assert_non_null(strstr(text, "RAFT-1: two &lt;leaders&gt;"));
    assert_int_equal(count(text, "class=\"state s1\" x="), 1);
    assert_int_equal(count(text, "<g class=\"event\">"), 3); /* the client's request is one */
    assert_non_null(strstr(text, ">[1 0]<"));
    assert_non_null(strstr(text, ">[1 1]<"));
    assert_null(strstr(text, "too late")); /* the picture ends where the property broke, and says so */
    assert_non_null(strstr(text, "0 earlier and 1 later rows"));
    free(text);
}

static void a_window_and_a_bound_leave_out_the_rest_and_say_so(void **state)
{
    struct trace *trace = &((struct fixture *)*state)->trace;
    fill(trace);
    assert_true(trace_finish(trace));
    struct diagram_options window = {.window = true, .from_ns = 1000000, .to_ns = 4000000};
    char *text = draw(trace, &window);
    assert_null(strstr(text, "timeout"));
    assert_non_null(strstr(text, "crashes"));
    assert_int_equal(count(text, "<g class=\"message"), 1); /* from above the picture */
    assert_int_equal(count(text, "class=\"violation\""), 0);
    assert_non_null(strstr(text, "1 earlier and 3 later rows"));
    free(text);
    struct diagram_options few = {.rows = 2};
    text = draw(trace, &few);
    assert_non_null(strstr(text, "RAFT-1"));
    assert_null(strstr(text, "crashes"));
    free(text);
    struct diagram_options empty = {.window = true, .from_ns = 9000000, .to_ns = 9000001};
    free(draw(trace, &empty));
}

static void hidden_messages_are_not_drawn(void **state)
{
    struct trace *trace = &((struct fixture *)*state)->trace;
    fill(trace);
    assert_true(trace_finish(trace));
    struct diagram_options options = {.hide = "PONG,PING,clients"};
    char *text = draw(trace, &options);
    assert_int_equal(count(text, "<g class=\"message"), 0);
    assert_null(strstr(text, "asks"));
    free(text);
    struct diagram_options others = {.hide = "PIN,PINGS"};
    text = draw(trace, &others);
    assert_int_equal(count(text, "<g class=\"message"), 1);
    free(text);
}

static void an_empty_trace_is_an_empty_picture(void **state)
{
    struct trace *trace = &((struct fixture *)*state)->trace;
    struct diagram_options options = {0};
    assert_true(trace_finish(trace));
    free(draw(trace, &options));
}

static void members_beyond_the_bound_are_counted(void **state)
{
    struct trace *trace = &((struct fixture *)*state)->trace;
    for (uint32_t node = 1; node <= DIAGRAM_LINES_MAX + 3; node++) {
        testing_step(trace, node, node, EVENT_TIMEOUT);
        testing_note(trace, "A -> B");
    }
    assert_true(trace_finish(trace));
    struct diagram_options options = {0};
    char *text = draw(trace, &options);
    assert_int_equal(count(text, "class=\"head\""), DIAGRAM_LINES_MAX);
    assert_non_null(strstr(text, "3 members (at most 24 are drawn)"));
    free(text);
}

/* ---- checkpoints and rollbacks ---- */

static void notes(struct trace *trace, int64_t at_ms, uint32_t node, const char *note, const char *value)
{
    testing_step(trace, at_ms * NS_PER_MS, node, EVENT_TURN);
    testing_note(trace, note);
    trace->deeds[trace->deed_count - 1].text = trace_string(trace, span_string(value));
}

/* The number behind the n-th place at which the text has that beginning and then that attribute, counted from 0. */
static double attribute(const char *text, const char *beginning, size_t n, const char *name)
{
    for (size_t i = 0; i <= n; i++) {
        text = strstr(text + 1, beginning);
        assert_non_null(text);
    }
    text = strstr(text, name);
    assert_non_null(text);
    return strtod(text + strlen(name), NULL);
}

static double dot_y(const char *text, size_t n)
{
    return attribute(text, "<circle class=\"dot\"", n, " cy=\"");
}

static void a_rollback_leads_to_the_checkpoint_that_it_names(void **state)
{
    struct trace *trace = &((struct fixture *)*state)->trace;
    notes(trace, 1, 1, "checkpoint #", "1");
    notes(trace, 2, 2, "checkpoint #", "1");
    notes(trace, 3, 1, "checkpoint #", "2");
    notes(trace, 4, 1, "rolls back to checkpoint #", "1");
    notes(trace, 5, 2, "rolls back to checkpoint #", "1");
    assert_true(trace_finish(trace));
    char *text = draw(trace, &(struct diagram_options){0});
    assert_int_equal(count(text, "<rect class=\"checkpoint\" x="), 3);
    assert_int_equal(count(text, "<g class=\"rollback\">"), 2);
    for (size_t node = 0; node < 2; node++) {
        double top = attribute(text, "<g class=\"undone\">", node, " y=\"");
        assert_float_equal(top, dot_y(text, node), 0.1);
        double bottom = top + attribute(text, "<g class=\"undone\">", node, " height=\"");
        assert_float_equal(bottom, dot_y(text, 3 + node), 0.1);
    }
    assert_float_equal(attribute(text, "\"recovery-line\" d=", 0, ".0 "), dot_y(text, 0), 0.1);
    assert_float_equal(attribute(strstr(text, "\"recovery-line\" d="), "h36L", 0, " "), dot_y(text, 1), 0.1);
    assert_non_null(strstr(text, ">recovery line<"));
    free(text);
}

static void a_tentative_checkpoint_is_drawn_once_with_its_fate(void **state)
{
    struct trace *trace = &((struct fixture *)*state)->trace;
    for (uint32_t node = 1; node <= 3; node++)
        notes(trace, node, node, "tentative checkpoint #", "1");
    notes(trace, 4, 1, "checkpoint #", "1");
    notes(trace, 5, 2, "discards checkpoint #", "1");
    assert_true(trace_finish(trace));
    char *text = draw(trace, &(struct diagram_options){0});
    assert_int_equal(count(text, "<rect class=\"checkpoint\" x="), 1);
    double middle = attribute(text, "<rect class=\"checkpoint\" x=", 0, " y=\"") + 5;
    assert_float_equal(middle, dot_y(text, 0), 0.1);
    assert_int_equal(count(text, "<rect class=\"checkpoint tentative\" x="), 2);
    assert_int_equal(count(text, "<path class=\"bad\""), 1); /* through the discarded one */
    assert_null(strstr(text, "class=\"recovery-line\""));
    free(text);
}

static void an_orphan_goes_back_to_before_a_delivery(void **state)
{
    struct trace *trace = &((struct fixture *)*state)->trace;
    notes(trace, 1, 1, "delivers m#", "1");
    notes(trace, 2, 1, "delivers m#", "2");
    notes(trace, 3, 1, "rolls back to before m#", "2");
    assert_true(trace_finish(trace));
    char *text = draw(trace, &(struct diagram_options){0});
    double top = attribute(text, "<g class=\"undone\">", 0, " y=\"");
    assert_true(attribute(text, "<circle class=\"delivered\"", 0, " cy=\"") < top);
    assert_true(attribute(text, "<circle class=\"delivered\"", 1, " cy=\"") > top);
    assert_null(strstr(text, "class=\"recovery-line\""));
    free(text);
}

/* ---- logical clocks ---- */

/* P1 sends to P2, which sends to P3. Before that P3 has done something by itself, and P1 something that is not drawn.
 */
static void relay(struct trace *trace, const char *direction)
{
    trace_add_mark(trace, 0, 0, WORLD_MARK_NOTE, TRACE_PICTURE "heading relay");
    trace_add_mark(trace, 0, 0, WORLD_MARK_NOTE, direction);
    testing_step(trace, 0, 1, EVENT_TURN);
    notes(trace, 1, 3, "works", "0");
    testing_step(trace, 2 * NS_PER_MS, 1, EVENT_TURN);
    testing_send(trace, 2, 5);
    testing_receive(trace, 3 * NS_PER_MS, 2, 1, 5);
    testing_step(trace, 4 * NS_PER_MS, 2, EVENT_TURN);
    testing_send(trace, 3, 6);
    testing_receive(trace, 5 * NS_PER_MS, 3, 2, 6);
    assert_true(trace_finish(trace));
}

static void has_in_order(char *text, const char *const *parts)
{
    for (const char *at = text; *parts != NULL; parts++)
        if ((at = strstr(at, *parts)) == NULL)
            fail_msg("'%s' is not at its place", *parts);
    free(text);
}

static void the_clocks_of_a_story_count_its_dots(void **state)
{
    struct trace *trace = &((struct fixture *)*state)->trace;
    relay(trace, TRACE_PICTURE "clocks lamport,vector");
    has_in_order(draw(trace, &(struct diagram_options){0}),
                 (const char *[]){">C=1 [0 0 1]<", ">C=1 [1 0 0]<", ">ts=1 [1 0 0]<", ">C=2 [1 1 0]<", ">C=3 [1 2 0]<",
                                  ">ts=3 [1 2 0]<", ">C=4 [1 2 2]<", NULL});
    has_in_order(draw(trace, &(struct diagram_options){.rows = 100, .lamport = true}), /* all steps count */
                 (const char *[]){">C=1<", ">C=2<", ">ts=2<", ">C=3<", ">C=4<", ">ts=4<", ">C=5<", NULL});
}

static void a_slow_clock_is_set_past_the_timestamp(void **state)
{
    struct trace *trace = &((struct fixture *)*state)->trace;
    relay(trace, TRACE_PICTURE "ticks 10,3,20");
    has_in_order(draw(trace, &(struct diagram_options){.lamport = true}),
                 (const char *[]){">C=20<", ">C=20<", ">ts=20<", ">C=21<", ">C=24<", ">ts=24<", ">C=100<", NULL});
}

/* ---- HTML ---- */

static void the_page_holds_the_trace_and_nothing_from_elsewhere(void **state)
{
    struct trace *trace = &((struct fixture *)*state)->trace;
    trace_set_title(trace, "</script><script>alert(1)</script>", "raft");
    fill(trace);
    assert_true(trace_finish(trace));
    char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);
    assert_int_equal(diagram_write_html(trace, out), DIAGRAM_OK);
    fclose(out);
    assert_int_equal(count(text, "</script>"), 2);
    assert_int_equal(count(text, "http://") + count(text, "https://"), 0);
    assert_int_equal(count(text, " src="), 0);
    assert_non_null(strstr(text, "default-src 'none'"));
    assert_non_null(strstr(text, "\"items\":{\"count\":8"));
    assert_non_null(strstr(text, "\"arrows\":{\"count\":1"));
    assert_non_null(strstr(text, "FOLLOWER -> CANDIDATE"));
    /* kinds of the eight items: TIMEOUT, MESSAGE, client, down, cut, TURN, violation, TIMEOUT … as bytes in base64 */
    assert_non_null(strstr(text, "\"kind\":\"CAYaEhUJGwg=\""));
    free(text);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, make, drop)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_reader_of_xml_can_say_no),
        TEST(every_message_is_drawn),
        TEST(events_states_and_marks_are_drawn),
        TEST(a_window_and_a_bound_leave_out_the_rest_and_say_so),
        TEST(hidden_messages_are_not_drawn),
        TEST(an_empty_trace_is_an_empty_picture),
        TEST(members_beyond_the_bound_are_counted),
        TEST(a_rollback_leads_to_the_checkpoint_that_it_names),
        TEST(a_tentative_checkpoint_is_drawn_once_with_its_fate),
        TEST(an_orphan_goes_back_to_before_a_delivery),
        TEST(the_clocks_of_a_story_count_its_dots),
        TEST(a_slow_clock_is_set_past_the_timestamp),
        TEST(the_page_holds_the_trace_and_nothing_from_elsewhere),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
