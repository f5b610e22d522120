/* A call at its callee (rpc.h): the last call of each slot, and what is running.
 *
 * A request that is bound to this life comes from a life of its caller that was there after this one began. So it may
 * replace whatever a restart gave back of its slot, and no stored life is ever compared with another. */
#include "base/array.h"
#include "base/error.h"
#include "lib/protocol/call/rpc_internal.h"

/* ---- the table ---- */

struct rpc_entry *rpc_entry(struct rpc *self, uint32_t caller, uint32_t slot)
{
    struct rpc_peer *peer = rpc_peer(self, caller);
    if (peer == NULL || slot >= self->options.calls_max)
        return NULL;
    while (peer->entry_count <= slot)
        if (!array_append(self->heap, &peer->entries, &peer->entry_count, &peer->entry_capacity, (struct rpc_entry){0}))
            return NULL;
    return &peer->entries[slot];
}

void rpc_entry_set(struct rpc *self, struct rpc_entry *entry, struct rpc_about about, enum rpc_kept kept)
{
    rpc_drop(self, &entry->result);
    *entry = (struct rpc_entry){.life = about.life, .number = about.number, .kept = kept};
}

static bool is_about(const struct rpc_entry *entry, struct rpc_about about)
{
    return entry->life == about.life && entry->number == about.number;
}

bool rpc_entry_covers(const struct rpc_entry *entry, struct rpc_about about)
{
    return is_about(entry, about) ? entry->kept != RPC_KEPT_NOTHING
                                  : entry->life == about.life && entry->number > about.number;
}

/* Any answer may tell of a change, so each waits for all that are stored. */
static void answer(struct rpc *self, uint32_t to, struct rpc_about about, enum rpc_kept kept, struct span result)
{
    static const enum rpc_message types[] = {RPC_FORGOTTEN, RPC_ACCEPTED, RPC_RESULT, RPC_ABORTED};
    const struct rpc_result with_result = {about.life, about.number, about.slot, result};
    const void *body = kept == RPC_KEPT_RESULT ? (const void *)&with_result : &about;
    self->door.send(self->door.context, to, types[kept], body, !rpc_lacks(self, RPC_ANSWER_BEFORE_STORED));
}

/* ---- executions ---- */

struct rpc_execution *rpc_running(const struct rpc *self, uint64_t ticket)
{
    struct rpc_execution *execution = &self->executions[ticket % self->options.running_max];
    return ticket != 0 && execution->ticket == ticket ? execution : NULL;
}

struct rpc_execution *rpc_execution_of(const struct rpc *self, uint32_t caller, struct rpc_about about)
{
    for (struct rpc_execution *each = self->executions; each < self->executions + self->execution_count; each++)
        if (each->ticket != 0 && each->request.caller == caller && each->request.life == about.life &&
            each->request.number == about.number)
            return each;
    return NULL;
}

struct rpc_execution *rpc_admit(struct rpc *self, const struct rpc_request *request)
{
    struct rpc_entry *entry = rpc_entry(self, request->caller, request->slot);
    uint32_t place = 0;
    while (place < self->execution_count && self->executions[place].ticket != 0)
        place++;
    struct span bytes = {0};
    if (place == self->options.running_max ||
        (rpc_is_promised(request) && !rpc_keep(self, request->bytes, (struct span){0}, &bytes)))
        return NULL;
    if (entry != NULL) {
        rpc_entry_set(self, entry, RPC_ABOUT(request), RPC_KEPT_ACCEPTED);
        entry->durable = rpc_is_promised(request);
    }
    self->execution_count += place == self->execution_count;
    struct rpc_execution *execution = &self->executions[place];
    *execution = (struct rpc_execution){++self->tickets * self->options.running_max + place, *request,
                                        .left_ns = request->quantum_ns};
    execution->request.bytes = bytes;
    return execution;
}

