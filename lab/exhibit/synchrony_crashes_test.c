/* Virtual synchrony under the laboratory's judge, with a second failure at every effect of every step of a flush; and
 * with seven members, all manners at once, and faults at random. */
#include "protocol/cast/synchrony_testing.h"

#include "base/test_seed.h"
#include "lab/judge/judge_views.h"

static void *judge;
static const char *lacks; /* a rule; then what breaks is counted */
static uint32_t violations;

static void verdict(const char *broken)
{
    if (broken != NULL && lacks == NULL)
        fail_msg("%s", broken);
    violations += broken != NULL;
}

/* A point is an effect, and for a SEND the set of its receivers that it still reaches. */
static struct {
    bool counts, struck;
    uint32_t left;      /* points before the one that strikes */
    uint32_t node;      /* that it struck, until the step is over */
    uint32_t whole;     /* messages that the step had sent by then, */
    uint32_t reached;   /* and bits of those behind them that leave too */
    uint32_t in_flight; /* before the step */
} fault;

static void on_step(struct driver *driver, struct driver_member *member, const struct event *event)
{
    uint32_t place = member->spec.self - 1, messages = 0;
    if (event->kind == EVENT_START)
        judge_views_started(judge, place, &member->spec, member->self, NULL);
    for (const struct effect *effect = member->runner.effects.list;
         effect < member->runner.effects.list + member->runner.effects.count; effect++) {
        uint32_t receivers = effect->kind == EFFECT_SEND ? effect->send.to_count : 0, points = 1u << receivers;
        if (fault.counts && fault.left < points) {
            fault.counts = false;
            fault.struck = true;
            fault.node = place + 1;
            fault.in_flight = driver->message_count;
            fault.whole = messages;
            fault.reached = fault.left;
        }
        fault.left -= fault.counts ? points : 0;
        messages += receivers;
        judge_views_effect(judge, place, effect);
    }
    verdict(judge_views_stepped(judge, place, event));
}

static void begin(const struct protocol *protocol, uint32_t count, uint64_t seed)
{
    static _Alignas(HEAP_ALIGNMENT) uint8_t region[16 << 20];
    judge = judge_views_create(heap_init(region, sizeof region), count);
    memset(&fault, 0, sizeof fault);
    group_open(protocol, count, lacks, seed);
    group.driver.stepped = on_step;
    group_meet();
}

static void crash(uint32_t node)
{
    driver_crash(&group.driver, node);
    judge_views_stopped(judge, node - 1);
}

static void end(void)
{
    heal();
    for (uint32_t node = 1; node <= group.driver.member_count; node++)
        if (!driver_member(&group.driver, node)->up)
            start(node);
    pass(2 * TICK_MS);
    verdict(judge_views_verdict(judge));
}

/* One event. If the fault strikes in it, the rest of what it sends is lost, and the node is crashed or cut off. What it
 * delivers in that step counts all the same, which asks more of the others. */
static void event_at(uint32_t node, const struct driver_message *message, struct event event, bool crashes)
{
    struct driver *driver = &group.driver;
    if (message != NULL)
        driver_receive(driver, *message);
    else
        driver_event(driver, node, event);
    if (fault.node == 0)
        return;
    for (uint32_t first = fault.in_flight + fault.whole, i = driver->message_count; i-- > first;)
        if (i - first >= 32 || (fault.reached >> (i - first) & 1) == 0)
            driver_drop(driver, driver_take(driver, i));
    fault.node = 0;
    if (crashes)
        crash(node);
    for (uint32_t i = driver->message_count; i-- > 0;)
        if (driver->messages[i].from == node)
            driver_receive(driver, driver_take(driver, i));
    partition((char[]){(char)('0' + node), '\0'});
    for (uint32_t other = 1; other <= driver->member_count; other++) {
        step(other, (struct event){.kind = EVENT_PEER, .peer = {node, PEER_LOST}});
        step(node, (struct event){.kind = EVENT_PEER, .peer = {other, PEER_LOST}});
    }
}

/* The victim's last message has reached `holder` alone (or nobody), and each of the others has one under way. False:
 * the flush has not that many points. */
