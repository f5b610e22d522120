/* MEMBER.INTEND: a note of the `lockstep member` command that is in progress.
 *
 * That command changes one group after another. If it is interrupted between two groups, no group has a pending
 * reconfiguration, and the members could as well have been chosen on purpose. So the command leaves this note at every
 * node, and takes it away when it is done. `lockstep doctor` reads it in LOCKSTEP STATUS. The note is kept in memory,
 * and has no effect on the node. */
#ifndef LOCKSTEP_FRONT_MEMBERS_MEMBER_INTENT_H
#define LOCKSTEP_FRONT_MEMBERS_MEMBER_INTENT_H

#include "base/buffer.h"
#include "node/roster.h"

struct member_intent {
    const char *verb; /* "add", "remove" or "replace"; NULL if no command is in progress */
    uint32_t nodes[2 * ROSTER_MEMBERS_MAX], count;
    bool has_k;
    uint32_t k;
};

/* Adds the field "intent" to a JSON object, if there is a note. */
void member_intent_print(const struct member_intent *intent, struct buffer *out);

#endif
