/* The state of one run, and what its files give each other.
 *
 *     program.c           the phases of a run, and its loop
 *     program_report.c    what is wrong, and the report
 *     program_node.c      a node's life, timers and storage
 *     program_process.c   nodes that are processes
 *     program_lua.c       nodes in Lua
 *     program_network.c   messages and their latency
 *     program_trace.c     how a run appears in traces and pictures
 *     program_deeds.c     the verbs of plans and scenarios, and the faults that are under way
 *     program_faults.c    random faults
 *     program_clients.c   requests, their replies, and the history
 *     program_services.c  lin-kv, seq-kv, lww-kv and lin-tso
 *     program_script.c    scenarios; program_shrink.c writes them
 *     workload_*.c        what clients ask, and how that is judged
 *
 * In virtual time, a plan or a scenario with the same deeds must give the same run as the random choices did. So all
 * that is chosen goes through deed_do, and what else is left to chance does not use the dice of those choices.
 *
 * Times are nanoseconds since the run began. A lack of memory ends the process. */
#ifndef LOCKSTEP_LAB_PROGRAM_RUN_H
#define LOCKSTEP_LAB_PROGRAM_RUN_H

#include <stdarg.h>

#include "base/random.h"
#include "base/time.h"
#include "lab/program/program.h"

/* Whoever sends or gets messages has a place: the nodes, then the services, then the clients. Client 0 sets nodes up.
 */
enum service_kind { SERVICE_LIN_KV, SERVICE_SEQ_KV, SERVICE_LWW_KV, SERVICE_LIN_TSO, SERVICE_KINDS };
enum { NAME_SIZE = 16, LOG_KEPT_BYTES = 2048 };
#define NOBODY UINT32_MAX

struct parcel {
    int64_t due_ns;
    uint64_t serial;
    uint32_t from, to;     /* from NOBODY: a timer, whose name is the line */
    json_t *message;       /* NULL for a timer */
    uint32_t name, fields; /* strings of the trace */
    size_t size;
    char *line;
};

struct node {
    bool is_up, is_paused;
    bool is_greeted; /* nothing reaches it before `init`, which has this serial: */
    uint64_t greeting;
    bool is_in_line; /* its log has been shown up to the middle of one */
    bool is_dying;   /* it crashes after the message that it has just sent, for so long: */
    int64_t down_ns;
    enum { AWAITS_INIT, AWAITS_SETUP, IS_READY } stage;
    int64_t asked_ns, spoke_ns;
    int64_t second; /* in which it has sent so many messages: */
    uint64_t sent;
    struct buffer last_log;

    /* In virtual time. */
    uint32_t starts;
    json_t *timers; /* the serial of each that is set, by name */
    json_t *stored;
    struct parcel *held; /* what came while it was paused or stalled */
    uint32_t held_count, held_capacity;
    struct lua_node *lua;
};

enum verb {
    VERB_CRASH,
    VERB_PAUSE,
    VERB_STALL,
    VERB_CUT,
    VERB_LOSE,
    VERB_DUPLICATE,
    VERB_DELAY,
    VERB_CRASH_AFTER,
    VERB_RESTART,
    VERB_RESUME,
    VERB_HEAL,
    VERB_ASK,
    VERB_ASK_ONCE,
    VERBS
};

/* One that is under way. */
struct fault {
    enum verb verb;
    uint32_t number, node;
    int64_t until_ns, by_ns;
    json_t *pattern;
    uint8_t sides[PROGRAM_NODES_MAX]; /* of a cut: 1, 2, or 0 for a node that reaches both */
};

enum outcome { OUTCOME_OPEN, OUTCOME_OK, OUTCOME_FAILED, OUTCOME_UNKNOWN };

