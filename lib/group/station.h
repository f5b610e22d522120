/* A station, to its host: one process with its groups (include/lockstep_group.h), free of I/O and clocks.
 *
 * It hosts one member of virtual synchrony (protocol/cast/synchrony.h) and any number of light groups over that. A host
 * gives it the datagrams that have come, then a turn, and sleeps until the time that the turn names, the next datagram
 * or `wake`. The program's callbacks run inside those calls. Datagrams may be lost, repeated, reordered or damaged.
 *
 * The host implements lockstep_station_options_init_sized, _open, _close, _dispatch, _fd and _start; the rest of the
 * public header is implemented on this floor. Times are monotone nanoseconds. */
#ifndef LOCKSTEP_GROUP_STATION_H
#define LOCKSTEP_GROUP_STATION_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/heap.h"
#include "contract/effect.h"
#include "lib/group/journal.h"
#include "lockstep_group.h"

struct detector;

enum {
    STATION_DATAGRAM_BYTES_MIN = 1200,
    STATION_DATAGRAM_BYTES_MAX = 256 << 10,
    STATION_DATAGRAM_PARTS = 3,
};

/* Where a station listens, in its host's own terms. Equal addresses have equal bytes. */
struct station_address {
    uint8_t bytes[20];
};

/* Copied, with what it points to. 0 and NULL are the defaults of struct lockstep_station_options. */
struct station_options {
    uint32_t self;
    const uint32_t *nodes; /* ascending, from 1 on, with `self` */
    uint32_t node_count;
    uint64_t incarnation; /* above those of all former stations with this id */
    uint64_t seed;
    const char *cluster_name;
    bool partitionable;
    const struct detector *detector; /* NULL: the protocol's own */
    int64_t heartbeat_ns, timeout_ns;
    uint32_t datagram_bytes_max; /* no datagram is larger (60,000) */
    size_t queue_bytes_max;
    uint32_t tag;
    const char *const *rules_off; /* for tests (lib/group/station_internal.h); borrowed */
    /* For a set that changes (lib/group/census.h). With `data`, `nodes` are its founders, or whom a joiner asks. */
    const char *data;
    bool joins;
    const struct station_address *addresses; /* of `nodes` */
    void (*changed)(void *context, const struct lockstep_station_set *set);
    void *changed_context;
};

/* The callbacks that may take longer than the timeout. A view is among them if it belongs to a transfer, or if its
 * program writes the state to disk in it. A checkpoint of calls is slow too, and must end before slow_call returns. */
enum slow_call { SLOW_NONE, SLOW_SAVE, SLOW_RESTORE, SLOW_VIEW, SLOW_CHECKPOINT };

/* What a station needs of its host. All but `send` may be NULL. */
struct station_door {
    void *context;
    /* Sends one datagram, the parts one behind the other, to each of these nodes; the own is never among them. The
     * bytes are borrowed during the call. It does not wait: what finds no room, or is for a node without an address,
     * is dropped. Others may get it too only if it is for all others. */
    void (*send)(void *context, const uint32_t *to, uint32_t to_count, const struct span parts[STATION_DATAGRAM_PARTS]);
    /* The program has asked for something outside a turn, so one is due. Called once until that turn. */
    void (*wake)(void *context);
    /* Around each public function, also within callbacks: for a recursive lock, which the host holds as well while it
     * calls the functions below. */
    void (*lock)(void *context);
    void (*unlock)(void *context);
    /* After each message that the program was given. One input may bring thousands, and no timer fires among them. */
    void (*delivered)(void *context);
    const struct journal_door *journals; /* for message logging, and for calls that have a directory */
    /* Within station_turn: a slow callback is due. The host calls station_slow_call_run and then _end, now or later.
     * Until the second it goes on giving the station datagrams and turns, from another thread if need be, and those
     * call nothing of the program. NULL: the callback is called like any other. */
    void (*slow_call)(void *context, enum slow_call which);
    /* Around what lockstep_state_write does to the station: keeps that other thread out. */
    void (*hold)(void *context);
    void (*release)(void *context);
    /* Makes a record of the protocol durable before it returns, so messages that wait for the record leave at once.
     * OK, or an error of base/error.h, which stops the station. Virtual synchrony itself stores nothing. */
    int (*store)(void *context, const struct effect_store *record);
    /* From now on that other node is at this address; NULL: nowhere. Also called within station_create. */
    void (*locate)(void *context, uint32_t node, const struct station_address *address);
    /* Within station_receive: sends a datagram back to where that one came from. NULL: `send` reaches any node. */
    void (*answer)(void *context, const struct span parts[STATION_DATAGRAM_PARTS]);
};

