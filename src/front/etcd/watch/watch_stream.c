/* The method Watch: one call with any number of watchers (watch.h). */
#include "base/array.h"
#include "base/sorted.h"
#include "front/etcd/etcd_memory.h"
#include "front/etcd/watch/watch.h"
#include "service/names/names_request.h"

enum { WATCHERS_MAX = 250000 }; /* of a node */
enum { ENDED_MAX = 256 };       /* of a stream, whose client may never cancel them */
enum { SHORT_RANGE_BYTES = 256 };
enum { FIELD_ID = 2, FIELD_CREATED, FIELD_CANCELED, FIELD_COMPACTED, FIELD_REASON, FIELD_FRAGMENT, FIELD_EVENTS = 11 };

/* ---- a stream's watchers ---- */

/* Or where it would stand. */
static uint32_t place_of(const struct watch_stream *stream, int64_t id)
{
    uint32_t low = 0;
    sorted_search(low, stream->count, stream->watchers[middle]->id < id);
    return low;
}

static struct watcher *find(const struct watch_stream *stream, int64_t id)
{
    uint32_t place = place_of(stream, id);
    return place < stream->count && stream->watchers[place]->id == id ? stream->watchers[place] : NULL;
}

static void drop(struct watcher *watcher)
{
    struct watch_stream *stream = watcher->stream;
    struct etcd_front *front = stream->call->front;
    uint32_t place = place_of(stream, watcher->id);
    memmove(stream->watchers + place, stream->watchers + place + 1, (--stream->count - place) * sizeof watcher);
    watch_feed_remove(front->feed, watcher);
    heap_free(front->access.heap, watcher);
}

/* ---- ended watchers, whose ids stay in use as in etcd ---- */

/* `ended_count` if it is not among them. */
static uint32_t place_of_ended(const struct watch_stream *stream, int64_t id)
{
    uint32_t place = 0;
    while (place < stream->ended_count && stream->ended[place] != id)
        place++;
    return place;
}

static bool is_in_use(const struct watch_stream *stream, int64_t id)
{
    return find(stream, id) != NULL || place_of_ended(stream, id) < stream->ended_count;
}

/* False: there is no such place. */
static bool forget_ended(struct watch_stream *stream, uint32_t place)
{
    if (place == stream->ended_count)
        return false;
    memmove(stream->ended + place, stream->ended + place + 1, (--stream->ended_count - place) * sizeof *stream->ended);
    return true;
}

/* Without memory the id is free at once. */
static void note_ended(struct watch_stream *stream, int64_t id)
{
    if (stream->ended_count == ENDED_MAX)
        (void)forget_ended(stream, 0);
    (void)array_append(stream->call->front->access.heap, &stream->ended, &stream->ended_count, &stream->ended_capacity,
                       id);
}

/* ---- responses ---- */

static struct pb_writer begin_response(const struct watch_stream *stream, int64_t id, int64_t revision)
{
    struct pb_writer writer = etcd_response_begin(stream->call->front, revision);
    pb_number(&writer, FIELD_ID, id);
    return writer;
}

void watch_send_progress(struct watch_stream *stream, int64_t id, int64_t revision)
{
    struct pb_writer writer = begin_response(stream, id, revision);
    etcd_response_send(stream->call, &writer);
}

static bool concerns(const struct watcher *watcher, const struct names_event *event)
{
    return event->kv.mod_revision >= watcher->next && !(event->deleted ? watcher->no_delete : watcher->no_put) &&
           names_range_has(watcher->node.key, watcher->node.end, event->kv.key);
}

static size_t size_of(const struct watcher *watcher, const struct names_event *event)
{
    size_t size = event->kv.key.size + event->kv.value.size;
    return size + (watcher->prev_kv ? event->previous.key.size + event->previous.value.size : 0);
}

static void write_event(struct pb_writer *writer, const struct watcher *watcher, const struct names_event *event)
{
    size_t begun = pb_begin(writer, FIELD_EVENTS);
    pb_number(writer, 1, event->deleted);
    pb_kv(writer, 2, &event->kv);
    if (watcher->prev_kv && event->has_previous)
        pb_kv(writer, 3, &event->previous);
    pb_end(writer, begun);
}

void watcher_send_events(struct watcher *watcher, struct span events, int64_t revision)
{
    struct watch_stream *stream = watcher->stream;
    struct pb_writer writer = {.out = NULL};
    for (struct names_event event; names_take_event(&events, &event);) {
        if (!concerns(watcher, &event))
            continue;
        size_t size = size_of(watcher, &event);
        if (writer.out != NULL && watcher->fragments &&
            writer.out->size + size > stream->call->front->request_bytes_max) {
            pb_number(&writer, FIELD_FRAGMENT, true);
            etcd_response_send(stream->call, &writer);
            writer.out = NULL;
        }
        if (writer.out == NULL)
            writer = begin_response(stream, watcher->id, revision);
        write_event(&writer, watcher, &event);
    }
    if (writer.out == NULL)
        return;
    watcher->had_events = true;
    etcd_response_send(stream->call, &writer);
}

