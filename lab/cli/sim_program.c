/* lockstep sim --bin: runs a program in any language as the nodes of a cluster (lab/program/program.h). The options
 * have the names that Maelstrom gives them, since students copy commands from its guides. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/compare.h"
#include "base/time.h"
#include "host/real/private.h"
#include "lab/cli/cli.h"
#include "lab/cli/picture_options.h"
#include "lab/program/program.h"
#include "lib/check/check.h"
#include "tools/words.h"

enum { NO_WORKLOAD = 99 };

struct arguments {
    struct program_options program;
    const char *path, *history_path;
    uint32_t clients, test_count;
    bool counts_by_node; /* `clients` is for each node */
    struct pictures pictures;
};

static volatile sig_atomic_t interrupted;

static void on_interrupt(int)
{
    interrupted = 1;
}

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
    struct arguments *arguments = field;
    char digits[16];
    uint64_t count;
    arguments->counts_by_node = words_end_with(value, "n");
    snprintf(digits, sizeof digits, "%.*s", (int)strlen(value) - arguments->counts_by_node, value);
    if (!words_whole(digits, 1, PROGRAM_CLIENTS_MAX, &count))
        return "a number such as 10, or one for each node such as 2n";
    arguments->clients = (uint32_t)count;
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
    static const char *const names[PROGRAM_FAULTS] = {"partition", "kill", "pause"};
    for (char word[16]; words_next(&value, word, sizeof word);) {
        unsigned fault = 0;
        while (fault < PROGRAM_FAULTS && strcmp(word, names[fault]) != 0)
            fault++;
        if (fault == PROGRAM_FAULTS)
            return "partition, kill or pause, or several with commas between them";
        *(uint32_t *)field |= 1u << fault;
    }
    return NULL;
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

#define AT(field) OPTION_AT(struct arguments, field)

static const struct option options[] = {
    {"bin", 0, OPTION_TEXT, "FILE", AT(path), 1, .help = "the program, of which each node is a process"},
    {"workload", 'w', OPTION_WORD, PROGRAM_WORKLOADS, AT(program.workload), .help = "what the clients ask"},
    {"node-count", 0, OPTION_OWN, "N", AT(program.node_count), .take = take_nodes, .also = "nodes",
     .help = "how many nodes there are (default: 5)"},
    {"time-limit", 0, OPTION_SECONDS, "TIME", AT(program.time_ns), 100 * NS_PER_MS, 24 * 3600 * NS_PER_S,
     .help = "for how long the clients ask"},
    {"rate", 0, OPTION_OWN, "N", AT(program.rate), .take = take_rate,
     .help = "about how many requests all clients make in a second (default: 5)"},
    {"concurrency", 0, OPTION_OWN, "N", 0, 0, .take = take_clients,
     .help = "how many clients there are, such as 10, or 2n for two at each node; each node gets at least one (default: 1n)"},
    {"latency", 0, OPTION_TIME, "TIME", AT(program.latency_ns), 0, 60 * NS_PER_S,
     .help = "the mean time that a message takes to another node or a service"},
    {"latency-dist", 0, OPTION_WORD, PROGRAM_LATENCIES, AT(program.latency),
     .help = "how that time varies; if it does, messages overtake each other"},
    {"topology", 0, OPTION_WORD, PROGRAM_TOPOLOGIES, AT(program.topology),
     .help = "the neighbours that the workload broadcast suggests"},
    {"nemesis", 0, OPTION_OWN, "LIST", AT(program.faults), .take = take_faults, .also = "faults",
     .help = "the faults, separated by commas: partition, kill, pause (default: none)"},
    {"nemesis-interval", 0, OPTION_SECONDS, "TIME", AT(program.fault_interval_ns), 10 * NS_PER_MS, 3600 * NS_PER_S,
     .help = "the mean time for which a fault lasts, and until the next begins"},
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
     .help = "how many runs there are, up to the first that is wrong"},
    {"seed", 0, OPTION_NUMBER, "N", AT(program.seed), 1, UINT32_MAX,
     .help = "the seed of the first run's requests and faults; the program's timing is not repeated (default: any)"},
    {"log-stderr", 0, OPTION_ON, NULL, AT(program.shows_logs), .help = "print the nodes' standard error"},
    {"log-net-send", 0, OPTION_ON, NULL, AT(program.shows_sent), .help = "print each message when it is sent"},
    {"log-net-recv", 0, OPTION_ON, NULL, AT(program.shows_received), .help = "print each message when it arrives"},
    {"history", 0, OPTION_TEXT, "FILE", AT(history_path), 1,
     .help = "write what the clients of the last run saw, one event a line"},
    PICTURE_OPTIONS("sim", struct arguments, pictures),
    {0}};

