/* All services that a program has: those of the database (service_list.h), and the lessons. The program defines
 * service_registry(), as it does for protocols (protocol/registry.h). */
#ifndef LOCKSTEP_SERVICE_REGISTRY_H
#define LOCKSTEP_SERVICE_REGISTRY_H

#include "contract/service.h"

/* All of them, in the order of the lists, ending with NULL. Static. */
const struct service *const *service_registry(void);

/* The service of that name, or NULL. */
const struct service *service_find(const char *name);

#endif
