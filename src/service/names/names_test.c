/* What the model of names_model_test.c leaves out: time, memory, limits, imports, restores and bad bytes. */
#include <stdio.h>
#include <stdlib.h>

#include "base/random.h"
#include "base/test_seed.h"
#include "service/commands.h"
#include "service/names/names_testing.h"

enum { MIB = 1 << 20 };
static const struct span ALL = {(const uint8_t *)"", 1};
static uint8_t filler[NAMES_REQUEST_BYTES_MAX];
static struct rig rig;

static int set_up(void **state)
{
    (void)state;
    rig_open(&rig, NULL);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    rig_close(&rig);
    return 0;
}

static void compose_put(uint32_t number, size_t size, int64_t lease)
{
    char key[48];
    snprintf(key, sizeof key, "/registry/pods/default/pod-%08x", number * 2654435761u);
    assert_true(names_compose_put(
        &rig.command, &(struct names_put){.key = span_string(key), .value = span_of(filler, size), .lease = lease}));
}

static enum names_error put(uint32_t number, size_t size, int64_t lease)
{
    compose_put(number, size, lease);
    return rig_deliver(&rig, false).error;
}

static struct names_answer delete_all(void)
{
    assert_true(names_compose_delete(&rig.command, &(struct names_delete){.key = ALL, .end = ALL}));
    return rig_deliver(&rig, false);
}

static void compact(int64_t revision)
{
    assert_true(names_compose_compact(&rig.command, revision));
    assert_int_equal(rig_deliver(&rig, false).error, NAMES_OK);
}

static struct names_answer watch_from(int64_t revision)
{
    assert_true(names_compose_events(&rig.command, &(struct names_watch){.key = ALL, .end = ALL, .from = revision}));
    return rig_deliver(&rig, true);
}

static struct names_lease lease_answer(bool read)
{
    struct names_answer answer = rig_deliver(&rig, read);
    struct names_lease lease;
    assert_true(answer.error == NAMES_OK && names_take_lease(&answer.rest, &lease));
    return lease;
}

static struct names_lease grant_lease(int64_t id, int64_t ttl)
{
    assert_true(names_compose_lease_grant(&rig.command, id, ttl));
    return lease_answer(false);
}

static int64_t seconds_left(int64_t id)
{
    assert_true(names_compose_lease_time(&rig.command, id, false));
    return lease_answer(true).ttl;
}

static uint64_t key_count(void)
{
    return names_service.item_count(rig.self);
}

static struct span checkpoint(void)
{
    struct buffer bytes = {.heap = rig.outer_heap};
    names_service.checkpoint_begin(rig.self);
    while (names_service.checkpoint_next(rig.self, &bytes, 4096)) {
    }
    names_service.checkpoint_end(rig.self);
    return buffer_span(&bytes);
}

static void a_watch_from_a_compaction_sees_a_put_that_its_transaction_deleted(void **state)
{
    (void)state;
    struct names_events events;
    struct names_event event;
    struct names_writer writer = names_begin_kv(&rig.command);
    names_write_txn(&writer, &(struct names_txn){.successes = 2});
    names_write_put(&writer, &(struct names_put){.key = span_string("a"), .value = span_string("brief")});
    names_write_delete(&writer, &(struct names_delete){.key = ALL, .end = ALL});
    assert_true(names_end(&writer));
    int64_t revision = rig_deliver(&rig, false).revision;
    assert_true(names_compose_put(&rig.command, &(struct names_put){.key = span_string("a"), .value = ALL}));
    assert_int_equal(rig_deliver(&rig, false).error, NAMES_OK);
    compact(revision);
    rig_wait(&rig, 1000 * 1000);
    struct names_answer answer = watch_from(revision);
    assert_true(names_take_events(&answer.rest, &events) && names_take_event(&answer.rest, &event));
    assert_true(event.kv.mod_revision == revision && span_equal(event.kv.value, span_string("brief")));
    compact(revision + 1);
    rig_wait(&rig, 1000 * 1000);
    assert_int_equal(items_count(names_row(rig.self, ROW_PAST)), 0);
}

