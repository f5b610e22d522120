/* Large messages: equal ones share their memory, and none is asked for or sent again while it is on its way. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/kernel/node_assembly.h"
#include "testing/node_testing.h"

enum { SIZE = 4 << 20, PIECE = 50001, SENDERS = 3 };

static uint8_t sent[SENDERS][SIZE];
static size_t given[SENDERS];

static int set_up(void **state)
{
    struct bench *bench = bench_create(1 + SENDERS, &puppet_protocol, &tally_service);
    *state = bench;
    for (uint32_t id = 1; id <= 1 + SENDERS; id++)
        assert_int_equal(machine_start(bench_machine(bench, id), true), 0);
    for (uint32_t id = 2; id <= 1 + SENDERS; id++)
        bench_connect(bench, 1, id);
    bench_settle(bench);
    for (uint32_t sender = 0; sender < SENDERS; sender++) {
        for (size_t at = 0; at < SIZE; at++)
            sent[sender][at] = (uint8_t)(at % 251 + (at < 100 || at >= SIZE - 100 ? sender : 0));
        given[sender] = 0;
    }
    return 0;
}

static int tear_down(void **state)
{
    bench_free(*state);
    return 0;
}

/* Gives the node so many more fragments of that sender's message, or all that are left. */
static void give(struct node *node, uint32_t sender, uint32_t fragments)
{
    struct assembly **assembly = &node->peers[sender].assembling;
    if (given[sender] == 0)
        *assembly = assembly_begin(node, 1, SIZE);
    for (; fragments > 0 && given[sender] < SIZE; fragments--) {
        size_t at = given[sender];
        const struct header header = {
            .sequence = 1, .position = at, .length = (uint32_t)(SIZE - at < PIECE ? SIZE - at : PIECE)};
        assert_true(assembly_add(node, *assembly, &header, sent[sender] + at));
        given[sender] += header.length;
    }
}

/* The senders overtake each other. Returns the number of copies that the node holds in the end. */
static size_t receive_all(struct node *node)
{
    size_t before = heap_used(node->heap);
    for (uint32_t round = 0; round < SIZE / PIECE; round++)
        for (uint32_t sender = 0; sender < SENDERS; sender++)
            give(node, sender, round % SENDERS == sender ? 7 : 1);
    size_t copies = (heap_used(node->heap) - before) / SIZE;
    for (uint32_t sender = 0; sender < SENDERS; sender++) {
        assert_true(assembly_is_complete(node->peers[sender].assembling));
        assert_int_equal(memcmp(assembly_message(node->peers[sender].assembling).data, sent[sender], SIZE), 0);
        node_peer_forget(node, &node->peers[sender]);
        given[sender] = 0;
    }
    assert_true(heap_used(node->heap) < before + SIZE);
    return copies;
}

static void messages_that_differ_at_their_edges_take_one_copy(void **state)
{
    assert_int_equal(receive_all(bench_machine(*state, 1)->node), 1);
}

static void one_other_byte_changes_no_other_message(void **state)
{
    static const size_t places[] = {4095, 4096, PIECE, SIZE / 3, SIZE / 2, SIZE - 4097, SIZE - 4096};
    for (uint32_t liar = 0; liar < SENDERS; liar++) {
        for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
            sent[liar][places[i]] ^= 1;
            size_t copies = receive_all(bench_machine(*state, 1)->node);
            assert_true((copies == 1) == (places[i] < 4096 || places[i] >= SIZE - 4096));
            sent[liar][places[i]] ^= 1;
        }
    }
}

static void fetch_at_reads(struct puppet *puppet, const struct event *event, struct effects *out)
{
    (void)puppet;
    if (event->kind == EVENT_REQUEST)
        puppet_send(out, 3, 0, 0)->fetches = true;
}

/* Lets a second pass, in which a fragment may come. Returns whether node 1 then gets a question out. */
static bool fetches(struct bench *bench, uint32_t fragments)
{
    struct machine *machine = bench_machine(bench, 1);
    const struct puppet *asked = machine_puppet(bench_machine(bench, 3));
    uint32_t from = asked->seen_count;
    bench->now_ns += NS_PER_S;
    if (fragments > 0)
        give(machine->node, 0, fragments);
    machine_puppet(machine)->script = fetch_at_reads;
    machine_request(machine, true, TALLY_GET, 0, 1000 + machine->answer_count);
    bench_settle(bench);
    return puppet_count(asked, EVENT_MESSAGE, from) > 0;
}

static void arrive_for(uint32_t group)
{
    header_seal(0, &(struct header){.group = group}, (struct span){0}, (struct span){0}, sent[0]);
}

static void questions_do_not_wait_for_another_group(void **state)
{
    arrive_for(BENCH_GROUP + 1);
    for (int second = 0; second < 4; second++)
        assert_true(fetches(*state, 1));
}

static void questions_wait_for_what_arrives_but_not_for_ever(void **state)
{
    arrive_for(BENCH_GROUP);
    for (int second = 0; second < 4; second++)
        assert_true(fetches(*state, 0));
    for (int second = 0; second < 15; second++)
        assert_int_equal(fetches(*state, 1), second % 7 == 6);
    assert_false(fetches(*state, 0));
    assert_false(fetches(*state, 0));
    assert_true(fetches(*state, 0)); /* the sender has stalled */
}

