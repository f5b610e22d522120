/* Lists of client addresses (addresses.h). */
#include "admin/addresses.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char separators[] = ", \t\r\n";

static const char *chosen;
static char on_this_machine[sizeof "127.0.0.1:65535"];

bool addresses_next(const char **list, char *address, size_t size)
{
    *list += strspn(*list, separators);
    size_t length = strcspn(*list, separators);
    snprintf(address, size, "%.*s", (int)(length < size ? length : size), *list);
    *list += length;
    return length > 0;
}

void addresses_choose(const char *list)
{
    chosen = list;
}

void addresses_choose_port(uint16_t port)
{
    snprintf(on_this_machine, sizeof on_this_machine, "127.0.0.1:%u", port);
}

const char *addresses_of_process(void)
{
    const char *const lists[] = {chosen, on_this_machine, getenv("LOCKSTEP_CLI_ADDRESS")};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        if (lists[i] != NULL && lists[i][strspn(lists[i], separators)] != '\0')
            return lists[i];
    return "127.0.0.1:7001";
}
