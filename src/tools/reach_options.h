/* The options that say how a subcommand reaches its cluster (admin/reach.h). Put `ADDRESS_OPTIONS,` and
 * `REACH_OPTIONS,` into its table. */
#ifndef LOCKSTEP_CLI_REACH_OPTIONS_H
#define LOCKSTEP_CLI_REACH_OPTIONS_H

#include "admin/addresses.h"
#include "admin/reach.h"
#include "tools/option.h"

/* clang-format off */
#define ADDRESS_OPTIONS                                                                                                \
    {"port", 'p', OPTION_OWN, "PORT", .take = reach_take_port,                                                         \
     .help = "the client port of any node on this machine (default: 7001)"},                                           \
    {"address", 'a', OPTION_OWN, "HOST:PORT,...", .take = reach_take_addresses,                                        \
     .help = "the client addresses of any nodes, of which one must answer (default: the variable "                     \
             "LOCKSTEP_CLI_ADDRESS)"}
#define REACH_OPTIONS                                                                                                  \
    {"tls", 0, OPTION_OWN, NULL, .take = reach_take,                                                                   \
     .help = "connect with TLS; --cacert, --cert, --key and --sni imply it. Each of the five has a variable, such as " \
             "LOCKSTEP_CLI_CACERT"},                                                                                   \
    {"cacert", 0, OPTION_OWN, "FILE", .take = reach_take,                                                              \
     .help = "the CA certificate against which servers are checked (default: the system's CAs)"},                      \
    {"cert", 0, OPTION_OWN, "FILE", .take = reach_take, .help = "this client's certificate"},                          \
    {"key", 0, OPTION_OWN, "FILE", .take = reach_take, .help = "the private key of --cert"},                           \
    {"sni", 0, OPTION_OWN, "NAME", .take = reach_take,                                                                 \
     .help = "the name that a server's certificate must have (default: the server's host)"},                           \
    {"user", 0, OPTION_OWN, "NAME", .take = reach_take,                                                                \
     .help = "the user to log in as; the password is taken from REDISCLI_AUTH (default: the variable "                 \
             "LOCKSTEP_CLI_USER)"}
/* clang-format on */
const char *reach_take(void *field, const struct option *option, const char *value);
const char *reach_take_port(void *field, const struct option *option, const char *value);
const char *reach_take_addresses(void *field, const struct option *option, const char *value);

/* For another server than the cluster, which the option --`name` names. `field` is its struct reach. */
/* clang-format off */
#define OTHER_TLS_OPTION(type, name, field, what, value)                                                               \
    {name "-" #what, 0, OPTION_TEXT, value, OPTION_AT(type, field.what), 1,                                            \
     .help = "like --" #what ", for the server of --" name}
#define OTHER_TLS_OPTIONS(type, name, field)                                                                           \
    OTHER_TLS_OPTION(type, name, field, cacert, "FILE"), OTHER_TLS_OPTION(type, name, field, cert, "FILE"),            \
    OTHER_TLS_OPTION(type, name, field, key, "FILE"), OTHER_TLS_OPTION(type, name, field, sni, "NAME")
/* clang-format on */

#endif
