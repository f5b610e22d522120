/* The PROXY protocol (proxy_header.h). */
#include "host/real/proxy/proxy_header.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "base/number.h"

enum { LINE_SIZE_MAX = 107, BINARY_HEAD_SIZE = 16, MAPPED_BITS = 96 };
static const uint8_t mapped[12] = {[10] = 0xff, 0xff};

static void set_address(struct socket_address *out, int family, const uint8_t *bytes, uint16_t port)
{
    struct sockaddr_in four = {.sin_family = AF_INET};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6};
    if (family == AF_INET)
        memcpy(&four.sin_addr, bytes, sizeof four.sin_addr);
    else
        memcpy(&six.sin6_addr, bytes, sizeof six.sin6_addr);
    *out = (struct socket_address){.size = family == AF_INET ? sizeof four : sizeof six};
    memcpy(&out->storage, family == AF_INET ? (void *)&four : (void *)&six, out->size);
    socket_address_set_port(out, port);
}

/* PROXY TCP4 source destination source-port destination-port */
static int read_line(struct span bytes, struct socket_address *client)
{
    const uint8_t *end = memchr(bytes.data, '\n', bytes.size < LINE_SIZE_MAX ? bytes.size : LINE_SIZE_MAX);
    if (end == NULL)
        return bytes.size < LINE_SIZE_MAX ? 0 : -1;
    char line[LINE_SIZE_MAX + 1], kind[8], source[48], port_text[8];
    int size = (int)(end + 1 - bytes.data), used = 0;
    uint8_t address[16];
    int64_t port;
    snprintf(line, sizeof line, "%.*s", size - 2, (const char *)bytes.data);
    if (end[-1] != '\r')
        return -1;
    if (strncmp(line, "PROXY UNKNOWN", 13) == 0)
        return size;
    if (sscanf(line, "PROXY %7s %47s %*s %7s %*[0-9]%n", kind, source, port_text, &used) != 3 || used != size - 2)
        return -1;
    int family = strcmp(kind, "TCP4") == 0 ? AF_INET : strcmp(kind, "TCP6") == 0 ? AF_INET6 : AF_UNSPEC;
    if (inet_pton(family, source, address) != 1 || !number_parse_i64(span_string(port_text), &port) || port < 0 ||
        port > UINT16_MAX)
        return -1;
    set_address(client, family, address, (uint16_t)port);
    return size;
}

static int read_binary(struct span bytes, struct socket_address *client)
{
    enum { LOCAL = 0x20, PROXIED = 0x21, TCP_4 = 0x11, TCP_6 = 0x21 };
    if (bytes.size < BINARY_HEAD_SIZE)
        return 0;
    uint8_t command = bytes.data[12], kind = bytes.data[13];
    size_t size = BINARY_HEAD_SIZE + (size_t)(bytes.data[14] << 8 | bytes.data[15]);
    size_t address_size = command != PROXIED ? 0 : kind == TCP_4 ? 4 : kind == TCP_6 ? 16 : 0;
    if ((command != LOCAL && command != PROXIED) || size > PROXY_HEADER_SIZE_MAX ||
        (address_size > 0 && size < BINARY_HEAD_SIZE + 2 * address_size + 4))
        return -1;
    if (bytes.size < size)
        return 0;
    const uint8_t *source = bytes.data + BINARY_HEAD_SIZE, *port = source + 2 * address_size;
    if (address_size > 0)
        set_address(client, kind == TCP_4 ? AF_INET : AF_INET6, source, (uint16_t)(port[0] << 8 | port[1]));
    return (int)size;
}

static bool may_begin_with(struct span bytes, const char *start, size_t size)
{
    return memcmp(bytes.data, start, bytes.size < size ? bytes.size : size) == 0;
}

int proxy_header_read(struct span bytes, struct socket_address *client)
{
    if (bytes.size == 0)
        return 0;
    if (may_begin_with(bytes, "PROXY ", 6))
        return read_line(bytes, client);
    return may_begin_with(bytes, "\r\n\r\n\0\r\nQUIT\n", 12) ? read_binary(bytes, client) : -1;
}

/* ---- the list ---- */

static bool parse_network(char *text, struct proxy_network *out)
{
    char *slash = strchr(text, '/');
    if (slash != NULL)
        *slash = '\0';
    memcpy(out->bytes, mapped, sizeof mapped);
    bool is_four = inet_pton(AF_INET, text, out->bytes + sizeof mapped) == 1;
    int64_t most = is_four ? 32 : 128, bits = most;
    if ((!is_four && inet_pton(AF_INET6, text, out->bytes) != 1) ||
        (slash != NULL && !number_parse_i64(span_string(slash + 1), &bits)) || bits < 0 || bits > most)
        return false;
    out->bits = (uint32_t)bits + (is_four ? MAPPED_BITS : 0);
    return true;
}

bool proxy_networks_parse(const char *text, struct proxy_networks *out)
{
    out->count = 0;
    while (text != NULL && *(text += strspn(text, ", ")) != '\0') {
        char one[64];
        size_t size = strcspn(text, ", ");
        snprintf(one, sizeof one, "%.*s", (int)size, text);
        if (size >= sizeof one || out->count == PROXY_NETWORKS_MAX || !parse_network(one, &out->list[out->count++]))
            return false;
        text += size;
    }
    return true;
}

bool proxy_networks_have(const struct proxy_networks *networks, const struct socket_address *address)
{
    uint8_t bytes[16];
    memcpy(bytes, mapped, sizeof mapped);
    if (address->storage.ss_family == AF_INET)
        memcpy(bytes + sizeof mapped, &((const struct sockaddr_in *)&address->storage)->sin_addr, 4);
    else
        memcpy(bytes, &((const struct sockaddr_in6 *)&address->storage)->sin6_addr, sizeof bytes);
    for (const struct proxy_network *at = networks->list; at < networks->list + networks->count; at++) {
        uint32_t whole = at->bits / 8, rest = at->bits % 8;
        if (memcmp(bytes, at->bytes, whole) == 0 && (rest == 0 || (bytes[whole] ^ at->bytes[whole]) >> (8 - rest) == 0))
            return true;
    }
    return false;
}
