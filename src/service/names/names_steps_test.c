/* No command does more than a step of work, however many keys it concerns. names_model_test.c checks the answers. */
#include <stdio.h>

#include "service/commands.h"
#include "service/names/names_state.h"
#include "service/names/names_testing.h"

enum { KEYS = 20000, STEP_BYTES = 16 << 10, LEASE = 7, OTHER_LEASE = 8 };
enum { WORK_MAX = 100000 }; /* as the rows count it; a look at each key would be more */

static struct rig rig;
static struct names *names;
static const struct span first = {(const uint8_t *)"k", 1}, behind = {(const uint8_t *)"l", 1};

static struct names_answer deliver(bool read)
{
    struct names_answer answer = rig_deliver(&rig, read);
    assert_int_equal(answer.error, NAMES_OK);
    assert_in_range(rig.reply.size, 0, 2 * STEP_BYTES);
    assert_in_range(names->store.pool.usage.work, 0, WORK_MAX);
    return answer;
}

static struct names_result result_of(struct names_answer answer)
{
    struct names_result result;
    assert_true(names_take_result(&answer.rest, &result));
    return result;
}

static void put_keys(char letter, int64_t lease)
{
    assert_true(names_compose_lease_grant(&rig.command, lease, 60));
    (void)deliver(false);
    for (int i = 0; i < KEYS; i++) {
        char key[16];
        snprintf(key, sizeof key, "%c%05d", letter, i);
        assert_true(names_compose_put(&rig.command, &(struct names_put){span_string(key), first, .lease = lease}));
        (void)deliver(false);
    }
}

static int set_up(void **state)
{
    (void)state;
    rig_open(&rig, NULL);
    names = rig.self;
    names->step_bytes = STEP_BYTES;
    put_keys('k', LEASE);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    rig_close(&rig);
    return 0;
}

static int64_t count_at(int64_t revision)
{
    struct names_range range = {first, behind, .revision = revision, .count_only = true, .in_steps = true};
    struct names_moment moment;
    assert_true(names_compose_range(&rig.command, &range));
    struct names_result result = result_of(deliver(true));
    if (!result.postponed)
        return result.count;
    assert_true(names_take_postponed(result.kvs, &range, &moment));
    int64_t count = 0;
    for (range = (struct names_range){first, behind, .count_only = true}; range.key.size > 0; count += result.count) {
        assert_true(names_compose_piece(&rig.command, &range, moment));
        struct names_answer answer = deliver(true);
        assert_true(names_take_piece(&answer.rest, &range.key, &result));
    }
    return count;
}

/* The keys went in the present revision. */
static void check_deletion(uint64_t bytes_before)
{
    struct names_watch watch = {first, behind, names->state.numbers.revision, 1000, .prev_kv = true, .in_steps = true};
    struct names_events events;
    uint32_t count = 0;
    int64_t revision = watch.from;
    assert_true(names_has_pending(names));
    assert_int_equal(count_at(0), 0);
    assert_int_equal(count_at(revision - 1), KEYS);
    while (names_has_pending(names)) {
        assert_in_range(names_bytes(names), 0, bytes_before);
        command_end(&rig.command, command_begin(&rig.command, OP_TICK, 0, 0));
        assert_int_equal(deliver(false).revision, revision);
    }
    assert_int_equal(count_at(revision - 1), KEYS);
    for (; watch.from == revision; count += events.count, watch.from = events.next, watch.skip = events.skip) {
        assert_true(names_compose_events(&rig.command, &watch));
        struct names_answer answer = deliver(true);
        assert_true(names_take_events(&answer.rest, &events));
    }
    assert_int_equal(count, KEYS);
}

static void a_range_is_deleted_at_once_and_in_steps(void **state)
{
    (void)state;
    uint64_t bytes = names_bytes(names);
    assert_true(names_compose_delete(&rig.command, &(struct names_delete){first, behind, true, true}));
    const struct names_result result = result_of(deliver(false));
    assert_true(result.postponed && result.count == KEYS);
    check_deletion(bytes);
}

static void a_lease_is_revoked_at_once_and_in_steps(void **state)
{
    (void)state;
    uint64_t bytes = names_bytes(names);
    assert_true(names_compose_lease_revoke(&rig.command, LEASE));
    (void)deliver(false);
    check_deletion(bytes);
}

