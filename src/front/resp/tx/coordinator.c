/* The life of a coordinator, and its turns (coordinator.h). Answers come inside the node's turn, where nothing may be
 * handed in; so who has something to hand in is put in a list, for the front's turn. */
#include "front/resp/tx/coordinator.h"

#include "front/resp/tx/tx_loans.h"
#include "front/resp/tx/tx_state.h"
#include "upgrade/front_loans.h"

void coordinator_list(struct coordinator *coordinator)
{
    struct coordinators *all = &tx_of(coordinator->front)->coordinators;
    if (coordinator->listed)
        return;
    coordinator->listed = true;
    coordinator->next = NULL;
    *(all->first != NULL ? &all->last->next : &all->first) = coordinator;
    all->last = coordinator;
    front_wake(coordinator->front, FRONT_PART_tx);
}

struct lessons coordinator_no_lessons(struct heap *heap)
{
    return (struct lessons){.wanted.heap = heap, .refusals.heap = heap, .drive.keys.heap = heap};
}

struct coordinator *coordinator_create(struct connection *connection)
{
    struct front *front = connection->front;
    struct coordinator *coordinator = connection->coordinator = heap_alloc_zero(front->heap, sizeof *coordinator);
    if (coordinator != NULL) {
        connection_attend(connection, FRONT_PART_tx);
        coordinator->front = front;
        coordinator->connection = connection;
        buffer_init(&coordinator->reading.error, front->heap);
        buffer_init(&coordinator->whole, front->heap);
        coordinator->lacks_records = upgrade_lacks_records(front);
        coordinator->stages = (struct stages){.commands.heap = front->heap, .answers.heap = front->heap};
        coordinator->lessons = coordinator_no_lessons(front->heap);
        buffer_init(&coordinator->drive.scanned, front->heap);
        buffer_init(&coordinator->once.arguments, front->heap);
    }
    return coordinator;
}

static void destroy(struct coordinator *coordinator)
{
    for (uint32_t i = 0; i < coordinator->party_count; i++) {
        struct party *party = &coordinator->parties[i];
        buffer_free(&party->commands);
        buffer_free(&party->watched);
        buffer_free(&party->parcel);
        buffer_free(&party->answers);
        buffer_free(&party->versions);
    }
    loans_destroy(coordinator);
    heap_free(coordinator->front->heap, coordinator->parties);
    heap_free(coordinator->front->heap, coordinator->moves);
    heap_free(coordinator->front->heap, coordinator->routes);
    buffer_free(&coordinator->whole);
    buffer_free(&coordinator->stages.commands);
    buffer_free(&coordinator->stages.answers);
    buffer_free(&coordinator->lessons.wanted);
    buffer_free(&coordinator->lessons.refusals);
    buffer_free(&coordinator->lessons.drive.keys);
    buffer_free(&coordinator->reading.error);
    buffer_free(&coordinator->once.arguments);
    buffer_free(&coordinator->once.failure);
    heap_free(coordinator->front->heap, coordinator);
}

void tx_abandon(struct connection *connection)
{
    struct coordinator *coordinator = connection->coordinator;
    if (coordinator == NULL)
        return;
    coordinator_abort(coordinator);
    drive_free(coordinator);
    coordinator->job = JOB_NONE;
    coordinator->connection = NULL;
    connection->coordinator = NULL;
    coordinator_list(coordinator);
}

/* ---- turns ---- */

static bool has_move(const struct coordinator *coordinator)
{
    return coordinator->job != JOB_NONE && !coordinator->asks;
}

static bool has_room(const struct coordinator *coordinator, uint32_t party)
{
    return node_request_room(coordinator->front->node, coordinator->parties[party].group, false);
}

static void repeat(struct coordinator *aborted)
{
    struct front *front = aborted->front;
    struct connection *connection = aborted->connection;
    if (connection->stretch > 0)
        batch_note_conflict(connection);
    for (uint32_t i = 0; i < aborted->party_count; i++)
        front_watch_check_group(front, aborted->parties[i].group, aborted->whole.data, aborted->whole.size);
    tx_abandon(connection);
    const char *error = span_begin(connection, aborted->sequence, buffer_span(&aborted->whole), &aborted->lessons);
    if (error == NULL) {
        connection->coordinator->patience = aborted->patience;
        connection->coordinator->in_order = true;
        connection->coordinator->queues = aborted->queues;
        connection->coordinator->reading.active = false;
        drive_take_over(connection->coordinator, aborted);
        return;
    }
    const struct answer answer = {
        .kind = ANSWER_REFUSED, .bytes = span_string(error), .taken_ns = front->now_ns, .now_ns = front->now_ns};
    front_answer_for_node(front, aborted->cookie, &answer);
}

