/* Recordings: what concerns clients of a group comes back, and a recording of another form says what it is. */
#include "contract/level.h"
#include "node/recording.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/crc32c.h"
#include "base/error.h"
#include "base/heap.h"
#include "testing/node_testing.h"

static uint8_t region[1 << 20] __attribute__((aligned(4096)));
static const uint32_t members[] = {1, 2, 3};

enum { GROUP = 5, CLIENT = 9, VERSION_AT = 8 + 1 + 16 };

static struct group_spec spec_of(uint32_t self)
{
    struct group_spec spec = {.group = GROUP, .name = "some", .self = self, .members = members, .member_count = 3,
                              .protocol = &puppet_protocol, .service = &tally_service};
    spec_defaults(&spec.tuning);
    return spec;
}

static struct node_options options_of(const struct group_spec *spec)
{
    return (struct node_options){.id = spec->self, .groups = spec, .group_count = 1, .seed = 7};
}

static void clients_and_their_requests_come_back(void **state)
{
    (void)state;
    struct heap *heap = heap_init(region, sizeof region);
    struct group_spec spec = spec_of(CLIENT);
    spec.served_by = &puppet_protocol;
    spec.vote = 3;
    struct node_options options = options_of(&spec);
    struct recorder recorder;
    recorder_begin(&recorder, heap, &options, "this build");
    struct node_observer observer = recorder_observer(&recorder);
    struct event event = {.kind = EVENT_REQUEST, .level = LEVEL_SERVED_MIN};
    event.request = (struct event_request){.kind = REQUEST_READ, .origin = CLIENT, .incarnation = 11,
                                           .first_number = 12, .count = 13, .first_incomplete = 14,
                                           .bytes = span_string("bundle")};
    observer.event(observer.context, GROUP, &event);
    observer.stepped(observer.context, GROUP);

    struct recording_head head;
    static struct recording_group groups[RECORDING_GROUPS_MAX];
    char why[200] = "";
    struct span bytes = buffer_span(&recorder.out);
    int64_t begin = recording_open(bytes, &head, groups, why, sizeof why);
    assert_string_equal(why, "");
    assert_true(begin > 0);
    assert_string_equal(groups[0].served_by, "puppet");
    assert_int_equal(groups[0].spec.vote, 3);
    assert_int_equal(groups[0].spec.self, CLIENT);
    size_t at = (size_t)begin;
    struct recording_step step;
    assert_int_equal(recording_next(bytes, &at, &step), RECORDING_STEP);
    assert_int_equal(step.event.level, LEVEL_SERVED_MIN);
    assert_int_equal(step.event.request.origin, CLIENT);
    assert_int_equal(step.event.request.kind, REQUEST_READ);
    assert_int_equal(step.event.request.incarnation, 11);
    assert_int_equal(step.event.request.first_number, 12);
    assert_int_equal(step.event.request.count, 13);
    assert_int_equal(step.event.request.first_incomplete, 14);
    assert_true(span_equal(step.event.request.bytes, span_string("bundle")));
}

/* A client is no member; who is neither learns. */
static void a_client_among_the_members_is_refused(void **state)
{
    (void)state;
    for (int client = 0; client <= 1; client++) {
        struct group_spec spec = spec_of(client != 0 ? 2 : CLIENT);
        spec.served_by = client != 0 ? &puppet_protocol : NULL;
        struct node_options options = options_of(&spec);
        struct recorder recorder;
        recorder_begin(&recorder, heap_init(region, sizeof region), &options, "this build");
        struct recording_head head;
        static struct recording_group groups[RECORDING_GROUPS_MAX];
        char why[200] = "";
        assert_int_equal(recording_open(buffer_span(&recorder.out), &head, groups, why, sizeof why) == ERROR_CORRUPT,
                         client);
    }
}

static void record_turn(const struct node_observer *observer, uint32_t group)
{
    observer->event(observer->context, group, &(struct event){.kind = EVENT_TURN});
    observer->stepped(observer->context, group);
}

