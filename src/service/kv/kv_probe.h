/* Which cold values a command is likely to read (service.probe). */
#ifndef LOCKSTEP_SERVICE_KV_KV_PROBE_H
#define LOCKSTEP_SERVICE_KV_KV_PROBE_H

#include "contract/command.h"

void kv_probe(const void *self, const struct command *command);
/* False: the probe names nothing for such a command, whatever its arguments are. */
bool kv_may_read_values(uint16_t op, uint32_t argc);

#endif
