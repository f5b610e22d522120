/* One-phase commit (one_phase_commit.h). */
#include "lessons/commit/one_phase_commit.h"

#include "contract/command.h"
#include "contract/text.h"
#include "lessons/lesson.h"

enum { HERE, ASK, DO, MESSAGES, EFFECTS_MAX = 4 };

#define WORK_FIELDS(FIELD, S) FIELD(S, BYTES, bundle)
MESSAGE_STRUCT(opc_work, WORK_FIELDS)
static const struct field work_fields[] = {MESSAGE_FIELDS(opc_work, WORK_FIELDS)};
static const struct message_type message_types[MESSAGES] = {
    [HERE] = MESSAGE_TYPE("HERE", opc_work, work_fields), /* without a bundle */
    [ASK] = MESSAGE_TYPE("ASK", opc_work, work_fields),
    [DO] = MESSAGE_TYPE("DO", opc_work, work_fields),
};
static const struct message_table messages = {.types = message_types, .count = MESSAGES};

struct member {
    const struct group_spec *spec;
    uint64_t incarnation, highest_number; /* of the own node's session */
    uint64_t here;                        /* at the coordinator, bits by place: the others that have said HERE */
    struct buffer queue;                  /* bundles of one command each */
    enum { FIRST_WAITS, FIRST_ASKED, FIRST_DECIDED } first;
    struct one_phase_outcome last;
    uint64_t index;
    int64_t time_ns;
};

static uint32_t coordinator(const struct member *self)
{
    return self->spec->members[0];
}

/* A DO is said once, so the first waits until all listen. */
static bool waits(const struct member *self)
{
    return self->spec->self == coordinator(self) && (self->here | 1) != UINT64_MAX >> (64 - self->spec->member_count);
}

/* ---- towards DO ---- */

static void pass_on(const struct member *self, struct span bundle, struct effects *out)
{
    const struct opc_work work = {bundle};
    if (self->spec->self != coordinator(self))
        effect_send_one(out, &messages, 0, ASK, &work, coordinator(self));
    else if (!waits(self))
        effect_send(out, &messages, 0, DO, &work, self->spec->members, self->spec->member_count);
}

static void say_here(const struct member *self, struct effects *out)
{
    if (self->spec->self != coordinator(self))
        effect_send_one(out, &messages, 0, HERE, &(struct opc_work){0}, coordinator(self));
}

static void on_request(struct member *self, const struct event_request *request, struct effects *out)
{
    uint64_t first = request->first_number;
    if (request->kind == REQUEST_READ)
        effect_deliver_reads(out, self->index, self->time_ns, first, request->count);
    if (request->kind == REQUEST_COUNT)
        effect_reply(out, REPLY_COUNT, false, first, request->count, (struct span){0});
    if (request->kind != REQUEST_UPDATE || first <= self->highest_number)
        return; /* what is handed in again would be done twice */
    if (waits(self)) {
        effect_reply(out, REPLY_AGAIN, false, first, request->count, (struct span){0});
        return;
    }
    self->highest_number = first + request->count - 1;
    if (request->bytes.size <= ONE_PHASE_COMMIT_BYTES_MAX)
        pass_on(self, request->bytes, out);
    else
        effect_reply(out, REPLY_REFUSED, false, first, request->count,
                     span_string("TOOLARGE one-phase commit takes at most 64 KiB of commands at once"));
}

/* ---- the participant ---- */

static void on_do(struct member *self, struct span bytes, struct effects *out)
{
    struct bundle header;
    struct command command;
    if (!bundle_open(bytes, &header) || header.level > COMMAND_LEVEL)
        return;
    header.count = 1;
    for (struct span rest = header.commands; command_next(&rest, &command); header.first_number++) {
        size_t size = BUNDLE_HEADER_SIZE + command.whole.size;
        uint8_t *at = self->queue.size + size <= ONE_PHASE_COMMIT_QUEUE_BYTES ? buffer_grow(&self->queue, size) : NULL;
        if (at == NULL) {
            effect_note(out, "misses a DO: too many wait", header.first_number);
            return;
        }
        bundle_header_write(at, &header);
        memcpy(at + BUNDLE_HEADER_SIZE, command.whole.data, command.whole.size);
    }
}

static struct span first_bundle(const struct member *self)
{
    return span_of(self->queue.data,
                   BUNDLE_HEADER_SIZE + COMMAND_HEADER_SIZE + load_u32(self->queue.data + BUNDLE_HEADER_SIZE));
}

/* One at a time: whether a command can be done depends on those before it. */
static void on_turn(struct member *self, struct effects *out)
{
    if (self->first == FIRST_DECIDED) {
        buffer_consume(&self->queue, first_bundle(self).size);
        self->first = FIRST_WAITS;
    }
    if (self->first == FIRST_WAITS && self->queue.size > 0) {
        effect_deliver_bytes(out, DELIVER_READ, self->index, self->time_ns, first_bundle(self))->result = true;
        self->first = FIRST_ASKED;
    }
}

