/* Issuing certificates (authority.h). */
#include "tools/authority.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include "tools/words.h"
#include "host/real/durable.h"
#include "host/real/tls/tls_context.h"
#include "host/real/tls/tls_settings.h"

#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

enum { HOST_SIZE_MAX = 253, EARLIER_S = 24 * 3600 /* for clocks that are behind */ };

/* ---- names ---- */

static bool consists_of(const char *text, const char *letters)
{
    return text[0] != '\0' && text[strspn(text, letters)] == '\0';
}

bool authority_is_node(const char *name)
{
    return (strncmp(name, "node-", 5) == 0 || strncmp(name, "gateway-", 8) == 0) &&
           consists_of(strchr(name, '-') + 1, "0123456789");
}

bool authority_is_name(const char *name)
{
    return consists_of(name, NAME_LETTERS) && name[0] != '.' && strlen(name) <= AUTHORITY_NAME_SIZE_MAX &&
           strcmp(name, "ca") != 0;
}

static bool hosts_add(GENERAL_NAMES *names, const char *hosts)
{
    for (char host[HOST_SIZE_MAX + 2]; words_next(&hosts, host, sizeof host);) {
        bool numeric = strchr(host, ':') != NULL || consists_of(host, "0123456789.");
        if (strlen(host) > HOST_SIZE_MAX || (!numeric && !consists_of(host, NAME_LETTERS "*")))
            return false;
        GENERAL_NAME *name = a2i_GENERAL_NAME(NULL, NULL, NULL, numeric ? GEN_IPADD : GEN_DNS, host, 0);
        if (name == NULL || sk_GENERAL_NAME_push(names, name) <= 0) {
            GENERAL_NAME_free(name);
            return false;
        }
    }
    return true;
}

bool authority_are_hosts(const char *hosts)
{
    GENERAL_NAMES *names = GENERAL_NAMES_new();
    bool good = names != NULL && hosts_add(names, hosts);
    GENERAL_NAMES_free(names);
    return good;
}

/* ---- files ---- */

struct file {
    char name[AUTHORITY_NAME_SIZE_MAX + sizeof ".crt"];
};

static struct file file_of(const char *name, const char *suffix)
{
    struct file file;
    snprintf(file.name, sizeof file.name, "%s.%s", name, suffix);
    return file;
}

static bool cannot(struct authority *authority, const char *verb, struct file file, const char *reason)
{
    snprintf(authority->why, sizeof authority->why, "cannot %s %s/%s: %s", verb, authority->directory, file.name,
             reason);
    return false;
}

static bool exists(const struct authority *authority, struct file file)
{
    return faccessat(authority->fd, file.name, F_OK, 0) == 0;
}

bool authority_has(const struct authority *authority, const char *name)
{
    return exists(authority, file_of(name, "crt"));
}

/* A certificate that follows in the file, with the same key and a later end, takes the place of the first. */
static void prefer_renewal(BIO *in, X509 **certificate)
{
    for (X509 *next; (next = PEM_read_bio_X509(in, NULL, NULL, NULL)) != NULL;) {
        bool renews = EVP_PKEY_eq(X509_get0_pubkey(next), X509_get0_pubkey(*certificate)) == 1 &&
                      ASN1_TIME_compare(X509_get0_notAfter(next), X509_get0_notAfter(*certificate)) > 0;
        X509_free(renews ? *certificate : next);
        *certificate = renews ? next : *certificate;
    }
    ERR_clear_error(); /* the end of the file */
}