struct operation {
    uint32_t client, node;
    uint32_t process;        /* of the history: a client's changes after each operation whose outcome is unknown */
    json_t *request, *reply; /* bodies; the second may be NULL */
    enum outcome outcome;
    bool is_final;
    bool seeks, is_refused; /* it may go on to another node; that node has said that it does not lead */
    int64_t due_ns;         /* of the reply */
    int64_t began_ns, ended_ns;
    uint64_t began_turn, ended_turn; /* among all beginnings and ends */
};

struct client {
    uint32_t operation; /* that is open, or NOBODY */
    uint32_t process;
    uint32_t node;  /* that it has asked last */
    json_t *memory; /* the workload's; an object */
};

struct run {
    const struct program_options *options; /* `chosen` */
    struct program_options chosen;
    const struct workload *workload;
    const struct node_host *host;
    struct heap *heap;
    struct random dice, service_dice;
    int64_t origin_ns, now_ns;
    bool is_over;
    FILE *logs; /* in real time the report, until the nodes are ready and the program is known to have no kit */
    uint32_t node_count;
    struct node nodes[PROGRAM_NODES_MAX];
    const struct parcel *handed; /* what a node is handling, in virtual time */
    json_t *plan;

    bool is_directed, is_scripted; /* by a plan or a script; by a script */
    json_t *messages;              /* of a script: all that were sent, as [from, to, body] */

    struct parcel *parcels; /* a binary heap, by time and serial */
    uint32_t parcel_count, parcel_capacity;
    uint64_t serial, bytes_under_way, among_nodes, with_services, dropped;
    json_t *labels;         /* of the trace: the last on each link */
    uint64_t traced_serial; /* of what has caused the trace's last step */

    struct fault *faults;
    uint32_t fault_count, fault_capacity, faults_begun;
    int64_t fault_ns[PROGRAM_FAULTS]; /* when a random one of each kind begins next */

    struct client *clients; /* from 0; a client's name counts from 1 */
    uint32_t client_count, client_capacity, process_count;
    struct operation *operations;
    uint32_t operation_count, operation_capacity, open_count;
    uint64_t turn;
    int64_t request_ns; /* when the next is due */
    json_t *memory;     /* the workload's; an object */
    void *watch;        /* the workload's too; on the heap */

    json_t *stores[SERVICE_KINDS];
    json_t *views; /* of seq-kv: for each of its clients, the last version that it has seen */
    json_int_t version, stamp;

    FILE *out; /* the report */
    char *report;
    size_t report_size;
    enum program_verdict verdict;
    const char *kind;
    bool is_final; /* as in its result */
    char *why;
    uint32_t blamed_node; /* whose log is shown, or NOBODY */
    int64_t blamed_ns;    /* when it went wrong, if that was before it was noticed; else 0 */
};

/* program.c. A run that has begun has ready nodes, unless it has failed. `title` is NULL if it is not directed. */
struct run *run_begin(const struct program_options *options, const char *title, bool is_scripted);
/* Lets time pass until then, or until the condition holds, which may be NULL. Returns whether it does. */
typedef bool run_condition(struct run *run, void *context);
bool run_until(struct run *run, int64_t until_ns, run_condition *holds, void *context);
/* Ends the faults, makes the final requests, judges the run and frees it. */
struct program_result run_end(struct run *run);

/* program_report.c. The first reason counts, and ends the run. Its format is its kind. */
[[gnu::format(printf, 3, 4)]] void run_fail(struct run *run, uint32_t node, const char *format, ...);
/* The same for an operation, which is named before the text. */
[[gnu::format(printf, 3, 4)]] void run_blame(struct run *run, const struct operation *operation, const char *format,
                                             ...);
void run_judge(struct run *run);
/* Compact JSON, cut to some lines. It is valid until the fourth call after this one. */
const char *json_text(const json_t *value);

/* Declares `text`, which the caller frees, in a function with `...` after the format. */
#define FORMAT_TEXT(text, format)                                                                                      \
    va_list arguments;                                                                                                 \
    va_start(arguments, format);                                                                                       \
    char *text = format_text(format, arguments);                                                                       \
    va_end(arguments)
