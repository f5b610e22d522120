/* The methods of KV. Each request becomes one command of the name service, which makes all checks. */
#include "front/etcd/etcd_front.h"
#include "front/etcd/long_compare.h"
#include "front/etcd/long_read.h"
#include "service/names/names_request.h"

/* ---- requests ---- */

struct composing {
    struct names_writer writer;
    struct names_writer ranges;      /* the compares that have an end */
    bool linearizable, serializable; /* there is a Range of that kind */
    bool has_empty_operation;
};

static struct names_range range_of(const Etcdserverpb__RangeRequest *request)
{
    return (struct names_range){.key = etcd_span(request->key),
                                .end = etcd_span(request->range_end),
                                .limit = request->limit,
                                .revision = request->revision,
                                .sort_order = (uint32_t)request->sort_order,
                                .sort_target = (uint32_t)request->sort_target,
                                .keys_only = request->keys_only,
                                .count_only = request->count_only,
                                .in_steps = true,
                                .min_mod_revision = request->min_mod_revision,
                                .max_mod_revision = request->max_mod_revision,
                                .min_create_revision = request->min_create_revision,
                                .max_create_revision = request->max_create_revision};
}

static void compose_range(struct composing *composing, const Etcdserverpb__RangeRequest *request)
{
    const struct names_range range = range_of(request);
    *(request->serializable ? &composing->serializable : &composing->linearizable) = true;
    names_write_range(&composing->writer, &range);
}

static void compose_put(struct composing *composing, const Etcdserverpb__PutRequest *request)
{
    names_write_put(&composing->writer, &(struct names_put){.key = etcd_span(request->key),
                                                            .value = etcd_span(request->value),
                                                            .lease = request->lease,
                                                            .prev_kv = request->prev_kv,
                                                            .ignore_value = request->ignore_value,
                                                            .ignore_lease = request->ignore_lease});
}

static void compose_delete(struct composing *composing, const Etcdserverpb__DeleteRangeRequest *request)
{
    names_write_delete(&composing->writer, &(struct names_delete){.key = etcd_span(request->key),
                                                                  .end = etcd_span(request->range_end),
                                                                  .prev_kv = request->prev_kv,
                                                                  .in_steps = true});
}

/* An operand that does not belong to the target counts as zero. Each has the number of its target plus four. */
static void compose_compare(struct composing *composing, const Etcdserverpb__Compare *request)
{
    struct names_compare compare = {.key = etcd_span(request->key),
                                    .end = etcd_span(request->range_end),
                                    .target = (uint32_t)request->target,
                                    .relation = (uint32_t)request->result};
    bool has_operand = compare.target <= NAMES_LEASE && (uint32_t)request->target_union_case == compare.target + 4;
    if (has_operand && compare.target == NAMES_VALUE)
        compare.value = etcd_span(request->value);
    else if (has_operand)
        compare.number = request->version; /* all numbers of the union lie in one place */
    names_write_compare(&composing->writer, &compare);
    if (compare.end.size > 0)
        names_write_compare(&composing->ranges, &compare);
}

static void compose_txn(struct composing *composing, const Etcdserverpb__TxnRequest *request)
{
    names_write_txn(&composing->writer, &(struct names_txn){.compares = (uint32_t)request->n_compare,
                                                            .successes = (uint32_t)request->n_success,
                                                            .failures = (uint32_t)request->n_failure});
    for (size_t i = 0; i < request->n_compare; i++)
        compose_compare(composing, request->compare[i]);
    for (size_t i = 0; i < request->n_success + request->n_failure; i++) {
        const Etcdserverpb__RequestOp *op = i < request->n_success ? request->success[i]
                                                                   : request->failure[i - request->n_success];
        if (op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE)
            compose_range(composing, op->request_range);
        else if (op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT)
            compose_put(composing, op->request_put);
        else if (op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE)
            compose_delete(composing, op->request_delete_range);
        else if (op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN)
            compose_txn(composing, op->request_txn);
        else
            composing->has_empty_operation = true;
    }
}

/* What etcd compares with its limit: the longest list, and what a nested Txn adds to that. */
static size_t operations_of(const Etcdserverpb__TxnRequest *request)
{
    size_t longest = request->n_success > request->n_failure ? request->n_success : request->n_failure, nested = 0;
    for (size_t i = 0; i < request->n_success + request->n_failure; i++) {
        const Etcdserverpb__RequestOp *op = i < request->n_success ? request->success[i]
                                                                   : request->failure[i - request->n_success];
        size_t own = op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN ? operations_of(op->request_txn)
                                                                                       : 0;
        nested = own > nested ? own : nested;
    }
    return nested + (request->n_compare > longest ? request->n_compare : longest);
}