/* Reads the certificate or the key, whichever is not NULL. */
static bool load(struct authority *authority, const char *name, X509 **certificate, EVP_PKEY **key)
{
    struct file file = file_of(name, key != NULL ? "key" : "crt");
    int fd = openat(authority->fd, file.name, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return cannot(authority, "read", file, strerror(errno));
    BIO *in = BIO_new_fd(fd, BIO_NOCLOSE);
    bool good = in != NULL && (key != NULL ? PEM_read_bio_PrivateKey(in, key, NULL, NULL) != NULL
                                           : PEM_read_bio_X509(in, certificate, NULL, NULL) != NULL);
    if (good && key == NULL)
        prefer_renewal(in, certificate);
    BIO_free(in);
    close(fd);
    return good || cannot(authority, "read", file, key != NULL ? "it is no key in PEM" : "it is no certificate in PEM");
}

/* The same. */
static bool store(struct authority *authority, const char *name, const X509 *certificate, const EVP_PKEY *key)
{
    static const char draft[] = ".draft";
    struct file file = file_of(name, key != NULL ? "key" : "crt");
    unlinkat(authority->fd, draft, 0);
    int fd = openat(authority->fd, draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, key != NULL ? 0600 : 0644);
    if (fd < 0)
        return cannot(authority, "write", file, strerror(errno));
    BIO *out = BIO_new_fd(fd, BIO_NOCLOSE);
    bool written = out != NULL && (key != NULL ? PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL)
                                               : PEM_write_bio_X509(out, certificate)) == 1;
    bool good = written && fsync(fd) == 0 && renameat(authority->fd, draft, authority->fd, file.name) == 0 &&
                durable_sync_directory(authority->fd);
    int error = errno;
    BIO_free(out);
    close(fd);
    unlinkat(authority->fd, draft, 0);
    return good || cannot(authority, "write", file, strerror(error));
}

static bool key_get(struct authority *authority, const char *name, EVP_PKEY **key)
{
    if (exists(authority, file_of(name, "key")))
        return load(authority, name, NULL, key);
    *key = EVP_EC_gen("P-256");
    return *key != NULL ? store(authority, name, NULL, *key)
                        : cannot(authority, "make", file_of(name, "key"), tls_library_error());
}

/* ---- certificates ---- */

static bool extend(const struct authority *authority, X509 *certificate, int kind, const char *value)
{
    X509V3_CTX context = {0};
    X509V3_set_ctx(&context, authority->certificate, certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, kind, value);
    bool added = extension != NULL && X509_add_ext(certificate, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return added;
}

/* What all have. Without a name it is the CA's, which gets one of its own: two CAs stand in one file while the first is
 * replaced. */
static bool describe(const struct authority *authority, X509 *certificate, const char *name, EVP_PKEY *key,
                     uint32_t days)
{
    uint64_t serial;
    char own[32];
    if (certificate == NULL || RAND_bytes((unsigned char *)&serial, sizeof serial) != 1)
        return false;
    snprintf(own, sizeof own, "lockstep CA %08x", (unsigned)serial);
    return X509_set_version(certificate, X509_VERSION_3) == 1 && X509_set_pubkey(certificate, key) == 1 &&
           ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), serial) == 1 &&
           X509_gmtime_adj(X509_getm_notBefore(certificate), -EARLIER_S) != NULL &&
           X509_time_adj_ex(X509_getm_notAfter(certificate), (int)days, 0, NULL) != NULL &&
           X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_ASC,
                                      (const unsigned char *)(name != NULL ? name : own), -1, -1, 0) == 1 &&
           X509_set_issuer_name(certificate, X509_get_subject_name(authority->certificate)) == 1 &&
           extend(authority, certificate, NID_subject_key_identifier, "hash");
}

static bool sign(struct authority *authority, const char *name, X509 *certificate, bool complete)
{
    if (!complete || X509_sign(certificate, authority->key, EVP_sha256()) <= 0)
        return cannot(authority, "make", file_of(name, "crt"), tls_library_error());
    return store(authority, name, certificate, NULL);
}

