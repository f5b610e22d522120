/* lockstep sim --bin: runs a program in any language as the nodes of a cluster (lab/program/program.h). The options
 * have the names that Maelstrom gives them, since students copy commands from its guides. */
#include <stdlib.h>
#include <string.h>

#include "base/time.h"
#include "lab/cli/cli.h"
#include "lab/cli/picture_options.h"
#include "lab/cli/sim_program.h"
#include "lib/check/check.h"
#include "tools/words.h"

bool sim_runs_program(int argc, char **argv)
{
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++)
        if (strcmp(argv[i], "--bin") == 0 || strncmp(argv[i], "--bin=", strlen("--bin=")) == 0 ||
            strcmp(argv[i], "-w") == 0)
            return true;
    return false;
}

/* ---- values ---- */

static const char *take_nodes(void *field, const struct option *, const char *value)
{
    char word[16], name[16];
    uint64_t count = 0;
    for (bool is_number = words_whole(value, 1, PROGRAM_NODES_MAX, &count);
         !is_number && words_next(&value, word, sizeof word);) {
        snprintf(name, sizeof name, "n%u", (unsigned)++count);
        if (strcmp(word, name) != 0 || count > PROGRAM_NODES_MAX)
            count = 0, value = "";
    }
    *(uint32_t *)field = (uint32_t)count;
    return count > 0 ? NULL : "a number from 1 to 100, or names in their order such as n1,n2";
}

static const char *take_clients(void *field, const struct option *, const char *value)
{
    struct program_options *program = (void *)((char *)field - offsetof(struct program_options, client_count));
    char digits[16];
    uint64_t count;
    program->counts_by_node = words_end_with(value, "n");
    snprintf(digits, sizeof digits, "%.*s", (int)strlen(value) - program->counts_by_node, value);
    if (!words_whole(digits, 1, PROGRAM_CLIENTS_MAX, &count))
        return "a number such as 10, or one for each node such as 2n";
    program->client_count = (uint32_t)count;
    return NULL;
}

static bool read_real(const char *text, double most, double *out)
{
    char *end;
    *out = strtod(text, &end);
    return end != text && *end == '\0' && *out >= 0 && *out <= most;
}

static const char *take_rate(void *field, const struct option *, const char *value)
{
    double *rate = field;
    return read_real(value, 1e5, rate) && (*rate == 0 || *rate >= 0.001) ? NULL : "0, or a number from 0.001 to 100000";
}

static const char *take_availability(void *field, const struct option *, const char *value)
{
    return read_real(strcmp(value, "total") == 0 ? "1" : value, 1, field) ? NULL : "total, or a number from 0 to 1";
}

static const char *take_faults(void *field, const struct option *, const char *value)
{
    uint32_t faults = 0;
    for (char word[16]; strcmp(value, "none") != 0 && words_next(&value, word, sizeof word);) {
        uint32_t fault = 0;
        if (!option_set(&fault,
                        &(struct option){.kind = OPTION_WORD, .value = PROGRAM_FAULT_NAMES, .size = sizeof fault}, word,
                        (char[OPTION_EXPECTED_SIZE]){0}, OPTION_EXPECTED_SIZE))
            return "none, or some of partition, kill, pause, loss, duplicate and delay with commas between them";
        faults |= 1u << fault;
    }
    *(uint32_t *)field = faults;
    return NULL;
}

static const char *take_seeds(void *field, const struct option *, const char *value)
{
    uint64_t *seeds = field;
    return sim_read_seeds(value, &seeds[0], &seeds[1]) && seeds[0] > 0 && seeds[1] <= UINT32_MAX
               ? NULL
               : "two numbers in order such as 1..100";
}

static const char *take_models(void *field, const struct option *, const char *value)
{
    char word[64], why[1024];
    *(const char **)field = value;
    do
        if (!words_next(&value, word, sizeof word) ||
            !check_find("list-append", word, NULL, &(struct check_choice){0}, why, sizeof why))
            return "read-uncommitted, read-committed, repeatable-read, snapshot-isolation, serializable or "
                   "strict-serializable, or several with commas between them";
    while (*value != '\0');
    return NULL;
}

#define AT(field) OPTION_AT(struct program_arguments, field)

