/* The options of `lockstep explore` (explore_options.h). */
#include "lab/cli/explore_options.h"

#include <stdlib.h>
#include <string.h>

#include "lab/cli/cli.h"
#include "lab/cli/picture_options.h"
#include "tools/words.h"
#include "lab/exhibit/exhibit.h"
#include "lab/own/own.h"
#include "lab/search/mutants.h"
#include "node/node_rules.h"

enum { WORD_SIZE = 64, MEMORY_MB_DEFAULT = 4096 };

static const struct plot *const plots[] = {&succession_plot, &transaction_plot, &lock_plot, &transfer_plot, NULL};

/* The rules that this explorer can do without, one a line or in a sentence. */
static void print_rules(FILE *out, const struct protocol *protocol, const char *separator)
{
    for (uint32_t i = 0; protocol->ablations[i] != NULL; i++)
        fprintf(out, "%s:%s%s", protocol->name, protocol->ablations[i], separator);
    struct mutant mutant;
    for (uint32_t i = 0; mutant_at(protocol, i, &mutant); i++)
        if (strcmp(mutant.owner, "succession") == 0)
            fprintf(out, "succession:%s%s", mutant.rule, separator);
    for (const struct plot *const *plot = plots; *plot != NULL; plot++)
        for (const struct plot_rule *rule = (*plot)->rules; rule != NULL && rule->name != NULL; rule++)
            if (deviations_members(protocol) > 0)
                fprintf(out, "%s:%s%s", (*plot)->name, rule->name, separator);
    fputs("node:ack-before-sync\n", out);
}

static uint32_t rule_find(const struct protocol *protocol, const char *word)
{
    size_t own = strlen(protocol->name);
    bool own_prefix = strncmp(word, protocol->name, own) == 0 && word[own] == ':';
    const char *rule = own_prefix ? word + own + 1 : word; /* raft:NAME is NAME */
    for (uint32_t i = 0; protocol->ablations[i] != NULL; i++)
        if (strcmp(rule, protocol->ablations[i]) == 0)
            return (uint32_t)ABLATION_PROTOCOL_FIRST << i;
    bool early = strcmp(word, "ack-before-sync") == 0 || strcmp(word, "node:ack-before-sync") == 0;
    return early ? EXPLORE_ACK_BEFORE_SYNC : 0;
}

static void need_plot(struct explore_options *all, const struct plot *plot, const char *option)
{
    if (all->needed != NULL && all->needed != plot)
        subcommand_refuse(&cli_explore, "--%s is for --%s, and --%s for --%s; take one of them", all->of_plot,
                          all->needed->name, option, plot->name);
    all->needed = plot;
    all->of_plot = option;
}

/* False: no plot has that rule. */
static bool take_plot_rule(struct explore_options *all, const char *word)
{
    char whole[WORD_SIZE];
    for (const struct plot *const *plot = plots; *plot != NULL; plot++) {
        for (const struct plot_rule *rule = (*plot)->rules; rule != NULL && rule->name != NULL; rule++) {
            snprintf(whole, sizeof whole, "%s:%s", (*plot)->name, rule->name);
            if (strcmp(word, rule->name) != 0 && strcmp(word, whole) != 0)
                continue;
            if (all->deviations.rule != 0)
                subcommand_refuse(&cli_explore, "break one rule of transactions or locks at a time");
            all->deviations.rule = rule->rule;
            need_plot(all, *plot, "break");
            return true;
        }
    }
    return false;
}

static const char *take_plot(void *field, const struct option *option, const char *value)
{
    const struct plot **taken = field, *const *plot = plots;
    (void)value;
    while (strcmp((*plot)->name, option->name) != 0)
        plot++;
    if (*taken != NULL && *taken != *plot)
        subcommand_refuse(&cli_explore, "--%s does not go with --%s", option->name, (*taken)->name);
    *taken = *plot;
    return NULL;
}

