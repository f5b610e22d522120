/* The life of a call (etcd_call.h). */
#include "base/compare.h"
#include "base/time.h"
#include "front/etcd/etcd_front.h"
#include "front/etcd/etcd_memory.h"
#include "front/etcd/pb.h"

enum { CALL_ASKS_MAX = 256 }; /* a stream's next request waits while it has so many unanswered */
static const int64_t GROUP_POLL_NS = 20 * NS_PER_MS, DEADLINE_GRAIN_NS = 10 * NS_PER_MS;

struct etcd_call *etcd_call_open(struct etcd_front *front, const struct etcd_method *method,
                                 const struct etcd_transport *transport, void *owner)
{
    struct etcd_call *call = heap_alloc(front->access.heap, sizeof *call);
    int64_t now_ns = access_clock_ns(&front->access);
    if (call != NULL)
        *call = (struct etcd_call){.front = front,
                                   .method = method,
                                   .transport = transport,
                                   .owner = owner,
                                   .held.heap = front->access.heap,
                                   .opened_ns = now_ns,
                                   .opened_wall_ns = now_ns + front->wall_ahead_ns};
    return call;
}

void etcd_call_begin(struct etcd_call *call, int64_t timeout_ns)
{
    struct etcd_front *front = call->front;
    call->counts = metrics_call_begun(&front->metrics, call->method);
    if (timeout_ns < 0)
        return;
    call->deadline_ns = call->opened_ns + timeout_ns;
    front->deadline_ns = earlier(front->deadline_ns, call->deadline_ns);
    list_append(&front->timed, &call->timed);
}

static void note_end(struct etcd_call *call, enum grpc_code code)
{
    link_remove(&call->timed);
    if (call->counts != NULL)
        metrics_call_ended(call->counts, code, call->opened_ns, access_clock_ns(&call->front->access));
    call->counts = NULL;
}

void etcd_call_close(struct etcd_call *call)
{
    note_end(call, GRPC_CANCELLED);
    call->closed = true;
    call->token = (struct span){0};
    call->connection = NULL;
    call->place = NULL;
    link_remove(&call->link);
    if (call->asks == 0)
        list_append(&call->front->closed, &call->link);
    call->front->must_sweep |= call->method->end != NULL;
}

/* ---- responses ---- */

void etcd_call_finish(struct etcd_call *call, enum grpc_code code, const char *text)
{
    if (etcd_call_is_over(call))
        return;
    call->finished = true;
    note_end(call, code);
    call->front->errors += code != GRPC_OK && !call->inner;
    link_remove(&call->link);
    call->transport->finish(call, code, text);
}

void etcd_call_lacks_memory(struct etcd_call *call)
{
    etcd_call_finish(call, GRPC_RESOURCE_EXHAUSTED,
                     "lockstep: this node has no memory left for etcd's clients; ask for less at once");
}

void etcd_call_drop(struct etcd_call *call, const char *text)
{
    call->dropped |= !etcd_call_is_over(call);
    etcd_call_finish(call, GRPC_RESOURCE_EXHAUSTED, text);
}

/* A client that took this for a refusal would repeat its write. */
void etcd_call_drop_for_memory(struct etcd_call *call)
{
    etcd_call_drop(call, "lockstep: the request was executed, but its response was dropped: this node has no memory "
                         "left for etcd's clients; ask for less at once");
}

static bool may_send(struct etcd_call *call, size_t size)
{
    if (etcd_call_is_over(call) || !etcd_is_still_admitted(call) || !etcd_may_respond(call, size))
        return false;
    if (!etcd_memory_admits(call, size))
        etcd_call_drop_for_memory(call);
    return !etcd_call_is_over(call);
}

static void after_sending(struct etcd_call *call, bool sent)
{
    if (!sent)
        etcd_call_drop_for_memory(call);
    else if (!call->method->streams_out)
        etcd_call_finish(call, GRPC_OK, "");
}

void etcd_call_send_bytes(struct etcd_call *call, struct span response)
{
    if (may_send(call, response.size))
        after_sending(call, call->transport->send(call, response));
}

static void send_long(struct etcd_call *call, struct pb_writer *writer)
{
    struct chain response = {.heap = call->front->access.heap};
    pb_flush(writer, &response);
    if (writer->failed)
        etcd_call_drop_for_memory(call);
    else if (may_send(call, response.size))
        after_sending(call, call->transport->send_long(call, &response));
    chain_free(&response);
}

