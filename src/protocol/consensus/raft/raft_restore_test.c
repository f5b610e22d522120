/* Restart: records that were superseded before the checkpoint, and lie behind it, are no damage; and whose part a
 * checkpoint holds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "contract/command.h"
#include "protocol/consensus/raft/raft_internal.h"
#include "testing/protocol_driver.h"

static void begin(struct driver_member *restart)
{
    *restart = (struct driver_member){.spec = driver_spec(&raft_protocol, 2, 3, 0), .memory = {NULL, malloc, free}};
    restart->spec.k = 1;
    restart->spec.tuning.log_entries_max = 64;
    driver_member_create(restart, 1);
}

static void restore_part_of(struct driver_member *restart, enum part_origin origin, uint64_t last_index,
                            uint64_t base_index, uint64_t keep_from)
{
    const struct raft_part part = {.node = 2,
                                   .last_index = last_index,
                                   .last_term = 2,
                                   .sequence = 2,
                                   .term = 2,
                                   .base_index = base_index,
                                   .base_term = 2};
    uint8_t bytes[MESSAGE_HEAD_SIZE_MAX];
    struct span tail;
    size_t size = message_encode(&raft_part_type, &part, bytes, &tail);
    struct event event = {.kind = EVENT_RESTORE};
    event.restore = (struct event_restore){
        .kind = RESTORE_PART, .position = keep_from, .index = last_index, .part = {bytes, size}, .origin = origin};
    restart->last_position = keep_from - 1;
    driver_member_step(restart, &event);
}

static void restore_part(struct driver_member *restart, uint64_t last_index, uint64_t base_index, uint64_t keep_from)
{
    restore_part_of(restart, PART_OWN, last_index, base_index, keep_from);
}

/* A no-op covers one index; a longer entry needs a bundle of as many commands. */
static void restore_entry(struct driver_member *restart, uint64_t term, uint64_t index, uint32_t count)
{
    static uint8_t bundle[1024];
    size_t size = 0;
    if (count > 1) {
        struct bundle header = {.node = 3, .count = count, .incarnation = 1, .first_number = index, .level = 1};
        memset(bundle, 0, sizeof bundle);
        bundle_header_write(bundle, &header);
        size = BUNDLE_HEADER_SIZE + (size_t)count * COMMAND_HEADER_SIZE;
    }
    const struct raft_entry entry = {
        .term = term, .index = index, .count = count, .origin = count > 1 ? 3 : 0, .bundle = {bundle, size}};
    struct event event = {.kind = EVENT_RESTORE};
    event.restore = (struct event_restore){.kind = RESTORE_RECORD,
                                           .type = RAFT_ENTRY,
                                           .position = ++restart->last_position,
                                           .body = &entry,
                                           .record_size = 36 + size};
    driver_member_step(restart, &event);
}

static void superseded_entries_across_the_base_are_no_damage(void **state)
{
    (void)state;
    struct driver_member restart;
    begin(&restart);
    restore_part(&restart, 94, 81, 44);
    restore_entry(&restart, 1, 76, 4);
    restore_entry(&restart, 1, 80, 5); /* reaches across 81, where an entry of term 2 ends */
    restore_entry(&restart, 1, 85, 5); /* follows nothing that is kept */
    restore_entry(&restart, 2, 77, 5);
    restore_entry(&restart, 2, 82, 4);
    restore_entry(&restart, 2, 86, 9);
    restore_entry(&restart, 2, 95, 4);
    struct event start = {.kind = EVENT_START};
    start.start = (struct event_start){.kind = START_RESTARTED, .incarnation = 9, .position = restart.last_position};
    driver_member_step(&restart, &start);
    struct member_status status;
    raft_protocol.status(restart.self, &status);
    assert_true(status.voter);
    assert_int_equal(raft_term(restart.self), 2);
    assert_int_equal(raft_last_index(restart.self), 98);
    assert_null(raft_protocol.check(restart.self));
    driver_member_free(&restart);
}

/* Another survivor may have an entry of term 3 at index 95, which must not win over what term 4 has committed. */
static void a_recovery_gets_all_entries_with_the_term_of_the_last(void **state)
{
    (void)state;
    struct driver_member restart;
    struct effect_deliver next;
    uint64_t cursor = 0, count = 0;
    begin(&restart);
    restore_part(&restart, 94, 81, 44);
    restore_entry(&restart, 2, 82, 13);
    restore_entry(&restart, 2, 95, 2);
    restore_entry(&restart, 4, 97, 1);
    for (; raft_protocol.undelivered(restart.self, &cursor, &next); count++)
        assert_int_equal(next.tag, 4);
    assert_int_equal(count, 2);
    driver_member_free(&restart);
}

