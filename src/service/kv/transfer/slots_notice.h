/* The NOTICE_FLUSHED that says that the keys of some slots have gone to another shard (front/resp/listen/listen_split.h
 * and listen_events.h say what is done about it). It has one argument, which is laid out here. */
#ifndef LOCKSTEP_SERVICE_KV_TRANSFER_SLOTS_NOTICE_H
#define LOCKSTEP_SERVICE_KV_TRANSFER_SLOTS_NOTICE_H

#include "contract/command.h"
#include "contract/notice.h"

enum slots_news {
    SLOTS_GIVEN,    /* from the giver, behind its last answer and its last notice for those keys */
    SLOTS_TAKEN,    /* from the receiver, before its first ones */
    SLOTS_REROUTED, /* from the node, before it sends the first request to the receiver */
};

struct slots_notice {
    enum slots_news news;
    uint32_t first_slot, end_slot;
    uint32_t transfer; /* 0: it is not known */
    uint32_t partner;  /* the receiver with SLOTS_GIVEN, and the giver with SLOTS_TAKEN */
};

enum { SLOTS_NOTICE_SIZE = 13 };

static inline void slots_notice_store(uint8_t out[SLOTS_NOTICE_SIZE], const struct slots_notice *notice)
{
    store_u16(out, (uint16_t)notice->first_slot);
    store_u16(out + 2, (uint16_t)notice->end_slot);
    store_u32(out + 4, notice->transfer);
    store_u32(out + 8, notice->partner);
    out[12] = (uint8_t)notice->news;
}

static inline struct slots_notice slots_notice_load(const uint8_t bytes[SLOTS_NOTICE_SIZE])
{
    return (struct slots_notice){.news = (enum slots_news)bytes[12], /* NOLINT(*NullDereference) */
                                 .first_slot = load_u16(bytes),
                                 .end_slot = load_u16(bytes + 2),
                                 .transfer = load_u32(bytes + 4),
                                 .partner = load_u32(bytes + 8)};
}

enum { SLOTS_NOTICE_COMMAND_SIZE = COMMAND_HEADER_SIZE + ARGUMENT_HEADER_SIZE + SLOTS_NOTICE_SIZE };

/* The whole notice, for those who are no service. */
static inline void slots_notice_compose(uint8_t out[SLOTS_NOTICE_COMMAND_SIZE], const struct slots_notice *notice)
{
    memset(out, 0, COMMAND_HEADER_SIZE);
    store_u32(out, SLOTS_NOTICE_COMMAND_SIZE - COMMAND_HEADER_SIZE);
    store_u16(out + 4, NOTICE_FLUSHED);
    store_u32(out + 8, 1);
    store_u32(out + COMMAND_HEADER_SIZE, SLOTS_NOTICE_SIZE);
    slots_notice_store(out + COMMAND_HEADER_SIZE + ARGUMENT_HEADER_SIZE, notice);
}

#endif
