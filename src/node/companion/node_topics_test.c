/* Topics on nodes that crash and are cut off, at times that a seed chooses. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/random.h"
#include "base/test_seed.h"
#include "testing/node_testing.h"
#include "node/companion/companion_internal.h"
#include "node/kernel/node_parts.h"
#include "node/node_links.h"
#include "node/node_members.h"
#include "node/node_topics.h"
#include "protocol/consensus/raft/raft.h"
#include "protocol/detect/heartbeat.h"
#include "service/commands.h"
#include "service/directory/kv_groups.h"

enum { MESSAGES_MAX = 2000, NOT_ANSWERED = -1, COOKIE_OF_TOPIC = MESSAGES_MAX };

/* Messages are numbered from 1, and all in one safe order. */
static struct run {
    struct bench *bench;
    struct subscriber {
        uint32_t last; /* that it heard since it was last closed */
        uint32_t heard, closed;
        uint64_t closed_turn; /* of its node; it is back in the next */
    } subscribers[BENCH_NODES_MAX + 1];
    struct {
        int answer;
        bool heard, is_awaited;
        uint32_t next, node;
    } messages[MESSAGES_MAX + 1];
    uint32_t count;
    uint8_t manner;  /* of the topics that are created */
    uint32_t voters; /* the other nodes are followers */
} run;

static struct node *node_at(uint32_t id)
{
    return bench_machine(run.bench, id)->node;
}

static uint64_t turn_of(const struct subscriber *subscriber)
{
    return node_counters(node_at((uint32_t)(subscriber - run.subscribers)))->turns;
}

static void heard(void *context, const struct command *command)
{
    struct subscriber *subscriber = context;
    uint32_t number = load_u32(command->whole.data + command->whole.size - 4);
    uint32_t *next = &run.messages[subscriber->last].next;
    run.messages[number].heard = true;
    if (subscriber->closed_turn == turn_of(subscriber))
        return;
    if (subscriber->last != 0 && *next != 0)
        assert_int_equal(number, *next); /* else it has gone past some, unawares */
    *next = subscriber->last = number;
    subscriber->heard++;
}

static void viewed(void *context, uint32_t group)
{
    (void)context, (void)group;
}

static void missed(void *context)
{
    struct subscriber *subscriber = context;
    subscriber->last = 0;
    subscriber->closed_turn = turn_of(subscriber);
    subscriber->closed++;
}

static void answered(void *context, uint64_t cookie, const struct answer *answer)
{
    (void)context;
    assert_true(cookie == COOKIE_OF_TOPIC || run.messages[cookie].answer == NOT_ANSWERED);
    run.messages[cookie].answer = (int)answer->kind;
}

static bool waits(void *context, uint64_t cookie)
{
    (void)context;
    return run.messages[cookie].is_awaited;
}

static void start(uint32_t id, bool init)
{
    static const struct topic_door door = {heard, viewed, missed};
    assert_int_equal(machine_start(bench_machine(run.bench, id), init), 0);
    run.subscribers[id] = (struct subscriber){0};
    node_set_door(
        node_at(id),
        &(struct node_door){.context = &run.subscribers[id], .answer = answered, .waits = waits, .topics = &door});
    for (uint32_t other = 1; id <= run.voters && other <= run.voters; other++)
        if (other != id && node_at(other) != NULL)
            bench_connect(run.bench, id, other);
}

/* A follower's connections are made and closed as the nodes ask for them. */
static void follow_link(uint32_t from, uint32_t to)
{
    const struct peer *peer = node_at(from) != NULL ? node_peer_of(node_at(from), to) : NULL;
    if (peer == NULL || (from <= run.voters && to <= run.voters))
        return;
    if (peer->connected && (node_at(to) == NULL || !node_peer_welcome(node_at(to), from)))
        node_peer_lost(node_at(from), to);
    if (!peer->connected && node_at(to) != NULL && node_peer_is_wanted(node_at(from), to))
        bench_connect(run.bench, from, to);
}

static void advance(int64_t ns)
{
    const int64_t step_ns = run.voters < run.bench->node_count ? 20 * NS_PER_MS : INT64_MAX;
    do {
        for (uint32_t from = 1; from <= run.bench->node_count; from++)
            for (uint32_t to = 1; to <= run.bench->node_count; to++)
                follow_link(from, to);
        bench_advance(run.bench, earlier_ns(ns, step_ns));
    } while ((ns -= step_ns) > 0);
}

