/* Every failure detector of the registry, explored, with members that die for good, and under Raft; and that runs and
 * explorations say the same of one that is wrong. */
#include "lab/exhibit/detectors.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/error.h"
#include "base/time.h"
#include "lab/search/campaign.h"
#include "lab/search/mutants.h"
#include "protocol/detect/heartbeat.h"
#include "protocol/registry.h"

/* Both give what broke first, beginning with its tag, or "none". */

static const char *explored(struct explore_config config)
{
    char why[300];
    struct explore_result result;
    config.memory_bytes_max = (size_t)1 << 30;
    struct explorer *explorer = explore_create(&config, why, sizeof why);
    assert_non_null(explorer);
    explore_run(explorer, &result);
    explore_destroy(explorer);
    assert_true(result.verdict == EXPLORE_COMPLETE || result.verdict == EXPLORE_VIOLATED);
    assert_int_equal(result.audit_failures, 0);
    return result.verdict == EXPLORE_VIOLATED ? result.violation : "none";
}

static void note_tag(void *tag, const struct campaign_result *result)
{
    if (result->world.violated)
        strcpy(tag, result->world.property);
}

static const char *simulated(const struct protocol *protocol, uint32_t more_faults)
{
    static char tag[32];
    char why[300];
    struct campaign_summary summary;
    struct campaign_options options = {
        .seed_first = 1, .seed_last = 10, .jobs = 1, .violations_max = 1, .seen = note_tag, .context = tag};
    campaign_defaults(protocol, &options.world);
    options.world.time_ns = 10 * NS_PER_S;
    options.world.faults = (options.world.faults | more_faults) & ~(uint32_t)(WORLD_AMNESIA | WORLD_DISK | WORLD_ROT);
    options.world.dead = 1;
    strcpy(tag, "none");
    assert_int_equal(campaign_run(&options, &summary, why, sizeof why), OK);
    return tag;
}

static struct explore_config usual(const struct protocol *protocol)
{
    struct explore_config config;
    exhibit_explore(protocol, &config);
    config.progress = true;
    for (uint32_t i = 0; protocol_timer_at(protocol, i) != NULL; i++)
        config.progress &= config.timers[i] == EXPLORE_UNLIMITED; /* else time may end too early for it */
    return config;
}

static void each_keeps_its_promise_and_fits_under_raft(void **state)
{
    (void)state;
    for (const struct protocol *const *at = protocol_registry(); *at != NULL; at++) {
        if (strcmp((*at)->question, "detect") != 0)
            continue;
        struct explore_config config = usual(*at);
        config.audit = true;
        assert_string_equal(explored(config), "none");
        config.restarts = false;
        assert_string_equal(explored(config), "none");
        assert_string_equal(simulated(*at, 0), "none");
        if (detector_of(*at) == NULL)
            continue;
        assert_ptr_equal(detector_find((*at)->name), detector_of(*at));
        struct protocol raft = *protocol_find("raft");
        raft.parts[DETECTOR_SLOT] = (*at)->parts[DETECTOR_SLOT];
        assert_string_equal(simulated(&raft, 0), "none");
    }
}

static void accuracy_ends_with_the_bound(void **state)
{
    (void)state;
    struct explore_config config = usual(&heartbeat_protocol);
    config.losses = 2;
    assert_memory_equal(explored(config), "FD-A", 4);
    assert_string_equal(simulated(&heartbeat_protocol, WORLD_PARTITION | WORLD_PAUSE), "FD-A");
}

static uint32_t stubborn_level;

/* It names no life and a timeout that never passes, so only the end shows that it is wrong. */
static struct suspicion stubborn(const void *self, uint32_t place, int64_t now_ns)
{
    (void)self, (void)place, (void)now_ns;
    return (struct suspicion){.level = stubborn_level, .timeout_ns = stubborn_level == 0 ? INT64_MAX : 1};
}

static void the_end_tells_of_who_suspects_nobody_or_everybody(void **state)
{
    (void)state;
    struct detector detector = heartbeat_detector;
    struct protocol protocol = heartbeat_protocol;
    detector.suspicion = stubborn;
    protocol.parts[DETECTOR_SLOT] = &detector.part;
    assert_string_equal(simulated(&protocol, 0), "FD-C");
    stubborn_level = 1;
    assert_string_equal(simulated(&protocol, 0), "FD-E");
    assert_memory_equal(explored(usual(&protocol)), "FD-E", 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_keeps_its_promise_and_fits_under_raft),
        cmocka_unit_test(accuracy_ends_with_the_bound),
        cmocka_unit_test(the_end_tells_of_who_suspects_nobody_or_everybody),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
