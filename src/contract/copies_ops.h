/* The commands of the lessons on replication, which their protocols execute and their service names. */
#ifndef LOCKSTEP_CONTRACT_COPIES_OPS_H
#define LOCKSTEP_CONTRACT_COPIES_OPS_H

/* GET and SET have the numbers of the table of commands, so that any Redis client can send them. */
enum {
    COPIES_OP_GET = 64,
    COPIES_OP_SET = 65,
    COPIES_OP_ADD = 0x7d00,
    COPIES_OP_MULTIPLY,
    COPIES_OP_SYNC,
    COPIES_OP_ACQUIRE,
    COPIES_OP_RELEASE,
    COPIES_OP_MOVE,
};

enum { COPIES_FLAG_DATABASE = 15, COPIES_FLAG_TRACKED = 1 << 10 };

#endif