static void on_result(struct member *self, struct span answer, struct effects *out)
{
    if (self->first != FIRST_ASKED)
        return;
    struct bundle header;
    bundle_header_read(self->queue.data, &header);
    bool can = answer.size > 0 && answer.data[0] != '-';
    self->first = FIRST_DECIDED;
    self->last = (struct one_phase_outcome){header.node, header.incarnation, header.first_number, can};
    effect_note(out, can ? "INIT -> COMMIT" : "INIT -> ABORT", header.first_number);
    if (can)
        effect_deliver_bytes(out, DELIVER_UPDATE, ++self->index, self->time_ns, first_bundle(self));
    else if (header.node == self->spec->self && header.incarnation == self->incarnation)
        effect_reply(out, REPLY_ANSWER, false, header.first_number, 1, answer); /* no refusal: others may do it */
}

static void on_message(struct member *self, const struct event_message *message, struct effects *out)
{
    const struct opc_work *work = message->body;
    int from = spec_member_place(self->spec, message->from.node);
    if (message->type == HERE && from > 0)
        self->here |= UINT64_C(1) << from;
    else if (message->type == DO && message->from.node == coordinator(self))
        on_do(self, work->bundle, out);
    else if (message->type == ASK && self->spec->self == coordinator(self))
        pass_on(self, work->bundle, out);
}

static void step(void *state, const struct event *event, struct effects *out)
{
    struct member *self = state;
    if (event->wall_ns > self->time_ns)
        self->time_ns = event->wall_ns;
    if (event->kind == EVENT_START) {
        self->incarnation = event->start.incarnation;
        effect_view(out, self->incarnation, self->spec->self); /* every member takes requests */
        say_here(self, out);
    } else if (event->kind == EVENT_PEER && event->peer.state == PEER_CONNECTED) {
        say_here(self, out);
    } else if (event->kind == EVENT_REQUEST) {
        on_request(self, &event->request, out);
    } else if (event->kind == EVENT_MESSAGE) {
        on_message(self, &event->message, out);
    } else if (event->kind == EVENT_RESULT) {
        on_result(self, event->result.bytes, out);
    } else if (event->kind == EVENT_TURN) {
        on_turn(self, out);
    }
}

/* ---- the table ---- */

struct one_phase_outcome one_phase_commit_last(const void *self)
{
    return ((const struct member *)self)->last;
}

static const char *check(void *state)
{
    const struct member *self = state;
    return self->first != FIRST_WAITS && self->queue.size == 0 ? "OPC-1 a transaction is decided without a DO" : NULL;
}

/* A buffer that doubles needs room for all its sizes. */
static size_t heap_bytes(const struct group_spec *spec)
{
    (void)spec;
    return HEAP_REGION_SIZE_MIN + sizeof(struct member) + 4 * (size_t)ONE_PHASE_COMMIT_QUEUE_BYTES;
}

static uint32_t effects_max(const struct group_spec *spec)
{
    (void)spec;
    return EFFECTS_MAX;
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    struct member *self = lesson_alloc(heap, sizeof *self);
    (void)seed;
    self->spec = spec;
    buffer_init(&self->queue, heap);
    return self;
}

static void status(const void *state, struct member_status *out)
{
    const struct member *self = state;
    *out = (struct member_status){.role = self->spec->self == coordinator(self) ? "coordinator" : "participant",
                                  .orderer = self->spec->self,
                                  .commit_index = self->index,
                                  .applied_index = self->index,
                                  .last_index = self->index,
                                  .voter = true};
}

static void print(const void *state, struct text *out)
{
    const struct member *self = state;
    text_add(out, self->last.number == 0 ? "last=INIT" : self->last.committed ? "last=COMMIT" : "last=ABORT");
    text_add(out, " delivered=");
    text_add_u64(out, self->index);
}

/* Time is left out. Names are not renamed: the first member is unlike the others. */
static void canonical(const void *state, struct canon *out)
{
    const struct member *self = state;
    const uint64_t words[] = {self->incarnation, self->highest_number, self->here, self->first, self->index,
                              self->last.node, self->last.incarnation, self->last.number, self->last.committed,
                              self->queue.size};
    canon_bytes(out, words, sizeof words);
    if (self->queue.size > 0)
        canon_bytes(out, self->queue.data, self->queue.size);
}

const struct protocol one_phase_commit_protocol = {
    .name = "one-phase-commit",
    .question = "commit",
    .summary = "A coordinator tells all members to execute a command, and none of them can refuse.",
    .order = ORDER_FIFO_TOTAL, /* the coordinator's, in which members do the commands that they can do */
    .masks = MASKS_NOTHING,
    .members_for_k = MEMBERS_ANY,
    .members_max = 64,
    .maturity = MATURITY_LAB,
    .messages = {message_types, MESSAGES},
    .timers = (const struct timer_kind[]){{0}},
    .ablations = (const char *const[]){NULL},
    .heap_size = heap_bytes,
    .effects_max = effects_max,
    .scratch_max = lesson_scratch_max,
    .create = create,
    .step = step,
    .check = check,
    .status = status,
    .print = print,
    .canonical = canonical,
};
