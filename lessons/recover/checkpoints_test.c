/* Checkpoints (Elnozahy et al. 2002, section 3; Koo and Toueg 1987). Random executions are compared with brute force
 * over the test's own list of messages, which knows nothing of intervals. */
#include "lessons/recover/checkpoints.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "testing/protocol_driver.h"

enum { NODES = 4, EVENTS = 28, EXECUTIONS = 1000, LONG_EVENTS = 600 };

static struct driver driver;

/* A process's states are its checkpoints 0 to `taken`, and the present one, `taken` + 1. */
static struct history {
    uint64_t requests;
    uint32_t taken[NODES], line[NODES], rollbacks;
    uint32_t count;
    struct letter {
        uint32_t from, to, sent_in, received_in; /* places, and the first states that have it */
    } letters[LONG_EVENTS];
} history;

static void watch(struct driver *unused, struct driver_member *member, const struct effect *effect)
{
    (void)unused;
    uint32_t place = member->spec.self - 1;
    if (effect->kind == EFFECT_NOTE && strcmp(effect->note.text, "checkpoint #") == 0)
        history.taken[place]++;
    if (effect->kind == EFFECT_NOTE && strcmp(effect->note.text, "rolls back to checkpoint #") == 0) {
        history.line[place] = (uint32_t)effect->note.value;
        history.rollbacks++;
    }
}

static void begin(const struct protocol *protocol, int ablation, const char *settings, uint64_t seed)
{
    static _Alignas(HEAP_ALIGNMENT) uint8_t region[4 << 20];
    driver_open(&driver, (struct driver_memory){heap_init(region, sizeof region), malloc, free}, protocol, NODES,
                ablation < 0 ? 0 : (uint32_t)ABLATION_PROTOCOL_FIRST << ablation, seed);
    driver.by_hand = true;
    driver.watch = watch;
    history = (struct history){0};
    for (uint32_t node = 1; node <= NODES; node++) {
        driver_member(&driver, node)->spec.settings = settings;
        driver_restart(&driver, node, START_FIRST);
    }
}

static void end(void)
{
    assert_null(driver.failed);
    driver_close(&driver);
}

static void request(uint32_t node, uint16_t op, const char *argument)
{
    uint8_t bytes[256];
    struct span word = span_string(argument);
    driver_step(&driver, node,
                driver_update(bytes, sizeof bytes, node, 1, ++history.requests, op, &word, word.size > 0));
}

static void send_now(uint32_t from, uint32_t to)
{
    request(from + 1, CHECKPOINTS_OP_SEND, (char[]){(char)('1' + to), '\0'});
    driver_pump(&driver);
    history.letters[history.count++] = (struct letter){from, to, history.taken[from] + 1, history.taken[to] + 1};
}

static void checkpoint_now(uint32_t place)
{
    request(place + 1, CHECKPOINTS_OP_CHECKPOINT, "");
    driver_pump(&driver);
}

static uint32_t draw(uint32_t bound)
{
    return (uint32_t)random_below(&driver.random, bound);
}

static void send_at_random(void)
{
    uint32_t from = draw(NODES);
    send_now(from, (from + 1 + draw(NODES - 1)) % NODES);
}

static bool has_orphan(const uint32_t line[NODES])
{
    for (const struct letter *at = history.letters; at < history.letters + history.count; at++)
        if (at->received_in <= line[at->to] && at->sent_in > line[at->from])
            return true;
    return false;
}

static struct checkpoints_view view_of(uint32_t node)
{
    return checkpoints_view(driver_member(&driver, node)->self);
}

/* ---- independent checkpoints ---- */

/* Tries every line up to `highest`, and keeps each process's latest state in any that is consistent. */
static void latest_consistent_line(const uint32_t highest[NODES], uint32_t best[NODES])
{
    uint32_t line[NODES] = {0}, place = 0;
    while (place < NODES) {
        for (uint32_t i = 0, consistent = !has_orphan(line); i < NODES && consistent; i++)
            best[i] = line[i] > best[i] ? line[i] : best[i];
        for (place = 0; place < NODES && line[place]++ == highest[place]; place++)
            line[place] = 0;
    }
    assert_false(has_orphan(best)); /* the consistent lines form a lattice */
}