/* ---- leases ---- */

static void a_lease_ends_on_time_and_takes_its_keys_in_one_revision(void **state)
{
    (void)state;
    struct names_events events;
    int64_t id = grant_lease(0, 10).id;
    assert_true(id > 0 && put(1, 1, id) == NAMES_OK && put(2, 1, id) == NAMES_OK && put(3, 1, 0) == NAMES_OK);
    rig_wait(&rig, 6500);
    assert_int_equal(seconds_left(id), 3);
    assert_true(names_compose_lease_renew(&rig.command, id));
    assert_int_equal(lease_answer(false).ttl, 10);
    rig_wait(&rig, 9999);
    assert_int_equal(key_count(), 3);
    rig_wait(&rig, 1);
    struct names_answer answer = watch_from(5);
    assert_true(key_count() == 1 && answer.revision == 5 && names_take_events(&answer.rest, &events));
    assert_int_equal(events.count, 2);
    assert_true(seconds_left(id) == -1 && rig.tick_at_ns == SERVICE_NO_TICK);
    assert_true(names_compose_lease_renew(&rig.command, id));
    assert_int_equal(lease_answer(false).ttl, 0);
}

static void a_lease_is_revoked_as_of_a_revision_only_if_no_key_was_put_since(void **state)
{
    (void)state;
    int64_t id = grant_lease(0, 10).id;
    assert_true(put(1, 1, id) == NAMES_OK && put(2, 1, id) == NAMES_OK && put(3, 1, 0) == NAMES_OK);
    assert_true(names_compose_lease_revoke_as_of(&rig.command, id, 2));
    assert_true(rig_deliver(&rig, false).error == NAMES_LEASE_CHANGED && key_count() == 3);
    assert_true(names_compose_lease_revoke_as_of(&rig.command, id, 3));
    assert_true(rig_deliver(&rig, false).error == NAMES_OK && key_count() == 1);
}

static void leases_have_limits_and_are_listed_in_order(void **state)
{
    (void)state;
    struct names_lease first, second;
    uint32_t count;
    assert_int_equal(grant_lease(7, NAMES_TTL_MAX).ttl, NAMES_TTL_MAX);
    assert_int_equal(rig_wait(&rig, 3600 * 1000), 0);
    assert_int_equal(grant_lease(-3, -5).ttl, NAMES_TTL_MIN);
    assert_true(names_compose_lease_grant(&rig.command, 8, NAMES_TTL_MAX + 1));
    assert_int_equal(rig_deliver(&rig, false).error, NAMES_TTL_TOO_LARGE);
    assert_true(names_compose_leases_from(&rig.command, (struct span){0}));
    struct span rest = rig_deliver(&rig, true).rest;
    assert_true(names_take_lease_count(&rest, &count) && count == 2);
    assert_true(names_take_lease(&rest, &first) && names_take_lease(&rest, &second) && rest.size == 0);
    assert_true(first.id == -3 && second.id == 7);
}

/* A client renews its lease when two thirds are left, and needs 100 ms to come back after an outage. */
static bool survives_outage(int64_t ttl, int64_t outage_ms)
{
    int64_t id = grant_lease(0, ttl).id;
    rig_wait(&rig, ttl * 1000 / 3);
    rig.delivery.time_ns += outage_ms * NS_PER_MS;
    rig_wait(&rig, 100);
    bool survives = seconds_left(id) >= 0;
    rig_wait(&rig, ttl * 1000);
    assert_int_equal(seconds_left(id), -1);
    return survives;
}

static void no_lease_runs_out_during_an_outage(void **state)
{
    (void)state;
    for (int64_t ttl = 2; ttl < 100; ttl *= 3)
        for (int64_t outage_ms = 100; outage_ms < 1000000; outage_ms += outage_ms / 4)
            assert_true(survives_outage(ttl, outage_ms));
    rig.spec.rules_off = RULE_LIST(SAFEGUARD_NAMES_OUTAGE);
    assert_false(survives_outage(30, 20000));
}

