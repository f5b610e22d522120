/* What the program asks of its calls (calls_internal.h). A call's handle is its number and its slot. */
#include "base/time.h"
#include "contract/header.h"
#include "lib/group/calls_internal.h"
#include "lib/group/later_options.h"

/* The fields up to `context` are in every version of the options. */
#define OPTIONS_SIZE_MIN (offsetof(struct lockstep_call_options, context) + sizeof(void *))

#define SAME(public, own) ((int)LOCKSTEP_##public == (int)RPC_##own)
_Static_assert(SAME(MAYBE, MAYBE) && SAME(AT_LEAST_ONCE, AT_LEAST_ONCE) && SAME(EXACTLY_ONCE, EXACTLY_ONCE) &&
                   SAME(ASYNCHRONOUS, ASYNCHRONOUS) && SAME(ONE_WAY, ONE_WAY) && SAME(EXTERMINATION, EXTERMINATION) &&
                   SAME(REINCARNATION, REINCARNATION) && SAME(EXPIRATION, EXPIRATION) &&
                   SAME(PROCEDURE_NAME_BYTES_MAX, NAME_SIZE_MAX) &&
                   sizeof(struct lockstep_reference) == RPC_REFERENCE_SIZE,
               "the header names what the core has");

void calls_wake(struct lockstep_calls *calls)
{
    calls->due = true;
    station_wake(calls->station);
}

size_t lockstep_calls_bytes_max(const struct lockstep_calls *calls)
{
    return calls->station->datagram_bytes_max - HEADER_SIZE - RPC_HEAD_SIZE_MAX - RPC_NAME_SIZE_MAX;
}

/* ---- as callee ---- */

int lockstep_reply(struct lockstep_calls *calls, uint64_t ticket, const void *result, size_t result_size,
                   const void *change, size_t change_size)
{
    if (result_size > LOCKSTEP_CALL_BYTES_MAX || change_size > LOCKSTEP_MESSAGE_BYTES_MAX)
        return LOCKSTEP_ERROR_TOO_LARGE;
    if ((result_size > 0 && result == NULL) || (change_size > 0 && (change == NULL || calls->options.apply == NULL)))
        return LOCKSTEP_ERROR_INVALID;
    station_enter(calls->station);
    int error = calls->station->failure != NULL
                    ? LOCKSTEP_ERROR_CLOSED
                    : rpc_finish(&calls->rpc, ticket, span_of(result, result_size), span_of(change, change_size));
    calls_wake(calls);
    station_exit(calls->station);
    return error;
}

void lockstep_calls_reference(struct lockstep_calls *calls, uint64_t object, struct lockstep_reference *out)
{
    station_enter(calls->station);
    rpc_reference_write(&(struct rpc_reference){calls->group, calls->station->spec.self, object, calls->rpc.life},
                        out->bytes);
    station_exit(calls->station);
}

/* ---- as caller ---- */

static bool read_options(const struct lockstep_calls *calls, const struct lockstep_call_options *options,
                         struct rpc_wish *out)
{
    if (options->size < OPTIONS_SIZE_MIN || later_options_are_set(options, sizeof *options) ||
        (unsigned)options->semantics > LOCKSTEP_EXACTLY_ONCE || (unsigned)options->mode > LOCKSTEP_ONE_WAY ||
        (unsigned)options->orphans > LOCKSTEP_EXPIRATION)
        return false;
    out->to.node = options->station;
    out->semantics = (enum rpc_semantics)options->semantics;
    out->mode = (enum rpc_mode)options->mode;
    out->orphans = (enum rpc_orphans)options->orphans;
    out->owner = options->owner;
    out->timeout_ns = options->timeout_ms * NS_PER_MS;
    return options->reference == NULL ||
           (options->station == 0 && rpc_reference_read(span_of(options->reference, RPC_REFERENCE_SIZE), &out->to) &&
            out->to.group == calls->group);
}

/* A one-way call would free its slot at once, and the next call there would overtake its pieces and cancel it. */
int calls_read_wish(const struct lockstep_calls *calls, const char *procedure, struct span arguments,
                    const struct lockstep_call_options *options, struct rpc_wish *wish, struct waiter *waiter)
{
    static const struct lockstep_call_options defaults = {.size = sizeof defaults};
    options = options != NULL ? options : &defaults;
    *wish = (struct rpc_wish){.name = span_string(procedure != NULL ? procedure : ""), .arguments = arguments};
    if (arguments.size > LOCKSTEP_CALL_BYTES_MAX || wish->name.size > RPC_NAME_SIZE_MAX)
        return LOCKSTEP_ERROR_TOO_LARGE;
    if ((arguments.size > 0 && arguments.data == NULL) || !read_options(calls, options, wish))
        return LOCKSTEP_ERROR_INVALID;
    if (wish->mode == RPC_ONE_WAY && wish->semantics <= RPC_MAYBE && arguments.size > lockstep_calls_bytes_max(calls))
        wish->mode = RPC_ASYNCHRONOUS;
    *waiter = (struct waiter){.done = options->done, .context = options->context};
    return LOCKSTEP_OK;
}

int lockstep_call(struct lockstep_calls *calls, const char *procedure, const void *data, size_t size,
                  const struct lockstep_call_options *options, uint64_t *handle)
{
    struct rpc_wish wish;
    struct waiter waiter;
    int error = calls_read_wish(calls, procedure, span_of(data, size), options, &wish, &waiter);
    if (error != LOCKSTEP_OK)
        return error;
    station_enter(calls->station);
    struct rpc_call *call;
    error = calls->station->failure != NULL ? LOCKSTEP_ERROR_CLOSED : rpc_begin(&calls->rpc, &wish, &call);
    if (error == LOCKSTEP_OK) {
        uint32_t slot = call->request.slot;
        calls->waiters[slot] = waiter;
        calls->waiters[slot].polled = handle != NULL && waiter.done == NULL;
        if (handle != NULL)
            *handle = call->request.number * LOCKSTEP_CALLS_MAX + slot;
        calls_wake(calls);
    }
    station_exit(calls->station);
    return error;
}

/* NULL: it was forgotten, or is a call to a group. */
static struct rpc_call *call_of(struct lockstep_calls *calls, uint64_t handle)
{
    struct rpc_call *call = &calls->rpc.calls[handle % LOCKSTEP_CALLS_MAX];
    return call->phase != RPC_FREE && call->request.number == handle / LOCKSTEP_CALLS_MAX ? call : NULL;
}

int lockstep_call_poll(struct lockstep_calls *calls, uint64_t handle, struct lockstep_part *result)
{
    station_enter(calls->station);
    const struct rpc_call *call = call_of(calls, handle);
    struct lockstep_part found = {"", 0};
    int status = call != NULL ? calls_status(call) : gathering_poll(calls, handle, &found);
    if (call != NULL && status == LOCKSTEP_OK && call->result.size > 0)
        found = (struct lockstep_part){call->result.data, call->result.size};
    if (status > 0 && calls->station->failure != NULL)
        status = LOCKSTEP_ERROR_CLOSED;
    if (result != NULL)
        *result = found;
    station_exit(calls->station);
    return status;
}

void lockstep_call_forget(struct lockstep_calls *calls, uint64_t handle)
{
    station_enter(calls->station);
    struct rpc_call *call = call_of(calls, handle);
    if (call != NULL)
        rpc_release(&calls->rpc, call);
    else
        gathering_forget(calls, handle);
    calls_wake(calls);
    station_exit(calls->station);
}
