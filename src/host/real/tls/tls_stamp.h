/* Tells whether the files of certificates have changed, without reading them. */
#ifndef LOCKSTEP_HOST_REAL_TLS_TLS_STAMP_H
#define LOCKSTEP_HOST_REAL_TLS_TLS_STAMP_H

#include "host/real/tls/tls_context.h"
#include "host/real/tls/tls_settings.h"

/* A hash of the identity, size and times of all files that the settings name, and of those in tls-ca-cert-dir. It
 * changes when one is written, replaced or removed, or when a symbolic link on its path leads elsewhere. */
uint64_t tls_files_stamp(const struct tls_settings *settings);
/* The same for the files of one context. */
uint64_t tls_context_stamp(const struct tls_files *files);

#endif
