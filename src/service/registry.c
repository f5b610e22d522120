/* Finds services by name (registry.h). */
#include "service/registry.h"

#include "base/bytes.h"
#include "service/service_list.h"

static const struct service *find_in(const struct service *const *list, const char *name)
{
    for (; *list != NULL; list++)
        if (span_equal(span_string((*list)->name), span_string(name)))
            return *list;
    return NULL;
}

const struct service *service_find(const char *name)
{
    static const struct service *const of_database[] = {SERVICE_LIST(SERVICE_ADDRESS) NULL};
    const struct service *found = find_in(of_database, name);
    return found != NULL ? found : find_in(service_registry(), name);
}
