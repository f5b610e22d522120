/* The options of `lockstep plan`. */
#include <math.h>

#include "lab/cli/cli.h"
#include "lab/cli/plan_report.h"
#include "lab/plan/plan_duration.h"
#include "protocol/registry.h"

/* What the words say before it is known what goes with what. */
struct wish {
    struct plan_arguments arguments;
    uint32_t failures, delay, messages, send; /* places of words */
};
enum { NOT_SAID = 2 }; /* of two words */

static const char *const processes_words[] = {"synchronous", "partially-synchronous", "asynchronous"};
static const char *const partition_words[] = {"none", "refuse", "answer"};

const char *plan_processes_name(enum plan_processes processes)
{
    return processes_words[processes];
}

const char *plan_partition_name(enum plan_partition partition)
{
    return partition_words[partition];
}

#define TIMES "a time such as 4y, 2h, 1d12h or 250ms, longer than nothing and up to a billion years"

static const char *take_time_or_never(void *field, const struct option *option, const char *value)
{
    (void)option;
    return plan_duration_parse(value, field) ? NULL : TIMES ", or never";
}

const char *plan_take_time(void *field, const struct option *option, const char *value)
{
    double seconds;
    (void)option;
    if (!plan_duration_parse(value, &seconds) || isinf(seconds))
        return TIMES;
    *(double *)field = seconds;
    return NULL;
}

#define AT(field) OPTION_AT(struct wish, field)
#define ASKED(field) OPTION_AT(struct wish, arguments.question.field)
#define GROUP(field) OPTION_AT(struct wish, arguments.group.field)

static const struct option options[] = {
    {"failures", 0, OPTION_WORD, "crash|omission|timing|value|arbitrary", AT(failures),
     .help = "what nodes do when they fail"},
    {"k", 0, OPTION_NUMBER, "N", ASKED(k), 0, PLAN_K_MAX, .help = "how many nodes may fail"},
    {"members", 0, OPTION_NUMBER, "N", ASKED(members), 1, 3 * PLAN_K_MAX + 1,
     .help = "how many nodes there are (default: as many as it takes)"},
    {"order", 0, OPTION_WORD, "none|fifo|causal|total", ASKED(order),
     .help = "the order in which commands must be delivered; `none` asks for a single decision"},
    {"processes", 0, OPTION_WORD, "synchronous|partially-synchronous|asynchronous", ASKED(processes),
     .help = "whether the speed of processes is bounded; if partially, the bounds hold from an unknown time on"},
    {"delay", 0, OPTION_WORD, "unbounded|bounded", AT(delay),
     .help = "whether the delay of messages is bounded (default: bounded if the processes are synchronous)"},
    {"messages", 0, OPTION_WORD, "unordered|ordered", AT(messages),
     .help = "whether messages arrive in the real-time order in which they were sent, whoever sent them (default: "
             "unordered)"},
    {"send", 0, OPTION_WORD, "unicast|multicast", AT(send),
     .help = "whether a process sends to one receiver after the other, or to all in one step (default: unicast)"},
    {"links", 0, OPTION_WORD, "reliable|lossy", ASKED(lossy), .help = "whether messages may be lost"},
    {"signatures", 0, OPTION_ON, NULL, ASKED(signatures),
     .help = "assume that messages have signatures that nobody can forge"},
    {"partition", 0, OPTION_WORD, "none|refuse|answer", ASKED(partition),
     .help = "what the side of a network partition that has no quorum must do: refuse requests, or answer them all the "
             "same"},
    {"mttf", 0, OPTION_OWN, "TIME", GROUP(mttf_s), .take = plan_take_time, .help = "the mean time until a node fails"},
    {"mttr", 0, OPTION_OWN, "TIME", GROUP(mttr_s), .take = take_time_or_never,
     .help = "the mean time until a failed node is back with its disk, or `never`"},
    {"disk-mttf", 0, OPTION_OWN, "TIME", GROUP(disk_mttf_s), .take = take_time_or_never,
     .help = "the mean time until a disk is lost for good (default: never)"},
    {"disk-mttr", 0, OPTION_OWN, "TIME", GROUP(disk_mttr_s), .take = take_time_or_never,
     .help = "the mean time until a lost disk is replaced and filled again (default: as --mttr)"},
    {"crews", 0, OPTION_NUMBER, "N", GROUP(crews), 1, 1000,
     .help = "how many repairs can go on at once (default: as many as there are members)"},
    {"mission", 0, OPTION_OWN, "TIME", AT(arguments.mission_s), .take = plan_take_time,
     .help = "the period for which the probability of a loss of data is computed (default: 1y)"},
    {"protocol", 0, OPTION_TEXT, "PROTOCOL", AT(arguments.protocol), 1,
     .help = "model a group of this protocol (default: the first that meets the requirements)"},
    {"sizes", 0, OPTION_ON, NULL, AT(arguments.sizes), .help = "also compare groups of other sizes"},
    {"simulate", 0, OPTION_NUMBER, "N", AT(arguments.simulate), 2, 10000000,
     .help = "also run N cycles of a Monte Carlo simulation"},
    {"seed", 0, OPTION_NUMBER, "S", AT(arguments.seed), 0, INT64_MAX, .help = "the seed of the simulation"},
    {"json", 0, OPTION_ON, NULL, AT(arguments.json),
     .help = "print the result as JSON; times are in seconds, and null means never"},
    {0}};

