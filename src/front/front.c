/* The front (front.h): connections come, bring bytes, and go; what stopped goes on.
 *
 * A connection stops parsing (it *stalls*) when its next command must wait: for its own unanswered requests, or for
 * room in the node's window. What was received of it is kept, the host is asked not to read more, and a connection that can
 * go on is in one of two lists, which front_turn works off: RUNNABLE, whose own answers have come, and ROOM, in the
 * order in which they found the window full. Nothing here waits, and nothing looks at all connections but the commands
 * that list them; the sweep that finds idle ones looks at a few a turn. */
#include "front/front.h"

#include <stdio.h>

#include "base/array.h"
#include "base/panic.h"
#include "base/time.h"
#include "front/front_internal.h"
#include "front/topics/topics.h"
#include "front/front_trial.h"
#include "front/members/membership.h"
#include "front/tx/tx.h"

enum {
    SWEEP_PLACES = 16,          /* connections looked at in a turn */
    SCRATCH_KEPT_MAX = 1 << 20, /* bytes of a shared buffer that are kept for the next use */
    PIECES_KEPT_MAX = 4096,     /* the same for the places of arguments */
    SLOWLOG_LEN = 128,
    CLIENT_ID_BITS = 48, /* above them stands the number of the front */
};
static const int64_t SLOWLOG_SLOWER_NS = 10 * NS_PER_MS;
static const int64_t IDLE_NS = 2 * NS_PER_S;            /* then memory is given back */
static const int64_t TIMEOUT_LOOK_NS = 100 * NS_PER_MS; /* how often the sweep looks for idle clients */

const char front_full_error[] = "-ERR max number of clients reached\r\n";

void front_options_default(struct front_options *out)
{
    *out = (struct front_options){
        .clients_max = 10000,
        .value_bytes_max = UINT64_C(64) << 20,
        .query_bytes_max = UINT64_C(65) << 20,
        .output_bytes_max = UINT64_C(256) << 20,
        .pipeline_max = 1024,
    };
}

static uint64_t bounded(uint64_t value, uint64_t low, uint64_t high)
{
    return value < low ? low : value > high ? high : value;
}

static void options_bound(struct front *front)
{
    struct front_options *options = &front->options;
    /* A sequence number in a cookie has 24 bits, a place 20, and an argument's place in its command 32. */
    options->pipeline_max = (uint32_t)bounded(options->pipeline_max, 1, 1 << 20);
    options->clients_max = (uint32_t)bounded(options->clients_max, 1, FRONT_PLACES_MAX / 2);
    front->limits = (struct resp_limits){
        .value_bytes_max = bounded(options->value_bytes_max, 1, UINT32_MAX / 2),
        .query_bytes_max = bounded(options->query_bytes_max, 1024, UINT32_MAX / 4 * 3),
        .arguments_max = FRONT_ARGUMENTS_MAX,
    };
}

struct front *front_create(struct heap *heap, struct node *node, const struct front_options *options)
{
    struct front *front = heap_alloc_zero(heap, sizeof *front);
    if (front == NULL)
        return NULL;
    front->heap = heap;
    front->node = node;
    front->options = *options;
    options_bound(front);
    front->now_ns = front->started_ns = options->now_ns;
    front->wall_ns = options->wall_ns;
    front->free_place = UINT32_MAX;
    front->command_bytes_max = UINT64_MAX;
    struct node_group_status status;
    if (node_group_status(node, 0, &status) && status.spec->tuning.command_bytes_max > 0)
        front->command_bytes_max = status.spec->tuning.command_bytes_max;
    if (!outside_init(front) || !rights_init(front)) {
        outside_free(front);
        heap_free(heap, front);
        return NULL;
    }
    reserve_init(front);
    front_stats_init(front);
    listening_init(front);
    front->slowlog = (struct slowlog){.count_max = SLOWLOG_LEN, .slower_ns = SLOWLOG_SLOWER_NS};
    resp_scratch_init(&front->parse, heap);
    buffer_init(&front->value, heap);
    buffer_init(&front->text, heap);
    buffer_init(&front->other, heap);
    front->next_client_id = (uint64_t)options->number << CLIENT_ID_BITS;
    front->door = (struct node_door){.context = front,
                                     .number = options->number,
                                     .answer = front_answer,
                                     .ordered = front_ordered,
                                     .tied = front_tied,
                                     .tally = front_script_tally(front),
                                     .topics = &topic_door,
                                     .noticed = listen_noticed};
    node_set_door(node, &front->door);
    return front;
}