/* Whether the protocol finds the recovery line after any set of processes has crashed. */
static bool finds_the_line(int ablation, uint64_t seed, bool *domino)
{
    uint32_t highest[NODES], best[NODES] = {0};
    begin(&independent_checkpoints_protocol, ablation, NULL, seed);
    for (int i = 0; i < EVENTS; i++)
        draw(2) == 0 ? checkpoint_now(draw(NODES)) : send_at_random();
    uint32_t crashed = 1 + draw((1u << NODES) - 1);
    for (uint32_t place = 0; place < NODES; place++) {
        history.line[place] = history.taken[place] + 1;
        highest[place] = history.line[place] - (crashed >> place & 1);
        if (crashed >> place & 1) {
            driver_crash(&driver, place + 1);
            driver_restart(&driver, place + 1, START_RESTARTED);
        }
    }
    driver_pump(&driver);
    latest_consistent_line(highest, best);
    *domino = history.rollbacks > 2 * NODES;
    end();
    return memcmp(best, history.line, sizeof best) == 0;
}

static void the_recovery_line_is_the_latest_consistent_one(void **state)
{
    (void)state;
    uint32_t dominoes = 0, too_far = 0, not_far_enough = 0;
    bool domino;
    for (uint64_t seed = 1; seed <= EXECUTIONS; seed++) {
        if (!finds_the_line(-1, seed, &domino))
            fail_msg("RL-2: seed %llu", (unsigned long long)seed);
        dominoes += domino;
    }
    for (uint64_t seed = 1; seed <= 50; seed++) {
        too_far += !finds_the_line(CHECKPOINTS_BACK_TO_THE_START, seed, &domino);
        not_far_enough += !finds_the_line(CHECKPOINTS_ROLLBACK_NOT_PASSED_ON, seed, &domino);
    }
    assert_true(dominoes > 0 && too_far > 0 && not_far_enough > 0);
}

/* Brute force is too slow for long executions, so this undoes one orphan after the other. */
static void crash_and_compare(uint32_t crashed)
{
    uint32_t line[NODES], count = 0;
    for (uint32_t place = 0; place < NODES; place++) {
        history.line[place] = history.taken[place] + 1;
        line[place] = history.line[place] - (place == crashed);
    }
    while (has_orphan(line))
        for (const struct letter *at = history.letters; at < history.letters + history.count; at++)
            if (at->received_in <= line[at->to] && at->sent_in > line[at->from])
                line[at->to] = at->received_in - 1;
    driver_crash(&driver, crashed + 1);
    driver_restart(&driver, crashed + 1, START_RESTARTED);
    driver_pump(&driver);
    assert_memory_equal(line, history.line, sizeof line);
    for (const struct letter *at = history.letters; at < history.letters + history.count; at++)
        if (at->received_in <= line[at->to])
            history.letters[count++] = *at;
    history.count = count;
    for (uint32_t place = 0; place < NODES; place++)
        history.taken[place] = line[place] < history.taken[place] ? line[place] : history.taken[place];
}

/* Wang et al. 1995. The test forgets no checkpoint. Surveys are often under way while others take checkpoints. */
static void garbage_collection_changes_no_recovery_line(void **state)
{
    (void)state;
    uint32_t discarded = 0;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        begin(&independent_checkpoints_protocol, -1, NULL, seed);
        for (int i = 0; i < LONG_EVENTS; i++) {
            uint32_t place = draw(NODES);
            if (draw(100) == 0) {
                driver_pump(&driver);
                crash_and_compare(place);
            } else if (draw(2 + (uint32_t)seed % 4) == 0) {
                request(place + 1, CHECKPOINTS_OP_CHECKPOINT, "");
            } else {
                send_at_random();
            }
            discarded += view_of(place + 1).kept <= history.taken[place];
            assert_in_range(view_of(place + 1).kept, 1, CHECKPOINTS_KEPT_MAX - 1);
        }
        end();
    }
    assert_true(discarded > 1000);
}