static void a_pending_deletion_adds_no_search_for_each_key_of_a_lease(void **state)
{
    (void)state;
    struct names_lease lease;
    uint64_t work[2];
    for (int i = 0; i < 2; i++) {
        assert_true(names_compose_lease_time(&rig.command, LEASE, true));
        struct names_answer answer = rig_deliver(&rig, true);
        work[i] = names->store.pool.usage.work;
        assert_true(names_take_lease(&answer.rest, &lease));
        assert_int_equal(lease.key_count, KEYS - 1000 * i);
        const struct names_delete deletion = {.key = span_string("k01"), .end = span_string("k02")};
        assert_true(names_compose_delete(&rig.command, &deletion));
        (void)deliver(false);
        assert_true(names_has_pending(names));
    }
    assert_in_range(work[1], 0, work[0] + KEYS);
}

/* Returns the revision of the watch's only event, or 0 if it has to wait. */
static int64_t only_event(const struct names_watch *watch)
{
    struct names_events events;
    struct names_event event;
    assert_true(names_compose_events(&rig.command, watch));
    struct names_answer answer = deliver(true);
    assert_true(names_take_events(&answer.rest, &events));
    if (events.next == watch->from)
        return events.count;
    assert_int_equal(events.next, answer.revision + 1);
    assert_true(events.count == 1 && names_take_event(&answer.rest, &event) && event.has_previous == watch->prev_kv);
    return event.kv.mod_revision;
}

static void check_other_watches_go_on(void)
{
    struct names_watch other = {behind, .from = names->state.numbers.revision, .bytes = 1000, .in_steps = true};
    struct names_watch concerned = other;
    concerned.key = span_string("k19999");
    assert_true(names_compose_put(&rig.command, &(struct names_put){.key = behind, .value = first}));
    int64_t revision = deliver(false).revision;
    assert_int_equal(only_event(&other), revision);
    assert_int_equal(only_event(&concerned), 0);

    names->grace_ms = 1;
    assert_true(names_compose_compact(&rig.command, revision));
    (void)deliver(false);
    assert_true(names_compose_events(&rig.command, &other));
    assert_int_equal(rig_deliver(&rig, true).error, NAMES_COMPACTED);
    other.goes_on = other.prev_kv = true;
    rig.delivery.time_ns += NS_PER_S; /* the grace lasts while the deletion is pending */
    rig_tick(&rig);
    assert_true(names_has_pending(names));
    assert_int_equal(only_event(&other), revision);
}

static void watches_of_other_keys_pass_a_pending_range(void **state)
{
    (void)state;
    assert_true(names_compose_put(&rig.command, &(struct names_put){.key = behind, .value = first}));
    (void)deliver(false);
    assert_true(names_compose_delete(&rig.command, &(struct names_delete){first, behind, false, true}));
    (void)deliver(false);
    check_other_watches_go_on();
}

static void watches_of_other_keys_pass_a_dead_lease(void **state)
{
    (void)state;
    assert_true(names_compose_put(&rig.command, &(struct names_put){.key = behind, .value = first}));
    (void)deliver(false);
    assert_true(names_compose_lease_revoke(&rig.command, LEASE));
    (void)deliver(false);
    check_other_watches_go_on();
}

static void the_keys_of_a_lease_are_listed_in_steps(void **state)
{
    (void)state;
    struct span next = {0};
    struct names_lease lease;
    int count = 0;
    for (bool more = true; more;) {
        assert_true(names_compose_lease_keys_from(&rig.command, LEASE, next));
        struct names_answer answer = deliver(true);
        assert_true(names_take_lease(&answer.rest, &lease));
        for (struct span key; names_take_key(&lease.keys, &key); count++) {
            char wanted[16];
            snprintf(wanted, sizeof wanted, "k%05d", count);
            assert_true(span_equal(key, span_string(wanted)));
        }
        more = names_take_next(&answer.rest, &next);
    }
    assert_int_equal(count, KEYS);
}

static void leases_are_listed_in_steps(void **state)
{
    (void)state;
    enum { HIGHEST = 2000 };
    struct span next = {0};
    int64_t id = -HIGHEST;
    for (; id <= HIGHEST; id++) {
        if (id != 0 && id != LEASE && names_compose_lease_grant(&rig.command, id, 60))
            (void)deliver(false);
    }
    id = -HIGHEST;
    for (bool more = true; more;) {
        uint32_t count;
        assert_true(names_compose_leases_from(&rig.command, next));
        struct names_answer answer = deliver(true);
        assert_true(names_take_lease_count(&answer.rest, &count));
        for (struct names_lease lease; count-- > 0; id += id == -1 ? 2 : 1)
            assert_true(names_take_lease(&answer.rest, &lease) && lease.id == id);
        more = names_take_next(&answer.rest, &next);
    }
    assert_int_equal(id, HIGHEST + 1);
}

