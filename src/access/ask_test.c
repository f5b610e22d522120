/* Asks, against a node that only notes what is handed in. Each test gives the answers itself. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "access/access.h"
#include "base/heap_system.h"
#include "base/time.h"
#include "contract/command.h"
#include "contract/protocol.h"
#include "node/capabilities.h"
#include "node/node_admission.h"
#include "node/node_members.h"
#include "node/node_tie.h"
#include "service/commands.h"
#include "service/kv/limits/kv_room.h"
#include "node/node_shards.h"

enum { GROUP = 5, DOOR = 3 };
static const int64_t TIMEOUT_NS = NS_PER_S;

struct node {
    struct node_door door;
    struct group_spec spec;
    struct buffer bundle;
    bool full, dropped;
    uint32_t handed_in;
    int64_t travel_ns;
    uint32_t longer_ms; /* by which the last TX_AWAIT extends the wait before DEADLOCK */
    uint32_t admits;    /* large updates, until so many requests have been handed in */
    uint64_t cookie;    /* of the last request, as are the next two */
    uint16_t op;
    bool read;
};

static struct {
    struct heap *heap;
    size_t heap_at_start;
    struct node node;
    struct access access;
    bool client_left;
    uint32_t answers;
    uint64_t note;
    char answer[200];
} the;

/* ---- the node ---- */

void node_set_door(struct node *node, const struct node_door *door)
{
    node->door = *door;
}

uint32_t node_level_heard(const struct node *node)
{
    (void)node;
    return 0;
}

struct node_levels node_levels(const struct node *node)
{
    (void)node;
    return (struct node_levels){.agreed = LEVEL_NEWEST, .spoken = LEVEL_NEWEST};
}

bool node_hosts(const struct node *node, uint32_t group)
{
    return group == 0 || !node->dropped;
}

bool node_reach_group(struct node *node, uint32_t group)
{
    return node_hosts(node, group);
}

void node_follow_heir(struct node *node, uint32_t heir)
{
    (void)node, (void)heir;
}

void node_follow_transfer(struct node *node, uint32_t number, uint32_t edge)
{
    (void)node, (void)number, (void)edge;
}

void node_directory_is_outdated(struct node *node)
{
    (void)node;
}

bool node_reaches_remotely(const struct node *node, uint32_t group)
{
    (void)node, (void)group;
    return false;
}

const struct node_capabilities *node_can(const struct node *node)
{
    return node_capabilities_for(&node->spec);
}

bool node_group_status(const struct node *node, uint32_t group, struct node_group_status *out)
{
    *out = (struct node_group_status){.spec = &node->spec};
    return node_hosts(node, group);
}

void node_request_commit(struct node *node, uint32_t group, bool read, uint64_t cookie)
{
    struct command command;
    assert_int_equal(group, GROUP);
    assert_false(node->full);
    assert_true(command_open(buffer_span(&node->bundle), &command));
    struct span times;
    if (command.op == OP_TX_AWAIT && argument_next(&command.arguments, &times))
        node->longer_ms = times.size > 8 ? load_u32(times.data + 8) : 0;
    node->op = command.op;
    node->read = read;
    node->cookie = cookie;
    node->handed_in++;
    buffer_free(&node->bundle);
}

/* clang-format off */
#pragma GCC diagnostic ignored "-Wunused-parameter"
bool node_request_room(const struct node *node, uint32_t group, bool read) { return !node->full; }
bool node_admits_update(const struct node *node, uint32_t group) { return node->handed_in < node->admits; }
struct buffer *node_request_begin(struct node *node, uint32_t group, bool read) { return &node->bundle; }
int64_t node_request_timeout_ns(const struct node *node) { return TIMEOUT_NS; }
int64_t node_travel_ns(const struct node *node) { return node->travel_ns; }
/* It has no rosters, no copy to read, and no service that holds requests. */
void node_request_abandon(struct node *node, uint32_t group, bool read) { fail(); }
bool node_read_local(struct node *node, uint32_t group, struct span command, struct buffer *reply) { return false; }
uint64_t node_command_bytes_max(const struct node *node) { return UINT64_MAX; }
bool node_speaks(const struct node *node, uint32_t group) { return false; }
bool node_request_tied(struct node *node, uint32_t group, uint64_t tie, struct span command, uint64_t cookie) { return false; }
void node_tie_limit(struct node *node, uint32_t group, uint64_t tie, int64_t patience_ns) { fail(); }
void node_untie(struct node *node, uint64_t tie) { fail(); }
bool node_roster(const struct node *node, uint32_t group, struct roster *out) { return false; }
uint64_t node_roster_changes(const struct node *node) { return 0; }
bool node_group_number(const struct node *node, uint32_t place, uint32_t *group) { return false; }
bool node_leaves_group(const struct node *node, uint32_t group) { return false; }
const struct replica *node_replica(const struct node *node, uint32_t id) { return NULL; }
const struct directory *node_directory(const struct node *node)
{
    static const struct directory empty;
    return &empty;
}
uint32_t node_id(const struct node *node) { return 1; }
/* clang-format on */

