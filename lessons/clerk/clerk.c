/* A clerk's commands, its record and its timers (clerk.h). */
#include "lessons/clerk/clerk.h"

#include "base/panic.h"
#include "base/time.h"
#include "contract/reply.h"
#include "lessons/lesson.h"

enum { RETRY, TICK, WORK };
enum { STATE_SIZE_MAX = 96 << 10, BULK_SIZE_MAX = 4 << 10 /* of all messages of one step */ };

#define STATE_FIELDS(FIELD, S) FIELD(S, U64, lives) FIELD(S, U8, lost) FIELD(S, BYTES, kept)
MESSAGE_STRUCT(clerk_state, STATE_FIELDS)
static const struct field state_fields[] = {MESSAGE_FIELDS(clerk_state, STATE_FIELDS)};
const struct message_type clerk_record_types[1] = {MESSAGE_TYPE("STATE", clerk_state, state_fields)};
const struct timer_kind clerk_timers[] = {{"retry", RETRY, false}, {"tick", TICK, false}, {0}};
const struct timer_kind clerk_working_timers[] = {
    {"retry", RETRY, false}, {"tick", TICK, false}, {"work", WORK, true}, {0}};

size_t clerk_heap_size(const struct group_spec *spec)
{
    (void)spec;
    return HEAP_REGION_SIZE_MIN + 2 * STATE_SIZE_MAX;
}

uint32_t clerk_effects_max(const struct group_spec *spec)
{
    (void)spec;
    return CLERK_LETTERS_MAX + LESSON_COMMANDS_MAX + 24;
}

size_t clerk_scratch_max(const struct group_spec *spec)
{
    return clerk_effects_max(spec) * (EFFECT_SCRATCH_SIZE_MAX + CLERK_MEMBERS_MAX * sizeof(uint32_t)) + BULK_SIZE_MAX;
}

struct clerk *clerk_create(struct heap *heap, const struct group_spec *spec, const struct clerk_lesson *lesson)
{
    invariant(lesson->size + lesson->kept_size <= STATE_SIZE_MAX, "heap_size() has room for a lesson");
    int place = spec_member_place(spec, spec->self);
    struct clerk *self = heap_alloc_zero(heap, lesson->size + lesson->kept_size);
    if (self == NULL || place < 0 || spec->member_count > CLERK_MEMBERS_MAX)
        return NULL;
    self->lesson = lesson;
    self->spec = spec;
    self->place = (uint32_t)place;
    self->count = spec->member_count;
    self->shadow = (uint8_t *)self + lesson->size;
    self->answer.heap = heap;
    return self;
}

void clerk_send(struct clerk *self, uint32_t members, uint16_t type, const void *body)
{
    uint32_t size = self->spec->protocol->messages.types[type].struct_size;
    invariant(self->letter_count < CLERK_LETTERS_MAX && size <= CLERK_BODY_SIZE_MAX, "a step's messages have room");
    struct clerk_letter *letter = &self->letters[self->letter_count];
    letter->to = members & ((1u << self->count) - 1);
    letter->type = type;
    memcpy(letter->body, body, size);
    self->letter_count += letter->to != 0;
}

void clerk_work(struct clerk *self, uint32_t place, int64_t duration_ms)
{
    effect_arm(self->out, 0, WORK, place, self->now_ns + duration_ms * NS_PER_MS);
}

/* ---- the end of a command ---- */

static void end(struct clerk *self, enum reply_kind reply, bool room)
{
    invariant(room && self->serving, "a command ends once, and its answer has room");
    self->reply = reply;
    self->serving = false;
}

void clerk_answer_ok(struct clerk *self)
{
    end(self, REPLY_ANSWER, reply_simple(&self->answer, "OK"));
}

void clerk_answer_number(struct clerk *self, int64_t number)
{
    end(self, REPLY_ANSWER, reply_integer(&self->answer, number));
}

void clerk_answer_member(struct clerk *self, uint32_t place)
{
    clerk_answer_number(self, place + 1);
}

void clerk_answer_text(struct clerk *self, const char *text)
{
    end(self, REPLY_ANSWER, text != NULL ? reply_bulk(&self->answer, span_string(text)) : reply_null(&self->answer));
}

void clerk_refuse(struct clerk *self, const char *error)
{
    end(self, self->exposed ? REPLY_INDETERMINATE : REPLY_REFUSED, reply_append(&self->answer, span_string(error)));
}

