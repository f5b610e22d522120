/* A call to a whole group (include/lockstep_call.h): one ordinary call to each station, and a count of the answers.
 *
 * So each station is called with the semantics that the program has chosen, and no station knows of the others. When
 * the count is decided, the calls that are still open *linger*: nobody waits for them, but a write that a majority has
 * taken should reach the others too. */
#include "lib/group/calls_internal.h"
#include "lib/group/later_options.h"

/* The fields up to `context` are in every version of the structure. */
#define GATHER_SIZE_MIN (offsetof(struct lockstep_gather, context) + sizeof(void *))

/* So a station that is down takes neither all slots nor much memory. */
enum { LINGERING_MAX = LOCKSTEP_CALLS_MAX / 4, LINGERING_BYTES_MAX = 64 << 20 };

struct gathering {
    struct gathering *next;
    uint64_t handle;
    struct lockstep_gather gather; /* its stations are not borrowed: only whether there were any counts */
    struct waiter waiter;
    int status;
    uint32_t count;
    uint32_t voters; /* the stations of which it needs all, or more than half */
    uint32_t pending, answered;
    uint32_t chosen;                                       /* the place of its result */
    uint32_t equals[LOCKSTEP_STATIONS_MAX];                /* of the first answer with some bytes: how many have them */
    struct rpc_call *calls[LOCKSTEP_STATIONS_MAX];         /* NULL: it has ended, or was let go */
    struct lockstep_answer answers[LOCKSTEP_STATIONS_MAX]; /* results that have bytes are owned */
};

/* ---- calls that linger ---- */

static bool lingers(const struct lockstep_calls *calls, const struct rpc_call *call)
{
    return call->phase != RPC_FREE && calls->waiters[call->request.slot].lingers;
}

/* NULL: they are few enough. */
static struct rpc_call *oldest_too_many(struct lockstep_calls *calls)
{
    struct rpc_call *oldest = NULL;
    size_t count = 0, bytes = 0;
    for (struct rpc_call *call = calls->rpc.calls; call < calls->rpc.calls + calls->rpc.call_count; call++) {
        if (!lingers(calls, call))
            continue;
        count++;
        bytes += call->request.bytes.size;
        oldest = oldest == NULL || call->request.number < oldest->request.number ? call : oldest;
    }
    return count > LINGERING_MAX || bytes > LINGERING_BYTES_MAX ? oldest : NULL;
}

static void let_go(struct lockstep_calls *calls, struct gathering *gathering, bool may_linger)
{
    for (uint32_t place = 0; place < gathering->count; place++) {
        struct rpc_call *call = gathering->calls[place];
        if (call == NULL)
            continue;
        gathering->calls[place] = NULL;
        calls->waiters[call->request.slot] = (struct waiter){.lingers = true};
        if (may_linger && call->request.orphans == RPC_RUN_ON)
            rpc_hurry(call, calls->rpc.options.patience_ns);
        else
            rpc_release(&calls->rpc, call);
    }
    for (struct rpc_call *oldest; (oldest = oldest_too_many(calls)) != NULL;)
        rpc_release(&calls->rpc, oldest);
}

/* ---- the list ---- */

/* The link to it, or the one at the end. */
static struct gathering **find(struct lockstep_calls *calls, uint64_t handle)
{
    struct gathering **link = &calls->gatherings;
    while (*link != NULL && (*link)->handle != handle)
        link = &(*link)->next;
    return link;
}

/* NULL: it was forgotten before. */
static struct gathering *take(struct lockstep_calls *calls, uint64_t handle)
{
    struct gathering **link = find(calls, handle), *gathering = *link;
    if (gathering != NULL) {
        *link = gathering->next;
        calls->gathering_count--;
    }
    return gathering;
}

static void destroy(struct lockstep_calls *calls, struct gathering *gathering)
{
    for (uint32_t place = 0; place < gathering->count; place++)
        if (gathering->answers[place].result.size > 0)
            heap_free(calls->station->heap, (void *)(uintptr_t)gathering->answers[place].result.data);
    heap_free(calls->station->heap, gathering);
}

void gathering_forget(struct lockstep_calls *calls, uint64_t handle)
{
    struct gathering *gathering = take(calls, handle);
    if (gathering == NULL)
        return;
    let_go(calls, gathering, false);
    destroy(calls, gathering);
}

