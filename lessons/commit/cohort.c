/* A cohort's events, and how it comes back from its disk (cohort.h). */
#include "base/panic.h"
#include "lessons/commit/cohort_internal.h"

const struct field cohort_standing_fields[] = {MESSAGE_FIELDS(cohort_standing, COHORT_STANDING_FIELDS)};
const struct field cohort_command_fields[] = {MESSAGE_FIELDS(cohort_command, COHORT_COMMAND_FIELDS)};
const struct field cohort_refusal_fields[] = {MESSAGE_FIELDS(cohort_refusal, COHORT_REFUSAL_FIELDS)};

const struct timer_kind cohort_timers[] = {{"wait", COHORT_TIMER_WAIT, false}, {0}};

/* ---- checkpoints and restarts ---- */

/* The own part of a checkpoint. It tells of a transaction that is undecided as if it were aborted: of one that is
 * prepared all records stay, from READY on, and are read again. */
#define PART_FIELDS(FIELD, S) COHORT_STANDING_FIELDS(FIELD, S) FIELD(S, U64, as_of) FIELD(S, TIME, time_ns)
MESSAGE_STRUCT(cohort_part, PART_FIELDS)
static const struct field part_fields[] = {MESSAGE_FIELDS(cohort_part, PART_FIELDS)};
static const struct message_type part_type = MESSAGE_TYPE("PART", cohort_part, part_fields);

static void checkpoint(struct cohort *self, struct effects *out)
{
    struct cohort_part part = {COHORT_STANDING_OF(self), .time_ns = self->log.time_ns};
    part.as_of = cohort_is_prepared(self) ? self->ready_position - 1 : self->log.written;
    if (!cohort_is_decided(self))
        part.state = COHORT_ABORT;
    uint8_t bytes[MESSAGE_HEAD_SIZE_MAX];
    struct span tail;
    size_t size = message_encode(&part_type, &part, bytes, &tail);
    effect_checkpoint(out, part.as_of + 1, effects_copy(out, bytes, size));
}

static bool restore_part(struct cohort *self, const struct event_restore *restore)
{
    struct cohort_part part;
    if (!message_decode(&part_type, restore->part, &part) || part.state < COHORT_COMMIT || part.state > COHORT_ABORT)
        return false;
    self->standing = (struct cohort_standing){
        .number = part.number, .coordinator = part.coordinator, .state = part.state, .committed = part.committed};
    self->log.index = restore->index;
    self->log.time_ns = part.time_ns;
    self->log.checkpoint_as_of = part.as_of;
    return true;
}

/* False: the log is not what this member wrote. */
static bool restore_record(struct cohort *self, const struct event_restore *restore)
{
    const struct cohort_standing *standing = restore->body;
    if (restore->slot != 0 || restore->type >= self->rules->protocol->records.count ||
        !cohort_standing_fits(self, standing))
        return false;
    if (restore->position <= self->log.checkpoint_as_of)
        return true;
    bool follows_ready = cohort_is_prepared(self) && standing->number == self->standing.number;
    self->standing = *standing;
    switch (restore->type) {
    case COHORT_RECORD_READY:
        self->ready_position = restore->position;
        self->time_ns = ((const struct cohort_command *)restore->body)->time_ns;
        return cohort_is_prepared(self) && commit_log_has_room(&self->log);
    case COHORT_RECORD_COMMIT:
        if (follows_ready)
            commit_log_commit(&self->log, self->ready_position, self->time_ns, NULL);
        cohort_forget(self);
        return follows_ready && cohort_is_decided(self);
    case COHORT_RECORD_ABORT:
        cohort_forget(self);
        return cohort_is_decided(self);
    default: /* one of the protocol's own */
        if (self->rules->restore != NULL)
            self->rules->restore(self, restore->body);
        return follows_ready && cohort_is_prepared(self);
    }
}

