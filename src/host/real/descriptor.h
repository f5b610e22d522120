/* One descriptor through which another event loop drives this one: readable whenever there is something to do.
 *
 * It is an epoll instance with two members: the one in which libuv has our sockets, and a timer for everything that
 * time brings, or that is to be done at once. So whoever watches it needs no time-outs. */
#ifndef LOCKSTEP_HOST_REAL_DESCRIPTOR_H
#define LOCKSTEP_HOST_REAL_DESCRIPTOR_H

#include <uv.h>

struct descriptor {
    int file; /* -1: nobody has asked for it; then the functions below do nothing */
    int timer;
    uint64_t due_ms; /* what the timer is set to, in the loop's time */
};

/* As uv_loop_init, but first opens /dev/null as each of the three standard descriptors that is closed. Or ours would
 * take their numbers: libuv refuses to close those, and the log would be written into one. */
int descriptor_init_loop(uv_loop_t *loop);

/* 0, or a negative error. It is readable from the start. */
int descriptor_open(struct descriptor *descriptor, const uv_loop_t *loop);
/* Readable at once, until the next descriptor_wait. */
void descriptor_ring(struct descriptor *descriptor);
/* The loop has run: readable as soon as it must run again. */
void descriptor_wait(struct descriptor *descriptor, uv_loop_t *loop);
void descriptor_close(struct descriptor *descriptor);

#endif
