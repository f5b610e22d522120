/* The laboratory's host of rpc.h: its door as effects, and events as its inputs (remote_call.h).
 *
 * A checkpoint's part is the program's books, word by word, and then the records of rpc_checkpoint. */
#include "base/panic.h"
#include "contract/text.h"
#include "lessons/call/remote_call_member.h"
#include "lessons/lesson.h"

enum { TICK = 1, BOOKS_SIZE = 8 * (2 + REMOTE_CALL_LEDGER), BULK_SIZE_MAX = 256 };

static const struct message_table messages = {rpc_message_types, RPC_MESSAGES};
static const struct message_table records = {rpc_record_types, RPC_RECORDS};

/* ---- the door: what it is passed does not last until the effects are interpreted ---- */

static void door_send(void *context, uint32_t to, enum rpc_message type, const void *body, bool durably)
{
    struct remote_member *self = context;
    const struct group_spec *spec = self->spec;
    struct effect_send *sent = to != 0 ? effect_send_one(self->out, &messages, 0, (uint16_t)type, body, to)
                                       : effect_send(self->out, &messages, 0, (uint16_t)type, body, spec->members,
                                                     spec->member_count);
    sent->after = durably && self->written > self->stored ? self->written : 0;
    if (sent->tail.size > 0)
        sent->tail = effects_copy(self->out, sent->tail.data, sent->tail.size);
}

static void door_store(void *context, enum rpc_record type, const void *body)
{
    struct remote_member *self = context;
    self->written = effect_store(self->out, &records, 0, (uint16_t)type, body);
    struct span *tail = &self->out->list[self->out->count - 1].store.tail;
    if (tail->size > 0)
        *tail = effects_copy(self->out, tail->data, tail->size);
}

/* ---- the disk ---- */

static bool read_part(struct remote_member *self, struct span part)
{
    const uint8_t *books = span_take(&part, BOOKS_SIZE);
    if (books == NULL)
        return false;
    self->books.total = load_u64(books);
    self->books.entered = load_u64(books + 8);
    for (size_t i = 0; i < REMOTE_CALL_LEDGER; i++)
        self->books.ledger[i] = load_u64(books + 16 + 8 * i);
    return rpc_restore_all(&self->rpc, part);
}

static void on_restore(struct remote_member *self, const struct event_restore *restore)
{
    if (restore->kind == RESTORE_PART)
        self->checkpointed = restore->position - 1;
    bool read = restore->kind == RESTORE_PART
                    ? read_part(self, restore->part)
                    : restore->kind == RESTORE_RECORD &&
                          rpc_restore(&self->rpc, (enum rpc_record)restore->type, restore->body);
    self->damaged |= !read;
}

/* Only when all is stored, so that the part knows of no record that a crash can still take. */
static void checkpoint_when_due(struct remote_member *self)
{
    bool due = self->cut || self->written - self->checkpointed >= REMOTE_CALL_CHECKPOINT_RECORDS;
    if (!due || self->checkpointing || self->stored != self->written)
        return;
    buffer_clear(&self->part);
    uint8_t *books = buffer_grow(&self->part, BOOKS_SIZE);
    invariant(books != NULL, "heap_size() counts a checkpoint");
    store_u64(books, self->books.total);
    store_u64(books + 8, self->books.entered);
    for (size_t i = 0; i < REMOTE_CALL_LEDGER; i++)
        store_u64(books + 16 + 8 * i, self->books.ledger[i]);
    invariant(rpc_checkpoint(&self->rpc, &self->part), "heap_size() counts a checkpoint");
    self->cut = false;
    self->checkpointing = true;
    self->checkpointed = self->written;
    effect_checkpoint(self->out, self->written + 1, buffer_span(&self->part));
}

/* ---- events ---- */