void rpc_dismiss(struct rpc *self, struct rpc_execution *execution)
{
    rpc_drop(self, &execution->request.bytes);
    *execution = (struct rpc_execution){0};
    while (self->execution_count > 0 && self->executions[self->execution_count - 1].ticket == 0)
        self->execution_count--;
}

/* What a copy of the request will find. */
static enum rpc_kept to_keep(const struct rpc *self, const struct rpc_request *request, enum rpc_kept ending)
{
    if (!rpc_is_filtered(request) || rpc_lacks(self, RPC_DUPLICATES_NOT_FILTERED))
        return RPC_KEPT_NOTHING;
    return request->mode == RPC_DEFERRED ? ending : RPC_KEPT_ACCEPTED;
}

static void store_completion(struct rpc *self, const struct rpc_request *request, enum rpc_kept kept, struct span both,
                             size_t result_size)
{
    if (rpc_lacks(self, RPC_COMPLETION_NOT_STORED))
        kept = RPC_KEPT_NOTHING;
    if (kept == RPC_KEPT_NOTHING && result_size > 0) {
        span_take(&both, result_size);
        result_size = 0;
    }
    if (self->options.durable && (request->semantics == RPC_EXACTLY_ONCE || both.size > 0))
        self->door.store(self->door.context, RPC_RECORD_COMPLETED,
                         &(struct rpc_completed){request->life, request->number, request->slot, request->caller,
                                                 (uint8_t)kept, (uint32_t)result_size, both});
}

/* `both` is the result and then the change, in a block that this takes over. */
static void complete(struct rpc *self, struct rpc_execution *execution, enum rpc_kept ending, struct span both,
                     size_t result_size)
{
    const struct rpc_request request = execution->request;
    struct rpc_entry *entry = rpc_entry(self, request.caller, request.slot);
    bool last = entry != NULL && is_about(entry, RPC_ABOUT(&request));
    enum rpc_kept kept = last ? to_keep(self, &request, ending) : RPC_KEPT_NOTHING;
    bool durable = request.semantics == RPC_EXACTLY_ONCE && kept != RPC_KEPT_NOTHING;
    struct span result = span_of(both.data, result_size);
    rpc_dismiss(self, execution);
    store_completion(self, &request, durable ? kept : RPC_KEPT_NOTHING, both, result_size);
    if (both.size > result_size)
        self->door.apply(self->door.context, span_of(both.data + result_size, both.size - result_size));
    if (last && request.mode == RPC_DEFERRED)
        answer(self, request.caller, RPC_ABOUT(&request), ending == RPC_KEPT_RESULT ? ending : kept, result);
    if (last) {
        rpc_entry_set(self, entry, RPC_ABOUT(&request), kept);
        entry->durable = durable;
    }
    if (kept == RPC_KEPT_RESULT)
        entry->result = span_of(heap_resize(self->heap, (void *)(uintptr_t)both.data, result_size), result_size);
    else
        rpc_drop(self, &both);
}

int rpc_finish(struct rpc *self, uint64_t ticket, struct span result, struct span change)
{
    struct rpc_execution *execution = rpc_running(self, ticket);
    struct span both;
    if (execution == NULL)
        return ERROR_NOT_FOUND;
    if (!rpc_keep(self, result, change, &both))
        return ERROR_NO_MEMORY;
    complete(self, execution, RPC_KEPT_RESULT, both, result.size);
    return OK;
}

void rpc_abort(struct rpc *self, struct rpc_execution *execution)
{
    uint64_t ticket = execution->ticket;
    complete(self, execution, RPC_KEPT_ABORTED, (struct span){0}, 0);
    if (!rpc_lacks(self, RPC_KILL_WITHOUT_ROLLBACK))
        self->door.abort(self->door.context, ticket);
}

/* The program gets a copy, since it may finish while it still reads the arguments. A procedure that it no longer offers
 * stays promised for a life that does. */
