/* What `lockstep sim` understands (sim_options.h). */
#include "lab/cli/sim_options.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/time.h"
#include "lab/cli/cli.h"
#include "lab/cli/picture_options.h"
#include "tools/words.h"
#include "lab/world/world_mirror.h"
#include "lab/own/own.h"
#include "lab/search/mutants.h"
#include "protocol/detect/detector.h"
#include "protocol/registry.h"
#include "service/broker/broker.h"
#include "lessons/desk/desk.h"
#include "service/names/names.h"

enum { JOBS_MAX = 256, NODES_MAX = 64, CLIENTS_MAX = 64, SIM_REASON_SIZE = 256 };
enum { SIM_PATH_MAX = 300, SIM_PATH_SIZE = SIM_PATH_MAX + 16 }; /* the command that replays a run must hold it */

static void print_faults(void)
{
    int column = 0;
    puts("\nFaults, of which timing is pause, slow, delay and clock together:");
    for (unsigned i = 0; i < WORLD_FAULT_COUNT; i++) {
        const char *name = world_fault_name((enum world_fault_bit)i);
        if (column + 3 + (int)strlen(name) > 118)
            column = printf("\n") - 1;
        column += printf("%s%s%s", column == 0 ? "  " : " ", name, i + 1 < WORLD_FAULT_COUNT ? "," : "\n");
    }
}

/* ---- values ---- */

bool sim_read_seeds(const char *text, uint64_t *first_seed, uint64_t *last_seed)
{
    const char *dots = strstr(text, "..");
    char first[24];
    snprintf(first, sizeof first, "%.*s", (int)(dots != NULL ? dots - text : 23), text);
    return words_whole(first, 0, UINT64_MAX - 1, first_seed) &&
           words_whole(dots != NULL ? dots + 2 : first, *first_seed, UINT64_MAX - 1, last_seed);
}

static const char *take_seeds(void *field, const struct option *option, const char *value)
{
    struct campaign_options *campaign = field;
    if (sim_read_seeds(value, &campaign->seed_first, &campaign->seed_last))
        return NULL;
    return option->value[0] == 'S' ? "a number" : "two numbers in order such as 1..100";
}

static const char *take_vote(void *field, const struct option *option, const char *value)
{
    uint64_t number;
    (void)option;
    if (!words_whole(value, 1, NODES_MAX, &number) || number % 2 == 0)
        return "an odd number of answers, such as 3";
    *(uint32_t *)field = (uint32_t)number;
    return NULL;
}

static const char *take_faults(void *field, const struct option *option, const char *value)
{
    struct sim_options *options = field;
    uint32_t bits = 0;
    char word[40];
    const char *list = value;
    (void)option;
    while (strcmp(value, "none") != 0 && words_next(&list, word, sizeof word)) {
        if (strcmp(word, "none") == 0)
            subcommand_refuse(&cli_sim, "none stands alone, not in '%s'", value);
        uint32_t found = strcmp(word, "all") == 0 ? options->claimed : world_fault_find(word);
        if (found == 0)
            subcommand_refuse(&cli_sim, "there is no fault '%s'", word);
        bits |= found;
    }
    options->campaign.world.faults = bits;
    return NULL;
}

static const char *take_service(void *field, const struct option *option, const char *value)
{
    struct world_options *world = field;
    (void)option;
    if (strcmp(value, desk_service.name) == 0 && strcmp(world->service->name, "kv") == 0)
        world->service = &desk_service;
    return strcmp(value, world->service->name) == 0 ? NULL : "the protocol's own, or desk in the place of kv";
}

static const char *take_workload(void *field, const struct option *option, const char *value)
{
    struct world_options *world = field;
    (void)option;
    enum world_workload workload;
    if (world_workload_find(value, &workload)) {
        world_workload_choose(world, workload);
        return NULL;
    }
    if (strcmp(value, NAMES_SERVICE) != 0 && strcmp(value, "mqtt") != 0)
        return "strings, all, transactions, locks, names or mqtt";
    const struct service *service = strcmp(value, NAMES_SERVICE) == 0 ? &names_service : &broker_service;
    if (strcmp(world->service->name, "kv") != 0 && world->service != service)
        return "names and mqtt only in the place of kv, as under raft, paxos and pbft";
    world->service = service;
    return NULL;
}

