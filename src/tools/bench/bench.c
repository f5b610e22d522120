/* lockstep bench: a light load for any server that speaks RESP, and what came of it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/bench/bench_internal.h"
#include "tools/cli.h"
#include "tools/reach_options.h"
#include "tools/words.h"

static const char *take_seconds(void *field, const struct option *option, const char *value)
{
    char *end;
    double seconds = strtod(value, &end);
    (void)option;
    if (end == value || *end != '\0' || !(seconds >= 0 && seconds <= 1e6))
        return "seconds up to 1000000";
    *(double *)field = seconds;
    return NULL;
}

static const char *take_ports(void *field, const struct option *option, const char *value)
{
    char word[8];
    uint64_t port;
    (void)option;
    *(const char **)field = value;
    for (uint32_t count = 0; words_next(&value, word, sizeof word); count++)
        if (!words_whole(word, 1, UINT16_MAX, &port) || count == BENCH_ADDRESSES_MAX)
            return "up to 16 ports such as 7001,7002";
    return NULL;
}

/* From -h and -p, as in redis-benchmark, if one of them is given. Otherwise as in the other subcommands. */
static void list_addresses(struct bench_options *options)
{
    bool by_ports = options->host != NULL || options->ports != NULL;
    const char *list = !by_ports ? addresses_of_process() : options->ports != NULL ? options->ports : "7001";
    const char *host = options->host != NULL ? options->host : "127.0.0.1";
    for (char word[CLUSTER_ADDRESS_SIZE]; addresses_next(&list, word, sizeof word);) {
        if (options->address_count == BENCH_ADDRESSES_MAX)
            subcommand_refuse(&cli_bench, "it takes at most %d addresses", BENCH_ADDRESSES_MAX);
        char *address = options->addresses[options->address_count++];
        if (by_ports)
            snprintf(address, sizeof word, strchr(host, ':') != NULL ? "[%.250s]:%.5s" : "%.250s:%.5s", host, word);
        else
            memcpy(address, word, sizeof word);
    }
}

static const char *take_prefix(void *field, const struct option *option, const char *value)
{
    (void)option;
    *(const char **)field = value;
    return strlen(value) > BENCH_PREFIX_SIZE_MAX ? "at most 32 bytes" : NULL;
}

static double micros(uint64_t ns)
{
    return (double)ns / 1e3;
}

static void print_line(const struct bench_options *options, const struct bench_result *result)
{
    const struct bench_histogram *latencies = &result->latencies;
    double mean = latencies->count == 0 ? 0 : micros(latencies->sum) / (double)latencies->count;
    printf("seconds=%.3f replies=%llu errors=%llu lost=%llu ops=%.1f mean=%.1f p50=%.1f p99=%.1f p999=%.1f max=%.1f",
           result->seconds, (unsigned long long)result->replies, (unsigned long long)result->errors,
           (unsigned long long)result->lost,
           result->seconds > 0 ? (double)(result->replies - result->errors) / result->seconds : 0, mean,
           micros(bench_histogram_quantile(latencies, 500)), micros(bench_histogram_quantile(latencies, 990)),
           micros(bench_histogram_quantile(latencies, 999)), micros(latencies->max));
    if (options->failover)
        printf(" gap_ms=%.1f gap_at_ms=%.1f", result->gap_seconds * 1e3, result->gap_at_seconds * 1e3);
    putchar('\n');
}

static void print_report(const struct bench_options *options, const struct bench_result *result)
{
    const struct bench_histogram *latencies = &result->latencies;
    if (latencies->count > 0) {
        printf("%llu replies in %.2f s: %.0f operations/s\n", (unsigned long long)result->replies, result->seconds,
               (double)(result->replies - result->errors) / result->seconds);
        printf("latency in microseconds: mean %.0f, p50 %.0f, p99 %.0f, p99.9 %.0f, max %.0f\n",
               micros(latencies->sum) / (double)latencies->count, micros(bench_histogram_quantile(latencies, 500)),
               micros(bench_histogram_quantile(latencies, 990)), micros(bench_histogram_quantile(latencies, 999)),
               micros(latencies->max));
    }
    printf("error replies %llu, lost connections %llu%s%s\n", (unsigned long long)result->errors,
           (unsigned long long)result->lost, result->error[0] != '\0' ? "; the first: " : "", result->error);
    if (options->failover)
        printf("longest time without a successful write: %.1f ms, beginning %.3f s after the start\n",
               result->gap_seconds * 1e3, result->gap_at_seconds);
}

volatile sig_atomic_t bench_interrupted;

static void interrupt(int number)
{
    (void)number;
    bench_interrupted = 1;
}

