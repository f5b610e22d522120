/* Which keys of a command are used jointly (node_prefixes.h). It needs no node. */
#include "node/node_prefixes.h"
#include "service/commands.h"
#include "service/directory/directory_keys.h"

static bool add_key(void *common, struct span key)
{
    key_common_add(common, key);
    return false;
}

/* Each shard executes its own part of these commands. */
void command_add_joint_keys(const struct command *command, struct key_common *common)
{
    uint16_t op = command->op;
    if (op != OP_MGET && op != OP_MSET && op != OP_EXISTS && op != OP_DEL && op != OP_UNLINK && op != OP_TOUCH)
        (void)command_find_key(command, add_key, common, &(struct span){});
}