static void many_leases_end_in_bounded_steps(void **state)
{
    (void)state;
    for (uint32_t i = 1; i <= 1000; i++)
        assert_int_equal(put(i, 1, grant_lease(i, 5).id), NAMES_OK);
    rig_wait(&rig, 4999);
    assert_true(key_count() == 1000 && rig_wait(&rig, 1) > 4 && key_count() == 0);
}

/* ---- memory ---- */

static void grant_memory(uint32_t node, uint64_t bytes)
{
    const struct memory_grant grant = {
        .bytes = bytes, .share = 8 * MIB, .scratch = MIB, .answers = names_service.memory(rig.self)->wanted_index};
    assert_true(names_service.grant(&grant, &rig.command));
    rig.delivery.origin = node;
    assert_int_equal(rig_deliver(&rig, false).error, NAMES_OK);
}

static bool is_deferred(void)
{
    return span_equal(rig_deliver_raw(&rig, false), span_string(SERVICE_DEFERRED));
}

/* As access/await.c hands a deferred command in again. */
static void wrap(uint32_t left_ms)
{
    struct buffer inner = rig.command;
    uint8_t times[8] = {0};
    store_u32(times + 4, left_ms);
    rig.command = (struct buffer){.heap = inner.heap};
    size_t at = command_begin(&rig.command, OP_TX_AWAIT, 0, 2);
    assert_true(command_argument(&rig.command, span_of(times, 8)) &&
                command_argument(&rig.command, buffer_span(&inner)));
    command_end(&rig.command, at);
}

static void a_write_waits_for_the_grants_of_a_quorum(void **state)
{
    (void)state;
    for (uint32_t node = 1; node <= 3; node++)
        grant_memory(node, MIB);
    compose_put(1, 2 * MIB, 0);
    assert_true(is_deferred() && names_service.memory(rig.self)->wanted_bytes > 2 * MIB);
    grant_memory(1, 4 * MIB);
    compose_put(1, 2 * MIB, 0);
    wrap(100);
    assert_true(is_deferred());
    compose_put(1, 2 * MIB, 0);
    wrap(0);
    assert_true(rig_deliver(&rig, false).error == NAMES_NO_SPACE && key_count() == 0);
    grant_memory(2, 4 * MIB);
    compose_put(1, 2 * MIB, 0);
    wrap(100);
    assert_true(rig_deliver(&rig, false).error == NAMES_OK && key_count() == 1);

    compose_put(2, 3 * MIB, 0);
    assert_true(is_deferred());
    grant_memory(1, 4 * MIB);
    grant_memory(2, 4 * MIB);
    assert_int_equal(put(2, 3 * MIB, 0), NAMES_NO_SPACE);
    assert_int_equal(put(2, 10, 0), NAMES_OK);
}

/* The put is handed in again for as long as it is deferred. */
static enum names_error put_patiently(uint32_t number, size_t size)
{
    struct names_answer answer;
    for (compose_put(number, size, 0); is_deferred(); compose_put(number, size, 0))
        assert_true(rig_wait(&rig, 0) > 0);
    assert_true(names_answer_open(buffer_span(&rig.reply), &answer));
    return answer.error;
}

static void the_history_makes_room_for_puts(void **state)
{
    (void)state;
    rig.spec.tuning.service_bytes_max = MIB;
    for (uint32_t i = 0; i < 5000; i++) {
        assert_int_equal(put_patiently(i % 10, 1000), NAMES_OK);
        struct names_answer now = watch_from(INT64_MAX);
        assert_true(names_service.bytes_used(rig.self) <= MIB && (i < 400 || now.revision - now.compacted > 400));
    }
    int64_t compacted = watch_from(INT64_MAX).compacted;
    assert_int_equal(put(0, 2 * MIB, 0), NAMES_NO_SPACE);
    assert_true(compacted > 4000 && watch_from(INT64_MAX).compacted == compacted); /* it would not have helped */
}

