/* RESP3 to RESP2 (resp_writer.h). Values nest, but each head is translated by itself (a map of n pairs is an array of
 * 2n), so one pass over the row of heads and leaves does it, without a stack. Bytes that stay as they are get copied in
 * runs as long as possible. */
#include "front/resp/core/resp_writer.h"

#include "base/number.h"

static bool number_line(struct buffer *out, char type, uint64_t number)
{
    char line[NUMBER_INTEGER_SIZE_MAX + 3];
    line[0] = type;
    size_t size = 1 + number_print_u64(line + 1, number);
    line[size] = '\r';
    line[size + 1] = '\n';
    return buffer_append(out, line, size + 2);
}

static bool bulk(struct buffer *out, struct span bytes)
{
    return number_line(out, '$', bytes.size) && buffer_append(out, bytes.data, bytes.size) &&
           buffer_append(out, "\r\n", 2);
}

/* RESP2 has the type already. */
static bool is_resp2(uint8_t type)
{
    return type == '+' || type == '-' || type == ':' || type == '$' || type == '*';
}

static bool token_write(struct buffer *out, const struct resp_token *token, bool null_array)
{
    switch (token->type) {
    case '_':
        return buffer_append(out, null_array ? "*-1\r\n" : "$-1\r\n", 5);
    case ',':
    case '(':
        return bulk(out, token->text);
    case '#':
        return buffer_append(out, token->text.size > 0 && token->text.data[0] == 't' ? ":1\r\n" : ":0\r\n", 4);
    case '=': {
        size_t prefix = token->text.size < 4 ? token->text.size : 4; /* "txt:" */
        return bulk(out, span_of(token->text.data + prefix, token->text.size - prefix));
    }
    case '!':
        return resp_error_write(out, token->text);
    default: /* aggregates */
        return number_line(out, '*', token->count);
    }
}

/* Size of a bulk of 1 to 99 bytes, as most elements are; 0 for anything else. */
static size_t short_bulk_size(const uint8_t *at, size_t left)
{
    if (left < sizeof "$1\r\nx\r\n" - 1 || at[0] != '$' || at[1] < '1' || at[1] > '9')
        return 0;
    size_t size = (size_t)(at[1] - '0'), line = 2;
    if (at[2] >= '0' && at[2] <= '9')
        size = size * 10 + (size_t)(at[line++] - '0');
    size += line + 4;
    return at[line] == '\r' && at[line + 1] == '\n' && size <= left ? size : 0;
}

static bool translate(struct buffer *out, struct span value, bool null_array)
{
    uint64_t missing = 1;
    size_t at = 0, run = 0; /* value[run .. at) is to be copied as it is */
    while (missing > 0) {
        size_t plain = short_bulk_size(value.data + at, value.size - at);
        if (plain > 0) {
            at += plain;
            missing--;
            continue;
        }
        struct resp_token token;
        int64_t size = resp_token_read(span_of(value.data + at, value.size - at), &token);
        if (size <= 0 || token.type == '|')
            return false;
        if (!is_resp2(token.type)) {
            if (!buffer_append(out, value.data + run, at - run) ||
                !token_write(out, &token, null_array && at == 0))
                return false;
            run = at + (size_t)size;
        }
        at += (size_t)size;
        missing += token.count;
        missing--;
    }
    return at == value.size && buffer_append(out, value.data + run, at - run);
}

bool resp2_write(struct buffer *out, struct span value, bool null_array)
{
    if (value.size == 0)
        return false;
    uint8_t type = value.data[0];
    if (type == '+' || type == '-' || type == ':' || type == '$')
        return buffer_append(out, value.data, value.size);
    size_t before = out->size;
    if (translate(out, value, null_array))
        return true;
    out->size = before;
    return false;
}

bool resp_error_write(struct buffer *out, struct span text)
{
    uint8_t *at = buffer_grow(out, text.size + 3);
    if (at == NULL)
        return false;
    at[0] = '-';
    for (size_t i = 0; i < text.size; i++)
        at[1 + i] = text.data[i] < ' ' ? ' ' : text.data[i];
    at[1 + text.size] = '\r';
    at[2 + text.size] = '\n';
    return true;
}
