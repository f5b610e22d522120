/* Bitmaps, bit fields and LCS; the fast ways beside naive ones. */
#include "base/test_seed.h"
#include "service/kv/kv_test.h"

enum { TEXT_SIZE = 200 };

static long long number_of(struct kv_test *t, const char *line)
{
    const char *answer = kv_test_run(t, line);
    assert_int_equal(answer[0], ':');
    return atoll(answer + 1);
}

static void test_counts_and_positions_beside_an_array(void **state)
{
    (void)state;
    enum { BITS = 1024 };
    struct kv_test *t = kv_test_start();
    struct random random;
    bool bits[BITS] = {false};
    char line[64];
    random_seed(&random, test_seed("kv_bits_test"));
    expect(t, "SETBIT k 1023 0", ":0|");
    for (unsigned step = 0; step < 300; step++) {
        int at = (int)random_below(&random, BITS), first = (int)random_below(&random, BITS);
        int last = (int)random_between(&random, first, BITS - 1), count = 0, position = -1;
        snprintf(line, sizeof line, "SETBIT k %d %d", at, step % 8 == 0);
        assert_int_equal(number_of(t, line), bits[at]);
        bits[at] = step % 8 == 0;
        for (int i = first; i <= last; i++)
            if (bits[i] && count++ == 0)
                position = i;
        snprintf(line, sizeof line, "BITCOUNT k %d %d BIT", first, last - BITS);
        assert_int_equal(number_of(t, line), count);
        snprintf(line, sizeof line, "BITPOS k 1 %d %d BIT", first, last);
        assert_int_equal(number_of(t, line), position);
        expect(t, "BITOP NOT inverse k", ":128|");
        snprintf(line, sizeof line, "BITPOS inverse 0 %d %d BIT", first, last);
        assert_int_equal(number_of(t, line), position);
    }
    kv_test_free(t);
}

static void test_counts_long_strings(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    expect(t, "SETBIT zeros 7999 0", ":0|");
    expect(t, "BITOP NOT k zeros", ":1000|");
    expect(t, "BITCOUNT k", ":8000|");
    expect(t, "SETBIT zeros 6150 1", ":0|");
    expect(t, "BITPOS zeros 1 3 -1 BIT", ":6150|");
    expect(t, "BITPOS zeros 1 3 6149 BIT", ":-1|");
    expect(t, "BITPOS k 0", ":8000|");
    expect(t, "SETRANGE k 120 the-quick-brown-fox", ":1000|"); /* 83 of its 152 bits are set */
    expect(t, "BITCOUNT k 120 138", ":83|");
    expect(t, "BITCOUNT k", ":7931|");
    expect(t, "BITCOUNT k 3 -6 BIT", ":7923|");
    kv_test_free(t);
}

static void test_long_strings_beside_single_bytes(void **state)
{
    (void)state;
    enum { SIZE = 1200 };
    static const char *const names[] = {"AND", "OR", "XOR"};
    struct kv_test *t = kv_test_start();
    struct random random;
    random_seed(&random, test_seed("kv_bits_test"));
    for (unsigned step = 0; step < 150; step++) {
        char texts[2][SIZE + 1] = {0}, line[2 * SIZE + 64];
        for (size_t i = 0; i < 2; i++)
            for (size_t at = 1 + random_below(&random, SIZE); at-- > 0;)
                texts[i][at] = (char)random_between(&random, 'a', 'z');
        snprintf(line, sizeof line, "MSET a %s b %s", texts[0], texts[1]);
        expect(t, line, "+OK|");
        snprintf(line, sizeof line, "BITOP %s c a b", names[step % 3]);
        size_t size = (size_t)number_of(t, line), first = random_below(&random, size);
        const uint8_t *result = entry_value(kv_store_find(t->kv, 0, span_string("c")).entry).data;
        int ones = 0;
        for (size_t at = 0; at < size; at++) {
            int a = texts[0][at], b = texts[1][at];
            assert_int_equal(result[at], step % 3 == 0 ? a & b : step % 3 == 1 ? a | b : a ^ b);
            ones += at >= first ? __builtin_popcount(result[at]) : 0;
        }
        snprintf(line, sizeof line, "BITCOUNT c %zu -1", first);
        assert_int_equal(number_of(t, line), ones);
    }
    kv_test_free(t);
}

static void test_bitop_pads_with_zeros(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    expect(t, "MSET a 33333333333 b 555555555", "+OK|");
    expect(t, "BITOP AND c a b", ":11|");
    expect(t, "BITCOUNT c", ":27|");
    expect(t, "BITOP OR a a none b", ":11|");
    expect(t, "GET a", "$11|77777777733|");
    expect(t, "BITOP XOR a none", ":0|");
    expect(t, "EXISTS a", ":0|");
    kv_test_free(t);
}

