/* Stores the options in reach_of_process (reach_options.h). */
#include "cli/reach_options.h"

#include <string.h>

const char *reach_take(void *field, const struct option *option, const char *value)
{
    struct reach *reach = reach_of_process();
    const char *const names[] = {"cacert", "cert", "key", "sni", "user"};
    const char **const fields[] = {&reach->cacert, &reach->cert, &reach->key, &reach->sni, &reach->user};
    (void)field;
    reach->tls = reach->tls || strcmp(option->name, "tls") == 0;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strcmp(option->name, names[i]) == 0)
            *fields[i] = value;
    return NULL;
}