/* OK and a station that lives on the heap, and ends with it. Or an error, and a sentence in `why` that names the
 * public option and lives as long as the heap. */
int station_create(struct heap *heap, const struct station_options *options, const struct station_door *door,
                   int64_t now_ns, struct lockstep_station **out, const char **why);

/* Before the heap ends: lets go of its own directory, and of those of its calls and its message logging. */
void station_close_journals(struct lockstep_station *station);

/* Between two signs of life. */
int64_t station_heartbeat_ns(const struct lockstep_station *station);

/* From now on several threads may call it. Before, input to message logging saves itself the lock. */
void station_share(struct lockstep_station *station);

/* The door's context. */
void *station_host(const struct lockstep_station *station);

/* One datagram, from anybody, borrowed during the call. Returns its sender, or 0: it was refused and counted, or is the
 * station's own; or STATION_IGNORED: the two know different versions of the set, which they mend by themselves. A
 * datagram begins with contract/header.h, which says its length. */
uint32_t station_receive(struct lockstep_station *station, struct span datagram, int64_t now_ns);
#define STATION_IGNORED UINT32_MAX

/* For a datagram that the host keeps from the station. True: it is damaged, or comes from another cluster or from a
 * station with other options, and is counted as refused. */
bool station_refuses(struct lockstep_station *station, struct span datagram);

/* Is the datagram about the set of stations? Such a one may come from outside the set, even under a member's id, so it
 * proves nothing about that member. */
bool station_is_about_set(struct span datagram);

/* 0; or the station of the set that has the id or the address with which this one wants to join. */
uint32_t station_in_the_way(const struct lockstep_station *station);

/* The founders, one bit for each place, without whose word this one cannot found the set; 0 once it is founded. */
uint32_t station_unheard_founders(const struct lockstep_station *station);

/* Has it stopped because its own program asked for its removal? */
bool station_has_left(const struct lockstep_station *station);

/* That node's process is certainly gone, as when its port refuses connections: no timeout is waited for. */
void station_peer_lost(struct lockstep_station *station, uint32_t node, int64_t now_ns);

/* No process of that node runs, since it has said goodbye or its port is closed. So its states are gone, and no group
 * waits for them. A connection that has ended does not prove that. */
void station_peer_ended(struct lockstep_station *station, uint32_t node);

/* The absent stations, one bit for each place, for which a group of this station waits since they may have its state.
 */
uint32_t station_awaited(const struct lockstep_station *station);

/* For station_door.slow_call. The first needs no lock. After the second a turn is due. */
void station_slow_call_run(struct lockstep_station *station);
void station_slow_call_end(struct lockstep_station *station);

/* The incarnation was not above all former ones after all, so nobody listens. The station goes on under this one, as
 * one that was left out. Not within a callback. */
void station_renew(struct lockstep_station *station, uint64_t incarnation, int64_t now_ns);

/* All inputs are in: fires timers and sends what waits. Returns when the next turn is due, which may be now. */
int64_t station_turn(struct lockstep_station *station, int64_t now_ns);

/* Sends the detector's last datagram to all once more, as a sign of life. Also within `delivered`. */
void station_repeat_beat(struct lockstep_station *station);

/* How often the program was called back so far. */
uint64_t station_callbacks(const struct lockstep_station *station);

/* Stops the station for good. The reason is borrowed. */
void station_fail(struct lockstep_station *station, const char *why);

/* NULL; or why the station has stopped for good, after which it does nothing. */
const char *station_failure(const struct lockstep_station *station);

/* ---- for libcpg's calls ---- */

enum { STATION_LARGE_BYTES_MAX = 64 << 20 };

/* As lockstep_group_multicast_parts, up to that size. */
int station_multicast_large(struct lockstep_group *group, enum lockstep_order order, enum lockstep_level level,
                            const struct lockstep_part *parts, size_t count);

/* The name of the place-th group that the station knows, which may have no members. False behind the last. */
bool station_group_name(struct lockstep_station *station, uint32_t place, char out[LOCKSTEP_GROUP_NAME_BYTES_MAX + 1]);

#endif