/* ---- asking and answering ---- */

static int begin(void **state)
{
    memset(&the, 0, sizeof the);
    the.heap = heap_create_system(1 << 20);
    the.heap_at_start = heap_used(the.heap);
    the.node = (struct node){.bundle.heap = the.heap};
    access_open(&the.access, &(struct access_setup){.heap = the.heap, .node = &the.node, .door = DOOR, .now_ns = 1});
    return 0;
}

/* Fails if anything has leaked. */
static int end(void **state)
{
    access_free(&the.access);
    bool leaked = heap_used(the.heap) != the.heap_at_start;
    heap_destroy_system(the.heap);
    return leaked ? -1 : 0;
}

static void done(const struct ask *ask, const struct answer *answer)
{
    the.answers++;
    the.note = ask->note;
    snprintf(the.answer, sizeof the.answer, "%.*s", (int)answer->bytes.size, (const char *)answer->bytes.data);
}

static void ask_get(uint16_t flags, uint64_t note)
{
    struct buffer command = {.heap = the.heap};
    size_t at = command_begin(&command, OP_GET, flags, 1);
    assert_true(command_argument(&command, span_string("key")));
    command_end(&command, at);
    struct ask ask = {.group = GROUP, .read = true, .done = done, .note = note};
    ask.command = buffer_span(&command);
    assert_true(ask_begin(&the.access, &ask));
    buffer_free(&command);
}

static bool is_wanted(const struct ask *ask)
{
    return !the.client_left;
}

static void ask_with_size(struct ask ask, size_t size)
{
    static const uint8_t value[ADMISSION_EXEMPT_BYTES];
    struct buffer command = {.heap = the.heap};
    assert_true(access_compose(&command, OP_SET, &(struct span){value, size}, 1));
    ask.group = GROUP;
    ask.done = done;
    ask.command = buffer_span(&command);
    assert_true(ask_begin(&the.access, &ask));
    buffer_free(&command);
}

static void answer(uint64_t cookie, const char *value)
{
    assert_int_equal(cookie >> NODE_DOOR_SHIFT, DOOR);
    assert_true(ask_has_cookie(cookie));
    the.node.door.answer(the.node.door.context, cookie, &(struct answer){.bytes = span_string(value)});
}

static bool turn_when_due(void)
{
    assert_true(ask_next_ns(&the.access) < INT64_MAX);
    return access_turn(&the.access, ask_next_ns(&the.access));
}

/* ---- tests ---- */

static void answers_find_their_asks_in_any_order(void **state)
{
    ask_get(0, 1);
    uint64_t first = the.node.cookie;
    ask_get(0, 2);
    answer(the.node.cookie, ":2\r\n");
    assert_int_equal(the.note, 2);
    ask_get(0, 3); /* stays unanswered, and is freed at the end */
    answer(first, ":1\r\n");
    assert_int_equal(the.note, 1);
    assert_string_equal(the.answer, ":1\r\n");
    assert_int_equal(the.answers, 2);
}

static void an_ask_waits_for_room(void **state)
{
    the.node.full = true;
    ask_get(0, 0);
    assert_false(access_turn(&the.access, 2));
    the.node.full = false;
    assert_true(access_turn(&the.access, 4));
    assert_int_equal(the.node.handed_in, 1);
    assert_true(the.node.read);
    assert_int_equal(ask_next_ns(&the.access), INT64_MAX);
}

static void the_deadline_ends_the_waiting_with_its_reason(void **state)
{
    the.node.full = true;
    ask_get(0, 0);
    assert_int_equal(ask_next_ns(&the.access), 1 + TIMEOUT_NS);
    assert_false(turn_when_due());
    assert_non_null(strstr(the.answer, "TRYAGAIN the group had too many unanswered requests"));
    assert_int_equal(the.answers, 1);
    assert_int_equal(the.node.handed_in, 0);
}