static void forward_updates(struct puppet *puppet, const struct event *event, struct effects *out)
{
    if (event->kind != EVENT_REQUEST)
        return;
    puppet->word++;
    puppet_send(out, 2, 0, 1 << 20);
}

static void a_bundle_is_not_repeated_while_it_leaves(void **state)
{
    struct bench *bench = *state;
    struct machine *machine = bench_machine(bench, 1);
    struct puppet *puppet = machine_puppet(machine);
    puppet->script = forward_updates;
    puppet->updates = PUPPET_KEEP;
    machine->spec.tuning.election_timeout_ns = 10 * NS_PER_MS;
    assert_true(buffer_append(node_request_begin(machine->node, BENCH_GROUP, false), sent[0], SIZE));
    node_request_commit(machine->node, BENCH_GROUP, false, 1000);
    /* Nothing is carried. Four MiB have 80 ms for their way, and eight times as long to leave. */
    for (int step = 0; step < 8; step++, bench->now_ns += 100 * NS_PER_MS) {
        machine_settle(machine);
        assert_int_equal(puppet->word, step < 7 ? 1 : 2);
    }
}

static void announce_view(struct puppet *puppet, const struct event *event, struct effects *out)
{
    (void)puppet;
    if (event->kind == EVENT_REQUEST && event->request.kind == REQUEST_READ)
        effect_view(out, 2, 3);
}

static void send_to_node_2(struct puppet *puppet, const struct event *event, struct effects *out)
{
    (void)puppet;
    if (event->kind == EVENT_REQUEST)
        puppet_send(out, 2, 0, 1 << 20);
}

static void run_script(struct machine *machine, void (*script)(struct puppet *, const struct event *, struct effects *))
{
    machine_puppet(machine)->script = script;
    machine_request(machine, true, TALLY_GET, 0, 2000 + machine->answer_count);
    machine_settle(machine);
    machine_puppet(machine)->script = NULL;
}

/* Node 2 follows node 1, and has a part of a large message from it. One of the two then hears of a new leader. */
static void change_leader_in_a_message(struct bench *bench, uint32_t id)
{
    struct machine *sender = bench_machine(bench, 1), *receiver = bench_machine(bench, 2);
    member_view_changed(receiver->node->members[0], 1, 1);
    run_script(sender, send_to_node_2);
    assert_true(bench_carry(bench, 1, 2));
    assert_non_null(node_peer_of(receiver->node, 1)->assembling);
    struct machine *informed = bench_machine(bench, id);
    size_t before = heap_used(informed->node->heap);
    run_script(informed, announce_view);
    assert_true(heap_used(informed->node->heap) < before - (1 << 19));
    bench_settle(bench);
    assert_null(node_peer_of(receiver->node, 1)->assembling);
    assert_int_equal(puppet_count(machine_puppet(receiver), EVENT_MESSAGE, 0), 0);
    assert_int_equal(node_counters(receiver->node)->rejected[REJECT_FRAGMENT], 0);
    assert_int_equal(node_counters(receiver->node)->rejected[REJECT_LENGTH], 0);
    run_script(sender, send_to_node_2);
    bench_settle(bench);
    assert_int_equal(puppet_count(machine_puppet(receiver), EVENT_MESSAGE, 0), 1);
}

static void a_sender_frees_the_message_of_an_earlier_term(void **state)
{
    change_leader_in_a_message(*state, 1);
}

static void a_receiver_frees_the_message_of_a_former_leader(void **state)
{
    change_leader_in_a_message(*state, 2);
}

static void a_bundle_is_not_repeated_while_it_is_in_the_log(void **state)
{
    struct bench *bench = *state;
    struct machine *machine = bench_machine(bench, 1);
    machine_puppet(machine)->updates = PUPPET_KEEP;
    machine->spec.tuning.election_timeout_ns = 10 * NS_PER_MS;
    assert_true(buffer_append(node_request_begin(machine->node, BENCH_GROUP, false), sent[0], SIZE));
    node_request_commit(machine->node, BENCH_GROUP, false, 1000);
    machine_settle(machine);
    machine->node->members[0]->bulk_position = UINT64_MAX;
    run_script(machine, announce_view);
    /* It is expected for 640 ms at most. */
    for (int step = 0; step < 8; step++, bench->now_ns += 100 * NS_PER_MS) {
        machine_settle(machine);
        assert_int_equal(node_counters(machine->node)->resubmitted, step < 7 ? 0 : 1);
    }
}

