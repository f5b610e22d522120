/* Three processes of message logging, for calls_fuzz.c, which has the same journals and datagrams.
 *
 * The input's first byte chooses the options. Then come steps, each a byte that says what, a byte of size, and so many
 * bytes: input, a packet that arrives or is lost, the end of a write, a tick, or a crash. Pairs of a place and a value
 * may change a packet or a journal first. As long as none has been changed, no process may fail. */
#ifndef LOCKSTEP_FUZZ_LOGGER_FUZZING_H
#define LOCKSTEP_FUZZ_LOGGER_FUZZING_H

#include "base/error.h"
#include "base/panic.h"
#include "lib/protocol/logging/logger.h"

enum { LOGGERS = 3, FLYING_MAX = 32, LOGGER_BYTES = 120, HOPS_MAX = 6, LOGGER_STEPS_MAX = 200, TURNS_MAX = 8 };
enum logger_step { STEP_ARRIVE, STEP_CHANGE, STEP_LOSE, STEP_INPUT, STEP_WRITTEN, STEP_TICK, STEP_CRASH, STEP_SETTLE };

static struct fuzzed_logger {
    struct logger logger;
    struct buffer disk; /* frames, each behind its size */
    uint8_t state;
} loggers[LOGGERS];

static struct flying {
    uint32_t from, to;
    size_t size;
    uint8_t bytes[LOGGER_PACKET_HEAD_SIZE + LOGGER_BYTES];
} flying[FLYING_MAX];
static uint32_t flying_count;
static bool loggers_deceived;

static void logger_door_send(void *context, uint32_t to, enum logger_packet_type type,
                             const struct logger_packet *packet, struct span data)
{
    const struct fuzzed_logger *self = context;
    uint8_t head[MESSAGE_HEAD_SIZE_MAX];
    struct span tail;
    size_t size = message_encode(&logger_packet_types[type], packet, head, &tail);
    invariant(to < LOGGERS && data.size <= tail.size && size + tail.size <= sizeof flying->bytes, "a packet fits");
    if (flying_count == FLYING_MAX)
        return;
    struct flying *out = &flying[flying_count++];
    *out = (struct flying){self->logger.options.self, to, .size = size + tail.size};
    memcpy(out->bytes, head, size);
    if (tail.size > 0)
        memcpy(out->bytes + size, tail.data, tail.size);
}

static void logger_door_write(void *context, struct buffer *frame, bool anew)
{
    (void)context, (void)frame, (void)anew; /* the logger keeps both */
}

/* A message is passed on, a byte shorter, to a process that depends on all deliveries so far. */
static void logger_door_handle(void *context, uint32_t from, struct span message)
{
    struct fuzzed_logger *self = context;
    for (size_t i = 0; i < message.size; i++)
        self->state = (uint8_t)(self->state * 31u + message.data[i] + from);
    if (self->state % 4 == 0)
        logger_output(&self->logger, message);
    if (message.size > 0 && message.size <= HOPS_MAX)
        logger_send(&self->logger, self->state % LOGGERS, span_of(message.data, message.size - 1));
}

static bool logger_door_save(void *context, struct buffer *state)
{
    return buffer_append(state, &((struct fuzzed_logger *)context)->state, 1);
}

static void logger_door_restore(void *context, struct span state)
{
    ((struct fuzzed_logger *)context)->state = state.size > 0 ? state.data[0] : 0;
}

static bool logger_door_emit(void *context, uint64_t number, struct span output)
{
    (void)context;
    return (number + output.size) % 16 != 0 || flying_count % 2 == 0;
}

static void change_bytes(uint8_t *bytes, size_t size, struct span pairs)
{
    for (size_t i = 0; i + 2 <= pairs.size && size > 0; i += 2) {
        bytes[pairs.data[i] % size] = pairs.data[i + 1];
        loggers_deceived = true;
    }
}

/* It begins with an empty journal if its own is refused. */
static void start_logger(struct fuzzed_logger *self, struct logger_options options, struct span pairs)
{
    const struct logger_door door = {self,
                                     logger_door_send,
                                     logger_door_write,
                                     logger_door_handle,
                                     logger_door_save,
                                     logger_door_restore,
                                     .emit = logger_door_emit};
    self->state = 0;
    invariant(logger_init(&self->logger, self->disk.heap, &options, &door), "a process has room");
    for (size_t at = 0, size; at < self->disk.size; at += 8 + size, pairs.size = 0) {
        size = load_u64(self->disk.data + at);
        change_bytes(self->disk.data + at + 8, size, pairs);
        if (logger_restore(&self->logger, span_of(self->disk.data + at + 8, size)) == OK)
            continue;
        invariant(loggers_deceived, "a journal can be read");
        buffer_clear(&self->disk);
        logger_free(&self->logger);
        invariant(logger_init(&self->logger, self->disk.heap, &options, &door), "a process has room");
    }
    logger_start(&self->logger, 0, 0);
}

