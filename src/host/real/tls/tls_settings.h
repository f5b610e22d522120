/* A node's settings of TLS, under Redis' names. They are texts wherever they come from: options, CONFIG SET, a program.
 *
 * All are read together, files included, into one value that never changes. To change one, a node reads a new value
 * and exchanges the two; so a mistake leaves everything as it was. */
#ifndef LOCKSTEP_HOST_REAL_TLS_TLS_SETTINGS_H
#define LOCKSTEP_HOST_REAL_TLS_TLS_SETTINGS_H

#include <stdint.h>

#include "host/real/tls/tls_stream.h"

/* What tells a node's certificate from a client's, unless tls-node-name says otherwise. */
#define TLS_USUAL_NODE_NAME "lockstep-node"

enum tls_setting {
    TLS_PLAIN_PORT,
    TLS_PORT,
    TLS_ANNOUNCED_PORT,
    TLS_CERT_FILE,
    TLS_KEY_FILE,
    TLS_KEY_FILE_PASS,
    TLS_CLIENT_CERT_FILE,
    TLS_CLIENT_KEY_FILE,
    TLS_CA_CERT_FILE,
    TLS_CA_CERT_DIR,
    TLS_AUTH_CLIENTS,
    TLS_CLUSTER,
    TLS_NODE_NAME,
    TLS_PROTOCOLS,
    TLS_CIPHERS,
    TLS_CIPHERSUITES,
    TLS_PREFER_SERVER_CIPHERS,
    TLS_SETTINGS
};
enum { TLS_TEXT_SIZE = 512 };
enum tls_choice { TLS_NO, TLS_YES, TLS_OPTIONAL };

struct tls_settings {
    char texts[TLS_SETTINGS][TLS_TEXT_SIZE];
    uint16_t plain_port, port, announced_port; /* 0: none */
    enum tls_choice auth_clients, cluster;
    SSL_CTX *accepting, *dialling; /* NULL: there is no certificate */
    uint64_t fingerprint;          /* of the certificates of both; 0 without them */
    uint64_t stamp;                /* of their files, just before they were read (tls_stamp.h) */
    int64_t begins_s, expires_s;   /* since 1970: when they are valid, and the authorities that they depend on */
};

/* NULL behind the last. */
const char *tls_setting_name(uint32_t setting);

/* A text that is NULL has its usual value. `listen_port` is 0 where no clients connect. NULL with a sentence. */
struct tls_settings *tls_settings_read(const char *const texts[TLS_SETTINGS], uint16_t listen_port, char *why,
                                       size_t why_size);
void tls_settings_free(struct tls_settings *settings);

#endif