static void a_domino_keeps_few_checkpoints_and_the_initial_state(void **state)
{
    (void)state;
    begin(&independent_checkpoints_protocol, -1, NULL, 1);
    for (uint32_t i = 0; i < 200; i++) {
        send_now(i % 2, 1 - i % 2);
        checkpoint_now(1 - i % 2);
        assert_in_range(view_of(1).kept, 1, CHECKPOINTS_SURVEY_FROM);
    }
    assert_int_equal(history.taken[0], 100);
    crash_and_compare(1);
    assert_int_equal(view_of(1).present->number, 0);
    end();
}

static void nothing_is_discarded_while_a_process_is_silent(void **state)
{
    (void)state;
    begin(&independent_checkpoints_protocol, -1, NULL, 1);
    driver_crash(&driver, 2);
    for (int i = 0; i < CHECKPOINTS_KEPT_MAX; i++)
        checkpoint_now(0);
    assert_non_null(strstr(driver_member(&driver, 1)->refusal, "keeps 32 checkpoints"));
    driver_restart(&driver, 2, START_RESTARTED);
    driver_pump(&driver);
    checkpoint_now(0);
    checkpoint_now(0);
    assert_in_range(view_of(1).kept, 1, 2);
    end();
}

static void the_log_is_cut_when_the_node_asks(void **state)
{
    (void)state;
    begin(&independent_checkpoints_protocol, -1, NULL, 1);
    for (int i = 0; i < 5; i++)
        checkpoint_now(0);
    driver_step(&driver, 1, (struct event){EVENT_STORED, .stored = {.position = 5, .room_bytes = 1 << 20, .cut = 6}});
    driver_pump(&driver);
    assert_int_equal(driver_member(&driver, 1)->pending_keep, 6);
    crash_and_compare(0);
    assert_int_equal(view_of(1).present->number, 5);
    end();
}

/* ---- rounds ---- */

/* Runs one more round after a random execution. Returns whether it leaves an orphan; `needless` says whether a smaller
 * set with the coordinator would have left none, and `under_way` whether a message is sent but not received. */
static bool round_leaves_orphan(int ablation, const char *settings, uint64_t seed, bool *needless, bool *under_way)
{
    uint32_t before[NODES], members = 0;
    begin(&restricted_checkpoints_protocol, ablation, settings, seed);
    for (uint32_t events = 2 + draw(12); events > 0; events--)
        ablation < 0 && draw(4) == 0 ? checkpoint_now(draw(NODES)) : send_at_random();
    memcpy(before, history.taken, sizeof before);
    checkpoint_now(0);
    for (uint32_t place = 0; place < NODES; place++)
        members |= (history.taken[place] - before[place]) << place;
    assert_true(members & 1);
    *needless = *under_way = false;
    for (uint32_t set = 1; set < members; set += 2) {
        uint32_t line[NODES];
        for (uint32_t place = 0; place < NODES; place++)
            line[place] = before[place] + (set >> place & 1);
        *needless |= (set & ~members) == 0 && !has_orphan(line);
    }
    for (const struct letter *at = history.letters; at < history.letters + history.count; at++)
        *under_way |= at->sent_in <= history.taken[at->from] && at->received_in > history.taken[at->to];
    end();
    return has_orphan(history.taken);
}

static void the_senders_are_needed_and_the_receivers_are_not_enough(void **state)
{
    (void)state;
    uint32_t by_receivers = 0, left_under_way = 0;
    bool needless, under_way;
    for (uint64_t seed = 1; seed <= EXECUTIONS / 2; seed++) {
        assert_false(round_leaves_orphan(-1, NULL, seed, &needless, &under_way));
        assert_false(needless);
        left_under_way += under_way;
        assert_false(round_leaves_orphan(-1, "closure=both", seed, &needless, &under_way));
        assert_false(under_way);
        by_receivers += round_leaves_orphan(CHECKPOINTS_ASK_RECEIVERS, NULL, seed, &needless, &under_way);
    }
    assert_true(by_receivers > 0 && left_under_way > 0);
}