bool clerk_read_member(struct clerk *self, const char *word, uint32_t *place)
{
    int64_t number;
    if (!number_parse_i64(span_string(word), &number) || number < 1 || number > self->count) {
        clerk_refuse(self, "ERR there is no such member; members are counted from 1, in the order of their nodes");
        return false;
    }
    *place = (uint32_t)number - 1;
    return true;
}

/* ---- serving ---- */

static const char *enqueue(void *state, const struct command *command, uint64_t number, struct effects *out)
{
    (void)out;
    struct clerk *self = state;
    struct clerk_command entry = {.number = number, .op = command->op};
    struct span arguments = command->arguments, word;
    uint32_t bit = (uint32_t)command->op - self->lesson->op_first;
    if (bit >= 32 || (self->lesson->ops >> bit & 1) == 0 || command->argc > CLERK_WORDS_MAX)
        return self->lesson->usage;
    for (uint32_t i = 0; argument_next(&arguments, &word); i++) {
        if (word.size == 0 || word.size >= CLERK_TEXT_SIZE || memchr(word.data, 0, word.size) != NULL)
            return "ERR an argument has 1 to 63 bytes in this lesson, and none of them is zero";
        memcpy(entry.words[i], word.data, word.size);
    }
    if (self->queue_count == CLERK_QUEUE_MAX)
        return "BUSY 16 commands wait at this member; the command has not been executed";
    self->queue[(self->queue_first + self->queue_count++) % CLERK_QUEUE_MAX] = entry;
    return NULL;
}

static void begin(struct clerk *self)
{
    self->command = self->queue[self->queue_first];
    self->queue_first = (self->queue_first + 1) % CLERK_QUEUE_MAX;
    self->queue_count--;
    self->ticket = clerk_ticket(self);
    self->begun_ns = self->now_ns;
    self->attempt = 0;
    self->serving = true;
    self->exposed = false;
}

/* Returns whether an attempt has begun. At most one command ends in a step. */
static bool serve(struct clerk *self, bool retry)
{
    bool begins = !self->serving && self->answer.size == 0 && self->queue_count > 0;
    if (begins)
        begin(self);
    else if (self->serving)
        self->attempt += retry;
    else
        return false;
    if (self->lost)
        clerk_refuse(self, "CLUSTERDOWN this member has lost its disk; nothing was executed: create another group");
    else if (self->disk_full && !self->exposed)
        clerk_refuse(self, "MISCONF the disk of this node is full; the command has not been executed");
    else if (self->attempt < CLERK_ATTEMPTS_MAX)
        self->lesson->serve(self, begins || retry);
    else
        clerk_refuse(self, self->exposed
                               ? "INDETERMINATE a member that the command waits for does not answer; it "
                                 "may have taken effect, or may still do so"
                               : "CLUSTERDOWN a member that the command waits for does not answer; try again");
    return begins || retry;
}

/* ---- events ---- */

static uint8_t *kept_of(struct clerk *self)
{
    return (uint8_t *)self + self->lesson->kept_at;
}

static void on_restore(struct clerk *self, const struct event_restore *restore)
{
    const struct clerk_state *record = restore->body;
    self->lost |= restore->kind == RESTORE_GAP;
    if (restore->kind != RESTORE_RECORD)
        return;
    self->lives = record->lives;
    self->lost = record->lost != 0 || record->kept.size != self->lesson->kept_size;
    if (!self->lost)
        memcpy(kept_of(self), record->kept.data, record->kept.size);
}

static void on_start(struct clerk *self, const struct event_start *start)
{
    self->lost |= start->kind == START_AMNESIAC;
    self->stored = start->position;
    if (self->lost)
        memset(kept_of(self), 0, self->lesson->kept_size);
    else if (self->lives == 0 && self->lesson->found != NULL)
        self->lesson->found(self);
    self->lives++;
}

/* The record comes first, because everything else waits for it. */
static void write_effects(struct clerk *self, bool must_store)
{
    const struct protocol *protocol = self->spec->protocol;
    size_t size = self->lesson->kept_size;
    if (must_store || memcmp(self->shadow, kept_of(self), size) != 0) {
        memcpy(self->shadow, kept_of(self), size);
        self->written = effect_store(self->out, &protocol->records, 0, 0,
                                     &(struct clerk_state){self->lives, self->lost, span_of(self->shadow, size)});
    }
    uint64_t after = self->written > self->stored ? self->written : 0;
    for (const struct clerk_letter *letter = self->letters; letter < self->letters + self->letter_count; letter++) {
        uint32_t nodes[CLERK_MEMBERS_MAX], count = 0;
        for (uint32_t place = 0; place < self->count; place++)
            if ((letter->to >> place & 1) != 0)
                nodes[count++] = self->spec->members[place];
        const void *to = effects_copy(self->out, nodes, count * sizeof *nodes).data;
        effect_send(self->out, &protocol->messages, 0, letter->type, letter->body, to, count)->after = after;
    }
    if (self->answer.size > 0) {
        struct span bytes = effects_copy(self->out, self->answer.data, self->answer.size);
        effect_reply(self->out, self->reply, false, self->command.number, 1, bytes)->after = after;
    }
    if (!self->serving && self->queue_count > 0)
        effect_again(self->out);
}

