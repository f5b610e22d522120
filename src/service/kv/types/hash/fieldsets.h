/* The fieldsets of HIMPORT: lists of fields that a connection or a script has given names.
 *
 * They are no replicated state. HIMPORT SET reaches the service with the fields of its fieldset as one more argument,
 * which is empty if there is no such fieldset.
 *
 *     sets   = (name, fields)..., as the arguments of a command
 *     fields = field..., in the same way */
#ifndef LOCKSTEP_SERVICE_KV_FIELDSETS_H
#define LOCKSTEP_SERVICE_KV_FIELDSETS_H

#include "base/buffer.h"
#include "service/commands.h"

enum { FIELDSETS_MAX = 1024, FIELDSETS_BYTES_MAX = 1 << 20 };

static inline bool fieldsets_are_changed_by(uint16_t op)
{
    return op == OP_HIMPORT_PREPARE || op == OP_HIMPORT_DISCARD || op == OP_HIMPORT_DISCARDALL;
}

/* Empty if there is none of that name. */
struct span fieldsets_find(struct span sets, struct span name);

/* Executes such a command, whose arguments begin with the name of the subcommand. Returns NULL or an error, and counts
 * what was discarded. `seed` should be hard to guess; it decides only how long this takes. */
const char *fieldsets_change(struct buffer *sets, uint16_t op, struct span arguments, uint64_t seed,
                             int64_t *discarded);

#endif
