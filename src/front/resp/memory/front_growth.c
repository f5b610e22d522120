/* What a command may add to the data (front_growth.h). */
#include "front/resp/memory/front_growth.h"

#include "base/array.h"
#include "base/crc32c.h"
#include "base/number.h"
#include "base/time.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_wrapper.h"
#include "front/resp/memory/memory_state.h"
#include "node/node_admission.h"
#include "node/node_maxmemory.h"
#include "node/node_members.h"

enum {
    STRING_BYTES_MAX = 512 << 20,
    ROOM_PARTS = 16, /* a cache is always at its limit, and its pipelines may pass it by one such part */
    CLAIM_BYTES_MIN = 4 << 10,
    CLAIMS_KEPT_MAX = 64, /* places of the list, while it is empty */
    PADDED_MS = 1000,
};

struct growth_claim {
    uint64_t cookie, bytes;
    int64_t until_ns; /* a group without a leader must not hold up the others for ever */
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
    return bytes <= limit / ROOM_PARTS ||
           node_data_bytes(front->node) + bytes <= limit + node_maxmemory(front->node).uncounted;
}

/* ---- claims ---- */

static bool is_behind_claims(const struct connection *connection)
{
    const struct front *front = connection->front;
    return !node_admits_update(front->node, connection->stall_group) ||
           (front->options.memory_bytes_max != 0 && !has_room(front, claims_of(front)->bytes));
}

static const struct wait_reason for_claims = {.queue = PARK_ROOM,
                                              .is_held_up = is_behind_claims,
                                              .input = READ_A_LITTLE,
                                              .excuses_silence = true,
                                              .lets_others_pass = true};

bool growth_claim(struct connection *connection, uint32_t group, uint64_t bytes)
{
    struct front *front = connection->front;
    struct growth_claims *claims = claims_of(front);
    if (bytes < CLAIM_BYTES_MIN || front->options.memory_bytes_max == 0)
        return true;
    /* A connection that has just waited for memory is exempt, as in front_is_admitted. */
    if (!has_room(front, claims->bytes) && front->reserve.served != connection) {
        connection->stall_group = group;
        front_stall(connection, connection_is_answered(connection) ? &for_claims : &for_answers);
        return false;
    }
    const struct growth_claim claim = {connection_cookie(connection, connection->tail), bytes,
                                       front->now_ns + node_request_timeout_ns(front->node)};
    if (array_append(front->heap, &claims->list, &claims->count, &claims->capacity, claim))
        claims->bytes += bytes;
    return true;
}

static bool is_open(struct front *front, const struct growth_claim *claim)
{
    struct connection *connection = connection_of_cookie(front, claim->cookie);
    uint32_t sequence;
    return connection != NULL && front->now_ns < claim->until_ns &&
           connection_find_slot(connection, claim->cookie, &sequence) &&
           !connection_slot(connection, sequence)->answered;
}

void growth_turn(struct front *front)
{
    struct growth_claims *claims = claims_of(front);
    for (uint32_t i = claims->count; i-- > 0;) {
        if (is_open(front, &claims->list[i]))
            continue;
        claims->bytes -= claims->list[i].bytes;
        claims->list[i] = claims->list[--claims->count];
    }
    if (claims->count > 0 || claims->capacity <= CLAIMS_KEPT_MAX)
        return;
    heap_free(front->heap, claims->list);
    claims->list = NULL;
    claims->capacity = 0;
}

/* Many clients may set bits in one large bitmap, so a string's length is claimed only once in a while. */
static bool claim_string(struct connection *connection, uint32_t group, uint32_t key_crc, uint32_t reach, uint64_t size)
{
    struct front *front = connection->front;
    struct padded_string *padded = &claims_of(front)->padded[key_crc % GROWTH_PADDED_MAX];
    if (padded->key_crc == key_crc && reach / 2 < padded->bytes && front->now_ns < padded->until_ns)
        return growth_claim(connection, group, size);
    if (!growth_claim(connection, group, size + reach))
        return false;
    *padded = (struct padded_string){key_crc, reach, front->now_ns + PADDED_MS * NS_PER_MS};
    return true;
}

/* ---- commands ---- */

static bool admit(const struct front_call *call, uint32_t group, uint64_t size)
{
    struct connection *connection = call->connection;
    struct growth *growth = growth_of(connection);
    if (connection->pending == 0 && !connection->gathers)
        *growth = (struct growth){0};
    if ((call->spec->flags & CMD_DENYOOM) == 0)
        return true;
    uint32_t reach = reach_of(call);
    uint32_t key_crc = reach > 0 ? crc32c(0, call_argument(call, 1).data, call_argument(call, 1).size) : 0;
    /* Bits all over one large bitmap, as of a Bloom filter, stay a pipeline. */
    if (reach > 0 && key_crc == growth->key_crc && reach / 2 < (uint32_t)growth->key_bytes)
        return growth_claim(connection, group, size);
    if (!has_room(call->front, growth->bytes)) {
        front_stall(connection, &for_answers);
        return false;
    }
    if (!(reach > 0 ? claim_string(connection, group, key_crc, reach, size) : growth_claim(connection, group, size)))
        return false;
    if (reach > 0)
        *growth = (struct growth){.bytes = growth->bytes + reach, .key_crc = key_crc, .key_bytes = reach & INT32_MAX};
    else if (copies(call->spec->op))
        growth->bytes += node_data_bytes(call->front->node) + growth->bytes;
    return true;
}

bool growth_admit(const struct front_call *call, uint32_t group, uint64_t size)
{
    if (!command_wraps(call->spec->op))
        return admit(call, group, size);
    struct front_call inner = front_innermost(call);
    return admit(&inner, group, size);
}