static bool has_undelivered(const struct driver_member *restart)
{
    return raft_protocol.undelivered(restart->self, &(uint64_t){0}, &(struct effect_deliver){0});
}

/* The entries that replaced these were executed and checkpointed before the own disk had them. */
static void a_recovery_gets_no_entries_that_the_checkpoint_has_superseded(void **state)
{
    (void)state;
    struct driver_member restart;
    begin(&restart);
    restore_part(&restart, 94, 81, 44);
    restore_entry(&restart, 2, 82, 10);
    restore_entry(&restart, 2, 92, 5); /* reaches across the checkpoint */
    assert_false(has_undelivered(&restart));
    driver_member_free(&restart);
}

static void an_entry_that_does_not_follow_is_damage(void **state)
{
    (void)state;
    struct driver_member restart;
    begin(&restart);
    restore_part(&restart, 94, 81, 44);
    restore_entry(&restart, 2, 82, 13);
    restore_entry(&restart, 2, 97, 2);
    struct event start = {.kind = EVENT_START};
    start.start = (struct event_start){.kind = START_RESTARTED, .incarnation = 9, .position = restart.last_position};
    driver_member_step(&restart, &start);
    struct member_status status;
    raft_protocol.status(restart.self, &status);
    assert_false(status.voter);
    driver_member_free(&restart);
}

/* The log says after which checkpoint it goes on, and there is an older one or none: what the lost one stood for is not
 * here, and may have been acknowledged. */
static void a_log_without_its_checkpoint_is_damage(void **state)
{
    (void)state;
    for (int older = 0; older < 2; older++) {
        struct driver_member restart;
        begin(&restart);
        if (older)
            restore_part(&restart, 94, 81, 44);
        const struct raft_base base = {.index = 1000, .term = 2};
        struct event event = {.kind = EVENT_RESTORE};
        event.restore = (struct event_restore){.kind = RESTORE_RECORD,
                                               .type = RAFT_BASE,
                                               .position = ++restart.last_position,
                                               .body = &base,
                                               .record_size = 24};
        driver_member_step(&restart, &event);
        restore_entry(&restart, 2, 1001, 4);
        assert_false(has_undelivered(&restart));
        struct event start = {.kind = EVENT_START};
        start.start =
            (struct event_start){.kind = START_RESTARTED, .incarnation = 9, .position = restart.last_position};
        driver_member_step(&restart, &start);
        struct member_status status;
        raft_protocol.status(restart.self, &status);
        assert_false(status.voter);
        assert_int_equal(raft_last_index(restart.self), older ? 94 : 0);
        assert_null(raft_protocol.check(restart.self));
        driver_member_free(&restart);
    }
}

static void restore_hard_state(struct driver_member *restart, uint64_t sequence, uint64_t term)
{
    const struct raft_hard_state hard = {.sequence = sequence, .term = term};
    struct event event = {.kind = EVENT_RESTORE};
    event.restore = (struct event_restore){.kind = RESTORE_RECORD,
                                           .type = RAFT_HARD_STATE,
                                           .position = ++restart->last_position,
                                           .body = &hard,
                                           .record_size = 41};
    driver_member_step(restart, &event);
}

/* One line of a restart: what lies behind a checkpoint up to index 9 whose part says sequence 2, term 2, nobody voted
 * for, and that all before index `base` is gone; and what the member makes of it. */
struct told {
    enum part_origin origin;
    uint64_t base;
    struct {
        uint64_t sequence, term;
        uint32_t voted_for;
        uint8_t flags; /* sequence 0: an entry of that term at index 10; a gap where that is 0 too */
    } records[5];
    uint64_t term; /* of the member then */
    uint32_t voted_for;
    bool voter;
};

static void restore_told(struct driver_member *restart, const struct told *told)
{
    restore_part_of(restart, told->origin, 9, told->base, 5);
    for (size_t i = 0; i < 5 && (told->records[i].sequence | told->records[i].term | told->records[i].flags) != 0;
         i++) {
        const struct raft_hard_state hard = {.sequence = told->records[i].sequence,
                                             .term = told->records[i].term,
                                             .voted_for = told->records[i].voted_for,
                                             .flags = told->records[i].flags,
                                             .last_index = 9,
                                             .last_term = 2};
        struct event event = {.kind = EVENT_RESTORE};
        event.restore = (struct event_restore){.kind = hard.term == 0 ? RESTORE_GAP : RESTORE_RECORD,
                                               .type = RAFT_HARD_STATE,
                                               .position = restart->last_position + 1,
                                               .body = &hard,
                                               .record_size = 41};
        if (hard.sequence == 0 && hard.term != 0) {
            restore_entry(restart, hard.term, 10, 1);
            continue;
        }
        restart->last_position++;
        driver_member_step(restart, &event);
    }
    struct event start = {.kind = EVENT_START};
    start.start = (struct event_start){.kind = START_RESTARTED, .incarnation = 9, .position = restart->last_position};
    driver_member_step(restart, &start);
}