static const char *take_features(void *field, const struct option *option, const char *value)
{
    char why[2 * MIX_LIST_SIZE];
    (void)option;
    if (!mix_choose(value, field, why, sizeof why))
        subcommand_refuse(&cli_sim, "%s", why);
    return NULL;
}

static const char *take_fronts(void *field, const struct option *option, const char *value)
{
    return (size_t)snprintf(field, option->size, "%s", value) < option->size ? NULL : "a list of at most 159 bytes";
}

static const char *take_detector(void *field, const struct option *option, const char *value)
{
    const struct detector **detector = field;
    (void)option;
    *detector = detector_find(value);
    return *detector != NULL ? NULL : "a failure detector, such as heartbeat, phi-accrual or swim";
}

static const char *take_setting(void *field, const struct option *option, const char *value)
{
    const char *why = strchr(value, ' ') != NULL ? "each setting needs a --with of its own"
                                                 : settings_add_all(field, span_string(value));
    (void)option;
    if (why != NULL)
        subcommand_refuse(&cli_sim, "--with takes NAME=VALUE, and not '%s': %s", value, why);
    return NULL;
}

static void print_rules(FILE *out, const struct protocol *protocol, const char *separator)
{
    struct mutant mutant;
    for (uint32_t i = 0; mutant_at(protocol, i, &mutant); i++)
        fprintf(out, "%s%s:%s", i > 0 ? separator : "", mutant.owner, mutant.rule);
    fputc('\n', out);
}

static const char *take_breaks(void *field, const struct option *option, const char *value)
{
    struct world_options *world = field;
    char word[80];
    (void)option;
    if (strcmp(value, "help") == 0) {
        print_rules(stdout, world->protocol, "\n");
        exit(CLI_OK);
    }
    while (words_next(&value, word, sizeof word)) {
        struct mutant mutant;
        if (!mutant_find(world->protocol, word, &mutant)) {
            fprintf(stderr, "lockstep sim: %s has no rule '%s' to switch off; it has ", world->protocol->name, word);
            print_rules(stderr, world->protocol, ", ");
            exit(CLI_USAGE);
        }
        mutant_apply(&mutant, world);
    }
    return NULL;
}

/* ---- all of them ---- */

#define AT(field) OPTION_AT(struct sim_options, field)