static void ask(uint16_t op, uint32_t argc, const char *name)
{
    const struct span arguments[] = {span_string(name), span_string(name), span_of(&run.manner, 1)};
    struct buffer *out = node_request_begin(node_at(1), BENCH_GROUP, false);
    size_t at = command_begin(out, op, 0, argc);
    for (uint32_t i = 0; i < argc; i++)
        assert_true(command_argument(out, arguments[i]));
    command_end(out, at);
    node_request_commit(node_at(1), BENCH_GROUP, false, COOKIE_OF_TOPIC);
}

static void order(uint16_t op, uint32_t argc)
{
    ask(op, argc, "n");
    advance(NS_PER_S);
}

static bool crosses_cut(struct bench *bench, const struct header *header)
{
    return (bench->word >> header->sender & 1) != 0;
}

static void begin(uint32_t voters, uint32_t followers, const struct detector *detector)
{
    uint32_t count = voters + followers;
    char why[NODE_WHY_SIZE];
    run = (struct run){.bench = bench_create(count, &raft_protocol, &kv_groups_service), .voters = voters};
    run.manner = MANNER_CAUSAL | MANNER_TOTAL | MANNER_SAFE;
    run.bench->lose = crosses_cut;
    for (uint32_t id = 1; id <= count; id++) {
        struct machine *machine = bench_machine(run.bench, id);
        machine->options.detector = detector;
        machine->options.working_bytes = 1 << 30;
        machine->spec.member_count = voters;
        machine->spec.k = (voters - 1) / 2;
        machine->options.peer_count = voters - (id <= voters);
        if (id <= voters)
            start(id, true);
    }
    advance(NS_PER_S);
    for (uint32_t id = voters + 1; id <= count; id++) {
        assert_true(node_admit(node_at(1), &(struct seat){.node = id, .flags = SEAT_FOLLOWS}, COOKIE_OF_TOPIC, why));
        advance(100 * NS_PER_MS);
        start(id, false);
        advance(3 * NS_PER_S);
    }
}

static void publish(uint32_t id)
{
    struct topic topic;
    uint8_t number[4];
    if (node_at(id) == NULL || node_topics(node_at(id)) == NULL ||
        !kv_topic_of(node_topics(node_at(id)), span_string("n:a"), &topic) ||
        !node_request_room(node_at(id), NODE_TOPICS, false))
        return;
    store_u32(number, ++run.count);
    run.messages[run.count].answer = NOT_ANSWERED;
    run.messages[run.count].node = id;
    assert_null(node_publish(node_at(id), &topic, span_string("n:a"), span_of(number, 4), run.count));
}

static uint64_t idle_messages(void)
{
    uint64_t before = node_counters(node_at(1))->messages_out;
    advance(NS_PER_S);
    return node_counters(node_at(1))->messages_out - before;
}

static void the_member_is_there_while_there_is_a_topic(void **state)
{
    (void)state;
    begin(3, 0, NULL);
    uint64_t without = idle_messages();
    order(OP_TOPIC_CREATE, 3);
    assert_true(idle_messages() > without);
    order(OP_GROUP_DROP, 1);
    advance(bench_machine(run.bench, 1)->options.request_timeout_ns);
    assert_int_equal(idle_messages(), without);
    order(OP_TOPIC_CREATE, 3);
    publish(2);
    advance(NS_PER_S);
    for (uint32_t id = 1; id <= 3; id++)
        assert_true(run.subscribers[id].heard == 1 && run.subscribers[id].closed == 0);
    bench_free(run.bench);
}

static void ten_thousand_cost_as_much_as_one(void **state)
{
    (void)state;
    begin(3, 0, NULL);
    order(OP_TOPIC_CREATE, 3);
    uint64_t of_one = idle_messages();
    for (uint32_t number = 1; number < 10000; number++) {
        char name[16];
        snprintf(name, sizeof name, "t%u", number);
        ask(OP_TOPIC_CREATE, 3, name);
        if (!node_request_room(node_at(1), BENCH_GROUP, false))
            bench_settle(run.bench);
    }
    advance(NS_PER_S);
    assert_int_equal(kv_topic_count(node_topics(node_at(3))), 10000);
    assert_int_equal(idle_messages(), of_one);
    bench_free(run.bench);
}

