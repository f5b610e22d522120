/* lockstep: calls to named procedures of other processes.
 *
 * A process opens the *calls* of a group on its station (lockstep_group.h), and names the procedures that it offers.
 * A call goes to one member that offers its procedure, or to all, and chooses how often it may be executed.
 * lockstep_stub.h makes typed functions for a procedure from one declaration.
 *
 *     static void greet(void *context, const struct lockstep_request *request)
 *     {
 *         lockstep_reply(request->calls, request->ticket, "hello", 5, NULL, 0);
 *     }
 *     static const struct lockstep_procedure offered[] = {{"greet", greet}, {NULL, NULL}};
 *     struct lockstep_calls_options options = {sizeof options, .procedures = offered};
 *     lockstep_calls_open(station, "greeters", &options, &calls, why, sizeof why);
 *
 *     lockstep_call(calls, "greet", NULL, 0, NULL, &call);
 *     while (lockstep_call_poll(calls, call, &result) > 0)
 *         lockstep_station_dispatch(station, -1);
 *     lockstep_call_forget(calls, call);
 *
 * Calls need caller and callee alone, no view and no majority. Members are no copies of each other: each has its own
 * state. Callbacks and threads are the station's; `run`, `abort` and `done` may use every function here. What a
 * callback is given is valid during the call, and at any alignment.
 *
 * Link with `pkg-config --libs lockstep`. */
#ifndef LOCKSTEP_CALL_H
#define LOCKSTEP_CALL_H

#include "lockstep_group.h"