static const char *take_breaks(void *field, const struct option *option, const char *value)
{
    struct explore_options *all = field;
    struct explore_config *config = &all->config;
    struct mutant mutant;
    char word[WORD_SIZE];
    (void)option;
    if (strcmp(value, "help") == 0) {
        print_rules(stdout, config->protocol, "\n");
        exit(CLI_OK);
    }
    while (words_next(&value, word, sizeof word)) {
        uint32_t bit = rule_find(config->protocol, word);
        if (mutant_find(config->protocol, word, &mutant) && strcmp(mutant.owner, "succession") == 0) {
            rules_add(all->deviations.rules_off, mutant.name);
            need_plot(all, &succession_plot, "break");
        } else if (bit == 0 && !take_plot_rule(all, word)) {
            fprintf(stderr, "lockstep explore: there is no such rule to break: '%s'; there are ", word);
            print_rules(stderr, config->protocol, ", ");
            exit(CLI_USAGE);
        }
        config->ablations |= bit;
    }
    return NULL;
}

static const char *take_timers(void *field, const struct option *option, const char *value)
{
    struct explore_config *config = field;
    char word[WORD_SIZE];
    (void)option;
    while (words_next(&value, word, sizeof word)) {
        char *equals = strchr(word, '=');
        uint64_t limit = EXPLORE_UNLIMITED;
        if (equals == NULL ||
            (strcmp(equals + 1, "any") != 0 && !words_whole(equals + 1, 0, EXPLORE_UNLIMITED - 1, &limit)))
            return "timers such as NAME=NUMBER (up to 254) or NAME=any";
        *equals = '\0';
        const struct timer_kind *timer;
        uint32_t at = 0;
        while ((timer = protocol_timer_at(config->protocol, at)) != NULL && strcmp(timer->name, word) != 0)
            at++;
        if (timer == NULL)
            subcommand_refuse(&cli_explore, "the protocol has no timer '%s'", word);
        config->timers[at] = (uint8_t)limit;
    }
    return NULL;
}

static const char *take_channel(void *field, const struct option *option, const char *value)
{
    struct explore_config *config = field;
    (void)option;
    config->fifo = strcmp(value, "fifo") == 0;
    config->doubling = strcmp(value, "doubling") == 0;
    config->rounds = strcmp(value, "rounds") == 0;
    bool good = config->fifo || config->doubling || config->rounds || strcmp(value, "any") == 0;
    return good ? NULL : "any, fifo, doubling or rounds";
}

static const char *take_setting(void *field, const struct option *option, const char *value)
{
    const char *why = settings_add_all(field, span_string(value));
    (void)option;
    if (why != NULL)
        subcommand_refuse(&cli_explore, "--with takes NAME=VALUE, and not '%s': %s", value, why);
    return NULL;
}

static const char *take_traitors(void *field, const struct option *option, const char *value)
{
    uint64_t node, *traitors = field;
    char word[WORD_SIZE];
    (void)option;
    *traitors = 0;
    while (strcmp(value, "none") != 0 && words_next(&value, word, sizeof word)) {
        if (!words_whole(word, 1, EXPLORE_NODES_MAX, &node))
            return "nodes from 1 on, or none";
        *traitors |= UINT64_C(1) << (node - 1);
    }
    return NULL;
}

static const char *take_value(void *field, const struct option *option, const char *value)
{
    struct explore_config *config = field;
    uint64_t number;
    (void)option;
    if (!words_whole(value, 0, 31, &number))
        return "a number up to 31";
    config->value_first = (uint32_t)number;
    config->values = config->values == 0 ? 1 : config->values;
    return NULL;
}

static const char *take_megabytes(void *field, const struct option *option, const char *value)
{
    uint64_t number;
    (void)option;
    if (!words_whole(value, 1, 1 << 20, &number))
        return "a number from 1 to 1048576";
    *(size_t *)field = (size_t)number << 20;
    return NULL;
}

