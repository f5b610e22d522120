/* Rights on ranges against the matching of single keys, for all short patterns and ranges over a few bytes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "access/range_rights.h"
#include "service/kv/call/kv_glob.h"
#include "service/names/names.h"
#include "service/users/user_roles.h"

struct word {
    uint8_t bytes[4];
    size_t size;
};

/* All words of up to that size; returns their count. */
static size_t list_words(struct span alphabet, size_t size_max, struct word *out)
{
    size_t count = 1;
    out[0] = (struct word){.size = 0};
    for (size_t i = 0; out[i].size < size_max; i++) {
        for (size_t j = 0; j < alphabet.size; j++, count++) {
            out[count] = out[i];
            out[count].bytes[out[count].size++] = alphabet.data[j];
        }
    }
    return count;
}

static struct span bytes_of(const struct word *word)
{
    return span_of(word->bytes, word->size);
}

static const struct users no_users;
static struct word keys[156], patterns[156];
enum { SHORT_KEYS = 31 }; /* of up to two bytes */

static bool all_match(struct span pattern, struct span key, struct span end)
{
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
        if (names_range_has(key, end, bytes_of(&keys[i])) && !kv_glob_match(pattern, bytes_of(&keys[i])))
            return false;
    return true;
}

static void a_range_is_allowed_only_if_all_its_keys_are(void **state)
{
    (void)state;
    list_words(span_of("\0ab*\xff", 5), 3, keys);
    size_t pattern_count = list_words(span_string("a*?\\\xff"), 3, patterns);
    for (const struct word *word = patterns + 1; word < patterns + pattern_count; word++) {
        char selectors[32];
        struct span pattern = bytes_of(word);
        snprintf(selectors, sizeof selectors, " ~%.*s\n\n +get\n", (int)pattern.size, (const char *)pattern.data);
        const struct known_user user = {.selectors = span_string(selectors), .all = &no_users};
        bool is_prefix = pattern.size > 1 && pattern.data[0] == 'a' && pattern.data[pattern.size - 1] == '*' &&
                         (pattern.size == 2 || pattern.data[1] == 'a' || pattern.data[1] == 0xff);
        for (size_t i = 1; i < SHORT_KEYS; i++) {
            for (size_t j = 0; j < SHORT_KEYS; j++) {
                struct span key = bytes_of(&keys[i]), end = bytes_of(&keys[j]);
                bool allowed = range_is_allowed(&user, RANGE_READ, key, end);
                assert_true(!allowed || all_match(pattern, key, end));
                /* A plain prefix allows all that it can. */
                if (!allowed && is_prefix && names_range_has(key, end, key))
                    assert_false(all_match(pattern, key, end));
                assert_false(range_is_allowed(&user, RANGE_PUT, key, end));
            }
        }
    }
}

/* Three grants, which may touch or overlap. The keys of three bytes show every gap between shorter ones. */
static void granted_ranges_are_joined(void **state)
{
    (void)state;
    size_t count = list_words(span_of("\0:b\xff", 4), 3, keys);
    uint64_t random = 1;
    for (int round = 0; round < 200; round++) {
        char text[256];
        struct text rules = text_begin(text, sizeof text);
        struct span bounds[6];
        text_add(&rules, "\n\n");
        for (size_t i = 0; i < 6; i++) {
            random = random * 6364136223846793005 + 1442695040888963407;
            bounds[i] = bytes_of(&keys[(i % 2 == 0) + (random >> 33) % 20]);
            text_add(&rules, i % 2 == 1 ? " " : "");
            if (i % 2 == 1)
                roles_print_range(&rules, bounds[i - 1], bounds[i], MAY_READ);
        }
        const struct known_user user = {.text = span_string(text), .all = &no_users};
        for (size_t i = 21; i < 21 * 21; i++) {
            struct span key = bytes_of(&keys[i / 21]), end = bytes_of(&keys[i % 21]);
            bool all = true;
            for (size_t k = 1; k < count; k++) {
                struct span one = bytes_of(&keys[k]);
                all &= !names_range_has(key, end, one) || names_range_has(bounds[0], bounds[1], one) ||
                       names_range_has(bounds[2], bounds[3], one) || names_range_has(bounds[4], bounds[5], one);
            }
            if (names_range_has(key, end, key))
                assert_int_equal(range_is_allowed(&user, RANGE_READ, key, end), all);
            assert_false(range_is_allowed(&user, RANGE_PUT, key, end));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_range_is_allowed_only_if_all_its_keys_are),
                                       cmocka_unit_test(granted_ranges_are_joined)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