/* `renewed` is NULL if the step is not the first of a new core. */
static void expect_step(struct span bytes, size_t *at, uint32_t number, const struct group_spec *renewed)
{
    static struct recording_group group;
    struct recording_step step;
    char why[200];
    assert_int_equal(recording_next(bytes, at, &step), RECORDING_STEP);
    assert_int_equal(step.group, number);
    assert_int_equal(step.renewed.size > 0, renewed != NULL);
    if (renewed == NULL)
        return;
    assert_int_equal(recording_group(step.renewed, &group, why, sizeof why), OK);
    assert_int_equal(group.spec.group, number);
    assert_int_equal(group.spec.instance, renewed->instance);
    assert_int_equal(group.spec.member_count, renewed->member_count);
}

/* The first group changes its members, and then the node gets more groups than a recording holds. */
static void each_new_core_is_described_before_its_first_step(void **state)
{
    (void)state;
    static struct group_spec specs[RECORDING_GROUPS_MAX + 1];
    static struct recording_group groups[RECORDING_GROUPS_MAX];
    const struct group_spec first = spec_of(1);
    const struct node_options options = options_of(&first);
    struct recorder recorder;
    recorder_begin(&recorder, heap_init(region, sizeof region), &options, "this build");
    const struct node_observer observer = recorder_observer(&recorder);
    for (uint32_t i = 0; i <= RECORDING_GROUPS_MAX; i++) {
        specs[i] = first;
        specs[i].group = GROUP + i;
        specs[i].instance = i + 1;
        specs[i].member_count = 2;
        observer.succeeded(observer.context, GROUP + i, &specs[i]);
        record_turn(&observer, GROUP + i);
        record_turn(&observer, GROUP + i);
    }
    struct recording_head head;
    char why[200];
    struct span bytes = buffer_span(&recorder.out);
    int64_t begin = recording_open(bytes, &head, groups, why, sizeof why);
    assert_true(begin > 0);
    size_t at = (size_t)begin;
    for (uint32_t i = 0; i < RECORDING_GROUPS_MAX; i++) {
        expect_step(bytes, &at, GROUP + i, &specs[i]);
        expect_step(bytes, &at, GROUP + i, NULL);
    }
    assert_int_equal(at, bytes.size);
}

static void another_form_names_its_build(void **state)
{
    (void)state;
    struct group_spec spec = spec_of(1);
    struct node_options options = options_of(&spec);
    struct recorder recorder;
    recorder_begin(&recorder, heap_init(region, sizeof region), &options, "lockstep of old");
    uint8_t *item = recorder.out.data;
    assert_int_equal(load_u32(item + VERSION_AT), RECORDING_VERSION);
    store_u32(item + VERSION_AT, RECORDING_VERSION - 1);
    store_u32(item + 4, crc32c(0, item + 8, load_u32(item)));
    struct recording_head head;
    static struct recording_group groups[RECORDING_GROUPS_MAX];
    char why[200] = "";
    assert_int_equal(recording_open(buffer_span(&recorder.out), &head, groups, why, sizeof why), ERROR_VERSION);
    assert_non_null(strstr(why, "form 2"));
    assert_non_null(strstr(why, "lockstep of old"));
}

/* Records one event and reads it back. Its spans lie in `region`. */
static struct event round_trip(struct event event)
{
    const struct group_spec spec = spec_of(1);
    const struct node_options options = options_of(&spec);
    struct recorder recorder;
    recorder_begin(&recorder, heap_init(region, sizeof region), &options, "this build");
    size_t at = recorder.out.size;
    const struct node_observer observer = recorder_observer(&recorder);
    observer.event(observer.context, GROUP, &event);
    observer.stepped(observer.context, GROUP);
    struct recording_step step;
    assert_int_equal(recording_next(buffer_span(&recorder.out), &at, &step), RECORDING_STEP);
    assert_true(step.event.kind == event.kind && step.event.late_ns == event.late_ns);
    return step.event;
}

static void optional_fields_come_back_in_each_combination(void **state)
{
    (void)state;
    for (uint64_t set = 0; set < 16; set++) {
        const struct event_start start = {.position = 9, .doubt_ns = (int64_t)(set & 1), .numbers_from = set & 2};
        struct event got = round_trip((struct event){.kind = EVENT_START, .start = start});
        assert_true(got.start.position == 9 && got.start.doubt_ns == start.doubt_ns);
        assert_int_equal(got.start.numbers_from, start.numbers_from);
        const struct event_stored stored = {.position = 9, .cut = set & 1, .spacing = set & 2, .held_from = set & 4};
        got = round_trip((struct event){.kind = EVENT_STORED, .late_ns = (int64_t)(set & 8), .stored = stored});
        assert_memory_equal(&got.stored, &stored, sizeof stored);
    }
}

