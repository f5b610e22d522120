/* The node of a group's client: it holds no state, takes answers alone, and gathers what it asks. */
#include "node/gateway/node_client_testing.h"
#include "protocol/registry.h"
#include "service/commands.h"
#include "service/kv/kv.h"

static void says_hello(struct puppet *puppet, const struct event *event, struct effects *out)
{
    if (event->kind == EVENT_REQUEST && puppet->word++ == 0) {
        puppet_send(out, CLIENT, 1, 3);
        puppet_send(out, 2, 1, 3);
    }
}

static void a_client_takes_answers_alone(void **state)
{
    struct bench *bench = *state;
    machine_puppet(bench_machine(bench, 1))->script = says_hello;
    machine_request(bench_machine(bench, 1), true, TALLY_GET, 0, 1);
    bench_settle(bench);
    assert_int_equal(rejected(bench, CLIENT, REJECT_ROLE), 1);
    assert_int_equal(asker_of(bench)->messages, 0);
    assert_int_equal(puppet_count(machine_puppet(bench_machine(bench, 2)), EVENT_MESSAGE, 0), 1);
}

static void a_client_holds_no_state(void **state)
{
    struct bench *bench = *state;
    struct buffer reply;
    buffer_init(&reply, client_of(bench)->heap);
    assert_false(node_read_local(client_of(bench)->node, BENCH_GROUP, (struct span){0}, &reply));
    machine_stop(client_of(bench));
    bench->now_ns += NS_PER_S;
    assert_int_equal(machine_start(client_of(bench), false), 0);
    machine_settle(client_of(bench));
    struct node_group_status status;
    assert_true(node_group_status(client_of(bench)->node, BENCH_GROUP, &status));
    assert_string_equal(status.member.role, "asker");
    assert_int_equal(status.bytes_used + status.items, 0);
}

/* A new directory, and a clock that was set back: its first start would be taken for a former one. */
static void a_client_counts_on_from_what_members_know(void **state)
{
    struct bench *bench = *state;
    struct machine *client = client_of(bench);
    machine_request(client, false, TALLY_ADD, 5, 1);
    bench_settle(bench);
    uint64_t former = node_incarnation(client->node);
    machine_stop(client);
    disk_testing_free(&client->disk);
    disk_testing_init(&client->disk, client->disk_heap, 5);
    client->wall_ahead_ns -= 3600 * NS_PER_S;
    assert_int_equal(machine_start(client, true), 0);
    assert_true(node_incarnation(client->node) < former);
    bench_connect(bench, 1, CLIENT);
    bench_connect(bench, 2, CLIENT);
    bench_settle(bench);
    assert_true(node_begins_anew(client->node));
    machine_stop(client);
    assert_int_equal(machine_start(client, false), 0);
    assert_true(node_incarnation(client->node) > former);
    bench_connect(bench, 1, CLIENT);
    bench_connect(bench, 2, CLIENT);
    machine_request(client, false, TALLY_ADD, 2, 2);
    bench_settle(bench);
    assert_int_equal(total(bench, 1), 7);
}

static void a_client_does_not_doubt_its_clock_when_a_member_goes(void **state)
{
    struct bench *bench = *state;
    node_peer_lost(client_of(bench)->node, 2);
    machine_request(client_of(bench), false, TALLY_ADD, 5, 1);
    machine_settle(client_of(bench));
    assert_int_equal(node_clock_error_ns(client_of(bench)->node, CLIENT), 0);
}

static void its_reads_may_ask_for_the_order(void **state)
{
    struct bench *bench = *state;
    machine_request(client_of(bench), false, TALLY_ADD, 5, 1);
    bench_settle(bench);
    asker_of(bench)->orders_reads = true;
    machine_request(client_of(bench), true, TALLY_GET, 0, 2);
    bench_settle(bench);
    check_answer(bench, 1, false, 2, 2, ":5\r\n"); /* an update now */
    assert_null(heard_from(bench, 1, true, 1));
}