void front_destroy(struct front *front)
{
    for (uint32_t place = 0; place < front->place_count; place++) {
        struct connection *connection = front->places[place].connection;
        if (connection != NULL) {
            connection->pending = 0; /* the node goes too, and answers nobody any more */
            connection->tie = 0;
            connection_free(connection);
        }
    }
    tx_free_all(front);
    outside_free(front);
    front_slowlog_trim(front, 0);
    front_histograms_free(front);
    listening_free(front);
    rights_free(front);
    resp_scratch_free(&front->parse);
    buffer_free(&front->value);
    buffer_free(&front->text);
    buffer_free(&front->other);
    heap_free(front->heap, front->leaving.groups);
    heap_free(front->heap, front->handover.marks);
    heap_free(front->heap, front->places);
    heap_free(front->heap, front);
}

/* ---- accepting ---- */

/* A free place; UINT32_MAX when there is none. */
static uint32_t place_take(struct front *front)
{
    uint32_t place = front->free_place;
    if (place != UINT32_MAX) {
        front->free_place = front->places[place].next_free;
        return place;
    }
    if (front->place_count == FRONT_PLACES_MAX)
        return UINT32_MAX;
    if (!array_reserve(front->heap, &front->places, &front->place_capacity, front->place_count + 1))
        return UINT32_MAX;
    front->places[front->place_count] = (struct connection_place){0};
    return front->place_count++;
}

static char *text_copy(struct heap *heap, const char *text)
{
    size_t size = text == NULL ? 0 : strlen(text);
    char *copy = heap_alloc(heap, size + 1);
    if (copy != NULL) {
        if (size > 0)
            memcpy(copy, text, size);
        copy[size] = '\0';
    }
    return copy;
}

static struct connection *connection_create(struct front *front)
{
    struct connection *connection = heap_alloc_zero(front->heap, sizeof *connection);
    if (connection == NULL)
        return NULL;
    uint32_t place = place_take(front);
    if (place == UINT32_MAX) {
        heap_free(front->heap, connection);
        return NULL;
    }
    struct connection_place *entry = &front->places[place];
    entry->connection = connection;
    entry->generation = entry->generation >= FRONT_GENERATION_MAX ? 1 : entry->generation + 1; /* never 0: nor is a
                                                                                                  cookie */
    connection->front = front;
    connection->place = place;
    connection->generation = entry->generation;
    resp_parser_init(&connection->parser, front->heap);
    buffer_init(&connection->output, front->heap);
    buffer_init(&connection->blocking, front->heap);
    buffer_init(&connection->withdrawn, front->heap);
    front_login_begin(connection);
    return connection;
}

struct connection *front_accept(struct front *front, const char *peer, const char *local, void *host_data)
{
    struct connection *connection =
        front->counters.clients < front->options.clients_max ? connection_create(front) : NULL;
    if (connection == NULL) {
        front->counters.refused_connections++;
        return NULL;
    }
    connection->host_data = host_data;
    connection->peer = text_copy(front->heap, peer);
    connection->local = text_copy(front->heap, local);
    if (connection->peer == NULL || connection->local == NULL) {
        connection_free(connection);
        front->counters.refused_connections++;
        return NULL;
    }
    connection->id = ++front->next_client_id;
    if (front_leaves(front))
        connection->lacks |= LACKS_SEAT;
    connection->created_ns = connection->active_ns = front->now_ns;
    front->counters.clients++;
    front->counters.connections++;
    limits_check_address(connection);
    return connection;
}

void front_disconnected(struct front *front, struct connection *connection)
{
    invariant(!connection->gone, "a connection is gone once");
    connection->gone = true;
    connection_break(connection);
    front_multi_free(connection);
    for (int list = 0; list < LIST_COUNT; list++)
        connection_list_remove(connection, (enum connection_list)list);
    front->counters.clients--;
    if (connection->pending == 0)
        connection_free(connection);
}

/* ---- receiving ---- */

static void protocol_error(struct front *front, struct connection *connection)
{
    front->counters.protocol_errors++;
    front->counters.over_limit[USER_REQUEST] += front->parse.over_limit;
    front->parse.over_limit = false;
    buffer_clear(&front->value);
    (void)reply_error(&front->value, front->parse.why);
    connection_answer_new(connection, buffer_span(&front->value));
    connection_end(connection);
}

/* Executes what is whole, of what is kept and then of `input`, until nothing is or the connection stops. `input` begins
 * with the commands of so many previews; returns how many of them it took. */
