/* A member that runs a protocol's own code: it turns events into calls of the handlers.
 *
 * Stable storage is one record, and the log is cut before the latest. The code sees a write as done at once, because
 * whatever it lets the outside know afterwards waits for that record. Requests wait in a queue, and each is handed over
 * in a step of its own. */
#include <limits.h>
#include <string.h>

#include "base/panic.h"
#include "lab/own/own_internal.h"
#include "lessons/lesson.h"

static const struct field stored_fields[] = {MESSAGE_FIELDS(own_stored, OWN_STORED_FIELDS)};
static const struct message_type record_types[] = {MESSAGE_TYPE("STABLE", own_stored, stored_fields)};

void own_member_store(struct own_member *self, struct effects *out)
{
    const struct own_stored record = {effects_copy(out, self->stable, self->stable_size)};
    self->written = effect_store(out, &self->own->protocol.records, 0, 0, &record);
}

void own_member_note_decision(const struct own_decision *decision, struct effects *out)
{
    char words[OWN_NOTE_SIZE];
    int length = snprintf(words, sizeof words, decision->about == 0 ? "decides %d" : "decides %d about %d",
                          decision->value, decision->about);
    effect_note(out, (const char *)effects_copy(out, words, (size_t)length + 1).data, 0);
}

void own_request_print(const struct own *own, const struct own_request *request, char *out, size_t size)
{
    const char *name = own->request_names[request->type];
    bool valued = service_command_find(own->commands, span_string(name))->arguments > 0;
    snprintf(out, size, valued ? "%s %d" : "%s", name, request->value);
}

/* ---- handlers ---- */

static void handle(struct own_member *self, struct own_call call, const struct event *event, struct effects *out)
{
    static const uint8_t fence[OWN_FENCE_SIZE];
    call.own = self->own;
    call.node_count = self->spec->member_count;
    call.node = self->spec->self;
    call.member = self;
    call.out = out;
    call.now_ns = event->now_ns;
    if (own_call(&call) && memcmp(self->state + self->own->code->state_size, fence, sizeof fence) != 0)
        own_blame(&call, "CRASH", "", "wrote behind the end of struct state; check its arrays, and .state_size");
    memcpy(self->broken, call.broken, sizeof self->broken);
}

static void on_message(struct own_member *self, const struct event *event, struct effects *out)
{
    const struct own_message *message = &self->own->messages[event->message.type];
    int numbers[1 + LOCKSTEP_FIELDS_MAX] = {message->type};
    for (uint32_t i = 0; i < self->own->message_types[event->message.type].field_count; i++)
        numbers[1 + message->places[i]] = (int)((const int64_t *)event->message.body)[i];
    const struct own_call call = {
        .entry = OWN_MESSAGE, .subject = message->name, .number = (int)event->message.from.node, .input = numbers};
    handle(self, call, event, out);
}

static void on_timeout(struct own_member *self, const struct event *event, struct effects *out)
{
    int timer = event->timeout.name;
    handle(self, (struct own_call){.entry = OWN_TIMER, .subject = self->own->code->timers[timer], .number = timer},
           event, out);
}

static const char *enqueue(void *state, const struct command *command, uint64_t number, struct effects *out)
{
    struct own_member *self = state;
    struct span arguments = command->arguments, word;
    int type = command->op - OWN_OP_FIRST;
    int64_t value = 0;
    (void)out;
    if (type < 0 || type >= OWN_COUNT(requests) || self->own->code->requests[type] == NULL)
        return "ERR the protocol has no such request";
    if (argument_next(&arguments, &word) && (!number_parse_i64(word, &value) || value < INT_MIN || value > INT_MAX))
        return "ERR the value of a request is an int";
    if (self->queue_count == OWN_QUEUE_MAX)
        return "BUSY 8 requests wait at this node";
    self->queue[self->queue_count++] = (struct own_request){.number = number, .type = type, .value = (int)value};
    return NULL;
}

static void serve(struct own_member *self, const struct event *event, struct effects *out)
{
    char words[OWN_NAME_SIZE + 16];
    if (self->serving || self->queue_count == 0)
        return;
    const struct own_request *request = &self->queue[0];
    self->serving = true;
    own_request_print(self->own, request, words, sizeof words);
    if (self->spec->service == NULL) /* the explorer has no clients that could tell it */
        effect_note(out, (const char *)effects_copy(out, words, strlen(words) + 1).data, 0);
    handle(self,
           (struct own_call){.entry = OWN_REQUEST, .subject = words, .number = request->type, .value = request->value},
           event, out);
}

static void on_stored(struct own_member *self, const struct event_stored *stored, struct effects *out)
{
    self->stored = stored->position > self->stored ? stored->position : self->stored;
    for (struct own_decision *at = self->decisions; at < self->decisions + self->decision_count; at++) {
        if (at->after == 0 || at->after > self->stored)
            continue;
        at->after = 0;
        own_member_note_decision(at, out);
    }
}

