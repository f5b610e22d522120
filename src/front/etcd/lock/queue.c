/* Waiting in a queue, and observing it (queue.h).
 *
 * Every decision comes from a linearizable command. An inner watch on the queue only says when to look again. A
 * contender looks when its own key or the one before it goes, so the end of one key does not stir up all the others. */
#include "front/etcd/lock/queue.h"

#include <inttypes.h>
#include <stdio.h>

#include "front/etcd/etcd_front.h"
#include "service/names/names_request.h"

enum { LEASE_TTL_S = 60, LEASE_DIGITS_MAX = 18 };

enum step { STEP_NONE, STEP_GRANT, STEP_ENTER, STEP_LOOK };

struct visitor {
    struct etcd_call *call, *watch;
    queue_told *told;
    const char *expired; /* NULL: it only looks */
    struct buffer key;   /* NAME/, and a contender's lease behind that */
    struct buffer end;   /* NAME0 */
    struct buffer value, before;
    int64_t lease;
    uint32_t group; /* in which its lease and revisions count; they may recur if `names` is dropped and created again */
    enum step due;
    bool asking;
    bool watch_is_over;
    int64_t seen;              /* the revision at which it last found that it must wait */
    int64_t created, modified; /* of its own key; when it only looks, the second is of the key that it last told of */
    bool holds;                /* the client was told that it is the first */
};

static struct span name_of(const struct visitor *visitor)
{
    return span_of(visitor->key.data, visitor->end.size - 1);
}

static struct span prefix_of(const struct visitor *visitor)
{
    return span_of(visitor->key.data, visitor->end.size);
}

static void plan(struct visitor *visitor, enum step step)
{
    visitor->due = step;
    etcd_call_wake(visitor->call);
}

/* ---- the watch ---- */

static bool concerns(const struct visitor *visitor, const Mvccpb__Event *event)
{
    struct span key = etcd_span(event->kv->key);
    return visitor->expired == NULL || visitor->asking || span_equal(key, buffer_span(&visitor->key)) ||
           span_equal(key, buffer_span(&visitor->before));
}

static bool watch_sent(struct etcd_call *watch, struct span bytes)
{
    struct visitor *visitor = watch->owner;
    Etcdserverpb__WatchResponse *response = etcdserverpb__watch_response__unpack(NULL, bytes.size, bytes.data);
    if (response == NULL)
        return false;
    visitor->watch_is_over |= response->canceled != 0; /* by a compaction */
    bool look = visitor->watch_is_over;
    for (size_t i = 0; i < response->n_events && !look; i++)
        look = concerns(visitor, response->events[i]);
    if (look)
        plan(visitor, STEP_LOOK);
    etcdserverpb__watch_response__free_unpacked(response, NULL);
    return true;
}

static void watch_finished(struct etcd_call *watch, enum grpc_code code, const char *text)
{
    etcd_call_finish(((struct visitor *)watch->owner)->call, code != GRPC_OK ? code : GRPC_UNAVAILABLE, text);
}

static bool watch_has_room(const struct etcd_call *watch)
{
    (void)watch;
    return true;
}

static void begin_watch(struct visitor *visitor)
{
    static const struct etcd_transport transport = {
        .send = watch_sent, .finish = watch_finished, .has_room = watch_has_room};
    struct etcd_call *call = visitor->call;
    Etcdserverpb__WatchCreateRequest create = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
    Etcdserverpb__WatchCreateRequest__FilterType no_put = ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NOPUT;
    create.key = (ProtobufCBinaryData){prefix_of(visitor).size, visitor->key.data};
    create.range_end = (ProtobufCBinaryData){visitor->end.size, visitor->end.data};
    create.start_revision = visitor->seen + 1;
    create.filters = &no_put;
    create.n_filters = visitor->expired != NULL;
    Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
    request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
    request.create_request = &create;
    uint8_t *encoded = heap_alloc(visitor->key.heap, etcdserverpb__watch_request__get_packed_size(&request));
    const struct etcd_method *method = etcd_method_find(span_string("/etcdserverpb.Watch/Watch"));
    visitor->watch = encoded != NULL ? etcd_call_open(call->front, method, &transport, visitor) : NULL;
    if (visitor->watch != NULL) {
        visitor->watch->inner = true;
        visitor->watch->needs_leader = call->needs_leader;
        etcd_call_receive(visitor->watch, span_of(encoded, etcdserverpb__watch_request__pack(&request, encoded)));
    } else {
        etcd_call_lacks_memory(call);
    }
    heap_free(visitor->key.heap, encoded);
}

static void end_watch(struct visitor *visitor)
{
    if (visitor->watch != NULL)
        etcd_call_close(visitor->watch);
    visitor->watch = NULL;
    visitor->watch_is_over = false;
    visitor->seen = 0;
}

/* ---- answers ---- */

/* Takes results up to the next Range's. False: that has found no key. */
static bool take_found(struct names_answer *answer, struct names_kv *out)
{
    struct names_result result;
    while (names_take_result(&answer->rest, &result))
        if (result.kind == NAMES_RANGE)
            return names_take_kv(&result.kvs, out);
    return false;
}

