/* The names under which a node shows its dashboard (own_names.h). */
#include "tools/server/http/own_names.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/error.h"

static const char SEPARATORS[] = ", ";
static const char NAME_BYTES[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";

/* Takes the next entry of a list. It is empty at the end. */
static struct span next_entry(const char **list)
{
    const char *entry = *list + strspn(*list, SEPARATORS);
    size_t size = strcspn(entry, SEPARATORS);
    *list = entry + size;
    return span_of(entry, size);
}

static struct span without_last_dot(struct span name)
{
    return span_of(name.data, name.size - (name.size > 0 && name.data[name.size - 1] == '.'));
}

static struct span name_in(const char *address)
{
    return without_last_dot(span_of(address, strcspn(address, ":")));
}

static bool ends_with(struct span name, struct span end)
{
    return name.size >= end.size &&
           strncasecmp((const char *)name.data + name.size - end.size, (const char *)end.data, end.size) == 0;
}

static bool matches(struct span name, struct span entry)
{
    if (entry.size > 0 && entry.data[0] == '*')
        return ends_with(name, span_of(entry.data + 1, entry.size - 1));
    return name.size == entry.size && ends_with(name, entry);
}

int own_names_check(const struct host_options *options, char *why, size_t why_size)
{
    const char *list = options->http_names != NULL ? options->http_names : "";
    for (struct span entry; (entry = next_entry(&list)).size > 0;) {
        const char *text = (const char *)entry.data;
        size_t skipped = text[0] == '*' && (entry.size == 1 || (entry.size > 2 && text[1] == '.'));
        if (text[0] != '.' && skipped + strspn(text + skipped, NAME_BYTES) == entry.size)
            continue;
        snprintf(why, why_size,
                 "--http-names takes host names without a scheme or a port, such as db.example.org, *.example.org or "
                 "*; \"%.*s\" is none",
                 (int)entry.size, text);
        return ERROR_INVALID;
    }
    return OK;
}

bool own_names_include(const struct host_options *options, const char *header)
{
    if (header == NULL || header[0] == '[') /* an address of IPv6 */
        return true;
    struct span name = name_in(header);
    if (strspn(header, "0123456789.") >= name.size || matches(name, span_string("localhost")))
        return true;
    const char *const addresses[] = {options->listen, options->advertise, options->http_host};
    for (size_t i = 0; i < sizeof addresses / sizeof addresses[0]; i++)
        if (addresses[i] != NULL && addresses[i][0] != '*' && matches(name, name_in(addresses[i])))
            return true;
    const char *list = options->http_names != NULL ? options->http_names : "";
    for (struct span entry; (entry = next_entry(&list)).size > 0;)
        if (matches(name, without_last_dot(entry)))
            return true;
    return false;
}
