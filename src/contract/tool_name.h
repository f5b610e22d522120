/* The name that lockstep's own subcommands give their connections before they count or list keys. A node shows such a
 * connection all keys, in whatever mode its port is. It also turns on CLIENT NO-TOUCH, for which the tool's user may
 * lack the right, so the connection reaches the keys during an import (service/kv/kv_import.h). */
#ifndef LOCKSTEP_CONTRACT_TOOL_NAME_H
#define LOCKSTEP_CONTRACT_TOOL_NAME_H

static const char TOOL_CONNECTION_NAME[] = "lockstep-tool";

#endif
