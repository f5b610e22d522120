/* A certificate, its key and the authorities that are believed, as read from their files at one moment. */
#ifndef LOCKSTEP_HOST_REAL_TLS_TLS_CONTEXT_H
#define LOCKSTEP_HOST_REAL_TLS_TLS_CONTEXT_H

#include <stdbool.h>
#include <stddef.h>

#include <openssl/x509.h>

/* Each may be NULL or empty. */
struct tls_files {
    const char *certificate; /* PEM; intermediate certificates follow it */
    const char *key;         /* none: it is in the certificate's file */
    const char *passphrase;  /* of the key */
    const char *authorities, *authorities_directory;
    bool or_the_systems; /* authorities, where none are named */
};

static inline bool tls_given(const char *text)
{
    return text != NULL && text[0] != '\0';
}

/* For both ends, from TLS 1.2 on. NULL with a sentence. Streams keep it alive beyond SSL_CTX_free. */
SSL_CTX *tls_context_load(const struct tls_files *files, char *why, size_t why_size);

/* Would the context's authorities take that certificate for a node's, whatever the date? X509_V_OK, or why not.
 * `purpose` is one of X509_PURPOSE_*. `chain`, unless NULL, gets as much of the way to a root as was found. */
int tls_context_judge_node(SSL_CTX *context, X509 *certificate, STACK_OF(X509) * between, const char *name, int purpose,
                           STACK_OF(X509) * *chain);
/* Lets checks ask for exactly that alternative name. */
bool tls_demand_node_name(X509_VERIFY_PARAM *checks, const char *name);

/* The first of OpenSSL's errors in this thread, which are then forgotten. */
const char *tls_library_error(void);

#endif
