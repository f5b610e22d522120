/* What the simulator knows about a service: what its clients ask, and by which model their history is checked.
 *
 * Each service has one file in this folder and one line in workload.c. The names of its commands are in its own
 * `struct service`. */
#ifndef LOCKSTEP_HOST_WORLD_WORKLOAD_WORKLOAD_H
#define LOCKSTEP_HOST_WORLD_WORKLOAD_WORKLOAD_H

#include "base/compare.h"
#include "base/panic.h"
#include "lab/world/world_state.h"

enum { WORKLOAD_TEXT_SIZE = 96 }; /* enough for the words of one request */
enum { WORKLOAD_GROUPS_MAX = 2 }; /* that clients of transactions create */

enum workload_model {
    MODEL_NONE,      /* no history is checked; the protocol's exhibit judges the run */
    MODEL_REGISTERS, /* each key is a register, with GET and SET only */
    MODEL_KEYSPACE,  /* Redis' keys, with all commands and transactions */
    MODEL_REVISIONS, /* etcd's keys, which the world judges by itself (world_names.h) */
    MODEL_MESSAGES,  /* numbered messages through a broker (mqtt_judge.h) */
};

/* For clients that stay connected to another front than RESP, and answer it by themselves. They keep their state in
 * world.conversations. */
struct conversation {
    const char *front;   /* its name */
    const char *opening; /* the request that takes a new connection; all others go to the present one */
    void (*begin)(struct world *world);
    /* These two append to client.out. `say` returns false if the client does not do that now. `hear` takes what is
     * whole out of client.in. */
    bool (*say)(struct world *world, struct client *client, const struct words *words);
    void (*hear)(struct world *world, struct client *client);
    /* After each update that a believed member executes in any group, and at the end of a run that has healed. */
    void (*applied)(struct process *process, uint32_t group, const struct delivery *delivery);
    void (*judge)(struct world *world);
    /* For runs that end as soon as they can. After `wind_down`, clients say only what shows their progress. `owed`
     * returns NULL, or a tagged sentence about something that has yet to arrive. */
    void (*wind_down)(struct world *world);
    const char *(*owed)(const struct world *world);
    uint64_t (*received)(const struct world *world); /* messages, by all clients */
    /* In the place of workload.ask, after `wind_down`. The client connects to that node, is idle for some seconds, and
     * then sends itself a message. It begins again if it loses its connection. True: the message has arrived. */
    bool (*idle_at)(struct world *world, struct client *client, uint32_t node);
    bool (*stays)(const struct world *world); /* no client leaves at random now */
};

/* For clients that speak RESP, and whose next request depends on their answers. They keep their state in
 * world.clients_own, and the world keeps no history of them unless `judge` is NULL. */
struct dialogue {
    size_t size; /* of that state, which begins as zeros */
    /* Before a request is sent, whose words it may replace. The result becomes expected.note. May be NULL. */
    uint64_t (*asks)(struct world *world, struct client *client, struct words *words);
    /* For each request in turn. The answer is RESP, or empty if the connection has ended first. */
    void (*heard)(struct world *world, struct client *client, const struct expected *expected, struct span answer);
    void (*left)(struct world *world, struct client *client); /* its connection has ended; may be NULL */
    void (*judge)(struct world *world);                       /* at the end of any run */
};

struct workload {
    const char *service; /* its name */
    enum workload_model model;
    bool speaks_resp;        /* clients connect to the front; otherwise they hand commands to the node (world_raw.c) */
    uint32_t latency_factor; /* slows the network down, for a service that is never idle; 0 means 1 */
    /* Nodes boot together, and connect before their first step, so only faults lose what they send at their start. */
    bool connects_at_once;
    uint8_t message_mib, log_mib; /* that nodes take, in place of the simulator's small bounds; 0: those stay */

    /* Makes the client's next requests to `node` with workload_say. Clients that speak RESP use `ask`, which returns
     * false if it has asked nothing. The others use `ask_raw`, which may ignore the wish for a read. */
    bool (*ask)(struct world *world, struct client *client, uint32_t node);
    void (*ask_raw)(struct world *world, struct client *client, uint32_t node, bool read);
    const struct conversation *conversation; /* may be NULL */
    const struct dialogue *dialogue;         /* the same */
};

/* Does the server run this service? Then runs may have gateways, member changes and distant nodes. */
static inline bool workload_is_served(const struct workload *workload)
{
    return workload->model == MODEL_KEYSPACE || workload->model == MODEL_REVISIONS || workload->model == MODEL_MESSAGES;
}

/* Never NULL: the clients of a service without a workload ask nothing. */
const struct workload *workload_of(const struct world_options *options);

/* Sends a request, given in words, as an item of the run's plan. */
void workload_say(struct world *world, struct client *client, uint32_t node, const char *text);

static inline void workload_need_room(bool has_room)
{
    invariant(has_room, "the world's region has room for its history");
}

/* A copy on the world's heap, which stays until the run ends. */
struct span workload_keep(struct world *world, struct span bytes);
/* Reads a line of RESP that has this mark and a number. */
bool workload_number(struct span line, char mark, int64_t *out);

/* The generator of topics, which clubs use too. */
void workload_publish(struct world *world, struct client *client, uint32_t node, bool read);

#endif
