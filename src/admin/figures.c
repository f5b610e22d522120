/* The figures of one node (figures.h). */
#include "admin/figures.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static json_t *scalar_of(const char *text)
{
    char *end;
    double number = strtod(text, &end);
    return end != text && *end == '\0' && isfinite(number) ? json_real(number) : json_string(text);
}

/* Takes the text apart. */
static json_t *fields_of(char *text, const char *separators, char sign)
{
    json_t *fields = json_object();
    for (char *value; (value = strsep(&text, separators)) != NULL;) {
        const char *name = strsep(&value, (char[]){sign, '\0'});
        if (value != NULL)
            json_object_set_new(fields, name,
                                sign == ':' && strchr(value, '=') != NULL ? fields_of(value, ",", '=')
                                                                          : scalar_of(value));
    }
    return fields;
}

void figures_add_info(json_t *status, const char *info)
{
    char *copy = strdup(info);
    figure_set(status, .info, fields_of(copy, "\r\n", ':'));
    free(copy);
}

json_t *figures_read(const char *status, const char *info)
{
    /* Incarnations take all of 64 bits, which jansson's integers do not. */
    json_t *figures = json_loads(status, JSON_DECODE_INT_AS_REAL, NULL);
    if (figure_id(figures, .node) == 0) {
        json_decref(figures);
        return NULL;
    }
    figures_add_info(figures, info);
    return figures;
}

json_t *figure_in(const json_t *object, struct figure figure)
{
    const char *arrow = strchr(figure.path, '>'), *path = arrow != NULL ? arrow + 1 : figure.path;
    json_t *value = (json_t *)object;
    /* A path has a space where its line in the source was broken. */
    for (size_t size; *(path += strspn(path, ". ")) != '\0'; path += size) {
        size = strcspn(path, ". ");
        value = json_object_getn(value, path, size);
    }
    return value;
}

double figure_number_of(const json_t *value)
{
    if (json_is_boolean(value))
        return json_is_true(value);
    return json_is_number(value) ? json_number_value(value) : (double)NAN;
}

long long figure_integer_of(const json_t *value)
{
    double real = json_real_value(value);
    return json_is_real(value) && fabs(real) < 0x1p63 ? (long long)real : json_integer_value(value);
}

uint32_t id_in(const json_t *value)
{
    double id = json_number_value(value);
    return id > 0 && id <= UINT32_MAX ? (uint32_t)id : 0;
}

const char *figure_text_of(const json_t *value)
{
    return json_is_string(value) ? json_string_value(value) : "";
}

json_t *figure_element(const json_t *array, struct figure figure, uint32_t id)
{
    json_t *likely = json_array_get(array, id); /* as with groups, of which there may be many */
    if (likely != NULL && id_in(figure_in(likely, figure)) == id)
        return likely;
    FOR_EACH (item, array)
        if (id_in(figure_in(item, figure)) == id)
            return item;
    return NULL;
}

void insert_in_order(json_t *array, json_t *item, bool (*precedes)(const json_t *item, const json_t *other),
                     size_t count_max)
{
    size_t place = json_array_size(array);
    while (place > 0 && precedes(item, json_array_get(array, place - 1)))
        place--;
    json_array_insert(array, place, item);
    json_array_remove(array, count_max);
}

/* Does a character begin here that reorders the text behind it, or breaks its line? Those are U+061C, U+200E, U+200F,
 * U+2028 to U+202E, and U+2066 to U+2069. Returns its size, or 0. */
static size_t layout_mark_size(const uint8_t *at, size_t size)
{
    if (size >= 2 && at[0] == 0xd8 && at[1] == 0x9c)
        return 2;
    if (size < 3 || at[0] != 0xe2)
        return 0;
    bool directs = at[1] == 0x80 && (at[2] == 0x8e || at[2] == 0x8f || (at[2] >= 0xa8 && at[2] <= 0xae));
    bool isolates = at[1] == 0x81 && at[2] >= 0xa6 && at[2] <= 0xa9;
    return directs || isolates ? 3 : 0;
}

static json_t *escaped(const uint8_t *bytes, size_t size, bool ascii)
{
    char *text = malloc(4 * size + 1);
    size_t length = 0, mark_end = 0;
    for (size_t i = 0; i < size && text != NULL; i++) {
        if (i >= mark_end)
            mark_end = i + layout_mark_size(bytes + i, size - i);
        /* U+0080 to U+009F control terminals too. Half of one is no UTF-8, so all is done again in ASCII. */
        bool controls = bytes[i] < ' ' || bytes[i] == 0x7f || (i > 0 && bytes[i - 1] == 0xc2 && bytes[i] < 0xa0);
        if (controls || i < mark_end || (ascii && bytes[i] > 0x7f))
            length += (size_t)sprintf(text + length, "\\x%02x", bytes[i]);
        else
            text[length++] = (char)bytes[i];
    }
    json_t *string = json_stringn(text, length);
    free(text);
    return string;
}

json_t *printable(const char *bytes, size_t size)
{
    json_t *string = escaped((const uint8_t *)bytes, size, false);
    return string != NULL ? string : escaped((const uint8_t *)bytes, size, true);
}

json_t *printable_text(const char *text)
{
    return printable(text, strlen(text));
}

struct phrase phrase_of(const char *format, ...)
{
    struct phrase phrase;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(phrase.text, sizeof phrase.text, format, arguments);
    va_end(arguments);
    return phrase;
}

void phrase_add(struct phrase *phrase, const char *format, ...)
{
    size_t length = strlen(phrase->text);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(phrase->text + length, sizeof phrase->text - length, format, arguments);
    va_end(arguments);
}

static struct amount amount_of(double value, double step, const char *const *units)
{
    struct amount amount = {"-"};
    size_t unit = 0;
    for (; fabs(value) >= step && units[unit + 1] != NULL; unit++)
        value /= step;
    if (!isnan(value))
        snprintf(amount.text, sizeof amount.text, "%.*f%s", unit > 0 && fabs(value) < 10, value, units[unit]);
    return amount;
}

struct amount amount_of_us(double us)
{
    return amount_of(us, 1000, (const char *const[]){" us", " ms", " s", NULL});
}

struct amount amount_of_bytes(double bytes)
{
    return amount_of(bytes, 1024, (const char *const[]){" B", " KiB", " MiB", " GiB", " TiB", NULL});
}

struct amount amount_of_count(double count)
{
    return amount_of(count, 1, (const char *const[]){"", NULL});
}
