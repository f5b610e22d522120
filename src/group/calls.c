/* Datagrams and turns of a station's calls, and the door to the program (calls_internal.h). */
#include "contract/header.h"
#include "group/calls_internal.h"

/* A message in the outbox, before its bytes. */
struct queued {
    uint32_t to, type, size;
};

/* ---- the door ---- */

static void queue(void *context, uint32_t to, enum rpc_message type, const void *body, bool durably)
{
    struct lockstep_calls *calls = context;
    uint8_t head[MESSAGE_HEAD_SIZE_MAX];
    struct span tail;
    size_t size = message_encode(&rpc_message_types[type], body, head, &tail);
    const struct queued queued = {to, type, (uint32_t)(size + tail.size)};
    (void)durably; /* all are */
    if (!buffer_append(&calls->outbox, &queued, sizeof queued) || !buffer_append(&calls->outbox, head, size) ||
        !buffer_append(&calls->outbox, tail.data, tail.size))
        station_out_of_memory(calls->station);
}

static const struct lockstep_procedure *find(const struct lockstep_calls *calls, struct span name)
{
    for (const struct lockstep_procedure *each = calls->options.procedures; each != NULL && each->name != NULL; each++)
        if (span_equal(span_string(each->name), name))
            return each;
    return NULL;
}

static bool offers(void *context, struct span name)
{
    return find(context, name) != NULL;
}

static void called_back(struct lockstep_station *station)
{
    station->callbacks++;
    if (station->door.delivered != NULL)
        station->door.delivered(station->door.context);
}

static void run(void *context, uint64_t ticket, const struct rpc_request *request)
{
    struct lockstep_calls *calls = context;
    const struct lockstep_procedure *procedure = find(calls, rpc_name(request));
    struct span arguments = rpc_arguments(request);
    procedure->run(calls->options.context, &(struct lockstep_request){calls, ticket, procedure->name, request->caller,
                                                                      request->object, arguments.data, arguments.size});
    called_back(calls->station);
}

static void roll_back(void *context, uint64_t ticket)
{
    struct lockstep_calls *calls = context;
    if (calls->options.abort == NULL)
        return;
    calls->options.abort(calls->options.context, ticket);
    called_back(calls->station);
}

static void apply(void *context, struct span change)
{
    struct lockstep_calls *calls = context;
    if (calls->options.apply != NULL)
        calls->options.apply(calls->options.context, change.data, change.size);
}

static bool owns(void *context, uint64_t owner)
{
    struct lockstep_calls *calls = context;
    return calls->options.owns != NULL && calls->options.owns(calls->options.context, owner) != 0;
}

int calls_status(const struct rpc_call *call)
{
    static const int statuses[] = {[RPC_DONE] = LOCKSTEP_OK,
                                   [RPC_CANNOT_LOCATE] = LOCKSTEP_ERROR_CANNOT_LOCATE,
                                   [RPC_OUTCOME_UNKNOWN] = LOCKSTEP_ERROR_OUTCOME_UNKNOWN,
                                   [RPC_ROLLED_BACK] = LOCKSTEP_ERROR_ABORTED};
    if (call->phase == RPC_ENDED)
        return statuses[call->outcome];
    return call->phase == RPC_WAITING ? LOCKSTEP_ACCEPTED : LOCKSTEP_PENDING;
}

/* The slot is free before the callback, which may want it for its next call. */
static void ended(void *context, struct rpc_call *call)
{
    struct lockstep_calls *calls = context;
    uint32_t slot = call->request.slot;
    if (!calls->waiters[slot].polled) {
        int status = calls_status(call);
        struct span result = call->result;
        call->result = (struct span){0};
        rpc_release(&calls->rpc, call);
        if (calls->waiters[slot].done != NULL)
            calls->waiters[slot].done(calls->waiters[slot].context, status,
                                      result.data != NULL ? (const void *)result.data : "", result.size);
        heap_free(calls->station->heap, (void *)(uintptr_t)result.data);
    }
    called_back(calls->station);
}

