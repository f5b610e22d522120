/* A certificate, its key and the authorities that are believed, as read from their files at one moment. */
#ifndef LOCKSTEP_HOST_REAL_TLS_TLS_CONTEXT_H
#define LOCKSTEP_HOST_REAL_TLS_TLS_CONTEXT_H

#include <stdbool.h>
#include <stddef.h>

#include <openssl/types.h>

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

/* The first of OpenSSL's errors in this thread, which are then forgotten. */
const char *tls_library_error(void);

#endif
