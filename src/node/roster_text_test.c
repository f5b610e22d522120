/* The texts that an operator gives for a replica. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/roster.h"

static void sites_and_lists_of_groups_are_checked(void **state)
{
    (void)state;
    assert_null(replica_site_fault(span_string("West-2_a.b+c-of-thirty-one-byte")));
    assert_non_null(replica_site_fault(span_string("West-2_a.b+c-of-thirty-two-bytes")));
    assert_non_null(replica_site_fault(span_string("a b")));
    assert_null(replica_groups_fault(span_string("orders,shard-*,*")));
    const char *const bad[] = {",a", "a,", "a,,b", "a*b", "**", "a b"};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_non_null(replica_groups_fault(span_string(bad[i])));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sites_and_lists_of_groups_are_checked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
