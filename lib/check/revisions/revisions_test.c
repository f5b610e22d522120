/* Small histories, each of which breaks one rule, beside their nearest legal neighbours. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "base/time.h"
#include "lib/check/revisions/revisions_internal.h"

enum { PARTS_MAX = 8 };

struct example {
    /* The kvs of each revision from 2 on, with semicolons between revisions. "-" has none. */
    const char *states;
    /* REQUEST>ANSWER, with semicolons between them. Each takes half a second, and begins a second after the one before,
     * or together with it behind a "&". An empty answer never came. */
    const char *calls;
    const char *verdict; /* how it begins; empty: the history is legal */
};

#define A1 "a=1,2,2,1,0"
#define A2 "a=2,3,2,2,0"
#define TWO_PUTS "PUT a 1>2;PUT a 2>3 " A1
#define LEASED "a=1,2,2,1,7"

static const struct example serializability[] = {
    {A1 ";" A2, TWO_PUTS ";RANGE a>3 1 " A2, ""},
    {A1 ";" A2, TWO_PUTS ";&RANGE a>2 1 " A1, ""},
    {A1 ";" A2, TWO_PUTS ";RANGE a>2 1 " A1, "SERIALIZABLE: a stale read"},
    {A1 ";" A2, TWO_PUTS ";RANGE a - 3>FUTURE", "SERIALIZABLE: a stale read"},
    {A1 ";" A2, TWO_PUTS ";RANGE a - 4>FUTURE", ""},
    {A1 ";" A2, TWO_PUTS ";RANGE a>3 1 " A1, "SERIALIZABLE: an answer does not fit"},
    {A1 ";" A2, TWO_PUTS ";RANGE a>4 1 " A2, "SERIALIZABLE: an answer has a revision that never was"},
    {A1 ";" A2, "PUT a 1>2;RANGE a - 3>2 1 " A2 ";PUT a 2>3 " A1, "SERIALIZABLE: a revision was used before"},
    {A1 ";" A2, "PUT a 1>2;RANGE a>3 1 " A2 ";PUT a 2>3 " A1, "SERIALIZABLE: an answer does not fit"},
    {A1 ";" A2, "PUT a 1>2;PUT a 2>", ""},
    {A1 ";" A2, "PUT a 1>2;PUT a 3>", "SERIALIZABLE: no call has made revision 3"},
    {A1 ";a=1,3,2,2,0", "PUT a 1>", "SERIALIZABLE: no call has made revision 3"},
    {A1, "PUT a 1>2;&PUT a 1>2", "SERIALIZABLE: two calls have made the same revision"},
    {A1, "PUT a 1>2;RANGE a>NOLEASE", "SERIALIZABLE: a request has an answer that it cannot have"},
    {A1 ";" A2, "PUT a 1>2;TXN MOD,a,=,2 THEN PUT,a,2>3 THEN " A1, ""},
    {A1 ";" A2, "PUT a 1>2;TXN MOD,a,=,0 THEN PUT,a,2>3 THEN " A1, "SERIALIZABLE: an answer does not fit"},
};

static const struct example compaction[] = {
    {A1 ";" A2, TWO_PUTS ";COMPACT 3>3;RANGE a - 2>COMPACTED;RANGE a - 3>3 1 " A2, ""},
    {A1 ";" A2, TWO_PUTS ";COMPACT 3>3;&RANGE a - 2>3 1 " A1, ""},
    {A1 ";" A2, TWO_PUTS ";COMPACT 3>3;RANGE a - 2>3 1 " A1, "COMPACTION: a revision was used after"},
    {A1 ";" A2, TWO_PUTS ";COMPACT 3>3;COMPACT 3>3", "COMPACTION: a revision was used after"},
    {A1 ";" A2, TWO_PUTS ";COMPACT 3>;RANGE a - 2>COMPACTED;RANGE a - 2>3 1 " A1, "COMPACTION: a revision was used"},
    {A1 ";" A2, TWO_PUTS ";RANGE a - 2>COMPACTED;COMPACT 3>3", "COMPACTION: a revision is gone"},
    {A1 ";" A2, TWO_PUTS ";COMPACT 2>3;WATCH a - 2>COMPACTED", "COMPACTION: a revision is gone"},
};

