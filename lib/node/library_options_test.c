/* Sentences of the host in the library's words. */
#include "lib/node/library_options.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static void expect(const char *sentence, const char *named)
{
    char out[256];
    library_options_name(out, sizeof out, sentence);
    assert_string_equal(out, named);
}

static void options_become_fields(void **state)
{
    (void)state;
    expect("", "");
    expect("--peers lists node 2 twice", "options.peers lists node 2 twice");
    expect("choose another --data", "choose another options.data");
    expect("with --init --init-without and their numbers", "with options.init options.init_without and their numbers");
    expect("(--peer-listen), '--listen'.", "(options.peer_listen), 'options.listen'.");
    expect("or accept that with --protected-mode no", "or accept that with options.open_to_network");
}

static void other_words_stay(void **state)
{
    (void)state;
    expect("--listener a--data /srv/--data --data-x -- --", "--listener a--data /srv/--data --data-x -- --");
    expect("run `lockstep keys new --id 3` and give --id", "run `lockstep keys new --id 3` and give options.id");
}

static void what_does_not_fit_is_cut(void **state)
{
    char out[16];
    (void)state;
    for (size_t size = 1; size <= sizeof out; size++) {
        memset(out, 'x', sizeof out);
        library_options_name(out, size, "a --peers b, and so on");
        assert_int_equal(strlen(out), size - 1);
        assert_memory_equal(out, "a options.peers b", size - 1);
    }
    library_options_name(NULL, 0, "--peers");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(options_become_fields),
        cmocka_unit_test(other_words_stay),
        cmocka_unit_test(what_does_not_fit_is_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
