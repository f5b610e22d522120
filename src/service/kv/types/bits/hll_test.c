/* HyperLogLog: Redis' bytes and counts, and strings that only look like one. */
#include "service/kv/types/bits/hll.h"

#include "base/test_seed.h"
#include "service/kv/kv_test.h"
#include "service/kv/types/bits/hll_registers.h"

static void add_elements(struct kv_test *t, const char *key, unsigned from, unsigned to)
{
    for (char line[64]; from < to; from++) {
        snprintf(line, sizeof line, "PFADD %s element%u", key, from);
        assert_int_equal(kv_test_run(t, line)[0], ':');
    }
}

static void test_bytes_and_counts_are_those_of_redis(void **state)
{
    (void)state;
    /* As redis-server 7.0.15 has them. */
    static const struct {
        unsigned elements, count, size, sum;
    } known[] = {{10, 10, 47, 0x55f81e4e}, {1000, 1012, 1924, 0xcd626892}, {20000, 20069, 12304, 0xff60b53e}};
    struct kv_test *t = kv_test_start();
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        add_elements(t, "h", 0, known[i].elements);
        assert_int_equal(atoi(kv_test_run(t, "PFCOUNT h") + 1), known[i].count);
        struct span string = entry_value(kv_store_find(t->kv, 0, span_string("h")).entry);
        unsigned sum = 0;
        for (size_t at = 0; at < string.size; at++)
            sum = sum * 31 + string.data[at];
        assert_int_equal(string.size, known[i].size);
        assert_int_equal(sum, known[i].sum);
    }
    kv_test_free(t);
}

static void test_many_at_once(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    char line[4096] = "PFADD many";
    for (unsigned i = 10; i < 200; i++)
        snprintf(line + strlen(line), sizeof line - strlen(line), " element%u", i);
    add_elements(t, "single", 0, 200);
    add_elements(t, "many", 0, 10);
    expect(t, line, ":1|");
    expect(t, line, ":0|");
    assert_true(span_equal(entry_value(kv_store_find(t->kv, 0, span_string("many")).entry),
                           entry_value(kv_store_find(t->kv, 0, span_string("single")).entry)));
    kv_test_free(t);
}

static void test_unions(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    add_elements(t, "sparse", 0, 6);
    expect(t, "PFMERGE copy sparse none", "+OK|");
    expect(t, "PFADD copy element0 element5", ":0|");
    expect(t, "CONFIGURE hll-sparse-max-bytes 0", "+OK|");
    add_elements(t, "dense", 4, 10);
    expect(t, "STRLEN dense", ":12304|");
    expect(t, "PFCOUNT sparse dense none", ":10|");
    expect(t, "EXPIRE copy 9", ":1|");
    expect(t, "PFMERGE copy dense", "+OK|");
    expect(t, "PFCOUNT copy", ":10|");
    expect(t, "TTL copy", ":9|");
    expect(t, "SETRANGE sparse 99 x", ":100|");
    expect(t, "PFADD sparse x", "-INVALIDOBJ Corrupted HLL object detected|");
    kv_test_free(t);
}

static void test_what_passes_for_sparse_stays_whole(void **state)
{
    (void)state;
    static struct hll hll;
    struct random random;
    random_seed(&random, test_seed("hll_test"));
    for (unsigned step = 0; step < 2000; step++) {
        if (step % 100 == 0)
            hll_open(&hll, (struct span){0}, UINT64_MAX);
        uint8_t *byte = hll.bytes + random_below(&random, hll.size), old = *byte;
        *byte ^= (uint8_t)(1 << random_below(&random, 8));
        if (hll_form(span_of(hll.bytes, hll.size)) != HLL_SPARSE)
            *byte = old;
        /* Crowded at both ends, where runs are joined. */
        struct hll_mark mark = {(unsigned)random_between(&random, -20, 20) % HLL_REGISTERS, 1 + step % 2};
        uint8_t wanted[HLL_REGISTERS] = {0}, found[HLL_REGISTERS] = {0};
        wanted[mark.place] = (uint8_t)mark.value;
        hll_merge(wanted, span_of(hll.bytes, hll.size));
        (void)hll_add(&hll, mark);
        assert_int_equal(hll_form(span_of(hll.bytes, hll.size)), HLL_SPARSE);
        hll_merge(found, span_of(hll.bytes, hll.size));
        assert_int_equal(memcmp(found, wanted, HLL_REGISTERS), 0);
    }
}

static void test_full_registers_count_as_the_greatest_number(void **state)
{
    (void)state;
    uint8_t registers[HLL_REGISTERS];
    memset(registers, 51, sizeof registers);
    assert_int_equal(hll_count_registers(registers), INT64_MAX);
    memset(registers, 63, sizeof registers / 2);
    assert_int_equal(hll_count_registers(registers), INT64_MAX);
}

static void test_vectors_agree_with_single_registers(void **state)
{
    (void)state;
    static struct hll packed, single;
    struct random random;
    random_seed(&random, test_seed("hll_test"));
    for (unsigned range = 1; range <= HLL_VALUE_COUNT; range++) {
        uint8_t registers[HLL_REGISTERS] = {0}, raised[HLL_REGISTERS], wanted[HLL_REGISTERS];
        unsigned having[HLL_VALUE_COUNT], counted[HLL_VALUE_COUNT] = {0};
        uint64_t least = random_below(&random, HLL_VALUE_COUNT - range + 1);
        hll_open(&packed, (struct span){0}, 0);
        single = packed;
        hll_assign(&single, memset(raised, 63, sizeof raised));
        for (unsigned place = 0; place < HLL_REGISTERS; place++) {
            registers[place] = (uint8_t)(least + random_below(&random, range));
            raised[place] = (uint8_t)random_below(&random, HLL_VALUE_COUNT);
            wanted[place] = raised[place] > registers[place] ? raised[place] : registers[place];
            counted[registers[place]]++;
            hll_dense_put(single.bytes, (struct hll_mark){place, registers[place]});
        }
        hll_registers_pack(packed.bytes, registers);
        assert_memory_equal(packed.bytes + HLL_HEAD_SIZE, single.bytes + HLL_HEAD_SIZE, HLL_DENSE_SIZE - HLL_HEAD_SIZE);
        hll_registers_raise(raised, single.bytes);
        assert_memory_equal(raised, wanted, HLL_REGISTERS);
        hll_registers_tally(registers, having);
        assert_memory_equal(having, counted, sizeof having);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bytes_and_counts_are_those_of_redis),
        cmocka_unit_test(test_many_at_once),
        cmocka_unit_test(test_unions),
        cmocka_unit_test(test_vectors_agree_with_single_registers),
        cmocka_unit_test(test_what_passes_for_sparse_stays_whole),
        cmocka_unit_test(test_full_registers_count_as_the_greatest_number),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
