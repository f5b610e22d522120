/* Datagrams and turns of a station's calls, and the door to the program (calls_internal.h). */
#include "contract/header.h"
#include "lib/group/calls_internal.h"

/* Buffers that a large call has widened beyond this are given back. */
enum { BUFFER_KEPT_MAX = 4 << 20 };

/* A message in the outbox, before its bytes. */
struct queued {
    uint32_t to, type, size;
};

/* ---- for feeds too ---- */

void station_called_back(struct lockstep_station *station)
{
    station->callbacks++;
    if (station->door.delivered != NULL)
        station->door.delivered(station->door.context);
}

uint32_t station_all(const struct lockstep_station *station, uint32_t out[LOCKSTEP_STATIONS_MAX])
{
    return station_ids(station, station_listed(station), out);
}

void station_post(struct lockstep_station *station, uint32_t to, uint64_t group, uint16_t type, struct span head,
                  struct span tail)
{
    uint32_t ids[LOCKSTEP_STATIONS_MAX], count = 0;
    for (uint32_t i = 0, all = station_all(station, ids); i < all; i++)
        if (ids[i] != station->spec.self && (to == 0 || to == ids[i]))
            ids[count++] = ids[i];
    if (count == 0)
        return;
    uint8_t sealed[HEADER_SIZE];
    station_seal(station, CALLS_SLOT, type, group, head, tail, sealed);
    station->door.send(station->door.context, ids, count,
                       (struct span[STATION_DATAGRAM_PARTS]){span_of(sealed, sizeof sealed), head, tail});
    station->counts.datagrams_sent += count;
}

/* ---- the door ---- */

/* Of a message about a call. */
static struct parcel_label label_of(uint32_t station, enum rpc_message type, const void *body)
{
    struct parcel_label label = {.station = station, .type = type};
    memcpy(&label.about, body, sizeof label.about);
    return label;
}

static void queue_whole(struct lockstep_calls *calls, uint32_t to, enum rpc_message type, const void *body)
{
    uint8_t head[MESSAGE_HEAD_SIZE_MAX];
    struct span tail;
    size_t size = message_encode(&rpc_message_types[type], body, head, &tail);
    const struct queued queued = {to, type, (uint32_t)(size + tail.size)};
    if (!buffer_append(&calls->outbox, &queued, sizeof queued) || !buffer_append(&calls->outbox, head, size) ||
        !buffer_append(&calls->outbox, tail.data, tail.size))
        station_out_of_memory(calls->station);
}

/* Makes a caller poll while it waits for the pieces of its result. One that takes no pieces would wait for ever, so it
 * is left to find the callee silent. */
static void promise_result(struct lockstep_calls *calls, const struct parcel_label *label)
{
    if (parcels_reach(&calls->parcels, label->station))
        queue_whole(calls, label->station, RPC_ACCEPTED, &label->about);
}

/* A callee that has restarted would only say so after all the pieces, so it is polled instead. All messages are sent
 * durably. */
