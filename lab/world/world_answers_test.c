/* Large answers in the world, at nodes with little memory for their clients. Clients push numbered jobs of mixed sizes
 * and take them in pipelines, transactions and scripts, under all faults.
 *
 *   ANS-1  No answer is dropped after its command has taken a job, and no job is delivered twice.
 *   ANS-2  A member builds no long answer for which no client waits there.
 *   ANS-3  The clients of a node take no more memory than its reserve allows.
 *
 * `world_answers_test FIRST LAST` runs those seeds. */
#include <stdio.h>

#include "lab/world/world_sites_testing.h"
#include "node/memory/memory_rules.h"
#include "service/kv/kv_rules.h"

enum {
    JOBS_MAX = 4096,
    JOB_BYTES_MAX = 8000, /* what all lines of a site push at once must fit a segment of the simulated log */
    OUTPUT_BYTES_MAX = 12 << 10,
    MEMORY_BYTES = 4 << 20, /* of which the reserve is a quarter */
    DEAF_SUBSCRIBERS = 20,
};

static struct {
    struct world *world;
    bool publishes;
    int pushed;
    uint64_t closed; /* subscribers, at the site that was served last */
    bool delivered[JOBS_MAX];
    uint32_t awaited[SITES_MAX][SITE_LINES];
    size_t heap_at_start[SITES_MAX];
} run;

/* Of all runs. */
static unsigned long long deliveries, large_deliveries, refusals, deferrals;

static bool has(struct span text, const char *word)
{
    size_t size = strlen(word);
    for (size_t at = 0; at + size <= text.size; at++)
        if (memcmp(text.data + at, word, size) == 0)
            return true;
    return false;
}

/* ---- judging ---- */

static void judge(struct world *world, struct span answer)
{
    if (answer.data[0] == '*') {
        for (struct span rest = resp_elements(answer); rest.size > 0;)
            judge(world, resp_next(&rest));
    } else if (answer.data[0] == '-') {
        refusals += has(answer, "nothing was executed: the answer would have");
        if (has(answer, "was dropped"))
            world_violate(world, "ANS-1", "jobs were taken, and their answer was dropped");
    } else if (answer.data[0] == '$' && resp_content(answer).size > 0 && resp_content(answer).data[0] != 'x') {
        long number = strtol((const char *)resp_content(answer).data, NULL, 10);
        if (run.delivered[number])
            world_violate(world, "ANS-1", "a job was delivered twice");
        run.delivered[number] = true;
        deliveries++;
        large_deliveries += answer.size > JOB_BYTES_MAX / 2;
    }
}

static void deliver_watched(void *self, const struct delivery *delivery, struct service_out *out)
{
    size_t capacity = out->reply->capacity;
    kv_service.deliver(self, delivery, out);
    deferrals += await_room_needed(buffer_span(out->reply)) > 0;
    if (delivery->unawaited && out->reply->capacity > capacity && out->reply->capacity > 4 * SERVICE_ANSWER_KEPT_MAX)
        world_violate(run.world, "ANS-2", "a member has built a long answer for the client of another node");
}

/* ---- asking ---- */

/* The last word of the command begins with `head`, and is filled up to that size. */
static void say_long(struct line *line, const char *command, const char *head, size_t size)
{
    static char word[JOB_BYTES_MAX + 1];
    memset(word, 'x', size);
    memcpy(word, head, strlen(head));
    word[size] = '\n';
    site_bytes_add(&line->sent, span_string(command));
    site_bytes_add(&line->sent, span_of(word, size + 1));
}

static uint32_t push(struct line *line)
{
    uint32_t count = 0;
    for (; count < 2 && run.pushed < JOBS_MAX; count++) {
        char number[16];
        snprintf(number, sizeof number, "%d", run.pushed++);
        say_long(line, "RPUSH jobs ", number, random_chance(&sites.random, 1, 2) ? 10 : JOB_BYTES_MAX);
    }
    line_say(line, "LTRIM jobs -12 -1\n"); /* a simulated disk has little room for a checkpoint */
    return count + 1;
}

static uint32_t ask(struct line *line)
{
    enum { GETS = 50 };
    switch (random_below(&sites.random, 8)) {
    case 0:
        line_say(line, "LPOP jobs\nLPOP jobs\nLLEN jobs\nRPOP jobs\nLPOP jobs\n");
        return 5;
    case 1:
        line_say(line, "LPOP jobs 4\nLPOP jobs\n");
        return 2;
    case 2:
        line_say(line, "MULTI\nLPOP jobs\nLPOP jobs\nEXEC\n");
        return 4;
    case 3:
        line_say(line, "EVAL \"return redis.call('LPOP', KEYS[1], 2)\" 1 jobs\n");
        return 1;
    case 4:
        say_long(line, "SET large ", "", JOB_BYTES_MAX);
        line_say(line, "MULTI\n");
        for (int i = 0; i < GETS; i++)
            line_say(line, "GET large\n");
        line_say(line, "EXEC\n");
        return GETS + 3;
    default:
        return push(line);
    }
}

