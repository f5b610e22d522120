/* A member of a lesson on replication: its events, its start, and what it tells of itself (copies.h). */
#include "lessons/replica/copies/copies_internal.h"

_Static_assert(sizeof(struct write) == offsetof(struct write, unused) + 2, "a write has no padding");

enum { PRINTED_KEYS_MAX = 4 };

const struct field copies_write_fields[] = {MESSAGE_FIELDS(copies_write, COPIES_WRITE_FIELDS)};
const struct field copies_signal_fields[] = {MESSAGE_FIELDS(copies_signal, COPIES_SIGNAL_FIELDS)};
static const struct field begin_fields[] = {MESSAGE_FIELDS(copies_begin, COPIES_BEGIN_FIELDS)};

const struct message_type copies_record_types[COPIES_RECORDS] = {
    [COPIES_RECORD_WRITE] = COPIES_WRITE_TYPE("WRITE"),
    [COPIES_RECORD_BEGIN] = MESSAGE_TYPE("BEGIN", copies_begin, begin_fields),
};

const struct timer_kind copies_timers[] = {{"tick", 0, false}, {0}};

/* An array that grows by doubling needs its old and its new room for a moment. A checkpoint has all writes once
 * more, and its buffer may be twice as large as they are. */
size_t copies_heap_size(const struct group_spec *spec)
{
    size_t writes = (size_t)spec->member_count * COPIES_WRITES_MAX + 3 * COPIES_TABLE_MAX + 2 * COPIES_HELD_MAX;
    return HEAP_REGION_SIZE_MIN + 4 * sizeof(struct copies) + 5 * writes * sizeof(struct write);
}

uint32_t copies_effects_max(const struct group_spec *spec)
{
    (void)spec;
    return COPIES_HELD_MAX + COPIES_BURST_MAX + 4 * COPIES_MEMBERS_MAX + 16;
}

size_t copies_scratch_max(const struct group_spec *spec)
{
    return copies_effects_max(spec) * (EFFECT_SCRATCH_SIZE_MAX + sizeof(struct write));
}

struct copies *copies_create(struct heap *heap, const struct group_spec *spec, const struct lesson *lesson)
{
    int place = spec_member_place(spec, spec->self);
    struct copies *self = heap_alloc_zero(heap, lesson->size);
    if (self == NULL || place < 0 || spec->member_count > COPIES_MEMBERS_MAX)
        return NULL;
    self->lesson = lesson;
    self->spec = spec;
    self->heap = self->answer.heap = self->part.heap = heap;
    self->place = (uint32_t)place;
    self->count = spec->member_count;
    self->others = ((1u << self->count) - 1) & ~(1u << self->place);
    return self;
}

/* ---- events ---- */

static void on_restore(struct copies *self, const struct event_restore *restore)
{
    if (restore->kind == RESTORE_PART) {
        self->lost |= restore->origin == PART_ADOPTED || !copies_log_restore(self, restore->part);
    } else if (restore->kind == RESTORE_GAP) {
        self->lost = true;
    } else if (restore->type == COPIES_RECORD_BEGIN) {
        self->lives++;
        self->lost |= ((const struct copies_begin *)restore->body)->lost != 0;
    } else if (!self->lost) {
        self->lost = !copies_restore(self, restore->body);
    }
}

/* Each life leaves a record, so that the tickets of the next one are higher. */
static void on_start(struct copies *self, const struct event_start *start)
{
    static const struct message_table records = {copies_record_types, COPIES_RECORDS};
    self->lost |= start->kind == START_AMNESIAC;
    self->request.command.ticket = self->lives++ << 32;
    self->stored = start->position;
    copies_log_start(self);
    self->written = effect_store(self->out, &records, 0, COPIES_RECORD_BEGIN, &(struct copies_begin){self->lost});
}

/* The timer runs only while something is awaited, so an idle group sends nothing. */
static void go_on(struct copies *self, const struct event *event)
{
    bool tick = event->kind == EVENT_TIMEOUT, awaits = false;
    self->ticking &= !tick;
    copies_serve(self, tick);
    if (!self->lost && self->lesson->advance != NULL) {
        awaits = self->lesson->advance(self, tick);
        if (self->phase == COPIES_SERVING)
            copies_serve(self, false);
    }
    awaits |= !self->lost && copies_spread(self, tick);
    awaits |= self->phase == COPIES_SERVING;
    if (awaits && !self->ticking)
        effect_arm(self->out, 0, 0, 0, event->now_ns + 2 * self->spec->tuning.heartbeat_ns + event->late_ns);
    else if (!awaits && self->ticking)
        effect_disarm(self->out, 0, 0, 0);
    self->ticking = awaits;
}