/* A lock's own watch only looks for a reason to read, so it needs no whole revisions. */
void watcher_gather_events(struct watcher *watcher, struct span events, struct chain *gathered)
{
    struct etcd_call *call = watcher->stream->call;
    if (call->inner) {
        watcher_send_events(watcher, events, watcher->next);
        return;
    }
    struct pb_writer writer = {.out = &call->front->response};
    buffer_clear(writer.out);
    for (struct names_event event; names_take_event(&events, &event);) {
        pb_flush_before(&writer, gathered, size_of(watcher, &event));
        write_event(&writer, watcher, &event);
    }
    pb_flush(&writer, gathered);
    if (writer.failed)
        etcd_call_lacks_memory(call);
    else
        (void)etcd_memory_admits_long(call, gathered->size);
}

void watcher_send_gathered(struct watcher *watcher, struct chain *gathered, int64_t revision)
{
    while (gathered->size > 0) {
        struct chain events = {.heap = gathered->heap};
        do
            chain_move_first(&events, gathered);
        while (gathered->size > 0 && (!watcher->fragments || events.size + chain_first(gathered).size <=
                                                                 watcher->stream->call->front->request_bytes_max));
        struct pb_writer writer = begin_response(watcher->stream, watcher->id, revision);
        pb_number(&writer, FIELD_FRAGMENT, gathered->size > 0);
        pb_insert(&writer, &events);
        etcd_response_send(watcher->stream->call, &writer);
        chain_free(&events);
        watcher->had_events = true;
    }
}

void watcher_end_compacted(struct watcher *watcher, const struct names_answer *answer)
{
    struct pb_writer writer = begin_response(watcher->stream, watcher->id, answer->revision);
    pb_number(&writer, FIELD_CANCELED, true);
    pb_number(&writer, FIELD_COMPACTED, answer->compacted);
    etcd_response_send(watcher->stream->call, &writer);
    note_ended(watcher->stream, watcher->id);
    drop(watcher);
}

/* ---- creating ---- */

/* Ranges get an eighth of the heap. Short ones are bounded by their number, so long ones do not keep them out. */
static bool range_has_room(const struct watcher *watcher)
{
    const struct etcd_front *front = watcher->stream->call->front;
    size_t size = watcher_range_bytes(watcher);
    return size <= SHORT_RANGE_BYTES || front->feed->range_bytes + size <= heap_size(front->access.heap) / 8;
}

/* NULL, or the reason why there can be no such watcher. The first three are etcd's. */
static const char *refusal(const struct watcher *watcher)
{
    const struct watch_node *range = &watcher->node;
    if (watcher->next < 0)
        return ETCD_COMPACTED;
    if (!names_range_has(range->key, range->end, range->key))
        return "mvcc: watcher range is empty";
    if (watcher->id != 0 && is_in_use(watcher->stream, watcher->id))
        return "mvcc: duplicate watch ID provided on the WatchStream";
    if (watcher->id == WATCH_ID_NONE)
        return "lockstep: the watch ID -1 stands for all watches of a stream; choose another";
    if (watcher->stream->call->front->feed->watcher_count >= WATCHERS_MAX)
        return "lockstep: this node is at its limit of 250000 watches; cancel some, or ask another node";
    if (!range_has_room(watcher))
        return "lockstep: this node has no room for more watches with long keys; cancel some, or ask another node";
    return NULL;
}

/* The stream's array has room. */
static void enter(struct watch_stream *stream, struct watcher *watcher, const struct names_answer *answer)
{
    if (watcher->id == 0) {
        while (is_in_use(stream, stream->next_id))
            stream->next_id++;
        watcher->id = stream->next_id++;
    }
    uint32_t place = place_of(stream, watcher->id);
    memmove(stream->watchers + place + 1, stream->watchers + place, (stream->count++ - place) * sizeof watcher);
    stream->watchers[place] = watcher;
    watcher->next = watcher->next != 0 ? watcher->next : answer->revision + 1;
    watch_feed_add(stream->call->front->feed, watcher, answer);
}

static void finish_creating(struct etcd_call *call, struct names_answer *answer)
{
    struct watch_stream *stream = call->state;
    struct watcher *watcher = stream->creating;
    const char *reason = refusal(watcher);
    stream->creating = NULL;
    call->paused = false;
    if (reason == NULL)
        enter(stream, watcher, answer);
    struct pb_writer writer = begin_response(stream, reason == NULL ? watcher->id : WATCH_ID_NONE, answer->revision);
    pb_number(&writer, FIELD_CREATED, true);
    if (reason != NULL) {
        pb_number(&writer, FIELD_CANCELED, true);
        pb_bytes(&writer, FIELD_REASON, span_string(reason));
        heap_free(call->front->access.heap, watcher);
    }
    etcd_response_send(call, &writer);
}

