/* The flags of a NOTICE_COMMAND (contract/notice.h). If the command was held and is executed by another delivery, the
 * notice's second argument is the node of its client, as a u32. */
#ifndef LOCKSTEP_SERVICE_KV_NOTICE_FLAGS_H
#define LOCKSTEP_SERVICE_KV_NOTICE_FLAGS_H

enum {
    COMMAND_OF_SCRIPT = 1 << 0,
    COMMAND_IS_PIECE = 1 << 1, /* of a command or an EXEC over several groups, which its own node shows whole */
};

#endif