void copies_step(void *state, const struct event *event, struct effects *out)
{
    struct copies *self = state;
    self->out = out;
    self->now_ns = event->now_ns;
    if (event->kind == EVENT_RESTORE) {
        on_restore(self, &event->restore);
    } else if (event->kind == EVENT_START) {
        on_start(self, &event->start);
    } else if (event->kind == EVENT_STORED) {
        self->disk_full = event->stored.room_bytes == 0;
        self->stored = event->stored.position > self->stored ? event->stored.position : self->stored;
    } else if (event->kind == EVENT_REQUEST) {
        copies_on_request(self, &event->request);
    } else if (event->kind == EVENT_MESSAGE && !self->lost && !self->disk_full) {
        copies_on_message(self, &event->message);
    }
    if (event->kind != EVENT_RESTORE) {
        go_on(self, event);
        copies_log_step(self, event);
    }
    self->out = NULL;
}

/* ---- what it tells ---- */

const char *copies_check(void *state)
{
    const struct copies *self = state;
    for (uint32_t place = 0; place < self->count; place++) {
        const struct writes *stream = &self->streams[place];
        if (stream->count != self->have[place] ||
            (stream->count > 0 && stream->list[stream->count - 1].number != stream->count))
            return "COPY-1 the writes of a stream were not applied in the order of their numbers";
        if (self->released[place] > self->have[copies_own_stream(self)])
            return "COPY-1 a write is to be sent that the member does not have";
    }
    return NULL;
}

void copies_status(const void *state, struct member_status *out)
{
    const struct copies *self = state;
    *out = (struct member_status){.role = self->lost ? "lost" : "replica", .term = self->epoch, .voter = !self->lost};
}

void copies_print_vector(const struct copies *self, const char *name, const uint64_t *vector, struct text *out)
{
    text_add(out, " ");
    text_add(out, name);
    for (uint32_t place = 0; place < self->count; place++) {
        text_add(out, place == 0 ? "=[" : ",");
        text_add_u64(out, vector[place]);
    }
    text_add(out, "]");
}

void copies_print_word(struct span word, struct text *out)
{
    for (size_t i = 0; i < word.size; i++) {
        bool plain = word.data[i] > ' ' && word.data[i] <= '~' && word.data[i] != '=';
        text_add_bytes(out, plain ? (const char *)word.data + i : "?", 1);
    }
}

/* "copies=[x:a,y:b] have=[2,0,0] held=0 unstored=0", with the lesson's words after the copies. */
void copies_print(const void *state, struct text *out)
{
    const struct copies *self = state;
    text_add(out, self->lost ? "lost=yes copies=[" : "copies=[");
    for (uint32_t i = 0, printed = 0; i < self->keys.count && printed < PRINTED_KEYS_MAX; i++) {
        const struct write *copy = &self->keys.list[i];
        if (copy->kind == WRITE_NONE)
            continue;
        text_add(out, printed++ > 0 ? "," : "");
        copies_print_word(word_span(&copy->key), out);
        text_add(out, ":");
        copies_print_word(word_span(&copy->value), out);
    }
    text_add(out, "]");
    if (self->lesson->print != NULL)
        self->lesson->print(self, out);
    if (self->lesson->one_stream) {
        text_add(out, " have=");
        text_add_u64(out, self->have[0]);
    } else {
        copies_print_vector(self, "have", self->have, out);
    }
    text_add(out, " held=");
    text_add_u64(out, self->held.count);
    text_add(out, " unstored=");
    text_add_u64(out, self->written - self->stored);
}

static void canon_writes(const struct writes *writes, struct canon *out)
{
    canon_u64(out, writes->count);
    canon_bytes(out, writes->list, writes->count * sizeof *writes->list);
}

static void canon_request(const struct copies_request *request, struct canon *out)
{
    canon_u64(out, 4 * request->number + 2u * request->read + (request->error != NULL));
    canon_bytes(out, &request->command, sizeof request->command);
}

/* Places decide who keeps a stream, so members are not interchangeable and nothing is renamed. */
void copies_canonical(const void *state, struct canon *out)
{
    const struct copies *self = state;
    const uint64_t numbers[] = {self->lives,
                                self->lost,
                                self->disk_full,
                                self->ticking,
                                self->clock,
                                self->epoch,
                                self->phase,
                                self->queue_count,
                                self->next_number[0],
                                self->next_number[1],
                                self->request.command.ticket};
    canon_bytes(out, numbers, sizeof numbers);
    canon_position(out, self->written, self->stored);
    canon_writes(&self->keys, out);
    canon_writes(&self->held, out);
    for (uint32_t place = 0; place < self->count; place++) {
        canon_writes(&self->streams[place], out);
        canon_u64(out, self->released[place] << 40 | self->sent[place] << 20 | self->acked[place]);
    }
    for (uint32_t i = 0; i < self->queue_count; i++)
        canon_request(&self->queue[(self->queue_first + i) % COPIES_QUEUE_MAX], out);
    if (self->phase != COPIES_IDLE) {
        canon_request(&self->request, out);
        canon_u64(out, 4 * self->ticks + 2u * self->due + self->exposed);
    }
    if (self->phase == COPIES_STORING) {
        canon_position(out, self->after, self->stored);
        canon_bytes(out, &self->seen, sizeof self->seen);
    }
    canon_bytes(out, self + 1, self->lesson->size - sizeof *self);
}
