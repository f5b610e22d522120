/* OP_INHERIT: what a new group takes over from `default`. Its arguments are whole commands. Every member's node sends
 * it at every start; only the first is executed, so that none undoes a later change. */
#include "service/kv/limits/kv_meter.h"
#include "service/kv/call/kv_value.h"
#include "service/kv/shard/kv_claims.h"

void kv_inherit(struct kv_call *call)
{
    struct kv_value mark = kv_value_own(call->kv, KV_ROW_INHERITED);
    if (items_count(&mark.items) > 0) {
        kv_call_null(call);
        return;
    }
    items_insert(kv_value_edit(&mark), 0, &(struct item_key){.tail = span_string("yes")}, span_string(""));
    kv_value_done(&mark, NULL);
    kv_meter_stand_down(call->kv); /* nobody would send it again, and `default` holds the same already */
    kv_call_array(call, call->argc);
    for (uint32_t i = 0; i < call->argc; i++) {
        struct command command;
        struct kv_call inner = *call;
        inner.nested = true;
        if (command_open(kv_call_next(call), &command))
            kv_execute(&inner, &command);
        else
            kv_call_error(call, "ERR malformed command");
    }
}
