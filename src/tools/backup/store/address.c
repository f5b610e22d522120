/* The address of a store, and its secrets (address.h). */
#define _GNU_SOURCE /* memmem */
#include "tools/backup/store/address.h"

#include "tools/common/moving.h"

enum { SECRET_SIZE_MIN = 4 }; /* a shorter value would be found inside ordinary words */

/* Takes a value of a connection string, and appends it to `out` without its quotes. A quote inside quotes is doubled.
 * Returns what follows it, or NULL if the quotes do not end. */
static const char *take_value(const char *at, struct buffer *out)
{
    char quote = *at;
    if (quote != '"' && quote != '\'') {
        moving_append(out, span_of(at, strcspn(at, ",:")));
        return at + strcspn(at, ",:");
    }
    for (at++; *at != '\0'; moving_append(out, span_of(at++, 1)))
        if (*at == quote && *++at != quote)
            return at;
    return NULL;
}

/* The same for ",KEY" or ",KEY=VALUE". */
static const char *take_parameter(const char *at, struct buffer *value)
{
    value->size = 0;
    at += 1 + strcspn(at + 1, "=,:");
    return *at == '=' ? take_value(at + 1, value) : at;
}

/* Is that path the rest of a connection string, as after an endpoint without quotes? It may then hold a secret. */
static bool lacks_quotes(const char *path)
{
    const char *comma = strchr(path, ',');
    return strncmp(path, "//", 2) == 0 || (comma != NULL && strchr(comma, '=') != NULL);
}

struct store_address store_address_of(const char *argument)
{
    struct buffer value = {0};
    const char *root = argument + strlen(STORE_PREFIX), *remote = root + (*root == ':');
    const char *parameters = remote + strcspn(remote, ",:/"), *end = parameters;
    while (end != NULL && *end == ',')
        end = take_parameter(end, &value);
    if (end == NULL || *end != ':' || parameters == remote || (end > parameters && lacks_quotes(end + 1)))
        moving_fail("a place in object storage is written rclone:REMOTE:PATH, such as rclone:s3:bucket/folder%s",
                    *parameters == ','
                        ? ". In a connection string, put quotes around a value that has a comma or a colon"
                        : ". For a file with such a name, begin with ./");
    size_t size = strlen(argument) + sizeof ",...";
    char *name = moving_allocate(size);
    snprintf(name, size, "%.*s%s%s", (int)(parameters - argument), argument, end > parameters ? ",..." : "", end);
    return (struct store_address){root, name, span_of(parameters, (size_t)(end - parameters))};
}

static void replace(struct buffer *text, struct span secret, const char *instead)
{
    struct buffer out = {0};
    struct span rest = buffer_span(text);
    for (const uint8_t *found; rest.size > 0 && (found = memmem(rest.data, rest.size, secret.data, secret.size));) {
        moving_append(&out, span_of(rest.data, (size_t)(found - rest.data)));
        moving_append(&out, span_string(instead));
        (void)span_take(&rest, (size_t)(found - rest.data) + secret.size);
    }
    moving_append(&out, rest);
    buffer_free(text);
    *text = out;
}

/* Both as it is, and as Go writes it between quotes. */
static void hide(struct buffer *text, struct span secret, const char *instead)
{
    struct buffer quoted = {0};
    if (secret.size < SECRET_SIZE_MIN)
        return;
    for (size_t i = 0; i < secret.size; i++) {
        const uint8_t *at = secret.data + i;
        if (*at == '"' || *at == '\\' || *at == '\n')
            moving_append(&quoted, span_string("\\"));
        moving_append(&quoted, *at == '\n' ? span_string("n") : span_of(at, 1));
    }
    replace(text, buffer_span(&quoted), instead);
    replace(text, secret, instead);
    buffer_free(&quoted);
}

/* Signed URLs have their secret there. */
static void hide_queries(struct buffer *text)
{
    size_t size = 0;
    bool in_query = false;
    for (size_t i = 0; i < text->size; i++) {
        uint8_t byte = text->data[i];
        in_query = in_query && byte > ' ' && byte != '"';
        if (!in_query)
            text->data[size++] = byte;
        in_query = in_query || byte == '?';
    }
    text->size = size;
}

void store_address_hide(const struct store_address *address, struct buffer *text)
{
    struct buffer value = {0};
    hide(text, address->parameters, ",...");
    for (const char *at = (const char *)address->parameters.data; *at == ',';) {
        at = take_parameter(at, &value);
        hide(text, buffer_span(&value), "...");
    }
    buffer_free(&value);
    hide_queries(text);
}
