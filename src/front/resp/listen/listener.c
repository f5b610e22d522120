/* Listeners (listening.h): their audiences and their pushes. */
#include "base/panic.h"
#include "base/time.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"

void listening_init(struct front *front)
{
    struct listening *listening = &front->listening;
    *listening = (struct listening){
        .pool.heap = front->heap,
        .keys = {.row.pool = &listening->pool, .hash_key = {front->options.seed, (uint64_t)front->wall_ns}},
        .keys_max = 1000000,
        .limits[LIMIT_PUBSUB] = {.hard_bytes = 32 << 20, .soft_bytes = 8 << 20, .soft_s = 60},
    };
    for (unsigned kind = 0; kind < AUDIENCE_KINDS; kind++)
        listening->audiences[kind] = listening->keys;
    buffer_init(&listening->push, front->heap);
}

void listening_free(struct front *front)
{
    audience_clear(&front->listening.keys);
    while (front->listening.pool.garbage != NULL)
        items_collect(&front->listening.pool, LISTENING_COLLECT_BYTES);
    buffer_free(&front->listening.push);
}

void listening_want_notices(struct front *front)
{
    const struct audience *audiences = front->listening.audiences;
    bool has_monitors = audiences[AUDIENCE_MONITORS].name_count + audiences[AUDIENCE_NEXT_MONITORS].name_count > 0;
    uint8_t wanted = (uint8_t)((audiences[AUDIENCE_SUBSCRIBERS].name_count > 0 ? WANTS_MESSAGES : 0) |
                               (audiences[AUDIENCE_TRACKERS].name_count > 0 ? WANTS_KEYS : 0) |
                               (has_monitors ? WANTS_COMMANDS : 0));
    if (wanted == front->door.notices_wanted)
        return;
    if ((wanted & WANTS_KEYS) == 0)
        audience_clear(&front->listening.keys);
    front->door.notices_wanted = wanted;
    node_set_door(front->node, &front->door);
}

struct buffer *listening_push_begin(struct front *front)
{
    buffer_clear(&front->listening.push);
    return &front->listening.push;
}

/* ---- audiences ---- */

static struct listener *listener_of(struct connection *connection)
{
    struct front *front = connection->front;
    if (connection->listener != NULL)
        return connection->listener;
    struct listener *listener = heap_alloc_zero(front->heap, sizeof *listener);
    if (listener == NULL)
        return NULL;
    listener->names.pool = &front->listening.pool;
    buffer_init(&listener->deferred, front->heap);
    connection_attend(connection, FRONT_PART_listen);
    return connection->listener = listener;
}

static struct item_key key_of(unsigned kind, struct span name)
{
    return (struct item_key){.tail = name, .head_size = 1, .head = {(uint8_t)kind}};
}

static uint64_t first_rank(const struct listener *listener, unsigned kind)
{
    uint64_t rank = 0;
    while (kind-- > 0)
        rank += listener->counts[kind];
    return rank;
}

bool listener_join(struct connection *connection, unsigned kind, struct span name)
{
    struct listener *listener = listener_of(connection);
    const struct audience_entry entry = {.name = name, .place = connection->place};
    if (listener == NULL || !audience_add(&connection->front->listening.audiences[kind], &entry)) {
        connection_end(connection);
        return false;
    }
    struct item_key key = key_of(kind, name);
    uint64_t rank;
    if (!items_search(&listener->names, &key, &rank, NULL)) {
        items_insert(&listener->names, rank, &key, (struct span){0});
        listener->counts[kind]++;
    }
    front_wake(connection->front, FRONT_PART_listen);
    listening_want_notices(connection->front);
    return true;
}

void listener_leave(struct connection *connection, unsigned kind, struct span name)
{
    struct listener *listener = connection->listener;
    struct item_key key = key_of(kind, name);
    uint64_t rank;
    if (listener == NULL || !items_search(&listener->names, &key, &rank, NULL))
        return;
    audience_remove(&connection->front->listening.audiences[kind], name, connection->place);
    items_erase(&listener->names, rank, 1);
    listener->counts[kind]--;
    front_wake(connection->front, FRONT_PART_listen);
}

struct span listener_name(const struct connection *connection, unsigned kind, uint32_t place)
{
    invariant(place < listener_count(connection, kind), "a listener has that many names");
    struct span key = items_at(&connection->listener->names, first_rank(connection->listener, kind) + place).key;
    return span_of(key.data + 1, key.size - 1);
}

void listener_leave_all(struct connection *connection, unsigned kind)
{
    while (listener_count(connection, kind) > 0)
        listener_leave(connection, kind, listener_name(connection, kind, 0));
}