static const char *take_kinds(void *field, const struct option *option, const char *value)
{
    static const char expected[] = "some of lose, omit, hold, crash, cut, power, amnesia and death";
    uint32_t *kinds = field;
    char word[WORD_SIZE];
    (void)option;
    for (*kinds = 0; words_next(&value, word, sizeof word);) {
        uint32_t kind = 0;
        while (strcmp(word, deviation_names[kind]) != 0)
            if (++kind == DEVIATION_KINDS)
                return expected;
        *kinds |= 1u << kind;
    }
    return *kinds != 0 ? NULL : expected;
}

static void seen(void *into, const struct option *option, const char *value)
{
    struct explore_options *all = into;
    (void)value;
    if (option->offset == offsetof(struct explore_options, deviations.at_stop))
        need_plot(all, &succession_plot, option->name);
    else if (option->offset >= offsetof(struct explore_options, deviations))
        all->of_plots = option->name;
    else if (option->offset < sizeof all->config && option->take != take_breaks && option->take != take_setting)
        all->of_cores = option->name;
}

static void settle_plot(struct explore_options *all)
{
    const struct protocol *protocol = all->config.protocol;
    const struct plot *plot = all->deviations.plot;
    if (all->needed != NULL && all->needed != plot)
        subcommand_refuse(&cli_explore, "--%s needs --%s", all->of_plot, all->needed->name);
    if (plot == NULL && all->of_plots != NULL)
        subcommand_refuse(&cli_explore, "--%s needs --succession, --transaction, --lock or --transfer", all->of_plots);
    if (plot != NULL && all->of_cores != NULL)
        subcommand_refuse(&cli_explore, "--%s does not go with --%s; bound that by --deviations", all->of_cores,
                          plot->name);
    if (plot != NULL && deviations_members(protocol) == 0)
        subcommand_refuse(&cli_explore, "--%s does not go with %s; take raft, paxos or pbft", plot->name,
                          protocol->name);
    if (plot == &transfer_plot && protocol->masks == MASKS_ARBITRARY)
        subcommand_refuse(&cli_explore, "--%s does not go with %s; take raft or paxos", plot->name, protocol->name);
    all->deviations.protocol = protocol;
    memcpy(all->deviations.settings, all->config.settings, sizeof all->config.settings);
    all->deviations.ablations = all->config.ablations & ~EXPLORE_ACK_BEFORE_SYNC;
    if ((all->config.ablations & EXPLORE_ACK_BEFORE_SYNC) != 0)
        rules_add(all->deviations.rules_off, ABLATION_ACK_BEFORE_SYNC);
}

#define AT(field) OPTION_AT(struct explore_options, config.field)