/* What does not go together. */
static void check_together(const struct wish *wish)
{
    const struct plan_arguments *arguments = &wish->arguments;
    const struct plan_group *group = &arguments->group;
    if (arguments->protocol != NULL && protocol_find(arguments->protocol) == NULL)
        subcommand_refuse(&cli_plan, "there is no protocol '%s'", arguments->protocol);
    if (arguments->question.processes == PLAN_PARTIALLY_SYNCHRONOUS &&
        (wish->delay != NOT_SAID || wish->messages != NOT_SAID || wish->send != NOT_SAID))
        subcommand_refuse(&cli_plan, "--delay, --messages and --send matter to synchronous and to asynchronous "
                                     "processes, not to 'partially-synchronous'");
    if (group->mttf_s > 0 && !(group->mttr_s > 0))
        subcommand_refuse(&cli_plan, "--mttf needs the time of repair too: '--mttr'");
    bool about_times = group->mttr_s > 0 || !isinf(group->disk_mttf_s) || group->disk_mttr_s > 0 || group->crews > 0 ||
                       arguments->simulate > 0 || arguments->sizes || arguments->protocol != NULL ||
                       arguments->seed != 1 || arguments->mission_s > 0;
    if (!(group->mttf_s > 0) && about_times)
        subcommand_refuse(&cli_plan, "a group can be modelled when it is known how often a node fails; there is no "
                                     "'--mttf'");
    if (isinf(group->disk_mttf_s) && group->disk_mttr_s > 0)
        subcommand_refuse(&cli_plan, "a disk that is never lost needs no time of repair; there is no '--disk-mttf'");
}

void plan_arguments_read(struct plan_arguments *out, int argc, char **argv)
{
    struct wish wish = {
        .arguments = {.question = {.k = 1, .order = ORDER_TOTAL, .processes = PLAN_PARTIALLY_SYNCHRONOUS},
                      .group = {.disk_mttf_s = INFINITY},
                      .seed = 1},
        .delay = NOT_SAID,
        .messages = NOT_SAID,
        .send = NOT_SAID};
    subcommand_read(&cli_plan, &wish, argc, argv);
    check_together(&wish);
    *out = wish.arguments;
    struct plan_question *question = &out->question;
    question->failures = (enum failure_model)(wish.failures + MASKS_CRASH);
    question->delay_bounded = wish.delay != NOT_SAID ? wish.delay : question->processes == PLAN_SYNCHRONOUS;
    question->ordered = wish.messages == 1;
    question->multicast = wish.send == 1;
    if (!(out->group.disk_mttr_s > 0))
        out->group.disk_mttr_s = out->group.mttr_s;
    if (!(out->mission_s > 0))
        out->mission_s = PLAN_YEAR_S;
}

const struct subcommand cli_plan = {
    "plan", NULL, plan_run, .options = options,
    .about =
        "Says whether agreement is possible under what is known of failures and time, which protocols of this build\n"
        "give it and with how many members; and, from how often a node fails and how long it stays away, what\n"
        "availability and what time to a loss of data follow. The exit status is 1 when no protocol of this build\n"
        "can. A TIME is like 4y, 2h, 1d12h or 250ms: y (365.25 days), w, d, h, m, s, ms. A group of up to 25 members\n"
        "can be modelled.\n"
        "\n"
        "`lockstep plan placement FILE` chooses sites for replicas instead; see `lockstep help plan placement`.\n"
        "`lockstep plan checkpoint` says how often a job should take one; see `lockstep help plan checkpoint`.\n"
        "`lockstep plan depends FILE` is for components that need others; see `lockstep help plan depends`.\n"
        "`lockstep plan shards` places shards on machines and zones; see `lockstep help plan shards`."};
