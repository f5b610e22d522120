/* What a script may call. Only `default` has the users in its state, so the command that runs a script brings the
 * rights of its user along (KV_FLAG_RIGHTS), and all members judge by the same. */
#include "service/kv/script/script.h"

struct denial script_judge(const struct script *script, const struct command_spec *spec, const struct command *command)
{
    if (!script->is_checked)
        return (struct denial){0};
    /* Each pattern may be held against each key. */
    uint64_t bytes = 16 + (spec->group == GROUP_PUBSUB && command->argc > 0 ? load_u32(command->arguments.data) : 0);
    struct command_keys keys = command_keys_of(spec, command);
    for (struct span key; command_keys_next(&keys, &key);)
        bytes += 16 + key.size;
    script_spend(script->selectors.size * bytes / 64);
    return user_judge(script->selectors,
                      &(struct user_request){.spec = spec, .argc = command->argc, .encoded = command->arguments});
}

const char *script_denial(const struct script *script, const struct command_spec *spec, const struct command *command,
                          char error[USER_ERROR_SIZE])
{
    struct denial denial = script_judge(script, spec, command);
    if (denial.kind == DENIED_NOTHING)
        return NULL;
    const struct kv *kv = script->call->kv;
    if (kv->asked_here && kv->tally != NULL && kv->tally->denied != NULL)
        kv->tally->denied(kv->tally->context, script->user, denial.kind, denial.object);
    struct text line = text_begin(error, USER_ERROR_SIZE);
    text_add(&line, denial.kind == DENIED_SORT ? "ERR " : "ERR ACL failure in script: ");
    user_explain(&line, script->user, &denial, false);
    return error;
}
