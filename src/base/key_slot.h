/* The hash slot of a key, as in Redis Cluster. */
#ifndef BASE_KEY_SLOT_H
#define BASE_KEY_SLOT_H

#include "base/bytes.h"

enum { SLOT_COUNT = 16384 };

uint32_t slot_of_key(struct span key);

#endif
