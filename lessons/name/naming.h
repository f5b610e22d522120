/* What the lessons on naming share. Their members are clerks. */
#ifndef LOCKSTEP_PROTOCOL_NAME_NAMING_H
#define LOCKSTEP_PROTOCOL_NAME_NAMING_H

#include "contract/name_ops.h"
#include "lessons/clerk/clerk.h"

enum { NAMING_TTL_MS_MAX = 86400000 };

#define NAMING_OP(name) (1u << (NAME_OP_##name - NAME_OP_LOCATE))
#define NAMING_PROTOCOL(message_types) CLERK_PROTOCOL(message_types), .question = "name", .durable = true

#endif
