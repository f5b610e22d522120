/* Runs a program in any language as the nodes of a cluster, and judges it by what its clients saw.
 *
 * The program speaks the protocol of Jepsen's Maelstrom (doc/protocol.md, workloads.md and services.md of
 * jepsen-io/maelstrom): each node is a process, and each message a line of JSON on its standard input or output. The
 * laboratory is the network, the clients and the services. The processes have their own clocks and threads, so a run
 * takes real time, and a seed repeats only the choices of clients and faults. */
#ifndef LOCKSTEP_LAB_PROGRAM_H
#define LOCKSTEP_LAB_PROGRAM_H

#include <signal.h>
#include <stdio.h>

#include "trace/trace.h"

enum { PROGRAM_NODES_MAX = 100, PROGRAM_CLIENTS_MAX = 2000 };

#define PROGRAM_WORKLOADS                                                                                              \
    "echo|unique-ids|broadcast|g-set|g-counter|pn-counter|lin-kv|kafka|txn-list-append|txn-rw-register"
#define PROGRAM_TOPOLOGIES "grid|line|total|tree|tree2|tree3|tree4"
enum program_topology { TOPOLOGY_GRID, TOPOLOGY_LINE, TOPOLOGY_TOTAL, TOPOLOGY_TREE, TOPOLOGY_TREE2 };
#define PROGRAM_LATENCIES "constant|uniform|exponential"
enum program_latency { LATENCY_CONSTANT, LATENCY_UNIFORM, LATENCY_EXPONENTIAL };
enum program_fault { PROGRAM_PARTITION, PROGRAM_KILL, PROGRAM_PAUSE, PROGRAM_FAULTS };

struct program_options {
    char **words;      /* the program and its arguments, up to NULL */
    uint32_t workload; /* its place in PROGRAM_WORKLOADS */
    uint32_t node_count, client_count;
    uint64_t seed;
    double rate;         /* of all clients' requests, a second */
    double availability; /* the share of them that must succeed */
    int64_t time_ns, recovery_ns, latency_ns, fault_interval_ns;
    uint32_t latency, topology; /* enum program_latency, enum program_topology */
    uint32_t faults;            /* a bit for each enum program_fault */
    const char *models;         /* of transactions: levels of `lockstep check`, separated by commas */
    uint32_t key_count, txn_length_max, key_writes_max;
    bool shows_logs, shows_sent, shows_received;
    FILE *history;       /* NULL: none is written */
    struct trace *trace; /* NULL: none is kept */
    const volatile sig_atomic_t *stop;
};

/* The exit status. */
enum program_verdict { PROGRAM_OK, PROGRAM_WRONG, PROGRAM_UNDECIDED, PROGRAM_INTERRUPTED = 128 + SIGINT };

/* Prints figures and the verdict. No process of the run is left when it returns. */
enum program_verdict program_run(const struct program_options *options);

#endif
