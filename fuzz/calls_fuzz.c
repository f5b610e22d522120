/* All that a member of calls reads. The input is taken as marshaled values, as a journal, and as a row of steps, each a
 * byte that says what, a byte of size, and so many bytes: records before the start, then messages, calls and ticks.
 * The same input then drives message logging (logger_fuzzing.h). */
#include <stdlib.h>

#include "base/panic.h"
#include "lib/group/journal.h"
#include "lockstep_call.h"
#include "logger_fuzzing.h"
#include "lib/protocol/call/rpc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { REGION_SIZE = 16 << 20, VALUES_MAX = 16, SLOTS = 4 };

static struct rpc rpc;
static struct buffer records;

static void send(void *context, uint32_t to, enum rpc_message type, const void *body, bool durably)
{
    char text[512];
    (void)context, (void)durably;
    invariant(to <= 2 && message_print(&rpc_message_types[type], body, text, sizeof text) > 0, "it goes to a member");
}

static void store(void *context, enum rpc_record type, const void *body)
{
    invariant(rpc_record_write(context, type, body), "a record has room");
}

static bool offers(void *context, struct span name)
{
    (void)context;
    return name.size > 0 && name.data[0] < 200;
}

static void run(void *context, uint64_t ticket, const struct rpc_request *request)
{
    (void)context;
    if (request->object % 2 == 0)
        rpc_finish(&rpc, ticket, rpc_name(request), rpc_arguments(request));
}

static void roll_back(void *context, uint64_t ticket)
{
    (void)context;
    invariant(rpc_running(&rpc, ticket) == NULL, "what was killed runs no more");
}

static void apply(void *context, struct span change)
{
    (void)context;
    invariant(change.size > 0, "a change has bytes");
}

static bool owns(void *context, uint64_t owner)
{
    (void)context;
    return owner % 2 == 0;
}

static void ended(void *context, struct rpc_call *call)
{
    (void)context;
    rpc_release(&rpc, call);
}

static void begin(struct heap *heap)
{
    static const uint32_t members[] = {1, 2};
    const struct rpc_options options = {1, members, 2, SLOTS, SLOTS, 1, 4, 2, .durable = true};
    const struct rpc_door door = {&records, send, store, offers, run, roll_back, apply, owns, ended};
    invariant(rpc_init(&rpc, heap, &options, &door), "a member has room");
}

static void read_as_values(const uint8_t *data, size_t size)
{
    struct lockstep_value values[VALUES_MAX];
    int count = lockstep_unmarshal(data, size, values, VALUES_MAX);
    uint8_t *again = malloc(size + 1);
    invariant(count < 0 ||
                  (lockstep_marshal(values, (size_t)count, again, size) == (int)size && memcmp(again, data, size) == 0),
              "values go there and back");
    free(again);
}

/* Most messages are zeros but for a few bytes: each two are a place and its value. */
static void hear(uint8_t what, struct span bytes)
{
    _Alignas(max_align_t) uint8_t body[MESSAGE_STRUCT_SIZE_MAX];
    uint8_t encoded[2 * RPC_HEAD_SIZE_MAX];
    enum rpc_message type = what % RPC_MESSAGES;
    uint32_t from = 1 + (what >> 4 & 1);
    const struct rpc_request usual = {1, 1, 0, 1, 0, from, .quantum_ns = 2, .name_size = 1, .bytes = span_string("fx")};
    struct span tail;
    memset(body, 0, sizeof body);
    memcpy(body, &usual, type == RPC_REQUEST ? sizeof usual : offsetof(struct rpc_request, slot));
    size_t size = message_encode(&rpc_message_types[type], body, encoded, &tail);
    for (size_t i = 0; i < tail.size; i++)
        encoded[size++] = tail.data[i];
    for (size_t i = 0; i + 2 <= bytes.size; i += 2)
        encoded[bytes.data[i] % size] = bytes.data[i + 1];
    if (message_decode(&rpc_message_types[type], span_of(encoded, size), body))
        rpc_receive(&rpc, from, 1 + (what >> 5 & 1), type, body);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static _Alignas(HEAP_ALIGNMENT) uint8_t region[REGION_SIZE];
    struct heap *heap = heap_init(region, sizeof region);
    struct span rest = span_of(data, size), body;
    read_as_values(data, size);
    while (journal_next(&rest, &body))
        continue;
    (void)journal_is_damaged(rest);

    buffer_init(&records, heap);
    begin(heap);
    rest = span_of(data, size);
    const uint8_t *head;
    for (bool first = true; (head = span_take(&rest, 2)) != NULL; first = false) {
        size_t taken = head[1] < rest.size ? head[1] : rest.size;
        struct span bytes = span_of(span_take(&rest, taken), taken);
        uint8_t what = head[0] >> 2;
        struct rpc_call *call;
        if (first) {
            (void)rpc_restore_all(&rpc, bytes);
            rpc_start(&rpc, 1);
        } else if (head[0] % 4 < 2) {
            hear(what, bytes);
        } else if (head[0] % 4 == 2) {
            rpc_begin(&rpc,
                      &(struct rpc_wish){bytes, .semantics = what % 4, .mode = what / 4 % 3, .orphans = what / 12},
                      &call);
        } else {
            rpc_finish(&rpc, rpc.executions[what % SLOTS].ticket, bytes, bytes);
            rpc_tick(&rpc);
        }
        rpc_turn(&rpc);
    }
    buffer_clear(&records);
    invariant(rpc_checkpoint(&rpc, &records), "a checkpoint has room");
    rpc_free(&rpc);
    begin(heap);
    invariant(rpc_restore_all(&rpc, buffer_span(&records)), "a checkpoint can be read");
    rpc_free(&rpc);
    buffer_free(&records);
    fuzz_loggers(heap, span_of(data, size));
    invariant(heap_used(heap) == 0, "all memory is given back");
    return 0;
}
