/* An eviction policy applies without maxmemory only if it was set at LEVEL_EVICTION or later. Before that level such a
 * policy did nothing, and an upgrade must not begin to delete keys. So OP_CONFIGURE stores this name beside the policy,
 * and OP_SETTINGS shows it from then on (kv_setting.h). Nodes go by the mark in `default`. */
#ifndef LOCKSTEP_SERVICE_KV_EVICTION_MARK_H
#define LOCKSTEP_SERVICE_KV_EVICTION_MARK_H

#define KV_EVICTION_MARK "policy-needs-no-maxmemory"

#endif
