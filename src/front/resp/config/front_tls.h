/* What the front has to do with TLS, which is all the host's work: it passes CONFIG and INFO on. */
#ifndef LOCKSTEP_FRONT_FRONT_TLS_H
#define LOCKSTEP_FRONT_FRONT_TLS_H

#include "front/resp/core/front.h"

struct buffer;
struct front_call;

enum { FRONT_TLS_SETTINGS_MAX = 24 };

struct front_tls_state {
    bool has_certificate;
    int64_t expires_in_s;     /* negative once it has */
    const char *validity;     /* of the certificate: "valid", "expired", "not-yet-valid", or "unused" by any port */
    const char *reload_error; /* why the files could not be taken up again; "": they could */
    uint32_t port;
    const char *cluster;
    uint32_t plain_peers, encrypted_peers, renewing_peers;
    uint32_t handshakes; /* of clients, under way */
    uint64_t failed_handshakes;
};

/* The context is that of front_host. */
struct front_tls_door {
    const char *(*name)(uint32_t setting); /* NULL behind the last */
    const char *(*get)(void *context, uint32_t setting);
    /* Takes all values that are not NULL, or none: a certificate and its key change together. */
    bool (*set)(void *context, const char *const *values, char *why, size_t why_size);
    struct front_tls_state (*look)(void *context);
};

/* ---- for the host ---- */

/* The plain port as it is listened on, that for TLS as clients reach it; 0: closed. */
void front_set_ports(struct front *front, uint32_t plain, uint32_t tls);
void connection_set_tls(struct connection *connection);

/* ---- within the front ---- */

/* The part of a CONFIG SET that is about TLS. False: front->text has the error. */
bool front_tls_configure(const struct front_call *call);
struct front_tls_state front_tls_look(const struct front *front);
/* The section of INFO. */
void front_tls_print(struct front *front, struct buffer *out);

#endif
