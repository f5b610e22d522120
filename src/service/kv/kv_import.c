/* An import that is under way (kv_import.h). */
#include "service/kv/kv_import.h"

#include "service/kv/shard/kv_shard.h"
#include "service/kv/store/kv_row.h"
#include "service/kv/tx/tx_internal.h"

void kv_import_load(struct kv *kv)
{
    kv_set_watcher(kv, WATCHER_IMPORT, kv_row_count(kv, KV_IMPORT_ROW) > 0);
}

enum import_state kv_import_state(const struct kv *kv)
{
    struct span key = span_string(KV_IMPORT_KEY);
    if (kv_is_importing(kv))
        return IMPORT_UNDER_WAY;
    return kv_store_find(kv, 0, key).entry != NULL && !kv_shard_hides(&kv->shard, key) ? IMPORT_LEFT_BY_1_0
                                                                                       : IMPORT_NONE;
}

/* Channels and locks are no part of an import, WATCH and TTL show no value, and probes use DBSIZE. */
static bool reaches_keys(const struct command_spec *spec)
{
    if (spec == NULL || spec->group == GROUP_PUBSUB || spec->group == GROUP_LOCKS || spec->op == OP_WATCH ||
        spec->op == OP_TTL || spec->op == OP_DBSIZE)
        return false;
    return command_has_keys(spec) || (spec->key_flags & KEYS_OF_ALL_GROUPS) != 0;
}

static bool is_refused(struct command command)
{
    command = command_innermost(command);
    return (command.flags & KV_FLAG_NO_TOUCH) == 0 && reaches_keys(command_by_op(command.op));
}

/* Those of an EXEC, or of a step of a transaction, each as an argument. */
static struct span commands_within(struct command command)
{
    struct tx_step step;
    if (command.op == OP_EXEC)
        return argument_next(&command.arguments, &(struct span){}) ? command.arguments : (struct span){};
    return step_open(&command, &step) ? step.commands : (struct span){};
}

/* What contains a refused command is refused whole. ONCE would otherwise keep the refusal as that command's answer, and
 * a step may write its keys without executing its commands one by one. */
bool kv_import_refuses(struct kv_call *call)
{
    struct command command = command_innermost(*call->command);
    bool refuses = is_refused(command);
    for (struct span rest = commands_within(command), bytes; !refuses && argument_next(&rest, &bytes);)
        refuses = command_open(bytes, &command) && is_refused(command);
    return refuses && kv_call_failed(call, KV_ERROR_IMPORTING);
}

static void set_under_way(struct kv_call *call, bool under_way)
{
    struct kv *kv = call->kv;
    if (kv_call_failed(call, kv->level != 0 && kv->level < LEVEL_IMPORTS ? KV_ERROR_UNKNOWN : NULL))
        return;
    if (under_way)
        kv_row_put(kv, KV_IMPORT_ROW, (struct item_key){.tail = span_string("yes")}, span_string(""));
    else
        kv_row_clear(kv, KV_IMPORT_ROW);
    kv_import_load(kv);
    kv_call_ok(call);
}

void kv_import_begin(struct kv_call *call)
{
    set_under_way(call, true);
}

void kv_import_end(struct kv_call *call)
{
    set_under_way(call, false);
}
