/* Settings of TLS, read and checked (tls_settings.h). */
#include "host/real/tls/tls_settings.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "base/bytes.h"
#include "base/hash.h"
#include "host/real/tls/tls_context.h"
#include "host/real/tls/tls_stamp.h"

static const struct {
    const char *name, *usual;
} table[TLS_SETTINGS] = {
    [TLS_PLAIN_PORT] = {"port", ""},
    [TLS_PORT] = {"tls-port", "0"},
    [TLS_ANNOUNCED_PORT] = {"cluster-announce-tls-port", "0"},
    [TLS_CERT_FILE] = {"tls-cert-file", ""},
    [TLS_KEY_FILE] = {"tls-key-file", ""},
    [TLS_KEY_FILE_PASS] = {"tls-key-file-pass", ""},
    [TLS_CLIENT_CERT_FILE] = {"tls-client-cert-file", ""},
    [TLS_CLIENT_KEY_FILE] = {"tls-client-key-file", ""},
    [TLS_CA_CERT_FILE] = {"tls-ca-cert-file", ""},
    [TLS_CA_CERT_DIR] = {"tls-ca-cert-dir", ""},
    [TLS_AUTH_CLIENTS] = {"tls-auth-clients", "yes"},
    [TLS_CLUSTER] = {"tls-cluster", "no"},
    [TLS_NODE_NAME] = {"tls-node-name", TLS_USUAL_NODE_NAME},
    [TLS_PROTOCOLS] = {"tls-protocols", ""},
    [TLS_CIPHERS] = {"tls-ciphers", ""},
    [TLS_CIPHERSUITES] = {"tls-ciphersuites", ""},
    [TLS_PREFER_SERVER_CIPHERS] = {"tls-prefer-server-ciphers", "no"},
};

const char *tls_setting_name(uint32_t setting)
{
    return setting < TLS_SETTINGS ? table[setting].name : NULL;
}

struct reading {
    struct tls_settings *settings;
    bool version_2, version_3;
    enum tls_choice prefers_own;
    char *why;
    size_t why_size;
};

__attribute__((format(printf, 2, 3))) static bool refuse(struct reading *reading, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(reading->why, reading->why_size, format, arguments);
    va_end(arguments);
    return false;
}

static const char *text_of(const struct reading *reading, enum tls_setting setting)
{
    return reading->settings->texts[setting];
}

static bool has(const struct reading *reading, enum tls_setting setting)
{
    return tls_given(text_of(reading, setting));
}

static bool expected(struct reading *reading, enum tls_setting setting, const char *what)
{
    return refuse(reading, "%s takes %s, not '%s'", table[setting].name, what, text_of(reading, setting));
}

/* ---- values ---- */

static bool copy_texts(struct reading *reading, const char *const texts[TLS_SETTINGS])
{
    for (uint32_t i = 0; i < TLS_SETTINGS; i++) {
        const char *text = texts[i] != NULL ? texts[i] : table[i].usual;
        size_t size = 0;
        while ((unsigned char)text[size] >= ' ')
            size++;
        if (text[size] != '\0' || size >= TLS_TEXT_SIZE)
            return refuse(reading, "%s takes up to %d bytes, without control characters", table[i].name,
                          TLS_TEXT_SIZE - 1);
        memcpy(reading->settings->texts[i], text, size);
    }
    return true;
}

static bool read_port(struct reading *reading, enum tls_setting setting, uint16_t *out)
{
    const char *text = text_of(reading, setting);
    char *end;
    unsigned long port = strtoul(text, &end, 10);
    *out = (uint16_t)port;
    return (text[0] >= '0' && text[0] <= '9' && *end == '\0' && port <= UINT16_MAX) ||
           expected(reading, setting, "a number up to 65535");
}

static bool read_ports(struct reading *reading, uint16_t listen_port)
{
    struct tls_settings *settings = reading->settings;
    if (!has(reading, TLS_PLAIN_PORT))
        snprintf(settings->texts[TLS_PLAIN_PORT], TLS_TEXT_SIZE, "%u", listen_port);
    if (!read_port(reading, TLS_PLAIN_PORT, &settings->plain_port) || !read_port(reading, TLS_PORT, &settings->port) ||
        !read_port(reading, TLS_ANNOUNCED_PORT, &settings->announced_port))
        return false;
    if (settings->plain_port != 0 && settings->plain_port != listen_port)
        return refuse(reading, "port %u: --listen chooses it, and says %u; port 0 closes that one",
                      settings->plain_port, listen_port);
    if (listen_port == 0)
        return settings->port == 0 || refuse(reading, "tls-port needs --listen, on whose host it is opened");
    if (settings->port != settings->plain_port)
        return true;
    return settings->port == 0
               ? refuse(reading, "with port 0 and no tls-port no client could connect; keep one of them open")
               : refuse(reading, "tls-port %u is the plain port too; choose another, or set port 0", listen_port);
}

