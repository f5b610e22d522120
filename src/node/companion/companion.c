/* Making and stepping a companion (companion.h). */
#include "node/companion/companion_internal.h"

#include "base/hash.h"
#include "base/panic.h"
#include "node/node_members.h"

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
    self->runner.timers = (struct runner_timers){TIMERS_MOVE_LAST, .list = self->timers, .capacity = TIMERS_MAX};
    if (self->heap == NULL || !runner_allocate_effects(&self->runner, &self->spec, heap))
        return false;
    runner_create(&self->runner, &self->spec, self->heap, self->node->options->seed ^ self->life);
    return true;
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
                                     .rules_off = node->members[0]->spec->rules_off,
                                     .tuning = node->members[0]->spec->tuning};
    self->circle = companion_circle(node);
    self->life = self->life < node->incarnation ? node->incarnation : self->life + 1;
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
    runner_stop(&self->runner);
    runner_free_effects(&self->runner, heap);
    heap_free(heap, self->heap);
    self->heap = NULL;
    self->circle = self->lost = self->connected = 0;
}

/* ---- effects ---- */

/* Without memory the message is lost. No protocol of a companion sends to its own member. */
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
        if (peer != NULL && self->may_send(self, peer, send->slot))
            node_send(node, NULL, *to, span_of(blob->bytes, blob->size), blob);
    }
    node_blob_release(node, blob);
}

static bool send_messages(void *owner, const struct effect *effect)
{
    if (effect->kind == EFFECT_SEND)
        send(owner, &effect->send);
    return true;
}

void companion_step(struct companion *self, struct event *event)
{
    struct node *node = self->node;
    if (self->runner.core == NULL)
        return;
    runner_stamp(event, node->now_ns, node->wall_ns, node_late_ns(node) + node->farthest_ns, 0);
    self->runner.again = event->kind != EVENT_TURN;
    runner_step(&self->runner, event, 0, 0);
    bool room = runner_dispatch(&self->runner, send_messages, self);
    invariant(room, "a companion arms at most 64 timers");
    if (self->interpret != NULL)
        self->interpret(self);
}

/* ---- events ---- */

void companion_hint(struct companion *self, uint32_t peer, enum peer_state state)
{
    int place = self->runner.core != NULL ? spec_member_place(&self->spec, peer) : -1;
    if (place < 0)
        return;
    self->lost |= state == PEER_LOST ? 1u << place : 0;
    self->connected = state == PEER_LOST ? self->connected & ~(1u << place) : self->connected | 1u << place;
    self->runner.again = true;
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
    if (self->runner.core == NULL || header->sequence != self->circle)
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

void companion_turn(struct companion *self)
{
    hear_hints(self);
    for (uint32_t fired = 0; fired < TIMERS_MAX && runner_next_ns(&self->runner) <= self->node->now_ns; fired++) {
        struct event event = runner_take_earliest(&self->runner);
        companion_step(self, &event);
    }
    if (self->runner.again)
        companion_step(self, &(struct event){.kind = EVENT_TURN});
}

int64_t companion_next_ns(const struct companion *self)
{
    if (self->runner.again)
        return self->node->now_ns;
    return runner_next_ns(&self->runner);
}
