/* Parcels: messages of calls that are larger than a datagram (calls_internal.h).
 *
 * A parcel is as reliable as a datagram: it arrives whole and in one piece, or not at all, and the calls repeat what is
 * lost. But it is not lost merely because one of its pieces is, as in Birrell and Nelson's RPC, where each piece was
 * acknowledged. Here a window of pieces is under way, and GOT says which have come. A piece that was overtaken is sent
 * again at once. After a tick without progress the first missing piece is sent alone, until there is an answer.
 *
 * The parcels for one station form a *lane*, and travel one after the other. So a receiver assembles one parcel for
 * each sender at most, and a lane holds one request and one result for each slot at most. A receiver that cannot use a
 * parcel says that it has all of it. A lane that was silent for `patience_ticks` is forgotten with all it holds. */
#ifndef LOCKSTEP_GROUP_PARCELS_H
#define LOCKSTEP_GROUP_PARCELS_H

#include "base/heap.h"
#include "lib/protocol/call/rpc_messages.h"

/* Types of datagrams, apart from those of enum rpc_message. */
enum { PARCEL_PIECE = 64, PARCEL_GOT };

/* Which message a parcel holds. `station` is the other end. */
struct parcel_label {
    uint32_t station;
    enum rpc_message type;
    struct rpc_about about;
};

struct parcels_door {
    void *context;
    void (*send)(void *context, uint32_t to, uint16_t type, struct span head, struct span tail);
    /* At each piece that comes. */
    bool (*wants)(void *context, const struct parcel_label *label);
    /* At each tick, of each parcel that is to go out; `heard`: its receiver has answered since the last. False: the
     * parcel is needed no more. */
    bool (*carries)(void *context, const struct parcel_label *label, bool heard);
};

/* The owner fills in the first five. */
struct parcels {
    struct heap *heap;
    struct parcels_door door;
    uint32_t datagram_bytes; /* of a body; the same at all stations */
    uint32_t size_max;       /* of a parcel */
    uint64_t patience_ticks;
    uint64_t life, numbers;
    struct lane *lanes;
};

/* Drops all parcels. `life` is above all former ones. */
void parcels_start(struct parcels *self, uint64_t life);
void parcels_free(struct parcels *self);

bool parcels_hold(const struct parcels *self, const struct parcel_label *label);
/* A piece or a GOT has lately come from that station. Some networks drop all full datagrams. */
bool parcels_reach(const struct parcels *self, uint32_t station);
/* Copies a message, unless the same is under way. Without memory it is lost. Nothing leaves before parcels_turn. */
void parcels_add(struct parcels *self, const struct parcel_label *label, struct span head, struct span tail);

/* PARCEL_PIECE or PARCEL_GOT. False: it makes no sense. If it completes a parcel, `whole` gets the bytes, which the
 * caller frees, and `whole_type` their type; else `whole` is empty. */
bool parcels_receive(struct parcels *self, uint32_t from, uint64_t life, uint16_t type, struct span body,
                     enum rpc_message *whole_type, struct span *whole);
/* Sends what is due. */
void parcels_turn(struct parcels *self);
/* Wanted while there are lanes. */
void parcels_tick(struct parcels *self);

#endif