[[gnu::format(printf, 1, 0)]] char *format_text(const char *format, va_list arguments);
[[gnu::format(printf, 1, 2)]] char *text_of(const char *format, ...);

/* program_trace.c */
[[gnu::format(printf, 4, 5)]] void run_mark(struct run *run, uint32_t node, enum world_mark mark, const char *format,
                                            ...);
/* A remark on the node's line. One such as "FOLLOWER -> LEADER" colours it. */
[[gnu::format(printf, 3, 4)]] void run_note(struct run *run, uint32_t node, const char *format, ...);
void trace_sent(struct run *run, struct parcel *parcel, bool is_lost);
void trace_received(struct run *run, const struct parcel *parcel);
void trace_stored(struct run *run, uint32_t node, const char *key, const json_t *value);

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

/* Rounds up to what the clock can show. */
static inline int64_t whole_ms(int64_t time_ns)
{
    return (time_ns + NS_PER_MS - 1) / NS_PER_MS * NS_PER_MS;
}

/* What runs the code of the nodes. */
struct node_host {
    bool (*start)(struct run *run, uint32_t node); /* false: the run has failed */
    void (*kill)(struct run *run, uint32_t node);
    /* In virtual time, the node has handled it when this returns. */
    void (*hand)(struct run *run, const struct parcel *parcel);
    /* These two in real time alone. The second waits at most until then, and passes on what the nodes have written. */
    void (*pause)(struct run *run, uint32_t node, bool pauses);
    void (*poll)(struct run *run, int64_t until_ns);
};
extern const struct node_host real_host, kit_host, lua_host;

/* program_node.c */
void node_start(struct run *run, uint32_t node);
void node_crash(struct run *run, uint32_t node);
void node_pause(struct run *run, uint32_t node, bool pauses);
/* Takes over the parcel. */
void node_hand(struct run *run, struct parcel parcel);
/* What it has held comes again. */
void node_release(struct run *run, uint32_t node);
/* Crashes it, if it is dying. */
void node_settle(struct run *run, uint32_t node);
void node_log(struct run *run, uint32_t node, struct span text);
/* The seed of its present life's random numbers. */
uint32_t node_seed(const struct run *run, uint32_t node);
/* False if the node's deeds no longer count: it is dying, or the run has failed, perhaps by this one too many. */
bool node_may_act(struct run *run, uint32_t node);
/* A negative time cancels it. */
void node_set_timer(struct run *run, uint32_t node, const char *name, double milliseconds);
/* It takes over the value. Null deletes. */
void node_store(struct run *run, uint32_t node, const char *key, json_t *value);
void nodes_end(struct run *run);

/* program_network.c */
const char *place_name(const struct run *run, uint32_t place, char name[NAME_SIZE]);
/* NOBODY if there is none. */
uint32_t place_named(const struct run *run, const char *name);
static inline uint32_t place_of_client(const struct run *run, uint32_t number)
{
    return run->node_count + SERVICE_KINDS + number;
}
static inline bool place_is_node(const struct run *run, uint32_t place)
{
    return place < run->node_count;
}
static inline bool place_is_client(const struct run *run, uint32_t place)
{
    return place >= place_of_client(run, 0) && place != NOBODY;
}
/* A line that a node has written. */
void parcels_take(struct run *run, uint32_t node, struct span line);
/* It takes over the body. */
void parcels_send(struct run *run, uint32_t from, uint32_t to, json_t *body);
struct parcel parcel_of(struct run *run, uint32_t from, uint32_t to, json_t *message, struct span line);
void parcels_add(struct run *run, struct parcel parcel);
void parcel_free(struct parcel parcel);
/* Delivers the first parcel. False: none is due. */
bool parcels_deliver(struct run *run);
void parcels_end(struct run *run);

/* program_deeds.c */
extern const char *const verb_names[VERBS];
/* Takes over the list of arguments, and adds the deed to the plan. NULL, or what the verb takes instead. `number` is
 * that of the operation or the fault, from 1. */
