/* Domain names and addresses (dns_name.h). */
#include "front/dns/dns_name.h"

#include <arpa/inet.h>

static uint8_t lower(uint8_t byte)
{
    return byte >= 'A' && byte <= 'Z' ? (uint8_t)(byte - 'A' + 'a') : byte;
}

/* The size of a label is below 'A', so it needs no treatment of its own. */
struct dns_name dns_name_of_wire(struct span wire)
{
    struct dns_name name = {.size = (uint8_t)wire.size};
    for (size_t i = 0; i < wire.size; i++)
        name.bytes[i] = lower(wire.data[i]);
    return name;
}

bool dns_name_is_wire(const struct dns_name *name, struct span wire)
{
    if (wire.size != name->size)
        return false;
    for (size_t i = 0; i < wire.size; i++)
        if (name->bytes[i] != lower(wire.data[i]))
            return false;
    return true;
}

bool dns_name_prepend(struct dns_name *name, struct span label)
{
    if (label.size == 0 || label.size > DNS_LABEL_SIZE_MAX || name->size + 1 + label.size > DNS_NAME_SIZE_MAX)
        return false;
    memmove(name->bytes + 1 + label.size, name->bytes, name->size);
    name->bytes[0] = (uint8_t)label.size;
    for (size_t i = 0; i < label.size; i++)
        name->bytes[1 + i] = lower(label.data[i]);
    name->size = (uint8_t)(name->size + 1 + label.size);
    return true;
}

bool dns_name_read(struct span text, struct dns_name *out)
{
    *out = (struct dns_name){.size = 1};
    if (text.size == 0)
        return false;
    size_t end = text.size - (text.data[text.size - 1] == '.');
    for (size_t at = end; at > 0; at--) {
        uint8_t byte = lower(text.data[at - 1]);
        if (byte == '.') {
            if (!dns_name_prepend(out, span_of(text.data + at, end - at)))
                return false;
            end = at - 1;
        } else if (!(byte >= 'a' && byte <= 'z') && !(byte >= '0' && byte <= '9') && byte != '-' && byte != '_') {
            return false;
        }
    }
    return dns_name_prepend(out, span_of(text.data, end));
}

int dns_name_depth(const struct dns_name *name, const struct dns_name *zone)
{
    int depth = 0;
    size_t at = 0;
    for (; name->size - at > zone->size; depth++)
        at += 1U + name->bytes[at];
    return name->size - at == zone->size && memcmp(name->bytes + at, zone->bytes, zone->size) == 0 ? depth : -1;
}

static size_t offset_of(const struct dns_name *name, int place)
{
    size_t at = 0;
    for (; place > 0; place--)
        at += 1U + name->bytes[at];
    return at;
}

struct dns_name dns_name_above(const struct dns_name *name, int count)
{
    size_t at = offset_of(name, count);
    return dns_name_of_wire(span_of(name->bytes + at, name->size - at));
}

struct span dns_name_label(const struct dns_name *name, int place)
{
    size_t at = offset_of(name, place);
    return span_of(name->bytes + at + 1, name->bytes[at]);
}

bool dns_address_read(struct span text, struct ip_address *out)
{
    char copy[INET6_ADDRSTRLEN] = "";
    *out = (struct ip_address){0};
    if (text.size == 0 || text.size >= sizeof copy)
        return false;
    memcpy(copy, text.data, text.size);
    out->size = inet_pton(AF_INET, copy, out->bytes) == 1 ? 4 : inet_pton(AF_INET6, copy, out->bytes) == 1 ? 16 : 0;
    return out->size > 0;
}