bool etcd_send_as_long(struct etcd_call *call, struct span response)
{
    struct chain copy = {.heap = call->front->access.heap};
    bool sent = chain_append(&copy, response) && call->transport->send_long(call, &copy);
    chain_free(&copy);
    return sent;
}

struct pb_writer etcd_response_begin(struct etcd_front *front, int64_t revision)
{
    struct pb_writer writer = {.out = &front->response};
    buffer_clear(writer.out);
    pb_header(&writer, etcd_header(front, revision));
    return writer;
}

void etcd_response_send(struct etcd_call *call, struct pb_writer *writer)
{
    if (writer->insert_count > 0) {
        send_long(call, writer);
        return;
    }
    struct buffer response = *writer->out; /* the transport may be a method, which makes a response of its own */
    buffer_init(writer->out, response.heap);
    if (writer->failed)
        etcd_call_drop_for_memory(call);
    else
        etcd_call_send_bytes(call, buffer_span(&response));
    buffer_free(writer->out);
    *writer->out = response;
}

void etcd_call_send(struct etcd_call *call, const ProtobufCMessage *response)
{
    struct pb_writer writer = {.out = &call->front->response};
    buffer_clear(writer.out);
    uint8_t *bytes = buffer_grow(writer.out, protobuf_c_message_get_packed_size(response));
    writer.failed = bytes == NULL;
    if (bytes != NULL)
        (void)protobuf_c_message_pack(response, bytes);
    etcd_response_send(call, &writer);
}

bool etcd_call_has_room(const struct etcd_call *call)
{
    return !etcd_call_is_over(call) && call->transport->has_room(call);
}

bool etcd_call_is_crowded(const struct etcd_call *call)
{
    return !etcd_call_is_over(call) && call->transport->is_crowded != NULL && call->transport->is_crowded(call);
}

Etcdserverpb__ResponseHeader etcd_header(const struct etcd_front *front, int64_t revision)
{
    Etcdserverpb__ResponseHeader header = ETCDSERVERPB__RESPONSE_HEADER__INIT;
    header.cluster_id = front->cluster_id;
    header.member_id = node_id(front->access.node);
    header.revision = revision;
    header.raft_term = front->term;
    return header;
}

/* ---- requests ---- */

bool etcd_call_wants_request(const struct etcd_call *call)
{
    if (!call->taken)
        return !etcd_call_is_over(call);
    return call->method->streams_in && !call->holds && !call->paused && call->asks < CALL_ASKS_MAX &&
           etcd_call_has_room(call);
}

static enum etcd_verdict await_group(struct etcd_call *call)
{
    struct etcd_front *front = call->front;
    const char *why = call->method->groupless ? NULL : service_group_unreachable(&front->group, &front->access);
    if (why == NULL)
        return etcd_call_misses_leader(call) ? ETCD_REFUSED : ETCD_ADMITTED;
    int64_t now_ns = access_clock_ns(&front->access);
    if (call->holds && now_ns - call->held_since_ns >= node_request_timeout_ns(front->access.node)) {
        etcd_call_unavailable(call, span_string(why));
        return ETCD_REFUSED;
    }
    etcd_call_wake_at(call, now_ns + GROUP_POLL_NS);
    return ETCD_WAITS;
}

static void refuse_unread(struct etcd_call *call, enum pb_outcome outcome)
{
    if (outcome == PB_MALFORMED)
        etcd_call_finish(call, GRPC_INTERNAL, "grpc: error unmarshalling request: it is not a message of this method");
    else if (outcome == PB_TOO_DEEP)
        etcd_call_fail(call, NAMES_TOO_MANY_OPS);
    else if (outcome == PB_TOO_MANY_FIELDS)
        etcd_call_finish(call, GRPC_RESOURCE_EXHAUSTED, "lockstep: the request is over the limit of 500000 fields");
    else
        etcd_call_lacks_memory(call);
}

/* False: the request must wait. */
static bool try_request(struct etcd_call *call, struct span bytes)
{
    enum etcd_verdict verdict = await_group(call);
    if (verdict != ETCD_ADMITTED)
        return verdict != ETCD_WAITS;
    struct pb_message request;
    enum pb_outcome outcome = pb_read(&request, call->front->access.heap, call->method->request, bytes);
    if (outcome != PB_READ) {
        refuse_unread(call, outcome);
    } else if ((verdict = etcd_admit(call, request.message)) == ETCD_ADMITTED) {
        buffer_clear(&call->front->command);
        call->method->take(call, request.message);
    }
    pb_free(&request);
    return verdict != ETCD_WAITS;
}