static void end_logger_write(struct fuzzed_logger *self)
{
    const struct buffer *frame = &self->logger.frame;
    if (!self->logger.writing)
        return;
    if (self->logger.writing_anew)
        buffer_clear(&self->disk);
    uint8_t *room = buffer_grow(&self->disk, 8 + frame->size);
    invariant(room != NULL, "a journal has room");
    store_u64(room, frame->size);
    memcpy(room + 8, frame->data, frame->size);
    logger_written(&self->logger);
}

static void land(uint32_t which, bool arrives, struct span pairs)
{
    if (flying_count == 0)
        return;
    struct flying taken = flying[which %= flying_count];
    struct logger_packet packet;
    memmove(flying + which, flying + which + 1, (--flying_count - which) * sizeof *flying);
    change_bytes(taken.bytes, taken.size, pairs);
    if (arrives && message_decode(logger_packet_types, span_of(taken.bytes, taken.size), &packet))
        invariant(logger_receive(&loggers[taken.to].logger, taken.from, &packet) || loggers_deceived,
                  "a packet makes sense");
}

static void turn_loggers(void)
{
    for (struct fuzzed_logger *each = loggers; each < loggers + LOGGERS; each++) {
        for (int turn = 0; turn < TURNS_MAX && logger_turn(&each->logger); turn++)
            continue;
        invariant(each->logger.failure == LOGGER_SOUND || loggers_deceived, "crashes and losses are survived");
    }
}

static void step_loggers(uint8_t what, struct span bytes)
{
    struct fuzzed_logger *self = &loggers[what / 8 % LOGGERS];
    struct logger_options options = self->logger.options;
    switch ((enum logger_step)(what % 8)) {
    case STEP_ARRIVE:
    case STEP_CHANGE:
    case STEP_LOSE:
        land(what / 8, what % 8 != STEP_LOSE, what % 8 == STEP_CHANGE ? bytes : span_of(NULL, 0));
        break;
    case STEP_INPUT:
        if (logger_has_room(&self->logger))
            logger_input(&self->logger, bytes);
        break;
    case STEP_WRITTEN:
        end_logger_write(self);
        break;
    case STEP_TICK:
        logger_tick(&self->logger);
        break;
    case STEP_CRASH: /* nothing is promised without a log, or to a source that does not repeat as it should */
        loggers_deceived |= options.scheme == LOGGER_NONE || options.source_repeats;
        logger_free(&self->logger);
        start_logger(self, options, bytes);
        break;
    case STEP_SETTLE:
        for (uint32_t left = flying_count; left > 0; left--)
            land(0, true, span_of(NULL, 0));
        for (self = loggers; self < loggers + LOGGERS; self++)
            end_logger_write(self);
        break;
    }
}

static void fuzz_loggers(struct heap *heap, struct span rest)
{
    const uint8_t *head = span_take(&rest, 1);
    if (head == NULL)
        return;
    enum logger_scheme scheme = (enum logger_scheme)(*head / 4 % (LOGGER_SENDER_BASED + 1));
    struct logger_options options = {.count = LOGGERS,
                                     .scheme = scheme,
                                     .at_receiver = (*head & 1) != 0 && scheme != LOGGER_SENDER_BASED,
                                     .source_repeats = (*head & 2) != 0,
                                     .packet_bytes_max = LOGGER_BYTES,
                                     .data_bytes_max = 16,
                                     .packets_max = 4,
                                     .turn_bytes_max = 32,
                                     .window_bytes = 64,
                                     .checkpoint_bytes = 192,
                                     .lazy_bytes = 16};
    flying_count = 0;
    loggers_deceived = false;
    for (; options.self < LOGGERS; options.self++) {
        buffer_init(&loggers[options.self].disk, heap);
        start_logger(&loggers[options.self], options, span_of(NULL, 0));
    }
    for (int step = 0; step < LOGGER_STEPS_MAX && (head = span_take(&rest, 2)) != NULL; step++) {
        size_t size = head[1] % 8u < rest.size ? head[1] % 8u : rest.size;
        step_loggers(head[0], span_of(span_take(&rest, size), size));
        turn_loggers();
    }
    for (struct fuzzed_logger *each = loggers; each < loggers + LOGGERS; each++) {
        logger_free(&each->logger);
        buffer_free(&each->disk);
    }
}

#endif
