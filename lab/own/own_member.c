/* A member that runs a protocol's own code: it turns events into calls of the handlers. */
#include <string.h>

#include "base/time.h"
#include "lab/own/own_internal.h"
#include "lessons/lesson.h"

/* ---- handlers ---- */

/* The call gets the member's state. */
static void address(const struct own_member *self, struct own_call *call)
{
    call->own = self->own;
    call->node_count = self->spec->member_count;
    call->node = self->spec->self;
    call->nodes[call->node] = self->node;
    if (self->node->explored)
        self->node->wants = self->version;
}

void own_handle(struct own_member *self, struct own_call *call, const struct event *event, struct effects *out)
{
    struct own_node *node = self->node;
    if (!self->own->has[call->entry])
        return;
    address(self, call);
    call->member = self;
    call->out = out;
    call->now_ns = event->now_ns;
    bool fine = own_call(call);
    node->holds = node->wants = OWN_NOTHING;
    if (!fine)
        memcpy(self->broken, call->broken, sizeof self->broken);
    else if (!node->explored)
        self->version++;
    else if ((node->holds = own_shelve(buffer_span(&node->packed))) != OWN_NOTHING)
        self->version = node->holds;
    else
        snprintf(self->broken, sizeof self->broken,
                 "MISUSE the states of nodes fill the %zu MiB that the explorer has for them; explore less",
                 heap_size(own_heap()) >> 20);
    if (!self->clock.read)
        self->clock = (struct own_clock){0};
}

/* The clock is set by the wall clock, so that it goes on after a crash. From then on it runs with the timers. */
static void on_start(struct own_member *self, const struct event *event, struct effects *out)
{
    const int64_t first_wall_ns = INT64_C(1700000000) * NS_PER_S, most_ns = 1000000 * NS_PER_S;
    int64_t passed_ns = event->wall_ns - first_wall_ns;
    self->zero_ns = event->now_ns - (passed_ns < 0 ? 0 : passed_ns < most_ns ? passed_ns : most_ns);
    self->started = true;
    self->incarnation = event->start.incarnation;
    self->stored = event->start.position;
    own_handle(self, &(struct own_call){.entry = OWN_START}, event, out);
}

static void on_timeout(struct own_member *self, const struct event *event, struct effects *out)
{
    int timer = event->timeout.name;
    if (self->clock.due_ms[timer] > self->clock.now_ms)
        self->clock.now_ms = self->clock.due_ms[timer];
    self->clock.due_ms[timer] = 0;
    struct own_call call = {.entry = OWN_TIMER, .subject = self->own->code->timers[timer], .number = timer};
    own_handle(self, &call, event, out);
}

static void step(void *state, const struct event *event, struct effects *out)
{
    struct own_member *self = state;
    if (self->broken[0] != '\0')
        return;
    own_take_back(self->node);
    self->decisions->before = self->decisions->counted;
    own_stable_step(self, event, out);
    switch (event->kind) {
    case EVENT_RESTORE:
        own_stable_restore(self, &event->restore);
        return;
    case EVENT_START:
        on_start(self, event, out);
        break;
    case EVENT_STORED:
        self->stored = event->stored.position > self->stored ? event->stored.position : self->stored;
        own_decisions_count(self, out);
        break;
    case EVENT_MESSAGE:
        own_receive(self, event, out);
        break;
    case EVENT_TIMEOUT:
        on_timeout(self, event, out);
        break;
    case EVENT_REQUEST:
    case EVENT_TURN:
        own_serve(self, event, out);
        break;
    case EVENT_RESULT:
    case EVENT_STATE:
    case EVENT_PEER:
        break;
    }
    own_decisions_sum_up(self, out);
    if (own_may_serve(self))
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
    struct own_call call = {.entry = OWN_PRINT, .text = out};
    address(self, &call);
    if (!own_call(&call))
        text_add(out, call.broken);
}

static void canonical(const void *state, struct canon *out)
{
    const struct own_member *self = state;
    const struct own_decisions *decisions = self->decisions;
    const uint64_t numbers[] = {self->started,    self->broken[0] != '\0', self->handed,        self->queue_count,
                                decisions->count, self->version,           self->stable.shelved};
    canon_bytes(out, numbers, sizeof numbers);
    canon_position(out, self->written, self->stored);
    canon_bytes(out, self->queue, self->queue_count * sizeof *self->queue);
    for (uint32_t i = 0; i < decisions->count; i++) {
        canon_u64(out, (uint32_t)decisions->list[i].about);
        canon_u64(out, decisions->list[i].value);
        canon_position(out, decisions->list[i].after, self->stored);
    }
    canon_bytes(out, &self->clock, sizeof self->clock);
}

/* ---- the table ---- */

static size_t heap_bytes(const struct group_spec *)
{
    enum { EXPLORED_DECISIONS_BYTES = 64 << 10 };
    return HEAP_REGION_SIZE_MIN + 2 * sizeof(struct own_member) + own_queue_heap_size() + EXPLORED_DECISIONS_BYTES;
}

static uint32_t effects_max(const struct group_spec *)
{
    return OWN_CALLS_MAX + OWN_DECISIONS_NOTED + OWN_REQUESTS_MAX + 8;
}

static size_t scratch_max(const struct group_spec *spec)
{
    return effects_max(spec) * ((size_t)EFFECT_SCRATCH_SIZE_MAX + LOCKSTEP_NODES_MAX * sizeof(uint32_t));
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    const struct own *own = (const void *)spec->protocol;
    struct own_member *self = lesson_alloc(heap, sizeof *self);
    self->own = own;
    self->spec = spec;
    self->heap = heap;
    self->node = own_node_begin(own, spec);
    self->version = self->node->wants;
    self->stable.shelved = OWN_NOTHING;
    self->decisions = self->node->explored ? lesson_alloc(heap, sizeof *self->decisions) : &self->node->decisions;
    map_init(&self->decisions->places, self->node->explored ? heap : own_heap());
    random_seed(&self->random, seed);
    own_set_running(own);
    return self;
}

void own_member_fill(struct protocol *protocol)
{
    protocol->question = "own";
    protocol->summary = "A protocol of one's own.";
    protocol->durable = true;
    protocol->members_max = LOCKSTEP_NODES_MAX;
    protocol->records = own_records;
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
