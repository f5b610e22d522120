/* Certificates, read from files (tls_context.h). */
#include "host/real/tls/tls_context.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

const char *tls_library_error(void)
{
    unsigned long error = ERR_get_error();
    const char *text = ERR_SYSTEM_ERROR(error) ? strerror(ERR_GET_REASON(error)) : ERR_reason_error_string(error);
    ERR_clear_error();
    return text != NULL ? text : "no reason is given";
}

/* Without this OpenSSL would ask at the terminal, and the node would stand still. */
static int give_passphrase(char *out, int size, int writing, void *context)
{
    const struct tls_files *files = context;
    (void)writing;
    if (files == NULL || !tls_given(files->passphrase) || strlen(files->passphrase) >= (size_t)size)
        return -1;
    return snprintf(out, (size_t)size, "%s", files->passphrase);
}

static int load_key(SSL_CTX *context, const char *path)
{
    return SSL_CTX_use_PrivateKey_file(context, path, SSL_FILETYPE_PEM);
}

static unsigned blocks_begun(FILE *file)
{
    unsigned count = 0;
    char *line = NULL;
    size_t capacity = 0;
    while (getline(&line, &capacity, file) > 0)
        for (const char *at = line; line[0] != '#' && (at = strstr(at, "-----BEGIN ")) != NULL; at++)
            count++;
    free(line);
    return count;
}

static unsigned blocks_read(FILE *file)
{
    unsigned count = 0;
    char *name, *header;
    unsigned char *bytes;
    for (long size; PEM_read(file, &name, &header, &bytes, &size) == 1; count++) {
        OPENSSL_free(name);
        OPENSSL_free(header);
        OPENSSL_clear_free(bytes, (size_t)size);
    }
    ERR_clear_error();
    return count;
}

/* OpenSSL takes a certificate that is indented, or whose lines end in CR, for text between the others, and skips it. */
static bool has_skipped_blocks(const char *path)
{
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return false;
    unsigned begun = blocks_begun(file);
    rewind(file);
    bool skipped = blocks_read(file) < begun;
    fclose(file);
    return skipped;
}

/* Only of that type: reading a pipe or a device may never end. */
static bool load(SSL_CTX *context, int (*reader)(SSL_CTX *, const char *), mode_t type, const char *path,
                 const char *what, char *why, size_t why_size)
{
    struct stat status;
    if (!tls_given(path))
        return true;
    /* OpenSSL looks into a directory only during a handshake. */
    if (stat(path, &status) != 0 || (S_ISDIR(status.st_mode) && faccessat(AT_FDCWD, path, X_OK, AT_EACCESS) != 0))
        snprintf(why, why_size, "cannot read %s from %s: %s", what, path, strerror(errno));
    else if ((status.st_mode & S_IFMT) != type)
        snprintf(why, why_size, "cannot read %s from %s: it is no %s", what, path,
                 type == S_IFDIR ? "directory" : "regular file");
    else if (type == S_IFREG && has_skipped_blocks(path))
        snprintf(why, why_size,
                 "cannot read %s from %s: a part of it is not readable PEM; each must be complete, without "
                 "indentation, and in lines that end in LF or CRLF",
                 what, path);
    else if (reader(context, path) != 1)
        snprintf(why, why_size, "cannot read %s from %s (%s); it must be readable PEM%s", what, path,
                 tls_library_error(), reader == load_key ? ", and an encrypted key needs its passphrase" : "");
    else
        return true;
    return false;
}

/* OpenSSL looks for the system's CAs in a folder that was fixed when it was built. The tarball takes Debian's OpenSSL
 * to systems that lack that folder. */
static void load_the_systems(SSL_CTX *context)
{
    static const char *const bundles[] = {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                                          "/etc/ssl/ca-bundle.pem"};
    SSL_CTX_set_default_verify_paths(context);
    if (getenv(X509_get_default_cert_file_env()) != NULL || getenv(X509_get_default_cert_dir_env()) != NULL ||
        access(X509_get_default_cert_dir(), F_OK) == 0)
        return;
    for (size_t i = 0; i < sizeof bundles / sizeof bundles[0]; i++) {
        if (SSL_CTX_load_verify_file(context, bundles[i]) == 1)
            break;
    }
    ERR_clear_error();
}