static void go_on(struct coordinator *coordinator, bool in_company)
{
    bool waits = false;
    if (coordinator->repeats && !coordinator->asks && coordinator->connection != NULL)
        repeat(coordinator);
    if (in_company && coordinator->outcome == TX_COMMIT)
        coordinator->retell_ns = 0;
    for (uint32_t i = 0; i < coordinator->party_count; i++) {
        if (coordinator->parties[i].untold && coordinator->retell_ns <= coordinator->front->now_ns &&
            has_room(coordinator, i))
            coordinator_tell(coordinator, &coordinator->parties[i]);
        waits |= coordinator->parties[i].untold || coordinator->parties[i].telling;
    }
    if (has_move(coordinator) && coordinator->patience.again_ns <= coordinator->front->now_ns &&
        has_room(coordinator, coordinator->moves[coordinator->move].party))
        coordinator_submit(coordinator);
    if (waits || has_move(coordinator))
        coordinator_list(coordinator);
    else if (coordinator->connection == NULL && !coordinator->listed)
        destroy(coordinator);
}

void tx_turn(struct front *front, bool requested)
{
    struct coordinator *at = tx_of(front)->coordinators.first;
    for (const struct coordinator *other = at; other != NULL && !requested; other = other->next)
        requested = has_move(other);
    tx_of(front)->coordinators.first = NULL;
    for (struct coordinator *next; at != NULL; at = next) {
        next = at->next;
        at->listed = false;
        go_on(at, requested);
    }
}

/* Room comes with an answer, and so with a turn. */
int64_t tx_next_ns(const struct front *front)
{
    int64_t next_ns = INT64_MAX;
    for (const struct coordinator *at = tx_of(front)->coordinators.first; at != NULL; at = at->next) {
        for (uint32_t i = 0; i < at->party_count; i++)
            if (at->parties[i].untold && at->retell_ns < next_ns && has_room(at, i))
                next_ns = at->retell_ns;
        if (has_move(at) && at->patience.again_ns < next_ns && has_room(at, at->moves[at->move].party))
            next_ns = at->patience.again_ns;
    }
    return next_ns < front->now_ns ? front->now_ns : next_ns;
}

void tx_free_all(struct front *front)
{
    for (struct coordinator *at = tx_of(front)->coordinators.first, *next; at != NULL; at = next) {
        next = at->next;
        destroy(at);
    }
}

void coordinator_run(struct coordinator *coordinator, enum job job, uint32_t sequence)
{
    struct front *front = coordinator->front;
    struct connection *connection = coordinator->connection;
    if (coordinator->id.node == 0)
        coordinator->id = (struct tx_id){node_id(front->node), node_incarnation(front->node),
                                         access_door_bits(&front->access) | ++tx_of(front)->coordinators.count};
    connection_slot(connection, sequence)->assured = true; /* it is put together from the answers of several steps */
    coordinator->job = job;
    coordinator->sequence = sequence;
    coordinator->cookie = connection_cookie(connection, sequence);
    /* Its moves travel one after the other, and so does the commit of a transaction that it may have to wait for. */
    int64_t travel_ns = (coordinator->move_count + 1) * node_travel_ns(front->node);
    coordinator->patience = await_begin(&front->access, node_request_timeout_ns(front->node) + travel_ns);
    connection->barrier = true;
    coordinator_list(coordinator);
}

enum front_outcome coordinator_start(struct coordinator *coordinator, enum job job)
{
    struct connection *connection = coordinator->connection;
    bool ok;
    uint32_t sequence = connection_slot_add(connection, SLOT_UPDATE, job == JOB_EXEC ? MEANING_EXEC : MEANING_WRITE,
                                            &ok);
    if (!ok) {
        connection_break(connection);
        return FRONT_DONE;
    }
    reserve_promise(connection, connection_slot(connection, sequence), reserve_share(connection));
    connection_slot(connection, sequence)->only_reads = job != JOB_EXEC && !coordinator->may_write;
    coordinator_run(coordinator, job, sequence);
    front_submitted(connection, coordinator->parties[coordinator->home].group, true);
    return FRONT_DONE;
}
