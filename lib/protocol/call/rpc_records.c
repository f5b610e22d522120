/* Restart and checkpoint (rpc.h). A checkpoint is a row of ordinary records, so there is one way to restore.
 *
 * Of a node that is no member any more, changes and promises stay, and the rest is dropped. */
#include "lib/protocol/call/rpc_internal.h"

/* ---- restart ---- */

static bool restore_logged(struct rpc *self, const struct rpc_logged *record, bool logged)
{
    if (record->slot >= self->options.calls_max)
        return false;
    self->calls[record->slot] = (struct rpc_call){
        .request = {record->life, record->number, record->slot, .caller = self->options.self},
        .callee = record->callee,
        .logged = logged && rpc_peer(self, record->callee) != NULL,
    };
    if (self->call_count <= record->slot)
        self->call_count = record->slot + 1;
    return true;
}

/* False: no room. */
static bool find_entry(struct rpc *self, uint32_t caller, uint32_t slot, struct rpc_entry **out)
{
    *out = rpc_entry(self, caller, slot);
    return *out != NULL || rpc_peer(self, caller) == NULL;
}

static bool restore_promised(struct rpc *self, const struct rpc_request *request)
{
    struct rpc_entry *entry;
    bool sound = rpc_makes_sense(self, request) && rpc_is_promised(request) &&
                 find_entry(self, request->caller, request->slot, &entry);
    struct rpc_execution *execution = sound ? rpc_admit(self, request) : NULL;
    if (execution != NULL)
        execution->restored = true;
    return execution != NULL;
}

static bool restore_completed(struct rpc *self, const struct rpc_completed *record, bool ends)
{
    struct rpc_entry *entry;
    struct span change = record->bytes, result = span_of(change.data, record->result_size);
    if (!find_entry(self, record->caller, record->slot, &entry) || record->kept > RPC_KEPT_ABORTED ||
        result.size > change.size)
        return false;
    struct rpc_execution *promised = rpc_execution_of(self, record->caller, RPC_ABOUT(record));
    if (promised != NULL && ends)
        rpc_dismiss(self, promised);
    span_take(&change, result.size);
    if (change.size > 0)
        self->door.apply(self->door.context, change);
    if (entry == NULL || record->kept == RPC_KEPT_NOTHING)
        return true;
    rpc_entry_set(self, entry, RPC_ABOUT(record), (enum rpc_kept)record->kept);
    entry->durable = true;
    return rpc_keep(self, result, (struct span){0}, &entry->result);
}

bool rpc_restore(struct rpc *self, enum rpc_record type, const void *body)
{
    switch (type) {
    case RPC_RECORD_CALLING:
    case RPC_RECORD_SETTLED:
        return restore_logged(self, body, type == RPC_RECORD_CALLING);
    case RPC_RECORD_PROMISED:
        return restore_promised(self, body);
    case RPC_RECORD_COMPLETED:
    case RPC_RECORD_REMEMBERED:
        return restore_completed(self, body, type == RPC_RECORD_COMPLETED);
    case RPC_RECORDS:
        break;
    }
    return false;
}

bool rpc_restore_all(struct rpc *self, struct span records)
{
    _Alignas(max_align_t) uint8_t body[MESSAGE_STRUCT_SIZE_MAX];
    struct record_view record;
    while (records.size > 0)
        if (!record_next(&records, &record) || record.type >= RPC_RECORDS ||
            !message_decode(&rpc_record_types[record.type], record.body, body) ||
            !rpc_restore(self, (enum rpc_record)record.type, body))
            return false;
    return true;
}

/* ---- checkpoint ---- */

bool rpc_record_write(struct buffer *out, enum rpc_record type, const void *body)
{
    uint8_t head[RECORD_PREFIX_SIZE + MESSAGE_HEAD_SIZE_MAX];
    struct span tail;
    size_t size = message_encode(&rpc_record_types[type], body, head + RECORD_PREFIX_SIZE, &tail);
    record_prefix_write(head, (uint32_t)(size + tail.size), (uint16_t)type, 0);
    return buffer_append(out, head, RECORD_PREFIX_SIZE + size) && buffer_append(out, tail.data, tail.size);
}

static bool write_entries(const struct rpc *self, uint32_t place, struct buffer *out)
{
    const struct rpc_peer *peer = &self->peers[place];
    for (uint32_t slot = 0; slot < peer->entry_count; slot++) {
        const struct rpc_entry *entry = &peer->entries[slot];
        const struct rpc_completed record = {.life = entry->life,
                                             .number = entry->number,
                                             .slot = slot,
                                             .caller = self->options.members[place],
                                             .kept = (uint8_t)entry->kept,
                                             .result_size = (uint32_t)entry->result.size,
                                             .bytes = entry->result};
        if (entry->durable && !rpc_record_write(out, RPC_RECORD_REMEMBERED, &record))
            return false;
    }
    return true;
}

/* Promises come before the table, since restoring one takes its slot, where a later call may be by now. */
bool rpc_checkpoint(const struct rpc *self, struct buffer *out)
{
    bool room = true;
    for (const struct rpc_call *call = self->calls; call < self->calls + self->call_count && room; call++) {
        const struct rpc_logged record = {call->request.life, call->request.number, call->request.slot, call->callee};
        room = !call->logged || rpc_record_write(out, RPC_RECORD_CALLING, &record);
    }
    for (uint32_t i = 0; i < self->execution_count && room; i++) {
        const struct rpc_request *request = &self->executions[i].request;
        room = !rpc_is_promised(request) || rpc_record_write(out, RPC_RECORD_PROMISED, request);
    }
    for (uint32_t place = 0; place < self->options.member_count && room; place++)
        room = rpc_lacks(self, RPC_COMPLETION_NOT_IN_CHECKPOINT) || write_entries(self, place, out);
    return room;
}
