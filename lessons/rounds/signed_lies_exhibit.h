/* What a traitor under signed messages may say, for the explorer (explore_property.lie). */
#ifndef LOCKSTEP_LAB_EXHIBIT_SIGNED_LIES_H
#define LOCKSTEP_LAB_EXHIBIT_SIGNED_LIES_H

#include "lab/explore/explore.h"

bool signed_messages_lie(const struct explore_listener *listener, uint32_t index, struct explore_lie *out);

#endif