static struct watcher *make_watcher(struct watch_stream *stream, const Etcdserverpb__WatchCreateRequest *request)
{
    struct span key = request->key.len > 0 ? etcd_span(request->key) : span_of("", 1);
    struct span end = etcd_span(request->range_end);
    struct watcher *watcher = heap_alloc(stream->call->front->access.heap, sizeof *watcher + key.size + end.size);
    if (watcher == NULL)
        return NULL;
    *watcher = (struct watcher){
        .node = {.key = span_of(watcher->bytes, key.size), .end = span_of(watcher->bytes + key.size, end.size)},
        .stream = stream,
        .id = request->watch_id,
        .next = request->start_revision,
        .prev_kv = request->prev_kv,
        .fragments = request->fragment,
        .wants_progress = request->progress_notify};
    memcpy(watcher->bytes, key.data, key.size);
    if (end.size > 0)
        memcpy(watcher->bytes + key.size, end.data, end.size);
    for (size_t i = 0; i < request->n_filters; i++) {
        watcher->no_put |= request->filters[i] == ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NOPUT;
        watcher->no_delete |= request->filters[i] == ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NODELETE;
    }
    return watcher;
}

/* Clients match `created` with their requests by order, so the next request waits for this one. */
static void create(struct watch_stream *stream, const Etcdserverpb__WatchCreateRequest *request)
{
    struct etcd_call *call = stream->call;
    call->paused = true;
    bool composed = array_reserve(call->front->access.heap, &stream->watchers, &stream->capacity, stream->count + 1) &&
                    (stream->creating = make_watcher(stream, request)) != NULL &&
                    names_compose_status(&call->front->command);
    /* A copy that has never caught up may be of any age, so it cannot tell which revision is the present one. */
    bool knows_start = request->start_revision != 0 || call->front->copy_caught_up;
    etcd_call_ask_composed(call, composed, knows_start ? ETCD_READ_HERE : ETCD_READ, finish_creating);
}

/* ---- the method ---- */

/* Clients do not resume from the revision in this response. */
static void cancel(struct watch_stream *stream, int64_t id)
{
    struct watcher *watcher = find(stream, id);
    if (watcher != NULL)
        drop(watcher);
    else if (!forget_ended(stream, place_of_ended(stream, id)))
        return;
    struct pb_writer writer = begin_response(stream, id, stream->call->front->feed->next - 1);
    pb_number(&writer, FIELD_CANCELED, true);
    etcd_response_send(stream->call, &writer);
}

static struct watch_stream *stream_of(struct etcd_call *call)
{
    struct watch_stream *stream = call->state;
    if (stream == NULL && (stream = heap_alloc(call->front->access.heap, sizeof *stream)) != NULL) {
        *stream = (struct watch_stream){.call = call};
        list_init(&stream->behind);
        watch_feed_add_stream(call->front->feed, stream);
        call->state = stream;
    }
    return stream;
}

static void take(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__WatchRequest *request = (const Etcdserverpb__WatchRequest *)message;
    struct watch_stream *stream = stream_of(call);
    if (stream == NULL) {
        etcd_call_lacks_memory(call);
    } else if (request->request_union_case == ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST) {
        create(stream, request->create_request);
    } else if (request->request_union_case == ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CANCEL_REQUEST) {
        cancel(stream, request->cancel_request->watch_id);
    } else if (request->request_union_case == ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_PROGRESS_REQUEST) {
        stream->owes_progress = true;
        watch_feed_serve(call->front->feed, stream);
    }
}

/* A client that has sent its last request still gets its events. */
static void resume(struct etcd_call *call)
{
    if (call->state != NULL)
        watch_feed_serve(call->front->feed, call->state);
}

void watch_stream_forget(struct watch_stream *stream)
{
    while (stream->count > 0)
        drop(stream->watchers[stream->count - 1]);
    link_remove(&stream->link);
    link_remove(&stream->queued);
}

static void end(struct etcd_call *call)
{
    struct watch_stream *stream = call->state;
    if (stream == NULL)
        return;
    watch_stream_forget(stream);
    heap_free(call->front->access.heap, stream->creating);
    heap_free(call->front->access.heap, stream->watchers);
    heap_free(call->front->access.heap, stream->ended);
    heap_free(call->front->access.heap, stream);
}

const struct etcd_method etcd_watch_methods[] = {
    {.path = "/etcdserverpb.Watch/Watch",
     .request = &etcdserverpb__watch_request__descriptor,
     .response = &etcdserverpb__watch_response__descriptor,
     .streams_in = true,
     .streams_out = true,
     .take = take,
     .resume = resume,
     .end = end},
    {.path = NULL},
};