enum { REC = CONSENSUS_RECOVERING, LOSS = CONSENSUS_AFTER_LOSS | CONSENSUS_RECOVERING, GAP = 255 };
#define LIFE (UINT64_C(1) << 32) /* by which a loss raises the sequence */
#define ENTRY(term) {0, term, 0, 0}
#define NOTHING {0, 0, 0, 0}

static const struct told restarts[] = {
    /* The own part: what is older than it lies behind it, too. */
    {PART_OWN, 9, {NOTHING}, 2, 0, true},
    {PART_OWN, 5, {{1, 1, 1, 0}, {2, 2, 0, 0}}, 2, 0, true},
    {PART_OWN, 5, {{2, 2, 0, 0}, {3, 2, 3, 0}}, 2, 3, true},
    /* An adopted one, though it has the own name: only the records count, and one must be there. */
    {PART_ADOPTED, 5, {{1, 2, 3, 0}}, 2, 3, true},
    {PART_ADOPTED, 5, {{1, 7, 3, 0}, ENTRY(7)}, 7, 3, true},
    {PART_ADOPTED, 5, {{1, 7, 3, REC}}, 7, 3, false},
    {PART_ADOPTED, 5, {NOTHING}, 2, 0, false},
    {PART_ADOPTED, 5, {ENTRY(2)}, 2, 0, false},
    /* Untold. Another record comes first: it is the own one. */
    {PART_UNTOLD, 5, {ENTRY(2), {1, 1, 1, 0}}, 2, 0, true},
    /* Nothing comes: that is all there was, or it was not on this disk, or the disk lost it. */
    {PART_UNTOLD, 9, {NOTHING}, 2, 0, true},
    {PART_UNTOLD, 5, {NOTHING}, 2, 0, false},
    /* A hard state comes: what either tells holds, the own one's last words torn or not. */
    {PART_UNTOLD, 5, {{1, 1, 1, 0}}, 2, 0, true},
    {PART_UNTOLD, 5, {{1, 2, 3, 0}}, 2, 3, true},
    {PART_UNTOLD, 5, {{3, 7, 3, 0}, ENTRY(7)}, 7, 3, true},
    {PART_UNTOLD, 5, {{1, 7, 3, 0}, ENTRY(7)}, 7, 3, true},
    /* It was filled, or was not yet. */
    {PART_UNTOLD, 5, {{1, 7, 3, REC}, {2, 7, 3, 0}}, 7, 3, true},
    {PART_UNTOLD, 5, {{1, 7, 3, REC}, {2, 8, 0, REC}}, 8, 0, false},
    /* It was not, and voted nevertheless after a restart: by the part's word. */
    {PART_UNTOLD, 5, {{1, 7, 3, REC}, {3, 7, 1, 0}, {4, 8, 0, 0}}, 8, 0, false},
    /* It had been, and did not vote after a restart: by the part's word, or since that did not know of term 7. */
    {PART_UNTOLD, 5, {{1, 7, 3, 0}, {3, 7, 0, REC}, {4, 8, 0, REC}}, 8, 0, true},
    {PART_UNTOLD, 5, {{1, 7, 3, 0}, ENTRY(7), {LIFE + 3, 7, 0, LOSS}}, 7, 3, true},
    {PART_UNTOLD, 5, {{1, 7, 3, 0}, ENTRY(7), {LIFE + 3, 7, 0, LOSS}, {LIFE + 4, 8, 0, REC}}, 8, 0, true},
    /* Then it went on from less; and was filled, or was not yet. */
    {PART_UNTOLD, 5, {{1, 7, 3, 0}, {LIFE + 3, 7, 0, LOSS}, ENTRY(7)}, 7, 3, false},
    {PART_UNTOLD, 5, {{1, 7, 3, 0}, {LIFE + 3, 7, 0, LOSS}, ENTRY(7), {LIFE + 4, 7, 3, 0}}, 7, 3, true},
    /* A loss that is there to see was one. */
    {PART_UNTOLD, 5, {{1, 7, 3, 0}, {0, 0, 0, GAP}, {LIFE + 3, 7, 0, LOSS}}, 7, 0, false},
    {PART_UNTOLD, 5, {{LIFE + 3, 7, 0, LOSS}}, 7, 0, false},
};

