/* Telling the other nodes that this one is busy, while its loop cannot (node/node_busy.h).
 *
 * A thread watches the loop. If one pass takes long and the loop uses the processor meanwhile, the thread sends a
 * message on each connection that stands between two messages. A loop that is stopped, or that waits for a disk, thus
 * stays silent, whatever other threads do. So does one that is busy for longer than any command should take. */
#ifndef LOCKSTEP_HOST_REAL_PULSE_H
#define LOCKSTEP_HOST_REAL_PULSE_H

#include <pthread.h>
#include <stdatomic.h>

#include "contract/header.h"
#include "host/real/tls/tls_stream.h"

/* A connection that the loop and the thread share. */
struct pulse_line {
    struct pulse_line *next;
    int fd;
    struct tls_stream *tls;
    bool is_between; /* all that the loop has begun to send is sent */
    size_t owed;     /* bytes at the end of the thread's message that the socket has not taken yet */
};

struct pulse {
    pthread_mutex_t mutex; /* for the lines and their sockets */
    pthread_cond_t woken;
    pthread_t thread;
    bool runs;
    struct pulse_line *lines;
    uint8_t message[HEADER_SIZE];
    int64_t interval_ns;
    clockid_t loop_clock; /* of the processor time that the loop has used */
    _Atomic uint64_t passes;
    _Atomic int64_t busy_since_ns;
    atomic_bool polls;   /* the loop waits for inputs, or reads them */
    atomic_bool sleeps;  /* the thread does, until the next pass */
    atomic_bool is_mute; /* the loop sets this while the other nodes are not to be told */
};

void pulse_init(struct pulse *pulse);
void pulse_destroy(struct pulse *pulse);

/* Starts the thread, which watches the caller's. False: the system has no more. */
bool pulse_start(struct pulse *pulse, const uint8_t message[HEADER_SIZE], int64_t election_timeout_ns);
void pulse_stop(struct pulse *pulse);

/* The loop begins to wait for its inputs, and it has read them. */
void pulse_poll(struct pulse *pulse);
void pulse_pass(struct pulse *pulse);
/* When the loop last read its inputs, if the thread has found it busy since the last call. Otherwise 0. */
int64_t pulse_take_busy(struct pulse *pulse);

/* The thread uses a line from its first pulse_send on. A line that was never added may be removed too. */
void pulse_add(struct pulse *pulse, struct pulse_line *line);
void pulse_remove(struct pulse *pulse, struct pulse_line *line);

/* As wire_send and wire_receive. What is sent must end with a whole message. */
ssize_t pulse_send(struct pulse *pulse, struct pulse_line *line, const void *data, size_t size);
ssize_t pulse_receive(struct pulse *pulse, const struct pulse_line *line, void *out, size_t room);

#endif
