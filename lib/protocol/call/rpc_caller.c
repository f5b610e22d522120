/* A call at its caller (rpc.h): BEGUN -> LOCATING -> SENT -> WAITING -> ENDED.
 *
 * No request leaves before a callee has said that it is there. So "cannot locate" means that nothing was sent, and all
 * that goes wrong later leaves the outcome open, unless the callee says otherwise. */
#include "base/error.h"
#include "base/hash.h"
#include "lib/protocol/call/rpc_internal.h"

enum { BINDING_TICKS = 2 };

static bool is_open(const struct rpc_call *call)
{
    return call->phase != RPC_FREE && call->phase != RPC_ENDED;
}

/* ---- bindings, which spare a busy caller the locating ---- */

static uint64_t key_of(const struct rpc_call *call)
{
    const uint64_t wish[2] = {call->to.life, (uint64_t)call->to.node << 8 | call->request.semantics};
    return hash_keyed(wish, call->request.bytes.data, call->request.name_size);
}

static void note_binding(struct rpc *self, const struct rpc_call *call, uint32_t callee)
{
    uint64_t key = key_of(call);
    self->bindings[key % RPC_BINDINGS] = (struct rpc_binding){key, rpc_peer(self, callee)->life, callee, BINDING_TICKS};
}

/* The node, or 0. */
static uint32_t find_binding(const struct rpc *self, const struct rpc_call *call)
{
    uint64_t key = key_of(call);
    const struct rpc_binding *binding = &self->bindings[key % RPC_BINDINGS];
    bool holds = binding->ticks > 0 && binding->key == key && binding->life == rpc_peer(self, binding->node)->life;
    return holds ? binding->node : 0;
}

/* ---- what is sent and stored ---- */

static void probe(struct rpc *self, const struct rpc_call *call, enum rpc_message type)
{
    const struct rpc_request *request = &call->request;
    rpc_send(self, call->callee, type,
             &(struct rpc_probe){request->life, request->number, request->slot, request->bound, request->semantics});
}

static void send_locate(struct rpc *self, const struct rpc_call *call)
{
    const struct rpc_request *request = &call->request;
    rpc_send(self, call->to.node, RPC_LOCATE,
             &(struct rpc_locate){request->life, request->number, request->slot, call->to.life, request->semantics,
                                  rpc_name(request)});
}

static void send_request(struct rpc *self, const struct rpc_call *call)
{
    self->door.send(self->door.context, call->callee, RPC_REQUEST, &call->request, call->logged);
}

static void set_logged(struct rpc *self, struct rpc_call *call, bool logged)
{
    const struct rpc_request *request = &call->request;
    if (call->logged != logged)
        self->door.store(self->door.context, logged ? RPC_RECORD_CALLING : RPC_RECORD_SETTLED,
                         &(struct rpc_logged){request->life, request->number, request->slot, call->callee});
    call->logged = logged;
}

/* ---- from phase to phase ---- */

static void enter(struct rpc_call *call, enum rpc_phase phase)
{
    call->phase = phase;
    call->silent_ns = 0;
    call->fresh = true;
}

static void end(struct rpc *self, struct rpc_call *call, enum rpc_outcome outcome)
{
    call->phase = RPC_ENDED;
    call->outcome = outcome;
    rpc_drop(self, &call->request.bytes);
    self->door.ended(self->door.context, call);
}

/* Nobody will wait for it, so the callee may as well stop. */
static void abandon(struct rpc *self, const struct rpc_call *call)
{
    if (call->callee != 0 && call->request.orphans != RPC_RUN_ON)
        probe(self, call, RPC_KILL);
}

static void give_up(struct rpc *self, struct rpc_call *call)
{
    abandon(self, call);
    bool sent = call->callee != 0 && !rpc_lacks(self, RPC_SILENCE_READ_AS_ABSENCE);
    end(self, call, sent ? RPC_OUTCOME_UNKNOWN : RPC_CANNOT_LOCATE);
}

static void bind_to(struct rpc *self, struct rpc_call *call, uint32_t callee)
{
    call->callee = callee;
    call->request.bound = rpc_peer(self, callee)->life;
    enter(call, RPC_SENT);
    set_logged(self, call, call->request.orphans == RPC_EXTERMINATION && !rpc_lacks(self, RPC_CALL_NOT_LOGGED));
    send_request(self, call);
}

static void send_first(struct rpc *self, struct rpc_call *call, uint32_t callee)
{
    bind_to(self, call, callee);
    if (call->request.mode == RPC_ONE_WAY ||
        (call->request.mode == RPC_ASYNCHRONOUS && rpc_lacks(self, RPC_ACCEPTED_WHEN_SENT)))
        end(self, call, RPC_DONE);
}