static bool load_all(SSL_CTX *context, const struct tls_files *files, char *why, size_t why_size)
{
    const char *key = tls_given(files->key) ? files->key : files->certificate;
    if (!load(context, load_key, S_IFREG, key, "a private key", why, why_size) ||
        !load(context, SSL_CTX_use_certificate_chain_file, S_IFREG, files->certificate, "a certificate", why, why_size))
        return false;
    if (tls_given(key) && SSL_CTX_check_private_key(context) != 1) {
        snprintf(why, why_size, "the key in %s does not belong to the certificate (%s); name both of one pair", key,
                 tls_given(files->certificate) ? files->certificate : "none is named");
        return false;
    }
    if (files->or_the_systems && !tls_given(files->authorities) && !tls_given(files->authorities_directory))
        load_the_systems(context);
    return load(context, SSL_CTX_load_verify_file, S_IFREG, files->authorities, "CA certificates", why, why_size) &&
           load(context, SSL_CTX_load_verify_dir, S_IFDIR, files->authorities_directory, "CA certificates", why,
                why_size);
}

SSL_CTX *tls_context_load(const struct tls_files *files, char *why, size_t why_size)
{
    ERR_clear_error();
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    if (context == NULL) {
        snprintf(why, why_size, "OpenSSL cannot start: %s", tls_library_error());
        return NULL;
    }
    SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
    /* No session is resumed, so each connection is judged by the present authorities. What we speak knows where its
     * messages end, so an end without notice cuts nothing unseen. */
    SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_IGNORE_UNEXPECTED_EOF);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(context, 0);
    SSL_CTX_set_mode(context,
                     SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
    struct tls_files asked = *files;
    SSL_CTX_set_default_passwd_cb(context, give_passphrase);
    SSL_CTX_set_default_passwd_cb_userdata(context, &asked);
    bool loaded = load_all(context, files, why, why_size);
    SSL_CTX_set_default_passwd_cb_userdata(context, NULL);
    ERR_clear_error();
    if (loaded)
        return context;
    SSL_CTX_free(context);
    return NULL;
}

bool tls_demand_node_name(X509_VERIFY_PARAM *checks, const char *name)
{
    X509_VERIFY_PARAM_set_hostflags(checks, X509_CHECK_FLAG_NO_WILDCARDS | X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
    return tls_given(name) && X509_VERIFY_PARAM_set1_host(checks, name, 0) == 1;
}

/* X509_V_FLAG_NO_CHECK_TIME would ignore dates too, but OpenSSL would then take the first CA of a name, and not the one
 * that is valid now. */
static int ignore_dates(int good, X509_STORE_CTX *check)
{
    int error = X509_STORE_CTX_get_error(check);
    if (good || (error != X509_V_ERR_CERT_HAS_EXPIRED && error != X509_V_ERR_CERT_NOT_YET_VALID))
        return good;
    X509_STORE_CTX_set_error(check, X509_V_OK);
    return 1;
}

int tls_context_judge_node(SSL_CTX *context, X509 *certificate, STACK_OF(X509) * between, const char *name, int purpose,
                           STACK_OF(X509) * *chain)
{
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    int verdict = X509_V_ERR_UNSPECIFIED;
    if (certificate != NULL && check != NULL &&
        X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(context), certificate, between) == 1 &&
        X509_STORE_CTX_set_purpose(check, purpose) == 1 &&
        tls_demand_node_name(X509_STORE_CTX_get0_param(check), name)) {
        X509_STORE_CTX_set_verify_cb(check, ignore_dates);
        if (X509_verify_cert(check) == 1 || X509_STORE_CTX_get_error(check) != X509_V_OK)
            verdict = X509_STORE_CTX_get_error(check);
        if (chain != NULL)
            *chain = X509_STORE_CTX_get1_chain(check);
    }
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return verdict;
}