static bool restore(struct cohort *self, const struct event_restore *restore)
{
    switch (restore->kind) {
    case RESTORE_PART:
        return restore_part(self, restore);
    case RESTORE_RECORD:
        return restore_record(self, restore);
    case RESTORE_GAP: /* what is lost may have been a promise */
        break;
    }
    return false;
}

static void start(struct cohort *self, const struct event_start *start, struct effects *out)
{
    self->started = true;
    self->incarnation = start->incarnation;
    self->checked = self->standing;
    self->inert = self->inert || start->kind == START_AMNESIAC;
    if (self->inert) {
        effect_note(out, "inert: promises were lost", 0);
        return;
    }
    effect_view(out, start->incarnation, self->spec->self); /* everybody coordinates what is asked of it */
    commit_log_start(&self->log, out);
    if (cohort_is_prepared(self))
        self->rules->recover(self, out);
}

/* ---- events ---- */

static void on_request(struct cohort *self, const struct event *event, struct effects *out)
{
    if (event->request.kind == REQUEST_UPDATE)
        commit_queue_take(&self->queue, &event->request, commit_log_refusal(&self->log, self->inert), out);
    else
        commit_log_serve(&self->log, event, self->spec->member_count, out);
}

static void take_part(struct cohort *self, const struct event *event, struct effects *out)
{
    if (event->kind == EVENT_RESULT)
        cohort_on_result(self, &event->result, out);
    else if (event->kind == EVENT_MESSAGE)
        cohort_on_message(self, &event->message, out);
    else if (event->kind == EVENT_TIMEOUT)
        cohort_on_timeout(self, out);
    else if (event->kind == EVENT_TURN) /* not before: another's transaction may be among this turn's messages */
        cohort_begin(self, event->wall_ns, out);
    if (commit_log_begin_checkpoint(&self->log))
        checkpoint(self, out);
}

void cohort_step(void *state, const struct event *event, struct effects *out)
{
    struct cohort *self = state;
    self->now_ns = event->now_ns;
    commit_log_event(&self->log, event);
    if (event->kind == EVENT_RESTORE)
        self->inert = self->inert || !restore(self, &event->restore);
    else if (event->kind == EVENT_START)
        start(self, &event->start, out);
    else if (event->kind == EVENT_REQUEST)
        on_request(self, event, out);
    else if (self->started && !self->inert)
        take_part(self, event, out);
}

/* ---- sizes and making ---- */

size_t cohort_heap_size(const struct group_spec *spec)
{
    (void)spec;
    /* The queue and the bundle that is asked about may each be fragmented to twice their size. */
    return HEAP_REGION_SIZE_MIN + sizeof(struct cohort) + 2 * COMMIT_QUEUE_BYTES + 5 * COMMIT_BYTES_MAX;
}

/* START delivers the history again; a vote or a decision may go to each member by itself. */
uint32_t cohort_effects_max(const struct group_spec *spec)
{
    return COMMIT_HISTORY_MAX + 24 + spec->member_count;
}

size_t cohort_scratch_max(const struct group_spec *spec)
{
    return (size_t)cohort_effects_max(spec) * EFFECT_SCRATCH_SIZE_MAX;
}

void *cohort_create(struct heap *heap, const struct group_spec *spec, const struct cohort_rules *rules)
{
    struct cohort *self = heap_alloc_zero(heap, sizeof *self);
    void *own = heap_alloc_zero(heap, rules->own_size);
    invariant(self != NULL && own != NULL, "heap_size() counts what create() needs");
    invariant(spec->member_count <= COHORT_MEMBERS_MAX, "a group has no more members than its protocol takes");
    self->rules = rules;
    self->spec = spec;
    self->own = own;
    self->queue.heap = heap;
    self->standing.state = COHORT_ABORT; /* of transaction 0, which is none */
    buffer_init(&self->bundle, heap);
    for (uint32_t place = 0, count = 0; place < spec->member_count; place++) {
        if (spec->members[place] == spec->self)
            self->place = place;
        else
            self->others[count++] = spec->members[place];
    }
    return self;
}