static void who_was_left_out_is_closed_only_if_it_has_missed_something(void **state)
{
    (void)state;
    begin(3, 0, NULL);
    order(OP_TOPIC_CREATE, 3);
    for (uint32_t published = 0; published < 2; published++) {
        struct view_now view;
        publish(3);
        advance(NS_PER_S);
        run.bench->word = 1 << 3;
        advance(NS_PER_S);
        assert_true(node_view_now(node_at(1), NODE_TOPICS, &view) && view.member_count == 2);
        if (published > 0)
            publish(1);
        advance(NS_PER_S);
        run.bench->word = 0;
        advance(NS_PER_S);
        assert_true(node_view_now(node_at(1), NODE_TOPICS, &view) && view.member_count == 3);
        assert_int_equal(run.subscribers[3].closed, published);
        assert_int_equal(run.subscribers[1].closed, 0);
    }
    bench_free(run.bench);
}

static bool has_view(uint32_t id)
{
    struct view_now view;
    return node_view_now(node_at(id), NODE_TOPICS, &view) && view.member_count > 0;
}

static bool follows_the_view(struct bench *bench, const struct header *header)
{
    return header->sender == 3 && has_view(bench->receiver);
}

/* Node 1 joins node 3, which fails before its tally has arrived. Node 2 then joins node 1, and cannot know more. */
static void a_newcomer_that_hears_no_tally_closes_its_subscribers_and_goes_on(void **state)
{
    (void)state;
    begin(3, 0, NULL);
    order(OP_TOPIC_CREATE, 3);
    machine_stop(bench_machine(run.bench, 1));
    machine_stop(bench_machine(run.bench, 2));
    run.bench->lose = follows_the_view;
    start(1, false);
    for (int steps = 0; !has_view(1); steps++) {
        assert_true(steps < 1000);
        advance(5 * NS_PER_MS);
    }
    machine_stop(bench_machine(run.bench, 3));
    assert_int_equal(run.subscribers[1].closed, 0);
    start(2, false);
    advance(3 * NS_PER_S);
    publish(1);
    advance(NS_PER_S);
    assert_int_equal(run.messages[1].answer, ANSWER_VALUE);
    assert_true(run.subscribers[1].closed > 0 && run.subscribers[1].heard == 1);
    assert_true(run.subscribers[2].closed == 1 && run.subscribers[2].heard == 1);
    bench_free(run.bench);
}

static void expect_answers(const int *answers)
{
    for (uint32_t number = 1; number <= run.count; number++)
        assert_int_equal(run.messages[number].answer, answers[number - 1]);
}

/* Messages 1 to 4 share a bundle, and each of the others has its own. */
static void only_the_messages_of_clients_that_still_wait_outlast_an_outage(void **state)
{
    enum { WAITS = NOT_ANSWERED, DONE = ANSWER_VALUE, FAILED = ANSWER_REFUSED };
    (void)state;
    begin(3, 0, NULL);
    order(OP_TOPIC_CREATE, 3);
    run.bench->word = 1 << 1 | 1 << 2 | 1 << 3;
    advance(3 * NS_PER_S);
    for (uint32_t number = 1; number <= 7; number++) {
        publish(1);
        run.messages[number].is_awaited = number != 1 && number != 5;
        if (number >= 4)
            advance(NS_PER_MS);
    }
    advance(bench_machine(run.bench, 1)->options.request_timeout_ns + 200 * NS_PER_MS);
    expect_answers((int[]){FAILED, WAITS, WAITS, WAITS, FAILED, WAITS, WAITS});
    run.messages[3].is_awaited = run.messages[7].is_awaited = false;
    advance(100 * NS_PER_MS);
    expect_answers((int[]){FAILED, WAITS, FAILED, WAITS, FAILED, WAITS, FAILED});
    run.bench->word = 0;
    advance(5 * NS_PER_S);
    publish(1);
    advance(NS_PER_S);
    expect_answers((int[]){FAILED, DONE, FAILED, DONE, FAILED, DONE, FAILED, DONE});
    for (uint32_t number = 1; number <= run.count; number++)
        assert_int_equal(run.messages[number].heard, run.messages[number].answer == DONE);
    bench_free(run.bench);
}