void listener_free(struct connection *connection)
{
    if (connection->listener == NULL)
        return;
    for (unsigned kind = 0; kind < AUDIENCE_KINDS; kind++)
        listener_leave_all(connection, kind);
    buffer_free(&connection->listener->deferred);
    heap_free(connection->front->heap, connection->listener);
    connection->listener = NULL;
}

/* ---- pushes ---- */

/* Would so many bytes more be too many? */
static bool is_too_slow(struct connection *connection, size_t size)
{
    const struct front *front = connection->front;
    const struct push_limit *limit = &front->listening.limits[LIMIT_PUBSUB];
    struct listener *listener = connection->listener;
    uint64_t unsent = connection_backlog(connection) + listener->deferred.size;
    if (unsent + size > connection->output_bytes_max)
        return true;
    if (!listener_only_hears(connection))
        return false;
    if (!listener->lags || unsent < limit->soft_bytes)
        listener->lags_ns = front->now_ns;
    listener->lags = limit->soft_bytes != 0 && unsent + size >= limit->soft_bytes;
    return (limit->hard_bytes != 0 && unsent + size >= limit->hard_bytes) ||
           (uint64_t)((front->now_ns - listener->lags_ns) / NS_PER_S) > limit->soft_s;
}

void listener_push(struct connection *connection, struct span value)
{
    struct listener *listener = connection->listener;
    if (connection_closing(connection))
        return;
    bool fits = value.size > 0 && resp_value_size(value) == value.size &&
                (listener == NULL || !is_too_slow(connection, value.size));
    if (fits && (listener == NULL || !listener->defers)) {
        connection_push(connection, value);
    } else if (!fits || !reserve_allows_output(connection, listener->deferred.size + value.size) ||
               !buffer_append(&listener->deferred, value.data, value.size)) {
        connection_break_slow(connection);
    } else {
        reserve_recount(connection);
    }
}

void listener_defer(struct connection *connection, uint32_t sequence)
{
    struct listener *listener = connection->listener;
    if (listener == NULL)
        return;
    if (!listener->defers || sequence - connection->head > listener->behind - connection->head)
        listener->behind = sequence;
    listener->defers = true;
}

void listener_release(struct connection *connection)
{
    struct listener *listener = connection->listener;
    if (listener == NULL)
        return;
    for (struct span rest = buffer_span(&listener->deferred); rest.size > 0 && !connection->broken;) {
        size_t size = resp_value_size(rest);
        connection_push(connection, span_of(rest.data, size));
        rest = span_of(rest.data + size, rest.size - size);
    }
    buffer_free(&listener->deferred);
    listener->defers = false;
    reserve_recount(connection);
}

void listener_answered(struct connection *connection)
{
    struct listener *listener = connection->listener;
    if (listener->defers && listener->behind + 1 == connection->head)
        listener_release(connection);
    listener->changing &= connection_unanswered(connection) > 0;
    if (!listener->changing && listener->counts[AUDIENCE_SUBSCRIBERS] > 0 && !listener_subscribes(connection)) {
        listener_leave_all(connection, AUDIENCE_SUBSCRIBERS);
        if (!connection->may_get_pushes)
            front_untie(connection); /* else it would be closed with those who have missed something */
    }
}

/* ---- for CLIENT LIST and INFO ---- */

void listener_print_flags(const struct connection *connection, struct buffer *out)
{
    unsigned flags = listener_tracking(connection).flags;
    front_print(out, "%s%s%s%s%s", listener_count(connection, AUDIENCE_MONITORS) > 0 ? "O" : "",
                listener_subscribes(connection) ? "P" : "", flags != 0 ? "t" : "",
                (flags & TRACKING_BROKEN) != 0 ? "R" : "", (flags & TRACKING_BCAST) != 0 ? "B" : "");
}

void listening_print_clients(const struct front *front, struct buffer *out)
{
    front_print(out, "tracking_clients:%llu\r\npubsub_clients:%llu\r\n",
                (unsigned long long)audience_count(&front->listening.audiences[AUDIENCE_TRACKERS]),
                (unsigned long long)audience_count(&front->listening.audiences[AUDIENCE_SUBSCRIBERS]));
}

void listening_print_stats(const struct front *front, struct buffer *out)
{
    static const char *const fields[] = {"pubsub_channels", "pubsub_patterns", "pubsubshard_channels",
                                         "tracking_total_prefixes"};
    const struct listening *listening = &front->listening;
    for (unsigned kind = 0; kind <= AUDIENCE_PREFIXES; kind++)
        front_print(out, "%s:%llu\r\n", fields[kind], (unsigned long long)listening->audiences[kind].name_count);
    front_print(out, "tracking_total_keys:%llu\r\ntracking_total_items:%llu\r\n",
                (unsigned long long)listening->keys.name_count, (unsigned long long)audience_count(&listening->keys));
}
