/* The list of services (registry.h). One line a service. */
#include "service/registry.h"

#include "base/bytes.h"

#ifdef LOCKSTEP_EMBEDDED
#define NOT_IN_LIBRARY(entry)
#else
#define NOT_IN_LIBRARY(entry) entry
#endif

/* X(object) */
#define SERVICE_LIST(X)                                                                                                \
    X(kv_service)                                                                                                      \
    X(token_service)                                                                                                   \
    X(account_service)                                                                                                 \
    X(till_service)                                                                                                    \
    X(proposal_service)                                                                                                \
    X(desk_service)                                                                                                    \
    X(kv_groups_service)                                                                                               \
    X(topic_service)                                                                                                   \
    X(club_service)                                                                                                    \
    X(job_service)                                                                                                     \
    X(calls_service)                                                                                                   \
    X(relay_service)                                                                                                   \
    X(copies_service)                                                                                                  \
    X(register_service)                                                                                                \
    X(overlay_service)                                                                                                 \
    X(letters_service)                                                                                                 \
    X(naming_service)                                                                                                  \
    NOT_IN_LIBRARY(X(shapes_service))                                                                                  \
    X(coffee_service)                                                                                                  \
    X(clock_service)                                                                                                   \
    X(names_service)                                                                                                   \
    X(broker_service)                                                                                                  \
    X(none_service)

#define SERVICE_DECLARE(object) extern const struct service object;
SERVICE_LIST(SERVICE_DECLARE)

#define SERVICE_ADDRESS(object) &object,
static const struct service *const services[] = {SERVICE_LIST(SERVICE_ADDRESS) NULL};

const struct service *const *service_registry(void)
{
    return services;
}

const struct service *service_find(const char *name)
{
    for (const struct service *const *at = services; *at != NULL; at++)
        if (span_equal(span_string((*at)->name), span_string(name)))
            return *at;
    return NULL;
}