/* Node 4 begins with voter 2, and node 5 with voter 3. */
static void a_follower_changes_its_voter_without_closing_subscribers(void **state)
{
    (void)state;
    struct view_now view;
    begin(3, 2, NULL);
    order(OP_TOPIC_CREATE, 3);
    for (uint32_t id = 1; id <= 5; id++)
        publish(id);
    advance(NS_PER_S);
    machine_stop(bench_machine(run.bench, 3));
    advance(3 * NS_PER_S);
    publish(5);
    advance(NS_PER_S);
    assert_true(node_view_now(node_at(5), NODE_TOPICS, &view) && view.works && view.member_count == 2);
    for (uint32_t id = 4; id <= 5; id++)
        assert_true(run.subscribers[id].heard == 6 && run.subscribers[id].closed == 0);
    for (uint32_t number = 1; number <= 6; number++)
        assert_int_equal(run.messages[number].answer, ANSWER_VALUE);
    bench_free(run.bench);
}

static bool is_cast_from_3_to_the_chosen(struct bench *bench, const struct header *header)
{
    return header->sender == 3 && header->type == NODE_CAST && bench->receiver == bench->word;
}

/* Node 5 goes from voter 3 to voter 1 between two messages, while voter `behind` still lacks the first. */
static void expect_order_across_voters(uint8_t manner, uint32_t first_publisher, uint32_t behind, bool crashes)
{
    begin(3, 2, NULL);
    run.manner = manner;
    order(OP_TOPIC_CREATE, 3);
    publish(5);
    advance(NS_PER_S);
    run.bench->lose = is_cast_from_3_to_the_chosen;
    run.bench->word = behind;
    publish(first_publisher);
    advance(NS_PER_MS);
    assert_true(run.subscribers[5].last == 2 && run.subscribers[behind].last == 1);
    if (crashes)
        machine_stop(bench_machine(run.bench, 3));
    node_peer_lost(node_at(5), 3);
    publish(5);
    advance(60 * NS_PER_MS);
    run.bench->word = 0;
    advance(3 * NS_PER_S);
    assert_int_equal(run.messages[3].answer, ANSWER_VALUE);
    for (uint32_t id = 1; id <= 2; id++)
        assert_true(run.subscribers[id].heard == 3 && run.subscribers[id].last == 3);
    bench_free(run.bench);
}

static void a_follower_keeps_fifo_and_causal_order_when_it_changes_its_voter(void **state)
{
    (void)state;
    for (uint32_t behind = 1; behind <= 2; behind++)
        for (int crashes = 0; crashes <= 1; crashes++) {
            expect_order_across_voters(MANNER_FIFO, 5, behind, crashes);
            expect_order_across_voters(MANNER_CAUSAL, 3, behind, crashes);
        }
}

static bool parts_the_chosen_from_the_voters(struct bench *bench, const struct header *header)
{
    return header->sender <= run.voters && bench->receiver <= run.voters &&
           (header->sender == bench->word || bench->receiver == bench->word);
}

static uint64_t view_number_at(uint32_t id)
{
    struct view_now view;
    assert_true(node_view_now(node_at(id), NODE_TOPICS, &view));
    return view.number;
}

/* Node 5 goes from voter 3 to voter 1, which has all messages but was left out of the last view. */
static void a_follower_does_not_go_back_to_an_earlier_view(void **state)
{
    (void)state;
    begin(3, 2, NULL);
    order(OP_TOPIC_CREATE, 3);
    publish(5);
    advance(NS_PER_S);
    run.bench->lose = parts_the_chosen_from_the_voters;
    run.bench->word = 1;
    for (int steps = 0; steps < 1000 && view_number_at(5) == view_number_at(1); steps++)
        advance(5 * NS_PER_MS);
    uint64_t without_1 = view_number_at(5);
    assert_true(without_1 > view_number_at(1));
    node_peer_lost(node_at(5), 3);
    advance(60 * NS_PER_MS);
    assert_int_equal(view_number_at(5), without_1);
    run.bench->word = 0;
    advance(3 * NS_PER_S);
    assert_true(view_number_at(5) > without_1 && view_number_at(5) == view_number_at(1));
    assert_int_equal(run.subscribers[5].closed, 0);
    bench_free(run.bench);
}