void etcd_call_receive(struct etcd_call *call, struct span request)
{
    if (etcd_call_is_over(call))
        return;
    call->taken = true;
    call->front->requests += !call->inner;
    call->admission = 0;
    call->held_since_ns = access_clock_ns(&call->front->access);
    if (request.size > call->front->request_bytes_max)
        etcd_call_fail(call, NAMES_TOO_LARGE);
    else if ((call->holds = !try_request(call, request)) && !buffer_append(&call->held, request.data, request.size))
        etcd_call_lacks_memory(call);
}

void etcd_call_input_over(struct etcd_call *call)
{
    call->input_over = true;
    if (call->method->streams_in)
        etcd_call_wake(call);
    else if (!call->taken)
        etcd_call_finish(call, GRPC_INTERNAL, "grpc: the call has ended without a request");
}

/* ---- turns ---- */

void etcd_call_wake(struct etcd_call *call)
{
    if (etcd_call_is_over(call))
        return;
    call->wake_at_ns = 0;
    list_append(&call->front->woken, &call->link);
}

/* The list of those that sleep is in the order of their times, and a new one usually belongs at its end. */
void etcd_call_wake_at(struct etcd_call *call, int64_t at_ns)
{
    if (etcd_call_is_over(call) || (call->link.next != NULL && call->wake_at_ns <= at_ns))
        return;
    link_remove(&call->link);
    struct link *asleep = &call->front->asleep, *later = asleep;
    while (later->previous != asleep && LINK_OWNER(later->previous, struct etcd_call, link)->wake_at_ns > at_ns)
        later = later->previous;
    call->wake_at_ns = at_ns;
    list_append(later, &call->link);
}

static void resume(struct etcd_call *call)
{
    if (call->holds && try_request(call, buffer_span(&call->held))) {
        call->holds = false;
        buffer_free(&call->held);
    }
    if (call->transport->resume != NULL && etcd_call_wants_request(call))
        call->transport->resume(call);
    if (call->method->resume != NULL && !etcd_call_is_over(call))
        call->method->resume(call);
}

static void sweep(struct etcd_front *front)
{
    for (struct link *link; (link = list_take(&front->closed)) != NULL;) {
        struct etcd_call *call = LINK_OWNER(link, struct etcd_call, link);
        if (call->method->end != NULL)
            call->method->end(call);
        buffer_free(&call->held);
        heap_free(front->access.heap, call);
    }
    front->must_sweep = false;
}

static int64_t first_wake_ns(const struct etcd_front *front)
{
    return list_is_empty(&front->asleep) ? INT64_MAX
                                         : LINK_OWNER(front->asleep.next, struct etcd_call, link)->wake_at_ns;
}

/* Most calls end long before their deadlines, so these are not kept in order, but looked through now and then. */
static void end_late_calls(struct etcd_front *front)
{
    int64_t now_ns = front->access.now_ns, next_ns = INT64_MAX;
    struct link timed;
    list_move(&timed, &front->timed);
    for (struct link *link; (link = list_take(&timed)) != NULL;) {
        struct etcd_call *call = LINK_OWNER(link, struct etcd_call, timed);
        if (call->deadline_ns <= now_ns) {
            etcd_call_finish(call, GRPC_DEADLINE_EXCEEDED, "context deadline exceeded");
        } else {
            next_ns = earlier(next_ns, call->deadline_ns);
            list_append(&front->timed, link);
        }
    }
    front->deadline_ns = next_ns > now_ns + DEADLINE_GRAIN_NS ? next_ns : now_ns + DEADLINE_GRAIN_NS;
}

void etcd_calls_turn(struct etcd_front *front)
{
    if (front->deadline_ns <= front->access.now_ns)
        end_late_calls(front);
    while (first_wake_ns(front) <= front->access.now_ns)
        etcd_call_wake(LINK_OWNER(front->asleep.next, struct etcd_call, link));
    struct link woken;
    list_move(&woken, &front->woken);
    for (struct link *link; (link = list_take(&woken)) != NULL;)
        resume(LINK_OWNER(link, struct etcd_call, link));
    sweep(front);
}

int64_t etcd_calls_next_ns(const struct etcd_front *front)
{
    return front->must_sweep || !list_is_empty(&front->woken) ? front->access.now_ns
                                                              : earlier(first_wake_ns(front), front->deadline_ns);
}