static bool flush_with_fault(const struct protocol *protocol, uint32_t count, uint32_t victim, uint32_t holder,
                             uint32_t point, bool crashes)
{
    struct driver *driver = &group.driver;
    const struct event turn = {.kind = EVENT_TURN};
    begin(protocol, count, 1);
    for (uint32_t node = 1; node <= count; node++)
        driver->cut[victim - 1][node - 1] = node != holder;
    cast(victim, 'v');
    settle();
    for (uint32_t node = 1; node <= count; node++)
        if (node != victim)
            cast(node, 'a');
    crash(victim);
    fault.counts = true;
    fault.left = point;
    for (uint32_t node = 1; node <= count; node++) {
        event_at(node, NULL, (struct event){.kind = EVENT_PEER, .peer = {victim, PEER_LOST}}, crashes);
        event_at(node, NULL, turn, crashes);
    }
    while (fault.counts && driver->message_count > 0) {
        struct driver_message message = driver_take(driver, 0);
        event_at(message.to, &message, turn, crashes);
        event_at(message.to, NULL, turn, crashes);
    }
    fault.counts = false;
    settle();
    if (!crashes) /* who is cut off comes back to others that have gone on */
        start(victim);
    pass(2 * TICK_MS);
    end();
    return fault.struck;
}

static uint32_t at_every_point(const struct protocol *protocol, uint32_t count)
{
    uint32_t runs = 0;
    for (uint32_t victim = 1; victim <= count; victim++)
        for (uint32_t holder = 1; holder <= count; holder++)
            for (int crashes = 0; crashes < 2; crashes++)
                for (uint32_t point = 0; flush_with_fault(protocol, count, victim, holder, point, crashes); point++)
                    runs++;
    print_message("%s, %u members: %u runs\n", protocol->name, count, runs);
    return runs;
}

static const struct protocol *const protocols[] = {&virtual_synchrony_protocol, &partitionable_synchrony_protocol,
                                                   &token_ring_multicast_protocol, &lamport_multicast_protocol};

static void a_second_failure_at_any_point_of_a_flush_breaks_nothing(void **state)
{
    (void)state;
    for (size_t i = 0; i < 4; i++)
        assert_true(at_every_point(protocols[i], 3) > 500);
    for (size_t i = 0; i < 2; i++)
        assert_true(at_every_point(protocols[i], 4) > 2000);
}

static void without_a_rule_it_does(void **state)
{
    (void)state;
    const char *const rules[] = {"safe-on-receipt", "nothing-fetched"};
    for (size_t i = 0; i < 2; i++) {
        lacks = rules[i];
        violations = 0;
        at_every_point(protocols[i], 3);
        lacks = NULL;
        assert_true(violations > 0);
    }
}

static void random_run(const struct protocol *protocol, uint64_t seed)
{
    static const unsigned orders[] = {MANNER_RELIABLE, MANNER_FIFO, MANNER_CAUSAL};
    struct driver *driver = &group.driver;
    struct random *random = &driver->random;
    begin(protocol, 7, seed);
    driver->loss = (uint32_t)random_below(random, 10);
    driver->duplication = (uint32_t)random_below(random, 10);
    for (uint32_t i = 0; i < 3000; i++) {
        uint32_t node = 1 + (uint32_t)random_below(random, 7), other = 1 + (uint32_t)random_below(random, 7);
        uint64_t draw = random_below(random, 2000);
        bool up = driver_member(driver, node)->up;
        driver->now_ns += NS_PER_MS / 10;
        if (draw < 400 && up)
            (void)offer(node, 'a',
                        orders[draw % 3] | (draw & 4 ? MANNER_TOTAL : 0u) | (draw & 8 ? MANNER_SAFE : 0u) |
                            (draw < 2 ? MANNER_CUTS : 0u));
        else if (draw < 400 && draw % 8 == 0)
            start(node);
        else if (draw < 403 && up)
            crash(node);
        else if (draw >= 403 && draw < 409)
            step(node, (struct event){.kind = EVENT_PEER, .peer = {other, PEER_LOST}});
        else if (draw == 409)
            driver->cut[node - 1][other - 1] = true;
        else if (draw == 410)
            heal();
        int64_t now_ns = driver->now_ns;
        for (uint32_t turns = 1 + driver->message_count / 8; turns > 0; turns--, driver->now_ns = now_ns)
            driver_run_random(driver, 1);
    }
    heal();
    pass(2 * TIMEOUT_MS);
    end();
}

static void seven_members_keep_every_manner_under_random_faults(void **state)
{
    (void)state;
    uint64_t seed = test_seed("synchrony_crashes_test");
    for (uint32_t run = 0; run < 40; run++)
        random_run(protocols[run % 4], seed * 1000 + run);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_second_failure_at_any_point_of_a_flush_breaks_nothing),
        cmocka_unit_test(without_a_rule_it_does),
        cmocka_unit_test(seven_members_keep_every_manner_under_random_faults),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