/* Each node begins a new member for the new voters, and goes on numbering its messages. */
static void those_who_have_published_still_can_when_the_voters_have_changed(void **state)
{
    (void)state;
    char why[NODE_WHY_SIZE];
    begin(3, 1, NULL);
    order(OP_TOPIC_CREATE, 3);
    for (uint32_t round = 0; round < 2; round++) {
        for (uint32_t id = 1; id <= 4; id++)
            publish(id);
        advance(NS_PER_S);
        assert_true(round > 0 || node_plan_voters(node_at(1), (uint32_t[]){1, 2, 4}, 3, COOKIE_OF_TOPIC, why));
        advance(5 * NS_PER_S);
    }
    assert_true(node_follows(node_at(1), 3));
    for (uint32_t number = 1; number <= 8; number++)
        assert_int_equal(run.messages[number].answer, ANSWER_VALUE);
    bench_free(run.bench);
}

static void crash(uint32_t id)
{
    machine_stop(bench_machine(run.bench, id));
    for (uint32_t number = 1; number <= run.count; number++)
        if (run.messages[number].node == id && run.messages[number].answer == NOT_ANSWERED)
            run.messages[number].answer = ANSWER_INDETERMINATE;
}

static void strike(struct random *random)
{
    uint32_t id = 1 + (uint32_t)random_below(random, run.bench->node_count), what = (uint32_t)random_below(random, 40);
    if (what == 0 && node_at(id) != NULL)
        crash(id);
    else if (what < 8 && node_at(id) == NULL)
        start(id, false);
    else if (what == 8)
        run.bench->word |= UINT64_C(1) << id;
    else if (what < 14)
        run.bench->word &= ~(UINT64_C(1) << id);
    else
        publish(id);
    if (random_chance(random, 1, 2))
        advance(random_between(random, 0, 150 * NS_PER_MS));
    else if (node_at(id) != NULL)
        machine_turn(bench_machine(run.bench, id));
}

static void nobody_misses_a_message_unawares(void **state)
{
    (void)state;
    struct random random;
    random_seed(&random, test_seed("node_topics_test"));
    for (uint32_t round = 0; round < 8; round++) {
        uint32_t count = round < 6 ? round % 3 + 3 : 5, followers = round < 6 ? 0 : 2;
        begin(count - followers, followers, round % 2 == 0 ? NULL : &heartbeat_detector);
        order(OP_TOPIC_CREATE, 3);
        for (int step = 0; step < 600; step++)
            strike(&random);
        run.bench->word = 0;
        for (uint32_t id = 1; id <= count; id++)
            if (node_at(id) == NULL)
                start(id, false);
        advance(10 * NS_PER_S);
        publish(count);
        advance(NS_PER_S);
        for (uint32_t id = 1; id <= count; id++)
            assert_int_equal(run.subscribers[id].last, run.count);
        for (uint32_t number = 1; number <= run.count; number++) {
            assert_int_not_equal(run.messages[number].answer, NOT_ANSWERED);
            if (run.messages[number].answer != ANSWER_INDETERMINATE)
                assert_int_equal(run.messages[number].heard, run.messages[number].answer == ANSWER_VALUE);
        }
        bench_free(run.bench);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_member_is_there_while_there_is_a_topic),
        cmocka_unit_test(ten_thousand_cost_as_much_as_one),
        cmocka_unit_test(who_was_left_out_is_closed_only_if_it_has_missed_something),
        cmocka_unit_test(a_newcomer_that_hears_no_tally_closes_its_subscribers_and_goes_on),
        cmocka_unit_test(only_the_messages_of_clients_that_still_wait_outlast_an_outage),
        cmocka_unit_test(a_follower_changes_its_voter_without_closing_subscribers),
        cmocka_unit_test(a_follower_keeps_fifo_and_causal_order_when_it_changes_its_voter),
        cmocka_unit_test(a_follower_does_not_go_back_to_an_earlier_view),
        cmocka_unit_test(those_who_have_published_still_can_when_the_voters_have_changed),
        cmocka_unit_test(nobody_misses_a_message_unawares),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
