/* Executes a Range, Put, DeleteRange or Txn.
 *
 * As in etcd, all compares see the state before the transaction, those of nested ones too. So the operations that will
 * run are known beforehand, everything that could fail is checked first, and nothing is ever undone. */
#include "service/names/names_state.h"

/* A transaction may look at every stored version a few times, and at some more. */
enum { WORK_PASSES = 4, WORK_EXTRA = 1 << 20 };

/* Marks the steps that will run. */
static void choose_branches(struct names *names, struct names_work *work)
{
    struct names_step *steps = names->steps;
    steps[0].taken = true;
    for (uint32_t i = 0; i < names->step_count; i++) {
        struct names_step *step = &steps[i];
        if (!step->taken || step->kind != NAMES_TXN)
            continue;
        step->succeeded = true;
        for (uint32_t k = 1; k <= step->txn.compares && step->succeeded; k++)
            step->succeeded = names_compare_holds(names, &steps[i + k], work);
        uint32_t at = i + 1 + step->txn.compares;
        for (uint32_t k = 0; k < step->txn.successes + step->txn.failures; k++, at = steps[at].next)
            steps[at].taken = (k < step->txn.successes) == step->succeeded;
    }
}

/* If both the key and the lease are missing, etcd names the key inside a Txn, and the lease outside. */
static enum names_error check_put(struct names *names, const struct names_put *put, uint64_t *bytes)
{
    struct names_kv old = {.version = 0};
    bool lacks_key = (put->ignore_value || put->ignore_lease) && !names_get(names, put->key, &old);
    bool lacks_lease = put->lease != 0 && !names_lease_exists(names, put->lease);
    *bytes += names_put_bytes(put->key, put->ignore_value ? old.value.size : put->value.size);
    if (lacks_key && (names->step_count > 1 || !lacks_lease))
        return NAMES_KEY_NOT_FOUND;
    return lacks_lease ? NAMES_LEASE_NOT_FOUND : NAMES_OK;
}

static enum names_error check_range(struct names *names, const struct names_range *range, struct names_work *work)
{
    if (range->revision > names->state.numbers.revision)
        return NAMES_FUTURE_REVISION;
    /* A negative revision means the present one. Inside a Txn, etcd compares it with the compacted one all the same. */
    bool is_named = names->step_count > 1 ? range->revision != 0 : range->revision > 0;
    if (is_named && range->revision < names->state.numbers.compacted)
        return NAMES_COMPACTED;
    if (names->step_count > 2) /* a single one is always within the limit */
        work->done += names_range_work(names, range);
    return NAMES_OK;
}

/* No large deletion can begin while a lease is dead (names_pending.c). */
static bool must_wait(struct names *names)
{
    uint64_t cost = 0;
    for (const struct names_step *step = names->steps; step < names->steps + names->step_count; step++) {
        if (!step->taken || step->kind != NAMES_DELETE || step->deletion.end.size == 0)
            continue;
        if (names_dead_lease(names, NULL) == 0)
            return false;
        const struct ranks ranks = names_ranks(names, step->deletion.key, step->deletion.end);
        if (!names_deletion_fits(names, ranks, &cost, names->step_bytes))
            return true;
    }
    return false;
}

static enum names_error check(struct names_call *call)
{
    struct names *names = call->names;
    const struct names_step *steps = names->steps, *end = steps + names->step_count;
    uint64_t versions = items_count(names_row(names, ROW_KEYS)) + items_count(names_row(names, ROW_PAST)), bytes = 0;
    struct names_work work = {.most = WORK_PASSES * versions + WORK_EXTRA};
    enum names_error error = NAMES_OK;
    for (const struct names_step *step = steps; step < end; step++)
        if (call->delivery->read && (step->kind == NAMES_PUT || step->kind == NAMES_DELETE))
            return NAMES_MALFORMED;
    choose_branches(names, &work);
    for (const struct names_step *step = steps; step < end && error == NAMES_OK; step++)
        if (step->taken && step->kind == NAMES_PUT)
            error = check_put(names, &step->put, &bytes);
    for (const struct names_step *step = steps; step < end && error == NAMES_OK; step++)
        if (step->taken && step->kind == NAMES_RANGE)
            error = check_range(names, &step->range, &work);
    if (work.done > work.most)
        return NAMES_TOO_MANY_OPS;
    if (error == NAMES_OK && must_wait(names))
        return names_wait(call);
    return error == NAMES_OK && bytes > 0 && !names_has_room(call, bytes) ? NAMES_NO_SPACE : error;
}

static void run_put(struct names_call *call, const struct names_put *put)
{
    struct result_head head = names_result_begin(call, NAMES_PUT);
    struct names_kv old;
    if (put->prev_kv && names_get(call->names, put->key, &old) && names_reply_kv(call, &old))
        head.kv_count = 1;
    names_put(call->names, put);
    head.revision = names_latest(call->names);
    names_result_end(call, &head);
}

static void run_delete(struct names_call *call, const struct names_delete *deletion)
{
    struct names *names = call->names;
    struct result_head head = names_result_begin(call, NAMES_DELETE);
    if (deletion->prev_kv)
        names_answer_previous(call, deletion, &head);
    head.count = (int64_t)names_delete(names, names_ranks(names, deletion->key, deletion->end));
    head.revision = names_latest(names);
    names_result_end(call, &head);
}

static void run_txn(struct names_call *call, const struct names_step *step)
{
    struct result_head head = names_result_begin(call, NAMES_TXN);
    head.flag = step->succeeded;
    head.count = step->succeeded ? step->txn.successes : step->txn.failures;
    names_result_end(call, &head);
}

enum names_error names_kv(struct names_call *call)
{
    struct names *names = call->names;
    enum names_error error = names_parse(names, &call->argument);
    if (error != NAMES_OK || (error = check(call)) != NAMES_OK)
        return error;
    size_t first_result = call->reply->size;
    for (const struct names_step *step = names->steps; step < names->steps + names->step_count; step++) {
        if (!step->taken)
            continue;
        if (step->kind == NAMES_RANGE)
            names_answer_range(call, &step->range);
        else if (step->kind == NAMES_PUT)
            run_put(call, &step->put);
        else if (step->kind == NAMES_DELETE)
            run_delete(call, &step->deletion);
        else
            run_txn(call, step);
    }
    names_commit(names);
    /* The outermost result has the revision that the whole command has led to. */
    if (!call->unbuilt)
        wire_put_i64(call->reply->data + first_result + 2, names->state.numbers.revision);
    return NAMES_OK;
}