static const struct example leases[] = {
    {LEASED ";-", "GRANT 7 2>1 2;PUT a 1 7>2;RANGE a>3 0;RENEW 7>3 0", ""},
    {LEASED ";-", "GRANT 7 9>1 9;PUT a 1 7>2;REVOKE 7>3;RENEW 7>3 0", ""},
    {LEASED ";-", "GRANT 7 9>1 9;PUT a 1 7>2;RENEW 7>3 0", "LEASE: the lease 7 has ended before its time"},
    {LEASED ";-", "GRANT 7 9>1 9;PUT a 1 7>2;RANGE a>3 0", "SERIALIZABLE: no call has made revision 3"},
    {LEASED ";-", "GRANT 7 3>1 3;PUT a 1 7>2;RENEW 7>2 3;RENEW 7>3 0", "LEASE: the lease 7 has ended before its time"},
    {LEASED, "GRANT 7 2>1 2;PUT a 1 7>2;RENEW 7>2 0", "LEASE: the lease 7 has ended, and its keys have stayed"},
    {LEASED, "PUT a 1 7>2;GRANT 7 9>2 9", "LEASE: the lease 7 was alive before its grant"},
    {"", "GRANT 7 9>1 9;REVOKE 7>1;RENEW 7>1 9", "LEASE: the lease 7 was alive again after its end"},
};

static struct revisions_state state_of(struct span text, struct revisions_kv *kv)
{
    if (says(text, "-"))
        return (struct revisions_state){.kvs = kv};
    kv->key = take_word(&text, '=');
    kv->value = take_word(&text, ',');
    int64_t *numbers[] = {&kv->mod, &kv->create, &kv->version, &kv->lease};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        *numbers[i] = number_of(take_word(&text, ','));
    return (struct revisions_state){.kvs = kv, .count = 1};
}

static void check_example(const struct example *example, struct heap *heap)
{
    struct revisions_kv kvs[PARTS_MAX];
    struct revisions_state states[PARTS_MAX] = {{.kvs = kvs}};
    struct revisions_call calls[PARTS_MAX];
    struct revisions_history history = {.first_revision = 1, .states = states, .state_count = 1, .calls = calls};
    for (struct span rest = span_string(example->states); rest.size > 0; history.state_count++)
        states[history.state_count] = state_of(take_word(&rest, ';'), &kvs[history.state_count]);
    int64_t now_ns = 0;
    for (struct span rest = span_string(example->calls); rest.size > 0; history.call_count++) {
        struct span text = take_word(&rest, ';');
        if (text.data[0] == '&')
            (void)span_take(&text, 1);
        else
            now_ns += NS_PER_S;
        struct span request = take_word(&text, '>');
        calls[history.call_count] = (struct revisions_call){.invoke_ns = now_ns,
                                                            .complete_ns = text.size > 0 ? now_ns + NS_PER_S / 2
                                                                                         : INT64_MAX,
                                                            .request = request,
                                                            .answer = text};
    }
    struct verdict verdict;
    char found[sizeof verdict.anomaly + sizeof verdict.reason + 2] = "";
    revisions_check(&history, heap, &verdict);
    if (verdict.kind != VERDICT_OK)
        snprintf(found, sizeof found, "%s: %s", verdict.anomaly, verdict.reason);
    if (strncmp(found, example->verdict, strlen(example->verdict) + (example->verdict[0] == '\0')) != 0)
        fail_msg("%s: expected \"%s\", and got \"%s\"", example->calls, example->verdict, found);
}

static void check_all(const struct example *examples, size_t count)
{
    struct heap *heap = heap_create_system(1 << 20);
    for (size_t i = 0; i < count; i++)
        check_example(&examples[i], heap);
    heap_destroy_system(heap);
}

static void answers_must_fit_one_order_in_real_time(void **state)
{
    (void)state;
    check_all(serializability, sizeof serializability / sizeof *serializability);
}

static void a_revision_can_be_read_until_its_compaction_and_no_longer(void **state)
{
    (void)state;
    check_all(compaction, sizeof compaction / sizeof *compaction);
}

static void a_lease_ends_once_and_not_early_and_with_its_keys(void **state)
{
    (void)state;
    check_all(leases, sizeof leases / sizeof *leases);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(answers_must_fit_one_order_in_real_time),
                                       cmocka_unit_test(a_revision_can_be_read_until_its_compaction_and_no_longer),
                                       cmocka_unit_test(a_lease_ends_once_and_not_early_and_with_its_keys)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