static void the_history_leaves_half_of_the_memory_to_others(void **state)
{
    (void)state;
    for (uint32_t node = 1; node <= 3; node++)
        grant_memory(node, 8 * MIB);
    uint64_t most = 0;
    for (uint32_t i = 0; i < 1000; i++) {
        assert_int_equal(put(0, 20000, 0), NAMES_OK);
        most = names_service.bytes_used(rig.self) > most ? names_service.bytes_used(rig.self) : most;
        rig_wait(&rig, 0);
    }
    assert_in_range(most, 4 * MIB, 4 * MIB + 100000);
}

static void the_history_gives_way_to_a_lower_grant(void **state)
{
    (void)state;
    for (rig.delivery.level = LEVEL_RESERVES - 1; rig.delivery.level <= LEVEL_RESERVES; rig.delivery.level++) {
        for (uint32_t node = 1; node <= 3; node++)
            grant_memory(node, 8 * MIB);
        for (uint32_t i = 0; i < 80; i++)
            assert_int_equal(put(0, 20000, 0), NAMES_OK);
        grant_memory(1, MIB);
        rig_wait(&rig, 0);
        assert_int_equal(names_service.bytes_used(rig.self) <= MIB, rig.delivery.level == LEVEL_RESERVES);
        assert_true(names_service.bytes_used(rig.self) > MIB / 2);
    }
}

static void grant_limit(uint32_t node, uint64_t data_max)
{
    const struct memory_grant grant = {.bytes = 8 * MIB, .share = 8 * MIB, .scratch = MIB, .data_max = data_max};
    assert_true(names_service.grant(&grant, &rig.command));
    rig.delivery.origin = node;
    assert_int_equal(rig_deliver(&rig, false).error, NAMES_OK);
}

static void a_member_that_is_down_does_not_keep_an_old_limit(void **state)
{
    (void)state;
    for (uint32_t node = 1; node <= 3; node++)
        grant_limit(node, MIB);
    grant_limit(1, 4 * MIB);
    assert_int_equal(put(0, 2 * MIB, 0), NAMES_NO_SPACE);
    grant_limit(2, 4 * MIB);
    assert_true(put(0, 2 * MIB, 0) == NAMES_OK && put(1, 3 * MIB, 0) == NAMES_NO_SPACE);
}

static bool has_alarm(void)
{
    struct names_status status;
    assert_true(names_compose_status(&rig.command));
    struct names_answer answer = rig_deliver(&rig, true);
    assert_true(names_take_status(&answer.rest, &status));
    return status.refuses;
}

static void a_refused_put_raises_the_alarm_until_it_would_fit(void **state)
{
    (void)state;
    rig.spec.tuning.service_bytes_max = MIB;
    rig.delivery.level = LEVEL_RESERVES - 1;
    assert_true(put(0, 600000, 0) == NAMES_OK && put(1, 600000, 0) == NAMES_NO_SPACE && !has_alarm());
    rig.delivery.level = LEVEL_RESERVES;
    assert_true(put(1, 600000, 0) == NAMES_NO_SPACE && has_alarm());
    assert_true(put(2, 10, 0) == NAMES_OK && has_alarm());
    rig_wait(&rig, 11000);
    assert_true(has_alarm() && put(2, 10, 0) == NAMES_OK && !has_alarm());
    assert_true(put(1, 600000, 0) == NAMES_NO_SPACE && has_alarm());
    assert_true(delete_all().error == NAMES_OK && !has_alarm());
}

static void a_full_group_deletes_and_compacts_and_then_writes_again(void **state)
{
    (void)state;
    rig.spec.tuning.service_bytes_max = MIB;
    uint32_t count = 0;
    while (put_patiently(count, 20) == NAMES_OK)
        count++;
    uint64_t full = names_service.bytes_used(rig.self), digest = names_service.digest(rig.self);
    assert_true(count > 3000 && full <= MIB && put(count, 20, 0) == NAMES_NO_SPACE);
    assert_int_equal(names_service.digest(rig.self), digest);
    struct names_answer answer = delete_all();
    assert_true(answer.error == NAMES_OK && names_service.bytes_used(rig.self) <= full);
    compact(answer.revision);
    assert_true(names_service.bytes_used(rig.self) > full / 2 && rig_wait(&rig, 0) > 4); /* not all at once */
    assert_int_equal(put(0, 20, 0), NAMES_OK);
    compact(answer.revision + 1);
    rig_wait(&rig, 0);
    while (names_service.tidy(rig.self)) {
    }
    assert_true(names_service.bytes_used(rig.self) < 400 && heap_used(rig.heap) < 16 << 10);
}

