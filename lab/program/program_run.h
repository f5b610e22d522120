/* The state of one run, and what its files give each other.
 *
 *     program.c           the phases of a run, its loop and its report
 *     program_process.c   the nodes' processes
 *     program_network.c   messages, their latency, and partitions
 *     program_faults.c    when faults begin and end
 *     program_clients.c   requests, their replies, and the history
 *     program_services.c  lin-kv, seq-kv, lww-kv and lin-tso
 *     workload_*.c        what clients ask, and how that is judged
 *
 * Times are nanoseconds since the run began. A lack of memory ends the process. */
#ifndef LOCKSTEP_LAB_PROGRAM_RUN_H
#define LOCKSTEP_LAB_PROGRAM_RUN_H

#include <jansson.h>

#include "base/buffer.h"
#include "base/random.h"
#include "base/time.h"
#include "lab/program/program.h"

/* Whoever sends or gets messages has a place: the nodes, then the services, then the clients. Client 0 sets nodes up.
 */
enum service_kind { SERVICE_LIN_KV, SERVICE_SEQ_KV, SERVICE_LWW_KV, SERVICE_LIN_TSO, SERVICE_KINDS };
enum { NAME_SIZE = 16, LOG_KEPT_BYTES = 2048 };
#define NOBODY UINT32_MAX

struct process {
    pid_t pid; /* 0: it is down */
    int input, output, log;
    struct buffer unwritten, line, last_log;
    size_t written;             /* of `unwritten` */
    bool is_greeted;            /* nothing reaches it before `init` */
    bool is_paused, is_in_line; /* the second: its log has been shown up to the middle of one */
    enum { AWAITS_INIT, AWAITS_SETUP, IS_READY } stage;
    int64_t asked_ns, spoke_ns;
    int64_t second; /* in which it has sent so many messages: */
    uint64_t sent;
};

enum outcome { OUTCOME_OPEN, OUTCOME_OK, OUTCOME_FAILED, OUTCOME_UNKNOWN };

struct operation {
    uint32_t client, node;
    uint32_t process;        /* of the history: a client's changes after each operation whose outcome is unknown */
    json_t *request, *reply; /* bodies; the second may be NULL */
    enum outcome outcome;
    bool is_final;
    int64_t began_ns, ended_ns;
    uint64_t began_turn, ended_turn; /* among all beginnings and ends */
};

struct client {
    uint32_t operation; /* that is open, or NOBODY */
    uint32_t process;
    json_t *memory; /* the workload's; an object */
};

struct parcel {
    int64_t due_ns;
    uint64_t serial;
    uint32_t from, to;
    json_t *message;       /* NULL: only a node or a trace will read it */
    uint32_t name, fields; /* strings of the trace */
    size_t size;
    char *line;
};

struct run {
    const struct program_options *options;
    const struct workload *workload;
    struct heap *heap;
    struct random dice;
    int64_t origin_ns, now_ns;
    uint32_t node_count;
    struct process processes[PROGRAM_NODES_MAX];

    struct parcel *parcels; /* a binary heap, by time and serial */
    uint32_t parcel_count, parcel_capacity;
    uint64_t serial, bytes_under_way, among_nodes, with_services, dropped;
    bool is_cut[PROGRAM_NODES_MAX][PROGRAM_NODES_MAX];

    int64_t fault_ns[PROGRAM_FAULTS]; /* when each next begins or ends */
    bool is_struck[PROGRAM_FAULTS];
    uint32_t fault_count;

    struct client *clients; /* from 0; a client's name counts from 1 */
    struct operation *operations;
    uint32_t operation_count, operation_capacity, open_count;
    uint64_t turn;
    int64_t request_ns; /* when the next is due */
    json_t *memory;     /* the workload's; an object */

    json_t *stores[SERVICE_KINDS];
    json_t *views; /* of seq-kv: for each of its clients, the last version that it has seen */
    json_int_t version, stamp;

    enum program_verdict verdict;
    char *why;
    uint32_t blamed_node; /* whose log is shown, or NOBODY */
    int64_t blamed_ns;    /* when it went wrong, if that was before it was noticed; else 0 */
};

/* program.c. The first reason counts, and ends the run. */
[[gnu::format(printf, 3, 4)]] void run_fail(struct run *run, uint32_t node, const char *format, ...);
/* The same for an operation, which is named before the text. */
[[gnu::format(printf, 3, 4)]] void run_blame(struct run *run, const struct operation *operation, const char *format,
                                             ...);