static void large_leases_expire_one_after_the_other(void **state)
{
    (void)state;
    put_keys('m', OTHER_LEASE);
    int64_t revision = names->state.numbers.revision;
    while (rig.tick_at_ns != SERVICE_NO_TICK) {
        rig.delivery.time_ns = rig.tick_at_ns;
        command_end(&rig.command, command_begin(&rig.command, OP_TICK, 0, 0));
        int64_t ended = deliver(false).revision - revision;
        assert_int_equal(names_service.item_count(names), (2 - ended) * KEYS);
    }
    assert_int_equal(items_count(names_row(names, ROW_KEYS)) + items_count(names_row(names, ROW_ATTACHED)), 0);
}

static void a_command_that_has_waited_in_vain_changes_nothing(void **state)
{
    (void)state;
    struct buffer inner = {.heap = rig.outer_heap};
    assert_true(names_compose_lease_revoke(&rig.command, LEASE));
    (void)deliver(false);
    assert_true(names_compose_lease_grant(&inner, LEASE, 60));
    assert_true(buffer_append(&rig.command, inner.data, inner.size));
    assert_true(span_equal(rig_deliver_raw(&rig, false), span_string(SERVICE_DEFERRED)));
    size_t start = command_begin(&rig.command, OP_TX_AWAIT, 0, 2);
    assert_true(command_argument(&rig.command, span_of((uint8_t[8]){0}, 8)) &&
                command_argument(&rig.command, buffer_span(&inner)));
    command_end(&rig.command, start);
    assert_int_equal(rig_deliver(&rig, false).error, NAMES_BUSY);
    assert_false(names_lease_exists(names, LEASE));
}

/* Older members would not follow. */
static void nothing_goes_in_steps_at_an_older_level(void **state)
{
    (void)state;
    rig.delivery.level = LEVEL_STEPS - 1;
    assert_true(names_compose_delete(&rig.command, &(struct names_delete){first, behind, true, true}));
    const struct names_result result = result_of(rig_deliver(&rig, false));
    assert_true(!result.postponed && result.kv_count == KEYS && !names_has_pending(names));
    assert_true(names_compose_signers(&rig.command, span_of((uint8_t[NAMES_SIGNER_SIZE]){1}, NAMES_SIGNER_SIZE)));
    assert_int_equal(rig_deliver(&rig, false).error, NAMES_MALFORMED);
}

static void the_signers_that_were_added_last_are_kept(void **state)
{
    (void)state;
    uint8_t key[NAMES_SIGNER_SIZE] = {0};
    for (uint32_t i = 1; i <= 2 * NAMES_SIGNERS_MAX + 2; i++) {
        store_u32(key, i % 2 == 0 ? 0 : i);
        assert_true(names_compose_signers(&rig.command, span_of(key, sizeof key)));
        (void)deliver(false);
    }
    assert_true(names_compose_signers(&rig.command, (struct span){0}));
    struct span listed = deliver(true).rest;
    assert_int_equal(listed.size, NAMES_SIGNERS_MAX * sizeof key);
    assert_int_equal(load_u32(listed.data), 5);
    assert_int_equal(load_u32(listed.data + listed.size - sizeof key), 0);
    assert_false(names_has_pending(names));
}

static enum names_error prolong(int64_t wall_ns, uint64_t id, int64_t end_ns)
{
    uint8_t use[16];
    store_u64(use, id);
    store_u64(use + 8, (uint64_t)end_ns);
    assert_true(names_compose_prolong(&rig.command, wall_ns, span_of(use, sizeof use)));
    return rig_deliver(&rig, false).error;
}

static int64_t token_end(uint64_t id)
{
    assert_true(names_compose_token_end(&rig.command, id));
    return (int64_t)load_u64(deliver(true).rest.data);
}

