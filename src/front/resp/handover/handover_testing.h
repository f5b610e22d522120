/* For tests and the fuzzer: a handover between fronts over a test's node. */
#ifndef LOCKSTEP_FRONT_HANDOVER_TESTING_H
#define LOCKSTEP_FRONT_HANDOVER_TESTING_H

#include "base/crc32c.h"
#include "testing/fake_node.h"
#include "front/resp/handover/handover.h"
#include "front/resp/handover/handover_format.h"

struct packed {
    uint8_t bytes[1 << 14];
    size_t size; /* 0: it was more */
};

static inline uint64_t testing_name(void *context, struct connection *connection)
{
    (void)context;
    return connection->caller.id;
}

static inline struct connection *testing_accept(void *front, uint64_t name)
{
    return name == 1 ? front_accept(front, "127.0.0.1:50000", "127.0.0.1:7001", NULL) : NULL;
}

static inline void testing_pack(struct fake_world *world, struct packed *out)
{
    struct buffer bytes = {.heap = world->front->heap};
    handover_leave(world->front);
    fake_world_turn(world);
    invariant(handover_pack(world->front, &(struct handover_host){.name = testing_name}, &bytes), "there is memory");
    out->size = bytes.size <= sizeof out->bytes ? bytes.size : 0;
    memcpy(out->bytes, bytes.data, out->size);
    buffer_free(&bytes);
}

/* Makes the checksum fit, as a faulty build would. */
static inline void testing_seal(struct packed *packed)
{
    store_u32(packed->bytes + HANDOVER_CRC_AT,
              crc32c(0, packed->bytes + HANDOVER_HEAD_SIZE, packed->size - HANDOVER_HEAD_SIZE));
}

/* The first connection; NULL: it was not taken. */
static inline struct connection *testing_unpack(struct fake_world *world, const struct packed *packed)
{
    struct front *front = world->front;
    (void)handover_unpack(front, &(struct handover_host){front, .accept = testing_accept},
                          span_of(packed->bytes, packed->size));
    return front->place_count > 0 ? front->places[0].connection : NULL;
}

#endif
