/* lockstep: processes that exchange messages, and come back after a crash as if there had been none.
 *
 * Each process opens *message logging* on its station (lockstep_group.h), with a handler and a directory. The library
 * records the order in which the handler got its messages, and takes checkpoints of its state. After a crash it
 * restores the last checkpoint and calls the handler again with the same messages in the same order. So every message
 * takes effect once, in the order in which its sender sent it.
 *
 *     static void add(void *sum, const struct lockstep_delivery *delivery)
 *     {
 *         *(uint64_t *)sum += delivery->size;
 *         lockstep_logging_output(delivery->logging, sum, sizeof(uint64_t));
 *     }
 *     struct lockstep_logging_options options = {sizeof options, &sum, "causal", "data", add, save, restore, print};
 *     lockstep_logging_open(station, "sums", &options, &logging, why, sizeof why);
 *     while (lockstep_station_dispatch(station, -1) >= 0) {}
 *
 * The handler must be deterministic: what it does follows from the state and the message alone. It changes nothing but
 * that state, and acts only through lockstep_logging_send and lockstep_logging_output. Whatever else it needs, such as
 * the time, a random number or a line of a file, must reach it through lockstep_logging_input.
 *
 * All stations in `peers` take part. They need no view and no majority. Callbacks and threads are the station's, but a
 * thread of the library writes the log. What a callback is given is valid during the call, and at any alignment.
 *
 * Link with `pkg-config --libs lockstep`. */
#ifndef LOCKSTEP_LOGGING_H
#define LOCKSTEP_LOGGING_H

#include "lockstep_group.h"

#ifdef __cplusplus
extern "C" {
#endif

struct lockstep_logging;

struct lockstep_delivery {
    struct lockstep_logging *logging;
    uint32_t sender; /* its station; 0: this is input */
    const void *data;
    size_t size;
};

/* Zero is the default of every field but `size`, `data` and the next three. All processes must choose `scheme` and
 * `at_receiver` alike, and keep them for as long as they keep their directories. */
struct lockstep_logging_options {
    size_t size; /* sizeof (struct lockstep_logging_options) */
    void *context;
    /* "pessimistic"  A message waits for its sender's disk. A restarted process recovers by itself. The default.
     * "causal"       No message waits. A restarted process must hear from all others before it does anything new.
     * "optimistic"   No message waits. After a restart all must meet, and those who depend on lost work go back too.
     * "none"         Nothing is stored, and no process may restart. It shows what the others cost. */
    const char *scheme;
    const char *data; /* a directory for this process alone, which is made if it is not there */
    void (*handle)(void *context, const struct lockstep_delivery *delivery);
    /* `save` writes all of the handler's state, and changes nothing. `restore` reads it in place of all that was there:
     * within lockstep_logging_open, and under the optimistic scheme at any later time. */
    void (*save)(void *context, struct lockstep_state *state);
    void (*restore)(void *context, const void *data, size_t size);
    /* The sink. It gets each output, in order and numbered from 1, when no crash can take it back. 0: it has taken it.
     * Else it gets that one again a heartbeat later.
     *
     * After a restart it gets those behind `outputs_done`, with the same numbers and bytes as before. So an output
     * takes effect once if the sink stores its number in one atomic step with its effect, and the next start gives the
     * last stored number as `outputs_done`. */
    int (*output)(void *context, uint64_t number, const void *data, size_t size);
    /* The library is about to forget the outputs so far, so the sink must make them durable, unless `output` has. 0: it
     * has. Else it is asked again a heartbeat later. */
    int (*flush)(void *context);
    uint64_t outputs_done; /* 0: the sink gets all since the last checkpoint, and must know repeats by their numbers */
    /* Input was refused as busy, and there is room again. */
    void (*room)(void *context);
    /* 0: a message stays in its sender's memory until its receiver's next checkpoint, and replay needs the sender to
     * run. Else the receiver writes it to its own log. */
    int at_receiver;
    /* Not 0: input is not written, because its source can give the same bytes under each number again, as a file that
     * only grows can. After a restart it must do that for all behind `inputs` in the status, or replay waits. */
    int source_repeats;
    uint64_t checkpoint_bytes; /* of messages that are handled between checkpoints; or the state's, if more (8 MiB) */
};

/* Makes the station one of the processes of that name until it is closed, and restores its state. Replay follows while
 * it is dispatched. LOCKSTEP_OK; or an error, and in `why` (which may be NULL) a sentence that says what to do. */
int lockstep_logging_open(struct lockstep_station *station, const char *name,
                          const struct lockstep_logging_options *options, struct lockstep_logging **logging, char *why,
                          size_t why_size);

/* Copies a message from outside for the own handler, which gets it once it is on disk, unless `source_repeats`. A crash
 * before that loses it and all later ones; `inputs` in the status says where to go on. LOCKSTEP_OK;
 * LOCKSTEP_ERROR_BUSY: the station's queue_bytes_max of input are waiting, and `room` will be called;
 * LOCKSTEP_ERROR_TOO_LARGE: beyond LOCKSTEP_MESSAGE_BYTES_MAX; LOCKSTEP_ERROR_INVALID: within `handle`, or a size
 * without data; LOCKSTEP_ERROR_CLOSED: the station has failed. */
int lockstep_logging_input(struct lockstep_logging *logging, const void *data, size_t size);

/* Within `handle`: copies a message for the process of that station, which may be this one. It is never busy: a slow
 * receiver holds back the input of all processes. LOCKSTEP_OK; LOCKSTEP_ERROR_TOO_LARGE: beyond
 * LOCKSTEP_MESSAGE_BYTES_MAX; LOCKSTEP_ERROR_INVALID: no such station, a size without data, or outside `handle`. */
int lockstep_logging_send(struct lockstep_logging *logging, uint32_t station, const void *data, size_t size);

/* Within `handle`: copies an output for the sink. The same errors; LOCKSTEP_ERROR_INVALID also if there is no sink. */
int lockstep_logging_output(struct lockstep_logging *logging, const void *data, size_t size);

/* The first three count over all starts, and the last five over this one. */
struct lockstep_logging_status {
    uint64_t inputs;         /* that were taken and not lost; after a restart the source goes on behind so many */
    uint64_t inputs_durable; /* that no crash can lose, so the source may forget them */
    uint64_t outputs;        /* that the sink has taken */
    int recovering;          /* it replays, or waits for others in order to do so */
    int idle;                /* all that it has got is handled and recoverable, and all that it has sent has arrived */
    uint32_t awaited[LOCKSTEP_STATIONS_MAX]; /* stations that it has not heard since the last start of any */
    uint32_t awaited_count;
    uint64_t memory_bytes; /* of the messages, their order and the output that it holds */
    uint64_t handled, replayed, rollbacks, writes, written_bytes;
};

void lockstep_logging_status(struct lockstep_logging *logging, struct lockstep_logging_status *out);

#ifdef __cplusplus
}
#endif

#endif