/* ---- responses ---- */

/* What is left of an answer. */
struct unwritten {
    struct span results;
    struct long_result *postponed;
};

static void write_kvs(struct pb_writer *writer, uint32_t field, struct names_result *result, struct unwritten *rest)
{
    if (result->postponed && rest->postponed != NULL) {
        struct long_result *read = rest->postponed++;
        result->more = read->more;
        result->count = read->count;
        pb_insert(writer, &read->kvs);
        return;
    }
    for (struct names_kv kv; names_take_kv(&result->kvs, &kv);)
        pb_kv(writer, field, &kv);
}

static bool write_result(struct pb_writer *writer, struct names_result *result, struct unwritten *rest, uint32_t depth);

/* The kinds of result have the numbers of ResponseOp's fields. */
static bool write_operation(struct pb_writer *writer, struct unwritten *rest, uint32_t depth)
{
    struct names_result result;
    if (2 * depth > PB_DEPTH_MAX || !names_take_result(&rest->results, &result))
        return false;
    size_t op = pb_begin(writer, 3), response = pb_begin(writer, result.kind);
    pb_header(writer, (Etcdserverpb__ResponseHeader){.revision = result.revision});
    bool whole = write_result(writer, &result, rest, depth);
    pb_end(writer, response);
    pb_end(writer, op);
    return whole;
}

/* All fields of a response but its header. */
static bool write_result(struct pb_writer *writer, struct names_result *result, struct unwritten *rest, uint32_t depth)
{
    switch (result->kind) {
    case NAMES_RANGE:
        write_kvs(writer, 2, result, rest);
        pb_number(writer, 3, result->more);
        pb_number(writer, 4, result->count);
        return true;
    case NAMES_PUT:
        write_kvs(writer, 2, result, rest);
        return true;
    case NAMES_DELETE:
        pb_number(writer, 2, result->count);
        write_kvs(writer, 3, result, rest);
        return true;
    case NAMES_TXN:
        pb_number(writer, 2, result->succeeded);
        for (int64_t i = 0; i < result->count; i++)
            if (!write_operation(writer, rest, depth + 1))
                return false;
        return true;
    }
    return false;
}

static void respond(struct etcd_call *call, struct names_answer *answer, struct long_result *postponed)
{
    struct pb_writer writer = etcd_response_begin(call->front, answer->revision);
    struct unwritten rest = {answer->rest, postponed};
    struct names_result result;
    if (!names_take_result(&rest.results, &result) || !write_result(&writer, &result, &rest, 0))
        etcd_call_misanswered(call);
    etcd_response_send(call, &writer);
}

static void respond_to_read(struct etcd_call *call, struct names_answer *answer)
{
    if (!long_read_begin(call, answer, false, respond))
        respond(call, answer, NULL);
}

static void respond_to_update(struct etcd_call *call, struct names_answer *answer)
{
    if (!long_read_begin(call, answer, true, respond))
        respond(call, answer, NULL);
}

/* The last response of a RangeStream. Only that has a header, `more` and `count`. */
static void end_stream(struct etcd_call *call, struct names_answer *answer, struct long_result *postponed)
{
    struct pb_writer writer = {.out = &call->front->response};
    struct unwritten rest = {answer->rest, postponed};
    struct names_result result;
    buffer_clear(writer.out);
    size_t begun = pb_begin(&writer, 1);
    pb_header(&writer, etcd_header(call->front, answer->revision));
    if (!names_take_result(&rest.results, &result) || !write_result(&writer, &result, &rest, 0))
        etcd_call_misanswered(call);
    pb_end(&writer, begun);
    etcd_response_send(call, &writer);
    etcd_call_finish(call, GRPC_OK, "");
}

static void respond_in_stream(struct etcd_call *call, struct names_answer *answer)
{
    if (!long_read_begin(call, answer, false, end_stream))
        end_stream(call, answer, NULL);
}

/* ---- the methods ---- */

