/* Two-phase commit: events and requests of a member, and the tables of the variants (two_phase_commit.h). */
#include "lessons/commit/two_phase_commit.h"

#include "lessons/commit/two_phase_commit_member.h"
#include "lessons/lesson.h"

enum {
    EFFECTS_MAX = COMMIT_HISTORY_MAX + 24, /* START delivers again what was committed since the checkpoint */
    LARGEST_SEND_ROUNDS = 2,               /* a step sends at most twice to every member */
};

uint64_t tpc_store(struct tpc_member *self, struct effects *out, enum tpc_record type, const void *body)
{
    self->log.written = effect_store(out, &tpc_records, 0, (uint16_t)type, body);
    return self->log.written;
}

/* ---- requests ---- */

static void on_request(struct tpc_member *self, const struct event *event, struct effects *out)
{
    if (event->request.kind == REQUEST_UPDATE)
        commit_queue_take(&self->queue, &event->request, commit_log_refusal(&self->log, self->inert), out);
    else
        commit_log_serve(&self->log, event, self->spec->member_count, out);
}

/* ---- messages ---- */

/* What only the coordinator may say of its transaction. */
static bool from_coordinator(uint16_t type)
{
    return type == TPC_VOTE_REQUEST || type == TPC_GLOBAL_COMMIT || type == TPC_GLOBAL_ABORT;
}

static void on_decision(struct tpc_member *self, const struct tpc_decision *answer, struct effects *out)
{
    const struct tpc_id id = {
        .node = answer->node, .incarnation = answer->incarnation, .sequence = answer->sequence};
    int place = spec_member_place(self->spec, id.node);
    if (place < 0 || self->parts[place].sequence != id.sequence || self->parts[place].state != TRANSACTION_READY)
        return; /* decided meanwhile */
    if (answer->state == TRANSACTION_INIT || answer->state > TRANSACTION_ABORT)
        return; /* no member answers that */
    uint8_t next = commit_advice_for(tpc_machine_state((enum transaction_state)answer->state))->becomes;
    if (next != MACHINE_READY)
        tpc_on_decided(self, &id, next == MACHINE_COMMIT, answer->time_ns, out);
}

static void on_message(struct tpc_member *self, const struct event_message *message, struct effects *out)
{
    int from = spec_member_place(self->spec, message->from.node);
    if (from < 0 || message->slot != 0 || message->type >= TPC_MESSAGES)
        return;
    /* Every message begins with the same fields. */
    const struct tpc_id *id = message->body;
    if (from_coordinator(message->type) && id->node != message->from.node)
        return;
    switch ((enum tpc_message)message->type) {
    case TPC_VOTE_REQUEST:
        tpc_on_vote_request(self, message->body, out);
        break;
    case TPC_VOTE_COMMIT:
        tpc_on_vote_commit(self, from, message->body, out);
        break;
    case TPC_VOTE_ABORT:
        tpc_on_vote_abort(self, message->body, out);
        break;
    case TPC_GLOBAL_COMMIT: {
        const struct tpc_timed *commit = message->body;
        tpc_on_decided(self, &(struct tpc_id){commit->node, commit->incarnation, commit->sequence}, true,
                       commit->time_ns, out);
        break;
    }
    case TPC_GLOBAL_ABORT:
        tpc_on_decided(self, id, false, 0, out);
        break;
    case TPC_ACK:
        tpc_on_ack(self, from, id, out);
        break;
    case TPC_DECISION_REQUEST:
        tpc_on_decision_request(self, message->from.node, id, out);
        break;
    case TPC_DECISION:
        on_decision(self, message->body, out);
        break;
    case TPC_MESSAGES:
        break;
    }
}

/* ---- the rest ---- */

