/* What monitors hear of transactions: the commands of each step that has succeeded, whether it commits later or not.
 *
 * The front of a command or an EXEC over several groups shows that as its client has sent it. So these notices are
 * marked as pieces, and are shown only at the other nodes. */
#include "service/kv/tx/tx_driven.h"
#include "service/kv/tx/tx_internal.h"

/* The nodes of older builds take every flag of such a notice for that of a script. */
bool monitor_is_listening(const struct kv *kv)
{
    return (kv->telling.wanted & WANTS_COMMANDS) != 0 && (kv->level == 0 || kv->level >= LEVEL_MONITORED_STEPS);
}

void monitor_tell(struct kv *kv, const struct tx_step *step, struct span bytes, bool scripted)
{
    struct command command;
    const struct command_spec *spec = command_open(bytes, &command) ? command_by_op(command.op) : NULL;
    bool stays_open = step->head.seniority != 0 && !driven_has_own_rules(step);
    if (spec == NULL || (tx_is_for_all_groups(spec->op) && step->head.home != kv->shard.group))
        return; /* each shard gets the latter */
    if (step->manner != 0 && spec->group == GROUP_SCRIPTING && command_has_keys(spec))
        return; /* it only asks for the script's description */
    scripted |= (step->manner & TX_DRIVEN_CALL) != 0;
    kv_notice_command(kv, bytes, scripted ? COMMAND_OF_SCRIPT : stays_open ? 0 : COMMAND_IS_PIECE);
}

void monitor_tell_step(struct kv *kv, const struct tx_step *step)
{
    for (struct span rest = step->commands, bytes; monitor_is_listening(kv) && argument_next(&rest, &bytes);)
        monitor_tell(kv, step, bytes, false);
}
