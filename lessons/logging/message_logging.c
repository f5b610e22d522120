/* The laboratory's host of logger.h: its door as effects, and events as its inputs (message_logging.h).
 *
 * Each frame of the journal is one record. The node's checkpoints are empty, and only let it drop the records before
 * the last frame that was written anew. */
#include "base/error.h"
#include "base/panic.h"
#include "contract/settings.h"
#include "contract/text.h"
#include "lessons/lesson.h"
#include "lessons/logging/message_logging_member.h"

/* Small, so that short runs meet checkpoints, full channels, and determinants that need several packets. */
enum {
    TICK = 1,
    DATA_BYTES = LOGGER_PREFIX_SIZE + RELAY_SIZE,
    PACKETS = 8,
    TURN_MESSAGES = 4,
    LAZY_MESSAGES = 3,
    WINDOW_MESSAGES = 16,
    CHECKPOINT_MESSAGES = 20,
    PACKET_BYTES = 3 * 8 * RELAY_MEMBERS_MAX + DATA_BYTES + 4 * LOGGER_ENTRY_SIZE,
    DROPPED_RECORDS_MIN = 24,
};

/* A MESSAGE is the logger's packet behind the name of the one message in it, which is for pictures. */
#define NAMED_FIELDS(FIELD, S) FIELD(S, U64, m) LOGGER_PACKET_FIELDS(FIELD, S)
#define FRAME_FIELDS(FIELD, S) FIELD(S, U8, anew) FIELD(S, BYTES, bytes)
MESSAGE_STRUCT(named_packet, NAMED_FIELDS)
MESSAGE_STRUCT(frame, FRAME_FIELDS)
_Static_assert(sizeof(struct named_packet) == 8 + sizeof(struct logger_packet), "the packet lies behind the name");

static const struct field named_fields[] = {MESSAGE_FIELDS(named_packet, NAMED_FIELDS)};
static const struct field packet_fields[] = {MESSAGE_FIELDS(logger_packet, LOGGER_PACKET_FIELDS)};
static const struct field frame_fields[] = {MESSAGE_FIELDS(frame, FRAME_FIELDS)};
static const struct message_type message_types[LOGGER_PACKET_TYPES] = {
    [LOGGER_MESSAGE] = MESSAGE_TYPE("MESSAGE", named_packet, named_fields),
    [LOGGER_STATUS] = MESSAGE_TYPE("STATUS", logger_packet, packet_fields),
    [LOGGER_RECOVERY] = MESSAGE_TYPE("RECOVERY", logger_packet, packet_fields),
    [LOGGER_ORDER] = MESSAGE_TYPE("ORDER", logger_packet, packet_fields),
};
static const struct message_type record_types[] = {MESSAGE_TYPE("LOG", frame, frame_fields)};
static const struct message_table messages = {message_types, LOGGER_PACKET_TYPES}, records = {record_types, 1};

/* ---- the door ---- */

static void door_send(void *context, uint32_t to, enum logger_packet_type type, const struct logger_packet *packet,
                      struct span data)
{
    struct relay_member *self = context;
    const struct logger *logger = &self->logger;
    const uint8_t *message = data.size == DATA_BYTES && packet->offset % DATA_BYTES == 0
                                 ? data.data + LOGGER_PREFIX_SIZE
                                 : NULL;
    struct named_packet named = {.m = message != NULL ? load_u64(message) : 0};
    memcpy((uint8_t *)&named + sizeof named.m, packet, sizeof *packet);
    const void *body = type == LOGGER_MESSAGE ? (const void *)&named : packet;
    struct effect_send *sent = effect_send_one(self->out, &messages, 0, (uint16_t)type, body, self->spec->members[to]);
    if (sent->tail.size > 0)
        sent->tail = effects_copy(self->out, sent->tail.data, sent->tail.size);
    bool waits = logger->options.scheme == LOGGER_PESSIMISTIC || logger->options.scheme == LOGGER_SENDER_BASED;
    if (waits && message != NULL && load_u64(message + 8) > relay_logged(self))
        self->broken = "LOG-4 a message has left before the deliveries on which it depends were logged";
}

static void door_write(void *context, struct buffer *frame, bool anew)
{
    struct relay_member *self = context;
    self->written = effect_store(self->out, &records, 0, 0, &(struct frame){anew, buffer_span(frame)});
    self->anew = anew ? self->written : self->anew;
}

/* ---- events ---- */

