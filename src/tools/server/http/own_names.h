/* The names under which a node shows its dashboard.
 *
 * A web site can make its own name resolve to a node's address, and then read the answers through its visitor's
 * browser, or try passwords there. The browser still sends the site's name in the header Host. So the node answers only
 * to numeric addresses, to `localhost`, and to names that its operator has given it. */
#ifndef LOCKSTEP_TOOLS_WATCH_OWN_NAMES_H
#define LOCKSTEP_TOOLS_WATCH_OWN_NAMES_H

#include "host/real/host.h"

/* Returns OK, or ERROR_INVALID with a sentence if --http-names has an entry that no request could match. */
int own_names_check(const struct host_options *options, char *why, size_t why_size);
/* `header` is the value of Host, with or without a port. NULL is accepted, since every browser sends one. */
bool own_names_include(const struct host_options *options, const char *header);

#endif
