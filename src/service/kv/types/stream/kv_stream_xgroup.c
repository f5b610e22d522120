/* XGROUP: making and removing groups and consumers. */
#include "service/kv/call/kv_draft.h"
#include "service/kv/types/stream/kv_stream_call.h"

/* key group [word [options]] */
struct request {
    struct kv_value stream;
    struct span name;
    struct span word; /* an id or a consumer */
    bool makes_stream;
    int64_t read;
};

static bool option_read(struct kv_call *call, struct request *request)
{
    struct span word = kv_call_next(call);
    if (call->spec->op == OP_XGROUP_CREATE && kv_argument_is(word, "MKSTREAM")) {
        request->makes_stream = true;
        return true;
    }
    if (!stream_option_is(call, word, "ENTRIESREAD"))
        return kv_stream_fail_subcommand(call, "'. Try XGROUP HELP.");
    if (!kv_call_integer(call, kv_call_next(call), &request->read))
        return false;
    return request->read >= STREAM_UNKNOWN || !kv_call_failed(call, "ERR value for ENTRIESREAD must be positive or -1");
}

static bool request_read(struct kv_call *call, struct request *out)
{
    struct span key = kv_call_next(call), name = kv_call_next(call), word = kv_call_next(call);
    *out = (struct request){.name = name, .word = word, .read = STREAM_UNKNOWN};
    while (kv_call_more(call))
        if (!option_read(call, out))
            return false;
    if (!kv_value_find(call, key, TYPE_STREAM, &out->stream))
        return false;
    return out->stream.spot.entry != NULL || out->makes_stream ||
           !kv_call_failed(call, "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may "
                                 "want to use the MKSTREAM option to create an empty stream automatically.");
}

static bool request_of_group(struct kv_call *call, struct request *out, struct stream_group *group)
{
    return request_read(call, out) && kv_stream_group_need(call, &out->stream, out->name, group);
}

static bool position_read(struct kv_call *call, const struct request *request, struct stream_group *group)
{
    struct span id = request->word;
    struct stream_head head = kv_stream_head(&request->stream.items);
    group->read = request->read;
    group->delivered = head.last;
    if (kv_has_redis_8(call->kv) && group->read > 0 && (uint64_t)group->read > head.added)
        group->read = (int64_t)head.added;
    if (call->spec->op == OP_XGROUP_SETID && (kv_argument_is(id, "-") || kv_argument_is(id, "+")))
        return kv_stream_first_read(call, id, &group->delivered);
    return kv_argument_is(id, "$") || kv_stream_id_read(call, id, &group->delivered);
}

void kv_xgroup_create(struct kv_call *call)
{
    struct request request;
    struct stream_group group;
    if (!request_read(call, &request))
        return;
    bool taken = kv_stream_group_find(&request.stream.items, request.name, &group);
    if (!position_read(call, &request, &group) ||
        kv_call_failed(call, taken ? "BUSYGROUP Consumer Group name already exists" : NULL))
        return;
    struct items *row = kv_value_edit(&request.stream);
    struct stream_head head = kv_stream_head_new(call->kv);
    if (items_count(row) == 0)
        kv_stream_head_set(row, &head);
    group.turn = kv_has_redis_8(call->kv);
    kv_stream_group_put(row, &group);
    kv_value_done(&request.stream, "xgroup-create");
    kv_call_ok(call);
}

void kv_xgroup_setid(struct kv_call *call)
{
    struct request request;
    struct stream_group group;
    if (!request_of_group(call, &request, &group) || !position_read(call, &request, &group))
        return;
    kv_stream_group_put(kv_value_edit(&request.stream), &group);
    kv_value_done(&request.stream, "xgroup-setid");
    kv_call_ok(call);
}

void kv_xgroup_destroy(struct kv_call *call)
{
    struct request request;
    struct stream_group group;
    if (!request_read(call, &request))
        return;
    bool found = kv_stream_group_find(&request.stream.items, request.name, &group);
    if (found)
        kv_stream_group_erase(kv_value_edit(&request.stream), &group);
    kv_value_done(&request.stream, "xgroup-destroy");
    kv_call_count(call, found);
}

void kv_xgroup_createconsumer(struct kv_call *call)
{
    struct request request;
    struct stream_group group;
    if (!request_of_group(call, &request, &group))
        return;
    (void)kv_stream_consumer_meet(&request.stream, group.number, request.word);
    kv_call_count(call, request.stream.edited);
    kv_value_done_quietly(&request.stream, NULL);
}

static bool may_hold_owned(struct kv_call *call, const struct kv_value *stream, uint64_t group, uint64_t consumer)
{
    return !kv_hold_counts(call->kv) ||
           stream_may_hold_pending(
               call, stream, kv_stream_pending(&stream->items, group, consumer, STREAM_ID_MIN, STREAM_ID_MAX).count);
}

void kv_xgroup_delconsumer(struct kv_call *call)
{
    struct request request;
    struct stream_group group;
    struct stream_consumer consumer;
    uint64_t pending = 0;
    if (!request_of_group(call, &request, &group))
        return;
    if (kv_stream_consumer_find(&request.stream.items, group.number, request.word, &consumer)) {
        if (!may_hold_owned(call, &request.stream, group.number, consumer.number))
            return;
        pending = kv_stream_consumer_erase(kv_value_edit(&request.stream), group.number, &consumer,
                                           kv_works_in_bulk(call->kv));
    }
    kv_value_done_quietly(&request.stream, "xgroup-delconsumer");
    kv_call_count(call, (int64_t)pending);
}