static uint32_t process(struct front *front, struct connection *connection, struct span input,
                        const struct preview *previews, uint32_t count)
{
    uint32_t taken = 0;
    while (!connection->ending && connection->stall == STALL_NONE) {
        if (front->handover.leaves && connection->errand == NULL) {
            front_stall(connection, STALL_HANDOVER);
            break;
        }
        struct preview parsed;
        const struct preview *preview = &parsed;
        enum resp_status status = RESP_COMMAND;
        if (taken < count && resp_parser_agrees(&connection->parser, connection->limits, &previews[taken].words)) {
            preview = &previews[taken++];
        } else {
            count = 0;
            status = resp_parser_next(&connection->parser, &front->parse, connection->limits, &input, &parsed.words);
            if (status == RESP_COMMAND)
                preview_begin(&parsed);
        }
        if (status == RESP_MORE)
            break;
        if (status == RESP_BAD) {
            protocol_error(front, connection);
            break;
        }
        if (status == RESP_COMMAND && front_execute(front, connection, preview) == FRONT_STALL)
            break;
        if (!connection->broken)
            resp_parser_advance(&connection->parser, &input, preview->words.size);
    }
    if (connection->ending)
        resp_parser_free(&connection->parser);
    else if (input.size > 0 && !resp_parser_keep(&connection->parser, input))
        connection_break(connection);
    reserve_check_input(connection);
    return taken;
}

static void scratch_shrink(struct buffer *buffer)
{
    if (buffer->capacity > SCRATCH_KEPT_MAX)
        buffer_free(buffer);
}

static void scratches_shrink(struct front *front)
{
    scratch_shrink(&front->value);
    scratch_shrink(&front->text);
    scratch_shrink(&front->other);
}

/* Its input may hold a subscription, for which publishers must wait (listen/listen_order.c). */
static void note_stalled(struct connection *connection)
{
    connection_list_add(connection, LIST_STALLED);
    connection->front->listening.order.keyspace = true;
}

static uint32_t receive(struct front *front, struct connection *connection, struct span bytes,
                        const struct preview *previews, uint32_t count)
{
    front->counters.bytes_in += bytes.size;
    connection->bytes_in += bytes.size;
    connection->active_ns = front->now_ns;
    if (connection->ending)
        return 0;
    if (connection->stall != STALL_NONE) {
        if (!resp_parser_keep(&connection->parser, bytes))
            connection_break(connection);
        connection->told_full = true; /* with these bytes the host may stop reading */
        note_stalled(connection);
        limits_check_input(connection);
        reserve_check_input(connection);
        return 0;
    }
    uint32_t taken = process(front, connection, bytes, previews, count);
    scratches_shrink(front);
    if (front->rights.memory.limit != 0)
        limits_check_memory(front);
    return taken;
}

void front_receive(struct front *front, struct connection *connection, const uint8_t *bytes, size_t size)
{
    (void)receive(front, connection, span_of(bytes, size), NULL, 0);
}

uint32_t front_receive_previewed(struct front *front, struct connection *connection, struct span bytes,
                                 const struct previews *previews)
{
    return receive(front, connection, bytes, previews->list, previews->count);
}

void connection_input_over(struct connection *connection)
{
    connection->over = true;
    /* Commands of it that wait are still executed; but nobody can tell whether who waits at a service is gone. */
    if (connection->stall == STALL_NONE || connection_paused(connection) || connection->held || connection->asks_again)
        connection_end(connection);
}

/* ---- going on ---- */

enum front_outcome front_stall(struct connection *connection, enum stall stall)
{
    connection->stall = (uint8_t)stall;
    connection->told_full = true;
    note_stalled(connection);
    if (stall == STALL_ROOM_READ || stall == STALL_ROOM_UPDATE)
        connection_list_add(connection, LIST_ROOM);
    return FRONT_STALL;
}

void front_unstall(struct connection *connection)
{
    bool free = false;
    switch ((enum stall)connection->stall) {
    case STALL_NONE:
    case STALL_HANDOVER:
    case STALL_TIME:
    case STALL_USERS:
    case STALL_MEMORY:
    case STALL_SUBSCRIBERS:
    case STALL_ROOM_READ:
    case STALL_ROOM_UPDATE:
        return;
    case STALL_ORDER:
        free = connection->reads == 0;
        break;
    case STALL_PIPELINE:
        free = connection_unanswered(connection) <= connection->front->options.pipeline_max / 2;
        break;
    case STALL_BARRIER:
        free = connection_unanswered(connection) == 0;
        break;
    case STALL_OUTPUT:
        free = connection_ahead(connection) <= connection->front->reserve.ahead_max / 4;
        break;
    }
    if (free && !connection->ending)
        connection_list_add(connection, LIST_RUNNABLE);
}

void front_resume(struct connection *connection)
{
    connection->stall = STALL_NONE;
    connection->unread = false;
    (void)process(connection->front, connection, (struct span){0}, NULL, 0);
    if (connection->over && !connection->ending)
        connection_input_over(connection);
    if (connection->told_full && connection_wants_read(connection)) {
        connection->told_full = connection_paused(connection); /* its input may yet reach the limit */
        connection_list_add(connection, LIST_RESUMED);
    }
}

