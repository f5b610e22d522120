/* WORKLOAD_ALL reaches what it is meant to: a command that is always refused, or never recorded, would check nothing.
 */
#include "lab/world/world_families.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include <sys/mman.h>

#include "base/time.h"
#include "protocol/registry.h"
#include "service/commands.h"
#include "service/registry.h"

struct heard {
    uint32_t families; /* bits by enum command_group: a command of it succeeded */
    uint32_t undone, served_later;
    uint64_t forms; /* bits: it is in a history, with an answer that shows something */
};

static bool begins(struct span bytes, const char *text)
{
    return bytes.size >= strlen(text) && memcmp(bytes.data, text, strlen(text)) == 0;
}

static void on_answer(void *context, struct world *world, const struct world_answer *answer)
{
    (void)world;
    struct heard *heard = context;
    struct words words;
    assert_true(words_split(answer->request, &words));
    const struct command_spec *spec = command_find(words.list[0]);
    assert_non_null(spec);
    if (answer->kind == WORLD_ANSWER_VALUE && !begins(answer->bytes, "+QUEUED"))
        heard->families |= 1u << spec->group;
    heard->undone += begins(answer->bytes, "-ERR the script went over its budget");
    heard->served_later += spec->op == OP_BLPOP && begins(answer->bytes, "*2") &&
                           answer->answered_ns - answer->asked_ns > 100 * NS_PER_MS;
}

static void run(uint64_t seed, struct heard *heard)
{
    struct world_options options = {.seed = seed,
                                    .protocol = protocol_find("raft"),
                                    .service = service_find("kv"),
                                    .node_count = 1,
                                    .client_count = 8,
                                    .workload = WORKLOAD_ALL,
                                    .time_ns = 40 * NS_PER_S,
                                    .ear = {.context = heard, .answered = on_answer}};
    size_t size = world_region_size(&options), count;
    void *region = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    assert_true(region != MAP_FAILED);
    struct world_result result;
    struct world *world;
    world_run(region, size, &options, &result, &world);
    assert_string_equal(result.sentence, "");
    const struct world_operation *operations = world_history(world, &count);
    for (size_t i = 0; i < count && world_history_whole(world); i++)
        if (operations[i].string.size > 0)
            heard->forms |= UINT64_C(1) << (operations[i].form - families_forms);
    munmap(region, size);
}

static void every_family_and_form_is_answered(void **state)
{
    (void)state;
    struct heard heard = {0};
    for (uint64_t seed = 1; seed <= 3; seed++)
        run(seed, &heard);
    heard.families |= 1u << GROUP_GROUPS | 1u << GROUP_LOCKS; /* they have campaigns of their own */
    for (const struct command_spec *spec = NULL; (spec = command_following(spec)) != NULL;)
        if (spec->kind == COMMAND_UPDATE && (heard.families >> spec->group & 1) == 0)
            fail_msg("nothing of the family of %s succeeded", spec->name);
    for (size_t i = 0; i < families_form_count; i++)
        if (families_forms[i].function != NULL && (heard.forms >> i & 1) == 0)
            fail_msg("no history has an answer to %s", families_forms[i].pattern);
    assert_true(heard.undone > 0 && heard.served_later > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_family_and_form_is_answered),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