static void on_restore(struct own_member *self, const struct event_restore *restore)
{
    const struct own_stored *record = restore->body;
    if (restore->kind != RESTORE_RECORD || record->data.size > sizeof self->stable)
        return;
    self->stable_size = record->data.size;
    if (record->data.size > 0)
        memcpy(self->stable, record->data.data, record->data.size);
}

static void step(void *state, const struct event *event, struct effects *out)
{
    struct own_member *self = state;
    if (self->broken[0] != '\0')
        return;
    if (lesson_log_step(&self->log, event, out))
        own_member_store(self, out);
    switch (event->kind) {
    case EVENT_RESTORE:
        on_restore(self, &event->restore);
        return;
    case EVENT_START:
        self->started = true;
        self->stored = event->start.position;
        handle(self, (struct own_call){.entry = OWN_START}, event, out);
        break;
    case EVENT_STORED:
        on_stored(self, &event->stored, out);
        break;
    case EVENT_MESSAGE:
        on_message(self, event, out);
        break;
    case EVENT_TIMEOUT:
        on_timeout(self, event, out);
        break;
    case EVENT_REQUEST:
        lesson_on_request(self, enqueue, &self->highest_number, event, out);
        serve(self, event, out);
        break;
    case EVENT_TURN:
        serve(self, event, out);
        break;
    case EVENT_RESULT:
    case EVENT_STATE:
    case EVENT_PEER:
        break;
    }
    if (!self->serving && self->queue_count > 0)
        effect_again(out);
}

/* ---- what it tells ---- */

/* The explorer loads other states into the member's memory while it still holds the sentence. */
static const char *check(void *state)
{
    static char sentence[OWN_SENTENCE_SIZE];
    const struct own_member *self = state;
    return self->broken[0] == '\0' ? NULL : memcpy(sentence, self->broken, sizeof sentence);
}

static void status(const void *state, struct member_status *out)
{
    (void)state;
    *out = (struct member_status){.role = "member", .voter = true};
}

/* Only traces and scenarios print, and they must not change a run. So a mistake here is shown in place of the state. */
static void print(const void *state, struct text *out)
{
    const struct own_member *self = state;
    struct own_call call = {.own = self->own,
                            .entry = OWN_PRINT,
                            .node_count = self->spec->member_count,
                            .node = self->spec->self,
                            .input = self->state,
                            .text = out};
    if (!own_call(&call))
        text_add(out, call.broken);
}

static void canonical(const void *state, struct canon *out)
{
    const struct own_member *self = state;
    const uint64_t numbers[] = {self->started,     self->broken[0] != '\0', self->serving,
                                self->queue_count, self->decision_count,    self->stable_size};
    canon_bytes(out, numbers, sizeof numbers);
    canon_position(out, self->written, self->stored);
    canon_bytes(out, self->queue, self->queue_count * sizeof *self->queue);
    for (const struct own_decision *at = self->decisions; at < self->decisions + self->decision_count; at++) {
        canon_u64(out, (uint64_t)(uint32_t)at->about << 32 | (uint32_t)at->value);
        canon_position(out, at->after, self->stored);
    }
    canon_bytes(out, self->stable, self->stable_size);
    canon_bytes(out, self->state, self->own->language->state_size(self->own, self->state));
}

/* ---- the table ---- */

static size_t heap_bytes(const struct group_spec *spec)
{
    (void)spec;
    return HEAP_REGION_SIZE_MIN + 2 * (sizeof(struct own_member) + LOCKSTEP_STATE_MAX + OWN_FENCE_SIZE);
}

static uint32_t effects_max(const struct group_spec *spec)
{
    (void)spec;
    return OWN_CALLS_MAX + OWN_DECISIONS_MAX + LESSON_COMMANDS_MAX + 8;
}

static size_t scratch_max(const struct group_spec *spec)
{
    return effects_max(spec) * ((size_t)EFFECT_SCRATCH_SIZE_MAX + LOCKSTEP_STABLE_MAX);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    const struct own *own = (const void *)spec->protocol;
    struct own_member *self = heap_alloc_zero(heap, sizeof *self + own->code->state_size + OWN_FENCE_SIZE);
    invariant(self != NULL, "heap_size() counts what create() needs");
    self->own = own;
    self->spec = spec;
    random_seed(&self->random, seed);
    own_set_running(own);
    own->language->prepare(self);
    return self;
}

void own_member_fill(struct protocol *protocol)
{
    protocol->question = "own";
    protocol->summary = "A protocol of one's own.";
    protocol->durable = true;
    protocol->members_max = LOCKSTEP_NODES_MAX;
    protocol->records = (struct message_table){.types = record_types, .count = 1};
    protocol->heap_size = heap_bytes;
    protocol->effects_max = effects_max;
    protocol->scratch_max = scratch_max;
    protocol->create = create;
    protocol->step = step;
    protocol->check = check;
    protocol->status = status;
    protocol->print = print;
    protocol->canonical = canonical;
}
