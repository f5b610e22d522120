/* Commands in RESP (requests.h). */
#include "tools/common/requests.h"

#include <stdarg.h>

#include "base/error.h"
#include "contract/reply_read.h"
#include "service/kv/call/kv_call.h"
#include "service/kv/types/stream/kv_stream.h"

static void put_word(struct requests *requests, struct span word)
{
    requests->open.heap = moving_heap();
    moving_require_memory(reply_bulk(&requests->open, word));
    requests->open_count++;
}

static size_t print_id(char *out, struct stream_id id)
{
    size_t size = number_print_u64(out, id.ms);
    out[size++] = '-';
    return size + number_print_u64(out + size, id.sequence);
}

static void put_words(struct requests *requests, const char *format, va_list arguments)
{
    char text[2 * NUMBER_INTEGER_SIZE_MAX + 1];
    while (*format != '\0') {
        size_t size = strcspn(format, " ");
        if (format[0] != '%')
            put_word(requests, span_of(format, size));
        else if (format[1] == 'b')
            put_word(requests, va_arg(arguments, struct span));
        else if (format[1] == 'd')
            put_word(requests, span_of(text, number_print_i64(text, va_arg(arguments, int64_t))));
        else
            put_word(requests, span_of(text, print_id(text, va_arg(arguments, struct stream_id))));
        format += size + (format[size] == ' ');
    }
}

void requests_put(struct requests *requests, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    put_words(requests, format, arguments);
    va_end(arguments);
}

void requests_add(struct requests *requests, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    put_words(requests, format, arguments);
    va_end(arguments);
    requests_end(requests);
}

void requests_end(struct requests *requests)
{
    if (requests->open_count == 0)
        return;
    requests->bytes.heap = moving_heap();
    moving_require_memory(reply_array(&requests->bytes, requests->open_count));
    moving_append(&requests->bytes, buffer_span(&requests->open));
    requests->open.size = requests->open_count = 0;
    requests->count++;
}

void requests_append(struct requests *requests, const struct requests *more)
{
    moving_append(&requests->bytes, buffer_span(&more->bytes));
    requests->count += more->count;
}

void requests_clear(struct requests *requests)
{
    requests->bytes.size = requests->count = 0;
}

static enum request_status take_token(struct span *rest, uint8_t type, struct resp_token *out)
{
    if (rest->size == 0)
        return REQUEST_PARTIAL;
    int64_t size = rest->data[0] == type ? resp_token_read(*rest, out) : ERROR_INVALID;
    if (size <= 0)
        return size == 0 ? REQUEST_PARTIAL : REQUEST_INVALID;
    bool ends_well = memcmp(span_take(rest, (size_t)size) + size - 2, "\r\n", 2) == 0;
    return !ends_well || out->null || (type == '*' && out->count == 0) ? REQUEST_INVALID : REQUEST_WHOLE;
}

enum request_status request_read(struct span *rest, struct request_words *out)
{
    struct span bytes = *rest;
    struct resp_token array = {0}, word;
    enum request_status status = take_token(&bytes, '*', &array);
    out->memory.size = 0;
    for (uint64_t i = 0; i < array.count && status == REQUEST_WHOLE; i++)
        if ((status = take_token(&bytes, '$', &word)) == REQUEST_WHOLE)
            moving_append(&out->memory, span_of(&word.text, sizeof word.text));
    out->at = (void *)out->memory.data;
    out->count = out->memory.size / sizeof *out->at;
    if (status == REQUEST_WHOLE)
        *rest = bytes;
    return status;
}

bool request_take(struct span *rest, struct request_words *out)
{
    enum request_status status = request_read(rest, out);
    if (status == REQUEST_INVALID)
        moving_fail("this is no command: %s", moving_quoted(*rest));
    return status == REQUEST_WHOLE;
}

void requests_repeat(struct requests *requests, const struct request_words *words)
{
    for (size_t i = 0; i < words->count; i++)
        put_word(requests, words->at[i]);
    requests_end(requests);
}

bool request_says(const struct request_words *words, size_t place, const char *word)
{
    return place < words->count && kv_argument_is(words->at[place], word);
}