static void on_restore(struct relay_member *self, const struct event_restore *restore)
{
    const struct frame *frame = restore->body;
    if (restore->kind == RESTORE_PART)
        self->kept_from = restore->position;
    else if (restore->kind == RESTORE_GAP || logger_restore(&self->logger, frame->bytes) != OK)
        self->damaged = true;
}

static void on_start(struct relay_member *self, const struct event_start *start)
{
    self->written = self->stored = start->position;
    effect_view(self->out, start->incarnation, self->spec->self); /* every member takes input */
    if (!self->damaged)
        logger_start(&self->logger, 0, 0);
}

static void on_stored(struct relay_member *self, const struct event_stored *stored)
{
    self->stored = stored->position;
    self->full = stored->room_bytes == 0;
    if (stored->cut != 0 && !self->cut && !self->full) {
        self->cut = true;
        logger_write_anew(&self->logger);
    }
    if (!self->logger.writing || self->stored < self->written)
        return;
    relay_written(self);
    bool due = self->cut ? !self->logger.rewrite : self->anew >= self->kept_from + DROPPED_RECORDS_MIN;
    if (due && !self->checkpointing) {
        self->cut = false;
        self->checkpointing = true;
        effect_checkpoint(self->out, self->kept_from = self->anew, span_of(NULL, 0));
    }
}

static void on_message(struct relay_member *self, const struct event_message *message)
{
    struct logger_packet packet;
    int place = spec_member_place(self->spec, message->from.node);
    if (message->slot != 0 || message->type >= LOGGER_PACKET_TYPES || place < 0)
        return;
    memcpy(&packet, (const uint8_t *)message->body + (message->type == LOGGER_MESSAGE ? 8 : 0), sizeof packet);
    logger_receive(&self->logger, (uint32_t)place, &packet);
    if (self->logger.phase == LOGGER_ASKING && self->logger.restored && (packet.flags & LOGGER_FORGOT) != 0 &&
        packet.session == self->logger.session && !self->logger.peers[place].collected && !self->stranded) {
        self->stranded = true;
        effect_note(self->out, "cannot recover", 0);
    }
}

static void on_turn(struct relay_member *self, int64_t now_ns)
{
    if (self->damaged)
        return;
    uint64_t before = relay_logged(self);
    if (logger_turn(&self->logger))
        effect_again(self->out);
    relay_note_logged(self, before);
    if (!self->ticking && logger_is_waiting(&self->logger)) {
        self->ticking = true;
        effect_arm(self->out, 0, TICK, 0, now_ns + self->spec->tuning.heartbeat_ns);
    }
}

static void step(void *state, const struct event *event, struct effects *out)
{
    struct relay_member *self = state;
    self->out = out;
    self->output_count = 0;
    switch (event->kind) {
    case EVENT_RESTORE:
        on_restore(self, &event->restore);
        break;
    case EVENT_START:
        on_start(self, &event->start);
        break;
    case EVENT_STORED:
        on_stored(self, &event->stored);
        break;
    case EVENT_STATE:
        self->checkpointing = false;
        break;
    case EVENT_MESSAGE:
        on_message(self, &event->message);
        break;
    case EVENT_REQUEST:
        if (lesson_screen_request(event, out))
            relay_ask(self, &event->request);
        break;
    case EVENT_TIMEOUT:
        self->ticking = false;
        logger_tick(&self->logger);
        break;
    case EVENT_TURN:
        on_turn(self, event->now_ns);
        break;
    case EVENT_RESULT:
    case EVENT_PEER:
        break;
    }
    self->out = NULL;
}

/* ---- the tables ---- */

static size_t heap_bytes(const struct group_spec *spec)
{
    return (size_t)(128 + 64 * spec->member_count) << 10;
}

static uint32_t effects_max(const struct group_spec *spec)
{
    return PACKETS * spec->member_count + RELAY_RECENT + RELAY_ASKERS_MAX + RELAY_OUTPUTS_MAX;
}

static size_t scratch_max(const struct group_spec *spec)
{
    return (size_t)effects_max(spec) * (EFFECT_SCRATCH_SIZE_MAX + PACKET_BYTES + 8);
}

static bool is_at(const struct group_spec *spec, const char *place)
{
    struct span value = span_string("sender");
    settings_find(spec->settings, "at", &value);
    return span_equal(value, span_string(place));
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    if (is_at(spec, "sender") || is_at(spec, "receiver"))
        return true;
    text_add(why, "the setting 'at' must be sender or receiver");
    return false;
}

