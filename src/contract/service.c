/* Finds the commands that services declare (service.h). */
#include "contract/service.h"

static bool is_named(const struct service_command *command, struct span name)
{
    if (strlen(command->name) != name.size)
        return false;
    for (size_t i = 0; i < name.size; i++) {
        uint8_t letter = name.data[i];
        if ((letter >= 'a' && letter <= 'z' ? letter - 'a' + 'A' : letter) != command->name[i])
            return false;
    }
    return true;
}

const struct service_command *service_command_find(const struct service_command *list, struct span name)
{
    for (; list != NULL && list->name != NULL; list++)
        if (is_named(list, name))
            return list;
    return NULL;
}