/* Other orders would need all keys at once. The two errors are etcd's. */
static void take_range_stream(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__RangeRequest *request = (const void *)message;
    const struct names_range range = range_of(request);
    struct names_writer writer = names_begin_kv(&call->front->command);
    names_write_range(&writer, &range);
    if (names_range_sorts(&range) && range.sort_order <= NAMES_SORT_DESCEND && range.sort_target <= NAMES_BY_VALUE)
        etcd_call_finish(call, GRPC_UNIMPLEMENTED, "RangeStream does not support custom sort orders");
    else if (names_range_has_filters(&range))
        etcd_call_finish(call, GRPC_UNIMPLEMENTED, "RangeStream does not support revision filters");
    else
        etcd_call_ask_composed(call, names_end(&writer), request->serializable ? ETCD_READ_SERIALIZABLE : ETCD_READ,
                               respond_in_stream);
}

/* Its long read goes on by itself. With a `resume`, the call ends when its user loses the right. */
static void resume_range_stream(struct etcd_call *)
{
}

static void take_operation(struct etcd_call *call, const ProtobufCMessage *request)
{
    struct buffer ranges = {.heap = call->front->access.heap};
    struct composing composing = {.writer = names_begin_kv(&call->front->command), .ranges.out = &ranges};
    size_t operations = request->descriptor == &etcdserverpb__txn_request__descriptor
                            ? operations_of((const void *)request)
                            : 0;
    if (operations > NAMES_TXN_OPS_MAX)
        names_write_long_lists(&composing.writer);
    if (request->descriptor == &etcdserverpb__range_request__descriptor)
        compose_range(&composing, (const Etcdserverpb__RangeRequest *)request);
    else if (request->descriptor == &etcdserverpb__put_request__descriptor)
        compose_put(&composing, (const Etcdserverpb__PutRequest *)request);
    else if (request->descriptor == &etcdserverpb__delete_range_request__descriptor)
        compose_delete(&composing, (const Etcdserverpb__DeleteRangeRequest *)request);
    else
        compose_txn(&composing, (const Etcdserverpb__TxnRequest *)request);
    enum etcd_asking reading = composing.serializable && !composing.linearizable ? ETCD_READ_SERIALIZABLE : ETCD_READ;
    enum etcd_asking asking = composing.writer.writes ? ETCD_UPDATE : reading;
    etcd_answered *answered = composing.writer.writes ? respond_to_update : respond_to_read;
    bool composed = names_end(&composing.writer) && !composing.ranges.failed;
    if (operations > call->front->operations_max)
        etcd_call_fail(call, NAMES_TOO_MANY_OPS);
    else if (composing.has_empty_operation)
        etcd_call_fail(call, NAMES_KEY_NOT_FOUND); /* as etcd does */
    else if (composed && ranges.size > 0)
        long_compare_begin(call, buffer_span(&call->front->command), &ranges, asking, answered);
    else
        etcd_call_ask_composed(call, composed, asking, answered);
    buffer_free(&ranges);
}

void etcd_respond_with_header(struct etcd_call *call, struct names_answer *answer)
{
    struct pb_writer writer = etcd_response_begin(call->front, answer->revision);
    etcd_response_send(call, &writer);
}

static void take_compact(struct etcd_call *call, const ProtobufCMessage *message)
{
    int64_t revision = ((const Etcdserverpb__CompactionRequest *)message)->revision;
    etcd_call_ask_composed(call, names_compose_compact(&call->front->command, revision), ETCD_UPDATE,
                           etcd_respond_with_header);
}

#define METHOD(name, message, ...)                                                                                     \
    {                                                                                                                  \
        .path = "/etcdserverpb.KV/" name, .request = &etcdserverpb__##message##_request__descriptor,                   \
        .response = &etcdserverpb__##message##_response__descriptor, .take = __VA_ARGS__                               \
    }

const struct etcd_method etcd_kv_methods[] = {
    METHOD("Range", range, take_operation),
    {.path = "/etcdserverpb.KV/RangeStream",
     .request = &etcdserverpb__range_request__descriptor,
     .response = &etcdserverpb__range_stream_response__descriptor,
     .streams_out = true,
     .take = take_range_stream,
     .resume = resume_range_stream},
    METHOD("Put", put, take_operation),
    METHOD("Txn", txn, take_operation, .is_brief = true, .resume = long_compare_resume, .end = long_compare_end),
    METHOD("DeleteRange", delete_range, take_operation),
    METHOD("Compact", compaction, take_compact),
    {.path = NULL},
};
