/* Commands without keys in a shard (kv_shard.h). */
#include "service/kv/call/kv_answer.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/transfer/transfer.h"

/* `scope` gets the bytes behind the command. */
static bool unwrap(const struct command *command, struct command *out, struct span *scope)
{
    struct span rest = command->arguments;
    return (command->op == OP_SHARD_READ || command->op == OP_SHARD_UPDATE) && argument_next(&rest, scope) &&
           (command->op == OP_SHARD_READ || command_open(*scope, &(struct command){0})) && command_next(scope, out) &&
           command_open(out->whole, out);
}

bool kv_shard_unwrap(const struct command *command, struct command *out)
{
    return unwrap(command, out, &(struct span){0});
}

static bool is_for_all_shards(uint16_t op)
{
    return tx_is_for_all_groups(op) || op == OP_CONTENTS || op == OP_SHARD_KEYSPACE || op == OP_SCRIPT_SHOW;
}

static struct shard_area own_area(const struct kv_shard *shard)
{
    return (struct shard_area){shard->first_slot, shard->has_range ? shard->end_slot : SLOT_COUNT,
                               key_prefix_span(&shard->prefix)};
}

/* What the shard has of the keys that are wanted. */
static struct shard_area common_area(const struct kv_shard *shard, struct shard_area wanted)
{
    struct shard_area area = shard_area_within(own_area(shard), wanted.first_slot, wanted.end_slot);
    if (wanted.prefix.size == 0)
        return area;
    if (area.prefix.size > 0)
        return span_equal(area.prefix, wanted.prefix) ? area : (struct shard_area){0};
    area.prefix = wanted.prefix;
    for (uint32_t i = 0; i < shard->claims.count; i++)
        if (span_equal(key_prefix_span(&shard->claims.claims[i].prefix), wanted.prefix))
            return shard_area_within(area, shard->claims.claims[i].end_slot, SLOT_COUNT);
    return area;
}

/* False: no memory. */
static bool list_areas(const struct kv_shard *shard, struct shard_area area, struct buffer *out)
{
    bool whole = (area.prefix.size == 0 && shard->claims.count == 0) || shard_area_add(out, area);
    for (uint32_t i = 0; whole && area.prefix.size == 0 && i < shard->claims.count; i++) {
        struct shard_area lacked = shard_area_within(area, 0, shard->claims.claims[i].end_slot);
        lacked.prefix = key_prefix_span(&shard->claims.claims[i].prefix);
        whole = lacked.end_slot == 0 || shard_area_add(out, lacked);
    }
    return whole;
}

/* `scope` may be NULL. */
static void execute_within(struct kv_call *call, const struct command *command, struct shard_area area,
                           const struct shard_scope *scope)
{
    const struct kv_shard *shard = &call->kv->shard;
    struct buffer areas = {.heap = call->kv->heap};
    if (!kv_call_failed(call, list_areas(shard, area, &areas) ? NULL : KV_ERROR_MEMORY)) {
        kv_call_array(call, areas.size > 0 ? 5 : 4);
        kv_call_count(call, area.first_slot);
        kv_call_count(call, area.end_slot);
        uint32_t heir = kv_shard_latest_heir(shard), claim = kv_has_one_keyspace(call->kv) ? shard->others.newest : 0;
        kv_call_count(call, shard->group == 0 && claim > heir ? claim : heir);
        struct kv_call inner = *call;
        inner.nested = true;
        inner.room_end = SIZE_MAX; /* the answer is judged as a whole */
        inner.scope = scope;
        kv_execute(&inner, command);
        if (areas.size > 0)
            kv_call_bulk(call, buffer_span(&areas));
    }
    buffer_free(&areas);
}

void kv_shard_read(struct kv_call *call)
{
    struct shard_area own = own_area(&call->kv->shard);
    struct shard_scope scope = {.area = own};
    struct command command;
    struct span bytes;
    if (call->nested || !unwrap(call->command, &command, &bytes) || !is_for_all_shards(command.op) ||
        (call->spec->kind == COMMAND_READ && command_of_service(command.op)->kind != COMMAND_READ) ||
        (bytes.size > 0 && !shard_scope_read(bytes, &scope))) {
        kv_call_error(call, "ERR a malformed command for all shards");
        return;
    }
    if (bytes.size > 0)
        scope.area = common_area(&call->kv->shard, scope.area);
    bool takes_all = scope.area.first_slot == own.first_slot && scope.area.end_slot == own.end_slot &&
                     scope.area.prefix.size == own.prefix.size && scope.end_position == 0;
    execute_within(call, &command, scope.area, takes_all ? NULL : &scope);
}

void kv_shard_update(struct kv_call *call)
{
    kv_shard_read(call);
}

bool kv_shard_misses_heirs(const struct kv *kv, const struct command *command)
{
    struct command meant = *command;
    if (kv->shard.group != 0 || !kv_shard_checks_keys(kv))
        return false;
    /* Below LEVEL_TRANSFERS a command over a database gets an error of its own. Other reads are harmless here. */
    if (tx_is_over_database(meant.op))
        return kv->level == 0 || kv->level >= LEVEL_TRANSFERS;
    if (tx_is_for_all_groups(meant.op))
        return command_of_service(meant.op)->kind == COMMAND_UPDATE;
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
        struct database_figures figures = kv_shard_count_shown(call, db);
        kv_call_count(call, (int64_t)figures.keys);
        kv_call_count(call, (int64_t)figures.expiring);
        kv_call_count(call, figures.left_ms);
    }
}