static void results_and_checkpoints_come_back(void **state)
{
    (void)state;
    const struct span bytes = span_string("bytes");
    struct event got = round_trip((struct event){.kind = EVENT_RESULT, .result = {.tag = 3, .bytes = bytes}});
    assert_true(got.result.tag == 3 && span_equal(got.result.bytes, bytes));
    const struct event_state adopted = {STATE_ADOPTED, 4, 5, 6, {.size = 7, .digest = {8, 9, 10, 11}}, bytes};
    got = round_trip((struct event){.kind = EVENT_STATE, .state = adopted});
    assert_true(got.state.kind == STATE_ADOPTED && got.state.index == 4 && got.state.position == 5);
    assert_true(got.state.digest == 6 && span_equal(got.state.part, bytes));
    assert_memory_equal(&got.state.seal, &adopted.seal, sizeof adopted.seal);
    const struct event_restore part = {.kind = RESTORE_PART, .origin = PART_GIVEN, .part = bytes};
    got = round_trip((struct event){.kind = EVENT_RESTORE, .restore = part});
    assert_true(got.restore.origin == PART_GIVEN && span_equal(got.restore.part, bytes));
}

static void a_recording_without_memory_ends_after_a_whole_step(void **state)
{
    (void)state;
    const struct group_spec spec = spec_of(1);
    const struct node_options options = options_of(&spec);
    struct recorder recorder;
    recorder_begin(&recorder, heap_init(region, sizeof region), &options, "this build");
    size_t at = recorder.out.size, steps = 0;
    const struct node_observer observer = recorder_observer(&recorder);
    for (; !recorder.full; steps++)
        record_turn(&observer, GROUP);
    record_turn(&observer, GROUP);
    while (--steps > 0)
        expect_step(buffer_span(&recorder.out), &at, GROUP, NULL);
    assert_int_equal(at, recorder.out.size);
}

/* Gives an item another size, and the checksum that goes with it. */
static void reseal(uint8_t *item, uint32_t size)
{
    store_u32(item, size);
    store_u32(item + 4, crc32c(0, item + 8, size));
}

static void a_malformed_head_or_group_is_refused(void **state)
{
    (void)state;
    static struct recording_group groups[RECORDING_GROUPS_MAX];
    const struct group_spec spec = spec_of(1);
    const struct node_options options = options_of(&spec);
    struct recorder recorder;
    struct recording_head head;
    char why[200];
    recorder_begin(&recorder, heap_init(region, sizeof region), &options, "this build");
    uint8_t *item = recorder.out.data;
    uint32_t size = load_u32(item);
    assert_int_equal(recording_group(span_of(item + 8, size), groups, why, sizeof why), ERROR_CORRUPT);
    reseal(item, size - 1);
    assert_int_equal(recording_open(buffer_span(&recorder.out), &head, groups, why, sizeof why), ERROR_CORRUPT);
    assert_string_equal(why, "the head of the recording is malformed");
    reseal(item, 5);
    assert_int_equal(recording_open(buffer_span(&recorder.out), &head, groups, why, sizeof why), ERROR_INVALID);
    assert_string_equal(why, "this is no recording of a node");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(clients_and_their_requests_come_back),
        cmocka_unit_test(a_client_among_the_members_is_refused),
        cmocka_unit_test(each_new_core_is_described_before_its_first_step),
        cmocka_unit_test(another_form_names_its_build),
        cmocka_unit_test(optional_fields_come_back_in_each_combination),
        cmocka_unit_test(results_and_checkpoints_come_back),
        cmocka_unit_test(a_recording_without_memory_ends_after_a_whole_step),
        cmocka_unit_test(a_malformed_head_or_group_is_refused),
    };
    return cmocka_run_group_tests_name("recording", tests, NULL, NULL);
}
