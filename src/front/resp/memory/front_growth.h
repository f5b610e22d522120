/* Commands that make much out of little, under maxmemory.
 *
 * The limit is looked at before a command is ordered, when those in front of it have not executed yet. Most add about
 * what they carry; but a pipeline of SETBIT or COPY could pass the limit by any amount. So each connection sums up what
 * such commands may add, and when that is more than the room, its next write waits for their answers, and then meets
 * the limit as it stands. An estimate that is too high costs a round, and never refuses anything.
 *
 * Large writes of different connections add up too, in whichever groups. Each leaves a *claim* until it is answered,
 * and the next large write waits while the claims are more than the room. What no estimate shows, such as scripts and
 * the writes of other nodes, is left to each group (service/kv/limits/kv_maxmemory.h). */
#ifndef LOCKSTEP_FRONT_GROWTH_H
#define LOCKSTEP_FRONT_GROWTH_H

#include <stdbool.h>
#include <stdint.h>

/* Of a connection, since nothing of it was with the node. */
struct growth {
    uint64_t bytes;
    uint32_t key_crc, key_bytes : 31; /* the string that was counted last, and as how long */
};

enum { GROWTH_PADDED_MAX = 64 };

/* Of the front. */
struct growth_claims {
    struct growth_claim *list;
    uint32_t count, capacity;
    uint64_t bytes;
    struct padded_string {
        uint32_t key_crc, bytes;
        int64_t until_ns;
    } padded[GROWTH_PADDED_MAX]; /* that were claimed lately, by their checksums */
};

struct connection;
struct front;
struct front_call;

/* Counts a command of `size` bytes that is about to go to that group, at a node with a limit. False: it must wait for
 * earlier answers, and its connection has stalled. */
bool growth_admit(const struct front_call *call, uint32_t group, uint64_t size);
/* The same for a transaction that may add so many bytes. */
bool growth_claim(struct connection *connection, uint32_t group, uint64_t bytes);

/* Ends the claims of the writes that have been answered. */
void growth_turn(struct front *front);

#endif