/* Once one command of a bundle is refused, so are those behind it. */
static void on_update(struct remote_member *self, const struct event_request *request)
{
    uint64_t number = request->first_number, end = number + request->count, taken = 0;
    struct bundle bundle = {0};
    struct command command;
    const char *refusal = bundle_open(request->bytes, &bundle) ? NULL : "ERR malformed bundle";
    if (self->damaged || self->full)
        refusal = "MISCONF the disk of this member is damaged or full";
    for (; refusal == NULL && command_next(&bundle.commands, &command); number += refusal == NULL)
        if (number > self->highest_request)
            refusal = taken++ < REMOTE_CALL_SLOTS ? remote_program_ask(self, &command, number)
                                                  : "BUSY a member takes 8 commands at a time";
    number = number > self->highest_request ? number : self->highest_request + 1;
    if (refusal != NULL && number < end)
        effect_reply(self->out, REPLY_REFUSED, false, number, (uint32_t)(end - number), span_string(refusal));
    if (end > self->highest_request + 1)
        self->highest_request = end - 1;
}

/* Who has lost records says nothing any more: FORGOTTEN would be a lie. */
static void on_message(struct remote_member *self, const struct event_message *message)
{
    const struct rpc_request *request = message->body;
    if (message->slot != 0 || message->type >= RPC_MESSAGES || self->damaged ||
        (message->type == RPC_REQUEST && (self->full || request->bytes.size > BULK_SIZE_MAX)))
        return;
    rpc_receive(&self->rpc, message->from.node, message->incarnation, (enum rpc_message)message->type, message->body);
}

static void on_start(struct remote_member *self, const struct event_start *start)
{
    self->started = true;
    self->written = self->stored = start->position;
    effect_view(self->out, start->incarnation, self->spec->self); /* every member takes calls */
    if (self->damaged)
        return;
    remote_program_start(self);
    rpc_start(&self->rpc, start->incarnation);
}

static void step(void *state, const struct event *event, struct effects *out)
{
    struct remote_member *self = state;
    self->out = out;
    if (event->kind != EVENT_TURN)
        self->deed_count = 0;
    switch (event->kind) {
    case EVENT_RESTORE:
        on_restore(self, &event->restore);
        break;
    case EVENT_START:
        on_start(self, &event->start);
        break;
    case EVENT_STORED:
        self->stored = event->stored.position;
        self->full = event->stored.room_bytes == 0;
        self->cut |= event->stored.cut != 0;
        break;
    case EVENT_STATE:
        self->checkpointing = false;
        break;
    case EVENT_MESSAGE:
        on_message(self, &event->message);
        break;
    case EVENT_REQUEST:
        if (lesson_screen_request(event, out))
            on_update(self, &event->request);
        break;
    case EVENT_TIMEOUT:
        self->ticking = false;
        remote_program_tick(self);
        rpc_tick(&self->rpc);
        break;
    case EVENT_TURN:
        if (self->damaged)
            break;
        rpc_turn(&self->rpc);
        checkpoint_when_due(self);
        if (!self->ticking && (rpc_is_busy(&self->rpc) || remote_program_is_busy(self))) {
            self->ticking = true;
            effect_arm(out, 0, TICK, 0, event->now_ns + self->spec->tuning.heartbeat_ns);
        }
        break;
    case EVENT_RESULT:
    case EVENT_PEER:
        break;
    }
    self->out = NULL;
}

static const char *check(void *state)
{
    const struct remote_member *self = state;
    for (const struct remote_job *job = self->jobs; job < self->jobs + REMOTE_CALL_JOBS; job++)
        if (job->ticket != 0 && rpc_running(&self->rpc, job->ticket) == NULL)
            return "ORPH-3 a call that was killed still holds its lock";
    return self->broken;
}

/* ---- the table ---- */

static size_t heap_bytes(const struct group_spec *spec)
{
    return (size_t)(96 + 16 * spec->member_count) << 10;
}

static uint32_t effects_max(const struct group_spec *spec)
{
    return REMOTE_CALL_DEEDS + spec->member_count + 8;
}