static const struct option options[] = {
    {"nodes", 0, OPTION_NUMBER, "N", AT(nodes), 0, EXPLORE_NODES_MAX, .help = "how many members there are, at most 5"},
    {"with", 0, OPTION_OWN, "NAME=VALUE", AT(settings), .take = take_setting,
     .help = "a setting of the protocol, such as the program of mpi; may be given several times"},
    {"requests", 0, OPTION_NUMBER, "N", AT(requests), 0, EXPLORE_REQUESTS_MAX,
     .help = "how many requests clients make, at most 8; each may go to any member"},
    {"request-at", 0, OPTION_NUMBER, "N", AT(request_at), 0, EXPLORE_NODES_MAX,
     .help = "send all requests to this node"},
    {"crashes", 0, OPTION_NUMBER, "N", AT(crashes), 0, 100,
     .help = "how many crashes may happen, each followed by a restart at any later time"},
    {"no-restart", 0, OPTION_OFF, NULL, AT(restarts), .help = "keep crashed members down"},
    {"channel", 0, OPTION_OWN, "any|fifo|doubling|rounds", OPTION_AT(struct explore_options, config), .take = take_channel,
     .help = "how messages arrive; `any`: in any order, once or never; `fifo`: in the order sent between each two "
             "members; `doubling`: in any order, any number of times; `rounds`: synchronously, so the clocks wait "
             "until all have arrived, and each member may get one request before they first move"},
    {"skew", 0, OPTION_ON, NULL, AT(skew),
     .help = "with rounds, let due timers fire while messages are still arriving"},
    {"traitors", 0, OPTION_OWN, "LIST", AT(traitors), .take = take_traitors,
     .help = "with rounds, the Byzantine nodes, which may send anything to anybody, or nothing"},
    {"values", 0, OPTION_NUMBER, "N", AT(values), 0, 8,
     .help = "how many different values requests and traitors may use, counted from 0 or from --value"},
    {"value", 0, OPTION_OWN, "V", OPTION_AT(struct explore_options, config), .take = take_value,
     .help = "the value that requests carry"},
    {"unknown", 0, OPTION_ON, NULL, AT(unknown), .help = "let traitors also send `unknown` in place of any value"},
    {"losses", 0, OPTION_NUMBER, "N", AT(losses), 0, 100,
     .help = "how many messages may be lost; even without losses, any message may stay in flight for ever"},
    {"duplicates", 0, OPTION_NUMBER, "N", AT(duplicates), 0, 100, .help = "how many messages may be duplicated"},
    {"copies", 0, OPTION_NUMBER, "N", AT(copies), 0, 8,
     .help = "how many copies of one message may be in flight at once; further ones are lost"},
    {"timers", 0, OPTION_OWN, "LIST", OPTION_AT(struct explore_options, config), .take = take_timers,
     .help = "how often each timer may fire in one run, such as election=2,heartbeat=1 or wait=any"},
    {"refusals", 0, OPTION_ON, NULL, AT(refusals), .help = "let the service vote no as well as yes"},
    {"progress", 0, OPTION_ON, NULL, AT(progress),
     .help = "also check that the live members can still all decide from every state (AC5)"},
    {"break", 0, OPTION_OWN, "LIST", OPTION_AT(struct explore_options, config), .take = take_breaks,
     .help = "rules to switch off, to see that the violation is found (`--break help` lists them)"},
    {"depth", 0, OPTION_NUMBER, "N", AT(depth_max), 0, UINT32_MAX,
     .help = "the most steps of a run (default: no limit)"},
    {"states", 0, OPTION_NUMBER, "N", AT(states_max), 0, UINT32_MAX,
     .help = "the most states to explore (default: no limit)"},
    {"memory", 0, OPTION_OWN, "MB", AT(memory_bytes_max), .take = take_megabytes,
     .help = "the most memory to use, in MiB (default: 4096)"},
    {"dfs", 0, OPTION_ON, NULL, AT(depth_first),
     .help = "search depth first, which finds violations with less memory, but gives longer traces"},
    {"no-symmetry", 0, OPTION_OFF, NULL, AT(symmetry),
     .help = "do not merge states that differ only in the members' names"},
    {"no-reduction", 0, OPTION_OFF, NULL, AT(reduction),
     .help = "turn off partial-order reduction, and keep a state even if another has the same members and more "
             "messages in flight"},
    {"synchronous", 0, OPTION_ON, NULL, AT(synchronous),
     .help = "make a member wait for its disk and its service before it takes another input"},
    {"asynchronous", 0, OPTION_OFF, NULL, AT(synchronous),
     .help = "let a member take inputs while its disk or its service is at work"},
    {"audit", 0, OPTION_ON, NULL, AT(audit),
     .help = "check that states of a member that count as equal also behave alike"},
    {"succession", 0, OPTION_OWN, NULL, OPTION_AT(struct explore_options, deviations.plot), .take = take_plot,
     .help = "run whole nodes instead of the protocol alone, while one member is replaced, and inject a few faults "
             "(deviations) at every possible moment"},
    {"transaction", 0, OPTION_OWN, NULL, OPTION_AT(struct explore_options, deviations.plot), .take = take_plot,
     .help = "like --succession, for one transaction over two groups"},
    {"lock", 0, OPTION_OWN, NULL, OPTION_AT(struct explore_options, deviations.plot), .take = take_plot,
     .help = "like --succession, for two clients that write under a lock"},
    {"transfer", 0, OPTION_OWN, NULL, OPTION_AT(struct explore_options, deviations.plot), .take = take_plot,
     .help = "like --succession, for keys that move to a new shard and back, under raft or paxos"},
    {"deviations", 0, OPTION_NUMBER, "N", OPTION_AT(struct explore_options, deviations.count), 0, DEVIATIONS_MAX,
     .help = "the most faults that --succession, --transaction, --lock or --transfer injects into one run, up to 4"},
    {"kinds", 0, OPTION_OWN, "LIST", OPTION_AT(struct explore_options, deviations.kinds), .take = take_kinds,
     .help = "the kinds of those faults: lose, omit, hold, crash, cut, power, amnesia, death (default: all)"},
    {"reach", 0, OPTION_NUMBER, "N", OPTION_AT(struct explore_options, deviations.reach), 0, UINT32_MAX,
     .help = "inject each fault within N moments of the previous one; a moment is a message, a node's turn or a "
             "completed write (default: no limit)"},
    {"at-stop", 0, OPTION_ON, NULL, OPTION_AT(struct explore_options, deviations.at_stop),
     .help = "with --succession, inject the first fault only while the old configuration is stopping"},
    PICTURE_OPTIONS("explore", struct explore_options, pictures),
    {0}};

