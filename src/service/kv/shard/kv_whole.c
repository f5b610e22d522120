/* Commands without keys in a shard (kv_shard.h). */
#include "service/kv/kv_answer.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/transfer/transfer.h"

bool kv_shard_unwrap(const struct command *command, struct command *out)
{
    struct span rest = command->arguments, bytes;
    return (command->op == OP_SHARD_READ || command->op == OP_SHARD_UPDATE) && argument_next(&rest, &bytes) &&
           command_open(bytes, out);
}

static bool is_for_all_shards(uint16_t op)
{
    return tx_is_for_all_groups(op) || op == OP_CONTENTS || op == OP_SHARD_KEYSPACE || op == OP_SCRIPT_SHOW;
}

void kv_shard_read(struct kv_call *call)
{
    const struct kv_shard *shard = &call->kv->shard;
    struct command command;
    if (call->nested || !kv_shard_unwrap(call->command, &command) || !is_for_all_shards(command.op) ||
        (call->spec->kind == COMMAND_READ && command_of_service(command.op)->kind != COMMAND_READ)) {
        kv_call_error(call, "ERR a malformed command for all shards");
        return;
    }
    kv_call_array(call, 4);
    kv_call_count(call, shard->first_slot);
    kv_call_count(call, shard->has_range ? shard->end_slot : SLOT_COUNT);
    kv_call_count(call, kv_shard_latest_heir(shard));
    struct kv_call inner = *call;
    inner.nested = true;
    inner.room_end = SIZE_MAX; /* the answer is judged as a whole */
    kv_execute(&inner, &command);
}

void kv_shard_update(struct kv_call *call)
{
    kv_shard_read(call);
}

bool kv_shard_misses_heirs(const struct kv *kv, const struct command *command)
{
    struct command meant = *command;
    if (kv->shard.group != 0 || !kv->shard.has_range)
        return false;
    if (tx_is_for_all_groups(meant.op)) /* the others are harmless here, or get an error of their own */
        return !tx_is_over_database(meant.op) && command_of_service(meant.op)->kind == COMMAND_UPDATE;
    if (meant.op == OP_ONCE)
        (void)command_unwrap(&meant, &meant);
    struct span rest = meant.arguments, bytes;
    if (meant.op != OP_EXEC || !argument_next(&rest, &bytes))
        return false;
    while (argument_next(&rest, &bytes) && command_open(bytes, &meant))
        if (tx_is_for_all_groups(meant.op))
            return true;
    return false;
}

bool kv_shard_refuses_database(struct kv_call *call)
{
    const struct kv_shard *shard = &call->kv->shard;
    if (call->spec->kind == COMMAND_UPDATE && !call->kv->undo.running) /* a preview changes nothing */
        transfer_interrupt(call->kv);
    return !call->nested && shard->has_range && shard->group == 0 &&
           kv_call_failed(call, "TRYAGAIN the keys have moved to shards, which this node has not learnt yet; nothing "
                                "was executed, send it again");
}

void kv_shard_keyspace(struct kv_call *call)
{
    kv_call_array(call, 3 * (uint64_t)KV_DATABASES);
    for (uint32_t db = 0; db < KV_DATABASES; db++) {
        struct database_figures figures = kv_shard_count_keys(call->kv, db);
        kv_call_count(call, (int64_t)figures.keys);
        kv_call_count(call, (int64_t)figures.expiring);
        kv_call_count(call, figures.left_ms);
    }
}
