/* Bytes from other nodes, into a node whose messages are those of an embedded part (peer_fuzzing.h). */
#define PEER_PROTOCOL "heartbeat"
#define PEER_SERVICE "none"
#include "peer_fuzzing.h"

/* Nobody waits for an answer. */
static void oblige_message(uint16_t type, struct span bytes)
{
    (void)type, (void)bytes, (void)reply;
}