/* The request reaches the primary in that member's first turn. */
static void its_write_does_not_overtake_the_first_grant_of_memory(void **state)
{
    struct bench *bench = *state = prepare_bench(protocol_find("pbft"), &kv_service, 0);
    for (uint32_t id = 1; id <= MEMBERS; id++) {
        bench_machine(bench, id)->spec.k = 0;
        bench_machine(bench, id)->spec.tuning.service_heap_bytes = 32 << 20;
        bench_machine(bench, id)->options.memory_bytes = 8 << 20;
    }
    start_bench(bench);
    struct buffer *out = node_request_begin(client_of(bench)->node, BENCH_GROUP, false);
    size_t at = command_begin(out, OP_SETRANGE, 0, 3);
    assert_true(command_argument(out, span_string("huge")) && command_argument(out, span_string("5000000")) &&
                command_argument(out, span_string("x")));
    command_end(out, at);
    node_request_commit(client_of(bench)->node, BENCH_GROUP, false, 1);
    machine_settle(client_of(bench));
    assert_true(bench_carry(bench, CLIENT, 1));
    bench_advance(bench, 20 * NS_PER_MS); /* too short for the client to ask again */
    assert_true(asker_of(bench)->heard_count > 0);
    assert_memory_equal(asker_of(bench)->heard[0].text, "-OOM", 4);
}

/* ---- gathering ---- */

/* A group that answers all that it has when the test says so. */
static struct {
    uint64_t handed, answered; /* numbers */
    bool answers;
} group;

static void answer_when_told(struct asker *asker, const struct event *event, struct effects *out)
{
    (void)asker;
    if (event->kind == EVENT_REQUEST)
        group.handed = event->request.first_number + event->request.count - 1;
    if (event->kind != EVENT_PEER || !group.answers)
        return;
    effect_reply(out, REPLY_ANSWER, false, group.answered + 1, (uint32_t)(group.handed - group.answered),
                 span_string("+OK\r\n"));
    group.answered = group.handed;
    group.answers = false;
}

/* How many leave at once when so many more are asked. */
static uint64_t leave_with(struct bench *bench, uint32_t count)
{
    uint64_t before = group.handed;
    for (uint32_t i = 0; i < count; i++)
        machine_request(client_of(bench), false, TALLY_ADD, 1, 1);
    machine_settle(client_of(bench));
    return group.handed - before;
}

static void answer_after(struct bench *bench, int64_t ms)
{
    bench_advance(bench, ms * NS_PER_MS);
    group.answers = true;
    bench_connect(bench, 1, CLIENT); /* for an event */
    bench_settle(bench);
    assert_false(group.answers);
}

static void a_bundle_waits_for_those_who_were_answered(void **state)
{
    struct bench *bench = *state;
    asker_of(bench)->script = answer_when_told;
    assert_int_equal(leave_with(bench, 16), 16);
    answer_after(bench, 4);
    assert_int_equal(leave_with(bench, 1), 1); /* few are not waited for */
    assert_int_equal(leave_with(bench, 99), 99);
    answer_after(bench, 4);
    assert_int_equal(leave_with(bench, 74), 0);
    assert_int_equal(leave_with(bench, 1), 75);
    assert_int_equal(leave_with(bench, 25), 0); /* these go with the next */
    answer_after(bench, 4);
    assert_int_equal(group.handed, group.answered);
    bench_advance(bench, 2 * NS_PER_MS - 1);
    assert_int_equal(group.handed, group.answered);
    bench_advance(bench, 1); /* half of the time that the last answer took */
    assert_int_equal(group.handed, group.answered + 25);
    assert_int_equal(leave_with(bench, 575), 575);
    answer_after(bench, 100);
    assert_int_equal(leave_with(bench, 255), 0);
    assert_int_equal(leave_with(bench, 1), 256); /* enough to pay for the proofs */
    answer_after(bench, 100);
    assert_int_equal(leave_with(bench, 1), 0);
    bench_advance(bench, 5 * NS_PER_MS); /* however long it took */
    assert_int_equal(group.handed, group.answered + 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_client_takes_answers_alone),
        TEST(a_client_holds_no_state),
        TEST(a_client_counts_on_from_what_members_know),
        TEST(a_client_does_not_doubt_its_clock_when_a_member_goes),
        TEST(its_reads_may_ask_for_the_order),
        cmocka_unit_test_teardown(its_write_does_not_overtake_the_first_grant_of_memory, tear_down),
        TEST(a_bundle_waits_for_those_who_were_answered),
    };
    return cmocka_run_group_tests_name("node gateway", tests, NULL, NULL);
}
