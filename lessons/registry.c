/* The registries of a program that links the lessons (protocol/registry.h, service/registry.h). */
#include "protocol/registry.h"

#include "lessons/lesson_list.h"
#include "service/registry.h"

const struct protocol *const *protocol_registry(void)
{
    static const struct protocol *const all[] = {PROTOCOL_LIST(PROTOCOL_ADDRESS) LESSON_PROTOCOL_LIST(PROTOCOL_ADDRESS)
                                                     NULL};
    return all;
}

const struct service *const *service_registry(void)
{
    static const struct service *const all[] = {SERVICE_LIST(SERVICE_ADDRESS) LESSON_SERVICE_LIST(SERVICE_ADDRESS)
                                                    NULL};
    return all;
}

const char *lessons_missing(void)
{
    return NULL;
}
