/* redis://[[USER][:PASSWORD]@]HOST[:PORT], and etcd:// in the same form (source.h). */
#include <stdio.h>
#include <stdlib.h>

#include "base/hex.h"
#include "tools/moving/source.h"

/* False when it does not fit, or a % is not followed by two digits, or by 00. */
static bool decode(const char *from, const char *end, char *out, size_t size)
{
    for (; from < end && size > 1; size--) {
        if (*from != '%') {
            *out++ = *from++;
            continue;
        }
        if (end - from < 3 || hex_byte(from + 1) <= 0)
            return false;
        *out++ = (char)hex_byte(from + 1);
        from += 3;
    }
    *out = '\0';
    return from == end;
}

/* A single word is the user. Only if there is no other password, it is Redis' password, as for redis-cli -u. */
static bool parse_login(struct source *source, const char *from, const char *end, bool has_password)
{
    const char *colon = memchr(from, ':', (size_t)(end - from));
    if (colon == NULL && from < end && !source->is_etcd && !has_password) {
        moving_warn("IMPORT_AUTH is not set, so the word before the URL's @ is taken as the password; if it is a user, "
                    "put its password into IMPORT_AUTH, or write USER:PASSWORD@");
        return decode(from, end, source->password, sizeof source->password);
    }
    return decode(from, colon != NULL ? colon : end, source->user, sizeof source->user) &&
           (colon == NULL || decode(colon + 1, end, source->password, sizeof source->password));
}

static bool begins(const char *text, const char *beginning)
{
    return strncmp(text, beginning, strlen(beginning)) == 0;
}

const char *source_parse_url(struct source *source, const char *url)
{
    bool tls = source->reach->tls = begins(url, "rediss://") || begins(url, "valkeys://") || begins(url, "etcds://");
    source->is_etcd = begins(url, "etcd://") || begins(url, "etcds://");
    if (!tls && reach_has_tls(source->reach))
        return source->is_etcd ? "must begin with etcds:// where certificates are named for it"
                               : "must begin with rediss:// where certificates are named for it";
    const char *host = strstr(url, "://"), *at = strrchr(url, '@'), *password = getenv("IMPORT_AUTH");
    if (host != NULL && !tls && !source->is_etcd && !begins(url, "redis://") && !begins(url, "valkey://"))
        return "takes redis://[[USER][:PASSWORD]@]HOST[:PORT], or rediss:// for TLS; or etcd:// and etcds:// likewise";
    host = host != NULL ? host + strlen("://") : url;
    bool has_password = password != NULL && password[0] != '\0';
    if (at != NULL && !parse_login(source, host, at, has_password))
        return "has a user or password that is too long, or a % that should be %25";
    if (source->password[0] == '\0' && has_password &&
        (size_t)snprintf(source->password, sizeof source->password, "%s", password) >= sizeof source->password)
        return "cannot use the password in IMPORT_AUTH, which may have at most 1023 bytes";
    host = at != NULL ? at + 1 : host;
    size_t size = strcspn(host, "/?");
    if (size == 0 || size + sizeof ":6379" > SOURCE_ADDRESS_SIZE)
        return "names no host";
    if (source->is_etcd && !begins("/", host + size))
        return "copies all keys, and takes nothing behind the port";
    if (!begins("/0", host + size))
        return "copies all databases, and takes nothing behind the port";
    bool has_port = host[size - 1] != ']' && memchr(host, ':', size) != NULL;
    const char *port = source->is_etcd ? ":2379" : ":6379";
    source->address_count = 1;
    snprintf(source->addresses[0], SOURCE_ADDRESS_SIZE, "%.*s%s", (int)size, host, has_port ? "" : port);
    return NULL;
}
