/* lockstep bench, private parts: its options, its connections, its two kinds of run. */
#ifndef LOCKSTEP_CLI_BENCH_INTERNAL_H
#define LOCKSTEP_CLI_BENCH_INTERNAL_H

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "admin/cluster.h"
#include "tools/bench/bench_histogram.h"

enum { BENCH_ADDRESSES_MAX = 16, BENCH_ERROR_SIZE = 256, BENCH_PREFIX_SIZE_MAX = 32 };
enum { BENCH_KEY_DIGITS = 12, BENCH_SPREAD_MAX = 64 };

enum bench_load { BENCH_SET, BENCH_GET, BENCH_INCR, BENCH_MIXED, BENCH_FILL, BENCH_MULTI, BENCH_MSET, BENCH_MGET };

struct bench_options {
    const char *host, *ports; /* of -h and -p; NULL: not given */
    char addresses[BENCH_ADDRESSES_MAX][CLUSTER_ADDRESS_SIZE];
    uint32_t address_count;
    uint32_t connections, pipeline;
    uint64_t requests; /* 0: no bound */
    double seconds, warm_seconds;
    uint32_t value_size;
    uint64_t keys;
    enum bench_load load;
    const char *prefix; /* of a transaction's second key */
    uint32_t spread;    /* keys of an MSET or MGET */
    bool cluster, failover, quiet;
    uint64_t seed;
};

/* What a run found. */
struct bench_result {
    double seconds;
    uint64_t replies, errors, lost; /* errors: replies that were errors; lost: connections */
    double gap_seconds;             /* failover: the longest time without a success */
    double gap_at_seconds;          /* and when it began */
    char error[BENCH_ERROR_SIZE];   /* the first one's text */
    struct bench_histogram latencies;
};

extern volatile sig_atomic_t bench_interrupted; /* by Ctrl-C, which ends a run early */

/* Runs to the end. False, with a sentence in result->error, when it could not even begin, lost everything, or got only
 * errors. */
bool bench_load_run(const struct bench_options *options, struct bench_result *result);
bool bench_failover_run(const struct bench_options *options, struct bench_result *result);

uint64_t bench_now_ns(void);

/* Writes a key's number over BENCH_KEY_DIGITS zeros. */
static inline void bench_put_digits(char *zeros, uint64_t number)
{
    for (char *digit = zeros + BENCH_KEY_DIGITS; number > 0; number /= 10)
        *--digit = (char)('0' + number % 10);
}

struct bench_master {
    char address[CLUSTER_ADDRESS_SIZE];
    uint32_t *keys; /* the numbers of those in its slots */
    uint64_t key_count, filled;
    uint32_t connections;
};

struct bench_cluster {
    struct bench_master *masters;
    uint32_t count;
    uint32_t *keys;
};

/* Asks the first address for the slots, and deals out the connections and the keys with that prefix. False with a
 * sentence. `out` begins as zero, and is freed in either case. */
bool bench_cluster_read(const struct bench_options *options, const char *prefix, struct bench_cluster *out,
                        char why[BENCH_ERROR_SIZE]);
struct bench_master *bench_cluster_master(const struct bench_cluster *cluster, uint32_t connection);
void bench_cluster_free(struct bench_cluster *cluster);
/* A prefix whose hash tag is in the middle of the `place`th of `count` equal ranges of slots. */
void bench_spread_prefix(uint32_t place, uint32_t count, char out[BENCH_PREFIX_SIZE_MAX]);

struct bench_wire {
    int fd;                     /* does not block; -1: closed */
    struct tls_stream *tls;     /* NULL: plain */
    struct resp_client *client; /* owns both, where it took a handshake or a login; else NULL */
};

/* Starts a connection, which may still be connecting unless it needs a handshake or a login. False with a sentence. */
bool bench_connect(const struct bench_options *options, const char *address, struct bench_wire *out,
                   char why[BENCH_ERROR_SIZE]);
void bench_close(struct bench_wire *wire);

/* Where a connection's replies stand. Zero is the beginning, but for `preludes`. */
struct bench_reader {
    uint32_t preludes;         /* replies before the last of each request, which count as part of it */
    uint64_t values, elements; /* of this request: those that have ended, and those that arrays have announced */
    bool failed;               /* one of them was an error */
    uint64_t skip;  /* bytes of a string to be passed over */
    int64_t number; /* of the line so far */
    char type;      /* of the line, 0 between lines */
    bool negative;
    uint32_t error_size;
    char error[BENCH_ERROR_SIZE];
};

struct bench_replies {
    uint64_t count, errors;
    const char *error; /* text of the last of them, in the reader; NULL */
    bool damaged;
};

/* Counts the replies that end within these bytes. Knows lines, strings and arrays. */
struct bench_replies bench_read(struct bench_reader *reader, const char *bytes, size_t size);

#endif