static void test_fields_overflow(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    expect(t, "BITFIELD k SET u8 0 1 GET u8", "-ERR syntax error|");
    expect(t, "BITFIELD k SET u8 0 1 SET u8 4294967295 1", "-" KV_ERROR_SIZE "|");
    expect(t, "BITFIELD_RO k SET u8 0 1", "-ERR BITFIELD_RO only supports the GET subcommand|");
    expect(t, "EXISTS k", ":0|");
    expect(t, "BITFIELD k SET i5 #1 15 INCRBY i5 5 1 GET u5 5 OVERFLOW FAIL INCRBY i5 5 -1", "*4|:0|:-16|:16|_|");
    expect(t, "BITFIELD l SET i64 3 9223372036854775807 OVERFLOW SAT INCRBY i64 3 9 OVERFLOW WRAP INCRBY i64 3 1",
           "*3|:0|:9223372036854775807|:-9223372036854775808|");
    uint64_t version = kv_store_version(t->kv, 0, span_string("l"));
    expect(t, "SETBIT l 3 1", ":1|");
    assert_int_equal(kv_store_version(t->kv, 0, span_string("l")), version);
    kv_test_free(t);
}

static void set_random_text(struct kv_test *t, struct random *random, char key, char text[TEXT_SIZE])
{
    char line[TEXT_SIZE + 8];
    memset(text, 0, TEXT_SIZE);
    for (int64_t at = random_between(random, 1, TEXT_SIZE - 1); at-- > 0;)
        text[at] = (char)('a' + random_below(random, 4));
    snprintf(line, sizeof line, "SET %c %s", key, text);
    expect(t, line, "+OK|");
}

static int naive_length(const char *a, const char *b)
{
    int row[TEXT_SIZE] = {0};
    for (; *a != '\0'; a++) {
        for (int j = 0, diagonal = 0; b[j] != '\0'; j++) {
            int above = row[j + 1];
            row[j + 1] = *a == b[j] ? diagonal + 1 : above > row[j] ? above : row[j];
            diagonal = above;
        }
    }
    return row[strlen(b)];
}

static void test_lcs_beside_the_whole_table(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    struct random random;
    char a[TEXT_SIZE], b[TEXT_SIZE];
    random_seed(&random, test_seed("kv_bits_test"));
    for (unsigned round = 0; round < 100; round++) {
        set_random_text(t, &random, 'a', a);
        set_random_text(t, &random, 'b', b);
        int length = naive_length(a, b);
        assert_int_equal(number_of(t, "LCS a b LEN"), length);
        const char *common = kv_test_run(t, "LCS a b");
        assert_int_equal(naive_length(common, a), length);
        assert_int_equal(naive_length(common, b), length);
    }
    expect(t, "MSET a lockstep b l-step", "+OK|");
    expect(t, "LCS a b IDX MINMATCHLEN 2 WITHMATCHLEN", "%2|$7|matches|*1|*3|*2|:4|:7|*2|:2|:5|:4|$3|len|:5|");
    expect(t, "LCS none a", "$0||");
    expect(t, "SETRANGE a 12000 x", ":12001|");
    assert_non_null(strstr(kv_test_run(t, "LCS a a"), "-ERR String too long"));
    kv_test_free(t);
}

/* Only a count that is asked for twice between changes can come from the cache. */
static void test_a_remembered_count_follows_its_value(void **)
{
    static const char *const steps[][2] = {
        {"PFADD h a", ":1|"},
        {"PFADD h b", ":2|"},
        {"PFADD other x y z", ":2|"},
        {"RENAME other h", ":3|"},
        {"SWAPDB 0 1", ":0|"},
        {"PFADD h a", ":1|"},
        {"SWAPDB 0 1", ":3|"},
        {"EVAL redis.call('PFCOUNT','h');redis.call('PFADD','h','a');return(redis.call('PFCOUNT','h')) 0", ":4|"},
        {"SETRANGE h 0 x", "-WRONGTYPE Key is not a valid HyperLogLog string value.|"},
        {"DEL h", ":0|"},
    };
    struct kv_test *t = kv_test_start();
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        const char *answer = kv_test_run(t, steps[i][0]);
        if (steps[i][0][0] == 'E')
            assert_string_equal(answer, steps[i][1]);
        expect(t, "PFCOUNT h", steps[i][1]);
        uint64_t work = t->usage.work;
        expect(t, "PFCOUNT h", steps[i][1]);
        assert_int_equal(t->usage.work, work);
    }
    kv_test_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_counts_and_positions_beside_an_array),
        cmocka_unit_test(test_counts_long_strings),
        cmocka_unit_test(test_long_strings_beside_single_bytes),
        cmocka_unit_test(test_bitop_pads_with_zeros),
        cmocka_unit_test(test_fields_overflow),
        cmocka_unit_test(test_a_remembered_count_follows_its_value),
        cmocka_unit_test(test_lcs_beside_the_whole_table),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
