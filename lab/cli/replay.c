/* lockstep replay: steps the members of recorded nodes again, and judges them together. */
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/address_space.h"
#include "base/error.h"
#include "base/heap_system.h"
#include "tools/build.h"
#include "lab/cli/cli.h"
#include "lab/cli/recordings.h"
#include "tools/words.h"
#include "lab/replay/replay.h"
#include "lab/exhibit/facts_recorded.h"
#include "lab/trace/trace_text.h"

struct arguments {
    const char *path;
    uint64_t first, last; /* steps to be printed, both included; 0, 0: none */
};

/* A..B, A.. (to the end) or A. */
static bool parse_range(const char *text, uint64_t *first, uint64_t *last)
{
    char begin[24];
    const char *dots = strstr(text, "..");
    size_t length = dots != NULL ? (size_t)(dots - text) : strlen(text);
    if (length >= sizeof begin)
        return false;
    memcpy(begin, text, length);
    begin[length] = '\0';
    if (!words_whole(begin, 1, UINT64_MAX, first))
        return false;
    *last = dots == NULL ? *first : UINT64_MAX;
    return dots == NULL || dots[2] == '\0' || words_whole(dots + 2, *first, UINT64_MAX, last);
}

static const char *take_steps(void *field, const struct option *option, const char *value)
{
    struct arguments *arguments = field;
    (void)option;
    return parse_range(value, &arguments->first, &arguments->last) ? NULL : "steps such as 10..20";
}

/* ---- printing ---- */

static void print_moment(const struct replay_moment *moment, struct heap *heap)
{
    struct trace_text text = {.out = stdout, .heap = heap};
    struct world_tracer tracer = trace_text_tracer(&text);
    uint32_t place = moment->spec->self - 1; /* the tracer counts nodes from 0 */
    printf("step %llu of group '%s':\n", (unsigned long long)moment->number, moment->spec->name);
    tracer.event(tracer.context, moment->event.now_ns, place, moment->spec, &moment->event);
    for (uint32_t i = 0; i < moment->effects->count; i++)
        tracer.effect(tracer.context, moment->event.now_ns, place, moment->spec, &moment->effects->list[i]);
}

static void warn_of_build(const char *path, const struct recording_head *head)
{
    if (strcmp(head->build, cli_build()) != 0)
        fprintf(stderr,
                "lockstep replay: %s was recorded by the build '%s', this is '%s'; differences may come from that\n",
                path, head->build, cli_build());
}

static int print_end(const char *path, enum recording_item end, uint64_t steps, bool differs)
{
    if (end == RECORDING_DAMAGED) {
        printf("%s: damaged after step %llu; what follows cannot be replayed\n", path, (unsigned long long)steps);
        return CLI_USAGE;
    }
    const char *cut = end == RECORDING_CUT ? " (the last one was being written when the recorder ended)" : "";
    if (!differs)
        printf("%s: %llu steps, no difference%s\n", path, (unsigned long long)steps, cut);
    return differs ? CLI_FAILED : CLI_OK;
}

static int replay_all(const struct arguments *arguments, struct replay *replay, struct heap *heap)
{
    struct replay_moment moment;
    enum recording_item item;
    uint64_t steps = 0;
    bool differs = false;
    while ((item = replay_step(replay, NULL, NULL, &moment)) == RECORDING_STEP) {
        steps = moment.number;
        bool first = moment.differs && !differs;
        if (first)
            printf("%s: the first difference: step %llu wanted %u effects then, and other ones now:\n", arguments->path,
                   (unsigned long long)steps, moment.recorded_count);
        if (first || (steps >= arguments->first && steps <= arguments->last))
            print_moment(&moment, heap);
        differs = differs || moment.differs;
        if (differs && steps >= arguments->last)
            return CLI_FAILED;
    }
    return print_end(arguments->path, item, steps, differs);
}

static int replay_one(const struct arguments *arguments, struct span bytes, struct heap *heap)
{
    char why[256];
    struct replay *replay;
    if (replay_open(&replay, bytes, heap, why, sizeof why) != OK) {
        fprintf(stderr, "lockstep replay: %s: %s\n", arguments->path, why);
        return CLI_USAGE;
    }
    warn_of_build(arguments->path, replay_head(replay));
    int status = replay_all(arguments, replay, heap);
    replay_close(replay);
    return status;
}

static int judge_together(const struct recordings *recordings, struct heap *heap)
{
    char why[4400];
    struct recorded_verdict verdict;
    if (facts_recorded(heap, recordings->list, recordings->count, &verdict, why, sizeof why) != OK) {
        fprintf(stderr, "lockstep replay: %s\n", why);
        return CLI_USAGE;
    }
    if (verdict.broken != NULL) {
        printf("together: violation at step %llu of %s: %s\n", (unsigned long long)verdict.step, verdict.recording,
               verdict.broken);
        return CLI_FAILED;
    }
    printf("together: no violation among %llu facts, %llu of them stated by several members\n",
           (unsigned long long)verdict.facts, (unsigned long long)verdict.shared);
    return CLI_OK;
}

static int replay_run(int argc, char **argv)
{
    struct arguments arguments = {.first = 0};
    static struct recordings recordings;
    int count = subcommand_read(&cli_replay, &arguments, argc, argv);
    if (count == 0)
        subcommand_refuse(&cli_replay, "it wants the name of one recording, such as 'node-1-….rec', of several, or of "
                                       "their directory");
    for (int i = 1; i <= count; i++)
        if (recordings_add("replay", &recordings, argv[i]) != CLI_OK)
            return CLI_USAGE;
    if (recordings.count > 1 && arguments.first != 0)
        subcommand_refuse(&cli_replay, "--print shows steps of one recording, and %u are given", recordings.count);
    struct heap *heap = heap_create_system(address_space_share((size_t)64 << 30, 75));
    if (heap == NULL) {
        fputs("lockstep replay: there is no memory\n", stderr);
        return CLI_USAGE;
    }
    int status = CLI_OK;
    for (uint32_t i = 0; i < recordings.count; i++) {
        arguments.path = recordings.list[i].name;
        int own = replay_one(&arguments, recordings.list[i].bytes, heap);
        status = own > status ? own : status;
    }
    if (recordings.count > 1 && status == CLI_OK)
        status = judge_together(&recordings, heap);
    else if (recordings.count > 1)
        puts("together: not judged, since not each of them replays as it was");
    heap_destroy_system(heap);
    return status;
}

static const struct option options[] = {
    {"print", 0, OPTION_OWN, "A..B", 0, 0, .take = take_steps,
     .help = "also print the steps from A to B, counted from 1, with their effects; A.. prints all from A on"},
    {0}};

const struct subcommand cli_replay = {
    "replay",
    NULL,
    replay_run,
    .argument = "FILE...",
    .options = options,
    .about =
        "Steps the members of one node again, from a recording that a node started with --record DIR has made, and\n"
        "compares what they want with what they wanted then. Prints the first difference, if there is any. For a look\n"
        "into a member, run it under a debugger with a breakpoint in its protocol's step function.\n"
        "\n"
        "Several recordings of one cluster, or their directory, are also judged together, by the check across members\n"
        "that simulation and exploration use.\n"
        "\n"
        "Exit status: 0 no difference, 1 a difference or a violation, 2 a file cannot be replayed."};
