/* A backup refuses what its group has refused. A gateway's client takes a value with GETDEL that is larger than a
 * command may be. The members refuse that by their limit, and keep the value. */
#include "lab/world/sites/backup.h"
#include "lab/world/world_sites_testing.h"

enum { MEMBERS = 3, MEMORY_BYTES = 256 << 20 };

static struct {
    bool grants; /* the nodes have a limit of memory, as servers do */
    uint32_t asked, answered;
    bool refused;
} run;

static void equip(struct site *site, struct front_options *options)
{
    (void)options;
    if (site == &sites.list[MEMBERS]) /* so the gateway asks for room enough, and leaves the refusal to the members */
        site->process->spec.tuning.command_bytes_max *= 4;
    else if (run.grants)
        site->process->options.memory_bytes = MEMORY_BYTES;
}

static void serve(struct world *world, struct line *line)
{
    char text[SITE_ANSWER_SIZE];
    if (line->site != &sites.list[MEMBERS] || line->number != 0)
        return;
    sites.keeps_lines = true;
    backup_follow(&world->processes[0]);
    for (; line_hear(line, text); run.answered++)
        run.refused = strstr(text, "nothing was executed: the answer would have") != NULL;
    (void)line_connects(line);
    if (!line_is_open(line) || run.asked > run.answered || run.asked == 2 || world->now_ns < 2 * NS_PER_S)
        return;
    if (run.asked++ == 0)
        line_say(line, "SETRANGE large %llu x\n",
                 (unsigned long long)world->processes[0].spec.tuning.command_bytes_max);
    else
        line_say(line, "GETDEL large\n");
}

static void expect_value_kept(bool grants)
{
    struct world_options options = sites_calm();
    options.gateways = 1;
    memset(&run, 0, sizeof run);
    run.grants = grants;
    backup_begin();
    sites_expect_sound("world_backup_test", options.seed,
                       sites_run(options, (struct sites_plot){.serve = serve, .equip = equip, .is_alone = true}));
    assert_true(run.refused);
    assert_int_equal(backup.groups[0].command_bytes_max == 0, grants);
    struct revival *restored = backup_revive(&backup.groups[0], UINT64_MAX, false);
    assert_int_equal(revival_items(backup.groups[0].revival), 1);
    assert_int_equal(revival_items(restored), 1);
    revival_free(restored);
    backup_end();
}

static void grants_tell_a_backup_the_limit(void **state)
{
    (void)state;
    expect_value_kept(true);
}

static void without_grants_the_simulator_tells_it(void **state)
{
    (void)state;
    expect_value_kept(false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(grants_tell_a_backup_the_limit),
                                       cmocka_unit_test(without_grants_the_simulator_tells_it)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
