/* Situations in which a service that speaks once stopped making progress.
 *
 * What a seed draws changes with the program. So each test begins with the seed that found the bug, and goes on until
 * its situation has occurred. All of these runs must be sound. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <sys/mman.h>

#include "base/time.h"
#include "lab/world/world_state.h"
#include "testing/node_speech_testing.h"
#include "protocol/registry.h"
#include "lessons/desk/desk.h"

enum { TRIES_MAX = 300, LOOK_MS = 20 };

struct search {
    enum speech_trouble trouble;
    bool occurred;
};

static void look(void *context, struct world *world, uint64_t number)
{
    struct search *search = context;
    (void)number;
    for (struct process *process = world->processes; process < world->processes + world->member_count; process++)
        search->occurred |= process->up && (node_speech_troubles(process->node, WORLD_GROUP) & search->trouble) != 0;
    if (!search->occurred && !world->healed)
        world_alarm(world, world->now_ns + LOOK_MS * NS_PER_MS, 1);
}

static void expect_sound_where(enum speech_trouble trouble, const char *protocol, uint32_t nodes, uint64_t seed)
{
    struct search search = {.trouble = trouble};
    struct world_options options = {.seed = seed,
                                    .protocol = protocol_find(protocol),
                                    .service = &desk_service,
                                    .node_count = nodes,
                                    .client_count = 5,
                                    .time_ns = 60 * NS_PER_S,
                                    .faults = WORLD_ALL_FAULTS & world_faults_claimed(protocol_find(protocol)),
                                    .alarm = {&search, look}};
    size_t size = world_region_size(&options);
    void *region = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    assert_true(region != MAP_FAILED);
    for (; !search.occurred; options.seed++) {
        struct world_result result;
        struct world *world;
        assert_true(options.seed < seed + TRIES_MAX);
        world_run(region, size, &options, &result, &world);
        if (result.violated)
            fail_msg("seed %llu: %s %s", (unsigned long long)options.seed, result.property, result.sentence);
    }
    print_message("it occurs at seed %llu\n", (unsigned long long)options.seed - 1);
    munmap(region, size);
}

static void calls_go_on_when_the_orderer_is_stuck_in_the_group_that_it_calls(void **state)
{
    (void)state;
    expect_sound_where(TROUBLE_CALLS_BEHIND_OVERDUE, "raft", 5, 846);
}

static void a_node_without_room_does_not_repeat_its_words(void **state)
{
    (void)state;
    expect_sound_where(TROUBLE_NO_ROOM_TO_ENTER, "paxos", 3, 143);
}

static void words_do_not_pile_up_behind_a_slow_leader(void **state)
{
    (void)state;
    expect_sound_where(TROUBLE_SLOW_LEADER, "paxos", 3, 574);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(calls_go_on_when_the_orderer_is_stuck_in_the_group_that_it_calls),
        cmocka_unit_test(a_node_without_room_does_not_repeat_its_words),
        cmocka_unit_test(words_do_not_pile_up_behind_a_slow_leader),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
