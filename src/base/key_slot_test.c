#include "base/key_slot.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/random.h"
#include "base/test_seed.h"

/* The definition, a bit at a time. */
static uint32_t model(const uint8_t *data, size_t size)
{
    uint32_t crc = 0;
    for (size_t index = 0; index < size; index++) {
        crc ^= (uint32_t)data[index] << 8;
        for (unsigned bit = 0; bit < 8; bit++)
            crc = (crc << 1 ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff;
    }
    return crc % SLOT_COUNT;
}

static void keys_of_all_sizes_have_the_slots_of_the_definition(void **state)
{
    (void)state;
    struct random random;
    random_seed(&random, test_seed("key_slot_test"));
    uint8_t key[41];
    assert_int_equal(slot_of_key((struct span){0}), 0);
    for (size_t round = 0; round < 10000; round++) {
        size_t size = round % sizeof key;
        for (size_t i = 0; i < sizeof key; i++) {
            key[i] = (uint8_t)random_u64(&random);
            key[i] = key[i] == '{' ? 0 : key[i];
        }
        assert_int_equal(slot_of_key(span_of(key, size)), model(key, size));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(keys_of_all_sizes_have_the_slots_of_the_definition)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