static struct visitor *answered(struct etcd_call *call)
{
    struct visitor *visitor = call->state;
    visitor->asking = false;
    etcd_call_wake(call);
    return visitor;
}

static void tell_turn(struct visitor *visitor, const struct names_kv *own, int64_t revision)
{
    bool admitted = etcd_is_still_admitted(visitor->call);
    visitor->told(visitor->call, name_of(visitor), own, revision);
    visitor->holds = admitted && !visitor->call->dropped;
}

static void granted(struct etcd_call *call, struct names_answer *answer)
{
    struct visitor *visitor = answered(call);
    struct names_lease lease;
    if (names_take_lease(&answer->rest, &lease))
        visitor->lease = lease.id;
    else
        etcd_call_misanswered(call);
    visitor->due = STEP_ENTER;
}

static void entered(struct etcd_call *call, struct names_answer *answer)
{
    struct visitor *visitor = answered(call);
    struct names_kv own, first;
    if (!take_found(answer, &own) || !take_found(answer, &first)) {
        etcd_call_misanswered(call);
        return;
    }
    visitor->created = own.create_revision;
    visitor->modified = own.mod_revision;
    visitor->due = STEP_LOOK;
    if (first.create_revision == own.create_revision)
        tell_turn(visitor, &own, answer->revision);
}

static void contender_looked(struct etcd_call *call, struct names_answer *answer)
{
    struct visitor *visitor = answered(call);
    struct names_kv own, before;
    buffer_clear(&visitor->before);
    visitor->seen = answer->revision;
    if (!take_found(answer, &own) || own.create_revision != visitor->created)
        etcd_call_finish(call, GRPC_UNKNOWN, visitor->expired);
    else if (!take_found(answer, &before))
        tell_turn(visitor, &own, answer->revision);
    else if (!buffer_append(&visitor->before, before.key.data, before.key.size))
        etcd_call_lacks_memory(call);
}

static void observer_looked(struct etcd_call *call, struct names_answer *answer)
{
    struct visitor *visitor = answered(call);
    struct names_kv first;
    bool found = take_found(answer, &first);
    visitor->seen = answer->revision;
    if (!found && !call->method->streams_out)
        etcd_call_finish(call, GRPC_UNKNOWN, "election: no leader");
    if (!found || (first.create_revision == visitor->created && first.mod_revision == visitor->modified))
        return;
    visitor->created = first.create_revision;
    visitor->modified = first.mod_revision;
    visitor->told(call, name_of(visitor), &first, answer->revision);
}

/* ---- commands ---- */

/* The oldest key of the queue; or with a revision, the youngest that is older than that. */
static void write_search(struct names_writer *writer, const struct visitor *visitor, int64_t older_than)
{
    names_write_range(writer, &(struct names_range){.key = prefix_of(visitor),
                                                    .end = buffer_span(&visitor->end),
                                                    .limit = 1,
                                                    .sort_order = older_than ? NAMES_SORT_DESCEND : NAMES_SORT_ASCEND,
                                                    .sort_target = NAMES_BY_CREATE,
                                                    .keys_only = visitor->expired != NULL,
                                                    .uncounted = true,
                                                    .max_create_revision = older_than ? older_than - 1 : 0});
}

static bool compose_entry(struct visitor *visitor, struct buffer *command)
{
    char digits[LEASE_DIGITS_MAX];
    uint64_t magnitude = visitor->lease < 0 ? -(uint64_t)visitor->lease : (uint64_t)visitor->lease;
    snprintf(digits, sizeof digits, "%s%" PRIx64, visitor->lease < 0 ? "-" : "", magnitude);
    if (!buffer_append(&visitor->key, digits, strlen(digits)))
        return false;
    struct span key = buffer_span(&visitor->key);
    struct names_writer writer = names_begin_kv(command);
    names_write_txn(&writer, &(struct names_txn){.successes = 3});
    names_write_put(&writer,
                    &(struct names_put){.key = key, .value = buffer_span(&visitor->value), .lease = visitor->lease});
    names_write_range(&writer, &(struct names_range){.key = key, .keys_only = true});
    write_search(&writer, visitor, 0);
    buffer_free(&visitor->value);
    return names_end(&writer);
}

static bool compose_look(const struct visitor *visitor, struct buffer *command)
{
    struct names_writer writer = names_begin_kv(command);
    if (visitor->expired != NULL) {
        names_write_txn(&writer, &(struct names_txn){.successes = 2});
        names_write_range(&writer, &(struct names_range){.key = buffer_span(&visitor->key), .keys_only = true});
    }
    write_search(&writer, visitor, visitor->expired != NULL ? visitor->created : 0);
    return names_end(&writer);
}

/* Another call with the same lease shares the key, as when a client tries again at another node. It may be told that it
 * is the first, and then the key must stay. Each call puts the key anew, so a later one shows in its mod_revision. A
 * call that found the key there deletes it only while an older key shows that nobody can have been told. */