const char *deed_do(struct run *run, enum verb verb, json_t *arguments, uint32_t *number);
/* Ends those whose time is up by then, and returns when the next ends. */
int64_t faults_expire(struct run *run, int64_t by_ns);
bool faults_stall(const struct run *run, uint32_t node);
bool faults_cut(const struct run *run, uint32_t from, uint32_t to);
/* What the faults do to a message as it is sent. `chance` is a hash that stands for it. */
struct fate {
    bool is_lost;
    int64_t delay_ns, copy_ns; /* the second: how much later it comes again; 0: it does not */
};
struct fate faults_decide(struct run *run, const struct parcel *parcel, uint64_t chance);
/* NULL, or what is wrong with it. */
const char *pattern_check(const struct run *run, const json_t *pattern);
bool pattern_matches(const struct run *run, json_t *pattern, uint32_t from, uint32_t to, const json_t *body);

/* program_faults.c */
void faults_schedule(struct run *run);
/* Begins those that are due, and returns when the next is. */
int64_t faults_draw(struct run *run);

/* program_clients.c */
void clients_add(struct run *run, uint32_t count); /* until there are so many */
void clients_greet(struct run *run, uint32_t node);
/* Makes the random requests that are due, and returns when the next is. INT64_MAX: when a client is free. */
int64_t clients_draw(struct run *run);
run_condition clients_one_is_free;
/* Takes over the request. A client that is busy gives up its last one. */
void clients_ask(struct run *run, uint32_t number, uint32_t node, json_t *request, bool is_final, bool once);
/* Sends overdue requests again or gives them up, and returns when the next is due. */
int64_t clients_expire(struct run *run);
void clients_hear(struct run *run, uint32_t number, uint32_t node, json_t *body);
/* Of so many operations, those of one key, or with NULL all, as `lockstep check` reads them. */
void history_write(const struct run *run, const struct operation *first, uint32_t count, const json_t *key, FILE *out);

/* program_services.c. Returns the body of the reply. */
extern const char *const service_names[SERVICE_KINDS];
json_t *service_answer(struct run *run, enum service_kind kind, const char *asker, const json_t *request);

/* Codes of errors. */
enum {
    ERROR_NOT_SUPPORTED = 10,
    ERROR_UNAVAILABLE = 11,
    ERROR_MALFORMED = 12,
    ERROR_NO_KEY = 20,
    ERROR_PRECONDITION = 22
};

struct workload {
    /* An example of each request, as a list in JSON with ' for ". A scenario's must have the same fields. */
    const char *requests;
    /* Adds the fields that the laboratory numbers. NULL, or what the request should have. May be NULL. */
    const char *(*complete)(struct run *run, uint32_t client, json_t *request);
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

    /* The rest is for a workload that knows what the nodes say to each other. Its nodes have no services, and a client
     * that is refused goes on to the next node. */
    /* Fills in options that were left open. */
    void (*choose)(struct program_options *options, struct random *dice);
    /* True: a client also goes on if it gets no reply. */
    bool (*repeats)(const struct run *run);
    /* Messages between nodes, and crashes. */
    void (*sent)(struct run *run, uint32_t from, uint32_t to, json_t *body);
    void (*received)(struct run *run, uint32_t from, uint32_t to, json_t *body);
    void (*crashed)(struct run *run, uint32_t node);
    /* The node that faults should prefer, or NOBODY. */
    uint32_t (*leader)(struct run *run);
    /* The fields of a message as pictures show them: a new object. */
    json_t *(*abridge)(json_t *body);
    /* In place of the final reads. */
    void (*finish)(struct run *run);
};

extern const struct workload echo_workload, ids_workload, broadcast_workload, set_workload, counter_workload,
    signed_counter_workload, lin_kv_workload, kafka_workload, append_workload, write_workload, raft_workload;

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