static void subscribe_deaf(struct front *front)
{
    static const char command[] = "SUBSCRIBE news\n";
    for (int i = 0; i < DEAF_SUBSCRIBERS; i++)
        front_receive(front, front_accept(front, "10.3.0.1:1", "10.0.0.1:6379", NULL), (const uint8_t *)command,
                      strlen(command));
}

static void serve(struct world *world, struct line *line)
{
    struct site *site = line->site;
    uint32_t *awaited = &run.awaited[site - sites.list][line->number];
    size_t *heap_at_start = &run.heap_at_start[site - sites.list];
    run.world = world;
    for (size_t size;
         line->received.size > 0 && (size = resp_value_size(span_of(line->received.data, line->received.size))) > 0;) {
        judge(world, span_of(line->received.data, size));
        site_bytes_drop(&line->received, size);
        --*awaited;
    }
    if (run.publishes && *heap_at_start == 0) {
        *heap_at_start = heap_used(site->front->heap);
        subscribe_deaf(site->front);
    }
    if (run.publishes && heap_used(site->front->heap) > *heap_at_start + MEMORY_BYTES / 2)
        world_violate(world, "ANS-3", "the clients of a node take twice its reserve");
    run.closed = front_counters(site->front)->evicted + front_counters(site->front)->closed_slow;
    if (line_connects(line))
        *awaited = 0;
    if (!line_is_open(line) || *awaited > 0 || !random_chance(&sites.random, 1, 25))
        return;
    if (run.publishes)
        say_long(line, "PUBLISH news ", "", JOB_BYTES_MAX);
    *awaited = run.publishes ? 1 : ask(line);
}

/* ---- runs ---- */

/* Only the site's front gets so little memory, not the node's data. */
static void equip(struct site *site, struct front_options *options)
{
    uint64_t *memory_bytes = &site->process->options.memory_bytes, usual = *memory_bytes;
    *memory_bytes = MEMORY_BYTES;
    options->reserve_bytes = node_reserve_bytes(site->process->node);
    *memory_bytes = usual;
    if (!run.publishes)
        options->output_bytes_max = OUTPUT_BYTES_MAX;
}

static struct world_result run_with(struct world_options options, bool publishes)
{
    static struct service watched;
    watched = kv_service;
    watched.deliver = deliver_watched;
    options.service = &watched;
    memset(&run, 0, sizeof run);
    run.publishes = publishes;
    return sites_run(options, (struct sites_plot){.serve = serve, .equip = equip});
}

static void no_job_is_dropped(void **state)
{
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++) {
        struct world_options options = sites_stormy(seed);
        options.gateways = seed % 3 == 0;
        sites_expect_sound("world_answers_test", seed, run_with(options, false));
    }
    print_message("%llu jobs delivered, %llu of them large; %llu deferrals, %llu refusals\n", deliveries,
                  large_deliveries, deferrals, refusals);
    assert_true(large_deliveries > 0 && deferrals > refusals && refusals > 0);
}

static void subscribers_stay_within_the_reserve(void **state)
{
    (void)state;
    sites_expect_sound("world_answers_test", 1, run_with(sites_calm(), true));
    assert_true(run.closed > 0);
}

static void expect_found(const char *safeguard, const char *property)
{
    struct world_options options = sites_calm();
    options.rules_off[0] = safeguard;
    struct world_result result = run_with(options, strcmp(safeguard, SAFEGUARD_CLIENT_RESERVE) == 0);
    assert_true(result.violated);
    assert_string_equal(result.property, property);
}

static void each_safeguard_is_needed(void **state)
{
    (void)state;
    expect_found(SAFEGUARD_ANSWER_ROOM, "ANS-1");
    expect_found(SAFEGUARD_ANSWER_AT_CLIENT, "ANS-2");
    expect_found(SAFEGUARD_CLIENT_RESERVE, "ANS-3");
}

int main(int argc, char **argv)
{
    sites_take_seeds(argc, argv);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_job_is_dropped),
        cmocka_unit_test(subscribers_stay_within_the_reserve),
        cmocka_unit_test(each_safeguard_is_needed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
