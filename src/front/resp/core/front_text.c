/* Texts printed into a buffer, and compared (front_text.h). */
#include "front/resp/core/front_text.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/escape.h"
#include "base/number.h"
#include "contract/reply.h"
#include "front/resp/core/front_internal.h"

void front_print(struct buffer *out, const char *format, ...)
{
    char line[512];
    va_list arguments;
    va_start(arguments, format);
    int size = vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    if (size < 0)
        return;
    if ((size_t)size < sizeof line) {
        (void)buffer_append(out, line, (size_t)size);
        return;
    }
    if (!buffer_reserve(out, (size_t)size + 1))
        return;
    va_start(arguments, format);
    vsnprintf((char *)out->data + out->size, (size_t)size + 1, format, arguments);
    va_end(arguments);
    out->size += (size_t)size;
}

void front_print_escaped(struct buffer *out, struct span text, const char *also)
{
    while (text.size > 0) {
        char piece[256];
        size_t taken = escape_text(piece, sizeof piece, text, also);
        (void)buffer_append(out, piece, strlen(piece));
        text = span_of(text.data + taken, text.size - taken);
    }
}

static uint8_t lower_of(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c + ('a' - 'A')) : c;
}

bool front_same(struct span text, const char *word)
{
    size_t size = strlen(word);
    if (text.size != size)
        return false;
    for (size_t i = 0; i < size; i++)
        if (lower_of(text.data[i]) != lower_of((uint8_t)word[i]))
            return false;
    return true;
}

/* One element of a pattern, no star, against one character; returns the element's size, 0 when it does not match. */
static size_t glob_one(struct span pattern, uint8_t c)
{
    const uint8_t *at = pattern.data;
    if (at[0] == '?')
        return 1;
    if (at[0] == '\\' && pattern.size >= 2)
        return lower_of(at[1]) == c ? 2 : 0;
    if (at[0] != '[')
        return lower_of(at[0]) == c ? 1 : 0;
    size_t place = 1;
    bool negated = place < pattern.size && at[place] == '^';
    if (negated)
        place++;
    bool found = false;
    while (place < pattern.size && at[place] != ']') {
        if (at[place] == '\\' && place + 1 < pattern.size)
            place++;
        uint8_t low = lower_of(at[place]), high = low;
        if (place + 2 < pattern.size && at[place + 1] == '-' && at[place + 2] != ']') {
            high = lower_of(at[place + 2]);
            place += 2;
        }
        found = found || (low <= high ? c >= low && c <= high : c >= high && c <= low);
        place++;
    }
    size_t size = place < pattern.size ? place + 1 : place;
    return found != negated ? size : 0;
}

bool front_glob(struct span pattern, struct span text)
{
    size_t p = 0, t = 0;
    size_t star = SIZE_MAX, star_text = 0; /* where to go on when what follows the last star does not match */
    while (t < text.size) {
        if (p < pattern.size && pattern.data[p] == '*') {
            star = ++p;
            star_text = t;
            continue;
        }
        size_t size = p < pattern.size
                          ? glob_one(span_of(pattern.data + p, pattern.size - p), lower_of(text.data[t]))
                          : 0;
        if (size > 0) {
            p += size;
            t++;
        } else if (star != SIZE_MAX) {
            p = star;
            t = ++star_text;
        } else {
            return false;
        }
    }
    while (p < pattern.size && pattern.data[p] == '*')
        p++;
    return p == pattern.size;
}

void front_reply_lines(struct buffer *reply, const char *const *lines, size_t count)
{
    (void)reply_array(reply, count);
    for (size_t i = 0; i < count; i++)
        (void)reply_simple(reply, lines[i]);
}

void front_split_address(struct span address, struct span *host, struct span *port)
{
    *host = *port = span_string("");
    size_t colon = address.size;
    while (colon > 0 && address.data[colon - 1] != ':')
        colon--;
    if (colon == 0)
        return;
    *host = span_of(address.data, colon - 1);
    *port = span_of(address.data + colon, address.size - colon);
    if (host->size >= 2 && host->data[0] == '[' && host->data[host->size - 1] == ']')
        *host = span_of(host->data + 1, host->size - 2);
}

bool front_number(struct span text, uint64_t *out)
{
    int64_t value;
    if (!number_parse_i64(text, &value) || value < 0)
        return false;
    *out = (uint64_t)value;
    return true;
}

const char *front_error_text(struct front *front)
{
    return buffer_append(&front->text, "", 1) ? (const char *)front->text.data : "OOM no memory left for the answer";
}
