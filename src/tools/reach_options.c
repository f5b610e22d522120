/* Stores the options in reach_of_process (reach_options.h). */
#include "tools/reach_options.h"

#include <string.h>

const char *reach_take_port(void *field, const struct option *option, const char *value)
{
    static const struct option number = {.kind = OPTION_NUMBER, .size = sizeof(uint16_t), .min = 1, .max = UINT16_MAX};
    uint16_t port;
    char why[OPTION_EXPECTED_SIZE];
    (void)field, (void)option;
    if (!option_set(&port, &number, value, why, sizeof why))
        return "a number from 1 to 65535";
    addresses_choose_port(port);
    return NULL;
}

const char *reach_take_addresses(void *field, const struct option *option, const char *value)
{
    char first[2];
    (void)field, (void)option;
    addresses_choose(value);
    return addresses_next(&value, first, sizeof first) ? NULL : "addresses such as 10.0.0.1:7001,10.0.0.2:7001";
}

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