void rpc_callee_turn(struct rpc *self)
{
    for (struct rpc_execution *each = self->executions; each < self->executions + self->execution_count; each++) {
        struct rpc_request request = each->request;
        if (!each->restored || !self->door.offers(self->door.context, rpc_name(&request)) ||
            !rpc_keep(self, request.bytes, (struct span){0}, &request.bytes))
            continue;
        each->restored = false;
        self->door.run(self->door.context, each->ticket, &request);
        rpc_drop(self, &request.bytes);
    }
}

/* ---- messages ---- */

static bool can_serve(struct rpc *self, struct span name, uint8_t semantics)
{
    return (self->options.durable || semantics != RPC_EXACTLY_ONCE) && self->door.offers(self->door.context, name);
}

void rpc_on_locate(struct rpc *self, uint32_t from, const struct rpc_locate *locate)
{
    bool here = (locate->bound == 0 || locate->bound == self->life) && can_serve(self, locate->name, locate->semantics);
    rpc_send(self, from, here ? RPC_HERE : RPC_ABSENT, &RPC_ABOUT(locate));
}

/* The caller asks again, and so renews the quantum. False: nothing is known of the call. */
static bool answer_again(struct rpc *self, uint32_t caller, struct rpc_about about, const struct rpc_entry *entry)
{
    if (!rpc_entry_covers(entry, about))
        return false;
    if (!is_about(entry, about))
        return true;
    struct rpc_execution *execution = rpc_execution_of(self, caller, about);
    if (execution != NULL && !rpc_lacks(self, RPC_QUANTUM_NOT_RENEWED))
        execution->left_ns = execution->request.quantum_ns;
    answer(self, caller, about, entry->kept, entry->result);
    return true;
}

/* Without a disk it cannot say that no former life has executed the call. */
static void answer_unknown(struct rpc *self, uint32_t caller, struct rpc_about about, uint8_t semantics)
{
    if (semantics == RPC_EXACTLY_ONCE && !self->options.durable)
        rpc_send(self, caller, RPC_REFUSED, &about);
    else
        answer(self, caller, about, RPC_KEPT_NOTHING, (struct span){0});
}

void rpc_on_poll(struct rpc *self, uint32_t from, const struct rpc_probe *poll)
{
    const struct rpc_entry *entry = rpc_entry(self, from, poll->slot);
    if (entry != NULL && !answer_again(self, from, RPC_ABOUT(poll), entry))
        answer_unknown(self, from, RPC_ABOUT(poll), poll->semantics);
}

/* A request that finds no room is as good as lost. */
static void execute(struct rpc *self, const struct rpc_request *request)
{
    const struct rpc_execution *execution = rpc_admit(self, request);
    if (execution == NULL)
        return;
    uint64_t ticket = execution->ticket;
    if (rpc_is_promised(request) && !rpc_lacks(self, RPC_PROMISE_NOT_STORED))
        self->door.store(self->door.context, RPC_RECORD_PROMISED, request);
    self->door.run(self->door.context, ticket, request);
    if (request->mode == RPC_ASYNCHRONOUS || (request->mode == RPC_DEFERRED && rpc_running(self, ticket) != NULL))
        answer(self, request->caller, RPC_ABOUT(request), RPC_KEPT_ACCEPTED, (struct span){0});
}

void rpc_on_request(struct rpc *self, const struct rpc_request *request)
{
    const struct rpc_entry *entry = rpc_entry(self, request->caller, request->slot);
    if (entry == NULL || answer_again(self, request->caller, RPC_ABOUT(request), entry))
        return;
    if (request->bound != self->life && !rpc_lacks(self, RPC_LIFE_NOT_CHECKED))
        answer_unknown(self, request->caller, RPC_ABOUT(request), request->semantics);
    else if (!can_serve(self, rpc_name(request), request->semantics))
        rpc_send(self, request->caller, RPC_REFUSED, &RPC_ABOUT(request));
    else
        execute(self, request);
}