static void later_requests_do_not_wait_for_an_answered_bundle(void **state)
{
    struct bench *bench = *state;
    struct machine *machine = bench_machine(bench, 1);
    struct member *member = machine->node->members[0];
    machine_puppet(machine)->updates = PUPPET_KEEP;
    machine->spec.tuning.election_timeout_ns = 10 * NS_PER_MS;
    assert_true(buffer_append(node_request_begin(machine->node, BENCH_GROUP, false), sent[0], SIZE));
    node_request_commit(machine->node, BENCH_GROUP, false, 1000);
    machine_settle(machine);
    machine_request(machine, false, TALLY_ADD, 1, 1001);
    machine_settle(machine);
    lane_answer(member, &member->lanes[0], 1, &(struct answer){.kind = ANSWER_VALUE, .bytes = span_string("+OK\r\n")});
    bench->now_ns += 20 * NS_PER_MS;
    machine_settle(machine);
    assert_int_equal(node_counters(machine->node)->resubmitted, 1);
}

/* A node of 64 MiB has room for one request of SIZE at a time. */
static struct machine *small_machine(struct bench *bench)
{
    struct machine *machine = bench_machine(bench, 1);
    machine->options.memory_bytes = 64 << 20;
    return machine;
}

static void large_requests_take_turns(void **state)
{
    struct machine *machine = small_machine(*state);
    struct member *member = machine->node->members[0];
    struct puppet *puppet = machine_puppet(machine);
    uint32_t from = puppet->seen_count;
    puppet->updates = PUPPET_KEEP;
    for (uint64_t number = 1; number <= 3; number++) {
        assert_true(buffer_append(node_request_begin(machine->node, BENCH_GROUP, false), sent[0], SIZE));
        node_request_commit(machine->node, BENCH_GROUP, false, 1000 + number);
    }
    const struct answer answer = {.kind = ANSWER_VALUE, .bytes = span_string("+OK\r\n")};
    for (uint64_t number = 1; number <= 3; number++) {
        machine_settle(machine);
        assert_int_equal(puppet_count(puppet, EVENT_REQUEST, from), number);
        assert_int_equal(lane_find(&member->lanes[0], number)->count, 1);
        lane_answer(member, &member->lanes[0], number, &answer);
    }
}

/* The leader is known, but does not answer the first one. */
static void a_write_whose_turn_does_not_come_is_told_so(void **state)
{
    struct machine *machine = small_machine(*state);
    member_view_changed(machine->node->members[0], 1, 2);
    machine_puppet(machine)->updates = PUPPET_KEEP;
    for (uint64_t cookie = 1001; cookie <= 1002; cookie++) {
        assert_true(buffer_append(node_request_begin(machine->node, BENCH_GROUP, false), sent[0], SIZE));
        node_request_commit(machine->node, BENCH_GROUP, false, cookie);
    }
    machine_settle(machine);
    bench_advance(*state, 2 * machine->options.request_timeout_ns);
    assert_int_equal(machine->answer_count, 2);
    assert_int_equal(machine_answer(machine, 1001)->kind, ANSWER_INDETERMINATE);
    assert_int_equal(machine_answer(machine, 1002)->kind, ANSWER_REFUSED);
    assert_non_null(strstr(machine_answer(machine, 1002)->text, "CLUSTERDOWN the request has waited too long"));
}

static void store_large(struct puppet *puppet, const struct event *event, struct effects *out)
{
    const struct puppet_entry entry = {.bundle = {sent[0], SIZE}};
    if (event->kind == EVENT_MESSAGE)
        effect_store(out, &puppet->spec->protocol->records, 0, PUPPET_ENTRY, &entry);
}

static void send_large(struct puppet *puppet, const struct event *event, struct effects *out)
{
    const struct puppet_note note = {.bytes = {sent[0], SIZE}};
    if (event->kind == EVENT_REQUEST)
        effect_send_one(out, &puppet->spec->protocol->messages, 0, PUPPET_NOTE, &note, 1);
}

static void a_slow_disk_lets_no_large_records_pile_up(void **state)
{
    struct bench *bench = *state;
    struct machine *machine = small_machine(bench);
    struct puppet *puppet = machine_puppet(machine);
    puppet->script = store_large;
    for (int sends = 0; sends < 4; sends++) {
        run_script(bench_machine(bench, 2), send_large);
        while (bench_carry(bench, 2, 1)) /* nothing is written meanwhile */
            continue;
    }
    assert_int_equal(puppet_count(puppet, EVENT_MESSAGE, 0), 2);
    machine_settle(machine);
    run_script(bench_machine(bench, 2), send_large);
    bench_settle(bench);
    assert_int_equal(puppet_count(puppet, EVENT_MESSAGE, 0), 3);
    assert_int_equal(node_counters(machine->node)->rejected[REJECT_FRAGMENT], 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(messages_that_differ_at_their_edges_take_one_copy), TEST(one_other_byte_changes_no_other_message),
        TEST(questions_do_not_wait_for_another_group),           TEST(questions_wait_for_what_arrives_but_not_for_ever),
        TEST(a_bundle_is_not_repeated_while_it_leaves),          TEST(a_bundle_is_not_repeated_while_it_is_in_the_log),
        TEST(later_requests_do_not_wait_for_an_answered_bundle), TEST(a_sender_frees_the_message_of_an_earlier_term),
        TEST(a_receiver_frees_the_message_of_a_former_leader),   TEST(large_requests_take_turns),
        TEST(a_slow_disk_lets_no_large_records_pile_up), TEST(a_write_whose_turn_does_not_come_is_told_so),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
