/* A member: its lives and ticks, and which message goes where (rpc.h). */
#include "lib/protocol/call/rpc_internal.h"

bool rpc_init(struct rpc *self, struct heap *heap, const struct rpc_options *options, const struct rpc_door *door)
{
    *self = (struct rpc){
        .heap = heap,
        .options = *options,
        .door = *door,
        .calls = heap_alloc_zero(heap, options->calls_max * sizeof *self->calls),
        .executions = heap_alloc_zero(heap, options->running_max * sizeof *self->executions),
        .peers = heap_alloc_zero(heap, options->member_count * sizeof *self->peers),
    };
    return self->calls != NULL && self->executions != NULL && self->peers != NULL;
}

void rpc_free(struct rpc *self)
{
    for (uint32_t i = 0; i < self->call_count; i++) {
        rpc_drop(self, &self->calls[i].request.bytes);
        rpc_drop(self, &self->calls[i].result);
    }
    for (uint32_t i = 0; i < self->execution_count; i++)
        rpc_drop(self, &self->executions[i].request.bytes);
    for (uint32_t place = 0; self->peers != NULL && place < self->options.member_count; place++) {
        for (uint32_t i = 0; i < self->peers[place].entry_count; i++)
            rpc_drop(self, &self->peers[place].entries[i].result);
        heap_free(self->heap, self->peers[place].entries);
    }
    heap_free(self->heap, self->calls);
    heap_free(self->heap, self->executions);
    heap_free(self->heap, self->peers);
}

/* ---- for the other files ---- */

struct rpc_peer *rpc_peer(const struct rpc *self, uint32_t node)
{
    for (uint32_t place = 0; place < self->options.member_count; place++)
        if (self->options.members[place] == node)
            return &self->peers[place];
    return NULL;
}

/* Without an answer nothing can be repeated, and only a call that somebody waits for can become an orphan. */
bool rpc_makes_sense(const struct rpc *self, const struct rpc_request *request)
{
    return request->slot < self->options.calls_max && request->semantics <= RPC_EXACTLY_ONCE &&
           request->mode <= RPC_ONE_WAY && request->orphans <= RPC_EXPIRATION && request->quantum_ns > 0 &&
           request->name_size > 0 && request->name_size <= request->bytes.size &&
           !(request->mode == RPC_ONE_WAY && rpc_is_reissued(request)) &&
           (request->mode == RPC_DEFERRED || request->orphans == RPC_RUN_ON);
}

bool rpc_keep(struct rpc *self, struct span first, struct span second, struct span *out)
{
    uint8_t *block = heap_alloc(self->heap, first.size + second.size);
    if (block == NULL)
        return false;
    if (first.size > 0)
        memcpy(block, first.data, first.size);
    if (second.size > 0)
        memcpy(block + first.size, second.data, second.size);
    *out = span_of(block, first.size + second.size);
    return true;
}

void rpc_drop(struct rpc *self, struct span *kept)
{
    heap_free(self->heap, (void *)(uintptr_t)kept->data);
    *kept = (struct span){0};
}

/* ---- epochs ---- */

static uint64_t bit_of(const struct rpc *self, uint32_t node)
{
    return UINT64_C(1) << (rpc_peer(self, node) - self->peers);
}

static void tell_epoch(struct rpc *self)
{
    self->untold_ns = 0;
    for (uint32_t place = 0; place < self->options.member_count; place++)
        if ((self->untold >> place & 1) != 0)
            rpc_send(self, self->options.members[place], RPC_EPOCH, &(struct rpc_epoch){self->life});
}

/* A quantum ends up to a tick late at the callee, and another one is for the last poll's way there. */
void rpc_start(struct rpc *self, uint64_t life)
{
    self->life = life;
    self->settled_ns = self->options.quantum_ns + 2 * self->options.tick_ns;
    self->untold = rpc_everybody(self) & ~bit_of(self, self->options.self);
    tell_epoch(self);
    rpc_caller_start(self);
}

/* ---- inputs ---- */

void rpc_set_vacant(struct rpc *self, uint64_t places)
{
    self->vacant = places & rpc_everybody(self);
}

