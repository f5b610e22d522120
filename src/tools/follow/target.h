/* The receiver that keeps a Redis or Valkey, the *target*, equal to the cluster.
 *
 * The way to a point is one transaction, which also sets the key TARGET_MARK. That says which point the target has, or
 * that a snapshot is under way and it has none. Each transaction watches the mark, so none is executed twice or late.
 *
 * The mark also has the target's run id, and the number of writing commands that this run will have counted by then.
 * If it has counted more, somebody else has written there. Where that cannot be told, the contents are compared. */
#ifndef LOCKSTEP_TOOLS_FOLLOW_TARGET_H
#define LOCKSTEP_TOOLS_FOLLOW_TARGET_H

#include "tools/follow/receiver.h"
#include "tools/moving/source.h"

#define TARGET_MARK "lockstep:follow" /* in database 0 */

/* Connects. Both pointers are borrowed. */
struct receiver *target_open(const struct source *server, bool replaces, struct omissions *omissions);

#endif
