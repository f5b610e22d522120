/* Reads replies (reply_read.h). A value is a token followed by as many values as the token announces, so counting the
 * values that are still missing replaces a recursion. */
#include "contract/reply_read.h"

#include "base/error.h"
#include "base/number.h"

/* A length or count is at most 2^40, so sums of them cannot overflow. */
#define COUNT_MAX (INT64_C(1) << 40)
#define MISSING_MAX (UINT64_C(1) << 42)

enum { LINE_END_SIZE = 2, COUNT_LINE_SIZE_MAX = 1 + NUMBER_INTEGER_SIZE_MAX + LINE_END_SIZE };

static bool has_length(uint8_t type)
{
    return type == '$' || type == '=' || type == '!';
}

static bool is_aggregate(uint8_t type)
{
    return type == '*' || type == '~' || type == '%' || type == '>';
}

static bool is_line(uint8_t type)
{
    return type == '+' || type == '-' || type == ':' || type == '_' || type == ',' || type == '#' || type == '(';
}

/* Returns the size of the first line with its end, 0 or ERROR_INVALID. */
static int64_t line_size(struct span bytes)
{
    const uint8_t *end = memchr(bytes.data, '\r', bytes.size);
    if (end == NULL)
        return memchr(bytes.data, '\n', bytes.size) == NULL ? 0 : ERROR_INVALID;
    size_t size = (size_t)(end - bytes.data) + LINE_END_SIZE;
    if (size > bytes.size)
        return 0;
    return end[1] == '\n' ? (int64_t)size : ERROR_INVALID;
}

int64_t resp_token_read(struct span bytes, struct resp_token *out)
{
    if (bytes.size == 0)
        return 0;
    uint8_t type = bytes.data[0];
    bool counted = has_length(type) || is_aggregate(type) || type == '|';
    if (!counted && !is_line(type))
        return ERROR_INVALID;
    int64_t size = line_size(bytes), number;
    if (size <= 0)
        return counted && bytes.size > COUNT_LINE_SIZE_MAX ? ERROR_INVALID : size;
    *out = (struct resp_token){type, type == '_', span_of(bytes.data + 1, (size_t)size - 1 - LINE_END_SIZE), 0};
    if (!counted)
        return size;
    if (!number_parse_i64(out->text, &number) || number < -1 || number > COUNT_MAX)
        return ERROR_INVALID;
    if (number == -1) {
        out->null = true;
        out->text.size = 0;
    } else if (has_length(type)) {
        if ((uint64_t)(size + number) + LINE_END_SIZE > bytes.size)
            return 0;
        out->text = span_of(bytes.data + size, (size_t)number);
        size += number + LINE_END_SIZE;
    } else if (type == '|') { /* attributes are pairs, followed by the value that they describe */
        out->count = 2 * (uint64_t)number + 1;
    } else {
        out->count = (type == '%' ? 2 : 1) * (uint64_t)number;
    }
    return size;
}

bool resp_token_take(struct span *rest, struct resp_token *out)
{
    int64_t size = resp_token_read(*rest, out);
    if (size > 0)
        *rest = span_of(rest->data + size, rest->size - (size_t)size);
    return size > 0;
}

int64_t resp_scan(struct span bytes)
{
    size_t at = 0;
    for (uint64_t missing = 1; missing > 0; missing--) {
        struct resp_token token;
        int64_t size = at < bytes.size ? resp_token_read(span_of(bytes.data + at, bytes.size - at), &token) : 0;
        if (size <= 0)
            return size;
        if (token.count > MISSING_MAX - missing)
            return ERROR_INVALID;
        at += (size_t)size;
        missing += token.count;
    }
    return (int64_t)at;
}

size_t resp_value_size(struct span bytes)
{
    int64_t size = resp_scan(bytes);
    return size > 0 ? (size_t)size : 0;
}

bool resp_aggregate(struct span bytes, uint64_t *count, size_t *head_size)
{
    struct resp_token token;
    int64_t size = resp_token_read(bytes, &token);
    if (size <= 0 || !is_aggregate(token.type) || token.null)
        return false;
    *count = token.count;
    *head_size = (size_t)size;
    return true;
}

struct span resp_elements(struct span aggregate)
{
    uint64_t count;
    size_t head_size;
    if (!resp_aggregate(aggregate, &count, &head_size))
        return (struct span){0};
    return span_of(aggregate.data + head_size, aggregate.size - head_size);
}

struct span resp_next(struct span *values)
{
    struct span value = span_of(values->data, resp_value_size(*values));
    *values = value.size > 0 ? span_of(values->data + value.size, values->size - value.size) : value;
    return value;
}

struct span resp_content(struct span value)
{
    struct resp_token token;
    return resp_token_read(value, &token) > 0 ? token.text : (struct span){0};
}

struct span resp_bulk(struct span value)
{
    return value.size > 0 && value.data[0] == '$' ? resp_content(value) : (struct span){0};
}
