/* The front (front.h): making one, and its turns, in which what has stopped goes on.
 *
 * A connection stops parsing (it *stalls*) when its next command must wait (park.h). What was received of it is kept,
 * and the host is asked not to read much more. front_turn lets those go on that the node has room for now, in the order
 * in which they found none, and then those whose wait has ended (LIST_RUNNABLE).
 * Nothing here waits, and nothing looks at all connections but the commands that list them; the sweep that finds idle
 * ones looks at a few a turn. */
#include "front/resp/core/front.h"

#include "front/resp/core/front_parts.h"

enum { PIECES_KEPT_MAX = 4096 }; /* places of arguments that are kept for the next use */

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
    _Static_assert(2 * FRONT_CLIENTS_MAX <= FRONT_PLACES_MAX, "there are places for closed connections too");
    options->clients_max = (uint32_t)bounded(options->clients_max, 1, FRONT_CLIENTS_MAX);
    front->limits = (struct request_limits){
        .value_bytes_max = bounded(options->value_bytes_max, 1, UINT32_MAX / 2),
        .query_bytes_max = bounded(options->query_bytes_max, 1024, UINT32_MAX / 4 * 3),
        .arguments_max = FRONT_ARGUMENTS_MAX,
    };
}

struct front *front_create(struct heap *heap, struct node *node, const struct front_options *options)
{
    struct front *front = front_parts_allocate(heap);
    if (front == NULL)
        return NULL;
    front->node = node;
    front->options = *options;
    front->plain_of = front_plain_of;
    front->control_of = front_control_of;
    front->dispatch = front_dispatch;
    options_bound(front);
    front->now_ns = front->started_ns = options->now_ns;
    front->wall_ns = options->wall_ns;
    front->free_place = UINT32_MAX;
    access_init(&front->access, &(struct access_setup){.heap = heap,
                                                       .node = node,
                                                       .door = options->number,
                                                       .users = &front->rights.users,
                                                       .now_ns = options->now_ns,
                                                       .clock_ns = options->host.clock_ns,
                                                       .clock_context = options->host.context});
    park_init(front);
    reserve_init(front);
    resp_scratch_init(&front->parse, heap);
    buffer_init(&front->value, heap);
    buffer_init(&front->text, heap);
    buffer_init(&front->other, heap);
    front->door = (struct node_door){.context = front,
                                     .number = options->number,
                                     .answer = front_answer,
                                     .ordered = front_ordered,
                                     .waits = outage_request_waits};
    bool ready = true;
    FOR_FRONT_PARTS_WITH(init, ready &= part->init(front));
    if (!ready) {
        front_destroy(front);
        return NULL;
    }
    node_set_door(node, &front->door);
    return front;
}

struct front *front_create_checker(struct heap *heap, const struct front_options *options)
{
    struct front *front = front_parts_allocate(heap);
    if (front == NULL)
        return NULL;
    front->options = *options;
    front->access.command_bytes_max = UINT64_MAX;
    buffer_init(&front->rights.named, heap);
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
    FOR_FRONT_PARTS_WITH(free, part->free(front));
    resp_scratch_free(&front->parse);
    buffer_free(&front->value);
    buffer_free(&front->text);
    buffer_free(&front->other);
    access_free(&front->access);
    heap_free(front->heap, front->places);
    heap_free(front->heap, front);
}

/* ---- going on ---- */

/* A connection whose kind of request has no room keeps its place, and stops those behind it, so none is overtaken for
 * ever. */
static void resume_with_room(struct front *front)
{
    const struct connection *passed = NULL;
    while (front->parked.of[PARK_ROOM].count > 0) {
        bool goes_on = passed != NULL && is_parked(passed, PARK_ROOM); /* a command may have killed it */
        struct connection *connection = goes_on ? park_behind(passed, PARK_ROOM) : park_first(front, PARK_ROOM);
        if (connection != NULL && !connection->stall.reason->is_held_up(connection)) {
            connection->active_ns = front->now_ns; /* it was not read while it waited */
            front_resume(connection);
        } else if (connection != NULL && connection->stall.reason->lets_others_pass) {
            passed = connection;
        } else {
            return;
        }
    }
}

/* Those that found no room go first: they have waited longest. */
static void resume_all(struct front *front)
{
    struct connection *connection;
    resume_with_room(front);
    while ((connection = connection_list_take(front, LIST_RUNNABLE)) != NULL)
        front_resume(connection);
}

static void resume_with_memory(struct connection *connection)
{
    connection_tell_parts(connection, CONNECTION_HAS_MEMORY);
    if (connection->stall.reason == &for_reserve && !connection->broken)
        front_resume(connection);
}

bool front_turn(struct front *front, int64_t now_ns, int64_t wall_ns)
{
    front->last_turn_ns = front->now_ns;
    front->now_ns = now_ns;
    front->wall_ns = wall_ns;
    front->requested = front->access.handed_in;
    access_begin_turn(&front->access, now_ns);
    front_parts_wake_due(front);
    front_parts_turn(front, PHASE_LOOKS);
    front_parts_turn(front, PHASE_ASKS);
    reserve_turn(front, resume_with_memory);
    ask_turn(&front->access);
    park_turn(front);
    front_parts_turn(front, PHASE_SUBMITS);
    resume_all(front);
    front_parts_turn(front, PHASE_ENDS);
    front_shrink_scratch(front);
    if (front->parse.capacity > PIECES_KEPT_MAX)
        resp_scratch_free(&front->parse);
    return front->access.handed_in;
}

int64_t front_next_timer_ns(const struct front *front)
{
    if (front->queues[LIST_RUNNABLE].first != NULL)
        return front->now_ns; /* its answers have left since the turn */
    int64_t next_ns = front_earlier_ns(reserve_next_ns(front), ask_next_ns(&front->access));
    return front_earlier_ns(next_ns, front_earlier_ns(park_next_ns(front), front_parts_next_ns(front)));
}

static struct connection *take_for_host(struct front *front, enum connection_list list)
{
    struct connection *connection;
    while ((connection = connection_list_take(front, list)) != NULL && connection->of_route)
        ;
    return connection;
}

struct connection *front_next_ready(struct front *front)
{
    return take_for_host(front, LIST_READY);
}

struct connection *front_next_resumed(struct front *front)
{
    return take_for_host(front, LIST_RESUMED);
}

const struct front_counters *front_counters(const struct front *front)
{
    return &front->counters;
}
