/* Redis accepts some commands from its primary, and from its append-only file, in forms that no client may use. This
 * turns them into commands that the cluster takes. */
#ifndef LOCKSTEP_CLI_MOVING_REWRITE_H
#define LOCKSTEP_CLI_MOVING_REWRITE_H

#include "tools/common/requests.h"

/* False: it is to be left out, because it has changed nothing in the source, but might in the cluster. */
bool rewrite_command(struct request_words *words);

#endif
