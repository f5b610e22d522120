/* Packed values, and their words in traces (own_value.h). */
#include "lab/own/own_value.h"

#include <stdio.h>

#include "base/escape.h"
#include "lab/own/own_internal.h"

void own_put_number(struct buffer *out, uint64_t number)
{
    enum { BYTES_MAX = 10 };
    if (out->capacity - out->size < BYTES_MAX)
        own_need_room(buffer_reserve(out, BYTES_MAX));
    for (; number > 127; number >>= 7)
        out->data[out->size++] = (uint8_t)(number | 128);
    out->data[out->size++] = (uint8_t)number;
}

void own_put_bytes(struct buffer *out, struct span bytes)
{
    own_put_number(out, bytes.size);
    own_need_room(buffer_append(out, bytes.data, bytes.size));
}

uint64_t own_take_number(const uint8_t **at)
{
    uint64_t number = 0;
    for (int shift = 0;; shift += 7) {
        uint8_t byte = *(*at)++;
        number |= (uint64_t)(byte & 127) << shift;
        if (byte < 128)
            return number;
    }
}

struct span own_take_bytes(const uint8_t **at)
{
    size_t size = (size_t)own_take_number(at);
    *at += size;
    return span_of(*at - size, size);
}

/* ---- words ---- */

enum { PRINTED_SIZE = 256 };

/* Printing stops when the text is full, so it takes no time for the rest of a large value. */
struct printer {
    const uint8_t *at;
    struct text text;
    bool word;
};

static bool is_full(const struct printer *printer)
{
    return printer->text.length + 1 == printer->text.size;
}

static void print_string(struct printer *printer)
{
    char escaped[PRINTED_SIZE + 8];
    struct span string = own_take_bytes(&printer->at);
    escape_text(escaped, sizeof escaped, string, "");
    for (const char *at = escaped; *at != '\0'; at++)
        if (*at == ' ' && printer->word)
            text_add(&printer->text, "\xc2\xa0");
        else
            text_add_bytes(&printer->text, at, 1);
    if (string.size == 0)
        text_add(&printer->text, "\"\"");
}

static void print_value(struct printer *printer);

static void print_table(struct printer *printer)
{
    uint64_t length = own_take_number(&printer->at);
    uint64_t count = length + own_take_number(&printer->at);
    text_add(&printer->text, "{");
    for (uint64_t i = 0; i < count && !is_full(printer); i++) {
        text_add(&printer->text, i > 0 ? "," : "");
        if (i >= length) {
            print_value(printer);
            text_add(&printer->text, ":");
        }
        print_value(printer);
    }
    text_add(&printer->text, "}");
}

static void print_value(struct printer *printer)
{
    static const char *const constants[] = {[OWN_TAG_NIL] = "nil", [OWN_TAG_FALSE] = "false", [OWN_TAG_TRUE] = "true"};
    char words[48] = "";
    if (is_full(printer))
        return;
    uint64_t tag = own_take_number(&printer->at);
    if (tag >= OWN_TAG_SMALL) {
        text_add_u64(&printer->text, tag - OWN_TAG_SMALL);
    } else if (tag <= OWN_TAG_TRUE) {
        text_add(&printer->text, constants[tag]);
    } else if (tag == OWN_TAG_STRING) {
        print_string(printer);
    } else if (tag == OWN_TAG_TABLE) {
        print_table(printer);
    } else if (tag == OWN_TAG_NEGATIVE) {
        text_add_i64(&printer->text, (int64_t)~own_take_number(&printer->at));
    } else if (tag == OWN_TAG_FLOAT) {
        uint64_t bits = own_take_number(&printer->at);
        double real;
        memcpy(&real, &bits, sizeof real);
        snprintf(words, sizeof words, "%.14g", real);
    } else {
        snprintf(words, sizeof words, "table#%u", (unsigned)own_take_number(&printer->at));
    }
    text_add(&printer->text, words);
}

void own_value_print(struct span value, size_t size, bool word, struct text *out)
{
    static const char ellipsis[] = "\xe2\x80\xa6";
    char words[PRINTED_SIZE];
    struct printer printer = {value.data, text_begin(words, size < sizeof words ? size : sizeof words), word};
    print_value(&printer);
    size_t length = printer.text.length;
    if (is_full(&printer))
        for (length -= strlen(ellipsis); length > 0 && (words[length] & 0xc0) == 0x80;)
            length--;
    text_add_bytes(out, words, length);
    text_add(out, is_full(&printer) ? ellipsis : "");
}