static int bench(int argc, char **argv)
{
    struct bench_options options = {
        .connections = 64,
        .pipeline = 1,
        .seconds = -1,
        .value_size = 100,
        .keys = 100000,
        .prefix = "two:",
        .spread = 8,
        .seed = 1,
    };
    subcommand_read(&cli_bench, &options, argc, argv);
    list_addresses(&options);
    bool several_keys = options.load == BENCH_MULTI || options.load == BENCH_MSET || options.load == BENCH_MGET;
    if (options.cluster && (several_keys || options.failover))
        subcommand_refuse(&cli_bench, "--cluster goes with -t set, get, incr, mixed or fill, and not with --failover");
    if (options.load == BENCH_FILL && (options.requests == 0 || (options.cluster && options.requests > options.keys)))
        options.requests = options.keys;
    /* A number of requests alone is no reason to stop earlier; an hour is only for a server that hangs. */
    if (options.seconds < 0)
        options.seconds = options.requests > 0 ? 3600 : 10;
    sigaction(SIGINT, &(struct sigaction){.sa_handler = interrupt, .sa_flags = (int)SA_RESETHAND}, NULL);
    static struct bench_result result;
    bool measured = options.failover ? bench_failover_run(&options, &result) : bench_load_run(&options, &result);
    if (options.quiet)
        print_line(&options, &result);
    else
        print_report(&options, &result);
    if (!measured)
        fprintf(stderr, "lockstep bench: nothing could be measured: %s\n", result.error);
    return measured ? CLI_OK : CLI_FAILED;
}

#define AT(field) OPTION_AT(struct bench_options, field)

static const struct option options[] = {
    {NULL, 'h', OPTION_TEXT, "ADDRESS", AT(host), 1,
     .help = "the host to which the ports of -p belong (default: 127.0.0.1)"},
    {NULL, 'p', OPTION_OWN, "PORT[,PORT]...", AT(ports), .take = take_ports,
     .help = "the ports, over which the connections are spread evenly (default: 7001)"},
    {"address", 'a', OPTION_OWN, "HOST:PORT,...", .take = reach_take_addresses,
     .help = "the addresses to use in place of -h and -p (default: the variable LOCKSTEP_CLI_ADDRESS)"},
    {NULL, 'c', OPTION_NUMBER, "COUNT", AT(connections), 1, 10000, .help = "how many connections to open"},
    {NULL, 'P', OPTION_NUMBER, "COUNT", AT(pipeline), 1, 10000, .help = "how many requests to pipeline in one batch"},
    {NULL, 'n', OPTION_NUMBER, "COUNT", AT(requests), 1, 4000000000, .help = "stop after so many requests"},
    {NULL, 's', OPTION_OWN, "SECONDS", AT(seconds), .take = take_seconds,
     .help = "stop after so many seconds (default: 10, unless -n is given)"},
    {NULL, 'w', OPTION_OWN, "SECONDS", AT(warm_seconds), .take = take_seconds,
     .help = "warm up for so many seconds, which are not counted (default: 0)"},
    {NULL, 'd', OPTION_NUMBER, "BYTES", AT(value_size), 1, 1 << 20, .help = "the size of a value"},
    {NULL, 'k', OPTION_NUMBER, "COUNT", AT(keys), 1, 4000000000, .help = "how many different keys to use"},
    {NULL, 't', OPTION_WORD, "set|get|incr|mixed|fill|multi|mset|mget", AT(load),
     .help = "the load; `mixed` is half SET and half GET, `fill` sets each key once, and `multi` is a transaction of "
             "two SETs, each with half the size"},
    {"prefix", 0, OPTION_OWN, "TEXT", AT(prefix), .take = take_prefix,
     .help = "the prefix of the second key of `multi`, which chooses its group; the first key begins with `key:` "
             "(default: `two:`)"},
    {"spread", 0, OPTION_NUMBER, "COUNT", AT(spread), 1, BENCH_SPREAD_MAX,
     .help = "how many keys each MSET and MGET has; their hash tags spread them evenly over the slots"},
    {"cluster", 0, OPTION_ON, NULL, AT(cluster),
     .help = "read CLUSTER SLOTS once, connect to the masters, and send each only keys of its slots"},
    {"failover", 0, OPTION_ON, NULL, AT(failover),
     .help = "increment a counter through all ports at once, go on when nodes fail, and report the longest time "
             "without a success"},
    {"seed", 0, OPTION_NUMBER, "N", AT(seed), 1, 4000000000, .help = "the seed for the choice of keys"},
    {NULL, 'q', OPTION_ON, NULL, AT(quiet), .help = "print one line: name=value pairs, times in microseconds"},
    REACH_OPTIONS,
    {0}};

const struct subcommand cli_bench = {
    "bench", "measure a running cluster", bench, .options = options,
    .about =
        "Loads a server that speaks RESP (lockstep, Redis) from one thread: each connection sends a batch of requests,\n"
        "waits for all replies, and sends the next. Prints throughput and latencies, also after Ctrl-C. The exit status\n"
        "is 1 when nothing could be measured, as when every reply was an error."};
