/* Making and stepping a companion (companion.h). */
#include "node/companion/companion_internal.h"

#include "base/hash.h"
#include "base/panic.h"
#include "node/node_members.h"

enum { SCRATCH_ALIGNMENT = 16 };

static uint32_t cluster_members(const struct node *node, uint32_t out[ROSTER_MEMBERS_MAX])
{
    struct roster roster;
    return node_roster(node, node->members[0]->spec->group, &roster) ? roster_list(&roster, SEAT_MEMBER, out) : 0;
}

uint64_t companion_circle(const struct node *node)
{
    uint32_t members[ROSTER_MEMBERS_MAX], count = node_doubts(node) ? 0 : cluster_members(node, members);
    uint64_t circle = 0;
    bool belongs = false;
    for (uint32_t i = 0; i < count; i++) {
        circle = hash_mix(circle, members[i]);
        belongs |= members[i] == node->options->id;
    }
    return belongs ? circle | 1 : 0;
}

static bool make_core(struct companion *self)
{
    struct heap *heap = self->node->heap;
    size_t heap_bytes = self->protocol.heap_size(&self->spec);
    void *region = heap_alloc(heap, heap_bytes);
    self->heap = region != NULL ? heap_init(region, heap_bytes) : NULL;
    self->effects.capacity = self->protocol.effects_max(&self->spec);
    self->effects.list = heap_alloc(heap, self->effects.capacity * sizeof(struct effect));
    self->effects.scratch_size = self->protocol.scratch_max(&self->spec);
    self->effects.scratch = heap_alloc(heap, self->effects.scratch_size + SCRATCH_ALIGNMENT);
    if (self->heap != NULL && self->effects.list != NULL && self->effects.scratch != NULL)
        self->core = self->protocol.create(self->heap, &self->spec, self->node->options->seed ^ self->life);
    return self->core != NULL;
}

bool companion_begin(struct companion *self)
{
    struct node *node = self->node;
    uint32_t count = cluster_members(node, self->members);
    self->spec = (struct group_spec){.name = self->protocol.name,
                                     .self = node->options->id,
                                     .members = self->members,
                                     .member_count = count,
                                     .k = (count - 1) / 2,
                                     .protocol = &self->protocol,
                                     .safeguards_off = node->members[0]->spec->safeguards_off,
                                     .tuning = node->members[0]->spec->tuning};
    self->circle = companion_circle(node);
    self->life = self->life < node->incarnation ? node->incarnation : self->life + 1;
    buffer_init(&self->to_self, node->heap);
    if (!make_core(self)) {
        companion_end(self);
        return false;
    }
    companion_step(self, &(struct event){.kind = EVENT_START, .start = {.incarnation = self->life}});
    return true;
}

void companion_end(struct companion *self)
{
    struct heap *heap = self->node->heap;
    heap_free(heap, self->effects.scratch);
    heap_free(heap, self->effects.list);
    heap_free(heap, self->heap);
    if (self->to_self.heap != NULL)
        buffer_free(&self->to_self);
    self->effects = (struct effects){0};
    self->core = self->heap = NULL;
    self->circle = self->timer_count = self->lost = self->connected = 0;
    self->wants_turn = false;
}

/* ---- effects ---- */

/* Without memory the message is lost. */
static void send(struct companion *self, const struct effect_send *send)
{
    struct node *node = self->node;
    struct header header = node_header(node, HEADER_NODE, send->type, send->slot, (uint16_t)self->channel);
    header.length = (uint32_t)(send->head.size + send->tail.size);
    header.position = send->to_incarnation;
    header.sequence = self->circle;
    header.synced = self->life;
    struct blob *blob = node_blob_make(node, HEADER_SIZE + header.length);
    if (blob == NULL)
        return;
    header_seal(0, &header, send->head, send->tail, blob->bytes);
    if (send->head.size > 0)
        memcpy(blob->bytes + HEADER_SIZE, send->head.data, send->head.size);
    if (send->tail.size > 0)
        memcpy(blob->bytes + HEADER_SIZE + send->head.size, send->tail.data, send->tail.size);
    for (const uint32_t *to = send->to; to < send->to + send->to_count; to++) {
        const struct peer *peer = node_peer_of(node, *to);
        if (*to == node->options->id)
            (void)buffer_append(&self->to_self, blob->bytes, blob->size);
        else if (peer != NULL && self->may_send(self, peer, send->slot))
            node_send(node, NULL, *to, span_of(blob->bytes, blob->size), blob);
    }
    node_blob_release(node, blob);
}

static void arm(struct companion *self, const struct effect_arm *arm)
{
    struct armed *armed = self->timers, *end = armed + self->timer_count;
    while (armed < end && (armed->slot != arm->slot || armed->name != arm->name || armed->key != arm->key))
        armed++;
    if (armed < end)
        *armed = self->timers[--self->timer_count];
    if (arm->at_ns == EFFECT_DISARM)
        return;
    invariant(self->timer_count < TIMERS_MAX, "a companion arms at most 64 timers");
    self->timers[self->timer_count++] = (struct armed){arm->at_ns, arm->key, arm->name, arm->slot};
}