static const struct option sim_table[] = {
    {"nodes", 0, OPTION_NUMBER, "N", AT(campaign.world.node_count), 1, NODES_MAX, .help = "how many nodes there are"},
    {"founders", 0, OPTION_NUMBER, "N", AT(campaign.world.founders), 0, NODES_MAX,
     .help = "how many of the nodes found the group; the others join, and members and leader then change again and "
             "again (default: all, and the members never change)"},
    {"mirror", 0, OPTION_YES_NO, "yes|no", AT(campaign.world.mirrored),
     .help = "give each node two disks, of which one at a time fails, decays or is replaced; no node loses both"},
    {"gateways", 0, OPTION_NUMBER, "N", AT(campaign.world.gateways), 0, NODES_MAX - 1,
     .help = "how many gateways the clients go through; a gateway accepts a reply when enough members agree on it "
             "(default: none)"},
    {"vote", 0, OPTION_OWN, "N", AT(campaign.world.vote), .take = take_vote,
     .help = "how many replies a gateway compares under a protocol that tolerates only crashes; the fault `value` then "
             "draws wrong replies (default: it accepts the first)"},
    {"service", 0, OPTION_OWN, "NAME", AT(campaign.world), .take = take_service,
     .help = "with `desk`, run an example service in place of kv; its clients wait and listen, and it calls another "
             "group and an outside system"},
    {"workload", 0, OPTION_OWN, "NAME", AT(campaign.world), .take = take_workload,
     .help = "what clients send; `strings`, `all` for commands of all families, `transactions` over three groups, "
             "`locks` with fenced writes, `names` for the name service and etcd's API in place of kv, or `mqtt` for "
             "the broker (default: strings)"},
    {"increments", 0, OPTION_ON, NULL, AT(campaign.world.increments),
     .help = "write incremental checkpoints of kv, as real nodes do only when they have much data"},
    {"cold", 0, OPTION_ON, NULL, AT(campaign.world.cold),
     .help = "have each node draw how many of the values of kv it keeps in memory, and the rest in files"},
    {"scrub", 0, OPTION_WORD, "no|yes|rot", AT(campaign.world.scrub),
     .help = "scrub without pause, and count each false alarm as a violation; with `rot`, bits of the nodes' memory "
             "and files flip too"},
    {"fronts", 0, OPTION_OWN, "LIST", AT(campaign.world.fronts), .take = take_fronts,
     .help = "the fronts that each node runs in addition to RESP, separated by commas, each followed by any "
             "OPTION=VALUE; only the workloads names and mqtt send them requests"},
    {"detector", 0, OPTION_OWN, "NAME", AT(campaign.world.detector), .take = take_detector,
     .help = "the nodes' failure detector, as for `lockstep server` (default: silence)"},
    {"with", 0, OPTION_OWN, "NAME=VALUE", AT(campaign.world.settings), .take = take_setting,
     .help = "a setting of the protocol, as after WITH in GROUP.CREATE; give the option once for each setting"},
    {"clients", 0, OPTION_NUMBER, "N", AT(campaign.world.client_count), 1, CLIENTS_MAX,
     .help = "how many simulated clients there are"},
    {"time", 0, OPTION_SECONDS, "TIME", AT(campaign.world.time_ns), 100 * NS_PER_MS, 24 * 3600 * NS_PER_S,
     .help = "the virtual time of a run, such as 5m; faults end at 70% of it, and at least 10s follow"},
    {"faults", 0, OPTION_OWN, "LIST", 0, 0, .take = take_faults,
     .help = "the kinds of faults, separated by commas, or `all` or `none`; `lockstep help sim` lists them (default: "
             "all that the protocol claims to survive)"},
    {"k", 0, OPTION_NUMBER, "N", AT(campaign.world.k), 1, NODES_MAX,
     .help = "how many members may be faulty at once (default: as many as the protocol tolerates)"},
    {"dead", 0, OPTION_NUMBER, "N", AT(campaign.world.dead), 1, NODES_MAX,
     .help = "how many members stay down when all other faults end"},
    {"break", 0, OPTION_OWN, "LIST", AT(campaign.world), .take = take_breaks,
     .help = "rules to switch off, to see that the violation is found: raft:vote-not-stored or, without the prefix, "
             "vote-not-stored (`--break help` lists them)"},
    {"features", 0, OPTION_OWN, "LIST", AT(campaign.features), .take = take_features,
     .help = "the features that every run has, separated by commas; with `all`, each seed draws its own mix of shards, "
             "replicas, queues, etcd, MQTT, backups and more"},
    {"seed", 0, OPTION_OWN, "S", AT(campaign), .take = take_seeds, .help = "run this one seed (default: 1)"},
    {"seeds", 0, OPTION_OWN, "A..B", AT(campaign), .take = take_seeds,
     .help = "run each seed from A to B, both included"},
    {"jobs", 0, OPTION_NUMBER, "N", AT(campaign.jobs), 1, JOBS_MAX, .help = "how many processes share the seeds"},
    {"resume", 0, OPTION_TEXT, "FILE", AT(campaign.journal_path), 1,
     .help = "record the progress in FILE, so that the same command continues after an interruption"},
    {"shrink", 0, OPTION_TEXT, "FILE", AT(shrink_path), 1,
     .help = "shrink the failing run of --seed, and write it to FILE as a scenario script"},
    {"history", 0, OPTION_TEXT, "FILE", AT(history.path), 1,
     .help = "write what the clients of one seed saw, one event a line, for `lockstep check FILE`"},
    {"hash", 0, OPTION_ON, NULL, AT(campaign.print_hashes), .help = "print the hash of all events of each run"},
    PICTURE_OPTIONS("sim", struct sim_options, pictures),
    {0}};