void rpc_receive(struct rpc *self, uint32_t from, uint64_t life, enum rpc_message type, const void *body)
{
    struct rpc_peer *peer = rpc_peer(self, from);
    if (peer == NULL || life < peer->life)
        return;
    if (life > peer->life) {
        peer->life = life;
        rpc_on_epoch(self, from);
    }
    const struct rpc_request *request = body;
    const struct rpc_result *result = body;
    switch (type) {
    case RPC_LOCATE:
        rpc_on_locate(self, from, body);
        break;
    case RPC_REQUEST:
        if (request->caller == from && request->life == life && rpc_makes_sense(self, request))
            rpc_on_request(self, request);
        break;
    case RPC_POLL:
        rpc_on_poll(self, from, body);
        break;
    case RPC_KILL:
        rpc_on_kill(self, from, body);
        break;
    case RPC_RESULT:
        rpc_caller_hear(self, from, type, RPC_ABOUT(result), result->bytes);
        break;
    case RPC_HERE:
    case RPC_ABSENT:
    case RPC_ACCEPTED:
    case RPC_ABORTED:
    case RPC_FORGOTTEN:
    case RPC_REFUSED:
    case RPC_KILLED:
        rpc_caller_hear(self, from, type, *(const struct rpc_about *)body, (struct span){0});
        break;
    case RPC_EPOCH:
        rpc_send(self, from, RPC_EPOCH_HEARD, body);
        break;
    case RPC_EPOCH_HEARD:
        if (((const struct rpc_epoch *)body)->life == self->life)
            self->untold &= ~bit_of(self, from);
        break;
    case RPC_SEEK:
        if (self->door.owns(self->door.context, ((const struct rpc_seek *)body)->owner))
            rpc_send(self, from, RPC_CLAIM, body);
        break;
    case RPC_CLAIM:
        rpc_on_claim(self, body);
        break;
    case RPC_MESSAGES:
        break;
    }
}

void rpc_turn(struct rpc *self)
{
    rpc_callee_turn(self);
    rpc_caller_turn(self);
}

void rpc_tick(struct rpc *self)
{
    if (self->settled_ns > 0)
        self->settled_ns -= self->options.tick_ns;
    if (self->untold != 0 && (self->untold_ns += self->options.tick_ns) >= self->options.quantum_ns)
        tell_epoch(self);
    rpc_orphans_tick(self);
    rpc_caller_tick(self);
}

bool rpc_is_busy(const struct rpc *self)
{
    bool busy = self->settled_ns > 0 || (self->untold & ~self->vacant) != 0;
    for (uint32_t i = 0; i < RPC_BINDINGS && !busy; i++)
        busy = self->bindings[i].ticks > 0;
    for (const struct rpc_call *call = self->calls; call < self->calls + self->call_count && !busy; call++)
        busy = call->logged || (call->phase != RPC_FREE && call->phase != RPC_ENDED);
    for (uint32_t i = 0; i < self->execution_count && !busy; i++)
        busy = rpc_has_quantum(&self->executions[i]);
    return busy;
}

/* ---- for the explorer ---- */

static void canon_span(struct canon *out, struct span bytes)
{
    canon_u64(out, bytes.size);
    canon_bytes(out, bytes.data, bytes.size);
}

#define CANON_WORDS(out, ...) canon_bytes(out, (uint64_t[]){__VA_ARGS__}, sizeof(uint64_t[]){__VA_ARGS__})

static void canon_request(struct canon *out, const struct rpc_request *request)
{
    uint8_t head[MESSAGE_HEAD_SIZE_MAX];
    struct span tail;
    canon_bytes(out, head, message_encode(&rpc_message_types[RPC_REQUEST], request, head, &tail));
    canon_span(out, tail);
}

void rpc_canonical(const struct rpc *self, struct canon *out)
{
    CANON_WORDS(out, self->life, self->numbers, self->tickets, self->untold, (uint64_t)self->untold_ns,
                (uint64_t)self->settled_ns, self->call_count, self->execution_count);
    for (const struct rpc_call *call = self->calls; call < self->calls + self->call_count; call++) {
        CANON_WORDS(out, call->phase, call->to.node, call->to.life, call->callee, call->absent, (uint64_t)call->left_ns,
                    (uint64_t)call->silent_ns, call->fresh, call->logged, call->outcome);
        canon_request(out, &call->request);
        canon_span(out, call->result);
    }
    for (const struct rpc_execution *each = self->executions; each < self->executions + self->execution_count; each++) {
        CANON_WORDS(out, each->ticket, (uint64_t)each->left_ns, each->sought, each->restored);
        canon_request(out, &each->request);
    }
    for (const struct rpc_peer *peer = self->peers; peer < self->peers + self->options.member_count; peer++) {
        CANON_WORDS(out, peer->life, peer->entry_count);
        for (uint32_t i = 0; i < peer->entry_count; i++) {
            const struct rpc_entry *entry = &peer->entries[i];
            CANON_WORDS(out, entry->life, entry->number, entry->kept, entry->durable);
            canon_span(out, entry->result);
        }
    }
    for (const struct rpc_binding *binding = self->bindings; binding < self->bindings + RPC_BINDINGS; binding++)
        if (binding->ticks > 0)
            CANON_WORDS(out, binding->key, binding->life, binding->node, binding->ticks);
}
