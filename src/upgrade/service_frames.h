/* What a giver writes while its receiver may be of release 1.0. A group reaches a level only after `default`, and so
 * when all nodes speak it. Old frames must be read for ever. */
#ifndef LOCKSTEP_UPGRADE_SERVICE_FRAMES_H
#define LOCKSTEP_UPGRADE_SERVICE_FRAMES_H

#include "service/kv/transfer/transfer_internal.h"

/* The kind that is written in the place of FRAME_ITEMS, FRAME_ENTRY or FRAME_LOCK. */
static inline uint8_t upgrade_frame(const struct kv *kv, enum frame_kind kind)
{
    if (kv->level >= LEVEL_RECORDS)
        return (uint8_t)kind;
    return kind == FRAME_ITEMS ? FRAME_OLD_ITEMS : kind == FRAME_ENTRY ? FRAME_OLD_ENTRY : FRAME_OLD_LOCK;
}

#endif
