/* Datagrams and turns of a station's message logging, and the door to the program (logging_internal.h). */
#include "base/error.h"
#include "lib/group/logging_internal.h"

enum { HANDLED_A_BEAT = 64 }; /* the host is told of only one in so many messages, since it then reads its clock */

/* ---- the door ---- */

static void post(void *context, uint32_t to, enum logger_packet_type type, const struct logger_packet *packet,
                 struct span data)
{
    struct lockstep_logging *logging = context;
    struct lockstep_station *station = logging->station;
    uint8_t sealed[HEADER_SIZE] = {0}, head[MESSAGE_HEAD_SIZE_MAX];
    struct span parts[STATION_DATAGRAM_PARTS] = {span_of(sealed, sizeof sealed)};
    (void)data;
    parts[1] = span_of(head, message_encode(&logger_packet_types[type], packet, head, &parts[2]));
    station_seal(station, CALLS_SLOT, (uint16_t)type, logging->group, parts[1], parts[2], sealed);
    station->door.send(station->door.context, &station->nodes[to], 1, parts);
    station->counts.datagrams_sent++;
}

static void begin_write(void *context, struct buffer *frame, bool anew)
{
    struct lockstep_logging *logging = context;
    journal_seal(frame);
    if (logging->logger.phase != LOGGER_OPENING) /* lockstep_logging_open waits for the first one itself */
        logging->station->door.journals->begin(logging->file, buffer_span(frame), anew);
}

static void called_back(struct lockstep_station *station)
{
    if (++station->callbacks % HANDLED_A_BEAT == 0 && station->door.delivered != NULL)
        station->door.delivered(station->door.context);
}

static void handle(void *context, uint32_t from, struct span message)
{
    struct lockstep_logging *logging = context;
    uint32_t sender = from < logging->logger.options.count ? logging->station->nodes[from] : 0;
    logging->options.handle(logging->options.context,
                            &(struct lockstep_delivery){logging, sender, message.data, message.size});
    called_back(logging->station);
}

/* The data of the task that calls `save` or `restore`. */
struct state_call {
    const struct lockstep_logging_options *options;
    struct lockstep_state *saved; /* NULL for `restore` */
    struct span restored;
};

static void call_with_state(struct task *task)
{
    const struct state_call *call = task_data(task);
    const struct lockstep_logging_options *options = call->options;
    if (call->saved != NULL)
        options->save(options->context, call->saved);
    else
        options->restore(options->context, call->restored.size > 0 ? (const void *)call->restored.data : "",
                         call->restored.size);
}

/* Within a turn, the station goes on working during the call. False: it has failed for lack of memory. */
static bool run_state_call(struct lockstep_logging *logging, struct lockstep_state *saved, struct span restored)
{
    static const struct task_kind kind = {.call = call_with_state};
    struct task *task = task_make(logging->station, NULL, &kind, sizeof(struct state_call));
    if (task == NULL)
        return false;
    *(struct state_call *)task_data(task) = (struct state_call){&logging->options, saved, restored};
    task->slow = logging->in_turn ? SLOW_CHECKPOINT : SLOW_NONE;
    backlog_run_now(task);
    logging->due = true; /* a write may have ended meanwhile */
    return true;
}

static bool save(void *context, struct buffer *out)
{
    struct lockstep_logging *logging = context;
    struct lockstep_state state = {.station = logging->station};
    bool is_whole = run_state_call(logging, &state, (struct span){0}) && !state.lost;
    uint8_t *room = is_whole ? buffer_grow(out, state.size) : NULL;
    if (room != NULL)
        state_read(&state, room, state.size);
    state_free(&state);
    return room != NULL;
}

static void restore(void *context, struct span state)
{
    struct lockstep_logging *logging = context;
    if (!run_state_call(logging, NULL, state))
        logging->logger.failure = LOGGER_NO_MEMORY; /* so nothing is replayed on the old state */
}

static bool emit(void *context, uint64_t number, struct span output)
{
    struct lockstep_logging *logging = context;
    called_back(logging->station);
    return logging->options.output(logging->options.context, number, output.data, output.size) == 0;
}

static bool settle(void *context)
{
    struct lockstep_logging *logging = context;
    return logging->options.flush == NULL || logging->options.flush(logging->options.context) == 0;
}

struct logger_door logging_door(struct lockstep_logging *logging)
{
    return (struct logger_door){logging, post, begin_write, handle, save, restore, emit, settle, NULL};
}

/* ---- datagrams and turns ---- */

bool logging_receive(struct lockstep_station *station, const struct header *header, const uint8_t *body)
{
    struct lockstep_logging *logging = station->logging;
    while (logging != NULL && logging->group != header->position)
        logging = logging->next;
    if (logging == NULL)
        return true;
    struct logger_packet packet;
    return header->type < LOGGER_PACKET_TYPES &&
           message_decode(&logger_packet_types[header->type], span_of(body, header->length), &packet) &&
           logger_receive(&logging->logger, (uint32_t)spec_member_place(&station->spec, header->sender), &packet);
}

static const char *const failures[] = {
    [LOGGER_NO_MEMORY] = "the station has run out of memory; raise memory_bytes_max",
    [LOGGER_OUTDATED] = "the other processes know a later state than options.data of its message logging holds; put "
                        "back its latest directory, or start all processes with empty ones",
    [LOGGER_ORPHANED] = "another process has received messages that replay did not send again; the handler is not "
                        "deterministic, or options.data of its message logging is not its latest directory",
    [LOGGER_DIVERGED] = "replay got other messages than its log describes; a sender's handler is not deterministic",
    [LOGGER_UNLIKE] = "another process of its message logging has another options.scheme or at_receiver; give all the "
                      "same",
};