void companion_step(struct companion *self, struct event *event)
{
    struct node *node = self->node;
    if (self->core == NULL)
        return;
    event->now_ns = node->now_ns;
    event->wall_ns = node->wall_ns;
    event->wall_error_ns = INT64_MAX;
    event->late_ns = node_late_ns(node) + node->farthest_ns;
    self->effects.count = 0;
    self->effects.scratch_used = 0;
    self->wants_turn = event->kind != EVENT_TURN;
    self->protocol.step(self->core, event, &self->effects);
    for (const struct effect *effect = self->effects.list; effect < self->effects.list + self->effects.count;
         effect++) {
        if (effect->kind == EFFECT_SEND)
            send(self, &effect->send);
        else if (effect->kind == EFFECT_ARM)
            arm(self, &effect->arm);
        else if (effect->kind == EFFECT_AGAIN)
            self->wants_turn = true;
    }
    if (self->interpret != NULL)
        self->interpret(self);
}

/* ---- events ---- */

void companion_hint(struct companion *self, uint32_t peer, enum peer_state state)
{
    int place = self->core != NULL ? spec_member_place(&self->spec, peer) : -1;
    if (place < 0)
        return;
    self->lost |= state == PEER_LOST ? 1u << place : 0;
    self->connected = state == PEER_LOST ? self->connected & ~(1u << place) : self->connected | 1u << place;
    self->wants_turn = true;
}

static void hear_hints(struct companion *self)
{
    for (uint32_t place = 0; (self->lost | self->connected) >> place != 0; place++) {
        uint32_t node = self->members[place];
        if (self->lost >> place & 1)
            companion_step(self, &(struct event){.kind = EVENT_PEER, .peer = {node, PEER_LOST}});
        if (self->connected >> place & 1)
            companion_step(self, &(struct event){.kind = EVENT_PEER, .peer = {node, PEER_CONNECTED}});
    }
    self->lost = self->connected = 0;
}

static enum reject judge(const struct companion *self, const struct header *header, struct span body, void *decoded)
{
    if (self->core == NULL || header->sequence != self->circle)
        return REJECT_INSTANCE;
    if (spec_member_place(&self->spec, header->sender) < 0)
        return REJECT_ROLE;
    if (header->position != 0 && header->position != self->life)
        return REJECT_INCARNATION;
    const struct message_type *type = header->group <= UINT16_MAX
                                          ? protocol_message(&self->protocol, header->slot, (uint16_t)header->group)
                                          : NULL;
    return type == NULL ? REJECT_TYPE : message_decode(type, body, decoded) ? REJECT_NONE : REJECT_BODY;
}

void companion_receive(struct companion *self, const struct header *header, struct span body)
{
    uint64_t decoded[MESSAGE_STRUCT_SIZE_MAX / sizeof(uint64_t)];
    enum reject reason = judge(self, header, body, decoded);
    if (reason != REJECT_NONE) {
        node_reject(self->node, reason);
        return;
    }
    hear_hints(self);
    const struct event_message message = {.from = {header->sender, 0},
                                          .incarnation = header->synced,
                                          .slot = header->slot,
                                          .type = (uint16_t)header->group,
                                          .body = decoded};
    companion_step(self, &(struct event){.kind = EVENT_MESSAGE, .message = message});
}

static void hear_self(struct companion *self)
{
    struct buffer batch = self->to_self;
    struct header header;
    buffer_init(&self->to_self, batch.heap);
    for (size_t at = 0; at < batch.size; at += HEADER_SIZE + header.length) {
        header_decode(batch.data + at, &header);
        companion_receive(self, &header, span_of(batch.data + at + HEADER_SIZE, header.length));
    }
    buffer_free(&batch);
}

/* There is one. */
static uint32_t first_timer(const struct companion *self)
{
    uint32_t first = 0;
    for (uint32_t i = 1; i < self->timer_count; i++)
        if (self->timers[i].at_ns < self->timers[first].at_ns)
            first = i;
    return first;
}

void companion_turn(struct companion *self)
{
    hear_hints(self);
    if (self->to_self.size > 0)
        hear_self(self);
    for (uint32_t fired = 0; fired < TIMERS_MAX && self->timer_count > 0; fired++) {
        struct armed *first = &self->timers[first_timer(self)];
        if (first->at_ns > self->node->now_ns)
            break;
        struct event event = {.kind = EVENT_TIMEOUT, .timeout = {first->slot, first->name, first->key}};
        *first = self->timers[--self->timer_count];
        companion_step(self, &event);
    }
    if (self->wants_turn)
        companion_step(self, &(struct event){.kind = EVENT_TURN});
}

int64_t companion_next_ns(const struct companion *self)
{
    if (self->wants_turn || self->to_self.size > 0)
        return self->node->now_ns;
    return self->timer_count > 0 ? self->timers[first_timer(self)].at_ns : INT64_MAX;
}
