/* Finds protocols by name (registry.h). */
#include "protocol/registry.h"

#include "base/bytes.h"
#include "protocol/protocol_list.h"

static const struct protocol *find_in(const struct protocol *const *list, const char *name)
{
    for (; *list != NULL; list++)
        if (span_equal(span_string((*list)->name), span_string(name)))
            return *list;
    return NULL;
}

const struct protocol *protocol_find(const char *name)
{
    static const struct protocol *const of_database[] = {PROTOCOL_LIST(PROTOCOL_ADDRESS) NULL};
    const struct protocol *found = find_in(of_database, name);
    return found != NULL ? found : find_in(protocol_registry(), name);
}
