/* How this process reaches the servers of its cluster: with TLS or without, and as which user.
 *
 * The options are in tools/reach_options.h, and cluster_login_of_process follows them. What no option says the
 * environment does: LOCKSTEP_CLI_CACERT for --cacert. A password is never an option, since process lists show those. */
#ifndef LOCKSTEP_ADMIN_REACH_H
#define LOCKSTEP_ADMIN_REACH_H

#include "host/real/tls/tls_stream.h"

struct reach {
    bool tls; /* any of the next four means it too */
    const char *cacert, *cert, *key, *sni;
    const char *cacert_directory, *passphrase; /* of a node that joins with its own files */
    const char *user;
    bool http2;       /* is offered in the handshake; set before the first connection */
    char prefix[8];   /* of these options' names, for sentences */
    SSL_CTX *context; /* from the first connection on */
    uint64_t stamp;   /* of the files when they were read; 0 if the context is the caller's, which is never replaced */
};

/* What options and environment have said. */
struct reach *reach_of_process(void);
bool reach_has_tls(const struct reach *reach);

/* Shakes hands on a socket that is connected to "host:port". With a sentence: ERROR_PERMISSION where files or
 * certificates are wrong, ERROR_IO where another try may succeed. */
int reach_secure(struct reach *reach, int fd, const char *address, int timeout_ms, struct tls_stream **out, char *why,
                 size_t why_size);

/* To append to the advice when a server refuses this side's certificate: "", unless a wrong clock can be the reason. */
const char *reach_clock_hint(const char *failure);

#endif