static void what_lies_behind_a_part_tells_whose_it_is(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof restarts / sizeof restarts[0]; i++) {
        struct driver_member restart;
        struct member_status status;
        begin(&restart);
        restore_told(&restart, &restarts[i]);
        raft_protocol.status(restart.self, &status);
        if (status.voter != restarts[i].voter || status.term != restarts[i].term ||
            raft_voted_for(restart.self) != restarts[i].voted_for)
            fail_msg("restart %zu: term %u, vote %u, voter %d", i, (unsigned)status.term, raft_voted_for(restart.self),
                     status.voter);
        assert_null(raft_protocol.check(restart.self));
        driver_member_free(&restart);
    }
}

static void no_content(void *context, struct canon *out, uint64_t position)
{
    (void)context;
    (void)out;
    (void)position;
}

static size_t write_canonical(const struct driver_member *member, uint8_t *bytes, size_t capacity)
{
    static const uint32_t places[] = {0, 1, 2};
    struct canon out = {.bytes = bytes,
                        .capacity = capacity,
                        .member_count = 3,
                        .places = places,
                        .members = member->spec.members,
                        .record = no_content,
                        .written = member->last_position};
    raft_protocol.canonical(member->self, &out);
    assert_false(out.overflow);
    return out.size;
}

/* The canonical state of a member whose disk has an entry and hard states in that order: 'e', 'h'. */
static size_t canonical_of(const char *records, uint8_t *bytes, size_t capacity)
{
    struct driver_member restart;
    begin(&restart);
    uint64_t left = 0;
    for (const char *record = records; *record != 0; record++)
        left += *record == 'h';
    uint64_t term = 3 - left; /* whatever their number, the last one is of term 2 */
    for (const char *record = records; *record != 0; record++) {
        if (*record == 'h')
            restore_hard_state(&restart, term, term);
        else
            restore_entry(&restart, 1, 1, 1);
        term += *record == 'h';
    }
    size_t size = write_canonical(&restart, bytes, capacity);
    driver_member_free(&restart);
    return size;
}

/* A leader sends entries in one message whose records follow one another: whether the next entry will do so is part of
 * what it decides by. How many hard states came before is not. */
static void what_lies_behind_the_last_entry_is_canonical(void **state)
{
    (void)state;
    uint8_t alone[4096], behind_two[4096], before_another[4096];
    size_t size = canonical_of("he", alone, sizeof alone);
    assert_int_equal(canonical_of("hhe", behind_two, sizeof behind_two), size);
    assert_int_equal(canonical_of("heh", before_another, sizeof before_another), size);
    assert_memory_equal(alone, behind_two, size);
    assert_memory_not_equal(alone, before_another, size);
}

/* It decides by them when it may vote again. */
static void the_answers_to_a_member_that_forgot_are_canonical(void **state)
{
    (void)state;
    static const struct refill changes[] = {
        {.answers = 1},     {.highest.round = 1},       {.highest.node = 1},       {.leader_ballot.round = 1},
        {.leader_last = 1}, {.target_ballot.round = 1}, {.target_ballot.node = 1}, {.leader_ballot.node = 1},
        {.target = 1}};
    uint8_t before[4096], after[4096];
    struct driver_member restart;
    begin(&restart);
    driver_member_step(&restart,
                       &(struct event){.kind = EVENT_START, .start = {.kind = START_AMNESIAC, .incarnation = 1}});
    struct raft *raft = restart.self;
    size_t size = write_canonical(&restart, before, sizeof before);
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        raft->common.refill = changes[i];
        assert_int_equal(write_canonical(&restart, after, sizeof after), size);
        assert_memory_not_equal(before, after, size);
    }
    raft->common.refill = (struct refill){0};
    assert_int_equal(write_canonical(&restart, after, sizeof after), size);
    assert_memory_equal(before, after, size);
    driver_member_free(&restart);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(superseded_entries_across_the_base_are_no_damage),
        cmocka_unit_test(a_recovery_gets_all_entries_with_the_term_of_the_last),
        cmocka_unit_test(a_recovery_gets_no_entries_that_the_checkpoint_has_superseded),
        cmocka_unit_test(an_entry_that_does_not_follow_is_damage),
        cmocka_unit_test(what_lies_behind_a_part_tells_whose_it_is),
        cmocka_unit_test(a_log_without_its_checkpoint_is_damage),
        cmocka_unit_test(what_lies_behind_the_last_entry_is_canonical),
        cmocka_unit_test(the_answers_to_a_member_that_forgot_are_canonical),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