static void locate(struct rpc *self, struct rpc_call *call)
{
    enter(call, RPC_LOCATING);
    send_locate(self, call);
}

/* ---- answers ---- */

static void on_located(struct rpc *self, struct rpc_call *call, uint32_t from, bool here)
{
    if (call->to.node != 0 && call->to.node != from)
        return;
    if (here) {
        note_binding(self, call, from);
        send_first(self, call, from);
        return;
    }
    call->absent |= UINT64_C(1) << (rpc_peer(self, from) - self->peers);
    if (call->callee == 0 && (call->to.node != 0 || (call->absent | self->vacant) == rpc_everybody(self)))
        end(self, call, RPC_CANNOT_LOCATE);
}

/* A reference ends with its life. Under exactly once a new life that has no record proves that nothing has changed. */
static void on_forgotten(struct rpc *self, struct rpc_call *call)
{
    bool restarted = rpc_peer(self, call->callee)->life != call->request.bound;
    if (!rpc_is_reissued(&call->request))
        give_up(self, call);
    else if (restarted && call->to.life != 0)
        end(self, call, call->request.semantics == RPC_EXACTLY_ONCE ? RPC_ROLLED_BACK : RPC_OUTCOME_UNKNOWN);
    else if (restarted || call->phase == RPC_WAITING)
        bind_to(self, call, call->callee);
}

static void on_answer(struct rpc *self, struct rpc_call *call, enum rpc_message type, struct span result)
{
    call->silent_ns = 0;
    if (type == RPC_ACCEPTED && call->request.mode == RPC_DEFERRED) {
        call->phase = RPC_WAITING;
    } else if (type == RPC_FORGOTTEN) {
        on_forgotten(self, call);
    } else if (type == RPC_REFUSED) {
        give_up(self, call);
    } else if (rpc_keep(self, result, (struct span){0}, &call->result)) {
        note_binding(self, call, call->callee);
        set_logged(self, call, false);
        end(self, call, type == RPC_ABORTED ? RPC_ROLLED_BACK : RPC_DONE);
    }
}

void rpc_caller_hear(struct rpc *self, uint32_t from, enum rpc_message type, struct rpc_about about, struct span result)
{
    if (about.slot >= self->call_count)
        return;
    struct rpc_call *call = &self->calls[about.slot];
    bool named = call->request.life == about.life && call->request.number == about.number;
    if (!named && !(type == RPC_RESULT && rpc_lacks(self, RPC_RESULT_NOT_MATCHED)))
        return;
    if (type == RPC_HERE || type == RPC_ABSENT) {
        if (call->phase == RPC_LOCATING)
            on_located(self, call, from, type == RPC_HERE);
    } else if (type == RPC_KILLED) {
        if (from == call->callee && !is_open(call))
            set_logged(self, call, false);
    } else if (from == call->callee && (call->phase == RPC_SENT || call->phase == RPC_WAITING)) {
        on_answer(self, call, type, result);
    }
}

/* ---- time ---- */

void rpc_caller_start(struct rpc *self)
{
    for (struct rpc_call *call = self->calls; call < self->calls + self->call_count; call++) {
        if (is_open(call) && call->callee != 0)
            give_up(self, call);
        else if (is_open(call))
            call->phase = RPC_BEGUN;
        else if (call->logged)
            probe(self, call, RPC_KILL);
    }
}

/* Under expiration a life first waits until the orphans of those before it are gone. */
void rpc_caller_turn(struct rpc *self)
{
    for (struct rpc_call *call = self->calls; call < self->calls + self->call_count; call++) {
        if (call->phase != RPC_BEGUN || (call->request.orphans == RPC_EXPIRATION && self->settled_ns > 0))
            continue;
        call->request.life = self->life;
        uint32_t callee = find_binding(self, call);
        if (callee != 0)
            send_first(self, call, callee);
        else
            locate(self, call);
    }
    while (self->call_count > 0 && self->calls[self->call_count - 1].phase == RPC_FREE &&
           !self->calls[self->call_count - 1].logged)
        self->call_count--;
}

static void repeat(struct rpc *self, const struct rpc_call *call)
{
    if (call->phase == RPC_LOCATING)
        send_locate(self, call);
    else if (call->phase == RPC_WAITING || call->request.semantics == RPC_MAYBE)
        probe(self, call, RPC_POLL);
    else
        send_request(self, call);
}