static void queue(void *context, uint32_t to, enum rpc_message type, const void *body, bool durably)
{
    struct lockstep_calls *calls = context;
    uint8_t head[MESSAGE_HEAD_SIZE_MAX];
    struct span tail;
    size_t size = message_encode(&rpc_message_types[type], body, head, &tail);
    (void)durably;
    if (size + tail.size <= calls->parcels.datagram_bytes || to == calls->station->spec.self) {
        queue_whole(calls, to, type, body);
        return;
    }
    const struct parcel_label label = label_of(to, type, body);
    const struct rpc_request *request = body;
    if (type == RPC_REQUEST && request->bound != rpc_life_of(&calls->rpc, to)) {
        queue_whole(
            calls, to, RPC_POLL,
            &(struct rpc_probe){request->life, request->number, request->slot, request->bound, request->semantics});
        return;
    }
    parcels_add(&calls->parcels, &label, span_of(head, size), tail);
    if (type == RPC_RESULT)
        promise_result(calls, &label);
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

static void run(void *context, uint64_t ticket, const struct rpc_request *request)
{
    struct lockstep_calls *calls = context;
    const struct lockstep_procedure *procedure = find(calls, rpc_name(request));
    struct span arguments = rpc_arguments(request);
    procedure->run(calls->options.context, &(struct lockstep_request){calls, ticket, procedure->name, request->caller,
                                                                      request->object, arguments.data, arguments.size});
    station_called_back(calls->station);
}

static void roll_back(void *context, uint64_t ticket)
{
    struct lockstep_calls *calls = context;
    if (calls->options.abort == NULL)
        return;
    calls->options.abort(calls->options.context, ticket);
    station_called_back(calls->station);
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
    if (calls->waiters[slot].gathering != NULL) {
        gathering_hear(calls, calls->waiters[slot].gathering, call);
        return;
    }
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
    station_called_back(calls->station);
}

struct rpc_door calls_door(struct lockstep_calls *calls)
{
    return (struct rpc_door){calls, queue, calls_store, offers, run, roll_back, apply, owns, ended};
}

/* ---- the door of parcels ---- */

static void send_piece(void *context, uint32_t to, uint16_t type, struct span head, struct span tail)
{
    struct lockstep_calls *calls = context;
    station_post(calls->station, to, calls->group, type, head, tail);
}

static bool wants(void *context, const struct parcel_label *label)
{
    struct lockstep_calls *calls = context;
    return label->type == RPC_REQUEST || rpc_awaiting(&calls->rpc, label->station, label->about) != NULL;
}

static bool carries(void *context, const struct parcel_label *label, bool heard)
{
    struct lockstep_calls *calls = context;
    return label->type == RPC_RESULT || rpc_prolong(&calls->rpc, label->station, label->about, heard);
}

struct parcels_door calls_parcels_door(struct lockstep_calls *calls)
{
    return (struct parcels_door){calls, send_piece, wants, carries};
}

/* ---- in ---- */

/* The core may have forgotten a call whose result is still on its way, and would execute it again. */
static bool asks_for_parcel(struct lockstep_calls *calls, uint32_t from, uint32_t type, const void *body)
{
    if (type != RPC_REQUEST && type != RPC_POLL)
        return false;
    const struct parcel_label label = label_of(from, RPC_RESULT, body);
    bool held = parcels_hold(&calls->parcels, &label);
    if (held)
        promise_result(calls, &label);
    return held;
}

static bool hear(struct lockstep_calls *calls, uint32_t from, uint64_t life, uint32_t type, struct span bytes)
{
    _Alignas(max_align_t) uint8_t body[MESSAGE_STRUCT_SIZE_MAX];
    if (type >= RPC_MESSAGES || !message_decode(&rpc_message_types[type], bytes, body))
        return false;
    if (calls->station->failure == NULL && !asks_for_parcel(calls, from, type, body))
        rpc_receive(&calls->rpc, from, life, (enum rpc_message)type, body);
    return true;
}

static bool hear_datagram(struct lockstep_calls *calls, const struct header *header, struct span body)
{
    if (header->type != PARCEL_PIECE && header->type != PARCEL_GOT)
        return hear(calls, header->sender, header->incarnation, header->type, body);
    enum rpc_message type = RPC_MESSAGES;
    struct span whole;
    bool sound = parcels_receive(&calls->parcels, header->sender, header->incarnation, header->type, body, &type,
                                 &whole) &&
                 (whole.size == 0 || hear(calls, header->sender, header->incarnation, type, whole));
    heap_free(calls->station->heap, (void *)(uintptr_t)whole.data);
    return sound;
}

bool calls_receive(struct lockstep_station *station, const struct header *header, const uint8_t *body)
{
    for (struct lockstep_calls *calls = station->calls; calls != NULL; calls = calls->next)
        if (calls->group == header->position)
            return hear_datagram(calls, header, span_of(body, header->length));
    return feeds_receive(station, header, body) && logging_receive(station, header, body);
}

/* ---- out ---- */

static void post(struct lockstep_calls *calls, struct queued queued, struct span body)
{
    struct lockstep_station *station = calls->station;
    station_post(station, queued.to, calls->group, (uint16_t)queued.type, body, span_of(NULL, 0));
    if (queued.to == 0 || queued.to == station->spec.self)
        hear(calls, station->spec.self, calls->rpc.life, queued.type, body);
}

/* What the member answers to itself waits for the next turn, and its write. So do the parcels that its procedures make
 * meanwhile, which is why those that are durable go first. */
static void flush(struct lockstep_calls *calls)
{
    struct buffer leaving = calls->outbox;
    calls->outbox = calls->leaving;
    if (calls->station->failure == NULL)
        parcels_turn(&calls->parcels);
    struct queued queued;
    for (size_t at = 0; at < leaving.size && calls->station->failure == NULL; at += sizeof queued + queued.size) {
        memcpy(&queued, leaving.data + at, sizeof queued);
        post(calls, queued, span_of(leaving.data + at + sizeof queued, queued.size));
    }
    buffer_clear(&leaving);
    calls->leaving = leaving;
}

/* ---- a turn ---- */

static void shrink(struct buffer *buffer)
{
    if (buffer->size == 0 && buffer->capacity > BUFFER_KEPT_MAX)
        buffer_free(buffer);
}

static void turn(struct lockstep_calls *calls)
{
    uint32_t listed = station_listed(calls->station);
    rpc_set_vacant(&calls->rpc, (listed & calls->station->self) != 0 ? ~listed : 0);
    calls->due = false;
    if (calls->tick_ns <= calls->station->now_ns) {
        calls->tick_ns = INT64_MAX;
        parcels_tick(&calls->parcels);
        rpc_tick(&calls->rpc);
    }
    rpc_turn(&calls->rpc);
    calls_sync(calls);
    flush(calls);
    shrink(&calls->leaving);
    shrink(&calls->frame);
    if (calls->tick_ns == INT64_MAX && (rpc_is_busy(&calls->rpc) || calls->parcels.lanes != NULL))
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
        parcels_start(&calls->parcels, station->incarnation);
        rpc_start(&calls->rpc, station->incarnation);
    }
}
