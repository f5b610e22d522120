/* Loans between two groups whose hash keys differ. The test plays the front.
 *
 * A third service has the hash key of the group that is examined, and makes the same value by commands. */
#include "contract/reply_read.h"
#include "service/kv/tx/tx_loan_words.h"
#include "service/kv/tx/tx_test.h"

enum { FLAGS = TX_LOANS | TX_RECORDS, COMMAND_BYTES = 64 << 10 };

static struct {
    struct group owner, host;
    struct kv_test *like_owner, *like_host;
    uint32_t transaction;
    unsigned pieces;
    struct buffer needs, parcel, piece;
} rig;

static struct kv_test *start(uint64_t hash_key)
{
    struct kv_test *test = kv_test_start();
    test->spec.hash_key[0] = hash_key;
    test->kv->command_max = COMMAND_BYTES;
    return test;
}

static int set_up(void **)
{
    memset(&rig, 0, sizeof rig);
    group_join(&rig.owner, AWAY, start(1));
    group_join(&rig.host, HOME, start(2));
    rig.like_owner = start(1);
    rig.like_host = start(2);
    rig.needs.heap = rig.parcel.heap = rig.piece.heap = rig.like_host->other;
    return 0;
}

static int tear_down(void **)
{
    kv_test_free(rig.owner.test);
    kv_test_free(rig.host.test);
    kv_test_free(rig.like_owner);
    kv_test_free(rig.like_host);
    return 0;
}

/* The step must succeed. Puts the parcel of its answer into `out`. */
static void step(struct group *group, uint32_t flags, struct span parcel, const char *lines, struct buffer *out)
{
    encode_step(group->test, (struct step){.id = rig.transaction, .flags = FLAGS | TX_FIRST | flags, .parcel = parcel},
                lines);
    kv_test_deliver(group->test, false);
    if (group->test->reply.data[0] != '*')
        fail_msg("%s: %s", lines, kv_test_text(group->test));
    struct span rest = resp_elements(buffer_span(&group->test->reply)), last = {0};
    while (rest.size > 0)
        last = resp_content(resp_next(&rest));
    buffer_clear(out);
    assert_true(buffer_append(out, last.data, last.size));
}

/* Of the values in rig.parcel, at most so many pieces each. */
static void carry(struct group *from, struct group *to, unsigned pieces_max)
{
    struct span rest = buffer_span(&rig.parcel);
    for (struct tx_parcelled item, piece; tx_parcel_next(&rest, &item);) {
        uint8_t fetch[1 + LOAN_POSITION_SIZE] = {LOAN_FETCH};
        bool is_due = loan_word_of(item.value) == LOAN_VALUE && loan_has_mark(item.value, LOAN_IN_PIECES);
        for (unsigned count = 0; is_due && count < pieces_max; count++, rig.pieces++) {
            buffer_clear(&rig.piece);
            assert_true(tx_parcel_add(&rig.piece, (struct tx_parcelled){item.db, item.key, {fetch, sizeof fetch}}));
            step(from, TX_HOST, buffer_span(&rig.piece), "", &rig.piece);
            assert_true(tx_parcel_next(&(struct span){rig.piece.data, rig.piece.size}, &piece));
            memcpy(fetch + 1, piece.value.data + 2, LOAN_POSITION_SIZE);
            is_due = !loan_has_mark(piece.value, LOAN_IS_LAST);
            step(to, TX_HOST, buffer_span(&rig.piece), "", &rig.piece);
        }
    }
}

static void add_need(struct span need)
{
    assert_true(tx_parcel_add(&rig.needs, (struct tx_parcelled){0, span_string("k"), need}));
}

static void lend(void)
{
    step(&rig.owner, TX_LEND, buffer_span(&rig.needs), "", &rig.parcel);
}

/* Runs the commands at the host with the owner's key k, of which rig.needs tells, and commits. */
static void borrow(const char *lines)
{
    lend();
    carry(&rig.owner, &rig.host, UINT32_MAX);
    step(&rig.host, TX_HOST, buffer_span(&rig.parcel), lines, &rig.parcel);
    carry(&rig.host, &rig.owner, UINT32_MAX);
    assert_true(buffer_append(&rig.needs, rig.parcel.data, rig.parcel.size));
    step(&rig.owner, TX_RETURN | TX_PREPARE, buffer_span(&rig.needs), "", &rig.parcel);
    step(&rig.host, TX_DECIDE, (struct span){0}, "", &rig.parcel);
    tell(&rig.owner, rig.transaction++, TX_COMMIT);
    buffer_clear(&rig.needs);
}

static void expect_same(struct kv_test *test, const char *key, struct kv_test *like, const char *like_key)
{
    const struct spot spots[] = {kv_store_find(test->kv, 0, span_string(key)),
                                 kv_store_find(like->kv, 0, span_string(like_key))};
    const struct entry *found = spots[0].entry, *wanted = spots[1].entry;
    assert_true(found != nullptr && wanted != nullptr);
    assert_true(found->type == wanted->type && found->encoding == wanted->encoding);
    assert_int_equal(entry_deadline_ms(found), entry_deadline_ms(wanted));
    assert_true(found->type != TYPE_STRING || span_equal(entry_value(found), entry_value(wanted)));
    const struct items row = entry_items(test->kv, found), like_row = entry_items(like->kv, wanted);
    assert_int_equal(items_count(&row), items_count(&like_row));
    for (uint64_t rank = 0; rank < items_count(&row); rank++) {
        const struct item item = items_at(&row, rank), like_item = items_at(&like_row, rank);
        assert_true(span_equal(item.key, like_item.key) && span_equal(item.value, like_item.value));
    }
}