static const struct option options[] = {
    {"bin", 0, OPTION_TEXT, "FILE", AT(path), 1, .help = "the program, of which each node is a process, or a file of Lua"},
    {"workload", 'w', OPTION_WORD, PROGRAM_WORKLOADS, AT(program.workload), .help = "what the clients ask"},
    {"stage", 0, OPTION_NUMBER, "N", AT(program.stage), 1, PROGRAM_STAGES,
     .help = "how much of the term project the workload raft asks for (default: all 5 stages)"},
    {"node-count", 0, OPTION_OWN, "N", AT(program.node_count), .take = take_nodes, .also = "nodes",
     .help = "how many nodes there are (default: 5)"},
    {"time-limit", 0, OPTION_SECONDS, "TIME", AT(program.time_ns), 100 * NS_PER_MS, 24 * 3600 * NS_PER_S,
     .help = "for how long the clients ask (default: 10s)"},
    {"rate", 0, OPTION_OWN, "N", AT(program.rate), .take = take_rate,
     .help = "about how many requests all clients make in a second (default: 5)"},
    {"concurrency", 0, OPTION_OWN, "N", AT(program.client_count), .take = take_clients,
     .help = "how many clients there are, such as 10, or 2n for two at each node; each node gets at least one (default: 1n)"},
    {"latency", 0, OPTION_TIME, "TIME", AT(program.latency_ns), 0, 60 * NS_PER_S,
     .help = "the mean time that a message takes to another node or a service (default: 0, or 5ms in virtual time)"},
    {"latency-dist", 0, OPTION_WORD, PROGRAM_LATENCIES, AT(program.latency),
     .help = "how that time varies; if it does, messages overtake each other"},
    {"topology", 0, OPTION_WORD, PROGRAM_TOPOLOGIES, AT(program.topology),
     .help = "the neighbours that the workload broadcast suggests"},
    {"nemesis", 0, OPTION_OWN, "LIST", AT(program.faults), .take = take_faults, .also = "faults",
     .help = "the faults, separated by commas: partition, kill, pause, loss, duplicate, delay (default: none)"},
    {"nemesis-interval", 0, OPTION_SECONDS, "TIME", AT(program.fault_interval_ns), 10 * NS_PER_MS, 3600 * NS_PER_S,
     .help = "the mean time for which a fault lasts, and until the next begins (default: 10s)"},
    {"recovery-time", 0, OPTION_SECONDS, "TIME", AT(program.recovery_ns), 0, 3600 * NS_PER_S,
     .help = "how long the nodes of a set or a counter get to agree before the final reads"},
    {"availability", 0, OPTION_OWN, "SHARE", AT(program.availability), .take = take_availability,
     .help = "the share of the requests that must succeed, or `total` (default: some of each type)"},
    {"consistency-models", 0, OPTION_OWN, "LIST", AT(program.models), .take = take_models,
     .help = "the levels that transactions must have, separated by commas (default: strict-serializable)"},
    {"key-count", 0, OPTION_NUMBER, "N", AT(program.key_count), 1, 1000000,
     .help = "how many keys transactions and logs use at a time"},
    {"max-txn-length", 0, OPTION_NUMBER, "N", AT(program.txn_length_max), 1, 1000,
     .help = "the most reads and writes in a transaction"},
    {"max-writes-per-key", 0, OPTION_NUMBER, "N", AT(program.key_writes_max), 1, 1000000,
     .help = "after how many writes such a key gives way to a new one"},
    {"test-count", 0, OPTION_NUMBER, "N", AT(test_count), 1, 1000000,
     .help = "how many runs there are, up to the first that is wrong (default: 1, or 100 of the workload raft)"},
    {"seed", 0, OPTION_NUMBER, "N", AT(program.seed), 1, UINT32_MAX,
     .help = "the seed of the first run; in real time it repeats only the requests and faults (default: 1 in virtual time, else any)"},
    {"seeds", 0, OPTION_OWN, "A..B", AT(seeds), .take = take_seeds, .help = "run each of these seeds"},
    {"scenario", 0, OPTION_TEXT, "FILE", AT(scenario_path), 1,
     .help = "take the requests and the faults from this script"},
    {"shrink", 0, OPTION_TEXT, "FILE", AT(shrink_path), 1,
     .help = "shrink a wrong run in virtual time, and write it to FILE as a scenario"},
    {"log-stderr", 0, OPTION_ON, NULL, AT(program.shows_logs), .help = "print the nodes' standard error"},
    {"log-net-send", 0, OPTION_ON, NULL, AT(program.shows_sent), .help = "print each message when it is sent"},
    {"log-net-recv", 0, OPTION_ON, NULL, AT(program.shows_received), .help = "print each message when it arrives"},
    {"history", 0, OPTION_TEXT, "FILE", AT(history_path), 1,
     .help = "write what the clients of the last run saw, one event a line"},
    PICTURE_OPTIONS("sim", struct program_arguments, pictures),
    {0}};

