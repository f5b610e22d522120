/* What a protocol declares, by names and numbers: for cards, errors, traces and documentation. */
#include "contract/protocol.h"

const char *order_name(enum order order)
{
    switch (order) {
    case ORDER_NONE:
        return "none";
    case ORDER_FIFO:
        return "FIFO";
    case ORDER_CAUSAL:
        return "causal";
    case ORDER_TOTAL:
        return "total";
    case ORDER_FIFO_TOTAL:
        return "FIFO-total";
    case ORDER_CAUSAL_TOTAL:
        return "causal-total";
    }
    return "?";
}

bool protocol_keeps_order(const struct protocol *protocol, enum order wanted)
{
    enum { FIFO = 1, CAUSAL = FIFO | 2, TOTAL = 4 };
    static const uint8_t promises[] = {[ORDER_FIFO] = FIFO,
                                       [ORDER_CAUSAL] = CAUSAL,
                                       [ORDER_TOTAL] = TOTAL,
                                       [ORDER_FIFO_TOTAL] = FIFO | TOTAL,
                                       [ORDER_CAUSAL_TOTAL] = CAUSAL | TOTAL};
    return protocol->traits.one_log || (promises[protocol->order] & promises[wanted]) == promises[wanted];
}

uint32_t protocol_faults_masked(const struct protocol *protocol, uint32_t members)
{
    uint32_t others = members > 0 ? members - 1 : 0;
    switch (protocol->members_for_k) {
    case MEMBERS_ANY:
        break;
    case MEMBERS_K_PLUS_1:
        return others;
    case MEMBERS_2K_PLUS_1:
        return others / 2;
    case MEMBERS_3K_PLUS_1:
        return others / 3;
    }
    return 0;
}

uint32_t quorum_majority(uint32_t members, uint32_t k)
{
    (void)k;
    return members / 2 + 1;
}

uint32_t quorum_byzantine(uint32_t members, uint32_t k)
{
    return (members + k) / 2 + 1;
}

const char *failure_model_name(enum failure_model model)
{
    switch (model) {
    case MASKS_NOTHING:
        return "nothing";
    case MASKS_CRASH:
        return "crash";
    case MASKS_OMISSION:
        return "omission";
    case MASKS_TIMING:
        return "timing";
    case MASKS_VALUE:
        return "value";
    case MASKS_ARBITRARY:
        return "arbitrary";
    }
    return "?";
}

const char *members_for_k_name(enum members_for_k members)
{
    switch (members) {
    case MEMBERS_ANY:
        return "any";
    case MEMBERS_K_PLUS_1:
        return "k+1";
    case MEMBERS_2K_PLUS_1:
        return "2k+1";
    case MEMBERS_3K_PLUS_1:
        return "3k+1";
    }
    return "?";
}

const char *maturity_name(enum maturity maturity)
{
    switch (maturity) {
    case MATURITY_LAB:
        return "lab";
    case MATURITY_PRODUCTION:
        return "production";
    }
    return "?";
}

static struct part declared_in(const struct protocol *protocol, uint8_t slot)
{
    if (slot == 0)
        return (struct part){.messages = protocol->messages, .timers = protocol->timers};
    return protocol->parts[slot] != NULL ? *protocol->parts[slot] : (struct part){0};
}

bool protocol_message_at(const struct protocol *protocol, uint32_t place, struct declared_message *out)
{
    uint32_t passed = 0;
    for (uint8_t slot = 0; slot < PROTOCOL_SLOTS; slot++) {
        struct message_table table = declared_in(protocol, slot).messages;
        for (uint16_t type = 0; type < table.count; type++)
            if (table.types[type].name != NULL && passed++ == place) {
                *out = (struct declared_message){slot, type, &table.types[type]};
                return true;
            }
    }
    return false;
}

bool protocol_message_named(const struct protocol *protocol, struct span name, struct declared_message *out)
{
    for (uint32_t place = 0; protocol_message_at(protocol, place, out); place++)
        if (span_equal(name, span_string(out->layout->name)))
            return true;
    return false;
}

const struct timer_kind *protocol_timer_at(const struct protocol *protocol, uint32_t place)
{
    uint32_t passed = 0;
    for (uint8_t slot = 0; slot < PROTOCOL_SLOTS; slot++)
        for (const struct timer_kind *at = declared_in(protocol, slot).timers; at != NULL && at->name != NULL; at++)
            if (passed++ == place)
                return at;
    return NULL;
}

int protocol_timer_place(const struct protocol *protocol, uint8_t slot, uint16_t number)
{
    int place = 0;
    for (uint8_t each = 0; each < PROTOCOL_SLOTS; each++)
        for (const struct timer_kind *at = declared_in(protocol, each).timers; at != NULL && at->name != NULL; at++) {
            if (each == slot && at->number == number)
                return place;
            place++;
        }
    return -1;
}