/* The coordinator crashes while it writes its decision. Returns the participant's permanent checkpoint. */
static uint32_t after_a_lost_decision(int ablation)
{
    begin(&coordinated_checkpoints_protocol, ablation, NULL, 1);
    request(1, CHECKPOINTS_OP_CHECKPOINT, "");
    driver_member(&driver, 1)->auto_store = false;
    driver_stored(&driver, 1, driver_member(&driver, 1)->last_position);
    driver_pump(&driver);
    assert_int_equal(view_of(1).permanent->number, 1);
    driver_crash(&driver, 1);
    driver_member(&driver, 1)->auto_store = true;
    driver_restart(&driver, 1, START_RESTARTED);
    driver_run(&driver, 3000);
    assert_int_equal(view_of(1).permanent->number, 0);
    assert_ptr_equal(view_of(2).permanent, view_of(2).newest);
    uint32_t permanent = view_of(2).permanent->number;
    end();
    return permanent;
}

static void the_decision_is_durable_before_it_is_told(void **state)
{
    (void)state;
    assert_int_equal(after_a_lost_decision(-1), 0);
    assert_int_equal(after_a_lost_decision(CHECKPOINTS_DECISION_NOT_STORED), 1);
}

/* The coordinator holds a message of a process whose rollback it has not heard of. Returns its permanent checkpoint. */
static uint32_t after_an_unheard_rollback(int ablation)
{
    begin(&restricted_checkpoints_protocol, ablation, NULL, 1);
    send_now(1, 0);
    driver_crash(&driver, 2);
    driver_restart(&driver, 2, START_RESTARTED);
    driver_stored(&driver, 2, driver_member(&driver, 2)->last_position);
    driver_drop_all(&driver);
    checkpoint_now(0);
    uint32_t permanent = view_of(1).permanent->number;
    end();
    return permanent;
}

static void a_round_does_not_save_what_a_rollback_has_undone(void **state)
{
    (void)state;
    assert_int_equal(after_an_unheard_rollback(-1), 0);
    assert_int_equal(after_an_unheard_rollback(CHECKPOINTS_ROLLBACKS_NOT_COMPARED), 1);
}

static void bad_commands_and_lost_disks_are_refused(void **state)
{
    (void)state;
    begin(&coordinated_checkpoints_protocol, -1, NULL, 1);
    const char *const strangers[] = {"1", "5", "-2", "4294967298", "two", ""};
    for (size_t i = 0; i < sizeof strangers / sizeof strangers[0]; i++)
        request(1, CHECKPOINTS_OP_SEND, strangers[i]);
    assert_int_equal(driver_member(&driver, 1)->refused_count, 6);
    driver_crash(&driver, 1);
    driver_lose_disk(&driver, 1);
    driver_restart(&driver, 1, START_AMNESIAC);
    checkpoint_now(0);
    assert_non_null(strstr(driver_member(&driver, 1)->refusal, "lost its checkpoints"));
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_recovery_line_is_the_latest_consistent_one),
        cmocka_unit_test(garbage_collection_changes_no_recovery_line),
        cmocka_unit_test(a_domino_keeps_few_checkpoints_and_the_initial_state),
        cmocka_unit_test(nothing_is_discarded_while_a_process_is_silent),
        cmocka_unit_test(the_log_is_cut_when_the_node_asks),
        cmocka_unit_test(the_senders_are_needed_and_the_receivers_are_not_enough),
        cmocka_unit_test(the_decision_is_durable_before_it_is_told),
        cmocka_unit_test(a_round_does_not_save_what_a_rollback_has_undone),
        cmocka_unit_test(bad_commands_and_lost_disks_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