static void run_beside(const char *line)
{
    struct kv_test *const tests[] = {rig.owner.test, rig.like_owner, rig.like_host};
    for (size_t i = 0; i < 3; i++) {
        tests[i]->index = rig.like_host->index; /* a queue's messages contain it */
        assert_int_not_equal(kv_test_run(tests[i], line)[0], '-');
    }
}

/* Each # in the form stands for the number of the round. */
static void fill(const char *form, unsigned count)
{
    for (unsigned round = 1; round <= count; round++) {
        char line[256], *to = line;
        for (const char *from = form; *from != '\0'; from++)
            to += *from == '#' ? sprintf(to, "%u", round) : sprintf(to, "%c", *from);
        run_beside(line);
    }
}

static void each_type_goes_there_and_back(void **state)
{
    static const char *const forms[] = {
        "APPEND k some-text-#", "RPUSH k element-#", "SADD k member-#",
        "SADD k #",             "ZADD k -# member-#", "HSET k field-# value-#",
        "XADD k # field value", "QUEUE.PUT k body-#", "HSETEX k EXAT 4000000000# FIELDS 1 field-# value"};
    static const unsigned counts[] = {3, 150, 600, 5000};
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        for (size_t j = 0; j < sizeof counts / sizeof *counts; j++) {
            fill(forms[i], counts[j]);
            run_beside("EXPIREAT k 4000000000");
            add_need(span_of((uint8_t[]){NEED_WHOLE}, 1));
            borrow("RENAME k here");
            expect_same(rig.host.test, "here", rig.like_host, "k");
            expect(rig.owner.test, "EXISTS k", ":0|");
            add_need(span_of((uint8_t[]){NEED_PRESENCE}, 1));
            borrow("RENAME here k");
            expect_same(rig.owner.test, "k", rig.like_owner, "k");
            assert_true(counts[j] == 3 ? rig.pieces == 0 : counts[j] < 5000 || rig.pieces >= 4);
            assert_int_equal(tear_down(state) + set_up(state), 0);
        }
    }
}

static void an_excerpt_of_a_set_finds_its_members(void **)
{
    char long_member[101] = {0}, need[128], line[256];
    fill("SADD k member-#", 600);
    memset(long_member, 'x', sizeof long_member - 1); /* so that the excerpt is indexed too */
    (void)snprintf(line, sizeof line, "SADD k %s", long_member);
    run_beside(line);
    for (unsigned i = 0; i <= 40; i++)
        add_need(span_of(need, (size_t)(i == 0 ? sprintf(need, "%c%s", NEED_MEMBER, long_member)
                                               : sprintf(need, "%cmember-%u", NEED_MEMBER, 580 + i))));
    borrow("SMOVE k here member-581;SMOVE k here member-600;SMOVE k here member-601;SADD k member-620");
    expect(rig.host.test, "SMEMBERS here", "~2|$10|member-581|$10|member-600|");
    expect(rig.like_owner, "SREM k member-581 member-600", ":2|");
    expect(rig.like_owner, "SADD k member-620", ":1|");
    expect_same(rig.owner.test, "k", rig.like_owner, "k");
    assert_int_equal(rig.pieces, 0);
}

static void excerpts_of_sorted_sets_and_lists_lose_what_is_popped(void **)
{
    static const char *const cases[][3] = {{"ZADD k # member-#", "ZPOPMIN k 7", "ZPOPMAX k 2"},
                                           {"RPUSH k element-#", "LPOP k 7", "RPOP k 2"}};
    for (size_t i = 0; i < 2; i++) {
        char lines[64];
        run_beside("DEL k");
        fill(cases[i][0], 5000);
        add_need(span_of((uint8_t[]){NEED_ENDS, 20, 0, 0, 0, 10, 0, 0, 0}, 9));
        (void)snprintf(lines, sizeof lines, "%s;%s", cases[i][1], cases[i][2]);
        borrow(lines);
        (void)kv_test_run(rig.like_owner, cases[i][1]);
        (void)kv_test_run(rig.like_owner, cases[i][2]);
        expect_same(rig.owner.test, "k", rig.like_owner, "k");
    }
    assert_int_equal(rig.pieces, 0);
}

static void pieces_that_were_never_used_do_not_mix_with_later_ones(void **)
{
    fill("HSET k field-# value-#", 5000);
    add_need(span_of((uint8_t[]){NEED_WHOLE}, 1));
    lend();
    carry(&rig.owner, &rig.host, 2);
    borrow("COPY k here");
    expect_same(rig.host.test, "here", rig.like_host, "k");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(each_type_goes_there_and_back),
        TEST(an_excerpt_of_a_set_finds_its_members),
        TEST(excerpts_of_sorted_sets_and_lists_lose_what_is_popped),
        TEST(pieces_that_were_never_used_do_not_mix_with_later_ones),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