static void on_start(struct tpc_member *self, const struct event_start *start, struct effects *out)
{
    self->started = true;
    self->incarnation = start->incarnation;
    if (start->kind == START_AMNESIAC)
        self->inert = true;
    if (self->inert) {
        effect_note(out, "inert: promises were lost", 0);
        return;
    }
    effect_view(out, start->incarnation, self->spec->self); /* everybody coordinates what is asked of it */
    commit_log_start(&self->log, out);
    tpc_coordinator_start(self, out);
    tpc_participant_start(self, out);
}

static void on_timeout(struct tpc_member *self, const struct event_timeout *timeout, struct effects *out)
{
    switch ((enum tpc_timer)timeout->name) {
    case TPC_TIMER_WAIT:
        tpc_on_wait_timeout(self, timeout->key, out);
        break;
    case TPC_TIMER_READY:
        tpc_on_ready_timeout(self, timeout->key, out);
        break;
    case TPC_TIMER_RESEND:
        tpc_on_resend_timeout(self, timeout->key, out);
        break;
    }
}

static void step(void *state, const struct event *event, struct effects *out)
{
    struct tpc_member *self = state;
    self->now_ns = event->now_ns;
    self->wall_ns = event->wall_ns;
    commit_log_event(&self->log, event);
    switch (event->kind) {
    case EVENT_RESTORE:
        tpc_on_restore(self, &event->restore);
        break;
    case EVENT_START:
        on_start(self, &event->start, out);
        break;
    case EVENT_RESULT:
        tpc_on_result(self, &event->result, out);
        break;
    case EVENT_PEER:
        break; /* a hint that nobody needs: timers decide */
    case EVENT_MESSAGE:
        if (!self->inert)
            on_message(self, &event->message, out);
        break;
    case EVENT_REQUEST:
        on_request(self, event, out);
        break;
    case EVENT_TIMEOUT:
        if (!self->inert)
            on_timeout(self, &event->timeout, out);
        break;
    case EVENT_STORED:
    case EVENT_STATE:
    case EVENT_TURN:
        break;
    }
    tpc_coordinator_advance(self, out);
    tpc_checkpoint_when_due(self, out);
}

static size_t member_bytes(const struct group_spec *spec)
{
    return (size_t)spec->member_count * (2 * sizeof(struct tpc_participation) + 2 * sizeof(bool) + 4);
}

static size_t heap_bytes(const struct group_spec *spec)
{
    /* The queue and the bundle that is asked about may each be fragmented to twice their size. */
    return HEAP_REGION_SIZE_MIN + sizeof(struct tpc_member) + 2 * member_bytes(spec) + 2 * tpc_part_size(spec) +
           2 * COMMIT_QUEUE_BYTES + 4 * COMMIT_BYTES_MAX + ((size_t)64 << 10);
}

static uint32_t effects_max(const struct group_spec *spec)
{
    return EFFECTS_MAX + LARGEST_SEND_ROUNDS * spec->member_count;
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed, enum transaction_state presumed)
{
    struct tpc_member *self = lesson_alloc(heap, sizeof *self);
    uint32_t count = spec->member_count;
    self->heap = heap;
    self->spec = spec;
    self->presumed = presumed;
    random_seed(&self->random, seed);
    self->queue.heap = heap;
    self->busy = TPC_NOBODY;
    self->parts = lesson_alloc(heap, count * sizeof *self->parts);
    self->shadow.parts = lesson_alloc(heap, count * sizeof *self->shadow.parts);
    self->coordinator.voted = lesson_alloc(heap, count * sizeof(bool));
    self->coordinator.acked = lesson_alloc(heap, count * sizeof(bool));
    self->part = lesson_alloc(heap, tpc_part_size(spec));
    buffer_init(&self->asked_bundle, heap);
    uint8_t *list = lesson_alloc(heap, (size_t)count * 4);
    for (uint32_t i = 0; i < count; i++)
        store_u32(list + (size_t)i * 4, spec->members[i]);
    self->participants = span_of(list, (size_t)count * 4);
    return self;
}