static void the_latest_end_of_a_token_is_kept_until_it_passes_or_is_displaced(void **state)
{
    (void)state;
    const uint64_t notes = items_count(names_row(names, ROW_ATTACHED));
    assert_true(prolong(1, UINT64_MAX, 50) == NAMES_OK && prolong(1, UINT64_MAX, 70) == NAMES_OK);
    assert_true(prolong(1, UINT64_MAX, 60) == NAMES_OK && prolong(69, 0, -5) == NAMES_OK);
    assert_true(token_end(UINT64_MAX) == 70 && token_end(0) == 0);
    assert_true(prolong(70, 0, 70) == NAMES_OK && items_count(names_row(names, ROW_ATTACHED)) == notes);
    for (uint64_t id = 0; id <= NAMES_TOKENS_MAX; id++)
        assert_int_equal(prolong(70, id, id == 9 ? 80 : 90), NAMES_OK);
    assert_true(token_end(9) == 0 && token_end(0) == 90 && token_end(NAMES_TOKENS_MAX) == 90);
    assert_false(names_has_pending(names));
    rig.delivery.level = LEVEL_TOKEN_USES - 1;
    assert_int_equal(prolong(70, 9, 99), NAMES_MALFORMED);
}

/* As the etcd front does it. The note's key lies in `room`. */
static struct names_compare_note compare_in_advance(struct names_compare compare, char room[16])
{
    struct names_compare_note note = {.oldest = names->state.numbers.revision, .newest = names->state.numbers.revision};
    for (bool goes_on = true; goes_on; compare.key = note.next) {
        assert_true(names_compose_compare(&rig.command, &compare));
        struct wire piece = {.rest = deliver(true).rest};
        struct span next = wire_bytes(&piece);
        goes_on = wire_u8(&piece) != 0;
        note.next = span_of(next.size > 0 ? memcpy(room, next.data, next.size) : room, next.size);
    }
    return note;
}

/* The outcome must be the one without the note. Only with it, the work must be little. */
static bool succeeds(const struct names_compare *compare, const struct names_compare_note *note, bool is_quick)
{
    bool outcomes[2];
    for (int noted = 0; noted < 2; noted++) {
        struct names_writer writer = names_begin_kv(&rig.command);
        names_write_txn(&writer, &(struct names_txn){.compares = 1});
        names_write_compare(&writer, compare);
        assert_true(names_end(&writer) && (!noted || names_add_note(&rig.command, note)));
        outcomes[noted] = result_of(noted && is_quick ? deliver(false) : rig_deliver(&rig, false)).succeeded;
    }
    assert_int_equal(outcomes[0], outcomes[1]);
    return outcomes[0];
}

static void put_value(const char *key, struct span value)
{
    assert_true(names_compose_put(&rig.command, &(struct names_put){span_string(key), value, .lease = 0}));
    (void)deliver(false);
}

static void a_range_is_compared_in_advance_and_again_where_it_changed(void **state)
{
    (void)state;
    const struct names_compare same = {first, behind, NAMES_VALUE, NAMES_EQUAL, .value = first};
    char room[16];
    struct names_compare_note note = compare_in_advance(same, room);
    assert_true(succeeds(&same, &note, true));
    put_value("other", behind);
    put_value("k10000+", first);
    assert_true(succeeds(&same, &note, true));
    put_value("k19000", behind);
    assert_false(succeeds(&same, &note, true));

    note = compare_in_advance(same, room);
    assert_true(span_equal(note.next, span_string("k19000")));
    assert_false(succeeds(&same, &note, true));
    put_value("k19000", first);
    assert_true(succeeds(&same, &note, true));
    put_value("k00001+", behind);
    assert_true(names_compose_compact(&rig.command, names->state.numbers.revision));
    names->grace_ms = 0;
    (void)deliver(false);
    assert_false(succeeds(&same, &note, false));

    put_value("k00001+", first);
    note = compare_in_advance(same, room);
    assert_true(names_compose_delete(&rig.command, &(struct names_delete){.key = first, .end = behind}));
    (void)deliver(false);
    assert_false(succeeds(&same, &note, true)); /* no key has no value */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_range_is_deleted_at_once_and_in_steps, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_lease_is_revoked_at_once_and_in_steps, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_pending_deletion_adds_no_search_for_each_key_of_a_lease, set_up, tear_down),
        cmocka_unit_test_setup_teardown(watches_of_other_keys_pass_a_pending_range, set_up, tear_down),
        cmocka_unit_test_setup_teardown(watches_of_other_keys_pass_a_dead_lease, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_keys_of_a_lease_are_listed_in_steps, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_range_is_compared_in_advance_and_again_where_it_changed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(leases_are_listed_in_steps, set_up, tear_down),
        cmocka_unit_test_setup_teardown(large_leases_expire_one_after_the_other, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_command_that_has_waited_in_vain_changes_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(nothing_goes_in_steps_at_an_older_level, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_latest_end_of_a_token_is_kept_until_it_passes_or_is_displaced, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(the_signers_that_were_added_last_are_kept, set_up, tear_down)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
