/* lockstep bench, private parts: its options, its connections, its two kinds of run. */
#ifndef LOCKSTEP_CLI_BENCH_INTERNAL_H
#define LOCKSTEP_CLI_BENCH_INTERNAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "admin/cluster.h"
#include "cli/bench_histogram.h"

enum { BENCH_ADDRESSES_MAX = 16, BENCH_ERROR_SIZE = 256, BENCH_PREFIX_SIZE_MAX = 32 };

enum bench_load { BENCH_SET, BENCH_GET, BENCH_INCR, BENCH_MIXED, BENCH_FILL, BENCH_MULTI };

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
    bool failover, quiet;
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

/* Runs to the end. False, with a sentence in result->error, when it could not even begin or lost everything. */
bool bench_load_run(const struct bench_options *options, struct bench_result *result);
bool bench_failover_run(const struct bench_options *options, struct bench_result *result);

uint64_t bench_now_ns(void);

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