/* The options up to `break` change what happens in a run, so they belong to the command that replays it. */
static bool is_replayed(const struct option *option)
{
    while (option->name != nullptr && option->take != take_breaks)
        option++;
    return option->name != nullptr;
}

static void add_to_replay(void *into, const struct option *option, const char *value)
{
    struct sim_options *options = into;
    size_t length = strlen(options->replay);
    options->given.seeds |= option->take == take_seeds;
    options->given.nodes |= strcmp(option->name, "nodes") == 0 || strcmp(option->name, "founders") == 0 ||
                            strcmp(option->name, "k") == 0 || strcmp(option->name, "dead") == 0;
    options->given.time |= strcmp(option->name, "time") == 0;
    options->given.dead |= strcmp(option->name, "dead") == 0;
    if (is_replayed(option) && strcmp(option->name, "faults") != 0 && strcmp(option->name, "break") != 0)
        options->shaping = option->name;
    if (is_replayed(option))
        snprintf(options->replay + length, sizeof options->replay - length, " --%s%s%s", option->name,
                 option->kind == OPTION_ON ? "" : " ", option->kind == OPTION_ON ? "" : value);
}

static void check_together(const struct sim_options *options)
{
    const struct campaign_options *campaign = &options->campaign;
    const struct world_options *world = &campaign->world;
    bool one = campaign->seed_first == campaign->seed_last, resumed = campaign->journal_path != NULL;
    bool drawn = pictures_wanted(&options->pictures), shrunk = options->shrink_path != NULL;
    bool told = options->history.path != NULL;
    char gateways[SIM_REASON_SIZE], fronts[320] = "";
    const struct {
        bool wrong;
        const char *why;
    } rules[] = {
        {drawn && !one, "traces and pictures want one --seed"},
        {drawn && resumed, "a run that is resumed may be done already, so traces and pictures do not go with --resume"},
        {drawn && shrunk, "--shrink draws nothing; `lockstep run FILE --html …` draws what it writes"},
        {shrunk && !one, "--shrink wants one --seed"},
        {shrunk && resumed, "--shrink and --resume do not go together"},
        {told && !one, "--history wants one --seed"},
        {told && (resumed || shrunk), "--history goes with neither --resume nor --shrink"},
        {told && !world_has_keys(world),
         "--history is of clients that read and write keys, as those of raft, paxos and pbft do, but not with "
         "transactions, locks, names or mqtt"},
        {(world->faults & ~world_workload_faults(world->workload)) != 0,
         "clients of transactions and locks cannot be judged under rot, value, transition or byzantine, nor those of "
         "transactions under amnesia"},
        {world->workload == WORKLOAD_ALL && strcmp(world->service->name, "kv") != 0,
         "--workload all is for the service kv, as under raft, paxos and pbft"},
        {world->scrub != SCRUB_NEVER && !(world->protocol->traits.one_log && strcmp(world->service->name, "kv") == 0),
         "--scrub is for the service kv under raft, paxos and pbft"},
        {world->increments &&
             !(world->protocol->maturity == MATURITY_PRODUCTION && world->service->checkpoint_begin_base != NULL),
         "--increments and the rules increment:* are for the service kv under raft and paxos"},
        {world->cold &&
             !(world->protocol->maturity == MATURITY_PRODUCTION && world->service->checkpoint_begin_base != NULL),
         "--cold is for the service kv under raft and paxos"},
        {world->mirrored && world->founders > 0, "--mirror and --founders do not go together"},
        {world->mirrored && world->faults != 0 && (world->faults & ~(uint32_t)WORLD_NOT_MIRRORED) == 0,
         "runs with --mirror leave out rot, amnesia and byzantine, so none of these --faults would occur"},
        {world->k > world->node_count, "--k is more than there are nodes"},
        {world->dead > world->node_count, "--dead is more than there are nodes"},
        {!world_gateways_fit(world, gateways, sizeof gateways), gateways},
        {!world_fronts_fit(world, fronts, sizeof fronts), fronts},
    };
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++)
        if (rules[i].wrong)
            subcommand_refuse(&cli_sim, "%s", rules[i].why);
}