static bool read_choice(struct reading *reading, enum tls_setting setting, enum tls_choice last, enum tls_choice *out)
{
    static const char *const words[] = {[TLS_NO] = "no", [TLS_YES] = "yes", [TLS_OPTIONAL] = "optional"};
    for (*out = TLS_NO; *out <= last; ++*out)
        if (strcasecmp(text_of(reading, setting), words[*out]) == 0)
            return true;
    return expected(reading, setting, last == TLS_YES ? "yes or no" : "yes, no or optional");
}

static bool read_versions(struct reading *reading)
{
    char words[TLS_TEXT_SIZE], *rest = NULL;
    memcpy(words, text_of(reading, TLS_PROTOCOLS), sizeof words);
    for (char *word = strtok_r(words, " ", &rest); word != NULL; word = strtok_r(NULL, " ", &rest)) {
        if (strcasecmp(word, "TLSv1.2") == 0)
            reading->version_2 = true;
        else if (strcasecmp(word, "TLSv1.3") == 0)
            reading->version_3 = true;
        else
            return expected(reading, TLS_PROTOCOLS, "TLSv1.2, TLSv1.3 or both");
    }
    return true;
}

static bool check_needs(struct reading *reading)
{
    const struct tls_settings *settings = reading->settings;
    bool authority = has(reading, TLS_CA_CERT_FILE) || has(reading, TLS_CA_CERT_DIR);
    /* To OpenSSL an empty name is any, and ".example" all below it. */
    if (!has(reading, TLS_NODE_NAME) || text_of(reading, TLS_NODE_NAME)[0] == '.')
        return expected(reading, TLS_NODE_NAME, "a DNS name");
    if ((settings->port != 0 || settings->cluster != TLS_NO) && !has(reading, TLS_CERT_FILE))
        return refuse(reading, "%s needs tls-cert-file and tls-key-file; `lockstep certificates` makes a set",
                      settings->port != 0 ? "tls-port" : "tls-cluster");
    if (!authority && settings->cluster != TLS_NO)
        return refuse(reading, "tls-cluster needs tls-ca-cert-file, by which nodes check each other");
    if (!authority && settings->port != 0 && settings->auth_clients != TLS_NO)
        return refuse(reading, "tls-port needs tls-ca-cert-file, by which clients are checked, or tls-auth-clients no");
    return true;
}

/* ---- certificates ---- */

static bool choose_ciphers(struct reading *reading, SSL_CTX *context)
{
    if (reading->version_2 != reading->version_3)
        SSL_CTX_set_options(context, reading->version_2 ? SSL_OP_NO_TLSv1_3 : SSL_OP_NO_TLSv1_2);
    if (reading->prefers_own == TLS_YES)
        SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE);
    SSL_CTX_set_dh_auto(context, 1);
    if (has(reading, TLS_CIPHERS) && SSL_CTX_set_cipher_list(context, text_of(reading, TLS_CIPHERS)) != 1)
        return expected(reading, TLS_CIPHERS, "a list as `openssl ciphers` does");
    if (has(reading, TLS_CIPHERSUITES) && SSL_CTX_set_ciphersuites(context, text_of(reading, TLS_CIPHERSUITES)) != 1)
        return expected(reading, TLS_CIPHERSUITES, "names such as TLS_AES_128_GCM_SHA256 between colons");
    return true;
}

static int64_t seconds_of(const ASN1_TIME *time)
{
    struct tm parts;
    return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
}

struct validity {
    int64_t begins_s, expires_s;
};

static struct validity validity_of(const X509 *certificate)
{
    return (struct validity){seconds_of(X509_get0_notBefore(certificate)), seconds_of(X509_get0_notAfter(certificate))};
}

/* A renewal of a CA has the same name and key, so it vouches for the same certificates. It counts if it is valid by the
 * time that it is needed. */
static void add_renewals(struct validity *validity, const X509 *authority, STACK_OF(X509) * others)
{
    for (int i = 0; i < sk_X509_num(others); i++) {
        const X509 *other = sk_X509_value(others, i);
        struct validity renewed = validity_of(other);
        if (X509_subject_name_cmp(authority, other) == 0 && renewed.expires_s > validity->expires_s &&
            EVP_PKEY_eq(X509_get0_pubkey(authority), X509_get0_pubkey(other)) == 1 &&
            (renewed.begins_s <= validity->expires_s || renewed.begins_s <= time(NULL)))
            validity->expires_s = renewed.expires_s;
    }
}

