/* The services of the database, one line each; those for study are in lessons/lesson_list.h. X(name) says that
 * `name_service` exists. */
#ifndef LOCKSTEP_SERVICE_LIST_H
#define LOCKSTEP_SERVICE_LIST_H

#include "contract/service.h"

#define SERVICE_LIST(X)                                                                                                \
    X(kv)                                                                                                              \
    X(kv_groups)                                                                                                       \
    X(topic)                                                                                                           \
    X(copies)                                                                                                          \
    X(register)                                                                                                        \
    X(names)                                                                                                           \
    X(broker)                                                                                                          \
    X(none)                                                                                                            \
    /* a new one goes above this line */

#define SERVICE_DECLARE(name) extern const struct service name##_service;
#define SERVICE_ADDRESS(name) &name##_service,
SERVICE_LIST(SERVICE_DECLARE)

#endif