/* NAMES_KEYS=1000000 measures that many. */
static void a_key_takes_little_more_memory_than_is_counted(void **state)
{
    (void)state;
    uint32_t count = getenv("NAMES_KEYS") != NULL ? (uint32_t)atoi(getenv("NAMES_KEYS")) : 20000;
    for (uint32_t i = 0; i < count; i++)
        assert_int_equal(put(i, 100, 0), NAMES_OK);
    printf("%u keys of 35 bytes with values of 100 take %zu bytes each, history included\n", count,
           heap_extent(rig.heap) / count);
    assert_true(heap_used(rig.heap) < names_service.bytes_used(rig.self) / 8 * 9);
}

static void a_checkpoint_is_given_up_rather_than_double_the_memory(void **state)
{
    (void)state;
    struct service_memory *memory = names_service.memory(rig.self);
    for (uint32_t i = 0; i < 2000; i++)
        assert_int_equal(put(i, 100, 0), NAMES_OK);
    memory->heap_max = heap_used(rig.heap) / 4 * 5;
    names_service.checkpoint_begin(rig.self);
    for (uint32_t i = 0; i < 400; i++)
        assert_int_equal(put(i, 100, 0), NAMES_OK);
    assert_true(memory->checkpoint_given_up);
    names_service.checkpoint_end(rig.self);
    assert_true(!memory->checkpoint_given_up && key_count() == 2000);
}

static void a_large_answer_is_built_only_where_it_is_awaited(void **state)
{
    (void)state;
    assert_true(put(1, MIB, 0) == NAMES_OK && put(2, 1, 0) == NAMES_OK);
    rig.delivery.unawaited = true;
    assert_true(names_compose_delete(&rig.command, &(struct names_delete){.key = ALL, .end = ALL, .prev_kv = true}));
    assert_true(service_left_unbuilt(rig_deliver_raw(&rig, false)) && key_count() == 0);
}

/* ---- limits and bad bytes ---- */

/* `outer` transactions that have `inner` such ranges each. */
static enum names_error nested_ranges(uint32_t outer, uint32_t inner, const struct names_range *range)
{
    struct names_writer writer = names_begin_kv(&rig.command);
    names_write_txn(&writer, &(struct names_txn){.successes = outer});
    for (uint32_t i = 0; i < outer; i++) {
        names_write_txn(&writer, &(struct names_txn){.successes = inner});
        for (uint32_t k = 0; k < inner; k++)
            names_write_range(&writer, range);
    }
    assert_true(names_end(&writer));
    return rig_deliver(&rig, true).error;
}

static void requests_beyond_the_limits_are_refused(void **state)
{
    (void)state;
    const struct names_range one = {.key = ALL}, all = {.key = ALL, .end = ALL, .max_mod_revision = 1};
    assert_int_equal(nested_ranges(128, 0, &one), NAMES_OK);
    assert_int_equal(nested_ranges(129, 0, &one), NAMES_TOO_MANY_OPS);
    assert_int_equal(nested_ranges(28, 100, &one), NAMES_OK);
    assert_int_equal(nested_ranges(28, 101, &one), NAMES_TOO_MANY_OPS);
    assert_int_equal(nested_ranges(64, 64, &one), NAMES_TOO_MANY_OPS);
    for (uint32_t i = 0; i < 1000; i++)
        assert_int_equal(put(i, 1, 0), NAMES_OK);
    assert_int_equal(nested_ranges(2, 10, &all), NAMES_OK);
    assert_int_equal(nested_ranges(40, 40, &all), NAMES_TOO_MANY_OPS);
    assert_int_equal(nested_ranges(1, 1, &(struct names_range){.end = ALL}), NAMES_EMPTY_KEY);
    assert_int_equal(nested_ranges(1, 1, &(struct names_range){.key = ALL, .sort_order = 256}), NAMES_INVALID_SORT);
    assert_int_equal(put(0, NAMES_REQUEST_BYTES_MAX, 0), NAMES_TOO_LARGE);
    assert_true(names_compose_put(&rig.command, &(struct names_put){.key = ALL, .value = ALL, .ignore_value = true}));
    assert_int_equal(rig_deliver(&rig, false).error, NAMES_VALUE_PROVIDED);
    assert_true(names_compose_put(&rig.command, &(struct names_put){.key = ALL, .lease = 1, .ignore_lease = true}));
    assert_int_equal(rig_deliver(&rig, false).error, NAMES_LEASE_PROVIDED);
    compose_put(0, 1, 0);
    assert_int_equal(rig_deliver(&rig, true).error, NAMES_MALFORMED);
}