[[gnu::format(printf, 4, 5)]] void run_mark(struct run *run, uint32_t node, enum world_mark mark, const char *format,
                                            ...);
/* Compact JSON, cut to some lines. It is valid until the fourth call after this one. */
const char *json_text(const json_t *value);

static inline uint64_t run_draw(struct run *run, uint64_t bound)
{
    return random_below(&run->dice, bound);
}

static inline const char *json_type_name(const json_t *body)
{
    const char *type = json_string_value(json_object_get(body, "type"));
    return type != NULL ? type : "";
}

static inline bool json_has_type(const json_t *body, const char *type)
{
    return strcmp(json_type_name(body), type) == 0;
}

/* 0 if there is none. */
static inline json_int_t json_integer_at(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

/* program_process.c */
void process_start(struct run *run, uint32_t node);
void process_kill(struct run *run, uint32_t node);
void process_pause(struct run *run, uint32_t node, bool pauses);
void process_write(struct run *run, uint32_t node, struct span line);
/* Waits at most until then, and passes on what the processes have written. */
void processes_poll(struct run *run, int64_t until_ns);
/* Kills them, and all that they have started. */
void processes_end(struct run *run);

/* program_network.c */
const char *place_name(const struct run *run, uint32_t place, char name[NAME_SIZE]);
static inline uint32_t place_of_client(const struct run *run, uint32_t number)
{
    return run->node_count + SERVICE_KINDS + number;
}
/* A line that a node has written. */
void parcels_take(struct run *run, uint32_t node, struct span line);
/* Of a client or a service. It takes over the body. */
void parcels_send(struct run *run, uint32_t from, uint32_t to, json_t *body);
/* Delivers what is due, and returns when the next is. */
int64_t parcels_turn(struct run *run);
void parcels_end(struct run *run);

/* program_faults.c */
void faults_begin(struct run *run);
int64_t faults_turn(struct run *run);
void faults_end(struct run *run);

/* program_clients.c */
void clients_greet(struct run *run, uint32_t node);
/* Makes the requests that are due, if `asks`, and gives up on those that are overdue. Returns its next time. */
int64_t clients_turn(struct run *run, bool asks);
void clients_ask_finally(struct run *run);
void clients_hear(struct run *run, uint32_t number, uint32_t node, json_t *body);
/* Of so many operations, those of one key, or with NULL all, as `lockstep check` reads them. */
void history_write(const struct run *run, const struct operation *first, uint32_t count, const json_t *key, FILE *out);

/* program_services.c. Returns the body of the reply. */
extern const char *const service_names[SERVICE_KINDS];
json_t *service_answer(struct run *run, enum service_kind kind, const char *asker, const json_t *request);

/* Codes of errors. */
enum { ERROR_NOT_SUPPORTED = 10, ERROR_MALFORMED = 12, ERROR_NO_KEY = 20, ERROR_PRECONDITION = 22 };

struct workload {
    /* These three return the body of a request. Only `ask` must be there. */
    json_t *(*set_up)(struct run *run);
    json_t *(*ask)(struct run *run, uint32_t client);
    json_t *(*ask_finally)(struct run *run);
    /* Hears a reply of the right type. NULL, or what the reply should have been. */
    const char *(*hear)(struct run *run, const struct operation *operation);
    /* True: that error says what the request has found, and so is a result. May be NULL. */
    bool (*is_result)(const json_t *request, json_int_t code);
    /* Sets "f", "value" and perhaps "key" of an event of the history. NULL: they are the type and the body. */
    void (*describe)(const struct operation *operation, bool has_result, json_t *event);
    /* After the run: prints figures, and calls run_fail if something is wrong. May be NULL. */
    void (*judge)(struct run *run);
    int64_t timeout_ns; /* 0: the usual one */
};

extern const struct workload echo_workload, ids_workload, broadcast_workload, set_workload, counter_workload,
    signed_counter_workload, lin_kv_workload, kafka_workload, append_workload, write_workload;

/* The next number of one of the workload's counters, from 0. */
static inline json_int_t run_count_up(struct run *run, const char *name)
{
    json_int_t number = json_integer_at(run->memory, name);
    json_object_set_new(run->memory, name, json_integer(number + 1));
    return number;
}

#define FOR_OPERATIONS(each, run)                                                                                      \
    for (const struct operation *each = (run)->operations;                                                             \
         each != NULL && each < (run)->operations + (run)->operation_count; each++)

#endif