static bool has_room(const struct front *front, const struct connection *connection)
{
    return node_request_room(front->node, connection->stall_group, connection->stall == STALL_ROOM_READ);
}

/* Those that found no room go first: they have waited longest. A connection whose kind of request has no room keeps its
 * place, and stops those behind it, so none is overtaken for ever. */
static void resume_all(struct front *front)
{
    struct connection *connection;
    while ((connection = front->queues[LIST_ROOM].first) != NULL && has_room(front, connection)) {
        connection_list_remove(connection, LIST_ROOM);
        front_resume(connection);
    }
    while ((connection = connection_list_take(front, LIST_RUNNABLE)) != NULL)
        front_resume(connection);
}

static void sweep(struct front *front)
{
    for (uint32_t i = 0; i < SWEEP_PLACES && i < front->place_count; i++) {
        front->sweep_place = (front->sweep_place + 1) % front->place_count;
        struct connection *connection = front->places[front->sweep_place].connection;
        if (connection == NULL || connection->broken || connection->arrival != NULL)
            continue;
        int64_t idle_ns = front->now_ns - connection->active_ns;
        if (idle_ns > IDLE_NS)
            connection_shrink(connection);
        if (front->client_timeout_ns > 0 && idle_ns > front->client_timeout_ns && connection->stall != STALL_TIME &&
            connection_unanswered(connection) == 0 && !connection->may_get_pushes && !listener_only_hears(connection))
            connection_end(connection);
    }
}

void front_look_at_memory(struct front *front)
{
    enum node_memory memory = node_memory(front->node, front->options.memory_bytes_max);
    front->full = memory == MEMORY_FULL;
    front->memory_flags = front->full ? KV_FLAG_FULL : memory == MEMORY_EVICTS ? KV_FLAG_EVICT : 0;
}

bool front_turn(struct front *front, int64_t now_ns, int64_t wall_ns)
{
    front->now_ns = now_ns;
    front->wall_ns = wall_ns;
    bool requested = front->handed_in;
    front->handed_in = false;
    if (front->command_bytes_max >= COMMAND_BYTES_DEFAULT && front->command_bytes_max != UINT64_MAX)
        front->command_bytes_max = node_command_bytes_max(front->node);
    front_look_at_memory(front);
    front_rates_turn(front);
    rights_turn(front);
    front_wait_turn(front);
    front_upkeep_turn(front);
    front_leaving_turn(front);
    front_pause_turn(front);
    front_latency_turn(front);
    if (front->handover.arrives)
        handover_arrive_turn(front);
    trials_turn(front);
    reserve_turn(front);
    defer_turn(front);
    tx_turn(front, requested || front->handed_in);
    outside_turn(front);
    resume_all(front);
    if (front->handover.leaves)
        handover_leave_turn(front);
    listening_turn(front);
    sweep(front);
    limits_check_memory(front);
    scratches_shrink(front);
    if (front->parse.capacity > PIECES_KEPT_MAX)
        resp_scratch_free(&front->parse);
    return front->handed_in;
}

int64_t front_next_timer_ns(const struct front *front)
{
    if (front->queues[LIST_RUNNABLE].first != NULL)
        return front->now_ns; /* its answers have left since the turn */
    if (listen_keys_over(front))
        return front->now_ns;
    int64_t next = front_wait_next_ns(front);
    if (defer_next_ns(front) < next)
        next = defer_next_ns(front);
    if (reserve_next_ns(front) < next)
        next = reserve_next_ns(front);
    if (tx_next_ns(front) < next)
        next = tx_next_ns(front);
    if (outside_next_ns(front) < next)
        next = outside_next_ns(front);
    if (front->listening.order.round_end_ns != 0 && front->listening.order.round_end_ns < next)
        next = front->listening.order.round_end_ns;
    if (rights_next_ns(front) < next)
        next = rights_next_ns(front);
    if (front->queues[LIST_POSTPONED].first != NULL && front->wake_ns < next)
        next = front->wake_ns;
    if (front->handover.patience_ns != 0 && front->handover.patience_ns < next)
        next = front->handover.patience_ns;
    if (front->leaving.count > 0 && front->leaving.look_ns < next)
        next = front->leaving.look_ns;
    if (front->upkeep_ns > front->now_ns && front->upkeep_ns < next)
        next = front->upkeep_ns;
    if (front->client_timeout_ns > 0 && front->counters.clients > 0 && front->now_ns + TIMEOUT_LOOK_NS < next)
        next = front->now_ns + TIMEOUT_LOOK_NS;
    return next;
}

struct connection *front_next_ready(struct front *front)
{
    return connection_list_take(front, LIST_READY);
}

struct connection *front_next_resumed(struct front *front)
{
    return connection_list_take(front, LIST_RESUMED);
}

const struct front_counters *front_counters(const struct front *front)
{
    return &front->counters;
}