/* Each protocol lists only the rules of its scheme, so its bits are not the logger's. */
static uint32_t ablations_of(const struct group_spec *spec)
{
#define ABLATION_NAME(name, text) text,
    static const char *const all[] = {LOGGER_ABLATION_LIST(ABLATION_NAME) NULL};
    const char *const *own = spec->protocol->ablations;
    uint32_t bits = 0;
    for (uint32_t i = 0; own[i] != NULL; i++)
        for (uint32_t bit = 0; all[bit] != NULL; bit++)
            if ((spec->ablations / ABLATION_PROTOCOL_FIRST >> i & 1) != 0 && strcmp(own[i], all[bit]) == 0)
                bits |= UINT32_C(1) << bit;
    return bits;
}

/* A process that is alone has no sender, and writes its order to its disk. */
static enum logger_scheme scheme_of(const struct group_spec *spec)
{
    const char *name = spec->protocol->name;
    if (strcmp(name, sender_based_logging_protocol.name) == 0 && spec->member_count > 1)
        return LOGGER_SENDER_BASED;
    return strcmp(name, causal_logging_protocol.name) == 0       ? LOGGER_CAUSAL
           : strcmp(name, optimistic_logging_protocol.name) == 0 ? LOGGER_OPTIMISTIC
                                                                 : LOGGER_PESSIMISTIC;
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    (void)seed; /* nothing is drawn */
    struct relay_member *self = heap_alloc_zero(heap, sizeof *self);
    const struct logger_options options = {
        .self = (uint32_t)spec_member_place(spec, spec->self),
        .count = spec->member_count,
        .scheme = scheme_of(spec),
        .at_receiver = is_at(spec, "receiver"),
        .packet_bytes_max = PACKET_BYTES,
        .data_bytes_max = DATA_BYTES,
        .packets_max = PACKETS,
        .turn_bytes_max = TURN_MESSAGES * DATA_BYTES,
        .window_bytes = WINDOW_MESSAGES * DATA_BYTES,
        .checkpoint_bytes = CHECKPOINT_MESSAGES * DATA_BYTES,
        .lazy_bytes = LAZY_MESSAGES * DATA_BYTES,
        .ablations = ablations_of(spec),
    };
    struct logger_door door = relay_door(self);
    door.send = door_send;
    door.write = door_write;
    invariant(self != NULL && logger_init(&self->logger, heap, &options, &door),
              "heap_size() counts what create() needs");
    self->spec = spec;
    return self;
}

static const struct timer_kind timers[] = {{"tick", TICK, false}, {0}};
static const char *const settings[] = {"at", NULL};

#define RULES(...) ((const char *const[]){"output-at-once", "released-on-receipt", __VA_ARGS__, NULL})
#define LOGGING_PROTOCOL(types)                                                                                        \
    .question = "logging", .order = ORDER_NONE, .durable = true, .masks = MASKS_NOTHING, .members_for_k = MEMBERS_ANY, \
    .members_max = RELAY_MEMBERS_MAX, .maturity = MATURITY_LAB, .messages = {message_types, types},                    \
    .records = {record_types, 1}, .heap_size = heap_bytes, .effects_max = effects_max, .scratch_max = scratch_max,     \
    .create = create, .step = step, .check = relay_check, .status = relay_status, .print = relay_print,                \
    .canonical = relay_canonical
#define WRITING_PROTOCOL LOGGING_PROTOCOL(LOGGER_ORDER), .settings = settings, .check_settings = check_settings

const struct protocol pessimistic_logging_protocol = {
    .name = "pessimistic-logging",
    .summary = "A message leaves only when the deliveries before it are logged, so a crash makes no orphan.",
    .ablations = RULES("sent-before-logged"),
    .timers = timers,
    WRITING_PROTOCOL,
};

const struct protocol optimistic_logging_protocol = {
    .name = "optimistic-logging",
    .summary = "Deliveries are logged in the background, and orphans find out by their dependencies and roll back.",
    .ablations = RULES("orphans-stay", "own-log-suffices"),
    .timers = timers,
    WRITING_PROTOCOL,
};

const struct protocol causal_logging_protocol = {
    .name = "causal-logging",
    .summary = "Messages carry the deliveries that are not logged yet, so the survivors can tell a crashed member.",
    .ablations = RULES("not-piggybacked", "not-collected", "others-not-logged"),
    .timers = timers,
    WRITING_PROTOCOL,
};

const struct protocol sender_based_logging_protocol = {
    .name = "sender-based-logging",
    .summary = "Senders keep their messages and the order of their delivery in memory, which survives one crash.",
    .ablations = RULES("sent-before-logged", "not-collected", "forgetful-sender-trusted"),
    .timers = timers,
    LOGGING_PROTOCOL(LOGGER_PACKET_TYPES),
};
