/* KEY_READY (kv_ready.h). */
#include "service/kv/wait/kv_ready.h"

#include "service/kv/types/stream/kv_stream_call.h"
#include "service/kv/wait/kv_waiter.h"
#include "service/kv/types/zset/kv_zset.h"

static bool has_entry_after(const struct items *stream, struct stream_id id)
{
    return stream_id_raise(&id) && kv_stream_entries(stream, id, STREAM_ID_MAX).count > 0;
}

static bool is_ready_for_reader(const struct items *stream, struct span id)
{
    struct stream_id last = STREAM_ID_MIN;
    return (!kv_argument_is(id, "+") && !kv_stream_id_parse(id, 0, &last)) || has_entry_after(stream, last);
}

/* A missing group is an error to report, and a missing consumer is to be created. */
static bool is_ready_for_consumer(const struct items *stream, struct span id, struct span name, struct span consumer)
{
    struct stream_group group;
    return !kv_argument_is(id, ">") || !kv_stream_group_find(stream, name, &group) ||
           !kv_stream_consumer_find(stream, group.number, consumer, &(struct stream_consumer){0}) ||
           has_entry_after(stream, group.delivered);
}

uint64_t kv_ready_count(struct kv *kv, const struct spot *spot, struct span encoded)
{
    enum { ID_PLACE = 3 };
    enum kv_type type = spot->entry != NULL ? (enum kv_type)spot->entry->type : TYPE_STRING;
    struct command command;
    struct span id = {0};
    if ((kv->level != 0 && kv->level < LEVEL_LOOKOUTS) || (type != TYPE_LIST && type != TYPE_ZSET) ||
        !command_open(encoded, &command) || command.op != OP_KEY_READY)
        return 0;
    for (int place = 0; place <= ID_PLACE; place++)
        (void)argument_next(&command.arguments, &id);
    if (!span_equal(id, span_string(READY_FOR_MANY)))
        return 0;
    struct kv_value value = kv_value_at(kv, spot, type);
    return type == TYPE_LIST ? items_count(&value.items) : kv_zset_count(&value);
}

void kv_key_ready(struct kv_call *call)
{
    struct kv_wait wait = {.keys = call->rest, .count = 1};
    struct span key = kv_call_next(call), kind = kv_call_next(call), timeout = kv_call_next(call);
    struct span id = kv_call_next(call), group = kv_call_next(call), consumer = kv_call_next(call);
    wait.needs_key = span_equal(kind, span_string(READY_KIND_GROUP));
    wait.type = span_equal(kind, span_string(READY_KIND_LIST))   ? TYPE_LIST
                : span_equal(kind, span_string(READY_KIND_ZSET)) ? TYPE_ZSET
                                                                 : TYPE_STREAM;
    struct spot spot = kv_store_find(call->kv, call->db, key);
    bool exists = spot.entry != NULL && spot.entry->type == wait.type, is_other = spot.entry != NULL && !exists;
    bool ready = is_other ? wait.needs_key : exists;
    int64_t wanted;
    if (exists && wait.type == TYPE_LIST && kv_has_redis_8_10(call->kv) && number_parse_i64(group, &wanted)) {
        struct kv_value list = kv_value_at(call->kv, &spot, TYPE_LIST);
        ready = (int64_t)items_count(&list.items) >= wanted;
    }
    if (wait.type == TYPE_STREAM && !is_other) {
        struct kv_value stream = kv_value_at(call->kv, &spot, TYPE_STREAM);
        if (!wait.needs_key && kv_argument_is(id, "$")) {
            kv_stream_answer_id(call, kv_stream_head(&stream.items).last);
            return;
        }
        ready = wait.needs_key ? !exists || is_ready_for_consumer(&stream.items, id, group, consumer)
                               : is_ready_for_reader(&stream.items, id);
    }
    uint64_t count = exists ? kv_ready_count(call->kv, &spot, call->command->whole) : 0;
    if (count > 0) {
        kv_call_array(call, 1);
        kv_call_count(call, (int64_t)count);
        return;
    }
    if (ready || timeout.size == 0 || (kv_wait_milliseconds(call, timeout, &wait.timeout_ms) && !kv_wait(call, &wait)))
        (void)reply_append(call->reply, span_string(ready ? READY_YES : is_other ? READY_OTHER_TYPE : READY_NO));
}
