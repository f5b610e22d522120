/* The hash slot of a key, as in Redis Cluster. */
#ifndef BASE_KEY_SLOT_H
#define BASE_KEY_SLOT_H

#include "base/bytes.h"

enum { KEY_SLOTS = 16384 };

uint32_t key_slot(struct span key);

#endif