struct rpc_door calls_door(struct lockstep_calls *calls)
{
    return (struct rpc_door){calls, queue, calls_store, offers, run, roll_back, apply, owns, ended};
}

/* ---- in ---- */

static bool hear(struct lockstep_calls *calls, uint32_t from, uint64_t life, uint32_t type, struct span bytes)
{
    _Alignas(max_align_t) uint8_t body[MESSAGE_STRUCT_SIZE_MAX];
    if (type >= RPC_MESSAGES || !message_decode(&rpc_message_types[type], bytes, body))
        return false;
    if (calls->station->failure == NULL)
        rpc_receive(&calls->rpc, from, life, (enum rpc_message)type, body);
    return true;
}

bool calls_receive(struct lockstep_station *station, const struct header *header, const uint8_t *body)
{
    for (struct lockstep_calls *calls = station->calls; calls != NULL; calls = calls->next)
        if (calls->group == header->position)
            return hear(calls, header->sender, header->incarnation, header->type, span_of(body, header->length));
    return logging_receive(station, header, body);
}

/* ---- out ---- */

static void post(struct lockstep_calls *calls, struct queued queued, struct span body)
{
    struct lockstep_station *station = calls->station;
    uint32_t others[LOCKSTEP_STATIONS_MAX], count = 0;
    for (uint32_t place = 0; place < station->spec.member_count; place++)
        if (set_of(place) != station->self && (queued.to == 0 || queued.to == station->nodes[place]))
            others[count++] = station->nodes[place];
    if (count > 0) {
        uint8_t sealed[HEADER_SIZE];
        station_seal(station, CALLS_SLOT, (uint16_t)queued.type, calls->group, body, span_of(NULL, 0), sealed);
        station->door.send(station->door.context, others, count,
                           (struct span[STATION_DATAGRAM_PARTS]){span_of(sealed, sizeof sealed), body});
        station->counts.datagrams_sent += count;
    }
    if (queued.to == 0 || queued.to == station->spec.self)
        hear(calls, station->spec.self, calls->rpc.life, queued.type, body);
}

/* What the member answers to itself waits for the next turn, and its write. */
static void flush(struct lockstep_calls *calls)
{
    struct buffer leaving = calls->outbox;
    calls->outbox = calls->leaving;
    struct queued queued;
    for (size_t at = 0; at < leaving.size && calls->station->failure == NULL; at += sizeof queued + queued.size) {
        memcpy(&queued, leaving.data + at, sizeof queued);
        post(calls, queued, span_of(leaving.data + at + sizeof queued, queued.size));
    }
    buffer_clear(&leaving);
    calls->leaving = leaving;
}

/* ---- a turn ---- */

static void turn(struct lockstep_calls *calls)
{
    calls->due = false;
    if (calls->tick_ns <= calls->station->now_ns) {
        calls->tick_ns = INT64_MAX;
        rpc_tick(&calls->rpc);
    }
    rpc_turn(&calls->rpc);
    calls_sync(calls);
    flush(calls);
    if (calls->tick_ns == INT64_MAX && rpc_is_busy(&calls->rpc))
        calls->tick_ns = calls->station->now_ns + calls->rpc.options.tick_ns;
}

/* A callback of one group may have asked something of another, whose turn is over. */
int64_t calls_turn(struct lockstep_station *station)
{
    for (struct lockstep_calls *calls = station->calls; calls != NULL && station->failure == NULL; calls = calls->next)
        turn(calls);
    int64_t next_ns = INT64_MAX;
    for (const struct lockstep_calls *calls = station->calls; calls != NULL; calls = calls->next) {
        bool due = calls->due || calls->outbox.size > 0 || calls->frame.size > 0;
        int64_t due_ns = due ? station->now_ns : calls->tick_ns;
        next_ns = due_ns < next_ns ? due_ns : next_ns;
    }
    return next_ns;
}

void calls_renew(struct lockstep_station *station)
{
    for (struct lockstep_calls *calls = station->calls; calls != NULL; calls = calls->next) {
        buffer_clear(&calls->outbox);
        rpc_start(&calls->rpc, station->incarnation);
    }
}