void gatherings_free(struct lockstep_calls *calls)
{
    while (calls->gatherings != NULL)
        destroy(calls, take(calls, calls->gatherings->handle));
}

/* ---- counting ---- */

static struct span bytes_of(const struct lockstep_answer *answer)
{
    return span_of(answer->result.data, answer->result.size);
}

static void count_answer(struct gathering *gathering, uint32_t place)
{
    if (gathering->answered++ == 0)
        gathering->chosen = place;
    if (gathering->gather.wanted != LOCKSTEP_EQUAL_MAJORITY)
        return;
    uint32_t first = place;
    for (uint32_t other = 0; other < gathering->count && first == place; other++)
        if (gathering->equals[other] > 0 &&
            span_equal(bytes_of(&gathering->answers[other]), bytes_of(&gathering->answers[place])))
            first = other;
    if (++gathering->equals[first] > gathering->equals[gathering->chosen])
        gathering->chosen = first;
}

static int verdict(const struct gathering *gathering)
{
    enum lockstep_wanted wanted = gathering->gather.wanted;
    uint32_t has = wanted == LOCKSTEP_EQUAL_MAJORITY ? gathering->equals[gathering->chosen] : gathering->answered;
    uint32_t needs = wanted == LOCKSTEP_FIRST_ANSWER  ? 1
                     : wanted == LOCKSTEP_ALL_ANSWERS ? gathering->voters
                                                      : gathering->voters / 2 + 1;
    if (has >= needs && has > 0)
        return LOCKSTEP_OK;
    if (has + gathering->pending >= needs && gathering->pending > 0)
        return LOCKSTEP_PENDING;
    for (uint32_t place = 0; place < gathering->count; place++)
        if (gathering->answers[place].status != LOCKSTEP_ERROR_CANNOT_LOCATE)
            return LOCKSTEP_ERROR_TOO_FEW_ANSWERS;
    return LOCKSTEP_ERROR_CANNOT_LOCATE;
}

static struct lockstep_part result_of(const struct gathering *gathering)
{
    return gathering->status == LOCKSTEP_OK ? gathering->answers[gathering->chosen].result
                                            : (struct lockstep_part){"", 0};
}

/* Only a station that has said so is known not to offer the procedure. A silent one stays a voter, so two majorities
 * always share a station. */
void gathering_hear(struct lockstep_calls *calls, struct gathering *gathering, struct rpc_call *call)
{
    uint32_t place = 0;
    while (gathering->calls[place] != call)
        place++;
    struct lockstep_answer *answer = &gathering->answers[place];
    answer->status = calls_status(call);
    if (answer->status == LOCKSTEP_OK && call->result.size > 0) {
        answer->result = (struct lockstep_part){call->result.data, call->result.size};
        call->result = (struct span){0};
    }
    if (answer->status == LOCKSTEP_OK)
        count_answer(gathering, place);
    else if (answer->status == LOCKSTEP_ERROR_CANNOT_LOCATE && call->absent != 0 && gathering->gather.stations == NULL)
        gathering->voters--;
    gathering->pending--;
    gathering->calls[place] = NULL;
    rpc_release(&calls->rpc, call);
    if ((gathering->status = verdict(gathering)) == LOCKSTEP_PENDING)
        return;
    let_go(calls, gathering, true);
    if (gathering->waiter.polled) {
        station_called_back(calls->station);
        return;
    }
    take(calls, gathering->handle);
    struct lockstep_part result = result_of(gathering);
    if (gathering->waiter.done != NULL)
        gathering->waiter.done(gathering->waiter.context, gathering->status, result.data, result.size);
    if (gathering->gather.done != NULL)
        gathering->gather.done(gathering->gather.context, gathering->status, gathering->answers, gathering->count);
    destroy(calls, gathering);
    station_called_back(calls->station);
}

/* ---- the program's ---- */

static bool makes_sense(const struct lockstep_gather *gather)
{
    if (gather == NULL || gather->size < GATHER_SIZE_MIN || later_options_are_set(gather, sizeof *gather) ||
        (unsigned)gather->wanted > LOCKSTEP_ALL_ANSWERS || (gather->stations == NULL) != (gather->station_count == 0) ||
        gather->station_count > LOCKSTEP_STATIONS_MAX)
        return false;
    for (size_t i = 0; i < gather->station_count; i++) {
        if (gather->stations[i] == 0)
            return false;
        for (size_t other = 0; other < i; other++)
            if (gather->stations[other] == gather->stations[i])
                return false;
    }
    return true;
}

