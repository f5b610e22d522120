/* Runs a program in any language as the nodes of a cluster, and judges it by what its clients and the network saw.
 *
 * The program speaks the protocol of Jepsen's Maelstrom (doc/protocol.md, workloads.md and services.md of
 * jepsen-io/maelstrom): each node is a process, and each message a line of JSON on its standard input or output. The
 * laboratory is the network, the clients and the services.
 *
 * A plain program has its own clock and threads, so its run takes real time, and a seed repeats only the choices of
 * clients and faults. One with a kit (exercises/kits/) takes its time, timers, randomness and storage from the
 * laboratory, and says when it has finished each message. It runs in virtual time, which passes in whole milliseconds.
 * So does a file of Lua, which runs inside this process. */
#ifndef LOCKSTEP_LAB_PROGRAM_H
#define LOCKSTEP_LAB_PROGRAM_H

#include <jansson.h>
#include <signal.h>
#include <stdio.h>

#include "base/buffer.h"
#include "tools/option.h"
#include "trace/trace.h"

enum { PROGRAM_NODES_MAX = 100, PROGRAM_CLIENTS_MAX = 2000, PROGRAM_STAGES = 5 };

#define PROGRAM_WORKLOADS                                                                                              \
    "echo|unique-ids|broadcast|g-set|g-counter|pn-counter|lin-kv|kafka|txn-list-append|txn-rw-register|raft"
enum { PROGRAM_RAFT = 10, PROGRAM_UNSET = 99 };
#define PROGRAM_RAFT_ALONE "the workload raft is judged by messages, so it needs at least two nodes"
#define PROGRAM_TOPOLOGIES "grid|line|total|tree|tree2|tree3|tree4"
enum program_topology { TOPOLOGY_GRID, TOPOLOGY_LINE, TOPOLOGY_TOTAL, TOPOLOGY_TREE, TOPOLOGY_TREE2 };
#define PROGRAM_LATENCIES "constant|uniform|exponential"
enum program_latency { LATENCY_CONSTANT, LATENCY_UNIFORM, LATENCY_EXPONENTIAL };
#define PROGRAM_MODELS "strict-serializable" /* unless others are asked for */
#define PROGRAM_FAULT_NAMES "partition|kill|pause|loss|duplicate|delay"
enum program_fault {
    PROGRAM_PARTITION,
    PROGRAM_KILL,
    PROGRAM_PAUSE,
    PROGRAM_LOSS,
    PROGRAM_DUPLICATE,
    PROGRAM_DELAY,
    PROGRAM_FAULTS
};

/* What a trace calls a message of the workload raft that says nothing new. */
#define PROGRAM_REPETITION "repetition"

/* What the nodes have written in one run, for a second run to be compared with. */
struct program_transcript {
    struct buffer text;
    bool is_compared;
    size_t compared;
};

/* A count of 0, a negative time or rate, and PROGRAM_UNSET leave the choice to the workload. */
struct program_options {
    char **words;      /* the program and its arguments, up to NULL */
    uint32_t workload; /* its place in PROGRAM_WORKLOADS */
    uint32_t stage;    /* of the workload raft */
    uint32_t node_count, client_count;
    bool counts_by_node; /* `client_count` is for each node */
    uint64_t seed;
    double rate;         /* of all clients' requests, a second */
    double availability; /* the share of them that must succeed */
    int64_t time_ns, recovery_ns, latency_ns, fault_interval_ns;
    uint32_t latency, topology; /* enum program_latency, enum program_topology */
    uint32_t faults;            /* a bit for each enum program_fault */
    const char *models;         /* of transactions: levels of `lockstep check`, separated by commas */
    uint32_t key_count, txn_length_max, key_writes_max;

    /* A scenario may set those above, by their entries in `table`. */
    const struct option *table;
    bool is_virtual;
    bool shows_logs, shows_sent, shows_received;
    FILE *history;                         /* NULL: none is written */
    struct trace *trace;                   /* NULL: none is kept. Each run empties it first */
    struct program_transcript *transcript; /* NULL: none is kept */
    const volatile sig_atomic_t *stop;
};

/* The exit status, but for the last. */
enum program_verdict {
    PROGRAM_OK,
    PROGRAM_WRONG,
    PROGRAM_UNDECIDED,
    PROGRAM_INTERRUPTED = 128 + SIGINT,
    PROGRAM_HAS_KIT, /* a run in real time has ended at once, since the program can run in virtual time */
};

/* A plan lists what the clients and the faults of a run did. Each *deed* is [milliseconds, verb, arguments], with a
 * verb of scenarios. */
struct program_result {
    enum program_verdict verdict;
    struct program_options options; /* with the workload's choices */
    char *report;                   /* a heading, figures and the verdict, in lines */
    const char *kind;               /* equal for runs that are wrong in the same way */
    bool is_final;                  /* it is no use to repeat it: a node hangs, or is not deterministic */
    int64_t ended_ns, passed_ns;    /* when the requests and faults ended, and the run */
    json_t *plan;
    uint32_t run_count; /* of a scenario; the rest is about its last run */
};

void program_result_free(struct program_result *result);
bool program_is_lua(const char *path);

/* With random requests and faults. */
struct program_result program_run(const struct program_options *options);
/* With those of a plan, which end at that time. */
struct program_result program_replay(const struct program_options *options, const json_t *plan, int64_t end_ns);
/* The runs of a scenario, up to the first that is wrong. A mistake in the script leaves it undecided. */
struct program_result program_script(const struct program_options *options, const char *path);
/* Takes deeds out of a wrong run for as long as it stays wrong in the same way, and writes it as a scenario. False:
 * it is not wrong as a scenario, since it was judged by its figures. */
bool program_shrink(const struct program_result *wrong, FILE *out);
/* After the last run. No process is left when it returns. */
void programs_end(void);

#endif