/* Timers run only while something is awaited, so an idle group sends nothing. */
static void go_on(struct clerk *self, const struct event *event, bool was_serving, bool must_store)
{
    bool timeout = event->kind == EVENT_TIMEOUT, tick = timeout && event->timeout.name == TICK;
    int64_t next_ns = event->now_ns + 2 * self->spec->tuning.heartbeat_ns + event->late_ns;
    bool attempts = serve(self, timeout && event->timeout.name == RETRY);
    bool awaits = !self->lost && self->lesson->advance != NULL &&
                  self->lesson->advance(self, tick || event->kind == EVENT_START);
    write_effects(self, must_store);
    if (self->serving ? attempts : was_serving)
        effect_arm(self->out, 0, RETRY, 0, self->serving ? next_ns : EFFECT_DISARM);
    if (awaits != (self->ticking && !tick))
        effect_arm(self->out, 0, TICK, 0, awaits ? next_ns : EFFECT_DISARM);
    self->ticking = awaits;
}

void clerk_step(void *state, const struct event *event, struct effects *out)
{
    struct clerk *self = state;
    if (event->kind == EVENT_RESTORE) {
        on_restore(self, &event->restore);
        return;
    }
    bool was_serving = self->serving, must_store = lesson_log_step(&self->log, event, out);
    self->out = out;
    self->now_ns = event->now_ns;
    self->letter_count = 0;
    buffer_clear(&self->answer);
    if (event->kind == EVENT_START) {
        on_start(self, &event->start);
    } else if (event->kind == EVENT_STORED) {
        self->disk_full = event->stored.room_bytes == 0;
        self->stored = event->stored.position > self->stored ? event->stored.position : self->stored;
    } else if (event->kind == EVENT_REQUEST) {
        lesson_on_request(self, enqueue, &self->highest_number, event, out);
    } else if (event->kind == EVENT_TIMEOUT && event->timeout.name == WORK) {
        self->lesson->worked(self, (uint32_t)event->timeout.key);
    } else if (event->kind == EVENT_MESSAGE && !self->lost && !self->disk_full) {
        int from = spec_member_place(self->spec, event->message.from.node);
        if (from >= 0)
            self->lesson->hear(self, (uint32_t)from, event->message.type, event->message.body);
    }
    /* Each life leaves a record, so that the tickets of the next one are higher. */
    go_on(self, event, was_serving, must_store || event->kind == EVENT_START);
    self->out = NULL;
}

/* ---- what it tells ---- */

void clerk_status(const void *state, struct member_status *out)
{
    const struct clerk *self = state;
    *out = (struct member_status){.role = self->lost ? "lost" : "server", .voter = !self->lost};
}

/* Places decide who is a home or a parent, so members are not interchangeable and nothing is renamed. */
void clerk_canonical(const void *state, struct canon *out)
{
    const struct clerk *self = state;
    const uint64_t numbers[] = {self->lives,   self->tickets,     self->lost,           self->disk_full,
                                self->ticking, self->queue_count, self->highest_number, self->serving};
    canon_bytes(out, numbers, sizeof numbers);
    canon_position(out, self->written, self->stored);
    for (uint32_t i = 0; i < self->queue_count; i++)
        canon_bytes(out, &self->queue[(self->queue_first + i) % CLERK_QUEUE_MAX], sizeof *self->queue);
    if (self->serving) {
        canon_bytes(out, &self->command, sizeof self->command);
        canon_u64(out, self->ticket);
        canon_u64(out, 2 * self->attempt + self->exposed);
    }
    canon_bytes(out, (const uint8_t *)self + self->lesson->kept_at, self->lesson->kept_size);
    canon_bytes(out, (const uint8_t *)self + self->lesson->plain_at, self->lesson->plain_size);
    if (self->lesson->canonical != NULL)
        self->lesson->canonical(self, out);
}
