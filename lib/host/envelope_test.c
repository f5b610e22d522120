/* Envelopes: what is sealed opens, with that key alone, unchanged and once. */
#include "lib/host/envelope.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct sealer one, other;
static uint8_t bytes[128];

static size_t seal(struct sealer *sealer)
{
    const struct span body[STATION_DATAGRAM_PARTS] = {span_string("a sec"), {0}, span_string("ret")};
    struct parts parts = envelope_seal(sealer, ENVELOPE_DATAGRAM, (struct life){7, 99}, body);
    size_t size = 0;
    for (int i = 0; i < ENVELOPE_PARTS; size += parts.list[i++].size)
        if (parts.list[i].size > 0)
            memcpy(bytes + size, parts.list[i].data, parts.list[i].size);
    assert_int_equal(size, parts.size);
    return size;
}

static void it_opens_with_the_same_key_alone(void **state)
{
    (void)state;
    const char *keys[] = {"", "sixteen bytes, 1", "sixteen bytes, 2"};
    for (int i = 0; i < 9; i++) {
        assert_true(sealer_init(&one, span_string(keys[i / 3])) && sealer_init(&other, span_string(keys[i % 3])));
        size_t size = seal(&one);
        assert_int_equal(memcmp(bytes + ENVELOPE_HEAD_SIZE, "a secret", 8) != 0, one.keyed);
        struct envelope opened;
        const char *cause = envelope_open(&other, bytes, size, &opened);
        assert_int_equal(cause == NULL, i / 3 == i % 3);
        if (cause == NULL)
            assert_true(span_equal(opened.body, span_string("a secret")) && opened.kind == ENVELOPE_DATAGRAM &&
                        opened.sender.node == 7 && opened.sender.incarnation == 99);
    }
}

static void any_change_to_a_sealed_one_is_noticed(void **state)
{
    (void)state;
    assert_true(sealer_init(&one, span_string("sixteen bytes, 1")));
    struct envelope opened;
    size_t size = seal(&one);
    for (size_t bit = 0; bit < 8 * size; bit++) {
        seal(&one);
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        assert_non_null(envelope_open(&one, bytes, size, &opened));
    }
    for (size_t cut = 0; cut < size; cut++) {
        seal(&one);
        store_u32(bytes, (uint32_t)cut);
        assert_non_null(envelope_open(&one, bytes, cut, &opened));
    }
}

static void a_number_is_fresh_once(void **state)
{
    (void)state;
    struct freshness freshness = {0};
    const struct {
        uint64_t number;
        bool fresh;
    } steps[] = {{5000, true}, {5000, false}, {5002, true}, {5001, true}, {5001, false}, {6023, true}, {5000, false},
                 {5003, true}, {4999, false}, {6025, true}, {6024, true}, {9000, true},  {7977, true}, {7976, false}};
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
        assert_int_equal(freshness_take(&freshness, steps[i].number), steps[i].fresh);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_opens_with_the_same_key_alone),
        cmocka_unit_test(any_change_to_a_sealed_one_is_noticed),
        cmocka_unit_test(a_number_is_fresh_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
