/* Options of pictures that depend on one another (picture_options.h). */
#include "lab/cli/picture_options.h"

#include <stdlib.h>

#include "lab/cli/cli.h"

const char *picture_take(void *pictures, const struct option *option, const char *value)
{
    char name[16];
    snprintf(name, sizeof name, "--%s", option->name);
    if (pictures_window(option->only, pictures, name, value) != CLI_OK)
        exit(CLI_USAGE);
    return NULL;
}
