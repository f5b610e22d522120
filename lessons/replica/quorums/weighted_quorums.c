/* The quorum register's tables, and the dispatch of its events (weighted_quorums.h). */
#include "lessons/replica/quorums/weighted_quorums.h"

#include "lessons/replica/quorums/quorums_internal.h"

static const struct field query_fields[] = {MESSAGE_FIELDS(quorums_query, QUORUMS_QUERY_FIELDS)};
static const struct field offer_fields[] = {MESSAGE_FIELDS(quorums_offer, QUORUMS_OFFER_FIELDS)};
static const struct field installed_fields[] = {MESSAGE_FIELDS(quorums_installed, QUORUMS_INSTALLED_FIELDS)};
static const struct field copy_fields[] = {MESSAGE_FIELDS(quorums_copy_record, QUORUMS_COPY_FIELDS)};
static const struct field lost_fields[] = {MESSAGE_FIELDS(quorums_lost_record, QUORUMS_LOST_FIELDS)};

static const struct message_type message_types[QUORUMS_MESSAGES] = {
    [QUORUMS_QUERY] = MESSAGE_TYPE("QUERY", quorums_query, query_fields),
    [QUORUMS_HAVE] = MESSAGE_TYPE("HAVE", quorums_offer, offer_fields),
    [QUORUMS_INSTALL] = MESSAGE_TYPE("INSTALL", quorums_offer, offer_fields),
    [QUORUMS_INSTALLED] = MESSAGE_TYPE("INSTALLED", quorums_installed, installed_fields),
};
static const struct message_type record_types[QUORUMS_RECORDS] = {
    [QUORUMS_COPY] = MESSAGE_TYPE("COPY", quorums_copy_record, copy_fields),
    [QUORUMS_LOST] = MESSAGE_TYPE("LOST", quorums_lost_record, lost_fields),
};
const struct message_table quorums_messages = {message_types, QUORUMS_MESSAGES};
const struct message_table quorums_records = {record_types, QUORUMS_RECORDS};

static void on_message(struct quorums *self, const struct event_message *message, struct effects *out)
{
    int place = spec_member_place(self->spec, message->from.node);
    if (place < 0 || message->slot != 0 || self->lost)
        return;
    switch ((enum quorums_message)message->type) {
    case QUORUMS_QUERY:
        quorums_on_query(self, message, out);
        break;
    case QUORUMS_HAVE:
        quorums_on_have(self, (uint32_t)place, message->body, out);
        break;
    case QUORUMS_INSTALL:
        quorums_on_install(self, message, out);
        break;
    case QUORUMS_INSTALLED:
        quorums_on_installed(self, (uint32_t)place, ((const struct quorums_installed *)message->body)->ticket, out);
        break;
    case QUORUMS_MESSAGES:
        break;
    }
}

static void step(void *state, const struct event *event, struct effects *out)
{
    struct quorums *self = state;
    self->resend_at_ns = event->now_ns + 2 * self->spec->tuning.heartbeat_ns + event->late_ns;
    switch (event->kind) {
    case EVENT_RESTORE:
        quorums_on_restore(self, &event->restore);
        break;
    case EVENT_START:
        quorums_on_start(self, &event->start, out);
        break;
    case EVENT_STORED:
        quorums_on_stored(self, &event->stored);
        break;
    case EVENT_STATE: /* if the checkpoint has failed, the node asks for another */
        self->compaction = COMPACTION_NONE;
        break;
    case EVENT_MESSAGE:
        on_message(self, &event->message, out);
        break;
    case EVENT_REQUEST:
        quorums_on_request(self, &event->request, out);
        break;
    case EVENT_TIMEOUT:
        quorums_on_resend(self, &self->lanes[event->timeout.key % 2], out);
        break;
    case EVENT_TURN:
        quorums_begin(self, &self->lanes[0], out);
        quorums_begin(self, &self->lanes[1], out);
        quorums_compact(self, out);
        break;
    case EVENT_RESULT:
    case EVENT_PEER:
        break;
    }
}

/* The array of copies and the two queues grow by doubling. A queue may hold as many bytes again that were taken off
 * it, and a block that grows needs its old and its new room for a moment. */
static size_t heap_bytes(const struct group_spec *spec)
{
    (void)spec;
    return HEAP_REGION_SIZE_MIN + 3 * QUORUMS_KEYS_MAX * sizeof(struct quorums_copy) + 12 * QUORUMS_QUEUE_SIZE_MAX;
}

static uint32_t effects_max(const struct group_spec *spec)
{
    (void)spec;
    return QUORUMS_REWRITES_MAX + 8;
}

static size_t scratch_max(const struct group_spec *spec)
{
    return effects_max(spec) * (EFFECT_SCRATCH_SIZE_MAX + QUORUMS_PAIR_SIZE_MAX + sizeof(uint32_t[QUORUM_MEMBERS_MAX]));
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    struct quorum_rule rule;
    return spec->member_count <= QUORUM_MEMBERS_MAX && quorum_rule_read(spec, &rule, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    (void)seed;
    struct quorums *self = heap_alloc_zero(heap, sizeof *self);
    struct text unused = text_begin(NULL, 0);
    if (self == NULL || !check_settings(spec, &unused))
        return NULL;
    (void)quorum_rule_read(spec, &self->rule, &unused);
    self->spec = spec;
    self->heap = self->answer.heap = self->lanes[0].queue.heap = self->lanes[1].queue.heap = heap;
    return self;
}

static const struct timer_kind timers[] = {{"resend", QUORUMS_TIMER_RESEND, false}, {0}};

static const char *const ablations[] = {
    [QUORUMS_NO_WRITE_BACK] = "no-write-back",         [QUORUMS_SLOPPY_QUORUM] = "sloppy-quorum",
    [QUORUMS_ACK_BEFORE_STORED] = "ack-before-stored", [QUORUMS_OLDER_OVERWRITES] = "older-overwrites",
    [QUORUMS_VERSION_REUSED] = "version-reused",       NULL,
};

const struct protocol weighted_quorums_protocol = {
    .name = "weighted-quorums",
    .question = "replica",
    .summary = "Registers without a leader: a read collects R votes and a write W, so that the two always meet.",
    .order = ORDER_NONE, /* it delivers nothing */
    .durable = true,
    .masks = MASKS_TIMING,
    .members_for_k = MEMBERS_2K_PLUS_1, /* at least; check_settings() goes by the votes */
    .members_max = QUORUM_MEMBERS_MAX,
    .maturity = MATURITY_LAB,
    .traits = {.reads = READS_WITH_BYTES},
    .messages = {message_types, QUORUMS_MESSAGES},
    .records = {record_types, QUORUMS_RECORDS},
    .timers = timers,
    .ablations = ablations,
    .settings = quorum_rule_settings,
    .check_settings = check_settings,
    .heap_size = heap_bytes,
    .effects_max = effects_max,
    .scratch_max = scratch_max,
    .create = create,
    .step = step,
    .check = quorums_check,
    .status = quorums_status,
    .print = quorums_print,
    .canonical = quorums_canonical,
};
