/* How this process reaches the servers of its cluster: with TLS or without, and as which user.
 *
 * A subcommand puts `REACH_OPTIONS,` into its table, and resp_client_open follows them. What no option says the
 * environment does: LOCKSTEP_CLI_CACERT for --cacert. A password is never an option, since process lists show those. */
#ifndef LOCKSTEP_CLI_REACH_H
#define LOCKSTEP_CLI_REACH_H

#include "cli/option.h"
#include "host/real/tls/tls_stream.h"

struct reach {
    bool tls; /* any of the next four means it too */
    const char *cacert, *cert, *key, *sni;
    const char *user;
    char prefix[8];   /* of these options' names, for sentences */
    SSL_CTX *context; /* from the first connection on */
};

/* clang-format off */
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

/* What options and environment have said. */
struct reach *reach_of_process(void);
bool reach_has_tls(const struct reach *reach);

/* Shakes hands on a socket that is connected to "host:port". With a sentence: ERROR_PERMISSION where files or
 * certificates are wrong, ERROR_IO where another try may succeed. */
int reach_secure(struct reach *reach, int fd, const char *address, int timeout_ms, struct tls_stream **out, char *why,
                 size_t why_size);

#endif
