/* The options that say how a subcommand reaches its cluster (admin/reach.h). Put `ADDRESS_OPTIONS,` and
 * `REACH_OPTIONS,` into its table. */
#ifndef LOCKSTEP_CLI_REACH_OPTIONS_H
#define LOCKSTEP_CLI_REACH_OPTIONS_H

#include "admin/addresses.h"
#include "admin/reach.h"
#include "cli/option.h"

/* clang-format off */
#define ADDRESS_OPTIONS                                                                                                \
    {"port", 'p', OPTION_OWN, "PORT", .take = reach_take_port, .help = "of any node on this machine (7001)"},          \
    {"address", 'a', OPTION_OWN, "HOST:PORT,...", .take = reach_take_addresses,                                        \
     .help = "of any nodes, of which one must answer; or the variable LOCKSTEP_CLI_ADDRESS"}
#define REACH_OPTIONS                                                                                                  \
    {"tls", 0, OPTION_OWN, NULL, .take = reach_take,                                                                   \
     .help = "connect with TLS; the next four imply it. Each is a variable too, such as LOCKSTEP_CLI_CACERT"},         \
    {"cacert", 0, OPTION_OWN, "FILE", .take = reach_take, .help = "the CA of the servers (those of the system)"},      \
    {"cert", 0, OPTION_OWN, "FILE", .take = reach_take, .help = "this client's certificate"},                          \
    {"key", 0, OPTION_OWN, "FILE", .take = reach_take, .help = "the private key of that certificate"},                 \
    {"sni", 0, OPTION_OWN, "NAME", .take = reach_take, .help = "that a server's certificate must have (its host)"},    \
    {"user", 0, OPTION_OWN, "NAME", .take = reach_take,                                                                \
     .help = "to log in as, or LOCKSTEP_CLI_USER; the password is taken from REDISCLI_AUTH"}
/* clang-format on */
const char *reach_take(void *field, const struct option *option, const char *value);
const char *reach_take_port(void *field, const struct option *option, const char *value);
const char *reach_take_addresses(void *field, const struct option *option, const char *value);

#endif
