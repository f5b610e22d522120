/* For the tests of scripts: commands with a source among their words. */
#ifndef LOCKSTEP_SERVICE_KV_SCRIPT_TEST_H
#define LOCKSTEP_SERVICE_KV_SCRIPT_TEST_H

#include "service/kv/kv_test.h"

/* As kv_test_run, but the word @ stands for the source, and line ends stay as they are. */
static inline const char *script_test_run(struct kv_test *test, const char *line, const char *source)
{
    const struct command_spec *spec = kv_test_spec(line);
    uint32_t count = kv_test_words(line) - 1;
    buffer_clear(&test->command);
    (void)command_begin(&test->command, spec->op, 0, count);
    for ((void)kv_test_word(&line); count > 0; count--) {
        struct span word = kv_test_word(&line);
        command_argument(&test->command, kv_argument_is(word, "@") ? span_string(source) : word);
    }
    command_end(&test->command, 0);
    kv_test_deliver(test, spec->kind == COMMAND_READ);
    buffer_append(&test->reply, "", 1);
    return (const char *)test->reply.data;
}

static inline void expect_part(struct kv_test *test, const char *line, const char *source, const char *part)
{
    const char *answer = script_test_run(test, line, source);
    if (strstr(answer, part) == NULL)
        fail_msg("%s with %s: no '%s' in %s", line, source, part, answer);
}

#endif