static void end_write(struct lockstep_logging *logging)
{
    struct lockstep_station *station = logging->station;
    int error = OK;
    if (!logging->logger.writing || !station->door.journals->ended(logging->file, &error))
        return;
    if (error == OK)
        logger_written(&logging->logger);
    else if (error == ERROR_NO_SPACE)
        station_fail(station,
                     "the disk with options.data of its message logging is full; make room, and start it again");
    else
        station_fail(station,
                     "options.data of its message logging cannot be written; see to the disk, and start it again");
}

/* Dispatching returns as after a callback when there is room again, and when all work is done. */
static void tell_program(struct lockstep_logging *logging)
{
    bool idle = logger_is_idle(&logging->logger);
    logging->station->callbacks += idle && !logging->was_idle;
    logging->was_idle = idle;
    if (!logging->refused || !logger_has_room(&logging->logger))
        return;
    logging->refused = false;
    logging->station->callbacks++;
    if (logging->options.room != NULL)
        logging->options.room(logging->options.context);
}

static void turn(struct lockstep_logging *logging)
{
    struct lockstep_station *station = logging->station;
    struct logger *logger = &logging->logger;
    end_write(logging);
    if (station->failure != NULL)
        return;
    if (logging->tick_ns <= station->now_ns) {
        logging->tick_ns = INT64_MAX;
        logger_tick(logger);
    }
    logging->due = false;
    logging->in_turn = true;
    if (logger_turn(logger))
        logging->due = true;
    logging->in_turn = false;
    if (logger->failure != LOGGER_SOUND)
        station_fail(station, failures[logger->failure]);
    else
        tell_program(logging);
    if (logging->tick_ns == INT64_MAX && logger_is_waiting(logger))
        logging->tick_ns = station->now_ns + station_heartbeat_ns(station);
}

void logging_turn(struct lockstep_station *station)
{
    for (struct lockstep_logging *each = station->logging; each != NULL && station->failure == NULL; each = each->next)
        turn(each);
}

int64_t logging_next_ns(const struct lockstep_station *station)
{
    int64_t next_ns = INT64_MAX;
    for (const struct lockstep_logging *each = station->logging; each != NULL; each = each->next) {
        int64_t due_ns = each->due ? station->now_ns : each->tick_ns;
        next_ns = due_ns < next_ns ? due_ns : next_ns;
    }
    return next_ns;
}

bool logging_is_idle(const struct lockstep_station *station)
{
    for (const struct lockstep_logging *each = station->logging; each != NULL; each = each->next)
        if (!logger_is_idle(&each->logger))
            return false;
    return true;
}

/* ---- what the program asks ---- */

static int take_input(struct lockstep_logging *logging, struct span message)
{
    if (logging->station->failure != NULL || logging->logger.failure != LOGGER_SOUND)
        return ERROR_CLOSED;
    if (logging->logger.handling)
        return ERROR_INVALID;
    if (!logger_has_room(&logging->logger)) {
        logging->refused = true;
        return ERROR_BUSY;
    }
    logger_input(&logging->logger, message);
    logging->due = true;
    logging->was_idle = false;
    station_wake(logging->station);
    return logging->logger.failure == LOGGER_SOUND ? OK : ERROR_CLOSED;
}

int lockstep_logging_input(struct lockstep_logging *logging, const void *data, size_t size)
{
    if (size > LOCKSTEP_MESSAGE_BYTES_MAX)
        return ERROR_TOO_LARGE;
    if (size > 0 && data == NULL)
        return ERROR_INVALID;
    if (!logging->station->shared && logging->station->backlog.slow == NULL) /* so no other thread is there */
        return take_input(logging, span_of(data, size));
    station_enter(logging->station);
    int error = take_input(logging, span_of(data, size));
    station_exit(logging->station);
    return error;
}

/* This and the next need no lock, since the handler runs under it. */
int lockstep_logging_send(struct lockstep_logging *logging, uint32_t station, const void *data, size_t size)
{
    int place = spec_member_place(&logging->station->spec, station);
    if (place < 0 || !logging->logger.handling || (size > 0 && data == NULL))
        return ERROR_INVALID;
    if (size > LOCKSTEP_MESSAGE_BYTES_MAX)
        return ERROR_TOO_LARGE;
    logger_send(&logging->logger, (uint32_t)place, span_of(data, size));
    return OK;
}

int lockstep_logging_output(struct lockstep_logging *logging, const void *data, size_t size)
{
    if (logging->options.output == NULL || !logging->logger.handling || (size > 0 && data == NULL))
        return ERROR_INVALID;
    if (size > LOCKSTEP_MESSAGE_BYTES_MAX)
        return ERROR_TOO_LARGE;
    logger_output(&logging->logger, span_of(data, size));
    return OK;
}

void lockstep_logging_status(struct lockstep_logging *logging, struct lockstep_logging_status *out)
{
    const struct logger *logger = &logging->logger;
    station_enter(logging->station);
    *out = (struct lockstep_logging_status){
        .inputs = logger->inputs,
        .inputs_durable = logger->inputs_durable,
        .outputs = logger->emitted,
        .recovering = !logger_is_current(logger),
        .idle = logger_is_idle(logger),
        .memory_bytes = logger_bytes(logger),
        .handled = logger->counts.delivered,
        .replayed = logger->counts.replayed,
        .rollbacks = logger->counts.rollbacks,
        .writes = logger->counts.writes,
        .written_bytes = logger->counts.written_bytes,
    };
    for (uint32_t place = 0; place < logger->options.count; place++)
        if (place != logger->options.self && logger->peers[place].phase == LOGGER_OPENING)
            out->awaited[out->awaited_count++] = logging->station->nodes[place];
    station_exit(logging->station);
}
