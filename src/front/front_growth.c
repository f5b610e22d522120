/* What a command may add to the data (front_growth.h). */
#include "front/front_growth.h"

#include "base/crc32c.h"
#include "base/number.h"
#include "front/front_internal.h"
#include "front/front_text.h"
#include "front/front_wrapper.h"

enum {
    STRING_BYTES_MAX = 512 << 20,
    ROOM_PARTS = 16, /* a cache is always at its limit, and its pipelines may pass it by one such part */
};

/* What is no offset will be refused, and adds nothing. */
static uint32_t offset_bytes(struct span word, int64_t units_a_byte)
{
    int64_t offset;
    bool good = number_parse_i64(word, &offset) && offset > 0 && offset / units_a_byte <= STRING_BYTES_MAX;
    return good ? (uint32_t)(offset / units_a_byte) : 0;
}

static uint32_t bitfield_reach(const struct front_call *call)
{
    uint32_t most = 0;
    for (uint32_t i = 2; i + 2 < call->words.count; i++) {
        if (!front_same(call_argument(call, i), "set") && !front_same(call_argument(call, i), "incrby"))
            continue;
        struct span word = call_argument(call, i + 2);
        bool fields = word.size > 0 && word.data[0] == '#'; /* of at most eight bytes */
        uint64_t reach = fields ? 8 * (uint64_t)offset_bytes(span_of(word.data + 1, word.size - 1), 1)
                                : offset_bytes(word, 8);
        if (reach > most)
            most = reach < STRING_BYTES_MAX ? (uint32_t)reach : STRING_BYTES_MAX;
    }
    return most;
}

/* The length to which it may pad a string; 0: it pads none. */
static uint32_t reach_of(const struct front_call *call)
{
    uint16_t op = call->spec->op;
    return op == OP_SETBIT     ? offset_bytes(call_argument(call, 2), 8)
           : op == OP_SETRANGE ? offset_bytes(call_argument(call, 2), 1)
           : op == OP_BITFIELD ? bitfield_reach(call)
                               : 0;
}

/* It may store what other keys hold, so about as much as all data, with what is on its way. */
static bool copies(uint16_t op)
{
    static const uint16_t ops[] = {OP_COPY,        OP_BITOP,       OP_SORT,        OP_SINTERSTORE,
                                   OP_SUNIONSTORE, OP_SDIFFSTORE,  OP_ZRANGESTORE, OP_ZUNIONSTORE,
                                   OP_ZINTERSTORE, OP_ZDIFFSTORE,  OP_GEOSEARCHSTORE};
    for (size_t i = 0; i < sizeof ops / sizeof ops[0]; i++)
        if (op == ops[i])
            return true;
    return false;
}

static bool has_room(const struct front *front, uint64_t bytes)
{
    uint64_t limit = front->options.memory_bytes_max;
    return bytes <= limit / ROOM_PARTS || front_data_bytes(front) + bytes <= limit;
}

static bool admit(const struct front_call *call)
{
    struct growth *growth = &call->connection->growth;
    if (call->connection->pending == 0 && !call->connection->gathers)
        *growth = (struct growth){0};
    if ((call->spec->flags & CMD_DENYOOM) == 0)
        return true;
    uint32_t reach = reach_of(call);
    uint32_t key_crc = reach > 0 ? crc32c(0, call_argument(call, 1).data, call_argument(call, 1).size) : 0;
    /* Bits all over one large bitmap, as of a Bloom filter, stay a pipeline. */
    if (reach > 0 && key_crc == growth->key_crc && reach / 2 < growth->key_bytes)
        return true;
    if (!has_room(call->front, growth->bytes))
        return false;
    if (reach > 0)
        *growth = (struct growth){.bytes = growth->bytes + reach, .key_crc = key_crc, .key_bytes = reach};
    else if (copies(call->spec->op))
        growth->bytes += front_data_bytes(call->front) + growth->bytes;
    return true;
}

bool growth_admit(const struct front_call *call)
{
    if (!command_wraps(call->spec->op))
        return admit(call);
    struct front_call inner = front_innermost(call);
    return admit(&inner);
}