static void status(const void *state, struct member_status *out)
{
    const struct tpc_member *self = state;
    const char *role = "idle";
    if (self->inert)
        role = "inert";
    else if (self->coordinator.state != TPC_IDLE)
        role = "coordinator";
    else if (self->busy != TPC_NOBODY)
        role = two_phase_commit_blocked(self) ? "blocked" : "participant";
    *out = (struct member_status){.role = role,
                                  .term = self->incarnation,
                                  .orderer = self->inert ? 0 : self->spec->self,
                                  .commit_index = self->log.index,
                                  .applied_index = self->log.index,
                                  .last_index = self->log.index,
                                  .voter = !self->inert};
}

static const struct timer_kind timers[] = {{"wait", TPC_TIMER_WAIT, false},
                                           {"ready", TPC_TIMER_READY, false},
                                           {"resend", TPC_TIMER_RESEND, false},
                                           {0}};

#define RULES                                                                                                          \
    [TPC_VOTE_BEFORE_READY_STORED] = "vote-before-ready-stored",                                                       \
    [TPC_INIT_ANSWERS_ABORT_WITHOUT_MOVING] = "init-answers-abort-without-moving",                                     \
    [TPC_DECIDE_ALONE] = "decide-alone", [TPC_SEND_BEFORE_DECISION_STORED] = "send-before-decision-stored",            \
    [TPC_FORGET_BEFORE_ALL_ACKS] = "forget-before-all-acks", [TPC_ASK_PARTICIPANTS_ONLY] = "ask-participants-only",    \
    [TPC_ABSENCE_READ_AS_ABORT] = "absence-read-as-abort",                                                             \
    [TPC_ACK_BEFORE_DECISION_STORED] = "ack-before-decision-stored"

static const char *const rules[] = {RULES, NULL};
static const char *const presumed_commit_rules[] = {
    RULES, [TPC_ASK_BEFORE_START_STORED] = "ask-before-start-stored", NULL};

#define VARIANT(name, presumed)                                                                                        \
    static void *name##_create(struct heap *heap, const struct group_spec *spec, uint64_t seed)                        \
    {                                                                                                                  \
        return create(heap, spec, seed, presumed);                                                                     \
    }

#define TABLE(variant)                                                                                                 \
    .question = "commit", .order = ORDER_TOTAL, .atomic = true, .durable = true, .masks = MASKS_NOTHING,               \
    .traits = TRAITS_OF_LOG(NULL), .members_for_k = MEMBERS_ANY, .maturity = MATURITY_LAB,                             \
    .messages = {tpc_message_types, TPC_MESSAGES}, .records = {tpc_record_types, TPC_RECORDS},                         \
    .heap_size = heap_bytes, .effects_max = effects_max, .scratch_max = lesson_scratch_max,                            \
    .create = variant##_create, .step = step, .check = tpc_check, .status = status, .print = tpc_print,                \
    .canonical = tpc_canonical

VARIANT(basic, TRANSACTION_INIT)
const struct protocol two_phase_commit_protocol = {
    TABLE(basic),
    .name = "two-phase-commit",
    .summary = "All members execute a command or none does. A member that is down or undecided blocks the rest.",
    .timers = timers,
    .ablations = rules,
};

VARIANT(presumed_abort, TRANSACTION_ABORT)
const struct protocol presumed_abort_protocol = {
    TABLE(presumed_abort),
    .name = "presumed-abort",
    .summary = "Two-phase commit in which an abort is neither forced nor acknowledged: no record means abort.",
    .timers = timers,
    .ablations = rules,
};

VARIANT(presumed_commit, TRANSACTION_COMMIT)
const struct protocol presumed_commit_protocol = {
    TABLE(presumed_commit),
    .name = "presumed-commit",
    .summary = "Two-phase commit in which participants neither force nor acknowledge a commit.",
    .timers = timers,
    .ablations = presumed_commit_rules,
};