static bool name_hosts(X509 *certificate, const X509 *former, const char *hosts)
{
    GENERAL_NAMES *names = former != NULL ? X509_get_ext_d2i(former, NID_subject_alt_name, NULL, NULL) : NULL;
    bool named = names != NULL || ((names = GENERAL_NAMES_new()) != NULL &&
                                   hosts_add(names, TLS_USUAL_NODE_NAME ",localhost,127.0.0.1,::1") &&
                                   (hosts == NULL || hosts_add(names, hosts)));
    named = named && X509_add1_ext_i2d(certificate, NID_subject_alt_name, names, 0, X509V3_ADD_DEFAULT) == 1;
    GENERAL_NAMES_free(names);
    return named;
}

bool authority_issue(struct authority *authority, const char *name, const char *hosts, uint32_t days)
{
    bool node = authority_is_node(name), inherits = node && hosts == NULL && authority_has(authority, name);
    X509 *certificate = X509_new(), *former = NULL;
    EVP_PKEY *key = NULL;
    bool ready = (!inherits || load(authority, name, &former, NULL)) && key_get(authority, name, &key);
    bool complete = ready && describe(authority, certificate, name, key, days) &&
                    extend(authority, certificate, NID_authority_key_identifier, "keyid") &&
                    extend(authority, certificate, NID_basic_constraints, "critical,CA:FALSE") &&
                    extend(authority, certificate, NID_key_usage, "critical,digitalSignature") &&
                    extend(authority, certificate, NID_ext_key_usage, node ? "serverAuth,clientAuth" : "clientAuth") &&
                    (!node || name_hosts(certificate, former, hosts));
    bool issued = ready && sign(authority, name, certificate, complete);
    EVP_PKEY_free(key);
    X509_free(former);
    X509_free(certificate);
    return issued;
}

/* ---- the CA ---- */

static bool found(struct authority *authority)
{
    if (!key_get(authority, "ca", &authority->key))
        return false;
    X509 *own = authority->certificate = X509_new();
    bool complete = describe(authority, own, NULL, authority->key, AUTHORITY_OWN_DAYS) &&
                    extend(authority, own, NID_basic_constraints, "critical,CA:TRUE,pathlen:0") &&
                    extend(authority, own, NID_key_usage, "critical,keyCertSign,cRLSign");
    return sign(authority, "ca", own, complete);
}

static bool resume(struct authority *authority)
{
    if (!exists(authority, file_of("ca", "key")))
        return cannot(authority, "sign without", file_of("ca", "key"), "run this where the set was made");
    if (!load(authority, "ca", &authority->certificate, NULL) || !load(authority, "ca", NULL, &authority->key))
        return false;
    if (X509_check_private_key(authority->certificate, authority->key) != 1)
        return cannot(authority, "sign with", file_of("ca", "key"), "the first certificate in ca.crt has another key");
    if (X509_check_ca(authority->certificate) == 0)
        return cannot(authority, "sign as", file_of("ca", "crt"), "it is not the certificate of a CA; check --dir");
    return X509_cmp_current_time(X509_get0_notAfter(authority->certificate)) > 0 ||
           cannot(authority, "sign as", file_of("ca", "crt"), "it has expired; begin a new set in another directory");
}

bool authority_open(struct authority *authority, const char *directory)
{
    *authority = (struct authority){.directory = directory, .fd = -1};
    if (mkdir(directory, 0755) == 0 ? durable_sync_name(directory) : errno == EEXIST)
        authority->fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (authority->fd < 0)
        return cannot(authority, "use the directory", (struct file){""}, strerror(errno));
    (void)flock(authority->fd, LOCK_EX); /* two runs at once would make two CAs */
    authority->is_new = !authority_has(authority, "ca");
    return authority->is_new ? found(authority) : resume(authority);
}

uint32_t authority_days_left(const struct authority *authority)
{
    int days = 0, seconds = 0;
    (void)ASN1_TIME_diff(&days, &seconds, NULL, X509_get0_notAfter(authority->certificate));
    return days < 0 ? 0 : (uint32_t)days + (seconds > 0);
}

void authority_close(struct authority *authority)
{
    X509_free(authority->certificate);
    EVP_PKEY_free(authority->key);
    if (authority->fd >= 0)
        close(authority->fd);
}