static void note_validity(struct tls_settings *settings, SSL_CTX *context, STACK_OF(X509) * chain,
                          STACK_OF(X509) * between)
{
    STACK_OF(X509) *trusted = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(context));
    for (int i = 0; i < sk_X509_num(chain); i++) {
        struct validity validity = validity_of(sk_X509_value(chain, i));
        if (i > 0) {
            add_renewals(&validity, sk_X509_value(chain, i), trusted);
            add_renewals(&validity, sk_X509_value(chain, i), between);
        }
        settings->begins_s = validity.begins_s > settings->begins_s ? validity.begins_s : settings->begins_s;
        settings->expires_s = validity.expires_s < settings->expires_s ? validity.expires_s : settings->expires_s;
    }
    sk_X509_pop_free(trusted, X509_free);
}

/* Judges the own certificate as another node with these settings would, so that none locks itself out. */
static bool examine(struct reading *reading, SSL_CTX *context, const char *path, int purpose)
{
    struct tls_settings *settings = reading->settings;
    X509 *own = SSL_CTX_get0_certificate(context);
    STACK_OF(X509) *between = NULL, *chain = NULL;
    uint8_t digest[EVP_MAX_MD_SIZE] = {0};
    X509_digest(own, EVP_sha256(), digest, NULL);
    settings->fingerprint = hash_mix(settings->fingerprint, load_u64(digest)) | 1;
    SSL_CTX_get0_chain_certs(context, &between);
    int verdict = tls_context_judge_node(context, own, between, text_of(reading, TLS_NODE_NAME), purpose, &chain);
    note_validity(settings, context, chain, between);
    sk_X509_pop_free(chain, X509_free);
    if (verdict == X509_V_OK || settings->cluster == TLS_NO)
        return true;
    if (verdict == X509_V_ERR_HOSTNAME_MISMATCH)
        return refuse(reading, "%s is no node's certificate: it lacks the alternative name DNS:%s (tls-node-name)",
                      path, text_of(reading, TLS_NODE_NAME));
    return refuse(reading, "other nodes would refuse %s (%s): it must be issued by a CA of tls-ca-cert-file, for %s",
                  path, X509_verify_cert_error_string(verdict),
                  purpose == X509_PURPOSE_SSL_SERVER ? "serverAuth" : "clientAuth");
}

static bool load(struct reading *reading, bool dialling, SSL_CTX **out)
{
    bool apart = dialling && has(reading, TLS_CLIENT_CERT_FILE);
    struct tls_files files = {.certificate = text_of(reading, apart ? TLS_CLIENT_CERT_FILE : TLS_CERT_FILE),
                              .key = text_of(reading, apart ? TLS_CLIENT_KEY_FILE : TLS_KEY_FILE),
                              .passphrase = text_of(reading, TLS_KEY_FILE_PASS),
                              .authorities = text_of(reading, TLS_CA_CERT_FILE),
                              .authorities_directory = text_of(reading, TLS_CA_CERT_DIR)};
    if (dialling && !apart && SSL_CTX_up_ref(reading->settings->accepting) == 1)
        *out = reading->settings->accepting;
    else
        *out = tls_context_load(&files, reading->why, reading->why_size);
    bool good = *out != NULL && choose_ciphers(reading, *out) &&
                examine(reading, *out, files.certificate, dialling ? X509_PURPOSE_SSL_CLIENT : X509_PURPOSE_SSL_SERVER);
    ERR_clear_error();
    return good;
}

struct tls_settings *tls_settings_read(const char *const texts[TLS_SETTINGS], uint16_t listen_port, char *why,
                                       size_t why_size)
{
    struct tls_settings *settings = calloc(1, sizeof *settings);
    struct reading reading = {.settings = settings, .why = why, .why_size = why_size};
    if (settings == NULL) {
        snprintf(why, why_size, "there is no memory for the settings of TLS");
        return NULL;
    }
    settings->expires_s = INT64_MAX;
    bool good = copy_texts(&reading, texts) && read_ports(&reading, listen_port) &&
                read_choice(&reading, TLS_AUTH_CLIENTS, TLS_OPTIONAL, &settings->auth_clients) &&
                read_choice(&reading, TLS_CLUSTER, TLS_OPTIONAL, &settings->cluster) &&
                read_choice(&reading, TLS_PREFER_SERVER_CIPHERS, TLS_YES, &reading.prefers_own) &&
                read_versions(&reading) && check_needs(&reading);
    settings->stamp = tls_files_stamp(settings);
    if (good && has(&reading, TLS_CERT_FILE))
        good = load(&reading, false, &settings->accepting) && load(&reading, true, &settings->dialling);
    if (good)
        return settings;
    tls_settings_free(settings);
    return NULL;
}

void tls_settings_free(struct tls_settings *settings)
{
    if (settings == NULL)
        return;
    SSL_CTX_free(settings->accepting);
    SSL_CTX_free(settings->dialling);
    OPENSSL_cleanse(settings->texts[TLS_KEY_FILE_PASS], TLS_TEXT_SIZE);
    free(settings);
}