static void check_features(const struct sim_options *options)
{
    const struct world_options *world = &options->campaign.world;
    if (!protocol_is_consensus(world->protocol) || world->protocol->maturity != MATURITY_PRODUCTION)
        subcommand_refuse(&cli_sim, "--features is for raft and paxos, the protocols that can have shards");
    if (options->shaping != NULL)
        subcommand_refuse(&cli_sim, "--%s does not go with --features, which makes each run's cluster itself",
                          options->shaping);
    if ((world->faults & ~options->claimed) != 0)
        subcommand_refuse(&cli_sim, "--features cannot be judged under rot, value, transition or byzantine");
    if (options->shrink_path != NULL || options->history.path != NULL)
        subcommand_refuse(&cli_sim,
                          "--features goes with neither --shrink nor --history; to narrow a failing seed down, "
                          "leave features and faults out of its replay command");
}

void sim_options_read(struct sim_options *options, int argc, char **argv)
{
    const struct protocol *protocol = subcommand_protocol(&cli_sim, argc, argv);
    options->campaign =
        (struct campaign_options){.seed_first = 1, .seed_last = 1, .jobs = 1, .replay = options->replay};
    campaign_defaults(protocol, &options->campaign.world);
    options->campaign.world.polls_seldom = true;
    options->claimed = options->campaign.world.faults;
    char quoted[SIM_PATH_SIZE];
    if (own_path(protocol) != NULL && strlen(words_for_shell(argv[1], quoted, sizeof quoted)) > SIM_PATH_MAX)
        subcommand_refuse(&cli_sim, "the path of a protocol may have %d bytes; run it from its folder", SIM_PATH_MAX);
    snprintf(options->replay, sizeof options->replay, "lockstep sim %s",
             own_path(protocol) != NULL ? quoted : protocol->name);
    if (subcommand_read(&cli_sim, options, argc, argv) > 1)
        subcommand_refuse(&cli_sim, "unexpected argument '%s'", argv[2]);
    if (options->campaign.world.faults == options->claimed)
        options->campaign.world.faults &= world_workload_faults(options->campaign.world.workload);
    if (mix_is_chosen(options->campaign.features))
        check_features(options);
    check_together(options);
    const char *outputs[] = {PICTURE_PATHS(options->pictures), options->history.path, options->shrink_path};
    subcommand_spare_files(&cli_sim, own_path(protocol), outputs, sizeof outputs / sizeof outputs[0]);
}

const struct subcommand cli_sim = {
    "sim",
    NULL,
    sim_run,
    .argument = "PROTOCOL",
    .options = sim_table,
    .more = print_faults,
    .seen = add_to_replay,
    .about =
        "Runs a cluster with simulated clients, disks, clocks and network, under faults drawn from a seed: one run for\n"
        "each seed. After every step the protocol's invariants are checked, at the end of each run that what the\n"
        "clients saw is linearizable, and that everybody made progress once the faults had ended. A violation is\n"
        "printed with the command that replays it. Under mpirun, the ranks share the seeds. Traces and pictures want\n"
        "one seed. PROTOCOL may be your own C or Lua file, such as `lockstep new protocol NAME` writes. Without a\n"
        "seed, such a file gets many short runs on 3, 4 and 5 nodes, up to the first violation. For a program in\n"
        "any other language, see `lockstep help sim --bin`."};
