/* Threads beside the loop. Also built with the thread sanitizer (tests/sanitizers_test.sh). */
#define _GNU_SOURCE /* pthread_getattr_np, pthread_setattr_default_np */
#include "host/real/crew.h"

#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "host/real/clock.h"

enum { JOBS = 100, ROUNDS_MIN = 300 };

struct list {
    pthread_t loop;
    uint64_t round;
    struct {
        uint64_t round;
        uint32_t times;
        bool helps, elsewhere;
    } done[JOBS];
};

static void note(void *context, uint32_t place, bool helps)
{
    struct list *list = context;
    list->done[place].round = list->round;
    list->done[place].times++;
    list->done[place].helps = helps;
    list->done[place].elsewhere = !pthread_equal(pthread_self(), list->loop);
    if (place == 0 && list->round >= ROUNDS_MIN)
        sched_yield(); /* there may be only one processor */
}

/* Lists of every length, until the threads too have done some. */
static void each_job_is_done_once_and_before_the_list_is_back(void **state)
{
    (void)state;
    struct crew *crew = crew_create(5);
    assert_non_null(crew);
    for (uint64_t round = 0, helped = 0; round < ROUNDS_MIN || helped < JOBS; round++) {
        struct list list = {.loop = pthread_self(), .round = round};
        uint32_t count = (uint32_t)(round % JOBS), elsewhere = 0;
        struct crew_account account = {0};
        crew_run(crew, &account, note, &list, count, 1 + round % 8);
        for (uint32_t i = 0; i < JOBS; i++) {
            assert_int_equal(list.done[i].times, i < count);
            assert_int_equal(list.done[i].round, i < count ? round : 0);
            assert_int_equal(list.done[i].helps, list.done[i].elsewhere);
            elsewhere += list.done[i].elsewhere;
        }
        assert_int_equal(account.helped, elsewhere);
        helped += elsewhere;
    }
    crew_free(crew);
}

static void note_stack(void *size, uint32_t place, bool helps)
{
    (void)place;
    pthread_attr_t own;
    size_t bytes;
    if (!helps)
        sched_yield(); /* there may be only one processor */
    if (!helps || pthread_getattr_np(pthread_self(), &own) != 0)
        return;
    if (pthread_attr_getstacksize(&own, &bytes) == 0)
        *(size_t *)size = bytes;
    pthread_attr_destroy(&own);
}

/* 2 MiB is what a thread gets under `ulimit -s unlimited`. It runs first: stacks are used again. */
static void threads_have_the_stack_that_scripts_need(void **state)
{
    (void)state;
    pthread_attr_t usual;
    pthread_attr_init(&usual);
    pthread_attr_setstacksize(&usual, 2 << 20);
    assert_int_equal(pthread_setattr_default_np(&usual), 0);
    pthread_attr_destroy(&usual);
    struct crew *crew = crew_create(2);
    assert_non_null(crew);
    size_t size = 0;
    while (size == 0)
        crew_run(crew, &(struct crew_account){0}, note_stack, &size, 2, 1);
    crew_free(crew);
    assert_true(size >= 4 << 20);
}

static void what_does_not_pay_is_tried_less_and_less(void **state)
{
    (void)state;
    const int64_t later_ns = clock_monotone_ns() + 3600 * NS_PER_S, took_ns = NS_PER_MS;
    struct crew_account account = {0};
    crew_account_note(&account, later_ns, took_ns, 2 * took_ns);
    assert_true(crew_pays(&account));
    crew_account_note(&account, later_ns, took_ns, took_ns);
    assert_int_equal(account.until_ns, later_ns); /* once is chance */
    for (int i = 0; i < 20; i++)
        crew_account_note(&account, later_ns, took_ns, took_ns + took_ns / 5);
    assert_int_equal(account.until_ns, later_ns + CREW_REST_MS_MAX * NS_PER_MS);
    assert_false(crew_pays(&account));

    account.until_ns = clock_monotone_ns();
    assert_true(crew_pays(&account));
    for (int i = 0; i < 30; i++)
        crew_account_note(&account, later_ns, took_ns, 2 * took_ns);
    assert_true(crew_pays(&account) && account.rest_ns == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(threads_have_the_stack_that_scripts_need),
        cmocka_unit_test(each_job_is_done_once_and_before_the_list_is_back),
        cmocka_unit_test(what_does_not_pay_is_tried_less_and_less),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
