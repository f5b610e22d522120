/* Writes that their node has admitted before it saw the group pass maxmemory (kv_maxmemory.h). */
#include "service/kv/limits/kv_maxmemory.h"

#include "service/kv/limits/kv_bound.h"

static bool may_grow(struct command command)
{
    while (command_unwrap(&command, &command))
        ;
    const struct command_spec *spec = command_by_op(command.op);
    if (command.op == OP_EVAL || command.op == OP_EVALSHA || command.op == OP_FCALL)
        return true;
    if (spec == NULL || (spec->flags & CMD_DENYOOM) == 0)
        return false;
    struct command_keys keys = command_keys_of(spec, &command);
    return command_keys_next(&keys, &(struct span){0});
}

static bool any_may_grow(struct command command)
{
    while (command_unwrap(&command, &command))
        ;
    if (command.op != OP_EXEC)
        return may_grow(command);
    struct span rest = command.arguments, bytes;
    (void)argument_next(&rest, &bytes); /* what is watched */
    while (argument_next(&rest, &bytes) && command_open(bytes, &command))
        if (may_grow(command))
            return true;
    return false;
}

bool kv_maxmemory_is_passed(const struct kv_call *call, const struct command *command)
{
    enum { SLACK_PARTS = 16 }; /* a cache is always at its limit */
    struct kv *kv = call->kv;
    if (call->read || !call->admitted || (kv->level != 0 && kv->level < LEVEL_MAXMEMORY) ||
        (command->flags & (KV_FLAG_FULL | KV_FLAG_EVICT)) != 0 || !any_may_grow(*command))
        return false;
    uint64_t limit = kv_bound_maxmemory_of(kv, kv->audit.origin);
    return limit != 0 && kv_bytes(kv) > limit && kv_bytes(kv) - limit > limit / SLACK_PARTS;
}