static void a_deferred_read_goes_again_through_the_log_after_a_rest(void **state)
{
    ask_get(0, 0);
    for (uint32_t attempt = 2; attempt < 5; attempt++) {
        answer(the.node.cookie, SERVICE_DEFERRED);
        assert_false(access_turn(&the.access, the.access.now_ns));
        assert_true(turn_when_due());
        assert_int_equal(the.node.handed_in, attempt);
        assert_int_equal(the.node.op, OP_TX_AWAIT);
        assert_false(the.node.read);
    }
    assert_int_equal(the.answers, 0);
    answer(the.node.cookie, "_\r\n");
    assert_int_equal(the.answers, 1);
}

static void an_answer_that_needs_more_room_is_not_asked_for_again(void **state)
{
    ask_get(kv_room_flags(KV_ROOM_SMALLEST), 0);
    answer(the.node.cookie, SERVICE_DEFERRED "100000");
    assert_int_equal(await_room_needed(span_string(the.answer)), 100000);
    assert_int_equal(ask_next_ns(&the.access), INT64_MAX);
}

static void an_ask_for_a_group_that_is_gone_is_refused_in_the_turn(void **state)
{
    the.node.dropped = true;
    ask_get(0, 0);
    assert_int_equal(the.answers, 0);
    assert_int_equal(ask_next_ns(&the.access), the.access.now_ns);
    assert_false(turn_when_due());
    assert_non_null(strstr(the.answer, "TRYAGAIN the group is no longer on this node"));
}

static void large_updates_of_clients_wait_for_admission_in_order_and_without_a_deadline(void **state)
{
    for (uint64_t note = 1; note <= 3; note++)
        ask_with_size((struct ask){.is_wanted = is_wanted, .note = note}, ADMISSION_EXEMPT_BYTES);
    assert_int_equal(the.node.handed_in, 0);
    for (uint64_t note = 1; note <= 3; note++) {
        assert_false(turn_when_due());
        assert_true(ask_next_ns(&the.access) > the.access.now_ns);
        the.node.admits++;
        assert_true(turn_when_due());
        answer(the.node.cookie, "+OK\r\n");
        assert_int_equal(the.note, note);
        assert_int_equal(the.answers, note);
    }
}

static void small_updates_and_reads_and_the_fronts_own_asks_need_no_admission(void **state)
{
    ask_with_size((struct ask){.is_wanted = is_wanted}, 1);
    ask_with_size((struct ask){.is_wanted = is_wanted, .read = true}, ADMISSION_EXEMPT_BYTES);
    ask_with_size((struct ask){0}, ADMISSION_EXEMPT_BYTES);
    assert_int_equal(the.node.handed_in, 3);
}

static void an_update_whose_client_leaves_before_its_admission_is_not_executed(void **state)
{
    ask_with_size((struct ask){.is_wanted = is_wanted}, ADMISSION_EXEMPT_BYTES);
    the.client_left = true;
    the.node.admits = 1;
    assert_false(access_turn(&the.access, 2));
    assert_int_equal(the.node.handed_in, 0);
    assert_int_equal(the.answers, 1);
}

static void a_distant_gateway_waits_longer_before_a_deadlock(void **state)
{
    static const struct protocol protocol;
    the.node.spec.served_by = &protocol;
    the.node.travel_ns = 100 * NS_PER_MS;
    ask_get(0, 0);
    answer(the.node.cookie, SERVICE_DEFERRED);
    assert_true(turn_when_due());
    assert_int_equal(the.node.longer_ms, 300);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(answers_find_their_asks_in_any_order),
        TEST(an_ask_waits_for_room),
        TEST(the_deadline_ends_the_waiting_with_its_reason),
        TEST(a_deferred_read_goes_again_through_the_log_after_a_rest),
        TEST(an_answer_that_needs_more_room_is_not_asked_for_again),
        TEST(an_ask_for_a_group_that_is_gone_is_refused_in_the_turn),
        TEST(large_updates_of_clients_wait_for_admission_in_order_and_without_a_deadline),
        TEST(small_updates_and_reads_and_the_fronts_own_asks_need_no_admission),
        TEST(an_update_whose_client_leaves_before_its_admission_is_not_executed),
        TEST(a_distant_gateway_waits_longer_before_a_deadlock),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