#ifdef __cplusplus
extern "C" {
#endif

#define LOCKSTEP_CALLS_MAX 1024                     /* that a member has open; also that it has running */
#define LOCKSTEP_PROCEDURE_NAME_BYTES_MAX 128       /* without the terminator */
#define LOCKSTEP_CALL_BYTES_MAX (16u * 1024 * 1024) /* of arguments, and of a result */

/* How a call stands, beside LOCKSTEP_OK. lockstep_strerror knows the errors. */
enum lockstep_call_status {
    LOCKSTEP_PENDING = 1,
    LOCKSTEP_ACCEPTED = 2,                 /* pending, and its callee is at work */
    LOCKSTEP_ERROR_CANNOT_LOCATE = -100,   /* no callee was found, so it is never executed */
    LOCKSTEP_ERROR_OUTCOME_UNKNOWN = -101, /* it may have been executed, or may yet be, as often as its semantics allow
                                            */
    LOCKSTEP_ERROR_ABORTED = -102,         /* it may have begun, but its change is never applied */
    LOCKSTEP_ERROR_TOO_FEW_ANSWERS = -103  /* of a call to a group; some stations may have executed it, or may yet */
};

/* ---- a member ---- */

struct lockstep_calls;

/* Names a group, a station, an object and one start of that station. The bytes are the same on every machine. */
struct lockstep_reference {
    unsigned char bytes[28];
};

struct lockstep_request {
    struct lockstep_calls *calls;
    uint64_t ticket; /* of this execution, for lockstep_reply; never 0 */
    const char *procedure;
    uint32_t caller; /* its station */
    uint64_t object; /* of the reference that was called; else 0 */
    const void *data;
    size_t size;
};

struct lockstep_procedure {
    const char *name;
    /* Answers with lockstep_reply: at once, or later and from any thread. The station stands still while it runs. */
    void (*run)(void *context, const struct lockstep_request *request);
};

/* Zero is the default of every field but `size`. */
struct lockstep_calls_options {
    size_t size; /* sizeof (struct lockstep_calls_options) */
    void *context;
    const struct lockstep_procedure *procedures; /* ends with one without a name; borrowed until the station is closed
                                                  */
    /* A directory for this member alone, which is made if it is not there. Required to be called exactly once, and to
     * call with extermination. */
    const char *data;
    /* Makes a change that a procedure has replied with: at once, and again after a restart. It changes the program's
     * state and nothing else. With `data` it needs the next two: `save` writes that state into a checkpoint, and
     * `restore` reads it within lockstep_calls_open, before the changes that followed. */
    void (*apply)(void *context, const void *change, size_t size);
    void (*save)(void *context, struct lockstep_state *state);
    void (*restore)(void *context, const void *data, size_t size);
    /* That execution was killed: let go of what it holds. Its reply will be refused. */
    void (*abort)(void *context, uint64_t ticket);
    /* For gentle reincarnation, not 0: this process still wants what was called for that owner. */
    int (*owns)(void *context, uint64_t owner);
    uint32_t patience_ms;      /* of looking for a callee, and of its silence (30 of the station's heartbeats) */
    uint32_t quantum_ms;       /* of this member's calls; at least 4 heartbeats (10 heartbeats) */
    uint64_t checkpoint_bytes; /* of changes until the next checkpoint; or as many as the last had, if more (1 MiB) */
};

/* Makes the station a member of that group of callers and callees until it is closed. The name is apart from those of
 * lockstep_group_join. LOCKSTEP_OK; or an error, and in `why` (which may be NULL) a sentence that says what to do. */
int lockstep_calls_open(struct lockstep_station *station, const char *name,
                        const struct lockstep_calls_options *options, struct lockstep_calls **calls, char *why,
                        size_t why_size);

/* Of arguments or a result that surely travel in one datagram: the station's datagram_bytes_max less 248. Larger ones
 * go in pieces. */
size_t lockstep_calls_bytes_max(const struct lockstep_calls *calls);

/* Ends an execution. `change`, unless it is empty, goes to `apply` before this returns. With `data` it is stored in one
 * record with the result, which leaves when that is durable. LOCKSTEP_OK; LOCKSTEP_ERROR_NOT_FOUND: it was answered or
 * killed before. It runs on after LOCKSTEP_ERROR_TOO_LARGE (beyond LOCKSTEP_CALL_BYTES_MAX, or a change beyond
 * LOCKSTEP_MESSAGE_BYTES_MAX), LOCKSTEP_ERROR_INVALID (a change, and no `apply`) and LOCKSTEP_ERROR_MEMORY.
 * LOCKSTEP_ERROR_CLOSED: the station has failed. */
int lockstep_reply(struct lockstep_calls *calls, uint64_t ticket, const void *result, size_t result_size,
                   const void *change, size_t change_size);

/* A reference to an object of this process, by any number. It holds until the station is closed. */
void lockstep_calls_reference(struct lockstep_calls *calls, uint64_t object, struct lockstep_reference *out);

/* ---- a call ---- */

enum lockstep_semantics {
    LOCKSTEP_AT_MOST_ONCE = 0,  /* repeated, and executed once at most; its callee's crash leaves the outcome unknown */
    LOCKSTEP_MAYBE = 1,         /* sent once, and executed as often as it arrives */
    LOCKSTEP_AT_LEAST_ONCE = 2, /* repeated until it returns, at another callee if need be */
    LOCKSTEP_EXACTLY_ONCE = 3   /* repeated until it returns. It may begin again after a crash; one change is applied */
};

enum lockstep_call_mode {
    LOCKSTEP_DEFERRED = 0,     /* ends with the result */
    LOCKSTEP_ASYNCHRONOUS = 1, /* ends when it is accepted. If it is exactly once, it outlasts its callee's crash */
    LOCKSTEP_ONE_WAY = 2       /* ends when it is sent; maybe or at most once. In pieces it is asynchronous */
};

/* What becomes of a deferred call whose caller has crashed. With any but the first, giving it up kills it too. */
enum lockstep_orphans {
    LOCKSTEP_RUN_ON = 0,
    LOCKSTEP_EXTERMINATION = 1,        /* logged before it is sent, and killed by the caller's next start */
    LOCKSTEP_REINCARNATION = 2,        /* killed when its callee hears of the caller's next start */
    LOCKSTEP_GENTLE_REINCARNATION = 3, /* from then on, killed after a quantum in which no member `owns` it */
    LOCKSTEP_EXPIRATION = 4            /* killed after a quantum without a word from its caller. Not sent in the first
                                          quantum after lockstep_calls_open, so that earlier ones are gone */
};

/* Zero is the default of every field but `size`. */
struct lockstep_call_options {
    size_t size; /* sizeof (struct lockstep_call_options) */
    enum lockstep_semantics semantics;
    enum lockstep_call_mode mode;
    enum lockstep_orphans orphans;
    uint32_t station; /* the callee; 0: the first member to say that it offers the procedure */
    const struct lockstep_reference *reference; /* in the place of `station` */
    uint32_t timeout_ms;                        /* after which it is given up, in whole heartbeats; 0: never */
    uint64_t owner;                             /* any number, for `owns` */
    /* Called once when it has ended, unless it was forgotten or the station closed before; then it is forgotten. */
    void (*done)(void *context, int status, const void *result, size_t size);
    void *context;
};

/* Begins a call; the arguments are copied. `options` may be NULL. With `call` and without `done`, it stays until
 * lockstep_call_forget. LOCKSTEP_OK; LOCKSTEP_ERROR_BUSY: LOCKSTEP_CALLS_MAX are open; LOCKSTEP_ERROR_TOO_LARGE: beyond
 * LOCKSTEP_CALL_BYTES_MAX or LOCKSTEP_PROCEDURE_NAME_BYTES_MAX; LOCKSTEP_ERROR_INVALID: no name, no such station, a
 * reference of another group, or options that do not go together; LOCKSTEP_ERROR_MEMORY; LOCKSTEP_ERROR_CLOSED. */
int lockstep_call(struct lockstep_calls *calls, const char *procedure, const void *data, size_t size,
                  const struct lockstep_call_options *options, uint64_t *call);

/* Does not wait. LOCKSTEP_OK and the result, which lasts until the call is forgotten; enum lockstep_call_status;
 * LOCKSTEP_ERROR_NOT_FOUND: it was forgotten; LOCKSTEP_ERROR_CLOSED. `result` may be NULL. When a call ends,
 * lockstep_station_dispatch returns as after a callback. */
int lockstep_call_poll(struct lockstep_calls *calls, uint64_t call, struct lockstep_part *result);

/* Frees a call, and gives it up if it is pending. One that was forgotten before is ignored. */
void lockstep_call_forget(struct lockstep_calls *calls, uint64_t call);

/* ---- a call to a whole group ---- */

enum lockstep_wanted {
    LOCKSTEP_FIRST_ANSWER = 0,
    LOCKSTEP_MAJORITY_OF_ANSWERS = 1, /* more than half of the stations have answered, whatever they said */
    LOCKSTEP_EQUAL_MAJORITY = 2,      /* more than half of them have answered with the same bytes */
    LOCKSTEP_ALL_ANSWERS = 3
};

struct lockstep_answer {
    uint32_t station;
    int status; /* as of a call to it alone; LOCKSTEP_PENDING: no answer has come, or none in time to count */
    struct lockstep_part result;
};

/* Zero is the default of every field but `size`. */
struct lockstep_gather {
    size_t size; /* sizeof (struct lockstep_gather) */
    enum lockstep_wanted wanted;
    /* Those that are called and counted; copied. NULL: all stations of the cluster are called, this one too, and all
     * are counted but those that say that they do not offer the procedure. */
    const uint32_t *stations;
    size_t station_count;
    /* As the `done` of struct lockstep_call_options, and after that, but with the answer of each station. */
    void (*done)(void *context, int status, const struct lockstep_answer *answers, size_t count);
    void *context;
};

/* Calls each station as lockstep_call would with these options, which name no callee. It ends with LOCKSTEP_OK when it
 * has the answers that it wants. Its result is then that of the equal majority, or else the first that came. When it
 * cannot have them any more, it ends with LOCKSTEP_ERROR_TOO_FEW_ANSWERS, or with LOCKSTEP_ERROR_CANNOT_LOCATE if that
 * is what each call ended with. Calls that are still open then go on for `patience_ms` if they are LOCKSTEP_RUN_ON,
 * and else are killed. It is polled and forgotten like any call, counts once for each station towards
 * LOCKSTEP_CALLS_MAX, and returns what lockstep_call does. Without `stations` it is also LOCKSTEP_ERROR_BUSY while this
 * station is still joining its set. A `gather` of NULL is LOCKSTEP_ERROR_INVALID. */
int lockstep_call_group(struct lockstep_calls *calls, const char *procedure, const void *data, size_t size,
                        const struct lockstep_call_options *options, const struct lockstep_gather *gather,
                        uint64_t *call);

/* The answers so far, in the order of `stations`, or ascending; results last until the call is forgotten. Returns how
 * many stations were called; LOCKSTEP_ERROR_NOT_FOUND: it was forgotten, or is no call to a group. */
int lockstep_call_answers(struct lockstep_calls *calls, uint64_t call,
                          struct lockstep_answer out[LOCKSTEP_STATIONS_MAX]);

/* ---- values as bytes that are the same on every machine ---- */

enum lockstep_kind {
    LOCKSTEP_INTEGER = 1,  /* 8 bytes, little-endian */
    LOCKSTEP_REAL = 2,     /* the same, of an IEEE 754 double */
    LOCKSTEP_BYTES = 3,    /* 4 bytes of size, and so many; they may be marshaled values again */
    LOCKSTEP_REFERENCE = 4 /* its 28 bytes */
};

/* The field that `kind` names counts. */
struct lockstep_value {
    enum lockstep_kind kind;
    int64_t integer;
    double real;
    struct lockstep_part bytes;
    struct lockstep_reference reference;
};

/* Writes each value behind a byte of its kind. Returns the size; LOCKSTEP_ERROR_TOO_LARGE: beyond `size` or 2 GiB;
 * LOCKSTEP_ERROR_INVALID: no such kind. */
int lockstep_marshal(const struct lockstep_value *values, size_t count, void *out, size_t size);

/* Reads all that `data` holds, into which LOCKSTEP_BYTES then point. Returns how many; LOCKSTEP_ERROR_TOO_LARGE: more
 * than `count`; LOCKSTEP_ERROR_CORRUPT: it holds no values. */
int lockstep_unmarshal(const void *data, size_t size, struct lockstep_value *values, size_t count);

/* These marshal the arguments or the result, and are otherwise lockstep_call (or with `gather` lockstep_call_group) and
 * lockstep_reply. */
int lockstep_call_values(struct lockstep_calls *calls, const char *procedure, const struct lockstep_value *values,
                         size_t count, const struct lockstep_call_options *options,
                         const struct lockstep_gather *gather, uint64_t *call);
int lockstep_reply_values(struct lockstep_calls *calls, uint64_t ticket, const struct lockstep_value *values,
                          size_t count, const void *change, size_t change_size);

#ifdef __cplusplus
}
#endif

#endif