/* ---- running ---- */

static int cannot_write(const char *path)
{
    fprintf(stderr, "lockstep sim: cannot write %s: %s\n", path, strerror(errno));
    return CLI_FAILED;
}

static int run_once(const struct arguments *arguments)
{
    static struct pictures pictures;
    struct program_options program = arguments->program;
    int length;
    const char *workload = option_word(PROGRAM_WORKLOADS, program.workload, &length);
    char title[256];
    snprintf(title, sizeof title, "%.*s at %u node%s of %.120s, seed %llu", length, workload, program.node_count,
             program.node_count == 1 ? "" : "s", arguments->path, (unsigned long long)program.seed);
    pictures = arguments->pictures;
    pictures.is_filled_by_items = true;
    if (pictures_begin("sim", &pictures, title, "program", &(struct world_tracer){0}) != CLI_OK)
        return CLI_FAILED;
    if (arguments->history_path != NULL && (program.history = private_create(arguments->history_path)) == NULL)
        return cannot_write(arguments->history_path);
    program.trace = pictures_wanted(&pictures) ? &pictures.trace : NULL;
    printf("%s, for %g s\n", title, (double)program.time_ns / NS_PER_S);
    (void)fflush(stdout);
    int status = (int)program_run(&program);
    int drawn = pictures_end("sim", &pictures);
    if (program.history != NULL && (ferror(program.history) | fclose(program.history)) != 0)
        drawn = cannot_write(arguments->history_path);
    return status != CLI_OK ? status : drawn;
}

static int run(int argc, char **argv)
{
    static struct arguments arguments = {.program = {.workload = NO_WORKLOAD,
                                                     .node_count = 5,
                                                     .rate = 5,
                                                     .time_ns = 10 * NS_PER_S,
                                                     .recovery_ns = 10 * NS_PER_S,
                                                     .fault_interval_ns = 10 * NS_PER_S,
                                                     .models = "strict-serializable",
                                                     .key_count = 8,
                                                     .txn_length_max = 4,
                                                     .key_writes_max = 16,
                                                     .stop = &interrupted},
                                         .clients = 1,
                                         .counts_by_node = true,
                                         .test_count = 1};
    struct program_options *program = &arguments.program;
    bool has_own_arguments = false;
    for (int i = 1; i < argc; i++)
        has_own_arguments |= strcmp(argv[i], "--") == 0;
    int count = subcommand_read(&cli_sim_program, &arguments, argc, argv);
    if (count > 0 && !has_own_arguments)
        subcommand_refuse(&cli_sim_program, "unexpected argument '%s'; those for the program come after --", argv[1]);
    if (arguments.path == NULL || program->workload == NO_WORKLOAD)
        subcommand_refuse(&cli_sim_program, "a program needs both --bin FILE and --workload " PROGRAM_WORKLOADS);
    program->client_count = (uint32_t)larger(arguments.clients * (arguments.counts_by_node ? program->node_count : 1),
                                             program->node_count);
    if (program->client_count > PROGRAM_CLIENTS_MAX)
        subcommand_refuse(&cli_sim_program, "--concurrency makes more than the limit of %d clients",
                          PROGRAM_CLIENTS_MAX);
    const char *outputs[] = {PICTURE_PATHS(arguments.pictures), arguments.history_path};
    subcommand_spare_files(&cli_sim_program, arguments.path, outputs, sizeof outputs / sizeof outputs[0]);
    argv[0] = (char *)(uintptr_t)arguments.path;
    argv[count + 1] = NULL;
    program->words = argv;
    if (program->seed == 0)
        program->seed = 1 + ((uint64_t)time(NULL) * 1000003 + (uint64_t)getpid()) % 999999;
    const struct sigaction action = {.sa_handler = on_interrupt};
    for (const int *each = (const int[]){SIGINT, SIGTERM, SIGHUP, 0}; *each != 0; each++)
        (void)sigaction(*each, &action, NULL);
    int status = CLI_OK;
    for (uint32_t left = arguments.test_count; left > 0 && status == CLI_OK; left--, program->seed++)
        status = run_once(&arguments);
    return status;
}

const struct subcommand cli_sim_program = {
    "sim",
    NULL,
    run,
    .argument = "--bin FILE --workload NAME [-- ARGUMENT...]",
    .options = options,
    .about =
        "Runs a program in any language as the nodes of a cluster, in real time. It speaks Maelstrom's protocol: each\n"
        "message is a line of JSON on its standard input or output. The laboratory is its network, its clients and its\n"
        "services, and judges what the clients saw. The exit status is 0 if that is right, 1 if it is wrong, and 2 if it\n"
        "could not be decided."};