/* Nothing is sent before the next turn, so all calls begin or none. */
static int begin_each(struct lockstep_calls *calls, struct gathering *gathering, struct rpc_wish wish)
{
    uint32_t all[LOCKSTEP_STATIONS_MAX];
    const uint32_t *ids = gathering->gather.stations != NULL ? gathering->gather.stations : all;
    uint32_t count = ids == all ? station_all(calls->station, all) : (uint32_t)gathering->gather.station_count;
    gathering->count = gathering->voters = gathering->pending = count;
    for (uint32_t place = 0; place < count; place++) {
        wish.to.node = ids[place];
        int error = rpc_begin(&calls->rpc, &wish, &gathering->calls[place]);
        if (error != LOCKSTEP_OK) {
            let_go(calls, gathering, false);
            return error;
        }
        calls->waiters[gathering->calls[place]->request.slot] = (struct waiter){.gathering = gathering};
        gathering->answers[place] = (struct lockstep_answer){ids[place], LOCKSTEP_PENDING, {"", 0}};
    }
    return LOCKSTEP_OK;
}

static int begin(struct lockstep_calls *calls, const struct rpc_wish *wish, struct waiter waiter,
                 const struct lockstep_gather *gather, uint64_t *handle)
{
    if (calls->station->failure != NULL)
        return LOCKSTEP_ERROR_CLOSED;
    bool knows_whom = gather->stations != NULL || (station_listed(calls->station) & calls->station->self) != 0;
    if (calls->gathering_count == LOCKSTEP_CALLS_MAX || !knows_whom)
        return LOCKSTEP_ERROR_BUSY;
    struct gathering *gathering = heap_alloc_zero(calls->station->heap, sizeof *gathering);
    if (gathering == NULL)
        return LOCKSTEP_ERROR_MEMORY;
    memcpy(&gathering->gather, gather, gather->size < sizeof *gather ? gather->size : sizeof *gather);
    int error = begin_each(calls, gathering, *wish);
    if (error != LOCKSTEP_OK) {
        destroy(calls, gathering);
        return error;
    }
    gathering->waiter = waiter;
    gathering->waiter.polled = handle != NULL && waiter.done == NULL && gather->done == NULL;
    gathering->status = LOCKSTEP_PENDING;
    gathering->handle = GATHERING_HANDLE | calls->rpc.numbers;
    gathering->next = calls->gatherings;
    calls->gatherings = gathering;
    calls->gathering_count++;
    if (handle != NULL)
        *handle = gathering->handle;
    calls_wake(calls);
    return LOCKSTEP_OK;
}

int lockstep_call_group(struct lockstep_calls *calls, const char *procedure, const void *data, size_t size,
                        const struct lockstep_call_options *options, const struct lockstep_gather *gather,
                        uint64_t *handle)
{
    struct rpc_wish wish;
    struct waiter waiter;
    int error = calls_read_wish(calls, procedure, span_of(data, size), options, &wish, &waiter);
    if (error != LOCKSTEP_OK)
        return error;
    if (wish.to.node != 0 || !makes_sense(gather))
        return LOCKSTEP_ERROR_INVALID;
    station_enter(calls->station);
    error = begin(calls, &wish, waiter, gather, handle);
    station_exit(calls->station);
    return error;
}

int gathering_poll(struct lockstep_calls *calls, uint64_t handle, struct lockstep_part *result)
{
    const struct gathering *gathering = *find(calls, handle);
    if (gathering == NULL)
        return LOCKSTEP_ERROR_NOT_FOUND;
    *result = result_of(gathering);
    return gathering->status;
}

int lockstep_call_answers(struct lockstep_calls *calls, uint64_t handle,
                          struct lockstep_answer out[LOCKSTEP_STATIONS_MAX])
{
    station_enter(calls->station);
    const struct gathering *gathering = *find(calls, handle);
    int count = gathering != NULL ? (int)gathering->count : LOCKSTEP_ERROR_NOT_FOUND;
    if (gathering != NULL)
        memcpy(out, gathering->answers, gathering->count * sizeof *out);
    station_exit(calls->station);
    return count;
}