static size_t scratch_max(const struct group_spec *spec)
{
    return (size_t)effects_max(spec) * (EFFECT_SCRATCH_SIZE_MAX + BULK_SIZE_MAX + 8);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    (void)seed; /* nothing is drawn */
    struct remote_member *self = heap_alloc_zero(heap, sizeof *self);
    const struct rpc_options options = {
        .self = spec->self,
        .members = spec->members,
        .member_count = spec->member_count,
        .calls_max = REMOTE_CALL_SLOTS,
        .running_max = REMOTE_CALL_JOBS,
        .tick_ns = spec->tuning.heartbeat_ns,
        .patience_ns = REMOTE_CALL_PATIENCE_TICKS * spec->tuning.heartbeat_ns,
        .quantum_ns = REMOTE_CALL_QUANTUM_TICKS * spec->tuning.heartbeat_ns,
        .durable = true,
        .ablations = spec->ablations / ABLATION_PROTOCOL_FIRST,
    };
    struct rpc_door door = remote_program_door(self);
    door.send = door_send;
    door.store = door_store;
    invariant(self != NULL && rpc_init(&self->rpc, heap, &options, &door), "heap_size() counts what create() needs");
    self->spec = spec;
    buffer_init(&self->part, heap);
    return self;
}

static void status(const void *state, struct member_status *out)
{
    const struct remote_member *self = state;
    *out = (struct member_status){.role = self->damaged ? "damaged" : "peer",
                                  .term = self->rpc.life,
                                  .orderer = self->spec->self,
                                  .voter = !self->damaged};
}

static void print(const void *state, struct text *out)
{
    const struct remote_member *self = state;
    uint32_t calls = 0;
    for (uint32_t slot = 0; slot < self->rpc.call_count; slot++)
        calls += self->rpc.calls[slot].phase != RPC_FREE;
    const uint64_t values[] = {self->books.total, remote_program_locks(self), calls, self->written, self->stored};
    static const char *const names[] = {"total=", " locks=", " calls=", " written=", " stored="};
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        text_add(out, names[i]);
        text_add_u64(out, values[i]);
    }
    text_add(out, self->checkpointing ? " checkpointing=yes" : " checkpointing=no");
}

static void canonical(const void *state, struct canon *out)
{
    const struct remote_member *self = state;
    rpc_canonical(&self->rpc, out);
    canon_u8(out,
             (uint8_t)(self->ticking | self->checkpointing << 1 | self->claims << 2 | (self->broken != NULL) << 3));
    canon_position(out, self->written, self->stored);
    canon_u64(out, self->written - self->checkpointed);
    canon_u64(out, self->highest_request);
    canon_u64(out, self->unprinted);
    canon_bytes(out, &self->books, sizeof self->books);
    canon_bytes(out, self->jobs, self->rpc.execution_count * sizeof *self->jobs);
    canon_bytes(out, self->askers, sizeof self->askers);
    canon_bytes(out, self->reference, sizeof self->reference);
    for (const struct remote_call_deed *deed = self->deeds; deed < self->deeds + self->deed_count; deed++) {
        canon_u8(out, (uint8_t)deed->kind);
        canon_bytes(out, &deed->id, sizeof deed->id);
        canon_u64(out, deed->value);
    }
}

const struct remote_call_deed *remote_call_deeds(const void *state, uint32_t *count)
{
    const struct remote_member *self = state;
    *count = self->deed_count;
    return self->deeds;
}

const struct rpc *remote_call_rpc(const void *self)
{
    return &((const struct remote_member *)self)->rpc;
}

bool remote_call_claims(const void *self)
{
    return ((const struct remote_member *)self)->claims;
}

static const struct timer_kind timers[] = {{"tick", TICK, false}, {0}};

#define ABLATION_NAME(name, text) text,
static const char *const ablations[] = {RPC_ABLATION_LIST(ABLATION_NAME) NULL};

const struct protocol remote_call_protocol = {
    .name = "remote-call",
    .question = "call",
    .summary = "Remote procedure calls with maybe, at-least-once, at-most-once or exactly-once semantics.",
    .order = ORDER_NONE,
    .atomic = false,
    .durable = true,
    .masks = MASKS_NOTHING,
    .members_for_k = MEMBERS_ANY,
    .members_max = RPC_MEMBERS_MAX,
    .maturity = MATURITY_LAB,
    .messages = {rpc_message_types, RPC_MESSAGES},
    .records = {rpc_record_types, RPC_RECORDS},
    .timers = timers,
    .ablations = ablations,
    .heap_size = heap_bytes,
    .effects_max = effects_max,
    .scratch_max = scratch_max,
    .create = create,
    .step = step,
    .check = check,
    .status = status,
    .print = print,
    .canonical = canonical,
};