static void damaged_commands_are_answered_and_damaged_checkpoints_refused(void **state)
{
    (void)state;
    struct random dice;
    random_seed(&dice, test_seed("names_test"));
    for (uint32_t i = 0; i < 20000; i++) {
        struct names_writer writer = names_begin_kv(&rig.command);
        names_write_txn(&writer, &(struct names_txn){.compares = 1, .successes = 2, .failures = 1});
        names_write_compare(&writer, &(struct names_compare){.key = ALL});
        names_write_range(&writer, &(struct names_range){.key = ALL, .end = ALL, .limit = 2});
        names_write_put(&writer, &(struct names_put){.key = ALL, .value = ALL});
        names_write_delete(&writer, &(struct names_delete){.key = ALL});
        assert_true(names_end(&writer));
        size_t head = COMMAND_HEADER_SIZE + ARGUMENT_HEADER_SIZE;
        for (uint64_t k = random_below(&dice, 3); k > 0; k--) {
            size_t at = head + random_below(&dice, rig.command.size - head);
            rig.command.data[at] = (uint8_t)(1u << random_below(&dice, 9));
        }
        if (i % 4 == 0) {
            rig.command.size = head + 8 * random_below(&dice, 7);
            store_u16(rig.command.data + 4, (uint16_t)(NAMES_OP_KV + random_below(&dice, 12)));
            assert_true(names_end(&writer));
        }
        (void)rig_deliver(&rig, i % 7 == 0);
        if (i % 500 == 0) {
            compact(put(0, 1, 0) == NAMES_OK ? watch_from(INT64_MAX).revision : 0);
            rig_wait(&rig, 0);
        }
    }
    struct span bytes = checkpoint();
    for (size_t size = 0; size < bytes.size; size += 1 + size / 16)
        assert_false(rig_restore(&rig, span_of(bytes.data, size), 100));
    assert_false(rig_restore(&rig, span_of(filler, 1000), 100));
    assert_true(rig_restore(&rig, bytes, 1));
}

/* ---- imports, restores and slices ---- */

static struct names_answer load(int64_t revision, struct names_kv kv)
{
    struct names_writer writer = names_begin_load(&rig.command, revision);
    names_write_kv(&writer, &kv);
    assert_true(names_end(&writer));
    return rig_deliver(&rig, false);
}

static void an_import_keeps_the_numbers_of_its_keys(void **state)
{
    (void)state;
    struct names_kv kv = {.key = ALL, .value = ALL, .create_revision = 5, .mod_revision = 90, .version = 7, .lease = 4};
    struct names_kv found;
    struct names_result result;
    assert_int_equal(load(100, kv).error, NAMES_LEASE_NOT_FOUND);
    grant_lease(4, 5);
    assert_int_equal(load(89, kv).error, NAMES_MALFORMED);
    struct names_answer answer = load(100, kv);
    assert_true(answer.error == NAMES_OK && answer.revision >= 100 && watch_from(2).error == NAMES_COMPACTED);
    assert_int_equal(load(100, kv).error, NAMES_COMPACTED);
    assert_true(names_compose_range(&rig.command, &(struct names_range){.key = ALL}));
    answer = rig_deliver(&rig, true);
    assert_true(names_take_result(&answer.rest, &result) && names_take_kv(&result.kvs, &found));
    assert_true(found.create_revision == 5 && found.mod_revision == 90 && found.version == 7 && found.lease == 4);
    rig_wait(&rig, 5000);
    assert_int_equal(key_count(), 0);
}

