/* Name graphs and both ways to resolve a name, by hand. */
#include "lessons/name/resolution.h"

#include "lessons/name/naming_testing.h"

static const struct protocol *const BOTH[] = {&iterative_resolution_protocol, &recursive_resolution_protocol};

static void begin_with_zones(const struct protocol *protocol)
{
    begin(protocol, 6, "ttl=100");
    answers(1, MOUNT, "/nl 2", "OK");
    answers(2, MOUNT, "/vu 3", "OK");
    answers(3, MOUNT, "/cs 4", "OK");
    answers(4, BIND, "/ftp f", "OK");
    answers(4, BIND, "/www w", "OK");
}

static void the_caches_are_those_of_the_lectures_table(void **state)
{
    (void)state;
    begin_with_zones(&recursive_resolution_protocol);
    answers(5, RESOLVE, "ftp.cs.vu.nl", "f");
    expect_in(printed(4), "names=2 cache=empty graph=0:ftp:1:leaf:");
    expect_in(printed(3), "names=1 cache=<ftp> graph=");
    expect_in(printed(2), "names=1 cache=<cs><cs,ftp> graph=");
    expect_in(printed(1), "names=1 cache=<vu><vu,cs><vu,cs,ftp> graph=");
    driver_crash(&group.driver, 2);
    driver_crash(&group.driver, 3);
    answers(6, RESOLVE, "www.cs.vu.nl.", "w"); /* the root asks cs directly */
    end();
}

static void a_missing_name_is_cached_for_its_lifetime(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        begin_with_zones(BOTH[i]);
        answers(5, RESOLVE, "new.cs.vu.nl", "nil");
        answers(4, BIND, "/new n", "OK");
        pass(99);
        answers(5, RESOLVE, "new.cs.vu.nl", "nil");
        pass(1);
        answers(5, RESOLVE, "new.cs.vu.nl", "n");
        end();
    }
}

/* The second round finds every step in a cache. */
static void links_lead_through_mount_points_with_and_without_caches(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        begin_with_zones(BOTH[i]);
        answers(2, SYMLINK, "/short /vu/cs", "OK");
        answers(4, MOUNT, "/back 1 /nl/short", "OK");
        for (int round = 0; round < 2; round++) {
            answers(5, RESOLVE, "ftp.short.nl", "f");
            answers(5, RESOLVE, "www.short.nl", "w");
            answers(5, RESOLVE, "short.nl", "a directory of member 4");
            answers(5, RESOLVE, "x.ftp.short.nl", "nil");
            answers(5, RESOLVE, "ftp.back.cs.vu.nl", "f"); /* 8 links and mount points */
            fails(5, RESOLVE, "ftp.back.short.nl", "more than 8");
        }
        end();
    }
}

static void a_leaf_lives_while_it_has_a_name(void **state)
{
    (void)state;
    begin(&iterative_resolution_protocol, 1, "");
    answers(1, MKDIR, "/d", "OK");
    answers(1, BIND, "/a 1", "OK");
    answers(1, CD, "/d", "OK");
    answers(1, LINK, "b /a", "OK");
    answers(1, BIND, "b 2", "OK");
    answers(1, RESOLVE, "/a", "2");
    answers(1, UNLINK, "/a", "OK");
    restart(1);
    answers(1, RESOLVE, "b", "2");
    fails(1, UNLINK, "/d", "not empty");
    answers(1, UNLINK, "b", "OK");
    answers(1, UNLINK, "/d", "OK");
    static const struct name_graph empty;
    assert_memory_equal(&((const struct resolution *)member_of(1))->kept.graph, &empty, sizeof empty);
    end();
}

static void every_limit_has_its_error(void **state)
{
    (void)state;
    begin(&iterative_resolution_protocol, 2, "");
    fails(1, MKDIR, "/", "root");
    fails(1, MKDIR, "/a//b", "a label has");
    fails(1, MKDIR, "/0123456789abcdef", "a label has");
    fails(1, RESOLVE, "a..b", "a label has");
    fails(1, MKDIR, "/a/b", "MKDIR");
    fails(1, UNLINK, "/a", "no such name");
    fails(1, MOUNT, "/a 3", "no such member");
    answers(1, MOUNT, "/m 2", "OK");
    fails(1, BIND, "/m/x 1", "mount point");
    fails(1, LINK, "/x /m/x", "needs a leaf");
    answers(1, SYMLINK, "/loop /loop", "OK");
    fails(1, RESOLVE, "/loop", "more than 8");
    answers(1, SYMLINK, "/grows /grows/0123456789", "OK");
    fails(1, RESOLVE, "/grows", "longer than 63");
    for (int name = 0; name <= NAME_EDGES_MAX; name++) {
        char words[32];
        snprintf(words, sizeof words, "/n%d /n0", name);
        const char *answer = ask(2, NAME_OP_BIND, words);
        expect_in(answer, name < NAME_NODES_MAX - 1 ? "OK" : "at most 24 nodes");
        if (name >= NAME_NODES_MAX - 1)
            expect_in(ask(2, NAME_OP_LINK, words), name < NAME_EDGES_MAX ? "OK" : "at most 32 names");
    }
    end();
}

/* Each byte of a good answer is damaged in turn. */
static void a_malformed_answer_does_no_harm(void **state)
{
    (void)state;
    const struct resolution_bulk good = {"/a/b",
                                         {{{NAME_MOUNT, 1, 1, 1, "/c"}, {9}}, {{NAME_LEAF, 0, 0, 1, "v"}, {9}}}};
    size_t size = NAME_PATH_SIZE + 2 * sizeof *good.steps, rejected = 0;
    struct resolution_bulk bulk, read;
    begin(&recursive_resolution_protocol, 2, "");
    for (size_t at = 0; at < size; at++) {
        restart(2);
        isolate(2);
        answers(2, RESOLVE, "b.a", "");
        bulk = good;
        ((uint8_t *)&bulk)[at] = 0xff;
        rejected += resolution_decode(span_of(&bulk, size), 2, &read) < 0;
        uint64_t ticket = ((const struct resolution *)member_of(2))->jobs[0].question;
        arrives(2, 1, "ANSWER", &(struct resolution_message){.ticket = ticket, .bytes = span_of(&bulk, size)});
        arrives(2, 1, "ANSWER", &(struct resolution_message){.ticket = ticket, .bytes = span_of(&good, size)});
        assert_int_not_equal(group.answers[2][0], '\0');
    }
    assert_true(rejected >= 16);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_caches_are_those_of_the_lectures_table),
        cmocka_unit_test(a_missing_name_is_cached_for_its_lifetime),
        cmocka_unit_test(links_lead_through_mount_points_with_and_without_caches),
        cmocka_unit_test(a_leaf_lives_while_it_has_a_name),
        cmocka_unit_test(every_limit_has_its_error),
        cmocka_unit_test(a_malformed_answer_does_no_harm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