static bool compose_leaving(const struct visitor *visitor, struct buffer *command)
{
    struct span key = buffer_span(&visitor->key);
    bool found_it = visitor->created != visitor->modified;
    if (found_it && visitor->before.size == 0)
        return false;
    struct names_writer writer = names_begin_kv(command);
    names_write_txn(&writer, &(struct names_txn){.compares = found_it ? 3 : 1, .successes = 1});
    names_write_compare(&writer, &(struct names_compare){.key = key, .target = NAMES_MOD, .number = visitor->modified});
    if (found_it) {
        struct names_compare older = {
            .key = buffer_span(&visitor->before), .target = NAMES_CREATE, .relation = NAMES_GREATER};
        names_write_compare(&writer, &older);
        older.relation = NAMES_LESS;
        older.number = visitor->created;
        names_write_compare(&writer, &older);
    }
    names_write_delete(&writer, &(struct names_delete){.key = key});
    return names_end(&writer);
}

static void take_step(struct visitor *visitor)
{
    struct etcd_call *call = visitor->call;
    struct buffer command = {.heap = visitor->key.heap};
    enum step step = visitor->due;
    visitor->due = STEP_NONE;
    visitor->asking = true;
    if (step == STEP_GRANT && names_compose_lease_grant(&command, 0, LEASE_TTL_S))
        etcd_call_ask(call, buffer_span(&command), ETCD_UPDATE, granted);
    else if (step == STEP_ENTER && compose_entry(visitor, &command))
        etcd_call_ask(call, buffer_span(&command), ETCD_UPDATE, entered);
    else if (step == STEP_LOOK && compose_look(visitor, &command))
        etcd_call_ask(call, buffer_span(&command), ETCD_READ,
                      visitor->expired != NULL ? contender_looked : observer_looked);
    else
        etcd_call_lacks_memory(call);
    buffer_free(&command);
}

void queue_resume(struct etcd_call *call)
{
    struct visitor *visitor = call->state;
    if (visitor == NULL || visitor->asking || etcd_call_is_over(call))
        return;
    if (visitor->group != call->front->group.number) {
        etcd_call_unavailable(call, span_string("the group names has been dropped; call again"));
        return;
    }
    if (visitor->watch_is_over) {
        end_watch(visitor);
        visitor->due = STEP_LOOK;
    }
    if (visitor->watch == NULL && visitor->seen != 0)
        begin_watch(visitor);
    if (visitor->due != STEP_NONE && !etcd_call_is_over(call) && (visitor->expired != NULL || etcd_call_has_room(call)))
        take_step(visitor);
}

/* ---- beginning and end ---- */

static void begin(struct visitor wanted, struct span name, struct span value)
{
    struct etcd_call *call = wanted.call;
    struct heap *heap = call->front->access.heap;
    struct visitor *visitor = call->state = heap_alloc(heap, sizeof *visitor);
    if (visitor != NULL) {
        *visitor = wanted;
        visitor->group = call->front->group.number;
        visitor->key.heap = visitor->end.heap = visitor->value.heap = visitor->before.heap = heap;
    }
    call->hears_late = true; /* so that a key which is put while the client leaves is deleted too */
    if (visitor != NULL && buffer_append(&visitor->key, name.data, name.size) && buffer_append(&visitor->key, "/", 1) &&
        buffer_append(&visitor->end, name.data, name.size) && buffer_append(&visitor->end, "0", 1) &&
        buffer_append(&visitor->value, value.data, value.size))
        take_step(visitor);
    else
        etcd_call_lacks_memory(call);
}

void queue_enter(struct etcd_call *call, struct span name, int64_t lease, struct span value, queue_told *told,
                 const char *expired)
{
    enum step first = lease != 0 ? STEP_ENTER : STEP_GRANT;
    begin((struct visitor){.call = call, .told = told, .expired = expired, .lease = lease, .due = first}, name, value);
}

void queue_look(struct etcd_call *call, struct span name, queue_told *told)
{
    begin((struct visitor){.call = call, .told = told, .due = STEP_LOOK}, name, span_string(""));
}

/* If the key cannot be deleted now, it goes with its lease. */
void queue_end(struct etcd_call *call)
{
    struct visitor *visitor = call->state;
    struct etcd_front *front = call->front;
    if (visitor == NULL)
        return;
    struct buffer command = {.heap = front->access.heap};
    if (visitor->expired != NULL && visitor->created != 0 && !visitor->holds && visitor->group == front->group.number &&
        service_group_unreachable(&front->group, &front->access) == NULL && compose_leaving(visitor, &command))
        (void)ask_begin(&front->access, &(struct ask){.group = front->group.number, .command = buffer_span(&command)});
    end_watch(visitor);
    buffer_free(&command);
    buffer_free(&visitor->key);
    buffer_free(&visitor->end);
    buffer_free(&visitor->value);
    buffer_free(&visitor->before);
    heap_free(front->access.heap, visitor);
}
