/* MPI's primitives (CM-2): when each returns, and which message a receive gets. */
#include "lessons/pass/mpi.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "base/time.h"
#include "contract/text.h"
#include "testing/protocol_driver.h"

static struct heap *heap;
static struct driver driver;

static int end(void **state)
{
    (void)state;
    if (heap != NULL)
        heap_destroy_system(heap);
    heap = NULL;
    return 0;
}

/* Runs a job until nothing moves. No time passes, so a member that computes has not gone on yet. */
static void start(uint32_t members, const char *settings)
{
    end(NULL);
    heap = heap_create_system((size_t)1 << 26);
    driver_open(&driver, (struct driver_memory){.heap = heap}, &mpi_protocol, members, 0, 1);
    for (uint32_t node = 1; node <= members; node++) {
        driver_member(&driver, node)->spec.settings = settings;
        driver_restart(&driver, node, START_FIRST);
    }
    driver_request(&driver, 1, 1, MPI_OP_RUN, span_string(""));
    assert_true(driver_settle(&driver));
    assert_null(driver.failed);
}

static const char *call_of(uint32_t node)
{
    struct member_status status;
    mpi_protocol.status(driver_member(&driver, node)->self, &status);
    return status.role;
}

static bool ends(void)
{
    driver_advance(&driver, NS_PER_S);
    assert_null(driver.failed);
    return driver_answer(&driver, 1, 1) != NULL;
}

/* Where the first member stands while its partner is late. One that has reached `compute` has returned. */
static void each_primitive_returns_when_it_should(void **state)
{
    (void)state;
    static const char *const rows[][4] = {
        /* its calls, the partner's, without buffering, with buffering */
        {"bsend", "recv", "compute", "compute"},       {"send", "recv", "send", "compute"},
        {"ssend", "recv", "ssend", "ssend"},           {"sendrecv", "sendrecv", "sendrecv", "sendrecv"},
        {"isend", "recv", "compute", "compute"},       {"isend,wait", "recv", "wait", "compute"},
        {"issend", "recv", "compute", "compute"},      {"issend,wait", "recv", "wait", "wait"},
        {"recv", "send", "recv", "recv"},              {"irecv", "send", "compute", "compute"},
        {"irecv,wait", "send", "wait", "wait"},        {"iprobe", "bsend", "compute", "compute"},
    };
    char settings[100];
    for (size_t i = 0; i < 2 * (sizeof rows / sizeof *rows); i++) {
        const char *const *row = rows[i / 2];
        snprintf(settings, sizeof settings, "program=%s,compute.compute,%s buffering=%s", row[0], row[1],
                 i % 2 ? "yes" : "no");
        start(2, settings);
        assert_string_equal(call_of(1), row[2 + i % 2]);
        assert_true(ends());
    }
}

static void irecv_posts_a_receive_and_iprobe_does_not(void **state)
{
    (void)state;
    start(2, "program=ssend.irecv,compute");
    assert_string_equal(call_of(1), "finished");
    start(2, "program=ssend.compute,iprobe");
    assert_false(ends());
    assert_string_equal(call_of(1), "ssend");
}

static void sendrecv_is_not_request_and_reply(void **state)
{
    (void)state;
    start(3, "program=sendrecv.recv,compute.send");
    assert_string_equal(call_of(1), "finished");
}

static void a_receive_picks_by_source_and_tag(void **state)
{
    (void)state;
    struct mpi_standing standing;
    start(3, "program=bsend:3:1,bsend:3:2,bsend:3:2.bsend:3:2,bsend:3:4.recv:1:2,recv:any:4,compute,recv:1:any");
    mpi_standing(driver_member(&driver, 3)->self, &standing);
    assert_int_equal(standing.taken[0], 2);
    assert_int_equal(standing.taken[1], 2);
    assert_true(ends());
    mpi_standing(driver_member(&driver, 3)->self, &standing);
    assert_int_equal(standing.taken[0], 3);
}

static void jobs_end_although_messages_are_lost_doubled_and_reordered(void **state)
{
    (void)state;
    for (uint32_t members = 1; members <= MPI_MEMBERS_MAX; members++) {
        start(members, NULL);
        driver.loss = driver.duplication = 20;
        for (uint64_t job = 2; job < 5; job++) {
            driver_request(&driver, 1, job, MPI_OP_RUN, span_string(""));
            driver_run_random(&driver, 100);
            assert_true(ends());
            assert_string_equal(driver_answer(&driver, 1, job)->text, "+OK\r\n");
        }
    }
}

static void only_the_first_member_starts_a_job_and_only_one(void **state)
{
    (void)state;
    start(2, "program=recv");
    driver_request(&driver, 1, 1, MPI_OP_RUN, span_string(""));
    assert_false(ends());
    driver_request(&driver, 1, 2, MPI_OP_RUN, span_string(""));
    driver_request(&driver, 2, 1, MPI_OP_RUN, span_string(""));
    assert_false(ends());
    assert_non_null(strstr(driver_answer(&driver, 1, 2)->text, "BUSY"));
    assert_non_null(strstr(driver_answer(&driver, 2, 1)->text, "only the first"));
}

static void wrong_programs_are_refused(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"program=send.rsend", "'rsend': the calls are"},
        {"program=send,", "'': the calls are"},
        {"program=send:any", "a peer is"},
        {"program=recv:4", "a peer is"},
        {"program=recv:", "a peer is"},
        {"program=send:1:any", "a tag is"},
        {"program=recv:1:10", "a tag is"},
        {"program=wait:1", "no peer"},
        {"program=wait,wait,wait,wait,wait,wait,wait,wait,wait,wait,wait,wait,wait", "at most 12"},
        {"buffering=some", "yes or no"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        char why[200];
        struct text text = text_begin(why, sizeof why);
        struct group_spec spec = driver_spec(&mpi_protocol, 1, 3, 0);
        spec.settings = rows[i][0];
        assert_false(mpi_protocol.check_settings(&spec, &text));
        assert_non_null(strstr(why, rows[i][1]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_primitive_returns_when_it_should),
        cmocka_unit_test(irecv_posts_a_receive_and_iprobe_does_not),
        cmocka_unit_test(sendrecv_is_not_request_and_reply),
        cmocka_unit_test(a_receive_picks_by_source_and_tag),
        cmocka_unit_test(jobs_end_although_messages_are_lost_doubled_and_reordered),
        cmocka_unit_test(only_the_first_member_starts_a_job_and_only_one),
        cmocka_unit_test(wrong_programs_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, end);
}