/* Only who does not mind a second execution may turn to another callee; and the log names one. */
static void tick_open(struct rpc *self, struct rpc_call *call)
{
    bool patient = call->silent_ns < self->options.patience_ns;
    if (call->left_ns <= 0 || (!patient && (call->callee == 0 || !rpc_is_reissued(&call->request)))) {
        give_up(self, call);
        return;
    }
    if (call->left_ns != INT64_MAX)
        call->left_ns -= self->options.tick_ns;
    if (call->phase == RPC_BEGUN)
        return;
    if (patient)
        call->silent_ns += self->options.tick_ns;
    if (call->fresh)
        call->fresh = false;
    else if (!patient && call->request.semantics == RPC_AT_LEAST_ONCE && call->to.node == 0 && !call->logged)
        locate(self, call);
    else
        repeat(self, call);
}

void rpc_caller_tick(struct rpc *self)
{
    for (struct rpc_binding *binding = self->bindings; binding < self->bindings + RPC_BINDINGS; binding++)
        binding->ticks -= binding->ticks > 0;
    for (struct rpc_call *call = self->calls; call < self->calls + self->call_count; call++) {
        if (is_open(call))
            tick_open(self, call);
        else if (call->logged)
            probe(self, call, RPC_KILL);
    }
}

/* ---- the program's ---- */

static bool can_be_met(const struct rpc *self, const struct rpc_wish *wish)
{
    return wish->name.size <= RPC_NAME_SIZE_MAX && (wish->to.node == 0 || rpc_peer(self, wish->to.node) != NULL) &&
           (wish->orphans != RPC_EXTERMINATION || self->options.durable);
}

int rpc_begin(struct rpc *self, const struct rpc_wish *wish, struct rpc_call **out)
{
    struct rpc_request request = {
        .life = self->life,
        .caller = self->options.self,
        .object = wish->to.object,
        .owner = wish->owner,
        .quantum_ns = self->options.quantum_ns,
        .semantics = (uint8_t)wish->semantics,
        .mode = (uint8_t)wish->mode,
        .orphans = (uint8_t)wish->orphans,
        .name_size = (uint8_t)wish->name.size,
        .bytes = wish->name,
    };
    if (!can_be_met(self, wish) || !rpc_makes_sense(self, &request))
        return ERROR_INVALID;
    while (request.slot < self->call_count &&
           (self->calls[request.slot].phase != RPC_FREE || self->calls[request.slot].logged))
        request.slot++;
    if (request.slot == self->options.calls_max)
        return ERROR_BUSY;
    if (!rpc_keep(self, wish->name, wish->arguments, &request.bytes))
        return ERROR_NO_MEMORY;
    request.number = ++self->numbers;
    self->call_count += request.slot == self->call_count;
    *out = &self->calls[request.slot];
    **out = (struct rpc_call){.phase = RPC_BEGUN,
                              .request = request,
                              .to = wish->to,
                              .left_ns = wish->timeout_ns > 0 ? wish->timeout_ns : INT64_MAX};
    return OK;
}

void rpc_release(struct rpc *self, struct rpc_call *call)
{
    if (is_open(call))
        abandon(self, call);
    call->phase = RPC_FREE;
    rpc_drop(self, &call->request.bytes);
    rpc_drop(self, &call->result);
}

void rpc_hurry(struct rpc_call *call, int64_t within_ns)
{
    call->left_ns = within_ns < call->left_ns ? within_ns : call->left_ns;
}

/* ---- for messages in pieces ---- */

struct rpc_call *rpc_awaiting(const struct rpc *self, uint32_t callee, struct rpc_about about)
{
    if (about.slot >= self->call_count)
        return NULL;
    struct rpc_call *call = &self->calls[about.slot];
    bool named = call->request.life == about.life && call->request.number == about.number;
    return named && call->callee == callee && (call->phase == RPC_SENT || call->phase == RPC_WAITING) ? call : NULL;
}

bool rpc_prolong(struct rpc *self, uint32_t callee, struct rpc_about about, bool heard)
{
    struct rpc_call *call = rpc_awaiting(self, callee, about);
    if (call == NULL || call->phase != RPC_SENT || call->request.bound != rpc_life_of(self, callee))
        return false;
    if (heard)
        call->silent_ns = 0;
    call->fresh = call->silent_ns < self->options.patience_ns;
    return true;
}

uint64_t rpc_life_of(const struct rpc *self, uint32_t node)
{
    const struct rpc_peer *peer = rpc_peer(self, node);
    return peer != NULL ? peer->life : 0;
}
