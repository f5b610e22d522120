/* The light host: the members of one protocol in virtual time, without node/, disks, service or clients, so that there
 * can be thousands. It is for counting and timing; lab/world is for finding bugs.
 *
 * The nodes are 1 to member_count, and all start at time 0. A step takes no time, all clocks are exact, and every input
 * is followed by a TURN. Messages are datagrams: they may be lost and overtake each other, and there are no hints of
 * connections. What a member stores is durable at once; there are no checkpoints, and results are empty. The same
 * options and calls give the same run.
 *
 * A wrong argument, or want of memory in the middle of a run, breaks an invariant. */
#ifndef LOCKSTEP_HOST_LIGHT_LIGHT_H
#define LOCKSTEP_HOST_LIGHT_LIGHT_H

#include "contract/protocol.h"
#include "lab/light/light_network.h"

enum { LIGHT_MEMBERS_MAX = 16384 };

struct light_options {
    const struct protocol *protocol;
    uint32_t member_count; /* 1 to LIGHT_MEMBERS_MAX */
    uint32_t k;
    struct tuning tuning; /* begin with spec_defaults() */
    const char *settings; /* that the protocol accepts (contract/settings.h); may be NULL */
    uint32_t ablations;
    uint64_t seed;
    struct light_shape network;
    bool checks; /* call the protocol's check() after every step: light_violation() */
    /* Hears every effect before it is interpreted, with the event that caused it. It may ask, but not act. Or NULL. */
    void (*watch)(void *arg, uint32_t node, const struct event *cause, const struct effect *effect);
    void *watch_arg;
};

/* Of one type of message, since the start. */
struct light_count {
    uint64_t sends;   /* a multicast is one */
    uint64_t copies;  /* one for each receiver that was named */
    uint64_t bytes;   /* of all copies, without headers */
    uint64_t arrived; /* copies that a member was stepped with */
};

/* NULL: the system refuses the address space, member_count times the protocol's heap_size. */
struct light *light_create(const struct light_options *options);
void light_destroy(struct light *light);

/* Lets everything happen that is due up to and at that time, which it then is. */
void light_run(struct light *light, int64_t until_ns);
int64_t light_now_ns(const struct light *light);

/* Hands the member an update of its own session: one command with that one argument. Returns its number, from 1 in each
 * life; 0: the member is down or paused. Nothing is handed in again. */
uint64_t light_request(struct light *light, uint32_t node, struct span argument);
/* The same with any command, which may be a read. Reads and updates draw their numbers from one count. */
uint64_t light_command(struct light *light, uint32_t node, uint16_t op, bool read, const struct span *arguments,
                       uint32_t argument_count);
void light_crash(struct light *light, uint32_t node);
/* The next incarnation, after a crash or in place of one. The first is 1. */
void light_restart(struct light *light, uint32_t node);
/* It does nothing for so long. Then it reads what came meanwhile, and only then sees its timers. */
void light_pause(struct light *light, uint32_t node, int64_t for_ns);
/* For cuts, and to change loss and delay. */
struct light_network *light_network(struct light *light);

/* The member's state, for the protocol's own functions; NULL while it is down. */
const void *light_member(const struct light *light, uint32_t node);
/* Of the messages with that name, which the protocol declares; NULL: of all together. */
struct light_count light_count(const struct light *light, const char *message);
/* The first thing that a check() said; NULL: nothing. */
const char *light_violation(const struct light *light);

#endif