static void refound(int64_t now_ns)
{
    uint8_t time[8];
    store_u64(time, (uint64_t)now_ns);
    size_t at = command_begin(&rig.command, NAMES_OP_REFOUND, 0, 1);
    assert_true(command_argument(&rig.command, span_of(time, sizeof time)));
    command_end(&rig.command, at);
    assert_int_equal(rig_deliver(&rig, false).error, NAMES_OK);
}

static void two_restores_of_one_backup_share_no_revision(void **state)
{
    (void)state;
    assert_int_equal(put(1, 1, grant_lease(1, 10).id), NAMES_OK);
    rig_wait(&rig, 9000);
    struct span backup = checkpoint();
    refound(rig.delivery.time_ns);
    assert_true(watch_from(3).error == NAMES_COMPACTED && seconds_left(1) == 9);
    for (uint32_t i = 0; i < 100; i++)
        assert_int_equal(put(i, 1, 0), NAMES_OK);
    int64_t reached = watch_from(INT64_MAX).revision;
    assert_true(rig_restore(&rig, backup, 100));
    refound(rig.delivery.time_ns + NS_PER_S);
    assert_true(watch_from(reached + 1).error == NAMES_COMPACTED && key_count() == 1);
}

static void one_slice_differs_where_a_value_does(void **state)
{
    (void)state;
    struct rig other;
    for (uint32_t i = 0; i < 300; i++)
        assert_int_equal(put(i, 50, 0), NAMES_OK);
    struct span bytes = checkpoint();
    ((uint8_t *)(uintptr_t)bytes.data)[bytes.size - 1] ^= 1;
    rig_open(&other, NULL);
    assert_true(rig_restore(&other, bytes, 1000));
    uint32_t slices = 0, differing = 0;
    for (struct service_slice slice = {0}; !slice.is_last; slices++) {
        uint64_t digest = names_service.slice(other.self, slice.next, 1000).digest;
        slice = names_service.slice(rig.self, slice.next, 1000);
        differing += slice.digest != digest;
        assert_true(slice.bytes < 1200);
    }
    assert_true(slices > 30 && differing == 1);
    assert_true(names_service.slice(rig.self, (struct service_place){UINT32_MAX, UINT64_MAX, .offset = 1}, 1).is_last);
    rig_close(&other);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_watch_from_a_compaction_sees_a_put_that_its_transaction_deleted),
        TEST(a_lease_ends_on_time_and_takes_its_keys_in_one_revision),
        TEST(a_lease_is_revoked_as_of_a_revision_only_if_no_key_was_put_since),
        TEST(leases_have_limits_and_are_listed_in_order),
        TEST(no_lease_runs_out_during_an_outage),
        TEST(many_leases_end_in_bounded_steps),
        TEST(a_write_waits_for_the_grants_of_a_quorum),
        TEST(the_history_makes_room_for_puts),
        TEST(the_history_leaves_half_of_the_memory_to_others),
        TEST(the_history_gives_way_to_a_lower_grant),
        TEST(a_member_that_is_down_does_not_keep_an_old_limit),
        TEST(a_refused_put_raises_the_alarm_until_it_would_fit),
        TEST(a_full_group_deletes_and_compacts_and_then_writes_again),
        TEST(a_key_takes_little_more_memory_than_is_counted),
        TEST(a_checkpoint_is_given_up_rather_than_double_the_memory),
        TEST(a_large_answer_is_built_only_where_it_is_awaited),
        TEST(requests_beyond_the_limits_are_refused),
        TEST(damaged_commands_are_answered_and_damaged_checkpoints_refused),
        TEST(an_import_keeps_the_numbers_of_its_keys),
        TEST(two_restores_of_one_backup_share_no_revision),
        TEST(one_slice_differs_where_a_value_does),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