/* ---- running ---- */

static int run(int argc, char **argv)
{
    static struct program_arguments arguments = {.program = {.workload = PROGRAM_UNSET,
                                                             .stage = PROGRAM_STAGES,
                                                             .client_count = 1,
                                                             .counts_by_node = true,
                                                             .rate = -1,
                                                             .time_ns = -1,
                                                             .recovery_ns = 10 * NS_PER_S,
                                                             .latency_ns = -1,
                                                             .fault_interval_ns = -1,
                                                             .latency = PROGRAM_UNSET,
                                                             .faults = PROGRAM_UNSET,
                                                             .models = PROGRAM_MODELS,
                                                             .key_count = 8,
                                                             .txn_length_max = 4,
                                                             .key_writes_max = 16,
                                                             .table = options}};
    struct program_options *program = &arguments.program;
    static_assert(offsetof(struct program_arguments, program) == 0, "a scenario sets options by their offsets");
    sim_program_remember(&arguments, argc, argv);
    bool has_own_arguments = false;
    for (int i = 1; i < argc; i++)
        has_own_arguments |= strcmp(argv[i], "--") == 0;
    int count = subcommand_read(&cli_sim_program, &arguments, argc, argv);
    if (count > 0 && !has_own_arguments)
        subcommand_refuse(&cli_sim_program, "unexpected argument '%s'; those for the program come after --", argv[1]);
    if (arguments.path == NULL || (program->workload == PROGRAM_UNSET && arguments.scenario_path == NULL))
        subcommand_refuse(&cli_sim_program, "a program needs both --bin FILE and --workload " PROGRAM_WORKLOADS);
    if (program->counts_by_node &&
        program->client_count * (program->node_count != 0 ? program->node_count : 5) > PROGRAM_CLIENTS_MAX)
        subcommand_refuse(&cli_sim_program, "--concurrency makes more than the limit of %d clients",
                          PROGRAM_CLIENTS_MAX);
    if (program->workload == PROGRAM_RAFT && program->node_count == 1)
        subcommand_refuse(&cli_sim_program, PROGRAM_RAFT_ALONE);
    const char *outputs[] = {PICTURE_PATHS(arguments.pictures), arguments.history_path, arguments.shrink_path};
    subcommand_spare_files(&cli_sim_program, arguments.path, outputs, sizeof outputs / sizeof outputs[0]);
    if (arguments.scenario_path != NULL)
        subcommand_spare_files(&cli_sim_program, arguments.scenario_path, outputs, sizeof outputs / sizeof outputs[0]);
    argv[0] = (char *)(uintptr_t)arguments.path;
    argv[count + 1] = NULL;
    program->words = argv;
    if (arguments.seeds[0] != 0) {
        program->seed = arguments.seeds[0];
        arguments.test_count = (uint32_t)(arguments.seeds[1] - arguments.seeds[0] + 1);
    }
    return sim_program_run(&arguments);
}

const struct subcommand cli_sim_program = {
    "sim",
    NULL,
    run,
    .argument = "--bin FILE --workload NAME [-- ARGUMENT...]",
    .options = options,
    .about =
        "Runs a program in any language as the nodes of a cluster. It speaks Maelstrom's protocol: each message is a line\n"
        "of JSON on its standard input or output. The laboratory is its network, its clients and its services, and judges\n"
        "what the clients saw. A program with a kit (`lockstep new program`) runs in virtual time, so a seed repeats its\n"
        "run. Any other runs in real time. The exit status is 0 if all is right, 1 if a run is wrong, and 2 if it\n"
        "could not be decided."};