void explore_options_read(struct explore_options *out, int argc, char **argv)
{
    exhibit_explore(subcommand_protocol(&cli_explore, argc, argv), &out->config);
    out->config.memory_bytes_max = (size_t)MEMORY_MB_DEFAULT << 20;
    out->deviations = (struct deviations_bounds){.count = 1, .kinds = (1u << DEVIATION_KINDS) - 1};
    if (subcommand_read(&cli_explore, out, argc, argv) > 1)
        subcommand_refuse(&cli_explore, "unexpected argument '%s'", argv[2]);
    const char *outputs[] = {PICTURE_PATHS(out->pictures)};
    subcommand_spare_files(&cli_explore, own_path(out->config.protocol), outputs, sizeof outputs / sizeof outputs[0]);
    settle_plot(out);
    exhibit_explore_settle(&out->config);
}

const struct subcommand cli_explore = {
    "explore",
    NULL,
    explore_main,
    .argument = "PROTOCOL",
    .options = options,
    .seen = seen,
    .about =
        "Executes every ordering of a small configuration with the code that runs in production: messages in any\n"
        "order, timers at any time, disks that finish when they like, crashes that keep any prefix of what was not\n"
        "durable. Prints how many states there are, and the shortest trace of a violation, which pictures show. Exit\n"
        "status: 0 none, 1 a violation or a failed audit, 2 bad usage.\n"
        "\n"
        "Without options raft, paxos and synod (two requests) are explored with 3 nodes, --channel fifo\n"
        "--synchronous, pbft so with 4 and requests at node 1, two-phase-commit with 3 and --channel doubling,\n"
        "protocols that agree in rounds with --channel rounds --values 2: flooding with 4 nodes and 2 crashes,\n"
        "byzantine-vectors and oral-messages with 4 and signed-messages with 3 of which the last one is a traitor;\n"
        "three-phase-commit with 3, --channel rounds and a crash; paxos-commit with 3 and --channel doubling;\n"
        "mpi with 3 and --channel fifo;\n"
        "others with 2 nodes and --channel any. All of these end within seconds. Defaults below are those of raft.\n"
        "\n"
        "PROTOCOL may be your own C or Lua file, such as `lockstep new protocol NAME` writes."};
