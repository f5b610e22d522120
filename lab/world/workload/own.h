/* What the clients of a protocol that is loaded from a file (lab/own/own.h) know of its requests. */
#ifndef LOCKSTEP_LAB_WORLD_WORKLOAD_OWN_H
#define LOCKSTEP_LAB_WORLD_WORKLOAD_OWN_H

#include "contract/service.h"

enum { OWN_COMMANDS_MAX = 32, OWN_ARGUMENTS_MAX = 8 };

/* An argument is a small number, one of a few keys, or a string that no other request has. */
enum { OWN_FORM_NUMBER = 'n', OWN_FORM_KEY = 'k', OWN_FORM_STRING = 's' };

struct own_commands {
    struct service_command list[OWN_COMMANDS_MAX + 1];   /* first, so that the service's commands lead here */
    char forms[OWN_COMMANDS_MAX][OWN_ARGUMENTS_MAX + 1]; /* by the place in that list */
};

#endif
