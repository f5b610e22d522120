/* Bytes from other nodes, into a node of a PBFT group (peer_fuzzing.h). Of three members two agree, and none is
 * masked. */
#define PEER_PROTOCOL "pbft"
#define PEER_MASKED 0
#include "peer_fuzzing.h"

#include "lessons/pbft/pbft.h"

static void oblige_message(uint16_t type, struct span bytes)
{
    union {
        struct pbft_vote vote;
        struct pbft_view_change change;
        struct pbft_checkpoint checkpoint;
        struct pbft_recover recover;
        uint8_t bytes[MESSAGE_STRUCT_SIZE_MAX];
    } body;
    if (type >= spec.protocol->messages.count || !message_decode(&spec.protocol->messages.types[type], bytes, &body))
        return;
    switch (type) {
    case PBFT_PRE_PREPARE:
        reply(PBFT_PREPARE, &body.vote);
        reply(PBFT_COMMIT, &body.vote);
        return;
    case PBFT_CHECKPOINT: /* it holds the same */
        reply(PBFT_CHECKPOINT, &body.checkpoint);
        return;
    case PBFT_VIEW_CHANGE: /* it wants the same view, and nothing else had prepared there */
        reply(PBFT_VIEW_CHANGE, &body.change);
        return;
    case PBFT_RECOVER: {
        const struct pbft_recovery_marks marks = {.nonce = body.recover.nonce, .view = 1};
        reply(PBFT_RECOVERY_MARKS, &marks);
        return;
    }
    default:
        return;
    }
}
